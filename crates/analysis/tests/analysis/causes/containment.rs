//! Checks that cause analysis gives credit to fault-tolerance mechanisms: if a mechanism stops an
//! error from spreading, the causal chain must name that mechanism.

use std::collections::BTreeSet;

use faultlab_analysis::causes::{CauseAnalysis, contained, episodes};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Session, read_scenario};
use faultlab_protocols::oracles::Severity;
use faultlab_sim::Instant;

/// Runs a scenario, given as a built-in name or as RON text, to its end.
fn run_to_end(what: &str) -> Session {
    let text = builtin::find(what).unwrap_or(what);
    let scenario = read_scenario("test", text).unwrap_or_else(|report| panic!("{report}"));
    let until = Instant(scenario.until.0);
    let mut session = Session::new(scenario, 1);
    assert!(session.advance_to(until, u64::MAX), "a run comes to its end");
    session
}

/// Runs a scenario and returns the fault-tolerance mechanisms that its cause analyses credit with
/// containing an error.
fn credited_mechanisms(what: &str) -> BTreeSet<&'static str> {
    let session = run_to_end(what);
    let mut named = BTreeSet::new();
    let mut faults = BTreeSet::new();
    for quiet in [false, true] {
        let found = if quiet { contained(&session, &faults) } else { episodes(&session) };
        for episode in found {
            let chain =
                CauseAnalysis::of_episode(&session, &episode.finding, &episode.also).finish();
            faults.extend(chain.faults.iter().map(|named| named.fault));
            named.extend(chain.containment.iter().map(|held| held.mechanism));
        }
    }
    named
}

#[track_caller]
fn assert_credited(what: &str, mechanisms: &[&str]) {
    let found = credited_mechanisms(what);
    for mechanism in mechanisms {
        assert!(found.contains(mechanism), "{mechanism} is not among {found:?}\n{what}");
    }
}

/// Returns the text of a six-second Raft scenario with these settings.
fn raft(settings: &str) -> String {
    format!("Scenario(title: \"a test\", protocol: Raft(), nodes: 3, until: \"6s\", {settings})")
}

#[test]
#[ignore = "slow"]
fn client_side_mechanisms_are_named() {
    let turns = raft(
        "workload: Register(pick: InTurn), mechanisms: [Retry, Idempotency, CircuitBreaker], \
         faults: [(id: \"stop\", at: \"2s\", until: \"5s\", fault: CrashStop(node: Node(\"n1\")))]",
    );
    assert_credited(&turns, &["retry", "timeout", "circuit breaker"]);
    let lossy = "faults: [(id: \"loss\", at: \"1s\", fault: GrayLink(node: All, rate: 0.3))]";
    assert_credited(&raft(lossy), &["retry", "request id"]);
}

#[test]
#[ignore = "slow"]
fn overload_mechanisms_are_named() {
    let burst = |mechanisms: &str| {
        raft(&format!(
            "workload: Register(clients: 20, rate_per_second: 100, keys: 20, retry: \
             Exponential(base: \"100ms\", attempts: 6)), service: (time: \"5ms\", queue: 16), \
             mechanisms: [Retry, Idempotency, Bulkhead{mechanisms}], \
             faults: [(id: \"burst\", at: \"2s\", fault: Burst(calls: 100))]"
        ))
    };
    assert_credited(&burst(", LoadShedding"), &["backoff", "bulkhead", "load shedding"]);
    assert_credited(&burst(""), &["jitter"]);
    assert_credited("raft-s7-retry-budget", &["retry budget"]);
    assert_credited("raft-s8-deadlines", &["deadlines"]);
}

#[test]
#[ignore = "slow"]
fn lease_fencing_and_catch_up_are_named() {
    assert_credited("primary-backup-s1-pauses-fenced", &["lease", "fencing token"]);
    assert_credited("primary-backup-s2-catches-up", &["catch-up"]);
}

#[test]
fn checksum_and_scrub_are_named() {
    let flips = |place: &str| {
        raft(&format!(
            "mechanisms: [Retry, Idempotency, Checksum, Scrub], \
             faults: [(id: \"flip\", at: \"2s\", fault: FlipBit(node: All, {place}))]"
        ))
    };
    assert_credited(&flips("place: Transit, rate: 0.2"), &["checksum"]);
    assert_credited(&flips("place: Disk"), &["scrub"]);
}

#[test]
#[ignore = "slow"]
fn gray_failure_detectors_are_named() {
    let watched = |probe: &str| {
        raft(&format!(
            "monitors: [(probe: {probe}, every: \"200ms\", timeout: \"150ms\", misses: 2)], \
             faults: [(id: \"gray\", at: \"3s\", fault: Gray(node: Leader, rate: 0.9))]"
        ))
    };
    assert_credited(&watched("Deep"), &["deep health check"]);
    assert_credited(&watched("Synthetic"), &["synthetic transaction"]);
    assert_credited(&watched("Anomaly"), &["anomaly detection"]);
}

#[test]
#[ignore = "slow"]
fn correlated_failure_mechanisms_are_named() {
    assert_credited("raft-s5-zone-spread", &["anti-affinity"]);
    assert_credited("raft-s6-version-staggered", &["staggered versions"]);
    assert_credited("raft-s9-staged-rollout", &["staged rollout"]);
}

#[test]
#[ignore = "slow"]
fn each_fault_is_reported_with_its_own_containment() {
    let session = run_to_end(&raft(
        "mechanisms: [Retry, Idempotency, Scrub], faults: [\
         (id: \"a\", at: \"2s\", fault: FlipBit(node: Node(\"n2\"), place: Disk)), \
         (id: \"b\", at: \"4s\", fault: FlipBit(node: Node(\"n3\"), place: Disk))]",
    ));
    let found = contained(&session, &BTreeSet::new());
    assert_eq!(found.len(), 2);
    for (episode, node) in found.iter().zip(["n2", "n3"]) {
        let chain = CauseAnalysis::of_episode(&session, &episode.finding, &episode.also).finish();
        let [held] = &chain.containment[..] else { panic!("{:?}", chain.containment) };
        assert_eq!(held.text, format!("disk scrubbing stopped an error within {node}"));
    }
}

#[test]
#[ignore = "slow"]
fn masked_crash_is_credited_to_the_quorum() {
    for protocol in ["Raft()", "MultiPaxos()", "Pbft()"] {
        let stopped = format!(
            "Scenario(title: \"a test\", protocol: {protocol}, nodes: 5, until: \"4s\", \
             faults: [(id: \"stop\", at: \"2s\", fault: CrashStop(node: Node(\"n5\")))])"
        );
        assert_credited(&stopped, &["quorum"]);
    }
}

#[test]
#[ignore = "slow"]
fn long_latent_fault_is_reported_with_its_containment() {
    assert_credited(
        "Scenario(title: \"a test\", protocol: Raft(), nodes: 3, until: \"10s\", \
         mechanisms: [Retry, Idempotency, Checksum], faults: [\
         (id: \"flip\", at: \"1s\", fault: FlipBit(node: Node(\"n2\"), place: Disk)), \
         (id: \"stop\", at: \"7s\", fault: CrashRecovery(node: Node(\"n2\"), down: \"300ms\"))])",
        &["checksum"],
    );
}

#[test]
#[ignore = "slow"]
fn outage_is_reported_by_its_worst_finding_with_all_faults() {
    let session = run_to_end(
        "Scenario(title: \"a test\", protocol: Raft(), nodes: 5, until: \"7s\", \
         workload: Register(clients: 3, rate_per_second: 40), faults: [\
         (id: \"stop\", at: \"2500ms\", fault: CrashStop(node: Node(\"n5\"))), \
         (id: \"cut\", at: \"3s\", until: \"6s\", \
          fault: Partition(kind: Complete, isolate: Nodes([\"n1\", \"n2\"])))])",
    );
    let found = episodes(&session);
    let outage = found.iter().find(|episode| episode.finding.property == "available");
    let outage = outage.expect("calls are given up");
    let chain = CauseAnalysis::of_episode(&session, &outage.finding, &outage.also).finish();
    assert_eq!(chain.faults.len(), 2, "{chain:?}");
}

#[test]
#[ignore = "slow"]
fn client_mechanisms_do_not_contain_safety_violations() {
    let session = run_to_end("amnesia-double-vote");
    let mut broken = 0;
    for episode in episodes(&session) {
        let chain = CauseAnalysis::of_episode(&session, &episode.finding, &episode.also).finish();
        let text = chain.tell(&session).join("\n");
        let of_calls = ["on time", "available"].contains(&chain.finding.property);
        if chain.finding.grade != Severity::Deviation && !of_calls {
            broken += 1;
            assert!(!text.contains("Contained"), "{text}");
        }
    }
    assert!(broken > 0, "something is broken in it");
}
