//! Recognises text in a format other than RON, so that an error can name the real mistake.

use super::Diagnostic;
use super::translate_ron_errors::Wording;

const WRITE_RON: &str = "`faultlab new` writes examples in RON";
/// Number of characters that are underlined in the line that reveals the format.
const UNDERLINED_CHARS: usize = 20;

/// Describes a text that has failed to parse, if it is in another format.
pub(super) fn diagnose(text: &str) -> Option<Diagnostic> {
    if let Some(start) = text.find("\x1b[") {
        let help = "copy the file itself, not the output of a program that colours it";
        let wording = wording("text with terminal colour codes", help);
        return Some(Diagnostic { range: start..start + 2, wording });
    }

    let is_fence = |line: &&str| line.starts_with("```") || line.starts_with("~~~");
    if let Some(fence) = content_lines(text).find(is_fence) {
        return at_line(
            text,
            fence,
            wording("Markdown", "keep only what is between the two fences"),
        );
    }

    let first_line = content_lines(text).next()?;
    let has_more_lines = content_lines(text).count() > 1;
    let wording = if first_line.starts_with("{\\rtf") {
        wording("rich text (RTF)", "save it as plain text")
    } else if first_line.starts_with('<') {
        wording("HTML or XML", "save the file itself as plain text, not the page that shows it")
    } else if is_json_with_title(text) {
        wording("JSON", WRITE_RON)
    } else if first_line == "---" || (has_more_lines && is_key_and_value(first_line, ':')) {
        wording("YAML", WRITE_RON)
    } else if has_more_lines && is_key_and_value(first_line, '=') {
        wording("TOML", WRITE_RON)
    } else {
        return None;
    };
    at_line(text, first_line, wording)
}

/// Lists the trimmed lines that are neither empty nor `#` comments.
fn content_lines(text: &str) -> impl Iterator<Item = &str> {
    text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'))
}

/// Returns whether the text is a JSON object with a `title`, a field that every scenario has.
fn is_json_with_title(text: &str) -> bool {
    serde_json::from_str::<serde_json::Value>(text).is_ok_and(|json| json.get("title").is_some())
}

/// Returns whether a line looks like `key: value` or `key = value`, without a trailing comma. In
/// RON, a name at the start of the file is followed by a bracket instead.
fn is_key_and_value(line: &str, separator: char) -> bool {
    let after_key = line.trim_start_matches(|c: char| c.is_alphanumeric() || c == '_' || c == '-');
    let has_key = after_key.len() < line.len();
    has_key && after_key.trim_start().starts_with(separator) && !line.ends_with(',')
}

/// Creates a diagnostic that underlines the start of `line`.
fn at_line(text: &str, line: &str, wording: Wording) -> Option<Diagnostic> {
    let start = text.find(line)?;
    let length: usize = line.chars().take(UNDERLINED_CHARS).map(char::len_utf8).sum();
    Some(Diagnostic { range: start..start + length, wording })
}

fn wording(format: &str, help: &str) -> Wording {
    Wording { help: Some(help.to_owned()), ..Wording::new(format!("this file is {format}"), "RON") }
}
