//! The chart of the error rate and the p99 latency, by the time at which requests started.

use ratatui::layout::Rect;
use ratatui::widgets::{Sparkline, Widget};

use crate::lab::service_levels::{RequestGroup, ServiceLevels, Stats};
use crate::oracles::finding::format_rounded;
use crate::sim::{Instant, Span};
use crate::tui::overview::RowAllocator;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The width of the labels left of the plots.
const AXIS_LABEL_WIDTH: u16 = 17;
/// Maximum number of seconds per chart column. If the run still does not fit, the chart scrolls.
const SECONDS_PER_COLUMN_MAX: u64 = 10;
/// Minimum distance between two labels on the time axis, in columns.
const TICK_SPACING_MIN: u64 = 12;

/// Draws the error rate and p99 latency plots above a shared time axis, scaled for a run that lasts
/// `until`.
pub(super) fn draw(levels: &ServiceLevels, until: Span, area: Rect, canvas: &mut Canvas<'_>) {
    let columns = u64::from(area.width.saturating_sub(AXIS_LABEL_WIDTH)).max(1);
    let (now, second) = (levels.now.0 / 1_000_000, 1_000_000);
    let seconds = now.max(until.0 / second).max(1);
    let step = seconds.div_ceil(columns).min(SECONDS_PER_COLUMN_MAX);
    let bar = (columns / seconds.div_ceil(step)).max(1);
    let first = now.div_ceil(step).saturating_sub(columns) * step;
    let series = levels.series(RequestGroup::All, Instant(first * second), Span::secs(step));
    let mut rows = RowAllocator { remaining: area };
    let axis = rows.bottom(1);
    let errors = |it: &Stats| (it.failed() * 100).div_ceil(it.requests.max(1));
    let errors: Vec<_> = series.iter().map(|it| (it.requests > 0).then(|| errors(it))).collect();
    let p99: Vec<_> = series.iter().map(|stats| stats.p99.map(|p99| p99.0)).collect();
    let peak = |values: &[Option<u64>]| values.iter().flatten().copied().max().unwrap_or(0);
    let plots = [
        ("errors", format!("{}%", peak(&errors)), &errors, StyleRole::Failure),
        ("p99", format_rounded(Span(peak(&p99))), &p99, StyleRole::Text),
    ];
    let height = rows.remaining.height / 2;
    for (name, top, values, style) in plots {
        let at = rows.top(if name == "p99" { rows.remaining.height } else { height });
        let x = canvas.put(at.x, at.y, name, StyleRole::Title);
        canvas.put(x + 1, at.y, &format!("max {top}"), StyleRole::Muted);
        let plot =
            Rect { x: at.x + AXIS_LABEL_WIDTH, width: columns as u16, ..at }.intersection(area);
        // Give nonzero values a minimum height of one eighth of a row, so that their bars are
        // visible.
        let least = peak(values).div_ceil(u64::from(at.height) * 8);
        let each = || values.iter().flat_map(|value| std::iter::repeat_n(*value, bar as usize));
        let bars = each().map(|value| value.filter(|it| *it > 0).map_or(0, |it| it.max(least)));
        Sparkline::default().data(bars).style(canvas.theme.ink(style)).render(plot, canvas.buf);
        for (x, _) in (plot.x..).zip(each()).filter(|(_, value)| *value == Some(0)) {
            canvas.glyph(x, plot.bottom() - 1, '·', StyleRole::Muted);
        }
    }
    if !levels.faults.is_empty() {
        canvas.put(axis.x, axis.y, "━ fault active", StyleRole::Active);
    }
    for column in 0..columns {
        let start = Instant((first + column / bar * step) * second);
        let last = Instant(start.0 + step * second - 1);
        let is_faulty =
            start < levels.now && levels.faults.iter().any(|it| it.overlaps(start, last));
        let (glyph, style) =
            if is_faulty { ('━', StyleRole::Active) } else { ('─', StyleRole::Border) };
        canvas.glyph(axis.x + AXIS_LABEL_WIDTH + column as u16, axis.y, glyph, style);
    }
    let every = (TICK_SPACING_MIN.div_ceil(bar) * step).next_multiple_of(5 * step);
    for time in (first.next_multiple_of(every)..).step_by(every as usize) {
        let (column, label) = ((time - first) / step * bar, format!("{time} s"));
        if column + label.len() as u64 > columns {
            break;
        }
        canvas.put(axis.x + AXIS_LABEL_WIDTH + column as u16, axis.y, &label, StyleRole::Muted);
    }
}
