//! Advances two runs in lockstep and finds where they diverge.
//!
//! The comparison can ignore the events at chosen nodes or clients. It then finds the first point
//! at which any of the remaining nodes or clients could tell the two runs apart.
//!
//! The *primary* run is the one that the user controls, and the *comparison* run follows its clock.
//! Arrays of two elements are in that order.

use std::collections::BTreeSet;

use faultlab_sim::{Address, EventId, EventKind, FaultId, Instant, Record};

use super::command::FaultStatus;
use super::{Seek, Session};
use crate::Names;

/// A second run that advances in lockstep with a primary run, so that their events can be compared.
#[derive(Clone, Debug)]
pub struct ComparisonRun {
    /// The comparison run's own session.
    pub session: Session,
    /// The result of the comparison so far: how many events were identical in both runs, and where
    /// the runs first differ.
    pub shared: Shared,
    /// A replay of the primary run from its start. It is needed only if that run's oldest trace
    /// records have been evicted from memory.
    primary_replay: Option<Box<Session>>,
}

/// The result of comparing two runs so far: how many events were identical, and where they first
/// differ.
#[derive(Clone, Debug)]
pub struct Shared {
    ignored_addresses: Vec<Address>,
    since: Instant,
    /// For each of the two runs, the id of the next trace record to compare.
    next: [EventId; 2],
    /// Number of events that were identical in both runs, counted from the time `since`.
    pub events: u32,
    /// The first point at which the two runs differ, or `None` if they have been identical so far.
    pub divergence: Option<Divergence>,
}

/// The point at which two runs first differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Divergence {
    /// The simulated time at which the two runs first differ.
    pub at: Instant,
    /// For each of the two runs, the id of the first trace record that differs, or `None` if that
    /// run has no event at that time.
    pub records: [Option<EventId>; 2],
}

/// Returns whether a trace record is included when two runs are compared. Only message deliveries,
/// timers, protocol events and client reports are included. Records at the addresses in `hidden`
/// are always excluded.
pub fn is_lived(record: &Record, hidden: &[Address]) -> bool {
    let is_observable = matches!(
        record.what,
        EventKind::Delivered { .. }
            | EventKind::Fired { .. }
            | EventKind::Noted(_)
            | EventKind::Client(_)
    );
    is_observable && record.who.is_some_and(|who| !hidden.contains(&who))
}

impl ComparisonRun {
    /// Creates a comparison run from `session`. Events at the addresses in `ignored_addresses` are
    /// ignored, and identical events are counted from the time `since`.
    pub fn new(session: Session, ignored_addresses: Vec<Address>, since: Instant) -> ComparisonRun {
        let next = [EventId(0); 2];
        let shared = Shared { ignored_addresses, since, next, events: 0, divergence: None };
        ComparisonRun { session, shared, primary_replay: None }
    }

    /// Prepares to compare this run with `run`, the primary run. If the oldest trace records of
    /// `run` have been evicted from memory, starts a replay of `run` to regenerate them.
    #[must_use]
    pub fn beside(self, run: &Session) -> ComparisonRun {
        let has_evicted_records = run.memory_begins() > EventId(0);
        let primary_replay =
            has_evicted_records.then(|| Box::new(run.replanned(run.journal().to_vec())));
        ComparisonRun { primary_replay, ..self }
    }

    /// Moves this run to the simulated time of the primary run `run`, in at most `moves_max` steps,
    /// and compares the new events. Returns whether it reached that time.
    pub fn follow(&mut self, run: &Session, moves_max: u64) -> bool {
        let clock = run.clock();
        if clock < self.session.clock() {
            self.session.seek(Seek::Time(clock));
        }
        let has_arrived = self.session.advance_to(clock, moves_max);

        let Some(replay) = &mut self.primary_replay else {
            self.shared.compare_new_records([run, &self.session]);
            return has_arrived;
        };
        let has_replay_arrived = replay.advance_to(self.session.clock(), moves_max);
        self.shared.compare_new_records([replay, &self.session]);

        // Drop the replay once it has caught up with the primary run, or the runs have diverged.
        let have_both_arrived = has_arrived && has_replay_arrived;
        if have_both_arrived || self.shared.divergence.is_some() {
            self.primary_replay = None;
        }
        have_both_arrived
    }

    /// Finds the newest fault whose targets differ between this run and `primary`, as those of a
    /// fault on "the leader" may. Returns the fault and its targets in this run. A healed fault
    /// counts only if it is the latest fault of `primary`.
    pub fn retargeted(&self, primary: &Session) -> Option<(FaultId, Vec<Address>)> {
        if self.session.clock() != primary.clock() {
            return None;
        }

        let comparison_faults = self.session.faults();
        for (newer_faults, (fault, status)) in primary.faults().into_iter().rev().enumerate() {
            let is_shared = comparison_faults.iter().any(|(other, _)| other.id == fault.id);
            let is_superseded = newer_faults > 0 && status == FaultStatus::Healed;
            if !is_shared || is_superseded {
                continue;
            }
            let comparison_targets = targets(&self.session, fault.id);
            let primary_targets = targets(primary, fault.id);
            if names_of(&self.session, &comparison_targets) != names_of(primary, &primary_targets) {
                return Some((fault.id, comparison_targets));
            }
        }
        None
    }
}

fn targets(session: &Session, fault: FaultId) -> Vec<Address> {
    session.fault_history(fault).targets.into_iter().map(|(_, node)| node).collect()
}

/// Returns the names of nodes. In a service graph, an instance keeps its name when a change shifts
/// its address.
fn names_of(session: &Session, nodes: &[Address]) -> BTreeSet<String> {
    let names = Names::of(session.scenario());
    nodes.iter().map(|node| names.substitute_names(&node.to_string())).collect()
}

impl Divergence {
    /// Describes the divergence of two runs whose next records differ. Returns `None` if neither
    /// has a next record.
    fn between(next_records: [Option<&Record>; 2]) -> Option<Divergence> {
        let at = next_records.iter().flatten().map(|record| record.at).min()?;
        let records = next_records.map(|next| match next {
            Some(record) if record.at == at => Some(record.id),
            _ => None,
        });
        Some(Divergence { at, records })
    }
}

impl Shared {
    /// Lists the nodes and clients whose events are not compared.
    pub fn ignored(&self) -> &[Address] {
        &self.ignored_addresses
    }

    /// Compares the trace records that both runs have produced since the last call. Records at the
    /// current instant are left for later, since more of them may follow.
    fn compare_new_records(&mut self, runs: [&Session; 2]) {
        let until = runs[0].clock().min(runs[1].clock());
        while self.divergence.is_none() {
            let one = self.next_observed(0, runs[0], until);
            let other = self.next_observed(1, runs[1], until);
            match (one, other) {
                (None, None) => return,
                (Some(one), Some(other)) if is_same(one, other) => {
                    self.events += u32::from(one.at >= self.since);
                    self.next = [one.id, other.id].map(|id| EventId(id.0 + 1));
                }
                _ => self.divergence = Divergence::between([one, other]),
            }
        }
    }

    /// Returns the next trace record of a run that takes part in the comparison, if there is one
    /// before `until`.
    fn next_observed<'a>(
        &mut self,
        run: usize,
        session: &'a Session,
        until: Instant,
    ) -> Option<&'a Record> {
        loop {
            let record = session.record(self.next[run]).filter(|record| record.at < until)?;
            if is_lived(record, &self.ignored_addresses) {
                return Some(record);
            }
            self.next[run].0 += 1;
        }
    }
}

fn is_same(one: &Record, other: &Record) -> bool {
    (one.at, one.who, &one.what) == (other.at, other.who, &other.what)
}
