//! The diagrams, metrics and live data that an exercise step can show.

use serde::{Deserialize, Serialize};

use super::ExerciseStep;
use crate::lessons::conditions::predicate::{NodeRef, Predicate};

/// The diagram that is shown during an exercise step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Picture {
    /// The nodes and the messages between them.
    #[default]
    Cluster,
    /// The cluster, with the causal chain from fault to error to failure drawn below it.
    Chain,
    /// The sides of a network partition.
    Network,
    /// The request queue of each node.
    Queues,
    /// Request latency over time.
    Latency,
    /// A chart of the health monitors' alarms over time, drawn above a chart of what clients
    /// experienced.
    Alarms,
    /// A sequence diagram of the latest messages.
    Messages,
    /// What an operator can see: alarms and latency, but no fault.
    Symptoms,
    /// An overview of the nine failure classes.
    Taxonomy,
    /// No diagram, for exercise text that is not about a run.
    Off,
    /// New requests, retries and responses over time.
    Load,
    /// Which failure models include which.
    Hierarchy,
    /// A part of the tolerance table. It hides the cells that later questions run.
    Tolerance,
    /// The protocol's own diagram alone, which `Cluster` hides while a question is open.
    Protocol,
}

impl Picture {
    /// Returns whether the diagram displays data from a simulation run.
    pub const fn shows_run(self) -> bool {
        !matches!(self, Picture::Taxonomy | Picture::Hierarchy | Picture::Tolerance | Picture::Off)
    }
}

/// A metric that is shown prominently for each run of an exercise step.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Measure {
    /// Number of leader elections that produced a leader.
    Elections,
    /// Number of times that a monitor reported a node as unhealthy.
    Alarms,
    /// The highest latency of a response.
    Slowest,
    /// Number of requests that succeeded, including those that missed the latency SLO.
    Completed,
    /// Number of responses that missed the latency SLO.
    Slow,
    /// Number of requests that timed out at the client.
    TimedOut,
    /// Number of requests that the service refused or aborted.
    Rejected,
    /// Number of nodes that have not crashed.
    Running,
    /// The length of a node's queue.
    Queue(NodeRef),
    /// A custom counter of the events that match a predicate. The string is the counter's label.
    Count(String, Predicate),
    /// A custom counter of the ongoing violations of a property. The fields are the counter's label
    /// and the property's name.
    Ongoing(String, String),
    /// A custom metric: the time until the predicate first held. The string is the metric's label.
    Time(String, Predicate),
    /// `After("crash", m)` measures the metric `m` only from the event that an exercise step
    /// recorded under the name `crash`.
    After(String, Box<Measure>),
}

impl ExerciseStep {
    /// Returns the diagram that this step specifies, without applying the exercise's default.
    pub(crate) fn picture(&self) -> Option<Picture> {
        match self {
            ExerciseStep::Say(step) => step.picture,
            ExerciseStep::Predict(step) | ExerciseStep::Quiz(step) => step.picture,
            ExerciseStep::Do(step) => step.picture,
            ExerciseStep::Watch(step) => step.picture,
            ExerciseStep::Explain(step) => step.picture,
            ExerciseStep::Compare(step) => step.picture,
            ExerciseStep::Label(step) => step.picture,
            ExerciseStep::End(step) => step.picture.or(Some(Picture::Off)),
            ExerciseStep::Classify(_) | ExerciseStep::Choose(_) => None,
        }
    }

    /// Returns the metrics that this step specifies.
    pub(crate) fn measures(&self) -> &[Measure] {
        match self {
            ExerciseStep::Say(step) => &step.measures,
            ExerciseStep::Predict(step) | ExerciseStep::Quiz(step) => &step.measures,
            ExerciseStep::Do(step) => &step.measures,
            ExerciseStep::Watch(step) => &step.measures,
            ExerciseStep::Explain(step) => &step.measures,
            ExerciseStep::Compare(step) => &step.measures,
            ExerciseStep::Label(_)
            | ExerciseStep::End(_)
            | ExerciseStep::Classify(_)
            | ExerciseStep::Choose(_) => &[],
        }
    }
}

/// Live data from the run to show on an exercise page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[serde(rename = "Shown")]
pub(crate) enum LiveData {
    /// The values written to one key of the store since a given event, in log order, and what
    /// reads returned.
    Values {
        /// Number of the store key whose values are shown, such as 1 for `k1`.
        key: u64,
        /// Name of an event recorded by an earlier exercise step. Only writes since that event are
        /// shown.
        since: String,
    },
    /// The number of requests waiting in a node's queue.
    Queue(NodeRef),
}
