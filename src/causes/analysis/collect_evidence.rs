//! Collects the evidence about one finding from the original run: the harm to clients, abnormal
//! cluster conditions, candidate faults, and mechanisms that contained errors.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::causes::conditions::{ConditionDetector, Focus};
use crate::causes::containment::{self, ContainmentEvent, contained_by_placement};
use crate::causes::counterfactual::leader_swap::Leaders;
use crate::causes::counterfactual::pin_fault_targets;
use crate::causes::counterfactual::rerun::GRACE;
use crate::causes::trace::backward_slice::Slice;
use crate::causes::trace::index::{Index, Memory};
use crate::causes::trace::shorten_causal_path;
use crate::lab::{Scenario, Session};
use crate::oracles::client_harm::HarmLog;
use crate::oracles::{Finding, Signal};
use crate::sim::{
    Address, EventId, EventKind, FaultId, FaultPrimitive, Instant, ProtocolEvent, Record,
    TimedInput,
};

/// Data collected in one pass over a run's trace: the harm to clients and, optionally, abnormal
/// cluster conditions.
#[derive(Debug)]
pub(crate) struct Measurements {
    pub harm: HarmLog,
    pub leaders: Leaders,
    pub detector: Option<ConditionDetector>,
}

impl Measurements {
    /// Creates empty measurements. Harm to clients is always measured. Abnormal conditions are
    /// logged only if `focus` gives the requests and nodes of the failure.
    pub fn new(scenario: &Scenario, is_custom: bool, focus: Option<Focus>) -> Measurements {
        let detector = focus.map(|focus| ConditionDetector::new(scenario, is_custom, focus));
        Measurements { harm: scenario.harm_log(), leaders: Leaders::default(), detector }
    }

    /// Measures a session's run from the trace records that it has not discarded.
    pub fn of_session(session: &Session, focus: Focus) -> Measurements {
        let is_custom = session.custom_protocol().is_some();
        let mut measurements = Measurements::new(session.scenario(), is_custom, Some(focus));
        let (first, next) = Memory::reach(session);
        let signals: Vec<Signal> = session.signals().cloned().collect();
        let mut later = &signals[signals.partition_point(|signal| signal.event() < first)..];
        for record in (first.0..next.0).map_while(|id| session.record(EventId(id))) {
            let own = later.iter().take_while(|signal| signal.event() <= record.id).count();
            measurements.observe(record, &later[..own]);
            later = &later[own..];
        }
        measurements.harm.finalize(session.clock(), &session.verdicts());
        measurements
    }

    pub fn observe(&mut self, record: &Record, signals: &[Signal]) {
        self.harm.observe(record, signals);
        self.leaders.observe(record);
        if let Some(watcher) = &mut self.detector {
            watcher.observe(record, signals);
        }
    }
}

/// Everything that the original run (as opposed to a rerun) shows about the finding under analysis.
#[derive(Debug)]
pub(super) struct OriginalRun {
    pub measurements: Measurements,
    /// The run's inputs, with each fault's target (such as "the leader") replaced by the nodes that
    /// it actually affected.
    pub pinned_inputs: Vec<TimedInput>,
    pub slice: Slice,
    /// When each fault was first applied, and the record of its first effect.
    pub onsets: BTreeMap<FaultId, (Instant, EventId)>,
    /// When each fault was healed, if it was.
    pub ends: BTreeMap<FaultId, Instant>,
    /// The nodes that each fault affected.
    pub targets: BTreeMap<FaultId, BTreeSet<Address>>,
    /// What each fault applied.
    pub primitives: Vec<(FaultId, Arc<FaultPrimitive>)>,
    pub containments: Vec<ContainmentEvent>,
    /// Number of times each mechanism contained an error, up to shortly after the finding.
    pub containment_counts: BTreeMap<&'static str, u32>,
}

impl OriginalRun {
    pub fn read(
        memory: &dyn Memory,
        (scenario, inputs): (&Scenario, &[TimedInput]),
        finding: &Finding,
        measurements: Measurements,
    ) -> OriginalRun {
        let index = Index::read(memory, memory.reach().1, &scenario.network);
        let mut slice = Slice::cut(memory, &index, finding);
        for proposal in &mut slice.proposals {
            proposal.path = shorten_causal_path::shorten_path(memory, &proposal.path);
        }
        let applied = memory.pulled();
        let (mut onsets, mut targets) = (BTreeMap::new(), BTreeMap::<_, BTreeSet<_>>::new());
        let mut primitives = Vec::new();
        for record in &applied {
            if let EventKind::Pulled { fault, lever: ref primitive } = record.what {
                targets.entry(fault).or_default().extend(primitive.held().unwrap_or_default());
                primitives.push((fault, Arc::clone(primitive)));
                let effect = index.effects.get(&fault).copied().unwrap_or(record.id);
                onsets.entry(fault).or_insert((record.at, effect));
            }
        }
        let mut ends = BTreeMap::new();
        for record in index.levers.keys().filter_map(|id| memory.record(*id)) {
            if let EventKind::Healed(fault) = record.what {
                ends.insert(fault, record.at);
            }
        }
        let suspects: Vec<FaultId> = slice.proposals.iter().map(|it| it.fault).collect();
        let begin = index.levers.iter().find(|(_, fault)| suspects.contains(fault));
        let begin = begin.map_or(finding.event, |(id, _)| *id);
        let conditions = measurements.detector.iter().flat_map(|watcher| &watcher.log.conditions);
        let errors =
            conditions.filter(|it| it.finding().is_some() && slice.holds(it.first().event));
        let (errors, end) = (errors.collect::<Vec<_>>(), finding.at + containment::LOOK_AHEAD);
        let mut containments = containment::find(memory, &index, (&suspects, begin), &errors, end);
        containments.extend(contained_by_placement::contained_by_placement(
            memory,
            &index,
            (&suspects, inputs),
            scenario.nodes,
        ));
        let pinned_inputs = pin_fault_targets::pin(inputs, &applied);
        let containment_counts = count_containments(memory, finding.at + GRACE);
        OriginalRun {
            measurements,
            pinned_inputs,
            slice,
            onsets,
            ends,
            targets,
            primitives,
            containments,
            containment_counts,
        }
    }

    /// Lists the faults that were applied at or before `cutoff`.
    pub fn faults_until(&self, cutoff: Instant) -> BTreeSet<FaultId> {
        self.onsets.iter().filter(|(_, (at, _))| *at <= cutoff).map(|(fault, _)| *fault).collect()
    }
}

fn count_containments(memory: &dyn Memory, until: Instant) -> BTreeMap<&'static str, u32> {
    let mut counts = BTreeMap::new();
    let known = (memory.reach().0.0..).map_while(|id| memory.record(EventId(id)));
    for record in known.take_while(|record| record.at <= until) {
        if let EventKind::Noted(ProtocolEvent::Contained { by, .. }) = record.what {
            *counts.entry(by).or_default() += 1;
        }
    }
    counts
}
