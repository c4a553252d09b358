//! `faultlab link`: prints a URL that opens a run, a lesson or a talk in the web build.
//!
//! What to open is in the URL's fragment, the part after `#`. It is one of:
//!
//! - the name of a built-in lesson or scenario;
//! - a *replay token*, which encodes a whole run: its scenario, seed, user actions and time;
//! - `TALK_LINK`, then a talk's name or a token, then optionally `/` and a step number;
//! - `HOMEWORK_LINK`, then a talk's name.
//!
//! A *textbook moment* is a built-in scripted scenario that shows one point of a paper.

use std::process::ExitCode;

use faultlab_course::talks;
use faultlab_lab::run_source::{SEED, is_lesson};
use faultlab_lab::{Replay, RunSource, Session};
use faultlab_lessons::LESSONS;
use faultlab_sim::Instant;

use super::present::{self, NamedTalk};
use crate::cli::resolve_run_argument::{self, Position, Resolved, without_what_ifs};
use crate::cli::{Result, configured_web_url, print};
use crate::tui::screen::builtin_content::{self, HOMEWORK_LINK, TALK_LINK};

/// The arguments of `link`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Scenarios, lessons, talks, textbook moments, files or replay tokens; one URL is printed for
    /// each
    #[arg(value_name = "RUN|LESSON|TALK", required_unless_present = "talk")]
    what: Vec<String>,
    /// Open the run at this simulated time or an incident's UTC time, or present it from the step
    /// with this number
    #[arg(long, value_name = "TIME|STEP", value_parser = Position::parse)]
    at: Option<Position>,
    /// Open the homework of this built-in talk
    #[arg(long, value_name = "TALK", conflicts_with_all = ["what", "at", "seed"])]
    talk: Option<String>,
    /// The random seed
    #[arg(long)]
    seed: Option<u64>,
    /// The URL of the web build [default: the content of page.txt in the configuration directory]
    #[arg(long, value_name = "URL", env = "FAULTLAB_PAGE")]
    page: Option<String>,
}

/// Prints one URL per argument.
pub(crate) fn run(args: &Args) -> Result<ExitCode> {
    let page = configured_web_url::resolve_url(args.page.as_deref())?;
    if let Some(name) = &args.talk {
        let fragment = format!("{HOMEWORK_LINK}{name}");
        // Fail now if the web build could not open the link.
        builtin_content::named(&fragment)?;
        print(format_args!("{page}#{fragment}\n"))?;
    }
    for argument in &args.what {
        print(format_args!("{page}#{}\n", url_fragment(argument, args)?))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns the part of the link after `#`. It is the name of a built-in lesson or scenario if the
/// name alone identifies what to open, and a replay token otherwise.
fn url_fragment(argument: &str, args: &Args) -> Result<String> {
    // A name can belong to both a talk and a run. It then means the run, unless `--at` is a step.
    let is_only_talk = talks::find(argument).is_some() && !is_builtin_run(argument);
    let is_at_step = matches!(args.at, Some(Position::Step(_))) && !is_only_scenario(argument);
    if is_only_talk || is_at_step {
        return talk_fragment(argument, args);
    }

    if LESSONS.iter().any(|(name, _)| *name == argument) {
        if args.at.is_some() || args.seed.is_some() {
            let message =
                format!("--at and --seed cannot be used with a lesson, such as `{argument}`");
            return Err(message.into());
        }
        return Ok(argument.to_owned());
    }
    if resolve_run_argument::scenario_text(argument).is_some_and(|text| is_lesson(&text)) {
        let message = format!(
            "{argument} is a lesson file, and only built-in lessons have a link; send the file \
             instead"
        );
        return Err(message.into());
    }
    run_fragment(argument, args)
}

/// Links to a built-in talk by its name, and to a saved run by its token.
fn talk_fragment(argument: &str, args: &Args) -> Result<String> {
    if args.seed.is_some() {
        return Err(format!("--seed cannot be used with a talk, such as `{argument}`").into());
    }
    let NamedTalk { name, talk } = present::load_talk(argument)?;
    let target = if talks::presentable().any(|builtin| builtin == name) {
        name
    } else if let Ok(RunSource::Replay(replay)) = resolve_run_argument::read_source(argument) {
        replay.to_token()
    } else {
        let message = format!(
            "only built-in talks, lessons, textbook moments and saved runs have a link to a step; \
             `{argument}` is none of them"
        );
        return Err(message.into());
    };

    let Some(position) = &args.at else { return Ok(format!("{TALK_LINK}{target}")) };
    let step_number = position.step(&talk)?.slide + 1;
    Ok(format!("{TALK_LINK}{target}/{step_number}"))
}

/// Links to a scenario or a replay, opened at the time of `--at` if that is given.
fn run_fragment(argument: &str, args: &Args) -> Result<String> {
    let Resolved { source, incident, seed } = resolve_run_argument::resolve(argument, args.seed)?;
    let at = args.at.as_ref().map(|position| position.time(incident)).transpose()?;
    let (name, file) = match source {
        RunSource::Replay(replay) => return replay_token(&replay, at, args.seed),
        RunSource::Scenario(name, file) => (name, file),
    };
    let is_builtin = is_builtin_run(&name) && !resolve_run_argument::is_file(argument);
    if is_builtin && at.is_none() && args.seed.is_none() {
        return Ok(name);
    }

    // A name cannot carry a file, a seed or a time, so build the run and link to its token.
    let Some(at) = at else {
        return Ok(Replay::of(&Session::new(file.scenario, seed.unwrap_or(SEED))).to_token());
    };
    let end = at.min(Instant(file.scenario.until.0));
    token_at(RunSource::Scenario(name, file), seed, end)
}

/// Plays a run up to `at`, and returns its token. That records today's run, so the recipient of an
/// older replay gets no note.
fn token_at(source: RunSource, seed: Option<u64>, at: Instant) -> Result<String> {
    let run = super::run::run_to_end(without_what_ifs(source), seed, Some(at))?;
    Ok(Replay::of(&run.session).to_token())
}

fn replay_token(replay: &Replay, at: Option<Instant>, seed: Option<u64>) -> Result<String> {
    if seed.is_some() {
        let message = "--seed cannot be used with a replay, which has its own seed".to_owned();
        return Err(message.into());
    }
    match at {
        Some(at) => token_at(RunSource::Replay(Box::new(replay.clone())), None, at),
        None => Ok(replay.to_token()),
    }
}

/// Returns whether the argument is a scenario without steps, whose `--at 5` lacks a unit.
fn is_only_scenario(argument: &str) -> bool {
    matches!(resolve_run_argument::read_source(argument), Ok(RunSource::Scenario(..)))
        && present::load_talk(argument).is_err()
}

/// Returns whether `name` is the exact name of a built-in scenario or protocol.
fn is_builtin_run(name: &str) -> bool {
    let match_loosely = false;
    RunSource::find(name, match_loosely).is_some()
}
