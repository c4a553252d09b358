//! The frame of a screen: a header, a body of rows that can scroll, and a footer of keys.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use unicode_width::UnicodeWidthStr;

use super::Context;
use super::footer::{Footer, KeyHint};
use crate::tui::input::command::Command;
use crate::tui::input::keymap::Hints;
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::paragraphs::{scroll_hint, wrapped};
use crate::tui::widgets::styled_row::{self, Row, first_fit, padded};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The width from which the screen has a margin on each side.
const MARGIN_FROM: u16 = 90;
/// The height from which a banner is drawn in block letters.
const BANNER_HEIGHT_MIN: u16 = 30;
/// The height from which the common keys get a row of their own if they need it.
const ROOMY_FROM: u16 = 28;
const PROGRESS_WIDTH: usize = 30;

/// Related commands, and their label in a footer.
pub(crate) type Labelled<'a> = (&'a [Command], &'static str);

pub(crate) struct Frame<'a, 'b> {
    /// The name of the screen, which begins the header.
    name: &'static str,
    context: Context<'a>,
    pub theme: &'a Theme,
    pub hints: Hints<'a>,
    pub toast: Option<&'a str>,
    pub area: Rect,
    pub buf: &'b mut Buffer,
}

impl<'a, 'b> Frame<'a, 'b> {
    pub fn new(
        name: &'static str,
        context: &Context<'a>,
        area: Rect,
        buf: &'b mut Buffer,
    ) -> Frame<'a, 'b> {
        let area = area.inner(Margin::new(u16::from(area.width >= MARGIN_FROM), 0));
        Frame {
            name,
            context: *context,
            theme: context.theme,
            hints: context.hints(),
            toast: context.toast,
            area,
            buf,
        }
    }

    /// Lays out rows for a column that is only `width` wide.
    pub fn narrowed<T>(&mut self, width: usize, rows: impl FnOnce(&Self) -> T) -> T {
        let whole = std::mem::replace(&mut self.area.width, width as u16);
        let rows = rows(self);
        self.area.width = whole;
        rows
    }

    pub fn row(&self) -> Row<'a> {
        Row::new(self.theme)
    }

    pub fn width(&self) -> usize {
        self.area.width.into()
    }

    pub fn paragraph(&self, style: StyleRole, text: &str) -> Vec<Row<'a>> {
        self.hanging(&self.row(), style, text)
    }

    /// Wraps `text` after `label`, with later rows indented as far as the first.
    pub fn hanging(&self, label: &Row<'a>, style: StyleRole, text: &str) -> Vec<Row<'a>> {
        let lines = wrapped(text, self.width().saturating_sub(label.width()).max(1));
        let indent = self.row().say(StyleRole::Text, " ".repeat(label.width()));
        let margins = std::iter::once(label.clone()).chain(std::iter::repeat(indent));
        margins.zip(lines).map(|(margin, line)| margin.say(style, line)).collect()
    }

    /// Returns a section heading that is `width` wide, with the first of `notes` that fits.
    pub fn heading(&self, title: &str, notes: &[&str], width: usize) -> Row<'a> {
        let mut row = self.row().say(StyleRole::Title, format!("{title} "));
        let note = notes.iter().find(|note| row.width() + note.width() <= width);
        note.inspect(|note| row.add(StyleRole::Muted, format!("{note} ")));
        let rule = "─".repeat(width.saturating_sub(row.width()));
        row.say(StyleRole::Border, rule)
    }

    /// Returns the key that goes on, highlighted, with its label.
    pub fn main_key(&self, label: &str) -> Row<'a> {
        let key = format!(" {} ", self.hints.name(Command::OPEN));
        self.row().say(StyleRole::Selection, key).say(StyleRole::Title, format!(" {label}  "))
    }

    /// Appends the keys of commands to `first`, with their labels. Unbound commands are left out.
    pub fn keys(&self, first: Row<'a>, hints: &[(&[Command], &str)]) -> Vec<Row<'a>> {
        let keys: Vec<String> = hints.iter().map(|(it, _)| self.hints.hint(it)).collect();
        let hints = keys.iter().zip(hints).map(|(key, (_, label))| (key.as_str(), *label));
        self.pairs(first, hints.filter(|(key, _)| !key.is_empty()))
    }

    /// Like `keys`, followed by the common keys, and by the `optional` ones that fit.
    pub fn footer(
        &self,
        first: Row<'a>,
        needed: &[Labelled<'_>],
        optional: &[Labelled<'_>],
    ) -> Vec<Row<'a>> {
        self.lay_out_footer(first, (needed, optional), self.area.height >= ROOMY_FROM)
    }

    /// Like `footer`, for a page that can spare a row at any height.
    pub fn full_footer(&self, first: Row<'a>, keys: &[Labelled<'_>]) -> Vec<Row<'a>> {
        self.lay_out_footer(first, (keys, &[]), true)
    }

    fn lay_out_footer(
        &self,
        first: Row<'a>,
        (needed, optional): (&[Labelled<'_>], &[Labelled<'_>]),
        is_roomy: bool,
    ) -> Vec<Row<'a>> {
        let named = |keys: &[Labelled<'_>]| -> Vec<KeyHint<&str>> {
            let hints = keys.iter().map(|(it, label)| (self.hints.hint(it), *label));
            hints.filter(|(key, _)| !key.is_empty()).collect()
        };
        let footer = Footer::new(&self.context, named(needed), named(optional));
        let rows = footer.rows(first.width(), self.width(), is_roomy);
        let starts = std::iter::once(first).chain(std::iter::repeat(self.row()));
        let row = |(start, hints): (Row<'a>, &Vec<KeyHint<&str>>)| {
            self.pairs(start, hints.iter().map(|(key, label)| (key.as_str(), *label)))
        };
        starts.zip(&rows).flat_map(row).collect()
    }

    /// Appends bold words with their labels to `first`, on further rows if they do not fit.
    pub fn pairs<'k>(
        &self,
        first: Row<'a>,
        keys: impl Iterator<Item = (&'k str, &'k str)>,
    ) -> Vec<Row<'a>> {
        let (mut rows, mut row, mut gap) = (Vec::new(), first, "");
        for (key, label) in keys {
            if row.width() + gap.len() + key.width() + 1 + label.width() > self.width() {
                rows.push(std::mem::replace(&mut row, self.row()));
                gap = "";
            }
            row.add(StyleRole::Title, format!("{gap}{key}"));
            row.add(StyleRole::Text, format!(" {label}"));
            gap = "  ";
        }
        rows.push(row);
        rows
    }

    /// Returns the top row: the first of `titles` that fits beside `right`.
    pub fn header(&self, titles: &[String], right: Row<'a>) -> Row<'a> {
        let mut row = self.row().say(StyleRole::Title, format!("{}  ", self.name));
        let room = self.width().saturating_sub(row.width() + right.width() + 2);
        row.add(StyleRole::Muted, first_fit(titles, room));
        row.tab(self.width().saturating_sub(right.width()));
        row.join(right);
        row
    }

    /// Returns a word in block letters with paragraphs beside it. The first paragraph is bold.
    pub fn banner(&self, word: &'static str, style: StyleRole, texts: &[String]) -> Vec<Row<'a>> {
        let is_big = self.area.height >= BANNER_HEIGHT_MIN && self.width() >= 100;
        let letters = if is_big && !self.theme.ascii {
            big_text::big(word, Size::Tall).into_iter().map(|row| row + "    ").collect()
        } else {
            vec![format!("{word} ")]
        };
        let indent = letters[0].width();
        let styles = std::iter::once(StyleRole::Title).chain(std::iter::repeat(StyleRole::Text));
        let mut lines: Vec<(StyleRole, String)> = Vec::new();
        for (text, style) in texts.iter().zip(styles) {
            let wrapped = wrapped(text, self.width().saturating_sub(indent).max(1));
            lines.extend(wrapped.into_iter().map(|line| (style, line)));
        }
        if lines.len() < letters.len() {
            lines.insert(0, (StyleRole::Text, String::new()));
        }
        let row = |index: usize| {
            let margin = padded(letters.get(index).map_or("", String::as_str), indent);
            let (ink, line) = lines.get(index).cloned().unwrap_or((style, String::new()));
            self.row().say(style, margin).say(ink, line)
        };
        (0..letters.len().max(lines.len())).map(row).collect()
    }

    pub fn draw_rows(&mut self, top: usize, rows: &[Row<'_>]) {
        for (row, place) in rows.iter().zip(styled_row::rows(self.area).skip(top)) {
            row.draw(place, self.buf);
        }
    }

    /// Draws `body` between a header and a footer. Returns how far it can be scrolled.
    pub fn draw_scrolled(
        &mut self,
        (header, body, mut footer): (Row<'a>, &[Row<'a>], Vec<Row<'a>>),
        scroll: usize,
    ) -> usize {
        if let Some(toast) = self.toast {
            footer.splice(0..0, self.paragraph(StyleRole::Accent, toast));
        }
        let room = usize::from(self.area.height).saturating_sub(1 + footer.len());
        let shown = if body.len() > room { room.saturating_sub(1) } else { body.len() };
        let first = scroll.min(body.len() - shown);
        self.draw_rows(0, &[header]);
        self.draw_rows(1, &body[first..first + shown]);
        let hint = scroll_hint(first, body.len() - shown - first);
        self.draw_rows(room, &[self.row().say(StyleRole::Accent, hint)]);
        self.draw_rows(room + 1, &footer);
        body.len() - shown
    }

    /// Returns the fault, the error and the failure, in three columns if they fit.
    pub fn chain(&self, [faults, errors, failures]: [&[String]; 3]) -> Vec<Row<'a>> {
        let parts = [
            ("FAULT", StyleRole::Active, faults),
            ("ERROR", StyleRole::Error, errors),
            ("FAILURE for clients", StyleRole::Failure, failures),
        ];
        if self.width() < 76 {
            let part = |(title, style, texts): (&str, StyleRole, &[String])| {
                let label =
                    self.row().say(style, padded(title.split(' ').next().unwrap_or(title), 9));
                self.hanging(&label, StyleRole::Text, &texts.join(" "))
            };
            return parts.into_iter().flat_map(part).collect();
        }
        let step = self.width().div_ceil(3);
        let mut rows = vec![self.row()];
        for (place, (title, style, texts)) in parts.into_iter().enumerate() {
            let (x, width) = (place * step, step - 2);
            let rule = "━".repeat(width - title.len() - 2);
            let head = format!("{title} {rule}{}", if place < 2 { '►' } else { '━' });
            let lines = texts.iter().flat_map(|text| wrapped(text, width));
            let lines =
                [(style, head)].into_iter().chain(lines.map(|line| (StyleRole::Text, line)));
            for (index, (style, line)) in lines.enumerate() {
                rows.resize(rows.len().max(index + 1), self.row());
                let indent = " ".repeat(x - rows[index].width());
                rows[index].add(style, indent + &line);
            }
        }
        rows
    }

    pub fn progress(&self, (done, all): (usize, usize)) -> Row<'a> {
        let filled = PROGRESS_WIDTH * done / all.max(1);
        let bar = self.row().say(StyleRole::Accent, "█".repeat(filled));
        bar.say(StyleRole::Border, "·".repeat(PROGRESS_WIDTH - filled))
    }

    /// Appends the rows of `right` to those of `left`, at `column`.
    pub fn side_by_side(
        &self,
        mut left: Vec<Row<'a>>,
        column: usize,
        right: Vec<Row<'a>>,
    ) -> Vec<Row<'a>> {
        left.resize(left.len().max(right.len()), self.row());
        for (row, other) in left.iter_mut().zip(right) {
            row.tab(column);
            row.join(other);
        }
        left
    }
}
