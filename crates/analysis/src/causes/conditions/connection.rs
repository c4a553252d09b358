//! Decides whether an abnormal condition is connected to a failure.
//!
//! A condition is connected if the trace shows that it is a causal ancestor of the failure. The
//! trace does not link every cause to its effect, so it is also enough for the condition to be
//! close to the failure:
//!
//! - For a violation, such as a stale read at n2, it must involve the same nodes.
//! - For an outage, it must occur while one of the failed or slow requests is open, or just before.

use faultlab_protocols::oracles::client_harm::Period;
use faultlab_sim::{DropReason, Instant, Span};

use super::condition_kind::{ConditionKind, ExplainedFailures};
use super::condition_log::{Condition, Fact, Support};
use super::failure::{Failure, FailureKind};
use super::periods;

/// How long before a request begins a condition can occur, and still be connected to it.
const LEAD_MAX: Span = Span::secs(1);

/// Removes the conditions that are not connected to `failure`, and the groups that are left empty.
/// Each group holds the conditions that share a sentence.
pub(super) fn retain_connected(groups: &mut Vec<Vec<&Condition>>, failure: &Failure<'_>) {
    let request_periods = request_periods(failure);
    for group in groups.iter_mut() {
        // Keep all of a fault's direct effects or none. If a fault wipes the disks of n1 and n2,
        // "n1 loses its writes" would imply that n2 does not.
        let keeps_all = group[0].fact.kind.is_direct_effect()
            && group.iter().any(|condition| is_connected(condition, failure, &request_periods));
        if !keeps_all {
            group.retain(|condition| is_connected(condition, failure, &request_periods));
        }
    }
    groups.retain(|group| !group.is_empty());
}

/// Returns the merged periods in which an outage's requests were open, or about to begin.
fn request_periods(failure: &Failure<'_>) -> Vec<Period> {
    let mut request_periods = Vec::new();
    for request in failure.harmed {
        let start = request.period.start.saturating_sub(LEAD_MAX);
        request_periods.push(Period { start, end: request.period.end });
    }
    periods::merge(&mut request_periods);
    request_periods
}

fn is_connected(condition: &Condition, failure: &Failure<'_>, request_periods: &[Period]) -> bool {
    if may_have_lost_update(&condition.fact, failure) {
        return true;
    }
    if (failure.is_ancestor)(condition.first().event) {
        return true;
    }
    match failure.kind {
        FailureKind::Violation => is_close_to_violation(&condition.fact, failure),
        FailureKind::Outage => occurs_during(condition, request_periods, failure.lead_up.end),
        // There are no requests to compare the condition with.
        FailureKind::Stall => true,
    }
}

/// Returns whether the failure is an undelivered update, and `fact` is a message that a blamed
/// fault dropped. If n1's update never reaches n4, the evidence names n1 but not n4, so a drop on
/// any link may be the cause.
fn may_have_lost_update(fact: &Fact, failure: &Failure<'_>) -> bool {
    let ConditionKind::Dropped(DropReason::Fault(fault)) = fact.kind else { return false };
    let is_undelivered_update =
        failure.class == ExplainedFailures::Liveness && failure.focus.is_about_key();
    is_undelivered_update && failure.blames(fault)
}

fn is_close_to_violation(fact: &Fact, failure: &Failure<'_>) -> bool {
    let focus = failure.focus;
    // The cause can be at any node if the violation names none. The same is true if it is about a
    // message queue, which falls behind because of its consumers and the services that they call.
    if focus.nodes.is_empty() || focus.is_of_queue {
        return true;
    }

    let is_cluster_wide = fact.node.is_none() && fact.peer.is_none();
    let is_effect_of_blamed_fault =
        fact.kind.is_direct_effect() && fact.fault.is_some_and(|fault| failure.blames(fault));
    let names_involved_node =
        [fact.node, fact.peer].iter().flatten().any(|node| focus.nodes.contains(node));
    is_cluster_wide
        || is_effect_of_blamed_fault
        || names_involved_node
        || fact.kind.is_about_involved_request()
}

/// Returns whether a condition occurs in any of the `merged` periods. A state that has not ended is
/// taken to last until `failure_end`.
fn occurs_during(condition: &Condition, merged: &[Period], failure_end: Instant) -> bool {
    match &condition.support {
        Support::State(state) => periods::overlaps(merged, state.period(failure_end)),
        Support::Series(series) => series.events.iter().any(|event| {
            let at = event.record.at;
            periods::overlaps(merged, Period { start: at, end: at })
        }),
    }
}
