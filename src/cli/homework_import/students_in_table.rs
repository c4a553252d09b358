//! Finds the student on each row of a table of submissions.
//!
//! A row with a replay token is a submission. A row without one is a student who submitted nothing,
//! unless it looks like a header, a title or prose. `student_columns` decides which columns hold
//! the names, unless the teacher has chosen them.
//!
//! A *replay token* is the long word that a student hands in. In a cell, the placeholder
//! `TOKEN_MARK` has replaced it. The *typical rows* are the submissions with the most common number
//! of cells, and the table's layout is inferred from them.

use std::collections::BTreeSet;

use itertools::Itertools;

use super::columns::{self, ChosenColumn};
use super::extract_replay_tokens::TOKEN_MARK;
use super::split_rows::{Row, text_before_token};
use super::student_columns::{StudentColumns, is_identifying};
use super::{
    Submission, SubmissionList, decode_email_text, name_detection, spreadsheet_header_words,
};

/// A table of submissions, with its detected header and column layout.
struct Table<'a> {
    rows: &'a [Row],
    /// Index of the first row with a replay token.
    first_token_row: usize,
    /// Index of the header that applies to the current row.
    header_index: Option<usize>,
    /// Among the rows with a replay token, those whose cell count is the most common.
    typical_rows: Vec<&'a Row>,
    /// The columns that hold names and IDs, under the current header.
    layout: StudentColumns,
    /// Whether any student's name has a digit. If so, a number does not mark a row as a title.
    names_have_digits: bool,
    /// The name columns that the teacher chose, which replace every guess.
    chosen_columns: Vec<usize>,
}

/// A student's name and ID. Either may be empty.
struct Identity<'a> {
    name: String,
    id: &'a str,
}

/// Adds the students in a table to the list. Fails if the table has one student per column.
pub(super) fn add_students(
    rows: &[Row],
    name_columns: &[String],
    list: &mut SubmissionList,
) -> Result<(), String> {
    let chosen: Vec<ChosenColumn> =
        name_columns.iter().map(|wanted| columns::find(rows, wanted)).try_collect()?;
    let mut table = Table::new(rows, &chosen);
    list.notes.push(table.describe_columns());

    // If submissions start with an ID such as `#ada`, a leading `#` need not mean a comment.
    let has_hash_ids = table.typical_rows.iter().any(|row| row.cell(0).starts_with('#'));
    for (index, row) in rows.iter().enumerate() {
        if row.is_blank() || row.is_comment(has_hash_ids) || Some(index) == table.header_index {
            continue;
        }
        // A file made of several concatenated exports has several headers.
        let is_repeated_header = table.header().is_some_and(|header| header.cells == row.cells);
        if is_repeated_header {
            table.use_header(index);
        } else if row.has_only_headings() && row.non_empty_cells().count() > 1 {
            table.use_header(index);
            list.notes.push(format!("from line {}, {}", row.line, table.describe_columns()));
        } else {
            table.add_row(index, list)?;
        }
    }
    Ok(())
}

impl<'a> Table<'a> {
    fn new(rows: &'a [Row], chosen: &[ChosenColumn]) -> Table<'a> {
        let typical_rows = typical_rows(rows);
        let first_token_row = rows.iter().position(|row| !row.tokens.is_empty()).unwrap_or(0);
        // If the teacher chose a column by a heading above the submissions, that row is the header.
        let header_index = match chosen.iter().find_map(|column| column.header_row) {
            Some(index) if index < first_token_row => Some(index),
            _ => find_header(&rows[..first_token_row], &typical_rows),
        };

        let mut table = Table {
            rows,
            first_token_row,
            header_index,
            layout: StudentColumns::new(&typical_rows, header_index.map(|index| &rows[index])),
            typical_rows,
            names_have_digits: false,
            chosen_columns: chosen.iter().map(|column| column.index).collect(),
        };
        table.names_have_digits = table
            .typical_rows
            .iter()
            .any(|row| name_detection::has_digit(&table.identify(row).name));
        table
    }

    fn header(&self) -> Option<&'a Row> {
        self.header_index.map(|index| &self.rows[index])
    }

    /// Makes the row at `index` the header of the rows below it.
    fn use_header(&mut self, index: usize) {
        self.header_index = Some(index);
        self.layout = StudentColumns::new(&self.typical_rows, self.header());
    }

    /// Tells the teacher which columns are used.
    fn describe_columns(&self) -> String {
        let name_columns = if self.chosen_columns.is_empty() {
            let used = self.typical_rows.iter().flat_map(|row| self.layout.used_for(row));
            Vec::from_iter(used.copied().collect::<BTreeSet<usize>>())
        } else {
            self.chosen_columns.clone()
        };
        let token_columns: BTreeSet<usize> =
            self.rows.iter().flat_map(|row| &row.tokens).map(|token| token.cell).collect();
        format!(
            "names are from {}, tokens from {}; --name-column and --token-column choose others",
            columns::describe(name_columns, self.header()),
            columns::describe(token_columns, self.header())
        )
    }

    /// Adds the submissions of a row that is not a header, or notes that it was skipped.
    fn add_row(&self, index: usize, list: &mut SubmissionList) -> Result<(), String> {
        let row = &self.rows[index];
        let Identity { name, id } = self.identify(row);
        if row.tokens.is_empty() && !self.is_student(index, &name, id) {
            list.note_skipped_row(row);
            return Ok(());
        }

        let is_anonymous = name.is_empty() && id.is_empty();
        if is_anonymous
            && let Some(token) = lone_token(row)
            && let Some(previous) = entry_awaiting_token(list, row.line)
        {
            previous.line = row.line;
            previous.token = Some(token.to_owned());
            return Ok(());
        }

        let has_several_tokens = row.tokens.len() > 1;
        if has_several_tokens && index > 0 && is_transposed(row, &self.rows[index - 1]) {
            return Err(format!(
                "line {} has {} tokens but no name, so each column seems to be a student; \
                 expected one student per row (transpose the table)",
                row.line,
                row.tokens.len()
            ));
        }
        // Without a header, several tokens in a row may belong to several students.
        if has_several_tokens && self.header_index.is_none() {
            add_side_by_side(row, &name, id, list);
        } else {
            list.add(row, &name, id);
        }
        Ok(())
    }

    /// Finds a row's student. The name comes from the teacher's chosen columns if there are any.
    /// Otherwise it comes from the layout or, if that gives neither a name nor an ID, from any
    /// cell.
    fn identify(&self, row: &'a Row) -> Identity<'a> {
        if !self.chosen_columns.is_empty() {
            let cells = self.chosen_columns.iter().map(|&column| row.cell(column));
            let name = cells.filter(|cell| is_identifying(cell)).join(" ");
            return Identity { name, id: self.layout.id(row).unwrap_or_default() };
        }

        let layout = if self.has_unusual_shape(row) {
            &StudentColumns::new(&[row], None)
        } else {
            &self.layout
        };
        let id = layout.id(row).unwrap_or_default();
        let name = match layout.name(row) {
            Some(name) => name,
            None if id.is_empty() => any_name(row),
            None => String::new(),
        };
        Identity { name, id }
    }

    /// Returns whether a submission differs from the table both in its number of cells and in the
    /// column of its token, so that the table's layout does not apply to it.
    fn has_unusual_shape(&self, row: &Row) -> bool {
        let Some(token) = row.tokens.first() else { return false };
        let typical = self.typical_rows.first().copied();
        let has_usual_width =
            self.header().or(typical).is_some_and(|model| model.cells.len() == row.cells.len());
        let has_usual_token_column =
            typical.is_some_and(|typical| typical.tokens[0].cell == token.cell);
        !has_usual_width && !has_usual_token_column
    }

    /// Returns whether a row without a token is a student who submitted nothing.
    fn is_student(&self, index: usize, name: &str, id: &str) -> bool {
        // No student is listed above the header.
        if self.header_index.is_some_and(|header| index < header) {
            return false;
        }
        if !id.is_empty() {
            return true;
        }
        !name.is_empty() && !self.is_title(index, name) && !self.is_prose(index, name)
    }

    /// Returns whether the row at `index`, whose apparent name is `text`, is a title or a summary.
    fn is_title(&self, index: usize, text: &str) -> bool {
        let is_above = self.is_lone_value_above_submissions(index);
        // `Distributed Systems` could be a name, but not if an empty row sets it apart from a list
        // whose own rows follow each other without a gap.
        let is_set_apart = is_above && self.has_gap_after(index) && self.are_submissions_adjacent();
        let has_several_words = text.contains(' ');
        if is_set_apart && has_several_words {
            return true;
        }
        name_detection::is_title(text, is_above, self.names_have_digits)
    }

    /// Returns whether a row is text around the table, such as an email's greeting or header.
    fn is_prose(&self, index: usize, text: &str) -> bool {
        let row = &self.rows[index];
        let is_outside_table = row.cells.len() == 1 || self.is_lone_value_above_submissions(index);
        if is_outside_table {
            return spreadsheet_header_words::is_prose(text) || decode_email_text::is_header(text);
        }
        // Inside the table, only a lone word such as `Thanks` counts as prose.
        let is_single_word = row.non_empty_cells().count() == 1 && !text.contains(' ');
        is_single_word && spreadsheet_header_words::is_prose(text)
    }

    /// Returns whether a row of a table without a header has just one value, and precedes every
    /// token.
    fn is_lone_value_above_submissions(&self, index: usize) -> bool {
        self.header_index.is_none()
            && index < self.first_token_row
            && self.rows[index].non_empty_cells().count() == 1
    }

    /// Returns whether an empty line, or a row of empty cells, follows a row.
    fn has_gap_after(&self, index: usize) -> bool {
        let Some(next) = self.rows.get(index + 1) else { return false };
        is_spacer(next) || next.line > self.rows[index].line + 1
    }

    /// Returns whether the row after the first submission, if there is one, is on the very next
    /// line.
    fn are_submissions_adjacent(&self) -> bool {
        let [first, second, ..] = &self.rows[self.first_token_row..] else { return true };
        !is_spacer(second) && second.line == first.line + 1
    }
}

/// Returns the token of a row that has only one cell and one token.
fn lone_token(row: &Row) -> Option<&str> {
    match (&row.cells[..], &row.tokens[..]) {
        ([_], [token]) => Some(&token.text),
        _ => None,
    }
}

/// Returns the entry from the line above `line`, if it has no token. A mail program may have
/// wrapped that row, so that `Ada,` ends one line and her token is alone on the next.
fn entry_awaiting_token(list: &mut SubmissionList, line: usize) -> Option<&mut Submission> {
    let previous = list.entries.last_mut()?;
    (previous.line + 1 == line && previous.token.is_none()).then_some(previous)
}

/// Returns whether a row consists of several empty cells.
fn is_spacer(row: &Row) -> bool {
    row.is_blank() && row.cells.len() > 1
}

/// Among the rows with a replay token, returns those whose cell count is the most common. On a tie,
/// the narrower rows win.
fn typical_rows(rows: &[Row]) -> Vec<&Row> {
    let mut submissions: Vec<&Row> = rows.iter().filter(|row| !row.tokens.is_empty()).collect();
    submissions.sort_by_key(|row| row.cells.len());
    let groups = submissions.chunk_by(|a, b| a.cells.len() == b.cells.len());
    // `max_by_key` takes the last of equals, so reverse the groups to prefer the narrowest.
    groups.rev().max_by_key(|group| group.len()).unwrap_or_default().to_vec()
}

/// Finds the header among the rows above the first submission. One with several cells is preferred.
fn find_header(rows: &[Row], typical_rows: &[&Row]) -> Option<usize> {
    rows.iter()
        .position(|row| row.is_header() && row.non_empty_cells().count() > 1)
        .or_else(|| rows.iter().position(Row::is_header))
        .or_else(|| rows.iter().position(|row| is_foreign_header(row, typical_rows)))
}

/// Returns whether `row` looks like a header in an unknown language, by comparing it with the
/// typical submissions. It must have a word above their replay tokens, and another word above a
/// column of numbers or email addresses.
fn is_foreign_header(row: &Row, typical_rows: &[&Row]) -> bool {
    let Some(submission) = typical_rows.first() else { return false };
    let has_word = |column: usize| name_detection::could_be_name(row.cell(column));
    has_word(submission.tokens[0].cell)
        && (0..row.cells.len())
            .any(|column| has_word(column) && is_data_column(typical_rows, column))
}

fn is_data_column(rows: &[&Row], column: usize) -> bool {
    let mut cells = rows.iter().map(|row| row.cell(column));
    cells.all(|cell| name_detection::has_digit(cell) || cell.contains('@'))
}

/// Returns whether the table has one student per column: `row` has no names, and each of its tokens
/// has a name in the cell above.
fn is_transposed(row: &Row, above: &Row) -> bool {
    let has_no_name = row
        .non_empty_cells()
        .all(|cell| cell.contains(TOKEN_MARK) || spreadsheet_header_words::is_heading(cell));
    has_no_name && row.tokens.iter().all(|token| name_detection::is_name(above.cell(token.cell)))
}

/// Returns the first name-like text in any cell, as a fallback for rows that do not fit the table's
/// columns.
fn any_name(row: &Row) -> String {
    row.non_empty_cells()
        .filter(|cell| !spreadsheet_header_words::is_remark(cell))
        .map(|cell| name_detection::extract_name(text_before_token(cell)))
        .find(|name| !name.is_empty())
        .unwrap_or_default()
}

/// Adds a submission for each replay token in a row. If the cell before a later token holds a
/// different name, that token is credited to the student named there.
fn add_side_by_side<'a>(
    row: &'a Row,
    mut name: &'a str,
    mut id: &'a str,
    list: &mut SubmissionList,
) {
    // If the row starts with a token, the names follow their tokens, so the cell before a token
    // does not name its student.
    let is_name_first = row.tokens[0].cell > 0;
    for (index, token) in row.tokens.iter().enumerate() {
        let previous_cell = row.cell(token.cell.saturating_sub(1));
        let is_other_name = name_detection::is_name(previous_cell) && !name.contains(previous_cell);
        if index > 0 && is_name_first && is_other_name {
            name = previous_cell;
            id = "";
        }
        list.add_entry(row.line, name, id, Some(&token.text));
    }
}
