//! On-screen buttons for the available keys, for devices without a keyboard.

use super::state::{Overlay, State};
use crate::lessons::{Input, Offer};
use crate::tui::app::controllers;
use crate::tui::home;
use crate::tui::input::action::Action;
use crate::tui::input::action::Arrow;
use crate::tui::input::command::{Command, LEFT_RIGHT, Scope};
use crate::tui::input::keymap::{Keymap, parse};
use crate::tui::input::{Key, action};
use crate::tui::lab::Lab;
use crate::tui::lab::lesson_controller::command_for;
use crate::tui::overlays::modal_prompts::Prompt;
use crate::tui::screen_context::front::Front;
use crate::tui::screen_context::{Context, key_hints, run_offers, screen};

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

/// The lab's commands that have a button even while the footer leaves them out.
const LAB_BUTTONS: [(Command, &str); 12] = [
    (Command::LabExperiment, "experiment"),
    (Command::Action(Action::Next), "step"),
    (Command::Action(Action::Details), "details"),
    (Command::Manual, "manual"),
    (Command::Moment, "textbook"),
    (Command::Action(Action::Taxonomy), "failure classes"),
    (Command::Action(Action::Compare), "compare"),
    (Command::ChangeProtocol, "protocol"),
    (Command::Action(Action::Picture), "sequence diagram"),
    (Command::Action(Action::NextMilestone), "milestone"),
    (Command::Action(Action::Again), "restart"),
    (Command::Action(Action::Share), "share"),
];

/// Returns an on-screen button for each key that the user can press on the current screen.
pub fn of(state: &State) -> Vec<Button> {
    let named = |keys: &[(&str, &str)]| -> Vec<Button> {
        keys.iter().map(|(key, does)| Button::new(*key, *does)).collect()
    };
    let does = |action, label| Button::new(state.keymap.key(action), label);
    let mut buttons = match state.overlay() {
        None | Some(Overlay::Board(_)) => screen_buttons(state),
        Some(Overlay::Help(_) | Overlay::Glossary(_)) => {
            named(&[("pageup", "scroll"), ("pagedown", "scroll")])
        }
        Some(Overlay::Why) => vec![
            does(Action::Move(Arrow::Up), "up"),
            does(Action::Move(Arrow::Down), "down"),
            does(Action::NextPane, "page"),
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
    if !matches!(state.overlay(), None | Some(Overlay::Board(_))) {
        buttons.push(Button::new("esc", "back"));
    }
    buttons.retain(|button| !button.key.is_empty());
    buttons
}

/// Returns a button for each command of these offers.
fn offered_buttons(context: &Context<'_>, offers: &[screen::Offer]) -> Vec<Button> {
    let mut buttons = Vec::new();
    for offer in offers.iter().filter(|it| context.works(it)) {
        for command in offer.commands.iter().copied() {
            let class = match command {
                // In a lesson, a digit is the number of a choice.
                Command::Action(Action::Class(digit)) if context.front.scope() != Scope::Course => {
                    action::classes(digit).next()
                }
                _ => None,
            };
            let label = class.map_or(offer.label, |class| class.title());
            buttons.push(Button::new(context.hints().notation(command), label));
        }
    }
    buttons
}

/// Returns buttons for the keys of the screen in front, and then for the common ones.
fn screen_buttons(state: &State) -> Vec<Button> {
    let context = state.context();
    let offered = |offers: Vec<screen::Offer>| offered_buttons(&context, &offers);
    let mut buttons = match context.front {
        Front::Home => offered(home::offers(&state.home, &context)),
        Front::Board(_) | Front::Screen(_) | Front::Manual(_) | Front::Explanation(_) => {
            offered(context.own_offers())
        }
        Front::Incident(lab) if context.presenter.is_none() => {
            offered(run_offers::of_incident(lab))
        }
        Front::Exercise(lab, lesson) => {
            let offers = lesson.page.offers.iter();
            let mut buttons: Vec<Button> =
                offers.flat_map(|offer| buttons_for_offer(&state.keymap, offer)).collect();
            if controllers::drive_lesson::hidden_rows(state) > 0 {
                buttons.extend(["pageup", "pagedown"].map(|key| Button::new(key, "scroll")));
            }
            buttons.extend(if lesson.waits() { Vec::new() } else { run_buttons(state, lab) });
            buttons
        }
        Front::Lab(lab) if lab.details => {
            injectable_classes(state).chain(offered(run_offers::of_details(lab))).collect()
        }
        Front::Slide(lab, _) | Front::Incident(lab) | Front::Lab(lab) => run_buttons(state, lab),
    };
    for button in offered(context.common_offers()) {
        if buttons.iter().all(|known| Button::pressed(&known.key) != Button::pressed(&button.key)) {
            buttons.push(button);
        }
    }
    buttons
}

/// Returns buttons for the run's footer, and for the lab's other commands.
fn run_buttons(state: &State, lab: &Lab) -> Vec<Button> {
    let (context, mut buttons) = (state.context(), Vec::new());
    for (keys, label) in key_hints::footer(&context, lab).all() {
        if keys == context.hints().hint(&LEFT_RIGHT) {
            buttons.extend(injectable_classes(state));
            buttons.extend(buttons_for_keys("left right", &label));
        } else {
            buttons.extend(buttons_for_keys(&keys, &label));
        }
    }
    let is_talk = matches!(context.front, Front::Slide(..));
    for (command, label) in LAB_BUTTONS.into_iter().filter(|_| !is_talk) {
        let key = context.hints().name(command);
        if context.refusal(command).is_none() && buttons.iter().all(|known| known.key != key) {
            buttons.push(Button::new(key, label));
        }
    }
    buttons
}

/// Lists the failure classes that can be injected now, with their keys.
fn injectable_classes(state: &State) -> impl Iterator<Item = Button> {
    ('1'..='9').filter(|digit| Action::Class(*digit).unavailable(state).is_none()).filter_map(
        |digit| {
            let title = action::classes(digit).next()?.title();
            Some(Button::new(state.keymap.key(Action::Class(digit)), title))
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
