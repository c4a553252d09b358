//! Says the result of one action: its most telling step, and what the clients learned.

use super::node_steps::{self};
use super::values::ValueNames;
use super::{message_label, trace_record};
use crate::lab::{Names, Session};
use crate::sim::{
    ClientReport, EventId, EventKind, Op, Outcome, ProcessState, ProtocolEvent, Reaction, Record,
};

/// The most records of an action that are read. Of a longer one, these are the last.
const RECORDS_MAX: usize = 600;

/// How much a step says about the action that led to it, least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    Fault,
    Ignored,
    Handled,
    Lost,
    /// The first node learns a result. Those that follow only repeat it.
    Result,
    Decision,
    Leads,
    Life,
}

fn weight(session: &Session, step: &Record) -> Option<Weight> {
    let own = match step.what {
        EventKind::Life(_) => return Some(Weight::Life),
        EventKind::Withheld { .. } => return Some(Weight::Lost),
        EventKind::Pulled { .. } | EventKind::Healed(_) | EventKind::Switched { .. } => {
            return Some(Weight::Fault);
        }
        _ if step.who.is_none_or(|who| !who.is_node()) => return None,
        EventKind::Delivered { .. } | EventKind::Fired { .. } => match session.reaction(step.id) {
            Some(Reaction::Ignores(_)) => Some(Weight::Ignored),
            _ => Some(Weight::Handled),
        },
        EventKind::Synced { .. } => None,
        _ => return None,
    };
    let of_effect = |it: &Record| match &it.what {
        EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_alone() => {
            Some(Weight::Leads)
        }
        EventKind::Noted(ProtocolEvent::Decided { .. } | ProtocolEvent::Suspects(_)) => {
            Some(Weight::Result)
        }
        // It is noted once it is on the disk, but the message that brought it says more.
        EventKind::Noted(ProtocolEvent::TransactionEnded { .. }) if own.is_some() => {
            Some(Weight::Result)
        }
        _ => it.decision().filter(|it| !it.1.kind.is_routine()).map(|_| Weight::Decision),
    };
    node_steps::effects(session, step).into_iter().filter_map(of_effect).chain(own).max()
}

fn records(session: &Session, since: EventId) -> impl Iterator<Item = &Record> {
    session.newest_records().take_while(move |it| it.id >= since).take(RECORDS_MAX)
}

/// Returns the most telling step since a record.
pub(crate) fn main_step(session: &Session, since: EventId) -> Option<&Record> {
    let steps = records(session, since).filter_map(|it| Some((weight(session, it)?, it)));
    let order = |(weight, it): &(Weight, &Record)| {
        (*weight, if *weight == Weight::Result { u32::MAX - it.id.0 } else { it.id.0 })
    };
    steps.max_by_key(order).map(|it| it.1)
}

fn tell_step(session: &Session, step: &Record, since: EventId) -> Option<String> {
    let who = step.who.map(|it| it.to_string()).unwrap_or_default();
    match &step.what {
        EventKind::Withheld { from, detail, why } => {
            let (name, why) = (message_label::name(detail), trace_record::withheld(*why));
            Some(format!("{who} does not get the \"{name}\" of {from}: {why}."))
        }
        EventKind::Life(ProcessState::Up)
            if records(session, since).any(|it| it.what == EventKind::Booted) =>
        {
            Some(format!("{who} restarts, and remembers only what is on its disk."))
        }
        _ => node_steps::narrate(session, step).into_iter().next(),
    }
}

/// Says how a client's request ended, or else which response the client has just got.
fn tell_client(record: &Record, values: &ValueNames) -> Option<String> {
    let who = record.who.filter(|it| !it.is_node())?;
    match &record.what {
        EventKind::Client(ClientReport::Returned { op, outcome, .. }) => {
            Some(match (op, outcome, message_label::value_read(*outcome)) {
                (_, _, Some(value)) => format!("{who} reads {}", values.name(value)),
                (_, Outcome::Read(None), _) => format!("{who} reads nothing"),
                (Op::Write { value, .. }, Outcome::Written, _) => {
                    format!("{who} is told that {} is written", values.name(*value))
                }
                _ => format!("{who} is told that its request has failed"),
            })
        }
        EventKind::Client(ClientReport::GaveUp { .. }) => {
            Some(format!("{who} gives up on its request"))
        }
        _ => None,
    }
}

/// Says what has happened since a record, in a sentence or two.
pub(crate) fn result(session: &Session, since: EventId) -> Option<String> {
    let (values, names) = (ValueNames::of_run(session), Names::of(session.scenario()));
    let step = main_step(session, since).and_then(|step| tell_step(session, step, since));
    let is_cluster = session.scenario().services().is_none();
    let ended =
        records(session, since).filter(|_| is_cluster).find_map(|it| tell_client(it, &values));
    let told: Vec<String> = step.into_iter().chain(ended.map(|it| names.sentence(&it))).collect();
    if !told.is_empty() {
        return Some(told.join(" "));
    }
    records(session, since).find_map(|it| {
        let EventKind::Delivered { from, detail } = &it.what else { return None };
        let ([name, _], who) = (message_label::both_names(detail, None, &values), it.who?);
        let state = if session.is_waiting(who) { "is still open" } else { "is over" };
        Some(format!("{who} gets \"{name}\" from {from}. Its request {state}."))
    })
}
