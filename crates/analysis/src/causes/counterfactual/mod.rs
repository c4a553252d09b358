//! Counterfactual reruns, which repeat a run with one fault or setting changed in order to confirm
//! causes and test fixes.

pub mod broken_rule;
pub(crate) mod comparison_variants;
pub mod confirm_remedy;
pub(crate) mod describe_harmless_faults;
pub(crate) mod failure_probability;
pub(crate) mod incremental_run;
pub(crate) mod leader_swap;
pub(crate) mod necessary_faults;
pub mod pin_fault_targets;
mod remedy_candidates;
mod remedy_results;
pub mod remedy_search;
pub mod rerun;
mod standard_fixes;
