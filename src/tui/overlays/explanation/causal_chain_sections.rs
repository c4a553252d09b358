//! Builds the fault, error and failure sections of the explanation panel, with their events in time
//! order.

use std::collections::BTreeSet;

use crate::causes::{Chain, Step, explain_pending_request};
use crate::faults;
use crate::faults::FaultSpec;
use crate::lab::text::fault_descriptions;
use crate::lab::{Fault, FaultStatus};
use crate::oracles::display_names::FailureClass;
use crate::oracles::finding::{format_exact, format_over_bound, format_with_slo};
use crate::oracles::{Finding, Severity, Signal, display_names};
use crate::sim::{Instant, Span};
use crate::tui::lab::Lab;
use crate::tui::overview::fault_error_failure_strip::ShownError;
use crate::tui::views::view_inputs::RunView;
use crate::tui::widgets::theme::StyleRole;

/// Maximum number of recent faults listed when no causal chain identifies the responsible ones.
const FAULTS_MAX: usize = 3;

/// One section of the explanation panel: the fault, the error or the failure.
pub(super) struct Section {
    pub label: &'static str,
    pub style: StyleRole,
    /// The section's heading: the standard name of the fault, error or failure, or a phrase such as
    /// "none so far".
    pub name: String,
    pub events: Vec<(Option<Instant>, String)>,
}

/// Builds the fault, error and failure sections for a causal chain. Without a chain, describes the
/// run's latest faults instead.
pub(super) fn sections(lab: &Lab, chain: Option<&Chain>) -> [Section; 3] {
    let section = |label, style, (name, events)| Section { label, style, name, events };
    [
        section("FAULT", StyleRole::Active, fault(lab, chain)),
        section("ERROR", StyleRole::Error, error(lab, chain)),
        section("FAILURE", StyleRole::Failure, failure(lab, chain)),
    ]
}

type Content = (String, Vec<(Option<Instant>, String)>);

fn fault(lab: &Lab, chain: Option<&Chain>) -> Content {
    let all = lab.faults.iter().map(|(fault, _)| fault);
    let mut shown: Vec<&Fault> = match chain {
        Some(chain) => all.filter(|f| chain.faults.iter().any(|n| n.fault == f.id)).collect(),
        None => all.rev().take(FAULTS_MAX).collect(),
    };
    if shown.is_empty() {
        let name = if lab.inquiry.is_some() { "not found yet" } else { "none found" };
        return (name.to_owned(), Vec::new());
    }
    shown.sort_by_key(|fault| start_time(lab, fault));
    let event = |fault: &&Fault| {
        let known = lab.faults.iter().find(|(known, _)| known.id == fault.id);
        let stage = known.map_or(FaultStatus::Active, |(_, stage)| *stage);
        let what = fault_descriptions::describe_with_status(lab.session(), fault, stage);
        let class = if shown.len() > 1 { format!(" ({})", class(fault)) } else { String::new() };
        (Some(start_time(lab, fault)), format!("{}: {what}{class}", fault.id))
    };
    let name = match &shown[..] {
        [one] => class(one),
        many => join_distinct(many.iter().map(|fault| faults::class(&fault.spec).title())),
    };
    (name, shown.iter().map(event).collect())
}

/// Formats a fault's failure class, followed by the name of its variant if that differs: `class:
/// variant`.
fn class(fault: &Fault) -> String {
    match (faults::class(&fault.spec).title(), faults::variant(&fault.spec).title()) {
        (class, variant) if class == variant => class.to_owned(),
        (class, variant) => format!("{class}: {variant}"),
    }
}

/// Returns when a fault began. One that waits for a trigger begins when it first has an effect.
fn start_time(lab: &Lab, fault: &Fault) -> Instant {
    let first = lab.session().activation_of(fault.id).and_then(|id| lab.session().record(id));
    first.filter(|_| matches!(fault.spec, FaultSpec::After { .. })).map_or(fault.at, |it| it.at)
}

fn error(lab: &Lab, chain: Option<&Chain>) -> Content {
    let (session, active) = (lab.session(), lab.session().active_findings());
    let run =
        RunView { session, scene: &lab.scene, standing: &active, faults: &lab.faults, chains: &[] };
    let shown = ShownError::from_run(&run);
    let Some(chain) = chain else {
        return match shown {
            Some(shown) => (shown.name.to_owned(), vec![(None, shown.text)]),
            None if any_fault_activated(lab) => ("none detected".to_owned(), Vec::new()),
            None => ("none: the fault is not activated yet".to_owned(), Vec::new()),
        };
    };
    let (finding, mut steps) = (&chain.finding, chain.steps());
    if matches!(finding.grade, Severity::Deviation | Severity::Breach) {
        let is_checked = finding.is_from_oracle();
        let name =
            if is_checked { display_names::error_name(finding.property) } else { "contained" };
        steps.push(Step { at: finding.at, name, text: finding.text.clone() });
    }
    // `shown` is the error that the overview screen displays. If a fault in this causal chain
    // caused it, list it even if the chain omits it, so that the two screens agree.
    let shown = shown.filter(|it| chain.faults.iter().any(|named| Some(named.fault) == it.fault));
    let shown_name = shown.as_ref().map(|shown| shown.name);
    let other = shown.filter(|shown| steps.iter().all(|step| step.name != shown.name));
    // Choose the heading of the panel's error section: the error that the overview screen displays,
    // or else the first error in the causal chain. Rows about any other error are prefixed with
    // that error's name.
    let name = match shown_name.or(steps.first().map(|step| step.name)) {
        Some(name) => name,
        None if lab.inquiry.is_some() => "not found yet",
        None => "not identified",
    };
    let row = |own: &str, text: String| if own == name { text } else { format!("{own}: {text}") };
    let events = steps.into_iter().map(|step| (Some(step.at), row(step.name, step.text)));
    (
        name.to_owned(),
        events.chain(other.map(|other| (None, row(other.name, other.text)))).collect(),
    )
}

/// Returns whether any fault has had an effect up to the current position.
fn any_fault_activated(lab: &Lab) -> bool {
    let mut records =
        lab.faults.iter().filter_map(|(fault, _)| lab.session().activation_of(fault.id));
    records.any(|record| record < lab.session().next_record())
}

fn failure(lab: &Lab, chain: Option<&Chain>) -> Content {
    let failed = chain.filter(|chain| {
        matches!(chain.finding.grade, Severity::Failure | Severity::Stall)
            && !explain_pending_request::is_of_one(chain)
    });
    if let Some(chain) = failed {
        return (
            failure_name(&chain.finding),
            vec![(Some(chain.finding.at), chain.opening_sentence())],
        );
    }
    let (now, slo) = (lab.session().clock(), lab.session().scenario().bounds.on_time);
    let oldest = lab.session().panel().truth().history().open().min_by_key(|call| call.called_at);
    if let Some(request) = oldest.filter(|request| now.since(request.called_at) > slo) {
        let ((client, serial), waited) = (request.call, now.since(request.called_at));
        let text =
            format!("request {client}#{serial} is pending after {}", format_with_slo(waited, slo));
        return (FailureClass::Timing.title().to_owned(), vec![(Some(now), text)]);
    }
    let mut raised = lab.session().signals().filter_map(Signal::raised);
    if raised.any(|finding| finding.grade == Severity::Failure) {
        return ("none traced to this error".to_owned(), Vec::new());
    }
    let is_masked = match chain {
        Some(chain) => {
            let lasts = lab.session().panel().stands(chain.finding.property, chain.finding.subject);
            !lasts && chain.finding.grade == Severity::Deviation && !chain.containment.is_empty()
        }
        None => any_fault_activated(lab),
    };
    // Mention a pending request only once it has used more than a quarter of the SLO. A shorter
    // wait is ordinary latency.
    let waited = oldest.map(|request| now.since(request.called_at));
    if let Some(waited) = waited.filter(|waited| *waited > Span(slo.0 / 4)) {
        let text = format!(
            "A request has been waiting for {}. A response after more than {} is a timing failure.",
            format_over_bound(waited, slo),
            format_exact(slo)
        );
        return ("none so far".to_owned(), vec![(None, text)]);
    }
    let name = if is_masked { "none so far: the fault is masked" } else { "none so far" };
    let text = format!(
        "No request has failed, returned a wrong value or missed the {} SLO.",
        format_exact(slo)
    );
    (name.to_owned(), vec![(None, text)])
}

/// Names a failure by its class and the violation: `timing failure: slow request`.
fn failure_name(finding: &Finding) -> String {
    let names = display_names::for_property(finding.property);
    format!("{}: {}", names.class.map_or("liveness failure", FailureClass::title), names.violation)
}

/// Joins `names` with commas, in order and without duplicates.
fn join_distinct(names: impl Iterator<Item = &'static str>) -> String {
    let mut seen = BTreeSet::new();
    names.filter(|name| seen.insert(*name)).collect::<Vec<_>>().join(", ")
}
