//! Measures how long participants hold their locks when the coordinator crashes, in 2PC and 3PC.
//!
//! Transactions run continuously over a lossy network, and the coordinator crashes at a random time
//! and later restarts. A participant that voted YES holds its lock until it learns the outcome.
//! That normally takes about one round trip, but lasts for the whole outage if the coordinator
//! crashes in between (Bernstein, Hadzilacos and Goodman 1987, chapter 7). With cooperative
//! termination, a transaction stays blocked only if *every* participant is in doubt: one that knows
//! the outcome, or has not voted, can resolve it. Three-phase commit does not block in this setup.
//!
//! A participant is *in doubt* from its YES vote until it learns the outcome, which is exactly
//! while it holds its lock. With *cooperative termination*, it asks the other participants as well
//! as the coordinator.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use faultlab_lab::Trial;
use faultlab_lab::scenario::{LatencySpec, NetworkSpec, PlannedFault, Scenario};
use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::three_phase_commit::ThreePhaseCommitSpec;
use faultlab_protocols::protocols::two_phase_commit::TwoPhaseCommitSpec;
use faultlab_protocols::workloads::WorkloadSpec;
use faultlab_protocols::workloads::register::RegisterSpec;
use faultlab_sim::rng::{Identity, KeyedRng, Purpose};
use faultlab_sim::{
    Address, CallId, CrashDurability, EventKind, Instant, ProcessState, ProtocolEvent, Rate,
    Record, Span, SpanRange, TraceLevel,
};

use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::statistics::Sample;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment commit-blocking`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
    name: "commit-blocking",
    title: "how long participants block when the coordinator crashes, in 2PC and 3PC",
    parameters: PARAMETERS,
    trials: 200,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "participants",
        about: "number of participants, excluding the coordinator",
        default: "3",
        kind: Kind::Whole(1, 20),
    },
    Parameter {
        name: "outage_ms",
        about: "how long the coordinator is down",
        default: "1500",
        kind: Kind::Whole(1_000, 10_000),
    },
    Parameter {
        name: "loss",
        about: "fraction of messages lost",
        default: "0.05",
        kind: Kind::Number(0.0, 0.5),
    },
];

/// The earliest crash time of the coordinator.
const CRASH_EARLIEST: Span = Span::millis(700);
/// The maximum random delay that is added to the crash time.
const CRASH_DELAY_MAX: Span = Span::millis(300);
/// How long a run continues after the coordinator restarts.
const RUN_AFTER_RESTART: Span = Span::millis(700);

/// The period for which a participant held a lock.
#[derive(Clone, Copy, Debug)]
struct LockPeriod {
    from: Instant,
    until: Option<Instant>,
}

impl LockPeriod {
    fn contains(self, at: Instant) -> bool {
        self.from <= at && self.until.is_none_or(|until| until > at)
    }
}

/// The numbers of a transaction's participants that were in doubt when the coordinator crashed, and
/// when it restarted.
#[derive(Default)]
struct InDoubt {
    at_crash: usize,
    at_restart: usize,
}

/// Counts of blocked transactions and lock hold times in one run.
#[derive(Clone, Debug, Default)]
struct Tally {
    /// Number of transactions in which a participant was in doubt (had voted YES but did not know
    /// the outcome) when the coordinator crashed or restarted.
    in_doubt: u64,
    /// Transactions with a participant still in doubt when the coordinator restarted.
    blocked: u64,
    /// Transactions with every participant still in doubt when the coordinator restarted.
    all_in_doubt: u64,
    /// Hold times of the locks that were released before the crash.
    normal_hold_times: Vec<Span>,
    /// For locks still held when the coordinator restarted, the time from the restart to their
    /// release.
    release_delays: Vec<Span>,
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let participants = settings.whole("participants") as u16;
    let outage = Span::millis(settings.whole("outage_ms"));
    let loss = Rate::from_share(settings.float("loss"))?;
    let mut rows = Vec::new();
    for (name, protocol) in protocols() {
        let scenario = scenario(protocol, participants + 1, outage, loss);
        let tallies = trials.run(|seed| run(&scenario, seed, participants));
        rows.push(row(name, &tallies));
    }
    Ok(Measured { rows, published: None })
}

fn protocols() -> [(&'static str, ProtocolSpec); 3] {
    let two_phase = |cooperative| {
        ProtocolSpec::TwoPhaseCommit(TwoPhaseCommitSpec {
            cooperative,
            ..TwoPhaseCommitSpec::default()
        })
    };
    let three_phase = ProtocolSpec::ThreePhaseCommit(ThreePhaseCommitSpec::default());
    [
        ("two-phase", two_phase(false)),
        ("two-phase, cooperative", two_phase(true)),
        ("three-phase", three_phase),
    ]
}

fn scenario(protocol: ProtocolSpec, nodes: u16, outage: Span, loss: Rate) -> Scenario {
    let workload = RegisterSpec {
        clients: 3,
        rate_per_second: 60,
        // Enough keys that transactions practically never conflict.
        keys: 100_000,
        reads_percent: 0,
        ..RegisterSpec::default()
    };
    let latency = LatencySpec::Uniform(SpanRange::millis(5, 10));
    let crash = FaultSpec::CrashRecovery {
        node: Target::Leader,
        disk: CrashDurability::Durable,
        down: outage,
    };
    Scenario {
        workload: WorkloadSpec::Register(workload),
        network: NetworkSpec { latency, loss, ..NetworkSpec::default() },
        faults: vec![PlannedFault {
            id: "stop".to_owned(),
            at: CRASH_EARLIEST,
            until: None,
            fault: crash,
        }],
        until: CRASH_EARLIEST + CRASH_DELAY_MAX + outage + RUN_AFTER_RESTART,
        ..Scenario::plain("the coordinator stops", protocol, nodes)
    }
}

/// Runs one trial. The seed also shifts the time of the crash.
fn run(scenario: &Scenario, seed: u64, participants: u16) -> Tally {
    let mut scenario = scenario.clone();
    let delay =
        KeyedRng::new(seed).span(Identity(seed), Purpose::Own, &(Span::ZERO..=CRASH_DELAY_MAX));
    scenario.faults[0].at = CRASH_EARLIEST + delay;
    let mut observer = LockObserver::default();
    let mut trial = Trial::new(&scenario, seed, TraceLevel::Milestones);
    trial.run(Instant(scenario.until.0), |record, _| {
        observer.observe(record);
        ControlFlow::Continue(())
    });
    observer.tally(usize::from(participants))
}

/// Records lock hold periods and the coordinator's crash and restart times.
#[derive(Debug, Default)]
struct LockObserver {
    /// The lock of each transaction on each participant.
    locks: BTreeMap<(CallId, Address), LockPeriod>,
    crashed_at: Option<Instant>,
    restarted_at: Option<Instant>,
}

impl LockObserver {
    fn observe(&mut self, record: &Record) {
        let Some(node) = record.who else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::TransactionVoted { transaction, yes: true }) => {
                let lock = LockPeriod { from: record.at, until: None };
                self.locks.entry((transaction, node)).or_insert(lock);
            }
            EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, .. }) => {
                if let Some(lock) = self.locks.get_mut(&(transaction, node)) {
                    lock.until.get_or_insert(record.at);
                }
            }
            // Only the coordinator crashes, so there is no need to check the node.
            EventKind::StateChanged(ProcessState::Down) => self.crashed_at = Some(record.at),
            EventKind::StateChanged(ProcessState::Up) => self.restarted_at = Some(record.at),
            _ => {}
        }
    }

    fn tally(&self, participants: usize) -> Tally {
        let mut tally = Tally::default();
        let (Some(crashed_at), Some(restarted_at)) = (self.crashed_at, self.restarted_at) else {
            return tally;
        };

        let mut transactions: BTreeMap<CallId, InDoubt> = BTreeMap::new();
        for ((transaction, _), lock) in &self.locks {
            let in_doubt = transactions.entry(*transaction).or_default();
            if lock.contains(crashed_at) {
                in_doubt.at_crash += 1;
            }
            if lock.contains(restarted_at) {
                in_doubt.at_restart += 1;
            }

            let Some(released_at) = lock.until else { continue };
            if released_at <= crashed_at {
                tally.normal_hold_times.push(released_at.since(lock.from));
            } else if lock.contains(restarted_at) {
                tally.release_delays.push(released_at.since(restarted_at));
            }
        }

        for InDoubt { at_crash, at_restart } in transactions.into_values() {
            if at_crash > 0 || at_restart > 0 {
                tally.in_doubt += 1;
            }
            if at_restart > 0 {
                tally.blocked += 1;
            }
            if at_restart == participants {
                tally.all_in_doubt += 1;
            }
        }
        tally
    }
}

fn row(name: &str, tallies: &[Tally]) -> Row {
    let sum = |field: fn(&Tally) -> u64| tallies.iter().map(field).sum::<u64>();
    let sample = |field: fn(&Tally) -> &Vec<Span>| {
        Sample::new(tallies.iter().flat_map(field).map(|span| Some(*span)))
    };
    let hold_times = sample(|tally| &tally.normal_hold_times);
    let release_delays = sample(|tally| &tally.release_delays);
    Row(vec![
        ("protocol", Cell::Text(name.to_owned())),
        // The text output shows the columns `struck` and `helpless` as `in_doubt` and
        // `all_in_doubt`.
        ("struck", Cell::Whole(sum(|tally| tally.in_doubt))),
        ("blocked", Cell::Whole(sum(|tally| tally.blocked))),
        ("helpless", Cell::Whole(sum(|tally| tally.all_in_doubt))),
        ("hold_min_ms", Cell::millis(hold_times.min())),
        ("hold_median_ms", Cell::millis(hold_times.percentile(50))),
        ("freed_median_ms", Cell::millis(release_delays.percentile(50))),
        ("freed_max_ms", Cell::millis(release_delays.max())),
    ])
}
