//! Positions the nodes of a layered graph on the character grid, and routes its edges.
//!
//! The edges from one caller are drawn as one branching line, called a net. Different nets never
//! share a cell, except to cross, and every edge ends in a row of its own. In the gap between two
//! columns, each net has a vertical run, called a track, from which it branches.

use ratatui::layout::{Rect, Size};

use super::assign_columns::{ColumnItem, Layers};
use crate::sim::collections::{SmallMap, Sort};

/// Maximum width to which a column of services grows if there is spare room.
const COLUMN_WIDTH: u16 = 21;
const LABEL_WIDTH: u16 = 23;
/// Maximum number of blank rows between the services or lines stacked in one column.
const SPACING_MAX: u16 = 2;

/// The on-screen path of one call edge, and the space for its label.
#[derive(Clone, Debug)]
pub(super) struct Route {
    pub edge: usize,
    pub net: usize,
    /// The corner points of the path as (x, y), from the caller to the arrowhead.
    pub path: Vec<(u16, u16)>,
    /// The screen area for the edge's label, just left of the node that the edge leads to on the
    /// right. If this is the only edge that ends there, the area is as tall as the node.
    pub label: Rect,
}

/// The positions of all nodes and edges.
#[derive(Clone, Debug)]
pub(super) struct Placement {
    pub nodes: Vec<Rect>,
    pub routes: Vec<Route>,
}

/// The part of one caller's branching line that lies in the gap between two adjacent columns.
#[derive(Clone, Debug, Default)]
struct Segment {
    /// The screen rows of this segment's left ends, where it leaves a column of services.
    left: Vec<u16>,
    /// The points at which this line segment ends in the next column to the right, as (item in that
    /// column, screen row).
    right: Vec<(ColumnItem, u16)>,
    /// The position of this segment's vertical part in the gap between two columns, counted from 1
    /// at the left. It is 0 if the segment is purely horizontal.
    track: u16,
}

/// The line segments in the gap between two columns, keyed by index into `Layers::nets`.
type Gap = SmallMap<usize, Segment>;

impl Segment {
    fn right_rows(&self) -> impl Iterator<Item = u16> {
        self.right.iter().map(|(_, row)| *row)
    }

    /// Returns the top and bottom screen rows that this line segment touches.
    fn span(&self) -> (u16, u16) {
        let rows = self.right_rows().chain(self.left.iter().copied());
        rows.fold((u16::MAX, 0), |(top, bottom), row| (top.min(row), bottom.max(row)))
    }

    /// Counts how often this segment would cross `other` if its vertical part were placed to the
    /// left of the vertical part of `other`.
    fn crossings(&self, other: &Segment) -> i32 {
        let crosses = |row: u16, (top, bottom): (u16, u16)| (top..=bottom).contains(&row);
        let outgoing = self.right_rows().filter(|row| crosses(*row, other.span())).count();
        (outgoing + other.left.iter().filter(|row| crosses(**row, self.span())).count()) as i32
    }
}

/// Positions graph nodes of the given minimum sizes, at least `spacing` rows apart, and routes
/// their edges. Returns `None` if they do not fit in `area`.
pub(super) fn place(
    layers: &Layers,
    sizes: &[Size],
    spacing: u16,
    area: Rect,
) -> Option<Placement> {
    let mut nodes = vec![Rect::default(); sizes.len()];
    // `gaps[k]` holds the line segments to the left of column `k`. The gap after the last column
    // holds only self-loops.
    let mut gaps = vec![Gap::new()];
    for column in &layers.columns {
        let height = |slot: &ColumnItem| match *slot {
            ColumnItem::PassThrough(_) => 1,
            ColumnItem::Node(node) => {
                let ports = layers.entering(*slot).len().max(layers.leaving(*slot).len());
                sizes[node].height.max(ports as u16)
            }
        };
        let heights: Vec<u16> = column.iter().map(height).collect();
        let gap = gaps.last_mut()?;
        let (tops, routed) = arrange_column(layers, column, &heights, gap, spacing, area)?;
        *gap = routed;
        let mut next = Gap::new();
        for ((slot, y), height) in column.iter().zip(tops).zip(heights) {
            if let ColumnItem::Node(node) = *slot {
                nodes[node] = Rect { x: 0, y, width: sizes[node].width, height };
            }
            for (net, row) in ports(layers.leaving(*slot), y, height) {
                next.entry(net).or_default().left.push(row);
            }
        }
        gaps.push(next);
    }
    assign_tracks(gaps.last_mut()?)?;
    let columns = Columns::fit(layers, &nodes, &gaps, area)?;
    for (node, column) in nodes.iter_mut().zip(&layers.column_of) {
        (node.x, node.width) = (columns.left[*column], columns.widths[*column]);
    }
    let routes = (0..layers.nets.len()).flat_map(|net| {
        let branches = layers.nets[net].branches.iter();
        branches.map(move |branch| (net, *branch))
    });
    let routes = routes.map(|(net, branch)| route(layers, net, branch, &nodes, &gaps, &columns));
    Some(Placement { routes: routes.collect::<Option<_>>()?, nodes })
}

/// Chooses the screen row at which each connecting line in `nets` meets one side of a node. The
/// rows are consecutive and centred on the node. Yields (line index, row).
fn ports(nets: Vec<usize>, top: u16, height: u16) -> impl Iterator<Item = (usize, u16)> {
    let first = top + (height - nets.len() as u16) / 2;
    nets.into_iter().zip(first..)
}

/// Positions a column's nodes and pass-through lines vertically, and routes the lines that enter it
/// from the left. Returns each item's top row and the routed lines.
fn arrange_column(
    layers: &Layers,
    column: &[ColumnItem],
    heights: &[u16],
    gap: &Gap,
    min_spacing: u16,
    area: Rect,
) -> Option<(Vec<u16>, Gap)> {
    let entering = column.iter().map(|slot| {
        let mut nets = layers.entering(*slot);
        nets.order_by_key(|net| gap[net].left[0]);
        nets
    });
    let entering: Vec<Vec<usize>> = entering.collect();
    let wanted = entering.iter().zip(heights).map(|(nets, height)| {
        let rows = nets.iter().map(|net| i32::from(gap[net].left[0]));
        let middle = rows.sum::<i32>().checked_div(nets.len() as i32);
        middle.unwrap_or(i32::from(area.y + area.height.saturating_sub(1) / 2))
            - i32::from((height - 1) / 2)
    });
    let wanted: Vec<i32> = wanted.collect();
    let spacings = (min_spacing..=SPACING_MAX).rev();
    // Two edges that swap rows on their way to this column would overlap and cannot be drawn. To
    // avoid that, also try moving the column up or down by one or two rows.
    let mut candidates =
        spacings.flat_map(|spacing| [0, 1, -1, 2, -2].map(|shift| (spacing, shift)));
    candidates.find_map(|(spacing, shift)| {
        let wanted: Vec<i32> = wanted.iter().map(|row| row + shift).collect();
        let tops = item_top_rows(column, &wanted, heights, spacing, area)?;
        let mut gap = gap.clone();
        for (index, slot) in column.iter().enumerate() {
            for (net, row) in ports(entering[index].clone(), tops[index], heights[index]) {
                gap.get_mut(&net)?.right.push((*slot, row));
            }
        }
        assign_tracks(&mut gap)?;
        Some((tops, gap))
    })
}

/// Returns the top row of each item in a column. The items keep their order, do not overlap, and
/// are as near as possible to their rows in `wanted`. This is isotonic regression, solved with the
/// pool-adjacent-violators algorithm.
fn item_top_rows(
    column: &[ColumnItem],
    wanted: &[i32],
    heights: &[u16],
    spacing: u16,
    area: Rect,
) -> Option<Vec<u16>> {
    let (mut offsets, mut end) = (Vec::new(), 0);
    for height in heights {
        offsets.push(end);
        end += height + spacing;
    }
    let free = (area.height + spacing).checked_sub(end)?;
    // A pool is a run of adjacent items that move together to avoid overlapping. Each is stored as
    // (weighted sum of its items' desired shifts, total weight, item count).
    let mut pools: Vec<(i32, i32, usize)> = Vec::new();
    for ((slot, wanted), offset) in column.iter().zip(wanted).zip(&offsets) {
        // Give a line that passes through this column a much higher weight than a service box, so
        // that the boxes move instead. Moving the line would add two bends to it.
        let weight = if matches!(slot, ColumnItem::PassThrough(_)) { 16 } else { 1 };
        let mut pool = (weight * (wanted - i32::from(area.y + offset)), weight, 1);
        while let Some(above) = pools.pop_if(|above| above.0 * pool.1 > pool.0 * above.1) {
            pool = (pool.0 + above.0, pool.1 + above.1, pool.2 + above.2);
        }
        pools.push(pool);
    }
    let shifts = pools.into_iter().flat_map(|(sum, weight, count)| {
        std::iter::repeat_n(((sum + weight / 2) / weight).clamp(0, free.into()) as u16, count)
    });
    Some(shifts.zip(offsets).map(|(shift, offset)| area.y + offset + shift).collect())
}

/// Gives each line that bends in `gap` (the space between two columns) a position for its vertical
/// part, preferring fewer crossings. Returns `None` if two lines would have to overlap.
fn assign_tracks(gap: &mut Gap) -> Option<()> {
    let bends = |net: &usize| gap[net].span().0 < gap[net].span().1;
    let mut open: Vec<usize> = gap.keys().copied().filter(bends).collect();
    while !open.is_empty() {
        let others = |net: usize| open.iter().filter(move |it| **it != net).map(|it| &gap[it]);
        // Lines are placed from left to right. A line must wait while an unplaced line starts in a
        // row in which it ends, or their horizontal parts would overlap in that row.
        let is_free = |net: &usize| {
            others(*net).all(|other| gap[net].right_rows().all(|row| !other.left.contains(&row)))
        };
        let cost = |net: &usize| -> i32 {
            others(*net).map(|other| gap[net].crossings(other) - other.crossings(&gap[net])).sum()
        };
        let next = open.iter().copied().filter(is_free).min_by_key(cost)?;
        let (top, bottom) = gap[&next].span();
        let beside = gap.values().filter(|other| other.span().0 <= bottom && top <= other.span().1);
        let track = beside.map(|other| other.track).max().unwrap_or(0) + 1;
        gap.get_mut(&next)?.track = track;
        open.retain(|net| *net != next);
    }
    Some(())
}

fn track_count(gap: &Gap) -> u16 {
    gap.values().map(|segment| segment.track).max().unwrap_or(0)
}

/// The x position and width of each column of services.
struct Columns {
    left: Vec<u16>,
    widths: Vec<u16>,
    /// The horizontal distance, in cells, between adjacent vertical lines in a gap between columns.
    pitch: u16,
}

impl Columns {
    fn fit(layers: &Layers, nodes: &[Rect], gaps: &[Gap], area: Rect) -> Option<Columns> {
        let count = layers.columns.len();
        let mut widths = vec![0; count];
        for (node, column) in nodes.iter().zip(&layers.column_of) {
            widths[*column] = node.width.max(widths[*column]);
        }
        // `after` returns the minimum width of the gap to the right of `column`. The gap must hold
        // the vertical parts of the edges, a short horizontal line and an arrowhead.
        let after = |column: usize, pitch: u16| match track_count(&gaps[column + 1]) * pitch {
            0 if column + 1 == count => 0,
            tracks => (tracks + 2).max(3),
        };
        let (pitch, mut spare) = [2, 1].into_iter().find_map(|pitch| {
            let each = (0..count).map(|it| usize::from(widths[it] + after(it, pitch)));
            Some((pitch, usize::from(area.width).checked_sub(each.sum())? as u16))
        })?;
        let mut labels = vec![0; count - 1];
        for round in 0..LABEL_WIDTH {
            let narrow = widths.iter_mut().filter(|width| round % 2 == 1 && **width < COLUMN_WIDTH);
            for width in labels.iter_mut().chain(narrow).take(spare.into()) {
                (*width, spare) = (*width + 1, spare - 1);
            }
        }
        let mut left = vec![area.x + spare / 2];
        for (column, label) in labels.iter().enumerate() {
            left.push(left[column] + widths[column] + after(column, pitch) + label);
        }
        Some(Columns { left, widths, pitch })
    }

    /// Returns the x coordinate of an edge's vertical part in the gap to the right of `column`.
    /// `track` is its position in the gap, where 0 is directly beside the column.
    fn track_x(&self, column: usize, track: u16) -> u16 {
        self.left[column] + self.widths[column] + track * self.pitch
    }
}

/// Builds the on-screen path of one edge by following its line through each gap between columns, up
/// to the node `end`.
fn route(
    layers: &Layers,
    net: usize,
    (edge, end): (usize, usize),
    nodes: &[Rect],
    gaps: &[Gap],
    columns: &Columns,
) -> Option<Route> {
    let (first, last) = (layers.column_of[layers.nets[net].node], layers.column_of[end]);
    let start = &gaps[first + 1][&net];
    let (x, mut y) = (columns.track_x(first, 0), start.left[0]);
    let mut path = vec![(x, y)];
    if layers.is_loop(net) {
        let turn = columns.track_x(first, start.track);
        path.extend([(turn, y), (turn, y + 1), (x, y + 1)]);
        return Some(Route { edge, net, path, label: Rect::default() });
    }
    for column in first..last {
        let segment = &gaps[column + 1][&net];
        let slot =
            if column + 1 == last { ColumnItem::Node(end) } else { ColumnItem::PassThrough(net) };
        let (_, row) = segment.right.iter().find(|(entry, _)| *entry == slot)?;
        let turn = columns.track_x(column, segment.track);
        path.extend([(turn, y), (turn, *row)]);
        y = *row;
    }
    let tip = nodes[end].x - 1;
    path.push((tip, y));
    path.dedup();
    if layers.edges[edge].0 == end {
        path.reverse();
    }
    let x = columns.track_x(last - 1, track_count(&gaps[last])) + 1;
    let is_alone = layers.entering(ColumnItem::Node(end)).len() == 1;
    let (y, height) = if is_alone { (nodes[end].y, nodes[end].height) } else { (y, 1) };
    Some(Route { edge, net, path, label: Rect { x, y, width: tip - x, height } })
}
