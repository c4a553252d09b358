//! The way from one card to another, in Braille dots, of which a cell has two by four.
//!
//! Nothing is routed. A path is straight, unless it would meet a third card or be too short to
//! follow. It then bends round the rim of the ring, or else towards its middle.

use ratatui::layout::{Position, Rect};

use super::ground::Ground;

pub(super) type Dot = (i32, i32);
type Point = (f32, f32);

/// How far a path may bend, as shares of the distance from its midpoint to the stage's middle.
const PULLS: [f32; 4] = [0.5, 1.0, 1.5, 2.0];
/// The length in dots below which a path is hard to follow.
const LENGTH_MIN: usize = 22;
/// The same for a level or upright arrow.
const ARROW_MIN: usize = 4;
/// The distance in dots between two paths that run side by side.
const LANE: f32 = 5.0;

pub(super) fn cell((x, y): Dot) -> Position {
    Position::new((x.max(0) / 2) as u16, (y.max(0) / 4) as u16)
}

fn centre(of: Rect) -> Point {
    let (x, y) = (f32::from(of.x) * 2.0, f32::from(of.y) * 4.0);
    (x + f32::from(of.width), y + f32::from(of.height) * 2.0)
}

/// Returns the point of a card at which a path to `other` aims. On a wide card, the middle would
/// make every path run along its border.
fn anchor(card: Rect, other: Rect) -> Point {
    let ((x, y), towards) = (centre(card), centre(other));
    let across = (f32::from(card.width) - f32::from(card.height) * 2.0).max(0.0);
    let down = (f32::from(card.height) * 2.0 - 4.0).max(0.0);
    let moved = |from: f32, to: f32, most: f32| from + ((to - from) / 4.0).clamp(-most, most);
    // Cards of different heights in one row are joined by a level line.
    let is_beside = card.y < other.bottom() && other.y < card.bottom();
    let level =
        centre(if (card.height, card.x) < (other.height, other.x) { card } else { other }).1;
    let is_level = is_beside && (y - towards.1).abs() <= 4.0;
    (moved(x, towards.0, across), if is_level { level } else { moved(y, towards.1, down) })
}

#[derive(Clone, Debug)]
pub(super) struct Path {
    /// The dots between the two cards, of which there is at least one.
    pub dots: Vec<Dot>,
    /// The frame of the card at its end.
    to: Rect,
}

impl Path {
    /// Finds the path between two cards. `lane` moves it sideways, by a number of lanes. Both
    /// directions of a lane are the same dots. An arrow may be short, since it need not be followed.
    pub fn between(
        ground: &Ground,
        (from, to): (usize, usize),
        lane: f32,
        is_arrow: bool,
    ) -> Option<Path> {
        let (low, high) = (from.min(to), from.max(to));
        let [(first, one), (second, other)] = [ground.end(low, high)?, ground.end(high, low)?];
        let (ends, frames) = ([first, second], [first, second].map(|card| ground.frames[card]));
        // In a grid, a level line would run through the nodes between its ends.
        let is_between =
            |it: &Rect| it.y == one.y && one.x.min(other.x) < it.x && it.x < one.x.max(other.x);
        let is_crowded =
            ground.middle.is_none() && one.y == other.y && ground.frames.iter().any(is_between);
        let lane = if is_crowded { if lane > 0.0 { 1.0 } else { -1.0 } } else { lane };
        let least = LENGTH_MIN.min(usize::from(ground.area.width * 2 / 5));
        let is_square = one.y == other.y || one.x == other.x;
        let least = match is_arrow {
            true if is_square => ARROW_MIN,
            true if ground.is_low() => least / 2,
            _ => least,
        };
        let mut best: Option<(usize, Vec<Dot>)> = None;
        for (rank, points) in candidates(one, other, ground.middle).into_iter().enumerate() {
            let mut dots = curve(in_lane(points, lane));
            dots.retain(|dot| !frames[0].contains(cell(*dot)) && !frames[1].contains(cell(*dot)));
            if ground.middle.is_none() {
                best = Some((0, dots));
                break;
            }
            let hindrance: usize = dots.iter().map(|dot| ground.hindrance(cell(*dot), ends)).sum();
            let flaws = hindrance + 2 * least.saturating_sub(dots.len());
            let cost = flaws + 3 * rank;
            if best.as_ref().is_none_or(|(lowest, _)| cost < *lowest) {
                best = Some((cost, dots));
            }
            if flaws == 0 {
                break;
            }
        }
        let (_, mut dots) = best.filter(|(_, dots)| !dots.is_empty())?;
        if from > to {
            dots.reverse();
        }
        Some(Path { dots, to: frames[usize::from(from < to)] })
    }

    /// Returns the index of the dot at a share of the way, from 0 to 1.
    pub fn index_at(&self, share: f32) -> usize {
        ((self.dots.len() - 1) as f32 * share.clamp(0.0, 1.0)).round() as usize
    }

    pub fn cell(&self, index: usize) -> Position {
        cell(self.dots[index.min(self.dots.len() - 1)])
    }

    /// Returns the direction of travel at a dot.
    pub fn heading(&self, index: usize) -> Dot {
        let last = self.dots.len() - 1;
        let (before, after) = (self.dots[index.saturating_sub(6)], self.dots[last.min(index + 6)]);
        (after.0 - before.0, after.1 - before.1)
    }

    /// Returns the arrowhead that points along the path at a dot.
    pub fn pointer(&self, index: usize) -> char {
        let (dx, dy) = self.heading(index);
        match (dx.abs() > dy.abs(), dx > 0, dy > 0) {
            (true, true, _) => '►',
            (true, false, _) => '◄',
            (false, _, true) => '▼',
            (false, _, false) => '▲',
        }
    }

    /// Returns the arrowhead for the path's end, which points into the card there.
    pub fn arrowhead(&self) -> char {
        let (at, to) = (self.cell(usize::MAX), self.to);
        let (dx, dy) = self.heading(self.dots.len() - 1);
        let is_beside = (to.y..to.bottom()).contains(&at.y);
        let is_at_corner = !is_beside && !(to.x..to.right()).contains(&at.x);
        match (is_beside || is_at_corner && dx.abs() > dy.abs(), at.x < to.x, at.y < to.y) {
            (true, true, _) => '►',
            (true, false, _) => '◄',
            (false, _, true) => '▼',
            (false, _, false) => '▲',
        }
    }
}

/// Lists the curves that could join two cards, best first, as their start, control point and end.
fn candidates(one: Rect, other: Rect, middle: Option<Rect>) -> Vec<[Point; 3]> {
    let (start, end) = (anchor(one, other), anchor(other, one));
    let halfway = (start.0.midpoint(end.0), start.1.midpoint(end.1));
    let mut all = vec![[start, halfway, end]];
    let Some(middle) = middle.map(centre) else { return all };
    // Cards above each other are joined by an upright line, which can also run near their sides.
    let (left, right) = (one.x.max(other.x) + 1, one.right().min(other.right()).saturating_sub(2));
    if left + 2 <= right
        && (one.bottom() <= other.y || other.bottom() <= one.y)
        && right - left + 3 >= one.width.min(other.width) * 2 / 3
    {
        let inner = if f32::from(left + right) < middle.0 { right } else { left };
        let upright = |x: u16| [start.1, halfway.1, end.1].map(|y| (f32::from(x) * 2.0 + 1.0, y));
        all = vec![upright(left.midpoint(right)), upright(inner)];
    }
    // A card at the side reaches its neighbour round the outer corner, like the rim of the ring.
    let rim = |side: Rect, row: Rect| {
        let ((x, y), (row_x, row_y)) = (centre(side), centre(row));
        let x = x + f32::from(side.width) * 0.5 * (x - row_x).signum();
        let is_beyond = (x - row_x).abs() > f32::from(row.width) + 4.0;
        let is_side = (y - middle.1).abs() < (row_y - middle.1).abs() - 4.0;
        (is_beyond && is_side).then_some([(x, y), (x, row_y), (row_x, row_y)])
    };
    all.extend(rim(one, other).or_else(|| rim(other, one).map(|[a, b, c]| [c, b, a])));
    all.extend(PULLS.map(|pull| {
        let towards = |from: f32, to: f32| from + (to - from) * pull;
        [start, (towards(halfway.0, middle.0), towards(halfway.1, middle.1)), end]
    }));
    all
}

/// Moves a curve sideways by a number of lanes.
fn in_lane(points: [Point; 3], lane: f32) -> [Point; 3] {
    let [start, _, end] = points;
    let (dx, dy) = (end.0 - start.0, end.1 - start.1);
    if dy.abs() < 1.0 {
        // A level line runs through the middle of a row, like its label and its arrowhead.
        return points.map(|(x, y)| (x, (y / 4.0 + lane + 0.01).floor() * 4.0 + 2.0));
    }
    let shift = LANE * lane / (dx * dx + dy * dy).sqrt() * if dx < 0.0 { -1.0 } else { 1.0 };
    points.map(|(x, y)| (x - dy * shift, y + dx * shift))
}

/// Lists the dots of a quadratic Bézier curve, as a line that is one dot thick.
fn curve([start, control, end]: [Point; 3]) -> Vec<Dot> {
    let reach = |a: Point, b: Point| (a.0 - b.0).abs().max((a.1 - b.1).abs());
    let steps = (2.0 * reach(start, control).max(reach(control, end))).ceil().max(1.0);
    let mut dots: Vec<Dot> = Vec::with_capacity(steps as usize + 1);
    for step in 0..=steps as u32 {
        let t = step as f32 / steps;
        let (a, b, c) = ((1.0 - t) * (1.0 - t), 2.0 * t * (1.0 - t), t * t);
        // The small addend keeps a level line from wavering between two rows of dots.
        let dot = (
            (a * start.0 + b * control.0 + c * end.0 + 0.01) as i32,
            (a * start.1 + b * control.1 + c * end.1 + 0.01) as i32,
        );
        if dots.last() != Some(&dot) {
            dots.push(dot);
        }
    }
    dots
}
