//! Wrapped paragraphs for panels. If a panel is too small, whole paragraphs are left out.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::split_long_words::fragments;
use super::styled_row;
use super::styled_row::Row;
use super::theme::{StyleRole, Theme};
use crate::lab::text::typography::is_unit;

/// Paragraphs wrapped to the same width. Each has a rank, and if they do not all fit, those with
/// the highest rank are left out first.
pub(crate) struct Prose<'a> {
    theme: &'a Theme,
    width: usize,
    paragraphs: Vec<(u8, Vec<Row<'a>>)>,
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
        label: (StyleRole, &str),
        indent: usize,
        text: (StyleRole, &str),
    ) {
        let lines = wrapped(text.1, self.width.saturating_sub(indent));
        let mut margin = styled_row::padded(label.1, indent);
        let rows = lines.into_iter().map(|line| {
            let margin = std::mem::replace(&mut margin, " ".repeat(indent));
            Row::new(self.theme).say(label.0, margin).say(text.0, line)
        });
        let rows = rows.collect();
        self.paragraphs.push((rank, rows));
    }

    /// Appends all paragraphs of `other`.
    pub(crate) fn append(&mut self, other: Prose<'a>) {
        self.paragraphs.extend(other.paragraphs);
    }

    /// Returns the number of rows that all paragraphs need.
    pub(crate) fn height(&self) -> u16 {
        self.paragraphs.iter().map(|(_, rows)| rows.len() as u16).sum()
    }

    /// Draws the paragraphs, leaving out those with the highest `rank` until the rest fit. A
    /// paragraph of rank 0 is never left out.
    pub(crate) fn draw(mut self, area: Rect, buf: &mut Buffer) {
        while self.height() > area.height {
            let optional = self.paragraphs.iter().enumerate().filter(|(_, (rank, _))| *rank > 0);
            let Some((index, _)) = optional.max_by_key(|(_, (rank, _))| *rank) else { break };
            self.paragraphs.remove(index);
        }
        let rows = self.paragraphs.iter().flat_map(|(_, rows)| rows);
        for (row, place) in rows.zip(styled_row::rows(area)) {
            row.draw(place, buf);
        }
    }
}

/// Splits an area into its first `rows` rows and the rest.
pub(crate) fn split_top(area: Rect, rows: u16) -> (Rect, Rect) {
    let rows = rows.min(area.height);
    (Rect { height: rows, ..area }, Rect { y: area.y + rows, height: area.height - rows, ..area })
}

/// Returns the first row of a scrolled list that keeps the selected row near the middle.
pub(crate) fn first_visible(selected: usize, count: usize, room: usize) -> usize {
    selected.saturating_sub(room / 2).min(count.saturating_sub(room))
}

/// Describes the hidden rows of a scrolled list: `▲ 2 more above  ▼ 3 more below`.
pub(crate) fn scroll_hint(above: usize, below: usize) -> String {
    let above = (above > 0).then(|| format!("▲ {above} more above"));
    let below = (below > 0).then(|| format!("▼ {below} more below"));
    above.into_iter().chain(below).collect::<Vec<_>>().join("  ")
}

/// Wraps text into rows of at most `width` columns. Rows end at spaces, or inside text that has
/// none; see `split_long_words`.
pub fn wrapped(text: &str, width: usize) -> Vec<String> {
    let words: Vec<&str> = text.split([' ', '\t', '\n']).collect();
    // Keep a number on the same row as its unit.
    let words: Vec<String> = words.chunk_by(|_, next| is_unit(next)).map(|w| w.join(" ")).collect();
    wrap_fragments(words.iter().map(|word| fragments(word, width)), width, (0, 0))
}

/// Wraps words, each given as the fragments between which it may break. The rows leave room for
/// `indents`, as in [`wrap_pieces`].
pub(crate) fn wrap_fragments<'a>(
    words: impl Iterator<Item = Vec<&'a str>>,
    width: usize,
    indents: (usize, usize),
) -> Vec<String> {
    let pieces = words.flat_map(|word| word.into_iter().enumerate());
    let measure = |(index, piece): &(usize, &str)| (usize::from(*index == 0), piece.width());
    let join = |row: Vec<(usize, &str)>| {
        let mut text = String::new();
        for (place, (index, piece)) in row.into_iter().enumerate() {
            text.extend([if place > 0 && index == 0 { " " } else { "" }, piece]);
        }
        text
    };
    wrap_pieces(pieces, measure, width, indents).into_iter().map(join).collect()
}

/// Wraps `pieces` into rows of `width` columns, without splitting a piece. `measure` returns two
/// widths: that of the space before a piece, and that of the piece itself. The first row is
/// indented by `first` columns, and later rows by `others`.
pub(crate) fn wrap_pieces<T>(
    pieces: impl Iterator<Item = T>,
    measure: impl Fn(&T) -> (usize, usize),
    width: usize,
    (first, others): (usize, usize),
) -> Vec<Vec<T>> {
    let mut rows: Vec<Vec<T>> = Vec::new();
    let mut end = 0;
    for piece in pieces {
        let (gap, columns) = measure(&piece);
        if let Some(row) = rows.last_mut().filter(|_| end + gap + columns <= width) {
            end += gap + columns;
            row.push(piece);
        } else {
            end = columns + if rows.is_empty() { first } else { others };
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
