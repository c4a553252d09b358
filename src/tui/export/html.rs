//! Converts a frame to rows of HTML text that a browser can display, select and read aloud.
//!
//! The enclosing page is not generated here. Each row is separate markup, so that only changed rows
//! need to be replaced.

use std::fmt::Write;

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::Modifier;
use unicode_width::UnicodeWidthStr;

use super::svg::{CellStyle, ExportPalette, escaped};

/// Returns one HTML string per row of a frame, using the colours in `palette`.
pub fn rows(buffer: &Buffer, palette: &ExportPalette) -> Vec<String> {
    let columns = usize::from(buffer.area.width).max(1);
    buffer.content.chunks(columns).map(|cells| row(cells, palette)).collect()
}

/// Returns the HTML for one row. Non-ASCII glyphs get a fixed width, because a fallback font may
/// draw them wider.
fn row(cells: &[Cell], palette: &ExportPalette) -> String {
    let mut out = String::new();
    let joins = |a: &Cell, b: &Cell| {
        let is_plain = a.symbol().is_ascii() && b.symbol().is_ascii();
        let is_same = a.symbol() == b.symbol() && a.symbol().width() == 1;
        (is_plain || is_same) && CellStyle::resolve(a, palette) == CellStyle::resolve(b, palette)
    };
    let mut covered = 0;
    for run in cells.chunk_by(joins) {
        // A double-width glyph also occupies the next cell, so skip any cells that the preceding
        // glyph covers.
        let run = &run[covered.min(run.len())..];
        covered = 0;
        let Some(first) = run.first() else { continue };
        let text: String = run.iter().map(Cell::symbol).collect();
        let wide = text.width();
        covered = wide.saturating_sub(run.len());
        let print = CellStyle::resolve(first, palette);
        let mut style =
            block_background_css(first, print).unwrap_or_else(|| style_css(print, palette));
        if !text.is_ascii() {
            write!(style, "width:{wide}ch").expect("writing to a string never fails");
        }
        let text = escaped(&text);
        match (style.as_str(), text.is_ascii()) {
            ("", _) => out.push_str(&text),
            (style, true) => out.extend(["<span style='", style, "'>", &text, "</span>"]),
            (style, false) => out.extend(["<i style='", style, "'>", &text, "</i>"]),
        }
    }
    out.truncate(out.trim_end_matches(' ').len());
    out
}

/// Returns CSS that draws a full or half block as a background. A font's block glyphs leave gaps if
/// they are shorter than the row.
fn block_background_css(cell: &Cell, print: CellStyle) -> Option<String> {
    let (above, below) = match cell.symbol() {
        "█" => (print.foreground, print.foreground),
        "▀" => (print.foreground, print.background),
        "▄" => (print.background, print.foreground),
        _ => return None,
    };
    let fill = format!("linear-gradient(#{above:06x} 50%,#{below:06x} 0)");
    Some(format!("color:transparent;background:{fill};"))
}

/// Returns CSS for the properties that differ from the default text style.
fn style_css(print: CellStyle, palette: &ExportPalette) -> String {
    let mut style = String::new();
    let colours = [
        ("color", print.foreground, palette.foreground),
        ("background", print.background, palette.background),
    ];
    for (name, colour, _) in colours.iter().filter(|(_, colour, plain)| colour != plain) {
        write!(style, "{name}:#{colour:06x};").expect("writing to a string never fails");
    }
    let set = [
        (Modifier::BOLD, "font-weight:bold;"),
        (Modifier::ITALIC, "font-style:italic;"),
        (Modifier::UNDERLINED, "text-decoration:underline;"),
        (Modifier::DIM, "opacity:0.62;"),
    ];
    let set = set.iter().filter(|(modifier, _)| print.modifier.contains(*modifier));
    style.extend(set.map(|(_, rule)| *rule));
    style
}

#[cfg(test)]
mod tests {
    use ratatui::layout::Rect;
    use ratatui::style::{Color, Style};

    use super::*;

    #[test]
    fn row_markup_includes_only_non_default_styles() {
        let mut buffer = Buffer::empty(Rect::new(0, 0, 14, 4));
        buffer.set_string(1, 0, "a<b", Style::new());
        buffer.set_string(0, 1, "red", Style::new().fg(Color::Rgb(255, 0, 0)));
        buffer.set_string(3, 1, "──", Style::new().add_modifier(Modifier::BOLD));
        buffer.set_string(0, 2, "字x", Style::new());
        buffer.set_string(0, 3, "▀▀", Style::new().fg(Color::Rgb(255, 0, 0)));
        let rows = rows(&buffer, &ExportPalette::DARK);
        assert_eq!(rows[0], " a&lt;b");
        let pinned = "<i style='font-weight:bold;width:2ch'>──</i>";
        assert_eq!(rows[1], format!("<span style='color:#ff0000;'>red</span>{pinned}"));
        assert_eq!(rows[2], "<i style='width:2ch'>字</i>x");
        assert!(rows[3].contains("linear-gradient(#ff0000 50%,"), "{}", rows[3]);
    }
}
