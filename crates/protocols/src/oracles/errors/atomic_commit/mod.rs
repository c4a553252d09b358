//! Oracles for atomic commitment: AC1 to AC5 (Bernstein, Hadzilacos and Goodman 1987, chapter 7),
//! and non-blocking (Skeen 1981).
//!
//! `outcomes` checks AC1 and AC2, and `votes` checks AC3 and AC4. `in_doubt` checks AC5,
//! non-blocking and long waits. The data that a transaction writes is checked through client reads
//! instead.
//!
//! The subject of a finding is the request if it concerns one transaction, and the node if it
//! concerns waiting.

pub mod in_doubt;
pub mod outcomes;
pub mod votes;

use faultlab_sim::CallId;

use crate::oracles::Subject;

fn subject(transaction: CallId) -> Subject {
    Subject::Call(transaction.client, transaction.serial)
}

const fn outcome_verb(commit: bool) -> &'static str {
    if commit { "committed" } else { "aborted" }
}
