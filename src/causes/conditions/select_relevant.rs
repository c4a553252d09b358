//! Selects the abnormal conditions (such as a lost quorum) that explain a failure.
//!
//! The criterion is the same for every protocol and property: a condition is part of the
//! explanation if it precedes the failure and is absent, or much smaller, in the rerun without the
//! faults.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::Focus;
use super::condition_kind::{ConditionKind, ExplainedFailures, Importance};
use super::condition_log::{Condition, ConditionLog};
use crate::sim::{Address, EventId, FaultId, Instant};

/// Returns the length limit for adding a step of this importance to a failure's explanation. The
/// step is added only if the explanation has fewer steps than this, so minor steps appear only in
/// short explanations.
const fn steps_max(importance: Importance) -> usize {
    match importance {
        Importance::Key => 6,
        Importance::Supporting => 5,
        Importance::Minor => 1,
    }
}
/// Maximum number of steps in a failure's explanation that describe the same kind of condition.
const STEPS_PER_KIND_MAX: usize = 2;
/// An abnormal condition is blamed on the faults only if it is more than this many times as long,
/// or as frequent, as in the rerun without them.
const EXCESS_FACTOR: u64 = 2;
/// An explanation omits a step if a higher-ranked step of the same kind is more than this many
/// times as long or as frequent.
const DOMINANCE_FACTOR: u64 = 4;

/// The failure to explain.
pub(crate) struct Failure<'a> {
    /// Whether this is a safety or a liveness failure. `Both` for an internal error, which any
    /// condition can explain.
    pub class: ExplainedFailures,
    /// The time from the first fault to the end of the failure.
    pub lead_up: (Instant, Instant),
    /// The period during which requests failed or were slow. For other kinds of failure, the same
    /// as `lead_up`.
    pub period: (Instant, Instant),
    /// Whether the failure is one violation, as opposed to a number of failed requests.
    pub is_single_violation: bool,
    /// The faults that caused the failure and the nodes that they affected, if known.
    pub causes: Option<(&'a BTreeSet<FaultId>, &'a BTreeSet<Address>)>,
    pub focus: &'a Focus,
    /// Whether a record is a causal ancestor of the failure.
    pub is_ancestor: &'a dyn Fn(EventId) -> bool,
    /// Returns whether a logged condition is the failure itself, and so must not be listed as its
    /// cause.
    pub is_itself: &'a dyn Fn(&Condition) -> bool,
}

/// One step in the explanation of a failure: abnormal conditions of the same kind, at one or more
/// nodes.
#[derive(Debug)]
pub(crate) struct Step<'a> {
    /// The conditions merged into this step of the explanation, most relevant first. Never empty.
    pub conditions: Vec<&'a Condition>,
    /// Whether this step of the explanation involves the same nodes as the failure, or is one of
    /// the failure's causal ancestors.
    is_related: bool,
    weight: u64,
}

impl<'a> Step<'a> {
    pub fn primary_condition(&self) -> &'a Condition {
        self.conditions[0]
    }

    /// Iterates over the logged conditions that count as occurrences of this explanation step. For
    /// a recurring event, such as a dropped message, these are all of the step's conditions. For a
    /// lasting state, such as a lost quorum, they are the repeats of `primary_condition`.
    pub fn occurrences(&self) -> impl Iterator<Item = &'a Condition> {
        let main = self.primary_condition();
        self.conditions.iter().copied().filter(move |it| main.count > 0 || it.fact == main.fact)
    }

    pub fn first(&self) -> &'a Condition {
        self.occurrences().min_by_key(|it| (it.since, it.event)).unwrap_or(self.conditions[0])
    }

    /// Returns when the last occurrence of the condition ended, or `None` if one is ongoing.
    pub fn until(&self) -> Option<Instant> {
        self.occurrences().try_fold(Instant::ZERO, |last, it| Some(last.max(it.until?)))
    }

    pub fn count(&self) -> u64 {
        self.conditions.iter().map(|condition| condition.count).sum()
    }

    pub fn peak(&self) -> u64 {
        self.conditions.iter().map(|condition| condition.peak).max().unwrap_or(0)
    }

    pub fn nodes(&self) -> BTreeSet<Address> {
        self.conditions.iter().filter_map(|condition| condition.fact.node).collect()
    }

    pub fn peers(&self) -> BTreeSet<Address> {
        self.conditions.iter().filter_map(|condition| condition.fact.peer).collect()
    }

    fn importance(&self) -> Importance {
        let (_, (_, importance)) = self.primary_condition().fact.kind.id_and_relevance();
        importance
    }
}

/// Returns the steps that explain how the faults led to a failure, in time order. `baseline` is the
/// condition log of the rerun without the faults, if there has been one. `group` maps a node to its
/// service, if any.
pub(crate) fn explanation_steps<'a>(
    log: &'a ConditionLog,
    baseline: Option<&ConditionLog>,
    failure: &Failure<'_>,
    group: &dyn Fn(Address) -> Option<usize>,
) -> Vec<Step<'a>> {
    let (here, there) =
        (totals(log, failure.lead_up), baseline.map(|log| totals(log, failure.lead_up)));
    let is_caused = |condition: &Condition| {
        let key = match_key(condition);
        let without = there.as_ref().and_then(|there| there.get(&key)).copied().unwrap_or(0);
        condition.fact.kind.is_evidence() || here[&key] > without * EXCESS_FACTOR
    };
    let mut groups: BTreeMap<_, Vec<&Condition>> = BTreeMap::new();
    for condition in
        log.conditions.iter().filter(|it| failure.can_be_explained_by(it) && is_caused(it))
    {
        let fact = &condition.fact;
        let label = matches!(fact.kind, ConditionKind::Reported(..)).then_some(fact.label);
        let units = (fact.node.and_then(group), fact.peer.and_then(group));
        groups.entry((&fact.kind, label, units)).or_default().push(condition);
    }
    let mut steps: Vec<Step> = groups.into_values().map(|all| failure.step(all)).collect();
    steps.retain(|step| step.count() >= step.primary_condition().fact.kind.occurrences_min());
    steps.sort_by_key(|step| failure.rank(step));
    let mut chosen = choose_steps(steps, failure.is_single_violation);
    chosen.sort_by_key(|step| (step.first().since, step.first().event));
    chosen
}

/// Chooses which of the `ranked` steps appear in the explanation, preferring different kinds of
/// condition to several of one kind.
fn choose_steps(ranked: Vec<Step<'_>>, is_single: bool) -> Vec<Step<'_>> {
    let mut seen: BTreeMap<(&str, &str), (usize, u64)> = BTreeMap::new();
    let mut candidates = Vec::new();
    for step in ranked {
        let fact = &step.primary_condition().fact;
        let label = if matches!(fact.kind, ConditionKind::Reported(..)) { fact.label } else { "" };
        let (count, best) = seen.entry((fact.kind.id(), label)).or_insert((0, step.weight));
        let is_dwarfed = step.weight * DOMINANCE_FACTOR < *best && !fact.kind.is_evidence();
        let is_tangential =
            is_single && !step.is_related && (*count > 0 || step.importance() > Importance::Key);
        if *count < STEPS_PER_KIND_MAX && !is_dwarfed && !is_tangential {
            // Rank a step lower if the same kind of condition already has a step, so that the
            // explanation covers different kinds first.
            let rank = match step.importance() {
                Importance::Minor => 3,
                Importance::Key => *count,
                Importance::Supporting => 1 + *count,
            };
            candidates.push((rank, step));
            *count += 1;
        }
    }
    candidates.sort_by_key(|(rank, _)| *rank);
    let mut chosen = Vec::new();
    for (rank, step) in candidates {
        let is_repeat = rank > 1 && step.importance() == Importance::Supporting;
        if chosen.len() < steps_max(step.importance()) - 2 * usize::from(is_repeat) {
            chosen.push(step);
        }
    }
    chosen
}

/// Returns the key by which a condition is matched between two runs. It omits details, such as
/// epochs, that differ between runs.
fn match_key(condition: &Condition) -> (&'static str, Option<Address>, &'static str) {
    let fact = &condition.fact;
    (fact.kind.id(), fact.node, fact.label)
}

fn totals(
    log: &ConditionLog,
    period: (Instant, Instant),
) -> BTreeMap<(&'static str, Option<Address>, &'static str), u64> {
    let mut totals = BTreeMap::new();
    for condition in &log.conditions {
        *totals.entry(match_key(condition)).or_default() += condition.extent(period);
    }
    totals
}

impl Failure<'_> {
    /// Returns whether a condition precedes the failure and can explain this class of failure
    /// (safety or liveness).
    fn can_be_explained_by(&self, condition: &Condition) -> bool {
        let kind = &condition.fact.kind;
        let (_, (explains, _)) = kind.id_and_relevance();
        let fits =
            explains == self.class || [explains, self.class].contains(&ExplainedFailures::Both);
        // Skip a condition that concerns one request if the failure consists of many failed
        // requests. Also skip a state that had zero duration.
        let is_one_of_many = kind.is_evidence() && !self.is_single_violation;
        let is_empty = condition.count == 0 && condition.until == Some(condition.since);
        let place = (condition.fact.node, condition.fact.peer);
        // Skip a condition that began before the first fault blamed for the failure, or that an
        // unrelated fault caused.
        let is_unrelated = self.causes.is_some_and(|causes| {
            !causes.0.is_empty() && condition.observed < self.lead_up.0
                || condition.fact.fault.is_some_and(|fault| !causes.0.contains(&fault))
                || kind.is_of_other_fault(place, causes)
        });
        fits && !is_unrelated
            && !is_one_of_many
            && !is_empty
            && condition.extent(self.lead_up) > 0
            && !(self.is_itself)(condition)
    }

    fn is_related(&self, condition: &Condition) -> bool {
        let nodes = [condition.fact.node, condition.fact.peer];
        nodes == [None, None]
            || condition.fact.kind.is_evidence()
            || self.focus.nodes.is_empty()
            || nodes.iter().flatten().any(|node| self.focus.nodes.contains(node))
            || (self.is_ancestor)(condition.event)
    }

    fn step<'a>(&self, mut conditions: Vec<&'a Condition>) -> Step<'a> {
        conditions.sort_by_key(|condition| {
            let is_ancestor = self.is_single_violation && (self.is_ancestor)(condition.event);
            let is_close = self.is_single_violation && self.is_related(condition);
            Reverse((is_close, is_ancestor, condition.extent(self.period)))
        });
        let weights = conditions.iter().map(|condition| condition.extent(self.period));
        Step { is_related: self.is_related(conditions[0]), weight: weights.sum(), conditions }
    }

    /// Returns a sort key that puts the most relevant explanation steps first. Among equally
    /// relevant steps, the latest comes first when explaining a single violation, and the earliest
    /// when explaining an outage.
    fn rank(&self, step: &Step<'_>) -> impl Ord + use<> {
        let since = step.first().since.0;
        let time = if self.is_single_violation { u64::MAX - since } else { since };
        let is_state = step.primary_condition().count == 0;
        let is_far = self.is_single_violation && !step.is_related;
        // When explaining an outage, rank steps about dropped or delayed messages lower. They
        // mostly repeat what the description of the network fault already says.
        let restates_fault = !self.is_single_violation
            && matches!(
                step.primary_condition().fact.kind,
                ConditionKind::Dropped(_) | ConditionKind::Delayed { .. }
            );
        (
            step.importance(),
            is_far || restates_fault,
            step.weight == 0,
            !is_state,
            Reverse(step.weight),
            time,
        )
    }
}
