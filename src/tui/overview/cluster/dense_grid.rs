//! A large cluster: one glyph per node, at a fixed position inside its zone's box, and the messages
//! between them.
//!
//! `Squares` chooses each node's glyph, such as `●` for the leader, and `zone_layout` its position.
//! A protocol can supply the glyphs itself, as the marks of its `Diagram`. The diagram's texts then
//! go around the grid:
//!
//! ```text
//! the diagram's title
//! ╭─ zone a ─────────╮ ╭─ zone b ─────────╮
//! │ ●n1   ■n3   ■n5  │ │ ■n2   ╳n4   ■n6  │
//! ╰──────────────────╯ ╰──────────────────╯
//! the diagram's caption: what it shows now
//! the diagram's rule: why the protocol behaves that way
//! legend: the number of nodes with each glyph
//! key row: what the messages are
//! ```

use std::collections::{BTreeMap, BTreeSet};

use faultlab_protocols::oracles::Subject;
use faultlab_protocols::protocols::common::diagram::{Body, Diagram, Mark, Tone};
use faultlab_sim::{Address, NodeSnapshot, ProcessState, Role};
use ratatui::layout::Rect;

use super::diagram::{Mode, Split};
use super::partition::Partition;
use super::zone_layout::{Layout, NAMED_WIDTH, Zone, node_slots, zones};
use super::{Frame, diagram, fences, grid_traffic, unhealed_faults};
use crate::tui::overview::RowAllocator;
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::canvas::{BorderStyle, Canvas};
use crate::tui::widgets::event_glyphs::are_equals;
use crate::tui::widgets::paragraphs::{wrap_pieces, wrapped};
use crate::tui::widgets::spans::{self, Spans};
use crate::tui::widgets::theme::StyleRole;

/// The least width at which a diagram can be beside the grid.
const WIDE_MIN_WIDTH: u16 = 76;
const KEY_ROW_MIN_HEIGHT: u16 = 10;
/// The least height of a grid that has the protocol's rule beneath it.
const RULE_MIN_HEIGHT: u16 = 21;
const LEGEND_GAP: usize = 3;

/// A partitioned node is drawn between two *walls*, as in `┃■n3 ┃`. Finding the sides of a
/// partition takes up to nodes × links steps, so the walls are left out above this many.
const WALL_STEPS_MAX: usize = 50_000;

/// The glyph for a node state, with its legend text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Square {
    category: Category,
    pub glyph: char,
    /// The description of this node state in the legend, such as "crashed".
    pub legend: &'static str,
}

/// Determines a glyph's colour, and its order in the legend.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Category {
    Prominent,
    Good,
    Muted,
    Bad,
    Paused,
    Crashed,
    Faulty,
}

impl Square {
    const fn new(category: Category, glyph: char, legend: &'static str) -> Square {
        Square { category, glyph, legend }
    }

    /// Returns the theme style in which to draw the glyph.
    pub(crate) const fn style(self) -> StyleRole {
        match self.category {
            Category::Prominent => StyleRole::Title,
            Category::Good => StyleRole::Leader,
            Category::Muted => StyleRole::Muted,
            Category::Bad => StyleRole::Error,
            Category::Paused | Category::Crashed | Category::Faulty => StyleRole::Active,
        }
    }
}

/// The mark of a running node that has a fault. It follows the node's glyph if there is room.
const FAULTY: Square = Square::new(Category::Faulty, '!', "with a fault");

/// The cluster-wide state needed to choose each node's glyph, such as the leader and the newest
/// gossip update.
#[derive(Debug)]
pub(crate) struct Squares {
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
    pub(crate) fn of(summary: &RunSummary<'_>) -> Squares {
        let run = summary.view;
        // The running nodes that a failure detector wrongly suspects.
        let suspected = run.active_findings.iter().filter_map(|finding| match finding.subject {
            Subject::Pair(_, target) if finding.property == "false suspicion" => Some(target),
            _ => None,
        });
        let faulty =
            unhealed_faults(run).filter_map(|fault| run.session.targets_of(fault.id)).flatten();
        Squares {
            faulty: faulty.copied().collect(),
            marks: match summary.diagram.as_ref().map(|diagram| &diagram.body) {
                Some(Body::Marks(marks, _)) => marks.clone(),
                Some(Body::Curve(curve)) => curve.marks.clone(),
                _ => Vec::new(),
            },
            is_leaderless: are_equals(&run.snapshot.nodes),
            newest_version: summary.assessment.cluster.newest_update,
            leader: summary.leaders().first().map(|node| node.address),
            suspected: suspected.collect(),
        }
    }

    /// Chooses the glyph and legend text for a node's state. The first of these that applies
    /// decides: a crash or pause, the diagram's mark, the gossip update, a false suspicion, and the
    /// leader.
    pub(crate) fn square(&self, node: &NodeSnapshot) -> Square {
        match node.process_state {
            ProcessState::Down => return Square::new(Category::Crashed, '╳', "crashed"),
            ProcessState::Paused => return Square::new(Category::Paused, '‖', "paused"),
            ProcessState::Up => {}
        }
        if let Some(Some(Mark { tone, glyph, legend: means })) =
            self.marks.get(node.address.index())
        {
            let category = match tone {
                Tone::Plain => Category::Prominent,
                Tone::Good => Category::Good,
                Tone::Muted => Category::Muted,
                Tone::Bad => Category::Bad,
            };
            return Square::new(category, *glyph, means);
        }

        if let Some(newest_version) = self.newest_version {
            gossip_square(node, newest_version)
        } else if self.suspected.contains(&node.address) {
            Square::new(Category::Bad, '?', "up, thought down")
        } else if self.is_leaderless {
            Square::new(Category::Good, '■', "running")
        } else {
            self.leadership_square(node)
        }
    }

    fn leadership_square(&self, node: &NodeSnapshot) -> Square {
        let status = node.status;
        if Some(node.address) == self.leader {
            Square::new(Category::Prominent, '●', "leader")
        } else if status.role.is_leading() {
            Square::new(Category::Bad, '●', "stale leader")
        } else if status.leader.is_none() {
            Square::new(Category::Muted, '□', "without a leader")
        } else if status.leader == self.leader {
            Square::new(Category::Good, '■', "following it")
        } else {
            Square::new(Category::Bad, '□', "following another")
        }
    }

    /// Counts the nodes in each displayed state, for the legend.
    pub(crate) fn counts(&self, nodes: &[NodeSnapshot]) -> BTreeMap<Square, usize> {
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
        node.is_running() && self.faulty.contains(&node.address)
    }
}

fn gossip_square(node: &NodeSnapshot, newest_version: u64) -> Square {
    let status = node.status;
    // A gossip node reports its version as its epoch. Version 0 means that there is no update yet.
    if newest_version == 0 || status.epoch < newest_version {
        Square::new(Category::Muted, '□', "without the update")
    } else if status.role == Role::Spreader {
        Square::new(Category::Prominent, '●', "spreading it")
    } else {
        Square::new(Category::Good, '■', "with the update")
    }
}

/// Where the protocol's diagram goes.
enum DiagramPlace {
    /// The area is too small for it.
    Nowhere,
    /// The diagram is a mark for each node, which the grid itself shows. Holds the two nodes whose
    /// messages its caption describes, if any.
    OnGrid(Option<[Address; 2]>),
    NextToGrid(Split),
    /// There is no room for both, and a table takes priority.
    InsteadOfGrid,
    /// There is no room for both, and a curve is left out. Its title and caption stay.
    TextOnly,
}

impl DiagramPlace {
    fn choose(diagram: &Diagram, node_count: usize, area: Rect) -> DiagramPlace {
        if !diagram::fits(diagram, node_count, area) {
            return DiagramPlace::Nowhere;
        }
        if let Body::Marks(_, described_pair) = diagram.body {
            return DiagramPlace::OnGrid(described_pair);
        }
        if area.width >= WIDE_MIN_WIDTH
            && let Some(split) = diagram::arrange(diagram, node_count, area)
        {
            return DiagramPlace::NextToGrid(split);
        }
        if let Body::Table(_) = diagram.body {
            DiagramPlace::InsteadOfGrid
        } else {
            DiagramPlace::TextOnly
        }
    }
}

/// Draws the grid with its legend, and the protocol's diagram beside or beneath it.
pub(super) fn draw_with_diagram(diagram: Option<&Diagram>, area: Rect, frame: &mut Frame<'_>) {
    let node_count = frame.scene().nodes.len();
    let mut rows = RowAllocator { remaining: area };
    let key_area = rows.bottom(u16::from(area.height >= KEY_ROW_MIN_HEIGHT));
    // The legend's counts could reveal the answer to a lesson's question.
    if !frame.is_question_open() {
        draw_legend(&mut rows, frame);
    }

    // The two nodes whose exchange the diagram's caption describes.
    let mut pair = None;
    if let Some(diagram) = diagram {
        match DiagramPlace::choose(diagram, node_count, area) {
            DiagramPlace::Nowhere => {}
            DiagramPlace::OnGrid(described_pair) => {
                pair = described_pair;
                draw_diagram_text(diagram, &mut rows, frame);
            }
            DiagramPlace::NextToGrid(split) => {
                let diagram_area = split.diagram.intersection(rows.remaining);
                diagram::draw(diagram, Mode::WithCluster, diagram_area, frame);
                rows.remaining = split.cluster.intersection(rows.remaining);
            }
            DiagramPlace::InsteadOfGrid => {
                diagram::draw(diagram, Mode::Standalone, rows.remaining, frame);
                return;
            }
            DiagramPlace::TextOnly => draw_diagram_text(diagram, &mut rows, frame),
        }
    }

    let node_areas = draw_grid(rows.remaining, frame);
    let mut key = grid_traffic::draw(node_areas, pair, rows.remaining, frame);
    if node_count <= grid_traffic::NODES_MAX {
        key.notes.extend(fences::note(frame.run()));
    }
    key.lists_clients = true;
    key.draw(key_area, frame);
}

/// Takes rows from the bottom, and counts the nodes in each state there:
/// `● 1 leader   ╳ 2 crashed`.
fn draw_legend(rows: &mut RowAllocator, frame: &mut Frame<'_>) {
    let width = rows.remaining.width;
    let counts = Squares::of(frame.summary).counts(&frame.scene().nodes);
    let items = counts.iter().map(|(square, count)| {
        vec![
            (square.style(), square.glyph.to_string()),
            (StyleRole::Muted, format!(" {count} {}", square.legend)),
        ]
    });
    let measure = |item: &Spans| (LEGEND_GAP, spans::width(item));
    let lines = wrap_pieces(items, measure, width.into(), (0, 0));

    // A narrow legend has two rows even if it needs one, so that the grid stays in place.
    let height = if width < WIDE_MIN_WIDTH { 2 } else { lines.len() as u16 };
    for (row, items) in rows.bottom(height).rows().zip(lines) {
        frame.canvas.line(row, &items.join(&(StyleRole::Muted, " ".repeat(LEGEND_GAP))));
    }
}

/// Draws a diagram's title above the grid, and its caption and rule beneath it.
fn draw_diagram_text(diagram: &Diagram, rows: &mut RowAllocator, frame: &mut Frame<'_>) {
    let [title, caption, rule] = [&diagram.title, &diagram.caption, &diagram.rule].map(|text| {
        wrapped(&frame.options.theme.substitute_names(text.as_str()), rows.remaining.width.into())
    });
    frame.put_lines(rows.top(1), &title, StyleRole::Title);
    if rows.remaining.height >= RULE_MIN_HEIGHT {
        frame.put_lines(rows.bottom(rule.len() as u16), &rule, StyleRole::Muted);
    }
    frame.put_lines(rows.bottom(caption.len().max(1) as u16), &caption, StyleRole::Text);
}

/// Draws each node inside a box for its zone. Returns each node's area, which is empty if it is
/// hidden.
fn draw_grid(area: Rect, frame: &mut Frame<'_>) -> Vec<Rect> {
    let run = frame.run();
    let nodes = &run.snapshot.nodes;
    let zones = zones(run.snapshot);
    let Layout { cell, zone_boxes } = Layout::find(&zones, area);
    let largest_zone = zones.iter().map(|zone| zone.nodes.len()).max().unwrap_or(0);
    let failed_domains = fences::failed_domains(run);

    // A cell of one column has no room for walls.
    let shows_walls = cell.width > 1 && nodes.len() * run.snapshot.links.len() <= WALL_STEPS_MAX;
    let painter = NodePainter {
        squares: Squares::of(frame.summary),
        partition: if shows_walls { Partition::of(run) } else { Partition::default() },
        target: frame.target,
        cell_width: cell.width,
    };

    let mut node_areas = vec![Rect::default(); nodes.len()];
    for (zone, zone_box) in zones.iter().zip(zone_boxes) {
        let has_failed = failed_domains.iter().any(|domain| {
            zone.nodes.iter().all(|&index| domain.nodes.contains(&nodes[index].address))
        });
        draw_zone_box(zone, zone_box, has_failed, &mut frame.canvas);

        let slots = node_slots(zone_box, cell, zone.nodes.len() as u16, largest_zone as u16);
        for (&index, slot) in zone.nodes.iter().zip(slots) {
            node_areas[index] = painter.draw(&nodes[index], slot, &mut frame.canvas);
            frame.add_hit(slot.intersection(area), nodes[index].address);
        }
    }
    node_areas
}

fn draw_zone_box(zone: &Zone, zone_box: Rect, has_failed: bool, canvas: &mut Canvas<'_>) {
    let border_style = if has_failed { StyleRole::Active } else { StyleRole::Border };
    let name_style = if has_failed { StyleRole::Active } else { StyleRole::Title };
    canvas.draw_box(zone_box, BorderStyle::Round, border_style);
    if !zone.name.is_empty() {
        canvas.put(zone_box.x + 2, zone_box.y, &format!(" zone {} ", zone.name), name_style);
    }
}

struct NodePainter {
    squares: Squares,
    partition: Partition,
    /// The target of the user's next fault, which is highlighted.
    target: Option<Address>,
    cell_width: u16,
}

impl NodePainter {
    /// Draws a node's glyph and name, walls if it is partitioned, and a mark if it has a fault.
    /// Returns the area used.
    fn draw(&self, node: &NodeSnapshot, slot: Rect, canvas: &mut Canvas<'_>) -> Rect {
        let square = self.squares.square(node);
        let is_target = self.target == Some(node.address);
        let glyph_style = if is_target { StyleRole::Selection } else { square.style() };
        let mut end = canvas.glyph(slot.x, slot.y, square.glyph, glyph_style);
        if self.cell_width >= NAMED_WIDTH {
            let name_style = if is_target { StyleRole::Selection } else { StyleRole::Muted };
            end = canvas.put(end, slot.y, &node.address.to_string(), name_style);
        }

        let last_column = slot.right() - 1;
        let is_partitioned = self.partition.encloses(node.address);
        if is_partitioned {
            canvas.glyph(slot.x - 1, slot.y, '┃', StyleRole::Active);
            canvas.glyph(last_column, slot.y, '┃', StyleRole::Active);
        }

        // In a cell of two columns, the mark would overwrite the right wall.
        let has_room_for_mark = self.cell_width > 2 || !is_partitioned;
        if self.squares.has_hidden_fault(node) && has_room_for_mark {
            end = canvas.glyph(end.min(last_column), slot.y, FAULTY.glyph, FAULTY.style());
        }
        Rect { width: end - slot.x, ..slot }
    }
}
