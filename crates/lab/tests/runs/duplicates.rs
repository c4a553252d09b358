//! Tests that a duplicate's delay is independent of the messages that its original causes.

use std::collections::BTreeSet;

use faultlab_lab::scenario::build_simulation;
use faultlab_lab::{Driver, read_scenario};
use faultlab_sim::{EventKind, Instant, TraceLevel, TraceSink};

#[test]
fn deliveries_rarely_share_a_microsecond() {
    let text = r#"Scenario(title: "Every message twice", protocol: TwoPhaseCommit(), nodes: 2,
        network: (duplicate: 1.0), workload: Register(clients: 1, reads_percent: 0, keys: 1000))"#;
    let scenario = read_scenario("twice.ron", text).expect("it is valid");
    let mut sink = TraceSink::new(TraceLevel::Everything);
    let mut driver = Driver::new(build_simulation::world(&scenario, 1, &mut sink), Vec::new());
    while driver.step(Instant(2_000_000), &mut sink) {}
    let deliveries =
        sink.records.iter().filter(|it| matches!(it.what, EventKind::Delivered { .. }));
    let times: Vec<Instant> = deliveries.map(|record| record.at).collect();
    let shared = times.len() - times.iter().collect::<BTreeSet<_>>().len();
    assert!(times.len() > 500 && shared * 100 < times.len(), "{shared} of {}", times.len());
}
