//! Draws a scene's actors (its nodes and clients) as a table, with a column for each kind of value.
//! A row of crosses marks a partition.
//!
//! ```text
//!     term   vote
//! n1  2      n1
//! ╳ ╳ ╳ ╳ ╳ ╳ ╳ ╳ ╳
//! n2  1      n2     crashed
//! ```

use faultlab_course::lessons::course::picture::{Actor, Scene, state_word};
use faultlab_sim::ProcessState;
use ratatui::layout::Rect;

use super::{Painter, value_width, width};
use crate::tui::widgets::theme::StyleRole;

/// The room after each column.
const GAP: u16 = 3;
/// The width of the last column, which says that a node is crashed or paused.
const STATE_WIDTH: u16 = "crashed".len() as u16 + GAP;
/// The margin to the left of a table that has room to spare.
const INDENT: u16 = 6;
/// In a narrower area, the table has no margin.
const MARGIN_FROM_WIDTH: u16 = 70;

struct Column<'a> {
    /// The id of the actors' lines that it shows.
    id: &'a str,
    heading: &'a str,
    width: u16,
}

/// Draws the table, and returns the number of rows used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, area: Rect) -> u16 {
    let scene = painter.scene;
    let columns = columns(scene);
    let left = area.x + left_margin(painter, area.width);

    let mut x = left + name_width(scene);
    for column in &columns {
        let heading = painter.put((x, area.y), column.heading, StyleRole::Muted);
        painter.add_anchor(column.id.to_owned(), heading);
        x += column.width;
    }
    let table_width = x - left;

    // A table that is the whole picture spreads out if it can.
    let is_alone = !painter.is_stacked && !painter.is_centred;
    let has_blank_rows = painter.is_roomy || (is_alone && 2 * height(scene) <= area.height);

    let mut y = area.y + 1;
    for actor in shown_actors(scene) {
        // `is_walled` means that a partition separates this actor from the one above it.
        if actor.is_walled {
            painter.put((left, y), &"╳ ".repeat(usize::from(table_width) / 2), StyleRole::Active);
            y += 1;
        } else if has_blank_rows {
            y += 1;
        }
        draw_actor(painter, actor, &columns, (left, y));
        y += 1;
    }
    y - area.y
}

fn draw_actor(
    painter: &mut Painter<'_, '_>,
    actor: &Actor,
    columns: &[Column<'_>],
    (left, y): (u16, u16),
) {
    let name = painter.put((left, y), &actor.name, StyleRole::Title);
    painter.add_anchor(actor.id.clone(), name);

    let values_left = left + name_width(painter.scene);
    for line in &actor.lines {
        let columns_before = columns.iter().take_while(|column| column.id != line.id);
        let offset: u16 = columns_before.map(|column| column.width).sum();
        painter.put_value((values_left + offset, y), &actor.id, line);
    }

    if actor.state != ProcessState::Up {
        let x = values_left + total_width(columns);
        let state = painter.put((x, y), state_word(actor.state), StyleRole::Down);
        painter.add_anchor(format!("{}.state", actor.id), state);
    }
}

fn left_margin(painter: &Painter<'_, '_>, room: u16) -> u16 {
    if room < MARGIN_FROM_WIDTH {
        0
    } else if painter.is_centred {
        // The room for a state is kept, so that a crash moves nothing.
        room.saturating_sub(width_without_state(painter.scene) + STATE_WIDTH) / 2
    } else {
        room.saturating_sub(least_width(painter.scene)).min(INDENT)
    }
}

/// Returns the columns that the table needs. The last blank of its final gap may be cut off.
pub(super) fn least_width(scene: &Scene) -> u16 {
    let is_any_stopped = scene.actors.iter().any(|actor| actor.state != ProcessState::Up);
    let state_width = if is_any_stopped { STATE_WIDTH } else { 0 };
    width_without_state(scene) + state_width - 1
}

/// Returns the height without blank rows. A table without actors has no heading either.
pub(super) fn height(scene: &Scene) -> u16 {
    let rows: u16 = shown_actors(scene).map(|actor| if actor.is_walled { 2 } else { 1 }).sum();
    if rows == 0 { 0 } else { rows + 1 }
}

/// Lists the actors that get a row. If the scene has messages, those without values are left out.
fn shown_actors(scene: &Scene) -> impl Iterator<Item = &Actor> {
    let has_messages = scene.rows.is_some();
    scene.actors.iter().filter(move |actor| !actor.lines.is_empty() || !has_messages)
}

/// Lists a column for each id among the actors' lines, in the order of their first appearance.
fn columns(scene: &Scene) -> Vec<Column<'_>> {
    let mut columns: Vec<Column<'_>> = Vec::new();
    for line in scene.actors.iter().flat_map(|actor| &actor.lines) {
        let needed = value_width(line).max(width(&line.label)) + GAP;
        match columns.iter_mut().find(|column| column.id == line.id) {
            Some(column) => column.width = column.width.max(needed),
            None => columns.push(Column { id: &line.id, heading: &line.label, width: needed }),
        }
    }
    columns
}

fn width_without_state(scene: &Scene) -> u16 {
    name_width(scene) + total_width(&columns(scene))
}

fn total_width(columns: &[Column<'_>]) -> u16 {
    columns.iter().map(|column| column.width).sum()
}

fn name_width(scene: &Scene) -> u16 {
    scene.actors.iter().map(|actor| width(&actor.name) + 2).max().unwrap_or(0)
}
