//! Queries on one instance of Byzantine agreement, such as height 7: which node has sent
//! conflicting messages, and on which votes each commit rests. `byzantine` builds its key events
//! from them.
//!
//! A *correct* node has never been Byzantine.

use std::collections::BTreeMap;

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::facts::Sign;
use faultlab_protocols::protocols::message_facts::Tally;
use faultlab_sim::names::Name;
use faultlab_sim::{EventKind, ProtocolEvent, Record};

use crate::narration::walkthrough::fact::Side;
use crate::narration::walkthrough::trace::{Message, Records, Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// The records of one instance of consensus: a sequence number, height, view or order.
pub(super) struct Instance<'a> {
    pub trace: &'a Trace<'a>,
    pub topic: Topic,
    records: Vec<&'a Record>,
}

/// Two versions of one message, each with the correct nodes that get it.
pub(super) struct Equivocation<'a> {
    /// The last copy that is sent, of either version.
    pub last_copy: Message<'a>,
    pub is_proposal: bool,
    pub sides: [Side; 2],
}

/// Groups the records of a trace by their instance.
pub(super) fn instances<'a>(trace: &'a Trace<'a>) -> Vec<Instance<'a>> {
    let mut by_topic: BTreeMap<Topic, Vec<&Record>> = BTreeMap::new();
    for record in trace.all().iter() {
        if let topic @ Topic::Instance(..) = trace.topic(record) {
            by_topic.entry(topic).or_default().push(record);
        }
    }
    by_topic.into_iter().map(|(topic, records)| Instance { trace, topic, records }).collect()
}

impl Equivocation<'_> {
    pub(crate) fn event(&self, trace: &Trace<'_>) -> Option<KeyEvent> {
        let vote = if self.is_proposal { None } else { Some(self.last_copy.detail.kind.name) };
        trace.event(self.last_copy.record, Fact::Equivocates { vote, sides: self.sides.clone() })
    }
}

impl Instance<'_> {
    pub(crate) fn records(&self) -> Records<'_> {
        Records(&self.records)
    }

    /// Returns the value, block or order that a message carries.
    pub(crate) fn value_in(&self, message: Message<'_>) -> Option<Name> {
        self.trace.session.carried(message.send_id())
    }

    pub(crate) fn first_equivocation(&self) -> Option<Equivocation<'_>> {
        self.equivocations().into_iter().next()
    }

    pub(crate) fn first_conflicting_proposal(&self) -> Option<Equivocation<'_>> {
        self.equivocations().into_iter().find(|equivocation| equivocation.is_proposal)
    }

    /// Lists the equivocations since the fault, oldest first.
    pub(crate) fn equivocations(&self) -> Vec<Equivocation<'_>> {
        // Group the copies of each Byzantine broadcast, and keep the first copy for each receiver.
        let mut broadcasts: BTreeMap<_, Vec<Message<'_>>> = BTreeMap::new();
        for message in self.records().sent() {
            let Message { record, from, to, detail } = message;
            let is_after_fault = record.id > self.trace.fault.injected;
            let is_byzantine_to_correct = !self.trace.is_correct(from) && self.trace.is_correct(to);
            if !is_after_fault || !is_byzantine_to_correct {
                continue;
            }
            let Some(claim) = message.facts().claim else { continue };
            let key = (from, detail.kind.name, &detail.values[..claim.instance_fields]);
            let copies = broadcasts.entry(key).or_default();
            if copies.iter().all(|copy| copy.to != to) {
                copies.push(message);
            }
        }

        let mut equivocations: Vec<Equivocation<'_>> =
            broadcasts.values().filter_map(|copies| self.equivocation_in(copies)).collect();
        equivocations.sort_by_key(|equivocation| equivocation.last_copy.record.id);
        equivocations
    }

    /// Returns `None` if all copies of a broadcast carry the same value.
    fn equivocation_in<'m>(&self, copies: &[Message<'m>]) -> Option<Equivocation<'m>> {
        let first_value = self.value_in(*copies.first()?)?;
        let mut values = copies.iter().filter_map(|copy| self.value_in(*copy));
        let other_value = values.find(|value| *value != first_value)?;

        let sides = [first_value, other_value].map(|value| {
            let matching = copies.iter().filter(|copy| self.value_in(**copy) == Some(value));
            Side { value, receivers: distinct(matching.map(|copy| copy.to)) }
        });
        let last_copy = *copies.last()?;
        Some(Equivocation { last_copy, is_proposal: self.trace.is_proposal(last_copy), sides })
    }

    /// Lists the records after `start` in which a correct node commits.
    pub(crate) fn commits_after(&self, start: &Record) -> impl Iterator<Item = &Record> {
        self.records().after(start).commits().filter(|commit| self.trace.is_at_correct_node(commit))
    }

    pub(crate) fn first_quorum_after(&self, start: &Record) -> Option<KeyEvent> {
        self.commits_after(start).find_map(|commit| self.quorum_behind(commit))
    }

    /// Returns an event that names the matching votes on which a commit rests.
    pub(crate) fn quorum_behind(&self, commit: &Record) -> Option<KeyEvent> {
        let node = commit.who?;
        let quorum_size = self.trace.quorum_size()?;
        let votes = self.second_phase_votes(commit)?;
        votes.iter().find_map(|vote| {
            let matching = votes.iter().filter(|other| other.detail.values == vote.detail.values);
            let mut voters = distinct(matching.map(|other| other.from));
            if voters.len() < quorum_size {
                return None;
            }
            // If the other nodes' votes are a quorum by themselves, name only those.
            if voters.len() > quorum_size {
                voters.retain(|voter| *voter != node);
            }
            let value = self.value_in(*vote)?;
            self.trace
                .event(commit, Fact::CountsQuorum { vote: vote.detail.kind.name, value, voters })
        })
    }

    /// Lists the votes after the first phase that a node has counted by the time that it commits.
    fn second_phase_votes(&self, commit: &Record) -> Option<Vec<Message<'_>>> {
        let node = commit.who?;
        let first_phase = self.records().sent().find(|message| is_vote(*message))?.detail.kind.name;

        let received = self.records().up_to(commit).delivered().filter(|vote| vote.to == node);
        // A node counts its own vote at once, but sends it only after a write to its disk.
        let synced_at = commit.at + self.trace.session.usual_message_delay();
        let cast =
            self.records().sent().filter(|vote| vote.from == node && vote.record.at <= synced_at);

        let votes = received
            .chain(cast)
            .filter(|message| is_vote(*message) && message.detail.kind.name != first_phase);
        Some(votes.collect())
    }

    /// Returns an event for the first correct node that can prove an equivocation in this instance.
    pub(crate) fn proof_after(&self, start: &Record) -> Option<KeyEvent> {
        let Topic::Instance(_, number) = self.topic else { return None };
        let mut first_accusation = None;
        let mut culprits = Vec::new();
        for (record, event) in self.trace.all().after(start).protocol_events() {
            let ProtocolEvent::Accuses { culprit, slot, .. } = *event else { continue };
            if slot != number || !self.trace.is_at_correct_node(record) {
                continue;
            }
            // The node may accuse several others at once.
            let first = *first_accusation.get_or_insert(record);
            if record.who == first.who && record.at == first.at {
                culprits.push(culprit);
            }
        }

        let fact = Fact::Proves { culprits: distinct(culprits) };
        Some(self.trace.event(first_accusation?, fact)?.with_topic(self.topic))
    }

    /// Returns an event that counts a lieutenant's orders, if it obeys their simple majority.
    pub(crate) fn majority_behind(&self, commit: &Record) -> Option<KeyEvent> {
        let EventKind::Noted(ProtocolEvent::Decided { entry, .. }) = commit.what else {
            return None;
        };
        let lieutenant = commit.who?;
        // A lieutenant that checks signatures does not count orders, and notices no conflict.
        let mut notices = self.records().iter().filter_map(self.trace.session.facts().notices);
        if !notices.any(|notice| notice.observer == lieutenant && notice.sign == Sign::SeesConflict)
        {
            return None;
        }

        let deliveries = self.records().up_to(commit).delivered();
        let orders: Vec<Name> = deliveries
            .filter(|message| message.to == lieutenant)
            .filter_map(|message| self.value_in(message))
            .collect();
        // Competing orders to attack are numbered from 1. Count only the first as an attack, and
        // give up below if there is another, because the sentence has only two choices.
        let attack = orders.iter().filter(|order| **order == Name::Attack(1)).count();
        let retreat = orders.iter().filter(|order| !matches!(order, Name::Attack(_))).count();

        let has_one_order_per_peer = orders.len() + 1 == self.trace.cluster.desired;
        let is_two_way_choice = attack + retreat == orders.len();
        let has_attacked = entry.value != 0;
        let obeys_majority = if has_attacked { attack > retreat } else { retreat > attack };
        if has_one_order_per_peer && is_two_way_choice && obeys_majority {
            self.trace.event(commit, Fact::CountsOrders { attack, retreat })
        } else {
            None
        }
    }
}

fn is_vote(message: Message<'_>) -> bool {
    matches!(message.facts().tally, Some(Tally::Broadcast { .. }))
}
