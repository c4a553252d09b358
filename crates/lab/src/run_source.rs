//! The source of a run: a scenario or a replay.
//!
//! A *scenario* describes a system and its faults. A *replay* is a saved run, and a *replay token*
//! is a replay encoded as a string that can be pasted.
//!
//! The `is_*` functions recognise the other kinds of RON file. They read the file's first token,
//! which `locate` finds for an empty path. RON lets a file omit the struct's name there, so they
//! also look for a field that is typical of the kind.

use std::path::Path;

use faultlab_assets::MOMENTS;
use faultlab_protocols::protocols;

use super::parse::name_lookup;
use super::parse::source_map::{has_field, locate};
use super::replay::{Replay, ReplayError, token};
use super::scenario::builtin;
use super::{ScenarioFile, read_scenario_file};

/// The default seed.
pub const SEED: u64 = 1;

/// A scenario or a replay to run.
#[derive(Debug)]
pub enum RunSource {
    /// A scenario, with the name under which it was loaded.
    Scenario(String, Box<ScenarioFile>),
    /// A saved run.
    Replay(Box<Replay>),
}

impl RunSource {
    /// Parses the text of a file as a scenario, a replay or a replay token.
    ///
    /// # Errors
    /// Fails if the text is invalid, reporting what is wrong and where.
    pub fn read(file: &str, text: &str) -> Result<RunSource, ReplayError> {
        if token::is_meant(text) {
            return Ok(RunSource::Replay(Box::new(Replay::from_token(text)?)));
        }
        // A replay stores a hash of its run in the field `digest`. A scenario has no such field.
        if has_field(text, "digest") {
            return Ok(RunSource::Replay(Box::new(Replay::from_ron(file, text)?)));
        }
        RunSource::scenario(&stem(Path::new(file)), file, text)
    }

    /// Finds a built-in scenario by its name or its protocol's name. If `loosely` is set, letter
    /// case and separators are ignored.
    ///
    /// # Errors
    /// Never fails in practice: a test parses every built-in scenario.
    pub fn find(name: &str, loosely: bool) -> Option<Result<RunSource, ReplayError>> {
        // A protocol's name means its steady scenario, which has no faults.
        let steady = protocols::find(name).map(builtin::steady);
        let mut found = find_builtin(steady.as_deref().unwrap_or(name));
        if found.is_none() && loosely {
            found = find_builtin_loosely(name);
        }

        let (name, text) = found?;
        Some(RunSource::scenario(name, name, text))
    }

    fn scenario(name: &str, file: &str, text: &str) -> Result<RunSource, ReplayError> {
        let described = read_scenario_file(file, text)
            .map_err(|report| ReplayError::Unreadable(Box::new(report)))?;
        Ok(RunSource::Scenario(name.to_owned(), Box::new(described)))
    }
}

/// Returns the name and text of the built-in scenario that has exactly this name. That includes the
/// `MOMENTS`, which are short scripted scenarios.
fn find_builtin(name: &str) -> Option<(&'static str, &'static str)> {
    faultlab_assets::SCENARIOS.iter().chain(MOMENTS).find(|(known, _)| *known == name).copied()
}

/// Like `find_builtin` for the name of a protocol or a scenario, but ignores case and separators.
fn find_builtin_loosely(typed: &str) -> Option<(&'static str, &'static str)> {
    if let Ok(protocol) = name_lookup::protocol(typed) {
        return find_builtin(&builtin::steady(protocol));
    }
    let names = faultlab_assets::SCENARIOS.iter().map(|(name, _)| *name);
    find_builtin(name_lookup::find(typed, names)?)
}

/// Returns whether a file's text is a lesson: it starts with `Lesson`, or it has a `beats` field
/// (the list of steps) and is not a talk.
pub fn is_lesson(text: &str) -> bool {
    text[locate(text, &[])] == *"Lesson" || (has_field(text, "beats") && !is_talk(text))
}

/// Returns whether a file's text is a talk (a prepared presentation): it starts with `Talk` or has
/// a `runs` or `slides` field.
pub fn is_talk(text: &str) -> bool {
    text[locate(text, &[])] == *"Talk" || has_field(text, "runs") || has_field(text, "slides")
}

/// Returns whether a file's text is an incident (a model of a real outage): it starts with
/// `Incident` or has a `cascade` field.
pub fn is_incident(text: &str) -> bool {
    text[locate(text, &[])] == *"Incident" || has_field(text, "cascade")
}

/// Returns the name of a file without its folder and extension.
pub fn stem(path: &Path) -> String {
    let stem = path.file_stem().unwrap_or(path.as_os_str());
    stem.to_string_lossy().into_owned()
}
