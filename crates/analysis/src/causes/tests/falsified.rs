//! Tests the checks themselves: each must refute a true condition once a field of it is false.

use std::collections::BTreeSet;

use faultlab_lab::{Session, read_scenario};
use faultlab_sim::{Address, DropReason, EventKind, Instant, Role};

use crate::causes::conditions::Focus;
use crate::causes::conditions::condition_kind::ConditionKind;
use crate::causes::conditions::ending::Ending;
use crate::causes::testing::{Trace, Verdicts, detect};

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

#[test]
fn an_omitted_record_and_a_wrong_end_time_are_caught() {
    let text = r#"Scenario(title: "t", protocol: Raft(), nodes: 3, until: "2s", faults: [
        (id: "f", at: "1s", until: "1500ms", fault: CrashStop(node: Nodes(["n1", "n2"])))])"#;
    let mut session = Session::new(faultlab_lab::read_scenario("t", text).expect("it is valid"), 1);
    session.advance_to(Instant(2_000_000), u64::MAX);
    let trace = Trace::of(&session);
    let refuted = |omitted, alter| {
        let mut verdicts = Verdicts::default();
        verdicts.check_endings(&trace, &detect(&trace, Focus::default(), omitted), alter);
        verdicts.refuted.into_keys().collect::<Vec<_>>()
    };
    assert_eq!(refuted(None, |it| it), [""; 0]);
    let lost = trace.records.iter().find(|it| matches!(it.what, EventKind::Dropped { .. }));
    assert_eq!(refuted(lost.map(|it| it.id), |it| it), ["a count is that of the whole run"]);
    let early =
        |it| if let Ending::Until(at) = it { Ending::Until(Instant(at.0 - 20_000)) } else { it };
    let late =
        |it| if let Ending::Until(at) = it { Ending::Until(Instant(at.0 + 20_000)) } else { it };
    assert_eq!([refuted(None, early), refuted(None, late)], [["it stops being true then"]; 2]);
}
