//! Summarises what one action of the user has led to in manual mode: the most important step of a
//! node, and what a client has learned.
//!
//! In *manual mode* the clock is stopped, and the user decides what happens to each message. The
//! action's trace records are those from `since` on. A *step* is one call of a node's handler. Its
//! *trigger* is the record that was handled, and its *effects* are the records that it wrote.

use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, Op, Outcome, ProcessState, ProtocolEvent, Reaction,
    Record,
};

use super::node_steps;
use super::values::ValueNames;
use super::{message_label, trace_record};
use crate::{Names, Session};

/// The most records of an action that are read. If it has more, these are the last ones.
const RECORDS_MAX: usize = 600;

/// How much a step says about the action that led to it, least first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Importance {
    /// A fault takes effect or is healed, or a setting changes.
    Fault,
    /// A node ignores a message.
    Ignored,
    /// A node handles a message or a timeout.
    Handled,
    MessageLost,
    /// A node learns a result, such as a commit.
    Result,
    /// A node makes a decision that is not routine.
    Decision,
    NewLeader,
    /// A node crashes, pauses or runs again.
    ProcessState,
}

/// Says what has happened since a record, in a sentence or two.
pub fn result(session: &Session, since: EventId) -> Option<String> {
    let values = ValueNames::of_run(session);
    let step = main_step(session, since).and_then(|step| describe_step(session, step, since));
    let request_end = describe_last_request_end(session, since, &values);

    match (step, request_end) {
        (Some(step), Some(request_end)) => Some(format!("{step} {request_end}")),
        (Some(sentence), None) | (None, Some(sentence)) => Some(sentence),
        (None, None) => {
            // With no step and no finished request to report, mention a response's arrival.
            records(session, since).find_map(|record| describe_response(session, record, &values))
        }
    }
}

/// Returns the trigger of the most important step since a record.
pub fn main_step(session: &Session, since: EventId) -> Option<&Record> {
    let steps = records(session, since).filter_map(|step| Some((importance(session, step)?, step)));
    let (_, step) = steps.max_by_key(|&(importance, step)| {
        // Of equally important steps, take the last. But take the first node to learn a result,
        // because those that follow only repeat it. Subtracting the id reverses the order.
        let EventId(id) = step.id;
        let tie_break = if importance == Importance::Result { u32::MAX - id } else { id };
        (importance, tie_break)
    })?;
    Some(step)
}

/// Lists the action's records, newest first.
fn records(session: &Session, since: EventId) -> impl Iterator<Item = &Record> {
    session.newest_records().take_while(move |record| record.id >= since).take(RECORDS_MAX)
}

/// Rates the step that `trigger` begins. Returns `None` if there is no step worth describing.
fn importance(session: &Session, trigger: &Record) -> Option<Importance> {
    let is_at_node = trigger.who.is_some_and(Address::is_node);
    match trigger.what {
        EventKind::StateChanged(_) => Some(Importance::ProcessState),
        EventKind::Dropped { .. } => Some(Importance::MessageLost),
        EventKind::PrimitiveApplied { .. } | EventKind::Healed(_) | EventKind::Switched { .. } => {
            Some(Importance::Fault)
        }
        EventKind::Delivered { .. } | EventKind::Fired { .. } if is_at_node => {
            let is_ignored = matches!(session.reaction(trigger.id), Some(Reaction::Ignores(_)));
            let of_handling = if is_ignored { Importance::Ignored } else { Importance::Handled };
            // An effect that is rated at all outranks the mere handling.
            Some(importance_of_effects(session, trigger).unwrap_or(of_handling))
        }
        // A sync matters only through its effects.
        EventKind::Synced { .. } if is_at_node => importance_of_effects(session, trigger),
        _ => None,
    }
}

/// Rates the most important effect of the step that `trigger` begins.
fn importance_of_effects(session: &Session, trigger: &Record) -> Option<Importance> {
    let effects = node_steps::effects(session, trigger);
    effects.iter().filter_map(|effect| effect_importance(effect, trigger)).max()
}

/// Rates one effect of the step that `trigger` begins. Returns `None` for an ordinary effect.
fn effect_importance(effect: &Record, trigger: &Record) -> Option<Importance> {
    let is_after_sync = matches!(trigger.what, EventKind::Synced { .. });
    match &effect.what {
        // The node becomes leader or primary.
        EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_leader_or_primary() => {
            Some(Importance::NewLeader)
        }
        EventKind::Noted(ProtocolEvent::Decided { .. } | ProtocolEvent::Suspects(_)) => {
            Some(Importance::Result)
        }
        // The end of a transaction is recorded once it is on the disk, but the message that
        // brought the outcome says more than the sync.
        EventKind::Noted(ProtocolEvent::TransactionEnded { .. }) if !is_after_sync => {
            Some(Importance::Result)
        }
        _ => {
            let (_, decision) = effect.decision()?;
            if decision.kind.is_routine() { None } else { Some(Importance::Decision) }
        }
    }
}

fn describe_step(session: &Session, step: &Record, since: EventId) -> Option<String> {
    let node = step.who.map_or_default(|node| node.to_string());
    match &step.what {
        EventKind::Dropped { from, detail: message, why } => {
            let name = message_label::name(message);
            let reason = trace_record::withheld(*why);
            Some(format!("{node} does not get the \"{name}\" of {from}: {reason}."))
        }
        // `Up` also ends a pause. Only a restart has a `Booted` record.
        EventKind::StateChanged(ProcessState::Up)
            if records(session, since).any(|record| record.what == EventKind::Booted) =>
        {
            Some(format!("{node} restarts, and remembers only what is on its disk."))
        }
        _ => node_steps::narrate(session, step).into_iter().next(),
    }
}

/// Says in a sentence how the action's last request ended. Returns `None` in a service graph.
fn describe_last_request_end(
    session: &Session,
    since: EventId,
    values: &ValueNames,
) -> Option<String> {
    if session.scenario().is_service_graph() {
        return None;
    }
    let clause = records(session, since).find_map(|record| describe_request_end(record, values))?;
    Some(Names::of(session.scenario()).sentence(&clause))
}

/// Says how a client's request ended, if `record` is the end of one.
fn describe_request_end(record: &Record, values: &ValueNames) -> Option<String> {
    let client = record.who.filter(|address| !address.is_node())?;
    let EventKind::Client(report) = &record.what else { return None };
    let ending = match report {
        ClientReport::Returned { op, outcome, .. } => describe_outcome(*op, *outcome, values),
        ClientReport::Abandoned { .. } => "gives up on its request".to_owned(),
        _ => return None,
    };
    Some(format!("{client} {ending}"))
}

/// Describes a request's outcome, as a phrase that follows the client's name.
fn describe_outcome(op: Op, outcome: Outcome, values: &ValueNames) -> String {
    if let Some(value) = message_label::value_read(outcome) {
        return format!("reads {}", values.name(value));
    }
    match (op, outcome) {
        (_, Outcome::Read(None)) => "reads nothing".to_owned(),
        (Op::Write { value, .. }, Outcome::Written) => {
            format!("is told that {} is written", values.name(value))
        }
        _ => "is told that its request has failed".to_owned(),
    }
}

/// Says which response a client gets, if `record` is the arrival of one.
fn describe_response(session: &Session, record: &Record, values: &ValueNames) -> Option<String> {
    let EventKind::Delivered { from, detail: message } = &record.what else { return None };
    let client = record.who?;
    let name = message_label::both_names(message, None, values).full;
    let state = if session.is_waiting(client) { "is still open" } else { "is over" };
    Some(format!("{client} gets \"{name}\" from {from}. Its request {state}."))
}
