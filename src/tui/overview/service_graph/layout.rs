//! Positions the nodes of a layered graph on the character grid, and routes its edges.
//!
//! The edges from one caller are drawn as one branching line, called a net. Different nets never
//! share a cell, except to cross, and every edge ends in a row of its own. In the gap between two
//! columns, each net has a vertical run, called a track, from which it branches:
//!
//! ```text
//! web ──┬──► api      one net with two branches, and its track
//!       ╰──► auth
//! ```
//!
//! The rows are chosen first, one column at a time from the left. The x positions come last,
//! because the width of a gap depends on the number of its tracks.
//!
//! An edge that skips a column gets a row of its own in that column, called a *pass-through*. A
//! *port* is the row at which a net meets a node.

use std::ops::RangeInclusive;

use ratatui::layout::{Rect, Size};

use super::assign_columns::{Branch, ColumnItem, Layers};
use crate::sim::collections::SmallMap;

/// Maximum width to which a column of services grows if there is spare room.
const COLUMN_WIDTH: u16 = 21;
/// Maximum width that is added to a gap for the labels of its edges.
const LABEL_WIDTH: u16 = 23;
/// Maximum number of blank rows between the services or lines stacked in one column.
const SPACING_MAX: u16 = 2;
/// How many times more strongly than a node a line that passes through a column keeps its row.
/// Moving the line would add two bends to it, so the nodes move instead.
const PASS_THROUGH_WEIGHT: i32 = 16;

/// The on-screen path of one call edge, and the space for its label.
#[derive(Clone, Debug)]
pub(super) struct Route {
    /// The index in `Layers::edges`.
    pub edge: usize,
    /// The index in `Layers::nets`.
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

    /// Returns the screen rows from the top to the bottom of this segment.
    fn span(&self) -> RangeInclusive<u16> {
        let rows = self.right_rows().chain(self.left.iter().copied());
        let (top, bottom) =
            rows.fold((u16::MAX, 0), |(top, bottom), row| (top.min(row), bottom.max(row)));
        top..=bottom
    }

    /// Returns whether the segment has a vertical part.
    fn bends(&self) -> bool {
        let span = self.span();
        span.start() < span.end()
    }

    fn shares_rows_with(&self, other: &Segment) -> bool {
        let span = self.span();
        let other_span = other.span();
        other_span.start() <= span.end() && span.start() <= other_span.end()
    }

    /// Counts how often this segment would cross `other` if its vertical part were placed to the
    /// left of the vertical part of `other`.
    fn crossings(&self, other: &Segment) -> i32 {
        let outgoing = self.right_rows().filter(|row| other.span().contains(row)).count();
        let incoming = other.left.iter().filter(|row| self.span().contains(row)).count();
        (outgoing + incoming) as i32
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
    let mut gaps = Vec::new();
    // The gap to the left of the next column. So far, its segments have only their left ends.
    let mut open_gap = Gap::new();
    for items in &layers.columns {
        let column = Column::new(layers, items, sizes);
        let ArrangedColumn { tops, left_gap } = column.arrange(layers, &open_gap, spacing, area)?;
        gaps.push(left_gap);

        open_gap = Gap::new();
        for ((&item, y), height) in items.iter().zip(tops).zip(column.heights) {
            if let ColumnItem::Node(node) = item {
                nodes[node] = Rect { x: 0, y, width: sizes[node].width, height };
            }
            for (net, row) in ports(&layers.leaving(item), y, height) {
                open_gap.entry(net).or_default().left.push(row);
            }
        }
    }
    gaps.push(with_tracks(open_gap)?);

    let columns = Columns::fit(layers, &nodes, &gaps, area)?;
    for (node, &column) in nodes.iter_mut().zip(&layers.column_of) {
        node.x = columns.left[column];
        node.width = columns.widths[column];
    }

    let router = Router { layers, nodes: &nodes, gaps: &gaps, columns: &columns };
    let mut routes = Vec::new();
    for (index, net) in layers.nets.iter().enumerate() {
        for &branch in &net.branches {
            routes.push(router.route(index, branch)?);
        }
    }
    Some(Placement { nodes, routes })
}

/// Chooses the screen row at which each of `nets` meets one side of a node. The rows are
/// consecutive and centred on the node. Yields (net, row).
fn ports(nets: &[usize], top: u16, height: u16) -> impl Iterator<Item = (usize, u16)> {
    let first = top + (height - nets.len() as u16) / 2;
    nets.iter().copied().zip(first..)
}

/// The nodes and pass-through lines of one column, from top to bottom.
struct Column<'a> {
    items: &'a [ColumnItem],
    heights: Vec<u16>,
}

struct ArrangedColumn {
    /// The top row of each item.
    tops: Vec<u16>,
    /// The lines that enter the column, with their right ends and their tracks.
    left_gap: Gap,
}

impl<'a> Column<'a> {
    fn new(layers: &Layers, items: &'a [ColumnItem], sizes: &[Size]) -> Column<'a> {
        let heights = items.iter().map(|&item| match item {
            ColumnItem::PassThrough(_) => 1,
            ColumnItem::Node(node) => {
                // Each line on one side of the node needs a row of its own.
                let ports = layers.entering(item).len().max(layers.leaving(item).len());
                sizes[node].height.max(ports as u16)
            }
        });
        Column { items, heights: heights.collect() }
    }

    /// Positions the items vertically, and routes the lines in `gap`, which enter from the left.
    fn arrange(
        &self,
        layers: &Layers,
        gap: &Gap,
        min_spacing: u16,
        area: Rect,
    ) -> Option<ArrangedColumn> {
        let mut entering: Vec<Vec<usize>> = Vec::new();
        let mut ideal_tops = Vec::new();
        for (&item, &height) in self.items.iter().zip(&self.heights) {
            let mut nets = layers.entering(item);
            nets.sort_by_key(|net| gap[net].left[0]);
            ideal_tops.push(ideal_middle_row(&nets, gap, area) - i32::from((height - 1) / 2));
            entering.push(nets);
        }

        for spacing in (min_spacing..=SPACING_MAX).rev() {
            // Two edges that swap rows on their way to this column would overlap and cannot be
            // drawn. To avoid that, also try moving the column up or down by one or two rows.
            for shift in [0, 1, -1, 2, -2] {
                let wanted: Vec<i32> = ideal_tops.iter().map(|row| row + shift).collect();
                if let Some(tops) = self.top_rows(&wanted, spacing, area)
                    && let Some(left_gap) = self.connect(gap.clone(), &entering, &tops)
                {
                    return Some(ArrangedColumn { tops, left_gap });
                }
            }
        }
        None
    }

    /// Returns the top row of each item. The items keep their order, do not overlap, and are as
    /// near as possible to their rows in `wanted`. This is isotonic regression, solved with the
    /// pool-adjacent-violators algorithm.
    fn top_rows(&self, wanted: &[i32], spacing: u16, area: Rect) -> Option<Vec<u16>> {
        // Pack the items at the top of the area. What remains is to choose how far down each
        // shifts.
        let mut packed_tops = Vec::new();
        let mut used = 0;
        for height in &self.heights {
            packed_tops.push(area.y + used);
            used += height + spacing;
        }
        // `used` includes a spacing after the last item, which may lie outside the area.
        let max_shift = (area.height + spacing).checked_sub(used)?;

        // If an item wants to shift less than the one above it, they would overlap. Merge them into
        // one pool, which shifts by their average.
        let mut pools: Vec<Pool> = Vec::new();
        for ((&item, wanted_top), &packed_top) in self.items.iter().zip(wanted).zip(&packed_tops) {
            let mut pool = Pool::new(item, wanted_top - i32::from(packed_top));
            while let Some(above) = pools.pop_if(|above| above.shifts_further_than(&pool)) {
                pool.absorb(&above);
            }
            pools.push(pool);
        }

        let shifts = pools.iter().flat_map(|pool| {
            std::iter::repeat_n(pool.shift().clamp(0, max_shift.into()) as u16, pool.len)
        });
        Some(packed_tops.iter().zip(shifts).map(|(top, shift)| top + shift).collect())
    }

    /// Gives the lines in `gap` their right ends and their tracks. `entering` has each item's nets.
    fn connect(&self, mut gap: Gap, entering: &[Vec<usize>], tops: &[u16]) -> Option<Gap> {
        for (index, &item) in self.items.iter().enumerate() {
            for (net, row) in ports(&entering[index], tops[index], self.heights[index]) {
                gap.get_mut(&net)?.right.push((item, row));
            }
        }
        with_tracks(gap)
    }
}

/// Returns the average row from which `nets` come, or the middle of the area if there are none.
fn ideal_middle_row(nets: &[usize], gap: &Gap, area: Rect) -> i32 {
    if nets.is_empty() {
        return i32::from(area.y + area.height.saturating_sub(1) / 2);
    }
    nets.iter().map(|net| i32::from(gap[net].left[0])).sum::<i32>() / nets.len() as i32
}

/// A run of adjacent items that shift down together, because they would otherwise overlap.
struct Pool {
    /// The sum of the shift that each item wants, times its weight.
    weighted_sum: i32,
    weight: i32,
    len: usize,
}

impl Pool {
    const fn new(item: ColumnItem, wanted_shift: i32) -> Pool {
        let weight =
            if matches!(item, ColumnItem::PassThrough(_)) { PASS_THROUGH_WEIGHT } else { 1 };
        Pool { weighted_sum: weight * wanted_shift, weight, len: 1 }
    }

    /// Returns the weighted average of the wanted shifts, rounded.
    const fn shift(&self) -> i32 {
        (self.weighted_sum + self.weight / 2) / self.weight
    }

    /// Compares the exact averages, by cross-multiplying.
    const fn shifts_further_than(&self, other: &Pool) -> bool {
        self.weighted_sum * other.weight > other.weighted_sum * self.weight
    }

    const fn absorb(&mut self, other: &Pool) {
        self.weighted_sum += other.weighted_sum;
        self.weight += other.weight;
        self.len += other.len;
    }
}

/// Gives a track to each line that bends in `gap`, from left to right. Returns `None` if two lines
/// would have to overlap.
fn with_tracks(mut gap: Gap) -> Option<Gap> {
    let mut unplaced: Vec<usize> = gap.keys().copied().filter(|net| gap[net].bends()).collect();
    while !unplaced.is_empty() {
        let next = next_to_place(&gap, &unplaced)?;
        // Take the first track to the right of all placed lines that share a row with this one.
        let beside = gap.values().filter(|other| gap[&next].shares_rows_with(other));
        let track = beside.map(|other| other.track).max().unwrap_or(0) + 1;
        gap.get_mut(&next)?.track = track;
        unplaced.retain(|net| *net != next);
    }
    Some(gap)
}

/// Chooses which of the `unplaced` nets goes left of the others, preferring fewer crossings.
fn next_to_place(gap: &Gap, unplaced: &[usize]) -> Option<usize> {
    let others =
        |net: usize| unplaced.iter().filter(move |&&other| other != net).map(|other| &gap[other]);
    // A line must wait while an unplaced line starts in a row in which it ends, or their horizontal
    // parts would overlap in that row.
    let must_wait = |net: &usize| {
        others(*net).any(|other| gap[net].right_rows().any(|row| other.left.contains(&row)))
    };
    let added_crossings = |net: &usize| -> i32 {
        others(*net).map(|other| gap[net].crossings(other) - other.crossings(&gap[net])).sum()
    };
    unplaced.iter().copied().filter(|net| !must_wait(net)).min_by_key(added_crossings)
}

fn track_count(gap: &Gap) -> u16 {
    gap.values().map(|segment| segment.track).max().unwrap_or(0)
}

/// The x position and width of each column of services.
struct Columns {
    left: Vec<u16>,
    widths: Vec<u16>,
    /// The horizontal distance, in cells, between adjacent tracks.
    pitch: u16,
}

impl Columns {
    /// Gives each column the width of its widest node, shares the spare width between the labels
    /// and the columns, and centres the result. Returns `None` if the graph is too wide.
    fn fit(layers: &Layers, nodes: &[Rect], gaps: &[Gap], area: Rect) -> Option<Columns> {
        let count = layers.columns.len();
        let mut widths = vec![0; count];
        for (node, &column) in nodes.iter().zip(&layers.column_of) {
            widths[column] = node.width.max(widths[column]);
        }

        // Leave a blank cell between tracks if there is room.
        let needed = |pitch: u16| -> usize {
            (0..count)
                .map(|column| usize::from(widths[column] + gap_width(gaps, column, pitch)))
                .sum()
        };
        let pitch = [2, 1].into_iter().find(|&pitch| needed(pitch) <= area.width.into())?;
        let spare = area.width - needed(pitch) as u16;

        let mut label_widths = vec![0; count - 1];
        let unused = distribute(spare, &mut label_widths, &mut widths);

        let mut left = vec![area.x + unused / 2];
        for (column, label_width) in label_widths.iter().enumerate() {
            left.push(left[column] + widths[column] + gap_width(gaps, column, pitch) + label_width);
        }
        Some(Columns { left, widths, pitch })
    }

    /// Returns the x coordinate of a track in the gap to the right of `column`. Track 0 is directly
    /// beside the column.
    fn track_x(&self, column: usize, track: u16) -> u16 {
        self.left[column] + self.widths[column] + track * self.pitch
    }
}

/// Returns the minimum width of the gap to the right of `column`. It must hold its tracks, a short
/// horizontal line and an arrowhead.
fn gap_width(gaps: &[Gap], column: usize, pitch: u16) -> u16 {
    let tracks = track_count(&gaps[column + 1]);
    // `gaps` has one more entry than there are columns. The last gap is needed only for self-loops.
    let is_last = column + 2 == gaps.len();
    if is_last && tracks == 0 { 0 } else { (tracks * pitch + 2).max(3) }
}

/// Hands out `spare` cells one at a time, to the labels twice as fast as to the columns. Returns
/// the number left over.
fn distribute(mut spare: u16, label_widths: &mut [u16], column_widths: &mut [u16]) -> u16 {
    for round in 0..LABEL_WIDTH {
        let growing_columns =
            column_widths.iter_mut().filter(|width| round % 2 == 1 && **width < COLUMN_WIDTH);
        for width in label_widths.iter_mut().chain(growing_columns).take(spare.into()) {
            *width += 1;
            spare -= 1;
        }
    }
    spare
}

/// Builds the paths of the edges, once all nodes and tracks have their positions.
struct Router<'a> {
    layers: &'a Layers,
    nodes: &'a [Rect],
    gaps: &'a [Gap],
    columns: &'a Columns,
}

impl Router<'_> {
    /// Follows one branch of a net through each gap, from its left end to its right end.
    fn route(&self, net: usize, Branch { edge, end }: Branch) -> Option<Route> {
        let first_column = self.layers.column_of[self.layers.nets[net].node];
        let last_column = self.layers.column_of[end];
        let first_segment = &self.gaps[first_column + 1][&net];
        let start_x = self.columns.track_x(first_column, 0);
        let mut y = first_segment.left[0];
        let mut path = vec![(start_x, y)];

        if self.layers.is_loop(net) {
            // A self-loop runs out to its track, down one row, and back to the node.
            let turn_x = self.columns.track_x(first_column, first_segment.track);
            path.extend([(turn_x, y), (turn_x, y + 1), (start_x, y + 1)]);
            return Some(Route { edge, net, path, label: Rect::default() });
        }

        for column in first_column..last_column {
            let segment = &self.gaps[column + 1][&net];
            let next_item = if column + 1 == last_column {
                ColumnItem::Node(end)
            } else {
                ColumnItem::PassThrough(net)
            };
            let &(_, next_y) = segment.right.iter().find(|(item, _)| *item == next_item)?;
            let turn_x = self.columns.track_x(column, segment.track);
            path.extend([(turn_x, y), (turn_x, next_y)]);
            y = next_y;
        }
        path.push((self.nodes[end].x - 1, y));
        path.dedup();

        // A call that closes a cycle goes from right to left.
        let (caller, _) = self.layers.edges[edge];
        if caller == end {
            path.reverse();
        }
        Some(Route { edge, net, path, label: self.label_area(end, y) })
    }

    /// Returns the area between the last track and the node `end`, for an edge that meets it in row
    /// `y`.
    fn label_area(&self, end: usize, y: u16) -> Rect {
        let node = self.nodes[end];
        let column = self.layers.column_of[end];
        let x = self.columns.track_x(column - 1, track_count(&self.gaps[column])) + 1;
        let width = node.x - 1 - x;
        let is_only_edge = self.layers.entering(ColumnItem::Node(end)).len() == 1;
        if is_only_edge { Rect { x, width, ..node } } else { Rect { x, y, width, height: 1 } }
    }
}
