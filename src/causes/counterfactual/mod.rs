//! Counterfactual reruns, which repeat a run with one fault or setting changed in order to confirm
//! causes and test fixes.

pub mod comparison_variants;
pub mod failure_probability;
pub(crate) mod harmless_faults;
pub(crate) mod incremental_run;
pub mod necessary_faults;
pub mod pin_fault_targets;
pub mod remedies;
mod remedy_candidates;
pub(crate) mod remedy_evidence;
pub mod rerun;

#[doc(hidden)]
pub use crate::compat::modules::causes_counterfactual::*;
