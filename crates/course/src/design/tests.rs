//! Tests of the briefs. The long sweep tries every design that is within budget.

use std::io::Write;

use faultlab_analysis::experiments::harness::trials::parallel_map;

use super::attempt::Attempt;
use super::brief::Choices;
use super::credits::{Credit, FailingValue};
use super::evaluation::Evaluation;
use super::testing::{designs, solution};
use super::{Attack, Brief, Design, all, find, records};
use crate::lessons::glossary;
use crate::oncall::Class;

fn settings(choices: &Choices) -> Vec<String> {
    choices.iter().map(|(option, value)| format!("{option}={value}")).collect()
}

fn design(brief: &Brief, settings: &[String]) -> Design {
    brief.design(settings.iter().map(String::as_str)).expect("the brief has these options")
}

#[test]
#[ignore = "slow"]
fn every_brief_is_consistent() {
    for brief in all() {
        let (name, implied): (_, Vec<Class>) =
            (&brief.name, brief.implied_classes().map(|it| it.0).collect());
        assert_eq!(implied.len(), brief.classes.len(), "{name}");
        assert!(brief.arguable.iter().all(|id| Class::from_id(id).is_some()), "{name}");
        let attacked: Vec<Class> = brief.attacks.iter().filter_map(Attack::class).collect();
        assert!(attacked.iter().all(|class| implied.contains(class)), "{name}");
        assert!(implied.iter().all(|class| attacked.contains(class)), "{name}");
        for option in &brief.options {
            assert!(!glossary::terms_used_in(&option.about).is_empty(), "{name}: {}", option.name);
        }
        for choices in brief.known_unsafe.iter().chain([&brief.obvious]) {
            design(brief, &settings(choices));
        }
    }
}

/// The faults belong to the attack. A choice may size them, but never adds or removes one.
#[test]
#[ignore = "slow"]
fn every_design_has_a_scenario_and_no_choice_is_a_fault() {
    parallel_map(all().len(), 2, |index| {
        let brief = &all()[index];
        for attack in &brief.attacks {
            let kinds = |design: &Design| -> Vec<_> {
                let faults = brief.scenario(design, attack).faults.into_iter();
                faults.map(|it| (it.id, std::mem::discriminant(&it.fault))).collect()
            };
            let first = kinds(&brief.first_design());
            assert!(designs(brief).iter().all(|it| kinds(it) == first), "{}", attack.title);
        }
    });
}

#[test]
#[ignore = "slow"]
fn removing_a_choice_shows_what_it_stopped() {
    let brief = find("first-cluster").expect("it is built in");
    let generous = design(brief, &["replicas=4".into(), "retries=on".into()]);
    let attempt = Attempt::new(brief, generous).finished();
    let replicas = |name: &str| brief.options[0].values.iter().position(|it| it.name == name);
    let (cheaper_value, costliest_failing) =
        (replicas("3"), replicas("2").map(|value| FailingValue { value, attack: 0 }));
    let credits = &attempt.credits().expect("it survives").found;
    assert_eq!(
        credits[0],
        Credit { option: 0, stopped_attacks: vec![0], cheaper_value, costliest_failing }
    );
    assert_eq!(
        credits[1],
        Credit {
            option: 1,
            stopped_attacks: vec![0],
            cheaper_value: None,
            costliest_failing: None
        }
    );
}

#[test]
fn the_lowest_cost_survives_a_merge() {
    let [first, second] = [&all()[0], &all()[1]];
    let mut progress = records::passed(first, 100);
    for (brief, cost) in [(first, 32), (first, 42), (second, 9)] {
        progress.go_on(records::passed(brief, cost));
    }
    assert_eq!([first, &all()[2]].map(|it| records::best_cost(&progress, it)), [Some(32), None]);
}

/// Returns what is wrong with a brief's trade-off.
fn flaws(brief: &'static Brief) -> Vec<String> {
    let mut affordable = designs(brief);
    let everything = affordable.iter().max_by_key(|design| brief.cost(design)).cloned();
    affordable.retain(|design| brief.cost(design) <= brief.budget);
    let test = |index: usize| Evaluation::quick(brief, affordable[index].clone()).finished();
    let tests = parallel_map(affordable.len(), 2, test);
    let passing: Vec<&Evaluation> = tests.iter().filter(|test| test.passes()).collect();
    let longer = parallel_map(passing.len(), 2, |index| {
        let mut test = passing[index].clone();
        test.seeds = 20;
        test.finished()
    });
    let (par, name) = (passing.iter().map(|test| test.cost()).min(), &brief.name);
    let line = format!("{name}: {} of {} designs within budget pass\n", passing.len(), tests.len());
    // Unlike `println!`, this is not captured, so the figures appear in the CI log.
    std::io::stderr().write_all(line.as_bytes()).expect("written");
    let passes = |design: &Design| passing.iter().any(|test| test.design == *design);
    let obvious = design(brief, &settings(&brief.obvious));

    let checks = [
        (par == Some(brief.par), format!("par is {par:?}")),
        (brief.cost(&obvious) <= brief.budget, "the obvious design is over budget".to_owned()),
        (passes(&solution(brief)), "the solution does not pass".to_owned()),
        (!passes(&obvious), "the obvious design passes".to_owned()),
        (!everything.is_some_and(|it| passes(&it)), "the dearest design passes".to_owned()),
    ];
    let mut flaws: Vec<String> = checks.into_iter().filter(|it| !it.0).map(|it| it.1).collect();
    for test in longer {
        let chosen = brief.settings(&test.design);
        flaws.extend(test.worst_defeat().map(|defeat| format!("{chosen:?} was lucky: {defeat:?}")));
    }
    flaws.into_iter().map(|flaw| format!("{name}: {flaw}")).collect()
}

#[test]
#[ignore = "slow"]
fn every_brief_has_a_real_trade_off() {
    let flaws: Vec<String> = all().iter().flat_map(flaws).collect();
    assert!(flaws.is_empty(), "{}", flaws.join("\n"));
}

/// The budget must not be what stops an unsafe design, so this tries those over budget too.
#[test]
#[ignore = "slow"]
fn no_design_that_is_known_to_be_unsafe_survives() {
    for brief in all() {
        let has = |design: &Design, choices| {
            settings(choices).iter().all(|it| brief.settings(design).contains(it))
        };
        let mut designs = designs(brief);
        designs.retain(|design| brief.known_unsafe.iter().any(|choices| has(design, choices)));
        parallel_map(designs.len(), 2, |index| {
            let test = Evaluation::quick(brief, designs[index].clone()).finished();
            assert!(test.worst_defeat().is_some(), "{:?}", brief.settings(&test.design));
        });
    }
}
