//! Draws the timelines of several runs on a common scale. Each ends at an event chosen by the
//! lesson.

use unicode_width::UnicodeWidthStr;

use super::PageBuilder;
use crate::lessons::page_content::{Lane, NONE_SO_FAR};
use crate::sim::Instant;
use crate::tui::widgets::event_glyphs::instant;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::styled_row::Row;
use crate::tui::widgets::theme::StyleRole;

/// Width of a timeline, in columns.
const TIMELINE_WIDTH: usize = 12;

impl PageBuilder<'_> {
    pub(super) fn timelines(&mut self, lanes: &[Lane]) {
        let indent = lanes.iter().map(|lane| lane.name.width()).max().unwrap_or(0) + 2;
        let begin = lanes.iter().map(|lane| lane.began).min().unwrap_or_default();
        let ends = lanes.iter().filter_map(|lane| Some(lane.ends.as_ref()?.0));
        let whole = ends.max().unwrap_or(begin).since(begin).0.max(1);
        let column = |at: Instant| {
            (at.since(begin).0 * (TIMELINE_WIDTH as u64 - 2) / whole).min(TIMELINE_WIDTH as u64 - 2)
                as usize
        };
        for lane in lanes {
            let mut row = Row::new(self.theme).say(StyleRole::Title, lane.name.clone());
            row.tab(indent + column(lane.began));
            let to = lane.ends.as_ref().map_or(TIMELINE_WIDTH - 2, |(at, _)| column(*at));
            let dots = "·".repeat(to.saturating_sub(column(lane.began)));
            let (style, head, text) = match &lane.ends {
                Some((at, text)) => (StyleRole::Message, '►', format!("{}: {text}", instant(*at))),
                None => (StyleRole::Muted, '·', NONE_SO_FAR.to_owned()),
            };
            row.add(style, format!("●{dots}{head}"));
            let margin = indent + TIMELINE_WIDTH + 1;
            for line in wrapped(&text, self.width.saturating_sub(margin)) {
                row.add(StyleRole::Text, " ".repeat(margin.saturating_sub(row.width())) + &line);
                self.rows.push(std::mem::replace(&mut row, Row::new(self.theme)));
            }
        }
    }
}
