//! A table that scrolls in both directions, so that no heading or cell is ever truncated.
//!
//! ```text
//!           heading   heading
//! label     cell      cell
//! label     cell      cell
//! ◄ 2 more   3 more ►   r/o=read-only
//! ```
//!
//! The labels stay in place while the columns scroll. The table stores no scroll position: `draw`
//! derives the visible rows and columns from the selection. The last line counts the hidden rows
//! and columns, and explains any abbreviations.

use std::ops::Range;

use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::drawing::put;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::styled_row::clip;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum width of a column. It leaves room for most results, so that the columns rarely shift as
/// the cells are filled in.
pub(super) const COLUMN_WIDTH_MIN: usize = 8;
/// Maximum gap between two columns.
const GAP_MAX: usize = 5;
/// Minimum height of a table: a heading, one row and the scroll hint.
const HEIGHT_MIN: u16 = 3;

/// The contents of a table.
pub(super) struct Grid {
    /// The heading of each column, which may have several lines.
    pub(super) headings: Vec<&'static str>,
    pub(super) rows: Vec<GridRow>,
    /// The selected row, if the table has the focus.
    pub(super) selected_row: Option<usize>,
    pub(super) selected_column: usize,
    pub(super) column_width_min: usize,
    /// Explains the cells' abbreviations. It is shown beside the scroll hint.
    pub(super) abbreviations: String,
}

pub(super) struct GridRow {
    pub(super) label: String,
    pub(super) cells: Vec<GridCell>,
}

pub(super) struct GridCell {
    pub(super) style: StyleRole,
    pub(super) text: String,
}

impl Grid {
    /// Returns the number of rows needed to show the whole table and the scroll hint.
    pub(super) fn height(&self) -> u16 {
        self.heading_rows() + self.rows.len() as u16 + 1
    }

    /// Splits an area into the table's part and the rest. The table leaves `reserved` rows free if
    /// it can do so and still have `HEIGHT_MIN` rows.
    pub(super) fn split(&self, area: Rect, reserved: u16) -> (Rect, Rect) {
        let available = area.height.saturating_sub(reserved).max(HEIGHT_MIN);
        split_top(area, available.min(self.height()))
    }

    fn heading_rows(&self) -> u16 {
        self.headings.iter().map(|heading| heading.lines().count()).max().unwrap_or(1) as u16
    }

    /// Returns the width at which no column is hidden.
    pub(super) fn width(&self) -> usize {
        let columns = (0..self.headings.len()).map(|column| self.column_width(column) + 1);
        self.label_width() + columns.sum::<usize>()
    }

    fn label_width(&self) -> usize {
        self.rows.iter().map(|row| row.label.width()).max().unwrap_or(0)
    }

    /// Draws the headings, the rows around the selection, and a count of what is hidden.
    pub(super) fn draw(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let width = usize::from(area.width);
        let widths: Vec<usize> =
            (0..self.headings.len()).map(|column| self.column_width(column)).collect();
        // Shorten the labels if that is the only way to fit the widest column.
        let widest = widths.iter().max().unwrap_or(&0);
        let label_width = self.label_width().min(width.saturating_sub(1 + widest));
        // Spread the spare width evenly over the gaps between the columns.
        let spare = width.saturating_sub(label_width + widths.iter().sum::<usize>());
        let gap = (spare / widths.len().max(1)).clamp(1, GAP_MAX);
        let columns = self.visible_columns(&widths, gap, width - label_width);

        let heading_rows = self.heading_rows();
        // The rows get what the headings and the one-line footer leave.
        let body_height = usize::from(area.height.saturating_sub(heading_rows + 1)).max(1);
        let viewport =
            Viewport::around(self.selected_row.unwrap_or(0), self.rows.len(), body_height);

        for (y, row) in (heading_rows..).zip(viewport.range()) {
            let style =
                if self.selected_row == Some(row) { StyleRole::Accent } else { StyleRole::Text };
            put(buf, area, y, &clip(&self.rows[row].label, label_width), theme.style(style));
        }

        let mut x = label_width + gap;
        for column in columns.clone() {
            let column_area = Rect { x: area.x + x as u16, width: widths[column] as u16, ..area };
            self.draw_column(column, viewport.range(), theme, column_area.intersection(area), buf);
            x += widths[column] + gap;
        }

        let footer = self.footer(viewport.hint(), &columns);
        let footer_y = heading_rows + viewport.shown as u16;
        put(buf, area, footer_y, &clip(&footer, width), theme.style(StyleRole::Muted));
    }

    /// Draws a column's heading, aligned at the bottom, and its cells in `rows`.
    fn draw_column(
        &self,
        column: usize,
        rows: Range<usize>,
        theme: &Theme,
        area: Rect,
        buf: &mut Buffer,
    ) {
        let is_selected_column = column == self.selected_column;
        let heading_rows = self.heading_rows();
        let heading_style = if is_selected_column { StyleRole::Active } else { StyleRole::Muted };
        for (y, line) in (0..heading_rows).rev().zip(self.headings[column].lines().rev()) {
            put(buf, area, y, line, theme.style(heading_style));
        }

        let width = self.column_width(column);
        for (y, row) in (heading_rows..).zip(rows) {
            let GridCell { style, text } = &self.rows[row].cells[column];
            let is_selected = is_selected_column && self.selected_row == Some(row);
            let style = if is_selected { StyleRole::Selection } else { *style };
            put(buf, area, y, &format!("{text:<width$}"), theme.style(style));
        }
    }

    /// Returns the line below the table: the counts of hidden rows and columns, and the
    /// abbreviations.
    fn footer(&self, row_hint: String, visible_columns: &Range<usize>) -> String {
        let mut parts = vec![row_hint];
        let hidden_left = visible_columns.start;
        if hidden_left > 0 {
            parts.push(format!("◄ {hidden_left} more"));
        }
        let hidden_right = self.headings.len() - visible_columns.end;
        if hidden_right > 0 {
            parts.push(format!("{hidden_right} more ►"));
        }
        parts.push(self.abbreviations.clone());
        parts.iter().filter(|part| !part.is_empty()).join("   ")
    }

    fn column_width(&self, column: usize) -> usize {
        let cells = self.rows.iter().map(|row| row.cells[column].text.width());
        let heading = self.headings[column].lines().map(UnicodeWidthStr::width);
        cells.chain(heading).fold(self.column_width_min, usize::max)
    }

    /// Returns the range of columns to show. It includes the selected column, starts as far left as
    /// possible, and has only columns that fit completely.
    fn visible_columns(&self, widths: &[usize], gap: usize, available: usize) -> Range<usize> {
        let fits = |columns: Range<usize>| {
            widths[columns].iter().map(|width| width + gap).sum::<usize>() <= available
        };
        // Find the leftmost start from which the selected column still fits, and then extend the
        // range to the right. The selected column is shown even if it does not fit alone.
        let selection_end = (self.selected_column + 1).min(widths.len());
        let start = (0..selection_end)
            .find(|start| fits(*start..selection_end))
            .unwrap_or(selection_end.saturating_sub(1));
        let end =
            (selection_end..=widths.len()).rfind(|end| fits(start..*end)).unwrap_or(selection_end);
        start..end
    }
}
