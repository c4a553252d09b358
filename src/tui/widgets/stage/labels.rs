//! The place of a message's label: next to its mark, or on its arrow.

use ratatui::layout::{Position, Rect};
use unicode_width::UnicodeWidthStr;

use super::ground::{Ground, Use};
use super::traffic::Trip;
use crate::sim::collections::Sort;
use crate::tui::widgets::canvas::Canvas;

/// The places along an arrow that are tried for its label, as shares of its length, best first.
const STOPS: [f32; 7] = [0.5, 0.62, 0.38, 0.74, 0.26, 0.86, 0.14];
/// The number of places along its way at which a moving label's sides are compared.
const SAMPLES: usize = 6;
/// What it costs to put a label beside its arrow, and to use the next shorter wording. The worst of
/// the `STOPS` costs 6.
const BESIDE_COST: usize = 8;
const SHORTER_COST: usize = 20;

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
    fn place(self, trip: &Trip<'_>, index: usize, width: u16) -> Option<Rect> {
        let Position { x, y } = trip.path.cell(index);
        // Above or below a moving mark, the label slides, so that it stays between the two cards.
        let slid = || {
            let share = index as f32 / trip.path.dots.len() as f32;
            let share = if trip.path.heading(index).0 < 0 { 1.0 - share } else { share };
            x.checked_sub((f32::from(width - 1) * share).round() as u16)
        };
        let (x, y) = match self {
            Side::Right => (x + 2, y),
            Side::Left => (x.checked_sub(width + 1)?, y),
            Side::Above => (slid()?, y.checked_sub(1)?),
            Side::Below => (slid()?, y + 1),
            Side::Over => (x.checked_sub(width / 2)?, y),
        };
        Some(Rect::new(x, y, width, 1))
    }
}

/// Returns a label's cells, and the cell at each end, which keeps it apart from other text.
fn with_margins(at: Rect) -> impl Iterator<Item = Position> {
    (at.x.saturating_sub(1)..=at.right()).map(move |x| Position::new(x, at.y))
}

/// Returns whether a label would cover nothing more important than `over`, and touch no other text.
fn is_free(at: Rect, over: Use, ground: &Ground) -> bool {
    let touches = |x: u16| match ground.get(Position::new(x, at.y)) {
        Use::Text => true,
        Use::Fence | Use::Card => !ground.is_narrow(),
        _ => false,
    };
    (at.x..at.right()).all(|x| ground.get(Position::new(x, at.y)) <= over)
        && (over == Use::Text || !touches(at.x.saturating_sub(1)) && !touches(at.right()))
}

/// Finds a place beside a mark. The side that is clear of cards for most of the way comes first, so
/// that the label seldom changes sides.
fn beside_mark(trip: &Trip<'_>, width: u16, ground: &Ground) -> Option<Rect> {
    let (dx, dy) = trip.path.heading(trip.end / 2);
    let mut sides = match (dx.abs() > 3 * dy.abs(), dx < 0) {
        (true, _) => [Side::Above, Side::Below, Side::Right, Side::Left],
        (false, true) => [Side::Left, Side::Right, Side::Above, Side::Below],
        (false, false) => [Side::Right, Side::Left, Side::Above, Side::Below],
    };
    sides.order_by_cached_key(|side| {
        let places = (0..=SAMPLES).map(|step| side.place(trip, trip.end * step / SAMPLES, width));
        places.filter(|at| at.is_none_or(|at| !is_free(at, Use::Text, ground))).count()
    });
    let mut places = sides.into_iter().filter_map(|side| side.place(trip, trip.head, width));
    places.find(|at| is_free(*at, Use::Line, ground))
}

/// Finds the place on or beside an arrow that hides the least, and returns it with its cost.
fn on_arrow(trip: &Trip<'_>, width: u16, ground: &Ground) -> Option<(usize, Rect)> {
    let mut own: Vec<Position> = (0..=trip.end).map(|index| trip.path.cell(index)).collect();
    own.dedup();
    let mut best: Option<(usize, Rect)> = None;
    for (rank, share) in STOPS.into_iter().enumerate() {
        let index = (trip.end as f32 * share).round() as usize;
        for side in [Side::Over, Side::Right, Side::Left, Side::Above, Side::Below] {
            let least = rank + if side == Side::Over { 0 } else { BESIDE_COST };
            if best.is_some_and(|(cost, _)| cost <= least) {
                continue;
            }
            let Some(at) = side.place(trip, index, width) else { continue };
            if !is_free(at, Use::Line, ground) {
                continue;
            }
            let covered = with_margins(at).filter(|it| ground.get(*it) == Use::Line);
            let (hidden, foreign): (Vec<_>, Vec<_>) = covered.partition(|it| own.contains(it));
            // An arrow that is mostly label shows neither its sender nor its direction.
            let is_most = 2 * hidden.len() > own.len();
            let is_left = ground.is_grid && own.len() - hidden.len() >= 6;
            let hides_arrow = hidden.contains(&own[0]) || is_most && !is_left;
            let beside = Rect { x: at.x.saturating_sub(3), width: at.width + 6, ..at };
            let [above, below] = [at.y.saturating_sub(1), at.y + 1].map(|y| Rect { y, ..at });
            let around = [above, below, beside];
            let is_crowded =
                around.iter().flat_map(|it| it.positions()).any(|it| ground.get(it) == Use::Text);
            let cost = least
                + 6 * foreign.len()
                + 14 * usize::from(hides_arrow)
                + 5 * usize::from(is_crowded);
            if best.is_none_or(|(lowest, _)| cost < lowest) {
                best = Some((cost, at));
            }
        }
    }
    best
}

/// Draws the longest of a packet's labels that has a good place. Returns whether one had any.
pub(super) fn draw(trip: &Trip<'_>, ground: &mut Ground, canvas: &mut Canvas<'_>) -> bool {
    let mut best: Option<(usize, &String, Rect)> = None;
    for (rank, label) in trip.packet.labels.iter().enumerate() {
        if best.is_some_and(|(cost, ..)| cost <= rank * SHORTER_COST) {
            break;
        }
        let width = width(label, canvas);
        let found = if trip.packet.is_whole {
            on_arrow(trip, width, ground)
        } else {
            beside_mark(trip, width, ground).map(|at| (0, at))
        };
        let found = found.map(|(cost, at)| (cost + rank * SHORTER_COST, label, at));
        best = best.into_iter().chain(found).min_by_key(|(cost, ..)| *cost);
    }
    best.inspect(|(_, label, at)| put(trip, label, *at, ground, canvas)).is_some()
}

/// Labels an arrow that is like one with a label, if there is a good place on the arrow itself.
pub(super) fn repeat(trip: &Trip<'_>, ground: &mut Ground, canvas: &mut Canvas<'_>) {
    // Above a level arrow, a label is as clear as on it.
    let is_level = trip.path.cell(0).y == trip.path.cell(trip.end).y;
    let most = if is_level { BESIDE_COST + 2 } else { BESIDE_COST - 1 };
    let found = trip.packet.labels.iter().find_map(|label| {
        let (cost, at) = on_arrow(trip, width(label, canvas), ground)?;
        (cost <= most).then_some((label, at))
    });
    found.inspect(|(label, at)| put(trip, label, *at, ground, canvas));
}

fn width(label: &str, canvas: &Canvas<'_>) -> u16 {
    canvas.theme.tell(label).width().clamp(1, 1_000) as u16
}

fn put(trip: &Trip<'_>, label: &str, at: Rect, ground: &mut Ground, canvas: &mut Canvas<'_>) {
    ground.handles.push((trip.index, at));
    for cell in with_margins(at) {
        if ground.get(cell) <= Use::Line {
            canvas.glyph(cell.x, cell.y, ' ', trip.packet.ink.label);
            ground.set(cell, Use::Fence);
        }
    }
    canvas.put(at.x, at.y, label, trip.packet.ink.label);
    ground.fill(at, Use::Text);
}
