//! What the common commands do, unless the top screen has its own use for them.
//!
//! - `leave` (Esc) closes the innermost view, and finally the screen.
//! - `step_back` (Backspace) goes back one step of a run, and leaves any other screen.
//! - `open_lab` (F) goes to the lab, with the screen's run if it has one.

use faultlab_course::lessons::Input;

use crate::tui::app::open::exercise_steps;
use crate::tui::app::{perform, requests};
use crate::tui::exercise::{ExerciseScreen, LAB_CLOSED};
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::screen::{Layer, State};
use crate::tui::talk::{experiments, navigate};

pub(super) fn leave(state: &mut State) {
    match state.stack.top().layer() {
        Layer::Home => leave_home(state),
        layer if layer.shows_run() => leave_view(state),
        _ => requests::close_top(state),
    }
}

fn leave_home(state: &mut State) {
    if state.stack.has(Layer::Run) || state.stack.has(Layer::Page) {
        state.stack.leave_home();
    } else if state.is_presenting() {
        navigate::resume(state);
    } else {
        state.show_toast("This is the home screen. Press q to quit.");
    }
}

/// Undoes one thing per key press: the innermost view, the selection, and then the run itself.
fn leave_view(state: &mut State) {
    let Some(lab) = state.lab_mut() else { return };
    if lab.close_innermost() {
        return;
    }
    if lab.has_own_selection() {
        lab.reset_target();
        let key = state.keymap.key(Command::Back);
        return state.show_toast(format!("The target is reset. Press {key} again to leave."));
    }
    leave_run(state);
}

/// Returns to where the run was opened from.
fn leave_run(state: &mut State) {
    if state.is_presenting() {
        navigate::resume(state);
    } else if let (Some(player), Some(lab)) = state.stack.get_both::<IncidentPlayer, Lab>()
        && player.is_parked
    {
        player.resume(lab);
    } else if state.has_earlier_run() {
        // Only the open run would be lost, so ask only if that is not saved.
        if state.lab().is_some_and(Lab::has_unsaved_actions) {
            state.discard_run(return_to_earlier_run);
        } else {
            return_to_earlier_run(state);
        }
    } else if state.stack.has(Layer::Page) {
        state.discard_run(|state| {
            state.stack.close_runs();
            state.after_run_changed();
        });
    } else {
        return_home(state);
    }
}

fn return_to_earlier_run(state: &mut State) {
    incident::carry_revealed_back(state);
    state.stack.close_run();
    state.after_run_changed();
    state.show_toast("This is the run from before the change.");
}

/// Shows the home screen, and says how to resume the run unless it is finished.
fn return_home(state: &mut State) {
    requests::go_home(state);
    let is_finished = state.lab().is_some_and(Lab::has_reached_goal)
        || state.stack.get().is_some_and(ExerciseScreen::is_over);
    if is_finished {
        return;
    }
    state.show_toast(if state.home().is_in_list() {
        "The run is paused. The home screen offers to resume it."
    } else {
        "The run is paused. Press Esc or Enter to return to it."
    });
}

pub(super) fn step_back(state: &mut State) {
    if !state.stack.top().layer().shows_run() {
        return perform(state, Command::Back);
    }
    match state.lab_mut().and_then(Lab::jump_back) {
        Some(message) => state.show_toast(message),
        None => perform(state, Command::Previous),
    }
}

/// Goes from the top screen towards the overview of an ordinary run.
pub(super) fn open_lab(state: &mut State) {
    match state.stack.top().layer() {
        Layer::Home => open_lab_from_home(state),
        Layer::Page if !state.context().has_common(Command::OpenLab) => {
            state.show_toast(LAB_CLOSED);
        }
        Layer::Page => {
            state.open_running_cluster();
            let back = state.keymap.key(Command::Back);
            state.show_toast(format!("This is a new cluster. {back} takes you back."));
        }
        Layer::Run | Layer::View | Layer::Talk => go_on_from_lab(state),
        Layer::Sheet | Layer::Menu | Layer::Dialog => {
            state.stack.close_overlays();
            if !state.stack.top().layer().shows_run() {
                perform(state, Command::OpenLab);
            }
        }
    }
}

/// Returns to the lab, or starts a cluster if what is open is something else.
fn open_lab_from_home(state: &mut State) {
    let has_ordinary_run =
        state.lab().is_some_and(|lab| lab.user_controls_time() && !lab.is_retold());
    if has_ordinary_run && !state.is_presenting() {
        state.stack.leave_home();
    } else {
        state.discard_run(State::open_running_cluster);
    }
}

/// In the lab itself, the key leads back to its exercise or its overview, or on to a slide's next run.
fn go_on_from_lab(state: &mut State) {
    let Some(lab) = state.lab_mut() else { return };
    if lab.is_tutored() {
        exercise_steps::step(state, Input::FreePlay);
    } else if !lab.shows_only_overview() {
        lab.show_overview();
    } else if !experiments::open_next_run(state) {
        state.show_toast("This is the lab.");
    }
}
