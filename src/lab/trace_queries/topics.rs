//! Finds the topic of a record: the one that it names, or else that of its cause.

use crate::lab::session::Session;
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::{Leadership, TimerPurpose};
use crate::sim::client::{ANSWER, CALL};
use crate::sim::{ClientReport, EventId, EventKind, Record};

/// The most causes that are followed: about ten messages, each after a write to the disk.
const CAUSES_MAX: usize = 40;
/// The most records from an event back to the message or timer that a node was handling.
const STEP_MAX: usize = 5;

/// Lists a record, its cause, the cause of that, and so on.
fn ancestry(session: &Session, id: EventId) -> impl Iterator<Item = &Record> {
    let cause = |it: &&Record| session.record(it.because.first()?.id());
    std::iter::successors(session.record(id), cause).take(CAUSES_MAX)
}

/// Returns the delivery or the expired timer that a node or client was handling in a record.
pub(crate) fn trigger(session: &Session, id: EventId) -> Option<&Record> {
    let mut causes = ancestry(session, id).take(STEP_MAX);
    causes.find(|it| matches!(it.what, EventKind::Delivered { .. } | EventKind::Fired { .. }))
}

pub(crate) fn of(session: &Session, id: EventId) -> Topic {
    ancestry(session, id).find_map(|it| named(session, it)).unwrap_or(Topic::Background)
}

fn named(session: &Session, record: &Record) -> Option<Topic> {
    let facts = session.facts();
    match &record.what {
        EventKind::Sent { to, detail } if !(to.is_node() && record.who?.is_node()) => {
            let client = if to.is_node() { record.who? } else { *to };
            let is_call = *detail.kind == CALL || *detail.kind == ANSWER;
            let request = Topic::Request(client, detail.values[0] as u32);
            Some(if is_call { request } else { Topic::Background })
        }
        EventKind::Client(
            ClientReport::Returned { call, .. } | ClientReport::GaveUp { call, .. },
        ) => Some((*call).into()),
        EventKind::Fired { timer } => match (facts.timer(timer), facts.leadership) {
            (
                Some(TimerPurpose::Election | TimerPurpose::View | TimerPurpose::GrantedLease),
                Leadership::Stable,
            ) => Some(Topic::Election),
            (Some(TimerPurpose::Heartbeat), Leadership::Stable) => Some(Topic::Leadership),
            // A timeout continues whatever started it.
            _ if facts.awaited(timer).is_some() => None,
            _ => Some(Topic::Background),
        },
        _ => (facts.topic)(record),
    }
}
