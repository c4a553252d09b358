//! Draws the margins of the sequence diagram: a time on the left of each row, and a caption on the
//! right.
//!
//! A caption may start with a vote count, with a filled square for each vote received:
//!
//! ```text
//! time     lifelines                 count, caption
//! 0.644    │    ┃◄──── ack t1 ──│    ■■□ quorum: committed
//! ```

use faultlab_lab::text::service_events::is_service_graph;
use faultlab_sim::Instant;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::build_rows::{DiagramRow, RowContent};
use super::captions::{self, Caption};
use super::columns::{Column, Columns, TIME_WIDTH};
use super::quorum_counts::QuorumCount;
use super::select_rows::Line;
use super::trace_window::{RecordSource, TraceWindow};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::styled_row;
use crate::tui::widgets::theme::StyleRole;

/// Maximum number of votes or acknowledgements drawn as squares. Larger counts are shown as
/// numbers.
const SQUARES_MAX: usize = 7;
/// The two lines that explain the name of a written value in the lab, and in a lesson.
const NUMBERED_LEGEND: [&str; 2] = ["e.g. w7 = the value", "of the 7th write"];
const REQUEST_LEGEND: [&str; 2] = ["e.g. 5b = written by", "request 5 of c2"];

/// Draws beside the lifelines. The canvas covers the whole diagram, including both margins.
pub(super) struct Margins<'a, 'b> {
    pub window: &'a TraceWindow<'a>,
    pub diagram_rows: &'a [DiagramRow<'a>],
    pub columns: &'a Columns,
    pub canvas: &'a mut Canvas<'b>,
}

impl Margins<'_, '_> {
    /// Explains abbreviated values above the captions, if there is room. The legend is left out if
    /// the diagram has no clients or no values, or shows a graph of services.
    pub(crate) fn draw_legend(&mut self) {
        let Some(legend) = self.value_legend() else { return };
        let width = legend.iter().map(|line| line.width() as u16).max().unwrap_or(0);
        let area = self.caption_area(self.canvas.area.y);
        let has_values = self.window.shows_values && !is_service_graph(self.window.terminology);
        let has_clients =
            self.columns.lifelines.iter().any(|column| matches!(column, Column::Clients(_)));
        if width <= area.width && has_values && has_clients {
            for (y, line) in (area.y..).zip(legend) {
                self.canvas.put(area.right() - width, y, line, StyleRole::Muted);
            }
        }
    }

    /// Returns the legend for the names that this run gives its values.
    fn value_legend(&self) -> Option<[&'static str; 2]> {
        match self.window.source {
            // Its values are letters, which need no legend.
            RecordSource::Run(session) if session.facts().decides_once => None,
            RecordSource::Run(session) if !session.is_in_lesson() => Some(NUMBERED_LEGEND),
            _ => Some(REQUEST_LEGEND),
        }
    }

    /// Draws both margins of the line in the screen row `y`.
    pub(crate) fn draw(&mut self, line: &Line<'_>, y: u16, is_selected: bool) {
        let area = self.caption_area(y);
        match line {
            Line::Blank(_) => {}
            Line::Fold(fold) => {
                let text = fold.text(self.diagram_rows);
                let caption = styled_row::clip(&text, area.width.into());
                self.canvas.put(area.x, y, &caption, StyleRole::Muted);
            }
            Line::DiagramRow(row) => {
                self.draw_time(row, y);
                self.draw_caption(row, area);
            }
        }
        if is_selected {
            styled_row::select(area, self.canvas.theme, self.canvas.buf);
        }
    }

    /// Returns the part of the screen row `y` that is to the right of the lifelines.
    fn caption_area(&self, y: u16) -> Rect {
        let left = self.columns.area.right() + 1;
        let right = self.canvas.area.right();
        Rect::new(left.min(right), y, right.saturating_sub(left), 1)
    }

    fn draw_time(&mut self, row: &DiagramRow<'_>, y: u16) {
        let left = self.canvas.area.x;
        if row.is_in_flight() {
            self.canvas.put(left + 1, y, "now", StyleRole::Title);
        } else {
            let time = format_time(row.at);
            let padding = (TIME_WIDTH - 1).saturating_sub(time.len() as u16);
            self.canvas.put(left + padding, y, &time, StyleRole::Muted);
        }
    }

    fn draw_caption(&mut self, row: &DiagramRow<'_>, area: Rect) {
        let mut x = area.x;
        if let RowContent::Message(message) = &row.content
            && let Some(count) = message.count
        {
            x = self.draw_count(count, area) + 1;
        }

        let caption = match &row.content {
            RowContent::Message(message) => captions::message_caption(message, self.window),
            RowContent::LocalEvent(record) => captions::local_event_caption(record, self.window),
            RowContent::Annotation(annotation) => {
                Caption { style: annotation.style, wordings: annotation.captions.clone() }
            }
        };
        let wordings =
            caption.wordings.iter().map(|wording| self.canvas.theme.substitute_names(wording));
        let text = styled_row::first_fit(wordings, area.right().saturating_sub(x).into());
        self.canvas.put(x, area.y, &text, caption.style);
    }

    /// Draws votes or acknowledgements as squares, or as a number if there are many. Returns the
    /// screen column after them.
    fn draw_count(&mut self, count: QuorumCount, area: Rect) -> u16 {
        let QuorumCount { received, total, .. } = count;
        if total > SQUARES_MAX {
            let text = format!("{received} of {total}");
            return self.canvas.put(area.x, area.y, &text, StyleRole::Leader);
        }
        let [full, empty] = if self.canvas.theme.ascii { ["#", "."] } else { ["■", "□"] };
        let x = self.canvas.put(area.x, area.y, &full.repeat(received), StyleRole::Leader);
        self.canvas.put(x, area.y, &empty.repeat(total.saturating_sub(received)), StyleRole::Border)
    }
}

/// Formats an instant in seconds, in at most six columns.
fn format_time(at: Instant) -> String {
    let seconds = at.0 / 1_000_000;
    let millis = at.0 / 1_000 % 1_000;
    match seconds {
        ..100 => format!("{seconds}.{millis:03}"),
        100..10_000 => format!("{seconds}.{}", millis / 100),
        _ => seconds.to_string(),
    }
}
