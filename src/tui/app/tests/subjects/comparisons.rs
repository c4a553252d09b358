//! The suggested comparisons: their pictures, and their results against the raw traces.

use std::collections::BTreeSet;

use faultlab_analysis::narration::lab_experiments::ProtocolExperiments;
use faultlab_lab::{RunCommand, Session};
use faultlab_protocols::faults::FAULTS;
use faultlab_sim::{
    Address, ClientReport, DecisionKind as D, EventKind, ProcessState, ProtocolEvent as P, Record,
    Role,
};
use faultlab_support::share;

use super::super::{Run, Tally};
use super::{LARGE, SMALL, instances, one_line};
use crate::tui::input::Code;
use crate::tui::lab::guidance::NoGuide;
use crate::tui::views::view_inputs::Selection;

/// Each scenario, with words that only its own picture has, and words that only the other run's
/// has.
const DIFFERENCES: [(&str, &str, &str); 13] = [
    ("steady", "log ■", "sent conflicting pre-prepares"),
    ("multi-paxos-steady", "of the 3 promises", "is chosen"),
    ("primary-backup-steady", "cannot grant", "leader"),
    ("quorum-store-steady", "then read the older", "then read w"),
    ("pbft-steady", "executed different requests", "■■■■■"),
    ("tendermint-steady", ", but n4 b", "have decided"),
    ("hotstuff-steady", "timed out in", "have decided"),
    ("generals-steady", ", but n3", "n2 and n3 decide"),
    ("two-phase-commit-steady", "yes, in doubt", "aborted"),
    ("three-phase-commit-steady", "aborted it", "await this decision"),
    ("gossip-steady", "with a forgery", "100 without a forgery"),
    ("swim-steady", "counting it dead", "19 suspecting"),
    ("phi-accrual-steady", " healthy", "ALARM"),
];

/// Returns the part of a column between its caption and its present state.
fn picture(column: &str) -> String {
    let rows = column.lines().skip(4).take_while(|row| !row.contains("Now: "));
    one_line(&rows.collect::<Vec<_>>().join(" "))
}

fn since_fault(session: &Session) -> impl Iterator<Item = &Record> {
    let injected = session.faults().last().expect("a fault").0.at;
    session.newest_records().take_while(move |record| record.at >= injected)
}

impl Run<'_> {
    fn sessions(&mut self) -> [&Session; 2] {
        let lab = &*self.lab();
        [lab.session(), &lab.comparison.as_ref().expect("a comparison").run.session]
    }

    fn results(&self) -> [String; 2] {
        let text = self.text(SMALL);
        ["This run  → ", "The other → "].map(|start| {
            let row = text.lines().find_map(|row| row.trim().strip_prefix(start));
            row.filter(|row| row.ends_with('.')).unwrap_or_else(|| panic!("{text}")).to_owned()
        })
    }
}

#[test]
#[ignore = "slow"]
fn each_protocols_comparison_shows_the_difference_in_its_picture() {
    let mut tally = Tally::default();
    let cases = (1..=3).flat_map(|seed| DIFFERENCES.map(|case| (seed, case)));
    let mut flaws = Vec::new();
    for (seed, (name, own_words, other_words)) in share(cases) {
        let mut run = Run::fresh(name, seed, &mut tally);
        run.press("n");
        run.see_walkthrough();
        if run.lab().run.has_fault() {
            run.press("0");
        }
        run.press("n");
        let seen = run.see_walkthrough();
        run.compare();
        let served = run.sessions().map(|session| {
            let is_served = |record: &&Record| matches!(record.what, EventKind::Client(ClientReport::Returned { outcome, .. }) if matches!(outcome, faultlab_sim::Outcome::Read(_) | faultlab_sim::Outcome::Written));
            since_fault(session).filter(is_served).count()
        });
        for size in [SMALL, LARGE] {
            let columns = run.columns(size);
            let [own, other] = columns.each_ref().map(|column| picture(column));
            let differs = own.contains(own_words)
                && !other.contains(own_words)
                && other.contains(other_words)
                && !own.contains(other_words);
            let counts_from_fault = columns.iter().zip(served).all(|(column, served)| {
                let totals = column
                    .lines()
                    .skip_while(|row| !row.contains("Now: "))
                    .nth(1)
                    .unwrap_or_default();
                !column.contains("F1")
                    && (served == 0 || totals.trim().starts_with("in "))
                    && (served == 0 || format!(" {totals}").contains(&format!(" {served} ")))
            });
            if !differs || !counts_from_fault || !instances(&own).is_subset(&seen.instances) {
                flaws.push(format!("{}, {served:?} served\n{}", run.name, run.text(size)));
            }
        }
    }
    assert!(flaws.is_empty(), "{}", flaws.join("\n"));
}

/// Returns whether a run has the event that a class's defence is about, and the words that say so.
fn has_event(keys: &str, session: &Session) -> (bool, &'static str) {
    let mut records = since_fault(session);
    let decision = |record: &Record| record.decision().map(|(_, decision)| decision.kind);
    match keys {
        "33" => (records.any(|record| decision(record) == Some(D::AppliesAgain)), "more than once"),
        "55" => (
            records.any(|record| {
                matches!(
                    record.what,
                    EventKind::Client(ClientReport::HealthChanged { healthy: false, .. })
                )
            }),
            "an alarm",
        ),
        "77" => (
            records
                .filter(|record| record.what == EventKind::StateChanged(ProcessState::Down))
                .count()
                > 2,
            "no quorum",
        ),
        "88" => (records.any(|record| decision(record) == Some(D::LosesQuorum)), "steps down"),
        _ => (
            !records.any(|record| {
                matches!(record.what, EventKind::Noted(P::Role { role: Role::Candidate, .. }))
            }),
            "stays leader",
        ),
    }
}

#[test]
#[ignore = "slow"]
fn each_defence_is_judged_by_what_both_runs_have_done() {
    let mut tally = Tally::default();
    let mut differences = 0;
    let cases =
        (1..=12).flat_map(|seed| ["33", "44", "55", "77", "88", "99"].map(|keys| (seed, keys)));
    for (seed, keys) in share(cases) {
        let mut run = Run::fresh("steady", seed, &mut tally);
        run.advance(seed % 4 * 900);
        if seed % 3 == 0 {
            run.press("22");
            run.advance(6_000);
            run.lab().run.last_target = None;
        }
        run.press(keys);
        run.see_walkthrough();
        assert_eq!(run.read()[1], "=", "{} {keys}", run.name);
        run.compare();
        let results = run.results();
        println!("{keys}, seed {seed}: {results:?}");
        assert!(!run.text(LARGE).contains("Delays or lost"), "{}", run.text(LARGE));
        let sessions = run.sessions();
        let events = sessions.map(|session| has_event(keys, session));
        for (result, (has_happened, words)) in results.iter().zip(events) {
            assert_eq!(result.contains(words), has_happened, "{keys}, seed {seed}: {result}");
        }
        if events[0] == events[1] {
            assert!(results[1].contains("no difference"), "{results:?}");
            continue;
        }
        differences += 1;
        let has_timeouts = since_fault(sessions[1])
            .any(|record| matches!(record.what, EventKind::Client(ClientReport::Abandoned { .. })));
        assert!(
            matches!(keys, "33" | "77") || has_timeouts == results[1].contains("fail"),
            "{results:?}"
        );
        assert!(keys != "55" || results[1].contains("only detects"), "{results:?}");
        assert!(keys != "44" || results[1].contains("The price"), "{results:?}");
    }
    assert!(4 * differences > 3 * tally.runs, "{differences} of {}", tally.runs);
}

#[test]
#[ignore = "slow"]
fn the_hints_lead_through_all_nine_classes_and_their_defences() {
    let mut tally = Tally::default();
    for seed in share(1..=8) {
        let mut run = Run::fresh("steady", seed, &mut tally);
        let mut compared = BTreeSet::new();
        for _ in 0..40 {
            run.listen(|_, _| ());
            let [headline, keys, _] = run.read();
            assert!(!headline.contains("Unsafe earlier"), "{headline}");
            match keys.as_str() {
                "t" => break,
                "=" => {
                    run.compare();
                    compared
                        .insert(run.lab().comparison.as_ref().expect("it is open").name.clone());
                    run.key(Code::Esc);
                }
                _ => {
                    run.press(&keys);
                    run.confirm();
                }
            }
        }
        assert_eq!(run.lab().injected_classes().len(), 9, "{}: {:?}", run.name, run.read());
        assert_eq!(compared.len(), 7, "{}: {compared:?}", run.name);
    }
}

#[test]
fn a_defence_is_offered_only_where_it_can_make_a_difference() {
    let mut tally = Tally::default();
    for (node, is_on, is_offered) in [(1, false, true), (2, false, false), (1, true, false)] {
        let mut run = Run::open("steady", 1, &mut tally);
        run.lab()
            .apply(RunCommand::Set { switch: "check_quorum".to_owned(), on: is_on }, &mut NoGuide);
        run.lab().run.selection = Selection::Member(Address::Node(node));
        run.press("88");
        run.advance(100);
        assert_eq!(
            run.lab().comparisons()[0].to_string() == "with CheckQuorum",
            is_offered,
            "n{node}"
        );
    }
    let variants: Vec<&str> =
        FAULTS.iter().flat_map(|class| class.variants).map(|variant| variant.name).collect();
    for defence in &ProtocolExperiments::find("raft").expect("a tour").defences {
        assert!(
            defence.against.iter().all(|name| variants.contains(&name.as_str())),
            "{defence:?}"
        );
        assert!(
            defence.comparison.hint.len() < 74 && defence.comparison.name.len() < 39,
            "{defence:?}"
        );
    }
}

#[test]
#[ignore = "slow"]
fn both_commit_protocols_are_shown_with_one_transaction() {
    let mut tally = Tally::default();
    for seed in share(1..=24) {
        let mut run = Run::open("two-phase-commit-steady", seed, &mut tally);
        run.inject_beyond("two-phase-commit");
        run.see_walkthrough();
        run.compare();
        let [own, other] = run.columns(SMALL).map(|column| instances(&column));
        assert!(own.len() == 1 && own == other, "seed {seed}\n{}", run.text(SMALL));
    }
}

#[test]
#[ignore = "slow"]
fn the_step_and_the_grid_count_the_same_forgeries() {
    let mut tally = Tally::default();
    for seed in share(1..=8) {
        let mut run = Run::open("gossip-steady", seed, &mut tally);
        run.inject_beyond("gossip");
        let seen = run.see_walkthrough();
        let last = seen.steps.last().expect("a step");
        let count = last.split(' ').nth(1).expect("a count");
        run.compare();
        let [own, _] = run.columns(SMALL);
        assert!(own.contains(&format!("✗ {count} with a forgery")), "{last}\n{own}");
    }
}
