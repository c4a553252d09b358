//! Cause analysis: explains a finding as a chain from fault to error to failure.
//!
//! A *finding* is a problem that an *oracle* (a property checker) has reported. A *rerun* simulates
//! the run again with something changed.
//!
//! The analysis has three parts, none of which depends on a protocol or a property:
//!
//! 1. A backward slice of the trace proposes faults, and reruns without them decide which ones the
//!    harm depends on (`analysis`).
//! 2. Small rules log the abnormal states of the cluster, such as a lost quorum. A state is part of
//!    the explanation if it precedes the failure and is absent without the faults (`conditions`).
//! 3. Reruns with one setting changed, over several seeds, find remedies (`counterfactual`).
//!
//! Findings are first grouped into episodes, so that one outage gets one explanation. Failures that
//! remain without the blamed faults are analysed separately.
//!
//! The rules never guess why a node acted: the protocol records that with `Outbox::decide`. Digests
//! ignore decisions, so recording a new one does not invalidate replays. Oracles see only the
//! decisions that show repeated work.
//!
//! Mechanisms that contained an error are taken from the trace, and confirmed by a rerun if they
//! have a switch. Those that leave no record, such as jitter, are credited only if the rerun
//! without them is worse.
//!
//! Only `render` produces English. A [`CauseAnalysis`] works incrementally and spawns no threads,
//! so it also runs in the web build.

mod analysis;
pub mod attribution;
mod chain;
mod conditions;
mod containment;
pub mod counterfactual;
pub mod episodes;
pub mod explain_pending_request;
pub mod render;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
#[cfg(test)]
mod tests;
mod trace;

pub(crate) use analysis::Reruns;
pub use analysis::{CauseAnalysis, Progress};
pub use chain::{Chain, Confirmed, Containment, Named};
pub use counterfactual::comparison_variants::RunVariant;
pub use counterfactual::describe_harmless_faults::{failures_avoided, harmless};
pub use counterfactual::failure_probability::FailureProbability;
pub use counterfactual::pin_fault_targets::pinned;
pub use counterfactual::remedy_search::{Remedies, Remedy};
pub use episodes::{Episode, contained, episodes};
pub use render::LINES_MAX;
pub use render::Step;
pub use render::brief::{Brief, Line, Stage};
pub use render::exhibit::Exhibit;
