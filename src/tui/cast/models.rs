//! Draws failure models as nested boxes, so that each model surrounds those that it includes.
//!
//! ```text
//! ╭ Byzantine ─────────────────────────╮
//! │ ╭ omission ────────╮ ╭ amnesia ──╮ │
//! │ │ ╭ crash-stop ──╮ │ │           │ │
//! ```
//!
//! Only the Byzantine model includes amnesia, so that box is beside the others. Classes that are
//! not part of this hierarchy, such as partitions, are listed beneath the boxes.

use faultlab_course::lessons::course::format::Model;
use ratatui::layout::{Constraint, Margin, Rect};

use super::{Painter, below, width};
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

const WIDTH_MAX: u16 = 96;
const AMNESIA_WIDTH: u16 = 20;
/// The least height of the picture if it has a box for amnesia.
const AMNESIA_HEIGHT_MIN: u16 = 5;

/// A model, and the lesson's note on it.
type NotedModel = (Model, String);

/// Draws the scene's models, and returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, area: Rect) -> u16 {
    let models = &painter.scene.models;
    // `Model` declares the nested models first, from the outermost. Then come `Amnesia` and the
    // classes outside the hierarchy.
    let nested: Vec<_> = models.iter().filter(|(model, _)| *model < Model::Amnesia).collect();
    let listed: Vec<_> = models.iter().filter(|(model, _)| *model > Model::Amnesia).collect();
    let amnesia = models.iter().find(|(model, _)| *model == Model::Amnesia);

    // Amnesia is beside the models inside the Byzantine one. Without those, it needs a level.
    let mut levels = nested.len() as u16;
    if amnesia.is_some() && nested.iter().all(|(model, _)| *model == Model::Byzantine) {
        levels += 1;
    }
    let list_height = listed.len() as u16;
    // Each level of nesting takes two rows for its borders, and up to two more for its note.
    let level_height = (area.height.saturating_sub(list_height) / levels.max(1)).clamp(2, 4);
    let mut boxes_height = level_height * levels;
    if amnesia.is_some() {
        boxes_height = boxes_height.max(AMNESIA_HEIGHT_MIN);
    }

    let area = area.centered_horizontally(Constraint::Length(area.width.min(WIDTH_MAX)));
    painter.anchors.overflows |=
        boxes_height + list_height > area.height || area.width < 2 * AMNESIA_WIDTH;

    // Draw from the outside in. Amnesia takes the right of the area just before the first model
    // that does not include it, or at the end if there is no such model.
    let mut inside = Rect { height: boxes_height, ..area };
    let mut undrawn_amnesia = amnesia;
    for (model, note) in nested {
        if *model != Model::Byzantine
            && let Some((_, amnesia_note)) = undrawn_amnesia
        {
            inside = draw_amnesia(painter, amnesia_note, inside);
            undrawn_amnesia = None;
        }
        inside = draw_level(painter, *model, note, level_height, inside);
    }
    if let Some((_, amnesia_note)) = undrawn_amnesia {
        draw_amnesia(painter, amnesia_note, inside);
    }

    let has_gap = list_height > 0 && area.height > boxes_height + list_height;
    let list_top = if has_gap { boxes_height + 1 } else { boxes_height };
    draw_list(painter, &listed, below(area, list_top));
    list_top + list_height
}

/// Draws a model's box over `area`, and returns the area for the boxes inside it. The box takes
/// `level_height` rows for itself, including its two borders.
fn draw_level(
    painter: &mut Painter<'_, '_>,
    model: Model,
    note: &str,
    level_height: u16,
    area: Rect,
) -> Rect {
    let name = draw_box(painter, model, area);

    // A note has a row of its own if there is room, and otherwise shares the border with the name.
    let note_rows = level_height - 2;
    let (x, y) = match note_rows {
        0 => (name.right(), area.y),
        _ => (area.x + 1, area.y + 1),
    };
    let padded_note = if note.is_empty() { String::new() } else { format!(" {note} ") };
    painter.anchors.overflows |= x + width(&padded_note) >= area.right();
    painter.put((x, y), &padded_note, StyleRole::Text);

    below(area.inner(Margin::new(2, 1)), note_rows)
}

/// Draws the box of amnesia at the right of `area`, and returns the area to its left.
fn draw_amnesia(painter: &mut Painter<'_, '_>, note: &str, area: Rect) -> Rect {
    let left_part = Rect { width: area.width.saturating_sub(AMNESIA_WIDTH + 1), ..area };
    let frame = Rect { x: left_part.right() + 1, width: AMNESIA_WIDTH, ..area };
    draw_box(painter, Model::Amnesia, frame);

    // The border and a blank take two columns on each side.
    let lines = wrapped(note, usize::from(AMNESIA_WIDTH) - 4);
    painter.anchors.overflows |= lines.len() + 2 > frame.height.into();
    for (line, y) in lines.iter().zip(frame.y + 1..) {
        painter.put((frame.x + 2, y), line, StyleRole::Text);
    }
    left_part
}

/// Draws a box with the model's name in its top border, and returns the place of the name.
fn draw_box(painter: &mut Painter<'_, '_>, model: Model, frame: Rect) -> Rect {
    painter.canvas.draw_box(frame, BorderStyle::Round, StyleRole::Border);
    painter.put((frame.x + 1, frame.y), &format!(" {} ", model.name()), StyleRole::Title)
}

fn draw_list(painter: &mut Painter<'_, '_>, models: &[&NotedModel], area: Rect) {
    let indent = models.iter().map(|(model, _)| width(model.name()) + 2).max().unwrap_or(0);
    for ((model, note), y) in models.iter().zip(area.y..) {
        painter.put((area.x + 2, y), model.name(), StyleRole::Title);
        painter.put((area.x + 2 + indent, y), note, StyleRole::Text);
    }
}
