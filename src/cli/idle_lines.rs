//! Warns of *idle lines*: lines of a script or a talk that have no effect when they are played.
//!
//! `argument` is always the command-line argument that names the file or built-in scenario.
//!
//! A *script* is the part of a scenario that directs the run line by line. The *lab*, which is the
//! interactive screen, can save a session as such a scenario.

use faultlab_course::talks::{IdleLine, Talk};
use faultlab_lab::parse::source_map::{Step, has_field};
use faultlab_lab::run_source::SEED;
use faultlab_lab::scenario::script::{idle, saved_seed};
use faultlab_lab::{Problem, RunSource, Scenario, read_scenario};
use faultlab_sim::Span;

use super::print_error;
use super::resolve_run_argument::scenario_text;

/// Warns of a talk's idle lines, up to the slide with the index `last_slide`.
pub(super) fn warn_of_talk(argument: &str, talk: &Talk, last_slide: usize) {
    for line in talk.idle_lines(last_slide) {
        warn(argument, line);
    }
}

/// Warns of the first idle line of a scenario or replay. A replay that has user actions is skipped,
/// because they may take over from the script.
pub(super) fn warn_of_source(argument: &str, source: &RunSource, seed: Option<u64>) {
    match source {
        RunSource::Scenario(_, file) => {
            warn_of_scenarios(argument, [file.scenario.clone()], seed.unwrap_or(SEED));
        }
        RunSource::Replay(replay) => {
            if replay.commands.is_empty()
                && let Ok(scenario) = replay.scenario.scenario()
            {
                warn_of_scenarios(argument, [scenario], replay.seed);
            }
        }
    }
}

/// Warns of the first idle line in the first scenario that has one.
pub(super) fn warn_of_scenarios(
    argument: &str,
    scenarios: impl IntoIterator<Item = Scenario>,
    seed: u64,
) {
    for scenario in scenarios {
        if let Some(found) = idle::find(&scenario, seed) {
            warn(argument, IdleLine::in_script(&scenario, found));
            return;
        }
    }
}

fn warn(argument: &str, line: IdleLine) {
    match source_text(&line, argument) {
        Some(text) => print_error(&line.problem.warning(argument, &text)),
        None => print_error(&format_args!("warning: {}: {}\n", line.place, line.problem.message)),
    }
}

/// Returns the text of the file that has the line, or `None` if the line was made from a replay.
///
/// A problem's `path` locates it in a file, by field names and list indices. The file has the line
/// only if it has the top-level field with which that path begins.
pub(super) fn source_text(line: &IdleLine, argument: &str) -> Option<String> {
    let Some(&Step::Field(field)) = line.problem.path.first() else { return None };
    scenario_text(argument).filter(|text| has_field(text, field))
}

/// Returns whether the lab, and not a person, wrote the idle line: the file is a saved session, and
/// the line's time is after the start. Release 0.4.0 saved such lines even if they had done
/// nothing.
pub(super) fn was_saved_by_lab(idle_line: &Problem, text: &str) -> bool {
    // The path of a script line is a field name followed by the line's index.
    let [_, Step::Item(index)] = &idle_line.path[..] else { return false };
    let Ok(scenario) = read_scenario("", text) else { return false };
    let is_saved_session = saved_seed(text).is_some();
    is_saved_session && scenario.script_lines().nth(*index).is_some_and(|line| line.at > Span::ZERO)
}
