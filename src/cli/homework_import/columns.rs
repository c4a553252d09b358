//! Finds the columns of a list that have the students' names and tokens. If that is ambiguous, the
//! error names the candidates, and the option that settles it.

use faultlab_support::english;
use itertools::Itertools;

use super::headings::Heading;
use super::rows::{Row, Table, is_same_heading};
use super::{ChosenColumns, Student, Work, tokens};

/// The columns that a list is read from.
pub(super) struct Columns {
    /// The parts of a student's name, from left to right.
    pub name: Vec<usize>,
    /// What comes between those parts.
    name_joiner: &'static str,
    /// The columns that tell namesakes apart, of which a row's first with a value counts.
    ids: Vec<usize>,
    pub tokens: Vec<usize>,
}

impl Columns {
    pub(crate) fn of(table: &Table, chosen: &ChosenColumns) -> Result<Columns, String> {
        let find_all = |wanted: &[String]| -> Result<Vec<usize>, String> {
            wanted.iter().map(|wanted| find(table, wanted)).collect()
        };
        let tokens = token_columns(table, find_all(&chosen.token_column)?)?;
        let ids = id_columns(table);
        let mut name = find_all(&chosen.name_column)?;
        if name.is_empty() {
            name = name_columns(table, &tokens, &ids)?;
        }
        let starts_with_last_name = heading(table, name[0]) == Some(Heading::LastName);
        let name_joiner = if starts_with_last_name { ", " } else { " " };
        let ids = ids.into_iter().filter(|id| !name.contains(id) && !tokens.contains(id)).collect();
        Ok(Columns { name, name_joiner, ids, tokens })
    }

    /// Returns the student whom a row names, by their ID if the name is missing.
    pub(crate) fn student(&self, row: &Row) -> Option<Student> {
        let values = |columns: &[usize]| -> Vec<String> {
            let cells = columns.iter().map(|column| row.cell(*column).split_whitespace().join(" "));
            // Microsoft Forms has this word in place of an address that it has not collected.
            cells.filter(|cell| !cell.is_empty() && cell != "anonymous").collect()
        };
        let name = values(&self.name).join(self.name_joiner);
        let id = values(&self.ids).into_iter().next().unwrap_or_default();
        let name = if name.is_empty() { id.clone() } else { name };
        (!name.is_empty()).then_some(Student { name, id })
    }

    pub(crate) fn works(&self, row: &Row) -> Vec<Work> {
        // The word keeps a damaged token from being continued by the next cell.
        let text = self.tokens.iter().map(|column| row.cell(*column)).join(" and ");
        let found = tokens::distinct(&text);
        if found.is_empty() && tokens::has_remains(&text) {
            let why = "the token's start is missing or changed; expected an exact copy";
            return vec![Work::Unreadable(why.to_owned())];
        }
        found.into_iter().map(Work::Token).collect()
    }
}

/// Finds a column by its number, counting from 1, or else by its heading.
fn find(table: &Table, wanted: &str) -> Result<usize, String> {
    let width = table.width();
    if let Ok(number) = wanted.parse::<usize>()
        && (1..=width).contains(&number)
    {
        return Ok(number - 1);
    }
    let headings = table.header.iter().flat_map(|header| &header.cells);
    let matching: Vec<usize> = headings.positions(|cell| is_same_heading(cell, wanted)).collect();
    match matching[..] {
        [column] => Ok(column),
        [] => Err(format!(
            "there is no column `{wanted}`; expected a heading, or a number from 1 to {width}"
        )),
        _ => Err(format!(
            "`{wanted}` is the heading of {}; expected a number",
            describe(table, &matching)
        )),
    }
}

fn heading(table: &Table, column: usize) -> Option<Heading> {
    Heading::of(table.header.as_ref()?.cell(column))
}

/// Lists the columns that have a value in some row.
fn used_columns(table: &Table) -> impl Iterator<Item = usize> {
    (0..table.width()).filter(|column| table.rows.iter().any(|row| !row.cell(*column).is_empty()))
}

fn columns_with(table: &Table, wanted: Heading) -> Vec<usize> {
    used_columns(table).filter(|column| heading(table, *column) == Some(wanted)).collect()
}

/// Returns each row's cell in the first column with this heading, or an empty one.
pub(super) fn cells(table: &Table, wanted: Heading) -> Vec<&str> {
    let column = columns_with(table, wanted).first().copied();
    table.rows.iter().map(|row| column.map_or("", |column| row.cell(column))).collect()
}

fn token_columns(table: &Table, chosen: Vec<usize>) -> Result<Vec<usize>, String> {
    let has_token =
        |column: &usize| table.rows.iter().any(|row| !tokens::find(row.cell(*column)).is_empty());
    let found: Vec<usize> = (0..table.width()).filter(has_token).collect();
    if found.is_empty() {
        return Err("only the header has a replay token; expected one per student".to_owned());
    }
    let with_tokens = describe(table, &found);
    if chosen.is_empty() && found.len() > 1 {
        return Err(format!(
            "there are tokens in {with_tokens}; name the students' own with --token-column"
        ));
    }
    if chosen.is_empty() {
        return Ok(found);
    }
    if !chosen.iter().any(has_token) {
        let chosen = describe(table, &chosen);
        return Err(format!(
            "there is no replay token in {chosen}; the tokens are in {with_tokens}"
        ));
    }
    Ok(chosen)
}

fn id_columns(table: &Table) -> Vec<usize> {
    let Some(header) = &table.header else { return Vec::new() };
    let mut ids = columns_with(table, Heading::Id);
    if heading(table, 1) == Some(Heading::StartTime) {
        ids.retain(|column| *column != 0);
    }
    // Another column, such as `Vorname`, may have the rest of the name.
    let has_other_name = |column: &usize| {
        heading(table, *column).is_none() && header.cell(*column).to_lowercase().ends_with("name")
    };
    ids.extend(used_columns(table).filter(has_other_name));
    ids
}

fn name_columns(table: &Table, tokens: &[usize], ids: &[usize]) -> Result<Vec<usize>, String> {
    let first = columns_with(table, Heading::FirstName);
    let last = columns_with(table, Heading::LastName);
    let whole = columns_with(table, Heading::Name);
    let others: Vec<usize> =
        used_columns(table).filter(|column| !tokens.contains(column)).collect();
    let known_id = ids.iter().find(|id| heading(table, **id) == Some(Heading::Id));
    let agree = |row: &Row| whole.iter().map(|column| row.cell(*column)).all_equal();

    let candidates = match (&first[..], &last[..], &whole[..]) {
        ([first], [last], _) => return Ok(vec![*first.min(last), *first.max(last)]),
        // `Name` beside one part of a name is the other part, or all of it.
        ([_], [], [_]) | ([], [_], [_]) => [first, last, whole].concat(),
        ([], [], [name, ..]) if table.rows.iter().all(agree) => return Ok(vec![*name]),
        ([part], [], []) | ([], [part], []) => return Ok(vec![*part]),
        ([], [], []) => match (known_id, &others[..]) {
            (Some(column), _) => return Ok(vec![*column]),
            (None, [column]) if heading(table, *column).is_none() => return Ok(vec![*column]),
            // The list has only tokens, so each is named after its line.
            (None, []) => return Ok(vec![table.width()]),
            (None, _) => others,
        },
        _ => [first, last, whole].concat(),
    };
    Err(format!(
        "the students' names could be in {}; name their column with --name-column",
        describe(table, &candidates.into_iter().sorted().collect_vec())
    ))
}

/// Names columns for the teacher: `column 2 (Name)`.
pub(super) fn describe(table: &Table, columns: &[usize]) -> String {
    const HEADING_BYTES_MAX: usize = 30;
    let describe_one = |column: &usize| {
        let number = column + 1;
        let heading = table.header.as_ref().map_or("", |header| header.cell(*column));
        let start = &heading[..heading.floor_char_boundary(HEADING_BYTES_MAX)];
        match start.len() {
            0 => format!("column {number}"),
            length if length < heading.len() => format!("column {number} ({start}…)"),
            _ => format!("column {number} ({heading})"),
        }
    };
    english::list(columns.iter().map(describe_one), "and")
}
