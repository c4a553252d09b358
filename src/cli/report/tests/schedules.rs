//! Seeded random schedules of faults, for every protocol and for service graphs.

use faultlab_lab::scenario::builtin;
use faultlab_lab::{RunCommand, Session, read_scenario};
use faultlab_protocols::faults::random_schedule::{FaultMix, STORMY, storm};
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, Instant, Span};

use crate::tui::app::tests::SCENARIOS;

/// Small service graphs that use every mechanism for which there is a sentence.
const GRAPHS: [&str; 4] = [
    r#""users": (rate: "40/s", depends_on: {"web": (timeout: "600ms", attempts: 2)}),
       "web": (replicas: 2, workers: 4, queue: 12, service_time: "20ms",
           depends_on: {"db": (timeout: "900ms", attempts: 2, pool: 3)}),
       "db": (workers: 4, service_time: "40ms")"#,
    r#""users": (rate: "50/s", depends_on: ["shop"]),
       "shop": (replicas: 2, depends_on: {
           "pay": (timeout: "300ms", circuit_breaker: (scope: Whole)),
           "ads": (timeout: "100ms", optional: true)}),
       "pay": (replicas: 3, balancer: LeastRequest, service_time: "60ms"), "ads": ()"#,
    r#""users": (rate: "30/s", depends_on: {"app": (timeout: "1s")}),
       "app": (replicas: 2, startup: "1s", depends_on: {"db": (timeout: "300ms")},
           health_check: (interval: "300ms", timeout: "200ms", depends_on: ["db"]),
           liveness: (interval: "400ms", timeout: "200ms", depends_on: ["db"])),
       "db": ()"#,
    r#""users": (rate: "45/s", depends_on: {"edge": (timeout: "2s")}),
       "edge": (workers: 200, depends_on: {
           "search": (timeout: "250ms", attempts: 3, fallback: "cache"),
           "cache": (per_request: 0)}),
       "search": (replicas: 2, workers: 2, service_time: "55ms"), "cache": ()"#,
];

/// Runs the schedule with the given number, and returns a name for it and its session.
pub(super) fn run(seed: u64) -> (String, Session) {
    let index = (seed % (SCENARIOS.len() + GRAPHS.len()) as u64) as usize;
    let (name, text) = if let Some(name) = SCENARIOS.get(index) {
        (*name, builtin::find(name).expect("it is built in").to_owned())
    } else {
        let graph = GRAPHS[index - SCENARIOS.len()];
        ("graph", format!(r#"Scenario(title: "graph", protocol: Mesh({{{graph}}}))"#))
    };
    let scenario = read_scenario(name, &text).unwrap_or_else(|report| panic!("{report}"));
    let draw = |purpose: u64, below: usize| (mix(mix(seed) ^ purpose) % below as u64) as usize;
    let faults = FaultMix {
        nodes: scenario.nodes,
        has_leader: scenario.protocol.has_leader(),
        fault_count: 1 + draw(1, 3) as u32,
        from: Span::secs(2),
        until: Span::secs(6),
        only: STORMY.get(draw(2, STORMY.len() + 5)).map(|class| (*class).to_owned()),
        byzantine_nodes: (1..=1 + draw(3, 2) as u16).map(Address::Node).collect(),
        amnesia: draw(4, 3) == 0,
    };
    let mut name = format!("schedule {seed} ({name} {index}):");
    let mut session = Session::new(scenario, seed);
    for planned in storm(seed, &faults) {
        session.advance_to(Instant(planned.at.0), u64::MAX);
        name = format!("{name} {} at {};", planned.fault, planned.at);
        let heal_after = (draw(5, 4) > 0).then_some(Span(planned.until.0 - planned.at.0));
        if session.refusal(&planned.fault).is_none() {
            session.apply(RunCommand::Inject { fault: planned.fault, heal_after });
        }
    }
    session.advance_to(Instant(7_500_000), u64::MAX);
    (name, session)
}
