//! Service levels and objectives as JSON. `docs/json.md` describes the fields.
//!
//! A *service level* is the success rate and latency of a group of requests: all of them, one
//! request type (a `Kind`) or one traffic source. An *objective* (SLO) is a target for it.

use faultlab_lab::scenario::slo::{RequestGroup, Slo};
use faultlab_lab::service_levels::{
    GroupServiceLevel, ObjectiveResult, Recovery, ServiceLevels, Stats, Status, Value,
};
use faultlab_protocols::protocols::mesh::Kind;
use faultlab_sim::{Instant, Span};
use serde::Serialize;
use serde_json::{Value as Json, json};

use super::round_to_tenths;

/// Maximum number of points in a time series. Each point covers a whole number of seconds.
const POINTS_MAX: u64 = 300;

/// The service level fields that `run --json` adds for a service graph.
#[derive(Debug, Serialize)]
pub(crate) struct Levels {
    /// Totals per request type (such as `checkout`). Empty unless there are several types.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    kinds: Vec<Json>,
    fault_periods: Vec<Json>,
    #[serde(rename = "service_levels")]
    groups: Vec<Json>,
    slo: Vec<Json>,
}

impl Levels {
    pub(crate) fn of(levels: &ServiceLevels, slo: &Slo) -> Levels {
        let kinds: Vec<Json> = levels
            .levels
            .iter()
            .filter(|level| matches!(level.group, RequestGroup::Kind(_)))
            .map(totals)
            .collect();
        let fault_periods = levels
            .faults
            .iter()
            .map(
                |period| json!({ "start_us": period.start.0, "end_us": period.end.map(|at| at.0) }),
            )
            .collect();
        Levels {
            kinds: if kinds.len() > 1 { kinds } else { Vec::new() },
            fault_periods,
            groups: levels.levels.iter().map(|level| request_group(levels, level)).collect(),
            slo: levels.check_objectives(slo).iter().map(judgement).collect(),
        }
    }
}

/// Converts one request type to an entry of `kinds`.
fn totals(level: &GroupServiceLevel) -> Json {
    let stats = level.whole_run;
    // Overdue requests are still in flight, and are not counted here.
    let ended = stats.requests - stats.overdue;
    // The JSON calls the default request type `ordinary`.
    let is_default_kind = level.group == RequestGroup::Kind(Kind(0)) && level.name == "default";
    json!({
        "kind": if is_default_kind { "ordinary" } else { &level.name },
        "calls": ended,
        "answered_percent": round_to_tenths(100.0 * stats.succeeded as f64 / ended.max(1) as f64),
        "median_us": stats.p50.unwrap_or_default().0,
        "slowest_percent_us": stats.p99.unwrap_or_default().0,
    })
}

/// Converts the service level of all requests, of one request type or of one traffic source.
fn request_group(levels: &ServiceLevels, level: &GroupServiceLevel) -> Json {
    // Use the fewest whole seconds per point that fit the run into `POINTS_MAX` points.
    let seconds_per_point = levels.now.0.div_ceil(Span::secs(POINTS_MAX).0).max(1);
    let step = Span::secs(seconds_per_point);
    let series = levels.series(level.group, Instant::ZERO, step);
    let (recovery, recovery_us) = match level.recovery {
        Recovery::Unknown | Recovery::Unconfirmed => ("unknown", None),
        Recovery::Unaffected => ("not_affected", None),
        Recovery::DuringFault(time) => ("during_fault", Some(time.0)),
        Recovery::AfterFault(time) => ("after_fault", Some(time.0)),
        Recovery::NotRecovered => ("not_recovered", None),
    };
    json!({
        "name": level.name,
        "group": match level.group {
            RequestGroup::All => "all",
            RequestGroup::Kind(_) => "kind",
            RequestGroup::Source(_) => "source",
        },
        "whole_run": stats(&level.whole_run),
        "before": stats(&level.before),
        "during": stats(&level.during),
        "after": stats(&level.after),
        "recovery": recovery,
        "recovery_us": recovery_us,
        "series_step_us": step.0,
        "series": series.iter().map(stats).collect::<Vec<_>>(),
    })
}

pub(crate) fn stats(stats: &Stats) -> Json {
    json!({
        "requests": stats.requests,
        "succeeded": stats.succeeded,
        "partial": stats.partial,
        "overdue": stats.overdue,
        "pending": stats.pending,
        "success_rate": stats.success_rate(),
        "p50_us": stats.p50.map(|latency| latency.0),
        "p99_us": stats.p99.map(|latency| latency.0),
    })
}

/// Converts a rate to a fraction, and a time to microseconds.
fn value(value: Value) -> Json {
    match value {
        Value::Rate(rate) => json!(rate),
        Value::Time(time) => json!(time.0),
        Value::PerSecond(count) | Value::Count(count) => json!(count),
        Value::Never => Json::Null,
    }
}

/// Converts an objective, with its target, its measured value and whether it was met.
pub(crate) fn judgement(judgement: &ObjectiveResult) -> Json {
    json!({
        "name": judgement.name,
        "objective": judgement.indicator.field(),
        "target": value(judgement.target),
        "measured": judgement.measured.map(value),
        "requests": judgement.requests,
        "status": match judgement.status {
            Status::Met => "met",
            Status::TooFewRequests => "too_few_requests",
            Status::Missed => "missed",
        },
        "met": judgement.is_met(),
    })
}
