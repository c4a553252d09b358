//! Detects overload: full queues, a rise in the request rate, and retries that add to it.

use faultlab_lab::Scenario;
use faultlab_sim::model::work_queue::CAPACITY_LIMIT;
use faultlab_sim::{Address, ClientReport, EventKind, Instant, ProcessState, ProtocolEvent, Span};

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact, OpenStates};

/// The length of the intervals in which request rates are measured.
const RATE_INTERVAL: Span = Span::secs(1);
/// A response is slow if it takes this many times the mean from before the first fault.
const SLOW_FACTOR: u64 = 4;
/// A rate must exceed its threshold by this many requests, so that random variation at low rates
/// does not count as a rise.
const RISE_MARGIN: u64 = 15;

#[derive(Debug)]
pub(super) struct Overload {
    /// The rate of the clients' attempts. `None` in a graph of services, which has a meter for each
    /// dependency.
    attempts: Option<TrafficMeter>,
    /// Whether requests can queue. If they cannot, retries cost nothing.
    is_capacity_limited: bool,
    full_queues: OpenStates,
}

impl Rule for Overload {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let record = observation.record;
        match (&record.what, record.who) {
            (EventKind::Switched { switch: CAPACITY_LIMIT, on: true }, _) => {
                self.is_capacity_limited = true;
            }
            (EventKind::Noted(ProtocolEvent::Overloaded { .. }), Some(node)) => {
                self.is_capacity_limited = true;
                let mut full_queues = self.full_queues_except(node);
                full_queues.push(Fact::at_node(node, ConditionKind::QueueFull));
                log.set_open_states(&mut self.full_queues, full_queues, record);
            }
            (
                EventKind::Noted(ProtocolEvent::OverloadCleared)
                | EventKind::StateChanged(ProcessState::Down),
                Some(node),
            ) => {
                let full_queues = self.full_queues_except(node);
                log.set_open_states(&mut self.full_queues, full_queues, record);
            }
            (
                EventKind::Client(ClientReport::Called { .. } | ClientReport::Retried { .. }),
                Some(client @ Address::Client(_)),
            ) => self.on_attempt(observation, client, log),
            _ => {}
        }
    }
}

impl Overload {
    pub(crate) fn new(scenario: &Scenario) -> Overload {
        Overload {
            attempts: scenario.services().is_none().then(TrafficMeter::default),
            is_capacity_limited: !scenario.has_unlimited_capacity(),
            full_queues: OpenStates::new(),
        }
    }

    fn full_queues_except(&self, node: Address) -> Vec<Fact> {
        self.full_queues.keys().filter(|fact| fact.node != Some(node)).cloned().collect()
    }

    /// Counts a client's first attempt or retry. If requests can queue, logs a rise in load, and
    /// any retry that is sent while the rate is high.
    fn on_attempt(
        &mut self,
        observation: &Observation<'_>,
        client: Address,
        log: &mut ConditionLog,
    ) {
        let record = observation.record;
        let Some(meter) = &mut self.attempts else { return };
        let rise = meter.count_request(observation);
        if !self.is_capacity_limited {
            return;
        }
        if let Some(rise) = rise {
            log.add_sample(Fact::of_cluster(rise.kind()), record, rise.since, rise.requests);
        }
        let is_retry = matches!(record.what, EventKind::Client(ClientReport::Retried { .. }));
        if is_retry && meter.is_rate_high(record.at) {
            log.add_event(Fact::at_node(client, ConditionKind::Retries), record);
        }
    }
}

/// Compares the rate and latency of requests, between two services or cluster-wide, with their
/// values before the first fault.
#[derive(Debug, Default)]
pub(super) struct TrafficMeter {
    current: Interval,
    /// The number of requests in each interval before the first fault.
    baseline_rate: Samples,
    /// The latency of each response before the first fault, in microseconds.
    baseline_latency: Samples,
    /// If the request rate in the last completed interval was far above the baseline, the time at
    /// which that interval ended. Otherwise `None`.
    high_until: Option<Instant>,
    /// Whether the last completed interval was part of a rise.
    has_risen: bool,
}

#[derive(Debug, Default)]
struct Interval {
    index: u64,
    requests: u64,
}

#[derive(Debug, Default)]
struct Samples {
    count: u64,
    sum: u64,
}

impl Samples {
    fn add(&mut self, value: u64) {
        self.count += 1;
        self.sum += value;
    }
}

/// An interval in which the request rate was far above `normal`.
pub(super) struct LoadRise {
    /// The requests per interval before the first fault.
    normal: u64,
    pub since: Instant,
    pub requests: u64,
}

impl LoadRise {
    pub(crate) const fn kind(&self) -> ConditionKind {
        ConditionKind::LoadRise { normal: self.normal }
    }
}

impl TrafficMeter {
    /// Counts one request. Returns the interval that just ended if it is part of a rise to about
    /// twice the baseline request rate or more.
    pub(crate) fn count_request(&mut self, observation: &Observation<'_>) -> Option<LoadRise> {
        let index = observation.record.at.0 / RATE_INTERVAL.0;
        if index == self.current.index {
            self.current.requests += 1;
            return None;
        }
        let ended = std::mem::replace(&mut self.current, Interval { index, requests: 1 });
        // Only the initial interval can be empty, if the first request came after it.
        if ended.requests == 0 {
            return None;
        }
        self.end_interval(&ended, observation)
    }

    fn end_interval(
        &mut self,
        ended: &Interval,
        observation: &Observation<'_>,
    ) -> Option<LoadRise> {
        let Interval { index, requests } = *ended;
        self.high_until = None;
        let had_risen = std::mem::take(&mut self.has_risen);
        // Until the first fault, only collect the baseline.
        let Some(last_fault) = observation.cluster.last_fault else {
            // Clients start during interval 0, so discard its count once interval 1 is complete.
            if index == 1 {
                self.baseline_rate = Samples::default();
            }
            self.baseline_rate.add(requests);
            return None;
        };

        // The rate is high if it is at least 1.8 times normal, plus the margin.
        let normal = self.normal_rate()?;
        let is_high = requests >= normal * 9 / 5 + RISE_MARGIN;
        if is_high {
            self.high_until = Some(observation.record.at);
        }
        // A rise includes its quieter seconds, down to 1.5 times normal, or its mean rate would be
        // overstated.
        self.has_risen = is_high || (had_risen && requests * 2 > normal * 3);
        // Do not date the rise from before the latest fault.
        let since = Instant(index * RATE_INTERVAL.0).max(last_fault);
        self.has_risen.then_some(LoadRise { normal, since, requests })
    }

    /// Returns the baseline's requests per interval, rounded to the nearest. Rounding down would
    /// overstate every rise.
    fn normal_rate(&self) -> Option<u64> {
        let Samples { count, sum } = self.baseline_rate;
        (sum + count / 2).checked_div(count)
    }

    /// Returns whether the last completed interval had a high rate, and ended at most two intervals
    /// ago.
    pub(crate) fn is_rate_high(&self, now: Instant) -> bool {
        self.high_until.is_some_and(|end| now.since(end).0 <= RATE_INTERVAL.0 * 2)
    }

    /// Records a response's latency. If it is far above the mean from before the first fault,
    /// returns that mean.
    pub(crate) fn record_response(
        &mut self,
        observation: &Observation<'_>,
        latency: Span,
    ) -> Option<Span> {
        if observation.cluster.last_fault.is_none() {
            self.baseline_latency.add(latency.0);
            return None;
        }
        let normal = self.baseline_latency.sum.checked_div(self.baseline_latency.count)?;
        (latency.0 > normal * SLOW_FACTOR).then_some(Span(normal))
    }
}
