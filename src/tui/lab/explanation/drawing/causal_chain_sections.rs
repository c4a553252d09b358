//! Builds the three sections of an explanation's details page: the fault, the error (the wrong
//! internal state that the fault causes) and the failure (what clients see).
//!
//! Each section has a heading, and events in time order. It draws on two sources:
//!
//! - The `Chain` leads from the responsible faults to the `Finding` that the user asked about, such
//!   as one stale read.
//! - The `Assessment` is the present state of the run. Its fault, error and failure, called
//!   *assessed* here, are those that the overview shows. They need not be those of the chain.

use faultlab_analysis::causes::{Chain, Step, explain_pending_request};
use faultlab_lab::assessment::{Assessment, Failure, FailureKind, Requests};
use faultlab_lab::text::fault_descriptions;
use faultlab_lab::text::fault_sequence::{FaultTitles, observed_titles, start_time};
use faultlab_lab::{Fault, FaultStatus, Session};
use faultlab_protocols::oracles::{Finding, Severity, display_names};
use faultlab_sim::Instant;
use faultlab_support::english;

use super::no_failure;
use crate::tui::lab::Lab;
use crate::tui::widgets::assessment_text;
use crate::tui::widgets::theme::StyleRole;

/// Maximum number of recent faults listed when no causal chain identifies the responsible ones.
const FAULTS_MAX: usize = 3;

/// One section of the page: the fault, the error or the failure.
pub(super) struct Section {
    pub label: &'static str,
    pub style: StyleRole,
    pub content: Content,
}

pub(super) struct Content {
    /// The standard name of the fault, error or failure, or a phrase such as "none so far".
    pub heading: String,
    pub events: Vec<Event>,
}

impl Content {
    pub(crate) fn heading_only(heading: impl Into<String>) -> Content {
        Content { heading: heading.into(), events: Vec::new() }
    }
}

/// A row beneath a heading.
pub(super) struct Event {
    pub at: Option<Instant>,
    pub text: String,
}

impl Event {
    const fn timed(at: Instant, text: String) -> Event {
        Event { at: Some(at), text }
    }

    pub(crate) const fn untimed(text: String) -> Event {
        Event { at: None, text }
    }
}

/// Builds the fault, error and failure sections for a causal chain. Without a chain, describes the
/// run's latest faults instead.
pub(super) fn sections(lab: &Lab, chain: Option<&Chain>) -> [Section; 3] {
    let run = lab.run.assessment();
    [
        Section { label: "FAULT", style: StyleRole::Active, content: fault(lab, chain) },
        Section { label: "ERROR", style: StyleRole::Error, content: error(lab, &run, chain) },
        Section { label: "FAILURE", style: StyleRole::Failure, content: failure(lab, &run, chain) },
    ]
}

fn fault(lab: &Lab, chain: Option<&Chain>) -> Content {
    let session = lab.session();
    let all = lab.run.faults.iter();
    let mut shown: Vec<&(Fault, FaultStatus)> = match chain {
        Some(chain) => all.filter(|(fault, _)| blames(chain, fault)).collect(),
        None => all.rev().take(FAULTS_MAX).collect(),
    };
    shown.sort_by_key(|(fault, _)| start_time(session, fault));

    let heading = match shown[..] {
        [] if is_confirming_cause(lab) => "not found yet".to_owned(),
        [] => "none found".to_owned(),
        [(only, _)] => class_and_variant(session, only),
        _ => join_distinct(shown.iter().map(|(fault, _)| observed_titles(session, fault).class)),
    };

    let mut events = Vec::new();
    for (fault, status) in &shown {
        let effect = fault_descriptions::describe_with_status(session, fault, *status);
        let mut text = format!("{}: {effect}", fault.id);
        if shown.len() > 1 {
            text = format!("{text} ({})", class_and_variant(session, fault));
        }
        events.push(Event::timed(start_time(session, fault), text));
    }
    Content { heading, events }
}

/// Returns whether reruns are still confirming the chain.
const fn is_confirming_cause(lab: &Lab) -> bool {
    lab.causes.analysis.is_some()
}

fn blames(chain: &Chain, fault: &Fault) -> bool {
    chain.faults.iter().any(|blamed| blamed.fault == fault.id)
}

/// Formats a fault's failure class, followed by the name of its variant if that differs: `class:
/// variant`.
fn class_and_variant(session: &Session, fault: &Fault) -> String {
    let FaultTitles { class, variant } = observed_titles(session, fault);
    if class == variant { class.to_owned() } else { format!("{class}: {variant}") }
}

fn error(lab: &Lab, run: &Assessment<'_>, chain: Option<&Chain>) -> Content {
    let Some(chain) = chain else { return error_without_chain(run) };
    let steps = error_steps(lab, run, chain);

    // If the chain blames the assessed fault, head the section with the assessed error, so that
    // this page agrees with the overview. Otherwise use the chain's first error.
    let is_same_fault = run.suspect().is_some_and(|suspect| blames(chain, &suspect.fault));
    let assessed = if is_same_fault { AssessedError::of(run) } else { None };
    let name = match (&assessed, steps.first()) {
        (Some(error), _) => error.name.as_str(),
        (None, Some(step)) => step.name,
        (None, None) if is_confirming_cause(lab) => "not found yet",
        (None, None) => "not identified",
    };

    // If no row describes the error in the heading, the heading gives its details.
    let has_row = steps.iter().any(|step| step.name == name);
    let heading = match &assessed {
        Some(error) if !has_row => error.description.clone(),
        _ => name.to_owned(),
    };

    let mut events = Vec::new();
    for step in steps {
        // Do not repeat the heading's name in a row. For other errors, `line` prefixes the name if
        // it is a standard term.
        let text = if step.name == name { step.text } else { step.line() };
        events.push(Event::timed(step.at, text));
    }
    Content { heading, events }
}

fn error_without_chain(run: &Assessment<'_>) -> Content {
    if let Some(error) = AssessedError::of(run) {
        Content::heading_only(error.description)
    } else if run.fault().is_some_and(|fault| fault.activated.is_some()) {
        Content::heading_only("not identified")
    } else {
        Content::heading_only("none: the fault is not activated yet")
    }
}

/// Lists the errors in a chain, including its finding if that is an error too.
fn error_steps(lab: &Lab, run: &Assessment<'_>, chain: &Chain) -> Vec<Step> {
    let finding = &chain.finding;
    let mut steps = chain.steps();
    let is_tolerated_error = finding.grade == Severity::Deviation;
    if is_tolerated_error || run.is_error(finding) {
        // A finding that no oracle (property checker) raised is an error that a mechanism
        // contained.
        let is_from_oracle = finding.is_from_oracle();
        let name =
            if is_from_oracle { display_names::error_name(finding.property) } else { "contained" };
        steps.push(Step {
            at: finding.at,
            name,
            text: lab.session().rename(&finding.text),
            is_term: is_from_oracle,
            is_reaction: false,
        });
    }
    steps
}

/// The error that the overview shows.
struct AssessedError {
    name: String,
    /// Its title and its first detail.
    description: String,
}

impl AssessedError {
    fn of(run: &Assessment<'_>) -> Option<AssessedError> {
        let assessment_text::Description { name, title, details } =
            assessment_text::error(run, run.error()?);
        let detail = details.first().map_or_default(|detail| format!(" ({detail})"));
        Some(AssessedError { name, description: format!("{title}{detail}") })
    }
}

/// Builds the failure section. Describes the assessed failure, unless the chain explains an earlier
/// one of another kind.
fn failure(lab: &Lab, run: &Assessment<'_>, chain: Option<&Chain>) -> Content {
    let explained = chain.filter(|chain| ends_in_failure(run, chain)).map(|chain| &chain.finding);
    match (run.failure(), explained) {
        (Some(failure), None) => assessed_failure(lab, run, failure, None),
        (Some(failure), Some(finding)) if is_assessed(run, finding) => {
            assessed_failure(lab, run, failure, Some(finding))
        }
        // The user can ask about a failure from before the assessed period, which has its own name.
        (_, Some(finding)) => {
            Content { heading: failure_name(finding), events: vec![finding_event(lab, finding)] }
        }
        (None, None) => {
            let is_contained = false;
            no_failure::content(run, chain, is_contained)
        }
    }
}

/// Returns whether a chain's finding is a failure, and not an error or a pending request.
fn ends_in_failure(run: &Assessment<'_>, chain: &Chain) -> bool {
    matches!(chain.finding.grade, Severity::Failure | Severity::Stall)
        && !run.is_error(&chain.finding)
        && !explain_pending_request::is_of_one(chain)
}

/// Returns whether a finding falls in the period that the assessment covers, or violates the same
/// property as one of the assessed failures.
fn is_assessed(run: &Assessment<'_>, finding: &Finding) -> bool {
    let mut assessed = run.current.failures.iter().filter_map(Failure::finding);
    finding.at >= run.current.requests.since
        || assessed.any(|other| other.property == finding.property)
}

/// Describes the failure that the overview shows, with the `explained` finding as its example.
fn assessed_failure(
    lab: &Lab,
    run: &Assessment<'_>,
    failure: &Failure,
    explained: Option<&Finding>,
) -> Content {
    let requests = &run.current.requests;
    // Count over the whole run, as the overview's chart does.
    let whole_run = Requests { counts: run.counts_since(Instant::ZERO), ..requests.clone() };
    let description = assessment_text::failure(run, failure, &whole_run);
    let state =
        if failure.is_over { format!(", {}", assessment_text::OVER) } else { String::new() };
    let size = description.details.first().map_or_default(|size| format!(": {size}"));
    let heading = format!("{}{state}{size}", description.name);

    let mut events = Vec::new();
    // If requests are affected but none has failed, mention any attempts that timed out.
    let is_about_requests = matches!(failure.kind, FailureKind::Failed | FailureKind::Slow);
    if is_about_requests && requests.counts.failed() == 0 {
        events.extend(timed_out_attempts(run));
    }
    if let Some(explained) = explained {
        events.push(finding_event(lab, explained));
        // The heading describes the latest violation. If that is later than the explained one, list
        // it too, so that the heading has a matching row.
        if !is_about_requests
            && let Some(latest) = failure.finding()
            && latest.at > explained.at
        {
            let text = format!("also: {}", lab.session().rename(&latest.text));
            events.push(Event::timed(latest.at, text));
        }
    }
    Content { heading, events }
}

fn finding_event(lab: &Lab, finding: &Finding) -> Event {
    Event::timed(finding.at, lab.session().rename(&finding.text))
}

/// Says that attempts timed out although no request has failed.
pub(super) fn timed_out_attempts(run: &Assessment<'_>) -> Option<Event> {
    let timeouts = run.current.requests.attempt_timeouts;
    if timeouts == 0 {
        return None;
    }
    let attempts = english::count(timeouts, "attempt");
    Some(Event::untimed(format!(
        "{attempts} timed out, but no client has given up on its request."
    )))
}

/// Names a failure by its class and the violation: `timing failure: slow request`.
fn failure_name(finding: &Finding) -> String {
    let names = display_names::for_property(finding.property);
    format!("{}: {}", assessment_text::class_title(names.class), names.violation)
}

/// Joins `names` with commas, in order and without duplicates.
fn join_distinct(names: impl Iterator<Item = &'static str>) -> String {
    let mut distinct = Vec::new();
    for name in names {
        if !distinct.contains(&name) {
            distinct.push(name);
        }
    }
    distinct.join(", ")
}
