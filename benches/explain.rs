//! Benchmarks the root-cause explanation of a run, relative to the time taken to simulate that run.
//!
//! `cargo bench --bench explain` times the explanation of the worst failure and the search for
//! fixes. It uses some built-in scenarios, and runs with 3 and 30 outages.

use std::fmt::Write;
use std::time::{Duration, Instant as Wall};

use faultlab_analysis::causes::{CauseAnalysis, Remedies, episodes};
use faultlab_lab::scenario::builtin;
use faultlab_lab::{Session, read_scenario};
use faultlab_protocols::oracles::Severity;
use faultlab_sim::Instant;

fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let start = Wall::now();
    (work(), start.elapsed())
}

fn measure(name: &str, text: &str) {
    let scenario = read_scenario(name, text).expect("the scenario is valid");
    let end = Instant(scenario.until.0);
    let mut session = Session::new(scenario, 1);
    let (_, run) = timed(|| session.advance_to(end, u64::MAX));
    let (_, cause) = timed(|| {
        let last =
            episodes(&session).into_iter().rfind(|it| it.finding.grade != Severity::Deviation);
        last.map(|it| CauseAnalysis::of_episode(&session, &it.finding, &it.also).finish())
    });
    let ((), fixes) = timed(|| {
        let mut remedies = Remedies::new(&session);
        while !remedies.work(u64::MAX).is_complete() {}
    });
    let cell =
        |time: Duration| format!("{:>6} ms {:>5.0}x", time.as_millis(), time.div_duration_f64(run));
    println!("{name:<30} {:>6} ms {} {}", run.as_millis(), cell(cause), cell(fixes));
}

/// Returns the text of a three-minute Raft scenario in which the leader crashes `count` times.
fn outages(count: u32) -> String {
    let mut faults = String::new();
    for index in 0..count {
        let (at, crash) = (2 + index * 180 / count, r#"CrashRecovery(node: Leader, down: "1s")"#);
        let _ = write!(faults, r#"(id: "f{index}", at: "{at}s", fault: {crash}),"#);
    }
    format!(
        r#"Scenario(title: "t", protocol: Raft(), nodes: 5, until: "182s", faults: [{faults}])"#
    )
}

fn main() {
    println!("{:<30} {:>9} {:>16} {:>16}", "scenario", "run", "cause", "fixes");
    for name in ["leader-crash", "pbft-v1-two-liars", "two-phase-commit-v1-blocked", "mesh-retries"]
    {
        measure(name, builtin::find(name).expect("it is built in"));
    }
    for count in [3, 30] {
        measure(&format!("{count} outages"), &outages(count));
    }
}
