//! Draws a cluster: its nodes, their messages, and beside them the protocol's `Diagram` of its own
//! state, such as a table of each node's votes.
//!
//! A small cluster is a ring of *cards*, one box for each node, with messages travelling between
//! them. `staging` assembles that picture from these parts:
//!
//! - `seating` chooses the sizes of the cards.
//! - `node_box` fills in the nodes' cards, and `outsiders` those of the clients and the monitor.
//! - `cited` adds the requests and values that are the evidence for a violation.
//! - `packets` chooses the messages.
//! - `fences` puts walls around the sides of a partition.
//!
//! A larger cluster is drawn by `dense_grid`. Beneath either is a `key_row` that explains the
//! picture. All submodules draw through one `Frame`.

mod cited;
mod dense_grid;
pub(crate) mod diagram;
mod fences;
mod grid_traffic;
mod key_row;
pub(in crate::tui) mod manual;
mod node_box;
mod outsiders;
mod packets;
mod partition;
pub(crate) mod playback;
mod seating;
mod staging;
mod steps;
#[cfg(test)]
mod tests;
mod zone_layout;

use diagram::Mode;
pub(super) use diagram::min_height as min_diagram_height;
use faultlab_lab::{Fault, FaultStatus, Session};
use faultlab_protocols::protocols::common::diagram::Diagram;
use faultlab_sim::{Address, Instant, WorldSnapshot};
use key_row::KeyRow;
use node_box::NodeCards;
pub(super) use partition::Partition;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::RowAllocator;
use super::summary::RunSummary;
use crate::tui::views::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::stage::Stage;
use crate::tui::widgets::theme::StyleRole;

/// The largest cluster whose nodes are drawn as cards.
const CARDS_MAX: usize = 9;
const GRID_MIN_HEIGHT: u16 = 6;
/// The least height at which the cards have a key row beneath them.
const KEY_ROW_MIN_HEIGHT: u16 = 9;
/// The least width at which a protocol without a diagram shows the nodes' logs instead.
const LOGS_MIN_WIDTH: u16 = 150;

/// Maps a node, client or monitor to the index of its card, if it has one.
type CardOf<'a> = &'a dyn Fn(Address) -> Option<usize>;

/// Returns the least height of the picture: one row per node, or a few rows of a grid.
pub(super) fn min_height(nodes: usize) -> u16 {
    if nodes <= CARDS_MAX { nodes as u16 } else { GRID_MIN_HEIGHT }
}

/// Returns whether the run is a cluster whose nodes are drawn as cards.
pub(super) fn has_cards(run: &RunView<'_>) -> bool {
    !super::is_service_graph(run) && run.snapshot.nodes.len() <= CARDS_MAX
}

/// The inputs and outputs for drawing the cluster once.
struct Frame<'a> {
    summary: &'a RunSummary<'a>,
    options: &'a ViewOptions<'a>,
    /// The target of the user's next fault.
    target: Option<Address>,
    /// Set in manual mode, in which the user chooses the next message to deliver.
    choice: Option<manual::Choice>,
    node_cards: NodeCards<'a>,
    canvas: Canvas<'a>,
    /// The clickable regions drawn so far.
    hits: &'a mut Vec<Hit>,
}

impl<'a> Frame<'a> {
    fn new(
        summary: &'a RunSummary<'a>,
        options: &'a ViewOptions<'a>,
        target: Option<Address>,
        (area, buf): (Rect, &'a mut Buffer),
        hits: &'a mut Vec<Hit>,
    ) -> Frame<'a> {
        let node_cards = NodeCards::new(summary, options, target);
        let canvas = Canvas { buf, theme: options.theme, area };
        Frame { summary, options, target, choice: None, node_cards, canvas, hits }
    }

    const fn run(&self) -> &'a RunView<'a> {
        self.summary.view
    }

    const fn session(&self) -> &'a Session {
        self.run().session
    }

    const fn scene(&self) -> &'a WorldSnapshot {
        self.run().snapshot
    }

    const fn now(&self) -> Instant {
        self.scene().now
    }

    /// Returns whether a lesson or talk is asking a question, whose answer must stay hidden.
    const fn is_question_open(&self) -> bool {
        self.options.has_open_question
    }

    /// Returns whether messages are drawn as whole arrows, and not in motion.
    const fn is_still(&self) -> bool {
        !self.options.playback.running || self.options.reduced_motion
    }

    /// Makes a click in `area` select a node, client or monitor.
    fn add_hit(&mut self, area: Rect, member: Address) {
        let pane = if member.is_node() { Pane::Grid } else { Pane::Clients };
        self.hits.push(Hit { area, pane, target: Selection::Member(member) });
    }

    /// Writes one line in each row of `area`.
    fn put_lines(&mut self, area: Rect, lines: &[String], style: StyleRole) {
        for (row, line) in area.rows().zip(lines) {
            self.canvas.put(row.x, row.y, line, style);
        }
    }
}

/// Draws the cluster and its messages, with the protocol's diagram and a row that explains them.
pub(super) fn draw(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    target: Option<Address>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let area = area.intersection(buf.area);
    let frame = &mut Frame::new(summary, options, target, (area, buf), hits);

    let shows_logs = summary.diagram.is_none() && area.width >= LOGS_MIN_WIDTH;
    let logs = if shows_logs { frame.session().log_diagram(frame.scene()) } else { None };
    // The diagram could give away the answer to an open question.
    let diagram =
        if frame.is_question_open() { None } else { summary.diagram.as_ref().or(logs.as_ref()) };
    draw_cards_or_grid(diagram, area, frame);
}

/// Draws a large cluster as a grid. For a small one, draws the first of these that fits: the cards
/// and the diagram, only the diagram, or only the cards.
fn draw_cards_or_grid(diagram: Option<&Diagram>, area: Rect, frame: &mut Frame<'_>) {
    if !has_cards(frame.run()) {
        dense_grid::draw_with_diagram(diagram, area, frame);
        return;
    }
    let node_count = frame.scene().nodes.len();
    let mut rows = RowAllocator { remaining: area };
    let key_area = rows.bottom(u16::from(area.height >= KEY_ROW_MIN_HEIGHT));
    let above_key = rows.remaining;

    if let Some(diagram) = diagram
        && let Some(split) = diagram::arrange(diagram, node_count, above_key)
    {
        let mut key = staging::draw(split.cluster, frame);
        let beneath_diagram = diagram::draw(diagram, Mode::WithCluster, split.diagram, frame);
        key.draw_text_in(beneath_diagram, frame);
        key.draw(key_area, frame);
    } else if let Some(diagram) = diagram
        && diagram::fits(diagram, node_count, area)
    {
        // There is no room for both. The diagram takes priority, and shows the nodes' roles too.
        let mut key = KeyRow::default();
        if diagram::fits(diagram, node_count, above_key) {
            diagram::draw(diagram, Mode::Standalone, above_key, frame);
            key.notes.extend(fences::note(frame.run()));
        } else {
            // The diagram needs the key row's space too, so the key stays empty.
            diagram::draw(diagram, Mode::Standalone, area, frame);
        }
        key.draw(key_area, frame);
    } else {
        let key = staging::draw(above_key, frame);
        key.draw(key_area, frame);
    }
}

/// Draws only the nodes' roles and the messages between them, for the home screen.
pub(in crate::tui) fn draw_roles(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let hits = &mut Vec::new();
    staging::draw_roles(area, &mut Frame::new(summary, options, None, (area, buf), hits));
}

/// Draws one row for each node.
fn draw_list(area: Rect, frame: &mut Frame<'_>) {
    let nodes = &frame.scene().nodes;
    let cards = nodes.iter().map(|node| frame.node_cards.row(node)).collect();
    let drawing = Stage { cards, ..Stage::default() }.draw_list(area, &mut frame.canvas);
    for (node, places) in nodes.iter().zip(drawing.cards) {
        frame.add_hit(places.frame, node.address);
    }
}

/// Lists the faults that have not been healed, oldest first.
fn unhealed_faults<'a>(run: &RunView<'a>) -> impl DoubleEndedIterator<Item = &'a Fault> + use<'a> {
    run.faults.iter().filter(|(_, status)| *status != FaultStatus::Healed).map(|(fault, _)| fault)
}

fn clients(scene: &WorldSnapshot) -> impl ExactSizeIterator<Item = Address> + use<> {
    (1..=scene.clients).map(Address::Client)
}
