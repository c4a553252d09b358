//! The page that lessons, exercises, reviews and the exam share: its size, its header, its keys and
//! its rows of text.

pub(crate) mod choices;
pub(crate) mod ending;

use faultlab_course::lessons::course::player::StepCount;
use ratatui::layout::Rect;

use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_bottom;
use crate::tui::widgets::spans::{self, Spans, draw_rows};
use crate::tui::widgets::theme::StyleRole;

/// The largest size of a page. A larger screen centres it, so that the text stays close to its
/// picture.
const WIDTH_MAX: u16 = 148;
const HEIGHT_MAX: u16 = 48;
/// Longer lines are hard to read.
const TEXT_WIDTH_MAX: u16 = 110;
/// The height from which blank rows separate the parts of a page.
const SPACED_FROM: u16 = 28;
const NOTICE_ROWS_MAX: usize = 3;

/// Returns the area of the page, in the middle of the screen.
pub(crate) fn area(screen: Rect) -> Rect {
    let width = screen.width.saturating_sub(2).min(WIDTH_MAX);
    let height = screen.height.min(HEIGHT_MAX);
    let x = screen.x + (screen.width - width) / 2;
    let y = screen.y + (screen.height - height) / 2;
    Rect::new(x, y, width, height)
}

pub(crate) fn text_width(page: Rect) -> u16 {
    page.width.min(TEXT_WIDTH_MAX)
}

/// Returns the number of blank rows between the parts of the page.
pub(crate) fn gap(page: Rect) -> u16 {
    u16::from(page.height >= SPACED_FROM)
}

/// Draws the title, and on the right a dot for each step. If the dots do not fit, it draws `3/12`.
pub(crate) fn draw_header(
    title: &str,
    StepCount { reached: step, total: step_count }: StepCount,
    page: Rect,
    canvas: &mut Canvas<'_>,
) {
    let title_end = canvas.put(page.x, page.y, title, StyleRole::Title);

    let dots_fit = usize::from(title_end) + 2 + step_count <= page.right().into();
    let progress = if dots_fit {
        vec![
            (StyleRole::Accent, "●".repeat(step)),
            (StyleRole::Border, "○".repeat(step_count.saturating_sub(step))),
        ]
    } else {
        vec![(StyleRole::Muted, format!(" {step}/{step_count}"))]
    };
    let width = spans::width(&progress) as u16;
    canvas.line(Rect::new(page.right().saturating_sub(width), page.y, width, 1), &progress);
}

/// Draws rows at the bottom of `area`, and returns what is left above.
pub(crate) fn draw_last_rows(rows: &[Spans], area: Rect, canvas: &mut Canvas<'_>) -> Rect {
    let (above, bottom) = split_bottom(area, rows.len() as u16);
    draw_rows(rows, bottom, canvas);
    above
}

/// Lays out a message to the user, if there is one.
pub(crate) fn notice_rows(notice: Option<&str>, width: u16) -> Vec<Spans> {
    let rows = spans::paragraph(StyleRole::Accent, notice.unwrap_or_default(), width.into());
    rows.into_iter().take(NOTICE_ROWS_MAX).collect()
}
