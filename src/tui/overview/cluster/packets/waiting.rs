//! The messages of a run whose clock is stopped, of which the user chooses one.

use super::super::Frame;
use super::look::{Look, Trouble};
use super::{CardOf, Room, Traffic};
use crate::lab::text::values::ValueNames;
use crate::lab::trace_queries::pair_sends_and_deliveries::{End, MessagePath};
use crate::sim::kernel::director::Waiting;
use crate::tui::widgets::stage::{Ink, Packet};
use crate::tui::widgets::theme::StyleRole;

/// The most arrows in a picture that is not large.
const FEW: usize = 4;
const SELECTED: Ink = Ink { line: StyleRole::Accent, label: StyleRole::Selection };

fn packet(
    frame: &Frame<'_>,
    card_of: CardOf<'_>,
    it: &Waiting,
    is_selected: bool,
) -> Option<Packet> {
    let (run, Waiting { from, to, detail, sent, .. }) = (frame.summary.moment, *it);
    let (sent_at, end) = (run.scene.now, End::Open { due: None });
    let mut look = Look::of(frame, MessagePath { from, to, detail, sent, sent_at, end });
    look.trouble = if it.is_held { look.trouble.min(Trouble::Late) } else { look.trouble };
    let mut packet = look.packet(frame, card_of(from).zip(card_of(to))?, (0.5, true));
    let label = run.session.arrow_label(sent, &detail, &ValueNames::of_run(run.session));
    let (mark, state) =
        (if is_selected { "► " } else { "" }, if it.is_held { ", held" } else { "" });
    let whole = (!label.details.is_empty()).then(|| format!("{}, {}", label.text, label.details));
    let wordings = whole.into_iter().chain([label.text]);
    packet.labels = wordings.map(|it| format!("{mark}{it}{state}")).collect();
    packet.names.clone_from(&packet.labels);
    Some(if is_selected { Packet { ink: SELECTED, ..packet } } else { packet })
}

impl Traffic {
    /// Shows the selected message, and as many of those after it as there is room for.
    pub(super) fn of_waiting(
        frame: &Frame<'_>,
        card_of: CardOf<'_>,
        room: Room,
    ) -> Option<Traffic> {
        let (choice, all) = (frame.choice?, frame.summary.moment.session.waiting());
        let most = if let Room::Arrows(most) = room { most } else { FEW };
        let first = choice.selected.unwrap_or(0);
        let mut traffic = Traffic::default();
        for index in (first..all.len()).chain(0..first.min(all.len())).take(most) {
            if let Some(packet) =
                packet(frame, card_of, &all[index], choice.selected == Some(index))
            {
                traffic.packets.push(packet);
                traffic.sends.push(all[index].sent);
            }
        }
        traffic.omitted = all.len() - traffic.packets.len();
        (!all.is_empty()).then_some(traffic)
    }
}
