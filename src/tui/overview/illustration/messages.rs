//! A short sequence diagram, with a pointer at one of its rows.
//!
//! Each participant has a vertical *lifeline*, and each row is a message between lifelines or an
//! event on one. The pointer, `──►` in the left margin, marks the event that is being explained.

use std::collections::BTreeMap;
use std::iter;

use faultlab_lab::trace_queries::exchanges::DiagramEntry;
use faultlab_lab::trace_queries::node_states::StateHistory;
use faultlab_lab::trace_queries::standing::NodeRole;
use faultlab_lab::{Seek, Session};
use faultlab_sim::{Address, EventId};
use ratatui::layout::Rect;

use crate::tui::views::lifelines;
use crate::tui::views::message_chart::Chart;
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::sequence::{Emphasis, NoteMargins, Options, ScrollKeys, Spacing};
use crate::tui::widgets::theme::{StyleRole, Theme};

/// The width reserved for the pointer, on the left of the messages.
const POINTER_WIDTH: u16 = 5;
/// Minimum width for showing the pointer. A narrower diagram needs its columns for labels.
const POINTER_MIN_WIDTH: u16 = 50;
/// The room for notes on the right of the last lifeline.
const NOTES_WIDTH: u16 = 22;

#[derive(Clone, Debug)]
pub(crate) struct Diagram {
    /// The messages and local events, one for each row.
    pub entries: Vec<DiagramEntry>,
    /// The index of the entry that the pointer is at.
    pub pointed_index: usize,
    /// The nodes' states during the entries, which are drawn on their lifelines.
    pub history: StateHistory,
    /// Each node's status at the time of the pointed entry, which is drawn above its lifeline.
    pub roles: BTreeMap<Address, NodeRole>,
}

impl Diagram {
    /// Makes a diagram that points at `event`. Returns `None` if that is not among the rows.
    pub(crate) fn new(
        session: &Session,
        rows: &[(EventId, DiagramEntry)],
        event: EventId,
    ) -> Option<Diagram> {
        let pointed = rows.iter().position(|(record, _)| *record == event)?;
        let entries: Vec<DiagramEntry> = rows.iter().map(|(_, entry)| entry.clone()).collect();

        let first_record = entries.iter().map(DiagramEntry::first).min()?;
        let last_record = rows.iter().map(|(record, _)| *record).max()?;
        let history = StateHistory::between(session, first_record, last_record);

        // Rewind a copy of the run to the event, to read the nodes' roles at that time.
        let mut rewound = session.clone();
        rewound.seek(Seek::Record(event));
        let scene = rewound.snapshot();
        let roles = entries
            .iter()
            .flat_map(DiagramEntry::participants)
            .filter_map(|member| Some((member, rewound.role_of(&scene, member)?)))
            .collect();
        Some(Diagram { entries, pointed_index: pointed, history, roles })
    }

    /// Fills the canvas with the rows around the pointed one, shifted by `scroll`.
    pub(crate) fn draw(&self, scroll: isize, scroll_keys: ScrollKeys, canvas: &mut Canvas<'_>) {
        let area = canvas.area;
        let has_pointer = area.width >= POINTER_MIN_WIDTH;
        let margin = if has_pointer { POINTER_WIDTH } else { 0 };
        let chart_area = Rect { x: area.x + margin, width: area.width - margin, ..area };

        let mut chart = self.chart(chart_area.width, canvas.theme);
        chart.sequence.scroll_keys = scroll_keys;
        let pointed_row = chart.row_of(self.pointed_index);
        let options = Options {
            focus: pointed_row,
            scroll,
            margins: NoteMargins { left: 0, right: NOTES_WIDTH },
            ..Options::default()
        };
        let drawing = chart.draw(&self.history, options, chart_area, canvas);

        if has_pointer
            && let Some((_, row)) =
                drawing.rows.iter().find(|(index, _)| Some(*index) == pointed_row)
        {
            canvas.put(area.x + 1, row.y, "──►", StyleRole::Accent);
        }
    }

    fn chart(&self, width: u16, theme: &Theme) -> Chart {
        // If not all lifelines fit, those of the pointed entry have priority.
        let by_priority = iter::once(&self.entries[self.pointed_index]).chain(&self.entries);
        let members =
            Chart::choose_members(by_priority.flat_map(DiagramEntry::participants), width, theme);

        let lifeline =
            |member: Address| lifelines::with_heading(member.to_string(), self.roles.get(&member));
        let row_style = |index: usize| {
            let emphasis =
                if index == self.pointed_index { Emphasis::Selected } else { Emphasis::Past };
            (emphasis, Spacing::Usual)
        };
        Chart::new(members, &self.entries, lifeline, row_style)
    }
}
