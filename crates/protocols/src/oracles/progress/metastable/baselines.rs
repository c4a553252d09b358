//! Chooses the earlier period with which recent goodput (successful responses) is compared.
//!
//! The baseline is the first period that had the same active faults and stopped nodes as now. For
//! example, if n3 crashes and a load surge then comes and goes, goodput after the surge is compared
//! with the period between the crash and the surge.

use std::collections::BTreeMap;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, ClientReport, EventKind, FaultId, Instant, Record};

use super::traffic::{Baseline, Traffic};
use crate::oracles::GroundTruth;

/// Minimum number of responses that a period needs to serve as the baseline for normal goodput.
const BASELINE_RESPONSES_MIN: u64 = 5;

/// The active faults and stopped nodes. Goodput is compared only between periods in which these are
/// equal.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Conditions {
    /// The active faults, each with the number of its steps applied so far. When a fault escalates,
    /// its count changes, so goodput is not compared across the escalation.
    faults: BTreeMap<FaultId, u32>,
    /// The paused or crashed nodes.
    stopped: Vec<Address>,
}

/// The traffic since the conditions last changed.
#[derive(Clone, Copy, Debug, Default)]
struct Period {
    traffic: Traffic,
    first_request_at: Option<Instant>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Baselines {
    conditions: Conditions,
    current_period: Period,
    /// For each set of conditions, its first period with enough responses.
    by_conditions: SmallMap<Conditions, Baseline>,
}

impl Baselines {
    /// Returns the baseline for the current conditions, if an earlier period had them.
    pub(crate) fn current(&self) -> Option<Baseline> {
        self.by_conditions.get(&self.conditions).copied()
    }

    /// Adds a client's report to the current period.
    pub(crate) fn count(&mut self, report: &ClientReport, truth: &GroundTruth, now: Instant) {
        self.current_period.first_request_at.get_or_insert(now);
        self.current_period.traffic.count(report, truth);
    }

    /// Updates the conditions from a record about a fault or a process state. Returns whether they
    /// changed, in which case a new period has started.
    pub(crate) fn update_conditions(&mut self, record: &Record, truth: &GroundTruth) -> bool {
        let mut conditions = self.conditions.clone();
        match &record.what {
            EventKind::Injected(fault) => {
                conditions.faults.insert(*fault, 0);
            }
            // The fault has applied one more of its steps.
            EventKind::PrimitiveApplied { fault, .. } => {
                *conditions.faults.entry(*fault).or_default() += 1;
            }
            EventKind::Healed(fault) => {
                conditions.faults.remove(fault);
            }
            _ => conditions.stopped = truth.stopped_nodes().collect(),
        }
        if conditions == self.conditions {
            return false;
        }
        self.start_period(conditions, record.at);
        true
    }

    /// Starts a period under new conditions. The period that ends may become a baseline.
    fn start_period(&mut self, conditions: Conditions, now: Instant) {
        let old_conditions = std::mem::replace(&mut self.conditions, conditions);
        let Period { traffic, first_request_at } = std::mem::take(&mut self.current_period);
        if let Some(start) = first_request_at
            && traffic.responses >= BASELINE_RESPONSES_MIN
        {
            let baseline = Baseline { traffic, duration: now.since(start) };
            self.by_conditions.entry(old_conditions).or_insert(baseline);
        }
    }
}
