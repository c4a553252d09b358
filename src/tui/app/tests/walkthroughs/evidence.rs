//! What must not be said of a run that has not shown it.

use faultlab_analysis::narration::walkthrough::{Fact, Link};
use faultlab_lab::assessment::{Assessment, ErrorKind};
use faultlab_sim::{DecisionKind, ProcessState};
use faultlab_support::share;

use super::super::{Run, Tally};
use super::SMALL;

impl Run<'_> {
    fn links(&mut self) -> Vec<Link> {
        self.sentences().iter().map(|sentence| sentence.link).collect()
    }
}

#[test]
#[ignore = "slow"]
fn a_latent_fault_gets_no_credit_for_what_an_earlier_one_does() {
    let mut tally = Tally::default();
    for seed in share(1..=4) {
        let mut run = Run::open("steady", seed, &mut tally);
        let leader = run.lab().run.leader().expect("a leader").index() as u16;
        run.aim_at((leader + 1) % 5 + 1);
        run.telling_of("3s");
        run.aim_at((leader + 2) % 5 + 1);
        let telling = run.telling_of("5w");
        assert_eq!((telling.word.as_str(), telling.steps.len()), ("LATENT", 0), "{telling:#?}");
        let page = run.ask_why();
        assert!(page.contains("same without F2") && !page.contains("masked"), "{page}");
        assert!(!run.links().contains(&Link::Containment), "{page}");
    }
}

#[test]
#[ignore = "slow"]
fn a_fault_that_adds_nothing_to_an_outage_is_not_told_as_its_cause() {
    let mut tally = Tally::default();
    let mut run = Run::open("multi-paxos-steady", 3, &mut tally);
    run.telling_of("7v");
    let running =
        run.lab().run.snapshot.nodes.iter().position(|node| node.process_state == ProcessState::Up);
    run.aim_at(running.expect("a node between two crashes") as u16 + 1);
    let telling = run.telling_of("1");
    assert!(!telling.facts.iter().any(|fact| matches!(fact, Fact::GivesUp { .. })), "{telling:#?}");
    let page = run.ask_why();
    assert!(page.contains("What has F2 done?"), "{page}");
}

#[test]
#[ignore = "slow"]
fn elections_are_not_told_as_one_lost_message() {
    let mut tally = Tally::default();
    for seed in share(1..=4) {
        let mut run = Run::open("steady", seed, &mut tally);
        let leader = run.lab().run.leader().expect("a leader").index() as u16;
        run.aim_at((leader + 1) % 5 + 1);
        let telling = run.telling_of("8d");
        let is_ending =
            |fact: &Fact| matches!(fact, Fact::Served { .. } | Fact::DecidesAnyway { .. });
        assert!(!telling.facts.iter().any(is_ending), "{telling:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_correct_detection_is_no_error() {
    let mut tally = Tally::default();
    let mut run = Run::open("swim-steady", 29, &mut tally);
    run.aim_at(1);
    let telling = run.telling_of("1");
    telling.assert_tells(|fact| matches!(fact, Fact::Decision(DecisionKind::TimesOut(..))));
    run.ask_why();
    assert_eq!(run.links().last(), Some(&Link::Reaction));
}

#[test]
#[ignore = "slow"]
fn lost_heartbeats_are_judged_by_accuracy_and_stay_in_the_lanes() {
    let mut tally = Tally::default();
    let mut run = Run::open("phi-accrual-steady", 1, &mut tally);
    run.aim_at(2);
    let telling = run.telling_of("8c");
    assert!(telling.verdict.ends_with("is wrong about n2."), "{telling:#?}");
    let lanes = |run: &mut Run<'_>| Assessment::of(run.lab().session()).failure_lanes().len();
    assert_eq!(lanes(&mut run), 1);
    let telling = run.telling_of("0");
    assert!(telling.verdict.contains("wrongly suspected"), "{telling:#?}");
    assert_eq!(lanes(&mut run), 1);
    let page = run.ask_why();
    assert!(page.contains("accuracy") && !page.contains("completeness"), "{page}");
}

#[test]
#[ignore = "slow"]
fn a_verdict_and_its_steps_claim_no_more_than_the_run_shows() {
    let mut tally = Tally::default();
    for (name, node, keys, said, unsaid) in [
        ("three-phase-commit-steady", 2, "1", "Stopped, but safe", "unlocked"),
        ("primary-backup-steady", 2, "2r", "crash loop", "Blocked on disk"),
        ("hotstuff-steady", 2, "8s", "No side", "can vote"),
        ("hotstuff-steady", 2, "1", "without n2", "failover"),
        ("phi-accrual-steady", 2, "2k", "F1", "catch up"),
        ("quorum-store-steady", 2, "8c", "replicas differ", "masked"),
    ] {
        let mut run = Run::open(name, 1, &mut tally);
        run.aim_at(node);
        run.telling_of(keys);
        let text = run.screen(SMALL) + &run.ask_why();
        let text = text.to_lowercase();
        assert!(text.contains(&said.to_lowercase()), "{said}\n{text}");
        assert!(!text.contains(&unsaid.to_lowercase()), "{unsaid}\n{text}");
    }
}

#[test]
#[ignore = "slow"]
fn a_leak_that_slows_nothing_down_is_only_a_crash() {
    let mut tally = Tally::default();
    let mut run = Run::open("swim-steady", 1, &mut tally);
    run.aim_at(2);
    run.press("5m");
    run.advance(15_000);
    let text = run.screen(SMALL);
    assert!(text.contains("Node down") && !text.contains("Slow processing"), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_node_that_a_leak_has_crashed_is_no_longer_slow() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("5m");
    run.advance(12_000);
    let session = run.lab().session();
    let crash = session
        .process_changes()
        .find(|change| change.state == ProcessState::Down)
        .expect("a crash")
        .at;
    let lanes = Assessment::of(session).error_lanes();
    let slow = lanes.iter().find(|lane| matches!(lane.subject.kind, ErrorKind::Direct(..)));
    assert_eq!(slow.expect("it was slow").bars[0].end, crash);
    let down = lanes.iter().find(|lane| matches!(lane.subject.kind, ErrorKind::Outage(_)));
    assert_eq!(down.expect("it is down").bars[0].start, crash);
}

#[test]
#[ignore = "slow"]
fn an_abort_is_not_told_as_the_result_of_a_client_s_lost_attempt() {
    let mut tally = Tally::default();
    let mut aborts = 0;
    for seed in 1..=6 {
        let mut run = Run::open("three-phase-commit-steady", seed, &mut tally);
        run.aim_at(2);
        let telling = run.telling_of("1");
        if let [Fact::AffectsMessage { from, to, .. }, Fact::Decision(_), Fact::Rejected] =
            telling.facts[..]
        {
            assert!(from.is_node() && to.is_node(), "{telling:#?}");
            aborts += 1;
        }
    }
    assert!(aborts > 3);
}

#[test]
#[ignore = "slow"]
fn a_suspicion_follows_from_the_heartbeat_of_the_suspect() {
    let mut tally = Tally::default();
    for seed in 1..=4 {
        let mut run = Run::open("phi-accrual-steady", seed, &mut tally);
        run.aim_at(4);
        let telling = run.telling_of("8s");
        let [Fact::AffectsMessage { from, .. }, Fact::Suspects { member, .. }] = telling.facts[..]
        else {
            panic!("{telling:#?}");
        };
        assert_eq!(from, member);
    }
}

#[test]
#[ignore = "slow"]
fn a_verdict_does_not_deny_that_a_liar_is_suspected() {
    let mut tally = Tally::default();
    let mut run = Run::open("phi-accrual-steady", 1, &mut tally);
    run.aim_at(5);
    let telling = run.telling_of("6w");
    telling.assert_tells(|fact| matches!(fact, Fact::Suspects { .. }));
    assert!(telling.verdict.contains("honest"), "{telling:#?}");
}

#[test]
#[ignore = "slow"]
fn the_harm_of_two_faults_is_not_laid_on_the_one_whose_repair_is_told() {
    let mut tally = Tally::default();
    let mut run = Run::open("pbft-steady", 1, &mut tally);
    for node in [2, 4] {
        run.aim_at(node);
        run.telling_of("1");
    }
    run.telling_of("00");
    let page = run.ask_why();
    assert!(page.contains("(F1)") && page.contains("(F2)"), "{page}");
}

#[test]
#[ignore = "slow"]
fn a_retried_transaction_keeps_its_outcome_in_the_picture() {
    let mut tally = Tally::default();
    let mut run = Run::open("three-phase-commit-steady", 347, &mut tally);
    let now = run.lab().session().clock();
    run.advance((5_500_000 - now.0) / 1_000);
    let telling = run.telling_of("1");
    telling.assert_tells(|fact| matches!(fact, Fact::Unlock { .. }));
    let text = run.screen(SMALL);
    assert!(text.contains("aborted") && !text.contains("not voted"), "{text}");
}

#[test]
fn a_class_has_its_maxim_in_its_menu() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("4");
    assert!(run.screen((120, 36)).contains("A timeout cannot tell a slow node"));
}
