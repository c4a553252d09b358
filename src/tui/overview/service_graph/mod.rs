//! The live service graph: services from traffic sources to storage, and the calls between them.
//!
//! `service_and_edge_health` reads the state of the services and edges, and `select_subgraph`
//! chooses which of them fit. `assign_columns` and `layout` position them, with the help of
//! `stacking` and `tracks`. `edge_glyphs`, `edge_labels` and `service_box` draw them.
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
mod stacking;
mod tracks;

use edge_glyphs::Emphasis;
use faultlab_lab::trace_queries::service_traffic::Flow;
use faultlab_lab::{Fault, FaultStatus, Session};
use faultlab_sim::Address;
use layout::Route;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use select_subgraph::PlacedSubgraph;
use service_and_edge_health::{Edge, GraphState};

use super::RowAllocator;
use super::summary::RunSummary;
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
    next_fault_target: Option<Address>,
) -> Option<Address> {
    if let Selection::Member(instance) | Selection::Link(instance, _) = selection {
        return Some(instance);
    }
    let newest_targets = faults.last().and_then(|(fault, _)| session.targets_of(fault.id));
    let faulty_instance =
        newest_targets.unwrap_or_default().iter().copied().find(|member| member.is_node());
    faulty_instance.or(next_fault_target)
}

/// Draws the whole service graph, or only the neighbourhood of one service if it does not fit.
/// Without a `next_fault_target`, no service is highlighted, not even a selected one.
pub(super) fn draw(
    summary: &RunSummary<'_>,
    flow: &Flow,
    options: &ViewOptions<'_>,
    next_fault_target: Option<Address>,
    area: Rect,
    buf: &mut Buffer,
    hits: &mut Vec<Hit>,
) {
    if area.is_empty() {
        return;
    }
    let mut canvas = Canvas { buf, theme: options.theme, area };
    let state = GraphState::read(summary, flow);
    let selection = options.target;
    let has_highlight = next_fault_target.is_some();
    let service_of = |instance: Address| flow.service_of(instance);

    let mut rows = RowAllocator { remaining: area };
    if area.height >= EDGE_LIST_MIN_HEIGHT {
        edge_labels::draw_failing_edges(&state, rows.bottom(1), &mut canvas);
    }

    // If the whole graph does not fit, show the part around one service, with a caption above it.
    let mut view = if let Some(whole) = PlacedSubgraph::whole(&state, rows.remaining) {
        whole
    } else {
        let run = summary.view;
        let instance = focused_instance(run.session, run.faults, selection, next_fault_target);
        let Some(focus) = service_of(instance.unwrap_or(Address::Node(1))) else { return };
        let caption_row = rows.top(u16::from(rows.remaining.height > 1));
        let Some(view) = PlacedSubgraph::around(&state, focus, rows.remaining) else { return };
        if !caption_row.is_empty() {
            let wordings = captions(&state, focus, &view, has_highlight);
            canvas.put_first_fit(caption_row, &wordings, StyleRole::Muted);
        }
        view
    };

    let selected_instance = match selection {
        Selection::Member(instance) => Some(instance),
        _ => next_fault_target,
    };
    let selected_service =
        if has_highlight { selected_instance.and_then(service_of) } else { None };
    for (node, service) in view.nodes.iter_mut().zip(&view.services) {
        node.is_selected = selected_service == Some(*service);
    }
    paint(&state, &view, selected_service, &mut canvas);
    add_hits(&view, selected_instance, hits);
}

/// Returns captions, longest first, that say how much of the graph is hidden when only part of it
/// fits.
fn captions(
    state: &GraphState,
    focus: usize,
    view: &PlacedSubgraph<'_>,
    has_highlight: bool,
) -> Vec<String> {
    let name = &state.services[focus].name;
    let hidden = state.services.len() - view.nodes.len();
    let omitted = if hidden > 0 {
        format!("{hidden} more out of view.")
    } else {
        "Only its own edges.".to_owned()
    };
    let legend = "+N: edges not drawn.";
    let keys = if has_highlight { " Arrow keys move." } else { "" };
    vec![
        format!("Around {name}. {omitted} {legend}{keys}"),
        format!("{omitted} {legend}{keys}"),
        format!("{omitted} {legend}"),
        format!("{hidden} hidden; +N: hidden edges"),
    ]
}

/// Draws the edges, then their labels, and then the services.
fn paint(
    state: &GraphState,
    view: &PlacedSubgraph<'_>,
    selected_service: Option<usize>,
    canvas: &mut Canvas<'_>,
) {
    let routes = &view.placement.routes;
    let edge_of = |route: &Route| &state.edges[view.edges[route.edge]];

    let glyphs = edge_glyphs::glyphs(
        routes.iter().map(|route| (route, emphasis(edge_of(route), state, selected_service))),
    );
    for (&(x, y), &(glyph, emphasis)) in &glyphs {
        canvas.glyph(x, y, glyph, emphasis.style());
    }
    for route in routes {
        edge_labels::draw_edge_label(edge_of(route), state, route, canvas);
    }

    for (node, area) in view.nodes.iter().zip(&view.placement.nodes) {
        let text_end = node.draw(*area, canvas);
        // The text of a borderless service may end before its outgoing edge starts. Extend the
        // edge's line to the left to close that gap.
        if let Some(&(glyph @ ('─' | '━'), emphasis)) = glyphs.get(&(area.right(), area.y)) {
            for x in text_end + 1..area.right() {
                canvas.glyph(x, area.y, glyph, emphasis.style());
            }
        }
    }
}

fn emphasis(edge: &Edge, state: &GraphState, selected_service: Option<usize>) -> Emphasis {
    if edge.is_degraded(&state.services) {
        Emphasis::Failing
    } else if selected_service.is_some_and(|service| edge.touches(service)) {
        Emphasis::Selected
    } else {
        Emphasis::Normal
    }
}

/// Makes a click on a service select its first instance, unless one of them is already selected.
fn add_hits(view: &PlacedSubgraph<'_>, selected_instance: Option<Address>, hits: &mut Vec<Hit>) {
    for (node, area) in view.nodes.iter().zip(&view.placement.nodes) {
        let instances = &node.service.instances;
        let selected =
            instances.iter().find(|instance| Some(instance.address) == selected_instance);
        if let Some(instance) = selected.or(instances.first()) {
            let target = Selection::Member(instance.address);
            hits.push(Hit { area: *area, pane: Pane::Grid, target });
        }
    }
}
