//! Advances two runs in lockstep and finds where they diverge.
//!
//! The caller can hide some participants, and only the events that the remaining ones observe are
//! compared. Until those events differ, the remaining participants cannot tell the two runs apart.

use super::{Seek, Session};
#[doc(hidden)]
pub use crate::compat::types::lab_session_comparison_run::*;
use crate::sim::{Address, EventId, EventKind, Instant, Record};

/// A second run that advances in lockstep with a primary run, so that their events can be compared.
#[derive(Clone, Debug)]
pub struct ComparisonRun {
    /// The comparison run's own session.
    pub session: Session,
    /// How far the two runs are identical, and where they first diverge.
    pub shared: Shared,
    /// A replay of the primary run from its start. It is needed only if the primary run has already
    /// dropped its earliest records from memory.
    primary_replay: Option<Box<Session>>,
}

/// The common prefix of two runs.
#[derive(Clone, Debug)]
pub struct Shared {
    hidden: Vec<Address>,
    since: Instant,
    /// Id of the next record to compare in each run.
    next: [EventId; 2],
    /// Number of identical events at or after `since`.
    pub events: u32,
    /// The first divergence, once it is found.
    pub parting: Option<Divergence>,
}

/// The point at which two runs first differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Divergence {
    /// Time of the divergence.
    pub at: Instant,
    /// Each run's differing record, or `None` for a run that has no event at that time.
    pub records: [Option<EventId>; 2],
}

/// Returns whether a record takes part in the comparison: it is a message delivery, timer, protocol
/// event or client report at a participant that is not in `hidden`.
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
    /// Creates a comparison that ignores the events of `hidden`, and counts identical events from
    /// `since` onward.
    pub fn new(session: Session, hidden: Vec<Address>, since: Instant) -> ComparisonRun {
        let next = [EventId(0); 2];
        let shared = Shared { hidden, since, next, events: 0, parting: None };
        ComparisonRun { session, shared, primary_replay: None }
    }

    /// Prepares for comparison with the primary run `run`. If `run` has dropped its earliest
    /// records from memory, a replay of it is started to regenerate them.
    #[must_use]
    pub fn beside(self, run: &Session) -> ComparisonRun {
        let forgets = run.memory_begins() > EventId(0);
        let primary_replay = forgets.then(|| Box::new(run.replanned(run.journal().to_vec())));
        ComparisonRun { primary_replay, ..self }
    }

    /// Moves this run to the simulated time of the primary run `run`, in at most `moves_max` steps,
    /// and compares the new events. Returns whether it reached that time.
    pub fn follow(&mut self, run: &Session, moves_max: u64) -> bool {
        let clock = run.clock();
        if clock < self.session.clock() {
            self.session.seek(Seek::Time(clock));
        }
        let mut arrived = self.session.advance_to(clock, moves_max);
        let Some(again) = &mut self.primary_replay else {
            self.shared.read([run, &self.session]);
            return arrived;
        };
        arrived &= again.advance_to(self.session.clock(), moves_max);
        self.shared.read([again, &self.session]);
        if arrived || self.shared.parting.is_some() {
            self.primary_replay = None;
        }
        arrived
    }
}

impl Shared {
    /// Compares the trace records that both runs have produced since the last call. Records at the
    /// current instant are left for later, since more of them may follow.
    fn read(&mut self, runs: [&Session; 2]) {
        let until = runs[0].clock().min(runs[1].clock());
        while self.parting.is_none() {
            let found = [0, 1].map(|k| self.next_observed(k, runs[k], until));
            let [one, other] = found;
            match (one, other) {
                (None, None) => return,
                (Some(one), Some(other)) if is_same(one, other) => {
                    self.events += u32::from(one.at >= self.since);
                    self.next = [one.id, other.id].map(|id| EventId(id.0 + 1));
                }
                _ => {
                    let at = found.iter().flatten().map(|record| record.at).min();
                    let at = at.unwrap_or(until);
                    let records = found.map(|record| record.filter(|r| r.at == at).map(|r| r.id));
                    self.parting = Some(Divergence { at, records });
                }
            }
        }
    }

    /// Returns the next record to compare in one of the two runs, if there is one before `until`.
    fn next_observed<'a>(
        &mut self,
        run: usize,
        session: &'a Session,
        until: Instant,
    ) -> Option<&'a Record> {
        loop {
            let record = session.record(self.next[run]).filter(|record| record.at < until)?;
            if is_lived(record, &self.hidden) {
                return Some(record);
            }
            self.next[run].0 += 1;
        }
    }
}

fn is_same(one: &Record, other: &Record) -> bool {
    (one.at, one.who, &one.what) == (other.at, other.who, &other.what)
}
