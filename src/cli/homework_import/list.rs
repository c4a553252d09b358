//! Reads a list of students, and makes a submission of each row. Refuses the list if a row could
//! give a student the wrong name or token.

use faultlab_lab::replay::token::is_token_char;

use super::columns::{Columns, cells, describe};
use super::headings::Heading;
use super::rows::Table;
use super::tokens::{self, Joined};
use super::{ChosenColumns, Class, Order, Student, Submission, Work, names_on_lines};

/// What Canvas, Moodle and spreadsheets write in place of a name, in a row that sums up the others.
const SUMMARY_ROWS: [&str; 5] = ["points possible", "overall average", "average", "total", "sum"];

/// Adds the submissions in the text of the file that is called `file`.
pub(super) fn read(
    text: &str,
    file: &str,
    chosen: &ChosenColumns,
    class: &mut Class,
) -> Result<(), String> {
    if tokens::find(text).is_empty() {
        let found = if text.trim().is_empty() { "is empty" } else { "has no replay token" };
        return Err(format!("the list {found}; expected a name and a token (FL3-…) per student"));
    }
    let list = Joined::of(text);
    let options = chosen.name_column.iter().chain(&chosen.token_column);
    let headings: Vec<&str> =
        options.map(String::as_str).filter(|column| column.parse::<u8>().is_err()).collect();
    let mut table = match Table::of(&list, &headings)? {
        Some(table) => table,
        None if chosen.name_column.is_empty() && chosen.token_column.is_empty() => {
            names_on_lines::read(&list)?
        }
        None => return Err(no_such_columns(&headings)),
    };
    // Files that were joined repeat their header.
    if let Some(header) = &table.header {
        table.rows.retain(|row| row.cells != header.cells);
    }

    let columns = Columns::of(&table, chosen)?;
    check_rows(&table, &columns, chosen)?;
    for row in &table.outside {
        class.skip(format!("line {} of {file}", row.line), "it is outside the table");
    }
    if table.width() > 2 {
        let names = describe(&table, &columns.name);
        let tokens = describe(&table, &columns.tokens);
        class.notes.push(format!("{file} has names in {names}, and tokens in {tokens}"));
    }

    let orders =
        Order::of_rows(file, &cells(&table, Heading::Attempt), &cells(&table, Heading::Time));
    for (row, order) in table.rows.iter().zip(orders) {
        let place = format!("line {} of {file}", row.line);
        let mut works = columns.works(row);
        let student = match columns.student(row) {
            Some(student) if !works.is_empty() || !is_summary(&student.name) => student,
            None if !works.is_empty() => {
                Student { name: format!("line {}", row.line), id: file.to_owned() }
            }
            _ => {
                class.skip(place, "it names no student");
                continue;
            }
        };
        if works.is_empty() {
            works.push(Work::Nothing);
        }
        for work in works {
            class.submissions.push(Submission {
                student: student.clone(),
                work,
                place: place.clone(),
                order: Some(order.clone()),
                is_listed: true,
            });
        }
    }
    Ok(())
}

fn no_such_columns(headings: &[&str]) -> String {
    match headings.first() {
        Some(heading) => format!("there is no column `{heading}`; expected CSV with that heading"),
        None => "the list has no columns to choose from; expected CSV".to_owned(),
    }
}

fn is_summary(name: &str) -> bool {
    // Qualtrics describes each column in a row of JSON.
    SUMMARY_ROWS.contains(&name.to_lowercase().trim_end_matches(':')) || name.starts_with("{\"")
}

/// Fails on the first row that could give a student the wrong name or token.
fn check_rows(table: &Table, columns: &Columns, chosen: &ChosenColumns) -> Result<(), String> {
    let is_doubtful =
        |name: &str| chosen.name_column.is_empty() && !names_on_lines::could_be_name(name);
    // A title has no token, comes before every submission, and has an empty line after it.
    let mut leading = table.rows.array_windows().take_while(|[row, _]| !row.has_token());
    let title = leading.position(|[row, next]| next.line > row.line + 1);
    let mut follows_damaged_token = false;
    for (index, row) in table.rows.iter().enumerate() {
        let line = row.line;
        let values: Vec<&String> = row.cells.iter().filter(|cell| !cell.is_empty()).collect();
        let name = columns.student(row).map_or_default(|student| student.name);
        let token_cells = || columns.tokens.iter().map(|column| row.cell(*column));

        if follows_damaged_token
            && !row.has_token()
            && matches!(values[..], [word] if word.chars().all(is_token_char))
        {
            return Err(format!(
                "line {line} may be a student, or the rest of the damaged token above it; correct \
                 or delete that token"
            ));
        }
        follows_damaged_token = token_cells().flat_map(tokens::find).any(|found| !found.is_intact);

        if token_cells().any(|cell| cell.contains('\n') && has_row_inside(cell)) {
            return Err(format!(
                "a cell on line {line} has other students' rows; check its quotes"
            ));
        }
        if !tokens::find(&name).is_empty() {
            return Err(format!(
                "line {line} has a token in place of a name; put it in its column"
            ));
        }
        if let Some(header) = &table.header {
            if row.cells.iter().skip(header.cells.len()).any(|cell| !cell.is_empty()) {
                return Err(format!(
                    "line {line} has more cells than the header; put quotes around a cell that \
                     contains the separator"
                ));
            }
            let mut headings = row.cells.iter().filter_map(|cell| Heading::of(cell));
            let is_header =
                Heading::of(&name).is_some() && headings.any(Heading::identifies_student);
            if is_header && !row.has_token() {
                return Err(format!("line {line} is another header; give each table its own file"));
            }
            let may_be_remark = values.len() == 1 && !row.has_token() && !is_summary(&name);
            if may_be_remark && is_doubtful(&name) {
                return Err(format!(
                    "line {line} may be a remark or a student; delete it, or confirm the column \
                     of names with --name-column"
                ));
            }
            continue;
        }

        let has_remark = !row.has_token() && token_cells().any(|cell| !cell.is_empty());
        if index == 0 && has_remark {
            return Err(format!(
                "line {line} may be a header or a student; give the heading with --name-column \
                 '{}', or add a header such as `Name,Token`",
                row.cell(columns.name[0])
            ));
        }
        if is_doubtful(&name) || Some(index) == title {
            return Err(names_on_lines::refusal(line, &name));
        }
        // In a list of names above their tokens, each name would be taken for a missing student.
        let has_names = columns.name[0] < table.width();
        if name.is_empty() && row.has_token() && has_names {
            return Err(format!("line {line} has a token but no name; put both on one line"));
        }
    }
    Ok(())
}

/// Returns whether a cell's later lines have a separator in front of a token, as rows do.
fn has_row_inside(cell: &str) -> bool {
    let follows_separator = |line: &str| {
        let found = tokens::find(line);
        let before = found.first().map_or("", |found| &line[..found.range.start]);
        tokens::without_link(before).ends_with([',', ';', '\t'])
    };
    cell.lines().skip(1).any(follows_separator)
}
