//! On-screen buttons for the available keys, for devices without a keyboard.
//!
//! A screen builds its buttons from the same *offers* (groups of commands with one label) as the
//! footer. A button only names a key, so a tap behaves exactly like that key press.

use super::{Context, Offer, State};
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::keymap::parse;
use crate::tui::input::{Key, fault_keys};

/// An on-screen button that presses a key, for devices without a keyboard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Button {
    /// The key that the button presses, in keymap notation such as `enter`.
    pub key: String,
    /// The button's label, one or two words long.
    pub label: String,
}

impl Button {
    pub(crate) fn new(key: impl Into<String>, does: impl Into<String>) -> Button {
        Button { key: key.into(), label: does.into() }
    }

    /// Parses a button's `key` into the key that it presses.
    pub fn parse_key(key: &str) -> Option<Key> {
        parse(key)
    }
}

/// Keys for choosing from a list.
pub(crate) const LIST_BUTTONS: [(&str, &str); 3] =
    [("up", "move"), ("down", "move"), ("enter", "choose")];

/// Keys for scrolling a text.
pub(crate) const SCROLL_BUTTONS: [(&str, &str); 2] = [("pageup", "scroll"), ("pagedown", "scroll")];

/// Returns an on-screen button for each key that the user can press on the top screen.
pub fn of(state: &State) -> Vec<Button> {
    let mut buttons = state.stack.top().buttons(&state.context());
    // The user's keymap may leave a command without a key.
    buttons.retain(|button| !button.key.is_empty());
    buttons
}

/// Adds the button that closes a dialog.
pub(crate) fn of_dialog(mut buttons: Vec<Button>) -> Vec<Button> {
    buttons.push(Button::new("esc", "back"));
    buttons
}

/// Adds the buttons of the common commands, unless their keys have one already.
pub(crate) fn with_common(context: &Context<'_>, mut buttons: Vec<Button>) -> Vec<Button> {
    for button in offered(context, &context.common_offers()) {
        let key = Button::parse_key(&button.key);
        let has_button = buttons.iter().any(|known| Button::parse_key(&known.key) == key);
        if !has_button {
            buttons.push(button);
        }
    }
    buttons
}

/// Creates a button for each (key, label).
pub(crate) fn fixed(keys: &[(&str, &str)]) -> Vec<Button> {
    keys.iter().map(|(key, label)| Button::new(*key, *label)).collect()
}

/// Returns a button for each command of those offers that work now.
pub(crate) fn offered(context: &Context<'_>, offers: &[Offer]) -> Vec<Button> {
    let mut buttons = Vec::new();
    for offer in offers.iter().filter(|offer| context.works(offer)) {
        for &command in &offer.commands {
            let label = class_title(context, command).unwrap_or(offer.label);
            buttons.push(Button::new(context.hints().notation(command), label));
        }
    }
    buttons
}

/// Returns the title of the failure class that a command injects, if it injects one.
fn class_title(context: &Context<'_>, command: Command) -> Option<&'static str> {
    let Command::Class(digit) = command else { return None };
    // In a lesson, a digit is the number of a choice.
    if context.screen.scope() == Scope::Course {
        return None;
    }
    Some(fault_keys::classes(digit).next()?.title())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tui::app;
    use crate::tui::lab::footer;
    use crate::tui::screen::startup_options::{StartScreen, StartupOptions};

    #[test]
    #[ignore = "slow"]
    fn every_key_that_is_shown_has_a_button_and_every_button_is_a_key() {
        let mut state = State::new(StartScreen::Home, StartupOptions::default());
        for key in ["", "enter", "8", "esc", "t", "T", "esc", "?", "esc", ":", "esc"] {
            if let Some(key) = Button::parse_key(key) {
                app::input(&mut state, key);
            }
            let buttons = of(&state);
            assert!(buttons.iter().all(|button| Button::parse_key(&button.key).is_some()));
            assert!(!buttons.is_empty(), "after `{key}`");
        }
        let lab = state.lab().expect("it runs");
        let buttons = of(&state);
        for (_, label) in footer::lab_controls(&state.context(), lab).keys {
            assert!(buttons.iter().any(|button| button.label == label), "{label}");
        }
        assert!(buttons.contains(&Button::new("6", "Byzantine")));
    }

    #[test]
    fn a_lesson_is_answered_by_buttons() {
        let first = StartScreen::Lesson("fault-error-failure".to_owned());
        let mut state = State::new(first, StartupOptions::default());
        for _ in 0..10 {
            let buttons = of(&state);
            if buttons.iter().any(|button| button.key == "2" && button.label == "choose") {
                return;
            }
            app::input(&mut state, Button::parse_key(&buttons[0].key).expect("it is a key"));
            app::tick(&mut state, 100_000, &mut || false);
        }
        panic!("it asks nothing: {:?}", of(&state));
    }
}
