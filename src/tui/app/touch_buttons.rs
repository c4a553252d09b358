//! On-screen buttons for the available keys, for devices without a keyboard.

use super::draw;
use super::state::{Overlay, State};
use crate::lessons::{Input, Offer};
use crate::tui::app::controllers;
use crate::tui::input::action::Action;
use crate::tui::input::action::Arrow;
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::keymap::{Keymap, parse};
use crate::tui::input::{Key, action};
use crate::tui::lab::lesson_controller::command_for;
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::screen_context::{OpenScreen, key_hints, screen};
use crate::tui::{home, overview};

/// An on-screen button that presses a key, for devices without a keyboard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Button {
    /// The key that the button presses, in keymap notation such as `enter`.
    pub key: String,
    /// The button's label, one or two words long.
    pub does: String,
}

impl Button {
    fn new(key: impl Into<String>, does: impl Into<String>) -> Button {
        Button { key: key.into(), does: does.into() }
    }

    /// Parses a button's `key` into the key that it presses.
    pub fn pressed(key: &str) -> Option<Key> {
        parse(key)
    }
}

/// Keys for choosing from a list.
const LIST_BUTTONS: [(&str, &str); 3] = [("up", "move"), ("down", "move"), ("enter", "choose")];

/// Actions that have no key hint in the footer but still need a touch button.
const EXTRA_ACTIONS: [(Action, &str); 2] = [(Action::Share, "share"), (Action::Palette, "search")];

/// Returns an on-screen button for each key that the user can press on the current screen.
pub fn of(state: &State) -> Vec<Button> {
    let named = |keys: &[(&str, &str)]| -> Vec<Button> {
        keys.iter().map(|(key, does)| Button::new(*key, *does)).collect()
    };
    let does = |action, label| Button::new(state.keymap.key(action), label);
    let mut buttons = match &state.over {
        None | Some(Overlay::Board(_)) => {
            let context = state.context();
            match context.front {
                Some(front) => offered_buttons(state, front.scope(), front.offers(&context)),
                None => screen_buttons(state),
            }
        }
        Some(Overlay::Help(_) | Overlay::Glossary(_)) => {
            named(&[("pageup", "scroll"), ("pagedown", "scroll")])
        }
        Some(Overlay::Why) => vec![
            does(Action::Move(Arrow::Up), "up"),
            does(Action::Move(Arrow::Down), "down"),
            does(Action::Details, "counts"),
            does(Action::Remedy, "fix"),
        ],
        Some(Overlay::Share(_)) => Vec::new(),
        Some(Overlay::Palette(_)) => named(&LIST_BUTTONS),
        Some(Overlay::Prompt(prompt)) => match prompt {
            Prompt::Branch { .. } | Prompt::Other { .. } => named(&LIST_BUTTONS),
            Prompt::Text { .. } => named(&[("enter", "confirm")]),
            Prompt::Leave(wanted) => vec![does(*wanted, "confirm"), does(Action::Share, "save")],
            Prompt::Variant(digit) => {
                let variants = action::menu_variants(*digit, state.scenario()).map(|(_, it)| it);
                variants.map(|variant| Button::new(variant.letter, variant.title())).collect()
            }
        },
    };
    if !matches!(state.over, None | Some(Overlay::Board(_))) {
        buttons.push(Button::new("esc", "back"));
    }
    buttons.retain(|button| !button.key.is_empty());
    buttons
}

/// Returns a button for each command that a screen offers, and one for its help.
fn offered_buttons(state: &State, scope: Scope, offers: Vec<screen::Offer>) -> Vec<Button> {
    let mut buttons = Vec::new();
    for offer in offers.into_iter().chain([screen::Offer::of(Action::Help, "help")]) {
        // Quitting and going back are the same on the pages that offer both.
        for command in offer.commands.into_iter().filter(|it| *it != Command::QUIT) {
            let class = match command {
                // In a lesson, a digit is the number of a choice.
                Command::Action(Action::Class(digit)) if scope != Scope::Story => {
                    action::classes(digit).next()
                }
                _ => None,
            };
            let label = class.map_or(offer.label, |class| class.title());
            buttons.push(Button::new(state.context().hints().notation(command), label));
        }
    }
    buttons
}

/// Returns buttons for the lesson's inputs and for the key hints on screen.
fn screen_buttons(state: &State) -> Vec<Button> {
    let lab = state.lab.as_ref().filter(|_| state.place == OpenScreen::Lab);
    let lesson = lab.and_then(|lab| lab.guide.as_ref());
    let offers = lesson.iter().flat_map(|lesson| &lesson.page.offers);
    let offers = offers.flat_map(|offer| buttons_for_offer(&state.keymap, offer));
    let named: Vec<Button> = match lab.filter(|lab| !lab.details) {
        None if state.place == OpenScreen::Home => {
            let button = |(action, label)| match action {
                Action::Move(way) => Button::new(format!("{way:?}").to_lowercase(), label),
                _ => Button::new(state.keymap.key(action), label),
            };
            home::footer_actions(&state.home, &state.context()).into_iter().map(button).collect()
        }
        Some(lab) => {
            let overview::Controls { mut keys, aim, .. } =
                key_hints::run_controls(&state.context(), lab);
            // Replace the key hint for choosing a fault target with buttons: one for each failure
            // class that can be injected, and one each for the left and right arrow keys.
            let target = crate::tui::lab::build_control_hints::target_key_hint(&state.keymap, &aim);
            if let Some(place) = keys.iter().position(|hint| *hint == target) {
                let arrows = ("left right".to_owned(), target.1);
                keys.splice(place..=place, injectable_classes(state).chain([arrows]));
            }
            // Create no button for a key hint without a label. The only such hint is a talk's step
            // counter (`3/12`), which names no key.
            keys.retain(|(_, label)| !label.is_empty());
            if !keys.is_empty() {
                keys.extend(
                    EXTRA_ACTIONS
                        .map(|(command, label)| (state.keymap.key(command), label.to_owned())),
                );
            }
            keys.iter().flat_map(|(keys, label)| buttons_for_keys(keys, label)).collect()
        }
        None => draw::footer_hints(state)
            .iter()
            .flat_map(|(key, label)| buttons_for_keys(key, label))
            .collect(),
    };
    let is_led = lesson.is_some_and(|lesson| lesson.leads());
    let glossary =
        is_led.then(|| Button::new(state.context().hints().name(Command::Glossary), "glossary"));
    let scrolls = is_led && controllers::drive_lesson::hidden_rows(state) > 0;
    let scroll = ["pageup", "pagedown"].map(|key| scrolls.then(|| Button::new(key, "scroll")));
    offers.chain(glossary).chain(scroll.into_iter().flatten()).chain(named).collect()
}

/// Lists the failure classes that can be injected now, with their keys.
fn injectable_classes(state: &State) -> impl Iterator<Item = (String, String)> {
    ('1'..='9').filter(|digit| Action::Class(*digit).unavailable(state).is_none()).filter_map(
        |digit| {
            let title = action::classes(digit).next()?.title();
            Some((state.keymap.key(Action::Class(digit)), title.to_owned()))
        },
    )
}

/// Creates a button labelled `label` for each space-separated key in `named`.
fn buttons_for_keys(named: &str, label: &str) -> Vec<Button> {
    named.split(' ').map(|key| Button::new(key, label)).collect()
}

/// Creates the touch buttons for one action that a lesson page offers. Choosing an answer or an
/// experiment gets one button per option. Any other action gets a single button.
fn buttons_for_offer(keymap: &Keymap, offer: &Offer) -> Vec<Button> {
    let keys: Vec<String> = match offer.input {
        Input::Digit(last) => (1..=last).map(|digit| digit.to_string()).collect(),
        Input::Probe(last) => ('a'..='z').take(last + 1).map(String::from).collect(),
        _ => command_for(&offer.input).map(|it| keymap.in_lab().notation(it)).into_iter().collect(),
    };
    keys.into_iter().map(|key| Button::new(key, offer.does)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tui::app;
    use crate::tui::screen_context::startup_options::{Options, Start};

    #[test]
    #[ignore = "slow"]
    fn every_key_that_is_shown_has_a_button_and_every_button_is_a_key() {
        let mut state = State::new(Start::Home, Options::default()).expect("the standard keys");
        for key in ["", "enter", "8", "esc", "t", "T", "esc", "?", "esc", ":", "esc"] {
            if let Some(key) = Button::pressed(key) {
                app::input(&mut state, key);
            }
            let buttons = of(&state);
            assert!(buttons.iter().all(|button| Button::pressed(&button.key).is_some()));
            assert!(!buttons.is_empty(), "after `{key}`");
        }
        let lab = state.lab.as_ref().expect("it runs");
        let buttons = of(&state);
        for (_, label) in key_hints::run_controls(&state.context(), lab).keys {
            assert!(buttons.iter().any(|button| button.does == label), "{label}");
        }
        assert!(buttons.contains(&Button::new("6", "Byzantine")));
    }

    #[test]
    fn a_lesson_is_answered_by_buttons() {
        let first = Start::Lesson("fault-error-failure".to_owned());
        let mut state = State::new(first, Options::default()).expect("the standard keys");
        for _ in 0..10 {
            let buttons = of(&state);
            if buttons.iter().any(|button| button.key == "2" && button.does == "choose") {
                return;
            }
            app::input(&mut state, Button::pressed(&buttons[0].key).expect("it is a key"));
            app::tick(&mut state, 100_000, &mut || false);
        }
        panic!("it asks nothing: {:?}", of(&state));
    }
}
