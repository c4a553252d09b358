//! Measures how far the two sides of a partition diverge.
//!
//! Divergence is write rate times duration if both sides accept writes, and zero if only one does.
//! The experiment counts writes that were issued and acknowledged during the partition and that no
//! node on the other side has when it heals. A side that accepted no writes is merely behind; the
//! sides have diverged only if both accepted some.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use faultlab_lab::Trial;
use faultlab_lab::scenario::{PlannedFault, Scenario};
use faultlab_protocols::faults::{Cut, FaultSpec, Target};
use faultlab_protocols::protocols::ProtocolSpec;
use faultlab_protocols::protocols::quorum_store::QuorumSpec;
use faultlab_protocols::workloads::{RegisterSpec, WorkloadSpec};
use faultlab_sim::{
    Address, ClientReport, EventKind, Instant, Op, Outcome, ProtocolEvent, Record, Span, TraceLevel,
};

use crate::experiments::harness::parameter::{Kind, Parameter, Settings, from_seconds};
use crate::experiments::harness::scenarios::validate;
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment divergence`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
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
    /// Returns the number of writes that only one side of the partition has. Returns 0 if
    /// either side has no writes of its own: it is then behind, but has not diverged.
    fn diverged(self) -> u64 {
        if self.minority == 0 || self.majority == 0 { 0 } else { self.minority + self.majority }
    }
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    // The available store needs only one replica for a read or a write, and responds even if that
    // replica does not reply in time (`sloppy`). The consistent store uses the default quorums.
    let available =
        QuorumSpec { read: Some(1), write: Some(1), sloppy: true, ..QuorumSpec::default() };
    let stores = [("available", available), ("consistent", QuorumSpec::default())];
    let writes_per_second = settings.whole("writes_per_s") as f64;

    let mut rows = Vec::new();
    for (store, spec) in stores {
        for &seconds in settings.numbers("cut_s") {
            let scenario = scenario(settings, spec.clone(), from_seconds(seconds));
            validate(&scenario)?;
            let results = trials.run(|seed| run_trial(&scenario, seed));
            rows.push(Row(vec![
                ("form", Cell::Text(store.to_owned())),
                ("cut_s", Cell::Number(seconds)),
                ("trials", Cell::Whole(trials.count)),
                ("diverged", mean(&results, |result| result.diverged())),
                ("minority_only", mean(&results, |result| result.minority)),
                ("majority_only", mean(&results, |result| result.majority)),
                ("rate_times_duration", Cell::Number(writes_per_second * seconds)),
            ]));
        }
    }
    Ok(Measured { rows, published: None })
}

fn mean(results: &[Divergence], count: fn(&Divergence) -> u64) -> Cell {
    Cell::Number(results.iter().map(count).sum::<u64>() as f64 / results.len() as f64)
}

/// Builds a scenario with a partition that lasts for `duration`. The run ends when it heals.
fn scenario(settings: &Settings, spec: QuorumSpec, duration: Span) -> Scenario {
    let isolate = Target::Nodes((1..=MINORITY).map(Address::Node).collect());
    let fault = FaultSpec::Partition { kind: Cut::Complete, isolate };
    let workload = RegisterSpec {
        clients: settings.whole("clients") as u16,
        rate_per_second: settings.whole("writes_per_s") as u32,
        reads_percent: 0,
        ..RegisterSpec::default()
    };
    Scenario {
        workload: WorkloadSpec::Register(workload),
        faults: vec![PlannedFault {
            id: "cut".to_owned(),
            at: PARTITION_AT,
            until: Some(PARTITION_AT + duration),
            fault,
        }],
        until: PARTITION_AT + duration,
        ..Scenario::plain("two sides", ProtocolSpec::QuorumStore(spec), NODES)
    }
}

/// Whether a write was acknowledged, and which sides of the partition have stored it.
#[derive(Clone, Copy, Debug, Default)]
struct WriteStatus {
    was_acknowledged: bool,
    is_on_minority_side: bool,
    is_on_majority_side: bool,
}

/// Runs until the partition ends and counts the writes that only one side has.
fn run_trial(scenario: &Scenario, seed: u64) -> Divergence {
    let mut trial = Trial::new(scenario, seed, TraceLevel::Milestones);
    let mut writes = BTreeMap::new();
    trial.run(Instant(scenario.until.0), |record, _| {
        track_writes(&mut writes, record);
        ControlFlow::Continue(())
    });
    let acknowledged = || writes.values().filter(|write| write.was_acknowledged);
    Divergence {
        minority: acknowledged().filter(|write| !write.is_on_majority_side).count() as u64,
        majority: acknowledged().filter(|write| !write.is_on_minority_side).count() as u64,
    }
}

/// Updates the status of the writes, which are keyed by the value written. Writes issued before the
/// partition are ignored: if a side lacks one, it may simply have overwritten it.
fn track_writes(writes: &mut BTreeMap<u64, WriteStatus>, record: &Record) {
    match &record.what {
        EventKind::Client(ClientReport::Called { op: Op::Write { value, .. }, .. })
            if record.at >= Instant(PARTITION_AT.0) =>
        {
            writes.insert(*value, WriteStatus::default());
        }
        // A node stored a value. Nodes 1 to `MINORITY` form the minority side.
        EventKind::Noted(ProtocolEvent::ValueStored(stored)) => {
            let Some(Address::Node(node)) = record.who else { return };
            let Some(write) = writes.get_mut(&stored.value) else { return };
            if node <= MINORITY {
                write.is_on_minority_side = true;
            } else {
                write.is_on_majority_side = true;
            }
        }
        EventKind::Client(ClientReport::Returned {
            op: Op::Write { value, .. },
            outcome: Outcome::Written,
            ..
        }) => {
            if let Some(write) = writes.get_mut(value) {
                write.was_acknowledged = true;
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sides_have_diverged_only_if_both_have_writes_of_their_own() {
        assert_eq!(Divergence { minority: 51, majority: 0 }.diverged(), 0);
        assert_eq!(Divergence { minority: 0, majority: 51 }.diverged(), 0);
        assert_eq!(Divergence { minority: 19, majority: 30 }.diverged(), 49);
    }
}
