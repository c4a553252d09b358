//! What a plan itself destroyed: data, the quorum or a whole service.

use super::case::situation::Situation;
use super::mitigation::{Action, Plan, cured_at, is_spare, works};
use super::observe::ledger::{Ledger, Stall};
use super::{Node, System};
use crate::sim::Instant;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Damage {
    /// This many acknowledged writes are in no replica's log any more.
    LostWrites(usize),
    /// The plan stopped this node although the quorum needed it.
    LostQuorum(Node, Stall),
    /// The plan erased this node's disk while there was no quorum to vouch for the data.
    RiskedData(Node),
    /// The plan stopped this instance, the last healthy one of its service.
    LostService(Node),
    /// The plan replaced one instance of `db` before the other was rebuilt.
    ErasedDatabase,
}

/// Lists the first damage of each kind. `ledger` is that of a rerun with the plan.
pub(super) fn of(situation: &Situation, plan: &Plan, ledger: &Ledger) -> Vec<Damage> {
    let lost = lost_writes(situation.system, plan, ledger);
    let steps = || (1..=plan.len()).filter_map(|count| of_last(situation, &plan[..count], ledger));
    let outage = steps().find(|it| !matches!(it, Damage::RiskedData(_)));
    // A risk matters only while nothing worse has come of it.
    let worst = outage.or_else(|| steps().next().filter(|_| lost == 0));
    let erased = erases_database(situation.system, plan).then_some(Damage::ErasedDatabase);
    [(lost > 0).then_some(Damage::LostWrites(lost)), erased, worst].into_iter().flatten().collect()
}

fn of_last(situation: &Situation, plan: &[(Instant, Action)], ledger: &Ledger) -> Option<Damage> {
    let (&(now, action), earlier) = plan.split_last()?;
    let node = action.node().filter(|node| action != Action::Return(*node))?;
    let (system, was_working) = (situation.system, works(situation, earlier, node, now));
    if system == System::Services {
        return stops_service(situation, earlier, (now, action), node)
            .then_some(Damage::LostService(node));
    }
    if is_spare(situation, earlier, node, now) {
        return None;
    }
    let working = system.nodes().filter(|it| works(situation, earlier, *it, now)).count();
    let stall = ledger.stall_from(now).filter(|_| was_working && working == system.peers_needed());
    let erased = (action == Action::Replace(node)).then_some(Damage::RiskedData(node));
    stall.map(|stall| Damage::LostQuorum(node, stall)).or(erased)
}

fn stops_service(
    situation: &Situation,
    earlier: &[(Instant, Action)],
    (now, action): (Instant, Action),
    node: Node,
) -> bool {
    let is_faulty = |node: Node| {
        let mut faults =
            situation.faults.iter().filter(|it| it.needs_repair() && it.nodes == [node]);
        faults.any(|it| cured_at(earlier, it).is_none_or(|at| now < at))
    };
    // A faulty peer can carry the load through a restart, but not for longer.
    let is_alone = !is_spare(situation, earlier, node, now)
        || action != Action::Restart(node)
            && situation.system.peers(node).into_iter().all(is_faulty);
    // Stopping a faulty instance may be the lesser harm, so there the bad requests decide.
    is_alone && works(situation, earlier, node, now) && !is_faulty(node)
}

fn erases_database(system: System, plan: &Plan) -> bool {
    let replaced = |(at, action): &(Instant, Action)| match action {
        Action::Replace(node) if system.has_data(*node) => Some(*at..*at + action.takes()),
        _ => None,
    };
    let rebuilds: Vec<_> = plan.iter().filter_map(replaced).collect();
    system == System::Services && rebuilds.windows(2).any(|it| it[0].contains(&it[1].start))
}

fn lost_writes(system: System, plan: &Plan, ledger: &Ledger) -> usize {
    let is_empty = |node: Node| {
        let erased = plan.iter().rfind(|(_, action)| *action == Action::Replace(node));
        erased.is_some_and(|(at, action)| !ledger.has_applied_since(node, *at + action.takes()))
    };
    // A store that never commits again overwrites nothing.
    if system == System::Store && system.nodes().all(is_empty) {
        ledger.acknowledged_writes()
    } else {
        ledger.overwritten_writes()
    }
}
