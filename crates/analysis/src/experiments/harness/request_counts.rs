//! Counts of the client requests that failed or were slow.

use faultlab_lab::session::request_log::{Contract, Status};
use faultlab_protocols::oracles::Operation;
use faultlab_sim::{Instant, Span};

/// The numbers of requests that failed or missed the latency SLO.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct BadRequestCounts {
    /// Requests that were rejected, or on which the client gave up.
    pub failed: u64,
    /// Requests that succeeded late, or were overdue at the end of the run.
    pub slow: u64,
}

impl BadRequestCounts {
    /// Counts a request that ended at the time `ended`, if it was slow or failed. `contract` holds
    /// the rules that decide this, such as the latency SLO.
    pub(crate) fn add(&mut self, request: &Operation, ended: Instant, contract: Contract) {
        let status = contract.status_of(request, ended);
        if status == Status::Slow {
            self.slow += 1;
        } else if status.is_failed() {
            self.failed += 1;
        }
    }

    /// Counts a request that is still in flight when the run ends as slow, if it has already
    /// exceeded the latency SLO.
    pub(crate) fn add_in_flight(&mut self, request: &Operation, end: Instant, slo: Span) {
        if end.since(request.called_at) > slo {
            self.slow += 1;
        }
    }
}
