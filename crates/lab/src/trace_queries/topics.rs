//! Finds the *topic* of a record: the request, election or other activity that it is part of.
//!
//! A record that names no topic itself inherits the topic of its cause. For example, a follower's
//! ack belongs to the client request that made the leader replicate an entry.

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_protocols::protocols::facts::{Leadership, TimerPurpose};
use faultlab_sim::client::{ANSWER, CALL};
use faultlab_sim::{Address, ClientReport, EventId, EventKind, MessageSummary, Record};

use super::navigation;
use crate::session::Session;

/// The most causes that are followed: about ten messages, each after a write to the disk.
const CAUSES_MAX: usize = 40;
/// The most records from an event back to the message or timer that a node was handling.
const STEP_MAX: usize = 5;

/// Returns the topic of the record `id`. If the record names none, uses its nearest cause that
/// does.
pub fn of(session: &Session, id: EventId) -> Topic {
    ancestry(session, id).find_map(|record| named_by(session, record)).unwrap_or(Topic::Background)
}

/// Returns the delivery or the expired timer that a node or client was handling in a record.
pub fn trigger(session: &Session, id: EventId) -> Option<&Record> {
    let mut causes = ancestry(session, id).take(STEP_MAX);
    causes.find(|cause| matches!(cause.what, EventKind::Delivered { .. } | EventKind::Fired { .. }))
}

/// Lists a record, its cause, the cause of that, and so on.
fn ancestry(session: &Session, id: EventId) -> impl Iterator<Item = &Record> {
    std::iter::successors(session.record(id), |record| navigation::cause(session, record))
        .take(CAUSES_MAX)
}

/// Returns the topic that a record names itself, if any.
fn named_by(session: &Session, record: &Record) -> Option<Topic> {
    match &record.what {
        EventKind::Sent { to, detail } if !to.is_node() => Some(of_client_message(*to, detail)),
        EventKind::Sent { detail, .. } if !record.who?.is_node() => {
            Some(of_client_message(record.who?, detail))
        }
        EventKind::Client(
            ClientReport::Returned { call, .. } | ClientReport::Abandoned { call, .. },
        ) => Some((*call).into()),
        EventKind::Fired { timer } => of_timer(session, timer),
        _ => (session.facts().topic)(record),
    }
}

/// Returns the topic of a message to or from a client or monitor.
fn of_client_message(client: Address, message: &MessageSummary) -> Topic {
    if *message.kind == CALL || *message.kind == ANSWER {
        // A request (`CALL`) and its response (`ANSWER`) begin with the request's serial number.
        let [serial, ..] = message.values;
        Topic::Request(client, serial as u32)
    } else {
        Topic::Background
    }
}

/// Returns the topic that an expired timer begins, or `None` if it has the topic of its cause.
fn of_timer(session: &Session, timer: &str) -> Option<Topic> {
    let facts = session.facts();
    let has_stable_leader = facts.leadership == Leadership::Stable;
    match facts.timer(timer) {
        Some(TimerPurpose::Election | TimerPurpose::View | TimerPurpose::GrantedLease)
            if has_stable_leader =>
        {
            Some(Topic::Election)
        }
        Some(TimerPurpose::Heartbeat) if has_stable_leader => Some(Topic::Leadership),
        // A timer that waits for something is a timeout, and belongs to the activity that set it.
        _ if facts.awaited(timer).is_some() => None,
        _ => Some(Topic::Background),
    }
}
