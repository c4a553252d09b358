//! Draws the sequence diagram of manual mode, with the messages that wait for the user.
//!
//! Each *member* of the run, a node or a client, has a vertical line, its *lifeline*. Each
//! `DiagramEntry` is a message between two of them, or a local event such as a timeout.
//!
//! The entries are also called *exchanges*. A message is *waiting* if it has been sent but not yet
//! delivered. The script, if there is one, is played by the session's `Director`.

use std::collections::BTreeSet;

use faultlab_lab::trace_queries::exchanges::{self, DiagramEntry};
use faultlab_lab::trace_queries::node_states::StateHistory;
use faultlab_sim::script::Sentence;
use faultlab_sim::{Address, EventId};
use ratatui::layout::Rect;

use crate::tui::lab::Lab;
use crate::tui::views::lifelines;
use crate::tui::views::message_chart::Chart;
use crate::tui::views::view_inputs::{Drawn, Hit, Pane, Selection};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::sequence::{
    Drawing, Emphasis, Lifeline, NoteMargins, Options, PITCH_NEAR, ScrollKeys, Spacing,
};
use crate::tui::widgets::theme::StyleRole;

/// Room is kept for this many rows from the start, so that the first ones do not move.
const ROWS_EXPECTED: usize = 8;
/// The room for notes and details on the right of the last lifeline.
const NOTES_WIDTH: u16 = 20;
/// The lifelines for which the layout makes room. Any others get what is left.
const LIFELINES_MAX: usize = 9;
/// The layout makes room for at least this many nodes.
const NODES_MIN: u16 = 3;

/// The contents of the diagram.
pub(super) struct Messages {
    /// The finished exchanges, followed by one for each waiting message.
    exchanges: Vec<DiagramEntry>,
    finished_count: usize,
    /// The index in `exchanges` of the waiting message that the keys act on.
    selected: Option<usize>,
    /// The members that should have a lifeline, the most important first.
    members: Vec<Address>,
}

impl Messages {
    pub(crate) fn read(lab: &Lab) -> Messages {
        let exchanges = exchanges::read(lab.session());
        let finished_count = exchanges.len() - lab.session().waiting().len();
        let selected = super::selected_index(lab).map(|index| finished_count + index);
        let members = members_by_importance(lab, &exchanges, selected);
        Messages { exchanges, finished_count, selected, members }
    }

    /// Returns the width that the lifelines take, if those of nodes are `pitch` columns apart.
    pub(crate) fn width(&self, pitch: u16) -> u16 {
        let shown = &self.members[..self.members.len().min(LIFELINES_MAX)];
        let node_count = shown.iter().filter(|member| member.is_node()).count() as u16;
        let client_count = shown.len() as u16 - node_count;

        // Each node takes `pitch` columns. The clients take half a pitch for the first, and are
        // then close together, because they send each other no messages.
        let nodes_width = node_count.max(NODES_MIN) * pitch;
        if client_count == 0 {
            return nodes_width;
        }
        nodes_width + pitch / 2 + (client_count - 1) * PITCH_NEAR
    }

    /// Draws the lifelines that fit into `area`, scrolled to the selected message, and records what
    /// can be clicked.
    pub(crate) fn draw(
        &self,
        lab: &Lab,
        scroll_keys: ScrollKeys,
        area: Rect,
        canvas: &mut Canvas<'_>,
        drawn: &mut Drawn,
    ) {
        let members = Chart::choose_members(self.members.iter().copied(), area.width, canvas.theme);
        let action_start = lab.action_start();
        let mut chart = Chart::new(
            members,
            &self.exchanges,
            |member| lifeline(lab, member),
            |index| (self.emphasis(index, action_start), self.spacing(lab, index)),
        );
        chart.sequence.scroll_keys = scroll_keys;

        // The lifelines show each node's state, such as crashed, from the first exchange until now.
        let now = lab.session().next_record();
        let start = self.exchanges.iter().map(DiagramEntry::first).min().unwrap_or(now);
        let history = StateHistory::between(lab.session(), start, now);
        let options = Options {
            focus: self.selected.and_then(|index| chart.row_of(index)),
            scroll: lab.manual.scroll,
            rows_expected: ROWS_EXPECTED,
            margins: NoteMargins { left: 0, right: NOTES_WIDTH },
            ..Options::default()
        };
        let drawing = chart.draw(&history, options, area, canvas);
        self.add_click_targets(&chart, &drawing, area, drawn);
    }

    /// Highlights the selected message, and the exchanges that the latest action led to.
    fn emphasis(&self, index: usize, action_start: EventId) -> Emphasis {
        if self.selected == Some(index) {
            Emphasis::Selected
        } else if self.exchanges[index].record >= action_start {
            Emphasis::New
        } else {
            Emphasis::Past
        }
    }

    /// Sets an exchange apart from the previous one if an action of the script began between them.
    fn spacing(&self, lab: &Lab, index: usize) -> Spacing {
        let Some(director) = lab.session().director() else { return Spacing::Usual };
        if index == 0 {
            return Spacing::Usual;
        }

        let previous = self.exchanges[index - 1].record;
        let current = self.exchanges[index].record;
        let starts_action = director.begun.iter().any(|(cue, first_record)| {
            !cue.sentence.is_rule() && previous < *first_record && *first_record <= current
        });
        if starts_action { Spacing::Apart } else { Spacing::Usual }
    }

    /// Makes the names above the lifelines clickable, and the rows of the waiting messages.
    fn add_click_targets(&self, chart: &Chart, drawing: &Drawing, area: Rect, drawn: &mut Drawn) {
        for (member, name) in chart.members.iter().zip(&drawing.names) {
            let heading = Rect::new(name.x.saturating_sub(1), name.y, name.width + 2, 2);
            let target = Selection::Member(*member);
            drawn.hits.push(Hit { area: heading, pane: Pane::Grid, target });
        }
        // A row's `sources` are indices into `exchanges`, in which the waiting messages come last.
        for (row, text_area) in &drawing.rows {
            if let Some(exchange_index) = chart.sources[*row].first()
                && let Some(waiting_index) = exchange_index.checked_sub(self.finished_count)
            {
                drawn.rows.push((Rect { y: text_area.y, height: 1, ..area }, waiting_index));
            }
        }
    }
}

/// Lists each member that should have a lifeline once, the most important first.
fn members_by_importance(
    lab: &Lab,
    exchanges: &[DiagramEntry],
    selected: Option<usize>,
) -> Vec<Address> {
    let mut seen = BTreeSet::new();
    let mut members = Vec::new();
    let mut add = |member: Address| {
        if seen.insert(member) {
            members.push(member);
        }
    };

    add(lab.selected_member());
    if let Some(index) = selected {
        for member in exchanges[index].participants() {
            add(member);
        }
    }
    for member in exchanges.iter().rev().flat_map(DiagramEntry::participants) {
        add(member);
    }
    for node in &lab.run.snapshot.nodes {
        add(node.address);
    }

    // The clients of a script have their lifelines from its start, so that nothing moves.
    if let Some(director) = lab.session().director() {
        for cue in &director.pending_lines {
            if let Sentence::Request { client, .. } = cue.sentence {
                add(client);
            }
        }
    }
    // The user may send a request at any time, so show the first client before it has sent one.
    if !lab.follows_script() && lab.run.snapshot.clients > 0 {
        add(Address::Client(1));
    }
    members
}

/// Returns a member's lifeline, headed by its name and its role.
fn lifeline(lab: &Lab, member: Address) -> Lifeline {
    let session = lab.session();
    let status = session.role_of(&lab.run.snapshot, member);
    let mut lifeline = lifelines::with_heading(member.to_string(), status.as_ref());

    // `Active` is the style of an active fault. The label of a crash or a pause takes precedence
    // over "Byzantine".
    let is_byzantine = member.is_node() && !session.oracles().truth().was_never_byzantine(member);
    let is_crashed_or_paused = lifeline.role_style == StyleRole::Active;
    if is_byzantine && !is_crashed_or_paused {
        "Byzantine".clone_into(&mut lifeline.role);
        lifeline.role_style = StyleRole::Active;
    }

    // While a script plays, highlight a member only if the user has selected one explicitly.
    let shows_selection =
        !lab.follows_script() || matches!(lab.run.selection, Selection::Member(_));
    if shows_selection && member == lab.selected_member() {
        lifeline.style = StyleRole::Selection;
    }
    lifeline
}
