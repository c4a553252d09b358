//! Pane layout for any terminal size.
//!
//! The first row is the title bar, and the panes share the rest. The pane at the bottom shows the
//! *lanes*, a chart of the run over time.
//!
//! There are three layouts. The two smaller ones leave out the lanes if the screen is short.
//!
//! ```text
//!   one column        two columns                  wide
//! ┌───────────┐  ┌───────┬───────────┐  ┌───────────┬───────────┐
//! │ cluster   │  │cluster│ inspector │  │           │ inspector │
//! ├───────────┤  ├───────┴───────────┤  │ cluster   ├───────────┤
//! │ events    │  │ events            │  │           │ events    │
//! ├───────────┤  ├───────────────────┤  ├───────────┴───────────┤
//! │ lanes     │  │ lanes             │  │ lanes                 │
//! └───────────┘  └───────────────────┘  └───────────────────────┘
//! ```

use ratatui::layout::{Rect, Size};

use super::view_inputs::Pane;

const CLUSTER_PANE: Pane = Pane::Grid;
const LANES_PANE: Pane = Pane::Chain;

/// Minimum usable width of the lab, in columns.
pub(crate) const WIDTH_MIN: u16 = 40;
/// Minimum usable height of the lab, in rows.
pub(crate) const HEIGHT_MIN: u16 = 10;
/// The columns and rows for which every screen is designed.
pub(crate) const FULL_WIDTH: u16 = 80;
pub(crate) const FULL_HEIGHT: u16 = 24;
/// Minimum size for showing the cluster beside both the inspector and the events.
const WIDE: Size = Size::new(110, 30);
/// Minimum width for showing the cluster beside the inspector.
const TWO_COLUMN_WIDTH: u16 = 76;
/// Minimum height of the lanes, without a border.
const LANE_ROWS: u16 = 4;
/// Maximum height of the lanes in the wide layout.
const LANE_ROWS_MAX: u16 = 15;
/// Minimum height of the events in the layouts with one or two columns.
const EVENT_ROWS_MIN: u16 = 4;
/// Minimum height below the title bar at which the one-column layout includes the lanes.
const ONE_COLUMN_LANES_FROM: u16 = 12;
/// Minimum height below the title bar at which the two-column layout includes the lanes.
const TWO_COLUMN_LANES_FROM: u16 = 22;

/// Returns whether an area is below the minimum usable size.
pub(crate) fn too_small(area: Rect) -> bool {
    area.width < WIDTH_MIN || area.height < HEIGHT_MIN
}

/// Returns the title bar's row.
pub(crate) fn title(area: Rect) -> Rect {
    Rect { height: area.height.min(1), ..area }
}

/// Returns the panes that fit in an area, with their positions. A pane that the layout does not
/// include replaces the events while it has the focus.
pub(crate) fn panes(area: Rect, focus: Pane) -> Vec<(Pane, Rect)> {
    if too_small(area) {
        return Vec::new();
    }
    let body = Rect { y: area.y + 1, height: area.height - 1, ..area };
    let Layout { mut panes, events } = if area.width >= WIDE.width && area.height >= WIDE.height {
        wide_layout(body)
    } else if area.width >= TWO_COLUMN_WIDTH {
        two_column_layout(body)
    } else {
        one_column_layout(body)
    };
    let includes_focus = panes.iter().any(|(pane, _)| *pane == focus);
    panes.push((if includes_focus { Pane::Events } else { focus }, events));
    panes
}

/// The areas of the panes at one terminal size.
struct Layout {
    /// Every pane but the events.
    panes: Vec<(Pane, Rect)>,
    events: Rect,
}

/// The cluster above the events. The lanes need less height here than with two columns, because a
/// small screen has no other view that shows them.
fn one_column_layout(body: Rect) -> Layout {
    let lanes_height = if body.height >= ONE_COLUMN_LANES_FROM { LANE_ROWS } else { 0 };
    let (upper, lanes) = split_bottom(body, lanes_height);
    let (cluster, events) = split_off_events(upper);

    let mut panes = vec![(CLUSTER_PANE, cluster)];
    if !lanes.is_empty() {
        panes.push((LANES_PANE, lanes));
    }
    Layout { panes, events }
}

/// The cluster beside the inspector, and the events below them.
fn two_column_layout(body: Rect) -> Layout {
    let lanes_height = if body.height >= TWO_COLUMN_LANES_FROM { body.height / 4 + 1 } else { 0 };
    let (upper, lanes) = split_bottom(body, lanes_height);
    let (top, events) = split_off_events(upper);
    let (cluster, inspector) = split_left(top, body.width / 2);

    let mut panes = vec![(CLUSTER_PANE, cluster), (Pane::Inspector, inspector)];
    if !lanes.is_empty() {
        panes.push((LANES_PANE, lanes));
    }
    Layout { panes, events }
}

/// The cluster beside the inspector and the events, and the lanes below them. The cluster gets 55%
/// of the width, and the lanes about a quarter of the height.
fn wide_layout(body: Rect) -> Layout {
    let lanes_height = (body.height / 4 + 1).min(LANE_ROWS_MAX);
    let (upper, lanes) = split_bottom(body, lanes_height);
    let (cluster, right) = split_left(upper, body.width * 11 / 20);
    let (inspector, events) = split_bottom(right, right.height / 2);

    let panes = vec![(CLUSTER_PANE, cluster), (Pane::Inspector, inspector), (LANES_PANE, lanes)];
    Layout { panes, events }
}

/// Gives the bottom two fifths of an area to the events, and returns (top, events).
fn split_off_events(area: Rect) -> (Rect, Rect) {
    split_bottom(area, (area.height * 2 / 5).max(EVENT_ROWS_MIN))
}

/// Splits `height` rows off the bottom, and returns (top, bottom).
fn split_bottom(area: Rect, height: u16) -> (Rect, Rect) {
    let height = height.min(area.height);
    let top = Rect { height: area.height - height, ..area };
    (top, Rect { y: top.bottom(), height, ..area })
}

/// Splits `width` columns off the left, with a one-column gap, and returns (left, right).
fn split_left(area: Rect, width: u16) -> (Rect, Rect) {
    let left = Rect { width: width.min(area.width), ..area };
    let x = (left.right() + 1).min(area.right());
    (left, Rect { x, width: area.right() - x, ..area })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panes_fill_the_area_below_the_title_and_never_overlap() {
        for (width, height) in [(40, 10), (80, 22), (80, 24), (109, 60), (120, 34), (200, 60)] {
            let area = Rect::new(3, 5, width, height);
            for focus in Pane::ALL {
                let panes = panes(area, focus);
                assert!(panes.iter().any(|(pane, _)| *pane == focus), "{focus:?} {area}");
                for (k, (pane, place)) in panes.iter().enumerate() {
                    assert!(!place.is_empty(), "{pane:?} {area}");
                    assert_eq!(place.intersection(area), *place, "{pane:?} {area}");
                    assert!(place.y > area.y, "{pane:?} {area}");
                    let others = &panes[k + 1..];
                    assert!(!others.iter().any(|(_, other)| other.intersects(*place)), "{pane:?}");
                }
            }
        }
    }

    #[test]
    fn the_cluster_the_node_and_the_events_are_shown_and_the_log_only_with_the_focus() {
        for (width, height) in [(80, 19), (100, 27), (120, 33), (200, 57)] {
            let shown = |focus| {
                let panes = panes(Rect::new(0, 0, width, height), focus);
                panes.into_iter().map(|(pane, _)| pane).collect::<Vec<_>>()
            };
            let usual = shown(Pane::Grid);
            assert!(
                [Pane::Grid, Pane::Inspector, Pane::Events].iter().all(|it| usual.contains(it))
            );
            assert!(
                Pane::ALL.iter().all(|it| shown(*it).contains(&Pane::Log) == (*it == Pane::Log))
            );
        }
    }

    #[test]
    fn too_small_area_has_no_panes() {
        assert!(panes(Rect::new(0, 0, 39, 60), Pane::Grid).is_empty());
        assert!(panes(Rect::new(0, 0, 200, 9), Pane::Grid).is_empty());
    }
}
