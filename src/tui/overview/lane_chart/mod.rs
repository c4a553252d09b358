//! The lane chart: faults, errors and failures as labelled bars on one time axis, with the latency
//! beneath them. Each row is a *lane*:
//!
//! ```text
//!                               0 s     1 s    now
//! FAULT    F1 crash-stop, n1    ········━━━━━━━━     caused 2 timeouts
//! ERROR    No leader            ········━━━·····
//! FAILURE  Omission: timed out  ·········━━·····     2 requests
//! ```
//!
//! The columns are the title of a group of lanes, the label, the plot and a note. `rows` decides
//! what the lanes show, and this file lays them out and draws them.

mod fault_notes;
mod latency;
pub(crate) mod rows;

use faultlab_lab::assessment::Bar;
use faultlab_lab::{Session, incidents};
use faultlab_sim::{Instant, Span};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rows::Row;

use super::RowAllocator;
use super::summary::RunSummary;
use crate::tui::views::time_axis::Axis;
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::styled_row::first_fit;
use crate::tui::widgets::theme::StyleRole;

/// The axis, and one row for each group.
pub(crate) const HEIGHT_MIN: u16 = 4;
const HEIGHT_MAX: u16 = 14;
/// Minimum height at which one row is kept for the latency.
const LATENCY_MIN_HEIGHT: u16 = 8;
const LATENCY_ROWS_MAX: u16 = 4;
/// Minimum number of faults at which a low chart gives up its axis for another lane.
const MANY_FAULTS: usize = 3;
/// Minimum distance between two time labels, in columns.
const TICK_GAP: u16 = 7;
/// The most columns that the plot gives up for a long label.
const LABEL_GROWTH_MAX: u16 = 8;
/// The title and style of each group of lanes, in the order of `rows::read`.
const GROUPS: [(&str, StyleRole); 3] =
    [("FAULT", StyleRole::Active), ("ERROR", StyleRole::Error), ("FAILURE", StyleRole::Failure)];

/// Returns the height of the chart: two ninths of the screen, within limits. It does not depend on
/// the run, so that the nodes above it stay in place.
pub(super) fn height(screen: Rect) -> u16 {
    (screen.height * 2 / 9).clamp(HEIGHT_MIN, HEIGHT_MAX)
}

/// Draws a run's lanes on the time axis of `axis_session`, so that compared runs can share an axis.
pub(crate) fn draw(
    summary: &RunSummary<'_>,
    axis_session: &Session,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut widths = ColumnWidths::for_chart(area.width);
    if area.height < HEIGHT_MIN || area.width <= widths.title + widths.label {
        return;
    }
    let contents = Contents::fit(summary, area.height);
    widths.widen_labels(&contents.groups);

    let canvas = Canvas { buf, theme: options.theme, area };
    let mut painter = Painter::new(canvas, &widths, axis_session, summary.assessment.now);
    hits.push(Hit { area: painter.plot, pane: Pane::Timeline, target: Selection::Nothing });

    let mut free = RowAllocator { remaining: area };
    if contents.has_axis {
        painter.draw_axis(axis_session, free.top(1).y);
    }
    for (rows, (title, style)) in contents.groups.iter().zip(GROUPS) {
        let top = free.top(rows.len() as u16).y;
        painter.canvas.put(area.x, top, title, style);
        for (row, y) in rows.iter().zip(top..) {
            painter.draw_row(row, y, if row.is_placeholder { StyleRole::Muted } else { style });
            if let Some(event) = row.event {
                let label = Rect { y, height: 1, ..painter.labels };
                hits.push(Hit { area: label, pane: Pane::Chain, target: Selection::Record(event) });
            }
        }
    }
    if contents.has_latency {
        latency::draw(&summary.assessment, free.top(LATENCY_ROWS_MAX), &mut painter);
    }
}

/// The widths of the text columns. The plot gets the rest.
struct ColumnWidths {
    title: u16,
    label: u16,
    note: u16,
}

impl ColumnWidths {
    const fn for_chart(width: u16) -> ColumnWidths {
        match width {
            190.. => ColumnWidths { title: 10, label: 48, note: 44 },
            150.. => ColumnWidths { title: 10, label: 36, note: 36 },
            110.. => ColumnWidths { title: 9, label: 28, note: 30 },
            94.. => ColumnWidths { title: 8, label: 26, note: 24 },
            74.. => ColumnWidths { title: 8, label: 24, note: 20 },
            50.. => ColumnWidths { title: 8, label: 24, note: 0 },
            _ => ColumnWidths { title: 8, label: 20, note: 0 },
        }
    }

    /// Makes room for a rare long label, at the cost of the plot. A chart that is too narrow for
    /// notes, such as a compared run's chart, has nothing to spare.
    fn widen_labels(&mut self, groups: &[Vec<Row>; 3]) {
        let rows = groups.iter().flatten();
        let shortest_labels = rows.map(|row| row.labels.last().map_or(0, String::len));
        // Every row must have room for its shortest label, and a blank after it.
        let needed = shortest_labels.max().unwrap_or(0) as u16 + 1;
        let growth_max = self.note.min(LABEL_GROWTH_MAX);
        self.label = needed.clamp(self.label, self.label + growth_max);
    }
}

/// The parts of the chart that fit into its height.
struct Contents {
    has_axis: bool,
    groups: [Vec<Row>; 3],
    has_latency: bool,
}

impl Contents {
    fn fit(summary: &RunSummary<'_>, height: u16) -> Contents {
        let assessment = &summary.assessment;
        // With one row more than the minimum, dropping the axis leaves five rows: one for each of
        // three faults, one for errors and one for failures. That is worth more than the axis.
        let drops_axis = height == HEIGHT_MIN + 1 && assessment.faults.len() >= MANY_FAULTS;
        let has_axis = !drops_axis;
        let free_rows = usize::from(if has_axis { height - 1 } else { height });

        let wants_latency = height >= LATENCY_MIN_HEIGHT
            && assessment.cluster.has_clients
            && (assessment.current.requests.slo.is_some() || assessment.levels.is_some());
        if wants_latency {
            let groups = rows::read(summary, free_rows - 1);
            // The latency is not worth squeezing a group into one row, because the lanes of the
            // failures show much the same.
            if !groups.iter().any(|group| is_squeezed_into_one_row(group)) {
                return Contents { has_axis, groups, has_latency: true };
            }
        }
        Contents { has_axis, groups: rows::read(summary, free_rows), has_latency: false }
    }
}

/// Returns whether a group has several lanes, but only one row for all of them.
fn is_squeezed_into_one_row(group: &[Row]) -> bool {
    let [only_row] = group else { return false };
    // `other_bars` are those of the further lanes that share the row.
    !only_row.other_bars.is_empty()
}

/// A canvas with the chart's time axis and the areas of its columns.
struct Painter<'a> {
    canvas: Canvas<'a>,
    axis: Axis,
    now: Instant,
    labels: Rect,
    plot: Rect,
    notes: Rect,
}

impl<'a> Painter<'a> {
    fn new(
        canvas: Canvas<'a>,
        widths: &ColumnWidths,
        axis_session: &Session,
        now: Instant,
    ) -> Painter<'a> {
        let area = canvas.area;
        let labels = Rect { x: area.x + widths.title, width: widths.label - 1, ..area };
        let plot_width = area.width - widths.title - widths.label - widths.note;
        let plot = Rect { x: labels.right() + 1, width: plot_width, ..area };
        let notes = Rect { x: plot.right() + 1, width: widths.note.saturating_sub(1), ..area };
        let axis = Axis::for_session(axis_session, plot.width);
        Painter { canvas, axis, now, labels, plot, notes }
    }

    /// Draws "now" above the present, and the time labels that do not collide with it.
    fn draw_axis(&mut self, session: &Session, y: u16) {
        const NOW: &str = "now";
        const NOW_WIDTH: u16 = NOW.len() as u16;
        const MICROS_PER_SECOND: u64 = 1_000_000;
        const MICROS_PER_MINUTE: u64 = 60 * MICROS_PER_SECOND;

        let right = self.canvas.area.right();
        // Centre the three letters on the present, but keep them inside the chart.
        let now_x = (self.x_of(self.now) - 1).min(right - NOW_WIDTH);
        self.canvas.put(now_x, y, NOW, StyleRole::Title);

        let (step, ticks) = self.axis.ticks(TICK_GAP);
        for at in ticks {
            let label = match incidents::of(session.scenario()) {
                Some(incident) => incident.time_of_day(at),
                None if step >= Span::secs(60) => format!("{} min", at.0 / MICROS_PER_MINUTE),
                None => format!("{} s", at.0 / MICROS_PER_SECOND),
            };
            let x = self.x_of(at);
            let end = x + label.len() as u16;
            let is_clear_of_now = end < now_x || x > now_x + NOW_WIDTH;
            if is_clear_of_now && end <= right {
                self.canvas.put(x, y, &label, StyleRole::Muted);
            }
        }
    }

    /// Returns the screen column of a time, or the plot's left edge if the axis does not have it.
    fn x_of(&self, at: Instant) -> u16 {
        self.plot.x + self.axis.column(at).unwrap_or(0)
    }

    fn draw_row(&mut self, row: &Row, y: u16, style: StyleRole) {
        let labels = row.labels.iter().map(|label| self.canvas.theme.substitute_names(label));
        let label = first_fit(labels, self.labels.width.into());
        self.canvas.put(self.labels.x, y, &label, style);

        let note_style = if row.is_cause { StyleRole::Title } else { StyleRole::Muted };
        self.canvas.put_first_fit(Rect { y, ..self.notes }, &row.notes, note_style);

        // Each layer is drawn over the previous one.
        let elapsed = Bar { start: self.axis.from, end: self.now };
        self.draw_bars(&[elapsed], y, '·', StyleRole::Border);
        self.draw_bars(&row.latent_bars, y, '╌', style);
        self.draw_bars(&row.other_bars, y, '─', StyleRole::Muted);
        self.draw_bars(&row.bars, y, '━', style);

        // Mark a lane that began before the start of the axis.
        let mut all_bars = row.bars.iter().chain(&row.latent_bars).chain(&row.other_bars);
        if all_bars.any(|bar| bar.start < self.axis.from) {
            self.canvas.glyph(self.plot.x, y, '◄', style);
        }
    }

    fn draw_bars(&mut self, bars: &[Bar], y: u16, glyph: char, style: StyleRole) {
        for bar in bars {
            let Some(last_column) = self.axis.column(bar.end) else { continue };
            for x in self.x_of(bar.start)..=self.plot.x + last_column {
                self.canvas.glyph(x, y, glyph, style);
            }
        }
    }
}
