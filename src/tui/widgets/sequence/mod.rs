//! Draws a sequence diagram: a vertical *lifeline* for each node or client, with time running down.
//!
//! A `Row` is one message or note, and usually takes one *line* of the screen. While a node is in a
//! lasting state, such as crashed, its lifeline is drawn as a `Bar`. Every sequence diagram is
//! drawn here, from plain data: the lab, manual mode, explanations and lessons each choose their
//! own rows.
//!
//! `order` turns events into rows, `columns` places the lifelines and their headings, and `lines`
//! shares out the height. `arrow` draws a message, `label` its words, and `bar_labels` those of a
//! bar.

mod arrow;
mod bar_labels;
mod columns;
mod label;
mod lines;
pub(crate) mod order;
#[cfg(test)]
mod tests;

use arrow::Tracks;
use columns::Columns;
pub(crate) use columns::PITCH_NEAR;
use lines::{Line, LineTime, Lines};
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::canvas::Canvas;
use super::stage::Loss;
use super::theme::{self, StyleRole};

/// The rows of the lifelines' names, roles and epochs.
pub(crate) const HEADING_ROWS: u16 = 2;
/// The time that the lines beneath the last row show.
pub(crate) const NOW: u32 = u32::MAX;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Lifeline {
    pub name: String,
    pub style: StyleRole,
    /// Its role, or a state such as `crashed`. It may be empty.
    pub role: String,
    /// The word for its term, view or ballot, and the number.
    pub epoch: Option<(&'static str, u64)>,
    /// If only one of the role and the epoch fits, a role that is not muted has priority.
    pub role_style: StyleRole,
    /// Whether it exchanges no messages with the next lifeline, which can then be close to it.
    pub is_near_next: bool,
}

impl Lifeline {
    pub(crate) fn named(name: String) -> Lifeline {
        Lifeline {
            name,
            style: StyleRole::Title,
            role: String::new(),
            epoch: None,
            role_style: StyleRole::Muted,
            is_near_next: false,
        }
    }
}

/// How a lifeline looks while its node is in a lasting state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bar {
    pub glyph: char,
    pub style: StyleRole,
    /// What is written beside it, unless it begins with a note. It may be empty.
    pub word: &'static str,
    /// What is written beneath the word, if there is room. It may be empty.
    pub remark: &'static str,
}

/// Given the index of a lifeline and a time on the scale of `Row::at`, returns the bar that the
/// lifeline has just after that time, if any.
pub(crate) type Bars<'a> = &'a dyn Fn(usize, u32) -> Option<Bar>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Row {
    /// Its time, as a position in the run such as the id of a trace record.
    pub at: u32,
    /// The lifeline of the sender, or of the note.
    pub from: usize,
    pub shape: Shape,
    /// A message's name and value, or a note.
    pub text: String,
    /// The fields that decide how a message is handled, such as `term 2`.
    pub details: String,
    /// The text and the details in one short phrase, for lifelines that are close together.
    pub compact: Option<String>,
    pub emphasis: Emphasis,
    pub spacing: Spacing,
}

impl Row {
    pub(crate) const fn new(at: u32, from: usize, shape: Shape, text: String) -> Row {
        Row {
            at,
            from,
            shape,
            text,
            details: String::new(),
            compact: None,
            emphasis: Emphasis::New,
            spacing: Spacing::Usual,
        }
    }

    pub(crate) fn ends(&self) -> &[End] {
        if let Shape::Arrow(ends) = &self.shape { ends } else { &[] }
    }

    fn is_sent_to(&self, lifeline: usize) -> bool {
        self.ends().iter().any(|end| end.to == lifeline)
    }

    /// Returns the row's only end, if the row shows the arrival of a late message.
    fn landing(&self) -> Option<&End> {
        match self.ends() {
            [end @ End { leg: Leg::Lands(_), .. }] => Some(end),
            _ => None,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    /// A message, with an end for each receiver.
    Arrow(Vec<End>),
    /// Text beside a lifeline, with a mark on it.
    Note(Option<char>, StyleRole),
    /// A mark on each of these lifelines.
    Marks(Vec<usize>, StyleRole),
    /// Time that is left out.
    Fold,
    Blank,
}

/// One receiver of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct End {
    pub to: usize,
    pub delivery: Delivery,
    pub leg: Leg,
}

/// Whether a message has been delivered, has been lost or is still waiting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Delivery {
    Delivered,
    Lost(Loss),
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
    pub scroll_keys: ScrollKeys,
}

/// The names of the keys that show earlier and later rows. A name is empty if no key does.
#[derive(Clone, Debug, Default)]
pub(crate) struct ScrollKeys {
    pub up: String,
    pub down: String,
}

/// Widths on either side of the lifelines.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NoteMargins {
    pub left: u16,
    pub right: u16,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Options {
    /// The row that must be visible. Without one, the last rows are shown.
    pub focus: Option<usize>,
    /// The rows by which the user has scrolled away from there.
    pub scroll: isize,
    /// The number of rows for which room is kept, so that nothing moves as they appear.
    pub rows_expected: usize,
    /// How far the last row's message has travelled, in percent.
    pub percent: u16,
    /// The room for notes left and right of the lifelines, if they can spare it.
    pub margins: NoteMargins,
    /// Whether the caller writes a caption beside each row. Each then takes exactly one line.
    pub has_captions: bool,
    /// Whether to say how many rows there is no room for.
    pub counts_hidden: bool,
    /// Whether the diagram is the whole page, and so is centred and grows with it.
    pub is_whole_page: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            focus: None,
            scroll: 0,
            rows_expected: 0,
            percent: 100,
            margins: NoteMargins { left: 0, right: 0 },
            has_captions: false,
            counts_hidden: true,
            is_whole_page: false,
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

impl Sequence {
    /// Draws the diagram over the whole of `area`.
    pub(crate) fn draw(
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

        let tracks = Tracks::new(&self.rows, &columns);
        let mut painter = Painter {
            sequence: self,
            bars,
            columns: &columns,
            tracks: &tracks,
            canvas,
            overflows: false,
        };
        let lines = Lines::new(&painter, options);
        painter.draw_lifelines(&lines);
        painter.draw_tracks(&lines);

        let mut rows = Vec::new();
        for line in &lines.rows {
            let is_last = line.index + 1 == self.rows.len();
            let percent = if is_last { options.percent } else { 100 };
            rows.push((line.index, painter.draw_row(line, percent)));
        }

        painter.draw_hints(&lines);
        painter.draw_bar_labels(&lines);
        Drawing { names, rows, overflows: painter.overflows }
    }
}

struct Painter<'a, 'b> {
    sequence: &'a Sequence,
    bars: Bars<'a>,
    columns: &'a Columns,
    tracks: &'a Tracks,
    canvas: &'a mut Canvas<'b>,
    /// Whether some text had no room.
    overflows: bool,
}

impl Painter<'_, '_> {
    fn draw_lifelines(&mut self, lines: &Lines) {
        for LineTime { y, time, is_fold } in lines.times(self.sequence) {
            for (lifeline, &x) in self.columns.xs.iter().enumerate() {
                match self.bar(lifeline, time) {
                    Some(bar) => self.glyph(x, y, bar.glyph, bar.style),
                    None if is_fold => self.glyph(x, y, '┊', StyleRole::Border),
                    None => self.glyph(x, y, '│', StyleRole::Border),
                }
            }
        }
    }

    /// Returns the place of the row's text, which is empty if it has none.
    fn draw_row(&mut self, line: &Line, percent: u16) -> Rect {
        let row = &self.sequence.rows[line.index];
        let no_text = Rect::new(self.canvas.area.x, line.y, 0, 1);
        match &row.shape {
            Shape::Arrow(_) => self.draw_arrow(line, percent).unwrap_or(no_text),
            Shape::Note(mark, style) => self.draw_note(row, *mark, *style, line.y),
            Shape::Marks(lifelines, style) => {
                for &lifeline in lifelines {
                    self.glyph(self.columns.xs[lifeline], line.y, '▲', *style);
                }
                no_text
            }
            Shape::Fold | Shape::Blank => no_text,
        }
    }

    /// Returns the place of the note's text.
    fn draw_note(&mut self, row: &Row, mark: Option<char>, style: StyleRole, y: u16) -> Rect {
        let x = self.columns.xs[row.from];
        // Past notes are dimmed, unless they have a colour that means something.
        let is_plain = matches!(style, StyleRole::Text | StyleRole::Title);
        let mark_style =
            if is_plain && row.emphasis == Emphasis::Past { StyleRole::Muted } else { style };
        if let Some(mark) = mark {
            self.glyph(x, y, mark, mark_style);
        }

        let text_width = width(&row.text, self.canvas);
        // A note goes to the right of its lifeline. It goes to the left, if it fits there, for the
        // first lifeline (whose left is free of arrows) or if the right has no room.
        let fits_left = self.canvas.area.x + text_width < x;
        let goes_left = fits_left && (row.from == 0 || !self.note_fits_right(row));
        let left = if goes_left { x - 1 - text_width } else { x + 2 };
        let is_selected = row.emphasis == Emphasis::Selected;
        let text_style = if is_selected { StyleRole::Selection } else { mark_style };
        self.put_padded(left, y, &row.text, text_style)
    }

    fn note_fits_right(&self, note: &Row) -> bool {
        self.columns.xs[note.from] + 2 + width(&note.text, self.canvas) <= self.canvas.area.right()
    }

    /// Writes the counts of hidden rows. The legend follows the first count or, if there is none,
    /// goes on the last line if that is free.
    fn draw_hints(&mut self, lines: &Lines) {
        let x = self.columns.xs[0] + 2;
        let mut legend = if self.is_compact() { &self.sequence.legend } else { "" };
        for hint in &lines.hints {
            self.put_padded(x, hint.y, &joined(&hint.text, "; ", legend), StyleRole::Muted);
            legend = "";
        }

        let last_y = lines.ys.end - 1;
        if lines.hints.is_empty() && lines.rows.last().is_none_or(|line| line.y < last_y) {
            self.put_padded(x, last_y, legend, StyleRole::Muted);
        }
    }

    fn bar(&self, lifeline: usize, time: u32) -> Option<Bar> {
        (self.bars)(lifeline, time)
    }

    fn glyph(&mut self, x: u16, y: u16, glyph: char, style: StyleRole) {
        let shown = if self.canvas.theme.ascii { ascii(glyph) } else { glyph };
        self.canvas.glyph(x, y, shown, style);
    }

    /// Writes text, and returns its place.
    fn put(&mut self, x: u16, y: u16, text: &str, style: StyleRole) -> Rect {
        let place = Rect::new(x, y, width(text, self.canvas), 1);
        self.overflows |= place.right() > self.canvas.area.right();
        self.canvas.put(x, y, text, style);
        place
    }

    /// Writes text with a blank cell at each end, so that no line touches it.
    fn put_padded(&mut self, x: u16, y: u16, text: &str, style: StyleRole) -> Rect {
        let place = self.put(x, y, text, style);
        if !place.is_empty() {
            if x > 0 {
                self.glyph(x - 1, y, ' ', StyleRole::Text);
            }
            self.glyph(place.right(), y, ' ', StyleRole::Text);
        }
        place
    }
}

const fn ascii(glyph: char) -> char {
    match glyph {
        // Their usual fallbacks would look like a plain lifeline.
        '┃' => '#',
        '┊' => ':',
        _ => theme::ascii(glyph),
    }
}

/// Returns the width of text as it is drawn, with node IDs replaced by their display names.
fn width(text: &str, canvas: &Canvas<'_>) -> u16 {
    canvas.theme.substitute_names(text).width().min(1_000) as u16
}

/// Puts a separator between two texts, unless one is empty.
fn joined(first: &str, separator: &str, second: &str) -> String {
    let separator = if first.is_empty() || second.is_empty() { "" } else { separator };
    format!("{first}{separator}{second}")
}
