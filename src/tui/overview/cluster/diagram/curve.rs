//! A curve over time: solid up to the present, dotted beyond it, and with its threshold.

use ratatui::layout::Rect;

use crate::lab::session::diagram::{Curve, POINTS};
use crate::sim::event_and_timer_text::format_duration;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The width of the labels of the vertical axis.
const GUTTER: u16 = 5;

pub(crate) fn draw(curve: &Curve, area: Rect, canvas: &mut Canvas<'_>) {
    if area.height < 3 || area.width <= GUTTER {
        return;
    }
    let plot = Rect::new(area.x + GUTTER, area.y, area.width - GUTTER, area.height - 1);
    let eighths = |value: f64| {
        let share = (value / curve.top).clamp(0.0, 1.0);
        ((share * f64::from(plot.height * 8)).ceil() as u16).max(1)
    };
    let row_of = |value: f64| plot.bottom() - 1 - (eighths(value) - 1) / 8;
    for value in [Some(0.0), Some(curve.top), curve.threshold].into_iter().flatten() {
        let rounded = (value * 10.0).round() / 10.0;
        canvas.put(area.x, row_of(value), &format!("{rounded:>4}"), StyleRole::Muted);
    }
    if let Some(threshold) = curve.threshold {
        let line = format!("{:╌<width$}", "╌ threshold ", width = plot.width.into());
        canvas.put(plot.x, row_of(threshold), &line, StyleRole::Muted);
    }
    for column in 0..plot.width {
        let point = (u64::from(column + 1) * POINTS / u64::from(plot.width)).max(1) as usize - 1;
        let Some(&value) = curve.values.get(point) else { break };
        let x = plot.x + column;
        if point >= curve.reached {
            canvas.glyph(x, row_of(value), '·', StyleRole::Muted);
            continue;
        }
        let is_over = curve.threshold.is_some_and(|threshold| value >= threshold);
        let is_bad = is_over || curve.false_value.is_some();
        let style = if is_bad { StyleRole::Error } else { StyleRole::Leader };
        canvas.bar(plot, x, eighths(value).into(), style);
    }
    let end = format_duration(curve.end);
    let start = canvas.put(plot.x, plot.bottom(), "0 ", StyleRole::Muted);
    let right = plot.right().saturating_sub(end.len() as u16).max(start);
    canvas.put(right, plot.bottom(), &end, StyleRole::Muted);
    let free = (right - start).saturating_sub(curve.axis.len() as u16 + 1);
    let at = Rect::new(start + free / 2, plot.bottom(), (right - start).saturating_sub(1), 1);
    canvas.put_first_fit(at, &[curve.axis.to_owned(), "time".to_owned()], StyleRole::Muted);
}
