//! The records since a fault, and the questions that all readers ask of them.

use std::collections::BTreeSet;

use super::requests::Requests;
use super::{Fact, KeyEvent};
use crate::lab::Session;
use crate::lab::assessment::{AssessedFault, Assessment, Cluster, Evidence};
use crate::lab::trace_queries::topics;
use crate::narration::shots::Topic;
use crate::oracles::{Finding, Signal};
use crate::protocols::message_facts::MessageFacts;
use crate::sim::{
    Address, ClientReport, DecisionKind, EventId, EventKind, FaultId, Instant, MessageSummary,
    ProcessState, ProtocolEvent, Record, Role,
};

/// The number of records before the fault that are kept, for what was under way at the time.
const EARLIER_RECORDS: u32 = 2_000;
/// The most messages that are shown on the way to an event.
const PROMPTS_MAX: usize = 3;

pub(super) struct Trace<'a> {
    pub session: &'a Session,
    pub fault: AssessedFault,
    /// The cluster at the end of the trace.
    pub cluster: Cluster,
    pub requests: Requests<'a>,
    pub has_rival: bool,
    records: Vec<&'a Record>,
}

/// Consecutive records, or some of them.
#[derive(Clone, Copy)]
pub(super) struct Records<'a>(pub &'a [&'a Record]);

/// A message in the record of its sending, its arrival or its loss.
#[derive(Clone, Copy)]
pub(super) struct Message<'a> {
    pub record: &'a Record,
    pub from: Address,
    pub to: Address,
    pub detail: &'a MessageSummary,
}

impl<'a> Message<'a> {
    pub fn of(record: &'a Record) -> Option<Message<'a>> {
        let (from, to, detail) = match &record.what {
            EventKind::Sent { to, detail } => (record.who?, *to, detail),
            EventKind::Delivered { from, detail } | EventKind::Withheld { from, detail, .. } => {
                (*from, record.who?, detail)
            }
            _ => return None,
        };
        Some(Message { record, from, to, detail })
    }

    pub fn facts(self) -> MessageFacts {
        MessageFacts::of(self.detail, None)
    }

    pub fn is_between_nodes(self) -> bool {
        self.from.is_node() && self.to.is_node()
    }

    /// Returns the record of its sending.
    pub fn sent(self) -> EventId {
        match (&self.record.what, self.record.because.first()) {
            (EventKind::Sent { .. }, _) | (_, None) => self.record.id,
            (_, Some(cause)) => cause.id(),
        }
    }
}

impl<'a> Records<'a> {
    pub fn after(self, record: &Record) -> Records<'a> {
        Records(&self.0[self.0.partition_point(|it| it.id <= record.id)..])
    }

    pub fn up_to(self, record: &Record) -> Records<'a> {
        Records(&self.0[..self.0.partition_point(|it| it.id <= record.id)])
    }

    pub fn iter(self) -> impl DoubleEndedIterator<Item = &'a Record> {
        self.0.iter().copied()
    }

    pub fn notes(self) -> impl DoubleEndedIterator<Item = (&'a Record, &'a ProtocolEvent)> {
        self.iter().filter_map(|it| match &it.what {
            EventKind::Noted(note) => Some((it, note)),
            _ => None,
        })
    }

    /// Lists the records of exactly this event.
    pub fn noting(self, event: ProtocolEvent) -> impl DoubleEndedIterator<Item = &'a Record> {
        self.notes().filter(move |it| *it.1 == event).map(|it| it.0)
    }

    pub fn decisions(self) -> impl Iterator<Item = (&'a Record, DecisionKind)> {
        self.iter().filter_map(|it| Some((it, it.decision()?.1.kind)))
    }

    /// Returns whether a node stands for election or begins to lead.
    pub fn has_election(self) -> bool {
        self.notes().any(|(_, note)| {
            matches!(note, ProtocolEvent::Role { role, .. } if role.is_alone() || *role == Role::Candidate)
        })
    }

    pub fn sent(self) -> impl DoubleEndedIterator<Item = Message<'a>> {
        self.iter().filter(|it| matches!(it.what, EventKind::Sent { .. })).filter_map(Message::of)
    }

    pub fn arrived(self) -> impl DoubleEndedIterator<Item = Message<'a>> {
        self.iter()
            .filter(|it| matches!(it.what, EventKind::Delivered { .. }))
            .filter_map(Message::of)
    }

    pub fn lost(self) -> impl Iterator<Item = Message<'a>> {
        self.iter()
            .filter(|it| matches!(it.what, EventKind::Withheld { .. }))
            .filter_map(Message::of)
    }
}

/// Sorts addresses, and drops duplicates.
pub(super) fn distinct(nodes: impl IntoIterator<Item = Address>) -> Vec<Address> {
    nodes.into_iter().collect::<BTreeSet<_>>().into_iter().collect()
}

/// Lists the safety violations from a record on.
pub(super) fn violations(session: &Session, since: EventId) -> impl Iterator<Item = &Finding> {
    session
        .signals()
        .filter_map(Signal::raised)
        .filter(move |it| it.event >= since && it.is_safety())
}

impl KeyEvent {
    pub(super) fn about(self, topic: Topic) -> KeyEvent {
        KeyEvent { topic, ..self }
    }

    pub(super) fn by(self, who: Address) -> KeyEvent {
        KeyEvent { who, ..self }
    }
}

impl<'a> Trace<'a> {
    pub fn of(session: &'a Session, id: FaultId) -> Option<Trace<'a>> {
        let run = Assessment::of(session);
        let fault = run.faults.iter().find(|it| it.fault.id == id)?.clone();
        session.record(fault.injected)?;
        let ids = fault.injected.0.saturating_sub(EARLIER_RECORDS)..session.next_record().0;
        let records: Vec<&Record> = ids.filter_map(|id| session.record(EventId(id))).collect();
        let requests = Requests::of(&records);
        let has_rival = run.has_rival(&fault);
        Some(Trace { session, fault, cluster: run.cluster, requests, has_rival, records })
    }

    /// Returns the records since the fault, with those shortly before it.
    pub fn all(&self) -> Records<'_> {
        Records(&self.records)
    }

    pub fn since_fault(&self) -> Records<'_> {
        let is_earlier = |it: &&Record| it.id < self.fault.injected || it.at < self.fault.onset;
        Records(&self.records[self.records.partition_point(is_earlier)..])
    }

    pub fn topic(&self, record: &Record) -> Topic {
        match record.decision().and_then(|it| it.1.request) {
            Some((client, serial)) => Topic::Request(client, serial),
            None => topics::of(self.session, record.id),
        }
    }

    /// Lists all records that have the topic of this one.
    pub fn thread(&self, record: &Record) -> Vec<&Record> {
        let topic = self.topic(record);
        self.all().iter().filter(|it| self.topic(it) == topic).collect()
    }

    /// Returns the message that a node was handling in a record.
    pub fn trigger(&self, record: &Record) -> Option<Message<'a>> {
        Message::of(topics::trigger(self.session, record.id)?)
    }

    /// Returns an event at the sending of a message, so that it is told while the message travels.
    pub fn sending(&self, message: Message<'_>, fact: Fact) -> Option<KeyEvent> {
        self.event(self.session.record(message.sent())?, fact)
    }

    pub fn violations(&self) -> impl Iterator<Item = &'a Finding> + use<'a> {
        violations(self.session, self.fault.injected)
    }

    /// Lists the violations that consist of two records which contradict each other.
    pub fn conflicts(&self) -> impl Iterator<Item = [&'a Record; 2]> {
        self.violations().filter_map(|it| match it.evidence[..] {
            [one, other] => Some([self.session.record(one)?, self.session.record(other)?]),
            _ => None,
        })
    }

    /// Returns whether a node has never been Byzantine.
    pub fn is_correct(&self, node: Address) -> bool {
        node.is_node() && self.session.panel().truth().knows(node)
    }

    pub fn event(&self, record: &Record, fact: Fact) -> Option<KeyEvent> {
        Some(KeyEvent {
            evidence: Evidence::of(record),
            at: record.at,
            who: record.who?,
            topic: self.topic(record),
            shown: Vec::new(),
            fact,
        })
    }

    /// Returns an event in the record of a message, which the stage then shows.
    pub fn showing(&self, message: Message<'_>, fact: Fact) -> KeyEvent {
        let Message { record, from, .. } = message;
        KeyEvent {
            evidence: Evidence::of(record),
            at: record.at,
            who: from,
            topic: topics::of(self.session, message.sent()),
            shown: vec![message.sent()],
            fact,
        }
    }

    /// Returns an event for which the stage shows the last messages that led to it.
    pub fn prompted(&self, record: &Record, fact: Fact) -> Option<KeyEvent> {
        let mut event = self.event(record, fact)?;
        let prompts = std::iter::successors(self.trigger(record), |message| {
            self.trigger(self.session.record(message.sent())?)
        });
        event.shown = prompts.take(PROMPTS_MAX).map(Message::sent).collect();
        if let Some(last) = event.shown.first() {
            event.topic = topics::of(self.session, *last);
        }
        Some(event)
    }

    pub fn is_target(&self, node: Address) -> bool {
        self.fault.targets.contains(&node)
    }

    /// Returns whether a record is that of a node which the fault has not hit.
    pub fn is_at_peer(&self, record: &Record) -> bool {
        record.who.is_some_and(|who| who.is_node() && !self.is_target(who))
    }

    /// Returns whether a node is neither crashed nor paused at a time.
    pub fn is_running(&self, node: Address, at: Instant) -> bool {
        let changes =
            self.session.process_changes().filter(|(time, who, _)| *who == node && *time <= at);
        changes.last().is_none_or(|(_, _, state)| state == ProcessState::Up)
    }

    /// Returns whether a node does not run at any time in a period.
    pub fn is_down_during(&self, node: Address, start: Instant, end: Instant) -> bool {
        let mut changes = self.session.process_changes().filter(|(_, who, _)| *who == node);
        !self.is_running(node, start) && !changes.any(|(at, ..)| at > start && at <= end)
    }

    /// Returns the fault's nodes if no message of theirs arrives between two records.
    pub fn silent_targets(&self, first: &Record, last: &Record) -> Vec<Address> {
        let mut arrivals = self.all().after(first).up_to(last).arrived();
        let is_heard =
            arrivals.any(|message| self.is_target(message.from) && !self.is_target(message.to));
        if is_heard { Vec::new() } else { distinct(self.fault.targets.iter().copied()) }
    }

    /// Finds the first request that a client gives up after a record, and how long that has waited.
    pub fn given_up(&self, after: &Record) -> Option<(&Record, Fact)> {
        self.all().after(after).iter().find_map(|record| {
            let EventKind::Client(ClientReport::GaveUp { call, .. }) = record.what else {
                return None;
            };
            let called = self.requests.get(call.into())?.called;
            Some((record, Fact::GivesUp { after: record.at.since(called.at) }))
        })
    }
}
