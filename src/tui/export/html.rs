//! Converts a frame to rows of HTML text that a browser can display, select and read aloud.
//!
//! The enclosing page is not generated here. Each row is separate markup, so that only changed rows
//! need to be replaced.
//!
//! A *run* is a sequence of adjacent cells that share one element. Plain ASCII text needs no
//! element, and styled ASCII text gets a `<span>`. Other glyphs get an `<i>` with a fixed width,
//! which the enclosing page's style sheet must lay out as a box.

use std::fmt::Write;

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::Modifier;
use unicode_width::UnicodeWidthStr;

use super::svg::{CellStyle, ExportPalette, escaped};

/// Returns one HTML string per row of a frame, using the colours in `palette`.
pub(crate) fn rows(buffer: &Buffer, palette: &ExportPalette) -> Vec<String> {
    let columns = usize::from(buffer.area.width).max(1);
    buffer.content.chunks(columns).map(|cells| row(cells, palette)).collect()
}

/// Returns the HTML for one row, with an element for each run of similar cells.
fn row(cells: &[Cell], palette: &ExportPalette) -> String {
    let mut out = String::new();
    let mut covered_cells = 0;
    for run in cells.chunk_by(|a, b| is_same_run(a, b, palette)) {
        // A double-width glyph also occupies the next cell, so skip any cells that the preceding
        // glyph covers.
        let visible = &run[covered_cells.min(run.len())..];
        let text: String = visible.iter().map(Cell::symbol).collect();
        covered_cells = text.width().saturating_sub(visible.len());
        if let Some(first) = visible.first() {
            write_run(&mut out, &text, first, palette);
        }
    }
    out.truncate(out.trim_end_matches(' ').len());
    out
}

/// Returns whether two adjacent cells can share an element: they have the same style, and are both
/// ASCII or repeat one single-width glyph, as in a horizontal line.
fn is_same_run(a: &Cell, b: &Cell, palette: &ExportPalette) -> bool {
    let are_ascii = a.symbol().is_ascii() && b.symbol().is_ascii();
    let is_repeated = a.symbol() == b.symbol() && a.symbol().width() == 1;
    (are_ascii || is_repeated) && CellStyle::resolve(a, palette) == CellStyle::resolve(b, palette)
}

/// Writes a run's text in the style of its `first` cell. Non-ASCII glyphs get a fixed width,
/// because a fallback font may draw them wider.
fn write_run(out: &mut String, text: &str, first: &Cell, palette: &ExportPalette) {
    let style = CellStyle::resolve(first, palette);
    let mut css = block_background_css(first, style).unwrap_or_else(|| style_css(style, palette));
    if !text.is_ascii() {
        write!(css, "width:{}ch", text.width()).expect("writing to a string never fails");
    }

    let markup = escaped(text);
    if css.is_empty() {
        out.push_str(&markup);
    } else if markup.is_ascii() {
        out.extend(["<span style='", &css, "'>", &markup, "</span>"]);
    } else {
        out.extend(["<i style='", &css, "'>", &markup, "</i>"]);
    }
}

/// Returns CSS that draws a full or half block as a background. A font's block glyphs leave gaps if
/// they are shorter than the row.
fn block_background_css(cell: &Cell, style: CellStyle) -> Option<String> {
    let (above, below) = match cell.symbol() {
        "█" => (style.foreground, style.foreground),
        "▀" => (style.foreground, style.background),
        "▄" => (style.background, style.foreground),
        _ => return None,
    };
    // The gradient has a hard edge at half height, with one colour above it and one below.
    let fill = format!("linear-gradient(#{above:06x} 50%,#{below:06x} 0)");
    Some(format!("color:transparent;background:{fill};"))
}

/// Returns CSS for the properties that differ from the default text style.
fn style_css(style: CellStyle, palette: &ExportPalette) -> String {
    let mut css = String::new();
    if style.foreground != palette.foreground {
        write!(css, "color:#{:06x};", style.foreground).expect("writing to a string never fails");
    }
    if style.background != palette.background {
        write!(css, "background:#{:06x};", style.background)
            .expect("writing to a string never fails");
    }

    let rules = [
        (Modifier::BOLD, "font-weight:bold;"),
        (Modifier::ITALIC, "font-style:italic;"),
        (Modifier::UNDERLINED, "text-decoration:underline;"),
        (Modifier::DIM, "opacity:0.62;"),
    ];
    for (modifier, rule) in rules {
        if style.modifier.contains(modifier) {
            css.push_str(rule);
        }
    }
    css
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
