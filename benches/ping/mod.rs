//! A minimal protocol in which each node replies to every message, for measuring the overhead of
//! the simulation kernel.

use faultlab_protocols::workloads::Actor;
use faultlab_sim::model::disk::DiskSpec;
use faultlab_sim::{
    Address, Event, Latency, MessageClass, MessageKind, MessageSummary, Network, NodeStatus,
    Outbox, Protocol, Report, Service, Setup, Sim, Span, TimerKind, Topology, TraceSink, World,
};

/// Number of nodes. Each has one message in flight, so the event queue is as large as the heap in
/// the baseline benchmark, `bare_loop`.
pub const NODES: u16 = 64;

#[derive(Clone, Debug)]
struct Ping;

static PING: MessageKind =
    MessageKind { name: "Ping", glyph: '•', nature: MessageClass::Probe, fields: &["count"] };

impl Protocol for Ping {
    type Msg = u64;
    type Timer = ();
    type State = u64;
    type Stable = ();
    type Delta = ();

    fn boot(&self, me: Address, _: Option<&()>, out: &mut Outbox<Ping>) -> u64 {
        let next = me.node().map_or(1, |node| node % NODES + 1);
        out.send(Address::Node(next), 0);
        0
    }

    fn step(&self, received: &mut u64, event: Event<Ping>, out: &mut Outbox<Ping>) {
        if let Event::Deliver { from, msg } = event {
            *received += 1;
            out.send(from, msg + 1);
        }
    }

    fn persist((): &mut (), (): &()) {}

    fn glance(&self, received: &u64) -> NodeStatus {
        NodeStatus { length: *received, ..NodeStatus::default() }
    }

    fn report(&self, received: &u64, _: usize) -> Report {
        Report { glance: self.glance(received), ..Report::default() }
    }

    fn describe(msg: &u64) -> MessageSummary {
        MessageSummary::new(&PING, [*msg, 0, 0, 0])
    }

    fn timer((): &()) -> TimerKind {
        TimerKind { name: "none", awaits: false }
    }
}

/// Runs the protocol for `events` events and returns the world's digest.
pub fn play(events: u64, sink: &mut TraceSink) -> u64 {
    let setup = Setup {
        protocol: Ping,
        disks: vec![None; usize::from(NODES)],
        clients: Vec::<Actor>::new(),
        monitors: Vec::new(),
        topology: Topology::default(),
        network: Network::plain(Latency::Uniform(Span::millis(1), Span::millis(10))),
        disk: DiskSpec::default(),
        service: Service::default(),
        seed: 7,
    };
    let mut world = World::new(setup, sink);
    while world.events() < events && world.advance(sink) {}
    world.digest()
}
