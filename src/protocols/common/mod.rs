//! Building blocks that several protocols share.

pub mod blocks_and_mempool;
pub mod defer_until_durable;
pub(crate) mod diagram;
pub mod fault_bounds;
pub(crate) mod former_labels;
pub mod kv_store;
pub(crate) mod leader_rotation;
mod moment;
pub(crate) mod own_vote;
pub(crate) mod quorum_and_timeout_summary;
pub(crate) mod topic;
pub(crate) mod transaction_diagram;
pub mod transaction_participant;
pub mod vote_set;
