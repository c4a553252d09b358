//! Low-level drawing: clearing an area, writing a line and drawing a box.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Rect};
use ratatui::style::Style;
use ratatui::widgets::{Block, Widget};

use crate::tui::widgets::cells;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Clears an area and fills it with the theme's background.
pub(crate) fn clear_area(theme: &Theme, area: Rect, buf: &mut Buffer) {
    cells::clear(buf, area, theme.style(StyleRole::Text));
}

/// Draws an empty box centred in `area` and returns its inner area.
pub(crate) fn draw_centred_box(
    theme: &Theme,
    area: Rect,
    width: u16,
    height: u16,
    title: &str,
    buf: &mut Buffer,
) -> Rect {
    let width = Constraint::Length(width.min(area.width));
    let area = area.centered(width, Constraint::Length(height.min(area.height)));
    clear_area(theme, area, buf);
    let block = Block::bordered().title(title).border_style(theme.style(StyleRole::Accent));
    let inner = block.inner(area);
    block.render(area, buf);
    inner
}

/// Writes text to a row of `area`, clipped to its width.
pub(crate) fn put(buf: &mut Buffer, area: Rect, row: u16, text: &str, style: Style) {
    let area = area.intersection(buf.area);
    if row < area.height {
        cells::write(buf, (area.x, area.y + row), text, area.width.into(), style);
    }
}
