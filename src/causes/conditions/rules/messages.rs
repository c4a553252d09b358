//! Detects messages that are dropped or delayed.

use std::collections::BTreeMap;

use super::Rule;
use crate::causes::conditions::Observation;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::conditions::monitoring::Monitoring;
use crate::causes::trace::index::noise;
use crate::lab::Scenario;
use crate::lab::scenario::facts::Facts;
use crate::lab::scenario::message_facts::{MessageFacts, Payload};
use crate::oracles::finding_facts::Request;
use crate::sim::client::{ANSWER, CALL};
use crate::sim::{
    Address, ClientReport, DropReason, EventId, EventKind, Instant, MessageSummary, Op, Span,
};

/// A message is late if it takes this many times the longest normal latency.
const LATE_FACTOR: u64 = 2;

#[derive(Debug)]
pub(super) struct Messages {
    normal_latency: Span,
    /// The send time of each message in flight.
    in_flight: BTreeMap<EventId, Instant>,
    /// The write requests involved in the failure being explained, by the value that they write.
    writes: BTreeMap<u64, Request>,
    /// The arrivals of those writes at a node, and the messages with which it passed them on.
    carriers: BTreeMap<EventId, Request>,
    facts: &'static Facts,
    monitoring: Monitoring,
}

impl Messages {
    pub fn new(scenario: &Scenario) -> Messages {
        let (in_flight, writes, carriers) = Default::default();
        let facts = scenario.protocol.facts();
        let monitoring = Monitoring::new(scenario);
        Messages {
            normal_latency: noise(&scenario.network),
            in_flight,
            writes,
            carriers,
            facts,
            monitoring,
        }
    }

    /// Returns the client request that a message belongs to, if the message's traced fields
    /// identify one.
    fn request(&self, message: &MessageSummary, ends: [Address; 2]) -> Option<Request> {
        if [&CALL, &ANSWER].contains(&message.kind) {
            return Some((*ends.iter().find(|end| !end.is_node())?, message.values[0] as u32));
        }
        let facts = MessageFacts::of(message, None);
        facts.transaction.or_else(|| self.writes.get(&facts.value()?).copied())
    }
}

impl Rule for Messages {
    fn observe(&mut self, seen: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, cluster, focus, .. } = *seen;
        let Some(who) = record.who else { return };
        let send = record.because.first().map(|cause| cause.id());
        match &record.what {
            EventKind::Client(ClientReport::Called { call, op: Op::Write { value, .. } }) => {
                let request = (call.client, call.serial);
                // If several writes are lost, the explanation follows the first.
                let has_subject = self.writes.values().any(|it| Some(*it) == focus.subject);
                if focus.requests.contains(&request) && !has_subject {
                    self.writes.insert(*value, request);
                }
            }
            EventKind::Sent { detail, .. } => {
                self.in_flight.insert(record.id, record.at);
                // These messages have no field that names the write.
                if let Some(request) = send.and_then(|cause| self.carriers.get(&cause)).copied()
                    && (MessageFacts::of(detail, None).payload == Some(Payload::Cause)
                        || (self.facts.proposal)(detail).is_some())
                {
                    self.carriers.insert(record.id, request);
                }
            }
            EventKind::Delivered { from, detail } => {
                if detail.kind == &CALL
                    && let Some(request) = self.request(detail, [*from, who])
                    && self.writes.values().any(|it| *it == request)
                {
                    self.carriers.insert(record.id, request);
                }
                let Some(sent) = send.and_then(|send| self.in_flight.remove(&send)) else { return };
                let latency = record.at.since(sent);
                if latency.0 > self.normal_latency.0 * LATE_FACTOR
                    && !self.monitoring.includes(*from, who)
                {
                    let fault = record
                        .because
                        .iter()
                        .find_map(|cause| cluster.fault_applied_by(cause.id()));
                    let fact = Fact::between(
                        *from,
                        who,
                        ConditionKind::Delayed { normal: self.normal_latency },
                    )
                    .caused_by(fault);
                    log.add_sample(fact.labelled(detail.kind.name), record, sent, latency.0);
                }
            }
            EventKind::Withheld { from, detail, why } => {
                send.and_then(|send| self.in_flight.remove(&send));
                let why = *why;
                let fact = |kind| Fact::between(*from, who, kind).labelled(detail.kind.name);
                // Skip client requests to a crashed node; they are logged as client timeouts
                // instead.
                let is_attempt = detail.kind == &CALL && why == DropReason::Down;
                if !self.monitoring.includes(*from, who) && !is_attempt {
                    log.add_event(fact(ConditionKind::Dropped(why)), record);
                }
                let request = self.request(detail, [*from, who]).filter(|_| detail.kind != &CALL);
                let request = request.or_else(|| self.carriers.get(&send?).copied());
                if let Some(request) = request.filter(|it| focus.requests.contains(it)) {
                    log.add_event(
                        fact(ConditionKind::RequestMessageLost { request, reason: why }),
                        record,
                    );
                }
            }
            _ => {}
        }
    }
}
