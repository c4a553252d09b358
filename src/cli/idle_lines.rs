//! Warns of the lines of a script or a talk that do nothing.

use super::print_error;
use super::resolve_run_argument::{RunSource, SEED, scenario_text};
use crate::lab::parse::source_map::{Step, has_field};
use crate::lab::scenario::script::{idle, saved_seed};
use crate::lab::{Problem, Scenario, read_scenario};
use crate::talks::Talk;
use crate::talks::deck::IdleLine;

/// Returns the text of the file `what`, if the line was written there and not made from a replay.
pub(super) fn source_of(line: &IdleLine, what: &str) -> Option<String> {
    let Some(&Step::Field(field)) = line.problem.path.first() else { return None };
    scenario_text(what).filter(|text| has_field(text, field))
}

/// Returns whether the lab wrote the line: a timed one in a saved session. Release 0.4.0 saved those
/// even if they had done nothing.
pub(super) fn is_saved(idle: &Problem, text: &str) -> bool {
    let ([_, Step::Item(index)], Ok(scenario)) = (&idle.path[..], read_scenario("", text)) else {
        return false;
    };
    saved_seed(text).is_some() && scenario.script().nth(*index).is_some_and(|line| line.at.0 > 0)
}

fn warn(what: &str, line: IdleLine) {
    match source_of(&line, what) {
        Some(text) => print_error(&line.problem.warning(what, &text)),
        None => print_error(&format_args!("warning: {}: {}\n", line.place, line.problem.message)),
    }
}

/// Warns of the lines up to the slide with the index `last`.
pub(super) fn warn_of_talk(what: &str, talk: &Talk, last: usize) {
    talk.idle_lines(last).into_iter().for_each(|line| warn(what, line));
}

/// Warns of the first such line, in the first of the runs that has one.
pub(super) fn warn_of_runs(what: &str, runs: impl IntoIterator<Item = (Scenario, u64)>) {
    let find = |(it, seed): (Scenario, u64)| Some(IdleLine::in_script(&it, idle::find(&it, seed)?));
    runs.into_iter().find_map(find).into_iter().for_each(|line| warn(what, line));
}

/// A replay is left out if it has actions, which may take over from the script.
pub(super) fn warn_of_source(what: &str, source: &RunSource, seed: Option<u64>) {
    let run = match source {
        RunSource::Scenario(_, file) => Some((file.scenario.clone(), seed.unwrap_or(SEED))),
        RunSource::Replay(replay) if replay.acts.is_empty() => {
            replay.scenario.scenario().ok().map(|it| (it, replay.seed))
        }
        RunSource::Replay(_) => None,
    };
    warn_of_runs(what, run);
}
