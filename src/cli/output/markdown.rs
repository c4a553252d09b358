//! Markdown output: escaping, tables, and conversion to a printable web page.

use std::fmt::Write as _;

use faultlab_assets::HANDOUT_STYLE;
use itertools::Itertools;
use pulldown_cmark::{Options, Parser, html};

/// The characters that can start inline markup in `CommonMark` or in the extensions of GitHub and
/// Pandoc.
const INLINE_MARKUP: &str = "\\`*_[]<>&|~#$^@{";

/// Converts text to one line of Markdown that renders as that text.
pub(crate) fn escape(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control());
    let line = words.filter(|word| !word.is_empty()).join(" ");
    let marker_at = block_marker_position(&line);

    let mut escaped = String::with_capacity(line.len());
    for (at, c) in line.char_indices() {
        if INLINE_MARKUP.contains(c) || marker_at == Some(at) {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}

/// Finds the character that could turn a line into a list item or a horizontal rule, such as the
/// `-` of `- item` or the `.` of `1. item`. These need escaping only at the start of a line.
fn block_marker_position(line: &str) -> Option<usize> {
    let after_number = line.trim_start_matches(|c: char| c.is_ascii_digit());
    let digits = line.len() - after_number.len();
    let is_marker = if digits == 0 {
        line.starts_with(['-', '+', '='])
    } else {
        let after_marker = after_number.strip_prefix(['.', ')'])?;
        after_marker.is_empty() || after_marker.starts_with(' ')
    };
    is_marker.then_some(digits)
}

/// Formats a table of plain text. The first row has the headers.
pub(crate) fn table(rows: &[Vec<String>]) -> String {
    let mut table = String::new();
    for (index, row) in rows.iter().enumerate() {
        for cell in row {
            let bar_and_text = format!("| {}", escape(cell));
            let _ = write!(table, "{} ", bar_and_text.trim_end());
        }
        table += "|\n";
        if index == 0 {
            let _ = writeln!(table, "{}|", "|---".repeat(row.len()));
        }
    }
    table.trim_end().to_owned()
}

/// Converts Markdown to a self-contained page that is laid out for printing.
pub(crate) fn to_html(title: &str, markdown: &str) -> String {
    let mut heading = String::new();
    html::push_html(&mut heading, std::iter::once(pulldown_cmark::Event::Text(title.into())));

    let mut body = String::new();
    let options = Options::ENABLE_TABLES | Options::ENABLE_TASKLISTS;
    html::push_html(&mut body, Parser::new_ext(markdown, options));

    format!(
        "<!DOCTYPE html>\n<meta charset=\"utf-8\">\n<title>{heading}</title>\n\
         <style>\n{HANDOUT_STYLE}</style>\n{body}"
    )
}
