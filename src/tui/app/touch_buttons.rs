//! On-screen buttons for the available keys, for devices without a keyboard.
//!
//! `of` builds the buttons from the same *offers* (groups of commands with one label) as the
//! footer. A button only names a key, so a tap behaves exactly like that key press.

use faultlab_course::lessons::{Input, Offer};

use super::state::{Overlay, State};
use crate::tui::app::controllers;
use crate::tui::home;
use crate::tui::input::command::{Arrow, Command, LEFT_RIGHT, Scope};
use crate::tui::input::keymap::{Keymap, parse};
use crate::tui::input::{Key, fault_keys};
use crate::tui::lab::Lab;
use crate::tui::lab::exercise_controller::{ExerciseController, command_for};
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::{Context, key_hints, run_offers, screen};

/// An on-screen button that presses a key, for devices without a keyboard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Button {
    /// The key that the button presses, in keymap notation such as `enter`.
    pub key: String,
    /// The button's label, one or two words long.
    pub label: String,
}

impl Button {
    fn new(key: impl Into<String>, does: impl Into<String>) -> Button {
        Button { key: key.into(), label: does.into() }
    }

    /// Parses a button's `key` into the key that it presses.
    pub fn parse_key(key: &str) -> Option<Key> {
        parse(key)
    }
}

/// Keys for choosing from a list.
const LIST_BUTTONS: [(&str, &str); 3] = [("up", "move"), ("down", "move"), ("enter", "choose")];

/// Keys for scrolling a text.
const SCROLL_BUTTONS: [(&str, &str); 2] = [("pageup", "scroll"), ("pagedown", "scroll")];

/// The lab's commands that have a button even while the footer leaves them out.
const LAB_BUTTONS: [(Command, &str); 12] = [
    (Command::LabExperiment, "experiment"),
    (Command::Next, "step"),
    (Command::Details, "details"),
    (Command::Manual, "manual"),
    (Command::Moment, "textbook"),
    (Command::Taxonomy, "failure classes"),
    (Command::Compare, "compare"),
    (Command::ChangeProtocol, "protocol"),
    (Command::Picture, "sequence diagram"),
    (Command::NextMilestone, "milestone"),
    (Command::Again, "restart"),
    (Command::Share, "share"),
];

/// Returns an on-screen button for each key that the user can press on the current screen.
pub fn of(state: &State) -> Vec<Button> {
    let mut buttons = match state.overlay.as_ref() {
        None | Some(Overlay::Board(_)) => screen_buttons(state),
        Some(Overlay::Help(_) | Overlay::Glossary(_)) => fixed_buttons(&SCROLL_BUTTONS),
        Some(Overlay::Why) => vec![
            action_button(state, Command::Move(Arrow::Up), "up"),
            action_button(state, Command::Move(Arrow::Down), "down"),
            action_button(state, Command::NextPane, "page"),
            action_button(state, Command::Details, "counts"),
            action_button(state, Command::Remedy, "fix"),
        ],
        Some(Overlay::Share(_)) => Vec::new(),
        Some(Overlay::Palette(_)) => fixed_buttons(&LIST_BUTTONS),
        Some(Overlay::Prompt(prompt)) => prompt_buttons(state, prompt),
    };
    // Give every overlay a way to close it. A board is treated as a screen, and has the common
    // keys.
    if !matches!(state.overlay.as_ref(), None | Some(Overlay::Board(_))) {
        buttons.push(Button::new("esc", "back"));
    }
    // The user's keymap may leave a command without a key.
    buttons.retain(|button| !button.key.is_empty());
    buttons
}

/// Creates a button for each (key, label).
fn fixed_buttons(keys: &[(&str, &str)]) -> Vec<Button> {
    keys.iter().map(|(key, label)| Button::new(*key, *label)).collect()
}

fn action_button(state: &State, action: Command, label: &str) -> Button {
    Button::new(state.keymap.key(action), label)
}

fn prompt_buttons(state: &State, prompt: &Prompt) -> Vec<Button> {
    match prompt {
        Prompt::Branch { .. } | Prompt::Comparison { .. } => fixed_buttons(&LIST_BUTTONS),
        Prompt::Text { .. } => vec![Button::new("enter", "confirm")],
        Prompt::Leave(action) => vec![
            action_button(state, *action, "confirm"),
            action_button(state, Command::Share, "save"),
        ],
        Prompt::Variant(digit) => fault_keys::menu_variants(*digit, state.scenario())
            .map(|(_, variant)| Button::new(variant.letter, variant.title()))
            .collect(),
    }
}

/// Returns a button for each command of those offers that work now.
fn offered_buttons(context: &Context<'_>, offers: &[screen::Offer]) -> Vec<Button> {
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
    if context.front.scope() == Scope::Course {
        return None;
    }
    Some(fault_keys::classes(digit).next()?.title())
}

/// Returns buttons for the keys of the screen in front, and then for the common ones.
fn screen_buttons(state: &State) -> Vec<Button> {
    let context = state.context();
    let mut buttons = match context.front {
        Front::Home => offered_buttons(&context, &home::offers(&state.home, &context)),
        Front::Board(_) | Front::Screen(_) | Front::Manual(_) | Front::Explanation(_) => {
            offered_buttons(&context, &context.screen_offers())
        }
        Front::Incident(lab) if context.presenter.is_none() => {
            offered_buttons(&context, &run_offers::of_incident(lab))
        }
        Front::Exercise(lab, exercise) => exercise_buttons(state, lab, exercise),
        Front::Lab(lab) if lab.panes.are_shown => {
            let pane_buttons = offered_buttons(&context, &run_offers::of_details(lab));
            injectable_classes(state).chain(pane_buttons).collect()
        }
        Front::Slide(lab, _) | Front::Incident(lab) | Front::Lab(lab) => run_buttons(state, lab),
    };

    for button in offered_buttons(&context, &context.common_offers()) {
        let key = Button::parse_key(&button.key);
        let has_button = buttons.iter().any(|known| Button::parse_key(&known.key) == key);
        if !has_button {
            buttons.push(button);
        }
    }
    buttons
}

/// Returns buttons for an exercise's page, and for its run unless it waits for an answer.
fn exercise_buttons(state: &State, lab: &Lab, exercise: &ExerciseController) -> Vec<Button> {
    let mut buttons = Vec::new();
    for offer in &exercise.page.offers {
        buttons.extend(buttons_for_offer(&state.keymap, offer));
    }
    if controllers::drive_lesson::hidden_rows(state) > 0 {
        buttons.extend(fixed_buttons(&SCROLL_BUTTONS));
    }
    if !exercise.awaits_answer() {
        buttons.extend(run_buttons(state, lab));
    }
    buttons
}

/// Returns buttons for the run's footer, and for the lab's other commands.
fn run_buttons(state: &State, lab: &Lab) -> Vec<Button> {
    let context = state.context();
    let mut buttons = Vec::new();
    for (keys, label) in key_hints::footer(&context, lab).all() {
        // Put a button for each failure class next to the arrows that choose its target. The arrows
        // are spelled out, because a button needs keymap notation.
        if keys == context.hints().hint(&LEFT_RIGHT) {
            buttons.extend(injectable_classes(state));
            buttons.extend(buttons_for_keys("left right", &label));
        } else {
            buttons.extend(buttons_for_keys(&keys, &label));
        }
    }
    // A slide gets only the buttons of its footer.
    if matches!(context.front, Front::Slide(..)) {
        return buttons;
    }

    for (command, label) in LAB_BUTTONS {
        let key = context.hints().name(command);
        let has_button = buttons.iter().any(|known| known.key == key);
        if context.refusal(command).is_none() && !has_button {
            buttons.push(Button::new(key, label));
        }
    }
    buttons
}

/// Lists the failure classes that can be injected now, with their keys.
fn injectable_classes(state: &State) -> impl Iterator<Item = Button> {
    let digits = ('1'..='9')
        .filter(|digit| Command::Class(*digit).unavailable_reason(&state.context()).is_none());
    digits.filter_map(|digit| {
        let class = fault_keys::classes(digit).next()?;
        Some(action_button(state, Command::Class(digit), class.title()))
    })
}

/// Creates a button labelled `label` for each of the space-separated `keys`.
fn buttons_for_keys(keys: &str, label: &str) -> Vec<Button> {
    keys.split(' ').map(|key| Button::new(key, label)).collect()
}

/// Creates the touch buttons for one action that a lesson page offers. Choosing an answer or an
/// experiment gets one button per option. Any other action gets a single button.
fn buttons_for_offer(keymap: &Keymap, offer: &Offer) -> Vec<Button> {
    let keys: Vec<String> = match offer.input {
        Input::Digit(last) => (1..=last).map(|digit| digit.to_string()).collect(),
        Input::Probe(last) => ('a'..='z').take(last + 1).map(String::from).collect(),
        _ => match command_for(&offer.input) {
            Some(command) => vec![keymap.in_lab().notation(command)],
            None => Vec::new(),
        },
    };
    keys.into_iter().map(|key| Button::new(key, offer.label)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tui::app;
    use crate::tui::screen_context::startup_options::{StartScreen, StartupOptions};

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
        let lab = state.lab.as_ref().expect("it runs");
        let buttons = of(&state);
        for (_, label) in key_hints::run_controls(&state.context(), lab).keys {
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
