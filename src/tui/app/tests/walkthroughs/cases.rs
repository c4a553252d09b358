//! The walkthroughs that a user must get for certain keys, and statements that were once false.

use std::collections::BTreeSet;

use faultlab_analysis::narration::walkthrough::Fact;
use faultlab_analysis::narration::walkthrough::fact::{Harm, Missed};
use faultlab_lab::{RunCommand, Seek, Session};
use faultlab_sim::{Address, DecisionKind as D, EventKind, Instant, Outcome};
use faultlab_support::share;

use super::super::witness::Witness;
use super::super::{Run, SCENARIOS, Tally};
use super::{SMALL, Telling};
use crate::tui::lab::guidance::NoGuide;
use crate::tui::views::view_inputs::Selection;

type IsWanted = fn(&Fact) -> bool;

impl Run<'_> {
    pub(super) fn telling_of(&mut self, keys: &str) -> Telling {
        self.press(keys);
        let telling = self.hear_walkthrough();
        assert!(telling.flaws.is_empty(), "{keys}: {telling:#?}");
        telling
    }

    fn rewind(&mut self, to: Instant) {
        self.lab().seek(Seek::Time(to));
        self.lab().refresh();
        self.witness = Witness::new(self.lab().session());
    }
}

impl Telling {
    #[track_caller]
    pub(super) fn assert_tells(&self, is_wanted: IsWanted) {
        assert!(self.facts.iter().any(is_wanted), "{self:#?}");
    }
}

fn has_lost_a_response(session: &Session) -> bool {
    session.newest_records().any(|record| {
        matches!(record.what, EventKind::Dropped { detail, .. } if detail.answers() == Some(Outcome::Written))
    })
}

#[test]
#[ignore = "slow"]
fn the_nine_keys_have_nine_different_walkthroughs() {
    let marks: [(&str, IsWanted); 9] = [
        ("1", |fact| matches!(fact, Fact::Commits { .. })),
        ("22", |fact| matches!(fact, Fact::HasCaughtUp { .. })),
        ("33", |fact| matches!(fact, Fact::RecognisesDuplicate)),
        ("44", |fact| matches!(fact, Fact::Suspects { is_running: true, .. })),
        ("55", |fact| matches!(fact, Fact::AnswersPing)),
        ("66", |fact| matches!(fact, Fact::CommitsOther { .. })),
        ("77", |fact| matches!(fact, Fact::LosePower { .. })),
        ("88", |fact| matches!(fact, Fact::HasStaleLeader { .. })),
        ("99", |fact| matches!(fact, Fact::FillsQueue)),
    ];
    for seed in share(1..=24) {
        let mut tally = Tally::default();
        let mut remarks = BTreeSet::new();
        for (keys, mark) in marks {
            let mut run = Run::fresh("steady", seed, &mut tally);
            run.advance(seed % 4 * 333);
            let telling = run.telling_of(keys);
            if keys == "33" && !has_lost_a_response(run.lab().session()) {
                // The leader was replaced before it could lose one.
                telling.assert_tells(|fact| {
                    matches!(fact, Fact::AffectsMessage { harm: Harm::Dropped, .. })
                });
            } else {
                telling.assert_tells(mark);
            }
            remarks.insert(telling.remark);
        }
        assert_eq!(remarks.len(), 9, "{remarks:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_reconnected_leader_steps_down_discards_and_catches_up() {
    let mut tally = Tally::default();
    for seed in share(1..=8) {
        let mut run = Run::open("steady", seed, &mut tally);
        run.telling_of("88");
        let telling = run.telling_of("0");
        let is_whole = matches!(
            telling.facts[..],
            [
                Fact::Returns { missed: Missed::Commits { .. }, .. },
                Fact::Decision(D::StepsDown(_)),
                Fact::Decision(D::Discards { .. }),
                Fact::HasCaughtUp { .. }
            ]
        );
        assert!(is_whole && telling.verdict.starts_with("Recovered"), "{telling:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_crashed_node_that_is_restarted_by_hand_catches_up() {
    let mut tally = Tally::default();
    for (keys, words) in [("2k", "has missed"), ("2w", "empty disk")] {
        let mut run = Run::open("steady", 1, &mut tally);
        run.telling_of("1");
        run.aim_at(1);
        let telling = run.telling_of(keys);
        telling.assert_tells(|fact| matches!(fact, Fact::HasCaughtUp { .. }));
        assert!(telling.steps[0].contains(words), "{telling:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn every_protocol_with_a_failover_or_a_quorum_tells_of_it() {
    let mut tally = Tally::default();
    let names = SCENARIOS[..8].iter().filter(|name| **name != "paxos-steady");
    for (name, seed) in share(names.flat_map(|name| (1..=4).map(move |seed| (*name, seed)))) {
        let mut run = Run::open(name, seed, &mut tally);
        let telling = run.telling_of("1");
        if name != "quorum-store-steady" {
            telling.assert_tells(|fact| {
                use Fact::{Elected, GetsLease, RecoversLog, StartsView, TakesTurn};
                matches!(
                    fact,
                    Elected { .. }
                        | RecoversLog { .. }
                        | GetsLease { .. }
                        | StartsView { .. }
                        | TakesTurn
                )
            });
        }
        let (mut voters, needed) = run.summary(|summary| {
            let cluster = &summary.assessment.cluster;
            let mut voting = cluster.voting.clone().expect("a quorum");
            voting.voters.retain(|node| !cluster.crashed.contains(node));
            (voting.voters, voting.needed)
        });
        while voters.len() > needed {
            run.lab().run.selection = Selection::Member(voters.remove(0));
            run.telling_of("1");
        }
        run.lab().run.selection = Selection::Member(voters[(seed % needed as u64) as usize]);
        let telling = run.telling_of(if seed > 2 { "1" } else { "88" });
        telling.assert_tells(|fact| {
            matches!(fact, Fact::LacksQuorum { .. } | Fact::NoSideHasQuorum { .. })
        });
        assert!(telling.verdict.starts_with("Stopped, but safe"), "{telling:#?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_first_candidate_that_loses_is_given_a_reason() {
    let mut tally = Tally::default();
    let mut defeats = 0;
    // With timeouts this close, several nodes become candidates together.
    let text = r#"Scenario(title: "t", protocol: Raft(election_timeout: "150ms..170ms"), nodes: 5,
        workload: Register(clients: 3, rate_per_second: 50, keys: 4), until: "20s")"#;
    for seed in 1..=12 {
        let telling = Run::of_text("close timeouts", text, seed, &mut tally).telling_of("1");
        let candidate = &telling.steps[0][..2];
        assert!(telling.steps[1].starts_with(candidate), "{telling:#?}");
        defeats += usize::from(telling.steps[1].contains("loses"));
    }
    assert!(defeats > 0);
}

#[test]
#[ignore = "slow"]
fn a_lucky_run_does_not_say_that_the_fault_is_tolerated() {
    let mut tally = Tally::default();
    let cases = [
        ("gossip-steady", "6w", "lies"),
        ("phi-accrual-steady", "66", "lies"),
        ("two-phase-commit-steady", "1", "keys stay locked"),
    ];
    for (name, keys, warning) in cases {
        let telling = Run::open(name, 1, &mut tally).telling_of(keys);
        assert!(
            telling.verdict.contains("in this run") && telling.remark.contains(warning),
            "{telling:#?}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn a_partition_before_paxos_has_settled_reaches_a_verdict() {
    let mut tally = Tally::default();
    let mut run = Run::open("paxos-steady", 1, &mut tally);
    run.rewind(Instant(1_000));
    assert!(run.telling_of("88").verdict.contains("no two nodes disagree"));
}

#[test]
#[ignore = "slow"]
fn a_verdict_changes_with_the_run_and_outlasts_a_switch() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    let leak = run.telling_of("5m");
    assert!(leak.verdict.starts_with("Degraded"), "{leak:#?}");
    run.lab().apply(RunCommand::Set { switch: "pre_vote".to_owned(), on: true }, &mut NoGuide);
    // The leak ends in a crash, and so in a failover.
    run.advance(6_000);
    assert!(run.shows("no request has failed") && !run.shows("Degraded"), "{}", run.screen(SMALL));
    run.rewind(Instant(2_000_001));
    assert_eq!(run.hear_walkthrough().steps, leak.steps);
}

#[test]
fn a_new_fault_does_not_deny_the_requests_before_it() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("99");
    let text = run.screen((120, 36));
    assert!(text.contains("F1") && !text.contains("has finished"), "{text}");
}

#[test]
fn a_burst_is_an_overload_while_its_queue_lasts() {
    let mut tally = Tally::default();
    let mut run = Run::open("three-phase-commit-steady", 1, &mut tally);
    run.press("9b");
    run.advance(150);
    let text = run.screen((120, 27));
    assert!(text.contains("OVERLOAD") && !text.contains("100000"), "{text}");
}

#[test]
#[ignore = "slow"]
fn an_error_that_is_over_is_asked_about_in_the_past_tense() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.aim_at(3);
    run.press("2k");
    run.advance(8_000);
    run.press("w");
    while run.lab().causes.analysis.is_some() {
        run.lab().pass_time(0, &mut || false);
    }
    let text = run.screen((120, 36));
    assert!(text.contains("Why did n3 lack data?"), "{text}");
}

#[test]
#[ignore = "slow"]
fn a_crash_loop_names_no_crashed_node_as_a_voter() {
    let mut tally = Tally::default();
    let telling = Run::open("multi-paxos-steady", 1, &mut tally).telling_of("7v");
    telling.assert_tells(|fact| matches!(fact, Fact::SharesBug { .. }));
    assert!(!telling.steps.concat().contains("can vote"), "{telling:#?}");
}

#[test]
#[ignore = "slow"]
fn the_smallest_screen_names_the_direct_error_beside_later_ones() {
    let mut tally = Tally::default();
    for (keys, error) in
        [("33", "Lost messages"), ("55", "Dropped attempts"), ("88", "Lost messages")]
    {
        let mut run = Run::open("steady", 1, &mut tally);
        run.press(keys);
        run.advance(8_000);
        let text = run.screen(SMALL);
        assert!(text.contains(&format!("ERROR   {error}")), "{text}");
    }
}

#[test]
#[ignore = "slow"]
fn the_restarted_coordinator_is_named_as_what_ends_the_doubt() {
    let mut tally = Tally::default();
    for seed in 1..=6 {
        let mut run = Run::open("two-phase-commit-steady", seed, &mut tally);
        run.telling_of("n");
        run.telling_of("n");
        let telling = run.telling_of("0");
        telling
            .assert_tells(|fact| matches!(fact, Fact::EndsDoubt { source: Address::Node(1), .. }));
    }
}

#[test]
#[ignore = "slow"]
fn a_healed_fault_does_not_take_the_only_row_from_the_current_error() {
    let mut tally = Tally::default();
    let mut run = Run::open("two-phase-commit-steady", 1, &mut tally);
    run.telling_of("n");
    run.telling_of("n");
    let text = run.screen(SMALL);
    assert!(text.contains("ERROR   Transaction in doubt"), "{text}");
}
