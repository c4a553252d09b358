//! Decides what a key press means on the screen in front.

use ratatui::layout::Rect;

use super::state::{Overlay, State};
use super::{controllers, perform};
use crate::tui::home::showcase::Showcase;
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key, Modifiers};
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::screen::Screen;
use crate::tui::views::pane_layout::too_small;

/// Returns whether the "too small" notice hides the screen, so that input would act unseen.
pub(in crate::tui) fn is_too_small(state: &State) -> bool {
    too_small(Rect::new(0, 0, state.size.0, state.size.1))
}

pub(super) fn handle(state: &mut State, key: Key) {
    match key.code {
        Code::Char('c') if key.held.control => (state.quit, state.at_once) = (true, true),
        Code::Char('z') if key.held.control => state.suspend = true,
        Code::F(12) if state.options.panic_key => panic!("the panic key was pressed"),
        _ if is_too_small(state) => {}
        // A terminal sends these for the wheel while the mouse is released.
        Code::Up | Code::Down if state.shows_token() => {}
        _ => {
            state.toast = None;
            let before = (state.place, state.home.selected);
            let key = as_digit(state, state.keymap.as_meant(key));
            route(state, key);
            if (state.place, state.home.selected) != before {
                state.app_mut().showcase.iter_mut().for_each(Showcase::wake);
            }
        }
    }
}

fn route(state: &mut State, key: Key) {
    if controllers::navigate_talk::key(state, key) {
        return;
    }
    // A text field takes every character, but leaves a key such as F1 to the help.
    if state.has_text_input()
        && !matches!(key.code, Code::Char(_))
        && state.keymap.command(Scope::Lab, key) == Some(Command::HELP)
    {
        return state.cover(Overlay::Help(0));
    }
    if !state.has_overlay() && controllers::drive_lesson::key(state, key) {
        return;
    }
    let scope = state.front().scope();
    let command = match state.overlay() {
        Some(Overlay::Palette(_)) => return controllers::palette_keys::handle_key(state, key),
        Some(Overlay::Prompt(_)) => return controllers::prompt_keys::handle_key(state, key),
        Some(Overlay::Glossary(_)) => {
            return controllers::drive_lesson::handle_glossary_key(state, key);
        }
        Some(Overlay::Help(_) | Overlay::Why | Overlay::Share(_)) => {
            state.keymap.dialog_command(Scope::Lab, key)
        }
        None if state.screen().is_some_and(Screen::is_dialog) => {
            state.keymap.dialog_command(scope, key)
        }
        // Binding more of the lab's keys here would conflict with keymaps that use them already.
        None if scope == Scope::Manual => state.keymap.command(scope, key).or_else(|| {
            state
                .keymap
                .command(Scope::Lab, key)
                .filter(|it| state.context().refusal(*it).is_none())
        }),
        Some(Overlay::Board(_)) | None => state.keymap.command(scope, key),
    };
    let is_on_page = matches!(state.front(), Front::Board(_));
    match command {
        // The quit key only closes a full-screen page, or the help over it.
        Some(Command::QUIT) if is_on_page && matches!(state.overlay(), Some(Overlay::Help(_))) => {
            state.close_overlay();
        }
        Some(Command::QUIT) if is_on_page => controllers::open_full_screen_pages::go_back(state),
        Some(command) => perform(state, command),
        None => refuse(state),
    }
}

pub(super) fn refuse(state: &mut State) {
    let help = state.context().hints().name(Command::HELP);
    state.say(format!("That key does nothing. Press {help} for help."));
}

/// Maps a character on the digit row, such as `é` on AZERTY, to its digit, unless the user is
/// typing text or the character has its own binding.
fn as_digit(state: &mut State, key: Key) -> Key {
    let Code::Char(written) = key.code else { return key };
    if state.has_text_input() || key.held != Modifiers::NONE || state.keymap.is_bound(key) {
        return key;
    }
    state.keymap.digit(written).map_or(key, |digit| Code::Char(digit).into())
}

/// Types pasted text as a single line if a text field is open. Otherwise ignores it, because each
/// character would trigger an action.
pub(super) fn paste(state: &mut State, text: &str) {
    if controllers::navigate_talk::paste(state, text) {
        return;
    }
    if !state.has_text_input() {
        return state.say("Pasted text is ignored here, because each key is a command.");
    }
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for c in line.chars().filter(|c| !c.is_control()) {
        handle(state, Code::Char(c).into());
    }
}
