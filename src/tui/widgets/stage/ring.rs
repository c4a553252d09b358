//! The places of the cards.
//!
//! A ring has a row at the top, a row at the bottom, and a seat at each side. The cards go round it
//! clockwise from the left, so a line between two of them seldom meets a third.

use ratatui::layout::{Rect, Size};

use super::{Card, Seating};

/// The least and the preferred number of columns between two cards.
const GAP: (u16, u16) = (1, 6);
/// The most columns between two cards in a row.
const ROW_GAP_MAX: u16 = 28;
/// How far the first card of a row is from the side, as a share of the distance between two cards.
const INSET: f32 = 0.6;

/// Places cards of these sizes, of which the first `outsiders` share the left seat.
pub(super) fn around(area: Rect, sizes: &[Size], outsiders: usize) -> Option<Vec<Rect>> {
    // The last of two outsiders takes the right seat if that is free, and so moves no other card.
    if outsiders == 2 && sizes.len() > 2 && sizes.len().is_multiple_of(2) {
        let Size { width, height } = sizes[1];
        let (x, y) = (
            area.right().saturating_sub(width),
            area.y + area.height.saturating_sub(height).div_ceil(2),
        );
        let seat = Rect::new(x, y, width, height);
        let seats = around(area, &[&sizes[..1], &sizes[2..]].concat(), 1);
        let is_free = |seats: &Vec<Rect>| {
            seat.intersection(area) == seat && !seats.iter().any(|it| it.intersects(seat))
        };
        if let Some(mut seats) = seats.filter(is_free) {
            seats.insert(1, seat);
            return Some(seats);
        }
    }
    // Without outsiders, only four cards look better as a square than with one on the left.
    let on_left = if outsiders == 0 && sizes.len() != 4 { 1 } else { outsiders };
    let (left, members) = sizes.split_at(on_left.min(sizes.len()));
    let per_row = members.len() / 2;
    let (top, rest) = members.split_at(per_row);
    let (right, bottom) = rest.split_at(members.len() % 2);
    let tallest = |row: &[Size]| row.iter().map(|it| it.height).max().unwrap_or(0);
    let band = area.height.checked_sub(tallest(top) + tallest(bottom))?;
    let widths = |seat: &[Size]| seat.iter().map(|it| it.width).max().unwrap_or(0);
    let height = |seat: &[Size]| seat.iter().map(|it| it.height).sum::<u16>();
    if height(left).max(height(right)) > area.height
        || widths(left) + widths(right) + GAP.0 > area.width
        || per_row > 0 && band == 0
    {
        return None;
    }
    // A side seat that fits between the rows, with a row to spare, may overlap them.
    let least = |seat: &[Size]| {
        if seat.is_empty() || height(seat) < band { 0 } else { widths(seat) + 1 }
    };
    let width = widths(top).max(widths(bottom));
    let sides = [left, right].map(|seat| (!seat.is_empty(), least(seat)));
    let columns = columns(area.width, (per_row as u16, width), sides)?;
    let column = |index: usize, size: Size| area.x + columns[index] + (width - size.width) / 2;
    let middle = |height: u16| area.y + (area.height - height) / 2;

    let mut seats = Vec::new();
    let mut y = middle(height(left));
    for size in left {
        seats.push(Rect::new(area.x, y, size.width, size.height));
        y += size.height;
    }
    for (index, size) in top.iter().enumerate() {
        seats.push(Rect::new(column(index, *size), area.y, size.width, size.height));
    }
    for size in right {
        let x = area.right() - size.width;
        seats.push(Rect::new(x, middle(size.height), size.width, size.height));
    }
    for (index, size) in (0..per_row).rev().zip(bottom) {
        let y = area.bottom() - size.height;
        seats.push(Rect::new(column(index, *size), y, size.width, size.height));
    }
    Some(seats)
}

/// Returns the offset of each of `count` cards in a row. Each of the `sides` says whether its seat
/// is taken, and how many columns the row must leave free there.
fn columns(room: u16, (count, width): (u16, u16), sides: [(bool, u16); 2]) -> Option<Vec<u16>> {
    if count == 0 {
        return Some(Vec::new());
    }
    let gaps = count - 1;
    let free = room.checked_sub(count * width + gaps * GAP.0 + sides[0].1 + sides[1].1)?;
    let shares = sides.map(|(is_taken, _)| if is_taken { INSET } else { 0.0 });
    let whole = (f32::from(gaps) + shares[0] + shares[1]).max(INSET);
    let wanted = |side: usize| {
        let ideal = f32::from(room - width) * shares[side] / whole;
        (ideal as u16).saturating_sub(sides[side].1)
    };
    // The gaps between the cards come first, because messages need them.
    let spare = free.saturating_sub(gaps * (GAP.1 - GAP.0));
    let total = (wanted(0) + wanted(1)).max(1);
    let inset = |side: usize| {
        let share = u32::from(wanted(side)) * u32::from(spare.min(total)) / u32::from(total);
        sides[side].1 + share as u16
    };
    let span = room - inset(0) - inset(1) - width;
    Some((0..count).map(|index| inset(0) + span * index / gaps.max(1)).collect())
}

/// Places the cards from left to right, and begins a new row when one is full.
pub(super) fn in_rows(area: Rect, sizes: &[Size]) -> Vec<Rect> {
    let (mut seats, mut rest, mut y) = (Vec::new(), sizes, area.y);
    while !rest.is_empty() {
        let width = |count: usize| rest[..count].iter().map(|it| it.width).sum::<u16>();
        let fits = |count: &usize| width(*count) + *count as u16 - 1 <= area.width;
        let count = (1..=rest.len()).take_while(fits).last().unwrap_or(1);
        let (free, gaps) = (area.width.saturating_sub(width(count)), count as u16 - 1);
        let gap = (free / gaps.max(1)).min(ROW_GAP_MAX);
        let mut x = area.x + (free - gap * gaps) / 2;
        for size in &rest[..count] {
            seats.push(Rect::new(x, y, size.width, size.height));
            x += size.width + gap;
        }
        y += rest[..count].iter().map(|it| it.height).max().unwrap_or(0);
        rest = &rest[count..];
    }
    seats
}

/// Returns each card's frame. A card with more to say than its seat holds grows towards the middle,
/// as far as that leaves a blank row to every other card.
pub(super) fn grown(seating: &Seating, cards: &[Card]) -> Vec<Rect> {
    let (area, mut frames) = (seating.area, seating.seats.clone());
    for (index, card) in cards.iter().enumerate() {
        while frames[index].height < card.full_height() {
            let at = frames[index];
            let down = Rect { height: at.height + 1, ..at };
            let up = Rect { y: at.y.saturating_sub(1), ..down };
            let is_free = |grown: &Rect| {
                let beyond =
                    if grown.y < at.y { grown.y.saturating_sub(1) } else { grown.bottom() };
                let new = Rect { y: beyond, height: 1, ..at }.union(*grown);
                let mut others = frames.iter().enumerate().filter(|(other, _)| *other != index);
                grown.intersection(area) == *grown && others.all(|(_, it)| !it.intersects(new))
            };
            let Some(grown) = [down, up].into_iter().find(is_free) else { break };
            frames[index] = grown;
        }
    }
    frames
}
