//! Fills in a node's *card*, the box that represents it in the picture of a cluster:
//!
//! ```text
//! ╭n2 follower────term 3╮   name, role and epoch
//! │ log ■■■■■□       41 │   its state (`state`, `log`)
//! │ queue ■■■        12 │   anything unusual (`notes`)
//! ╰─────────────────slow╯   its fault, or else its zone
//! ```
//!
//! The border is thick if the node acts as leader, and dashed if it is not running. If the protocol
//! has a diagram, the card shows that diagram's facts about the node, such as `executed 37`, in
//! place of the log.
//!
//! Throughout, `room` is the number of columns for a line, and `wordings` are alternative texts
//! from longest to shortest.

mod log;
mod notes;
mod state;

use itertools::Itertools;
use log::reference_length;
use ratatui::layout::Size;
pub(super) use state::{BarStyle, draining_bar};
use unicode_width::UnicodeWidthStr;

use super::{cited, unhealed_faults};
use crate::faults;
use crate::faults::FaultSpec;
use crate::lab::Fault;
use crate::lab::assessment::FaultEffect;
use crate::lab::session::diagram::Diagram;
use crate::lab::text::fault_descriptions;
use crate::sim::{Address, NodeSnapshot, ProcessState, Role};
use crate::tui::overview::summary::RunSummary;
use crate::tui::views::view_inputs::{RunView, ViewOptions};
use crate::tui::widgets::canvas::BorderStyle;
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

/// A running node's claim to leadership.
enum Claim {
    None,
    Candidate,
    Leader,
    /// Another node leads in a higher term.
    Stale,
    /// Two nodes claim the highest term, so the cluster has no single leader.
    Contested,
}

/// How a node's role is shown.
struct RoleLabel {
    border: BorderStyle,
    style: StyleRole,
    wordings: Vec<String>,
}

/// The fault that a card names in its bottom border.
#[derive(Clone, Copy, PartialEq, Eq)]
enum NamedFault {
    None,
    /// A fault of the node itself.
    Own,
    /// A fault that adds client requests, and damages no node.
    ExtraLoad,
}

/// How a node's fault is named.
#[derive(Default)]
struct FaultLabel {
    /// The wordings for the bottom border.
    wordings: Vec<String>,
    /// A line that names the fault's variant, if the border only has room for its class.
    variant_line: Option<Spans>,
}

impl<'a> NodeCards<'a> {
    pub fn new(
        summary: &'a RunSummary<'a>,
        options: &ViewOptions<'_>,
        target: Option<Address>,
    ) -> NodeCards<'a> {
        let run = summary.view();
        let leader = summary.current_leader();
        let is_question_open = options.is_question_open();
        NodeCards {
            summary,
            run,
            target,
            leader,
            reference_length: reference_length(&run.scene.nodes, leader),
            is_question_open,
            diagram: if is_question_open { None } else { summary.diagram.as_ref() },
        }
    }

    /// Returns a node's card for the ring of nodes. `is_ring_low` means that the ring has few rows,
    /// so that details are left out.
    pub fn card(&self, node: &NodeSnapshot, size: Size, is_ring_low: bool) -> Card {
        let room = Card::room(size.width);
        let rows = usize::from(size.height - BORDER_ROWS);
        let mut card = self.empty_card(node, size);

        let named_fault = self.named_fault(node, is_ring_low);
        let fault = match named_fault {
            NamedFault::None => FaultLabel::default(),
            NamedFault::Own | NamedFault::ExtraLoad => self.fault_label(node, room),
        };
        card.fault = fault.wordings;

        // If a lesson asks what the failed nodes have in common, the clues come first. They include
        // the zone, so the border need not repeat it.
        if let Some(clues) = self.correlation_clues(node, room) {
            let state = self.state(node, room, rows.max(1));
            let free_rows = rows.saturating_sub(clues.len());
            card.lines = clues;
            card.lines.extend(state.into_iter().take(free_rows));
            card.zone.clear();
            return card;
        }

        let mut notes = self.notes(node, room);
        if rows > 1 {
            notes.extend(fault.variant_line);
        }
        card.lines = self.state_beside_notes(node, room, rows, notes.len());
        let notes_at = first_note_position(card.lines.len(), rows, named_fault);
        card.lines.splice(notes_at..notes_at, notes);

        // Evidence for a violation, such as `returned 3`, replaces the last lines if need be.
        let cited = cited::node_lines(self.summary, node, room + PADDING);
        if !cited.is_empty() {
            card.lines.truncate(rows.saturating_sub(cited.len()));
            card.lines.extend(cited);
        }

        if rows == 0 || (self.has_facts() && size.width < EPOCH_MIN_WIDTH) {
            card.epoch.clear();
        }
        if is_ring_low {
            card.zone.clear();
        }
        card
    }

    fn named_fault(&self, node: &NodeSnapshot, is_ring_low: bool) -> NamedFault {
        let Some(spec) = self.fault(node) else { return NamedFault::None };
        if !is_extra_load(spec) {
            return NamedFault::Own;
        }
        // Extra load comes from the clients, so the border of their card names that fault. In a low
        // ring their card has no border, so the leader's card names the fault instead.
        if is_ring_low && self.is_leader(node) { NamedFault::ExtraLoad } else { NamedFault::None }
    }

    /// Returns a card for a list, which shows as many of its lines as fit in one row.
    pub fn row(&self, node: &NodeSnapshot) -> Card {
        let mut card = self.empty_card(node, Size::ZERO);
        card.fault = self.fault_label(node, ROW_PART_WIDTH).wordings;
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
    pub fn empty_card(&self, node: &NodeSnapshot, size: Size) -> Card {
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
            epoch: self.run.words().epoch(node.glance.epoch),
            zone: self.zone_label(node),
            ..Card::new(String::new(), size)
        }
    }

    /// Returns a label such as `zone eu/a`, or nothing if the node has no region or zone.
    fn zone_label(&self, node: &NodeSnapshot) -> String {
        let Some(location) = self.run.scene.places.get(node.address.index()) else {
            return String::new();
        };
        let parts = [location.region.as_str(), location.zone.as_str()];
        let name = parts.into_iter().filter(|part| !part.is_empty()).join("/");
        if name.is_empty() { name } else { format!("zone {name}") }
    }

    /// Returns a node's name and the mark of its fault, padded to `width` columns.
    pub fn label(&self, node: &NodeSnapshot, width: usize) -> Spans {
        let name = node.address.to_string();
        let style =
            if self.target == Some(node.address) { StyleRole::Selection } else { StyleRole::Title };
        let mark = match node.life {
            ProcessState::Down => '╳',
            ProcessState::Paused => '‖',
            ProcessState::Up if self.is_faulty(node) => '!',
            ProcessState::Up => ' ',
        };
        let padded_mark = format!("{mark:room$}", room = width.saturating_sub(name.len()));
        vec![(style, name), (StyleRole::Active, padded_mark)]
    }

    /// Returns the width of the longest name and role.
    pub fn title_width(&self) -> u16 {
        let terminology = self.run.words();
        let nodes = self.run.scene.nodes.iter();
        let titles =
            nodes.map(|node| format!("{} {}", node.address, terminology.role(node.glance.role)));
        titles.map(|title| title.width() as u16).max().unwrap_or(0)
    }

    /// Returns the longest label for a node's role that fits in `room` columns.
    pub fn role_word(&self, node: &NodeSnapshot, room: usize) -> (StyleRole, String) {
        let RoleLabel { style, wordings, .. } = self.role_label(node);
        (style, wordings.into_iter().find(|wording| wording.width() <= room).unwrap_or_default())
    }

    fn role_label(&self, node: &NodeSnapshot) -> RoleLabel {
        let not_running = |word: &str| RoleLabel {
            border: BorderStyle::Dashed,
            style: StyleRole::Active,
            wordings: vec![word.to_owned()],
        };
        match node.life {
            ProcessState::Down => return not_running("CRASHED"),
            ProcessState::Paused => return not_running("PAUSED"),
            ProcessState::Up => {}
        }

        let role = self.shown_role(node);
        let name = self.run.words().role(role);
        let mut wordings = vec![name.to_owned(), abbreviate(role, name).to_owned()];
        let style = match self.claim(node, role) {
            Claim::None => StyleRole::Muted,
            Claim::Candidate => StyleRole::Title,
            Claim::Leader => StyleRole::Leader,
            Claim::Contested => StyleRole::Error,
            Claim::Stale => {
                wordings.insert(0, format!("stale {name}"));
                StyleRole::Error
            }
        };
        let border = if role.leads() { BorderStyle::Thick } else { BorderStyle::Round };
        RoleLabel { border, style, wordings }
    }

    fn claim(&self, node: &NodeSnapshot, role: Role) -> Claim {
        if matches!(role, Role::Candidate | Role::PreCandidate) {
            return Claim::Candidate;
        }
        if !role.leads() {
            return Claim::None;
        }
        // Several nodes may have the other leading roles at once, so none of those is stale.
        if self.is_leader(node) || !role.is_leader_or_primary() {
            return Claim::Leader;
        }
        if self.leader.is_some() { Claim::Stale } else { Claim::Contested }
    }

    /// Returns a node's role. If nodes take turns to propose, it is the role in the latest turn,
    /// whatever a lagging node believes.
    fn shown_role(&self, node: &NodeSnapshot) -> Role {
        let diagram = self.summary.diagram.as_ref();
        match diagram.and_then(|diagram| diagram.frontier.as_ref()?.proposer) {
            Some(proposer) if proposer == node.address => Role::Proposer,
            Some(_) => Role::Validator,
            None => node.glance.role,
        }
    }

    fn is_leader(&self, node: &NodeSnapshot) -> bool {
        self.leader.is_some_and(|leader| leader.address == node.address)
    }

    /// Returns a node's newest unhealed fault. If it has none of its own, extra load counts as one
    /// for the leader and for any node with queued messages.
    fn fault(&self, node: &NodeSnapshot) -> Option<&'a FaultSpec> {
        let targets_node = |fault: &Fault| {
            self.run.session.targets_of(fault.id).unwrap_or_default().contains(&node.address)
        };
        let is_loaded = node.inbox > 1 || self.is_leader(node);
        let direct = unhealed_faults(self.run)
            .rfind(|fault| targets_node(fault) && !is_extra_load(&fault.spec));
        let fault = direct.or_else(|| {
            unhealed_faults(self.run)
                .rfind(|fault| is_extra_load(&fault.spec) && (is_loaded || targets_node(fault)))
        })?;

        // A line of a script, such as `drop Accept n1 -> n3`, is stored as a link fault, but does
        // not make the node faulty.
        let is_script_step = fault.spec.script_step().is_some();
        if is_script_step { None } else { Some(&fault.spec) }
    }

    /// Returns whether a node has a fault other than extra load.
    fn is_faulty(&self, node: &NodeSnapshot) -> bool {
        self.fault(node).is_some_and(|spec| !is_extra_load(spec))
    }

    /// Names a node's fault. A fault has a *class*, and a more specific *variant* within that
    /// class.
    fn fault_label(&self, node: &NodeSnapshot, room: usize) -> FaultLabel {
        let Some(spec) = self.fault(node) else { return FaultLabel::default() };
        let full_name = fault_descriptions::fault_name(spec);
        let class = faults::class(spec).title();
        let short_variant = fault_descriptions::mark(spec);
        let class_and_variant = format!("{class}: {short_variant}");

        let border_room = room + PADDING;
        let only_class_fits = full_name.width().min(class_and_variant.width()) > border_room
            && class.width() <= border_room;
        let variant_line = if only_class_fits {
            let variant = faults::variant(spec).title();
            first_fitting(&[variant, short_variant], border_room, StyleRole::Active)
        } else {
            None
        };
        let wordings =
            vec![full_name, class_and_variant, class.to_owned(), short_variant.to_owned()];
        FaultLabel { wordings, variant_line }
    }
}

/// Returns the index at which the notes go among a card's `state_lines` other lines. Notes normally
/// come last, but lines beyond the card's `rows` are cut from the end.
fn first_note_position(state_lines: usize, rows: usize, named_fault: NamedFault) -> usize {
    // With at most one row, a note matters more than the state.
    if rows <= 1 {
        return 0;
    }
    // The fault's name takes the bottom border, so the first note, usually the queue, must get a
    // row inside the card.
    if named_fault == NamedFault::ExtraLoad {
        return state_lines.min(rows - 1);
    }
    state_lines
}

fn is_extra_load(spec: &FaultSpec) -> bool {
    FaultEffect::from_fault(spec) == FaultEffect::ExtraLoad
}

/// Shortens `name`, which is the protocol's name for `role`.
fn abbreviate(role: Role, name: &str) -> &str {
    match role {
        Role::PreCandidate => "pre-cand.",
        // The protocol has its own name for the role. Keep the first word.
        _ if name != role.word() => name.split(' ').next().unwrap_or(name),
        Role::Coordinator => "coord.",
        Role::Participant => "partic.",
        _ => name,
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
