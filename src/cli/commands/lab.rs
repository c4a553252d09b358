//! `faultlab lab`: opens the lab with a protocol or a scenario.

use faultlab_lab::scenario::builtin;
use faultlab_lab::{RunCommand, Session};
use faultlab_sim::script::Sentence;

use crate::cli::{CliError, Result, launch_tui};
use crate::tui::screen::builtin_content;
use crate::tui::screen::startup_options::StartScreen;

/// The arguments of `lab`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A protocol, a built-in scenario or a scenario file; see `faultlab protocols` and
    /// `faultlab scenarios`
    #[arg(value_name = "PROTOCOL|SCENARIO.ron", default_value = builtin::DEFAULT)]
    what: String,
    /// The random seed [default: 1, or an incident's or saved scenario's own]
    #[arg(long)]
    seed: Option<u64>,
    /// Override a setting, such as "api.db.pool=20"; see `faultlab run --help`
    #[arg(long, value_name = "SETTING=VALUE")]
    set: Vec<String>,
    /// Open the homework of this talk, and show whether the run solves it
    #[arg(long, value_name = "TALK|FILE", conflicts_with_all = ["what", "set"])]
    talk: Option<String>,
    /// Start in manual mode, with the clock stopped and nothing sent yet
    #[arg(long, conflicts_with = "talk")]
    manual: bool,
    #[command(flatten)]
    pub(crate) display: launch_tui::DisplayOptions,
}

/// Resolves the arguments to the run that the lab opens.
pub(crate) fn start(args: &Args) -> Result<StartScreen> {
    if let Some(wanted) = &args.talk {
        let talk = super::present::load_talk(wanted)?.talk;
        return Ok(builtin_content::open_homework(&talk, args.seed)?);
    }
    match launch_tui::resolve_start(&args.what, args.seed, &args.set)? {
        StartScreen::Replay { .. } | StartScreen::Reopened { .. } => Err(CliError::from(
            "expected a scenario, found a replay; use `faultlab replay`".to_owned(),
        )),
        start if args.manual => Ok(with_clock_stopped(start)),
        start => Ok(start),
    }
}

/// Stops the clock of a new run, for manual mode. A scenario with a script does that by itself.
///
/// The result is a `StartScreen::Replay`, because that variant carries a session that already exists. An
/// incident is opened as its plain run.
fn with_clock_stopped(start: StartScreen) -> StartScreen {
    let (scenario, seed, name) = match start {
        StartScreen::Lab { scenario, seed, name } if !scenario.is_scripted() => {
            (*scenario, seed, name)
        }
        StartScreen::ScenarioFile { file, seed, name } if !file.scenario.is_scripted() => {
            (file.scenario, seed, name)
        }
        StartScreen::Incident { run, .. } => return with_clock_stopped(*run),
        other => return other,
    };
    let mut session = Session::new(scenario, seed);
    session.apply(RunCommand::Script(Sentence::StopClock));
    StartScreen::Replay { session: Box::new(session), name }
}
