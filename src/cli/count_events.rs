//! Counts the events of a run. It uses no oracles and keeps no trace, so it costs a fraction of the
//! run that a command then reports on.

use faultlab_lab::scenario::build_simulation;
use faultlab_lab::{Driver, Scenario};
use faultlab_sim::{Instant, TimedInput, TraceLevel, TraceSink};
use faultlab_support::english;

use crate::cli::output::progress_line::set_task;

/// Number of events simulated between updates of the progress line.
pub(super) const EVENTS_PER_BATCH: u64 = 100_000;

/// A run that a command is about to simulate.
pub(super) struct PlannedRun<'a> {
    /// What messages call the run.
    pub name: String,
    pub scenario: &'a Scenario,
    pub seed: u64,
    /// The scheduled inputs, such as faults, in the order of their times.
    pub journal: Vec<TimedInput>,
    pub until: Instant,
}

impl<'a> PlannedRun<'a> {
    /// Plans the run that the scenario itself describes.
    pub(crate) fn of(name: &str, scenario: &'a Scenario, seed: u64) -> PlannedRun<'a> {
        let journal = build_simulation::journal(scenario);
        let until = Instant(scenario.until.0);
        PlannedRun { name: name.to_owned(), scenario, seed, journal, until }
    }

    /// Shows on the progress line that the run has reached `clock`.
    pub(crate) fn show_progress(&self, clock: Instant) {
        let PlannedRun { name, until, .. } = self;
        let nodes = english::count(self.scenario.nodes, "node");
        set_task(&format!("Simulating {nodes}, at {clock} of {until}: {name}"));
    }
}

pub(super) struct EventCounter<'a> {
    run: &'a PlannedRun<'a>,
    pub driver: Driver,
    sink: TraceSink,
}

impl<'a> EventCounter<'a> {
    /// Starts the run with `journal` as its inputs.
    pub(crate) fn new(run: &'a PlannedRun<'a>, journal: Vec<TimedInput>) -> EventCounter<'a> {
        let mut sink = TraceSink::new(TraceLevel::Nothing);
        let world = build_simulation::world(run.scenario, run.seed, &mut sink);
        EventCounter { run, driver: Driver::new(world, journal), sink }
    }

    pub(crate) fn events(&self) -> u64 {
        self.driver.position().steps
    }

    /// Simulates up to `until`. Returns whether it got there with at most `events_max` events since
    /// the start of the run.
    pub(crate) fn advance(&mut self, until: Instant, events_max: u64) -> bool {
        let mut next_update = self.events();
        while self.events() <= events_max {
            if self.events() >= next_update {
                self.run.show_progress(self.driver.position().at);
                next_update += EVENTS_PER_BATCH;
            }
            self.sink.records.clear();
            // Take single steps, because a healthy cluster may never produce a record to stop at.
            if !self.driver.step(until, &mut self.sink) {
                return true;
            }
        }
        false
    }
}
