//! The live service graph: services from traffic sources to storage, and the calls between them.
//!
//! `service_and_edge_health` reads the state of the services and edges, and `select_subgraph`
//! chooses which of them fit. `assign_columns` and `layout` position them. `edge_glyphs`,
//! `edge_labels` and `service_box` draw them.
//!
//! A service's error rate and its health check status are always shown separately, because the user
//! needs to see when they disagree.

mod assign_columns;
mod edge_glyphs;
mod edge_labels;
mod layout;
mod select_subgraph;
mod service_and_edge_health;
mod service_box;

use edge_glyphs::Emphasis;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use select_subgraph::PlacedSubgraph;
use service_and_edge_health::GraphState;

use super::RowAllocator;
use super::summary::RunSummary;
use crate::lab::trace_queries::service_traffic::Flow;
use crate::lab::{Fault, FaultStatus, Session};
use crate::sim::Address;
use crate::tui::views::view_inputs::{Hit, Pane, Selection, ViewOptions};
use crate::tui::widgets::canvas::Canvas;
use crate::tui::widgets::theme::StyleRole;

/// Minimum graph height at which the bottom row is reserved for a list of failing or stalled calls
/// between services.
const EDGE_LIST_MIN_HEIGHT: u16 = 6;

/// Returns the instance to centre on when the whole graph does not fit. In order of preference,
/// this is the selected instance, the target of the newest fault, or the target of the next fault.
pub(crate) fn focused_instance(
    session: &Session,
    faults: &[(Fault, FaultStatus)],
    selection: Selection,
    target: Option<Address>,
) -> Option<Address> {
    if let Selection::Member(who) | Selection::Link(who, _) = selection {
        return Some(who);
    }
    let newest = faults.last().and_then(|(fault, _)| session.targets_of(fault.id));
    newest.and_then(|targets| targets.iter().copied().find(|who| who.is_node())).or(target)
}

/// Draws the whole service graph, or only the neighbourhood of one service if it does not fit.
pub(super) fn draw(
    summary: &RunSummary<'_>,
    flow: &Flow,
    options: &ViewOptions<'_>,
    target: Option<Address>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    if area.is_empty() {
        return;
    }
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let (graph_state, mut rows) =
        (GraphState::read(summary, flow), RowAllocator { remaining: area });
    if area.height >= EDGE_LIST_MIN_HEIGHT {
        edge_labels::draw_failing_edges(&graph_state, rows.bottom(1), &mut canvas);
    }
    let chosen = if let Selection::Member(who) = options.target { Some(who) } else { target };
    let selected = target.and(chosen).and_then(|who| flow.part(who));
    let view = PlacedSubgraph::whole(&graph_state, rows.remaining).or_else(|| {
        let focus =
            focused_instance(summary.moment.session, summary.moment.faults, options.target, target);
        let focus = flow.part(focus.unwrap_or(Address::Node(1)))?;
        let caption = rows.top(u16::from(rows.remaining.height > 1));
        let view = PlacedSubgraph::around(&graph_state, focus, rows.remaining)?;
        if !caption.is_empty() {
            canvas.put_first_fit(
                caption,
                &captions(&graph_state, focus, &view, target),
                StyleRole::Muted,
            );
        }
        Some(view)
    });
    let Some(mut view) = view else { return };
    for (node, index) in view.nodes.iter_mut().zip(&view.services) {
        node.is_selected = selected == Some(*index);
    }
    paint(&graph_state, &view, selected, &mut canvas);
    for (node, at) in view.nodes.iter().zip(&view.placement.nodes) {
        let instances = || node.service.instances.iter().map(|instance| instance.address);
        let who = instances().find(|who| Some(*who) == chosen).or(instances().next());
        let hit = |who| Hit { area: *at, pane: Pane::Grid, target: Selection::Member(who) };
        hits.extend(who.map(hit));
    }
}

/// Returns captions, longest first, that say how much of the graph is hidden when only part of it
/// fits.
fn captions(
    graph_state: &GraphState,
    focus: usize,
    view: &PlacedSubgraph<'_>,
    target: Option<Address>,
) -> Vec<String> {
    let (name, hidden) =
        (&graph_state.services[focus].name, graph_state.services.len() - view.nodes.len());
    let keys = if target.is_some() { " Arrow keys move." } else { "" };
    let (more, legend) = (format!("{hidden} more out of view."), "+N: edges not drawn.");
    let more = if hidden > 0 { more } else { "Only its own edges.".to_owned() };
    vec![
        format!("Around {name}. {more} {legend}{keys}"),
        format!("{more} {legend}{keys}"),
        format!("{more} {legend}"),
        format!("{hidden} hidden; +N: hidden edges"),
    ]
}

fn paint(
    graph_state: &GraphState,
    view: &PlacedSubgraph<'_>,
    selected: Option<usize>,
    canvas: &mut Canvas<'_>,
) {
    let routes = view.placement.routes.iter().map(|route| {
        let edge = &graph_state.edges[view.edges[route.edge]];
        let emphasis = match () {
            () if edge.is_degraded(&graph_state.services) => Emphasis::Failing,
            () if [Some(edge.caller), Some(edge.callee)].contains(&selected) => Emphasis::Selected,
            () => Emphasis::Normal,
        };
        (route, emphasis)
    });
    let glyphs = edge_glyphs::glyphs(routes.clone());
    let style = |emphasis: Emphasis| match emphasis {
        Emphasis::Normal => StyleRole::Muted,
        Emphasis::Selected => StyleRole::Accent,
        Emphasis::Failing => StyleRole::Failure,
    };
    for ((x, y), (glyph, emphasis)) in &glyphs {
        canvas.glyph(*x, *y, *glyph, style(*emphasis));
    }
    for (route, emphasis) in routes {
        let edge = &graph_state.edges[view.edges[route.edge]];
        edge_labels::draw_edge_label(edge, emphasis == Emphasis::Failing, route, canvas);
    }
    for (node, at) in view.nodes.iter().zip(&view.placement.nodes) {
        let end = node.draw(*at, canvas);
        // The text of a borderless service may end before its outgoing edge starts. Extend the
        // edge's line to the left to close that gap.
        if let Some(&(glyph @ ('─' | '━'), emphasis)) = glyphs.get(&(at.right(), at.y)) {
            (end + 1..at.right()).for_each(|x| _ = canvas.glyph(x, at.y, glyph, style(emphasis)));
        }
    }
}
