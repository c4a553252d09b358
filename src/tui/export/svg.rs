//! Converts a frame to SVG. The same frame produces the same bytes on every machine.
//!
//! Fonts are not embedded. The SVG names several monospaced fonts and fixes the position and width
//! of each text run, so that any of them stays on the grid.

use std::fmt::Write;

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier};
use unicode_width::UnicodeWidthStr;

use super::svg_glyphs;
#[doc(hidden)]
pub use crate::compat::types::tui_export_svg::*;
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
    pub foreground: u32,
    /// The default background colour, as `0xRRGGBB`.
    pub background: u32,
    /// The 16 ANSI colours, as 24-bit RGB values.
    pub palette: [u32; 16],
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
    pub const LIGHT: ExportPalette = ExportPalette {
        foreground: 0x20_2428,
        background: 0xff_ffff,
        palette: [
            0x20_2428, 0xb0_0020, 0x1b_6e2c, 0x7a_4f00, 0x2b_4bb5, 0x7b_1fa2, 0x00_677d, 0x9a_a0a6,
            0x5f_6368, 0xd0_2040, 0x2b_8e3c, 0x9a_6f10, 0x4b_6bd5, 0x9b_3fc2, 0x20_879d, 0x00_0000,
        ],
    };

    /// Returns the light or dark palette, whichever the theme is designed for.
    pub fn under(theme: &Theme) -> ExportPalette {
        let is_light = matches!(theme.name.as_str(), "light" | "projector");
        if is_light { ExportPalette::LIGHT } else { ExportPalette::DARK }
    }

    /// Returns the light or dark palette that suits the theme, with the theme's own default text
    /// and background colours.
    pub fn of(theme: &Theme) -> ExportPalette {
        let (plain, palette) = (theme.ink(StyleRole::Text), ExportPalette::under(theme));
        let colour =
            |colour: Option<Color>, fallback| palette.colour(colour.unwrap_or_default(), fallback);
        ExportPalette {
            foreground: colour(plain.fg, palette.foreground),
            background: colour(plain.bg, palette.background),
            ..palette
        }
    }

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
        let level = |step: u8| if step == 0 { 0 } else { 55 + 40 * u32::from(step) };
        match index {
            0..16 => self.palette[usize::from(index)],
            16..232 => {
                let cube = index - 16;
                level(cube / 36) << 16 | level(cube / 6 % 6) << 8 | level(cube % 6)
            }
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
        let foreground = palette.colour(cell.fg, palette.foreground);
        let background = palette.colour(cell.bg, palette.background);
        let reversed = cell.modifier.contains(Modifier::REVERSED);
        let (foreground, background) =
            if reversed { (background, foreground) } else { (foreground, background) };
        CellStyle { foreground, background, modifier: cell.modifier }
    }

    /// Returns the style attributes for a `<text>` element.
    fn attributes(self) -> String {
        let mut text = format!(" fill=\"#{:06x}\"", self.foreground);
        let set = [
            (Modifier::BOLD, " font-weight=\"bold\""),
            (Modifier::ITALIC, " font-style=\"italic\""),
            (Modifier::UNDERLINED, " text-decoration=\"underline\""),
            (Modifier::DIM, " fill-opacity=\"0.62\""),
        ];
        for (_, attribute) in set.iter().filter(|(modifier, _)| self.modifier.contains(*modifier)) {
            text.push_str(attribute);
        }
        text
    }
}

/// Opens a document for a frame of this size, and fills its background.
pub(super) fn start((columns, lines): (u16, u16), palette: &ExportPalette) -> String {
    let (width, height) = (usize::from(columns) * CELL_WIDTH, usize::from(lines) * CELL_HEIGHT);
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
    let whole =
        format_args!("<rect width=\"{width}\" height=\"{height}\" fill=\"#{background:06x}\"/>");
    write_line(&mut out, whole);
    out
}

/// Renders a frame as an SVG document.
pub fn svg(buffer: &Buffer, palette: &ExportPalette) -> String {
    let (columns, lines) = (usize::from(buffer.area.width), usize::from(buffer.area.height));
    let mut out = start((buffer.area.width, buffer.area.height), palette);
    for (k, cells) in buffer.content.chunks(columns.max(1)).take(lines).enumerate() {
        draw_backgrounds(&mut out, k, cells, palette);
        draw_text_runs(&mut out, k, cells, palette);
    }
    out.push_str("</svg>\n");
    out
}

fn write_line(out: &mut String, text: std::fmt::Arguments<'_>) {
    writeln!(out, "{text}").expect("writing to a string never fails");
}

/// Lists the cells of a row that can be seen, each with its width. A wide glyph hides those after it.
pub(crate) fn glyphs(mut cells: &[Cell]) -> Vec<(&Cell, usize)> {
    let mut all = Vec::with_capacity(cells.len());
    while let Some(cell) = cells.first() {
        let width = cell.symbol().width().clamp(1, cells.len());
        all.push((cell, width));
        cells = &cells[width..];
    }
    all
}

fn columns(glyphs: &[(&Cell, usize)]) -> usize {
    glyphs.iter().map(|(_, width)| width).sum()
}

/// Draws a row's non-default backgrounds, merging adjacent cells of the same colour.
pub(super) fn draw_backgrounds(
    out: &mut String,
    line_number: usize,
    cells: &[Cell],
    palette: &ExportPalette,
) {
    let y = line_number * CELL_HEIGHT;
    let mut start = 0;
    let print = |cell: &Cell| CellStyle::resolve(cell, palette).background;
    for run in glyphs(cells).chunk_by(|a, b| print(a.0) == print(b.0)) {
        let background = print(run[0].0);
        if background != palette.background {
            let (x, width) = (start * CELL_WIDTH, columns(run) * CELL_WIDTH);
            write_line(
                out,
                format_args!(
                    "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{CELL_HEIGHT}\" \
                     fill=\"#{background:06x}\" shape-rendering=\"crispEdges\"/>"
                ),
            );
        }
        start += columns(run);
    }
}

/// Draws a row's text, with one element per run of equally styled cells. Non-ASCII glyphs get their
/// own elements, because a fallback font may draw them wider.
pub(super) fn draw_text_runs(
    out: &mut String,
    line_number: usize,
    cells: &[Cell],
    palette: &ExportPalette,
) {
    let y = line_number * CELL_HEIGHT + BASELINE;
    let mut start = 0;
    let joins = |a: &Cell, b: &Cell| {
        let same = a.symbol() == b.symbol();
        let plain = a.symbol().is_ascii() && b.symbol().is_ascii();
        CellStyle::resolve(a, palette) == CellStyle::resolve(b, palette) && (plain || same)
    };
    for run in glyphs(cells).chunk_by(|a, b| joins(a.0, b.0)) {
        let (x, style) = (start * CELL_WIDTH, CellStyle::resolve(run[0].0, palette));
        start += columns(run);
        let glyph = run[0].0.symbol().chars().next().unwrap_or(' ');
        if svg_glyphs::is_shape(glyph) {
            let place = (x, line_number * CELL_HEIGHT);
            svg_glyphs::draw(out, glyph, place, run.len(), style.foreground);
            continue;
        }
        let end = run.iter().rposition(|it| it.0.symbol() != " ").map_or(0, |last| last + 1);
        let text: String = run[..end].iter().map(|it| it.0.symbol()).collect();
        if !text.trim_start().is_empty() {
            let (attributes, length) = (style.attributes(), columns(&run[..end]) * CELL_WIDTH);
            let text = escaped(&text);
            write_line(
                out,
                format_args!(
                    "<text x=\"{x}\" y=\"{y}\" textLength=\"{length}\" \
                     lengthAdjust=\"spacingAndGlyphs\" xml:space=\"preserve\"\
                     {attributes}>{text}</text>"
                ),
            );
        }
    }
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
    use ratatui::layout::Rect;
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
