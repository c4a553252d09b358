//! One branch of a run: its inputs, records, findings and snapshots, up to the furthest position
//! simulated so far (the frontier).
//!
//! A `Timeline` has two parts. Its `History` is an append-only log of what has happened. Its
//! `Snapshot`s are copies of the simulation's state, from which any earlier position can be reached
//! by replaying. Recent snapshots are dense, and older ones are thinned out:
//!
//! ```text
//! start                                             frontier
//!   S-----------S-----------S-----------S--S--S--S--S->
//! ```
//!
//! *Records* are the events in the run's trace, and *inputs* are injections, heals and changes of
//! settings. *Oracles* check the records, and emit a *signal* when they raise or clear a finding.
//! `moves` counts simulation steps.

use std::collections::BTreeMap;
use std::sync::Arc;

use faultlab_protocols::oracles::{OracleSet, Signal, Subject};
use faultlab_protocols::protocols::facts::Facts;
use faultlab_sim::names::{Cargo, Name, Notes, Register};
use faultlab_sim::{
    Address, EventId, EventKind, FaultId, Instant, Reaction, Record, TimedInput, TraceLevel,
    TraceSink,
};
use faultlab_support::invariant;
use imbl::Vector;

use super::activation::Activations;
use super::backlogs::Backlogs;
use super::by_record::ByRecord;
use super::command::FaultStatus;
use super::conflicts::Conflicts;
use super::doubts::Doubts;
use super::fault_log::FaultLog;
use super::milestone::{Milestone, MilestoneDedup, MilestoneEvent};
use super::read_checker::ReadChecker;
use super::request_log::{Contract, RequestLog};
use super::service_samples::Meter;
use super::silent_stalls::SilentStalls;
use super::trace_buffer::TraceBuffer;
use crate::scenario::Scenario;
use crate::service_levels::Recorder;
use crate::simulation_driver::{Driver, Position};

/// Base number of steps between snapshots. It is scaled up for large clusters, whose snapshots are
/// larger.
const SNAPSHOT_INTERVAL: u64 = 8_192;
/// Scales the snapshot interval with the cluster size. The node count is divided by this value and
/// rounded up to a power of two, and `SNAPSHOT_INTERVAL` is multiplied by the result.
const INTERVAL_SCALE_NODES: usize = 128;
/// Number of recent snapshots that are always kept, since most rewinds are short.
const RECENT_SNAPSHOTS: u64 = 4;
/// Maximum number of snapshots kept in addition to the few most recent. When it is exceeded, every
/// second one of these older snapshots is dropped.
const SNAPSHOTS_MAX: usize = 64;
/// Upper limit on the number of older snapshots times the square of the node count. This bounds
/// memory use: a snapshot's size is quadratic in the node count, because each node may keep state
/// about every peer.
const NODE_PAIRS_MAX: usize = 1 << 16;
/// The limit on older snapshots shrinks as the cluster grows, but never below this number.
const SNAPSHOTS_MIN: usize = 8;

/// Maximum total number of scheduled events (such as in-flight messages and timers) across all
/// snapshots. It bounds their memory use under heavy load.
const PENDING_MAX: usize = 50_000;
/// No snapshot is taken of a world with more scheduled events than this, so at least four fit.
const SNAPSHOT_PENDING_MAX: usize = PENDING_MAX / 4;

/// The simulated world and its oracles at one position in a run.
#[derive(Clone, Debug)]
pub(crate) struct Snapshot {
    pub driver: Driver,
    pub oracles: OracleSet,
    pub activations: Activations,
    pub conflicts: Conflicts,
    pub doubts: Doubts,
    facts: &'static Facts,
    pub milestone_dedup: MilestoneDedup,
    pub backlogs: Backlogs,
    pub silent_stalls: SilentStalls,
    /// Samples the state and traffic of a service graph. `None` for any other kind of scenario.
    pub meter: Option<Meter>,
    /// `None` if the protocol guarantees nothing about reads.
    reads: Option<ReadChecker>,
}

/// One branch of a run, up to the furthest point simulated.
#[derive(Clone, Debug)]
pub(crate) struct Timeline {
    pub name: String,
    /// The position at which this branch forked from its parent, or `None` for the main branch.
    pub forked_at: Option<Position>,
    pub history: History,
    /// The snapshots, by their number of steps. The one at step 0 is never dropped.
    pub snapshots: BTreeMap<u64, Arc<Snapshot>>,
    /// The state at the furthest position simulated so far.
    pub frontier: Arc<Snapshot>,
    /// Number of simulation steps from one snapshot to the next, for the few most recent snapshots.
    recent_interval: u64,
    /// Number of simulation steps between older snapshots, which are thinned out as the run grows.
    older_interval: u64,
    /// Maximum number of older snapshots.
    older_snapshots_max: usize,
}

/// What has happened in one branch of a run. Unlike a `Snapshot`, it is stored once per branch.
#[derive(Clone, Debug)]
pub(crate) struct History {
    pub trace: TraceBuffer,
    /// The name of the main value in each message, by the record of its sending.
    pub carried: ByRecord<Name>,
    /// A summary of the other values in each message, by the same record.
    pub cargo: ByRecord<Cargo>,
    /// What the receiver did with each message, by the record of its arrival.
    pub reactions: ByRecord<Reaction>,
    pub signals: Vector<Signal>,
    pub milestones: Vector<Milestone>,
    pub requests: RequestLog,
    pub faults: FaultLog,
    /// Records requests for computing success rates and latencies. `None` unless the scenario is a
    /// service graph or has an SLO.
    pub service_levels: Option<Recorder>,
    pub status_changes: Vector<StatusChange>,
    pub fault_targets: BTreeMap<FaultId, FirstTargets>,
}

/// The injection or healing of a fault.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StatusChange {
    pub record: EventId,
    pub fault: FaultId,
    /// The fault's new status.
    pub status: FaultStatus,
}

/// The record at which a fault first took effect, and the nodes that it affected.
#[derive(Clone, Debug)]
pub(crate) struct FirstTargets {
    pub record: EventId,
    pub nodes: Vec<Address>,
    /// A node of the first group that the fault names. For a partitioned zone, it is in that zone,
    /// even if `nodes` lists the other side.
    pub named_node: Option<Address>,
}

impl Snapshot {
    fn new(
        driver: Driver,
        oracles: OracleSet,
        scenario: &Scenario,
        facts: &'static Facts,
    ) -> Snapshot {
        Snapshot {
            driver,
            oracles,
            activations: Activations::default(),
            conflicts: Conflicts::default(),
            doubts: Doubts::default(),
            facts,
            milestone_dedup: MilestoneDedup::default(),
            backlogs: Backlogs::default(),
            silent_stalls: SilentStalls::default(),
            meter: Meter::new(scenario),
            reads: ReadChecker::new(scenario),
        }
    }

    /// Estimates the memory use, as the peak number of scheduled events.
    fn size(&self) -> usize {
        self.driver.world().pending_peak()
    }

    pub(crate) fn position(&self) -> Position {
        self.driver.position()
    }

    pub(crate) fn next_record(&self) -> EventId {
        self.driver.world().next_record()
    }

    /// Feeds a trace record to the oracles and the other observers. Returns a milestone if the
    /// event is notable, such as an election.
    fn observe(&mut self, record: &Record, signals: &mut Vec<Signal>) -> Option<Milestone> {
        self.activations.observe(record, &self.driver);
        self.conflicts.observe(record, self.facts);
        self.doubts.observe(record);
        self.backlogs.observe(record, self.driver.world());
        if let Some(meter) = &mut self.meter {
            meter.observe(record);
        }
        if let Some(reads) = &mut self.reads {
            reads.observe(record);
        }
        self.silent_stalls.observe(&self.oracles, record.at);
        self.oracles.observe(record, signals);

        let moves = self.position().steps;
        Milestone::of_record(record, moves, self.oracles.truth(), &mut self.milestone_dedup)
    }

    /// Takes the next step if it is due by `until`, and passes its records to the oracles so that
    /// their state matches the position. Returns whether a step was taken.
    pub(crate) fn step(&mut self, until: Instant, sink: &mut TraceSink) -> bool {
        invariant!(sink.level == TraceLevel::Everything);
        let stepped = self.step_driver(until, sink);
        // `History` already has the notes and signals of a replayed step, so discard them.
        self.take_notes();
        for record in sink.records.drain(..) {
            self.observe(&record, &mut Vec::new());
        }
        stepped
    }

    /// Advances until `moves` steps have been taken since the start of the run.
    pub(crate) fn advance_to_step(&mut self, moves: u64) {
        let mut sink = TraceSink::new(TraceLevel::Everything);
        while self.position().steps < moves {
            if !self.step(Instant(u64::MAX), &mut sink) {
                break;
            }
        }
    }

    fn step_driver(&mut self, until: Instant, sink: &mut TraceSink) -> bool {
        self.driver.step_with(until, sink, |run, input| self.activations.before_input(run, input))
    }

    /// Takes the details of the latest step that do not fit in the trace. Passes the list of events
    /// that faults have touched to `activations`, and returns the rest.
    fn take_notes(&mut self) -> Notes {
        let mut notes = Register::take_notes(self.driver.world_mut());
        let now = self.position().at;
        self.activations.note_influences(std::mem::take(&mut notes.influenced), now);
        notes
    }
}

impl Timeline {
    /// Starts the history of a new run. `sink` must hold the trace records that building the world
    /// produced at time zero.
    pub(crate) fn begin(
        driver: Driver,
        oracles: OracleSet,
        scenario: &Scenario,
        facts: &'static Facts,
        sink: &mut TraceSink,
    ) -> Timeline {
        let nodes = usize::from(oracles.truth().nodes()).max(1);
        let interval_scale = nodes.div_ceil(INTERVAL_SCALE_NODES).next_power_of_two() as u64;
        let interval = SNAPSHOT_INTERVAL * interval_scale;
        let older_snapshots_max =
            (NODE_PAIRS_MAX / (nodes * nodes)).clamp(SNAPSHOTS_MIN, SNAPSHOTS_MAX);

        let mut start = Snapshot::new(driver, oracles, scenario, facts);
        let mut history = History::new(scenario, facts);
        history.log_step(&mut start, sink);
        let start = Arc::new(start);

        Timeline {
            name: "main".to_owned(),
            forked_at: None,
            history,
            snapshots: BTreeMap::from([(0, start.clone())]),
            frontier: start,
            recent_interval: interval,
            older_interval: interval,
            older_snapshots_max,
        }
    }

    /// Extends the branch by one simulation step, if one is due by `until`. Returns whether it did.
    pub(crate) fn extend(&mut self, until: Instant, sink: &mut TraceSink) -> bool {
        invariant!(sink.level == TraceLevel::Everything);
        let frontier = Arc::make_mut(&mut self.frontier);
        let stepped = frontier.step_driver(until, sink);
        // The world can emit a record without taking a step, and the trace must not lose it.
        self.history.log_step(frontier, sink);

        let moves = frontier.position().steps;
        let is_snapshot_due = stepped && moves.is_multiple_of(self.recent_interval);
        if is_snapshot_due && frontier.size() <= SNAPSHOT_PENDING_MAX {
            self.snapshots.insert(moves, Arc::new(frontier.clone()));
            self.thin_older_snapshots(moves);
            self.limit_snapshot_memory();
        }
        stepped
    }

    /// Schedules an input, ahead of any pending input with the same time.
    pub(crate) fn schedule(&mut self, input: TimedInput) {
        let mut frontier = (*self.frontier).clone();
        let applied = frontier.driver.applied();
        let mut pending = frontier.driver.scheduled_inputs()[applied..].to_vec();
        pending.insert(0, input);
        frontier.driver.plan(pending);
        self.frontier = Arc::new(frontier);
    }

    /// Keeps the recent snapshots, and one older snapshot per `older_interval`. Doubles that
    /// interval if there are too many.
    fn thin_older_snapshots(&mut self, latest_step: u64) {
        if self.snapshots.len() > self.older_snapshots_max + RECENT_SNAPSHOTS as usize {
            self.older_interval *= 2;
        }
        let recent_after = latest_step.saturating_sub(RECENT_SNAPSHOTS * self.recent_interval);
        self.snapshots
            .retain(|step, _| *step > recent_after || step.is_multiple_of(self.older_interval));
    }

    /// While the snapshots use too much memory, drops the one whose removal leaves the smallest gap
    /// between the remaining snapshots.
    fn limit_snapshot_memory(&mut self) {
        while self.snapshots.values().map(|snapshot| snapshot.size()).sum::<usize>() > PENDING_MAX {
            let steps: Vec<u64> = self.snapshots.keys().copied().collect();
            let closest = steps.array_windows().min_by_key(|[before, _, after]| after - before);
            let Some([_, middle, _]) = closest else { break };
            self.snapshots.remove(middle);
        }
    }

    /// Creates a new branch of the run. It has the same history as this branch up to the snapshot
    /// `fork`.
    pub(crate) fn branch(&self, name: String, fork: Snapshot) -> Timeline {
        let position = fork.position();
        let mut branch = self.clone();
        branch.name = name;
        branch.forked_at = Some(position);
        branch.history.truncate(fork.next_record());
        branch.snapshots.retain(|step, _| *step <= position.steps);
        branch.frontier = Arc::new(fork);
        branch
    }

    /// Returns a copy of the newest snapshot that satisfies `fits`. This branch's later inputs
    /// (such as faults) are scheduled in the copy, so simulating from it reproduces the branch.
    pub(crate) fn restore_snapshot(&self, fits: impl Fn(&Snapshot) -> bool) -> Snapshot {
        let mut newest_first = std::iter::once(&self.frontier).chain(self.snapshots.values().rev());
        let found = newest_first.find(|snapshot| fits(snapshot)).unwrap_or(&self.snapshots[&0]);
        let mut restored = Snapshot::clone(found);

        let applied = restored.driver.applied();
        let pending = self.frontier.driver.scheduled_inputs()[applied..].to_vec();
        restored.driver.plan(pending);
        restored
    }

    /// Returns a copy of the newest snapshot at or before the position `moves`.
    pub(crate) fn snapshot_before(&self, moves: u64) -> Snapshot {
        self.restore_snapshot(|snapshot| snapshot.position().steps <= moves)
    }
}

impl History {
    fn new(scenario: &Scenario, facts: &'static Facts) -> History {
        History {
            trace: TraceBuffer::default(),
            carried: ByRecord::default(),
            cargo: ByRecord::default(),
            reactions: ByRecord::default(),
            signals: Vector::new(),
            milestones: Vector::new(),
            requests: RequestLog::new(Contract::new(scenario, facts)),
            faults: FaultLog::new(facts),
            service_levels: Recorder::new(scenario),
            status_changes: Vector::new(),
            fault_targets: BTreeMap::new(),
        }
    }

    /// Takes the records of the latest step from `sink`, passes them to the oracles of `frontier`,
    /// and logs them with all that follows from them.
    fn log_step(&mut self, frontier: &mut Snapshot, sink: &mut TraceSink) {
        let notes = frontier.take_notes();
        let oldest = self.trace.first();
        self.carried.extend(notes.sent, oldest);
        self.reactions.extend(notes.reactions, oldest);
        self.cargo.extend(notes.cargo, oldest);

        let moves = frontier.position().steps;
        let mut signals = Vec::new();
        for record in sink.records.drain(..) {
            let milestone = frontier.observe(&record, &mut signals);
            self.faults.observe(&record, &frontier.activations.first);
            if let Some(milestone) = milestone {
                self.log_milestone(milestone, &record);
            }
            let truth = frontier.oracles.truth();
            self.milestones.extend(Milestone::of_gray_failures(&record, moves, truth));
            self.log_requests(&record, frontier);
            self.log_fault_event(&record);
            self.trace.push(record);

            for signal in signals.drain(..) {
                self.log_signal(signal, moves, &mut frontier.milestone_dedup);
            }
        }
    }

    fn log_milestone(&mut self, milestone: Milestone, record: &Record) {
        if let MilestoneEvent::Elected { leader, .. } = milestone.event {
            self.faults.observe_leader(record, leader);
        }
        self.milestones.push_back(milestone);
    }

    /// Logs what a record says about client requests. `frontier` must already have observed it.
    fn log_requests(&mut self, record: &Record, frontier: &Snapshot) {
        if let Some(request) = frontier.oracles.truth().history().just_completed()
            && request.ended == Some(record.id)
        {
            let bad_read = frontier.reads.as_ref().and_then(|checker| checker.judge(request));
            self.requests.push(request, record, bad_read);
        }
        self.requests.observe_attempt(record);
        if let Some(recorder) = &mut self.service_levels {
            recorder.observe(record);
        }
    }

    /// Logs a fault's injection, its first targets or its healing.
    fn log_fault_event(&mut self, record: &Record) {
        match record.what {
            EventKind::Injected(fault) => {
                let status = FaultStatus::Latent;
                self.status_changes.push_back(StatusChange { record: record.id, fault, status });
            }
            EventKind::Healed(fault) => {
                let status = FaultStatus::Healed;
                self.status_changes.push_back(StatusChange { record: record.id, fault, status });
            }
            // One of the fault's low-level effects was applied.
            EventKind::PrimitiveApplied { fault, ref primitive } => {
                if !self.fault_targets.contains_key(&fault)
                    && let Some(target_nodes) = primitive.targets()
                {
                    let (first_group, _) = primitive.groups();
                    let named = first_group.resolved().unwrap_or_default();
                    let targets = FirstTargets {
                        record: record.id,
                        nodes: target_nodes.to_vec(),
                        named_node: named.iter().copied().find(|address| address.is_node()),
                    };
                    self.fault_targets.insert(fault, targets);
                }
            }
            _ => {}
        }
    }

    fn log_signal(&mut self, signal: Signal, moves: u64, dedup: &mut MilestoneDedup) {
        // Protect the trace records that a finding cites as evidence from eviction. Skip findings
        // about a single request: there are many, and each can be described without its evidence.
        if let Some(finding) = signal.raised()
            && !matches!(finding.subject, Subject::Call(..))
        {
            for id in &finding.evidence {
                self.trace.keep_as_evidence(*id);
            }
        }
        if let Some(milestone) = Milestone::of_signal(&signal, moves, dedup) {
            self.milestones.push_back(milestone);
        }
        self.signals.push_back(signal);
    }

    /// Removes everything from the trace record `next` onwards.
    fn truncate(&mut self, next: EventId) {
        self.trace.truncate(next);
        self.carried.truncate(next);
        self.cargo.truncate(next);
        self.reactions.truncate(next);
        self.requests.truncate(next);
        self.faults.truncate(next);
        if let Some(recorder) = &mut self.service_levels {
            recorder.truncate(next);
        }
        keep_prefix(&mut self.signals, |signal| signal.event() < next);
        keep_prefix(&mut self.milestones, |milestone| milestone.record < next);
        keep_prefix(&mut self.status_changes, |change| change.record < next);
        self.fault_targets.retain(|_, targets| targets.record < next);
    }
}

/// Removes the first item that does not satisfy `keep`, and all later ones.
fn keep_prefix<T: Clone>(items: &mut Vector<T>, keep: impl Fn(&T) -> bool) {
    let length = items.iter().take_while(|item| keep(item)).count();
    items.truncate(length);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "slow"]
    fn snapshots_of_a_world_with_many_open_calls_are_bounded_by_size() {
        let text = r#"Scenario(title: "t", until: "4s", protocol: Mesh({
            "users": (calls: "10000/s", needs: {"web": (timeout: "30s")}),
            "web": (workers: 100000, takes: "20s"),
        }))"#;
        let scenario = crate::read_scenario("t", text).expect("it is valid");
        let mut session = crate::Session::new(scenario, 1);
        session.advance_to(Instant(4_000_000), u64::MAX);
        let Timeline { snapshots, frontier, .. } = &session.current;
        assert!(frontier.size() > SNAPSHOT_PENDING_MAX, "{}", frontier.size());
        assert!(snapshots.values().map(|snapshot| snapshot.size()).sum::<usize>() <= PENDING_MAX);
        assert!(session.seek(crate::Seek::Time(Instant(3_000_000))));
    }
}
