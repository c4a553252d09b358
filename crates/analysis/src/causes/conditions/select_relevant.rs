//! Selects the abnormal conditions (such as a lost quorum) that explain a failure, and groups them
//! into *steps*, each of which becomes one sentence.
//!
//! The procedure is the same for every protocol and property:
//!
//! 1. Keep the conditions that the faults caused (`fault_origin`), unless they cannot explain this
//!    failure (`exclusions`).
//! 2. Group those that can share a sentence (`grouping`), and keep those that are connected to the
//!    failure (`connection`).
//! 3. Turn each group into a step, and work out how much it contributed (`weigh_steps`).
//! 4. Choose the best few steps (`choose_steps`), and put each after its causes (`causal_order`).

use std::collections::BTreeSet;

use faultlab_sim::Address;

use super::condition_kind::{ConditionKind, ExplainedFailures};
use super::condition_log::{Condition, ConditionLog, Fact};
use super::exclusions::Exclusions;
use super::exposure::Exposure;
use super::failure::Failure;
use super::fault_origin::{Extents, is_caused_by_blamed_faults};
use super::grouping::group_by_sentence;
use super::step::Step;
use super::{ServiceOf, causal_order, choose_steps, connection, violation};

/// Returns the steps that explain how the faults led to a failure, in causal order. `baseline` is
/// the condition log of the rerun without the faults, if there has been one.
pub(crate) fn explanation_steps<'a>(
    log: &'a ConditionLog,
    baseline: Option<&ConditionLog>,
    failure: &Failure<'a>,
    service_of: ServiceOf<'_>,
) -> Vec<Step<'a>> {
    let conditions = relevant_conditions(log, baseline, failure);
    let mut groups = group_by_sentence(conditions, service_of);
    connection::retain_connected(&mut groups, failure);

    // Make a step of each group, and weigh it by the requests that it held up.
    let Failure { harmed, lead_up, is_partial, .. } = *failure;
    let exposure = Exposure { log, harmed, lead_up, is_partial, service_of };
    let outcomes: Vec<Step> =
        failure.outcomes.iter().map(|outcome| failure.step(vec![outcome], &exposure)).collect();
    let mut candidates: Vec<Step> =
        groups.into_iter().map(|group| failure.step(group, &exposure)).collect();

    prune(&mut candidates, &outcomes, failure, log);

    // Choose the most relevant steps, and put each after its causes.
    candidates.sort_by_key(|step| failure.rank(step));
    let mut steps =
        choose_steps::choose(outcomes, candidates, &failure.blamed_faults(), service_of);
    causal_order::arrange(&mut steps, service_of);
    causal_order::mark_asides(&mut steps, failure.class, service_of);
    steps
}

/// Lists the conditions that the faults caused and that can explain `failure`.
fn relevant_conditions<'a>(
    log: &'a ConditionLog,
    baseline: Option<&ConditionLog>,
    failure: &Failure<'_>,
) -> Vec<&'a Condition> {
    let extents = Extents::measure(log, baseline, failure.lead_up);
    let exclusions = Exclusions::new(failure, log);

    let mut relevant = Vec::new();
    for condition in &log.conditions {
        let is_candidate = is_caused_by_blamed_faults(condition, failure, &extents)
            || failure.must_mention(condition);
        if is_candidate && !exclusions.is_ruled_out(condition) {
            relevant.push(condition);
        }
    }
    relevant
}

/// Drops the steps that are too rare, or that make no sense without a step that is missing.
/// `outcomes` are the steps that say how the requests of an outage ended.
fn prune(
    steps: &mut Vec<Step<'_>>,
    outcomes: &[Step<'_>],
    failure: &Failure<'_>,
    log: &ConditionLog,
) {
    steps.retain(|step| step.count() >= step.kind().occurrences_min());
    violation::drop_later_losses(steps);
    if failure.class == ExplainedFailures::Safety {
        violation::focus_on_bad_read(steps, log);
    }
    drop_stray_unread_messages(steps);
    drop_stray_monitor_reports(steps);

    let is_saturated = steps.iter().chain(outcomes).any(Step::shows_saturation);
    if !is_saturated {
        discount_load(steps);
    }
}

/// Keeps "a message from n1 is waiting in n2's inbox" only if another step is a decision of n2
/// about n1, such as a timeout. An unread message matters only because it makes that decision
/// wrong.
fn drop_stray_unread_messages(steps: &mut Vec<Step<'_>>) {
    let decisions: Vec<&Fact> =
        steps.iter().filter(|step| step.is_decision()).map(Step::fact).collect();
    steps.retain(|step| {
        let Fact { kind, node, peer, .. } = step.fact();
        *kind != ConditionKind::UnreadMessage
            || decisions.iter().any(|decision| decision.node == *node && decision.peer == *peer)
    });
}

/// Keeps "a monitor has reported n3 as unhealthy" only if another step says that n3 stayed in the
/// load balancer's rotation, and that step is not limited to a few of the outage's requests.
fn drop_stray_monitor_reports(steps: &mut Vec<Step<'_>>) {
    let in_rotation = steps
        .iter()
        .filter(|step| matches!(step.kind(), ConditionKind::InRotation(..)) && !step.is_marginal());
    let nodes: BTreeSet<Address> = in_rotation.flat_map(Step::nodes).collect();
    steps.retain(|step| {
        *step.kind() != ConditionKind::ReportedInRotation || !step.nodes().is_disjoint(&nodes)
    });
}

/// Plays down extra load, which harms no request while nothing is saturated.
///
/// Retries are dropped. A rise in load is kept, because its size is worth knowing. It counts as a
/// cause only if it is what a blamed fault did, as with an injected traffic surge.
fn discount_load(steps: &mut Vec<Step<'_>>) {
    steps.retain(|step| *step.kind() != ConditionKind::Retries);
    for step in steps {
        if matches!(step.kind(), ConditionKind::LoadRise { .. }) && step.faults.is_empty() {
            step.is_on_path = false;
        }
    }
}
