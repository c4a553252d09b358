//! Simulates a scenario, or plays a replay, before anything is reported about it.

use faultlab_lab::replay::REPLAY_STEPS_MAX;
use faultlab_lab::run_source::SEED;
use faultlab_lab::{
    Reopened, Replay, ReplayDivergence, RunSource, ScenarioFile, Seek, Session, WhatIf,
};
use faultlab_sim::Instant;

use crate::cli::count_events::{EVENTS_PER_BATCH, PlannedRun};
use crate::cli::output::progress_line::set_task;
use crate::cli::run_within_event_limit::{require_file_within_limit, require_replay_within_limit};
use crate::cli::{CliError, Result, print_error};

/// A completed run, with the `what_if` expectations from its file.
pub(crate) struct FinishedRun {
    pub name: String,
    pub session: Session,
    /// The point at which a replay diverged from the recorded run, if it did.
    pub divergence: Option<ReplayDivergence>,
    pub what_if: Vec<WhatIf>,
}

/// Runs a scenario or replay to its end, or to `until`. Fails if that run or a what-if would exceed
/// the event limit.
pub(crate) fn run_to_end(
    run_source: RunSource,
    seed: Option<u64>,
    until: Option<Instant>,
) -> Result<FinishedRun> {
    match run_source {
        RunSource::Scenario(name, file) => {
            let seed = seed.unwrap_or(SEED);
            let until = until.unwrap_or(Instant(file.scenario.until.0));
            require_file_within_limit(&name, &file, seed, until)?;
            let ScenarioFile { scenario, what_if } = *file;
            let session = simulate(&PlannedRun { until, ..PlannedRun::of(&name, &scenario, seed) });
            Ok(FinishedRun { name, session, divergence: None, what_if })
        }
        RunSource::Replay(_) if seed.is_some() => {
            let message = "--seed cannot be used with a replay, which has its own seed".to_owned();
            Err(CliError::from(message))
        }
        RunSource::Replay(replay) => {
            let name = replay.name().unwrap_or("replay").to_owned();
            let Reopened { session, divergence } = reopen_with_notes(&replay)?;
            let session = finish_replay(&name, &replay, session, until)?;
            Ok(FinishedRun { name, session, divergence, what_if: Vec::new() })
        }
    }
}

fn simulate(run: &PlannedRun) -> Session {
    let mut session = Session::new(run.scenario.clone(), run.seed);
    while !session.advance_to(run.until, EVENTS_PER_BATCH) {
        run.show_progress(session.clock());
    }
    set_task("");
    session
}

/// Opens a replay. If it no longer runs as it was recorded, says so and continues.
fn reopen_with_notes(replay: &Replay) -> Result<Reopened> {
    let reopened = replay.reopen()?;
    for note in reopened.notes() {
        print_error(&format_args!("note: {note}"));
    }
    Ok(reopened)
}

/// Plays a reopened replay to its recorded end, or to `until`.
fn finish_replay(
    name: &str,
    replay: &Replay,
    mut session: Session,
    until: Option<Instant>,
) -> Result<Session> {
    // A replay token saved at time zero, such as the one printed for a remedy, represents the whole
    // run, so play it to the scenario's end.
    let was_saved_at_start = replay.frontier_steps == 0;
    let scenario_end = Instant(session.scenario().until.0);
    if let Some(until) = until.or(was_saved_at_start.then_some(scenario_end)) {
        require_replay_within_limit(name, &session, until)?;
        return Ok(replay.play_to(until)?);
    }

    let saved_time = session.clock();
    session.seek(Seek::End);
    // The replay's end may fall between two events with the same timestamp. Process the rest of
    // them.
    session.advance_to(session.clock().max(saved_time), REPLAY_STEPS_MAX);
    Ok(session)
}
