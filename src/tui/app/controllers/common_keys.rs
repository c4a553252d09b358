//! Carries out the three common commands whose effect depends on the screen in front.

use super::{drive_lesson, navigate_talk, open_explanation, open_home_selection};
use crate::tui::app::state::{Overlay, State};
use crate::tui::boards::Board;
use crate::tui::input::action::{Action, TalkAction};
use crate::tui::input::command::Command;
use crate::tui::lab::incident_player::Page;
use crate::tui::lesson::GlossaryOverlay;
use crate::tui::screen_context::common_keys::View;
use crate::tui::screen_context::screen::Request;
use crate::tui::{app, slide};

pub(crate) fn perform(state: &mut State, command: Command) {
    if matches!(state.over, Some(Overlay::Help(_))) {
        state.close_overlay();
        if command == Command::StepBack {
            return;
        }
    }
    if state.over.is_none() {
        let requests = state.with_screen(|screen, context| screen.handle(command, context));
        if let Some(requests) = requests.flatten() {
            return state.serve(requests);
        } else if state.screen().is_none() && drive_lesson::perform(state, command) {
            return;
        }
    }
    match command {
        Command::StepBack => step_back(state),
        Command::OpenLab => open_lab(state),
        _ => {
            let text = slide::shown(&state.context()).map(|(_, slide)| slide.sentence.plain());
            state.cover(Overlay::Glossary(GlossaryOverlay::of_text(&text.unwrap_or_default())));
        }
    }
}

fn step_back(state: &mut State) {
    if state.over.is_none()
        && open_explanation::jump_to_steepest_rise(state, Action::PreviousMilestone)
    {
        return;
    }
    let action = match state.context().view() {
        _ if state.over.is_some() => Action::Back,
        _ if state.shows_manual() => Action::Previous,
        View::Home if !state.context().is_in_home_list => {
            return state.say("This is the home screen.");
        }
        View::Exercise(..) => return state.say("There is no way back from this step."),
        View::Talk(..) => Action::Talk(TalkAction::Previous),
        View::Incident(lab) => match lab.incident.as_ref().map(|player| player.page) {
            Some(Page::Cascade | Page::Chart | Page::Summary) => Action::PreviousMilestone,
            _ => Action::Back,
        },
        View::Lab(_) => Action::Previous,
        View::Home | View::Screen(_) | View::Explanation(_) => Action::Back,
    };
    app::update(state, action);
}

fn open_lab(state: &mut State) {
    match state.over {
        Some(Overlay::Board(Board::Switches(_)) | Overlay::Share(_)) => state.over = None,
        Some(Overlay::Board(_)) => app::update(state, Action::Open),
        Some(Overlay::Why) => {
            open_explanation::close(state);
            state.over = None;
            // In an exercise, the explanation is two steps from the lab.
            drive_lesson::perform(state, Command::OpenLab);
        }
        _ => open_from_screen(state),
    }
}

fn open_from_screen(state: &mut State) {
    match state.context().view() {
        View::Home => open_home_selection::open_lab(state),
        _ if state.shows_manual() => app::perform(state, Command::Manual),
        View::Screen(screen) if !screen.allows_lab() => state.say(NOT_NOW),
        View::Screen(_) if state.lab.is_some() => state.serve(vec![Request::Close]),
        View::Screen(_) => {
            state.open_running_cluster();
            let back = state.keymap.key(Action::Back);
            state.say(format!("This is a new cluster. {back} takes you back."));
        }
        View::Exercise(..) | View::Explanation(_) => state.say(NOT_NOW),
        View::Talk(..) => navigate_talk::perform(state, TalkAction::Experiment),
        View::Incident(_) => leave_incident(state),
        View::Lab(lab) if lab.shows_only_overview() => state.say("This is the lab."),
        View::Lab(_) => state.lab.iter_mut().for_each(|lab| lab.show_overview()),
    }
}

const NOT_NOW: &str = "The lab is closed until you have answered.";

/// Shows the incident's run as the service graph that it is.
fn leave_incident(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    if !lab.catch_up_with_story() {
        return state.say(crate::tui::incident::BEHIND);
    }
    (lab.parked_incident, lab.running) = (lab.incident.take(), false);
    lab.refresh();
    let back = state.keymap.key(Action::Back);
    state.say(format!("Here, one second is one minute of the outage. {back} returns to it."));
}

/// Returns from the lab to the incident that the user has left for it.
pub(crate) fn return_to_incident(state: &mut State) {
    let Some(lab) = state.shown_lab() else { return };
    lab.show_overview();
    (lab.incident, lab.running) = (lab.parked_incident.take(), false);
    lab.refresh();
}
