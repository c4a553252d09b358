//! Detects problems in clients' requests to individual nodes: timeouts, slow responses, retries and
//! open circuit breakers.

use std::collections::BTreeMap;

use super::{Rule, is_switch_off};
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::lab::Scenario;
use crate::sim::client::breaker_state::Circuit;
use crate::sim::client::{ANSWER, CALL};
use crate::sim::{Address, ClientReport, ClientTimer, EventId, EventKind, Instant, Span};

/// The length of the intervals in which request rates are measured.
const RATE_INTERVAL: Span = Span::secs(1);
/// A response is slow if it takes this many times the mean from before the first fault.
const SLOW_FACTOR: u64 = 4;
const ATTEMPT_TIMER: &str = ClientTimer::Patience { serial: 0 }.name();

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
}

impl TrafficMeter {
    /// Counts one request, and logs a `LoadRise` condition if the interval that just ended had
    /// about twice the baseline request rate or more. `path` is the (caller, callee) pair to log it
    /// for; `None` means the whole cluster.
    pub fn count_request(
        &mut self,
        seen: &Observation<'_>,
        path: Option<(Address, Address)>,
        log: &mut ConditionLog,
    ) {
        let now = seen.record.at.0 / RATE_INTERVAL.0;
        let (interval, count) = self.interval;
        self.interval = (now, if interval == now { count + 1 } else { 1 });
        if interval == now || count == 0 {
            return;
        }
        self.high_until = None;
        if seen.cluster.last_fault.is_none() {
            self.baseline = (self.baseline.0 + 1, self.baseline.1 + count);
        } else if let Some(normal) = self.baseline.1.checked_div(self.baseline.0)
            // The rate has risen if it is at least 1.8 times normal plus 15 requests. The extra 15
            // keep random variation at low rates from counting as a rise.
            && count >= normal * 9 / 5 + 15
        {
            self.high_until = Some(seen.record.at);
            let (peer, node) = path.unzip();
            let fact = Fact { node, peer, ..Fact::of_cluster(ConditionKind::LoadRise { normal }) };
            let since = Instant(interval * RATE_INTERVAL.0)
                .max(seen.cluster.last_fault.unwrap_or_default());
            log.add_sample(fact, seen.record, since, count);
        }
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

/// One attempt by a client to have a node serve a request.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    node: Address,
    sent: Instant,
    /// The target node's impairment, if any, when the attempt was sent.
    impairment: Option<Impairment>,
}

#[derive(Debug)]
pub(super) struct Requests {
    /// Whether the scenario models service time, so that a higher request rate can overload nodes.
    models_capacity: bool,
    retries: bool,
    meter: TrafficMeter,
    /// The request attempts that await a response, keyed by the event that made the client send
    /// each one. An attempt's timeout cites that same event as its cause, so it can be looked up
    /// here.
    attempts: BTreeMap<EventId, Attempt>,
    /// For each pending request, the key in `attempts` of its latest attempt.
    latest_attempt: BTreeMap<(Address, u32), EventId>,
    last_cause: Option<EventId>,
}

impl Requests {
    pub fn new(scenario: &Scenario) -> Requests {
        let (meter, attempts, latest_attempt) = Default::default();
        Requests {
            models_capacity: scenario.service.is_some(),
            retries: !is_switch_off(scenario, "retry"),
            meter,
            attempts,
            latest_attempt,
            last_cause: None,
        }
    }
}

impl Rule for Requests {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, .. } = *seen;
        let Some(client @ Address::Client(_)) = record.who else { return };
        let Some(cause) = record.because.first().map(|cause| cause.id()) else { return };
        match &record.what {
            EventKind::Sent { to, detail } if detail.kind == &CALL => {
                let attempt =
                    Attempt { node: *to, sent: record.at, impairment: cluster.impairment(*to) };
                // Two sends with the same cause are one attempt broadcast to several nodes. Do not
                // track such an attempt, because no single node is to blame if it times out.
                let is_broadcast = self.last_cause.replace(cause) == Some(cause);
                if is_broadcast {
                    self.attempts.remove(&cause);
                } else {
                    self.attempts.insert(cause, attempt);
                }
                self.latest_attempt.insert((client, detail.values[0] as u32), cause);
                if self.models_capacity {
                    self.meter.count_request(seen, None, log);
                }
            }
            EventKind::Fired { timer: ATTEMPT_TIMER } => {
                let Some(Attempt { node, sent, impairment }) = self.attempts.remove(&cause) else {
                    return;
                };
                let impairment = impairment.or(cluster.impairment(node));
                let is_cut = !cluster.are_linked(client, node);
                // Log the timeout only if the node is impaired, unreachable or overloaded. If a
                // healthy node is blocked, another rule logs the reason.
                if impairment.is_some() || is_cut || cluster.overloaded.contains(&node) {
                    let kind = ConditionKind::Timeouts {
                        impairment,
                        is_cut,
                        timeout: record.at.since(sent),
                        by_client: true,
                        is_final: !self.retries,
                    };
                    let fact = Fact::between(node, client, kind);
                    log.add_event(fact.caused_by(cluster.worst_fault_at(node)), record);
                }
            }
            EventKind::Delivered { from, detail } if detail.kind == &ANSWER => {
                let latest = self.latest_attempt.get(&(client, detail.values[0] as u32));
                let latest =
                    latest.filter(|id| self.attempts.get(id).is_some_and(|it| it.node == *from));
                let Some(attempt) = latest.and_then(|id| self.attempts.remove(id)) else { return };
                let (latency, impairment) = (record.at.since(attempt.sent), attempt.impairment);
                if let Some(normal) = self.meter.record_response(seen, latency)
                    && matches!(impairment, Some(Impairment::Slow | Impairment::Gray))
                {
                    let kind = ConditionKind::SlowResponses { impairment, normal };
                    let fault = cluster.worst_fault_at(*from);
                    let fact = Fact::between(*from, client, kind).caused_by(fault);
                    log.add_sample(fact, record, attempt.sent, latency.0);
                }
            }
            EventKind::Client(ClientReport::Retried { .. })
                if self.meter.is_rate_high(record.at) =>
            {
                log.add_event(Fact::at_node(client, ConditionKind::Retries), record);
            }
            EventKind::Client(ClientReport::Circuit { state: Circuit::Open, .. }) => {
                log.add_event(Fact::at_node(client, ConditionKind::BreakerOpens), record);
            }
            EventKind::Client(
                ClientReport::Returned { call, .. } | ClientReport::GaveUp { call, .. },
            ) => {
                let latest = self.latest_attempt.remove(&(client, call.serial));
                latest.and_then(|id| self.attempts.remove(&id));
            }
            _ => {}
        }
    }
}
