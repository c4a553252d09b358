//! Runs an instance's own readiness probe (its health check) and liveness probe.
//!
//! A probe has up to two stages:
//!
//! 1. With `uses_worker`, it waits for a worker. With `sends_request`, the instance sends itself a
//!    request that takes the same path as any other. A probe with neither setting skips this stage,
//!    so it passes while requests hang or fail.
//! 2. It calls the dependencies that it checks, as a *job*, which is how requests make calls too.
//!
//! For a team of operators, the readiness probe is their monitoring.

use faultlab_sim::{Address, CallEvent, CallFailure, ProbeFailure, ProbeKind, Span};

use super::Step;
use super::state::{FailedCall, Phase, WorkOrigin};
use crate::protocols::mesh::{Answer, Kind, Message, Timer};

/// The settings shared by readiness and liveness probes.
#[derive(Clone, Copy)]
pub(super) struct ProbeSpec<'a> {
    pub depends_on: &'a [String],
    pub interval: Span,
    pub timeout: Span,
    uses_worker: bool,
    sends_request: bool,
}

impl<'a> Step<'a> {
    pub(super) fn probe_spec(&self, probe: ProbeKind) -> ProbeSpec<'a> {
        let check = self.service.spec.effective_check();
        match (probe, &self.service.spec.liveness) {
            (ProbeKind::Liveness, Some(liveness)) => ProbeSpec {
                depends_on: &liveness.depends_on,
                interval: liveness.interval,
                timeout: liveness.timeout,
                uses_worker: liveness.uses_worker,
                sends_request: false,
            },
            _ => ProbeSpec {
                depends_on: &check.depends_on,
                interval: check.interval,
                timeout: check.timeout,
                uses_worker: check.uses_worker,
                sends_request: check.sends_request,
            },
        }
    }

    /// Returns the field that holds the ID of the running readiness or liveness probe. The ID is
    /// temporary while the probe waits for a worker, and is then replaced by the probe's job ID.
    pub(super) fn running_probe(&mut self, probe: ProbeKind) -> &mut Option<u32> {
        match probe {
            ProbeKind::Readiness => &mut self.state.health_check_id,
            ProbeKind::Liveness => &mut self.state.liveness.probe,
        }
    }

    /// Starts a readiness or liveness probe, and schedules the next one.
    pub(super) fn start_probe(&mut self, probe: ProbeKind) {
        let spec = self.probe_spec(probe);
        let next_probe =
            if probe == ProbeKind::Readiness { Timer::HealthCheck } else { Timer::Liveness };
        self.arm(next_probe, spec.interval);

        // Fail the previous probe if it is still running. That failure can restart the process, so
        // note the phase first.
        let was_starting = self.state.phase == Phase::Starting;
        self.abort_probe(probe);
        // A process that is still starting fails its liveness probe. But if `abort_probe` has only
        // just restarted the process, do not count a failure against the new one.
        if probe == ProbeKind::Liveness && self.state.phase == Phase::Starting {
            if was_starting {
                self.finish_probe(probe, Some(ProbeFailure::Starting));
            }
            return;
        }
        // Skip the probe while the instance is starting, on standby, stopped or in a crash loop.
        if !self.state.is_serving() {
            return;
        }

        if spec.uses_worker || spec.sends_request {
            self.submit_probe(probe);
        } else {
            self.arm_probe_timeout(probe);
            self.call_dependencies(probe);
        }
    }

    /// Starts a probe's first stage: sends its request, or queues it for a worker.
    fn submit_probe(&mut self, probe: ProbeKind) {
        let id = self.next_id();
        *self.running_probe(probe) = Some(id);
        self.arm_probe_timeout(probe);

        if self.probe_spec(probe).sends_request {
            let request = Message::Ask { call: id, kind: Kind::default() };
            return self.out.send(self.state.me, request);
        }
        let is_admitted = self.admit(WorkOrigin::QueuedProbe(probe, id).into());
        if !is_admitted {
            *self.running_probe(probe) = None;
            self.finish_probe(probe, Some(ProbeFailure::QueueFull));
        }
    }

    /// Returns whether a probe needs a timer of its own. If the probe is a single call, that call's
    /// timeout suffices.
    fn has_own_timeout(&self, probe: ProbeKind) -> bool {
        let spec = self.probe_spec(probe);
        let has_several_calls = spec.depends_on.len() > 1;
        spec.uses_worker || spec.sends_request || has_several_calls
    }

    fn arm_probe_timeout(&mut self, probe: ProbeKind) {
        if self.has_own_timeout(probe) {
            self.arm(Timer::ProbeTimeout(probe), self.probe_spec(probe).timeout);
        }
    }

    /// Returns whether a request is a health check's or a monitor's, and not a user's.
    pub(super) fn is_health_check_request(&self, origin: WorkOrigin) -> bool {
        match origin {
            WorkOrigin::User(call, _) => matches!(call.client, Address::Monitor(_)),
            _ => self.state.is_own_request(origin, self.service),
        }
    }

    /// Handles the response to the health check's request.
    pub(super) fn on_probe_response(&mut self, id: u32, status: Answer) {
        let Some(why) = status.failure() else {
            return self.resume_probe(ProbeKind::Readiness, id);
        };
        *self.running_probe(ProbeKind::Readiness) = None;
        self.finish_probe(ProbeKind::Readiness, Some(self.probe_request_failure(why)));
    }

    /// Describes the failure of the request that the health check sent to its own instance. The
    /// trace names a service by the address of its first instance.
    const fn probe_request_failure(&self, why: CallFailure) -> ProbeFailure {
        ProbeFailure::Call(Address::Node(self.service.first_instance), why)
    }

    /// Continues a health probe that had to wait for a worker or a response, by calling the
    /// dependencies that it checks. Does nothing if the probe timed out while it waited.
    pub(super) fn resume_probe(&mut self, probe: ProbeKind, id: u32) {
        let running = self.running_probe(probe);
        if *running == Some(id) {
            *running = None;
            self.call_dependencies(probe);
        }
    }

    fn call_dependencies(&mut self, probe: ProbeKind) {
        // With no dependency to check, the probe passes. Operators always call the service that
        // they monitor, which `depends_on` need not list.
        if self.probe_spec(probe).depends_on.is_empty() && !self.service.spec.is_operator_team() {
            return self.finish_probe(probe, None);
        }
        let job = self.create_job(WorkOrigin::RunningProbe(probe).into());
        *self.running_probe(probe) = Some(job);
        self.advance_job(job);
    }

    /// Fails the health probe in progress, if there is one.
    pub(super) fn abort_probe(&mut self, probe: ProbeKind) {
        let Some(id) = self.running_probe(probe).take() else { return };
        let why = self.probe_timeout_failure(probe, id);
        self.end_job(id);
        self.finish_probe(probe, Some(why));
    }

    /// Names what an unfinished probe is waiting for: a dependency, its own request or a worker.
    fn probe_timeout_failure(&self, probe: ProbeKind, id: u32) -> ProbeFailure {
        if let Some((_, attempt)) = self.state.attempts_of(id).next() {
            ProbeFailure::Call(self.callee_address(attempt.dependency), attempt.timeout_reason())
        } else if self.probe_spec(probe).sends_request {
            self.probe_request_failure(CallFailure::Timeout)
        } else {
            ProbeFailure::NoWorker
        }
    }

    /// Handles the end of a health probe's calls, unless the probe has already timed out.
    pub(super) fn on_probe_calls_finished(
        &mut self,
        probe: ProbeKind,
        job: u32,
        failed_call: Option<FailedCall>,
    ) {
        let running = self.running_probe(probe);
        if *running != Some(job) {
            return;
        }
        *running = None;

        let failure = failed_call
            .map(|call| ProbeFailure::Call(self.callee_address(call.dependency), call.why));
        self.finish_probe(probe, failure);
    }

    /// Passes a probe's result to the readiness check, the liveness check or the operators'
    /// monitoring. `failure` is `None` if the probe passed.
    fn finish_probe(&mut self, probe: ProbeKind, failure: Option<ProbeFailure>) {
        if self.has_own_timeout(probe) {
            self.out.disarm(Timer::ProbeTimeout(probe));
        }
        if self.service.spec.is_operator_team() {
            return self.on_monitoring_result(failure.is_none());
        }

        if let Some(why) = failure {
            self.out.trace(CallEvent::ProbeFailed { probe, why });
        }
        match probe {
            ProbeKind::Readiness => self.on_readiness_result(failure.is_none()),
            ProbeKind::Liveness => self.on_liveness_result(failure),
        }
    }
}
