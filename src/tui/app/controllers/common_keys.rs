//! Carries out the common commands whose effect depends on the screen in front.

use super::{drive_lesson, navigate_talk, open_explanation, open_home_selection, what_if};
use crate::tui::app::state::{Overlay, State};
use crate::tui::boards::Board;
use crate::tui::exercise::GlossaryOverlay;
use crate::tui::input::action::{Action, TalkAction};
use crate::tui::input::command::Command;
use crate::tui::lab::Lab;
use crate::tui::lab::incident_player::Page;
use crate::tui::lab::lesson_controller::LessonController;
use crate::tui::overview::Picture;
use crate::tui::screen_context::OpenScreen;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Request;
use crate::tui::views::view_inputs::{Pane, Selection};
use crate::tui::{app, slide};

pub(crate) fn perform(state: &mut State, command: Command) {
    if matches!(state.overlay(), Some(Overlay::Help(_))) {
        state.close_overlay();
        if command == Command::StepBack {
            return;
        }
    }
    if !state.has_overlay() {
        let requests = state.with_screen(|screen, context| screen.handle(command, context));
        if let Some(requests) = requests.flatten() {
            return state.serve(requests);
        } else if state.screen().is_none() && drive_lesson::perform(state, command) {
            return;
        }
    }
    command.run(state);
}

pub(crate) fn open_glossary(state: &mut State) {
    let text = slide::shown(&state.context()).map(|(_, slide)| slide.sentence.plain());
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
    if open_home_selection::back(state) {
        return;
    }
    if state.lab.is_some() || state.app().top().is_some() {
        state.place = OpenScreen::Lab;
    } else if state.is_presenting() {
        navigate_talk::resume(state);
    } else {
        state.say("This is the home screen. Press q to quit.");
    }
}

/// Closes the innermost view or selection of the run, or else leaves the run.
fn leave_view(state: &mut State) {
    let is_manual = matches!(state.front(), Front::Manual(_));
    let Some(lab) = state.shown_lab() else { return };
    // Going back selects an event, which manual mode does not show.
    if is_manual {
        lab.event = None;
    }
    if lab.close_comparison() || lab.watcher.take().is_some() {
        return;
    }
    if std::mem::take(&mut lab.is_inspecting) && lab.zoomed {
        (lab.details, lab.zoomed, lab.focus) = (false, false, Pane::Grid);
    } else if lab.zoomed {
        lab.zoomed = false;
    } else if lab.details && lab.event.is_none() && lab.focus == Pane::Grid {
        lab.details = false;
    } else if lab.picture == Picture::ServiceLevels {
        lab.picture = Picture::Cluster;
    } else if lab.event.is_some() {
        lab.event = None;
    } else if lab.focus != Pane::Grid {
        lab.focus = Pane::Grid;
    } else if lab.has_own_selection() {
        (lab.aim, lab.mark) = (Selection::Nothing, None);
        let key = state.keymap.key(Action::Back);
        state.say(format!("The target is reset. Press {key} again to leave."));
    } else {
        leave_run(state);
    }
}

/// Returns to where the run was opened from.
fn leave_run(state: &mut State) {
    if state.is_presenting() {
        navigate_talk::resume(state);
    } else if state.lab.as_ref().is_some_and(|lab| lab.incident.is_parked()) {
        return_to_incident(state);
    } else if state.lab.as_ref().is_some_and(|lab| lab.has_earlier()) {
        what_if::return_to_earlier_run(state);
    } else if state.app().top().is_some() {
        state.discard_run(State::reveal_screen);
    } else {
        state.serve(vec![Request::Home]);
        let is_done = |lab: &Lab| {
            lab.has_reached_goal() || lab.leading_lesson().is_some_and(LessonController::is_over)
        };
        if state.lab.as_deref().is_some_and(is_done) {
            return;
        }
        state.say(if state.home.is_in_list() {
            "The run is paused. The home screen offers to resume it."
        } else {
            "The run is paused. Press Esc or Enter to return to it."
        });
    }
}

pub(crate) fn step_back(state: &mut State) {
    if !state.has_overlay()
        && open_explanation::jump_to_steepest_rise(state, Action::PreviousMilestone)
    {
        return;
    }
    let action = match state.front() {
        _ if state.has_overlay() => Action::Back,
        Front::Home if !state.context().is_in_home_list => {
            return state.say("This is the home screen.");
        }
        Front::Exercise(..) => return state.say("There is no way back from this step."),
        Front::Slide(..) => Action::Talk(TalkAction::Previous),
        Front::Incident(lab) => match lab.incident.shown().map(|player| player.page) {
            Some(Page::Cascade | Page::Chart | Page::Summary) => Action::PreviousMilestone,
            _ => Action::Back,
        },
        Front::Manual(_) | Front::Lab(_) => Action::Previous,
        Front::Home | Front::Board(_) | Front::Screen(_) | Front::Explanation(_) => Action::Back,
    };
    app::update(state, action);
}

pub(crate) fn open_lab(state: &mut State) {
    if matches!(state.overlay(), Some(Overlay::Board(Board::Switches(_)) | Overlay::Share(_))) {
        return state.close_overlay();
    }
    match state.front() {
        Front::Home => open_home_selection::open_lab(state),
        Front::Manual(_) => app::perform(state, Command::Manual),
        Front::Screen(screen) if !screen.allows_lab() => state.say(NOT_NOW),
        Front::Screen(_) if state.lab.is_some() => state.serve(vec![Request::Close]),
        Front::Screen(_) => {
            state.open_running_cluster();
            let back = state.keymap.key(Action::Back);
            state.say(format!("This is a new cluster. {back} takes you back."));
        }
        Front::Board(_) => app::update(state, Action::Open),
        Front::Explanation(_) => {
            open_explanation::close(state);
            // In an exercise, the explanation is two steps from the lab.
            drive_lesson::perform(state, Command::OpenLab);
        }
        Front::Exercise(..) => state.say(NOT_NOW),
        Front::Slide(..) => navigate_talk::open_cluster(state),
        Front::Incident(_) => leave_incident(state),
        Front::Lab(lab) if lab.shows_only_overview() => {
            if !navigate_talk::open_next_run(state) {
                state.say("This is the lab.");
            }
        }
        Front::Lab(_) => state.lab.iter_mut().for_each(|lab| lab.show_overview()),
    }
}

const NOT_NOW: &str = "The lab is closed until you have answered.";

/// Shows the incident's run as the service graph that it is.
fn leave_incident(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    if !lab.catch_up_with_story() {
        return state.say(crate::tui::incident::BEHIND);
    }
    lab.park_incident();
    lab.running = false;
    lab.refresh();
    let back = state.keymap.key(Action::Back);
    state.say(format!("Here, one second is one minute of the outage. {back} returns to it."));
}

/// Returns from the lab to the incident that the user has left for it.
fn return_to_incident(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    lab.leave_manual();
    lab.show_overview();
    lab.resume_incident();
    lab.running = false;
    lab.refresh();
}
