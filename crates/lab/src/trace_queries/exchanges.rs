//! Reads trace records as the entries of a sequence diagram.
//!
//! A [`DiagramEntry`] is a message, or an event such as a crash or a timeout. [`exchange`]
//! reads one record. [`read`] lists the entries for manual mode, in which the clock is stopped and
//! the user or a script delivers, holds or drops each message.

use faultlab_protocols::protocols::facts::{Leadership, TimerPurpose};
use faultlab_sim::event_and_timer_text::timer_title;
use faultlab_sim::script::Sentence;
use faultlab_sim::{
    Address, EventId, EventKind, FaultId, FaultPrimitive, Lie, ProcessState, ProtocolEvent, Record,
    Span,
};

use super::navigation;
use super::pair_sends_and_deliveries::{DropPoint, drop_location};
use crate::Session;
use crate::text::message_fields::ArrowLabel;
use crate::text::values::ValueNames;

/// The number of records that are read, which is more than any screen shows.
const RECORDS_MAX: usize = 2_000;

/// What has become of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    Delivered,
    Lost(DropPoint),
    InFlight,
    /// The user or a script is holding it back.
    Held,
}

/// A message at its arrival, or something that happened to a node or client.
#[derive(Clone, Debug)]
pub struct DiagramEntry {
    /// Its record. For a waiting message, this is the id that the next record will have.
    pub record: EventId,
    /// The sender of a message, or the node or client of an event.
    pub source: Address,
    pub kind: EntryKind,
    pub label: ArrowLabel,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryKind {
    Message(MessageRoute),
    /// The node has crashed, paused or started to run again.
    ProcessState(ProcessState),
    Timeout,
    /// The node has become the leader.
    Elected,
    Other,
}

/// A message's path from its sender to its receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageRoute {
    pub to: Address,
    pub end: End,
    pub sent: EventId,
    /// Whether its time in flight matters: it was held, took longer than the network ever does by
    /// itself, or is a write that overlaps another request.
    pub is_delayed: bool,
}

impl DiagramEntry {
    pub fn event(at: EventId, who: Address, what: EntryKind, text: String) -> DiagramEntry {
        DiagramEntry { record: at, source: who, kind: what, label: ArrowLabel::plain(text) }
    }

    /// Returns the route of the entry's message, if it is one.
    pub const fn route(&self) -> Option<MessageRoute> {
        if let EntryKind::Message(route) = self.kind { Some(route) } else { None }
    }

    /// Lists its sender and its receiver, or just its node.
    pub fn participants(&self) -> impl Iterator<Item = Address> + use<> {
        let receiver = self.route().map(|route| route.to);
        [Some(self.source), receiver].into_iter().flatten()
    }

    /// Returns its earliest record: the send of a message, or else its only record.
    pub fn first(&self) -> EventId {
        self.route().map_or(self.record, |route| route.sent)
    }
}

/// Lists what has happened since the clock stopped, and then the messages that are still held or in
/// flight.
pub fn read(session: &Session) -> Vec<DiagramEntry> {
    let values = ValueNames::of_run(session);
    let first = first_record_since_stop(session);

    let recent = session.newest_records().take_while(|record| record.id >= first).take(RECORDS_MAX);
    let mut entries: Vec<DiagramEntry> = recent
        .filter_map(|record| {
            exchange(session, record, &values).or_else(|| conclusion(session, record))
        })
        .collect();
    entries.reverse();
    entries.extend(waiting_messages(session, &values));
    mark_overtaken(session, &mut entries);

    // A message from before the clock stopped may have outlived its sender, so show that crash too.
    let oldest = entries.iter().map(DiagramEntry::first).min().unwrap_or(first);
    for id in (oldest.0..first.0).rev().take(RECORDS_MAX) {
        if let Some(record) = session.record(EventId(id))
            && matches!(record.what, EventKind::StateChanged(_))
            && let Some(entry) = exchange(session, record, &values)
        {
            entries.insert(0, entry);
        }
    }
    entries
}

/// Returns the first record since the clock last stopped, or else since the script's first line.
fn first_record_since_stop(session: &Session) -> EventId {
    let Some(director) = session.director() else { return session.next_record() };
    // The director carries out the commands of manual mode. It lists each command that has begun,
    // with the first record that followed.
    let commands = &director.begun;
    let last_stop = commands.iter().rfind(|(line, _)| line.sentence == Sentence::StopClock);
    match last_stop.or(commands.first()) {
        Some((_, first)) => *first,
        None => session.next_record(),
    }
}

/// Returns an entry for each message that is held or in flight.
fn waiting_messages(session: &Session, values: &ValueNames) -> Vec<DiagramEntry> {
    let mut entries = Vec::new();
    for message in session.waiting() {
        let end = if message.is_held { End::Held } else { End::InFlight };
        let route =
            MessageRoute { to: message.to, end, sent: message.sent, is_delayed: message.is_held };
        entries.push(DiagramEntry {
            record: session.next_record(),
            source: message.from,
            kind: EntryKind::Message(route),
            label: session.arrow_label(message.sent, &message.detail, values),
        });
    }
    entries
}

/// Marks the messages that a later one has overtaken as delayed. For example, n1 sends A and then
/// B, and the user delivers B first. The clock is stopped, so A's latency does not show the delay.
fn mark_overtaken(session: &Session, entries: &mut [DiagramEntry]) {
    // The latest send among the messages that were delivered out of turn so far.
    let mut overtaker: Option<EventId> = None;
    for entry in entries {
        let EntryKind::Message(route) = &mut entry.kind else { continue };
        route.is_delayed |= overtaker > Some(route.sent);
        if route.end == End::Delivered && is_delivered_on_command(session, entry.record) {
            overtaker = overtaker.max(Some(route.sent));
        }
    }
}

/// Returns whether the user or a script asked for the delivery in the record `arrival`.
fn is_delivered_on_command(session: &Session, arrival: EventId) -> bool {
    let Some(director) = session.director() else { return false };
    let mut lines = director.begun.iter();
    lines.any(|(line, first)| *first == arrival && matches!(line.sentence, Sentence::Deliver(_)))
}

/// Returns the entry for a record, if it is a message's arrival, a change of process state, a
/// timeout or an election win.
pub fn exchange(session: &Session, record: &Record, values: &ValueNames) -> Option<DiagramEntry> {
    let (what, text) = match &record.what {
        EventKind::StateChanged(state @ ProcessState::Down) => {
            (EntryKind::ProcessState(*state), "crashed")
        }
        EventKind::StateChanged(state @ ProcessState::Paused) => {
            (EntryKind::ProcessState(*state), "paused")
        }
        EventKind::StateChanged(state @ ProcessState::Up) => {
            (EntryKind::ProcessState(*state), "runs again")
        }
        EventKind::Fired { timer } => {
            let begins_next_request = TimerPurpose::of(timer) == Some(TimerPurpose::Arrival);
            if begins_next_request || !may_have_effect(session, record) {
                return None;
            }
            (EntryKind::Timeout, timer_title(timer))
        }
        EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_leader_or_primary() => {
            (EntryKind::Elected, session.scenario().protocol.entry().terminology.role(*role))
        }
        _ => return message(session, record, values),
    };
    Some(DiagramEntry::event(record.id, record.who?, what, text.to_owned()))
}

/// Returns whether the next record is an immediate effect of `record`, or does not exist yet.
fn may_have_effect(session: &Session, record: &Record) -> bool {
    let Some(next) = session.record(EventId(record.id.0 + 1)) else { return true };
    next.at == record.at && next.because.iter().any(|cause| cause.id() == record.id)
}

/// Returns the entry for a message, if `record` is its delivery or loss.
fn message(session: &Session, record: &Record, values: &ValueNames) -> Option<DiagramEntry> {
    let (EventKind::Delivered { from, detail } | EventKind::Dropped { from, detail, .. }) =
        &record.what
    else {
        return None;
    };
    let end = end(session, record)?;
    let sent = record.because.first().map_or(record.id, |cause| cause.id());

    // A message whose send is no longer in memory counts as slow.
    let is_slow = navigation::cause(session, record)
        .is_none_or(|send| is_unusually_slow(session, record.at.since(send.at)));
    // A delivery normally has only its send as a cause. In a scripted run, a second cause shows
    // that the message was held back.
    let was_held = end == End::Delivered && record.because.len() > 1 && session.has_sentences();
    let route = MessageRoute { to: record.who?, end, sent, is_delayed: is_slow || was_held };

    let label = session.arrow_label(sent, detail, values);
    Some(DiagramEntry { record: record.id, source: *from, kind: EntryKind::Message(route), label })
}

/// Returns whether a message took over twice as long as the network does without a fault.
pub(super) fn is_unusually_slow(session: &Session, latency: Span) -> bool {
    latency.0 > 2 * session.scenario().network.longest_latency().0
}

/// Reads a conclusion that a node has drawn, and that no message of its own shows.
fn conclusion(session: &Session, record: &Record) -> Option<DiagramEntry> {
    let EventKind::Noted(event) = &record.what else { return None };
    // A node that suspects its leader starts an election, whose messages show the suspicion.
    let is_leaderless = session.facts().leadership == Leadership::None;
    let text = match event {
        ProtocolEvent::Suspects(node) if is_leaderless => format!("suspects {node}"),
        ProtocolEvent::Trusts(node) if is_leaderless => format!("trusts {node} again"),
        ProtocolEvent::DeclaredDead(node) => format!("declares {node} dead"),
        ProtocolEvent::TransactionEnded { commit: true, .. } => "commits".to_owned(),
        ProtocolEvent::TransactionEnded { commit: false, .. } => "aborts".to_owned(),
        _ => return None,
    };
    Some(DiagramEntry::event(record.id, record.who?, EntryKind::Other, text))
}

/// Lists the faults that have altered the message which the record `sent` sent to `to`.
pub fn forgers(session: &Session, sent: EventId, to: Address) -> impl Iterator<Item = FaultId> {
    // Skip the send's first cause, which is the event that its node was handling. A fault is among
    // the others as a `PrimitiveApplied` record, which says what the fault did.
    let causes = session.record(sent).into_iter().flat_map(|send| send.because.iter().skip(1));
    causes.filter_map(move |cause| match &session.record(cause.id())?.what {
        EventKind::PrimitiveApplied { fault, primitive } if alters_message(primitive, to) => {
            Some(*fault)
        }
        _ => None,
    })
}

fn alters_message(primitive: &FaultPrimitive, receiver: Address) -> bool {
    match primitive {
        FaultPrimitive::Lie { lie: Lie::Withhold { .. }, .. } => false,
        // An equivocating node tells each peer something else, but its clients the truth.
        FaultPrimitive::Lie { lie: Lie::Equivocate { .. }, .. } => receiver.is_node(),
        FaultPrimitive::Lie { .. }
        | FaultPrimitive::Corrupt { .. }
        | FaultPrimitive::Content { .. } => true,
        _ => false,
    }
}

/// Returns how a message's journey ended, if `record` ends one.
pub fn end(session: &Session, record: &Record) -> Option<End> {
    match record.what {
        EventKind::Delivered { .. } => Some(End::Delivered),
        EventKind::Dropped { why, .. } => {
            // The first cause is the send, and the second is the fault, if any.
            let fault = record.because.get(1).and_then(|cause| session.record(cause.id()));
            Some(End::Lost(drop_location(why, fault)))
        }
        _ => None,
    }
}
