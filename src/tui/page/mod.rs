//! The page that lessons, exercises, reviews and the exam share: its size, its header, its keys and
//! its rows of text.

pub(crate) mod choices;
pub(crate) mod ending;
pub(crate) mod text;

use ratatui::layout::Rect;

use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::{scroll_hint, split_top, wrapped};
use crate::tui::widgets::stage::{self, Spans};
use crate::tui::widgets::theme::StyleRole;

/// A larger screen centres a page of this size, so that the words stay close to their picture.
const SIZE: (u16, u16) = (148, 48);
/// Longer lines are hard to read.
const TEXT_WIDTH_MAX: u16 = 110;
/// A lower page does without most of its blank rows.
const AIRY_FROM: u16 = 28;
const NOTICE_ROWS_MAX: usize = 3;

/// The name of a key, and what it does.
pub(crate) type KeyHint = (String, String);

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
    let width = stage::width(&progress) as u16;
    canvas.line(Rect::new(page.right().saturating_sub(width), page.y, width, 1), &progress);
}

/// Lays out one row of a footer.
pub(crate) fn key_row(hints: &[KeyHint]) -> Spans {
    let spans = |(key, does): &KeyHint| {
        [(StyleRole::Title, key.clone()), (StyleRole::Muted, format!(" {does}"))].to_vec()
    };
    hints.iter().map(spans).collect::<Vec<_>>().join(&(StyleRole::Text, "  ".to_owned()))
}

/// Draws rows from the top of `area`, and returns what is left.
pub(crate) fn draw_rows(rows: &[Spans], area: Rect, canvas: &mut Canvas<'_>) -> Rect {
    area.rows().zip(rows).for_each(|(at, spans)| canvas.line(at, spans));
    split_top(area, rows.len() as u16).1
}

/// Draws rows at the bottom of `area`, and returns what is left above.
pub(crate) fn draw_last_rows(rows: &[Spans], area: Rect, canvas: &mut Canvas<'_>) -> Rect {
    let (rest, own) = split_top(area, area.height.saturating_sub(rows.len() as u16));
    draw_rows(rows, own, canvas);
    rest
}

pub(crate) fn notice_rows(notice: Option<&str>, width: u16) -> Vec<Spans> {
    let lines = notice.into_iter().flat_map(|it| wrapped(it, width.into()));
    lines.take(NOTICE_ROWS_MAX).map(|it| vec![(StyleRole::Accent, it)]).collect()
}

/// Draws rows from the row `scroll` on, and names the `keys` that scroll if some do not fit.
/// Returns how many do not.
pub(crate) fn draw_scrolled(
    rows: &[Spans],
    (scroll, keys): (usize, &str),
    area: Rect,
    canvas: &mut Canvas<'_>,
) -> usize {
    let fits = rows.len() <= area.height.into();
    let (area, last) = split_top(area, area.height.saturating_sub(u16::from(!fits)));
    let hidden = rows.len().saturating_sub(area.height.into());
    let first = scroll.min(hidden);
    draw_rows(&rows[first..], area, canvas);
    if !fits {
        let hint = format!("{} ({keys} to scroll)", scroll_hint(first, hidden - first));
        canvas.line(last, &[(StyleRole::Accent, hint)]);
    }
    hidden
}
