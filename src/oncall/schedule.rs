//! Carries out a plan in the simulator: as inputs to a run, or as a scenario for the lab.

use super::case::fault::{self, Fault, target};
use super::case::situation::Situation;
use super::mitigation::{Action, Plan, SHEDDING_TIME, completed_at, removed_at, works};
use super::observe::telemetry::before;
use super::{Node, System};
use crate::faults::{self, FaultSpec};
use crate::lab::Scenario;
use crate::lab::scenario::{PlannedFault, PlannedSwitch};
use crate::sim::model::work_queue::{DEADLINES, SHEDDING};
use crate::sim::{self, CrashDurability, FaultId, Input, Instant, Rate, Span, TimedInput};
use crate::workloads::register::BUDGET;

/// The switches with which the store sheds load.
const SHEDDING_SWITCHES: [&str; 3] = [SHEDDING, DEADLINES, BUDGET];

/// The faults that an action cures end this long before the node starts again.
const HEAD_START: Span = Span::millis(1);

/// What an action does to the simulation.
enum Change {
    Inject { id: FaultId, spec: FaultSpec, lasts: Option<Span> },
    Heal(FaultId),
    Set(&'static str, bool),
}

/// Returns the fault by which the simulator stops a node or rejects requests.
fn fault_of(system: System, action: Action) -> Option<FaultSpec> {
    Some(match (action, system) {
        (Action::Escalate | Action::RollBack | Action::Return(_), _)
        | (Action::Shed, System::Store) => return None,
        (Action::Shed, System::Services) => {
            let front: Vec<Node> = system.nodes().filter(|it| system.depth(*it) == 0).collect();
            FaultSpec::Errors { node: target(&front), rate: Rate::ppm(500_000) }
        }
        (Action::Replace(node), System::Store) => wipe(node, action.takes()),
        (Action::Restart(node) | Action::Replace(node), _) => {
            fault::restart(system, node, action.takes())
        }
        (Action::Remove(node), System::Store) => FaultSpec::CrashStop { node: target(&[node]) },
        (Action::Remove(node), System::Services) => {
            FaultSpec::Kill { node: target(&[node]), down: None }
        }
    })
}

/// Returns the faults that carry out the last action of a plan, with their times.
fn faults_of_last(situation: &Situation, plan: &[(Instant, Action)]) -> Vec<(Instant, FaultSpec)> {
    let Some((&(now, action), earlier)) = plan.split_last() else { return Vec::new() };
    let mut faults =
        Vec::from_iter(fault_of(situation.system, action).map(|it| (now + Span(1), it)));
    // A crash wipes only the disk of a running node. One that is down already is wiped as it starts.
    if let (Action::Replace(node), System::Store) = (action, situation.system)
        && !works(situation, earlier, node, now)
    {
        faults.retain(|_| removed_at(earlier, node).is_none());
        let is_held = !faults.is_empty();
        let starts = if is_held {
            now + action.takes() + Span(1)
        } else {
            before(now + action.takes(), HEAD_START)
        };
        faults.push((starts + Span(1), wipe(node, HEAD_START)));
    }
    faults
}

fn wipe(node: Node, down: Span) -> FaultSpec {
    FaultSpec::CrashRecovery { node: target(&[node]), disk: CrashDurability::Wiped, down }
}

/// Returns the changes that carry out the last action of a plan.
fn changes_of_last(situation: &Situation, plan: &[(Instant, Action)]) -> Vec<(Instant, Change)> {
    let Some((&(now, action), earlier)) = plan.split_last() else { return Vec::new() };
    // A fault's id seeds its random values, so it must be its position in the lab's scenario.
    let first_id = |step: usize| {
        let injected =
            (1..=step).map(|count| faults_of_last(situation, &plan[..count]).len() as u32);
        situation.fault_count() + injected.sum::<u32>() + 1
    };
    let (lasts, mut changes) = ((action == Action::Shed).then_some(SHEDDING_TIME), Vec::new());
    for (id, (at, spec)) in (first_id(earlier.len())..).zip(faults_of_last(situation, plan)) {
        changes.push((at, Change::Inject { id: FaultId(id), spec, lasts }));
    }
    if (action, situation.system) == (Action::Shed, System::Store) {
        for (at, on) in [(now + Span(1), true), (now + Span(1) + SHEDDING_TIME, false)] {
            changes.extend(SHEDDING_SWITCHES.map(|switch| (at, Change::Set(switch, on))));
        }
    }
    let is_cured =
        |fault: &Fault| action.cures(fault) && !earlier.iter().any(|(_, it)| it.cures(fault));
    let cured = (0..situation.faults.len()).filter(|index| is_cured(&situation.faults[*index]));
    let latest =
        earlier.iter().rposition(|(_, it)| it.node().is_some() && it.node() == action.node());
    let removal = latest
        .filter(|step| matches!(earlier[*step].1, Action::Remove(_)))
        .map(|step| FaultId(first_id(step)));
    let at = before(now + action.takes(), HEAD_START);
    let ids = cured.flat_map(|index| situation.fault_ids(index)).chain(removal);
    changes.extend(ids.map(|id| (at, Change::Heal(id))));
    changes
}

pub(super) fn inputs(situation: &Situation, plan: &Plan) -> Vec<TimedInput> {
    (1..=plan.len()).flat_map(|count| inputs_of_last(situation, &plan[..count])).collect()
}

pub(super) fn inputs_of_last(situation: &Situation, plan: &[(Instant, Action)]) -> Vec<TimedInput> {
    let input = |(at, change)| match change {
        Change::Inject { id, spec, lasts } => injection(situation.system, (at, id), &spec, lasts),
        Change::Heal(id) => TimedInput { at, input: Input::Heal(id) },
        Change::Set(switch, on) => TimedInput { at, input: Input::Set { switch, on } },
    };
    changes_of_last(situation, plan).into_iter().map(input).collect()
}

pub(super) fn injection(
    system: System,
    (at, id): (Instant, FaultId),
    spec: &FaultSpec,
    lasts: Option<Span>,
) -> TimedInput {
    let plan = sim::Plan { heal_after: lasts, ..faults::plan(spec, system.nodes().count() as u16) };
    TimedInput { at, input: Input::Inject(id, plan) }
}

/// Returns the situation's scenario with the plan in it.
pub(super) fn scenario(situation: &Situation, plan: &Plan) -> Scenario {
    let mut scenario = situation.scenario();
    for step in 1..=plan.len() {
        for (Instant(at), change) in changes_of_last(situation, &plan[..step]) {
            let at = Span(at);
            match change {
                Change::Inject { id, spec, lasts } => {
                    let (id, until) = (format!("response-{}", id.0), lasts.map(|it| at + it));
                    scenario.faults.push(PlannedFault { id, at, until, fault: spec });
                }
                Change::Heal(id) => {
                    let until = &mut scenario.faults[id.0 as usize - 1].until;
                    *until = Some(until.map_or(at, |it| it.min(at)));
                }
                Change::Set(switch, on) => {
                    scenario.switches.push(PlannedSwitch { at, switch: switch.to_owned(), on });
                }
            }
        }
    }
    let end = completed_at(plan).map(|at| Span(at.0) + SHEDDING_TIME + Span::secs(1));
    scenario.until = scenario.until.max(end.unwrap_or_default());
    scenario
}
