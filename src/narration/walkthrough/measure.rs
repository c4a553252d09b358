//! What a defence is meant to change. Both runs of its comparison are read for that.

use std::collections::BTreeSet;
use std::mem::discriminant;

use serde::Deserialize;

use super::trace::Trace;
use crate::lab::Session;
use crate::sim::{Address, DecisionKind as D, FaultId, Span};

#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
pub(crate) enum Measure {
    RepeatedWork,
    Leadership,
    Alarm,
    Quorum,
    SteppingDown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reading {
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
    /// The leader has heard of its successor.
    IsDeposed(Address),
}

impl Reading {
    /// Returns whether two runs have come to the same, if at other nodes or times.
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
    let mut writes = BTreeSet::new();
    for (record, decision) in trace.since_fault().decisions() {
        if decision == D::AppliesAgain {
            writes.insert(trace.topic(record));
        }
    }
    writes.len()
}

/// Returns the leader, if no node has stood for election since the fault.
pub(super) fn lasting_leader(trace: &Trace<'_>) -> Option<Address> {
    let (leader, _) = trace.cluster.leaders.first()?;
    if trace.since_fault().has_election() { None } else { Some(*leader) }
}

fn stepping_down(trace: &Trace<'_>) -> Option<Reading> {
    let old = *trace.fault.targets.first()?;
    let mut decisions = trace.since_fault().decisions();
    let own = decisions.find(|(record, kind)| *kind == D::LosesQuorum && record.who == Some(old));
    Some(match own {
        Some((record, _)) => Reading::StepsDown(old, record.at.since(trace.fault.onset)),
        None if trace.cluster.leaders.iter().any(|(leader, _)| *leader == old) => {
            Reading::StillLeads(old)
        }
        None => Reading::IsDeposed(old),
    })
}
