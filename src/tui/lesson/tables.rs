//! The tables of a page: runs as lines, and what the learner said beside what it was.

use unicode_width::UnicodeWidthStr;

use crate::lessons::page::{Lane, NONE_SO_FAR, Row as Said};
use crate::sim::Instant;

use super::super::frame::wrapped;
use super::super::text::Row;
use super::super::theme::Ink;
use super::Sheet;

/// How many columns the line of a run has.
const LINE: usize = 16;
/// The parts of the width that the columns of the last table have, in percent.
const COLUMNS: [(&str, usize); 4] =
    [("", 23), ("your answer", 32), ("confidence", 14), ("result", 31)];

impl Sheet<'_> {
    /// Draws runs as lines on one scale, each up to its event.
    pub(super) fn lanes(&mut self, lanes: &[Lane]) {
        let wide = lanes.iter().map(|lane| lane.name.width()).max().unwrap_or(0);
        let begin = lanes.iter().map(|lane| lane.began).min().unwrap_or_default();
        let ends = lanes.iter().filter_map(|lane| Some(lane.ends.as_ref()?.0));
        let whole = ends.max().unwrap_or(begin).since(begin).0.max(1);
        let column = |at: Instant| (at.since(begin).0 * (LINE as u64 - 2) / whole) as usize;
        for lane in lanes {
            let mut row = Row::new(self.theme).say(Ink::Title, lane.name.clone());
            row.tab(wide + 2);
            let from = column(lane.began);
            let to = lane.ends.as_ref().map_or(LINE - 2, |(at, _)| column(*at));
            let dots = "·".repeat(to.saturating_sub(from));
            row.add(Ink::Text, " ".repeat(from));
            if let Some((at, text)) = &lane.ends {
                row.add(Ink::Message, format!("●{dots}►"));
                row.tab(wide + 2 + LINE + 1);
                row.add(Ink::Accent, at.to_string());
                row.add(Ink::Text, format!(" {text}"));
            } else {
                row.add(Ink::Muted, format!("●{dots}·"));
                row.tab(wide + 2 + LINE + 1);
                row.add(Ink::Muted, NONE_SO_FAR);
            }
            self.rows.push(row);
        }
    }

    /// Draws what the learner said in this lesson, how sure, and what it was.
    pub(super) fn said(&mut self, rows: &[Said], checked: Option<(usize, usize)>) {
        if !rows.is_empty() {
            self.cells(COLUMNS.map(|(head, _)| (Ink::Muted, head)));
        }
        for Said { about, said, sure, was, right } in rows {
            let ink = if *right { Ink::Contained } else { Ink::Error };
            let cells = [(Ink::Title, &**about), (Ink::Text, said), (Ink::Text, sure), (ink, was)];
            self.cells(cells);
        }
        if let Some((right, of)) = checked {
            let ink = if right == of { Ink::Contained } else { Ink::Text };
            self.cells([
                (Ink::Title, "quiz"),
                (ink, &format!("{right} of {of}")),
                (ink, ""),
                (ink, ""),
            ]);
        }
    }

    /// Draws the cells of one row, each over as many lines as it needs.
    fn cells(&mut self, cells: [(Ink, &str); 4]) {
        let wide = COLUMNS.map(|(_, percent)| self.width * percent / 100);
        let cells: Vec<(Ink, Vec<String>)> = cells
            .into_iter()
            .zip(wide)
            .map(|((ink, text), wide)| (ink, wrapped(text, wide.saturating_sub(1).max(1))))
            .collect();
        let lines = cells.iter().map(|(_, lines)| lines.len()).max().unwrap_or(0);
        for line in 0..lines {
            let (mut row, mut column) = (Row::new(self.theme), 0);
            for ((ink, text), wide) in cells.iter().zip(wide) {
                let text = text.get(line).map_or("", String::as_str);
                row.add(*ink, text.to_owned());
                column += wide;
                row.add(Ink::Text, " ".repeat(column.saturating_sub(row.width())));
            }
            self.rows.push(row);
        }
    }
}
