//! Chooses the few steps of an explanation from all that are relevant.
//!
//! The steps should form a path from the faults to the failure. So the essential ones come first: a
//! step for each fault, the one that held up the harmed requests, and the numbers of an overload.
//! Importance only decides what fills the remaining room.

use super::causal_order::{Group, is_premise, spreads_to};
use super::cluster_state::Impairment;
use super::condition_kind::{ConditionKind, Importance};
use super::condition_log::Fact;
use super::step::Step;
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::{CallFailure, DecisionKind, FaultId};

/// Returns the length limit for adding a step of this importance to a failure's explanation. The
/// step is added only if the explanation has fewer steps than this, so minor steps appear only in
/// short explanations.
const fn steps_max(importance: Importance) -> usize {
    match importance {
        Importance::Deciding | Importance::Key => 6,
        Importance::Supporting => 5,
        Importance::Minor => 1,
    }
}
/// Maximum number of steps in a failure's explanation that describe the same kind of condition.
const STEPS_PER_KIND_MAX: usize = 2;
/// An explanation omits a step if a higher-ranked step of the same kind is more than this many
/// times as long or as frequent.
const DOMINANCE_FACTOR: u64 = 4;

/// Marks the steps without which the path would be broken. `ranked` has the most relevant first.
fn mark_essential(ranked: &mut [&mut Step<'_>], faults: &[FaultId]) {
    let mut require = |is_wanted: &dyn Fn(&Step<'_>) -> bool| {
        let wanted = || ranked.iter().enumerate().filter(|it| is_wanted(it.1));
        let is_told = |step: &Step<'_>| {
            let id = step.main().fact.kind.id();
            ranked.iter().any(|it| it.is_essential && it.main().fact.kind.id() == id)
        };
        let best = wanted().find(|it| it.1.is_essential);
        let best = best.or_else(|| wanted().find(|it| !is_told(it.1))).or_else(|| wanted().next());
        if let Some(index) = best.map(|it| it.0) {
            ranked[index].is_essential = true;
        }
    };
    for fault in faults {
        require(&|it| it.faults.contains(fault));
    }
    require(&|it| it.is_on_path && it.is_capacity());
    require(&|step| step.is_on_path && step.names_pool());
    if let Some(step) = ranked.iter().position(|it| it.is_on_path) {
        let id = ranked[step].main().fact.kind.id();
        let is_told = ranked.iter().any(|it| it.is_essential && it.main().fact.kind.id() == id);
        ranked[step].is_essential |= !is_told;
    }
}

/// Marks the steps without which an essential step would come out of nowhere.
fn require_premise(ranked: &mut [&mut Step<'_>], effect: usize, group: Group<'_>) {
    let step = &*ranked[effect];
    let is_needed = |it: &Step<'_>| {
        let moves_load = matches!(it.main().fact.kind, ConditionKind::DependencySkipped { .. });
        // A pool can be exhausted only because the calls that hold it wait for another.
        let is_inner_pool = it.names_pool() && it.is_on_path && step.names_pool();
        is_premise(&it.main().fact, &step.main().fact)
            || (moves_load || is_inner_pool && !it.is_essential) && spreads_to(it, step, group)
    };
    if step.is_essential
        && let Some(premise) = ranked.iter().position(|it| is_needed(it))
    {
        ranked[premise].is_essential = true;
        require_premise(ranked, premise, group);
    }
}

/// Chooses from `ranked`, preferring different kinds of condition to several of one kind.
/// `outcomes` are always included.
pub(super) fn choose<'a>(
    mut outcomes: Vec<Step<'a>>,
    mut ranked: Vec<Step<'a>>,
    faults: &[FaultId],
    group: Group<'_>,
) -> Vec<Step<'a>> {
    // What became of the attempts says more than a supporting step, such as a dropped message.
    let key = ranked.partition_point(|it| it.importance <= Importance::Key);
    let (first, last) = ranked.split_at_mut(key);
    let mut all: Vec<_> = first.iter_mut().chain(&mut outcomes).chain(last).collect();
    all.iter_mut().enumerate().for_each(|(place, step)| step.rank = place);
    mark_essential(&mut all, faults);
    for effect in 0..all.len() {
        require_premise(&mut all, effect, group);
    }

    let mut seen: SmallMap<(&str, &str), (usize, u64)> = SmallMap::new();
    let mut candidates = Vec::new();
    ranked.order_by_key(|it| !it.is_essential);
    for step in ranked {
        let fact = &step.main().fact;
        let label = if matches!(fact.kind, ConditionKind::Reported(..)) { fact.label } else { "" };
        let (count, best) = seen.entry((fact.kind.id(), label)).or_insert((0, step.weight));
        let is_dwarfed = step.weight * DOMINANCE_FACTOR < *best && !fact.kind.is_evidence();
        // Other nodes' decisions of the same kind would repeat the sentence.
        let is_decision = matches!(fact.kind, ConditionKind::Decided { .. });
        if step.is_essential
            || *count < STEPS_PER_KIND_MAX - usize::from(is_decision) && !is_dwarfed
        {
            // Rank a step lower if the same kind of condition already has a step, so that the
            // explanation covers different kinds first.
            let rank = match step.importance {
                _ if step.is_essential => 0,
                _ if fact.kind == ConditionKind::QueueFull => *count,
                Importance::Minor => 3,
                Importance::Deciding | Importance::Key => *count,
                Importance::Supporting => 1 + *count,
            };
            candidates.push((rank, step));
            *count += 1;
        }
    }
    let is_full = |step: &Step<'_>| step.main().fact.kind == ConditionKind::QueueFull;
    candidates.order_by_key(|(rank, step)| (*rank, !is_full(step)));
    let least = outcomes.len() + 1;
    let mut chosen = outcomes;
    for (rank, step) in candidates {
        let is_needed = step.is_essential || rank == 0 && is_full(&step);
        let is_repeat = rank > 1 && step.importance == Importance::Supporting;
        let importance = if is_needed { Importance::Key } else { step.importance };
        let room = steps_max(importance) - 2 * usize::from(is_repeat);
        let is_new = step.is_essential || !chosen.iter().any(|other| makes_redundant(other, &step));

        if is_new && chosen.len() < room.max(least) {
            chosen.push(step);
        }
    }
    chosen
}

fn makes_redundant(chosen: &Step<'_>, step: &Step<'_>) -> bool {
    // An election that has to be told does not say what its winner lacks.
    let is_takeover =
        chosen.is_essential && matches!(chosen.main().fact.kind, ConditionKind::Elected { .. });
    !is_takeover && says_the_same(&chosen.main().fact, &step.main().fact)
}

/// Returns whether the sentence about `other` tells nothing new to a reader of that about `one`.
fn says_the_same(one: &Fact, other: &Fact) -> bool {
    use ConditionKind::{
        Decided, Dropped, Elected, ImpairedQuorum, Minority, QueueFull, Queueing, Reported,
        RoleImpaired, UnfinishedWrite,
    };
    let covers = |quorum: &Fact, role: &Fact| match (&quorum.kind, &role.kind, role.node) {
        (ImpairedQuorum { impaired, .. }, RoleImpaired { impairment, .. }, Some(node)) => {
            impaired[..] == [(*impairment, node)]
        }
        (
            ConditionKind::TooManyFaulty { faulty, .. },
            RoleImpaired { impairment: Impairment::Byzantine, .. },
            Some(node),
        ) => faulty.contains(&node),
        (RoleImpaired { impairment: Impairment::LosesMessages, .. }, Dropped(_), _) => {
            [role.node, role.peer].contains(&quorum.node)
        }
        (Minority { .. }, RoleImpaired { .. }, node)
        | (QueueFull, Queueing, node)
        | (
            Decided { kind: DecisionKind::RecoversLog { .. } | DecisionKind::SkipsCatchUp, .. },
            Elected { .. },
            node,
        ) => node == quorum.node,
        (
            ConditionKind::CallsFail { reason: CallFailure::PoolTimeout, .. },
            ConditionKind::PoolWait { .. },
            _,
        ) => quorum.node == role.peer,
        (Decided { kind: DecisionKind::PhiExceeded(_), .. }, Reported(..), node) => {
            node == quorum.peer
        }
        (Decided { kind: DecisionKind::StaysInDoubt(_), .. }, Reported("in doubt", _), _)
        | (Decided { kind: DecisionKind::ReadsUnsettled, .. }, UnfinishedWrite { .. }, _) => true,
        _ => false,
    };
    // Elections that a disruptive node forces are sometimes split, which explains nothing more.
    let is_sequel = matches!(
        (&one.kind, &other.kind),
        (
            Decided { kind: DecisionKind::StepsDown(_), .. },
            Decided { kind: DecisionKind::SplitsVote(_) | DecisionKind::Preempted(_), .. }
        )
    );
    is_sequel || covers(one, other) || covers(other, one)
}
