//! Labels the *bars* of a sequence diagram: the parts of a lifeline during which its node is in a
//! lasting state, such as crashed or paused.
//!
//! A bar has a *word*, and may have a *remark* on the line below it:
//!
//! ```text
//! ┃ word
//! ┃ remark
//! ```

use ratatui::layout::Rect;

use super::lines::{LineTime, Lines};
use super::{Bar, Painter, width};

impl Painter<'_, '_> {
    /// Writes each bar's word once, at the first free place beside it.
    pub(super) fn draw_bar_labels(&mut self, lines: &Lines) {
        for lifeline in 0..self.columns.xs.len() {
            // `last_written` is the word of the current bar, once it is on the screen. The heading
            // may already show it in place of the node's role, so start with that.
            let mut last_written = self.sequence.lifelines[lifeline].role.as_str();
            for LineTime { y, time, .. } in lines.times(self.sequence) {
                let Some(bar) = self.bar(lifeline, time).filter(|bar| !bar.word.is_empty()) else {
                    last_written = "";
                    continue;
                };
                if bar.word == last_written {
                    continue;
                }

                if self.has_note(lines, lifeline, y, bar.word) {
                    last_written = bar.word;
                } else if let Some(x) = self.find_word_place(lifeline, y, time, bar.word) {
                    self.put(x, y, bar.word, bar.style);
                    self.draw_remark(lines, lifeline, bar, (x, y + 1));
                    last_written = bar.word;
                }
            }
        }
    }

    /// Returns whether a lifeline's row on the line `y` already says `word`.
    fn has_note(&self, lines: &Lines, lifeline: usize, y: u16, word: &str) -> bool {
        lines.rows.iter().any(|line| {
            let row = &self.sequence.rows[line.index];
            line.y == y && row.from == lifeline && row.text == word
        })
    }

    /// Returns the column for a word to the right of a lifeline, or to the left of the last one.
    fn find_word_place(&self, lifeline: usize, y: u16, time: u32, word: &str) -> Option<u16> {
        let x = self.columns.xs[lifeline];
        let word_width = width(word, self.canvas);
        if self.has_room_for_word(x + 2, y, word_width) {
            return Some(x + 2);
        }

        // On the left, it must not be taken for the word of the neighbour's bar.
        let is_last = lifeline + 1 == self.columns.xs.len();
        let neighbour_has_bar = lifeline > 0 && self.bar(lifeline - 1, time).is_some();
        if !is_last || neighbour_has_bar {
            return None;
        }
        let left = x.checked_sub(word_width + 1)?;
        self.has_room_for_word(left, y, word_width).then_some(left)
    }

    /// Returns whether a word would be inside the area, with a blank cell on each side.
    fn has_room_for_word(&self, x: u16, y: u16, word_width: u16) -> bool {
        let area = self.canvas.area;
        let is_inside = x > area.x && x + word_width <= area.right();
        is_inside && self.is_blank(Rect::new(x - 1, y, word_width + 2, 1))
    }

    /// Writes a bar's remark, if the bar reaches that line and there is room to its right.
    fn draw_remark(&mut self, lines: &Lines, lifeline: usize, bar: Bar, (x, y): (u16, u16)) {
        let bar_continues = lines
            .times(self.sequence)
            .any(|line| line.y == y && self.bar(lifeline, line.time) == Some(bar));
        let place = Rect::new(x, y, width(bar.remark, self.canvas) + 1, 1);
        let is_right_of_bar = x > self.columns.xs[lifeline];
        let has_room = place.right() <= self.canvas.area.right() && self.is_blank(place);
        if bar_continues && is_right_of_bar && has_room {
            self.put(x, y, bar.remark, bar.style);
        }
    }

    fn is_blank(&self, area: Rect) -> bool {
        area.positions().all(|cell| self.canvas.is_blank(cell.x, cell.y))
    }
}
