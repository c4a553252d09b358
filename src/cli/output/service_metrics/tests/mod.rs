//! Recomputes the figures of a service graph's report from the raw trace, over the hostile sweep.
//!
//! The checks read the JSON output, and share no code with what produces it.

mod calls;
mod cases;
mod levels;
mod requests;

use faultlab_analysis::causes::testing::{Trace, Verdicts};
use faultlab_lab::{Session, read_scenario};
use faultlab_sim::Instant;
use faultlab_support::share;
use serde_json::Value;

use super::Internals;
use super::service_levels_json::Levels;

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or_else(|| panic!("`{value}` is not a whole number"))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("`{value}` is not a list"))
}

fn sweep(draw: fn(u64) -> String, seeds: impl Iterator<Item = u64>) -> Verdicts {
    let mut verdicts = Verdicts::default();
    for seed in seeds {
        let text = draw(seed);
        let scenario = read_scenario("case.ron", &text).unwrap_or_else(|report| panic!("{report}"));
        let mut session = Session::new(scenario.clone(), seed);
        session.advance_to(Instant::ZERO + scenario.until, u64::MAX);
        let measured = session.service_levels().expect("a service graph").levels(session.clock());
        let reported = serde_json::to_value(Levels::of(&measured, &scenario.slo)).expect("JSON");
        let internals = serde_json::to_value(Internals::of(&session)).expect("JSON");
        let trace = Trace::of(&session);
        let was_clean = verdicts.refuted.is_empty();
        verdicts.run = format!("seed {seed}");
        levels::check(&mut verdicts, &trace, &reported);
        calls::check(&mut verdicts, &trace, &internals);
        if was_clean && !verdicts.refuted.is_empty() {
            println!("The first run that is refuted:\n{text}");
        }
    }
    verdicts.assert_clean();
    verdicts
}

#[test]
#[ignore = "slow"]
fn the_trace_confirms_the_figures_of_hostile_graphs() {
    let verdicts = sweep(cases::hostile, share(0..1_600));
    for claim in [levels::RECOVERED, levels::NOT_RECOVERED, levels::RECOVERY_MET] {
        assert!(verdicts.checked.contains_key(claim), "never checked: {claim}");
    }
}

#[test]
#[ignore = "slow"]
fn the_trace_confirms_the_steps_of_hostile_graphs() {
    let mut verdicts = Verdicts::default();
    for seed in share(0..200) {
        let text = cases::hostile(seed);
        let scenario = read_scenario("case.ron", &text).unwrap_or_else(|report| panic!("{report}"));
        let mut session = Session::new(scenario.clone(), seed);
        session.advance_to(Instant::ZERO + scenario.until, u64::MAX);
        verdicts.run = format!("seed {seed}");
        verdicts.check_log(&session, &Trace::of(&session));
    }
    verdicts.assert_clean();
}

#[test]
#[ignore = "slow"]
fn the_trace_confirms_the_figures_of_retry_storms() {
    let verdicts = sweep(cases::retry_storm, share(0..64));
    assert!(verdicts.checked.contains_key(calls::MEAN_ATTEMPTS));
}
