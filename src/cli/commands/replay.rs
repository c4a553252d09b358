//! `faultlab replay`: opens a saved run or a historical incident.

use crate::cli::{CliError, Result, launch_tui, suggest_command};
use crate::tui::screen::startup_options::StartScreen;

/// The arguments of `replay`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A replay token, a replay file, an incident file, or a built-in incident such as
    /// `facebook-2021`
    #[arg(value_name = "TOKEN|FILE|INCIDENT")]
    replay: String,
    #[command(flatten)]
    pub(crate) display: launch_tui::DisplayOptions,
}

/// Resolves the argument to the replay or incident to open.
pub(crate) fn start(args: &Args) -> Result<StartScreen> {
    match launch_tui::resolve_start(&args.replay, None, &[])? {
        start @ (StartScreen::Replay { .. }
        | StartScreen::Reopened { .. }
        | StartScreen::Incident { .. }) => Ok(start),
        _ => Err(CliError::from(format!(
            "expected a replay, found a scenario; use `faultlab lab`{}",
            suggest_command::incident_help(&args.replay).unwrap_or_default()
        ))),
    }
}
