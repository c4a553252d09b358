//! Shared infrastructure for experiments: parameters, parallel trials, statistics and tables.

pub(crate) mod idle_client;
pub mod parameter;
pub(crate) mod request_counts;
pub mod statistics;
pub mod table;
pub(crate) mod trials;
pub mod value_range;
