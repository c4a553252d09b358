//! A lesson's chart of request latency over time, with the SLO, failed requests and faults.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::widgets::{Sparkline, SparklineBar, Widget};
use unicode_width::UnicodeWidthStr;

use super::summary::RunSummary;
use crate::faults;
use crate::sim::{Instant, Span};
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::event_glyphs::{format_exact, format_over_bound, span};
use crate::tui::widgets::theme::StyleRole;

/// Minimum chart width for showing axis labels, which take up `GUTTER` columns.
const LABELS_MIN_WIDTH: u16 = 50;
const GUTTER: u16 = 11;
/// The number of columns reserved to the left of a narrow chart for the SLO label, so that bars
/// cannot hide it.
const NARROW_GUTTER: u16 = 4;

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
    match has_slo {
        _ if width >= LABELS_MIN_WIDTH => GUTTER,
        true => NARROW_GUTTER.min(width),
        false => 0,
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
    fn read(summary: &RunSummary<'_>, columns: u16, Axes { start, end, .. }: Axes) -> Series {
        let (session, columns) = (summary.moment.session, u64::from(columns.max(1)));
        let bucket_size = Span::millis(end.since(start).0 / 1_000 / columns + 1);
        let mut series =
            Series { start, bucket_size, buckets: vec![Bucket::default(); columns as usize] };
        for request in session.requests().newest(session.next_record()) {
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

    fn column(&self, at: Instant) -> Option<u16> {
        let column = at.0.checked_sub(self.start.0)? / self.bucket_size.0;
        (column < self.buckets.len() as u64).then_some(column as u16)
    }

    fn peak(&self) -> Span {
        self.buckets.iter().map(|bucket| bucket.slowest).max().unwrap_or_default()
    }
}

/// Returns the latency at the top of a plot, and the row (from the bottom) of the SLO line.
///
/// The line is drawn through the middle of a row, so the scale is chosen to put the SLO there.
fn scale(peak: Span, slo: Option<Span>, rows: u16) -> (u64, Option<u16>) {
    let Some(slo) = slo else { return (peak.0.max(1), None) };
    let top = |row: u16| slo.0 * 2 * u64::from(rows) / (2 * u64::from(row) + 1);
    let row = (0..rows).rev().find(|row| top(*row) >= peak.0).unwrap_or(0);
    (top(row).max(peak.0).max(1), Some(row))
}

/// Draws a title row, the plot and the time axis.
pub(super) fn draw_period(
    summary: &RunSummary<'_>,
    axes: Axes,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    if area.height < 3 {
        return;
    }
    let requests = &summary.assessment.current.requests;
    let (slo, is_wide) = (requests.slo, area.width >= LABELS_MIN_WIDTH);
    let gutter = gutter(area.width, slo.is_some());
    let plot = Rect::new(area.x + gutter, area.y + 1, area.width - gutter, area.height - 2);
    let series = Series::read(summary, plot.width, axes);
    let (top, slo_row) = scale(series.peak().max(axes.peak), slo, plot.height);
    // Give bars a minimum height of one eighth of a row, so that even the fastest response is
    // visible.
    let least = top.div_ceil(u64::from(plot.height) * 8);
    let bars = series.buckets.iter().map(|bucket| {
        let is_slow = slo.is_some_and(|slo| bucket.slowest > slo);
        let value = if bucket.slowest == Span::ZERO { 0 } else { bucket.slowest.0.max(least) };
        let style = if is_slow { StyleRole::Failure } else { StyleRole::Muted };
        SparklineBar::from(value).style(options.ink(style))
    });
    Sparkline::default().data(bars).max(top).render(plot, buf);
    let mut canvas = Canvas { buf, theme: options.theme, area };
    if let (Some(slo), Some(row)) = (slo, slo_row) {
        draw_slo_line(slo, plot, plot.bottom() - 1 - row, &mut canvas);
    }
    for (x, _) in (plot.x..).zip(&series.buckets).filter(|(_, bucket)| bucket.has_failed) {
        canvas.glyph(x, plot.y, '✗', StyleRole::Failure);
    }
    let peak = slo.map_or_else(|| span(series.peak()), |slo| format_over_bound(series.peak(), slo));

    let x = canvas.put(area.x, area.y, "LATENCY ", StyleRole::Title);
    let at = Rect { x, width: area.right() - x, ..area };
    if series.peak() > Span::ZERO {
        let has_marks = series.buckets.iter().any(|bucket| bucket.has_failed);
        let explained = has_marks.then(|| format!("max {peak}, ✗ failed"));
        let wordings: Vec<String> =
            explained.into_iter().chain([format!("max {peak}"), peak]).collect();
        canvas.put_first_fit(at, &wordings, StyleRole::Muted);
    }
    draw_time_axis(
        summary,
        &series,
        Rect { y: plot.bottom(), height: 1, ..plot },
        is_wide,
        &mut canvas,
    );
}

fn draw_slo_line(slo: Span, plot: Rect, y: u16, canvas: &mut Canvas<'_>) {
    let label = format!("{} SLO", format_exact(slo));
    let mut from = plot.x;
    if let Some(x) = plot.x.checked_sub(label.width() as u16 + 1).filter(|x| *x >= canvas.area.x) {
        canvas.put(x, y, &label, StyleRole::Muted);
    } else {
        from = canvas.put(canvas.area.x, y, "SLO", StyleRole::Muted);
    }
    for x in from..plot.right() {
        if canvas.is_blank(x, y) {
            canvas.glyph(x, y, '╌', StyleRole::Border);
        }
    }
}

/// Draws the time axis: a marker for each injected fault and, on a wide chart, time labels.
fn draw_time_axis(
    summary: &RunSummary<'_>,
    series: &Series,
    row: Rect,
    is_wide: bool,
    canvas: &mut Canvas<'_>,
) {
    let marks = summary.moment.faults.iter().rev();
    let marks: Vec<_> =
        marks.filter_map(|(fault, _)| Some((row.x + series.column(fault.at)?, fault))).collect();
    for (x, _) in &marks {
        canvas.glyph(*x, row.y, '▲', StyleRole::Active);
    }
    let place = |canvas: &mut Canvas<'_>, x: u16, text: &str, margin: u16, style: StyleRole| {
        let end = x + text.width() as u16;
        let is_free = (x.saturating_sub(margin)..end + margin).all(|x| canvas.is_blank(x, row.y));
        let fits = x >= row.x && end <= row.right() && is_free;
        if fits {
            canvas.put(x, row.y, text, style);
        }
        fits
    };
    for (x, fault) in marks {
        let class = faults::class(&fault.spec).title();
        [class, "fault"].iter().any(|label| {
            let left = x.checked_sub(label.width() as u16 + 1);
            left.is_some_and(|left| place(canvas, left, &format!("{label} "), 0, StyleRole::Active))
                || place(canvas, x + 1, &format!(" {label}"), 0, StyleRole::Active)
        });
    }
    if is_wide {
        let every = (series.bucket_size.0 * 16).div_ceil(1_000_000).max(1);
        let first = series.start.0.div_ceil(every * 1_000_000);
        for seconds in (first..).map(|tick| tick * every) {
            let Some(column) = series.column(Instant(seconds * 1_000_000)) else { break };
            place(canvas, row.x + column, &format!("{seconds} s"), 1, StyleRole::Muted);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_slo_line_separates_fast_bars_from_slow_ones() {
        let slo = Span::millis(250);
        for rows in 1..=12 {
            for peak in [0, 20, 250, 251, 400, 500].map(Span::millis) {
                let (top, row) = scale(peak, Some(slo), rows);
                assert!(top >= peak.0, "{peak} is clipped with {rows} rows");
                assert_eq!(Some((slo.0 * u64::from(rows) / top) as u16), row, "{peak}, {rows}");
            }
        }
    }
}
