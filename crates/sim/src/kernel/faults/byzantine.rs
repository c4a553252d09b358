//! Byzantine nodes: altered and replayed messages, and equivocation.
//!
//! A Byzantine fault changes only what a node sends. Its state machine and stored data remain
//! correct. An equivocating node runs as two honest instances under one address, each with its own
//! state and disk, and each peer talks to only one of them. It can therefore maintain two
//! self-consistent histories through all phases of any protocol, indefinitely, without forging
//! another node's signature.

use super::active_on_node::ActiveByzantineFault;
use crate::address::Address;
use crate::client::{CallId, Outcome};
use crate::injection::fault_primitive::{FaultId, Lie};
use crate::kernel::host::MessageHandle;
use crate::kernel::schedule::pending_event::{Envelope, Payload, PendingEvent};
use crate::kernel::{Kernel, draws};
use crate::model::node_runtime_state::{CrashDurability, Node, SendCauses};
use crate::model::work_queue::Worker;
use crate::protocol::signatures::{ByzantineSigner, LieKind};
use crate::rng::{Identity, Purpose};
use crate::trace::{CausalParent, Causes, EventId, EventKind, TraceSink};

/// Number of recently sent messages that a Byzantine node remembers in order to replay them.
const REPLAY_HISTORY_MAX: usize = 64;
/// Offset that a Byzantine node adds to a read result to forge it. It exceeds any value that
/// clients write, so the forged result is a value that nobody wrote.
const FORGED_OFFSET: u64 = 900_000_000_000;

/// The second protocol instance of an equivocating node, which shows some peers a conflicting
/// history. It is stored after the regular nodes.
#[derive(Clone, Debug)]
pub(crate) struct SecondInstance {
    pub fault: FaultId,
    pub applied: EventId,
    /// The public address of the equivocating node.
    public_address: Address,
    /// The instance's internal address, which locates it in `Kernel::nodes`.
    internal_address: Address,
    /// The peers that communicate with the equivocating node's second protocol instance. All other
    /// peers communicate with its first instance.
    seen_by: Vec<Address>,
}

impl SecondInstance {
    /// Returns whether `who` talks to this second instance of the equivocating node, instead of the
    /// first.
    fn is_seen_by(&self, who: Address) -> bool {
        match who {
            Address::Node(_) => self.seen_by.contains(&who),
            // Clients are split evenly between the two instances.
            Address::Client(number) => number % 2 == 0,
            Address::Monitor(_) => false,
        }
    }
}

/// Says which protocol instance receives a message, since an equivocating node runs two. If the
/// sender is equivocating, `equivocation` is the trace event that applied that fault.
pub(crate) struct Route {
    pub to: Address,
    pub equivocation: Option<EventId>,
}

impl Kernel {
    /// Returns the address under which others know `who`. The second instance of an equivocating
    /// node has an internal address, which maps to the node's address. Others are unchanged.
    pub(crate) fn public_address(&self, who: Address) -> Address {
        if who.is_node() && who.index() >= self.node_count {
            let instance =
                self.second_instances.iter().find(|instance| instance.internal_address == who);
            return instance.map_or(who, |instance| instance.public_address);
        }
        who
    }

    /// Returns a node's instances: the node itself, and its second instance if it is equivocating.
    pub(crate) fn instances_of(&self, who: Address) -> impl Iterator<Item = Address> + use<> {
        let second = self.second_instance(who).map(|instance| instance.internal_address);
        std::iter::once(who).chain(second)
    }

    fn second_instance(&self, node: Address) -> Option<&SecondInstance> {
        self.second_instances.iter().find(|instance| instance.public_address == node)
    }

    /// Activates a Byzantine fault on a node.
    pub(super) fn apply_byzantine_fault(
        &mut self,
        who: Address,
        colluders: &[Address],
        fault: FaultId,
        applied: EventId,
        lie: &Lie,
    ) {
        if !who.is_node() || who.index() >= self.node_count {
            return;
        }
        // Only `Forge` forges messages, so the kind is a placeholder for the other behaviors.
        let lie_kind = if let Lie::Forge { kind, .. } = lie { *kind } else { LieKind::Opposite };
        let signer = ByzantineSigner::new(who, lie_kind, colluders.to_vec());
        let active = ActiveByzantineFault { fault, applied, behavior: lie.clone(), signer };
        self.nodes[who.index()].faults.byzantine_faults.push(active);
        if let Lie::Equivocate { second } = lie
            && self.second_instance(who).is_none()
        {
            self.spawn_second_instance(who, fault, applied, second.members());
        }
    }

    /// Starts equivocation on a node by cloning its current state into a second protocol instance,
    /// which the peers in `seen_by` communicate with.
    fn spawn_second_instance(
        &mut self,
        public_address: Address,
        fault: FaultId,
        applied: EventId,
        seen_by: &[Address],
    ) {
        let mut node = self.nodes[public_address.index()].clone();
        let internal_address = Address::Node(self.nodes.len() as u16 + 1);
        // Unsent and unread messages stay with the first instance. The copy's disk starts with all
        // writes synced.
        node.held_messages.clear();
        node.inbox.clear();
        node.last_synced = node.last_write;
        // Each message or timer handle has a single owner, so the copy needs its own.
        for pending in node.workers.iter_mut().flat_map(Worker::iter_mut) {
            self.duplicate_handles(pending);
        }
        for (_, handle) in &mut node.replay_history {
            *handle = self.program.copy(*handle);
        }
        self.program.clone_instance(public_address.index());
        // Schedule the copied timers. New identities keep the two instances from drawing the same
        // random values when they fire.
        for timer in self.program.timer_keys(internal_address.index()) {
            let armed = self
                .program
                .armed(internal_address.index(), timer)
                .expect("it was listed as armed");
            armed.identity = armed.identity.child(u64::from(fault.0));
            armed.due = armed.due.max(self.now);
            armed.scheduled_for = armed.due;
            self.queue.push(armed.due, PendingEvent::Timer { node: internal_address, timer });
        }
        self.nodes.push(node);
        let seen_by = seen_by.to_vec();
        self.second_instances.push(SecondInstance {
            fault,
            applied,
            public_address,
            internal_address,
            seen_by,
        });
    }

    /// Removes the Byzantine behavior of a healed fault. An equivocating node, which runs two
    /// protocol instances, keeps only the first.
    pub(super) fn heal_byzantine_fault(
        &mut self,
        fault: FaultId,
        healed: EventId,
        sink: &mut TraceSink,
    ) {
        let ended: Vec<SecondInstance> =
            self.second_instances.extract_if(.., |instance| instance.fault == fault).collect();
        for instance in ended {
            self.retire(&instance, healed, sink);
        }
        for node in &mut self.nodes {
            node.faults.byzantine_faults.retain(|active| active.fault != fault);
            let replays =
                |active: &ActiveByzantineFault| matches!(active.behavior, Lie::Replay { .. });
            // Free the remembered messages once no fault can replay them.
            if !node.faults.byzantine_faults.iter().any(replays) {
                for (_, handle) in node.replay_history.drain(..) {
                    self.program.discard(handle);
                }
            }
        }
    }

    /// Shuts down a second instance permanently. It has lost its public address, so anything that
    /// it did later would appear to come from a node that does not exist.
    fn retire(&mut self, instance: &SecondInstance, healed: EventId, sink: &mut TraceSink) {
        let index = instance.internal_address.index();
        self.program.disarm_all(index);
        self.program.disk_mut(index).crash_in(CrashDurability::Wiped, self.now);
        self.plan_search(instance.public_address, healed);
        // The replacement has no faults whose healing could restart or resume it. Its incarnation
        // number cancels scheduled restarts, disk completions and unfinished work.
        let mut retired = Node::new(self.disk.durability());
        retired.is_retired = true;
        retired.incarnation = self.nodes[index].incarnation + 1;
        let old = std::mem::replace(&mut self.nodes[index], retired);
        for held in old.held_messages {
            self.discard_payload(held.envelope.payload);
        }
        for pending in old.inbox.iter().chain(old.workers.iter().flat_map(Worker::iter)) {
            self.discard(pending);
        }
        for (_, handle) in old.replay_history {
            self.program.discard(handle);
        }
        // Both instances report under one address. If only one of them had crashed, the trace must
        // end with the state of the instance that remains.
        let state = self.nodes[instance.public_address.index()].process_state;
        if state != old.process_state {
            let because = || Causes::from_slice(&[CausalParent::Of(healed)]);
            self.emit(sink, Some(instance.public_address), because, EventKind::StateChanged(state));
        }
    }

    /// Returns the route of a message: which protocol instance of node `to` receives it. An
    /// equivocating node runs as two instances, and each peer talks to only one of them. Returns
    /// `None` if `from` is an instance of an equivocating node and `to` talks to the other
    /// instance.
    #[inline]
    pub(crate) fn route(&self, from: Address, to: Address) -> Option<Route> {
        if self.second_instances.is_empty() {
            return Some(Route { to, equivocation: None });
        }
        let sender = self.public_address(from);
        let senders_second = self.second_instance(sender);
        let receivers_second = self.second_instance(to);
        let is_from_second = senders_second.is_some_and(|second| second.internal_address == from);
        // Nodes that equivocate under the same fault collude: first instance talks to first
        // instance, and second to second.
        let collude = senders_second
            .zip(receivers_second)
            .is_some_and(|(ours, theirs)| ours.fault == theirs.fault);

        // Both instances send to all peers, but each peer hears from only one of them.
        if let Some(second) = senders_second
            && !collude
            && second.is_seen_by(to) != is_from_second
        {
            return None;
        }
        let receiver = match receivers_second {
            Some(second) => {
                let is_to_second = if collude { is_from_second } else { second.is_seen_by(sender) };
                if is_to_second { second.internal_address } else { to }
            }
            None => to,
        };
        Some(Route { to: receiver, equivocation: senders_second.map(|second| second.applied) })
    }

    /// Applies a node's Byzantine faults to an outgoing message. Returns the fault event that
    /// altered it, if any.
    pub(crate) fn forge_message(
        &mut self,
        me: Address,
        to: Address,
        handle: MessageHandle,
    ) -> Option<EventId> {
        let mut altered_by = None;
        let faults = &self.nodes[me.index()].faults.byzantine_faults;
        for active in faults.iter().filter(|active| active.alters_messages_to(to)) {
            if self.program.forge(me.index(), handle, to, &active.signer) {
                altered_by = Some(active.applied);
            }
        }
        altered_by
    }

    /// Notes, for display, that signatures have prevented a forgery. Such a fault changes nothing
    /// and leaves no trace record, so it would otherwise look as if it had never been tested.
    pub(crate) fn note_prevented_forgery(
        &mut self,
        me: Address,
        to: Address,
        handle: MessageHandle,
        cause: EventId,
    ) {
        let Some(names) = &self.names else { return };
        let mut faults = self.nodes[me.index()].faults.byzantine_faults.iter();
        let Some(active) = faults.find(|active| {
            active.alters_messages_to(to) && !names.influencers.contains(&active.applied)
        }) else {
            return;
        };
        // Try the forgery on a copy, as if the node could sign for every node.
        let all = self.node_addresses().collect();
        let signer = ByzantineSigner::new(active.signer.me(), active.signer.lie_kind(), all);
        let copy = self.program.copy(handle);
        if self.program.forge(me.index(), copy, to, &signer) {
            self.note_influence(cause, Some(active.applied));
        }
        self.program.discard(copy);
    }

    /// Applies a node's Byzantine faults to a response. Returns the result and the fault event that
    /// altered it, if any.
    pub(crate) fn forge_response(
        &self,
        me: Address,
        call: CallId,
        outcome: Outcome,
    ) -> (Outcome, Option<EventId>) {
        let faults = &self.nodes[me.index()].faults.byzantine_faults;
        let Some(active) = faults.iter().find(|active| active.alters_messages_to(call.client))
        else {
            return (outcome, None);
        };
        // Only reads are forged: by denying that the value exists, or by returning a wrong one.
        match (active.signer.lie_kind(), outcome) {
            (LieKind::Denial, Outcome::Read(Some(_))) => {
                (Outcome::Read(None), Some(active.applied))
            }
            (LieKind::Opposite | LieKind::Value, Outcome::Read(value)) => {
                (Outcome::Read(Some(value.unwrap_or(0) + FORGED_OFFSET)), Some(active.applied))
            }
            (_, other) => (other, None),
        }
    }

    /// If a replay fault is active, remembers an outgoing message and, at the fault's rate, resends
    /// a random remembered one.
    pub(crate) fn replay_message(
        &mut self,
        me: Address,
        to: Address,
        handle: MessageHandle,
        identity: Identity,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        let node = &mut self.nodes[me.index()];
        let replay = node.faults.byzantine_faults.iter().find_map(|active| match active.behavior {
            Lie::Replay { rate } => Some((active, rate)),
            _ => None,
        });
        let Some((active, rate)) = replay else { return };

        let history = &mut node.replay_history;
        if history.len() == REPLAY_HISTORY_MAX
            && let Some((_, oldest)) = history.pop_front()
        {
            self.program.discard(oldest);
        }
        history.push_back((to, self.program.copy(handle)));

        let purpose = Purpose::Fault(active.fault.0);
        if !self.rng.hits(identity.child(draws::REPLAYS), purpose, rate) {
            return;
        }
        let last = history.len() as u64 - 1;
        let chosen = self.rng.number(identity.child(draws::REPLAYED_MESSAGE), purpose, &(0..=last));
        let (old_receiver, old_message) = history[chosen as usize];
        let payload = Payload::Peer(self.program.copy(old_message));
        let causes = SendCauses { handled: cause, fault: Some(active.applied) };
        self.send(Envelope::new(me, old_receiver, payload, identity.twin()), causes, sink);
    }
}
