//! Failure detectors: what the others come to believe about one member.

use std::collections::BTreeSet;

use super::{Events, hits};
use crate::narration::shots::Topic;
use crate::narration::walkthrough::trace::{Records, Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::protocols::message_facts::Purpose;
use crate::sim::{
    Address, Awaited, DecisionKind as D, DropReason, EventKind, ProcessState, ProtocolEvent as P,
    Record,
};

fn about(member: Address, events: Vec<KeyEvent>) -> Events {
    let topic = Topic::Member(member.node()?);
    Some(events.into_iter().map(|it| it.about(topic)).collect())
}

fn suspecting(records: Records<'_>, member: Address) -> Vec<Address> {
    distinct(records.noting(P::Suspects(member)).filter_map(|it| it.who))
}

fn resumption<'a>(trace: &'a Trace<'_>, member: Address) -> Option<&'a Record> {
    trace
        .since_fault()
        .iter()
        .find(|it| it.who == Some(member) && it.what == EventKind::Life(ProcessState::Up))
}

/// Tells the failed probe of a member, and how far the suspicion gets up to a record.
fn suspicion(trace: &Trace<'_>, member: Address, end: &Record) -> Events {
    let (records, topic) = (trace.since_fault().up_to(end), Topic::Member(member.node()?));
    let (failed, _) = records.decisions().find(|it| it.1 == D::timeout(Awaited::Ack, member))?;
    let requests = records.up_to(failed).sent().filter(|it| {
        Some(it.from) == failed.who
            && it.facts().purpose == Purpose::Recovery
            && trace.topic(it.record) == topic
    });
    let mut events =
        vec![trace.event(failed, Fact::GetsNoAck { member, helpers: requests.count() })?];
    if let Some(last) = records.after(failed).noting(P::Suspects(member)).next_back() {
        events.extend(trace.event(
            last,
            Fact::SuspicionSpreads { member, nodes: suspecting(records, member).len() },
        ));
    }
    Some(events)
}

/// A paused member is suspected, resumes in time, and convinces all who suspected it.
pub(super) fn refutation(trace: &Trace<'_>) -> Events {
    let member = *trace.fault.targets.first()?;
    // The only event of its own that a member reports is its new incarnation.
    let (refuted, incarnation) = trace.all().after(resumption(trace, member)?).notes().find_map(
        |(record, note)| match *note {
            P::Other(_, [incarnation, _]) if record.who == Some(member) => {
                Some((record, incarnation))
            }
            _ => None,
        },
    )?;
    let convinced: Vec<&Record> = trace.all().after(refuted).noting(P::Trusts(member)).collect();
    (distinct(convinced.iter().filter_map(|it| it.who)) == suspecting(trace.since_fault(), member))
        .then_some(())?;
    let mut events = suspicion(trace, member, refuted)?;
    events.push(trace.event(refuted, Fact::Refutes { incarnation })?);
    events.push(trace.event(convinced.last()?, Fact::Cleared { member })?);
    about(member, events)
}

/// A paused member is suspected, and declared dead before it resumes.
pub(super) fn eviction(trace: &Trace<'_>) -> Events {
    let (member, records) = (*trace.fault.targets.first()?, trace.since_fault());
    let buried = records.noting(P::Buries(member)).next()?;
    let is_paused = resumption(trace, member).is_none_or(|it| it.id > buried.id);
    (is_paused && !trace.cluster.crashed.contains(&member)).then_some(())?;
    let suspected = records.noting(P::Suspects(member)).find(|it| it.who == buried.who)?;
    let mut events = suspicion(trace, member, buried)?;
    events
        .push(trace.event(buried, Fact::Evicts { member, after: buried.at.since(suspected.at) })?);
    about(member, events)
}

/// A crashed node's heartbeat is overdue, and phi passes the threshold at one peer and then at all.
pub(super) fn detection(trace: &Trace<'_>) -> Events {
    let member = *trace.fault.targets.iter().find(|it| trace.cluster.crashed.contains(it))?;
    let records = trace.since_fault();
    let (first, _) = records.decisions().find(|it| it.1 == D::PhiExceeded(member))?;
    // By the observer's own second heartbeat, a whole interval has passed.
    let overdue = records
        .up_to(first)
        .sent()
        .filter(|it| Some(it.from) == first.who && it.to == member)
        .nth(1)?;
    let nodes =
        Some(suspecting(records, member).len()).filter(|it| *it == trace.cluster.running)?;
    let mut events = vec![
        trace.event(overdue.record, Fact::MissesHeartbeat { member })?,
        trace
            .event(first, Fact::PhiExceeded { member, after: first.at.since(trace.fault.onset) })?,
    ];
    let last = records.after(first).noting(P::Suspects(member)).next_back();
    events.extend(last.and_then(|it| trace.event(it, Fact::AllSuspect { member, nodes })));
    about(member, events)
}

/// A node drops a request but goes on sending heartbeats, and a client gives up before any suspicion.
pub(super) fn blind_spot(trace: &Trace<'_>) -> Events {
    let records = trace.since_fault();
    records.notes().all(|it| !matches!(it.1, P::Suspects(_))).then_some(())?;
    let dropped = records.lost().find(|it| {
        matches!(it.from, Address::Client(_))
            && matches!(it.record.what, EventKind::Withheld { why: DropReason::Fault(id), .. } if id == trace.fault.fault.id)
    })?;
    let (member, topic) = (dropped.to, Topic::Member(dropped.to.node()?));
    let heartbeat =
        records.after(dropped.record).arrived().find(|it| it.from == member && it.to.is_node())?;
    let (gave_up, _) = trace.given_up(heartbeat.record)?;
    Some(vec![
        trace.event(dropped.record, Fact::DropsRequest { client: dropped.from })?,
        trace.event(heartbeat.record, Fact::HearsHeartbeat { member })?.about(topic),
        trace.event(gave_up, Fact::GivesUpUnnoticed { member })?.about(topic),
    ])
}

/// The fault hits a member's messages, and a peer suspects it. The suspicion may end, either way.
pub(super) fn suspected(trace: &Trace<'_>) -> Events {
    if !trace.cluster.only_detects {
        return None;
    }
    let (first, member) = trace.since_fault().notes().find_map(|(record, note)| match *note {
        P::Suspects(member) if trace.is_target(member) && trace.is_at_peer(record) => {
            Some((record, member))
        }
        _ => None,
    })?;
    let is_running = trace.is_running(member, first.at);
    let suspects = trace.event(first, Fact::Suspects { member, is_running })?;
    let mut events = Vec::from_iter(hits::before(trace, &suspects));
    events.push(suspects);
    let burial = D::timeout(Awaited::Refutation, member);
    let mut later = trace.all().after(first).decisions();
    if let Some((record, _)) = later.find(|(_, decision)| *decision == burial) {
        events.extend(trace.event(record, Fact::Decision(burial)));
    } else if let Some(record) = trusted_again(trace, member, first) {
        events.extend(trace.event(record, Fact::TrustsAgain { member }));
    }
    about(member, events)
}

/// Follows who suspects a member, and returns the first record after `start` in which none does.
pub(super) fn trusted_again<'a>(
    trace: &'a Trace<'_>,
    member: Address,
    start: &Record,
) -> Option<&'a Record> {
    let mut doubters = doubters(trace, member, start);
    for (record, note) in trace.all().after(start).notes() {
        if note_belief(&mut doubters, member, record, note) && doubters.is_empty() {
            return Some(record);
        }
    }
    None
}

/// Returns the running peers that suspect a member at a record, or have declared it dead.
pub(super) fn doubters(trace: &Trace<'_>, member: Address, end: &Record) -> BTreeSet<Address> {
    let mut doubters = BTreeSet::new();
    for (record, note) in trace.all().up_to(end).notes() {
        note_belief(&mut doubters, member, record, note);
    }
    doubters.retain(|peer| trace.is_running(*peer, end.at));
    doubters
}

/// Returns whether the record has changed who doubts the member.
fn note_belief(
    doubters: &mut BTreeSet<Address>,
    member: Address,
    record: &Record,
    note: &P,
) -> bool {
    match (note, record.who) {
        (P::Suspects(node) | P::Buries(node), Some(peer)) if *node == member => {
            doubters.insert(peer)
        }
        (P::Trusts(node), Some(peer)) if *node == member => doubters.remove(&peer),
        _ => false,
    }
}
