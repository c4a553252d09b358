//! Counts of client requests by how they ended.

use crate::oracles::Operation;
use crate::sim::{Instant, Outcome, Span};

/// How a request ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestOutcome {
    /// The client received a successful response after this long.
    Ok(Span),
    /// The service rejected or aborted the request.
    Rejected,
    /// The client gave up without a response.
    GaveUp,
}

impl RequestOutcome {
    /// Classifies a request that has ended.
    pub(crate) fn of(request: &Operation) -> RequestOutcome {
        match request.returned {
            Some((_, Outcome::Refused | Outcome::Busy)) => RequestOutcome::Rejected,
            Some((at, _)) => RequestOutcome::Ok(at.since(request.called_at)),
            None => RequestOutcome::GaveUp,
        }
    }
}

/// The numbers of requests that failed or missed the latency SLO.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct BadRequestCounts {
    /// Requests that were rejected, or on which the client gave up.
    pub(crate) failed: u64,
    /// Requests that succeeded late, or were overdue at the end of the run.
    pub(crate) slow: u64,
}

impl BadRequestCounts {
    /// Counts a request that has ended.
    pub(crate) fn add(&mut self, request: &Operation, slo: Span) {
        match RequestOutcome::of(request) {
            RequestOutcome::Ok(latency) => self.slow += u64::from(latency > slo),
            RequestOutcome::Rejected | RequestOutcome::GaveUp => self.failed += 1,
        }
    }

    /// Counts a request that is still in flight when the run ends as slow, if it has already
    /// exceeded the latency SLO.
    pub(crate) fn add_in_flight(&mut self, request: &Operation, end: Instant, slo: Span) {
        self.slow += u64::from(end.since(request.called_at) > slo);
    }
}
