//! Puts the steps of an explanation in causal order. Each step is one sentence about an abnormal
//! condition, such as "the leader is paused" or "n2 times out".
//!
//! The user reads a list of steps as a chain of causes and effects. So a step has to follow its
//! causes, as given by `causal_rules`. A step that leads nowhere is marked as an *aside*, which the
//! short explanation leaves out.

use faultlab_sim::Address;

use super::ServiceOf;
use super::causal_rules::{causes, is_about_service};
use super::condition_kind::{ConditionKind, ExplainedFailures};
use super::step::{Share, Step};

/// Orders steps by time, except that a step follows those that lead to it. Times alone can mislead,
/// because rates are measured by the second and a state can recur.
pub(super) fn arrange(steps: &mut [Step<'_>], service_of: ServiceOf<'_>) {
    steps.sort_by_key(|step| (step.began(), step.first_record()));
    for placed in 0..steps.len() {
        // Move the earliest step that need not wait for another to the front of those that remain.
        // If they all wait for each other, leave the earliest in place.
        let remaining = &mut steps[placed..];
        let next = remaining.iter().position(|step| !follows_any(step, remaining, service_of));
        remaining[..=next.unwrap_or(0)].rotate_right(1);
    }
}

/// Returns whether `step` has to come after one of `others`.
fn follows_any(step: &Step<'_>, others: &[Step<'_>], service_of: ServiceOf<'_>) -> bool {
    others.iter().any(|other| causes(other, step, service_of) || tier(other) < tier(step))
}

/// Marks as asides the steps about a cluster that neither delayed the failed or slow requests, nor
/// lead to a step that did. `steps` are in causal order.
pub(super) fn mark_asides(
    steps: &mut [Step<'_>],
    class: ExplainedFailures,
    service_of: ServiceOf<'_>,
) {
    for index in (0..steps.len()).rev() {
        let later_steps = &steps[index + 1..];
        steps[index].is_aside = !is_in_chain(&steps[index], later_steps, class, service_of);
    }
}

/// Returns whether `step` belongs to the chain that leads to the failure. The asides among
/// `later_steps` must already be marked.
fn is_in_chain(
    step: &Step<'_>,
    later_steps: &[Step<'_>],
    class: ExplainedFailures,
    service_of: ServiceOf<'_>,
) -> bool {
    // Only a step about the replicas of a cluster can be an aside.
    let is_about_replicas = tier(step) == Tier::Cluster && !is_about_service(step, service_of);
    if step.is_essential || !is_about_replicas {
        return true;
    }
    let mut rest_of_chain = later_steps.iter().filter(|later| !later.is_aside);
    match step.kind() {
        // No request waits on an election's result, but a violation may need its winner.
        ConditionKind::Elected { .. } if class == ExplainedFailures::Safety => true,
        // Slow responses are the harm itself. Leave them out if the chain goes on with a node's
        // decision, which they would seem to have caused.
        ConditionKind::SlowResponses { .. } => {
            !rest_of_chain.any(|later| later.is_decision() && tier(later) == Tier::Cluster)
        }
        // Keep a step that affected many of the requests, or that leads to a step which is kept.
        _ => {
            step.is_on_path
                || step.share == Share::Many
                || rest_of_chain.any(|later| causes(step, later, service_of))
        }
    }
}

/// The part of an explanation that a step belongs to, in order. What happens to clients follows
/// from the state of the cluster, even if a client notices first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    Cluster,
    Client,
    Outcome,
}

fn tier(step: &Step<'_>) -> Tier {
    match (step.kind(), step.fact().node) {
        (ConditionKind::Attempts(_) | ConditionKind::FailedWriteRead, _) => Tier::Outcome,
        (ConditionKind::Decided { .. }, Some(Address::Client(_))) => Tier::Client,
        _ => Tier::Cluster,
    }
}
