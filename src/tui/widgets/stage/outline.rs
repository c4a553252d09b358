//! Finds the cells of a *fence*: a line around some of the stage's cards, such as the wall of a
//! partition around the nodes on one side.
//!
//! The inside of a fence is a union of rectangles, its *parts*. There is one around each member,
//! and more that join them. The fence's *outline* is the edge of that union.
//!
//! ```text
//! ┏━━━━━━━━━━━━━━━━┓
//! ┃ [n1]           ┃    n1 and n2 are members. Their parts are joined by
//! ┗━━━━━━━━━┓      ┃    one along the top and one down the right.
//!    [n3]   ┃ [n2] ┃
//!           ┗━━━━━━┛
//! ```
//!
//! A *card* is the box of a node, and `Ground::frames` has the rectangle of each.

use std::collections::BTreeSet;

use ratatui::layout::{Margin, Position, Rect};

use super::fence::{Fence, FenceKind};
use super::ground::{Enclosure, Ground};

/// The most room between a card and a wall, which leaves a message some way to be seen.
const WALL_MARGIN: Margin = Margin::new(7, 3);
const FRAME_MARGIN: Margin = Margin::new(2, 1);

pub(super) type Outline = BTreeSet<Position>;

/// Returns the outline of each fence, and records in `ground` what the walls enclose.
pub(super) fn lay_out(fences: &[Fence], ground: &mut Ground) -> Vec<Outline> {
    let mut outlines = Vec::new();
    for fence in fences {
        let parts = inside(fence, ground);
        outlines.push(outline(&parts, ground.area));
        if fence.kind != FenceKind::Frame {
            ground.enclosures.push(Enclosure { cards: fence.members.clone(), parts });
        }
    }
    outlines
}

/// Returns the parts that a fence encloses.
fn inside(fence: &Fence, ground: &Ground) -> Vec<Rect> {
    if let Some(side) = side_of_grid(fence, ground) {
        return vec![side];
    }

    let margin = if fence.kind == FenceKind::Frame {
        FRAME_MARGIN
    } else {
        // A wide margin would leave a low stage no middle.
        Margin { vertical: (ground.area.height / 6).clamp(1, WALL_MARGIN.vertical), ..WALL_MARGIN }
    };
    through_gate_card(fence, margin, ground)
        .unwrap_or_else(|| around_members(fence, margin, None, ground))
}

/// Returns the whole side of a grid that the members are on, unless other cards are among them.
fn side_of_grid(fence: &Fence, ground: &Ground) -> Option<Rect> {
    if !ground.is_grid {
        return None;
    }
    let bounds = fence.members.iter().map(|card| ground.frames[*card]).reduce(Rect::union)?;
    let obstacles = obstacles(fence, None, ground);
    if obstacles.iter().any(|obstacle| obstacle.intersects(bounds)) {
        return None;
    }
    Some(widened(bounds, Margin::new(ground.area.width, ground.area.height), &obstacles))
}

/// Returns the parts of a wall that runs into the outside card of its first *gate*, a link that the
/// wall does not block. That card then touches both sides, and the wall needs no gap. Returns
/// `None` unless the card is level with the wall.
fn through_gate_card(fence: &Fence, margin: Margin, ground: &Ground) -> Option<Vec<Rect>> {
    let &(outside_card, _) = fence.gates.first()?;
    let card = ground.frames[outside_card];
    let mut parts = around_members(fence, margin, Some(outside_card), ground);

    // Find a part whose top or bottom edge is at a height between the card's borders, and that
    // begins near enough to the card. Extend that part leftwards to the card.
    let is_level = |y: u16| card.y < y && y + 1 < card.bottom();
    let part = parts.iter_mut().find(|part| {
        let is_near = part.x <= card.right() + margin.horizontal;
        is_near && (is_level(part.y) || is_level(part.bottom() - 1))
    })?;
    let left = card.x.min(part.x);
    *part = Rect { x: left, width: part.right() - left, ..*part };
    Some(parts)
}

/// Returns a part around each member, and parts that join each member to the next. They keep away
/// from all other cards except `ignored`.
fn around_members(
    fence: &Fence,
    margin: Margin,
    ignored: Option<usize>,
    ground: &Ground,
) -> Vec<Rect> {
    let obstacles = obstacles(fence, ignored, ground);
    let mut parts: Vec<Rect> = fence
        .members
        .iter()
        .map(|card| widened(ground.frames[*card], margin, &obstacles))
        .collect();

    for index in 1..fence.members.len() {
        // Join two neighbours with an L: horizontally from the one that is further from the stage's
        // middle row, then vertically to the other. That leaves the middle to the other cards.
        let mut outer = parts[index - 1];
        let mut inner = parts[index];
        if distance_from_middle(outer, ground.area) < distance_from_middle(inner, ground.area) {
            std::mem::swap(&mut outer, &mut inner);
        }
        let both = outer.union(inner);
        parts.push(Rect { y: outer.y, height: outer.height, ..both });
        parts.push(Rect { x: inner.x, width: inner.width, ..both });
    }
    parts
}

/// Lists the frames of the cards outside a fence, except for `ignored`.
fn obstacles(fence: &Fence, ignored: Option<usize>, ground: &Ground) -> Vec<Rect> {
    (0..ground.frames.len())
        .filter(|card| !fence.members.contains(card) && Some(*card) != ignored)
        .map(|card| ground.frames[card])
        .collect()
}

/// Returns the vertical distance between the middles of two rectangles, in half rows.
fn distance_from_middle(part: Rect, area: Rect) -> u32 {
    let middle = |rect: Rect| u32::from(rect.y) * 2 + u32::from(rect.height);
    middle(part).abs_diff(middle(area))
}

#[derive(Clone, Copy)]
enum Direction {
    Down,
    Up,
    Right,
    Left,
}

/// Grows a frame on each side by at most `margin`, and at most half-way to the nearest obstacle. It
/// always grows by at least one cell.
fn widened(frame: Rect, margin: Margin, obstacles: &[Rect]) -> Rect {
    let mut grown = frame;
    for (direction, limit) in [
        (Direction::Down, margin.vertical),
        (Direction::Up, margin.vertical),
        (Direction::Right, margin.horizontal),
        (Direction::Left, margin.horizontal),
    ] {
        // A card that the fence already touches does not keep the fence's other sides tight.
        let untouched: Vec<&Rect> =
            obstacles.iter().filter(|obstacle| !obstacle.intersects(grown)).collect();
        // Take the largest growth that could be almost doubled without meeting an obstacle. That
        // puts the fence no further than half-way to it.
        let cells = (1..=limit).rfind(|cells| {
            let twice_as_far = extended(grown, direction, 2 * cells - 1);
            !untouched.iter().any(|obstacle| obstacle.intersects(twice_as_far))
        });
        grown = extended(grown, direction, cells.unwrap_or(1));
    }
    grown
}

fn extended(rect: Rect, direction: Direction, cells: u16) -> Rect {
    let mut left = rect.x;
    let mut top = rect.y;
    let mut right = rect.right();
    let mut bottom = rect.bottom();
    match direction {
        Direction::Down => bottom += cells,
        Direction::Up => top = top.saturating_sub(cells),
        Direction::Right => right += cells,
        Direction::Left => left = left.saturating_sub(cells),
    }
    Rect::new(left, top, right - left, bottom - top)
}

/// Lists the cells at the edge of the union of `parts`. The edge of the stage needs no line.
fn outline(parts: &[Rect], area: Rect) -> Outline {
    let mut cells = Outline::new();
    for part in parts.iter().map(|part| part.intersection(area)).filter(|part| !part.is_empty()) {
        let top = Rect { height: 1, ..part };
        let bottom = Rect { y: part.bottom() - 1, ..top };
        let left = Rect { width: 1, ..part };
        let right = Rect { x: part.right() - 1, ..left };
        for side in [top, bottom, left, right] {
            cells.extend(side.positions().filter(|at| touches_outside(*at, parts, area)));
        }
    }

    // An inner corner lies on the edge of neither of the two parts that form it.
    let mut corners = Vec::new();
    for cell in &cells {
        for x in [cell.x.saturating_sub(1), cell.x + 1] {
            let beside = Position::new(x, cell.y);
            if area.contains(beside)
                && is_in_any(beside, parts)
                && touches_outside(beside, parts, area)
            {
                corners.push(beside);
            }
        }
    }
    cells.extend(corners);
    cells
}

/// Returns whether any of the cells around `at` is in `area` but in none of the `parts`.
fn touches_outside(at: Position, parts: &[Rect], area: Rect) -> bool {
    for x in at.x.saturating_sub(1)..=at.x + 1 {
        for y in at.y.saturating_sub(1)..=at.y + 1 {
            let neighbour = Position::new(x, y);
            if area.contains(neighbour) && !is_in_any(neighbour, parts) {
                return true;
            }
        }
    }
    false
}

fn is_in_any(at: Position, parts: &[Rect]) -> bool {
    parts.iter().any(|part| part.contains(at))
}
