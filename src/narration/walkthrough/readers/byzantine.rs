//! Finds the key events of Byzantine agreement, in which a node *equivocates*: it sends its peers
//! conflicting messages about the same instance of consensus.
//!
//! Each pattern is looked for in one instance at a time, and its function returns `None` if the trace
//! does not have it. A *correct* node has never been Byzantine. A *hop* is the longest that a message
//! usually takes.
//!
//! The entry points follow the protocols: `outvoted_lie` is for PBFT, `proven_lie` for Tendermint,
//! `certificate` for `HotStuff`, and `outvoted_traitor` and `split_order` for the Byzantine generals.
//! `fork` and `deadlock` show the harm that Byzantine nodes can do, and `agreement` is for a
//! comparison of two runs. Below them, `Instance` has the queries that they share.

use std::collections::BTreeMap;

use super::failover::timeout_fact;
use crate::lab::assessment::Sign;
use crate::narration::shots::Topic;
use crate::narration::walkthrough::fact::Side;
use crate::narration::walkthrough::trace::{
    Message, Records, Trace, distinct, is_commit, nodes_of,
};
use crate::narration::walkthrough::verdict::STOPPED_AFTER;
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::protocols::message_facts::Tally;
use crate::sim::names::Name;
use crate::sim::{DecisionKind, EventKind, ProtocolEvent, Record, Span};

/// The most time that is skipped to reach a clearer equivocation.
const SKIP_MAX: Span = Span::secs(1);
/// The most hops from a proposal to its commit, if no timeout comes between them.
const ROUND_HOPS: u64 = 8;
/// A node that commits this many hops after the first has fallen behind.
const STRAGGLER_HOPS: u64 = 2;

/// The records of one instance of consensus: a sequence number, height, view or order.
struct Instance<'a> {
    trace: &'a Trace<'a>,
    topic: Topic,
    records: Vec<&'a Record>,
}

/// Two versions of one message, each with the correct nodes that get it.
struct Equivocation<'a> {
    /// The last copy that is sent, of either version.
    last_copy: Message<'a>,
    is_proposal: bool,
    sides: [Side; 2],
}

/// A primary proposes two requests, a backup sees that the votes differ, and one gets a quorum.
pub(super) fn outvoted_lie(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    clearest_first(trace).iter().find_map(outvoted_lie_in)
}

fn outvoted_lie_in(instance: &Instance<'_>) -> Option<Vec<KeyEvent>> {
    let trace = instance.trace;
    let equivocation = instance.first_conflicting_proposal()?;
    let minority = equivocation.sides.iter().min_by_key(|side| side.receivers.len())?;

    let (mismatch, _) = instance.records().decisions().find(|(record, kind)| {
        matches!(kind, DecisionKind::SeesConflictingVote(_))
            && record.who.is_some_and(|node| minority.receivers.contains(&node))
    })?;
    let vote = trace.trigger(mismatch)?;
    let peers_value = instance.value_in(vote).filter(|value| *value != minority.value)?;
    let sees_vote = Fact::SeesOtherVote { expected: minority.value, peer: vote.from, peers_value };

    let quorum = instance.first_quorum_after(mismatch)?;
    let commit = trace.record_of(&quorum)?;
    let mut events = vec![equivocation.event(trace)?, trace.event(mismatch, sees_vote)?, quorum];

    let same_commit_at_backup = instance
        .commits_after(commit)
        .find(|later| later.who == mismatch.who && later.what == commit.what);
    if let Some(record) = same_commit_at_backup {
        events.extend(trace.event(record, Fact::CatchesUp));
    }
    Some(events)
}

/// A validator signs for two blocks, one gets a quorum, and a peer obtains both signatures.
pub(super) fn proven_lie(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    clearest_first(trace).iter().find_map(|instance| {
        let equivocation = instance.first_equivocation()?;
        let start = equivocation.last_copy.record;
        let mut events = vec![
            equivocation.event(trace)?,
            instance.first_quorum_after(start)?,
            instance.proof_after(start)?,
        ];
        events.sort_by_key(KeyEvent::record);
        Some(events)
    })
}

/// A leader proposes two blocks, can certify only one, and the replicas commit that one.
pub(super) fn certificate(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let quorum_size = trace.quorum_size()?;
    clearest_first(trace).iter().find_map(|instance| certificate_in(instance, quorum_size))
}

fn certificate_in(instance: &Instance<'_>, quorum_size: usize) -> Option<Vec<KeyEvent>> {
    let trace = instance.trace;
    let equivocation = instance.first_conflicting_proposal()?;
    let leader = equivocation.last_copy.from;

    // The leader sends the certificate with its request for the next phase's votes.
    let certificate =
        instance.records().after(equivocation.last_copy.record).sent().find(|message| {
            let requests_votes = matches!(message.facts().tally, Some(Tally::Request(_)));
            message.from == leader && requests_votes && !trace.is_proposal(*message)
        })?;
    let value = instance.value_in(certificate)?;
    let rival = equivocation.sides.iter().find(|side| side.value != value)?;

    let deliveries = instance.records().up_to(certificate.record).delivered();
    let votes =
        deliveries.filter(|vote| vote.to == leader && instance.value_in(*vote) == Some(value));
    let voters = distinct(votes.map(|vote| vote.from).chain([leader]));
    // The leader can add its own vote to those of the rival block's receivers.
    let rival_could_win = rival.receivers.len() + 1 >= quorum_size;
    if voters.len() < quorum_size || rival_could_win {
        return None;
    }

    let commits: Vec<&Record> = instance
        .commits_after(certificate.record)
        .filter(|commit| {
            trace.trigger(commit).and_then(|cause| instance.value_in(cause)) == Some(value)
        })
        .collect();
    Some(vec![
        equivocation.event(trace)?,
        trace.event(certificate.record, Fact::Certifies { value, voters, rival: rival.value })?,
        trace.event(commits.last()?, Fact::Decides { value, nodes: nodes_of(&commits) })?,
    ])
}

/// Byzantine nodes complete one quorum at one correct node, and a different one at another.
pub(super) fn fork(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    read_first_fork(trace, |instance, [first_commit, second_commit]| {
        let mut equivocations = instance.equivocations().into_iter();
        let cause = equivocations.find(|earlier| earlier.last_copy.record.id < first_commit.id)?;
        let mut events = vec![
            cause.event(instance.trace)?,
            instance.quorum_behind(first_commit)?,
            instance.quorum_behind(second_commit)?,
        ];
        events.extend(instance.proof_after(second_commit));
        Some(events)
    })
}

/// Byzantine nodes split the votes in every round, so an instance is never committed.
pub(in crate::narration::walkthrough) fn deadlock(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let last_commit = trace.all().commits().rfind(|commit| trace.is_at_correct_node(commit));
    let stalled_since = last_commit.map_or(trace.fault.onset, |commit| commit.at);
    if trace.session.clock().since(stalled_since) <= STOPPED_AFTER {
        return None;
    }
    instances(trace).iter().find_map(deadlock_in)
}

fn deadlock_in(instance: &Instance<'_>) -> Option<Vec<KeyEvent>> {
    let trace = instance.trace;
    let equivocation = instance.first_equivocation()?;
    let start = equivocation.last_copy.record;
    if instance.commits_after(start).next().is_some() {
        return None;
    }

    let mut timeouts = instance.records().after(start).timeouts();
    let (timeout, kind) = timeouts.find(|(record, _)| trace.is_at_correct_node(record))?;
    Some(vec![
        equivocation.event(trace)?,
        trace.event(timeout, timeout_fact(kind))?,
        trace.next_client_timeout(timeout)?.with_topic(instance.topic),
    ])
}

/// A traitor misreports a loyal commander's order, and the deceived lieutenant obeys the majority.
pub(super) fn outvoted_traitor(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    clearest_first(trace).iter().find_map(outvoted_traitor_in)
}

fn outvoted_traitor_in(instance: &Instance<'_>) -> Option<Vec<KeyEvent>> {
    let trace = instance.trace;
    let command = instance.records().sent().find(|message| trace.is_proposal(*message))?;
    // Skip an order that was given before the fault.
    if command.record.id <= trace.fault.injected {
        return None;
    }
    let order = instance.value_in(command)?;

    let equivocation = instance.first_equivocation()?;
    let false_report = equivocation.sides.iter().find(|side| side.value != order)?;
    let deceived = *false_report.receivers.first()?;
    let mut commits = instance.commits_after(equivocation.last_copy.record);
    let commit = commits.find(|commit| commit.who == Some(deceived))?;

    let mut events = Vec::new();
    if trace.is_correct(command.from) {
        events.extend(trace.event(command.record, Fact::Orders { order }));
    }
    events.push(equivocation.event(trace)?);
    events.push(instance.majority_behind(commit)?);
    Some(events)
}

/// The commander gives two orders, an accomplice confirms both, and two loyal lieutenants obey
/// different ones.
pub(super) fn split_order(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    read_first_fork(trace, |instance, [first_commit, second_commit]| {
        let equivocations = instance.equivocations();
        let [first, second, ..] = equivocations.as_slice() else { return None };
        Some(vec![
            first.event(instance.trace)?,
            second.event(instance.trace)?,
            instance.majority_behind(first_commit)?,
            instance.majority_behind(second_commit)?,
        ])
    })
}

/// Correct nodes do not disagree despite an equivocation, if possible in the `preferred` topic.
pub(super) fn agreement(trace: &Trace<'_>, preferred: Topic) -> Option<KeyEvent> {
    let mut instances = instances(trace);
    // `false` sorts first: prefer an instance with an equivocation, then one with a conflicting
    // proposal, and then the preferred topic.
    instances.sort_by_cached_key(|instance| {
        let equivocations = instance.equivocations();
        let has_proposal = equivocations.iter().any(|equivocation| equivocation.is_proposal);
        (equivocations.is_empty(), !has_proposal, instance.topic != preferred)
    });
    instances.iter().find_map(agreement_in)
}

fn agreement_in(instance: &Instance<'_>) -> Option<KeyEvent> {
    let trace = instance.trace;
    let equivocation = instance.first_equivocation()?;
    let Message { record: start, from: byzantine, .. } = equivocation.last_copy;
    let first_commit = instance.commits_after(start).next()?;

    // A later commit is that of a new leader, and by then the equivocation is off the screen.
    let round_end = start.at + trace.hops(ROUND_HOPS);
    if equivocation.is_proposal && first_commit.at > round_end && trace.cluster.voting.is_some() {
        let last_of_round = instance.records().iter().rfind(|record| record.at <= round_end)?;
        return trace.event(last_of_round, Fact::DecideNeither { byzantine });
    }

    // By the time that a straggler commits, the others have forgotten the instance.
    let end = first_commit.at + trace.hops(STRAGGLER_HOPS);
    let commits: Vec<&Record> =
        instance.commits_after(start).filter(|commit| commit.at <= end).collect();
    let nodes = nodes_of(&commits);
    if nodes.len() < 2 {
        return None;
    }
    trace.event(commits.last()?, Fact::Agree { nodes, byzantine })
}

fn instances<'a>(trace: &'a Trace<'a>) -> Vec<Instance<'a>> {
    let mut by_topic: BTreeMap<Topic, Vec<&Record>> = BTreeMap::new();
    for record in trace.all().iter() {
        if let topic @ Topic::Instance(..) = trace.topic(record) {
            by_topic.entry(topic).or_default().push(record);
        }
    }
    by_topic.into_iter().map(|(topic, records)| Instance { trace, topic, records }).collect()
}

/// Lists the instances, starting with those whose equivocation is easiest to understand: an early
/// one about a proposal, and best one in which both values are writes.
fn clearest_first<'a>(trace: &'a Trace<'a>) -> Vec<Instance<'a>> {
    let deadline = trace.fault.onset + SKIP_MAX;
    let mut instances = instances(trace);
    // The key is the number of the two values that are not writes. Other instances come last.
    instances.sort_by_cached_key(|instance| match instance.first_equivocation() {
        Some(first) if first.is_proposal && first.last_copy.record.at < deadline => {
            first.sides.iter().filter(|side| !matches!(side.value, Name::Value(_))).count()
        }
        _ => usize::MAX,
    });
    instances
}

/// Calls `read` with each pair of conflicting commits in one instance, until it finds its events.
fn read_first_fork(
    trace: &Trace<'_>,
    read: fn(&Instance<'_>, [&Record; 2]) -> Option<Vec<KeyEvent>>,
) -> Option<Vec<KeyEvent>> {
    let instances = instances(trace);
    trace.conflicts().find_map(|[first, second]| {
        let topic = trace.topic(first);
        if !is_commit(first) || !is_commit(second) || trace.topic(second) != topic {
            return None;
        }
        let instance = instances.iter().find(|instance| instance.topic == topic)?;
        read(instance, [first, second])
    })
}

impl Equivocation<'_> {
    fn event(&self, trace: &Trace<'_>) -> Option<KeyEvent> {
        let vote = if self.is_proposal { None } else { Some(self.last_copy.detail.kind.name) };
        trace.event(self.last_copy.record, Fact::Equivocates { vote, sides: self.sides.clone() })
    }
}

impl Instance<'_> {
    fn records(&self) -> Records<'_> {
        Records(&self.records)
    }

    /// Returns the value, block or order that a message carries.
    fn value_in(&self, message: Message<'_>) -> Option<Name> {
        self.trace.session.carried(message.send_id())
    }

    fn first_equivocation(&self) -> Option<Equivocation<'_>> {
        self.equivocations().into_iter().next()
    }

    fn first_conflicting_proposal(&self) -> Option<Equivocation<'_>> {
        self.equivocations().into_iter().find(|equivocation| equivocation.is_proposal)
    }

    /// Lists the equivocations since the fault, oldest first.
    fn equivocations(&self) -> Vec<Equivocation<'_>> {
        // Group the copies of each Byzantine broadcast, and keep the first copy for each receiver.
        let mut broadcasts: BTreeMap<_, Vec<Message<'_>>> = BTreeMap::new();
        for message in self.records().sent() {
            let Message { record, from, to, detail } = message;
            let is_after_fault = record.id > self.trace.fault.injected;
            if !is_after_fault || self.trace.is_correct(from) || !self.trace.is_correct(to) {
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
    fn commits_after(&self, start: &Record) -> impl Iterator<Item = &Record> {
        self.records().after(start).commits().filter(|commit| self.trace.is_at_correct_node(commit))
    }

    fn first_quorum_after(&self, start: &Record) -> Option<KeyEvent> {
        self.commits_after(start).find_map(|commit| self.quorum_behind(commit))
    }

    /// Returns an event that names the matching votes on which a commit rests.
    fn quorum_behind(&self, commit: &Record) -> Option<KeyEvent> {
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
    fn proof_after(&self, start: &Record) -> Option<KeyEvent> {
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
    fn majority_behind(&self, commit: &Record) -> Option<KeyEvent> {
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
        if !has_one_order_per_peer || !is_two_way_choice || !obeys_majority {
            return None;
        }
        self.trace.event(commit, Fact::CountsOrders { attack, retreat })
    }
}

fn is_vote(message: Message<'_>) -> bool {
    matches!(message.facts().tally, Some(Tally::Broadcast { .. }))
}
