//! `faultlab replay`: a run where it was left, or an outage that happened.

use crate::lab::{Incident, embedded, read_scenario};
use crate::tui::Start;

use super::{Result, Trouble, input, screen};

/// The arguments of `replay`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// A replay token, a replay file, or an incident such as `facebook-2021`
    #[arg(value_name = "TOKEN|FILE|INCIDENT")]
    replay: String,
    #[command(flatten)]
    pub look: screen::Look,
}

/// Finds the run.
pub fn start(args: &Args) -> Result<Start> {
    if let Some(incident) = Incident::find(&args.replay) {
        let name = &incident.scenario;
        let text = embedded::find(name).unwrap_or_default();
        return Ok(Start::lab(read_scenario(name, text)?, incident.seed, name.as_str()));
    }
    match screen::started(&args.replay, input::SEED, &[])? {
        start @ (Start::Replay { .. } | Start::Reopened { .. }) => Ok(start),
        _ => {
            Err(Trouble::from("expected a replay, found a scenario; use `faultlab lab`".to_owned()))
        }
    }
}
