//! Tests Raft under random, overlapping non-Byzantine faults, including more than it can stay
//! available under.
//!
//! Raft is safe under message loss, delay, duplication and reordering, and under pauses, slowdowns,
//! partitions and crashes, as long as disks retain synced data (Ongaro and Ousterhout 2014, §5.4,
//! figure 3). The columns for invariant violations and incorrect histories must therefore be zero
//! for every seed. With `amnesia`, disks may be wiped, which Raft does not tolerate. The seed
//! determines the cluster size (three to seven), the network's loss rate, and whether `PreVote` and
//! `CheckQuorum` are enabled. With `members`, membership changes are requested repeatedly while
//! faults are active.

pub mod membership_changes;

use std::ops::ControlFlow;

use membership_changes::ChangeOptions;

#[doc(hidden)]
pub use crate::compat::modules::experiments_studies_raft_random_faults::*;
use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};
use crate::faults::random_schedule::{FaultMix, storm};
use crate::lab::replay::Replay;
use crate::lab::scenario::{NetworkSpec, PlannedFault, Scenario};
use crate::lab::{Session, Trial};
use crate::oracles::Severity;
use crate::protocols::ProtocolSpec;
use crate::protocols::raft::RaftSpec;
use crate::sim::rng::mix;
use crate::sim::{ClientReport, EventKind, Instant, Op, Rate, Span, TraceLevel};
use crate::workloads::WorkloadSpec;
use crate::workloads::register::RegisterSpec;

/// The definition of `faultlab experiment raft-storm`.
pub const EXPERIMENT: Experiment = Experiment {
    name: "raft-storm",
    title: "whether Raft stays safe under random non-Byzantine faults, and recovers afterwards",
    parameters: PARAMETERS,
    trials: 1_000,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "strikes",
        about: "number of faults per trial",
        default: "6",
        kind: Kind::Whole(0, 50),
    },
    Parameter {
        name: "seconds",
        about: "simulated seconds until all faults are healed",
        default: "6",
        kind: Kind::Whole(2, 600),
    },
    Parameter {
        name: "amnesia",
        about: "1 lets crashes wipe disks, which Raft does not tolerate",
        default: "0",
        kind: Kind::Whole(0, 1),
    },
    Parameter {
        name: "members",
        about: "membership changes: 0 none, 1 one server at a time, 2 joint consensus, 3 before \
            the leader has committed in its term (unsafe)",
        default: "0",
        kind: Kind::Whole(0, 3),
    },
];

/// Fault-free time at the end of a run, in which the cluster must commit again and respond to
/// clients.
const RECOVERY_TIME: Span = Span::secs(4);

/// The violation counts of one trial, and whether the cluster recovered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Outcome {
    seed: u64,
    violations: u64,
    not_linearizable: u64,
    not_durable: u64,
    /// Whether a client received the response to a write after all faults were healed.
    recovered: bool,
    decided: u64,
    events: u64,
}

#[expect(clippy::unnecessary_wraps, reason = "the catalogue lets a measurement refuse")]
fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let outcomes = trials.run(|seed| run_trial(seed, settings));
    let count = |bad: fn(&Outcome) -> bool| outcomes.iter().filter(|o| bad(o)).count() as u64;
    let first_bad = outcomes.iter().find(|o| has_violation(o) || !o.recovered);
    let row = Row(vec![
        ("trials", Cell::Whole(trials.count)),
        ("breached", Cell::Whole(count(|o| o.violations > 0))),
        ("not_linearizable", Cell::Whole(count(|o| o.not_linearizable > 0))),
        ("not_durable", Cell::Whole(count(|o| o.not_durable > 0))),
        ("stalled_after", Cell::Whole(count(|o| !o.recovered))),
        ("first_bad_seed", first_bad.map_or(Cell::Unknown, |o| Cell::Text(o.seed.to_string()))),
        (
            "first_bad_token",
            first_bad.map_or(Cell::Unknown, |o| Cell::Text(token(o.seed, settings))),
        ),
        ("decided", Cell::Whole(outcomes.iter().map(|o| o.decided).sum())),
        ("events", Cell::Whole(outcomes.iter().map(|o| o.events).sum())),
    ]);
    Ok(Measured { rows: vec![row], published: None })
}

fn has_violation(outcome: &Outcome) -> bool {
    outcome.violations + outcome.not_linearizable + outcome.not_durable > 0
}

fn run_trial(seed: u64, settings: &Settings) -> Outcome {
    let scenario = build_scenario(seed, settings);
    let mut outcome = Outcome { seed, ..Outcome::default() };
    let mut trial = Trial::new(&scenario, seed, TraceLevel::Milestones);
    let mut count = |signals: &[crate::oracles::Signal]| {
        for signal in signals {
            let crate::oracles::Signal::Raised(finding) = signal else { continue };
            outcome.violations += u64::from(finding.grade == Severity::Breach);
            outcome.not_linearizable += u64::from(finding.property == "linearizable");
            outcome.not_durable += u64::from(finding.property == "durable");
        }
    };
    let storm_ends = Instant(scenario.until.0 - RECOVERY_TIME.0);
    trial.run(storm_ends, |_, signals| {
        count(signals);
        ControlFlow::Continue(())
    });
    trial.run(Instant(scenario.until.0), |record, signals| {
        count(signals);
        // A commit would prove too little: every new leader commits a no-op.
        outcome.recovered |= matches!(
            record.what,
            EventKind::Client(ClientReport::Returned { op: Op::Write { .. }, .. })
        );
        ControlFlow::Continue(())
    });
    outcome.decided = trial.oracles().truth().logs().len();
    outcome.events = trial.world().events();
    outcome
}

/// Returns a replay token for the end of a trial.
fn token(seed: u64, settings: &Settings) -> String {
    let scenario = build_scenario(seed, settings);
    let until = Instant(scenario.until.0);
    let mut session = Session::new(scenario, seed);
    session.advance_to(until, u64::MAX);
    Replay::of(&session).to_token()
}

fn build_scenario(seed: u64, settings: &Settings) -> Scenario {
    let storm = scenario(
        seed,
        settings.whole("strikes") as u32,
        Span::secs(settings.whole("seconds")),
        settings.whole("amnesia") == 1,
    );
    match settings.whole("members") {
        0 => storm,
        how => membership_changes::changing(
            storm,
            seed,
            ChangeOptions { joint: how == 2, commit_first: how != 3 },
        ),
    }
}

/// Builds the scenario of one trial. The seed determines the cluster size, network, switches and
/// faults.
pub fn scenario(seed: u64, strikes: u32, lasts: Span, amnesia: bool) -> Scenario {
    let random_bits = mix(seed ^ 0x5EED);
    let nodes = 3 + (random_bits % 5) as u16;
    let until = Span::millis(500) + lasts;
    let from = Span::millis(500);
    let byzantine_nodes = Vec::new();
    let fault_mix = FaultMix {
        nodes,
        led: true,
        strikes,
        from,
        until,
        only: None,
        liars: byzantine_nodes,
        amnesia,
    };
    let strikes = storm(seed, &fault_mix).into_iter().zip(1..);
    let faults = strikes.map(|(strike, k)| PlannedFault {
        id: format!("strike-{k}"),
        at: strike.at,
        until: Some(strike.until),
        fault: strike.fault,
    });
    let share = |shift: u32| Rate::ppm((random_bits >> shift & 3) as u32 * 50_000);
    let spec = RaftSpec {
        pre_vote: random_bits >> 10 & 1 == 1,
        check_quorum: random_bits >> 11 & 1 == 1,
        ..RaftSpec::default()
    };
    let clients = RegisterSpec { keys: 3, clients: 3, rate_per_second: 60, ..Default::default() };
    Scenario {
        network: NetworkSpec {
            loss: share(12),
            duplicate: share(14),
            reorder: share(16),
            ..NetworkSpec::default()
        },
        workload: WorkloadSpec::Register(clients),
        faults: faults.collect(),
        until: until + RECOVERY_TIME,
        ..Scenario::plain("a storm", ProtocolSpec::Raft(spec), nodes)
    }
}
