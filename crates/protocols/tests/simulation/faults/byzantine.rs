//! Tests of Byzantine faults and data corruption on Raft, which is designed for neither.

use std::ops::ControlFlow;

use faultlab_lab::{Scenario, Trial, read_scenario};
use faultlab_protocols::oracles::State;
use faultlab_sim::{Address, EventKind, Instant, ProtocolEvent, Record, TraceLevel, TraceSink};

/// Builds a six-second Raft scenario with the given mechanisms and faults.
fn scenario(nodes: u16, mechanisms: &str, faults: &str) -> Scenario {
    let text = format!(
        "Scenario(title: \"lies\", protocol: Raft(), nodes: {nodes}, mechanisms: [{mechanisms}], \
         workload: Register(clients: 4, rate_per_second: 100, keys: 3), faults: [{faults}], \
         until: \"6s\")"
    );
    match read_scenario("lies.ron", &text) {
        Ok(scenario) => scenario,
        Err(report) => panic!("{report}"),
    }
}

/// Runs a scenario to its end, and returns the finished simulation and its trace.
fn play(scenario: &Scenario, seed: u64) -> (Trial, Vec<Record>) {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Everything);
    let mut records = Vec::new();
    trial.run(Instant(scenario.until.0), |record, _| {
        records.push(record.clone());
        ControlFlow::Continue(())
    });
    (trial, records)
}

fn property_state(trial: &Trial, property: &str) -> State {
    let verdicts = trial.oracles().verdicts(Instant(6_000_000));
    let verdict = verdicts.iter().find(|verdict| verdict.property == property);
    verdict.expect("the property is judged").state
}

fn first_node_state(trial: &Trial) -> &'static str {
    let node = trial.oracles().truth().member(Address::Node(1));
    node.expect("there is a first node").process_state.name()
}

fn contained(records: &[Record], name: &str) -> usize {
    let stopped = records.iter().filter_map(|record| match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by, .. }) => Some(by),
        _ => None,
    });
    stopped.filter(|by| *by == name).count()
}

#[test]
#[ignore = "slow"]
fn equivocating_leader_causes_divergent_logs() {
    let faults = "(id: \"two\", at: \"2s\", fault: Equivocate(nodes: Leader))";
    let mut broken = 0;
    for seed in 1..=20 {
        let (trial, _) = play(&scenario(5, "Retry, Idempotency", faults), seed);
        assert_eq!(trial.oracles().byzantine().len(), 1);
        broken += u64::from(property_state(&trial, "state machine safety") == State::Violated);
    }
    assert!(broken >= 15, "half of the others and the liar are a majority of five: {broken}");
}

#[test]
fn both_instances_of_an_equivocator_share_one_address() {
    let faults = "(id: \"two\", at: \"1s\", fault: Equivocate(nodes: Node(\"n2\")))";
    let (trial, _) = play(&scenario(5, "Retry, Idempotency", faults), 1);
    let mut world = trial.world().fork();
    let mut sink = TraceSink::new(TraceLevel::Nothing);
    for _ in 0..500 {
        for flight in world.scene().flights {
            for end in [flight.from, flight.to] {
                assert!(end.node().is_none_or(|node| node <= 5), "{end} is no node");
            }
        }
        world.advance(&mut sink);
    }
}

#[test]
#[ignore = "slow"]
fn equivocation_is_harmless_if_only_one_version_is_seen() {
    // Only n3 receives n2's second version, so crashing n3 leaves a single version.
    let equivocation =
        r#"(id: "two", at: "0s", fault: Equivocate(nodes: Node("n2"), second: Node("n3")))"#;
    let crash = r#"(id: "down", at: "0s", fault: CrashStop(node: Node("n3")))"#;
    let unsafe_runs = |faults: &str| {
        let scenario = scenario(3, "Retry, Idempotency", faults);
        let is_unsafe = |trial: &Trial| {
            let properties = ["state machine safety", "election safety"];
            properties.iter().any(|it| property_state(trial, it) != State::Held)
        };
        (1..=20).map(|seed| play(&scenario, seed).0).filter(is_unsafe).count()
    };
    assert_eq!(unsafe_runs(&format!("{crash}, {equivocation}")), 0);
    let seen_by_n3 = unsafe_runs(equivocation);
    assert!(seen_by_n3 > 10, "only {seen_by_n3} of 20 runs are unsafe while n3 is up");
}

#[test]
#[ignore = "slow"]
fn healing_ends_byzantine_behaviour() {
    let faults = "(id: \"lie\", at: \"1s\", until: \"2s\", \
                  fault: Lie(nodes: Leader, says: Value))";
    let (trial, _) = play(&scenario(3, "Retry, Idempotency", faults), 4);
    assert_eq!(property_state(&trial, "linearizable"), State::Violated);
    let (trial, _) = play(&scenario(3, "Retry, Idempotency", ""), 4);
    assert_eq!(property_state(&trial, "linearizable"), State::Held);
    let equivocation = "(id: \"two\", at: \"1s\", until: \"2s\", fault: Equivocate(nodes: Leader))";
    let (trial, _) = play(&scenario(3, "Retry, Idempotency", equivocation), 4);
    assert_eq!(property_state(&trial, "progress"), State::Held, "the first face goes on alone");
}

#[test]
#[ignore = "slow"]
fn raft_tolerates_withheld_and_replayed_messages() {
    let faults = "(id: \"mute\", at: \"1s\", until: \"3s\", fault: Withhold(nodes: Leader)), (id: \
                  \"again\", at: \"1s\", until: \"4s\", fault: Replay(nodes: Leader, rate: 0.3))";
    for seed in 1..=20 {
        let (trial, _) = play(&scenario(5, "Retry, Idempotency", faults), seed);
        for property in ["election safety", "state machine safety", "linearizable", "progress"] {
            assert_eq!(property_state(&trial, property), State::Held, "{property}, seed {seed}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn checksum_catches_corrupt_messages_but_not_a_faulty_cpu() {
    let transit = "(id: \"cable\", at: \"1s\", until: \"4s\", fault: FlipBit(node: Leader, place: \
                   Transit, rate: 0.2))";
    let core =
        "(id: \"core\", at: \"1s\", until: \"4s\", fault: WrongCore(node: Leader, rate: 0.2))";
    let (guarded, plain) = ("Retry, Idempotency, Checksum", "Retry, Idempotency");
    for seed in 1..=10 {
        let (trial, records) = play(&scenario(3, guarded, transit), seed);
        assert_eq!(property_state(&trial, "linearizable"), State::Held, "seed {seed}");
        assert_eq!(property_state(&trial, "state machine safety"), State::Held, "seed {seed}");
        assert!(contained(&records, "checksum") > 10, "seed {seed}");
        let (_, records) = play(&scenario(3, guarded, core), seed);
        assert_eq!(contained(&records, "checksum"), 0, "seed {seed}");
    }
    let breaks = |faults| {
        let runs = (1..=10).map(|seed| play(&scenario(3, plain, faults), seed).0);
        runs.filter(|trial| property_state(trial, "linearizable") == State::Violated).count()
    };
    // Without checksums, both faults must violate linearizability. A faulty CPU core corrupts
    // responses directly. Corruption in transit reaches only the followers' logs, so the test must
    // also crash the leader to make a follower serve the corrupt data.
    assert!(breaks(core) > 0, "what a leader computes wrongly is answered");
    let crash = format!("{transit}, (id: \"later\", at: \"3s\", fault: CrashStop(node: Leader))");
    assert!(breaks(&crash) > 0, "what followers took in wrongly is answered by the next leader");
}

#[test]
#[ignore = "slow"]
fn disk_corruption_is_detected_by_checksum_and_repaired_by_scrub() {
    let faults = "(id: \"rot\", at: \"2s\", fault: FlipBit(node: Node(\"n1\"), place: Disk)), (id: \
                  \"crash\", at: \"4s\", fault: CrashRecovery(node: Node(\"n1\"), \
                  down: \"200ms\"))";
    let (trial, records) = play(&scenario(3, "Retry, Idempotency, Checksum", faults), 1);
    assert_eq!(contained(&records, "checksum"), 1);
    assert_eq!(first_node_state(&trial), "down");
    let (trial, records) = play(&scenario(3, "Retry, Idempotency, Checksum, Scrub", faults), 1);
    assert_eq!((contained(&records, "scrub"), contained(&records, "checksum")), (1, 0));
    assert_eq!(first_node_state(&trial), "up");
    let (_, records) = play(&scenario(3, "Retry, Idempotency", faults), 1);
    assert_eq!(contained(&records, "checksum"), 0);
    let flipped = |record: &&Record| matches!(record.what, EventKind::Corrupted { .. });
    assert_eq!(records.iter().filter(flipped).count(), 1);
}

#[test]
#[ignore = "slow"]
fn run_with_byzantine_nodes_is_deterministic() {
    let faults = "(id: \"two\", at: \"1s\", until: \"4s\", fault: Equivocate(nodes: Nodes([\"n1\", \
                  \"n2\"]))), (id: \"again\", at: \"2s\", fault: Replay(nodes: Node(\"n3\"), rate: \
                  0.5)), (id: \"rot\", at: \"3s\", fault: FlipBit(node: Node(\"n1\"), \
                  place: Memory))";
    let scenario = scenario(5, "Retry, Idempotency", faults);
    let (_, first) = play(&scenario, 9);
    let (_, second) = play(&scenario, 9);
    assert!(first.len() > 1_000 && first == second);
}
