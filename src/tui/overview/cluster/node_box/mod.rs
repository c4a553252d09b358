//! Fills in a node's *card*, the box that represents it in the picture of a cluster:
//!
//! ```text
//! ╭n2 follower────term 3╮   name, role (`role`) and epoch
//! │ log ■■■■■□       41 │   its state (`state`, `log`)
//! │ queue ■■■        12 │   anything unusual (`notes`)
//! ╰─────────────────slow╯   its fault (`fault`), or its zone if it has no fault
//! ```
//!
//! The border is thick if the node acts as leader, and dashed if it is not running. If the protocol
//! has a diagram, the card shows that diagram's facts about the node, such as `executed 37`, in
//! place of the log.
//!
//! Throughout, `room` is the number of columns for a line, and `wordings` are alternative texts
//! from longest to shortest.

mod fault;
mod log;
mod notes;
mod role;
mod state;

use fault::{FaultLabel, NodeFault};
use faultlab_protocols::protocols::common::diagram::Diagram;
use faultlab_sim::{Address, NodeSnapshot, ProcessState};
use itertools::Itertools;
use log::reference_length;
use ratatui::layout::Size;
pub(super) use state::{BarStyle, draining_bar};
use unicode_width::UnicodeWidthStr;

use super::cited;
use crate::tui::overview::summary::RunSummary;
use crate::tui::views::view_inputs::{RunView, ViewOptions};
use crate::tui::widgets::spans::{Spans, width};
use crate::tui::widgets::stage::Card;
use crate::tui::widgets::theme::StyleRole;

/// The room for each part of a node's row in a list.
const ROW_PART_WIDTH: usize = 22;
/// The least width at which a card with facts shows its epoch too. The diagram's table also has it.
const EPOCH_MIN_WIDTH: u16 = 26;
/// The blank columns inside a card's left and right border. Some lines may use them.
const PADDING: usize = 2;
/// The rows that a card's top and bottom border take.
const BORDER_ROWS: u16 = 2;

/// Fills in the nodes' cards, and holds what they all need for one frame.
#[derive(Debug)]
pub(super) struct NodeCards<'a> {
    summary: &'a RunSummary<'a>,
    run: &'a RunView<'a>,
    /// The node that the user has selected as the target of the next fault.
    target: Option<Address>,
    /// The leader of the highest term.
    leader: Option<&'a NodeSnapshot>,
    /// The log length against which a node counts as behind.
    reference_length: u64,
    /// Whether a lesson question is open. A paused node's role is then hidden, as it might reveal
    /// the answer.
    is_question_open: bool,
    /// The protocol's diagram, which supplies the facts.
    diagram: Option<&'a Diagram>,
}

impl<'a> NodeCards<'a> {
    pub(crate) fn new(
        summary: &'a RunSummary<'a>,
        options: &ViewOptions<'_>,
        target: Option<Address>,
    ) -> NodeCards<'a> {
        let run = summary.view;
        let leader = summary.current_leader();
        let is_question_open = options.has_open_question;
        NodeCards {
            summary,
            run,
            target,
            leader,
            reference_length: reference_length(&run.snapshot.nodes, leader),
            is_question_open,
            diagram: if is_question_open { None } else { summary.diagram.as_ref() },
        }
    }

    /// Returns a node's card for the ring of nodes. A *compact* ring has few rows, so it leaves out
    /// details such as the zone.
    pub(crate) fn card(&self, node: &NodeSnapshot, size: Size, is_ring_compact: bool) -> Card {
        let room = Card::room(size.width);
        let rows = usize::from(size.height - BORDER_ROWS);
        let empty = self.empty_card(node, size);
        let fault = self.fault_in_border(node, is_ring_compact);
        let FaultLabel { wordings, variant_line } = FaultLabel::new(fault, room);

        // If a lesson asks what the failed nodes have in common, the clues come first. They include
        // the zone, so the border need not repeat it.
        if let Some(mut lines) = self.correlation_clues(node, room) {
            let free_rows = rows.saturating_sub(lines.len());
            lines.extend(self.state(node, room, rows.max(1)).into_iter().take(free_rows));
            return Card { lines, fault: wordings, zone: String::new(), ..empty };
        }

        let mut notes = self.notes(node, room);
        if rows > 1 {
            notes.extend(variant_line);
        }
        let state = self.state_beside_notes(node, room, rows, notes.len());
        let evidence = cited::node_lines(self.summary, node, room + PADDING);
        let lines = CardLines { state, notes, evidence }.arrange(rows, fault);

        let hides_epoch = rows == 0 || (self.has_facts() && size.width < EPOCH_MIN_WIDTH);
        let epoch = if hides_epoch { String::new() } else { empty.epoch };
        let zone = if is_ring_compact { String::new() } else { empty.zone };
        Card { lines, fault: wordings, epoch, zone, ..empty }
    }

    /// Returns a card for a list, which shows as many of its lines as fit in one row.
    pub(crate) fn row(&self, node: &NodeSnapshot) -> Card {
        let mut card = self.empty_card(node, Size::ZERO);
        card.fault = FaultLabel::new(self.fault(node), ROW_PART_WIDTH).wordings;
        if let Some(lines) = self.correlation_clues(node, ROW_PART_WIDTH) {
            return Card { lines, zone: String::new(), ..card };
        }

        let mut lines = cited::node_lines(self.summary, node, ROW_PART_WIDTH);
        lines.extend(self.notes(node, ROW_PART_WIDTH));
        lines.extend(self.epoch_and_log_length(node));
        if self.has_facts() {
            lines.extend(self.state(node, ROW_PART_WIDTH, 1));
        }
        Card { lines, epoch: String::new(), ..card }
    }

    /// Returns a card with only its border, name, role, epoch and zone.
    pub(crate) fn empty_card(&self, node: &NodeSnapshot, size: Size) -> Card {
        let role = self.role_label(node);
        // A role such as follower has no colour of its own.
        let role_style_or =
            |plain: StyleRole| if role.style == StyleRole::Muted { plain } else { role.style };
        let name_style = if self.target == Some(node.address) {
            StyleRole::Selection
        } else {
            role_style_or(StyleRole::Title)
        };
        let border_style =
            if self.is_faulty(node) { StyleRole::Active } else { role_style_or(StyleRole::Border) };
        Card {
            border: (role.border, border_style),
            name: (name_style, node.address.to_string()),
            role: (role_style_or(StyleRole::Text), role.wordings),
            epoch: self.run.terminology().epoch(node.status.epoch),
            zone: self.zone_label(node),
            ..Card::new(String::new(), size)
        }
    }

    /// Returns a label such as `zone eu/a`, or nothing if the node has no region or zone.
    fn zone_label(&self, node: &NodeSnapshot) -> String {
        let Some(location) = self.run.snapshot.locations.get(node.address.index()) else {
            return String::new();
        };
        let parts = [location.region.as_str(), location.zone.as_str()];
        let name = parts.into_iter().filter(|part| !part.is_empty()).join("/");
        if name.is_empty() { name } else { format!("zone {name}") }
    }

    /// Returns a node's name and a symbol for its fault, padded to `width` columns.
    pub(crate) fn label(&self, node: &NodeSnapshot, width: usize) -> Spans {
        let name = node.address.to_string();
        let style =
            if self.target == Some(node.address) { StyleRole::Selection } else { StyleRole::Title };
        let symbol = match node.process_state {
            ProcessState::Down => '╳',
            ProcessState::Paused => '‖',
            ProcessState::Up if self.is_faulty(node) => '!',
            ProcessState::Up => ' ',
        };
        let padded_symbol = format!("{symbol:room$}", room = width.saturating_sub(name.len()));
        vec![(style, name), (StyleRole::Active, padded_symbol)]
    }

    /// Returns the width of the longest name and role.
    pub(crate) fn title_width(&self) -> u16 {
        let terminology = self.run.terminology();
        let nodes = self.run.snapshot.nodes.iter();
        let titles =
            nodes.map(|node| format!("{} {}", node.address, terminology.role(node.status.role)));
        titles.map(|title| title.width() as u16).max().unwrap_or(0)
    }

    fn is_leader(&self, node: &NodeSnapshot) -> bool {
        self.leader.is_some_and(|leader| leader.address == node.address)
    }
}

/// The lines that compete for the rows inside a card's border.
struct CardLines {
    /// The log and the timer, or the protocol's facts.
    state: Vec<Spans>,
    /// Anything unusual, such as a long queue.
    notes: Vec<Spans>,
    /// Evidence for a violation, such as `returned 3`.
    evidence: Vec<Spans>,
}

impl CardLines {
    /// Orders the lines for a card with `rows` rows, whose bottom border names `fault`.
    ///
    /// The usual order is state, notes, evidence. If they do not all fit, the evidence has
    /// priority. The other lines are cut from the end, so the notes move up if they matter more
    /// than the state.
    fn arrange(self, rows: usize, fault: Option<NodeFault<'_>>) -> Vec<Spans> {
        let CardLines { state: mut lines, notes, evidence } = self;
        let notes_at = if rows <= 1 {
            // With at most one row, a note matters more than the state.
            0
        } else if matches!(fault, Some(NodeFault::ExtraLoad(_))) {
            // The fault's name takes the bottom border, so the first note, usually the queue, must
            // get a row inside the card.
            lines.len().min(rows - 1)
        } else {
            lines.len()
        };
        lines.splice(notes_at..notes_at, notes);

        if !evidence.is_empty() {
            lines.truncate(rows.saturating_sub(evidence.len()));
            lines.extend(evidence);
        }
        lines
    }
}

/// Returns the first of the wordings that fits in `room` columns, as a styled line.
fn first_fitting(wordings: &[&str], room: usize, style: StyleRole) -> Option<Spans> {
    let wording = wordings.iter().find(|wording| wording.width() <= room)?;
    Some(vec![(style, (*wording).to_owned())])
}

/// Returns the span that ends `line` with a right-aligned text, if there is room for it and a gap.
fn right_aligned(
    line: &[(StyleRole, String)],
    text: &str,
    room: usize,
    style: StyleRole,
) -> Option<(StyleRole, String)> {
    let gap = room.saturating_sub(width(line) + text.width());
    (gap > 0).then(|| (style, format!("{}{text}", " ".repeat(gap))))
}
