//! Draws a labelled frame around the nodes of each availability zone.

use std::collections::BTreeMap;

use ratatui::layout::{Margin, Position, Rect};

use super::{Painter, width};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::stage::CardPlaces;
use crate::tui::widgets::theme::StyleRole;

/// The room that a frame needs around its cards.
pub(super) const MARGIN: Margin = Margin::new(2, 1);

/// Draws the frames behind what is already there, so that arrows cross them. `cards` has the place
/// of each of the scene's actors.
pub(super) fn draw(painter: &mut Painter<'_, '_>, cards: &[CardPlaces]) {
    let mut zones: BTreeMap<&str, Rect> = BTreeMap::new();
    for (actor, card) in painter.scene.actors.iter().zip(cards) {
        let Some(zone) = &actor.zone else { continue };
        zones
            .entry(zone)
            .and_modify(|bounds| *bounds = bounds.union(card.frame))
            .or_insert(card.frame);
    }

    for (zone, bounds) in zones {
        let frame = bounds.outer(MARGIN);
        let label = format!(" zone {zone} ");
        // The label needs blank cells, so find them before the frame is drawn.
        let label_place = find_label_place(painter.canvas, frame, width(&label));
        draw_frame(painter.canvas, frame);
        if let Some(place) = label_place {
            painter.put(place, &label, StyleRole::Title);
        } else {
            painter.anchors.overflows = true;
        }
    }
}

/// Finds the first run of blank cells for a label in the top edge, or else in the bottom edge.
fn find_label_place(canvas: &Canvas<'_>, frame: Rect, label_width: u16) -> Option<(u16, u16)> {
    for y in [frame.y, frame.bottom() - 1] {
        for left in frame.x + 1..frame.right().saturating_sub(label_width) {
            if (left..left + label_width).all(|x| canvas.is_blank(x, y)) {
                return Some((left, y));
            }
        }
    }
    None
}

fn draw_frame(canvas: &mut Canvas<'_>, frame: Rect) {
    for Position { x, y } in frame.positions() {
        let Some(glyph) = frame_glyph(frame, x, y) else { continue };
        if canvas.is_blank(x, y) && !touches_word(canvas, x, y) {
            canvas.glyph(x, y, glyph, StyleRole::Muted);
        }
    }
}

/// Returns the glyph for a cell of a frame's edge, or `None` for a cell inside it.
fn frame_glyph(frame: Rect, x: u16, y: u16) -> Option<char> {
    let [left, middle, right] = if y == frame.y {
        [Some('┌'), Some('┄'), Some('┐')]
    } else if y + 1 == frame.bottom() {
        [Some('└'), Some('┄'), Some('┘')]
    } else {
        [Some('┊'), None, Some('┊')]
    };
    if x == frame.x {
        left
    } else if x + 1 == frame.right() {
        right
    } else {
        middle
    }
}

/// Returns whether a cell is in or next to a word. The spaces of an arrow's label must stay blank.
fn touches_word(canvas: &Canvas<'_>, x: u16, y: u16) -> bool {
    (x.saturating_sub(1)..=x + 1).any(|x| canvas.symbol(x, y).starts_with(char::is_alphanumeric))
}
