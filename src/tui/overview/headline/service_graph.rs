//! The headline's sentences for a service graph. They come from the measured service levels, so
//! they agree with the service level table and `faultlab run`.

use faultlab_lab::assessment::{Assessment, Levels};
use faultlab_lab::scenario::slo::RequestGroup;
use faultlab_lab::text::service_levels as text;
use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_support::english;

use crate::tui::overview::summary::RunSummary;

/// Returns a sentence about the first SLO that the run has missed, or an empty string.
pub(super) fn missed_slo(assessment: &Assessment<'_>) -> String {
    let missed = assessment.levels.as_ref().and_then(Levels::first_missed_slo);
    missed.map_or_default(|slo| format!("{}.", text::describe_objective(slo)))
}

/// Returns a sentence about which requests are failing during an outage. It names the
/// worst-affected group of requests if one stands out, and otherwise gives the overall share that
/// fails.
pub(super) fn outage(summary: &RunSummary<'_>) -> Option<String> {
    let degraded = summary.assessment.levels.as_ref().filter(|levels| levels.is_degraded());
    if let Some(levels) = degraded
        && levels.worst().group != RequestGroup::All
    {
        return Some(worst_impact(levels));
    }
    summary.unserved().or_else(|| degraded.map(worst_impact))
}

/// Returns a sentence about the failures or added latency in the worst-affected group of requests.
pub(super) fn worst_impact(levels: &Levels) -> String {
    let level = levels.worst();
    let requests = text::group_name(level);

    // Count from the start of the fault, including the time after it ended.
    let during = level.during;
    let after = level.after;
    let total = during.requests + after.requests;
    let overdue = during.overdue + after.overdue;
    let failed = during.failed() + after.failed();
    let partial = during.partial + after.partial;

    // Overdue requests are still waiting, and `failed` includes them. They are called "stuck".
    let clause = if failed > 0 && failed == overdue {
        format!("{failed} of {total} {requests} got stuck")
    } else if overdue > 0 {
        format!("{failed} of {total} {requests} failed or got stuck")
    } else if failed > 0 {
        format!("{failed} of {total} {requests} failed")
    } else if partial > 0 {
        format!("{partial} of {total} {requests} got a partial response")
    } else if let Some(old_p99) = level.before.p99
        && let Some(new_p99) = during.p99.max(after.p99)
    {
        let [old_p99, new_p99] = [old_p99, new_p99].map(format_rounded);
        format!("the p99 of {requests} rose from {old_p99} to {new_p99}")
    } else {
        format!("{requests} take longer than before the fault")
    };
    english::sentence(&clause)
}
