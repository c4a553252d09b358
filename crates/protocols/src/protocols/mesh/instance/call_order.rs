//! Decides which dependencies a request calls and when: in sequence or in parallel, with fallbacks
//! and optional dependencies.
//!
//! A *job* is an incoming request or an internal task, such as a health probe. It goes through the
//! service's call order in *steps*. A step makes its calls to one dependency in sequence, or calls
//! several adjacent `parallel` dependencies at once. The next step begins when all have finished.
//!
//! For example, if `b` and `c` are `parallel`, the call order `a, b, c, d` has three steps: `a`,
//! then `b` and `c` together, then `d`. A job's `next_step` is the position in that order at which
//! its next step starts.
//!
//! The type `Step` is unrelated: it is the instance that is handling the current event.

use faultlab_sim::{CallEvent, CallFailure, ProbeKind};

use super::Step;
use super::state::{Attempt, FailedCall, Request, WorkOrigin};
use crate::protocols::mesh::Answer;

impl Step<'_> {
    /// Makes the next calls of job `id`, or completes the job if none remain. Does nothing while a
    /// call is in flight.
    pub(super) fn advance_job(&mut self, id: u32) {
        while let Some(job) = self.state.jobs.get_mut(&id)
            && job.calls_in_flight == 0
        {
            let origin = job.request.origin;
            let next_step = job.next_step;
            // The current step has sequential calls left. Its dependency is the one just before
            // `next_step`.
            if job.calls_left > 0 {
                job.calls_left -= 1;
                let dependency =
                    self.dependency_at(origin, next_step - 1).expect("the job is at this step");
                let is_optional = self.service.dependency_spec(dependency).optional;
                return self.start_call(id, dependency, is_optional);
            }

            // The current step is finished. Later steps must not reuse the connections that it
            // holds.
            job.held_before_step = job.held_connections.len();
            let status = job.worst_status;
            let Some(dependency) = self.dependency_at(origin, next_step) else {
                return self.complete_job(id, Ok(status));
            };
            if self.is_called_in_parallel(origin, dependency) {
                self.begin_parallel_step(id, origin, next_step);
            } else {
                self.begin_sequential_step(id, dependency);
            }
        }
    }

    /// Returns the dependency at this position in a job's call order, or `None` past the end. An
    /// internal task ignores the configured order, and goes through all dependencies.
    fn dependency_at(&self, origin: WorkOrigin, position: usize) -> Option<usize> {
        // Another instance's probe is answered without any calls.
        if matches!(origin, WorkOrigin::IncomingProbe(..)) {
            return None;
        }
        if origin.is_request() {
            self.service.call_order.get(position).copied()
        } else {
            (position < self.service.dependency_count()).then_some(position)
        }
    }

    /// Returns whether a job calls a dependency in parallel. Internal tasks never do.
    fn is_called_in_parallel(&self, origin: WorkOrigin, dependency: usize) -> bool {
        origin.is_request() && self.service.dependency_spec(dependency).parallel
    }

    /// Makes all calls of job `id` to the adjacent parallel dependencies that start at position
    /// `first` of its call order.
    fn begin_parallel_step(&mut self, id: u32, origin: WorkOrigin, first: usize) {
        let mut position = first;
        while let Some(dependency) = self.dependency_at(origin, position)
            && self.is_called_in_parallel(origin, dependency)
        {
            let is_optional = self.service.dependency_spec(dependency).optional;
            for _ in 0..self.count_calls(id, dependency) {
                self.start_call(id, dependency, is_optional);
            }
            position += 1;
        }
        let job = self.state.jobs.get_mut(&id).expect("no call ends in the step that starts it");
        job.next_step = position;
    }

    /// Decides how many calls job `id` makes to its next dependency. `advance_job` then makes them
    /// one by one.
    fn begin_sequential_step(&mut self, id: u32, dependency: usize) {
        let call_count = self.count_calls(id, dependency);
        let job = self.state.jobs.get_mut(&id).expect("the job is in progress");
        job.next_step += 1;
        job.calls_left = call_count;
    }

    /// Returns how many calls job `id` makes to a dependency. Probes, revalidations, lease renewals
    /// and out-of-band access make one call to each dependency that concerns them, and none to the
    /// others. For other jobs, the number is sampled from the configured mean.
    fn count_calls(&mut self, id: u32, dependency: usize) -> u32 {
        let request = self.state.jobs[&id].request;
        let service = self.service;
        let name = service.dependency_name(dependency);
        let is_called_once = match request.origin {
            WorkOrigin::RunningProbe(probe) => self.is_checked_by(probe, dependency),
            WorkOrigin::CacheRevalidation => true,
            WorkOrigin::LeaseRenewal => {
                service.spec.lease.as_ref().is_some_and(|lease| lease.from == name)
            }
            WorkOrigin::OutOfBand => self.out_of_band() == Some(name),
            WorkOrigin::Instance(..)
            | WorkOrigin::IncomingProbe(..)
            | WorkOrigin::User(..)
            | WorkOrigin::QueueDelivery(..)
            | WorkOrigin::QueuedProbe(..)
            | WorkOrigin::AdminCommand
            | WorkOrigin::Repair => return self.sample_call_count(request, dependency),
        };
        u32::from(is_called_once)
    }

    /// Returns whether a probe checks a dependency. The probe of a team of operators is their
    /// monitoring.
    fn is_checked_by(&self, probe: ProbeKind, dependency: usize) -> bool {
        if self.service.spec.is_operator_team() {
            return self.monitors_dependency(dependency);
        }
        let name = self.service.dependency_name(dependency);
        self.probe_spec(probe).depends_on.iter().any(|checked| checked == name)
    }

    /// Samples the number of calls from its mean. For example, 2.5 gives two or three.
    fn sample_call_count(&mut self, request: Request, dependency: usize) -> u32 {
        if self.is_at_max_depth(request, dependency) {
            return 0;
        }
        let (guaranteed, extra_ppm) =
            self.service.calls_per_request(dependency, request.origin.kind()).split();
        if self.with_probability(u64::from(extra_ppm)) { guaranteed + 1 } else { guaranteed }
    }

    /// Returns whether a request has reached the recursion limit of a dependency.
    fn is_at_max_depth(&self, request: Request, dependency: usize) -> bool {
        let max_depth = self.service.dependency_spec(dependency).max_depth;
        max_depth.is_some_and(|max_depth| request.depth >= max_depth)
    }

    /// Handles the final result of a call. `last` is its last attempt.
    pub(super) fn on_call_finished(&mut self, last: Attempt, result: Result<Answer, CallFailure>) {
        let Some(job) = self.state.jobs.get_mut(&last.job) else { return };
        job.calls_in_flight -= 1;
        match result {
            Ok(status) => {
                job.worst_status = job.worst_status.max(status);
                self.advance_job(last.job);
            }
            Err(why) => self.on_call_failed(last, why),
        }
    }

    /// Tries the dependency's fallback, or else skips the dependency if it is optional, or else
    /// fails the job. An internal task always fails.
    fn on_call_failed(&mut self, last: Attempt, why: CallFailure) {
        let request = self.state.jobs[&last.job].request;
        let is_request = request.origin.is_request();
        let callee = self.callee_address(last.dependency);

        if is_request
            && let Some(fallback) = self.service.fallback(last.dependency)
            && !self.is_at_max_depth(request, fallback)
        {
            self.out.trace(CallEvent::FellBack { from: callee, to: self.callee_address(fallback) });
            // The fallback for an optional dependency is optional too.
            let is_optional = last.is_optional || self.service.dependency_spec(fallback).optional;
            return self.start_call(last.job, fallback, is_optional);
        }

        if is_request && last.is_optional {
            self.out.trace(CallEvent::Skipped { service: callee });
            let job = self.state.jobs.get_mut(&last.job).expect("the job is in progress");
            // `Less` is a degraded response. Statuses are ordered from best to worst.
            job.worst_status = job.worst_status.max(Answer::Less);
            return self.advance_job(last.job);
        }
        self.complete_job(last.job, Err(FailedCall { dependency: last.dependency, why }));
    }
}
