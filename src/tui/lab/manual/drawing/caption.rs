//! Chooses the caption of manual mode: what the script's author wrote, or else what has just
//! happened.
//!
//! In manual mode, the clock is stopped and the user or a script decides what happens to each
//! message. The `Director` plays the script. Its `begun` lists the lines (*cues*) that have
//! started, each with its first trace record, and `is_manual` means that the user is in control.
//!
//! A line is either an *action*, such as a request, or a *rule* that applies to the messages which
//! follow from the action before it, such as dropping one.

use faultlab_lab::text::results;
use faultlab_sim::Address;
use faultlab_sim::kernel::director::Director;
use faultlab_sim::script::{ScriptLine, Sentence};
use itertools::Itertools;

use crate::tui::lab::Lab;

/// Returns the first of these that applies: the author's caption, a note that a rule has yet to
/// act, the result of the latest action, or a prompt for the next one.
pub(crate) fn caption(lab: &Lab) -> String {
    let Some(director) = lab.session().director() else { return String::new() };

    // An author's caption describes a whole line of the script, so do not show it while the user
    // steps through that line one message at a time.
    let is_stepping = lab.manual.is_single_step && !lab.run.running;
    if !director.is_manual
        && !is_stepping
        && let Some(text) = authored_caption(lab, director)
    {
        return text;
    }
    if director.is_manual && is_latest_rule_waiting(director) {
        return "The rule acts when a matching message arrives.".to_owned();
    }

    let outcome = results::result(lab.session(), lab.action_start());
    match (outcome, no_effect_note(lab, director)) {
        (Some(outcome), Some(note)) => format!("{outcome} {note}"),
        (Some(text), None) | (None, Some(text)) => text,
        (None, None) if lab.is_quiet() => {
            "Nothing happens until you send a request or fire a timeout.".to_owned()
        }
        (None, None) => "Choose what happens to each message.".to_owned(),
    }
}

/// Returns the captions that the script has for the current action and its rules.
fn authored_caption(lab: &Lab, director: &Director) -> Option<String> {
    let lines: Vec<_> = lab.session().scenario().script_lines().collect();
    let latest_action = director.begun.iter().rposition(|(cue, _)| !cue.sentence.is_rule());
    let current_cues = &director.begun[latest_action.unwrap_or(0)..];

    // Nothing has happened yet if no line has begun, or only one that sets a node's initial state.
    let is_at_start =
        matches!(current_cues, [] | [(ScriptLine { sentence: Sentence::Start { .. }, .. }, _)]);
    if is_at_start {
        // A first line that has only a caption introduces the script.
        let introduction = match lines.first() {
            Some(line) if line.text.is_empty() => line.caption,
            _ => "The script has not begun.",
        };
        return Some(introduction.to_owned());
    }

    let text = current_cues
        .iter()
        .filter_map(|(cue, _)| lines.get(cue.index))
        .map(|line| line.caption)
        .filter(|caption| !caption.is_empty())
        .join(" ");
    // The captions describe the run that their author saw, and may be false of any other.
    if text.is_empty() || !lab.session().is_as_scripted(&lab.run.snapshot) {
        return None;
    }
    Some(text)
}

/// Returns whether the latest line is a rule that has not acted yet.
fn is_latest_rule_waiting(director: &Director) -> bool {
    let Some((cue, _)) = director.begun.last() else { return false };
    cue.sentence.is_rule() && director.idle_lines().any(|(line, _)| line == cue.index)
}

/// Names the first line of the latest action that had nothing to act on, if there is one.
fn no_effect_note(lab: &Lab, director: &Director) -> Option<String> {
    let action_start = lab.action_start();
    let (cue, _) = director.begun.iter().find(|(cue, first_record)| {
        *first_record >= action_start && director.misses.iter().any(|(line, _)| *line == cue.index)
    })?;
    Some(format!("\"{}\" does nothing in this run.", cue.sentence))
}

/// Returns the node that the latest action concerns, or else the selected node or client.
pub(super) fn acting_member(lab: &Lab) -> Address {
    let main_step = results::main_step(lab.session(), lab.action_start());
    match main_step.and_then(|record| record.who) {
        Some(actor) if actor.is_node() => actor,
        _ => lab.selected_member(),
    }
}
