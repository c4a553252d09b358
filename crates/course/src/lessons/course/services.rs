//! Shows a service graph in a lesson's picture: a box for each service, and arrows for its traffic.
//!
//! `Graph::actor` makes the box (an *actor*) for a service such as `api`, or for one instance such
//! as `api.1`, with a line for each *part* (value) that the lesson asks for. `Traffic` counts the
//! calls in the trace, and labels each arrow with their rate, as in `40/s` or `40/s, 25% fail`.

use std::collections::BTreeMap;

use faultlab_lab::Session;
use faultlab_lab::session::track_service_calls::{CallMeter, CallStats};
use faultlab_lab::trace_queries::exchanges::{self, End};
use faultlab_lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use faultlab_lab::trace_queries::service_traffic::{Flow, out_of_rotation};
use faultlab_protocols::protocols::common::diagram::{Cell, Tone};
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::{Address, EventKind, Instant, ProcessState, Record, Span, WorldSnapshot};

use super::format::Part;
use super::picture::{Actor, Anomaly, FAILURE_STAGE, Line, Row};
use super::values::Values;

const BAR_WIDTH: usize = 10;
const RATE_WIDTH: usize = "999/s".len();
const PERCENT_WIDTH: usize = "100%".len();
/// At this rate or below, an arrow shows `0/s`.
const ROUNDS_TO_ZERO: f64 = 0.5;
const READY: &str = "ready";
const REMOVED: &str = "removed";

/// Counts the calls between single instances. A session counts only those between services.
#[derive(Clone, Debug, Default)]
pub(super) struct Traffic {
    meter: CallMeter,
    /// The links on which the latest message was lost.
    lossy: BTreeMap<(Address, Address), DropPoint>,
}

/// Lists the instances of the service `api`, or the one instance `api.1`.
pub(super) fn instances(graph: &ServiceGraph, name: &str) -> Vec<Address> {
    match graph.members().find(|(_, instance_name)| instance_name == name) {
        Some((instance, _)) => vec![instance],
        None => graph.instances(name).collect(),
    }
}

/// Lists every name that `instances` knows.
pub(super) fn names(graph: &ServiceGraph) -> Vec<String> {
    let replicated = graph.services.iter().filter(|service| service.instances().count() > 1);
    let service_names = replicated.map(|service| service.name.clone());
    let instance_names = graph.members().map(|(_, name)| name);
    service_names.chain(instance_names).collect()
}

/// Gives each instance and each group of clients an index of its own. Both are numbered from 0, so
/// instances take the odd indices and clients the even ones.
fn meter_index(address: Address) -> usize {
    2 * address.index() + usize::from(address.is_node())
}

fn rate(calls: &CallStats, count: u32) -> String {
    format!("{:.0}/s", calls.per_second(count))
}

fn measure_line(label: &str, cell: Cell, width: usize) -> Line {
    Line { values: Values::Measure, ..Line::new(label, label, cell, width) }
}

fn served_line(requests: &CallStats) -> Line {
    measure_line("served", Cell::plain(rate(requests, requests.counts.succeeded)), RATE_WIDTH)
}

fn failed_line(requests: &CallStats) -> Line {
    let percent = requests.counts.failed_percent().unwrap_or(0.0);
    let line = measure_line("failed", Cell::plain(format!("{percent:.0}%")), PERCENT_WIDTH);
    Line { stage: (percent > 0.0).then_some(FAILURE_STAGE), ..line }
}

/// Lists the link from each caller to each callee.
fn links(callers: &[Address], callees: &[Address]) -> impl Iterator<Item = (Address, Address)> {
    callers.iter().flat_map(move |caller| callees.iter().map(move |callee| (*caller, *callee)))
}

/// The state of a service graph at one moment.
pub(super) struct Graph<'a> {
    pub session: &'a Session,
    pub world: &'a WorldSnapshot,
    pub flow: Flow,
}

impl Graph<'_> {
    /// Shows how full the instances' queues are in total, in numbers and as a bar.
    fn queue_lines(&self, addresses: &[Address]) -> Vec<Line> {
        let mut queued = 0;
        let mut capacity = 0;
        for utilisation in addresses.iter().filter_map(|member| self.session.utilisation(*member)) {
            let (member_queued, member_capacity) = utilisation.queue;
            queued += member_queued;
            capacity += member_capacity;
        }

        let text = format!("{queued} of {capacity}");
        // Reserve room for a full queue, such as `20 of 20`.
        let width = 2 * capacity.to_string().len() + " of ".len();
        let percent = (100 * queued).div_ceil(capacity.max(1)).min(100);
        vec![
            measure_line("queue", Cell::plain(text), width),
            Line::new("fill", "", Cell::Remaining(percent), BAR_WIDTH),
        ]
    }

    /// Shows whether health checks have taken all of these instances out of rotation.
    fn health_line(&self, addresses: &[Address], service: usize) -> Line {
        let removed = out_of_rotation(self.session, self.world, &self.flow, service);
        let cell = if addresses.iter().all(|member| removed.contains(member)) {
            Cell::of(Tone::Bad, REMOVED)
        } else {
            Cell::of(Tone::Plain, READY)
        };
        Line {
            values: Values::OneOf(&[READY, REMOVED]),
            ..Line::new("check", "", cell, REMOVED.len())
        }
    }

    fn lines(&self, addresses: &[Address], part: &Part) -> Option<Vec<Line>> {
        let service = self.flow.service_of(*addresses.first()?)?;
        // Only a group of clients has requests, and only a service has a queue and a health check.
        match (part, self.flow.requests.get(&service)) {
            (Part::Served, Some(requests)) => Some(vec![served_line(requests)]),
            (Part::Failed, Some(requests)) => Some(vec![failed_line(requests)]),
            (Part::Queue, None) => Some(self.queue_lines(addresses)),
            (Part::Health, None) => Some(vec![self.health_line(addresses, service)]),
            _ => None,
        }
    }

    /// Returns the state of these instances, if they are all in the same one.
    fn common_state(&self, addresses: &[Address]) -> Option<ProcessState> {
        let nodes = addresses.iter().filter(|member| member.is_node());
        let mut states = nodes.map(|node| self.world.nodes[node.index()].process_state);
        let first = states.next()?;
        states.all(|state| state == first).then_some(first)
    }

    pub(crate) fn actor(&self, name: &str, parts: &[Part]) -> Actor {
        let addresses = instances(&self.flow.layout, name);
        let lines = parts.iter().filter_map(|part| self.lines(&addresses, part)).flatten();
        let state = self.common_state(&addresses).unwrap_or(ProcessState::Up);
        Actor { state, ..Actor::new(name, lines.collect()) }
    }
}

impl Traffic {
    pub(crate) fn observe(&mut self, session: &Session, record: &Record) {
        self.meter.observe(|address| Some(meter_index(address)), record);

        let (EventKind::Delivered { from, .. } | EventKind::Dropped { from, .. }) = record.what
        else {
            return;
        };
        let Some(to) = record.who else { return };
        match exchanges::end(session, record) {
            Some(End::Lost(point)) => self.lossy.insert((from, to), point),
            _ => self.lossy.remove(&(from, to)),
        };
    }

    /// Adds up the calls from any of the callers to any of the callees.
    fn total_calls(&self, callers: &[Address], callees: &[Address], now: Instant) -> CallStats {
        let mut total = CallStats::default();
        for (caller, callee) in links(callers, callees) {
            let edge = (meter_index(caller), meter_index(callee));
            let calls = self.meter.edge(edge, now, Span::LONGEST);
            total.counts.add(&calls.counts);
            total.period = total.period.max(calls.period);
        }
        total
    }

    /// Returns where to draw the arrow as lost, if every link between these instances lost its
    /// latest message. The last link decides the place.
    fn loss(&self, callers: &[Address], callees: &[Address]) -> Option<DropPoint> {
        let losses = links(callers, callees).map(|link| self.lossy.get(&link).copied());
        losses.reduce(Option::and).flatten()
    }

    /// Makes the arrow from one member to another, if the first depends on the second.
    fn arrow(&self, graph: &Graph<'_>, actors: &[Actor], from: usize, to: usize) -> Option<Row> {
        let layout = &graph.flow.layout;
        let callers = instances(layout, &actors[from].id);
        let callees = instances(layout, &actors[to].id);
        // There is no arrow without a dependency.
        layout.caller_and_dependency(*callers.first()?, *callees.first()?)?;

        let calls = self.total_calls(&callers, &callees, graph.session.clock());
        let call_rate = rate(&calls, calls.counts.sent);
        let loss = self.loss(&callers, &callees);
        let mut arrow = Row {
            short: Some(call_rate.clone()),
            part: Some(format!("{} to {}", actors[from].id, actors[to].id)),
            ..Row::new(from, vec![(to, loss)], call_rate)
        };

        // Show failures only on an arrow that carries traffic. An attempt that found no instance
        // counts as a failed call to the service's first instance, although it was never sent.
        let is_failing =
            calls.counts.is_failing() && calls.per_second(calls.counts.sent) > ROUNDS_TO_ZERO;
        if is_failing && let Some(percent) = calls.counts.failed_percent() {
            arrow.label = format!("{}, {percent:.0}% fail", arrow.label);
            arrow.anomaly = Some(Anomaly::Failing);
        }
        Some(arrow)
    }

    pub(crate) fn arrows(&self, graph: &Graph<'_>, actors: &[Actor]) -> Vec<Row> {
        let mut arrows = Vec::new();
        for from in 0..actors.len() {
            for to in 0..actors.len() {
                arrows.extend(self.arrow(graph, actors, from, to));
            }
        }
        arrows
    }
}
