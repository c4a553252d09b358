//! Tests that a short explanation reads as a chain: a step follows its causes, and leads somewhere.

use faultlab_sim::{Address, DecisionKind};

use super::paths::told;
use crate::causes::conditions::condition_kind::ConditionKind as K;
use crate::causes::conditions::condition_log::Fact;
use crate::causes::testing::Case;

fn steps(case: Case, seed: u64) -> Vec<Fact> {
    let (session, analysis) = case.explain(seed);
    let brief = analysis.brief(&session);
    let mut steps = told(&analysis, &brief);
    steps.sort_by_key(|(own, ..)| brief.lines.iter().position(|line| line == own));
    steps.into_iter().map(|(_, fact, _)| fact).collect()
}

#[test]
#[ignore = "slow"]
fn a_client_that_times_out_first_is_still_told_after_the_nodes() {
    let case = Case(
        r#"protocol: HotStuff(), nodes: 4, until: "4s""#,
        &[r#"at: "1s", fault: CrashStop(node: "n3")"#],
    );
    let mut checked = 0;
    for seed in 1..=6 {
        let steps = steps(case, seed);
        let is_client = |fact: &Fact| matches!(fact.node, Some(Address::Client(_)));
        assert!(steps.is_sorted_by_key(is_client), "{steps:#?}");
        checked += usize::from(steps.iter().any(is_client));
    }
    assert!(checked > 2);
}

#[test]
#[ignore = "slow"]
fn a_slow_disk_comes_before_the_vote_that_it_delays() {
    let case = Case(
        r#"protocol: ThreePhaseCommit(), nodes: 5, until: "4s""#,
        &[r#"at: "1s", fault: SlowDisk(node: "n3", by: "300ms")"#],
    );
    for seed in 1..=3 {
        let steps = steps(case, seed);
        assert!(matches!(steps[0].kind, K::ImpairedQuorum { .. }), "{steps:#?}");
        assert!(matches!(steps[1].kind, K::Decided { .. }), "{steps:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn what_only_comes_with_a_fault_is_no_step() {
    type IsAside = fn(&K) -> bool;
    let cases: [(Case, IsAside); 3] = [
        (
            Case(
                r#"protocol: MultiPaxos(), nodes: 5, until: "4s""#,
                &[r#"at: "1s", fault: Pause(node: Leader, lasts: "1s")"#],
            ),
            |kind| matches!(kind, K::Reported("two leaders", _)),
        ),
        (
            Case(
                r#"protocol: PrimaryBackup(), nodes: 4, until: "5s""#,
                &[r#"at: "1s", fault: Config(change: BadVersion)"#],
            ),
            |kind| matches!(kind, K::AwaitingDetection { .. }),
        ),
        (
            Case(
                r#"protocol: TwoPhaseCommit(), nodes: 4, until: "4s""#,
                &[r#"at: "1s", fault: Partition(kind: CannotReceive, isolate: "n1")"#],
            ),
            |kind| matches!(kind, K::Decided { kind: DecisionKind::StaysInDoubt(_), .. }),
        ),
    ];
    for (case, is_aside) in cases {
        for seed in 1..=4 {
            let steps = steps(case, seed);
            assert!(!steps.is_empty());
            assert!(!steps.iter().any(|fact| is_aside(&fact.kind)), "{steps:#?}");
        }
    }
}
