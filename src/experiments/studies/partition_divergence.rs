//! Measures how far the two sides of a partition diverge.
//!
//! Divergence is write rate times duration if both sides accept writes, and zero if only one does.
//! The experiment counts writes that were issued and acknowledged during the partition and that no
//! node on the other side has when it heals. A side that accepted no writes is merely behind; the
//! sides have diverged only if both accepted some.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};
use crate::faults::{Cut, FaultSpec, Target};
use crate::lab::Trial;
use crate::lab::scenario::{PlannedFault, Scenario};
use crate::protocols::ProtocolSpec;
use crate::protocols::quorum_store::QuorumSpec;
use crate::sim::{
    Address, ClientReport, EventKind, Instant, Op, Outcome, ProtocolEvent, Span, TraceLevel,
};
use crate::workloads::{RegisterSpec, WorkloadSpec};

/// The definition of `faultlab experiment divergence`.
pub const EXPERIMENT: Experiment = Experiment {
    name: "divergence",
    title: "how far the two sides of a partition diverge, in an available and in a consistent \
        store",
    parameters: PARAMETERS,
    trials: 20,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "cut_s",
        about: "duration of a partition into two and three nodes; one row per value and store",
        default: "1;2;4;8",
        kind: Kind::Numbers(0.1, 600.0),
    },
    Parameter {
        name: "writes_per_s",
        about: "total writes per second",
        default: "50",
        kind: Kind::Whole(1, 1_000),
    },
    Parameter {
        name: "clients",
        about: "number of clients; each stays with the node that last responded to it",
        default: "20",
        kind: Kind::Whole(1, 100),
    },
];

/// Cluster size. `MINORITY` of these nodes are partitioned from the rest.
const NODES: u16 = 5;
const MINORITY: u16 = 2;
/// When the partition starts.
const PARTITION_AT: Span = Span::secs(2);

/// The result of one trial: the number of writes that only one side has, for each side.
#[derive(Clone, Copy, Debug, Default)]
struct Divergence {
    minority: u64,
    majority: u64,
}

impl Divergence {
    /// Returns the number of writes that only one side of the partition has. Returns 0 if the
    /// minority side has no writes of its own: it is then behind, but has not diverged.
    fn diverged(self) -> u64 {
        if self.minority == 0 { 0 } else { self.minority + self.majority }
    }
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let available =
        QuorumSpec { read: Some(1), write: Some(1), sloppy: true, ..QuorumSpec::default() };
    let forms = [("available", available), ("consistent", QuorumSpec::default())];
    let mut rows = Vec::new();
    for (form, spec) in forms {
        for seconds in settings.numbers("cut_s") {
            let cut = Span(libm::round(seconds * 1e6) as u64);
            let scenario = scenario(settings, spec.clone(), cut);
            if let Err(problem) = scenario.check() {
                return Err(format!("{}; expected {}", problem.message, problem.expected));
            }
            let divergence = trials.run(|seed| run_trial(&scenario, PARTITION_AT + cut, seed));
            let mean = |count: fn(&Divergence) -> u64| {
                Cell::Number(
                    divergence.iter().map(count).sum::<u64>() as f64 / divergence.len() as f64,
                )
            };
            rows.push(Row(vec![
                ("form", Cell::Text(form.to_owned())),
                ("cut_s", Cell::Number(*seconds)),
                ("trials", Cell::Whole(trials.count)),
                ("diverged", mean(|divergence| divergence.diverged())),
                ("minority_only", mean(|divergence| divergence.minority)),
                ("majority_only", mean(|divergence| divergence.majority)),
                (
                    "rate_times_duration",
                    Cell::Number(settings.whole("writes_per_s") as f64 * seconds),
                ),
            ]));
        }
    }
    Ok(Measured { rows, published: None })
}

fn scenario(settings: &Settings, spec: QuorumSpec, cut: Span) -> Scenario {
    let isolate = Target::Nodes((1..=MINORITY).map(Address::Node).collect());
    let fault = FaultSpec::Partition { kind: Cut::Complete, isolate };
    let calls = RegisterSpec {
        clients: settings.whole("clients") as u16,
        rate_per_second: settings.whole("writes_per_s") as u32,
        reads_percent: 0,
        ..RegisterSpec::default()
    };
    Scenario {
        workload: WorkloadSpec::Register(calls),
        faults: vec![PlannedFault {
            id: "cut".to_owned(),
            at: PARTITION_AT,
            until: Some(PARTITION_AT + cut),
            fault,
        }],
        until: PARTITION_AT + cut,
        ..Scenario::plain("two sides", ProtocolSpec::QuorumStore(spec), NODES)
    }
}

/// Whether a write was acknowledged, and which sides of the partition have stored it.
#[derive(Clone, Copy, Debug, Default)]
struct WriteStatus {
    /// Whether the write was acknowledged to its client.
    acknowledged: bool,
    /// Whether a node on the minority side of the partition has stored the write.
    minority: bool,
    majority: bool,
}

/// Runs until the partition ends and counts the writes that only one side has. Writes issued before
/// the partition are ignored: if a side lacks one, it may simply have overwritten it.
fn run_trial(scenario: &Scenario, end: Span, seed: u64) -> Divergence {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let mut writes: BTreeMap<u64, WriteStatus> = BTreeMap::new();
    trial.run(Instant(end.0), |record, _| {
        match (&record.what, record.who) {
            (EventKind::Client(ClientReport::Called { op: Op::Write { value, .. }, .. }), _)
                if record.at >= Instant(PARTITION_AT.0) =>
            {
                writes.insert(*value, WriteStatus::default());
            }
            (EventKind::Noted(ProtocolEvent::Holds(held)), Some(Address::Node(who))) => {
                if let Some(status) = writes.get_mut(&held.value) {
                    status.minority |= who <= MINORITY;
                    status.majority |= who > MINORITY;
                }
            }
            (
                EventKind::Client(ClientReport::Returned {
                    op: Op::Write { value, .. },
                    outcome: Outcome::Written,
                    ..
                }),
                _,
            ) => {
                if let Some(status) = writes.get_mut(value) {
                    status.acknowledged = true;
                }
            }
            _ => {}
        }
        ControlFlow::Continue(())
    });
    let acknowledged = || writes.values().filter(|status| status.acknowledged);
    Divergence {
        minority: acknowledged().filter(|status| !status.majority).count() as u64,
        majority: acknowledged().filter(|status| !status.minority).count() as u64,
    }
}
