//! Decides which columns of a table hold the students' names and IDs.
//!
//! A known heading, such as `Last name` or `Email`, decides first. Other columns are judged by what
//! most of their cells look like.
//!
//! For example, under the header `Last name,First name,Email,Answer`, the name is `Lovelace, Ada`
//! from the first two columns, and the ID is the email address.
//!
//! `TOKEN_MARK` is the placeholder in a cell that held a replay token, the word that a student
//! hands in.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use itertools::Itertools;

use super::extract_replay_tokens::TOKEN_MARK;
use super::name_detection;
use super::split_rows::Row;
use super::spreadsheet_header_words::{self, Column};

/// Minimum number of digits in a student ID, which distinguishes it from a grade or a row number.
const ID_DIGITS_MIN: usize = 4;

/// The columns that identify a student.
#[derive(Debug, Default)]
pub(super) struct StudentColumns {
    /// Where the name may be, best first.
    name_sources: Vec<NameSource>,
    /// The columns with an email address or an ID, best first.
    id_columns: Vec<usize>,
}

/// One or two columns, and the separator that joins their cells into a name.
#[derive(Debug)]
struct NameSource {
    columns: Vec<usize>,
    separator: &'static str,
}

impl NameSource {
    fn single(column: usize) -> NameSource {
        NameSource { columns: vec![column], separator: "" }
    }

    /// Joins two columns in the order that the table has: `Ada Lovelace` or `Lovelace, Ada`.
    fn first_and_last(first_name: usize, last_name: usize) -> NameSource {
        if first_name < last_name {
            NameSource { columns: vec![first_name, last_name], separator: " " }
        } else {
            NameSource { columns: vec![last_name, first_name], separator: ", " }
        }
    }

    fn name_in(&self, row: &Row) -> Option<String> {
        let cells = self.columns.iter().map(|&column| row.cell(column));
        let parts: Vec<&str> = cells.filter(|cell| is_identifying(cell)).collect();
        (!parts.is_empty()).then(|| parts.join(self.separator))
    }
}

impl StudentColumns {
    /// Takes the name and ID columns from the header, and infers any missing ones from `rows`.
    pub fn new(rows: &[&Row], header: Option<&Row>) -> StudentColumns {
        let mut columns = header.map_or_default(StudentColumns::from_header);
        let sample = Sample { rows, header };

        // If the known headings give no name, try a heading that mentions `name`. If that gives
        // none either, judge the columns by their cells.
        if !columns.has_any_name(rows)
            && let Some(column) = sample.column_that_mentions_name()
        {
            columns.name_sources.push(NameSource::single(column));
        }
        if !columns.has_any_name(rows) {
            columns.name_sources.extend(sample.name_sources());
        }
        columns.id_columns.extend(sample.id_columns());
        columns
    }

    fn from_header(header: &Row) -> StudentColumns {
        let first_name = columns_headed(header, Column::FirstName).next();
        let last_name = columns_headed(header, Column::LastName).next();
        let plain_name = columns_headed(header, Column::Name).next();

        let mut name_sources = Vec::new();
        // If only one part of the name is labelled, a plain `Name` column supplies the other.
        if (first_name.is_some() || last_name.is_some())
            && let Some(first) = first_name.or(plain_name)
            && let Some(last) = last_name.or(plain_name)
        {
            name_sources.push(NameSource::first_and_last(first, last));
        }
        let single_columns =
            columns_headed(header, Column::Name).chain(first_name).chain(last_name);
        name_sources.extend(single_columns.map(NameSource::single));

        let id_columns =
            columns_headed(header, Column::Email).chain(columns_headed(header, Column::Id));
        StudentColumns { name_sources, id_columns: id_columns.collect() }
    }

    fn has_any_name(&self, rows: &[&Row]) -> bool {
        rows.iter().any(|row| self.name(row).is_some())
    }

    pub fn name(&self, row: &Row) -> Option<String> {
        self.name_sources.iter().find_map(|source| source.name_in(row))
    }

    pub fn id<'a>(&self, row: &'a Row) -> Option<&'a str> {
        self.id_columns.iter().map(|&column| row.cell(column)).find(|cell| is_identifying(cell))
    }

    /// Returns the columns that give the student's name in a row, or else their ID.
    pub fn used_for(&self, row: &Row) -> &[usize] {
        let names = self.name_sources.iter().map(|source| source.columns.as_slice());
        let ids = self.id_columns.iter().map(std::slice::from_ref);
        names
            .chain(ids)
            .find(|columns| columns.iter().any(|&column| is_identifying(row.cell(column))))
            .unwrap_or_default()
    }
}

fn columns_headed(header: &Row, wanted: Column) -> impl Iterator<Item = usize> {
    (0..header.cells.len()).filter(move |&column| {
        spreadsheet_header_words::classify_heading(header.cell(column)) == Some(wanted)
    })
}

/// The rows from which the meaning of columns without a known heading is inferred.
struct Sample<'a> {
    rows: &'a [&'a Row],
    header: Option<&'a Row>,
}

impl Sample<'_> {
    /// Finds a column whose heading is not a known one, but has the word `name`.
    fn column_that_mentions_name(&self) -> Option<usize> {
        let header = self.header?;
        let candidates = (0..header.cells.len()).filter(|&column| {
            !self.has_known_heading(column)
                && spreadsheet_header_words::mentions_name(header.cell(column))
        });
        // Students' names differ, while an assistant's name repeats.
        candidates.min_by_key(|&column| Reverse(self.count_distinct_cells(column)))
    }

    /// Finds the likeliest name column. If the name continues in the next column, returns the pair
    /// of columns first, and the single column as a fallback.
    fn name_sources(&self) -> Vec<NameSource> {
        let mut candidates = self.unknown_columns();
        candidates.retain(|&column| self.is_mostly(column, name_detection::could_be_name));
        if self.header.is_some() {
            // Under an unknown heading, lower-case text is more likely a comment than a name.
            candidates.retain(|&column| self.has_names(column));
        }

        // Rank constant columns last: the same text in every row is more likely a course title than
        // a name.
        let best = candidates
            .iter()
            .min_by_key(|&&column| (self.is_constant(column), !self.has_names(column)));
        let Some(&best) = best else { return Vec::new() };

        let mut sources = Vec::new();
        if candidates.contains(&(best + 1)) && self.continues_in_next_column(best) {
            sources.push(NameSource { columns: vec![best, best + 1], separator: ", " });
        }
        sources.push(NameSource::single(best));
        sources
    }

    /// Returns whether a column has one word of each name, and the next column has the rest.
    fn continues_in_next_column(&self, column: usize) -> bool {
        let next = column + 1;
        let has_single_words = self.is_mostly(column, |cell| !cell.contains(' '));
        let is_written_alike = self.has_names(column) == self.has_names(next);
        // A column of values such as `A` or `Section B` names a group, and is not part of the name.
        let next_is_group_label = self.is_mostly(next, |cell| {
            cell.len() == 1 || spreadsheet_header_words::has_title_word(cell)
        });
        let only_next_is_constant = self.is_constant(next) && !self.is_constant(column);
        has_single_words && is_written_alike && !next_is_group_label && !only_next_is_constant
    }

    /// Lists the columns of email addresses, and then those of student numbers.
    fn id_columns(&self) -> Vec<usize> {
        let columns = self.unknown_columns();
        let emails = columns.iter().filter(|&&column| {
            self.is_mostly(column, |cell| name_detection::email(cell).is_some())
        });
        let numbers = columns.iter().filter(|&&column| {
            self.is_mostly(column, is_student_number) && !self.is_constant(column)
        });
        emails.chain(numbers).copied().collect()
    }

    fn unknown_columns(&self) -> Vec<usize> {
        let width = self.rows.iter().map(|row| row.cells.len()).max().unwrap_or(0);
        (0..width).filter(|&column| !self.has_known_heading(column)).collect()
    }

    fn has_known_heading(&self, column: usize) -> bool {
        self.header.is_some_and(|header| spreadsheet_header_words::is_heading(header.cell(column)))
    }

    /// Returns whether a column mostly has capitalised names.
    fn has_names(&self, column: usize) -> bool {
        self.is_mostly(column, name_detection::is_name)
    }

    /// Returns whether at least half of a column's cells pass a test.
    fn is_mostly(&self, column: usize, test: fn(&str) -> bool) -> bool {
        self.rows.iter().filter(|row| test(row.cell(column))).count() * 2 >= self.rows.len()
    }

    fn is_constant(&self, column: usize) -> bool {
        self.rows.len() > 1 && self.rows.iter().map(|row| row.cell(column)).all_equal()
    }

    fn count_distinct_cells(&self, column: usize) -> usize {
        self.rows.iter().map(|row| row.cell(column)).collect::<BTreeSet<_>>().len()
    }
}

fn is_student_number(cell: &str) -> bool {
    let digits = cell.matches(|c: char| c.is_ascii_digit()).count();
    digits >= ID_DIGITS_MIN && !cell.contains([' ', TOKEN_MARK]) && !name_detection::is_time(cell)
}

/// Returns whether a cell can identify a student. Microsoft Forms writes `anonymous` in the email
/// column.
pub(super) fn is_identifying(cell: &str) -> bool {
    name_detection::has_content(cell) && !cell.contains(TOKEN_MARK) && cell != "anonymous"
}
