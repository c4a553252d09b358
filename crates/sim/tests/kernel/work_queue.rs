//! Tests of service times: request queues, their capacity, and the handling of overflow.

use std::ops::RangeInclusive;

use faultlab_sim::model::disk::DiskSpec;
use faultlab_sim::{
    Address, CallId, Client, ClientEvent, ClientOutbox, ClientReport, ClientTimer, CrashDurability,
    DropReason, Event, EventKind, FaultId, FaultPrimitive, Input, Instant, Latency, MessageClass,
    MessageKind, MessageSummary, Network, NodeSelector, NodeStatus, Op, Outbox, Outcome, Plan,
    ProcessState, Protocol, ProtocolEvent, Record, Report, Service, Setup, Sim, Span,
    StartCondition, TimerKind, Topology, TraceLevel, TraceSink, World,
};

/// A test protocol in which each node responds to requests immediately, and sends its peer a
/// heartbeat every 10 ms.
#[derive(Clone, Debug)]
struct Responder;

static HEARTBEAT: MessageKind =
    MessageKind { name: "Beat", glyph: '♥', nature: MessageClass::Probe, fields: &[] };
const HEARTBEAT_INTERVAL: RangeInclusive<Span> = Span::millis(10)..=Span::millis(10);

impl Protocol for Responder {
    type Msg = ();
    type Timer = ();
    /// The node's number, and when it last received a heartbeat.
    type State = (u16, Instant);
    type Stable = ();
    type Delta = ();

    fn boot(&self, me: Address, _: Option<&()>, out: &mut Outbox<Self>) -> (u16, Instant) {
        out.arm((), HEARTBEAT_INTERVAL);
        (me.node().expect("a node"), Instant::ZERO)
    }

    fn step(&self, state: &mut (u16, Instant), event: Event<Self>, out: &mut Outbox<Self>) {
        match event {
            Event::Timeout(()) => {
                out.send(node(3 - state.0), ());
                out.arm((), HEARTBEAT_INTERVAL);
            }
            Event::Deliver { .. } => state.1 = out.now(),
            Event::Request { call, .. } => out.answer(call, Outcome::Written),
            Event::Saved(_) => {}
        }
    }

    fn persist((): &mut (), (): &()) {}

    fn glance(&self, _: &(u16, Instant)) -> NodeStatus {
        NodeStatus::default()
    }

    fn report(&self, _: &(u16, Instant), _: usize) -> Report {
        Report::default()
    }

    fn describe((): &()) -> MessageSummary {
        MessageSummary::new(&HEARTBEAT, [0; 4])
    }

    fn timer((): &()) -> TimerKind {
        TimerKind { name: "beat", awaits: false }
    }
}

/// A test client that sends the given number of requests to node n1 at once, and records the
/// responses.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct BurstClient(u32);

impl Client for BurstClient {
    fn boot(&mut self, out: &mut ClientOutbox) {
        out.arm(ClientTimer::Next, Span::millis(1)..=Span::millis(1));
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        let op = Op::Write { key: 1, value: 1 };
        match event {
            ClientEvent::HealthReport { .. } => {}
            ClientEvent::Timeout(_) => {
                for serial in 1..=self.0 {
                    let call = CallId { client: Address::Client(1), serial, attempt: 1 };
                    out.call(node(1), call, op);
                }
            }
            ClientEvent::Answer { call, outcome, .. } => {
                out.note(ClientReport::Returned { call, op, outcome });
            }
        }
    }
}

type TestWorld = World<Responder, BurstClient>;

fn node(k: u16) -> Address {
    Address::Node(k)
}

/// Creates two nodes with a service time of 10 ms and a queue capacity of four.
fn new_world(calls: u32, change: impl FnOnce(&mut Service)) -> (TestWorld, TraceSink) {
    let mut service =
        Service { request_time: Span::millis(10), queue_capacity: 4, ..Service::default() };
    change(&mut service);
    let setup = Setup {
        protocol: Responder,
        disks: vec![None; 2],
        clients: vec![BurstClient(calls)],
        monitors: Vec::new(),
        topology: Topology::default(),
        network: Network::plain(Latency::Fixed(Span::millis(1))),
        disk: DiskSpec {
            sync: Latency::Fixed(Span::millis(1)),
            durability: CrashDurability::Durable,
        },
        service,
        seed: 1,
    };
    let mut sink = TraceSink::new(TraceLevel::Everything);
    (World::new(setup, &mut sink), sink)
}

fn run(world: &mut TestWorld, sink: &mut TraceSink, until_ms: u64) {
    while world.next_at().is_some_and(|at| at <= Instant(until_ms * 1_000)) {
        world.advance(sink);
    }
}

/// Returns each response's arrival time in milliseconds, and whether it was a success.
fn answers(records: &[Record]) -> Vec<(u64, bool)> {
    let answers = records.iter().filter_map(|record| match record.what {
        EventKind::Client(ClientReport::Returned { outcome, .. }) => {
            Some((record.at.0 / 1_000, outcome == Outcome::Written))
        }
        _ => None,
    });
    answers.collect()
}

fn dropped(records: &[Record], reason: DropReason) -> usize {
    let withheld =
        |record: &&Record| matches!(record.what, EventKind::Dropped { why, .. } if why == reason);
    records.iter().filter(withheld).count()
}

fn notes(records: &[Record]) -> Vec<(u64, &ProtocolEvent)> {
    let notes = records.iter().filter_map(|record| match &record.what {
        EventKind::Noted(note) => Some((record.at.0 / 1_000, note)),
        _ => None,
    });
    notes.collect()
}

#[test]
fn requests_are_served_sequentially() {
    let (mut world, mut sink) = new_world(3, |_| {});
    run(&mut world, &mut sink, 100);
    // The three requests arrive at 2 ms and are served one after another, for 10 ms each. Each
    // response then takes 1 ms to reach the client.
    assert_eq!(answers(&sink.records), [(13, true), (23, true), (33, true)]);
    assert!(notes(&sink.records).is_empty(), "nobody was turned away");
}

#[test]
fn full_queue_drops_requests_and_reports_overload_and_recovery() {
    let (mut world, mut sink) = new_world(8, |_| {});
    run(&mut world, &mut sink, 100);
    // Of the eight requests, one is served at once and four are queued. The other three are
    // dropped, as are the heartbeats that arrive while the queue is full.
    assert_eq!(answers(&sink.records).len(), 5);
    assert!(dropped(&sink.records, DropReason::Overflow) >= 3);
    // The queue overflows at 2 ms, and the overload ends once the queue is half empty. Timers and
    // heartbeats keep refilling the queue, so that takes until the last request finishes at 52 ms.
    let [(2, ProtocolEvent::Overloaded { waiting: 4 }), (52, ProtocolEvent::OverloadCleared)] =
        notes(&sink.records)[..]
    else {
        panic!("{:?}", notes(&sink.records))
    };
}

#[test]
fn load_shedding_rejects_excess_requests_immediately() {
    let (mut world, mut sink) = new_world(8, |service| service.shedding = true);
    run(&mut world, &mut sink, 100);
    let answers = answers(&sink.records);
    assert_eq!(answers[..3], [(3, false); 3], "there at 2 ms, back at 3 ms");
    assert_eq!(answers.len(), 8, "everybody is told something");
    assert_eq!(dropped(&sink.records, DropReason::Shed), 3);
    let by = |note: &&(u64, &ProtocolEvent)| {
        matches!(note.1, ProtocolEvent::Contained { by: "load shedding", .. })
    };
    assert_eq!(notes(&sink.records).iter().filter(by).count(), 3);
}

#[test]
fn request_flood_delays_heartbeats_without_a_bulkhead() {
    let heard = |bulkhead| {
        let (mut world, mut sink) = new_world(100, |service| {
            (service.bulkhead, service.queue_capacity) = (bulkhead, 50);
        });
        run(&mut world, &mut sink, 400);
        let spared = notes(&sink.records)
            .iter()
            .any(|note| matches!(note.1, ProtocolEvent::Contained { by: "bulkhead", .. }));
        (world.state(node(2)).1, spared)
    };
    // Without a bulkhead, n2 receives no heartbeat at all, because n1's heartbeat timer is queued
    // behind half a second of requests.
    assert_eq!(heard(false), (Instant::ZERO, false));
    assert_eq!(heard(true), (Instant(391_000), true));
}

#[test]
fn expired_request_is_dropped_unserved() {
    let (mut world, mut sink) = new_world(5, |service| {
        (service.deadlines, service.client_timeout) = (true, Span::millis(25));
    });
    run(&mut world, &mut sink, 100);
    // Five requests are sent at 1 ms, expire at 26 ms and take 10 ms each. The first three start in
    // time, at 2, 12 and 22 ms. The other two would start at 32 ms or later, and are dropped.
    assert_eq!(answers(&sink.records).len(), 3);
    assert_eq!(dropped(&sink.records, DropReason::Expired), 2);
}

#[test]
fn crash_empties_the_queue_and_pause_keeps_it() {
    let stopped = |to| {
        let (mut world, mut sink) = new_world(5, |_| {});
        run(&mut world, &mut sink, 14);
        let node = NodeSelector::Only(vec![node(1)]);
        let plan = Plan {
            steps: vec![(StartCondition::NOW, FaultPrimitive::Power { node, to })],
            ..Plan::default()
        };
        world.apply(Instant(15_000), &Input::Inject(FaultId(1), plan), &mut sink);
        run(&mut world, &mut sink, 59);
        world.apply(Instant(60_000), &Input::Heal(FaultId(1)), &mut sink);
        run(&mut world, &mut sink, 200);
        answers(&sink.records).into_iter().map(|(at, _)| at).collect::<Vec<u64>>()
    };
    assert_eq!(stopped(ProcessState::Down), [13], "what waited is gone");
    assert_eq!(stopped(ProcessState::Paused), [13, 61, 71, 81, 91], "what waited goes on");
}

#[test]
fn load_shedding_switch_works_at_runtime_and_needs_a_service_time() {
    let (mut world, mut sink) = new_world(8, |_| {});
    let on = Input::Set { switch: "load_shedding", on: true };
    world.apply(Instant(500), &on, &mut sink);
    assert!(world.scene().switches.contains(&("load_shedding", true)));
    run(&mut world, &mut sink, 100);
    assert_eq!(dropped(&sink.records, DropReason::Shed), 3);
    let (world, _) = new_world(8, |service| service.request_time = Span::ZERO);
    let switches = world.scene().switches;
    assert!(switches.iter().all(|(switch, _)| *switch != "load_shedding"), "{switches:?}");
}

#[test]
#[ignore = "slow"]
fn congested_network_drops_excess_messages() {
    let (mut world, mut sink) = new_world(1 << 19, |_| {});
    run(&mut world, &mut sink, 1);
    let lost = dropped(&sink.records, DropReason::Congested);
    assert_eq!(world.scene().flights.len() + lost, 1 << 19);
    assert!(lost > 1 << 17, "{lost}");
}
