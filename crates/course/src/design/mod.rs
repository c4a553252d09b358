//! Design challenges: the learner chooses a design for a brief, and the simulator attacks it.
//!
//! A *brief* is a data file in `assets/briefs`, with requirements, a budget and options such as the
//! number of replicas. A *design* chooses one value for each option. An *attack* is a set of
//! faults. Together they fill in the brief's scenario template, so every run is an ordinary
//! scenario with its own `expect` and `slo`, and this module has no code for any one brief.
//!
//! An `attempt` starts with an `evaluation`, which runs every attack. If one breaks a requirement,
//! `postmortem` explains that *defeat*. Otherwise `credits` finds out what each choice achieved.

pub mod attempt;
mod brief;
pub mod credits;
pub mod evaluation;
pub mod examination;
pub mod postmortem;
pub mod records;
pub mod symptoms;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
#[cfg(test)]
mod tests;

pub use brief::{Attack, Brief, Design, all, find};
