//! Passes the result of a finished job to whatever started it.
//!
//! A *job* is an incoming request or an internal task, such as a lease renewal. Its `WorkOrigin`
//! says which. A request's result goes back to the caller, and a task's goes to its handler.

use super::Step;
use super::state::{FailedCall, WorkOrigin};
use crate::protocols::mesh::Answer;

impl Step<'_> {
    /// Ends job `id`, refreshes the cache if the job has fetched new data, and delivers the result.
    pub(super) fn complete_job(&mut self, id: u32, result: Result<Answer, FailedCall>) {
        let Some(job) = self.end_job(id) else { return };
        let origin = job.request.origin;
        let is_served = result.unwrap_or(Answer::Failed).serves();

        // A cache hit never reaches the dependencies, and so refreshes nothing.
        if is_served && job.has_reached_dependencies() && Self::fills_cache(origin) {
            self.update_cache(origin);
        }
        self.deliver_result(id, origin, result);
    }

    /// Returns whether a job's success refreshes the cache. A probe or a lease renewal does not
    /// refresh it, because it may call only dependencies whose responses are not cached.
    fn fills_cache(origin: WorkOrigin) -> bool {
        origin.is_request() || origin == WorkOrigin::CacheRevalidation
    }

    fn deliver_result(&mut self, id: u32, origin: WorkOrigin, result: Result<Answer, FailedCall>) {
        let status = result.unwrap_or(Answer::Failed);
        match origin {
            // Jobs for which a caller is waiting.
            WorkOrigin::Instance(..) | WorkOrigin::IncomingProbe(..) | WorkOrigin::User(..) => {
                self.complete_request(origin, status);
            }

            // The two stages of the instance's own probe: get a worker, then call the dependencies.
            WorkOrigin::QueuedProbe(probe, probe_id) => {
                self.release_request(origin);
                self.resume_probe(probe, probe_id);
            }
            WorkOrigin::RunningProbe(probe) => {
                self.on_probe_calls_finished(probe, id, result.err());
            }

            // Background tasks. A revalidation only refreshes the cache, which is already done.
            WorkOrigin::CacheRevalidation => {}
            WorkOrigin::LeaseRenewal => self.on_renewal(status),
            WorkOrigin::QueueDelivery(message, _) => {
                self.on_delivery_result(message, result.err().map(|call| call.why));
            }

            // Tasks of an admin tool or a team of operators.
            WorkOrigin::AdminCommand => self.on_approval_result(status.serves()),
            WorkOrigin::Repair => self.complete_repair_attempt(status.serves()),
            WorkOrigin::OutOfBand => self.on_tools_result(status.serves()),
        }
    }

    /// Responds to the caller, and releases the request's worker and connection.
    fn complete_request(&mut self, origin: WorkOrigin, status: Answer) {
        let is_served = status.serves();
        self.record_user_result(origin, is_served);
        if is_served {
            self.report_processed(origin);
        }
        self.respond(origin, status);
        self.release_request(origin);
    }

    /// Handles the operators' attempt to use their repair tools. If the tools have failed, the
    /// operators try their out-of-band access, if they have any.
    fn complete_repair_attempt(&mut self, tools_work: bool) {
        if !tools_work && self.out_of_band().is_some() {
            self.start_internal_job(WorkOrigin::OutOfBand);
        } else {
            self.on_tools_result(tools_work);
        }
    }
}
