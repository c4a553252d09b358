//! Rewrites a run's inputs so that each fault is pinned to the nodes that it actually affected.
//!
//! Removing one fault can change the leader, and with it the target of a later fault aimed at "the
//! leader". A rerun therefore applies the remaining faults exactly as before: the same primitives,
//! on the same nodes, at the same times. A *primitive* is one low-level step of a fault's `Plan`,
//! such as cutting a link.
//!
//! - `pinned` and `pin` fix both times and targets, for reruns of a period that is over.
//! - `named` and `name_targets` fix only the targets, for reruns that go on with a live run.
//! - `without` removes faults, and `widened` extends one to a majority of the nodes.

use std::iter::zip;
use std::ops::ControlFlow;

use faultlab_lab::Session;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, EventId, EventKind, FaultId, FaultPrimitive, Input, Instant, NodeSelector, Plan,
    Record, Span, StartCondition, TimedInput, TraceLevel,
};

use crate::causes::containment::contained_by_placement::majority;
use crate::causes::trace::index::Memory;

/// A fault primitive as it was applied, with its targets resolved to nodes.
struct AppliedStep {
    at: Instant,
    primitive: FaultPrimitive,
}

/// Returns a session's inputs with each fault pinned. If the session has discarded records, the run
/// is replayed to recover the applied primitives.
pub fn pinned(session: &Session) -> Vec<TimedInput> {
    let applied = applied_until(session, session.clock());
    pin(session.journal(), &applied.iter().collect::<Vec<_>>())
}

/// Rewrites each fault in `inputs` to use the times and target nodes at which it was actually
/// applied. `applied` holds the trace records of the applied fault primitives.
pub(crate) fn pin(inputs: &[TimedInput], applied: &[&Record]) -> Vec<TimedInput> {
    let steps_by_fault = applied_by_fault(applied);
    let mut pinned = inputs.to_vec();
    for timed in &mut pinned {
        if let Input::Inject(fault, plan) = &mut timed.input {
            let steps = steps_by_fault.get(fault).map_or(&[][..], Vec::as_slice);
            *plan = pin_plan(plan, timed.at, steps);
        }
    }
    pinned
}

/// Rewrites a fault's plan to the steps that were actually applied, with their actual times and
/// targets. The other steps had no effect on the run.
fn pin_plan(plan: &Plan, injected_at: Instant, applied: &[AppliedStep]) -> Plan {
    let planned = planned_delays(plan);
    let mut steps = Vec::new();
    for step in applied {
        let delay = step.at.since(injected_at);
        // A step that ran at an unplanned time was waiting for a leader to be elected. Schedule it
        // 1 µs later so that it still follows the election: at equal timestamps, scheduled inputs
        // run before all other events.
        let delay = if planned.contains(&delay) { delay } else { delay + Span(1) };
        steps.push((StartCondition::After(delay), step.primitive.clone()));
    }
    if plan.bake_time.is_some() {
        // A plan with a `bake_time` is a staged rollout, which halts at an unhealthy node. Keep the
        // steps that were never applied, because the rollout may get further in a rerun.
        steps.extend(plan.steps.iter().skip(applied.len()).cloned());
    }
    Plan { after: None, steps, follow_ups: Vec::new(), ..plan.clone() }
}

/// Lists the times after its injection for which `plan` schedules a primitive.
fn planned_delays(plan: &Plan) -> Vec<Span> {
    let mut delays = Vec::new();
    for (start, _) in &plan.steps {
        let StartCondition::After(delay) = *start else { continue };
        delays.push(delay);
        // The follow-ups of a single step are timed from that step.
        if plan.steps.len() == 1 {
            delays.extend(
                plan.follow_ups.iter().map(|(follow_up_delay, _)| delay + *follow_up_delay),
            );
        }
    }
    delays
}

/// Returns the inputs of an ongoing session, with targets such as "the leader" replaced by the
/// nodes that they resolved to. Unlike [`pinned`], this keeps the steps of each fault that have not
/// been applied yet.
pub(crate) fn named(session: &Session) -> Vec<TimedInput> {
    // Only the faults that target a role need resolving, so the records are needed only until just
    // after the last of those was applied.
    let last_leader_fault = session
        .faults()
        .iter()
        .filter(|(fault, _)| fault.spec.wants_leader())
        .filter_map(|(fault, _)| session.fault_history(fault.id).applied)
        .map(|applied| applied.at)
        .max();
    let applied = applied_until(session, last_leader_fault.unwrap_or_default() + Span(1));
    name_targets(session.journal(), &applied.iter().collect::<Vec<_>>())
}

/// Like [`named`], with the records of the applied fault primitives.
pub(crate) fn name_targets(inputs: &[TimedInput], applied: &[&Record]) -> Vec<TimedInput> {
    let steps_by_fault = applied_by_fault(applied);
    let mut inputs = inputs.to_vec();
    for timed in &mut inputs {
        if let Input::Inject(fault, plan) = &mut timed.input
            && let Some(steps) = steps_by_fault.get(fault)
        {
            resolve_targets(plan, steps);
        }
    }
    inputs
}

fn resolve_targets(plan: &mut Plan, applied: &[AppliedStep]) {
    // Pair each planned target, such as "the leader", with the nodes that it resolved to. The trace
    // records the applied steps in plan order, so the two lists can be zipped.
    let mut resolutions = Vec::new();
    for ((_, primitive), step) in zip(&plan.steps, applied) {
        resolutions.extend(zip(groups(primitive).cloned(), groups(&step.primitive)));
    }
    for selector in selectors_mut(plan) {
        if let Some(&(_, resolved)) = resolutions.iter().find(|(planned, _)| planned == selector) {
            *selector = resolved.clone();
        }
    }
}

/// Returns `inputs`, minus the injection and healing of each fault for which `is_omitted` is true.
pub fn without(inputs: &[TimedInput], is_omitted: impl Fn(FaultId) -> bool) -> Vec<TimedInput> {
    let remaining = inputs.iter().filter(|timed| !timed.input.fault().is_some_and(&is_omitted));
    remaining.cloned().collect()
}

/// Returns a copy of `inputs` in which `fault` affects a majority: its original targets plus as
/// many other nodes as needed. The faults' targets must already be resolved to nodes.
pub(crate) fn widened(inputs: &[TimedInput], fault: FaultId, nodes: u16) -> Vec<TimedInput> {
    let mut inputs = inputs.to_vec();
    for timed in &mut inputs {
        if let Input::Inject(id, plan) = &mut timed.input
            && *id == fault
        {
            widen(plan, nodes);
        }
    }
    inputs
}

fn widen(plan: &mut Plan, nodes: u16) {
    let Some((_, first_primitive)) = plan.steps.first() else { return };
    let (first_group, _) = first_primitive.groups();
    let targets = first_group.members().to_vec();
    let unaffected = (1..=nodes).map(Address::Node).filter(|node| !targets.contains(node));
    let targets_first: Vec<Address> = targets.iter().copied().chain(unaffected).collect();
    let (inside, outside) = targets_first.split_at(majority(nodes).max(targets.len()));

    for (_, primitive) in &mut plan.steps {
        for selector in groups_mut(primitive) {
            // Replace the fault's original targets with `inside`, a majority that includes them.
            // The other side of a partition becomes `outside`, the remaining nodes.
            let group = if selector.members() == targets { inside } else { outside };
            *selector = NodeSelector::Only(group.to_vec());
        }
    }
}

/// Returns the records of the applied fault primitives, at least up to `end`.
fn applied_until(session: &Session, end: Instant) -> Vec<Record> {
    let has_whole_trace = session.memory_begins() == EventId(0);
    if has_whole_trace {
        return Memory::applied_primitives(session).into_iter().cloned().collect();
    }
    let mut replay = session.trial(session.journal().to_vec(), TraceLevel::Milestones);
    let mut applied = Vec::new();
    replay.run(end, |record, _| {
        if matches!(record.what, EventKind::PrimitiveApplied { .. }) {
            applied.push(record.clone());
        }
        ControlFlow::Continue(())
    });
    applied
}

fn applied_by_fault(applied: &[&Record]) -> SmallMap<FaultId, Vec<AppliedStep>> {
    let mut steps: SmallMap<FaultId, Vec<AppliedStep>> = SmallMap::new();
    for record in applied {
        if let EventKind::PrimitiveApplied { fault, primitive } = &record.what {
            let step = AppliedStep { at: record.at, primitive: (**primitive).clone() };
            steps.entry(*fault).or_default().push(step);
        }
    }
    steps
}

/// Iterates over the targets of all of a plan's primitives, including the follow-up ones.
pub(super) fn selectors_mut(plan: &mut Plan) -> impl Iterator<Item = &mut NodeSelector> {
    let steps = plan.steps.iter_mut().map(|(_, primitive)| primitive);
    let follow_ups = plan.follow_ups.iter_mut().map(|(_, primitive)| primitive);
    steps.chain(follow_ups).flat_map(groups_mut)
}

/// Iterates over a primitive's targets. One on a link has two: the senders and the receivers.
fn groups(primitive: &FaultPrimitive) -> impl Iterator<Item = &NodeSelector> {
    let (first, second) = primitive.groups();
    std::iter::once(first).chain(second)
}

fn groups_mut(primitive: &mut FaultPrimitive) -> impl Iterator<Item = &mut NodeSelector> {
    let (first, second) = primitive.groups_mut();
    std::iter::once(first).chain(second)
}

#[cfg(test)]
mod tests {
    use faultlab_sim::{LinkImpairment, ProcessState};

    use super::*;

    fn power(target: NodeSelector) -> FaultPrimitive {
        FaultPrimitive::Power { node: target, to: ProcessState::Down }
    }

    #[test]
    fn a_triggered_primitive_is_pinned_one_microsecond_later() {
        let plan = Plan {
            steps: vec![(StartCondition::OnLeader, power(NodeSelector::Leader))],
            ..Plan::default()
        };
        let resolved = power(NodeSelector::Only(vec![Address::Node(2)]));
        let pinned_plan = pin_plan(
            &plan,
            Instant(1_000),
            &[AppliedStep { at: Instant(5_000), primitive: resolved.clone() }],
        );
        assert_eq!(pinned_plan.steps, [(StartCondition::After(Span(4_001)), resolved)]);
    }

    #[test]
    fn a_scheduled_primitive_keeps_its_exact_time() {
        let plan = Plan {
            steps: vec![(StartCondition::NOW, power(NodeSelector::Leader))],
            ..Plan::default()
        };
        let resolved = power(NodeSelector::Only(vec![Address::Node(3)]));
        let pinned_plan = pin_plan(
            &plan,
            Instant(1_000),
            &[AppliedStep { at: Instant(1_000), primitive: resolved.clone() }],
        );
        assert_eq!(pinned_plan.steps, [(StartCondition::NOW, resolved)]);
    }

    #[test]
    fn widening_a_partition_isolates_a_majority_from_the_rest() {
        let only =
            |these: &[u16]| NodeSelector::Only(these.iter().copied().map(Address::Node).collect());
        let cut = |from, to| {
            (
                StartCondition::NOW,
                FaultPrimitive::Link { from, to, impairment: LinkImpairment::CUT },
            )
        };
        let plan = |inside: &[u16], outside: &[u16]| {
            let steps = vec![cut(only(inside), only(outside)), cut(only(outside), only(inside))];
            let input = Input::Inject(FaultId(1), Plan { steps, ..Plan::default() });
            vec![TimedInput { at: Instant(1), input }]
        };
        let found = widened(&plan(&[4], &[1, 2, 3, 5]), FaultId(1), 5);
        assert_eq!(found, plan(&[4, 1, 2], &[3, 5]));
    }

    #[test]
    fn removing_a_fault_removes_its_heal() {
        let at = |at, input| TimedInput { at: Instant(at), input };
        let journal = [
            at(1, Input::Inject(FaultId(1), Plan::default())),
            at(2, Input::Inject(FaultId(2), Plan::default())),
            at(3, Input::Heal(FaultId(1))),
            at(4, Input::Set { switch: "retry", on: false }),
        ];
        let left = without(&journal, |fault| fault == FaultId(1));
        assert_eq!(left, [journal[1].clone(), journal[3].clone()]);
    }
}
