//! Detects slow responses from impaired nodes, and circuit breakers that open.

use std::collections::BTreeMap;

use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::client::breaker_state::Circuit;
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::{Address, ClientReport, EventId, EventKind, Instant};

use super::Rule;
use super::overload::TrafficMeter;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::conditions::impairment::Impairment;
use crate::causes::conditions::request_fates::request_of;
use crate::causes::trace::index::first_cause;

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
    attempts: BTreeMap<Request, Attempt>,
    /// The event that caused the latest attempt to be sent.
    last_cause: Option<EventId>,
}

impl Rule for Requests {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let record = observation.record;
        let Some(client @ Address::Client(_)) = record.who else { return };
        let Some(cause) = first_cause(record) else { return };
        match &record.what {
            EventKind::Sent { to, detail } if detail.kind == &CALL => {
                self.on_send(observation, request_of(client, detail), *to, cause);
            }
            EventKind::Delivered { from, detail } if detail.kind == &ANSWER => {
                self.on_response(observation, request_of(client, detail), *from, log);
            }
            EventKind::Client(ClientReport::Circuit { state: Circuit::Open, .. }) => {
                log.add_event(Fact::at_node(client, ConditionKind::BreakerOpens), record);
            }
            EventKind::Client(
                ClientReport::Abandoned { call, .. } | ClientReport::Returned { call, .. },
            ) => {
                self.attempts.remove(&(client, call.serial));
            }
            _ => {}
        }
    }
}

impl Requests {
    fn on_send(
        &mut self,
        observation: &Observation<'_>,
        request: Request,
        node: Address,
        cause: EventId,
    ) {
        // Two sends with the same cause are one broadcast, for which no node is to blame.
        let is_broadcast = self.last_cause == Some(cause);
        self.last_cause = Some(cause);
        if is_broadcast {
            self.attempts.remove(&request);
        } else {
            let impairment = observation.cluster.impairment(node);
            self.attempts
                .insert(request, Attempt { node, sent: observation.record.at, impairment });
        }
    }

    /// Logs a response that took far longer than normal, if its node was slow or had a gray failure
    /// when the attempt was sent.
    fn on_response(
        &mut self,
        observation: &Observation<'_>,
        request: Request,
        responder: Address,
        log: &mut ConditionLog,
    ) {
        let Observation { record, cluster, .. } = *observation;
        let Some(&Attempt { node, sent, impairment }) = self.attempts.get(&request) else { return };
        if node != responder {
            return;
        }
        let latency = record.at.since(sent);
        let Some(normal) = self.meter.record_response(observation, latency) else { return };
        if matches!(impairment, Some(Impairment::Slow | Impairment::Gray)) {
            let (client, _) = request;
            let kind = ConditionKind::SlowResponses { impairment, normal };
            let fact = Fact::between(node, client, kind).caused_by(cluster.worst_fault_at(node));
            log.add_sample(fact, record, sent, latency.0);
        }
    }
}
