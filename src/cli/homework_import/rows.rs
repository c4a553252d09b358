//! Splits a list into rows and cells.

use super::headings::Heading;
use super::tokens::{self, Joined};

/// What separates the cells of CSV and of a Markdown table. A comma comes last, because it also
/// occurs in the names and numbers of the others.
const SEPARATORS: [u8; 4] = [b'\t', MARKDOWN, b';', b','];
const MARKDOWN: u8 = b'|';

/// A row that is not empty.
#[derive(Clone, Debug)]
pub(super) struct Row {
    /// The number of its first line in the file.
    pub line: usize,
    pub cells: Vec<String>,
}

impl Row {
    pub(crate) fn cell(&self, column: usize) -> &str {
        self.cells.get(column).map_or("", String::as_str)
    }

    pub(crate) fn has_token(&self) -> bool {
        self.cells.iter().any(|cell| !tokens::find(cell).is_empty())
    }
}

/// The rows of a list, in one of the ways to split it.
pub(super) struct Table {
    /// Titles and other text around the table.
    pub outside: Vec<Row>,
    pub header: Option<Row>,
    pub rows: Vec<Row>,
}

impl Table {
    /// Splits a list at the separator that gives it a header. Failing that, takes the one that puts
    /// every token in a cell of its own. `chosen` are the headings that the teacher has named.
    ///
    /// Returns `None` if the list is no table, and fails if it is one with unmatched quotes.
    pub(crate) fn of(list: &Joined, chosen: &[&str]) -> Result<Option<Table>, String> {
        let splits = SEPARATORS.map(|separator| split(list, separator));
        for ((rows, flaw), separator) in splits.iter().zip(SEPARATORS) {
            let Some(index) = header_index(rows, chosen) else { continue };
            flaw.clone()?;
            let is_text =
                |row: &Row| separator == MARKDOWN && row.cells.len() == 1 && !row.has_token();
            let (text, below): (Vec<_>, _) = rows[index + 1..].iter().cloned().partition(is_text);
            let outside = [&rows[..index], &text].concat();
            return Ok(Some(Table { outside, header: Some(rows[index].clone()), rows: below }));
        }
        for (rows, flaw) in splits {
            if rows.iter().filter(|row| row.has_token()).all(has_tokens_in_own_cells) {
                flaw?;
                return Ok(Some(Table { outside: Vec::new(), header: None, rows }));
            }
        }
        Ok(None)
    }

    pub(crate) fn width(&self) -> usize {
        self.header.iter().chain(&self.rows).map(|row| row.cells.len()).max().unwrap_or(0)
    }
}

/// Finds the header: the last row above the first submission that has a heading for students, or
/// else a first row with one for tokens. A header may quote a token as an example.
fn header_index(rows: &[Row], chosen: &[&str]) -> Option<usize> {
    let first_token = rows.iter().position(Row::has_token)?;
    let has_heading = |row: &Row, counts: fn(Heading) -> bool| {
        let is_heading = |cell: &String| {
            Heading::of(cell).is_some_and(counts)
                || chosen.iter().any(|heading| is_same_heading(cell, heading))
        };
        let is_submission = row.cells.iter().any(|cell| tokens::is_only_token(cell));
        row.cells.len() > 1 && !is_submission && row.cells.iter().any(is_heading)
    };
    rows[..=first_token]
        .iter()
        .rposition(|row| has_heading(row, Heading::identifies_student))
        .or_else(|| has_heading(&rows[0], |heading| heading == Heading::Token).then_some(0))
}

pub(super) fn is_same_heading(cell: &str, heading: &str) -> bool {
    cell.to_lowercase() == heading.trim().to_lowercase()
}

fn has_tokens_in_own_cells(row: &Row) -> bool {
    let mut with_token = row.cells.iter().filter(|cell| !tokens::find(cell).is_empty());
    row.cells.len() > 1 && with_token.all(|cell| tokens::is_only_token(cell))
}

/// Returns the rows, and an error if a quote is not closed where its cell ends.
fn split(list: &Joined, separator: u8) -> (Vec<Row>, Result<(), String>) {
    let is_markdown = separator == MARKDOWN;
    let text = &list.text;
    let mut reader = csv::ReaderBuilder::new()
        .delimiter(separator)
        .quoting(!is_markdown)
        .has_headers(false)
        .flexible(true)
        .from_reader(text.as_bytes());

    let mut rows = Vec::new();
    let mut flaw = Ok(());
    let mut record = csv::StringRecord::new();
    // Reading valid UTF-8 from memory, with rows of any length, cannot fail.
    while let Ok(true) = reader.read_record(&mut record) {
        let Some(start) = record.position() else { continue };
        let source = &text[start.byte() as usize..reader.position().byte() as usize];
        // A record starts at any empty lines before it.
        let empty_lines = source.len() - source.trim_start_matches('\n').len();
        let line = list.line_number(start.line() as usize - 1 + empty_lines);

        // The `csv` crate accepts a stray quote, and makes one cell of the rows that follow it.
        let is_intact = |cell: &str| {
            (!cell.contains('\n') && source.contains(cell))
                || source.contains(&format!("\"{}\"", cell.replace('"', "\"\"")))
        };
        if flaw.is_ok() && !record.iter().all(is_intact) {
            flaw = Err(format!("a quote on line {line} is not closed where its cell ends"));
        }

        let mut cells: Vec<String> = record.iter().map(|cell| tidy(cell, is_markdown)).collect();
        if is_markdown && source.trim_start().starts_with('|') {
            cells.remove(0);
            // `| Eve` is a row of the table, although it has one cell.
            cells.resize(cells.len().max(2), String::new());
        }
        if has_content(source) {
            rows.push(Row { line, cells });
        }
    }
    (rows, flaw)
}

/// Returns `false` for a line without a word, the fence of a Markdown code block, and the `sep=;`
/// that tells Excel the separator.
pub(super) fn has_content(line: &str) -> bool {
    let is_markup =
        ["```", "sep=", "\"sep="].iter().any(|start| line.trim_start().starts_with(start));
    line.contains(char::is_alphanumeric) && (!is_markup || !tokens::find(line).is_empty())
}

/// Removes the spaces around a cell's text, and the emphasis of Markdown.
fn tidy(cell: &str, is_markdown: bool) -> String {
    let cell = cell.trim();
    // The `csv` crate keeps the quotes of a cell that starts with a space.
    let cell = if is_markdown {
        cell.trim_matches(['*', '`'])
    } else {
        cell.strip_circumfix('"', '"').filter(|inner| !inner.contains('"')).unwrap_or(cell)
    };
    cell.to_owned()
}
