//! A list of choices in a box at the centre of the screen.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::drawing::{draw_centred_box, put};
use super::styled_row::clip;
use super::theme::{StyleRole, Theme};
use crate::tui::widgets::scroll::Viewport;

/// The rows that are kept in view from the selected one on.
const ROWS_AHEAD: usize = 3;

/// Draws the menu with a `note` on its lower border, and returns the area and index of each visible item.
pub(crate) fn draw(
    theme: &Theme,
    (title, items, selected): (&str, &[String], usize),
    note: &str,
    area: Rect,
    buf: &mut Buffer,
) -> Vec<(Rect, usize)> {
    let height = (items.len() as u16).saturating_add(2).min(area.height);
    let inner = draw_centred_box(theme, area, 80, height, title, buf);
    let room = Viewport::within(0, items.len(), inner).shown;
    // The first rows matter most, so they stay until the selection nears the bottom.
    let window =
        Viewport::at((selected + ROWS_AHEAD).saturating_sub(room).min(selected), items.len(), room);
    let mut rows = Vec::new();
    for (row, place) in (0..).zip(window.range()) {
        let style = if place == selected { StyleRole::Selection } else { StyleRole::Text };
        let item = theme.tell(&items[place]);
        put(buf, inner, row, &clip(&item, usize::from(inner.width)), theme.ink(style));
        rows.push((Rect { y: inner.y + row, height: 1, ..inner }, place));
    }
    put(buf, inner, window.shown as u16, &window.hint(), theme.ink(StyleRole::Muted));
    let border = Rect { y: inner.bottom(), height: 1, ..inner };
    if note.width() <= inner.width.into() {
        put(buf, border, 0, note, theme.ink(StyleRole::Accent));
    }
    rows
}
