//! Places *cards*, the boxes that show nodes, on a ring or in plain rows.
//!
//! A ring has a row at the top, a row at the bottom, and a *seat* at each side. The cards go round
//! it clockwise from the left, so a line between two of them seldom meets a third. *Outsiders*,
//! such as clients, come first and share the left seat:
//!
//! ```text
//!           n1    n2
//! clients             n3
//!           n5    n4
//! ```

use ratatui::layout::{Rect, Size};

use super::{Card, Seating};

/// The columns between two cards of a ring.
const GAP_MIN: u16 = 1;
const GAP_PREFERRED: u16 = 6;
/// The most columns between two cards in a plain row.
const ROW_GAP_MAX: u16 = 28;
/// How far the first card of a row is from the side, as a share of the distance between two cards.
const INSET: f32 = 0.6;

/// Places cards of these sizes on a ring, if they fit. The first `outsiders` share the left seat.
pub(super) fn around(area: Rect, sizes: &[Size], outsiders: usize) -> Option<Vec<Rect>> {
    if outsiders == 2
        && let Some(frames) = with_outsider_on_right(area, sizes)
    {
        return Some(frames);
    }
    Ring::new(sizes, outsiders).place(area)
}

/// Gives the second of two outsiders the right seat, if that is free. It then moves no other card.
fn with_outsider_on_right(area: Rect, sizes: &[Size]) -> Option<Vec<Rect>> {
    // Without the second outsider, an odd number of cards remains: one for the left seat, and
    // equally many for the top and the bottom.
    let is_right_seat_free = sizes.len() > 2 && sizes.len().is_multiple_of(2);
    if !is_right_seat_free {
        return None;
    }

    let mut other_sizes = sizes.to_vec();
    let size = other_sizes.remove(1);
    let mut frames = Ring::new(&other_sizes, 1).place(area)?;

    let x = area.right().saturating_sub(size.width);
    let y = area.y + area.height.saturating_sub(size.height).div_ceil(2);
    let frame = frame_at(x, y, size);
    if frame.intersection(area) != frame || frames.iter().any(|other| other.intersects(frame)) {
        return None;
    }
    frames.insert(1, frame);
    Some(frames)
}

/// The sizes of the cards in each part of a ring, in clockwise order.
struct Ring<'a> {
    left: &'a [Size],
    top: &'a [Size],
    /// At most one card.
    right: &'a [Size],
    /// As many cards as `top`.
    bottom: &'a [Size],
}

impl<'a> Ring<'a> {
    fn new(sizes: &'a [Size], outsiders: usize) -> Ring<'a> {
        // Without outsiders, the first node takes the left seat. The exception is four nodes, which
        // look better as a square. The other cards are split evenly between the top and the bottom,
        // and an odd one takes the right seat.
        let on_left = if outsiders == 0 && sizes.len() != 4 { 1 } else { outsiders };
        let (left, others) = sizes.split_at(on_left.min(sizes.len()));
        let (top, after_top) = others.split_at(others.len() / 2);
        let (right, bottom) = after_top.split_at(others.len() % 2);
        Ring { left, top, right, bottom }
    }

    /// Returns the frame of each card, if they fit.
    fn place(&self, area: Rect) -> Option<Vec<Rect>> {
        let Ring { left, top, right, bottom } = *self;
        let rows_between = area.height.checked_sub(max_height(top) + max_height(bottom))?;
        let sides_fit = total_height(left).max(total_height(right)) <= area.height
            && max_width(left) + max_width(right) + GAP_MIN <= area.width;
        let rows_touch = !top.is_empty() && rows_between == 0;
        if !sides_fit || rows_touch {
            return None;
        }

        let slot_width = max_width(top).max(max_width(bottom));
        let sides = [Side::new(left, rows_between), Side::new(right, rows_between)];
        let offsets = slot_offsets(area.width, top.len() as u16, slot_width, sides)?;
        let centred_x = |offset: u16, size: Size| area.x + offset + (slot_width - size.width) / 2;
        let centred_y = |height: u16| area.y + (area.height - height) / 2;

        let mut frames = Vec::new();
        let mut y = centred_y(total_height(left));
        for &size in left {
            frames.push(frame_at(area.x, y, size));
            y += size.height;
        }
        for (&size, &offset) in top.iter().zip(&offsets) {
            frames.push(frame_at(centred_x(offset, size), area.y, size));
        }
        for &size in right {
            frames.push(frame_at(area.right() - size.width, centred_y(size.height), size));
        }
        for (&size, &offset) in bottom.iter().zip(offsets.iter().rev()) {
            frames.push(frame_at(centred_x(offset, size), area.bottom() - size.height, size));
        }
        Some(frames)
    }
}

/// The room that the top and bottom rows leave for the left or the right seat.
#[derive(Clone, Copy)]
struct Side {
    /// The columns that they must leave free.
    reserved: u16,
    /// The distance that they would ideally keep, as a share of the distance between two cards.
    inset: f32,
}

impl Side {
    fn new(cards: &[Size], rows_between: u16) -> Side {
        if cards.is_empty() {
            return Side { reserved: 0, inset: 0.0 };
        }
        // A seat that fits between the rows, with a row to spare, may share their columns.
        let reserved = if total_height(cards) < rows_between { 0 } else { max_width(cards) + 1 };
        Side { reserved, inset: INSET }
    }

    /// Returns how many columns this side wants in addition to `reserved`. Its ideal margin is
    /// `inset` times the distance between two cards, which is `columns / shares`.
    fn wanted(self, columns: u16, shares: f32) -> u16 {
        let ideal = f32::from(columns) * self.inset / shares;
        (ideal as u16).saturating_sub(self.reserved)
    }
}

/// Spreads `count` slots for the cards of the top or bottom row over `room` columns. Returns the
/// offset of each, if they fit.
///
/// ```text
/// <left margin>[slot]  gap  [slot]  gap  [slot]<right margin>
///              <--------- span --------->
/// ```
fn slot_offsets(
    room: u16,
    count: u16,
    slot_width: u16,
    [left, right]: [Side; 2],
) -> Option<Vec<u16>> {
    if count == 0 {
        return Some(Vec::new());
    }
    let gaps = count - 1;
    let free =
        room.checked_sub(count * slot_width + gaps * GAP_MIN + left.reserved + right.reserved)?;

    // Ideally, each step from one slot to the next gets one share of the width, and each side with
    // a seat gets `INSET` of a share. The `max` avoids a division by zero.
    let shares = (f32::from(gaps) + left.inset + right.inset).max(INSET);
    let left_wanted = left.wanted(room - slot_width, shares);
    let right_wanted = right.wanted(room - slot_width, shares);

    // The gaps between the cards come first, because messages need them. The sides share what is
    // left, in proportion to what they want.
    let total_wanted = (left_wanted + right_wanted).max(1);
    let spare = free.saturating_sub(gaps * (GAP_PREFERRED - GAP_MIN)).min(total_wanted);
    let granted =
        |wanted: u16| (u32::from(wanted) * u32::from(spare) / u32::from(total_wanted)) as u16;
    let left_margin = left.reserved + granted(left_wanted);
    let right_margin = right.reserved + granted(right_wanted);

    let span = room - left_margin - right_margin - slot_width;
    Some((0..count).map(|index| left_margin + span * index / gaps.max(1)).collect())
}

/// Places the cards from left to right, and begins a new row when one is full.
pub(super) fn in_rows(area: Rect, sizes: &[Size]) -> Vec<Rect> {
    let mut frames = Vec::new();
    let mut unplaced = sizes;
    let mut y = area.y;
    while !unplaced.is_empty() {
        let (row, later_rows) = unplaced.split_at(count_fitting(unplaced, area.width));
        let free = area.width.saturating_sub(total_width(row));
        let gaps = row.len() as u16 - 1;
        let gap = (free / gaps.max(1)).min(ROW_GAP_MAX);

        let mut x = area.x + (free - gap * gaps) / 2;
        for &size in row {
            frames.push(frame_at(x, y, size));
            x += size.width + gap;
        }
        y += max_height(row);
        unplaced = later_rows;
    }
    frames
}

/// Returns how many of the first cards fit in one row, a column apart. It is at least 1.
fn count_fitting(sizes: &[Size], room: u16) -> usize {
    (1..=sizes.len())
        .take_while(|&count| total_width(&sizes[..count]) + count as u16 - 1 <= room)
        .last()
        .unwrap_or(1)
}

/// Returns each card's frame. A card with more lines than its seat holds grows down or else up, as
/// far as that leaves a blank row to every other card.
pub(super) fn grown(seating: &Seating, cards: &[Card]) -> Vec<Rect> {
    let mut frames = seating.seats.clone();
    for (index, card) in cards.iter().enumerate() {
        while frames[index].height < card.full_height()
            && let Some(taller) = one_row_taller(&frames, index, seating.area)
        {
            frames[index] = taller;
        }
    }
    frames
}

fn one_row_taller(frames: &[Rect], index: usize, area: Rect) -> Option<Rect> {
    let frame = frames[index];
    let down = Rect { height: frame.height + 1, ..frame };
    let up = Rect { y: frame.y.saturating_sub(1), ..down };
    for taller in [down, up] {
        // The row beyond the new one must be free of cards too.
        let blank_y = if taller.y < frame.y { taller.y.saturating_sub(1) } else { taller.bottom() };
        let needed = Rect { y: blank_y, height: 1, ..frame }.union(taller);
        let is_blocked =
            (0..frames.len()).any(|other| other != index && frames[other].intersects(needed));
        if taller.intersection(area) == taller && !is_blocked {
            return Some(taller);
        }
    }
    None
}

const fn frame_at(x: u16, y: u16, size: Size) -> Rect {
    Rect::new(x, y, size.width, size.height)
}

fn max_width(sizes: &[Size]) -> u16 {
    sizes.iter().map(|size| size.width).max().unwrap_or(0)
}

fn max_height(sizes: &[Size]) -> u16 {
    sizes.iter().map(|size| size.height).max().unwrap_or(0)
}

fn total_width(sizes: &[Size]) -> u16 {
    sizes.iter().map(|size| size.width).sum()
}

fn total_height(sizes: &[Size]) -> u16 {
    sizes.iter().map(|size| size.height).sum()
}
