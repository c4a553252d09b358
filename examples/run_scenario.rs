//! Runs a scenario file without a terminal and explains its first failure.
//!
//! `cargo run --example run_scenario [FILE.ron]`

use std::error::Error;

use faultlab::prelude::*;

const DEFAULT: &str = r#"Scenario(
    title: "The Raft leader crashes",
    protocol: Raft(),
    nodes: 3,
    faults: [(id: "crash", at: "2s", fault: CrashStop(node: Leader))],
    until: "5s",
)"#;

fn main() -> Result<(), Box<dyn Error>> {
    let scenario = match std::env::args().nth(1) {
        Some(path) => read_scenario(&path, &std::fs::read_to_string(&path)?)?,
        None => read_scenario("default", DEFAULT)?,
    };
    println!("{}", scenario.title);
    let end = Instant::ZERO + scenario.until;
    let mut session = Session::new(scenario, 1);
    session.advance_to(end, u64::MAX);

    for verdict in session.verdicts() {
        println!("  {:<9} {}", verdict.state.word(), verdict.property);
    }
    let mut findings = session.signals().filter_map(Signal::raised);
    if let Some(finding) = findings.find(|finding| finding.grade != Severity::Deviation) {
        let chain = CauseAnalysis::new(&session, finding).finish();
        println!("\n{}", chain.tell(&session).join("\n"));
    }
    Ok(())
}
