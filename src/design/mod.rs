//! Design challenges: the learner chooses a design for a brief, and the simulator attacks it.
//!
//! A brief is a data file in `assets/briefs`. Its options and attacks fill in a scenario template,
//! so every run is an ordinary scenario with its own `expect` and `slo`.
//!
//! This module therefore has no code for any one brief. `postmortem` explains a defeat with `causes`.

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
