//! Shared infrastructure for experiments: parameters, parallel trials, statistics and tables.

pub(crate) mod idle_client;
pub mod parameter;
pub(crate) mod parse_sweep_values;
pub(crate) mod request_counts;
pub(super) mod scenarios;
pub(crate) mod statistics;
pub(crate) mod table;
pub mod trials;
