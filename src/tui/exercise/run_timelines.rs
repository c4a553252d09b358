//! Draws the timelines of several runs on a common scale. Each ends at an event chosen by the
//! lesson.

use unicode_width::UnicodeWidthStr;

use crate::lessons::page_content::{Lane, NONE_SO_FAR};
use crate::sim::Instant;
use crate::tui::widgets::event_glyphs::instant;
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

/// Width of a timeline, in columns.
const TIMELINE_WIDTH: usize = 12;

pub(super) fn rows(lanes: &[Lane], width: usize) -> Vec<Spans> {
    let indent = lanes.iter().map(|lane| lane.name.width()).max().unwrap_or(0) + 2;
    let begin = lanes.iter().map(|lane| lane.began).min().unwrap_or_default();
    let ends = lanes.iter().filter_map(|lane| Some(lane.ends.as_ref()?.0));
    let (whole, last) = (ends.max().unwrap_or(begin).since(begin).0.max(1), TIMELINE_WIDTH - 2);
    let column = |at: Instant| ((at.since(begin).0 * last as u64 / whole) as usize).min(last);
    let (margin, mut rows) = (indent + TIMELINE_WIDTH + 1, Vec::new());
    for lane in lanes {
        let (from, to) = (column(lane.began), lane.ends.as_ref().map_or(last, |it| column(it.0)));
        let (style, head, text) = match &lane.ends {
            Some((at, text)) => (StyleRole::Message, '►', format!("{}: {text}", instant(*at))),
            None => (StyleRole::Muted, '·', NONE_SO_FAR.to_owned()),
        };
        let name = lane.name.clone() + &" ".repeat(indent + from - lane.name.width());
        let line = format!("●{}{head}", "·".repeat(to.saturating_sub(from)));
        let mut lead = vec![(StyleRole::Title, name), (style, line)];
        for text in wrapped(&text, width.saturating_sub(margin)) {
            let space = " ".repeat(margin.saturating_sub(spans::width(&lead)));
            lead.push((StyleRole::Text, space + &text));
            rows.push(std::mem::take(&mut lead));
        }
    }
    rows
}
