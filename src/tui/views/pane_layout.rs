//! Pane layout for any terminal size.
//!
//! The first row is the title bar, and the panes share the rest.

use ratatui::layout::Rect;

use super::view_inputs::Pane;

/// Minimum usable width of the lab, in columns.
pub const WIDTH_MIN: u16 = 40;
/// Minimum usable height of the lab, in rows.
pub const HEIGHT_MIN: u16 = 10;
/// Minimum width for two columns of panes.
const TWO_COLUMN_WIDTH: u16 = 110;
/// Minimum height for two columns of panes.
const TWO_COLUMN_HEIGHT: u16 = 30;

/// The height of the fault, error and failure strip, with its border.
const STRIP_ROWS: u16 = 4;
/// The rows below the strip that say who noticed the fault, and count the requests.
const FIGURE_ROWS: u16 = 2;

/// Returns whether an area is below the minimum usable size.
pub fn too_small(area: Rect) -> bool {
    area.width < WIDTH_MIN || area.height < HEIGHT_MIN
}

/// Returns the title bar's row.
pub fn title(area: Rect) -> Rect {
    Rect { height: area.height.min(1), ..area }
}

/// Returns the panes that fit in an area, with their positions. In the narrow layout, the
/// inspector, clients, events and log panes share one slot. It shows whichever of them has focus,
/// and the events pane by default.
pub fn panes(area: Rect, focus: Pane) -> Vec<(Pane, Rect)> {
    if too_small(area) {
        return Vec::new();
    }
    let body = Rect { y: area.y + 1, height: area.height - 1, ..area };
    if area.width >= TWO_COLUMN_WIDTH && area.height >= TWO_COLUMN_HEIGHT {
        two_column_layout(body)
    } else {
        one_column_layout(body, focus)
    }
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

/// The one-column layout, from top to bottom: the cluster pane, one pane chosen by `focus`, the
/// fault → error → failure chain and the timeline.
fn one_column_layout(body: Rect, focus: Pane) -> Vec<(Pane, Rect)> {
    let timeline = if body.height >= 14 { 2 } else { 1 };
    let strip = if body.height >= 26 { STRIP_ROWS } else { STRIP_ROWS - 1 };
    let (rest, timeline) = split_bottom(body, timeline);
    let (rest, chain) = split_bottom(rest, strip);
    let (grid, switched) = split_bottom(rest, rest.height * 2 / 5);
    let shown = match focus {
        Pane::Grid | Pane::Chain | Pane::Timeline => Pane::Events,
        other => other,
    };
    vec![(Pane::Grid, grid), (shown, switched), (Pane::Chain, chain), (Pane::Timeline, timeline)]
}

/// The two-column layout: the cluster, chain and clients panes on the left, the inspector, events
/// and log on the right, and the timeline below.
fn two_column_layout(body: Rect) -> Vec<(Pane, Rect)> {
    let (rest, timeline) = split_bottom(body, 2);
    let (left, right) = split_left(rest, body.width * 3 / 5);
    let (left, clients) = split_bottom(left, (rest.height / 6).clamp(5, 9));
    let (grid, chain) = split_bottom(left, STRIP_ROWS + FIGURE_ROWS);
    let (right, log) = split_bottom(right, (rest.height / 8).clamp(4, 8));
    let (inspector, events) = split_bottom(right, right.height / 2);
    vec![
        (Pane::Grid, grid),
        (Pane::Chain, chain),
        (Pane::Clients, clients),
        (Pane::Inspector, inspector),
        (Pane::Events, events),
        (Pane::Log, log),
        (Pane::Timeline, timeline),
    ]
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
    fn every_pane_is_shown_at_once_from_120_columns_and_36_rows() {
        let shown = panes(Rect::new(0, 0, 120, 34), Pane::Grid);
        assert!(Pane::ALL.iter().all(|pane| shown.iter().any(|(other, _)| other == pane)));
    }

    #[test]
    fn too_small_area_has_no_panes() {
        assert!(panes(Rect::new(0, 0, 39, 60), Pane::Grid).is_empty());
        assert!(panes(Rect::new(0, 0, 200, 9), Pane::Grid).is_empty());
    }
}
