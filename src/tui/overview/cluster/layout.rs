//! The positions of the node boxes: two rows, with a band for messages between them.
//!
//! The nodes of a zone occupy adjacent columns. A position never depends on a node's state, so
//! boxes do not move during a run.

use std::ops::Range;

use ratatui::layout::Rect;

use crate::sim::NodeLocation;
use crate::sim::collections::SmallMap;

/// The maximum cluster size for drawing each node as a box. Larger clusters use one glyph per node.
pub(super) const BOXES_MAX: usize = 9;
/// Widths of a node box in columns: the minimum, the width at which every label fits, and the
/// maximum.
pub(super) const BOX_WIDTH: (u16, u16, u16) = (12, 18, 30);
/// The (preferred, maximum) horizontal gap between adjacent node boxes. Spare width goes first to
/// reaching the preferred gap, and only then to widening the boxes.
const GAP: (u16, u16) = (8, 34);
const BAND_MAX: u16 = 11;

/// The box that is drawn around the nodes of one availability zone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Zone {
    pub name: String,
    pub area: Rect,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ClusterLayout {
    /// The frames drawn around availability zones. Empty if the cluster has no zones or the frames
    /// do not fit.
    pub zones: Vec<Zone>,
    /// The box of each node, in node order.
    pub boxes: Vec<Rect>,
    /// The screen rows between the upper and lower node boxes, in which messages are drawn.
    pub message_rows: Range<u16>,
}

/// One column of the diagram: its upper and lower node, and the index of the zone that they are in.
#[derive(Clone, Copy, Debug)]
struct Column {
    nodes: [Option<usize>; 2],
    group: usize,
}

impl ClusterLayout {
    /// Lays out one box per node in `area`. Returns `None` if there are too many nodes or the boxes
    /// do not fit.
    pub(super) fn fit(places: &[NodeLocation], nodes: usize, area: Rect) -> Option<ClusterLayout> {
        ClusterLayout::fit_with_frames(places, nodes, area, true)
    }

    /// Like `fit`, but frames the zones only if it `may_frame` them.
    pub(super) fn fit_with_frames(
        places: &[NodeLocation],
        nodes: usize,
        area: Rect,
        may_frame: bool,
    ) -> Option<ClusterLayout> {
        if nodes == 0 || nodes > BOXES_MAX {
            return None;
        }
        let mut zones: SmallMap<String, Vec<usize>> = SmallMap::new();
        for node in 0..nodes {
            zones.entry(places.get(node).map_or_else(String::new, zone)).or_default().push(node);
        }
        let mut zones: Vec<(String, Vec<usize>)> = zones.into_iter().collect();
        if zones.len() == 3 {
            // Put the smallest zone in the middle, where it is least likely to block the message
            // lines between the two outer zones.
            let smallest = (0..3).rev().min_by_key(|zone| zones[*zone].1.len()).unwrap_or(1);
            let smallest = zones.remove(smallest);
            zones.insert(1, smallest);
        }
        let by_zone = (zones.len() > 1).then(|| zone_columns(&zones));
        let names: Vec<String> = zones.into_iter().map(|(name, _)| name).collect();
        let framed = by_zone.as_ref().and_then(|columns| place(columns, &names, nodes, area));
        // Keep each zone's nodes together, unless only the plain layout has room for every label.
        let is_wide = |plan: &ClusterLayout| plan.boxes[0].width >= BOX_WIDTH.1;
        let zoned = by_zone.as_ref().and_then(|columns| place(columns, &[], nodes, area));
        let plain = place(&plain_columns(nodes), &[], nodes, area);
        framed
            .filter(|_| may_frame)
            .or(zoned.clone().filter(is_wide))
            .or(plain.clone().filter(is_wide))
            .or(zoned)
            .or(plain)
    }
}

/// Returns the label of a node's availability zone, as `region/zone`.
pub(super) fn zone(place: &NodeLocation) -> String {
    let parts = [place.region.as_str(), place.zone.as_str()];
    parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/")
}

fn zone_columns(zones: &[(String, Vec<usize>)]) -> Vec<Column> {
    let mut columns = Vec::new();
    for (group, (_, members)) in zones.iter().enumerate() {
        for pair in members.chunks(2) {
            let mut nodes = [pair.first().copied(), pair.get(1).copied()];
            if pair.len() == 1 && columns.len() % 2 == 1 {
                nodes.reverse();
            }
            columns.push(Column { nodes, group });
        }
    }
    columns
}

/// Assigns nodes to columns without regard to zones, filling the upper row first. With an odd
/// number of nodes, a middle column has no upper node.
fn plain_columns(nodes: usize) -> Vec<Column> {
    if nodes <= 3 {
        let alone: Vec<_> = (0..nodes).map(|node| (String::new(), vec![node])).collect();
        return zone_columns(&alone);
    }
    let (count, upper) = (nodes.div_ceil(2), nodes / 2);
    let mut uppers = 0..upper;
    let column = |column: usize| {
        let above = if count > upper && column == count / 2 { None } else { uppers.next() };
        Column { nodes: [above, Some(upper + column)], group: 0 }
    };
    (0..count).map(column).collect()
}

/// Computes the position of each node box in `area`, with a frame around each zone unless `zones`
/// is empty. Returns `None` if the boxes do not fit.
fn place(columns: &[Column], zones: &[String], nodes: usize, area: Rect) -> Option<ClusterLayout> {
    let (count, frame) = (columns.len() as u16, u16::from(!zones.is_empty()));
    let (width, height) = (area.width.checked_sub(2 * frame)?, area.height.checked_sub(2 * frame)?);
    let with_gap = |gap: u16| width.saturating_sub((count - 1) * (gap + 2 * frame)) / count;
    let wide = with_gap(GAP.0).clamp(BOX_WIDTH.1, BOX_WIDTH.2).min(with_gap(1));
    let high = match height {
        0..7 => return None,
        7..10 => 3,
        10..12 => 4,
        12..21 => 5,
        21.. => 7,
    };
    let band = (height - 2 * high).min(BAND_MAX);
    if wide < BOX_WIDTH.0 || frame > 0 && (wide < BOX_WIDTH.1 || high < 5 || band < 3) {
        return None;
    }
    let gap = (width - count * wide).checked_div(count - 1).unwrap_or(0).min(GAP.1);
    let left = area.x + (area.width - count * wide - (count - 1) * gap) / 2;
    let top = area.y + (area.height - 2 * high - band) / 2;
    let mut boxes = vec![Rect::default(); nodes];
    let mut groups: SmallMap<usize, Rect> = SmallMap::new();
    for (column, x) in columns.iter().zip((left..).step_by(usize::from(wide + gap))) {
        for (node, y) in column.nodes.into_iter().zip([top, top + high + band]) {
            let Some(node) = node else { continue };
            let at = Rect::new(x, y, wide, high);
            boxes[node] = at;
            groups.entry(column.group).and_modify(|all| *all = all.union(at)).or_insert(at);
        }
    }
    let zones = zones.iter().zip(groups.into_values()).map(|(name, at)| Zone {
        name: format!("zone {name}"),
        area: Rect::new(at.x - 1, at.y - 1, at.width + 2, at.height + 2),
    });
    Some(ClusterLayout {
        zones: zones.collect(),
        boxes,
        message_rows: top + high..top + high + band,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn places(nodes: usize, zones: &[&str]) -> Vec<NodeLocation> {
        let place = |k: usize| NodeLocation {
            zone: zones[k % zones.len()].to_owned(),
            ..NodeLocation::default()
        };
        (0..nodes).map(place).collect()
    }

    #[test]
    fn boxes_stay_inside_and_apart_at_every_size() {
        for zones in [vec![""], vec!["a", "b"], vec!["a", "b", "c"], vec!["a", "b", "c", "d"]] {
            for nodes in 1..=BOXES_MAX {
                for (width, height) in [(38, 8), (58, 13), (85, 15), (160, 40)] {
                    let area = Rect::new(1, 4, width, height);
                    let Some(plan) = ClusterLayout::fit(&places(nodes, &zones), nodes, area) else {
                        assert!(nodes > 6, "{nodes} in {zones:?} at {area}");
                        continue;
                    };
                    let frames = plan.zones.iter().map(|zone| &zone.area);
                    assert!(frames.chain(&plan.boxes).all(|at| at.intersection(area) == *at));
                    for (k, at) in plan.boxes.iter().enumerate() {
                        assert!(at.height >= 3 && at.width >= BOX_WIDTH.0);
                        assert!(!plan.boxes[k + 1..].iter().any(|other| other.intersects(*at)));
                    }
                }
            }
        }
    }

    #[test]
    fn the_smallest_of_three_zones_is_in_the_middle() {
        let plan = ClusterLayout::fit(&places(5, &["a", "b", "c"]), 5, Rect::new(0, 0, 85, 15));
        let plan = plan.expect("there is room");
        let names: Vec<&str> = plan.zones.iter().map(|zone| zone.name.as_str()).collect();
        assert_eq!(names, ["zone a", "zone c", "zone b"]);
        assert!(plan.zones[1].area.y > plan.boxes[0].bottom(), "messages pass above it");
    }

    #[test]
    fn many_nodes_get_no_boxes() {
        assert_eq!(ClusterLayout::fit(&[], 10, Rect::new(0, 0, 200, 60)), None);
    }
}
