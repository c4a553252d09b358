//! The service levels of a service graph: success rate and latency before, during and after the
//! fault, the time to recover, the SLO, and a chart over time.
//!
//! The figures come from the same measurement as those of `faultlab run`.
//!
//! `draw` draws the full panel: the table, the SLOs beneath it, and the chart beneath them or, on a
//! wide screen, beside them. `draw_summary` draws a one-row form. A *group* is the requests of one
//! kind.

mod chart;
mod table;

use faultlab_lab::assessment::Levels;
use faultlab_lab::service_levels::{GroupServiceLevel, Stats, Status};
use faultlab_lab::text::service_levels as text;
use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_sim::Span;
use itertools::Itertools;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::RowAllocator;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Minimum height of the service level chart, in rows.
const CHART_HEIGHT_MIN: u16 = 3;
/// Preferred height of the chart when it is below the table.
const CHART_ROWS: u16 = 5;
/// Minimum panel width for drawing the chart beside the table instead of below it.
const SIDE_BY_SIDE_MIN_WIDTH: u16 = 170;

/// Returns the preferred height of the service level panel: the table, the SLO status and the
/// chart.
pub(super) fn height(levels: &Levels, width: u16) -> u16 {
    let text_rows = table::height(levels) + slo_rows_min(levels);
    if width >= SIDE_BY_SIDE_MIN_WIDTH {
        // Beside the text, the chart is nearly twice as tall. Its two plots share one axis row.
        text_rows.max(2 * CHART_ROWS - 1)
    } else {
        text_rows + CHART_ROWS
    }
}

/// Returns the least number of rows for the SLOs: one for their overall status, if there are any.
fn slo_rows_min(levels: &Levels) -> u16 {
    u16::from(!levels.objective_results.is_empty())
}

/// Draws the service level panel: the table, the status of each SLO and the chart. `until` is the
/// length of the run, to which the chart is scaled.
pub(super) fn draw(
    levels: &Levels,
    until: Span,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut canvas = Canvas { buf, theme: options.theme, area };
    // A wide panel puts the chart beside the text, unless the panel is taller than that layout
    // needs.
    let is_chart_beside =
        area.width >= SIDE_BY_SIDE_MIN_WIDTH && area.height <= height(levels, area.width);
    let chart_area = if is_chart_beside {
        // The text takes 55% of the width. The chart starts two columns after it.
        let text_area = Rect { width: area.width * 11 / 20, ..area };
        let below_table = draw_table(levels, text_area, 0, &mut canvas);
        draw_slos(levels, below_table, 0, &mut canvas);
        let x = text_area.right() + 2;
        Rect { x, width: area.right() - x, ..area }
    } else {
        let below_table = draw_table(levels, area, CHART_HEIGHT_MIN, &mut canvas);
        let below_slos = draw_slos(levels, below_table, CHART_ROWS, &mut canvas);
        let mut rows = RowAllocator { remaining: below_slos };
        if below_slos.height > CHART_ROWS {
            // Leave a blank row above the chart.
            rows.skip_top_row();
        }
        rows.remaining
    };
    if chart_area.height >= CHART_HEIGHT_MIN {
        chart::draw(&levels.measured, until, chart_area, &mut canvas);
    }
}

/// Draws as much of the table as leaves room for the SLOs and `chart_rows`. Returns the area below
/// it.
fn draw_table(levels: &Levels, area: Rect, chart_rows: u16, canvas: &mut Canvas<'_>) -> Rect {
    let available = area.height.saturating_sub(chart_rows + slo_rows_min(levels));
    let mut rows = RowAllocator { remaining: area };
    table::draw(levels, rows.top(table::height(levels).min(available)), canvas);
    rows.remaining
}

/// Draws one row for each SLO if that leaves `chart_rows` free, or else their overall status.
/// Returns the area below them.
fn draw_slos(levels: &Levels, area: Rect, chart_rows: u16, canvas: &mut Canvas<'_>) -> Rect {
    let mut rows = RowAllocator { remaining: area };
    let results = &levels.objective_results;
    if results.len() <= area.height.saturating_sub(chart_rows).into() {
        for result in results {
            let (style, status) = match result.status {
                Status::Met => (StyleRole::Healthy, "✓ met"),
                Status::TooFewRequests => (StyleRole::Muted, "· open"),
                Status::Missed => (StyleRole::Failure, "✗ missed"),
            };
            let line = format!("{status}: {}", text::describe_objective(result));
            canvas.line(rows.top(1), &[(style, line)]);
        }
    } else if let Some(SloStatus { style, long, short }) = SloStatus::of(levels) {
        canvas.put_first_fit(rows.top(1), &[long, short.to_owned()], style);
    }
    rows.remaining
}

/// The overall status of the SLOs, which is the status of the worst SLO.
struct SloStatus {
    style: StyleRole,
    /// The status, followed by the objective if that is not met.
    long: String,
    short: &'static str,
}

impl SloStatus {
    /// Returns `None` if the scenario has no SLO.
    fn of(levels: &Levels) -> Option<SloStatus> {
        // `rev` makes this the first of several that are equally bad.
        let worst = levels.objective_results.iter().rev().max_by_key(|result| result.status)?;
        let (style, short) = match worst.status {
            Status::Met => (StyleRole::Healthy, "✓ SLO met"),
            Status::TooFewRequests => (StyleRole::Muted, "SLO not judged yet"),
            Status::Missed => (StyleRole::Failure, "✗ SLO missed"),
        };
        let long = match worst.status {
            Status::Met => short.to_owned(),
            _ => format!("{short}: {}", text::describe_objective(worst)),
        };
        Some(SloStatus { style, long, short })
    }
}

/// Draws a one-row summary of the worst-affected group of requests, with a hint for the key that
/// opens the full service level panel.
pub(super) fn draw_summary(
    levels: &Levels,
    key: &str,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let mut free = area;
    if !key.is_empty() {
        free = put_at_right(&format!("{key} more"), StyleRole::Accent, free, &mut canvas);
    }
    if let Some(status) = SloStatus::of(levels) {
        free = put_at_right(status.short, status.style, free, &mut canvas);
    }

    let worst = levels.worst();
    if worst.whole_run.requests > 0 {
        canvas.put_first_fit(free, &summary_wordings(levels, worst), StyleRole::Text);
    }
}

/// Writes text at the right end of `row`, and returns the part of the row that is still free. Two
/// columns stay blank before the text.
fn put_at_right(text: &str, style: StyleRole, row: Rect, canvas: &mut Canvas<'_>) -> Rect {
    let x = row.right().saturating_sub(text.chars().count() as u16).max(row.x);
    canvas.put(x, row.y, text, style);
    Rect { width: (x - row.x).saturating_sub(2), ..row }
}

/// Summarises a group of requests, in wordings from longest to shortest.
fn summary_wordings(levels: &Levels, group: &GroupServiceLevel) -> [String; 4] {
    let name = text::group_name(group);
    let success_rates = by_phase(group, |stats| stats.success_rate().map(text::percent));
    let success = format!("{name}: success {success_rates}");
    let p50 = by_phase(group, |stats| stats.p50.map(format_rounded));
    let p99 = by_phase(group, |stats| stats.p99.map(format_rounded));
    let recovery = if levels.measured.faults.is_empty() {
        String::new()
    } else {
        format!(", {}", text::recovery(group.recovery))
    };
    [
        format!("{success}, p50 {p50}, p99 {p99}{recovery}"),
        format!("{success}, p99 {p99}{recovery}"),
        format!("{success}, p99 {p99}"),
        success,
    ]
}

/// Shows a figure before, during and after the fault: `100% → 62% → 99%`. Leaves out a phase that
/// had no requests.
fn by_phase(group: &GroupServiceLevel, figure: fn(&Stats) -> Option<String>) -> String {
    [group.before, group.during, group.after]
        .iter()
        .filter(|stats| stats.requests > 0)
        .map(|stats| figure(stats).unwrap_or_else(|| "none".to_owned()))
        .join(" → ")
}
