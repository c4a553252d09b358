//! A canvas that draws text and boxes, clipped to an area.
//!
//! Text passes through `Theme::substitute_names`, which replaces IDs such as `n7` with display
//! names. `Theme::style` gives the style for a `StyleRole`.

use faultlab_lab::text::typography;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use super::styled_row::clip;
use super::theme::{StyleRole, Theme};
use crate::tui::widgets::cells;
use crate::tui::widgets::spans::{self, draw_rows};

/// The border style of a box.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BorderStyle {
    /// Rounded corners, which distinguish a group such as a zone from a node.
    Round,
    /// A thin border, for an ordinary node.
    Plain,
    /// A thick border, for a node that considers itself leader.
    Thick,
    /// A dashed border, for a node that is not running.
    Dashed,
}

impl BorderStyle {
    /// Returns the corners clockwise from the top left, then the horizontal and vertical lines.
    pub(crate) const fn glyphs(self) -> [char; 6] {
        match self {
            BorderStyle::Round => ['╭', '╮', '╯', '╰', '─', '│'],
            BorderStyle::Plain => ['┌', '┐', '┘', '└', '─', '│'],
            BorderStyle::Thick => ['┏', '┓', '┛', '┗', '━', '┃'],
            BorderStyle::Dashed => ['┌', '┐', '┘', '└', '╌', '┊'],
        }
    }
}

/// A buffer with a theme and a clipping area.
pub(crate) struct Canvas<'a> {
    /// The buffer to draw on.
    pub buf: &'a mut Buffer,
    /// Colours and glyphs.
    pub theme: &'a Theme,
    /// The clipping area.
    pub area: Rect,
}

impl Canvas<'_> {
    fn style(&self, style: StyleRole) -> Style {
        Style::reset().patch(self.theme.style(StyleRole::Text)).patch(self.theme.style(style))
    }

    /// Writes text and returns the column after it. Text that does not fit ends at a word boundary.
    pub(crate) fn put(&mut self, x: u16, y: u16, text: &str, style_role: StyleRole) -> u16 {
        let area = self.area.intersection(self.buf.area);
        if y < area.y || y >= area.bottom() || x < area.x || x >= area.right() {
            return x;
        }

        let style = self.style(style_role);
        let text = self.theme.substitute_names(text);
        let room = usize::from(area.right() - x);
        // No text has more columns than bytes, and bytes are quicker to count.
        let is_too_long = text.len() > room && text.width() > room;
        // Only text with words gets an ellipsis. A line or a border is simply cut at the edge.
        if is_too_long && text.contains(char::is_alphanumeric) {
            // Cut the text at a word boundary. Report the row as full even if
            // some cells remain, so that the caller appends nothing after the cut.
            cells::write(self.buf, (x, y), &clip(&text, room), room, style);
            return area.right();
        }
        cells::write(self.buf, (x, y), &text, room, style)
    }

    /// Writes the first of the alternative texts that fits in the top row of `at`. Writes nothing
    /// if none fits.
    pub(crate) fn put_first_fit(&mut self, at: Rect, wordings: &[String], style: StyleRole) {
        let room = usize::from(at.width);
        if let Some(text) =
            wordings.iter().find(|text| self.theme.substitute_names(*text).width() <= room)
        {
            self.put(at.x, at.y, text, style);
        }
    }

    /// Writes one single-width glyph and returns the column after it. This is much faster than
    /// [`Canvas::put`] for large numbers of glyphs.
    pub(crate) fn glyph(&mut self, x: u16, y: u16, glyph: char, style_role: StyleRole) -> u16 {
        if !self.area.contains((x, y).into()) {
            return x;
        }
        let style = self.style(style_role);
        let Some(cell) = self.buf.cell_mut((x, y)) else { return x };
        cell.set_char(glyph).set_style(style);
        x + 1
    }

    /// Draws a bar whose height is in eighths of a row, in column `x` of `plot`.
    pub(crate) fn bar(&mut self, plot: Rect, x: u16, eighths: usize, style: StyleRole) {
        for (y, cell) in (plot.y..plot.bottom()).rev().zip(typography::bar(eighths)) {
            self.glyph(x, y, cell, style);
        }
    }

    /// Writes styled pieces of text one after another, clipped to `at`.
    pub(crate) fn line(&mut self, at: Rect, pieces: &[(StyleRole, String)]) {
        let outer = self.area;
        self.area = outer.intersection(at);
        let mut x = at.x;
        for (style, text) in pieces {
            x = self.put(x, at.y, text, *style);
        }
        self.area = outer;
    }

    /// Wraps text into the top of `area`, and returns what is left.
    pub(crate) fn paragraph(&mut self, area: Rect, style: StyleRole, text: &str) -> Rect {
        let rows = spans::paragraph(style, &self.theme.substitute_names(text), area.width.into());
        draw_rows(&rows, area, self)
    }

    /// Draws an empty box.
    pub(crate) fn draw_box(&mut self, at: Rect, border: BorderStyle, style: StyleRole) {
        if at.width < 2 || at.height < 2 {
            return;
        }
        let [top_left, top_right, bottom_right, bottom_left, horizontal, vertical] =
            border.glyphs();
        let inner_width = usize::from(at.width - 2);
        let edge = horizontal.to_string().repeat(inner_width);
        let middle_row = format!("{vertical}{}{vertical}", " ".repeat(inner_width));

        self.put(at.x, at.y, &format!("{top_left}{edge}{top_right}"), style);
        for y in at.y + 1..at.bottom() - 1 {
            self.put(at.x, y, &middle_row, style);
        }
        self.put(at.x, at.bottom() - 1, &format!("{bottom_left}{edge}{bottom_right}"), style);
    }

    /// Returns the text of a cell, which is empty outside the buffer.
    pub(crate) fn symbol(&self, x: u16, y: u16) -> &str {
        self.buf.cell((x, y)).map_or("", Cell::symbol)
    }

    pub(crate) fn is_blank(&self, x: u16, y: u16) -> bool {
        self.buf.cell((x, y)).is_none_or(|cell| cell.symbol() == " ")
    }
}
