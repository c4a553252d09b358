//! Draws the measurements in an exercise figure, such as a count of failed requests. The first is
//! shown in large block digits if there is room.

use faultlab_course::lessons::tutor::diagrams_and_metrics::{MetricReading, MetricValue};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Minimum width at which several measurements may share a row. In a narrower panel, each starts a
/// new row, so that runs shown side by side have the same measurement in the same row.
const SHARED_ROW_MIN_WIDTH: u16 = 60;
/// The indent of a row that continues a label.
const CONTINUATION_INDENT: u16 = 1;
/// Number of additional blank columns between two measurements in a row.
const GAP: u16 = 2;

/// How the first measurement's number is drawn.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Digits {
    Plain,
    /// In block digits, if it has a value and fits.
    Block,
}

/// A piece of text, positioned relative to the top left corner of the measurements.
struct PositionedText {
    x: u16,
    y: u16,
    style: StyleRole,
    text: String,
}

pub(super) fn draw(
    readings: &[MetricReading],
    digits: Digits,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) {
    let mut canvas = Canvas { buf, theme, area };
    for PositionedText { x, y, style, text } in lay_out(readings, area.width, digits) {
        canvas.put(area.x + x, area.y + y, &text, style);
    }
}

pub(super) fn height(readings: &[MetricReading], width: u16, digits: Digits) -> u16 {
    lay_out(readings, width, digits).iter().map(|piece| piece.y + 1).max().unwrap_or(0)
}

pub(super) fn can_use_block_digits(readings: &[MetricReading], width: u16, theme: &Theme) -> bool {
    !theme.ascii && readings.first().is_some_and(|first| lay_out_block(first, width).is_some())
}

fn lay_out(readings: &[MetricReading], width: u16, digits: Digits) -> Vec<PositionedText> {
    if digits == Digits::Block
        && let [first, others @ ..] = readings
        && let Some(mut pieces) = lay_out_block(first, width)
    {
        pieces.extend(lay_out_plain(others, width, Size::Small.rows()));
        return pieces;
    }
    lay_out_plain(readings, width, 0)
}

/// Lays out a measurement in block digits, with its label at their bottom right. Returns `None` if
/// it has no value yet or does not fit.
fn lay_out_block(reading: &MetricReading, width: u16) -> Option<Vec<PositionedText>> {
    let (number, label) = match reading.value {
        MetricValue::Count(count) => (count.to_string(), reading.label.clone()),
        MetricValue::Duration(span) => {
            ((span.0 / 1_000).to_string(), format!("ms ({})", reading.label))
        }
        MetricValue::Pending => return None,
    };
    let label_x = big_text::width(&number, Size::Small) + 1;
    let label_lines = wrapped(&label, width.checked_sub(label_x)?.into());
    let label_y = Size::Small.rows().checked_sub(label_lines.len() as u16)?;
    // `wrapped` splits a word that is wider than the row. Rejoining the rows then adds a space.
    let has_split_word = label_lines.join(" ") != label;
    if has_split_word {
        return None;
    }

    let mut pieces = Vec::new();
    for (y, text) in (0..).zip(big_text::big(&number, Size::Small)) {
        pieces.push(PositionedText { x: 0, y, style: StyleRole::Accent, text });
    }
    for (y, text) in (label_y..).zip(label_lines) {
        pieces.push(PositionedText { x: label_x, y, style: StyleRole::Title, text });
    }
    Some(pieces)
}

/// Lays out measurements from left to right, starting in row `top` and wrapping onto further rows.
fn lay_out_plain(readings: &[MetricReading], width: u16, top: u16) -> Vec<PositionedText> {
    let mut pieces = Vec::new();
    let mut x = 0;
    let mut y = top;
    for reading in readings {
        let value = format!(" {} ", reading.value.text());
        let value_width = value.width() as u16;
        let pending = if reading.value == MetricValue::Pending { ": none yet" } else { "" };
        let label = format!("{}{pending}", reading.label);

        let fits_in_row = x + value_width + 1 + label.width() as u16 <= width;
        if x > 0 && (width < SHARED_ROW_MIN_WIDTH || !fits_in_row) {
            x = 0;
            y += 1;
        }
        pieces.push(PositionedText { x, y, style: StyleRole::Selection, text: value });
        x += value_width + 1;

        for word in label.split(' ') {
            if x + word.width() as u16 > width {
                x = CONTINUATION_INDENT;
                y += 1;
            }
            pieces.push(PositionedText { x, y, style: StyleRole::Title, text: word.to_owned() });
            x += word.width() as u16 + 1;
        }
        x += GAP;
    }
    pieces
}
