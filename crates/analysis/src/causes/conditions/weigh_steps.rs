//! Turns a group of abnormal conditions into a [`Step`] of an explanation, and decides how relevant
//! that step is to the failure.
//!
//! A step starts with the importance of its kind of condition, and is demoted if it had little to
//! do with this failure. For example, a lost quorum is normally `Deciding`. If it delayed only 10%
//! of an outage's requests, it is at most `Key`.
//!
//! Weighing also decides whether a step is *on the path*: whether it helped to bring about the
//! failure.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use faultlab_sim::{DecisionKind, FaultId, Instant};

use super::condition_kind::{ConditionKind, ExplainedFailures, Importance};
use super::condition_log::{Condition, ConditionLog};
use super::exposure::{self, Exposure, Reach};
use super::failure::Failure;
use super::step::{Share, Step};
use super::{fault_links, violation};

/// A step is on the path to an outage if it held up at least this percentage of the outage's
/// requests.
pub(super) const ON_PATH_PERCENT: usize = 50;
/// A step that held up fewer than this percentage is *marginal*: it is not what decided the outage.
const MARGINAL_PERCENT: usize = 25;

/// The criteria by which steps are ranked, strongest first. The smallest value is the most relevant
/// step, so each flag counts against a step if it is true.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent sort criterion")]
struct Rank {
    importance: Importance,
    is_marginal: bool,
    is_optional: bool,
    restates_fault: bool,
    has_no_weight: bool,
    is_unrelated_decision: bool,
    is_series: bool,
    weight: Reverse<u64>,
    time: TimeOrder,
}

/// Orders steps by when they began. All steps of one failure use the same variant.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum TimeOrder {
    EarliestFirst(Instant),
    LatestFirst(Reverse<Instant>),
}

impl Failure<'_> {
    /// Makes a step of `conditions`, which share a sentence.
    pub(super) fn step<'a>(
        &self,
        mut conditions: Vec<&'a Condition>,
        exposure: &Exposure<'_>,
    ) -> Step<'a> {
        self.put_main_condition_first(&mut conditions);
        let mut step = Step::of(conditions);
        step.weight = step.conditions.iter().map(|condition| condition.extent(self.period)).sum();
        step.faults = self.faults_shown_by(&step);
        if self.is_violation() {
            step.leading_event = violation::leading_event(&step, self.is_ancestor);
        }

        let reach = exposure::reach(step.main(), self.is_partial);
        if reach == Reach::Nothing {
            // No request waits on a reaction or a symptom.
            step.demote_to(Importance::Supporting);
        } else if self.is_outage() {
            self.weigh_by_requests(&mut step, reach, exposure);
        } else {
            self.weigh_without_requests(&mut step, exposure.log);
        }
        step
    }

    /// Puts first the condition that the step's sentence should describe.
    fn put_main_condition_first(&self, conditions: &mut [&Condition]) {
        // Prefer the longest condition. For a single violation, first prefer one at the node that
        // the violation happened to, and then one that is its causal ancestor.
        let victim = self.focus.victim;
        conditions.sort_by_key(|condition| {
            let is_at_victim =
                self.is_violation() && victim.is_some() && condition.fact.node == victim;
            let is_ancestor = self.is_violation() && (self.is_ancestor)(condition.first().event);
            Reverse((is_at_victim, is_ancestor, condition.extent(self.period)))
        });
        if self.is_violation() {
            return;
        }

        // If the longest condition of an outage recurs, describe its first occurrence.
        let longest = &conditions[0].fact;
        let repeats = conditions.iter().enumerate().filter(|(_, condition)| {
            condition.fact.node == longest.node && condition.fact.peer == longest.peer
        });
        if let Some((earliest, _)) = repeats.min_by_key(|(_, condition)| condition.first()) {
            conditions.swap(0, earliest);
        }
    }

    /// Returns the blamed faults whose effects the step's sentence shows.
    fn faults_shown_by(&self, step: &Step<'_>) -> BTreeSet<FaultId> {
        // The conditions of a lost quorum differ as more nodes fail, and the sentence describes
        // only the main one. So ignore those with other details.
        let facts = step.conditions.iter().map(|condition| &condition.fact);
        let described = facts.filter(|fact| fact.kind == *step.kind());
        let shown = self.primitives.iter().filter(|(fault, primitive)| {
            described.clone().any(|fact| fault_links::shows(fact, *fault, primitive))
        });
        shown.map(|(fault, _)| *fault).collect()
    }

    /// Weighs a step of a failure that has no failed or slow requests to measure it by.
    fn weigh_without_requests(&self, step: &mut Step<'_>, log: &ConditionLog) {
        step.is_on_path = step.importance != Importance::Minor;
        // A safety violation is not explained by what happened to other requests, or alongside it.
        if self.class != ExplainedFailures::Liveness {
            if violation::is_about_other_request(step) {
                step.is_on_path = false;
            }
            if violation::is_incidental(step, log, self.class) {
                step.is_on_path = false;
                step.demote_to(Importance::Minor);
            }
        }
        // Load that a queue creates by redelivering is a result of its problem, and not the cause.
        if self.focus.is_of_queue && violation::follows_redelivery(step, log) {
            step.is_on_path = false;
            step.demote_to(Importance::Supporting);
        }
        // "The leader is paused" only repeats the fault, because no requests wait for the leader.
        if matches!(step.kind(), ConditionKind::RoleImpaired { .. })
            && (self.causes.is_some() || self.focus.is_abort)
        {
            step.demote_to(Importance::Supporting);
        }
    }

    /// Weighs a step of an outage by the share of its requests that it held up.
    fn weigh_by_requests(&self, step: &mut Step<'_>, reach: Reach, exposure: &Exposure<'_>) {
        if let ConditionKind::Decided { kind: DecisionKind::StaysInDoubt(_), .. } = step.kind() {
            // An in-doubt participant is blocked if its coordinator is faulty, in which case the
            // step shows a fault. Otherwise it is only waiting for the outcome as usual.
            if step.faults.is_empty() {
                step.demote_to(Importance::Supporting);
            }
            return;
        }
        let Some(percent) = exposure.percent(&step.conditions) else {
            if step.kind().is_common_side_effect() {
                step.demote_to(Importance::Supporting);
            }
            return;
        };
        step.is_on_path = percent >= ON_PATH_PERCENT;
        step.share = if percent < MARGINAL_PERCENT { Share::Few } else { Share::Many };

        if self.is_too_small_to_start_outage(step, reach) {
            step.demote_to(Importance::Supporting);
        } else if step.is_single_decision() || (step.is_marginal() && !step.is_over_capacity()) {
            // The step is small, but may have set off the outage.
            step.demote_to(Importance::Key);
        }
    }

    /// Returns whether a step can be neither the main cause of an outage, nor what set it off.
    fn is_too_small_to_start_outage(&self, step: &Step<'_>, reach: Reach) -> bool {
        // A step is too late to be the trigger if a quarter of the requests had already ended.
        let first_quarter_ended = self.harmed[self.harmed.len() / 4].period.end;
        let is_late = first_quarter_ended < step.began();
        if step.is_marginal() {
            // A step that names its requests, such as an abort, cannot have set off the others.
            return is_late || reach == Reach::NamedRequests;
        }
        step.is_single_decision() && is_late && !step.is_on_path
    }

    /// Returns a sort key that puts the most relevant steps first. Among equally relevant steps,
    /// the latest comes first when explaining a single violation, and the earliest when explaining
    /// an outage.
    pub(super) fn rank(&self, step: &Step<'_>) -> impl Ord + use<> {
        let weight = self.weight_for_ranking(step);
        // An abort is the exception, because the first thing that goes wrong dooms a transaction.
        let prefers_latest = self.is_violation() && !self.focus.is_abort;
        let began = step.began();
        Rank {
            importance: step.importance,
            is_marginal: step.is_marginal(),
            is_optional: !self.must_mention(step.main()),
            restates_fault: !self.is_violation() && step.kind().is_obvious(),
            has_no_weight: weight == 0,
            is_unrelated_decision: self.is_unrelated_decision(step),
            is_series: step.main().state().is_none(),
            weight: Reverse(weight),
            time: if prefers_latest {
                TimeOrder::LatestFirst(Reverse(began))
            } else {
                TimeOrder::EarliestFirst(began)
            },
        }
    }

    fn weight_for_ranking(&self, step: &Step<'_>) -> u64 {
        if self.is_violation() && step.importance == Importance::Deciding {
            // The size of what led to one violation does not matter.
            step.weight.min(1)
        } else if matches!(step.kind(), ConditionKind::RequestMessageLost { .. }) {
            // Copies and retransmissions are one loss.
            step.weight.checked_div(step.count()).unwrap_or(0)
        } else {
            step.weight
        }
    }

    /// Returns whether a step is a decision that does not concern the failure itself, nor, in an
    /// outage, a node that the faults affected.
    fn is_unrelated_decision(&self, step: &Step<'_>) -> bool {
        let is_about_target = match (self.causes, step.fact().peer) {
            (Some(causes), Some(peer)) => causes.targets.contains(&peer),
            _ => false,
        };
        matches!(step.kind(), ConditionKind::Decided { concerns_failure: false, .. })
            && (self.is_violation() || !is_about_target)
    }
}
