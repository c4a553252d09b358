//! Finds the messages that a fault *affects*: those that it drops, delays or alters.
//!
//! Most walkthroughs of a fault start with such a message, as in "n1's heartbeat to n2 is lost".
//! `affected_messages` lists them all. `leading_to_violation` picks the one that explains a
//! violation. `decided_anyway` and `harmless_false_message` follow one that does no harm.

use std::collections::BTreeMap;

use faultlab_lab::assessment::FaultEffect;
use faultlab_lab::session::conflicts::claim;
use faultlab_lab::trace_queries::exchanges;
use faultlab_protocols::oracles::Finding;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, DropReason, EventId, EventKind, ProtocolEvent, Record};
use itertools::Itertools;

use super::CANDIDATES_MAX;
use crate::narration::walkthrough::fact::Harm;
use crate::narration::walkthrough::trace::{Message, Trace};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// A message is late if it takes more than this many times as long as the slowest usual one.
const LATE_HOPS: u64 = 2;
/// The most affected messages whose topic is looked up in one search.
pub(super) const AFFECTED_MAX: usize = 300;

#[derive(Clone, Copy)]
pub(super) struct AffectedMessage<'a> {
    pub message: Message<'a>,
    pub harm: Harm,
}

/// The first message in which a node states a value for an instance of consensus.
struct FirstClaim {
    receiver: Address,
    send_id: EventId,
    value: u64,
}

/// The first claims, by sender, kind of message and instance.
type FirstClaims = BTreeMap<(Address, &'static str, Vec<u64>), FirstClaim>;

impl AffectedMessage<'_> {
    /// Returns what the message is about, such as a request or an instance of agreement.
    pub(crate) fn topic(self, trace: &Trace<'_>) -> Topic {
        trace.topic(self.message.record)
    }

    pub(crate) fn event(self, trace: &Trace<'_>) -> KeyEvent {
        let Message { from, to, .. } = self.message;
        let fact = Fact::AffectsMessage { sent: self.message.send_id(), from, to, harm: self.harm };
        trace.event_showing(self.message, fact)
    }
}

/// Lists the affected messages of nodes and clients, oldest first.
pub(super) fn affected_messages<'a>(
    trace: &'a Trace<'_>,
) -> impl Iterator<Item = AffectedMessage<'a>> {
    let mut messages = trace
        .since_fault()
        .iter()
        .filter_map(Message::of)
        .filter(|message| message.from != message.to && !is_health_check(*message));
    let mut first_claims = FirstClaims::new();
    std::iter::from_fn(move || {
        for message in messages.by_ref() {
            if let Some(harm) = harm(trace, message, &mut first_claims) {
                return Some(AffectedMessage { message, harm });
            }
        }
        None
    })
}

fn is_health_check(message: Message<'_>) -> bool {
    matches!(message.from, Address::Monitor(_)) || matches!(message.to, Address::Monitor(_))
}

/// Returns what the fault does to a message in this record, if anything.
///
/// A message has one record for its sending, and one for its delivery or loss. Each kind of harm is
/// detected in only one of them.
fn harm(trace: &Trace<'_>, message: Message<'_>, first_claims: &mut FirstClaims) -> Option<Harm> {
    use FaultEffect as E;
    let fault_id = trace.fault.fault.id;
    // A target is a node that the fault was injected into.
    let is_inbound = trace.is_target(message.to);
    let is_outbound = trace.is_target(message.from);
    match (&message.record.what, trace.fault.effect) {
        (EventKind::Dropped { why: DropReason::Fault(id), .. }, _) if *id == fault_id => {
            Some(if trace.fault.is_partition() { Harm::Partitioned } else { Harm::Dropped })
        }
        (EventKind::Dropped { why: DropReason::Down, .. }, E::NodesDown) if is_inbound => {
            Some(Harm::ReceiverDown)
        }
        (EventKind::Sent { .. }, E::Paused)
            if is_inbound && !trace.is_running(message.to, message.record.at) =>
        {
            Some(Harm::ReceiverPaused)
        }
        (EventKind::Delivered { .. }, E::DelayedMessages | E::DelayedRequests)
            if is_inbound || is_outbound =>
        {
            let latency = message.record.at.since(trace.session.record(message.send_id())?.at);
            (latency > trace.hops(LATE_HOPS)).then_some(Harm::Late(latency))
        }
        (EventKind::Delivered { .. }, E::ConflictingMessages) if is_outbound => {
            contradiction(trace, message, first_claims)
        }
        (EventKind::Sent { .. }, E::FalseMessages | E::CorruptData | E::StaleData) => {
            let mut forgers = exchanges::forgers(trace.session, message.send_id(), message.to);
            forgers.any(|id| id == fault_id).then_some(Harm::Altered)
        }
        _ => None,
    }
}

/// Compares a message with its sender's first claim about the same instance. If there is none, the
/// message becomes that claim.
fn contradiction(
    trace: &Trace<'_>,
    message: Message<'_>,
    first_claims: &mut FirstClaims,
) -> Option<Harm> {
    let (instance, value) = claim(trace.session.facts(), message.detail)?;
    let first = first_claims
        .entry((message.from, message.detail.kind.name, instance))
        .or_insert(FirstClaim { receiver: message.to, send_id: message.send_id(), value });
    // An equivocation needs two different values and two different receivers.
    if first.value == value || first.receiver == message.to {
        return None;
    }
    Some(Harm::Contradicts { other: first.receiver, sent: first.send_id })
}

/// The fault affects a message of one instance of agreement, which a healthy node still commits.
pub(super) fn decided_anyway(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let candidates = affected_messages(trace)
        .take(AFFECTED_MAX)
        .filter(|affected| matches!(affected.topic(trace), Topic::Instance(..)));
    candidates.take(CANDIDATES_MAX).find_map(|affected| {
        let topic = affected.topic(trace);
        let mut commits = peer_commits_after(trace, affected.message.record);
        let commit = commits.find(|commit| trace.topic(commit) == topic)?;
        let without = trace.silent_targets(trace.with_same_topic(commit).first()?, commit);
        Some(vec![affected.event(trace), trace.event(commit, Fact::DecidesAnyway { without })?])
    })
}

/// A node sends a peer a false message, which the peer may reject, and the cluster still commits.
pub(super) fn harmless_false_message(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let affected = affected_messages(trace).find(|affected| affected.message.is_between_nodes())?;
    let mut events = vec![affected.event(trace)];
    let mut last_record = affected.message.record;
    if let Some(rejection) = rejection_of(trace, affected.message) {
        let sender = affected.message.from;
        events.extend(trace.event_with_causes(rejection, Fact::RejectsFalseMessage { sender }));
        last_record = rejection;
    }

    let topic = affected.topic(trace);
    let commit = peer_commits_after(trace, last_record)
        .find(|commit| trace.topic(commit) == topic)
        .or_else(|| peer_commits_after(trace, last_record).next())?;
    events.extend(trace.event(commit, Fact::DecidesAnyway { without: Vec::new() }));
    Some(events)
}

/// Returns the record in which the receiver rejects a message, or accuses its sender.
fn rejection_of<'a>(trace: &'a Trace<'_>, message: Message<'_>) -> Option<&'a Record> {
    trace.all().after(message.record).protocol_events().find_map(|(record, event)| {
        let blamed = match *event {
            ProtocolEvent::Contained { from, .. } => from,
            ProtocolEvent::Accuses { culprit, .. } => culprit,
            _ => return None,
        };
        let is_about_message =
            blamed == message.from && trace.trigger(record)?.send_id() == message.send_id();
        is_about_message.then_some(record)
    })
}

/// Lists the records after `start` in which a node that the fault does not target commits.
fn peer_commits_after<'a>(
    trace: &'a Trace<'_>,
    start: &Record,
) -> impl Iterator<Item = &'a Record> {
    trace.all().after(start).commits().filter(|commit| trace.is_at_peer(commit))
}

/// The fault affects a message of a topic that a violation is about, and a node may time out.
pub(super) fn leading_to_violation(
    trace: &Trace<'_>,
    violation: &Finding,
) -> Option<Vec<KeyEvent>> {
    let end = trace.session.record(violation.event)?;
    let evidence = violation.evidence.iter().filter_map(|id| trace.session.record(*id));
    let mut topics: Vec<Topic> = evidence.map(|record| trace.topic(record)).collect();
    topics.push(trace.topic(end));
    topics.retain(|topic| *topic != Topic::Background);

    let mut candidates = affected_messages(trace)
        .take_while(|affected| affected.message.record.id < end.id)
        .filter(|affected| topics.contains(&affected.topic(trace)));
    // A partition affects both directions, but the isolated side misses the most. So prefer a
    // message to a target.
    let cause = if trace.fault.is_partition() {
        candidates.take(CANDIDATES_MAX).find_or_first(|other| trace.is_target(other.message.to))?
    } else {
        candidates.next()?
    };

    let mut events = vec![cause.event(trace)];
    let topic = events[0].topic;
    let mut timeouts = trace.all().after(cause.message.record).up_to(end).timeouts();
    if let Some((timeout, kind)) = timeouts.find(|(record, _)| trace.topic(record) == topic) {
        events.extend(trace.event(timeout, Fact::Decision(kind)));
    }
    Some(events)
}
