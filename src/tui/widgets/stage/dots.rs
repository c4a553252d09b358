//! Lines of any slope, drawn with the dots of Braille patterns.

use ratatui::layout::Position;

use super::ground::{Ground, Use};
use super::path::{Dot, Path, cell};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The first Braille pattern, which has no dots.
const BRAILLE: u32 = 0x2800;
/// The bit of each dot in a pattern, by column and row. Unicode numbers the last row last.
const BITS: [[u8; 4]; 2] = [[0, 1, 2, 6], [3, 4, 5, 7]];

/// Draws part of a path. A `step` above 1 leaves out dots, for a fainter line.
pub(super) fn draw(
    path: &Path,
    (part, step): (std::ops::Range<usize>, usize),
    style: StyleRole,
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) {
    for index in part.filter(|index| index % step == 0) {
        let (dot, at) = (path.dots[index], cell(path.dots[index]));
        if ground.get(at) > Use::Line {
            continue;
        }
        let glyph = if canvas.theme.ascii {
            if step > 1 { '.' } else { stroke(dot, path.heading(index)) }
        } else {
            with_dot(dot, at, canvas)
        };
        canvas.glyph(at.x, at.y, glyph, style);
        if step == 1 {
            ground.set(at, Use::Line);
        }
    }
}

/// Draws a path up to the dot `end`. A level or upright one is a solid line, which is crisper.
pub(super) fn draw_whole(
    path: &Path,
    end: usize,
    style: StyleRole,
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) {
    let (first, cells) = (path.cell(0), || (0..=end).map(|index| path.cell(index)));
    let glyph = match (cells().all(|at| at.y == first.y), cells().all(|at| at.x == first.x)) {
        (true, false) => '─',
        (false, true) => '│',
        _ => return draw(path, (0..end + 1, 1), style, ground, canvas),
    };
    for at in cells() {
        if ground.get(at) <= Use::Line {
            canvas.glyph(at.x, at.y, glyph, style);
            ground.set(at, Use::Line);
        }
    }
}

/// Returns the pattern of a cell with one more dot.
fn with_dot((x, y): Dot, at: Position, canvas: &Canvas<'_>) -> char {
    let old = canvas.buf.cell(at).and_then(|cell| cell.symbol().chars().next());
    let bits = old.and_then(|old| u32::from(old).checked_sub(BRAILLE)).filter(|bits| *bits < 256);
    let bit = BITS[(x & 1) as usize][(y & 3) as usize];
    char::from_u32(BRAILLE + (bits.unwrap_or(0) | 1 << bit)).unwrap_or(' ')
}

/// Returns the ASCII character that is closest to a line through a dot.
const fn stroke((_, y): Dot, (dx, dy): Dot) -> char {
    if dx.abs() > 2 * dy.abs() {
        ['`', '-', '-', '.'][(y & 3) as usize]
    } else if dy.abs() > 3 * dx.abs() {
        '|'
    } else if (dx > 0) == (dy > 0) {
        '\\'
    } else {
        '/'
    }
}
