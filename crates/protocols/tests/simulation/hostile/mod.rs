//! The hostile sweep: every protocol under random faults that it claims to tolerate.
//!
//! A seed draws a cluster with its settings (`clusters`), and a schedule of a few kinds of fault
//! (`schedule`). The run must keep every safety property that the protocol lists, and the nodes'
//! internal invariants. In the liveness phase that follows, only enough nodes heal, and new
//! requests must succeed (`judge`). A failure is printed as a shrunk scenario file. Service graphs
//! have their own cases and judge (`graphs`).
//!
//! `FAULTLAB_SEEDS`, such as `17` or `5001..=9000`, replaces the usual seeds.

mod beyond_limits;
mod case;
mod circuits;
mod cluster;
mod dice;
mod environment;
mod faults;
mod graphs;
mod judge;
mod regressions;
mod requests;
mod schedule;
mod shrink;
mod strength;
mod takeover;

mod clusters {
    pub mod chains;
    pub mod clients;
    pub mod commit;
    pub mod consensus;
    pub mod default_bounds;
    pub mod epidemic;
    pub mod pbft;
    pub mod quorum_store;
    pub mod returning_members;
}

use std::collections::BTreeMap;
use std::fmt::Write;

use case::Case;
use faultlab_support::share;
use judge::{Claim, Failure};
use shrink::Shrinkable;

/// Number of runs of each protocol.
const RUNS: u64 = 5_000;
/// A sweep stops after this many failures.
const FAILURES_MAX: usize = 20;

/// Parses a list such as `1..=20, 51`.
fn parse_seeds(text: &str) -> Vec<u64> {
    let number = |word: &str| {
        let parsed = word.trim().parse::<u64>();
        parsed.unwrap_or_else(|_| panic!("found `{text}`; expected seeds such as 1..=20, 51"))
    };
    let mut seeds = Vec::new();
    for part in text.split(',') {
        let (first, last) = part.split_once("..=").unwrap_or((part, part));
        seeds.extend(number(first)..=number(last));
    }
    seeds
}

/// Returns the seeds in `FAULTLAB_SEEDS`, or else the selected share of the first `runs`.
fn sweep_seeds(runs: u64) -> Vec<u64> {
    match std::env::var("FAULTLAB_SEEDS") {
        Ok(text) => parse_seeds(&text),
        Err(_) => share(1..=runs).collect(),
    }
}

fn sweep<C: Shrinkable>(draw: impl Fn(u64) -> C) {
    let mut failures: BTreeMap<Claim, Vec<(C, Failure)>> = BTreeMap::new();
    let (mut runs, mut failed) = (0, 0);
    for seed in sweep_seeds(RUNS) {
        let case = draw(seed);
        runs += 1;
        if let Some(failure) = judge_and_name_panic(&case) {
            // Shrinking can take minutes, so name the failure at once.
            println!("seed {seed} breaks {:?}: {}", failure.claim, failure.detail);
            failures.entry(failure.claim).or_default().push((case, failure));
            failed += 1;
        }
        if failed == FAILURES_MAX {
            break;
        }
    }
    let mut text = String::new();
    for same_claim in failures.values() {
        text += &report(same_claim);
    }
    assert!(failed == 0, "{failed} of {runs} hostile runs fail\n{text}");
    println!("{runs} hostile runs pass");
}

/// Judges a case. If the simulator panics, this prints the scenario first.
fn judge_and_name_panic(case: &impl Shrinkable) -> Option<Failure> {
    std::panic::catch_unwind(|| case.judge()).unwrap_or_else(|panic| {
        eprintln!("This run panics:\n{}", case.file(None));
        std::panic::resume_unwind(panic)
    })
}

/// Lists the seeds that break one claim, and prints the first as a shrunk scenario file.
fn report<C: Shrinkable>(failures: &[(C, Failure)]) -> String {
    let seeds: Vec<u64> = failures.iter().map(|(case, _)| case.seed()).collect();
    let (case, failure) = failures[0].clone();
    let (case, Failure { claim, detail }) = shrink::shrink(case, failure);
    let mut text = format!("\n// {claim:?} fails with seeds {seeds:?}.\n");
    writeln!(text, "// `faultlab run FILE --seed {}` repeats this run: {detail}", case.seed())
        .expect("a string can grow");
    text + &case.file(claim.property())
}

macro_rules! sweeps {
    ($($family:ident :: $protocol:ident),* $(,)?) => {$(
        #[test]
        #[ignore = "slow"]
        fn $protocol() {
            sweep(|seed| Case::draw(clusters::$family::$protocol, seed));
        }
    )*};
}

sweeps![
    consensus::raft,
    consensus::paxos,
    consensus::multi_paxos,
    quorum_store::quorum_store,
    commit::primary_backup,
    commit::two_phase_commit,
    commit::three_phase_commit,
    pbft::pbft,
    pbft::generals,
    chains::tendermint,
    chains::hotstuff,
    epidemic::gossip,
    epidemic::swim,
    epidemic::phi_accrual,
    clients::client_mechanisms,
    default_bounds::default_bounds,
    returning_members::returning_members,
];

#[test]
#[ignore = "slow"]
fn service_graphs() {
    sweep(graphs::GraphCase::draw);
}
