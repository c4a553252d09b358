//! Places cards in the columns and rows that a lesson has chosen for them.

use ratatui::layout::{Rect, Size};

/// The columns between neighbours: the least, what most labels need, and the most.
const GAP_MIN: u16 = 2;
const GAP_USUAL: u16 = 32;
const GAP_MAX: u16 = 48;
/// The most rows between the top row of cards and the bottom one.
const BAND_MAX: u16 = 14;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Seat {
    pub column: u16,
    pub row: u16,
    /// The usual width of its card. A wider card grows around its middle, and moves no other.
    pub width: u16,
}

/// Returns the distance from the middle of the first column to that of the last, at which
/// neighbours in a row are at least `gap` apart.
fn span_for(seats: &[Seat], columns: u16, gap: u16) -> u16 {
    let pairs = || seats.iter().flat_map(|one| seats.iter().map(move |other| (one, other)));
    let span = |(one, other): (&Seat, &Seat)| {
        let apart = other.column.checked_sub(one.column).filter(|it| *it > 0)?;
        Some((gap + one.width.midpoint(other.width)).saturating_mul(columns) / apart)
    };
    let in_row = pairs().filter(|(one, other)| one.row == other.row).filter_map(span).max();
    in_row.or_else(|| pairs().filter_map(span).max()).unwrap_or(0)
}

/// Spreads the cards over the area, from its top. Rows and columns may overlap, as long as no two
/// cards do.
pub(super) fn spread(area: Rect, sizes: &[Size], seats: &[Seat]) -> Option<Vec<Rect>> {
    let (columns, rows) =
        seats.iter().map(|it| it.column).max().zip(seats.iter().map(|it| it.row).max())?;
    let width_of = |column| seats.iter().filter(|it| it.column == column).map(|it| it.width).max();
    let [first, last] = [0, columns].map(|it| width_of(it).unwrap_or(0));
    let most = area.width.checked_sub(first.midpoint(last))?;
    // Only what the labels do not need goes to the margins.
    let span = (most.saturating_sub(area.width / 8).max(span_for(seats, columns, GAP_USUAL)))
        .min(span_for(seats, columns, GAP_MAX))
        .min(most);
    let left = area.x + (most - span).midpoint(first);

    let tallest = sizes.iter().map(|it| it.height).max()?;
    let travel = area.height.checked_sub(tallest)?.min(tallest + BAND_MAX);
    let mut placed: Vec<Rect> = Vec::new();
    for (size, seat) in sizes.iter().zip(seats) {
        let share = |whole: u16, part: u16, of: u16| {
            (u32::from(whole) * u32::from(part) / u32::from(of.max(1))) as u16
        };
        let middle = left + share(span, seat.column, columns);
        let x = middle.saturating_sub(size.width / 2).min(area.right().checked_sub(size.width)?);
        let y = area.y + share(travel, seat.row, rows) + (tallest - size.height) / 2;
        let at = Rect::new(x.max(area.x), y, size.width, size.height);
        let around = Rect { x: at.x.saturating_sub(GAP_MIN), width: at.width + 2 * GAP_MIN, ..at };
        if size.width > area.width || placed.iter().any(|it| it.intersects(around)) {
            return None;
        }
        placed.push(at);
    }
    Some(placed)
}
