//! Wrapped paragraphs for panels. If a panel is too small, whole paragraphs are left out.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::styled_row;
use super::styled_row::Row;
use super::theme::{StyleRole, Theme};
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::draw_rows;

/// Paragraphs wrapped to the same width. Each has a rank, and if they do not all fit, those with
/// the highest rank are left out first.
pub(crate) struct Prose<'a> {
    theme: &'a Theme,
    width: usize,
    paragraphs: Vec<Paragraph<'a>>,
}

struct Paragraph<'a> {
    rank: u8,
    rows: Vec<Row<'a>>,
}

impl<'a> Prose<'a> {
    pub(crate) fn new(theme: &'a Theme, width: u16) -> Prose<'a> {
        Prose { theme, width: usize::from(width), paragraphs: Vec::new() }
    }

    /// Adds a paragraph. If space is short, paragraphs with a higher `rank` are omitted first.
    pub(crate) fn add_paragraph(&mut self, rank: u8, style: StyleRole, text: &str) {
        self.add_hanging(rank, (style, ""), 0, (style, text));
    }

    /// Adds an empty row. As with paragraphs, a higher `rank` is omitted first if space is short.
    pub(crate) fn add_blank_row(&mut self, rank: u8) {
        self.add_paragraph(rank, StyleRole::Text, "");
    }

    /// Adds a paragraph that is indented by `indent` columns, with a label in the margin.
    pub(crate) fn add_hanging(
        &mut self,
        rank: u8,
        (label_style, label): (StyleRole, &str),
        indent: usize,
        (style, text): (StyleRole, &str),
    ) {
        let margin = Row::new(self.theme).say(label_style, styled_row::padded(label, indent));
        self.paragraphs.push(Paragraph { rank, rows: margin.hanging(style, text, self.width) });
    }

    /// Appends all paragraphs of `other`.
    pub(crate) fn append(&mut self, other: Prose<'a>) {
        self.paragraphs.extend(other.paragraphs);
    }

    /// Returns the number of rows that all paragraphs need.
    pub(crate) fn height(&self) -> u16 {
        self.paragraphs.iter().map(|paragraph| paragraph.rows.len() as u16).sum()
    }

    /// Draws the paragraphs, leaving out those with the highest `rank` until the rest fit. A
    /// paragraph of rank 0 is never left out.
    pub(crate) fn draw(mut self, area: Rect, buf: &mut Buffer) {
        while self.height() > area.height {
            let optional =
                (0..self.paragraphs.len()).filter(|index| self.paragraphs[*index].rank > 0);
            let Some(index) = optional.max_by_key(|index| self.paragraphs[*index].rank) else {
                break;
            };
            self.paragraphs.remove(index);
        }

        let mut unused = area;
        for paragraph in &self.paragraphs {
            unused = draw_rows(&paragraph.rows, unused, buf);
        }
    }
}

/// Splits an area into its first `rows` rows and the rest.
pub(crate) fn split_top(area: Rect, rows: u16) -> (Rect, Rect) {
    let rows = rows.min(area.height);
    let top = Rect { height: rows, ..area };
    let bottom = Rect { y: area.y + rows, height: area.height - rows, ..area };
    (top, bottom)
}

/// Splits an area into the rest and its last `rows` rows.
pub(crate) fn split_bottom(area: Rect, rows: u16) -> (Rect, Rect) {
    split_top(area, area.height.saturating_sub(rows))
}

/// Wraps text into rows of at most `width` columns. Rows end at spaces, or inside text that has
/// none; see `split_long_words`.
pub(crate) fn wrapped(text: &str, width: usize) -> Vec<String> {
    let rows = spans::wrap(&[(StyleRole::Text, text.to_owned())], 0, width);
    if rows.is_empty() {
        vec![String::new()]
    } else {
        rows.iter().map(|row| spans::plain(row)).collect()
    }
}

/// Wraps `pieces` into rows of `width` columns, without splitting a piece. `measure` returns the
/// width of the space before a piece, and the width of the piece itself. The first row is indented
/// by `first_indent` columns, and later rows by `later_indent`.
pub(crate) fn wrap_pieces<T>(
    pieces: impl Iterator<Item = T>,
    measure: impl Fn(&T) -> (usize, usize),
    width: usize,
    (first_indent, later_indent): (usize, usize),
) -> Vec<Vec<T>> {
    let mut rows: Vec<Vec<T>> = Vec::new();
    let mut end = 0;
    for piece in pieces {
        let (gap, columns) = measure(&piece);
        if let Some(row) = rows.last_mut()
            && end + gap + columns <= width
        {
            end += gap + columns;
            row.push(piece);
        } else {
            let indent = if rows.is_empty() { first_indent } else { later_indent };
            end = indent + columns;
            rows.push(vec![piece]);
        }
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_stays_with_its_unit() {
        assert_eq!(wrapped("It ends in 52 ms.", 13), ["It ends in", "52 ms."]);
    }
}
