//! Each protocol's two experiments, from `assets/experiments.ron`.

use std::sync::LazyLock;

use serde::Deserialize;

use super::assessment::{AssessedFault, Assessment};
use super::scenario::builtin;
use super::walkthrough::{Assumed, Pattern};
use super::{Change, RunCommand, Scenario, Session, parse, read_scenario};
use crate::faults::{FaultSpec, Target};
use crate::protocols;
use crate::sim::{Instant, Span};

/// The time that a cluster gets to start, or to recover, before an experiment.
const SETTLING: Span = Span::secs(1);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Tour {
    protocol: String,
    /// The id of the property that a verdict names.
    pub guarantee: String,
    /// What the protocol depends on. A verdict names the first assumption that a fault breaks.
    pub assumes: Vec<Assumed>,
    /// The fault that the protocol is built for.
    pub within: Experiment,
    /// A fault outside its failure model.
    pub beyond: Experiment,
    /// What copes better with that fault.
    #[serde(default)]
    pub comparison: Option<Comparison>,
    /// The default cluster, for which the experiments are made.
    #[serde(skip)]
    cluster: Option<Scenario>,
}

#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields)]
pub(crate) struct Experiment {
    /// The fault in a few words, for the lists of protocols.
    pub summary: String,
    /// The two halves of the hint. The question stays until the verdict.
    pub action: String,
    pub question: String,
    pub fault: FaultSpec,
    /// The course of events to look for.
    pub pattern: Pattern,
    /// What those events show about the protocol with its default settings.
    pub principle: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Comparison {
    pub name: String,
    /// The hint that suggests it, with the reason why it may do better.
    pub hint: String,
    change: Alternative,
}

/// A `Change` as the file has it.
#[derive(Debug, Deserialize)]
enum Alternative {
    Protocol(String),
    Nodes(u16),
    Switch(String),
    Setting(String),
}

static TOURS: LazyLock<Vec<Tour>> = LazyLock::new(|| {
    let text = include_str!("../../assets/experiments.ron");
    let mut tours: Vec<Tour> = parse::read_ron("experiments", text).unwrap_or_default();
    for tour in &mut tours {
        let name = protocols::find(&tour.protocol).map(builtin::steady).unwrap_or_default();
        tour.cluster = builtin::find(&name).and_then(|text| read_scenario(&name, text).ok());
    }
    tours
});

impl Tour {
    pub fn find(protocol: &str) -> Option<&'static Tour> {
        TOURS.iter().find(|it| it.protocol == protocol)
    }

    pub fn of(session: &Session) -> Option<&'static Tour> {
        let is_plain = session.custom_protocol().is_none() && !session.has_sentences();
        Tour::find(session.scenario().protocol.entry().name).filter(|_| is_plain)
    }

    /// Returns the tour if its faults fit the run's cluster, and the scenario has none of its own.
    pub fn offered(session: &Session) -> Option<&'static Tour> {
        let (tour, own) = (Tour::of(session)?, session.scenario());
        let usual = tour.cluster.as_ref()?;
        let fits = own.nodes == usual.nodes
            && own.workload == usual.workload
            && own.topology == usual.topology;
        (fits && own.faults.is_empty()).then_some(tour)
    }

    pub fn has_default_settings(&self, session: &Session) -> bool {
        let own = session.scenario();
        let is_switched =
            session.commands().iter().any(|it| matches!(it.1, RunCommand::Set { .. }));
        !is_switched
            && own.switches.is_empty()
            && self.cluster.as_ref().is_some_and(|it| it.protocol == own.protocol)
    }

    pub const fn experiments(&self) -> [&Experiment; 2] {
        [&self.within, &self.beyond]
    }

    /// Says what the protocol survives and what defeats it.
    pub fn failure_model(&self) -> String {
        format!("Survives {}. Defeated by {}.", self.within.summary, self.beyond.summary)
    }
}

/// Returns the time from which the cluster is ready for an experiment.
pub(crate) fn settled_at(run: &Assessment<'_>) -> Instant {
    run.faults.iter().filter_map(|it| it.healed).max().unwrap_or_default() + SETTLING
}

impl Experiment {
    /// Returns whether a fault is this one, even if it named the leader by its address.
    pub fn matches(&self, run: &Assessment<'_>, fault: &AssessedFault) -> bool {
        let leads = |node| run.cluster.leaders.first().is_some_and(|it| it.0 == node);
        let is_leader = matches!(fault.targets[..], [node] if fault.has_hit_leader || leads(node));
        let spec = &fault.fault.spec;
        *spec == self.fault
            || is_leader && spec.clone().aimed(|_| Some(Target::Leader)) == self.fault
    }
}

impl Comparison {
    pub fn change(&'static self) -> Change {
        match &self.change {
            Alternative::Protocol(name) => Change::Algorithm(name),
            Alternative::Nodes(nodes) => Change::Nodes(*nodes),
            Alternative::Switch(switch) => Change::Switch { switch, on: true },
            Alternative::Setting(text) => Change::Setting(text.clone()),
        }
    }
}
