//! Tests that anomaly detection keeps a slow node out of its baseline.

use std::ops::ControlFlow;

use faultlab_lab::{Trial, read_scenario};
use faultlab_sim::{Address, ClientReport, EventKind, Instant, TraceLevel};

/// Slows n2 from 4 s to 30 s, and returns each change of a node's reported health.
fn reports(misses: u16, seed: u64) -> Vec<(Instant, Address, bool)> {
    let text = format!(
        r#"Scenario(title: "slow", protocol: QuorumStore(), nodes: 5, until: "42s",
            workload: Register(clients: 4, rate_per_second: 80, keys: 1000, pick: InTurn,
                               timeout: "300ms"),
            monitors: [(probe: Anomaly, misses: {misses})],
            mechanisms: [Retry, Idempotency, Anomaly, Ejection],
            faults: [(id: "gray", at: "4s", until: "30s",
                      fault: Gray(node: Node("n2"), rate: 1.0, delay: "150ms"))])"#
    );
    let scenario = read_scenario("slow.ron", &text).unwrap_or_else(|report| panic!("{report}"));
    let mut reports = Vec::new();
    Trial::new(&scenario, seed, TraceLevel::Milestones).run(
        Instant(scenario.until.0),
        |record, _| {
            if let EventKind::Client(ClientReport::HealthChanged { node, healthy, .. }) =
                record.what
            {
                reports.push((record.at, node, healthy));
            }
            ControlFlow::Continue(())
        },
    );
    reports
}

#[test]
#[ignore = "slow"]
fn a_readmitted_node_is_ejected_again_for_as_long_as_it_is_slow() {
    for (misses, seed) in [(3, 1), (1, 2), (8, 3)] {
        let reports = reports(misses, seed);
        assert!(reports.iter().all(|(_, node, _)| *node == Address::Node(2)), "{reports:?}");
        let ejections = reports.iter().filter(|(.., healthy)| !healthy);
        assert!(ejections.count() >= 3, "{reports:?}");
        for (index, (at, _, healthy)) in reports.iter().enumerate() {
            if *healthy && *at < Instant(28_000_000) {
                let again = reports.get(index + 1).map(|next| next.0.since(*at).0);
                assert!(again.is_some_and(|wait| wait <= 2_000_000), "{reports:?}");
            }
        }
        assert!(reports.last().is_some_and(|(.., healthy)| *healthy), "{reports:?}");
    }
}
