//! Running a readiness or liveness probe: waiting for a worker or sending a request, and then
//! calling dependencies.
//!
//! An ordinary probe is answered by the process, so it passes while requests hang or fail. With
//! `sends_request`, the instance is sent a request that takes the same path as any other.

use super::Step;
use super::state::{Phase, WorkOrigin};
use crate::protocols::mesh::{Answer, Kind, Message, Timer};
use crate::sim::{Address, CallEvent, CallFailure, ProbeFailure, ProbeKind, Span};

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
        let check = &self.service.spec.check;
        match (probe, &self.service.spec.liveness) {
            (ProbeKind::Liveness, Some(it)) => ProbeSpec {
                depends_on: &it.depends_on,
                interval: it.interval,
                timeout: it.timeout,
                uses_worker: it.uses_worker,
                sends_request: false,
            },
            _ => ProbeSpec {
                depends_on: check.dependencies(),
                interval: check.every,
                timeout: check.timeout,
                uses_worker: check.uses_worker,
                sends_request: check.sends_request(),
            },
        }
    }

    /// Returns the field that holds the ID of the running readiness or liveness probe. The ID is
    /// temporary while the probe waits for a worker, and is then replaced by the probe's job ID.
    pub(super) fn running_probe(&mut self, probe: ProbeKind) -> &mut Option<u32> {
        match probe {
            ProbeKind::Readiness => &mut self.state.check,
            ProbeKind::Liveness => &mut self.state.liveness.probe,
        }
    }

    /// Starts a readiness or liveness probe, and schedules the next one.
    pub(super) fn start_probe(&mut self, probe: ProbeKind) {
        let spec = self.probe_spec(probe);
        let timer = if probe == ProbeKind::Readiness { Timer::Beat } else { Timer::Liveness };
        self.arm(timer, spec.interval);
        // Fail the previous probe if it is still running. That failure can restart the process.
        let was_starting = self.state.phase == Phase::Starting;
        self.abort_probe(probe);
        if probe == ProbeKind::Liveness && self.state.phase == Phase::Starting {
            if was_starting {
                self.finish_probe(probe, Some(ProbeFailure::Starting));
            }
            return;
        }
        if !self.state.is_serving() {
            return;
        }
        if !spec.uses_worker && !spec.sends_request {
            self.arm_probe_timeout(probe);
            return self.call_dependencies(probe);
        }
        let ticket = self.next_id();
        *self.running_probe(probe) = Some(ticket);
        self.arm_probe_timeout(probe);
        if spec.sends_request {
            return self
                .out
                .send(self.state.me, Message::Ask { call: ticket, kind: Kind::default() });
        }
        if !self.admit(WorkOrigin::QueuedProbe(probe, ticket).into()) {
            *self.running_probe(probe) = None;
            self.finish_probe(probe, Some(ProbeFailure::QueueFull));
        }
    }

    /// Returns whether a probe needs a timer. If it is a single call, that call's timeout suffices.
    fn has_own_timeout(&self, probe: ProbeKind) -> bool {
        let spec = self.probe_spec(probe);
        let has_several_calls = spec.depends_on.len() > 1 && !self.out.has_rules_of_0_7();
        spec.uses_worker || spec.sends_request || has_several_calls
    }

    fn arm_probe_timeout(&mut self, probe: ProbeKind) {
        if self.has_own_timeout(probe) {
            self.arm(Timer::ProbeTimeout(probe), self.probe_spec(probe).timeout);
        }
    }

    /// Returns whether a request is a health check's or a monitor's, and not a user's.
    pub(super) fn is_probe(&self, origin: WorkOrigin) -> bool {
        match origin {
            WorkOrigin::User(call, _) => matches!(call.client, Address::Monitor(_)),
            _ => self.state.is_own_request(origin, self.service),
        }
    }

    /// Handles the response to the health check's request.
    pub(super) fn on_probe_response(&mut self, ticket: u32, with: Answer) {
        let Some(why) = with.failure() else {
            return self.resume_probe(ProbeKind::Readiness, ticket);
        };
        self.state.check = None;
        self.finish_probe(ProbeKind::Readiness, Some(self.probe_request_failure(why)));
    }

    const fn probe_request_failure(&self, why: CallFailure) -> ProbeFailure {
        ProbeFailure::Call(Address::Node(self.service.first), why)
    }

    /// Continues a health probe that had to wait for a worker or a response, by calling the
    /// dependencies that it checks. Does nothing if the probe timed out while it waited.
    pub(super) fn resume_probe(&mut self, probe: ProbeKind, ticket: u32) {
        if self.running_probe(probe).take_if(|running| *running == ticket).is_some() {
            self.call_dependencies(probe);
        }
    }

    fn call_dependencies(&mut self, probe: ProbeKind) {
        if self.probe_spec(probe).depends_on.is_empty() && self.service.spec.repairs.is_none() {
            return self.finish_probe(probe, None);
        }
        let job = self.create_job(WorkOrigin::RunningProbe(probe).into());
        *self.running_probe(probe) = Some(job);
        self.advance_job(job);
    }

    /// Fails the health probe in progress, if there is one.
    pub(super) fn abort_probe(&mut self, probe: ProbeKind) {
        let Some(id) = self.running_probe(probe).take() else { return };
        let call = self.state.attempts.range(id..).find(|(_, attempt)| attempt.job == id);
        let why =
            call.map(|(_, call)| self.probe_call_failure(call.dependency, call.timeout_reason()));
        let why = match why {
            Some(why) => why,
            None if self.probe_spec(probe).sends_request => {
                self.probe_request_failure(CallFailure::Timeout)
            }
            None => ProbeFailure::NoWorker,
        };
        self.end_probe_job(id);
        self.finish_probe(probe, Some(why));
    }

    /// Handles the end of a health probe's dependency calls. `failure` is the index of the
    /// dependency that failed, if any, and the reason.
    pub(super) fn on_probe_calls_finished(
        &mut self,
        probe: ProbeKind,
        job: u32,
        failure: Option<(usize, CallFailure)>,
    ) {
        if self.running_probe(probe).take_if(|running| *running == job).is_some() {
            self.finish_probe(probe, failure.map(|(need, why)| self.probe_call_failure(need, why)));
        }
    }

    fn probe_call_failure(&self, need: usize, why: CallFailure) -> ProbeFailure {
        ProbeFailure::Call(Address::Node(self.callee(need).first), why)
    }

    /// Passes a probe's result to the readiness check, the liveness check or the operators'
    /// monitoring.
    fn finish_probe(&mut self, probe: ProbeKind, failure: Option<ProbeFailure>) {
        if self.has_own_timeout(probe) {
            self.out.disarm(Timer::ProbeTimeout(probe));
        }
        if self.service.spec.repairs.is_some() {
            return self.on_monitoring_result(failure.is_none());
        }
        failure.inspect(|why| self.out.trace(CallEvent::ProbeFailed { probe, why: *why }));
        match probe {
            ProbeKind::Readiness => self.on_readiness_result(failure.is_none()),
            ProbeKind::Liveness => self.on_liveness_result(failure),
        }
    }
}
