//! What is still broken or unknown when an incident ends.

use super::Node;
use super::case::fault::{Home, Kind};
use super::case::situation::Situation;
use super::damage::Damage;
use super::mitigation::{Action, Leftover, includes};
use super::scoring::Outcome;

/// An index refers to one of the situation's faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FollowUp {
    LostWrites,
    Broken(Leftover),
    BlindMonitor(usize),
    /// Clients have read this many stale or forged values.
    WrongReads(u32),
    /// The replicas have stored values that this node forged while it led them.
    ForgedEntries(Node),
    /// The fault is over, but what caused it is not known or not fixed.
    Cause(usize),
    InnocentDeploy,
}

/// Lists what `outcome`, a rerun of `situation`, leaves open, with the most urgent first.
pub(super) fn of(situation: &Situation, outcome: &Outcome) -> Vec<FollowUp> {
    let (left, faults) = (&outcome.left[0], || situation.faults.iter().enumerate());
    let has_lost = outcome
        .damage
        .iter()
        .any(|it| matches!(it, Damage::LostWrites(_) | Damage::ErasedDatabase));
    let mut all = Vec::from_iter(has_lost.then_some(FollowUp::LostWrites));
    all.extend(left.iter().copied().map(FollowUp::Broken));
    let blind = faults()
        .filter(|(_, it)| it.blinds_monitor() && !includes(&outcome.plan, Action::Escalate));
    all.extend(blind.map(|(index, _)| FollowUp::BlindMonitor(index)));
    all.extend((outcome.wrong > 0).then_some(FollowUp::WrongReads(outcome.wrong)));
    let forgers = faults().filter(|(_, it)| it.kind == Kind::ForgesValues && !has_lost);
    all.extend(forgers.map(|(_, it)| FollowUp::ForgedEntries(it.nodes[0])));
    for (index, _) in faults() {
        let lasting = [FollowUp::Broken(Leftover::Fault(index)), FollowUp::BlindMonitor(index)];
        if !lasting.iter().any(|it| all.contains(it)) {
            all.push(FollowUp::Cause(index));
        }
    }
    let is_innocent =
        situation.deploy.is_some() && faults().all(|(_, it)| it.home != Home::Release);
    all.extend(
        (is_innocent && includes(&outcome.plan, Action::RollBack))
            .then_some(FollowUp::InnocentDeploy),
    );
    all
}
