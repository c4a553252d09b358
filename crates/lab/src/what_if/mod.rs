//! What can be changed about an open run: its settings, the few numbers that matter most, and the
//! mechanisms that concern its faults.

pub mod dial;
mod fault_bound;
pub mod numbers;
pub mod prerequisites;
pub mod relevance;
pub mod settings;
#[cfg(test)]
mod tests;
pub mod trigger;
