//! The live diagram of the cluster: its nodes and the messages between them.
//!
//! `layout` positions the nodes, `node_box` draws one, `select_messages` selects the messages to
//! show and `message_lines` draws them. `dense_grid` draws clusters that are too large for boxes,
//! `partition_diagram` draws a partitioned cluster, and `diagram` the protocol's own state.

pub mod dense_grid;
mod diagram;
mod layout;
mod message_lines;
pub mod node_box;
pub(crate) mod partition_diagram;
mod select_messages;

pub(super) use diagram::min_height as min_diagram_height;
use layout::{BOX_WIDTH, BOXES_MAX, ClusterLayout};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::summary::RunSummary;
#[doc(hidden)]
pub use crate::compat::modules::tui_overview_cluster::*;
use crate::lab::session::diagram::Diagram;
use crate::sim::Address;
use crate::tui::views::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use crate::tui::widgets::canvas::{BorderStyle, Canvas};
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// Returns the minimum height of the cluster view: one row per node, or a few rows of squares.
pub(super) fn min_height(nodes: usize) -> u16 {
    if nodes <= BOXES_MAX { nodes as u16 } else { 6 }
}

/// Returns whether the run is a cluster (not a service graph) with few enough nodes to list one per
/// row.
pub(super) fn has_list(run: &RunView<'_>) -> bool {
    !super::is_service_graph(run) && run.scene.nodes.len() <= BOXES_MAX
}

/// Returns whether node boxes would be too small in `area`, so that a list with one row per node
/// would show more detail.
pub(super) fn needs_list(run: &RunView<'_>, area: Rect) -> bool {
    let plan = ClusterLayout::fit(&run.scene.places, run.scene.nodes.len(), area);
    !plan.is_some_and(|plan| plan.boxes[0].width >= BOX_WIDTH.1 && plan.boxes[0].height > 3)
}

/// Draws the legend for a large cluster, in which each node is shown as one square.
pub(super) fn draw_legend(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
) {
    let counts = dense_grid::Squares::of(summary).counts(&summary.moment.scene.nodes);
    let items =
        counts.iter().map(|(square, count)| format!("{} {count} {}", square.glyph, square.means));
    let lines = wrapped(&items.collect::<Vec<_>>().join(", "), area.width.into());
    let mut canvas = Canvas { buf, theme: options.theme, area };
    area.rows()
        .zip(lines)
        .for_each(|(at, line)| _ = canvas.put(at.x, at.y, &line, StyleRole::Muted));
}

/// What the parts of the cluster's picture draw with.
struct Frame<'a> {
    summary: &'a RunSummary<'a>,
    options: &'a ViewOptions<'a>,
    target: Option<Address>,
    painter: node_box::Painter<'a>,
    canvas: Canvas<'a>,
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
        let painter = node_box::Painter::new(summary, options, target);
        let canvas = Canvas { buf, theme: options.theme, area };
        Frame { summary, options, target, painter, canvas, hits }
    }
}

/// Returns the protocol's diagram if it fits. An open question hides it, as it could give away the
/// answer.
fn own_diagram<'a>(
    summary: &'a RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
) -> Option<&'a Diagram> {
    let nodes = summary.moment.scene.nodes.len();
    summary.diagram.as_ref().filter(|it| !options.asks && diagram::fits(it, nodes, area))
}

/// Draws one row per node: those of the protocol's diagram, if it has one that fits.
pub(super) fn draw_list(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    target: Option<Address>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut frame = Frame::new(summary, options, target, (area, buf), hits);
    match own_diagram(summary, options, area) {
        Some(own) => diagram::draw(own, area, &mut frame),
        None => list_nodes(area, true, &mut frame),
    }
}

fn list_nodes(area: Rect, has_zones: bool, frame: &mut Frame<'_>) {
    let scene = frame.summary.moment.scene;
    for (at, (index, node)) in area.rows().zip(scene.nodes.iter().enumerate()) {
        let zone = scene.places.get(index).filter(|_| has_zones).map(layout::zone);
        let mut row = frame.painter.row(node, &zone.unwrap_or_default(), at.width.into(), true);
        if !has_zones {
            // A narrow list has no room for a fault's name, so mark the fault.
            let (style, role) = frame.painter.role_word(node, at.width.into());
            row = [frame.painter.label(node, 4), vec![(style, role)]].concat();
        }
        frame.canvas.line(at, &row);
        frame.hits.push(Hit {
            area: at,
            pane: Pane::Grid,
            target: Selection::Member(node.address),
        });
    }
}

/// Returns whether `area` is large enough to draw each node as a box instead of a single glyph.
pub(super) fn has_boxes(summary: &RunSummary<'_>, area: Rect) -> bool {
    let scene = summary.moment.scene;
    ClusterLayout::fit(&scene.places, scene.nodes.len(), area).is_some()
}

pub(super) fn draw(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    target: Option<Address>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let run = summary.moment;
    let has_room = area.width >= diagram::LOGS_MIN && summary.diagram.is_none() && !options.asks;
    let logs = has_room.then(|| run.session.log_diagram(run.scene)).flatten();
    let logs = logs.as_ref().filter(|it| diagram::fits(it, run.scene.nodes.len(), area));
    let mut frame = Frame::new(summary, options, target, (area, buf), hits);
    match own_diagram(summary, options, area).or(logs) {
        Some(own) => diagram::draw(own, area, &mut frame),
        None => draw_nodes(area, &mut frame),
    }
}

/// Draws the nodes as boxes with the messages between them, or as a grid if they are too many.
fn draw_nodes(area: Rect, frame: &mut Frame<'_>) {
    let Frame { summary, options, target, painter, canvas, hits } = frame;
    let scene = summary.moment.scene;
    let mut canvas = Canvas { buf: canvas.buf, theme: options.theme, area };
    let Some(plan) = ClusterLayout::fit(&scene.places, scene.nodes.len(), area) else {
        return dense_grid::draw(summary, *target, area, &mut canvas, hits);
    };
    for zone in &plan.zones {
        canvas.draw_box(zone.area, BorderStyle::Round, StyleRole::Border);
        let label = Rect::new(zone.area.x + 2, zone.area.y, zone.area.width - 4, 1);
        canvas.line(label, &[(StyleRole::Title, format!(" {} ", zone.name))]);
    }
    for (node, at) in scene.nodes.iter().zip(&plan.boxes) {
        let place = scene.places.get(node.address.index()).filter(|_| plan.zones.is_empty());
        painter.draw(node, &place.map_or_else(String::new, layout::zone), *at, &mut canvas);
        hits.push(Hit { area: *at, pane: Pane::Grid, target: Selection::Member(node.address) });
    }
    let leader = summary.rightful().map(|leader| leader.address);
    let messages =
        select_messages::visible_messages(summary.moment.session, scene, options.glow, leader);
    message_lines::draw(&plan, &messages, &mut canvas);
    if let Some(partition) = partition_diagram::Partition::detect_among_few(summary.moment) {
        partition.draw_fences(&plan, &mut canvas);
    }
}
