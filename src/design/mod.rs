//! Design challenges: the learner chooses a design for a brief, and the simulator attacks it.
//!
//! A *brief* is a data file in `assets/briefs`, with requirements, a budget and options such as the
//! number of replicas. A *design* chooses one value for each option. An *attack* is a set of
//! faults. Together they fill in the brief's scenario template, so every run is an ordinary
//! scenario with its own `expect` and `slo`, and this module has no code for any one brief.
//!
//! An `attempt` starts with an `evaluation`, which runs every attack. If one breaks a requirement,
//! `postmortem` explains that *defeat*. Otherwise `credits` finds out what each choice achieved.

pub(crate) mod attempt;
mod brief;
pub(crate) mod credits;
pub(crate) mod evaluation;
pub(crate) mod examination;
pub(crate) mod postmortem;
pub(crate) mod records;
pub(crate) mod symptoms;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use brief::{Attack, Brief, Design, all, find};
