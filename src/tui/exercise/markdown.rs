//! Lays out the Markdown that exercises may use: paragraphs, lists, bold, italics and code.

use crate::tui::widgets::spans::{Spans, reflow};
use crate::tui::widgets::theme::StyleRole;

/// The delimiters of bold, italics and code, with the style of the text between them.
const DELIMITERS: [(&str, StyleRole); 3] =
    [("**", StyleRole::Title), ("*", StyleRole::Accent), ("`", StyleRole::Message)];

/// Wraps a text into rows, with a blank row between its paragraphs. Unmarked text gets `style`.
pub(super) fn rows(text: &str, style: StyleRole, width: u16) -> Vec<Spans> {
    let paragraphs: Vec<Vec<Spans>> =
        text.split("\n\n").map(|paragraph| paragraph_rows(paragraph, style, width)).collect();
    paragraphs.join(&Spans::new())
}

/// Wraps a paragraph. Each list item is one line and starts a new row. Other lines are joined.
fn paragraph_rows(paragraph: &str, style: StyleRole, width: u16) -> Vec<Spans> {
    let lines: Vec<&str> = paragraph.lines().collect();
    let chunks =
        lines.chunk_by(|line, next| list_item(line).is_none() && list_item(next).is_none());

    let mut rows = Vec::new();
    for chunk in chunks {
        if let Some(item) = list_item(chunk[0]) {
            let mut spans = vec![(StyleRole::Muted, "· ".to_owned())];
            spans.extend(inline(item, style));
            rows.extend(reflow(&spans, 2, width));
        } else {
            rows.extend(reflow(&inline(&chunk.join(" "), style), 0, width));
        }
    }
    rows
}

/// Returns the text after the bullet, if the line is a list item.
fn list_item(line: &str) -> Option<&str> {
    line.trim_start().strip_prefix("- ")
}

/// Splits a text at its bold, italics and code. Unmarked text gets `style`.
pub(super) fn inline(mut text: &str, style: StyleRole) -> Spans {
    let mut spans = Spans::new();
    while !text.is_empty() {
        let span = first_span(text, style);
        spans.push((span.style, span.text.to_owned()));
        text = span.remainder;
    }
    spans
}

/// The start of a text, up to its first change of style.
struct FirstSpan<'a> {
    style: StyleRole,
    /// The text of the span, without delimiters.
    text: &'a str,
    remainder: &'a str,
}

fn first_span(text: &str, plain_style: StyleRole) -> FirstSpan<'_> {
    for (delimiter, style) in DELIMITERS {
        if let Some(after_opening) = text.strip_prefix(delimiter)
            && let Some((inside, remainder)) = after_opening.split_once(delimiter)
            && !inside.is_empty()
        {
            return FirstSpan { style, text: inside, remainder };
        }
    }

    // Search after the first character, which may be a delimiter that is never closed.
    let start = text.chars().next().map_or(0, char::len_utf8);
    let end = text[start..].find(['*', '`']).map_or(text.len(), |offset| start + offset);
    FirstSpan { style: plain_style, text: &text[..end], remainder: &text[end..] }
}
