//! The rows at the bottom of the overview.

pub(crate) mod activation_hint;
pub(crate) mod failure_class_keys;
pub mod next_step_hint;
