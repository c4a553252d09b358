//! The headline's sentences about the fault and about requests.
//!
//! While the run plays, they leave out times and counts that would keep changing.
//!
//! The *assessed fault* is the one that was last injected or repaired. The *SLO* is the latency
//! within which a request should be answered.

use faultlab_lab::FaultStatus;
use faultlab_lab::assessment::{Assessment, FailureKind, Symptom};
use faultlab_lab::text::fault_descriptions;
use faultlab_protocols::faults::{self, FaultSpec};
use faultlab_protocols::oracles::finding::{format_exact, format_over_bound};
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{Instant, Span};
use faultlab_support::english;

use super::service_graph;
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::assessment_text;

/// Describes what the assessed fault did and, if the run is paused, how long ago.
pub(super) fn latest_fault(summary: &RunSummary<'_>) -> Option<String> {
    let assessment = &summary.assessment;
    let assessed = assessment.fault()?;
    let spec = &assessed.fault.spec;
    let class = faults::class(spec).title();
    let description = fault_descriptions::describe_with_status(
        assessment.session,
        &assessed.fault,
        assessed.status,
    );

    let has_restarted = matches!(spec, FaultSpec::CrashRecovery { .. })
        && assessed.activated.is_some()
        && assessed.targets.iter().all(|node| !assessment.cluster.crashed.contains(node));
    // Only a one-time event can be dated with "ago". A kill is such an event, but "ago" does not
    // suit its description, which is in the present tense: "… refuses connections".
    let is_past_event = assessed.status == FaultStatus::Active
        && fault_descriptions::is_sudden(spec)
        && !matches!(spec, FaultSpec::Kill { .. });

    let clause = match assessed.healed {
        Some(_) if has_restarted => format!("{description}, then restarted"),
        Some(_) if summary.is_playing => format!("the {class} fault has ended"),
        Some(at) => format!("the {class} fault ended {}", ago(assessment, at)),
        None if is_past_event && !summary.is_playing => {
            format!("{description} {}", ago(assessment, assessed.onset))
        }
        None => description,
    };
    Some(english::sentence(&clause))
}

fn ago(assessment: &Assessment<'_>, at: Instant) -> String {
    match assessment.ago(at) {
        elapsed if elapsed < Span::millis(1) => "just now".to_owned(),
        elapsed => format!("{} ago", format_duration(elapsed)),
    }
}

/// Says which node or monitor noticed the assessed fault, and how soon, if any has.
pub(super) fn detection(assessment: &Assessment<'_>) -> Option<String> {
    let fault = assessment.fault()?;
    let noticed = fault.noticed_by_node().or(fault.noticed_by_monitor())?;
    let observer =
        if noticed.by.is_node() { noticed.by.to_string() } else { "the monitor".to_owned() };
    let delay = assessment_text::delay(fault, noticed);
    Some(format!("After {delay}, {observer} {}.", assessment_text::observation(noticed)))
}

pub(super) fn overload(assessment: &Assessment<'_>) -> String {
    match assessment.cluster.backlogs[..] {
        [(node, _)] => format!("{node} cannot keep up."),
        ref several => format!("{} cannot keep up.", english::count(several.len(), "node")),
    }
}

/// Describes the sign by which clients can tell that the service is degraded or recovering.
pub(super) fn symptom(summary: &RunSummary<'_>, symptom: Symptom) -> String {
    let assessment = &summary.assessment;
    let requests = &assessment.current.requests;
    let counts = requests.counts;
    let slo = requests.slo.unwrap_or(Span::LONGEST);

    if summary.is_playing
        && let Some(sentence) = symptom_while_playing(symptom, slo)
    {
        return sentence;
    }
    match symptom {
        Symptom::NothingServed(silence) => {
            format!("No request has succeeded for {}.", format_over_bound(silence, slo))
        }
        Symptom::NoWriteServed(silence) => {
            format!("No write has succeeded for {}.", format_duration(silence))
        }
        Symptom::Failed if counts.failed() == 1 => "A request has failed.".to_owned(),
        Symptom::Failed => "Requests have failed.".to_owned(),
        Symptom::Slow if counts.slow == 1 => format!("A request took over {}.", format_exact(slo)),
        Symptom::Slow => format!("Requests took over {}.", format_exact(slo)),
        Symptom::Overdue => format!("A client has been waiting for over {}.", format_exact(slo)),
        Symptom::Backlog => match assessment.cluster.backlogs.first() {
            Some((node, queued)) => format!("{queued} messages are queued at {node}."),
            None => String::new(),
        },
        Symptom::ServiceLevels => {
            assessment.levels.as_ref().map_or_default(service_graph::worst_impact)
        }
        Symptom::ServedAgain => {
            let mut client_groups = assessment.flow.iter().flat_map(|flow| flow.visits.values());
            let do_some_fail = client_groups.any(|group| group.lost > 0.0);
            let subject = if do_some_fail { "Most requests" } else { "Requests" };
            format!("{subject} succeed again.")
        }
    }
}

/// Describes a symptom in words that stay true while they are read. Returns `None` if its usual
/// sentence already does.
fn symptom_while_playing(symptom: Symptom, slo: Span) -> Option<String> {
    Some(match symptom {
        Symptom::NothingServed(_) => {
            format!("Requests have gone unanswered for over {}.", format_exact(slo))
        }
        Symptom::NoWriteServed(_) => "Writes keep failing.".to_owned(),
        Symptom::Backlog => "Messages are waiting in a long queue.".to_owned(),
        // Avoid "has been waiting", because the request may end while the sentence is being read.
        Symptom::Overdue => {
            format!("A client has had to wait for over {}.", format_exact(slo))
        }
        _ => return None,
    })
}

/// Describes what clients see, for a run in which no failure is going on.
pub(super) fn client_impact(assessment: &Assessment<'_>) -> String {
    if !assessment.cluster.has_clients {
        return "This run has no clients.".to_owned();
    }
    if let Some(past_failure) = assessment.failure() {
        return match past_failure.kind {
            FailureKind::Violation(_) if assessment.flow.is_none() => {
                "A violation occurred earlier.".to_owned()
            }
            _ => "Service is back to normal.".to_owned(),
        };
    }

    let requests = &assessment.current.requests;
    if requests.counts.total() == 0 {
        // The counts begin anew with each fault, so requests may have finished before it.
        if assessment.counts_since(Instant::ZERO).total() > 0 {
            return String::new();
        }
        return "No request has finished yet.".to_owned();
    }
    match requests.slo {
        Some(slo) => format!("Responses arrive within {}.", format_exact(slo)),
        None => "No request has failed.".to_owned(),
    }
}
