//! Decides which dependencies a request calls and when: in sequence or in parallel, with fallbacks
//! and optional dependencies.

use super::Step;
use super::state::{Attempt, WorkOrigin};
use crate::protocols::mesh::Answer;
use crate::sim::{Address, CallEvent, CallFailure};

impl Step<'_> {
    /// Makes the next dependency calls of job `id` (a request or internal task), or completes the
    /// job if none remain.
    pub(super) fn advance_job(&mut self, id: u32) {
        while let Some(job) = self.state.jobs.get_mut(&id).filter(|job| job.calls_in_flight == 0) {
            let (origin, next, answer) = (job.request.origin, job.next_step, job.worst_status);
            if job.calls_left > 0 {
                job.calls_left -= 1;
                let need = self.dependency_at(origin, next - 1).expect("the job is at this step");
                return self.start_call(id, need, false);
            }
            job.held_before_step = job.held_connections.len();
            if self.dependency_at(origin, next).is_none() {
                return self.complete_job(id, Ok(answer));
            }
            self.begin_step(id, origin, next);
        }
    }

    /// Returns the index of the dependency at position `step` in a job's call order, or `None` past
    /// the end.
    fn dependency_at(&self, origin: WorkOrigin, step: usize) -> Option<usize> {
        match origin {
            WorkOrigin::IncomingProbe(..) => None,
            _ if origin.is_request() => self.service.call_order.get(step).copied(),
            _ => (step < self.service.needs.len()).then_some(step),
        }
    }

    /// Starts the step at position `first` in the call order of job `id`. If the dependency there
    /// is marked `parallel`, calls it at once, together with any parallel dependencies that
    /// directly follow it. Otherwise only records how many sequential calls the job must make to
    /// it.
    fn begin_step(&mut self, id: u32, origin: WorkOrigin, first: usize) {
        let part = self.service;
        let is_parallel = |need: &usize| origin.is_request() && part.need(*need).parallel;
        let (mut next, mut left) = (first, 0);
        while let Some(need) = self.dependency_at(origin, next).filter(is_parallel) {
            next += 1;
            for _ in 0..self.count_calls(id, need) {
                self.start_call(id, need, false);
            }
        }
        if let Some(need) = self.dependency_at(origin, next).filter(|_| next == first) {
            (next, left) = (next + 1, self.count_calls(id, need));
        }
        let job = self.state.jobs.get_mut(&id).expect("no call ends in the step that starts it");
        (job.next_step, job.calls_left) = (next, left);
    }

    /// Returns how many calls job `id` (a request or internal task) makes to the dependency at
    /// index `need`.
    fn count_calls(&mut self, id: u32, need: usize) -> u32 {
        let (request, (name, settings)) =
            (self.state.jobs[&id].request, &self.service.spec.needs.0[need]);
        match request.origin {
            WorkOrigin::RunningProbe(_) if self.service.spec.repairs.is_some() => {
                u32::from(self.monitors_dependency(need))
            }
            WorkOrigin::RunningProbe(probe) => {
                u32::from(self.probe_spec(probe).depends_on.contains(name))
            }
            WorkOrigin::CacheRevalidation => 1,
            WorkOrigin::LeaseRenewal => {
                self.service.spec.lease.as_ref().is_some_and(|it| it.from == *name).into()
            }
            WorkOrigin::OutOfBand => u32::from(self.out_of_band() == Some(name)),
            _ if settings.max_depth.is_some_and(|most| request.depth >= most) => 0,
            origin => {
                let (always, chance) = self.service.times(need, origin.kind()).split();
                always + u32::from(self.with_probability(u64::from(chance)))
            }
        }
    }

    /// Handles the final result of a call, after all its attempts.
    pub(super) fn on_call_finished(&mut self, last: Attempt, result: Result<Answer, CallFailure>) {
        let id = last.job;
        let service = Address::Node(self.callee(last.dependency).first);
        let Some(job) = self.state.jobs.get_mut(&id) else { return };
        job.calls_in_flight -= 1;
        let is_request = job.request.origin.is_request();
        let is_within_depth = |need: &usize| {
            self.service.need(*need).max_depth.is_none_or(|most| job.request.depth < most)
        };
        let fallback = self.service.fallback(last.dependency).filter(is_within_depth);
        let answer = match (result, fallback) {
            (Ok(answer), _) => answer,
            (Err(_), Some(fallback)) if is_request => {
                let to = Address::Node(self.callee(fallback).first);
                self.out.trace(CallEvent::FellBack { from: service, to });
                return self.start_call(id, fallback, last.is_optional);
            }
            (Err(_), _) if is_request && last.is_optional => {
                self.out.trace(CallEvent::Skipped { service });
                Answer::Less
            }
            (Err(why), _) => return self.complete_job(id, Err((last.dependency, why))),
        };
        job.worst_status = job.worst_status.max(answer);
        self.advance_job(id);
    }
}
