//! Detects slow responses from impaired nodes, and circuit breakers that open.

use std::collections::BTreeMap;

use super::Rule;
use super::overload::TrafficMeter;
use crate::causes::conditions::Observation;
use crate::causes::conditions::cluster_state::Impairment;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};

use crate::sim::client::breaker_state::Circuit;
use crate::sim::client::{ANSWER, CALL};
use crate::sim::{Address, ClientReport, EventId, EventKind, Instant};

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
    /// The latest attempt of each pending request, unless it went to several nodes.
    attempts: BTreeMap<(Address, u32), Attempt>,
    last_cause: Option<EventId>,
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
                let request = (client, detail.values[0] as u32);
                // Two sends with the same cause are one broadcast, for which no node is to blame.
                if self.last_cause.replace(cause) == Some(cause) {
                    self.attempts.remove(&request);
                } else {
                    self.attempts.insert(request, attempt);
                }
            }
            EventKind::Delivered { from, detail } if detail.kind == &ANSWER => {
                let latest = self.attempts.get(&(client, detail.values[0] as u32));
                let Some(attempt) = latest.filter(|it| it.node == *from) else { return };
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
            EventKind::Client(
                ClientReport::GaveUp { call, .. } | ClientReport::Returned { call, .. },
            ) => {
                self.attempts.remove(&(client, call.serial));
            }
            _ => {}
        }
    }
}
