//! The scenarios whose figures are checked.

#![expect(dead_code, reason = "only the hostile sweep shrinks a case and waits for its recovery")]

#[path = "../../../../../crates/protocols/tests/simulation/hostile/graphs/case.rs"]
mod case;
#[path = "../../../../../crates/protocols/tests/simulation/hostile/dice.rs"]
mod dice;
#[path = "../../../../../crates/protocols/tests/simulation/hostile/graphs/features.rs"]
mod features;
#[path = "../../../../../crates/protocols/tests/simulation/hostile/graphs/operations.rs"]
mod operations;
#[path = "../../../../../crates/protocols/tests/simulation/hostile/graphs/shape.rs"]
mod shape;
#[path = "../../../../../crates/protocols/tests/simulation/hostile/graphs/storm.rs"]
mod storm;

use case::{GraphCase, Place};
use dice::Dice;
use faultlab_protocols::workloads::Probe;

/// Adds objectives, a monitor and a rare kind to a hostile graph, and often ends it before it has
/// recovered.
pub(crate) fn hostile(seed: u64) -> String {
    let mut case = GraphCase::draw(seed);
    let mut dice = Dice::new(!seed);
    let original = case.text(1);
    if dice.percent(35) {
        case.faults.truncate(1);
    }
    if dice.percent(40) && !original.contains("monitors:") {
        let probe =
            dice.pick(&[Probe::Ping, Probe::Deep, Probe::Deep, Probe::Synthetic, Probe::Anomaly]);
        case.vary(Place::Scenario, format!("monitors: [(probe: {probe:?})]"));
    }
    if dice.percent(40) && !original.contains("mix:") {
        let share = dice.pick(&["0.02", "0.1"]);
        case.vary(Place::Service(shape::USERS), format!("mix: {{\"rare\": {share}}}"));
    }
    let success = dice.pick(&[20, 50, 90, 99]);
    let [p50, p99, recovery] = [(); 3].map(|()| dice.magnitude(30, 20_000));
    let all = format!(
        "\"all\": (success: {success}%, complete: {success}%, p50: \"{p50}ms\", p99: \"{p99}ms\", \
         recovery: \"{recovery}ms\")"
    );
    let queue = if original.contains("message_queue") {
        ", \"jobs\": (age: \"5s\", dead_letters: 0)"
    } else {
        ""
    };
    case.vary(Place::Scenario, format!("slo: {{{all}{queue}}}"));
    let last_end = case.faults.iter().map(|fault| fault.until).max().unwrap_or(storm::START);
    case.text(last_end + dice.magnitude(50, 40_000))
}

/// Draws a burst that retries turn into a metastable failure, for which the hostile graphs are too
/// lightly loaded.
pub(crate) fn retry_storm(seed: u64) -> String {
    let mut dice = Dice::new(seed);
    let attempts = dice.between(2, 4);
    let per_request = dice.between(1, 2);
    let service_time = 90 / per_request;
    let timeout = dice.between(500, 2_000);
    let burst = dice.between(200, 400);
    format!(
        r#"Scenario(title: "Retry storm", until: "25s",
            protocol: Mesh({{
                "users": (rate: "30/s", depends_on: {{
                    "api": (timeout: "{timeout}ms", attempts: {attempts}, per_request: {per_request}),
                }}),
                "api": (workers: 20000, depends_on: {{"db": (pool: 4, timeout: "5m")}}),
                "db": (service_time: "{service_time}ms"),
            }}),
            faults: [(id: "rush", at: "4s", fault: Burst(calls: {burst}))])"#
    )
}
