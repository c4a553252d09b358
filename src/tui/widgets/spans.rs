//! Styled text, and how it is wrapped and drawn in rows.
//!
//! Text is wrapped in three steps. It is split into *pieces*, which are words or parts of words.
//! Pieces that must stay together, such as `52` and `ms`, form a *group*. Rows are then filled with
//! whole groups.

use faultlab_lab::text::typography::is_unit;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::canvas::Canvas;
use super::paragraphs::{split_top, wrap_pieces, wrapped};
use super::split_long_words::fragments;
use super::theme::StyleRole;

/// A line of styled text. `styled_row::Row` is a builder for one.
pub(crate) type Spans = Vec<(StyleRole, String)>;

pub(crate) fn width(spans: &[(StyleRole, String)]) -> usize {
    spans.iter().map(|(_, text)| text.width()).sum()
}

pub(crate) fn plain(spans: &[(StyleRole, String)]) -> String {
    spans.iter().map(|(_, text)| text.as_str()).collect()
}

/// Wraps `spans` into rows of `width` columns. Those after the first are indented by `indent`, or
/// by less if a word needs the room.
pub(crate) fn wrap(spans: &[(StyleRole, String)], indent: usize, width: usize) -> Vec<Spans> {
    wrap_words(&pieces(spans, width), indent, width)
}

/// Like `wrap`, but collapses each run of whitespace into one space. It is for text from a file.
pub(crate) fn reflow(spans: &[(StyleRole, String)], indent: usize, width: u16) -> Vec<Spans> {
    let mut pieces = pieces(spans, width.into());
    for (index, piece) in pieces.iter_mut().enumerate() {
        piece.spaces_before = if index == 0 { 0 } else { piece.spaces_before.min(1) };
        piece.space_style = StyleRole::Text;
    }
    wrap_words(&pieces, indent, width.into())
}

/// Wraps text of one style after `label`, with later rows indented as far as the first.
pub(crate) fn hanging(label: Spans, style: StyleRole, text: &str, room: usize) -> Vec<Spans> {
    let indent = width(&label);
    let mut rows = Vec::new();
    let mut row = label;
    for line in wrapped(text, room.saturating_sub(indent)) {
        row.push((style, line));
        rows.push(row);
        row = vec![(StyleRole::Text, " ".repeat(indent))];
    }
    rows
}

/// Wraps text of one style. Empty text has no rows.
pub(crate) fn paragraph(style: StyleRole, text: &str, width: usize) -> Vec<Spans> {
    let rows = wrapped(text, width).into_iter().filter(|row| !row.is_empty());
    rows.map(|row| vec![(style, row)]).collect()
}

/// A word, or a part of one.
struct Piece<'a> {
    style: StyleRole,
    text: &'a str,
    spaces_before: usize,
    space_style: StyleRole,
    may_start_row: bool,
}

/// Splits text at its spaces, and words that are wider than `room` wherever they can be.
fn pieces(spans: &[(StyleRole, String)], room: usize) -> Vec<Piece<'_>> {
    let mut pieces = Vec::new();
    let mut spaces_before = 0;
    let mut space_style = StyleRole::Text;
    for &(style, ref span_text) in spans {
        for (word_index, word) in span_text.split([' ', '\t', '\r', '\n']).enumerate() {
            if word_index > 0 {
                spaces_before += 1;
                space_style = style;
            }
            let parts = fragments(word, room).into_iter().filter(|part| !part.is_empty());
            for (part_index, text) in parts.enumerate() {
                // A unit stays with its number, and punctuation with the word before it.
                let may_start_row = part_index > 0 || (spaces_before > 0 && !is_unit(word));
                pieces.push(Piece { style, text, spaces_before, space_style, may_start_row });
                spaces_before = 0;
            }
        }
    }
    pieces
}

/// Fills rows of `width` columns with pieces. The first row keeps its leading spaces, and the
/// others are indented by `later_indent`.
fn wrap_words(pieces: &[Piece<'_>], later_indent: usize, width: usize) -> Vec<Spans> {
    // A group of pieces stays on one row, unless it is wider than a whole row.
    let groups = pieces.chunk_by(|_, next| !next.may_start_row).flat_map(|group| {
        let pieces_per_group = if group_width(group) > width { 1 } else { group.len() };
        group.chunks(pieces_per_group)
    });
    let measure = |group: &&[Piece<'_>]| (group[0].spaces_before, group_width(group));
    let first_indent = pieces.first().map_or(0, |piece| piece.spaces_before);

    let mut rows = Vec::new();
    for row_groups in wrap_pieces(groups, measure, width, (first_indent, later_indent)) {
        let first_piece = &row_groups[0][0];
        // Reduce the indent if the row's first group would not fit after it.
        let indent_max = width.saturating_sub(group_width(row_groups[0]));
        let indent = if rows.is_empty() {
            (first_piece.space_style, " ".repeat(first_indent.min(indent_max)))
        } else {
            (StyleRole::Text, " ".repeat(later_indent.min(indent_max)))
        };

        let mut row = vec![indent, (first_piece.style, first_piece.text.to_owned())];
        for piece in row_groups.into_iter().flatten().skip(1) {
            row.push((piece.space_style, " ".repeat(piece.spaces_before)));
            row.push((piece.style, piece.text.to_owned()));
        }
        rows.push(row);
    }
    rows
}

/// Returns the width of some pieces, without the spaces before the first.
fn group_width(group: &[Piece<'_>]) -> usize {
    let with_spaces: usize =
        group.iter().map(|piece| piece.spaces_before + piece.text.width()).sum();
    with_spaces - group[0].spaces_before
}

/// A line of text that can be drawn on a `Target`.
pub(crate) trait TextRow<Target> {
    fn draw_on(&self, at: Rect, target: &mut Target);
}

impl TextRow<Canvas<'_>> for Spans {
    fn draw_on(&self, at: Rect, canvas: &mut Canvas<'_>) {
        canvas.line(at, self);
    }
}

/// Draws rows from the top of `area`, and returns what is left.
pub(crate) fn draw_rows<T>(rows: &[impl TextRow<T>], area: Rect, target: &mut T) -> Rect {
    for (at, row) in area.rows().zip(rows) {
        row.draw_on(at, target);
    }
    let (_, unused) = split_top(area, rows.len() as u16);
    unused
}
