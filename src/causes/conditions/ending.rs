//! The counts and end times of an explanation. They come from the whole run, and not from the
//! conditions that were selected. A step has none unless `checks` can work it out again.

use std::collections::{BTreeMap, BTreeSet};

use super::ConditionDetector;
use super::condition_kind::ConditionKind;
use super::condition_log::{Condition, ConditionLog, Fact};
use super::monitoring::Monitoring;
use super::step::Step;
use crate::lab::Scenario;
use crate::sim::{Address, DecisionKind, DropReason, EventKind, FaultId, Instant, Record};

/// The errors of oracles that are over when they are cleared. Others are merely no longer watched.
const CLEARED_WHEN_OVER: [&str; 4] = ["no leader", "two leaders", "stale leader", "locked out"];

/// Records that are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Counted {
    DroppedBy(FaultId),
    /// Like `DroppedBy`, for a fault that also drops probes, which are not counted.
    DroppedBesidesProbes(FaultId),
    /// Messages to a node that is down.
    MissedBy(Address),
    Decisions(Address, DecisionKind),
    FailedWritesRead,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// The sentence stops being true.
    Until(Instant),
    /// The number of such records in the run, and the time of the last.
    Total(Counted, u64, Instant),
}

impl Ending {
    pub const fn at(self) -> Instant {
        let (Ending::Until(at) | Ending::Total(.., at)) = self;
        at
    }
}

#[derive(Debug)]
pub(crate) struct Totals {
    monitoring: Monitoring,
    counts: BTreeMap<Counted, (u64, Instant)>,
    /// The faults that have dropped a probe or its response.
    drop_probes: BTreeSet<FaultId>,
}

impl Totals {
    pub fn new(scenario: &Scenario) -> Totals {
        let monitoring = Monitoring::new(scenario);
        Totals { monitoring, counts: BTreeMap::new(), drop_probes: BTreeSet::new() }
    }

    pub fn observe(&mut self, record: &Record) {
        let counted = match (&record.what, record.who, record.decision()) {
            (EventKind::Withheld { why: DropReason::Fault(fault), from, .. }, Some(to), _)
                if self.monitoring.includes(*from, to) =>
            {
                self.drop_probes.insert(*fault);
                return;
            }
            (EventKind::Withheld { why: DropReason::Fault(it), .. }, ..) => Counted::DroppedBy(*it),
            (EventKind::Withheld { why: DropReason::Down, .. }, Some(to), _) => {
                Counted::MissedBy(to)
            }
            (.., Some((who, decision))) => Counted::Decisions(who, decision.kind),
            _ => return,
        };
        let total = self.counts.entry(counted).or_default();
        *total = (total.0 + 1, record.at);
    }
}

/// If a condition says that a node goes on waiting, returns when it stopped, if it has.
pub(super) fn end_of_wait(condition: &Condition, log: &ConditionLog) -> Option<Instant> {
    match condition.fact.kind {
        ConditionKind::Decided { kind: DecisionKind::StaysInDoubt(_), .. } => {
            let mut last = Instant::ZERO;
            for event in condition.events() {
                let end = *log.doubts.get(&(condition.fact.node?, event.size))?;
                last = last.max(end?);
            }
            Some(last)
        }
        ConditionKind::Reported("in doubt", _) => Some(condition.state()?.to?.at),
        _ => None,
    }
}

impl ConditionDetector {
    /// Returns when a state ended permanently, going on through its successors that differ in details.
    fn end_of(&self, first: &Condition) -> Option<Instant> {
        let key = |it: &Fact| (it.kind.id(), it.node, it.peer, it.label);
        let same = self.log.conditions.iter().filter(|it| key(&it.fact) == key(&first.fact));
        let mut end = first.state()?.to?;
        for state in same.filter_map(Condition::state).filter(|it| it.from > first.first()) {
            end = state.to.filter(|_| state.from.at <= end.at)?.max(end);
        }
        Some(end.at)
    }

    pub fn ending(&self, step: &Step<'_>) -> Option<Ending> {
        use ConditionKind as K;
        let (main, until) = (step.main(), || self.end_of(step.main()).map(Ending::Until));
        let total = |counted| {
            self.totals
                .counts
                .get(&counted)
                .map(|(count, last)| Ending::Total(counted, *count, *last))
        };
        match main.fact.kind {
            K::Reported(property, _) if CLEARED_WHEN_OVER.contains(&property) => until(),
            K::QuorumLost { total, needed, .. }
                if needed < total && !self.cluster.configurations.can_change() =>
            {
                until()
            }
            K::QueueFull if step.nodes().len() == 1 && step.conditions.len() == 1 => until(),
            K::Dropped(DropReason::Fault(fault)) if self.totals.drop_probes.contains(&fault) => {
                let (count, last) = self.totals.counts.get(&Counted::DroppedBy(fault))?;
                Some(Ending::Total(Counted::DroppedBesidesProbes(fault), *count, *last))
            }
            K::Dropped(DropReason::Fault(fault)) => total(Counted::DroppedBy(fault)),
            K::Dropped(DropReason::Down) if step.peers().len() == 1 => {
                total(Counted::MissedBy(main.fact.peer?))
            }
            K::Decided { kind, is_own: false, .. } => {
                total(Counted::Decisions(main.fact.node?, kind))
            }
            K::FailedWriteRead => Some(Ending::Total(
                Counted::FailedWritesRead,
                step.count(),
                main.events().last()?.record.at,
            )),
            _ => None,
        }
    }
}
