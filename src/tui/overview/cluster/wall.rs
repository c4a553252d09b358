//! A partition as a wall that winds between the node boxes, so that no box has to move.

use std::collections::BTreeSet;

use ratatui::layout::{Position, Rect};

use super::layout::ClusterLayout;
use super::partition_diagram::Partition;
use crate::sim::Address;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The glyph for each set of neighbouring cells: 1 is left, 2 right, 4 above and 8 below.
const SOLID: &str = "━━━━┃┛┗┻┃┓┏┳┃┫┣╋";
const LEAKY: &str = "╌╌╌╌┊┘└┴┊┐┌┬┊┤├┼";

#[derive(Debug, Default)]
pub(super) struct Wall {
    pub cells: BTreeSet<Position>,
    /// Whether no message passes.
    pub is_solid: bool,
}

pub(super) fn draw(partition: &Partition, plan: &ClusterLayout, canvas: &mut Canvas<'_>) -> Wall {
    let middle = plan.message_rows.start.midpoint(plan.message_rows.end - 1);
    let cells = cells(partition, plan, middle, canvas.area);
    let leak = partition.leak();
    let has = |x, y| cells.contains(&Position::new(x, y));
    for &Position { x, y } in &cells {
        let around =
            [has(x, y + 1), has(x, y.wrapping_sub(1)), has(x + 1, y), has(x.wrapping_sub(1), y)];
        let index = around.into_iter().fold(0, |bits, it| bits * 2 + usize::from(it));
        let glyph = if leak.is_some() { LEAKY } else { SOLID }.chars().nth(index);
        canvas.glyph(x, y, glyph.unwrap_or(' '), StyleRole::Active);
    }
    let level = cells.iter().find(|at| (0..12).all(|step| has(at.x + step, at.y)));
    if let Some((leak, at)) = leak.zip(level) {
        canvas.put(at.x + 2, at.y, &format!(" {leak} "), StyleRole::Active);
    }
    Wall { cells, is_solid: leak.is_none() }
}

/// Lists the cells between neighbouring boxes that are on different sides.
fn cells(
    partition: &Partition,
    plan: &ClusterLayout,
    middle: u16,
    area: Rect,
) -> BTreeSet<Position> {
    let columns: BTreeSet<u16> = plan.boxes.iter().map(|at| at.x).collect();
    let (columns, width) = (Vec::from_iter(columns), plan.boxes[0].width);
    // An empty place belongs to the largest side.
    let side = |x: u16, is_upper: bool| {
        let node = plan.boxes.iter().position(|at| at.x == x && (at.y < middle) == is_upper)?;
        partition.enclosure(Address::Node(node as u16 + 1))
    };
    let (mut cells, mut left) = (BTreeSet::new(), columns[0]);
    for (index, &x) in columns.iter().enumerate() {
        let next = columns.get(index + 1).copied();
        let right = next.map_or(x + width - 1, |next| (x + width).midpoint(next - 1));
        if side(x, true) != side(x, false) {
            cells.extend((left..=right).map(|x| Position::new(x, middle)));
        }
        for (is_upper, rows) in [(true, area.y..middle + 1), (false, middle..area.bottom())] {
            if next.is_some_and(|next| side(x, is_upper) != side(next, is_upper)) {
                cells.extend(rows.map(|y| Position::new(right, y)));
            }
        }
        left = right;
    }
    cells
}
