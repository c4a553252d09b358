//! Tests of the effect of injected faults on a cluster.

use std::ops::ControlFlow;

use faultlab_lab::scenario::{PlannedFault, Scenario};
use faultlab_lab::{Trial, read_scenario};
use faultlab_protocols::faults::{Change, Cut, FaultSpec, Target};
use faultlab_protocols::oracles::State;
use faultlab_protocols::protocols::PROTOCOLS;
use faultlab_sim::{
    Address, ClientReport, CrashDurability, DropReason, EventKind, FaultPrimitive, Instant,
    NodeSelector, ProcessState, ProtocolEvent, Rate, Record, Span, TraceLevel,
};

const SEED: u64 = 7;

fn scenario(faults: Vec<(&str, FaultSpec)>) -> Scenario {
    let text = include_str!("../../../../../assets/scenarios/basics/steady.ron");
    let mut scenario = read_scenario("steady.ron", text).expect("it is a file of the project");
    scenario.until = Span::secs(6);
    let plan = |(k, (at, fault)): (usize, (&str, FaultSpec))| PlannedFault {
        id: format!("f{k}"),
        at: Span::parse(at).expect("a span"),
        until: None,
        fault,
    };
    scenario.faults = faults.into_iter().enumerate().map(plan).collect();
    scenario.check().expect("the story makes sense");
    scenario
}

fn play(scenario: &Scenario) -> Vec<Record> {
    let mut records = Vec::new();
    let mut trial = Trial::new(scenario, SEED, TraceLevel::Everything);
    trial.run(Instant(scenario.until.0), |record, _| {
        records.push(record.clone());
        ControlFlow::Continue(())
    });
    records
}

fn node(number: u16) -> Target {
    Target::Node(Address::Node(number))
}

fn state_changes(records: &[Record]) -> Vec<(Address, Instant, ProcessState)> {
    let process_state = |record: &Record| match record.what {
        EventKind::StateChanged(process_state) => Some((record.who?, record.at, process_state)),
        _ => None,
    };
    records.iter().filter_map(process_state).collect()
}

fn applied_primitives(records: &[Record]) -> Vec<FaultPrimitive> {
    let primitive = |record: &Record| match &record.what {
        EventKind::PrimitiveApplied { primitive, .. } => Some(FaultPrimitive::clone(primitive)),
        _ => None,
    };
    records.iter().filter_map(primitive).collect()
}

/// A crash that targets the next leader is deferred until an election, but the node still stays
/// down for the full duration.
#[test]
fn crash_duration_starts_when_it_takes_effect() {
    let down = Span::millis(700);
    let fault =
        FaultSpec::CrashRecovery { node: Target::NextLeader, disk: CrashDurability::Wiped, down };
    let records = play(&scenario(vec![("0s", fault)]));
    let [(who, fell, ProcessState::Down), (again, rose, ProcessState::Up)] =
        state_changes(&records)[..]
    else {
        panic!("it falls and rises once: {:?}", state_changes(&records));
    };
    assert!(fell > Instant(100_000), "nobody leads at first");
    assert_eq!((again, rose), (who, fell + down));
    let only = NodeSelector::Only(vec![who]);
    let disk = FaultPrimitive::Disk { node: only.clone(), durability: CrashDurability::Wiped };
    assert_eq!(
        applied_primitives(&records),
        [disk, FaultPrimitive::Power { node: only, to: ProcessState::Down }]
    );
}

/// A pause ends by itself only if it has a duration.
#[test]
fn pause_without_a_duration_does_not_end() {
    let target = node(4);
    let pause = |lasts| FaultSpec::Pause { node: target.clone(), lasts };
    let short = play(&scenario(vec![("2s", pause(Some(Span::secs(1))))]));
    let ends: Vec<Instant> = state_changes(&short).iter().map(|(_, at, _)| *at).collect();
    assert_eq!(ends, [Instant(2_000_000), Instant(3_000_000)]);
    let long = play(&scenario(vec![("2s", pause(None))]));
    assert_eq!(state_changes(&long).len(), 1);
}

/// A partial partition is symmetric and leaves the leader connected to one bridge node.
#[test]
fn partial_partition_leaves_a_bridge_node() {
    let fault = FaultSpec::Partition { kind: Cut::Partial, isolate: Target::Leader };
    let primitives = applied_primitives(&play(&scenario(vec![("2s", fault)])));
    let [
        FaultPrimitive::Link { from, to, .. },
        FaultPrimitive::Link { from: back_from, to: back_to, .. },
    ] = &primitives[..]
    else {
        panic!("two directions: {primitives:?}");
    };
    assert_eq!((from, to), (back_to, back_from));
    let (NodeSelector::Only(leader), NodeSelector::Only(beyond)) = (from, to) else {
        panic!("the world names whom it cuts");
    };
    assert_eq!((leader.len(), beyond.len()), (1, 3));
    let mut others: Vec<Address> = (1..=5).map(Address::Node).collect();
    others.retain(|node| !leader.contains(node));
    assert_eq!(beyond[..], others[1..], "the lowest of the others is the bridge");
}

/// An asymmetric partition drops messages in one direction only.
#[test]
fn asymmetric_partition_drops_one_direction() {
    for (kind, from_n2) in [(Cut::CannotSend, true), (Cut::CannotReceive, false)] {
        let fault = FaultSpec::Partition { kind, isolate: node(2) };
        let records = play(&scenario(vec![("2s", fault)]));
        let mut dropped = 0;
        for record in &records {
            let EventKind::Dropped { from, why: DropReason::Fault(_), .. } = record.what else {
                continue;
            };
            dropped += 1;
            let to = record.who.expect("a message is withheld from somebody");
            let side = if from_n2 { from } else { to };
            assert_eq!(side, Address::Node(2), "{from} to {to}");
        }
        assert!(dropped > 10, "{kind:?} took {dropped}");
    }
}

/// A disk that does not honour fsync has no effect until the node crashes. The crash then loses
/// writes, even if it is a kind of crash that normally keeps all of them.
#[test]
#[ignore = "slow"]
fn forgetful_disk_is_latent_until_a_crash() {
    let crash = crash(CrashDurability::Durable);
    for disk in [CrashDurability::UnsyncedLost, CrashDurability::Wiped] {
        let forgetful = FaultSpec::ForgetfulDisk { node: node(3), disk };
        let both = play(&scenario(vec![("1s", forgetful.clone()), ("4s", crash.clone())]));
        assert_eq!(
            first_data_loss(&both),
            Some((Some(Address::Node(3)), Instant(4_000_000))),
            "{disk:?}"
        );
        assert_eq!(first_data_loss(&play(&scenario(vec![("1s", forgetful)]))), None);
    }
    assert_eq!(first_data_loss(&play(&scenario(vec![("4s", crash)]))), None);
}

fn crash(disk: CrashDurability) -> FaultSpec {
    FaultSpec::CrashRecovery { node: node(3), disk, down: Span::millis(500) }
}

fn first_data_loss(records: &[Record]) -> Option<(Option<Address>, Instant)> {
    let gone = records.iter().find(|record| matches!(record.what, EventKind::Forgot { .. }));
    gone.map(|record| (record.who, record.at))
}

/// Skipping fsync has no visible effect until a node loses power, even if two of five nodes are
/// down. A process crash alone loses nothing, because the operating system still has the writes.
#[test]
fn unsynced_writes_are_lost_only_on_power_failure() {
    let hurry = FaultSpec::Config {
        change: Change::NoSync,
        nodes: Target::All,
        every: None,
        guarded: false,
    };
    let two = Target::Nodes(vec![Address::Node(4), Address::Node(5)]);
    for (disk, forgets) in
        [(CrashDurability::Durable, false), (CrashDurability::UnsyncedLost, true)]
    {
        let stop = FaultSpec::CrashStop { node: two.clone() };
        let faults = vec![("1s", hurry.clone()), ("2s", stop), ("4s", crash(disk))];
        let records = play(&scenario(faults));
        assert_eq!(first_data_loss(&records).is_some(), forgets, "{disk:?}");
        let answered = |record: &&Record| {
            let from_3_to_4 = Instant(3_000_000)..Instant(4_000_000);
            let returned = matches!(record.what, EventKind::Client(ClientReport::Returned { .. }));
            returned && from_3_to_4.contains(&record.at)
        };
        assert!(records.iter().filter(answered).count() > 30, "{disk:?}");
    }
}

/// Followers on the minority side of a partition keep redirecting clients to their stale leader.
/// Clients must still find the majority side.
#[test]
#[ignore = "slow"]
fn clients_find_the_majority_side_of_a_partition() {
    for (nodes, seed) in [5, 9].into_iter().flat_map(|nodes| (1..=10).map(move |k| (nodes, k))) {
        let few = Target::Nodes((1..=nodes / 2).map(Address::Node).collect());
        let cut = FaultSpec::Partition { kind: Cut::Complete, isolate: few };
        let mut scenario = scenario(vec![("2s", cut)]);
        (scenario.nodes, scenario.until) = (nodes, Span::secs(8));
        let mut trial = Trial::new(&scenario, seed, TraceLevel::Milestones);
        let end = Instant(scenario.until.0);
        trial.run(end, |_, _| ControlFlow::Continue(()));
        let verdicts = trial.oracles().verdicts(end);
        let progress = verdicts.iter().find(|verdict| verdict.property == "progress");
        let state = progress.map(|verdict| verdict.state);
        assert_eq!(state, Some(State::Held), "{nodes} nodes, seed {seed}");
    }
}

/// Clients send the same requests at the same times with and without a fault.
#[test]
fn client_requests_are_independent_of_faults() {
    let calls = |records: &[Record]| {
        let call = |record: &Record| match record.what {
            EventKind::Client(ClientReport::Called { call, op }) => Some((record.at, call, op)),
            _ => None,
        };
        records.iter().filter_map(call).collect::<Vec<_>>()
    };
    let quiet = calls(&play(&scenario(vec![])));
    let majority = Target::Nodes((1..=3).map(Address::Node).collect());
    let hurt = calls(&play(&scenario(vec![("2s", FaultSpec::CrashStop { node: majority })])));
    assert!(quiet.len() > 250, "{}", quiet.len());
    assert_eq!(quiet, hurt);
}

/// A memory leak in the leader has no effect at first. It keeps worsening on the same node, even
/// after another node becomes leader.
#[test]
fn a_leak_is_latent_then_gray_then_complete_at_the_node_where_it_began() {
    let spec = |latent, gray| FaultSpec::Leak {
        node: Target::Leader,
        latent: Span::millis(latent),
        gray: Span::millis(gray),
        delay: Span::millis(200),
    };
    let pause = FaultSpec::Pause { node: Target::Leader, lasts: Some(Span::secs(1)) };
    let records = play(&scenario(vec![("1s", spec(1_000, 500)), ("1.2s", pause)]));
    let first = applied_primitives(&records)[0].targets().expect("a leader was found").to_vec();
    let end = FaultPrimitive::Power { node: NodeSelector::Only(first), to: ProcessState::Down };
    assert_eq!(applied_primitives(&records).last(), Some(&end), "whoever leads by then");
    let records = play(&scenario(vec![("1s", spec(2_000, 1_000))]));
    let primitives = applied_primitives(&records);
    let first =
        primitives.first().and_then(FaultPrimitive::targets).expect("a leader was found").to_vec();
    let leaks = |primitive: &&FaultPrimitive| matches!(primitive, FaultPrimitive::Gray { .. });
    assert!(
        primitives.iter().filter(leaks).all(|primitive| primitive.targets() == Some(&first)),
        "{primitives:?}"
    );
    assert!(primitives.iter().filter(leaks).count() > 8, "it grows in steps");
    let lost = records.iter().filter(|r| match r.what {
        EventKind::Dropped { why: DropReason::Fault(fault), .. } => fault.0 == 1,
        _ => false,
    });
    assert!(lost.clone().count() > 0, "at last it loses calls");
    assert!(lost.clone().all(|r| r.at > Instant(3_000_000) && r.who == Some(first[0])));
    let died = (first[0], Instant(4_000_000), ProcessState::Down);
    assert_eq!(state_changes(&records).last(), Some(&died), "then it dies");
}

/// A gray link fault drops only messages between clients and nodes, not those between nodes.
#[test]
fn a_gray_link_spares_the_peers() {
    let all = Target::Nodes((1..=5).map(Address::Node).collect());
    let link = FaultSpec::GrayLink { node: all, rate: Rate::ppm(500_000) };
    let records = play(&scenario(vec![("0s", link)]));
    let mut lost = 0;
    for record in &records {
        if let EventKind::Dropped { from, .. } = record.what {
            let to = record.who.expect("somebody would have received it");
            assert_ne!(from.is_node(), to.is_node(), "{from} to {to}");
            lost += 1;
        }
    }
    assert!(lost > 0);
}

/// A fault on a monitor's own link makes it report a healthy node as unhealthy, although the
/// clients' links are unaffected.
#[test]
fn a_monitor_whose_own_link_fails_raises_a_false_alarm() {
    let alarms = |fault: &str| {
        let text = format!(
            "Scenario(title: \"watched\", protocol: Raft(), nodes: 3, monitors: [(probe: Ping, \
             every: \"200ms\", timeout: \"100ms\", misses: 2)], faults: [(id: \"f\", at: \"2s\", \
             fault: {fault})], until: \"5s\")"
        );
        let scenario = read_scenario("watched", &text).expect("it is good");
        let mut trial = Trial::new(&scenario, SEED, TraceLevel::Milestones);
        trial.run(Instant(scenario.until.0), |_, _| ControlFlow::Continue(()));
        let verdicts = trial.oracles().verdicts(Instant(scenario.until.0));
        let alarm = verdicts.into_iter().find(|verdict| verdict.property == "false alarm");
        alarm.expect("monitors are judged").count
    };
    let own = "ChannelOmission(from: Node(\"m1\"), to: Node(\"n2\"), rate: 1.0)";
    assert_eq!(alarms(own), 1);
    assert_eq!(alarms("GrayLink(node: All, rate: 1.0)"), 0);
}

/// A fault that targets the leader would wait forever in a leaderless protocol. It is rejected for
/// exactly those protocols.
#[test]
#[ignore = "slow"]
fn leader_target_is_rejected_for_leaderless_protocols() {
    for entry in PROTOCOLS {
        let mut scenario = Scenario::plain("who leads", (entry.make)(), 4);
        scenario.until = Span::secs(5);
        let leads = |record: &Record| match record.what {
            EventKind::Noted(ProtocolEvent::Role { role, .. }) => role.is_leading(),
            _ => false,
        };
        let led = play(&scenario).iter().any(leads);
        let fault = FaultSpec::CrashStop { node: Target::Leader };
        let planned = PlannedFault { id: "f".to_owned(), at: Span::secs(1), until: None, fault };
        scenario.faults.push(planned);
        let refused = scenario.check().err().map(|problem| problem.message);
        let message = (!led).then(|| format!("{} has no leader", entry.name));
        assert_eq!(refused, message, "{}", entry.name);
    }
}

#[test]
fn a_power_loss_does_not_make_a_wiping_disk_durable() {
    let text = r#"Scenario(title: "t", protocol: Raft(), nodes: 3, until: "3s",
        workload: Register(clients: 2, rate_per_second: 20, keys: 4),
        faults: [
            (id: "disk", at: "1s", fault: ForgetfulDisk(node: Node("n2"), disk: Wiped)),
            (id: "power", at: "2s",
             fault: CrashRecovery(node: Node("n2"), disk: UnsyncedLost, down: "100ms")),
        ])"#;
    let mut session =
        faultlab_lab::Session::new(faultlab_lab::read_scenario("t", text).expect("valid"), 1);
    session.advance_to(faultlab_sim::Instant(2_200_000), u64::MAX);
    let mut events = session.newest_records().map(|record| &record.what);
    assert!(events.any(|event| matches!(event, faultlab_sim::EventKind::Forgot { writes: 10.. })));
}
