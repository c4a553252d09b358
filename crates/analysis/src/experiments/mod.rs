//! Headless experiments that measure protocols over many runs and compare the results with
//! published figures.
//!
//! This file contains the catalogue; `harness` has the parameters, parallel trials, statistics and
//! tables. Each trial is an independent simulation with its own seed, and results are collected in
//! trial order, so the output does not depend on the number of cores. Nothing else in the engine
//! uses threads.
//!
//! Non-goals: separate models of the protocols. An experiment runs the real implementation and
//! counts what happens. Formulas are shown for comparison and never feed into a measurement.
//!
//! To add an experiment, create a file in `studies/` and list it in `EXPERIMENTS`. Put reference
//! figures and their source in `reference_values/`.

pub mod audit;
pub mod failure_lattice;
pub mod harness;
pub mod matrix;
pub mod mechanism_effects;
pub mod parameter_sweep;
mod reference_values;
pub mod studies;
pub mod tolerance;

pub(crate) use harness::parameter::{Parameter, Settings};
pub use harness::table::{Cell, Row};
pub use harness::trials::Trials;
pub(crate) use reference_values::Published;
use serde::Serialize;

/// Maximum number of trials per experiment. Results converge long before this.
pub(crate) const TRIALS_MAX: u64 = 1_000_000;

/// The definition of an experiment.
#[derive(Debug)]
pub struct Experiment {
    /// The name used on the command line.
    pub name: &'static str,
    /// A one-line description of what is measured.
    pub title: &'static str,
    /// The parameters, each with its unit, default and bounds.
    pub parameters: &'static [Parameter],
    /// Default number of trials.
    pub trials: u64,
    /// Runs the measurement.
    ///
    /// # Errors
    /// Fails if the parameters are incompatible with each other.
    pub(crate) measure: fn(&Settings, &Trials) -> Result<Measured, String>,
}

/// The result table of an experiment, and any published figures to compare it with.
#[derive(Clone, Debug, PartialEq)]
pub struct Measured {
    /// The results, with one row for each combination of parameter values that was tried.
    pub(crate) rows: Vec<Row>,
    /// Published figures for these settings, if any.
    pub(crate) published: Option<Published>,
}

/// The results of an experiment, with everything needed to reproduce them.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Outcome {
    /// Name of the experiment.
    pub experiment: &'static str,
    /// All parameter values, including defaults.
    pub parameters: Settings,
    /// The base seed, from which each trial's seed is derived.
    pub seed: u64,
    /// Number of trials per row.
    pub trials: u64,
    /// The results, with one row for each combination of parameter values that was tried.
    pub rows: Vec<Row>,
    /// Published figures for these settings, if any.
    pub published: Option<Published>,
}

/// All experiments except those in [`INCIDENTS`].
pub const EXPERIMENTS: &[&Experiment] = &[
    &studies::message_cost::EXPERIMENT,
    &studies::commit_blocking::EXPERIMENT,
    &studies::raft_election::EXPERIMENT,
    &studies::split_vote::EXPERIMENT,
    &studies::raft_random_faults::EXPERIMENT,
    &studies::rumour_spread::EXPERIMENT,
    &studies::swim::EXPERIMENT,
    &studies::flp::EXPERIMENT,
    &studies::common_cause::EXPERIMENT,
    &studies::retry_storm::EXPERIMENT,
    &studies::phi_threshold::EXPERIMENT,
    &studies::partition_divergence::EXPERIMENT,
];

/// Experiments on real outages. They are listed separately because they simulate entire days.
pub(crate) const INCIDENTS: &[&Experiment] = &[&studies::incident_what_ifs::EXPERIMENT];

/// Iterates over [`EXPERIMENTS`] and [`INCIDENTS`].
pub fn all() -> impl Iterator<Item = &'static Experiment> {
    EXPERIMENTS.iter().chain(INCIDENTS).copied()
}

/// Finds an experiment by name.
///
/// # Errors
/// Fails if the name is unknown. The message lists the valid names.
pub fn find(name: &str) -> Result<&'static Experiment, String> {
    all().find(|experiment| experiment.name == name).ok_or_else(|| {
        let names: Vec<&str> = all().map(|experiment| experiment.name).collect();
        format!("there is no experiment `{name}`; expected one of {}", names.join(", "))
    })
}

impl Experiment {
    /// Runs the experiment with settings of the form `name=value`. Unset parameters take their
    /// defaults.
    ///
    /// # Errors
    /// Fails if a setting or the number of trials is invalid. The message states what was expected.
    pub fn run(
        &self,
        settings: &[String],
        trials: Option<u64>,
        seed: u64,
        threads: usize,
    ) -> Result<Outcome, String> {
        self.run_with(&self.measure, settings, trials, seed, threads)
    }

    /// Like [`Experiment::run`], but with a different measurement function.
    pub fn run_with(
        &self,
        measure: &dyn Fn(&Settings, &Trials) -> Result<Measured, String>,
        settings: &[String],
        trials: Option<u64>,
        seed: u64,
        threads: usize,
    ) -> Result<Outcome, String> {
        let parameters = Settings::read(self.parameters, settings)?;
        let count = trials.unwrap_or(self.trials);
        if !(1..=TRIALS_MAX).contains(&count) {
            return Err(format!("`{count}` trials; expected 1 to {TRIALS_MAX}"));
        }
        let trials = Trials { count, seed, threads };
        let Measured { rows, published } = measure(&parameters, &trials)?;
        Ok(Outcome { experiment: self.name, parameters, seed, trials: count, rows, published })
    }
}
