//! The commands that replace the open run with a new one of its scenario or its protocol.

use faultlab_lab::Session;
use faultlab_lab::scenario::script::moments;

use crate::tui::incident::IncidentPlayer;
use crate::tui::input::command::Command;
use crate::tui::lab::{Lab, manual};
use crate::tui::screen::startup_options::StartScreen;
use crate::tui::screen::{State, builtin_content};

/// Restarts the run with the same seed. If it is not saved, asks first.
pub(super) fn again(state: &mut State) {
    state.discard_run_for(Command::Again, |state| restart(state, None));
}

/// Restarts the open run with `seed`, or with its current seed if `None`.
pub(in crate::tui::app) fn restart(state: &mut State, seed: Option<u64>) {
    let Some(lab) = state.lab() else { return };
    let seed = seed.unwrap_or(lab.session().seed());
    let tried_classes = lab.classes_to_carry_over();
    let was_manual = lab.is_in_manual_mode();
    let showed_stage = lab.manual.shows_stage;

    let start = fresh_start(lab, state.stack.get(), seed);
    state.open(start);

    if let Some(lab) = state.shown_lab() {
        if let Some(classes) = tried_classes {
            lab.carry_over_classes(classes);
        }
        if was_manual {
            lab.manual.shows_stage = showed_stage;
            // A script stops the clock by itself.
            if !lab.is_in_manual_mode() {
                manual::commands::toggle(state);
            }
        }
    }
    state.show_toast(format!("Restarted with seed {seed}."));
}

/// Returns a new run of the same scenario, with the same homework, protocol and incident.
fn fresh_start(lab: &Lab, player: Option<&IncidentPlayer>, seed: u64) -> StartScreen {
    let scenario = lab.scenario_for_restart().clone();
    if let Some(homework) = lab.session().homework() {
        let homework = Box::new(homework.clone());
        return StartScreen::Homework { scenario: Box::new(scenario), seed, homework };
    }
    let name = lab.name.clone();
    let run = match lab.session().custom_protocol() {
        Some(protocol) => {
            let session = Session::with_protocol(scenario, seed, protocol.clone());
            StartScreen::Replay { session: Box::new(session), name }
        }
        None => StartScreen::lab(scenario, seed, name),
    };
    match player.filter(|player| !player.is_parked) {
        Some(player) => StartScreen::Incident { incident: player.incident, run: Box::new(run) },
        None => run,
    }
}

/// Opens the protocol's next textbook moment (a built-in script), or its first if none is open.
pub(super) fn open_moment(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    let protocol = lab.session().scenario().protocol.entry().name;
    let names: Vec<_> = moments::of(protocol).map(|(name, _)| name).collect();
    let next_index = match names.iter().position(|name| *name == lab.name) {
        Some(open_index) => (open_index + 1) % names.len(),
        None => 0,
    };
    let Some(next_name) = names.get(next_index) else { return };

    match builtin_content::named(next_name) {
        Ok(start) => state.discard_run_for(Command::Moment, |state| state.open(start)),
        Err(reason) => state.show_toast(reason),
    }
}
