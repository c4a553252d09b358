//! Draws a protocol's curve over time, such as the spread of a gossip update.
//!
//! The past is drawn as bars and the forecast as dots. A threshold is a dashed line.
//!
//! The *plot* is the area without the labels on its left and the time axis beneath it. A curve has
//! `POINTS` values at equal distances in time, of which the first `reached` are in the past.

use faultlab_protocols::protocols::common::diagram::{Curve, POINTS};
use faultlab_sim::event_and_timer_text::format_duration;
use ratatui::layout::Rect;

use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The width of the labels of the vertical axis.
const GUTTER: u16 = 5;
const MIN_HEIGHT: u16 = 3;

pub(crate) fn draw(curve: &Curve, area: Rect, canvas: &mut Canvas<'_>) {
    if area.height < MIN_HEIGHT || area.width <= GUTTER {
        return;
    }
    let plot = Rect::new(area.x + GUTTER, area.y, area.width - GUTTER, area.height - 1);

    // Label the bottom, the top and the threshold, to one decimal place.
    for value in [Some(0.0), Some(curve.top), curve.threshold].into_iter().flatten() {
        let rounded = (value * 10.0).round() / 10.0;
        canvas.put(area.x, row_of(value, curve, plot), &format!("{rounded:>4}"), StyleRole::Muted);
    }
    if let Some(threshold) = curve.threshold {
        let line = format!("{:╌<width$}", "╌ threshold ", width = plot.width.into());
        canvas.put(plot.x, row_of(threshold, curve, plot), &line, StyleRole::Muted);
    }
    draw_values(curve, plot, canvas);
    draw_time_axis(curve, plot, canvas);
}

fn draw_values(curve: &Curve, plot: Rect, canvas: &mut Canvas<'_>) {
    for column in 0..plot.width {
        // A column shows the last of the points that it covers.
        let point = (u64::from(column + 1) * POINTS / u64::from(plot.width)).max(1) as usize - 1;
        let Some(&value) = curve.values.get(point) else { break };
        let x = plot.x + column;
        if point >= curve.reached {
            canvas.glyph(x, row_of(value, curve, plot), '·', StyleRole::Muted);
            continue;
        }

        let exceeds_threshold = curve.threshold.is_some_and(|threshold| value >= threshold);
        // `false_value` is set if the curve shows the spread of a value that no client wrote.
        let is_bad = exceeds_threshold || curve.false_value.is_some();
        let style = if is_bad { StyleRole::Error } else { StyleRole::Leader };
        canvas.bar(plot, x, height_in_eighths(value, curve, plot).into(), style);
    }
}

/// Writes the first and the last time beneath the plot, and the name of the axis between them.
fn draw_time_axis(curve: &Curve, plot: Rect, canvas: &mut Canvas<'_>) {
    let y = plot.bottom();
    let gap_start = canvas.put(plot.x, y, "0 ", StyleRole::Muted);
    let end_label = format_duration(curve.end);
    let gap_end = plot.right().saturating_sub(end_label.len() as u16).max(gap_start);
    canvas.put(gap_end, y, &end_label, StyleRole::Muted);

    // Centre the name between the two times, with at least one blank column after it.
    let gap = gap_end - gap_start;
    let margin = gap.saturating_sub(curve.axis.len() as u16 + 1) / 2;
    let name_area = Rect::new(gap_start + margin, y, gap.saturating_sub(1), 1);
    canvas.put_first_fit(name_area, &[curve.axis.to_owned(), "time".to_owned()], StyleRole::Muted);
}

/// Returns the height of a value's bar in eighths of a row. It is at least 1.
fn height_in_eighths(value: f64, curve: &Curve, plot: Rect) -> u16 {
    let fraction = (value / curve.top).clamp(0.0, 1.0);
    ((fraction * f64::from(plot.height * 8)).ceil() as u16).max(1)
}

/// Returns the screen row of the top of a value's bar.
fn row_of(value: f64, curve: &Curve, plot: Rect) -> u16 {
    plot.bottom() - 1 - (height_in_eighths(value, curve, plot) - 1) / 8
}
