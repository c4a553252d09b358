//! Tests each condition-detection rule in isolation, on the trace of a small scenario.

use std::ops::ControlFlow;

use faultlab_lab::{Trial, read_scenario};
use faultlab_sim::{Address, Instant, TraceLevel};

use super::*;
use crate::causes::conditions::condition_kind::{ConditionKind, Stay};
use crate::causes::conditions::condition_log::Condition;
use crate::causes::conditions::impairment::Impairment;
use crate::causes::conditions::{ConditionDetector, Focus};

/// Runs a six-second scenario with `fault` active from 2 s to 4 s, and returns the conditions that
/// `rule` logs.
fn logged<R: Rule + 'static>(
    rule: impl Fn(&Scenario) -> R,
    cluster: &str,
    fault: &str,
) -> Vec<Condition> {
    let text = format!(
        r#"Scenario(title: "t", {cluster}, until: "6s",
            faults: [(id: "f", at: "2s", until: "4s", fault: {fault})])"#
    );
    let scenario = read_scenario("t", &text).unwrap_or_else(|report| panic!("{report}"));
    let mut watcher = ConditionDetector::new(&scenario, false, Focus::default());
    watcher.rules = vec![Box::new(rule(&scenario))];
    let mut trial = Trial::new(&scenario, 1, TraceLevel::Everything);
    trial.run(Instant(scenario.until.0), |record, signals| {
        watcher.observe(record, signals);
        ControlFlow::Continue(())
    });
    watcher.log.conditions
}

fn end(condition: &Condition) -> Option<Instant> {
    Some(condition.state()?.to?.at)
}

const RAFT: &str = "protocol: Raft(), nodes: 5";

#[test]
fn a_quorum_is_lost_exactly_while_a_majority_is_down() {
    let crash = |nodes| format!("CrashStop(node: Nodes({nodes}))");
    assert!(logged(|_| quorum::Quorum::default(), RAFT, &crash(r#"["n1", "n2"]"#)).is_empty());
    let conditions = logged(|_| quorum::Quorum::default(), RAFT, &crash(r#"["n1", "n2", "n3"]"#));
    let lasting: Vec<_> = conditions.iter().filter(|it| end(it) != Some(it.began())).collect();
    let [lost] = lasting[..] else { panic!("{conditions:?}") };
    let kind = &lost.fact.kind;
    assert!(
        matches!(kind, ConditionKind::QuorumLost { reachable: up, needed: 3, .. } if up.len() == 2)
    );
    assert_eq!((lost.began(), end(lost)), (Instant(2_000_000), Some(Instant(4_000_000))));
}

#[test]
fn heartbeats_keep_a_deaf_leader_but_not_a_partitioned_one() {
    let keeps = |kind: &str| {
        let fault = format!("Partition(kind: {kind}, isolate: Leader)");
        let cluster = "protocol: Raft(check_quorum: false), nodes: 5";
        let conditions = logged(|_| leadership::Leadership::default(), cluster, &fault);
        conditions.iter().any(|it| matches!(it.fact.kind, ConditionKind::HeartbeatsArrive { .. }))
    };
    assert!(keeps("CannotReceive") && !keeps("Complete"));
}

#[test]
fn a_raft_leader_is_elected_by_exactly_a_majority() {
    for (nodes, majority) in [(3, 2), (5, 3)] {
        let cluster = format!("protocol: Raft(), nodes: {nodes}");
        let rule = |_: &Scenario| leadership::Leadership::default();
        let mut counts = Vec::new();
        for condition in logged(rule, &cluster, "CrashStop(node: Leader)") {
            if let ConditionKind::Elected { voters, .. } = condition.fact.kind {
                counts.push(voters.len());
            }
        }
        assert_eq!(counts, [majority; 2]);
    }
}

#[test]
fn equal_election_timeouts_split_the_vote() {
    let cluster = r#"protocol: Raft(election_timeout: "150ms..152ms"), nodes: 4"#;
    let conditions =
        logged(|_| decisions::Decisions::default(), cluster, "CrashStop(node: Leader)");
    assert!(conditions.iter().any(|it| it.fact.kind.id() == "split vote"));
}

#[test]
#[ignore = "slow"]
fn a_delay_is_measured_on_the_slow_link_only() {
    let fault = r#"SlowLink(from: Node("n1"), to: Node("n2"), by: "80ms")"#;
    let conditions = logged(messages::Messages::new, "protocol: Pbft(), nodes: 4", fault);
    assert!(!conditions.is_empty());
    for condition in conditions {
        let (fact, peak) = (&condition.fact, condition.events().iter().map(|it| it.detail).max());
        assert_eq!((fact.node, fact.peer), (Some(Address::Node(1)), Some(Address::Node(2))));
        assert!(peak.is_some_and(|peak| (80_000..100_000).contains(&peak)), "{peak:?}");
    }
}

#[test]
#[ignore = "slow"]
fn only_conflicting_messages_are_equivocation() {
    let equivocates = |fault| {
        let rule = |_: &Scenario| altered_data::Tampering::default();
        let conditions = logged(rule, "protocol: Pbft(), nodes: 4", fault);
        conditions.iter().any(|it| matches!(it.fact.kind, ConditionKind::Equivocation { .. }))
    };
    assert!(equivocates(r#"Equivocate(nodes: Node("n1"))"#));
    assert!(!equivocates(r#"Withhold(nodes: Node("n1"))"#));
}

#[test]
fn a_crashed_instance_stays_in_rotation_until_its_health_check_expires() {
    let cluster = r#"protocol: Mesh({
        "users": (calls: "50/s", needs: {"api": ()}),
        "api": (copies: 2, check: (every: "200ms", timeout: "100ms", misses: 3)),
    })"#;
    let rule = |scenario: &Scenario| rotation::Rotation::new(scenario).expect("it is a graph");
    let conditions = logged(rule, cluster, r#"CrashStop(node: Node("api.2"))"#);
    let found = conditions.iter().find(|condition| {
        matches!(
            condition.fact.kind,
            ConditionKind::InRotation(Impairment::Down, Stay::UntilRemoved)
        )
    });
    let until = found.and_then(end).expect("it is removed");
    assert!((2_500_000..=2_710_000).contains(&until.0), "{until}");
}
