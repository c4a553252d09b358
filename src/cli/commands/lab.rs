//! `faultlab lab`: opens the lab with a protocol or a scenario.

use crate::cli::{CliError, Result, launch_tui};
use crate::lab::scenario::builtin;
use crate::tui::screen_context::builtin_content;
use crate::tui::screen_context::startup_options::Start;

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
    #[command(flatten)]
    pub look: launch_tui::DisplayOptions,
}

/// Resolves the arguments to the run that the lab opens.
pub fn start(args: &Args) -> Result<Start> {
    if let Some(talk) = &args.talk {
        return Ok(builtin_content::open_homework(&super::present::talk(talk)?.1, args.seed)?);
    }
    match launch_tui::resolve_start(&args.what, args.seed, &args.set)? {
        Start::Replay { .. } | Start::Reopened { .. } => Err(CliError::from(
            "expected a scenario, found a replay; use `faultlab replay`".to_owned(),
        )),
        start => Ok(start),
    }
}
