//! Writes whole rows of cells, faster than ratatui does.
//!
//! Ratatui's `Buffer` looks up each cell by its position, and splits all text into graphemes. In
//! the unoptimised build that `cargo lab` runs, that takes a third of the time to draw a frame.
//! These functions give the same cells as the `Buffer` methods that they replace.

use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier, Style};

/// A `Style`, taken apart once for many cells.
struct Brush {
    foreground: Option<Color>,
    background: Option<Color>,
    added: u16,
    removed: u16,
}

impl Brush {
    const fn of(style: Style) -> Brush {
        Brush {
            foreground: style.fg,
            background: style.bg,
            added: style.add_modifier.bits(),
            removed: style.sub_modifier.bits(),
        }
    }

    const fn paint(&self, cell: &mut Cell) {
        if let Some(colour) = self.foreground {
            cell.fg = colour;
        }
        if let Some(colour) = self.background {
            cell.bg = colour;
        }
        if self.added | self.removed != 0 {
            let modifiers = (cell.modifier.bits() | self.added) & !self.removed;
            cell.modifier = Modifier::from_bits_retain(modifiers);
        }
    }
}

/// Returns whether a character is always a grapheme of its own, and one column wide.
const fn is_simple(glyph: char) -> bool {
    matches!(glyph, ' '..='~' | '·' | '…' | '←'..='↓' | '─'..='◯' | '\u{2800}'..='\u{28ff}')
}

fn is_all_simple(text: &str) -> bool {
    for glyph in text.chars() {
        if !is_simple(glyph) {
            return false;
        }
    }
    true
}

/// Returns at most `count` cells from a position to the right.
fn row(buf: &mut Buffer, x: u16, y: u16, count: usize) -> &mut [Cell] {
    let count = count.min(buf.area.right().saturating_sub(x).into());
    if count == 0 {
        return &mut [];
    }
    let start = buf.index_of(x, y);
    &mut buf.content[start..start + count]
}

/// Like `Buffer::set_style`.
pub(crate) fn paint(buf: &mut Buffer, area: Rect, style: Style) {
    let area = area.intersection(buf.area);
    let brush = Brush::of(style);
    for y in area.y..area.bottom() {
        for cell in row(buf, area.x, y, area.width.into()) {
            brush.paint(cell);
        }
    }
}

/// Empties the cells of `area`, and gives them a style.
pub(crate) fn clear(buf: &mut Buffer, area: Rect, style: Style) {
    let area = area.intersection(buf.area);
    let brush = Brush::of(style);
    for y in area.y..area.bottom() {
        for cell in row(buf, area.x, y, area.width.into()) {
            cell.reset();
            brush.paint(cell);
        }
    }
}

/// Like `Buffer::set_stringn`. Returns the column after the text.
pub(crate) fn write(
    buf: &mut Buffer,
    (x, y): (u16, u16),
    text: &str,
    room: usize,
    style: Style,
) -> u16 {
    if text.is_empty() || !is_all_simple(text) {
        let (end, _) = buf.set_stringn(x, y, text, room, style);
        return end;
    }

    let brush = Brush::of(style);
    let mut glyphs = text.chars();
    let mut end = x;
    for cell in row(buf, x, y, room) {
        let Some(glyph) = glyphs.next() else { break };
        cell.set_char(glyph);
        brush.paint(cell);
        end += 1;
    }
    end
}

#[cfg(test)]
mod tests {
    use super::*;

    const AREA: Rect = Rect::new(2, 1, 12, 3);

    fn styles() -> [Style; 4] {
        let coloured = Style::new().fg(Color::Red).bg(Color::Blue);
        let changed = Style::new().add_modifier(Modifier::BOLD).remove_modifier(Modifier::DIM);
        [Style::new(), coloured, changed, Style::reset().patch(changed)]
    }

    fn used_buffer() -> Buffer {
        let mut cell = Cell::new("x");
        cell.set_style(
            Style::new().fg(Color::Green).add_modifier(Modifier::DIM | Modifier::ITALIC),
        );
        Buffer::filled(AREA, cell)
    }

    #[test]
    fn text_gives_the_same_cells_as_in_ratatui() {
        let simple: Vec<char> = ('\0'..='\u{3000}').filter(|glyph| is_simple(*glyph)).collect();
        let mut texts: Vec<String> = simple.chunks(9).map(String::from_iter).collect();
        let others =
            ["", "a\tb\u{7f}", "e\u{301}x", "故障 a", "─\u{301}a", "far too long for the row"];
        texts.extend(others.map(str::to_owned));
        for (index, text) in texts.iter().enumerate() {
            for (x, room) in [(2, 99), (4, 3), (13, 5), (14, 5), (5, 0)] {
                let style = styles()[index % 4];
                let mut ours = used_buffer();
                let mut theirs = used_buffer();
                let end = write(&mut ours, (x, 2), text, room, style);
                assert_eq!(end, theirs.set_stringn(x, 2, text, room, style).0, "{text}");
                assert_eq!(ours, theirs, "{text}");
            }
        }
    }

    #[test]
    fn painting_gives_the_same_cells_as_in_ratatui() {
        for area in [AREA, Rect::new(0, 0, 5, 2), Rect::new(9, 2, 40, 40), Rect::new(30, 9, 2, 2)] {
            for style in styles() {
                let mut ours = used_buffer();
                let mut theirs = used_buffer();
                paint(&mut ours, area, style);
                theirs.set_style(area, style);
                assert_eq!(ours, theirs, "{area} {style:?}");
            }
        }
    }
}
