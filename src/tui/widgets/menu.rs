//! A list of choices in a box at the centre of the screen.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::drawing::{draw_centred_box, put};
use super::styled_row::clip;
use super::theme::{StyleRole, Theme};
use crate::tui::widgets::scroll::Viewport;

const WIDTH: u16 = 80;
/// The rows that are kept in view from the selected one on.
const ROWS_AHEAD: usize = 3;

/// Draws the menu with a `note` on its lower border, and returns the area and index of each visible
/// item.
pub(crate) fn draw(
    theme: &Theme,
    title: &str,
    items: &[String],
    selected: usize,
    note: &str,
    area: Rect,
    buf: &mut Buffer,
) -> Vec<(Rect, usize)> {
    let height = (items.len() as u16).saturating_add(2).min(area.height);
    let inner = draw_centred_box(theme, area, WIDTH, height, title, buf);

    // `room` is the number of items that fit, after a row for the scroll hint if one is needed.
    let room = Viewport::within(0, items.len(), inner).shown;
    // The first items matter most, so scroll only when the selection nears the bottom, and never
    // past the selection.
    let first = (selected + ROWS_AHEAD).saturating_sub(room).min(selected);
    let viewport = Viewport::at(first, items.len(), room);

    let mut rows = Vec::new();
    for (row, index) in (0..).zip(viewport.range()) {
        let style = if index == selected { StyleRole::Selection } else { StyleRole::Text };
        let item = theme.substitute_names(&items[index]);
        put(buf, inner, row, &clip(&item, usize::from(inner.width)), theme.style(style));
        rows.push((Rect { y: inner.y + row, height: 1, ..inner }, index));
    }
    put(buf, inner, viewport.shown as u16, &viewport.hint(), theme.style(StyleRole::Muted));

    let border = Rect { y: inner.bottom(), height: 1, ..inner };
    if note.width() <= inner.width.into() {
        put(buf, border, 0, note, theme.style(StyleRole::Accent));
    }
    rows
}
