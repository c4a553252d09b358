//! A simulation that records only service levels. It skips the oracles (property checkers), which
//! would take much of the running time.

use faultlab_lab::replay::REPLAY_STEPS_MAX;
use faultlab_lab::scenario::build_simulation;
use faultlab_lab::service_levels::{Recorder, ServiceLevels};
use faultlab_lab::{Driver, Scenario};
use faultlab_sim::{Instant, Record, Span, TraceLevel, TraceSink};

/// One run of a service graph. Advance it with `advance_to`, and read `levels` at any point.
pub(super) struct Simulation {
    /// Steps the simulator, and injects the scenario's faults when they are due.
    driver: Driver,
    /// Buffers trace records until they are passed to `recorder`.
    sink: TraceSink,
    recorder: Recorder,
    /// The time up to which the run has been simulated, which may be after its latest event.
    clock: Instant,
}

impl Simulation {
    pub(crate) fn new(scenario: &Scenario, seed: u64, level: TraceLevel) -> Simulation {
        let mut sink = TraceSink::new(level);
        let driver = Driver::new(
            build_simulation::world(scenario, seed, &mut sink),
            build_simulation::journal(scenario),
        );
        let recorder = Recorder::new(scenario).expect("only service graphs are audited");
        Simulation { driver, sink, recorder, clock: Instant::ZERO }
    }

    /// Runs to the time `until`, or stops early at the limit on events for a replayable run.
    /// Returns whether it reached `until`.
    pub(crate) fn advance_to(&mut self, until: Span) -> bool {
        self.advance(until, REPLAY_STEPS_MAX, |_| ())
    }

    /// Like `advance_to`, but stops at a total of `events_max` events, and passes each trace record
    /// to `observe`.
    pub(crate) fn advance(
        &mut self,
        until: Span,
        events_max: u64,
        mut observe: impl FnMut(&Record),
    ) -> bool {
        while self.events() < events_max {
            let has_moved = self.driver.advance_to_record(Instant(until.0), &mut self.sink);
            for record in self.sink.records.drain(..) {
                self.recorder.observe(&record);
                observe(&record);
            }
            // Nothing more is due by `until`.
            if !has_moved {
                self.clock = Instant(until.0);
                return true;
            }
        }
        self.clock = self.driver.position().at;
        false
    }

    /// Returns the number of events simulated so far.
    pub(crate) fn events(&self) -> u64 {
        self.driver.position().steps
    }

    /// Returns the mean number of events per simulated second.
    pub(crate) fn events_per_second(&self) -> u64 {
        (self.events() * Span::secs(1).0).div_ceil(self.clock.0.max(1))
    }

    /// Measures the requests that started after the time `since`.
    pub(crate) fn levels(&self, since: Span) -> ServiceLevels {
        self.recorder.levels_since(Instant(since.0), self.clock)
    }
}
