//! The headline's sentences about the fault and about requests.

use super::service_graph;
use crate::english;
use crate::faults;
use crate::faults::FaultSpec;
use crate::lab::FaultStatus;
use crate::lab::assessment::{Assessment, FailureKind, Symptom};
use crate::lab::text::fault_descriptions;
use crate::sim::{Instant, Span};
use crate::tui::overview::summary::RunSummary;
use crate::tui::widgets::assessment_text as text;
use crate::tui::widgets::event_glyphs::{format_exact, format_over_bound, span};

/// Describes what the assessed fault did, and in a still picture how long ago.
pub(super) fn latest_fault(summary: &RunSummary<'_>) -> Option<String> {
    let run = &summary.assessment;
    let fault = run.fault()?;
    let (spec, class) = (&fault.fault.spec, faults::class(&fault.fault.spec).title());
    let did = fault_descriptions::describe_with_status(run.session, &fault.fault, fault.stage);
    let is_restarted = matches!(spec, FaultSpec::CrashRecovery { .. })
        && fault.activated.is_some()
        && fault.targets.iter().all(|node| !run.cluster.crashed.contains(node));
    Some(english::sentence(&match (fault.stage, fault.healed) {
        (_, Some(_)) if is_restarted => format!("{did}, then restarted"),
        (_, Some(_)) if summary.is_playing => format!("the {class} fault has ended"),
        (_, Some(at)) => format!("the {class} fault ended {}", ago(run, at)),
        // The description of a kill is in the present tense: "… refuses connections".
        (FaultStatus::Active, _) if matches!(spec, FaultSpec::Kill { .. }) => did,
        (FaultStatus::Active, _) if fault_descriptions::is_sudden(spec) && !summary.is_playing => {
            format!("{did} {}", ago(run, fault.onset))
        }
        _ => did,
    }))
}

fn ago(run: &Assessment<'_>, at: Instant) -> String {
    match run.ago(at) {
        elapsed if elapsed < Span::millis(1) => "just now".to_owned(),
        elapsed => format!("{} ago", span(elapsed)),
    }
}

/// Says who noticed the assessed fault, if a node or a monitor has.
pub(super) fn noticed(run: &Assessment<'_>) -> Option<String> {
    let fault = run.fault()?;
    let noticed = fault.noticed_by_node().or(fault.noticed_by_monitor())?;
    let who = if noticed.by.is_node() { noticed.by.to_string() } else { "the monitor".to_owned() };
    Some(format!("After {}, {who} {}.", text::delay(fault, noticed), text::observation(noticed)))
}

pub(super) fn overload(run: &Assessment<'_>) -> String {
    match run.cluster.backlogs[..] {
        [(node, _)] => format!("{node} cannot keep up."),
        ref several => format!("{} cannot keep up.", english::count(several.len(), "node")),
    }
}

pub(super) fn symptom(summary: &RunSummary<'_>, symptom: Symptom) -> String {
    let run = &summary.assessment;
    let requests = &run.current.requests;
    let (counts, slo) = (requests.counts, requests.slo.unwrap_or(Span::LONGEST));

    match symptom {
        Symptom::NothingServed(_) if summary.is_playing => {
            format!("Requests have gone unanswered for over {}.", format_exact(slo))
        }
        Symptom::NoWriteServed(_) if summary.is_playing => "Writes keep failing.".to_owned(),
        Symptom::Backlog if summary.is_playing => {
            "Messages are waiting in a long queue.".to_owned()
        }
        // The request may end while the sentence is being read.
        Symptom::Overdue if summary.is_playing => {
            format!("A client has had to wait for over {}.", format_exact(slo))
        }
        Symptom::NothingServed(silence) => {
            format!("No request has succeeded for {}.", format_over_bound(silence, slo))
        }
        Symptom::NoWriteServed(silence) => {
            format!("No write has succeeded for {}.", span(silence))
        }
        Symptom::Failed if counts.failed() == 1 => "A request has failed.".to_owned(),
        Symptom::Failed => "Requests have failed.".to_owned(),
        Symptom::Slow if counts.slow == 1 => format!("A request took over {}.", format_exact(slo)),
        Symptom::Slow => format!("Requests took over {}.", format_exact(slo)),
        Symptom::Overdue => format!("A client has been waiting for over {}.", format_exact(slo)),
        Symptom::Backlog => {
            let longest = run.cluster.backlogs.first();
            let text = |(node, queued): &(_, _)| format!("{queued} messages are queued at {node}.");
            longest.map(text).unwrap_or_default()
        }
        Symptom::ServiceLevels => {
            run.levels.as_ref().map(service_graph::worst_impact).unwrap_or_default()
        }
        Symptom::ServedAgain => {
            let mut sources = run.flow.iter().flat_map(|flow| flow.visits.values());
            let which = if sources.any(|it| it.lost > 0.0) { "Most requests" } else { "Requests" };
            format!("{which} succeed again.")
        }
    }
}

/// Describes what clients see, for a run in which no failure is going on.
pub(super) fn client_impact(run: &Assessment<'_>) -> String {
    let requests = &run.current.requests;

    match (run.failure().map(|failure| &failure.kind), requests.slo) {
        _ if !run.cluster.has_clients => "This run has no clients.".to_owned(),
        (Some(FailureKind::Violation(_)), _) if run.flow.is_none() => {
            "A violation occurred earlier.".to_owned()
        }
        (Some(_), _) => "Service is back to normal.".to_owned(),
        // The counts begin anew with each fault.
        _ if requests.counts.total() == 0 && run.counts_since(Instant::ZERO).total() > 0 => {
            String::new()
        }
        _ if requests.counts.total() == 0 => "No request has finished yet.".to_owned(),
        (None, Some(slo)) => format!("Responses arrive within {}.", format_exact(slo)),
        (None, None) => "No request has failed.".to_owned(),
    }
}
