//! Lets a talk's speaker take over the run in the lab, for example to inject a fault that the
//! audience asks about. `navigate::resume` discards the experiment.

use super::keys::is_uncovered;
use super::leave_slide::leave_slide;
use super::navigate::perform;
use super::presenter::{Presenter, TalkMode};
use crate::tui::incident::{self, IncidentPlayer};
use crate::tui::input::command::{Command, TalkAction};
use crate::tui::lab::Lab;
use crate::tui::lab::guidance::Control;
use crate::tui::lab::manual::ManualScreen;
use crate::tui::screen::{Context, State};

/// Hands the run over to the speaker.
pub(super) fn begin_experiment(state: &mut State) {
    let Some(presenter) = state.presenter_mut() else { return };
    presenter.mode = TalkMode::Experiment;
    let shows_cast = presenter.shows_cast();
    if shows_cast {
        presenter.played_us = None;
    }

    // The talk plays the run only between two times. Lift that limit.
    if let Some(lab) = state.lab_mut()
        && let Control::Excerpt(bounds) = &mut lab.guidance.control
    {
        bounds.until = None;
        // A slide's run often has its clock stopped, and then needs the keys of manual mode.
        if shows_cast {
            lab.guidance.control = Control::User;
        }
    }

    say_how_to_start_clock(state);
}

fn is_experimenting(state: &State) -> bool {
    state.presenter().is_some_and(|presenter| presenter.mode == TalkMode::Experiment)
}

/// Leaves a slide for the ordinary lab. A scenario that a script controls from its start opens in
/// manual mode instead, as it does outside a talk.
fn open_lab(state: &mut State) {
    perform(state, TalkAction::Experiment);
    if is_experimenting(state)
        && let Some(lab) = state.lab_mut()
        && !lab.session().scenario().is_scripted()
    {
        leave_slide(lab);
        state.toast = None;
        state.after_run_changed();
    }
}

/// Like `open_lab`. If the slide has several runs, opens the first with more than one node.
pub(super) fn open_cluster(state: &mut State) {
    let runs = state.presenter().map_or_default(Presenter::runs_if_several);
    let first_cluster = runs.iter().position(|(_, session)| session.scenario().nodes > 1);
    open_lab(state);
    open_run_of_slide(state, first_cluster.unwrap_or(0));
}

/// Opens the next of the slide's runs in the lab. Returns whether the slide has several.
pub(crate) fn open_next_run(state: &mut State) -> bool {
    let Some(presenter) = state.presenter() else { return false };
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
    let Some(presenter) = state.presenter_mut() else { return };
    let Some((title, session)) = presenter.runs_if_several().get(index).cloned() else { return };

    presenter.opened_run = index;
    let mut lab = Lab::new(session, presenter.talk.title.clone());
    let incident = IncidentPlayer::over(&mut lab, None);
    leave_slide(&mut lab);
    state.open_run(incident::screens(lab, incident));

    let offer = offer_of_next_run(state).unwrap_or_default();
    state.show_toast(format!("This is the run \"{title}\". {offer}"));
}

/// Says how to get to the slide's next run, if it has several.
pub(crate) fn offer_of_next_run(state: &State) -> Option<String> {
    let presenter = state.presenter()?;
    let (title, _) = presenter.runs_if_several().iter().cycle().nth(presenter.opened_run + 1)?;
    let key = state.context().hints().name(Command::OpenLab);
    Some(format!("{key} opens the slide's run \"{title}\"."))
}

fn say_how_to_start_clock(state: &mut State) {
    let context = state.context();
    let command = if context.screen.is::<ManualScreen>() {
        Command::Manual
    } else if context.screen.layer().shows_run()
        && context.lab().is_some_and(|lab| !lab.run.running)
    {
        Command::Run
    } else {
        return;
    };
    let key = context.hints().name(command);
    if !key.is_empty() {
        state.show_toast(format!("The clock is stopped. Press {key} to start it."));
    }
}

/// Returns whether the screen shows a slide's own picture, which has none of the lab's keys.
pub(crate) fn hides_run(context: &Context<'_>) -> bool {
    context.get().is_some_and(Presenter::shows_cast) && is_uncovered(context)
}

/// Leaves such a slide for its run, because the speaker has used a command of the lab.
pub(crate) fn take_over_run(state: &mut State, command: Command) {
    if matches!(command, Command::Class(_) | Command::Inject(..)) {
        open_cluster(state);
    } else {
        open_lab(state);
    }
    // Drop any hint on what to do next, since the speaker has already given a command.
    state.toast = None;
}
