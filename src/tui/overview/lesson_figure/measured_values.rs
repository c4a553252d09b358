//! Draws the measurements in a lesson figure, such as a count of failed requests. The first is
//! shown in large block digits if there is room.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::lessons::tutor::diagrams_and_metrics::{MetricReading, MetricValue};
use crate::tui::widgets::big_text;
use crate::tui::widgets::big_text::Size;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Positioned text, as (column, row, style, text).
type PositionedText = (u16, u16, StyleRole, String);

/// Splits a measurement into its number and the label shown beside it. Returns `None` if it has no
/// value yet.
fn number_and_label(reading: &MetricReading) -> Option<(String, String)> {
    match reading.value {
        MetricValue::Count(count) => Some((count.to_string(), reading.label.clone())),
        MetricValue::Duration(span) => {
            Some(((span.0 / 1_000).to_string(), format!("ms ({})", reading.label)))
        }
        MetricValue::Pending => None,
    }
}

/// Lays out a measurement in large block digits, or returns `None` if it has no value or does not
/// fit.
fn block_digits(reading: &MetricReading, width: u16) -> Option<Vec<PositionedText>> {
    let (digits, label) = number_and_label(reading)?;
    let x = big_text::width(&digits, Size::Small) + 1;
    let lines = wrapped(&label, width.checked_sub(x)?.into());
    let first = Size::Small.rows().checked_sub(lines.len() as u16)?;
    let fits = lines.join(" ") == label;
    let label = (first..).zip(lines).map(|(y, line)| (x, y, StyleRole::Title, line));
    let digits = (0..).zip(big_text::big(&digits, Size::Small));
    fits.then(|| digits.map(|(y, row)| (0, y, StyleRole::Accent, row)).chain(label).collect())
}

pub(super) fn can_be_big(readings: &[MetricReading], width: u16, theme: &Theme) -> bool {
    !theme.ascii && readings.first().is_some_and(|first| block_digits(first, width).is_some())
}

/// Lays out measurements from left to right, wrapping onto further rows.
fn lay_out(readings: &[MetricReading], width: u16, is_big: bool) -> Vec<PositionedText> {
    let first = readings.first().filter(|_| is_big).and_then(|first| block_digits(first, width));
    let skipped = usize::from(first.is_some());
    let (mut x, mut y) = (0, if first.is_some() { Size::Small.rows() } else { 0 });
    let mut pieces = first.unwrap_or_default();
    for reading in &readings[skipped..] {
        let value = format!(" {} ", reading.value.text());
        let pending = if reading.value == MetricValue::Pending { ": none yet" } else { "" };
        let label = format!("{}{pending}", reading.label);
        // Start a new row if this measurement does not fit. In a narrow panel, always start one, so
        // that runs shown side by side have the same measurement in the same row.
        if x > 0 && (width < 60 || x + (value.width() + 1 + label.width()) as u16 > width) {
            (x, y) = (0, y + 1);
        }
        let after = x + value.width() as u16 + 1;
        pieces.push((x, y, StyleRole::Selection, value));
        x = after;
        for word in label.split(' ') {
            if x + word.width() as u16 > width {
                (x, y) = (1, y + 1);
            }
            pieces.push((x, y, StyleRole::Title, word.to_owned()));
            x += word.width() as u16 + 1;
        }
        x += 2;
    }
    pieces
}

pub(super) fn height(readings: &[MetricReading], width: u16, is_big: bool) -> u16 {
    lay_out(readings, width, is_big).iter().map(|(_, y, ..)| y + 1).max().unwrap_or(0)
}

pub(super) fn draw(
    readings: &[MetricReading],
    is_big: bool,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut canvas = Canvas { buf, theme, area };
    for (x, y, style, text) in lay_out(readings, area.width, is_big) {
        canvas.put(area.x + x, area.y + y, &text, style);
    }
}
