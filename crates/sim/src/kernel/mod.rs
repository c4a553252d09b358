//! The simulation kernel: pops the next event, passes it to its recipient, and applies and records
//! the resulting effects.
//!
//! The kernel does not poll, does not scan all nodes for an event that concerns one, and does not
//! depend on any protocol or client type.
//!
//! Everything that happens becomes a *record* in the trace, which lists earlier records as its
//! causes. Fields such as `applied` and `injected` hold the `EventId` of a record.

mod apply_effects;
mod causality;
pub mod director;
pub(crate) mod draws;
pub mod faults;
pub(crate) mod host;
mod missing_values;
pub mod node_states;
pub mod probes;
pub(crate) mod schedule;
mod send_message;
pub(crate) mod service_nodes;
mod step;
pub mod take_snapshot;

use std::collections::BTreeMap;
use std::sync::Arc;

use faultlab_support::invariant;
use faults::byzantine::SecondInstance;
use faults::corruption::Safeguards;
use faults::misconfiguration::ChangedNode;
use host::type_erased_client::ClientHost;
use host::{HostEffect, HostEvent, Program, StepContext};
use missing_values::WatchedWrites;
use schedule::event_queue::Queue;
use schedule::pending_event::PendingEvent;

use super::address::Address;
use super::client::{ClientEvent, ClientOutbox};
use super::dyn_world::Sim;
use super::injection::fault_primitive::{FaultId, FaultPrimitive, Input};
use super::injection::trigger::AwaitingTrigger;
use super::model::disk::DiskSpec;
use super::model::failure_domains::Topology;
use super::model::network::{Network, Overlays};
use super::model::node_runtime_state::Node;
use super::model::work_queue::Service;
use super::rng::{Identity, KeyedRng, mix};
use super::state_views::{Inspection, RunningTimer, Utilisation, WorldSnapshot};
use super::time::{Instant, Span};
use super::trace::{Causes, EventId, EventKind, TraceSink};

// An `Identity` is the key from which an event derives its random values. Nodes, clients and
// monitors start from separate ranges of keys. The range of the nodes starts at 0.
const CLIENT_IDENTITIES: u64 = 1 << 32;
const MONITOR_IDENTITIES: u64 = 2 << 32;

/// Everything needed to build a kernel. Like `Setup`, but with the protocol and client types
/// erased.
pub(super) struct KernelSetup {
    pub program: Box<dyn Program>,
    pub is_service_graph: bool,
    pub node_count: usize,
    pub client_hosts: Vec<ClientHost>,
    pub client_count: u16,
    pub topology: Topology,
    pub network: Network,
    pub disk: DiskSpec,
    pub queueing: Service,
    pub seed: u64,
}

/// A fault primitive (one change that a fault makes, such as a crash) that targets the leader, and
/// is deferred until there is one.
#[derive(Clone, Debug)]
pub(super) struct AwaitingLeader {
    pub fault: FaultId,
    pub injected: EventId,
    pub primitive: Arc<FaultPrimitive>,
}

/// A fault that has been injected and not yet healed.
#[derive(Clone, Debug)]
pub(super) struct InjectedFault {
    pub record: EventId,
    /// How long the fault lasts, counted from when its first primitive is applied. Becomes `None`
    /// once the healing has been scheduled.
    pub duration: Option<Span>,
    /// Fault primitives still to be scheduled, such as the later stages of a memory leak. Each
    /// delay is counted from when the fault's first primitive is applied.
    pub follow_ups: Vec<(Span, FaultPrimitive)>,
    /// If the fault is a staged rollout, how long to watch the changed nodes for signs of failure
    /// after each change.
    pub bake_time: Option<Span>,
    /// The nodes that the fault has changed so far. Tracked only for a staged rollout.
    pub changed: Vec<ChangedNode>,
}

/// The event that a node or client is handling.
#[derive(Clone, Copy, Debug)]
pub(super) struct HandledEvent {
    /// Its record, which the handler's effects cite as their cause.
    pub record: EventId,
    /// The key from which those effects derive their random values.
    pub identity: Identity,
}

/// The state of a simulated world, independent of the protocol.
#[derive(Clone, Debug)]
pub(super) struct Kernel {
    pub program: Box<dyn Program>,
    /// Whether the nodes are instances in a service graph, rather than replicas of one protocol.
    pub is_service_graph: bool,
    pub rng: KeyedRng,
    pub topology: Topology,
    pub network: Network,
    pub disk: DiskSpec,
    pub queueing: Service,
    /// Whether staged rollouts check node health and roll back automatically.
    pub checks_rollouts: bool,
    pub now: Instant,
    pub event_count: u64,
    pub record_count: u32,
    /// A running hash of all events and their times, used to check that runs are deterministic.
    pub digest: u64,
    /// A running hash of the outcomes of failed or degraded requests to services, and of the values
    /// of stale or wrong reads under a gray fault. Zero if there were none.
    pub outcome_digest: u64,
    pub queue: Queue<PendingEvent>,
    /// The nodes, followed by the second instances of equivocating nodes. Such a node is Byzantine,
    /// and runs two protocol instances under one address.
    pub nodes: Vec<Node>,
    /// Number of nodes in the cluster, not counting the second instances of equivocating nodes.
    pub node_count: usize,
    pub second_instances: Vec<SecondInstance>,
    pub safeguards: Safeguards,
    /// The clients, followed by the monitors, which send health checks.
    pub client_hosts: Vec<ClientHost>,
    pub client_count: u16,
    pub link_faults: Overlays,
    /// Faults that have been injected and not yet healed.
    pub faults: BTreeMap<FaultId, InjectedFault>,
    pub awaiting_leader: Vec<AwaitingLeader>,
    /// Injected faults that start only when a trigger event, such as an election, occurs.
    pub awaiting_trigger: Vec<AwaitingTrigger>,
    /// The nodes that are stopped or degraded, cached to avoid a scan when finding the
    /// causes of a timeout.
    pub impaired_nodes: Vec<Address>,
    /// Reusable buffer for the effects that a node produces while it handles one event.
    pub effects: Vec<HostEffect>,
    /// The trace record of the clock fault or software bug that influenced the event being handled,
    /// if any. It is listed as a cause of the resulting effects.
    pub influencing_fault: Option<EventId>,
    pub client_outbox: ClientOutbox,
    /// Takes control of the event order in a scripted run or in manual mode.
    pub director: Option<Box<director::Director>>,
    /// The names of the protocol's rules that can be turned off, such as `adopt_highest`.
    pub rules: &'static [&'static str],
    /// How the message names in a script are matched to messages.
    pub naming: super::script::Naming,
    /// Collects display names for values, and notes when each fault first acts. It never affects
    /// the run, and is `None` unless the world belongs to a session.
    pub names: Option<Box<crate::names::Register>>,
    writes: WatchedWrites,
}

impl Kernel {
    /// Starts the nodes, then the clients and monitors, at time zero.
    pub(crate) fn new(setup: KernelSetup, sink: &mut TraceSink) -> Kernel {
        let rng = KeyedRng::new(setup.seed);
        let mut kernel = Kernel {
            program: setup.program,
            is_service_graph: setup.is_service_graph,
            rng,
            nodes: vec![Node::new(setup.disk.durability()); setup.node_count],
            topology: setup.topology,
            network: setup.network,
            disk: setup.disk,
            queueing: setup.queueing,
            checks_rollouts: true,
            now: Instant::ZERO,
            event_count: 0,
            record_count: 0,
            digest: mix(setup.seed),
            outcome_digest: 0,
            queue: Queue::new(),
            node_count: setup.node_count,
            second_instances: Vec::new(),
            safeguards: Safeguards::default(),
            client_hosts: setup.client_hosts,
            client_count: setup.client_count,
            link_faults: Overlays::default(),
            faults: BTreeMap::new(),
            awaiting_leader: Vec::new(),
            awaiting_trigger: Vec::new(),
            impaired_nodes: Vec::new(),
            effects: Vec::new(),
            influencing_fault: None,
            director: None,
            rules: &[],
            naming: super::script::Naming::KINDS_ONLY,
            names: None,
            writes: WatchedWrites::default(),
            client_outbox: ClientOutbox::new(Instant::ZERO, rng, Identity(0)),
        };
        for node in kernel.node_addresses() {
            kernel.start_node(node, Causes::new(), sink);
        }
        for number in 1..=kernel.client_count {
            kernel.start_client(Address::Client(number), sink);
        }
        for number in 1..=kernel.monitor_count() {
            kernel.start_client(Address::Monitor(number), sink);
        }
        kernel
    }

    /// Returns the kernel of a world, or `None` for another implementation of `Sim`.
    pub(super) fn of(world: &dyn Sim) -> Option<&Kernel> {
        world.kernel()?.downcast_ref()
    }

    pub(super) fn of_mut(world: &mut dyn Sim) -> Option<&mut Kernel> {
        world.kernel_mut()?.downcast_mut()
    }

    /// Lists the cluster's nodes, without the second instances of equivocating nodes.
    pub(super) fn node_addresses(&self) -> impl Iterator<Item = Address> + use<> {
        (1..=self.node_count as u16).map(Address::Node)
    }

    /// Lists the nodes, followed by the second instances of equivocating nodes.
    pub(super) fn instance_addresses(&self) -> impl Iterator<Item = Address> + use<> {
        (1..=self.nodes.len() as u16).map(Address::Node)
    }

    pub(super) fn monitor_count(&self) -> u16 {
        self.client_hosts.len() as u16 - self.client_count
    }

    /// Lists the scheduled events, in no particular order.
    pub(super) fn pending(&self) -> impl Iterator<Item = (Instant, &PendingEvent)> {
        self.queue.iter().chain(self.director.iter().flat_map(|director| director.pending()))
    }

    /// Returns the index of `who` in `nodes`, or in `client_hosts` for a client or monitor.
    pub(super) fn member_index(&self, who: Address) -> usize {
        match who {
            Address::Node(_) | Address::Client(_) => who.index(),
            Address::Monitor(_) => usize::from(self.client_count) + who.index(),
        }
    }

    #[inline]
    fn step_context(&self, me: Address, identity: Identity) -> StepContext {
        let node = &self.nodes[me.index()];
        let has_bug = self.is_service_graph && self.bug(me).is_some();
        StepContext {
            instance: me.index(),
            address: self.public_address(me),
            clock: node.clock.read(self.now),
            monotonic: node.clock.monotonic(self.now),
            true_time: self.now,
            incarnation: node.incarnation,
            identity,
            has_bug,
        }
    }

    /// Boots a node from its disk, at time zero or after a crash.
    pub(super) fn start_node(&mut self, me: Address, because: Causes, sink: &mut TraceSink) {
        let id = self.emit(sink, Some(me), || because, EventKind::Booted);
        let incarnation = u64::from(self.nodes[me.index()].incarnation);
        let identity = Identity(mix(me.index() as u64 + 1)).child(incarnation);
        let context = self.step_context(me, identity);
        self.program.boot(&context, &mut self.effects);
        self.apply_node_effects(me, id, None, identity, sink);
    }

    fn start_client(&mut self, me: Address, sink: &mut TraceSink) {
        let id = self.emit(sink, Some(me), Causes::new, EventKind::Booted);
        let range =
            if matches!(me, Address::Monitor(_)) { MONITOR_IDENTITIES } else { CLIENT_IDENTITIES };
        let identity = Identity(mix(range | me.index() as u64));
        self.client_outbox.reset(self.now, identity);
        let index = self.member_index(me);
        self.client_hosts[index].client.boot(&mut self.client_outbox);
        self.apply_client_effects(me, id, identity, sink);
    }

    /// Passes an event to a node's protocol and applies the resulting effects. `sender` is set
    /// if the event is a message.
    pub(super) fn step_node(
        &mut self,
        me: Address,
        event: &HostEvent,
        handled: HandledEvent,
        sender: Option<Address>,
        sink: &mut TraceSink,
    ) {
        let context = self.step_context(me, handled.identity);
        self.note_override_influence(me, &context, event, handled.record);

        let result = self.program.step(&context, event, &mut self.effects);
        // If the event is a message, save the handler's own account of what it did, for display.
        if let Some(names) = &mut self.names
            && sender.is_some()
            && let Some(reaction) = self.program.reaction()
        {
            names.notes.reactions.push((handled.record, reaction));
        }

        if !self.effects.is_empty() {
            // A clock fault or a bug can have caused the effects only if the handler read the clock
            // or reached the buggy code.
            if result.read_clock {
                let drift = self.nodes[me.index()].faults.drifts.last();
                self.influencing_fault = drift.map(|drift| drift.applied);
            }
            if result.hit_bug {
                self.influencing_fault = self.bug(me).map(|bug| bug.applied);
            }
            self.apply_node_effects(me, handled.record, sender, handled.identity, sink);
            self.influencing_fault = None;
        }
        self.update_digest(result.state_summary[0]);
        self.update_digest(result.state_summary[1]);
    }

    /// Notes, for display, the first event that a node handles differently because a fault has
    /// overridden one of its settings. The trace has no record of this.
    #[inline]
    fn note_override_influence(
        &mut self,
        me: Address,
        context: &StepContext,
        event: &HostEvent,
        record: EventId,
    ) {
        let Some(names) = &self.names else { return };
        let Some(setting) = self.nodes[me.index()].faults.switch_overrides.last() else { return };
        let is_noted = names.influencers.contains(&setting.applied);
        if !is_noted && self.program.depends_on_overrides(context, event) {
            self.note_influence(record, Some(setting.applied));
        }
    }

    pub(super) fn step_client(
        &mut self,
        me: Address,
        event: ClientEvent,
        handled: HandledEvent,
        sink: &mut TraceSink,
    ) {
        self.client_outbox.reset(self.now, handled.identity);
        let index = self.member_index(me);
        self.client_hosts[index].client.step(event, &mut self.client_outbox);
        self.apply_client_effects(me, handled.record, handled.identity, sink);
    }

    /// Processes the next event. Returns `false` if there is none.
    #[inline]
    fn process_next(&mut self, sink: &mut TraceSink) -> bool {
        if self.director.is_some() {
            #[expect(
                clippy::redundant_closure_for_method_calls,
                reason = "its lifetime is generic"
            )]
            return self.direct(sink, |run| run.advance());
        }
        let Some((at, pending)) = self.queue.pop() else { return false };
        invariant!(at >= self.now, "virtual time never runs backwards");
        let time_before = self.now;
        let events_before = self.event_count;
        self.now = at;
        self.process_pending(pending, sink);
        if self.event_count == events_before {
            // The popped event had no effect (for example, it was a canceled timer), so it must not
            // advance virtual time. Restore the previous time.
            self.now = time_before;
        }
        true
    }

    /// Mixes `bits` into the running hash of the run, which is used to check determinism.
    pub(super) fn update_digest(&mut self, bits: u64) {
        self.digest = mix(self.digest ^ bits);
    }
}

impl Sim for Kernel {
    fn kernel_mut(&mut self) -> Option<&mut dyn std::any::Any> {
        Some(self)
    }

    fn kernel(&self) -> Option<&dyn std::any::Any> {
        Some(self)
    }

    fn broken_invariant(&self) -> Option<(Address, &'static str)> {
        let (instance, invariant) = self.program.broken_invariant()?;
        Some((self.public_address(Address::Node(instance as u16 + 1)), invariant))
    }

    fn now(&self) -> Instant {
        self.now
    }

    fn next_at(&self) -> Option<Instant> {
        match &self.director {
            None => self.queue.next_at(),
            Some(director) => director.next_at(self),
        }
    }

    fn advance(&mut self, sink: &mut TraceSink) -> bool {
        let has_advanced = self.process_next(sink);
        if self.event_count >= self.writes.next_search {
            self.search_if_due(sink);
        }
        has_advanced
    }

    fn apply(&mut self, at: Instant, input: &Input, sink: &mut TraceSink) {
        assert!(at >= self.now, "an input is applied at its instant");
        self.now = at;
        self.update_digest(at.0);
        match input {
            Input::Script(line) => {
                self.direct(sink, |run| run.receive(line.clone()));
                return self.search_if_due(sink);
            }
            Input::Inject(fault, plan) => self.inject(*fault, plan, sink),
            Input::Heal(fault) => self.heal(*fault, sink),
            Input::Set { switch, on } => self.set_switch(switch, *on, sink),
        }
        if self.director.is_some() {
            // Do no work but what ends every call to `direct`: release the messages of healed
            // faults, and take over the events that the input has scheduled.
            self.direct(sink, |_| ());
        }
        self.search_if_due(sink);
    }

    fn events(&self) -> u64 {
        self.event_count
    }

    fn pending_peak(&self) -> usize {
        self.queue.peak_len()
    }

    fn next_record(&self) -> EventId {
        EventId(self.record_count)
    }

    fn scene(&self) -> WorldSnapshot {
        self.build_snapshot()
    }

    fn inspect(&self, who: Address, rows: usize) -> Option<Inspection> {
        self.inspect_node(who, rows)
    }

    fn timers(&self, who: Address) -> Vec<RunningTimer> {
        self.running_timers(who)
    }

    fn utilisation(&self, who: Address) -> Option<Utilisation> {
        if !who.is_node() || who.index() >= self.nodes.len() {
            return None;
        }
        self.program.utilisation(who.index())
    }

    fn fork(&self) -> Box<dyn Sim> {
        invariant!(self.has_no_leaked_handles(), "what will not come is discarded");
        Box::new(self.clone())
    }

    fn reseed(&mut self, salt: u64) {
        self.rng = KeyedRng::new(mix(self.rng.seed() ^ mix(salt)));
        self.program.reseed(self.rng);
        self.client_outbox.reseed(self.rng);
    }

    fn digest(&self) -> u64 {
        self.digest ^ self.outcome_digest
    }

    fn event_digest(&self) -> u64 {
        self.digest
    }
}
