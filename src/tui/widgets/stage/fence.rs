//! Walls and frames around groups of cards, and cuts through single links.

use std::collections::BTreeSet;

use ratatui::layout::{Position, Rect};
use unicode_width::UnicodeWidthStr;

use super::ground::{Ground, Use};
use super::path::Path;
use super::{Stage, dots};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The glyph for each set of neighbouring cells: 1 is left, 2 right, 4 above and 8 below.
const SOLID: &str = "━━━━┃┛┗┻┃┓┏┳┃┫┣╋";
const LEAKY: &str = "╌╌╌╌┊┛┗┻┊┓┏┳┊┫┣╋";
const THIN: &str = "────│╯╰┴│╮╭┬│┤├┼";
/// The most columns and rows from a card to a wall, which leave a message some way to be seen.
const WALL_MARGIN: (u16, u16) = (7, 3);
const FRAME_MARGIN: (u16, u16) = (2, 1);
const GATE_LABEL: &str = " not blocked ";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FenceKind {
    /// No message between nodes passes it.
    Wall,
    /// Messages pass it in one direction.
    OneWay,
    /// It only marks a group, such as a zone.
    Frame,
}

#[derive(Clone, Debug)]
pub(crate) struct Fence {
    pub kind: FenceKind,
    /// The cards inside it, in order.
    pub members: Vec<usize>,
    /// Its wordings, longest first.
    pub labels: Vec<String>,
    /// The pairs of cards that still reach each other through it. It has a gap for each.
    pub gates: Vec<(usize, usize)>,
}

/// A link that is cut although no wall runs between its ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Cut {
    pub from: usize,
    pub to: usize,
    /// Whether messages from `to` still reach `from`.
    pub is_one_way: bool,
}

/// Returns the cells of each fence, and notes what the walls enclose.
pub(super) fn lay(stage: &Stage, ground: &mut Ground) -> Vec<BTreeSet<Position>> {
    let mut outlines = Vec::new();
    for fence in &stage.fences {
        // A wide margin would leave a low stage no middle.
        let margin = match fence.kind {
            FenceKind::Frame => FRAME_MARGIN,
            _ => (WALL_MARGIN.0, WALL_MARGIN.1.min(ground.area.height / 6).max(1)),
        };
        let yard = side(fence, ground)
            .or_else(|| straddled(fence, margin, ground))
            .unwrap_or_else(|| yard(fence, margin, None, ground));
        outlines.push(outline(&yard, ground.area));
        if fence.kind != FenceKind::Frame {
            ground.yards.push((fence.members.clone(), yard));
        }
    }
    outlines
}

/// Returns a card's frame with as much of a margin on each side as leaves the other half of the
/// way to the next card outside the fence.
fn widened(frame: Rect, (columns, rows): (u16, u16), others: &[Rect]) -> Rect {
    let extend = |at: Rect, side: usize, by: u16| {
        let (mut left, mut top, mut right, mut bottom) = (at.x, at.y, at.right(), at.bottom());
        match side {
            0 => bottom += by,
            1 => top = top.saturating_sub(by),
            2 => right += by,
            _ => left = left.saturating_sub(by),
        }
        Rect::new(left, top, right - left, bottom - top)
    };
    [rows, rows, columns, columns].into_iter().enumerate().fold(frame, |at, (side, most)| {
        // A card that the fence already touches is no reason to keep the other sides tight.
        let others: Vec<&Rect> = others.iter().filter(|it| !it.intersects(at)).collect();
        let is_clear =
            |by: &u16| !others.iter().any(|it| it.intersects(extend(at, side, 2 * by - 1)));
        extend(at, side, (1..=most).rfind(is_clear).unwrap_or(1))
    })
}

/// Returns the whole side of a grid that the members are on, unless other cards are among them.
fn side(fence: &Fence, ground: &Ground) -> Option<Vec<Rect>> {
    let all = fence.members.iter().map(|card| ground.frames[*card]).reduce(Rect::union)?;
    let others = (0..ground.frames.len()).filter(|card| !fence.members.contains(card));
    let others: Vec<Rect> = others.map(|card| ground.frames[card]).collect();
    let is_apart = ground.is_grid && others.iter().all(|it| !it.intersects(all));
    is_apart.then(|| vec![widened(all, (ground.area.width, ground.area.height), &others)])
}

/// Returns the areas that a fence encloses: one around each member, and those that join them.
/// It may run through the card `ignored`.
fn yard(fence: &Fence, margin: (u16, u16), ignored: Option<usize>, ground: &Ground) -> Vec<Rect> {
    let others = (0..ground.frames.len())
        .filter(|card| !fence.members.contains(card) && Some(*card) != ignored);
    let others: Vec<Rect> = others.map(|card| ground.frames[card]).collect();
    let around = |card: &usize| widened(ground.frames[*card], margin, &others);
    let mut yard: Vec<Rect> = fence.members.iter().map(around).collect();
    let middle = i32::from(ground.area.y) * 2 + i32::from(ground.area.height);
    let distance = |it: Rect| (i32::from(it.y) * 2 + i32::from(it.height) - middle).abs();
    for index in 1..fence.members.len() {
        // Join two neighbours round the outer corner, which leaves the middle to the others.
        let (one, other) = (yard[index - 1], yard[index]);
        let (outer, inner) =
            if distance(one) >= distance(other) { (one, other) } else { (other, one) };
        let both = one.union(other);
        yard.push(Rect { y: outer.y, height: outer.height, ..both });
        yard.push(Rect { x: inner.x, width: inner.width, ..both });
    }
    yard
}

/// Returns a yard whose wall ends at the card that has a gate in it, if that card is level with the
/// wall. The card then touches both sides, and needs no gate.
fn straddled(fence: &Fence, margin: (u16, u16), ground: &Ground) -> Option<Vec<Rect>> {
    let (outsider, _) = *fence.gates.first()?;
    let (card, mut yard) = (ground.frames[outsider], yard(fence, margin, Some(outsider), ground));
    let is_level = |y: u16| card.y < y && y + 1 < card.bottom();
    let meets = |part: &&mut Rect| {
        part.x <= card.right() + margin.0 && (is_level(part.y) || is_level(part.bottom() - 1))
    };
    let part = yard.iter_mut().find(meets)?;
    *part = Rect { x: card.x.min(part.x), width: part.right() - card.x.min(part.x), ..*part };
    Some(yard)
}

/// Lists the cells at the edge of a yard. The edge of the stage needs no line.
fn outline(yard: &[Rect], area: Rect) -> BTreeSet<Position> {
    let is_outside = |x: u16, y: u16| {
        let at = Position::new(x, y);
        area.contains(at) && !yard.iter().any(|part| part.contains(at))
    };
    let is_edge = |at: &Position| {
        let (xs, ys) = (at.x.saturating_sub(1)..=at.x + 1, at.y.saturating_sub(1)..=at.y + 1);
        xs.into_iter().any(|x| ys.clone().any(|y| is_outside(x, y)))
    };
    let mut cells = BTreeSet::new();
    for part in yard.iter().map(|part| part.intersection(area)).filter(|part| !part.is_empty()) {
        let rows = [part.y, part.bottom() - 1].map(|y| Rect { y, height: 1, ..part });
        let columns = [part.x, part.right() - 1].map(|x| Rect { x, width: 1, ..part });
        cells.extend(rows.into_iter().chain(columns).flat_map(Rect::positions).filter(is_edge));
    }
    // An inner corner lies on the edge of neither of the two parts that form it.
    let beside = cells.iter().flat_map(|at| [at.x.saturating_sub(1), at.x + 1].map(|x| (x, at.y)));
    let is_inside = |at: &Position| area.contains(*at) && !is_outside(at.x, at.y);
    let corners: Vec<Position> =
        beside.map(Position::from).filter(is_inside).filter(is_edge).collect();
    cells.extend(corners);
    cells
}

/// Draws the fences and the cuts.
pub(super) fn draw(
    stage: &Stage,
    outlines: &[BTreeSet<Position>],
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) {
    for (fence, cells) in stage.fences.iter().zip(outlines) {
        let is_needed = |(outsider, _): &&(usize, usize)| {
            let touches = cells.iter().any(|at| ground.frames[*outsider].contains(*at));
            // In a low stage, a gate would take too much of its wall.
            !ground.is_low() && !touches
        };
        let gates = fence.gates.iter().filter(is_needed);
        let gates: Vec<Path> =
            gates.filter_map(|ends| Path::between(ground, *ends, 0.0, true)).collect();
        let gaps: BTreeSet<Position> = gates.iter().flat_map(|it| gap(it, cells)).collect();
        let (glyphs, used_as) = match fence.kind {
            FenceKind::Wall => (SOLID, Use::Wall),
            FenceKind::OneWay => (LEAKY, Use::Wall),
            FenceKind::Frame => (THIN, Use::Fence),
        };
        let has = |x, y| cells.contains(&Position::new(x, y));
        for &at in cells.difference(&gaps) {
            if ground.get(at) == Use::Card {
                continue;
            }
            let Position { x, y } = at;
            let around = [
                has(x, y + 1),
                has(x, y.wrapping_sub(1)),
                has(x + 1, y),
                has(x.wrapping_sub(1), y),
            ];
            let index = around.into_iter().fold(0, |bits, it| bits * 2 + usize::from(it));
            // In ASCII, a thick line would look like a card's border.
            let is_solid = canvas.theme.ascii && fence.kind == FenceKind::Wall;
            let glyph = if is_solid { Some('#') } else { glyphs.chars().nth(index) };
            canvas.glyph(x, y, glyph.unwrap_or(' '), StyleRole::Active);
            ground.set(at, used_as);
        }
        for gate in &gates {
            dots::draw(gate, (0..gate.dots.len(), 3), StyleRole::Muted, ground, canvas);
            let (at, width) = (gate.cell(gate.index_at(0.25)), GATE_LABEL.len() as u16);
            let label =
                Rect::new(at.x.saturating_sub(width / 2).max(ground.area.x), at.y, width, 1);
            if label.positions().all(|at| ground.get(at) == Use::Free) {
                canvas.put(label.x, label.y, GATE_LABEL, StyleRole::Muted);
                ground.fill(label, Use::Line);
                ground.gate_labels.push(label);
            }
        }
        draw_label(fence, cells, used_as, ground, canvas);
    }
    stage.cuts.iter().for_each(|cut| draw_cut(*cut, ground, canvas));
}

/// Erases what is left of each gate's label if a message has been drawn over a part of it.
pub(super) fn erase_crossed_labels(ground: &Ground, canvas: &mut Canvas<'_>) {
    for label in &ground.gate_labels {
        let letters = || label.positions().zip(GATE_LABEL.chars()).filter(|it| it.1 != ' ');
        let is_left = |(at, letter): &(Position, char)| {
            ground.get(*at) < Use::Text && canvas.buf[*at].symbol().starts_with(*letter)
        };
        let left: Vec<_> = letters().filter(is_left).collect();
        if left.len() < letters().count() {
            left.iter().for_each(|(at, _)| _ = canvas.glyph(at.x, at.y, ' ', StyleRole::Muted));
        }
    }
}

/// Lists the cells of a fence that a path needs to pass it.
fn gap(path: &Path, fence: &BTreeSet<Position>) -> Vec<Position> {
    let mut cells = (0..path.dots.len()).map(|index| path.cell(index));
    let Some(at) = cells.find(|at| fence.contains(at)) else { return Vec::new() };
    [at.x.saturating_sub(1), at.x, at.x + 1].map(|x| Position::new(x, at.y)).into()
}

/// Writes a fence's label into a level stretch, as far from the middle of the stage as it can, since
/// messages cross there. An upright fence has its label beside its lower end.
fn draw_label(
    fence: &Fence,
    cells: &BTreeSet<Position>,
    used_as: Use,
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) {
    let middle = ground.area.x + ground.area.width / 2;
    let inside = |label: &String| {
        let length = label.width() as u16 + 4;
        let stretches = cells.iter().map(|at| Rect::new(at.x, at.y, length, 1));
        let level = stretches.filter(|it| it.positions().all(|at| ground.get(at) == used_as));
        let at = level.max_by_key(|it| (it.x + length / 2).abs_diff(middle))?;
        Some((Rect { x: at.x + 1, width: length - 2, ..at }, format!(" {label} ")))
    };
    let beside = |label: &String| {
        let (end, length) = (cells.iter().max_by_key(|at| at.y)?, label.width() as u16 + 2);
        let places =
            [end.x + 1, end.x.saturating_sub(length)].map(|x| Rect::new(x, end.y, length, 1));
        let at =
            places.into_iter().find(|it| it.positions().all(|at| ground.get(at) == Use::Free))?;
        Some((at, format!(" {label} ")))
    };
    // An upright wall across a grid has its name as low as the cards allow.
    let across = |label: &String| {
        let length = label.width() as u16 + 2;
        let places = cells
            .iter()
            .rev()
            .map(|at| Rect::new(at.x.saturating_sub(length / 2), at.y, length, 1));
        let is_free = |at: Position| ground.get(at) == Use::Free || cells.contains(&at);
        let at = places
            .filter(|it| ground.is_grid && it.positions().all(is_free))
            .max_by_key(|it| it.y)?;
        Some((at, format!(" {label} ")))
    };
    let labels = || fence.labels.iter();
    let found = labels()
        .find_map(inside)
        .or_else(|| labels().find_map(across))
        .or_else(|| labels().find_map(beside));
    if let Some((at, label)) = found {
        canvas.put(at.x, at.y, &label, StyleRole::Active);
        ground.fill(at, Use::Text);
    }
}

/// Draws a link with a short wall across it. If it is cut in one direction, the wall is dashed.
fn draw_cut(cut: Cut, ground: &mut Ground, canvas: &mut Canvas<'_>) {
    let Some(path) = Path::between(ground, (cut.from, cut.to), 0.0, false) else { return };
    dots::draw(&path, (0..path.dots.len(), 3), StyleRole::Lost, ground, canvas);
    // Links cross in the middle of the ring, where it would be unclear which of them is cut.
    let index = path.index_at(0.35);
    let (at, (dx, dy)) = (path.cell(index), path.heading(index));
    let (wall, glyph) = match (dx.abs() > dy.abs(), cut.is_one_way) {
        (true, is_leaky) => (Rect::new(at.x, at.y, 1, 1), if is_leaky { '┊' } else { '┃' }),
        (false, is_leaky) => {
            (Rect::new(at.x.saturating_sub(1), at.y, 3, 1), if is_leaky { '╌' } else { '━' })
        }
    };
    for at in wall.positions().filter(|at| ground.get(*at) < Use::Text).collect::<Vec<_>>() {
        canvas.glyph(at.x, at.y, glyph, StyleRole::Active);
        ground.set(at, Use::Wall);
    }
    ground.cuts.push(((cut.from, cut.to), at));
}
