//! The page that lessons, exercises, reviews and the exam share: its size, its header, its keys and
//! its rows of text.

pub(crate) mod choices;
pub(crate) mod ending;

use ratatui::layout::Rect;

use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_bottom;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::{Spans, draw_rows};
use crate::tui::widgets::theme::StyleRole;

/// A larger screen centres a page of this size, so that the words stay close to their picture.
const SIZE: (u16, u16) = (148, 48);
/// Longer lines are hard to read.
const TEXT_WIDTH_MAX: u16 = 110;
/// A lower page does without most of its blank rows.
const AIRY_FROM: u16 = 28;
const NOTICE_ROWS_MAX: usize = 3;

pub(crate) fn area(screen: Rect) -> Rect {
    let (width, height) = (screen.width.saturating_sub(2).min(SIZE.0), screen.height.min(SIZE.1));
    let (x, y) = (screen.x + (screen.width - width) / 2, screen.y + (screen.height - height) / 2);
    Rect::new(x, y, width, height)
}

pub(crate) fn text_width(page: Rect) -> u16 {
    page.width.min(TEXT_WIDTH_MAX)
}

/// Returns the number of blank rows between the parts of the page.
pub(crate) fn gap(page: Rect) -> u16 {
    u16::from(page.height >= AIRY_FROM)
}

/// Draws the title, and on the right a dot for each step, if they fit.
pub(crate) fn draw_header(
    title: &str,
    (number, count): (usize, usize),
    page: Rect,
    canvas: &mut Canvas<'_>,
) {
    let end = canvas.put(page.x, page.y, title, StyleRole::Title);
    let mut progress = vec![
        (StyleRole::Accent, "●".repeat(number)),
        (StyleRole::Border, "○".repeat(count.saturating_sub(number))),
    ];
    if usize::from(end) + 2 + count > page.right().into() {
        progress = vec![(StyleRole::Muted, format!(" {number}/{count}"))];
    }
    let width = spans::width(&progress) as u16;
    canvas.line(Rect::new(page.right().saturating_sub(width), page.y, width, 1), &progress);
}

/// Draws rows at the bottom of `area`, and returns what is left above.
pub(crate) fn draw_last_rows(rows: &[Spans], area: Rect, canvas: &mut Canvas<'_>) -> Rect {
    let (rest, own) = split_bottom(area, rows.len() as u16);
    draw_rows(rows, own, canvas);
    rest
}

pub(crate) fn notice_rows(notice: Option<&str>, width: u16) -> Vec<Spans> {
    let rows = spans::paragraph(StyleRole::Accent, notice.unwrap_or_default(), width.into());
    rows.into_iter().take(NOTICE_ROWS_MAX).collect()
}
