//! A sequence diagram: lifelines side by side, and time running down.
//!
//! It is the only way in which one is drawn. It takes plain data and knows no run, so `c`, manual
//! mode, explanations and a lesson's cast each choose their own rows.
//!
//! `order` turns what happened into rows, `columns` places and heads the lifelines, `lines` shares
//! out the height, `arrow` draws a message, and `label` finds the place for its words.

mod arrow;
mod columns;
mod label;
mod lines;
pub(crate) mod order;
#[cfg(test)]
mod tests;

use arrow::Tracks;
use columns::Columns;
pub(crate) use columns::PITCH_NEAR;
use lines::Lines;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::canvas::Canvas;
use super::stage::Loss;
use super::theme::{self, StyleRole};

/// The rows of the lifelines' names, roles and epochs.
pub(crate) const HEADING_ROWS: u16 = 2;
/// The time of the lines beneath the last row.
pub(crate) const NOW: u32 = u32::MAX;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lifeline {
    pub name: String,
    pub ink: StyleRole,
    /// Its role, or a state such as `crashed`. It may be empty.
    pub role: String,
    /// The word for its term, view or ballot, and the number.
    pub epoch: Option<(&'static str, u64)>,
    /// A role that is not muted is kept when there is room for only one of the two.
    pub role_ink: StyleRole,
    /// Whether it exchanges no messages with the next lifeline, which can then be close to it.
    pub is_near_next: bool,
}

impl Lifeline {
    pub fn named(name: String) -> Lifeline {
        Lifeline {
            name,
            ink: StyleRole::Title,
            role: String::new(),
            epoch: None,
            role_ink: StyleRole::Muted,
            is_near_next: false,
        }
    }
}

/// How a lifeline looks while its node is in a lasting state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bar {
    pub glyph: char,
    pub ink: StyleRole,
    /// What is written beside it, unless it begins with a note. It may be empty.
    pub word: &'static str,
    /// What is written beneath the word, if there is room. It may be empty.
    pub remark: &'static str,
}

/// Returns the bar of a lifeline just after a time.
pub(crate) type Bars<'a> = &'a dyn Fn(usize, u32) -> Option<Bar>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    /// Its place in the run, such as the id of a trace record.
    pub at: u32,
    /// The lifeline of the sender, or of the note.
    pub from: usize,
    pub shape: Shape,
    /// A message's name and value, or a note.
    pub text: String,
    /// What decides a message's fate, such as `term 2`.
    pub details: String,
    /// The text and the details in one short phrase, for lifelines that are close together.
    pub compact: Option<String>,
    pub emphasis: Emphasis,
    pub spacing: Spacing,
}

impl Row {
    pub const fn new(at: u32, from: usize, shape: Shape, text: String) -> Row {
        let (emphasis, spacing) = (Emphasis::New, Spacing::Usual);
        Row { at, from, shape, text, details: String::new(), compact: None, emphasis, spacing }
    }

    pub fn ends(&self) -> &[End] {
        if let Shape::Arrow(ends) = &self.shape { ends } else { &[] }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    Arrow(Vec<End>),
    /// Text beside a lifeline, with a mark on it.
    Note(Option<char>, StyleRole),
    /// A mark on each of these lifelines.
    Marks(Vec<usize>, StyleRole),
    /// Time that is left out.
    Fold,
    Blank,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct End {
    pub to: usize,
    pub fate: Fate,
    pub leg: Leg,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Arrives,
    Dies(Loss),
    InFlight,
    Held,
}

/// The part of a message's way that a row shows. A late message has two rows, between which a track
/// runs down beside the receiver's lifeline. The number tells the tracks apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Leg {
    Whole,
    Leaves(u32),
    /// This is the only end of its row.
    Lands(u32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Emphasis {
    Past,
    New,
    Selected,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Spacing {
    Usual,
    /// It begins something new, and is the first to get a blank line above it.
    Apart,
    /// It is a note on the line of the row before it.
    SameLine,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Sequence {
    pub lifelines: Vec<Lifeline>,
    pub rows: Vec<Row>,
    /// Explains the abbreviations of `Row::compact`.
    pub legend: String,
    /// The keys that show earlier and later rows, if any do.
    pub scroll_keys: [String; 2],
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Options {
    /// The row that must be visible. Without one, the last rows are shown.
    pub focus: Option<usize>,
    /// The rows by which the user has scrolled away from there.
    pub scroll: isize,
    /// The number of rows for which room is kept, so that nothing moves as they appear.
    pub rows_expected: usize,
    /// The part of its way that the last row's message has covered, in percent.
    pub percent: u16,
    /// The room for notes left and right of the lifelines, if they can spare it.
    pub margins: [u16; 2],
    /// Whether the caller writes a caption beside each row. Each then takes exactly one line.
    pub has_captions: bool,
    /// Whether to say how many rows there is no room for.
    pub counts_hidden: bool,
    /// Whether the diagram is the whole page, and so is centred and grows with it.
    pub fills: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            focus: None,
            scroll: 0,
            rows_expected: 0,
            percent: 100,
            margins: [0, 0],
            has_captions: false,
            counts_hidden: true,
            fills: false,
        }
    }
}

/// Where the parts of a diagram were drawn.
#[derive(Debug, Default)]
pub(crate) struct Drawing {
    pub names: Vec<Rect>,
    /// The index of each visible row, and the place of its text.
    pub rows: Vec<(usize, Rect)>,
    /// Whether some text had no room.
    pub overflows: bool,
}

struct Painter<'a, 'b> {
    sequence: &'a Sequence,
    bars: Bars<'a>,
    columns: &'a Columns,
    tracks: &'a Tracks,
    canvas: &'a mut Canvas<'b>,
    drawing: Drawing,
}

fn width(text: &str, canvas: &Canvas<'_>) -> u16 {
    canvas.theme.tell(text).width().min(1_000) as u16
}

/// Puts a separator between two texts, unless one is empty.
fn joined(first: &str, separator: &str, second: &str) -> String {
    let separator = if first.is_empty() || second.is_empty() { "" } else { separator };
    format!("{first}{separator}{second}")
}

impl Sequence {
    /// Draws the diagram over the whole of `area`.
    pub fn draw(
        &self,
        bars: Bars<'_>,
        options: Options,
        area: Rect,
        canvas: &mut Canvas<'_>,
    ) -> Drawing {
        let area = area.intersection(canvas.area);
        let canvas = &mut Canvas { buf: canvas.buf, theme: canvas.theme, area };
        let Some(columns) = Columns::new(self, options, canvas) else {
            return Drawing { overflows: true, ..Drawing::default() };
        };
        let names = columns.draw_headings(&self.lifelines, canvas);
        let (tracks, drawing) = (Tracks::lay(&self.rows, &columns), Drawing::default());
        let mut painter =
            Painter { sequence: self, bars, columns: &columns, tracks: &tracks, canvas, drawing };
        let lines = Lines::share(&painter, options);
        painter.draw_lifelines(&lines);
        painter.draw_tracks(&lines);
        for line in &lines.rows {
            let is_last = self.rows[line.index + 1..].is_empty();
            let text = painter.draw_row(line, if is_last { options.percent } else { 100 });
            painter.drawing.rows.push((line.index, text));
        }
        painter.draw_hints(&lines);
        painter.name_bars(&lines);
        Drawing { names, ..painter.drawing }
    }
}

impl Painter<'_, '_> {
    fn glyph(&mut self, x: u16, y: u16, glyph: char, ink: StyleRole) {
        let glyph = match glyph {
            _ if !self.canvas.theme.ascii => glyph,
            // Their usual fallbacks would look like a plain lifeline.
            '┃' => '#',
            '┊' => ':',
            _ => theme::ascii(glyph),
        };
        self.canvas.glyph(x, y, glyph, ink);
    }

    fn put(&mut self, x: u16, y: u16, text: &str, ink: StyleRole) -> Rect {
        let at = Rect::new(x, y, width(text, self.canvas), 1);
        self.drawing.overflows |= at.right() > self.canvas.area.right();
        self.canvas.put(x, y, text, ink);
        at
    }

    /// Writes text with a blank cell at each end, so that no line touches it.
    fn put_clear(&mut self, x: u16, y: u16, text: &str, ink: StyleRole) -> Rect {
        let at = self.put(x, y, text, ink);
        for x in at.x.checked_sub(1).into_iter().chain([at.right()]).filter(|_| !at.is_empty()) {
            self.glyph(x, y, ' ', StyleRole::Text);
        }
        at
    }

    fn draw_lifelines(&mut self, lines: &Lines) {
        for (y, time, is_fold) in lines.times(self.sequence) {
            for (index, x) in self.columns.xs.iter().enumerate() {
                let (glyph, ink) = match (self.bars)(index, time) {
                    Some(bar) => (bar.glyph, bar.ink),
                    None => (if is_fold { '┊' } else { '│' }, StyleRole::Border),
                };
                self.glyph(*x, y, glyph, ink);
            }
        }
    }

    /// Returns the place of the row's text.
    fn draw_row(&mut self, line: &lines::Line, percent: u16) -> Rect {
        let (row, y) = (&self.sequence.rows[line.index], line.y);
        let nothing = Rect::new(self.canvas.area.x, y, 0, 1);
        match &row.shape {
            Shape::Arrow(_) => self.draw_arrow(line, percent).unwrap_or(nothing),
            Shape::Note(mark, ink) => {
                let ink = match (row.emphasis, *ink) {
                    (Emphasis::Past, StyleRole::Text | StyleRole::Title) => StyleRole::Muted,
                    (_, ink) => ink,
                };
                let (x, area) = (self.columns.xs[row.from], self.canvas.area);
                if let Some(mark) = mark {
                    self.glyph(x, y, *mark, ink);
                }
                let wide = width(&row.text, self.canvas);
                let is_left = area.x + wide < x && (row.from == 0 || x + 2 + wide > area.right());
                let ink =
                    if row.emphasis == Emphasis::Selected { StyleRole::Selection } else { ink };
                self.put_clear(if is_left { x - 1 - wide } else { x + 2 }, y, &row.text, ink)
            }
            Shape::Marks(lifelines, ink) => {
                for index in lifelines {
                    self.glyph(self.columns.xs[*index], y, '▲', *ink);
                }
                nothing
            }
            Shape::Fold | Shape::Blank => nothing,
        }
    }

    fn is_clear(&self, at: Rect) -> bool {
        at.right() <= self.canvas.area.right()
            && at.positions().all(|it| self.canvas.is_blank(it.x, it.y))
    }

    /// Writes each bar's word at the first free place beside it.
    fn name_bars(&mut self, lines: &Lines) {
        for (index, x) in self.columns.xs.iter().copied().enumerate() {
            // A bar that comes down from the heading has its name there.
            let mut named = &*self.sequence.lifelines[index].role;
            for (y, time, _) in lines.times(self.sequence) {
                let Some(bar) = (self.bars)(index, time).filter(|it| !it.word.is_empty()) else {
                    named = "";
                    continue;
                };
                let is_noted = lines.rows.iter().any(|line| {
                    let row = &self.sequence.rows[line.index];
                    line.y == y && row.from == index && row.text == bar.word
                });
                let wide = width(bar.word, self.canvas);
                let is_free = |left: &u16| {
                    let at = Rect::new(left.saturating_sub(1), y, wide + 2, 1);
                    left + wide <= self.canvas.area.right()
                        && *left > self.canvas.area.x
                        && at.positions().all(|it| self.canvas.is_blank(it.x, it.y))
                };
                // On the left, it must not be taken for the word of the bar before it.
                let is_last = index + 1 == self.columns.xs.len();
                let is_alone = index == 0 || (self.bars)(index - 1, time).is_none();
                let left = x.checked_sub(wide + 1).filter(|_| is_last && is_alone);
                let free = [Some(x + 2), left].into_iter().flatten().find(is_free);
                if let Some(left) = free.filter(|_| !is_noted && named != bar.word) {
                    self.put(left, y, bar.word, bar.ink);
                    let below = Rect::new(left, y + 1, width(bar.remark, self.canvas) + 1, 1);
                    let lasts = lines
                        .times(self.sequence)
                        .any(|it| it.0 == y + 1 && (self.bars)(index, it.1) == Some(bar));
                    if lasts && left > x && self.is_clear(below) {
                        self.put(left, y + 1, bar.remark, bar.ink);
                    }
                }
                if is_noted || free.is_some() {
                    named = bar.word;
                }
            }
        }
    }

    /// Counts the hidden rows, and writes the legend on such a line or beneath the last row.
    fn draw_hints(&mut self, lines: &Lines) {
        let legend = if self.is_compact() { &self.sequence.legend } else { "" };
        let mut hints = lines.hidden.clone();
        let last = lines.ys.end - 1;
        if hints.is_empty() && lines.rows.last().is_none_or(|line| line.y < last) {
            hints.push((last, String::new()));
        }
        for (index, (y, hint)) in hints.iter().enumerate() {
            let text = joined(hint, "; ", if index == 0 { legend } else { "" });
            self.put_clear(self.columns.xs[0] + 2, *y, &text, StyleRole::Muted);
        }
    }
}
