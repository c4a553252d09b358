//! Resolves the argument that selects a run: a scenario name, a replay token, or the path of a
//! scenario or replay file.
//!
//! A *replay* is a recorded run, and a *replay token* is a replay encoded as a string (`FL3-…`). An
//! *incident* is a scenario that models a real outage.
//!
//! There are three entry points: [`read_source`] returns only the scenario or replay, [`read`] adds
//! the incident and the seed that a file states, and [`resolve`] also fills in their defaults. The
//! module also parses the times and step numbers of `--until`, `--at`, `--from` and `--to`.

use std::path::Path;

use faultlab_course::talks::{Talk, TalkPosition};
use faultlab_lab::incidents::{self, Incident};
use faultlab_lab::parse::source_map::locate;
use faultlab_lab::parse::translate_ron_errors::a as with_article;
use faultlab_lab::parse::{FILE_BYTES_MAX, name_lookup};
use faultlab_lab::replay::token;
use faultlab_lab::run_source::{is_incident, is_lesson, is_talk, stem};
use faultlab_lab::scenario::script::saved_seed;
use faultlab_lab::scenario::switch_overrides::with_settings;
use faultlab_lab::{Replay, RunSource, ScenarioFile, decode};
use faultlab_protocols::protocols;
use faultlab_sim::{Instant, Span};

use super::suggest_command::incident_help;
use super::{CliError, Result};
use crate::cli::files;

/// The longest run that can be requested. Equal to the maximum length of a scenario.
const UNTIL_MAX: Span = Span::secs(3_600);

/// A run as the command line selects it.
#[derive(Debug)]
pub(crate) struct Resolved {
    pub source: RunSource,
    /// The historical incident that the argument names or that its scenario models.
    pub incident: Option<&'static Incident>,
    /// The requested seed, or else the one that the scenario was saved with, or else the
    /// incident's. A replay has its own seed, so it gets no default.
    pub seed: Option<u64>,
}

impl Resolved {
    fn without_defaults(source: RunSource) -> Resolved {
        Resolved { source, incident: None, seed: None }
    }
}

/// Resolves a command-line argument as [`read`] does, and also finds the built-in incident that the
/// run models, and the seed to use.
pub(crate) fn resolve(argument: &str, requested_seed: Option<u64>) -> Result<Resolved> {
    let Resolved { source, mut incident, seed: saved_seed } = read(argument)?;
    let mut seed = requested_seed;
    match &source {
        RunSource::Scenario(_, file) => {
            incident = incident.or_else(|| incidents::of(&file.scenario));
            seed = seed.or(saved_seed).or(incident.map(|incident| incident.seed));
        }
        RunSource::Replay(replay) => {
            incident =
                replay.scenario.scenario().ok().and_then(|scenario| incidents::of(&scenario));
        }
    }
    Ok(Resolved { source, incident, seed })
}

/// Like [`read`], but returns only the scenario or replay.
pub(crate) fn read_source(argument: &str) -> Result<RunSource> {
    Ok(read(argument)?.source)
}

/// Reads the run that an argument names: a replay token, a built-in scenario, a protocol's default
/// scenario or a file. The incident and the seed are set only if a file gives them itself.
///
/// Built-in names take precedence over files. They are matched loosely (ignoring case and
/// separators) unless the argument looks like a file path.
pub(crate) fn read(argument: &str) -> Result<Resolved> {
    if token::is_meant(argument) {
        let replay = Replay::from_token(argument)?;
        return Ok(Resolved::without_defaults(RunSource::Replay(Box::new(replay))));
    }
    let match_loosely = !is_file(argument);
    if let Some(builtin) = RunSource::find(argument, match_loosely) {
        return Ok(Resolved::without_defaults(builtin?));
    }
    if !is_file(argument) {
        return Err(CliError::from(unknown_name_error(argument)));
    }
    read_file(argument)
}

/// Reads an incident, scenario or replay file.
fn read_file(path: &str) -> Result<Resolved> {
    let text = read_text(path)?;
    if is_incident(&text) {
        let incident = incidents::read(path, &text)?;
        let file = ScenarioFile { scenario: incident.scenario().clone(), what_if: Vec::new() };
        let source = RunSource::Scenario(stem(Path::new(path)), Box::new(file));
        return Ok(Resolved { source, incident: Some(incident), seed: None });
    }

    require_kind(path, &text, "Scenario")?;
    let seed = saved_seed(&text);
    Ok(Resolved { source: RunSource::read(path, &text)?, incident: None, seed })
}

/// Reads and decodes a user's RON file of any kind.
pub(super) fn read_text(path: &str) -> Result<String> {
    let bytes = files::read_bytes(Path::new(path), FILE_BYTES_MAX as u64)?;
    Ok(decode(path, &bytes)?)
}

/// Drops the file's `what_if` expectations, for a command that shows only the run itsource.
pub(super) fn without_what_ifs(mut source: RunSource) -> RunSource {
    if let RunSource::Scenario(_, file) = &mut source {
        file.what_if.clear();
    }
    source
}

/// Applies the `--set` overrides to the scenario. The file's what-ifs stay as they were
/// written, so a command that judges them must apply them to the new scenario.
///
/// # Errors
/// Fails if a setting is unknown or invalid, or if the source is a replay, whose settings are
/// fixed.
pub(super) fn apply_settings(source: RunSource, settings: &[String]) -> Result<RunSource> {
    if settings.is_empty() {
        return Ok(source);
    }
    let RunSource::Scenario(name, file) = source else {
        let message = "--set cannot be used with a replay, which has its own settings".to_owned();
        return Err(CliError::from(message));
    };

    let settings = settings.join(", ");
    let changed = with_settings(&file.scenario, &settings);
    let scenario = changed.map_err(|error| CliError::from(format!("--set: {error}")))?;
    Ok(RunSource::Scenario(name, Box::new(ScenarioFile { scenario, ..*file })))
}

/// When a run stops: a duration since its start, or a UTC time during an incident.
#[derive(Clone, Debug)]
pub enum Until {
    Simulated(Instant),
    Utc(String),
}

impl Until {
    pub(crate) fn parse(text: &str) -> std::result::Result<Until, String> {
        if text.contains(':') {
            Ok(Until::Utc(text.to_owned()))
        } else {
            parse_instant(text).map(Until::Simulated)
        }
    }

    /// Converts the time to simulated time. A UTC time needs the `incident` that the run models.
    pub(crate) fn resolve(&self, incident: Option<&Incident>) -> Result<Instant> {
        match (self, incident) {
            (Until::Simulated(at), _) => Ok(*at),
            (Until::Utc(time), Some(incident)) => Ok(incident.parse_instant(time)?),
            (Until::Utc(time), None) => Err(CliError::from(format!(
                "`{time}` is a time of day, which only incidents have; expected a duration such \
                 as 60s"
            ))),
        }
    }
}

/// A time in a run, or the number of a step in a talk.
#[derive(Clone, Debug)]
pub enum Position {
    Time(Until),
    Step(usize),
}

impl Position {
    pub(crate) fn parse(text: &str) -> std::result::Result<Position, String> {
        match text.parse::<usize>() {
            Ok(step) if step > 0 => Ok(Position::Step(step)),
            _ => Until::parse(text).map(Position::Time),
        }
    }

    /// Returns the position as a time in a run. Fails if it is a step number.
    pub(crate) fn time(&self, incident: Option<&Incident>) -> Result<Instant> {
        match self {
            Position::Time(time) => time.resolve(incident),
            Position::Step(step) => {
                Err(format!("`{step}` has no unit; expected a duration such as {step}s").into())
            }
        }
    }

    /// Returns the start of the step of `talk` that the position names. Fails if it is a time.
    pub(crate) fn step(&self, talk: &Talk) -> Result<TalkPosition> {
        let Position::Step(step) = self else {
            let count = talk.slides.len();
            let message =
                format!("a talk has steps instead of times; expected a number from 1 to {count}");
            return Err(message.into());
        };
        Ok(talk.numbered(*step)?)
    }
}

/// Returns the text of the regular file or built-in scenario that an argument names.
pub(super) fn scenario_text(argument: &str) -> Option<String> {
    if let Some((_, text)) = faultlab_assets::SCENARIOS.iter().find(|(name, _)| *name == argument) {
        return Some((*text).to_owned());
    }
    if !Path::new(argument).is_file() {
        return None;
    }
    read_text(argument).ok()
}

/// Returns whether an argument refers to a file: one has that name, or it has an extension or a
/// directory. The bare name of a folder does not count, so that a folder called `raft` does not
/// hide the built-in `raft`.
pub(crate) fn is_file(argument: &str) -> bool {
    let path = Path::new(argument);
    // `.` and `..` have no file name, so they are not the bare name of a folder.
    let is_folder_name = path.is_dir() && path.file_name().is_some();
    let looks_like_path = path.extension().is_some() || path.components().count() > 1;
    (path.exists() && !is_folder_name) || looks_like_path
}

fn unknown_name_error(name: &str) -> String {
    let expected = "a file, a replay token (FL3-…), or a name from `faultlab scenarios` or \
                    `faultlab protocols`";
    if let Some(help) = incident_help(name) {
        return name_lookup::unknown("scenario", name, expected, &[]) + &help;
    }

    let scenarios = faultlab_assets::SCENARIOS.iter().map(|(name, _)| *name);
    let protocols = protocols::PROTOCOLS.iter().map(|entry| entry.name);
    let known: Vec<&str> = scenarios.chain(protocols).collect();
    name_lookup::unknown("scenario", name, expected, &known)
}

/// Parses a duration argument as a time since the start of the run.
fn parse_instant(text: &str) -> std::result::Result<Instant, String> {
    let span = Span::parse(text)?;
    if span > UNTIL_MAX {
        return Err(format!("`{text}` is too long; expected at most {UNTIL_MAX}"));
    }
    Ok(Instant(span.0))
}

/// Refuses a file of another kind than `wanted`, such as `"Talk"`, and names the command for it.
pub(super) fn require_kind(name: &str, text: &str, wanted: &str) -> Result<()> {
    // The empty path locates the type name with which a RON file begins, as in `Scenario(…)`.
    let type_name = &text[locate(text, &[])];
    let (kind, command) = if is_incident(text) {
        ("Incident", "replay")
    } else if is_lesson(text) {
        ("Lesson", "learn")
    } else if is_talk(text) {
        ("Talk", "present")
    } else if type_name == "Scenario" {
        ("Scenario", "lab")
    } else {
        return Ok(());
    };
    if kind == wanted {
        return Ok(());
    }

    let found = with_article(&kind.to_lowercase());
    let expected = with_article(&wanted.to_lowercase());
    Err(format!("{name} is {found}, not {expected}; open it with `faultlab {command}`").into())
}
