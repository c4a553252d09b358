//! Measures how long the requests of one kind (reads or writes) have gone without a success.
//!
//! Two durations are measured. The *wait* runs until a request succeeds, and spans the short gaps
//! after failed requests. The *open* time restarts after every gap:
//!
//! ```text
//! requests    [--timeout--]   [--timeout--]   [--open--
//! wait_start  ^
//! open_since                                  ^       now
//! ```
//!
//! `stall_start` decides when to raise a finding, `is_wait_overdue` keeps it raised across a gap,
//! and `has_been_open_for` provides evidence for the verdict.

use faultlab_sim::{Instant, Record, Span};

use crate::oracles::progress::{RECENT, TimedEvent};

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PendingRequests {
    open_count: u32,
    /// When clients began to wait for a success. The wait outlasts the requests that fail.
    pub wait_start: Option<TimedEvent>,
    /// Time at which the last pending request failed. Reset to `None` when a new request arrives or
    /// the cluster makes progress.
    idle_since: Option<Instant>,
    /// Whether a request has been rejected or aborted during this wait.
    pub has_rejection: bool,
    /// The time since which at least one request has always been open, and none has succeeded.
    open_since: Option<Instant>,
    last_success_at: Option<Instant>,
}

impl PendingRequests {
    pub(crate) fn record_request(&mut self, record: &Record) {
        if self.is_abandoned(record.at) {
            let last_success_at = self.last_success_at;
            *self = PendingRequests { last_success_at, ..PendingRequests::default() };
        }
        self.idle_since = None;
        self.open_count += 1;
        self.wait_start.get_or_insert(TimedEvent::of(record));
        self.open_since.get_or_insert(record.at);
    }

    pub(crate) fn record_failure(&mut self, now: Instant) {
        self.open_count = self.open_count.saturating_sub(1);
        if self.open_count == 0 {
            self.idle_since = Some(now);
            self.open_since = None;
        } else {
            self.idle_since = None;
        }
    }

    /// Ends the wait. If other requests are still open, a new one starts.
    pub(crate) fn record_success(&mut self, record: &Record) {
        self.open_count = self.open_count.saturating_sub(1);
        let has_open_requests = self.open_count > 0;
        self.wait_start = has_open_requests.then_some(TimedEvent::of(record));
        self.open_since = has_open_requests.then_some(record.at);
        self.idle_since = None;
        self.has_rejection = false;
        self.last_success_at = Some(record.at);
    }

    /// Returns whether clients have stopped sending requests since the last one failed.
    fn is_abandoned(&self, now: Instant) -> bool {
        self.idle_since.is_some_and(|since| now.since(since) >= RECENT)
    }

    pub(crate) fn has_succeeded_within(&self, now: Instant, bound: Span) -> bool {
        self.last_success_at.is_some_and(|at| now.since(at) < bound)
    }

    pub(crate) fn has_been_open_for(&self, now: Instant, bound: Span) -> bool {
        self.open_since.is_some_and(|since| now.since(since) >= bound)
    }

    /// Returns whether the wait has lasted for `bound`, even if no request is open at this moment.
    pub(crate) fn is_wait_overdue(&self, now: Instant, bound: Span) -> bool {
        !self.is_abandoned(now) && self.wait_start.is_some_and(|start| now.since(start.at) >= bound)
    }

    /// Returns the start of the wait if it has lasted for `bound`, and a request is open or has
    /// just failed.
    pub(crate) fn stall_start(&self, now: Instant, bound: Span) -> Option<TimedEvent> {
        let start = self.wait_start?;
        let is_waiting = self.open_count > 0 || self.idle_since == Some(now);
        (is_waiting && now.since(start.at) >= bound).then_some(start)
    }
}
