//! What a lesson's picture shows at one moment, as plain data for the TUI to draw.
//!
//! ```text
//! Picture
//!   Scene        one for each run
//!     Actor      a node, a client or a service
//!       Line     one *part* of the actor: a value such as its role
//!     Row        a message between actors, or an event at one
//! ```
//!
//! The *cast* is the list of things that the lesson asks to have drawn. The *latest moves* are the
//! commands, such as `crash n1`, that the current page has played.

use std::collections::BTreeSet;
use std::sync::Arc;

use faultlab_lab::incidents::IncidentRun;
use faultlab_lab::trace_queries::exchanges::EntryKind;
use faultlab_lab::trace_queries::node_states::LifelineState;
use faultlab_lab::trace_queries::pair_sends_and_deliveries::DropPoint;
use faultlab_lab::trace_queries::standing::NodeRole;
use faultlab_protocols::protocols::common::diagram::{Cell, Curve, SlotStatus};
use faultlab_sim::{Address, EventId, ProcessState, Span};
use itertools::Itertools;

use super::format::{Model, View};
use super::heartbeats::Timeline;
use super::values::{Values, Vocabulary};

/// The stages of the *chain* that leads from a fault to a failure.
pub const STAGES: [&str; 3] = ["fault", "error", "failure"];
/// The index of `error` in `STAGES`.
pub(super) const ERROR_STAGE: usize = 1;
/// The index of `failure` in `STAGES`.
pub(super) const FAILURE_STAGE: usize = 2;
/// The prefix by which a text refers to a *gauge*, a measured value of an incident: `map.routes`.
pub const GAUGE: &str = "map.";
const STATES: [&str; 3] = [
    state_word(ProcessState::Up),
    state_word(ProcessState::Paused),
    state_word(ProcessState::Down),
];

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Picture {
    pub view: View,
    /// One for each run.
    pub scenes: Vec<Scene>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Scene {
    /// The name of the run, if there are several.
    pub title: String,
    pub actors: Vec<Actor>,
    /// `None` if the cast has no messages.
    pub rows: Option<Vec<Row>>,
    /// The cast's message filters that have matched a message of the latest moves, whether or not
    /// that message has a row.
    pub matched_filters: BTreeSet<String>,
    pub chart: Option<Chart>,
    pub curve: Option<Curve>,
    /// With this, the only actor is the failure detector.
    pub timeline: Option<Timeline>,
    pub marks: Vec<Mark>,
    /// Failure models with their notes, the widest first.
    pub models: Vec<(Model, String)>,
    /// Whether the cast has terms or leases, so that the messages show their term or epoch.
    pub shows_epochs: bool,
    /// What the lesson calls the wall of a partition.
    pub wall: Option<String>,
    /// The name of each of the `STAGES` that has occurred.
    pub chain: Option<[Option<String>; 3]>,
    /// The incident so far, if the cast shows one.
    pub day: Option<Day>,
    /// The roles, zones and other names that this run can show, for checking claims.
    pub(crate) vocabulary: Arc<Vocabulary>,
}

/// A label on some nodes, such as those of a quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mark {
    pub label: String,
    /// Indices of actors.
    pub nodes: Vec<usize>,
}

/// An incident up to the minute that is shown.
#[derive(Clone, Debug)]
pub struct Day {
    pub run: IncidentRun,
}

impl PartialEq for Day {
    fn eq(&self, other: &Day) -> bool {
        self.run.current_sample() == other.run.current_sample()
    }
}

impl Day {
    pub fn clock(&self) -> String {
        self.run.incident.clock.label_at(self.run.current_sample())
    }

    /// Returns the reading of a gauge, with its total if it has one.
    pub(super) fn gauge(&self, name: &str) -> Option<String> {
        // An unknown gauge has no reading.
        self.run.incident.gauges.get(name)?;
        let value = self.run.fill_template(&format!("{{{name}}}"));
        let total = self.run.fill_template(&format!("{{{name}.total}}"));
        // A total of 0 means that the gauge has none.
        Some(if total == "0" { value } else { format!("{value} of {total}") })
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Actor {
    pub id: String,
    pub name: String,
    pub state: ProcessState,
    /// `Paused` or `Down`, if it was in that state during the latest moves and is running again.
    pub recent_stop: Option<ProcessState>,
    /// Its column and row, if the step chooses them.
    pub seat: Option<(u16, u16)>,
    /// Whether a partition separates it from the actor before it.
    pub is_walled: bool,
    /// Its zone, if the cast has `Zones`.
    pub zone: Option<String>,
    /// For a node, the first actor on its side of a partition.
    pub side: Option<usize>,
    /// The role shown above a node's lifeline. Only a sequence diagram has this and `states`.
    pub heading_role: Option<NodeRole>,
    /// A node's lasting state from each of these records on.
    pub states: Vec<(EventId, Option<LifelineState>)>,
    pub lines: Vec<Line>,
}

/// One part of an actor.
#[derive(Clone, Debug, PartialEq)]
pub struct Line {
    pub id: String,
    pub label: String,
    pub cell: Cell,
    /// The room to keep for the value, so that nothing moves when it changes.
    pub width: usize,
    /// The values that it can ever have, for checking claims.
    pub values: Values,
    /// What a table's cell said up to 0.4.0, if that differs. A stored lesson may claim it.
    pub former_value: Option<String>,
    /// Whether a change is shown with the old value, in `before`. A count or a timer changes too
    /// often for that.
    pub is_state: bool,
    /// Its value before the latest moves, if they changed it.
    pub before: Option<String>,
    /// The index in `STAGES`, if this value is the fault, the error or the failure.
    pub stage: Option<usize>,
}

/// A message, or without `to`, something that happened to an actor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The index of the sending actor, or of the one at which the event happened.
    pub from: usize,
    /// Each receiver, and where the message to it was lost.
    pub to: Vec<(usize, Option<DropPoint>)>,
    pub label: String,
    /// A shorter label for when space is narrow, if there is one.
    pub short: Option<String>,
    /// The id of the part that changed, or of the traffic that it stands for.
    pub part: Option<String>,
    /// The fields of a message that decide how its receiver treats it, such as `term 2`.
    pub details: String,
    /// The term, view or ballot among the details.
    pub epoch: Option<u64>,
    /// The reason that it gives, or its request's ID. This is shown even if the details are not.
    pub remark: String,
    /// The index in `STAGES`, if the part's new value is the fault, the error or the failure.
    pub stage: Option<usize>,
    /// Its trace record. A change of a part has none, and gets one from about the time of the
    /// change.
    pub at: EventId,
    pub what: EntryKind,
    pub anomaly: Option<Anomaly>,
    /// For a timeout, how long the actor had heard nothing, if the silent node is `Unseen`.
    pub silence: Option<Span>,
    /// The cast's message filters that match it.
    pub chosen_by: Vec<String>,
    /// Whether it belongs to the latest moves.
    pub is_new: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Anomaly {
    /// A fault has changed what the message says.
    Forged,
    /// Many of the calls between two services fail.
    Failing,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chart {
    /// The number of seconds over which the latest rate is measured.
    pub window: usize,
    /// The length of the time axis.
    pub seconds: usize,
    /// The highest rate on the vertical axis.
    pub top: u64,
    /// The name of each series, and its count in each whole second so far.
    pub series: Vec<(&'static str, Vec<u64>)>,
}

impl Actor {
    pub fn new(id: &str, lines: Vec<Line>) -> Actor {
        Actor {
            id: id.to_owned(),
            name: id.to_owned(),
            state: ProcessState::Up,
            recent_stop: None,
            seat: None,
            is_walled: false,
            zone: None,
            side: None,
            heading_role: None,
            states: Vec::new(),
            lines,
        }
    }

    pub fn node(&self) -> Option<Address> {
        let address: Address = self.id.parse().ok()?;
        address.is_node().then_some(address)
    }

    fn find_line(&self, id: &str) -> Option<&Line> {
        self.lines.iter().find(|line| line.id == id)
    }
}

impl Row {
    pub(crate) fn new(from: usize, to: Vec<(usize, Option<DropPoint>)>, label: String) -> Row {
        Row {
            from,
            to,
            label,
            short: None,
            part: None,
            details: String::new(),
            epoch: None,
            remark: String::new(),
            stage: None,
            at: EventId(0),
            what: EntryKind::Other,
            anomaly: None,
            silence: None,
            chosen_by: Vec::new(),
            is_new: true,
        }
    }

    pub(super) fn matches_filter(&self) -> bool {
        !self.chosen_by.is_empty()
    }
}

impl Line {
    /// Makes a line that shows a count.
    pub(crate) fn new(id: &str, label: &str, cell: Cell, width: usize) -> Line {
        Line {
            id: id.to_owned(),
            label: label.to_owned(),
            cell,
            width,
            values: Values::OneOf(&["#"]),
            former_value: None,
            is_state: false,
            before: None,
            stage: None,
        }
    }

    /// Returns the value as a claim spells it. Votes and logs are given as their number.
    pub fn value(&self) -> String {
        match &self.cell {
            Cell::Text(_, text) => text.clone(),
            Cell::Remaining(percent) => format!("{percent}%"),
            Cell::Votes { have, .. } => have.to_string(),
            Cell::Log(entries) => {
                entries.iter().filter(|slot| slot.status != SlotStatus::Missing).count().to_string()
            }
        }
    }

    pub(crate) fn text(&self) -> String {
        format!("{} {}", self.label, self.value()).trim().to_owned()
    }
}

pub const fn state_word(state: ProcessState) -> &'static str {
    match state {
        ProcessState::Up => "running",
        ProcessState::Paused => "paused",
        ProcessState::Down => "crashed",
    }
}

/// Keeps the first of each text, in order.
fn without_duplicates(texts: Vec<String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let mut unique = Vec::new();
    for text in texts {
        if seen.insert(text.clone()) {
            unique.push(text);
        }
    }
    unique
}

// A lesson's text refers to a scene by *targets*, such as `n1.role`.
impl Scene {
    /// Returns `target` without the name of this scene's run: `n1.role` for `left/n1.role`. Returns
    /// `None` if it names another run. A slash in a quoted text does not follow the name of a run.
    pub fn local_id<'a>(&self, target: &'a str) -> Option<&'a str> {
        let is_quoted = target.starts_with('\'');
        match target.split_once('/') {
            Some((run, id)) if !is_quoted => (run == self.title).then_some(id),
            _ => Some(target),
        }
    }

    pub(super) fn find_actor(&self, id: &str) -> Option<&Actor> {
        self.actors.iter().find(|actor| actor.id == id)
    }

    /// Lists the nodes that have a mark.
    pub(super) fn marked(&self, mark: &Mark) -> String {
        mark.nodes.iter().map(|index| &*self.actors[*index].id).join(" ")
    }

    /// Returns what the scene shows for an id such as `n1.role`, `chart.served` or `failure`.
    pub(crate) fn value(&self, id: &str) -> Option<String> {
        if let Some(mark) = self.marks.iter().find(|mark| mark.label == id) {
            return Some(self.marked(mark));
        }
        if let Some(measure) = self.measure(id) {
            return Some(measure);
        }
        if let Some(index) = STAGES.iter().position(|stage| *stage == id) {
            return self.chain.as_ref()?[index].clone();
        }
        if id == "clock" {
            return self.day.as_ref().map(Day::clock);
        }

        let (owner, part) = id.rsplit_once('.')?;
        if owner == "chart"
            && let Some(chart) = &self.chart
        {
            let (_, counts) = chart.series.iter().find(|(name, _)| *name == part)?;
            return Some(chart.latest(counts)?.to_string());
        }

        let actor = self.find_actor(owner)?;
        match actor.find_line(part) {
            Some(line) => Some(line.value()),
            None if part == "state" => Some(state_word(actor.state).to_owned()),
            None => None,
        }
    }

    /// Returns what `value` returned up to 0.4.0, when each table had its own letters.
    pub(super) fn former_value(&self, id: &str) -> Option<String> {
        if let Some((owner, part)) = id.rsplit_once('.')
            && let Some(actor) = self.find_actor(owner)
            && let Some(line) = actor.find_line(part)
            && let Some(former_value) = &line.former_value
        {
            return Some(former_value.clone());
        }
        self.value(id)
    }

    /// Returns what `value` can ever return for this id, or `None` if the id has no value.
    pub(super) fn possible_values(&self, id: &str) -> Option<Values> {
        if self.marks.iter().any(|mark| mark.label == id) {
            return Some(Values::ListOf(&["n#"]));
        }
        if self.measure(id).is_some() {
            return Some(Values::Measure);
        }
        if STAGES.contains(&id) {
            // The fault can be any of the lesson's faults. The error and the failure each have one
            // name.
            let values = if id == STAGES[0] { Values::Fault } else { Values::Fixed };
            return self.chain.is_some().then_some(values);
        }

        // The only remaining ID that has a value and no dot is `clock`.
        let Some((owner, part)) = id.rsplit_once('.') else {
            return self.value(id).is_some().then_some(Values::Measure);
        };
        if owner == "chart"
            && let Some(chart) = &self.chart
        {
            let has_series = chart.series.iter().any(|(name, _)| *name == part);
            return has_series.then_some(Values::OneOf(&["#"]));
        }

        match self.find_actor(owner)?.find_line(part) {
            Some(line) => Some(line.values),
            None if part == "state" => Some(Values::OneOf(&STATES)),
            None => None,
        }
    }

    /// Lists the ids that a text can point at, each once.
    pub(super) fn targets(&self) -> Vec<String> {
        let mut targets = Vec::new();
        for actor in &self.actors {
            targets.push(actor.id.clone());
            targets.extend(actor.lines.iter().map(|line| format!("{}.{}", actor.id, line.id)));
            targets.push(format!("{}.state", actor.id));
        }
        if let Some(chart) = &self.chart {
            targets.extend(chart.series.iter().map(|(name, _)| format!("chart.{name}")));
        }
        if self.chain.is_some() {
            targets.extend(STAGES.map(str::to_owned));
        }
        targets.extend(self.marks.iter().map(|mark| mark.label.clone()));
        targets.extend(self.arrows().filter_map(|arrow| arrow.part.clone()));
        if self.day.is_some() {
            targets.push("clock".to_owned());
        }
        // In a table, a part's id alone is its heading.
        for actor in &self.actors {
            targets.extend(actor.lines.iter().map(|line| line.id.clone()));
        }
        without_duplicates(targets)
    }

    pub(super) fn has_target(&self, id: &str) -> bool {
        self.targets().iter().any(|target| target == id)
    }

    fn arrows(&self) -> impl Iterator<Item = &Row> {
        self.rows.iter().flatten().filter(|row| !row.to.is_empty())
    }

    /// Returns the rate of `web to api`, or the reading of the incident's gauge `map.routes`.
    fn measure(&self, id: &str) -> Option<String> {
        if let Some(arrow) = self.arrows().find(|arrow| arrow.part.as_deref() == Some(id)) {
            return Some(arrow.label.clone());
        }
        let gauge = id.strip_prefix(GAUGE)?;
        self.day.as_ref()?.gauge(gauge)
    }
}

impl Picture {
    /// Lists the scene of each run that `target` is about, with the target's id within that scene.
    pub(super) fn scenes_about<'a>(
        &'a self,
        target: &'a str,
    ) -> impl Iterator<Item = (&'a Scene, &'a str)> {
        self.scenes.iter().filter_map(move |scene| Some((scene, scene.local_id(target)?)))
    }

    /// Lists the value of `target` in each run that it is about.
    pub(crate) fn values<'a>(
        &'a self,
        target: &'a str,
    ) -> impl Iterator<Item = Option<String>> + 'a {
        self.scenes_about(target).map(|(scene, id)| scene.value(id))
    }

    /// Returns the sample of the incident that the first run shows, if it shows one.
    pub fn sample(&self) -> Option<usize> {
        Some(self.scenes.first()?.day.as_ref()?.run.current_sample())
    }
}
