//! Positions the nodes of a layered graph on the character grid, and routes its edges.
//!
//! The edges from one caller are drawn as one branching line, called a *net*. Different nets never
//! share a cell, except to cross, and every edge ends in a row of its own:
//!
//! ```text
//! web ──┬──► api      one net with two branches
//!       ╰──► auth
//! ```
//!
//! The rows are chosen first, one column at a time from the left. The x positions come last,
//! because the gap between two columns must be wide enough for its *tracks*, the vertical parts of
//! the nets.

use ratatui::layout::{Rect, Size};

use super::assign_columns::{Branch, ColumnItem, Layers};
use super::stacking;
use super::tracks::{Gap, track_count, with_tracks};

/// Maximum width to which a column of services grows if there is spare room.
const COLUMN_WIDTH: u16 = 21;
/// Maximum width that is added to a gap for the labels of its edges.
const LABEL_WIDTH: u16 = 23;
/// Maximum number of blank rows between the services or lines stacked in one column.
const SPACING_MAX: u16 = 2;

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

/// Chooses the *port* of each of `nets`: the screen row at which it meets a node. The rows are
/// consecutive and centred on the node. Yields (net, row).
fn ports(nets: &[usize], top: u16, height: u16) -> impl Iterator<Item = (usize, u16)> {
    let first = top + (height - nets.len() as u16) / 2;
    nets.iter().copied().zip(first..)
}

/// The items of one column, from top to bottom. Besides its nodes, a column has a *pass-through*
/// row for each net that crosses it on the way to a later column.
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
                if let Some(tops) =
                    stacking::top_rows(self.items, &self.heights, &wanted, spacing, area)
                    && let Some(left_gap) = self.connect(gap.clone(), &entering, &tops)
                {
                    return Some(ArrangedColumn { tops, left_gap });
                }
            }
        }
        None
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
