//! The table of the effect of each mechanism on each failure class, for one protocol.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::scrolling_table::{COLUMN_WIDTH_MIN, Grid};
use super::tolerance_cells::display_name;
use crate::english;
use crate::experiments::mechanism_effects::{
    Difference, Effect, MechanismRow, Played, Runs, Trend, stored,
};
use crate::faults::{CATALOGUE_CAPTION, FAULTS, table_order};
use crate::mechanisms;
use crate::tui::input::action::Arrow;
use crate::tui::screen_context::startup_options::Start;
use crate::tui::widgets::paragraphs::{Prose, split_top};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum number of rows below the table, for the legend and the details of the selected cell.
const DETAIL_ROWS: u16 = 11;
const LEGEND: &str = "? inconclusive · = no difference · – no failures · n/a not tested";

/// The table of each mechanism's effect on each failure class for one protocol.
#[derive(Debug)]
pub struct Remedies {
    protocol: &'static str,
    runs: Result<Runs, String>,
    finished_runs: Vec<Played>,
    mechanism_rows: Vec<MechanismRow>,
    /// The selected row and column.
    selected: (usize, usize),
    /// The tab to which Esc returns.
    pub(in crate::tui) opener: Option<super::Board>,
}

impl Remedies {
    /// Creates the table for a protocol from its stored runs.
    pub fn new(protocol: &'static str) -> Remedies {
        let (runs, finished_runs) = (Runs::named(protocol, stored::SEEDS), stored::runs(protocol));
        let mechanism_rows = runs.as_ref().map_or(Vec::new(), |runs| runs.lines(&finished_runs));
        Remedies { protocol, runs, finished_runs, mechanism_rows, selected: (0, 0), opener: None }
    }

    /// Returns whether this table is for `protocol`.
    pub fn is_of(&self, protocol: &str) -> bool {
        self.protocol == protocol
    }

    /// Returns whether any runs are unfinished, which stored runs never are.
    pub fn is_busy(&self) -> bool {
        self.finished_runs.iter().any(|run| !run.is_over())
    }

    pub(super) fn move_selection(&mut self, direction: Arrow) {
        let (row, column) = &mut self.selected;
        match direction {
            Arrow::Up => *row = row.saturating_sub(1),
            Arrow::Down => *row = (*row + 1).min(self.mechanism_rows.len().saturating_sub(1)),
            Arrow::Left => *column = column.saturating_sub(1),
            Arrow::Right => *column = (*column + 1).min(FAULTS.len() - 1),
        }
    }

    /// Returns the selected mechanism's row, and the index in `FAULTS` of the selected column.
    fn selected_cell(&self) -> (usize, usize) {
        (self.selected.0, table_order()[self.selected.1])
    }

    /// Returns the run to open for the selected table cell. It has the cell's mechanism turned off,
    /// and uses the seed on which that mechanism made the most difference.
    pub(super) fn selected_run(&self) -> Option<Start> {
        let (scenario, seed) =
            self.runs.as_ref().ok()?.without(self.selected_cell(), &self.finished_runs)?;
        let line = self.mechanism_rows.get(self.selected.0)?;
        let name = format!("{} without {}", self.protocol, line.mechanism);
        Some(Start::lab(scenario, seed, name))
    }

    /// Draws the table and the details of the selected cell.
    pub(super) fn draw(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let progress = self.runs.as_ref().map(|_| format!("{} seeds each", stored::SEEDS.count));
        let title = format!("Effect of each mechanism: {}", display_name(self.protocol));
        let area = super::draw_title(theme, &title, &progress.unwrap_or_default(), area, buf);
        let mut prose = Prose::new(theme, area.width);
        let runs = match &self.runs {
            Ok(runs) => runs,
            Err(wrong) => {
                prose.add_paragraph(0, StyleRole::Error, wrong);
                return prose.draw(area, buf);
            }
        };
        let row = |(row, line): (usize, &MechanismRow)| {
            let cells = table_order().into_iter().map(|class| self.verdict(runs, row, class));
            (
                mechanisms::setting_title(line.switch),
                cells.map(|(style, mark, _)| (style, mark.to_owned())).collect(),
            )
        };
        let grid = Grid {
            headings: table_order().into_iter().map(|class| FAULTS[class].title()).collect(),
            rows: self.mechanism_rows.iter().enumerate().map(row).collect(),
            selected_row: Some(self.selected.0),
            selected_column: self.selected.1,
            column_width_min: COLUMN_WIDTH_MIN,
            key: String::new(),
        };
        let rows = area.height.saturating_sub(DETAIL_ROWS).max(3).min(grid.height());
        let (top, below) = split_top(area, rows);
        grid.draw(theme, top, buf);
        prose.add_paragraph(1, StyleRole::Muted, LEGEND);
        prose.add_paragraph(2, StyleRole::Muted, CATALOGUE_CAPTION);
        prose.add_blank_row(5);
        self.describe(runs, &mut prose);
        prose.draw(below, buf);
    }

    /// Returns how a table cell is shown: its style, its short label, and the longer description of
    /// what that label means.
    fn verdict(
        &self,
        runs: &Runs,
        row: usize,
        class: usize,
    ) -> (StyleRole, &'static str, &'static str) {
        let comparison = runs.compare(&self.finished_runs, row, class);
        let mut trends = comparison.differences.iter().map(|difference| difference.trend);
        match self.mechanism_rows[row].cells[class].effect {
            _ if comparison.pairs == 0 => (StyleRole::Muted, "n/a", "not tested"),
            Effect::Contains => (StyleRole::Contained, "protects", "prevents most failures"),
            Effect::Helps => (StyleRole::Healthy, "helps", "helps"),
            Effect::Worsens => (StyleRole::Failure, "worse", "makes it worse"),
            Effect::Harmless => (StyleRole::Muted, "–", "no failures with or without it"),
            Effect::None if trends.any(|trend| trend == Trend::Inconclusive) => {
                (StyleRole::Muted, "?", "inconclusive")
            }
            Effect::None => (StyleRole::Muted, "=", "no difference"),
        }
    }

    /// Describes the selected cell: the faults that were injected, the measurements, and the cost
    /// of the mechanism.
    fn describe(&self, runs: &Runs, prose: &mut Prose<'_>) {
        let (row, class) = self.selected_cell();
        let Some(line) = self.mechanism_rows.get(row) else { return };
        let (_, _, meaning) = self.verdict(runs, row, class);
        let name = mechanisms::setting_title(line.switch);
        let head = format!("{name} against {}: {meaning}", FAULTS[class].title());
        prose.add_paragraph(0, StyleRole::Title, &head);
        let comparison = runs.compare(&self.finished_runs, row, class);
        for difference in comparison.differences.iter().filter(|one| one.with + one.without > 0) {
            let style =
                if difference.is_significant() { StyleRole::Accent } else { StyleRole::Text };
            prose.add_paragraph(0, style, &describe_metric_change(difference, comparison.pairs));
        }
        if comparison.pairs > 0 {
            let variants = runs.variants(&self.finished_runs, class);
            let titles: Vec<&str> = variants.iter().map(|variant| variant.title()).collect();
            prose.add_paragraph(
                1,
                StyleRole::Text,
                &format!("Faults injected: {}", titles.join(", ")),
            );
        }
        if let Some(known) = mechanisms::of_switch(line.switch) {
            prose.add_paragraph(
                2,
                StyleRole::Muted,
                &format!("Protects against: {}", known.contains),
            );
        }
        if runs.is_overhead_known(&self.finished_runs, row) {
            let (events, time) = (line.events_percent, line.time_percent);
            let cost = format!("Cost without faults: {events:+}% events, {time:+}% latency.");
            prose.add_paragraph(3, StyleRole::Muted, &cost);
        }
    }
}

/// Describes how a mechanism changed one metric: `failed requests: 12 without it, 3 with it (better
/// in 5 of 8 runs)`.
fn describe_metric_change(difference: &Difference, pairs: usize) -> String {
    let Difference { metric, without, with, better, worse, .. } = *difference;
    let runs = english::count(pairs, "run");
    let trend = match (better, worse) {
        (0, 0) => String::new(),
        (_, 0) => format!(" (better in {better} of {runs})"),
        (0, _) => format!(" (worse in {worse} of {runs})"),
        _ => format!(" (better in {better}, worse in {worse} of {runs})"),
    };
    let (without, with) = (english::thousands(without), english::thousands(with));
    format!("{}: {without} without it, {with} with it{trend}", metric.title())
}
