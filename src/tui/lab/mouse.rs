//! Clicks, drags and scrolling in the lab, based on the layout of the last frame.
//!
//! Drawing a frame records its *hits*: the rectangle and pane of each item that can be selected,
//! such as a node or an event. A click selects the topmost hit under the pointer.

use faultlab_lab::Seek;
use faultlab_sim::EventId;
use ratatui::layout::{Position, Rect};

use super::Lab;
use crate::tui::screen::{Host, Request, Wheel};
use crate::tui::views::timeline;
use crate::tui::views::view_inputs::{Hit, Pane, Selection};

/// Gives a click to the lab, from a screen that shows its run.
pub(crate) fn click_beneath(at: Position, host: &mut Host<'_>) -> Vec<Request> {
    let hits = host.hits();
    if let Some(lab) = host.get_mut::<Lab>() {
        lab.click_at(at, &hits);
    }
    Vec::new()
}

/// Like `click_beneath`, for the wheel.
pub(crate) fn wheel_beneath(wheel: Wheel, host: &mut Host<'_>) -> Vec<Request> {
    let hits = host.hits();
    if let Some(lab) = host.get_mut::<Lab>() {
        lab.turn_wheel(wheel, &hits);
    }
    Vec::new()
}

fn hit_at(at: Position, hits: &[Hit]) -> Option<Hit> {
    hits.iter().rev().find(|hit| hit.area.contains(at)).copied()
}

impl Lab {
    /// Selects the clicked item of the run. A click on the timeline also seeks, and a click on an
    /// item that is already selected opens it.
    pub(super) fn click_at(&mut self, at: Position, hits: &[Hit]) {
        let Some(hit) = hit_at(at, hits) else { return };
        let was_selected = hit.target != Selection::Nothing && hit.target == self.shown_target();
        self.give_focus(hit.pane);
        self.select(hit.target);

        match (hit.pane, hit.target) {
            (Pane::Timeline, Selection::Record(id)) => {
                self.seek(Seek::Record(id));
                self.refresh();
            }
            (Pane::Timeline, _) => self.seek_to_column(at.x, hits),
            _ if was_selected => {
                self.open_selection();
                self.refresh();
            }
            _ => {}
        }
    }

    /// Seeks if the pointer is dragged along the timeline. Returns whether it is.
    pub(crate) fn drag_to(&mut self, at: Position, hits: &[Hit]) -> bool {
        let is_on_timeline = hit_at(at, hits).is_some_and(|hit| hit.pane == Pane::Timeline);
        if is_on_timeline {
            self.seek_to_column(at.x, hits);
        }
        is_on_timeline
    }

    /// Seeks to the time that a column of the timeline stands for.
    fn seek_to_column(&mut self, x: u16, hits: &[Hit]) {
        let Some(axis) = time_axis_at(hits, x) else { return };
        let Some(instant) = timeline::instant_at(self.session(), axis, x) else { return };
        self.seek(Seek::Time(instant));
        // In the overview, leave no event selected after the seek.
        if !self.panes.are_shown {
            self.run.event = None;
        }
        self.refresh();
    }

    /// Focuses the pane under the pointer, and scrolls it.
    pub(super) fn turn_wheel(&mut self, wheel: Wheel, hits: &[Hit]) {
        if let Some(hit) = hit_at(wheel.at, hits) {
            self.give_focus(hit.pane);
        }
        self.scroll(wheel.rows, hits);
    }

    /// Moves the keyboard focus to `pane` if the detail panes are shown. In the overview, the focus
    /// stays on the diagram.
    fn give_focus(&mut self, pane: Pane) {
        if self.panes.are_shown && self.panes.focus != pane {
            self.panes.focus = pane;
            self.panes.scroll = 0;
        }
    }

    /// Scrolls the focused pane. The sequence diagram scrolls by moving its selection instead.
    pub(crate) fn scroll(&mut self, rows: isize, hits: &[Hit]) {
        if !self.select_row(rows, hits) {
            self.scroll_by(rows);
        }
    }

    /// Moves the selection in the sequence diagram by `rows`, upwards if that is negative. Moving
    /// past the last row resumes following the run. Returns whether the diagram is shown.
    pub(super) fn select_row(&mut self, rows: isize, hits: &[Hit]) -> bool {
        let events = diagram_events(hits);
        if !self.shows_sequence_diagram() || events.is_empty() {
            return false;
        }

        let selected = events.iter().position(|event| Some(*event) == self.run.event);
        let is_up = rows < 0;
        let distance = rows.unsigned_abs();
        self.run.event = match selected {
            Some(index) if is_up => Some(events[index.saturating_sub(distance)]),
            Some(index) => events.get(index + distance).copied(),
            None if is_up => events.last().copied(),
            None => None,
        };
        true
    }
}

/// Lists the events that the sequence diagram shows, from top to bottom.
fn diagram_events(hits: &[Hit]) -> Vec<EventId> {
    let mut events = Vec::new();
    for hit in hits {
        if hit.pane == Pane::Grid
            && let Selection::Record(id) = hit.target
        {
            events.push(id);
        }
    }
    // An event and its explanation are two rows with the same event ID. Count them once, so that
    // each key press selects a different event.
    events.dedup();
    events
}

/// Finds the last time axis that starts at or before the column `x`. Compared runs have one each.
fn time_axis_at(hits: &[Hit], x: u16) -> Option<Rect> {
    time_axes(hits).rfind(|axis| axis.x <= x)
}

/// Lists the areas of the time axes, in the order in which they were drawn.
fn time_axes(hits: &[Hit]) -> impl DoubleEndedIterator<Item = Rect> {
    // The timeline's hits include the pane around the axes, and only its width sets it apart. That
    // pane is recorded first, so the last hit has the width of an axis.
    let areas = hits.iter().filter(|hit| hit.pane == Pane::Timeline).map(|hit| hit.area);
    let axis_width = areas.clone().next_back().map(|axis| axis.width);
    areas.filter(move |area| Some(area.width) == axis_width)
}
