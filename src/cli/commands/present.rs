//! `faultlab present`: presents a talk, controlled with a presentation remote.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::UNIX_EPOCH;

use crate::cli::files::ReadResult as Read;
use crate::cli::output::text_layout::{paragraph, wrap_hanging, wrap_long_lines};
use crate::cli::resolve_run_argument::{is_file, require_kind};
use crate::cli::run_within_event_limit::{require_fit, require_incident_fit, require_talk_fit};
use crate::cli::{
    CliError, NOT_AS_EXPECTED, Result, files, former_scenarios, idle_lines, launch_tui, print,
    print_error,
};
use crate::english;
use crate::incidents;
use crate::lab::parse::source_map::locate_field;
use crate::lab::parse::{FILE_BYTES_MAX, name_lookup};
use crate::lab::replay::token;
use crate::lab::run_source::{is_incident, is_lesson, is_talk};
use crate::lab::scenario::script;
use crate::lab::{Replay, RunSource, decode, read_ron, write_ron};
use crate::lessons::read_lesson;
use crate::sim::Span;
use crate::talks;
use crate::talks::deck::Surprise;
use crate::talks::{Phase, SavedTalk, TALKS, Talk, from_replay_or_lesson, read_talk};
use crate::tui::app::talk_rehearsal;
use crate::tui::screen_context::startup_options::Start;
use crate::tui::talk::presenter::Presenter;

/// The file in the data directory that stores how far the current talk has advanced.
const STATE_FILE: &str = "talk.ron";
/// Maximum size in bytes of a command that the speaker notes window sends to the talk.
const COMMAND_BYTES_MAX: u64 = 200;
/// An interrupted talk is resumed if it is reopened within this many seconds of its last step.
/// After that, it is assumed to be a new lecture.
const RESUME_WINDOW_SECS: u64 = 2 * 3_600;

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
    pub look: launch_tui::DisplayOptions,
}

/// Loads a talk and returns it with a name that can be used to load it again.
pub fn talk(wanted: &str) -> Result<(String, Talk)> {
    if token::is_meant(wanted) {
        let talk = from_replay_or_lesson::of_run(&Replay::from_token(wanted)?)?;
        require_talk_fit("token", &talk)?;
        return require_steps(wanted.to_owned(), talk);
    }
    let names = talks::presentable().chain(
        incidents::INCIDENTS
            .iter()
            .map(|(name, _)| *name)
            .filter(|name| talks::find(name).is_none()),
    );
    if let Some(name) = name_lookup::find(wanted, names.clone()).filter(|_| !is_file(wanted)) {
        let talk = talks::present(name).transpose()?;
        let talk = talk.or_else(|| incidents::find(name).map(talks::from_incident::build_talk));
        let talk = talk.expect("the name is in one of the lists");
        return require_steps(name.to_owned(), talk);
    }
    if !is_file(wanted) {
        let names: Vec<&str> = names.collect();
        let expected = "a file, a replay token, a textbook moment, or a name from `faultlab present` or `faultlab lessons`";
        return Err(CliError::from(name_lookup::unknown("talk", wanted, expected, &names)));
    }
    let talk = of_text(wanted, &read_text(wanted)?)?;
    let path = std::path::absolute(wanted).unwrap_or_else(|_| PathBuf::from(wanted));
    require_steps(path.display().to_string(), talk)
}

fn read_text(file: &str) -> Result<String> {
    let bytes = files::read_bytes(Path::new(file), FILE_BYTES_MAX as u64)?;
    Ok(decode(file, &bytes)?)
}

/// Makes a talk of a file of any kind that can be presented.
fn of_text(file: &str, text: &str) -> Result<Talk> {
    let talk = if is_lesson(text) {
        from_replay_or_lesson::of_lesson(&read_lesson(file, text)?)
    } else if is_incident(text) {
        let incident = incidents::read(file, text)?;
        require_incident_fit(file, incident, incident.seed)?;
        talks::from_incident::build_talk(incident)
    } else if let Some(talk) = of_saved_run(file, text)? {
        talk
    } else {
        require_kind(file, text, "Talk")?;
        read_talk(file, text)?
    };
    require_talk_fit(file, &talk)?;
    Ok(talk)
}

/// Makes a talk of a replay file, or of a scenario that has a script.
fn of_saved_run(name: &str, text: &str) -> Result<Option<Talk>> {
    let is_run = ["script", "digest"].iter().any(|it| locate_field(text, it).is_some());
    if !is_run || is_talk(text) {
        return Ok(None);
    }
    Ok(Some(match RunSource::read(name, text)? {
        RunSource::Replay(replay) => from_replay_or_lesson::of_run(&replay)?,
        RunSource::Scenario(_, file) => {
            let seed = script::saved_seed(text).unwrap_or(script::SEED);
            require_fit(name, &file.scenario, seed, file.scenario.until)?;
            talks::deck::of_script(file.scenario, seed)
        }
    }))
}

/// Fails if the talk has no steps, which happens when it was generated from a lesson without
/// questions.
fn require_steps(name: String, talk: Talk) -> Result<(String, Talk)> {
    if talk.beats.is_empty() {
        return Err(CliError::from(format!("{name} has no questions or actions to present")));
    }
    Ok((name, talk))
}

/// Presents a talk, does a dry run of it, or lists the built-in talks.
pub fn run(args: &Args, own: Vec<PathBuf>, look: launch_tui::DisplayOptions) -> Result<ExitCode> {
    match &args.talk {
        Some(wanted) if args.check => check(wanted),
        Some(wanted) => launch_tui::open(start(wanted)?, own, look.for_projector()),
        None => list(),
    }
}

fn list() -> Result<ExitCode> {
    for (name, text) in TALKS {
        let talk = read_talk(name, text)?;
        let title = format!("{} ({} minutes)", talk.title, minutes(talk.takes()));
        print(wrap_hanging(&format!("{name:<14} "), &title))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Opens a talk where it was interrupted, or at the start.
fn start(wanted: &str) -> Result<Start> {
    let (name, talk) = talk(wanted)?;
    // Discard any command left over from an earlier talk.
    let _ = asked();
    let mut show = Presenter::new(name, talk);
    let is_recent = |kept: &SavedTalk| now().saturating_sub(kept.reached) < RESUME_WINDOW_SECS;
    let was_interrupted =
        |kept: &SavedTalk| kept.talk == show.name && !kept.is_over && is_recent(kept);
    match kept().filter(was_interrupted) {
        Some(kept) => show.resume(&kept),
        None => state_path().iter().for_each(|path| files::remove(path)),
    }
    Ok(Start::Talk(Box::new(show)))
}

fn state_path() -> Option<PathBuf> {
    files::data_folder().map(|folder| folder.join(STATE_FILE))
}

/// Reads the saved position of the last talk, if any.
pub fn kept() -> Option<SavedTalk> {
    let path = state_path()?;
    match files::read_kept(&path, |text| read_ron(&path.display().to_string(), text)) {
        Read::Read(kept) => Some(kept),
        Read::Nothing | Read::Damaged(_) => None,
    }
}

/// Saves a talk's position.
pub fn keep(kept: &SavedTalk) -> std::result::Result<(), String> {
    // Without a data directory, skip saving. The talk still works, but `faultlab notes` cannot
    // follow it.
    let Some(path) = state_path() else { return Ok(()) };
    let before = self::kept().filter(|before| before.talk == kept.talk && !before.is_over);
    let now = now();
    let began = before.map_or(now, |before| before.began);
    let text = write_ron(&SavedTalk { began, reached: now, ..kept.clone() });
    let text = text.expect("where a talk stands is plain data");
    files::write(&path, &text).map_err(|error| error.to_string())
}

/// Sends a command to the talk running in another window. Returns `false` if it cannot be sent yet,
/// because the talk has not read the previous command.
pub fn ask(what: &str) -> Result<bool> {
    let Some(path) = command_path() else { return Ok(true) };
    if path.exists() {
        return Ok(false);
    }
    files::write(&path, what.trim())?;
    Ok(true)
}

/// Reads and removes the pending command from the speaker notes window, if any.
pub fn asked() -> Option<String> {
    let path = command_path()?;
    let asked = files::read_if_there(&path, COMMAND_BYTES_MAX).ok().flatten()?;
    files::remove(&path);
    Some(asked)
}

fn command_path() -> Option<PathBuf> {
    files::data_folder().map(|folder| folder.join("talk-asked"))
}

/// Returns the Unix time in seconds.
pub fn now() -> u64 {
    UNIX_EPOCH.elapsed().map_or(0, |since| since.as_secs())
}

/// Formats a duration as minutes and seconds, such as `1:30`.
pub fn minutes(span: Span) -> String {
    let seconds = span.0 / 1_000_000;
    format!("{}:{:02}", seconds / 60, seconds % 60)
}

/// Returns the errors of a rehearsal. Prints its warnings, and the lines of the file that do nothing.
pub(super) fn errors(name: &str, surprises: &[Surprise], seed: u64) -> Vec<String> {
    let mut errors = Vec::new();
    if has_errors(surprises) && passes_with_former_scenarios(name, seed) {
        for surprise in surprises {
            print_error(&format_args!("warning: {name}: {surprise}\n"));
        }
        return errors;
    }
    for surprise in surprises {
        match surprise {
            Surprise::Warning(text) => print_error(&format_args!("warning: {name}: {text}\n")),
            Surprise::Error(text) => errors.push(text.clone()),
            Surprise::Idle(line) => match idle_lines::source_of(line, name) {
                Some(text) if idle_lines::is_saved(&line.problem, &text) => {
                    print_error(&line.problem.clone().warning(name, &text));
                }
                source => {
                    source.inspect(|text| print_error(&line.problem.clone().report(name, text)));
                    errors.push(surprise.to_string());
                }
            },
        }
    }
    errors
}

fn has_errors(surprises: &[Surprise]) -> bool {
    surprises.iter().any(|it| !matches!(it, Surprise::Warning(_)))
}

fn passes_with_former_scenarios(file: &str, seed: u64) -> bool {
    let passes = |text: &str| {
        of_text(file, text).is_ok_and(|talk| !has_errors(&talk_rehearsal::rehearsal(&talk, seed).1))
    };
    // A pipe cannot be read a second time.
    Path::new(file).is_file()
        && read_text(file).is_ok_and(|text| former_scenarios::rescue(file, &text, passes))
}

/// Does a dry run of a talk, and prints its outline and any problems.
fn check(wanted: &str) -> Result<ExitCode> {
    let (name, talk) = talk(wanted)?;
    let (shown, surprises) = talk_rehearsal::rehearsal(&talk, 1);
    let (beats, takes) = (english::count(talk.beats.len(), "step"), minutes(talk.takes()));
    print(format_args!("{}{beats}, {takes} minutes\n\n", paragraph(&talk.title)))?;
    let mut begins = Span::ZERO;
    for (beat, k) in talk.beats.iter().zip(0..) {
        let settled = shown.iter().find(|s| s.stop.beat == k && s.stop.phase == Phase::Stands);
        let verdict = settled.map_or("", |shown| &shown.verdict);
        let (at, asks) = (minutes(begins), beat.asks.as_ref().map(|asks| &asks.question));
        print(format_args!("{at:>6}  {verdict:<12}  {}\n", beat.name))?;
        for text in asks.into_iter().chain([&beat.says]) {
            print(wrap_hanging(&" ".repeat(8), text))?;
        }
        begins = begins + beat.takes;
    }
    let problems = errors(wanted, &surprises, 1);
    if problems.is_empty() {
        let rest = match surprises.len() as u64 {
            0 => String::new(),
            warnings => format!(", apart from {}", english::count(warnings, "warning")),
        };
        print(format_args!("\n{name}: no problems found{rest}\n"))?;
        return Ok(ExitCode::SUCCESS);
    }
    for problem in problems {
        print(format_args!("\n{}", wrap_long_lines(&format!("{name}: {problem}"), 2)))?;
    }
    Ok(ExitCode::from(NOT_AS_EXPECTED))
}
