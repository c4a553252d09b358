//! Tests that the second instance of an equivocating node leaves nothing behind when it retires.

use std::ops::ControlFlow;

use faultlab_lab::{Trial, read_scenario};
use faultlab_sim::{Address, EventKind, Instant, TraceLevel};

/// Faults that stop a node or leave it with unfinished work. `NODE` stands for the target.
const STOPS: [&str; 7] = [
    "CrashStop(node: NODE)",
    "CrashRecovery(node: NODE, down: \"350ms\")",
    "Pause(node: NODE)",
    "Slow(node: NODE, by: \"40ms\")",
    "FullDisk(node: NODE)",
    "FrozenDisk(node: NODE)",
    "Config(nodes: NODE, change: BadVersion)",
];

/// The equivocation lasts from 600 to 800 ms. These periods overlap it in every order.
const PERIODS: [(u32, u32); 5] = [(500, 700), (500, 900), (650, 750), (700, 900), (700, 800)];

/// Runs an equivocation together with each of `stops`, and checks that only the scenario's nodes
/// appear in the trace, and that the trace ends with their true process states.
fn assert_no_phantom(settings: &str, node: &str, stops: &[&str]) {
    let node = format!("Node(\"{node}\")");
    for (stop, (at, until)) in stops.iter().flat_map(|stop| PERIODS.map(|it| (stop, it))) {
        let stop = stop.replace("NODE", &node);
        let text = format!(
            r#"Scenario(title: "retired", {settings}, until: "2s", faults: [
                (id: "lie", at: "600ms", until: "800ms", fault: Equivocate(nodes: {node})),
                (id: "stop", at: "{at}ms", until: "{until}ms", fault: {stop})])"#
        );
        let scenario = read_scenario("retired.ron", &text).unwrap_or_else(|it| panic!("{it}"));
        let mut trial = Trial::new(&scenario, 1, TraceLevel::Everything);
        for end in [850_000, 2_000_000] {
            trial.run(Instant(end), |record, _| {
                let peer = match record.what {
                    EventKind::Sent { to: peer, .. } | EventKind::Delivered { from: peer, .. } => {
                        Some(peer)
                    }
                    _ => None,
                };
                let mut nodes = record.who.into_iter().chain(peer).filter_map(Address::node);
                assert!(nodes.all(|node| node <= scenario.nodes), "{text}\n{record:?}");
                ControlFlow::Continue(())
            });
            // Forking also checks for leaked message handles.
            let actual = trial.world().fork().scene().nodes;
            let traced = trial.oracles().truth().members().map(|(_, member)| member.process_state);
            assert!(traced.eq(actual.iter().map(|node| node.process_state)), "{text}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_retired_instance_never_runs_again() {
    for protocol in ["Raft()", "Pbft()", "Gossip()"] {
        let load = "workload: Register(clients: 4, rate_per_second: 60)";
        assert_no_phantom(&format!("protocol: {protocol}, nodes: 4, {load}"), "n1", &STOPS);
    }
}

#[test]
fn a_retired_service_instance_never_runs_again() {
    let graph = r#"protocol: Mesh({"users": (rate: "50/s", depends_on: ["api"]),
                   "api": (replicas: 2, depends_on: ["db"]), "db": ()})"#;
    assert_no_phantom(graph, "api.1", &["Kill(node: NODE)", STOPS[0], STOPS[1], STOPS[2]]);
}
