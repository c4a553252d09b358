//! Checks that the explanation of a failure names the intermediate error that connects it to its
//! fault, and no error caused by an unrelated fault.

use std::collections::BTreeSet;

use faultlab_analysis::causes::{CauseAnalysis, Chain, Confirmed, contained, episodes};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Session, read_scenario};
use faultlab_sim::Instant;

/// Runs a scenario, given as a built-in name or as RON text, to its end.
pub fn run(what: &str, seed: u64) -> Session {
    let text = builtin::find(what).unwrap_or(what);
    let scenario = read_scenario("test", text).unwrap_or_else(|report| panic!("{report}"));
    let until = Instant(scenario.until.0);
    let mut session = Session::new(scenario, seed);
    assert!(session.advance_to(until, u64::MAX), "a run comes to its end");
    session
}

/// Runs the cause analysis on the first episode (a group of related findings) that violates
/// `property`, and returns its causal chain.
pub fn explained(session: &Session, property: &str) -> Chain {
    let found = episodes(session).into_iter().find(|it| it.finding.property == property);
    let episode = found.unwrap_or_else(|| panic!("the run breaks `{property}`"));
    CauseAnalysis::of_episode(session, &episode.finding, &episode.also).finish()
}

fn blamed(chain: &Chain) -> Vec<u32> {
    chain.faults.iter().map(|named| named.fault.0).collect()
}

/// The test cases. Each is a built-in scenario, a seed, the property that the run violates, and a
/// phrase that the explanation of that violation must contain.
#[rustfmt::skip]
const KEY_STEPS: &[(&str, u64, &str, &str)] = &[
    ("raft-v4-majority-down", 7, "available", "no node can reach a quorum"),
    ("hotstuff-v2-two-down", 11, "available", "no node can reach a quorum"),
    ("raft-v5-one-way-leader", 1, "available", "still arrive, so no other node takes over"),
    ("raft-v7-zone-wiped", 3, "election safety", "after losing disk state, n1"),
    ("raft-v2-lying-acknowledgement", 11, "durable", "misreport the sender's history"),
    ("raft-members-two-majorities", 3, "durable", "their majorities need not overlap"),
    ("raft-members-old-list", 5, "on time", "n3 is not in the leader's configuration"),
    ("paxos-v2-forgotten-acceptance", 5, "agreement", "after losing disk state, n2"),
    ("paxos-v5-invented-value", 3, "validity", "carry a forged value"),
    ("paxos-s2-duel-ends", 5, "on time", "has started a higher ballot"),
    ("multi-paxos-v1-denied-acceptance", 1, "agreement", "misreport the sender's history"),
    ("pbft-v1-two-liars", 1, "agreement", "n1 sends conflicting PrePrepare"),
    ("pbft-v1-two-liars", 1, "agreement", "tolerates only f = 1"),
    ("hotstuff-s2-silent-leader", 3, "on time", "gives up on the view of n2"),
    ("generals-v2-four-two-traitors", 1, "IC1", "tolerates only f = 1 of 4"),
    ("generals-v4-late", 3, "IC2", "which counts as retreat"),
    ("two-phase-commit-v1-blocked", 1, "available", "the coordinator n1 is down"),
    ("two-phase-commit-v2-heuristic", 1, "AC1 agreement", "a heuristic decision"),
    ("three-phase-commit-v1-partition", 11, "AC1 agreement", "is pre-committed, so it aborts"),
    ("three-phase-commit-v2-late-messages", 3, "AC1 agreement", "commits without the acks"),
    ("primary-backup-v2-old-data-in-command", 1, "no lost write", "takes over with its own data"),
    ("primary-backup-v3-clock-steps-back", 3, "linearizable", "trusts its lease"),
    ("quorum-store-v3-clock-ahead", 11, "no lost update", "the higher timestamp wins"),
    ("gossip-v6-certificates-expire", 1, "resurrection", "the tombstone of k1 expires"),
    ("gossip-v4-deletes", 3, "resurrection", "without a tombstone"),
    ("gossip-v1-cut", 218, "eventual delivery", "are dropped"),
    ("gossip-s2-crash", 5, "on time", "time out because"),
    ("swim-v2-partition", 3, "accuracy", "so its probe fails"),
    ("phi-accrual-v4-growing-delays", 1, "eventual accuracy", "phi over the threshold"),
    ("overload-bulkhead", 11, "available", " full"),
    ("mesh-pool", 1, "served", "connection pool is exhausted"),
    ("mesh-retries", 11, "metastable", "retries by"),
];

#[test]
#[ignore = "slow"]
fn the_key_step_is_named_and_steps_are_in_time_order() {
    let mut wrong = Vec::new();
    for (name, seed, property, phrase) in KEY_STEPS {
        let session = run(name, *seed);
        let chain = explained(&session, property);
        let text = chain.tell(&session).join("\n");
        if !text.contains(phrase) || !chain.errors.is_sorted_by_key(|error| error.at) {
            wrong.push(format!("{name}: `{phrase}`\n{text}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}

/// Returns the RON text of a ten-second scenario. Each string in `faults` holds the fields of one
/// fault, except its ID.
pub fn scenario(settings: &str, faults: &[&str]) -> String {
    let faults = (1..).zip(faults).map(|(id, fault)| format!("(id: \"f{id}\", {fault})"));
    let faults = faults.collect::<Vec<_>>().join(", ");
    format!("Scenario(title: \"a test\", until: \"10s\", {settings}, faults: [{faults}])")
}

/// Runs the scenario in `text`, asserts that exactly `faults` are blamed for violating `property`,
/// and returns the explanation.
#[track_caller]
pub fn told(text: &str, property: &str, faults: &[u32]) -> String {
    let session = run(text, 1);
    let chain = explained(&session, property);
    let description = chain.tell(&session).join("\n");
    assert_eq!(blamed(&chain), faults, "{description}");
    description
}

const CUT_LEADER: &str =
    r#"at: "4s", until: "8s", fault: Partition(kind: Complete, isolate: Leader)"#;

#[test]
#[ignore = "slow"]
fn a_stale_read_names_the_deposed_leader_and_not_a_decoy() {
    let decoy = r#"at: "1s", fault: SendOmission(node: Followers(1), rate: 0.2)"#;
    let settings = "protocol: Raft(read_index: false), nodes: 5, \
                    workload: Register(clients: 6, rate_per_second: 120, keys: 2)";
    let told = told(&scenario(settings, &[decoy, CUT_LEADER]), "linearizable", &[2]);
    assert!(told.contains("still answers clients as leader"), "{told}");
    assert!(told.contains("cannot get a reply from any other node"), "{told}");
}

#[test]
#[ignore = "slow"]
fn a_fault_that_only_changes_the_first_victim_is_not_blamed() {
    let decoy = r#"at: "2s", until: "6s", fault: Partition(kind: Complete, isolate: Node("n1"))"#;
    let core = r#"at: "3s", fault: WrongCore(node: Node("n4"), rate: 0.5)"#;
    let told = told(&scenario("protocol: Gossip(), nodes: 9", &[decoy, core]), "integrity", &[2]);
    assert!(told.contains("corrupted by a faulty CPU") && !told.contains("dropped"), "{told}");
}

#[test]
#[ignore = "slow"]
fn aborting_every_write_is_an_outage_that_names_the_missing_vote() {
    let crash = r#"at: "3s", fault: CrashStop(node: Node("n4"))"#;
    let told = told(&scenario("protocol: TwoPhaseCommit(), nodes: 4", &[crash]), "available", &[1]);
    assert!(told.contains("the vote of n4 is overdue"), "{told}");
    assert!(told.contains("a commit needs every node"), "{told}");
}

#[test]
#[ignore = "slow"]
fn a_lease_that_cannot_be_renewed_names_the_lock_service() {
    let crash = r#"at: "3s", until: "7s", fault: CrashStop(node: Node("n1"))"#;
    let told = told(&scenario("protocol: PrimaryBackup(), nodes: 4", &[crash]), "available", &[1]);
    assert!(told.contains("the lock service n1 is down"), "{told}");
    assert!(told.contains("expires before it is renewed"), "{told}");
}

#[test]
#[ignore = "slow"]
fn a_slow_disk_matters_once_every_quorum_needs_it() {
    let crash = r#"at: "2s", fault: CrashStop(node: Followers(1))"#;
    let disk = r#"at: "4s", until: "8s", fault: SlowDisk(node: Followers(1), by: "400ms")"#;
    let told = told(&scenario("protocol: Raft(), nodes: 3", &[crash, disk]), "on time", &[1, 2]);
    assert!(told.contains("has a slow disk, and no quorum can form"), "{told}");
}

/// Returns the RON text of a scenario with the services `users`, `api` and `db`, given the settings
/// of `api` and one fault.
pub fn services(api: &str, fault: &str) -> String {
    format!(
        r#"Scenario(title: "a test", until: "60s", faults: [(id: "f", {fault})], protocol: Mesh({{
            "users": (calls: "40/s", needs: {{"api": (timeout: "2s")}}),
            "api": ({api}),
            "db": (),
        }}))"#
    )
}

#[test]
#[ignore = "slow"]
fn a_readiness_probe_that_calls_a_dependency_is_named() {
    let api = r#"copies: 2, needs: {"db": (timeout: "100ms", optional: true)},
                 check: (asks: ["db"], every: "1s")"#;
    let text = services(api, r#"at: "10s", until: "40s", fault: CrashStop(node: Node("db"))"#);
    assert!(told(&text, "served", &[1]).contains("its health check calls db and fails"));
}

#[test]
#[ignore = "slow"]
fn a_tenfold_slowdown_of_a_service_is_a_failure() {
    let api = r#"needs: {"db": (timeout: "1500ms")}"#;
    let text = services(api, r#"at: "10s", fault: Slow(node: Node("db"), by: "800ms")"#);
    assert!(told(&text, "responsive", &[1]).contains("which is slow, take far longer"));
}

#[test]
#[ignore = "slow"]
fn a_backlog_that_retries_sustain_is_metastable_even_if_no_queue_fills() {
    let api = r#"workers: 2, takes: "15ms", queue: 9000, needs: {"db": (timeout: "60s")}"#;
    let text = services(api, r#"at: "10s", until: "30s", fault: Pause(node: Node("db"))"#)
        .replace(r#"(timeout: "2s")"#, r#"(timeout: "2s", attempts: 3)"#);
    assert!(told(&text, "metastable", &[1]).contains("callers have given up"));
}

#[test]
#[ignore = "slow"]
fn outages_with_different_faults_are_explained_separately() {
    let session = run("primary-backup-s1-pauses-fenced", 3);
    let late = episodes(&session).into_iter().filter(|it| it.finding.property == "on time");
    let chains = late.map(|it| CauseAnalysis::of_episode(&session, &it.finding, &it.also).finish());
    let causes: Vec<Vec<u32>> = chains.map(|chain| blamed(&chain)).collect();
    for fault in [2, 3, 4] {
        assert!(causes.contains(&vec![fault]), "{causes:?}");
    }
}

#[test]
fn a_masked_crash_is_confirmed_and_credited_to_the_vote() {
    let session = run("generals-s5-silent-lieutenant", 1);
    let held = contained(&session, &BTreeSet::new());
    let finding = &held.first().expect("a majority did without n4").finding;
    let chain = CauseAnalysis::new(&session, finding).finish();
    assert_eq!(chain.faults[0].confirmed, Confirmed::ButFor);
    assert!(chain.errors.iter().any(|error| error.text.contains("to n4")), "{chain:?}");
    assert!(chain.containment.iter().any(|held| held.text.contains("masked the crash of n4")));
}

#[test]
#[ignore = "slow"]
fn a_crash_names_what_the_protocol_waits_for() {
    let crash = r#"at: "3s", fault: CrashStop(node: Leader)"#;
    let settings = r#"protocol: PrimaryBackup(lease: "5s"), nodes: 4"#;
    let lease = told(&scenario(settings, &[crash]), "available", &[1]);
    assert!(lease.contains("wait for the lease of n2 to expire"), "{lease}");
    let crash = r#"at: "3s", fault: CrashStop(node: Node("n4"))"#;
    let settings = r#"protocol: PhiAccrual(acceptable_pause: "8s"), nodes: 4,
                      bounds: (progress_within: "2s")"#;
    let pause = told(&scenario(settings, &[crash]), "strong completeness", &[1]);
    assert!(pause.contains("needs time to notice the crash of n4"), "{pause}");
}

#[test]
#[ignore = "slow"]
fn a_decoy_on_the_same_node_does_not_hide_its_trouble() {
    let disks = r#"at: "3s", until: "8s", fault: SlowDisk(node: All, by: "450ms")"#;
    let decoy = r#"at: "3800ms", fault: Replay(nodes: Node("n2"), rate: 0.1)"#;
    let session = run(&scenario("protocol: MultiPaxos(), nodes: 3", &[disks, decoy]), 1);
    let worst = episodes(&session).into_iter().max_by_key(|it| it.also.len()).expect("it fails");
    let chain = CauseAnalysis::of_episode(&session, &worst.finding, &worst.also).finish();
    let text = chain.tell(&session).join("\n");
    assert!(text.contains("n1, n2 and n3 have slow disks"), "{text}");
}

#[test]
#[ignore = "slow"]
fn nodes_that_drop_what_they_send_are_not_called_partitioned() {
    let mute = r#"at: "3s", fault: SendOmission(node: Nodes(["n1", "n2", "n3"]), rate: 1.0)"#;
    let told = told(&scenario("protocol: Tendermint(), nodes: 7", &[mute]), "available", &[1]);
    assert!(told.contains("n1, n2 and n3 cannot send to the others"), "{told}");
}
