//! What can be changed about an open run: its settings, the few numbers that matter most, and the
//! mechanisms that concern its faults.

pub(crate) mod dial;
mod fault_bound;
pub(crate) mod numbers;
mod prerequisites;
pub(crate) mod relevance;
pub(crate) mod settings;
#[cfg(test)]
mod tests;
pub(crate) mod trigger;
