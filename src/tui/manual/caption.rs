//! The caption of manual mode: what the script's author wrote, or else what has just happened.

use crate::lab::text::results;
use crate::sim::Address;
use crate::sim::kernel::director::Director;
use crate::sim::script::Sentence;
use crate::sim::script::directive::Cue;
use crate::tui::lab::Lab;

/// Returns the written captions of the current action and its rules.
fn written(lab: &Lab, director: &Director) -> Option<String> {
    let lines: Vec<_> = lab.session().scenario().script().collect();
    let action = director.begun.iter().rposition(|(cue, _)| !cue.sentence.is_rule());
    let current = &director.begun[action.unwrap_or(0)..];
    if let [] | [(Cue { sentence: Sentence::Start { .. }, .. }, _)] = current {
        let source = lines.first().filter(|line| line.text.is_empty());
        return Some(source.map_or("The script has not begun.", |line| line.caption).to_owned());
    }
    let captions = current.iter().filter_map(|(cue, _)| Some(lines.get(cue.line)?.caption));
    let text = captions.filter(|it| !it.is_empty()).collect::<Vec<_>>().join(" ");
    // They describe the run that their author saw.
    Some(text).filter(|it| !it.is_empty() && lab.session().is_as_scripted(&lab.scene))
}

/// Returns the node that the latest action concerns.
pub(super) fn subject(lab: &Lab) -> Address {
    let step = results::main_step(lab.session(), lab.action_start());
    step.and_then(|it| it.who).filter(|it| it.is_node()).unwrap_or(lab.selected_member())
}

pub(in crate::tui) fn caption(lab: &Lab) -> String {
    let session = lab.session();
    let Some(director) = session.director() else { return String::new() };
    let is_stepping = lab.manual.is_single_step && !lab.running;
    if let Some(text) = written(lab, director).filter(|_| !director.is_manual && !is_stepping) {
        return text;
    }
    if let Some((cue, _)) = director.begun.last()
        && director.is_manual
        && cue.sentence.is_rule()
        && director.idle_lines().any(|(line, _)| line == cue.line)
    {
        return "The rule acts when a matching message arrives.".to_owned();
    }
    let begun = director.begun.iter().filter(|(_, first)| *first >= lab.action_start());
    let idle = begun.filter(|(cue, _)| director.misses.iter().any(|it| it.0 == cue.line));
    let told = results::result(session, lab.action_start());
    let note =
        idle.map(|(cue, _)| format!("\"{}\" does nothing in this run.", cue.sentence)).next();
    match (told, note) {
        (None, None) if lab.is_quiet() => {
            "Nothing happens until you send a request or fire a timeout.".to_owned()
        }
        (None, None) => "Choose what happens to each message.".to_owned(),
        (told, note) => told.into_iter().chain(note).collect::<Vec<_>>().join(" "),
    }
}
