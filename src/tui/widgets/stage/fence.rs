//! Draws network faults and groups on the stage, where each node is a box called a *card*.
//!
//! A `Fence` is a line around some cards: the wall of a partition, or a frame around a zone. A
//! *gate* is a gap in a wall, for a link that still works. A `Cut` is a short wall across a single
//! link. `outline` finds the cells of a fence, and the `Ground` records which cells are in use.

use ratatui::layout::{Position, Rect};
use unicode_width::UnicodeWidthStr;

use super::Stage;
use super::dots::{self, Pen};
use super::ground::{CutPlace, Ground, Layer};
use super::outline::Outline;
use super::path::{MIDDLE_LANE, Path, Purpose};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The glyph for each set of neighbouring fence cells. Its index is the sum of 1 for a neighbour on
/// the left, 2 on the right, 4 above and 8 below. For example, right and below give 10: `┏`.
const WALL_GLYPHS: &str = "━━━━┃┛┗┻┃┓┏┳┃┫┣╋";
const ONE_WAY_GLYPHS: &str = "╌╌╌╌┊┛┗┻┊┓┏┳┊┫┣╋";
const FRAME_GLYPHS: &str = "────│╯╰┴│╮╭┬│┤├┼";
const GATE_LABEL: &str = " not blocked ";
/// The distance between the dots of a link that is cut or passes through a gate.
const LINK_STEP: usize = 3;
/// Where a gate's label is, as a share of the way from the card outside the wall.
const GATE_LABEL_SHARE: f32 = 0.25;
/// Where a cut is, as a share of its link. It is short of half-way, because links cross in the
/// middle of the ring, where it would be unclear which of them is cut.
const CUT_SHARE: f32 = 0.35;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FenceKind {
    /// No message between nodes passes it.
    Wall,
    /// Messages pass it in one direction.
    OneWay,
    /// It only marks a group, such as a zone.
    Frame,
}

impl FenceKind {
    const fn layer(self) -> Layer {
        match self {
            FenceKind::Wall | FenceKind::OneWay => Layer::Wall,
            FenceKind::Frame => Layer::Fence,
        }
    }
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

/// Draws the fences and the cuts.
pub(super) fn draw(
    stage: &Stage,
    outlines: &[Outline],
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) {
    for (fence, outline) in stage.fences.iter().zip(outlines) {
        draw_fence(fence, outline, ground, canvas);
    }
    for &cut in &stage.cuts {
        draw_cut(cut, ground, canvas);
    }
}

fn draw_fence(fence: &Fence, outline: &Outline, ground: &mut Ground, canvas: &mut Canvas<'_>) {
    let gates = gate_paths(fence, outline, ground);
    let gaps: Outline = gates.iter().flat_map(|path| gap_for(path, outline)).collect();
    for &at in outline.difference(&gaps) {
        if ground.layer(at) != Layer::Card {
            let glyph = fence_glyph(fence.kind, outline, at, canvas.theme.ascii);
            canvas.glyph(at.x, at.y, glyph, StyleRole::Active);
            ground.set(at, fence.kind.layer());
        }
    }

    for path in &gates {
        draw_gate(path, ground, canvas);
    }
    draw_label(fence, outline, ground, canvas);
}

/// Returns the glyph that joins a cell of a fence to its neighbours.
fn fence_glyph(kind: FenceKind, outline: &Outline, at: Position, is_ascii: bool) -> char {
    let glyphs = match kind {
        // In ASCII, a thick line would look like a card's border.
        FenceKind::Wall if is_ascii => return '#',
        FenceKind::Wall => WALL_GLYPHS,
        FenceKind::OneWay => ONE_WAY_GLYPHS,
        FenceKind::Frame => FRAME_GLYPHS,
    };

    let Position { x, y } = at;
    let neighbours = [(x.wrapping_sub(1), y), (x + 1, y), (x, y.wrapping_sub(1)), (x, y + 1)];
    let mut index = 0;
    for (bit, neighbour) in neighbours.into_iter().enumerate() {
        if outline.contains(&neighbour.into()) {
            index |= 1 << bit;
        }
    }
    glyphs.chars().nth(index).unwrap_or(' ')
}

/// Returns the path of each link that needs a gap in the fence.
fn gate_paths(fence: &Fence, outline: &Outline, ground: &Ground) -> Vec<Path> {
    // In a low stage, a gate would take too much of its wall.
    if ground.is_low() {
        return Vec::new();
    }

    let mut paths = Vec::new();
    for &(outside_card, member) in &fence.gates {
        // If the wall runs into the outside card, that card is on both sides and needs no gap.
        let touches_both_sides = outline.iter().any(|at| ground.frames[outside_card].contains(*at));
        if !touches_both_sides
            && let Some(path) =
                Path::between(ground, (outside_card, member), MIDDLE_LANE, Purpose::Arrow)
        {
            paths.push(path);
        }
    }
    paths
}

/// Lists the cells to leave out of a fence so that a path can pass: the first cell at which they
/// meet, and its left and right neighbours.
fn gap_for(path: &Path, outline: &Outline) -> Vec<Position> {
    let mut cells = (0..path.dots.len()).map(|index| path.cell(index));
    let Some(Position { x, y }) = cells.find(|at| outline.contains(at)) else { return Vec::new() };
    vec![Position::new(x.saturating_sub(1), y), Position::new(x, y), Position::new(x + 1, y)]
}

/// Draws the link through a gate, with a label if there is room.
fn draw_gate(path: &Path, ground: &mut Ground, canvas: &mut Canvas<'_>) {
    dots::draw(path, 0..path.dots.len(), Pen::faint(StyleRole::Muted, LINK_STEP), ground, canvas);

    let centre = path.cell(path.index_at(GATE_LABEL_SHARE));
    let width = GATE_LABEL.len() as u16;
    let label =
        Rect::new(centre.x.saturating_sub(width / 2).max(ground.area.x), centre.y, width, 1);
    if ground.is_all(label, Layer::Free) {
        canvas.put(label.x, label.y, GATE_LABEL, StyleRole::Muted);
        ground.fill(label, Layer::Line);
        ground.gate_labels.push(label);
    }
}

/// Erases what is left of each gate's label if a message has been drawn over a part of it.
pub(super) fn erase_crossed_labels(ground: &Ground, canvas: &mut Canvas<'_>) {
    for label in &ground.gate_labels {
        let mut intact_letters = Vec::new();
        let mut is_crossed = false;
        for (at, letter) in label.positions().zip(GATE_LABEL.chars()) {
            if letter == ' ' {
                continue;
            }
            if ground.layer(at) < Layer::Text && canvas.buf[at].symbol().starts_with(letter) {
                intact_letters.push(at);
            } else {
                is_crossed = true;
            }
        }

        if is_crossed {
            for at in intact_letters {
                canvas.glyph(at.x, at.y, ' ', StyleRole::Muted);
            }
        }
    }
}

/// Writes a fence's label, at the best position at which any of its wordings fits.
fn draw_label(fence: &Fence, outline: &Outline, ground: &mut Ground, canvas: &mut Canvas<'_>) {
    for position in [LabelPosition::Along, LabelPosition::Across, LabelPosition::Beside] {
        for label in &fence.labels {
            let width = label.width() as u16 + 2;
            let place = match position {
                LabelPosition::Along => place_along(outline, fence.kind.layer(), width, ground),
                LabelPosition::Across => place_across(outline, width, ground),
                LabelPosition::Beside => place_beside(outline, width, ground),
            };
            if let Some(place) = place {
                canvas.put(place.x, place.y, &format!(" {label} "), StyleRole::Active);
                ground.fill(place, Layer::Text);
                return;
            }
        }
    }
}

#[derive(Clone, Copy)]
enum LabelPosition {
    Along,
    Across,
    Beside,
}

/// Finds a place in a horizontal stretch of a fence, with a cell of the fence at each end. It is as
/// far from the middle of the stage as possible, since messages cross there.
fn place_along(outline: &Outline, layer: Layer, width: u16, ground: &Ground) -> Option<Rect> {
    let middle = ground.area.x + ground.area.width / 2;
    let length = width + 2;
    let stretch = outline
        .iter()
        .map(|at| Rect::new(at.x, at.y, length, 1))
        .filter(|stretch| ground.is_all(*stretch, layer))
        .max_by_key(|stretch| (stretch.x + length / 2).abs_diff(middle))?;
    Some(Rect { x: stretch.x + 1, width, ..stretch })
}

/// Finds a place across a vertical wall that divides a grid, as low as the cards allow.
fn place_across(outline: &Outline, width: u16, ground: &Ground) -> Option<Rect> {
    if !ground.is_grid {
        return None;
    }
    let is_usable = |at: Position| ground.layer(at) == Layer::Free || outline.contains(&at);
    outline
        .iter()
        .rev()
        .map(|at| Rect::new(at.x.saturating_sub(width / 2), at.y, width, 1))
        .filter(|place| place.positions().all(is_usable))
        .max_by_key(|place| place.y)
}

/// Finds a place beside the lower end of a vertical fence.
fn place_beside(outline: &Outline, width: u16, ground: &Ground) -> Option<Rect> {
    let end = outline.iter().max_by_key(|at| at.y)?;
    let right = Rect::new(end.x + 1, end.y, width, 1);
    let left = Rect::new(end.x.saturating_sub(width), end.y, width, 1);
    [right, left].into_iter().find(|place| ground.is_all(*place, Layer::Free))
}

/// Draws a link with a short wall across it. If it is cut in one direction, the wall is dashed.
fn draw_cut(cut: Cut, ground: &mut Ground, canvas: &mut Canvas<'_>) {
    let Cut { from, to, is_one_way } = cut;
    let Some(path) = Path::between(ground, (from, to), MIDDLE_LANE, Purpose::Line) else { return };
    dots::draw(&path, 0..path.dots.len(), Pen::faint(StyleRole::Lost, LINK_STEP), ground, canvas);

    let index = path.index_at(CUT_SHARE);
    let cell = path.cell(index);
    let (dx, dy) = path.heading(index);
    let is_link_horizontal = dx.abs() > dy.abs();
    let wall = if is_link_horizontal {
        Rect::new(cell.x, cell.y, 1, 1)
    } else {
        Rect::new(cell.x.saturating_sub(1), cell.y, 3, 1)
    };
    let [solid, dashed] = if is_link_horizontal { ['┃', '┊'] } else { ['━', '╌'] };
    let glyph = if is_one_way { dashed } else { solid };

    for at in wall.positions() {
        if ground.layer(at) < Layer::Text {
            canvas.glyph(at.x, at.y, glyph, StyleRole::Active);
            ground.set(at, Layer::Wall);
        }
    }
    ground.cuts.push(CutPlace { from, to, cell });
}
