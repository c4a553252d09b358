//! How one message looks: its mark, its colour and its label.

use super::super::Frame;
use crate::faults::FaultSpec;
use crate::lab::FaultStatus;
use crate::lab::text::message_label::with_value;
use crate::lab::trace_queries::exchanges;
use crate::lab::trace_queries::pair_sends_and_deliveries::{DropPoint, End, MessagePath};
use crate::sim::{Address, MessageClass};
use crate::tui::widgets::stage::{Fate, Ink, LIE_MARK, Loss, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The marks of a protocol's kinds of message, in the order in which it lists them.
const REQUEST_MARKS: [char; 4] = ['●', '◆', '■', '▣'];
const REPLY_MARKS: [char; 3] = ['○', '◇', '□'];
/// The marks of a client's or monitor's request, and of its response.
const OUTSIDER_MARKS: [char; 2] = ['•', '◦'];

/// What a fault has done to a message, most important first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Trouble {
    Forged,
    Lost,
    /// It takes longer than the network ever does by itself.
    Late,
    /// It has reached a node that is paused or busy, and has waited for long.
    Queued,
    None,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Look {
    pub path: MessagePath,
    pub trouble: Trouble,
}

/// Returns whether a fault that the screen may name has altered a message.
fn is_forged(frame: &Frame<'_>, path: &MessagePath) -> bool {
    let run = frame.summary.moment;
    let mut forgers = exchanges::forgers(run.session, path.sent, path.to);
    forgers.any(|fault| run.faults.iter().any(|(known, _)| known.id == fault))
}

impl Look {
    pub fn of(frame: &Frame<'_>, path: MessagePath) -> Look {
        let run = frame.summary.moment;
        let arrival = match path.end {
            End::Open { due } => due,
            End::Arrived { at, .. } | End::Lost { at, .. } => Some(at),
        };
        let usual = run.session.scenario().network.longest_latency();
        let is_late = arrival.unwrap_or(run.scene.now).since(path.sent_at).0 > 2 * usual.0;
        let trouble = match path.end {
            _ if !run.faults.is_empty() && is_forged(frame, &path) => Trouble::Forged,
            End::Lost { .. } => Trouble::Lost,
            End::Open { due: None } if is_late => Trouble::Queued,
            _ if is_late => Trouble::Late,
            _ => Trouble::None,
        };
        Look { path, trouble }
    }

    fn is_outsiders(&self) -> bool {
        !self.path.from.is_node() || !self.path.to.is_node()
    }

    /// Returns the order in which messages get room for their labels. Of two that are alike, the
    /// older comes first, so that it keeps its label.
    pub fn rank(&self) -> impl Ord + use<> {
        let class = match self.path.detail.kind.nature {
            MessageClass::Control => 0,
            MessageClass::Request | MessageClass::Reply | MessageClass::Probe => 1,
        };
        (self.trouble, self.is_outsiders(), class, self.path.sent)
    }

    fn mark(&self, frame: &Frame<'_>) -> char {
        let kind = self.path.detail.kind;
        let is_reply = kind.nature == MessageClass::Reply;
        if self.trouble == Trouble::Forged {
            return LIE_MARK;
        } else if self.is_outsiders() {
            return OUTSIDER_MARKS[usize::from(self.path.from.is_node())];
        }
        let kinds = frame.summary.moment.session.scenario().protocol.entry().messages.iter();
        let mut alike = kinds.filter(|it| (it.nature == MessageClass::Reply) == is_reply);
        let index = alike.position(|it| std::ptr::eq(*it, kind)).unwrap_or(0);
        let marks = if is_reply { &REPLY_MARKS[..] } else { &REQUEST_MARKS };
        marks[index % marks.len()]
    }

    fn ink(&self) -> Ink {
        let (line, label) = match (self.trouble, self.path.detail.kind.nature) {
            (Trouble::Forged, _) => (StyleRole::Lost, StyleRole::Active),
            (Trouble::Lost | Trouble::Late | Trouble::Queued, _) => {
                (StyleRole::Muted, StyleRole::Lost)
            }
            _ if self.is_outsiders() => (StyleRole::Border, StyleRole::Muted),
            (_, MessageClass::Control) => (StyleRole::Text, StyleRole::Title),
            (_, MessageClass::Reply) => (StyleRole::Muted, StyleRole::Text),
            (_, MessageClass::Request | MessageClass::Probe) => {
                (StyleRole::Accent, StyleRole::Accent)
            }
        };
        Ink { line, label }
    }

    fn fate(&self, frame: &Frame<'_>) -> Fate {
        let MessagePath { from, to, end: End::Lost { place, .. }, .. } = self.path else {
            return Fate::Arrives;
        };
        let mut links = frame.summary.moment.scene.links.iter();
        Fate::Dies(match place {
            DropPoint::Sender => Loss::AtSender,
            DropPoint::Receiver => Loss::AtReceiver,
            DropPoint::Link if links.any(|it| it.cut && (it.from, it.to) == (from, to)) => {
                Loss::AtWall
            }
            DropPoint::Link => Loss::OnTheWay,
        })
    }

    /// Returns whether it dies at its sender or at a wall.
    pub fn dies_early(&self, frame: &Frame<'_>) -> bool {
        matches!(self.fate(frame), Fate::Dies(Loss::AtSender | Loss::AtWall))
    }

    pub fn packet(
        &self,
        frame: &Frame<'_>,
        (from, to): (usize, usize),
        (progress, is_whole): (f32, bool),
    ) -> Packet {
        let session = frame.summary.moment.session;
        let unknown = || [self.path.word(session), self.path.detail.kind.name.to_owned()];
        let plain = session.message_name(self.path.sent).unwrap_or_else(unknown);
        let is_forged = self.trouble == Trouble::Forged;
        // A lie stands out only beside the values of the honest messages.
        let value = (is_forged || has_liar(frame)).then(|| session.carried_name(self.path.sent));
        let value = value.flatten();
        let valued = plain.each_ref().map(|name| with_value(name, value.as_deref()));
        let mut labels: Vec<String> = match self.trouble {
            Trouble::Forged => valued.iter().cloned().chain(value).collect(),
            Trouble::Late | Trouble::Queued => {
                let word = if self.trouble == Trouble::Late { "late" } else { "queued" };
                plain
                    .iter()
                    .map(|name| format!("{name}, {word}"))
                    .chain([word.to_owned()])
                    .collect()
            }
            Trouble::Lost | Trouble::None => valued.iter().chain(&plain[1..]).cloned().collect(),
        };
        if is_forged && is_whole {
            // An arrow has no mark of its kind, and colour alone must not tell a lie.
            labels.iter_mut().for_each(|label| label.insert_str(0, &format!("{LIE_MARK} ")));
        }
        // All clients share one card, and one can have other requests open than the card shows.
        match (self.path.from, self.path.to, self.trouble) {
            (client @ Address::Client(_), _, Trouble::Lost) if is_whole => {
                labels = vec![format!("{client}'s request"), "request".to_owned()];
            }
            (client @ Address::Client(_), _, Trouble::None)
            | (_, client @ Address::Client(_), Trouble::None)
                if is_whole =>
            {
                let named = plain.iter().map(|name| format!("{client}: {name}"));
                labels.splice(0..0, named);
            }
            _ => {}
        }
        labels.dedup();
        let names = match (self.path.from, self.path.to) {
            _ if is_forged => valued.into(),
            (Address::Client(_), _) => vec!["request".to_owned()],
            (_, Address::Client(_)) => vec!["response".to_owned()],
            _ => plain.into(),
        };
        let (mark, ink, fate) = (self.mark(frame), self.ink(), self.fate(frame));
        Packet { from, to, labels, mark, names, ink, fate, progress, is_whole }
    }
}

/// Returns whether a node may send altered messages.
fn has_liar(frame: &Frame<'_>) -> bool {
    frame.summary.moment.faults.iter().any(|(fault, stage)| {
        let lies =
            matches!(fault.spec.inner(), FaultSpec::Equivocate { .. } | FaultSpec::Lie { .. });
        lies && *stage != FaultStatus::Healed
    })
}
