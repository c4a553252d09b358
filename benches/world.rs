//! Benchmarks the simulation kernel against a bare event loop. Compare the ratios, not the absolute
//! times.
//!
//! `cargo bench` prints the ratios first, then the individual measurements.

mod ping;

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::hint::black_box;
use std::ops::ControlFlow;
use std::time::{Duration, Instant as Wall};

use faultlab_lab::scenario::{build_simulation, builtin};
use faultlab_lab::{Scenario, Seek, Session, Trial, read_scenario};
use faultlab_protocols::oracles::state::client_history::History;
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::raft::RaftSpec;
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_protocols::workloads::register::RegisterSpec;
use faultlab_sim::rng::mix;
use faultlab_sim::{Instant, Record, TraceLevel, TraceSink};

/// Number of events per run.
const EVENTS: u64 = 200_000;
/// Number of times that each benchmark runs. The fastest time is used, since noise only adds time.
const ROUNDS: usize = 5;

/// Duration, in simulated seconds, of the benchmark that imitates an interactive run.
const LIVE_SECONDS: u64 = 20;
/// Frames per simulated second in that benchmark.
const FRAMES: u64 = 30;

fn scenario() -> Scenario {
    let spec = RegisterSpec { clients: 4, rate_per_second: 100, keys: 10, ..Default::default() };
    let plain = Scenario::plain("bench", ProtocolSpec::Raft(RaftSpec::default()), 5);
    Scenario { workload: WorkloadSpec::Register(spec), ..plain }
}

/// Runs the baseline benchmark: a loop that pops an event from a heap and pushes a new one. The
/// events are as large as the simulator's, so no heap-based simulator can be faster.
fn bare_loop() -> u64 {
    let mut heap = BinaryHeap::new();
    let mut sum = 0;
    for k in 0..64_u64 {
        heap.push(Reverse((k, k, [k; 6])));
    }
    for made in 64..64 + EVENTS {
        let Reverse((at, _, load)) = heap.pop().expect("each event makes another");
        sum ^= mix(load[0]);
        heap.push(Reverse((at + mix(made) % 9_000 + 1_000, made, [made; 6])));
    }
    sum
}

/// Simulates five Raft nodes with clients but no oracles, and returns the digest of the trace.
fn world(trace_level: TraceLevel) -> u64 {
    let mut sink = TraceSink::new(trace_level);
    let mut world = build_simulation::world(&scenario(), 7, &mut sink);
    while world.events() < EVENTS && world.advance(&mut sink) {
        if sink.records.len() > 4_096 {
            sink.records.clear();
        }
    }
    world.digest()
}

/// Simulates five Raft nodes with all oracles, and returns the virtual time reached, in
/// microseconds.
fn run_with_oracles() -> u64 {
    let mut trial = Trial::new(&scenario(), 7, TraceLevel::Milestones);
    let mut last = 0;
    trial.run(Instant(100_000_000), |record, _| {
        last = record.at.0;
        ControlFlow::Continue(())
    });
    last
}

fn best<T>(work: impl Fn() -> T) -> Duration {
    let rounds = (0..ROUNDS).map(|_| {
        let start = Wall::now();
        black_box(work());
        start.elapsed()
    });
    rounds.min().expect("there are rounds")
}

fn ratios() {
    let bare = best(bare_loop).as_secs_f64();
    println!("bare heap loop                 1.00  ({:.1} M events/s)", per_second(bare));
    let elapsed =
        best(|| ping::play(EVENTS, &mut TraceSink::new(TraceLevel::Nothing))).as_secs_f64();
    println!(
        "nodes that ping each other     {:.2}  ({:.1} M events/s)",
        bare / elapsed,
        per_second(elapsed)
    );
    for (name, trace_level) in
        [("without records", TraceLevel::Nothing), ("with records", TraceLevel::Everything)]
    {
        let elapsed = best(|| world(trace_level)).as_secs_f64();
        println!(
            "five Raft nodes, {name:<16} {:.2}  ({:.1} M events/s)",
            bare / elapsed,
            per_second(elapsed)
        );
    }
    let elapsed = best(run_with_oracles).as_secs_f64();
    println!(
        "five Raft nodes, 100 operations/s, all oracles: {:.0} times real time",
        100.0 / elapsed
    );
}

/// Runs 1,000 nodes as the interactive lab does: with a full trace, all oracles, snapshots for
/// rewinding, and one `WorldSnapshot` per frame.
fn thousand_nodes() {
    for name in ["gossip-thousand", "swim-thousand"] {
        let text = builtin::find(name).expect("it comes with the program");
        let scenario = read_scenario(name, text).unwrap_or_else(|report| panic!("{report}"));
        let before = resident_mib();
        let mut session = Session::new(scenario, 7);
        let start = Wall::now();
        let mut scenes = Duration::ZERO;
        for frame in 1..=LIVE_SECONDS * FRAMES {
            session.advance_to(Instant(frame * 1_000_000 / FRAMES), u64::MAX);
            let drawn = Wall::now();
            black_box(session.snapshot());
            scenes += drawn.elapsed();
        }
        let elapsed = start.elapsed().as_secs_f64();
        let (real, moves) = (LIVE_SECONDS as f64 / elapsed, session.frontier().steps);
        println!(
            "{name}: {real:.1} times real time, {moves} events, scenes {:.0}%, {:.0} MiB",
            scenes.as_secs_f64() / elapsed * 100.0,
            resident_mib() - before
        );
    }
}

fn per_second(elapsed: f64) -> f64 {
    EVENTS as f64 / elapsed / 1e6
}

fn memory_and_seek() {
    let before = resident_mib();
    let mut session = Session::new(scenario(), 7);
    while session.frontier().steps < 1_000_000 {
        let target = Instant(session.clock().0 + 1_000_000);
        session.advance_to(target, u64::MAX);
    }
    let records = f64::from(session.next_record().0 - session.memory_begins().0);
    let each = size_of::<Record>();
    println!("a record: {each} bytes; {records:.0} kept of {}", session.next_record().0);
    println!("a run of a million events: {:.0} MiB", resident_mib() - before);
    let last = session.frontier().steps;
    let mut elapsed: Vec<Duration> = (0..200)
        .map(|k| {
            let start = Wall::now();
            session.seek(Seek::Steps(mix(k) % last));
            start.elapsed()
        })
        .collect();
    elapsed.sort();
    println!("seek anywhere in it: median {:?}, worst {:?}", elapsed[100], elapsed[199]);
}

/// Returns the resident memory of the process in MiB, or NaN if the OS does not report it.
fn resident_mib() -> f64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kib = line.and_then(|line| line.trim().trim_end_matches(" kB").parse::<f64>().ok());
    kib.unwrap_or(f64::NAN) / 1_024.0
}

/// Generates a history of about `operations` operations on ten keys.
fn history(operations: usize) -> Vec<Record> {
    let mut records = Vec::new();
    let mut returned = 0;
    let mut trial = Trial::new(&scenario(), 3, TraceLevel::Milestones);
    trial.run(Instant(u64::MAX), |record, _| {
        if matches!(record.what, faultlab_sim::EventKind::Client(_)) {
            records.push(record.clone());
            returned += 1;
        }
        if returned > operations * 2 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    });
    records
}

#[divan::bench]
fn heap() -> u64 {
    bare_loop()
}

#[divan::bench]
fn raft_without_records() -> u64 {
    world(TraceLevel::Nothing)
}

#[divan::bench]
fn raft_with_records() -> u64 {
    world(TraceLevel::Everything)
}

#[divan::bench]
fn linearizable_5000_operations_10_keys(bencher: divan::Bencher) {
    let operations = History::whole(&history(5_000));
    bencher.bench(|| {
        faultlab_protocols::oracles::failures::linearizable::check(black_box(&operations))
    });
}

fn main() {
    ratios();
    thousand_nodes();
    memory_and_seek();
    divan::main();
}
