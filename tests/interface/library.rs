//! Uses the names of the library that the manual mentions and its examples do not use.

use std::ops::ControlFlow;

use faultlab::lab::{Trial, read_ron, write_ron};
use faultlab::oracles::failures::linearizable;
use faultlab::oracles::{State, Subscriptions};
use faultlab::prelude::*;
use faultlab::sim::TraceLevel;

fn scenario() -> Scenario {
    let text = r#"Scenario(title: "Three nodes", protocol: Raft(), nodes: 3, until: "1s")"#;
    read_scenario("test", text).expect("it is valid")
}

#[test]
fn a_scenario_can_be_written_and_read_again() {
    let text = write_ron(&scenario()).expect("it can be written");
    let again: Scenario = read_ron("again", &text).expect("it is valid");
    assert_eq!(again, scenario());
}

#[test]
fn a_trial_gives_the_verdict_of_a_built_in_oracle() {
    let end = Instant::ZERO + scenario().until;
    let mut trial = Trial::new(&scenario(), 1, TraceLevel::Milestones);
    trial.run(end, |_, _| ControlFlow::Continue(()));
    let verdicts = trial.oracles().verdicts(end);
    let verdict = verdicts.iter().find(|verdict| verdict.property == linearizable::KIND.property);
    assert_eq!(verdict.map(|verdict| verdict.state), Some(State::Held));
}

#[test]
fn a_custom_oracle_can_subscribe_to_each_category_on_its_own() {
    use Subscriptions as S;
    let categories = [
        S::ROLES,
        S::VOTES,
        S::LOGS,
        S::DECISIONS,
        S::SUSPICIONS,
        S::CALLS,
        S::LIVES,
        S::REST,
        S::COPIES,
        S::EVIDENCE,
        S::TRANSACTIONS,
        S::LOAD,
        S::REPEATED_WORK,
        S::PROBES,
        S::VIEWS,
    ];
    let mut earlier = S::NOTHING;
    for category in categories {
        assert!(!earlier.meets(category), "{category:?}");
        earlier = earlier.and(category);
        assert!(earlier.meets(category), "{category:?}");
    }
}
