//! A table with one row for each node.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::super::Frame;
use super::style;
use crate::english;
use crate::lab::session::diagram::{Cell, Table};
use crate::sim::ProcessState;
use crate::tui::overview::RowAllocator;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::styled_row::padded;
use crate::tui::widgets::theme::StyleRole;

/// The width of a node's name and of the mark of its fault.
const NAME_WIDTH: usize = 4;
/// The width of a node's role, with the gap after it.
pub(in super::super) const ROLE_WIDTH: usize = 13;
const GAP: usize = 1;
/// The largest quorum that is drawn as squares.
const SQUARES_MAX: usize = 7;
const BAR_WIDTH: u64 = 10;

pub(crate) fn line(cell: &Cell) -> Spans {
    match cell {
        Cell::Text(tone, text) => vec![(style(*tone), text.clone())],
        Cell::Votes { have, needed, label } => {
            let full = if have >= needed { StyleRole::Leader } else { StyleRole::Text };
            let mut line = if *needed <= SQUARES_MAX {
                let missing = "□".repeat(needed.saturating_sub(*have));
                vec![(full, "■".repeat(*have.min(needed))), (StyleRole::Muted, missing)]
            } else {
                vec![(full, format!("{have}/{needed}"))]
            };
            line.extend((!label.is_empty()).then(|| (StyleRole::Text, format!(" {label}"))));
            line
        }
        Cell::Remaining(percent) => {
            let left = (percent * BAR_WIDTH).div_ceil(100);
            let [left, gone] = [left, BAR_WIDTH - left].map(|cells| cells as usize);
            vec![(StyleRole::Leader, "━".repeat(left)), (StyleRole::Border, "─".repeat(gone))]
        }
        Cell::Log(entries) => {
            let entry = |(text, is_committed): &(String, Option<bool>)| match is_committed {
                Some(true) => (StyleRole::Leader, format!("■{text}")),
                Some(false) => (StyleRole::Text, format!("□{text}")),
                None => (StyleRole::Border, format!("·{text}")),
            };
            entries.iter().map(entry).collect()
        }
    }
}

/// Returns the width of each column, with the gap after it.
fn widths(table: &Table) -> Vec<usize> {
    let width = |(index, column): (usize, &crate::lab::session::diagram::Column)| {
        let cells = table.rows.iter().filter_map(|(_, cells)| cells.get(index));
        let widths = cells.map(|cell| line(cell).iter().map(|(_, text)| text.width()).sum());
        widths.chain([column.width, column.heading.width()]).max().unwrap_or(0) + GAP
    };
    table.columns.iter().enumerate().map(width).collect()
}

fn name_width(table: &Table) -> usize {
    let names = table.rows.iter().map(|(node, _)| node.to_string().len() + 2);
    names.max().unwrap_or(0).max(NAME_WIDTH)
}

/// Returns the width of the table without its optional columns.
pub(in super::super) fn width_min(table: &Table) -> u16 {
    let needed = widths(table).into_iter().zip(&table.columns).filter(|(_, it)| !it.is_optional);
    (name_width(table) + needed.map(|(width, _)| width).sum::<usize>() - GAP) as u16
}

/// Returns the smallest width at which every column is shown.
pub(in super::super) fn width_whole(table: &Table) -> u16 {
    (name_width(table) + widths(table).iter().sum::<usize>() - GAP) as u16
}

/// Returns the width at which every column has its usual width and a wide gap. A wider cell narrows
/// the gaps, so that the ring beside the table stays in place.
pub(in super::super) fn width_usual(table: &Table) -> u16 {
    let columns = table.columns.iter().map(|it| it.width.max(it.heading.width()) + GAP + 2);
    (name_width(table) + columns.sum::<usize>()) as u16
}

/// Returns the number of rows that the table takes without and with blank rows between the nodes.
pub(in super::super) fn heights(table: &Table, stands_alone: bool, width: u16) -> (u16, u16) {
    let is_whole = !columns(table, stands_alone, width).1.contains(&None);
    let (rows, note) = (table.rows.len() as u16, u16::from(!is_whole));
    (1 + rows + note, (2 * rows).max(1 + rows) + note)
}

/// Returns the offset and the width of each column, or `None` for those that do not fit.
fn place(table: &Table, room: usize) -> Vec<Option<(usize, usize)>> {
    let mut widths: Vec<Option<usize>> = widths(table).into_iter().map(Some).collect();
    let total = |widths: &[Option<usize>]| widths.iter().flatten().sum::<usize>() - GAP;
    for index in (0..widths.len()).rev().filter(|index| table.columns[*index].is_optional) {
        if total(&widths) > room {
            widths[index] = None;
        }
    }
    let spare = (room.saturating_sub(total(&widths)) / widths.len()).min(2);
    let mut end = 0;
    let mut place = |width: usize| {
        end += width + spare;
        (end - width - spare, width)
    };
    widths.into_iter().map(|width| width.map(&mut place)).collect()
}

/// Returns the width of the names and roles, and the places of the columns after them.
fn columns(table: &Table, stands_alone: bool, width: u16) -> (usize, Vec<Option<(usize, usize)>>) {
    // In a narrow area, roles would displace most of the columns.
    let kept = if width < super::WIDTH_USUAL { width_whole(table) } else { width_min(table) };
    let has_roles = stands_alone && width >= kept + ROLE_WIDTH as u16;
    let indent = name_width(table) + if has_roles { ROLE_WIDTH } else { 0 };
    (indent, place(table, usize::from(width).saturating_sub(indent)))
}

/// Draws the table, and says what it leaves out. If it `stands_alone`, it also shows the roles.
pub(in super::super) fn draw(table: &Table, stands_alone: bool, area: Rect, frame: &mut Frame<'_>) {
    let (name, (indent, places)) = (name_width(table), columns(table, stands_alone, area.width));
    let cell_at = |row: Rect, (offset, width): (usize, usize)| {
        Rect { x: row.x + (indent + offset) as u16, width: width as u16, ..row }.intersection(area)
    };
    let mut rows = RowAllocator { remaining: area };
    let heading = rows.top(1);
    for (column, place) in table.columns.iter().zip(&places) {
        let Some(place) = place else { continue };
        frame.canvas.line(cell_at(heading, *place), &[(StyleRole::Muted, column.heading.clone())]);
    }
    let hidden = places.iter().filter(|place| place.is_none()).count();
    if hidden > 0 && usize::from(rows.remaining.height) > table.rows.len() {
        let note = format!("A wider screen shows {}.", english::count(hidden, "more column"));
        let short = format!("and {}", english::count(hidden, "more column"));
        frame.canvas.put_first_fit(rows.bottom(1), &[note, short], StyleRole::Muted);
    }
    let nodes = &frame.summary.moment.scene.nodes;
    let is_spaced = usize::from(rows.remaining.height) + 1 >= 2 * table.rows.len();
    for (index, (node, cells)) in table.rows.iter().enumerate() {
        let is_last = rows.remaining.height <= 1 || index + 1 == table.rows.len();
        if is_last && index + 1 < nodes.len() {
            let more = format!("and {} more", nodes.len() - index);
            return frame.canvas.line(rows.top(1), &[(StyleRole::Muted, more)]);
        }
        let (row, state) = (rows.top(1), &nodes[node.index()]);
        rows.top(is_spaced.into());
        let mut label = frame.nodes.label(state, name);
        let (style, role) = frame.nodes.role_word(state, ROLE_WIDTH - 1);
        label.extend((indent > name).then(|| (style, padded(&role, ROLE_WIDTH))));
        frame.canvas.line(row, &label);
        for (cell, place) in cells.iter().zip(&places) {
            let Some(place) = place else { continue };
            let mut line = line(cell);
            if state.life == ProcessState::Down {
                line.iter_mut().for_each(|(style, _)| *style = StyleRole::Muted);
            }
            frame.canvas.line(cell_at(row, *place), &line);
        }
        if stands_alone {
            frame.add_hit(row, *node);
        }
    }
}
