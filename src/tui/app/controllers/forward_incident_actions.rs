//! Passes user actions to the screen that replays an incident.

use crate::tui::app::state::State;
use crate::tui::incident;
use crate::tui::incident::Handled;
use crate::tui::input::action::Action;
use crate::tui::screen_context::OpenScreen;

/// Handles an action that behaves differently while an incident is being replayed. Returns whether
/// the action was handled.
pub(crate) fn handle_action(state: &mut State, action: Action) -> bool {
    let Some(lab) = state.lab.as_deref_mut().filter(|_| state.place == OpenScreen::Lab) else {
        return false;
    };
    let Handled::Yes(message) = incident::handle_action(lab, &state.theme, state.size, action)
    else {
        return false;
    };
    message.into_iter().for_each(|text| state.say(text));
    true
}
