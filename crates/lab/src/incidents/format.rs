//! The incident file format. `docs/writing-incidents.md` describes it for authors.
//!
//! A file names a scenario, which is simulated and sampled once per simulated second. The rest of
//! the file interprets those samples:
//!
//! - A `Gauge` reads one number from each sample, and a `Condition` tests gauges and faults.
//! - A `Step` is an event of the timeline. It occurs when its condition first holds.
//! - A list of `Case`s chooses a text by condition, for a headline or the map (the system diagram).
//! - A `Figure` summarises the whole run, and a `Fact` tests the run against a source.
//! - A `WhatIf` changes the scenario. The run without any change is the *baseline*.
//!
//! The *story* is the playback that tells the incident one sentence at a time: the opening, the
//! tour, each step, and the conclusions.
//!
//! Throughout, `says` is a text to show, `short` replaces that text on a narrow screen, and `set`
//! holds setting overrides. Except in `Repair`, `by` names a `Source` by its author.

use std::sync::OnceLock;

use faultlab_protocols::protocols::mesh::config_value_types::Named;
use serde::Deserialize;

use super::IncidentRun;
use super::scenario_reference::ScenarioRef;
use super::utc_conversion::{Clock, Time};
use crate::Scenario;
use crate::parse::source_map::Step as PathStep;
use crate::parse::source_map::Step::{Field, Item};
use crate::session::service_samples::{Samples, State};

/// A real outage: the scenario that models it, how to display a run of it, and the facts documented
/// by published sources.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Incident {
    pub title: String,
    pub summary: String,
    pub(super) scenario: ScenarioRef,
    pub seed: u64,
    /// Whether the author chose the seed because its run is close to the sources.
    #[serde(default)]
    pub seed_is_chosen: bool,
    pub clock: Clock,
    pub sources: Vec<Source>,
    /// What was at stake. Without it, the story opens with the summary.
    #[serde(default)]
    pub opening: Option<Opening>,
    /// How the system works on a normal day, told between the opening and the first step.
    #[serde(default)]
    pub tour: Vec<TourStop>,
    /// What the story ends with.
    #[serde(default)]
    pub conclusions: Vec<String>,
    /// A glossary of the technical terms used in the incident's descriptions.
    #[serde(default)]
    pub terms: Named<String>,
    pub gauges: Named<Gauge>,
    pub indicators: Vec<Indicator>,
    /// The title of the chart that plots the status indicators over time.
    #[serde(default)]
    pub chart: Option<String>,
    /// The overall status at the top of the screen.
    pub headlines: Vec<Case>,
    /// The diagram of the system: its boxes and the links between them, from left to right.
    pub map: Vec<Element>,
    /// Like `request`, for a lookup that must succeed before the request can be sent.
    #[serde(default)]
    pub lookup: Vec<Fate>,
    /// Where on the map a user's request ends. The first entry whose condition holds applies.
    #[serde(default)]
    pub request: Vec<Fate>,
    /// Labelled status rows shown below the system diagram. Each cell of a row is a list of
    /// conditional texts, and shows the first one whose condition holds.
    #[serde(default)]
    pub below_map: Named<Vec<Vec<Case>>>,
    /// The chain of events that leads from the fault to the failure.
    pub cascade: Vec<Step>,
    /// The events of the recovery. Unlike the events in `cascade`, they are not classified as
    /// faults, errors or failures.
    #[serde(default)]
    pub(crate) recovery: Vec<Step>,
    /// The name of a secondary source, such as an article, that also describes the outage. The
    /// `told_as` field of each timeline event gives that source's version of the event.
    #[serde(default)]
    pub retold_by: Option<String>,
    #[serde(default)]
    pub figures: Named<Figure>,
    #[serde(default)]
    pub facts: Vec<Fact>,
    /// The model parameters that no source documents: they were assumed, or tuned until the run
    /// matched the documented facts.
    #[serde(default)]
    pub fitted: Vec<String>,
    #[serde(default)]
    pub what_ifs: Vec<WhatIf>,
    /// Groups of what-ifs (hypothetical changes to the scenario), listed by name. `faultlab
    /// experiment` applies each group together, as well as each what-if alone.
    #[serde(default)]
    pub(crate) combinations: Vec<Vec<String>>,
    /// What the user can do about the outage. The first that is possible applies.
    #[serde(default)]
    pub(crate) repairs: Vec<Repair>,
    /// Why no repair is possible, at the times when none is.
    #[serde(default)]
    pub no_repair: Vec<Case>,
    /// The baseline's samples, cached on first use.
    #[serde(skip)]
    pub(super) samples: OnceLock<Samples>,
}

/// A repair that the user makes at a moment of their choice.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Repair {
    pub(crate) when: Condition,
    /// An imperative of a few words, in lower case.
    pub does: String,
    pub(crate) by: Means,
    /// The name of the figure by which the run is compared with the baseline.
    pub figure: String,
    /// What the result assumes.
    #[serde(default)]
    pub note: String,
}

/// How a repair changes the scenario.
#[derive(Debug, Deserialize)]
pub(crate) enum Means {
    /// Undoes the command of this service.
    Undo(String),
    /// Ends the scenario's fault with this id.
    Heal(String),
    /// Brings the operators' actions with these ids forward.
    Actions(Vec<String>),
}

/// Compares incidents by address. Each incident file is read only once, so there are no copies.
impl PartialEq for Incident {
    fn eq(&self, other: &Incident) -> bool {
        std::ptr::eq(self, other)
    }
}

impl Eq for Incident {}

impl Incident {
    pub fn scenario(&self) -> &Scenario {
        self.scenario.scenario()
    }

    /// Lists the timeline steps: first those of the failure cascade, then those of the recovery. A
    /// step index is a position in this list.
    pub fn steps(&self) -> impl Iterator<Item = &Step> + Clone {
        self.cascade.iter().chain(&self.recovery)
    }

    pub fn step(&self, index: usize) -> &Step {
        self.cascade.get(index).unwrap_or_else(|| &self.recovery[index - self.cascade.len()])
    }

    /// Lists the secondary source's versions of the steps.
    pub fn retellings(&self) -> impl Iterator<Item = &Retelling> + Clone {
        self.steps().filter_map(|step| step.told_as.as_ref())
    }

    pub fn step_index(&self, id: &str) -> Option<usize> {
        self.steps().position(|step| step.id == id)
    }

    /// Returns where a step is written in the file, for error messages.
    pub(super) fn step_path(&self, index: usize) -> [PathStep; 2] {
        match index.checked_sub(self.cascade.len()) {
            None => [Field("cascade"), Item(index)],
            Some(recovery_index) => [Field("recovery"), Item(recovery_index)],
        }
    }
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Source {
    pub by: String,
    pub title: String,
    #[serde(default)]
    pub url: Option<String>,
}

/// The story's first sentence, which says what was at stake.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Opening {
    pub says: String,
    pub by: String,
}

/// One sentence of the tour, which explains the system before anything fails.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TourStop {
    pub(crate) says: String,
    /// The labels of the map that it is about.
    #[serde(default)]
    pub shows: Vec<String>,
    /// Whether the map shows only the lookup, and not the request that follows it.
    #[serde(default)]
    pub only_lookup: bool,
    #[serde(default)]
    pub suppose: Option<Supposition>,
}

/// A run with other settings, which a stop of the tour shows at one time.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Supposition {
    pub(crate) set: String,
    pub(crate) at: Time,
    #[serde(skip)]
    pub(super) run: OnceLock<IncidentRun>,
}

/// Where on the map a request or a lookup ends, and with what result.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fate {
    #[serde(default)]
    pub when: Condition,
    /// The label of an element of the map.
    pub ends_at: String,
    pub says: String,
    #[serde(default)]
    pub succeeds: bool,
}

/// A quantity that is measured in the run.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Gauge {
    pub(crate) label: String,
    pub(crate) is: Measure,
    /// The number of simulated seconds over which a rate is averaged.
    #[serde(default = "one")]
    pub(crate) over: usize,
    /// For a load, the number of seconds over which requests are averaged. An attempt can belong to
    /// a request that began long before it.
    #[serde(default)]
    pub(crate) requests_over: Option<usize>,
    /// A scale factor for counts: how many real items (such as servers) one simulated item
    /// represents.
    #[serde(default = "one")]
    pub(crate) each: usize,
}

const fn one() -> usize {
    1
}

/// What a gauge measures. The strings are names of services.
#[derive(Debug, Deserialize)]
pub(crate) enum Measure {
    /// The fraction of a client's requests that succeed without a retry.
    Served(String),
    /// The fraction of attempts by a client (the first name) that get a response from a dependency
    /// (the second name).
    Answered(String, String),
    /// The average number of attempts that a client (the first name) sends to a dependency (the
    /// second name) for each request. Retries raise it above 1.
    Load(String, String),
    /// The number of a service's instances that are in a state.
    Instances(String, State),
    /// The number of instances of a dependency (the second name) to which a service (the first
    /// name) would currently send requests.
    InRotation(String, String),
    /// The number of instances of a service (the second name) that another service (the first name)
    /// can reach, directly or through other services.
    Reachable(String, String),
    /// The fraction of a client's attempts that are answered within the latency SLO.
    Timely(String),
    /// The fraction of the responses to a client that are not stale.
    Fresh(String),
    /// The fraction of a service's instances that are in a state.
    Share(String, State),
    /// The number of messages in a queue.
    Backlog(String),
    /// The number of messages that a queue has dropped so far.
    Dropped(String),
    /// The number of writes that a database had accepted but not replicated when it was failed
    /// over.
    Stranded(String),
    /// The mean service time that a service is set to, in milliseconds.
    ServiceTime(String),
}

impl Measure {
    pub(super) const fn is_fraction(&self) -> bool {
        use Measure::{Answered, Fresh, Served, Share, Timely};
        matches!(self, Served(_) | Answered(..) | Timely(_) | Fresh(_) | Share(..))
    }

    pub(super) const fn counts_instances(&self) -> bool {
        matches!(self, Measure::Instances(..) | Measure::InRotation(..) | Measure::Reachable(..))
    }
}

/// A predicate on the state of a run, evaluated at each sample.
#[derive(Debug, Default, Deserialize)]
pub enum Condition {
    #[default]
    Always,
    /// The named gauge is above this value.
    Above(String, f64),
    /// The named gauge is below this value.
    Below(String, f64),
    /// Holds while the scenario's fault with this id is active.
    Fault(String),
    /// The operators have carried out the action with this id.
    Action(String),
    /// The timeline step with this id has already occurred.
    After(String),
    /// The story has told the step with this id. Always holds outside the story. It keeps the map
    /// from showing a step before that step's sentence.
    Told(String),
    All(Vec<Condition>),
    Any(Vec<Condition>),
    Not(Box<Condition>),
    /// The condition has held for this many simulated seconds in a row.
    For(usize, Box<Condition>),
}

impl Condition {
    /// Returns the conditions that are nested directly in this one.
    pub(super) fn parts(&self) -> &[Condition] {
        match self {
            Condition::All(parts) | Condition::Any(parts) => parts,
            Condition::Not(part) | Condition::For(_, part) => std::slice::from_ref(part),
            _ => &[],
        }
    }
}

/// One of several alternative texts. The first whose condition holds is shown.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Case {
    #[serde(default)]
    pub when: Condition,
    /// The text to show. It may contain the placeholders `{gauge}`, `{gauge.total}` and
    /// `{gauge.squares}`, where `gauge` is the name of a gauge.
    pub says: String,
    #[serde(default)]
    pub short: Option<String>,
    #[serde(default)]
    pub tone: Tone,
}

/// The severity of a text, which sets its colour. Later variants are more severe.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub enum Tone {
    Quiet,
    #[default]
    Normal,
    Good,
    Fault,
    Error,
    Failure,
}

/// A status indicator for one aspect of the system. Its state is always on screen, and its gauge is
/// plotted in the chart.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Indicator {
    pub label: String,
    /// A shorter label for the indicator, used in the chart.
    pub short: String,
    /// The name of the gauge that the chart plots for this indicator. The gauge must measure a
    /// fraction.
    pub gauge: String,
    pub states: Vec<Case>,
}

/// An element of the map: a box (`Place`), or the arrow between two boxes (`Link`).
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Element {
    Place {
        label: String,
        #[serde(default)]
        short: Option<String>,
        /// What it is for, in a word or two.
        #[serde(default)]
        does: String,
        /// The lines of text in the box. Each shows the first of its cases that holds.
        lines: Vec<Vec<Case>>,
        /// Where the box's numbers come from, such as `12 assumed`. The page of sources lists it.
        #[serde(default)]
        note: String,
        /// The services that the box stands for, so that it can mark a user's fault.
        #[serde(default)]
        services: Vec<String>,
    },
    Link {
        #[serde(default)]
        label: String,
        /// What it is for, in a word or two.
        #[serde(default)]
        does: String,
        #[serde(default)]
        broken: Option<Condition>,
        /// While this holds, the arrow points both ways.
        #[serde(default)]
        two_way: Option<Condition>,
        #[serde(default)]
        status: Vec<Case>,
    },
}

impl Element {
    pub fn label(&self) -> &str {
        let (Element::Place { label, .. } | Element::Link { label, .. }) = self;
        label
    }

    pub const fn is_place(&self) -> bool {
        matches!(self, Element::Place { .. })
    }
}

/// One event in the incident's timeline, either in the failure cascade or in the recovery. It
/// occurs when its condition first holds.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    pub id: String,
    pub when: Condition,
    #[serde(default)]
    pub class: Option<Class>,
    #[serde(default)]
    pub role: Option<Role>,
    pub says: String,
    #[serde(default)]
    pub short: Option<String>,
    /// What happened in this event of the incident, in a sentence or two.
    pub details: String,
    /// The same in one sentence, for the story.
    #[serde(default)]
    pub tells: Option<String>,
    /// The labels of the map that the story highlights with this step.
    #[serde(default)]
    pub shows: Vec<String>,
    /// What the story says on the way to the next step.
    #[serde(default)]
    pub meanwhile: Vec<String>,
    /// Explains why this event belongs to its failure class (such as omission) and why it counts as
    /// a fault, an error or a failure.
    #[serde(default)]
    pub why: String,
    /// The ids of the earlier events in the incident's timeline that caused this event.
    #[serde(default)]
    pub because: Vec<String>,
    /// The terms from the incident's glossary that this event's text uses.
    #[serde(default)]
    pub terms: Vec<String>,
    /// The source that documents the event.
    #[serde(default)]
    pub source: Option<String>,
    /// The documented time of the event, with its own source, which may differ from the `source` of
    /// the event.
    #[serde(default)]
    pub time: Option<DocumentedTime>,
    /// Whether this event may occur only in a hypothetical variant of the incident (a what-if), and
    /// never in the unmodified one.
    #[serde(default)]
    pub only_in_what_ifs: bool,
    /// Marks the event as dictated by the scenario, even if its condition does not show that.
    #[serde(default)]
    pub scripted: bool,
    #[serde(default)]
    pub told_as: Option<Retelling>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DocumentedTime {
    pub at: Time,
    pub by: String,
    /// The tolerance in minutes: how far the event's simulated time may be from its documented
    /// time.
    #[serde(default)]
    pub(crate) within: u32,
}

/// How a secondary source describes an event of the outage, and how the primary sources differ from
/// it.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Retelling {
    #[serde(default)]
    pub(crate) class: Option<Class>,
    pub says: String,
    /// How the primary sources differ.
    pub but: String,
    /// The difference in one line, for the sources page.
    #[serde(default)]
    pub short: Option<String>,
}

/// The failure class of a timeline step: one of the nine main classes, silent corruption, a
/// configuration fault or a software bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub enum Class {
    CrashStop,
    CrashRecovery,
    Omission,
    Timing,
    Gray,
    Byzantine,
    Correlated,
    Partition,
    Overload,
    SilentCorruption,
    Configuration,
    SoftwareBug,
}

/// A step's stage in the chain from fault, through error, to failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub enum Role {
    LatentFault,
    Fault,
    Error,
    Failure,
}

/// A summary statistic of a run, such as the length of the outage.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Figure {
    pub label: String,
    pub is: Statistic,
    /// Two column headings. If set, the table that `faultlab experiment` prints also shows this
    /// statistic's minimum and maximum over all seeds, under these headings.
    #[serde(default)]
    pub range: Option<(String, String)>,
}

#[derive(Debug, Deserialize)]
pub enum Statistic {
    /// The average amount by which the named gauge is below 100%, such as the percentage of
    /// requests that were not served. The gauge must measure a fraction.
    Lost(String),
    /// Like `Lost`, the average amount by which the named gauge is below 100%, but measured only
    /// while the condition holds. Zero if the condition never holds.
    LostWhile(String, Condition),
    /// The highest value that the named gauge reaches. The gauge must not measure a fraction.
    Peak(String),
    /// The total number of minutes for which the condition holds.
    Minutes(Condition),
    /// The number of minutes between two events of the incident's timeline, given by id. If the
    /// second event has not occurred, the time is measured to the end of the run.
    Between(String, String),
    /// The median of the named gauge while the condition holds. If the condition never holds, the
    /// median over the whole run.
    Median(String, Condition),
    /// 100 if the timeline step has occurred, otherwise 0. Averaged over many runs, this gives the
    /// percentage of runs in which it occurs.
    Occurs(String),
}

/// A fact about the real outage that the simulated run must reproduce.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fact {
    pub says: String,
    pub by: String,
    pub test: Test,
    /// Whether a model parameter was tuned to make the run match this fact.
    #[serde(default)]
    pub fitted: bool,
}

/// A check of a run. `is` is the expected value, and `within` the tolerance.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub enum Test {
    /// The gauge must have the given value, within a tolerance, at the given time. The chart marks
    /// this point with a dot.
    Point {
        gauge: String,
        at: Time,
        is: f64,
        within: f64,
    },
    Holds {
        at: Time,
        when: Condition,
    },
    Figure {
        name: String,
        is: f64,
        within: f64,
    },
}

/// A hypothetical change to the incident's scenario, used to see how the outage would have gone
/// differently.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WhatIf {
    /// The identifier of the what-if in JSON output, talks and lessons.
    pub name: String,
    /// The display name, if it differs from `name`.
    #[serde(default)]
    pub(crate) title: Option<String>,
    pub says: String,
    pub set: String,
    /// Whether the incident screen suggests this what-if (a hypothetical change to the scenario) to
    /// the user.
    #[serde(default)]
    pub suggested: bool,
    /// The source, such as a post-mortem, that proposed this what-if change. `None` if the author
    /// of the incident file proposed it.
    #[serde(default)]
    pub proposed_by: Option<String>,
    /// The values that the author chose to simulate the change.
    #[serde(default)]
    pub(crate) assumes: Option<String>,
    #[serde(default)]
    pub result: Option<StatedResult>,
}

/// What a what-if achieves and why, with the tests that its run must pass.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StatedResult {
    pub says: String,
    pub(crate) tests: Vec<Test>,
}
