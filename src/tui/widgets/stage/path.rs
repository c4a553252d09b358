//! Finds the path of a line between two *cards*, the boxes that show nodes on a ring or a grid.
//!
//! Coordinates are in Braille dots, of which a cell has two by four. There is no general routing: a
//! few Bézier curves are tried, and the one that meets the fewest obstacles is used. A path is
//! straight, unless it would meet a third card or be too short to follow. It then bends round the
//! rim of the ring, or else towards its middle.
//!
//! Paths between the same two cards run side by side in *lanes*. A `Rect` is measured in cells, so
//! its `x` is multiplied by 2 and its `y` by 4 to get dots.

use ratatui::layout::{Position, Rect};

use super::ground::{Ground, Routing};

/// How far a path may bend, as shares of the distance from its midpoint to the stage's middle.
const BENDS: [f32; 4] = [0.5, 1.0, 1.5, 2.0];
/// A path with fewer dots than this is too short to show a message moving along it.
const LENGTH_MIN: usize = 22;
/// The same for a horizontal or vertical arrow.
const STRAIGHT_ARROW_LENGTH_MIN: usize = 4;
/// The cost of each dot by which a path is too short.
const TOO_SHORT_COST: usize = 2;
/// The candidate curves are listed best first. Each costs this much more than the one before it.
const RANK_COST: usize = 3;
/// The distance in dots between two paths that run side by side.
const LANE_WIDTH: f32 = 5.0;
/// The lane of a path that is not moved sideways.
pub(super) const MIDDLE_LANE: f32 = 0.0;
/// The lanes next to the middle one. For a horizontal line, they are one row away.
const LANE_ABOVE: f32 = -1.0;
const LANE_BELOW: f32 = 1.0;
/// The height of a cell, in dots.
const ROW_DOTS: f32 = 4.0;
/// The direction at a dot is measured between the dots this far before and after it.
const HEADING_REACH: usize = 6;

/// The `(x, y)` of a dot, or the difference between two.
pub(super) type Dot = (i32, i32);

/// Returns the cell that contains a dot.
pub(super) fn cell((x, y): Dot) -> Position {
    Position::new((x.max(0) / 2) as u16, (y.max(0) / 4) as u16)
}

/// What a path is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// A link, or the route of a moving message. It must be long enough for the eye to follow.
    Line,
    /// An arrow that is drawn all at once, and so may be short.
    Arrow,
}

#[derive(Clone, Debug)]
pub(super) struct Path {
    /// The dots between the two cards, of which there is at least one.
    pub dots: Vec<Dot>,
    /// The frame of the card at its end.
    destination: Rect,
}

impl Path {
    /// Finds the path between two cards. `lane` moves it sideways, by a number of lanes.
    pub(crate) fn between(
        ground: &Ground,
        (from, to): (usize, usize),
        lane: f32,
        purpose: Purpose,
    ) -> Option<Path> {
        // The search starts at the lower index, so that both directions of a lane are the same
        // dots.
        let low = from.min(to);
        let high = from.max(to);
        let start = ground.endpoint(low, high)?;
        let end = ground.endpoint(high, low)?;
        let search =
            Search { ground, cards: [start.card, end.card], start: start.target, end: end.target };

        let mut dots = match ground.routing {
            Routing::Bending { middle } => search.cheapest_dots(centre(middle), lane, purpose),
            Routing::Straight => search.straight_dots(lane),
        };
        if dots.is_empty() {
            return None;
        }
        if from > to {
            dots.reverse();
        }
        let last_card = if from < to { end.card } else { start.card };
        Some(Path { dots, destination: ground.frames[last_card] })
    }

    /// Returns the index of the dot at a share of the way, from 0 to 1.
    pub(crate) fn index_at(&self, share: f32) -> usize {
        (self.last_index() as f32 * share.clamp(0.0, 1.0)).round() as usize
    }

    pub(crate) fn cell(&self, index: usize) -> Position {
        cell(self.dots[index.min(self.dots.len() - 1)])
    }

    /// Returns the direction of travel at a dot.
    pub(crate) fn heading(&self, index: usize) -> Dot {
        let (x_before, y_before) = self.dots[index.saturating_sub(HEADING_REACH)];
        let (x_after, y_after) = self.dots[self.last_index().min(index + HEADING_REACH)];
        (x_after - x_before, y_after - y_before)
    }

    /// Returns the arrowhead that points along the path at a dot.
    pub(crate) fn arrowhead_at(&self, index: usize) -> char {
        let (dx, dy) = self.heading(index);
        if dx.abs() > dy.abs() {
            if dx > 0 { '►' } else { '◄' }
        } else if dy > 0 {
            '▼'
        } else {
            '▲'
        }
    }

    /// Returns the arrowhead for the path's end, which points into the card there.
    pub(crate) fn arrowhead(&self) -> char {
        let card = self.destination;
        let tip = self.cell(self.last_index());
        let (dx, dy) = self.heading(self.last_index());
        // Point sideways from beside the card, and up or down from below or above it. Off a corner,
        // follow the main direction of travel.
        let is_beside = (card.y..card.bottom()).contains(&tip.y);
        let is_at_corner = !is_beside && !(card.x..card.right()).contains(&tip.x);
        if is_beside || (is_at_corner && dx.abs() > dy.abs()) {
            if tip.x < card.x { '►' } else { '◄' }
        } else if tip.y < card.y {
            '▼'
        } else {
            '▲'
        }
    }

    const fn last_index(&self) -> usize {
        self.dots.len() - 1
    }
}

/// The search for one path.
struct Search<'a> {
    ground: &'a Ground,
    cards: [usize; 2],
    /// The parts of the two cards at which the path aims.
    start: Rect,
    end: Rect,
}

impl Search<'_> {
    /// Returns the best of the candidate curves.
    fn cheapest_dots(&self, middle: Point, lane: f32, purpose: Purpose) -> Vec<Dot> {
        let length_min = self.length_min(purpose);
        let mut best = Vec::new();
        let mut lowest_cost = usize::MAX;
        for (rank, curve) in candidates(self.start, self.end, middle).into_iter().enumerate() {
            let dots = self.dots_between_cards(curve.in_lane(lane));
            let obstacle_cost: usize =
                dots.iter().map(|dot| self.ground.crossing_cost(cell(*dot), self.cards)).sum();
            let flaws = obstacle_cost + TOO_SHORT_COST * length_min.saturating_sub(dots.len());

            let cost = flaws + RANK_COST * rank;
            if cost < lowest_cost {
                lowest_cost = cost;
                best = dots;
            }
            if flaws == 0 {
                break;
            }
        }
        best
    }

    /// Returns a straight line, for a large cluster in which lines do not bend.
    fn straight_dots(&self, lane: f32) -> Vec<Dot> {
        let line = Curve::straight(self.start, self.end);
        if !self.has_card_between() {
            return self.dots_between_cards(line.in_lane(lane));
        }
        // Move the line up or down a row, so that it does not run through the cards between.
        let clear_lane = if lane > MIDDLE_LANE { LANE_BELOW } else { LANE_ABOVE };
        self.dots_between_cards(line.in_lane(clear_lane))
    }

    /// Returns whether the two ends are in one row, with a third card between them.
    fn has_card_between(&self) -> bool {
        let y = self.start.y;
        let left = self.start.x.min(self.end.x);
        let right = self.start.x.max(self.end.x);
        self.end.y == y
            && self.ground.frames.iter().any(|card| card.y == y && left < card.x && card.x < right)
    }

    /// Returns the number of dots below which a path is penalised as too short.
    fn length_min(&self, purpose: Purpose) -> usize {
        // On a narrow stage, ask for only a fifth of its width. A column is two dots wide.
        let usual = LENGTH_MIN.min(usize::from(self.ground.area.width * 2 / 5));
        let are_aligned = self.start.y == self.end.y || self.start.x == self.end.x;
        match purpose {
            Purpose::Arrow if are_aligned => STRAIGHT_ARROW_LENGTH_MIN,
            Purpose::Arrow if self.ground.is_low() => usual / 2,
            Purpose::Arrow | Purpose::Line => usual,
        }
    }

    fn dots_between_cards(&self, curve: Curve) -> Vec<Dot> {
        let [first, second] = self.cards.map(|card| self.ground.frames[card]);
        let mut dots = curve.dots();
        dots.retain(|dot| !first.contains(cell(*dot)) && !second.contains(cell(*dot)));
        dots
    }
}

/// Lists the curves that could join two cards, best first.
fn candidates(one: Rect, other: Rect, middle: Point) -> Vec<Curve> {
    let straight = Curve::straight(one, other);
    let mut curves = match vertical_columns(one, other, middle) {
        Some(columns) => columns.map(|column| straight.in_column(column)).to_vec(),
        None => vec![straight],
    };

    if let Some(curve) = round_the_rim(one, other, middle) {
        curves.push(curve);
    } else if let Some(curve) = round_the_rim(other, one, middle) {
        curves.push(curve.reversed());
    }

    for bend in BENDS {
        curves.push(Curve { control: straight.control.towards(middle, bend), ..straight });
    }
    curves
}

/// Returns two columns for a vertical line, if one card is above the other: the middle of the
/// columns that they share, and the one nearest to the stage's middle.
fn vertical_columns(one: Rect, other: Rect, middle: Point) -> Option<[u16; 2]> {
    // `left..=right` are the columns that the cards share, without the outermost on each side.
    // There must be at least three.
    let left = one.x.max(other.x) + 1;
    let right = one.right().min(other.right()).saturating_sub(2);
    let is_stacked = one.bottom() <= other.y || other.bottom() <= one.y;
    if !is_stacked || right < left + 2 {
        return None;
    }
    // The overlap, with those two outer columns, must be two thirds of the narrower card.
    let shared_width = right - left + 3;
    if shared_width < one.width.min(other.width) * 2 / 3 {
        return None;
    }

    // `left + right` is twice the middle column, which is its position in dots.
    let is_left_of_middle = f32::from(left + right) < middle.x;
    Some([left.midpoint(right), if is_left_of_middle { right } else { left }])
}

/// Returns the curve round the outer corner from a card at the side of the ring to a card in its
/// top or bottom row. Returns `None` if the cards are not placed like that.
///
/// ```text
///    ╭────── [row card]
///    │
/// [side card]
/// ```
fn round_the_rim(side_card: Rect, row_card: Rect, middle: Point) -> Option<Curve> {
    let side = centre(side_card);
    let end = centre(row_card);
    // Start a quarter of the side card's width from its centre, away from the row card.
    let x = side.x + f32::from(side_card.width) * 0.5 * (side.x - end.x).signum();
    // The start must be over two columns clear of the row card, and over a row nearer than that
    // card to the stage's middle. A card's width in cells equals half of its width in dots.
    let is_beyond_row_card = (x - end.x).abs() > f32::from(row_card.width) + 4.0;
    let is_nearer_middle = (side.y - middle.y).abs() < (end.y - middle.y).abs() - ROW_DOTS;
    let curve = Curve { start: Point { x, y: side.y }, control: Point { x, y: end.y }, end };
    (is_beyond_row_card && is_nearer_middle).then_some(curve)
}

/// Returns the point of a card at which a path to `other` aims. On a wide card, the centre would
/// make every path run along its border, so the point moves towards `other`.
fn aiming_point(card: Rect, other: Rect) -> Point {
    let from = centre(card);
    let to = centre(other);
    // The point moves a quarter of the way to `other`, but stays half of the card's height from its
    // sides, and one row from its top and bottom.
    let dx_max = (f32::from(card.width) - f32::from(card.height) * 2.0).max(0.0);
    let dy_max = (f32::from(card.height) * 2.0 - ROW_DOTS).max(0.0);
    let x = from.x + ((to.x - from.x) / 4.0).clamp(-dx_max, dx_max);

    // Cards of different heights in one row are joined by a horizontal line. It runs through the
    // centre of the shorter one, or of the left one if they are equal.
    let shares_rows = card.y < other.bottom() && other.y < card.bottom();
    if shares_rows && (from.y - to.y).abs() <= ROW_DOTS {
        let sets_level =
            card.height < other.height || (card.height == other.height && card.x < other.x);
        return Point { x, y: if sets_level { from.y } else { to.y } };
    }
    Point { x, y: from.y + ((to.y - from.y) / 4.0).clamp(-dy_max, dy_max) }
}

/// Returns the centre of a rectangle of cells, in dots.
fn centre(cells: Rect) -> Point {
    Point {
        x: f32::from(cells.x) * 2.0 + f32::from(cells.width),
        y: f32::from(cells.y) * ROW_DOTS + f32::from(cells.height) * 2.0,
    }
}

/// A position in dots, before rounding.
#[derive(Clone, Copy)]
struct Point {
    x: f32,
    y: f32,
}

impl Point {
    /// Moves the point by a share of the way to `target`.
    fn towards(self, target: Point, share: f32) -> Point {
        Point { x: self.x + (target.x - self.x) * share, y: self.y + (target.y - self.y) * share }
    }

    /// Returns the larger of the horizontal and the vertical distance.
    fn axis_distance(self, other: Point) -> f32 {
        (self.x - other.x).abs().max((self.y - other.y).abs())
    }
}

/// A quadratic Bézier curve.
#[derive(Clone, Copy)]
struct Curve {
    start: Point,
    control: Point,
    end: Point,
}

impl Curve {
    fn straight(one: Rect, other: Rect) -> Curve {
        let start = aiming_point(one, other);
        let end = aiming_point(other, one);
        let control = Point { x: start.x.midpoint(end.x), y: start.y.midpoint(end.y) };
        Curve { start, control, end }
    }

    const fn reversed(self) -> Curve {
        Curve { start: self.end, control: self.control, end: self.start }
    }

    /// Returns the vertical line with the same heights, in the middle of a column of cells.
    fn in_column(self, column: u16) -> Curve {
        let x = f32::from(column) * 2.0 + 1.0;
        self.map(|point| Point { x, ..point })
    }

    /// Moves the curve sideways by a number of lanes.
    fn in_lane(self, lane: f32) -> Curve {
        let dx = self.end.x - self.start.x;
        let dy = self.end.y - self.start.y;
        if dy.abs() < 1.0 {
            // A horizontal line runs through the middle of a row, like its label and its arrowhead.
            return self.map(|Point { x, y }| {
                let row = (y / ROW_DOTS + lane + 0.01).floor();
                Point { x, y: row * ROW_DOTS + ROW_DOTS / 2.0 }
            });
        }

        // Shift at a right angle to the line. `direction` makes a positive lane the lower one,
        // whichever way the line runs.
        let direction = if dx < 0.0 { -1.0 } else { 1.0 };
        let shift = LANE_WIDTH * lane / (dx * dx + dy * dy).sqrt() * direction;
        self.map(|Point { x, y }| Point { x: x - dy * shift, y: y + dx * shift })
    }

    fn map(self, change: impl Fn(Point) -> Point) -> Curve {
        Curve { start: change(self.start), control: change(self.control), end: change(self.end) }
    }

    /// Lists the dots of the curve, as a line that is one dot thick.
    fn dots(self) -> Vec<Dot> {
        let Curve { start, control, end } = self;
        // Take enough steps that none advances more than one dot on either axis.
        let longer_half = start.axis_distance(control).max(control.axis_distance(end));
        let steps = (2.0 * longer_half).ceil().max(1.0);

        let mut dots: Vec<Dot> = Vec::with_capacity(steps as usize + 1);
        for step in 0..=steps as u32 {
            let t = step as f32 / steps;
            let start_weight = (1.0 - t) * (1.0 - t);
            let control_weight = 2.0 * t * (1.0 - t);
            let end_weight = t * t;
            let x = start_weight * start.x + control_weight * control.x + end_weight * end.x;
            let y = start_weight * start.y + control_weight * control.y + end_weight * end.y;

            // The small addend keeps a horizontal line from wavering between two rows of dots.
            let dot = ((x + 0.01) as i32, (y + 0.01) as i32);
            if dots.last() != Some(&dot) {
                dots.push(dot);
            }
        }
        dots
    }
}
