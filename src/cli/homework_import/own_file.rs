//! Reads the work of one student: a replay file that the lab saved, or any text with their tokens.

use faultlab_lab::Replay;
use faultlab_lab::parse::source_map::has_field;
use faultlab_lab::replay::ReplayError;

use super::{Work, tokens};

/// Returns one item for each run in the text, or else one that says what is wrong. Unless
/// `is_owner_certain`, a text that could be a list of several students is refused.
pub(super) fn read(text: &str, is_owner_certain: bool) -> Vec<Work> {
    if let Some(ron) = saved_ron(text) {
        return vec![read_saved(&ron)];
    }
    if !is_owner_certain && tokens::has_several_labels(text) {
        let why = "it has several tokens, which may be those of different students; if it is a \
                   list, save it as CSV";
        return vec![Work::Unreadable(why.to_owned())];
    }
    let tokens = tokens::distinct(text);
    if tokens.is_empty() {
        return vec![Work::Unreadable("it has no replay and no replay token".to_owned())];
    }
    tokens.into_iter().map(Work::Token).collect()
}

/// Returns whether a text has a replay file or a scenario in it.
pub(super) fn is_saved_by_lab(text: &str) -> bool {
    saved_ron(text).is_some()
}

fn read_saved(ron: &str) -> Work {
    if has_field(ron, "protocol") {
        let why = "it is a scenario, which does not record where the run stopped; ask for the \
                   replay file or the token that was saved with it";
        return Work::Unreadable(why.to_owned());
    }
    match Replay::from_ron("", ron) {
        Ok(replay) => Work::Token(replay.to_token()),
        Err(ReplayError::Unreadable(report)) => Work::Unreadable(format!(
            "{} at line {}, column {}",
            report.message, report.line, report.column
        )),
        Err(other) => Work::Unreadable(other.to_string()),
    }
}

/// Returns the RON value in a text, without what a student has written around it. The lines before
/// it are left empty, so that errors have the right line numbers.
fn saved_ron(text: &str) -> Option<String> {
    let lines: Vec<&str> = text.lines().collect();
    let first = lines.iter().position(|line| opens_value(line.trim()))?;
    let last = match lines.iter().rposition(|line| line.trim() == ")") {
        Some(closing) if closing > first => closing,
        _ => lines.len() - 1,
    };
    let ron = "\n".repeat(first) + &lines[first..=last].join("\n");
    (has_field(&ron, "scenario") || has_field(&ron, "protocol")).then_some(ron)
}

fn opens_value(line: &str) -> bool {
    line == "(" || ["Replay(", "Scenario(", "(version"].iter().any(|start| line.starts_with(start))
}
