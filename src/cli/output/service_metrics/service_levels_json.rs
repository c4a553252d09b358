//! Service levels and objectives as JSON. `docs/json.md` describes the fields.

use serde::Serialize;
use serde_json::{Value as Json, json};

use super::round_to_tenths;
use crate::lab::scenario::slo::Slo;
use crate::lab::service_levels::{
    GroupServiceLevel, ObjectiveResult, Recovery, RequestGroup, ServiceLevels, Stats, Status, Value,
};
use crate::protocols::mesh::Kind;
use crate::sim::{Instant, Span};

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
        let kinds =
            levels.levels.iter().filter(|level| matches!(level.group, RequestGroup::Kind(_)));
        let kinds: Vec<Json> = kinds.map(totals).collect();
        let periods = levels.faults.iter();
        Levels {
            kinds: if kinds.len() > 1 { kinds } else { Vec::new() },
            fault_periods: periods
                .map(|it| json!({ "start_us": it.start.0, "end_us": it.end.map(|end| end.0) }))
                .collect(),
            groups: levels.levels.iter().map(|it| level(levels, it)).collect(),
            slo: levels.check_objectives(slo).iter().map(judgement).collect(),
        }
    }
}

fn totals(level: &GroupServiceLevel) -> Json {
    let stats = level.whole_run;
    let ended = stats.requests - stats.overdue;
    json!({
        "kind": if level.group == RequestGroup::Kind(Kind(0)) && level.name == "default" { "ordinary" } else { &level.name },
        "calls": ended,
        "answered_percent": round_to_tenths(100.0 * stats.succeeded as f64 / ended.max(1) as f64),
        "median_us": stats.p50.unwrap_or_default().0,
        "slowest_percent_us": stats.p99.unwrap_or_default().0,
    })
}

fn level(levels: &ServiceLevels, level: &GroupServiceLevel) -> Json {
    let step = Span::secs(levels.now.0.div_ceil(Span::secs(POINTS_MAX).0).max(1));
    let series = levels.series(level.group, Instant::ZERO, step);
    let (recovery, time) = match level.recovery {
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
        "recovery_us": time,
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
        "p50_us": stats.p50.map(|it| it.0),
        "p99_us": stats.p99.map(|it| it.0),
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
