//! Oracles for errors: incorrect internal state, whether or not a client observes it.
//!
//! There are two main severities. A deviation is a tolerated error, such as a false suspicion or a
//! lagging or divergent log; correct Raft produces many, so they do not indicate a bug. A breach
//! violates a safety invariant and is never cleared. The invariants are:
//! - agreement and validity, which every consensus protocol guarantees;
//! - the five properties of Raft's Figure 3, and one vote per term, on which they depend;
//! - the properties of atomic commitment;
//! - integrity of stored values, accuracy of membership, and fork accountability.

pub mod accountability;
pub mod agreement;
pub mod atomic_commit;
pub mod deleted_item_reappears;
pub mod diverged_log;
pub mod election_safety;
pub mod false_alarm;
pub mod false_suspicion;
pub mod generals_ic1;
pub mod generals_ic2;
mod generals_loyalty;
pub mod gray_failure;
pub mod impaired_service;
pub mod integrity;
pub mod lagging_replica;
pub mod leader_append_only;
pub mod leader_completeness;
pub mod log_matching;
pub mod membership_accuracy;
pub mod no_leader;
pub mod one_vote_per_term;
pub mod operators_locked_out;
pub mod overloaded;
pub mod proven_misbehaviour;
pub mod repeated_work;
pub mod stale_leader;
pub mod stale_write;
pub mod state_machine_safety;
pub mod two_leaders;
pub mod unique_prepared_certificate;
pub mod validity;
