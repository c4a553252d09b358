//! Indexes and backward searches over a run's trace.

pub(crate) mod backward_slice;
mod causal_edges;
pub(crate) mod index;
mod lasting_fault_effects;
mod search_roots;
pub(crate) mod shorten_causal_path;
