//! Switches that each turn off one rule of a protocol, to show why it exists.

/// A Paxos acceptor stores the ballot of the value that it accepts, and not only its promise.
pub(crate) const STORE_BALLOT: &str = "store_ballot";
/// A Paxos proposer proposes the highest reported value instead of its own.
pub(crate) const ADOPT_HIGHEST: &str = "adopt_highest";
/// A Paxos proposer ranks the reported values by their ballots, instead of taking the first.
pub(crate) const COMPARE_BALLOTS: &str = "compare_ballots";
/// A Paxos acceptor refuses a proposal below its promise.
pub(crate) const CHECK_PROMISE: &str = "check_promise";
/// A new Raft leader commits a no-op before it serves reads.
pub(crate) const LEADER_NO_OP: &str = "leader_no_op";
/// A Raft leader counts replicas only for an entry of its own term.
pub(crate) const COMMIT_OWN_TERM: &str = "commit_own_term";
/// A PBFT client waits for f + 1 matching replies.
pub(crate) const MATCHING_REPLIES: &str = "matching_replies";
/// A PBFT replica resends its votes while it has a backlog, and not only while it is stuck.
pub(crate) const RESEND_BACKLOG: &str = "resend_backlog";
