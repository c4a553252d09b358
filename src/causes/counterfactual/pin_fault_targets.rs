//! Rewrites a run's inputs so that each fault is pinned to the nodes that it actually affected.
//!
//! Removing one fault can change the leader, and with it the target of a later fault aimed at "the
//! leader". A rerun therefore applies the remaining faults exactly as before: the same primitives,
//! on the same nodes, at the same times.

use std::ops::ControlFlow;

use crate::causes::containment::contained_by_placement::majority;
use crate::causes::trace::index::Memory;
use crate::lab::Session;
use crate::sim::collections::SmallMap;
use crate::sim::script::directive::{Cue, NO_FAULT};
use crate::sim::{
    Address, EventId, EventKind, FaultId, FaultPrimitive, Input, Instant, NodeSelector, Plan,
    Record, Span, StartCondition, TimedInput, TraceLevel,
};

/// Returns a session's inputs with each fault pinned. If the session has discarded records, the run
/// is replayed to recover the applied primitives.
pub fn pinned(session: &Session) -> Vec<TimedInput> {
    pin(session.journal(), &applied_until(session, session.clock()).iter().collect::<Vec<_>>())
}

/// Returns the records of the applied fault primitives, at least up to `end`.
fn applied_until(session: &Session, end: Instant) -> Vec<Record> {
    if session.memory_begins() == EventId(0) {
        return Memory::pulled(session).into_iter().cloned().collect();
    }
    let journal = session.journal().to_vec();
    let mut trial = session.trial(journal, TraceLevel::Milestones);
    let mut applied = Vec::new();
    trial.run(end, |record, _| {
        if matches!(record.what, EventKind::Pulled { .. }) {
            applied.push(record.clone());
        }
        ControlFlow::Continue(())
    });
    applied
}

/// Rewrites each fault in `journal` to use the times and target nodes at which it was actually
/// applied. `applied` holds the trace records of the applied fault primitives.
pub fn pin(journal: &[TimedInput], applied: &[&Record]) -> Vec<TimedInput> {
    let pulls = applied_by_fault(applied);
    let pin_one = |timed: &TimedInput| match &timed.input {
        // A sentence names its nodes, and waits for its message instead of a time.
        Input::Inject(fault, plan) if Cue::of(&timed.input).is_none() => {
            let applied = pulls.get(fault).map_or(&[][..], Vec::as_slice);
            let input = Input::Inject(*fault, pin_plan(plan, timed.at, applied));
            TimedInput { at: timed.at, input }
        }
        _ => timed.clone(),
    };
    journal.iter().map(pin_one).collect()
}

/// Returns the inputs of an ongoing session, with targets such as "the leader" replaced by the
/// nodes that they resolved to. Unlike [`pinned`], this keeps the steps of each fault that have not
/// been applied yet.
pub fn named(session: &Session) -> Vec<TimedInput> {
    let by_role = session.faults().into_iter().filter(|(fault, _)| fault.spec.wants_leader());
    let onsets = by_role.filter_map(|(fault, _)| Some(session.fault_history(fault.id).applied?.1));
    let applied = applied_until(session, onsets.max().unwrap_or_default() + Span(1));
    name_targets(session.journal(), &applied.iter().collect::<Vec<_>>())
}

/// Like [`named`], with the records of the applied fault primitives.
pub(crate) fn name_targets(journal: &[TimedInput], applied: &[&Record]) -> Vec<TimedInput> {
    let pulls = applied_by_fault(applied);
    let mut journal = journal.to_vec();
    for timed in &mut journal {
        let Input::Inject(fault, plan) = &mut timed.input else { continue };
        let applied = pulls.get(fault).map_or(&[][..], Vec::as_slice);
        // Map each planned target, such as "the leader", to the nodes that it resolved to. The
        // trace records the applied steps in plan order, so the two lists can be zipped.
        let known: Vec<(NodeSelector, NodeSelector)> = plan
            .steps
            .iter()
            .zip(applied)
            .flat_map(|((_, written), (_, primitive))| groups(written).zip(groups(primitive)))
            .map(|(role, who)| (role.clone(), who.clone()))
            .collect();
        let primitives = plan.steps.iter_mut().map(|(_, primitive)| primitive);
        for primitive in primitives.chain(plan.then.iter_mut().map(|(_, primitive)| primitive)) {
            let (one, two) = primitive.groups_mut();
            for target in std::iter::once(one).chain(two) {
                if let Some((_, who)) = known.iter().find(|(role, _)| role == target) {
                    *target = who.clone();
                }
            }
        }
    }
    journal
}

fn groups(primitive: &FaultPrimitive) -> impl Iterator<Item = &NodeSelector> {
    let (one, two) = primitive.groups();
    std::iter::once(one).chain(two)
}

/// Returns the inputs in `journal`, minus the injection and healing of each fault for which `gone`
/// is true.
pub fn without(journal: &[TimedInput], gone: impl Fn(FaultId) -> bool) -> Vec<TimedInput> {
    let stays = |timed: &&TimedInput| match &timed.input {
        Input::Inject(fault, _) | Input::Heal(fault) => *fault == NO_FAULT || !gone(*fault),
        Input::Set { .. } => true,
    };
    journal.iter().filter(stays).cloned().collect()
}

/// Returns a copy of `journal` in which `fault` affects a majority: its original targets plus as
/// many other nodes as needed. The faults' targets must already be resolved to nodes.
pub fn widened(journal: &[TimedInput], fault: FaultId, nodes: u16) -> Vec<TimedInput> {
    let mut journal = journal.to_vec();
    for timed in &mut journal {
        if let Input::Inject(id, plan) = &mut timed.input
            && *id == fault
        {
            widen(plan, nodes);
        }
    }
    journal
}

fn widen(plan: &mut Plan, nodes: u16) {
    let Some((_, first)) = plan.steps.first() else { return };
    let targets = first.groups().0.members().to_vec();
    let unaffected = (1..=nodes).map(Address::Node).filter(|who| !targets.contains(who));
    let all: Vec<Address> = targets.iter().copied().chain(unaffected).collect();
    let (within, outside) = all.split_at(majority(nodes).max(targets.len()));
    for (_, primitive) in &mut plan.steps {
        let (one, two) = primitive.groups_mut();
        for target in std::iter::once(one).chain(two) {
            // Replace the fault's original targets with `within`, a majority that includes them.
            // The other side of a partition becomes `outside`, the remaining nodes.
            let group = if target.members() == targets { within } else { outside };
            *target = NodeSelector::Only(group.to_vec());
        }
    }
}

/// Groups the applied primitives and their times by fault.
fn applied_by_fault(applied: &[&Record]) -> SmallMap<FaultId, Vec<(Instant, FaultPrimitive)>> {
    let mut pulls: SmallMap<FaultId, Vec<(Instant, FaultPrimitive)>> = SmallMap::new();
    for record in applied {
        if let EventKind::Pulled { fault, lever: primitive } = &record.what {
            pulls.entry(*fault).or_default().push((record.at, (**primitive).clone()));
        }
    }
    pulls
}

/// Rewrites a fault's plan to the steps that were actually applied, with their actual times and
/// targets. The other steps had no effect on the run.
fn pin_plan(plan: &Plan, at: Instant, applied: &[(Instant, FaultPrimitive)]) -> Plan {
    let begins = plan.steps.iter().filter_map(|(cue, _)| match cue {
        StartCondition::After(after) => Some(*after),
        StartCondition::OnLeader => None,
    });
    let follow = plan.then.iter().filter(|_| plan.steps.len() == 1).map(|(after, _)| *after);
    let begins: Vec<Span> = begins.collect();
    let follow = follow.flat_map(|after| begins.iter().map(move |begin| *begin + after));
    let follow: Vec<Span> = follow.collect();
    let planned = |after: Span| begins.contains(&after) || follow.contains(&after);
    let steps = applied.iter().map(|(when, primitive)| {
        let after = when.since(at);
        // A step that ran at an unplanned time was waiting for a leader to be elected. Schedule it
        // 1 µs later so that it still follows the election: at equal timestamps, scheduled inputs
        // run before all other events.
        let after = if planned(after) { after } else { after + Span(1) };
        (StartCondition::After(after), primitive.clone())
    });
    let mut steps: Vec<(StartCondition, FaultPrimitive)> = steps.collect();
    if plan.guard.is_some() {
        // A plan with a `guard` is a staged rollout, which halts at an unhealthy node. Keep the
        // steps that were never applied, because the rollout may get further in a rerun.
        let came = steps.len();
        steps.extend(plan.steps.iter().skip(came).cloned());
    }
    Plan { after: None, steps, then: Vec::new(), ..plan.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::{LinkImpairment, ProcessState};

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
        let pinned_plan = pin_plan(&plan, Instant(1_000), &[(Instant(5_000), resolved.clone())]);
        assert_eq!(pinned_plan.steps, [(StartCondition::After(Span(4_001)), resolved)]);
    }

    #[test]
    fn a_scheduled_primitive_keeps_its_exact_time() {
        let plan = Plan {
            steps: vec![(StartCondition::NOW, power(NodeSelector::Leader))],
            ..Plan::default()
        };
        let resolved = power(NodeSelector::Only(vec![Address::Node(3)]));
        let pinned_plan = pin_plan(&plan, Instant(1_000), &[(Instant(1_000), resolved.clone())]);
        assert_eq!(pinned_plan.steps, [(StartCondition::NOW, resolved)]);
    }

    #[test]
    fn widening_a_partition_isolates_a_majority_from_the_rest() {
        let only =
            |these: &[u16]| NodeSelector::Only(these.iter().copied().map(Address::Node).collect());
        let cut = |from, to| {
            (StartCondition::NOW, FaultPrimitive::Link { from, to, fate: LinkImpairment::CUT })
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
