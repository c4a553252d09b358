//! Lines of any slope, drawn with the dots of Braille patterns. A cell has two by four dots.
//!
//! A `Path` lists the dots of a line. The `Ground` records what each cell is used for, as a
//! `Layer`, so that a line never covers a wall, a label or a node's box.

use std::ops::Range;

use super::ground::{Ground, Layer};
use super::path::{Dot, Path, cell};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// The first Braille pattern, which has no dots.
const BRAILLE: u32 = 0x2800;
/// The bit of each dot in a pattern, by column and row. Unicode numbers the last row last.
const BITS: [[u8; 4]; 2] = [[0, 1, 2, 6], [3, 4, 5, 7]];

/// How a line looks.
#[derive(Clone, Copy)]
pub(super) struct Pen {
    style: StyleRole,
    /// The distance from one drawn dot to the next.
    step: usize,
}

impl Pen {
    pub(crate) const fn solid(style: StyleRole) -> Pen {
        Pen { style, step: 1 }
    }

    /// Returns a pen that draws only one dot in `step`. Its line does not reserve its cells.
    pub(crate) const fn faint(style: StyleRole, step: usize) -> Pen {
        Pen { style, step }
    }
}

/// Draws the dots of a path whose indices are in `part`, except in cells with a more important use.
pub(super) fn draw(
    path: &Path,
    part: Range<usize>,
    pen: Pen,
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) {
    let is_solid = pen.step == 1;
    for index in part.filter(|index| index % pen.step == 0) {
        let dot = path.dots[index];
        let at = cell(dot);
        if ground.layer(at) > Layer::Line {
            continue;
        }

        let glyph = if !canvas.theme.ascii {
            with_dot(canvas.symbol(at.x, at.y), dot)
        } else if is_solid {
            ascii_stroke(dot, path.heading(index))
        } else {
            '.'
        };
        canvas.glyph(at.x, at.y, glyph, pen.style);
        if is_solid {
            ground.set(at, Layer::Line);
        }
    }
}

/// Draws a path up to the dot `end`. A horizontal or vertical one is drawn with box-drawing
/// characters, which are crisper.
pub(super) fn draw_whole(
    path: &Path,
    end: usize,
    style: StyleRole,
    ground: &mut Ground,
    canvas: &mut Canvas<'_>,
) {
    let first = path.cell(0);
    let is_in_one_row = (0..=end).all(|index| path.cell(index).y == first.y);
    let is_in_one_column = (0..=end).all(|index| path.cell(index).x == first.x);
    let glyph = match (is_in_one_row, is_in_one_column) {
        (true, false) => '─',
        (false, true) => '│',
        _ => return draw(path, 0..end + 1, Pen::solid(style), ground, canvas),
    };

    for index in 0..=end {
        let at = path.cell(index);
        if ground.layer(at) <= Layer::Line {
            canvas.glyph(at.x, at.y, glyph, style);
            ground.set(at, Layer::Line);
        }
    }
}

/// Adds a dot to a cell's symbol. A symbol that is not a Braille pattern is replaced.
fn with_dot(symbol: &str, (x, y): Dot) -> char {
    let old_bits = match symbol.chars().next() {
        Some(pattern @ '\u{2800}'..='\u{28ff}') => u32::from(pattern) - BRAILLE,
        _ => 0,
    };
    // The low bits of the coordinates are the column (0 or 1) and row (0 to 3) within the cell.
    let bit = BITS[(x & 1) as usize][(y & 3) as usize];
    char::from_u32(BRAILLE + (old_bits | (1 << bit))).unwrap_or(' ')
}

/// Returns the ASCII character that is closest to a line through a dot in the direction `(dx, dy)`.
const fn ascii_stroke((_, y): Dot, (dx, dy): Dot) -> char {
    if dx.abs() > 2 * dy.abs() {
        // A flat line is drawn at the dot's height within its cell.
        ['`', '-', '-', '.'][(y & 3) as usize]
    } else if dy.abs() > 3 * dx.abs() {
        '|'
    } else if (dx > 0) == (dy > 0) {
        '\\'
    } else {
        '/'
    }
}
