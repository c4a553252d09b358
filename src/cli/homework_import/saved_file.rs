//! Reads a replay file that the lab saved, even if a student has renamed it or written around it.
//!
//! A replay file is a RON value that records a run, and has a `digest` field. The grader works on
//! *replay tokens*, which encode the same run as a string.

use crate::lab::Replay;
use crate::lab::parse::source_map::has_field;
use crate::lab::replay::ReplayError;

/// Converts a replay file into its token, or says why that fails. Returns `None` if the lab did not
/// save the text.
pub(super) fn token(text: &str) -> Option<Result<String, String>> {
    // Look for the start of the RON value first, because a truncated file may have lost its digest.
    // Failing that, a digest is enough to recognise the file.
    let ron = match extract_ron(text) {
        Some(ron) => ron,
        None if has_field(text, "digest") => text.to_owned(),
        None => return None,
    };
    // A `protocol` field means that the student handed in the scenario file instead.
    if has_field(&ron, "protocol") {
        let why = "it is a scenario, which does not record where the run stopped; ask for the \
                   replay file or the token that was saved with it";
        return Some(Err(why.to_owned()));
    }
    Some(match Replay::from_ron("", &ron) {
        Ok(replay) => Ok(replay.to_token()),
        Err(ReplayError::Unreadable(report)) => {
            Err(format!("{} at line {}, column {}", report.message, report.line, report.column))
        }
        Err(other) => Err(other.to_string()),
    })
}

/// Returns the RON value in a text, from its opening to its closing bracket, or to the end if that
/// is missing. The lines before the value are left empty, so that errors have the right line
/// numbers.
fn extract_ron(text: &str) -> Option<String> {
    let lines: Vec<&str> = text.lines().collect();
    let first = lines.iter().position(|line| opens_value(line.trim()))?;
    let last = match lines.iter().rposition(|line| line.trim() == ")") {
        Some(closing) if closing > first => closing,
        _ => lines.len() - 1,
    };
    Some("\n".repeat(first) + &lines[first..=last].join("\n"))
}

fn opens_value(line: &str) -> bool {
    line == "(" || ["Replay(", "Scenario(", "(version"].iter().any(|start| line.starts_with(start))
}
