//! Tracks the recent calls between services and the life cycle of their instances.
//!
//! The statistics cover only the last few seconds, but every trace record of the run must be
//! processed. To tell whether a response was late, its request must have been seen, and that may be
//! much older.

use std::collections::{BTreeMap, VecDeque};

use crate::protocols::mesh::message::RESPONSE;
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::trace::CallLeg;
use crate::sim::{
    Address, CallEvent, CallFailure, ClientReport, EventKind, InstanceEvent, Instant, ProcessState,
    ProtocolEvent, Record, Span,
};

const BUCKET: Span = Span::millis(100);
/// The period over which calls are counted.
pub(crate) const WINDOW: Span = Span::secs(2);
/// Replaces `WINDOW` when traffic is low, so that statistics do not flicker. Traffic is low if this
/// period has at most `RARE_MAX` calls.
const LOW_TRAFFIC_WINDOW: Span = Span::secs(10);
const RARE_MAX: u32 = 30;
/// Error rate, in percent, at or above which a service or an edge counts as failing.
pub(crate) const FAILING_PERCENT: f64 = 10.0;
/// Calls to a service count as stalled if one of them has been waiting this long, and no call has
/// succeeded in that time.
const STALL_THRESHOLD: Span = Span::secs(1);

/// Counts of call attempts by outcome.
#[derive(Clone, Debug, Default)]
pub(crate) struct Counts {
    pub sent: u32,
    pub succeeded: u32,
    /// Number of responses that arrived after the caller had timed out.
    pub late: u32,
    pub failed: BTreeMap<CallFailure, u32>,
}

impl Counts {
    pub(crate) fn add(&mut self, other: &Counts) {
        self.sent += other.sent;
        self.succeeded += other.succeeded;
        self.late += other.late;
        for (why, count) in &other.failed {
            *self.failed.entry(*why).or_default() += count;
        }
    }

    pub(crate) fn failures(&self) -> u32 {
        self.failed.values().sum()
    }

    pub(crate) fn is_failing(&self) -> bool {
        self.failed_percent().is_some_and(|percent| percent >= FAILING_PERCENT)
    }

    /// Returns the percentage of finished attempts that failed, or `None` if none has finished.
    pub(crate) fn failed_percent(&self) -> Option<f64> {
        let finished = self.succeeded + self.failures();
        (finished > 0).then(|| f64::from(self.failures()) * 100.0 / f64::from(finished))
    }

    /// Lists the reasons for failures, most frequent first.
    pub(crate) fn reasons(&self) -> Vec<(CallFailure, u32)> {
        let failed = self.failed.iter().filter(|(_, count)| **count > 0);
        let mut reasons: Vec<_> = failed.map(|(why, count)| (*why, *count)).collect();
        reasons.order_by_key(|(_, count)| std::cmp::Reverse(*count));
        reasons
    }
}

/// Statistics on the recent calls from one service to another, or on the recent requests of one
/// traffic source.
#[derive(Clone, Debug, Default)]
pub(crate) struct CallStats {
    pub counts: Counts,
    /// The period that the counts cover.
    pub period: Span,
    /// If the calls to the service are stalled (see `STALL_THRESHOLD`), the number of attempts that
    /// await a response. Otherwise 0.
    pub stalled: usize,
}

impl CallStats {
    pub(crate) fn per_second(&self, count: u32) -> f64 {
        f64::from(count) * 1e6 / self.period.0.max(1) as f64
    }
}

#[derive(Clone, Debug, Default)]
struct History {
    buckets: VecDeque<(Instant, Counts)>,
    /// When each unfinished attempt was sent, by caller, callee and call number.
    open: BTreeMap<(Address, Address, u64), Instant>,
    last_success: Instant,
}

impl History {
    fn bucket(&mut self, now: Instant) -> &mut Counts {
        let start = Instant(now.0 - now.0 % BUCKET.0);
        if self.buckets.back().is_none_or(|(newest, _)| *newest != start) {
            self.buckets.retain(|(at, _)| now.since(*at) <= LOW_TRAFFIC_WINDOW);
            self.buckets.push_back((start, Counts::default()));
        }
        &mut self.buckets.back_mut().expect("a bucket was just added").1
    }

    fn sent(&mut self, attempt: (Address, Address, u64), now: Instant) {
        self.open.insert(attempt, now);
        self.bucket(now).sent += 1;
    }

    fn succeeded(&mut self, now: Instant) {
        self.last_success = now;
        self.bucket(now).succeeded += 1;
    }

    fn failed(&mut self, why: CallFailure, now: Instant) {
        *self.bucket(now).failed.entry(why).or_default() += 1;
    }

    /// Removes the attempt from `caller` to `callee` that just timed out. All attempts between the
    /// two have the same timeout, so this is the oldest open one.
    fn expire(&mut self, caller: Address, callee: Address) {
        let oldest = self.open.range((caller, callee, 0)..=(caller, callee, u64::MAX)).next();
        if let Some((&attempt, _)) = oldest {
            self.open.remove(&attempt);
        }
    }

    /// Returns the call statistics for the recent period. Unanswered attempts older than `timeout`
    /// are ignored, because their caller has cancelled them.
    fn recent(&self, now: Instant, timeout: Span) -> CallStats {
        let sum = |window: Span| {
            let mut counts = Counts::default();
            let recent = self.buckets.iter().filter(|(at, _)| now.since(*at) < window);
            recent.for_each(|(_, bucket)| counts.add(bucket));
            let first = (now.0 / BUCKET.0 + 1).saturating_sub(window.0 / BUCKET.0) * BUCKET.0;
            (counts, now.since(Instant(first)))
        };
        let rare =
            Some(sum(LOW_TRAFFIC_WINDOW)).filter(|(it, _)| it.sent.max(it.failures()) <= RARE_MAX);
        let usual = sum(WINDOW);
        let (counts, period) = match rare {
            Some(rare) if usual.0.failed_percent().is_none() => rare,
            _ => usual,
        };
        let ages = || self.open.values().map(|at| now.since(*at)).filter(|age| *age <= timeout);
        let is_stalled = now.since(self.last_success) > STALL_THRESHOLD
            && ages().any(|age| age > STALL_THRESHOLD);
        CallStats { counts, period, stalled: if is_stalled { ages().count() } else { 0 } }
    }
}

/// The life cycle phase of a service instance's process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Phase {
    #[default]
    Running,
    Standby,
    Starting,
}

/// The state of a service instance, as derived from the trace.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Instance {
    pub phase: Phase,
    /// Number of restarts by the liveness probe.
    pub restarts: u32,
    /// Number of unacknowledged messages, for a message queue.
    pub backlog: u32,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct CallMeter {
    /// Call history for each pair of services, keyed by the indices of the caller and the callee.
    edges: SmallMap<(usize, usize), History>,
    /// Request history for each traffic source, keyed by its index in the service graph.
    sources: SmallMap<usize, History>,
    instances: SmallMap<Address, Instance>,
}

impl CallMeter {
    pub(crate) fn observe(
        &mut self,
        index_of: impl Fn(Address) -> Option<usize>,
        record: &Record,
    ) -> Option<()> {
        let (who, now) = (record.who?, record.at);
        let service = index_of(who)?;
        let edge = |callee: Address| Some((service, index_of(callee)?));
        match (&record.what, record.what.call_leg()) {
            (_, Some(CallLeg::Request(to, call))) => {
                self.edges.entry(edge(to)?).or_default().sent((who, to, call), now);
            }
            (EventKind::Delivered { detail, .. }, Some(CallLeg::Response(from, call))) => {
                let history = self.edges.get_mut(&edge(from)?)?;
                let was_open = history.open.remove(&(who, from, call)).is_some();
                match (*detail.kind == RESPONSE, was_open) {
                    (true, true) => history.succeeded(now),
                    (true, false) => history.bucket(now).late += 1,
                    (false, _) => {}
                }
            }
            (EventKind::Call(CallEvent::Failed { service, instance, why }), _) => {
                let history = self.edges.entry(edge(instance.unwrap_or(*service))?).or_default();
                history.failed(*why, now);
                if matches!(why, CallFailure::Timeout | CallFailure::Deadline) {
                    history.expire(who, (*instance)?);
                }
            }
            (
                EventKind::Call(
                    CallEvent::Enqueued { backlog } | CallEvent::Acknowledged { backlog, .. },
                ),
                _,
            ) => self.instances.entry(who).or_default().backlog = *backlog,
            (EventKind::Call(CallEvent::DeadLettered), _) => {
                let backlog = &mut self.instances.entry(who).or_default().backlog;
                *backlog = backlog.saturating_sub(1);
            }
            (EventKind::Client(ClientReport::Saw(sample)), _) if sample.answered => {
                self.edges.get_mut(&edge(sample.node)?)?.succeeded(now);
            }
            (EventKind::Client(report), _) => self.count_request(service, report, now),
            (EventKind::Noted(ProtocolEvent::Instance(event)), _) => {
                self.update_instance(who, *event);
            }
            (EventKind::Life(ProcessState::Down), _) => {
                self.forget_attempts(who);
                self.instances.entry(who).or_default().phase = Phase::Running;
            }
            _ => {}
        }
        Some(())
    }

    fn count_request(&mut self, source: usize, report: &ClientReport, now: Instant) {
        let history = self.sources.entry(source).or_default();
        let Some(call) = report.call() else { return };
        let request = (call.client, call.client, u64::from(call.serial));
        match report {
            ClientReport::Called { .. } => return history.sent(request, now),
            ClientReport::Returned { .. } => history.succeeded(now),
            ClientReport::GaveUp { .. } => history.failed(CallFailure::Error, now),
            _ => return,
        }
        history.open.remove(&request);
    }

    fn update_instance(&mut self, who: Address, event: InstanceEvent) {
        let instance = self.instances.entry(who).or_default();
        match event {
            InstanceEvent::Standby => instance.phase = Phase::Standby,
            InstanceEvent::Added { .. } | InstanceEvent::Starting => {
                instance.phase = Phase::Starting;
            }
            InstanceEvent::Started => instance.phase = Phase::Running,
            InstanceEvent::Restarted(_) => {
                instance.restarts += 1;
                self.forget_attempts(who);
            }
            _ => {}
        }
    }

    fn forget_attempts(&mut self, caller: Address) {
        for history in self.edges.values_mut() {
            history.open.retain(|attempt, _| attempt.0 != caller);
        }
    }

    /// Returns statistics on the recent calls between two services, given as caller and callee
    /// indices. `timeout` is the caller's timeout.
    pub(crate) fn edge(&self, edge: (usize, usize), now: Instant, timeout: Span) -> CallStats {
        self.edges.get(&edge).map(|history| history.recent(now, timeout)).unwrap_or_default()
    }

    /// Returns statistics on the recent requests of a traffic source (a group of clients). Every
    /// failed request counts as an error, whatever the cause.
    pub(crate) fn source(&self, source: usize, now: Instant) -> CallStats {
        self.sources.get(&source).map(|it| it.recent(now, Span::LONGEST)).unwrap_or_default()
    }

    pub(crate) fn instance(&self, who: Address) -> Instance {
        self.instances.get(&who).copied().unwrap_or_default()
    }
}
