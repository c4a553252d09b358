//! Suggests the command that opens a protocol, scenario, lesson, talk or incident.
//!
//! For example, `faultlab raft` gets the tip "to open the protocol, use 'faultlab lab raft'".

use clap::builder::StyledStr;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use faultlab_assets::TALKS;
use faultlab_course::lessons::topics;
use faultlab_lab::parse::name_lookup;
use faultlab_lab::parse::translate_ron_errors::one_of;
use faultlab_lab::{RunSource, incidents};
use faultlab_lessons::LESSONS;

/// Adds tips to the error for an unknown subcommand, if another command accepts that name.
pub(super) fn add_tips(mut error: clap::Error) -> clap::Error {
    if error.kind() != ErrorKind::InvalidSubcommand {
        return error;
    }
    let Some(ContextValue::String(typed)) = error.get(ContextKind::InvalidSubcommand) else {
        return error;
    };
    let tips = tips_for(typed);
    if !tips.is_empty() {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    }
    error
}

/// Returns one tip for each thing that `typed` may name. An incident is also a scenario, but gets
/// only the tip for `replay`.
fn tips_for(typed: &str) -> Vec<StyledStr> {
    let mut tips = Vec::new();
    let match_loosely = true;
    if let Ok(protocol) = name_lookup::protocol(typed) {
        tips.push(tip("protocol", "lab", protocol.name));
    } else if let Some(Ok(RunSource::Scenario(name, _))) = RunSource::find(typed, match_loosely)
        && incidents::names().all(|incident| incident != name)
    {
        tips.push(tip("scenario", "lab", &name));
    }

    for incident in incidents_containing(typed) {
        tips.push(tip("incident", "replay", incident));
    }
    let named_lesson = name_lookup::find(typed, LESSONS.iter().map(|(name, _)| *name));
    if let Some(lesson) = named_lesson.or_else(|| topics::lesson_on(typed)) {
        tips.push(tip("lesson", "learn", lesson));
    }
    if let Some(talk) = name_lookup::find(typed, TALKS.iter().map(|(name, _)| *name)) {
        tips.push(tip("talk", "present", talk));
    }
    tips
}

fn tip(kind: &str, command: &str, name: &str) -> StyledStr {
    format!("to open the {kind}, use 'faultlab {command} {name}'").into()
}

/// Returns a line to append to an error, if `typed` is part of an incident's name.
pub(super) fn incident_help(typed: &str) -> Option<String> {
    let names: Vec<&str> = incidents_containing(typed).collect();
    (!names.is_empty()).then(|| format!("\nhelp: did you mean {}?", one_of(&names)))
}

/// Lists the built-in incidents whose names contain `typed`, ignoring case and separators.
fn incidents_containing(typed: &str) -> impl Iterator<Item = &'static str> {
    let typed = normalise(typed);
    incidents::names().filter(move |name| !typed.is_empty() && normalise(name).contains(&typed))
}

fn normalise(name: &str) -> String {
    name.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "")
}
