//! Lets a talk's speaker take over the run in the lab, for example to inject a fault that the
//! audience asks about. `navigate_talk::resume` discards the experiment.

use super::navigate_talk::{is_uncovered, perform};
use crate::tui::app::state::State;
use crate::tui::input::command::Command;
use crate::tui::input::command::TalkAction;
use crate::tui::lab::Lab;
use crate::tui::screen_context::front::Front;
use crate::tui::talk::presenter::{Presenter, TalkMode};

/// Hands the run over to the speaker.
pub(super) fn begin_experiment(state: &mut State) {
    let Some(presenter) = state.presenter.as_deref_mut() else { return };
    presenter.mode = TalkMode::Experiment;
    let shows_cast = presenter.shows_cast();
    if shows_cast {
        presenter.played_us = None;
    }

    // The talk plays the run only between two times. Lift that limit.
    if let Some(lab) = &mut state.lab {
        if shows_cast {
            // A slide's run often has its clock stopped, and then needs the keys of manual mode.
            lab.talk_bounds = None;
        } else if let Some(bounds) = lab.talk_bounds.as_mut() {
            bounds.until = None;
        }
    }

    say_how_to_start_clock(state);
}

fn is_experimenting(state: &State) -> bool {
    state.presenter.as_deref().is_some_and(|presenter| presenter.mode == TalkMode::Experiment)
}

/// Leaves a slide for the ordinary lab. A scenario that a script controls from its start opens in
/// manual mode instead, as it does outside a talk.
fn open_lab(state: &mut State) {
    perform(state, TalkAction::Experiment);
    if is_experimenting(state)
        && let Some(lab) = &mut state.lab
        && !lab.session().scenario().is_scripted()
    {
        lab.leave_slide();
        state.toast = None;
        state.after_run_changed();
    }
}

/// Like `open_lab`. If the slide has several runs, opens the first with more than one node.
pub(crate) fn open_cluster(state: &mut State) {
    let runs = state.presenter.as_deref().map_or_default(Presenter::runs_if_several);
    let first_cluster = runs.iter().position(|(_, session)| session.scenario().nodes > 1);
    open_lab(state);
    open_run_of_slide(state, first_cluster.unwrap_or(0));
}

/// Opens the next of the slide's runs in the lab. Returns whether the slide has several.
pub(crate) fn open_next_run(state: &mut State) -> bool {
    let Some(presenter) = state.presenter.as_deref() else { return false };
    let runs = presenter.runs_if_several();
    if runs.is_empty() {
        return false;
    }
    let next_index = (presenter.opened_run + 1) % runs.len();
    open_run_of_slide(state, next_index);
    true
}

fn open_run_of_slide(state: &mut State, index: usize) {
    if !is_experimenting(state) {
        return;
    }
    let Some(presenter) = state.presenter.as_deref_mut() else { return };
    let Some((title, session)) = presenter.runs_if_several().get(index).cloned() else { return };

    presenter.opened_run = index;
    let mut lab = Lab::new(session, presenter.talk.title.clone());
    lab.leave_slide();
    state.open_run(lab);

    let offer = offer_of_next_run(state).unwrap_or_default();
    state.show_toast(format!("This is the run \"{title}\". {offer}"));
}

/// Says how to get to the slide's next run, if it has several.
pub(crate) fn offer_of_next_run(state: &State) -> Option<String> {
    let presenter = state.presenter.as_deref()?;
    let (title, _) = presenter.runs_if_several().iter().cycle().nth(presenter.opened_run + 1)?;
    let key = state.context().hints().name(Command::OpenLab);
    Some(format!("{key} opens the slide's run \"{title}\"."))
}

fn say_how_to_start_clock(state: &mut State) {
    let command = match state.front() {
        Front::Manual(_) => Command::Manual,
        Front::Lab(lab) | Front::Incident(lab) if !lab.run.running => Command::Run,
        _ => return,
    };
    let key = state.context().hints().name(command);
    if !key.is_empty() {
        state.show_toast(format!("The clock is stopped. Press {key} to start it."));
    }
}

/// Leaves a slide for its run if the speaker uses a command of the lab.
pub(crate) fn take_over_run(state: &mut State, command: Command) {
    let is_for_slide = command.is_global()
        || matches!(command, Command::Back | Command::Open | Command::Talk(_) | Command::Page(_));
    let shows_cast = state.presenter.as_deref().is_some_and(Presenter::shows_cast);
    if is_for_slide || !shows_cast || !is_uncovered(state) {
        return;
    }

    if matches!(command, Command::Class(_) | Command::Inject(..)) {
        open_cluster(state);
    } else {
        open_lab(state);
    }
    // Drop any hint on what to do next, since the speaker has already given a command.
    state.toast = None;
}
