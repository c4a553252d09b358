//! Turns a key press into a command, through the keymap.

use itertools::Itertools;

use super::perform;
use crate::tui::input::command::Command;
use crate::tui::input::{Code, Key, Modifiers};
use crate::tui::screen::{Context, State};
use crate::tui::talk::votes;
use crate::tui::views::pane_layout::too_small;

/// Handles the few keys that no keymap can change, and performs the command of any other.
pub(super) fn handle(state: &mut State, key: Key) {
    match key.code {
        Code::Char('c') if key.modifiers.control => state.quit_at_once(),
        Code::Char('z') if key.modifiers.control => state.suspend = true,
        Code::F(12) if state.options.panic_key => panic!("the panic key was pressed"),
        _ if is_too_small(state) => {}
        _ => press(state, key),
    }
}

fn press(state: &mut State, key: Key) {
    state.toast = None;
    let place = |state: &State| (state.stack.is_home(), state.home().selected);
    let place_before = place(state);

    let key = as_digit(state, state.keymap.undo_terminal_quirks(key));
    match command_of(key, &state.context()) {
        Some(command) => perform(state, command),
        None => refuse(state),
    }

    // The cluster on the home screen runs only for a while after the user's last move.
    if place(state) != place_before {
        state.home_mut().wake();
    }
}

/// Looks a key up in the top screen's scope. A hotkey, such as that of a speaker's remote, hides
/// what the key means there.
fn command_of(key: Key, context: &Context<'_>) -> Option<Command> {
    let hotkey = context.stack.current().find_map(|screen| screen.hotkey(key, context));
    hotkey.or_else(|| context.stack.top().command(key, context))
}

/// Tells the user that the key does nothing.
pub(super) fn refuse(state: &mut State) {
    let help = state.context().hints().name(Command::Help);
    state.show_toast(format!("That key does nothing. Press {help} for help."));
}

/// Maps a character on the digit row, such as `é` on AZERTY, to its digit, unless the user is
/// typing text or the character has its own binding.
fn as_digit(state: &mut State, key: Key) -> Key {
    let Code::Char(written) = key.code else { return key };
    if state.has_text_input() || key.modifiers != Modifiers::NONE || state.keymap.is_bound(key) {
        return key;
    }
    state.keymap.digit(written).map_or(key, |digit| Code::Char(digit).into())
}

/// Returns whether the "too small" notice hides the screen, so that input would act unseen.
pub(in crate::tui) fn is_too_small(state: &State) -> bool {
    too_small(state.window())
}

/// Returns whether a key that was typed ahead could skip part of the screen, such as a beat or a
/// slide, before the user has seen it.
#[cfg(feature = "terminal")]
pub(in crate::tui) fn keys_can_skip(state: &State) -> bool {
    use crate::tui::lab::manual::ManualScreen;
    use crate::tui::lab::screen::is_lab;
    use crate::tui::screen::Layer;

    let screen = state.context().screen;
    let has_nothing_to_skip =
        screen.layer() == Layer::Home || is_lab(screen) || screen.is::<ManualScreen>();
    !has_nothing_to_skip && !state.has_text_input()
}

/// Types pasted text as a single line if a text field is open. Otherwise ignores it, because each
/// character would trigger an action.
pub(super) fn paste(state: &mut State, text: &str) {
    if votes::paste(state, text) {
        return;
    }
    if !state.has_text_input() {
        return state.show_toast("Pasted text is ignored here, because each key is a command.");
    }
    let line = text.split_whitespace().join(" ");
    for c in line.chars().filter(|c| !c.is_control()) {
        handle(state, Code::Char(c).into());
    }
}
