//! Decides whether the faults that are blamed for a failure also caused an abnormal condition.
//!
//! The main test is a comparison with the rerun without those faults. If n1's queue is full for 5 s
//! in the run and for 1 s in the rerun, the faults caused it. If it is full for 4 s in the rerun,
//! they did not.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, DropReason, FaultId};

use super::condition_kind::ConditionKind;
use super::condition_log::{Condition, ConditionLog, Fact};
use super::failure::{BlamedFaults, Failure};

/// An abnormal condition is blamed on the faults only if it is more than this many times as long,
/// or as frequent, as in the rerun without them.
const EXCESS_FACTOR: u64 = 2;

/// How long each condition lasts, or how often it occurs, with and without the blamed faults.
pub(super) struct Extents {
    with_faults: SmallMap<MatchKey, u64>,
    without_faults: SmallMap<MatchKey, u64>,
}

impl Extents {
    /// Measures both runs over `period`. `baseline` is the log of the rerun, if there has been one.
    pub(crate) fn measure(
        log: &ConditionLog,
        baseline: Option<&ConditionLog>,
        period: Period,
    ) -> Extents {
        Extents {
            with_faults: total_extents(log, period),
            without_faults: baseline.map_or_default(|rerun| total_extents(rerun, period)),
        }
    }

    fn is_much_greater_with_faults(&self, fact: &Fact) -> bool {
        let key = MatchKey::of(fact);
        let without_faults = self.without_faults.get(&key).copied().unwrap_or(0);
        self.with_faults[&key] > without_faults * EXCESS_FACTOR
    }
}

/// Returns whether the faults that are blamed for `failure` caused `condition`.
pub(super) fn is_caused_by_blamed_faults(
    condition: &Condition,
    failure: &Failure<'_>,
    extents: &Extents,
) -> bool {
    if let Some(BlamedFaults { faults, targets }) = failure.causes {
        let precedes_faults = !faults.is_empty() && condition.first().at < failure.lead_up.start;
        if precedes_faults || is_of_other_fault(&condition.fact, faults, targets) {
            return false;
        }
    }
    // A rerun has different requests, so a condition about one request cannot be compared with it.
    condition.fact.kind.is_about_involved_request()
        || extents.is_much_greater_with_faults(&condition.fact)
}

/// The key by which a condition is matched between two runs. It omits details, such as epochs, that
/// differ between runs.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct MatchKey {
    kind_id: &'static str,
    node: Option<Address>,
    label: &'static str,
}

impl MatchKey {
    const fn of(fact: &Fact) -> MatchKey {
        MatchKey { kind_id: fact.kind.id(), node: fact.node, label: fact.label }
    }
}

fn total_extents(log: &ConditionLog, period: Period) -> SmallMap<MatchKey, u64> {
    let mut totals = SmallMap::new();
    for condition in &log.conditions {
        *totals.entry(MatchKey::of(&condition.fact)).or_default() += condition.extent(period);
    }
    totals
}

/// Returns whether a fact is the direct effect of a fault other than `faults`. `targets` holds the
/// nodes that `faults` affected. For example, if they affected only n1, a full disk at n2 is due to
/// another fault.
fn is_of_other_fault(fact: &Fact, faults: &BTreeSet<FaultId>, targets: &BTreeSet<Address>) -> bool {
    use ConditionKind as K;
    if fact.fault.is_some_and(|fault| !faults.contains(&fault)) {
        return true;
    }
    let is_other_node = fact.node.is_some_and(|node| !targets.contains(&node));
    let is_other_peer = fact.peer.is_some_and(|peer| !targets.contains(&peer));
    match &fact.kind {
        K::Dropped(reason) | K::RequestMessageLost { reason, .. } => match reason {
            DropReason::Fault(fault) => !faults.contains(fault),
            DropReason::Down => is_other_peer,
            DropReason::Checksum => is_other_node && is_other_peer,
            _ => false,
        },
        K::ImpairedQuorum { impaired, .. } => {
            impaired.iter().any(|(_, node)| !targets.contains(node))
        }
        // The blamed faults alone do not exceed what the protocol tolerates.
        K::TooManyFaulty { faulty, tolerated, .. } => {
            faulty.iter().filter(|node| targets.contains(node)).count() <= *tolerated
        }
        K::RoleImpaired { .. }
        | K::HeartbeatsArrive { .. }
        | K::AwaitingDetection { .. }
        | K::InRotation(..)
        | K::ReportedInRotation
        | K::AttractsTraffic
        | K::Timeouts { impairment: Some(_), is_partitioned: false, .. }
        | K::Falsified(_)
        | K::Equivocation { .. }
        | K::BitFlip(_)
        | K::DiskFull
        | K::DiskLoss
        | K::SlowResponses { impairment: Some(_), .. } => is_other_node,
        _ => false,
    }
}
