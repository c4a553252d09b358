//! Tests of cause analysis on scenarios with a known cause: the errors that it lists, the
//! mitigations that it suggests, and its estimate of failure probability over time.

use faultlab_analysis::causes::render::fixes;
use faultlab_analysis::causes::{
    CauseAnalysis, Chain, FailureProbability, Remedies, Remedy, episodes, harmless,
};
use faultlab_lab::scenario::{Expectation, builtin};
use faultlab_lab::{Change, Session, read_scenario};
use faultlab_protocols::oracles::{Severity, Signal};
use faultlab_sim::{Instant, Span};

use super::explanations;

/// Runs a built-in scenario for `seconds` of simulated time.
fn run_builtin(name: &str, seconds: u64) -> Session {
    let text = builtin::find(name).expect("it comes with the program");
    let scenario = read_scenario(name, text).expect("it is good");
    run_until(Session::new(scenario, 1), seconds)
}

fn run_until(mut session: Session, seconds: u64) -> Session {
    session.advance_to(Instant::ZERO + Span::secs(seconds), u64::MAX);
    session
}

/// Returns the causal chain of the run's first failure or invariant violation, ignoring tolerated
/// errors.
fn chain(session: &Session) -> Chain {
    let failed = episodes(session).into_iter().find(|e| e.finding.grade != Severity::Deviation);
    let episode = failed.expect("something failed");
    CauseAnalysis::of_episode(session, &episode.finding, &episode.also).finish()
}

fn evaluate_remedies(session: &Session) -> Remedies {
    let mut remedies = Remedies::new(session);
    while !remedies.work(10_000).is_complete() {}
    remedies
}

fn outcome_of(remedies: &[Remedy], name: &str) -> &'static str {
    let of = |remedy: &&Remedy| remedy.change.name() == name;
    remedies.iter().find(of).unwrap_or_else(|| panic!("{name} was tried")).outcome.label()
}

#[test]
#[ignore = "slow"]
fn check_quorum_remedies_an_asymmetric_partition() {
    let session = run_builtin("raft-v5-one-way-leader", 5);
    let chain = chain(&session);
    let errors: Vec<&str> = chain.errors.iter().map(|error| &*error.text).collect();
    assert!(
        errors.iter().any(|text| text.contains("cannot get a reply from any other node")),
        "{errors:?}"
    );
    let all = evaluate_remedies(&session);
    let of_chain = all.of(&chain);
    assert_eq!(outcome_of(&of_chain, "CheckQuorum"), "prevented");
    assert_eq!(outcome_of(&of_chain, "PreVote"), "no difference");
    assert_eq!(all.dormant(&chain, &of_chain), ["CheckQuorum disabled"]);
    let said = &fixes::summarise_fixes(&of_chain)[0];
    assert!(said.starts_with("With CheckQuorum on, this would not have happened"), "{said}");
}

#[test]
#[ignore = "slow"]
fn a_remedy_opens_as_the_run_that_was_tried() {
    let session = run_builtin("raft-v5-one-way-leader", 5);
    let all = evaluate_remedies(&session);
    let change = Change::Switch { switch: "check_quorum", on: true };
    let other = run_until(all.open(&change).expect("it can be turned"), 5);
    let given_up = |session: &Session| {
        let raised = session.signals().filter_map(Signal::raised);
        raised.filter(|finding| finding.property == "available").count()
    };
    assert!(given_up(&session) > 50);
    assert_eq!(given_up(&other), 0);
}

#[test]
#[ignore = "slow"]
fn majority_in_one_zone_is_a_latent_condition() {
    let session = run_builtin("raft-v6-zone-packed", 6);
    let chain = chain(&session);
    let all = evaluate_remedies(&session);
    let dormant = all.dormant(&chain, &all.of(&chain));
    assert_eq!(dormant, ["3 of 5 nodes in zone a"]);
}

#[test]
#[ignore = "slow"]
fn background_failures_do_not_hide_those_caused_by_a_fault() {
    let session = run_builtin("gossip-s2-crash", 25);
    let chain = chain(&session);
    assert_eq!(chain.faults.len(), 1, "{:?}", chain.tell(&session));
    assert!(chain.errors.iter().any(|error| error.text.contains(" is down")));
}

#[test]
#[ignore = "slow"]
fn failure_from_a_leader_crash_is_likely_from_the_start() {
    let session = run_builtin("leader-crash", 6);
    let chain = chain(&session);
    let mut decided = FailureProbability::new(&session, &chain);
    decided.finish();
    assert!(decided.samples().iter().all(|odds| odds.failed * 10 >= odds.of * 9));
    assert_eq!(decided.moment(), None);
}

#[test]
fn masked_fault_reports_what_it_affected() {
    let session = run_builtin("hotstuff-s4-denies-its-certificates", 4);
    let descriptions = harmless(&session, &std::collections::BTreeSet::new());
    assert!(
        descriptions.iter().any(|(_, text)| text.contains("masked, after affecting")),
        "{descriptions:?}"
    );
}

#[test]
fn stall_during_a_fault_meets_an_interrupted_expectation() {
    let text = builtin::find("leader-crash").expect("it comes with the program");
    let down = r#"CrashRecovery(node: Nodes(["n1", "n2", "n3"]), disk: Durable, down: "4s")"#;
    let begin = text.find("faults: [").expect("it has faults");
    let text = format!(
        "{}faults: [(id: \"down\", at: \"2s\", fault: {down})],\n    \
         expect: [Interrupted(\"progress\")],\n    until: \"9s\",\n)\n",
        &text[..begin]
    );
    let scenario = read_scenario("interrupted", &text).unwrap_or_else(|wrong| panic!("{wrong}"));
    let expected = scenario.expect[0].clone();
    assert_eq!(expected.to_string(), "Interrupted(\"progress\")");
    let session = run_until(Session::new(scenario, 1), 9);
    let verdicts = session.verdicts();
    assert!(expected.is_met(&verdicts));
    assert!(!Expectation::Violated("progress".to_owned()).is_met(&verdicts));
}

#[test]
#[ignore = "slow"]
fn idempotency_keys_are_the_remedy_for_a_write_that_was_applied_twice() {
    let text = r#"Scenario(
        title: "A lost response", protocol: Raft(read_index: true), nodes: 3,
        network: (latency: Uniform("1ms..5ms")),
        workload: Register(clients: 2, rate_per_second: 36, keys: 1, reads_percent: 50),
        mechanisms: [Retry], bounds: (on_time: "2s"),
        faults: [(id: "lost", at: "2.22s", until: "2.237s",
            fault: ChannelOmission(from: Leader, to: Node("c1"), rate: 1.0))],
    )"#;
    let scenario = read_scenario("lost.ron", text).expect("the scenario is valid");
    let session = run_until(Session::new(scenario, 3), 4);
    let all = evaluate_remedies(&session).of(&chain(&session));
    let keys = Change::Switch { switch: "idempotency", on: true };
    let remedy = all.iter().find(|remedy| remedy.change == keys).expect("it was tried");
    assert_eq!((remedy.outcome.label(), remedy.is_apt), ("prevented", true));
}

fn relevant_remedies(text: &str, property: &str) -> Vec<String> {
    let session = explanations::run(text, 1);
    let all = evaluate_remedies(&session).of(&explanations::explained(&session, property));
    all.iter().filter(|remedy| remedy.is_apt).map(|remedy| remedy.change.to_string()).collect()
}

#[test]
#[ignore = "slow"]
fn unsafe_settings_are_named_as_latent_conditions() {
    for (name, seed, property, latent) in [
        ("paxos-disjoint-quorums", 7, "agreement", "quorums that may not overlap"),
        ("primary-backup-v3-clock-steps-back", 3, "linearizable", "lease reads enabled"),
        ("two-phase-commit-v2-heuristic", 1, "AC1 agreement", "heuristic decisions enabled"),
    ] {
        let session = explanations::run(name, seed);
        let (chain, all) =
            (explanations::explained(&session, property), evaluate_remedies(&session));
        assert_eq!(all.dormant(&chain, &all.of(&chain)), [latent], "{name}");
    }
}

#[test]
#[ignore = "slow"]
fn read_index_ranks_above_check_quorum_against_stale_reads() {
    let settings = "protocol: Raft(read_index: false), nodes: 5, \
                    workload: Register(clients: 6, rate_per_second: 120, keys: 2)";
    let cut = r#"at: "4s", until: "8s", fault: Partition(kind: Complete, isolate: Leader)"#;
    assert_eq!(
        relevant_remedies(&explanations::scenario(settings, &[cut]), "linearizable")[0],
        "ReadIndex on"
    );
}

#[test]
#[ignore = "slow"]
fn heuristic_decisions_are_never_recommended() {
    assert_eq!(
        relevant_remedies("two-phase-commit-v1-blocked", "non-blocking"),
        Vec::<String>::new()
    );
}

#[test]
#[ignore = "slow"]
fn a_timeout_is_suggested() {
    assert!(
        relevant_remedies("hotstuff-s2-silent-leader", "on time")[0]
            .starts_with("protocol.timeout = ")
    );
}

#[test]
#[ignore = "slow"]
fn more_nodes_are_not_suggested_if_quorums_would_stop_overlapping() {
    let settings = "protocol: QuorumStore(read: 1, write: 3), nodes: 3";
    let crash = r#"at: "3s", until: "7s", fault: CrashStop(node: Node("n3"))"#;
    assert_eq!(
        relevant_remedies(&explanations::scenario(settings, &[crash]), "available"),
        ["majority quorums"]
    );
}

/// Returns the best confirmed fix for a fault in a graph of `users`, `api` and `db`.
fn best_fix(api: &str, db: &str, fault: &str) -> String {
    let text = format!(
        r#"Scenario(title: "a test", until: "25s",
            faults: [(id: "f", at: "5s", until: "20s", fault: {fault})],
            protocol: Mesh({{
                "users": (rate: "30/s", depends_on: {{"api": (timeout: "2s")}}),
                "api": ({api}),
                "db": ({db}),
            }}))"#
    );
    let session = explanations::run(&text, 1);
    let all = evaluate_remedies(&session).of(&explanations::explained(&session, "served"));
    let apt = all.iter().filter(|remedy| remedy.is_apt).map(|remedy| remedy.change.to_string());
    apt.collect::<Vec<_>>().join("; ")
}

#[test]
#[ignore = "slow"]
fn the_settings_of_an_existing_circuit_breaker_are_candidates() {
    let api = r#"depends_on: {"db": (circuit_breaker: (scope: Whole, failures: 1))}"#;
    let fixes = best_fix(api, "replicas: 3", r#"Errors(node: Node("db.1"), rate: 1.0)"#);
    assert!(fixes.contains("api.db.circuit_breaker.scope = Node"), "{fixes}");
}

#[test]
#[ignore = "slow"]
fn retries_on_the_failing_call_are_a_candidate() {
    let fixes = best_fix(r#"depends_on: ["db"]"#, "", r#"Errors(node: Node("db"), rate: 0.3)"#);
    assert!(fixes.contains("api.db.attempts = 3"), "{fixes}");
}

#[test]
#[ignore = "slow"]
fn a_pool_that_is_much_too_small_is_enlarged_enough() {
    let api = r#"workers: 500, depends_on: {"db": (pool: 2, timeout: "1s")}"#;
    let fixes = best_fix(api, "", r#"Slow(node: Node("db"), by: "200ms")"#);
    assert!(fixes.contains("api.db.pool = 10"), "{fixes}");
}

#[test]
#[ignore = "slow"]
fn a_smaller_pool_is_a_candidate() {
    let api = r#"workers: 8, depends_on: {"db": (timeout: "1500ms", optional: true)}"#;
    let text = explanations::services(api, r#"at: "10s", fault: Pause(node: Node("db"))"#);
    let session = explanations::run(&text, 1);
    let all = evaluate_remedies(&session).of(&chain(&session));
    assert!(
        all.iter().any(|remedy| remedy.change.to_string().contains("api.db.pool = 4")),
        "{all:?}"
    );
}

fn first_fixes(text: &str) -> Vec<String> {
    let scenario = read_scenario("test", text).expect("it is good");
    let session = run_until(Session::new(scenario, 1), 2);
    let remedies = evaluate_remedies(&session).of(&chain(&session));
    remedies.iter().filter(|it| it.is_apt).map(|it| format!("{:?}", it.change)).collect()
}

#[test]
fn a_rule_that_is_off_is_the_first_fix() {
    let fixes = first_fixes(include_str!("../../../../../assets/moments/raft-figure-8.ron"));
    assert!(fixes[0].contains("commit_own_term"), "{fixes:?}");
    let fixes =
        first_fixes(include_str!("../../../../../assets/moments/quorum-read-goes-back.ron"));
    assert!(fixes[0].contains("wait_for_repair"), "{fixes:?}");
}

#[test]
#[ignore = "slow"]
fn no_fix_works_only_by_derailing_the_script() {
    let forgotten_vote = r#"Scenario(title: "t", protocol: Raft(), nodes: 3, disk: (durability: Wiped),
        script: ["at 120ms: stop the clock", "at 121ms: n1 times out", "at 122ms: drop RequestVote n1 -> n3",
            "at 123ms: drop AppendEntries n1 -> *", "at 200ms: crash n2", "at 201ms: restart n2",
            "at 202ms: n3 times out", "at 203ms: drop * n3 -> n1", "at 400ms: start the clock"],
        until: "2s")"#;
    assert_eq!(first_fixes(forgotten_vote), Vec::<String>::new());
    let split = include_str!("../../../../../assets/moments/three-phase-commit-splits.ron");
    assert_eq!(first_fixes(split), Vec::<String>::new());
}
