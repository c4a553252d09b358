//! Mouse handling and arrow-key navigation, both based on the layout of the last frame.
//!
//! Drawing a frame records its *hits*: the rectangle and pane of each item that can be selected,
//! such as a node or an event. A click selects the topmost hit under the pointer. An arrow key
//! selects a neighbouring item, by node number, along the edges of a service graph, or by position
//! on the screen. `Pane::Grid` is the pane with the run's diagram, and `Lab::aimed` is the node
//! that a fault would hit.

use ratatui::layout::{Position, Rect};

use super::scrolling::{focus_pane, select_row, wheel};
use super::state::{Overlay, State};
use crate::lab::Seek;
use crate::lab::trace_queries::service_traffic::Flow;
use crate::sim::Address;
use crate::tui::app;
use crate::tui::app::controllers;
use crate::tui::input::Mouse;
use crate::tui::input::action::{Action, Arrow};
use crate::tui::lab::Lab;
use crate::tui::overview::service_graph;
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
            if state.has_overlay() || pane_at(state, at) != Some(Pane::Timeline) {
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

/// Returns whether a position is in the row below the screen, which asks for a larger window.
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
    let clicked = state.drawn.rows.iter().filter(|(area, _)| area.contains(at));
    let rows: Vec<usize> = clicked.map(|(_, row)| *row).collect();

    // Key hints are listed among the clickable rows, under numbers that the keymap maps back to
    // keys. A click on a hint presses its keys. A hint such as `8 8` has two.
    let keys: Vec<_> = rows.iter().filter_map(|row| state.keymap.key_of(*row)).collect();
    if keys.is_empty() {
        return click_front(state, rows.first().copied(), at);
    }
    for key in keys {
        app::input(state, key);
    }
}

/// Gives a click to whatever is in front. `row` is the row of a list that was clicked, if any.
fn click_front(state: &mut State, row: Option<usize>, at: Position) {
    match (state.overlay(), state.front(), row) {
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
    if !lab.details {
        lab.event = None;
    }
    lab.refresh();
}

/// Finds the last time axis that starts at or before the column `x`. Compared runs have one each.
fn time_axis_at(hits: &[Hit], x: u16) -> Option<Rect> {
    let mut areas = hits.iter().filter(|hit| hit.pane == Pane::Timeline).map(|hit| hit.area);
    // The pane around the axes is listed too. It comes first, and has another width.
    let axis_width = areas.clone().next_back()?.width;
    areas.rfind(|area| area.width == axis_width && area.x <= x)
}

/// Moves the selection to the nearest selectable item on screen in `direction`. If there is none,
/// up and down scroll the focused pane.
pub(super) fn move_selection(state: &mut State, direction: Arrow) {
    let is_on_timeline = state.lab.as_ref().is_some_and(|lab| lab.focus == Pane::Timeline);
    match direction {
        Arrow::Left if is_on_timeline => return app::update(state, Action::PreviousMilestone),
        Arrow::Right if is_on_timeline => return app::update(state, Action::NextMilestone),
        Arrow::Left | Arrow::Right => {}
        Arrow::Up | Arrow::Down => {
            let rows = if direction == Arrow::Up { -1 } else { 1 };
            let is_handled_by_sequence_diagram = select_row(state, rows);
            if is_handled_by_sequence_diagram {
                return;
            }
        }
    }

    // The lab borrows the whole state, so take the hits out of it meanwhile.
    let hits = std::mem::take(&mut state.drawn.hits);
    if let Some(lab) = state.shown_lab() {
        if moves_by_number(lab, direction) {
            move_by_number(lab, direction);
        } else if let Some(instance) = next_along_edges(lab, &hits, direction) {
            lab.select(Selection::Member(instance));
        } else {
            move_by_position(lab, &hits, direction);
        }
    }
    state.drawn.hits = hits;
}

const fn is_horizontal(direction: Arrow) -> bool {
    matches!(direction, Arrow::Left | Arrow::Right)
}

/// Returns whether an arrow key selects nodes in numeric order instead of by screen position.
fn moves_by_number(lab: &Lab, direction: Arrow) -> bool {
    if lab.details {
        return false;
    }
    // A lesson's diagrams lay nodes out in various ways.
    if lab.leading_exercise().is_some() {
        return true;
    }
    // On the overview of a cluster, this lets left and right reach every node.
    let shows_cluster = lab.session().scenario().services().is_none() && !lab.shows_rows();
    shows_cluster && is_horizontal(direction)
}

/// Selects the previous or the next node, wrapping around at the ends.
fn move_by_number(lab: &mut Lab, direction: Arrow) {
    let count = lab.scene.nodes.len();
    let current = lab.aimed().map_or(0, Address::index);
    let next = match direction {
        Arrow::Left | Arrow::Up => (current + count - 1) % count,
        Arrow::Right | Arrow::Down => (current + 1) % count,
    };
    lab.select(Selection::Member(lab.scene.nodes[next].address));
}

/// Selects the nearest item in `direction`. If there is none, up and down scroll the focused pane.
fn move_by_position(lab: &mut Lab, hits: &[Hit], direction: Arrow) {
    if let Some(next) = next_by_position(lab, hits, direction) {
        return lab.select(next);
    }
    match direction {
        Arrow::Up | Arrow::Down if lab.focus == Pane::Events && lab.event.is_some() => {
            lab.select_adjacent_record(direction == Arrow::Down);
        }
        Arrow::Up => lab.scroll_by(-1),
        Arrow::Down => lab.scroll_by(1),
        Arrow::Left | Arrow::Right => {}
    }
}

/// Finds the item nearest to the highlighted one in `direction`, or the pane's first item if none
/// is highlighted.
fn next_by_position(lab: &Lab, hits: &[Hit], direction: Arrow) -> Option<Selection> {
    // The selection normally moves within the focused pane. Left and right mean nothing in a list,
    // so there they move between the nodes of the cluster diagram (`Pane::Grid`) instead.
    let pane = match lab.focus {
        Pane::Grid | Pane::Chain => lab.focus,
        _ if is_horizontal(direction) => Pane::Grid,
        other => other,
    };
    let mut candidates = hits.iter().filter(|hit| match hit.target {
        Selection::Nothing => false,
        Selection::Record(_) if lab.shows_rows() => false,
        _ => hit.pane == pane,
    });

    let highlighted = if pane == Pane::Grid { diagram_highlight(lab) } else { lab.shown_target() };
    match candidates.clone().find(|hit| hit.target == highlighted) {
        Some(start) => nearest(start.area, candidates, direction),
        None => candidates.next().map(|hit| hit.target),
    }
}

/// Returns what the diagram highlights. In a service graph with nothing selected, that is the
/// default fault target.
fn diagram_highlight(lab: &Lab) -> Selection {
    let is_service_graph = lab.session().scenario().services().is_some();
    match (lab.selection(), lab.aimed()) {
        (Selection::Nothing, Some(target)) if is_service_graph => Selection::Member(target),
        (selection, _) => selection,
    }
}

/// Finds the instance to select next in a service graph that is too large for the screen. Left and
/// right go to a caller or a dependency; up and down cycle through all services. Returns `None` if
/// no such graph is shown.
fn next_along_edges(lab: &Lab, hits: &[Hit], direction: Arrow) -> Option<Address> {
    if lab.details || lab.shows_rows() {
        return None;
    }
    let flow = Flow::of(lab.session())?;
    let services = &flow.layout.parts;
    let is_service = |hit: &&Hit| hit.pane == Pane::Grid && hit.target != Selection::Nothing;
    let fits_on_screen = hits.iter().filter(is_service).count() >= services.len();
    if fits_on_screen {
        return None;
    }

    let focused =
        service_graph::focused_instance(lab.session(), &lab.faults, lab.selection(), lab.aimed())?;
    let current = flow.part(focused)?;
    // List the services layer by layer, as indices into `services`.
    let order = flow.layers().concat();
    let index = order.iter().position(|service| *service == current)?;

    let calls = |from: usize, to: usize| from != to && services[from].needs.contains(&to);
    let next = match direction {
        Arrow::Up => order.get((index + order.len() - 1) % order.len()),
        Arrow::Down => order.get((index + 1) % order.len()),
        Arrow::Left => order.iter().rfind(|service| calls(**service, current)),
        Arrow::Right => order.iter().find(|service| calls(current, **service)),
    };
    let next = next.copied().unwrap_or(current);
    // Select the service's first instance.
    services[next].copies().next()
}

/// Finds the item nearest to `from` in the direction of an arrow key.
fn nearest<'a>(
    from: Rect,
    hits: impl Iterator<Item = &'a Hit>,
    direction: Arrow,
) -> Option<Selection> {
    let ahead = hits.filter_map(|hit| Some((distance(from, hit.area, direction)?, hit.target)));
    let (_, target) = ahead.min_by_key(|(distance, _)| *distance)?;
    Some(target)
}

/// Returns the distance between the centres of two areas, or `None` if `to` does not lie in
/// `direction`. Sideways distance counts double, to favour items straight ahead.
fn distance(from: Rect, to: Rect, direction: Arrow) -> Option<i32> {
    let (from_x, from_y) = scaled_centre(from);
    let (to_x, to_y) = scaled_centre(to);
    let right = to_x - from_x;
    let down = to_y - from_y;
    let (ahead, sideways) = match direction {
        Arrow::Up => (-down, right),
        Arrow::Down => (down, right),
        Arrow::Left => (-right, down),
        Arrow::Right => (right, down),
    };
    (ahead > 0).then(|| ahead + 2 * sideways.abs())
}

/// Returns an area's centre. The coordinates are doubled, so that they stay integers when the width
/// or height is odd.
fn scaled_centre(area: Rect) -> (i32, i32) {
    let x = 2 * i32::from(area.x) + i32::from(area.width);
    // `y` is scaled by 4 where `x` is scaled by 2, because a terminal cell is about twice as tall
    // as it is wide. This makes vertical and horizontal distances comparable.
    let y = 4 * i32::from(area.y) + 2 * i32::from(area.height);
    (x, y)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::Address;

    #[test]
    fn arrow_selects_the_nearest_item_in_its_direction() {
        let hit = |number: u16, x: u16, y: u16| Hit {
            area: Rect::new(x, y, 10, 3),
            pane: Pane::Grid,
            target: Selection::Member(Address::Node(number)),
        };
        let hits = [hit(1, 0, 0), hit(2, 12, 0), hit(3, 0, 4), hit(4, 12, 4), hit(5, 24, 4)];
        let go = |from: usize, way| match nearest(hits[from - 1].area, hits.iter(), way) {
            Some(Selection::Member(Address::Node(number))) => Some(number),
            _ => None,
        };
        assert_eq!(go(1, Arrow::Right), Some(2));
        assert_eq!(go(1, Arrow::Down), Some(3));
        assert_eq!(go(4, Arrow::Up), Some(2));
        assert_eq!(go(5, Arrow::Left), Some(4));
        assert_eq!(go(1, Arrow::Up), None);
    }
}
