//! Validation of the settings that are off by default: percentiles, call order, deadlines, hedging,
//! fallbacks, liveness probes, message queues and autoscaling.

use super::PathSegment::{Entry, Field, Item};
use super::{
    Checked, INTERVAL_MIN, PathSegment, check_duration, check_range, require, unknown_name_error,
};
use crate::mechanisms::load_balancer::Balancer;
use crate::protocols::mesh::config_value_types::ServiceTime;
use crate::protocols::mesh::{NeedSpec, PartSpec};
use crate::sim::{Rate, Span};

/// Maximum number of instances of an autoscaled service. Each instance sends its metrics to every
/// other, so the traffic grows quadratically.
const AUTOSCALED_MAX: u32 = 200;

pub(super) fn check(part: &PartSpec) -> Checked {
    check_service_time(part.service_time)?;
    for (index, (_, kind)) in part.kinds.iter().enumerate() {
        check_service_time(kind.service_time)
            .map_err(|it| it.with_path_prefix(&[Field("kinds"), Entry(index)]))?;
    }
    for (index, (_, need)) in part.needs.iter().enumerate() {
        check_dependency(part, index, need)
            .map_err(|it| it.with_path_prefix(&[Field("needs"), Entry(index)]))?;
    }
    check_duration(&[Field("startup")], part.startup, Span::ZERO)?;
    if let Some(limit) = part.max_connections {
        check_range(&[Field("max_connections")], limit, 1..=1_000_000)?;
    }
    reject_on_traffic_source(
        part,
        &[
            ("service_time", part.service_time.is_some()),
            ("error_rate", part.error_rate != Rate::NEVER),
            ("balancer", part.balancer != Balancer::RoundRobin),
            ("call_order", !part.call_order.is_empty()),
            ("liveness", part.liveness.is_some()),
            ("startup", part.startup != Span::ZERO),
            ("max_connections", part.max_connections.is_some()),
            ("message_queue", part.message_queue.is_some()),
            ("autoscale", part.autoscale.is_some()),
        ],
    )?;
    check_call_order(part)?;
    check_liveness(part)?;
    check_message_queue(part)?;
    check_autoscale(part)
}

/// Fails if a service that only generates traffic sets any of `fields`. Each entry is a field name
/// and whether it is set.
pub(super) fn reject_on_traffic_source(
    part: &PartSpec,
    fields: &[(&'static str, bool)],
) -> Checked {
    let Some((field, _)) = fields.iter().find(|(_, is_set)| *is_set) else { return Ok(()) };
    let message = format!("`{field}` does not apply to a traffic source");
    let expected = "this setting on a service that the traffic source calls, such as a gateway";
    require(part.calls.is_none(), &[Field(field)], message, expected)
}

fn check_service_time(time: Option<ServiceTime>) -> Checked {
    let Some(ServiceTime::Percentiles(time)) = time else { return Ok(()) };
    check_duration(&[Field("service_time"), Field("p50")], time.p50, Span::micros(1))?;
    check_duration(&[Field("service_time"), Field("p99")], time.p99, time.p50)
}

pub(super) fn require_dependency(part: &PartSpec, path: &[PathSegment], name: &str) -> Checked {
    let missing =
        || unknown_name_error(path, name, "dependency of this service", &part.needs.names());
    part.needs.place(name).map(drop).ok_or_else(missing)
}

fn check_dependency(part: &PartSpec, index: usize, need: &NeedSpec) -> Checked {
    for (field, value, low) in [
        ("pool_timeout", need.pool_timeout, Span::ZERO),
        ("deadline", need.deadline, Span::millis(1)),
        ("max_retry_delay", need.max_retry_delay, Span::ZERO),
        ("hedge", need.hedge, Span::ZERO),
        ("idle_timeout", need.idle_timeout, Span::ZERO),
    ] {
        value.map_or(Ok(()), |value| check_duration(&[Field(field)], value, low))?;
    }
    need.max_depth.map_or(Ok(()), |it| check_range(&[Field("max_depth")], it.into(), 1..=100))?;
    reject_on_traffic_source(
        part,
        &[
            ("pool_timeout", need.pool_timeout.is_some()),
            ("parallel", need.parallel),
            ("hedge", need.hedge.is_some()),
            ("fallback", need.fallback.is_some()),
            ("hold_connection", need.hold_connection),
            ("idle_timeout", need.idle_timeout.is_some()),
            ("max_depth", need.max_depth.is_some()),
        ],
    )?;
    let shares = need.hold_connection && (need.parallel || need.hedge.is_some());
    let message = "a held connection cannot carry several calls at once";
    require(!shares, &[Field("hold_connection")], message, "neither `parallel` nor `hedge`")?;
    let Some(fallback) = &need.fallback else { return Ok(()) };
    require_dependency(part, &[Field("fallback")], fallback)?;
    let next = |at: &usize| part.needs.place(part.needs.0[*at].1.fallback.as_ref()?);
    let ends = std::iter::successors(Some(index), next).nth(part.needs.0.len()).is_none();
    require(
        ends,
        &[Field("fallback")],
        "the fallbacks form a loop",
        "a last one without a fallback",
    )
}

fn check_call_order(part: &PartSpec) -> Checked {
    for (index, name) in part.call_order.iter().enumerate() {
        require_dependency(part, &[Field("call_order"), Item(index)], name)?;
    }
    let is_called = |name: &str, need: &NeedSpec| {
        let mut of_kinds = part.kinds.iter().filter_map(|(_, kind)| kind.times.get(name));
        !need.times.is_never() || of_kinds.any(|times| !times.is_never())
    };
    let is_listed = |name: &str| part.call_order.iter().any(|step| step == name);
    match part.needs.iter().find(|(name, need)| is_called(name, need) && !is_listed(name)) {
        Some((name, _)) => require(
            part.call_order.is_empty(),
            &[Field("call_order")],
            format!("`{name}` is missing from the order"),
            "every dependency whose `per_request` is not 0",
        ),
        None => Ok(()),
    }
}

fn check_liveness(part: &PartSpec) -> Checked {
    let Some(probe) = &part.liveness else { return Ok(()) };
    let path = |field| [Field("liveness"), Field(field)];
    let message = "operators have no process to restart";
    require(part.repairs.is_none(), &[Field("liveness")], message, "`liveness` or `repairs`")?;
    for (index, name) in probe.depends_on.iter().enumerate() {
        require_dependency(part, &[Field("liveness"), Field("depends_on"), Item(index)], name)?;
    }
    check_duration(&path("interval"), probe.interval, INTERVAL_MIN)?;
    check_duration(&path("timeout"), probe.timeout, Span::millis(1))?;
    check_duration(&path("initial_delay"), probe.initial_delay, Span::ZERO)?;
    check_range(&path("failure_threshold"), probe.failure_threshold.into(), 1..=100)
}

fn check_message_queue(part: &PartSpec) -> Checked {
    let Some(queue) = &part.message_queue else { return Ok(()) };
    let path = |field| [Field("message_queue"), Field(field)];
    let (whole, message) = ([Field("message_queue")], "this message queue has no consumer");
    require(!part.needs.is_empty(), &whole, message, "a `depends_on` field")?;
    let is_plain = part.keeps.is_none() && part.autoscale.is_none();
    let message = "a message queue can neither cache nor be autoscaled";
    require(is_plain, &whole, message, "`cache` and `autoscale` on its consumers")?;
    check_duration(&path("visibility_timeout"), queue.visibility_timeout, INTERVAL_MIN)?;
    check_duration(&path("max_age"), queue.max_age, Span::ZERO)?;
    check_duration(&path("ttl"), queue.ttl.unwrap_or_default(), Span::ZERO)?;
    check_range(&path("capacity"), queue.capacity, 1..=10_000_000)?;
    check_range(&path("max_in_flight"), queue.max_in_flight.unwrap_or(1), 1..=100_000)?;
    check_range(&path("max_deliveries"), queue.max_deliveries.unwrap_or(1).into(), 1..=1_000)
}

fn check_autoscale(part: &PartSpec) -> Checked {
    let Some(scale) = &part.autoscale else { return Ok(()) };
    let path = |field| [Field("autoscale"), Field(field)];
    check_range(&[Field("copies")], part.copies.into(), 1..=AUTOSCALED_MAX)?;
    check_range(
        &path("max_replicas"),
        scale.max_replicas.into(),
        part.copies.into()..=AUTOSCALED_MAX,
    )?;
    let message = "no number of instances reaches a utilisation of 0";
    require(scale.target > Rate::NEVER, &path("target"), message, "a fraction such as 0.8")?;
    check_duration(&path("interval"), scale.interval, Span::secs(1))?;
    check_duration(&path("delay"), scale.delay, Span::ZERO)?;
    check_duration(&path("scale_down_delay"), scale.scale_down_delay, Span::ZERO)
}
