//! Moves the selection with the arrow keys.
//!
//! Depending on the view, a key selects the next node by number, the next service along the edges
//! of a service graph, or the nearest item on the screen. The items are the *hits* of the last
//! frame: the rectangle and pane of each node or event that was drawn.

use faultlab_lab::trace_queries::service_traffic::Flow;
use faultlab_sim::Address;
use ratatui::layout::Rect;

use crate::tui::input::command::Arrow;
use crate::tui::lab::Lab;
use crate::tui::overview::service_graph;
use crate::tui::views::view_inputs::{Hit, Pane, Selection};

/// The pane with the run's diagram.
const DIAGRAM: Pane = Pane::Grid;

impl Lab {
    /// Moves the selection to the nearest selectable item on screen in `direction`. If there is
    /// none, up and down scroll the focused pane.
    pub(crate) fn move_selection(&mut self, direction: Arrow, hits: &[Hit]) {
        let rows = if direction == Arrow::Up { -1 } else { 1 };
        if !is_horizontal(direction) && self.select_row(rows, hits) {
            return;
        }

        if moves_by_number(self, direction) {
            move_by_number(self, direction);
        } else if let Some(instance) = next_along_edges(self, hits, direction) {
            self.select(Selection::Member(instance));
        } else {
            move_by_position(self, hits, direction);
        }
    }
}

const fn is_horizontal(direction: Arrow) -> bool {
    matches!(direction, Arrow::Left | Arrow::Right)
}

/// Returns whether an arrow key selects nodes in numeric order instead of by screen position.
fn moves_by_number(lab: &Lab, direction: Arrow) -> bool {
    if lab.panes.are_shown {
        return false;
    }
    // A lesson's diagrams lay nodes out in various ways.
    if lab.is_led() {
        return true;
    }
    // On the overview of a cluster, this lets left and right reach every node.
    let shows_cluster =
        lab.session().scenario().services().is_none() && !lab.shows_sequence_diagram();
    shows_cluster && is_horizontal(direction)
}

/// Selects the previous or the next node, wrapping around at the ends.
fn move_by_number(lab: &mut Lab, direction: Arrow) {
    let count = lab.run.snapshot.nodes.len();
    let current = lab.target_node().map_or(0, Address::index);
    let next = match direction {
        Arrow::Left | Arrow::Up => (current + count - 1) % count,
        Arrow::Right | Arrow::Down => (current + 1) % count,
    };
    lab.select(Selection::Member(lab.run.snapshot.nodes[next].address));
}

/// Selects the nearest item in `direction`. If there is none, up and down scroll the focused pane.
fn move_by_position(lab: &mut Lab, hits: &[Hit], direction: Arrow) {
    if let Some(next) = next_by_position(lab, hits, direction) {
        return lab.select(next);
    }
    match direction {
        Arrow::Up | Arrow::Down if lab.panes.focus == Pane::Events && lab.run.event.is_some() => {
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
    // so there they move between the nodes of the cluster diagram instead.
    let pane = match lab.panes.focus {
        DIAGRAM | Pane::Chain => lab.panes.focus,
        _ if is_horizontal(direction) => DIAGRAM,
        other => other,
    };
    let mut candidates = hits.iter().filter(|hit| match hit.target {
        Selection::Nothing => false,
        Selection::Record(_) if lab.shows_sequence_diagram() => false,
        _ => hit.pane == pane,
    });

    let highlighted = if pane == DIAGRAM { diagram_highlight(lab) } else { lab.shown_target() };
    match candidates.clone().find(|hit| hit.target == highlighted) {
        Some(start) => nearest(start.area, candidates, direction),
        None => candidates.next().map(|hit| hit.target),
    }
}

/// Returns what the diagram highlights. In a service graph with nothing selected, that is the
/// default fault target.
fn diagram_highlight(lab: &Lab) -> Selection {
    let is_service_graph = lab.session().scenario().services().is_some();
    match (lab.run.selection, lab.target_node()) {
        (Selection::Nothing, Some(target)) if is_service_graph => Selection::Member(target),
        (selection, _) => selection,
    }
}

/// Finds the instance to select next in a service graph that is too large for the screen. Left and
/// right go to a caller or a dependency; up and down cycle through all services. Returns `None` if
/// no such graph is shown.
fn next_along_edges(lab: &Lab, hits: &[Hit], direction: Arrow) -> Option<Address> {
    if lab.panes.are_shown || lab.shows_sequence_diagram() {
        return None;
    }
    let traffic = Flow::of(lab.session())?;
    let services = &traffic.layout.services;
    let is_service = |hit: &&Hit| hit.pane == DIAGRAM && hit.target != Selection::Nothing;
    let fits_on_screen = hits.iter().filter(is_service).count() >= services.len();
    if fits_on_screen {
        return None;
    }

    let focused = service_graph::focused_instance(
        lab.session(),
        &lab.run.faults,
        lab.run.selection,
        lab.target_node(),
    )?;
    let current = traffic.layout.index_of(focused)?;
    // `current` and `order` are indices into `services`. The order is by call depth, clients first.
    let order = traffic.layers().concat();
    let index = order.iter().position(|service| *service == current)?;

    let calls = |caller: usize, callee: usize| {
        let dependencies = &services[caller].dependencies;
        caller != callee && dependencies.contains(&callee)
    };
    let next = match direction {
        Arrow::Up => order.get((index + order.len() - 1) % order.len()),
        Arrow::Down => order.get((index + 1) % order.len()),
        Arrow::Left => order.iter().rfind(|service| calls(**service, current)),
        Arrow::Right => order.iter().find(|service| calls(current, **service)),
    };
    let next = next.copied().unwrap_or(current);
    let mut instances = services[next].instances();
    instances.next()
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
    use faultlab_sim::Address;

    use super::*;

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
