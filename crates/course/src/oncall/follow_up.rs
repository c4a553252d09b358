//! Lists what is still broken or unknown when an incident ends, as a post-mortem would.

use super::Node;
use super::case::fault::Kind;
use super::case::situation::Situation;
use super::damage::Damage;
use super::mitigation::{Action, Leftover, includes};
use super::scoring::Outcome;

/// An item that is left to do. An index refers to one of the situation's faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FollowUp {
    LostWrites,
    Broken(Leftover),
    /// This fault still keeps the monitor's health checks from reaching a node.
    BlindMonitor(usize),
    /// Clients have read this many stale or forged values.
    WrongReads(u32),
    /// The replicas have stored values that this node forged while it was their leader.
    ForgedEntries(Node),
    /// This fault is over, but what caused it is not known or not fixed.
    Cause(usize),
    /// A deploy that caused no fault was rolled back, and must be repeated.
    InnocentDeploy,
}

/// Lists what `outcome`, a rerun of `situation`, leaves open, with the most urgent first.
pub(super) fn of(situation: &Situation, outcome: &Outcome) -> Vec<FollowUp> {
    let mut follow_ups = Vec::new();
    let has_lost_data = outcome
        .damage
        .iter()
        .any(|damage| matches!(damage, Damage::LostWrites(_) | Damage::ErasedDatabase));
    if has_lost_data {
        follow_ups.push(FollowUp::LostWrites);
    }

    follow_ups.extend(outcome.real_leftovers().iter().copied().map(FollowUp::Broken));
    for (index, fault) in situation.faults.iter().enumerate() {
        if fault.blinds_monitor() && !includes(&outcome.plan, Action::Escalate) {
            follow_ups.push(FollowUp::BlindMonitor(index));
        }
    }

    if outcome.wrong_reads > 0 {
        follow_ups.push(FollowUp::WrongReads(outcome.wrong_reads));
    }
    for fault in &situation.faults {
        // Forged entries stay in the logs whatever the repair. They are not listed beside lost
        // data.
        if fault.kind == Kind::ForgesValues && !has_lost_data {
            follow_ups.push(FollowUp::ForgedEntries(fault.nodes[0]));
        }
    }

    // Each fault that is not listed as active above still has a cause to find.
    for index in 0..situation.faults.len() {
        let is_still_active = follow_ups.contains(&FollowUp::Broken(Leftover::Fault(index)))
            || follow_ups.contains(&FollowUp::BlindMonitor(index));
        if !is_still_active {
            follow_ups.push(FollowUp::Cause(index));
        }
    }

    if situation.has_innocent_deploy() && includes(&outcome.plan, Action::RollBack) {
        follow_ups.push(FollowUp::InnocentDeploy);
    }
    follow_ups
}
