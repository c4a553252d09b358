//! A list of choices in a box at the centre of the screen.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::drawing::{draw_centred_box, put};
use super::paragraphs::{first_visible, scroll_hint};
use super::styled_row::clip;
use super::theme::{StyleRole, Theme};

/// Draws the menu, and returns the area and index of each visible item.
pub(crate) fn draw(
    theme: &Theme,
    (title, items, selected): (&str, &[String], usize),
    area: Rect,
    buf: &mut Buffer,
) -> Vec<(Rect, usize)> {
    let height = (items.len() as u16).saturating_add(2).min(area.height);
    let inner = draw_centred_box(theme, area, 80, height, title, buf);
    let room = usize::from(inner.height);
    let room = (room - usize::from(items.len() > room)).min(items.len());
    let first = first_visible(selected, items.len(), room);
    let mut rows = Vec::new();
    for (row, (place, item)) in (0..).zip(items.iter().enumerate().skip(first).take(room)) {
        let style = if place == selected { StyleRole::Selection } else { StyleRole::Text };
        let item = theme.tell(item);
        put(buf, inner, row, &clip(&item, usize::from(inner.width)), theme.ink(style));
        rows.push((Rect { y: inner.y + row, height: 1, ..inner }, place));
    }
    let hidden = scroll_hint(first, items.len() - first - room);
    put(buf, inner, room as u16, &hidden, theme.ink(StyleRole::Muted));
    rows
}
