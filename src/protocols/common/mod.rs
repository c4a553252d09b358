//! Building blocks that several protocols share.

pub mod bft_block;
pub mod deferred_events;
pub(crate) mod explanation_facts;
pub mod fault_bounds;
pub mod kv_store;
pub(crate) mod leader_rotation;
pub mod transactions;
pub mod vote_set;
