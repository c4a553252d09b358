//! Tests the checks themselves: each must refute a true condition once a field of it is false.

use std::collections::BTreeSet;

use super::{Trace, Verdicts, detect};
use crate::causes::conditions::Focus;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::lab::{Session, read_scenario};
use crate::sim::{Address, DropReason, Instant, Role};

const SCENARIO: &str = r#"Scenario(title: "t", protocol: Raft(), nodes: 5, until: "3s", faults: [
    (id: "a", at: "1s", until: "2s", fault: Partition(kind: Complete, isolate: Leader)),
    (id: "b", at: "2200ms", fault: CrashStop(node: Nodes(["n1", "n2", "n3"])))])"#;

const FIELDS: [&str; 10] = [
    "reachable nodes",
    "cluster size",
    "quorum",
    "unavailable nodes",
    "minority's size",
    "minority's quorum",
    "role",
    "epoch",
    "voters",
    "reason",
];

/// Returns `kind` with a wrong value in `field`, or `None` if it has no such field.
fn falsify(mut kind: ConditionKind, field: &str) -> Option<ConditionKind> {
    use ConditionKind as K;
    match (&mut kind, field) {
        (K::QuorumLost { reachable, .. }, "reachable nodes") => reachable.push(Address::Node(1)),
        (K::QuorumLost { total, .. }, "cluster size") => *total += 1,
        (K::QuorumLost { needed, .. }, "quorum") => *needed -= 1,
        (K::QuorumLost { unavailable, .. }, "unavailable nodes") => {
            unavailable[0].1 = Address::Node(5);
        }
        (K::Minority { reachable, .. }, "minority's size") => *reachable -= 1,
        (K::Minority { needed, .. }, "minority's quorum") => *needed = 1,
        (K::Elected { role, .. }, "role") => *role = Role::Follower,
        (K::Elected { epoch, .. }, "epoch") => *epoch += 1,
        (K::Elected { voters, .. }, "voters") => voters.push(Address::Node(9)),
        (K::Dropped(reason), "reason") => *reason = DropReason::Checksum,
        _ => return None,
    }
    Some(kind)
}

#[test]
fn a_condition_with_one_false_field_is_refuted() {
    let mut session = Session::new(read_scenario("t", SCENARIO).expect("it is valid"), 1);
    session.advance_to(Instant(3_000_000), u64::MAX);
    let trace = Trace::of(&session);
    let is_refuted = |condition: &_| {
        let mut verdicts = Verdicts::default();
        verdicts.check_condition(&trace, condition);
        !verdicts.refuted.is_empty()
    };
    let (mut tried, mut missed) = (BTreeSet::new(), BTreeSet::new());
    for condition in &detect(&trace, Focus::default(), None).log.conditions {
        assert!(!is_refuted(condition), "{:?}", condition.fact);
        for field in FIELDS {
            let Some(kind) = falsify(condition.fact.kind.clone(), field) else { continue };
            let mut wrong = condition.clone();
            wrong.fact.kind = kind;
            tried.insert(field);
            if !is_refuted(&wrong) {
                missed.insert(field);
            }
        }
    }
    assert_eq!((tried, missed), (FIELDS.into(), BTreeSet::new()));
}
