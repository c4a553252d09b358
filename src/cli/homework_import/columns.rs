//! Finds the columns that the teacher named, and discards the tokens that are no submissions.

use super::SubmissionList;
use super::extract_replay_tokens::TOKEN_MARK;
use super::split_rows::Row;
use super::spreadsheet_header_words::classify_heading;
use crate::english;

/// Returns the row of the heading `wanted`, and the index of its column. A number is a
/// position, unless only a heading can be meant.
pub(super) fn find(rows: &[Row], wanted: &str) -> Result<(Option<usize>, usize), String> {
    let width = rows.iter().map(|row| row.cells.len()).max().unwrap_or(0);
    let plain = |text: &str| super::name_detection::trim(text).to_lowercase();
    let by_heading = || {
        rows.iter().enumerate().find_map(|(index, row)| {
            Some((Some(index), row.cells.iter().position(|cell| plain(cell) == plain(wanted))?))
        })
    };
    let number = wanted.parse::<usize>().ok().filter(|it| (1..=width).contains(it));
    let found = number.map(|it| (None, it - 1)).or_else(by_heading);
    found.ok_or_else(|| {
        format!("there is no column `{wanted}`; expected a heading, or a number from 1 to {width}")
    })
}

/// Names columns for the teacher: `column 2 (Name)`.
pub(super) fn describe(columns: impl IntoIterator<Item = usize>, header: Option<&Row>) -> String {
    let name = |column: usize| match header.map(|row| row.cell(column)) {
        None | Some("") => format!("column {}", column + 1),
        Some(heading) => format!("column {} ({})", column + 1, heading.replace(TOKEN_MARK, "…")),
    };
    let names: Vec<String> = columns.into_iter().map(name).collect();
    if names.is_empty() { "no column".to_owned() } else { english::list(names, "and") }
}

/// Discards the tokens outside the chosen column, and examples in a heading or in a question that
/// every row repeats.
pub(super) fn discard_other_tokens(
    rows: &mut [Row],
    chosen: Option<&str>,
    list: &mut SubmissionList,
) -> Result<(), String> {
    let chosen = chosen.map(|wanted| find(rows, wanted)).transpose()?.map(|it| it.1);
    if let Some(cell) =
        chosen.filter(|cell| rows.iter().flat_map(|row| &row.tokens).all(|it| it.cell != *cell))
    {
        let first =
            rows.iter().flat_map(|row| &row.tokens).map(|it| it.cell + 1).min().unwrap_or_default();
        return Err(format!(
            "column {} has no replay token; expected one that has, such as {first}",
            cell + 1
        ));
    }
    let is_sentence = |row: &Row, cell: usize| row.cell(cell).split_whitespace().count() > 2;
    if let Some(first) = rows.iter_mut().find(|row| row.non_empty_cells().count() > 1) {
        let mut others = first.non_empty_cells().filter(|cell| !cell.contains(TOKEN_MARK));
        let has_heading = others.any(|cell| classify_heading(cell).is_some());
        drop(others);
        if has_heading && first.tokens.iter().any(|it| is_sentence(first, it.cell)) {
            list.notes
                .push(format!("the token in the header on line {} is not graded", first.line));
            first.tokens.clear();
        }
    }
    let with_tokens: Vec<&Row> = rows.iter().filter(|row| !row.tokens.is_empty()).collect();
    // A row with a second token shows that the repeated one is not a copied answer.
    let question = with_tokens
        .iter()
        .find(|row| row.tokens.len() > 1 && with_tokens.len() > 1)
        .and_then(|row| {
            let mut quoted = row.tokens.iter().filter(|it| is_sentence(row, it.cell));
            let repeated = quoted.find(|token| {
                with_tokens.iter().all(|row| row.tokens.iter().any(|it| it.text == token.text))
            });
            repeated.map(|token| token.cell)
        });
    if let Some(column) = question.filter(|_| chosen.is_none()) {
        list.notes.push(format!("column {} repeats a question, and is not graded", column + 1));
    }
    for row in rows {
        row.tokens.retain(|it| chosen.map_or(Some(it.cell) != question, |cell| cell == it.cell));
    }
    Ok(())
}
