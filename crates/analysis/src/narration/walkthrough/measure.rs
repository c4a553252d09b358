//! Measures the effect of a defence, such as idempotency keys, in a comparison of two runs.
//!
//! A `Measure` is what the defence is meant to change, such as the number of repeated writes. A
//! `Reading` is its value in one run.

use std::collections::BTreeSet;
use std::mem::discriminant;

use faultlab_lab::Session;
use faultlab_sim::{Address, DecisionKind, FaultId, Span};
use serde::Deserialize;

use super::trace::Trace;

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
pub enum Measure {
    /// How many writes are applied more than once.
    RepeatedWork,
    /// Whether the leader stays, or an election starts.
    Leadership,
    /// Whether and when the monitor notices the fault.
    Alarm,
    /// How many voters are left.
    Quorum,
    /// Whether the targeted leader steps down by itself.
    SteppingDown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reading {
    /// The number of writes that were applied more than once.
    Repeats(usize),
    KeepsLeader(Address),
    CallsElection,
    /// The time from the fault until the monitor's alarm.
    Alarm(Span),
    NoAlarm,
    Voters {
        running: usize,
        needed: usize,
    },
    /// The time from the fault until this leader stepped down by itself.
    StepsDown(Address, Span),
    StillLeads(Address),
    /// The leader has learned that it has been replaced.
    IsDeposed(Address),
}

impl Reading {
    /// Returns whether two runs have the same result, apart from the nodes and times.
    pub fn is_like(self, other: Reading) -> bool {
        match self {
            Reading::Repeats(_) | Reading::Voters { .. } => self == other,
            _ => discriminant(&self) == discriminant(&other),
        }
    }
}

impl Measure {
    /// Reads a run from a fault on. Returns `None` if that part of its trace has been evicted.
    pub fn read(self, session: &Session, fault: FaultId) -> Option<Reading> {
        let trace = Trace::of(session, fault)?;
        Some(match self {
            Measure::RepeatedWork => Reading::Repeats(repeated_writes(&trace)),
            Measure::Leadership => match lasting_leader(&trace) {
                Some(leader) => Reading::KeepsLeader(leader),
                None => Reading::CallsElection,
            },
            Measure::Alarm => match trace.fault.noticed_by_monitor() {
                Some(alarm) => Reading::Alarm(alarm.at.since(trace.fault.onset)),
                None => Reading::NoAlarm,
            },
            Measure::Quorum => {
                let voting = trace.cluster.voting.as_ref()?;
                Reading::Voters { running: voting.running, needed: voting.needed }
            }
            Measure::SteppingDown => stepping_down(&trace)?,
        })
    }
}

fn repeated_writes(trace: &Trace<'_>) -> usize {
    let repeats = trace.since_fault().with_decision(DecisionKind::AppliesAgain);
    // A record's topic identifies its request, so a write with several repeats counts once.
    let writes: BTreeSet<_> = repeats.map(|record| trace.topic(record)).collect();
    writes.len()
}

/// Returns the leader, if there has been no election since the fault.
pub(super) fn lasting_leader(trace: &Trace<'_>) -> Option<Address> {
    let (leader, _) = trace.cluster.leaders.first()?;
    if trace.since_fault().has_election() { None } else { Some(*leader) }
}

/// Reads what has become of the leader that the fault targets.
fn stepping_down(trace: &Trace<'_>) -> Option<Reading> {
    let target = *trace.fault.targets.first()?;
    let mut quorum_losses = trace.since_fault().with_decision(DecisionKind::LosesQuorum);
    if let Some(step_down) = quorum_losses.find(|record| record.who == Some(target)) {
        return Some(Reading::StepsDown(target, step_down.at.since(trace.fault.onset)));
    }

    let is_still_leader = trace.cluster.leaders.iter().any(|(leader, _)| *leader == target);
    Some(if is_still_leader { Reading::StillLeads(target) } else { Reading::IsDeposed(target) })
}
