//! Draws the timelines of several runs on a common scale. Each ends at an event chosen by the
//! exercise.
//!
//! A `Lane` is one run's row: its name, a line such as `●·····►`, and a description of the event.

use faultlab_course::lessons::page_content::{Lane, NONE_SO_FAR};
use faultlab_lab::text::durations::instant;
use faultlab_sim::Instant;
use unicode_width::UnicodeWidthStr;

use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::spans::{self, Spans};
use crate::tui::widgets::theme::StyleRole;

/// Width of a timeline, in columns.
const TIMELINE_WIDTH: usize = 12;
/// The column of a timeline at which the latest event is drawn. Its arrowhead follows.
const LAST_COLUMN: usize = TIMELINE_WIDTH - 2;

/// Lays out the lanes one beneath the other. A lane whose event has not happened yet is dotted to
/// the end of the scale, and has no arrowhead.
pub(super) fn rows(lanes: &[Lane], width: usize) -> Vec<Spans> {
    let name_width = lanes.iter().map(|lane| lane.name.width()).max().unwrap_or(0) + 2;
    let text_indent = name_width + TIMELINE_WIDTH + 1;
    let scale = Scale::covering(lanes);

    let mut rows = Vec::new();
    for lane in lanes {
        let (style, head, end_column, description) = match &lane.ends {
            Some((at, event)) => {
                (StyleRole::Message, '►', scale.column(*at), format!("{}: {event}", instant(*at)))
            }
            None => (StyleRole::Muted, '·', LAST_COLUMN, NONE_SO_FAR.to_owned()),
        };
        let start_column = scale.column(lane.began);
        let padding = " ".repeat(name_width + start_column - lane.name.width());
        let dots = "·".repeat(end_column.saturating_sub(start_column));

        // Only the first row of the description has the name and the timeline before it.
        let mut row = vec![
            (StyleRole::Title, format!("{}{padding}", lane.name)),
            (style, format!("●{dots}{head}")),
        ];
        for line in wrapped(&description, width.saturating_sub(text_indent)) {
            let indent = " ".repeat(text_indent.saturating_sub(spans::width(&row)));
            row.push((StyleRole::Text, indent + &line));
            rows.push(row);
            row = Spans::new();
        }
    }
    rows
}

/// Maps times to the columns of a timeline.
struct Scale {
    start: Instant,
    duration_us: u64,
}

impl Scale {
    /// Returns the scale from the earliest start of a lane to the latest end.
    fn covering(lanes: &[Lane]) -> Scale {
        let start = lanes.iter().map(|lane| lane.began).min().unwrap_or_default();
        let end_times = lanes.iter().filter_map(|lane| lane.ends.as_ref()).map(|(at, _)| *at);
        let end = end_times.max().unwrap_or(start);
        Scale { start, duration_us: end.since(start).0.max(1) }
    }

    fn column(&self, at: Instant) -> usize {
        let elapsed_us = at.since(self.start).0;
        let column = elapsed_us * LAST_COLUMN as u64 / self.duration_us;
        (column as usize).min(LAST_COLUMN)
    }
}
