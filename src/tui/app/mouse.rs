//! Gives clicks and the wheel to the top screen. A click on a key hint presses that key.

use ratatui::layout::Position;

use super::{follow, input, requests};
use crate::tui::input::{Key, Mouse};
use crate::tui::lab::Lab;
use crate::tui::lab::dialogs::share::Share;
use crate::tui::screen::{Request, State, Wheel};

/// Number of rows scrolled per wheel notch.
const WHEEL_ROWS: isize = 3;

/// Returns whether the terminal should report the mouse. While it does, some terminals cannot select
/// text, such as a replay token, with any modifier key.
#[cfg(feature = "terminal")]
pub(in crate::tui) fn captures_mouse(state: &State) -> bool {
    !state.options.no_mouse && !state.stack.top_is::<Share>()
}

/// Handles a mouse event. Returns whether the screen may need to be redrawn.
pub(super) fn handle(state: &mut State, mouse: Mouse, at: Position) -> bool {
    let requests = match mouse {
        _ if state.stack.top_is::<Share>() => return false,
        Mouse::Press if is_on_notice(state, at) => return false,
        Mouse::Press => click(state, at),
        Mouse::Drag if !drag(state, at) => return false,
        Mouse::Drag => Vec::new(),
        Mouse::ScrollUp | Mouse::ScrollDown => {
            let rows = if mouse == Mouse::ScrollUp { -WHEEL_ROWS } else { WHEEL_ROWS };
            state.change_top(|screen, host| screen.wheel(Wheel { rows, at }, host))
        }
    };
    requests::carry_out(state, requests);
    follow(state);
    true
}

/// Returns whether a position is on the "Window too small" notice, in a small window's last row.
fn is_on_notice(state: &State, at: Position) -> bool {
    let (_, screen_height) = state.context().size;
    (screen_height..state.window().height).contains(&at.y)
}

fn click(state: &mut State, at: Position) -> Vec<Request> {
    state.toast = None;
    // `Drawn::rows` gives each clickable area a number. It is either the index of a list's row, or
    // a much larger number that `Keymap::key_with_click_id` turns into a key.
    let clicked = state.drawn.rows.iter().filter(|(area, _)| area.contains(at));
    let numbers: Vec<usize> = clicked.map(|(_, number)| *number).collect();
    let keys: Vec<Key> =
        numbers.iter().filter_map(|number| state.keymap.key_with_click_id(*number)).collect();
    if keys.is_empty() {
        return state.change_top(|screen, host| screen.click(numbers.first().copied(), at, host));
    }

    // A hint for a fault may name two keys: that of its class, and one of that class's menu.
    for key in keys {
        input(state, key);
    }
    Vec::new()
}

/// Drags along the lab's timeline. Returns whether the pointer is on it.
fn drag(state: &mut State, at: Position) -> bool {
    let shows_run = state.stack.top().layer().shows_run();
    shows_run
        && state.stack.get_mut().is_some_and(|lab: &mut Lab| lab.drag_to(at, &state.drawn.hits))
}
