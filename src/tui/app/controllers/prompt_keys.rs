//! Handles keys in a prompt and applies the answer.
//!
//! `handle_key` dispatches on the kind of prompt:
//!
//! - `Variant`: the menu of a failure class's faults, such as the kinds of partition.
//! - `Text`: a time, a seed, the reason for an answer, or a talk's vote counts.
//! - `Branch` and `Comparison`: the lists of the run's branches and of comparisons.
//! - `Leave`: the confirmation before unsaved work is lost.

use faultlab_course::lessons::Input;
use faultlab_course::lessons::progress::REASON_CHARS_MAX;
use faultlab_lab::Session;
use faultlab_lab::what_if::dial::Direction;
use faultlab_sim::{Instant, Span};

use super::{drive_lesson, manual, talk_votes, what_if};
use crate::tui::app::state::{Overlay, State};
use crate::tui::input::command::{Command, Scope};
use crate::tui::input::{Code, Key, fault_keys, type_into};
use crate::tui::lab::Lab;
use crate::tui::overlays::modal_prompts::{Prompt, PromptPurpose};
use crate::tui::screen_context::startup_options::StartScreen;
use crate::tui::widgets::scroll::{self, PAGE_ROWS};
use crate::tui::{app, incident};

/// Maximum length of a prompt's text, in characters. The longest input is a learner's justification
/// of an answer.
const INPUT_LEN_MAX: usize = REASON_CHARS_MAX;

/// Handles a command in a list prompt.
fn handle_list_command(state: &mut State, command: Command) {
    let Some(Overlay::Prompt(prompt)) = state.overlay.as_mut() else { return };
    let (count, selected) = match prompt {
        Prompt::Branch { items, selected } => (items.len(), selected),
        Prompt::Comparison { items, selected } => (items.len(), selected),
        _ => return,
    };
    let last = count.saturating_sub(1);

    match command {
        Command::Back | Command::StepBack => state.overlay = None,
        Command::UP => *selected = selected.saturating_sub(1),
        Command::DOWN => *selected = (*selected + 1).min(last),
        Command::PAGE_UP => *selected = scroll::by(*selected, -PAGE_ROWS, last),
        Command::PAGE_DOWN => *selected = scroll::by(*selected, PAGE_ROWS, last),
        Command::Beginning => *selected = 0,
        Command::Frontier => *selected = last,
        Command::Open => {
            let index = *selected;
            choose(state, index);
        }
        Command::Smaller => nudge_selected_row(state, Direction::Smaller),
        Command::Larger => nudge_selected_row(state, Direction::Larger),
        Command::Quit | Command::Help | Command::Palette => app::perform(state, command),
        _ => {}
    }
}

/// Changes the number in the selected row, if the open prompt is the menu of comparisons.
fn nudge_selected_row(state: &mut State, direction: Direction) {
    if let Some(Overlay::Prompt(Prompt::Comparison { items, selected })) = state.overlay.as_ref()
        && let Some(row) = items.get(*selected).cloned()
    {
        what_if::nudge_row(state, &row, direction);
    }
}

/// Chooses the item at `index` in the open prompt's list of branches or comparison runs.
pub(crate) fn choose(state: &mut State, index: usize) {
    match state.overlay.take() {
        Some(Overlay::Prompt(Prompt::Branch { .. })) => choose_branch(state, index),
        Some(Overlay::Prompt(Prompt::Comparison { items, .. })) => {
            what_if::choose(state, items, index);
        }
        Some(Overlay::Prompt(Prompt::Variant(digit))) => {
            if let Some((_, variant)) =
                fault_keys::menu_variants(digit, state.scenario()).nth(index)
            {
                app::perform(state, Command::Inject(digit, variant.letter));
            }
        }
        other_overlay => state.overlay = other_overlay,
    }
}

/// Handles a key press in the open prompt.
pub(crate) fn handle_key(state: &mut State, key: Key) {
    let command = state.keymap.dialog_command(Scope::Lab, key);
    let Some(Overlay::Prompt(prompt)) = state.overlay.as_ref() else { return };
    match *prompt {
        Prompt::Variant(digit) => handle_variant_key(state, digit, key.code, command),
        Prompt::Text { .. } => handle_text_key(state, key),
        Prompt::Branch { .. } | Prompt::Comparison { .. } => {
            if let Some(command) = command {
                handle_list_command(state, command);
            }
        }
        Prompt::Leave(action) => match command {
            Some(command @ (Command::Help | Command::Palette)) => app::perform(state, command),
            _ => app::unsaved::answer(state, action, key),
        },
    }
}

fn handle_text_key(state: &mut State, key: Key) {
    let Some(Overlay::Prompt(Prompt::Text { purpose, input, error })) = state.overlay.as_mut()
    else {
        return;
    };
    let question = *purpose;
    match key.code {
        // The lesson is waiting for a reason, so Esc gives an empty one.
        Code::Esc if question == PromptPurpose::Reason => submit(state, question, ""),
        Code::Esc => state.overlay = None,
        Code::Enter => {
            let answer = input.value().trim().to_owned();
            submit(state, question, &answer);
        }
        _ => {
            let is_full = input.value().chars().count() >= INPUT_LEN_MAX;
            let would_overflow = is_full && matches!(key.code, Code::Char(_));
            if !would_overflow {
                type_into(input, key);
            }
            *error = None;
        }
    }
}

/// Handles a key in the menu of a class's fault variants. Their letters take precedence over
/// commands, because the menu shows them.
fn handle_variant_key(state: &mut State, digit: char, code: Code, command: Option<Command>) {
    let mut variant = match code {
        Code::Char(letter) => fault_keys::offered_variant(digit, letter, state.scenario()),
        _ => None,
    };
    // Pressing the key of the class again chooses its first variant.
    let is_class_key = code == Code::Char(digit) || command == Some(Command::Class(digit));
    if variant.is_none() && is_class_key {
        variant = fault_keys::menu_variants(digit, state.scenario()).next().map(|(_, first)| first);
    }
    if let Some(variant) = variant {
        state.overlay = None;
        return app::perform(state, Command::Inject(digit, variant.letter));
    }

    let count = fault_keys::menu_variants(digit, state.scenario()).count();
    let selected = &mut state.app.variant_index;
    match command {
        Some(Command::UP | Command::LEFT) => *selected = (*selected + count - 1) % count,
        Some(Command::DOWN | Command::RIGHT) => *selected = (*selected + 1) % count,
        Some(Command::Open) => {
            let index = *selected;
            choose(state, index);
        }
        Some(Command::Back | Command::StepBack) => state.overlay = None,
        Some(command @ (Command::Help | Command::Palette)) => app::perform(state, command),
        _ => state.show_toast("No variant has that letter. Esc cancels."),
    }
}

/// Applies the answer to a text prompt. The prompt stays open if the answer is invalid.
fn submit(state: &mut State, question: PromptPurpose, answer: &str) {
    let result = match question {
        PromptPurpose::Reason => {
            state.overlay = None;
            return drive_lesson::step(state, Input::Reason(answer.to_owned()));
        }
        PromptPurpose::Time => go_to_time(state, answer),
        PromptPurpose::VOTE_COUNTS => talk_votes::record_votes(state, answer),
        PromptPurpose::Seed => match answer.parse::<u64>() {
            Ok(seed) => {
                state.overlay = None;
                return state.discard_run(move |state| restart(state, Some(seed)));
            }
            Err(_) => Err(format!("`{answer}` is not a seed. Enter a whole number, such as 7.")),
        },
    };

    match result {
        Ok(()) => state.overlay = None,
        Err(message) => show_error(state, message),
    }
}

/// Shows an error in the open text prompt, or else as a toast.
fn show_error(state: &mut State, message: String) {
    match state.overlay.as_mut() {
        Some(Overlay::Prompt(Prompt::Text { error, .. })) => *error = Some(message),
        _ => state.show_toast(message),
    }
}

fn go_to_time(state: &mut State, typed: &str) -> Result<(), String> {
    let is_incident = state.lab.as_ref().is_some_and(|lab| lab.incident.shown().is_some());
    if is_incident {
        let Some(lab) = state.shown_lab() else { return Ok(()) };
        return incident::go_to(lab, typed);
    }

    let since_start = parse_time(typed)?;
    if let Some(lab) = state.shown_lab() {
        lab.go_to(Instant(since_start.0));
    }
    Ok(())
}

/// Reads a time. One without a unit is in seconds, as the clock shows it.
fn parse_time(typed: &str) -> Result<Span, String> {
    let has_no_unit = typed.ends_with(|last: char| last.is_ascii_digit());
    match Span::parse(&format!("{typed}s")) {
        Ok(time) if has_no_unit => Ok(time),
        _ => Span::parse(typed),
    }
}

/// Restarts the open run with `seed`, or with its current seed if `None`.
pub(crate) fn restart(state: &mut State, seed: Option<u64>) {
    let Some(lab) = &state.lab else { return };
    let seed = seed.unwrap_or(lab.session().seed());
    let tried_classes = lab.classes_to_carry_over();
    let was_manual = lab.is_in_manual_mode();
    let showed_stage = lab.manual.shows_stage;

    let start = fresh_start(lab, seed);
    state.open(start);

    if let Some(lab) = state.shown_lab() {
        if let Some(classes) = tried_classes {
            lab.carry_over_classes(classes);
        }
        if was_manual {
            lab.manual.shows_stage = showed_stage;
            // A script stops the clock by itself.
            if !lab.is_in_manual_mode() {
                manual::toggle(state);
            }
        }
    }
    state.show_toast(format!("Restarted with seed {seed}."));
}

/// Returns a new run of the same scenario, with the same homework, protocol and incident.
fn fresh_start(lab: &Lab, seed: u64) -> StartScreen {
    let scenario = lab.scenario_for_restart().clone();
    if let Some(homework) = lab.session().homework() {
        let homework = Box::new(homework.clone());
        return StartScreen::Homework { scenario: Box::new(scenario), seed, homework };
    }
    let name = lab.name.clone();
    let run = match lab.session().custom_protocol() {
        Some(protocol) => {
            let session = Session::with_protocol(scenario, seed, protocol.clone());
            StartScreen::Replay { session: Box::new(session), name }
        }
        None => StartScreen::lab(scenario, seed, name),
    };
    match lab.incident.shown() {
        Some(player) => StartScreen::Incident { incident: player.incident, run: Box::new(run) },
        None => run,
    }
}

/// Switches the open run to its timeline branch at `index`.
fn choose_branch(state: &mut State, index: usize) {
    let Some(lab) = state.shown_lab() else { return };
    let branch = lab.switch_branch(index).to_owned();
    state.show_toast(format!("Switched to {branch}."));
}
