//! Detects overload: full queues, a rise in the request rate, and retries that add to it.

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact, OpenStates};
use crate::lab::Scenario;
use crate::sim::ProcessState;
use crate::sim::model::work_queue::CAPACITY_LIMIT;
use crate::sim::{Address, ClientReport, EventKind, Instant, ProtocolEvent, Record, Span};

/// The length of the intervals in which request rates are measured.
const RATE_INTERVAL: Span = Span::secs(1);
/// A response is slow if it takes this many times the mean from before the first fault.
const SLOW_FACTOR: u64 = 4;

/// Compares the rate and latency of requests, between two services or cluster-wide, with their
/// values before the first fault.
#[derive(Debug, Default)]
pub(super) struct TrafficMeter {
    /// The index of the current one-second interval, and the number of requests in it so far.
    interval: (u64, u64),
    /// The baseline request rate, as (number of intervals, number of requests) before the first
    /// fault.
    baseline: (u64, u64),
    /// The number of responses before the first fault, and their total latency.
    baseline_latency: (u64, u64),
    /// If the request rate in the last completed interval was far above the baseline, the time at
    /// which that interval ended. Otherwise `None`.
    high_until: Option<Instant>,
    /// Whether the last completed interval was part of a rise.
    has_risen: bool,
}

/// An interval in which the request rate was far above `normal`.
pub(super) struct LoadRise {
    normal: u64,
    since: Instant,
    count: u64,
}

impl LoadRise {
    /// Logs the rise for a (caller, callee) pair, or for the whole cluster.
    pub fn log(self, path: Option<(Address, Address)>, record: &Record, log: &mut ConditionLog) {
        let ((peer, node), kind) = (path.unzip(), ConditionKind::LoadRise { normal: self.normal });
        let fact = Fact { node, peer, ..Fact::of_cluster(kind) };
        log.add_sample(fact, record, self.since, self.count);
    }
}

impl TrafficMeter {
    /// Counts one request. Returns the interval that just ended if it is part of a rise to about
    /// twice the baseline request rate or more.
    pub fn count_request(&mut self, seen: &Observation<'_>) -> Option<LoadRise> {
        let now = seen.record.at.0 / RATE_INTERVAL.0;
        let (interval, count) = self.interval;
        self.interval = (now, if interval == now { count + 1 } else { 1 });
        if interval == now || count == 0 {
            return None;
        }
        self.high_until = None;
        let had_risen = std::mem::take(&mut self.has_risen);
        if seen.cluster.last_fault.is_none() {
            // Clients start during the first interval, so it counts only until there is another.
            let earlier = if interval == 1 { (0, 0) } else { self.baseline };
            self.baseline = (earlier.0 + 1, earlier.1 + count);
        } else if let Some(normal) = self.normal_rate() {
            // The rate has risen if it is at least 1.8 times normal plus 15 requests. The extra 15
            // keep random variation at low rates from counting as a rise.
            if count >= normal * 9 / 5 + 15 {
                self.high_until = Some(seen.record.at);
            } else if !had_risen || count * 2 <= normal * 3 {
                return None;
            }
            // A rise includes its quieter seconds, or its mean rate would be overstated.
            self.has_risen = true;
            let since = Instant(interval * RATE_INTERVAL.0)
                .max(seen.cluster.last_fault.unwrap_or_default());
            return Some(LoadRise { normal, since, count });
        }
        None
    }

    /// Returns the baseline's requests per interval. Rounding down would overstate every rise.
    fn normal_rate(&self) -> Option<u64> {
        (self.baseline.1 + self.baseline.0 / 2).checked_div(self.baseline.0)
    }

    pub fn is_rate_high(&self, now: Instant) -> bool {
        self.high_until.is_some_and(|end| now.since(end).0 <= RATE_INTERVAL.0 * 2)
    }

    /// Records a response's latency. If it is far above the mean from before the first fault,
    /// returns that mean.
    pub fn record_response(&mut self, seen: &Observation<'_>, latency: Span) -> Option<Span> {
        if seen.cluster.last_fault.is_none() {
            self.baseline_latency =
                (self.baseline_latency.0 + 1, self.baseline_latency.1 + latency.0);
            return None;
        }
        let normal = self.baseline_latency.1.checked_div(self.baseline_latency.0)?;
        (latency.0 > normal * SLOW_FACTOR).then_some(Span(normal))
    }
}

#[derive(Debug)]
pub(super) struct Overload {
    /// The rate of the clients' attempts. `None` in a service graph, which has a meter for each
    /// dependency.
    attempts: Option<TrafficMeter>,
    /// Whether requests can queue. If they cannot, retries cost nothing.
    is_capacity_limited: bool,
    full_queues: OpenStates,
}

impl Overload {
    pub fn new(scenario: &Scenario) -> Overload {
        Overload {
            attempts: scenario.services().is_none().then(TrafficMeter::default),
            is_capacity_limited: !scenario.has_unlimited_capacity(),
            full_queues: OpenStates::new(),
        }
    }

    fn set_full(&mut self, node: Address, is_full: bool, record: &Record, log: &mut ConditionLog) {
        let others = self.full_queues.keys().filter(|it| it.node != Some(node)).cloned();
        let own = is_full.then(|| Fact::at_node(node, ConditionKind::QueueFull));
        let all = others.chain(own).collect();
        log.set_open_states(&mut self.full_queues, all, record);
    }
}

impl Rule for Overload {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let record = seen.record;
        match (&record.what, record.who) {
            (EventKind::Switched { switch: CAPACITY_LIMIT, on }, _) => {
                self.is_capacity_limited |= on;
            }
            (
                EventKind::Noted(
                    note @ (ProtocolEvent::Overloaded { .. } | ProtocolEvent::Relieved),
                ),
                Some(node),
            ) => {
                let is_full = *note != ProtocolEvent::Relieved;
                self.is_capacity_limited |= is_full;
                self.set_full(node, is_full, record, log);
            }
            (EventKind::Life(ProcessState::Down), Some(node)) => {
                self.set_full(node, false, record, log);
            }
            (
                EventKind::Client(
                    it @ (ClientReport::Called { .. } | ClientReport::Retried { .. }),
                ),
                Some(client @ Address::Client(_)),
            ) => {
                let Some(meter) = &mut self.attempts else { return };
                let rise = meter.count_request(seen);
                if !self.is_capacity_limited {
                    return;
                }
                rise.into_iter().for_each(|rise| rise.log(None, record, log));
                if matches!(it, ClientReport::Retried { .. }) && meter.is_rate_high(record.at) {
                    log.add_event(Fact::at_node(client, ConditionKind::Retries), record);
                }
            }
            _ => {}
        }
    }
}
