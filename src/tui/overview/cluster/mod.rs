//! The live diagram of the cluster: its nodes and the messages between them.
//!
//! `layout` positions the nodes, `node_box` draws one, `select_messages` selects the messages to
//! show and `message_lines` draws them. `dense_grid` draws clusters that are too large for boxes,
//! `partition_diagram` draws a partitioned cluster, and `diagram` the protocol's own state.

pub mod dense_grid;
pub(crate) mod diagram;
mod layout;
mod message_lines;
pub mod node_box;
pub(crate) mod partition_diagram;
mod select_messages;
mod wall;

pub(super) use diagram::min_height as min_diagram_height;
use layout::{BOX_WIDTH, BOXES_MAX, ClusterLayout};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::summary::RunSummary;
use super::{Controls, RowAllocator};
#[doc(hidden)]
pub use crate::compat::modules::tui_overview_cluster::*;
use crate::faults::FaultSpec;
use crate::lab::session::diagram::Body;
use crate::lab::session::diagram::Diagram;
use crate::sim::Address;
use crate::tui::views::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use crate::tui::widgets::canvas::{BorderStyle, Canvas};
use crate::tui::widgets::paragraphs::wrapped;
use crate::tui::widgets::theme::StyleRole;

/// The width below which the lab shows only the essentials.
const TERSE_BELOW: u16 = 80;
/// The width from which the lab has room for everything that a lesson shows.
const FULL_FROM: u16 = 130;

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
    /// Whether to leave out the protocol's rule and the frames of the zones.
    is_quiet: bool,
    /// Whether a chart elsewhere shows the messages and the crashes.
    has_chart: bool,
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
        Frame { summary, options, target, is_quiet: false, has_chart: false, painter, canvas, hits }
    }

    fn is_terse(&self) -> bool {
        self.is_quiet && self.canvas.area.width < TERSE_BELOW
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
    draw_picture(area, &mut Frame::new(summary, options, target, (area, buf), hits));
}

/// Draws the cluster as the overview's main picture, with a legend if its nodes are single glyphs.
pub(super) fn draw_alone(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    controls: &Controls<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let mut rows = RowAllocator { remaining: area };
    let own = own_diagram(summary, options, area);
    let is_listed =
        own.is_some_and(|it| has_list(summary.moment) || matches!(it.body, Body::Table(_)));
    if !is_listed && !has_boxes(summary, area) && !options.asks {
        draw_legend(
            summary,
            options,
            rows.bottom(if area.width < TERSE_BELOW { 2 } else { 1 }),
            buf,
        );
    }
    let mut frame = Frame::new(summary, options, controls.target_node(), (area, buf), hits);
    frame.is_quiet = controls.card.is_none() && area.width < FULL_FROM;
    frame.painter.shows_terms = controls.card.is_none();
    match own {
        Some(own) => diagram::draw(own, rows.remaining, &mut frame),
        None => draw_picture(rows.remaining, &mut frame),
    }
}

fn draw_picture(area: Rect, frame: &mut Frame<'_>) {
    let (summary, options) = (frame.summary, frame.options);
    let run = summary.moment;
    let has_room = area.width >= diagram::LOGS_MIN && summary.diagram.is_none() && !options.asks;
    let logs = has_room.then(|| run.session.log_diagram(run.scene)).flatten();
    let logs = logs.as_ref().filter(|it| diagram::fits(it, run.scene.nodes.len(), area));
    match (own_diagram(summary, options, area), logs) {
        (Some(own), _) => diagram::draw(own, area, frame),
        (None, Some(logs)) => diagram::draw_with_nodes(logs, true, area, frame),
        (None, None) => draw_nodes(area, frame),
    }
}

/// Draws the nodes as boxes with the messages between them, or as a grid if they are too many.
fn draw_nodes(area: Rect, frame: &mut Frame<'_>) {
    let mut specs = frame.summary.moment.faults.iter().map(|(fault, _)| fault.spec.inner());
    let names_zones =
        !frame.is_terse() || specs.any(|it| matches!(it, FaultSpec::Correlated { .. }));
    let Frame { summary, options, target, painter, canvas, hits, is_quiet, .. } = frame;
    let scene = summary.moment.scene;
    let mut canvas = Canvas { buf: canvas.buf, theme: options.theme, area };
    let Some(plan) =
        ClusterLayout::fit_with_frames(&scene.places, scene.nodes.len(), area, !*is_quiet)
    else {
        return dense_grid::draw(summary, *target, area, &mut canvas, hits);
    };
    for zone in &plan.zones {
        canvas.draw_box(zone.area, BorderStyle::Round, StyleRole::Border);
        let label = Rect::new(zone.area.x + 2, zone.area.y, zone.area.width - 4, 1);
        canvas.line(label, &[(StyleRole::Title, format!(" {} ", zone.name))]);
    }
    for (node, at) in scene.nodes.iter().zip(&plan.boxes) {
        let place =
            scene.places.get(node.address.index()).filter(|_| plan.zones.is_empty() && names_zones);
        painter.draw(node, &place.map_or_else(String::new, layout::zone), *at, &mut canvas);
        hits.push(Hit { area: *at, pane: Pane::Grid, target: Selection::Member(node.address) });
    }
    let leader = summary.rightful().map(|leader| leader.address);
    let messages =
        select_messages::visible_messages(summary.moment.session, scene, options.glow, leader);
    let partition = partition_diagram::Partition::detect_among_few(summary.moment);
    let wall = partition.map(|it| wall::draw(&it, &plan, &mut canvas)).unwrap_or_default();
    message_lines::draw(&plan, &messages, &wall, &mut canvas);
}

/// Draws the protocol's table, or else the logs, or else the nodes' roles.
pub(in crate::tui) fn draw_state(
    summary: &RunSummary<'_>,
    options: &ViewOptions<'_>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    let run = summary.moment;
    let logs = || {
        Some(Diagram {
            caption: "Each entry shows its term; ■ is committed.".to_owned(),
            ..run.session.log_diagram(run.scene)?
        })
    };
    let own = summary
        .diagram
        .clone()
        .or_else(logs)
        .filter(|it| diagram::fits(it, run.scene.nodes.len(), area));
    let mut frame = Frame::new(summary, options, None, (area, buf), hits);
    (frame.is_quiet, frame.has_chart) = (true, true);
    match own {
        Some(own) => diagram::draw(&own, area, &mut frame),
        None if run.scene.nodes.len() <= area.height.into() => list_nodes(area, false, &mut frame),
        None => {}
    }
}
