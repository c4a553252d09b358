//! A lesson's chart of request latency over time.
//!
//! Each column is a bar for the slowest response in its period. A dashed line shows the SLO, `✗`
//! marks failed requests, and `▲` on the time axis marks an injected fault.

use std::ops::Range;

use faultlab_protocols::faults;
use faultlab_protocols::oracles::finding::{format_exact, format_over_bound};
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{Instant, Span};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::widgets::{Sparkline, SparklineBar, Widget};
use unicode_width::UnicodeWidthStr;

use super::summary::RunSummary;
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Minimum chart width for showing axis labels, which take up `GUTTER` columns.
const LABELS_MIN_WIDTH: u16 = 50;
const GUTTER: u16 = 11;
/// The number of columns reserved to the left of a narrow chart for the SLO label, so that bars
/// cannot hide it.
const NARROW_GUTTER: u16 = 4;
/// The title, one row of bars and the time axis.
const HEIGHT_MIN: u16 = 3;
/// Minimum distance between two time labels, in columns.
const TICK_GAP: u64 = 16;
const MICROS_PER_SECOND: u64 = 1_000_000;

/// The requests that ended in the period of one column.
#[derive(Clone, Copy, Debug, Default)]
struct Bucket {
    /// The highest latency among the responses in this time bucket.
    slowest: Span,
    has_failed: bool,
}

/// A fixed time range and latency scale, so that the charts of two runs can be compared.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Axes {
    pub start: Instant,
    pub end: Instant,
    /// The highest latency that the vertical axis must be able to show.
    pub peak: Span,
}

/// Returns the number of columns reserved for labels to the left of the plot, in a chart of the
/// given width.
pub(super) fn gutter(width: u16, has_slo: bool) -> u16 {
    if width >= LABELS_MIN_WIDTH {
        GUTTER
    } else if has_slo {
        NARROW_GUTTER.min(width)
    } else {
        0
    }
}

/// The data of the latency chart: one time bucket of requests per screen column.
#[derive(Debug)]
struct Series {
    start: Instant,
    bucket_size: Span,
    buckets: Vec<Bucket>,
}

impl Series {
    /// Sorts the finished requests into one bucket for each column.
    fn read(summary: &RunSummary<'_>, columns: u16, Axes { start, end, .. }: Axes) -> Series {
        let session = summary.session();
        let columns = u64::from(columns.max(1));
        let period_millis = end.since(start).0 / 1_000;
        // Add a millisecond so that the buckets cover the whole period despite the rounding down.
        let bucket_size = Span::millis(period_millis / columns + 1);
        let mut series =
            Series { start, bucket_size, buckets: vec![Bucket::default(); columns as usize] };
        for request in session.requests().newest(session.next_record()) {
            // The requests come newest first. Stop at the first one that is outside the period.
            let Some(column) = series.column(request.at) else { break };
            let bucket = &mut series.buckets[usize::from(column)];
            if request.status.is_failed() {
                bucket.has_failed = true;
            } else {
                bucket.slowest = bucket.slowest.max(request.latency);
            }
        }

        series
    }

    /// Returns the column of a time, or `None` if the time is outside the chart.
    fn column(&self, at: Instant) -> Option<u16> {
        let column = at.0.checked_sub(self.start.0)? / self.bucket_size.0;
        (column < self.buckets.len() as u64).then_some(column as u16)
    }

    fn peak(&self) -> Span {
        self.buckets.iter().map(|bucket| bucket.slowest).max().unwrap_or_default()
    }
}

/// The vertical scale of a plot.
#[derive(Clone, Copy)]
struct Scale {
    /// The latency at the top, in microseconds.
    top: u64,
    /// The row of the SLO line, counted from the bottom.
    slo_row: Option<u16>,
}

/// Chooses the scale for a plot that is `rows` high and must be able to show `peak`.
///
/// The SLO line is drawn through the middle of a row, so the scale is chosen to put the SLO there.
fn scale(peak: Span, slo: Option<Span>, rows: u16) -> Scale {
    let Some(slo) = slo else { return Scale { top: peak.0.max(1), slo_row: None } };
    // Solves slo / top = (row + 1/2) / rows.
    let top_with_slo_in = |row: u16| slo.0 * 2 * u64::from(rows) / (2 * u64::from(row) + 1);
    // Put the SLO line in the highest row that still leaves room for the peak above it.
    let row = (0..rows).rev().find(|row| top_with_slo_in(*row) >= peak.0).unwrap_or(0);
    Scale { top: top_with_slo_in(row).max(peak.0).max(1), slo_row: Some(row) }
}

/// Draws a title row, the plot and the time axis.
pub(super) fn draw_period(
    summary: &RunSummary<'_>,
    axes: Axes,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    if area.height < HEIGHT_MIN {
        return;
    }
    let slo = summary.assessment.current.requests.slo;
    let gutter = gutter(area.width, slo.is_some());
    // The plot lies between the title row and the row of the time axis.
    let plot = Rect::new(area.x + gutter, area.y + 1, area.width - gutter, area.height - 2);
    let series = Series::read(summary, plot.width, axes);
    let Scale { top, slo_row } = scale(series.peak().max(axes.peak), slo, plot.height);

    // Give bars a minimum height of one eighth of a row, so that even the fastest response is
    // visible.
    let shortest_bar = top.div_ceil(u64::from(plot.height) * 8);
    let bars = series.buckets.iter().map(|bucket| bar(*bucket, shortest_bar, slo, options));
    Sparkline::default().data(bars).max(top).render(plot, buf);

    let mut canvas = Canvas { buf, theme: options.theme, area };
    if let (Some(slo), Some(row)) = (slo, slo_row) {
        draw_slo_line(slo, plot, plot.bottom() - 1 - row, &mut canvas);
    }
    for (x, bucket) in (plot.x..).zip(&series.buckets) {
        if bucket.has_failed {
            canvas.glyph(x, plot.y, '✗', StyleRole::Failure);
        }
    }
    draw_title(&series, slo, &mut canvas);

    let axis = Rect { y: plot.bottom(), height: 1, ..plot };
    draw_fault_markers(summary, &series, axis, &mut canvas);
    if area.width >= LABELS_MIN_WIDTH {
        draw_time_labels(&series, axis, &mut canvas);
    }
}

/// Returns the bar for a bucket. It is at least `shortest` high, unless the bucket has no response.
fn bar(
    bucket: Bucket,
    shortest: u64,
    slo: Option<Span>,
    options: &ViewOptions<'_>,
) -> SparklineBar {
    let value = if bucket.slowest == Span::ZERO { 0 } else { bucket.slowest.0.max(shortest) };
    let is_slow = slo.is_some_and(|slo| bucket.slowest > slo);
    let style = if is_slow { StyleRole::Failure } else { StyleRole::Muted };
    SparklineBar::from(value).style(options.style(style))
}

/// Draws the chart's name and its highest latency.
fn draw_title(series: &Series, slo: Option<Span>, canvas: &mut Canvas<'_>) {
    let area = canvas.area;
    let x = canvas.put(area.x, area.y, "LATENCY ", StyleRole::Title);
    if series.peak() == Span::ZERO {
        return;
    }

    let peak = match slo {
        Some(slo) => format_over_bound(series.peak(), slo),
        None => format_duration(series.peak()),
    };
    let mut wordings = Vec::new();
    if series.buckets.iter().any(|bucket| bucket.has_failed) {
        wordings.push(format!("max {peak}, ✗ failed"));
    }
    wordings.extend([format!("max {peak}"), peak]);
    canvas.put_first_fit(Rect { x, width: area.right() - x, ..area }, &wordings, StyleRole::Muted);
}

/// Draws the SLO line behind the bars. Its label includes the value if that fits in the gutter.
fn draw_slo_line(slo: Span, plot: Rect, y: u16, canvas: &mut Canvas<'_>) {
    let label = format!("{} SLO", format_exact(slo));
    let line_start = match plot.x.checked_sub(label.width() as u16 + 1) {
        Some(x) if x >= canvas.area.x => {
            canvas.put(x, y, &label, StyleRole::Muted);
            plot.x
        }
        _ => canvas.put(canvas.area.x, y, "SLO", StyleRole::Muted),
    };
    for x in line_start..plot.right() {
        if canvas.is_blank(x, y) {
            canvas.glyph(x, y, '╌', StyleRole::Border);
        }
    }
}

/// Draws a marker for each injected fault, and then labels the markers, newest first.
fn draw_fault_markers(
    summary: &RunSummary<'_>,
    series: &Series,
    axis: Rect,
    canvas: &mut Canvas<'_>,
) {
    let newest_first = summary.view.faults.iter().rev();
    let markers: Vec<_> = newest_first
        .filter_map(|(fault, _)| Some((axis.x + series.column(fault.at)?, fault)))
        .collect();
    for (x, _) in &markers {
        canvas.glyph(*x, axis.y, '▲', StyleRole::Active);
    }
    for (x, fault) in markers {
        label_marker(x, faults::class(&fault.spec).title(), axis, canvas);
    }
}

/// Writes the fault's class, or else just "fault", on whichever side of its marker has room.
fn label_marker(marker_x: u16, class: &str, axis: Rect, canvas: &mut Canvas<'_>) {
    for label in [class, "fault"] {
        let width = label.width() as u16 + 1;
        // Try the left of the marker first, and then the right.
        if let Some(x) = marker_x.checked_sub(width)
            && is_free(x..x + width, 0, axis, canvas)
        {
            canvas.put(x, axis.y, &format!("{label} "), StyleRole::Active);
            return;
        }
        let x = marker_x + 1;
        if is_free(x..x + width, 0, axis, canvas) {
            canvas.put(x, axis.y, &format!(" {label}"), StyleRole::Active);
            return;
        }
    }
}

/// Labels the axis at regular whole seconds, except where a fault's marker or label is in the way.
fn draw_time_labels(series: &Series, axis: Rect, canvas: &mut Canvas<'_>) {
    let seconds_per_tick = (series.bucket_size.0 * TICK_GAP).div_ceil(MICROS_PER_SECOND).max(1);
    let first_tick = series.start.0.div_ceil(seconds_per_tick * MICROS_PER_SECOND);
    for seconds in (first_tick..).map(|tick| tick * seconds_per_tick) {
        let Some(column) = series.column(Instant(seconds * MICROS_PER_SECOND)) else { break };
        let x = axis.x + column;
        let label = format!("{seconds} s");
        if is_free(x..x + label.width() as u16, 1, axis, canvas) {
            canvas.put(x, axis.y, &label, StyleRole::Muted);
        }
    }
}

/// Returns whether `columns` lie on the axis and are blank, as are `margin` more on either side.
fn is_free(columns: Range<u16>, margin: u16, axis: Rect, canvas: &Canvas<'_>) -> bool {
    let is_on_axis = columns.start >= axis.x && columns.end <= axis.right();
    let mut with_margins = columns.start.saturating_sub(margin)..columns.end + margin;
    is_on_axis && with_margins.all(|x| canvas.is_blank(x, axis.y))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slo_line_separates_fast_bars_from_slow_ones() {
        let slo = Span::millis(250);
        for rows in 1..=12 {
            for peak in [0, 20, 250, 251, 400, 500].map(Span::millis) {
                let Scale { top, slo_row: row } = scale(peak, Some(slo), rows);
                assert!(top >= peak.0, "{peak} is clipped with {rows} rows");
                assert_eq!(Some((slo.0 * u64::from(rows) / top) as u16), row, "{peak}, {rows}");
            }
        }
    }
}
