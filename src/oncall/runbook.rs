//! The recommended response: stop the harm with the most reversible step, get help, remove the
//! cause, and only then rebuild.
//!
//! A step waits for a condition that the dashboard shows, and never for a time, so the response
//! works at any pace.

use super::Node;
use super::case::fault::{Fault, Home, Kind};
use super::case::situation::Situation;
use super::mitigation::{self, Action, Plan};
use super::observe::probe::PROBE_TIME;
use super::observe::telemetry::before;
use crate::sim::Instant;
use crate::sim::collections::Sort;

/// The most steps that one action waits. The slowest action that it can depend on needs six.
const WAITS_MAX: usize = 8;

/// In the order in which they are carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Purpose {
    StopHarm,
    GetHelp,
    RemoveCause,
    Rebuild,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Step {
    pub purpose: Purpose,
    pub action: Action,
    /// The index of the situation's fault that it is for.
    pub fault: usize,
    /// Whether it is needed only if a restart has not helped.
    pub is_fallback: bool,
    /// Whether the system cannot do without the node until other repairs are complete.
    pub awaits_peers: bool,
}

/// Returns whether taking the fault's node out stops harm that would otherwise go on.
fn drains(situation: &Situation, fault: &Fault) -> bool {
    let [node] = fault.nodes[..] else { return false };
    let is_faulty = |it: &Node| {
        situation.faults.iter().any(|other| other.needs_repair() && other.nodes.contains(it))
    };
    let sound_peers = situation.system.peers(node).iter().filter(|it| !is_faulty(it)).count();
    // A node that is down does no harm, unless it keeps coming back. For a fault in the
    // process, a restart stops the harm just as quickly.
    let is_active =
        !fault.disables(situation.system) || matches!(fault.kind, Kind::CrashLoop | Kind::FullDisk);
    is_active && fault.home != Home::Process && sound_peers >= situation.system.peers_needed()
}

fn steps_for(situation: &Situation, index: usize, stops_harm: bool) -> Vec<Step> {
    let (fault, mut steps) = (&situation.faults[index], Vec::new());
    let mut add = |is_needed: bool, purpose, action| {
        let is_fallback = purpose == Purpose::Rebuild && fault.is_silent();
        let step = Step { purpose, action, fault: index, is_fallback, awaits_peers: false };
        steps.extend(is_needed.then_some(step));
    };
    add(stops_harm && fault.kind == Kind::Surge, Purpose::StopHarm, Action::Shed);
    add(fault.needs_escalation(), Purpose::GetHelp, Action::Escalate);
    add(fault.home == Home::Release, Purpose::RemoveCause, Action::RollBack);
    if let ([node], true) = (&fault.nodes[..], fault.needs_repair()) {
        let is_drained = stops_harm && drains(situation, fault);
        let is_replaced =
            fault.is_silent() || fault.home == Home::Machine || fault.kind == Kind::ForgesValues;
        add(is_drained, Purpose::StopHarm, Action::Remove(*node));
        let is_restarted = fault.is_silent() || fault.home == Home::Process;
        add(is_restarted, Purpose::RemoveCause, Action::Restart(*node));
        add(is_replaced, Purpose::Rebuild, Action::Replace(*node));
        add(is_drained && !is_replaced, Purpose::Rebuild, Action::Return(*node));
    }
    steps
}

/// Lists the steps for the situation's faults at `faults`. Without `stops_harm`, it only repairs.
pub(super) fn steps(situation: &Situation, faults: &[usize], stops_harm: bool) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    for mut step in faults.iter().flat_map(|index| steps_for(situation, *index, stops_harm)) {
        if let Action::Replace(node) = step.action {
            step.awaits_peers = !is_replaceable(situation, &[], node, situation.onset);
        }
        if steps.iter().all(|it| it.action != step.action) {
            steps.push(step);
        }
    }
    // A node is put back last, because nothing waits for that.
    steps.order_by_key(|it| (it.purpose, matches!(it.action, Action::Return(_)), it.awaits_peers));
    steps
}

fn is_replaceable(
    situation: &Situation,
    plan: &[(Instant, Action)],
    node: Node,
    now: Instant,
) -> bool {
    // A node without data that is down already can always be replaced.
    let is_idle =
        !situation.system.has_data(node) && !mitigation::works(situation, plan, node, now);
    // A peer needs a step to catch up, and to show on the dashboard that it has.
    is_idle || mitigation::is_spare(situation, plan, node, before(now, PROBE_TIME))
}

impl Step {
    pub(super) fn is_needed(self, situation: &Situation) -> bool {
        !self.is_fallback || situation.faults[self.fault].home != Home::Process
    }

    /// Returns whether the step's condition holds at `now`, after the actions of `plan`.
    pub(super) fn is_due(self, situation: &Situation, plan: &Plan, now: Instant) -> bool {
        let fault = &situation.faults[self.fault];
        let is_cured = mitigation::cured_at(plan, fault).is_some_and(|at| at <= now);
        match self.action {
            Action::Return(_) => is_cured,
            Action::Replace(node) => {
                (is_cured || fault.home != Home::Release)
                    && is_replaceable(situation, plan, node, now)
            }
            _ => true,
        }
    }
}

/// Carries out the steps from `now` on, each as soon as it is due. One that never is, because
/// `steps` leaves another fault alone, is carried out regardless.
pub(super) fn plan(situation: &Situation, steps: &[Step], mut now: Instant) -> Plan {
    let mut plan = Plan::new();
    for step in steps.iter().filter(|it| it.is_needed(situation)) {
        let mut times =
            std::iter::successors(Some(now), |at| Some(*at + PROBE_TIME)).take(WAITS_MAX);
        now = times.find(|at| step.is_due(situation, &plan, *at)).unwrap_or(now);
        plan.push((now, step.action));
        if step.action != Action::Escalate {
            now += PROBE_TIME;
        }
    }
    plan
}
