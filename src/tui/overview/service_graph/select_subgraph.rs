//! Chooses what to show of a service graph: all of it if it fits, otherwise the neighbourhood of
//! one service.
//!
//! Services are identified by their index in `GraphState::services`. The entry points are
//! `PlacedSubgraph::whole` and `PlacedSubgraph::around`, which try ever smaller layouts until one
//! fits.
//!
//! The layouts are, in order: all services as boxes, all as two lines of text, the nearest services
//! as boxes, and a *star*, which is one service (the *hub*) with only its own edges.

use std::collections::{BTreeSet, VecDeque};

use ratatui::layout::{Rect, Size};

use super::assign_columns::Layers;
use super::layout::{Placement, place};
use super::service_and_edge_health::GraphState;
use super::service_box::{Node, Shape, full_height};

/// Minimum height of a service's box: two borders and one line of text.
const BOX_HEIGHT_MIN: u16 = 3;
/// Minimum number of screen cells that one service and its edges occupy. If the area has fewer
/// cells per service, the layout is not attempted.
const CELLS_MIN: usize = 24;
/// Maximum height of the box in the middle of a star layout.
const HUB_HEIGHT_MAX: u16 = 5;
/// The distance of a service that cannot be reached.
const UNREACHABLE: usize = usize::MAX;

/// A subgraph with screen positions for its services and edges, ready to draw.
pub(super) struct PlacedSubgraph<'a> {
    /// For each node, its index in `GraphState::services`.
    pub services: Vec<usize>,
    /// For each edge, its index in `GraphState::edges`.
    pub edges: Vec<usize>,
    pub nodes: Vec<Node<'a>>,
    pub placement: Placement,
}

impl<'a> PlacedSubgraph<'a> {
    /// Lays out all services, as boxes or else as two lines each. Returns `None` if they do not
    /// fit.
    pub(crate) fn whole(state: &'a GraphState, area: Rect) -> Option<PlacedSubgraph<'a>> {
        let all = (0..state.services.len()).collect();
        let graph = Subgraph::unless_too_large(state, &all, area)?;
        if let Some(boxes) = graph.place_tallest_boxes(area) {
            return Some(boxes);
        }
        // Accept the two-line layout only if every service is exactly two rows high. A service with
        // many edges needs more rows, and an edge that ends below its text would point at nothing.
        let view = graph.place(|_| Shape::TwoLines, Shape::TwoLines.spacing(), area)?;
        view.placement.nodes.iter().all(|node| node.height == 2).then_some(view)
    }

    /// Lays out as many of the services nearest to `focus` as fit in `area`.
    pub(crate) fn around(
        state: &'a GraphState,
        focus: usize,
        area: Rect,
    ) -> Option<PlacedSubgraph<'a>> {
        let Ranking { services, neighbourhood_size } = Ranking::around(state, focus);
        let nearest = |count: usize| {
            Subgraph::unless_too_large(state, &services[..count].iter().copied().collect(), area)
        };
        let fits = |count: usize| {
            nearest(count).is_some_and(|graph| graph.place_boxes(BOX_HEIGHT_MIN, area).is_some())
        };

        // Find the most services that fit, by binary search. If not even the direct neighbours fit
        // as boxes, fall back to a star.
        let counts: Vec<usize> = (neighbourhood_size..=services.len()).collect();
        let fitting = &counts[..counts.partition_point(|&count| fits(count))];
        fitting
            .last()
            .and_then(|&count| nearest(count)?.place_tallest_boxes(area))
            .or_else(|| PlacedSubgraph::star(state, focus, area))
    }

    /// Lays out the service `hub` with only its direct callers and dependencies. If they do not all
    /// fit, those with failing or stalled calls take priority.
    fn star(state: &'a GraphState, hub: usize, area: Rect) -> Option<PlacedSubgraph<'a>> {
        let mut edges: Vec<_> = state.edges.iter().collect();
        edges.sort_by_key(|edge| !edge.is_degraded(&state.services));
        let callers = edges.iter().filter(|edge| edge.callee == hub).map(|edge| edge.caller);
        let callees = edges.iter().filter(|edge| edge.caller == hub).map(|edge| edge.callee);

        // Try fewer and fewer services on both sides, and then on one side only.
        let most = callers.clone().count().max(callees.clone().count()).min(area.height.into());
        let both_sides = (1..=most).rev().map(|count| (count, count));
        let one_side = (0..=most).rev().flat_map(|count| [(0, count), (count, 0)]);
        both_sides.chain(one_side).find_map(|(caller_count, callee_count)| {
            let mut shown = BTreeSet::from([hub]);
            shown.extend(callers.clone().take(caller_count));
            shown.extend(callees.clone().take(callee_count));
            Subgraph::new(state, &shown, Some(hub)).place_star(hub, area)
        })
    }
}

/// The subset of services and edges chosen for display, assigned to columns.
struct Subgraph<'a> {
    state: &'a GraphState,
    /// For each node of the subgraph, its index in `GraphState::services`.
    services: Vec<usize>,
    /// For each edge of the subgraph, its index in `GraphState::edges`. They are in ascending
    /// order.
    edges: Vec<usize>,
    layers: Layers,
}

impl<'a> Subgraph<'a> {
    /// Builds the subgraph of the services in `shown` and the edges between them. If `hub` is set,
    /// keeps only the edges to or from that service.
    fn new(state: &'a GraphState, shown: &BTreeSet<usize>, hub: Option<usize>) -> Subgraph<'a> {
        let mut services: Vec<usize> = shown.iter().copied().collect();
        // Sort traffic sources first, so that traffic flows from left to right. If services call
        // each other in a cycle, `Layers::new` puts the one that is listed first on the left.
        services.sort_by_key(|&service| !state.services[service].is_traffic_source);
        let node_of = |service: usize| services.iter().position(|&other| other == service);

        let mut edges = Vec::new();
        let mut node_pairs = Vec::new();
        for (index, edge) in state.edges.iter().enumerate() {
            if hub.is_none_or(|hub| edge.touches(hub))
                && let Some(caller) = node_of(edge.caller)
                && let Some(callee) = node_of(edge.callee)
            {
                edges.push(index);
                node_pairs.push((caller, callee));
            }
        }
        Subgraph { state, layers: Layers::new(services.len(), node_pairs), services, edges }
    }

    /// Builds the subgraph of the services in `shown`, unless there are clearly too many for
    /// `area`.
    fn unless_too_large(
        state: &'a GraphState,
        shown: &BTreeSet<usize>,
        area: Rect,
    ) -> Option<Subgraph<'a>> {
        let may_fit = shown.len() * CELLS_MIN <= area.area() as usize;
        may_fit.then(|| Subgraph::new(state, shown, None))
    }

    /// Places the services as the tallest boxes that fit.
    fn place_tallest_boxes(&self, area: Rect) -> Option<PlacedSubgraph<'a>> {
        let tallest = self.state.services.iter().map(full_height).max()?;
        (BOX_HEIGHT_MIN..=tallest).map_while(|height| self.place_boxes(height, area)).last()
    }

    /// Places the services as boxes of at most `height` rows.
    fn place_boxes(&self, height: u16, area: Rect) -> Option<PlacedSubgraph<'a>> {
        let shape_of =
            |service: usize| Shape::Box(height.min(full_height(&self.state.services[service])));
        self.place(shape_of, Shape::Box(height).spacing(), area)
    }

    /// Places the services in the largest shapes that fit. The hub is the last to lose its box.
    fn place_star(&self, hub: usize, area: Rect) -> Option<PlacedSubgraph<'a>> {
        let hub_box = Shape::Box(area.height.clamp(BOX_HEIGHT_MIN, HUB_HEIGHT_MAX));
        // Pairs of shapes for the hub and for the other services, largest first.
        let shapes = [
            (hub_box, Shape::Box(BOX_HEIGHT_MIN)),
            (hub_box, Shape::TwoLines),
            (hub_box, Shape::OneLine),
            (hub_box, Shape::Name),
            (Shape::Name, Shape::Name),
        ];
        shapes.into_iter().find_map(|(hub_shape, other_shape)| {
            let shape_of = |service| if service == hub { hub_shape } else { other_shape };
            self.place(shape_of, other_shape.spacing(), area)
        })
    }

    /// Places the services at least `spacing` rows apart. Returns `None` if they do not fit.
    fn place(
        &self,
        shape_of: impl Fn(usize) -> Shape,
        spacing: u16,
        area: Rect,
    ) -> Option<PlacedSubgraph<'a>> {
        let nodes: Vec<Node<'a>> = self
            .services
            .iter()
            .map(|&service| Node {
                service: &self.state.services[service],
                shape: shape_of(service),
                is_selected: false,
                hidden_edges: self.hidden_edges(service),
            })
            .collect();
        let sizes: Vec<Size> = nodes.iter().map(Node::size).collect();
        let placement = place(&self.layers, &sizes, spacing, area)?;
        Some(PlacedSubgraph {
            services: self.services.clone(),
            edges: self.edges.clone(),
            nodes,
            placement,
        })
    }

    /// Counts a service's edges that are not part of the subgraph.
    fn hidden_edges(&self, service: usize) -> usize {
        let all_edges = self.state.edges.iter().enumerate();
        all_edges
            .filter(|(index, edge)| {
                edge.touches(service) && self.edges.binary_search(index).is_err()
            })
            .count()
    }
}

/// The services that are connected to one service, by their relevance to it.
struct Ranking {
    /// The service itself, then its direct and indirect callers and dependencies, nearest first,
    /// and then the others.
    services: Vec<usize>,
    /// How many services are at most one call away, including the service itself.
    neighbourhood_size: usize,
}

impl Ranking {
    fn around(state: &GraphState, focus: usize) -> Ranking {
        let count = state.services.len();
        let to_callers: Vec<_> =
            state.edges.iter().map(|edge| (edge.callee, edge.caller)).collect();
        let to_callees: Vec<_> =
            state.edges.iter().map(|edge| (edge.caller, edge.callee)).collect();
        let upstream = distances(focus, count, &to_callers);
        let downstream = distances(focus, count, &to_callees);
        let undirected = distances(focus, count, &[to_callers, to_callees].concat());

        let mut services: Vec<usize> =
            (0..count).filter(|&service| undirected[service] != UNREACHABLE).collect();
        // Sort by the distance along a chain of calls, with callers before dependencies at the same
        // distance. Services on no such chain come last, by their distance in any direction.
        services.sort_by_key(|&service| {
            (upstream[service].min(downstream[service]), upstream[service], undirected[service])
        });
        let neighbourhood_size = undirected.iter().filter(|&&distance| distance <= 1).count();
        Ranking { services, neighbourhood_size }
    }
}

/// Returns the distance from `start` to each of `count` services, along directed (from, to) links.
fn distances(start: usize, count: usize, links: &[(usize, usize)]) -> Vec<usize> {
    let mut distances = vec![UNREACHABLE; count];
    distances[start] = 0;
    let mut queue = VecDeque::from([start]);
    while let Some(current) = queue.pop_front() {
        for &(from, to) in links {
            if from == current && distances[to] == UNREACHABLE {
                distances[to] = distances[current] + 1;
                queue.push_back(to);
            }
        }
    }
    distances
}
