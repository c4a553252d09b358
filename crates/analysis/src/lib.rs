//! Explains runs: what a fault led to, which fault caused a failure, and what happens in general.
//!
//! - A [`Walkthrough`](narration::walkthrough::Walkthrough) goes forwards from a fault, through
//!   the events that decide it, to a verdict.
//! - A [`CauseAnalysis`](causes::CauseAnalysis) goes backwards from a failure, and confirms its
//!   faults by reruns. The result is a [`Chain`](causes::Chain).
//! - An [`Experiment`](experiments::Experiment) measures a protocol over many seeds.
//!
//! Start with `causes/mod.rs` or `narration/walkthrough/mod.rs`. Neither needs the other, or the
//! experiments.

#![cfg_attr(not(test), deny(clippy::disallowed_names))]

pub mod causes;
pub mod experiments;
pub mod narration;
