//! How one message looks: its glyph, its colour and its label.
//!
//! A moving message is drawn as a *mark*, such as `●`, which differs for each kind of message. In a
//! still picture it is a whole arrow from its sender to where it ends. Labels are lists of
//! alternative texts, longest first.
//!
//! `Message::of` classifies a message from the trace by what a fault has done to it. `Visible` adds
//! its position, and `Visible::packet` turns that into the `Packet` that is drawn.

use faultlab_lab::text::message_label::with_value;
use faultlab_lab::trace_queries::exchanges;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::{DropPoint, End, MessagePath};
use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::{Address, Instant, MessageClass};

use super::super::unhealed_faults;
use super::motion::{self, ALMOST_THERE};
use super::{CardOf, Frame, is_between_nodes, is_link_cut, is_lost};
use crate::tui::widgets::stage::{Colours, Delivery, FORGED_MARK, Loss, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The marks of a protocol's kinds of message, in the order in which it lists them.
const REQUEST_MARKS: [char; 4] = ['●', '◆', '■', '▣'];
const REPLY_MARKS: [char; 3] = ['○', '◇', '□'];
/// The marks of a client's or monitor's request, and of its response.
const CLIENT_REQUEST_MARK: char = '•';
const CLIENT_RESPONSE_MARK: char = '◦';
/// How far along its whole arrow a message is that waits in its receiver's queue.
const QUEUED_PROGRESS: f32 = 0.9;

/// What a fault has done to a message, most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Impairment {
    /// A fault has altered its content.
    Forged,
    Lost,
    /// It takes more than twice as long as the network ever does by itself.
    Late,
    /// It is late because it waits at a node that is paused or busy.
    Queued,
    None,
}

impl Impairment {
    /// Returns whether this impairment is more important to show than `other`.
    pub(crate) fn outranks(self, other: Impairment) -> bool {
        self < other
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Message {
    pub path: MessagePath,
    pub impairment: Impairment,
}

/// A message that has been chosen for the picture.
pub(super) struct Visible {
    pub message: Message,
    /// How much of its way it has covered, from 0 to 1.
    pub progress: f32,
    /// Whether its whole way is drawn as an arrow.
    pub is_whole: bool,
}

impl Message {
    pub(crate) fn of(frame: &Frame<'_>, path: MessagePath) -> Message {
        let arrival = match path.end {
            End::Open { due } => due.unwrap_or(frame.now()),
            End::Arrived { at, .. } | End::Lost { at, .. } => at,
        };
        let longest_latency = frame.session().scenario().network.longest_latency();
        let is_late = arrival.since(path.sent_at).0 > 2 * longest_latency.0;
        // An open message is still in flight. Without a `due` time, it is in its receiver's queue.
        let is_queued = matches!(path.end, End::Open { due: None });
        let impairment = if is_altered_by_known_fault(frame, &path) {
            Impairment::Forged
        } else if is_lost(&path) {
            Impairment::Lost
        } else if is_late && is_queued {
            Impairment::Queued
        } else if is_late {
            Impairment::Late
        } else {
            Impairment::None
        };
        Message { path, impairment }
    }

    pub(crate) fn is_impaired(&self) -> bool {
        self.impairment != Impairment::None
    }

    pub(crate) fn is_forged(&self) -> bool {
        self.impairment == Impairment::Forged
    }

    /// Returns whether it is dropped at its sender or by a partition.
    pub(crate) fn is_dropped_early(&self, frame: &Frame<'_>) -> bool {
        matches!(self.outcome(frame), Delivery::Lost(Loss::AtSender | Loss::AtWall))
    }

    /// Returns the message as a whole arrow, with the progress that it has made by `now`.
    pub(crate) fn whole_arrow(self, now: Instant) -> Visible {
        let progress = match self.path.end {
            End::Open { due: Some(due) } => {
                motion::fraction_elapsed(self.path.sent_at, due, now).min(ALMOST_THERE)
            }
            End::Open { due: None } => QUEUED_PROGRESS,
            End::Arrived { .. } | End::Lost { .. } => 1.0,
        };
        Visible { message: self, progress, is_whole: true }
    }

    /// Returns a sort key for the order in which messages get room for their labels: impaired
    /// messages first, then those between nodes, and then control messages. Of two that are alike,
    /// the older comes first, so that it keeps its label.
    pub(crate) fn label_priority(&self) -> impl Ord + use<> {
        let involves_client = !is_between_nodes(&self.path);
        let is_routine = self.class() != MessageClass::Control;
        (self.impairment, involves_client, is_routine, self.path.sent)
    }

    const fn class(&self) -> MessageClass {
        self.path.detail.kind.nature
    }

    fn mark(&self, frame: &Frame<'_>) -> char {
        if self.is_forged() {
            return FORGED_MARK;
        }
        if !is_between_nodes(&self.path) {
            return if self.path.from.is_node() {
                CLIENT_RESPONSE_MARK
            } else {
                CLIENT_REQUEST_MARK
            };
        }

        // The protocol's requests and its replies are numbered separately.
        let is_reply = self.class() == MessageClass::Reply;
        let kinds = frame.session().scenario().protocol.entry().messages.iter();
        let index = kinds
            .filter(|kind| (kind.nature == MessageClass::Reply) == is_reply)
            .position(|kind| std::ptr::eq(*kind, self.path.detail.kind))
            .unwrap_or(0);
        let marks = if is_reply { &REPLY_MARKS[..] } else { &REQUEST_MARKS };
        marks[index % marks.len()]
    }

    fn colours(&self) -> Colours {
        let ink = |line, label| Colours { line, label };
        if self.is_forged() {
            return ink(StyleRole::Lost, StyleRole::Active);
        }
        if self.is_impaired() {
            return ink(StyleRole::Muted, StyleRole::Lost);
        }
        if !is_between_nodes(&self.path) {
            return ink(StyleRole::Border, StyleRole::Muted);
        }
        match self.class() {
            MessageClass::Control => ink(StyleRole::Text, StyleRole::Title),
            MessageClass::Reply => ink(StyleRole::Muted, StyleRole::Text),
            MessageClass::Request | MessageClass::Probe => {
                ink(StyleRole::Accent, StyleRole::Accent)
            }
        }
    }

    /// Returns whether the message arrives, or else where it is dropped.
    fn outcome(&self, frame: &Frame<'_>) -> Delivery {
        let End::Lost { place, .. } = self.path.end else { return Delivery::Delivered };
        Delivery::Lost(match place {
            DropPoint::Sender => Loss::AtSender,
            DropPoint::Receiver => Loss::AtReceiver,
            DropPoint::Link if is_link_cut(frame, &self.path) => Loss::AtWall,
            DropPoint::Link => Loss::OnTheWay,
        })
    }

    fn names(&self, frame: &Frame<'_>) -> Names {
        let session = frame.session();
        let path = &self.path;
        let plain = match session.message_name(path.sent) {
            Some(label) => [label.full, label.short],
            None => [path.label(session), path.detail.kind.name.to_owned()],
        };
        // While a node is Byzantine, show the values of honest messages too, so that a forged value
        // can be compared with them.
        let shows_value = self.is_forged() || has_byzantine_node(frame);
        let value = if shows_value { session.carried_name(path.sent) } else { None };
        let with_value = plain.each_ref().map(|name| with_value(name, value.as_deref()));
        Names { plain, with_value, value }
    }

    /// Returns the labels of a moving message. A delayed one gets a suffix: `heartbeat, late`.
    fn labels(&self, names: &Names) -> Vec<String> {
        let [long, short] = &names.plain;
        let delayed = |state: &str| {
            vec![format!("{long}, {state}"), format!("{short}, {state}"), state.to_owned()]
        };
        match self.impairment {
            Impairment::Forged => names.with_value.iter().chain(&names.value).cloned().collect(),
            Impairment::Late => delayed("late"),
            Impairment::Queued => delayed("queued"),
            Impairment::Lost | Impairment::None => {
                names.with_value.iter().chain([short]).cloned().collect()
            }
        }
    }

    /// Returns the labels of a whole arrow. They name the client, if there is one, because all
    /// clients share one card, and a client can have other requests open than the card shows.
    fn arrow_labels(&self, names: &Names) -> Vec<String> {
        let mut labels = self.labels(names);
        let MessagePath { from, to, .. } = self.path;
        let client = [from, to].into_iter().find(|end| matches!(end, Address::Client(_)));
        match (self.impairment, client) {
            (Impairment::Forged, _) => mark_as_forged(&mut labels),
            (Impairment::Lost, Some(client)) if client == from => {
                labels = vec![format!("{client}'s request"), "request".to_owned()];
            }
            (Impairment::None, Some(client)) => {
                labels.splice(..0, names.plain.iter().map(|name| format!("{client}: {name}")));
            }
            _ => {}
        }
        labels
    }

    /// Returns what the legend calls the message's mark.
    fn legend_names(&self, names: Names) -> Vec<String> {
        if self.is_forged() {
            return names.with_value.into();
        }
        match (self.path.from, self.path.to) {
            (Address::Client(_), _) => vec!["request".to_owned()],
            (_, Address::Client(_)) => vec!["response".to_owned()],
            _ => names.plain.into(),
        }
    }
}

/// The names of a message, each in a long and a short form.
struct Names {
    plain: [String; 2],
    /// The same, followed by `value` if there is one.
    with_value: [String; 2],
    /// The value that the message carries, if it is to be shown.
    value: Option<String>,
}

impl Visible {
    /// Returns what the stage draws. Returns `None` if the sender or the receiver has no card.
    pub(crate) fn packet(&self, frame: &Frame<'_>, card_of: CardOf<'_>) -> Option<Packet> {
        let Visible { message, progress, is_whole } = *self;
        let from = card_of(message.path.from)?;
        let to = card_of(message.path.to)?;

        let names = message.names(frame);
        let mut labels =
            if is_whole { message.arrow_labels(&names) } else { message.labels(&names) };
        labels.dedup();
        Some(Packet {
            from,
            to,
            labels,
            mark: message.mark(frame),
            names: message.legend_names(names),
            colours: message.colours(),
            delivery: message.outcome(frame),
            progress,
            is_whole,
        })
    }
}

/// Puts the mark of a forged message before its labels. An arrow has no mark of its own, and colour
/// alone must not be what identifies a forgery.
pub(super) fn mark_as_forged(labels: &mut [String]) {
    for label in labels {
        *label = format!("{FORGED_MARK} {label}");
    }
}

/// Returns whether one of the faults in `run.faults` has altered a message. An exam lists no faults
/// there, so that its picture does not reveal a forgery.
fn is_altered_by_known_fault(frame: &Frame<'_>, path: &MessagePath) -> bool {
    let known_faults = frame.run().faults;
    !known_faults.is_empty()
        && exchanges::forgers(frame.session(), path.sent, path.to)
            .any(|id| known_faults.iter().any(|(fault, _)| fault.id == id))
}

/// Returns whether a node may send altered messages.
fn has_byzantine_node(frame: &Frame<'_>) -> bool {
    unhealed_faults(frame.run()).any(|fault| {
        matches!(fault.spec.inner(), FaultSpec::Equivocate { .. } | FaultSpec::Lie { .. })
    })
}
