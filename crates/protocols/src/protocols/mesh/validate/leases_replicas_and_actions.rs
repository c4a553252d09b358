//! Validation of leases, replication, updates and the actions of operators.
//!
//! A check returns its first error, with the path to the invalid value. `require` takes a
//! condition, that path, the problem and what is expected instead. `check_duration` takes a value
//! and its minimum.

use faultlab_sim::Span;

use super::PathSegment::{Field, Item};
use super::optional_features::reject_on_traffic_source;
use super::{
    Checked, INTERVAL_MIN, check_duration, check_range, require, require_dependency,
    require_service,
};
use crate::protocols::mesh::config_value_types::ServiceTime;
use crate::protocols::mesh::{Action, ActionSpec, MeshSpec, ReplicaSpec, ServiceSpec};

/// Maximum number of actions of one team of operators.
const ACTIONS_MAX: u32 = 100;

pub(super) fn check(graph: &MeshSpec, service: &ServiceSpec) -> Checked {
    let fields = [
        ("lease", service.lease.is_some()),
        ("replica_of", service.replica_of.is_some()),
        ("release", service.release.is_some()),
        ("updates", service.updates.is_some()),
    ];
    reject_on_traffic_source(service, &fields)?;

    check_lease(service).map_err(|error| error.with_path_prefix(&[Field("lease")]))?;
    check_replica(graph, service)
        .map_err(|error| error.with_path_prefix(&[Field("replica_of")]))?;
    check_updates(graph, service)?;
    check_release(service)?;

    let Some(repairs) = &service.repairs else { return Ok(()) };
    check_actions(graph, &repairs.actions)
        .map_err(|error| error.with_path_prefix(&[Field("repairs"), Field("actions")]))
}

fn check_lease(service: &ServiceSpec) -> Checked {
    let Some(lease) = &service.lease else { return Ok(()) };
    require_dependency(service, &[Field("from")], &lease.from)?;
    check_duration(&[Field("renew_after")], lease.renew_after, INTERVAL_MIN)?;
    check_not_shorter("duration", lease.duration, "renew_after", lease.renew_after)?;

    let retry_delay = service.depends_on.get(&lease.from).map(|dependency| dependency.retry_delay);
    require(
        retry_delay.is_some_and(|delay| delay >= Span::millis(1)),
        &[Field("from")],
        "failed renewals would be retried without a pause",
        "a dependency with a `retry_delay` of at least 1ms",
    )
}

fn check_replica(graph: &MeshSpec, service: &ServiceSpec) -> Checked {
    let Some(replica) = &service.replica_of else { return Ok(()) };
    let primary = require_service(graph, &[Field("primary")], &replica.primary)?;
    require(
        primary.max_instances() == 1 && primary.replica_of.is_none(),
        &[Field("primary")],
        format!("`{}` cannot be a primary", replica.primary),
        "a service with one instance and no `replica_of`",
    )?;

    check_duration(&[Field("interval")], replica.interval, INTERVAL_MIN)?;
    check_not_shorter("max_lag", replica.max_lag, "interval", replica.interval)?;
    let message = "this replica would never catch up";
    require(replica.catch_up.mean() > 1.0, &[Field("catch_up")], message, "more than 1.0")?;
    check_promotion(graph, replica)
}

/// If a replica can be promoted, checks that no other instance can replace the same primary.
fn check_promotion(graph: &MeshSpec, replica: &ReplicaSpec) -> Checked {
    let Some(timeout) = replica.promote_after else { return Ok(()) };
    check_duration(&[Field("promote_after")], timeout, replica.interval)?;

    let mut candidates = 0;
    for (_, service) in graph.services.iter() {
        if let Some(other) = &service.replica_of
            && other.primary == replica.primary
            && other.promote_after.is_some()
        {
            candidates += u32::from(service.max_instances());
        }
    }
    let message = format!("{candidates} instances could be promoted at once");
    require(candidates == 1, &[Field("promote_after")], message, "one for each primary")
}

fn check_updates(graph: &MeshSpec, service: &ServiceSpec) -> Checked {
    let Some(updates) = &service.updates else { return Ok(()) };
    require_service(graph, &[Field("updates"), Field("from")], &updates.from)?;
    check_duration(&[Field("updates"), Field("interval")], updates.interval, INTERVAL_MIN)
}

fn check_release(service: &ServiceSpec) -> Checked {
    let Some(release) = &service.release else { return Ok(()) };
    let message = "a release is published by a single instance";
    require(service.max_instances() == 1, &[Field("release")], message, "`replicas: 1`")?;
    check_duration(&[Field("release"), Field("at")], release.at, Span::ZERO)?;
    require(
        release.stages.is_sorted(),
        &[Field("release"), Field("stages")],
        "a stage is smaller than the last",
        "growing fractions, such as [0.01, 0.1]",
    )
}

fn check_actions(graph: &MeshSpec, actions: &[ActionSpec]) -> Checked {
    check_range(&[], actions.len() as u32, 0..=ACTIONS_MAX)?;
    for (index, action) in actions.iter().enumerate() {
        check_action(graph, action, &actions[..index])
            .map_err(|error| error.with_path_prefix(&[Item(index)]))?;
    }
    Ok(())
}

fn check_action(graph: &MeshSpec, action: &ActionSpec, earlier: &[ActionSpec]) -> Checked {
    let is_new = earlier.iter().all(|other| other.id != action.id);
    require(is_new, &[Field("id")], format!("`{}` is used twice", action.id), "a unique id")?;
    // Actions must be in order of time.
    let previous_time = earlier.last().map_or(Span::ZERO, |previous| previous.at);
    check_duration(&[Field("at")], action.at, previous_time)?;
    require_service(graph, &[Field("on")], &action.on)?;

    match action.effect {
        Action::Workers(workers) => check_range(&[Field("does")], workers, 1..=100_000),
        Action::Restore(ServiceTime::Percentiles(time)) => {
            check_duration(&[Field("does")], time.p50, Span::micros(1))?;
            check_duration(&[Field("does")], time.p99, time.p50)
        }
        Action::Restore(ServiceTime::Mean(mean)) => {
            check_duration(&[Field("does")], mean, Span::ZERO)
        }
        _ => Ok(()),
    }
}

/// Checks that `field` is at least as long as `other_field`. The error names both, because either
/// may have a default that the file does not show.
fn check_not_shorter(field: &'static str, value: Span, other_field: &str, min: Span) -> Checked {
    let message = format!("`{field}` ({value}) is shorter than `{other_field}` ({min})");
    require(value >= min, &[Field(field)], message, format!("`{field}: \"{min}\"` or more"))?;
    // This adds the upper limit that applies to all durations.
    check_duration(&[Field(field)], value, min)
}
