//! Tests of PBFT over many seeds. With up to f faulty replicas and an unreliable network, safety
//! holds, and progress resumes once the network recovers.

#![expect(clippy::format_push_string, reason = "a scenario is put together once a seed")]

use faultlab_analysis::experiments::matrix::verdict::judgement;
use faultlab_analysis::experiments::matrix::{ExpectedOutcome, cells, judge, token};
use faultlab_lab::{Scenario, read_scenario};
use faultlab_protocols::oracles::State;
use faultlab_sim::Span;
use faultlab_sim::rng::{Identity, KeyedRng, Purpose};
use faultlab_support::share;

use crate::traffic::Traffic;

fn scenario(nodes: u16, rest: &str) -> Scenario {
    let text = format!("(title: \"sweep\", protocol: Pbft(), nodes: {nodes}, {rest})");
    read_scenario("sweep", &text).unwrap_or_else(|report| panic!("{report}"))
}

/// Runs a scenario with each seed, and asserts that it has the `wanted` verdict and meets its
/// expectations.
#[track_caller]
fn assert_verdict_for_seeds(scenario: &Scenario, seeds: impl Iterator<Item = u64>, wanted: State) {
    for seed in seeds {
        let found = judge(scenario, seed);
        let replay_token = || token(scenario, seed);
        assert!(
            found.state == wanted && found.as_expected,
            "{} seed {seed}: {found:?}\n  faultlab replay {}",
            scenario.title,
            replay_token()
        );
    }
}

/// Returns the number of seeds to test: `default`, unless the environment variable `PBFT_SEEDS` is
/// set for a longer search.
fn seeds(default: u64) -> u64 {
    std::env::var("PBFT_SEEDS").ok().and_then(|text| text.parse().ok()).unwrap_or(default)
}

/// Runs PBFT without faults at cluster sizes that tolerate f = 0 to 4 Byzantine replicas.
#[test]
#[ignore = "slow"]
fn fault_free_runs_meet_all_expectations() {
    let steady = "expect: [Held(\"available\"), Held(\"on time\"), Held(\"false suspicion\")], \
                  until: \"6s\"";
    for nodes in [1, 2, 3, 4, 5, 6, 7, 10, 13] {
        assert_verdict_for_seeds(&scenario(nodes, steady), 0..1, State::Held);
    }
}

/// Every PBFT scenario in the fault tolerance matrix has its expected outcome, over many seeds.
#[test]
#[ignore = "slow"]
fn matrix_cells_have_their_expected_outcomes() {
    for cell in cells().expect("they can be read").iter().filter(|cell| cell.protocol == "pbft") {
        let wanted = match cell.demand() {
            ExpectedOutcome::Survive => State::Held,
            ExpectedOutcome::Break if cell.id == "V2" || cell.id == "V4" => State::Stalled,
            ExpectedOutcome::Break => State::Violated,
        };
        assert_verdict_for_seeds(&cell.scenario, 1..=seeds(6), wanted);
    }
}

/// A deterministic RNG for tests, which derives each value from the seed and a counter.
struct TestRng(KeyedRng, u64);

impl TestRng {
    fn below(&mut self, end: u64) -> u64 {
        self.1 += 1;
        self.0.number(Identity(self.1), Purpose::Own, &(0..=end - 1))
    }

    fn pick<'a>(&mut self, of: &[&'a str]) -> &'a str {
        of[self.below(of.len() as u64) as usize]
    }
}

/// Faults of a replica in scenario syntax. `{n}` is the replica and `{o}` is another one.
const REPLICA_FAULTS: &[&str] = &[
    "Equivocate(nodes: Node(\"{n}\"))",
    "Equivocate(nodes: Node(\"{n}\"), second: Node(\"{o}\"))",
    "Lie(nodes: Node(\"{n}\"), says: Contrary)",
    "Lie(nodes: Node(\"{n}\"), says: Contrary, to: Node(\"{o}\"))",
    "Lie(nodes: Node(\"{n}\"), says: Value)",
    "Lie(nodes: Node(\"{n}\"), says: Denial)",
    "Withhold(nodes: Node(\"{n}\"))",
    "Replay(nodes: Node(\"{n}\"), rate: 0.3)",
    "CrashStop(node: Node(\"{n}\"))",
    "CrashRecovery(node: Node(\"{n}\"), disk: Wiped, down: \"1s\")",
    "SendOmission(node: Node(\"{n}\"), rate: 0.7)",
    "ReceiveOmission(node: Node(\"{n}\"), rate: 0.7)",
    "WrongCore(node: Node(\"{n}\"), rate: 0.5)",
    "FlipBit(node: Node(\"{n}\"), place: Memory)",
];

/// Generates a random cluster size, network, and faults on up to f replicas. Some seeds add a
/// temporary partition or a power failure of all nodes.
fn random_scenario(seed: u64) -> Scenario {
    let mut rng = TestRng(KeyedRng::new(seed), seed << 20);
    let nodes = [4, 5, 6, 7, 10][rng.below(5) as usize];
    let first = rng.below(nodes);
    let mut faults = String::new();
    // Choose the f faulty replicas consecutively. Replicas become primary in order, so this lets a
    // view change replace one faulty primary with another.
    for k in 0..(nodes - 1) / 3 {
        let bad = (first + k) % nodes;
        for index in 0..=rng.below(2) {
            let other = (bad + 1 + rng.below(nodes - 1)) % nodes;
            let what = rng.pick(REPLICA_FAULTS).replace("{n}", &format!("n{}", bad + 1));
            let what = what.replace("{o}", &format!("n{}", other + 1));
            let at = 500 + rng.below(4_000);
            let until = match rng.below(3) {
                0 => format!("until: \"{}ms\", ", at + 500 + rng.below(4_000)),
                _ => String::new(),
            };
            faults += &format!("(id: \"{bad}-{index}\", at: \"{at}ms\", {until}fault: {what}), ");
        }
    }
    if rng.below(3) == 0 {
        let half: Vec<String> = (1..=nodes / 2).map(|n| format!("\"n{n}\"")).collect();
        let kind = rng.pick(&["Complete", "Partial", "CannotSend", "CannotReceive"]);
        faults += &format!(
            "(id: \"cut\", at: \"2s\", until: \"5s\", fault: Partition(kind: {kind}, isolate: \
             Nodes([{}]))), ",
            half.join(", ")
        );
    }
    if rng.below(4) == 0 {
        let all: Vec<String> = (1..=nodes).map(|n| format!("\"n{n}\"")).collect();
        faults += &format!(
            "(id: \"power\", at: \"3s\", fault: CrashRecovery(node: Nodes([{}]), disk: \
             UnsyncedLost, down: \"500ms\")), ",
            all.join(", ")
        );
    }
    let loss = [0, 0, 5, 15, 25][rng.below(5) as usize];
    let rest = format!(
        "network: (latency: Uniform(\"1ms..10ms\"), loss: 0.{loss:02}, duplicate: 0.05, reorder: \
         0.05), faults: [{faults}], bounds: (progress_within: \"4s\"), until: \"16s\""
    );
    scenario(nodes as u16, &rest)
}

/// Up to f replicas misbehave, together or in sequence, on an unreliable network.
#[test]
#[ignore = "slow"]
fn f_faulty_replicas_violate_neither_safety_nor_progress() {
    for seed in share(0..seeds(60)) {
        let scenario = random_scenario(seed);
        // No fault begins or ends after 9 s.
        let traffic = Traffic::of(&scenario, seed, Span::secs(11)..Span::secs(14));
        let found = judgement(&scenario, &traffic.verdicts);
        assert!(
            found.state == State::Held && traffic.is_half_served(),
            "seed {seed}: {} of {} served, {found:?}\n  faultlab replay {}",
            traffic.served,
            traffic.sent,
            token(&scenario, seed)
        );
    }
}

/// Five replicas need a quorum of four, so with one faulty, every vote of the others has to arrive.
#[test]
#[ignore = "slow"]
fn half_of_the_requests_are_served_around_a_partition_on_a_lossy_network() {
    let cases = [
        (5, "CannotReceive", r#"Lie(nodes: Node("n3"), says: Denial)"#),
        (5, "Complete", r#"CrashStop(node: Node("n3"))"#),
        (4, "CannotSend", r#"CrashStop(node: Node("n4"))"#),
    ];
    let runs = cases.into_iter().flat_map(|case| (1..=10).map(move |seed| (case, seed)));
    for ((nodes, kind, fault), seed) in share(runs) {
        let rest = format!(
            r#"network: (loss: 0.25, duplicate: 0.05, reorder: 0.05), until: "16s", faults: [
                (id: "replica", at: "1315ms", fault: {fault}),
                (id: "cut", at: "2s", until: "5s",
                 fault: Partition(kind: {kind}, isolate: Nodes(["n1", "n2"])))]"#
        );
        let scenario = scenario(nodes, &rest);
        let traffic = Traffic::of(&scenario, seed, Span::ZERO..scenario.until);
        let (served, sent) = (traffic.served, traffic.sent);
        assert!(traffic.is_half_served(), "{nodes} nodes, {kind}, seed {seed}: {served} of {sent}");
    }
}

/// Without the resending of backlogs, this run would commit to its end, but too late for any
/// client.
#[test]
#[ignore = "slow"]
fn a_cluster_with_a_backlog_responds_to_its_clients_again() {
    let rest = r#"network: (loss: 0.25, duplicate: 0.05, reorder: 0.05), until: "16s",
        bounds: (progress_within: "5s"),
        faults: [(id: "lie", at: "1315ms", fault: Lie(nodes: Node("n3"), says: Denial)),
                 (id: "cut", at: "2s", until: "5s",
                  fault: Partition(kind: CannotReceive, isolate: Nodes(["n1", "n2"])))]"#;
    let scenario = scenario(5, rest);
    let traffic = Traffic::of(&scenario, 5, Span::secs(3)..scenario.until);
    assert!(traffic.served > 0);
    assert_eq!(judgement(&scenario, &traffic.verdicts).state, State::Held);
}
