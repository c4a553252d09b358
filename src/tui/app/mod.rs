//! Connects the screens: gives them input and time, and carries out what they ask for.
//!
//! The event loop calls `input` for each event, `tick` to let time pass, `draw` for a frame, and
//! `should_exit` to learn whether to exit.
//!
//! A key takes one way. `keys` looks it up in the keymap. `perform` offers the command to the top
//! screen, and otherwise runs its definition from `commands`. `requests` carries out what the screen
//! returns, and `open` has the ways from one screen to another. Whatever closes or replaces a run goes
//! through `unsaved`, which asks first.
//!
//! `recording` plays a run or a talk without a terminal, for `faultlab render` and handouts.

pub(crate) mod commands;
pub mod draw;
mod keys;
mod lesson_layout_lint;
mod mouse;
pub mod open;
#[cfg(feature = "terminal")]
pub(crate) mod recording;
mod requests;
pub mod talk_rehearsal;
#[cfg(test)]
pub(crate) mod tests;
pub mod unsaved;

use crate::tui::input::Event;
use crate::tui::input::command::Command;
use crate::tui::screen::{Screen, State};

#[cfg(feature = "terminal")]
pub(super) use keys::{is_too_small, keys_can_skip};
#[cfg(feature = "terminal")]
pub use lesson_layout_lint::layout_warnings;
#[cfg(feature = "terminal")]
pub(super) use mouse::captures_mouse;
pub use unsaved::should_exit;

/// Handles an input event. Returns whether the screen may need to be redrawn.
pub fn input(state: &mut State, event: impl Into<Event>) -> bool {
    match event.into() {
        Event::Key(key) => {
            // If the previous key asked to quit, `should_exit` may open a confirmation prompt. Call
            // it before handling this key, so that this key answers the prompt.
            should_exit(state);
            keys::handle(state, key);
        }
        Event::Resize(width, height) => state.size = (width, height),
        _ if keys::is_too_small(state) => return false,
        Event::Mouse(mouse, position) => return mouse::handle(state, mouse, position),
        Event::Paste(text) => keys::paste(state, &text),
        Event::Other => return false,
    }
    true
}

/// Gives a command to the top screen. If that has no use for it, its definition applies.
pub fn perform(state: &mut State, command: Command) {
    match state.change_top(|screen, host| screen.handle(command, host)) {
        Some(requests) => requests::carry_out(state, requests),
        None => command.run_or_refuse(state),
    }
    follow(state);
}

/// Advances the application by `real_us` microseconds of wall-clock time. Work stops early when
/// `out_of_time` returns `true`, so that the next frame is not late.
pub fn tick(state: &mut State, real_us: u64, out_of_time: &mut dyn FnMut() -> bool) {
    state.age_toast();
    // From the top, so that a screen which plays the lab's clock does so before the lab.
    let screens = state.stack.live().rev();
    let requests =
        state.change_each(screens, |screen, host| screen.tick(real_us, out_of_time, host));
    requests::carry_out(state, requests);
    follow(state);
}

/// Lets each screen catch up with those beneath it. Call this after changing a screen.
pub(crate) fn follow(state: &mut State) {
    let requests = state.change_each(state.stack.live(), Screen::follow);
    requests::carry_out(state, requests);
}
