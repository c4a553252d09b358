//! One branch of a run: its inputs, records, findings and snapshots, up to the furthest position
//! simulated so far (the frontier).

use std::collections::BTreeMap;
use std::sync::Arc;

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
use crate::lab::scenario::Scenario;
use crate::lab::service_levels::Recorder;
use crate::lab::simulation_driver::{Driver, Position};
use crate::oracles::{OracleSet, Signal, Subject};
use crate::protocols::facts::Facts;
use crate::sim::names::{Name, Notes, Register};
use crate::sim::{Address, EventId, EventKind, FaultId, Instant, Record, TraceLevel, TraceSink};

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
    /// `None` if the protocol allows stale reads.
    reads: Option<ReadChecker>,
}

/// The history of one branch of a run, up to the furthest point simulated.
#[derive(Clone, Debug)]
pub(crate) struct Timeline {
    pub name: String,
    /// The position at which this branch forked from its parent, or `None` for the main branch.
    pub forked_at: Option<Position>,
    pub trace: TraceBuffer,
    /// What the messages in `trace` carried, by the record of their sending.
    pub carried: ByRecord<Name>,
    pub cargo: ByRecord<crate::sim::names::Cargo>,
    /// What their receivers did, by the record of their arrival.
    pub reactions: ByRecord<crate::sim::Reaction>,
    pub signals: Vector<Signal>,
    pub milestones: Vector<Milestone>,
    pub requests: RequestLog,
    pub faults: FaultLog,
    /// Records requests for computing success rates and latencies. `None` unless the scenario is a
    /// service graph.
    pub service_levels: Option<Recorder>,
    /// Each fault injection and heal: its trace record, the fault, and the fault's new status.
    pub status_changes: Vector<(EventId, FaultId, FaultStatus)>,
    /// For each fault, the record at which it first took effect and the nodes that it affected.
    pub fault_targets: BTreeMap<FaultId, (EventId, Vec<Address>)>,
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

impl Snapshot {
    fn size(&self) -> usize {
        self.driver.world().pending_peak()
    }

    pub fn position(&self) -> Position {
        self.driver.position()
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
        let moves = self.position().moves;
        Milestone::of_record(record, moves, self.oracles.truth(), &mut self.milestone_dedup)
    }

    /// Takes the next step if it is due by `until`, and passes its records to the oracles so that
    /// their state matches the position. Returns whether a step was taken.
    pub fn step(&mut self, until: Instant, sink: &mut TraceSink) -> bool {
        invariant!(sink.keep == TraceLevel::Everything);
        let stepped = self.step_driver(until, sink);
        self.take_notes();
        for record in sink.records.drain(..) {
            self.observe(&record, &mut Vec::new());
        }
        stepped
    }

    /// Advances until `moves` steps have been taken since the start of the run.
    pub fn advance_to_step(&mut self, moves: u64) {
        let mut sink = TraceSink::new(TraceLevel::Everything);
        while self.position().moves < moves && self.step(Instant(u64::MAX), &mut sink) {}
    }

    fn step_driver(&mut self, until: Instant, sink: &mut TraceSink) -> bool {
        self.driver.step_with(until, sink, |run, input| self.activations.before_input(run, input))
    }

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
    pub fn begin(
        driver: Driver,
        oracles: OracleSet,
        scenario: &Scenario,
        facts: &'static Facts,
        sink: &mut TraceSink,
    ) -> Timeline {
        let nodes = usize::from(oracles.truth().nodes()).max(1);
        let recent_interval =
            SNAPSHOT_INTERVAL * nodes.div_ceil(INTERVAL_SCALE_NODES).next_power_of_two() as u64;
        let start = Snapshot {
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
        };
        let mut timeline = Timeline {
            name: "main".to_owned(),
            forked_at: None,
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
            snapshots: BTreeMap::new(),
            frontier: Arc::new(start),
            recent_interval,
            older_interval: recent_interval,
            older_snapshots_max: (NODE_PAIRS_MAX / (nodes * nodes))
                .clamp(SNAPSHOTS_MIN, SNAPSHOTS_MAX),
        };
        timeline.record_step(sink, |_, _| true);
        timeline.snapshots.insert(0, timeline.frontier.clone());
        timeline
    }

    /// Extends the branch by one simulation step, if one is due by `until`. Returns whether it did.
    pub fn extend(&mut self, until: Instant, sink: &mut TraceSink) -> bool {
        invariant!(sink.keep == TraceLevel::Everything);
        let stepped = self.record_step(sink, |here, sink| here.step_driver(until, sink));
        let moves = self.frontier.position().moves;
        if stepped
            && moves.is_multiple_of(self.recent_interval)
            && self.frontier.size() <= PENDING_MAX / 4
        {
            self.snapshots.insert(moves, Arc::new((*self.frontier).clone()));
            self.thin_snapshots(moves);
        }
        stepped
    }

    fn thin_snapshots(&mut self, moves: u64) {
        if self.snapshots.len() > self.older_snapshots_max + RECENT_SNAPSHOTS as usize {
            self.older_interval *= 2;
        }
        let (spacing, newest) =
            (self.older_interval, moves.saturating_sub(RECENT_SNAPSHOTS * self.recent_interval));
        self.snapshots.retain(|moves, _| *moves > newest || moves.is_multiple_of(spacing));
        while self.snapshots.values().map(|snapshot| snapshot.size()).sum::<usize>() > PENDING_MAX {
            // The snapshots use too much memory. Drop the one whose removal leaves the smallest gap
            // between the remaining snapshots.
            let kept: Vec<u64> = self.snapshots.keys().copied().collect();
            let Some(closest) = kept.windows(3).min_by_key(|three| three[2] - three[0]) else {
                break;
            };
            self.snapshots.remove(&closest[1]);
        }
    }

    /// Extends this branch of the run by one simulation step, which the `play` callback performs.
    /// Then updates the oracles, milestones and fault statuses from the new trace records. Returns
    /// whether a step was taken.
    fn record_step(
        &mut self,
        sink: &mut TraceSink,
        play: impl FnOnce(&mut Snapshot, &mut TraceSink) -> bool,
    ) -> bool {
        let here = Arc::make_mut(&mut self.frontier);
        // The world can emit a record without taking a step, and the trace must not lose it.
        let stepped = play(here, sink);
        let notes = here.take_notes();
        self.carried.extend(notes.sent, self.trace.first());
        self.reactions.extend(notes.reactions, self.trace.first());
        self.cargo.extend(notes.cargo, self.trace.first());
        let moves = here.position().moves;
        let mut signals = Vec::new();
        for record in sink.records.drain(..) {
            let milestone = here.observe(&record, &mut signals);
            self.faults.observe(&record, &here.activations.first);
            if let Some(MilestoneEvent::Leads { who, .. }) = milestone.as_ref().map(|it| &it.what) {
                self.faults.observe_leader(&record, *who);
            }
            self.milestones.extend(milestone);
            let truth = here.oracles.truth();
            self.milestones.extend(Milestone::of_gray_failures(&record, moves, truth));
            if let Some(request) =
                truth.history().just_completed().filter(|r| r.ended == Some(record.id))
            {
                let read = here.reads.as_ref().and_then(|reads| reads.judge(request));
                self.requests.push(request, &record, read);
            }
            self.requests.observe_attempt(&record);
            self.service_levels.iter_mut().for_each(|recorder| recorder.observe(&record));
            match &record.what {
                EventKind::Injected(fault) => {
                    self.status_changes.push_back((record.id, *fault, FaultStatus::Dormant));
                }
                EventKind::Healed(fault) => {
                    self.status_changes.push_back((record.id, *fault, FaultStatus::Healed));
                }
                EventKind::Pulled { fault, lever: primitive }
                    if !self.fault_targets.contains_key(fault) =>
                {
                    let held = primitive.held().map(|held| (record.id, held.to_vec()));
                    self.fault_targets.extend(held.map(|held| (*fault, held)));
                }
                _ => {}
            }
            self.trace.push(record);
            for signal in signals.drain(..) {
                // Protect the trace records that a finding cites as evidence from eviction. Skip
                // findings about a single request: there are many, and each can be described
                // without its evidence.
                let kept = signal.raised().filter(|f| !matches!(f.subject, Subject::Call(..)));
                for id in kept.into_iter().flat_map(|finding| &finding.evidence) {
                    self.trace.keep_as_evidence(*id);
                }
                self.milestones.extend(Milestone::of_signal(
                    &signal,
                    moves,
                    &mut here.milestone_dedup,
                ));
                self.signals.push_back(signal);
            }
        }
        stepped
    }

    /// Creates a new branch of the run. It has the same history as this branch up to the snapshot
    /// `here`.
    pub fn branch(&self, name: String, here: Snapshot) -> Timeline {
        let position = here.position();
        let next = here.driver.world().next_record();
        let mut branch = self.clone();
        branch.name = name;
        branch.forked_at = Some(position);
        branch.trace.truncate(next);
        branch.carried.truncate(next);
        branch.cargo.truncate(next);
        branch.reactions.truncate(next);
        branch.requests.truncate(next);
        branch.faults.truncate(next);
        branch.service_levels.iter_mut().for_each(|recorder| recorder.truncate(next));
        let signals = self.signals.iter().take_while(|signal| signal.event() < next).count();
        branch.signals.truncate(signals);
        let milestones = self.milestones.iter().take_while(|m| m.record < next).count();
        branch.milestones.truncate(milestones);
        let fates = self.status_changes.iter().take_while(|(record, ..)| *record < next).count();
        branch.status_changes.truncate(fates);
        branch.fault_targets.retain(|_, (record, _)| *record < next);
        branch.snapshots.retain(|moves, _| *moves <= position.moves);
        branch.frontier = Arc::new(here);
        branch
    }

    /// Returns a copy of the newest snapshot that satisfies `fits`. This branch's later inputs
    /// (such as faults) are scheduled in the copy, so simulating from it reproduces the branch.
    pub fn restore_snapshot(&self, fits: impl Fn(&Snapshot) -> bool) -> Snapshot {
        let newest_first = self.snapshots.values().rev();
        let found = std::iter::once(&self.frontier).chain(newest_first).find(|s| fits(s));
        let mut here = (**found.unwrap_or(&self.snapshots[&0])).clone();
        let applied = here.driver.applied();
        let pending = self.frontier.driver.scheduled_inputs()[applied..].to_vec();
        here.driver.plan(pending);
        here
    }

    /// Returns a copy of the newest snapshot at or before the position `moves`.
    pub fn snapshot_before(&self, moves: u64) -> Snapshot {
        self.restore_snapshot(|snapshot| snapshot.position().moves <= moves)
    }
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
        let scenario = crate::lab::read_scenario("t", text).expect("it is valid");
        let mut session = crate::lab::Session::new(scenario, 1);
        session.advance_to(Instant(4_000_000), u64::MAX);
        let Timeline { snapshots, frontier, .. } = &session.current;
        assert!(frontier.size() > PENDING_MAX / 4, "{}", frontier.size());
        assert!(snapshots.values().map(|snapshot| snapshot.size()).sum::<usize>() <= PENDING_MAX);
        assert!(session.seek(crate::lab::Seek::Time(Instant(3_000_000))));
    }
}
