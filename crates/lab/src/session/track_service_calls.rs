//! Tracks the recent calls between services and the life cycle of their instances.
//!
//! The statistics cover only the last few seconds, but every trace record of the run must be
//! processed. To tell whether a response was late, its request must have been seen, and that may be
//! much older.
//!
//! An *edge* is a pair of a calling and a called service, and a *source* is a group of external
//! clients. Each has a `History`, which counts attempts in 100 ms buckets. `CallMeter::observe`
//! fills the buckets, and `edge` and `source` add up the recent ones.

use std::collections::{BTreeMap, VecDeque};

use faultlab_protocols::protocols::mesh::message::RESPONSE;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::trace::CallLeg;
use faultlab_sim::{
    Address, CallEvent, CallFailure, ClientReport, EventKind, InstanceEvent, Instant, ProcessState,
    ProtocolEvent, Record, Span,
};

const BUCKET: Span = Span::millis(100);
/// The period over which calls are counted.
pub const WINDOW: Span = Span::secs(2);
/// Replaces `WINDOW` if no attempt finished in it and traffic is low, so that statistics do not
/// flicker.
const LOW_TRAFFIC_WINDOW: Span = Span::secs(10);
/// Traffic is low if `LOW_TRAFFIC_WINDOW` has at most this many calls.
const LOW_TRAFFIC_CALLS_MAX: u32 = 30;
/// Error rate, in percent, at or above which a service or an edge counts as failing.
pub(crate) const FAILING_PERCENT: f64 = 10.0;
/// Calls to a service count as stalled if one of them has been waiting this long, and no call has
/// succeeded in that time.
const STALL_THRESHOLD: Span = Span::secs(1);

/// Counts of call attempts by outcome.
#[derive(Clone, Debug, Default)]
pub struct Counts {
    pub sent: u32,
    pub succeeded: u32,
    /// Number of responses that arrived after the caller had timed out.
    pub late: u32,
    pub failed: BTreeMap<CallFailure, u32>,
}

impl Counts {
    pub fn add(&mut self, other: &Counts) {
        self.sent += other.sent;
        self.succeeded += other.succeeded;
        self.late += other.late;
        for (reason, count) in &other.failed {
            *self.failed.entry(*reason).or_default() += count;
        }
    }

    pub fn failures(&self) -> u32 {
        self.failed.values().sum()
    }

    pub fn is_failing(&self) -> bool {
        self.failed_percent().is_some_and(|percent| percent >= FAILING_PERCENT)
    }

    /// Returns the percentage of finished attempts that failed, or `None` if none has finished.
    pub fn failed_percent(&self) -> Option<f64> {
        let finished = self.succeeded + self.failures();
        (finished > 0).then(|| f64::from(self.failures()) * 100.0 / f64::from(finished))
    }

    /// Lists the reasons for failures, most frequent first.
    pub fn reasons(&self) -> Vec<(CallFailure, u32)> {
        let failed = self.failed.iter().filter(|(_, count)| **count > 0);
        let mut reasons: Vec<_> = failed.map(|(reason, count)| (*reason, *count)).collect();
        reasons.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        reasons
    }
}

/// Statistics on the recent calls from one service to another, or on the recent requests of one
/// traffic source.
#[derive(Clone, Debug, Default)]
pub struct CallStats {
    pub counts: Counts,
    /// The period that the counts cover.
    pub period: Span,
    /// If the calls to the service are stalled (see `STALL_THRESHOLD`), the number of attempts that
    /// await a response. Otherwise 0.
    pub stalled: usize,
}

impl CallStats {
    pub fn per_second(&self, count: u32) -> f64 {
        f64::from(count) * 1e6 / self.period.0.max(1) as f64
    }
}

/// The counts of one period of length `BUCKET`.
#[derive(Clone, Debug)]
struct Bucket {
    start: Instant,
    counts: Counts,
}

/// Identifies an attempt. Those from one caller to one callee are adjacent in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct AttemptId {
    caller: Address,
    callee: Address,
    number: u64,
}

#[derive(Clone, Debug, Default)]
struct History {
    buckets: VecDeque<Bucket>,
    /// When each unfinished attempt was sent.
    open: BTreeMap<AttemptId, Instant>,
    last_success: Instant,
}

impl History {
    /// Returns the counts of the current bucket. Starting a new bucket drops the expired ones.
    fn bucket(&mut self, now: Instant) -> &mut Counts {
        let start = Instant(now.0 - now.0 % BUCKET.0);
        if self.buckets.back().is_none_or(|newest| newest.start != start) {
            self.buckets.retain(|bucket| now.since(bucket.start) <= LOW_TRAFFIC_WINDOW);
            self.buckets.push_back(Bucket { start, counts: Counts::default() });
        }
        &mut self.buckets.back_mut().expect("the current bucket exists").counts
    }

    fn sent(&mut self, attempt: AttemptId, now: Instant) {
        self.open.insert(attempt, now);
        self.bucket(now).sent += 1;
    }

    fn succeeded(&mut self, now: Instant) {
        self.last_success = now;
        self.bucket(now).succeeded += 1;
    }

    fn failed(&mut self, reason: CallFailure, now: Instant) {
        *self.bucket(now).failed.entry(reason).or_default() += 1;
    }

    /// Closes an attempt whose reply has arrived. An error is counted when the caller reports it.
    fn replied(&mut self, attempt: AttemptId, is_success: bool, now: Instant) {
        let was_open = self.open.remove(&attempt).is_some();
        if !is_success {
            return;
        }
        if was_open {
            self.succeeded(now);
        } else {
            self.bucket(now).late += 1;
        }
    }

    /// Removes the attempt from `caller` to `callee` that just timed out. All attempts between the
    /// two have the same timeout, so this is the oldest open one.
    fn expire(&mut self, caller: Address, callee: Address) {
        let lowest = AttemptId { caller, callee, number: 0 };
        let highest = AttemptId { caller, callee, number: u64::MAX };
        if let Some((&oldest, _)) = self.open.range(lowest..=highest).next() {
            self.open.remove(&oldest);
        }
    }

    /// Returns the call statistics for the recent period. Unanswered attempts older than `timeout`
    /// are ignored, because their caller has cancelled them.
    fn recent(&self, now: Instant, timeout: Span) -> CallStats {
        let mut stats = self.sum(now, WINDOW);
        let has_finished_attempts = stats.counts.failed_percent().is_some();
        if !has_finished_attempts {
            let longer = self.sum(now, LOW_TRAFFIC_WINDOW);
            let is_low_traffic =
                longer.counts.sent.max(longer.counts.failures()) <= LOW_TRAFFIC_CALLS_MAX;
            if is_low_traffic {
                stats = longer;
            }
        }
        stats.stalled = self.stalled_attempts(now, timeout);
        stats
    }

    /// Adds up the buckets that began within the last `window`. Leaves `stalled` at 0.
    fn sum(&self, now: Instant, window: Span) -> CallStats {
        let mut counts = Counts::default();
        for bucket in &self.buckets {
            if now.since(bucket.start) < window {
                counts.add(&bucket.counts);
            }
        }

        // The period runs from the start of the oldest counted bucket until now. It is shorter than
        // `window`, because the current bucket is incomplete and the run may have only just begun.
        let buckets_so_far = now.0 / BUCKET.0 + 1;
        let first_bucket = buckets_so_far.saturating_sub(window.0 / BUCKET.0);
        let period = now.since(Instant(first_bucket * BUCKET.0));
        CallStats { counts, period, stalled: 0 }
    }

    /// Counts the attempts that await a response, if the calls are stalled. Otherwise returns 0.
    fn stalled_attempts(&self, now: Instant, timeout: Span) -> usize {
        let ages = self.open.values().map(|sent| now.since(*sent)).filter(|age| *age <= timeout);
        let is_stalled = now.since(self.last_success) > STALL_THRESHOLD
            && ages.clone().any(|age| age > STALL_THRESHOLD);
        if is_stalled { ages.count() } else { 0 }
    }
}

/// The life cycle phase of a service instance's process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Phase {
    #[default]
    Running,
    Standby,
    Starting,
}

/// The state of a service instance, as derived from the trace.
#[derive(Clone, Copy, Debug, Default)]
pub struct Instance {
    pub phase: Phase,
    /// Number of restarts by the liveness probe.
    pub restarts: u32,
    /// Number of unacknowledged messages, for a message queue.
    pub backlog: u32,
}

#[derive(Clone, Debug, Default)]
pub struct CallMeter {
    /// Call history for each pair of services, keyed by the indices of the caller and the callee.
    edges: SmallMap<(usize, usize), History>,
    /// Request history for each traffic source, keyed by its index in the service graph.
    sources: SmallMap<usize, History>,
    instances: SmallMap<Address, Instance>,
}

impl CallMeter {
    /// Updates the statistics from a record. `index_of` returns the index of an address's service.
    /// Callers can ignore the result, which only lets `?` skip an unknown address or edge.
    pub fn observe(
        &mut self,
        index_of: impl Fn(Address) -> Option<usize>,
        record: &Record,
    ) -> Option<()> {
        let address = record.who?;
        let now = record.at;
        let service_index = index_of(address)?;
        let edge_to = |callee: Address| Some((service_index, index_of(callee)?));

        // `call_leg` recognises the sending of a request and the delivery of a response, and gives
        // the other instance and the attempt's number.
        match (&record.what, record.what.call_leg()) {
            (_, Some(CallLeg::Request(callee, number))) => {
                let history = self.edges.entry(edge_to(callee)?).or_default();
                history.sent(AttemptId { caller: address, callee, number }, now);
            }
            (EventKind::Delivered { detail, .. }, Some(CallLeg::Response(callee, number))) => {
                let history = self.edges.get_mut(&edge_to(callee)?)?;
                let is_success = *detail.kind == RESPONSE;
                history.replied(AttemptId { caller: address, callee, number }, is_success, now);
            }
            (EventKind::Call(CallEvent::Failed { service, instance, why }), _) => {
                // A failure may name no instance. The service's own address identifies the edge
                // too.
                let callee = instance.unwrap_or(*service);
                let history = self.edges.entry(edge_to(callee)?).or_default();
                history.failed(*why, now);
                if matches!(why, CallFailure::Timeout | CallFailure::Deadline) {
                    history.expire(address, (*instance)?);
                }
            }
            (EventKind::Call(event), _) => self.update_backlog(address, *event),
            // An external client reports each of its attempts. Count an answered one on its edge.
            (EventKind::Client(ClientReport::Saw(attempt)), _) if attempt.answered => {
                let history = self.edges.get_mut(&edge_to(attempt.node)?)?;
                history.succeeded(now);
            }
            (EventKind::Client(report), _) => self.count_request(service_index, report, now),
            (EventKind::Noted(ProtocolEvent::Instance(event)), _) => {
                self.update_instance(address, *event);
            }
            // A crashed instance awaits no responses, and its phase goes back to the default.
            (EventKind::StateChanged(ProcessState::Down), _) => {
                self.forget_attempts(address);
                self.instances.entry(address).or_default().phase = Phase::Running;
            }
            _ => {}
        }
        Some(())
    }

    fn update_backlog(&mut self, queue: Address, event: CallEvent) {
        match event {
            CallEvent::Enqueued { backlog } | CallEvent::Acknowledged { backlog, .. } => {
                self.instances.entry(queue).or_default().backlog = backlog;
            }
            CallEvent::DeadLettered => {
                let instance = self.instances.entry(queue).or_default();
                instance.backlog = instance.backlog.saturating_sub(1);
            }
            _ => {}
        }
    }

    fn count_request(&mut self, source: usize, report: &ClientReport, now: Instant) {
        let history = self.sources.entry(source).or_default();
        let Some(call) = report.call() else { return };
        // A request can have attempts at several instances, so the client counts as the callee.
        let request =
            AttemptId { caller: call.client, callee: call.client, number: u64::from(call.serial) };

        match report {
            ClientReport::Called { .. } => history.sent(request, now),
            ClientReport::Returned { .. } => {
                history.succeeded(now);
                history.open.remove(&request);
            }
            ClientReport::Abandoned { .. } => {
                history.failed(CallFailure::Error, now);
                history.open.remove(&request);
            }
            _ => {}
        }
    }

    fn update_instance(&mut self, address: Address, event: InstanceEvent) {
        let instance = self.instances.entry(address).or_default();
        match event {
            InstanceEvent::Standby => instance.phase = Phase::Standby,
            InstanceEvent::Added { .. } | InstanceEvent::Starting => {
                instance.phase = Phase::Starting;
            }
            InstanceEvent::Started => instance.phase = Phase::Running,
            InstanceEvent::Restarted(_) => {
                instance.restarts += 1;
                self.forget_attempts(address);
            }
            _ => {}
        }
    }

    fn forget_attempts(&mut self, caller: Address) {
        for history in self.edges.values_mut() {
            history.open.retain(|attempt, _| attempt.caller != caller);
        }
    }

    /// Returns statistics on the recent calls between two services, given as caller and callee
    /// indices. `timeout` is the caller's timeout.
    pub fn edge(&self, edge: (usize, usize), now: Instant, timeout: Span) -> CallStats {
        self.edges.get(&edge).map_or_default(|history| history.recent(now, timeout))
    }

    /// Returns statistics on the recent requests of a traffic source (a group of clients). Every
    /// failed request counts as an error, whatever the cause.
    pub(crate) fn source(&self, source: usize, now: Instant) -> CallStats {
        self.sources.get(&source).map_or_default(|history| history.recent(now, Span::LONGEST))
    }

    pub fn instance(&self, who: Address) -> Instance {
        self.instances.get(&who).copied().unwrap_or_default()
    }
}
