//! The lifecycle of an instance's process: start-up, restarts by the liveness probe, and exit.
//!
//! Restarts follow Kubernetes: the first is immediate, and further ones back off from 10 s to 5
//! minutes (`CrashLoopBackOff`), until the process has run for 10 minutes.

use faultlab_sim::{Exit, InstanceEvent, Instant, ProbeFailure, ProtocolEvent, Span};

use super::Step;
use super::state::{Phase, WorkOrigin};
use crate::protocols::mesh::{Answer, Message, Timer};

const FIRST_BACKOFF: Span = Span::secs(10);
const BACKOFF_MAX: Span = Span::secs(300);
/// Number of doublings after which the backoff has reached `BACKOFF_MAX`.
const DOUBLINGS_MAX: u32 = 5;
/// The backoff starts again from zero once a process has run for this long.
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

impl Liveness {
    /// Counts a restart, and returns the delay before the new process is launched.
    fn count_restart(&mut self, now: Instant) -> Span {
        if now.since(self.launched_at) >= BACKOFF_RESET {
            self.restarts = 0;
        }
        self.restarts += 1;
        if self.restarts == 1 {
            return Span::ZERO;
        }
        // The second restart waits `FIRST_BACKOFF`, and each further one twice as long.
        let doublings = (self.restarts - 2).min(DOUBLINGS_MAX);
        Span(FIRST_BACKOFF.0 << doublings).min(BACKOFF_MAX)
    }
}

impl Step<'_> {
    /// Chooses the initial phase. Instances beyond the service's minimum number wait on standby
    /// until the autoscaler needs them.
    pub(super) fn boot_process(&mut self, is_restart: bool) {
        let node_number = self.state.me.index() + 1;
        let first_on_standby =
            usize::from(self.service.first_instance + self.service.min_instances);
        if node_number >= first_on_standby {
            self.state.phase = Phase::Standby;
            self.report_event(InstanceEvent::Standby);
            // Callers may still be sending requests to the process that ran before the restart.
            if is_restart {
                self.announce_leaving();
            }
        } else if is_restart && self.service.spec.startup > Span::ZERO {
            self.enter_starting_phase(Span::ZERO);
        } else {
            self.schedule_liveness_probe();
        }
    }

    /// Resumes an instance after it was stopped by a command or stuck in a crash loop. It goes
    /// through its start-up time, if it has one, and otherwise resumes its background work at once.
    pub(super) fn start_after_repair(&mut self) {
        if self.service.spec.startup > Span::ZERO && self.state.phase != Phase::Standby {
            self.enter_starting_phase(Span::ZERO);
        } else if self.state.is_serving() {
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

    /// Begins the start-up time. The liveness probe already runs during it, and can restart a
    /// process that starts too slowly.
    pub(super) fn launch(&mut self) {
        self.arm(Timer::Ready, self.service.spec.startup);
        self.schedule_liveness_probe();
    }

    /// Resets the liveness state for a new process, and schedules its first probe at a random time
    /// within one interval after the initial delay.
    fn schedule_liveness_probe(&mut self) {
        let Some(probe) = &self.service.spec.liveness else { return };
        self.state.liveness.failures = 0;
        self.state.liveness.launched_at = self.out.monotonic();
        self.out.arm(Timer::Liveness, probe.initial_delay..=probe.initial_delay + probe.interval);
    }

    pub(super) fn finish_starting(&mut self) {
        self.state.phase = Phase::Running;
        self.report_event(InstanceEvent::Started);
        self.schedule_health_check_now();
        self.deliver_messages();
        self.request_missing_lease();
    }

    /// Tells a caller again that this instance is on standby, since it still sends requests here.
    pub(super) fn remind_caller_of_standby(&mut self, origin: WorkOrigin) {
        let caller = match origin {
            WorkOrigin::User(call, _) => Some(call.client),
            _ => origin.instance(),
        };
        if let Some(caller) = caller
            && self.service.callers.contains(&caller)
        {
            self.out.send(caller, Message::Leaving);
        }
    }

    /// Counts a liveness probe's result, and restarts the process after too many failures.
    pub(super) fn on_liveness_result(&mut self, failure: Option<ProbeFailure>) {
        let Some(probe) = &self.service.spec.liveness else { return };
        let liveness = &mut self.state.liveness;
        let Some(why) = failure else {
            liveness.failures = 0;
            return;
        };
        liveness.failures += 1;
        if liveness.failures >= probe.failure_threshold {
            self.restart_process(why);
        }
    }

    fn restart_process(&mut self, why: ProbeFailure) {
        let backoff = self.state.liveness.count_restart(self.out.monotonic());
        self.report_event(InstanceEvent::Restarted(why));
        self.reset_connections();

        // Tell the callers to stop sending requests, unless the new process is ready at once. In
        // that case the announcement could arrive after its first health report, and so remove a
        // healthy instance.
        let downtime = backoff + self.service.spec.startup;
        if downtime > Span::ZERO {
            self.announce_leaving();
        } else {
            self.disconnect_from_dependencies();
        }

        self.abandon_work();
        self.empty_cache();
        self.enter_starting_phase(backoff);
    }

    /// Does what the host's operating system would do after the simulator kills the process: resets
    /// its open connections and notifies the affected services.
    pub(in crate::protocols::mesh) fn exit(&mut self, why: Exit) {
        // `Hung` means that the liveness probe had the process killed. Only then are callers told
        // to stop sending requests.
        if why == Exit::Hung {
            self.report_event(InstanceEvent::Restarted(ProbeFailure::Hung));
            self.announce_leaving();
        } else {
            self.disconnect_from_dependencies();
        }
        self.reset_connections();
    }

    /// Responds to every active or queued request with a connection error.
    pub(super) fn reset_connections(&mut self) {
        let active = self.state.jobs.values().map(|job| job.request);
        let requests: Vec<_> = active.chain(self.state.queue.iter().copied()).collect();
        for request in requests {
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
