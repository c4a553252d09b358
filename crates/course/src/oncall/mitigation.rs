//! The actions that a learner can take in an incident, and which faults each one cures.
//!
//! A [`Plan`] is a list of actions with their times. The functions here work out its effect from
//! rules alone, without a simulation.

use faultlab_sim::{Instant, Span};

use super::Node;
use super::case::fault::{Fault, Kind, Location};
use super::case::situation::Situation;

/// How long load shedding stays on.
pub const SHEDDING_TIME: Span = Span::secs(15);

/// Actions with their times. An empty plan is to wait.
pub type Plan = Vec<TimedAction>;

/// An action, and the time at which it begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimedAction {
    pub at: Instant,
    pub action: Action,
}

impl TimedAction {
    /// Returns when the action has had its effect.
    pub(crate) fn completed_at(self) -> Instant {
        self.at + self.action.duration()
    }
}

/// The variants go from the least to the most invasive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Action {
    /// Calls the team that looks after the network, the power and the clients. The learner can go
    /// on working meanwhile, so it uses none of their time.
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
pub enum Leftover {
    OutOfService(Node),
    /// The situation's fault at this index.
    Fault(usize),
    /// The node no longer forges values, but its copy of the data still differs.
    Corrupt(Node),
}

impl Action {
    /// Returns the time until the action has its full effect.
    pub const fn duration(self) -> Span {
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

    /// Returns whether this action ends `fault`. That depends on where the fault is located. An
    /// action on a node cures only a fault of that node alone.
    pub(super) fn cures(self, fault: &Fault) -> bool {
        match self {
            // A busy hour is harmless load, so the other team has nothing to repair.
            Action::Escalate => fault.is_external() && fault.kind != Kind::BusyHour,
            Action::RollBack => fault.location == Location::Release,
            Action::Restart(node) | Action::Return(node) => {
                fault.nodes == [node] && fault.location == Location::Process
            }
            // The new machine runs the same release, so a bug in the release survives.
            Action::Replace(node) => {
                fault.nodes == [node] && fault.location != Location::Release && fault.needs_repair()
            }
            Action::Shed | Action::Remove(_) => false,
        }
    }
}

pub fn includes(plan: &[TimedAction], wanted: Action) -> bool {
    plan.iter().any(|timed| timed.action == wanted)
}

/// Returns when every action of `plan` has had its effect.
pub(crate) fn completed_at(plan: &[TimedAction]) -> Option<Instant> {
    plan.iter().map(|timed| timed.completed_at()).max()
}

/// Returns whether `plan` leaves the node out of service.
pub(crate) fn is_removed(plan: &[TimedAction], node: Node) -> bool {
    let latest = plan.iter().rfind(|timed| timed.action.node() == Some(node));
    latest.is_some_and(|timed| matches!(timed.action, Action::Remove(_)))
}

/// Returns whether an action of `plan` keeps the node stopped at `now`.
pub(crate) fn is_stopped(plan: &[TimedAction], node: Node, now: Instant) -> bool {
    let latest = plan.iter().rfind(|timed| timed.action.node() == Some(node));
    latest.is_some_and(|timed| timed.action == Action::Remove(node) || now < timed.completed_at())
}

/// Returns when `plan` ends the fault, if it does.
pub(super) fn cured_at(plan: &[TimedAction], fault: &Fault) -> Option<Instant> {
    let cures = plan.iter().filter(|timed| timed.action.cures(fault));
    cures.map(|timed| timed.completed_at()).min()
}

/// Returns whether `plan` has ended the fault by `now`.
pub(super) fn is_cured(plan: &[TimedAction], fault: &Fault, now: Instant) -> bool {
    cured_at(plan, fault).is_some_and(|at| at <= now)
}

/// Returns whether the node does useful work at `now`, after the actions of `plan`.
pub(super) fn is_working(
    situation: &Situation,
    plan: &[TimedAction],
    node: Node,
    now: Instant,
) -> bool {
    let is_disabled = situation.faults.iter().any(|fault| {
        fault.nodes.contains(&node)
            && fault.disables(situation.system)
            && !is_cured(plan, fault, now)
    });
    !is_disabled && !is_stopped(plan, node, now)
}

/// Returns whether enough of the node's peers work at `now` for the system to do without it.
pub(super) fn is_spare(
    situation: &Situation,
    plan: &[TimedAction],
    node: Node,
    now: Instant,
) -> bool {
    let peers = situation.system.peers(node).into_iter();
    let working_peers = peers.filter(|peer| is_working(situation, plan, *peer, now)).count();
    working_peers >= situation.system.peers_needed()
}

/// Lists what is still wrong once `plan` is complete.
pub(super) fn leftovers(situation: &Situation, plan: &Plan) -> Vec<Leftover> {
    let removed = situation.system.nodes().filter(|node| is_removed(plan, *node));
    let mut leftovers: Vec<Leftover> = removed.map(Leftover::OutOfService).collect();
    for (index, fault) in situation.faults.iter().enumerate() {
        if !fault.needs_repair() {
            continue;
        }
        if cured_at(plan, fault).is_none() {
            leftovers.push(Leftover::Fault(index));
        } else if fault.kind == Kind::ForgesValues
            && !includes(plan, Action::Replace(fault.nodes[0]))
        {
            leftovers.push(Leftover::Corrupt(fault.nodes[0]));
        }
    }
    leftovers
}
