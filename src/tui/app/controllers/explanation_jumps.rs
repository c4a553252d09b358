//! Jumps from the explanation panel to a moment of the run, and back.
//!
//! The moment is either the time of the selected sentence, or the *turning point*: the time at
//! which the failure's probability rose most steeply.

use faultlab_lab::Seek;
use faultlab_sim::Instant;

use super::open_explanation::is_open;
use crate::tui::app::state::State;
use crate::tui::input::command::Command;
use crate::tui::lab::explained::Jump;
use crate::tui::lab::remedy_search::RemedySearch;

/// Closes the panel, and shows the run at the time of a sentence.
pub(super) fn jump_to_sentence(state: &mut State, time: Instant) {
    let Some(lab) = state.shown_lab() else { return };
    let origin = lab.session().position().steps;
    lab.seek(Seek::Time(time));
    let destination = lab.session().position().steps;
    lab.run.running = false;
    lab.why.jump = Some(Jump { origin, destination });
    lab.refresh();

    let back = state.keymap.key(Command::PreviousMilestone);
    state.overlay = None;
    state.show_toast(format!("This is the run at {time}. Press {back} to go back."));
}

/// Handles the two keys that seek to the moment at which the explained failure's probability rose
/// most steeply, and back to the previous position. Returns whether the action was handled.
pub(crate) fn handle_jump_key(state: &mut State, action: Command) -> bool {
    match action {
        Command::NextMilestone if is_open(state) => jump_to_turning_point(state),
        Command::PreviousMilestone if !is_open(state) => jump_back(state),
        _ => false,
    }
}

/// Seeks to where the failure's probability rose most steeply. Returns whether that is known.
fn jump_to_turning_point(state: &mut State) -> bool {
    let Some(lab) = state.shown_lab() else { return false };
    let Some(search) = lab.remedy_search.as_ref() else { return false };
    let Some(turning_point) = search.turning_point() else { return false };

    let origin = lab.session().position().steps;
    lab.seek(Seek::Time(turning_point));
    let destination = lab.session().position().steps;
    if let Some(search) = lab.remedy_search.as_mut() {
        search.set_jump(Some(Jump { origin, destination }));
    }
    lab.why.jump = None;
    lab.refresh();

    let back = state.keymap.key(Command::PreviousMilestone);
    state.overlay = None;
    state.show_toast(format!("This is the turning point. Press {back} to go back."));
    true
}

/// Undoes a jump from the explanation, unless the run has moved since. Returns whether it did.
pub(super) fn jump_back(state: &mut State) -> bool {
    let Some(lab) = state.shown_lab() else { return false };
    let turning_point_jump = lab.remedy_search.as_ref().and_then(RemedySearch::jump);
    let Some(Jump { origin, destination }) = lab.why.jump.or(turning_point_jump) else {
        return false;
    };
    if lab.session().position().steps != destination {
        return false;
    }

    if let Some(search) = lab.remedy_search.as_mut() {
        search.set_jump(None);
    }
    lab.why.jump = None;
    lab.seek(Seek::Steps(origin));
    lab.refresh();

    state.overlay = None;
    state.show_toast("back at the previous position");
    true
}
