//! The application's update logic: applies commands to the screen in front or to the state.
//!
//! A screen reads a `screen_context::Context`, changes only its own state, and asks `app` for
//! anything else. Whatever closes or replaces the open run goes through `State::discard_run`, which
//! asks if it is not saved. A click on a footer presses the key that is drawn there.
//!
//! Below 80x24, `small_window` takes a row for its notice, so a screen measures itself by
//! `Context::size`. `recording` plays a run or a talk without a terminal, for `faultlab render` and
//! handouts.

mod accessors;
pub(crate) mod commands;
pub mod controllers;
pub mod draw;
mod keys;
mod lesson_layout_lint;
pub mod mouse_and_arrows;
#[cfg(feature = "terminal")]
pub(crate) mod recording;
mod scrolling;
mod small_window;
mod stack;
pub mod state;
pub mod talk_rehearsal;
#[cfg(test)]
pub(crate) mod tests;
pub mod touch_buttons;
mod unsaved;

use self::controllers::open_home_selection as home;
#[cfg(feature = "terminal")]
pub(super) use keys::is_too_small;
pub use lesson_layout_lint::lint as lint_lesson;
use state::{Overlay, State};

use super::boards::Board;
use super::input::Event;
use super::input::command::Command;
use super::lab::lesson_controller::LessonController;
use super::lab::remedy_search::RemedySearch;
use super::screen_context::builtin_content;
use super::screen_context::screen::Request;
use crate::tui::incident;
use crate::tui::screen_context::front::Front;
use crate::tui::widgets::scroll::PAGE_ROWS;

#[doc(hidden)]
pub use crate::compat::modules::tui_app::*;
use crate::lab::Replay;
use crate::tui::input::action::Action;

/// Handles an input event. Returns whether the screen may need to be redrawn.
pub fn input(state: &mut State, event: impl Into<Event>) -> bool {
    match event.into() {
        Event::Key(key) => {
            // If the previous key asked to quit, `ends` may open a confirmation prompt. Call it
            // before handling this key, so that this key answers the prompt.
            ends(state);
            keys::handle(state, key);
            controllers::drive_lesson::save_if_solved(state);
            controllers::help_text::keep_layout(state);
            true
        }
        Event::Resize(width, height) => {
            state.size = (width, height);
            true
        }
        _ if keys::is_too_small(state) => false,
        Event::Mouse(does, at) => {
            let has_changed = mouse_and_arrows::handle_mouse(state, does, at);
            controllers::drive_lesson::save_if_solved(state);
            has_changed
        }
        Event::Paste(text) => {
            keys::paste(state, &text);
            true
        }
        Event::Other => false,
    }
}

/// Performs an action, or shows why it is unavailable.
pub fn update(state: &mut State, action: Action) {
    perform(state, action.into());
}

/// Gives a command to whatever is in front: the help, a full-screen page, a screen or the run.
pub(crate) fn perform(state: &mut State, command: Command) {
    if command.is_contextual() {
        return controllers::common_keys::perform(state, command);
    }
    controllers::navigate_talk::take_over_run(state, command);
    let is_taken = match (state.overlay(), state.front()) {
        (Some(Overlay::Help(scroll)), _) => return update_help(state, *scroll, command),
        (Some(Overlay::Share(_)), _) => offer_to_share_dialog(state, command),
        (Some(Overlay::Palette(_) | Overlay::Prompt(_) | Overlay::Glossary(_)), _) => false,
        (_, Front::Home) => home::perform(state, command),
        (_, Front::Board(_)) => controllers::open_full_screen_pages::perform(state, command),
        (_, Front::Screen(_)) => offer_to_screen(state, command),
        (_, Front::Explanation(_)) => controllers::open_explanation::perform(state, command),
        (_, Front::Manual(_)) => controllers::manual::perform(state, command),
        // An exercise or an older talk may show an incident too.
        (_, Front::Incident(_) | Front::Exercise(..) | Front::Slide(..) | Front::Lab(_)) => {
            offer_to_incident(state, command)
        }
    };
    if is_taken {
        return;
    }
    let heals = command == Action::Heal.into();
    let healed_before = match &mut state.lab {
        Some(lab) => std::mem::replace(&mut lab.healed_just_now, heals) && heals,
        None => false,
    };
    let refusal = command.unavailable_reason(&state.context());
    if let (Command::Manual, Some(lab)) = (command, &mut state.lab) {
        lab.stop_expecting_start_key();
    }
    if let Some(reason) = refusal {
        // Pressing the heal key twice heals all faults. If the first press left no faults, the
        // second is unavailable, but report it as a success rather than an error.
        let other_run = controllers::navigate_talk::offer_of_next_run(state);
        return state.say(match (&state.lab, other_run) {
            (Some(lab), _) if healed_before => lab.all_healed().to_owned(),
            // The slide's other run often has the defence.
            (_, Some(other)) if command == Action::Remedy.into() => format!("{reason} {other}"),
            _ => reason.to_owned(),
        });
    }
    let command = if healed_before { Action::HealAll.into() } else { command };
    command.run(state);
}

/// Returns whether the screen of the stack that is shown, if any, has dealt with the command.
fn offer_to_screen(state: &mut State, command: Command) -> bool {
    let handled = state.with_screen(|it, context| (it.handle(command, context), it.is_dialog()));
    match handled {
        None => return false,
        Some((Some(requests), _)) => state.serve(requests),
        Some((None, _)) if !command.is_global() => keys::refuse(state),
        Some((None, is_dialog)) => {
            if is_dialog && !matches!(command, Command::HELP | Command::PALETTE) {
                state.serve(vec![Request::Close]);
            }
            return false;
        }
    }
    true
}

fn offer_to_incident(state: &mut State, command: Command) -> bool {
    let size = state.screen_size();
    let (Command::Action(action), Some(lab)) = (command, &mut state.lab) else { return false };
    match incident::handle_action(lab, &state.theme, size, action) {
        incident::Handled::No => {
            return controllers::open_explanation::jump_to_steepest_rise(state, action);
        }
        incident::Handled::Yes(Some(message)) => state.say(message),
        incident::Handled::Yes(None) => {}
    }
    true
}

/// Any command closes the dialog. Returns whether that is all that it does.
fn offer_to_share_dialog(state: &mut State, command: Command) -> bool {
    state.clear_overlay();
    if let Some(lab) = &state.lab
        && command == Command::PAGE_DOWN
        && state.context().can_present_run()
    {
        state.open_or_report(builtin_content::open_talk(&Replay::of(lab.session()).to_token()));
        return true;
    }
    matches!(command, Command::BACK | Command::OPEN | Command::Action(Action::Share))
}

/// Returns whether the program should exit. If quitting would discard an unsaved run, asks for
/// confirmation first and returns `false`.
pub fn ends(state: &mut State) -> bool {
    if state.quit
        && !state.at_once
        && (state.is_presenting()
            || state.has_unsaved_run()
            || state.app().unsaved_work().is_some())
    {
        state.quit = false;
        unsaved::ask(state, Command::QUIT, |state| {
            controllers::navigate_talk::leave(state);
            (state.quit, state.at_once) = (true, true);
        });
    }
    state.quit
}

fn update_help(state: &mut State, scroll: usize, command: Command) {
    let most = controllers::help_text::scroll_max(state);
    let scroll = scroll.min(most);
    let to = match command {
        Command::UP => scroll.saturating_sub(1),
        Command::DOWN => scroll + 1,
        Command::PAGE_UP => scroll.saturating_add_signed(-PAGE_ROWS),
        Command::PAGE_DOWN => scroll.saturating_add_signed(PAGE_ROWS),
        Command::Action(Action::Beginning) => 0,
        Command::Action(Action::Frontier) => most,
        Command::Action(Action::Suspend) => return command.run(state),
        Command::QUIT | Command::PALETTE => {
            state.close_overlay();
            let is_open =
                matches!((command, state.overlay()), (Command::PALETTE, Some(Overlay::Palette(_))));
            if !is_open {
                perform(state, command);
            }
            return;
        }
        _ => return state.close_overlay(),
    };
    state.set_overlay(Overlay::Help(to.min(most)));
}

/// Advances the application by `real_us` microseconds of wall-clock time. Work stops early when
/// `out_of_time` returns `true`, so that the next frame is not late.
pub fn tick(state: &mut State, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
    advance(state, real_us, out_of_time);
    controllers::drive_lesson::save_if_solved(state);
    controllers::help_text::keep_layout(state);
}

fn advance(state: &mut State, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
    state.age_toast();
    home::play(state, real_us, out_of_time);
    if matches!(state.base_overlay(), Some(Overlay::Board(board)) if !matches!(board, Board::Switches(_)))
    {
        return controllers::open_full_screen_pages::tick(state, out_of_time);
    }
    state.with_screen(|screen, context| screen.play(real_us, context));
    controllers::navigate_talk::play_slide(state, real_us);
    let requests = state.with_screen(|screen, context| screen.work(context, out_of_time));
    state.serve(requests.unwrap_or_default());
    // In a lesson, hold the run still while a prompt or the glossary is open: the learner needs
    // time to read it, and some tasks depend on timing.
    let is_reading = matches!(state.overlay(), Some(Overlay::Glossary(_)));
    if (is_reading || matches!(state.base_overlay(), Some(Overlay::Prompt(_))))
        && state.lab.as_ref().is_some_and(|lab| lab.is_in_exercise())
    {
        return;
    }
    let asks = matches!(state.base_overlay(), Some(Overlay::Why));
    if matches!(state.overlay(), Some(Overlay::Why)) {
        controllers::open_explanation::refresh(state);
    }
    let is_still = state.options.reduced_motion;
    if let Some(lab) = state.shown_lab() {
        lab.why.is_waiting &= asks;
        if !asks && lab.seeks_help() {
            // The user has closed the explanation panel, so stop searching for a fix. If the search
            // has tested every candidate fix, pause it and keep its results. Otherwise discard it.
            lab.helps = lab.helps.take().filter(RemedySearch::is_known);
            lab.helps.iter_mut().for_each(|search| search.pause(true));
        }
        let was_waiting = lab.leading_lesson().is_some_and(LessonController::runs);
        lab.tick(real_us, out_of_time);
        let is_waiting = lab.leading_lesson().is_some_and(LessonController::runs);
        if let Some(player) = lab.incident.shown_mut().filter(|_| is_still) {
            player.trip_us = None;
        }
        // A request to wait must not stay beneath the result.
        if was_waiting && !is_waiting {
            state.toast = None;
        }

        controllers::navigate_talk::pause_if_reached(state);
        controllers::open_explanation::open_wanted_fix(state);
    }
}
