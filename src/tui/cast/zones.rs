//! A frame around the cards of each zone.

use std::collections::BTreeMap;

use ratatui::layout::{Margin, Position, Rect};

use super::{Painter, width};
use crate::tui::widgets::stage::CardPlaces;
use crate::tui::widgets::theme::StyleRole;

/// The room that a frame needs around its cards.
pub(super) const MARGIN: Margin = Margin::new(2, 1);

fn glyph(frame: Rect, Position { x, y }: Position) -> Option<char> {
    let side = |at, first, end: u16| if at == first { 0 } else { 1 + usize::from(at + 1 == end) };
    let rows = [['┌', '┄', '┐'], ['┊', ' ', '┊'], ['└', '┄', '┘']];
    Some(rows[side(y, frame.y, frame.bottom())][side(x, frame.x, frame.right())])
        .filter(|it| *it != ' ')
}

/// Draws the frames behind what is already there, so that arrows cross them.
pub(super) fn draw(painter: &mut Painter<'_, '_>, cards: &[CardPlaces]) {
    let mut zones: BTreeMap<&str, Rect> = BTreeMap::new();
    for (actor, card) in painter.scene.actors.iter().zip(cards) {
        let Some(zone) = &actor.zone else { continue };
        zones.entry(zone).and_modify(|it| *it = it.union(card.frame)).or_insert(card.frame);
    }
    for (zone, inside) in zones {
        let (frame, label) = (inside.outer(MARGIN), format!(" zone {zone} "));
        let is_free =
            |&(x, y): &(u16, u16)| (x..x + width(&label)).all(|x| painter.canvas.is_blank(x, y));
        let starts = frame.x + 1..frame.right().saturating_sub(width(&label));
        let mut places = [frame.y, frame.bottom() - 1]
            .into_iter()
            .flat_map(|y| starts.clone().map(move |x| (x, y)));
        let place = places.find(is_free);
        for at in frame.positions() {
            let is_clear = (at.x.saturating_sub(1)..=at.x + 1).all(|x| !is_word(painter, x, at.y));
            if let Some(glyph) =
                glyph(frame, at).filter(|_| is_clear && painter.canvas.is_blank(at.x, at.y))
            {
                painter.canvas.glyph(at.x, at.y, glyph, StyleRole::Muted);
            }
        }
        match place {
            Some(place) => _ = painter.put(place, &label, StyleRole::Title),
            None => painter.anchors.overflows = true,
        }
    }
}

/// Returns whether a cell is part of an arrow's label, whose spaces must stay blank.
fn is_word(painter: &Painter<'_, '_>, x: u16, y: u16) -> bool {
    painter.canvas.buf.cell((x, y)).is_some_and(|it| it.symbol().starts_with(char::is_alphanumeric))
}
