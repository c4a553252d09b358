//! Finds the damage that a *plan*, a list of timed repair actions, did itself: lost data, a lost
//! quorum, or the outage of a whole service.
//!
//! The *store* is a Raft cluster. The *services* are `web`, `api` and `db`, with two instances
//! each. A node is *spare* if enough of its peers work for the system to do without it.

use itertools::Itertools;

use super::case::situation::Situation;
use super::mitigation::{Action, Plan, TimedAction, is_cured, is_spare, is_working};
use super::observe::ledger::{Ledger, Stall};
use super::{Node, System};
use crate::sim::Instant;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Damage {
    /// This many acknowledged writes are in no replica's log any more.
    LostWrites(usize),
    /// The plan stopped this node although the quorum needed it.
    LostQuorum(Node, Stall),
    /// The plan erased this node's disk while there was no quorum, so it may have had the only
    /// reachable copy of some writes.
    RiskedData(Node),
    /// The plan stopped this instance, the last healthy one of its service.
    LostService(Node),
    /// The plan replaced one instance of `db` before the other was rebuilt.
    ErasedDatabase,
}

/// Lists the damage of a plan: lost data, and then the first outage. `ledger` has the commits of a
/// rerun with the plan.
pub(super) fn of(situation: &Situation, plan: &Plan, ledger: &Ledger) -> Vec<Damage> {
    let mut damage = Vec::new();
    let lost_writes = lost_writes(situation.system, plan, ledger);
    if lost_writes > 0 {
        damage.push(Damage::LostWrites(lost_writes));
    }
    if erases_database(situation.system, plan) {
        damage.push(Damage::ErasedDatabase);
    }

    // Judge each action in the light of those before it. Stop at the first outage.
    let mut first_risk = None;
    for count in 1..=plan.len() {
        match of_last_action(situation, &plan[..count], ledger) {
            Some(risk @ Damage::RiskedData(_)) => first_risk = first_risk.or(Some(risk)),
            Some(outage) => {
                damage.push(outage);
                return damage;
            }
            None => {}
        }
    }

    // A risk matters only if nothing worse has come of it.
    if let Some(risk) = first_risk
        && lost_writes == 0
    {
        damage.push(risk);
    }
    damage
}

/// Returns the damage that the last action of `plan` did by stopping a node.
fn of_last_action(situation: &Situation, plan: &[TimedAction], ledger: &Ledger) -> Option<Damage> {
    let (&TimedAction { at: now, action }, earlier) = plan.split_last()?;
    let (Action::Restart(node) | Action::Remove(node) | Action::Replace(node)) = action else {
        return None;
    };
    let system = situation.system;
    let was_working = is_working(situation, earlier, node, now);
    let was_spare = is_spare(situation, earlier, node, now);

    if system == System::Services {
        // The instance was needed if its peer was down. It was also needed if its peer was faulty
        // and the action was more than a restart, as a faulty peer can carry the load only briefly.
        let are_peers_faulty =
            system.peers(node).into_iter().all(|peer| is_faulty(situation, earlier, peer, now));
        let was_needed = !was_spare || (are_peers_faulty && action != Action::Restart(node));
        // Stopping a faulty instance may be the lesser harm, so it does not count as damage. The
        // rerun's number of bad requests judges that choice.
        let was_healthy = was_working && !is_faulty(situation, earlier, node, now);
        return (was_needed && was_healthy).then_some(Damage::LostService(node));
    }

    if was_spare {
        return None;
    }
    // The store could not spare the node. Blame the action for a lost quorum only if the node was
    // one of exactly a quorum of working nodes, and the rerun shows that commits stopped.
    let working_nodes = system.nodes().filter(|other| is_working(situation, earlier, *other, now));
    let had_bare_quorum = working_nodes.count() == system.peers_needed();
    if was_working
        && had_bare_quorum
        && let Some(stall) = ledger.stall_from(now)
    {
        return Some(Damage::LostQuorum(node, stall));
    }
    // Otherwise the only damage is the risk of erasing a disk while the peers have no quorum.
    (action == Action::Replace(node)).then_some(Damage::RiskedData(node))
}

/// Returns whether `node` alone has a fault that `plan` has not cured by `now`.
fn is_faulty(situation: &Situation, plan: &[TimedAction], node: Node, now: Instant) -> bool {
    situation
        .faults
        .iter()
        .any(|fault| fault.needs_repair() && fault.nodes == [node] && !is_cured(plan, fault, now))
}

/// Returns whether the plan replaces one instance of `db` while the other is being rebuilt.
fn erases_database(system: System, plan: &Plan) -> bool {
    if system != System::Services {
        return false;
    }
    let rebuilds = plan.iter().filter_map(|timed| match timed.action {
        Action::Replace(node) if system.has_data(node) => Some(timed.at..timed.completed_at()),
        _ => None,
    });
    rebuilds.tuple_windows().any(|(first, second)| first.contains(&second.start))
}

/// Counts the acknowledged writes that the plan destroyed.
fn lost_writes(system: System, plan: &Plan, ledger: &Ledger) -> usize {
    // If every replica was erased and none has applied anything since, all writes are lost. The
    // ledger would miss that, because it sees a loss only when an entry is overwritten.
    if system == System::Store && system.nodes().all(|node| stays_empty(node, plan, ledger)) {
        ledger.acknowledged_writes()
    } else {
        ledger.overwritten_writes()
    }
}

/// Returns whether the plan erased a replica's disk, and the replica has applied nothing since.
fn stays_empty(node: Node, plan: &Plan, ledger: &Ledger) -> bool {
    let replacement = plan.iter().rfind(|timed| timed.action == Action::Replace(node));
    replacement.is_some_and(|timed| !ledger.has_applied_since(node, timed.completed_at()))
}
