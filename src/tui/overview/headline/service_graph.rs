//! The headline for a service graph whose requests fail or slow down. It is derived from the
//! measured service levels, so that it agrees with the service level table and `faultlab run`.

use super::{Headline, RECOVERY_DELAY, active_fault, describe_latest_fault, sentence};
use crate::lab::service_levels::RequestGroup;
use crate::lab::text::service_levels as text;
use crate::oracles::finding::{format_count, format_rounded};
use crate::tui::overview::summary::RunSummary;
use crate::tui::overview::summary::error_and_failure_types::{Diagnosis, Error, Failure, backlog};
use crate::tui::overview::summary::service_levels::Levels;
use crate::tui::widgets::theme::StyleRole;

pub(super) fn failing(
    summary: &RunSummary<'_>,
    diagnosis: &Diagnosis<'_>,
    levels: &Levels,
) -> Option<Headline> {
    let session = summary.moment.session;
    let last = session.requests().last_slow_or_failed(session.next_record());
    // Some requests may fail even without a fault. So treat a recent slow or failed request as a
    // sign of ongoing failure only if no request failed before the fault was injected.
    let is_unusual = levels.measured.overall().before.failed() == 0;
    let is_recent = |at| summary.fault.is_none() || is_unusual && summary.ago(at) <= RECOVERY_DELAY;
    let fails_now = last.is_some_and(|last| last.at >= summary.since() && is_recent(last.at));
    let failed = || {
        let all = format_count(diagnosis.counts.total(), "request");
        format!("{} of {all} failed.", diagnosis.counts.failed)
    };
    let ongoing = if active_fault(summary).is_some() { "DEGRADED" } else { "RECOVERING" };
    let (word, second) = match (diagnosis.failure?, backlog(summary)) {
        // If no group of requests stands out as worst affected, report the total number of failed
        // requests, as the overview's FAILURE column does.
        (Failure::TimedOut, _)
            if levels.is_degraded() && levels.worst().group == RequestGroup::All =>
        {
            ("DEGRADED", failed())
        }
        _ if levels.is_degraded() => ("DEGRADED", describe_worst_impact(levels)),
        _ if fails_now && summary.fault.is_none() => ("DEGRADED", failed()),
        _ if fails_now => (ongoing, failed()),
        (_, Some(Error::Backlog { node, queued })) => {
            (ongoing, format!("{queued} messages are queued at {node}."))
        }
        (Failure::MissedSlo(_), _) => {
            ("SLO MISSED", format!("{}.", text::describe_objective(levels.first_missed_slo()?)))
        }
        _ => return None,
    };
    let first =
        describe_latest_fault(summary).unwrap_or_else(|| "No fault has been injected.".to_owned());
    Some(Headline::new(word, StyleRole::Failure, first, second))
}

/// Returns a sentence about which requests are failing during an outage, or `None` if most requests
/// succeed again.
pub(super) fn describe_outage(summary: &RunSummary<'_>) -> Option<String> {
    let degraded = summary.levels.as_ref().filter(|levels| levels.is_degraded());
    let mut sources = summary.flow.iter().flat_map(|flow| flow.visits.values());
    let is_healed = summary.fault.is_some() && active_fault(summary).is_none();
    match degraded {
        Some(levels) if levels.worst().group != RequestGroup::All => {
            Some(describe_worst_impact(levels))
        }
        _ if is_healed && sources.all(|it| it.served > 0.0 && it.bad_percent() < 10.0) => None,
        _ => summary.unserved().or(degraded.map(describe_worst_impact)),
    }
}

/// Returns a sentence about the failures or added latency in the worst-affected group of requests.
pub(super) fn describe_worst_impact(levels: &Levels) -> String {
    let level = levels.worst();
    let (during, after, requests) = (level.during, level.after, text::group_name(level));
    let (all, overdue) = (during.requests + after.requests, during.overdue + after.overdue);
    let (failed, partial) = (during.failed() + after.failed(), during.partial + after.partial);
    sentence(&match (level.before.p99, during.p99.max(after.p99)) {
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
