//! The history of each fault: when it acted, whom it reached, and who noticed it.
//!
//! A fault goes through these stages, each marked by a trace record:
//!
//! - *injected*: it is added to the run.
//! - *applied*: one of its *primitives* (low-level effects, such as cutting a link) takes effect on
//!   its *targets*. The record for this is `EventKind::PrimitiveApplied`.
//! - *activated*: the run first differs from the same run without the fault.
//! - *healed*: it is removed.
//!
//! A fault is *noticed* when a monitor raises an alert, or a node shows a `Sign` such as a
//! suspicion, and the fault can explain that.

use faultlab_protocols::protocols::facts::{Facts, Leadership, Notice, Sign};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, FaultId, FaultPrimitive, Instant, NodeSelector,
    ProcessState, Record, Span,
};
use imbl::{OrdMap, Vector};

/// How long after a fault has healed a report that names its target still counts. Detectors act on
/// old evidence for a while.
const GRACE: Span = Span::secs(2);

/// The first time that a fault was noticed in one way.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Noticed {
    pub(crate) record: EventId,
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

/// The trace record at which something happened, and its time.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TracePoint {
    pub record: EventId,
    pub at: Instant,
}

/// The election of a node in place of the former leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Failover {
    pub(crate) record: EventId,
    pub at: Instant,
    pub new_leader: Address,
}

/// The history of one fault. Each item has the id of the record at which it happened.
#[derive(Clone, Debug, Default)]
pub struct FaultHistory {
    pub injected: EventId,
    /// The nodes that the fault has reached. A rollout reaches them one by one.
    pub targets: Vec<(EventId, Address)>,
    pub applied: Option<TracePoint>,
    pub activated: Option<TracePoint>,
    pub healed: Option<TracePoint>,
    /// The first time since the injection that another node replaced the leader.
    pub(crate) failover: Option<Failover>,
    /// The leader before that failover.
    pub replaced: Option<Address>,
    pub(crate) notices: Vec<Noticed>,
}

impl FaultHistory {
    fn has_target(&self, node: Address) -> bool {
        self.targets.iter().any(|(_, target)| *target == node)
    }

    /// Returns whether a primitive cuts the links into the group that the fault already targets.
    ///
    /// A partition cuts both directions, and the targets of each cut are its smaller side, or the
    /// senders in a tie. If n1 and n2 are cut off from n3 and n4, the reverse cut would therefore
    /// make n3 and n4 targets too.
    fn is_reverse_link(&self, primitive: &FaultPrimitive) -> bool {
        let FaultPrimitive::Link { to: NodeSelector::Only(group), .. } = primitive else {
            return false;
        };
        let is_same_as_targets =
            group.len() == self.targets.len() && group.iter().all(|node| self.has_target(*node));
        group.len() > 1 && is_same_as_targets
    }

    /// Logs that one of the fault's primitives was applied in `record`, and the nodes it reached.
    fn observe_primitive(&mut self, record: &Record, primitive: &FaultPrimitive) {
        self.applied.get_or_insert(TracePoint { record: record.id, at: record.at });
        if self.is_reverse_link(primitive) {
            return;
        }
        let targets = primitive.targets().unwrap_or_default();
        for node in targets {
            if node.is_node() && !self.has_target(*node) {
                self.targets.push((record.id, *node));
            }
        }
    }

    /// Returns whether the fault can be what `observer` noticed at `now`, when it blamed `blamed`.
    fn explains(&self, observer: Address, blamed: Option<Address>, now: Instant) -> bool {
        // A latent fault cannot be noticed, and a faulty node's report of its own fault does not
        // count.
        if self.activated.is_none() || self.has_target(observer) {
            return false;
        }
        let blames_target = blamed.is_some_and(|node| self.has_target(node));
        // A healed fault explains only a report that names its target, and only for a short time.
        if let Some(healed) = self.healed {
            return blames_target && now.since(healed.at) <= GRACE;
        }
        // A fault on n1 does not explain a suspicion of n2. One without targets, such as extra
        // load, can explain any report.
        blames_target || blamed.is_none() || self.targets.is_empty()
    }

    fn truncate(&mut self, next: EventId) {
        self.targets.retain(|(record, _)| *record < next);
        self.applied.take_if(|point| point.record >= next);
        self.activated.take_if(|point| point.record >= next);
        self.healed.take_if(|point| point.record >= next);
        if self.failover.is_some_and(|failover| failover.record >= next) {
            self.failover = None;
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
    leader_changes: Vector<LeaderChange>,
    state_changes: Vector<StateChange>,
}

#[derive(Clone, Copy, Debug)]
struct LeaderChange {
    record: EventId,
    leader: Address,
}

/// A crash, pause or restart of a node.
#[derive(Clone, Copy, Debug)]
pub struct StateChange {
    record: EventId,
    pub at: Instant,
    pub node: Address,
    pub state: ProcessState,
}

impl FaultLog {
    pub(crate) fn new(facts: &'static Facts) -> FaultLog {
        FaultLog {
            facts,
            faults: SmallMap::new(),
            activated: 0,
            leader_changes: Vector::new(),
            state_changes: Vector::new(),
        }
    }

    /// Logs what `record` says about a fault. `activations` must already reflect the record.
    pub(crate) fn observe(&mut self, record: &Record, activations: &OrdMap<FaultId, EventId>) {
        if activations.len() != self.activated {
            self.observe_activations(record, activations);
        }
        if let EventKind::StateChanged(state) = record.what
            && let Some(node) = record.who
        {
            self.state_changes.push_back(StateChange {
                record: record.id,
                at: record.at,
                node,
                state,
            });
        }

        match &record.what {
            EventKind::Injected(fault) => {
                let history = FaultHistory { injected: record.id, ..FaultHistory::default() };
                self.faults.insert(*fault, history);
            }
            EventKind::PrimitiveApplied { fault, primitive } => {
                if let Some(history) = self.faults.get_mut(fault) {
                    history.observe_primitive(record, primitive);
                }
            }
            EventKind::Healed(fault) => {
                if let Some(history) = self.faults.get_mut(fault) {
                    history.healed.get_or_insert(TracePoint { record: record.id, at: record.at });
                }
            }
            _ if !self.faults.is_empty() => self.observe_detection(record),
            _ => {}
        }
    }

    /// Logs `record` as the activation of each fault that is newly active.
    fn observe_activations(&mut self, record: &Record, activations: &OrdMap<FaultId, EventId>) {
        self.activated = activations.len();
        for (fault, history) in &mut self.faults {
            if activations.contains_key(fault) {
                history.activated.get_or_insert(TracePoint { record: record.id, at: record.at });
            }
        }
    }

    /// Logs `record` if it is a monitor's alert, or shows that a node has noticed something wrong.
    fn observe_detection(&mut self, record: &Record) {
        if let EventKind::Client(ClientReport::HealthChanged { node, healthy: false, .. }) =
            record.what
            && let Some(monitor) = record.who
        {
            self.notice(record, monitor, Some(node), None);
        } else if let Some(Notice { observer: by, blamed: of, sign }) = (self.facts.notices)(record)
        {
            self.notice(record, by, of, Some(sign));
        }
    }

    /// Adds an observation to each fault that explains it, unless that fault has already been
    /// noticed by the same sign.
    fn notice(
        &mut self,
        record: &Record,
        observer: Address,
        blamed: Option<Address>,
        sign: Option<Sign>,
    ) {
        // Ignore what a faulty node reports: an isolated node suspects everyone, and a Byzantine
        // node may report anything.
        if self.faults.values().any(|fault| fault.healed.is_none() && fault.has_target(observer)) {
            return;
        }

        let explains = |fault: &FaultHistory| fault.explains(observer, blamed, record.at);
        let is_ambiguous =
            blamed.is_none() && self.faults.values().filter(|fault| explains(fault)).count() > 1;
        let noticed = Noticed {
            record: record.id,
            at: record.at,
            by: observer,
            of: blamed,
            sign,
            is_ambiguous,
        };
        for fault in self.faults.values_mut() {
            if explains(fault) && fault.notices.iter().all(|earlier| earlier.sign != sign) {
                fault.notices.push(noticed);
            }
        }
    }

    /// Logs that `leader` began to lead at `record`.
    pub(crate) fn observe_leader(&mut self, record: &Record, leader: Address) {
        let former = self.leader_changes.last().map(|change| change.leader);
        // A re-election is not a failover. Nor is a change of leader if the nodes take turns.
        if former == Some(leader) || self.facts.leadership == Leadership::Rotating {
            return;
        }
        self.leader_changes.push_back(LeaderChange { record: record.id, leader });

        // The first election is not a failover.
        if former.is_none() {
            return;
        }
        for fault in self.faults.values_mut() {
            if fault.failover.is_none() {
                fault.failover =
                    Some(Failover { record: record.id, at: record.at, new_leader: leader });
                fault.replaced = former;
            }
        }
    }

    /// Removes everything from the trace record `next` onwards.
    pub(crate) fn truncate(&mut self, next: EventId) {
        self.faults.retain(|_, fault| fault.injected < next);
        for fault in self.faults.values_mut() {
            fault.truncate(next);
        }
        self.activated = self.faults.values().filter(|fault| fault.activated.is_some()).count();
        self.leader_changes.retain(|change| change.record < next);
        self.state_changes.retain(|change| change.record < next);
    }

    /// Lists the crashes, pauses and restarts before the trace record `next`, oldest first.
    pub(crate) fn process_changes(&self, next: EventId) -> impl Iterator<Item = StateChange> {
        self.state_changes.iter().take_while(move |change| change.record < next).copied()
    }

    /// Returns the history of `fault` before the trace record `next`.
    pub(crate) fn history(&self, fault: FaultId, next: EventId) -> FaultHistory {
        let mut history = self.faults.get(&fault).cloned().unwrap_or_default();
        history.truncate(next);
        history
    }
}
