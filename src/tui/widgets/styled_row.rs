//! Rows of styled text that are clipped to the area in which they are drawn.

use std::borrow::Cow;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use unicode_width::UnicodeWidthStr;

use super::split_long_words::wide_breaks;
use super::theme::{StyleRole, Theme};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::key_row::KeySpot;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::{cells, spans};

/// Builder for one row of styled text, filled from left to right.
#[derive(Clone, Debug)]
pub(crate) struct Row<'a> {
    pub(crate) theme: &'a Theme,
    spans: Spans,
    width: usize,
    pub(super) keys: Vec<KeySpot>,
}

impl<'a> Row<'a> {
    /// Creates an empty row.
    pub(crate) fn new(theme: &'a Theme) -> Row<'a> {
        Row::of(theme, Spans::new())
    }

    fn of(theme: &'a Theme, spans: Spans) -> Row<'a> {
        Row { theme, width: spans::width(&spans), spans, keys: Vec::new() }
    }

    /// Appends text in the given style and returns the row, for chaining.
    #[must_use]
    pub(crate) fn say(mut self, style: StyleRole, text: impl Into<Cow<'static, str>>) -> Row<'a> {
        self.add(style, text);
        self
    }

    /// Appends text in the given style.
    pub(crate) fn add(&mut self, style: StyleRole, text: impl Into<Cow<'static, str>>) {
        let text = self.theme.substitute_names(text.into());
        self.width += text.width();
        self.spans.push((style, text.into_owned()));
    }

    /// Pads with spaces up to `column` (0-based). Adds at least one space unless the row is empty.
    pub(crate) fn tab(&mut self, column: usize) {
        let blanks =
            if self.is_empty() { column } else { column.saturating_sub(self.width).max(1) };
        self.add(StyleRole::Text, " ".repeat(blanks));
    }

    /// Appends the contents of another row.
    pub(crate) fn join(&mut self, other: Row<'_>) {
        self.width += other.width;
        self.spans.extend(other.spans);
    }

    /// Returns the width in terminal columns.
    pub(crate) fn width(&self) -> usize {
        self.width
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.width == 0
    }

    pub(crate) fn contains(&self, text: &str) -> bool {
        spans::plain(&self.spans).contains(text)
    }

    /// Breaks the row between words into rows of at most `width` columns. Those after the first
    /// begin at the column `indent`, or further left if a word needs the room.
    pub(crate) fn wrapped(self, width: usize, indent: usize) -> Vec<Row<'a>> {
        if self.width <= width {
            return vec![self];
        }
        let rows = spans::wrap(&self.spans, indent, width);
        rows.into_iter().map(|row| Row::of(self.theme, row)).collect()
    }

    /// Wraps `text` after this row, with later rows indented as far as the first.
    pub(crate) fn hanging(self, style: StyleRole, text: &str, width: usize) -> Vec<Row<'a>> {
        let rows = spans::hanging(self.spans, style, &self.theme.substitute_names(text), width);
        rows.into_iter().map(|row| Row::of(self.theme, row)).collect()
    }

    /// Writes as much as fits into `width` columns of `area`, and returns the column after it.
    fn write(&self, area: Rect, width: u16, buf: &mut Buffer) -> u16 {
        let mut x = area.x;
        for (style, text) in &self.spans {
            let room = usize::from(area.x + width - x);
            x = cells::write(buf, (x, area.y), text, room, self.theme.style(*style));
        }
        x
    }

    /// Draws the row on the first line of `area`. A row that is too long is shortened as by `clip`.
    pub(crate) fn draw(&self, area: Rect, buf: &mut Buffer) {
        let area = area.intersection(buf.area);
        if area.is_empty() {
            return;
        }
        // Earlier content, such as a dim border, must not affect the text.
        let place = Rect { width: area.width.min(self.width as u16), height: 1, ..area };
        cells::paint(buf, place, Style::reset().patch(self.theme.style(StyleRole::Text)));
        if self.width <= usize::from(area.width) {
            self.write(area, area.width, buf);
            return;
        }

        // The row is too long. Blank the line, write the words that fit, and add an ellipsis.
        let text = spans::plain(&self.spans);
        let prefix = Prefix::fitting(&text, usize::from(area.width));
        for x in area.left()..area.right() {
            buf[(x, area.y)].set_char(' ');
        }
        let end = self.write(area, prefix.text.width() as u16, buf);
        if prefix.is_cut {
            buf[(end, area.y)].set_symbol("…");
        }
    }

    /// Draws the row right-aligned in `area`. Draws nothing if that would leave fewer than `beside`
    /// columns free on its left.
    pub(crate) fn draw_right(&self, area: Rect, beside: usize, buf: &mut Buffer) {
        let area = area.intersection(buf.area);
        if area.is_empty() || self.width + beside > usize::from(area.width) {
            return;
        }
        let width = self.width as u16;
        self.draw(Rect { x: area.right() - width, width, ..area }, buf);
    }
}

impl spans::TextRow<Buffer> for Row<'_> {
    fn draw_on(&self, at: Rect, buf: &mut Buffer) {
        self.draw(at, buf);
    }
}

impl spans::TextRow<Canvas<'_>> for Row<'_> {
    fn draw_on(&self, at: Rect, canvas: &mut Canvas<'_>) {
        self.draw(at, canvas.buf);
    }
}

/// Shortens text to a width. The cut is at a word boundary and is marked with an ellipsis.
pub(crate) fn clip(text: &str, width: usize) -> Cow<'_, str> {
    let prefix = Prefix::fitting(text, width);
    if prefix.is_cut && width > 0 {
        Cow::Owned(format!("{}…", prefix.text))
    } else {
        Cow::Borrowed(prefix.text)
    }
}

/// Returns the first of the alternative texts that fits in `width` columns. If none fits, returns
/// the last one, clipped.
pub(crate) fn first_fit<T: AsRef<str>>(
    wordings: impl IntoIterator<Item = T>,
    width: usize,
) -> String {
    let mut last = None;
    for wording in wordings {
        if wording.as_ref().width() <= width {
            return wording.as_ref().to_owned();
        }
        last = Some(wording);
    }
    last.map_or_default(|wording| clip(wording.as_ref(), width).into_owned())
}

/// The start of a text, up to the end of a word.
struct Prefix<'a> {
    text: &'a str,
    /// Whether any words were dropped.
    is_cut: bool,
}

impl<'a> Prefix<'a> {
    /// Returns the longest prefix that fits in `width` columns. If it is cut, it leaves one column
    /// free for an ellipsis.
    fn fitting(text: &'a str, width: usize) -> Prefix<'a> {
        if text.width() <= width {
            return Prefix { text, is_cut: false };
        }
        let text = text.trim_end();
        if text.width() <= width {
            return Prefix { text, is_cut: false };
        }

        // Find the last space at which the text can be cut. `<` leaves a column for the ellipsis.
        // The width is checked again after the cut, which may keep the space itself.
        let fits_up_to = |end: &usize| text[..*end].width() < width;
        let spaces = text.match_indices(' ').map(|(offset, _)| offset);
        let word_end = spaces
            .take_while(fits_up_to)
            .filter(|space| !splits_quantity(text, *space))
            .map(|space| cut_at_space(text, space))
            .filter(|prefix| prefix.width() < width)
            .last()
            .map_or(0, str::len);
        // Chinese, Japanese and Korean text can also be cut between characters.
        let character_end = wide_breaks(text).take_while(fits_up_to).last().unwrap_or(0);
        Prefix { text: &text[..word_end.max(character_end)], is_cut: true }
    }
}

/// Returns whether a cut at the offset `space` would split a quantity such as `52 ms` or `3 of 5`.
fn splits_quantity(text: &str, space: usize) -> bool {
    let before = &text[..space];
    let after = &text[space + 1..];
    let may_be_unit = after.starts_with(|next: char| next.is_alphabetic() || next == '%');
    (ends_with_number(before) && may_be_unit)
        || before.strip_suffix(" of").is_some_and(ends_with_number)
}

fn ends_with_number(text: &str) -> bool {
    let last_word = text.rsplit([' ', '(']).next().unwrap_or_default();
    last_word.starts_with(|first: char| first.is_ascii_digit()) && last_word.parse::<f64>().is_ok()
}

/// Returns the text before the offset `space`, without trailing punctuation.
fn cut_at_space(text: &str, space: usize) -> &str {
    let words = text[..space].trim_end_matches([' ', ',', ':', ';', '.', '·']);
    // Keep the space after a number, because an ellipsis right after a digit would suggest that
    // digits were cut off.
    if words.ends_with(|last: char| last.is_ascii_digit()) { &text[..=space] } else { words }
}

/// Appends spaces to a text until it is `width` columns wide. `format!` cannot do this, because it
/// counts characters.
pub(crate) fn padded(text: &str, width: usize) -> String {
    format!("{text}{}", " ".repeat(width.saturating_sub(text.width())))
}

/// Splits an area into areas of one row each.
pub(crate) fn rows(area: Rect) -> impl Iterator<Item = Rect> {
    (area.top()..area.bottom()).map(move |y| Rect { y, height: 1, ..area })
}

/// Overwrites one cell with a glyph in the given style.
pub(crate) fn glyph(
    at: (u16, u16),
    glyph: char,
    style: StyleRole,
    theme: &Theme,
    buf: &mut Buffer,
) {
    if let Some(cell) = buf.cell_mut(at) {
        let background = Style::reset().patch(theme.style(StyleRole::Text));
        cell.set_char(glyph).set_style(background.patch(theme.style(style)));
    }
}

/// Highlights `area` with the selection style.
pub(crate) fn select(area: Rect, theme: &Theme, buf: &mut Buffer) {
    buf.set_style(area.intersection(buf.area), theme.style(StyleRole::Selection));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlong_row_is_clipped_with_an_ellipsis() {
        let theme = Theme::named("terminal").expect("it is built in");
        let mut buf = Buffer::empty(Rect::new(0, 0, 8, 1));
        Row::new(&theme).say(StyleRole::Text, "abc defgh").draw(Rect::new(1, 0, 6, 1), &mut buf);
        assert_eq!(buf, Buffer::with_lines([" abc…   "]));
        Row::new(&theme).say(StyleRole::Text, "abcdefgh").draw(Rect::new(9, 4, 5, 1), &mut buf);
    }

    #[test]
    fn clipping_never_cuts_a_word_a_number_or_a_unit() {
        let text = "24 of 212 timed out, slowest 1960 ms";
        let mut wordings: Vec<_> = (0..=text.len()).map(|width| clip(text, width)).collect();
        assert!(wordings.iter().enumerate().all(|(width, form)| form.width() <= width));
        wordings.dedup();
        let kept = ["", "24 of 212 timed", "24 of 212 timed out"];
        let kept = kept.into_iter().chain(["24 of 212 timed out, slowest"]);
        let cut: Vec<String> = kept.map(|kept| format!("{kept}…")).collect();
        assert_eq!(wordings[1..wordings.len() - 1], cut);
        assert_eq!(clip("value 2000024, then more", 17), "value 2000024, …");
        assert_eq!(first_fit(["too long", "fits", "no"], 4), "fits");
    }

    #[test]
    fn right_aligned_row_is_omitted_if_it_does_not_fit() {
        let theme = Theme::named("terminal").expect("it is built in");
        let mut buf = Buffer::empty(Rect::new(0, 0, 6, 1));
        Row::new(&theme).say(StyleRole::Text, "xyz").draw_right(buf.area, 4, &mut buf);
        assert_eq!(buf, Buffer::with_lines(["      "]));
        Row::new(&theme).say(StyleRole::Text, "xyz").draw_right(buf.area, 3, &mut buf);
        assert_eq!(buf, Buffer::with_lines(["   xyz"]));
    }

    #[test]
    fn tab_adds_at_least_one_space() {
        let theme = Theme::named("terminal").expect("it is built in");
        let mut row = Row::new(&theme).say(StyleRole::Text, "abc");
        row.tab(2);
        assert_eq!(row.width(), 4);
        row.tab(9);
        assert_eq!(row.width(), 9);
    }
}
