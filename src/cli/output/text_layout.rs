//! Text layout for command output: wrapping, columns and percentages.
//!
//! Wrapping has three steps. The text is cut at spaces into *chunks*, which keep `250 ms` or short
//! quoted code together. Each chunk becomes one *piece*, or several if it is wider than a line. The
//! pieces then fill the lines.

use std::fmt::Write;

use faultlab_lab::text::typography::is_unit;
use unicode_width::UnicodeWidthStr;

use super::table::{Align, Table};
use crate::tui::widgets::paragraphs::wrap_pieces;
use crate::tui::widgets::split_long_words::fragments;

/// The maximum width of a line of output, in columns.
pub(crate) const WIDTH: usize = 100;
/// A wider column of a table is taken to hold sentences.
const FIGURES_WIDTH_MAX: usize = 40;

/// Part of a line that is never split.
struct Piece<'a> {
    /// The space before the piece. Empty if the piece continues a word.
    space: &'static str,
    text: &'a str,
}

/// Wraps `text` after `prefix`, and indents the following lines to the width of the prefix.
pub(crate) fn wrap_hanging(prefix: &str, text: &str) -> String {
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
pub(crate) fn paragraph(text: &str) -> String {
    wrap_hanging("", text)
}

/// Wraps each line that is too long, and indents its continuation by `indent` more columns.
pub(crate) fn wrap_long_lines(text: &str, indent: usize) -> String {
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
pub(crate) fn definitions(indent: usize, rows: &[(impl AsRef<str>, impl AsRef<str>)]) -> String {
    let rows: Vec<[&str; 2]> =
        rows.iter().map(|(term, description)| [term.as_ref(), description.as_ref()]).collect();
    Table { indent, ..Table::new(&[Align::Left, Align::Wrapped]) }.text(&rows)
}

/// Lays out `columns` as a table, the first aligned left and the others right. If the last column
/// is too wide for figures, it is aligned left and wrapped. Otherwise, columns that exceed `WIDTH`
/// continue in another table, which repeats the first column and omits blank rows.
pub(crate) fn table(columns: &[Vec<String>]) -> String {
    let [labels, .., last] = columns else { return String::new() };
    let rows: Vec<Vec<&str>> = (0..labels.len())
        .map(|row| columns.iter().map(|column| column[row].as_str()).collect())
        .collect();

    let mut align = vec![Align::Right; columns.len()];
    align[0] = Align::Left;
    if last.iter().any(|cell| cell.width() > FIGURES_WIDTH_MAX) {
        align[columns.len() - 1] = Align::Wrapped;
        return Table::new(&align).text(&rows);
    }
    Table::new(&align).split(&rows, 1).join("\n")
}

/// Returns `part` as a rounded percentage of `whole`. Never rounds up to 100.
pub(crate) fn percent(part: u64, whole: u64) -> u64 {
    // Adding half of the divisor rounds to the nearest integer.
    let rounded = (part * 100 + whole / 2) / whole.max(1);
    if part < whole { rounded.min(99) } else { rounded }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_pads_by_display_width_and_wraps_a_last_column_of_sentences() {
        let sentence = "word ".repeat(20);
        let columns = [["name", "李明"], ["n", "12"], ["result", sentence.trim_end()]];
        let text = table(&columns.map(|column| column.map(str::to_owned).to_vec()));
        let first_line = "word ".repeat(18);
        let expected =
            format!("name   n  result\n李明  12  {}\n          word word\n", first_line.trim_end());
        assert_eq!(text, expected);
    }
}
