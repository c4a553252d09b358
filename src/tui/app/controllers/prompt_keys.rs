//! Handles keys in a prompt and applies the answer.

use crate::lab::what_if::dial::Direction;
use crate::lessons::progress::REASON_CHARS_MAX;
use crate::sim::{Instant, Span};
use crate::tui::app;
use crate::tui::app::controllers::{self, what_if};
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::action::Action;
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key, action, type_into};
use crate::tui::overlays::modal_prompts::{Ask, Prompt};
use crate::tui::screen_context::startup_options::Start;
use crate::tui::widgets::scroll::{self, PAGE_ROWS};

/// Maximum length of a prompt's text, in characters. The longest input is a learner's justification
/// of an answer.
const INPUT_LEN_MAX: usize = REASON_CHARS_MAX;

/// Handles a command in a list prompt.
fn handle_list_command(state: &mut State, command: Option<Command>) {
    let Some(Overlay::Prompt(prompt)) = state.overlay_mut() else { return };
    if let Some(key @ (Command::Smaller | Command::Larger)) = command
        && let Prompt::Other { items, selected } = prompt
        && let Some(row) = items.get(*selected).cloned()
    {
        let direction =
            if key == Command::Smaller { Direction::Smaller } else { Direction::Larger };
        return what_if::nudge_row(state, &row, direction);
    }
    let (count, selected) = match prompt {
        Prompt::Branch { items, selected } => (items.len(), selected),
        Prompt::Other { items, selected } => (items.len(), selected),
        _ => return,
    };
    let last = count.saturating_sub(1);
    match command {
        Some(Command::BACK | Command::StepBack) => state.clear_overlay(),
        Some(Command::UP) => *selected = selected.saturating_sub(1),
        Some(Command::DOWN) => *selected = (*selected + 1).min(last),
        Some(Command::PAGE_UP) => *selected = scroll::by(*selected, -PAGE_ROWS, last),
        Some(Command::PAGE_DOWN) => *selected = scroll::by(*selected, PAGE_ROWS, last),
        Some(Command::Action(Action::Beginning)) => *selected = 0,
        Some(Command::Action(Action::Frontier)) => *selected = last,
        Some(Command::OPEN) => {
            let place = *selected;
            choose(state, place);
        }
        Some(command @ (Command::QUIT | Command::HELP | Command::PALETTE)) => {
            app::perform(state, command);
        }
        _ => {}
    }
}

/// Chooses the item at index `place` in the open prompt's list of branches or comparison runs.
pub(crate) fn choose(state: &mut State, place: usize) {
    match state.over.take() {
        Some(Overlay::Prompt(Prompt::Branch { .. })) => choose_branch(state, place),
        Some(Overlay::Prompt(Prompt::Other { items, .. })) => what_if::choose(state, items, place),
        Some(Overlay::Prompt(Prompt::Variant(digit))) => {
            if let Some((_, variant)) = action::menu_variants(digit, state.scenario()).nth(place) {
                app::update(state, Action::Inject(digit, variant.letter));
            }
        }
        over => state.over = over,
    }
}

/// Handles a key press in the open prompt.
pub(crate) fn handle_key(state: &mut State, key: Key) {
    let command = state.keymap.dialog_command(Scope::Lab, key);
    let Some(Overlay::Prompt(prompt)) = state.overlay_mut() else { return };
    match prompt {
        Prompt::Variant(digit) => {
            let digit = *digit;
            handle_variant_key(state, digit, key.code, command);
        }
        Prompt::Text { ask, input, wrong } => match key.code {
            Code::Esc if *ask == Ask::Reason => submit(state, Ask::Reason, ""),
            Code::Esc => state.clear_overlay(),
            Code::Enter => {
                let (ask, answer) = (*ask, input.value().trim().to_owned());
                submit(state, ask, &answer);
            }
            _ => {
                let full = input.value().chars().count() >= INPUT_LEN_MAX;
                if !(full && matches!(key.code, Code::Char(_))) {
                    type_into(input, key);
                }
                *wrong = None;
            }
        },
        Prompt::Branch { .. } | Prompt::Other { .. } => handle_list_command(state, command),
        Prompt::Leave(_) if let Some(it @ (Command::HELP | Command::PALETTE)) = command => {
            app::perform(state, it);
        }
        Prompt::Leave(action) => {
            let action = *action;
            app::unsaved::answer(state, action, key);
        }
    }
}

/// The letters of the variants come first, because the menu shows them.
fn handle_variant_key(state: &mut State, digit: char, code: Code, command: Option<Command>) {
    let count = action::menu_variants(digit, state.scenario()).count();
    let is_same_class = code == Code::Char(digit) || command == Some(Action::Class(digit).into());
    let wanted = match code {
        Code::Char(letter) => action::offered_variant(digit, letter, state.scenario()),
        _ => None,
    };
    let first = action::menu_variants(digit, state.scenario()).next().map(|(_, variant)| variant);
    if let Some(variant) = wanted.or(first.filter(|_| is_same_class)) {
        state.clear_overlay();
        return app::update(state, Action::Inject(digit, variant.letter));
    }
    let selected = &mut state.app_mut().variant_index;
    match command {
        Some(Command::UP | Command::LEFT) => *selected = (*selected + count - 1) % count,
        Some(Command::DOWN | Command::RIGHT) => *selected = (*selected + 1) % count,
        Some(Command::OPEN) => {
            let place = *selected;
            choose(state, place);
        }
        Some(Command::BACK | Command::StepBack) => state.clear_overlay(),
        Some(command @ (Command::HELP | Command::PALETTE)) => app::perform(state, command),
        _ => state.say("No variant has that letter. Esc cancels."),
    }
}

fn submit(state: &mut State, asked: Ask, answer: &str) {
    let done = match asked {
        Ask::Reason => {
            state.clear_overlay();
            controllers::drive_lesson::step(
                state,
                crate::lessons::Input::Reason(answer.to_owned()),
            );
            return;
        }
        Ask::Time if state.lab.as_ref().is_some_and(|lab| lab.incident.shown().is_some()) => {
            state.shown_lab().map_or(Ok(()), |lab| crate::tui::incident::go_to(lab, answer))
        }
        Ask::Time => parse_time(answer).map(|span| {
            if let Some(lab) = state.shown_lab() {
                lab.go_to(Instant(span.0));
            }
        }),
        Ask::Hands => controllers::navigate_talk::record_votes(state, answer),
        Ask::Seed => match answer.parse::<u64>() {
            Ok(seed) => {
                state.clear_overlay();
                return state.discard_run(move |state| restart(state, Some(seed)));
            }
            Err(_) => Err(format!("`{answer}` is not a seed. Enter a whole number, such as 7.")),
        },
    };
    match (done, &mut state.over) {
        (Ok(()), _) => state.clear_overlay(),
        (Err(message), Some(Overlay::Prompt(Prompt::Text { wrong, .. }))) => *wrong = Some(message),
        (Err(message), _) => state.say(message),
    }
}

/// Reads a time. One without a unit is in seconds, as the clock shows it.
fn parse_time(typed: &str) -> Result<Span, String> {
    let is_bare = typed.ends_with(|last: char| last.is_ascii_digit());
    match Span::parse(&format!("{typed}s")) {
        Ok(time) if is_bare => Ok(time),
        _ => Span::parse(typed),
    }
}

/// Restarts the open run with `seed`, or with its current seed if `None`.
pub(crate) fn restart(state: &mut State, seed: Option<u64>) {
    let Some(lab) = &state.lab else { return };
    let scenario = lab.scenario_for_restart().clone();
    let name = lab.name.clone();
    let seed = seed.unwrap_or(lab.session().seed());
    let tried = lab.classes_to_carry_over();
    let (was_manual, shows_stage) = (lab.is_stopped(), lab.manual.shows_stage);
    let run = match lab.session().custom_protocol() {
        Some(custom) => {
            let session = crate::lab::Session::with_protocol(scenario, seed, custom.clone());
            Start::Replay { session: Box::new(session), name }
        }
        None => Start::lab(scenario, seed, name),
    };
    state.open(match lab.incident.shown() {
        Some(player) => Start::Incident { incident: player.incident, run: Box::new(run) },
        None => run,
    });
    if let Some(tried) = tried
        && let Some(lab) = state.shown_lab()
    {
        lab.go_on_after(tried);
    }
    if let Some(lab) = state.shown_lab().filter(|_| was_manual) {
        lab.manual.shows_stage = shows_stage;
        // A script stops the clock by itself.
        if !lab.is_stopped() {
            super::manual::toggle(state);
        }
    }
    state.say(format!("Restarted with seed {seed}."));
}

/// Switches the open run to its timeline branch at index `place`.
fn choose_branch(state: &mut State, place: usize) {
    let Some(lab) = state.shown_lab() else { return };
    let branch = lab.go_over(place).to_owned();
    state.say(format!("Switched to {branch}."));
}
