//! Incoming requests: the queue, the workers and the response.
//!
//! A request takes a worker, is processed, calls the dependencies, and receives a response.
//! Internal jobs, such as cache revalidation, do not take a worker.

use super::Step;
use super::state::{Job, Phase, Request, WorkOrigin};
use crate::protocols::mesh::{Answer, Message, Timer};
use crate::sim::{CallEvent, CallFailure, ProtocolEvent, Span};

impl Step<'_> {
    /// Handles an incoming request: starts it on a worker, queues it or rejects it.
    pub(super) fn on_request(&mut self, request: Request) {
        let origin = request.origin;
        if self.state.phase == Phase::Starting {
            return self.respond(origin, Answer::Refused);
        }
        if self.state.phase == Phase::Standby {
            self.repeat_leaving(origin);
        }
        if let Some(answer) = self.refusal() {
            return self.respond(origin, answer);
        }
        if !self.admits_request(origin) {
            return self.respond(origin, Answer::Busy);
        }
        if !self.accept_connection(origin) {
            return self.respond(origin, Answer::TooManyConnections);
        }
        if !self.admit(request) {
            self.free_connection(origin);
            self.respond(origin, Answer::Busy);
        }
    }

    /// Starts a request on a free worker, or queues it. Returns `false` if the queue is full.
    pub(super) fn admit(&mut self, request: Request) -> bool {
        self.drop_expired();
        if self.state.busy < self.state.workers(self.service) {
            self.start_request(request);
        } else if self.state.queue.len() < self.service.spec.queue as usize {
            self.state.queue.push_back(request);
        } else {
            if !std::mem::replace(&mut self.state.full, true) {
                self.out.note(ProtocolEvent::Overloaded { waiting: self.state.queue.len() as u64 });
            }
            return false;
        }
        true
    }

    fn has_expired(&self, request: Request) -> bool {
        request.deadline.is_some_and(|deadline| deadline <= self.out.true_time())
    }

    /// Rejects the requests at the head of the queue whose deadlines have passed.
    fn drop_expired(&mut self) {
        while let Some(request) =
            self.state.queue.front().copied().filter(|it| self.has_expired(*it))
        {
            self.state.queue.pop_front();
            self.reject_expired(request.origin);
        }
    }

    fn reject_expired(&mut self, origin: WorkOrigin) {
        self.out.trace(CallEvent::Expired);
        self.free_connection(origin);
        self.respond(origin, Answer::Failed);
    }

    fn start_request(&mut self, request: Request) {
        if self.has_expired(request) {
            return self.reject_expired(request.origin);
        }
        self.state.busy += 1;
        let job = self.create_job(request);
        let work = match request.origin {
            WorkOrigin::QueuedProbe(..) => Span::ZERO,
            origin => self.service.service_time(origin.kind()).sample(|range| self.out.draw(range)),
        };
        self.arm(Timer::Work(job), work);
    }

    pub(super) fn create_job(&mut self, request: Request) -> u32 {
        let job = self.next_id();
        self.state.jobs.insert(job, Job { worst_status: self.freshness(), ..Job::new(request) });
        job
    }

    /// Starts an internal task, such as a cache revalidation or a lease renewal. It does not occupy
    /// a worker.
    pub(in crate::protocols::mesh) fn start_internal_job(&mut self, origin: WorkOrigin) {
        if !self.state.is_serving() {
            return self.on_abandoned(origin);
        }
        let job = self.create_job(origin.into());
        self.advance_job(job);
    }

    /// Continues a request once its service time has elapsed: responds at once (for example, from
    /// the cache) or starts calling dependencies.
    pub(super) fn on_work_finished(&mut self, job: u32) {
        let Some(request) = self.state.jobs.get(&job).map(|job| job.request) else { return };
        let origin = request.origin;
        let is_request = matches!(origin, WorkOrigin::Instance(..) | WorkOrigin::User(..));
        if is_request && !self.is_probe(origin) {
            self.count_write();
        }
        let answer = if matches!(origin, WorkOrigin::QueuedProbe(..)) {
            Some(Answer::Whole)
        } else if is_request && self.with_probability(self.service.spec.error_rate.as_ppm().into())
        {
            Some(Answer::Failed)
        } else if is_request && self.service.spec.message_queue.is_some() {
            Some(self.enqueue(request))
        } else {
            self.look_up_cache()
        };
        match answer {
            Some(answer) => self.complete_job(job, Ok(answer)),
            None => self.advance_job(job),
        }
    }

    /// Completes a request or internal task, and passes its result to whatever started it. An `Err`
    /// holds the index of the dependency that failed, and the reason.
    pub(super) fn complete_job(&mut self, id: u32, result: Result<Answer, (usize, CallFailure)>) {
        let Some(job) = self.end_job(id) else { return };
        let (origin, answer) = (job.request.origin, result.unwrap_or(Answer::Failed));
        // A probe or a lease renewal may call only dependencies whose responses are not cached.
        let fills_cache = origin.is_request()
            || origin == WorkOrigin::CacheRevalidation
            || self.out.has_rules_of_0_7();
        if fills_cache && job.next_step > 0 && answer.serves() {
            self.update_cache(origin);
        }
        match origin {
            WorkOrigin::RunningProbe(probe) => {
                self.on_probe_calls_finished(probe, id, result.err());
            }
            WorkOrigin::QueueDelivery(message, _) => {
                self.on_delivery_result(message, result.err().map(|it| it.1));
            }
            WorkOrigin::CacheRevalidation => {}
            WorkOrigin::LeaseRenewal => self.on_renewal(answer.serves()),
            WorkOrigin::AdminCommand => self.on_approval_result(answer.serves()),
            WorkOrigin::Repair if !answer.serves() && self.out_of_band().is_some() => {
                self.start_internal_job(WorkOrigin::OutOfBand);
            }
            WorkOrigin::Repair | WorkOrigin::OutOfBand => self.on_tools_result(answer.serves()),
            WorkOrigin::QueuedProbe(probe, ticket) => {
                self.release_request(origin);
                self.resume_probe(probe, ticket);
            }
            WorkOrigin::Instance(..) | WorkOrigin::IncomingProbe(..) | WorkOrigin::User(..) => {
                self.record_user_result(origin, answer.serves());
                if answer.serves() {
                    self.report_processed(origin);
                }
                self.respond(origin, answer);
                self.release_request(origin);
            }
        }
    }

    /// Releases a worker, and starts the next queued request on it.
    pub(super) fn free_worker(&mut self) {
        self.state.busy -= 1;
        self.drop_expired();
        if self.state.busy < self.state.workers(self.service)
            && let Some(next) = self.state.queue.pop_front()
        {
            self.start_request(next);
        }
        self.end_overload();
    }

    /// Starts queued requests on any free workers, after the number of workers has changed.
    pub(super) fn start_queued(&mut self) {
        while self.state.busy < self.state.workers(self.service)
            && let Some(next) = self.state.queue.pop_front()
        {
            self.start_request(next);
        }
        self.end_overload();
    }

    pub(super) fn respond(&mut self, origin: WorkOrigin, with: Answer) {
        match origin {
            WorkOrigin::Instance(caller, call, _) | WorkOrigin::IncomingProbe(caller, call) => {
                self.out.send(caller, Message::Answer { call, with });
            }
            WorkOrigin::User(call, _) => self.out.answer(call, with.outcome()),
            _ => {}
        }
    }

    /// Reports in the trace that this instance is no longer overloaded. Does nothing until a worker
    /// is free, and the request queue and connection pools are at most half full.
    pub(super) fn end_overload(&mut self) {
        if !self.state.full {
            return;
        }
        let spec = &self.service.spec;
        let room = self.state.queue.len() * 2 <= spec.queue as usize
            && self.state.busy < self.state.workers(self.service);
        let free = self.state.lines.iter().zip(0..).all(|(line, need)| {
            line.waiting.is_empty() && line.connections_in_use * 2 <= self.service.need(need).pool
        });
        if room && free {
            self.state.full = false;
            self.out.note(ProtocolEvent::Relieved);
        }
    }
}
