//! Pane layout for any terminal size.
//!
//! The first row is the title bar, and the panes share the rest.

use ratatui::layout::Rect;

use super::view_inputs::Pane;

/// Minimum usable width of the lab, in columns.
pub const WIDTH_MIN: u16 = 40;
/// Minimum usable height of the lab, in rows.
pub const HEIGHT_MIN: u16 = 10;
/// The columns and rows for which every screen is designed.
pub(crate) const FULL_WIDTH: u16 = 80;
pub(crate) const FULL_HEIGHT: u16 = 24;
/// Minimum size for showing the cluster beside both the inspector and the events.
const WIDE: (u16, u16) = (110, 30);
/// Minimum width for showing the cluster beside the inspector.
const TWO_COLUMN_WIDTH: u16 = 76;
/// The least height of the lanes, without a border.
const LANE_ROWS: u16 = 4;

/// Returns whether an area is below the minimum usable size.
pub fn too_small(area: Rect) -> bool {
    area.width < WIDTH_MIN || area.height < HEIGHT_MIN
}

/// Returns the title bar's row.
pub fn title(area: Rect) -> Rect {
    Rect { height: area.height.min(1), ..area }
}

/// Returns the panes that fit in an area, with their positions. A pane that has no place of its own
/// takes that of the events while it has the focus.
pub fn panes(area: Rect, focus: Pane) -> Vec<(Pane, Rect)> {
    if too_small(area) {
        return Vec::new();
    }
    let body = Rect { y: area.y + 1, height: area.height - 1, ..area };
    let (mut panes, events) = match (area.width, area.height) {
        (width, height) if width >= WIDE.0 && height >= WIDE.1 => wide_layout(body),
        (TWO_COLUMN_WIDTH.., _) => two_column_layout(body),
        _ => one_column_layout(body),
    };
    let has_place = panes.iter().any(|(pane, _)| *pane == focus);
    panes.push((if has_place { Pane::Events } else { focus }, events));
    panes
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

/// The panes that have places of their own, and the place of the events.
type Layout = (Vec<(Pane, Rect)>, Rect);

/// The cluster above the events. This is also the only view of a small screen, so it has the lanes.
fn one_column_layout(body: Rect) -> Layout {
    let (rest, lanes) = split_bottom(body, if body.height >= 12 { LANE_ROWS } else { 0 });
    let (grid, events) = split_bottom(rest, (rest.height * 2 / 5).max(LANE_ROWS));
    let lanes = (!lanes.is_empty()).then_some((Pane::Chain, lanes));
    ([(Pane::Grid, grid)].into_iter().chain(lanes).collect(), events)
}

/// The cluster beside the inspector, and the events below them.
fn two_column_layout(body: Rect) -> Layout {
    let (rest, lanes) = split_bottom(body, if body.height >= 22 { body.height / 4 + 1 } else { 0 });
    let (top, events) = split_bottom(rest, (rest.height * 2 / 5).max(LANE_ROWS));
    let (grid, inspector) = split_left(top, body.width / 2);
    let lanes = (!lanes.is_empty()).then_some((Pane::Chain, lanes));
    ([(Pane::Grid, grid), (Pane::Inspector, inspector)].into_iter().chain(lanes).collect(), events)
}

/// The cluster beside the inspector and the events, and the lanes below them.
fn wide_layout(body: Rect) -> Layout {
    let (rest, lanes) = split_bottom(body, (body.height / 4 + 1).min(15));
    let (grid, right) = split_left(rest, body.width * 11 / 20);
    let (inspector, events) = split_bottom(right, right.height / 2);
    (vec![(Pane::Grid, grid), (Pane::Inspector, inspector), (Pane::Chain, lanes)], events)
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
