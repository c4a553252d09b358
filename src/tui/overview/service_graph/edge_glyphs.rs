//! Turns the routes of edges into box-drawing characters.

use std::collections::BTreeMap;

use super::layout::Route;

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

/// Returns the glyph for every cell that an edge covers. Where unrelated edges cross, only the
/// vertical one is drawn, so that a crossing never looks like a junction.
pub(super) fn glyphs<'a>(
    routes: impl Iterator<Item = (&'a Route, Emphasis)>,
) -> BTreeMap<(u16, u16), (char, Emphasis)> {
    let mut cells: BTreeMap<((u16, u16), usize), (usize, Emphasis)> = BTreeMap::new();
    let mut arrows = Vec::new();
    for (route, emphasis) in routes {
        let mut add = |at: (u16, u16), arm: usize| {
            let cell = cells.entry((at, route.net)).or_default();
            *cell = (cell.0 | arm, cell.1.max(emphasis));
        };
        for leg in route.path.windows(2) {
            let ((x, y), (to_x, to_y)) = (leg[0].min(leg[1]), leg[0].max(leg[1]));
            for x in x..to_x {
                add((x, y), RIGHT);
                add((x + 1, y), LEFT);
            }
            for y in y..to_y {
                add((x, y), DOWN);
                add((x, y + 1), UP);
            }
        }
        if let [.., before, tip] = route.path[..] {
            arrows.push((tip, (if before.0 < tip.0 { '►' } else { '◄' }, emphasis)));
        }
    }
    let mut glyphs = BTreeMap::new();
    for ((at, _), (arms, emphasis)) in cells {
        let glyph = if emphasis == Emphasis::Failing { THICK[arms] } else { THIN[arms] };
        if arms & (UP | DOWN) != 0 || !glyphs.contains_key(&at) {
            glyphs.insert(at, (glyph, emphasis));
        }
    }
    glyphs.extend(arrows);
    glyphs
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
