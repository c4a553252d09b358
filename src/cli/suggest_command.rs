//! Suggests the command that opens a protocol, scenario, lesson, talk or incident.

use clap::error::{ContextKind, ContextValue, ErrorKind};

use crate::incidents;
use crate::lab::RunSource;
use crate::lab::parse::name_lookup;
use crate::lab::parse::translate_ron_errors::one_of;
use crate::lessons::{LESSONS, topics};
use crate::talks::TALKS;

/// Adds tips to the error for an unknown subcommand, if another command accepts that name.
pub(super) fn add_tips(mut error: clap::Error) -> clap::Error {
    let (ErrorKind::InvalidSubcommand, Some(ContextValue::String(typed))) =
        (error.kind(), error.get(ContextKind::InvalidSubcommand))
    else {
        return error;
    };
    let tip = |kind: &str, command: &str, name: &str| {
        format!("to open the {kind}, use 'faultlab {command} {name}'").into()
    };
    let mut tips = Vec::new();
    if let Ok(protocol) = name_lookup::protocol(typed) {
        tips.push(tip("protocol", "lab", protocol.name));
    } else if let Some(Ok(RunSource::Scenario(name, _))) = RunSource::find(typed, true)
        && incidents::names().all(|it| it != name)
    {
        tips.push(tip("scenario", "lab", &name));
    }
    tips.extend(incidents_containing(typed).map(|name| tip("incident", "replay", name)));
    let lesson = name_lookup::find(typed, LESSONS.iter().map(|it| it.0));
    let lesson = lesson.or_else(|| topics::lesson_on(typed));
    tips.extend(lesson.map(|name| tip("lesson", "learn", name)));
    let talk = name_lookup::find(typed, TALKS.iter().map(|it| it.0));
    tips.extend(talk.map(|name| tip("talk", "present", name)));
    if !tips.is_empty() {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
    }
    error
}

/// Returns a line to append to an error, if `typed` is part of an incident's name.
pub(super) fn incident_help(typed: &str) -> Option<String> {
    let names: Vec<&str> = incidents_containing(typed).collect();
    (!names.is_empty()).then(|| format!("\nhelp: did you mean {}?", one_of(&names)))
}

/// Lists the built-in incidents whose names contain `typed`, ignoring case and separators.
fn incidents_containing(typed: &str) -> impl Iterator<Item = &'static str> {
    let letters = |name: &str| name.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    let typed = letters(typed);
    incidents::names().filter(move |name| !typed.is_empty() && letters(name).contains(&typed))
}
