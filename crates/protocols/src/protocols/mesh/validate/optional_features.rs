//! Validation of the settings that are off by default: percentiles, call order, deadlines, hedging,
//! fallbacks, liveness probes, message queues and autoscaling.
//!
//! A check returns its first error, with the path to the invalid value. `check_duration` takes a
//! value and its minimum.

use std::iter;

use faultlab_sim::{Rate, Span};

use super::PathSegment::{Entry, Field, Item};
use super::{
    Checked, INTERVAL_MIN, check_duration, check_range, invalid, require, require_dependency,
};
use crate::mechanisms::load_balancer::Balancer;
use crate::protocols::mesh::config_value_types::ServiceTime;
use crate::protocols::mesh::{DependencySpec, ServiceSpec};

/// Maximum number of instances of an autoscaled service. Each instance sends its metrics to every
/// other, so the traffic grows quadratically.
const AUTOSCALED_MAX: u32 = 200;

pub(super) fn check(service: &ServiceSpec) -> Checked {
    check_service_time(service.service_time)?;
    for (index, (_, kind)) in service.kinds.iter().enumerate() {
        kind.service_time
            .map_or(Ok(()), check_service_time)
            .map_err(|error| error.with_path_prefix(&[Field("kinds"), Entry(index)]))?;
    }
    for (index, (_, dependency)) in service.depends_on.iter().enumerate() {
        check_dependency(service, index, dependency)
            .map_err(|error| error.with_path_prefix(&[Field("depends_on"), Entry(index)]))?;
    }

    check_duration(&[Field("startup")], service.startup, Span::ZERO)?;
    if let Some(limit) = service.max_connections {
        check_range(&[Field("max_connections")], limit, 1..=1_000_000)?;
    }
    reject_on_traffic_source(
        service,
        &[
            ("service_time", matches!(service.service_time, ServiceTime::Percentiles(_))),
            ("error_rate", service.error_rate != Rate::NEVER),
            ("balancer", service.balancer != Balancer::RoundRobin),
            ("call_order", !service.call_order.is_empty()),
            ("liveness", service.liveness.is_some()),
            ("startup", service.startup != Span::ZERO),
            ("max_connections", service.max_connections.is_some()),
            ("message_queue", service.message_queue.is_some()),
            ("autoscale", service.autoscale.is_some()),
        ],
    )?;

    check_call_order(service)?;
    check_liveness(service)?;
    check_message_queue(service)?;
    check_autoscale(service)
}

/// Fails if a service that only generates traffic sets any of `fields`. Each entry is a field name
/// and whether it is set.
pub(super) fn reject_on_traffic_source(
    service: &ServiceSpec,
    fields: &[(&'static str, bool)],
) -> Checked {
    let Some((field, _)) = fields.iter().find(|(_, is_set)| *is_set) else { return Ok(()) };
    let message = format!("`{field}` does not apply to a traffic source");
    let expected = "this setting on a service that the traffic source calls, such as a gateway";
    require(!service.is_traffic_source(), &[Field(field)], message, expected)
}

fn check_service_time(time: ServiceTime) -> Checked {
    let time = match time {
        ServiceTime::Mean(mean) => {
            return check_duration(&[Field("service_time")], mean, Span::ZERO);
        }
        ServiceTime::Percentiles(time) => time,
    };
    check_duration(&[Field("service_time"), Field("p50")], time.p50, Span::micros(1))?;
    check_duration(&[Field("service_time"), Field("p99")], time.p99, time.p50)
}

fn check_dependency(service: &ServiceSpec, index: usize, dependency: &DependencySpec) -> Checked {
    check_dependency_limits(dependency)?;
    reject_on_traffic_source(
        service,
        &[
            ("pool_timeout", dependency.pool_timeout.is_some()),
            ("parallel", dependency.parallel),
            ("hedge", dependency.hedge.is_some()),
            ("fallback", dependency.fallback.is_some()),
            ("hold_connection", dependency.hold_connection),
            ("idle_timeout", dependency.idle_timeout.is_some()),
            ("max_depth", dependency.max_depth.is_some()),
        ],
    )?;

    let has_concurrent_calls = dependency.parallel || dependency.hedge.is_some();
    if dependency.hold_connection && has_concurrent_calls {
        let message = "a held connection cannot carry several calls at once";
        return Err(invalid(
            &[Field("hold_connection")],
            message,
            "neither `parallel` nor `hedge`",
        ));
    }

    let Some(fallback) = &dependency.fallback else { return Ok(()) };
    require_dependency(service, &[Field("fallback")], fallback)?;
    let message = "the fallbacks form a loop";
    let expected = "a last one without a fallback";
    require(!has_fallback_loop(service, index), &[Field("fallback")], message, expected)
}

fn check_dependency_limits(dependency: &DependencySpec) -> Checked {
    for (field, duration, min) in [
        ("pool_timeout", dependency.pool_timeout, Span::ZERO),
        ("deadline", dependency.deadline, Span::millis(1)),
        ("max_retry_delay", dependency.max_retry_delay, Span::ZERO),
        ("hedge", dependency.hedge, Span::ZERO),
        ("idle_timeout", dependency.idle_timeout, Span::ZERO),
    ] {
        if let Some(duration) = duration {
            check_duration(&[Field(field)], duration, min)?;
        }
    }
    if let Some(max_depth) = dependency.max_depth {
        check_range(&[Field("max_depth")], max_depth.into(), 1..=100)?;
    }
    Ok(())
}

/// Returns whether the chain of fallbacks from a dependency is longer than the list of
/// dependencies, which means that it loops.
fn has_fallback_loop(service: &ServiceSpec, dependency: usize) -> bool {
    let mut chain = iter::successors(Some(dependency), |&failed| service.fallback_of(failed));
    chain.nth(service.depends_on.len()).is_some()
}

/// If a service has a call order, checks that it lists every dependency that a request can call.
fn check_call_order(service: &ServiceSpec) -> Checked {
    if service.call_order.is_empty() {
        return Ok(());
    }
    for (index, name) in service.call_order.iter().enumerate() {
        require_dependency(service, &[Field("call_order"), Item(index)], name)?;
    }

    for (name, dependency) in service.depends_on.iter() {
        // A dependency is called if the default request type or any named type calls it.
        let mut overrides = service.kinds.iter().filter_map(|(_, kind)| kind.per_request.get(name));
        let is_called =
            !dependency.per_request.is_never() || overrides.any(|times| !times.is_never());
        let is_listed = service.call_order.iter().any(|step| step == name);
        if is_called && !is_listed {
            return Err(invalid(
                &[Field("call_order")],
                format!("`{name}` is missing from the order"),
                "every dependency whose `per_request` is not 0",
            ));
        }
    }
    Ok(())
}

fn check_liveness(service: &ServiceSpec) -> Checked {
    let Some(probe) = &service.liveness else { return Ok(()) };
    let path = |field| [Field("liveness"), Field(field)];
    let message = "operators have no process to restart";
    require(!service.is_operator_team(), &[Field("liveness")], message, "`liveness` or `repairs`")?;
    for (index, name) in probe.depends_on.iter().enumerate() {
        require_dependency(service, &[Field("liveness"), Field("depends_on"), Item(index)], name)?;
    }
    check_duration(&path("interval"), probe.interval, INTERVAL_MIN)?;
    check_duration(&path("timeout"), probe.timeout, Span::millis(1))?;
    check_duration(&path("initial_delay"), probe.initial_delay, Span::ZERO)?;
    check_range(&path("failure_threshold"), probe.failure_threshold.into(), 1..=100)
}

fn check_message_queue(service: &ServiceSpec) -> Checked {
    let Some(queue) = &service.message_queue else { return Ok(()) };
    let queue_path = [Field("message_queue")];
    let message = "this message queue has no consumer";
    require(!service.depends_on.is_empty(), &queue_path, message, "a `depends_on` field")?;

    let is_only_a_queue = service.cache.is_none() && service.autoscale.is_none();
    let message = "a message queue can neither cache nor be autoscaled";
    require(is_only_a_queue, &queue_path, message, "`cache` and `autoscale` on its consumers")?;

    let path = |field| [Field("message_queue"), Field(field)];
    check_duration(&path("visibility_timeout"), queue.visibility_timeout, INTERVAL_MIN)?;
    check_duration(&path("max_age"), queue.max_age, Span::ZERO)?;
    // An optional limit that is not set is replaced by a value that passes its check.
    check_duration(&path("ttl"), queue.ttl.unwrap_or_default(), Span::ZERO)?;
    check_range(&path("capacity"), queue.capacity, 1..=10_000_000)?;
    check_range(&path("max_in_flight"), queue.max_in_flight.unwrap_or(1), 1..=100_000)?;
    check_range(&path("max_deliveries"), queue.max_deliveries.unwrap_or(1).into(), 1..=1_000)
}

fn check_autoscale(service: &ServiceSpec) -> Checked {
    let Some(scale) = &service.autoscale else { return Ok(()) };
    let path = |field| [Field("autoscale"), Field(field)];
    let min_instances = u32::from(service.replicas);
    check_range(&[Field("replicas")], min_instances, 1..=AUTOSCALED_MAX)?;
    check_range(&path("max_replicas"), scale.max_replicas.into(), min_instances..=AUTOSCALED_MAX)?;

    let message = "no number of instances reaches a utilisation of 0";
    require(scale.target > Rate::NEVER, &path("target"), message, "a fraction such as 0.8")?;
    check_duration(&path("interval"), scale.interval, Span::secs(1))?;
    check_duration(&path("delay"), scale.delay, Span::ZERO)?;
    check_duration(&path("scale_down_delay"), scale.scale_down_delay, Span::ZERO)
}
