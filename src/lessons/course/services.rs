//! The services of a service graph as members of a cast, and the traffic between them as arrows.

use std::collections::BTreeMap;

use super::format::Part;
use super::picture::{Actor, Line, Row, Trouble};
use super::values::Values;
use crate::lab::Session;
use crate::lab::session::diagram::{Cell, Tone};
use crate::lab::session::track_service_calls::{CallMeter, CallStats};
use crate::lab::trace_queries::exchanges::{self, End};
use crate::lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use crate::lab::trace_queries::service_traffic::{Flow, out_of_rotation};
use crate::protocols::mesh::ServiceGraph;
use crate::sim::{Address, EventKind, ProcessState, Record, Span, WorldSnapshot};

const BAR: usize = 10;
const HEALTH: [&str; 2] = ["ready", "removed"];

/// Counts the calls between single instances. A session counts only those between services.
#[derive(Clone, Debug, Default)]
pub(super) struct Traffic {
    meter: CallMeter,
    /// The links on which the latest message was lost.
    lossy: BTreeMap<(Address, Address), DropPoint>,
}

/// Lists the instances of the service `api`, or the one instance `api.1`.
pub(super) fn instances(graph: &ServiceGraph, name: &str) -> Vec<Address> {
    let single = graph.members().find(|it| it.1 == name).map(|it| vec![it.0]);
    single.unwrap_or_else(|| graph.instances(name).collect())
}

/// Lists every name that `instances` knows.
pub(super) fn names(graph: &ServiceGraph) -> Vec<String> {
    let services = graph.parts.iter().filter(|it| it.copies().count() > 1);
    services.map(|it| it.name.clone()).chain(graph.members().map(|it| it.1)).collect()
}

/// Gives each instance and each group of clients an index of its own.
fn index(who: Address) -> usize {
    2 * who.index() + usize::from(who.is_node())
}

fn rate(calls: &CallStats, count: u32) -> String {
    format!("{:.0}/s", calls.per_second(count))
}

fn measure(label: &str, cell: Cell, width: usize) -> Line {
    Line { values: Values::Measure, ..Line::new(label, label, cell, width) }
}

/// The state of a service graph at one moment.
pub(super) struct Graph<'a> {
    pub session: &'a Session,
    pub scene: &'a WorldSnapshot,
    pub flow: Flow,
}

impl Graph<'_> {
    fn queue(&self, members: &[Address]) -> Vec<Line> {
        let each = members.iter().filter_map(|it| Some(self.session.pressure(*it)?.queue));
        let (used, places) = each.fold((0, 0), |all, it| (all.0 + it.0, all.1 + it.1));
        let text = format!("{used} of {places}");
        let width = 2 * places.to_string().len() + " of ".len();
        let bar = Cell::Remaining((100 * used).div_ceil(places.max(1)).min(100));
        vec![measure("queue", Cell::plain(text), width), Line::new("fill", "", bar, BAR)]
    }

    fn lines(&self, members: &[Address], part: &Part) -> Option<Vec<Line>> {
        let service = self.flow.part(*members.first()?)?;
        let line = match (part, self.flow.requests.get(&service)) {
            (Part::Served, Some(own)) => {
                measure("served", Cell::plain(rate(own, own.counts.succeeded)), 5)
            }
            (Part::Failed, Some(own)) => {
                let percent = own.counts.failed_percent().unwrap_or(0.0);
                let line = measure("failed", Cell::plain(format!("{percent:.0}%")), 4);
                Line { stage: (percent > 0.0).then_some(2), ..line }
            }
            (Part::Queue, None) => return Some(self.queue(members)),
            (Part::Health, None) => {
                let out = out_of_rotation(self.session, self.scene, &self.flow, service);
                let is_out = members.iter().all(|it| out.contains(it));
                let tone = if is_out { Tone::Bad } else { Tone::Plain };
                let cell = Cell::of(tone, HEALTH[usize::from(is_out)]);
                Line { values: Values::OneOf(&HEALTH), ..Line::new("check", "", cell, 7) }
            }
            _ => return None,
        };
        Some(vec![line])
    }

    pub fn actor(&self, name: &str, parts: &[Part]) -> Actor {
        let members = instances(&self.flow.layout, name);
        let lines = parts.iter().filter_map(|it| self.lines(&members, it)).flatten();
        let nodes = members.iter().filter(|it| it.is_node());
        let mut states = nodes.map(|it| self.scene.nodes[it.index()].life);
        let state = states.next().filter(|first| states.all(|it| it == *first));
        Actor { state: state.unwrap_or(ProcessState::Up), ..Actor::new(name, lines.collect()) }
    }
}

impl Traffic {
    pub fn observe(&mut self, session: &Session, record: &Record) {
        self.meter.observe(|it| Some(index(it)), record);
        let (EventKind::Delivered { from, .. } | EventKind::Withheld { from, .. }) = record.what
        else {
            return;
        };
        let Some(to) = record.who else { return };
        match exchanges::end(session, record) {
            Some(End::Lost(point)) => self.lossy.insert((from, to), point),
            _ => self.lossy.remove(&(from, to)),
        };
    }

    /// Makes the arrow from one member to another, if the first depends on the second.
    fn arrow(&self, graph: &Graph<'_>, actors: &[Actor], [from, to]: [usize; 2]) -> Option<Row> {
        let layout = &graph.flow.layout;
        let [callers, callees] = [from, to].map(|it| instances(layout, &actors[it].id));
        layout.dependency(*callers.first()?, *callees.first()?)?;
        let links = || callers.iter().flat_map(|one| callees.iter().map(|other| (*one, *other)));
        let mut calls = CallStats::default();
        for (caller, callee) in links() {
            let edge = (index(caller), index(callee));
            let own = self.meter.edge(edge, graph.session.clock(), Span::LONGEST);
            calls.counts.add(&own.counts);
            calls.period = calls.period.max(own.period);
        }
        let short = rate(&calls, calls.counts.sent);
        // An attempt that found no instance counts as a failure of the first, but was never sent.
        let is_failing = calls.counts.is_failing() && calls.per_second(calls.counts.sent) > 0.5;
        let failed = calls.counts.failed_percent().filter(|_| is_failing);
        let label = failed.map_or_else(|| short.clone(), |it| format!("{short}, {it:.0}% fail"));
        let loss = links().map(|it| self.lossy.get(&it).copied()).reduce(Option::and).flatten();
        Some(Row {
            short: Some(short),
            part: Some(format!("{} to {}", actors[from].id, actors[to].id)),
            trouble: failed.map(|_| Trouble::Failing),
            ..Row::new(from, vec![(to, loss)], label)
        })
    }

    pub fn arrows(&self, graph: &Graph<'_>, actors: &[Actor]) -> Vec<Row> {
        let pairs = (0..actors.len()).flat_map(|from| (0..actors.len()).map(move |to| [from, to]));
        pairs.filter_map(|ends| self.arrow(graph, actors, ends)).collect()
    }
}
