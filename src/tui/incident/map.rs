//! An incident's map (its system diagram), with one animated request beneath the boxes.
//!
//! ```text
//! ┌───────┐      ┌─────┐      ┌─────────┐
//! │ users │─────►│ DNS │─────►│ servers │
//! └───────┘      └─────┘      └─────────┘
//!     ├─ lookup ────✓ found
//!     ╰─ request ──────────────────╳ timed out
//! ```
//!
//! Each of the two lines is a *lane*. The incident file gives a lane its outcome: the element at
//! which it ends, whether it succeeds, and the text to show. One animation is a *trip*: the lookup,
//! if there is one, goes there and back, and then the request does.

use faultlab_lab::incidents::{Fate as Outcome, IncidentRun, TRIP_US};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::screen_layout::skip_rows;
use super::system_diagram::{Highlight, SystemDiagram};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The part of a trip that its lookup takes.
const LOOKUP_US: u64 = TRIP_US / 3;
/// The progress of a request that has reached its destination.
const ONE_WAY: u16 = 100;
/// The progress of a request whose response has returned.
const ROUND_TRIP: u16 = 2 * ONE_WAY;

#[derive(Clone, Copy)]
pub(in crate::tui) struct Map<'a> {
    pub run: &'a IncidentRun,
    /// The places and links to draw, or none for all.
    pub labels: &'a [String],
    pub highlight: Highlight<'a>,
    /// The texts that a lesson or slide points at. If given, the diagram's status rows are drawn
    /// only if one of them contains such a text.
    pub subjects: Option<&'a [&'a str]>,
    /// The time since the trip began, or `None` to draw the trip as finished.
    pub trip_us: Option<u64>,
    /// Whether to leave out the request's lane.
    pub only_lookup: bool,
}

/// One row beneath the boxes, along which a lookup or a request travels.
struct Lane<'a> {
    name: &'static str,
    corner: &'static str,
    outcome: &'a Outcome,
    /// From 0 to `ROUND_TRIP`.
    progress: u16,
}

impl Lane<'_> {
    /// Draws the lane between two columns.
    fn draw(&self, from: u16, to: u16, y: u16, canvas: &mut Canvas<'_>) {
        let Lane { name, corner, outcome, progress } = *self;
        let column_at =
            |percent: u16| from + (u32::from(to - from) * u32::from(percent) / 100) as u16;

        // The line, as far as the request has got, with its name if that fits.
        let head = column_at(progress.min(ONE_WAY));
        for x in from..head {
            canvas.put(x, y, if x == from { corner } else { "─" }, StyleRole::Text);
        }
        // `first_free` is the first column that the corner and the name leave free.
        let mut first_free = from + 2;
        if first_free + name.len() as u16 + 2 < head {
            first_free = canvas.put(first_free, y, &format!(" {name} "), StyleRole::Muted);
        }
        if progress < ONE_WAY {
            canvas.put(head, y, "●", StyleRole::Accent);
            return;
        }

        // The outcome goes right of the mark, unless it fits only on the left.
        let style = if outcome.succeeds { StyleRole::Contained } else { StyleRole::Failure };
        let text_width = outcome.says.width() as u16 + 2;
        let is_text_on_left =
            to + text_width > canvas.area.right() && first_free + text_width <= to;
        let text_x = if is_text_on_left { to - text_width } else { to + 1 };
        canvas.put(text_x, y, &format!(" {} ", outcome.says), style);
        canvas.put(to, y, if outcome.succeeds { "✓" } else { "╳" }, style);

        // The response travels back, and is hidden while it would cover a text.
        let response_x = column_at(ROUND_TRIP - progress);
        let line_end = if is_text_on_left { text_x } else { to };
        if outcome.succeeds && (first_free..line_end).contains(&response_x) {
            canvas.put(response_x, y, "●", style);
        }
    }
}

impl<'a> Map<'a> {
    pub(crate) const fn of(run: &'a IncidentRun) -> Map<'a> {
        Map {
            run,
            labels: &[],
            highlight: Highlight::NONE,
            subjects: None,
            trip_us: None,
            only_lookup: false,
        }
    }

    fn diagram(&self, theme: &'a Theme, width: u16) -> SystemDiagram<'a> {
        let mut diagram = SystemDiagram::of_labels(self.run, self.labels, theme, width);
        diagram.highlight = self.highlight;
        diagram
    }

    fn lane_rows(&self) -> u16 {
        let incident = self.run.incident;
        u16::from(!incident.lookup.is_empty()) + u16::from(!incident.request.is_empty())
    }

    pub(crate) fn height(&self, theme: &Theme, width: u16) -> u16 {
        self.diagram(theme, width).height() + self.lane_rows()
    }

    /// Lists the lookup, and the request unless that has yet to be sent.
    fn lanes(&self, diagram: &SystemDiagram<'_>) -> Vec<Lane<'a>> {
        let lookup = self.lookup_outcome(diagram);
        let request = self.request_lane(lookup, diagram);

        let mut lanes = Vec::new();
        if let Some(outcome) = lookup
            && let Some(progress) = self.progress(0, LOOKUP_US)
        {
            let corner = if request.is_some() { "├" } else { "╰" };
            lanes.push(Lane { name: "lookup", corner, outcome, progress });
        }
        if let Some(lane) = request {
            lanes.push(lane);
        }
        lanes
    }

    /// Returns the lookup's current outcome. A partial map shows no lookup unless it has every box
    /// at which a lookup can end.
    fn lookup_outcome(&self, diagram: &SystemDiagram<'_>) -> Option<&'a Outcome> {
        let incident = self.run.incident;
        let outcome = self.current_outcome(&incident.lookup, diagram)?;
        let has_every_end = incident
            .map
            .iter()
            .filter(|element| element.is_place())
            .filter(|place| incident.lookup.iter().any(|lookup| lookup.ends_at == place.label()))
            .all(|place| diagram.middle_of(place.label()).is_some());
        has_every_end.then_some(outcome)
    }

    /// The request is sent once its lookup, if it has one, has succeeded.
    fn request_lane(
        &self,
        lookup: Option<&Outcome>,
        diagram: &SystemDiagram<'_>,
    ) -> Option<Lane<'a>> {
        if self.only_lookup || lookup.is_some_and(|outcome| !outcome.succeeds) {
            return None;
        }
        let start_us = if lookup.is_some() { LOOKUP_US } else { 0 };
        Some(Lane {
            name: if lookup.is_some() { "request" } else { "one request" },
            corner: "╰",
            outcome: self.current_outcome(&self.run.incident.request, diagram)?,
            progress: self.progress(start_us, TRIP_US)?,
        })
    }

    /// Returns the outcome that applies now, if it has a text and ends on the diagram.
    fn current_outcome(
        &self,
        outcomes: &'a [Outcome],
        diagram: &SystemDiagram<'_>,
    ) -> Option<&'a Outcome> {
        let outcome = outcomes.iter().find(|outcome| self.run.holds_now(&outcome.when))?;
        let is_drawn = !outcome.says.is_empty() && diagram.middle_of(&outcome.ends_at).is_some();
        is_drawn.then_some(outcome)
    }

    /// Returns the progress of a lane that plays from `start_us` to `end_us` of the trip, or `None`
    /// if it has not begun.
    fn progress(&self, start_us: u64, end_us: u64) -> Option<u16> {
        let Some(now_us) = self.trip_us else { return Some(ROUND_TRIP) };
        let elapsed_us = now_us.checked_sub(start_us)?;
        let progress = elapsed_us * u64::from(ROUND_TRIP) / (end_us - start_us);
        Some(progress.min(ROUND_TRIP.into()) as u16)
    }

    /// Draws the map at the top of `area`.
    pub(crate) fn draw(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let mut diagram = self.diagram(theme, area.width);
        if let Some(subjects) = self.subjects {
            diagram.keep_strips_mentioning(subjects);
        }
        let (map_area, _) = split_top(area, diagram.height() + self.lane_rows());
        diagram.draw(map_area, buf);

        // Every lane starts beneath the first element.
        let Some(first) = diagram.elements.first() else { return };
        let Some(from) = diagram.middle_of(first.label()) else { return };
        let (lane_area, _) = split_top(skip_rows(map_area, diagram.top_height()), self.lane_rows());
        let mut canvas = Canvas { buf, theme, area: lane_area };
        for (lane, y) in self.lanes(&diagram).iter().zip(lane_area.y..) {
            if let Some(to) = diagram.middle_of(&lane.outcome.ends_at) {
                lane.draw(lane_area.x + from, lane_area.x + to, y, &mut canvas);
            }
        }
    }
}
