//! A non-interactive run, which cannot rewind and records only as much of the trace as the caller
//! requests.
//!
//! The *journal* is the schedule of inputs, such as faults. The simulation emits trace *records*,
//! and *oracles* check those for violations. A `Signal` says that an oracle has raised or cleared a
//! finding.

use std::ops::ControlFlow;

use faultlab_protocols::oracles::{OracleSet, Signal};
use faultlab_sim::{Instant, Record, Sim, TimedInput, TraceLevel, TraceSink};

use super::custom_protocol::{CustomProtocol, world_and_oracles};
use super::{Scenario, build_simulation};
use crate::simulation_driver::{Driver, Position};

/// A non-interactive run: a simulation and the oracles that check it. It keeps no history, so it
/// cannot rewind.
#[derive(Clone, Debug)]
pub struct Trial {
    driver: Driver,
    oracles: OracleSet,
    sink: TraceSink,
    signals: Vec<Signal>,
}

impl Trial {
    /// Starts a run with the scenario's own input schedule.
    pub fn new(scenario: &Scenario, seed: u64, level: TraceLevel) -> Trial {
        Trial::with(scenario, seed, build_simulation::journal(scenario), level)
    }

    /// Starts a run with a custom input schedule.
    pub fn with(
        scenario: &Scenario,
        seed: u64,
        journal: Vec<TimedInput>,
        level: TraceLevel,
    ) -> Trial {
        Trial::with_protocol(scenario, None, seed, journal, level)
    }

    /// Like [`Trial::with`], but runs `custom` instead of the scenario's protocol if it is given.
    pub fn with_protocol(
        scenario: &Scenario,
        custom: Option<&CustomProtocol>,
        seed: u64,
        journal: Vec<TimedInput>,
        level: TraceLevel,
    ) -> Trial {
        let mut sink = TraceSink::new(level);
        let (world, oracles) = world_and_oracles(scenario, custom, seed, &mut sink);
        Trial { driver: Driver::new(world, journal), oracles, sink, signals: vec![] }
    }

    /// Reseeds the random number generators, so that the run continues differently from its current
    /// state.
    pub fn reseed(&mut self, salt: u64) {
        self.driver.reseed(salt);
    }

    /// Replaces the input schedule. `journal` must start with the inputs that have been applied.
    pub fn replan(&mut self, journal: &[TimedInput]) {
        self.driver.plan(journal[self.driver.applied()..].iter().cloned());
    }

    /// Runs the simulation to the time `until`, and returns whether it got there. `watch` is called
    /// with each trace record and the findings that it raised or cleared, and may stop the run
    /// early.
    pub fn run(
        &mut self,
        until: Instant,
        mut watch: impl FnMut(&Record, &[Signal]) -> ControlFlow<()>,
    ) -> bool {
        // Pass pending trace records to `watch` before advancing the simulation. Some are pending
        // even before the first step, because building the world produces records.
        loop {
            if self.process_records(&mut watch).is_break() {
                return false;
            }
            if !self.driver.advance_to_record(until, &mut self.sink) {
                return true;
            }
        }
    }

    /// Passes the pending records to the oracles, and to `watch` until it asks to stop.
    fn process_records(
        &mut self,
        watch: &mut impl FnMut(&Record, &[Signal]) -> ControlFlow<()>,
    ) -> ControlFlow<()> {
        let mut flow = ControlFlow::Continue(());
        for record in &self.sink.records {
            self.oracles.observe(record, &mut self.signals);
            if flow.is_continue() {
                flow = watch(record, &self.signals);
            }
            self.signals.clear();
        }
        self.sink.records.clear();
        flow
    }

    pub fn position(&self) -> Position {
        self.driver.position()
    }

    pub fn world(&self) -> &dyn Sim {
        self.driver.world()
    }

    /// Returns the oracles.
    pub fn oracles(&self) -> &OracleSet {
        &self.oracles
    }
}
