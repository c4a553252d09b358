//! Formats service levels and SLO results as text.

use std::ops::Range;

use faultlab_protocols::oracles::finding::{format_exact, format_over_bound, format_rounded};
use faultlab_sim::{Instant, Rate, Span};
use faultlab_support::english;

use crate::scenario::slo::RequestGroup;
use crate::service_levels::{
    GroupServiceLevel, Indicator, ObjectiveResult, Recovery, Status, Value,
};

/// Formats a rate, rounded down so that only a perfect one is `100%`: `21.4%`, `99.97%`.
pub fn percent(rate: Rate) -> String {
    let ppm = rate.as_ppm();
    // Show tenths of a percent (1,000 ppm), but hundredths below 0.1% and above 99.9%.
    let step = if (1_000..=999_000).contains(&ppm) { 1_000 } else { 100 };
    // A rate that is not zero must not be rounded to `0%`.
    let rounded = if ppm < step { ppm } else { ppm - ppm % step };
    Rate::ppm(rounded).to_string()
}

/// Formats a time to recover, rounded up to a tenth of a second.
pub fn seconds(time: Span) -> String {
    let tenths = time.0.div_ceil(Span::millis(100).0);
    format!("{} s", tenths as f64 / 10.0)
}

/// Names the requests of a group: `checkout requests`, `requests from staff`.
pub fn group_name(level: &GroupServiceLevel) -> String {
    match level.group {
        RequestGroup::All => "requests".to_owned(),
        RequestGroup::Kind(_) => format!("{} requests", level.name),
        RequestGroup::Source(_) => format!("requests from {}", level.name),
    }
}

/// Describes a recovery in a few words: `recovered 2.5 s after the fault ended`.
pub fn recovery(recovery: Recovery) -> String {
    match recovery {
        Recovery::Unknown | Recovery::Unconfirmed => "too few requests to tell".to_owned(),
        Recovery::Unaffected => "not affected".to_owned(),
        Recovery::DuringFault(Span::ZERO) => "recovered as soon as the fault began".to_owned(),
        Recovery::DuringFault(time) => format!("recovered {} into the fault", seconds(time)),
        Recovery::AfterFault(Span::ZERO) => "recovered when the fault ended".to_owned(),
        Recovery::AfterFault(time) => format!("recovered {} after the fault ended", seconds(time)),
        Recovery::NotRecovered => "not recovered".to_owned(),
    }
}

/// Formats an objective's limit: `≥ 99.9%`, `≤ 500 ms`.
pub fn limit(objective: &ObjectiveResult) -> String {
    match objective.target {
        Value::PerSecond(count) => format!("≥ {count}/s"),
        Value::Rate(rate) => format!("≥ {rate}"),
        Value::Time(time) => format!("≤ {}", format_exact(time)),
        Value::Count(count) => format!("≤ {count}"),
        Value::Never => "any".to_owned(),
    }
}

/// Formats an objective's limit with its conditions: `≥ 95% within 1 s, from 5 s to 7 s`.
pub fn target(objective: &ObjectiveResult) -> String {
    let mut text = limit(objective);
    if let Some(latency) = objective.within {
        text = format!("{text} within {}", format_exact(latency));
    }
    if let Some(period) = &objective.window {
        text = format!("{text}, {}", window(period));
    }
    text
}

/// Formats the window of an objective: `from 5 s to 7 s`.
pub fn window(period: &Range<Instant>) -> String {
    let start = seconds(Span(period.start.0));
    let end = seconds(Span(period.end.0));
    format!("from {start} to {end}")
}

/// Formats the measured value, with enough digits to show on which side of the target it is.
pub fn measured(objective: &ObjectiveResult) -> String {
    match (objective.measured, objective.target) {
        (None, _) => "no data".to_owned(),
        (Some(Value::PerSecond(count)), _) => format!("{count}/s"),
        (Some(Value::Count(count)), _) => count.to_string(),
        (Some(Value::Never), _) => "not recovered".to_owned(),
        // Print the exact rate if it meets a target that is finer than 0.1% (1,000 ppm). Rounding
        // down could make the rate appear to miss the target.
        (Some(Value::Rate(rate)), Value::Rate(target))
            if rate >= target && !target.as_ppm().is_multiple_of(1_000) =>
        {
            rate.to_string()
        }
        (Some(Value::Rate(rate)), _) => percent(rate),
        (Some(Value::Time(Span::ZERO)), _) if objective.indicator == Indicator::Recovery => {
            "0 s".to_owned()
        }
        (Some(Value::Time(time)), Value::Time(target)) => format_over_bound(time, target),
        (Some(Value::Time(time)), _) => format_rounded(time),
    }
}

/// Describes an objective and its result: `checkout p99 is 1.2 s (SLO ≤ 500 ms)`.
pub fn describe_objective(objective: &ObjectiveResult) -> String {
    let name = &objective.name;
    let indicator = objective.indicator.field();
    let result = match (objective.status, objective.measured) {
        (Status::TooFewRequests, _) => {
            let unit = if objective.indicator.is_of_queue() { "message" } else { "request" };
            format!("cannot be judged from {}", english::count(objective.requests, unit))
        }
        (_, Some(Value::Never)) => "was not reached".to_owned(),
        _ => format!("is {}", measured(objective)),
    };
    format!("{name} {indicator} {result} (SLO {})", target(objective))
}
