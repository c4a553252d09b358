//! The client requests of a period, and whether they are still failing.
//!
//! The period usually begins when a fault is injected. A request is *bad* if it was slow or failed,
//! and *overdue* if it is still open and has already exceeded the SLO. A *repair* is the healing of
//! the fault, or a failover.

use faultlab_sim::{Address, EventId, Instant, Span};

use super::{AssessedFault, Assessment, Scope};
use crate::session::request_log::{AttemptEvent, Counts, FinishedRequest};

/// A failure is over once no request has been slow or failed for this long.
pub(super) const QUIET: Span = Span::secs(1);
/// Replaces `QUIET` while a fault keeps acting, because its harm may be intermittent.
const QUIET_UNDER_FAULT: Span = Span::secs(2);
/// Time allowed for clients to find the new leader after a failover or repair. Requests that begin
/// within it do not show that the system is still failing.
const REPAIR_GRACE: Span = Span::millis(300);
/// Number of failed writes in a row from which writes count as unavailable.
const FAILED_WRITES_MIN: u32 = 5;
/// A client counts as waiting once its request has been open for longer than this.
pub const WAITING_MIN: Span = Span::millis(15);

/// How long a client has waited for a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientWait {
    pub client: Address,
    pub waited: Span,
}

/// The requests of a period. A request is counted once, however many attempts it took.
#[derive(Clone, Debug, Default)]
pub struct Requests {
    pub since: Instant,
    /// The requests that finished in the period.
    pub counts: Counts,
    /// Number of attempts that timed out, including those whose request succeeded on a retry.
    pub attempt_timeouts: usize,
    /// The latency above which a request is slow.
    pub slo: Option<Span>,
    /// Number of requests that have not finished.
    pub open: usize,
    /// Number of open requests that have already waited longer than the SLO allows.
    pub overdue: usize,
    /// The client with the oldest open request, and how long it has waited.
    pub longest_wait: Option<ClientWait>,
    /// Number of clients that are waiting.
    pub waiters: usize,
    /// When a request was last served, in this period or before it.
    pub last_served: Option<Instant>,
    pub last_write_served: Option<Instant>,
    /// The newest slow or failed request of the period.
    pub last_bad: Option<FinishedRequest>,
    /// Whether several writes have failed since the last one that was served.
    pub are_writes_failing: bool,
    /// Whether requests that finished lately show that the system is still failing.
    pub is_failing: bool,
    /// Whether all overdue requests began before the latest repair could take effect.
    pub is_draining: bool,
}

impl Requests {
    pub(super) fn of(run: &Assessment<'_>, scope: Scope<'_>) -> Requests {
        let mut requests = Requests::finished_since(run, scope.since);
        requests.count_open(run, scope);

        // Writes count as unavailable once several have failed, and none has succeeded for `QUIET`.
        // Count from one microsecond after the last success, and require a failure in this period.
        let after_last_write = requests.last_write_served.map_or(Instant::ZERO, |at| at + Span(1));
        let writes_failed_in_a_row = run.counts_since(after_last_write).writes_failed;
        let has_last_write_failed = writes_failed_in_a_row > 0 && requests.counts.writes_failed > 0;
        requests.are_writes_failing = has_last_write_failed
            && writes_failed_in_a_row >= FAILED_WRITES_MIN
            && run.ago(after_last_write) >= QUIET;

        // Having no requests does not count as recovery: a request of the kind that failed must
        // have succeeded since.
        let lacks_success = has_last_write_failed
            || requests.last_bad.is_some_and(|bad| !has_good_request_since(run, bad.record));
        requests.is_failing = lacks_success || has_recent_bad_request(run, scope);
        requests
    }

    /// Fills in the fields that describe finished requests.
    fn finished_since(run: &Assessment<'_>, since: Instant) -> Requests {
        let log = run.session.requests();
        let next = run.session.next_record();
        let last_served = log.last(next, Counts::served);
        let last_write_served = log.last(next, |counts| counts.writes_served);
        let last_bad = log.last(next, |counts| counts.slow + counts.failed());
        Requests {
            since,
            counts: log.counts(since, next),
            attempt_timeouts: log.attempts(AttemptEvent::Timeout, since, next),
            slo: log.contract.slo,
            last_served: last_served.map(|request| request.at),
            last_write_served: last_write_served.map(|request| request.at),
            last_bad: last_bad.filter(|request| request.at >= since).copied(),
            ..Requests::default()
        }
    }

    /// Fills in the fields that describe open requests.
    fn count_open(&mut self, run: &Assessment<'_>, scope: Scope<'_>) {
        let contract = &run.session.requests().contract;
        let mut waiters: Vec<Address> = Vec::new();
        self.is_draining = true;
        for request in run.session.oracles().truth().history().open() {
            let (client, _) = request.call;
            let waited = run.ago(request.called_at);
            self.open += 1;
            if contract.is_late(waited) {
                self.overdue += 1;
                self.is_draining &= predates_repair(request.called_at, scope);
            }
            if waited > WAITING_MIN {
                waiters.push(client);
            }
            if self.longest_wait.is_none_or(|longest| waited >= longest.waited) {
                self.longest_wait = Some(ClientWait { client, waited });
            }
        }

        // The open requests are ordered by client.
        waiters.dedup();
        self.waiters = waiters.len();
    }
}

/// Returns whether a request has been served in time at or after the record `first`.
fn has_good_request_since(run: &Assessment<'_>, first: EventId) -> bool {
    let log = run.session.requests();
    let last_good = log.last(run.session.next_record(), |counts| counts.served() - counts.slow);
    last_good.is_some_and(|request| request.record >= first)
}

/// Returns whether a request was slow or failed lately, although it began after any repair.
fn has_recent_bad_request(run: &Assessment<'_>, scope: Scope<'_>) -> bool {
    let is_fault_harming = scope.fault.is_some_and(AssessedFault::is_still_harming);
    let quiet = if is_fault_harming { QUIET_UNDER_FAULT } else { QUIET };
    let newest = run.session.requests().newest(run.session.next_record());
    newest
        .take_while(|request| request.at >= scope.since && run.ago(request.at) <= quiet)
        .any(|request| !request.status.is_good() && !predates_repair(request.began(), scope))
}

/// Returns whether the period's fault was repaired, and a request `began` before that took effect.
fn predates_repair(began: Instant, scope: Scope<'_>) -> bool {
    let repaired = scope.fault.and_then(AssessedFault::repaired);
    repaired.is_some_and(|at| began < at + REPAIR_GRACE)
}
