//! Recognises text in a format other than RON, so that an error can name the real mistake.

use std::ops::Range;

use super::translate_ron_errors::Wording;

const WRITE_RON: &str = "`faultlab new` writes examples in RON";

/// Describes a text that has failed to parse, if it is in another format.
pub(super) fn diagnose(text: &str) -> Option<(Range<usize>, Wording)> {
    if let Some(start) = text.find("\x1b[") {
        let help = "copy the file itself, not the output of a program that colours it";
        return Some((start..start + 2, wording("text with terminal colour codes", help)));
    }
    let lines = || text.lines().map(str::trim).filter(|it| !it.is_empty() && !it.starts_with('#'));
    let fence = lines().find(|it| it.starts_with("```") || it.starts_with("~~~"));
    let first = fence.or(lines().next())?;
    // In RON, a name at the start is followed by a bracket.
    let rest = first.trim_start_matches(|c: char| c.is_alphanumeric() || c == '_' || c == '-');
    let follows_key = |sign| {
        rest.len() < first.len() && rest.trim_start().starts_with(sign) && lines().count() > 1
    };
    let is_json = || {
        serde_json::from_str::<serde_json::Value>(text).is_ok_and(|it| it.get("title").is_some())
    };
    let (format, help) = match first {
        _ if fence.is_some() => ("Markdown", "keep only what is between the two fences"),
        _ if first.starts_with("{\\rtf") => ("rich text (RTF)", "save it as plain text"),
        _ if first.starts_with('<') => {
            ("HTML or XML", "save the file itself as plain text, not the page that shows it")
        }
        _ if is_json() => ("JSON", WRITE_RON),
        _ if first == "---" || follows_key(':') && !first.ends_with(',') => ("YAML", WRITE_RON),
        _ if follows_key('=') && !first.ends_with(',') => ("TOML", WRITE_RON),
        _ => return None,
    };
    let start = text.find(first)?;
    let length: usize = first.chars().take(20).map(char::len_utf8).sum();
    Some((start..start + length, wording(format, help)))
}

fn wording(format: &str, help: &str) -> Wording {
    Wording { help: Some(help.to_owned()), ..Wording::new(format!("this file is {format}"), "RON") }
}
