//! The recommended response: stop the harm with the most reversible step, get help, remove the
//! cause, and only then rebuild.
//!
//! A step waits for a condition that the dashboard shows, and never for a time, so the response
//! works at any pace.

use faultlab_sim::Instant;

use super::Node;
use super::case::fault::{Fault, Kind, Location};
use super::case::situation::Situation;
use super::mitigation::{self, Action, Plan, TimedAction};
use super::observe::probe::PROBE_TIME;
use super::observe::telemetry::before;

/// The most times that a step checks its condition, at intervals of [`PROBE_TIME`]. The slowest
/// action that it can depend on needs six.
const WAITS_MAX: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Strategy {
    /// Sheds load or takes the faulty node out, if that helps, and then repairs.
    StopHarmFirst,
    RepairOnly,
}

/// The purposes of steps, in the order in which the steps are carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    StopHarm,
    GetHelp,
    RemoveCause,
    Rebuild,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Step {
    pub purpose: Purpose,
    pub action: Action,
    /// The index of the situation's fault that it is for.
    pub fault: usize,
    /// Whether it is needed only if a restart has not helped.
    pub is_fallback: bool,
    /// Whether the system cannot do without the node until other repairs are complete.
    pub awaits_peers: bool,
}

/// Lists the steps for all of the situation's faults.
pub(super) fn for_all_faults(situation: &Situation, strategy: Strategy) -> Vec<Step> {
    let indices: Vec<usize> = (0..situation.faults.len()).collect();
    for_faults(situation, &indices, strategy)
}

/// Lists the steps for the situation's faults at `indices`.
pub(super) fn for_faults(
    situation: &Situation,
    indices: &[usize],
    strategy: Strategy,
) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    for &index in indices {
        for action in actions_for(situation, &situation.faults[index], strategy) {
            if steps.iter().all(|step| step.action != action) {
                steps.push(Step::new(situation, index, action));
            }
        }
    }
    steps.sort_by_key(|step| {
        // A node is put back last, because nothing waits for that.
        let is_return = matches!(step.action, Action::Return(_));
        (step.purpose, is_return, step.awaits_peers)
    });
    steps
}

/// Lists the actions that deal with one fault. Its location decides the cure: a rollback for a
/// release, a restart for a process, and a replacement for a machine.
fn actions_for(situation: &Situation, fault: &Fault, strategy: Strategy) -> Vec<Action> {
    let stops_harm = strategy == Strategy::StopHarmFirst;
    let mut actions = Vec::new();
    if stops_harm && fault.kind == Kind::Surge {
        actions.push(Action::Shed);
    }
    if fault.needs_escalation() {
        actions.push(Action::Escalate);
    }
    if fault.location == Location::Release {
        actions.push(Action::RollBack);
    }

    if let [node] = fault.nodes[..]
        && fault.needs_repair()
    {
        let is_removed = stops_harm && does_removal_help(situation, fault, node);
        actions.extend(node_repairs(fault, node, is_removed));
    }
    actions
}

/// Lists the actions that repair a fault of `node` alone. `is_removed` tells whether to take the
/// node out first.
fn node_repairs(fault: &Fault, node: Node, is_removed: bool) -> Vec<Action> {
    // A node that answers nothing may have a hung process or a dead machine. So it gets a restart,
    // and then a replacement as a fallback.
    let may_be_process = fault.is_silent() || fault.location == Location::Process;
    let may_be_machine = fault.is_silent() || fault.location == Location::Machine;
    // A node that forged values needs new data, wherever the fault is.
    let has_bad_data = fault.kind == Kind::ForgesValues;

    let mut actions = Vec::new();
    if is_removed {
        actions.push(Action::Remove(node));
    }
    if may_be_process {
        actions.push(Action::Restart(node));
    }
    if may_be_machine || has_bad_data {
        actions.push(Action::Replace(node));
    } else if is_removed {
        actions.push(Action::Return(node));
    }
    actions
}

/// Returns whether taking the fault's `node` out stops harm that would otherwise go on.
fn does_removal_help(situation: &Situation, fault: &Fault, node: Node) -> bool {
    // For a fault in the process, a restart stops the harm just as quickly.
    if fault.location == Location::Process {
        return false;
    }
    // A node that is down does no harm, unless it keeps restarting.
    let is_crash_loop = matches!(fault.kind, Kind::CrashLoop | Kind::FullDisk);
    if fault.disables(situation.system) && !is_crash_loop {
        return false;
    }
    // Take the node out only if the system can do without it.
    let peers = situation.system.peers(node).into_iter();
    let healthy_peers = peers.filter(|peer| !needs_repair(situation, *peer)).count();
    healthy_peers >= situation.system.peers_needed()
}

fn needs_repair(situation: &Situation, node: Node) -> bool {
    situation.faults.iter().any(|fault| fault.needs_repair() && fault.nodes.contains(&node))
}

/// Gives each step the first time from `start` on at which its condition holds. If the condition
/// never holds, the step does not wait. For example, a replacement would wait for ever for a quorum
/// if `steps` leaves another fault unrepaired.
pub(super) fn plan(situation: &Situation, steps: &[Step], start: Instant) -> Plan {
    let mut plan = Plan::new();
    let mut now = start;
    for step in steps.iter().filter(|step| step.is_needed(situation)) {
        let times = std::iter::successors(Some(now), |at| Some(*at + PROBE_TIME));
        now = times.take(WAITS_MAX).find(|at| step.is_due(situation, &plan, *at)).unwrap_or(now);
        plan.push(TimedAction { at: now, action: step.action });
        // As for the learner, every action but escalating takes time.
        if step.action != Action::Escalate {
            now += PROBE_TIME;
        }
    }
    plan
}

impl Step {
    fn new(situation: &Situation, fault: usize, action: Action) -> Step {
        let purpose = match action {
            Action::Shed | Action::Remove(_) => Purpose::StopHarm,
            Action::Escalate => Purpose::GetHelp,
            Action::RollBack | Action::Restart(_) => Purpose::RemoveCause,
            Action::Replace(_) | Action::Return(_) => Purpose::Rebuild,
        };
        let is_fallback = purpose == Purpose::Rebuild && situation.faults[fault].is_silent();
        let awaits_peers = match action {
            Action::Replace(node) => !is_replaceable(situation, &[], node, situation.onset),
            _ => false,
        };
        Step { purpose, action, fault, is_fallback, awaits_peers }
    }

    /// A fallback is not needed if the restart before it cures the fault.
    fn is_needed(self, situation: &Situation) -> bool {
        !self.is_fallback || situation.faults[self.fault].location != Location::Process
    }

    /// Returns whether the step's condition holds at `now`, after the actions of `plan`.
    fn is_due(self, situation: &Situation, plan: &Plan, now: Instant) -> bool {
        let fault = &situation.faults[self.fault];
        let is_cured = mitigation::is_cured(plan, fault, now);
        match self.action {
            Action::Return(_) => is_cured,
            Action::Replace(node) => {
                let awaits_rollback = fault.location == Location::Release && !is_cured;
                !awaits_rollback && is_replaceable(situation, plan, node, now)
            }
            _ => true,
        }
    }
}

fn is_replaceable(situation: &Situation, plan: &[TimedAction], node: Node, now: Instant) -> bool {
    // A node without data that is down already can always be replaced.
    if !situation.system.has_data(node) && !mitigation::is_working(situation, plan, node, now) {
        return true;
    }
    // Require that the peers were already working one step ago. A peer needs that time to catch up,
    // and to show on the dashboard that it has.
    mitigation::is_spare(situation, plan, node, before(now, PROBE_TIME))
}
