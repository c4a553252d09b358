//! Orders the vertical lines in the gap between two columns of the service graph.
//!
//! The edges from one caller form one branching line, a *net*. A net that changes rows in a gap
//! does so on a vertical *track*. Nets that share a row need different tracks:
//!
//! ```text
//!       1 2
//! web ────╮
//! app ──╮ ╰──► api     web on track 2 and app on track 1 do not cross
//!       ╰────► auth
//! ```

use std::ops::RangeInclusive;

use faultlab_sim::collections::SmallMap;

use super::assign_columns::ColumnItem;

/// The part of one caller's branching line that lies in the gap between two adjacent columns.
#[derive(Clone, Debug, Default)]
pub(super) struct Segment {
    /// The screen rows of this segment's left ends, where it leaves a column of services.
    pub left: Vec<u16>,
    /// The points at which this line segment ends in the next column to the right, as (item in that
    /// column, screen row).
    pub right: Vec<(ColumnItem, u16)>,
    /// The position of this segment's vertical part in the gap between two columns, counted from 1
    /// at the left. It is 0 if the segment is purely horizontal.
    pub track: u16,
}

/// The line segments in the gap between two columns, keyed by index into `Layers::nets`.
pub(super) type Gap = SmallMap<usize, Segment>;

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
        let incoming = other.left.iter().filter(|row| self.span().contains(*row)).count();
        (outgoing + incoming) as i32
    }
}

/// Gives a track to each line that bends in `gap`, from left to right. Returns `None` if two lines
/// would have to overlap.
pub(super) fn with_tracks(mut gap: Gap) -> Option<Gap> {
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

pub(super) fn track_count(gap: &Gap) -> u16 {
    gap.values().map(|segment| segment.track).max().unwrap_or(0)
}
