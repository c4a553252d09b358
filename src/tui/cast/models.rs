//! Failure models as boxes inside each other, so that a model surrounds those that it includes.

use ratatui::layout::{Constraint, Margin, Rect};

use super::{Painter, width};
use crate::lessons::course::format::Model;
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::theme::StyleRole;

const WIDTH_MAX: u16 = 96;
/// The width of the box of amnesia, which is beside the others.
const SIDE: u16 = 20;

fn draw_box(painter: &mut Painter<'_, '_>, model: Model, at: Rect) -> Rect {
    painter.canvas.draw_box(at, BorderStyle::Round, StyleRole::Border);
    painter.put((at.x + 1, at.y), &format!(" {} ", model.name()), StyleRole::Title)
}

/// Draws the classes that are no models as a list, and returns its height.
fn draw_others(painter: &mut Painter<'_, '_>, others: &[&(Model, String)], area: Rect) -> u16 {
    let indent = others.iter().map(|it| width(it.0.name()) + 2).max().unwrap_or(0);
    for ((model, note), y) in others.iter().zip(area.y..) {
        painter.put((area.x + 2, y), model.name(), StyleRole::Title);
        painter.put((area.x + 2 + indent, y), note, StyleRole::Text);
    }
    others.len() as u16
}

fn draw_amnesia(painter: &mut Painter<'_, '_>, note: &str, at: Rect) {
    draw_box(painter, Model::Amnesia, at);
    let lines = wrapped(note, usize::from(SIDE) - 4);
    painter.anchors.overflows |= lines.len() + 2 > at.height.into();
    for (line, y) in lines.iter().zip(at.y + 1..) {
        painter.put((at.x + 2, y), line, StyleRole::Text);
    }
}

/// Draws the scene's models, and returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, area: Rect) -> u16 {
    let models = &painter.scene.models;
    let nested: Vec<_> = models.iter().filter(|it| it.0 < Model::Amnesia).collect();
    let others: Vec<_> = models.iter().filter(|it| it.0 > Model::Amnesia).collect();
    let mut amnesia = models.iter().find(|it| it.0 == Model::Amnesia);
    // Amnesia is beside the models inside the Byzantine one. Without those, it needs a level.
    let has_own_level = amnesia.is_some() && nested.iter().all(|it| it.0 == Model::Byzantine);
    let (levels, listed) = (nested.len() as u16 + u16::from(has_own_level), others.len() as u16);
    // A note has a row of its own if there is room, and otherwise shares the border with the name.
    let above = (area.height.saturating_sub(listed) / levels.max(1)).clamp(2, 4) - 1;
    let height = ((above + 1) * levels).max(if amnesia.is_some() { 5 } else { 0 });
    let area = area.centered_horizontally(Constraint::Length(area.width.min(WIDTH_MAX)));
    painter.anchors.overflows |= height + listed > area.height || area.width < 2 * SIDE;
    let mut at = Rect { height, ..area };
    for entry in nested.into_iter().map(Some).chain([None]) {
        if let Some((_, note)) =
            amnesia.take_if(|_| entry.is_none_or(|it| it.0 != Model::Byzantine))
        {
            at.width = at.width.saturating_sub(SIDE + 1);
            draw_amnesia(painter, note, Rect { x: at.right() + 1, width: SIDE, ..at });
        }
        let Some((model, note)) = entry else { break };
        let name = draw_box(painter, *model, at);
        let place = if above == 1 { (name.right(), at.y) } else { (at.x + 1, at.y + 1) };
        let note = if note.is_empty() { String::new() } else { format!(" {note} ") };
        painter.anchors.overflows |= place.0 + width(&note) >= at.right();
        painter.put(place, &note, StyleRole::Text);
        at = split_top(at.inner(Margin::new(2, 1)), above - 1).1;
    }
    let gap = u16::from(listed > 0 && area.height > height + listed);
    height + gap + draw_others(painter, &others, split_top(area, height + gap).1)
}
