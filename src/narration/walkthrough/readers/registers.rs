//! Registers without a leader: single-decree Paxos and the quorum store.

use std::cmp::Reverse;

use super::{CANDIDATES_MAX, Events};
use crate::faults::FaultSpec;
use crate::narration::shots::Topic;
use crate::narration::walkthrough::trace::{Message, Records, Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::protocols::message_facts::{Payload, Phase, Tally};
use crate::sim::collections::Sort;
use crate::sim::{
    Address, ClientReport, CrashDurability, DecisionKind as D, EventKind, Op, Outcome,
    ProcessState, ProtocolEvent as P, Record,
};

/// Returns the value that a client has just read or written.
fn returned(record: &Record) -> Option<u64> {
    match record.what {
        EventKind::Client(
            ClientReport::Returned { outcome: Outcome::Read(Some(value)), .. }
            | ClientReport::Returned {
                op: Op::Write { value, .. }, outcome: Outcome::Written, ..
            },
        ) => Some(value),
        _ => None,
    }
}

/// Nodes restart, and a new ballot chooses the old value again or, if `differs`, another.
pub(super) fn new_ballot(trace: &Trace<'_>, differs: bool) -> Events {
    let FaultSpec::CrashRecovery { disk, .. } = trace.fault.fault.spec.inner() else { return None };
    let before =
        trace.all().iter().rev().filter(|it| it.id < trace.fault.injected).find_map(returned)?;
    let nodes = distinct(trace.fault.targets.iter().copied());
    let is_restart = |it: &&Record| {
        it.what == EventKind::Life(ProcessState::Up) && it.who == nodes.last().copied()
    };
    let restart = trace.since_fault().iter().find(is_restart)?;
    let later = trace.all().after(restart);
    let (chosen, _) = later.notes().find(|it| matches!(it.1, P::Decided { .. }))?;
    let value = trace.trigger(chosen)?.facts().value().filter(|it| (*it != before) == differs)?;
    let picks = later.up_to(chosen).decisions().filter(|(_, kind)| match *kind {
        D::Adopts { value: own, .. } => own == value && !differs,
        D::ProposesOwn { value: own, .. } => own == value && differs,
        _ => false,
    });
    let (picked, reason) = picks.min_by_key(|it| trace.topic(it.0) != trace.topic(chosen))?;
    let restarts =
        Fact::Restarts { nodes, chosen: before, is_wiped: *disk == CrashDurability::Wiped };
    Some(vec![
        trace.event(restart, restarts)?.about(trace.topic(picked)),
        trace.event(picked, Fact::Decision(reason))?,
        trace.event(chosen, Fact::Chooses { value, before })?,
    ])
}

/// An acknowledged write, and the first read of its key that begins afterwards.
struct WriteAndRead<'a> {
    value: u64,
    put: Message<'a>,
    ack: Message<'a>,
    response: Message<'a>,
    /// The replies on which the read's response is based.
    replies: Vec<Message<'a>>,
}

/// Finds a node's next response to the request of a record.
fn response<'a>(trace: &'a Trace<'_>, request: &Record) -> Option<Message<'a>> {
    let topic = trace.topic(request);
    trace
        .all()
        .after(request)
        .sent()
        .find(|it| it.detail.answers().is_some() && trace.topic(it.record) == topic)
}

fn writes_and_reads<'a>(trace: &'a Trace<'_>) -> impl Iterator<Item = WriteAndRead<'a>> {
    let puts = trace
        .since_fault()
        .sent()
        .filter(|it| it.facts().tally == Some(Tally::Request(Phase::Store)));
    let mut puts: Vec<Message<'a>> = puts.collect();
    puts.dedup_by_key(|it| it.detail.values);
    puts.into_iter().take(4 * CANDIDATES_MAX).filter_map(|put| {
        let Some(Payload::Write { key, value }) = put.facts().payload else { return None };
        let ack = response(trace, put.record).filter(|it| it.from == put.from && it.detail.answers() == Some(Outcome::Written))?;
        let known = trace.all().after(ack.record).arrived().find(|it| it.sent() == ack.record.id)?;
        let is_read = |it: &&Record| matches!(it.what, EventKind::Client(ClientReport::Called { op, .. }) if op == Op::Read { key });
        let called = trace.all().after(known.record).iter().find(is_read)?;
        let request = trace.all().after(called).sent().find(|it| Some(it.from) == called.who && it.detail.asks() == Some(Op::Read { key }))?;
        let (response, topic) = (response(trace, request.record)?, trace.topic(request.record));
        let arrivals = trace.all().after(called).up_to(response.record).arrived();
        let replies = arrivals.filter(|it| it.to == response.from && it.from.is_node() && trace.topic(it.record) == topic);
        matches!(topic, Topic::Request(..)).then(|| WriteAndRead { value, put, ack, response, replies: replies.collect() })
    })
}

fn holders(records: Records<'_>, value: u64) -> Vec<Address> {
    let stores = records.notes().filter(|it| matches!(it.1, P::Holds(held) if held.value == value));
    distinct(stores.filter_map(|it| it.0.who))
}

/// A write reaches a quorum without the crashed replicas, and a read's quorum meets it.
pub(super) fn overlap(trace: &Trace<'_>) -> Events {
    let down = Some(&trace.cluster.crashed).filter(|it| !it.is_empty())?;
    let needed = trace.cluster.voting.as_ref()?.needed;
    writes_and_reads(trace).find_map(|WriteAndRead { value, put, ack, response, replies }| {
        (response.detail.answers()? == Outcome::Read(Some(value))).then_some(())?;
        // A node that crashes later, or again and again, may well have got this write.
        if down.iter().any(|node| !trace.is_down_during(*node, put.record.at, ack.record.at)) {
            return None;
        }
        let stored = holders(trace.all().up_to(ack.record), value);
        let asked = distinct(replies.iter().map(|it| it.from).chain([response.from]));
        (stored.len() >= needed && asked.iter().any(|it| stored.contains(it))).then_some(())?;
        Some(vec![
            trace.event(put.record, Fact::Writes { value, down: down.clone() })?,
            trace.event(ack.record, Fact::Stores { value, replicas: stored })?,
            trace.event(response.record, Fact::Reads { value, replicas: asked })?,
        ])
    })
}

/// A write has a lower timestamp than an older one. It is acknowledged, but never stored or read.
pub(super) fn lost_write(trace: &Trace<'_>) -> Events {
    trace.violations().next()?;
    // The picture pairs a read with the last write before it.
    let mut pairs: Vec<WriteAndRead<'_>> = writes_and_reads(trace).collect();
    pairs.order_by_key(|pair| (pair.response.record.id, Reverse(pair.ack.record.id)));
    pairs.into_iter().find_map(|WriteAndRead { value, put, ack, response, replies }| {
        let Outcome::Read(Some(older)) = response.detail.answers()? else { return None };
        let copy = replies.iter().map(|it| it.facts()).find(|it| it.value() == Some(older))?;
        let is_older = trace.all().up_to(put.record).iter().any(|it| returned(it) == Some(older));
        (is_older
            && copy.timestamp > put.facts().timestamp
            && holders(trace.all(), value).is_empty())
        .then_some(())?;
        let mut stamped = trace.event(put.record, Fact::StampsEarlier { value, older })?;
        let rival = trace.all().up_to(put.record).sent().find(|message| {
            message.detail.kind == put.detail.kind && message.facts().value() == Some(older)
        });
        stamped.shown.extend(rival.map(Message::sent));
        Some(vec![
            stamped,
            trace.event(ack.record, Fact::Discards { value })?,
            trace.event(response.record, Fact::ReadsOlder { value, older })?,
        ])
    })
}

/// A read returns what has just been written, and if possible the value `wanted`.
pub(super) fn kept_write(trace: &Trace<'_>, wanted: u64) -> Option<KeyEvent> {
    let kept = writes_and_reads(trace)
        .filter(|pair| pair.response.detail.answers() == Some(Outcome::Read(Some(pair.value))));
    let pair = kept.min_by_key(|pair| pair.value != wanted)?;
    trace.event(pair.response.record, Fact::ReadsNew { value: pair.value })
}
