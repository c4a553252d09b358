//! A protocol and a client of one's own, in a world that is stepped by hand.

use faultlab::oracles::{Bounds, Panel, Signal, State};
use faultlab::sim::disk::DiskSpec;
use faultlab::sim::{
    Address, CallId, Client, ClientEvent, ClientNote, ClientOutbox, ClientTimer, Cue, Detail,
    Event, Fate, FaultId, Glance, Input, Instant, Keep, Latency, Lever, MessageKind, Mood, Nature,
    Network, Note, Op, Outbox, Outcome, Plan, Protocol, Rate, Report, Role, Service, Setup, Sim,
    Span, Tape, Ticket, TimerKind, Topology, What, Whom, World,
};

/// The lowest node that is heard leads, and tells the others what clients write. It is wrong on
/// purpose: nobody counts a majority.
#[derive(Clone, Debug)]
struct Lowest {
    nodes: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Said {
    Here,
    Store { key: u64, value: u64 },
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Clock {
    Beat,
    Silence,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Node {
    me: Address,
    leads: bool,
    epoch: u64,
    stored: Vec<(u64, u64)>,
    waits: Vec<(Ticket, CallId)>,
}

static HERE: MessageKind =
    MessageKind { name: "Here", glyph: '•', nature: Nature::Probe, fields: &[] };
static STORE: MessageKind =
    MessageKind { name: "Store", glyph: '→', nature: Nature::Request, fields: &["key", "value"] };

impl Lowest {
    fn tell_all(&self, me: Address, said: &Said, out: &mut Outbox<Self>) {
        let peers = (1..=self.nodes).map(Address::Node).filter(|peer| *peer != me);
        peers.for_each(|peer| out.send(peer, said.clone()));
    }

    fn lead(node: &mut Node, leads: bool, out: &mut Outbox<Self>) {
        if node.leads != leads {
            (node.leads, node.epoch) = (leads, node.epoch + 1);
            let role = if leads { Role::Leader } else { Role::Follower };
            out.note(Note::Role { role, epoch: node.epoch });
        }
    }
}

impl Protocol for Lowest {
    type Msg = Said;
    type Timer = Clock;
    type State = Node;
    type Stable = Vec<(u64, u64)>;
    type Delta = (u64, u64);

    fn boot(&self, me: Address, disk: Option<&Self::Stable>, out: &mut Outbox<Self>) -> Node {
        out.arm(Clock::Beat, Span::millis(10)..=Span::millis(10));
        out.arm(Clock::Silence, Span::millis(50)..=Span::millis(60));
        let stored = disk.cloned().unwrap_or_default();
        Node { me, leads: false, epoch: 0, stored, waits: Vec::new() }
    }

    fn step(&self, node: &mut Node, event: Event<Self>, out: &mut Outbox<Self>) {
        match event {
            Event::Deliver { from, msg: Said::Here } => {
                if from < node.me {
                    Self::lead(node, false, out);
                    out.arm(Clock::Silence, Span::millis(50)..=Span::millis(60));
                }
            }
            Event::Deliver { msg: Said::Store { key, value }, .. } => {
                node.stored.push((key, value));
                out.save((key, value));
            }
            Event::Timeout(Clock::Beat) => {
                self.tell_all(node.me, &Said::Here, out);
                out.arm(Clock::Beat, Span::millis(10)..=Span::millis(10));
            }
            Event::Timeout(Clock::Silence) => Self::lead(node, true, out),
            Event::Request { call, op } => match op {
                Op::Read { key } => {
                    let found = node.stored.iter().rev().find(|(known, _)| *known == key);
                    out.answer(call, Outcome::Read(found.map(|(_, value)| *value)));
                }
                Op::Write { key, value } => {
                    node.stored.push((key, value));
                    node.waits.push((out.save((key, value)), call));
                    self.tell_all(node.me, &Said::Store { key, value }, out);
                }
            },
            Event::Saved(ticket) => {
                let (done, waits) = node.waits.iter().partition(|(waits, _)| *waits <= ticket);
                node.waits = waits;
                let done: Vec<(Ticket, CallId)> = done;
                done.into_iter().for_each(|(_, call)| out.answer(call, Outcome::Written));
            }
        }
    }

    fn persist(stable: &mut Self::Stable, delta: &(u64, u64)) {
        stable.push(*delta);
    }

    fn glance(&self, node: &Node) -> Glance {
        let role = if node.leads { Role::Leader } else { Role::Follower };
        let length = node.stored.len() as u64;
        Glance { role, epoch: node.epoch, length, ..Glance::default() }
    }

    fn report(&self, node: &Node, rows: usize) -> Report {
        let rows = vec![("rows asked for", rows.to_string())];
        Report { glance: self.glance(node), rows, store: node.stored.clone(), ..Report::default() }
    }

    fn describe(said: &Said) -> Detail {
        match said {
            Said::Here => Detail::new(&HERE, [0; 4]),
            Said::Store { key, value } => Detail::new(&STORE, [*key, *value, 0, 0]),
        }
    }

    fn timer(timer: &Clock) -> TimerKind {
        match timer {
            Clock::Beat => TimerKind { name: "beat", awaits: false },
            Clock::Silence => TimerKind { name: "silence", awaits: true },
        }
    }
}

/// Writes a key each 20 ms, to each node in turn.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Writer {
    me: Address,
    serial: u32,
    answers: u32,
}

impl Client for Writer {
    fn boot(&mut self, out: &mut ClientOutbox) {
        out.arm(ClientTimer::Next, Span::millis(20)..=Span::millis(20));
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        let op = |serial: u32| Op::Write { key: 1, value: u64::from(serial) };
        match event {
            ClientEvent::Timeout(_) => {
                self.serial += 1;
                let call = CallId { client: self.me, serial: self.serial, attempt: 1 };
                out.note(ClientNote::Called { call, op: op(self.serial) });
                out.call(Address::Node((self.serial % 3) as u16 + 1), call, op(self.serial));
                out.arm(ClientTimer::Next, Span::millis(20)..=Span::millis(20));
            }
            ClientEvent::Answer { call, outcome, .. } => {
                self.answers += 1;
                out.note(ClientNote::Returned { call, op: op(call.serial), outcome });
            }
            ClientEvent::Heard { .. } => {}
        }
    }
}

fn setup(seed: u64) -> Setup<Lowest, Writer> {
    Setup {
        protocol: Lowest { nodes: 3 },
        disks: vec![None; 3],
        clients: vec![Writer { me: Address::Client(1), serial: 0, answers: 0 }],
        monitors: Vec::new(),
        topology: Topology::default(),
        network: Network::plain(Latency::Uniform(Span::millis(1), Span::millis(3))),
        disk: DiskSpec { sync: Latency::Fixed(Span::millis(2)), mood: Mood::Durable },
        service: Service::default(),
        seed,
    }
}

fn run(world: &mut dyn Sim, tape: &mut Tape, until: Instant) {
    while world.next_at().is_some_and(|at| at <= until) {
        assert!(world.advance(tape));
    }
}

#[test]
fn a_protocol_of_ones_own_runs_and_can_be_looked_into() {
    let mut tape = Tape::new(Keep::Everything);
    let mut world = World::new(setup(1), &mut tape);
    run(&mut world, &mut tape, Instant(1_000_000));
    let leads: Vec<bool> =
        world.scene().nodes.iter().map(|node| node.glance.role.leads()).collect();
    assert_eq!(leads, [true, false, false]);
    assert!(world.client(Address::Client(1)).answers > 40);
    let stored = &world.state(Address::Node(2)).stored;
    assert!(stored.len() > 40);
    let seen = world.inspect(Address::Node(2), 5).expect("it is a node");
    assert_eq!((&seen.report.store, seen.timers.len()), (stored, 2));
    let stores = tape.records.iter().filter(|record| match &record.what {
        What::Delivered { detail, .. } => detail.kind == &STORE,
        _ => false,
    });
    assert!(stores.count() > 80, "each write reaches two others");
    // A copy goes the same way until one of them is touched.
    let mut copy = world.fork();
    run(&mut world, &mut Tape::new(Keep::Nothing), Instant(1_500_000));
    run(&mut *copy, &mut Tape::new(Keep::Nothing), Instant(1_500_000));
    assert_eq!(copy.digest(), world.digest());
    assert_eq!(copy.events(), world.events());
}

#[test]
fn a_lever_breaks_it_and_the_oracles_see_it() {
    let mut tape = Tape::new(Keep::Milestones);
    let mut world = World::new(setup(2), &mut tape);
    run(&mut world, &mut tape, Instant(500_000));
    let [alone, others] = [vec![1], vec![2, 3]]
        .map(|nodes| Whom::Only(nodes.into_iter().map(Address::Node).collect()));
    let cut = |from: &Whom, to: &Whom| {
        let fate = Fate { loss: Rate::ALWAYS, ..Fate::default() };
        (Cue::NOW, Lever::Link { from: from.clone(), to: to.clone(), fate })
    };
    let plan = Plan { steps: vec![cut(&alone, &others), cut(&others, &alone)], ..Plan::default() };
    world.apply(Instant(500_001), &Input::Inject(FaultId(1), plan), &mut tape);
    run(&mut world, &mut tape, Instant(1_000_000));
    let leads = |world: &World<Lowest, Writer>, node| world.state(Address::Node(node)).leads;
    assert!(leads(&world, 1) && leads(&world, 2) && !leads(&world, 3));
    world.apply(Instant(1_000_001), &Input::Heal(FaultId(1)), &mut tape);
    run(&mut world, &mut tape, Instant(1_500_000));
    assert!(leads(&world, 1) && !leads(&world, 2));

    let mut panel = Panel::new(&Bounds::default(), 3, &["two leaders", "available"]);
    let mut signals = Vec::new();
    tape.records.iter().for_each(|record| panel.observe(record, &mut signals));
    let verdicts = panel.verdicts(world.now());
    let states: Vec<_> = verdicts.iter().map(|verdict| (verdict.property, verdict.state)).collect();
    assert!(states.contains(&("two leaders", State::Violated)), "{states:?}");
    assert!(signals.iter().any(|signal| matches!(signal, Signal::Raised(_))));
}
