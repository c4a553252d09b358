//! Resolves the argument that selects a run: a scenario name, a replay token, or the path of a
//! scenario or replay file.

use std::path::Path;

use super::suggest_command::incident_help;
use super::{CliError, Result, print_error};
use crate::cli::files;
use crate::incidents;
use crate::incidents::Incident;
pub use crate::lab::RunSource;
use crate::lab::parse::source_map::locate;
use crate::lab::parse::translate_ron_errors::a;
use crate::lab::parse::{FILE_BYTES_MAX, name_lookup};
use crate::lab::replay::token;
pub use crate::lab::run_source::{SEED, stem};
use crate::lab::run_source::{is_incident, is_lesson, is_talk};
use crate::lab::scenario::script::saved_seed;
use crate::lab::scenario::switch_overrides::with_settings;
use crate::lab::scenario::{builtin, read_scenario};
use crate::lab::{Replay, Scenario, ScenarioFile, decode};
use crate::protocols;
use crate::sim::{Instant, Span};
use crate::talks::{Talk, TalkPosition};

/// The longest run that can be requested. Equal to the maximum length of a scenario.
const UNTIL_MAX: Span = Span::secs(3_600);

/// A run as the command line selects it.
#[derive(Debug)]
pub struct Resolved {
    pub source: RunSource,
    /// The historical incident that the argument names or that its scenario models.
    pub incident: Option<&'static Incident>,
    /// The requested seed, or else the one that the scenario was saved with, or else the incident's.
    /// A replay has its own seed, so it gets no default.
    pub seed: Option<u64>,
}

impl RunSource {
    /// Applies the `--set` overrides. If there are any, drops the file's `what_if` expectations,
    /// which were written for the unmodified scenario.
    ///
    /// # Errors
    /// Fails if a setting is unknown or invalid, or if the source is a replay, whose settings are
    /// fixed.
    pub fn set(self, settings: &[String]) -> Result<RunSource> {
        if settings.is_empty() {
            return Ok(self);
        }
        let RunSource::Scenario(name, described) = self else {
            let message =
                "--set cannot be used with a replay, which has its own settings".to_owned();
            return Err(CliError::from(message));
        };
        let settings = settings.join(", ");
        let changed =
            current_or_former(&name, &described.scenario, |it| with_settings(it, &settings));
        let scenario = changed.map_err(|error| CliError::from(format!("--set: {error}")))?;
        Ok(RunSource::Scenario(name, Box::new(ScenarioFile { scenario, what_if: Vec::new() })))
    }
}

/// Calls `apply` to apply the `--set` overrides to `scenario`. If that fails for a built-in
/// scenario, tries earlier versions of the scenario so that old scripts still work, and warns if
/// one is used.
pub(super) fn current_or_former<T, E>(
    name: &str,
    scenario: &Scenario,
    apply: impl Fn(&Scenario) -> std::result::Result<T, E>,
) -> std::result::Result<T, E> {
    apply(scenario).or_else(|error| {
        let read = |text| read_scenario(name, text).ok();
        // The settings were rejected. Try earlier versions of the scenario only if it is the
        // built-in one, and not a user's file with the same name.
        if builtin::find(name).and_then(read).as_ref() != Some(scenario) {
            return Err(error);
        }
        let mut versions = builtin::FORMER.iter().filter(|(known, _)| *known == name);
        let changed = versions.find_map(|(_, text)| apply(&read(text)?).ok()).ok_or(error)?;
        print_error(&format_args!(
            "warning: these settings fit only an earlier version of `{name}`, which is used \
             instead\n"
        ));
        Ok(changed)
    })
}

/// Resolves a command-line argument to a run: a replay token, a built-in scenario, a protocol's
/// default scenario or a file. Built-in names take precedence over files. They are matched loosely
/// (ignoring case and separators) unless the argument looks like a file path.
pub fn given(argument: &str) -> Result<RunSource> {
    Ok(read(argument)?.source)
}

/// Like [`given`], but also returns the seed that a scenario was saved with, or else the usual one.
pub fn given_with_seed(argument: &str) -> Result<(RunSource, u64)> {
    read(argument).map(|it| (it.source, it.seed.unwrap_or(SEED)))
}

/// Like [`given`], but also finds the run's incident and seed.
pub fn resolve(argument: &str, requested_seed: Option<u64>) -> Result<Resolved> {
    let Resolved { source, incident, seed } = read(argument)?;
    let (incident, default_seed) = match &source {
        RunSource::Scenario(_, described) => {
            let incident = incident.or_else(|| incidents::of(&described.scenario));
            (incident, seed.or(incident.map(|it| it.seed)))
        }
        RunSource::Replay(replay) => {
            (replay.scenario.scenario().ok().and_then(|it| incidents::of(&it)), None)
        }
    };
    Ok(Resolved { source, incident, seed: requested_seed.or(default_seed) })
}

/// Returns only the incident and the seed that a file gives itself.
fn read(argument: &str) -> Result<Resolved> {
    let plain = |source| Resolved { source, incident: None, seed: None };
    if token::is_meant(argument) {
        return Ok(plain(RunSource::Replay(Box::new(Replay::from_token(argument)?))));
    }
    if let Some(given) = RunSource::find(argument, !is_file(argument)) {
        return Ok(plain(given?));
    }
    if !is_file(argument) {
        return Err(CliError::from(unknown_name_error(argument)));
    }
    let bytes = files::read_bytes(Path::new(argument), FILE_BYTES_MAX as u64)?;
    let text = decode(argument, &bytes)?;
    if !is_incident(&text) {
        require_kind(argument, &text, "Scenario")?;
        return Ok(Resolved {
            seed: saved_seed(&text),
            ..plain(RunSource::read(argument, &text)?)
        });
    }
    let incident = incidents::read(argument, &text)?;
    let described = ScenarioFile { scenario: incident.scenario().clone(), what_if: Vec::new() };
    let source = RunSource::Scenario(stem(Path::new(argument)), Box::new(described));
    Ok(Resolved { incident: Some(incident), ..plain(source) })
}

/// When a run stops: a duration since its start, or a UTC time during an incident.
#[derive(Clone, Debug)]
pub enum Until {
    Simulated(Instant),
    Utc(String),
}

impl Until {
    pub fn parse(text: &str) -> std::result::Result<Until, String> {
        if text.contains(':') {
            Ok(Until::Utc(text.to_owned()))
        } else {
            instant(text).map(Until::Simulated)
        }
    }

    pub fn resolve(&self, incident: Option<&Incident>) -> Result<Instant> {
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
    pub fn parse(text: &str) -> std::result::Result<Position, String> {
        let step = text.parse().ok().filter(|it| *it > 0).map(Position::Step);
        step.map_or_else(|| Until::parse(text).map(Position::Time), Ok)
    }

    pub fn time(&self, incident: Option<&Incident>) -> Result<Instant> {
        match self {
            Position::Time(time) => time.resolve(incident),
            Position::Step(step) => {
                Err(format!("`{step}` has no unit; expected a duration such as {step}s").into())
            }
        }
    }

    pub fn step(&self, talk: &Talk) -> Result<TalkPosition> {
        let Position::Step(step) = self else {
            return Err(format!(
                "a talk has steps instead of times; expected a number from 1 to {}",
                talk.beats.len()
            )
            .into());
        };
        Ok(talk.numbered(*step)?)
    }
}

/// Returns the text of the regular file or built-in scenario that an argument names.
pub(super) fn scenario_text(argument: &str) -> Option<String> {
    if let Some((_, text)) = builtin::SCENARIOS.iter().find(|(name, _)| *name == argument) {
        return Some((*text).to_owned());
    }
    let path = Some(Path::new(argument)).filter(|path| path.is_file())?;
    decode(argument, &files::read_bytes(path, FILE_BYTES_MAX as u64).ok()?).ok()
}

/// Returns whether an argument refers to a file: one has that name, or it has an extension or a
/// directory. A folder does not hide a built-in name.
pub fn is_file(argument: &str) -> bool {
    let path = Path::new(argument);
    let is_folder_name = path.is_dir() && path.file_name().is_some();
    path.exists() && !is_folder_name || path.extension().is_some() || path.components().count() > 1
}

fn unknown_name_error(name: &str) -> String {
    let scenarios = builtin::SCENARIOS.iter().map(|(name, _)| *name);
    let protocols = protocols::PROTOCOLS.iter().map(|entry| entry.name);
    let expected = "a file, a replay token (FL3-…), or a name from `faultlab scenarios` or \
                    `faultlab protocols`";
    if let Some(help) = incident_help(name) {
        return name_lookup::unknown("scenario", name, expected, &[]) + &help;
    }
    name_lookup::unknown(
        "scenario",
        name,
        expected,
        &scenarios.chain(protocols).collect::<Vec<_>>(),
    )
}

/// Parses a duration argument as a time since the start of the run.
pub fn instant(text: &str) -> std::result::Result<Instant, String> {
    let span = Span::parse(text)?;
    if span > UNTIL_MAX {
        return Err(format!("`{text}` is too long; expected at most {UNTIL_MAX}"));
    }
    Ok(Instant(span.0))
}

/// Refuses a file of another kind than `wanted`, such as `"Talk"`, and names the command for it.
pub(super) fn require_kind(name: &str, text: &str, wanted: &str) -> Result<()> {
    let kinds = [
        (is_incident(text), "Incident", "replay"),
        (is_lesson(text), "Lesson", "learn"),
        (is_talk(text), "Talk", "present"),
        (text[locate(text, &[])] == *"Scenario", "Scenario", "lab"),
    ];
    match kinds.into_iter().find(|it| it.0) {
        Some((_, kind, command)) if kind != wanted => {
            let [kind, wanted] = [kind, wanted].map(|it| a(&it.to_lowercase()));
            Err(format!("{name} is {kind}, not {wanted}; open it with `faultlab {command}`").into())
        }
        _ => Ok(()),
    }
}
