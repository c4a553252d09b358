//! Text layout for command output: wrapping, columns and percentages.

use std::fmt::Write;

use unicode_width::UnicodeWidthStr;

use crate::lab::text::typography::is_unit;
use crate::tui::widgets::paragraphs::wrap_pieces;
use crate::tui::widgets::split_long_words::fragments;
pub(crate) use crate::tui::widgets::styled_row::padded;

/// The maximum width of a line of output, in columns.
pub const WIDTH: usize = 100;

/// Wraps `text` after `prefix`, and indents the following lines to the width of the prefix.
pub fn wrap_hanging(prefix: &str, text: &str) -> String {
    wrap(prefix, prefix.width(), text)
}

fn wrap(prefix: &str, indent: usize, text: &str) -> String {
    let (words, room) = (unbreakable_chunks(text), WIDTH.saturating_sub(indent));
    let pieces = words.iter().map(|word| {
        // Split a word that is wider than the line only if it is non-ASCII and has no slash. A
        // replay token, URL or path thus stays whole, so that it can be copied.
        let is_split = word.width() > room && !word.is_ascii() && !word.contains(['/', '\\']);
        if is_split { fragments(word, room) } else { vec![word.as_str()] }
    });
    let pieces =
        pieces.flat_map(|word| std::iter::once(" ").chain(std::iter::repeat("")).zip(word));
    let rows =
        wrap_pieces(pieces, |it| (it.0.len(), it.1.width()), WIDTH, (prefix.width(), indent));
    let join = |row: &Vec<(&str, &str)>| {
        let text: String = row.iter().flat_map(|(space, piece)| [*space, piece]).skip(1).collect();
        text.trim_end().to_owned()
    };
    let rows: Vec<String> = rows.iter().map(join).collect();
    format!("{prefix}{}", rows.join(&format!("\n{:indent$}", ""))).trim_end().to_owned() + "\n"
}

/// Splits a text at spaces, except between a number and its unit or in short `quoted code`.
fn unbreakable_chunks(text: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    for word in text.split(' ') {
        let continues = |last: &&mut String| {
            last.len() < WIDTH / 3 && (is_unit(word) || last.matches('`').count() % 2 == 1)
        };
        match words.last_mut().filter(continues) {
            Some(last) => *last = format!("{last} {word}"),
            None => words.push(word.to_owned()),
        }
    }
    words
}

/// Wraps a paragraph to `WIDTH` columns.
pub fn paragraph(text: &str) -> String {
    wrap_hanging("", text)
}

/// Wraps each line that is too long, and indents its continuation by `indent` more columns.
pub fn wrap_long_lines(text: &str, indent: usize) -> String {
    let fit_line = |line: &str| {
        if line.width() <= WIDTH {
            return format!("{line}\n");
        }
        let own = line.len() - line.trim_start_matches(' ').len();
        wrap(&line[..own], own + indent, &line[own..])
    };
    text.lines().map(fit_line).collect()
}

/// Lays out terms and their descriptions in two columns, and wraps the descriptions.
pub fn definitions(indent: usize, rows: &[(impl AsRef<str>, impl AsRef<str>)]) -> String {
    let width = rows.iter().map(|(term, _)| term.as_ref().width()).max().unwrap_or(0);
    let row = |(term, text): (&str, &str)| {
        wrap_hanging(&format!("{:indent$}{}  ", "", padded(term, width)), text)
    };
    rows.iter().map(|(term, text)| row((term.as_ref(), text.as_ref()))).collect()
}

/// Lays out `columns` as a table, the first aligned left and the others right. Columns that exceed
/// `WIDTH` continue in another table, which repeats the first column and omits blank rows.
pub fn table(columns: &[Vec<String>]) -> String {
    let width = |column: &[String]| column.iter().map(|cell| cell.width()).max().unwrap_or(0);
    let Some((labels, mut rest)) = columns.split_first() else { return String::new() };
    let mut tables = Vec::new();
    while !rest.is_empty() {
        let mut used = width(labels);
        let fitting = rest.iter().take_while(|column| {
            used += 2 + width(column);
            used <= WIDTH
        });
        let these;
        (these, rest) = rest.split_at(fitting.count().max(1));
        let widths: Vec<usize> = these.iter().map(|column| width(column)).collect();
        let (mut text, label_width) = (String::new(), width(labels));
        for (row, label) in labels.iter().enumerate() {
            let cell = |(column, width): (&Vec<String>, &usize)| {
                " ".repeat(2 + width - column[row].width()) + &column[row]
            };
            let cells: String = these.iter().zip(&widths).map(cell).collect();
            if !cells.trim().is_empty() {
                let _ = writeln!(text, "{}{}", padded(label, label_width), cells.trim_end());
            }
        }
        tables.push(text);
    }
    tables.join("\n")
}

/// Returns `part` as a rounded percentage of `whole`. Never rounds up to 100.
pub fn percent(part: u64, whole: u64) -> u64 {
    let rounded = (part * 100 + whole / 2) / whole.max(1);
    if part < whole { rounded.min(99) } else { rounded }
}
