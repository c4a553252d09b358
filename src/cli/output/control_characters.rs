//! Keeps control characters out of the output. Any name or text in a user's file can contain them,
//! and a terminal would run them as commands.

use std::fmt::Write;

/// Shown in place of a control character. It is one column wide, so tables stay aligned.
const REPLACEMENT: char = char::REPLACEMENT_CHARACTER;

/// Replaces all control characters except tabs and line endings.
pub(crate) fn printable(text: &str) -> String {
    let mut printable = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        let is_layout = matches!(c, '\n' | '\t') || text[at..].starts_with("\r\n");
        printable.push(if c.is_control() && !is_layout { REPLACEMENT } else { c });
    }
    printable
}

/// Sanitises text for a single line or table cell. Tabs and line endings become spaces.
pub(crate) fn single_line(text: &str) -> String {
    printable(&text.replace(['\t', '\n', '\r'], " "))
}

/// Escapes the control characters that JSON allows inside strings, U+007F to U+009F.
pub(crate) fn escaped_json(json: &str) -> String {
    let mut escaped = String::with_capacity(json.len());
    for c in json.chars() {
        if ('\u{7f}'..='\u{9f}').contains(&c) {
            let _ = write!(escaped, "\\u{:04x}", u32::from(c));
        } else {
            escaped.push(c);
        }
    }
    escaped
}
