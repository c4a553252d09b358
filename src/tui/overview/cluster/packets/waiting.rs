//! The messages in manual mode. The clock is stopped, and each message waits until the user chooses
//! it.
//!
//! Each one is drawn as an arrow between two *cards*, the boxes of nodes or clients.

use faultlab_lab::Session;
use faultlab_lab::text::values::ValueNames;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath};
use faultlab_sim::kernel::director::Waiting;

use super::look::{Impairment, Message, Visible};
use super::{ArrowBudget, CardOf, Frame, Traffic};
use crate::tui::widgets::stage::{Colours, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The most arrows in a picture that is not large.
const FEW_ARROWS: usize = 4;
/// How far along its arrow a waiting message is drawn.
const HALFWAY: f32 = 0.5;
const SELECTED_COLOURS: Colours = Colours { line: StyleRole::Accent, label: StyleRole::Selection };

/// Shows the selected message, and as many of those after it as there is room for. Returns `None`
/// outside manual mode, or if no message is waiting.
pub(super) fn traffic(
    frame: &Frame<'_>,
    card_of: CardOf<'_>,
    budget: ArrowBudget,
) -> Option<Traffic> {
    let selected = frame.choice?.selected;
    let waiting = frame.session().waiting();
    if waiting.is_empty() {
        return None;
    }

    let limit = if let ArrowBudget::Arrows(limit) = budget { limit } else { FEW_ARROWS };
    let first = selected.unwrap_or(0).min(waiting.len());
    let wrapping_around = (first..waiting.len()).chain(0..first);

    let mut traffic = Traffic::default();
    for index in wrapping_around.take(limit) {
        let message = &waiting[index];
        let is_selected = selected == Some(index);
        if let Some(packet) = arrow(frame, card_of, message, is_selected) {
            traffic.packets.push(packet);
            traffic.sends.push(message.sent);
        }
    }
    traffic.omitted = waiting.len() - traffic.packets.len();
    Some(traffic)
}

fn arrow(
    frame: &Frame<'_>,
    card_of: CardOf<'_>,
    waiting: &Waiting,
    is_selected: bool,
) -> Option<Packet> {
    let Waiting { from, to, detail, sent, .. } = *waiting;
    // A waiting message has no delivery time. Treat it as just sent, so that it does not count as
    // late.
    let end = End::Open { due: None };
    let path = MessagePath { from, to, detail, sent, sent_at: frame.now(), end };
    let mut message = Message::of(frame, path);
    // Style a message that is held back as late, unless a fault has forged it.
    if waiting.is_held && Impairment::Late.outranks(message.impairment) {
        message.impairment = Impairment::Late;
    }

    let mut packet =
        Visible { message, progress: HALFWAY, is_whole: true }.packet(frame, card_of)?;
    packet.labels = labels(frame.session(), waiting, is_selected);
    packet.names.clone_from(&packet.labels);
    if is_selected {
        packet.colours = SELECTED_COLOURS;
    }
    Some(packet)
}

/// Returns a message's label with its details, if it has any, and without them.
fn labels(session: &Session, waiting: &Waiting, is_selected: bool) -> Vec<String> {
    let label = session.arrow_label(waiting.sent, &waiting.detail, &ValueNames::of_run(session));
    let prefix = if is_selected { "► " } else { "" };
    let suffix = if waiting.is_held { ", held" } else { "" };

    let mut labels = Vec::new();
    if !label.details.is_empty() {
        labels.push(format!("{prefix}{}, {}{suffix}", label.text, label.details));
    }
    labels.push(format!("{prefix}{}{suffix}", label.text));
    labels
}
