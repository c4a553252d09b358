//! A node's card: its role, its fault by name, and its most telling facts.
//!
//! The border is thick if the node acts as leader and dashed if it is not running.

mod log;
mod notes;

use log::reference_length;
use ratatui::layout::Size;
use unicode_width::UnicodeWidthStr;

use super::cited;
use super::diagram::table;
use crate::faults;
use crate::faults::FaultSpec;
use crate::lab::assessment::FaultEffect;
use crate::lab::scenario::facts::TimerPurpose;
use crate::lab::session::diagram::{Cell, Diagram, Fact};
use crate::lab::text::fault_descriptions;
use crate::lab::{Fault, FaultStatus};
use crate::sim::event_and_timer_text::timer_title;
use crate::sim::{Address, NodeSnapshot, ProcessState, Role, Span};
use crate::tui::overview::summary::quorum_counts::Votes;
use crate::tui::overview::summary::{RunSummary, quorum_counts};
use crate::tui::views::view_inputs::ViewOptions;
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::spans::{Spans, width};
use crate::tui::widgets::stage::Card;
use crate::tui::widgets::theme::StyleRole;

/// The room for each part of a node's row in a list.
const ROW_PART: usize = 22;
/// The width from which a card with a protocol's facts shows its epoch too. The table has it.
const EPOCH_FROM: u16 = 26;

/// Returns the rank and the short label of a timer that detects failures. A node's card shows the
/// running timer of the lowest rank or, if there is none, the timer that expires next.
const fn detecting_timer(purpose: TimerPurpose) -> Option<(u8, &'static str)> {
    use TimerPurpose as P;
    match purpose {
        P::Election | P::View | P::Silence | P::Step | P::Votes => Some((TIMEOUT_RANK, "timeout")),
        P::GrantedLease | P::Lease => Some((1, "lease")),
        P::Heartbeat => Some((2, "heartbeat")),
        _ => None,
    }
}
const TIMEOUT_RANK: u8 = 0;

/// Returns the first of the alternative texts that fits in `room` columns, as a styled line.
fn first_fitting(wordings: &[&str], room: usize, style: StyleRole) -> Option<Spans> {
    let form = wordings.iter().find(|form| form.width() <= room)?;
    Some(vec![(style, (*form).to_owned())])
}

/// Appends a right-aligned text if there is room for it.
fn append_right(line: &mut Spans, text: &str, room: usize, style: StyleRole) -> bool {
    let blanks = room.saturating_sub(width(line) + text.width());
    if blanks > 0 {
        line.push((style, format!("{}{text}", " ".repeat(blanks))));
    }
    blanks > 0
}

/// Returns a bar that shows what is left of a period. That of a timeout warns of its last third.
pub(super) fn draining_bar(elapsed: Span, whole: Span, cells: u64, is_timeout: bool) -> Spans {
    let full = cells - (elapsed.0 * cells / whole.0.max(1)).min(cells);
    let is_close = is_timeout && full * 3 <= cells;
    vec![
        (if is_close { StyleRole::Error } else { StyleRole::Text }, "━".repeat(full as usize)),
        (StyleRole::Border, "─".repeat((cells - full) as usize)),
    ]
}

/// Fills in the nodes' cards, and holds what they all need for one frame.
#[derive(Debug)]
pub(super) struct Nodes<'a> {
    summary: &'a RunSummary<'a>,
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

impl<'a> Nodes<'a> {
    pub fn new(
        summary: &'a RunSummary<'a>,
        options: &ViewOptions<'_>,
        target: Option<Address>,
    ) -> Nodes<'a> {
        let leader = summary.rightful();
        Nodes {
            leader,
            reference_length: reference_length(&summary.moment.scene.nodes, leader),
            summary,
            target,
            is_question_open: options.asks,
            diagram: summary.diagram.as_ref().filter(|_| !options.asks),
        }
    }

    /// Returns a node's newest unhealed fault. If it has none of its own, extra load counts as one
    /// for the leader and for any node with queued messages.
    fn injected(&self, node: &NodeSnapshot) -> Option<&'a Fault> {
        let run = self.summary.moment;
        let unhealed =
            || run.faults.iter().filter(|it| it.1 != FaultStatus::Healed).map(|it| &it.0);
        let is_load = |it: &&Fault| FaultEffect::from_fault(&it.spec) == FaultEffect::ExtraLoad;
        let hits =
            |it: &&Fault| run.session.targets_of(it.id).unwrap_or_default().contains(&node.address);
        let is_loaded = node.inbox > 1 || self.is_leader(node);
        let own = unhealed().rfind(|it| hits(it) && !is_load(it));
        own.or_else(|| unhealed().rfind(|it| is_load(it) && (is_loaded || hits(it))))
    }

    fn fault(&self, node: &NodeSnapshot) -> Option<&'a FaultSpec> {
        self.injected(node).map(|fault| &fault.spec).filter(|spec| spec.sentence().is_none())
    }

    /// Returns a node's name and the mark of its fault, padded to `width` columns.
    pub fn label(&self, node: &NodeSnapshot, width: usize) -> Spans {
        let name = node.address.to_string();
        let style =
            if self.target == Some(node.address) { StyleRole::Selection } else { StyleRole::Title };
        let mark = match node.life {
            ProcessState::Down => '╳',
            ProcessState::Paused => '‖',
            ProcessState::Up
                if self
                    .fault(node)
                    .is_some_and(|it| FaultEffect::from_fault(it) != FaultEffect::ExtraLoad) =>
            {
                '!'
            }
            ProcessState::Up => ' ',
        };
        let mark = format!("{mark:room$}", room = width.saturating_sub(name.len()));
        vec![(style, name), (StyleRole::Active, mark)]
    }

    /// Returns the longest label for a node's role that fits in `room` columns.
    pub fn role_word(&self, node: &NodeSnapshot, room: usize) -> (StyleRole, String) {
        let (_, style, roles) = self.role(node);
        (style, roles.into_iter().find(|role| role.width() <= room).unwrap_or_default())
    }

    fn is_leader(&self, node: &NodeSnapshot) -> bool {
        self.leader.is_some_and(|leader| leader.address == node.address)
    }

    /// Returns a node's role. If nodes take turns to propose, it is the role in the latest turn,
    /// whatever a lagging node believes.
    fn shown_role(&self, node: &NodeSnapshot) -> Role {
        match self.summary.diagram.as_ref().and_then(|it| it.frontier.as_ref()?.proposer) {
            Some(proposer) if proposer == node.address => Role::Proposer,
            Some(_) => Role::Validator,
            None => node.glance.role,
        }
    }

    /// Returns a node's border style, its colour, and alternative labels for its role from longest
    /// to shortest.
    fn role(&self, node: &NodeSnapshot) -> (BorderStyle, StyleRole, Vec<String>) {
        let role = self.shown_role(node);
        let word = self.summary.moment.words().role(role);
        let short = match role {
            Role::PreCandidate => "pre-cand.",
            _ if word != role.word() => word.split(' ').next().unwrap_or(word),
            Role::Coordinator => "coord.",
            Role::Participant => "partic.",
            _ => word,
        };
        let mut wordings = vec![word.to_owned(), short.to_owned()];
        let (border, style) = match node.life {
            ProcessState::Down => {
                return (BorderStyle::Dashed, StyleRole::Active, vec!["CRASHED".to_owned()]);
            }
            ProcessState::Paused => {
                return (BorderStyle::Dashed, StyleRole::Active, vec!["PAUSED".to_owned()]);
            }
            ProcessState::Up if role.leads() && (self.is_leader(node) || !role.is_alone()) => {
                (BorderStyle::Thick, StyleRole::Leader)
            }
            ProcessState::Up if role.leads() => {
                if self.leader.is_some() {
                    wordings.insert(0, format!("stale {word}"));
                }
                (BorderStyle::Thick, StyleRole::Error)
            }
            ProcessState::Up if matches!(role, Role::Candidate | Role::PreCandidate) => {
                (BorderStyle::Round, StyleRole::Title)
            }
            ProcessState::Up => (BorderStyle::Round, StyleRole::Muted),
        };
        (border, style, wordings)
    }

    /// Returns a progress bar for a node's main timer, which drains as the timer nears expiry.
    fn timer_bar(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let awaited = self.summary.waiting_timer(node.address);
        let timers =
            awaited.map_or_else(|| self.summary.moment.session.timers(node.address), |it| vec![it]);
        let detecting = timers
            .iter()
            .filter_map(|timer| Some((timer, detecting_timer(TimerPurpose::of(timer.name)?)?)));
        let detecting = detecting.min_by_key(|(_, (rank, _))| *rank);
        let (timer, (rank, label)) =
            detecting.or_else(|| Some((timers.first()?, (u8::MAX, "timer"))))?;
        let name =
            [timer_title(timer.name), label].into_iter().find(|name| name.width() + 9 <= room);
        let name = name.or_else(|| Some(label).filter(|label| label.width() + 4 <= room))?;
        let cells = (room - name.width() - 1) as u64;
        let (elapsed, whole) = (self.summary.ago(timer.started), timer.due.since(timer.started));
        let bar = draining_bar(elapsed, whole, cells, rank == TIMEOUT_RANK || awaited.is_some());
        Some([vec![(StyleRole::Muted, format!("{name} "))], bar].concat())
    }

    /// Returns the bar of the timeout that the lab is waiting for, if this node has it.
    fn awaited_bar(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        self.summary
            .waiting_timer(node.address)
            .and_then(|_| self.timer_bar(node, room).or_else(|| self.timer_bar(node, room + 2)))
    }

    fn votes(&self, node: &NodeSnapshot, room: usize) -> Option<Spans> {
        let Votes { have, need, all, .. } = quorum_counts::votes_for(self.summary, node)?;
        let mut line = vec![
            (StyleRole::Muted, "votes ".to_owned()),
            (StyleRole::Leader, "■".repeat(have)),
            (StyleRole::Muted, "□".repeat(all - have)),
        ];
        let wordings = [format!("needs {need}"), format!("{have}/{need}")];
        wordings.iter().any(|form| append_right(&mut line, form, room, StyleRole::Text));
        (width(&line) <= room).then_some(line)
    }

    /// Returns the width of the longest name and role.
    pub fn title_width(&self) -> u16 {
        let run = self.summary.moment;
        let title = |node: &NodeSnapshot| {
            format!("{} {}", node.address, run.words().role(node.glance.role))
        };
        run.scene.nodes.iter().map(|node| title(node).width() as u16).max().unwrap_or(0)
    }

    pub fn has_facts(&self) -> bool {
        self.diagram.is_some()
    }

    /// Returns the number of lines that a card has while nothing is wrong.
    pub fn usual_lines(&self) -> u16 {
        let Some(diagram) = self.diagram else {
            return 2;
        };
        let nodes = self.summary.moment.scene.nodes.iter();
        nodes.map(|node| diagram.facts(node.address).len() as u16).max().unwrap_or(0).max(1)
    }

    /// Returns what a node's card always shows: the protocol's facts, or else its log and timer.
    fn state(&self, node: &NodeSnapshot, room: usize, lines: usize) -> Vec<Spans> {
        let is_up = node.life == ProcessState::Up;
        let Some(diagram) = self.diagram else {
            let running = || self.votes(node, room).or_else(|| self.timer_bar(node, room));
            let with_terms = self.log_with_terms(node, room).filter(|_| lines > 1);
            let log =
                with_terms.map_or_else(|| Vec::from_iter(self.log_line(node, room)), Vec::from);
            return log.into_iter().chain(is_up.then(running).flatten()).collect();
        };
        let line = |label: &str, value: &Cell| {
            let label = (!label.is_empty()).then(|| (StyleRole::Muted, format!("{label} ")));
            let mut line: Spans = label.into_iter().chain(table::line(value)).collect();
            if node.life == ProcessState::Down {
                line.iter_mut().for_each(|(style, _)| *style = StyleRole::Border);
            }
            // A fact may take the blanks inside the card's walls.
            (width(&line) <= room + 2).then_some(line)
        };
        let fitting = |Fact { label, value, .. }: Fact| {
            line(&label, &value).or_else(|| line(label.split_once(' ')?.0, &value))
        };
        let facts = diagram.facts(node.address).into_iter().filter_map(fitting);
        let running = self.votes(node, room).or_else(|| self.awaited_bar(node, room));
        running.into_iter().chain(facts).take(lines).collect()
    }

    /// Returns the wordings of a node's fault. If its full name does not fit in `room`, the class
    /// has the border, and the variant is returned as a line.
    fn fault_names(&self, node: &NodeSnapshot, room: usize) -> (Vec<String>, Option<Spans>) {
        let Some(spec) = self.fault(node) else { return (Vec::new(), None) };
        let (name, class) = (fault_descriptions::fault_name(spec), faults::class(spec).title());
        let (variant, mark) = (faults::variant(spec).title(), fault_descriptions::mark(spec));
        let both = format!("{class}: {mark}");
        let is_named = name.width().min(both.width()) <= room + 2 || class.width() > room + 2;
        let line = first_fitting(&[variant, mark], room + 2, StyleRole::Active);
        (vec![name, both, class.to_owned(), mark.to_owned()], line.filter(|_| !is_named))
    }

    pub fn card(&self, node: &NodeSnapshot, size: Size, is_low: bool) -> Card {
        let (room, rows) = (Card::room(size.width), usize::from(size.height - 2));
        // Extra load comes from the clients, whose card names it. In a low ring it has no border.
        let is_load = self.fault(node).map(FaultEffect::from_fault) == Some(FaultEffect::ExtraLoad);
        let names_load = is_load && is_low && self.is_leader(node);
        let (fault, variant) =
            if is_load && !names_load { (Vec::new(), None) } else { self.fault_names(node, room) };
        let mut heading = self.heading(node, size);
        let mut lines = self.state(node, room, rows.max(1));
        if let Some(domains) = self.failure_domains(node, room) {
            let evidence: Vec<Spans> =
                [domains].into_iter().chain(self.crashes(node, room)).collect();
            lines.truncate(rows.saturating_sub(evidence.len()));
            lines.splice(..0, evidence);
            return Card { lines, fault, place: String::new(), ..heading };
        }
        if rows == 0 && !self.has_facts() {
            let parts = self.brief_state(node).join(&(StyleRole::Text, " ".to_owned()));
            lines = vec![
                self.votes(node, room + 2)
                    .or_else(|| self.awaited_bar(node, room))
                    .unwrap_or(parts),
            ];
        }
        if rows == 0 || self.has_facts() && size.width < EPOCH_FROM {
            heading.epoch.clear();
        }
        if is_low {
            heading.place.clear();
        }
        let mut notes = self.notes(node, room);
        notes.extend(variant.filter(|_| rows > 1));
        if self.has_facts() && rows > 1 && lines.len() + notes.len() > rows {
            lines = self.state(node, room, rows.saturating_sub(notes.len()).max(1));
        }
        // What is wrong comes before what is usual, if only one of them is sure of its place.
        let place = match rows {
            0 | 1 => 0,
            // The name of the fault has the border, where the queue would be.
            _ if names_load => lines.len().min(rows - 1),
            _ => lines.len(),
        };
        lines.splice(place..place, notes);
        let cited = cited::node_lines(self.summary, node, room + 2);
        if !cited.is_empty() {
            lines.truncate(rows.saturating_sub(cited.len()));
            lines.extend(cited);
        }
        Card { lines, fault, ..heading }
    }

    /// Returns a node's epoch and the length of its log, the more telling first.
    fn brief_state(&self, node: &NodeSnapshot) -> Vec<Spans> {
        let run = self.summary.moment;
        let epoch = Some(run.words().epoch(node.glance.epoch)).filter(|it| !it.is_empty());
        let has_log = run.session.facts().replicates_log;
        let log = has_log.then(|| format!("log {}", log::counted_length(node, self.leader)));
        let is_first = run.scene.nodes.iter().all(|it| it.glance.epoch <= 1);
        let parts = if is_first { [log, epoch] } else { [epoch, log] };
        parts.into_iter().flatten().map(|part| vec![(StyleRole::Muted, part)]).collect()
    }

    /// Returns a card for a list, which shows as many of its lines as fit in a row.
    pub fn row(&self, node: &NodeSnapshot) -> Card {
        if let Some(domains) = self.failure_domains(node, ROW_PART) {
            let lines = [domains].into_iter().chain(self.crashes(node, ROW_PART)).collect();
            let fault = self.fault_names(node, ROW_PART).0;
            return Card { lines, fault, place: String::new(), ..self.heading(node, Size::ZERO) };
        }
        let mut lines = cited::node_lines(self.summary, node, ROW_PART);
        lines.extend(self.notes(node, ROW_PART));
        lines.extend(self.brief_state(node));
        lines.extend(self.state(node, ROW_PART, 1).into_iter().filter(|_| self.has_facts()));
        let fault = self.fault_names(node, ROW_PART).0;
        Card { lines, fault, epoch: String::new(), ..self.heading(node, Size::ZERO) }
    }

    /// Returns a card with only its border, name, role, epoch and zone.
    fn heading(&self, node: &NodeSnapshot, size: Size) -> Card {
        let (run, (border, style, roles)) = (self.summary.moment, self.role(node));
        let is_plain = style == StyleRole::Muted;
        let name = match self.target == Some(node.address) {
            true => StyleRole::Selection,
            false if is_plain => StyleRole::Title,
            false => style,
        };
        let ink = match self.fault(node) {
            Some(spec) if FaultEffect::from_fault(spec) != FaultEffect::ExtraLoad => {
                StyleRole::Active
            }
            _ if is_plain => StyleRole::Border,
            _ => style,
        };
        let place = run.scene.places.get(node.address.index());
        let parts = place.into_iter().flat_map(|it| [it.region.as_str(), it.zone.as_str()]);
        let zone = parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/");
        Card {
            border: (border, ink),
            name: (name, node.address.to_string()),
            role: (if is_plain { StyleRole::Text } else { style }, roles),
            epoch: run.words().epoch(node.glance.epoch),
            place: if zone.is_empty() { zone } else { format!("zone {zone}") },
            ..Card::new(String::new(), size)
        }
    }
}
