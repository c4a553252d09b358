//! What a learner can do about an incident, and what each action repairs.

use super::Node;
use super::case::fault::{Fault, Home, Kind};
use super::case::situation::Situation;
use crate::sim::{Instant, Span};

/// How long load shedding stays on.
pub(crate) const SHEDDING_TIME: Span = Span::secs(15);

/// Actions with their times. An empty plan is to wait.
pub(crate) type Plan = Vec<(Instant, Action)>;

/// The variants go from the least to the most invasive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Action {
    /// Calls the team that looks after the network, the power and the clients. The learner works on
    /// meanwhile, so it takes no step.
    Escalate,
    RollBack,
    /// The store drops expired requests and limits retries. The services reject every other
    /// request.
    Shed,
    Restart(Node),
    /// Stops the node until it is returned or replaced.
    Remove(Node),
    Return(Node),
    /// Stops the node, and starts it on a new machine with an empty disk and the same release.
    Replace(Node),
}

/// Something that is still wrong after a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Leftover {
    OutOfService(Node),
    /// The situation's fault at this index.
    Fault(usize),
    /// The node no longer forges values, but its copy of the data still differs.
    Corrupt(Node),
}

impl Action {
    /// Returns the time until the action has its full effect.
    pub const fn takes(self) -> Span {
        Span::secs(match self {
            Action::Shed | Action::Remove(_) => 0,
            Action::Restart(_) | Action::Return(_) => 1,
            Action::RollBack => 3,
            Action::Replace(_) => 8,
            Action::Escalate => 10,
        })
    }

    pub const fn node(self) -> Option<Node> {
        match self {
            Action::Escalate | Action::RollBack | Action::Shed => None,
            Action::Restart(node)
            | Action::Remove(node)
            | Action::Return(node)
            | Action::Replace(node) => Some(node),
        }
    }

    pub(super) fn cures(self, fault: &Fault) -> bool {
        let is_own = self.node().is_some_and(|node| fault.nodes == [node]);
        match self {
            Action::Escalate => fault.passes() && fault.kind != Kind::BusyHour,
            Action::RollBack => fault.home == Home::Release,
            Action::Restart(_) | Action::Return(_) => is_own && fault.home == Home::Process,
            Action::Replace(_) => is_own && fault.home != Home::Release && fault.needs_repair(),
            Action::Shed | Action::Remove(_) => false,
        }
    }
}

/// Returns when `plan` took the node out of service, if it is still out.
pub(crate) fn removed_at(plan: &[(Instant, Action)], node: Node) -> Option<Instant> {
    let (at, latest) = plan.iter().rfind(|(_, action)| action.node() == Some(node))?;
    (*latest == Action::Remove(node)).then_some(*at)
}

/// Returns whether an action of `plan` keeps the node stopped at `now`.
pub(crate) fn is_stopped(plan: &[(Instant, Action)], node: Node, now: Instant) -> bool {
    let latest = plan.iter().rfind(|(_, action)| action.node() == Some(node));
    latest.is_some_and(|(at, action)| *action == Action::Remove(node) || now < *at + action.takes())
}

/// Returns when `plan` ends the fault, if it does.
pub(super) fn cured_at(plan: &[(Instant, Action)], fault: &Fault) -> Option<Instant> {
    plan.iter().filter(|(_, it)| it.cures(fault)).map(|(at, it)| *at + it.takes()).min()
}

/// Returns when every action of `plan` has had its effect.
pub(crate) fn completed_at(plan: &[(Instant, Action)]) -> Option<Instant> {
    plan.iter().map(|(at, action)| *at + action.takes()).max()
}

pub(crate) fn includes(plan: &[(Instant, Action)], action: Action) -> bool {
    plan.iter().any(|(_, it)| *it == action)
}

/// Returns whether the node does useful work at `now`, after the actions of `plan`.
pub(super) fn works(
    situation: &Situation,
    plan: &[(Instant, Action)],
    node: Node,
    now: Instant,
) -> bool {
    let disables = |fault: &Fault| {
        fault.nodes.contains(&node)
            && fault.disables(situation.system)
            && cured_at(plan, fault).is_none_or(|at| now < at)
    };
    !is_stopped(plan, node, now) && !situation.faults.iter().any(disables)
}

/// Returns whether enough of the node's peers work at `now` for the system to do without it.
pub(super) fn is_spare(
    situation: &Situation,
    plan: &[(Instant, Action)],
    node: Node,
    now: Instant,
) -> bool {
    let peers = situation.system.peers(node).into_iter();
    peers.filter(|it| works(situation, plan, *it, now)).count() >= situation.system.peers_needed()
}

pub(super) fn leftovers(situation: &Situation, plan: &Plan) -> Vec<Leftover> {
    let out = situation.system.nodes().filter(|node| removed_at(plan, *node).is_some());
    let mut left: Vec<Leftover> = out.map(Leftover::OutOfService).collect();
    for (index, fault) in situation.faults.iter().enumerate().filter(|(_, it)| it.needs_repair()) {
        if cured_at(plan, fault).is_none() {
            left.push(Leftover::Fault(index));
        } else if fault.kind == Kind::ForgesValues
            && !includes(plan, Action::Replace(fault.nodes[0]))
        {
            left.push(Leftover::Corrupt(fault.nodes[0]));
        }
    }
    left
}
