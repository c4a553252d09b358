//! Benchmarks each protocol's simulation speed relative to Raft, and the largest clusters relative
//! to real time.
//!
//! `cargo bench --bench protocols`

use std::hint::black_box;
use std::ops::ControlFlow;
use std::time::{Duration, Instant as Wall};

use faultlab_lab::Trial;
use faultlab_lab::scenario::{Scenario, build_simulation};
use faultlab_protocols::protocols::{self, Entry, PROTOCOLS};
use faultlab_sim::{Instant, TraceLevel, TraceSink};

/// Virtual time simulated in each run.
const RUNS_FOR: Instant = Instant(10_000_000);
/// Number of times that each benchmark runs. The fastest time is used, since noise only adds time.
const ROUNDS: usize = 3;
/// Cluster size: small, but large enough to tolerate a Byzantine node.
const NODES: u16 = 7;
/// Protocols that must run at least as fast as real time with 1,000 nodes.
const LARGE_CLUSTER_PROTOCOLS: [&str; 2] = ["gossip", "swim"];

fn scenario(entry: &Entry, nodes: u16) -> Scenario {
    Scenario::plain("bench", (entry.make)(), nodes)
}

/// Runs a world without oracles and returns the number of events.
fn world(scenario: &Scenario) -> u64 {
    let mut sink = TraceSink::new(TraceLevel::Nothing);
    let mut world = build_simulation::world(scenario, 7, &mut sink);
    while world.next_at().is_some_and(|at| at <= RUNS_FOR) && world.advance(&mut sink) {
        sink.records.clear();
    }
    black_box(world.digest());
    world.events()
}

/// Runs a world with all of its protocol's oracles.
fn run_with_oracles(scenario: &Scenario) {
    let mut trial = Trial::new(scenario, 7, TraceLevel::Milestones);
    trial.run(RUNS_FOR, |_, _| ControlFlow::Continue(()));
    black_box(trial.oracles().verdicts(RUNS_FOR));
}

fn best<T>(work: impl Fn() -> T) -> (T, Duration) {
    let rounds = (0..ROUNDS).map(|_| {
        let start = Wall::now();
        (work(), start.elapsed())
    });
    rounds.min_by_key(|(_, elapsed)| *elapsed).expect("there are rounds")
}

fn main() {
    let rate = |entry: &Entry| {
        let scenario = scenario(entry, NODES.max(*entry.nodes.start() as u16));
        let (events, elapsed) = best(|| world(&scenario));
        let ((), with_oracles) = best(|| run_with_oracles(&scenario));
        let virtual_s = RUNS_FOR.0 as f64 / 1e6;
        let per_second = events as f64 / elapsed.as_secs_f64();
        (events, per_second, virtual_s / with_oracles.as_secs_f64())
    };
    let raft = protocols::find("raft").map(rate).map_or(1.0, |(_, per_second, _)| per_second);
    println!("{:<20} {:>9} {:>12} {:>22}", "protocol", "events", "of raft", "× real time, judged");
    // A service graph has no cluster size to choose. The `incident` benchmark measures one.
    for entry in PROTOCOLS.iter().filter(|entry| entry.name != "mesh") {
        let (events, per_second, real_time) = rate(entry);
        println!("{:<20} {events:>9} {:>12.2} {real_time:>22.0}", entry.name, per_second / raft);
    }
    for entry in LARGE_CLUSTER_PROTOCOLS.iter().filter_map(|name| protocols::find(name)) {
        let large_cluster = scenario(entry, 1_000);
        let ((), elapsed) = best(|| run_with_oracles(&large_cluster));
        let times = RUNS_FOR.0 as f64 / 1e6 / elapsed.as_secs_f64();
        println!("{:<20} {:>9} nodes, judged: {times:.1} × real time", entry.name, 1_000);
    }
}
