//! One module per experiment of `faultlab experiment`.

pub(crate) mod commit_blocking;
pub(crate) mod common_cause;
pub(crate) mod flp;
pub mod incident_what_ifs;
pub(crate) mod message_cost;
pub(crate) mod partition_divergence;
pub(crate) mod phi_threshold;
pub(crate) mod raft_election;
pub(crate) mod raft_random_faults;
pub(crate) mod retry_storm;
pub(crate) mod rumour_spread;
pub(crate) mod split_vote;
pub(crate) mod swim;
