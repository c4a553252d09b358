//! Handles the mouse, based on the layout of the last frame.
//! Despite this module's name, the arrow keys are handled in `arrow_keys`.
//!
//! Drawing a frame records its *hits*: the rectangle and pane of each item that can be selected,
//! such as a node or an event. A click selects the topmost hit under the pointer.

use faultlab_lab::Seek;
use ratatui::layout::{Position, Rect};

use super::scrolling::{focus_pane, wheel};
use super::state::{Overlay, State};
use crate::tui::app::{self, controllers};
use crate::tui::input::{Key, Mouse};
use crate::tui::screen_context::front::Front;
use crate::tui::views::timeline;
use crate::tui::views::view_inputs::{Hit, Pane, Selection};

/// Handles a mouse event. Returns whether the screen may need to be redrawn.
pub(crate) fn handle_mouse(state: &mut State, mouse: Mouse, at: Position) -> bool {
    match mouse {
        // The share dialog is open, where the mouse selects the text of the replay token.
        _ if state.shows_token() => return false,
        Mouse::Press if is_on_notice(state, at) => return false,
        Mouse::Press => handle_click(state, at),
        Mouse::Drag => {
            if state.overlay.is_some() || pane_at(state, at) != Some(Pane::Timeline) {
                return false;
            }
            seek_to(state, at);
        }
        Mouse::ScrollUp | Mouse::ScrollDown => {
            let is_up = mouse == Mouse::ScrollUp;
            wheel(state, pane_at(state, at), is_up);
        }
    }
    true
}

/// Returns whether a position is on the "Window too small" notice, in a small window's last row.
fn is_on_notice(state: &State, at: Position) -> bool {
    let (_, screen_height) = state.screen_size();
    (screen_height..state.window().height).contains(&at.y)
}

fn hit_test(state: &State, at: Position) -> Option<Hit> {
    state.drawn.hits.iter().rev().find(|hit| hit.area.contains(at)).copied()
}

fn pane_at(state: &State, at: Position) -> Option<Pane> {
    hit_test(state, at).map(|hit| hit.pane)
}

fn handle_click(state: &mut State, at: Position) {
    state.toast = None;
    match click_target(state, at) {
        ClickTarget::KeyHint(keys) => {
            for key in keys {
                app::input(state, key);
            }
        }
        ClickTarget::ListRow(index) => click_front(state, Some(index), at),
        ClickTarget::Other => click_front(state, None, at),
    }
}

enum ClickTarget {
    /// A hint that names keys, which a click presses in order. A hint for a fault may name two: the
    /// key of its class, and then a key of that class's menu.
    KeyHint(Vec<Key>),
    /// The row of a list with this index.
    ListRow(usize),
    Other,
}

fn click_target(state: &State, at: Position) -> ClickTarget {
    // `Drawn::rows` gives each clickable area a number. It is either the index of a list's row, or
    // a much larger number that `Keymap::key_with_click_id` turns into a key.
    let clicked = state.drawn.rows.iter().filter(|(area, _)| area.contains(at));
    let numbers: Vec<usize> = clicked.map(|(_, number)| *number).collect();

    let keys: Vec<Key> =
        numbers.iter().filter_map(|number| state.keymap.key_with_click_id(*number)).collect();
    if !keys.is_empty() {
        return ClickTarget::KeyHint(keys);
    }
    numbers.first().copied().map_or(ClickTarget::Other, ClickTarget::ListRow)
}

/// Gives a click to whatever is in front. `row` is the row of a list that was clicked, if any.
fn click_front(state: &mut State, row: Option<usize>, at: Position) {
    match (state.overlay.as_ref(), state.front(), row) {
        (Some(Overlay::Palette(_)), _, Some(row)) => controllers::palette_keys::choose(state, row),
        (Some(Overlay::Prompt(_)), _, Some(row)) => controllers::prompt_keys::choose(state, row),
        (Some(Overlay::Board(_)), _, row) => controllers::open_full_screen_pages::click(state, row),
        (Some(Overlay::Why), ..) => controllers::open_explanation::close(state),
        (Some(_), ..) => state.close_overlay(),
        (None, Front::Screen(_), row) => {
            let requests = state.with_screen(|screen, context| screen.click(row, context));
            state.handle_requests(requests.unwrap_or_default());
        }
        (None, Front::Home, Some(row)) => {
            state.home.selected = row;
            controllers::open_home_selection::choose(state, row);
        }
        (None, Front::Manual(_), Some(row)) => {
            if let Some(lab) = &mut state.lab {
                lab.manual.selected = Some(row);
            }
        }
        (None, Front::Exercise(..), Some(row)) => controllers::drive_lesson::choose(state, row),
        (None, ..) => click_run_screen(state, at),
    }
}

/// Selects the clicked item of the run. A click on the timeline also seeks, and a click on an item
/// that is already selected opens it.
fn click_run_screen(state: &mut State, at: Position) {
    let Some(hit) = hit_test(state, at) else { return };
    let Some(lab) = state.shown_lab() else { return };
    let was_selected = hit.target != Selection::Nothing && hit.target == lab.shown_target();
    focus_pane(lab, hit.pane);
    lab.select(hit.target);

    match (hit.pane, hit.target) {
        (Pane::Timeline, Selection::Record(id)) => {
            lab.seek(Seek::Record(id));
            lab.refresh();
        }
        (Pane::Timeline, _) => seek_to(state, at),
        _ if was_selected => {
            lab.open_selection();
            lab.refresh();
        }
        _ => {}
    }
}

/// Seeks to the time that corresponds to a position on the timeline.
fn seek_to(state: &mut State, at: Position) {
    let Some(axis) = time_axis_at(&state.drawn.hits, at.x) else { return };
    let Some(lab) = state.shown_lab() else { return };
    let Some(instant) = timeline::instant_at(lab.session(), axis, at.x) else { return };
    lab.seek(Seek::Time(instant));
    // In the overview, leave no event selected after the seek.
    if !lab.panes.are_shown {
        lab.run.event = None;
    }
    lab.refresh();
}

/// Finds the last time axis that starts at or before the column `x`. Compared runs have one each.
fn time_axis_at(hits: &[Hit], x: u16) -> Option<Rect> {
    time_axes(hits).rfind(|axis| axis.x <= x)
}

/// Lists the areas of the time axes, in the order in which they were drawn.
fn time_axes(hits: &[Hit]) -> impl DoubleEndedIterator<Item = Rect> {
    // The timeline's hits include the pane around the axes, and only its width sets it apart. That
    // pane is recorded first, so the last hit has the width of an axis.
    let areas = hits.iter().filter(|hit| hit.pane == Pane::Timeline).map(|hit| hit.area);
    let axis_width = areas.clone().next_back().map(|axis| axis.width);
    areas.filter(move |area| Some(area.width) == axis_width)
}
