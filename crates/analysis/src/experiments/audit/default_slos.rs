//! The default service level objectives (SLOs) of an audit, and the rules for when a run misses an
//! objective.
//!
//! An SLO maps the name of a queue or of a *group* of requests to its objectives. A group is all
//! requests, those of one type, or those from one traffic source. Parameters named `healthy` hold
//! the measurements of the run without a fault.

use faultlab_lab::scenario::slo::{Objectives, Slo};
use faultlab_lab::scenario::validate::RUN_MAX;
use faultlab_lab::service_levels::{
    GroupServiceLevel, Indicator, ObjectiveResult, REQUESTS_MIN, ServiceLevels, Stats, Status,
};
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_protocols::protocols::mesh::config_value_types::Named;
use faultlab_sim::{Rate, Span};

use super::configured_request_rates::time_for;
use super::round_up;

const DEFAULT_SUCCESS: Rate = Rate::ppm(990_000);
const DEFAULT_P99_MIN: Span = Span::secs(1);
/// The default p99 objective is this multiple of the fault-free p99, but at least
/// `DEFAULT_P99_MIN`.
const DEFAULT_P99_FACTOR: u64 = 3;
pub(super) const DEFAULT_RECOVERY: Span = Span::secs(30);
/// The fraction of requests that must be faster than a p99 objective.
const P99_FRACTION: Rate = Rate::ppm(990_000);

/// Returns the default SLO for a scenario that declares none. It sets objectives for all requests
/// together. A request type or traffic source also gets its own objectives if it makes at least
/// `REQUESTS_MIN` requests in `duration`, the length of a fault.
pub(super) fn default_slo(layout: &ServiceGraph, healthy: &ServiceLevels, duration: Span) -> Slo {
    let is_frequent = |level: &&GroupServiceLevel| {
        time_for(layout, level.group, REQUESTS_MIN).is_some_and(|time| time <= duration)
    };
    // Skip names shared by a request type and a traffic source, which would be ambiguous in an SLO.
    let is_unique = |level: &&GroupServiceLevel| {
        healthy.levels.iter().filter(|other| other.name == level.name).count() == 1
    };
    let entries = std::iter::once(healthy.overall())
        .chain(healthy.breakdown().filter(is_frequent))
        .filter(is_unique)
        .map(|level| (level.name.clone(), default_objectives(level)));
    Named(entries.collect())
}

fn default_objectives(healthy: &GroupServiceLevel) -> Objectives {
    let p99 = Span(healthy.whole_run.p99.unwrap_or_default().0 * DEFAULT_P99_FACTOR);
    Objectives {
        success: Some(DEFAULT_SUCCESS),
        p99: Some(round_up(p99).clamp(DEFAULT_P99_MIN, RUN_MAX)),
        recovery: Some(DEFAULT_RECOVERY),
        ..Objectives::default()
    }
}

/// Adds objectives for each message queue in use that has none. By default, no message may be older
/// than the queue's `max_age` or become a dead letter. Each limit is raised, if necessary, to twice
/// the value in the healthy run, so that the healthy system meets it with room to spare.
pub(super) fn add_queues(slo: &mut Slo, layout: &ServiceGraph, healthy: &ServiceLevels) {
    let specs = layout.services.iter().filter_map(|service| service.spec.message_queue.as_ref());
    for (spec, queue) in specs.zip(&healthy.queues) {
        let Some(healthy_age) = queue.max_age else { continue };
        if slo.get(&queue.name).is_some() {
            continue;
        }
        let objectives = Objectives {
            age: Some(spec.max_age.max(round_up(healthy_age + healthy_age)).min(RUN_MAX)),
            dead_letters: Some(queue.dead_letters * 2),
            ..Objectives::default()
        };
        slo.0.push((queue.name.clone(), objectives));
    }
}

/// Lists the objectives that a run neither met nor missed, for lack of requests.
pub(super) fn unjudged_objectives(levels: &ServiceLevels, slo: &Slo) -> Vec<ObjectiveResult> {
    let mut results = levels.check_objectives(slo);
    results.retain(|result| !result.is_met() && !is_missed(result));
    results
}

/// Lists the objectives that a run missed.
pub(super) fn missed_objectives(levels: &ServiceLevels, slo: &Slo) -> Vec<ObjectiveResult> {
    levels.check_objectives(slo).into_iter().filter(is_missed).collect()
}

/// Returns whether an objective was missed. This includes an objective for which enough requests
/// were sent, but too few got a response to evaluate it.
fn is_missed(result: &ObjectiveResult) -> bool {
    match result.status {
        Status::Met => false,
        Status::TooFewRequests => {
            // Recovery is the exception. It needs enough successes after the fault, so a run may
            // simply end too soon to show it.
            result.requests >= REQUESTS_MIN && result.indicator != Indicator::Recovery
        }
        Status::Missed => true,
    }
}

/// Returns whether an unfinished run already has more bad requests than the SLO allows (its error
/// budget). The run's final request count is not known yet, so the count of the complete fault-free
/// run, `healthy`, is used as an upper bound.
pub(super) fn has_spent_budget(so_far: &ServiceLevels, healthy: &ServiceLevels, slo: &Slo) -> bool {
    so_far.levels.iter().zip(&healthy.levels).any(|(level, healthy_level)| {
        let Some(objectives) = slo.get(&level.name) else { return false };
        has_group_spent_budget(&level.during, objectives, healthy_level.whole_run.started())
    })
}

/// Returns whether one group would miss an objective even if all of its remaining requests, up to
/// `requests_max` in total, were good. For example, a 99% objective allows 10 bad requests in
/// 1,000.
fn has_group_spent_budget(so_far: &Stats, objectives: &Objectives, requests_max: u64) -> bool {
    let is_over_budget = |bad_requests: u64, target: Rate| {
        let allowed_ppm = u64::from(Rate::ALWAYS.as_ppm() - target.as_ppm());
        bad_requests * 1_000_000 > allowed_ppm * requests_max
    };

    // Do not count overdue requests as failed, although `failed()` does. The run is unfinished, so
    // they may still get a response.
    let failed = so_far.failed() - so_far.overdue;
    let incomplete = failed + so_far.partial;
    // If even the median exceeds the p99 objective, at least half of the successes were too slow.
    let is_median_slow = objectives.p99.is_some_and(|target| so_far.p50 > Some(target));

    objectives.success.is_some_and(|target| is_over_budget(failed, target))
        || objectives.complete.is_some_and(|target| is_over_budget(incomplete, target))
        || (is_median_slow && is_over_budget(so_far.succeeded / 2, P99_FRACTION))
}
