//! Draws a lesson's page. Its Markdown is limited to paragraphs, lists, bold, italics and code.

pub(crate) mod glossary;
mod run_timelines;
pub(crate) mod screen;

pub use glossary::GlossaryOverlay;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::widgets::event_glyphs::instant;
use super::widgets::styled_row::{Row, rows};
use super::widgets::theme::{StyleRole, Theme};
use crate::lessons::Page;
use crate::lessons::page_content::{Block, HOW_SURE, OptionState, Reply, WHY};
use crate::tui::widgets::paragraphs::wrap_pieces;
use crate::tui::widgets::split_long_words::fragments;

/// Maximum width of a lesson page that is drawn without a diagram.
const COLUMNS_MAX: u16 = 76;

/// A word of lesson text with its style. A space is drawn before it unless it continues the
/// previous word, as punctuation does after bold text.
#[derive(Clone, Debug)]
struct Word {
    style: StyleRole,
    text: String,
    is_continuation: bool,
}

/// A page being laid out as rows.
struct PageBuilder<'a> {
    theme: &'a Theme,
    width: usize,
    rows: Vec<Row<'a>>,
}

/// Draws a lesson page without its diagram, with the key hints at the bottom. Text that does not
/// fit is truncated.
pub fn draw(page: &Page, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let area = Rect { width: area.width.min(COLUMNS_MAX), ..area }.intersection(buf.area);
    let (text, keys) =
        (body(page, None, true, theme, area.width.into()), key_hint_rows(page, theme, area.width));
    let (top, rest) = super::widgets::paragraphs::split_top(area, 1);
    let (middle, bottom) =
        super::widgets::paragraphs::split_top(rest, rest.height.saturating_sub(keys.len() as u16));
    draw_header(page, None, theme, top, buf);
    let all = text.iter().zip(rows(middle)).chain(keys.iter().zip(rows(bottom)));
    all.for_each(|(row, at)| row.draw(at, buf));
}

/// Returns how many rows [`draw`] needs for a page at this width.
pub fn height(page: &Page, theme: &Theme, width: u16) -> u16 {
    let width = width.min(COLUMNS_MAX);
    (2 + body(page, None, true, theme, width.into()).len()
        + key_hint_rows(page, theme, width).len()) as u16
}

fn key_hint_rows<'a>(page: &Page, theme: &'a Theme, width: u16) -> Vec<Row<'a>> {
    let mut sheet = PageBuilder::new(theme, width.into());
    let keys = page.offers.iter().map(|offer| (offer.key.clone(), offer.does.to_owned()));
    sheet.key_hints(&keys.collect::<Vec<_>>(), &[]);
    sheet.rows
}

/// Draws the lesson's title and step number. Returns whether the subtitle fitted between them.
fn draw_header(
    page: &Page,
    subtitle: Option<&str>,
    theme: &Theme,
    area: Rect,
    buf: &mut Buffer,
) -> bool {
    let step =
        Row::new(theme).say(StyleRole::Accent, format!("{}/{} {}", page.beat, page.of, page.kind));
    let room = area.width.saturating_sub(step.width() as u16 + 2);
    let mut title = Row::new(theme).say(StyleRole::Title, page.title.clone());
    let subtitle = subtitle.filter(|text| title.width() + 3 + text.width() <= room.into());
    subtitle.iter().for_each(|text| title.add(StyleRole::Muted, format!("   {text}")));
    title.draw(Rect { width: room, ..area }, buf);
    step.draw_right(area, 0, buf);
    subtitle.is_some()
}

/// Lays out the blocks of a page, with blank rows between them if `is_spaced`.
fn body<'a>(
    page: &Page,
    subtitle: Option<&str>,
    is_spaced: bool,
    theme: &'a Theme,
    width: usize,
) -> Vec<Row<'a>> {
    let mut sheet = PageBuilder::new(theme, width);
    subtitle.iter().for_each(|text| sheet.markdown(text, StyleRole::Muted, 0));
    let mut last: Option<&Block> = None;
    for block in &page.blocks {
        if !last.is_some_and(|last| last.goes_on(block)) {
            sheet.blank();
        }
        sheet.block(block);
        last = Some(block);
    }
    sheet.rows.retain(|row| is_spaced || !row.is_empty());
    sheet.rows
}

fn word(style: StyleRole, text: &str) -> Word {
    Word { style, text: text.to_owned(), is_continuation: false }
}

impl<'a> PageBuilder<'a> {
    fn new(theme: &'a Theme, width: usize) -> PageBuilder<'a> {
        PageBuilder { theme, width, rows: Vec::new() }
    }

    fn blank(&mut self) {
        self.rows.push(Row::new(self.theme));
    }

    fn block(&mut self, block: &Block) {
        match block {
            Block::Text(text) => self.markdown(text, StyleRole::Text, 0),
            Block::Question(text) => self.markdown(text, StyleRole::Accent, 0),
            Block::Choice { digit, text, mark } => self.choice(*digit, text, *mark),
            Block::Probe { letter, tries, found } => {
                let mut words = vec![word(StyleRole::Accent, &letter.to_string())];
                words.extend(parse_inline(
                    tries,
                    if found.is_some() { StyleRole::Muted } else { StyleRole::Text },
                ));
                if let Some(found) = found {
                    words.push(word(StyleRole::Muted, "→"));
                    words.extend(parse_inline(found, StyleRole::Text));
                }
                self.wrap_words(&words, 0, 2);
            }
            Block::Confidence => self.markdown(HOW_SURE, StyleRole::Accent, 0),
            Block::Reason => self.markdown(WHY, StyleRole::Accent, 0),
            Block::Task { text, done } => {
                let (glyph, style) =
                    if *done { ("✓", StyleRole::Contained) } else { ("□", StyleRole::Accent) };
                let state = if *done { "Done:" } else { "Task:" };
                let mut words = vec![word(style, glyph), word(style, state)];
                words.extend(parse_inline(text, StyleRole::Text));
                self.wrap_words(&words, 0, 2);
            }
            Block::Event { at, text, .. } => {
                let mut words = vec![
                    word(StyleRole::Muted, "│"),
                    word(StyleRole::Muted, &format!("at {}:", instant(*at))),
                ];
                words.extend(parse_inline(text, StyleRole::Message));
                self.wrap_words(&words, 0, 2);
            }
            Block::Reply { to, text, .. } => {
                let style = match to {
                    Reply::Right | Reply::Told | Reply::Why => StyleRole::Contained,
                    Reply::Wrong => StyleRole::Error,
                };
                let mut words = parse_inline(to.word(), style);
                words.extend(parse_inline(text, StyleRole::Text));
                self.wrap_words(&words, 0, 0);
            }
            Block::Hint { number, of, text } => {
                let mut words = parse_inline(&format!("Hint {number} of {of}:"), StyleRole::Accent);
                words.extend(parse_inline(text, StyleRole::Text));
                self.wrap_words(&words, 0, 2);
            }
            Block::Options(options) => {
                let options = (1..).zip(options);
                let words = options
                    .map(|(digit, text)| word(StyleRole::Accent, &format!("{digit} {text} ")));
                self.wrap_words(&words.collect::<Vec<_>>(), 0, 0);
            }
            Block::Lanes(lanes) => self.timelines(lanes),
            Block::Sides { .. } | Block::Said { .. } => {
                self.markdown(&block.plain(), StyleRole::Text, 0);
            }
            Block::Source(text) => {
                self.wrap_words(&parse_inline(&format!("Source: {text}"), StyleRole::Muted), 0, 2);
            }
        }
    }

    fn choice(&mut self, digit: u8, text: &str, mark: OptionState) {
        let style = match mark {
            OptionState::Open => StyleRole::Text,
            OptionState::Chosen => StyleRole::Accent,
            OptionState::Right => StyleRole::Contained,
            OptionState::Wrong => StyleRole::Error,
            OptionState::Other => StyleRole::Muted,
        };
        let mut words = vec![word(StyleRole::Accent, &digit.to_string())];
        words.push(word(style, &mark.glyph().to_string()));
        words.extend(parse_inline(text, style));
        if !mark.word().is_empty() {
            words.extend(parse_inline(&format!("({})", mark.word()), style));
        }
        self.wrap_words(&words, 0, 4);
    }

    /// Lays out key hints with their labels. Those in `optional` are added only if they fit without
    /// another row.
    fn key_hints(&mut self, needed: &[(String, String)], optional: &[(String, String)]) {
        for (index, (key, does)) in needed.iter().chain(optional).enumerate() {
            let item = Row::new(self.theme)
                .say(StyleRole::Accent, format!("{key} "))
                .say(StyleRole::Muted, does.clone());
            match self.rows.last_mut().filter(|row| row.width() + 2 + item.width() <= self.width) {
                Some(row) => {
                    row.add(StyleRole::Text, "  ");
                    row.join(item);
                }
                None if index < needed.len() => self.rows.push(item),
                None => {}
            }
        }
    }

    /// Lays out Markdown: paragraphs separated by blank lines, and lists.
    fn markdown(&mut self, text: &str, style: StyleRole, indent: usize) {
        for (k, paragraph) in text.split("\n\n").enumerate() {
            if k > 0 {
                self.blank();
            }
            let mut open: Vec<Word> = Vec::new();
            for line in paragraph.lines() {
                if let Some(item) = line.trim_start().strip_prefix("- ") {
                    self.wrap_words(&open, indent, indent);
                    open = vec![word(StyleRole::Muted, "·")];
                    open.extend(parse_inline(item, style));
                    self.wrap_words(&open, indent, indent + 2);
                    open.clear();
                } else {
                    open.extend(parse_inline(line, style));
                }
            }
            self.wrap_words(&open, indent, indent);
        }
    }

    /// Wraps words into rows, indenting the first row by `first` and the rest by `others`.
    fn wrap_words(&mut self, words: &[Word], first: usize, others: usize) {
        let is_unit = |word: &Word| crate::lab::text::typography::is_unit(&word.text);
        let room = self.width.saturating_sub(first.max(others));
        // Pair each piece of text with a flag that says whether a line may break before it. No
        // break is allowed before punctuation, or between a number and its unit.
        let mut pieces: Vec<(Word, bool)> = Vec::new();
        for word in words {
            let may_start = !word.is_continuation && !is_unit(word);
            for (index, text) in fragments(&word.text, room).into_iter().enumerate() {
                let (text, is_continuation) = (text.to_owned(), word.is_continuation || index > 0);
                pieces.push((
                    Word { style: word.style, text, is_continuation },
                    may_start || index > 0,
                ));
            }
        }
        let measure = |group: &&[(Word, bool)]| {
            let gap = |(word, _): &(Word, bool)| usize::from(!word.is_continuation);
            let text: usize = group.iter().map(|it| self.theme.tell(&it.0.text).width()).sum();
            (gap(&group[0]), text + group[1..].iter().map(gap).sum::<usize>())
        };
        let groups = pieces
            .chunk_by(|_, (_, may_start)| !may_start)
            .flat_map(|group| group.chunks(if measure(&group).1 > room { 1 } else { group.len() }));
        let mut indent = first;
        for groups in wrap_pieces(groups, measure, self.width, (first, others)) {
            let mut row = Row::new(self.theme).say(StyleRole::Text, " ".repeat(indent));
            for (index, (word, _)) in groups.into_iter().flatten().enumerate() {
                if index > 0 && !word.is_continuation {
                    row.add(StyleRole::Text, " ");
                }
                row.add(word.style, word.text.clone());
            }
            self.rows.push(row);
            indent = others;
        }
    }
}

/// Splits a line of Markdown into words, styling `**bold**`, `*italic*` and `` `code` ``.
fn parse_inline(text: &str, style: StyleRole) -> Vec<Word> {
    let mut words = Vec::new();
    let mut rest = text;
    let mut parted = true;
    while !rest.is_empty() {
        let (inside, marked, after) = next_span(rest);
        let style = marked.unwrap_or(style);
        let begins_blank = inside.starts_with(char::is_whitespace);
        for (k, piece) in inside.split_whitespace().enumerate() {
            let is_continuation = k == 0 && !parted && !begins_blank;
            words.push(Word { style, text: piece.to_owned(), is_continuation });
        }
        parted = inside.ends_with(char::is_whitespace);
        rest = after;
    }
    words
}

/// Returns the next span of a line, its style if it has markup, and the remaining text.
fn next_span(text: &str) -> (&str, Option<StyleRole>, &str) {
    const MARKS: [(&str, StyleRole); 3] =
        [("**", StyleRole::Title), ("*", StyleRole::Accent), ("`", StyleRole::Message)];
    for (mark, style) in MARKS {
        if let Some((inside, after)) = text.strip_prefix(mark).and_then(|t| t.split_once(mark))
            && !inside.is_empty()
        {
            return (inside, Some(style), after);
        }
    }
    // `text` does not start with a complete styled span such as `*word*`. Return plain text up to
    // the next `*` or backtick. An unclosed marker is thus shown literally.
    let first = text.chars().next().map_or(0, char::len_utf8);
    let end = text[first..].find(['*', '`']).map_or(text.len(), |at| first + at);
    (&text[..end], None, &text[end..])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lessons::Input;
    use crate::lessons::page_content::Offer;

    fn drawn(page: &Page, width: u16, height: u16) -> Vec<String> {
        let theme = Theme::default();
        let area = Rect::new(0, 0, width, height);
        let mut buf = Buffer::empty(area);
        draw(page, &theme, area, &mut buf);
        let line = |y: u16| (0..width).map(|x| buf[(x, y)].symbol()).collect::<String>();
        (0..height).map(|y| line(y).trim_end().to_owned()).collect()
    }

    fn page(blocks: Vec<Block>) -> Page {
        let offers = vec![Offer { input: Input::Next, key: "enter".into(), does: "go on" }];
        Page { title: "T".into(), beat: 2, of: 9, kind: "read", blocks, offers, locked: None }
    }

    #[test]
    fn words_flow_and_marks_are_not_shown() {
        let text = "One **two** three, *four*; `five` six\n\n- seven\n- eight nine ten".to_owned();
        let lines = drawn(&page(vec![Block::Text(text)]), 20, 12);
        let wanted = [
            "T           2/9 read",
            "",
            "One two three, four;",
            "five six",
            "",
            "· seven",
            "· eight nine ten",
            "",
            "",
            "",
            "",
            "enter go on",
        ];
        assert_eq!(lines, wanted);
    }

    #[test]
    fn punctuation_and_units_never_start_a_row() {
        let text = "aaaa bbbb **cccccccccc**: dddd 150 ms".to_owned();
        let lines = drawn(&page(vec![Block::Text(text)]), 20, 7);
        assert_eq!(lines[2..5], ["aaaa bbbb", "cccccccccc: dddd", "150 ms"]);
    }
}
