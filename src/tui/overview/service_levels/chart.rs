//! The chart of the error rate and the p99 latency, by the time at which requests started.
//!
//! The requests are grouped into *buckets* of one or more seconds, and each bucket is one bar.
//!
//! The error rate is above the latency, and the time axis is beneath both. Each plot has its name
//! and its peak on the left, and is scaled to that peak.

use faultlab_lab::scenario::slo::RequestGroup;
use faultlab_lab::service_levels::{ServiceLevels, Stats};
use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_sim::{Instant, Span};
use ratatui::layout::Rect;
use ratatui::widgets::{Sparkline, Widget};

use crate::tui::overview::RowAllocator;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The width of the labels left of the plots.
const AXIS_LABEL_WIDTH: u16 = 17;
/// Maximum number of seconds per chart column. If the run still does not fit, the chart scrolls.
const SECONDS_PER_COLUMN_MAX: u64 = 10;
/// Minimum distance between two labels on the time axis, in columns.
const TICK_SPACING_MIN: u64 = 12;
const MICROS_PER_SECOND: u64 = 1_000_000;

/// Draws the error rate and p99 latency plots above a shared time axis, scaled for a run that lasts
/// `until`.
pub(super) fn draw(levels: &ServiceLevels, until: Span, area: Rect, canvas: &mut Canvas<'_>) {
    let scale = TimeScale::new(levels.now, until, area.width);
    let start = Instant(scale.first_second * MICROS_PER_SECOND);
    let buckets = levels.series(RequestGroup::All, start, Span::secs(scale.bucket_seconds));

    let error_rates: Vec<_> = buckets.iter().map(error_percent).collect();
    let errors = Plot {
        name: "errors",
        peak_label: format!("{}%", peak(&error_rates)),
        values: error_rates,
        style: StyleRole::Failure,
    };
    let latencies: Vec<_> =
        buckets.iter().map(|stats| stats.p99.map(|Span(micros)| micros)).collect();
    let p99 = Plot {
        name: "p99",
        peak_label: format_rounded(Span(peak(&latencies))),
        values: latencies,
        style: StyleRole::Text,
    };

    let mut rows = RowAllocator { remaining: area };
    let axis = rows.bottom(1);
    errors.draw(&scale, rows.top(rows.remaining.height / 2), canvas);
    p99.draw(&scale, rows.remaining, canvas);
    draw_axis_line(levels, &scale, axis, canvas);
    draw_axis_labels(&scale, axis, canvas);
}

/// Returns the percentage of requests that failed, rounded up, or `None` if there were no requests.
fn error_percent(stats: &Stats) -> Option<u64> {
    (stats.requests > 0).then(|| (stats.failed() * 100).div_ceil(stats.requests))
}

fn peak(values: &[Option<u64>]) -> u64 {
    values.iter().flatten().copied().max().unwrap_or(0)
}

/// How time is mapped to the columns of the plots.
struct TimeScale {
    columns: u64,
    /// The time at the left edge.
    first_second: u64,
    bucket_seconds: u64,
    /// The number of columns for each bucket.
    bar_width: u64,
}

impl TimeScale {
    /// Chooses the shortest buckets that let the whole run fit in the columns. A short run gets
    /// wide bars. If the run is too long even for the longest buckets, the oldest ones scroll out
    /// on the left.
    fn new(now: Instant, until: Span, width: u16) -> TimeScale {
        let columns = u64::from(width.saturating_sub(AXIS_LABEL_WIDTH)).max(1);
        let elapsed_seconds = now.0 / MICROS_PER_SECOND;
        let total_seconds = elapsed_seconds.max(until.0 / MICROS_PER_SECOND).max(1);
        let bucket_seconds = total_seconds.div_ceil(columns).min(SECONDS_PER_COLUMN_MAX);
        let scrolled_buckets = elapsed_seconds.div_ceil(bucket_seconds).saturating_sub(columns);
        TimeScale {
            columns,
            first_second: scrolled_buckets * bucket_seconds,
            bucket_seconds,
            bar_width: (columns / total_seconds.div_ceil(bucket_seconds)).max(1),
        }
    }
}

struct Plot {
    name: &'static str,
    peak_label: String,
    /// One for each bucket, or `None` if it has no data.
    values: Vec<Option<u64>>,
    style: StyleRole,
}

impl Plot {
    /// Draws the name and the peak on the left, and the bars on the right. A value of zero is a
    /// dot.
    fn draw(&self, scale: &TimeScale, area: Rect, canvas: &mut Canvas<'_>) {
        let name_end = canvas.put(area.x, area.y, self.name, StyleRole::Title);
        canvas.put(name_end + 1, area.y, &format!("max {}", self.peak_label), StyleRole::Muted);

        let bars_area = Rect { x: area.x + AXIS_LABEL_WIDTH, width: scale.columns as u16, ..area }
            .intersection(area);
        let column_values = self
            .values
            .iter()
            .flat_map(|value| std::iter::repeat_n(*value, scale.bar_width as usize));

        // Give nonzero values a minimum height of one eighth of a row, so that their bars are
        // visible.
        let least_visible = peak(&self.values).div_ceil(u64::from(area.height) * 8);
        let bars = column_values.clone().map(|value| match value {
            None | Some(0) => 0,
            Some(value) => value.max(least_visible),
        });
        let style = canvas.theme.style(self.style);
        Sparkline::default().data(bars).style(style).render(bars_area, canvas.buf);

        for (x, value) in (bars_area.x..).zip(column_values) {
            if value == Some(0) {
                canvas.glyph(x, bars_area.bottom() - 1, '·', StyleRole::Muted);
            }
        }
    }
}

/// Draws the time axis as a line that is thick while a fault is active.
fn draw_axis_line(levels: &ServiceLevels, scale: &TimeScale, row: Rect, canvas: &mut Canvas<'_>) {
    if !levels.faults.is_empty() {
        canvas.put(row.x, row.y, "━ fault active", StyleRole::Active);
    }
    for column in 0..scale.columns {
        let bucket = column / scale.bar_width;
        let start =
            Instant((scale.first_second + bucket * scale.bucket_seconds) * MICROS_PER_SECOND);
        // The bucket's last microsecond.
        let end = Instant(start.0 + scale.bucket_seconds * MICROS_PER_SECOND - 1);
        let has_fault =
            start < levels.now && levels.faults.iter().any(|fault| fault.overlaps(start, end));

        let (glyph, style) =
            if has_fault { ('━', StyleRole::Active) } else { ('─', StyleRole::Border) };
        canvas.glyph(row.x + AXIS_LABEL_WIDTH + column as u16, row.y, glyph, style);
    }
}

/// Writes times on the axis, at multiples of five buckets.
fn draw_axis_labels(scale: &TimeScale, row: Rect, canvas: &mut Canvas<'_>) {
    let buckets_apart = TICK_SPACING_MIN.div_ceil(scale.bar_width).next_multiple_of(5);
    let seconds_apart = buckets_apart * scale.bucket_seconds;
    let first_tick = scale.first_second.next_multiple_of(seconds_apart);
    for second in (first_tick..).step_by(seconds_apart as usize) {
        let column = (second - scale.first_second) / scale.bucket_seconds * scale.bar_width;
        let label = format!("{second} s");
        if column + label.len() as u64 > scale.columns {
            break;
        }
        canvas.put(row.x + AXIS_LABEL_WIDTH + column as u16, row.y, &label, StyleRole::Muted);
    }
}
