//! `faultlab present`: presents a talk, controlled with a presentation remote.
//!
//! A lesson, an incident, a script or a saved run can be presented too, and is first converted into
//! a talk. A talk is a list of slides (`Talk::slides`), each of which plays part of a run.
//!
//! `--check` *rehearses* a talk: it plays every slide without a screen, and reports those that do
//! not go as written.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use faultlab_assets::TALKS;
use faultlab_course::lessons::read_lesson;
use faultlab_course::talks::cast::RehearsalProblem;
use faultlab_course::talks::{self, IdleLine, Phase, SavedTalk, Talk, read_talk};
use faultlab_lab::parse::name_lookup;
use faultlab_lab::parse::source_map::locate_field;
use faultlab_lab::replay::token;
use faultlab_lab::run_source::{is_incident, is_lesson, is_talk};
use faultlab_lab::scenario::script;
use faultlab_lab::{Replay, RunSource, incidents};
use faultlab_sim::Span;
use faultlab_support::english;

use crate::cli::output::text_layout::{paragraph, wrap_hanging, wrap_long_lines};
use crate::cli::resolve_run_argument::{is_file, read_text, require_kind};
use crate::cli::run_within_event_limit::{
    require_incident_within_limit, require_talk_within_limit, require_within_limit,
};
use crate::cli::{
    CliError, NOT_AS_EXPECTED, Result, former_scenarios, idle_lines, launch_tui, print,
    print_error, talk_state,
};
use crate::tui::app::talk_rehearsal::{self, RehearsedScreen};
use crate::tui::screen::startup_options::{StartScreen, TalkStart};

/// An interrupted talk is resumed if it is reopened within this many seconds of its last slide.
/// After that, it is assumed to be a new lecture.
const RESUME_WINDOW_SECS: u64 = 2 * 3_600;
/// The seed of the random key presses with which `--check` rehearses a talk.
const REHEARSAL_SEED: u64 = 1;

/// The arguments of `present`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A talk, lesson, textbook moment or incident by name or file, a script, or a saved run; if
    /// omitted, the talks are listed
    #[arg(value_name = "TALK|FILE|TOKEN")]
    talk: Option<String>,
    /// Do a dry run: print the outline, and report steps that do not go as written
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    pub(crate) display: launch_tui::DisplayOptions,
}

/// A talk, with a name that [`load_talk`] accepts to load it again.
pub(crate) struct NamedTalk {
    pub name: String,
    pub talk: Talk,
}

/// Presents a talk, does a dry run of it, or lists the built-in talks.
pub(crate) fn run(
    args: &Args,
    lesson_paths: Vec<PathBuf>,
    display: launch_tui::DisplayOptions,
) -> Result<ExitCode> {
    match &args.talk {
        Some(wanted) if args.check => check(wanted),
        Some(wanted) => launch_tui::open(start(wanted)?, lesson_paths, display.for_projector()),
        None => list(),
    }
}

fn list() -> Result<ExitCode> {
    for (name, text) in TALKS {
        let talk = read_talk(name, text)?;
        let title = format!("{} ({} minutes)", talk.title, minutes(talk.duration()));
        print(wrap_hanging(&format!("{name:<14} "), &title))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Opens a talk where it was interrupted, or at the start.
fn start(wanted: &str) -> Result<StartScreen> {
    let NamedTalk { name, talk } = load_talk(wanted)?;
    // Discard any command left over from an earlier talk.
    let _ = talk_state::take_command();

    let mut start = TalkStart::new(name, talk);
    match talk_state::load() {
        Some(saved) if can_resume(&saved, &start.name) => start.resume(&saved),
        _ => talk_state::clear(),
    }
    Ok(StartScreen::Talk(Box::new(start)))
}

fn can_resume(saved: &SavedTalk, name: &str) -> bool {
    let seconds_since_last_step = talk_state::unix_seconds().saturating_sub(saved.reached);
    saved.talk == name && !saved.is_over && seconds_since_last_step < RESUME_WINDOW_SECS
}

/// Loads the talk that an argument names: a replay token, a file or a built-in name.
pub(crate) fn load_talk(wanted: &str) -> Result<NamedTalk> {
    let loaded = if token::is_meant(wanted) {
        let talk = talks::of_run(&Replay::from_token(wanted)?)?;
        require_talk_within_limit("token", &talk)?;
        NamedTalk { name: wanted.to_owned(), talk }
    } else if is_file(wanted) {
        let talk = talk_from_text(wanted, &read_text(wanted)?)?;
        let path = std::path::absolute(wanted).unwrap_or_else(|_| PathBuf::from(wanted));
        NamedTalk { name: path.display().to_string(), talk }
    } else {
        load_builtin_talk(wanted)?
    };

    // A talk that was generated from a lesson without questions has no slides.
    if loaded.talk.slides.is_empty() {
        return Err(format!("{} has no questions or actions to present", loaded.name).into());
    }
    for note in &loaded.talk.replay_notes {
        print_error(&format_args!("note: {note}"));
    }
    Ok(loaded)
}

/// Loads a talk by a built-in name. An incident without a talk of its own gets a generated one.
fn load_builtin_talk(wanted: &str) -> Result<NamedTalk> {
    let incidents_without_talks = faultlab_assets::INCIDENTS
        .iter()
        .map(|(name, _)| *name)
        .filter(|name| talks::find(name).is_none());
    let names: Vec<&str> = talks::presentable().chain(incidents_without_talks).collect();
    let Some(name) = name_lookup::find(wanted, names.iter().copied()) else {
        let expected = "a file, a replay token, a textbook moment, or a name from \
                        `faultlab present` or `faultlab lessons`";
        return Err(CliError::from(name_lookup::unknown("talk", wanted, expected, &names)));
    };

    let talk = if let Some(talk) = talks::present(name) {
        talk?
    } else {
        let incident = incidents::find(name).expect("the name is in one of the lists");
        talks::from_incident::build_talk(incident)
    };
    Ok(NamedTalk { name: name.to_owned(), talk })
}

/// Converts the text of any kind of file that can be presented into a talk. Fails if one of its
/// runs would exceed the limit on simulated events.
fn talk_from_text(file: &str, text: &str) -> Result<Talk> {
    let talk = if is_lesson(text) {
        talks::of_lesson(&read_lesson(file, text)?)
    } else if is_incident(text) {
        let incident = incidents::read(file, text)?;
        require_incident_within_limit(file, incident, incident.seed)?;
        talks::from_incident::build_talk(incident)
    } else if is_saved_run(text) {
        talk_from_saved_run(file, text)?
    } else {
        require_kind(file, text, "Talk")?;
        read_talk(file, text)?
    };
    require_talk_within_limit(file, &talk)?;
    Ok(talk)
}

/// Returns whether a file is a scenario that has a script, or a replay, which has a digest.
fn is_saved_run(text: &str) -> bool {
    let has_field = |field| locate_field(text, field).is_some();
    (has_field("script") || has_field("digest")) && !is_talk(text)
}

fn talk_from_saved_run(name: &str, text: &str) -> Result<Talk> {
    match RunSource::read(name, text)? {
        RunSource::Replay(replay) => Ok(talks::of_run(&replay)?),
        RunSource::Scenario(_, file) => {
            let seed = script::saved_seed(text).unwrap_or(script::SEED);
            require_within_limit(name, &file.scenario, seed, file.scenario.until)?;
            Ok(talks::of_script(file.scenario, seed))
        }
    }
}

/// Does a dry run of a talk, and prints its outline and any problems.
fn check(wanted: &str) -> Result<ExitCode> {
    let NamedTalk { name, talk } = load_talk(wanted)?;
    let (screens, problems) = talk_rehearsal::rehearsal(&talk, REHEARSAL_SEED);
    print_outline(&talk, &screens)?;

    let errors = report_rehearsal(wanted, &problems, REHEARSAL_SEED);
    if errors.is_empty() {
        let caveat = match problems.len() {
            0 => String::new(),
            warnings => format!(", apart from {}", english::count(warnings, "warning")),
        };
        print(format_args!("\n{name}: no problems found{caveat}\n"))?;
        return Ok(ExitCode::SUCCESS);
    }
    for error in errors {
        print(format_args!("\n{}", wrap_long_lines(&format!("{name}: {error}"), 2)))?;
    }
    Ok(ExitCode::from(NOT_AS_EXPECTED))
}

/// Prints each slide with its planned time, the run's status at its end, its question and its text.
fn print_outline(talk: &Talk, screens: &[RehearsedScreen]) -> Result<()> {
    let steps = english::count(talk.slides.len(), "step");
    let length = minutes(talk.duration());
    print(format_args!("{}{steps}, {length} minutes\n\n", paragraph(&talk.title)))?;

    let indent = " ".repeat(8);
    let mut start = Span::ZERO;
    for (index, slide) in talk.slides.iter().enumerate() {
        // `Phase::SlideEnd` is the pause at the end of a slide.
        let end_screen = screens
            .iter()
            .find(|screen| screen.stop.slide == index && screen.stop.phase == Phase::SlideEnd);
        let verdict = end_screen.map_or("", |screen| &screen.verdict);
        print(format_args!("{:>6}  {verdict:<12}  {}\n", minutes(start), slide.name))?;
        if let Some(poll) = &slide.poll {
            print(wrap_hanging(&indent, &poll.question))?;
        }
        print(wrap_hanging(&indent, &slide.caption))?;
        start = start + slide.duration;
    }
    Ok(())
}

/// Prints the warnings of a rehearsal, and the *idle lines*: lines of a script or talk that had no
/// effect. Returns the errors, for the caller to print.
pub(super) fn report_rehearsal(
    name: &str,
    problems: &[RehearsalProblem],
    seed: u64,
) -> Vec<String> {
    // If the talk fails only because a built-in scenario has changed, every error is a warning.
    if has_errors(problems) && accept_with_former_scenarios(name, seed) {
        for problem in problems {
            print_error(&format_args!("warning: {name}: {problem}\n"));
        }
        return Vec::new();
    }

    let mut errors = Vec::new();
    for problem in problems {
        match problem {
            RehearsalProblem::Warning(text) => {
                print_error(&format_args!("warning: {name}: {text}\n"));
            }
            RehearsalProblem::Error(text) => errors.push(text.clone()),
            RehearsalProblem::Idle(line) => {
                let is_error = report_idle_line(name, line);
                if is_error {
                    errors.push(problem.to_string());
                }
            }
        }
    }
    errors
}

/// Shows where an idle line is in its file, if it has one. Returns whether the line is an error. It
/// is only a warning if the lab wrote it when it saved a session.
fn report_idle_line(name: &str, line: &IdleLine) -> bool {
    let Some(text) = idle_lines::source_text(line, name) else { return true };
    let problem = line.problem.clone();
    if idle_lines::was_saved_by_lab(&problem, &text) {
        print_error(&problem.warning(name, &text));
        return false;
    }
    print_error(&problem.report(name, &text));
    true
}

fn has_errors(problems: &[RehearsalProblem]) -> bool {
    problems.iter().any(|problem| !matches!(problem, RehearsalProblem::Warning(_)))
}

/// Returns whether a talk's file passes with the built-in scenarios of an earlier release, and
/// warns if so.
fn accept_with_former_scenarios(file: &str, seed: u64) -> bool {
    // A pipe cannot be read a second time.
    if !Path::new(file).is_file() {
        return false;
    }
    let Ok(text) = read_text(file) else { return false };
    former_scenarios::accept_with_warning(file, &text, |text| passes_rehearsal(file, text, seed))
}

fn passes_rehearsal(file: &str, text: &str, seed: u64) -> bool {
    let Ok(talk) = talk_from_text(file, text) else { return false };
    let (_, problems) = talk_rehearsal::rehearsal(&talk, seed);
    !has_errors(&problems)
}

/// Formats a duration as minutes and seconds, such as `1:30`.
pub(crate) fn minutes(span: Span) -> String {
    let seconds = span.0 / Span::secs(1).0;
    format!("{}:{:02}", seconds / 60, seconds % 60)
}
