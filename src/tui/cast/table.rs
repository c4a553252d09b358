//! Actors as the rows of a table, with a column for each part.

use ratatui::layout::Rect;

use super::{INDENT, Painter, value_width, width};
use crate::lessons::course::picture::{Actor, Line, Scene, state_word};
use crate::sim::ProcessState;
use crate::tui::widgets::theme::StyleRole;

/// The room after each column.
const GAP: u16 = 3;
const STATE: u16 = "crashed".len() as u16 + GAP;

/// Lists the first line of each kind, with the width of its column.
fn columns(scene: &Scene) -> Vec<(&Line, u16)> {
    let mut columns: Vec<(&Line, u16)> = Vec::new();
    for line in scene.actors.iter().flat_map(|it| &it.lines) {
        let wide = value_width(line).max(width(&line.label)) + GAP;
        match columns.iter_mut().find(|it| it.0.id == line.id) {
            Some(column) => column.1 = column.1.max(wide),
            None => columns.push((line, wide)),
        }
    }
    columns
}

fn name_width(scene: &Scene) -> u16 {
    scene.actors.iter().map(|it| width(&it.name) + 2).max().unwrap_or(0)
}

fn plain_width(scene: &Scene) -> u16 {
    name_width(scene) + columns(scene).iter().map(|it| it.1).sum::<u16>()
}

pub(super) fn least_width(scene: &Scene) -> u16 {
    let is_any_down = scene.actors.iter().any(|it| it.state != ProcessState::Up);
    plain_width(scene) + if is_any_down { STATE } else { 0 } - 1
}

/// Lists the actors that have something to show.
fn rows(scene: &Scene) -> impl Iterator<Item = &Actor> {
    scene.actors.iter().filter(|it| !it.lines.is_empty() || scene.rows.is_none())
}

pub(super) fn height(scene: &Scene) -> u16 {
    let rows: u16 = rows(scene).map(|it| 1 + u16::from(it.is_walled)).sum();
    rows + rows.min(1)
}

/// Returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, area: Rect) -> u16 {
    let (scene, mut y) = (painter.scene, area.y);
    let free = area.width.saturating_sub(least_width(scene));
    let left = area.x
        + match area.width {
            ..70 => 0,
            // The room for a state is kept, so that a crash moves nothing.
            _ if painter.is_centred => area.width.saturating_sub(plain_width(scene) + STATE) / 2,
            _ => free.min(INDENT),
        };
    let (mut end, mut places) = (left + name_width(scene), Vec::new());
    for (line, wide) in columns(scene) {
        let label = painter.put((end, y), &line.label, StyleRole::Muted);
        painter.anchors.add(painter.index, line.id.clone(), label);
        places.push((&line.id, end));
        end += wide;
    }
    // A table that is the whole picture spreads out if it can.
    let is_alone = !painter.is_stacked && !painter.is_centred;
    let is_roomy = painter.is_roomy || is_alone && 2 * height(scene) <= area.height;
    for actor in rows(scene) {
        y += 1 + u16::from(is_roomy && !actor.is_walled);
        if actor.is_walled {
            painter.put((left, y), &"╳ ".repeat(usize::from(end - left) / 2), StyleRole::Active);

            y += 1;
        }
        let name = painter.put((left, y), &actor.name, StyleRole::Title);

        painter.anchors.add(painter.index, actor.id.clone(), name);
        for line in &actor.lines {
            let x = places.iter().find(|it| *it.0 == line.id).map_or(end, |it| it.1);
            painter.put_value((x, y), &actor.id, line);
        }
        if actor.state != ProcessState::Up {
            let state = painter.put((end, y), state_word(actor.state), StyleRole::Down);
            painter.anchors.add(painter.index, format!("{}.state", actor.id), state);
        }
    }
    y + 1 - area.y
}
