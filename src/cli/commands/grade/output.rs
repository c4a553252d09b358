//! Prints the marks as a table or as CSV.

use std::io;

use unicode_width::UnicodeWidthStr;

use crate::cli::Result;
use crate::cli::output::control_characters::single_line;
use crate::cli::output::table::{Align, Table};
use crate::cli::output::text_layout::paragraph;

/// The column names of the CSV output.
const CSV_COLUMNS: [&str; 5] = ["name", "solved", "faults", "how", "what broke, or what it lacks"];
/// Maximum width of the name column. A longer name gets a line of its own.
const NAME_WIDTH_MAX: usize = 32;

/// A row, in the order of `CSV_COLUMNS`.
pub(super) type Cells = [String; 5];

/// Replaces the characters that would control a terminal or reverse the direction of its text.
pub(super) fn strip_control_chars(text: &str) -> String {
    let is_bidi = |c: &char| matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    single_line(text).chars().filter(|c| !is_bidi(c)).collect()
}

/// Lays out the rows under a heading. The student's actions follow the result, in the last column.
pub(super) fn table(rows: &[Cells]) -> String {
    let mut lines = vec![["name", "solved", "faults", "result"].map(str::to_owned)];
    for [name, solved, faults, actions, result] in rows.iter().cloned() {
        let name = if is_long(&name) { String::new() } else { name };
        let result =
            if actions.is_empty() { result } else { format!("{result} Injected: {actions}.") };
        lines.push([name, solved, faults, result]);
    }

    let layout = Table::new(&[Align::Left, Align::Left, Align::Left, Align::Wrapped]);
    let mut lines = layout.lines(&lines);
    for ([name, ..], line) in rows.iter().zip(&mut lines[1..]) {
        if is_long(name) {
            line.insert_str(0, &paragraph(name));
        }
    }
    lines.concat()
}

fn is_long(name: &str) -> bool {
    name.width() > NAME_WIDTH_MAX
}

pub(super) fn csv(rows: &[Cells]) -> Result<String> {
    let mut bytes = Vec::new();
    let mut writer = csv::WriterBuilder::new()
        .quote_style(csv::QuoteStyle::Always)
        .terminator(csv::Terminator::CRLF)
        .from_writer(&mut bytes);
    writer.write_record(CSV_COLUMNS).map_err(io::Error::from)?;
    for row in rows {
        writer.write_record(row.clone().map(escape_formula)).map_err(io::Error::from)?;
    }
    writer.flush()?;
    drop(writer);
    Ok(String::from_utf8_lossy_owned(bytes))
}

/// Puts an apostrophe before a cell that a spreadsheet would evaluate as a formula.
fn escape_formula(cell: String) -> String {
    let is_formula = cell.starts_with(['=', '+', '-', '@', '＝', '＋', '－', '＠']);
    if is_formula { format!("'{cell}") } else { cell }
}
