//! Places the label of a message on the *stage*, the picture of a cluster. A moving message is a
//! *mark*, such as `●`, and its label goes next to that. A still message is a whole arrow, and its
//! label goes on or beside the arrow.
//!
//! A `Trip` is a message with its path, which is a list of Braille dots. The `Ground` says what
//! each cell is used for. Each possible place on an arrow has a cost for what it would hide, and
//! the cheapest is used.

use ratatui::layout::{Position, Rect};
use unicode_width::UnicodeWidthStr;

use super::ground::{Ground, Layer};
use super::traffic::Trip;
use crate::tui::widgets::canvas::Canvas;

/// The points along an arrow that are tried for its label, as fractions of its length. The middle
/// is best, so each point costs 1 more than the one before it.
const ANCHORS: [f32; 7] = [0.5, 0.62, 0.38, 0.74, 0.26, 0.86, 0.14];
/// The number of places along its way at which a moving label's sides are compared.
const SAMPLES: usize = 6;
/// On a grid, a label may hide most of its arrow if this many cells stay visible.
const VISIBLE_ARROW_MIN: usize = 6;

/// The cost of being beside the arrow, and not on it.
const BESIDE_COST: usize = 8;
/// The cost of using the next shorter wording.
const SHORTER_COST: usize = 20;
/// The cost of each covered cell of another line.
const OTHER_LINE_COST: usize = 6;
/// The cost of hiding the start of the label's own arrow, or most of it.
const HIDES_ARROW_COST: usize = 14;
/// The cost of being close to other text.
const CROWDED_COST: usize = 5;

/// A place for a label, and its cost.
#[derive(Clone, Copy)]
struct Candidate {
    place: Rect,
    cost: usize,
}

/// Draws the longest of a message's labels that has a good place. Returns whether any had one.
pub(super) fn draw(trip: &Trip<'_>, ground: &mut Ground, canvas: &mut Canvas<'_>) -> bool {
    let mut best = None;
    let mut lowest_cost = usize::MAX;
    for (rank, label) in trip.packet.labels.iter().enumerate() {
        let wording_cost = rank * SHORTER_COST;
        if wording_cost >= lowest_cost {
            break;
        }

        let width = width(label, canvas);
        let candidate = if trip.packet.is_whole {
            on_arrow(trip, width, ground)
        } else {
            beside_mark(trip, width, ground).map(|place| Candidate { place, cost: 0 })
        };
        if let Some(Candidate { place, cost }) = candidate
            && wording_cost + cost < lowest_cost
        {
            lowest_cost = wording_cost + cost;
            best = Some((label, place));
        }
    }

    let Some((label, place)) = best else { return false };
    put(trip, label, place, ground, canvas);
    true
}

/// Labels an arrow although another arrow already shows the same text. The label is optional, so it
/// is drawn only if there is a good place on the arrow itself.
pub(super) fn repeat(trip: &Trip<'_>, ground: &mut Ground, canvas: &mut Canvas<'_>) {
    let is_horizontal = trip.path.cell(0).y == trip.path.cell(trip.end).y;
    let cost_max = if is_horizontal {
        // A label next to a horizontal arrow is as clear as one on it, so also accept a place
        // beside one of the first three `ANCHORS`.
        BESIDE_COST + 2
    } else {
        // Rule out every place beside the arrow.
        BESIDE_COST - 1
    };
    for label in &trip.packet.labels {
        if let Some(candidate) = on_arrow(trip, width(label, canvas), ground)
            && candidate.cost <= cost_max
        {
            put(trip, label, candidate.place, ground, canvas);
            return;
        }
    }
}

/// Where a label is, seen from a point on its path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Side {
    Right,
    Left,
    Above,
    Below,
    /// On the line itself.
    Over,
}

impl Side {
    /// Returns the place of a label on this side of the path's dot `index`.
    fn place(self, trip: &Trip<'_>, index: usize, width: u16) -> Option<Rect> {
        let Position { x, y } = trip.path.cell(index);
        let (left, top) = match self {
            Side::Right => (x + 2, y),
            Side::Left => (x.checked_sub(width + 1)?, y),
            Side::Above => (x.checked_sub(slide(trip, index, width))?, y.checked_sub(1)?),
            Side::Below => (x.checked_sub(slide(trip, index, width))?, y + 1),
            Side::Over => (x.checked_sub(width / 2)?, y),
        };
        Some(Rect::new(left, top, width, 1))
    }
}

/// Returns how far to the left of a dot a label above or below it begins. The label slides as the
/// mark moves, so that it stays between the two cards.
fn slide(trip: &Trip<'_>, index: usize, width: u16) -> u16 {
    let travelled = index as f32 / trip.path.dots.len() as f32;
    let (dx, _) = trip.path.heading(index);
    let share_from_left = if dx < 0 { 1.0 - travelled } else { travelled };
    (f32::from(width - 1) * share_from_left).round() as u16
}

/// Finds a place beside a moving mark. The side that is clear of cards for most of the way comes
/// first, so that the label seldom changes sides.
fn beside_mark(trip: &Trip<'_>, width: u16, ground: &Ground) -> Option<Rect> {
    let (dx, dy) = trip.path.heading(trip.end / 2);
    // Prefer above or below for a nearly horizontal path, and otherwise the side that it heads for.
    let is_flat = dx.abs() > 3 * dy.abs();
    let mut sides = if is_flat {
        [Side::Above, Side::Below, Side::Right, Side::Left]
    } else if dx < 0 {
        [Side::Left, Side::Right, Side::Above, Side::Below]
    } else {
        [Side::Right, Side::Left, Side::Above, Side::Below]
    };
    sides.sort_by_cached_key(|side| count_blocked_samples(trip, *side, width, ground));

    let mut places = sides.into_iter().filter_map(|side| side.place(trip, trip.head, width));
    places.find(|place| is_free(*place, ground))
}

/// Counts the points along the way at which a label on this side would cover a card or leave the
/// stage.
fn count_blocked_samples(trip: &Trip<'_>, side: Side, width: u16, ground: &Ground) -> usize {
    (0..=SAMPLES)
        .map(|sample| side.place(trip, trip.end * sample / SAMPLES, width))
        .filter(|place| !place.is_some_and(|place| covers_at_most(place, Layer::Text, ground)))
        .count()
}

/// Finds the cheapest place on or beside an arrow.
fn on_arrow(trip: &Trip<'_>, width: u16, ground: &Ground) -> Option<Candidate> {
    let mut arrow: Vec<Position> = (0..=trip.end).map(|index| trip.path.cell(index)).collect();
    arrow.dedup();

    let mut best: Option<Candidate> = None;
    for (rank, share) in ANCHORS.into_iter().enumerate() {
        let index = (trip.end as f32 * share).round() as usize;
        for side in [Side::Over, Side::Right, Side::Left, Side::Above, Side::Below] {
            let base_cost = if side == Side::Over { rank } else { rank + BESIDE_COST };
            if best.is_some_and(|best| best.cost <= base_cost) {
                continue;
            }
            let Some(place) = side.place(trip, index, width) else { continue };
            if !is_free(place, ground) {
                continue;
            }

            let cost = base_cost + clutter_cost(place, &arrow, ground);
            if best.is_none_or(|best| cost < best.cost) {
                best = Some(Candidate { place, cost });
            }
        }
    }
    best
}

/// Returns the cost of what a label would hide or crowd. `arrow` has the cells of its own arrow.
fn clutter_cost(place: Rect, arrow: &[Position], ground: &Ground) -> usize {
    let covered_lines = with_margins(place).filter(|at| ground.layer(*at) == Layer::Line);
    let (hidden, other_lines): (Vec<_>, Vec<_>) = covered_lines.partition(|at| arrow.contains(at));
    let mut cost = OTHER_LINE_COST * other_lines.len();

    // An arrow that is mostly label shows neither its sender nor its direction.
    let hides_start = hidden.contains(&arrow[0]);
    let hides_most = 2 * hidden.len() > arrow.len();
    let leaves_enough = ground.is_grid && arrow.len() - hidden.len() >= VISIBLE_ARROW_MIN;
    if hides_start || (hides_most && !leaves_enough) {
        cost += HIDES_ARROW_COST;
    }
    if is_near_text(place, ground) {
        cost += CROWDED_COST;
    }
    cost
}

/// Returns whether there is text directly above or below a label, or within three cells of an end.
fn is_near_text(place: Rect, ground: &Ground) -> bool {
    let above = Rect { y: place.y.saturating_sub(1), ..place };
    let below = Rect { y: place.y + 1, ..place };
    let beside = Rect { x: place.x.saturating_sub(3), width: place.width + 6, ..place };
    let mut cells = [above, below, beside].into_iter().flat_map(Rect::positions);
    cells.any(|at| ground.layer(at) == Layer::Text)
}

/// Returns whether a label would cover nothing but lines, and touch nothing at either end.
fn is_free(place: Rect, ground: &Ground) -> bool {
    covers_at_most(place, Layer::Line, ground)
        && may_touch(Position::new(place.x.saturating_sub(1), place.y), ground)
        && may_touch(Position::new(place.right(), place.y), ground)
}

/// Returns whether a label would cover nothing that is more important than `layer`.
fn covers_at_most(place: Rect, layer: Layer, ground: &Ground) -> bool {
    (place.x..place.right()).all(|x| ground.layer(Position::new(x, place.y)) <= layer)
}

/// Returns whether a label may end directly next to this cell.
fn may_touch(at: Position, ground: &Ground) -> bool {
    match ground.layer(at) {
        Layer::Text => false,
        Layer::Fence | Layer::Card => ground.is_narrow(),
        Layer::Free | Layer::Line | Layer::Wall => true,
    }
}

/// Returns a label's cells, and the cell at each end, which keeps it apart from other text.
fn with_margins(place: Rect) -> impl Iterator<Item = Position> {
    (place.x.saturating_sub(1)..=place.right()).map(move |x| Position::new(x, place.y))
}

fn width(label: &str, canvas: &Canvas<'_>) -> u16 {
    canvas.theme.substitute_names(label).width().clamp(1, 1_000) as u16
}

/// Writes a label, and reserves its cells and margins.
fn put(trip: &Trip<'_>, label: &str, place: Rect, ground: &mut Ground, canvas: &mut Canvas<'_>) {
    let style = trip.packet.colours.label;
    ground.packet_places.push((trip.index, place));
    for at in with_margins(place) {
        if ground.layer(at) <= Layer::Line {
            canvas.glyph(at.x, at.y, ' ', style);
            // This layer keeps lines and other labels out, but lets a mark pass.
            ground.set(at, Layer::Fence);
        }
    }
    canvas.put(place.x, place.y, label, style);
    ground.fill(place, Layer::Text);
}
