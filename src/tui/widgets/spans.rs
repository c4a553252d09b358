//! Styled text, and how it is wrapped and drawn in rows.

use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::canvas::Canvas;
use super::paragraphs::{split_top, wrap_pieces, wrapped};
use super::split_long_words::fragments;
use super::theme::StyleRole;
use crate::lab::text::typography::is_unit;

/// A line of styled text. The released `Row` builds one for a theme.
pub(crate) type Spans = Vec<(StyleRole, String)>;

pub(crate) fn width(spans: &[(StyleRole, String)]) -> usize {
    spans.iter().map(|(_, text)| text.width()).sum()
}

pub(crate) fn plain(spans: &[(StyleRole, String)]) -> String {
    spans.iter().map(|(_, text)| text.as_str()).collect()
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
    let (mut all, mut spaces, mut space_style) = (Vec::new(), 0, StyleRole::Text);
    for (style, text) in spans {
        for (index, word) in text.split([' ', '\t', '\r', '\n']).enumerate() {
            if index > 0 {
                (spaces, space_style) = (spaces + 1, *style);
            }
            let parts = fragments(word, room).into_iter().filter(|it| !it.is_empty());
            for (index, text) in parts.enumerate() {
                // A unit stays with its number, and punctuation with the word before it.
                let may_start_row = index > 0 || spaces > 0 && !is_unit(word);
                let spaces_before = std::mem::take(&mut spaces);
                all.push(Piece { style: *style, text, spaces_before, space_style, may_start_row });
            }
        }
    }
    all
}

fn wrap_words(all: &[Piece<'_>], hang: usize, width: usize) -> Vec<Spans> {
    let measure = |group: &&[Piece<'_>]| {
        let whole: usize = group.iter().map(|it| it.spaces_before + it.text.width()).sum();
        (group[0].spaces_before, whole - group[0].spaces_before)
    };
    let groups = all
        .chunk_by(|_, next| !next.may_start_row)
        .flat_map(|group| group.chunks(if measure(&group).1 > width { 1 } else { group.len() }));
    let lead = all.first().map_or(0, |it| it.spaces_before);
    let mut rows = Vec::new();
    for groups in wrap_pieces(groups, measure, width, (lead, hang)) {
        let room = width.saturating_sub(measure(&groups[0]).1);
        let (indent, mut row) = (room.min(if rows.is_empty() { lead } else { hang }), Spans::new());
        for piece in groups.into_iter().flatten() {
            let spaces = " ".repeat(if row.is_empty() { indent } else { piece.spaces_before });
            let style = if row.is_empty() && !rows.is_empty() {
                StyleRole::Text
            } else {
                piece.space_style
            };
            row.extend([(style, spaces), (piece.style, piece.text.to_owned())]);
        }
        rows.push(row);
    }
    rows
}

/// Wraps `spans` into rows of `width` columns. Those after the first are indented by `hang`, or by
/// less if a word needs the room.
pub(crate) fn wrap(spans: &[(StyleRole, String)], hang: usize, width: usize) -> Vec<Spans> {
    wrap_words(&pieces(spans, width), hang, width)
}

/// Like `wrap`, for text from a file, whose own spacing does not count.
pub(crate) fn reflow(spans: &[(StyleRole, String)], hang: usize, width: u16) -> Vec<Spans> {
    let mut all = pieces(spans, width.into());
    for (index, piece) in all.iter_mut().enumerate() {
        piece.spaces_before = usize::from(index > 0 && piece.spaces_before > 0);
        piece.space_style = StyleRole::Text;
    }
    wrap_words(&all, hang, width.into())
}

/// Wraps text of one style after `label`, with later rows indented as far as the first.
pub(crate) fn hanging(mut label: Spans, style: StyleRole, text: &str, room: usize) -> Vec<Spans> {
    let indent = width(&label);
    let row = |line| {
        let mut row = std::mem::replace(&mut label, vec![(StyleRole::Text, " ".repeat(indent))]);
        row.push((style, line));
        row
    };
    wrapped(text, room.saturating_sub(indent)).into_iter().map(row).collect()
}

/// Wraps text of one style. Empty text has no rows.
pub(crate) fn paragraph(style: StyleRole, text: &str, width: usize) -> Vec<Spans> {
    let rows = wrapped(text, width).into_iter().filter(|row| !row.is_empty());
    rows.map(|row| vec![(style, row)]).collect()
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
    area.rows().zip(rows).for_each(|(at, row)| row.draw_on(at, target));
    split_top(area, rows.len() as u16).1
}
