//! `faultlab link`: prints a URL that opens a run, a lesson or a talk in the web build.

use std::process::ExitCode;

use super::present;
use crate::cli::resolve_run_argument::{Position, RunSource};
use crate::cli::{
    CliError, Result, configured_web_url, print, resolve_run_argument, run_within_event_limit,
};
use crate::lab::run_source::is_lesson;
use crate::lab::{Replay, Session};
use crate::lessons::LESSONS;
use crate::sim::Instant;
use crate::talks;
use crate::tui::screen_context::builtin_content::{self, HOMEWORK_LINK, TALK_LINK};

/// The arguments of `link`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Scenarios, lessons, talks, textbook moments, files or replay tokens; one URL is printed for each
    #[arg(value_name = "RUN|LESSON|TALK", required_unless_present = "talk")]
    what: Vec<String>,
    /// Open the run at this simulated time, or present it from the step with this number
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
pub fn run(args: &Args) -> Result<ExitCode> {
    let page = configured_web_url::resolve_url(args.page.as_deref())?;
    if let Some(name) = &args.talk {
        let link = format!("{HOMEWORK_LINK}{name}");
        builtin_content::named(&link)?;
        print(format_args!("{page}#{link}\n"))?;
    }
    for what in &args.what {
        print(format_args!("{page}#{}\n", url_fragment(what, args)?))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Links to a built-in talk by its name, and to a saved run by its token.
fn talk_fragment(what: &str, args: &Args) -> Result<String> {
    if args.seed.is_some() {
        return Err(format!("--seed cannot be used with a talk, such as `{what}`").into());
    }
    let (mut name, talk) = present::talk(what)?;
    if !talks::presentable().any(|it| it == name) {
        let Ok(RunSource::Replay(replay)) = resolve_run_argument::given(what) else {
            return Err(format!("only built-in talks, lessons, textbook moments and saved runs have a link to a step; `{what}` is none of them").into());
        };
        name = replay.to_token();
    }
    let step = args.at.as_ref().map(|it| it.step(&talk)).transpose()?;
    Ok(format!(
        "{TALK_LINK}{name}{}",
        step.map(|it| format!("/{}", it.beat + 1)).unwrap_or_default()
    ))
}

/// Returns the part of the link after `#`. It is the name of a built-in lesson or scenario if the
/// name alone identifies what to open, and a replay token otherwise.
fn url_fragment(what: &str, args: &Args) -> Result<String> {
    let refuse = |message: String| Err(CliError::from(message));
    let is_only_talk = talks::find(what).is_some() && RunSource::find(what, false).is_none();
    if is_only_talk || matches!(args.at, Some(Position::Step(_))) {
        return talk_fragment(what, args);
    }
    let at = args.at.as_ref().map(|it| it.time(None)).transpose()?;
    if LESSONS.iter().any(|(name, _)| *name == what) {
        if args.at.is_some() || args.seed.is_some() {
            return refuse(format!(
                "--at and --seed cannot be used with a lesson, such as `{what}`"
            ));
        }
        return Ok(what.to_owned());
    }
    if resolve_run_argument::scenario_text(what).is_some_and(|text| is_lesson(&text)) {
        return refuse(format!(
            "{what} is a lesson file, and only built-in lessons have a link; send the file instead"
        ));
    }
    let (source, own_seed) = resolve_run_argument::given_with_seed(what)?;
    let (name, described) = match source {
        RunSource::Replay(_) if args.seed.is_some() => {
            return refuse(
                "--seed cannot be used with a replay, which has its own seed".to_owned(),
            );
        }
        RunSource::Replay(replay) => {
            let moved = at.map(|at| replay.play_to(at)).transpose()?;
            return Ok(moved.map_or(*replay, |session| Replay::of(&session)).to_token());
        }
        RunSource::Scenario(name, described) => (name, described),
    };
    let is_builtin =
        RunSource::find(&name, false).is_some() && !resolve_run_argument::is_file(what);
    if is_builtin && args.at.is_none() && args.seed.is_none() {
        return Ok(name);
    }
    let until = Instant(described.scenario.until.0);
    let mut session = Session::new(described.scenario, args.seed.unwrap_or(own_seed));
    if let Some(at) = at
        && let Some(message) = run_within_event_limit::advance(&mut session, &name, at.min(until))?
    {
        return refuse(message);
    }
    Ok(Replay::of(&session).to_token())
}
