//! Mouse handling and arrow-key navigation, both based on the layout of the last frame.

use ratatui::layout::{Position, Rect};

use super::scrolling::{select_row, wheel};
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
pub(crate) fn handle_mouse(state: &mut State, does: Mouse, at: Position) -> bool {
    match does {
        // The user is selecting the token.
        _ if state.shows_token() => return false,
        // This row has the line that asks for a larger window.
        Mouse::Press if (state.screen_size().1..state.size.1).contains(&at.y) => return false,
        Mouse::Press => handle_click(state, at),
        Mouse::Drag => {
            if state.has_overlay() || pane_at(state, at) != Some(Pane::Timeline) {
                return false;
            }
            seek_to(state, at);
        }
        Mouse::ScrollUp | Mouse::ScrollDown => {
            wheel(state, pane_at(state, at), does == Mouse::ScrollUp);
        }
    }
    true
}

fn hit_test(state: &State, at: Position) -> Option<Hit> {
    state.drawn.hits.iter().rev().find(|hit| hit.area.contains(at)).copied()
}

fn pane_at(state: &State, at: Position) -> Option<Pane> {
    hit_test(state, at).map(|hit| hit.pane)
}

fn handle_click(state: &mut State, at: Position) {
    state.toast = None;
    let mut rows = state.drawn.rows.iter().filter(|(area, _)| area.contains(at)).map(|it| it.1);
    // A hint such as `8 8` has two keys.
    let keys: Vec<_> = rows.clone().filter_map(|it| state.keymap.key_of(it)).collect();
    match (state.overlay(), state.front(), rows.next()) {
        _ if !keys.is_empty() => keys.into_iter().for_each(|key| _ = app::input(state, key)),
        (Some(Overlay::Palette(_)), _, Some(row)) => controllers::palette_keys::choose(state, row),
        (Some(Overlay::Prompt(_)), _, Some(row)) => controllers::prompt_keys::choose(state, row),
        (Some(Overlay::Board(_)), _, row) => controllers::open_full_screen_pages::click(state, row),
        (Some(Overlay::Why), ..) => controllers::open_explanation::close(state),
        (Some(_), ..) => state.close_overlay(),
        (None, Front::Screen(_), row) => {
            let requests = state.with_screen(|screen, context| screen.click(row, context));
            state.serve(requests.unwrap_or_default());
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

fn click_run_screen(state: &mut State, at: Position) {
    let Some(hit) = hit_test(state, at) else { return };
    let Some(lab) = state.shown_lab() else { return };
    let again = lab.shown_target() == hit.target && hit.target != Selection::Nothing;
    // A click moves the keyboard focus only when the detail panes are shown. In the overview, the
    // focus stays on the diagram.
    if lab.focus != hit.pane && lab.details {
        lab.focus = hit.pane;
        lab.scroll = 0;
    }
    lab.select(hit.target);
    if hit.pane == Pane::Timeline {
        match hit.target {
            Selection::Record(id) => {
                lab.seek(Seek::Record(id));
                lab.refresh();
            }
            _ => seek_to(state, at),
        }
    } else if again {
        lab.open_selection();
        lab.refresh();
    }
}

/// Seeks to the time that corresponds to a position on the timeline.
fn seek_to(state: &mut State, at: Position) {
    // Compared runs have an axis each. The pane around an axis comes first, and is not one.
    let axes = || state.drawn.hits.iter().filter(|hit| hit.pane == Pane::Timeline);
    let width = axes().next_back().map(|hit| hit.area.width);
    let found = axes().rfind(|hit| Some(hit.area.width) == width && hit.area.x <= at.x);
    let Some(area) = found.map(|hit| hit.area) else { return };
    let Some(lab) = state.shown_lab() else { return };
    let Some(instant) = timeline::instant_at(lab.session(), area, at.x) else { return };
    lab.seek(Seek::Time(instant));
    lab.event = lab.event.filter(|_| lab.details);
    lab.refresh();
}

/// Moves the selection to the nearest selectable item on screen in `direction`. If there is none,
/// up and down scroll the focused pane.
pub(super) fn move_selection(state: &mut State, direction: Arrow) {
    match (state.lab.as_ref().map(|lab| lab.focus), direction) {
        (Some(Pane::Timeline), Arrow::Left) => {
            return app::update(state, Action::PreviousMilestone);
        }
        (Some(Pane::Timeline), Arrow::Right) => return app::update(state, Action::NextMilestone),
        _ => {}
    }
    if matches!(direction, Arrow::Up | Arrow::Down) && select_row(state, direction == Arrow::Up, 1)
    {
        return;
    }
    // Lesson diagrams lay nodes out in various ways, so the arrow keys select nodes in numeric
    // order instead of by screen position.
    // On the overview of a cluster, left and right do so too, and thus reach every node.
    let is_horizontal = matches!(direction, Arrow::Left | Arrow::Right);
    let by_number = |lab: &&mut Lab| {
        let is_cluster = lab.session().scenario().services().is_none() && !lab.shows_rows();
        let in_lesson = lab.leading_lesson().is_some();
        !lab.details && (in_lesson || is_cluster && is_horizontal)
    };
    if let Some(lab) = state.shown_lab().filter(by_number) {
        let (count, here) = (lab.scene.nodes.len(), lab.aimed().map_or(0, Address::index));
        let step = if matches!(direction, Arrow::Left | Arrow::Up) { count - 1 } else { 1 };
        return lab.select(Selection::Member(lab.scene.nodes[(here + step) % count].address));
    }
    if move_along_edges(state, direction).is_some() {
        return;
    }
    let hits = std::mem::take(&mut state.drawn.hits);
    if let Some(lab) = state.shown_lab() {
        // The selection normally moves within the focused pane. Left and right mean nothing in a
        // list, so there they move between the nodes of the cluster diagram (`Pane::Grid`) instead.
        let pane = match lab.focus {
            Pane::Grid | Pane::Chain => lab.focus,
            _ if is_horizontal => Pane::Grid,
            other => other,
        };
        let rows = lab.shows_rows();
        let mine = |hit: &&Hit| match hit.target {
            Selection::Nothing => false,
            Selection::Record(_) if rows => false,
            _ => hit.pane == pane,
        };
        let here = hits.iter().filter(mine);
        // In a service graph with nothing selected, the diagram highlights the default fault
        // target. Move the selection starting from that service.
        let is_marked =
            lab.selection() == Selection::Nothing && lab.session().scenario().services().is_some();
        let target = lab.aimed().filter(|_| is_marked).map_or(lab.selection(), Selection::Member);
        let shown = if pane == Pane::Grid { target } else { lab.shown_target() };
        let from = here.clone().find(|hit| hit.target == shown);
        let next = match from {
            Some(from) => nearest(from.area, here, direction),
            None => here.map(|hit| hit.target).next(),
        };
        match (next, direction) {
            (Some(next), _) => lab.select(next),
            (None, Arrow::Up | Arrow::Down) if lab.focus == Pane::Events && lab.event.is_some() => {
                lab.select_adjacent_record(direction == Arrow::Down);
            }
            (None, Arrow::Up) => lab.scroll_by(-1),
            (None, Arrow::Down) => lab.scroll_by(1),
            (None, Arrow::Left | Arrow::Right) => {}
        }
    }
    state.drawn.hits = hits;
}

/// Moves the selection by following the edges of a service graph that is too large for the screen.
/// Left and right go to a caller or a dependency; up and down cycle through all services. Returns
/// `None` if no such graph is shown.
fn move_along_edges(state: &mut State, direction: Arrow) -> Option<()> {
    let is_service = |hit: &&Hit| hit.pane == Pane::Grid && hit.target != Selection::Nothing;
    let shown = state.drawn.hits.iter().filter(is_service).count();
    let lab = state.shown_lab().filter(|lab| !lab.details && !lab.shows_rows())?;
    let flow = Flow::of(lab.session()).filter(|flow| shown < flow.layout.parts.len())?;
    let here = flow.part(service_graph::focused_instance(
        lab.session(),
        &lab.faults,
        lab.selection(),
        lab.aimed(),
    )?)?;
    let (parts, order) = (&flow.layout.parts, flow.layers().concat());
    let place = order.iter().position(|service| *service == here)?;
    let calls = |from: usize, to: usize| from != to && parts[from].needs.contains(&to);
    let next = match direction {
        Arrow::Up => order.get((place + order.len() - 1) % order.len()),
        Arrow::Down => order.get((place + 1) % order.len()),
        Arrow::Left => order.iter().rfind(|service| calls(**service, here)),
        Arrow::Right => order.iter().find(|service| calls(here, **service)),
    };
    lab.select(Selection::Member(parts[next.copied().unwrap_or(here)].copies().next()?));
    Some(())
}

/// Finds the item nearest to `from` in the direction of an arrow key. Sideways distance counts
/// double, to favour items straight ahead.
fn nearest<'a>(
    from: Rect,
    hits: impl Iterator<Item = &'a Hit>,
    direction: Arrow,
) -> Option<Selection> {
    // Compute an item's centre. The coordinates are doubled, so that they stay integers when the
    // width or height is odd.
    let middle = |area: Rect| {
        let x = 2 * i32::from(area.x) + i32::from(area.width);
        // `y` is scaled by 4 where `x` is scaled by 2, because a terminal cell is about twice as
        // tall as it is wide. This makes vertical and horizontal distances comparable.
        let y = 4 * i32::from(area.y) + 2 * i32::from(area.height);
        (x, y)
    };
    let (x, y) = middle(from);
    let cost = |hit: &Hit| {
        let (right, down) = (middle(hit.area).0 - x, middle(hit.area).1 - y);
        let (along, is_horizontal) = match direction {
            Arrow::Up => (-down, right),
            Arrow::Down => (down, right),
            Arrow::Left => (-right, down),
            Arrow::Right => (right, down),
        };
        (along > 0).then(|| along + 2 * is_horizontal.abs())
    };
    let ahead = hits.filter_map(|hit| cost(hit).map(|cost| (cost, hit.target)));
    ahead.min_by_key(|(cost, _)| *cost).map(|(_, target)| target)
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
