//! Measures how long an adversarial scheduler can prevent consensus without any failure.
//!
//! Fischer, Lynch and Paterson proved in 1985 that in an asynchronous system in which one process
//! may crash, every deterministic consensus protocol has a run that never decides, even if no
//! message is lost. This experiment constructs such runs, with no crashes either. An adversary that
//! can read every message chooses each step. It cannot drop, alter or forge messages; all are
//! delivered, and the table reports the longest delay. A timer may fire at any point, because an
//! asynchronous system has no timing bounds.
//!
//! For comparison, a random scheduler reaches a decision quickly. This does not contradict the
//! theorem: non-terminating runs exist, but are very unlikely to occur by chance.
//!
//! Non-goals: modelling time. A step is one delivery or one timer.

mod schedulers;
mod stepped_cluster;

use faultlab_protocols::protocols::paxos::single::{Paxos, PaxosSpec};
use faultlab_protocols::protocols::raft::{Raft, RaftSpec};
use schedulers::{Adversary, RandomScheduler, Scheduler};
use stepped_cluster::{SteppedCluster, SteppedProtocol};

use crate::experiments::harness::parameter::{Kind, Parameter, Settings};
use crate::experiments::harness::table::{Cell, Row};
use crate::experiments::{Experiment, Measured, Trials};

/// The definition of `faultlab experiment flp`.
pub(crate) const EXPERIMENT: Experiment = Experiment {
    name: "flp",
    title: "how long an adversarial scheduler can prevent a decision (FLP impossibility)",
    parameters: PARAMETERS,
    trials: 100,
    measure,
};

const PARAMETERS: &[Parameter] = &[
    Parameter {
        name: "protocol",
        about: "`paxos` with two proposers, or `raft` before the first election",
        default: "paxos",
        kind: Kind::Name,
    },
    Parameter { name: "nodes", about: "number of nodes", default: "3", kind: Kind::Whole(3, 99) },
    Parameter {
        name: "steps",
        about: "maximum number of steps for the adversarial and the random scheduler",
        default: "2000",
        kind: Kind::Whole(1, 1_000_000),
    },
];

/// The result of running the protocol under one scheduler.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Run {
    /// The scheduler step (delivery or timer) at which a node first decided, if any did.
    decided_at_step: Option<u64>,
    /// The longest delay of any message, in steps.
    longest_wait: u64,
    /// Number of decisions that contradicted the first one.
    disagreements: u64,
}

fn measure(settings: &Settings, trials: &Trials) -> Result<Measured, String> {
    let nodes = settings.whole("nodes") as u16;
    let steps = settings.whole("steps");
    let rows = match settings.name("protocol") {
        "paxos" => {
            measure_schedulers(&Paxos::new(nodes, PaxosSpec::default()), nodes, steps, trials)
        }
        "raft" => measure_schedulers(&Raft::new(nodes, RaftSpec::default()), nodes, steps, trials),
        other => return Err(format!("protocol: found `{other}`, expected `paxos` or `raft`")),
    };
    Ok(Measured { rows, published: None })
}

/// Measures both schedulers. The adversary is deterministic, so it needs only one run.
fn measure_schedulers<P: SteppedProtocol>(
    protocol: &P,
    nodes: u16,
    steps: u64,
    trials: &Trials,
) -> Vec<Row> {
    let adversarial = run_until_decided(protocol, nodes, steps, &mut Adversary);
    let random = trials.run(|seed| {
        run_until_decided(protocol, nodes, steps, &mut RandomScheduler::new(seed, nodes))
    });
    vec![
        row(P::NAME, "adversary", nodes, steps, &[adversarial]),
        row(P::NAME, "dice", nodes, steps, &random),
    ]
}

/// Runs until a node decides, for at most `steps` steps.
fn run_until_decided<P: SteppedProtocol>(
    protocol: &P,
    nodes: u16,
    steps: u64,
    scheduler: &mut impl Scheduler<P>,
) -> Run {
    let mut cluster = SteppedCluster::new(protocol.clone(), nodes);
    while cluster.steps() < steps && cluster.decided_at_step().is_none() {
        let Some(next) = scheduler.next(&cluster) else { break };
        cluster.execute(next);
    }
    Run {
        decided_at_step: cluster.decided_at_step(),
        longest_wait: cluster.longest_wait(),
        disagreements: cluster.disagreements(),
    }
}

fn row(protocol: &str, scheduler: &str, nodes: u16, steps: u64, runs: &[Run]) -> Row {
    let mut decision_steps: Vec<u64> = runs.iter().filter_map(|run| run.decided_at_step).collect();
    decision_steps.sort_unstable();
    let median_step = decision_steps.get(decision_steps.len() / 2).copied();
    let last_step = decision_steps.last().copied();
    let longest_wait = runs.iter().map(|run| run.longest_wait).max().unwrap_or(0);
    Row(vec![
        ("protocol", Cell::Text(protocol.to_owned())),
        ("schedule", Cell::Text(scheduler.to_owned())),
        ("nodes", Cell::Whole(u64::from(nodes))),
        ("steps", Cell::Whole(steps)),
        ("runs", Cell::Whole(runs.len() as u64)),
        ("decided", Cell::Whole(decision_steps.len() as u64)),
        ("median_step", median_step.map_or(Cell::Unknown, Cell::Whole)),
        ("last_step", last_step.map_or(Cell::Unknown, Cell::Whole)),
        ("longest_wait", Cell::Whole(longest_wait)),
        ("disagreements", Cell::Whole(runs.iter().map(|run| run.disagreements).sum())),
    ])
}
