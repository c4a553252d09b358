//! Reads a run into a `stage`, and arranges the protocol's own diagram beside it.
//!
//! `staging` puts it together: `seating` chooses the sizes, `node_box` and `outsiders` fill in the
//! cards, `packets` the messages, and `fences` the walls. A larger cluster is a `dense_grid`.
//! While the headline tells a violation, `cited` puts the requests and values that it names on the cards.

mod cited;
pub mod dense_grid;
pub(crate) mod diagram;
mod fences;
mod grid_traffic;
mod key_row;
pub(in crate::tui) mod manual;
pub mod node_box;
mod outsiders;
mod packets;
mod partition;
pub(crate) mod playback;
mod seating;
mod staging;
mod steps;
#[cfg(test)]
mod tests;

pub(super) use diagram::min_height as min_diagram_height;
use key_row::KeyRow;
pub(super) use partition::Partition;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::RowAllocator;
use super::summary::RunSummary;
#[doc(hidden)]
pub use crate::compat::modules::tui_overview_cluster::*;

use crate::sim::Address;
use crate::tui::views::view_inputs::{Hit, Pane, RunView, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::stage::Stage;

/// The largest cluster whose nodes are cards.
const CARDS_MAX: usize = 9;
/// The height from which a row beneath the picture explains it.
const KEY_ROW_FROM: u16 = 9;
/// The width from which a protocol without a diagram of its own shows its logs.
const LOGS_FROM: u16 = 150;

/// Returns the least height of the picture: one row per node, or a few rows of a grid.
pub(super) fn min_height(nodes: usize) -> u16 {
    if nodes <= CARDS_MAX { nodes as u16 } else { 6 }
}

/// Returns whether the run is a cluster whose nodes are cards.
pub(super) fn has_cards(run: &RunView<'_>) -> bool {
    !super::is_service_graph(run) && run.scene.nodes.len() <= CARDS_MAX
}

/// What the parts of the cluster's picture draw with.
struct Frame<'a> {
    summary: &'a RunSummary<'a>,
    options: &'a ViewOptions<'a>,
    target: Option<Address>,
    /// Set if the clock is stopped, and the user chooses among the messages.
    choice: Option<manual::Choice>,
    nodes: node_box::Nodes<'a>,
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
        let nodes = node_box::Nodes::new(summary, options, target);
        let canvas = Canvas { buf, theme: options.theme, area };
        Frame { summary, options, target, choice: None, nodes, canvas, hits }
    }

    /// Returns whether messages are drawn as whole arrows, and not in motion.
    const fn is_still(&self) -> bool {
        !self.options.pace.running || self.options.reduced_motion
    }

    fn add_hit(&mut self, area: Rect, who: Address) {
        let pane = if who.is_node() { Pane::Grid } else { Pane::Clients };
        self.hits.push(Hit { area, pane, target: Selection::Member(who) });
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
    let (run, area) = (summary.moment, area.intersection(buf.area));
    let frame = &mut Frame::new(summary, options, target, (area, buf), hits);
    let has_logs = summary.diagram.is_none() && area.width >= LOGS_FROM;
    let logs = has_logs.then(|| run.session.log_diagram(run.scene)).flatten();
    // The diagram could give away the answer to an open question.
    let own = summary.diagram.as_ref().or(logs.as_ref()).filter(|_| !options.asks);
    if !has_cards(run) {
        return dense_grid::draw_with_diagram(own, area, frame);
    }
    let mut rows = RowAllocator { remaining: area };
    let key_at = rows.bottom(u16::from(area.height >= KEY_ROW_FROM));
    let nodes = run.scene.nodes.len();
    let mut key = KeyRow::default();
    match own.map(|own| (own, diagram::arrange(own, nodes, rows.remaining))) {
        Some((own, Some((ring, panel)))) => {
            key = staging::draw(ring, frame);
            let rest = diagram::draw(own, false, panel, frame);
            key.draw_text(rest, frame);
        }
        // The table and the roles come first.
        Some((own, None)) if diagram::fits(own, nodes, area) => {
            let has_key = diagram::fits(own, nodes, rows.remaining);
            diagram::draw(own, true, if has_key { rows.remaining } else { area }, frame);
            key.notes.extend(fences::note(run).filter(|_| has_key));
        }
        _ => key = staging::draw(rows.remaining, frame),
    }
    key.draw(key_at, frame);
}

/// Draws only the nodes' roles and the messages between them.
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
    let nodes = &frame.summary.moment.scene.nodes;
    let cards = nodes.iter().map(|node| frame.nodes.row(node)).collect();
    let drawing = Stage { cards, ..Stage::default() }.draw_list(area, &mut frame.canvas);
    for (node, places) in nodes.iter().zip(drawing.cards) {
        frame.add_hit(places.frame, node.address);
    }
}
