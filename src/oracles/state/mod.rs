//! State that is derived from the trace once and shared by all oracles.

pub(crate) mod acknowledged_writes;
pub mod client_history;
pub(crate) mod exposure;
pub mod ground_truth;
pub mod log_tracker;
pub mod observed_health;
pub(crate) mod register_linearizability;
pub(crate) mod scenario_facts;
