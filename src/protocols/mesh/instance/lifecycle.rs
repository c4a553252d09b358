//! The lifecycle of an instance's process: start-up, restarts by the liveness probe, and exit.
//!
//! Restarts follow Kubernetes: the first is immediate, and further ones back off from 10 s to 5
//! minutes (`CrashLoopBackOff`), until the process has run for 10 minutes.

use super::Step;
use super::state::{Phase, WorkOrigin};
use crate::protocols::mesh::{Answer, Message, Timer};
use crate::sim::{Exit, InstanceEvent, Instant, ProbeFailure, ProtocolEvent, Span};

const FIRST_BACKOFF: Span = Span::secs(10);
const BACKOFF_MAX: Span = Span::secs(300);
const BACKOFF_RESET: Span = Span::secs(600);

/// The state of an instance's liveness probe.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Liveness {
    /// The ID of the probe in progress.
    pub probe: Option<u32>,
    /// Number of consecutive failed probes.
    failures: u16,
    /// Number of restarts since the backoff was last reset.
    pub restarts: u32,
    launched_at: Instant,
}

impl Step<'_> {
    pub(super) fn boot_process(&mut self, is_restart: bool) {
        if self.state.me.index() + 1 >= usize::from(self.service.first + self.service.min_instances)
        {
            self.state.phase = Phase::Standby;
            self.report_event(InstanceEvent::Standby);
            // The previous process may have been in rotation.
            if is_restart && !self.out.has_rules_of_0_7() {
                self.announce_leaving();
            }
        } else if is_restart && self.service.spec.startup > Span::ZERO {
            self.enter_starting_phase(Span::ZERO);
        } else {
            self.schedule_liveness_probe();
        }
    }

    /// A repaired process needs its start-up time, like one that restarts after a crash.
    pub(super) fn start_after_repair(&mut self) {
        if self.service.spec.startup > Span::ZERO && self.state.phase != Phase::Standby {
            self.enter_starting_phase(Span::ZERO);
        } else if self.state.is_serving() && !self.out.has_rules_of_0_7() {
            self.deliver_messages();
            self.request_missing_lease();
        }
    }

    pub(super) fn report_event(&mut self, event: InstanceEvent) {
        self.out.note(ProtocolEvent::Instance(event));
    }

    /// Refuses connections from now on, and launches the process after `delay`.
    pub(super) fn enter_starting_phase(&mut self, delay: Span) {
        self.state.phase = Phase::Starting;
        self.report_event(InstanceEvent::Starting);
        self.out.disarm(Timer::Liveness);
        self.out.disarm(Timer::Ready);
        self.arm(Timer::Launch, delay);
    }

    pub(super) fn launch(&mut self) {
        self.arm(Timer::Ready, self.service.spec.startup);
        self.schedule_liveness_probe();
    }

    fn schedule_liveness_probe(&mut self) {
        let Some(probe) = &self.service.spec.liveness else { return };
        (self.state.liveness.failures, self.state.liveness.launched_at) = (0, self.out.monotonic());
        self.out.arm(Timer::Liveness, probe.initial_delay..=probe.initial_delay + probe.interval);
    }

    pub(super) fn finish_starting(&mut self) {
        self.state.phase = Phase::Running;
        self.report_event(InstanceEvent::Started);
        self.arm(Timer::Beat, Span::ZERO);
        self.deliver_messages();
        self.request_missing_lease();
    }

    /// Tells a caller that has missed it that this instance is on standby.
    pub(super) fn repeat_leaving(&mut self, origin: WorkOrigin) {
        let caller = match origin {
            WorkOrigin::User(call, _) => Some(call.client),
            _ => origin.instance(),
        };
        if let Some(caller) = caller
            && self.service.callers.contains(&caller)
            && !self.out.has_rules_of_0_7()
        {
            self.out.send(caller, Message::Leaving);
        }
    }

    /// Counts a liveness probe's result, and restarts the process after too many failures.
    pub(super) fn on_liveness_result(&mut self, failure: Option<ProbeFailure>) {
        let Some(probe) = &self.service.spec.liveness else { return };
        let state = &mut self.state.liveness;
        state.failures = if failure.is_some() { state.failures + 1 } else { 0 };
        let Some(why) = failure.filter(|_| state.failures >= probe.failure_threshold) else {
            return;
        };
        if self.out.monotonic().since(state.launched_at) >= BACKOFF_RESET {
            state.restarts = 0;
        }
        let doublings = state.restarts.checked_sub(1);
        let backoff = doublings.map_or(Span::ZERO, |it| Span(FIRST_BACKOFF.0 << it.min(5)));
        state.restarts += 1;
        self.report_event(InstanceEvent::Restarted(why));
        self.reset_connections();
        if backoff + self.service.spec.startup > Span::ZERO || self.out.has_rules_of_0_7() {
            self.announce_leaving();
        } else {
            // The announcement could arrive after the new process's first health report.
            self.disconnect_from_dependencies();
        }
        self.abandon_work();
        self.empty_cache();
        self.enter_starting_phase(backoff.min(BACKOFF_MAX));
    }

    /// Does what the host's operating system would do after the simulator kills the process: resets
    /// its open connections and notifies the affected services.
    pub(in crate::protocols::mesh) fn exit(&mut self, why: Exit) {
        if why == Exit::Hung {
            self.report_event(InstanceEvent::Restarted(ProbeFailure::Hung));
            self.announce_leaving();
        } else {
            self.disconnect_from_dependencies();
        }
        self.reset_connections();
    }

    pub(super) fn reset_connections(&mut self) {
        let active = self.state.jobs.values().map(|job| job.request);
        for request in active.chain(self.state.queue.iter().copied()).collect::<Vec<_>>() {
            self.respond(request.origin, Answer::Refused);
        }
    }

    /// Tells callers to stop sending requests to this instance, and closes its connections to its
    /// dependencies.
    pub(super) fn announce_leaving(&mut self) {
        for caller in &self.service.callers {
            self.out.send(*caller, Message::Leaving);
        }
        self.disconnect_from_dependencies();
    }
}
