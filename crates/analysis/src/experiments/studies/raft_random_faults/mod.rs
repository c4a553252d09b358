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

mod membership_changes;

use std::ops::ControlFlow;

use faultlab_lab::replay::Replay;
use faultlab_lab::scenario::{NetworkSpec, Scenario};
use faultlab_lab::{Session, Trial};
use faultlab_protocols::faults::random_schedule::FaultMix;
use faultlab_protocols::oracles::{Severity, Signal};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::raft::RaftSpec;
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_protocols::workloads::register::RegisterSpec;
use faultlab_sim::rng::mix;
use faultlab_sim::{ClientReport, EventKind, Instant, Op, Rate, Span, TraceLevel};
use membership_changes::ChangeOptions;

use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::scenarios::random_faults;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment raft-storm`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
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

/// The earliest time at which a fault starts.
const FAULTS_START: Span = Span::millis(500);
/// Fault-free time at the end of a run, in which the cluster must commit again and respond to
/// clients.
const RECOVERY_TIME: Span = Span::secs(4);

/// The violation counts of one trial, and whether the cluster recovered.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Outcome {
    seed: u64,
    /// The number of violations of Raft's own safety invariants. The next two fields count failures
    /// that clients can see.
    violations: u64,
    not_linearizable: u64,
    not_durable: u64,
    /// Whether a client received the response to a write after all faults were healed.
    recovered: bool,
    /// The number of log entries that were committed.
    decided: u64,
    events: u64,
}

impl Outcome {
    fn count_violations(&mut self, signals: &[Signal]) {
        for finding in signals.iter().filter_map(Signal::raised) {
            if finding.grade == Severity::Breach {
                self.violations += 1;
            }
            match finding.property {
                "linearizable" => self.not_linearizable += 1,
                "durable" => self.not_durable += 1,
                _ => {}
            }
        }
    }

    fn is_bad(&self) -> bool {
        self.violations + self.not_linearizable + self.not_durable > 0 || !self.recovered
    }
}

#[expect(clippy::unnecessary_wraps, reason = "`Experiment::measure` has this signature")]
fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let outcomes = trials.run(|seed| run_trial(seed, settings));
    let count = |is_counted: fn(&Outcome) -> bool| {
        Cell::Whole(outcomes.iter().filter(|outcome| is_counted(outcome)).count() as u64)
    };
    let bad_seed = outcomes.iter().find(|outcome| outcome.is_bad()).map(|outcome| outcome.seed);
    let bad_token = bad_seed.map(|seed| token(seed, settings));
    let row = Row(vec![
        ("trials", Cell::Whole(trials.count)),
        ("breached", count(|outcome| outcome.violations > 0)),
        ("not_linearizable", count(|outcome| outcome.not_linearizable > 0)),
        ("not_durable", count(|outcome| outcome.not_durable > 0)),
        ("stalled_after", count(|outcome| !outcome.recovered)),
        ("first_bad_seed", bad_seed.map_or(Cell::Unknown, |seed| Cell::Text(seed.to_string()))),
        ("first_bad_token", bad_token.map_or(Cell::Unknown, Cell::Text)),
        ("decided", Cell::Whole(outcomes.iter().map(|outcome| outcome.decided).sum())),
        ("events", Cell::Whole(outcomes.iter().map(|outcome| outcome.events).sum())),
    ]);
    Ok(Measured { rows: vec![row], published: None })
}

fn run_trial(seed: u64, settings: &Settings) -> Outcome {
    let scenario = build_scenario(seed, settings);
    let mut outcome = Outcome { seed, ..Outcome::default() };
    let mut trial = Trial::new(&scenario, seed, TraceLevel::Milestones);

    // Run the period with faults, and then the recovery period, in which a write must succeed.
    let faults_end = Instant(scenario.until.0 - RECOVERY_TIME.0);
    trial.run(faults_end, |_, signals| {
        outcome.count_violations(signals);
        ControlFlow::Continue(())
    });

    trial.run(Instant(scenario.until.0), |record, signals| {
        outcome.count_violations(signals);
        // A commit would prove too little: every new leader commits a no-op.
        if let EventKind::Client(ClientReport::Returned { op: Op::Write { .. }, .. }) = record.what
        {
            outcome.recovered = true;
        }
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
    let fault_count = settings.whole("strikes") as u32;
    let duration = Span::secs(settings.whole("seconds"));
    let amnesia = settings.whole("amnesia") == 1;
    let base = scenario(seed, fault_count, duration, amnesia);

    // The `members` parameter describes these numbers.
    let options = match settings.whole("members") {
        0 => return base,
        1 => ChangeOptions { joint: false, commit_first: true },
        2 => ChangeOptions { joint: true, commit_first: true },
        _ => ChangeOptions { joint: false, commit_first: false },
    };
    membership_changes::changing(base, seed, options)
}

/// Builds the scenario of one trial. The seed determines the cluster size, network, switches and
/// faults.
pub(crate) fn scenario(seed: u64, fault_count: u32, duration: Span, amnesia: bool) -> Scenario {
    // Hash the seed with a salt, and take the settings from the bits of the result.
    let random_bits = mix(seed ^ 0x5EED);
    let nodes = 3 + (random_bits % 5) as u16;
    let is_set = |bit: u32| (random_bits >> bit) & 1 == 1;
    let spec = RaftSpec { pre_vote: is_set(10), check_quorum: is_set(11), ..RaftSpec::default() };
    // Two bits choose a rate of 0, 5, 10 or 15%.
    let rate = |first_bit: u32| Rate::ppm(((random_bits >> first_bit) & 3) as u32 * 50_000);
    let network = NetworkSpec {
        loss: rate(12),
        duplicate: rate(14),
        reorder: rate(16),
        ..NetworkSpec::default()
    };

    let faults_end = FAULTS_START + duration;
    let fault_mix = FaultMix {
        nodes,
        has_leader: true,
        fault_count,
        from: FAULTS_START,
        until: faults_end,
        only: None,
        byzantine_nodes: Vec::new(),
        amnesia,
    };
    let clients = RegisterSpec { keys: 3, clients: 3, rate_per_second: 60, ..Default::default() };
    Scenario {
        network,
        workload: WorkloadSpec::Register(clients),
        faults: random_faults(seed, &fault_mix),
        until: faults_end + RECOVERY_TIME,
        ..Scenario::plain("a storm", ProtocolSpec::Raft(spec), nodes)
    }
}
