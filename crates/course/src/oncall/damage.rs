//! Finds the damage that a *plan*, a list of timed repair actions, did itself: lost data, a lost
//! quorum, or the outage of a whole service.
//!
//! The *store* is a Raft cluster. The *services* are `web`, `api` and `db`, with two instances
//! each.

use faultlab_sim::Instant;
use itertools::Itertools;

use super::case::situation::Situation;
use super::mitigation::{Action, Plan, TimedAction, is_cured, is_spare, is_working};
use super::observe::ledger::{Ledger, Stall};
use super::{Node, System};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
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
    let (&TimedAction { at, action }, earlier) = plan.split_last()?;
    let (Action::Restart(node) | Action::Remove(node) | Action::Replace(node)) = action else {
        return None;
    };
    let stop = NodeStop { situation, earlier, action, node, at };
    match situation.system {
        System::Services => stop.damage_to_service(),
        System::Store => stop.damage_to_store(ledger),
    }
}

/// An action that stops a node, and the actions before it.
struct NodeStop<'a> {
    situation: &'a Situation,
    earlier: &'a [TimedAction],
    action: Action,
    node: Node,
    at: Instant,
}

impl NodeStop<'_> {
    fn damage_to_service(&self) -> Option<Damage> {
        // Stopping a faulty instance may be the lesser harm, so it does not count as damage. The
        // rerun's number of bad requests judges that choice.
        let was_healthy = self.was_working(self.node) && !self.was_faulty(self.node);
        if !was_healthy {
            return None;
        }
        if !self.was_spare() {
            return Some(Damage::LostService(self.node));
        }

        // The peer is running. If it is faulty, it can carry the load only as long as a restart
        // takes.
        let peers = self.situation.system.peers(self.node);
        let are_peers_faulty = peers.into_iter().all(|peer| self.was_faulty(peer));
        let is_brief = self.action == Action::Restart(self.node);
        (are_peers_faulty && !is_brief).then_some(Damage::LostService(self.node))
    }

    fn damage_to_store(&self, ledger: &Ledger) -> Option<Damage> {
        if self.was_spare() {
            return None;
        }

        // Blame the action for a lost quorum only if the node was one of exactly a quorum of
        // working nodes, such as 3 of 5, and the rerun shows that commits stopped.
        let system = self.situation.system;
        let working_count = system.nodes().filter(|node| self.was_working(*node)).count();
        let had_bare_quorum = working_count == system.peers_needed();
        if self.was_working(self.node)
            && had_bare_quorum
            && let Some(stall) = ledger.stall_from(self.at)
        {
            return Some(Damage::LostQuorum(self.node, stall));
        }

        // Otherwise the only damage is the risk of erasing a disk while the peers have no quorum.
        let erases_disk = self.action == Action::Replace(self.node);
        erases_disk.then_some(Damage::RiskedData(self.node))
    }

    /// Returns whether enough peers were working for the system to do without the node.
    fn was_spare(&self) -> bool {
        is_spare(self.situation, self.earlier, self.node, self.at)
    }

    fn was_working(&self, node: Node) -> bool {
        is_working(self.situation, self.earlier, node, self.at)
    }

    fn was_faulty(&self, node: Node) -> bool {
        is_faulty(self.situation, self.earlier, node, self.at)
    }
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
