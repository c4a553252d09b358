//! Detects problems in clients' requests to individual nodes: timeouts, slow responses and open
//! circuit breakers.

use std::collections::BTreeMap;

use super::Rule;
use super::overload::TrafficMeter;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::sim::Span;
use crate::sim::client::breaker_state::Circuit;
use crate::sim::client::{ANSWER, CALL};
use crate::sim::{Address, ClientReport, ClientTimer, EventId, EventKind, Instant};

const ATTEMPT_TIMER: &str = ClientTimer::Patience { serial: 0 }.name();

/// One attempt by a client to have a node serve a request.
#[derive(Clone, Copy, Debug)]
struct Attempt {
    node: Address,
    sent: Instant,
    /// The target node's impairment, if any, when the attempt was sent.
    impairment: Option<Impairment>,
}

#[derive(Debug, Default)]
pub(super) struct Requests {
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
    /// Logs a timeout at a node that is impaired, unreachable or overloaded. If a healthy node is
    /// blocked, another rule logs the reason.
    fn time_out(
        &mut self,
        seen: &Observation<'_>,
        client: Address,
        attempt: EventId,
        log: &mut ConditionLog,
    ) {
        let Some(Attempt { node, impairment, .. }) = self.attempts.remove(&attempt) else { return };
        let cluster = seen.cluster;
        let (impairment, is_cut) =
            (impairment.or(cluster.impairment(node)), !cluster.are_linked(client, node));
        if impairment.is_some() || is_cut || cluster.overloaded.contains(&node) {
            let kind = ConditionKind::Timeouts {
                impairment,
                is_cut,
                timeout: Span::ZERO,
                by_client: true,
                is_final: false,
            };
            log.add_event(
                Fact::between(node, client, kind).caused_by(cluster.worst_fault_at(node)),
                seen.record,
            );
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
            }
            EventKind::Fired { timer: ATTEMPT_TIMER } => self.time_out(seen, client, cause, log),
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
            EventKind::Client(ClientReport::Circuit { state: Circuit::Open, .. }) => {
                log.add_event(Fact::at_node(client, ConditionKind::BreakerOpens), record);
            }
            EventKind::Client(ClientReport::GaveUp { call, .. }) => {
                self.latest_attempt
                    .remove(&(client, call.serial))
                    .inspect(|it| self.time_out(seen, client, *it, log));
            }
            EventKind::Client(ClientReport::Returned { call, .. }) => {
                let latest = self.latest_attempt.remove(&(client, call.serial));
                latest.and_then(|id| self.attempts.remove(&id));
            }
            _ => {}
        }
    }
}
