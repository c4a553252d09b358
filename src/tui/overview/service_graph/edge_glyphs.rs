//! Turns the routes of edges into box-drawing characters.
//!
//! Each cell on a route has *arms* towards the neighbouring cells on that route. Routes from the
//! same caller (a *net*) merge their arms, so `╮` and `─` in one cell become `┬`.

use std::collections::BTreeMap;

use super::layout::Route;
use crate::tui::widgets::theme::StyleRole;

const UP: usize = 1;
const RIGHT: usize = 2;
const DOWN: usize = 4;
const LEFT: usize = 8;
/// Box-drawing characters, indexed by a bit mask of `UP`, `RIGHT`, `DOWN` and `LEFT`.
const THIN: [char; 16] =
    [' ', '│', '─', '╰', '│', '│', '╭', '├', '─', '╯', '─', '┴', '╮', '┤', '┬', '┼'];
const THICK: [char; 16] =
    [' ', '┃', '━', '┗', '┃', '┃', '┏', '┣', '━', '┛', '━', '┻', '┓', '┫', '┳', '╋'];

/// How strongly an edge's line is highlighted. A cell that several edges share uses the strongest
/// emphasis.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Emphasis {
    #[default]
    Normal,
    /// The edge belongs to the selected service.
    Selected,
    /// Calls fail or are stuck. The line is thick, so that it stands out without colour.
    Failing,
}

impl Emphasis {
    pub(crate) const fn style(self) -> StyleRole {
        match self {
            Emphasis::Normal => StyleRole::Muted,
            Emphasis::Selected => StyleRole::Accent,
            Emphasis::Failing => StyleRole::Failure,
        }
    }
}

/// A cell of the screen, as (x, y).
type Point = (u16, u16);

/// The part of one net that lies in one cell.
#[derive(Default)]
struct Stroke {
    /// A bit mask of `UP`, `RIGHT`, `DOWN` and `LEFT`.
    arms: usize,
    emphasis: Emphasis,
}

/// The strokes by their cell and the index of their net.
type Strokes = BTreeMap<(Point, usize), Stroke>;

/// Returns the glyph for every cell that an edge covers. Where unrelated edges cross, only the
/// vertical one is drawn, so that a crossing never looks like a junction.
pub(super) fn glyphs<'a>(
    routes: impl Iterator<Item = (&'a Route, Emphasis)>,
) -> BTreeMap<Point, (char, Emphasis)> {
    let mut strokes = Strokes::new();
    let mut arrowheads = Vec::new();
    for (route, emphasis) in routes {
        add_strokes(&mut strokes, route, emphasis);
        // A route always ends with a horizontal run, and the arrowhead points the same way.
        if let [.., (last_corner_x, _), (x, y)] = route.path[..] {
            let arrowhead = if last_corner_x < x { '►' } else { '◄' };
            arrowheads.push(((x, y), (arrowhead, emphasis)));
        }
    }

    let mut glyphs = BTreeMap::new();
    for ((point, _), Stroke { arms, emphasis }) in strokes {
        let glyph = if emphasis == Emphasis::Failing { THICK[arms] } else { THIN[arms] };
        let is_vertical = arms & (UP | DOWN) != 0;
        if is_vertical || !glyphs.contains_key(&point) {
            glyphs.insert(point, (glyph, emphasis));
        }
    }
    glyphs.extend(arrowheads);
    glyphs
}

fn add_strokes(strokes: &mut Strokes, route: &Route, emphasis: Emphasis) {
    let mut add_arm = |point: Point, arm: usize| {
        let stroke = strokes.entry((point, route.net)).or_default();
        stroke.arms |= arm;
        stroke.emphasis = stroke.emphasis.max(emphasis);
    };
    // The line between two corners is either horizontal or vertical, so only one inner loop runs.
    for corners in route.path.windows(2) {
        let (left, top) = corners[0].min(corners[1]);
        let (right, bottom) = corners[0].max(corners[1]);
        for x in left..right {
            add_arm((x, top), RIGHT);
            add_arm((x + 1, top), LEFT);
        }
        for y in top..bottom {
            add_arm((left, y), DOWN);
            add_arm((left, y + 1), UP);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::rngs::Xoshiro256PlusPlus;
    use rand::{RngExt, SeedableRng};
    use ratatui::layout::{Rect, Size};

    use super::super::assign_columns::Layers;
    use super::super::layout::{Placement, place};
    use super::*;

    /// Recovers the graph's edges from the drawn glyphs, by following the lines from each node to
    /// their arrowheads.
    fn read(placement: &Placement) -> BTreeSet<(usize, usize)> {
        let glyphs = glyphs(placement.routes.iter().map(|route| (route, Emphasis::Normal)));
        let node_at = |at: (u16, u16)| placement.nodes.iter().position(|it| it.contains(at.into()));
        assert!(glyphs.keys().all(|at| node_at(*at).is_none()), "a line runs through a node");
        let mut open = Vec::new();
        for (node, at) in placement.nodes.iter().enumerate() {
            for y in at.y..at.bottom() {
                open.extend([(node, (at.x, y), LEFT), (node, (at.right() - 1, y), RIGHT)]);
            }
        }
        let mut edges = BTreeSet::new();
        while let Some((caller, (x, y), heading)) = open.pop() {
            let (at, behind) = match heading {
                UP => ((x, y - 1), DOWN),
                DOWN => ((x, y + 1), UP),
                LEFT => ((x - 1, y), RIGHT),
                _ => ((x + 1, y), LEFT),
            };
            match (glyphs.get(&at).map(|cell| cell.0), heading) {
                (Some('►'), RIGHT) => edges.extend(node_at((at.0 + 1, y)).map(|to| (caller, to))),
                (Some('◄'), LEFT) => edges.extend(node_at((at.0 - 1, y)).map(|to| (caller, to))),
                (None | Some('►' | '◄'), _) => {}
                (Some('│'), LEFT | RIGHT) => open.push((caller, at, heading)),
                (Some(glyph), _) => {
                    let arms = THIN.iter().rposition(|it| *it == glyph).expect("a line");
                    assert!(arms & behind != 0, "a line is broken at {at:?}");
                    let onward = [UP, RIGHT, DOWN, LEFT].into_iter().filter(|arm| arms & arm != 0);
                    open.extend(onward.filter(|arm| *arm != behind).map(|arm| (caller, at, arm)));
                }
            }
        }
        edges
    }

    #[test]
    #[ignore = "slow"]
    fn the_lines_of_a_random_graph_show_exactly_its_edges() {
        for seed in 0..300 {
            let mut random = Xoshiro256PlusPlus::seed_from_u64(seed);
            let count = random.random_range(1..16);
            let mut node = || random.random_range(0..count);
            let edges: BTreeSet<_> = (0..count * 2).map(|_| (node(), node())).collect();
            let layers = Layers::new(count, edges.iter().copied().collect());
            let sizes = vec![Size::new(9, 3); count];
            let placement = place(&layers, &sizes, 0, Rect::new(1, 1, 400, 100));
            assert_eq!(placement.as_ref().map(read), Some(edges), "seed {seed}");
        }
    }
}
