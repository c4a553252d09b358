//! Markdown output: escaping, tables, and conversion to a printable web page.

use std::fmt::Write as _;

use pulldown_cmark::{Options, Parser, html};

/// The characters that can start inline markup in `CommonMark` or in the extensions of GitHub and
/// Pandoc.
const INLINE_MARKUP: &str = "\\`*_[]<>&|~#$^@{";

const STYLE: &str = include_str!("../../../assets/handout.css");

/// Converts text to one line of Markdown that renders as that text.
pub(crate) fn escape(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control());
    let line = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
    // Find the characters that could form a list marker or a horizontal rule, as in `- item` or `1.
    // item`. They need escaping only at the start of the line.
    let digits = line.len() - line.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    let continues = line[digits..].chars().nth(1).is_some_and(|c| c != ' ');
    let markers = match digits {
        0 => "-+=",
        _ if continues => "",
        _ => ".)",
    };
    let mut escaped = String::with_capacity(line.len());
    for (at, c) in line.char_indices() {
        if INLINE_MARKUP.contains(c) || at == digits && markers.contains(c) {
            escaped.push('\\');
        }
        escaped.push(c);
    }
    escaped
}

/// Formats a table of plain text. The first row has the headers.
pub(crate) fn table(rows: &[Vec<String>]) -> String {
    let mut table = String::new();
    for (k, row) in rows.iter().enumerate() {
        for cell in row {
            let _ = write!(table, "{} ", format!("| {}", escape(cell)).trim_end());
        }
        table += "|\n";
        if k == 0 {
            let _ = writeln!(table, "{}|", "|---".repeat(row.len()));
        }
    }
    table.trim_end().to_owned()
}

/// Converts Markdown to a self-contained page that is laid out for printing.
pub(crate) fn to_html(title: &str, markdown: &str) -> String {
    let (mut heading, mut body) = (String::new(), String::new());
    html::push_html(&mut heading, std::iter::once(pulldown_cmark::Event::Text(title.into())));
    let options = Options::ENABLE_TABLES | Options::ENABLE_TASKLISTS;
    html::push_html(&mut body, Parser::new_ext(markdown, options));
    format!(
        "<!DOCTYPE html>\n<meta charset=\"utf-8\">\n<title>{heading}</title>\n\
         <style>\n{STYLE}</style>\n{body}"
    )
}
