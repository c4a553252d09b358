//! Works out how a step of an explanation ends: when its state stopped holding, or how often its
//! event occurred and when it last did.
//!
//! These figures come from the whole run, and not from the conditions that were selected. A kind of
//! step has an [`Ending`] only if the tests can recompute it from the raw trace.
//!
//! A *step* is one sentence about an abnormal condition. Its ending supplies a phrase such as "F1
//! drops 12 messages" or "n2 misses 40 messages". A *probe* is a monitor's or a health check's
//! request.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_lab::Scenario;
use faultlab_sim::{Address, DecisionKind, DropReason, EventKind, FaultId, Instant, Record};

use super::ConditionDetector;
use super::condition_kind::ConditionKind;
use super::condition_log::{Condition, ConditionLog, Fact};
use super::monitoring::Monitoring;
use super::step::Step;

/// The errors that are really over when an oracle clears them. Others may be cleared only because
/// the oracle has stopped watching.
const CLEARED_WHEN_OVER: [&str; 4] = ["no leader", "two leaders", "stale leader", "locked out"];

/// A class of trace records that is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Counted {
    /// Messages that a fault drops.
    DroppedBy(FaultId),
    /// Like `DroppedBy`, for a fault that also drops probes, which are not counted.
    DroppedBesidesProbes(FaultId),
    /// Messages to a node that is down.
    MissedBy(Address),
    /// One node's decisions of one kind.
    Decisions(Address, DecisionKind),
    /// Writes that were read although their clients gave up.
    FailedWritesRead,
}

/// How a step ends: `Until` for a state, and `Total` for a recurring event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// The time at which the step's state stopped holding.
    Until(Instant),
    /// The number of such records in the run, and the time of the last.
    Total(Counted, u64, Instant),
}

impl Ending {
    pub(crate) const fn at(self) -> Instant {
        let (Ending::Until(at) | Ending::Total(.., at)) = self;
        at
    }
}

#[derive(Debug, Default)]
struct Tally {
    count: u64,
    last_at: Instant,
}

/// Counts dropped messages and decisions over a whole run.
#[derive(Debug)]
pub(crate) struct Totals {
    monitoring: Monitoring,
    tallies: BTreeMap<Counted, Tally>,
    /// The faults that have dropped a probe or its response.
    faults_dropping_probes: BTreeSet<FaultId>,
}

impl Totals {
    pub(crate) fn new(scenario: &Scenario) -> Totals {
        Totals {
            monitoring: Monitoring::new(scenario),
            tallies: BTreeMap::new(),
            faults_dropping_probes: BTreeSet::new(),
        }
    }

    pub(crate) fn observe(&mut self, record: &Record) {
        if let Some((node, decision)) = record.decision() {
            self.count(Counted::Decisions(node, decision.kind), record.at);
        }
        let EventKind::Dropped { why: reason, from, .. } = record.what else { return };
        match (reason, record.who) {
            (DropReason::Fault(fault), Some(to)) if self.monitoring.includes(from, to) => {
                self.faults_dropping_probes.insert(fault);
            }
            (DropReason::Fault(fault), _) => self.count(Counted::DroppedBy(fault), record.at),
            (DropReason::Down, Some(to)) => self.count(Counted::MissedBy(to), record.at),
            _ => {}
        }
    }

    fn count(&mut self, counted: Counted, at: Instant) {
        let tally = self.tallies.entry(counted).or_default();
        tally.count += 1;
        tally.last_at = at;
    }

    fn total(&self, counted: Counted) -> Option<Ending> {
        let tally = self.tallies.get(&counted)?;
        Some(Ending::Total(counted, tally.count, tally.last_at))
    }

    /// Like `total`, but also says whether the count leaves out probes that the fault dropped.
    fn total_dropped_by(&self, fault: FaultId) -> Option<Ending> {
        let tally = self.tallies.get(&Counted::DroppedBy(fault))?;
        let counted = if self.faults_dropping_probes.contains(&fault) {
            Counted::DroppedBesidesProbes(fault)
        } else {
            Counted::DroppedBy(fault)
        };
        Some(Ending::Total(counted, tally.count, tally.last_at))
    }
}

impl ConditionDetector {
    /// Returns how a step ends, if that is known.
    pub(crate) fn ending(&self, step: &Step<'_>) -> Option<Ending> {
        use ConditionKind as K;
        let main = step.main();
        match main.fact.kind {
            K::Reported(property, _) if CLEARED_WHEN_OVER.contains(&property) => {
                self.end_of_state(main)
            }
            // Only for a fixed set of voters, of which a quorum does not need all.
            K::QuorumLost { total, needed, .. }
                if needed < total && !self.cluster.configurations.can_change() =>
            {
                self.end_of_state(main)
            }
            // One end time describes the step only if one queue filled up once.
            K::QueueFull if step.nodes().len() == 1 && step.conditions.len() == 1 => {
                self.end_of_state(main)
            }
            K::Dropped(DropReason::Fault(fault)) => self.totals.total_dropped_by(fault),
            // The totals are kept for each recipient, so the step must have only one.
            K::Dropped(DropReason::Down) if step.peers().len() == 1 => {
                self.totals.total(Counted::MissedBy(main.fact.peer?))
            }
            // The total counts all such decisions of the node, so it does not fit a step that is
            // only about the failure's own.
            K::Decided { kind, concerns_failure: false, .. } => {
                self.totals.total(Counted::Decisions(main.fact.node?, kind))
            }
            K::FailedWriteRead => {
                let last_at = main.events().last()?.record.at;
                Some(Ending::Total(Counted::FailedWritesRead, step.count(), last_at))
            }
            _ => None,
        }
    }

    /// Returns when a state ended permanently. A later state that differs only in details, and
    /// follows without a gap, continues it. Returns `None` if it still holds, or recurs after a
    /// gap.
    fn end_of_state(&self, first: &Condition) -> Option<Ending> {
        let mut end = first.state()?.to?;
        for condition in &self.log.conditions {
            if let Some(state) = condition.state()
                && state.from > first.first()
                && is_same_but_for_details(&condition.fact, &first.fact)
            {
                if state.from.at > end.at {
                    return None;
                }
                end = end.max(state.to?);
            }
        }
        Some(Ending::Until(end.at))
    }
}

fn is_same_but_for_details(one: &Fact, other: &Fact) -> bool {
    one.kind.id() == other.kind.id()
        && one.node == other.node
        && one.peer == other.peer
        && one.label == other.label
}

/// If a condition says that a participant is in doubt about transactions, returns when it learned
/// the last of their outcomes. Returns `None` if it is still waiting.
pub(super) fn end_of_doubt(condition: &Condition, log: &ConditionLog) -> Option<Instant> {
    match condition.fact.kind {
        ConditionKind::Decided { kind: DecisionKind::StaysInDoubt(_), .. } => {
            let mut last = Instant::ZERO;
            for event in condition.events() {
                let transaction = event.detail;
                let end = *log.in_doubt_until.get(&(condition.fact.node?, transaction))?;
                last = last.max(end?);
            }
            Some(last)
        }
        ConditionKind::Reported("in doubt", _) => Some(condition.state()?.to?.at),
        _ => None,
    }
}
