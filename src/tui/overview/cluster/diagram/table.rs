//! A table with one row for each node.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::super::Frame;
use super::super::node_box::Line;
use super::super::partition_diagram::Partition;
use super::style;
use crate::lab::session::diagram::{Cell, Table};
use crate::sim::collections::Sort;
use crate::sim::{Address, ProcessState};
use crate::tui::overview::RowAllocator;
use crate::tui::views::view_inputs::{Hit, Pane, Selection};
use crate::tui::widgets::styled_row::padded;
use crate::tui::widgets::theme::StyleRole;
use std::collections::BTreeSet;

/// The width of a node's name and of the mark of its fault.
const NAME_WIDTH: usize = 4;
/// The width of a node's role, with the gap after it.
const ROLE_WIDTH: usize = 13;
const GAP: usize = 1;
/// The largest quorum that is drawn as squares.
const SQUARES_MAX: usize = 7;
/// The largest distance between two rows.
const PITCH_MAX: u16 = 4;
const BAR_WIDTH: u64 = 10;

pub(crate) fn line(cell: &Cell) -> Line {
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
            let entry = |entry: &Option<(u64, bool)>| match entry {
                Some((term, true)) => (StyleRole::Leader, format!("■{term:<2}")),
                Some((term, false)) => (StyleRole::Text, format!("□{term:<2}")),
                None => (StyleRole::Border, "·  ".to_owned()),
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
pub(super) fn width_min(table: &Table) -> u16 {
    let needed = widths(table).into_iter().zip(&table.columns).filter(|(_, it)| !it.is_optional);
    (name_width(table) + needed.map(|(width, _)| width).sum::<usize>() - GAP) as u16
}

/// Returns the smallest width at which every column is shown.
pub(super) fn width_whole(table: &Table) -> u16 {
    (name_width(table) + widths(table).iter().sum::<usize>() - GAP) as u16
}

/// Returns the width at which every column is shown with a wide gap.
pub(super) fn width_max(table: &Table) -> u16 {
    (name_width(table) + widths(table).iter().sum::<usize>() + 2 * table.columns.len()) as u16
}

/// Returns the number of rows that the table takes of those available.
pub(super) fn height(table: &Table, available: u16) -> u16 {
    (table.rows.len() as u16 * pitch(table, available) + 1).min(available)
}

/// Returns the distance between two rows: a tall area gets blank rows between them.
fn pitch(table: &Table, available: u16) -> u16 {
    if available > 3 * table.rows.len() as u16 + 4 { 2 } else { 1 }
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

/// Draws the table in the top rows. If it `stands_alone`, it also shows roles and partitions.
pub(super) fn draw(
    table: &Table,
    stands_alone: bool,
    rows: &mut RowAllocator,
    frame: &mut Frame<'_>,
) {
    let (area, name) = (rows.remaining, name_width(table));
    // In a narrow area, roles would displace most of the columns.
    let kept = if area.width < super::AREA_MIN.0 { width_whole(table) } else { width_min(table) };
    let has_roles = stands_alone && area.width >= kept + ROLE_WIDTH as u16;
    let indent = name + if has_roles { ROLE_WIDTH } else { 0 };
    let places = place(table, usize::from(area.width).saturating_sub(indent));
    let cell_at = |row: Rect, (offset, width): (usize, usize)| {
        Rect { x: row.x + (indent + offset) as u16, width: width as u16, ..row }.intersection(area)
    };
    let spread = (area.height / (table.rows.len() as u16).max(1)).clamp(1, PITCH_MAX);
    let pitch = if stands_alone { spread } else { pitch(table, area.height) };
    let heading = rows.top(1);
    for (column, place) in table.columns.iter().zip(&places) {
        let Some(place) = place else { continue };
        frame.canvas.line(cell_at(heading, *place), &[(StyleRole::Muted, column.heading.clone())]);
    }
    let run = frame.summary.moment;
    let partition = Partition::detect_among_few(run);
    let side = |node: Address| partition.as_ref().and_then(|it| it.enclosure(node));
    // Without blank rows, a wall between the rows would move them, so it stands around them.
    let enclosures: BTreeSet<_> = table.rows.iter().filter_map(|(node, _)| side(*node)).collect();
    let is_around = frame.is_quiet && pitch == 1 && enclosures.len() == 1;
    let ends = places.iter().flatten().map(|place| cell_at(area, *place).right());
    let end = ends.max().unwrap_or(area.x);
    let mut sorted: Vec<_> = table.rows.iter().collect();
    // The rows keep their order, unless that needs more walls than there is room for.
    let walls = sorted.windows(2).filter(|pair| side(pair[0].0) != side(pair[1].0)).count();
    if !is_around && sorted.len() + walls > rows.remaining.height.into() {
        sorted.order_by_key(|(node, _)| side(*node));
    }
    let (mut previous, mut places_of_nodes) = (None, Vec::new());
    for (index, (node, cells)) in sorted.into_iter().enumerate() {
        let is_last = rows.remaining.height == 1 || index + 1 == table.rows.len();
        if rows.remaining.height == 0 {
            break;
        } else if is_last && index + 1 < run.scene.nodes.len() {
            let more = format!("and {} more", run.scene.nodes.len() - index);
            frame.canvas.line(rows.top(1), &[(StyleRole::Muted, more)]);
            break;
        }
        let has_room = !is_around && usize::from(rows.remaining.height) > table.rows.len() - index;
        let wall = partition.as_ref().filter(|_| index > 0 && side(*node) != previous && has_room);
        let gap = rows.top(if index == 0 { 0 } else { (pitch - 1).max(wall.is_some().into()) });
        if let Some(wall) = wall {
            wall.draw_line(Rect { y: gap.y + gap.height / 2, ..gap }, &mut frame.canvas);
        }
        previous = side(*node);
        places_of_nodes.push((*node, rows.remaining.y));
        let row = rows.top(1);
        let cells = cells
            .iter()
            .zip(&places)
            .filter_map(|(cell, place)| Some((cell, cell_at(row, (*place)?))));
        draw_row(*node, cells, row, (name, has_roles, stands_alone), frame);
    }
    if let Some(partition) = partition.as_ref().filter(|_| is_around) {
        for (_, y) in places_of_nodes.iter().filter(|(node, _)| side(*node).is_some()) {
            partition.draw_around(Rect { y: *y, height: 1, ..area }, end, &mut frame.canvas);
        }
    } else if stands_alone && !frame.has_chart {
        let beside = Rect { x: end + 1, width: area.right().saturating_sub(end + 1), ..area };
        super::arrows::draw(&places_of_nodes, beside, frame);
    }
}

fn draw_row<'a>(
    node: Address,
    cells: impl Iterator<Item = (&'a Cell, Rect)>,
    row: Rect,
    (name_width, has_roles, stands_alone): (usize, bool, bool),
    frame: &mut Frame<'_>,
) {
    let state = &frame.summary.moment.scene.nodes[node.index()];
    let mut label = frame.painter.label(state, name_width);
    let (role_style, role) = frame.painter.role_word(state, ROLE_WIDTH - 1);
    label.extend(has_roles.then(|| (role_style, padded(&role, ROLE_WIDTH))));
    frame.canvas.line(row, &label);
    if state.life == ProcessState::Down && !has_roles && stands_alone && !frame.has_chart {
        frame.canvas.put(row.x + name_width as u16, row.y, &role, role_style);
    } else {
        for (cell, at) in cells {
            let mut line = line(cell);
            if state.life == ProcessState::Down {
                line.iter_mut().for_each(|(style, _)| *style = StyleRole::Border);
            }
            frame.canvas.line(at, &line);
        }
    }
    if stands_alone {
        frame.hits.push(Hit { area: row, pane: Pane::Grid, target: Selection::Member(node) });
    }
}
