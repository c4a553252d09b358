//! Follows the trace of one run, and reads it into the `Scene`s of a lesson's picture.
//!
//! A step's *cast* lists what to draw, and a scene is what it shows of the run at one moment. The
//! caller uses a `Recorder` in this order:
//!
//! 1. `begin_step` when the cast changes, to clear the messages and the counts.
//! 2. `begin_moves` before each page's *moves* (commands such as `crash n1`), so that their effects
//!    stand out as new.
//! 3. `capture` whenever the run has advanced, to get the current scene.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use faultlab_lab::Session;
use faultlab_lab::incidents::{self, IncidentRun};
use faultlab_lab::session::track_service_calls::WINDOW;
use faultlab_lab::trace_queries::exchanges::EntryKind;
use faultlab_lab::trace_queries::node_states::{LifelineState, StateHistory};
use faultlab_lab::trace_queries::service_traffic::Flow;
use faultlab_protocols::protocols::common::diagram::{Body, Cell, NONE, Tone};
use faultlab_sim::{EventId, FaultId, Instant, ProcessState, Record, Span};

use super::actors::{add_links, read_actors};
use super::conditions::Conditions;
use super::format::{Member, Model, Part, Series, Step, View};
use super::heartbeats::{self, HeartbeatLog, Timeline};
use super::messages::{Messages, Source};
use super::one_request::OneRequest;
use super::parts::{EMPTY, Reader};
use super::picture::{Actor, Chart, Day, Line, Row, Scene};
use super::series::whole_seconds;
use super::services::{Graph, Traffic};
use super::tally::Tally;
use super::values::Vocabulary;

/// The key of `names` for the wall of a partition.
pub(super) const WALL: &str = "wall";

#[derive(Clone, Debug, Default)]
pub(super) struct Recorder {
    pub title: String,
    /// The faults that moves have injected, with their names.
    pub faults: Vec<(String, FaultId)>,
    pub messages: Messages,
    vocabulary: Arc<Vocabulary>,
    /// The first record that has not been read yet.
    next: EventId,
    /// The first record of the latest moves.
    first_new: EventId,
    tally: Tally,
    history: StateHistory,
    conditions: Conditions,
    heartbeats: HeartbeatLog,
    traffic: Traffic,
    request: OneRequest,
    /// What each *part* (a value of a node or client) last showed, by an ID such as `n1.role`.
    shown: BTreeMap<String, Line>,
    /// The value of each part before the latest moves.
    before: BTreeMap<String, String>,
}

/// Lists the records from `first` until now.
fn records_since(session: &Session, first: EventId) -> impl Iterator<Item = &Record> {
    (first.0..session.next_record().0).filter_map(|id| session.record(EventId(id)))
}

fn has_services(step: &Step) -> bool {
    step.cast.iter().any(|member| matches!(member, Member::Services(..)))
}

/// Returns whether the scene has rows of messages and events.
fn has_rows(step: &Step) -> bool {
    step.view == View::Sequence
        || step.cast.iter().any(|member| matches!(member, Member::Messages(_)))
}

/// Returns the clients of which the step shows one request.
fn followed_clients(step: &Step) -> Option<&str> {
    step.cast.iter().find_map(|member| match member {
        Member::OneRequest(clients) => Some(clients.as_str()),
        _ => None,
    })
}

/// Reads the incident that the run models, if the cast shows any of it.
fn read_incident(session: &Session, step: &Step) -> Option<IncidentRun> {
    if !step.cast.iter().any(Member::is_of_incident) {
        return None;
    }
    let incident = incidents::of(session.scenario())?;
    Some(IncidentRun::from_session(incident, session))
}

/// Lists the failure models of a cast with their notes, the widest first.
fn models(step: &Step) -> Vec<(Model, String)> {
    let mut sorted = BTreeMap::new();
    for member in &step.cast {
        if let Member::Models(models) = member {
            sorted.extend(models.iter().cloned());
        }
    }
    sorted.into_iter().collect()
}

/// Adds the rows for the records from `first` on: the chosen ones, and those of a `OneRequest`.
fn record_rows(
    messages: &mut Messages,
    request: &mut OneRequest,
    source: Source<'_>,
    graph: Option<&Graph<'_>>,
    first: EventId,
) {
    let Source { session, step, actors, .. } = source;
    for record in records_since(session, first) {
        messages.observe(source, record);
        if let Some(graph) = graph
            && let Some(clients) = followed_clients(step)
        {
            let row = request.observe(session, &graph.flow.layout, clients, actors, record);
            messages.rows.extend(row);
        }
    }
}

/// Labels the row for a part that has changed, such as `term 1 → 2`.
fn change_label(previous: &Line, line: &Line) -> String {
    if let Cell::Votes { have, needed, label } = &line.cell
        && !label.is_empty()
    {
        return format!("{have} of {needed} {label}");
    }

    let had_value = !["", EMPTY].contains(&previous.value().as_str());
    if had_value && previous.is_state && line.is_state {
        format!("{} → {}", previous.text(), line.value())
    } else {
        line.text()
    }
}

impl Recorder {
    pub(crate) fn new(title: String, vocabulary: Vocabulary) -> Recorder {
        Recorder { title, vocabulary: Arc::new(vocabulary), ..Recorder::default() }
    }

    /// Lists the headings of the protocol's table at this moment.
    pub(crate) fn headings(&self, session: &Session) -> Vec<String> {
        match Reader::new(session, &self.tally, &self.faults).body() {
            Some(Body::Table(table)) => {
                table.columns.iter().map(|column| column.heading.clone()).collect()
            }
            _ => Vec::new(),
        }
    }

    pub(crate) fn count_from_here(&mut self, session: &Session) {
        self.tally.restart(session);
    }

    /// Forgets the messages and changes so far. `filters` replace those of the cast, unless there
    /// are none.
    pub(crate) fn show(&mut self, filters: Vec<String>) {
        self.begin_moves();
        self.messages.rows.clear();
        self.messages.show_filters = filters;
    }

    /// Forgets what the step before has shown and counted.
    pub(crate) fn begin_step(&mut self, session: &Session) {
        self.count_from_here(session);
        self.shown.clear();
        self.request = OneRequest::default();
        self.show(Vec::new());
    }

    /// Marks the rows so far as old, and remembers each part's value, to show what the coming moves
    /// change.
    pub(crate) fn begin_moves(&mut self) {
        self.messages.mark_rows_as_old();
        self.first_new = self.next;
        let states = self.shown.iter().filter(|(_, line)| line.is_state);
        self.before = states.map(|(id, line)| (id.clone(), line.value())).collect();
    }

    /// Passes over the records so far, and forgets the rows.
    pub(crate) fn skip(&mut self, session: &Session) {
        for record in records_since(session, self.next) {
            self.history.observe(record);
        }
        self.next = session.next_record();
        self.messages.rows.clear();
    }

    /// Notes what the latest moves have changed. A sequence diagram has no place for the parts, so
    /// it gets a row for each change.
    fn note_changes(&mut self, view: View, first: EventId, actors: &mut [Actor]) {
        for (index, actor) in actors.iter_mut().enumerate() {
            if let Some(node) = actor.node()
                && actor.state == ProcessState::Up
            {
                actor.recent_stop = self.history.last_stop_since(node, self.first_new);
            }

            for line in &mut actor.lines {
                let id = format!("{}.{}", actor.id, line.id);
                let Some(previous) = self.track_line(&id, line) else { continue };

                // A value gets no row if it is greyed out or its node has crashed.
                let is_inactive = matches!(line.cell, Cell::Text(Tone::Muted, _))
                    || actor.state == ProcessState::Down;
                if view == View::Sequence && !is_inactive && previous.text() != line.text() {
                    let row = Row::new(index, Vec::new(), change_label(&previous, line));
                    self.messages
                        .add_change(Row { part: Some(id), stage: line.stage, ..row }, first);
                }
            }
        }
    }

    /// Remembers a line, and fills in its value before the latest moves if they have changed it.
    /// Returns the line that it replaces. A blank line replaces none.
    fn track_line(&mut self, id: &str, line: &mut Line) -> Option<Line> {
        let value = line.value();
        // The value is blank while its node is down. Keep the line from before the crash, so that
        // the value after the restart is compared with that.
        if value.is_empty() {
            self.shown.entry(id.to_owned()).or_insert_with(|| line.clone());
            return None;
        }

        let before = self.before.entry(id.to_owned()).or_insert_with(|| value.clone());
        let had_value = !["", NONE].contains(&before.as_str());
        let has_changed = line.is_state && had_value && *before != value;
        line.before = has_changed.then(|| before.clone());

        self.shown.insert(id.to_owned(), line.clone())
    }

    /// Lists the records at which a lifeline needs a state: both ends of each row, the record
    /// before each of those, and the end of the run.
    fn lifeline_records(&self) -> BTreeSet<EventId> {
        let end_of_run = EventId(u32::MAX);
        let mut records = BTreeSet::from([end_of_run]);
        for row in &self.messages.rows {
            let start = if let EntryKind::Message(route) = row.what { route.sent } else { row.at };
            for id in [start, row.at] {
                records.insert(EventId(id.0.saturating_sub(1)));
                records.insert(id);
            }
        }
        records
    }

    /// Adds what heads each node's lifeline, and its lasting states over the rows.
    fn add_lifelines(&self, session: &Session, step: &Step, actors: &mut [Actor]) {
        let world = session.snapshot();
        let records = self.lifeline_records();
        // Draw no bar on the lifeline for being the leader. The heading already names the leader,
        // and the bar would compete with the bars of faults.
        let has_bar = |state: &LifelineState| {
            !matches!(state, LifelineState::Leads | LifelineState::StaleLeader)
        };

        for actor in actors {
            if step.cast.contains(&Member::Unseen(actor.id.clone())) {
                continue;
            }
            let Ok(address) = actor.id.parse() else { continue };
            actor.heading_role = session.role_of(&world, address);
            actor.states = records
                .iter()
                .map(|&id| (id, self.history.lifeline_state(address, id).filter(has_bar)))
                .collect();
            actor.states.dedup_by_key(|(_, state)| *state);
        }
    }

    /// Adds the charts, which show the run over time. The records from `first` on are new.
    fn add_charts(&mut self, session: &Session, step: &Step, first: EventId, scene: &mut Scene) {
        for member in &step.cast {
            match member {
                Member::Chart { of, over, top } => {
                    scene.chart = Some(self.rate_chart(session, step, of, *over, *top));
                }
                Member::Curve => {
                    let reader = Reader::new(session, &self.tally, &self.faults);
                    if let Some(Body::Curve(curve)) = reader.body() {
                        scene.curve = Some(curve.clone());
                    }
                }
                Member::Heartbeats { of, over, top, shows } => {
                    let Ok(subject) = of.parse() else { continue };
                    let Some(detection) = heartbeats::detection(session, subject) else { continue };
                    for record in records_since(session, first) {
                        self.heartbeats.observe(record, &detection);
                    }

                    let now = session.clock();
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

    fn rate_chart(
        &self,
        session: &Session,
        step: &Step,
        of: &[Series],
        over: Span,
        top: u64,
    ) -> Chart {
        let period = (self.tally.counts.since, session.clock());
        let seconds = whole_seconds(over).max(1) as usize;
        let series =
            of.iter().map(|series| (series.name(), series.rates(session, period, seconds)));
        // The chart must agree with the rates on the arrows between services.
        let window = if has_services(step) { whole_seconds(WINDOW) as usize } else { 1 };
        Chart { window, seconds, top, series: series.collect() }
    }

    /// Takes in the records that are new since the last capture. Returns the first of them.
    fn catch_up(&mut self, session: &Session) -> EventId {
        let first = std::mem::replace(&mut self.next, session.next_record());
        for record in records_since(session, first) {
            self.tally.observe(record);
            self.history.observe(record);
            if session.scenario().services().is_some() {
                self.traffic.observe(session, record);
            }
        }
        first
    }

    /// Reads what the step's cast shows of the run now. `stored` is the incident so far, if it is
    /// read from a stored run and the session is not being simulated.
    pub(crate) fn capture(
        &mut self,
        session: &Session,
        step: &Step,
        stored: Option<IncidentRun>,
    ) -> Scene {
        let first = self.catch_up(session);

        let day = stored.or_else(|| read_incident(session, step)).map(|run| Day { run });
        let reader = Reader::new(session, &self.tally, &self.faults);
        let flow = if has_services(step) { Flow::of(session) } else { None };
        let graph = flow.map(|flow| Graph { session, world: &reader.world, flow });
        let mut scene = Scene {
            title: self.title.clone(),
            actors: read_actors(session, step, &reader, day.as_ref(), graph.as_ref()),
            models: models(step),
            wall: step.names.get(WALL).cloned(),
            shows_epochs: step.has_part(&Part::Term) || step.has_part(&Part::Lease),
            vocabulary: self.vocabulary.clone(),
            day,
            ..Scene::default()
        };

        let source = Source { session, step, reader: &reader, actors: &scene.actors };
        if has_rows(step) {
            record_rows(&mut self.messages, &mut self.request, source, graph.as_ref(), first);
        }
        let held_back = if step.view == View::Sequence {
            self.messages.held_back_rows(source)
        } else {
            Vec::new()
        };

        // Add the traffic between services before the chain of fault, error and failure, whose
        // conditions may be about that traffic.
        if let Some(graph) = &graph
            && step.view == View::Boxes
        {
            scene.rows = Some(self.traffic.arrows(graph, &scene.actors));
        }
        self.add_charts(session, step, first, &mut scene);
        self.conditions.add_chain(session, step, &self.faults, &mut scene);
        self.note_changes(step.view, first, &mut scene.actors);

        if has_rows(step) {
            scene.matched_filters.clone_from(&self.messages.matched_filters);
            scene.rows = Some([self.messages.rows.clone(), held_back].concat());
        }
        self.conditions.add_marks(step, &mut scene);
        if matches!(step.view, View::Sequence | View::SequenceAndTable) {
            self.add_lifelines(session, step, &mut scene.actors);
        }
        add_links(step, &mut scene);
        scene
    }
}
