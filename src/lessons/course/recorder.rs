//! Follows the trace of one run, and reads what a step's cast shows of it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::conditions::Conditions;
use super::format::{Member, Model, Part, Series, Step, View};
use super::heartbeats::{self, HeartbeatLog, Timeline};
use super::messages::{Messages, Source};
use super::one_request::OneRequest;
use super::parts::{EMPTY, Reader};
use super::picture::{Actor, Chart, Day, Line, Row, Scene};
use super::services::{Graph, Traffic};
use super::tally::Tally;
use super::tolerance;
use super::values::{Values, Vocabulary};
use crate::incidents::{self, IncidentRun};
use crate::lab::Session;
use crate::lab::session::diagram::{Body, Cell, NONE, Tone};
use crate::lab::session::track_service_calls::WINDOW;
use crate::lab::trace_queries::exchanges::What;
use crate::lab::trace_queries::node_states::{Lasting, StateHistory};
use crate::lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use crate::lab::trace_queries::service_traffic::Flow;
use crate::sim::{Address, EventId, FaultId, Instant, ProcessState, Record};

const GAUGE_WIDTH: usize = 4;
/// The key of `names` for the wall of a partition.
pub(super) const WALL: &str = "wall";

#[derive(Clone, Debug, Default)]
pub(super) struct Recorder {
    pub title: String,
    /// The faults that moves have injected, with their names.
    pub faults: Vec<(String, FaultId)>,
    pub messages: Messages,
    vocabulary: Arc<Vocabulary>,
    next: EventId,
    /// The first record of the latest moves.
    first_new: EventId,
    tally: Tally,
    history: StateHistory,
    conditions: Conditions,
    heartbeats: HeartbeatLog,
    traffic: Traffic,
    request: OneRequest,
    /// What each part last showed.
    shown: BTreeMap<String, Line>,
    /// The value of each part before the latest moves.
    before: BTreeMap<String, String>,
}

fn gauge(day: &Day, (label, name): &(String, String)) -> Line {
    let text = day.gauge(name).unwrap_or_default();
    let width = text.split_once(" of ").map_or(GAUGE_WIDTH, |it| 2 * it.1.len() + " of ".len());
    Line { values: Values::Measure, ..Line::new(label, label, Cell::plain(text), width) }
}

fn actors(source: Source<'_>, day: Option<&Day>, graph: Option<&Graph<'_>>) -> Vec<Actor> {
    let (Source { session, step, reader, .. }, mut actors) = (source, Vec::new());
    for member in &step.cast {
        let one = |id: &str, parts| {
            let who = id.parse().ok().filter(|it| reader.has(*it))?;
            Some(Actor {
                state: reader.state(who),
                ..Actor::new(id, reader.lines(Some(who), parts))
            })
        };
        match member {
            Member::Client(id, parts) | Member::Node(id, parts) => actors.extend(one(id, parts)),
            Member::Nodes(ids, parts) => actors.extend(ids.iter().filter_map(|id| one(id, parts))),
            Member::All(parts) => {
                let ids = (1..=session.scenario().nodes).map(|it| Address::Node(it).to_string());
                actors.extend(ids.filter_map(|id| one(&id, parts)));
            }
            Member::Services(names, parts) => {
                actors.extend(names.iter().filter_map(|it| Some(graph?.actor(it, parts))));
            }
            Member::Tolerance { of, against, beyond } => {
                actors.extend(
                    of.iter().filter_map(|it| tolerance::actor(it, against, *beyond, &step.names)),
                );
            }
            Member::Unseen(id) => actors.push(Actor::new(id, Vec::new())),
            Member::Store(parts) => actors.push(Actor::new("store", reader.lines(None, parts))),
            Member::Clients(parts) => actors.push(Actor::new("clients", reader.lines(None, parts))),
            Member::Place(name, gauges) => {
                let lines = day.iter().flat_map(|day| gauges.iter().map(|it| gauge(day, it)));
                actors.push(Actor::new(name, lines.collect()));
            }
            _ => {}
        }
    }
    let (nodes, mut before) = (actors.iter().map(Actor::node).collect::<Vec<_>>(), None);
    for (actor, &who) in actors.iter_mut().zip(&nodes) {
        let is_near =
            |own, other: &Option<Address>| other.is_some_and(|it| !reader.is_cut(own, it));
        actor.side = who.and_then(|own| nodes.iter().position(|other| is_near(own, other)));
        actor.is_walled = before.zip(who).is_some_and(|(a, b)| reader.is_cut(a, b));
        before = who;
        actor.seat = step.seat(&actor.id);
        let has_zones = step.cast.contains(&Member::Zones);
        actor.zone =
            who.filter(|_| has_zones).map(|it| reader.scene.places[it.index()].zone.clone());
        if let Some(name) = step.names.get(&actor.id) {
            actor.name.clone_from(name);
        }
    }
    actors
}

/// Adds a row for each link between two places of an incident.
fn add_links(step: &Step, scene: &mut Scene) {
    let Some(Day { run }) = &scene.day else { return };
    let mut places = 0;
    for member in &step.cast {
        match member {
            Member::Place(..) => places += 1,
            Member::Link(label, gauge) if (1..scene.actors.len()).contains(&places) => {
                let is_broken = run.value(gauge, run.current_sample()) <= 0.0;
                let to = vec![(places, is_broken.then_some(DropPoint::Link))];
                scene.rows.get_or_insert_default().push(Row::new(places - 1, to, label.clone()));
            }
            _ => {}
        }
    }
}

fn models(step: &Step) -> Vec<(Model, String)> {
    let lists = step
        .cast
        .iter()
        .filter_map(|it| if let Member::Models(all) = it { Some(all) } else { None });
    let sorted: BTreeMap<Model, String> = lists.flatten().cloned().collect();
    sorted.into_iter().collect()
}

/// Returns the clients of which the step shows one request.
fn followed(step: &Step) -> Option<&str> {
    step.cast
        .iter()
        .find_map(|it| if let Member::OneRequest(name) = it { Some(&**name) } else { None })
}

impl Recorder {
    pub fn new(title: String, vocabulary: Vocabulary) -> Recorder {
        Recorder { title, vocabulary: Arc::new(vocabulary), ..Recorder::default() }
    }

    /// Lists the headings of the protocol's table at this moment.
    pub fn headings(&self, session: &Session) -> Vec<String> {
        match Reader::new(session, &self.tally, &self.faults).body() {
            Some(Body::Table(table)) => table.columns.iter().map(|it| it.heading.clone()).collect(),
            _ => Vec::new(),
        }
    }

    pub fn count_from_here(&mut self, session: &Session) {
        self.tally.restart(session);
    }

    /// Forgets the messages and changes so far. From now on, `words` choose the messages, if any.
    pub fn show(&mut self, words: Vec<String>) {
        self.begin_moves();
        (self.messages.rows, self.messages.words) = (Vec::new(), words);
    }

    /// Forgets what the step before has shown and counted.
    pub fn begin_step(&mut self, session: &Session) {
        self.count_from_here(session);
        self.shown.clear();
        self.request = OneRequest::default();
        self.show(Vec::new());
    }

    pub fn begin_moves(&mut self) {
        self.messages.age();
        self.first_new = self.next;
        let states = self.shown.iter().filter(|it| it.1.is_state);
        self.before = states.map(|(id, line)| (id.clone(), line.value())).collect();
    }

    /// Passes over the records so far, and forgets the rows.
    pub fn skip(&mut self, session: &Session) {
        let passed = (self.next.0..session.next_record().0).map(EventId);
        passed.filter_map(|id| session.record(id)).for_each(|it| self.history.observe(it));
        (self.next, self.messages.rows) = (session.next_record(), Vec::new());
    }

    /// Notes what the latest moves have changed. A sequence diagram has no place for the parts, so
    /// it gets a row for each change.
    fn note_changes(&mut self, view: View, first: EventId, actors: &mut [Actor]) {
        for (from, actor) in actors.iter_mut().enumerate() {
            if let Some(node) = actor.node().filter(|_| actor.state == ProcessState::Up) {
                actor.was = self.history.left_since(node, self.first_new);
            }
            for line in &mut actor.lines {
                let (id, value) = (format!("{}.{}", actor.id, line.id), line.value());
                // A crashed node has no such value, and the one before the crash is what matters.
                if value.is_empty() {
                    self.shown.entry(id).or_insert_with(|| line.clone());
                    continue;
                }
                let before = self.before.entry(id.clone()).or_insert_with(|| value.clone());
                line.before =
                    (line.is_state && !["", NONE].contains(&&**before) && *before != value)
                        .then(|| before.clone());
                let last = self.shown.insert(id.clone(), line.clone());
                let is_idle = matches!(line.cell, Cell::Text(Tone::Muted, _))
                    || actor.state == ProcessState::Down;
                let is_new = last.as_ref().is_some_and(|it| it.text() != line.text());
                if view != View::Sequence || is_idle || !is_new {
                    continue;
                }
                let had_value = |it: &Line| it.is_state && !["", EMPTY].contains(&&*it.value());
                let text = match (&line.cell, last.filter(|it| line.is_state && had_value(it))) {
                    (Cell::Votes { have, needed, label }, _) if !label.is_empty() => {
                        format!("{have} of {needed} {label}")
                    }
                    (_, Some(last)) => format!("{} → {value}", last.text()),
                    (_, None) => line.text(),
                };

                let row = Row::new(from, Vec::new(), text);
                self.messages.add_change(Row { part: Some(id), stage: line.stage, ..row }, first);
            }
        }
    }

    /// Adds what heads each node's lifeline, and its lasting states over the rows.
    fn add_lifelines(&self, session: &Session, step: &Step, actors: &mut [Actor]) {
        let scene = session.scene();
        let first = |row: &Row| if let What::Message(it) = row.what { it.sent } else { row.at };
        let edges = self.messages.rows.iter().flat_map(|row| [first(row), row.at]);
        let around = edges.flat_map(|id| [EventId(id.0.saturating_sub(1)), id]);
        let times: BTreeSet<EventId> = around.chain([EventId(u32::MAX)]).collect();
        for actor in
            actors.iter_mut().filter(|it| !step.cast.contains(&Member::Unseen(it.id.clone())))
        {
            let Ok(who) = actor.id.parse() else { continue };
            actor.standing = session.standing_of(&scene, who);
            // A heading names the leader, and a bar for that would compete with those of faults.
            let is_shown = |it: &Lasting| !matches!(it, Lasting::Leads | Lasting::StaleLeader);
            let state = |id: &EventId| (*id, self.history.lasting(who, *id).filter(is_shown));
            actor.states = times.iter().map(state).collect();
            actor.states.dedup_by_key(|it| it.1);
        }
    }

    /// Adds the charts, which show the run over time.
    fn add_charts<'a>(
        &mut self,
        session: &Session,
        step: &Step,
        records: &(impl Iterator<Item = &'a Record> + Clone),
        scene: &mut Scene,
    ) {
        let (since, now) = (self.tally.counts.since.0, session.clock());
        for member in &step.cast {
            match member {
                Member::Chart { of, over, top } => {
                    let seconds = (over.0 / 1_000_000).max(1) as usize;
                    let series =
                        |it: &Series| (it.name(), it.rates(session, (since, now), seconds));
                    // The chart must agree with the rates on the arrows between services.
                    let has_services =
                        step.cast.iter().any(|it| matches!(it, Member::Services(..)));
                    let window = if has_services { (WINDOW.0 / 1_000_000) as usize } else { 1 };
                    scene.chart = Some(Chart {
                        window,
                        seconds,
                        top: *top,
                        series: of.iter().map(series).collect(),
                    });
                }
                Member::Curve => {
                    if let Some(Body::Curve(curve)) =
                        Reader::new(session, &self.tally, &self.faults).body()
                    {
                        scene.curve = Some(curve.clone());
                    }
                }
                Member::Heartbeats { of, over, top, shows } => {
                    let found = of.parse().ok().and_then(|it| heartbeats::detection(session, it));
                    let Some(detection) = found else { continue };
                    records.clone().for_each(|it| self.heartbeats.observe(it, &detection));
                    let (timeline, detector) =
                        self.heartbeats.read(now, &detection, shows, &self.faults);
                    let start = Instant(now.0.saturating_sub(over.0));
                    scene.timeline = Some(Timeline { start, over: *over, top: *top, ..timeline });
                    scene.actors = vec![detector];
                }
                _ => {}
            }
        }
    }

    /// `stored` is the incident so far, if the session has been left behind.
    pub fn capture(
        &mut self,
        session: &Session,
        step: &Step,
        stored: Option<IncidentRun>,
    ) -> Scene {
        let first = std::mem::replace(&mut self.next, session.next_record());
        let records = (first.0..self.next.0).filter_map(|id| session.record(EventId(id)));
        for record in records.clone() {
            self.tally.observe(record);
            self.history.observe(record);
            if session.scenario().services().is_some() {
                self.traffic.observe(session, record);
            }
        }
        let has = |is_meant: fn(&Member) -> bool| step.cast.iter().any(is_meant);
        let incident = stored.or_else(|| {
            let incident =
                has(Member::is_of_incident).then(|| incidents::of(session.scenario()))??;
            Some(IncidentRun::from_session(incident, session))
        });
        let day = incident.map(|run| Day { run });
        let reader = Reader::new(session, &self.tally, &self.faults);
        let flow =
            has(|it| matches!(it, Member::Services(..))).then(|| Flow::of(session)).flatten();
        let graph = flow.map(|flow| Graph { session, scene: &reader.scene, flow });
        let source = Source { session, step, reader: &reader, actors: &[] };
        let mut scene = Scene {
            title: self.title.clone(),
            actors: actors(source, day.as_ref(), graph.as_ref()),
            models: models(step),
            wall: step.names.get(WALL).cloned(),
            shows_epochs: step.has_part(&Part::Term) || step.has_part(&Part::Lease),
            vocabulary: self.vocabulary.clone(),
            day,
            ..Scene::default()
        };
        let has_rows = step.view == View::Sequence || has(|it| matches!(it, Member::Messages(_)));
        for record in records.clone().filter(|_| has_rows) {
            self.messages.observe(Source { actors: &scene.actors, ..source }, record);
            if let Some((graph, clients)) = graph.as_ref().zip(followed(step)) {
                let (run, cast) = ((session, &graph.flow.layout), (clients, &scene.actors[..]));
                self.messages.rows.extend(self.request.observe(run, cast, record));
            }
        }
        let traffic = graph.filter(|_| step.view == View::Boxes);
        let traffic = traffic.map(|it| self.traffic.arrows(&it, &scene.actors));
        let is_sequence = step.view == View::Sequence;
        let held =
            is_sequence.then(|| self.messages.held(Source { actors: &scene.actors, ..source }));
        self.add_charts(session, step, &records, &mut scene);
        // The chain's conditions may be about the traffic.
        scene.rows = traffic;
        self.conditions.add_chain(session, step, &self.faults, &mut scene);
        self.note_changes(step.view, first, &mut scene.actors);
        if has_rows {
            scene.wanted.clone_from(&self.messages.wanted);
            scene.rows = Some([self.messages.rows.clone(), held.unwrap_or_default()].concat());
        }
        self.conditions.add_marks(step, &mut scene);
        if matches!(step.view, View::Sequence | View::SequenceAndTable) {
            self.add_lifelines(session, step, &mut scene.actors);
        }
        add_links(step, &mut scene);
        scene
    }
}
