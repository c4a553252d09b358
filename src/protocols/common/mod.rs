//! Building blocks that several protocols share.

pub mod blocks_and_mempool;
pub mod deferred_events;
pub mod fault_bounds;
pub mod kv_store;
pub(crate) mod leader_rotation;
pub(crate) mod protocol_characteristics;
pub mod transaction_participant;
pub mod vote_set;
