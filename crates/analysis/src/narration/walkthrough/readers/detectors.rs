//! Finds the key events of a failure detector (SWIM or phi accrual): how the peers of a faulty
//! member come to suspect it, declare it dead, or trust it again.
//!
//! Each pattern's function returns `None` if the trace does not have it. In the trace, the event

use std::collections::BTreeSet;

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::message_facts::Purpose;
use faultlab_sim::{
    Address, Awaited, DecisionKind, DropReason, ProcessState, ProtocolEvent, Record,
};

use super::timeout_cause::cause_of_timeout;
use crate::narration::walkthrough::trace::{Records, Trace, distinct, nodes_of};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// A paused SWIM member is suspected, resumes in time, and convinces every peer that suspected it.
/// It *refutes* the suspicion by raising its incarnation number.
pub(super) fn refutation(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let member = *trace.fault.targets.first()?;
    // The only protocol-specific event that a member reports is its new incarnation.
    let mut later_events = trace.all().after(resumption(trace, member)?).protocol_events();
    let (refutation, incarnation) = later_events.find_map(|(record, event)| match *event {
        ProtocolEvent::Other(_, [incarnation, _]) if record.who == Some(member) => {
            Some((record, incarnation))
        }
        _ => None,
    })?;

    let retractions: Vec<&Record> =
        trace.all().after(refutation).with_event(ProtocolEvent::Trusts(member)).collect();
    if nodes_of(&retractions) != ever_suspecting(trace.since_fault(), member) {
        return None;
    }

    let mut events = failed_probe(trace, member, refutation)?;
    events.push(trace.event(refutation, Fact::Refutes { incarnation })?);
    events.push(trace.event(retractions.last()?, Fact::Cleared { member })?);
    with_member_topic(events, member)
}

/// A paused member is suspected, and declared dead before it resumes.
pub(super) fn eviction(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let member = *trace.fault.targets.first()?;
    let records = trace.since_fault();
    let eviction = records.with_event(ProtocolEvent::DeclaredDead(member)).next()?;
    let has_resumed = resumption(trace, member).is_some_and(|record| record.id <= eviction.id);
    if has_resumed || trace.cluster.crashed.contains(&member) {
        return None;
    }

    let mut suspicions = records.with_event(ProtocolEvent::Suspects(member));
    let suspicion = suspicions.find(|record| record.who == eviction.who)?;
    let after = eviction.at.since(suspicion.at);

    let mut events = failed_probe(trace, member, eviction)?;
    events.push(trace.event(eviction, Fact::Evicts { member, after })?);
    with_member_topic(events, member)
}

/// A crashed node's heartbeat is overdue, so *phi*, the level of suspicion, rises. It passes the
/// threshold at one peer and then at all.
pub(super) fn detection(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let member = *trace.fault.targets.iter().find(|node| trace.cluster.crashed.contains(node))?;
    let records = trace.since_fault();
    let detection = records.with_decision(DecisionKind::PhiExceeded(member)).next()?;
    let suspecting_peers = ever_suspecting(records, member).len();
    if suspecting_peers != trace.cluster.running {
        return None;
    }

    // A heartbeat that never arrives has no record. So use the observer's own second heartbeat to
    // the member since the crash: by then, a whole interval has passed.
    let second_heartbeat = records
        .up_to(detection)
        .sent()
        .filter(|message| Some(message.from) == detection.who && message.to == member)
        .nth(1)?;
    let after = detection.at.since(trace.fault.onset);
    let mut events = vec![
        trace.event(second_heartbeat.record, Fact::MissesHeartbeat { member })?,
        trace.event(detection, Fact::PhiExceeded { member, after })?,
    ];

    let mut later_suspicions = records.after(detection).with_event(ProtocolEvent::Suspects(member));
    if let Some(last) = later_suspicions.next_back() {
        events.extend(trace.event(last, Fact::AllSuspect { member, nodes: suspecting_peers }));
    }
    with_member_topic(events, member)
}

/// A node drops a request but goes on sending heartbeats, and a client gives up before any
/// suspicion.
pub(super) fn blind_spot(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let records = trace.since_fault();
    if records.protocol_events().any(|(_, event)| matches!(event, ProtocolEvent::Suspects(_))) {
        return None;
    }

    let request = records.lost().find(|message| {
        matches!(message.from, Address::Client(_))
            && message.drop_reason() == Some(DropReason::Fault(trace.fault.fault.id))
    })?;
    let member = request.to;
    let mut deliveries = records.after(request.record).delivered();
    let heartbeat = deliveries.find(|message| message.from == member && message.to.is_node())?;
    let client_timeout = trace.next_client_timeout(heartbeat.record)?;

    let topic = Topic::Member(member.node()?);
    Some(vec![
        trace.event(request.record, Fact::DropsRequest { client: request.from })?,
        trace.event(heartbeat.record, Fact::HearsHeartbeat { member })?.with_topic(topic),
        KeyEvent { fact: Fact::GivesUpUnnoticed { member }, topic, ..client_timeout },
    ])
}

/// The fault affects a member's messages, and a peer suspects it. The member may then be declared
/// dead, or be trusted again.
pub(super) fn suspected(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    if !trace.cluster.is_failure_detector {
        return None;
    }
    let mut protocol_events = trace.since_fault().protocol_events();
    let (start, member) = protocol_events.find_map(|(record, event)| match *event {
        ProtocolEvent::Suspects(member) if trace.is_target(member) && trace.is_at_peer(record) => {
            Some((record, member))
        }
        _ => None,
    })?;
    let is_running = trace.is_running(member, start.at);
    let suspicion = trace.event(start, Fact::Suspects { member, is_running })?;
    let mut events = Vec::from_iter(cause_of_timeout(trace, &suspicion));
    events.push(suspicion);

    let declares_dead = DecisionKind::timeout(Awaited::Refutation, member);
    if let Some(record) = trace.all().after(start).with_decision(declares_dead).next() {
        events.extend(trace.event(record, Fact::Decision(declares_dead)));
    } else if let Some(record) = end_of_suspicion(trace, member, start) {
        events.extend(trace.event(record, Fact::TrustsAgain { member }));
    }
    with_member_topic(events, member)
}

/// Returns the first record after `start` in which the last peer stops suspecting a member.
pub(super) fn end_of_suspicion<'a>(
    trace: &'a Trace<'_>,
    member: Address,
    start: &Record,
) -> Option<&'a Record> {
    let mut suspecting = suspecting_at(trace, member, start);
    for (record, event) in trace.all().after(start).protocol_events() {
        let has_changed = update_suspecting(&mut suspecting, member, record, event);
        if has_changed && suspecting.is_empty() {
            return Some(record);
        }
    }
    None
}

/// Returns the running peers that suspect a member at the record `end`, or have declared it dead.
pub(super) fn suspecting_at(trace: &Trace<'_>, member: Address, end: &Record) -> BTreeSet<Address> {
    let mut suspecting = BTreeSet::new();
    for (record, event) in trace.all().up_to(end).protocol_events() {
        update_suspecting(&mut suspecting, member, record, event);
    }
    suspecting.retain(|peer| trace.is_running(*peer, end.at));
    suspecting
}

/// Applies an event to the set of peers that suspect a member. Returns whether the set has changed.
fn update_suspecting(
    suspecting: &mut BTreeSet<Address>,
    member: Address,
    record: &Record,
    event: &ProtocolEvent,
) -> bool {
    let Some(peer) = record.who else { return false };
    match *event {
        ProtocolEvent::Suspects(node) | ProtocolEvent::DeclaredDead(node) if node == member => {
            suspecting.insert(peer)
        }
        ProtocolEvent::Trusts(node) if node == member => suspecting.remove(&peer),
        _ => false,
    }
}

/// Returns the failed probe of a member, and how far the suspicion spreads up to the record `end`.
fn failed_probe(trace: &Trace<'_>, member: Address, end: &Record) -> Option<Vec<KeyEvent>> {
    let records = trace.since_fault().up_to(end);
    let topic = Topic::Member(member.node()?);
    let timeout = records.with_decision(DecisionKind::timeout(Awaited::Ack, member)).next()?;
    // Count the other members that the prober has asked to ping this one on its behalf.
    let indirect_probes = records.up_to(timeout).sent().filter(|message| {
        Some(message.from) == timeout.who
            && message.facts().purpose == Purpose::Recovery
            && trace.topic(message.record) == topic
    });
    let helpers = indirect_probes.count();
    let mut events = vec![trace.event(timeout, Fact::GetsNoAck { member, helpers })?];

    let mut later_suspicions = records.after(timeout).with_event(ProtocolEvent::Suspects(member));
    if let Some(last) = later_suspicions.next_back() {
        let nodes = ever_suspecting(records, member).len();
        events.extend(trace.event(last, Fact::SuspicionSpreads { member, nodes }));
    }
    Some(events)
}

/// Lists the nodes that suspect a member in any of the records.
fn ever_suspecting(records: Records<'_>, member: Address) -> Vec<Address> {
    distinct(records.with_event(ProtocolEvent::Suspects(member)).filter_map(|record| record.who))
}

/// Returns the record in which a paused member resumes.
fn resumption<'a>(trace: &'a Trace<'_>, member: Address) -> Option<&'a Record> {
    trace.since_fault().entering(ProcessState::Up).find(|record| record.who == Some(member))
}

/// Makes the screen follow one member for all of the events.
fn with_member_topic(events: Vec<KeyEvent>, member: Address) -> Option<Vec<KeyEvent>> {
    let topic = Topic::Member(member.node()?);
    Some(events.into_iter().map(|event| event.with_topic(topic)).collect())
}
