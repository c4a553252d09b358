//! Chooses the few steps of an explanation from all that are relevant. Each step is one sentence
//! about an abnormal condition.
//!
//! The steps should form a path from the faults to the failure. `choose` works in three stages:
//!
//! 1. `mark_essential` marks the steps without which that path would be broken: a step for each
//!    fault, the one that delayed the failed or slow requests, and the numbers of an overload.
//! 2. `shortlist` keeps the best few steps of each kind. It sorts them, so that essential and
//!    important steps come first.
//! 3. Each of those is added in turn, if there is room and it does not restate a chosen step.

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{CallFailure, DecisionKind, FaultId};

use super::ServiceOf;
use super::causal_rules::{is_premise, spreads_to};
use super::condition_kind::{ConditionKind, Importance};
use super::condition_log::Fact;
use super::impairment::Impairment;
use super::step::Step;

/// Maximum number of steps in a failure's explanation.
const STEPS_MAX: usize = 6;
/// Maximum number of steps in a failure's explanation that describe the same kind of condition.
const STEPS_PER_KIND_MAX: usize = 2;
/// An explanation omits a step if a higher-ranked step of the same kind is more than this many
/// times as long or as frequent.
const DOMINANCE_FACTOR: u64 = 4;

/// Chooses from `ranked`, which has the most relevant step first. Prefers different kinds of
/// condition to several of one kind. `outcomes`, the steps that say how the requests ended, are
/// always included.
pub(super) fn choose<'a>(
    mut outcomes: Vec<Step<'a>>,
    mut ranked: Vec<Step<'a>>,
    faults: &[FaultId],
    service_of: ServiceOf<'_>,
) -> Vec<Step<'a>> {
    // Rank the outcomes between the key steps and the supporting ones, because an outcome says more
    // than, for example, a dropped message.
    let key_count = ranked.partition_point(|step| step.importance.is_deciding_or_key());
    let (key_steps, supporting_steps) = ranked.split_at_mut(key_count);
    let mut all: Vec<_> =
        key_steps.iter_mut().chain(&mut outcomes).chain(supporting_steps).collect();
    for (rank, step) in all.iter_mut().enumerate() {
        step.rank = rank;
    }
    mark_essential(&mut all, faults, service_of);

    // There is always room for one step besides the outcomes.
    let limit_min = outcomes.len() + 1;
    let mut chosen = outcomes;
    for candidate in shortlist(ranked) {
        let has_room = chosen.len() < candidate.length_limit().max(limit_min);
        let step = candidate.step;
        let is_redundant =
            !step.is_essential && chosen.iter().any(|other| makes_redundant(other, &step));
        if has_room && !is_redundant {
            chosen.push(step);
        }
    }
    chosen
}

/// Marks the steps without which the path would be broken. `ranked` has the most relevant first.
fn mark_essential(ranked: &mut [&mut Step<'_>], faults: &[FaultId], service_of: ServiceOf<'_>) {
    for fault in faults {
        require_one(ranked, &|step| step.faults.contains(fault));
    }
    require_one(ranked, &|step| step.is_on_path && step.is_over_capacity());
    require_one(ranked, &|step| step.is_on_path && step.names_pool());
    // Require the most relevant step on the path, unless an essential step is of the same kind.
    if let Some(index) = ranked.iter().position(|step| step.is_on_path)
        && !has_essential_step(ranked, ranked[index].kind())
    {
        ranked[index].is_essential = true;
    }
    for effect in 0..ranked.len() {
        require_premises(ranked, effect, service_of);
    }
}

/// Makes sure that one of the wanted steps is essential, if there are any. Prefers a kind of
/// condition that has no essential step yet.
fn require_one(ranked: &mut [&mut Step<'_>], is_wanted: &dyn Fn(&Step<'_>) -> bool) {
    if ranked.iter().any(|step| step.is_essential && is_wanted(step)) {
        return;
    }
    let of_new_kind =
        ranked.iter().position(|step| is_wanted(step) && !has_essential_step(ranked, step.kind()));
    let of_any_kind = ranked.iter().position(|step| is_wanted(step));
    if let Some(index) = of_new_kind.or(of_any_kind) {
        ranked[index].is_essential = true;
    }
}

fn has_essential_step(steps: &[&mut Step<'_>], kind: &ConditionKind) -> bool {
    steps.iter().any(|step| step.is_essential && step.kind().id() == kind.id())
}

/// If the step at index `effect` is essential, marks the steps that a reader needs in order to
/// understand it.
fn require_premises(ranked: &mut [&mut Step<'_>], effect: usize, service_of: ServiceOf<'_>) {
    let step = &*ranked[effect];
    if step.is_essential
        && let Some(premise) = ranked.iter().position(|other| is_needed_by(other, step, service_of))
    {
        ranked[premise].is_essential = true;
        require_premises(ranked, premise, service_of);
    }
}

/// Returns whether an explanation that includes `effect` must also include `cause`.
fn is_needed_by(cause: &Step<'_>, effect: &Step<'_>, service_of: ServiceOf<'_>) -> bool {
    let moves_load = matches!(cause.kind(), ConditionKind::DependencySkipped { .. });
    // A pool may be exhausted only because the calls that hold it wait for another pool.
    let is_inner_pool =
        cause.names_pool() && effect.names_pool() && cause.is_on_path && !cause.is_essential;
    is_premise(cause.fact(), effect.fact())
        || ((moves_load || is_inner_pool) && spreads_to(cause, effect, service_of))
}

/// A step that is added to the explanation if there is room.
struct Candidate<'a> {
    step: Step<'a>,
    /// The number of earlier candidates of the same kind.
    repeats: usize,
}

impl Candidate<'_> {
    /// Candidates with a lower penalty are added first. Repeats add to it, so that the explanation
    /// covers different kinds first.
    fn penalty(&self) -> usize {
        if self.step.is_essential {
            return 0;
        }
        // A full queue is treated like a key step, whatever its importance.
        if is_full_queue(&self.step) {
            return self.repeats;
        }
        match self.step.importance {
            Importance::Deciding | Importance::Key => self.repeats,
            Importance::Supporting => 1 + self.repeats,
            Importance::Minor => 3,
        }
    }

    /// The step is added only if the explanation has fewer steps than this, so less important steps
    /// appear only in short explanations.
    fn length_limit(&self) -> usize {
        let is_first_full_queue = self.repeats == 0 && is_full_queue(&self.step);
        if self.step.is_essential || is_first_full_queue {
            return STEPS_MAX;
        }
        // The first supporting step of a kind has penalty 1.
        let is_repeat = self.penalty() > 1;
        match self.step.importance {
            Importance::Deciding | Importance::Key => STEPS_MAX,
            Importance::Supporting if is_repeat => 3,
            Importance::Supporting => 5,
            Importance::Minor => 1,
        }
    }
}

/// The candidates of one kind of condition so far.
struct KindTally {
    count: usize,
    /// The weight of the highest-ranked step.
    first_weight: u64,
}

/// Keeps the best few steps of each kind, in the order in which they should be added.
fn shortlist(mut ranked: Vec<Step<'_>>) -> Vec<Candidate<'_>> {
    ranked.sort_by_key(|step| !step.is_essential);
    let mut tallies: SmallMap<(&str, &str), KindTally> = SmallMap::new();
    let mut candidates = Vec::new();
    for step in ranked {
        let Fact { kind, label, .. } = step.fact();
        // Oracle errors with different labels, such as two impairments, count as different kinds.
        let label = if matches!(kind, ConditionKind::Reported(..)) { *label } else { "" };
        let empty_tally = KindTally { count: 0, first_weight: step.weight };
        let tally = tallies.entry((kind.id(), label)).or_insert(empty_tally);

        // Other nodes' decisions of the same kind would repeat the sentence.
        let count_max = if step.is_decision() { 1 } else { STEPS_PER_KIND_MAX };
        // A step about one of the failure's own requests matters however small it is.
        let is_dwarfed = step.weight * DOMINANCE_FACTOR < tally.first_weight
            && !kind.is_about_involved_request();
        if step.is_essential || (tally.count < count_max && !is_dwarfed) {
            candidates.push(Candidate { step, repeats: tally.count });
            tally.count += 1;
        }
    }
    // Among equal penalties, a full queue comes first.
    candidates.sort_by_key(|candidate| (candidate.penalty(), !is_full_queue(&candidate.step)));
    candidates
}

fn is_full_queue(step: &Step<'_>) -> bool {
    *step.kind() == ConditionKind::QueueFull
}

/// Returns whether `step` tells nothing new to a reader of `chosen`.
fn makes_redundant(chosen: &Step<'_>, step: &Step<'_>) -> bool {
    use {ConditionKind as K, DecisionKind as D};
    match (chosen.kind(), step.kind()) {
        // An essential election does not say which data its winner lacks, so keep a step that does.
        (K::Elected { .. }, _) if chosen.is_essential => false,
        // Elections that a disruptive node forces are sometimes split, which explains nothing more.
        (
            K::Decided { kind: D::StepsDown(_), .. },
            K::Decided { kind: D::SplitsVote(_) | D::Preempted(_), .. },
        ) => true,
        _ => restates(chosen.fact(), step.fact()) || restates(step.fact(), chosen.fact()),
    }
}

/// Returns whether two facts describe the same problem. Each pair of kinds is listed in only one
/// order.
fn restates(one: &Fact, other: &Fact) -> bool {
    use {ConditionKind as K, DecisionKind as D};
    match (&one.kind, &other.kind) {
        // The quorum is impaired by that one node, in the same way.
        (K::ImpairedQuorum { impaired, .. }, K::RoleImpaired { impairment, .. }) => {
            other.node.is_some_and(|node| impaired[..] == [(*impairment, node)])
        }
        (
            K::TooManyFaulty { faulty, .. },
            K::RoleImpaired { impairment: Impairment::Byzantine, .. },
        ) => other.node.is_some_and(|node| faulty.contains(&node)),
        (K::RoleImpaired { impairment: Impairment::LosesMessages, .. }, K::Dropped(_)) => {
            one.node == other.node || one.node == other.peer
        }
        (K::Minority { .. }, K::RoleImpaired { .. })
        | (K::QueueFull, K::Queueing)
        | (K::Decided { kind: D::RecoversLog { .. } | D::SkipsCatchUp, .. }, K::Elected { .. }) => {
            one.node == other.node
        }
        // The calls fail while waiting for that same pool.
        (K::CallsFail { reason: CallFailure::PoolTimeout, .. }, K::PoolWait { .. }) => {
            one.node == other.peer
        }
        // A failure detector suspects a node, and an oracle reports an error about that node.
        (K::Decided { kind: D::PhiExceeded(_), .. }, K::Reported(..)) => one.peer == other.node,
        (K::Decided { kind: D::StaysInDoubt(_), .. }, K::Reported("in doubt", _))
        | (K::Decided { kind: D::ReadsUnsettled, .. }, K::UnfinishedWrite { .. }) => true,
        _ => false,
    }
}
