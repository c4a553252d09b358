//! The pages of the explanation, and what it says about a fault that was tolerated.

use faultlab_sim::{Address, EventId};

use super::super::{Run, Tally};
use super::{LARGE, SMALL, instances, names, one_line};
use crate::tui::app::tick;
use crate::tui::input::Code;
use crate::tui::views::view_inputs::Selection;

#[test]
#[ignore = "slow"]
fn the_steps_come_first_and_the_causes_and_earlier_failures_follow() {
    let mut tally = Tally::default();
    let mut run = Run::open("two-phase-commit-steady", 1, &mut tally);
    run.press("n");
    run.see_walkthrough();
    run.press("n");
    run.see_walkthrough();
    let first = run.ask_why();
    assert!(
        first.contains("blocked?") && first.contains("1. All participants vote yes"),
        "{first}"
    );
    assert!(first.contains("Without F2") && !first.contains("F1"), "{first}");
    let mut later = String::new();
    for _ in 1..run.explanation().expect("it is open").0.questions.count() {
        run.key(Code::Tab);
        run.finish();
        later.push_str(&run.text(SMALL));
    }
    assert!(later.contains("time out?") && later.contains("(F1)"), "{later}");
    run.key(Code::Tab);
    assert!(run.text(SMALL).contains("1. All participants vote yes"));
}

#[test]
#[ignore = "slow"]
fn the_steps_offer_the_fix_and_lead_back_to_their_moments() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("8d");
    let seen = run.see_walkthrough();
    run.ask_why();
    while !run.lab().causes.search.as_ref().expect("a search").has_tested_all_fixes() {
        tick(&mut run.state, 0, &mut || true);
    }
    let page = one_line(&run.text(SMALL));
    assert!(page.contains(&seen.steps[0]) && page.contains("Press f to rerun"), "{page}");
    run.key(Code::Down);
    run.key(Code::Enter);
    assert!(run.read()[0].ends_with(&seen.steps[1]), "{:?}", run.read());
    let earlier = one_line(&run.ask_why());
    assert!(earlier.contains(&seen.steps[1]) && !earlier.contains(" 3. "), "{earlier}");
}

#[test]
#[ignore = "slow"]
fn a_mechanism_that_the_steps_show_is_named() {
    let cases = [
        ("steady", 3, "1", "decide without n3"),
        ("steady", 1, "1", "failover"),
        ("steady", 1, "33", "idempotency key"),
        ("hotstuff-steady", 1, "6c", "3 matching votes"),
        ("gossip-steady", 5, "77", "many paths"),
        ("primary-backup-steady", 2, "n", "fencing token"),
    ];
    let mut tally = Tally::default();
    for (name, node, keys, words) in cases {
        let mut run = Run::open(name, 1, &mut tally);
        run.lab().run.selection = Selection::Member(Address::Node(node));
        run.press(keys);
        run.see_walkthrough();
        let page = run.ask_why();
        assert!(page.lines().any(|row| row.contains(" By ") && row.contains(words)), "{page}");
    }
}

#[test]
#[ignore = "slow"]
fn an_earlier_violation_is_not_part_of_a_later_walkthrough() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("66");
    run.advance(3_000);
    run.press("00");
    run.advance(2_000);
    run.press("99");
    assert!(run.see_walkthrough().conclusion.starts_with("Unsafe earlier"));
    let page = run.ask_why();
    assert!(
        page.contains("queue fills")
            && page.contains("Without F2")
            && !page.contains("Wrong value"),
        "{page}"
    );
}

#[test]
#[ignore = "slow"]
fn the_steps_outlast_their_records() {
    let mut tally = Tally::default();
    let mut run = Run::open("pbft-steady", 1, &mut tally);
    run.press("n");
    let seen = run.see_walkthrough();
    let end: EventId = run.lab().session().next_record();
    while run.lab().session().memory_begins() < end {
        run.advance(20_000);
    }
    run.press("w");
    let page = one_line(&run.text(SMALL));
    assert!(seen.steps.iter().all(|step| page.contains(step)) && page.contains("v0: "), "{page}");
}

#[test]
#[ignore = "slow"]
fn without_steps_a_blocked_transaction_is_explained_with_its_table() {
    let mut tally = Tally::default();
    for seed in 1..=4 {
        let mut run = Run::open("two-phase-commit-v1-blocked", seed, &mut tally);
        run.advance(5_000);
        let shown = instances(&run.text(SMALL));
        let [headline, ..] = run.read();
        let page = run.ask_why();
        assert_eq!(names(&headline), names(page.lines().next().expect("a title")), "{page}");
        assert!(!shown.is_empty() && instances(&page) == shown, "{shown:?}\n{page}");
    }
}

#[test]
#[ignore = "slow"]
fn liars_that_stop_the_chain_are_not_told_as_outvoted() {
    let mut tally = Tally::default();
    let mut deadlocks = 0;
    for seed in 1..=24 {
        let mut run = Run::open("tendermint-steady", seed, &mut tally);
        run.inject_beyond("tendermint");
        let seen = run.see_walkthrough();
        if !seen.conclusion.starts_with("Stopped") {
            continue;
        }
        deadlocks += 1;
        let page = run.ask_why();
        assert!(page.contains("gives up") && !page.contains(" decides "), "{page}");
        run.key(Code::Esc);
        assert_eq!(run.check_comparison(&seen), None);
    }
    assert!(deadlocks > 0);
}

#[test]
#[ignore = "slow"]
fn the_causes_of_a_forked_log_point_at_the_lie_of_the_steps() {
    let mut tally = Tally::default();
    for seed in 1..=4 {
        let mut run = Run::open("steady", seed, &mut tally);
        run.press("66");
        let seen = run.see_walkthrough();
        let write = seen.steps[0].trim_end_matches('.').rsplit(' ').next().expect("a name");
        run.ask_why();
        run.key(Code::Tab);
        run.finish();
        let page = run.text(LARGE);
        let pointed = page.lines().find(|row| row.trim().starts_with("──►")).expect(&page);
        assert!(pointed.contains(write), "{:?}\n{page}", seen.steps);
    }
}

#[test]
#[ignore = "slow"]
fn no_fix_is_ruled_out_before_the_hint_offers_a_defence() {
    let mut tally = Tally::default();
    let mut run = Run::open("steady", 1, &mut tally);
    run.press("66");
    run.see_walkthrough();
    run.ask_why();
    while !run.lab().causes.search.as_ref().expect("a search").has_tested_all_fixes() {
        tick(&mut run.state, 0, &mut || true);
    }
    assert!(run.lab().causes.search.as_ref().is_some_and(|search| search.summary.is_empty()));
    assert!(!run.text(SMALL).contains("No fix"), "{}", run.text(SMALL));
}

#[test]
fn a_traitor_that_cannot_forge_has_no_effect() {
    let mut tally = Tally::default();
    let mut run = Run::open("generals-s4-three-signed", 1, &mut tally);
    run.advance(1_500);
    assert!(run.text(SMALL).contains("LATENT"), "{}", run.text(SMALL));
    let page = run.ask_why();
    assert!(page.contains("not activated") && !page.contains("CONTAINED"), "{page}");
}
