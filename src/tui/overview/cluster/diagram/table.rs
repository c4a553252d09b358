//! Draws the table of a protocol's diagram, which has one row for each node.
//!
//! A row starts with the node's name and, if no cards are drawn, its role. In a narrow area, the
//! optional columns are left out, from right to left.
//!
//! A *card* is a node's box in the picture of the cluster, which `Mode::Standalone` replaces with
//! the table. A crashed node's cells are muted.

use faultlab_protocols::protocols::common::diagram::{Cell, LogSlot, SlotStatus, Table};
use faultlab_sim::NodeSnapshot;
use faultlab_support::english;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::super::Frame;
use super::{HeightRange, Mode, USUAL_WIDTH, style};
use crate::tui::overview::RowAllocator;
use crate::tui::widgets::spans::{self, Spans};
use crate::tui::widgets::styled_row::padded;
use crate::tui::widgets::theme::StyleRole;

/// The least width of a node's name and of the mark of its fault.
const NAME_WIDTH: usize = 4;
/// The width of a node's role, with the gap after it.
pub(in super::super) const ROLE_WIDTH: usize = 13;
/// The least gap after a column, and the most that is added to it if there is room.
const GAP: usize = 1;
const EXTRA_GAP_MAX: usize = 2;
/// The largest quorum that is drawn as squares.
const SQUARES_MAX: usize = 7;
const BAR_WIDTH: u64 = 10;

/// Draws the table, and says what it leaves out.
pub(in super::super) fn draw(table: &Table, mode: Mode, area: Rect, frame: &mut Frame<'_>) {
    let layout = Layout::new(table, mode, area.width);
    let mut rows = RowAllocator { remaining: area };

    let header = rows.top(1);
    for (column, place) in table.columns.iter().zip(&layout.columns) {
        if let Some(place) = place {
            let heading = [(StyleRole::Muted, column.heading.clone())];
            frame.canvas.line(place.in_row(header), &heading);
        }
    }

    let hidden = layout.hidden_columns();
    // Mention the hidden columns only if that displaces no node.
    if hidden > 0 && usize::from(rows.remaining.height) > table.rows.len() {
        let columns = english::count(hidden, "more column");
        let wordings = [format!("A wider screen shows {columns}."), format!("and {columns}")];
        frame.canvas.put_first_fit(rows.bottom(1), &wordings, StyleRole::Muted);
    }

    let nodes = &frame.scene().nodes;
    // With a blank row between them, n nodes take 2n - 1 rows.
    let has_blank_rows = usize::from(rows.remaining.height) + 1 >= 2 * table.rows.len();
    for (index, (address, cells)) in table.rows.iter().enumerate() {
        let is_last_row = rows.remaining.height <= 1 || index + 1 == table.rows.len();
        // If the area or the table ends before the cluster's last node, the last row counts the
        // nodes that are not shown.
        if is_last_row && index + 1 < nodes.len() {
            let more = format!("and {} more", nodes.len() - index);
            frame.canvas.line(rows.top(1), &[(StyleRole::Muted, more)]);
            return;
        }

        let row = rows.top(1);
        draw_row(&nodes[address.index()], cells, &layout, row, frame);
        if mode == Mode::Standalone {
            frame.add_hit(row, *address);
        }
        if has_blank_rows {
            rows.skip_top_row();
        }
    }
}

fn draw_row(
    node: &NodeSnapshot,
    cells: &[Cell],
    layout: &Layout,
    row: Rect,
    frame: &mut Frame<'_>,
) {
    let mut label = frame.node_cards.label(node, layout.name_width);
    if layout.has_roles {
        let (style, role) = frame.node_cards.role_word(node, ROLE_WIDTH - 1);
        label.push((style, padded(&role, ROLE_WIDTH)));
    }
    frame.canvas.line(row, &label);

    for (cell, place) in cells.iter().zip(&layout.columns) {
        let Some(place) = place else { continue };
        let mut text = line(cell);
        if node.is_crashed() {
            for (style, _) in &mut text {
                *style = StyleRole::Muted;
            }
        }
        frame.canvas.line(place.in_row(row), &text);
    }
}

/// Returns the styled text of a cell.
pub(crate) fn line(cell: &Cell) -> Spans {
    match cell {
        Cell::Text(tone, text) => vec![(style(*tone), text.clone())],
        Cell::Votes { have, needed, label } => votes_line(*have, *needed, label),
        Cell::Remaining(percent) => {
            let filled = (percent * BAR_WIDTH).div_ceil(100);
            vec![
                (StyleRole::Leader, "━".repeat(filled as usize)),
                (StyleRole::Border, "─".repeat((BAR_WIDTH - filled) as usize)),
            ]
        }
        Cell::Log(entries) => entries
            .iter()
            .map(|LogSlot { text, status }| match status {
                SlotStatus::Committed => (StyleRole::Leader, format!("■{text}")),
                SlotStatus::Uncommitted => (StyleRole::Text, format!("□{text}")),
                SlotStatus::Missing => (StyleRole::Border, format!("·{text}")),
            })
            .collect(),
    }
}

/// Shows votes as squares, such as `■■□`, or as a fraction if the quorum is large.
fn votes_line(have: usize, needed: usize, label: &str) -> Spans {
    let style = if have >= needed { StyleRole::Leader } else { StyleRole::Text };
    let mut line = if needed <= SQUARES_MAX {
        let missing = "□".repeat(needed.saturating_sub(have));
        vec![(style, "■".repeat(have.min(needed))), (StyleRole::Muted, missing)]
    } else {
        vec![(style, format!("{have}/{needed}"))]
    };
    if !label.is_empty() {
        line.push((StyleRole::Text, format!(" {label}")));
    }
    line
}

/// Returns the width of the table without its optional columns.
pub(super) fn min_width(table: &Table) -> u16 {
    let columns = table.columns.iter().zip(column_widths(table));
    let required: usize =
        columns.filter(|(column, _)| !column.is_optional).map(|(_, width)| width).sum();
    (name_width(table) + required - GAP) as u16
}

/// Returns the smallest width at which every column is shown.
pub(in super::super) fn full_width(table: &Table) -> u16 {
    (name_width(table) + column_widths(table).iter().sum::<usize>() - GAP) as u16
}

/// Returns the width at which every column has its usual width and a wide gap. A wider cell narrows
/// the gaps instead, so that the cluster beside the table stays in place.
pub(super) fn preferred_width(table: &Table) -> u16 {
    let widths = table
        .columns
        .iter()
        .map(|column| column.width.max(column.heading.width()) + GAP + EXTRA_GAP_MAX);
    (name_width(table) + widths.sum::<usize>()) as u16
}

/// Returns the table's height without and with blank rows between the nodes.
pub(super) fn heights(table: &Table, mode: Mode, width: u16) -> HeightRange {
    let note_rows = u16::from(Layout::new(table, mode, width).hidden_columns() > 0);
    let node_rows = table.rows.len() as u16;
    let compact = 1 + node_rows;
    HeightRange { min: compact + note_rows, max: (2 * node_rows).max(compact) + note_rows }
}

/// Returns the width of each column, with the gap after it.
fn column_widths(table: &Table) -> Vec<usize> {
    let mut widths = Vec::with_capacity(table.columns.len());
    for (index, column) in table.columns.iter().enumerate() {
        let cells = table.rows.iter().filter_map(|(_, cells)| cells.get(index));
        let widest_cell = cells.map(|cell| spans::width(&line(cell))).max().unwrap_or(0);
        widths.push(widest_cell.max(column.width).max(column.heading.width()) + GAP);
    }
    widths
}

/// Returns the width of the longest name, plus one column for the mark of a fault and one for a
/// gap.
fn name_width(table: &Table) -> usize {
    let widths = table.rows.iter().map(|(node, _)| node.to_string().len() + 2);
    widths.max().unwrap_or(0).max(NAME_WIDTH)
}

/// The horizontal layout of a table.
struct Layout {
    name_width: usize,
    has_roles: bool,
    /// The place of each column, or `None` if it does not fit.
    columns: Vec<Option<ColumnPlace>>,
}

struct ColumnPlace {
    /// The distance from the table's left edge.
    offset: usize,
    width: usize,
}

impl ColumnPlace {
    fn in_row(&self, row: Rect) -> Rect {
        Rect { x: row.x + self.offset as u16, width: self.width as u16, ..row }.intersection(row)
    }
}

impl Layout {
    fn new(table: &Table, mode: Mode, width: u16) -> Layout {
        // Show the roles only if the required columns still fit. In a narrow area the roles would
        // displace most of the optional columns, so there all columns must still fit.
        let reserved = if width < USUAL_WIDTH { full_width(table) } else { min_width(table) };
        let has_roles = mode == Mode::Standalone && width >= reserved + ROLE_WIDTH as u16;

        let name_width = name_width(table);
        let indent = if has_roles { name_width + ROLE_WIDTH } else { name_width };
        let columns = place_columns(table, indent, usize::from(width).saturating_sub(indent));
        Layout { name_width, has_roles, columns }
    }

    fn hidden_columns(&self) -> usize {
        self.columns.iter().filter(|place| place.is_none()).count()
    }
}

/// Places the columns in the `room` after `indent`, leaving out optional ones until the others fit.
fn place_columns(table: &Table, indent: usize, room: usize) -> Vec<Option<ColumnPlace>> {
    let mut widths: Vec<Option<usize>> = column_widths(table).into_iter().map(Some).collect();
    let total = |widths: &[Option<usize>]| widths.iter().flatten().sum::<usize>() - GAP;
    for (index, column) in table.columns.iter().enumerate().rev() {
        if column.is_optional && total(&widths) > room {
            widths[index] = None;
        }
    }

    // Spread the room that is left over the gaps.
    let extra_gap = (room.saturating_sub(total(&widths)) / widths.len()).min(EXTRA_GAP_MAX);
    let mut places = Vec::with_capacity(widths.len());
    let mut offset = indent;
    for width in widths {
        places.push(width.map(|width| ColumnPlace { offset, width }));
        if let Some(width) = width {
            offset += width + extra_gap;
        }
    }
    places
}
