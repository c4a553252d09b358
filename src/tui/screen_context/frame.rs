//! The frame of a screen: a header, a body of rows that can scroll, and a footer of keys.

use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use unicode_width::UnicodeWidthStr;

use super::Context;
use super::footer::Footer;
use crate::tui::input::command::{Command, PAGES};
use crate::tui::input::keymap::Hints;
use crate::tui::widgets::big_text::{self, Size};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::key_row::{KeyHint, KeySpot};
use crate::tui::widgets::paragraphs::{split_top, wrapped};
use crate::tui::widgets::styled_row::{Row, first_fit, padded};
use crate::tui::widgets::theme::{StyleRole, Theme};
use crate::tui::widgets::{key_row, scroll};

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
    /// The keys that have been drawn.
    pub buttons: Vec<KeySpot>,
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
            buttons: Vec::new(),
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
        label.clone().hanging(style, text, self.width())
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
        let mut row = self.row();
        row.add_key((StyleRole::Selection, &key), (StyleRole::Title, label));
        row.say(StyleRole::Text, "  ")
    }

    /// Names the keys of commands. Unbound commands are left out.
    pub fn named(&self, keys: &[Labelled<'_>]) -> Vec<KeyHint> {
        let hints = keys.iter().map(|(it, label)| (self.hints.hint(it), (*label).to_owned()));
        hints.filter(|(key, _)| !key.is_empty()).collect()
    }

    /// Appends the `needed` keys to `first`, then the common ones, and the `optional` ones that fit.
    pub fn footer(
        &self,
        first: Row<'a>,
        needed: &[Labelled<'_>],
        optional: &[Labelled<'_>],
    ) -> Vec<Row<'a>> {
        let footer = Footer::new(&self.context, self.named(needed), self.named(optional));
        footer.rows(first, self.width(), self.area.height >= ROOMY_FROM)
    }

    /// Like `footer`, for a page that can spare a row at any height.
    pub fn full_footer(&self, first: Row<'a>, keys: &[Labelled<'_>]) -> Vec<Row<'a>> {
        Footer::new(&self.context, self.named(keys), Vec::new()).rows(first, self.width(), true)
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
        self.buttons.extend(key_row::draw(rows, split_top(self.area, top as u16).1, self.buf));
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
        self.draw_rows(0, &[header]);
        self.draw_rows(room + 1, &footer);
        let area = split_top(split_top(self.area, 1).1, room as u16).0;
        let mut canvas = Canvas { buf: self.buf, theme: self.theme, area };
        scroll::draw(body, (scroll, &self.hints.hint(&PAGES)), area, &mut canvas)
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
