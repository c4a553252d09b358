//! Each protocol's two experiments, and the defences of the failure classes, from `assets/lab-experiments.ron`.

use std::sync::LazyLock;

use serde::Deserialize;

use crate::faults::{self, FaultSpec, Target};
use crate::lab::assessment::{AssessedFault, Assessment};
use crate::lab::scenario::{PlannedSwitch, builtin, former_rules};
use crate::lab::session::same_targets::for_rerun;
use crate::lab::{Change, RunCommand, Scenario, Session, parse, read_scenario};
use crate::narration::walkthrough::{Assumed, Measure, Pattern};
use crate::protocols;
use crate::sim::{Instant, Span};
use crate::workloads::MonitorSpec;

/// The time that a cluster gets to start, or to recover, before an experiment.
const SETTLING: Span = Span::secs(1);
/// How long before a fault the other run of a comparison sets its switch.
const SWITCH_LEAD: Span = Span(1);

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Tour {
    protocol: String,
    /// The id of the property that a verdict names, unless the fault threatens another sooner.
    pub guarantee: String,
    /// What the protocol depends on. A verdict names the first assumption that a fault breaks.
    pub assumes: Vec<Assumed>,
    /// The fault that the protocol is built for.
    pub within: LabExperiment,
    /// A fault outside its failure model.
    pub beyond: LabExperiment,
    /// What copes better with that fault.
    #[serde(default)]
    pub comparison: Option<Comparison>,
    #[serde(default)]
    pub defences: Vec<Defence>,
    /// The default cluster, for which the experiments are made.
    #[serde(skip)]
    cluster: Option<Scenario>,
}

#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields)]
pub(crate) struct LabExperiment {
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
    /// What the two runs are judged by, in place of their verdicts.
    #[serde(default)]
    pub measure: Option<Measure>,
    /// Whether the cluster has the defence already, and the change takes it away.
    #[serde(default)]
    pub removes: bool,
    /// The time that the changed cluster needs to start. An earlier fault is put off until then.
    #[serde(default)]
    not_before: Span,
    /// How long after the fault the runs are judged, if the time of a verdict is too short.
    #[serde(default)]
    pub period: Span,
}

/// The comparison that shows what helps against a failure class.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Defence {
    /// The names of the fault variants that it is meant for.
    pub against: Vec<String>,
    /// Whether it matters only if the fault hits the leader.
    #[serde(default)]
    on_leader: bool,
    pub comparison: Comparison,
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
    let text = include_str!("../../assets/lab-experiments.ron");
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
        if !session.is_free_running_cluster() {
            return None;
        }
        Tour::find(session.scenario().protocol.entry().name)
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
            && former_rules::removed(own).switches.is_empty()
            && self.cluster.as_ref().is_some_and(|it| it.protocol == own.protocol)
    }

    pub fn monitors(&self) -> &[MonitorSpec] {
        self.cluster.as_ref().map_or(&[], |usual| &usual.monitors)
    }

    pub const fn lab_experiments(&self) -> [&LabExperiment; 2] {
        [&self.within, &self.beyond]
    }

    /// Returns the comparison for a fault's class, unless the run has had its change already.
    pub fn defence(
        &'static self,
        run: &Assessment<'_>,
        fault: &AssessedFault,
    ) -> Option<&'static Comparison> {
        let variant = faults::variant(&fault.fault.spec).name;
        let defence = self.defences.iter().find(|defence| {
            defence.against.iter().any(|name| name == variant)
                && (!defence.on_leader || run.is_on_leader(fault))
                && self.has_point(&defence.comparison, run, fault)
        })?;
        Some(&defence.comparison)
    }

    /// Returns whether a defence is new to a run, and could matter in a cluster of its shape.
    fn has_point(
        &self,
        comparison: &'static Comparison,
        run: &Assessment<'_>,
        fault: &AssessedFault,
    ) -> bool {
        let own = run.session.scenario();
        let Some(usual) = &self.cluster else { return false };
        let change = comparison.change();
        if let Change::Switch { switch, on } = change {
            return !run.session.scene().switches.contains(&(switch, on));
        }
        if own.protocol != usual.protocol || own.monitors != usual.monitors {
            return false;
        }
        if comparison.measure == Some(Measure::Quorum) {
            let has_quorum = fault.targets.len() <= usize::from(own.bound().down);
            return has_quorum == comparison.removes && change.apply(own).is_some();
        }
        match change {
            Change::Algorithm(_) => change.apply(own).is_some_and(|other| other.bound().liars > 0),
            _ => true,
        }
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

impl LabExperiment {
    /// Returns whether a fault is this one, even if it named the leader by its address.
    pub fn matches(&self, run: &Assessment<'_>, fault: &AssessedFault) -> bool {
        let is_leader = fault.targets.len() == 1 && run.is_on_leader(fault);
        let spec = &fault.fault.spec;
        *spec == self.fault
            || is_leader && spec.clone().aimed(|_| Some(Target::Leader)) == self.fault
    }
}

impl Comparison {
    /// Returns when the other run gets a fault that this run got at `injected`.
    pub fn start_of(&self, injected: Instant) -> Instant {
        injected.max(Instant(self.not_before.0))
    }

    /// Starts the other run, in which the latest fault of `run` meets the same role.
    pub fn start(&'static self, run: &Assessment<'_>) -> Option<Session> {
        let fault = run.faults.last()?;
        let change = self.change();
        let mut scenario = for_rerun(run.session);
        if self.measure.is_none() {
            return change.start(&scenario, None, run.session.seed());
        }
        let index = scenario.fault_ids().iter().position(|id| *id == fault.fault.id)?;
        let planned = scenario.faults.get_mut(index)?;
        let delay = Span(self.not_before.0.saturating_sub(planned.at.0));
        planned.at = planned.at + delay;
        planned.until = planned.until.map(|until| until + delay);
        if let Change::Switch { switch, on } = change {
            // A switch can wait for the fault, so that both runs have the same past.
            let at = Span(planned.at.0.saturating_sub(SWITCH_LEAD.0));
            scenario.switches.push(PlannedSwitch { at, switch: switch.to_owned(), on });
            return Some(Session::new(scenario, run.session.seed()));
        }
        // With another past, the other run may have another leader.
        let is_domain = matches!(planned.fault.inner(), FaultSpec::Correlated { .. });
        if fault.targets.len() == 1 && run.is_on_leader(fault) && !is_domain {
            planned.fault = planned.fault.clone().aimed(|_| Some(Target::Leader));
        }
        change.start(&scenario, None, run.session.seed())
    }

    pub fn change(&'static self) -> Change {
        match &self.change {
            Alternative::Protocol(name) => Change::Algorithm(name),
            Alternative::Nodes(nodes) => Change::Nodes(*nodes),
            Alternative::Switch(switch) => Change::Switch { switch, on: !self.removes },
            Alternative::Setting(text) => Change::Setting(text.clone()),
        }
    }
}
