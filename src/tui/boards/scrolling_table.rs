//! A table that scrolls in both directions, so that no heading or cell is ever truncated.

use std::ops::Range;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::drawing::put;
use crate::tui::widgets::scroll::Viewport;
use crate::tui::widgets::styled_row::clip;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum width of a column. It leaves room for most results, so that the columns rarely shift as
/// the cells are filled in.
pub(super) const COLUMN_WIDTH_MIN: usize = 8;

/// The contents of a table.
pub(super) struct Grid {
    /// The heading of each column, which may have several lines.
    pub(super) headings: Vec<&'static str>,
    /// Each row's label and cells.
    pub(super) rows: Vec<(String, Vec<(StyleRole, String)>)>,
    /// The selected row, if the table has the focus.
    pub(super) selected_row: Option<usize>,
    pub(super) selected_column: usize,
    pub(super) column_width_min: usize,
    /// Spells out the cells' abbreviations, beside the count of what is hidden.
    pub(super) key: String,
}

impl Grid {
    /// Returns the number of rows needed to show the whole table and the scroll hint.
    pub(super) fn height(&self) -> u16 {
        self.heading_rows() + self.rows.len() as u16 + 1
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
        self.rows.iter().map(|(label, _)| label.width()).max().unwrap_or(0)
    }

    /// Draws the headings, the rows around the selection, and a count of what is hidden.
    pub(super) fn draw(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let width = usize::from(area.width);
        let widths: Vec<usize> = (0..self.headings.len()).map(|k| self.column_width(k)).collect();
        let widest = widths.iter().max().unwrap_or(&0);
        let label = self.label_width().min(width.saturating_sub(1 + widest));
        let top = self.heading_rows();
        let spare = width.saturating_sub(label + widths.iter().sum::<usize>());
        let gap = (spare / widths.len().max(1)).clamp(1, 5);
        let columns = self.visible_columns(&widths, gap, width - label);
        let room = usize::from(area.height.saturating_sub(top + 1)).max(1);
        let window = Viewport::around(self.selected_row.unwrap_or(0), self.rows.len(), room);
        let rows = || (top..).zip(self.rows.iter().enumerate().skip(window.above).take(room));
        for (y, (row, (name, _))) in rows() {
            let style =
                if self.selected_row == Some(row) { StyleRole::Accent } else { StyleRole::Text };
            put(buf, area, y, &clip(name, label), theme.ink(style));
        }
        let mut x = label + gap;
        for column in columns.clone() {
            let place = Rect { x: area.x + x as u16, width: widths[column] as u16, ..area };
            let place = place.intersection(area);
            let style =
                if column == self.selected_column { StyleRole::Active } else { StyleRole::Muted };
            for (y, line) in (0..top).rev().zip(self.headings[column].lines().rev()) {
                put(buf, place, y, line, theme.ink(style));
            }
            for (y, (row, (_, cells))) in rows() {
                let (style, text) = &cells[column];
                let is_selected = (self.selected_row, self.selected_column) == (Some(row), column);
                let style = if is_selected { StyleRole::Selection } else { *style };
                put(buf, place, y, &format!("{text:<0$}", widths[column]), theme.ink(style));
            }
            x += widths[column] + gap;
        }
        let (left, right) = (columns.start, widths.len() - columns.end);
        let left = (left > 0).then(|| format!("◄ {left} more"));
        let right = (right > 0).then(|| format!("{right} more ►"));
        let hints = [Some(window.hint()), left, right, Some(self.key.clone())];
        let hints = hints.into_iter().flatten().filter(|hint| !hint.is_empty());
        let hints = hints.collect::<Vec<_>>().join("   ");
        put(
            buf,
            area,
            window.shown as u16 + top,
            &clip(&hints, width),
            theme.ink(StyleRole::Muted),
        );
    }

    fn column_width(&self, column: usize) -> usize {
        let cells = self.rows.iter().map(|(_, cells)| cells[column].1.width());
        let heading = self.headings[column].lines().map(UnicodeWidthStr::width);
        cells.chain(heading).fold(self.column_width_min, usize::max)
    }

    /// Returns the range of columns to show. It includes the selected column, starts as far left as
    /// possible, and has only columns that fit completely.
    fn visible_columns(&self, widths: &[usize], gap: usize, room: usize) -> Range<usize> {
        let fits = |columns: Range<usize>| {
            widths[columns].iter().map(|width| width + gap).sum::<usize>() <= room
        };
        let end = (self.selected_column + 1).min(widths.len());
        let first = (0..end).find(|first| fits(*first..end)).unwrap_or(end.saturating_sub(1));
        first..(end..=widths.len()).rfind(|end| fits(first..*end)).unwrap_or(end)
    }
}
