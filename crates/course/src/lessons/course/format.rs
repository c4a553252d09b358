//! The file format of a lesson. `docs/writing-lessons.md` describes it for authors.
//!
//! ```text
//! Lesson
//!   Step          one picture, of one run or of several side by side
//!     Member      an item of the step's *cast*: a node, a client, a chart, ...
//!       Part      a value that the member shows, such as its role
//!     Beat        one page: a sentence, a question or a task
//! ```
//!
//! A *move* is a line such as `crash n1` or `run 2s`, which a step's `setup` or a beat's `play`
//! carries out on the run. A *decision* is a beat at which the learner chooses: a question or a
//! task. A *gauge* is a measured value of an incident, which is a simulated real-world outage.

use std::collections::BTreeMap;

use faultlab_lab::incidents::scenario_reference::ScenarioRef;
use faultlab_lab::parse::source_map::Step as PathStep;
use faultlab_lab::parse::source_map::Step::{Field, Item};
use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::Span;
use faultlab_sim::rng::mix;
use serde::Deserialize;

use super::markup;

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename = "Lesson", deny_unknown_fields)]
pub struct Lesson {
    pub(crate) version: u32,
    pub title: String,
    #[serde(default)]
    pub question: Option<String>,
    /// The puzzle that the lesson opens with, if `question` is too short for it.
    #[serde(default)]
    pub puzzle: Option<String>,
    pub goal: String,
    pub(crate) minutes: u32,
    pub sources: Vec<String>,
    pub(crate) scenario: ScenarioRef,
    #[serde(default = "first_seed")]
    pub(crate) seed: u64,
    /// The faults that moves can inject, by the names that pictures show.
    #[serde(default)]
    pub(crate) faults: BTreeMap<String, FaultSpec>,
    pub steps: Vec<Step>,
    #[serde(default)]
    pub takeaway: Option<String>,
    #[serde(default)]
    pub incident: Option<String>,
    #[serde(default)]
    pub next: Option<String>,
    /// The built-in exercises and textbook moments that the last page offers.
    #[serde(default)]
    pub exercises: Vec<String>,
    #[serde(default)]
    pub moments: Vec<String>,
}

pub(crate) const fn first_seed() -> u64 {
    1
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Step {
    /// Starts new runs, with these moves. Without it, the step goes on with the runs before it.
    pub(crate) setup: Option<Vec<String>>,
    pub(crate) scenario: Option<ScenarioRef>,
    /// Settings that change the scenario, such as `nodes = 5`.
    pub(crate) with: String,
    pub(crate) seed: Option<u64>,
    /// The runs to show side by side. Empty for a single run.
    pub(crate) runs: Vec<Variant>,
    pub cast: Vec<Member>,
    /// What the picture calls a client, a node or a property in the chain.
    pub(crate) names: BTreeMap<String, String>,
    /// Where the boxes go, row by row, with `.` for an empty place: `["c1 n1", ". n2"]`.
    pub(crate) seats: Vec<String>,
    /// The name of the fault, the error and the failure, each with the conditions for it.
    pub chain: Vec<(String, String)>,
    pub(crate) view: View,
    pub beats: Vec<Beat>,
}

/// One of several runs that are shown side by side.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Variant {
    pub name: String,
    #[serde(default)]
    pub with: String,
    #[serde(default)]
    pub scenario: Option<ScenarioRef>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
pub enum View {
    #[default]
    Boxes,
    Sequence,
    Table,
    /// The messages, and the nodes' parts below them if there is room.
    SequenceAndTable,
}

/// An item of a step's cast. Its first string is usually an ID, such as `n1`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Member {
    Client(String, Vec<Part>),
    Node(String, Vec<Part>),
    /// Several nodes, one above the other.
    Nodes(Vec<String>, Vec<Part>),
    All(Vec<Part>),
    /// A node of which only its messages can be seen.
    Unseen(String),
    /// The whole cluster as one.
    Store(Vec<Part>),
    /// All clients as one.
    Clients(Vec<Part>),
    /// The messages and events whose labels contain one of these words.
    Messages(Vec<String>),
    /// Requests per second, up to `top`.
    Chart {
        of: Vec<Series>,
        over: Span,
        top: u64,
    },
    /// Services or instances of a service graph, with the traffic between them.
    Services(Vec<String>, Vec<Part>),
    /// The messages of the next request that these clients of a service graph make.
    OneRequest(String),
    /// A frame around the nodes of each zone.
    Zones,
    /// The protocol's curve.
    Curve,
    /// A label on each node for which one of the conditions has held.
    Mark(String, String),
    /// The heartbeats of a node as its failure detector sees them, with silences of up to `top`.
    Heartbeats {
        of: String,
        over: Span,
        top: Span,
        shows: Vec<Reading>,
    },
    /// The first fault, and the violations of these two properties once they occur.
    Chain {
        error: String,
        failure: String,
    },
    /// A part of an incident, with the label and the name of each of its gauges.
    Place(String, Vec<(String, String)>),
    /// A connection between the places beside it, which is broken if its gauge is zero.
    Link(String, String),
    /// The whole map of an incident.
    Map,
    /// The places and links of an incident's map that have these labels.
    MapOf(Vec<String>),
    /// The chart of an incident so far, beneath its map if there is room.
    History,
    /// The steps of an incident so far by class, and its conclusions once it is over.
    Cascade,
    /// The whole hierarchy of failure models, as a tree.
    Hierarchy,
    /// Failure models with a note on each, drawn inside those that include them.
    Models(Vec<(Model, String)>),
    /// The measured verdicts of protocols, each with what it assumes, against failure classes.
    Tolerance {
        of: Vec<(String, String)>,
        against: Vec<String>,
        /// Whether the experiment injected one fault more than the protocol's bound.
        #[serde(default)]
        beyond: bool,
    },
    /// Panels of an on-call case, after a ping and real requests to the node `probed`.
    Dashboard {
        case: u32,
        shows: Vec<Panel>,
        #[serde(default)]
        probed: Option<String>,
    },
}

/// A value that a member shows. `Role` to `State` are those of a node.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub enum Part {
    Role,
    Term,
    Log,
    Memory,
    Disk,
    Vote,
    /// The vote in the node's own term.
    Voted,
    Queue,
    Lease,
    Timer,
    Zone,
    Version,
    Suspects,
    Health,
    Fault,
    /// How many messages it has sent to other nodes.
    Sent,
    /// A column of the protocol's table.
    Column(String),
    Columns,
    /// The main columns of that table, or else the role, the term and the log.
    State,
    /// A client's latest request.
    Result,
    /// How often the store has applied the latest write.
    Applied,
    /// The IDs of the writes that a store with idempotency has applied.
    Ids,
    Leader,
    Elections,
    Served,
    Failed,
    Slow,
    Slowest,
    Alarms,
    /// A label, and the property whose violations it counts.
    Count(String, String),
}

/// A line of a `Chart`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub enum Series {
    Requests,
    Retries,
    Served,
    Failed,
    Slow,
    /// The attempts that an open circuit breaker of a service graph has stopped.
    Stopped,
}

/// A figure of a failure detector.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum Reading {
    Silence,
    Timeout,
    Phi,
    Mistakes,
    /// The time from the crash to the suspicion.
    Noticed,
    /// The names of the faults, at the times at which they were injected.
    Faults,
}

/// A failure model, or a class that describes failures in another way.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub enum Model {
    // Each of these five includes those after it.
    Byzantine,
    Timing,
    Omission,
    CrashRecovery,
    CrashStop,
    /// Only `Byzantine` includes this.
    Amnesia,
    Partition,
    Gray,
    Correlated,
    Overload,
}

impl Model {
    pub const fn name(self) -> &'static str {
        match self {
            Model::Byzantine => "Byzantine",
            Model::Timing => "timing",
            Model::Omission => "omission",
            Model::CrashRecovery => "crash-recovery",
            Model::CrashStop => "crash-stop",
            Model::Amnesia => "amnesia",
            Model::Partition => "partition",
            Model::Gray => "gray",
            Model::Correlated => "correlated",
            Model::Overload => "overload",
        }
    }
}

/// A panel of an on-call case's dashboard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum Panel {
    /// The alert that paged the on-call engineer.
    Page,
    Clients,
    Nodes,
    Logs,
    Probes,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Beat {
    Say {
        text: String,
        #[serde(default)]
        play: Vec<String>,
    },
    /// A question. With `play`, it is a prediction, which the run then answers.
    Ask {
        name: String,
        /// What is shown above the picture. The `text` is beneath it.
        #[serde(default)]
        intro: String,
        text: String,
        options: Vec<Choice>,
        #[serde(default)]
        play: Vec<String>,
    },
    /// A task, which is solved by each action after which `goal` holds.
    Try {
        name: String,
        #[serde(default)]
        intro: String,
        text: String,
        goal: String,
        actions: Vec<Action>,
    },
}

/// An option, and the reply to it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub enum Choice {
    Right(String, String),
    Wrong(String, String),
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Action {
    pub(crate) text: String,
    /// Settings to change. The run then starts again from the step's `setup`.
    #[serde(default)]
    pub(crate) with: String,
    #[serde(default)]
    pub(crate) scenario: Option<ScenarioRef>,
    pub(crate) play: Vec<String>,
    pub(crate) reply: String,
}

/// The indices of a step and of one of its beats. Places are ordered as the lesson plays them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    pub step: usize,
    pub beat: usize,
}

impl Place {
    pub const FIRST: Place = Place { step: 0, beat: 0 };
}

/// Returns the path from the root of the file to something `inside` a beat.
pub fn path(place: Place, inside: &[PathStep]) -> Vec<PathStep> {
    [&[Field("steps"), Item(place.step), Field("beats"), Item(place.beat)], inside].concat()
}

impl Step {
    pub(crate) fn has_part(&self, part: &Part) -> bool {
        self.cast.iter().any(|member| member.parts().contains(part))
    }

    /// Returns the column and the row that `seats` gives to the box with this ID.
    pub(crate) fn seat(&self, id: &str) -> Option<(u16, u16)> {
        for (row, names) in self.seats.iter().enumerate() {
            if let Some(column) = names.split_whitespace().position(|name| name == id) {
                return Some((column as u16, row as u16));
            }
        }
        None
    }

    pub(super) fn setup_moves(&self) -> &[String] {
        self.setup.as_deref().unwrap_or_default()
    }

    /// Lists the runs that the step starts. Without `runs`, it starts one that has no name.
    pub(super) fn variants(&self) -> Vec<Variant> {
        if self.runs.is_empty() { vec![Variant::default()] } else { self.runs.clone() }
    }
}

impl Action {
    /// Returns the run to start instead, if the action changes the settings or the scenario.
    pub(super) fn restarts_as(&self) -> Option<Variant> {
        if self.with.is_empty() && self.scenario.is_none() {
            return None;
        }
        Some(Variant {
            with: self.with.clone(),
            scenario: self.scenario.clone(),
            ..Variant::default()
        })
    }
}

impl Member {
    pub(crate) fn parts(&self) -> &[Part] {
        match self {
            Member::Client(_, parts)
            | Member::Node(_, parts)
            | Member::Nodes(_, parts)
            | Member::All(parts)
            | Member::Services(_, parts)
            | Member::Store(parts)
            | Member::Clients(parts) => parts,
            _ => &[],
        }
    }

    /// Returns whether it draws only the gauges of an incident.
    pub(crate) fn is_of_incident(&self) -> bool {
        matches!(self, Member::Place(..) | Member::Link(..) | Member::History | Member::Cascade)
            || self.map_labels().is_some()
    }

    /// Returns the labels of the places and links to draw, if this is a map. The list is empty for
    /// a whole map.
    pub fn map_labels(&self) -> Option<&[String]> {
        match self {
            Member::Map => Some(&[]),
            Member::MapOf(labels) => Some(labels),
            _ => None,
        }
    }
}

/// Sets the saved answers of this format apart from those of the earlier ones.
pub(crate) const ANSWER_PREFIX: &str = "beat:";

impl Beat {
    /// Returns the text above the picture, and the one beneath it.
    pub fn texts(&self) -> [&str; 2] {
        match self {
            Beat::Say { text, .. } => [text, ""],
            Beat::Ask { intro, text, .. } | Beat::Try { intro, text, .. } => [intro, text],
        }
    }

    pub fn text(&self) -> String {
        self.texts().join(" ").trim().to_owned()
    }

    /// Returns the name under which the answer is stored. The prefix keeps it apart from the
    /// answers to a lesson of the same name in an earlier format.
    pub fn key(&self) -> Option<String> {
        let (Beat::Ask { name, .. } | Beat::Try { name, .. }) = self else { return None };
        Some(format!("{ANSWER_PREFIX}{name}"))
    }

    /// Lists the texts of the options or actions.
    pub fn choices(&self) -> Vec<ChoiceTexts<'_>> {
        match self {
            Beat::Say { .. } => Vec::new(),
            Beat::Ask { options, .. } => options.iter().map(Choice::texts).collect(),
            Beat::Try { actions, .. } => actions
                .iter()
                .map(|action| ChoiceTexts { label: &action.text, reply: &action.reply })
                .collect(),
        }
    }

    pub fn choice_path(&self, index: usize) -> [PathStep; 2] {
        let field = if self.is_task() { "actions" } else { "options" };
        [Field(field), Item(index)]
    }

    /// Returns the moves that are played as the beat opens. Those of a decision wait for a choice.
    pub(super) fn opening_moves(&self) -> &[String] {
        match self {
            Beat::Say { play, .. } => play,
            Beat::Ask { .. } | Beat::Try { .. } => &[],
        }
    }

    /// Returns the moves that follow a choice.
    pub(super) fn moves(&self, choice: usize) -> &[String] {
        match self {
            Beat::Try { actions, .. } => &actions[choice].play,
            Beat::Ask { play, .. } | Beat::Say { play, .. } => play,
        }
    }

    /// Returns where those moves are written within the beat, for error messages.
    pub(super) fn moves_path(&self, choice: usize) -> Vec<PathStep> {
        match self {
            Beat::Try { .. } => vec![Field("actions"), Item(choice), Field("play")],
            Beat::Ask { .. } | Beat::Say { .. } => vec![Field("play")],
        }
    }

    /// Returns the actions of a task. Other beats have none.
    pub(super) fn actions(&self) -> &[Action] {
        match self {
            Beat::Try { actions, .. } => actions,
            Beat::Ask { .. } | Beat::Say { .. } => &[],
        }
    }

    pub(crate) const fn is_task(&self) -> bool {
        matches!(self, Beat::Try { .. })
    }

    /// Returns whether the answer counts towards the pass mark. Predictions and tasks do not count,
    /// because the learner meets them before the lesson has taught the answer.
    pub const fn is_scored(&self) -> bool {
        matches!(self, Beat::Ask { play, .. } if play.is_empty())
    }
}

#[derive(Clone, Copy, Debug)]
pub struct ChoiceTexts<'a> {
    pub label: &'a str,
    /// What the lesson says if it is chosen.
    pub reply: &'a str,
}

impl Choice {
    pub(crate) fn texts(&self) -> ChoiceTexts<'_> {
        let (Choice::Right(label, reply) | Choice::Wrong(label, reply)) = self;
        ChoiceTexts { label, reply }
    }

    pub const fn is_right(&self) -> bool {
        matches!(self, Choice::Right(..))
    }
}

impl Lesson {
    pub fn beats(&self) -> impl Iterator<Item = (Place, &Beat)> {
        self.steps.iter().enumerate().flat_map(|(step_index, step)| {
            step.beats
                .iter()
                .enumerate()
                .map(move |(beat_index, beat)| (Place { step: step_index, beat: beat_index }, beat))
        })
    }

    /// Lists the questions whose answers count.
    pub(super) fn scored_beats(&self) -> impl Iterator<Item = &Beat> {
        self.beats().map(|(_, beat)| beat).filter(|beat| beat.is_scored())
    }

    /// Returns whether the beat at `place` is the first of a step that has a `setup`.
    pub(crate) fn starts_run(&self, place: Place) -> bool {
        place.beat == 0 && self.steps[place.step].setup.is_some()
    }

    /// Returns the index of the beat that starts the run of the beat with this index.
    pub(super) fn start_of_run(&self, index: usize) -> usize {
        let mut start = 0;
        for (earlier, (place, _)) in self.beats().enumerate().take(index + 1) {
            if self.starts_run(place) {
                start = earlier;
            }
        }
        start
    }

    /// Returns a hash of where the decisions are, which tells whether a saved position still holds.
    pub(crate) fn outline_hash(&self) -> u64 {
        let keys: Vec<String> =
            self.beats().map(|(_, beat)| beat.key().unwrap_or_default()).collect();
        keys.join(",").bytes().fold(1, |hash, byte| mix(hash ^ u64::from(byte)))
    }

    /// Lists the words that the beats introduce in bold. A reply cannot, since it may never be
    /// seen.
    pub fn terms(&self) -> Vec<String> {
        self.beats().flat_map(|(_, beat)| markup::terms(&beat.text())).collect()
    }

    /// Returns the glossary's names for those terms.
    pub fn glossary_terms(&self) -> Vec<String> {
        let terms = self.terms();
        let entries = terms.iter().filter_map(|term| crate::lessons::glossary::find(term));
        entries.map(|entry| entry.name.clone()).collect()
    }
}
