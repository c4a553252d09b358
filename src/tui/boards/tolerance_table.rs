//! The table of protocols and failure classes. It shows the stored results of
//! `experiments::tolerance`, and can open the run behind a cell.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::scrolling_table::Grid;
use super::{Board, tolerance_cells};
use crate::experiments::tolerance::{Cell, Strength, classes, protocols, row};
use crate::tui::input::action::Arrow;
use crate::tui::widgets::paragraphs::{Prose, split_top};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum number of rows below the table, for the details of the selected cell.
const DETAIL_ROWS: u16 = 9;

/// The table of which protocols tolerate which failure classes.
#[derive(Debug, Default)]
pub struct Table {
    row: usize,
    column: usize,
    strength: Strength,
    /// The board that was open before the table, to which Esc returns.
    pub(in crate::tui) opener: Option<Board>,
}

impl Table {
    /// Creates the table with its first cell selected.
    pub fn new() -> Table {
        Table::default()
    }

    /// Returns `false`, because the results are stored.
    pub fn is_busy(&self) -> bool {
        false
    }

    /// Records the board that opened the table. If it is the taxonomy, takes over its selection.
    pub(in crate::tui) fn open_from(&mut self, opener: Option<Board>) {
        if let Some(Board::Taxonomy(taxonomy)) = &opener {
            let protocol = taxonomy.selected_cell().map(|cell| cell.protocol.as_str());
            self.row = protocols().position(|it| Some(it.name) == protocol).unwrap_or(self.row);
            (self.column, self.strength) = (taxonomy.column(), Strength::OneFault);
        }
        self.opener = opener;
    }

    pub(super) fn move_selection(&mut self, direction: Arrow) {
        match direction {
            Arrow::Up => self.row = self.row.saturating_sub(1),
            Arrow::Down => self.row = (self.row + 1).min(protocols().count() - 1),
            Arrow::Left => self.column = self.column.saturating_sub(1),
            Arrow::Right => self.column = (self.column + 1).min(classes().count() - 1),
        }
    }

    /// Returns the strength that is not on screen.
    pub(super) const fn other_strength(&self) -> Strength {
        match self.strength {
            Strength::OneFault => Strength::BeyondBound,
            Strength::BeyondBound => Strength::OneFault,
        }
    }

    pub(super) const fn switch_strength(&mut self) {
        self.strength = self.other_strength();
    }

    pub(super) fn selected_cell(&self) -> Option<&'static Cell> {
        row(protocols().nth(self.row)?.name, self.strength).nth(self.column)
    }

    /// Draws the table, and the details of the selected cell.
    pub(super) fn draw(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let title = format!("Tolerance table: {}", self.strength.title());
        let area = super::draw_title(theme, &title, "each cell shows its worst run", area, buf);
        let names: Vec<&str> = protocols().map(|entry| entry.name).collect();
        let grid = Grid {
            selected_row: Some(self.row),
            selected_column: self.column,
            ..tolerance_cells::grid(&names, self.strength, area.width)
        };
        let rows = area.height.saturating_sub(DETAIL_ROWS).max(3).min(grid.height());
        let (top, below) = split_top(area, rows);
        grid.draw(theme, top, buf);
        let Some(cell) = self.selected_cell() else { return };
        let mut prose = Prose::new(theme, area.width);
        let head = format!("{}: {}", tolerance_cells::title(cell), cell.verdict.word());
        prose.add_paragraph(0, StyleRole::Title, &head);
        tolerance_cells::describe(cell, &mut prose);
        prose.add_blank_row(5);
        prose.add_paragraph(2, StyleRole::Muted, &tolerance_cells::legend(self.strength));
        prose.draw(below, buf);
    }
}
