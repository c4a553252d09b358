//! Building blocks for screens that are made of rows of text, such as on-call cases and design
//! briefs.
//!
//! A `Frame` lays out headings, paragraphs and banners as `Row`s for its width. It then draws them
//! as a header, a body that can scroll, and a footer of keys.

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
/// The size from which a banner is drawn in block letters.
const BANNER_WIDTH_MIN: usize = 100;
const BANNER_HEIGHT_MIN: u16 = 30;
/// The width from which a fault, its error and its failure are side by side.
const CHAIN_COLUMNS_FROM: usize = 76;
/// The width of their labels if they are stacked instead.
const CHAIN_LABEL_WIDTH: usize = 9;
/// The height from which the keys that all screens share get a row of their own if they need it.
const ROOMY_FROM: u16 = 28;
const PROGRESS_WIDTH: usize = 30;

/// Related commands, and their label in a footer.
pub(crate) type Labelled<'a> = (&'a [Command], &'static str);

/// One stage of the chain from a fault to an error to a failure.
struct ChainStage<'a> {
    title: &'static str,
    style: StyleRole,
    sentences: &'a [String],
}

/// The area and buffer of one screen. Only the `draw_` methods draw: the others lay out.
pub(crate) struct Frame<'a, 'b> {
    /// The name of the screen, which begins the header.
    name: &'static str,
    context: Context<'a>,
    pub theme: &'a Theme,
    pub hints: Hints<'a>,
    /// The message currently shown to the user.
    pub toast: Option<&'a str>,
    pub area: Rect,
    pub buf: &'b mut Buffer,
    /// The keys that have been drawn.
    pub buttons: Vec<KeySpot>,
}

impl<'a, 'b> Frame<'a, 'b> {
    pub(crate) fn new(
        name: &'static str,
        context: &Context<'a>,
        area: Rect,
        buf: &'b mut Buffer,
    ) -> Frame<'a, 'b> {
        let has_margin = area.width >= MARGIN_FROM;
        let area = area.inner(Margin::new(has_margin.into(), 0));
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
    pub(crate) fn narrowed<T>(&mut self, width: usize, lay_out: impl FnOnce(&Self) -> T) -> T {
        let full_width = std::mem::replace(&mut self.area.width, width as u16);
        let rows = lay_out(self);
        self.area.width = full_width;
        rows
    }

    pub(crate) fn row(&self) -> Row<'a> {
        Row::new(self.theme)
    }

    pub(crate) fn width(&self) -> usize {
        self.area.width.into()
    }

    pub(crate) fn paragraph(&self, style: StyleRole, text: &str) -> Vec<Row<'a>> {
        self.hanging(&self.row(), style, text)
    }

    /// Wraps `text` after `label`, with later rows indented as far as the first.
    pub(crate) fn hanging(&self, label: &Row<'a>, style: StyleRole, text: &str) -> Vec<Row<'a>> {
        label.clone().hanging(style, text, self.width())
    }

    /// Returns a section heading that is `width` wide, with the first of `notes` that fits.
    pub(crate) fn heading(&self, title: &str, notes: &[&str], width: usize) -> Row<'a> {
        let mut row = self.row().say(StyleRole::Title, format!("{title} "));
        if let Some(note) = notes.iter().find(|note| row.width() + note.width() <= width) {
            row.add(StyleRole::Muted, format!("{note} "));
        }
        let rule = "─".repeat(width.saturating_sub(row.width()));
        row.say(StyleRole::Border, rule)
    }

    /// Returns the key that continues, highlighted, with its label.
    pub(crate) fn main_key(&self, label: &str) -> Row<'a> {
        let key = format!(" {} ", self.hints.name(Command::Open));
        let mut row = self.row();
        row.add_key((StyleRole::Selection, &key), (StyleRole::Title, label));
        row.say(StyleRole::Text, "  ")
    }

    /// Names the keys of commands. Unbound commands are left out.
    pub(crate) fn named(&self, keys: &[Labelled<'_>]) -> Vec<KeyHint> {
        let hints =
            keys.iter().map(|(commands, label)| (self.hints.hint(commands), (*label).to_owned()));
        hints.filter(|(key, _)| !key.is_empty()).collect()
    }

    /// Appends the `needed` keys to `first`, then the common ones, and the `optional` ones that
    /// fit.
    pub(crate) fn footer(
        &self,
        first: Row<'a>,
        needed: &[Labelled<'_>],
        optional: &[Labelled<'_>],
    ) -> Vec<Row<'a>> {
        let footer = Footer::new(&self.context, self.named(needed), self.named(optional));
        let is_roomy = self.area.height >= ROOMY_FROM;
        footer.rows(first, self.width(), is_roomy)
    }

    /// Like `footer`, for a page that can spare a row at any height.
    pub(crate) fn full_footer(&self, first: Row<'a>, keys: &[Labelled<'_>]) -> Vec<Row<'a>> {
        let footer = Footer::new(&self.context, self.named(keys), Vec::new());
        let is_roomy = true;
        footer.rows(first, self.width(), is_roomy)
    }

    /// Returns the top row: the first of `titles` that fits beside `right`.
    pub(crate) fn header(&self, titles: &[String], right: Row<'a>) -> Row<'a> {
        let mut row = self.row().say(StyleRole::Title, format!("{}  ", self.name));
        let room = self.width().saturating_sub(row.width() + right.width() + 2);
        row.add(StyleRole::Muted, first_fit(titles, room));
        row.tab(self.width().saturating_sub(right.width()));
        row.join(right);
        row
    }

    /// Returns a word in block letters with paragraphs beside it. The first paragraph is bold.
    pub(crate) fn banner(
        &self,
        word: &'static str,
        style: StyleRole,
        texts: &[String],
    ) -> Vec<Row<'a>> {
        let has_room = self.area.height >= BANNER_HEIGHT_MIN && self.width() >= BANNER_WIDTH_MIN;
        let word_rows: Vec<String> = if has_room && !self.theme.ascii {
            big_text::big(word, Size::Tall).into_iter().map(|row| row + "    ").collect()
        } else {
            vec![format!("{word} ")]
        };
        let indent = word_rows[0].width();

        let mut lines: Vec<(StyleRole, String)> = Vec::new();
        for (index, text) in texts.iter().enumerate() {
            let text_style = if index == 0 { StyleRole::Title } else { StyleRole::Text };
            for line in wrapped(text, self.width().saturating_sub(indent).max(1)) {
                lines.push((text_style, line));
            }
        }
        if lines.len() < word_rows.len() {
            // A short text starts at the second row of the letters, and is padded to their last.
            lines.insert(0, (StyleRole::Text, String::new()));
            lines.resize(word_rows.len(), (style, String::new()));
        }

        let mut rows = Vec::new();
        for (index, (text_style, line)) in lines.into_iter().enumerate() {
            let margin = padded(word_rows.get(index).map_or("", String::as_str), indent);
            rows.push(self.row().say(style, margin).say(text_style, line));
        }
        rows
    }

    /// Draws rows from the row with index `top` on, and records their keys in `buttons`.
    pub(crate) fn draw_rows(&mut self, top: usize, rows: &[Row<'_>]) {
        let (_, area) = split_top(self.area, top as u16);
        let buttons = key_row::draw(rows, area, self.buf);
        self.buttons.extend(buttons);
    }

    /// Draws `body` between a header and a footer. Returns how far it can be scrolled.
    pub(crate) fn draw_scrolled(
        &mut self,
        header: Row<'a>,
        body: &[Row<'a>],
        mut footer: Vec<Row<'a>>,
        scroll: usize,
    ) -> usize {
        if let Some(toast) = self.toast {
            footer.splice(0..0, self.paragraph(StyleRole::Accent, toast));
        }
        let body_height = usize::from(self.area.height).saturating_sub(1 + footer.len());
        self.draw_rows(0, &[header]);
        self.draw_rows(1 + body_height, &footer);

        let (_, below_header) = split_top(self.area, 1);
        let (area, _) = split_top(below_header, body_height as u16);
        let mut canvas = Canvas { buf: self.buf, theme: self.theme, area };
        scroll::draw(body, (scroll, &self.hints.hint(&PAGES)), area, &mut canvas)
    }

    /// Lays out sentences about the fault, the error and the failure, in three columns if they fit.
    pub(crate) fn chain(&self, [faults, errors, failures]: [&[String]; 3]) -> Vec<Row<'a>> {
        let stages = [
            ChainStage { title: "FAULT", style: StyleRole::Active, sentences: faults },
            ChainStage { title: "ERROR", style: StyleRole::Error, sentences: errors },
            ChainStage {
                title: "FAILURE for clients",
                style: StyleRole::Failure,
                sentences: failures,
            },
        ];
        if self.width() < CHAIN_COLUMNS_FROM {
            self.stacked_chain(&stages)
        } else {
            self.chain_in_columns(&stages)
        }
    }

    fn stacked_chain(&self, stages: &[ChainStage<'_>]) -> Vec<Row<'a>> {
        let mut rows = Vec::new();
        for stage in stages {
            let first_word = stage.title.split(' ').next().unwrap_or(stage.title);
            let label = self.row().say(stage.style, padded(first_word, CHAIN_LABEL_WIDTH));
            rows.extend(self.hanging(&label, StyleRole::Text, &stage.sentences.join(" ")));
        }
        rows
    }

    /// Gives each stage a column, under a heading such as `FAULT ━━━►`.
    fn chain_in_columns(&self, stages: &[ChainStage<'_>]) -> Vec<Row<'a>> {
        let column_width = self.width().div_ceil(stages.len());
        let text_width = column_width - 2;

        let mut rows = Vec::new();
        for (column, stage) in stages.iter().enumerate() {
            // The heading fills the text width. The space and the tip take two of its columns.
            let shaft = "━".repeat(text_width - stage.title.len() - 2);
            let is_last = column + 1 == stages.len();
            let tip = if is_last { '━' } else { '►' };
            let mut lines = vec![(stage.style, format!("{} {shaft}{tip}", stage.title))];
            for line in stage.sentences.iter().flat_map(|text| wrapped(text, text_width)) {
                lines.push((StyleRole::Text, line));
            }

            rows.resize(rows.len().max(lines.len()), self.row());
            for (row, (style, line)) in rows.iter_mut().zip(lines) {
                let indent = " ".repeat(column * column_width - row.width());
                row.add(style, indent + &line);
            }
        }
        rows
    }

    /// Returns a progress bar.
    pub(crate) fn progress(&self, (done, total): (usize, usize)) -> Row<'a> {
        let filled = PROGRESS_WIDTH * done / total.max(1);
        let bar = self.row().say(StyleRole::Accent, "█".repeat(filled));
        bar.say(StyleRole::Border, "·".repeat(PROGRESS_WIDTH - filled))
    }

    /// Appends the rows of `right` to those of `left`, at `column`.
    pub(crate) fn side_by_side(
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
