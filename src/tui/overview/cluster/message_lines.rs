//! Draws messages as labelled lines between node boxes.
//!
//! Each message takes the shortest path of at most two corners that avoids boxes and labels and
//! has room for its own label. A message without such a path is left out.

use ratatui::layout::{Position, Rect};
use unicode_width::UnicodeWidthStr;

use super::layout::ClusterLayout;
use super::select_messages::{Message, PROGRESS_MAX};
use super::wall::Wall;
use crate::sim::collections::Sort;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Bit flag for a screen cell that holds a horizontal line. `VERTICAL` marks a vertical line, and
/// `BLOCKED` a box or a label.
const HORIZONTAL: u8 = 1;
const VERTICAL: u8 = 2;
const BLOCKED: u8 = 4;
/// Flag for a cell whose line belongs to a message, not to a zone frame. It is combined with the
/// flag for the line's direction.
const MESSAGE: u8 = 8;
/// Flag for a cell of the wall of a partition.
const WALL: u8 = 16;

/// A message line's route on screen: its start point, each bend and its end point.
type Corners = Vec<Position>;

/// One screen cell of a message line, with its direction flags (`HORIZONTAL`, `VERTICAL`, or both
/// at a bend).
type PathCell = (Position, u8);

/// Tracks which screen cells are occupied by boxes, labels and lines, so that new message lines can
/// avoid them.
struct OccupancyGrid {
    area: Rect,
    cells: Vec<u8>,
}

impl OccupancyGrid {
    fn new(plan: &ClusterLayout, area: Rect) -> OccupancyGrid {
        let mut grid = OccupancyGrid { area, cells: vec![0; area.area() as usize] };
        for zone in &plan.zones {
            let at = zone.area;
            for y in [at.y, at.bottom() - 1] {
                grid.fill(Rect { y, height: 1, ..at }, HORIZONTAL);
            }
            for x in [at.x, at.right() - 1] {
                grid.fill(Rect { x, width: 1, ..at }, VERTICAL);
            }
            grid.fill(Rect::new(at.x + 2, at.y, zone.name.width() as u16 + 2, 1), BLOCKED);
        }
        plan.boxes.iter().for_each(|at| grid.fill(*at, BLOCKED));
        grid
    }

    fn index(&self, at: Position) -> Option<usize> {
        let (x, y) = (at.x.checked_sub(self.area.x)?, at.y.checked_sub(self.area.y)?);
        let index = usize::from(y) * usize::from(self.area.width) + usize::from(x);
        self.area.contains(at).then_some(index)
    }

    fn get(&self, at: Position) -> u8 {
        self.index(at).map_or(BLOCKED, |index| self.cells[index])
    }

    fn fill(&mut self, area: Rect, bits: u8) {
        for at in area.positions() {
            if let Some(index) = self.index(at) {
                self.cells[index] |= bits;
            }
        }
    }

    /// Returns whether a line can be drawn along `path` without overlapping anything. It may cross
    /// zone frames at a right angle, and other messages' lines too if `may_cross` is set.
    fn allows(&self, path: &[PathCell], may_cross: bool) -> bool {
        let blocked = if may_cross { BLOCKED } else { BLOCKED | MESSAGE };
        path.iter().all(|(at, runs)| self.get(*at) & (blocked | runs) == 0)
    }
}

pub(super) fn draw(
    plan: &ClusterLayout,
    messages: &[Message],
    wall: &Wall,
    canvas: &mut Canvas<'_>,
) {
    let mut grid = OccupancyGrid::new(plan, canvas.area);
    wall.cells.iter().for_each(|at| grid.fill(Rect::new(at.x, at.y, 1, 1), WALL));
    for message in messages {
        // Always compute the route from the lower-numbered node to the higher-numbered one, so that
        // a reply is drawn along the same path as its request.
        let ends = [message.from.min(message.to), message.from.max(message.to)];
        let [Some(one), Some(other)] = ends.map(|node| plan.boxes.get(node.index())) else {
            continue;
        };
        let mut candidates = candidate_routes(plan, *one, *other);
        if message.from > message.to {
            candidates.iter_mut().for_each(|corners| corners.reverse());
        }
        let mut attempts = message.labels.iter().flat_map(|label| [(label, false), (label, true)]);
        let found = attempts.find_map(|(label, may_cross)| {
            candidates.iter().find_map(|corners| {
                let mut path = path_cells(corners, plan.boxes[message.from.index()]);
                match path.iter().position(|(at, _)| wall.cells.contains(at)) {
                    Some(step) if message.lost => path.truncate(step + 1),
                    Some(_) if wall.is_solid => return None,
                    _ => {}
                }
                let label = grid.allows(&path, may_cross).then_some(label)?;
                let (at, text) = place_label(&grid, &path, message, label, plan)?;
                Some((path, at, text))
            })
        });
        if let Some((path, at, text)) = found {
            draw_line(&path, message, at, plan, &mut grid, canvas);
            canvas.put(
                at.x,
                at.y,
                &text,
                if message.is_in_flight { StyleRole::Title } else { StyleRole::Muted },
            );
            if let Some(cross) = text.chars().position(|glyph| glyph == '╳') {
                canvas.glyph(at.x + cross as u16, at.y, '╳', StyleRole::Active);
            }
            grid.fill(at, BLOCKED);
        }
    }
}

/// Lists the possible routes for a line between two node boxes, sorted by number of bends and then
/// by length.
fn candidate_routes(plan: &ClusterLayout, from: Rect, to: Rect) -> Vec<Corners> {
    let at = Position::new;
    let ports = |of: Rect| [of.x + 1, of.x + 4, of.right() - 5, of.right() - 2];
    let rows = |of: Rect| of.y + 1..of.bottom() - 1;
    let side = |of: Rect, other: Rect| if other.x > of.x { of.right() } else { of.x - 1 };
    let edge = |of: Rect| {
        if of.y < plan.message_rows.start {
            plan.message_rows.start
        } else {
            plan.message_rows.end - 1
        }
    };
    let mut paths: Vec<Corners> = Vec::new();
    if from.x == to.x {
        paths.extend(ports(from).map(|x| vec![at(x, edge(from)), at(x, edge(to))]));
        return paths;
    }
    if from.y == to.y {
        paths.extend(rows(from).map(|y| vec![at(side(from, to), y), at(side(to, from), y)]));
    } else {
        for (y, x) in rows(from).flat_map(|y| ports(to).map(|x| (y, x))) {
            paths.push(vec![at(side(from, to), y), at(x, y), at(x, edge(to))]);
        }
        for (y, x) in rows(to).flat_map(|y| ports(from).map(|x| (y, x))) {
            paths.push(vec![at(x, edge(from)), at(x, y), at(side(to, from), y)]);
        }
    }
    let spacing = if plan.message_rows.len() > 6 { 2 } else { 1 };
    for y in plan.message_rows.clone().step_by(spacing) {
        for (start, end) in ports(from).into_iter().flat_map(|x| ports(to).map(|end| (x, end))) {
            paths.push(vec![at(start, edge(from)), at(start, y), at(end, y), at(end, edge(to))]);
        }
    }
    let length = |corners: &Corners| -> u16 {
        corners
            .windows(2)
            .map(|leg| leg[0].x.abs_diff(leg[1].x) + leg[0].y.abs_diff(leg[1].y))
            .sum()
    };
    paths.order_by_cached_key(|corners| (corners.len(), length(corners)));
    paths
}

/// Expands a route's corner points into every cell along it. Its segments alternate between
/// horizontal and vertical.
fn path_cells(corners: &Corners, sender: Rect) -> Vec<PathCell> {
    let leaves_sideways = !(sender.x..sender.right()).contains(&corners[0].x);
    let mut runs = if leaves_sideways { HORIZONTAL } else { VERTICAL };
    let mut path = vec![(corners[0], 0)];
    for end in &corners[1..] {
        let last = path.len() - 1;
        path[last].1 |= runs;
        let mut at = path[last].0;
        while at != *end {
            let towards = |from: u16, to: u16| from + u16::from(to > from) - u16::from(to < from);
            at = Position::new(towards(at.x, end.x), towards(at.y, end.y));
            path.push((at, runs));
        }
        runs ^= HORIZONTAL | VERTICAL;
    }
    path
}

/// Returns the cells before and after the cell at index `step` of a path. At either end of the
/// path, the missing neighbour is a cell of the sender's or receiver's box.
fn neighbours(
    path: &[PathCell],
    step: usize,
    message: &Message,
    plan: &ClusterLayout,
) -> [Position; 2] {
    let at = path[step].0;
    let inside = |node: crate::sim::Address| {
        let of = plan.boxes[node.index()];
        Position::new(at.x.clamp(of.x, of.right() - 1), at.y.clamp(of.y, of.bottom() - 1))
    };
    let before = step.checked_sub(1).map_or_else(|| inside(message.from), |step| path[step].0);
    [before, path.get(step + 1).map_or_else(|| inside(message.to), |next| next.0)]
}

fn arrow(from: Position, to: Position) -> char {
    match (to.x.cmp(&from.x), to.y > from.y) {
        (std::cmp::Ordering::Greater, _) => '►',
        (std::cmp::Ordering::Less, _) => '◄',
        (_, true) => '▼',
        (_, false) => '▲',
    }
}

/// Chooses where to draw a message's label: the free position on its path that best matches how far
/// the message has travelled.
fn place_label(
    grid: &OccupancyGrid,
    path: &[PathCell],
    message: &Message,
    label: &str,
    plan: &ClusterLayout,
) -> Option<(Rect, String)> {
    let is_stopped = path.last().is_some_and(|(at, _)| grid.get(*at) & WALL != 0);
    let progress = if is_stopped { PROGRESS_MAX } else { message.progress };
    let wanted = ((path.len() as u64 - 1) * progress / PROGRESS_MAX) as usize;
    let mut steps: Vec<usize> = (0..path.len()).collect();
    steps.order_by_key(|step| step.abs_diff(wanted));
    let width = label.width() as u16 + 1 + u16::from(message.lost);
    steps.into_iter().find_map(|step| {
        let (at, runs) = path[step];
        let direction = arrow(at, neighbours(path, step, message, plan)[1]);
        let cross = if message.lost { "╳" } else { "" };
        let head_first = Some((at.x, format!("{cross}{direction}{label}")));
        let head_last =
            (at.x + 1).checked_sub(width).map(|x| (x, format!("{label}{direction}{cross}")));
        let wordings = match (runs, direction) {
            (HORIZONTAL, '►') => [head_last, None],
            (HORIZONTAL, _) => [head_first, None],
            (VERTICAL, _) => [head_first, head_last],
            _ => [None, None],
        };
        wordings.into_iter().flatten().find_map(|(x, text)| {
            let place = Rect::new(x, at.y, width, 1);
            // On a horizontal segment, the whole label must lie on the line. On a vertical segment,
            // the label must overlap the line in exactly one cell.
            let covered = path.iter().filter(|(at, own)| *own == runs && place.contains(*at));
            let is_on_path =
                covered.count() == if runs == HORIZONTAL { usize::from(width) } else { 1 };
            let is_free = place.positions().all(|at| grid.get(at) == 0);
            (is_on_path && is_free).then_some((place, text))
        })
    })
}

fn draw_line(
    path: &[PathCell],
    message: &Message,
    label: Rect,
    plan: &ClusterLayout,
    grid: &mut OccupancyGrid,
    canvas: &mut Canvas<'_>,
) {
    // The message's label has an arrowhead of its own. If the label is within three cells of the
    // end of the line, do not draw a second arrowhead there.
    let has_head = !message.lost && !path.iter().rev().take(3).any(|(at, _)| label.contains(*at));
    for (step, (at, runs)) in path.iter().copied().enumerate() {
        if grid.get(at) & WALL != 0 {
            continue;
        }
        let around = neighbours(path, step, message, plan);
        let has = |towards: char| around.iter().any(|next| arrow(at, *next) == towards);
        let glyph = match (runs, has('►'), has('▼')) {
            _ if step + 1 == path.len() && has_head => arrow(at, around[1]),
            _ if grid.get(at) != 0 => '┼',
            (HORIZONTAL, ..) => '─',
            (VERTICAL, ..) => '│',
            (_, true, true) => '┌',
            (_, true, false) => '└',
            (_, false, true) => '┐',
            (_, false, false) => '┘',
        };
        canvas.glyph(at.x, at.y, glyph, StyleRole::Border);
        grid.fill(Rect::new(at.x, at.y, 1, 1), runs | MESSAGE);
    }
}
