//! Tests of failures reported from production clusters: hung disks, asynchronous replication,
//! process pauses and partial rollouts.

use std::ops::ControlFlow;

use faultlab_lab::{Scenario, Trial, read_scenario};
use faultlab_protocols::oracles::{State, Verdict};
use faultlab_sim::{
    Address, ClientReport, EventKind, Instant, Outcome, ProcessState, ProtocolEvent, Record, Role,
    Span, TraceLevel,
};

/// Builds a five-node, write-only scenario from a protocol and additional fields.
fn scenario(protocol: &str, more: &str) -> Scenario {
    let text = format!(
        "Scenario(title: \"reported\", protocol: {protocol}, nodes: 5, until: \"9s\", workload: \
         Register(clients: 4, rate_per_second: 80, keys: 3, reads_percent: 0), {more})"
    );
    read_scenario("reported.ron", &text).unwrap_or_else(|report| panic!("{report}"))
}

fn play(scenario: &Scenario, seed: u64) -> (Vec<Record>, Vec<Verdict>) {
    let mut records = Vec::new();
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let end = Instant(scenario.until.0);
    trial.run(end, |record, _| {
        records.push(record.clone());
        ControlFlow::Continue(())
    });
    (records, trial.oracles().verdicts(end))
}

fn state(verdicts: &[Verdict], property: &str) -> State {
    let found = verdicts.iter().find(|verdict| verdict.property == property);
    found.unwrap_or_else(|| panic!("{property} is judged")).state
}

/// Returns the time and node of each change of leader.
fn leaders(records: &[Record]) -> Vec<(Instant, Address)> {
    let leads = |record: &Record| match record.what {
        EventKind::Noted(ProtocolEvent::Role { role: Role::Leader | Role::Primary, .. }) => {
            Some((record.at, record.who?))
        }
        _ => None,
    };
    records.iter().filter_map(leads).collect()
}

/// Counts the writes acknowledged between `from` and `to`, in seconds.
fn written(records: &[Record], from: u64, to: u64) -> usize {
    let within = Instant(from * 1_000_000)..Instant(to * 1_000_000);
    let acknowledged = |record: &&Record| {
        let done = matches!(
            record.what,
            EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. })
        );
        done && within.contains(&record.at)
    };
    records.iter().filter(acknowledged).count()
}

#[test]
#[ignore = "slow"]
fn leader_with_a_hung_disk_stays_leader_and_blocks_writes() {
    let hangs = "faults: [(id: \"f\", at: \"3s\", until: \"6s\", fault: FrozenDisk(node: Leader))]";
    for seed in 1..=5 {
        let (records, verdicts) = play(&scenario("Raft()", hangs), seed);
        let later = leaders(&records).into_iter().filter(|(at, _)| *at > Instant(3_000_000));
        assert_eq!(later.count(), 0, "seed {seed}: its heartbeats go on");
        assert!(written(&records, 2, 3) > 50);
        assert!(written(&records, 4, 6) < 10, "seed {seed}: {}", written(&records, 4, 6));
        assert!(written(&records, 7, 8) > 50, "seed {seed}: it goes on where it stood");
        assert_eq!(state(&verdicts, "durable"), State::Held);
    }
}

#[test]
fn watchdog_turns_a_hung_disk_into_a_crash() {
    let guarded = "mechanisms: [Retry, Idempotency, DiskWatchdog], \
                   faults: [(id: \"f\", at: \"3s\", fault: FrozenDisk(node: Leader))]";
    let (records, verdicts) = play(&scenario("Raft()", guarded), 1);
    let stops =
        records.iter().find(|record| record.what == EventKind::StateChanged(ProcessState::Down));
    let stops = stops.expect("it stops");
    assert!(stops.at.since(Instant(3_000_000)) < Span::millis(1_200), "{}", stops.at);
    let next = leaders(&records).into_iter().find(|(at, _)| *at > stops.at);
    assert!(next.is_some_and(|(_, who)| Some(who) != stops.who));
    assert!(written(&records, 6, 8) > 100, "{}", written(&records, 6, 8));
    assert_eq!(state(&verdicts, "durable"), State::Held);
}

#[test]
#[ignore = "slow"]
fn slow_disk_delays_requests_only_on_the_leader() {
    let slow = |node: &str| {
        let fault = format!("SlowDisk(node: {node}, by: \"300ms\")");
        let faults = format!("faults: [(id: \"f\", at: \"3s\", fault: {fault})]");
        let (records, verdicts) = play(&scenario("Raft()", &faults), 1);
        assert_eq!(leaders(&records).len(), 1, "{node}");
        state(&verdicts, "on time")
    };
    assert_eq!(slow("Followers(1)"), State::Held);
    assert_eq!(slow("Leader"), State::Violated);
}

#[test]
fn full_disk_causes_a_crash_loop_that_the_cluster_tolerates() {
    let full = "faults: [(id: \"f\", at: \"3s\", until: \"6s\", fault: FullDisk(node: Leader))]";
    let (records, verdicts) = play(&scenario("Raft()", full), 1);
    let stops =
        records.iter().filter(|record| record.what == EventKind::StateChanged(ProcessState::Down));
    assert!(stops.count() > 2, "it is started again, and has to write again");
    assert!(written(&records, 4, 6) > 100);
    for property in ["durable", "progress", "linearizable"] {
        assert_eq!(state(&verdicts, property), State::Held, "{property}");
    }
}

#[test]
#[ignore = "slow"]
fn fault_waits_for_its_trigger_event() {
    let stop = |event: &str| {
        let fault = format!("After(event: {event}, lasts: \"1s\", fault: CrashStop(node: Leader))");
        let faults = format!("faults: [(id: \"f\", at: \"2s\", fault: {fault})]");
        let (records, _) = play(&scenario("Raft()", &faults), 1);
        let state_changes =
            records.iter().filter(|record| matches!(record.what, EventKind::StateChanged(_)));
        let state_changes: Vec<Instant> = state_changes.map(|record| record.at).collect();
        (records, state_changes)
    };
    let (records, state_changes) = stop("Acknowledged, times: 3");
    let mut acknowledged = records.iter().filter(|record| {
        let done = matches!(record.what, EventKind::Client(ClientReport::Returned { .. }));
        done && record.at >= Instant(2_000_000)
    });
    assert_eq!(Some(state_changes[0]), acknowledged.nth(2).map(|record| record.at));
    assert_eq!(
        state_changes[1].since(state_changes[0]),
        Span::secs(1),
        "it lasts from when it struck"
    );
    assert_eq!(stop("Returns").1, [], "nobody came back, so nobody stops");
}

#[test]
fn leader_and_target_includes_the_current_leader() {
    let cut = "faults: [(id: \"f\", at: \"2s\", fault: \
               Partition(kind: Complete, isolate: LeaderAnd(1)))]";
    let (records, _) = play(&scenario("Raft()", cut), 1);
    let first = leaders(&records)[0].1;
    let targets = records.iter().find_map(|record| match &record.what {
        EventKind::PrimitiveApplied { primitive, .. } => {
            primitive.targets().map(<[Address]>::to_vec)
        }
        _ => None,
    });
    let targets = targets.expect("a primitive was applied");
    assert!(targets.len() == 2 && targets.contains(&first), "{targets:?}");
}

#[test]
#[ignore = "slow"]
fn asynchronous_replication_loses_writes_on_failover() {
    // Partition the primary. It keeps accepting writes until its lease expires, but cannot
    // replicate any of them.
    let cut = "faults: [(id: \"f\", at: \"4s\", until: \"6s\", \
               fault: Partition(kind: Complete, isolate: Leader))]";
    let lost = |protocol: &str| {
        let (_, verdicts) = play(&scenario(protocol, cut), 1);
        let verdict = verdicts.into_iter().find(|verdict| verdict.property == "no lost write");
        let verdict = verdict.expect("it is judged");
        verdict.first.map(|finding| finding.text)
    };
    let text = lost("PrimaryBackup(copy_first: false)").expect("writes are lost");
    assert!(text.contains("acknowledged writes are lost"), "{text}");
    assert_eq!(lost("PrimaryBackup(copy_first: false, semi_sync: true)"), None);
    assert_eq!(lost("PrimaryBackup()"), None);
}

#[test]
#[ignore = "slow"]
fn resumed_node_may_fire_timers_before_reading_its_inbox() {
    let naps = |inbox_first: bool| {
        let more = format!(
            "switches: [(at: \"0s\", switch: \"inbox_first\", on: {inbox_first})], \
             faults: [(id: \"nap\", at: \"3s\", fault: Pause(node: Followers(1), lasts: \"2s\"))]"
        );
        let (records, _) = play(&scenario("Raft()", &more), 1);
        let stands = |record: &&Record| {
            let candidate = matches!(
                record.what,
                EventKind::Noted(ProtocolEvent::Role { role: Role::Candidate, .. })
            );
            candidate && record.at >= Instant(5_000_000)
        };
        records.iter().filter(stands).count()
    };
    assert_eq!(naps(true), 0, "it reads that its leader lives");
    assert!(naps(false) > 0, "its election timeout is long over");
}

#[test]
#[ignore = "slow"]
fn partial_pre_vote_rollout_helps_only_on_the_partitioned_node() {
    // The closure `back` partitions n5 from 3 s to 5 s, and counts the leaders elected afterwards.
    // Without pre-vote, n5 rejoins with a higher term and forces the leader to step down.
    let back = |own: &str| {
        let more = format!(
            "faults: [{own}(id: \"cut\", at: \"3s\", until: \"5s\", \
             fault: Partition(kind: Complete, isolate: Node(\"n5\")))]"
        );
        let (records, _) = play(&scenario("Raft()", &more), 2);
        leaders(&records).into_iter().filter(|(at, _)| *at > Instant(5_000_000)).count()
    };
    let own = |nodes: &str| {
        let fault = format!("OwnSetting(nodes: {nodes}, switch: \"pre_vote\", on: true)");
        format!("(id: \"own\", at: \"0s\", fault: {fault}), ")
    };
    assert!(back("") > 0);
    assert!(back(&own("Nodes([\"n1\", \"n2\", \"n3\"])")) > 0, "three of five, and not n5");
    assert_eq!(back(&own("Nodes([\"n3\", \"n4\", \"n5\"])")), 0);
}

#[test]
fn unknown_per_node_setting_is_rejected() {
    let text = "Scenario(title: \"own\", protocol: Raft(), nodes: 3, faults: [(id: \"f\", at: \
                \"1s\", fault: OwnSetting(nodes: Node(\"n1\"), switch: \"pre_vot\"))])";
    let report = read_scenario("own.ron", text).expect_err("it is called otherwise").to_string();
    assert!(report.contains("did you mean `pre_vote`?"), "{report}");
}
