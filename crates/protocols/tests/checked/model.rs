//! A model-checker model for any protocol that uses neither clocks nor randomness. It covers all
//! interleavings of messages, losses, timeouts, crashes and forgeries within given bounds. The
//! simulator's oracles check each state.
//!
//! Disk writes are durable immediately. Slow disks are covered by the simulation sweeps.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::Hash;
use std::sync::{Arc, Mutex};

use faultlab_sim::{
    Address, ByzantineSigner, CallId, ClientReport, Enumerable, Event, EventKind, LieKind, Op,
    Outcome, Protocol,
};
use stateright::{Model, Property};

use crate::hashed_value::Shared;
use crate::node::{Member, Turn};
use crate::oracle_state::{Judge, Said};

/// Maximum number of each kind of event in a run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Limits {
    /// Maximum number of timer expirations in a run.
    pub timeouts: u8,
    /// Maximum number of node crashes in a run. A crash may interrupt a broadcast, and the node
    /// restarts with its disk.
    pub crashes: u8,
    /// Maximum number of lost messages in a run.
    pub losses: u8,
}

/// The timing model: when messages arrive and timers fire.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pace {
    /// Asynchronous: messages arrive and timers fire at any time.
    Asynchronous,
    /// Messages arrive in any order, but timers fire only when no message is in flight. This models
    /// a network whose delays are bounded and shorter than every timeout.
    Patient,
    /// Synchronous rounds: a message sent in one round arrives in the next or never, and timers
    /// fire and clients send only when no message is in flight. A node receives a round's messages
    /// in any order. Nodes are processed one at a time, since they cannot affect each other until
    /// the next round.
    Lockstep,
}

/// An equivocating node, modelled as in the simulator by two honest instances with one identity.
/// The first instance keeps the node's number, and the second is numbered after the last node.
/// Equivocating nodes collude: their first instances talk to each other, and so do their second
/// ones.
#[derive(Clone, Copy, Debug)]
pub struct Equivocator {
    /// The equivocating node.
    pub node: u16,
    /// The peers that communicate with the equivocating node's second instance instead of its
    /// first.
    pub seen_by: &'static [u16],
}

/// A protocol, its client requests, and the bounds of the exploration.
#[derive(Clone, Debug)]
pub struct ModelSpec<P: Protocol> {
    pub protocol: P,
    pub nodes: u16,
    /// The client requests, each with the numbers of the nodes that it is sent to. Request k comes
    /// from client k.
    pub calls: Vec<(Vec<u16>, Op)>,
    /// Whether a copy of the last request may arrive at any later time.
    pub repeats_last_call: bool,
    pub limits: Limits,
    /// The properties that must hold in every state.
    pub properties: Vec<&'static str>,
    /// Whether the nodes' internal invariants must also hold in every state.
    pub checks_invariants: bool,
    /// Whether a crash also wipes the disk (amnesia).
    pub wipes_disk: bool,
    pub timing: Pace,
    /// Selects the timers that may fire.
    pub may_fire: fn(&P::Timer) -> bool,
    /// Nodes that are down throughout.
    pub absent: &'static [u16],
    /// Nodes that equivocate.
    pub equivocators: &'static [Equivocator],
    /// Byzantine nodes. Each of their messages may arrive unchanged, as any forgery from
    /// `Protocol::forge`, or not at all, independently for each receiver.
    pub byzantine_nodes: &'static [u16],
    /// A condition that at least one node must satisfy in at least one run, such as deciding after
    /// a view change. Reaching it shows that the model is large enough to cover the behaviour under
    /// test.
    pub must_reach: fn(&P::State) -> bool,
    /// Alters each received message, to create a broken variant of the protocol.
    pub alter_message: fn(&mut P::Msg),
    /// Erases part of a node's state after each event, to create a broken variant of the protocol.
    pub erase_state: fn(&mut P::State),
}

impl<P: Enumerable + Hash> ModelSpec<P> {
    /// Creates a model with no requests and no faults, in which every kind of timer may fire.
    pub fn new(protocol: P, nodes: u16, properties: &[&'static str]) -> ModelSpec<P> {
        ModelSpec::with_stopped_clock(protocol, nodes, properties)
    }
}

impl<P: Protocol + Hash> ModelSpec<P> {
    /// Like `new`, for a protocol that reads its clock. The clock always shows zero, so the model
    /// is exhaustive only for settings with which the time decides nothing.
    pub fn with_stopped_clock(
        protocol: P,
        nodes: u16,
        properties: &[&'static str],
    ) -> ModelSpec<P> {
        ModelSpec {
            protocol,
            nodes,
            calls: Vec::new(),
            repeats_last_call: false,
            limits: Limits::default(),
            properties: properties.to_vec(),
            checks_invariants: false,
            wipes_disk: false,
            timing: Pace::Asynchronous,
            may_fire: |_| true,
            absent: &[],
            equivocators: &[],
            byzantine_nodes: &[],
            must_reach: |_| true,
            alter_message: |_| (),
            erase_state: |_| (),
        }
    }

    /// Returns the number of the node that runs protocol instance `instance`. The two numbers are
    /// equal, except that an equivocating node also runs a second instance with a number of its
    /// own.
    fn node_of(&self, instance: u16) -> u16 {
        if instance <= self.nodes {
            instance
        } else {
            self.equivocators[usize::from(instance - self.nodes) - 1].node
        }
    }

    fn equivocator(&self, name: u16) -> Option<(u16, &Equivocator)> {
        (self.nodes + 1..).zip(self.equivocators).find(|(_, equivocator)| equivocator.node == name)
    }

    fn is_byzantine(&self, name: u16) -> bool {
        self.byzantine_nodes.contains(&name) || self.equivocator(name).is_some()
    }

    /// Returns which protocol instance of node `to` receives a message from `from`. An equivocating
    /// node runs as two instances, and each peer talks to only one of them. Returns `None` if
    /// `from` is an instance of an equivocating node and `to` talks to the other instance. Also
    /// returns `None` if `to` is permanently down.
    fn route(&self, from: u16, to: u16) -> Option<u16> {
        let name = self.node_of(from);
        let (ours, theirs) = (self.equivocator(name), self.equivocator(to));
        let second = from > self.nodes;
        let share = ours.is_some() && theirs.is_some();
        let shown = ours.filter(|_| !share).is_none_or(|(_, f)| f.seen_by.contains(&to) == second);
        if !shown || self.absent.contains(&to) {
            return None;
        }
        let meets = theirs.filter(
            |(_, equivocator)| if share { second } else { equivocator.seen_by.contains(&name) },
        );
        Some(meets.map_or(to, |(instance, _)| instance))
    }

    /// Lists the properties and the internal invariants that a state violates.
    pub fn violations(&self, world: &World<P>) -> Vec<&'static str> {
        let mut violations = world.oracles.violated().to_vec();
        if self.checks_invariants {
            let states = world.members.iter().filter_map(|member| member.state.as_ref());
            violations.extend(states.filter_map(|state| self.protocol.broken_invariant(state)));
        }
        violations
    }

    /// Returns the event in which a client receives a response, if a checked property depends on
    /// it. It arrives at once, which leaves the least room to reorder requests.
    pub fn response(&self, call: CallId, outcome: Outcome) -> Option<Said> {
        let is_result = !matches!(outcome, Outcome::Redirect(_));
        (is_result && self.properties.contains(&LINEARIZABLE)).then(|| {
            let (_, op) = self.calls[call.client.index()];
            (Some(call.client), EventKind::Client(ClientReport::Returned { call, op, outcome }))
        })
    }

    /// Returns the forgeries that may replace a message.
    fn forged(&self, world: &World<P>, flight: &Flight<P>) -> BTreeSet<Shared<P::Msg>> {
        let (from, to, msg) = flight;
        let Some(state) = &world.member(*from).state else { return BTreeSet::new() };
        let with: Vec<Address> = self.byzantine_nodes.iter().copied().map(Address::Node).collect();
        let says = [LieKind::Opposite, LieKind::Value, LieKind::Denial];
        let forgeries = says.into_iter().filter_map(|kind| {
            let byzantine = ByzantineSigner::new(Address::Node(*from), kind, with.clone());
            self.protocol.forge(state, msg, Address::Node(*to), &byzantine)
        });
        forgeries.map(Shared::new).filter(|lie| lie != msg).collect()
    }

    /// Adds the possible actions for a message: deliver it, deliver a forgery, or drop it.
    fn add_message_actions(&self, world: &World<P>, flight: &Flight<P>, moves: &mut Vec<Move<P>>) {
        let lies = self.byzantine_nodes.contains(&flight.0);
        // `stopped` is true if the sender has crashed. A crash can interrupt a broadcast, so such a
        // sender's messages may be lost even after the model's limit on losses is reached.
        let stopped = world.member(flight.0).state.is_none();
        if lies {
            let forgeries = self.forged(world, flight).into_iter();
            moves.extend(forgeries.map(|lie| Move::Forge(flight.clone(), lie)));
        }
        if lies || stopped || world.used[1] < self.limits.losses {
            moves.push(Move::Lose(flight.clone()));
        }
        moves.push(Move::Deliver(flight.clone()));
    }
}

/// A message in flight: sending instance, receiving instance and payload.
pub type Flight<P> = (u16, u16, Shared<<P as Protocol>::Msg>);

/// The global state of a model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World<P: Protocol> {
    members: Vec<Shared<Member<P>>>,
    /// Messages in flight, sorted into a canonical order because the network is unordered.
    flights: Vec<Flight<P>>,
    /// Messages sent in the current round, to be delivered in the next. Used only with lockstep
    /// timing.
    next: Vec<Flight<P>>,
    pub oracles: Judge,
    /// Whether a client's write has been acknowledged.
    pub answered: bool,
    requests_sent: u8,
    used: [u8; 3],
}

impl<P: Protocol + Hash> World<P> {
    fn member(&self, instance: u16) -> &Shared<Member<P>> {
        &self.members[usize::from(instance) - 1]
    }

    fn put(&mut self, instance: u16, member: Member<P>) {
        self.members[usize::from(instance) - 1] = Shared::new(member);
    }

    fn take(&mut self, flight: &Flight<P>) {
        let place = self.flights.binary_search(flight);
        self.flights.remove(place.expect("what arrives was on its way"));
    }

    /// Starts the next round of message delivery, once every message of the current round has been
    /// delivered or lost. Rounds exist only with `Pace::Lockstep`.
    fn advance_round(&mut self) {
        if self.flights.is_empty() {
            std::mem::swap(&mut self.flights, &mut self.next);
        }
    }
}

/// A transition of the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Move<P: Protocol> {
    Deliver(Flight<P>),
    /// Delivers a forged message (second field) in place of a message in flight (first field).
    Forge(Flight<P>, Shared<P::Msg>),
    Lose(Flight<P>),
    Timeout(u16, P::Timer),
    Request,
    Crash(u16),
    Boot(u16),
}

/// The key under which the result of delivering a message is cached. Its fields are the receiving
/// instance, the digest of that instance's state, the sender, and the digest of the message.
type DeliveryKey = (u16, u64, u16, u64);

/// A model being explored. Nodes and oracles are deterministic, so each of their transitions is
/// computed once and cached for all global states in which it occurs.
pub struct Exploration<P: Protocol> {
    pub checked: ModelSpec<P>,
    transitions: Mutex<BTreeMap<DeliveryKey, Option<Arc<Turn<P>>>>>,
    /// A cache of the oracles' state transitions. Maps the digest of an oracle state and the digest
    /// of the observed events to the next oracle state.
    oracle_transitions: Mutex<BTreeMap<(u64, u64), Judge>>,
}

/// The `expect` message for locking the mutex of a transition cache. A mutex is poisoned only by a
/// panic, and a panic ends the model check, so locking cannot fail.
const NO_PANIC: &str = "a panic ends the exploration";

impl<P: Protocol + Hash> Exploration<P> {
    pub fn of(checked: ModelSpec<P>) -> Exploration<P> {
        Exploration { checked, transitions: Mutex::default(), oracle_transitions: Mutex::default() }
    }

    fn deliver(&self, world: &mut World<P>, flight: &Flight<P>, says: &Shared<P::Msg>) {
        world.take(flight);
        let (from, to) = (self.checked.node_of(flight.0), flight.1);
        let member = world.member(to);
        let key = (to, member.digest(), from, says.digest());
        let cached = self.transitions.lock().expect(NO_PANIC).get(&key).cloned();
        let transition = cached.unwrap_or_else(|| {
            let mut msg = (**says).clone();
            (self.checked.alter_message)(&mut msg);
            let event = Event::Deliver { from: Address::Node(from), msg };
            let transition = Turn::step(&self.checked, self.checked.node_of(to), member, event);
            let transition = transition.map(Arc::new);
            let mut turns = self.transitions.lock().expect(NO_PANIC);
            turns.insert(key, transition.clone());
            transition
        });
        if let Some(transition) = transition {
            self.apply_transition(world, to, &transition);
        }
    }

    fn step(&self, world: &mut World<P>, instance: u16, event: Event<P>) {
        let name = self.checked.node_of(instance);
        if let Some(transition) = Turn::step(&self.checked, name, world.member(instance), event) {
            self.apply_transition(world, instance, &transition);
        }
    }

    fn boot(&self, world: &mut World<P>, instance: u16) {
        let transition =
            Turn::boot(&self.checked, self.checked.node_of(instance), world.member(instance));
        self.apply_transition(world, instance, &transition);
    }

    fn apply_transition(&self, world: &mut World<P>, instance: u16, transition: &Turn<P>) {
        world.members[usize::from(instance) - 1] = transition.member.clone();
        let to = |(to, msg): &(u16, Shared<P::Msg>)| {
            self.checked.route(instance, *to).map(|to| (instance, to, msg.clone()))
        };
        let rounds = self.checked.timing == Pace::Lockstep;
        let sent = if rounds { &mut world.next } else { &mut world.flights };
        sent.extend(transition.sent.iter().filter_map(to));
        sent.sort_unstable();
        world.answered |= transition.answered;
        self.observe(world, &transition.events);
    }

    fn observe(&self, world: &mut World<P>, events: &Shared<Vec<Said>>) {
        if events.is_empty() {
            return;
        }
        let key = (world.oracles.digest(), events.digest());
        let cached = self.oracle_transitions.lock().expect(NO_PANIC).get(&key).cloned();
        world.oracles = cached.unwrap_or_else(|| {
            let mut judge = world.oracles.clone();
            judge.observe(events);
            self.oracle_transitions.lock().expect(NO_PANIC).insert(key, judge.clone());
            judge
        });
    }

    fn submit_request(&self, world: &mut World<P>) {
        world.requests_sent += 1;
        let number = usize::from(world.requests_sent).min(self.checked.calls.len());
        let (instances, op) = self.checked.calls[number - 1].clone();
        let client = Address::Client(number as u16);
        let call = CallId { client, serial: 1, attempt: 1 };
        if number == usize::from(world.requests_sent) {
            let called = EventKind::Client(ClientReport::Called { call, op });
            self.observe(world, &Shared::new(vec![(Some(client), called)]));
        }
        for instance in instances {
            self.step(world, instance, Event::Request { call, op });
        }
    }
}

impl<P: Protocol + Eq + Hash> Model for Exploration<P> {
    type State = World<P>;
    type Action = Move<P>;

    fn init_states(&self) -> Vec<World<P>> {
        let checked = &self.checked;
        let instances = checked.nodes + checked.equivocators.len() as u16;
        let byzantine_nodes =
            (1..=checked.nodes).filter(|name| checked.is_byzantine(*name)).map(Address::Node);
        let mut world = World {
            members: (0..instances).map(|_| Shared::new(Member::blank())).collect(),
            flights: Vec::new(),
            next: Vec::new(),
            oracles: Judge::new(checked.nodes, &checked.properties, byzantine_nodes.collect()),
            answered: false,
            requests_sent: 0,
            used: [0; 3],
        };
        let up = (1..=instances).filter(|instance| !checked.absent.contains(instance));
        up.for_each(|instance| self.boot(&mut world, instance));
        world.advance_round();
        vec![world]
    }

    fn actions(&self, world: &World<P>, moves: &mut Vec<Move<P>>) {
        let (checked, limits) = (&self.checked, &self.checked.limits);
        let rounds = checked.timing == Pace::Lockstep;
        let requests = checked.calls.len() + usize::from(checked.repeats_last_call);
        if usize::from(world.requests_sent) < requests && (world.flights.is_empty() || !rounds) {
            moves.push(Move::Request);
        }
        let first = world.flights.iter().map(|(_, to, _)| *to).min().filter(|_| rounds);
        let heard =
            world.flights.iter().filter(|(_, to, _)| first.is_none_or(|first| *to == first));
        let mut before = None;
        for flight in heard {
            // Identical messages in flight lead to the same states, so generate actions only for
            // the first of them.
            if before.replace(flight) != Some(flight) {
                checked.add_message_actions(world, flight, moves);
            }
        }
        let silent = checked.timing == Pace::Asynchronous || world.flights.is_empty();
        for (instance, member) in (1..).zip(&world.members) {
            if member.state.is_none() {
                if !checked.absent.contains(&instance) {
                    moves.push(Move::Boot(instance));
                }
                continue;
            }
            if silent && world.used[0] < limits.timeouts {
                let due = member.armed.iter().filter(|timer| (checked.may_fire)(timer));
                moves.extend(due.map(|timer| Move::Timeout(instance, timer.clone())));
            }
            if world.used[2] < limits.crashes && !checked.is_byzantine(checked.node_of(instance)) {
                moves.push(Move::Crash(instance));
            }
        }
    }

    fn next_state(&self, last: &World<P>, action: Move<P>) -> Option<World<P>> {
        let mut world = last.clone();
        match action {
            Move::Deliver(flight) => self.deliver(&mut world, &flight, &flight.2),
            Move::Forge(flight, lie) => self.deliver(&mut world, &flight, &lie),
            Move::Lose(flight) => {
                world.take(&flight);
                let stopped = world.member(flight.0).state.is_none();
                let free = stopped || self.checked.byzantine_nodes.contains(&flight.0);
                world.used[1] += u8::from(!free);
            }
            Move::Timeout(instance, timer) => {
                let mut member = (**world.member(instance)).clone();
                member.armed.remove(&timer);
                world.put(instance, member);
                world.used[0] += 1;
                self.step(&mut world, instance, Event::Timeout(timer));
            }
            Move::Request => self.submit_request(&mut world),
            Move::Crash(instance) => {
                let left = world.member(instance).crashed(self.checked.wipes_disk);
                world.put(instance, left);
                world.used[2] += 1;
            }
            Move::Boot(instance) => self.boot(&mut world, instance),
        }
        world.advance_round();
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(SAFE, |model: &Self, world| {
                model.checked.violations(world).is_empty()
            }),
            Property::sometimes(ANSWERED, |_, world: &World<P>| world.answered),
            Property::sometimes(REACHED, |model: &Self, world: &World<P>| {
                let mut states = world.members.iter().filter_map(|member| member.state.as_ref());
                states.any(model.checked.must_reach)
            }),
        ]
    }
}

/// The one property that depends on the responses to clients.
pub const LINEARIZABLE: &str = "linearizable";
/// Name of the safety property, which must hold in every state.
pub const SAFE: &str = "every safety property holds";
/// Name of the check that a client's request succeeds in at least one reachable state. The check
/// rules out models that are safe only because nothing happens.
pub const ANSWERED: &str = "a client is answered";
/// Name of the check that a node satisfies the model's `must_reach` condition in at least one
/// reachable state. The check rules out models that are too small to test anything.
pub const REACHED: &str = "a node comes to what it should";
