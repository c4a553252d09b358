//! Indexes and backward searches over a run's trace.

pub mod backward_slice;
pub mod index;
mod lasting_fault_effects;
pub(crate) mod shorten_causal_path;
