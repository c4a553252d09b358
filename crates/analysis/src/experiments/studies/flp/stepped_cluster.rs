//! A cluster that advances by one delivery or one timer at a time, as chosen by the caller.
//!
//! There are no faults: disk writes complete immediately, no message is lost, and there is no
//! clock.
//!
//! The cluster runs the real protocol code without the simulator. A node handles an event and
//! returns *effects*, such as sending a message or arming a timer, and the cluster keeps those
//! pending until the scheduler picks one. The end of the file tells the adversary how to stall
//! Paxos and Raft.

use std::collections::BTreeMap;
use std::fmt::Debug;

use faultlab_protocols::protocols::paxos::single as paxos;
use faultlab_protocols::protocols::paxos::single::Paxos;
use faultlab_protocols::protocols::raft::{self, Raft, Timer};
use faultlab_sim::rng::{Identity, KeyedRng};
use faultlab_sim::{
    Address, CallId, Effect, Event, Instant, Op, Outbox, Protocol, ProtocolEvent, Slot, WriteId,
};

/// A protocol that the FLP experiment can run one step at a time. Its methods tell the adversarial
/// scheduler how to prevent a decision.
pub(super) trait SteppedProtocol: Protocol<State: Debug> {
    /// The protocol's name in the catalogue.
    const NAME: &'static str;

    /// Returns the nodes that receive a client request at the start of the run.
    fn initial_request_nodes(nodes: u16) -> Vec<u16>;

    /// Returns whether the adversary must delay this message in order to prevent a decision.
    fn is_dangerous(cluster: &SteppedCluster<Self>, message: &InFlight<Self::Msg>) -> bool;

    /// Returns a node and a timer that the adversary must fire before the next delivery in order to
    /// prevent a decision, if there is one.
    fn urgent_timer(cluster: &SteppedCluster<Self>) -> Option<(u16, Self::Timer)>;
}

/// A message in flight.
#[derive(Clone, Debug)]
pub(super) struct InFlight<M> {
    pub from: u16,
    pub to: u16,
    pub msg: M,
    /// The scheduler step in which the message was sent.
    sent_at_step: u64,
}

/// One scheduler step: a message delivery or a timer expiry.
#[derive(Clone, Debug)]
pub(super) enum Move<T> {
    /// Deliver the in-flight message at this index.
    Deliver(usize),
    /// Fire this timer on this node.
    Fire(u16, T),
}

/// A cluster that is stepped by a scheduler.
pub(super) struct SteppedCluster<P: Protocol> {
    protocol: P,
    states: Vec<P::State>,
    /// The latest disk write of each node.
    last_writes: Vec<WriteId>,
    /// Messages in flight, oldest first.
    pub in_flight: Vec<InFlight<P::Msg>>,
    /// Armed timers, in the order in which they were armed.
    pub armed_timers: Vec<(u16, P::Timer)>,
    steps: u64,
    longest_wait: u64,
    decided_at_step: Option<u64>,
    /// The first decision for each slot of the log.
    chosen: BTreeMap<u64, Slot>,
    disagreements: u64,
}

impl<P: SteppedProtocol> SteppedCluster<P> {
    /// Boots a cluster and delivers the initial client requests.
    pub(crate) fn new(protocol: P, nodes: u16) -> SteppedCluster<P> {
        let mut cluster = SteppedCluster {
            protocol,
            states: Vec::new(),
            last_writes: vec![WriteId(0); usize::from(nodes)],
            in_flight: Vec::new(),
            armed_timers: Vec::new(),
            steps: 0,
            longest_wait: 0,
            decided_at_step: None,
            chosen: BTreeMap::new(),
            disagreements: 0,
        };
        for node in 1..=nodes {
            let mut out = cluster.outbox(node);
            cluster.states.push(cluster.protocol.boot(Address::Node(node), None, &mut out));
            cluster.apply_effects(node, out.drain().collect());
        }
        for node in P::initial_request_nodes(nodes) {
            let call = CallId { client: Address::Client(node), serial: 1, attempt: 1 };
            let op = Op::Write { key: 1, value: node.into() };
            cluster.handle_event(node, Event::Request { call, op });
        }
        cluster
    }

    pub(crate) fn state(&self, node: u16) -> &P::State {
        &self.states[index_of(node)]
    }

    /// Iterates over the node numbers, from 1, with each node's state.
    pub(crate) fn states(&self) -> impl Iterator<Item = (u16, &P::State)> {
        (1..).zip(&self.states)
    }

    /// Returns the number of deliveries and timer expiries so far.
    pub(crate) fn steps(&self) -> u64 {
        self.steps
    }

    /// Returns the scheduler step at which a node first decided, if any has.
    pub(crate) fn decided_at_step(&self) -> Option<u64> {
        self.decided_at_step
    }

    /// Returns the longest delay of any message in steps, including messages still in flight.
    pub(crate) fn longest_wait(&self) -> u64 {
        let waits = self.in_flight.iter().map(|message| self.steps - message.sent_at_step);
        waits.max().unwrap_or(0).max(self.longest_wait)
    }

    /// Returns the number of decisions that contradicted the first decision for their slot.
    pub(crate) fn disagreements(&self) -> u64 {
        self.disagreements
    }

    /// Executes the delivery or timer expiry that the scheduler chose.
    pub(crate) fn execute(&mut self, next: Move<P::Timer>) {
        self.steps += 1;
        match next {
            Move::Deliver(index) => {
                let InFlight { from, to, msg, sent_at_step } = self.in_flight.remove(index);
                self.longest_wait = self.longest_wait.max(self.steps - sent_at_step);
                self.handle_event(to, Event::Deliver { from: Address::Node(from), msg });
            }
            Move::Fire(node, timer) => {
                self.disarm(node, &timer);
                self.handle_event(node, Event::Timeout(timer));
            }
        }
    }

    /// Creates the buffer in which a node collects its effects. The time is always zero and the
    /// random seed is fixed, because the scheduler alone decides what happens next.
    fn outbox(&self, node: u16) -> Outbox<P> {
        let last_write = self.last_writes[index_of(node)];
        let rng = KeyedRng::new(0);
        let identity = Identity(self.steps);
        Outbox::new(Address::Node(node), Instant::ZERO, rng, identity, last_write)
    }

    /// Passes an event to a node and applies the effects. Does not count as a scheduler step.
    fn handle_event(&mut self, node: u16, event: Event<P>) {
        let mut out = self.outbox(node);
        self.protocol.step(&mut self.states[index_of(node)], event, &mut out);
        self.apply_effects(node, out.drain().collect());
    }

    fn apply_effects(&mut self, node: u16, effects: Vec<Effect<P>>) {
        let previous_write = self.last_writes[index_of(node)];
        for effect in effects {
            match effect {
                Effect::Send { to, msg } => {
                    // Drop messages to anything other than a node.
                    let Some(to) = to.node() else { continue };
                    self.in_flight.push(InFlight { from: node, to, msg, sent_at_step: self.steps });
                }
                Effect::Save(_) => self.last_writes[index_of(node)].0 += 1,
                Effect::Arm(timer, _) => {
                    self.disarm(node, &timer);
                    self.armed_timers.push((node, timer));
                }
                Effect::Disarm(timer) => self.disarm(node, &timer),
                Effect::Note(ProtocolEvent::Decided { slot, entry }) => self.decide(slot, entry),
                Effect::Note(_) | Effect::Answer { .. } => {}
            }
        }

        // Disk writes complete at once.
        let last_write = self.last_writes[index_of(node)];
        if last_write > previous_write {
            self.handle_event(node, Event::Saved(last_write));
        }
    }

    fn disarm(&mut self, node: u16, timer: &P::Timer) {
        self.armed_timers.retain(|(owner, armed)| *owner != node || armed != timer);
    }

    fn decide(&mut self, slot: u64, entry: Slot) {
        self.decided_at_step.get_or_insert(self.steps);
        let first = self.chosen.entry(slot).or_insert(entry);
        if !first.holds_same(&entry) {
            self.disagreements += 1;
        }
    }
}

/// Converts a node number, which starts at 1, to an index.
fn index_of(node: u16) -> usize {
    usize::from(node) - 1
}

impl SteppedProtocol for Paxos {
    const NAME: &'static str = "paxos";

    /// Sends requests to nodes 1 and 2, so that they propose competing values.
    fn initial_request_nodes(_: u16) -> Vec<u16> {
        vec![1, 2]
    }

    /// Returns `true` for an `Accept` that its acceptor would accept, so that the adversary delays
    /// it until the acceptor has promised a higher ballot. No other message brings a decision
    /// closer.
    fn is_dangerous(cluster: &SteppedCluster<Paxos>, message: &InFlight<paxos::Message>) -> bool {
        let paxos::Message::Accept(proposal) = &message.msg else { return false };
        proposal.ballot >= cluster.state(message.to).promised
    }

    fn urgent_timer(_: &SteppedCluster<Paxos>) -> Option<(u16, paxos::Timer)> {
        None
    }
}

impl SteppedProtocol for Raft {
    const NAME: &'static str = "raft";

    /// Sends no client requests: a new Raft leader commits an entry of its own, which counts as a
    /// decision.
    fn initial_request_nodes(_: u16) -> Vec<u16> {
        Vec::new()
    }

    /// Delays nothing, because `urgent_timer` alone prevents the election of a leader.
    fn is_dangerous(_: &SteppedCluster<Raft>, _: &InFlight<raft::Message>) -> bool {
        false
    }

    /// Returns the election timer of a node whose term is behind the highest term. Firing it makes
    /// the node vote for itself before a `RequestVote` arrives. Every node ends up doing so, and no
    /// candidate wins.
    fn urgent_timer(cluster: &SteppedCluster<Raft>) -> Option<(u16, Timer)> {
        let highest_term = cluster.states().map(|(_, state)| state.term).max()?;
        let (node, _) = cluster.states().find(|(_, state)| state.term < highest_term)?;
        cluster.armed_timers.contains(&(node, Timer::Election)).then_some((node, Timer::Election))
    }
}
