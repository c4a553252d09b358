//! The history of each fault: when it acted, whom it reached, and who noticed it.

use imbl::{OrdMap, Vector};

use crate::protocols::facts::{Facts, Leadership, Notice, Sign};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, ClientReport, EventId, EventKind, FaultId, Instant, Record, Span};
use crate::sim::{FaultPrimitive, NodeSelector, ProcessState};

/// How long after a fault has healed a report that names its target still counts. Detectors act on
/// old evidence for a while.
const GRACE: Span = Span::secs(2);

/// The first time that a fault was noticed in one way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Noticed {
    pub record: EventId,
    pub at: Instant,
    /// A node or a monitor.
    pub by: Address,
    /// The node that was blamed, if any.
    pub of: Option<Address>,
    /// What the node observed, or `None` for a monitor's alert.
    pub sign: Option<Sign>,
    /// Whether another active fault could equally have been what was noticed.
    pub is_ambiguous: bool,
}

/// The history of one fault. Each item has the id of the record at which it happened.
#[derive(Clone, Debug, Default)]
pub(crate) struct FaultHistory {
    pub injected: EventId,
    /// The nodes that the fault has reached. A rollout reaches them one by one.
    pub targets: Vec<(EventId, Address)>,
    pub applied: Option<(EventId, Instant)>,
    pub activated: Option<(EventId, Instant)>,
    pub healed: Option<(EventId, Instant)>,
    /// The first time since the injection that another node replaced the leader, and that node.
    pub failover: Option<(EventId, Instant, Address)>,
    /// The leader before that failover.
    pub replaced: Option<Address>,
    pub notices: Vec<Noticed>,
}

impl FaultHistory {
    fn has_target(&self, node: Address) -> bool {
        self.targets.iter().any(|(_, target)| *target == node)
    }

    /// Returns whether a primitive cuts the links back into a group that the fault has partitioned.
    /// If the other side is no larger, it would otherwise count as a target too.
    fn is_way_back(&self, primitive: &FaultPrimitive) -> bool {
        let FaultPrimitive::Link { to: NodeSelector::Only(group), .. } = primitive else {
            return false;
        };
        let is_whole = group.len() == self.targets.len();
        group.len() > 1 && is_whole && group.iter().all(|node| self.has_target(*node))
    }

    /// Returns whether the fault can be what `by` noticed at `now` when it blamed `of`.
    fn explains(&self, by: Address, of: Option<Address>, now: Instant) -> bool {
        let is_named = of.is_some_and(|of| self.has_target(of));
        let is_current = self.healed.is_none_or(|(_, at)| is_named && now.since(at) <= GRACE);
        let is_about = is_named || of.is_none() || self.targets.is_empty();
        is_current && is_about && self.activated.is_some() && !self.has_target(by)
    }

    fn truncate(&mut self, next: EventId) {
        self.targets.retain(|(record, _)| *record < next);
        self.applied.take_if(|(record, _)| *record >= next);
        self.activated.take_if(|(record, _)| *record >= next);
        self.healed.take_if(|(record, _)| *record >= next);
        if self.failover.take_if(|(record, ..)| *record >= next).is_some() {
            self.replaced = None;
        }
        self.notices.retain(|notice| notice.record < next);
    }
}

/// The faults of one branch of a run.
#[derive(Clone, Debug)]
pub(crate) struct FaultLog {
    facts: &'static Facts,
    faults: SmallMap<FaultId, FaultHistory>,
    /// Number of faults that have been activated.
    activated: usize,
    /// Each change of leader.
    leaders: Vector<(EventId, Address)>,
    /// Each crash, pause and restart of a node.
    lives: Vector<(EventId, Instant, Address, ProcessState)>,
}

impl FaultLog {
    pub(crate) fn new(facts: &'static Facts) -> FaultLog {
        FaultLog {
            facts,
            faults: SmallMap::new(),
            activated: 0,
            leaders: Vector::new(),
            lives: Vector::new(),
        }
    }

    /// Logs what `record` says about a fault. `activations` must already reflect the record.
    pub(crate) fn observe(&mut self, record: &Record, activations: &OrdMap<FaultId, EventId>) {
        if activations.len() != self.activated {
            self.activated = activations.len();
            for (_, fault) in self.faults.iter_mut().filter(|it| activations.contains_key(it.0)) {
                fault.activated.get_or_insert((record.id, record.at));
            }
        }
        if let (EventKind::Life(state), Some(node)) = (&record.what, record.who) {
            self.lives.push_back((record.id, record.at, node, *state));
        }
        match (&record.what, record.who) {
            (EventKind::Injected(fault), _) => {
                self.faults.insert(
                    *fault,
                    FaultHistory { injected: record.id, ..FaultHistory::default() },
                );
            }
            _ if self.faults.is_empty() => {}
            (EventKind::Pulled { fault, lever: primitive }, _) => {
                let Some(fault) = self.faults.get_mut(fault) else { return };
                fault.applied.get_or_insert((record.id, record.at));
                if fault.is_way_back(primitive) {
                    return;
                }
                for node in primitive.held().unwrap_or_default() {
                    if node.is_node() && !fault.has_target(*node) {
                        fault.targets.push((record.id, *node));
                    }
                }
            }
            (EventKind::Healed(fault), _) => {
                if let Some(fault) = self.faults.get_mut(fault) {
                    fault.healed.get_or_insert((record.id, record.at));
                }
            }
            (EventKind::Client(ClientReport::Judged { node, healthy: false, .. }), Some(by)) => {
                self.notice(record, by, Some(*node), None);
            }
            _ => {
                if let Some(Notice { by, of, sign }) = (self.facts.notices)(record) {
                    self.notice(record, by, of, Some(sign));
                }
            }
        }
    }

    fn notice(&mut self, record: &Record, by: Address, of: Option<Address>, sign: Option<Sign>) {
        // A faulty node is no witness: an isolated node suspects everyone, and a Byzantine node may
        // report anything.
        if self.faults.values().any(|fault| fault.healed.is_none() && fault.has_target(by)) {
            return;
        }
        let (record, at) = (record.id, record.at);
        let explains = |fault: &FaultHistory| fault.explains(by, of, at);
        let is_ambiguous =
            of.is_none() && self.faults.values().filter(|it| explains(it)).count() > 1;
        for fault in self.faults.values_mut().filter(|fault| explains(fault)) {
            if fault.notices.iter().all(|known| known.sign != sign) {
                fault.notices.push(Noticed { record, at, by, of, sign, is_ambiguous });
            }
        }
    }

    /// Logs that `leader` began to lead at `record`.
    pub(crate) fn observe_leader(&mut self, record: &Record, leader: Address) {
        let former = self.leaders.last().map(|(_, former)| *former);
        if former == Some(leader) || self.facts.leadership == Leadership::Rotating {
            return;
        }
        self.leaders.push_back((record.id, leader));
        for fault in self.faults.values_mut().filter(|_| former.is_some()) {
            if fault.failover.is_none() {
                fault.failover = Some((record.id, record.at, leader));
                fault.replaced = former;
            }
        }
    }

    /// Removes everything from the trace record `next` onwards.
    pub(crate) fn truncate(&mut self, next: EventId) {
        self.faults.retain(|_, fault| fault.injected < next);
        self.faults.values_mut().for_each(|fault| fault.truncate(next));
        self.activated = self.faults.values().filter(|fault| fault.activated.is_some()).count();
        self.leaders.retain(|(record, _)| *record < next);
        self.lives.retain(|(record, ..)| *record < next);
    }

    /// Lists the crashes, pauses and restarts before the trace record `next`, oldest first.
    pub(crate) fn lives(
        &self,
        next: EventId,
    ) -> impl Iterator<Item = (Instant, Address, ProcessState)> {
        let so_far = self.lives.iter().take_while(move |(record, ..)| *record < next);
        so_far.map(|&(_, at, node, state)| (at, node, state))
    }

    /// Returns the history of `fault` before the trace record `next`.
    pub(crate) fn history(&self, fault: FaultId, next: EventId) -> FaultHistory {
        let mut history = self.faults.get(&fault).cloned().unwrap_or_default();
        history.truncate(next);
        history
    }
}
