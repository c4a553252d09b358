//! Converts a frame to SVG. The same frame produces the same bytes on every machine.
//!
//! Fonts are not embedded. The SVG names several monospaced fonts and fixes the position and width
//! of each text run, so that any of them stays on the grid.
//!
//! A *frame* is a buffer of terminal cells. Each row is written as rectangles for its backgrounds,
//! and then its text. A *run* is a sequence of adjacent cells that share one element. Lines, blocks
//! and arrows are drawn as shapes by `svg_glyphs`.

use std::fmt::Write;

use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::{Color, Modifier};
use unicode_width::UnicodeWidthStr;

use super::svg_glyphs;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// Cell width, in SVG units.
pub(super) const CELL_WIDTH: usize = 9;
/// Cell height, in SVG units.
pub(super) const CELL_HEIGHT: usize = 19;
/// Distance from the top of a cell to the text baseline.
const BASELINE: usize = 14;
/// Font size, in SVG units.
const TEXT_SIZE: usize = 15;

/// The default colours and palette for an export, which a terminal would otherwise supply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ExportPalette {
    /// The default text colour, as `0xRRGGBB`.
    pub(crate) foreground: u32,
    /// The default background colour, as `0xRRGGBB`.
    pub(crate) background: u32,
    /// The 16 ANSI colours, as 24-bit RGB values.
    pub(crate) palette: [u32; 16],
}

impl ExportPalette {
    /// Light text on a dark background.
    pub const DARK: ExportPalette = ExportPalette {
        foreground: 0xd8_dee9,
        background: 0x14_181f,
        palette: [
            0x2b_303b, 0xe0_6c75, 0x8c_c570, 0xe5_c07b, 0x61_afef, 0xd0_8be0, 0x4f_c3cf, 0xc8_ccd4,
            0x6b_7280, 0xff_8a93, 0xa5_e08a, 0xff_d98f, 0x86_c5ff, 0xe6_a8f5, 0x74_e0ea, 0xff_ffff,
        ],
    };
    /// Dark text on a white background.
    pub(crate) const LIGHT: ExportPalette = ExportPalette {
        foreground: 0x20_2428,
        background: 0xff_ffff,
        palette: [
            0x20_2428, 0xb0_0020, 0x1b_6e2c, 0x7a_4f00, 0x2b_4bb5, 0x7b_1fa2, 0x00_677d, 0x9a_a0a6,
            0x5f_6368, 0xd0_2040, 0x2b_8e3c, 0x9a_6f10, 0x4b_6bd5, 0x9b_3fc2, 0x20_879d, 0x00_0000,
        ],
    };

    /// Returns the light or dark palette, whichever the theme is designed for.
    pub(crate) fn under(theme: &Theme) -> ExportPalette {
        let is_light = matches!(theme.name.as_str(), "light" | "projector");
        if is_light { ExportPalette::LIGHT } else { ExportPalette::DARK }
    }

    /// Returns the light or dark palette that suits the theme, with the theme's own default text
    /// and background colours.
    pub fn of(theme: &Theme) -> ExportPalette {
        let base = ExportPalette::under(theme);
        let text = theme.style(StyleRole::Text);
        ExportPalette {
            foreground: base.colour(text.fg.unwrap_or_default(), base.foreground),
            background: base.colour(text.bg.unwrap_or_default(), base.background),
            ..base
        }
    }

    /// Resolves a terminal colour to `0xRRGGBB`. The default colour becomes `fallback`.
    fn colour(&self, colour: Color, fallback: u32) -> u32 {
        match colour {
            Color::Reset => fallback,
            Color::Black => self.palette[0],
            Color::Red => self.palette[1],
            Color::Green => self.palette[2],
            Color::Yellow => self.palette[3],
            Color::Blue => self.palette[4],
            Color::Magenta => self.palette[5],
            Color::Cyan => self.palette[6],
            Color::Gray => self.palette[7],
            Color::DarkGray => self.palette[8],
            Color::LightRed => self.palette[9],
            Color::LightGreen => self.palette[10],
            Color::LightYellow => self.palette[11],
            Color::LightBlue => self.palette[12],
            Color::LightMagenta => self.palette[13],
            Color::LightCyan => self.palette[14],
            Color::White => self.palette[15],
            Color::Rgb(red, green, blue) => u32::from_be_bytes([0, red, green, blue]),
            Color::Indexed(index) => self.indexed(index),
        }
    }

    /// Resolves one of xterm's 256 colours: 16 ANSI colours, a 6 × 6 × 6 cube and 24 greys.
    fn indexed(&self, index: u8) -> u32 {
        // The cube's six levels per channel are 0, 95, 135, 175, 215 and 255.
        let level = |step: u8| if step == 0 { 0 } else { 55 + 40 * u32::from(step) };
        match index {
            0..16 => self.palette[usize::from(index)],
            16..232 => {
                let cube = index - 16;
                let red = level(cube / 36);
                let green = level(cube / 6 % 6);
                let blue = level(cube % 6);
                (red << 16) | (green << 8) | blue
            }
            // The greys go from 8 to 238 in steps of 10. The factor copies one to all three
            // channels.
            232.. => 0x01_0101 * (8 + 10 * u32::from(index - 232)),
        }
    }
}

/// A terminal cell's style, with its colours resolved to `0xRRGGBB` and reverse video applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CellStyle {
    pub(super) foreground: u32,
    pub(super) background: u32,
    pub(crate) modifier: Modifier,
}

impl CellStyle {
    pub(crate) fn resolve(cell: &Cell, palette: &ExportPalette) -> CellStyle {
        let mut foreground = palette.colour(cell.fg, palette.foreground);
        let mut background = palette.colour(cell.bg, palette.background);
        if cell.modifier.contains(Modifier::REVERSED) {
            std::mem::swap(&mut foreground, &mut background);
        }
        CellStyle { foreground, background, modifier: cell.modifier }
    }

    /// Returns the style attributes for a `<text>` element.
    fn attributes(self) -> String {
        let mut text = format!(" fill=\"#{:06x}\"", self.foreground);
        let attributes = [
            (Modifier::BOLD, " font-weight=\"bold\""),
            (Modifier::ITALIC, " font-style=\"italic\""),
            (Modifier::UNDERLINED, " text-decoration=\"underline\""),
            (Modifier::DIM, " fill-opacity=\"0.62\""),
        ];
        for (modifier, attribute) in attributes {
            if self.modifier.contains(modifier) {
                text.push_str(attribute);
            }
        }
        text
    }
}

/// Renders a frame as an SVG document.
pub fn svg(buffer: &Buffer, palette: &ExportPalette) -> String {
    let Rect { width, height, .. } = buffer.area;
    let mut out = start((width, height), palette);
    let rows = buffer.content.chunks(usize::from(width).max(1)).take(usize::from(height));
    for (row, cells) in rows.enumerate() {
        draw_backgrounds(&mut out, row, cells, palette);
        draw_text_runs(&mut out, row, cells, palette);
    }
    out.push_str("</svg>\n");
    out
}

/// Opens a document for a frame of this size, and fills its background.
pub(super) fn start((columns, rows): (u16, u16), palette: &ExportPalette) -> String {
    let width = usize::from(columns) * CELL_WIDTH;
    let height = usize::from(rows) * CELL_HEIGHT;
    let mut out = String::new();
    let families = "'DejaVu Sans Mono','JetBrains Mono','Menlo','Consolas',monospace";
    write_line(
        &mut out,
        format_args!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" \
             width=\"{width}\" height=\"{height}\" font-family=\"{families}\" \
             font-size=\"{TEXT_SIZE}\">"
        ),
    );
    let background = palette.background;
    let fill =
        format_args!("<rect width=\"{width}\" height=\"{height}\" fill=\"#{background:06x}\"/>");
    write_line(&mut out, fill);
    out
}

fn write_line(out: &mut String, text: std::fmt::Arguments<'_>) {
    writeln!(out, "{text}").expect("writing to a string never fails");
}

/// A visible cell.
pub(crate) struct Glyph<'a> {
    pub cell: &'a Cell,
    /// The width in columns.
    pub width: usize,
}

/// Lists the visible cells of a row. A wide glyph hides the cell after it.
pub(crate) fn glyphs(mut cells: &[Cell]) -> Vec<Glyph<'_>> {
    let mut visible = Vec::with_capacity(cells.len());
    while let Some(cell) = cells.first() {
        let width = cell.symbol().width().clamp(1, cells.len());
        visible.push(Glyph { cell, width });
        cells = &cells[width..];
    }
    visible
}

/// Returns the total width of some glyphs, in columns.
fn columns(glyphs: &[Glyph<'_>]) -> usize {
    glyphs.iter().map(|glyph| glyph.width).sum()
}

/// Draws a row's non-default backgrounds, merging adjacent cells of the same colour.
pub(super) fn draw_backgrounds(
    out: &mut String,
    row: usize,
    cells: &[Cell],
    palette: &ExportPalette,
) {
    let y = row * CELL_HEIGHT;
    let background_of = |cell: &Cell| CellStyle::resolve(cell, palette).background;
    let mut x = 0;
    for run in glyphs(cells).chunk_by(|a, b| background_of(a.cell) == background_of(b.cell)) {
        let first = run[0].cell;
        let background = background_of(first);
        let width = columns(run) * CELL_WIDTH;
        if background != palette.background {
            write_line(
                out,
                format_args!(
                    "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{CELL_HEIGHT}\" \
                     fill=\"#{background:06x}\" shape-rendering=\"crispEdges\"/>"
                ),
            );
        }
        x += width;
    }
}

/// Draws a row's text, with one element per run of equally styled cells. Non-ASCII glyphs get their
/// own elements, because a fallback font may draw them wider.
pub(super) fn draw_text_runs(
    out: &mut String,
    row: usize,
    cells: &[Cell],
    palette: &ExportPalette,
) {
    let y = row * CELL_HEIGHT;
    let mut x = 0;
    for run in glyphs(cells).chunk_by(|a, b| is_same_run(a.cell, b.cell, palette)) {
        let first = run[0].cell;
        let style = CellStyle::resolve(first, palette);
        let glyph = first.symbol().chars().next().unwrap_or(' ');
        if svg_glyphs::is_shape(glyph) {
            svg_glyphs::draw(out, glyph, (x, y), run.len(), style.foreground);
        } else {
            draw_text(out, run, (x, y + BASELINE), style);
        }
        x += columns(run) * CELL_WIDTH;
    }
}

/// Returns whether two adjacent cells can share an element: they have the same style, and are both
/// ASCII or repeat one glyph, as in a horizontal line.
fn is_same_run(a: &Cell, b: &Cell, palette: &ExportPalette) -> bool {
    let are_ascii = a.symbol().is_ascii() && b.symbol().is_ascii();
    let is_repeated = a.symbol() == b.symbol();
    (are_ascii || is_repeated) && CellStyle::resolve(a, palette) == CellStyle::resolve(b, palette)
}

/// Draws a run of glyphs, without its trailing spaces, as one `<text>` element.
fn draw_text(out: &mut String, run: &[Glyph<'_>], (x, y): (usize, usize), style: CellStyle) {
    let Some(last) = run.iter().rposition(|glyph| glyph.cell.symbol() != " ") else { return };
    let trimmed = &run[..=last];
    let text: String = trimmed.iter().map(|glyph| glyph.cell.symbol()).collect();
    if text.trim_start().is_empty() {
        return;
    }

    let length = columns(trimmed) * CELL_WIDTH;
    let attributes = style.attributes();
    let markup = escaped(&text);
    write_line(
        out,
        format_args!(
            "<text x=\"{x}\" y=\"{y}\" textLength=\"{length}\" \
             lengthAdjust=\"spacingAndGlyphs\" xml:space=\"preserve\"\
             {attributes}>{markup}</text>"
        ),
    );
}

/// Escapes text for XML. Characters that XML does not allow become `?`.
pub(super) fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for glyph in text.chars() {
        match glyph {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            glyph if glyph.is_control() || matches!(glyph, '\u{fffe}' | '\u{ffff}') => {
                out.push('?');
            }
            glyph => out.push(glyph),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use ratatui::style::Style;

    use super::*;

    #[test]
    fn text_is_escaped_and_aligned_to_its_cells() {
        let mut buffer = Buffer::empty(Rect::new(0, 0, 12, 2));
        buffer.set_string(2, 1, "a<b & ─", Style::new().fg(Color::Red));
        let picture = svg(&buffer, &ExportPalette::DARK);
        assert!(picture.contains("x=\"18\" y=\"33\" textLength=\"45\""), "{picture}");
        assert!(picture.contains("fill=\"#e06c75\">a&lt;b &amp;</text>"), "{picture}");
        assert!(picture.contains("<path d=\"M72 28.5h9\""), "{picture}");
        assert_eq!(picture, svg(&buffer, &ExportPalette::DARK));
    }

    #[test]
    fn reversed_cells_swap_foreground_and_background() {
        let mut buffer = Buffer::empty(Rect::new(0, 0, 3, 1));
        buffer.set_string(0, 0, "x", Style::new().add_modifier(Modifier::REVERSED));
        let picture = svg(&buffer, &ExportPalette::LIGHT);
        assert!(picture.contains("<rect x=\"0\" y=\"0\" width=\"9\""), "{picture}");
        assert!(picture.contains("fill=\"#ffffff\">x</text>"), "{picture}");
    }

    #[test]
    fn indexed_colours_are_those_of_xterm() {
        let colours =
            [(1, 0xe0_6c75), (16, 0), (231, 0xff_ffff), (208, 0xff_8700), (244, 0x80_8080)];
        for (index, colour) in colours {
            assert_eq!(ExportPalette::DARK.indexed(index), colour, "{index}");
        }
    }

    #[test]
    fn empty_frame_produces_a_complete_svg() {
        for (columns, rows, size) in [(0, 0, "0 0"), (0, 2, "0 38"), (3, 2, "27 38")] {
            let frame = Buffer::empty(Rect::new(0, 0, columns, rows));
            let picture = svg(&frame, &ExportPalette::DARK);
            let elements: Vec<&str> = picture.lines().collect();
            let [root, background, "</svg>"] = elements[..] else {
                panic!("expected only a root and a background: {picture}");
            };
            assert!(root.starts_with("<svg xmlns=\"http://www.w3.org/2000/svg\" "), "{root}");
            assert!(root.contains(&format!(" viewBox=\"0 0 {size}\" ")), "{root}");
            assert!(root.ends_with("\">"), "{root}");
            assert!(background.starts_with("<rect "), "{background}");
            assert!(background.ends_with(" fill=\"#14181f\"/>"), "{background}");
        }
    }
}
