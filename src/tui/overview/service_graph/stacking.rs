//! Stacks the items of one column of the service graph, in order and without overlap.
//!
//! Each item has a row that it wants. Items that would overlap there move apart. For example, if
//! two adjacent nodes of height 2 both want row 10, they get rows 9 and 11. This is isotonic
//! regression, solved with the pool-adjacent-violators algorithm.

use ratatui::layout::Rect;

use super::assign_columns::ColumnItem;

/// How many times more strongly than a node a line that passes through a column keeps its row.
/// Moving the line would add two bends to it, so the nodes move instead.
const PASS_THROUGH_WEIGHT: i32 = 16;

/// Returns the top row of each item, at least `spacing` rows apart and as near as possible to its
/// row in `wanted`. Returns `None` if the items do not fit in `area`.
pub(super) fn top_rows(
    items: &[ColumnItem],
    heights: &[u16],
    wanted: &[i32],
    spacing: u16,
    area: Rect,
) -> Option<Vec<u16>> {
    // Pack the items at the top of the area. What remains is to choose how far down each
    // shifts.
    let mut packed_tops = Vec::new();
    let mut used = 0;
    for height in heights {
        packed_tops.push(area.y + used);
        used += height + spacing;
    }
    // `used` includes a spacing after the last item, which may lie outside the area.
    let max_shift = (area.height + spacing).checked_sub(used)?;

    // If an item wants to shift less than the one above it, they would overlap. Merge them into
    // one pool, which shifts by their average.
    let mut pools: Vec<Pool> = Vec::new();
    for ((&item, wanted_top), &packed_top) in items.iter().zip(wanted).zip(&packed_tops) {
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
