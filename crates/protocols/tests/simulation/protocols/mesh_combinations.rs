//! Runs random service graphs that combine all optional features (pools, hedging, autoscaling and
//! so on) with random faults, and checks that no worker or connection is ever leaked.
//!
//! Unlike those of the hostile sweep, these graphs are far too small for their load.

use std::fmt::Write;
use std::ops::ControlFlow;

use faultlab_lab::{Trial, read_scenario};
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, ClientReport, EventKind, Instant, MessageClass, TraceLevel};

const GRAPHS: u64 = 200;
const SERVICES: u64 = 4;

struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 += 1;
        mix(self.0) % bound
    }

    /// Builds a random, comma-separated list of RON settings. Each element of `groups` lists
    /// alternatives. One of them is picked with probability 1/3, and otherwise none.
    fn settings(&mut self, groups: &[&[&str]]) -> String {
        let mut pick = |group: &&[&str]| {
            let index = self.below(group.len() as u64 * 3) as usize;
            group.get(index).map(|setting| format!("{setting}, "))
        };
        groups.iter().filter_map(&mut pick).collect()
    }
}

const OF_SERVICE: &[&[&str]] = &[
    &["replicas: 2", "replicas: 3"],
    &["workers: 1", "workers: 3"],
    &["queue: 0", "queue: 5"],
    &[r#"service_time: "40ms""#, r#"service_time: (p50: "20ms", p99: "900ms")"#],
    &["error_rate: 0.3"],
    &["balancer: Random", "balancer: LeastRequest"],
    &["max_connections: 4"],
    &[r#"startup: "1s""#],
    &[r#"health_check: (interval: "500ms", timeout: "300ms", uses_worker: true)"#],
    &[r#"liveness: (interval: "400ms", timeout: "400ms", initial_delay: "1s", uses_worker: true)"#],
];
const OF_CALLER: &[&[&str]] = &[&[
    r#"message_queue: (visibility_timeout: "300ms", max_deliveries: 3)"#,
    r#"autoscale: (max_replicas: 4, target: 0.05, interval: "1s", delay: "1s",
        scale_down_delay: "2s")"#,
    "cache: (keys: 10)",
]];
const OF_CALL: &[&[&str]] = &[
    &["attempts: 3", "attempts: 2, retry_on: [Refused, Timeout]"],
    &["pool: 1", "pool: 3"],
    &[r#"pool_timeout: "100ms""#, r#"pool_timeout: "0us""#],
    &[r#"deadline: "200ms""#],
    &["per_request: 3", "per_request: 0.5"],
    &[
        "parallel: true",
        r#"hedge: "10ms""#,
        r#"parallel: true, hedge: "0us""#,
        "hold_connection: true",
    ],
    &["optional: true"],
    &["circuit_breaker: (failures: 2)"],
];
const FAULTS: &[&str] = &[
    "Kill(node: #)",
    "CrashStop(node: #)",
    "Pause(node: #)",
    "Errors(node: #, rate: 0.5)",
    "Gray(node: #, rate: 0.5)",
    r#"Gray(node: #, rate: 0.5, delay: "300ms")"#,
    r#"Slow(node: #, by: "400ms")"#,
    "Replay(nodes: #, rate: 0.5)",
    "SendOmission(node: #, rate: 0.3)",
];

fn graph(random: &mut Random) -> String {
    let mut services = String::new();
    for service in 0..SERVICES {
        let mut calls = String::new();
        for callee in (0..SERVICES).filter(|callee| service + 1 < SERVICES && *callee != service) {
            let limit = if callee < service { "max_depth: 1, " } else { "" };
            if callee == service + 1 || random.below(3) == 0 {
                let has_fallback = callee != service + 1 && random.below(2) == 0;
                let fallback = has_fallback.then(|| format!("fallback: \"s{}\", ", service + 1));
                let (fallback, rest) = (fallback.unwrap_or_default(), random.settings(OF_CALL));
                let _ =
                    write!(calls, r#""s{callee}": (timeout: "500ms", {limit}{fallback}{rest}),"#);
            }
        }
        let role = if calls.is_empty() { String::new() } else { random.settings(OF_CALLER) };
        let own = random.settings(OF_SERVICE);
        let _ = writeln!(services, r#""s{service}": ({own}{role}depends_on: {{{calls}}}),"#);
    }
    let mut faults = String::new();
    for id in 0..4 {
        let target = format!("Node(\"n{}\")", 1 + random.below(SERVICES));
        let fault = FAULTS[random.below(FAULTS.len() as u64) as usize].replace('#', &target);
        let (at, lasts) = (id * 1_000 + random.below(1_500), 100 + random.below(3_000));
        let _ = writeln!(
            faults,
            r#"(id: "b{id}", at: "{id}s", fault: Burst(calls: 15)),
               (id: "f{id}", at: "{at}ms", until: "{}ms", fault: {fault}),"#,
            at + lasts
        );
    }
    format!(
        r#"(title: "random", until: "90s", faults: [{faults}], protocol: Mesh({{
            "users": (rate: "0.001/h", depends_on: {{"s0": (timeout: "2s", attempts: 2)}}),
            {services}}}))"#
    )
}

#[test]
#[ignore = "slow"]
fn every_request_ends_and_frees_its_workers_and_connections() {
    let mut still_busy = 0;
    for seed in 0..GRAPHS {
        let text = graph(&mut Random(seed << 32));
        let scenario = read_scenario("random", &text).unwrap_or_else(|report| panic!("{report}"));
        let (mut trial, mut open) = (Trial::new(&scenario, seed, TraceLevel::Everything), 0);
        let mut last_request = Instant::ZERO;
        trial.run(Instant(scenario.until.0), |record, _| {
            match record.what {
                EventKind::Client(ClientReport::Called { .. }) => open += 1,
                EventKind::Client(
                    ClientReport::Returned { .. } | ClientReport::Abandoned { .. },
                ) => {
                    open -= 1;
                }
                EventKind::Sent { detail, .. } if detail.kind.nature == MessageClass::Request => {
                    last_request = record.at;
                }
                _ => {}
            }
            ControlFlow::Continue(())
        });
        assert_eq!(open, 0, "{text}");
        // Skip the leak check below if requests were still being sent in the last 5 s. Retries
        // around a dependency cycle can keep a message queue busy until the run ends.
        if last_request > Instant(scenario.until.0 - 5_000_000) && text.contains("message_queue") {
            still_busy += 1;
            continue;
        }
        for node in (1..=scenario.nodes).map(Address::Node) {
            let load = trial.world().utilisation(node).expect("it is a service");
            let is_idle = load.pools.iter().all(|pool| pool.in_use.0 + pool.waiting == 0);
            assert!(is_idle && load.workers.0 + load.queue.0 == 0, "{node}: {load:?}\n{text}");
        }
    }
    assert!(still_busy < GRAPHS / 20, "{still_busy} graphs were not checked");
}
