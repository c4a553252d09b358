//! Finds the columns that the teacher named on the command line, and discards the replay tokens
//! that are not submissions, such as an example in a heading.
//!
//! A *replay token* is the long word that a student hands in. In the text of a cell, `TOKEN_MARK`
//! has replaced each token, and `Row::tokens` lists them.

use super::extract_replay_tokens::TOKEN_MARK;
use super::split_rows::Row;
use super::spreadsheet_header_words::is_heading;
use super::{SubmissionList, name_detection};
use crate::english;

/// A column that the teacher named.
pub(super) struct ChosenColumn {
    pub index: usize,
    /// The index of the row that has its heading, unless it was named by number.
    pub header_row: Option<usize>,
}

/// Finds a column by its number, counting from 1, or else by its heading.
pub(super) fn find(rows: &[Row], wanted: &str) -> Result<ChosenColumn, String> {
    let width = rows.iter().map(|row| row.cells.len()).max().unwrap_or(0);
    if let Ok(number) = wanted.parse::<usize>()
        && (1..=width).contains(&number)
    {
        return Ok(ChosenColumn { index: number - 1, header_row: None });
    }

    let heading = normalize(wanted);
    for (row_index, row) in rows.iter().enumerate() {
        if let Some(index) = row.cells.iter().position(|cell| normalize(cell) == heading) {
            return Ok(ChosenColumn { index, header_row: Some(row_index) });
        }
    }
    Err(format!("there is no column `{wanted}`; expected a heading, or a number from 1 to {width}"))
}

fn normalize(heading: &str) -> String {
    name_detection::trim(heading).to_lowercase()
}

/// Names columns for the teacher: `column 2 (Name)`.
pub(super) fn describe(columns: impl IntoIterator<Item = usize>, header: Option<&Row>) -> String {
    let names: Vec<String> =
        columns.into_iter().map(|column| describe_one(column, header)).collect();
    if names.is_empty() { "no column".to_owned() } else { english::list(names, "and") }
}

fn describe_one(column: usize, header: Option<&Row>) -> String {
    let number = column + 1;
    match header.map(|row| row.cell(column)) {
        None | Some("") => format!("column {number}"),
        Some(heading) => format!("column {number} ({})", heading.replace(TOKEN_MARK, "…")),
    }
}

/// Discards the tokens outside the chosen column, and examples in a heading or in a question that
/// every row repeats.
pub(super) fn discard_other_tokens(
    rows: &mut [Row],
    token_column: Option<&str>,
    list: &mut SubmissionList,
) -> Result<(), String> {
    let chosen = token_column.map(|wanted| find_token_column(rows, wanted)).transpose()?;

    // Only the first row with several values is considered as the header.
    if let Some(first) = rows.iter_mut().find(|row| row.non_empty_cells().count() > 1)
        && is_header_with_example(first)
    {
        list.notes.push(format!("the token in the header on line {} is not graded", first.line));
        first.tokens.clear();
    }

    if let Some(column) = chosen {
        for row in rows {
            row.tokens.retain(|token| token.cell == column);
        }
    } else if let Some(column) = repeated_question_column(rows) {
        list.notes.push(format!("column {} repeats a question, and is not graded", column + 1));
        for row in rows {
            row.tokens.retain(|token| token.cell != column);
        }
    }
    Ok(())
}

/// Like `find`, but fails if the column has no replay token.
fn find_token_column(rows: &[Row], wanted: &str) -> Result<usize, String> {
    let column = find(rows, wanted)?.index;
    let token_columns: Vec<usize> =
        rows.iter().flat_map(|row| &row.tokens).map(|token| token.cell).collect();
    if token_columns.contains(&column) {
        return Ok(column);
    }
    let example = token_columns.iter().min().map_or(0, |first| first + 1);
    Err(format!(
        "column {} has no replay token; expected one that has, such as {example}",
        column + 1
    ))
}

/// Returns whether the row has a known heading, and also a token inside a sentence.
fn is_header_with_example(row: &Row) -> bool {
    let has_heading =
        row.non_empty_cells().any(|cell| !cell.contains(TOKEN_MARK) && is_heading(cell));
    has_heading && row.tokens.iter().any(|token| is_sentence(row.cell(token.cell)))
}

/// Finds a column in which a sentence quotes a token that every submission has.
fn repeated_question_column(rows: &[Row]) -> Option<usize> {
    let submissions: Vec<&Row> = rows.iter().filter(|row| !row.tokens.is_empty()).collect();
    if submissions.len() < 2 {
        return None;
    }
    // Require a row with a second token. Without one, the repeated token could be an answer that
    // every student copied.
    let sample = submissions.iter().find(|row| row.tokens.len() > 1)?;
    let example = sample.tokens.iter().find(|token| {
        is_sentence(sample.cell(token.cell))
            && submissions.iter().all(|row| row.has_token(&token.text))
    })?;
    Some(example.cell)
}

/// Returns whether a cell has at least three words.
fn is_sentence(cell: &str) -> bool {
    cell.split_whitespace().count() > 2
}
