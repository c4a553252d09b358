//! Simulates an incident from start to end, optionally with what-ifs applied, and keeps only the
//! periodic measurements.
//!
//! A what-if is a named change to the scenario's settings. The *tour* introduces the system before
//! the outage, and one of its stops may show a `Supposition`: a run with other settings, at one
//! time.

use std::ops::ControlFlow;

use faultlab_sim::{Instant, TraceLevel};

use super::format::{Measure, Supposition};
use super::scenario_reference::unknown_name_error;
use super::{Incident, IncidentRun, stored_samples};
use crate::parse::source_map::Step;
use crate::scenario::overrides::{self, OverrideError};
use crate::session::service_samples::{Meter, PERIOD, Samples};
use crate::{Problem, Scenario, Session, Trial};

/// A simulation of an incident that can be advanced a little at a time, so that the UI stays
/// responsive.
#[derive(Debug)]
pub struct Rerun {
    incident: &'static Incident,
    scenario: Scenario,
    trial: Trial,
    meter: Meter,
    now: Instant,
}

impl Rerun {
    pub fn new(incident: &'static Incident, scenario: Scenario, seed: u64) -> Rerun {
        let meter = Meter::new(&scenario).expect("incidents are service graphs");
        // Record a full trace if a gauge measures a message queue, because lower trace levels omit
        // queue events.
        let has_queue = incident
            .gauges
            .iter()
            .any(|(_, gauge)| matches!(gauge.is, Measure::Backlog(_) | Measure::Dropped(_)));
        let level = if has_queue { TraceLevel::Everything } else { TraceLevel::Milestones };
        let trial = Trial::new(&scenario, seed, level);
        Rerun { incident, scenario, trial, meter, now: Instant::ZERO }
    }

    /// Advances the simulation by one sampling interval. Returns whether the end of the incident
    /// was reached.
    pub fn advance(&mut self) -> bool {
        self.now = (self.now + PERIOD).min(self.incident.end());
        self.trial.run(self.now, |record, _| {
            self.meter.observe(record);
            ControlFlow::Continue(())
        });
        self.now == self.incident.end()
    }

    /// Returns the measurements so far.
    pub(crate) fn so_far(&self) -> IncidentRun {
        IncidentRun::new(self.incident, &self.scenario, self.meter.samples_until(self.now))
    }

    pub(super) fn samples(&mut self) -> Samples {
        while !self.advance() {}
        self.meter.samples_until(self.now)
    }

    /// Simulates the rest of the incident and returns its measurements.
    pub fn finish(mut self) -> IncidentRun {
        let samples = self.samples();
        IncidentRun::new(self.incident, &self.scenario, samples)
    }
}

impl Incident {
    /// Returns the complete run that models the actual outage: no what-ifs, and the seed from the
    /// incident file.
    pub fn actual_run(&'static self) -> IncidentRun {
        let samples = self.samples.get_or_init(|| {
            stored_samples::find(self.scenario(), self.seed)
                .unwrap_or_else(|| Rerun::new(self, self.scenario().clone(), self.seed).samples())
        });
        IncidentRun::new(self, self.scenario(), samples.clone())
    }

    /// Returns the run with other settings that a stop of the tour shows, if it shows one.
    pub fn supposed_run(&'static self, stop: usize) -> Option<&'static IncidentRun> {
        let supposition = self.tour[stop].suppose.as_ref()?;
        Some(supposition.run.get_or_init(|| self.simulate_supposition(supposition)))
    }

    /// Simulates the incident with a supposition's settings, up to its time.
    fn simulate_supposition(&'static self, supposition: &Supposition) -> IncidentRun {
        let scenario = overrides::set(self.scenario(), &supposition.set).expect("it was validated");
        let mut rerun = Rerun::new(self, scenario, self.seed);
        for _ in 0..self.clock.sample(supposition.at) {
            rerun.advance();
        }
        rerun.so_far()
    }

    /// Returns whether a session replays the actual outage: the incident's own scenario and seed,
    /// with no user commands.
    pub fn is_actual_run(&self, session: &Session) -> bool {
        session.seed() == self.seed
            && session.commands().is_empty()
            && session.scenario() == self.scenario()
    }

    /// Applies the what-ifs with the given indices to the scenario.
    pub fn scenario_with(&self, what_ifs: &[usize]) -> Result<Scenario, OverrideError> {
        let mut scenario = self.scenario().clone();
        for &index in what_ifs {
            scenario = overrides::set(&scenario, &self.what_ifs[index].set)?;
        }
        Ok(scenario)
    }

    /// Returns the indices of the what-ifs that were applied to the incident's scenario to produce
    /// `scenario`. Returns `None` if what-ifs alone do not account for the differences.
    pub fn applied_what_ifs(&self, scenario: &Scenario) -> Option<Vec<usize>> {
        if scenario == self.scenario() {
            return Some(Vec::new());
        }

        let applied = self.what_ifs_in(scenario);
        let rebuilt = self.scenario_with(&applied).ok()?;
        (rebuilt == *scenario).then_some(applied)
    }

    /// Returns the indices of the what-ifs whose settings `scenario` has, whatever else differs.
    pub(super) fn what_ifs_in(&self, scenario: &Scenario) -> Vec<usize> {
        let changes_nothing = |index: &usize| {
            overrides::set(scenario, &self.what_ifs[*index].set)
                .is_ok_and(|reapplied| reapplied == *scenario)
        };
        (0..self.what_ifs.len()).filter(changes_nothing).collect()
    }

    /// Lists every single what-if and every combination of them that the file defines, each as a
    /// name and a list of what-if indices.
    pub fn variations(&self) -> Vec<(String, Vec<usize>)> {
        let mut variations = Vec::new();
        for (index, what_if) in self.what_ifs.iter().enumerate() {
            variations.push((what_if.name.clone(), vec![index]));
        }
        for names in &self.combinations {
            if let Ok(indices) = self.what_ifs_named(names, &[]) {
                variations.push((names.join(", "), indices));
            }
        }
        variations
    }

    /// Returns the indices of the what-ifs with the given names or titles. An unknown name is
    /// reported as an error at `path` in the file.
    pub fn what_ifs_named(&self, names: &[String], path: &[Step]) -> Result<Vec<usize>, Problem> {
        names.iter().map(|name| self.what_if_named(name, path)).collect()
    }

    fn what_if_named(&self, name: &str, path: &[Step]) -> Result<usize, Problem> {
        let index = self
            .what_ifs
            .iter()
            .position(|what_if| what_if.name == name || what_if.title() == name);
        let valid_names = self.what_ifs.iter().map(|what_if| what_if.name.as_str());
        index.ok_or_else(|| {
            unknown_name_error(path, name, "a what-if of this incident", valid_names)
        })
    }
}
