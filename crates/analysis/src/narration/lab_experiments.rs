//! The faults and comparisons that the lab suggests, from `assets/lab-experiments.ron`.
//!
//! Each protocol's `ProtocolExperiments` has two faults: one within its failure model, and one
//! beyond it. After a fault, a `Comparison` reruns it with one change, such as another protocol or
//! a defence that is switched on.
//!
//! The *lab* is the screen that shows a run. A *verdict* is its judgement of a fault, such as
//! "tolerated". A *switch* is a protocol option that can be turned on or off during a run.

use std::sync::LazyLock;

use faultlab_lab::assessment::{AssessedFault, Assessment};
use faultlab_lab::scenario::{PlannedSwitch, builtin};
use faultlab_lab::session::same_targets::for_rerun;
use faultlab_lab::{Change, RunCommand, Scenario, Session, parse, read_scenario};
use faultlab_protocols::faults::{self, FaultSpec, Target};
use faultlab_protocols::protocols;
use faultlab_protocols::workloads::MonitorSpec;
use faultlab_sim::{Instant, Span};
use serde::Deserialize;

use crate::narration::walkthrough::{Assumed, Measure, Pattern};

/// The time that a cluster gets to start, or to recover, before an experiment.
const SETTLING_TIME: Span = Span::secs(1);
/// How long before a fault the other run of a comparison sets its switch.
const SWITCH_LEAD: Span = Span(1);

/// One protocol's guarantee, assumptions, experiments and comparisons.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProtocolExperiments {
    protocol: String,
    /// The id of the property that a verdict names, unless the fault threatens another sooner.
    pub guarantee: String,
    /// What the protocol depends on. A verdict names the first assumption that a fault breaks.
    pub(crate) assumes: Vec<Assumed>,
    /// The fault that the protocol is built for.
    pub within: LabExperiment,
    /// A fault outside its failure model.
    pub beyond: LabExperiment,
    /// A change that copes better with that fault.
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
pub struct LabExperiment {
    /// The fault in a few words, for the lists of protocols.
    pub summary: String,
    /// The first half of the hint, such as "Crash the leader."
    pub action: String,
    /// The second half of the hint, which stays on the screen until the verdict.
    pub question: String,
    pub fault: FaultSpec,
    /// The course of events to look for.
    pub pattern: Pattern,
    /// What those events show about the protocol with its default settings.
    pub principle: String,
}

/// A second run of the same fault, with one change.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Comparison {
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
pub struct Defence {
    /// The names of the fault variants that it is meant for.
    pub against: Vec<String>,
    /// Whether it matters only if the fault hits the leader.
    #[serde(default)]
    on_leader: bool,
    pub comparison: Comparison,
}

/// A `Change` as it is written in the file.
#[derive(Debug, Deserialize)]
enum Alternative {
    Protocol(String),
    Nodes(u16),
    Switch(String),
    Setting(String),
}

static EXPERIMENTS: LazyLock<Vec<ProtocolExperiments>> = LazyLock::new(|| {
    let text = faultlab_assets::LAB_EXPERIMENTS;
    let mut all: Vec<ProtocolExperiments> =
        parse::read_ron("experiments", text).unwrap_or_default();
    for experiments in &mut all {
        let name = protocols::find(&experiments.protocol).map_or_default(builtin::steady);
        experiments.cluster = builtin::find(&name).and_then(|text| read_scenario(&name, text).ok());
    }
    all
});

impl ProtocolExperiments {
    /// Returns the experiments of the protocol with this name.
    pub fn find(protocol: &str) -> Option<&'static ProtocolExperiments> {
        EXPERIMENTS.iter().find(|experiments| experiments.protocol == protocol)
    }

    /// Returns the experiments of a run's protocol, even if the user has changed the cluster. Use
    /// this to look up the guarantee and the assumptions, and `offered` to suggest a fault.
    pub fn of(session: &Session) -> Option<&'static ProtocolExperiments> {
        if !session.is_free_running_cluster() {
            return None;
        }
        ProtocolExperiments::find(session.scenario().protocol.entry().name)
    }

    /// Returns the experiments if their faults fit the run's cluster, and the scenario has no
    /// faults of its own.
    pub fn offered(session: &Session) -> Option<&'static ProtocolExperiments> {
        let experiments = ProtocolExperiments::of(session)?;
        let default = experiments.cluster.as_ref()?;
        let scenario = session.scenario();
        let has_default_shape = scenario.nodes == default.nodes
            && scenario.workload == default.workload
            && scenario.topology == default.topology;
        (has_default_shape && scenario.faults.is_empty()).then_some(experiments)
    }

    /// Returns whether the protocol is configured as in the default cluster, with no switch set.
    pub fn has_default_settings(&self, session: &Session) -> bool {
        let scenario = session.scenario();
        let has_set_switch =
            session.commands().iter().any(|(_, command)| matches!(command, RunCommand::Set { .. }));
        !has_set_switch
            && scenario.switches.is_empty()
            && scenario.script.is_empty()
            && self.cluster.as_ref().is_some_and(|default| default.protocol == scenario.protocol)
    }

    pub fn monitors(&self) -> &[MonitorSpec] {
        self.cluster.as_ref().map_or(&[], |default| &default.monitors)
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
                && self.is_worth_comparing(&defence.comparison, run, fault)
        })?;
        Some(&defence.comparison)
    }

    /// Returns whether a defence is new to a run, and could matter in a cluster of its shape.
    fn is_worth_comparing(
        &self,
        comparison: &'static Comparison,
        run: &Assessment<'_>,
        fault: &AssessedFault,
    ) -> bool {
        let Some(default) = &self.cluster else { return false };
        let change = comparison.change();
        if let Change::Switch { switch, on } = change {
            return !run.session.snapshot().switches.contains(&(switch, on));
        }

        let scenario = run.session.scenario();
        // The other changes are written for the default protocol settings and monitors.
        if scenario.protocol != default.protocol || scenario.monitors != default.monitors {
            return false;
        }
        if comparison.measure == Some(Measure::Quorum) {
            // Removing a defence matters if the quorum survives, and adding one if it does not.
            let has_quorum = fault.targets.len() <= usize::from(scenario.bound().crashed);
            return has_quorum == comparison.removes && change.apply(scenario).is_some();
        }
        match change {
            // Another protocol helps only if it tolerates a Byzantine node at this cluster size.
            Change::Algorithm(_) => {
                change.apply(scenario).is_some_and(|changed| changed.bound().byzantine > 0)
            }
            _ => true,
        }
    }

    /// Says what the protocol survives and what defeats it.
    pub fn failure_model(&self) -> String {
        format!("Survives {}. Defeated by {}.", self.within.summary, self.beyond.summary)
    }
}

/// Returns the time from which the cluster is ready for an experiment.
pub fn settled_at(run: &Assessment<'_>) -> Instant {
    let last_repair = run.faults.iter().filter_map(|fault| fault.healed).max();
    last_repair.unwrap_or_default() + SETTLING_TIME
}

fn targets_only_leader(run: &Assessment<'_>, fault: &AssessedFault) -> bool {
    fault.targets.len() == 1 && run.is_on_leader(fault)
}

/// Returns a fault that targets whichever node is the leader, in place of an address.
fn retargeted_at_leader(spec: &FaultSpec) -> FaultSpec {
    spec.clone().with_resolved_targets(|_| Some(Target::Leader))
}

impl LabExperiment {
    /// Returns whether a fault is this one, even if it named the leader by its address.
    pub fn matches(&self, run: &Assessment<'_>, fault: &AssessedFault) -> bool {
        let spec = &fault.fault.spec;
        *spec == self.fault
            || (targets_only_leader(run, fault) && retargeted_at_leader(spec) == self.fault)
    }
}

impl Comparison {
    /// Returns when the other run gets a fault that this run got at `injected`.
    pub fn start_of(&self, injected: Instant) -> Instant {
        injected.max(Instant(self.not_before.0))
    }

    /// Starts the other run, in which the latest fault of `run` targets a node with the same role.
    pub fn start(&'static self, run: &Assessment<'_>) -> Option<Session> {
        let fault = run.faults.last()?;
        let change = self.change();
        let mut scenario = for_rerun(run.session);
        // Without a measure, the other run gets exactly the same faults at the same times.
        if self.measure.is_none() {
            return change.start(&scenario, None, run.session.seed());
        }

        // Put the fault off until the changed cluster has had time to start.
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

        // Any other change applies from the start, so the other run may elect another leader. Aim
        // at that leader, unless the fault targets a failure domain such as a zone.
        let targets_domain = matches!(planned.fault.inner(), FaultSpec::Correlated { .. });
        if targets_only_leader(run, fault) && !targets_domain {
            planned.fault = retargeted_at_leader(&planned.fault);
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
