//! A large cluster: one glyph per node, at a fixed position inside its zone's frame, and the
//! messages between them.

use std::collections::{BTreeMap, BTreeSet};

use ratatui::layout::Rect;

use super::partition::Partition;
use super::{Frame, diagram, fences, grid_traffic};
use crate::lab::FaultStatus;
use crate::lab::session::diagram::{Body, Diagram, Mark, Tone};
use crate::oracles::Subject;
use crate::sim::collections::SmallMap;
use crate::sim::{Address, NodeSnapshot, ProcessState, Role};
use crate::tui::overview::RowAllocator;
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::canvas::BorderStyle;
use crate::tui::widgets::event_glyphs::are_equals;
use crate::tui::widgets::paragraphs::{wrap_pieces, wrapped};
use crate::tui::widgets::spans;
use crate::tui::widgets::spans::Spans;
use crate::tui::widgets::theme::StyleRole;

/// Candidate cell sizes per node as (width, height), largest first. Only the widest cells show the
/// node's name.
const SIZES: [(u16, u16); 14] = [
    (18, 7),
    (17, 5),
    (14, 5),
    (11, 4),
    (10, 3),
    (7, 3),
    (7, 2),
    (6, 2),
    (4, 2),
    (3, 2),
    (6, 1),
    (3, 1),
    (2, 1),
    (1, 1),
];
/// The cell width from which a node's name is shown.
const NAMED_FROM: u16 = 6;

/// Finding the sides of a partition takes one step for each node and link, so it has this limit.
const WALL_STEPS_MAX: usize = 50_000;

/// The glyph for a node state, with its legend text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Square {
    /// Sort order in the legend. Also determines the glyph's colour.
    rank: u8,
    pub glyph: char,
    /// The description of this node state in the legend, such as "crashed".
    pub means: &'static str,
}

impl Square {
    const fn new(rank: u8, glyph: char, means: &'static str) -> Square {
        Square { rank, glyph, means }
    }

    /// Returns the theme style in which to draw the glyph.
    pub const fn ink(self) -> StyleRole {
        match self.rank {
            0 => StyleRole::Title,
            1 => StyleRole::Leader,
            2 => StyleRole::Muted,
            3 => StyleRole::Error,
            _ => StyleRole::Active,
        }
    }
}

/// The mark of a running node that has a fault. It follows the node's glyph if there is room.
const FAULTY: Square = Square::new(6, '!', "with a fault");

/// The cluster-wide state needed to choose each node's glyph, such as the leader and the newest
/// gossip update.
#[derive(Debug)]
pub struct Squares {
    is_leaderless: bool,
    /// Version of the newest update, if the protocol is gossip.
    newest_version: Option<u64>,
    leader: Option<Address>,
    suspected: BTreeSet<Address>,
    /// The marks that the protocol's diagram gives to the nodes.
    marks: Vec<Option<Mark>>,
    /// The nodes that an unhealed fault targets.
    faulty: BTreeSet<Address>,
}

impl Squares {
    /// Collects the cluster state needed to classify the nodes of this run.
    pub fn of(summary: &RunSummary<'_>) -> Squares {
        let run = summary.moment;
        let nodes = &run.scene.nodes;
        let suspected = run.standing.iter().filter_map(|finding| match finding.subject {
            Subject::Pair(_, target) if finding.property == "false suspicion" => Some(target),
            _ => None,
        });
        let unhealed = run.faults.iter().filter(|(_, stage)| *stage != FaultStatus::Healed);
        let faulty = unhealed.filter_map(|(fault, _)| run.session.targets_of(fault.id)).flatten();
        Squares {
            faulty: faulty.copied().collect(),
            marks: match summary.diagram.as_ref().map(|diagram| &diagram.body) {
                Some(Body::Marks(marks, _)) => marks.clone(),
                Some(Body::Curve(curve)) => curve.marks.clone(),
                _ => Vec::new(),
            },
            is_leaderless: are_equals(nodes),
            newest_version: summary.assessment.cluster.newest_update,
            leader: summary.leaders().first().map(|node| node.address),
            suspected: suspected.collect(),
        }
    }

    /// Counts the running nodes that have the newest gossip update. Returns `None` for other
    /// protocols, or if there is no update yet.
    pub fn informed(&self, nodes: &[NodeSnapshot]) -> Option<usize> {
        let newest = self.newest_version.filter(|newest| *newest > 0)?;
        let knows =
            |node: &&NodeSnapshot| node.life == ProcessState::Up && node.glance.epoch >= newest;
        Some(nodes.iter().filter(knows).count())
    }

    /// Chooses the glyph and legend text for a node's state.
    pub fn square(&self, node: &NodeSnapshot) -> Square {
        let status = &node.glance;
        if let Some(Some(Mark { tone, glyph, means })) = self.marks.get(node.address.index())
            && node.life == ProcessState::Up
        {
            let rank = match tone {
                Tone::Plain => 0,
                Tone::Good => 1,
                Tone::Muted => 2,
                Tone::Bad => 3,
            };
            return Square::new(rank, *glyph, means);
        }
        match (node.life, self.newest_version) {
            (ProcessState::Down, _) => Square::new(5, '╳', "crashed"),
            (ProcessState::Paused, _) => Square::new(4, '‖', "paused"),
            (ProcessState::Up, Some(newest)) if newest == 0 || status.epoch < newest => {
                Square::new(2, '□', "without the update")
            }
            (ProcessState::Up, Some(_)) if status.role == Role::Spreader => {
                Square::new(0, '●', "spreading it")
            }
            (ProcessState::Up, Some(_)) => Square::new(1, '■', "with the update"),
            (ProcessState::Up, None) if self.suspected.contains(&node.address) => {
                Square::new(3, '?', "up, thought down")
            }
            (ProcessState::Up, None) if self.is_leaderless => Square::new(1, '■', "running"),
            (ProcessState::Up, None) if Some(node.address) == self.leader => {
                Square::new(0, '●', "leader")
            }
            (ProcessState::Up, None) if status.role.leads() => Square::new(3, '●', "stale leader"),
            (ProcessState::Up, None) => match status.leader {
                Some(leader) if Some(leader) == self.leader => Square::new(1, '■', "following it"),
                Some(_) => Square::new(3, '□', "following another"),
                None => Square::new(2, '□', "without a leader"),
            },
        }
    }

    /// Counts the nodes in each displayed state, for the legend.
    pub fn counts(&self, nodes: &[NodeSnapshot]) -> BTreeMap<Square, usize> {
        let mut counts = BTreeMap::new();
        for node in nodes {
            *counts.entry(self.square(node)).or_default() += 1;
            if self.has_hidden_fault(node) {
                *counts.entry(FAULTY).or_default() += 1;
            }
        }
        counts
    }

    /// Returns whether a node has a fault that its state does not show.
    fn has_hidden_fault(&self, node: &NodeSnapshot) -> bool {
        node.life == ProcessState::Up && self.faulty.contains(&node.address)
    }
}

/// An availability zone's name and the indices of its nodes.
struct Group {
    name: String,
    nodes: Vec<usize>,
}

/// Draws the grid with its legend, and the protocol's diagram beside or beneath it.
pub(super) fn draw_with_diagram(own: Option<&Diagram>, area: Rect, frame: &mut Frame<'_>) {
    let (summary, nodes) = (frame.summary, frame.summary.moment.scene.nodes.len());
    let own = own.filter(|own| diagram::fits(own, nodes, area));
    let is_beside = |own: &&Diagram| area.width >= 76 && !matches!(own.body, Body::Marks(..));
    let beside =
        own.filter(is_beside).and_then(|it| Some((it, diagram::arrange(it, nodes, area)?)));
    let mut rows = RowAllocator { remaining: area };
    let put = |at: Rect, lines: &[String], style, frame: &mut Frame<'_>| {
        at.rows().zip(lines).for_each(|(at, line)| _ = frame.canvas.put(at.x, at.y, line, style));
    };
    let lines = |text: &str| wrapped(&frame.options.theme.tell(text), area.width.into());
    let key_at = rows.bottom(u16::from(area.height > 9));
    if !frame.options.asks {
        let counts = Squares::of(summary).counts(&summary.moment.scene.nodes);
        let item = |(it, count): (&Square, &usize)| {
            vec![
                (it.ink(), it.glyph.to_string()),
                (StyleRole::Muted, format!(" {count} {}", it.means)),
            ]
        };
        let measure = |item: &Spans| (3, spans::width(item));
        let legend = wrap_pieces(counts.iter().map(item), measure, area.width.into(), (0, 0));
        // A narrow legend has two rows even if it needs one, so that the grid stays in place.
        let at = rows.bottom(if area.width < 76 { 2 } else { legend.len() as u16 });
        for (at, items) in at.rows().zip(legend) {
            frame.canvas.line(at, &items.join(&(StyleRole::Muted, "   ".to_owned())));
        }
    }
    match (own, beside) {
        (_, Some((own, (grid, panel)))) => {
            let above = Rect { height: rows.remaining.height, ..area };
            rows.remaining = grid.intersection(above);
            diagram::draw(own, false, panel.intersection(above), frame);
        }
        (Some(own), _) if matches!(own.body, Body::Table(_)) => {
            diagram::draw(own, true, rows.remaining, frame);
            return;
        }
        (Some(own), _) => {
            let [title, caption, rule] = [&own.title, &own.caption, &own.rule].map(|it| lines(it));
            put(rows.top(1), &title, StyleRole::Title, frame);
            if rows.remaining.height > 20 {
                put(rows.bottom(rule.len() as u16), &rule, StyleRole::Muted, frame);
            }
            put(rows.bottom(caption.len().max(1) as u16), &caption, StyleRole::Text, frame);
        }
        (None, _) => {}
    }
    let places = draw(rows.remaining, frame);
    let pair = own.and_then(|own| if let Body::Marks(_, pair) = own.body { pair } else { None });
    let mut key = grid_traffic::draw(places, pair, rows.remaining, frame);
    key.notes.extend(fences::note(summary.moment).filter(|_| nodes <= grid_traffic::NODES_MAX));
    key.has_clients = true;
    key.draw(key_at, frame);
}

/// Draws each node as one glyph, inside a frame for its zone. Returns the place of each.
fn draw(area: Rect, frame: &mut Frame<'_>) -> Vec<Rect> {
    let (summary, target) = (frame.summary, frame.target);
    let scene = summary.moment.scene;
    let mut places = vec![Rect::default(); scene.nodes.len()];
    let mut zones: SmallMap<String, Vec<usize>> = SmallMap::new();
    for node in 0..scene.nodes.len() {
        let place = scene.places.get(node);
        let zone = place.map_or_else(String::new, |place| place.name(crate::sim::Domain::Zone));
        zones.entry(zone).or_default().push(node);
    }
    let groups: Vec<Group> = zones.into_iter().map(|(name, nodes)| Group { name, nodes }).collect();
    let squares = Squares::of(summary);
    let ((wide, high), frames) = lay_out(&groups, area);
    let is_walled = wide > 1 && scene.nodes.len() * scene.links.len() <= WALL_STEPS_MAX;
    let partition = if is_walled { Partition::of(summary.moment) } else { Partition::default() };
    let largest = groups.iter().map(|group| group.nodes.len()).max().unwrap_or(0);
    let failed = fences::failed_domains(summary.moment);
    for (group, zone) in groups.iter().zip(frames) {
        let has_failed = failed.iter().any(|(_, members)| {
            group.nodes.iter().all(|node| members.contains(&scene.nodes[*node].address))
        });
        let inks = [StyleRole::Border, StyleRole::Title];
        let [border, name] = if has_failed { [StyleRole::Active; 2] } else { inks };
        frame.canvas.draw_box(zone, BorderStyle::Round, border);
        if !group.name.is_empty() {
            frame.canvas.put(zone.x + 2, zone.y, &format!(" zone {} ", group.name), name);
        }
        let per_row = nodes_per_row(zone.width, wide);
        let rows = (largest as u16).div_ceil(per_row);
        let used = (per_row.min(group.nodes.len() as u16) - 1) * wide + wide.min(NAMED_FROM - 1);
        let left = zone.x + zone.width.saturating_sub(used).div_ceil(2).max(2);
        let top = zone.y + (zone.height.saturating_sub((rows - 1) * high + 1) / 2).max(1);
        for (place, node) in (0..).zip(&group.nodes) {
            let (row, column) = (place / per_row, place % per_row);
            let at = Rect::new(left + column * wide, top + row * high, wide.min(NAMED_FROM), 1);
            if at.y + 1 >= zone.bottom() {
                break;
            }
            let (canvas, state) = (&mut frame.canvas, &scene.nodes[*node]);
            let square = squares.square(state);
            let is_target = target == Some(state.address);
            let style = if is_target { StyleRole::Selection } else { square.ink() };
            let mut x = canvas.glyph(at.x, at.y, square.glyph, style);
            if wide >= NAMED_FROM {
                let style = if is_target { StyleRole::Selection } else { StyleRole::Muted };
                x = canvas.put(x, at.y, &state.address.to_string(), style);
            }
            let is_enclosed = partition.encloses(state.address);
            if is_enclosed {
                for x in [at.x - 1, at.right() - 1] {
                    canvas.glyph(x, at.y, '┃', StyleRole::Active);
                }
            }
            if squares.has_hidden_fault(state) && (wide > 2 || !is_enclosed) {
                x = canvas.glyph(x.min(at.right() - 1), at.y, FAULTY.glyph, FAULTY.ink());
            }
            places[*node] = Rect { width: x - at.x, ..at };
            frame.add_hit(at.intersection(area), state.address);
        }
    }
    places
}

/// Returns how many cells fit side by side in a frame. The last needs no gap after it.
fn nodes_per_row(frame: u16, cell: u16) -> u16 {
    ((frame.saturating_sub(4) + cell.saturating_sub(NAMED_FROM - 1)) / cell).max(1)
}

/// Finds the largest cell size at which all nodes fit, or else the smallest. Returns it with each
/// zone's frame. Zones stand side by side if they can, so that messages go in every direction.
fn lay_out(groups: &[Group], area: Rect) -> ((u16, u16), Vec<Rect>) {
    let most = (groups.len() as u16).clamp(1, 4);
    let spacious = SIZES.into_iter().filter(|(_, pitch)| *pitch > 1).map(|size| (size, most));
    let others = SIZES.into_iter().flat_map(|size| (1..=most).map(move |columns| (size, columns)));
    let mut last = ((1, 1), Vec::new());
    for ((wide, pitch), columns) in spacious.chain(others) {
        let width = ((area.width + 1) / columns).saturating_sub(1);
        if width < 8 {
            continue;
        }
        let high = |group: &Group| {
            let rows = (group.nodes.len() as u16).div_ceil(nodes_per_row(width, wide));
            rows.saturating_sub(1) * pitch + if pitch > 2 { 5 } else { 3 }
        };
        let (mut frames, mut y) = (Vec::new(), area.y);
        for row in groups.chunks(usize::from(columns)) {
            let height = row.iter().map(high).max().unwrap_or(2);
            for place in 0..row.len() as u16 {
                frames.push(Rect { x: area.x + place * (width + 1), y, width, height });
            }
            y += height;
        }
        let down = area.bottom().saturating_sub(y) / 2;
        let centred = frames.into_iter().map(|frame| Rect { y: frame.y + down, ..frame });
        last = ((wide, pitch), centred.map(|frame| frame.intersection(area)).collect());
        if y <= area.bottom() {
            break;
        }
    }
    last
}
