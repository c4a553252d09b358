//! The table of protocols and failure classes. Every result comes from a run that can be opened.

use std::ops::ControlFlow;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::outcome_cell;
use super::outcome_cell::{LEGEND, Outcome};
use super::scrolling_table::Grid;
use crate::experiments::matrix::verdict::judgement;
use crate::experiments::matrix::{Cell, ExpectedOutcome, Judgement, SEED, cells};
use crate::faults::{CATALOGUE_CAPTION, Class, FAULTS};
use crate::lab::parse::name_lookup;
use crate::lab::replay::MOVES_MAX;
use crate::lab::{Seek, Session, Trial};
use crate::sim::{Instant, Span, TraceLevel};
use crate::tui::input::action::Arrow;
use crate::tui::screen_context::startup_options::Start;
use crate::tui::widgets::paragraphs::{Prose, split_top};
use crate::tui::widgets::styled_row::first_fit;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// How much virtual time to simulate before checking whether the next frame must be drawn.
const SIMULATION_SLICE: Span = Span::millis(100);
/// Maximum width of the name of a protocol.
const LABEL_MAX: usize = 18;
/// Minimum number of rows below the table, for the legend and the details of the selected run.
const DETAIL_ROWS: u16 = 12;
/// Width of the outcome column (such as `stalls`) in the list of a cell's runs, including the gap
/// after it.
const OUTCOME_WIDTH: usize = 9;

/// The table of which protocols tolerate which failure classes, with the results computed so far.
#[derive(Debug)]
pub struct Table {
    cells: Vec<Cell>,
    /// The result of the run for each entry of `cells`, or `None` until that run has finished.
    results: Vec<Option<Judgement>>,
    /// The run in progress, and the index of its cell.
    current_run: Option<(usize, Trial)>,
    selected: usize,
    error: Option<String>,
}

impl Table {
    /// Creates the table without starting any runs.
    pub fn new() -> Table {
        let (cells, error) = match cells() {
            Ok(cells) => (in_reading_order(cells), None),
            Err(report) => (Vec::new(), Some(report.to_string())),
        };
        Table { results: vec![None; cells.len()], cells, current_run: None, selected: 0, error }
    }

    /// Returns whether any runs are unfinished.
    pub fn is_busy(&self) -> bool {
        self.results.contains(&None)
    }

    /// Simulates a short stretch of an unfinished run, giving priority to the runs of the selected
    /// protocol.
    pub(super) fn simulate_slice(&mut self) {
        let selected = self.cells.get(self.selected).map(|cell| cell.protocol);
        self.simulate_by_priority(|cell| Some(cell.protocol) != selected);
    }

    /// Simulates a short stretch of the run in progress. If no run is in progress, first starts the
    /// unfinished run for which `key` returns the lowest value.
    pub(super) fn simulate_by_priority<K: Ord>(&mut self, key: impl Fn(&Cell) -> K) {
        let Some((index, mut trial)) = self.current_run.take().or_else(|| {
            let open = (0..self.cells.len()).filter(|index| self.results[*index].is_none());
            let index = open.min_by_key(|index| key(&self.cells[*index]))?;
            Some((index, Trial::new(&self.cells[index].scenario, SEED, TraceLevel::Milestones)))
        }) else {
            return;
        };
        let scenario = &self.cells[index].scenario;
        let (until, world) = (Instant(scenario.until.0), trial.world());
        // Advance by `SIMULATION_SLICE`, or to the next event if that is later, so that every call
        // makes progress.
        let next =
            world.next_at().map_or(until, |at| at.max(world.now() + SIMULATION_SLICE).min(until));
        trial.run(next, |_, _| ControlFlow::Continue(()));
        if next == until {
            self.results[index] = Some(judgement(scenario, &trial.oracles().verdicts(until)));
        } else {
            self.current_run = Some((index, trial));
        }
    }

    /// Moves the selection: left and right in reading order, up and down within a column.
    pub(super) fn move_selection(&mut self, direction: Arrow) {
        let last = self.cells.len().saturating_sub(1);
        let Some(here) = self.cells.get(self.selected) else { return };
        let other = |place: &usize| self.cells[*place].protocol != here.protocol;
        let beside = match direction {
            Arrow::Left => return self.selected = self.selected.saturating_sub(1),
            Arrow::Right => return self.selected = (self.selected + 1).min(last),
            Arrow::Down => (self.selected..=last).find(other),
            Arrow::Up => (0..self.selected).rev().find(other),
        };
        let Some(row) = beside.map(|place| self.cells[place].protocol) else { return };
        let (column, within) = self.column_and_index(self.selected);
        let far = |place: &usize| {
            let site = self.column_and_index(*place);
            (site.0.abs_diff(column), site.1.abs_diff(within))
        };
        let there = (0..=last).filter(|place| self.cells[*place].protocol == row);
        self.selected = there.min_by_key(far).unwrap_or(self.selected);
    }

    /// Locates the run at index `place` in the table. One table cell can hold several runs, so this
    /// returns the column and the run's index within its cell.
    fn column_and_index(&self, place: usize) -> (usize, usize) {
        let cell = &self.cells[place];
        let before = self.cells[..place].iter().rev();
        let same = before.take_while(|c| (c.protocol, &c.class) == (cell.protocol, &cell.class));
        (column(&cell.class), same.count())
    }

    /// Lists the protocols that have runs, in catalogue order.
    pub(super) fn protocols(&self) -> Vec<&'static str> {
        let mut names: Vec<&str> = self.cells.iter().map(|cell| cell.protocol).collect();
        names.dedup();
        names
    }

    /// Lists the indices of the runs of one protocol against one class.
    pub(super) fn runs(&self, protocol: &str, class: &str) -> Vec<usize> {
        let is_here = |cell: &Cell| cell.protocol == protocol && cell.class == class;
        (0..self.cells.len()).filter(|index| is_here(&self.cells[*index])).collect()
    }

    /// Returns the outcome of a run, if it has finished.
    pub(super) fn outcome(&self, index: usize) -> Option<Outcome> {
        self.results[index].as_ref().map(Outcome::from_judgement)
    }

    /// Describes the progress: `12 of 140 runs done`.
    pub(super) fn progress(&self) -> String {
        format!("{} of {} runs done", self.results.iter().flatten().count(), self.cells.len())
    }

    /// Builds the table's contents, with one row per protocol and one column per failure class, and
    /// nothing selected.
    pub(super) fn grid(&self, protocols: &[&'static str], classes: &[&'static Class]) -> Grid {
        let row = |protocol: &&'static str| {
            let cells = classes.iter().map(|class| {
                let runs = self.runs(protocol, class.name).into_iter();
                outcome_cell::cell_label(&runs.map(|index| self.outcome(index)).collect::<Vec<_>>())
            });
            let label = first_fit([display_name(protocol), protocol], LABEL_MAX);
            (label, cells.collect())
        };
        let headings = classes.iter().map(|class| class.title()).collect();
        Grid {
            headings,
            rows: protocols.iter().map(row).collect(),
            selected_row: None,
            selected_column: 0,
        }
    }

    /// Returns the selected run, ready to be opened.
    pub(super) fn selected_run(&self) -> Option<Start> {
        self.open(self.selected)
    }

    /// Returns the run at `index`, ready to be opened at its first violation, or at its start if it
    /// has none.
    pub(super) fn open(&self, index: usize) -> Option<Start> {
        let cell = self.cells.get(index)?;
        let name = cell.name.clone();
        let Some(at) = self.results[index].as_ref().and_then(|found| found.at) else {
            return Some(Start::lab(cell.scenario.clone(), SEED, name));
        };
        let mut session = Session::new(cell.scenario.clone(), SEED);
        session.advance_to(Instant(cell.scenario.until.0), MOVES_MAX);
        session.seek(Seek::Time(at));
        Some(Start::Replay { session: Box::new(session), name })
    }

    /// Appends a line with a run's outcome and scenario title to `prose`.
    pub(super) fn list_run(&self, index: usize, rank: u8, style: StyleRole, prose: &mut Prose<'_>) {
        let label = self.outcome(index).map_or((StyleRole::Muted, "…"), Outcome::label);
        prose.add_hanging(rank, label, OUTCOME_WIDTH, (style, &self.cells[index].scenario.title));
    }

    /// Draws the table, and the details of the selected run.
    pub(super) fn draw(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let area =
            super::draw_title(theme, "Protocols and failure classes", &self.progress(), area, buf);
        let mut prose = Prose::new(theme, area.width);
        let Some(cell) = self.cells.get(self.selected) else {
            prose.add_paragraph(0, StyleRole::Error, self.error.as_deref().unwrap_or_default());
            return prose.draw(area, buf);
        };
        let protocols = self.protocols();
        let grid = Grid {
            selected_row: protocols.iter().position(|name| *name == cell.protocol),
            selected_column: column(&cell.class),
            ..self.grid(&protocols, &FAULTS)
        };
        let rows = area.height.saturating_sub(DETAIL_ROWS).max(3).min(grid.height());
        let (top, below) = split_top(area, rows);
        grid.draw(theme, top, buf);
        prose.add_paragraph(1, StyleRole::Muted, LEGEND);
        prose.add_paragraph(2, StyleRole::Muted, CATALOGUE_CAPTION);
        prose.add_blank_row(5);
        self.describe(cell, &mut prose);
        prose.draw(below, buf);
    }

    /// Describes the selected run, the other runs in the same table cell, and the protocol's fault
    /// assumptions.
    fn describe(&self, cell: &Cell, prose: &mut Prose<'_>) {
        let runs = self.runs(cell.protocol, &cell.class);
        let class = FAULTS.get(column(&cell.class)).map_or("", |class| class.title());
        let demand = match cell.demand() {
            ExpectedOutcome::Survive => "expected to hold",
            ExpectedOutcome::Break => "expected to break",
        };
        let (name, number) =
            (display_name(cell.protocol), self.column_and_index(self.selected).1 + 1);
        let head = format!("{name} against {class}, run {number} of {}, {demand}", runs.len());
        prose.add_paragraph(0, StyleRole::Title, &head);
        for index in runs {
            if index != self.selected {
                self.list_run(index, 4, StyleRole::Muted, prose);
                continue;
            }
            self.list_run(index, 0, StyleRole::Text, prose);
            let result = self.results[index].as_ref().map(outcome_cell::describe);
            let result = result.as_deref().unwrap_or("Not finished yet.");
            prose.add_hanging(0, (StyleRole::Text, ""), OUTCOME_WIDTH, (StyleRole::Accent, result));
        }
        describe_assumptions(cell.protocol, prose);
    }
}

/// Appends to `prose` which faults a protocol tolerates and which break it.
pub(super) fn describe_assumptions(protocol: &str, prose: &mut Prose<'_>) {
    let Ok(entry) = name_lookup::protocol(protocol) else { return };
    prose.add_blank_row(5);
    prose.add_hanging(2, (StyleRole::Title, "Tolerates"), 11, (StyleRole::Text, entry.bears));
    prose.add_hanging(3, (StyleRole::Title, "Broken by"), 11, (StyleRole::Text, entry.breaks));
}

/// Returns a protocol's display name, such as `PBFT` for `pbft`.
pub(super) fn display_name(protocol: &'static str) -> &'static str {
    name_lookup::protocol(protocol).map_or(protocol, |entry| entry.display_name())
}

/// Sorts each protocol's cells by class, to match the order on screen.
fn in_reading_order(mut cells: Vec<Cell>) -> Vec<Cell> {
    for row in cells.chunk_by_mut(|one, next| one.protocol == next.protocol) {
        row.sort_by_key(|cell| column(&cell.class));
    }
    cells
}

/// Returns the index of the table column for a failure class.
fn column(class: &str) -> usize {
    FAULTS.iter().position(|known| known.name == class).unwrap_or(FAULTS.len())
}

impl Default for Table {
    fn default() -> Table {
        Table::new()
    }
}
