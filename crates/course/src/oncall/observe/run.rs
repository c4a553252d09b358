//! A simulation with monitoring attached. A clone continues independently.
//!
//! It advances in *ticks* of half a second, after each of which the monitoring samples the nodes
//! and evaluates its alerts.

use faultlab_lab::scenario::build_simulation;
use faultlab_lab::{Driver, Scenario};
use faultlab_sim::{Instant, Record, Span, TimedInput, TraceLevel, TraceSink};

use super::recorder::Recorder;
use super::requests::Requests;
use super::telemetry::{Deploy, TICK, Telemetry};
use crate::oncall::System;

#[derive(Clone, Debug)]
pub struct Run {
    pub(super) driver: Driver,
    pub(super) sink: TraceSink,
    pub(super) recorder: Recorder,
    pub requests: Requests,
    /// Always a multiple of [`TICK`].
    pub now: Instant,
    pending_deploy: Option<PendingDeploy>,
}

/// A deploy or a rollback that is still to happen.
#[derive(Clone, Debug)]
struct PendingDeploy {
    at: Instant,
    deploy: Deploy,
}

impl Run {
    /// Starts a run without any of the scenario's faults.
    pub(crate) fn new(system: System, scenario: &Scenario, seed: u64) -> Run {
        let mut sink = TraceSink::new(TraceLevel::Everything);
        let driver = Driver::new(build_simulation::world(scenario, seed, &mut sink), Vec::new());
        let mut recorder = Recorder::new(system);
        recorder.tick(driver.world(), &[], Instant::ZERO);
        let requests = Requests::new(scenario);
        Run { driver, sink, recorder, requests, now: Instant::ZERO, pending_deploy: None }
    }

    /// Adds inputs, which must lie in the future, to those that are scheduled.
    pub(crate) fn schedule(&mut self, inputs: impl IntoIterator<Item = TimedInput>) {
        let pending = self.driver.scheduled_inputs()[self.driver.applied()..].to_vec();
        self.driver.plan(pending.into_iter().chain(inputs));
    }

    /// Tells monitoring of a deploy or a rollback that will happen at `at`, the end of a tick.
    pub(crate) fn announce(&mut self, deploy: Deploy, at: Instant) {
        self.pending_deploy = Some(PendingDeploy { at, deploy });
    }

    pub(crate) fn advance(&mut self, by: Span) {
        self.advance_to(self.now + by);
    }

    /// Advances in whole ticks, until the time is at least `until`.
    pub fn advance_to(&mut self, until: Instant) {
        while self.now < until {
            self.advance_one_tick();
        }
    }

    fn advance_one_tick(&mut self) {
        self.now += TICK;
        while self.driver.advance_to_record(self.now, &mut self.sink) {
            for record in self.sink.records.drain(..) {
                self.requests.observe(&record);
                self.recorder.observe(&record);
            }
        }
        if let Some(due) = self.pending_deploy.take_if(|pending| pending.at <= self.now) {
            self.recorder.deploy(due.deploy, due.at);
        }
        self.recorder.tick(self.driver.world(), &self.requests.traffic, self.now);
    }

    /// Advances to `until` with the monitoring off, and passes each record to `watch`. Only
    /// `requests` is kept up to date, so the telemetry is not valid afterwards.
    pub(super) fn advance_unmonitored(
        &mut self,
        until: Instant,
        watch: &mut dyn FnMut(&Record, &Requests),
    ) {
        while self.driver.advance_to_record(until, &mut self.sink) {
            for record in self.sink.records.drain(..) {
                self.requests.observe(&record);
                watch(&record, &self.requests);
            }
        }
    }

    /// Runs to `until` as fast as possible, and returns the requests.
    pub(crate) fn finish(mut self, until: Instant) -> Requests {
        self.sink.level = TraceLevel::Milestones;
        self.advance_unmonitored(until, &mut |_, _| {});
        self.requests
    }

    /// Runs until the first alert fires and pages the learner, who is on call. Returns the time of
    /// the page, or `None` if no alert fires by `until`.
    pub(crate) fn advance_to_page(&mut self, until: Instant) -> Option<Instant> {
        while self.recorder.page.is_none() && self.now < until {
            self.advance_one_tick();
        }
        self.recorder.page.as_ref().map(|page| page.at)
    }

    pub fn telemetry(&self) -> Telemetry {
        self.recorder.telemetry(&self.requests.traffic, self.now)
    }

    #[cfg(any(test, feature = "testing"))]
    pub(crate) fn digest(&self) -> u64 {
        self.driver.world().digest()
    }
}
