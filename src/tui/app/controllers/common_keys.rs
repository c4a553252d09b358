//! Carries out the common commands whose effect depends on the screen in front.
//!
//! - `leave` (Esc) closes the innermost view, and finally the run.
//! - `step_back` (Backspace) goes back one step, such as an event or a slide.
//! - `open_lab` (F) goes to the lab, with the screen's run if it has one.
//! - `open_glossary` (G) defines the terms on the screen.
//!
//! An incident is the replay of a real outage. It is *parked* while the user explores its run in
//! the lab.

use super::{
    drive_lesson, explanation_jumps, navigate_talk, open_explanation, open_home_selection,
    talk_experiments, what_if,
};
use crate::tui::app::state::{Overlay, State};
use crate::tui::boards::Board;
use crate::tui::exercise::GlossaryOverlay;
use crate::tui::input::command::Command;
use crate::tui::input::command::TalkAction;
use crate::tui::lab::Lab;
use crate::tui::lab::exercise_controller::ExerciseController;
use crate::tui::lab::incident_player::Page;
use crate::tui::overview::Picture;
use crate::tui::screen_context::OpenScreen;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Request;
use crate::tui::views::view_inputs::Pane;
use crate::tui::{app, incident, slide};

const LAB_CLOSED: &str = "The lab is closed until you have answered.";

/// Performs a common command, unless the screen or the exercise in front handles it itself.
pub(crate) fn perform(state: &mut State, command: Command) {
    if matches!(state.overlay.as_ref(), Some(Overlay::Help(_))) {
        state.close_overlay();
        // Closing the help was the step back.
        if command == Command::StepBack {
            return;
        }
    }

    if state.overlay.is_none() {
        let is_handled = offer_to_screen_or_exercise(state, command);
        if is_handled {
            return;
        }
    }

    command.run(state);
}

/// Returns whether the screen that is shown, or else the open exercise, has dealt with the command.
fn offer_to_screen_or_exercise(state: &mut State, command: Command) -> bool {
    if state.screen().is_none() {
        return drive_lesson::perform(state, command);
    }
    let response = state.with_screen(|screen, context| screen.handle(command, context));
    let Some(requests) = response.flatten() else { return false };
    state.handle_requests(requests);
    true
}

pub(crate) fn open_glossary(state: &mut State) {
    let text = slide::shown(&state.context()).map(|(_, slide)| slide.caption.plain());
    state.cover(Overlay::Glossary(GlossaryOverlay::of_text(&text.unwrap_or_default())));
}

/// Goes back one level. A board, a screen of the stack and the explanation close themselves.
pub(crate) fn leave(state: &mut State) {
    match state.front() {
        Front::Home => leave_home(state),
        Front::Exercise(..)
        | Front::Slide(..)
        | Front::Manual(_)
        | Front::Incident(_)
        | Front::Lab(_) => leave_view(state),
        Front::Board(_) | Front::Screen(_) | Front::Explanation(_) => {}
    }
}

fn leave_home(state: &mut State) {
    let has_left_list = open_home_selection::back(state);
    if has_left_list {
        return;
    }

    if state.lab.is_some() || state.app.top().is_some() {
        state.open_screen = OpenScreen::Lab;
    } else if state.is_presenting() {
        navigate_talk::resume(state);
    } else {
        state.show_toast("This is the home screen. Press q to quit.");
    }
}

/// Closes the innermost view or selection of the run, or else leaves the run.
fn leave_view(state: &mut State) {
    let is_manual = matches!(state.front(), Front::Manual(_));
    let Some(lab) = state.shown_lab() else { return };
    // Stepping back selects an event, which manual mode does not show. Deselect it first, so that
    // this key press has a visible effect.
    if is_manual {
        lab.run.event = None;
    }

    if lab.is_comparing() {
        lab.close_comparison();
        return;
    }
    if lab.viewpoint.is_some() {
        lab.viewpoint = None;
        return;
    }

    // Undo one thing per key press. The inspector, if it was opened from the overview, returns
    // straight there. `Pane::Grid` is the diagram, which has the focus by default.
    let was_inspecting = std::mem::take(&mut lab.panes.is_inspecting);
    if was_inspecting && lab.panes.is_zoomed {
        lab.panes.are_shown = false;
        lab.panes.is_zoomed = false;
        lab.panes.focus = Pane::Grid;
    } else if lab.panes.is_zoomed {
        lab.panes.is_zoomed = false;
    } else if lab.panes.are_shown && lab.run.event.is_none() && lab.panes.focus == Pane::Grid {
        lab.panes.are_shown = false;
    } else if lab.picture == Picture::ServiceLevels {
        lab.picture = Picture::Cluster;
    } else if lab.run.event.is_some() {
        lab.run.event = None;
    } else if lab.panes.focus != Pane::Grid {
        lab.panes.focus = Pane::Grid;
    } else if lab.has_own_selection() {
        lab.reset_target();
        let key = state.keymap.key(Command::Back);
        state.show_toast(format!("The target is reset. Press {key} again to leave."));
    } else {
        leave_run(state);
    }
}

/// Returns to where the run was opened from.
fn leave_run(state: &mut State) {
    let lab = state.lab.as_deref();
    if state.is_presenting() {
        navigate_talk::resume(state);
    } else if lab.is_some_and(|lab| lab.incident.is_parked()) {
        return_to_incident(state);
    } else if lab.is_some_and(Lab::has_earlier) {
        what_if::return_to_earlier_run(state);
    } else if state.app.top().is_some() {
        state.discard_run(State::reveal_screen);
    } else {
        return_home(state);
    }
}

/// Shows the home screen, and says how to resume the run unless it is finished.
fn return_home(state: &mut State) {
    state.handle_requests(vec![Request::Home]);

    let is_finished = state.lab.as_deref().is_some_and(|lab| {
        lab.has_reached_goal()
            || lab.controlling_exercise().is_some_and(ExerciseController::is_over)
    });
    if is_finished {
        return;
    }
    state.show_toast(if state.home.is_in_list() {
        "The run is paused. The home screen offers to resume it."
    } else {
        "The run is paused. Press Esc or Enter to return to it."
    });
}

/// Goes back one step. If the screen has no steps, leaves it.
pub(crate) fn step_back(state: &mut State) {
    if state.overlay.is_some() {
        return app::perform(state, Command::Back);
    }
    let has_undone_jump = explanation_jumps::jump_back(state);
    if has_undone_jump {
        return;
    }

    let action = match state.front() {
        Front::Home if !state.context().is_in_home_list => {
            return state.show_toast("This is the home screen.");
        }
        Front::Exercise(..) => return state.show_toast("There is no way back from this step."),
        Front::Slide(..) => Command::Talk(TalkAction::Previous),
        Front::Incident(lab) => match lab.incident.shown().map(|player| player.page) {
            Some(Page::Cascade | Page::Chart) => Command::PreviousMilestone,
            _ => Command::Back,
        },
        Front::Manual(_) | Front::Lab(_) => Command::Previous,
        Front::Home | Front::Board(_) | Front::Screen(_) | Front::Explanation(_) => Command::Back,
    };
    app::perform(state, action);
}

/// Goes from the screen in front towards the overview of an ordinary run.
pub(crate) fn open_lab(state: &mut State) {
    if matches!(
        state.overlay.as_ref(),
        Some(Overlay::Board(Board::Switches(_)) | Overlay::Share(_))
    ) {
        return state.close_overlay();
    }
    match state.front() {
        Front::Home => open_home_selection::open_lab(state),
        // Toggle manual mode off.
        Front::Manual(_) => app::perform(state, Command::Manual),
        Front::Screen(screen) if !screen.allows_lab() => state.show_toast(LAB_CLOSED),
        // The screen is a dialog over a run, so close it.
        Front::Screen(_) if state.lab.is_some() => state.handle_requests(vec![Request::Close]),
        Front::Screen(_) => {
            state.open_running_cluster();
            let back = state.keymap.key(Command::Back);
            state.show_toast(format!("This is a new cluster. {back} takes you back."));
        }
        Front::Board(_) => app::perform(state, Command::Open),
        Front::Explanation(_) => {
            open_explanation::close(state);
            // If an exercise was behind the explanation, leave that for the lab too.
            drive_lesson::perform(state, Command::OpenLab);
        }
        Front::Exercise(..) => state.show_toast(LAB_CLOSED),
        Front::Slide(..) => talk_experiments::open_cluster(state),
        Front::Incident(_) => leave_incident(state),
        Front::Lab(lab) if lab.shows_only_overview() => {
            // This is the lab already. In a talk, go on to the slide's next run.
            let has_opened_run = talk_experiments::open_next_run(state);
            if !has_opened_run {
                state.show_toast("This is the lab.");
            }
        }
        Front::Lab(_) => {
            if let Some(lab) = &mut state.lab {
                lab.show_overview();
            }
        }
    }
}

/// Shows the incident's run as the service graph that it is.
fn leave_incident(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    let has_caught_up = lab.catch_up_with_story();
    if !has_caught_up {
        return state.show_toast(incident::BEHIND);
    }

    lab.park_incident();
    lab.run.running = false;
    lab.refresh();

    let back = state.keymap.key(Command::Back);
    state
        .show_toast(format!("Here, one second is one minute of the outage. {back} returns to it."));
}

/// Returns from the lab to the incident that the user has left for it.
fn return_to_incident(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    lab.leave_manual();
    lab.show_overview();
    lab.resume_incident();
    lab.run.running = false;
    lab.refresh();
}
