//! What a learner can do about an incident: what each action repairs, and its simulator inputs.

use super::case::fault::{self, Fault, Home, Kind, target};
use super::case::story::Story;
use super::observe::telemetry::before;
use super::{Node, System};
use crate::faults::{self, FaultSpec};
use crate::sim::model::work_queue::{DEADLINES, SHEDDING};
use crate::sim::{self, CrashDurability, FaultId, Input, Instant, Rate, Span, TimedInput};
use crate::workloads::register::BUDGET;

/// How long load shedding stays on.
pub(crate) const SHEDDING_TIME: Span = Span::secs(15);
/// The switches with which the store sheds load.
const SHEDDING_SWITCHES: [&str; 3] = [SHEDDING, DEADLINES, BUDGET];

/// Actions with their times. An empty plan is to wait.
pub(crate) type Plan = Vec<(Instant, Action)>;

/// The variants go from the least to the most invasive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Action {
    /// Calls the team that looks after the network, the power and the clients.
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
    /// The story's fault at this index.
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

    /// Returns a number that tells this action from the others at the same time.
    const fn slot(self) -> usize {
        match self {
            Action::Restart(node) => 10 + node.0,
            Action::Remove(node) => 20 + node.0,
            Action::Replace(node) => 30 + node.0,
            _ => 1,
        }
    }
}

/// Returns when `plan` took the node out of service, if it is still out.
pub(crate) fn removed_at(plan: &[(Instant, Action)], node: Node) -> Option<Instant> {
    let (at, latest) = plan.iter().rfind(|(_, action)| action.node() == Some(node))?;
    (*latest == Action::Remove(node)).then_some(*at)
}

pub(super) fn leftovers(story: &Story, plan: &Plan) -> Vec<Leftover> {
    let out = story.system.nodes().filter(|node| removed_at(plan, *node).is_some());
    let mut left: Vec<Leftover> = out.map(Leftover::OutOfService).collect();
    let done = |is: &dyn Fn(Action) -> bool| -> Vec<Instant> {
        plan.iter().filter(|(_, it)| is(*it)).map(|(at, it)| *at + it.takes()).collect()
    };
    for (index, fault) in story.faults.iter().enumerate().filter(|(_, it)| it.needs_repair()) {
        let Some(cured) = done(&|it| it.cures(fault)).into_iter().min() else {
            left.push(Leftover::Fault(index));
            continue;
        };
        if fault.kind == Kind::ForgesValues {
            let rebuilds = done(&|it| it == Action::Replace(fault.nodes[0]));
            left.extend(
                rebuilds.iter().all(|at| *at < cured).then_some(Leftover::Corrupt(fault.nodes[0])),
            );
        }
    }
    left
}

pub(super) fn inputs(story: &Story, plan: &Plan) -> Vec<TimedInput> {
    (1..=plan.len()).flat_map(|count| inputs_of_last(story, &plan[..count])).collect()
}

/// Returns the inputs that carry out the last action of a plan, right after its time.
pub(super) fn inputs_of_last(story: &Story, plan: &[(Instant, Action)]) -> Vec<TimedInput> {
    let Some((&(now, action), earlier)) = plan.split_last() else { return Vec::new() };
    let (system, at) = (story.system, now + Span(1));
    let inject = |spec, lasts| vec![injection(system, (at, action.slot()), &spec, lasts)];
    let mut inputs = match (action, system) {
        (Action::Escalate | Action::RollBack | Action::Return(_), _) => Vec::new(),
        (Action::Shed, System::Store) => {
            let set = |at, on| {
                SHEDDING_SWITCHES.map(|switch| TimedInput { at, input: Input::Set { switch, on } })
            };
            [set(at, true), set(at + SHEDDING_TIME, false)].concat()
        }
        (Action::Shed, System::Services) => {
            let front: Vec<Node> = system.nodes().filter(|it| system.depth(*it) == 0).collect();
            inject(
                FaultSpec::Errors { node: target(&front), rate: Rate::ppm(500_000) },
                Some(SHEDDING_TIME),
            )
        }
        (Action::Replace(node), System::Store) => {
            let (node, disk) = (target(&[node]), CrashDurability::Wiped);
            inject(FaultSpec::CrashRecovery { node, disk, down: action.takes() }, None)
        }
        (Action::Restart(node) | Action::Replace(node), _) => {
            inject(fault::restart(system, node, action.takes()), None)
        }
        (Action::Remove(node), System::Store) => {
            inject(FaultSpec::CrashStop { node: target(&[node]) }, None)
        }
        (Action::Remove(node), System::Services) => {
            inject(FaultSpec::Kill { node: target(&[node]), down: None }, None)
        }
    };
    let is_cured =
        |fault: &Fault| action.cures(fault) && !earlier.iter().any(|(_, it)| it.cures(fault));
    let cured = (0..story.faults.len()).filter(|index| is_cured(&story.faults[*index]));
    let removal = action
        .node()
        .and_then(|node| Some(id(removed_at(earlier, node)?, Action::Remove(node).slot())));
    // The faults end just before the node starts again.
    let at = before(now + action.takes(), Span::millis(1));
    let ids = cured.flat_map(|index| story.fault_ids(index)).chain(removal);
    inputs.extend(ids.map(|id| TimedInput { at, input: Input::Heal(id) }));
    inputs
}

const fn id(at: Instant, slot: usize) -> FaultId {
    FaultId((at.0 / 1_000 * 100) as u32 + slot as u32)
}

/// Returns an input that injects `spec`. `slot` is below 100, and unique at the time `at`.
pub(super) fn injection(
    system: System,
    (at, slot): (Instant, usize),
    spec: &FaultSpec,
    lasts: Option<Span>,
) -> TimedInput {
    let plan = sim::Plan { heal_after: lasts, ..faults::plan(spec, system.nodes().count() as u16) };
    TimedInput { at, input: Input::Inject(id(at, slot), plan) }
}
