//! An incident's map, with the way of one request beneath its boxes.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use unicode_width::UnicodeWidthStr;

use super::system_diagram::SystemDiagram;
use crate::incidents::{Element, Fate, IncidentRun, TRIP_US};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::paragraphs::split_top;
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The part of a trip that its lookup takes.
const LOOKUP_US: u64 = TRIP_US / 3;

#[derive(Clone, Copy)]
pub(in crate::tui) struct Map<'a> {
    pub day: &'a IncidentRun,
    /// The places and links to draw, or none for all.
    pub labels: &'a [String],
    /// The labels to highlight, and their colour.
    pub focus: (&'a [String], StyleRole),
    /// If given, the rows beneath the boxes are drawn only if they have one of these texts.
    pub subjects: Option<&'a [&'a str]>,
    /// How far the request has got, or `None` while it rests.
    pub trip_us: Option<u64>,
    pub only_lookup: bool,
}

/// One row beneath the boxes.
struct Lane<'a> {
    name: &'static str,
    corner: &'static str,
    fate: &'a Fate,
    /// The way there is 100, and the way back another 100.
    percent: u16,
}

impl Lane<'_> {
    /// Draws the lane between two columns.
    fn draw(&self, (from, to): (u16, u16), y: u16, canvas: &mut Canvas<'_>) {
        let Lane { name, fate, percent, .. } = *self;
        let place = |percent: u16| from + (u32::from(to - from) * u32::from(percent) / 100) as u16;
        let head = place(percent.min(100));
        for x in from..head {
            canvas.put(x, y, if x == from { self.corner } else { "─" }, StyleRole::Text);
        }
        let mut free = from + 2;
        if free + name.len() as u16 + 2 < head {
            free = canvas.put(free, y, &format!(" {name} "), StyleRole::Muted);
        }
        if percent < 100 {
            canvas.put(head, y, "●", StyleRole::Accent);
            return;
        }
        let (ink, mark) =
            if fate.succeeds { (StyleRole::Contained, "✓") } else { (StyleRole::Failure, "╳") };
        let (text, wide) = (format!(" {} ", fate.says), fate.says.width() as u16 + 2);
        let is_after = to + wide <= canvas.area.right() || free + wide > to;
        canvas.put(if is_after { to + 1 } else { to - wide }, y, &text, ink);
        canvas.put(to, y, mark, ink);
        let back = place(200 - percent);
        if fate.succeeds && (free..to).contains(&back) && (is_after || back + wide < to) {
            canvas.put(back, y, "●", ink);
        }
    }
}

impl<'a> Map<'a> {
    pub const fn of(day: &'a IncidentRun) -> Map<'a> {
        let focus = (&[] as &[String], StyleRole::Accent);
        Map { day, labels: &[], focus, subjects: None, trip_us: None, only_lookup: false }
    }

    fn diagram(&self, theme: &'a Theme, width: u16) -> SystemDiagram<'a> {
        let mut diagram = SystemDiagram::of(self.day, self.labels, (&[], false), theme, width);
        diagram.focus = self.focus;
        diagram
    }

    fn lane_rows(&self) -> u16 {
        let incident = self.day.incident;
        u16::from(!incident.lookup.is_empty()) + u16::from(!incident.request.is_empty())
    }

    pub fn height(&self, theme: &Theme, width: u16) -> u16 {
        self.diagram(theme, width).height() + self.lane_rows()
    }

    /// Lists the lookup, and the request unless that has yet to be sent.
    fn lanes(&self, diagram: &SystemDiagram<'_>) -> Vec<Lane<'a>> {
        let (day, incident) = (self.day, self.day.incident);
        let fate = |fates: &'a [Fate]| {
            let fate = fates.iter().find(|it| day.holds_now(&it.when))?;
            (!fate.says.is_empty() && diagram.middle_of(&fate.ends_at).is_some()).then_some(fate)
        };
        let percent = |start: u64, end: u64| match self.trip_us {
            Some(now) => Some((now.checked_sub(start)? * 200 / (end - start)).min(200) as u16),
            None => Some(200),
        };
        // A part of the map has no lookup unless it has every place at which one can end.
        let is_left_out = |it: &Element| {
            matches!(it, Element::Place { .. }) && diagram.middle_of(it.label()).is_none()
        };
        let mut ends = incident
            .map
            .iter()
            .filter(|it| incident.lookup.iter().any(|fate| fate.ends_at == it.label()));
        let lookup = fate(&incident.lookup).filter(|_| !ends.any(is_left_out));
        let is_sent = !self.only_lookup && lookup.is_none_or(|it| it.succeeds);
        let (name, start) =
            if lookup.is_some() { ("request", LOOKUP_US) } else { ("one request", 0) };
        let request = fate(&incident.request).filter(|_| is_sent).zip(percent(start, TRIP_US));
        let corner = if request.is_some() { "├" } else { "╰" };
        let first = lookup.zip(percent(0, LOOKUP_US));
        let first = first.map(|(fate, percent)| Lane { name: "lookup", corner, fate, percent });
        let second = request.map(|(fate, percent)| Lane { name, corner: "╰", fate, percent });
        first.into_iter().chain(second).collect()
    }

    /// Draws the map at the top of `area`.
    pub fn draw(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let mut diagram = self.diagram(theme, area.width);
        self.subjects.inspect(|it| diagram.keep_below_for(it));
        let area = split_top(area, diagram.height() + self.lane_rows()).0;
        diagram.draw(area, buf);
        let area = split_top(split_top(area, diagram.top_height()).1, self.lane_rows()).0;
        let start = diagram.elements.first().and_then(|it| diagram.middle_of(it.label()));
        for (lane, y) in self.lanes(&diagram).iter().zip(area.y..) {
            let Some((from, to)) = start.zip(diagram.middle_of(&lane.fate.ends_at)) else {
                continue;
            };
            lane.draw((area.x + from, area.x + to), y, &mut Canvas { buf, theme, area });
        }
    }
}
