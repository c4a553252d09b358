//! Places *cards*, the boxes that show nodes, in the columns and rows that a lesson has chosen.
//!
//! The columns are evenly spaced over the *span*, which runs from the middle of the first column to
//! the middle of the last. Messages and their labels are drawn in the gaps.
//!
//! ```text
//! margin [ card ]  gap  [ card ]  gap  [ card ] margin
//!            <------------ span ----------->
//! ```

use ratatui::layout::{Rect, Size};

/// The columns between neighbours: the least, what most labels need, and the most.
const GAP_MIN: u16 = 2;
const GAP_USUAL: u16 = 32;
const GAP_MAX: u16 = 48;
/// The most rows between the top row of cards and the bottom one.
const BAND_MAX: u16 = 14;

/// The place of a card on the grid.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Seat {
    pub column: u16,
    pub row: u16,
    /// The usual width of its card. A wider card grows around its middle, and moves no other.
    pub width: u16,
}

/// Spreads the cards over the area, from its top. Rows and columns may overlap, as long as no two
/// cards do. Returns `None` if the cards do not fit.
pub(super) fn spread(area: Rect, sizes: &[Size], seats: &[Seat]) -> Option<Vec<Rect>> {
    let last_column = seats.iter().map(|seat| seat.column).max()?;
    let last_row = seats.iter().map(|seat| seat.row).max()?;

    // At its widest, the span leaves only half of the first and of the last column outside it.
    let first_width = column_width(seats, 0);
    let span_max =
        area.width.checked_sub(first_width.midpoint(column_width(seats, last_column)))?;
    // Give an eighth of the width to the margins, unless that makes the gaps narrower than
    // `GAP_USUAL`. Limit the narrowest gap to `GAP_MAX`.
    let span = span_max
        .saturating_sub(area.width / 8)
        .max(span_for_gap(seats, last_column, GAP_USUAL))
        .min(span_for_gap(seats, last_column, GAP_MAX))
        .min(span_max);
    // Centre the grid: skip half of the unused width, and half of the first column.
    let first_middle = area.x + (span_max - span).midpoint(first_width);

    let tallest = sizes.iter().map(|size| size.height).max()?;
    // The last row goes at the bottom of the area, but at most `BAND_MAX` rows below the first.
    let last_row_offset = area.height.checked_sub(tallest)?.min(tallest + BAND_MAX);

    let mut frames: Vec<Rect> = Vec::new();
    for (size, seat) in sizes.iter().zip(seats) {
        let middle = first_middle + fraction(span, seat.column, last_column);
        let x_max = area.right().checked_sub(size.width)?;
        let x = middle.saturating_sub(size.width / 2).min(x_max).max(area.x);
        let row_top = area.y + fraction(last_row_offset, seat.row, last_row);
        let frame = Rect::new(x, row_top + (tallest - size.height) / 2, size.width, size.height);

        let with_gaps =
            Rect { x: frame.x.saturating_sub(GAP_MIN), width: frame.width + 2 * GAP_MIN, ..frame };
        if size.width > area.width || frames.iter().any(|other| other.intersects(with_gaps)) {
            return None;
        }
        frames.push(frame);
    }
    Some(frames)
}

fn column_width(seats: &[Seat], column: u16) -> u16 {
    seats.iter().filter(|seat| seat.column == column).map(|seat| seat.width).max().unwrap_or(0)
}

/// Returns the span at which the cards of each row are at least `gap` apart. If no row has two
/// cards, all cards count as being in one row.
fn span_for_gap(seats: &[Seat], last_column: u16, gap: u16) -> u16 {
    let mut within_rows = None;
    let mut overall = 0;
    for left in seats {
        for right in seats.iter().filter(|right| right.column > left.column) {
            // Scale the distance between these two middles up to the whole number of columns.
            let distance = gap + left.width.midpoint(right.width);
            let span = distance.saturating_mul(last_column) / (right.column - left.column);
            overall = overall.max(span);
            if left.row == right.row {
                within_rows = within_rows.max(Some(span));
            }
        }
    }
    within_rows.unwrap_or(overall)
}

/// Returns `whole * numerator / denominator`. A denominator of 0 counts as 1.
fn fraction(whole: u16, numerator: u16, denominator: u16) -> u16 {
    (u32::from(whole) * u32::from(numerator) / u32::from(denominator.max(1))) as u16
}
