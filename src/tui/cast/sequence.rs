//! Actors as lifelines, with time running down.

use ratatui::layout::Rect;

use super::{NEW, OLD, Painter, width};
use crate::lessons::story::picture::{Row, Scene};
use crate::sim::ProcessState;
use crate::tui::widgets::theme::StyleRole;

const PITCH_MAX: u16 = 34;
/// The room for notes to the left of the first lifeline and to the right of the last, if it is there.
const MARGINS: [u16; 2] = [11, 22];
const NARROW_MARGINS: [u16; 2] = [2, 14];

/// Groups the rows that share a line: a message, and what it does to the last actor.
fn lines(scene: &Scene) -> Vec<&[Row]> {
    let (mut rest, mut lines) = (scene.rows.as_deref().unwrap_or_default(), Vec::new());
    while let [first, others @ ..] = rest {
        let last = scene.actors.len() - 1;
        let is_effect =
            |it: &Row| it.part.is_some() && it.from == last && first.to.contains(&(last, false));
        let line;
        (line, rest) = rest.split_at(1 + usize::from(others.first().is_some_and(is_effect)));
        lines.push(line);
    }
    lines
}

pub(super) fn height(scene: &Scene) -> usize {
    lines(scene).len()
}

/// Returns whether an actor is running just after the row before `next`.
fn is_running(scene: &Scene, actor: usize, next: usize) -> bool {
    let (past, future) = scene.rows.as_deref().unwrap_or_default().split_at(next);
    let life = |it: &Row| it.life.filter(|_| it.from == actor).map(|it| it == ProcessState::Up);
    let before_next = || future.iter().find_map(life).map(|is_up| !is_up);
    past.iter()
        .rev()
        .find_map(life)
        .or_else(before_next)
        .unwrap_or(scene.actors[actor].state == ProcessState::Up)
}

fn draw_row(
    painter: &mut Painter<'_, '_>,
    row: &Row,
    (columns, y): (&[u16], u16),
    (area, percent): (Rect, u16),
) {
    let from = columns[row.from];
    painter.inks = if row.is_new { NEW } else { OLD };
    let mut ends = row.to.clone();
    ends.sort_unstable_by_key(|it| std::cmp::Reverse(it.0.abs_diff(row.from)));
    for (index, (to, is_lost)) in ends.iter().enumerate() {
        let to = columns[*to];
        let span = if to > from { (from + 1, to - 1) } else { (from - 1, to + 1) };
        // The nearest receiver on each side has the label.
        let is_nearer = |it: &(usize, bool)| (columns[it.0] > from) == (to > from);
        let label = Some(row).filter(|_| !ends[index + 1..].iter().any(is_nearer));
        painter.put_arrow(span, y, label, (*is_lost, percent));
    }
    if !ends.is_empty() {
        return;
    }
    let wide = width(&row.label);
    let is_left = (row.from == 0 || from + 2 + wide > area.right()) && area.x + wide < from;
    let style = match (row.is_new, row.life) {
        (false, _) => StyleRole::Muted,
        (_, Some(_)) => StyleRole::Active,
        _ => StyleRole::Text,
    };
    let at = painter.put((if is_left { from - 1 - wide } else { from + 2 }, y), &row.label, style);
    let state = row.life.map(|_| format!("{}.state", painter.scene.actors[row.from].id));
    if let Some(id) = row.part.clone().or(state) {
        painter.anchors.add(painter.index, id, at, at.right());
    }
}

/// Returns the number of rows used. Room is kept for `rows_max` lines, or else all is used.
pub(super) fn draw(painter: &mut Painter<'_, '_>, rows_max: Option<usize>, area: Rect) -> u16 {
    let (is_above_table, rows_max) = (rows_max.is_none(), rows_max.unwrap_or(area.height.into()));
    let (scene, room) = (painter.scene, usize::from(area.height.saturating_sub(1)));
    let has_notes = scene.actors.len() <= 3 || !is_above_table;
    let [left, right] =
        if usize::from(area.width) >= 10 + 20 * scene.actors.len().max(3) && has_notes {
            MARGINS
        } else {
            NARROW_MARGINS
        };
    // The parts of the last actor are written to its right, where no arrow runs.
    let parts = scene.actors.last().filter(|_| !is_above_table && area.width >= 70);
    let parts = parts.into_iter().flat_map(|it| &it.lines);
    let right = parts
        .map(|it| width(&it.label) + it.width as u16 + 4)
        .fold(right, u16::max)
        .min(MARGINS[1] + 4);
    let pitch = (area.width.saturating_sub(left + right) / (scene.actors.len().max(2) as u16 - 1))
        .clamp(2, PITCH_MAX);
    let columns: Vec<u16> =
        (0..scene.actors.len() as u16).map(|it| area.x + left + it * pitch).collect();
    let (lines, spacing) = (lines(scene), if rows_max * 2 <= room { 2 } else { 1 });
    // The latest lines are shown, unless that would hide all the new ones.
    let newest = lines.iter().rposition(|it| it[0].is_new).unwrap_or(lines.len());
    let hidden = lines.len().saturating_sub(room);
    let hidden = if newest < hidden { newest.saturating_sub(room / 2) } else { hidden };
    let height = (rows_max * spacing + 1).max(7).min(room);
    let next_row = |line: usize| lines.iter().take(hidden + line).map(|it| it.len()).sum();
    for ((index, actor), x) in scene.actors.iter().enumerate().zip(&columns) {
        let name = painter.put(
            (x.saturating_sub(width(&actor.name) / 2).max(area.x), area.y),
            &actor.name,
            StyleRole::Title,
        );
        painter.anchors.kept.push(name);
        painter.anchors.add(painter.index, actor.id.clone(), name, name.right());
        for offset in 0..height {
            let glyph = if is_running(scene, index, next_row((offset + 1) / spacing)) {
                "│"
            } else {
                "┊"
            };
            painter.put((*x, area.y + 1 + offset as u16), glyph, StyleRole::Border);
        }
    }
    for (index, line) in lines.iter().enumerate().skip(hidden).take(room) {
        let percent = if index + 1 == lines.len() { painter.percent } else { 100 };
        let y = area.y + ((index - hidden + 1) * spacing) as u16;
        line.iter().for_each(|row| draw_row(painter, row, (&columns, y), (area, percent)));
    }
    height as u16 + 1
}
