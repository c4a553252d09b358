//! Finds the key events in leaderless registers: single-decree Paxos and the quorum store.
//!
//! Each pattern's function returns `None` if the trace does not have it.
//!
//! A *key event* is one step of a fault's walkthrough: a `Fact`, tied to the *record* (trace event)
//! that shows it. In the quorum store, the node that gets a client's request *coordinates* it: it
//! sends a *put* or a read to the replicas, and responds once a quorum has replied. The highest
//! timestamp wins.

use std::cmp::Reverse;

use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::message_facts::{Payload, Phase, Tally};
use faultlab_sim::{
    Address, ClientReport, CrashDurability, DecisionKind, EventKind, Op, Outcome, ProcessState,
    Record,
};
use itertools::Itertools;

use super::CANDIDATES_MAX;
use crate::narration::walkthrough::trace::{Message, Records, Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// The most writes that are examined.
const WRITES_MAX: usize = 4 * CANDIDATES_MAX;

/// How the value of a new Paxos ballot compares with the one that was chosen before the fault.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NewValue {
    Same,
    Different,
}

/// An acknowledged write, and the first read of its key that begins afterwards.
struct WriteAndRead<'a> {
    value: u64,
    /// The first message in which the coordinating node asks a replica to store the value.
    put: Message<'a>,
    /// That node's response to the writing client.
    ack: Message<'a>,
    /// The response to the reading client.
    read_response: Message<'a>,
    /// The replicas' replies on which that response is based.
    read_replies: Vec<Message<'a>>,
}

/// Paxos nodes restart, and a new ballot adopts the value that was chosen before.
pub(super) fn same_value(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    ballot_after_restart(trace, NewValue::Same)
}

/// Paxos nodes restart, and a new ballot chooses a second value.
pub(super) fn second_value(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    ballot_after_restart(trace, NewValue::Different)
}

/// Returns the restart, a proposer's pick of a value, and its commit, if that value is as
/// `expected`.
fn ballot_after_restart(trace: &Trace<'_>, expected: NewValue) -> Option<Vec<KeyEvent>> {
    let FaultSpec::CrashRecovery { disk, .. } = trace.fault.fault.spec.inner() else { return None };
    let before_fault = trace.all().iter().filter(|record| record.id < trace.fault.injected);
    let old_value = before_fault.rev().find_map(completed_value)?;

    let nodes = distinct(trace.fault.targets.iter().copied());
    let mut restarts = trace.since_fault().entering(ProcessState::Up);
    let last_restart = restarts.find(|record| record.who == nodes.last().copied())?;

    let later = trace.all().after(last_restart);
    let commit = later.commits().next()?;
    let new_value = trace.trigger(commit)?.facts().value()?;
    let actual = if new_value == old_value { NewValue::Same } else { NewValue::Different };
    if actual != expected {
        return None;
    }

    // Find where a proposer picks that value, if possible in the ballot that commits it.
    let picks = later.up_to(commit).decisions().filter(|(_, kind)| match (*kind, expected) {
        (DecisionKind::Adopts { value, .. }, NewValue::Same)
        | (DecisionKind::ProposesOwn { value, .. }, NewValue::Different) => value == new_value,
        _ => false,
    });
    let (pick, reason) =
        picks.find_or_first(|(record, _)| trace.topic(record) == trace.topic(commit))?;

    let is_wiped = *disk == CrashDurability::Wiped;
    let restart =
        trace.event(last_restart, Fact::Restarts { nodes, chosen: old_value, is_wiped })?;
    Some(vec![
        restart.with_topic(trace.topic(pick)),
        trace.event(pick, Fact::Decision(reason))?,
        trace.event(commit, Fact::Chooses { value: new_value, before: old_value })?,
    ])
}

/// A write reaches a quorum without the crashed replicas, and a read's quorum overlaps it.
pub(super) fn overlap(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    if trace.cluster.crashed.is_empty() {
        return None;
    }
    let quorum_size = trace.quorum_size()?;
    writes_and_reads(trace).find_map(|pair| overlap_in(trace, &pair, quorum_size))
}

fn overlap_in(
    trace: &Trace<'_>,
    pair: &WriteAndRead<'_>,
    quorum_size: usize,
) -> Option<Vec<KeyEvent>> {
    let WriteAndRead { value, put, ack, read_response, .. } = *pair;
    if pair.value_read() != Some(value) {
        return None;
    }
    // A node that crashes later, or again and again, may well have got this write.
    let crashed = &trace.cluster.crashed;
    if !crashed.iter().all(|node| trace.is_down_during(*node, put.record.at, ack.record.at)) {
        return None;
    }

    let write_quorum = replicas_storing(trace.all().up_to(ack.record), value);
    let repliers = pair.read_replies.iter().map(|reply| reply.from);
    let read_quorum = distinct(repliers.chain([read_response.from]));
    let overlaps = read_quorum.iter().any(|replica| write_quorum.contains(replica));
    if write_quorum.len() < quorum_size || !overlaps {
        return None;
    }

    Some(vec![
        trace.event(put.record, Fact::Writes { value, down: crashed.clone() })?,
        trace.event(ack.record, Fact::Stores { value, replicas: write_quorum })?,
        trace.event(read_response.record, Fact::Reads { value, replicas: read_quorum })?,
    ])
}

/// A write has a lower timestamp than an older one. It is acknowledged, but never stored or read.
pub(super) fn lost_write(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    // A run without a violation has lost no write.
    trace.violations().next()?;

    // The diagram pairs a read with the last write before it. So try the earliest read first, and
    // for each read the latest write.
    let mut pairs: Vec<WriteAndRead<'_>> = writes_and_reads(trace).collect();
    pairs.sort_by_key(|pair| (pair.read_response.record.id, Reverse(pair.ack.record.id)));
    pairs.iter().find_map(|pair| lost_write_in(trace, pair))
}

fn lost_write_in(trace: &Trace<'_>, pair: &WriteAndRead<'_>) -> Option<Vec<KeyEvent>> {
    let WriteAndRead { value, put, ack, read_response, .. } = *pair;
    let older = pair.value_read()?;
    let older_reply =
        pair.read_replies.iter().find(|reply| reply.facts().value() == Some(older))?;

    let before_put = trace.all().up_to(put.record);
    let was_written_first = before_put.iter().any(|record| completed_value(record) == Some(older));
    let has_higher_timestamp = older_reply.facts().timestamp > put.facts().timestamp;
    if !was_written_first || !has_higher_timestamp {
        return None;
    }
    if !replicas_storing(trace.all(), value).is_empty() {
        return None;
    }

    let mut stamping = trace.event(put.record, Fact::StampsEarlier { value, older })?;
    // Show the older value's put as well, since the sentence compares the two timestamps.
    let older_put = before_put.sent().find(|message| {
        message.detail.kind == put.detail.kind && message.facts().value() == Some(older)
    });
    stamping.shown.extend(older_put.map(Message::send_id));
    Some(vec![
        stamping,
        trace.event(ack.record, Fact::Discards { value })?,
        trace.event(read_response.record, Fact::ReadsOlder { value, older })?,
    ])
}

/// A read returns what has just been written, if possible the `preferred` value.
pub(super) fn fresh_read(trace: &Trace<'_>, preferred: u64) -> Option<KeyEvent> {
    let pair = writes_and_reads(trace)
        .filter(|pair| pair.value_read() == Some(pair.value))
        .find_or_first(|pair| pair.value == preferred)?;
    trace.event(pair.read_response.record, Fact::ReadsNew { value: pair.value })
}

fn writes_and_reads<'a>(trace: &'a Trace<'_>) -> impl Iterator<Item = WriteAndRead<'a>> {
    let mut puts: Vec<Message<'a>> = trace
        .since_fault()
        .sent()
        .filter(|message| message.facts().tally == Some(Tally::Request(Phase::Store)))
        .collect();
    // Keep one copy of each broadcast.
    puts.dedup_by_key(|put| put.detail.values);
    puts.into_iter().take(WRITES_MAX).filter_map(|put| WriteAndRead::starting_with(trace, put))
}

impl<'a> WriteAndRead<'a> {
    /// Follows a put to its acknowledgement, and then the next read of the same key to its
    /// response.
    fn starting_with(trace: &'a Trace<'_>, put: Message<'a>) -> Option<WriteAndRead<'a>> {
        let Some(Payload::Write { key, value }) = put.facts().payload else { return None };
        let ack = next_response(trace, put.record)?;
        if ack.from != put.from || !ack.is_write_ack() {
            return None;
        }
        let mut deliveries = trace.all().after(ack.record).delivered();
        let write_end = deliveries.find(|message| message.send_id() == ack.record.id)?.record;

        let read = Op::Read { key };
        let read_start =
            trace.all().after(write_end).iter().find(|record| started_op(record) == Some(read))?;
        let during_read = trace.all().after(read_start);
        let request = during_read.sent().find(|message| {
            Some(message.from) == read_start.who && message.request() == Some(read)
        })?;
        let topic = trace.topic(request.record);
        if !matches!(topic, Topic::Request(..)) {
            return None;
        }

        let read_response = next_response(trace, request.record)?;
        let read_replies = during_read
            .up_to(read_response.record)
            .delivered()
            .filter(|reply| reply.from.is_node() && reply.to == read_response.from)
            .filter(|reply| trace.topic(reply.record) == topic)
            .collect();
        Some(WriteAndRead { value, put, ack, read_response, read_replies })
    }

    fn value_read(&self) -> Option<u64> {
        match self.read_response.response()? {
            Outcome::Read(value) => value,
            _ => None,
        }
    }
}

/// Finds the next response to the client request that a record belongs to.
fn next_response<'a>(trace: &'a Trace<'_>, start: &Record) -> Option<Message<'a>> {
    let topic = trace.topic(start);
    let mut later = trace.all().after(start).sent();
    later.find(|message| message.response().is_some() && trace.topic(message.record) == topic)
}

fn replicas_storing(records: Records<'_>, value: u64) -> Vec<Address> {
    let stores = records.stored_versions().filter(|(_, stored)| stored.value == value);
    distinct(stores.filter_map(|(record, _)| record.who))
}

/// Returns the operation, if a client starts one in this record.
fn started_op(record: &Record) -> Option<Op> {
    match record.what {
        EventKind::Client(ClientReport::Called { op, .. }) => Some(op),
        _ => None,
    }
}

/// Returns the value, if a client finishes reading or writing one in this record.
fn completed_value(record: &Record) -> Option<u64> {
    let EventKind::Client(ClientReport::Returned { op, outcome, .. }) = record.what else {
        return None;
    };
    match (op, outcome) {
        (_, Outcome::Read(Some(value))) | (Op::Write { value, .. }, Outcome::Written) => {
            Some(value)
        }
        _ => None,
    }
}
