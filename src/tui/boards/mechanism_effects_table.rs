//! The table of the effect of each mechanism on each failure class, for one protocol.
//!
//! A row is a mechanism and a column is a failure class. Each cell compares pairs of stored runs
//! that have the same seed and fault, one with the mechanism and one without it.
//!
//! A *mechanism* is a fault-tolerance feature that can be switched off. The runs were simulated in
//! advance, so the table only reads their results. Below the table are a legend and the
//! measurements for the selected cell. Enter opens that cell's run without the mechanism.

use faultlab_analysis::experiments::mechanism_effects::{
    Difference, Effect, MechanismRow, Played, Runs, Trend, stored,
};
use faultlab_protocols::faults::{CATALOGUE_CAPTION, FAULTS, table_order};
use faultlab_protocols::mechanisms;
use faultlab_support::english;
use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::Board;
use super::scrolling_table::{COLUMN_WIDTH_MIN, Grid, GridCell, GridRow};
use super::tolerance_cells::display_name;
use crate::tui::input::command::Arrow;
use crate::tui::screen::startup_options::StartScreen;
use crate::tui::screen::{Context, Request};
use crate::tui::views::view_inputs::Drawn;
use crate::tui::widgets::paragraphs::Prose;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum number of rows below the table, for the legend and the details of the selected cell.
const DETAIL_ROWS: u16 = 11;
const LEGEND: &str = "? inconclusive · = no difference · – no failures · n/a not tested";

/// The table of each mechanism's effect on each failure class for one protocol.
#[derive(Debug)]
pub(crate) struct Remedies {
    protocol: &'static str,
    /// The definition of the experiment, or the reason why this protocol has none.
    experiment: Result<Runs, String>,
    finished_runs: Vec<Played>,
    mechanism_rows: Vec<MechanismRow>,
    selected_row: usize,
    /// The column's position on screen. `table_order` maps it to an index in `FAULTS`.
    selected_column: usize,
}

/// How the table shows a mechanism's effect on one failure class.
struct CellVerdict {
    style: StyleRole,
    /// The short text in the cell.
    label: &'static str,
    /// The longer text in the details.
    meaning: &'static str,
}

impl Remedies {
    /// Creates the table for a protocol from its stored runs.
    pub(crate) fn new(protocol: &'static str) -> Remedies {
        let experiment = Runs::named(protocol, stored::SEEDS);
        let finished_runs = stored::runs(protocol);
        let mechanism_rows = match &experiment {
            Ok(experiment) => experiment.lines(&finished_runs),
            Err(_) => Vec::new(),
        };
        Remedies {
            protocol,
            experiment,
            finished_runs,
            mechanism_rows,
            selected_row: 0,
            selected_column: 0,
        }
    }

    /// Returns whether this table is for `protocol`.
    pub(crate) fn is_of(&self, protocol: &str) -> bool {
        self.protocol == protocol
    }

    /// Returns the index in `FAULTS` of the selected column's failure class.
    fn selected_class(&self) -> usize {
        table_order()[self.selected_column]
    }

    /// Returns the run to open for the selected table cell. It has the cell's mechanism turned off,
    /// and uses the seed on which that mechanism made the most difference.
    pub(super) fn selected_run(&self) -> Option<StartScreen> {
        let experiment = self.experiment.as_ref().ok()?;
        let cell = (self.selected_row, self.selected_class());
        let (scenario, seed) = experiment.without(cell, &self.finished_runs)?;
        let mechanism = &self.mechanism_rows.get(self.selected_row)?.mechanism;
        Some(StartScreen::lab(scenario, seed, format!("{} without {mechanism}", self.protocol)))
    }

    /// Draws the table and the details of the selected cell.
    fn draw_page(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let title = format!("Effect of each mechanism: {}", display_name(self.protocol));
        let note = if self.experiment.is_ok() {
            format!("{} seeds each", stored::SEEDS.count)
        } else {
            String::new()
        };
        let area = super::draw_title(theme, &title, &note, area, buf);

        let mut prose = Prose::new(theme, area.width);
        let experiment = match &self.experiment {
            Ok(experiment) => experiment,
            Err(error) => {
                prose.add_paragraph(0, StyleRole::Error, error);
                prose.draw(area, buf);
                return;
            }
        };

        let grid = self.grid(experiment);
        let (grid_area, below) = grid.split(area, DETAIL_ROWS);
        grid.draw(theme, grid_area, buf);

        // Each number is a rank. If space is short, the highest ranks are left out.
        prose.add_paragraph(1, StyleRole::Muted, LEGEND);
        prose.add_paragraph(2, StyleRole::Muted, CATALOGUE_CAPTION);
        prose.add_blank_row(5);
        self.describe_selected(experiment, &mut prose);
        prose.draw(below, buf);
    }

    fn grid(&self, experiment: &Runs) -> Grid {
        let mut rows = Vec::new();
        for (row, mechanism) in self.mechanism_rows.iter().enumerate() {
            let cells = table_order().into_iter().map(|class| {
                let verdict = self.verdict(experiment, row, class);
                GridCell { style: verdict.style, text: verdict.label.to_owned() }
            });
            rows.push(GridRow {
                label: mechanisms::setting_title(mechanism.switch),
                cells: cells.collect(),
            });
        }
        Grid {
            headings: table_order().into_iter().map(|class| FAULTS[class].title()).collect(),
            rows,
            selected_row: Some(self.selected_row),
            selected_column: self.selected_column,
            column_width_min: COLUMN_WIDTH_MIN,
            abbreviations: String::new(),
        }
    }

    /// Judges the mechanism in `row` against the failure class with index `class` in `FAULTS`.
    fn verdict(&self, experiment: &Runs, row: usize, class: usize) -> CellVerdict {
        let comparison = experiment.compare(&self.finished_runs, row, class);
        if comparison.pairs == 0 {
            return CellVerdict { style: StyleRole::Muted, label: "n/a", meaning: "not tested" };
        }

        let is_inconclusive =
            comparison.differences.iter().any(|difference| difference.trend == Trend::Inconclusive);
        let (style, label, meaning) = match self.mechanism_rows[row].cells[class].effect {
            Effect::Contains => (StyleRole::Contained, "protects", "prevents most failures"),
            Effect::Helps => (StyleRole::Healthy, "helps", "helps"),
            Effect::Worsens => (StyleRole::Failure, "worse", "makes it worse"),
            Effect::Harmless => (StyleRole::Muted, "–", "no failures with or without it"),
            Effect::None if is_inconclusive => (StyleRole::Muted, "?", "inconclusive"),
            Effect::None => (StyleRole::Muted, "=", "no difference"),
        };
        CellVerdict { style, label, meaning }
    }

    /// Describes the selected cell: the faults that were injected, the measurements, and the cost
    /// of the mechanism.
    fn describe_selected(&self, experiment: &Runs, prose: &mut Prose<'_>) {
        let row = self.selected_row;
        let class = self.selected_class();
        let Some(mechanism) = self.mechanism_rows.get(row) else { return };

        let name = mechanisms::setting_title(mechanism.switch);
        let meaning = self.verdict(experiment, row, class).meaning;
        let heading = format!("{name} against {}: {meaning}", FAULTS[class].title());
        prose.add_paragraph(0, StyleRole::Title, &heading);

        let comparison = experiment.compare(&self.finished_runs, row, class);
        for difference in &comparison.differences {
            // Skip a metric that is zero both with the mechanism and without it.
            if difference.with + difference.without > 0 {
                let style =
                    if difference.is_significant() { StyleRole::Accent } else { StyleRole::Text };
                prose.add_paragraph(
                    0,
                    style,
                    &describe_metric_change(difference, comparison.pairs),
                );
            }
        }

        if comparison.pairs > 0 {
            let variants = experiment.variants(&self.finished_runs, class);
            let titles = variants.iter().map(|variant| variant.title()).join(", ");
            prose.add_paragraph(1, StyleRole::Text, &format!("Faults injected: {titles}"));
        }
        if let Some(entry) = mechanisms::of_switch(mechanism.switch) {
            let text = format!("Protects against: {}", entry.contains);
            prose.add_paragraph(2, StyleRole::Muted, &text);
        }
        if experiment.is_overhead_known(&self.finished_runs, row) {
            let cost = format!(
                "Cost without faults: {:+}% events, {:+}% latency.",
                mechanism.events_percent, mechanism.time_percent
            );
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
    let without = english::thousands(without);
    let with = english::thousands(with);
    format!("{}: {without} without it, {with} with it{trend}", metric.title())
}

impl Board for Remedies {
    fn draw(&self, context: &Context<'_>, area: Rect, buf: &mut Buffer, _: &mut Drawn) {
        self.draw_page(context.theme, area, buf);
    }

    fn move_selection(&mut self, direction: Arrow) {
        let last_row = self.mechanism_rows.len().saturating_sub(1);
        let last_column = FAULTS.len() - 1;
        match direction {
            Arrow::Up => self.selected_row = self.selected_row.saturating_sub(1),
            Arrow::Down => self.selected_row = (self.selected_row + 1).min(last_row),
            Arrow::Left => self.selected_column = self.selected_column.saturating_sub(1),
            Arrow::Right => self.selected_column = (self.selected_column + 1).min(last_column),
        }
    }

    fn open(&self) -> Request {
        self.selected_run()
            .map_or_else(|| Request::Notify("This cell has no run.".to_owned()), Request::Open)
    }
}
