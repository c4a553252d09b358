//! The global state of a run, derived from its records: process states, leaders, faults, logs,
//! decisions and requests.
//!
//! No node has this view. It is updated once for all oracles before they receive a record, so it
//! already reflects that record.
//!
//! The liveness oracles ask how long the cluster has had to recover, in two senses:
//!
//! - It is *stable* while no fault is active and all nodes are running.
//! - It is *settled* while faults and process states do not change, and no more nodes are faulty or
//!   stopped than it must tolerate. Five Raft nodes with one crashed are settled, but not stable.

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, FaultId, FaultPrimitive, Instant, NodeSelector, Op,
    Outcome, ProcessState, ProtocolEvent, Record, Role, Span,
};
use imbl::OrdMap;

use super::client_history::History;
use super::exposure::Exposure;
use super::log_tracker::{Decision, Entry, Log, LogTracker};
use super::observed_health::ObservedHealth;
use super::scenario_facts::ScenarioFacts;
use crate::oracles::Bounds;
use crate::oracles::misbehaviour::newly_byzantine;

/// The actual state of one node.
#[derive(Clone, Debug, Default)]
pub struct Member {
    /// Whether the process is running, paused or crashed.
    pub process_state: ProcessState,
    /// The event of the last process state change.
    pub changed: EventId,
    /// The role that the node last reported, or `Follower` if it has crashed.
    pub role: Role,
    /// The highest epoch (term, ballot or view) that the node has reported since it last started.
    pub epoch: u64,
    /// The event of the last role change.
    pub took_role: EventId,
    /// The node's log. For a crashed node, this is its log at the time of the crash.
    pub log: Log,
    /// Number of committed entries that the node's log held just before its last restart.
    pub held_before: u64,
    /// Whether the node has run before, so that its next boot is a restart.
    has_booted: bool,
    /// Whether the node is a non-voting learner. This survives restarts.
    is_learner: bool,
}

impl Member {
    /// Returns whether the node is alive, that is, running or paused.
    pub fn is_alive(&self) -> bool {
        !self.is_crashed()
    }

    /// Returns whether the process is running: neither paused nor crashed.
    pub(crate) const fn is_up(&self) -> bool {
        matches!(self.process_state, ProcessState::Up)
    }

    pub(crate) const fn is_paused(&self) -> bool {
        matches!(self.process_state, ProcessState::Paused)
    }

    pub(crate) const fn is_crashed(&self) -> bool {
        matches!(self.process_state, ProcessState::Down)
    }

    /// Returns whether the node has ever reported a role, such as leader or follower.
    pub(crate) fn has_reported_role(&self) -> bool {
        self.took_role != EventId::default()
    }

    /// Returns whether the node is a non-voting learner, whose replica does not count towards a
    /// quorum.
    pub(crate) fn only_listens(&self) -> bool {
        self.is_learner
    }

    /// Returns `running` or `only paused`, for messages such as "n1 suspects n2, which is only
    /// paused". The node must not have crashed.
    pub(crate) const fn way_of_life(&self) -> &'static str {
        if self.is_paused() { "only paused" } else { "running" }
    }
}

/// The first leader of an epoch (a term, ballot or view).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct EpochLeader {
    /// The leader's address.
    pub leader: Address,
    /// The trace record at which the node became leader.
    pub(crate) event: EventId,
}

/// A log truncation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Cut {
    /// The first log index that was removed.
    pub slot: u64,
    /// The first log entry that was removed.
    pub entry: Entry,
}

/// The global state of a run.
#[derive(Clone, Debug)]
pub struct GroundTruth {
    pub(crate) facts: ScenarioFacts,
    epoch_noun: &'static str,
    /// The number of unavailable nodes that the cluster must tolerate.
    tolerated_nodes: u16,
    /// The time within which a settled cluster must make progress.
    progress_bound: Span,
    deadline: Span,

    members: Vec<Member>,
    /// The number of paused or crashed nodes.
    stopped_count: u32,
    /// The nodes that have ever been Byzantine.
    byzantine: Vec<Address>,
    /// The node that restarted with the last record. The next record reports what it recovered.
    restarting: Option<Address>,
    current_leaders: Vec<Address>,
    epoch_leaders: OrdMap<u64, EpochLeader>,

    /// The active faults, each with its injection event.
    active_faults: SmallMap<FaultId, EventId>,
    /// The nodes that each fault affects, directly or through their links.
    affected_nodes: SmallMap<FaultId, Vec<Address>>,
    /// For each node, the last time that a fault affecting it was healed.
    last_healed: SmallMap<Address, Instant>,
    stable_since: Option<Instant>,
    settled_since: Option<Instant>,

    logs: LogTracker,
    /// The acknowledgements that came before their write's first decision, by `CallId::key`.
    early_acknowledgements: OrdMap<u64, EventId>,
    exposure: Exposure,
    history: History,
    observed_health: ObservedHealth,
    has_transactions: bool,
    /// Whether any write has been acknowledged or any value decided.
    has_value: bool,

    // What the last record did. The accessor of each field has the details.
    just_restarted: Option<Address>,
    last_truncation: Option<Cut>,
    first_decided: Option<u64>,
    decision: Option<Decision>,
    appended: Option<Entry>,
}

impl GroundTruth {
    /// Creates the initial state, with `nodes` running nodes and no faults.
    pub fn new(nodes: u16, bounds: &Bounds) -> GroundTruth {
        GroundTruth {
            facts: ScenarioFacts::default(),
            epoch_noun: bounds.epoch,
            tolerated_nodes: 0,
            progress_bound: bounds.progress_within,
            deadline: bounds.deadline,
            members: vec![Member::default(); usize::from(nodes)],
            stopped_count: 0,
            byzantine: Vec::new(),
            restarting: None,
            current_leaders: Vec::new(),
            epoch_leaders: OrdMap::new(),
            active_faults: SmallMap::new(),
            affected_nodes: SmallMap::new(),
            last_healed: SmallMap::new(),
            stable_since: Some(Instant::ZERO),
            settled_since: Some(Instant::ZERO),
            logs: LogTracker::default(),
            early_acknowledgements: OrdMap::new(),
            exposure: Exposure::default(),
            history: History::default(),
            observed_health: ObservedHealth::new(nodes, bounds.on_time),
            has_transactions: false,
            has_value: false,
            just_restarted: None,
            last_truncation: None,
            first_decided: None,
            decision: None,
            appended: None,
        }
    }

    /// Sets the number of unavailable nodes that the cluster must tolerate.
    pub(crate) fn set_tolerated(&mut self, nodes: u16) {
        self.tolerated_nodes = nodes;
    }

    /// Returns the protocol's name for an epoch, such as `term` or `view`.
    pub const fn epoch_name(&self) -> &'static str {
        self.epoch_noun
    }

    /// Returns the number of nodes.
    pub fn nodes(&self) -> u16 {
        self.members.len() as u16
    }

    /// Returns the state of a node, or `None` if the address is not a node of this cluster.
    pub fn member(&self, node: Address) -> Option<&Member> {
        self.members.get(member_index(node)?)
    }

    /// Iterates over the nodes in address order.
    pub fn members(&self) -> impl Iterator<Item = (Address, &Member)> {
        (1..).map(Address::Node).zip(&self.members)
    }

    /// Iterates over the paused or crashed nodes in address order.
    pub(crate) fn stopped_nodes(&self) -> impl Iterator<Item = Address> {
        self.members().filter(|(_, member)| !member.is_up()).map(|(node, _)| node)
    }

    /// Returns the live nodes that act as leader, in the order in which they became leader.
    pub(crate) fn current_leaders(&self) -> &[Address] {
        &self.current_leaders
    }

    /// Returns the first leader of `epoch`.
    pub(crate) fn epoch_leader(&self, epoch: u64) -> Option<EpochLeader> {
        self.epoch_leaders.get(&epoch).copied()
    }

    /// Returns the highest epoch that has had a leader, and its first leader.
    pub fn last_led(&self) -> Option<(u64, EpochLeader)> {
        self.epoch_leaders.get_max().map(|(epoch, leader)| (*epoch, *leader))
    }

    /// Iterates over the active faults and their injection events.
    pub fn faults(&self) -> impl Iterator<Item = (FaultId, EventId)> {
        self.active_faults.iter().map(|(fault, event)| (*fault, *event))
    }

    /// Returns the time since which the system has been stable, meaning that no fault is active and
    /// all nodes are running.
    pub(crate) fn stable_since(&self) -> Option<Instant> {
        self.stable_since
    }

    /// Returns how long no fault has been active and all nodes have been running, or zero if that
    /// is not the case now.
    pub(crate) fn stable_for(&self, now: Instant) -> Span {
        self.stable_since.map_or(Span::ZERO, |since| now.since(since))
    }

    /// Returns how long the system has been settled, or zero if it is not. It is settled while
    /// faults and process states do not change, and no more nodes are faulty or stopped than the
    /// cluster tolerates.
    pub(crate) fn settled_for(&self, now: Instant) -> Span {
        self.settled_since.map_or(Span::ZERO, |since| now.since(since))
    }

    /// Returns whether no more nodes are faulty or stopped than the cluster tolerates.
    pub(crate) const fn is_settled(&self) -> bool {
        self.settled_since.is_some()
    }

    /// Returns whether the cluster is still allowed time to recover: it has settled, but less than
    /// `progress_bound` ago. A cluster that is not settled is not recovering.
    pub(crate) fn is_recovering(&self, now: Instant) -> bool {
        self.settled_since.is_some_and(|since| now.since(since) < self.progress_bound)
    }

    /// Returns whether the cluster should have recovered by now. That is so once faults and process
    /// states have not changed for longer than `bound`, provided that no more nodes are faulty or
    /// stopped than the cluster must tolerate.
    pub(crate) fn has_had_time_to_recover(&self, now: Instant, bound: Span) -> bool {
        self.settled_for(now) > bound
    }

    /// Returns the committed log.
    pub fn logs(&self) -> &LogTracker {
        &self.logs
    }

    /// Returns what has happened so far that could reveal a violation.
    pub(crate) const fn exposure(&self) -> &Exposure {
        &self.exposure
    }

    /// Returns the time within which a settled cluster must make progress.
    pub(crate) const fn progress_bound(&self) -> Span {
        self.progress_bound
    }

    /// Returns the time after which a client gives up on a request.
    pub(crate) const fn deadline(&self) -> Span {
        self.deadline
    }

    /// Returns the history of client requests.
    pub fn history(&self) -> &History {
        &self.history
    }

    /// Returns whether the cluster is still electing its first leader, without a fault. Two nodes
    /// can time out at nearly the same moment, and one then replaces the other. That is no error.
    pub(crate) fn is_starting(&self, now: Instant) -> bool {
        now < self.facts.first_request && !self.exposure().has_fault
    }

    /// Returns whether a response with this outcome rejects or aborts its request.
    ///
    /// `Refused` has two meanings. With transactions, or before any value exists, the request
    /// failed. Otherwise it is the correct response of a write-once register, such as single-decree
    /// Paxos, that already has its value.
    pub(crate) fn is_rejection(&self, outcome: Outcome) -> bool {
        match outcome {
            Outcome::Refused => self.has_transactions || !self.has_value,
            _ => outcome.failure().is_some(),
        }
    }

    /// Returns node health as observed by clients and monitors.
    pub fn observed_health(&self) -> &ObservedHealth {
        &self.observed_health
    }

    /// Returns whether a node's role and log are known. They are not once it has been Byzantine,
    /// because its protocol events are ignored from then on.
    pub fn was_never_byzantine(&self, node: Address) -> bool {
        !self.byzantine.contains(&node)
    }

    /// Returns whether a fault affects `node` or one of its links, either now or within the
    /// last `span`.
    pub fn affected_within(&self, node: Address, now: Instant, span: Span) -> bool {
        self.is_faulty(node)
            || self.last_healed.get(&node).is_some_and(|healed_at| now.since(*healed_at) < span)
    }

    /// Returns whether a fault affects `node` or one of its links.
    pub(crate) fn is_faulty(&self, node: Address) -> bool {
        self.affected_nodes.values().any(|nodes| nodes.contains(&node))
    }

    /// Returns the restarted node whose recovered log became known with the trace record just
    /// observed, if any.
    pub(crate) fn just_restarted(&self) -> Option<Address> {
        self.just_restarted
    }

    /// Returns the log truncation made by the trace record just observed, if any.
    pub(crate) fn last_truncation(&self) -> Option<Cut> {
        self.last_truncation
    }

    /// If the trace record just observed is the first decision for a log slot, returns that slot.
    pub fn first_decided(&self) -> Option<u64> {
        self.first_decided
    }

    /// If the trace record just observed is a decision, returns the first decision for its log
    /// slot, which may be the same one.
    pub(crate) fn decision(&self) -> Option<&Decision> {
        self.decision.as_ref()
    }

    /// Returns the log entry appended by the trace record just observed, if any.
    pub(crate) fn appended(&self) -> Option<&Entry> {
        self.appended.as_ref()
    }

    /// Updates the state from one record.
    pub fn observe(&mut self, record: &Record) {
        // These fields describe a single record, so forget those of the previous one.
        self.last_truncation = None;
        self.first_decided = None;
        self.decision = None;
        self.appended = None;

        self.finish_restart(record);
        self.history.observe(record);
        self.observed_health.observe(record);

        match (&record.what, record.who) {
            (EventKind::Noted(event), Some(node)) => self.on_protocol_event(record, node, event),
            (EventKind::StateChanged(state), Some(node)) => {
                self.on_process_state(record, node, *state);
            }
            (EventKind::Booted, Some(node)) => self.on_boot(node),
            (EventKind::Client(report), _) => self.on_client_report(record, report),
            (EventKind::Injected(fault), _) => {
                self.active_faults.insert(*fault, record.id);
                self.update_stability(record.at);
            }
            // A fault has applied one of its primitives (single effects), such as a cut link.
            (EventKind::PrimitiveApplied { fault, primitive }, _) => {
                self.byzantine.extend(newly_byzantine(record));
                self.record_affected_nodes(*fault, primitive);
                self.update_stability(record.at);
            }
            (EventKind::Healed(fault), _) => {
                for node in self.affected_nodes.remove(fault).unwrap_or_default() {
                    self.last_healed.insert(node, record.at);
                }
                self.active_faults.remove(fault);
                self.update_stability(record.at);
            }
            _ => {}
        }

        let mut exposure = self.exposure;
        exposure.observe(record, self);
        self.exposure = exposure;
    }

    fn member_mut(&mut self, node: Address) -> Option<&mut Member> {
        self.members.get_mut(member_index(node)?)
    }

    /// Records the nodes that one primitive effect of a fault applies to.
    fn record_affected_nodes(&mut self, fault: FaultId, primitive: &FaultPrimitive) {
        let affected = self.affected_nodes.entry(fault).or_default();
        let (targets, receivers) = primitive.groups();
        let groups = [targets.members(), receivers.map_or_default(NodeSelector::members)];

        // Record none if a monitor is involved: a cut link between a monitor and a node, for
        // example, impairs only the monitor's view.
        if groups.iter().any(|group| matches!(group.first(), Some(Address::Monitor(_)))) {
            return;
        }
        for node in groups.into_iter().flatten() {
            if node.is_node() && !affected.contains(node) {
                affected.push(*node);
            }
        }
    }

    /// Updates `stable_since` and `settled_since`, after a fault or a process state has changed.
    fn update_stability(&mut self, now: Instant) {
        if self.active_faults.is_empty() && self.stopped_count == 0 {
            self.stable_since.get_or_insert(now);
        } else {
            self.stable_since = None;
        }
        // Every change restarts the settled period, even if the cluster was settled before it.
        self.settled_since = self.is_tolerated().then_some(now);
    }

    /// Returns whether few enough nodes are faulty or stopped that the rest must make progress. A
    /// fault that targets no node, such as a load surge, never counts as tolerated.
    fn is_tolerated(&self) -> bool {
        let mut unavailable: BTreeSet<Address> = BTreeSet::new();
        for fault in self.active_faults.keys() {
            match self.affected_nodes.get(fault) {
                Some(nodes) if !nodes.is_empty() => unavailable.extend(nodes),
                _ => return false,
            }
        }
        unavailable.extend(self.stopped_nodes());
        unavailable.len() <= usize::from(self.tolerated_nodes)
    }

    fn on_process_state(&mut self, record: &Record, node: Address, state: ProcessState) {
        let Some(member) = self.member_mut(node) else { return };
        let was_running = member.is_up();
        let is_running = state == ProcessState::Up;
        member.process_state = state;
        member.changed = record.id;
        if state == ProcessState::Down {
            member.has_booted = true;
            member.role = Role::Follower;
            self.current_leaders.retain(|leader| *leader != node);
        }

        if was_running && !is_running {
            self.stopped_count += 1;
        } else if is_running && !was_running {
            self.stopped_count -= 1;
        }
        self.update_stability(record.at);
    }

    /// Notes a node's first boot. On a restart, resets its role and epoch, and leaves its log to
    /// `finish_restart`.
    fn on_boot(&mut self, node: Address) {
        let Some(member) = self.member_mut(node) else { return };
        if !member.has_booted {
            member.has_booted = true;
            return;
        }
        member.role = Role::Follower;
        member.epoch = 0;
        member.held_before = member.log.matching_prefix_len();
        self.restarting = Some(node);
        self.current_leaders.retain(|leader| *leader != node);
    }

    /// Sets `just_restarted` at the first record after a node's reboot. If the node has recovered a
    /// log from its disk, this record reports it (`Restored`). Otherwise the node's log is empty.
    fn finish_restart(&mut self, record: &Record) {
        let restored_node = match record.what {
            EventKind::Noted(ProtocolEvent::Restored(_)) => record.who,
            _ => None,
        };
        self.just_restarted = self.restarting.take().or(restored_node);
        if let Some(node) = self.just_restarted
            && restored_node != Some(node)
            && let Some(member) = self.member_mut(node)
        {
            member.log = Log::default();
        }
    }

    /// If a client's write has been acknowledged, marks its slot in the decided log.
    fn on_client_report(&mut self, record: &Record, report: &ClientReport) {
        let ClientReport::Returned { outcome: Outcome::Written, call, op } = report else { return };
        self.has_value = true;
        let (Op::Write { .. }, Some(write)) = (op, self.history.just_completed()) else { return };
        if let Some(slot) = write.slot {
            self.logs.acknowledge(slot, record.id);
        } else if !self.active_faults.is_empty() {
            // The node that decided first may be Byzantine, or not have waited for its disk.
            self.early_acknowledgements.insert(call.key(), record.id);
        }
    }

    fn on_protocol_event(&mut self, record: &Record, node: Address, event: &ProtocolEvent) {
        let Some(index) = member_index(node) else { return };
        let Some(member) = self.members.get_mut(index) else { return };
        match event {
            ProtocolEvent::Role { role, epoch } => {
                member.role = *role;
                member.epoch = *epoch;
                member.took_role = record.id;
                member.is_learner = *role == Role::Listener;
                self.update_leaders(record, node, *role, *epoch);
            }
            ProtocolEvent::Voted { epoch, .. } => member.epoch = member.epoch.max(*epoch),
            // An append overwrites the log from its slot on. One that would leave a gap is ignored.
            ProtocolEvent::Appended { slot, entry }
                if (1..=member.log.len() + 1).contains(slot) =>
            {
                self.last_truncation = truncate_from(&mut member.log, *slot);
                self.appended = Some(member.log.push(*entry, record.id));
                member.log.extend_match(&self.logs);
            }
            ProtocolEvent::Truncated { from } => {
                self.last_truncation = truncate_from(&mut member.log, (*from).max(1));
            }
            ProtocolEvent::Restored(slots) => {
                member.log.restore(slots, record.id);
                member.log.recompute_match(&self.logs);
            }
            ProtocolEvent::TransactionBegan { .. } => self.has_transactions = true,
            ProtocolEvent::Decided { slot, entry } if *slot > 0 => {
                let decision = Decision::new(*entry, node, member.epoch, record.id);
                self.has_value = true;
                self.decide(*slot, decision);
            }
            _ => {}
        }
    }

    fn update_leaders(&mut self, record: &Record, node: Address, role: Role, epoch: u64) {
        self.current_leaders.retain(|leader| *leader != node);
        if role.is_leader_or_primary() {
            self.current_leaders.push(node);
            self.epoch_leaders
                .entry(epoch)
                .or_insert(EpochLeader { leader: node, event: record.id });
        }
    }

    /// Records that a node has decided `slot`, that is, learned which entry is committed there.
    /// Only the first decision of a slot enters the decided log.
    fn decide(&mut self, slot: u64, decision: Decision) {
        if let Some(first) = self.logs.find(slot) {
            self.decision = Some(*first);
            return;
        }

        let len_before = self.logs.len();
        self.logs.decide(slot, decision);
        self.first_decided = Some(slot);
        self.decision = Some(decision);
        if let Some(request_key) = decision.entry.request_key() {
            self.history.record_decided_slot(request_key, slot);
            if let Some(acknowledgement) = self.early_acknowledgements.remove(&request_key) {
                self.logs.acknowledge(slot, acknowledgement);
            }
        }

        // A decision that fills a gap extends the decided log by several slots. `extend_match`
        // advances by one slot, so call it once for each.
        for _ in len_before..self.logs.len() {
            for member in &mut self.members {
                member.log.extend_match(&self.logs);
            }
        }
    }
}

/// Returns a node's index in `GroundTruth::members`, or `None` for a client or monitor.
fn member_index(address: Address) -> Option<usize> {
    Some(usize::from(address.node()?.checked_sub(1)?))
}

/// Removes the entries from `slot` on. Returns `None` if there were none.
fn truncate_from(log: &mut Log, slot: u64) -> Option<Cut> {
    let entry = log.truncate(slot - 1)?;
    Some(Cut { slot, entry })
}
