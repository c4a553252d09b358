//! The headline's sentences for a service graph. They come from the measured service levels, so
//! they agree with the service level table and `faultlab run`.

use crate::english;
use crate::lab::assessment::{Assessment, Levels};
use crate::lab::service_levels::RequestGroup;
use crate::lab::text::service_levels as text;
use crate::oracles::finding::format_rounded;
use crate::tui::overview::summary::RunSummary;

pub(super) fn missed_slo(run: &Assessment<'_>) -> String {
    let missed = run.levels.as_ref().and_then(Levels::first_missed_slo);
    missed.map(|it| format!("{}.", text::describe_objective(it))).unwrap_or_default()
}

/// Returns a sentence about which requests are failing during an outage.
pub(super) fn outage(summary: &RunSummary<'_>) -> Option<String> {
    match summary.assessment.levels.as_ref().filter(|levels| levels.is_degraded()) {
        Some(levels) if levels.worst().group != RequestGroup::All => Some(worst_impact(levels)),
        degraded => summary.unserved().or(degraded.map(worst_impact)),
    }
}

/// Returns a sentence about the failures or added latency in the worst-affected group of requests.
pub(super) fn worst_impact(levels: &Levels) -> String {
    let level = levels.worst();
    let (during, after, requests) = (level.during, level.after, text::group_name(level));
    let (all, overdue) = (during.requests + after.requests, during.overdue + after.overdue);
    let (failed, partial) = (during.failed() + after.failed(), during.partial + after.partial);
    english::sentence(&match (level.before.p99, during.p99.max(after.p99)) {
        _ if failed > 0 && failed == overdue => format!("{failed} of {all} {requests} got stuck"),
        _ if overdue > 0 => format!("{failed} of {all} {requests} failed or got stuck"),
        _ if failed > 0 => format!("{failed} of {all} {requests} failed"),
        _ if partial > 0 => format!("{partial} of {all} {requests} got a partial response"),
        (Some(before), Some(now)) => {
            format!(
                "the p99 of {requests} rose from {} to {}",
                format_rounded(before),
                format_rounded(now)
            )
        }
        _ => format!("{requests} take longer than before the fault"),
    })
}
