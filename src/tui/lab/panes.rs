//! The focus, the selection and the scrolling of the detail panes.

use faultlab_lab::Seek;
use faultlab_sim::EventId;

use super::Lab;
use crate::tui::overview::Picture;
use crate::tui::views::view_inputs::{Pane, Selection};

/// The detail panes: events, clients, inspector and log.
#[derive(Debug, Default)]
pub(crate) struct Panes {
    /// Whether they are shown instead of the overview.
    pub are_shown: bool,
    /// The pane with the keyboard focus.
    pub focus: Pane,
    /// Whether that pane is maximised.
    pub is_zoomed: bool,
    /// How far that pane is scrolled, in rows.
    pub scroll: usize,
    /// Whether the inspector was opened from the overview, to which Esc then returns.
    pub is_inspecting: bool,
}

impl Lab {
    /// Returns what the views highlight: the selected trace record if a pane that lists events has
    /// the focus, and otherwise the selected node or link.
    pub(crate) fn shown_target(&self) -> Selection {
        match (self.panes.focus, self.run.event) {
            (Pane::Events | Pane::Chain | Pane::Timeline, Some(id)) => Selection::Record(id),
            _ => self.run.selection,
        }
    }

    /// Selects a trace record, a link, or a node, client or monitor.
    pub fn select(&mut self, what: Selection) {
        match what {
            Selection::Nothing => {}
            Selection::Record(id) => self.run.event = Some(id),
            Selection::Member(_) | Selection::Link(..) => self.run.selection = what,
        }
    }

    /// Selects the trace record after the selected one if `later` is set, and otherwise the one
    /// before it.
    pub(crate) fn select_adjacent_record(&mut self, later: bool) {
        let Some(EventId(id)) = self.run.event else { return };
        let last = self.run.session.next_record().0.saturating_sub(1);
        let adjacent = if later { id.saturating_add(1).min(last) } else { id.saturating_sub(1) };
        self.run.event = Some(EventId(adjacent));
    }

    /// Scrolls the focused pane, down if `rows` is positive. The events pane counts its offset from
    /// the newest row, so the sign is reversed there.
    pub(crate) fn scroll_by(&mut self, rows: isize) {
        if self.panes.focus == Pane::Events {
            // Deselect the event, because the events pane would otherwise scroll back to keep it in
            // view.
            self.run.event = None;
            self.panes.scroll = self.panes.scroll.saturating_add_signed(-rows);
        } else {
            self.panes.scroll = self.panes.scroll.saturating_add_signed(rows);
        }
    }

    /// Opens whatever is selected: moves the run to a selected event, or shows a selected node or
    /// client in the inspector.
    pub(crate) fn open_selection(&mut self) {
        // In a comparison, go to where the two runs first differ.
        if let Some(comparison) = self.comparison.as_deref()
            && let Some(divergence) = comparison.run.shared.divergence
        {
            self.seek(Seek::Time(divergence.at));
            return;
        }
        // In the sequence diagram, open the selected event, or close it again.
        if self.shows_sequence_diagram() && self.run.event.is_some() {
            let is_open = self.picture == Picture::SpaceTime(self.run.event);
            let opened_event = if is_open { None } else { self.run.event };
            self.picture = Picture::SpaceTime(opened_event);
            return;
        }

        // On the overview, the target of the next fault replaces a missing selection.
        if !self.panes.are_shown
            && self.shown_target() == Selection::Nothing
            && let Some(node) = self.target_node()
        {
            self.select(Selection::Member(node));
        }

        match self.shown_target() {
            Selection::Record(id) => {
                self.seek(Seek::Record(id));
            }
            Selection::Nothing => {
                let first_node = self.run.snapshot.nodes.first().map(|node| node.address);
                self.run.selection =
                    self.run.leader().or(first_node).map_or(Selection::Nothing, Selection::Member);
            }
            _ if self.panes.focus == Pane::Inspector => {
                self.panes.is_zoomed = !self.panes.is_zoomed;
            }
            _ => self.open_inspector(),
        }
    }

    fn open_inspector(&mut self) {
        // From the overview, the inspector takes the whole screen.
        let is_from_overview = !self.panes.are_shown;
        self.panes.is_inspecting = is_from_overview;
        self.panes.is_zoomed |= is_from_overview;

        self.panes.are_shown = true;
        self.panes.focus = Pane::Inspector;
        self.panes.scroll = 0;
    }

    pub(crate) fn toggle_details(&mut self) {
        self.panes.are_shown.toggle();
        self.panes.is_zoomed = false;
        self.panes.is_inspecting = false;
        self.panes.focus = Pane::Grid;
        self.panes.scroll = 0;
    }

    /// Shows the panes, and moves the focus `by` places on.
    pub(crate) fn focus_pane(&mut self, by: usize) {
        let current = Pane::ALL.iter().position(|pane| *pane == self.panes.focus).unwrap_or(0);
        self.panes.are_shown = true;
        self.panes.focus = Pane::ALL[(current + by) % Pane::ALL.len()];
        self.panes.scroll = 0;
    }
}
