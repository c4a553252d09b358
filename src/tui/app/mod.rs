//! The application's update logic: applies commands to the screen in front or to the state.
//!
//! A screen reads a `screen_context::Context`, changes only its own state, and asks `app` for
//! anything else. Whatever closes or replaces the open run goes through `State::discard_run`, which
//! asks if it is not saved. A click on a footer presses the key that is drawn there.
//!
//! Below 80x24, `small_window` takes a row for its notice, so a screen measures itself by
//! `Context::size`. `recording` plays a run or a talk without a terminal, for `faultlab render` and
//! handouts.
//!
//! The event loop calls `input` for each event, `tick` to let time pass, and `should_exit` to learn
//! whether to exit. `keys` turns a key into a `Command`. `perform` offers that to the overlay or
//! screen in front, and otherwise runs its definition from `commands`.
//!
//! `Front` lists what can be in front, from the home screen to a `Lab`, which is one simulated run
//! with its view.

mod arrow_keys;
pub(crate) mod commands;
pub mod controllers;
pub mod draw;
mod keys;
mod lesson_layout_lint;
mod mouse_and_arrows;
mod prompts;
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
use faultlab_lab::Replay;
#[cfg(feature = "terminal")]
pub(super) use keys::is_too_small;
#[cfg(feature = "terminal")]
pub use lesson_layout_lint::layout_warnings;
use state::{Overlay, State};

use super::boards::Board;
use super::input::Event;
use super::input::command::Command;
use super::lab::Lab;
use super::lab::exercise_controller::ExerciseController;
use super::screen_context::builtin_content;
use super::screen_context::screen::{Request, Screen};
use crate::tui::incident;
use crate::tui::screen_context::front::Front;
use crate::tui::widgets::scroll::PAGE_ROWS;

/// Handles an input event. Returns whether the screen may need to be redrawn.
pub fn input(state: &mut State, event: impl Into<Event>) -> bool {
    match event.into() {
        Event::Key(key) => {
            // If the previous key asked to quit, `should_exit` may open a confirmation prompt. Call
            // it before handling this key, so that this key answers the prompt.
            should_exit(state);
            keys::handle(state, key);
            controllers::drive_lesson::save_if_solved(state);
            controllers::help_text::cache_layout(state);
            true
        }
        Event::Resize(width, height) => {
            state.size = (width, height);
            true
        }
        _ if keys::is_too_small(state) => false,
        Event::Mouse(mouse, position) => {
            let has_changed = mouse_and_arrows::handle_mouse(state, mouse, position);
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

/// Gives a command to whatever is in front. If that does not handle it, its definition applies.
pub fn perform(state: &mut State, command: Command) {
    // Stepping back, opening the lab and opening the glossary differ from screen to screen.
    if command.is_contextual() {
        return controllers::common_keys::perform(state, command);
    }
    // In a talk, a command of the lab first replaces the slide with its run, and then acts on that.
    controllers::talk_experiments::take_over_run(state, command);
    let is_handled = offer_to_front(state, command);
    if !is_handled {
        run_or_refuse(state, command);
    }
}

/// Offers a command to the help, a dialog, a full-screen page, a screen or an incident, whichever
/// is in front. Returns whether it was handled.
fn offer_to_front(state: &mut State, command: Command) -> bool {
    match (state.overlay.as_ref(), state.front()) {
        (Some(Overlay::Help(scroll)), _) => {
            update_help(state, *scroll, command);
            true
        }
        (Some(Overlay::Share(_)), _) => offer_to_share_dialog(state, command),
        (Some(Overlay::Palette(_) | Overlay::Prompt(_) | Overlay::Glossary(_)), _) => false,
        (_, Front::Home) => home::perform(state, command),
        (_, Front::Board(_)) => controllers::open_full_screen_pages::perform(state, command),
        (_, Front::Screen(_)) => offer_to_screen(state, command),
        (_, Front::Explanation(_)) => controllers::open_explanation::perform(state, command),
        (_, Front::Manual(_)) => controllers::manual::perform(state, command),
        // An exercise or a slide may show an incident too.
        (_, Front::Incident(_) | Front::Exercise(..) | Front::Slide(..) | Front::Lab(_)) => {
            offer_to_incident(state, command)
        }
    }
}

/// Runs a command as its definition says, or tells the user why it is unavailable.
fn run_or_refuse(state: &mut State, command: Command) {
    // Pressing the heal key twice heals all faults.
    let mut is_second_heal = false;
    if let Some(lab) = &mut state.lab {
        let is_heal = command == Command::Heal;
        is_second_heal = is_heal && lab.healed_just_now;
        lab.healed_just_now = is_heal;
    }

    let refusal = command.unavailable_reason(&state.context());
    // Just after leaving a slide, the key of manual mode is refused once, because the speaker may
    // mean to start a clock that is running already. Let the next press through.
    if command == Command::Manual
        && let Some(lab) = &mut state.lab
    {
        lab.stop_expecting_start_key();
    }

    match refusal {
        Some(reason) => state.show_toast(refusal_message(state, command, reason, is_second_heal)),
        None if is_second_heal => Command::HealAll.run(state),
        None => command.run(state),
    }
}

fn refusal_message(state: &State, command: Command, reason: &str, is_second_heal: bool) -> String {
    // If the first press of the heal key left no faults, the second is unavailable. Report that as
    // a success rather than an error.
    if is_second_heal && let Some(lab) = &state.lab {
        return lab.all_healed_message().to_owned();
    }
    // This run has no fix to try, but another run of the same slide often shows the defence. Say
    // how to open that run.
    if command == Command::Remedy
        && let Some(offer) = controllers::talk_experiments::offer_of_next_run(state)
    {
        return format!("{reason} {offer}");
    }
    reason.to_owned()
}

/// Offers a command to the stack's visible screen, if there is one. Returns whether it was handled.
fn offer_to_screen(state: &mut State, command: Command) -> bool {
    let Some(response) = state.with_screen(|screen, context| screen.handle(command, context))
    else {
        return false;
    };
    if let Some(requests) = response {
        state.handle_requests(requests);
        return true;
    }
    if !command.is_global() {
        keys::refuse(state);
        return true;
    }

    // A global command closes a dialog, unless it only opens something over it.
    let is_dialog = state.app.top().is_some_and(Screen::is_dialog);
    if is_dialog && !matches!(command, Command::Help | Command::Palette) {
        state.handle_requests(vec![Request::Close]);
    }
    false
}

/// Offers a command to the incident that the open run shows. Returns whether it was handled.
fn offer_to_incident(state: &mut State, command: Command) -> bool {
    let size = state.screen_size();
    let Some(lab) = &mut state.lab else { return false };
    match incident::handle_action(lab, &state.theme, size, command) {
        incident::Handled::No => controllers::explanation_jumps::handle_jump_key(state, command),
        incident::Handled::Yes(message) => {
            if let Some(message) = message {
                state.show_toast(message);
            }
            true
        }
        incident::Handled::ChoseWhatIfs(what_ifs) => {
            controllers::what_if::open_incident_what_if(state, &what_ifs);
            true
        }
    }
}

/// Closes the share dialog, as any command does. Returns whether the command has no further effect.
fn offer_to_share_dialog(state: &mut State, command: Command) -> bool {
    state.overlay = None;
    if let Some(lab) = &state.lab
        && command == Command::PAGE_DOWN
        && state.context().can_present_run()
    {
        // Page Down presents the shared run as a talk.
        let token = Replay::of(lab.session()).to_token();
        state.open_or_report(builtin_content::open_talk(&token));
        return true;
    }
    // These commands only close the dialog. Any other also has its usual effect.
    matches!(command, Command::Back | Command::Open | Command::Share)
}

/// Returns whether the program should exit. If quitting would discard an unsaved run, asks for
/// confirmation first and returns `false`.
pub fn should_exit(state: &mut State) -> bool {
    if !state.quit || state.skips_confirmation {
        return state.quit;
    }
    let needs_confirmation =
        state.is_presenting() || state.has_unsaved_run() || state.app.unsaved_work().is_some();
    if needs_confirmation {
        state.quit = false;
        unsaved::ask(state, Command::Quit, |state| {
            controllers::navigate_talk::leave(state);
            state.app.has_agreed_to_quit = true;
            state.quit_at_once();
        });
    }
    state.quit
}

/// Handles a command while the help is open. Most commands that do not scroll the help close it.
fn update_help(state: &mut State, scroll: usize, command: Command) {
    let scroll_max = controllers::help_text::scroll_max(state);
    let scroll = scroll.min(scroll_max);
    let new_scroll = match command {
        Command::UP => scroll.saturating_sub(1),
        Command::DOWN => scroll + 1,
        Command::PAGE_UP => scroll.saturating_add_signed(-PAGE_ROWS),
        Command::PAGE_DOWN => scroll.saturating_add_signed(PAGE_ROWS),
        Command::Beginning => 0,
        Command::Frontier => scroll_max,
        Command::Suspend => return command.run(state),
        Command::Quit => {
            state.close_overlay();
            return perform(state, command);
        }
        Command::Palette => {
            state.close_overlay();
            // The palette may have been open beneath the help.
            if !matches!(state.overlay.as_ref(), Some(Overlay::Palette(_))) {
                perform(state, command);
            }
            return;
        }
        _ => return state.close_overlay(),
    };
    state.overlay = Some(Overlay::Help(new_scroll.min(scroll_max)));
}

/// Advances the application by `real_us` microseconds of wall-clock time. Work stops early when
/// `out_of_time` returns `true`, so that the next frame is not late.
pub fn tick(state: &mut State, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
    advance(state, real_us, out_of_time);
    controllers::drive_lesson::save_if_solved(state);
    controllers::help_text::cache_layout(state);
}

fn advance(state: &mut State, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
    state.age_toast();
    home::play(state, real_us, out_of_time);

    // A full-screen page stops everything behind it, unless it lists the run's mechanisms.
    if let Some(Overlay::Board(board)) = state.base_overlay()
        && !matches!(board, Board::Switches(_))
    {
        return controllers::open_full_screen_pages::tick(state, out_of_time);
    }

    state.with_screen(|screen, context| screen.play(real_us, context));
    controllers::navigate_talk::play_slide(state, real_us);
    let requests = state.with_screen(|screen, context| screen.work(context, out_of_time));
    state.handle_requests(requests.unwrap_or_default());

    // In an exercise, hold the run still while a prompt or the glossary is open: the learner needs
    // time to read it, and some tasks depend on timing.
    let is_reading = matches!(state.overlay.as_ref(), Some(Overlay::Glossary(_)))
        || matches!(state.base_overlay(), Some(Overlay::Prompt(_)));
    let is_in_exercise = state.lab.as_deref().is_some_and(Lab::is_in_exercise);
    if is_reading && is_in_exercise {
        return;
    }
    advance_run(state, real_us, out_of_time);
}

/// Advances the run that is on the screen, and its explanation.
fn advance_run(state: &mut State, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
    let is_explanation_open = matches!(state.base_overlay(), Some(Overlay::Why));
    let is_explanation_on_top = matches!(state.overlay.as_ref(), Some(Overlay::Why));
    if is_explanation_on_top {
        controllers::open_explanation::refresh(state);
    }

    let reduced_motion = state.options.reduced_motion;
    let Some(lab) = state.shown_lab() else { return };
    // Work for the explanation goes on only while it is open.
    if !is_explanation_open {
        lab.why.is_waiting = false;
        stop_remedy_search(lab);
    }

    let was_exercise_running =
        lab.controlling_exercise().is_some_and(ExerciseController::lets_time_run);
    lab.tick(real_us, out_of_time);
    let is_exercise_running =
        lab.controlling_exercise().is_some_and(ExerciseController::lets_time_run);
    // With reduced motion, do not animate the request that travels across an incident's map.
    if reduced_motion && let Some(player) = lab.incident.shown_mut() {
        player.trip_us = None;
    }
    // A toast that asks the learner to wait must not stay beneath the result.
    if was_exercise_running && !is_exercise_running {
        state.toast = None;
    }

    controllers::navigate_talk::pause_if_reached(state);
    controllers::try_fix::open_wanted_fix(state);
    if state.overlay.is_none() && state.lab.as_deref().is_some_and(Lab::is_share_due) {
        perform(state, Command::Share);
    }
}

/// Stops a running search for a fix. If it has tested every candidate, it is paused and keeps its
/// results. Otherwise it is discarded.
fn stop_remedy_search(lab: &mut Lab) {
    if !lab.is_searching_for_fix() {
        return;
    }
    match lab.remedy_search.as_mut() {
        Some(search) if search.has_tested_all_fixes() => search.pause(true),
        _ => lab.remedy_search = None,
    }
}
