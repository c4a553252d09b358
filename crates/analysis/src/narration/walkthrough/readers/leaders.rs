//! Finds the key events of three patterns in protocols with a leader: a Byzantine leader that forks
//! the log, a fenced write, and a lease that cannot be renewed.
//!
//! Each pattern's function returns `None` if the trace does not have it.
//!
//! A *key event* is one step of a fault's walkthrough: a `Fact`, tied to the *record* (trace event)
//! that shows it. The last two patterns are for primary-backup replication, where a lock service
//! grants the primary a *lease*. A write is *fenced* if a replica rejects it for carrying the epoch
//! of an old lease.

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::message_facts::{Phase, Tally};
use faultlab_sim::names::{Item, Name};
use faultlab_sim::{
    Awaited, ClientReport, DecisionKind, DropReason, EventKind, ProtocolEvent, Record, Slot,
};

use super::failover::next_promotion;
use crate::narration::walkthrough::trace::{Trace, nodes_of};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// One of the two entries that a Byzantine leader gets committed at the same log index.
struct Branch {
    /// The leader replicates the entry to a majority.
    replication: KeyEvent,
    slot: u64,
    value: Name,
}

/// A leader gives two groups different entries for one index, and both commit theirs.
pub(super) fn forked_log(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    trace.conflicts().find_map(|[first_commit, second_commit]| {
        let first = branch(trace, first_commit)?;
        let second = branch(trace, second_commit)?;
        let conflict = Fact::CommitsOther {
            slot: first.slot,
            value: second.value,
            peer: first_commit.who?,
            peers_value: first.value,
        };

        let mut events = if first.replication.record() < second.replication.record() {
            vec![first.replication, second.replication]
        } else {
            vec![second.replication, first.replication]
        };
        events.push(trace.event(second_commit, conflict)?.with_topic(events[1].topic));
        Some(events)
    })
}

/// Finds how a Byzantine leader has replicated the entry of a commit to a majority.
fn branch(trace: &Trace<'_>, commit: &Record) -> Option<Branch> {
    let EventKind::Noted(ProtocolEvent::Decided { slot, entry }) = commit.what else { return None };
    let appends: Vec<&Record> = trace
        .all()
        .up_to(commit)
        .with_event(ProtocolEvent::Appended { slot, entry })
        .filter(|append| trace.is_at_correct_node(append))
        .collect();
    let last_append = appends.last()?;
    let leader = trace.trigger(last_append)?.from;
    let followers = nodes_of(&appends);

    // The leader itself is the extra vote in the quorum.
    let is_byzantine = leader.is_node() && !trace.is_correct(leader);
    if !is_byzantine || followers.len() + 1 < trace.quorum_size()? {
        return None;
    }
    let value = entry_name(trace, entry)?;
    let replication = trace.event(last_append, Fact::Replicates { slot, value, to: followers })?;
    Some(Branch { replication: replication.with_node(leader), slot, value })
}

/// Names a log entry after the client's operation that it holds.
fn entry_name(trace: &Trace<'_>, entry: Slot) -> Option<Name> {
    let op = trace.all().iter().find_map(|record| {
        let EventKind::Client(ClientReport::Called { call, op }) = record.what else { return None };
        (Slot::of(entry.epoch, call, op) == entry).then_some(op)
    })?;
    Some(trace.session.names().register.name(Item::of_op(op)))
}

/// The primary loses its lease to another node, and a replica then rejects its write.
pub(super) fn fencing(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let mut decisions = trace.since_fault().decisions();
    let (expiry, timeout) = decisions
        .find(|(_, kind)| matches!(kind, DecisionKind::TimesOut(Awaited::LeaseRenewal, _)))?;
    let holder = timeout.peer()?;
    let grant = next_promotion(trace, expiry)?;

    let (rejection, write) = trace
        .all()
        .after(grant.record)
        .with_decision(DecisionKind::RejectsStaleLeader(holder))
        .filter_map(|record| Some((record, trace.trigger(record)?.facts())))
        .find(|(_, message)| message.tally == Some(Tally::Request(Phase::Store)))?;

    let gets_lease = Fact::GetsLease { epoch: grant.epoch };
    Some(vec![
        trace.event(expiry, Fact::FreesLease { holder })?.with_topic(Topic::Election),
        trace.event(grant.record, gets_lease)?.with_topic(Topic::Election),
        trace.event(rejection, Fact::Fences { sender: holder, epoch: write.epoch? })?,
    ])
}

/// The primary's lease ends, the crashed lock service grants no other, and a request times out.
pub(super) fn lost_lease(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let expiry = trace.since_fault().with_decision(DecisionKind::LeaseExpires).next()?;
    if next_promotion(trace, expiry).is_some() {
        return None;
    }

    // The replicas are the voters, and the lock service is not one of them.
    let replicas = &trace.cluster.voting.as_ref()?.voters;
    let lease_request = trace.all().after(expiry).lost().find(|message| {
        let is_from_backup = replicas.contains(&message.from) && Some(message.from) != expiry.who;
        let is_to_lock_service = !replicas.contains(&message.to);
        message.drop_reason() == Some(DropReason::Down)
            && is_from_backup
            && is_to_lock_service
            && message.send_id() > expiry.id
    })?;

    let expires = Fact::Decision(DecisionKind::LeaseExpires);
    Some(vec![
        trace.event(expiry, expires)?.with_topic(Topic::Leadership),
        trace.event_at_send(lease_request, Fact::AsksForLease { lock: lease_request.to })?,
        trace.next_client_timeout(lease_request.record)?.with_topic(Topic::Leadership),
    ])
}
