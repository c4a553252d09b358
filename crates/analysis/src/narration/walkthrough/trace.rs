//! The trace of a run since a fault, with the queries that all `readers` use to find key events.
//!
//! A *record* is one event of the trace. Its `who` is the node or client at which it occurs. Its
//! *topic* is what it is about, such as a request or an election. A *target* is a node that the
//! fault was injected into, and a *peer* is any other node.
//!
//! A *key event* is one step of the fault's walkthrough, such as "n2 wins term 3". A reader narrows
//! the records down, finds one, and turns it into a key event:
//!
//! ```text
//! let commit = trace.since_fault().commits().next()?;
//! trace.event(commit, Fact::Commits { slot })
//! ```

use std::collections::BTreeSet;

use faultlab_lab::Session;
use faultlab_lab::assessment::{AssessedFault, Assessment, Cluster, Evidence};
use faultlab_lab::trace_queries::topics;
use faultlab_protocols::oracles::{Finding, Signal};
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::{
    Address, ClientReport, DecisionKind, DropReason, EventId, EventKind, FaultId, Instant,
    MessageSummary, Op, Outcome, ProcessState, ProtocolEvent, Record, Role, Span, StoredVersion,
};

use super::requests::Requests;
use super::{Fact, KeyEvent};

/// The number of records before the fault that are kept, for what was under way at the time.
const EARLIER_RECORDS: u32 = 2_000;
/// The most messages that are shown on the way to an event.
const CAUSES_MAX: usize = 3;

pub(super) struct Trace<'a> {
    pub session: &'a Session,
    pub fault: AssessedFault,
    /// The cluster at the end of the trace.
    pub cluster: Cluster,
    pub requests: Requests<'a>,
    /// Whether another fault has been active since this one began.
    pub has_concurrent_fault: bool,
    records: Vec<&'a Record>,
}

/// Some records of a trace, oldest first.
#[derive(Clone, Copy)]
pub(super) struct Records<'a>(pub &'a [&'a Record]);

/// A message, as seen in the record in which it is sent, delivered or lost.
#[derive(Clone, Copy)]
pub(super) struct Message<'a> {
    pub record: &'a Record,
    pub from: Address,
    pub to: Address,
    pub detail: &'a MessageSummary,
}

// Queries.
impl<'a> Trace<'a> {
    /// Returns `None` if the fault is unknown, or its record has been evicted.
    pub(crate) fn of(session: &'a Session, id: FaultId) -> Option<Trace<'a>> {
        let run = Assessment::of(session);
        let fault = run.faults.iter().find(|assessed| assessed.fault.id == id)?.clone();
        let injection = session.record(fault.injected)?;

        let ids = injection.id.0.saturating_sub(EARLIER_RECORDS)..session.next_record().0;
        let records: Vec<&Record> = ids.filter_map(|id| session.record(EventId(id))).collect();
        Some(Trace {
            session,
            requests: Requests::of(&records),
            has_concurrent_fault: run.has_concurrent_fault(&fault),
            fault,
            cluster: run.cluster,
            records,
        })
    }

    /// Returns the records since the fault, with those shortly before it.
    pub(crate) fn all(&self) -> Records<'_> {
        Records(&self.records)
    }

    pub(crate) fn since_fault(&self) -> Records<'_> {
        let first = self.records.partition_point(|record| {
            record.id < self.fault.injected || record.at < self.fault.onset
        });
        Records(&self.records[first..])
    }

    /// Returns the record that an event is based on.
    pub(crate) fn record_of(&self, event: &KeyEvent) -> Option<&'a Record> {
        self.session.record(event.record())
    }

    pub(crate) fn topic(&self, record: &Record) -> Topic {
        match record.decision().and_then(|(_, decision)| decision.request) {
            Some((client, serial)) => Topic::Request(client, serial),
            None => topics::of(self.session, record.id),
        }
    }

    /// Lists all records that have the topic of this one.
    pub(crate) fn with_same_topic(&self, record: &Record) -> Vec<&Record> {
        let topic = self.topic(record);
        self.all().iter().filter(|other| self.topic(other) == topic).collect()
    }

    /// Returns the message that a node or client was handling in a record.
    pub(crate) fn trigger(&self, record: &Record) -> Option<Message<'a>> {
        Message::of(topics::trigger(self.session, record.id)?)
    }

    /// Lists the safety violations since the fault.
    pub(crate) fn violations(&self) -> impl Iterator<Item = &'a Finding> + use<'a> {
        violations(self.session, self.fault.injected)
    }

    /// Lists the violations that consist of two records which contradict each other.
    pub(crate) fn conflicts(&self) -> impl Iterator<Item = [&'a Record; 2]> {
        self.violations().filter_map(|violation| match violation.evidence[..] {
            [one, other] => Some([self.session.record(one)?, self.session.record(other)?]),
            _ => None,
        })
    }

    /// Returns the size of a quorum, if the protocol has one.
    pub(crate) fn quorum_size(&self) -> Option<usize> {
        Some(self.cluster.voting.as_ref()?.needed)
    }

    /// Returns a multiple of the longest time that a message usually takes.
    pub(crate) fn hops(&self, count: u64) -> Span {
        Span(count * self.session.usual_message_delay().0)
    }

    pub(crate) fn is_proposal(&self, message: Message<'_>) -> bool {
        (self.session.facts().proposal)(message.detail).is_some()
    }

    /// Returns whether an address belongs to a node that has never been Byzantine.
    pub(crate) fn is_correct(&self, node: Address) -> bool {
        node.is_node() && self.session.oracles().truth().was_never_byzantine(node)
    }

    pub(crate) fn is_target(&self, node: Address) -> bool {
        self.fault.targets.contains(&node)
    }

    pub(crate) fn is_at_correct_node(&self, record: &Record) -> bool {
        record.who.is_some_and(|node| self.is_correct(node))
    }

    pub(crate) fn is_at_target(&self, record: &Record) -> bool {
        record.who.is_some_and(|node| self.is_target(node))
    }

    pub(crate) fn is_at_peer(&self, record: &Record) -> bool {
        record.who.is_some_and(|node| node.is_node() && !self.is_target(node))
    }

    /// Returns whether a node is neither crashed nor paused at a time.
    pub(crate) fn is_running(&self, node: Address, at: Instant) -> bool {
        self.session
            .process_changes()
            .filter(|change| change.node == node && change.at <= at)
            .last()
            .is_none_or(|change| change.state == ProcessState::Up)
    }

    /// Returns whether a node does not run at any time in a period.
    pub(crate) fn is_down_during(&self, node: Address, start: Instant, end: Instant) -> bool {
        if self.is_running(node, start) {
            return false;
        }
        let mut changes = self.session.process_changes();
        !changes.any(|change| change.node == node && start < change.at && change.at <= end)
    }

    /// Returns the targets if none of their messages gets out between two records, or else nothing.
    pub(crate) fn silent_targets(&self, first: &Record, last: &Record) -> Vec<Address> {
        let mut deliveries = self.all().after(first).up_to(last).delivered();
        if deliveries.any(|message| self.is_target(message.from) && !self.is_target(message.to)) {
            return Vec::new();
        }
        distinct(self.fault.targets.iter().copied())
    }
}

// Constructors of key events. Those that return an `Option` need a record at a node or a client.
//
// `event` is the plain one. Use `event_at_send` to place an event at a message's departure,
// `event_showing` if the screen must show that message, and `event_with_causes` if it must show
// the messages that led to a record.
impl Trace<'_> {
    /// Returns an event with the time, the node and the topic of a record.
    pub(crate) fn event(&self, record: &Record, fact: Fact) -> Option<KeyEvent> {
        Some(KeyEvent {
            evidence: Evidence::of(record),
            at: record.at,
            node: record.who?,
            topic: self.topic(record),
            shown: Vec::new(),
            fact,
        })
    }

    /// Returns an event at the time that a message is sent, so that it appears during the flight.
    pub(crate) fn event_at_send(&self, message: Message<'_>, fact: Fact) -> Option<KeyEvent> {
        self.event(self.session.record(message.send_id())?, fact)
    }

    /// Returns an event about the sender of a message, for which the screen shows that message.
    pub(crate) fn event_showing(&self, message: Message<'_>, fact: Fact) -> KeyEvent {
        KeyEvent {
            evidence: Evidence::of(message.record),
            at: message.record.at,
            node: message.from,
            topic: topics::of(self.session, message.send_id()),
            shown: vec![message.send_id()],
            fact,
        }
    }

    /// Returns an event for which the screen shows the last messages that led to it.
    pub(crate) fn event_with_causes(&self, record: &Record, fact: Fact) -> Option<KeyEvent> {
        let mut event = self.event(record, fact)?;
        let causes = std::iter::successors(self.trigger(record), |message| {
            self.trigger(self.session.record(message.send_id())?)
        });
        event.shown = causes.take(CAUSES_MAX).map(Message::send_id).collect();
        if let Some(direct_cause) = event.shown.first() {
            event.topic = topics::of(self.session, *direct_cause);
        }
        Some(event)
    }

    /// Returns an event at the record in which a checker finds a violation.
    pub(crate) fn violation_event(&self, violation: &Finding) -> Option<KeyEvent> {
        let record = self.session.record(violation.event)?;
        self.event(record, Fact::Violates(Box::new(violation.clone())))
    }

    /// Returns an event for the first request that a client gives up on after `start`.
    pub(crate) fn next_client_timeout(&self, start: &Record) -> Option<KeyEvent> {
        for record in self.all().after(start).iter() {
            if let EventKind::Client(ClientReport::Abandoned { call, .. }) = record.what
                && let Some(request) = self.requests.get(call.into())
            {
                let after = record.at.since(request.start.at);
                return self.event(record, Fact::GivesUp { after });
            }
        }
        None
    }
}

impl KeyEvent {
    pub(super) fn with_topic(self, topic: Topic) -> KeyEvent {
        KeyEvent { topic, ..self }
    }

    pub(super) fn with_node(self, node: Address) -> KeyEvent {
        KeyEvent { node, ..self }
    }
}

impl<'a> Records<'a> {
    /// Returns the records after `start`, without `start` itself.
    pub(crate) fn after(self, start: &Record) -> Records<'a> {
        Records(&self.0[self.0.partition_point(|record| record.id <= start.id)..])
    }

    /// Returns the records up to and including `end`.
    pub(crate) fn up_to(self, end: &Record) -> Records<'a> {
        Records(&self.0[..self.0.partition_point(|record| record.id <= end.id)])
    }

    pub(crate) fn before_time(self, end: Instant) -> Records<'a> {
        Records(&self.0[..self.0.partition_point(|record| record.at < end)])
    }

    pub(crate) fn iter(self) -> impl DoubleEndedIterator<Item = &'a Record> {
        self.0.iter().copied()
    }

    /// Lists the changes of state that nodes report, such as a vote or a commit.
    pub(crate) fn protocol_events(
        self,
    ) -> impl DoubleEndedIterator<Item = (&'a Record, &'a ProtocolEvent)> {
        self.iter().filter_map(|record| match &record.what {
            EventKind::Noted(event) => Some((record, event)),
            _ => None,
        })
    }

    /// Lists the records of exactly this protocol event.
    pub(crate) fn with_event(
        self,
        wanted: ProtocolEvent,
    ) -> impl DoubleEndedIterator<Item = &'a Record> {
        self.protocol_events().filter(move |(_, event)| **event == wanted).map(|(record, _)| record)
    }

    /// Lists the records in which a node learns that consensus has committed a value.
    pub(crate) fn commits(self) -> impl DoubleEndedIterator<Item = &'a Record> {
        self.iter().filter(|record| is_commit(record))
    }

    /// Lists the records in which a replica stores a version of a key.
    pub(crate) fn stored_versions(self) -> impl Iterator<Item = (&'a Record, StoredVersion)> {
        self.protocol_events().filter_map(|(record, event)| match *event {
            ProtocolEvent::ValueStored(stored) => Some((record, stored)),
            _ => None,
        })
    }

    /// Lists the records in which a node's process enters a state.
    pub(crate) fn entering(self, state: ProcessState) -> impl Iterator<Item = &'a Record> {
        self.iter().filter(move |record| record.what == EventKind::StateChanged(state))
    }

    /// Lists the local decisions that nodes report, such as to time out or to refuse a vote.
    pub(crate) fn decisions(self) -> impl Iterator<Item = (&'a Record, DecisionKind)> {
        self.iter().filter_map(|record| {
            let (_, decision) = record.decision()?;
            Some((record, decision.kind))
        })
    }

    /// Lists the records of exactly this local decision.
    pub(crate) fn with_decision(self, wanted: DecisionKind) -> impl Iterator<Item = &'a Record> {
        self.decisions().filter(move |(_, kind)| *kind == wanted).map(|(record, _)| record)
    }

    /// Lists the decisions in which a node stops waiting for something.
    pub(crate) fn timeouts(self) -> impl Iterator<Item = (&'a Record, DecisionKind)> {
        self.decisions().filter(|(_, kind)| matches!(kind, DecisionKind::TimesOut(..)))
    }

    /// Returns whether a node becomes a candidate or the leader.
    pub(crate) fn has_election(self) -> bool {
        self.protocol_events().any(|(_, event)| match event {
            ProtocolEvent::Role { role, .. } => {
                role.is_leader_or_primary() || *role == Role::Candidate
            }
            _ => false,
        })
    }

    pub(crate) fn sent(self) -> impl DoubleEndedIterator<Item = Message<'a>> {
        self.iter()
            .filter(|record| matches!(record.what, EventKind::Sent { .. }))
            .filter_map(Message::of)
    }

    pub(crate) fn delivered(self) -> impl DoubleEndedIterator<Item = Message<'a>> {
        self.iter()
            .filter(|record| matches!(record.what, EventKind::Delivered { .. }))
            .filter_map(Message::of)
    }

    pub(crate) fn lost(self) -> impl Iterator<Item = Message<'a>> {
        self.iter()
            .filter(|record| matches!(record.what, EventKind::Dropped { .. }))
            .filter_map(Message::of)
    }
}

impl<'a> Message<'a> {
    pub(crate) fn of(record: &'a Record) -> Option<Message<'a>> {
        match &record.what {
            EventKind::Sent { to, detail } => {
                Some(Message { record, from: record.who?, to: *to, detail })
            }
            EventKind::Delivered { from, detail } | EventKind::Dropped { from, detail, .. } => {
                Some(Message { record, from: *from, to: record.who?, detail })
            }
            _ => None,
        }
    }

    /// Returns the id of the record in which it is sent.
    pub(crate) fn send_id(self) -> EventId {
        let is_send = matches!(self.record.what, EventKind::Sent { .. });
        // The first cause of a delivery or a loss is the record of the send.
        match self.record.because.first() {
            Some(send) if !is_send => send.id(),
            _ => self.record.id,
        }
    }

    /// Returns what the message means in its protocol.
    pub(crate) fn facts(self) -> MessageFacts {
        MessageFacts::of(self.detail, None)
    }

    /// Returns the operation, if it is a client's request.
    pub(crate) fn request(self) -> Option<Op> {
        self.detail.requested_op()
    }

    /// Returns the result, if it is a response to a client.
    pub(crate) fn response(self) -> Option<Outcome> {
        self.detail.answers()
    }

    /// Returns why it is dropped, if this is the record of its loss.
    pub(crate) fn drop_reason(self) -> Option<DropReason> {
        match self.record.what {
            EventKind::Dropped { why, .. } => Some(why),
            _ => None,
        }
    }

    pub(crate) fn is_write_ack(self) -> bool {
        self.response() == Some(Outcome::Written)
    }

    pub(crate) fn is_between_nodes(self) -> bool {
        self.from.is_node() && self.to.is_node()
    }

    pub(crate) fn involves(self, node: Address) -> bool {
        self.from == node || self.to == node
    }
}

/// Returns whether a node learns in this record that consensus has committed a value.
pub(super) fn is_commit(record: &Record) -> bool {
    matches!(record.what, EventKind::Noted(ProtocolEvent::Decided { .. }))
}

/// Sorts addresses, and drops duplicates.
pub(super) fn distinct(nodes: impl IntoIterator<Item = Address>) -> Vec<Address> {
    nodes.into_iter().collect::<BTreeSet<_>>().into_iter().collect()
}

/// Lists the nodes at which some records occur, sorted and without duplicates.
pub(super) fn nodes_of(records: &[&Record]) -> Vec<Address> {
    distinct(records.iter().filter_map(|record| record.who))
}

/// Lists the safety violations from a record on.
pub(super) fn violations(session: &Session, since: EventId) -> impl Iterator<Item = &Finding> {
    session
        .signals()
        .filter_map(Signal::raised)
        .filter(move |finding| finding.event >= since && finding.is_safety())
}
