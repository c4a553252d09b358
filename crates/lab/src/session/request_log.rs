//! The log of finished client requests, from which every request count is taken.
//!
//! The oracles also record requests, but keep only the newest, because their state is copied into
//! every snapshot. This log is stored once per branch of the run, so it can keep all of them.
//!
//! The log covers the whole branch, even after a rewind. Queries therefore take `next`, the id of
//! the first trace record after the point being viewed, and ignore everything from there on.
//!
//! Queries run on every frame, so three summaries save them from scanning a long run: running
//! totals, the peak latency of each block of `BLOCK` requests, and *bursts* (periods of wrong,
//! failed or slow requests).

use std::cmp::Ordering;
use std::ops::Range;

use faultlab_protocols::oracles::Operation;
use faultlab_protocols::protocols::facts::{Facts, RefusedWrite};
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_sim::{
    Address, ClientReport, ClientTimer, EventId, EventKind, Instant, Op, Outcome, Record, Span,
};
use imbl::Vector;

use super::read_checker::BadRead;
use crate::Scenario;

/// Requests that suffer in the same way belong to one burst if they are at most this far apart.
pub(crate) const BURST_GAP: Span = Span::millis(500);
/// The most requests whose latencies are listed one by one. A longer period is listed by block.
const SCANNED_MAX: usize = 4_096;
/// Number of consecutive requests that share one peak latency.
const BLOCK: usize = 32;

/// How a request ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    Ok,
    /// The response was correct, but took longer than the SLO allows.
    Slow,
    /// A write was refused because the service specifies so, as when Paxos has chosen its value.
    Declined,
    /// The service rejected or aborted the request.
    Rejected,
    /// The deadline passed without a response.
    TimedOut,
    /// The client gave up before the deadline, for example because it had no retries left.
    Abandoned,
}

impl Status {
    pub const fn is_failed(self) -> bool {
        matches!(self, Status::Rejected | Status::TimedOut | Status::Abandoned)
    }

    pub const fn is_unanswered(self) -> bool {
        matches!(self, Status::TimedOut | Status::Abandoned)
    }

    /// Returns whether the client got the specified service in time.
    pub const fn is_good(self) -> bool {
        matches!(self, Status::Ok | Status::Declined)
    }
}

/// What a run promises its clients. It decides the status of each request.
#[derive(Clone, Copy, Debug)]
pub struct Contract {
    /// The latency above which a response is slow, or `None` if the scenario has no such SLO.
    pub(crate) slo: Option<Span>,
    /// The request deadline, if it is the same for all clients.
    deadline: Option<Span>,
    refused_write: RefusedWrite,
}

impl Contract {
    pub(crate) fn new(scenario: &Scenario, facts: &Facts) -> Contract {
        let deadline = match &scenario.workload {
            WorkloadSpec::Register(spec) if !scenario.is_service_graph() => Some(spec.deadline),
            _ => None,
        };
        Contract { slo: scenario.slo(), deadline, refused_write: facts.refused_write }
    }

    /// Returns the contract of a scenario that runs its own protocol.
    pub fn of(scenario: &Scenario) -> Contract {
        Contract::new(scenario, scenario.protocol.facts())
    }

    /// Returns the contract with the given latency SLO, even if no oracle checks one.
    pub const fn with_slo(self, slo: Span) -> Contract {
        Contract { slo: Some(slo), ..self }
    }

    /// Classifies a request that ended after `latency` with `outcome`, or with no response.
    pub fn status(&self, outcome: Option<Outcome>, latency: Span) -> Status {
        match outcome {
            None if self.deadline.is_some_and(|deadline| latency >= deadline) => Status::TimedOut,
            None => Status::Abandoned,
            Some(Outcome::Busy) => Status::Rejected,
            Some(Outcome::Refused) if self.refused_write == RefusedWrite::Failure => {
                Status::Rejected
            }
            Some(_) if self.is_late(latency) => Status::Slow,
            Some(Outcome::Refused) => Status::Declined,
            Some(_) => Status::Ok,
        }
    }

    /// Classifies a request that ended at the time `ended`.
    pub fn status_of(&self, request: &Operation, ended: Instant) -> Status {
        let outcome = request.response.map(|(_, outcome)| outcome);
        self.status(outcome, ended.since(request.called_at))
    }

    pub fn is_late(&self, latency: Span) -> bool {
        self.slo.is_some_and(|slo| latency > slo)
    }
}

/// Numbers of finished requests. Each request is in exactly one of the fields from `ok` to
/// `abandoned`. The remaining fields count some of the same requests again, by operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub ok: u32,
    /// Reads that returned an incorrect value in time. A late one counts as slow.
    pub wrong_in_time: u32,
    pub slow: u32,
    pub declined: u32,
    pub rejected: u32,
    pub timed_out: u32,
    pub abandoned: u32,
    pub stale_reads: u32,
    pub wrong_reads: u32,
    pub writes_served: u32,
    pub writes_failed: u32,
}

impl Counts {
    /// Returns the number of requests that got a result, even a late or incorrect one.
    pub const fn served(self) -> u32 {
        self.ok + self.wrong_in_time + self.slow + self.declined
    }

    /// Returns the number of reads that returned an incorrect value, in time or not.
    pub const fn wrong(self) -> u32 {
        self.stale_reads + self.wrong_reads
    }

    pub const fn unanswered(self) -> u32 {
        self.timed_out + self.abandoned
    }

    pub const fn failed(self) -> u32 {
        self.rejected + self.unanswered()
    }

    pub const fn total(self) -> u32 {
        self.served() + self.failed()
    }

    fn add(&mut self, status: Status, op: Op, bad_read: Option<BadRead>) {
        match status {
            Status::Ok if bad_read.is_some() => self.wrong_in_time += 1,
            Status::Ok => self.ok += 1,
            Status::Slow => self.slow += 1,
            Status::Declined => self.declined += 1,
            Status::Rejected => self.rejected += 1,
            Status::TimedOut => self.timed_out += 1,
            Status::Abandoned => self.abandoned += 1,
        }
        match (op, bad_read) {
            (Op::Write { .. }, _) if status.is_failed() => self.writes_failed += 1,
            (Op::Write { .. }, _) => self.writes_served += 1,
            (_, Some(BadRead::Stale)) => self.stale_reads += 1,
            (_, Some(BadRead::Wrong)) => self.wrong_reads += 1,
            (_, None) => {}
        }
    }

    fn since(self, earlier: Counts) -> Counts {
        Counts {
            ok: self.ok - earlier.ok,
            wrong_in_time: self.wrong_in_time - earlier.wrong_in_time,
            slow: self.slow - earlier.slow,
            declined: self.declined - earlier.declined,
            rejected: self.rejected - earlier.rejected,
            timed_out: self.timed_out - earlier.timed_out,
            abandoned: self.abandoned - earlier.abandoned,
            stale_reads: self.stale_reads - earlier.stale_reads,
            wrong_reads: self.wrong_reads - earlier.wrong_reads,
            writes_served: self.writes_served - earlier.writes_served,
            writes_failed: self.writes_failed - earlier.writes_failed,
        }
    }
}

/// One finished request.
#[derive(Clone, Copy, Debug)]
pub struct FinishedRequest {
    pub(crate) record: EventId,
    pub at: Instant,
    pub latency: Span,
    pub status: Status,
    pub is_write: bool,
    pub is_wrong: bool,
    /// The highest latency of a response so far in this request's block of `BLOCK` requests.
    block_peak: Span,
    /// Running totals up to and including this request. Subtracting two such totals gives the
    /// counts for any period without a scan.
    totals: Counts,
}

impl FinishedRequest {
    pub const fn began(&self) -> Instant {
        Instant(self.at.0 - self.latency.0)
    }
}

/// A way in which a request can go wrong: an incorrect value, no result, or a late result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Suffering {
    Wrong,
    Failed,
    Slow,
}

impl Suffering {
    const ALL: [Suffering; 3] = [Suffering::Wrong, Suffering::Failed, Suffering::Slow];

    /// Returns the function that reads the number of such requests from `Counts`.
    fn counter(self) -> fn(Counts) -> u32 {
        match self {
            Suffering::Wrong => Counts::wrong,
            Suffering::Failed => Counts::failed,
            Suffering::Slow => |counts| counts.slow,
        }
    }
}

/// A period in which requests suffered in the same way.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Burst {
    /// The record in which the burst's first request finished.
    first: EventId,
    pub start: Instant,
    pub end: Instant,
}

/// All finished client requests of one branch of a run, oldest first.
#[derive(Clone, Debug)]
pub struct RequestLog {
    pub contract: Contract,
    finished: Vector<FinishedRequest>,
    /// The bursts of each kind of suffering, so that no frame has to scan a long run for them.
    bursts: [Vector<Burst>; 3],
    /// When each `AttemptEvent` occurred.
    attempts: [Vector<Occurrence>; 3],
}

#[derive(Clone, Copy, Debug)]
struct Occurrence {
    record: EventId,
    at: Instant,
}

/// What a client does before its request finishes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttemptEvent {
    First,
    Retry,
    /// An attempt timed out. Its request may still succeed on a retry.
    Timeout,
}

impl RequestLog {
    pub(crate) fn new(contract: Contract) -> RequestLog {
        RequestLog {
            contract,
            finished: Vector::new(),
            bursts: Default::default(),
            attempts: Default::default(),
        }
    }

    /// Logs a request as finished. `record` is the trace record of its completion.
    pub(crate) fn push(&mut self, request: &Operation, record: &Record, bad_read: Option<BadRead>) {
        let status = self.contract.status_of(request, record.at);
        let latency = record.at.since(request.called_at);
        let totals_before = self.totals_of_first(self.finished.len());
        let mut totals = totals_before;
        totals.add(status, request.op, bad_read);

        let response_latency = if status.is_failed() { Span::ZERO } else { latency };
        self.finished.push_back(FinishedRequest {
            record: record.id,
            at: record.at,
            latency,
            status,
            is_write: matches!(request.op, Op::Write { .. }),
            is_wrong: bad_read.is_some(),
            block_peak: self.open_block_peak().max(response_latency),
            totals,
        });

        for kind in Suffering::ALL {
            let count = kind.counter();
            if count(totals) != count(totals_before) {
                self.add_to_burst(kind, request, record);
            }
        }
    }

    /// Returns the highest latency so far in the block to which the next request belongs.
    fn open_block_peak(&self) -> Span {
        let starts_new_block = self.finished.len().is_multiple_of(BLOCK);
        match self.finished.back() {
            Some(previous) if !starts_new_block => previous.block_peak,
            _ => Span::ZERO,
        }
    }

    /// Extends the latest burst of a kind with a request that ended in `record`, or starts one.
    fn add_to_burst(&mut self, kind: Suffering, request: &Operation, record: &Record) {
        let start = match self.contract.slo {
            // A request is slow from the moment that it is overdue.
            Some(slo) if kind == Suffering::Slow => request.called_at + slo,
            _ => record.at,
        };
        let bursts = &mut self.bursts[kind as usize];
        match bursts.back_mut() {
            // A burst's start never changes, so that a rewound run has the bursts that it had then.
            Some(last) if (last.start..=last.end + BURST_GAP).contains(&start) => {
                last.end = record.at;
            }
            _ => bursts.push_back(Burst { first: record.id, start, end: record.at }),
        }
    }

    /// Lists the bursts of one kind, as far as they had come before the trace record `next`.
    pub(crate) fn bursts(&self, kind: Suffering, next: EventId) -> impl Iterator<Item = Burst> {
        let latest = self.last(next, kind.counter()).map_or(Instant::ZERO, |last| last.at);
        let begun = self.bursts[kind as usize].iter().take_while(move |burst| burst.first < next);
        begun.map(move |burst| Burst { end: burst.end.min(latest), ..*burst })
    }

    /// Lists the times and latencies of the responses from `since` until the trace record `next`.
    /// If they are many, it lists only the peak of each block.
    pub fn latencies(&self, since: Instant, next: EventId) -> Vec<(Instant, Span)> {
        let Range { start, end } = self.indices(since, next);
        if end - start <= SCANNED_MAX {
            return self
                .newest(next)
                .take(end - start)
                .filter(|request| !request.status.is_failed())
                .map(|request| (request.at, request.latency))
                .collect();
        }

        // The last request of a block holds its peak. Start with the first block that lies wholly
        // in the period, and end with the newest request, whose block may be incomplete.
        let first_block_end = start.next_multiple_of(BLOCK) + BLOCK - 1;
        let block_ends = (first_block_end..end).step_by(BLOCK).chain([end - 1]);
        block_ends
            .map(|index| &self.finished[index])
            .map(|request| (request.at, request.block_peak))
            .collect()
    }

    /// Logs `record` if it is the start or the timeout of a client's attempt.
    pub(crate) fn observe_attempt(&mut self, record: &Record) {
        // The timer's name does not depend on the serial number.
        const TIMER: &str = ClientTimer::AttemptTimeout { serial: 0 }.name();
        let Some(Address::Client(_)) = record.who else { return };
        let event = match record.what {
            EventKind::Client(ClientReport::Called { .. }) => AttemptEvent::First,
            EventKind::Client(ClientReport::Retried { .. }) => AttemptEvent::Retry,
            EventKind::Fired { timer: TIMER } => AttemptEvent::Timeout,
            _ => return,
        };
        self.attempts[event as usize].push_back(Occurrence { record: record.id, at: record.at });
    }

    /// Removes everything from the trace record `next` onwards.
    pub(crate) fn truncate(&mut self, next: EventId) {
        self.bursts = Suffering::ALL.map(|kind| self.bursts(kind, next).collect());
        self.finished.truncate(self.count_before(next));
        for events in &mut self.attempts {
            events.truncate(partition_point(events, |event| event.record < next));
        }
    }

    /// Counts the requests that finished at or after the time `since`, but before the trace record
    /// `next`.
    pub fn counts(&self, since: Instant, next: EventId) -> Counts {
        let Range { start, end } = self.indices(since, next);
        self.totals_of_first(end).since(self.totals_of_first(start))
    }

    /// Counts `event` in the same period as [`RequestLog::counts`].
    pub fn attempts(&self, event: AttemptEvent, since: Instant, next: EventId) -> usize {
        let occurrences = &self.attempts[event as usize];
        let start = partition_point(occurrences, |occurrence| occurrence.at < since);
        let end = partition_point(occurrences, |occurrence| occurrence.record < next);
        end.saturating_sub(start)
    }

    /// Lists the requests that finished before the trace record `next`, newest first.
    pub fn newest(&self, next: EventId) -> impl Iterator<Item = &FinishedRequest> {
        self.finished.focus().narrow(..self.count_before(next)).into_iter().rev()
    }

    /// Returns the newest request before the trace record `next` that `count` counts.
    pub(crate) fn last(&self, next: EventId, count: fn(Counts) -> u32) -> Option<&FinishedRequest> {
        let total = count(self.totals_of_first(self.count_before(next)));
        if total == 0 {
            return None;
        }
        // Find the request that brought the running total to its present value.
        let index = partition_point(&self.finished, |request| count(request.totals) < total);
        self.finished.get(index)
    }

    /// Returns the indices of the requests that finished at or after the time `since`, but before
    /// the trace record `next`.
    fn indices(&self, since: Instant, next: EventId) -> Range<usize> {
        let end = self.count_before(next);
        let start = partition_point(&self.finished, |request| request.at < since);
        start.min(end)..end
    }

    fn count_before(&self, next: EventId) -> usize {
        partition_point(&self.finished, |request| request.record < next)
    }

    fn totals_of_first(&self, requests: usize) -> Counts {
        if requests == 0 { Counts::default() } else { self.finished[requests - 1].totals }
    }
}

/// Counts the items at the start of `items` that satisfy `holds`. This is a binary search, so once
/// `holds` is false it must stay false for all later items.
fn partition_point<T: Clone>(items: &Vector<T>, holds: impl Fn(&T) -> bool) -> usize {
    let side = |item: &T| if holds(item) { Ordering::Less } else { Ordering::Greater };
    items.binary_search_by(side).unwrap_or_else(|index| index)
}
