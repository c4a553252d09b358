//! The log of finished client requests, for the latency chart and the request counts.
//!
//! The oracles also record requests, but keep only the newest, because their state is copied into
//! every snapshot. This log is stored once per branch of the run, so it can keep all of them.

use std::cmp::Ordering;

use imbl::Vector;

use crate::oracles::Operation;
use crate::sim::{EventId, Instant, Outcome, Record, Span};

/// How a request ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    Ok,
    /// The request succeeded, but took longer than the SLO allows.
    Slow,
    /// The service refused or aborted the request.
    Rejected,
    /// The request timed out without a response.
    Failed,
}

/// Numbers of finished requests by status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Counts {
    pub ok: u32,
    pub slow: u32,
    pub rejected: u32,
    pub failed: u32,
}

impl Counts {
    pub(crate) const fn total(self) -> u32 {
        self.ok + self.slow + self.rejected + self.failed
    }

    fn since(self, earlier: Counts) -> Counts {
        Counts {
            ok: self.ok - earlier.ok,
            slow: self.slow - earlier.slow,
            rejected: self.rejected - earlier.rejected,
            failed: self.failed - earlier.failed,
        }
    }
}

/// One finished request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FinishedRequest {
    pub record: EventId,
    pub at: Instant,
    pub latency: Span,
    pub status: Status,
    /// Running totals: the number of requests with each status, up to and including this request.
    /// Subtracting two such totals gives the counts for any period without a scan.
    totals: Counts,
}

/// All finished client requests of one branch of a run, oldest first.
#[derive(Clone, Debug)]
pub(crate) struct RequestLog {
    finished: Vector<FinishedRequest>,
    /// The latency SLO above which a request counts as slow, or `None` if the scenario has none.
    slo: Option<Span>,
}

impl RequestLog {
    pub(crate) fn new(slo: Option<Span>) -> RequestLog {
        RequestLog { finished: Vector::new(), slo }
    }

    pub(crate) const fn slo(&self) -> Option<Span> {
        self.slo
    }

    /// Logs a request as finished. `record` is the trace record of its completion.
    pub(crate) fn push(&mut self, request: &Operation, record: &Record) {
        let latency = record.at.since(request.called_at);
        let mut totals = self.totals(self.finished.len());
        let (status, count) = match request.returned {
            None => (Status::Failed, &mut totals.failed),
            Some(_) if self.slo.is_some_and(|slo| latency > slo) => {
                (Status::Slow, &mut totals.slow)
            }
            Some((_, Outcome::Refused | Outcome::Busy)) => (Status::Rejected, &mut totals.rejected),
            Some(_) => (Status::Ok, &mut totals.ok),
        };
        *count += 1;
        let (record, at) = (record.id, record.at);
        self.finished.push_back(FinishedRequest { record, at, latency, status, totals });
    }

    /// Removes the requests that finished at or after the trace record with id `next`.
    pub(crate) fn truncate(&mut self, next: EventId) {
        self.finished.truncate(self.partition_point(|request| request.record < next));
    }

    /// Counts the requests that finished at or after the time `since`, but before the trace record
    /// with id `next`.
    pub(crate) fn counts(&self, since: Instant, next: EventId) -> Counts {
        let end = self.partition_point(|request| request.record < next);
        let start = self.partition_point(|request| request.at < since).min(end);
        self.totals(end).since(self.totals(start))
    }

    /// Lists the requests that finished before the trace record with id `next`, newest first.
    pub(crate) fn newest(&self, next: EventId) -> impl Iterator<Item = &FinishedRequest> {
        let end = self.partition_point(|request| request.record < next);
        self.finished.focus().narrow(..end).into_iter().rev()
    }

    /// Returns the newest slow or failed request that finished before the trace record with id
    /// `next`.
    pub(crate) fn last_slow_or_failed(&self, next: EventId) -> Option<&FinishedRequest> {
        let bad = |totals: Counts| totals.slow + totals.failed;
        let all = bad(self.totals(self.partition_point(|request| request.record < next)));
        self.finished
            .get(self.partition_point(|request| bad(request.totals) < all))
            .filter(|_| all > 0)
    }

    fn totals(&self, first: usize) -> Counts {
        first.checked_sub(1).map_or_else(Counts::default, |last| self.finished[last].totals)
    }

    /// Counts the requests at the start of the log that satisfy `holds`. This is a binary search,
    /// so once `holds` is false it must stay false for all later requests.
    fn partition_point(&self, holds: impl Fn(&FinishedRequest) -> bool) -> usize {
        let side = |request: &FinishedRequest| {
            if holds(request) { Ordering::Less } else { Ordering::Greater }
        };
        self.finished.binary_search_by(side).unwrap_or_else(|index| index)
    }
}
