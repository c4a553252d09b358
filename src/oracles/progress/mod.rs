//! Liveness oracles, which check that the cluster makes progress within a bound.
//!
//! No bound can hold in a fully asynchronous network (Fischer, Lynch and Paterson 1985). A stall
//! while faults are active is therefore reported but tolerated, and one that outlasts them by the
//! bound is a violation (Dwork, Lynch and Stockmeyer 1988).
//!
//! To add an oracle, create a file with a `KIND` of severity `Stall`, a `PROPERTY` and an `Oracle`
//! implementation, and list the `PROPERTY` in `CATALOGUE`.

pub mod consensus_progress;
pub mod convergence;
pub mod eventual_accuracy;
pub mod eventual_delivery;
pub mod membership_completeness;
pub(crate) mod message_backlog;
pub mod metastable;
mod partitioned_store;
pub mod strong_completeness;
pub mod suspects_failing_service;

#[doc(hidden)]
pub use crate::compat::modules::oracles_progress::*;
