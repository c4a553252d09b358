//! Simulates a scenario, or plays a replay, before anything is reported about it.

use crate::cli::resolve_run_argument::{RunSource, SEED};
use crate::cli::{CliError, Result, print_error, run_within_event_limit};
use crate::lab::replay::MOVES_MAX;
use crate::lab::{Reopened, Replay, ReplayDivergence, ScenarioFile, Seek, Session, WhatIf};
use crate::sim::Instant;

/// A completed run, with the `what_if` expectations from its file.
pub(crate) struct FinishedRun {
    pub name: String,
    pub session: Session,
    /// The point at which a replay diverged from the recorded run, if it did.
    pub divergence: Option<ReplayDivergence>,
    pub what_if: Vec<WhatIf>,
    /// An error message, if the run stopped at the event limit.
    pub limit_error: Option<String>,
}

/// Runs a scenario or replay to its end, or to `until`.
pub(crate) fn run_to_end(
    run_source: RunSource,
    seed: Option<u64>,
    until: Option<Instant>,
) -> Result<FinishedRun> {
    match run_source {
        RunSource::Scenario(name, file) => {
            let ScenarioFile { scenario, what_if } = *file;
            let until = until.unwrap_or(Instant(scenario.until.0));
            let mut session = Session::new(scenario, seed.unwrap_or(SEED));
            let limit_error = run_within_event_limit::advance(&mut session, &name, until)?;
            Ok(FinishedRun { name, session, divergence: None, what_if, limit_error })
        }
        RunSource::Replay(_) if seed.is_some() => {
            let message = "--seed cannot be used with a replay, which has its own seed".to_owned();
            Err(CliError::from(message))
        }
        RunSource::Replay(replay) => {
            let name = replay.name().unwrap_or("replay").to_owned();
            let Reopened { session, parted: divergence } = reopen_with_notes(&replay)?;
            let session = finish_replay(&replay, session, until)?;
            Ok(FinishedRun { name, session, divergence, what_if: Vec::new(), limit_error: None })
        }
    }
}

/// Opens a replay. If it no longer runs as it was recorded, says so and continues.
pub(crate) fn reopen_with_notes(replay: &Replay) -> Result<Reopened> {
    let reopened = replay.reopen()?;
    for note in reopened.notes() {
        print_error(&format_args!("note: {note}"));
    }
    Ok(reopened)
}

/// Plays a reopened replay to its recorded end, or to `until`.
fn finish_replay(replay: &Replay, mut session: Session, until: Option<Instant>) -> Result<Session> {
    if let Some(until) = until {
        return Ok(replay.play_to(until)?);
    }
    // A replay token saved at time zero, such as the one printed for a remedy, represents the whole
    // run, so play it to the scenario's end.
    let was_saved_at_start = replay.reached == 0;
    if was_saved_at_start {
        let end = Instant(session.scenario().until.0);
        return Ok(replay.play_to(end)?);
    }

    let saved_time = session.clock();
    session.seek(Seek::End);
    // The replay's end may fall between two events with the same timestamp. Process the rest of
    // them.
    session.advance_to(session.clock().max(saved_time), MOVES_MAX);
    Ok(session)
}
