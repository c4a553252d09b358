//! The line that counts a compared run's requests, such as "3 requests timed out, 40 completed".

use faultlab_protocols::oracles::finding::format_over_bound;
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{Instant, Span};
use faultlab_support::english;

use super::summary::RunSummary;
use super::wordings::Wordings;
use crate::tui::widgets::assessment_text;
use crate::tui::widgets::theme::StyleRole;

/// Describes the requests since `summary.since`. Unless that is the start of the run, the longer
/// wordings begin with the length of the period.
pub(super) fn describe(summary: &RunSummary<'_>) -> Wordings {
    let mut totals = describe_counts(summary);
    if summary.since == Instant::ZERO {
        return totals;
    }
    // If a guarantee was violated, do not colour the line as healthy, even though no request
    // failed.
    if totals.style == StyleRole::Healthy && summary.assessment.violation().is_some() {
        totals.style = StyleRole::Muted;
    }

    let period = format_duration(summary.ago(summary.since));
    let mut texts: Vec<String> =
        totals.texts.iter().map(|text| format!("in {period}: {text}")).collect();
    texts.extend(totals.texts);
    Wordings::new(totals.style, texts)
}

/// Words the numbers of completed, failed and wrong responses, longest wording first.
fn describe_counts(summary: &RunSummary<'_>) -> Wordings {
    let is_whole_run = summary.since == Instant::ZERO;
    let slo = summary.calls.latency_slo;
    // Format the latency so that rounding cannot hide that it is over the SLO.
    let slowest = format_over_bound(highest_latency(summary), slo);
    let counts = summary.assessment.counts_since(summary.since);
    // "timed out", "rejected" or "failed".
    let failure = assessment_text::failure_word(counts);
    let requests = |number: u32| english::count(number, "request");

    match (counts.served(), counts.failed()) {
        (0, 0) if is_whole_run && summary.assessment.cluster.has_clients => {
            Wordings::new(StyleRole::Muted, vec!["no requests completed yet".to_owned()])
        }
        (0, 0) => Wordings::new(StyleRole::Muted, Vec::new()),
        (0, failed) => {
            let long = format!("{} {failure}, 0 completed", requests(failed));
            Wordings::new(StyleRole::Failure, vec![long, format!("{failed} {failure}, 0 done")])
        }
        (done, failed) if counts.wrong() > 0 => {
            let short = format!("{done} done, {} wrong", counts.wrong());
            let long = match failed {
                0 => format!("{short}, slowest {slowest}"),
                _ => format!("{failed} {failure}, {short}"),
            };
            Wordings::new(StyleRole::Failure, vec![long, short])
        }
        (done, 0) => {
            let texts = vec![
                format!("{} completed, slowest {slowest}", requests(done)),
                format!("{done} completed, slowest {slowest}"),
                format!("{done} done, slowest {slowest}"),
            ];
            Wordings::new(StyleRole::Healthy, texts)
        }
        (done, failed) => {
            let texts = vec![
                format!("{} {failure}, {done} completed, slowest {slowest}", requests(failed)),
                format!("{failed} {failure}, {done} done, slowest {slowest}"),
                if is_whole_run {
                    format!("{failed} {failure}, slowest {slowest}")
                } else {
                    format!("{failed} {failure}, {done} done")
                },
            ];
            Wordings::new(StyleRole::Failure, texts)
        }
    }
}

/// Returns the highest latency since `summary.since`. For the whole run, the history already has
/// it.
fn highest_latency(summary: &RunSummary<'_>) -> Span {
    let session = summary.session();
    if summary.since == Instant::ZERO {
        return session.oracles().truth().history().totals().slowest;
    }
    let latencies = session.requests().latencies(summary.since, session.next_record());
    latencies.into_iter().map(|(_, latency)| latency).max().unwrap_or_default()
}
