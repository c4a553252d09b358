//! Shares out the height of a sequence diagram: which rows are visible, and on which line of the
//! screen each one is.
//!
//! A row, which is a message or a note, usually takes one line. It takes two if its label is above
//! its arrow, and none if it is a note beside the previous row. Spare lines go between the rows.

use std::ops::Range;

use super::label::{Place, Position};
use super::{HEADING_ROWS, NOW, Options, Painter, Row, Sequence, Shape, Spacing};

/// A diagram with fewer lines than this does not spend any on counting its hidden rows.
const HINTS_FROM_LINES: usize = 10;
/// A diagram with at most this many rows may have two blank lines between them, instead of one.
const FEW_ROWS: usize = 6;

pub(super) struct Lines {
    pub rows: Vec<Line>,
    pub hints: Vec<Hint>,
    /// All the lines beneath the headings.
    pub ys: Range<u16>,
}

/// A visible row.
pub(super) struct Line {
    /// The index of the row.
    pub index: usize,
    pub y: u16,
    /// Where its label goes, if it is a message.
    pub label: Option<Place>,
}

/// A line that counts hidden rows: `3 earlier`.
pub(super) struct Hint {
    pub y: u16,
    pub text: String,
}

/// The time in the run that a line shows.
pub(super) struct LineTime {
    pub y: u16,
    pub time: u32,
    /// Whether the line represents rows or time that are left out.
    pub is_fold: bool,
}

impl Lines {
    pub(crate) fn new(painter: &Painter<'_, '_>, options: Options) -> Lines {
        let rows = &painter.sequence.rows;
        let area = painter.canvas.area;
        let ys = area.y + HEADING_ROWS..area.bottom();

        let labels: Vec<Option<Place>> =
            (0..rows.len()).map(|index| painter.place_label(index, options.has_captions)).collect();
        let heights: Vec<usize> =
            rows.iter().zip(&labels).map(|(row, label)| row_height(painter, row, *label)).collect();

        let has_hints = options.counts_hidden && ys.len() >= HINTS_FROM_LINES;
        let visible = visible_rows(&heights, options, ys.len(), has_hints);
        let blanks = BlankLines::new(rows, &heights, &visible, options, ys.len());

        let keys = &painter.sequence.scroll_keys;
        let mut hints = Vec::new();
        let mut next_y = ys.start;
        if has_hints && visible.start > 0 {
            hints.push(Hint::new(ys.start, visible.start, "earlier", &keys.up));
            next_y += 1;
        }
        if has_hints && visible.end < rows.len() {
            hints.push(Hint::new(ys.end - 1, rows.len() - visible.end, "later", &keys.down));
        }

        let mut lines = Vec::new();
        for index in visible {
            if heights[index] > 0 {
                let is_top_row = lines.is_empty();
                let blank_count = blanks.above(index, is_top_row, rows, &heights);
                next_y += (blank_count + heights[index]) as u16;
            }
            lines.push(Line { index, y: next_y - 1, label: labels[index] });
        }
        Lines { rows: lines, hints, ys }
    }

    /// Returns the line of a row. A hidden row is just above the first line or just below the last.
    pub(crate) fn y(&self, index: usize) -> u16 {
        match self.rows.iter().find(|line| line.index == index) {
            Some(line) => line.y,
            None if self.rows.first().is_some_and(|first| index < first.index) => self.ys.start - 1,
            None => self.ys.end,
        }
    }

    /// Lists every line, with or without a row.
    pub(crate) fn times<'a>(
        &'a self,
        sequence: &'a Sequence,
    ) -> impl Iterator<Item = LineTime> + 'a {
        self.ys.clone().map(|y| self.time_at(y, &sequence.rows))
    }

    fn time_at(&self, y: u16, rows: &[Row]) -> LineTime {
        let is_hint = self.hints.iter().any(|hint| hint.y == y);
        let next_index = match self.rows.iter().find(|line| line.y >= y) {
            Some(line) if line.y == y => {
                let row = &rows[line.index];
                return LineTime { y, time: row.at, is_fold: is_hint || row.shape == Shape::Fold };
            }
            Some(line) => line.index,
            None => self.rows.last().map_or(0, |last| last.index + 1),
        };

        // A line without a row shows the moment before the next row, even if that row is hidden.
        let time = rows.get(next_index).map_or(NOW, |next| next.at.saturating_sub(1));
        LineTime { y, time, is_fold: is_hint }
    }
}

impl Hint {
    fn new(y: u16, count: usize, word: &str, scroll_key: &str) -> Hint {
        let text = if scroll_key.is_empty() {
            format!("{count} {word}")
        } else {
            format!("{count} {word} ({scroll_key})")
        };
        Hint { y, text }
    }
}

fn row_height(painter: &Painter<'_, '_>, row: &Row, label: Option<Place>) -> usize {
    // A note shares the previous row's line only if it fits to the right of its lifeline. On the
    // left, it would cover that row's arrow.
    if row.spacing == Spacing::SameLine && painter.note_fits_right(row) {
        0
    } else if label.is_some_and(|label| label.position == Position::Above) {
        2
    } else {
        1
    }
}

/// Chooses the rows for `room` lines. With `has_hints`, each end at which rows are hidden costs a
/// line.
fn visible_rows(heights: &[usize], options: Options, room: usize, has_hints: bool) -> Range<usize> {
    let mut visible = window(heights, options, room);
    if has_hints {
        // Making room for one hint can hide rows at the other end.
        for _ in 0..2 {
            let hint_count =
                usize::from(visible.start > 0) + usize::from(visible.end < heights.len());
            visible = window(heights, options, room - hint_count);
        }
    }

    // A note cannot share the line of a hidden row.
    while !visible.is_empty() && heights[visible.start] == 0 {
        visible.start += 1;
    }
    visible
}

/// Returns as many rows as fit. Before scrolling, they end with the last row or, if that would hide
/// the focused row, have that row near the middle.
fn window(heights: &[usize], options: Options, room: usize) -> Range<usize> {
    let start_for = |end: usize| first_fitting(&heights[..end], room);

    let mut end = heights.len();
    if let Some(focus) = options.focus
        && focus < start_for(end)
    {
        let wanted_start = focus.saturating_sub(room / 2);
        let ends = (focus + 1..=heights.len()).take_while(|end| start_for(*end) <= wanted_start);
        end = ends.last().unwrap_or(focus + 1);
    }

    // Apply the scroll offset, but stop at the last row and at the first full page.
    let first_page_end = (0..=end).take_while(|end| start_for(*end) == 0).last().unwrap_or(0);
    let scrolled_end =
        end.saturating_add_signed(options.scroll).clamp(first_page_end, heights.len());
    start_for(scrolled_end)..scrolled_end
}

/// Returns the first index from which all the remaining rows fit in `room` lines.
fn first_fitting(heights: &[usize], room: usize) -> usize {
    let mut used = 0;
    for (index, height) in heights.iter().enumerate().rev() {
        used += height;
        if used > room {
            return index + 1;
        }
    }
    0
}

/// Counts the rows that have a line of their own.
fn count_with_own_line(heights: &[usize]) -> usize {
    heights.iter().filter(|height| **height > 0).count()
}

/// Where the spare lines go.
#[derive(Clone, Copy)]
enum BlankLines {
    /// This many above every row.
    AboveEveryRow(usize),
    /// One above each of the last rows, as far as this many spare lines allow.
    AboveLastRows { spare: usize },
    /// One above each row that begins a new group, which is one with `Spacing::Apart`.
    BetweenGroups,
    /// The rows follow each other directly.
    Nowhere,
}

impl BlankLines {
    fn new(
        rows: &[Row],
        heights: &[usize],
        visible: &Range<usize>,
        options: Options,
        room: usize,
    ) -> BlankLines {
        let visible_heights = &heights[visible.clone()];
        let used: usize = visible_heights.iter().sum();
        let count = count_with_own_line(visible_heights);
        // Keep a line for each row that is still to appear, so that the spacing does not change
        // when it does. If rows are hidden, no line is spare.
        let expected = count.max(options.rows_expected).max(1);
        let reserved = expected - count;
        let shows_all = visible.len() == rows.len();
        let spare = if shows_all { room.saturating_sub(used + reserved) } else { 0 };

        let gap_max = if expected <= FEW_ROWS || options.is_whole_page { 2 } else { 1 };
        let gap = (spare / expected).min(gap_max);
        if gap > 0 {
            return BlankLines::AboveEveryRow(gap);
        }

        // There are too few spare lines for every row to get one.
        let group_breaks = rows.iter().skip(1).filter(|row| row.spacing == Spacing::Apart).count();
        if options.is_whole_page && group_breaks == 0 && reserved == 0 {
            BlankLines::AboveLastRows { spare }
        } else if group_breaks <= spare {
            BlankLines::BetweenGroups
        } else {
            BlankLines::Nowhere
        }
    }

    /// Returns the number of blank lines above the row at `index`.
    fn above(self, index: usize, is_top_row: bool, rows: &[Row], heights: &[usize]) -> usize {
        match self {
            // One blank line is enough below the headings.
            BlankLines::AboveEveryRow(_) if is_top_row => 1,
            BlankLines::AboveEveryRow(gap) => gap,
            BlankLines::AboveLastRows { spare } => {
                usize::from(count_with_own_line(&heights[index..]) < spare)
            }
            BlankLines::BetweenGroups => {
                usize::from(index > 0 && rows[index].spacing == Spacing::Apart)
            }
            BlankLines::Nowhere => 0,
        }
    }
}
