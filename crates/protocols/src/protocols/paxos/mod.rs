//! Paxos: consensus on a single value or on a log of values.
//!
//! This follows Lamport's "Paxos Made Simple" (2001); section numbers refer to that paper. Every
//! node is a proposer, an acceptor and a learner (§2.4). Non-goals: membership changes, leases and
//! Byzantine fault tolerance.
//!
//! | File | Contents |
//! |---|---|
//! | `ballot.rs` | ballots (proposal numbers), each owned by one proposer |
//! | `quorums.rs` | the quorum size of each phase |
//! | `single/` | single-decree Paxos: a write-once register |
//! | `multi/` | Multi-Paxos: one instance per log slot, with a leader that runs phase 1 once (§3) |
//!
//! # The problem
//!
//! Several processes may propose values. Only a proposed value may be chosen, at most one is
//! chosen, and a process never learns that a value was chosen unless it was (§2.1). Messages may be
//! delayed, lost or duplicated, but not corrupted. Processes may be slow, crash, and restart with
//! their durable state. No process is Byzantine.
//!
//! # Why two phases
//!
//! A value is chosen when a majority of acceptors has accepted it, since any two majorities
//! intersect. An acceptor must be able to accept more than one proposal, or a lost message could
//! leave three values with a minority each. Proposals are therefore numbered, and the invariant is
//! that once a value is chosen, every higher-numbered proposal has that value (P2b). A proposer
//! ensures this by querying the acceptors first (P2c, §2.2):
//!
//! 1. *Phase 1.* It picks a ballot `b`, and asks the acceptors to promise to reject lower ballots
//!    and to report the last proposal that they accepted. The promise keeps the reports accurate:
//!    that majority can never accept anything else below `b`.
//! 2. *Phase 2.* With promises from a majority, it proposes in ballot `b` the value of the
//!    highest-numbered proposal reported, or its own value if none was reported. An acceptor
//!    accepts unless it has since promised a higher ballot.
//!
//! If a value was chosen in a lower ballot, a majority accepted it. That majority intersects the
//! proposer's, so the proposer learns of the value. The argument requires durability: promises and
//! acceptances reach the disk before the reply is sent (§2.5). It also requires honest acceptors:
//! one that denies or loses what it accepted can let a second value be chosen. Both faults can be
//! injected here.
//!
//! # Why it may not terminate
//!
//! Two proposers can livelock, each running phase 1 between the other's two phases (§2.4). This is
//! unavoidable: in an asynchronous system, no deterministic algorithm is guaranteed to decide if
//! one process may crash (Fischer, Lynch and Paterson 1985). In practice, proposers back off for a
//! random time before retrying, or a single distinguished proposer is elected.

mod ballot;
pub mod multi;
mod quorums;
pub mod single;

pub use ballot::Ballot;
pub(crate) use quorums::Quorums;
