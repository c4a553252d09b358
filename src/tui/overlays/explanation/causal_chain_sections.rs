//! Builds the fault, error and failure sections of an explanation's details page.
//!
//! A *fault* is a defect, an *error* is the wrong internal state that it causes, and a *failure* is
//! what clients see. Each section has a heading, and events in time order. It draws on two sources:
//!
//! - The `Chain` leads from the responsible faults to the *finding* that the user asked about: a
//!   report that a checked property was violated. While `lab.inquiry` is set, reruns are still
//!   confirming the chain.
//! - The `Assessment`, called `run`, is the state of the run as the *overview*, its summary view,
//!   shows it. The *assessed* fault, error and failure are the ones shown there, and need not be
//!   those of the chain.

use crate::causes::{Chain, Step, explain_pending_request};
use crate::english;
use crate::faults;
use crate::lab::assessment::{Assessment, Error, Failure, FailureKind, Requests};
use crate::lab::text::fault_descriptions;
use crate::lab::text::fault_sequence::start_time;
use crate::lab::{Fault, FaultStatus};
use crate::narration::walkthrough::Verdict;
use crate::oracles::finding::{format_exact, format_over_bound};
use crate::oracles::{Finding, Severity, display_names};
use crate::sim::Instant;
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
    fn heading_only(heading: impl Into<String>) -> Content {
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

    const fn untimed(text: String) -> Event {
        Event { at: None, text }
    }
}

/// Builds the fault, error and failure sections for a causal chain. Without a chain, describes the
/// run's latest faults instead.
pub(super) fn sections(lab: &Lab, chain: Option<&Chain>) -> [Section; 3] {
    let run = Assessment::with_scene(lab.session(), &lab.scene);
    [
        Section { label: "FAULT", style: StyleRole::Active, content: fault(lab, chain) },
        Section { label: "ERROR", style: StyleRole::Error, content: error(lab, &run, chain) },
        Section { label: "FAILURE", style: StyleRole::Failure, content: failure(lab, &run, chain) },
    ]
}

/// Returns a line such as "none so far", or `None` if something has failed. `is_contained` is
/// whether the page shows a mechanism that contained the error.
pub(super) fn no_failure_line(lab: &Lab, is_contained: bool) -> Option<String> {
    let run = Assessment::with_scene(lab.session(), &lab.scene);
    // A run without clients has nobody to see a failure, so a violation counts as one there.
    if run.failure().is_some() || (!run.cluster.has_clients && run.violation().is_some()) {
        return None;
    }

    // A recap page retells the run so far and explains no finding, so the chain does not apply.
    let chain = if lab.why.questions.open_recap().is_some() { None } else { lab.chains.first() };
    // Let containment count as masking the fault only if no harm is going on.
    let is_harmless = Verdict::of(&run, None).is_some_and(|verdict| verdict.outcome.is_calm());
    Some(no_failure(&run, chain, is_contained && is_harmless).heading)
}

fn fault(lab: &Lab, chain: Option<&Chain>) -> Content {
    let session = lab.session();
    let all = lab.faults.iter();
    let mut shown: Vec<&(Fault, FaultStatus)> = match chain {
        Some(chain) => all.filter(|(fault, _)| blames(chain, fault)).collect(),
        None => all.rev().take(FAULTS_MAX).collect(),
    };
    shown.sort_by_key(|(fault, _)| start_time(session, fault));

    let heading = match shown[..] {
        [] if lab.inquiry.is_some() => "not found yet".to_owned(),
        [] => "none found".to_owned(),
        [(only, _)] => class_and_variant(only),
        _ => join_distinct(shown.iter().map(|(fault, _)| faults::class(&fault.spec).title())),
    };

    let mut events = Vec::new();
    for (fault, status) in &shown {
        let effect = fault_descriptions::describe_with_status(session, fault, *status);
        let mut text = format!("{}: {effect}", fault.id);
        if shown.len() > 1 {
            text = format!("{text} ({})", class_and_variant(fault));
        }
        events.push(Event::timed(start_time(session, fault), text));
    }
    Content { heading, events }
}

fn blames(chain: &Chain, fault: &Fault) -> bool {
    chain.faults.iter().any(|blamed| blamed.fault == fault.id)
}

/// Formats a fault's failure class, followed by the name of its variant if that differs: `class:
/// variant`.
fn class_and_variant(fault: &Fault) -> String {
    let class = faults::class(&fault.spec).title();
    let variant = fault.spec.title();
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
        (None, None) if lab.inquiry.is_some() => "not found yet",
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
    // A `Deviation` is a tolerated error. A finding that no oracle (property checker) raised is an
    // error that a mechanism contained.
    if finding.grade == Severity::Deviation || run.is_error(finding) {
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
        let detail = details.first().map(|detail| format!(" ({detail})")).unwrap_or_default();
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
            no_failure(run, chain, is_contained)
        }
    }
}

/// Returns whether a chain's finding is a failure, and not an error or a pending request.
fn ends_in_failure(run: &Assessment<'_>, chain: &Chain) -> bool {
    matches!(chain.finding.grade, Severity::Failure | Severity::Stall)
        && !run.is_error(&chain.finding)
        && !explain_pending_request::is_of_one(chain)
}

/// Returns whether the assessment covers a finding, by its time or by its property.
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
    let size = description.details.first().map(|size| format!(": {size}")).unwrap_or_default();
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
fn timed_out_attempts(run: &Assessment<'_>) -> Option<Event> {
    let timeouts = run.current.requests.attempt_timeouts;
    if timeouts == 0 {
        return None;
    }
    let attempts = english::count(timeouts, "attempt");
    Some(Event::untimed(format!(
        "{attempts} timed out, but no client has given up on its request."
    )))
}

/// Builds the failure section of a run that has no current failure. The heading is a stall that has
/// ended, or else "none" with the first caveat that applies: repeated work, an unnoticed violation,
/// an earlier failure, no clients, or a long wait. Only without any caveat does the section say
/// that all requests succeeded.
fn no_failure(run: &Assessment<'_>, chain: Option<&Chain>, is_contained: bool) -> Content {
    // A lane is a row of the overview's chart, with a bar for each period of one kind of failure.
    let lanes = run.failure_lanes();
    // Look for a stall (a period without progress) that lasted beyond the start of the assessed
    // fault. If no event announced the stall, only the lanes still show it after it has ended.
    let stall = lanes.iter().find(|lane| {
        matches!(lane.subject.kind, FailureKind::Stall(_))
            && run.fault().is_some_and(|fault| lane.bars.iter().any(|bar| bar.end > fault.began()))
    });
    if let Some(lane) = stall {
        let class = assessment_text::class_title(lane.subject.class());
        return Content::heading_only(format!("{class}, {}", assessment_text::OVER));
    }

    let earlier_class =
        lanes.first().map(|lane| assessment_text::class_title(lane.subject.class()));
    let none = match (earlier_class, run.fault()) {
        (None, _) => "none so far".to_owned(),
        (Some(_), Some(assessed)) => format!("none since {}", assessed.fault.id),
        (Some(_), None) => "none lately".to_owned(),
    };
    if has_repeated_work(run, chain) {
        return Content::heading_only(format!("{none}, but any side effect has happened twice"));
    }
    if run.violation().is_some() && run.cluster.has_clients {
        return Content::heading_only(format!("{none}: no client has noticed the violation"));
    }
    if let Some(class) = earlier_class {
        return Content::heading_only(format!("{none}. The earlier {class} is over"));
    }
    if !run.cluster.has_clients {
        let event = Event::untimed("This run has no clients.".to_owned());
        return Content { heading: none, events: vec![event] };
    }
    if let Some(event) = long_wait(&run.current.requests) {
        return Content { heading: none, events: vec![event] };
    }

    let was_stopped = is_contained || chain.is_some_and(|chain| shows_containment(run, chain));
    let is_masked = was_stopped && run.violation().is_none();
    let heading = if is_masked { format!("{none}: the fault is masked") } else { none };
    let mut events = vec![all_requests_succeeded(run)];
    events.extend(timed_out_attempts(run));
    Content { heading, events }
}

fn has_repeated_work(run: &Assessment<'_>, chain: Option<&Chain>) -> bool {
    let mut errors = run.current.errors.iter().filter_map(Error::finding);
    errors.any(Finding::is_repeated_work)
        || chain.is_some_and(|chain| chain.finding.is_repeated_work())
}

/// Returns whether a chain's finding is an error that a mechanism contained, and that is over.
fn shows_containment(run: &Assessment<'_>, chain: &Chain) -> bool {
    let finding = &chain.finding;
    let is_active = run.session.panel().stands(finding.property, finding.subject);
    !is_active && finding.grade == Severity::Deviation && !chain.containment.is_empty()
}

/// Says that a request has been waiting for unusually long, if one has.
fn long_wait(requests: &Requests) -> Option<Event> {
    let waited = requests.longest_wait?.waited;
    let slo = requests.slo?;
    if !explain_pending_request::is_unusual(waited, slo) {
        return None;
    }
    Some(Event::untimed(format!(
        "A request has been waiting for {}. A response after more than {} is a timing failure.",
        format_over_bound(waited, slo),
        format_exact(slo)
    )))
}

fn all_requests_succeeded(run: &Assessment<'_>) -> Event {
    let since = match run.fault() {
        Some(assessed) => format!("Since {}", assessed.fault.id),
        None => "Lately".to_owned(),
    };
    Event::untimed(match run.current.requests.slo.map(format_exact) {
        Some(slo) => format!("{since}, no request has failed or missed the {slo} SLO."),
        None => format!("{since}, no request has failed."),
    })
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
