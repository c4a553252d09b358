//! Positions the nodes of a large cluster, in one box for each zone.
//!
//! Each node gets a *cell*, a rectangle that is as large as the area allows. Its glyph and name
//! take only the start of the cell, and the rest is room for messages.

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Domain, WorldSnapshot};
use ratatui::layout::{Rect, Size};

/// The sizes that a node's cell can have, largest first.
const CELL_SIZES: [Size; 14] = [
    Size::new(18, 7),
    Size::new(17, 5),
    Size::new(14, 5),
    Size::new(11, 4),
    Size::new(10, 3),
    Size::new(7, 3),
    Size::new(7, 2),
    Size::new(6, 2),
    Size::new(4, 2),
    Size::new(3, 2),
    Size::new(6, 1),
    Size::new(3, 1),
    Size::new(2, 1),
    Size::new(1, 1),
];
/// The width of a node's glyph and name, with a gap. A narrower cell shows only the glyph.
pub(super) const NAMED_WIDTH: u16 = 6;
/// The most zones that are drawn side by side.
const ZONE_COLUMNS_MAX: u16 = 4;
const ZONE_MIN_WIDTH: u16 = 8;
/// The columns of a zone's two side borders, and the blank inside each.
const ZONE_FRAME_WIDTH: u16 = 4;

/// An availability zone.
pub(super) struct Zone {
    pub name: String,
    /// The indices of its nodes.
    pub nodes: Vec<usize>,
}

pub(super) fn zones(scene: &WorldSnapshot) -> Vec<Zone> {
    let mut nodes_by_zone: SmallMap<String, Vec<usize>> = SmallMap::new();
    for node in 0..scene.nodes.len() {
        let location = scene.locations.get(node);
        let name = location.map_or_default(|location| location.name(Domain::Zone));
        nodes_by_zone.entry(name).or_default().push(node);
    }
    nodes_by_zone.into_iter().map(|(name, nodes)| Zone { name, nodes }).collect()
}

/// The size of each node's cell, and the box of each zone.
pub(super) struct Layout {
    pub cell: Size,
    pub zone_boxes: Vec<Rect>,
}

impl Layout {
    /// Finds the largest cell size at which all nodes fit, or else the smallest. Zones are side by
    /// side if possible, so that messages go in every direction.
    pub(crate) fn find(zones: &[Zone], area: Rect) -> Layout {
        let most_columns = (zones.len() as u16).clamp(1, ZONE_COLUMNS_MAX);
        // First try the cells that are more than one row high, with the most columns of zones. Then
        // try every cell with every number of columns. If none fits, the last attempt is clipped to
        // the area.
        let preferred =
            CELL_SIZES.into_iter().filter(|cell| cell.height > 1).map(|cell| (cell, most_columns));
        let fallbacks = CELL_SIZES
            .into_iter()
            .flat_map(|cell| (1..=most_columns).map(move |columns| (cell, columns)));

        let mut layout = Layout { cell: Size::new(1, 1), zone_boxes: Vec::new() };
        for (cell, columns) in preferred.chain(fallbacks) {
            let Some(boxes) = arrange_zones(zones, cell, columns, area) else { continue };
            let bottom = boxes.last().map_or(area.y, |last| last.bottom());
            let top_margin = area.bottom().saturating_sub(bottom) / 2;
            let centre = |zone_box: Rect| Rect { y: zone_box.y + top_margin, ..zone_box };
            let zone_boxes =
                boxes.into_iter().map(|zone_box| centre(zone_box).intersection(area)).collect();
            layout = Layout { cell, zone_boxes };
            if bottom <= area.bottom() {
                break;
            }
        }
        layout
    }
}

/// Puts the zones' boxes in `columns` columns from the top of `area`. They may extend beneath it.
/// Returns `None` if they would be too narrow.
fn arrange_zones(zones: &[Zone], cell: Size, columns: u16, area: Rect) -> Option<Vec<Rect>> {
    // There is one blank column between two boxes, and none after the last.
    let width = ((area.width + 1) / columns).saturating_sub(1);
    if width < ZONE_MIN_WIDTH {
        return None;
    }
    let mut boxes = Vec::new();
    let mut y = area.y;
    for row in zones.chunks(usize::from(columns)) {
        let height = row.iter().map(|zone| zone_height(zone, width, cell)).max()?;
        for column in 0..row.len() as u16 {
            boxes.push(Rect { x: area.x + column * (width + 1), y, width, height });
        }
        y += height;
    }
    Some(boxes)
}

/// Returns the height of a zone's box. The last row of cells takes only the one row of its glyphs.
fn zone_height(zone: &Zone, box_width: u16, cell: Size) -> u16 {
    let rows = (zone.nodes.len() as u16).div_ceil(nodes_per_row(box_width, cell.width));
    // The borders take two rows. Tall cells also get a blank row inside each.
    let padding = if cell.height > 2 { 4 } else { 2 };
    rows.saturating_sub(1) * cell.height + 1 + padding
}

/// Lists the places for a zone's `count` nodes, centred in its box, as far as they fit. The first
/// row is where the largest zone's first row would be.
pub(super) fn node_slots(
    zone_box: Rect,
    cell: Size,
    count: u16,
    largest: u16,
) -> impl Iterator<Item = Rect> {
    let per_row = nodes_per_row(zone_box.width, cell.width);
    // Measure from the first glyph to the last name, without the blank part of the last cells. The
    // nodes start at least inside the border and, on the left, one blank column.
    let used_width = (per_row.min(count) - 1) * cell.width + cell.width.min(NAMED_WIDTH - 1);
    let used_height = (largest.div_ceil(per_row) - 1) * cell.height + 1;
    let left = zone_box.x + zone_box.width.saturating_sub(used_width).div_ceil(2).max(2);
    let top = zone_box.y + (zone_box.height.saturating_sub(used_height) / 2).max(1);

    (0..count)
        .map(move |index| {
            let x = left + (index % per_row) * cell.width;
            let y = top + (index / per_row) * cell.height;
            Rect::new(x, y, cell.width.min(NAMED_WIDTH), 1)
        })
        .take_while(move |slot| slot.y + 1 < zone_box.bottom())
}

/// Returns how many cells fit side by side in a zone's box. The last needs no gap after it.
fn nodes_per_row(box_width: u16, cell_width: u16) -> u16 {
    let inner_width = box_width.saturating_sub(ZONE_FRAME_WIDTH);
    let gap = cell_width.saturating_sub(NAMED_WIDTH - 1);
    ((inner_width + gap) / cell_width).max(1)
}
