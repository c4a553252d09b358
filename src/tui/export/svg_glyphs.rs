//! Draws line, block and arrow glyphs as SVG shapes, because a font would leave gaps between them.
//!
//! The numbers in the paths are for a cell of 9 × 19 units. A position `(x, y)` is the cell's top
//! left corner. It is an integer, so `{x}.5` in a format string adds half a unit.
//!
//! In a path, `M` moves to an absolute position. The lower-case commands are relative: `m` moves,
//! `h`, `v` and `l` draw a horizontal, vertical or sloping line, `q` draws a curve and `z` closes
//! the shape.

use std::fmt::Write;
use std::ops::Range;

use super::svg::{CELL_HEIGHT, CELL_WIDTH};

/// Stroke widths of thin and thick lines.
const THIN: &str = "1.3";
const THICK: &str = "3.2";

/// Returns the line weight on each side of a box-drawing glyph, as `[up, right, down, left]`: 0 for
/// no line, 1 for thin and 2 for thick.
const fn line_weights(glyph: char) -> Option<[u8; 4]> {
    Some(match glyph {
        '─' | '╌' => [0, 1, 0, 1],
        '│' | '┊' => [1, 0, 1, 0],
        '┌' => [0, 1, 1, 0],
        '┐' => [0, 0, 1, 1],
        '└' => [1, 1, 0, 0],
        '┘' => [1, 0, 0, 1],
        '├' => [1, 1, 1, 0],
        '┤' => [1, 0, 1, 1],
        '┬' => [0, 1, 1, 1],
        '┴' => [1, 1, 0, 1],
        '┼' => [1, 1, 1, 1],
        '━' => [0, 2, 0, 2],
        '┃' => [2, 0, 2, 0],
        '┏' => [0, 2, 2, 0],
        '┓' => [0, 0, 2, 2],
        '┗' => [2, 2, 0, 0],
        '┛' => [2, 0, 0, 2],
        '┣' => [2, 2, 2, 0],
        '┫' => [2, 0, 2, 2],
        '┳' => [0, 2, 2, 2],
        '┻' => [2, 2, 0, 2],
        '╋' => [2, 2, 2, 2],
        _ => return None,
    })
}

/// Returns whether a glyph is exported as an SVG shape instead of as text.
pub(super) const fn is_shape(glyph: char) -> bool {
    line_weights(glyph).is_some()
        || matches!(glyph, '▁'..='█' | '▀' | '■' | '□' | '╭' | '╮' | '╰' | '╯')
        // The range is the Braille patterns, except the blank one.
        || matches!(glyph, '►' | '◄' | '▲' | '▼' | '╳' | '\u{2801}'..='\u{28ff}')
}

/// Draws a glyph `count` times, from `(x, y)` rightwards. Repeated blocks and horizontal lines
/// become one wide shape.
pub(crate) fn draw(
    out: &mut String,
    glyph: char,
    (x, y): (usize, usize),
    count: usize,
    colour: u32,
) {
    let width = CELL_WIDTH * count;
    if let Some(Range { start: top, end: bottom }) = block_extent(glyph) {
        let _ = writeln!(
            out,
            "<rect x=\"{x}\" y=\"{}\" width=\"{width}\" height=\"{}\" fill=\"#{colour:06x}\" \
             shape-rendering=\"crispEdges\"/>",
            y + top,
            bottom - top
        );
    } else if matches!(glyph, '─' | '━') {
        let stroke = if glyph == '━' { THICK } else { THIN };
        stroke_path(out, &format!("M{x} {}.5h{width}", y + CELL_HEIGHT / 2), colour, stroke);
    } else {
        for index in 0..count {
            draw_glyph(out, glyph, (x + index * CELL_WIDTH, y), colour);
        }
    }
}

/// Returns the vertical range that a block glyph fills, from the top of its cell.
const fn block_extent(glyph: char) -> Option<Range<usize>> {
    let middle = CELL_HEIGHT / 2;
    match glyph {
        '█' => Some(0..CELL_HEIGHT),
        '▀' => Some(0..middle),
        '▄' => Some(middle..CELL_HEIGHT),
        '▁'..='▇' => {
            // These code points follow `▀`, and grow by an eighth of a cell each.
            let eighths = glyph as usize - '▀' as usize;
            Some(CELL_HEIGHT - CELL_HEIGHT * eighths / 8..CELL_HEIGHT)
        }
        _ => None,
    }
}

/// Draws one glyph in its cell. The centre of a cell is at offset (4.5, 9.5).
fn draw_glyph(out: &mut String, glyph: char, (x, y): (usize, usize), colour: u32) {
    match glyph {
        '\u{2801}'..='\u{28ff}' => draw_braille(out, glyph as u32, (x, y), colour),
        '■' => fill_path(out, &format!("M{x}.5 {}.5h8v8h-8z", y + 5), colour),
        '□' => {
            stroke_path(out, &format!("M{}.2 {}.2h6.6v6.6h-6.6z", x + 1, y + 6), colour, "1.2");
        }
        '►' => fill_path(out, &format!("M{x} {}l9 4.5l-9 4.5z", y + 5), colour),
        '◄' => fill_path(out, &format!("M{} {}l-9 4.5l9 4.5z", x + 9, y + 5), colour),
        '▲' => fill_path(out, &format!("M{x} {}l4.5 -9l4.5 9z", y + 14), colour),
        '▼' => fill_path(out, &format!("M{x} {}l4.5 9l4.5 -9z", y + 5), colour),
        '╳' => stroke_path(out, &format!("M{x} {}l9 13m0 -13l-9 13", y + 3), colour, "2.2"),
        '╭' => {
            stroke_path(out, &format!("M{}.5 {}v-4q0 -5.5 4.5 -5.5", x + 4, y + 19), colour, THIN);
        }
        '╮' => {
            stroke_path(out, &format!("M{}.5 {}v-4q0 -5.5 -4.5 -5.5", x + 4, y + 19), colour, THIN);
        }
        '╰' => stroke_path(out, &format!("M{}.5 {y}v4q0 5.5 4.5 5.5", x + 4), colour, THIN),
        '╯' => stroke_path(out, &format!("M{}.5 {y}v4q0 5.5 -4.5 5.5", x + 4), colour, THIN),
        '╌' => stroke_path(out, &format!("M{x}.8 {}.5h3m1.5 0h3", y + 9), colour, THIN),
        '┊' => stroke_path(out, &format!("M{}.5 {y}.5v3m0 2v3m0 2v3m0 2v3", x + 4), colour, THIN),
        _ => draw_box_lines(out, glyph, (x, y), colour),
    }
}

/// Draws a box-drawing glyph as a line from the centre of its cell to each side that it touches.
fn draw_box_lines(out: &mut String, glyph: char, (x, y): (usize, usize), colour: u32) {
    let Some([up, right, down, left]) = line_weights(glyph) else { return };
    let centre = format!("M{}.5 {}.5", x + 4, y + 9);
    for (weight, line) in [(up, "v-9.5"), (right, "h4.5"), (down, "v9.5"), (left, "h-4.5")] {
        let stroke = match weight {
            0 => continue,
            1 => THIN,
            _ => THICK,
        };
        stroke_path(out, &format!("{centre}{line}"), colour, stroke);
    }
}

/// Draws the dots of a Braille pattern, evenly spaced so that they join up into lines. Few
/// monospaced fonts have them.
fn draw_braille(out: &mut String, pattern: u32, (x, y): (usize, usize), colour: u32) {
    /// The offset of each dot in its cell, by its bit.
    const DOTS: [(usize, usize); 8] =
        [(2, 2), (2, 7), (2, 12), (7, 2), (7, 7), (7, 12), (2, 17), (7, 17)];
    let _ = write!(out, "<path d=\"");
    // The low eight bits of the code point say which dots are set. Each dot is a line of length
    // zero, which the round line cap turns into a circle.
    for (bit, (right, down)) in DOTS.into_iter().enumerate() {
        if pattern & (1 << bit) != 0 {
            let _ = write!(out, "M{} {}h0", x + right, y + down);
        }
    }
    let _ = writeln!(
        out,
        "\" stroke=\"#{colour:06x}\" stroke-width=\"2.6\" stroke-linecap=\"round\"/>"
    );
}

fn stroke_path(out: &mut String, path_data: &str, colour: u32, width: &str) {
    let _ = writeln!(
        out,
        "<path d=\"{path_data}\" fill=\"none\" stroke=\"#{colour:06x}\" stroke-width=\"{width}\" \
         stroke-linecap=\"square\"/>"
    );
}

fn fill_path(out: &mut String, path_data: &str, colour: u32) {
    let _ = writeln!(out, "<path d=\"{path_data}\" fill=\"#{colour:06x}\"/>");
}
