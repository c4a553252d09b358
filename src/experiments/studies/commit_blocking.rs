//! Measures how long participants hold their locks when the coordinator crashes, in 2PC and 3PC.
//!
//! Transactions run continuously over a lossy network, and the coordinator crashes at a random time
//! and later restarts. A participant that voted YES holds its lock until it learns the outcome.
//! That normally takes about one round trip, but lasts for the whole outage if the coordinator
//! crashes in between (Bernstein, Hadzilacos and Goodman 1987, chapter 7). With cooperative
//! termination, a transaction stays blocked only if *every* participant is in doubt: one that knows
//! the outcome, or has not voted, can resolve it. Three-phase commit does not block in this setup.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::statistics::Sample;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};
use crate::faults::{FaultSpec, Target};
use crate::lab::Trial;
use crate::lab::scenario::{LatencySpec, NetworkSpec, PlannedFault, Scenario};
use crate::protocols::ProtocolSpec;
use crate::protocols::three_phase_commit::ThreePhaseCommitSpec;
use crate::protocols::two_phase_commit::TwoPhaseCommitSpec;
use crate::sim::rng::{Identity, KeyedRng, Purpose};
use crate::sim::{
    Address, CallId, CrashDurability, EventKind, Instant, ProcessState, ProtocolEvent, Rate,
    Record, Span, SpanRange, TraceLevel,
};
use crate::workloads::WorkloadSpec;
use crate::workloads::register::RegisterSpec;

/// The definition of `faultlab experiment commit-blocking`.
pub const EXPERIMENT: Experiment = Experiment {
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

/// The earliest crash time of the coordinator, and the maximum random delay added to it.
const CRASH_WINDOW: (Span, Span) = (Span::millis(700), Span::millis(300));
/// How long a run continues after the coordinator restarts.
const RUN_AFTER_RESTART: Span = Span::millis(700);

/// The period for which a participant held a lock.
#[derive(Clone, Copy, Debug)]
struct LockPeriod {
    from: Instant,
    until: Option<Instant>,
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
    let loss = Rate::from_share(settings.number("loss").unwrap_or(0.0))?;
    let mut rows = Vec::new();
    for (name, protocol) in protocols() {
        let scenario = scenario(protocol, participants + 1, outage, loss);
        let tallies = trials.run(|seed| run(&scenario, seed, participants));
        rows.push(row(name, &tallies));
    }
    Ok(Measured { rows, published: None })
}

fn protocols() -> [(&'static str, ProtocolSpec); 3] {
    let two = |cooperative| {
        ProtocolSpec::TwoPhaseCommit(TwoPhaseCommitSpec {
            cooperative,
            ..TwoPhaseCommitSpec::default()
        })
    };
    let three = ProtocolSpec::ThreePhaseCommit(ThreePhaseCommitSpec::default());
    [("two-phase", two(false)), ("two-phase, cooperative", two(true)), ("three-phase", three)]
}

fn scenario(protocol: ProtocolSpec, nodes: u16, outage: Span, loss: Rate) -> Scenario {
    let calls = RegisterSpec {
        clients: 3,
        rate_per_second: 60,
        // Enough keys that transactions practically never conflict.
        keys: 100_000,
        reads_percent: 0,
        ..RegisterSpec::default()
    };
    let latency = LatencySpec::Uniform(SpanRange::millis(5, 10));
    let stop = FaultSpec::CrashRecovery {
        node: Target::Leader,
        disk: CrashDurability::Durable,
        down: outage,
    };
    Scenario {
        workload: WorkloadSpec::Register(calls),
        network: NetworkSpec { latency, loss, ..NetworkSpec::default() },
        faults: vec![PlannedFault {
            id: "stop".to_owned(),
            at: CRASH_WINDOW.0,
            until: None,
            fault: stop,
        }],
        until: CRASH_WINDOW.0 + CRASH_WINDOW.1 + outage + RUN_AFTER_RESTART,
        ..Scenario::plain("the coordinator stops", protocol, nodes)
    }
}

fn run(scenario: &Scenario, seed: u64, participants: u16) -> Tally {
    let mut scenario = scenario.clone();
    let later =
        KeyedRng::new(seed).span(Identity(seed), Purpose::Own, &(Span::ZERO..=CRASH_WINDOW.1));
    scenario.faults[0].at = CRASH_WINDOW.0 + later;
    let mut watch = LockObserver::default();
    let mut trial = Trial::new(&scenario, seed, TraceLevel::Milestones);
    trial.run(Instant(scenario.until.0), |record, _| {
        watch.observe(record);
        ControlFlow::Continue(())
    });
    watch.tally(usize::from(participants))
}

/// Records lock hold periods and the coordinator's crash and restart times.
#[derive(Debug, Default)]
struct LockObserver {
    holds: BTreeMap<(CallId, Address), LockPeriod>,
    crashed_at: Option<Instant>,
    restarted_at: Option<Instant>,
}

impl LockObserver {
    fn observe(&mut self, record: &Record) {
        let Some(who) = record.who else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::TransactionVoted { transaction, yes: true }) => {
                let hold = LockPeriod { from: record.at, until: None };
                self.holds.entry((transaction, who)).or_insert(hold);
            }
            EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, .. }) => {
                if let Some(hold) = self.holds.get_mut(&(transaction, who)) {
                    hold.until.get_or_insert(record.at);
                }
            }
            EventKind::Life(ProcessState::Down) => self.crashed_at = Some(record.at),
            EventKind::Life(ProcessState::Up) => self.restarted_at = Some(record.at),
            _ => {}
        }
    }

    fn tally(&self, participants: usize) -> Tally {
        let mut tally = Tally::default();
        let (Some(crashed_at), Some(restarted_at)) = (self.crashed_at, self.restarted_at) else {
            return tally;
        };
        let held_at = |hold: &LockPeriod, at: Instant| {
            hold.from <= at && hold.until.is_none_or(|until| until > at)
        };
        let mut transactions: BTreeMap<CallId, (bool, usize)> = BTreeMap::new();
        for ((transaction, _), hold) in &self.holds {
            let entry = transactions.entry(*transaction).or_default();
            entry.0 |= held_at(hold, crashed_at);
            entry.1 += usize::from(held_at(hold, restarted_at));
            match hold.until {
                Some(until) if until <= crashed_at => {
                    tally.normal_hold_times.push(until.since(hold.from));
                }
                Some(until) if held_at(hold, restarted_at) => {
                    tally.release_delays.push(until.since(restarted_at));
                }
                _ => {}
            }
        }
        tally.in_doubt = transactions.values().filter(|t| t.0 || t.1 > 0).count() as u64;
        tally.blocked = transactions.values().filter(|t| t.1 > 0).count() as u64;
        tally.all_in_doubt = transactions.values().filter(|t| t.1 == participants).count() as u64;
        tally
    }
}

fn row(name: &str, tallies: &[Tally]) -> Row {
    let sum = |of: fn(&Tally) -> u64| tallies.iter().map(of).sum::<u64>();
    let sample = |of: fn(&Tally) -> &Vec<Span>| {
        Sample::new(tallies.iter().flat_map(of).map(|span| Some(*span)))
    };
    let (usual, beyond) =
        (sample(|tally| &tally.normal_hold_times), sample(|tally| &tally.release_delays));
    let millis = |span: Option<Span>| Cell::from(span.map(Span::as_millis_f64));
    Row(vec![
        ("protocol", Cell::Text(name.to_owned())),
        ("struck", Cell::Whole(sum(|tally| tally.in_doubt))),
        ("blocked", Cell::Whole(sum(|tally| tally.blocked))),
        ("helpless", Cell::Whole(sum(|tally| tally.all_in_doubt))),
        ("hold_min_ms", millis(usual.min())),
        ("hold_median_ms", millis(usual.percentile(50))),
        ("freed_median_ms", millis(beyond.percentile(50))),
        ("freed_max_ms", millis(beyond.max())),
    ])
}
