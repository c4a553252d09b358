//! State that is derived from the trace once and shared by all oracles.

pub mod acknowledged_writes;
pub mod client_history;
mod exposure;
pub mod ground_truth;
pub(crate) mod log_tracker;
pub mod observed_health;
pub(crate) mod register_linearizability;
pub mod scenario_facts;
