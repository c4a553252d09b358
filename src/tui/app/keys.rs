//! Decides what a key press means on the screen in front.
//!
//! The first of these that has a use for the key takes it:
//!
//! - the fixed keys, such as Ctrl-C;
//! - an open talk;
//! - an open exercise, unless an overlay covers it;
//! - the palette, a prompt or the glossary;
//! - the command that the keymap binds to the key in the screen's `Scope`.

use itertools::Itertools;

use super::state::{Overlay, State};
use super::{controllers, perform};
use crate::tui::app::controllers::talk_keys;
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key, Modifiers};
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Screen;
use crate::tui::views::pane_layout::too_small;

/// Returns whether the "too small" notice hides the screen, so that input would act unseen.
pub(in crate::tui) fn is_too_small(state: &State) -> bool {
    too_small(state.window())
}

/// Handles the few keys that no keymap can change, and passes any other to the screen in front.
pub(super) fn handle(state: &mut State, key: Key) {
    match key.code {
        Code::Char('c') if key.modifiers.control => state.quit_at_once(),
        Code::Char('z') if key.modifiers.control => state.suspend = true,
        Code::F(12) if state.options.panic_key => panic!("the panic key was pressed"),
        _ if is_too_small(state) => {}
        // The share dialog releases the mouse, so that the user can select its token. The terminal
        // then reports the wheel as these keys. Ignore them, or scrolling would close the dialog.
        Code::Up | Code::Down if state.shows_token() => {}
        _ => handle_on_screen(state, key),
    }
}

fn handle_on_screen(state: &mut State, key: Key) {
    state.toast = None;
    let screen_before = state.open_screen;
    let entry_before = state.home.selected;

    let key = as_digit(state, state.keymap.undo_terminal_quirks(key));
    route(state, key);

    // The demo cluster on the home screen (the showcase) runs only for a while. Keep it running
    // while the user navigates.
    let has_moved = state.open_screen != screen_before || state.home.selected != entry_before;
    if has_moved && let Some(showcase) = &mut state.app.showcase {
        showcase.wake();
    }
}

/// Gives a key to an open talk, lesson or text field. If none takes it, performs its command.
fn route(state: &mut State, key: Key) {
    if talk_keys::key(state, key) {
        return;
    }
    if opens_help_from_text_field(state, key) {
        return state.cover(Overlay::Help(0));
    }
    if offer_to_lesson(state, key) {
        return;
    }
    match state.overlay.as_ref() {
        Some(Overlay::Palette(_)) => controllers::palette_keys::handle_key(state, key),
        Some(Overlay::Prompt(_)) => controllers::prompt_keys::handle_key(state, key),
        Some(Overlay::Glossary(_)) => controllers::drive_lesson::handle_glossary_key(state, key),
        _ => perform_binding(state, key),
    }
}

/// Returns whether `key` opens the help although a text field is open. F1 does, but `?` is typed.
fn opens_help_from_text_field(state: &State, key: Key) -> bool {
    state.has_text_input()
        && !matches!(key.code, Code::Char(_))
        && state.keymap.command(Scope::Lab, key) == Some(Command::Help)
}

/// Offers a key to the open lesson, unless an overlay covers it. Returns whether it was handled.
fn offer_to_lesson(state: &mut State, key: Key) -> bool {
    if state.overlay.is_some() {
        return false;
    }
    controllers::drive_lesson::key(state, key)
}

/// Performs the command that a key is bound to, or says that it has none.
fn perform_binding(state: &mut State, key: Key) {
    let Some(command) = bound_command(state, key) else { return refuse(state) };

    // On a full-screen page, the quit key only closes the page, or the help over it.
    let is_on_page = matches!(state.front(), Front::Board(_));
    if command == Command::Quit && is_on_page {
        match state.overlay.as_ref() {
            Some(Overlay::Help(_)) => state.close_overlay(),
            _ => controllers::open_full_screen_pages::go_back(state),
        }
    } else {
        perform(state, command);
    }
}

/// Looks a key up in the keymap, in the scope of whatever is in front.
fn bound_command(state: &State, key: Key) -> Option<Command> {
    let keymap = &state.keymap;
    let scope = state.front().scope();
    match state.overlay.as_ref() {
        Some(Overlay::Help(_) | Overlay::Why | Overlay::Share(_)) => {
            keymap.dialog_command(Scope::Lab, key)
        }
        None if state.screen().is_some_and(Screen::is_dialog) => keymap.dialog_command(scope, key),
        // Manual mode falls back on the lab's keys. Binding more of them in its own scope would
        // conflict with keymaps that use them already.
        None if scope == Scope::Manual => {
            keymap.command(scope, key).or_else(|| available_lab_command(state, key))
        }
        _ => keymap.command(scope, key),
    }
}

/// Returns the command that a key has in the lab, if it works on the screen in front.
fn available_lab_command(state: &State, key: Key) -> Option<Command> {
    let command = state.keymap.command(Scope::Lab, key)?;
    state.context().refusal(command).is_none().then_some(command)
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

/// Types pasted text as a single line if a text field is open. Otherwise ignores it, because each
/// character would trigger an action.
pub(super) fn paste(state: &mut State, text: &str) {
    if talk_keys::paste(state, text) {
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
