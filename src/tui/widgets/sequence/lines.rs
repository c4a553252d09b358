//! Shares out the height: which rows are visible, and on which line each one is.

use std::ops::Range;

use super::label::Place;
use super::{HEADING_ROWS, NOW, Options, Painter, Row, Sequence, Shape, Spacing, width};

/// The least room in which a line is spent on counting the hidden rows.
const COUNTS_FROM: usize = 10;
/// Up to this many rows get two blank lines between them.
const FEW_ROWS: usize = 6;

/// A visible row.
pub(super) struct Line {
    pub index: usize,
    pub y: u16,
    /// Where its words go, if it is a message.
    pub place: Option<Place>,
}

pub(super) struct Lines {
    pub rows: Vec<Line>,
    /// The lines that stand for hidden rows, each with its text.
    pub hidden: Vec<(u16, String)>,
    pub ys: Range<u16>,
}

/// Returns as many rows as fit. They end with the last, or else a little after `focus`.
fn window(heights: &[usize], Options { focus, scroll, .. }: Options, room: usize) -> Range<usize> {
    let start = |end: usize| {
        let mut used = 0;
        let fits = |height: &&usize| {
            used += **height;
            used <= room
        };
        end - heights[..end].iter().rev().take_while(fits).count()
    };
    let focus = focus.filter(|focus| *focus < start(heights.len()));
    let end = focus.map_or(heights.len(), |focus| {
        let is_early = |end: &usize| start(*end) <= focus.saturating_sub(room / 2);
        (focus + 1..=heights.len()).take_while(is_early).last().unwrap_or(focus + 1)
    });
    let first_page = (0..=end).take_while(|end| start(*end) == 0).last().unwrap_or(0);
    let end = end.saturating_add_signed(scroll).clamp(first_page, heights.len());
    start(end)..end
}

impl Lines {
    pub fn share(painter: &Painter<'_, '_>, options: Options) -> Lines {
        let (rows, area) = (&painter.sequence.rows, painter.canvas.area);
        let ys = area.y + HEADING_ROWS..area.bottom();
        let places: Vec<Option<Place>> =
            (0..rows.len()).map(|index| painter.place(index, !options.has_captions)).collect();
        // A note that has to go to the left of its lifeline would cover the arrow.
        let fits_beside = |note: &Row| {
            painter.columns.xs[note.from] + 2 + width(&note.text, painter.canvas) <= area.right()
        };
        let height = |index: usize| match (rows[index].spacing, places[index]) {
            (Spacing::SameLine, _) if fits_beside(&rows[index]) => 0,
            (_, Some(Place { is_above: true, .. })) => 2,
            _ => 1,
        };
        let heights: Vec<usize> = (0..rows.len()).map(height).collect();
        let mut shown = window(&heights, options, ys.len());
        let counts = options.counts_hidden && ys.len() >= COUNTS_FROM;
        let hints = |shown: &Range<usize>| {
            [shown.start > 0, shown.end < rows.len()].map(|is_cut| is_cut && counts)
        };
        // Making room for one count can hide rows at the other end.
        for _ in 0..2 {
            let taken = hints(&shown).into_iter().filter(|it| *it).count();
            shown = window(&heights, options, ys.len() - taken);
        }
        // A note cannot share the line of a hidden row.
        shown.start += heights[shown.clone()].iter().take_while(|it| **it == 0).count();

        let used: usize = heights[shown.clone()].iter().sum();
        let count = heights[shown.clone()].iter().filter(|it| **it > 0).count();
        let expected = count.max(options.rows_expected).max(1);
        let is_whole = shown.len() == rows.len();
        let spare = if is_whole { ys.len().saturating_sub(used + expected - count) } else { 0 };
        let gap = (spare / expected).min(if expected <= FEW_ROWS || options.fills { 2 } else { 1 });
        let groups = rows.iter().skip(1).filter(|it| it.spacing == Spacing::Apart).count();
        let parts_groups = gap == 0 && groups <= spare;

        // With too few lines to space all rows out, the latest ones get them.
        let is_tight = options.fills && gap == 0 && groups == 0 && expected == count;
        let [has_above, has_below] = hints(&shown);
        let (mut next, mut lines) = (ys.start + u16::from(has_above), Vec::new());
        for index in shown.clone() {
            let is_apart = parts_groups && index > 0 && rows[index].spacing == Spacing::Apart
                || is_tight && heights[index..].iter().filter(|it| **it > 0).count() < spare;
            if heights[index] > 0 {
                let gap = if lines.is_empty() { gap.min(1) } else { gap };
                next += (gap + usize::from(is_apart) + heights[index]) as u16;
            }
            lines.push(Line { index, y: next - 1, place: places[index] });
        }
        let hint = |count: usize, word: &str, key: &str| {
            if key.is_empty() {
                format!("{count} {word}")
            } else {
                format!("{count} {word} ({key})")
            }
        };
        let [up, down] = &painter.sequence.scroll_keys;
        let above = has_above.then(|| (ys.start, hint(shown.start, "earlier", up)));
        let below = has_below.then(|| (ys.end - 1, hint(rows.len() - shown.end, "later", down)));
        Lines { rows: lines, hidden: above.into_iter().chain(below).collect(), ys }
    }

    /// Returns the line of a row, or the first or last line if it is hidden.
    pub fn y(&self, index: usize) -> u16 {
        match self.rows.iter().find(|it| it.index == index) {
            Some(line) => line.y,
            None if self.rows.first().is_some_and(|it| index < it.index) => self.ys.start - 1,
            None => self.ys.end,
        }
    }

    /// Lists each line with the time that it shows, and whether it stands for more time.
    pub fn times<'a>(
        &'a self,
        sequence: &'a Sequence,
    ) -> impl Iterator<Item = (u16, u32, bool)> + 'a {
        self.ys.clone().map(|y| {
            let next = self.rows.iter().find(|line| line.y >= y);
            let after_last = self.rows.last().map_or(0, |line| line.index + 1);
            let row = sequence.rows.get(next.map_or(after_last, |line| line.index));
            let own = row.filter(|_| next.is_some_and(|line| line.y == y));
            let before = row.map_or(NOW, |row| row.at.saturating_sub(1));
            let is_fold = own.is_some_and(|row| row.shape == Shape::Fold)
                || self.hidden.iter().any(|it| it.0 == y);
            (y, own.map_or(before, |row| row.at), is_fold)
        })
    }
}
