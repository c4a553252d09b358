//! Trace records as the entries of a sequence diagram.

use super::pair_sends_and_deliveries::{DropPoint, drop_location};
use crate::lab::Session;
use crate::lab::text::message_fields::ArrowLabel;
use crate::lab::text::values::ValueNames;
use crate::protocols::facts::{Leadership, TimerPurpose};
use crate::sim::event_and_timer_text::timer_title;
use crate::sim::script::Sentence;
use crate::sim::{
    Address, EventId, EventKind, FaultId, FaultPrimitive, Lie, ProcessState, ProtocolEvent, Record,
};

/// The number of records that are read, which is more than any screen shows.
const RECORDS_MAX: usize = 2_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum End {
    Delivered,
    Lost(DropPoint),
    InFlight,
    Held,
}

/// A message at its arrival, or something that happened to a node or client.
#[derive(Clone, Debug)]
pub(crate) struct Exchange {
    /// Its record. For a waiting message, this is the id that the next record will have.
    pub at: EventId,
    /// The sender of a message.
    pub who: Address,
    pub what: What,
    pub label: ArrowLabel,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum What {
    Message(Passage),
    Life(ProcessState),
    Timeout,
    /// The node has become the leader.
    Leads,
    Other,
}

/// The way of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Passage {
    pub to: Address,
    pub end: End,
    pub sent: EventId,
    /// Whether its time on the way matters: it was held, took longer than the network ever does by
    /// itself, or is a write that overlaps another request.
    pub is_delayed: bool,
}

impl Exchange {
    pub fn event(at: EventId, who: Address, what: What, text: String) -> Exchange {
        Exchange { at, who, what, label: ArrowLabel::plain(text) }
    }

    pub const fn passage(&self) -> Option<Passage> {
        if let What::Message(passage) = self.what { Some(passage) } else { None }
    }

    /// Lists its sender and its receiver, or just its node.
    pub fn members(&self) -> impl Iterator<Item = Address> + use<> {
        [self.who].into_iter().chain(self.passage().map(|it| it.to))
    }

    /// Returns the earliest record that it stands for.
    pub fn first(&self) -> EventId {
        self.passage().map_or(self.at, |it| it.sent)
    }
}

fn message(session: &Session, record: &Record, values: &ValueNames) -> Option<Exchange> {
    let cause = |place: usize| session.record(record.because.get(place)?.id());
    let (EventKind::Delivered { from, detail } | EventKind::Withheld { from, detail, .. }) =
        &record.what
    else {
        return None;
    };
    let (from, end) = (*from, end(session, record)?);
    let sent = record.because.first().map_or(record.id, |it| it.id());
    let usual = session.scenario().network.longest_latency();
    let is_slow = cause(0).is_none_or(|it| record.at.since(it.at).0 > 2 * usual.0);
    let was_held = end == End::Delivered && record.because.len() > 1 && session.has_sentences();
    let passage = Passage { to: record.who?, end, sent, is_delayed: is_slow || was_held };
    let label = session.arrow_label(sent, detail, values);
    Some(Exchange { at: record.id, who: from, what: What::Message(passage), label })
}

pub(crate) fn exchange(
    session: &Session,
    record: &Record,
    values: &ValueNames,
) -> Option<Exchange> {
    let has_effect = || {
        session.record(EventId(record.id.0 + 1)).is_none_or(|next| {
            next.because.iter().any(|it| it.id() == record.id) && next.at == record.at
        })
    };
    let (what, text) = match &record.what {
        EventKind::Life(state @ ProcessState::Down) => (What::Life(*state), "crashed"),
        EventKind::Life(state @ ProcessState::Paused) => (What::Life(*state), "paused"),
        EventKind::Life(state @ ProcessState::Up) => (What::Life(*state), "runs again"),
        EventKind::Fired { timer }
            if TimerPurpose::of(timer) != Some(TimerPurpose::Arrival) && has_effect() =>
        {
            (What::Timeout, timer_title(timer))
        }
        EventKind::Noted(ProtocolEvent::Role { role, .. }) if role.is_alone() => {
            (What::Leads, session.scenario().protocol.entry().words.role(*role))
        }
        _ => return message(session, record, values),
    };
    Some(Exchange::event(record.id, record.who?, what, text.to_owned()))
}

/// Reads a conclusion that a node has drawn, and that no message of its own shows.
fn conclusion(session: &Session, record: &Record) -> Option<Exchange> {
    let EventKind::Noted(event) = &record.what else { return None };
    // A node that suspects its leader calls an election, which shows.
    let only_detects = session.facts().leadership == Leadership::None;
    let text = match event {
        ProtocolEvent::Suspects(node) if only_detects => format!("suspects {node}"),
        ProtocolEvent::Trusts(node) if only_detects => format!("trusts {node} again"),
        ProtocolEvent::Buries(node) => format!("declares {node} dead"),
        ProtocolEvent::TransactionEnded { commit: true, .. } => "commits".to_owned(),
        ProtocolEvent::TransactionEnded { commit: false, .. } => "aborts".to_owned(),
        _ => return None,
    };
    Some(Exchange::event(record.id, record.who?, What::Other, text))
}

/// Marks the messages that were on their way when the user delivered a later one out of turn. That
/// takes no time, so nothing else shows that they are late.
fn mark_overtaken(all: &mut [Exchange], is_out_of_turn: impl Fn(EventId) -> bool) {
    let mut overtaker: Option<EventId> = None;
    for exchange in all {
        let What::Message(passage) = &mut exchange.what else { continue };
        passage.is_delayed |= overtaker > Some(passage.sent);
        if passage.end == End::Delivered && is_out_of_turn(exchange.at) {
            overtaker = overtaker.max(Some(passage.sent));
        }
    }
}

/// Lists what has happened since the clock stopped, and then each of `Session::waiting`.
pub(crate) fn read(session: &Session) -> Vec<Exchange> {
    let begun = session.director().map_or(&[][..], |it| &it.begun);
    let stop = begun.iter().rfind(|(cue, _)| cue.sentence == Sentence::Stop).or(begun.first());
    let (values, waiting) = (ValueNames::of_run(session), session.waiting());
    let first = stop.map_or(session.next_record(), |(_, first)| *first);
    let recent = session.newest_records().take_while(|it| it.id >= first).take(RECORDS_MAX);
    let mut all: Vec<Exchange> = recent
        .filter_map(|it| exchange(session, it, &values).or_else(|| conclusion(session, it)))
        .collect();
    all.reverse();
    all.extend(waiting.iter().map(|it| {
        let end = if it.is_held { End::Held } else { End::InFlight };
        let what = What::Message(Passage { to: it.to, end, sent: it.sent, is_delayed: it.is_held });
        let label = session.arrow_label(it.sent, &it.detail, &values);
        Exchange { at: session.next_record(), who: it.from, what, label }
    }));
    mark_overtaken(&mut all, |at| {
        begun
            .iter()
            .any(|(cue, first)| *first == at && matches!(cue.sentence, Sentence::Deliver(_)))
    });
    // A message from before the clock stopped may have outlived its sender.
    let oldest = all.iter().map(Exchange::first).min().unwrap_or(first);
    let earlier = (oldest.0..first.0).rev().take(RECORDS_MAX).map(EventId);
    let lives = earlier.filter_map(|id| session.record(id));
    for record in lives.filter(|it| matches!(it.what, EventKind::Life(_))) {
        all.splice(0..0, exchange(session, record, &values));
    }
    all
}

/// Lists the faults that have altered the message which the record `sent` sent to `to`.
pub(crate) fn forgers(
    session: &Session,
    sent: EventId,
    to: Address,
) -> impl Iterator<Item = FaultId> {
    let causes = session.record(sent).into_iter().flat_map(|it| it.because.iter().skip(1));
    causes.filter_map(move |cause| {
        let EventKind::Pulled { fault, lever } = &session.record(cause.id())?.what else {
            return None;
        };
        let alters = match **lever {
            FaultPrimitive::Lie { lie: Lie::Withhold { .. }, .. } => false,
            // An equivocating node tells each peer something else, but its clients the truth.
            FaultPrimitive::Lie { lie: Lie::Equivocate { .. }, .. } => to.is_node(),
            FaultPrimitive::Lie { .. } | FaultPrimitive::Corrupt { .. } => true,
            FaultPrimitive::Content { .. } => true,
            _ => false,
        };
        alters.then_some(*fault)
    })
}

/// Returns how a message's journey ended, if `record` ends one.
pub(crate) fn end(session: &Session, record: &Record) -> Option<End> {
    match record.what {
        EventKind::Delivered { .. } => Some(End::Delivered),
        EventKind::Withheld { why, .. } => {
            let cause = record.because.get(1).and_then(|it| session.record(it.id()));
            Some(End::Lost(drop_location(why, cause)))
        }
        _ => None,
    }
}
