//! Reads a file that the lab saved, even if a student has renamed it or written around it.

use crate::lab::Replay;
use crate::lab::parse::source_map::has_field;
use crate::lab::replay::ReplayError;

/// Returns the part from the opening to the closing bracket, on the lines that it had.
fn value_in(text: &str) -> Option<String> {
    let lines: Vec<&str> = text.lines().collect();
    let opens = |line: &&str| {
        let line = line.trim();
        line == "(" || ["Replay(", "Scenario(", "(version"].iter().any(|it| line.starts_with(it))
    };
    let first = lines.iter().position(opens)?;
    let last = lines.iter().rposition(|it| it.trim() == ")").filter(|it| *it > first);
    Some("\n".repeat(first) + &lines[first..=last.unwrap_or(lines.len() - 1)].join("\n"))
}

/// Returns the token of a replay file, or why it has none. Returns `None` if the lab did not save
/// the text.
pub(super) fn token(text: &str) -> Option<Result<String, String>> {
    // The end of a damaged file may be missing, and with it the digest.
    let text = value_in(text).or_else(|| has_field(text, "digest").then(|| text.to_owned()))?;
    if has_field(&text, "protocol") {
        let why = "it is a scenario, which does not record where the run stopped; ask for the \
                   replay file or the token that was saved with it";
        return Some(Err(why.to_owned()));
    }
    Some(Replay::from_ron("", &text).map(|it| it.to_token()).map_err(|error| match error {
        ReplayError::Unreadable(it) => {
            format!("{} at line {}, column {}", it.message, it.line, it.column)
        }
        other => other.to_string(),
    }))
}
