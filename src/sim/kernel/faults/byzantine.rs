//! Byzantine nodes: altered and replayed messages, and equivocation.
//!
//! A Byzantine fault changes only what a node sends. Its state machine and stored data remain
//! correct. An equivocating node runs as two honest instances under one address, each with its own
//! state and disk, and each peer talks to only one of them. It can therefore maintain two
//! self-consistent histories through all phases of any protocol, indefinitely, without forging
//! another node's signature.

use super::active::ActiveByzantineFault;
use crate::sim::address::Address;
use crate::sim::client::{CallId, Outcome};
use crate::sim::injection::fault_primitive::{FaultId, Lie};
use crate::sim::kernel::Kernel;
use crate::sim::kernel::host::MessageHandle;
use crate::sim::kernel::schedule::pending_event::{Envelope, Load, Pending};
use crate::sim::model::node::CrashDurability;
use crate::sim::model::work_queue::Line;
use crate::sim::protocol::WriteId;
use crate::sim::protocol::signatures::{ByzantineSigner, LieKind};
use crate::sim::rng::{Identity, Purpose};
use crate::sim::trace::{EventId, TraceSink};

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
    pub pulled: EventId,
    /// The public address of the equivocating node.
    of: Address,
    /// The instance's internal address, which locates it in `Kernel::nodes`.
    body: Address,
    /// The peers that communicate with this second instance instead of the first.
    seen_by: Vec<Address>,
}

impl SecondInstance {
    /// Returns whether `who` talks to this second instance of the equivocating node, instead of the
    /// first.
    fn is_seen_by(&self, who: Address) -> bool {
        match who {
            Address::Node(_) => self.seen_by.contains(&who),
            Address::Client(number) => number % 2 == 0,
            Address::Monitor(_) => false,
        }
    }
}

/// The node instance that a message is delivered to and, if the sender is equivocating, the trace
/// event of that fault.
pub(crate) struct Route {
    pub to: Address,
    pub lever: Option<EventId>,
}

impl Kernel {
    /// Returns the address under which others know `who`. The second instance of an equivocating
    /// node has an internal address, which maps to that of the node. Other addresses are unchanged.
    pub(crate) fn public(&self, who: Address) -> Address {
        if who.is_node() && who.index() >= self.size {
            let face = self.second_instances.iter().find(|face| face.body == who);
            return face.map_or(who, |face| face.of);
        }
        who
    }

    /// Returns a node's instances: the node itself, and its second instance if it is equivocating.
    pub(crate) fn instances_of(&self, who: Address) -> impl Iterator<Item = Address> + use<> {
        let face = self.second_instances.iter().find(|face| face.of == who).map(|face| face.body);
        std::iter::once(who).chain(face)
    }

    /// Activates a Byzantine fault on a node.
    pub(super) fn apply_byzantine_fault(
        &mut self,
        who: Address,
        all: &[Address],
        hold: (FaultId, EventId),
        lie: &Lie,
    ) {
        let (fault, pulled) = hold;
        if !who.is_node() || who.index() >= self.size {
            return;
        }
        let tells = if let Lie::Tell { says, .. } = lie { *says } else { LieKind::Contrary };
        let byzantine = ByzantineSigner::new(who, tells, all.to_vec());
        let hold = ActiveByzantineFault { fault, pulled, lie: lie.clone(), liar: byzantine };
        self.nodes[who.index()].holds.lies.push(hold);
        if let Lie::Equivocate { second } = lie
            && !self.second_instances.iter().any(|face| face.of == who)
        {
            self.spawn_second_instance(who, (fault, pulled), second.members());
        }
    }

    /// Starts equivocation on a node by cloning its current state into a second protocol instance,
    /// which the peers in `seen_by` communicate with.
    fn spawn_second_instance(
        &mut self,
        of: Address,
        (fault, pulled): (FaultId, EventId),
        seen_by: &[Address],
    ) {
        let mut node = self.nodes[of.index()].clone();
        let body = Address::Node(self.nodes.len() as u16 + 1);
        node.held.clear();
        node.inbox.clear();
        node.synced = node.written;
        for pending in node.lines.iter_mut().flat_map(Line::iter_mut) {
            self.renumber(pending);
        }
        for (_, handle) in &mut node.said {
            *handle = self.program.copy(*handle);
        }
        self.program.grow(of.index());
        for timer in self.program.timer_keys(body.index()) {
            let armed = self.program.armed(body.index(), timer).expect("it was listed as armed");
            armed.identity = armed.identity.child(u64::from(fault.0));
            armed.due = armed.due.max(self.now);
            armed.queued = armed.due;
            self.queue.push(armed.due, Pending::Timer { node: body, timer });
        }
        self.nodes.push(node);
        let seen_by = seen_by.to_vec();
        self.second_instances.push(SecondInstance { fault, pulled, of, body, seen_by });
    }

    /// Removes the Byzantine behavior of a healed fault. An equivocating node, which runs two
    /// protocol instances, keeps only the first.
    pub(super) fn heal_byzantine_fault(&mut self, fault: FaultId) {
        for node in &mut self.nodes {
            node.holds.lies.retain(|hold| hold.fault != fault);
            if !node.holds.lies.iter().any(|hold| matches!(hold.lie, Lie::Replay { .. })) {
                node.said.drain(..).for_each(|(_, handle)| self.program.discard(handle));
            }
        }
        let second_instances: Vec<SecondInstance> =
            self.second_instances.extract_if(.., |face| face.fault == fault).collect();
        for body in second_instances.into_iter().map(|face| face.body.index()) {
            // Shut down the equivocating node's second instance and mark it as gone, so that
            // messages still in flight to it are discarded.
            self.program.disarm_all(body);
            self.program.disk_mut(body).crash_in(CrashDurability::Wiped, self.now);
            let node = &mut self.nodes[body];
            (node.gone, node.written, node.synced) = (true, WriteId(0), WriteId(0));
            for held in std::mem::take(&mut node.held) {
                self.discard_load(held.letter.load);
            }
        }
    }

    /// Chooses which protocol instance of the receiver gets a message, since an equivocating node
    /// runs two. Returns `None` if the sender is equivocating and the receiver communicates only
    /// with the sender's other instance.
    #[inline]
    pub(crate) fn route(&self, from: Address, to: Address) -> Option<Route> {
        if self.second_instances.is_empty() {
            return Some(Route { to, lever: None });
        }
        let name = self.public(from);
        let ours = self.second_instances.iter().find(|face| face.of == name);
        let theirs = self.second_instances.iter().find(|face| face.of == to);
        let second = ours.is_some_and(|face| face.body == from);
        // Two nodes that equivocate under the same fault collude: their first instances talk to
        // each other, and so do their second ones.
        let share = ours.zip(theirs).is_some_and(|(a, b)| a.fault == b.fault);
        if let Some(face) = ours.filter(|_| !share)
            && face.is_seen_by(to) != second
        {
            return None;
        }
        let primitive = ours.map(|face| face.pulled);
        let meets = theirs.filter(|face| if share { second } else { face.is_seen_by(name) });
        Some(Route { to: meets.map_or(to, |face| face.body), lever: primitive })
    }

    /// Applies a node's Byzantine faults to an outgoing message. Returns the fault event that
    /// altered it, if any.
    pub(crate) fn tell(
        &mut self,
        me: Address,
        to: Address,
        handle: MessageHandle,
    ) -> Option<EventId> {
        let mut bent = None;
        for hold in self.nodes[me.index()].holds.lies.iter().filter(|hold| hold.tells(to)) {
            if self.program.forge(me.index(), handle, to, &hold.liar) {
                bent = Some(hold.pulled);
            }
        }
        bent
    }

    /// Applies a node's Byzantine faults to a response. Returns the result and the fault event that
    /// altered it, if any.
    pub(crate) fn forge_response(
        &self,
        me: Address,
        call: CallId,
        outcome: Outcome,
    ) -> (Outcome, Option<EventId>) {
        let node = &self.nodes[me.index()];
        let Some(hold) = node.holds.lies.iter().find(|hold| hold.tells(call.client)) else {
            return (outcome, None);
        };
        match (hold.liar.tells(), outcome) {
            (LieKind::Denial, Outcome::Read(Some(_))) => (Outcome::Read(None), Some(hold.pulled)),
            (LieKind::Contrary | LieKind::Value, Outcome::Read(value)) => {
                (Outcome::Read(Some(value.unwrap_or(0) + FORGED_OFFSET)), Some(hold.pulled))
            }
            (_, other) => (other, None),
        }
    }

    /// If a replay fault is active, remembers an outgoing message and, at the fault's rate, resends
    /// a random remembered one.
    pub(crate) fn replay(
        &mut self,
        me: Address,
        to: Address,
        handle: MessageHandle,
        identity: Identity,
        cause: EventId,
        sink: &mut TraceSink,
    ) {
        let node = &mut self.nodes[me.index()];
        let Some((hold, rate)) = node.holds.lies.iter().find_map(|hold| match hold.lie {
            Lie::Replay { rate } => Some(((hold.fault, hold.pulled), rate)),
            _ => None,
        }) else {
            return;
        };
        if node.said.len() == REPLAY_HISTORY_MAX
            && let Some((_, oldest)) = node.said.pop_front()
        {
            self.program.discard(oldest);
        }
        node.said.push_back((to, self.program.copy(handle)));
        let purpose = Purpose::Fault(hold.0.0);
        if !self.chance.hits(identity.child(7), purpose, rate) {
            return;
        }
        let last = self.nodes[me.index()].said.len() as u64 - 1;
        let pick = self.chance.number(identity.child(8), purpose, &(0..=last));
        let (to, said) = self.nodes[me.index()].said[pick as usize];
        let envelope = Envelope::new(me, to, Load::Peer(self.program.copy(said)), identity.twin());
        self.send(envelope, (cause, Some(hold.1)), sink);
    }
}
