//! The cluster state that all condition-detection rules share: the leader, the working links, and
//! each node's impairments.
//!
//! A fault acts through *primitives*, such as "drop the messages on this link". They impair nodes
//! only while they are *active*: from the fault's first effect, such as the first dropped message,
//! until it is healed. Before that they are *dormant*.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use faultlab_lab::Scenario;
use faultlab_protocols::protocols::common::quorum_and_timeout_summary::Characteristics;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, EventId, EventKind, FaultId, FaultPrimitive, Instant, Lie, ProcessState,
    ProtocolEvent, Record, Role,
};

use super::impairment::{
    Impairment, drops_all, has_equal_ends, impaired_by, impairment_of, targets_of,
};
use super::rules::membership_change_errors::Configurations;

/// A primitive, and the fault that applied it.
#[derive(Debug)]
pub(crate) struct Applied {
    pub fault: FaultId,
    pub primitive: Arc<FaultPrimitive>,
}

/// A node's role, and the epoch (term, ballot or view) in which it took that role.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tenure {
    pub node: Address,
    pub role: Role,
    pub epoch: u64,
}

/// The nodes that may vote, and how many of them make a quorum.
pub(crate) struct Electorate {
    pub voters: Vec<Address>,
    pub needed: usize,
}

#[derive(Debug)]
pub(crate) struct Cluster {
    pub nodes: Vec<Address>,
    pub protocol: Characteristics,
    pub configurations: Configurations,
    /// Whether the nodes are instances of services that call each other, and not the replicas of
    /// one protocol.
    pub is_service_graph: bool,

    /// The primitives of the faults that have had an effect, by the record that applied each.
    active_primitives: BTreeMap<EventId, Applied>,
    /// The primitives of the faults that have had no effect yet, such as a cut link on which no
    /// message has been sent. They impair no node.
    dormant_primitives: BTreeMap<EventId, Applied>,
    /// The faults that have had an effect.
    activated: BTreeSet<FaultId>,
    /// When a fault was last applied.
    pub last_fault: Option<Instant>,

    /// The nodes that are paused or down.
    stopped: SmallMap<Address, ProcessState>,
    /// The most severe impairment of each impaired node.
    worst_impairments: SmallMap<Address, Impairment>,
    pub all_impairments: BTreeSet<(Impairment, Address)>,
    /// The nodes that report a full queue or an exhausted connection pool.
    pub overloaded: BTreeSet<Address>,

    tenures: SmallMap<Address, Tenure>,
    /// The node that became leader (or proposer, primary or coordinator) in the highest epoch, even
    /// if it has since failed.
    pub leader: Option<Tenure>,

    /// Whether the latest record changed a fault, a process state, the leader or the membership.
    pub has_changed: bool,
}

impl Cluster {
    pub(crate) fn new(scenario: &Scenario, is_custom: bool) -> Cluster {
        Cluster {
            nodes: (1..=scenario.nodes).map(Address::Node).collect(),
            protocol: scenario.characteristics(is_custom),
            configurations: Configurations::default(),
            is_service_graph: scenario.services().is_some(),
            active_primitives: BTreeMap::new(),
            dormant_primitives: BTreeMap::new(),
            activated: BTreeSet::new(),
            last_fault: None,
            stopped: SmallMap::new(),
            worst_impairments: SmallMap::new(),
            all_impairments: BTreeSet::new(),
            overloaded: BTreeSet::new(),
            tenures: SmallMap::new(),
            leader: None,
            has_changed: false,
        }
    }

    /// Updates the state from the next trace record, and sets `has_changed`.
    pub(crate) fn observe(&mut self, record: &Record) {
        self.has_changed = self.configurations.observe(record);
        self.activate_faults(record);
        match (&record.what, record.who) {
            (EventKind::PrimitiveApplied { fault, primitive }, _) => {
                self.apply(record, Applied { fault: *fault, primitive: Arc::clone(primitive) });
            }
            (EventKind::Healed(fault), _) => self.heal(*fault),
            (EventKind::StateChanged(state), Some(node)) => self.set_process_state(node, *state),
            (EventKind::Noted(event), Some(node)) => self.on_protocol_event(node, event),
            _ => {}
        }
    }

    /// Activates the dormant faults that `record` cites as its causes.
    fn activate_faults(&mut self, record: &Record) {
        // Only an event at a node or client counts as an effect. Applying a primitive does not.
        if record.who.is_none() || matches!(record.what, EventKind::PrimitiveApplied { .. }) {
            return;
        }
        for cause in &record.because {
            if let Some(&Applied { fault, .. }) = self.dormant_primitives.get(&cause.id()) {
                let primitives =
                    self.dormant_primitives.extract_if(.., |_, applied| applied.fault == fault);
                self.active_primitives.extend(primitives);
                self.activated.insert(fault);
                self.update_impairments();
            }
        }
    }

    /// Stores a new primitive. It is active at once if its fault has already had an effect.
    fn apply(&mut self, record: &Record, applied: Applied) {
        self.last_fault = Some(record.at);
        if self.activated.contains(&applied.fault) {
            self.active_primitives.insert(record.id, applied);
        } else {
            self.dormant_primitives.insert(record.id, applied);
        }
        self.update_impairments();
    }

    fn heal(&mut self, fault: FaultId) {
        self.active_primitives.retain(|_, applied| applied.fault != fault);
        self.dormant_primitives.retain(|_, applied| applied.fault != fault);
        self.update_impairments();
    }

    fn set_process_state(&mut self, node: Address, state: ProcessState) {
        if state == ProcessState::Up {
            self.stopped.remove(&node);
        } else {
            self.stopped.insert(node, state);
        }
        if state == ProcessState::Down {
            self.tenures.remove(&node);
            self.overloaded.remove(&node);
        }
        self.update_impairments();
    }

    fn on_protocol_event(&mut self, node: Address, event: &ProtocolEvent) {
        match *event {
            ProtocolEvent::Role { role, epoch } => {
                let tenure = Tenure { node, role, epoch };
                self.tenures.insert(node, tenure);
                self.has_changed |= role.is_leading() || self.is_leader(node);
                if role.is_leading() && self.leader.is_none_or(|leader| epoch >= leader.epoch) {
                    self.leader = Some(tenure);
                }
            }
            ProtocolEvent::Overloaded { .. } | ProtocolEvent::PoolExhausted { .. } => {
                self.overloaded.insert(node);
            }
            ProtocolEvent::OverloadCleared => {
                self.overloaded.remove(&node);
            }
            _ => {}
        }
    }

    /// Recomputes each node's impairments from the process states and the active faults.
    fn update_impairments(&mut self) {
        self.all_impairments = self.find_impairments();
        // The most severe impairment of a node is inserted last, and so replaces the others.
        let mildest_first = self.all_impairments.iter().rev();
        self.worst_impairments =
            mildest_first.map(|&(impairment, node)| (node, impairment)).collect();
        self.has_changed = true;
    }

    fn find_impairments(&self) -> BTreeSet<(Impairment, Address)> {
        let mut impairments = BTreeSet::new();
        for (node, state) in &self.stopped {
            let is_down = *state == ProcessState::Down;
            impairments
                .insert((if is_down { Impairment::Down } else { Impairment::Paused }, *node));
        }

        for primitive in self.impairing_primitives() {
            if let Some(impairment) = impairment_of(primitive) {
                impairments.extend(impaired_by(primitive).iter().map(|node| (impairment, *node)));
            }
        }
        // A partition can be made of several primitives, so test each node's links together.
        for node in self.possibly_isolated() {
            if node.is_node()
                && let Some(impairment) = self.isolation(node)
            {
                impairments.insert((impairment, node));
            }
        }
        impairments
    }

    /// Iterates over the active primitives that can impair a node.
    fn impairing_primitives(&self) -> impl Iterator<Item = &FaultPrimitive> {
        // A link fault is blamed on its smaller end. In a service graph, one with equal ends is
        // blamed on neither, because other callers may still reach both.
        self.primitives()
            .map(|applied| applied.primitive.as_ref())
            .filter(|primitive| !(self.is_service_graph && has_equal_ends(primitive)))
    }

    /// Lists the addresses that the active faults may have partitioned from the majority.
    fn possibly_isolated(&self) -> BTreeSet<Address> {
        let mut addresses = BTreeSet::new();
        for primitive in self.impairing_primitives() {
            addresses.extend(targets_of(primitive));
            // If four nodes are split two and two, neither side has a majority. `targets_of`
            // returns only the senders, so add the receivers.
            if let FaultPrimitive::Link { to: receivers, .. } = primitive
                && has_equal_ends(primitive)
            {
                addresses.extend(receivers.members());
            }
        }
        addresses
    }

    /// Returns the kind of partition that isolates `node`, or `None` if it can exchange messages
    /// with a majority.
    fn isolation(&self, node: Address) -> Option<Impairment> {
        let unlinked: Vec<Address> =
            self.nodes.iter().copied().filter(|other| !self.are_linked(node, *other)).collect();
        if unlinked.len() * 2 < self.nodes.len() {
            return None;
        }
        // An asymmetric partition leaves one direction working.
        let can_send = unlinked.iter().any(|other| !self.is_link_down(node, *other));
        let can_receive = unlinked.iter().any(|other| !self.is_link_down(*other, node));
        Some(match (can_send, can_receive) {
            (true, false) => Impairment::CannotReceive,
            (false, true) if self.withholds_messages(node) => Impairment::Withholds,
            (false, true) => Impairment::CannotSend,
            _ => Impairment::Partitioned,
        })
    }

    fn withholds_messages(&self, node: Address) -> bool {
        self.primitives().any(|applied| match applied.primitive.as_ref() {
            FaultPrimitive::Lie { node: senders, lie: Lie::Withhold { .. } } => {
                senders.members().contains(&node)
            }
            _ => false,
        })
    }

    /// Returns whether a fault drops every message from `sender` to `receiver`.
    fn is_link_down(&self, sender: Address, receiver: Address) -> bool {
        sender != receiver
            && self.primitives().any(|applied| drops_all(&applied.primitive, sender, receiver))
    }

    pub(crate) fn are_linked(&self, one: Address, other: Address) -> bool {
        !self.is_link_down(one, other) && !self.is_link_down(other, one)
    }

    /// Returns the most severe impairment of `node`, if it has any.
    pub(crate) fn impairment(&self, node: Address) -> Option<Impairment> {
        self.worst_impairments.get(&node).copied()
    }

    /// Lists the impaired nodes among `nodes`, each with its worst impairment, most severe first.
    pub(crate) fn impaired(
        &self,
        nodes: impl Iterator<Item = Address>,
    ) -> Vec<(Impairment, Address)> {
        let sorted: BTreeSet<_> =
            nodes.filter_map(|node| Some((self.impairment(node)?, node))).collect();
        Vec::from_iter(sorted)
    }

    /// Like `impaired`, but lists only the nodes that are stopped or partitioned.
    pub(crate) fn unavailable(
        &self,
        nodes: impl Iterator<Item = Address>,
    ) -> Vec<(Impairment, Address)> {
        self.impaired(nodes.filter(|node| self.is_unavailable(*node)))
    }

    /// Returns whether `node` is stopped or partitioned.
    pub(crate) fn is_unavailable(&self, node: Address) -> bool {
        self.impairment(node).is_some_and(Impairment::is_unavailable)
    }

    pub(crate) fn is_stopped(&self, node: Address) -> bool {
        self.impairment(node).is_some_and(Impairment::is_stopped)
    }

    pub(crate) fn tenure(&self, node: Address) -> Option<Tenure> {
        self.tenures.get(&node).copied()
    }

    pub(crate) fn role(&self, node: Address) -> Option<Role> {
        self.tenure(node).map(|tenure| tenure.role)
    }

    /// Returns whether `node` is the latest leader.
    pub(crate) fn is_leader(&self, node: Address) -> bool {
        self.leader.is_some_and(|leader| leader.node == node)
    }

    /// Iterates over the active primitives.
    pub(crate) fn primitives(&self) -> impl Iterator<Item = &Applied> {
        self.active_primitives.values()
    }

    /// Returns the fault primitive that trace record `record` applied, if it is still active.
    pub(crate) fn primitive(&self, record: EventId) -> Option<&FaultPrimitive> {
        self.active_primitives.get(&record).map(|applied| applied.primitive.as_ref())
    }

    /// Returns the first active fault that `record` cites as a cause.
    pub(crate) fn fault_cited_by(&self, record: &Record) -> Option<FaultId> {
        let applied =
            record.because.iter().find_map(|cause| self.active_primitives.get(&cause.id()))?;
        Some(applied.fault)
    }

    /// Returns the fault that causes the most severe impairment of `node`. Returns `None` if that
    /// impairment is a crash, a pause or a partition.
    pub(crate) fn worst_fault_at(&self, node: Address) -> Option<FaultId> {
        let impairment = self.impairment(node)?;
        let cause = self.primitives().find(|Applied { primitive, .. }| {
            impairment_of(primitive) == Some(impairment) && impaired_by(primitive).contains(&node)
        })?;
        Some(cause.fault)
    }

    pub(crate) fn byzantine_nodes(&self) -> BTreeSet<Address> {
        let mut nodes = BTreeSet::new();
        for applied in self.primitives() {
            if let FaultPrimitive::Lie { node: byzantine, .. } = applied.primitive.as_ref() {
                nodes.extend(byzantine.members());
            }
        }
        nodes
    }

    /// Returns the voters and the quorum size in the configuration that `node` uses, or `None` if
    /// the protocol has no quorums.
    pub(crate) fn electorate(&self, node: Address) -> Option<Electorate> {
        let (fixed_voters, fixed_size) = self.protocol.quorum.as_ref()?;
        Some(match self.configurations.used_by(node) {
            Some(members) => Electorate {
                voters: members.iter().copied().collect(),
                needed: majority_of(members.len()),
            },
            None => Electorate { voters: fixed_voters.clone(), needed: *fixed_size },
        })
    }

    /// Lists the running voters with which `node` can exchange messages, including itself.
    pub(crate) fn reachable_voters(&self, node: Address, voters: &[Address]) -> Vec<Address> {
        if self.is_stopped(node) {
            return Vec::new();
        }
        let running = voters.iter().copied().filter(|voter| !self.is_stopped(*voter));
        running.filter(|voter| self.are_linked(node, *voter)).collect()
    }

    /// Returns whether `node` can exchange messages with a quorum. Always true if the protocol has
    /// no quorums.
    pub(crate) fn has_quorum(&self, node: Address) -> bool {
        let Some(Electorate { voters, needed }) = self.electorate(node) else { return true };
        self.reachable_voters(node, &voters).len() >= needed
    }
}

/// Returns the smallest number of votes that is more than half of `voters`.
pub(super) const fn majority_of(voters: usize) -> usize {
    voters / 2 + 1
}
