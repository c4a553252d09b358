//! Tests that the qualitative outcome of each built-in incident holds for most seeds, not only for
//! the seed in its file.

use super::{IncidentRun, Rerun, find};

/// Simulates the whole incident `name`. `what_if` optionally names a hypothetical change to apply
/// to its scenario.
fn day(name: &str, what_if: Option<&str>, seed: u64) -> IncidentRun {
    let incident = find(name).expect("it is built in");
    let index = |name| incident.what_ifs.iter().position(|it| it.name == name).expect("it exists");
    let scenario =
        incident.scenario_with(what_if.map(index).as_slice()).expect("its settings are valid");
    Rerun::new(incident, scenario, seed).finish()
}

fn figure(day: &IncidentRun, name: &str) -> f64 {
    day.statistic(&day.incident.figures.get(name).expect("the figure exists").is)
}

/// Returns a gauge's value at a UTC time.
fn at(day: &IncidentRun, gauge: &str, time: &str) -> f64 {
    day.value(gauge, day.incident.clock.sample(time.parse().expect("a valid time")))
}

#[track_caller]
fn in_nine_of_ten_seeds(name: &str, what_if: Option<&str>, holds: impl Fn(&IncidentRun) -> bool) {
    let missed: Vec<u64> = (1..=10).filter(|seed| !holds(&day(name, what_if, *seed))).collect();
    assert!(missed.len() <= 1, "{name} with {what_if:?} differs for the seeds {missed:?}");
}

#[test]
#[ignore = "slow"]
fn github_is_degraded_for_a_day_unless_promotion_is_forbidden() {
    in_nine_of_ten_seeds("github-2018", None, |day| {
        let hours = figure(day, "degraded_min") / 60.0;
        (23.0..25.0).contains(&hours) && figure(day, "stranded_writes") > 0.0
    });
    in_nine_of_ten_seeds("github-2018", Some("no promotion"), |day| {
        figure(day, "degraded_min") <= 2.0 && figure(day, "stranded_writes") < 1.0
    });
}

#[test]
#[ignore = "slow"]
fn dynamodb_stays_overloaded_until_the_pause_unless_responses_are_small() {
    in_nine_of_ten_seeds("dynamodb-2015", None, |day| {
        (45.0..=65.0).contains(&figure(day, "errors_percent"))
            && at(day, "out", "12:05") > 25.0
            && at(day, "out", "14:20") < 1.0
    });
    in_nine_of_ten_seeds("dynamodb-2015", Some("small responses"), |day| {
        figure(day, "metastable_percent") < 1.0 && at(day, "served", "09:37") > 0.99
    });
}

#[test]
#[ignore = "slow"]
fn withdrawing_crowdstrikes_update_repairs_no_host_and_only_staging_limits_the_damage() {
    for what_if in [None, Some("three zones")] {
        in_nine_of_ten_seeds("crowdstrike-2024", what_if, |day| {
            let when_withdrawn = at(day, "up", "05:27");
            when_withdrawn < 0.25 && (at(day, "up", "05:59") - when_withdrawn).abs() < 1e-9
        });
    }
    in_nine_of_ten_seeds("crowdstrike-2024", Some("staged rollout"), |day| {
        (0.99..1.0).contains(&at(day, "up", "05:59"))
    });
}

#[test]
#[ignore = "slow"]
fn the_assumed_pause_of_dynamodb_is_no_worse_than_its_documented_outage() {
    let baseline = find("dynamodb-2015").expect("it is built in").actual_run();
    assert!(at(&baseline, "out", "13:00") < 58.0);
}

/// `faultlab check` compares those results with the runs.
#[test]
#[ignore = "slow"]
fn every_what_if_states_its_result() {
    for incident in super::names().filter_map(find) {
        assert!(incident.what_ifs.iter().all(|what_if| what_if.result.is_some()));
    }
}
