//! Carries out a *plan*, a list of timed repair actions, in the simulator.
//!
//! The simulator has no repair actions. So each action becomes faults that stop a node or reject
//! requests, and heals of the faults that it cures. These changes are then written either as inputs
//! to a run, or as a scenario for the lab.
//!
//! For example, taking a replica out injects a crash-stop fault, and putting it back heals that
//! fault. An action's changes depend on the actions before it, so the functions named `*_of_last`
//! take a plan up to and including the action that they translate.

use faultlab_lab::Scenario;
use faultlab_lab::scenario::{PlannedFault, PlannedSwitch};
use faultlab_protocols::faults::{self, FaultSpec};
use faultlab_protocols::workloads::register::BUDGET;
use faultlab_sim::model::work_queue::{DEADLINES, SHEDDING};
use faultlab_sim::{CrashDurability, FaultId, Input, Instant, Rate, Span, TimedInput};

use super::case::fault::{self, target};
use super::case::situation::Situation;
use super::mitigation::{
    Action, Plan, SHEDDING_TIME, TimedAction, completed_at, is_removed, is_working,
};
use super::observe::telemetry::before;
use super::{Node, System};

/// The switches with which the store sheds load.
const SHEDDING_SWITCHES: [&str; 3] = [SHEDDING, DEADLINES, BUDGET];

/// The faults that an action cures end this long before the node starts again.
const HEAD_START: Span = Span::millis(1);
/// The shortest simulated time, which makes one event follow another.
const MOMENT: Span = Span(1);

/// What an action does to the simulation.
enum Change {
    Inject { id: FaultId, spec: FaultSpec, lasts: Option<Span> },
    Heal(FaultId),
    Set { switch: &'static str, on: bool },
}

struct TimedChange {
    at: Instant,
    change: Change,
}

struct TimedFault {
    at: Instant,
    spec: FaultSpec,
}

/// Returns the inputs that carry out a whole plan.
pub(super) fn inputs(situation: &Situation, plan: &[TimedAction]) -> Vec<TimedInput> {
    (1..=plan.len()).flat_map(|count| inputs_of_last(situation, &plan[..count])).collect()
}

/// Returns the inputs that carry out the last action of a plan.
pub(super) fn inputs_of_last(situation: &Situation, plan: &[TimedAction]) -> Vec<TimedInput> {
    let mut inputs = Vec::new();
    for TimedChange { at, change } in changes_of_last(situation, plan) {
        let input = match change {
            Change::Inject { id, spec, lasts } => injection(situation.system, id, &spec, lasts),
            Change::Heal(id) => Input::Heal(id),
            Change::Set { switch, on } => Input::Set { switch, on },
        };
        inputs.push(TimedInput { at, input });
    }
    inputs
}

/// Returns the input that injects a fault, which heals itself after `lasts` if that is given.
pub(super) fn injection(
    system: System,
    id: FaultId,
    spec: &FaultSpec,
    lasts: Option<Span>,
) -> Input {
    let node_count = system.nodes().count() as u16;
    Input::Inject(id, faultlab_sim::Plan { heal_after: lasts, ..faults::plan(spec, node_count) })
}

/// Returns the situation's scenario with the plan in it.
pub(super) fn scenario(situation: &Situation, plan: &Plan) -> Scenario {
    let mut scenario = situation.scenario();
    for count in 1..=plan.len() {
        for TimedChange { at, change } in changes_of_last(situation, &plan[..count]) {
            add_change(&mut scenario, Span(at.0), change);
        }
    }
    // Extend the scenario until every action has had its effect, and any load shedding has ended.
    if let Some(completed_at) = completed_at(plan) {
        let end = Span(completed_at.0) + SHEDDING_TIME + Span::secs(1);
        scenario.until = scenario.until.max(end);
    }
    scenario
}

fn add_change(scenario: &mut Scenario, at: Span, change: Change) {
    match change {
        Change::Inject { id, spec, lasts } => scenario.faults.push(PlannedFault {
            id: format!("response-{}", id.0),
            at,
            until: lasts.map(|lasts| at + lasts),
            fault: spec,
        }),
        Change::Heal(id) => {
            // A scenario has no heals, so end the fault earlier. An id is the fault's position,
            // from 1.
            let fault = &mut scenario.faults[id.0 as usize - 1];
            fault.until = Some(fault.until.map_or(at, |until| until.min(at)));
        }
        Change::Set { switch, on } => {
            scenario.switches.push(PlannedSwitch { at, switch: switch.to_owned(), on });
        }
    }
}

/// Returns the changes that carry out the last action of a plan: the faults that it injects, the
/// switches that it sets, and the heals of the faults that it ends.
fn changes_of_last(situation: &Situation, plan: &[TimedAction]) -> Vec<TimedChange> {
    let Some((&TimedAction { at: now, action }, earlier)) = plan.split_last() else {
        return Vec::new();
    };
    let mut changes = Vec::new();

    let lasts = (action == Action::Shed).then_some(SHEDDING_TIME);
    let FaultId(first_id) = next_fault_id(situation, earlier);
    for (id, TimedFault { at, spec }) in (first_id..).zip(faults_of_last(situation, plan)) {
        changes.push(TimedChange { at, change: Change::Inject { id: FaultId(id), spec, lasts } });
    }

    if action == Action::Shed && situation.system == System::Store {
        let start = now + MOMENT;
        for (at, on) in [(start, true), (start + SHEDDING_TIME, false)] {
            for switch in SHEDDING_SWITCHES {
                changes.push(TimedChange { at, change: Change::Set { switch, on } });
            }
        }
    }

    let healed_at = before(now + action.duration(), HEAD_START);
    for id in faults_ended_by(situation, earlier, action) {
        changes.push(TimedChange { at: healed_at, change: Change::Heal(id) });
    }
    changes
}

/// Returns the id of the first fault that is injected after `plan`. A fault's id seeds its random
/// values, so it must be its position in the lab's scenario.
fn next_fault_id(situation: &Situation, plan: &[TimedAction]) -> FaultId {
    let injected: usize =
        (1..=plan.len()).map(|count| faults_of_last(situation, &plan[..count]).len()).sum();
    FaultId(situation.fault_count() + injected as u32 + 1)
}

/// Lists the simulator's faults that `action` ends: those that it is the first to cure, and the
/// one that keeps its node out of service.
fn faults_ended_by(situation: &Situation, earlier: &[TimedAction], action: Action) -> Vec<FaultId> {
    let mut ids = Vec::new();
    for (index, fault) in situation.faults.iter().enumerate() {
        let was_cured = earlier.iter().any(|other| other.action.cures(fault));
        if action.cures(fault) && !was_cured {
            ids.extend(situation.fault_ids(index));
        }
    }
    if let Some(node) = action.node() {
        ids.extend(removal_fault(situation, earlier, node));
    }
    ids
}

/// Returns the id of the fault that keeps `node` out of service, if the last action of `plan` on
/// that node took it out.
fn removal_fault(situation: &Situation, plan: &[TimedAction], node: Node) -> Option<FaultId> {
    let latest = plan.iter().rposition(|timed| timed.action.node() == Some(node))?;
    if plan[latest].action != Action::Remove(node) {
        return None;
    }
    // Ids are consecutive, so the removal's fault has the next id after the actions before it.
    Some(next_fault_id(situation, &plan[..latest]))
}

/// Returns the faults that carry out the last action of a plan.
fn faults_of_last(situation: &Situation, plan: &[TimedAction]) -> Vec<TimedFault> {
    let Some((&TimedAction { at: now, action }, earlier)) = plan.split_last() else {
        return Vec::new();
    };
    let Some(spec) = fault_of(situation.system, action) else { return Vec::new() };
    let fault = TimedFault { at: now + MOMENT, spec };

    // The simulator erases a disk by a crash, which affects only a running node. So a replica that
    // is down gets a second, very brief crash just after it starts again.
    if let Action::Replace(node) = action
        && situation.system == System::Store
        && !is_working(situation, earlier, node, now)
    {
        let wipe_after = |start| TimedFault { at: start + MOMENT, spec: wipe(node, HEAD_START) };
        if is_removed(earlier, node) {
            // The removal already keeps the node down, and the node starts when that is healed.
            return vec![wipe_after(before(now + action.duration(), HEAD_START))];
        }
        return vec![fault, wipe_after(now + action.duration() + MOMENT)];
    }
    vec![fault]
}

/// Returns the fault by which the simulator stops a node or rejects requests.
fn fault_of(system: System, action: Action) -> Option<FaultSpec> {
    Some(match (action, system) {
        // These only heal faults or set switches.
        (Action::Escalate | Action::RollBack | Action::Return(_), _)
        | (Action::Shed, System::Store) => return None,
        (Action::Shed, System::Services) => {
            // The instances of `web`, the first service, reject half of all requests.
            let front: Vec<Node> = system.nodes().filter(|node| system.depth(*node) == 0).collect();
            FaultSpec::Errors { node: target(&front), rate: Rate::ppm(500_000) }
        }
        (Action::Replace(node), System::Store) => wipe(node, action.duration()),
        (Action::Restart(node) | Action::Replace(node), _) => {
            fault::restart(system, node, action.duration())
        }
        (Action::Remove(node), System::Store) => FaultSpec::CrashStop { node: target(&[node]) },
        (Action::Remove(node), System::Services) => {
            FaultSpec::Kill { node: target(&[node]), down: None }
        }
    })
}

fn wipe(node: Node, down: Span) -> FaultSpec {
    FaultSpec::CrashRecovery { node: target(&[node]), disk: CrashDurability::Wiped, down }
}
