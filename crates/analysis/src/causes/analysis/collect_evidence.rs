//! Collects the evidence about one finding from the original run: the harm to clients, abnormal
//! cluster conditions, candidate faults, and mechanisms that contained errors.
//!
//! `Measurements` are taken of the original run and of each rerun. `OriginalRun` adds what only the
//! original's trace (a `Memory`) is searched for. A *primitive* is one low-level effect of a fault,
//! such as cutting a link. The trace records its application as `EventKind::PrimitiveApplied`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use faultlab_lab::{Scenario, Session};
use faultlab_protocols::oracles::client_harm::HarmLog;
use faultlab_protocols::oracles::{Finding, Signal};
use faultlab_sim::{
    Address, EventId, EventKind, FaultId, FaultPrimitive, Instant, ProtocolEvent, Record,
    TimedInput,
};

use crate::causes::conditions::condition_log::Condition;
use crate::causes::conditions::{ConditionDetector, Focus};
use crate::causes::containment::contained_by_placement::contained_by_placement;
use crate::causes::containment::{self, ContainmentEvent, SearchScope};
use crate::causes::counterfactual::leader_swap::Leaders;
use crate::causes::counterfactual::pin_fault_targets;
use crate::causes::counterfactual::rerun::GRACE;
use crate::causes::trace::backward_slice::Slice;
use crate::causes::trace::index::{Index, Memory};
use crate::causes::trace::shorten_causal_path;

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
    pub(crate) fn new(scenario: &Scenario, is_custom: bool, focus: Option<Focus>) -> Measurements {
        let detector = focus.map(|focus| ConditionDetector::new(scenario, is_custom, focus));
        Measurements { harm: scenario.harm_log(), leaders: Leaders::default(), detector }
    }

    /// Measures a session's run from the trace records that it has not discarded.
    pub(crate) fn of_session(session: &Session, focus: Focus) -> Measurements {
        let is_custom = session.custom_protocol().is_some();
        let mut measurements = Measurements::new(session.scenario(), is_custom, Some(focus));
        // Replay the stored records, each with the oracle signals that it triggered. Both lists are
        // ordered by record ID.
        let (first, next) = Memory::reach(session);
        let signals: Vec<Signal> = session.signals().cloned().collect();
        let mut unread = &signals[signals.partition_point(|signal| signal.event() < first)..];
        for record in (first.0..next.0).map_while(|id| session.record(EventId(id))) {
            let count = unread.iter().take_while(|signal| signal.event() <= record.id).count();
            let (signals_of_record, later) = unread.split_at(count);
            measurements.observe(record, signals_of_record);
            unread = later;
        }
        measurements.harm.finalize(session.clock(), &session.verdicts());
        measurements
    }

    pub(crate) fn observe(&mut self, record: &Record, signals: &[Signal]) {
        self.harm.observe(record, signals);
        self.leaders.observe(record);
        if let Some(detector) = &mut self.detector {
            detector.observe(record, signals);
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
    /// The records that led to the finding, and the candidate faults among them.
    pub slice: Slice,
    pub onsets: BTreeMap<FaultId, Onset>,
    /// When each fault was healed, if it was.
    pub healed_at: BTreeMap<FaultId, Instant>,
    /// The nodes that each fault affected.
    pub targets: BTreeMap<FaultId, BTreeSet<Address>>,
    /// The primitives that were applied, each under the ID of its fault.
    pub primitives: Vec<(FaultId, Arc<FaultPrimitive>)>,
    pub containments: Vec<ContainmentEvent>,
    /// Number of times each mechanism contained an error, up to shortly after the finding.
    pub containment_counts: BTreeMap<&'static str, u32>,
}

/// The beginning of a fault.
#[derive(Debug)]
pub(super) struct Onset {
    /// When the fault was first applied.
    pub at: Instant,
    /// The record of its first effect or, if it had none, of its first application.
    pub first_effect: EventId,
}

impl OriginalRun {
    /// Reads the evidence about `finding` from `trace`. `inputs` are the run's timed commands, such
    /// as fault injections.
    pub(crate) fn read(
        trace: &dyn Memory,
        scenario: &Scenario,
        inputs: &[TimedInput],
        finding: &Finding,
        measurements: Measurements,
    ) -> OriginalRun {
        // Search backwards from the finding for candidate faults (`proposals`).
        let (_, next_record) = trace.reach();
        let index = Index::read(trace, next_record, &scenario.network);
        let mut slice = Slice::cut(trace, &index, finding);
        for proposal in &mut slice.proposals {
            proposal.path = shorten_causal_path::shorten_path(trace, &proposal.path);
        }

        // Find the mechanisms that contained the effects of those faults.
        let suspects: Vec<FaultId> =
            slice.proposals.iter().map(|proposal| proposal.fault).collect();
        let scope = SearchScope {
            suspects: &suspects,
            first_record: containment::first_fault_record(&index, &suspects)
                .unwrap_or(finding.event),
            until: finding.at + containment::LOOK_AHEAD,
        };
        let errors = errors_in_slice(&measurements, &slice);
        let mut containments = containment::find(trace, &index, scope, &errors);
        containments.extend(contained_by_placement(
            trace,
            &index,
            &suspects,
            inputs,
            scenario.nodes,
        ));

        // Note when and where each fault was applied.
        let applied = trace.applied_primitives();
        let mut original = OriginalRun {
            measurements,
            pinned_inputs: pin_fault_targets::pin(inputs, &applied),
            slice,
            onsets: BTreeMap::new(),
            healed_at: healing_times(trace, &index),
            targets: BTreeMap::new(),
            primitives: Vec::new(),
            containments,
            containment_counts: count_containments(trace, finding.at + GRACE),
        };
        for record in applied {
            original.add_applied_primitive(record, &index);
        }
        original
    }

    fn add_applied_primitive(&mut self, record: &Record, index: &Index) {
        let EventKind::PrimitiveApplied { fault, primitive } = &record.what else {
            return;
        };
        self.targets.entry(*fault).or_default().extend(primitive.targets().unwrap_or_default());
        self.primitives.push((*fault, Arc::clone(primitive)));
        let first_effect = index.effects.get(fault).copied().unwrap_or(record.id);
        self.onsets.entry(*fault).or_insert(Onset { at: record.at, first_effect });
    }

    /// Lists the faults that were applied at or before `cutoff`.
    pub(crate) fn faults_until(&self, cutoff: Instant) -> BTreeSet<FaultId> {
        self.onsets
            .iter()
            .filter(|(_, onset)| onset.at <= cutoff)
            .map(|(fault, _)| *fault)
            .collect()
    }
}

/// Lists the errors that oracles reported on the causal path to the finding.
fn errors_in_slice<'a>(measurements: &'a Measurements, slice: &Slice) -> Vec<&'a Condition> {
    let Some(detector) = &measurements.detector else { return Vec::new() };
    let conditions = detector.log.conditions.iter();
    conditions
        .filter(|condition| {
            condition.finding().is_some() && slice.contains(condition.first().event)
        })
        .collect()
}

fn healing_times(trace: &dyn Memory, index: &Index) -> BTreeMap<FaultId, Instant> {
    let mut times = BTreeMap::new();
    for record in index.fault_records.keys().filter_map(|id| trace.record(*id)) {
        if let EventKind::Healed(fault) = record.what {
            times.insert(fault, record.at);
        }
    }
    times
}

/// Counts how often each mechanism contained an error, up to `until`.
fn count_containments(trace: &dyn Memory, until: Instant) -> BTreeMap<&'static str, u32> {
    let (EventId(first), _) = trace.reach();
    let records = (first..).map_while(|id| trace.record(EventId(id)));
    let mut counts = BTreeMap::new();
    for record in records.take_while(|record| record.at <= until) {
        if let EventKind::Noted(ProtocolEvent::Contained { by: mechanism, .. }) = record.what {
            *counts.entry(mechanism).or_default() += 1;
        }
    }
    counts
}
