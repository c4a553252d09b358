//! The table of protocols and failure classes. It shows the stored results of
//! `experiments::tolerance`, and can open the run behind a cell.
//!
//! A row is a protocol, a column is a failure class, and a cell is the verdict of the worst run.
//! There are results for two *strengths*, between which the user switches: one fault, and more
//! faults than the protocol is designed for.

use faultlab_analysis::experiments::tolerance::{Cell, Strength, classes, protocols, row};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::scrolling_table::Grid;
use super::taxonomy::Taxonomy;
use super::{Board, tolerance_cells};
use crate::tui::input::command::Arrow;
use crate::tui::screen::{Context, Request};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::paragraphs::Prose;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum number of rows below the table, for the details of the selected cell.
const DETAIL_ROWS: u16 = 9;

/// The table of which protocols tolerate which failure classes.
#[derive(Debug, Default)]
pub(crate) struct Table {
    selected_row: usize,
    selected_column: usize,
    /// Whether the table shows one fault, or more than each protocol is designed for.
    strength: Strength,
}

impl Table {
    /// Selects the taxonomy's class and protocol, if the user comes from there.
    pub(super) fn take_selection_from(&mut self, taxonomy: Option<&Taxonomy>) {
        if let Some(taxonomy) = taxonomy {
            if let Some(cell) = taxonomy.selected_cell()
                && let Some(row) = protocols().position(|entry| entry.name == cell.protocol)
            {
                self.selected_row = row;
            }
            self.selected_column = taxonomy.column();
            // The taxonomy shows only the results for one fault, so its selection refers to those.
            self.strength = Strength::OneFault;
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
        row(protocols().nth(self.selected_row)?.name, self.strength).nth(self.selected_column)
    }

    /// Draws the table, and the details of the selected cell.
    fn draw_page(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let title = format!("Tolerance table: {}", self.strength.title());
        let area = super::draw_title(theme, &title, "each cell shows its worst run", area, buf);

        let names: Vec<&str> = protocols().map(|entry| entry.name).collect();
        let grid = Grid {
            selected_row: Some(self.selected_row),
            selected_column: self.selected_column,
            ..tolerance_cells::grid(&names, self.strength, area.width)
        };
        let (grid_area, below) = grid.split(area, DETAIL_ROWS);
        grid.draw(theme, grid_area, buf);

        let Some(cell) = self.selected_cell() else { return };
        let mut prose = Prose::new(theme, area.width);
        let heading = format!("{}: {}", tolerance_cells::title(cell), cell.verdict_phrase());
        // Each number is a rank. If space is short, the highest ranks are left out.
        prose.add_paragraph(0, StyleRole::Title, &heading);
        tolerance_cells::describe(cell, &mut prose);
        prose.add_blank_row(5);
        prose.add_paragraph(2, StyleRole::Muted, &tolerance_cells::legend(self.strength));
        prose.draw(below, buf);
    }
}

impl Board for Table {
    fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer, _: &mut Drawn) {
        self.draw_page(context.theme, area, buf);
    }

    fn move_selection(&mut self, direction: Arrow) {
        match direction {
            Arrow::Up => self.selected_row = self.selected_row.saturating_sub(1),
            Arrow::Down => self.selected_row = (self.selected_row + 1).min(protocols().count() - 1),
            Arrow::Left => self.selected_column = self.selected_column.saturating_sub(1),
            Arrow::Right => {
                self.selected_column = (self.selected_column + 1).min(classes().count() - 1);
            }
        }
    }

    fn open(&self) -> Request {
        tolerance_cells::open(self.selected_cell())
    }
}
