//! The focus, the selection and the scrolling of the detail panes.

use super::Lab;
use crate::lab::Seek;
use crate::sim::EventId;
use crate::tui::overview::Picture;
use crate::tui::views::view_inputs::{Pane, Selection};

impl Lab {
    /// Returns what the views highlight: the selected trace record if a pane that lists events has
    /// the focus, and otherwise the selected node or link.
    pub fn shown_target(&self) -> Selection {
        match (self.focus, self.event) {
            (Pane::Events | Pane::Chain | Pane::Timeline, Some(id)) => Selection::Record(id),
            _ => self.selection(),
        }
    }

    /// Selects a trace record, a link, or a node, client or monitor.
    pub fn select(&mut self, what: Selection) {
        match what {
            Selection::Nothing => {}
            Selection::Record(id) => self.event = Some(id),
            Selection::Member(_) | Selection::Link(..) => self.aim = what,
        }
    }

    /// Selects the trace record after the selected one if `later` is set, and otherwise the one
    /// before it.
    pub(crate) fn select_adjacent_record(&mut self, later: bool) {
        let Some(EventId(id)) = self.event else { return };
        let last = self.session.next_record().0.saturating_sub(1);
        let beside = if later { id.saturating_add(1).min(last) } else { id.saturating_sub(1) };
        self.event = Some(EventId(beside));
    }

    /// Scrolls the focused pane, down if `rows` is positive. The events pane counts its offset from
    /// the newest row, so the sign is reversed there.
    pub fn scroll_by(&mut self, rows: isize) {
        let rows = if self.focus == Pane::Events { -rows } else { rows };
        if self.focus == Pane::Events {
            // Deselect the event, because the events pane would otherwise scroll back to keep it in
            // view.
            self.event = None;
        }
        self.scroll = self.scroll.saturating_add_signed(rows);
    }

    /// Opens whatever is selected: moves the run to a selected event, or shows a selected node or
    /// client in the inspector.
    pub(crate) fn open_selection(&mut self) {
        let parting = self.comparison().and_then(|other| other.twin.shared.parting);
        if let Some(parting) = parting {
            self.seek(Seek::Time(parting.at));
            return;
        }
        if self.shows_rows() && self.event.is_some() {
            let is_open = self.picture == Picture::SpaceTime(self.event);
            self.picture = Picture::SpaceTime(self.event.filter(|_| !is_open));
            return;
        }
        let node =
            self.aimed().filter(|_| !self.details && self.shown_target() == Selection::Nothing);
        self.aim = node.map_or(self.selection(), Selection::Member);
        match (self.shown_target(), self.focus) {
            (Selection::Record(id), _) => {
                self.seek(Seek::Record(id));
            }
            (Selection::Nothing, _) => {
                let first = self.scene.nodes.first().map(|node| node.address);
                let found = self.leader().or(first);
                self.aim = found.map_or(Selection::Nothing, Selection::Member);
            }
            (_, Pane::Inspector) => self.zoomed = !self.zoomed,
            _ => {
                // From the overview, the inspector takes the whole screen.
                self.is_inspecting = !self.details;
                self.zoomed |= !self.details;
                self.details = true;
                self.focus = Pane::Inspector;
                self.scroll = 0;
            }
        }
    }

    pub(crate) fn toggle_details(&mut self) {
        (self.details, self.zoomed, self.is_inspecting) = (!self.details, false, false);
        (self.focus, self.scroll) = (Pane::Grid, 0);
    }

    /// Shows the panes, and moves the focus `by` places on.
    pub(crate) fn focus_pane(&mut self, by: usize) {
        let here = Pane::ALL.iter().position(|it| *it == self.focus).unwrap_or(0);
        (self.details, self.focus, self.scroll) =
            (true, Pane::ALL[(here + by) % Pane::ALL.len()], 0);
    }
}
