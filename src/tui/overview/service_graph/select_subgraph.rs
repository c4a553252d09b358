//! Chooses what to show of a service graph: all of it if it fits, otherwise the neighbourhood of
//! one service.

use std::collections::{BTreeSet, VecDeque};

use ratatui::layout::{Rect, Size};

use super::assign_columns::Layers;
use super::layout::{Placement, place};
use super::service_and_edge_health::GraphState;
use super::service_box::{Node, Shape, full_height};
use crate::sim::collections::Sort;

/// Minimum height of a service's box: two borders and one line of text.
const BOX_HEIGHT_MIN: u16 = 3;
/// Minimum number of screen cells that one service and its edges occupy. If the area has fewer
/// cells per service, the layout is not attempted.
const CELLS_MIN: usize = 24;

/// The subset of services and edges chosen for display, assigned to columns.
pub(super) struct Subgraph<'a> {
    state: &'a GraphState,
    /// For each node of the subgraph, its index in `GraphState::services`.
    pub services: Vec<usize>,
    /// For each edge of the subgraph, its index in `GraphState::edges`.
    pub edges: Vec<usize>,
    layers: Layers,
}

/// A subgraph with screen positions for its services and edges, ready to draw.
pub(super) struct PlacedSubgraph<'a> {
    pub services: Vec<usize>,
    pub edges: Vec<usize>,
    pub nodes: Vec<Node<'a>>,
    pub placement: Placement,
}

impl<'a> Subgraph<'a> {
    /// Builds the subgraph of the services in `shown` and the edges between them. If `hub` is set,
    /// keeps only the edges to or from that service.
    fn new(state: &'a GraphState, shown: &BTreeSet<usize>, hub: Option<usize>) -> Subgraph<'a> {
        let mut services: Vec<usize> = shown.iter().copied().collect();
        // Sort traffic sources first, so that traffic flows from left to right. If services call
        // each other in a cycle, `Layers::new` puts the one that is listed first on the left.
        services.order_by_key(|it| !state.services[*it].is_traffic_source);
        let node = |service: usize| services.iter().position(|it| *it == service);
        let edges = state.edges.iter().enumerate().filter_map(|(index, edge)| {
            let is_wanted = hub.is_none_or(|hub| edge.caller == hub || edge.callee == hub);
            Some((index, (node(edge.caller)?, node(edge.callee)?))).filter(|_| is_wanted)
        });
        let (edges, ends) = edges.unzip();
        Subgraph { state, layers: Layers::new(services.len(), ends), services, edges }
    }

    /// Builds the subgraph of all services. Returns `None` if there are clearly too many for
    /// `area`.
    pub fn whole(condition: &'a GraphState, area: Rect) -> Option<Subgraph<'a>> {
        let all: BTreeSet<usize> = (0..condition.services.len()).collect();
        may_fit(&all, area).then(|| Subgraph::new(condition, &all, None))
    }

    fn place(
        &self,
        shape: impl Fn(usize) -> Shape,
        spacing: u16,
        area: Rect,
    ) -> Option<PlacedSubgraph<'a>> {
        let node = |&index: &usize| {
            let edges = self.state.edges.iter().enumerate();
            let own = edges.filter(|(_, edge)| edge.caller == index || edge.callee == index);
            let hidden_edges =
                own.filter(|(edge, _)| self.edges.binary_search(edge).is_err()).count();
            let service = &self.state.services[index];
            Node { service, shape: shape(index), is_selected: false, hidden_edges }
        };
        let nodes: Vec<Node<'a>> = self.services.iter().map(node).collect();
        let sizes: Vec<Size> = nodes.iter().map(Node::size).collect();
        let placement = place(&self.layers, &sizes, spacing, area)?;
        Some(PlacedSubgraph {
            services: self.services.clone(),
            edges: self.edges.clone(),
            nodes,
            placement,
        })
    }

    /// Lays out the services as boxes of at most `height` rows. Returns `None` if they do not fit.
    pub fn place_with_height(&self, height: u16, area: Rect) -> Option<PlacedSubgraph<'a>> {
        let shape = |it: usize| Shape::Box(height.min(full_height(&self.state.services[it])));
        self.place(shape, 0, area)
    }

    /// Places the services as the tallest boxes that fit.
    fn place_tallest_boxes(&self, area: Rect) -> Option<PlacedSubgraph<'a>> {
        let tallest = self.state.services.iter().map(full_height).max()?;
        (BOX_HEIGHT_MIN..=tallest).map_while(|height| self.place_with_height(height, area)).last()
    }
}

fn may_fit(services: &BTreeSet<usize>, area: Rect) -> bool {
    services.len() * CELLS_MIN <= area.area() as usize
}

/// Returns the services connected to `focus`, most relevant first. Its direct and indirect callers
/// and dependencies come first, nearest first. Also returns how many services are at most one hop
/// away, including `focus`.
fn by_relevance(condition: &GraphState, focus: usize) -> (Vec<usize>, usize) {
    let up = || condition.edges.iter().map(|edge| (edge.callee, edge.caller));
    let down = || condition.edges.iter().map(|edge| (edge.caller, edge.callee));
    let distances = |steps: Vec<(usize, usize)>| {
        let mut distance = vec![usize::MAX; condition.services.len()];
        distance[focus] = 0;
        let mut queue = VecDeque::from([focus]);
        while let Some(here) = queue.pop_front() {
            for (_, next) in steps.iter().filter(|step| step.0 == here) {
                if distance[*next] == usize::MAX {
                    distance[*next] = distance[here] + 1;
                    queue.push_back(*next);
                }
            }
        }
        distance
    };
    let (above, below) = (distances(up().collect()), distances(down().collect()));
    let any = distances(up().chain(down()).collect());
    let mut order: Vec<usize> = (0..any.len()).filter(|it| any[*it] < usize::MAX).collect();
    order.order_by_key(|it| (above[*it].min(below[*it]), above[*it], any[*it]));
    (order, any.iter().filter(|distance| **distance <= 1).count())
}

impl<'a> PlacedSubgraph<'a> {
    pub fn whole(condition: &'a GraphState, area: Rect) -> Option<PlacedSubgraph<'a>> {
        let graph = Subgraph::whole(condition, area)?;
        // Accept the two-line layout only if every service is exactly two rows high. A service with
        // many edges needs more rows, and an edge that ends below its text would point at nothing.
        let is_clear =
            |view: &PlacedSubgraph<'_>| view.placement.nodes.iter().all(|node| node.height == 2);
        graph
            .place_tallest_boxes(area)
            .or_else(|| graph.place(|_| Shape::TwoLines, 1, area).filter(is_clear))
    }

    /// Lays out as many of the services nearest to `focus` as fit in `area`.
    pub fn around(
        condition: &'a GraphState,
        focus: usize,
        area: Rect,
    ) -> Option<PlacedSubgraph<'a>> {
        let (order, neighbours) = by_relevance(condition, focus);
        let graph = |count: usize| {
            let shown = order[..count].iter().copied().collect();
            may_fit(&shown, area).then(|| Subgraph::new(condition, &shown, None))
        };
        let fits = |count: &usize| {
            graph(*count).is_some_and(|it| it.place_with_height(BOX_HEIGHT_MIN, area).is_some())
        };
        let counts: Vec<usize> = (neighbours..=order.len()).collect();
        let most = counts[..counts.partition_point(fits)].last();
        most.and_then(|most| graph(*most)?.place_tallest_boxes(area))
            .or_else(|| PlacedSubgraph::star(condition, focus, area))
    }

    /// Lays out the service `hub` with only its direct callers and dependencies. If they do not all
    /// fit, those with failing or stalled calls take priority.
    fn star(condition: &'a GraphState, hub: usize, area: Rect) -> Option<PlacedSubgraph<'a>> {
        let mut edges: Vec<_> = condition.edges.iter().collect();
        edges.order_by_key(|edge| !edge.is_degraded(&condition.services));
        let callers = edges.iter().filter(|edge| edge.callee == hub).map(|edge| edge.caller);
        let callees = edges.iter().filter(|edge| edge.caller == hub).map(|edge| edge.callee);
        let most = callers.clone().count().max(callees.clone().count()).min(area.height.into());
        let both = (1..=most).rev().map(|count| (count, count));
        let one_side = (0..=most).rev().flat_map(|count| [(0, count), (count, 0)]);
        both.chain(one_side).find_map(|(left, right)| {
            let shown = callers.clone().take(left).chain(callees.clone().take(right));
            let graph = Subgraph::new(condition, &shown.chain([hub]).collect(), Some(hub));
            let hub_box = Shape::Box(area.height.clamp(BOX_HEIGHT_MIN, 5));
            let shapes = [
                (hub_box, Shape::Box(BOX_HEIGHT_MIN), 0),
                (hub_box, Shape::TwoLines, 1),
                (hub_box, Shape::Line, 0),
                (hub_box, Shape::Name, 0),
                (Shape::Name, Shape::Name, 0),
            ];
            shapes.into_iter().find_map(|(own, others, spacing)| {
                graph.place(|service| if service == hub { own } else { others }, spacing, area)
            })
        })
    }
}
