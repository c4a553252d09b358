//! Describes one run of the tolerance table in English. For example:
//!
//! ```text
//! Safety held. From 5 s to 11 s, 117 of 119 requests succeeded within 1 s.
//! From 11 s to 18 s, all 130 did.
//! ```
//!
//! A *window* is a period in which requests are counted. A temporary fault has a second window,
//! after it has healed.

use faultlab_protocols::oracles::display_names::for_property;
use faultlab_protocols::oracles::finding::{format_exact, format_rounded};
use faultlab_sim::{Instant, Span};

use super::attacks::START;
use super::clusters::{SLO, Service};
use super::verdict::{Observations, Window};

/// Describes a run, starting with the worst thing that happened in it.
pub(super) fn measured(run: &Observations) -> String {
    if let Some(finding) = &run.violation {
        let property = for_property(finding.property).guarantee;
        return format!(
            "The safety property \"{property}\" was violated {}.",
            after_injection(finding.at)
        );
    }
    if let Some(finding) = &run.unpromised {
        let harm = for_property(finding.property).violation;
        return format!(
            "There was a {harm} {}. The protocol does not promise to prevent that.",
            after_injection(finding.at)
        );
    }
    if matches!(run.service, Service::Membership | Service::Detector) {
        return detections(run);
    }
    format!("Safety held{}. {}", progress_clause(run), requests(&run.windows))
}

/// Returns the clause about progress that follows "Safety held". It is empty if all went well.
fn progress_clause(run: &Observations) -> &'static str {
    let has_writes = run.windows.last().is_some_and(|last| last.writes_succeeded > 0);
    // The first arm that matches gives the worst outcome. A participant is in doubt if it has voted
    // to commit but does not know the outcome.
    match run.service {
        Service::Transactions if run.blocked.is_some() => {
            ", but a running participant was still in doubt at the end, holding its locks"
        }
        Service::Transactions if run.was_in_doubt && !has_writes => {
            " and the open transactions finished, but no new one committed"
        }
        Service::Transactions if !has_writes => ", but no new transaction committed",
        Service::Transactions if run.was_in_doubt => {
            ", and the transactions in doubt eventually finished"
        }
        _ if !has_writes => ", but there was no progress",
        _ if run.divergent.is_some() => ", but the replicas were still divergent at the end",
        _ => "",
    }
}

/// Returns one sentence for each window, about how many requests succeeded in time.
fn requests(windows: &[Window]) -> String {
    let mut sentences = Vec::new();
    for window in windows {
        let from = format_exact(window.period.start);
        let to = format_exact(window.period.end);
        let share = match window.in_time {
            0 => format!("none of {}", window.requests),
            in_time if in_time == window.requests => format!("all {in_time}"),
            in_time => format!("{in_time} of {}", window.requests),
        };
        // Spell out the predicate only in the first sentence.
        let predicate = if sentences.is_empty() {
            format!("requests succeeded within {}", format_exact(SLO))
        } else {
            "did".to_owned()
        };
        let has_only_reads = window.in_time > 0 && window.writes_succeeded == 0;
        let remark = if has_only_reads { ", all of them reads" } else { "" };
        sentences.push(format!("From {from} to {to}, {share} {predicate}{remark}."));
    }
    sentences.join(" ")
}

/// Describes whether a failure detector or membership protocol detected crashes (completeness), and
/// whether it wrongly reported live nodes (accuracy).
fn detections(run: &Observations) -> String {
    let accuracy = match (run.service, run.false_suspicion) {
        // If a live member had been declared dead, `measured` would have reported that as
        // unpromised harm, and not called this function.
        (Service::Membership, _) => "No live member was declared dead.".to_owned(),
        (_, Some(at)) => format!("A live node was falsely suspected {}.", after_injection(at)),
        (_, None) => "No correct node suspected a live one.".to_owned(),
    };
    if run.undetected_crash.is_some() {
        return format!("A crash was not detected in time. {accuracy}");
    }
    if let Some(at) = run.first_detection
        && run.false_suspicion.is_none()
    {
        return format!("A crashed node was first detected {}. {accuracy}", after_injection(at));
    }
    accuracy
}

fn after_injection(at: Instant) -> String {
    format!("{} after the injection", format_rounded(Span(at.0.saturating_sub(START.0))))
}
