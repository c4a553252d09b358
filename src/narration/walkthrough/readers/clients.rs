//! What a fault does to requests. These readers serve every protocol that has clients.

use std::cmp::Reverse;

use super::failover::abandoned_leader;
use super::hits::{self, HITS_MAX, Hit};
use super::{CANDIDATES_MAX, Events};
use crate::faults::FaultSpec;
use crate::lab::assessment::Leadership;
use crate::lab::session::request_log::Status;
use crate::narration::lab_experiments::Tour;
use crate::narration::shots::Topic;
use crate::narration::walkthrough::fact::Harm;
use crate::narration::walkthrough::requests::Request;
use crate::narration::walkthrough::trace::{Message, Trace};
use crate::narration::walkthrough::{Assumption, Fact, KeyEvent};
use crate::protocols::message_facts::Purpose;
use crate::sim::collections::Sort;
use crate::sim::{
    Address, ClientReport, DecisionKind as D, DropReason, EventKind, Outcome, Record,
};

/// The `suffering` of a request that is served too late.
const SLOW: u8 = 2;

/// Ranks a finished request by how much its client has suffered.
fn suffering(trace: &Trace<'_>, request: &Request<'_>) -> Option<u8> {
    let latency = request.end?.at.since(request.called.at);
    match trace.session.requests().contract.status(request.outcome, latency) {
        Status::Declined => None,
        // A refusal may also be late, and is then neither a success nor a failure.
        Status::Slow if request.outcome == Some(Outcome::Refused) => None,
        Status::Ok => Some(u8::from(!request.retries.is_empty())),
        Status::Slow => Some(SLOW),
        Status::Rejected | Status::TimedOut | Status::Abandoned => Some(SLOW + 1),
    }
}

/// Returns the first hit on the request that fares worst. A lucky one would hide the failure.
fn worst<'a>(trace: &'a Trace<'a>) -> Option<(Hit<'a>, &'a Request<'a>)> {
    let ranked = hits::all(trace).take(HITS_MAX).filter_map(|hit| {
        let request = trace.requests.get(hit.topic(trace))?;
        if request.end?.id < hit.message.record.id {
            return None;
        }
        let is_new = request.called.id > trace.fault.injected;
        Some(((suffering(trace, request)?, is_new, request.is_write), hit, request))
    });
    let ((suffered, ..), hit, request) = ranked.min_by_key(|(rank, ..)| Reverse(*rank))?;
    // With another fault or an election in the way, the hit need not be what has held it up.
    let course = trace.all().after(request.called).up_to(request.end?);
    let is_disrupted = hit.message.is_between_nodes()
        && trace.cluster.leadership == Leadership::Stable
        && course.has_election();
    let is_one_of_many = suffered > 0 && !hit.message.is_between_nodes() && asks_all(trace);
    if suffered >= SLOW && trace.has_rival || is_disrupted || is_one_of_many {
        return None;
    }
    Some((hit, request))
}

/// Returns whether a client waits for several replicas, so that no one message decides its request.
fn asks_all(trace: &Trace<'_>) -> bool {
    let assumed = Tour::of(trace.session).map_or(&[][..], |tour| &tour.assumes);
    trace.cluster.voting.is_some() && assumed.iter().any(|bound| bound.that == Assumption::FewLies)
}

fn ending(trace: &Trace<'_>, request: &Request<'_>) -> Option<KeyEvent> {
    let end = request.end?;
    let after = end.at.since(request.called.at);
    let fact = match request.outcome {
        Some(Outcome::Read(_) | Outcome::Written) => {
            let without = trace.silent_targets(request.called, end);
            let is_unharmed = suffering(trace, request) == Some(0);
            Fact::Served { is_write: request.is_write, is_unharmed, after, without }
        }
        Some(_) => Fact::Rejected,
        None => {
            let shown = request.retries.iter().map(|attempt| attempt.sent()).collect();
            return Some(KeyEvent { shown, ..trace.event(end, Fact::GivesUp { after })? });
        }
    };
    trace.prompted(end, fact)
}

fn retry(trace: &Trace<'_>, attempt: Message<'_>) -> KeyEvent {
    trace.showing(attempt, Fact::Retries)
}

fn retry_after(trace: &Trace<'_>, request: &Request<'_>, record: &Record) -> Option<KeyEvent> {
    let attempt = request.retries.iter().find(|attempt| attempt.record.id > record.id)?;
    Some(retry(trace, *attempt))
}

/// Returns the first timeout of a node in a request's topic, from a record to the request's end.
fn timeout_after(trace: &Trace<'_>, first: &KeyEvent, request: &Request<'_>) -> Option<KeyEvent> {
    let start = trace.session.record(first.record())?;
    let mut decisions = trace.all().after(start).up_to(request.end?).decisions();
    let (record, decision) = decisions.find(|(record, decision)| {
        matches!(decision, D::TimesOut(..)) && trace.topic(record) == first.topic
    })?;
    trace.event(record, Fact::Decision(decision))
}

/// Tells what becomes of a request after its `first` event: a node's timeout, a retry, and its end.
fn course(trace: &Trace<'_>, first: KeyEvent, request: &Request<'_>) -> Events {
    let start = trace.session.record(first.record())?;
    let timeout = timeout_after(trace, &first, request);
    let end = ending(trace, request)?;
    // A retry has no part in an abort.
    let is_aborted = timeout.is_some() && matches!(end.fact, Fact::Rejected);
    let mut events = vec![first, end];
    events.extend(timeout);
    if !is_aborted {
        events.extend(retry_after(trace, request, start));
    }
    events.order_by_key(KeyEvent::record);
    Some(events)
}

/// The fault hits a message of a request, which then fails, is late, or succeeds all the same.
pub(super) fn hit_request(trace: &Trace<'_>) -> Events {
    let (hit, request) = worst(trace)?;
    let mut first = hit.event(trace);
    // A node times out on what another node does not send, whatever became of the client's attempts.
    if !hit.message.is_between_nodes()
        && let Some(timeout) = timeout_after(trace, &first, request)
    {
        let mut earlier =
            hits::all(trace).take_while(|other| other.message.record.id < timeout.record());
        let between = earlier
            .find(|other| other.message.is_between_nodes() && other.topic(trace) == first.topic);
        first = between?.event(trace);
    }
    course(trace, first, request)
}

/// A write waits for a slow or stalled disk.
pub(super) fn pending_write(trace: &Trace<'_>) -> Events {
    let saves = trace.since_fault().iter().filter(|record| {
        matches!(record.what, EventKind::Saved { .. }) && !trace.is_at_peer(record)
    });
    saves.take(CANDIDATES_MAX).find_map(|saved| {
        let request = trace.requests.get(trace.topic(saved))?;
        if !request.is_write || request.end?.id < saved.id {
            return None;
        }
        if trace.has_rival && suffering(trace, request)? >= SLOW {
            return None;
        }
        course(trace, trace.prompted(saved, Fact::WaitsForDisk)?, request)
    })
}

/// A write takes effect but its response is lost, so the client sends it again.
pub(super) fn lost_response(trace: &Trace<'_>) -> Events {
    if asks_all(trace) {
        return None;
    }
    let responses = hits::all(trace).filter(|hit| {
        hit.harm == Harm::Dropped && hit.message.detail.answers() == Some(Outcome::Written)
    });
    responses.take(CANDIDATES_MAX).find_map(|Hit { message, .. }| {
        let lost = trace.showing(message, Fact::LosesResponse { client: message.to });
        let request = trace.requests.get(lost.topic)?;
        let attempt = request.retries.iter().find(|attempt| attempt.record.id > lost.record())?;
        let (repeated, decision) = trace.since_fault().decisions().find(|(record, decision)| {
            matches!(decision, D::IgnoresDuplicate | D::AppliesAgain)
                && trace.topic(record) == lost.topic
        })?;
        // The lost response may itself have been one to a duplicate.
        if repeated.id < attempt.record.id {
            return None;
        }
        let fact = match decision {
            D::IgnoresDuplicate => Fact::RecognisesDuplicate,
            _ => Fact::Decision(decision),
        };
        Some(vec![lost, retry(trace, *attempt), trace.prompted(repeated, fact)?])
    })
}

/// A node fails a client, while its peers and the monitor go on hearing from it.
pub(super) fn gray_failure(trace: &Trace<'_>) -> Events {
    let (hit, request) = worst(trace)?;
    let Message { record, from, to, .. } = hit.message;
    let node = if from.is_node() { from } else { to };
    let is_dropped = matches!(trace.fault.fault.spec.inner(), FaultSpec::Gray { .. })
        && hit.harm == Harm::Dropped;
    let first = if is_dropped {
        trace.showing(hit.message, Fact::DropsRequest { client: from }).by(node)
    } else {
        hit.event(trace)
    };
    let mut events = vec![first, ending(trace, request)?];
    events.extend(heartbeat(trace, node, record).or_else(|| retry_after(trace, request, record)));
    events.extend(health_check(trace, node, record));
    events.order_by_key(KeyEvent::record);
    Some(events)
}

/// Tells the next heartbeat of a leader that is never replaced.
fn heartbeat(trace: &Trace<'_>, leader: Address, after: &Record) -> Option<KeyEvent> {
    if trace.fault.failover.is_some() || trace.cluster.leaders.first()?.0 != leader {
        return None;
    }
    let heartbeat = trace.all().after(after).arrived().find(|message| {
        message.from == leader
            && message.sent() > after.id
            && message.facts().purpose == Purpose::Heartbeat
    })?;
    Some(trace.showing(heartbeat, Fact::KeepsLeader { leader }))
}

/// Tells the monitor's alarm about a node or, if there is none, the next ping that the node answers.
pub(super) fn health_check(trace: &Trace<'_>, member: Address, after: &Record) -> Option<KeyEvent> {
    let alarm = trace.since_fault().iter().find(|record| {
        matches!(record.what, EventKind::Client(ClientReport::Judged { node, healthy: false, .. }) if node == member)
    });
    if let Some(alarm) = alarm {
        return Some(trace.event(alarm, Fact::RaisesAlarm { member })?.about(Topic::Background));
    }
    let pong = trace.all().after(after).arrived().find(|message| {
        message.from == member
            && matches!(message.to, Address::Monitor(_))
            && message.detail.answers().is_none()
    })?;
    Some(trace.showing(pong, Fact::AnswersPing))
}

/// A full queue drops a request, its client retries, a node suspects the busy leader, and the
/// client gives up.
pub(super) fn overload(trace: &Trace<'_>) -> Events {
    let overflows = trace.since_fault().lost().filter(|message| {
        matches!(
            message.record.what,
            EventKind::Withheld { why: DropReason::Overflow | DropReason::Shed, .. }
        ) && matches!(message.from, Address::Client(_))
    });
    let dropped = overflows
        .take(HITS_MAX)
        .filter_map(|message| Some((message, trace.requests.get(trace.topic(message.record))?)));
    let is_given_up = |request: &Request<'_>| request.end.is_some() && request.outcome.is_none();
    let (overflow, request) = dropped.min_by_key(|(_, request)| !is_given_up(request))?;
    let mut events = vec![trace.showing(overflow, Fact::FillsQueue).by(overflow.to)];
    events.extend(retry_after(trace, request, overflow.record));
    events.extend(trace.all().after(overflow.record).decisions().find_map(|(record, decision)| {
        let member = abandoned_leader(decision)?;
        if record.who == Some(member) || !trace.is_running(member, record.at) {
            return None;
        }
        trace.event(record, Fact::Suspects { member, is_running: true })
    }));
    if is_given_up(request) {
        events.extend(ending(trace, request));
    }
    events.order_by_key(KeyEvent::record);
    Some(events)
}
