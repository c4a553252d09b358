//! Finds the key events that show what a fault does to a client's request, in any protocol.
//!
//! For example: a response is lost, the client retries, and the node recognises the duplicate. Each
//! pattern's function returns `None` if the trace does not have it. A message is *affected* if the
//! fault drops, delays or alters it.

use std::cmp::Reverse;

use faultlab_lab::session::request_log::Status;
use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::facts::Leadership;
use faultlab_protocols::protocols::message_facts::Purpose;
use faultlab_sim::{Address, ClientReport, DecisionKind, DropReason, EventKind, Outcome, Record};
use itertools::Itertools;

use super::CANDIDATES_MAX;
use super::affected::{AFFECTED_MAX, AffectedMessage, affected_messages};
use super::failover::suspected_leader;
use crate::narration::lab_experiments::ProtocolExperiments;
use crate::narration::walkthrough::fact::Harm;
use crate::narration::walkthrough::requests::Request;
use crate::narration::walkthrough::trace::{Message, Trace};
use crate::narration::walkthrough::{Assumption, Fact, KeyEvent};

/// How badly a finished request has fared, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Impact {
    Unharmed,
    /// It was served in time, but only after a retry.
    Retried,
    Slow,
    Failed,
}

impl Impact {
    const fn is_slow_or_failed(self) -> bool {
        matches!(self, Impact::Slow | Impact::Failed)
    }
}

/// A finished request, with one of its messages that the fault has affected.
struct AffectedRequest<'a> {
    request: &'a Request<'a>,
    affected: AffectedMessage<'a>,
    impact: Impact,
}

/// The fault affects a message of a request, which then fails, is late, or succeeds all the same.
pub(super) fn affected_request(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let AffectedRequest { request, affected, .. } = worst_request(trace)?;
    let mut first = affected.event(trace);

    // A node times out because of another node's message, and not because of the client's. So if a
    // timeout follows, start with an affected message between nodes instead.
    if !affected.message.is_between_nodes()
        && let Some(timeout) = node_timeout(trace, &first, request)
    {
        let between_nodes = affected_messages(trace)
            .take_while(|other| other.message.record.id < timeout.record())
            .find(|other| other.message.is_between_nodes() && other.topic(trace) == first.topic)?;
        first = between_nodes.event(trace);
    }
    follow_request(trace, first, request)
}

/// A write waits for a slow or stalled disk.
pub(super) fn pending_write(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let disk_writes = trace.since_fault().iter().filter(|record| {
        matches!(record.what, EventKind::Saved { .. }) && !trace.is_at_peer(record)
    });
    disk_writes.take(CANDIDATES_MAX).find_map(|disk_write| {
        let request = trace.requests.get(trace.topic(disk_write))?;
        if !request.is_write || request.end?.id < disk_write.id {
            return None;
        }
        // If another fault is active too, that one may be what has harmed the request.
        if trace.has_concurrent_fault && impact(trace, request)?.is_slow_or_failed() {
            return None;
        }
        follow_request(trace, trace.event_with_causes(disk_write, Fact::WaitsForDisk)?, request)
    })
}

/// A write takes effect but its response is lost, so the client sends it again.
pub(super) fn lost_response(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    if clients_wait_for_several_replicas(trace) {
        return None;
    }
    affected_messages(trace)
        .filter(|affected| affected.harm == Harm::Dropped && affected.message.is_write_ack())
        .take(CANDIDATES_MAX)
        .find_map(|affected| duplicate_after(trace, affected.message))
}

/// Returns the loss of an acknowledgement, the client's retry, and how a node treats the duplicate.
fn duplicate_after(trace: &Trace<'_>, lost_ack: Message<'_>) -> Option<Vec<KeyEvent>> {
    let loss = trace.event_showing(lost_ack, Fact::LosesResponse { client: lost_ack.to });
    let request = trace.requests.get(loss.topic)?;
    let retry = retry_after(trace, request, lost_ack.record)?;
    let (duplicate, decision) = trace.since_fault().decisions().find(|(record, decision)| {
        matches!(decision, DecisionKind::IgnoresDuplicate | DecisionKind::AppliesAgain)
            && trace.topic(record) == loss.topic
    })?;
    // A duplicate from before this retry belongs to an earlier retry.
    if duplicate.id < retry.record() {
        return None;
    }

    let fact = match decision {
        DecisionKind::IgnoresDuplicate => Fact::RecognisesDuplicate,
        _ => Fact::Decision(decision),
    };
    Some(vec![loss, retry, trace.event_with_causes(duplicate, fact)?])
}

/// A node fails a client, while its peers and the monitor still get its messages.
pub(super) fn gray_failure(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let AffectedRequest { request, affected, .. } = worst_request(trace)?;
    let Message { record, from, to, .. } = affected.message;
    let node = if from.is_node() { from } else { to };
    let is_dropped = matches!(trace.fault.fault.spec.inner(), FaultSpec::Gray { .. })
        && affected.harm == Harm::Dropped;
    let first = if is_dropped {
        trace.event_showing(affected.message, Fact::DropsRequest { client: from }).with_node(node)
    } else {
        affected.event(trace)
    };

    let mut events = vec![first, request_end(trace, request)?];
    events.extend(heartbeat(trace, node, record).or_else(|| retry_after(trace, request, record)));
    events.extend(health_check(trace, node, record));
    events.sort_by_key(KeyEvent::record);
    Some(events)
}

/// Returns the next heartbeat of a node, if it is the leader and is never replaced.
fn heartbeat(trace: &Trace<'_>, node: Address, start: &Record) -> Option<KeyEvent> {
    let (leader, _) = trace.cluster.leaders.first()?;
    if trace.fault.failover.is_some() || *leader != node {
        return None;
    }
    let heartbeat = trace.all().after(start).delivered().find(|message| {
        message.from == node
            && message.send_id() > start.id
            && message.facts().purpose == Purpose::Heartbeat
    })?;
    Some(trace.event_showing(heartbeat, Fact::KeepsLeader { leader: node }))
}

/// Returns the monitor's alarm about a node or, if there is none, the node's next reply to a ping.
pub(super) fn health_check(trace: &Trace<'_>, member: Address, start: &Record) -> Option<KeyEvent> {
    let alarm = trace.since_fault().iter().find(|record| match record.what {
        EventKind::Client(ClientReport::HealthChanged { node, healthy, .. }) => {
            node == member && !healthy
        }
        _ => false,
    });
    if let Some(alarm) = alarm {
        let event = trace.event(alarm, Fact::RaisesAlarm { member })?;
        return Some(event.with_topic(Topic::Background));
    }

    let pong = trace.all().after(start).delivered().find(|message| {
        message.from == member
            && matches!(message.to, Address::Monitor(_))
            && message.response().is_none()
    })?;
    Some(trace.event_showing(pong, Fact::AnswersPing))
}

/// A full queue drops a request, its client retries, a node suspects the busy leader, and the
/// client gives up.
pub(super) fn overload(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let overflows = trace.since_fault().lost().filter(|message| {
        matches!(message.drop_reason(), Some(DropReason::Overflow | DropReason::Shed))
            && matches!(message.from, Address::Client(_))
    });
    // Prefer a request that goes on to time out.
    let (overflow, request) = overflows
        .take(AFFECTED_MAX)
        .filter_map(|message| Some((message, trace.requests.get(trace.topic(message.record))?)))
        .find_or_first(|(_, request)| has_timed_out(request))?;

    let mut events = vec![trace.event_showing(overflow, Fact::FillsQueue).with_node(overflow.to)];
    events.extend(retry_after(trace, request, overflow.record));
    events.extend(false_suspicion(trace, overflow.record));
    if has_timed_out(request) {
        events.extend(request_end(trace, request));
    }
    events.sort_by_key(KeyEvent::record);
    Some(events)
}

fn has_timed_out(request: &Request<'_>) -> bool {
    request.end.is_some() && request.outcome.is_none()
}

/// Returns the first timeout after `start` in which a node suspects a leader that is running.
fn false_suspicion(trace: &Trace<'_>, start: &Record) -> Option<KeyEvent> {
    trace.all().after(start).decisions().find_map(|(record, decision)| {
        let leader = suspected_leader(decision)?;
        if record.who == Some(leader) || !trace.is_running(leader, record.at) {
            return None;
        }
        trace.event(record, Fact::Suspects { member: leader, is_running: true })
    })
}

/// Returns the affected request that fares worst, because a lucky one would hide the failure.
/// Returns `None` if something other than the affected message may be to blame.
fn worst_request<'a>(trace: &'a Trace<'a>) -> Option<AffectedRequest<'a>> {
    let candidates = affected_messages(trace).take(AFFECTED_MAX).filter_map(|affected| {
        let request = trace.requests.get(affected.topic(trace))?;
        if request.end?.id < affected.message.record.id {
            return None;
        }
        Some(AffectedRequest { request, affected, impact: impact(trace, request)? })
    });
    // Prefer the worst impact, then a request that began after the fault, then a write. Unlike
    // `max_by_key`, this takes the earliest of equals.
    let worst = candidates.min_by_key(|AffectedRequest { request, impact, .. }| {
        let began_after_fault = request.start.id > trace.fault.injected;
        Reverse((*impact, began_after_fault, request.is_write))
    })?;

    // If another fault is active too, that one may be what has harmed the request.
    if trace.has_concurrent_fault && worst.impact.is_slow_or_failed() {
        return None;
    }
    if worst.affected.message.is_between_nodes() {
        // An election that interrupts the request explains more than one message does.
        let while_open = trace.all().after(worst.request.start).up_to(worst.request.end?);
        if trace.cluster.leadership == Leadership::Stable && while_open.has_election() {
            return None;
        }
    } else if worst.impact != Impact::Unharmed && clients_wait_for_several_replicas(trace) {
        // A client that hears from several replicas is not harmed by losing one message.
        return None;
    }
    Some(worst)
}

/// Returns `None` if the request is still open, or is neither a success nor a failure.
fn impact(trace: &Trace<'_>, request: &Request<'_>) -> Option<Impact> {
    let latency = request.end?.at.since(request.start.at);
    match trace.session.requests().contract.status(request.outcome, latency) {
        Status::Declined => None,
        // A refusal may also be late, and is then neither a success nor a failure.
        Status::Slow if request.outcome == Some(Outcome::Refused) => None,
        Status::Ok if request.retries.is_empty() => Some(Impact::Unharmed),
        Status::Ok => Some(Impact::Retried),
        Status::Slow => Some(Impact::Slow),
        Status::Rejected | Status::TimedOut | Status::Abandoned => Some(Impact::Failed),
    }
}

/// Returns whether this is a Byzantine quorum protocol, where no one response decides a request.
fn clients_wait_for_several_replicas(trace: &Trace<'_>) -> bool {
    let Some(experiments) = ProtocolExperiments::of(trace.session) else { return false };
    trace.cluster.voting.is_some()
        && experiments.assumes.iter().any(|assumed| assumed.that == Assumption::FewLies)
}

/// Returns a request's `first` event, and what follows: a node's timeout, a retry and the end.
fn follow_request(
    trace: &Trace<'_>,
    first: KeyEvent,
    request: &Request<'_>,
) -> Option<Vec<KeyEvent>> {
    let start = trace.record_of(&first)?;
    let timeout = node_timeout(trace, &first, request);
    let end = request_end(trace, request)?;
    // If a node's timeout aborts the request, the client's retry is beside the point.
    let is_aborted = timeout.is_some() && matches!(end.fact, Fact::Rejected);

    let mut events = vec![first, end];
    events.extend(timeout);
    if !is_aborted {
        events.extend(retry_after(trace, request, start));
    }
    events.sort_by_key(KeyEvent::record);
    Some(events)
}

/// Returns the first timeout of a node in the topic of `first`, up to the request's end.
fn node_timeout(trace: &Trace<'_>, first: &KeyEvent, request: &Request<'_>) -> Option<KeyEvent> {
    let mut timeouts = trace.all().after(trace.record_of(first)?).up_to(request.end?).timeouts();
    let (record, kind) = timeouts.find(|(record, _)| trace.topic(record) == first.topic)?;
    trace.event(record, Fact::Decision(kind))
}

fn retry_after(trace: &Trace<'_>, request: &Request<'_>, start: &Record) -> Option<KeyEvent> {
    let retry = request.retries.iter().find(|retry| retry.record.id > start.id)?;
    Some(trace.event_showing(*retry, Fact::Retries))
}

/// Returns the event in which a request is served, is rejected or times out.
fn request_end(trace: &Trace<'_>, request: &Request<'_>) -> Option<KeyEvent> {
    let end = request.end?;
    let latency = end.at.since(request.start.at);
    match request.outcome {
        Some(Outcome::Read(_) | Outcome::Written) => {
            let served = Fact::Served {
                is_write: request.is_write,
                is_unharmed: impact(trace, request) == Some(Impact::Unharmed),
                after: latency,
                without: trace.silent_targets(request.start, end),
            };
            trace.event_with_causes(end, served)
        }
        Some(_) => trace.event_with_causes(end, Fact::Rejected),
        None => {
            let mut event = trace.event(end, Fact::GivesUp { after: latency })?;
            event.shown = request.retries.iter().map(|retry| retry.send_id()).collect();
            Some(event)
        }
    }
}
