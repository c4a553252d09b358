//! Text layout for command output: wrapping, columns and percentages.
//!
//! Wrapping has three steps. The text is cut at spaces into *chunks*, which keep `250 ms` or short
//! quoted code together. Each chunk becomes one *piece*, or several if it is wider than a line. The
//! pieces then fill the lines.

use std::fmt::Write;

use unicode_width::UnicodeWidthStr;

use crate::lab::text::typography::is_unit;
use crate::tui::widgets::paragraphs::wrap_pieces;
use crate::tui::widgets::split_long_words::fragments;
pub(crate) use crate::tui::widgets::styled_row::padded;

/// The maximum width of a line of output, in columns.
pub const WIDTH: usize = 100;
/// The space between the columns of a table.
const COLUMN_GAP: usize = 2;

/// Part of a line that is never split.
struct Piece<'a> {
    /// The space before the piece. Empty if the piece continues a word.
    space: &'static str,
    text: &'a str,
}

/// Wraps `text` after `prefix`, and indents the following lines to the width of the prefix.
pub fn wrap_hanging(prefix: &str, text: &str) -> String {
    wrap(prefix, prefix.width(), text)
}

/// Wraps `text` after `prefix`, and indents the following lines by `indent` columns.
fn wrap(prefix: &str, indent: usize, text: &str) -> String {
    let chunks = unbreakable_chunks(text);
    let pieces = split_into_pieces(&chunks, WIDTH.saturating_sub(indent));
    let measure = |piece: &Piece| (piece.space.len(), piece.text.width());
    let rows = wrap_pieces(pieces.into_iter(), measure, WIDTH, (prefix.width(), indent));

    let line_break = format!("\n{:indent$}", "");
    let lines: Vec<String> = rows.iter().map(|row| join_pieces(row)).collect();
    let wrapped = format!("{prefix}{}", lines.join(&line_break));
    format!("{}\n", wrapped.trim_end())
}

/// Splits a text at spaces, except between a number and its unit or in short `quoted code`.
fn unbreakable_chunks(text: &str) -> Vec<String> {
    let mut chunks: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match chunks.last_mut() {
            Some(chunk) if continues_chunk(chunk, word) => {
                chunk.push(' ');
                chunk.push_str(word);
            }
            _ => chunks.push(word.to_owned()),
        }
    }
    chunks
}

/// Returns whether `word` must stay on the same line as `chunk`. A chunk stops growing at a third
/// of a line, so long quoted code can still be wrapped.
fn continues_chunk(chunk: &str, word: &str) -> bool {
    let is_short = chunk.len() < WIDTH / 3;
    let has_open_quote = chunk.matches('`').count() % 2 == 1;
    is_short && (is_unit(word) || has_open_quote)
}

/// Makes one piece of each word, or several if it is wider than `line_width` and may be split.
fn split_into_pieces(words: &[String], line_width: usize) -> Vec<Piece<'_>> {
    let mut pieces = Vec::new();
    for word in words {
        // Split a word only if it is non-ASCII and has no slash. A replay token, URL or path thus
        // stays whole, so that it can be copied.
        let may_split = !word.is_ascii() && !word.contains(['/', '\\']);
        if may_split && word.width() > line_width {
            for (index, text) in fragments(word, line_width).into_iter().enumerate() {
                pieces.push(Piece { space: if index == 0 { " " } else { "" }, text });
            }
        } else {
            pieces.push(Piece { space: " ", text: word });
        }
    }
    pieces
}

fn join_pieces(row: &[Piece]) -> String {
    let mut line = String::new();
    for (index, piece) in row.iter().enumerate() {
        if index > 0 {
            line += piece.space;
        }
        line += piece.text;
    }
    line.trim_end().to_owned()
}

/// Wraps a paragraph to `WIDTH` columns.
pub fn paragraph(text: &str) -> String {
    wrap_hanging("", text)
}

/// Wraps each line that is too long, and indents its continuation by `indent` more columns.
pub fn wrap_long_lines(text: &str, indent: usize) -> String {
    let mut wrapped = String::new();
    for line in text.lines() {
        if line.width() <= WIDTH {
            let _ = writeln!(wrapped, "{line}");
        } else {
            let content = line.trim_start_matches(' ');
            let margin = &line[..line.len() - content.len()];
            wrapped += &wrap(margin, margin.len() + indent, content);
        }
    }
    wrapped
}

/// Lays out terms and their descriptions in two columns, and wraps the descriptions.
pub fn definitions(indent: usize, rows: &[(impl AsRef<str>, impl AsRef<str>)]) -> String {
    let width = rows.iter().map(|(term, _)| term.as_ref().width()).max().unwrap_or(0);
    let mut text = String::new();
    for (term, description) in rows {
        let prefix = format!("{:indent$}{}  ", "", padded(term.as_ref(), width));
        text += &wrap_hanging(&prefix, description.as_ref());
    }
    text
}

/// Lays out `columns` as a table, the first aligned left and the others right. Columns that exceed
/// `WIDTH` continue in another table, which repeats the first column and omits blank rows.
pub fn table(columns: &[Vec<String>]) -> String {
    let Some((labels, mut remaining)) = columns.split_first() else { return String::new() };
    let mut tables = Vec::new();
    while !remaining.is_empty() {
        // Take at least one column, even if it is too wide, so that the loop ends.
        let count = count_fitting_columns(labels, remaining).max(1);
        tables.push(single_table(labels, &remaining[..count]));
        remaining = &remaining[count..];
    }
    tables.join("\n")
}

/// Returns how many of `columns` fit beside the labels.
fn count_fitting_columns(labels: &[String], columns: &[Vec<String>]) -> usize {
    let mut width = column_width(labels);
    for (index, column) in columns.iter().enumerate() {
        width += COLUMN_GAP + column_width(column);
        if width > WIDTH {
            return index;
        }
    }
    columns.len()
}

fn single_table(labels: &[String], columns: &[Vec<String>]) -> String {
    let label_width = column_width(labels);
    let widths: Vec<usize> = columns.iter().map(|column| column_width(column)).collect();

    let mut text = String::new();
    for (row, label) in labels.iter().enumerate() {
        let mut cells = String::new();
        for (column, width) in columns.iter().zip(&widths) {
            let cell = &column[row];
            cells += &" ".repeat(COLUMN_GAP + width - cell.width());
            cells += cell;
        }
        if !cells.trim().is_empty() {
            let _ = writeln!(text, "{}{}", padded(label, label_width), cells.trim_end());
        }
    }
    text
}

fn column_width(column: &[String]) -> usize {
    column.iter().map(|cell| cell.width()).max().unwrap_or(0)
}

/// Returns `part` as a rounded percentage of `whole`. Never rounds up to 100.
pub fn percent(part: u64, whole: u64) -> u64 {
    // Adding half of the divisor rounds to the nearest integer.
    let rounded = (part * 100 + whole / 2) / whole.max(1);
    if part < whole { rounded.min(99) } else { rounded }
}
