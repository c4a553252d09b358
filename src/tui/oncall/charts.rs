//! The bar charts of the on-call dashboard, where a learner investigates an incident.
//!
//! A chart has one value for each *tick*, the half second at which the monitoring samples. All
//! charts share one time axis. It begins 15 s before the first alert, which the screen calls the
//! "page", and ends when the learner's time runs out. It is blank from the present onwards.
//!
//! There are two kinds of chart. A *success rate* shades the space above its bars, so failures show
//! as a dip. An *amount*, such as requests per second, has plain bars. Schematically:
//!
//! ```text
//!    100% ████████████████░░░░░░░░             a success rate, two rows high
//!       0 ████████████████▆▄▄▃▄▄▆▆
//!    60/s ▆▆▅▆▆▆▅▆▆▆▆▅▆▆▆▆▆▅▆▆▆▆▅▆             an amount, one row high
//!            deploy ▲      ▲ page              the markers
//! |labels|<------------- time axis --------->|
//! ```

use faultlab_course::oncall::Node;
use faultlab_course::oncall::investigation::{Dashboard, STEPS};
use faultlab_course::oncall::mitigation::TimedAction;
use faultlab_course::oncall::observe::probe::PROBE_TIME;
use faultlab_course::oncall::observe::telemetry::{
    TICK, Tally, Telemetry, Traffic, WINDOW, tick_of,
};
use faultlab_course::oncall::system::USUAL_RATE;
use faultlab_lab::text::typography::bar_cell;
use faultlab_sim::Instant;

use crate::tui::screen::frame::Frame;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// The ticks on the time axis before the first alert.
const TICKS_BEFORE_ALERT: usize = 30;
/// The ticks on the time axis after the first alert, unless repairs go on for longer. The learner
/// arrives one `WINDOW` after the alert, and then has time for `STEPS` probes or actions.
const TICKS_AFTER_ALERT: usize = ((WINDOW.0 + STEPS as u64 * PROBE_TIME.0) / TICK.0) as usize;
/// The width of the labels to the left of a chart.
const LABEL_WIDTH: usize = 8;
/// The share of successes below which a bar has the colour of a warning.
const HEALTHY_PERCENT: u32 = 90;
/// The chart height from which the chart of the request rate has a heading of its own.
const LOAD_HEADING_FROM: usize = 3;
/// Each of a node's charts gets one row for this many rows of the screen.
const SCREEN_ROWS_PER_CHART_ROW: u16 = 16;
const TICKS_PER_SECOND: u32 = 2;
/// Block characters such as `▃` fill a cell in eighths.
const EIGHTHS_PER_CELL: usize = 8;

// The smallest top of each amount's scale. A scale grows if a value exceeds its top.
const MIN_TOP_REQUESTS_PER_SECOND: u32 = 60;
const MIN_TOP_CALLS_PER_SECOND: u32 = 30;
const MIN_TOP_LATENCY_MILLIS: u32 = 250;

// The theme names its colours after the stages of a fault. These say what they mean in a chart.
const HEALTHY_STYLE: StyleRole = StyleRole::Contained;
const WARNING_STYLE: StyleRole = StyleRole::Active;
const ZERO_STYLE: StyleRole = StyleRole::Border;

/// Returns the part of the dashboard that shows the clients' requests. From the top, it has:
///
/// - the CLIENTS heading, and the success rate of the requests, `height` rows high;
/// - the LOAD heading if there is room, and the request rate, about a third as high;
/// - the markers;
/// - the NODES heading, for the table that the caller puts below. It is built here because it gives
///   the request rate when there is no LOAD heading.
pub(super) fn clients<'a>(
    frame: &Frame<'a, '_>,
    dashboard: &Dashboard,
    height: usize,
) -> Vec<Row<'a>> {
    let telemetry = &dashboard.telemetry;
    // Add each tick to the one before it, so that each value covers a second. Half a second has too
    // few requests for a steady line.
    let ticks = &telemetry.traffic;
    let seconds = (0..ticks.len()).map(|tick| Traffic::sum(&ticks[tick.saturating_sub(1)..=tick]));
    let good_requests = Series::success_rate(
        seconds.clone().map(|traffic| Tally { passed: traffic.ok, total: traffic.ended() }),
    );
    let load =
        Series::amount(seconds.map(|traffic| traffic.started), MIN_TOP_REQUESTS_PER_SECOND, "/s");

    let has_load_heading = height >= LOAD_HEADING_FROM;
    let load_note = format!("{} new requests/s; usually {USUAL_RATE}", telemetry.request_rate());

    let mut rows = vec![clients_heading(frame, telemetry.recent_traffic())];
    rows.extend(good_requests.rows(frame, telemetry, height));
    if has_load_heading {
        rows.push(frame.heading("LOAD", &[&load_note], frame.width()));
    }
    let load_height = height / 3 + 1;
    rows.extend(load.rows(frame, telemetry, load_height));
    rows.push(markers(frame, dashboard));
    if has_load_heading {
        let note = "last 4 s. Calls are measured by the callers, and health checks by a monitor";
        rows.push(frame.heading("NODES", &[note, "last 4 s"], frame.width()));
    } else {
        let note = format!("last 4 s. Load: {load_note}");
        rows.push(frame.heading("NODES", &[&note], frame.width()));
    }
    rows
}

/// Returns the CLIENTS heading, with the longest of three notes that fits the width.
fn clients_heading<'a>(frame: &Frame<'a, '_>, recent: Traffic) -> Row<'a> {
    let Traffic { slow, failed, wrong, .. } = recent;
    let counts = format!("{slow} slow, {failed} failed, {wrong} wrong of {}", recent.ended());
    let long = format!("requests served correctly and in time. Last 4 s: {counts}");
    let short = format!("good requests. Last 4 s: {counts}");
    frame.heading("CLIENTS", &[&long, &short, "good requests"], frame.width())
}

/// Returns the four charts of one node, each under a heading, and then the markers.
pub(super) fn node<'a>(frame: &Frame<'a, '_>, dashboard: &Dashboard, node: Node) -> Vec<Row<'a>> {
    let telemetry = &dashboard.telemetry;
    let ticks = &telemetry.node(node).history;
    let calls_per_second = ticks.iter().map(|tick| tick.calls.total * TICKS_PER_SECOND);
    let slowest_millis = ticks.iter().map(|tick| (tick.slowest.0 / 1_000) as u32);
    let charts = [
        ("calls to it", Series::amount(calls_per_second, MIN_TOP_CALLS_PER_SECOND, "/s")),
        ("calls that succeeded", Series::success_rate(ticks.iter().map(|tick| tick.calls))),
        ("slowest call", Series::amount(slowest_millis, MIN_TOP_LATENCY_MILLIS, " ms")),
        ("health checks that passed", Series::success_rate(ticks.iter().map(|tick| tick.checks))),
    ];

    let height = usize::from(frame.area.height / SCREEN_ROWS_PER_CHART_ROW).max(1);
    let mut rows = Vec::new();
    for (title, series) in charts {
        rows.push(frame.heading(telemetry.system.name(node), &[title], frame.width()));
        rows.extend(series.rows(frame, telemetry, height));
    }
    rows.push(markers(frame, dashboard));
    rows
}

/// Returns the row under a chart that marks the deploy, the first alert and the learner's first
/// action. Each `▲` points at the time of its event.
fn markers<'a>(frame: &Frame<'a, '_>, dashboard: &Dashboard) -> Row<'a> {
    let telemetry = &dashboard.telemetry;
    let axis = TimeAxis::new(frame, telemetry);
    let mut row = frame.row();

    if let Some(deploy) = &telemetry.deploy {
        // This label ends with its arrow, so it starts to the left of the time that it marks.
        let start = axis.screen_column(deploy.at) - "deploy ".len();
        add_at(&mut row, start, StyleRole::Text, "deploy ▲");
    }
    add_at(&mut row, axis.screen_column(telemetry.paged_at), StyleRole::Title, "▲ page");
    if let Some(&TimedAction { at: acted_at, .. }) = dashboard.actions.first() {
        let column = axis.screen_column(acted_at);
        let fits_to_the_right = column + "▲ you acted".chars().count() <= frame.width();
        if fits_to_the_right {
            add_at(&mut row, column, StyleRole::Accent, "▲ you acted");
        } else {
            add_at(&mut row, column - "you acted ".len(), StyleRole::Accent, "you acted ▲");
        }
    }
    row
}

/// Appends `text` at `column`, or at the end of the row if that is further right.
fn add_at(row: &mut Row<'_>, column: usize, style: StyleRole, text: &'static str) {
    row.add(StyleRole::Text, " ".repeat(column.saturating_sub(row.width())));
    row.add(style, text);
}

/// Spreads a range of ticks over the columns of a chart.
struct TimeAxis {
    /// The tick of the first alert, counted from the start of the run.
    alert_tick: usize,
    /// The length of the axis in ticks.
    tick_count: usize,
    /// The length of the axis in columns, without the labels.
    columns: usize,
}

impl TimeAxis {
    fn new(frame: &Frame<'_, '_>, telemetry: &Telemetry) -> TimeAxis {
        let alert_tick = tick_of(telemetry.paged_at);
        let ticks_after = TICKS_AFTER_ALERT.max(tick_of(telemetry.now) - alert_tick);
        let columns = frame.width() - LABEL_WIDTH;
        TimeAxis { alert_tick, tick_count: TICKS_BEFORE_ALERT + ticks_after, columns }
    }

    /// Returns the tick that a column of the chart shows, or `None` if it is before the run began.
    const fn tick(&self, column: usize) -> Option<usize> {
        let ticks_from_left = column * self.tick_count / self.columns;
        (self.alert_tick + ticks_from_left).checked_sub(TICKS_BEFORE_ALERT)
    }

    /// Returns the first column that shows the time `at` or a later one, or else the last column.
    /// It counts from the left edge of the labels.
    fn screen_column(&self, at: Instant) -> usize {
        let ticks_from_left = (tick_of(at) + TICKS_BEFORE_ALERT).saturating_sub(self.alert_tick);
        let column = (ticks_from_left * self.columns).div_ceil(self.tick_count);
        LABEL_WIDTH + column.min(self.columns - 1)
    }
}

/// A chart's value for each tick, and its vertical scale.
struct Series {
    /// Indexed by tick. A success rate is `None` for a tick in which nothing was tried.
    values: Vec<Option<u32>>,
    /// The value of a bar that fills the height of the chart.
    top: u32,
    unit: &'static str,
    /// Whether the values are percentages of success. The space above such a bar shows failure.
    is_success_rate: bool,
}

impl Series {
    /// Charts an amount. The top of the scale is `lowest_top`, doubled until every value fits.
    fn amount(values: impl Iterator<Item = u32>, lowest_top: u32, unit: &'static str) -> Series {
        let values: Vec<Option<u32>> = values.map(Some).collect();
        let factor = values.iter().flatten().max().map_or(1, |max| max.div_ceil(lowest_top));
        let top = lowest_top * factor.next_power_of_two();
        Series { values, top, unit, is_success_rate: false }
    }

    /// Charts the percentage that passed. It is rounded down, and missing if nothing was tried.
    fn success_rate(tallies: impl Iterator<Item = Tally>) -> Series {
        let values = tallies.map(|tally| (tally.passed * 100).checked_div(tally.total)).collect();
        Series { values, top: 100, unit: "%", is_success_rate: true }
    }

    /// Returns the rows from the top. The `level` of a row counts from 0 at the bottom.
    fn rows<'a>(
        &self,
        frame: &Frame<'a, '_>,
        telemetry: &Telemetry,
        height: usize,
    ) -> Vec<Row<'a>> {
        let axis = TimeAxis::new(frame, telemetry);
        let mut rows = Vec::new();
        for level in (0..height).rev() {
            let label = format!("{:>width$} ", self.label(level, height), width = LABEL_WIDTH - 1);
            let mut row = frame.row().say(StyleRole::Muted, label);
            for column in 0..axis.columns {
                let cell = match axis.tick(column).and_then(|tick| self.values.get(tick)) {
                    Some(&Some(value)) => self.cell(value, level, height),
                    _ => Cell { style: self.normal_style(), glyph: ' ' },
                };
                row.add(cell.style, cell.glyph.to_string());
            }
            rows.push(row);
        }
        rows
    }

    /// Returns the label of a row: the top of the scale, 0 at the bottom, and for a success rate
    /// 50% in the middle.
    fn label(&self, level: usize, height: usize) -> String {
        if level + 1 == height {
            format!("{}{}", self.top, self.unit)
        } else if level == 0 {
            "0".to_owned()
        } else if self.is_success_rate && level == (height - 1) / 2 {
            "50%".to_owned()
        } else {
            String::new()
        }
    }

    /// Returns the cell at `level` of the bar for `value`, in a chart that is `height` rows high.
    fn cell(&self, value: u32, level: usize, height: usize) -> Cell {
        // Divided by `top`, this is the height of the whole bar in eighths of a cell.
        let scaled = value as usize * height * EIGHTHS_PER_CELL;
        if !self.is_success_rate {
            // Round up, so that a small amount does not look like zero.
            let eighths = scaled.div_ceil(self.top as usize);
            let style = if value == 0 { ZERO_STYLE } else { self.normal_style() };
            return Cell { style, glyph: bar_cell(eighths, level) };
        }

        // Round down, so that a bar is full only if nothing failed.
        let eighths = scaled / self.top as usize;
        let is_above_bar = eighths <= level * EIGHTHS_PER_CELL;
        if is_above_bar {
            return Cell { style: StyleRole::Failure, glyph: '░' };
        }
        let style = if value < HEALTHY_PERCENT { WARNING_STYLE } else { self.normal_style() };
        Cell { style, glyph: bar_cell(eighths, level) }
    }

    const fn normal_style(&self) -> StyleRole {
        if self.is_success_rate { HEALTHY_STYLE } else { StyleRole::Muted }
    }
}

struct Cell {
    style: StyleRole,
    glyph: char,
}
