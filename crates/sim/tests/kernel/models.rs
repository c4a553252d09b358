//! Tests of the simulation kernel, using a minimal protocol that only sends heartbeats and stores
//! writes.

use faultlab_sim::injection::fault_primitive::DiskFault;
use faultlab_sim::model::disk::DiskSpec;
use faultlab_sim::model::node_runtime_state::INBOX_MAX;
use faultlab_sim::{
    Address, CallId, CausalParent, Client, ClientEvent, ClientOutbox, ClientReport, ClientTimer,
    CrashDurability, Direction, DropReason, Event, EventKind, FaultId, FaultPrimitive, Input,
    Instant, Latency, LinkImpairment, MessageClass, MessageKind, MessageSummary, Network,
    NodeSelector, NodeStatus, Op, Outbox, Outcome, Plan, ProcessState, Protocol, Rate, Record,
    Report, Service, Setting, Setup, Sim, Span, StartCondition, TimerKind, Topology, TraceLevel,
    TraceSink, World,
};

/// A test protocol in which each node sends a heartbeat to all others every 10 ms, and stores what
/// clients write.
#[derive(Clone, Debug)]
struct Beacon {
    nodes: u16,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct BeaconState {
    me: Address,
    /// Received heartbeats: sender, local arrival time and sequence number.
    received: Vec<(Address, Instant, u64)>,
    heartbeats_sent: u64,
    /// The disk contents at boot.
    disk_at_boot: Vec<u64>,
}

static HEARTBEAT: MessageKind =
    MessageKind { name: "Beat", glyph: '•', nature: MessageClass::Probe, fields: &["number"] };

const HEARTBEAT_INTERVAL: Span = Span::millis(10);

impl Protocol for Beacon {
    type Msg = u64;
    type Timer = ();
    type State = BeaconState;
    type Stable = Vec<u64>;
    type Delta = u64;

    fn boot(&self, me: Address, disk: Option<&Vec<u64>>, out: &mut Outbox<Self>) -> BeaconState {
        out.arm((), HEARTBEAT_INTERVAL..=HEARTBEAT_INTERVAL);
        BeaconState {
            me,
            received: Vec::new(),
            heartbeats_sent: 0,
            disk_at_boot: disk.cloned().unwrap_or_default(),
        }
    }

    fn step(&self, state: &mut BeaconState, event: Event<Self>, out: &mut Outbox<Self>) {
        match event {
            Event::Deliver { from, msg } => state.received.push((from, out.now(), msg)),
            Event::Timeout(()) => {
                state.heartbeats_sent += 1;
                let peers = (1..=self.nodes).map(Address::Node);
                for peer in peers.filter(|peer| *peer != state.me) {
                    out.send(peer, state.heartbeats_sent);
                }
                out.arm((), HEARTBEAT_INTERVAL..=HEARTBEAT_INTERVAL);
            }
            Event::Request { call, op: Op::Write { value, .. } } => {
                out.save(value);
                out.answer(call, Outcome::Written);
            }
            Event::Request { .. } | Event::Saved(_) => {}
        }
    }

    fn persist(stable: &mut Vec<u64>, delta: &u64) {
        stable.push(*delta);
    }

    fn glance(&self, state: &BeaconState) -> NodeStatus {
        NodeStatus { length: state.received.len() as u64, ..NodeStatus::default() }
    }

    fn report(&self, state: &BeaconState, _rows: usize) -> Report {
        Report { glance: self.glance(state), ..Report::default() }
    }

    fn describe(msg: &u64) -> MessageSummary {
        MessageSummary::new(&HEARTBEAT, [*msg, 0, 0, 0])
    }

    fn timer((): &()) -> TimerKind {
        TimerKind { name: "beat", awaits: false }
    }
}

/// A test client that sends a single write to node n1, at 1 ms.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct OneWrite;

impl Client for OneWrite {
    fn boot(&mut self, out: &mut ClientOutbox) {
        out.arm(ClientTimer::Next, Span::millis(1)..=Span::millis(1));
    }

    fn step(&mut self, event: ClientEvent, out: &mut ClientOutbox) {
        let call = CallId { client: Address::Client(1), serial: 1, attempt: 1 };
        let op = Op::Write { key: 1, value: 42 };
        match event {
            ClientEvent::HealthReport { .. } => {}
            ClientEvent::Timeout(_) => out.call(Address::Node(1), call, op),
            ClientEvent::Answer { outcome, .. } => {
                out.note(ClientReport::Returned { call, op, outcome });
            }
        }
    }
}

type TestWorld = World<Beacon, OneWrite>;

fn new_world(
    keep: TraceLevel,
    change: impl FnOnce(&mut Setup<Beacon, OneWrite>),
) -> (TestWorld, TraceSink) {
    let mut setup = Setup {
        protocol: Beacon { nodes: 3 },
        disks: vec![None; 3],
        clients: vec![OneWrite],
        monitors: Vec::new(),
        topology: Topology::default(),
        network: Network::plain(Latency::Fixed(Span::millis(1))),
        disk: DiskSpec {
            sync: Latency::Fixed(Span::millis(5)),
            durability: CrashDurability::Durable,
        },
        service: Service::default(),
        seed: 1,
    };
    change(&mut setup);
    let mut sink = TraceSink::new(keep);
    (World::new(setup, &mut sink), sink)
}

fn node(k: u16) -> Address {
    Address::Node(k)
}

fn only(k: u16) -> NodeSelector {
    NodeSelector::Only(vec![node(k)])
}

fn run(world: &mut TestWorld, sink: &mut TraceSink, until_ms: u64) {
    while world.next_at().is_some_and(|at| at <= Instant(until_ms * 1_000)) {
        world.advance(sink);
    }
}

/// Runs the world until half a millisecond before `at_ms`, and injects `primitives` as fault 1 at
/// that time.
fn inject(
    world: &mut TestWorld,
    sink: &mut TraceSink,
    at_ms: u64,
    primitives: Vec<FaultPrimitive>,
) {
    run(world, sink, at_ms - 1);
    let steps = primitives
        .into_iter()
        .map(|primitive| (StartCondition::After(Span::ZERO), primitive))
        .collect();
    let plan = Plan { steps, ..Plan::default() };
    world.apply(Instant(at_ms * 1_000 - 500), &Input::Inject(FaultId(1), plan), sink);
}

/// Runs the world until half a millisecond before `at_ms`, and heals fault 1 at that time.
fn heal(world: &mut TestWorld, sink: &mut TraceSink, at_ms: u64) {
    run(world, sink, at_ms - 1);
    world.apply(Instant(at_ms * 1_000 - 500), &Input::Heal(FaultId(1)), sink);
}

/// Counts the heartbeats that node `who` received from node `from`.
fn heartbeats_received(world: &TestWorld, who: u16, from: u16) -> usize {
    world.state(node(who)).received.iter().filter(|(peer, _, _)| *peer == node(from)).count()
}

fn numbers(world: &TestWorld, who: u16, from: u16) -> Vec<u64> {
    let heard = world.state(node(who)).received.iter().filter(|heard| heard.0 == node(from));
    heard.map(|heard| heard.2).collect()
}

fn returned_at(records: &[Record]) -> Option<Instant> {
    let mut answers = records.iter().filter(|r| matches!(r.what, EventKind::Client(_)));
    answers.next().map(|record| record.at)
}

#[test]
fn response_after_a_write_waits_for_the_disk() {
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    run(&mut world, &mut sink, 50);
    // The client sends at 1 ms. The request takes 1 ms, the disk 5 ms and the response 1 ms.
    assert_eq!(returned_at(&sink.records), Some(Instant(8_000)));
}

#[test]
fn gray_node_drops_or_delays_requests_but_not_peer_messages() {
    let gray = |rate, delay_ms| FaultPrimitive::Gray {
        node: only(1),
        rate,
        delay: Span::millis(delay_ms),
    };
    let (mut calm, mut untouched) = new_world(TraceLevel::Everything, |_| {});
    run(&mut calm, &mut untouched, 50);
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    inject(&mut world, &mut sink, 1, vec![gray(Rate::ALWAYS, 0)]);
    run(&mut world, &mut sink, 50);
    assert_eq!(returned_at(&sink.records), None, "the call is taken");
    for (who, from) in [(1, 2), (2, 1), (3, 1)] {
        assert_eq!(
            heartbeats_received(&world, who, from),
            heartbeats_received(&calm, who, from),
            "n{who} heard n{from}"
        );
    }
    // One fault sets two request delays here, and the second (20 ms) replaces the first (90 ms).
    // The response normally arrives at 8 ms, so it now arrives at 28 ms.
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    inject(&mut world, &mut sink, 1, vec![gray(Rate::ALWAYS, 90), gray(Rate::ALWAYS, 20)]);
    run(&mut world, &mut sink, 50);
    assert_eq!(returned_at(&sink.records), Some(Instant(28_000)));
    // Delay a request by 20 ms, and crash and restart the node during that delay. The request must
    // be lost, so the client gets no response.
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    inject(&mut world, &mut sink, 1, vec![gray(Rate::ALWAYS, 20)]);
    run(&mut world, &mut sink, 5);
    let power = FaultPrimitive::Power { node: only(1), to: ProcessState::Down };
    let plan = Plan { steps: vec![(StartCondition::NOW, power)], ..Plan::default() };
    world.apply(Instant(6_000), &Input::Inject(FaultId(2), plan), &mut sink);
    world.apply(Instant(8_000), &Input::Heal(FaultId(2)), &mut sink);
    run(&mut world, &mut sink, 50);
    assert_eq!(returned_at(&sink.records), None);
}

#[test]
fn early_response_skips_the_disk_and_cites_its_fault() {
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    inject(&mut world, &mut sink, 1, vec![FaultPrimitive::ReplyBeforeFsync { node: only(1) }]);
    run(&mut world, &mut sink, 50);
    // The response arrives at 3 ms: the client sends at 1 ms, and each direction takes 1 ms. It
    // does not wait for the disk write, which completes at 7 ms.
    assert_eq!(returned_at(&sink.records), Some(Instant(3_000)));
    let applied =
        sink.records.iter().find(|r| matches!(r.what, EventKind::PrimitiveApplied { .. }));
    let applied = applied.expect("a primitive was applied").id;
    let answer = sink.records.iter().find(|r| {
        matches!(r.what, EventKind::Sent { to: Address::Client(1), .. }) && r.at == Instant(2_000)
    });
    let causes = &answer.expect("it left at once").because;
    assert!(causes.contains(&CausalParent::Of(applied)), "{causes:?}");
}

#[test]
fn follow_up_primitive_targets_the_same_node() {
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    let power = |to| FaultPrimitive::Power { node: NodeSelector::Leader, to };
    let plan = Plan {
        steps: vec![(
            StartCondition::NOW,
            FaultPrimitive::Power { node: only(2), to: ProcessState::Paused },
        )],
        follow_ups: vec![(Span::millis(4), power(ProcessState::Down))],
        ..Plan::default()
    };
    world.apply(Instant(500), &Input::Inject(FaultId(1), plan), &mut sink);
    run(&mut world, &mut sink, 20);
    let state_changes = sink.records.iter().filter_map(|record| match record.what {
        EventKind::StateChanged(process_state) => Some((record.who, record.at, process_state)),
        _ => None,
    });
    let n2 = Some(node(2));
    let expected =
        [(n2, Instant(500), ProcessState::Paused), (n2, Instant(4_500), ProcessState::Down)];
    assert_eq!(state_changes.collect::<Vec<_>>(), expected);
}

#[test]
fn durability_mode_decides_what_a_crash_loses() {
    // The write reaches n1 at 2 ms and is synced at 7 ms. The node crashes either before the sync
    // (4.5 ms) or after it (9.5 ms).
    for (durability, crash_ms, kept) in [
        (CrashDurability::Durable, 5, true),
        (CrashDurability::UnsyncedLost, 5, false),
        (CrashDurability::UnsyncedLost, 10, true),
        (CrashDurability::Wiped, 10, false),
    ] {
        let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
        let primitives = vec![
            FaultPrimitive::Disk { node: only(1), durability },
            FaultPrimitive::Power { node: only(1), to: ProcessState::Down },
        ];
        inject(&mut world, &mut sink, crash_ms, primitives);
        heal(&mut world, &mut sink, 20);
        run(&mut world, &mut sink, 40);
        let found = &world.state(node(1)).disk_at_boot;
        assert_eq!(found == &[42], kept, "{durability:?} crashed at {crash_ms} ms found {found:?}");
        let forgot = sink.records.iter().any(|r| matches!(r.what, EventKind::Forgot { .. }));
        assert_eq!(forgot, !kept, "{durability:?}: forgetting leaves a record");
        // The client gets a response only if the crash comes after the sync at 7 ms.
        assert_eq!(returned_at(&sink.records).is_some(), crash_ms > 7, "{durability:?}");
    }
}

#[test]
fn write_cache_loses_acknowledged_writes_on_power_failure() {
    // The disk acknowledges the write at 7 ms, but makes it durable only `after` ms later. Power
    // fails at 9.5 ms, so the write survives with `after` = 1 and is lost with `after` = 5.
    for (after, kept) in [(1, true), (5, false)] {
        let unsynced =
            |setup: &mut Setup<_, _>| setup.disk.durability = CrashDurability::UnsyncedLost;
        let (mut world, mut sink) = new_world(TraceLevel::Everything, unsynced);
        let setting = Setting::Flush { after: Span::millis(after) };
        inject(&mut world, &mut sink, 1, vec![FaultPrimitive::Setting { node: only(1), setting }]);
        inject(
            &mut world,
            &mut sink,
            10,
            vec![FaultPrimitive::Power { node: only(1), to: ProcessState::Down }],
        );
        heal(&mut world, &mut sink, 20);
        run(&mut world, &mut sink, 40);
        assert_eq!(returned_at(&sink.records), Some(Instant(8_000)));
        assert_eq!(world.state(node(1)).disk_at_boot == [42], kept, "{after} ms");
    }
}

#[test]
fn paused_node_is_silent_and_then_processes_its_inbox_in_order() {
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    let primitives = vec![FaultPrimitive::Power { node: only(3), to: ProcessState::Paused }];
    inject(&mut world, &mut sink, 35, primitives);
    run(&mut world, &mut sink, 85);
    assert_eq!(
        (heartbeats_received(&world, 3, 1), heartbeats_received(&world, 1, 3)),
        (3, 3),
        "frozen since 34.5 ms"
    );
    assert_eq!(world.scene().nodes[2].inbox, 5 * 2 + 1, "five beats of two peers, one timer");
    heal(&mut world, &mut sink, 96);
    run(&mut world, &mut sink, 99);
    assert_eq!(numbers(&world, 3, 1), [1, 2, 3, 4, 5, 6, 7, 8, 9], "nothing lost or reordered");
    assert_eq!(world.state(node(3)).heartbeats_sent, 4, "its timer ran out once, when it woke");
    assert_eq!(heartbeats_received(&world, 1, 3), 4);
}

#[test]
fn full_inbox_drops_messages_but_keeps_timers() {
    let (mut world, mut sink) = new_world(TraceLevel::Nothing, |_| {});
    // n3's next heartbeat is due after 100 s. Its peers fill its inbox in 50 s.
    let setting = Setting::Timers { factor: 10_000 };
    inject(&mut world, &mut sink, 5, vec![FaultPrimitive::Setting { node: only(3), setting }]);
    run(&mut world, &mut sink, 15);
    let pause = FaultPrimitive::Power { node: only(3), to: ProcessState::Paused };
    let steps = vec![(StartCondition::After(Span::ZERO), pause)];
    let plan = Plan { steps, heal_after: Some(Span::secs(101)), ..Plan::default() };
    world.apply(Instant(15_000), &Input::Inject(FaultId(2), plan), &mut sink);
    run(&mut world, &mut sink, 101_000);
    assert_eq!(world.scene().nodes[2].inbox, INBOX_MAX + 1);
    run(&mut world, &mut sink, 102_000);
    assert_eq!(world.state(node(3)).heartbeats_sent, 2);
}

#[test]
fn watchdog_notices_a_write_that_stalled_before_it_was_turned_on() {
    let (mut world, mut sink) = new_world(TraceLevel::Nothing, |_| {});
    let hang = FaultPrimitive::Write { node: only(1), fault: DiskFault::Hangs };
    inject(&mut world, &mut sink, 1, vec![hang]);
    run(&mut world, &mut sink, 2_000);
    assert!(world.guard("disk_watchdog", true));
    run(&mut world, &mut sink, 3_500);
    assert_eq!(world.scene().nodes[0].process_state, ProcessState::Down);
}

#[test]
fn watchdog_outlasts_a_pause() {
    let (mut world, mut sink) = new_world(TraceLevel::Nothing, |_| {});
    assert!(world.guard("disk_watchdog", true));
    let hang = FaultPrimitive::Write { node: only(1), fault: DiskFault::Hangs };
    inject(&mut world, &mut sink, 1, vec![hang]);
    run(&mut world, &mut sink, 500);
    let pause = FaultPrimitive::Power { node: only(1), to: ProcessState::Paused };
    let steps = vec![(StartCondition::After(Span::ZERO), pause)];
    let plan = Plan { steps, heal_after: Some(Span::secs(1)), ..Plan::default() };
    world.apply(Instant(500_500), &Input::Inject(FaultId(2), plan), &mut sink);
    run(&mut world, &mut sink, 3_000);
    assert_eq!(world.scene().nodes[0].process_state, ProcessState::Down);
}

#[test]
fn one_way_link_failure_drops_one_direction_and_cites_its_fault() {
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    let cut = FaultPrimitive::Link { from: only(1), to: only(2), impairment: LinkImpairment::CUT };
    inject(&mut world, &mut sink, 5, vec![cut]);
    run(&mut world, &mut sink, 105);
    assert_eq!((heartbeats_received(&world, 2, 1), heartbeats_received(&world, 1, 2)), (0, 10));
    let applied =
        sink.records.iter().find(|r| matches!(r.what, EventKind::PrimitiveApplied { .. }));
    let applied = applied.expect("a primitive was applied").id;
    let withheld = sink.records.iter().filter(|r| matches!(r.what, EventKind::Dropped { .. }));
    let mut count = 0;
    for record in withheld {
        assert_eq!(record.who, Some(node(2)));
        assert!(record.because.iter().any(|because| because.id() == applied));
        count += 1;
    }
    assert_eq!(count, 10);
}

#[test]
fn omission_drops_at_the_sender_or_the_receiver() {
    for (way, at_us) in [(Direction::Send, 10_000), (Direction::Receive, 11_000)] {
        let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
        let omit = FaultPrimitive::Omit { node: only(2), direction: way, rate: Rate::ALWAYS };
        inject(&mut world, &mut sink, 5, vec![omit]);
        run(&mut world, &mut sink, 15);
        let why = DropReason::Fault(FaultId(1));
        let withheld = sink.records.iter().filter(|record| match record.what {
            EventKind::Dropped { why: w, .. } => w == why,
            _ => false,
        });
        let at: Vec<u64> = withheld.map(|record| record.at.0).collect();
        assert_eq!(at, [at_us, at_us], "{way:?}");
        let (sent, received) =
            (heartbeats_received(&world, 1, 2), heartbeats_received(&world, 2, 1));
        assert_eq!((sent, received), if way == Direction::Send { (0, 1) } else { (1, 0) });
    }
}

#[test]
fn fault_does_not_change_unrelated_random_draws() {
    let uneven = |setup: &mut Setup<Beacon, OneWrite>| {
        setup.network = Network::plain(Latency::Uniform(Span::millis(1), Span::millis(9)));
        setup.network.loss = Rate::ppm(300_000);
    };
    let (mut plain, mut sink) = new_world(TraceLevel::Nothing, uneven);
    run(&mut plain, &mut sink, 500);
    let (mut faulty, mut sink) = new_world(TraceLevel::Nothing, uneven);
    let lossy = LinkImpairment { loss: Rate::ppm(500_000), ..LinkImpairment::default() };
    let primitive = FaultPrimitive::Link { from: only(1), to: only(2), impairment: lossy };
    inject(&mut faulty, &mut sink, 5, vec![primitive]);
    run(&mut faulty, &mut sink, 500);
    assert_eq!(plain.state(node(3)), faulty.state(node(3)));
    assert_eq!(plain.state(node(1)), faulty.state(node(1)));
    let (before, after) = (&plain.state(node(2)).received, &faulty.state(node(2)).received);
    assert!(after.len() < before.len(), "the fault took something");
    assert!(after.iter().all(|heard| before.contains(heard)), "and changed nothing else");
}

#[test]
fn healing_reverts_every_effect() {
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    let primitives = vec![
        FaultPrimitive::Link { from: only(1), to: only(2), impairment: LinkImpairment::CUT },
        FaultPrimitive::Omit { node: only(1), direction: Direction::Send, rate: Rate::ALWAYS },
        FaultPrimitive::Power { node: only(3), to: ProcessState::Down },
        FaultPrimitive::Disk { node: only(2), durability: CrashDurability::Wiped },
        FaultPrimitive::Clock { node: only(2), step_us: 0, drift_ppm: 1_000 },
        FaultPrimitive::Service { node: only(1), time: Span::millis(3) },
    ];
    let (calm, _) = new_world(TraceLevel::Nothing, |_| {});
    inject(&mut world, &mut sink, 5, primitives);
    let held = world.scene();
    assert!(held.nodes.iter().all(|node| node.faults == [FaultId(1)]));
    assert_eq!(held.links.len(), 1);
    heal(&mut world, &mut sink, 15);
    let healed = world.scene();
    assert!(healed.links.is_empty());
    for (node, calm) in healed.nodes.iter().zip(calm.scene().nodes) {
        assert_eq!(
            (node.faults.len(), node.process_state, node.durability),
            (0, ProcessState::Up, calm.durability)
        );
        assert_eq!((node.service, node.clock_drift_ppm), (Span::ZERO, 0));
    }
    run(&mut world, &mut sink, 100);
    assert!(heartbeats_received(&world, 1, 3) > 6, "the node that was down beats again");
}

#[test]
fn healing_reverts_only_its_own_fault() {
    let (mut world, mut sink) = new_world(TraceLevel::Nothing, |_| {});
    run(&mut world, &mut sink, 4);
    let durability = |durability| {
        vec![(StartCondition::NOW, FaultPrimitive::Disk { node: only(1), durability })]
    };
    for (k, held) in [(1, CrashDurability::UnsyncedLost), (2, CrashDurability::Wiped)] {
        let plan = Plan { steps: durability(held), ..Plan::default() };
        world.apply(Instant(4_500), &Input::Inject(FaultId(k), plan), &mut sink);
    }
    assert_eq!(world.scene().nodes[0].durability, CrashDurability::Wiped);
    world.apply(Instant(4_600), &Input::Heal(FaultId(2)), &mut sink);
    assert_eq!(
        world.scene().nodes[0].durability,
        CrashDurability::UnsyncedLost,
        "the older hold stands"
    );
    world.apply(Instant(4_700), &Input::Heal(FaultId(1)), &mut sink);
    assert_eq!(world.scene().nodes[0].durability, CrashDurability::Durable);
}

#[test]
fn slow_node_processes_events_sequentially() {
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    let slow = FaultPrimitive::Service { node: only(2), time: Span::millis(4) };
    inject(&mut world, &mut sink, 5, vec![slow]);
    run(&mut world, &mut sink, 23);
    // n2 takes 4 ms per event, one event at a time. Its own timer occupies it from 10 to 14 ms. Two
    // heartbeats arrive at 11 ms and must wait, so n2 finishes them at 18 ms and 22 ms.
    let at: Vec<u64> = world.state(node(2)).received.iter().map(|heard| heard.1.0).collect();
    assert_eq!(at, [18_000, 22_000]);
    let first = world.state(node(1)).received.iter().find(|heard| heard.0 == node(2));
    assert_eq!(first.map(|heard| heard.1.0), Some(15_000));
}

#[test]
fn clock_drift_affects_timers_but_a_clock_step_does_not() {
    let (mut world, mut sink) = new_world(TraceLevel::Nothing, |_| {});
    let fast = FaultPrimitive::Clock { node: only(1), step_us: 0, drift_ppm: 1_000_000 };
    let step = FaultPrimitive::Clock { node: only(2), step_us: 3_600_000_000, drift_ppm: 0 };
    inject(&mut world, &mut sink, 12, vec![fast, step]);
    run(&mut world, &mut sink, 110);
    // n1's first two heartbeats (10 and 20 ms) use timers armed before the fault. After that its
    // clock runs at double speed, so it sends one every 5 ms, which makes 18 more by 110 ms.
    assert_eq!(world.state(node(1)).heartbeats_sent, 2 + 18);
    assert_eq!(world.state(node(2)).heartbeats_sent, 11);
    let last = world.state(node(2)).received.last().expect("it heard").1;
    assert!(last > Instant(3_600_000_000), "the stepped clock is read");
}

#[test]
fn duplicates_arrive_twice_and_held_back_messages_are_overtaken() {
    let (mut world, mut sink) = new_world(TraceLevel::Nothing, |setup| {
        setup.network.duplicate = Rate::ALWAYS;
    });
    run(&mut world, &mut sink, 105);
    assert_eq!(heartbeats_received(&world, 1, 2), 20);
    let (mut world, mut sink) = new_world(TraceLevel::Nothing, |setup| {
        setup.network = Network::plain(Latency::Fixed(Span::millis(8)));
        setup.network.reorder = Rate::ppm(500_000);
    });
    run(&mut world, &mut sink, 1_000);
    let numbers = numbers(&world, 1, 2);
    assert!(numbers.windows(2).any(|pair| pair[0] > pair[1]), "something was overtaken");
}

#[test]
fn fork_is_identical_until_it_gets_an_input() {
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |setup| {
        setup.network.loss = Rate::ppm(200_000);
    });
    run(&mut world, &mut sink, 50);
    let mut fork = world.fork();
    let mut other = TraceSink::new(TraceLevel::Everything);
    sink.records.clear();
    run(&mut world, &mut sink, 100);
    while fork.next_at().is_some_and(|at| at <= Instant(100_000)) {
        fork.advance(&mut other);
    }
    assert_eq!(sink.records, other.records);
    assert_eq!(world.digest(), fork.digest());
    fork.apply(Instant(100_500), &Input::Heal(FaultId(9)), &mut other);
    assert_ne!(world.digest(), fork.digest(), "an input is part of what happened");
}

#[test]
fn digest_and_counters_do_not_depend_on_the_trace_level() {
    let ends = [TraceLevel::Nothing, TraceLevel::Milestones, TraceLevel::Everything].map(|keep| {
        let (mut world, mut sink) = new_world(keep, |_| {});
        let crash = FaultPrimitive::Power { node: only(1), to: ProcessState::Down };
        inject(&mut world, &mut sink, 30, vec![crash]);
        heal(&mut world, &mut sink, 60);
        run(&mut world, &mut sink, 200);
        (world.digest(), world.next_record(), world.events())
    });
    assert_eq!(ends[0], ends[1]);
    assert_eq!(ends[1], ends[2]);
}

#[test]
fn plan_applies_steps_on_schedule_until_it_heals() {
    let (mut world, mut sink) = new_world(TraceLevel::Everything, |_| {});
    let steps = vec![
        (
            StartCondition::After(Span::millis(10)),
            FaultPrimitive::Power { node: only(1), to: ProcessState::Down },
        ),
        (
            StartCondition::After(Span::millis(20)),
            FaultPrimitive::Power { node: only(1), to: ProcessState::Up },
        ),
        (
            StartCondition::After(Span::millis(90)),
            FaultPrimitive::Power { node: only(2), to: ProcessState::Down },
        ),
    ];
    let plan = Plan { steps, heal_after: Some(Span::millis(50)), ..Plan::default() };
    world.apply(Instant(500), &Input::Inject(FaultId(1), plan), &mut sink);
    run(&mut world, &mut sink, 200);
    let state_changes = sink.records.iter().filter_map(|record| match record.what {
        EventKind::StateChanged(process_state) => Some((record.at.0, process_state)),
        _ => None,
    });
    let state_changes: Vec<_> = state_changes.collect();
    assert_eq!(
        state_changes,
        [(10_500, ProcessState::Down), (20_500, ProcessState::Up)],
        "a healed fault pulls no more"
    );
}
