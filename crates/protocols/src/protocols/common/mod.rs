//! Building blocks that several protocols share.

pub(crate) mod blocks_and_mempool;
pub(crate) mod defer_until_durable;
pub mod diagram;
pub mod fault_bounds;
pub mod former_labels;
pub(crate) mod kv_store;
pub(crate) mod leader_rotation;
pub mod moment;
pub(crate) mod own_vote;
pub mod quorum_and_timeout_summary;
pub mod topic;
pub(crate) mod transaction_diagram;
pub mod transaction_participant;
pub(crate) mod vote_set;
