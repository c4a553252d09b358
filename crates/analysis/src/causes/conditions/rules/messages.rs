//! Detects messages that are dropped or delayed.
//!
//! A dropped message is logged a second time if it belongs to a request of the *focus*, the failure
//! that is being explained. Some messages do not name their request, so this rule follows each such
//! write from its arrival at a node to the messages that the node sends as a result.

use std::collections::BTreeMap;

use faultlab_lab::Scenario;
use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_protocols::protocols::facts::Facts;
use faultlab_protocols::protocols::message_facts::{MessageFacts, Payload};
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::{
    Address, ClientReport, DropReason, EventId, EventKind, Instant, MessageSummary, Op, Record,
    Span,
};

use super::Rule;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::condition_log::{ConditionLog, Fact};
use crate::causes::conditions::monitoring::Monitoring;
use crate::causes::conditions::request_fates::request_of;
use crate::causes::conditions::{Focus, Observation};
use crate::causes::trace::index::{first_cause, noise};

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
    protocol: &'static Facts,
    monitoring: Monitoring,
}

/// A message that has been delivered or dropped.
#[derive(Clone, Copy)]
struct Envelope<'a> {
    from: Address,
    to: Address,
    message: &'a MessageSummary,
}

impl Rule for Messages {
    fn observe(&mut self, observation: &Observation<'_>, log: &mut ConditionLog) {
        let Observation { record, focus, .. } = *observation;
        let Some(node) = record.who else { return };
        match &record.what {
            EventKind::Client(ClientReport::Called { call, op: Op::Write { value, .. } }) => {
                self.on_write(focus, (call.client, call.serial), *value);
            }
            EventKind::Sent { detail: message, .. } => self.on_send(record, message),
            EventKind::Delivered { from, detail: message } => {
                self.on_delivery(observation, Envelope { from: *from, to: node, message }, log);
            }
            EventKind::Dropped { from, detail: message, why: reason } => {
                self.on_drop(
                    observation,
                    Envelope { from: *from, to: node, message },
                    *reason,
                    log,
                );
            }
            _ => {}
        }
    }
}

impl Messages {
    pub(crate) fn new(scenario: &Scenario) -> Messages {
        Messages {
            normal_latency: noise(&scenario.network),
            in_flight: BTreeMap::new(),
            writes: BTreeMap::new(),
            carriers: BTreeMap::new(),
            protocol: scenario.protocol.facts(),
            monitoring: Monitoring::new(scenario),
        }
    }

    fn on_write(&mut self, focus: &Focus, request: Request, value: u64) {
        // If several writes are lost, the explanation follows the one that the failure names (its
        // subject). So add no more writes once that one is being followed.
        let is_following_subject = focus.subject.is_some_and(|subject| self.is_following(subject));
        if focus.requests.contains(&request) && !is_following_subject {
            self.writes.insert(value, request);
        }
    }

    fn on_send(&mut self, record: &Record, message: &MessageSummary) {
        self.in_flight.insert(record.id, record.at);
        let Some(request) = self.request_carried_by_cause(record) else { return };
        // These messages pass the write on, but have no field that names it.
        if MessageFacts::of(message, None).payload == Some(Payload::Cause)
            || (self.protocol.proposal)(message).is_some()
        {
            self.carriers.insert(record.id, request);
        }
    }

    fn on_delivery(
        &mut self,
        observation: &Observation<'_>,
        envelope: Envelope<'_>,
        log: &mut ConditionLog,
    ) {
        let Observation { record, cluster, .. } = *observation;
        let Envelope { from, to, message } = envelope;
        // Start to follow a write when the client's request (`CALL`) reaches a node.
        if message.kind == &CALL
            && let Some(request) = self.request_named_by(envelope)
            && self.is_following(request)
        {
            self.carriers.insert(record.id, request);
        }

        let Some(send) = first_cause(record) else { return };
        let Some(sent_at) = self.in_flight.remove(&send) else { return };
        let latency = record.at.since(sent_at);
        let is_late = latency.0 > self.normal_latency.0 * LATE_FACTOR;
        if is_late && !self.monitoring.includes(from, to) {
            let fact =
                Fact::between(from, to, ConditionKind::Delayed { normal: self.normal_latency })
                    .caused_by(cluster.fault_cited_by(record))
                    .labelled(message.kind.name);
            log.add_sample(fact, record, sent_at, latency.0);
        }
    }

    fn on_drop(
        &mut self,
        observation: &Observation<'_>,
        envelope: Envelope<'_>,
        reason: DropReason,
        log: &mut ConditionLog,
    ) {
        let Observation { record, focus, .. } = *observation;
        let Envelope { from, to, message } = envelope;
        if let Some(send) = first_cause(record) {
            self.in_flight.remove(&send);
        }

        // Skip client requests to a crashed node; they are logged as client timeouts instead.
        let is_client_request = message.kind == &CALL;
        let is_client_timeout = is_client_request && reason == DropReason::Down;
        if !self.monitoring.includes(from, to) && !is_client_timeout {
            let fact = Fact::between(from, to, ConditionKind::Dropped(reason));
            log.add_event(fact.labelled(message.kind.name), record);
        }

        // Log the drop again if it is a message of one of the failure's requests, other than the
        // client's request itself.
        let named_request = if is_client_request { None } else { self.request_named_by(envelope) };
        if let Some(request) = named_request.or_else(|| self.request_carried_by_cause(record))
            && focus.requests.contains(&request)
        {
            let fact =
                Fact::between(from, to, ConditionKind::RequestMessageLost { request, reason });
            log.add_event(fact.labelled(message.kind.name), record);
        }
    }

    fn is_following(&self, request: Request) -> bool {
        self.writes.values().any(|write| *write == request)
    }

    /// Returns the followed write that the first cause of `record` carried, if any.
    fn request_carried_by_cause(&self, record: &Record) -> Option<Request> {
        self.carriers.get(&first_cause(record)?).copied()
    }

    /// Returns the client request that a message belongs to, if the message's traced fields
    /// identify one.
    fn request_named_by(&self, Envelope { from, to, message }: Envelope<'_>) -> Option<Request> {
        if message.kind == &CALL || message.kind == &ANSWER {
            let client = [from, to].into_iter().find(|end| !end.is_node())?;
            return Some(request_of(client, message));
        }
        let facts = MessageFacts::of(message, None);
        facts.transaction.or_else(|| self.writes.get(&facts.value()?).copied())
    }
}
