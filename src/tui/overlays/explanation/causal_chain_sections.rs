//! Builds the fault, error and failure sections of the explanation panel, with their events in time
//! order.

use std::collections::BTreeSet;

use crate::causes::{Chain, Step, explain_pending_request};
use crate::english;
use crate::faults;
use crate::faults::FaultSpec;
use crate::lab::assessment::{AssessedFault, Assessment, Error, Failure, FailureKind, Requests};
use crate::lab::text::fault_descriptions;
use crate::lab::{Fault, FaultStatus};
use crate::narration::walkthrough::Verdict;
use crate::oracles::finding::{format_exact, format_over_bound};
use crate::oracles::{Finding, Severity, display_names};
use crate::sim::Instant;
use crate::sim::collections::Sort;
use crate::tui::lab::Lab;
use crate::tui::widgets::assessment_text as text;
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
    let run = Assessment::with_scene(lab.session(), &lab.scene);
    let section = |label, style, (name, events)| Section { label, style, name, events };
    [
        section("FAULT", StyleRole::Active, fault(lab, chain)),
        section("ERROR", StyleRole::Error, error(lab, &run, chain)),
        section("FAILURE", StyleRole::Failure, failure(lab, &run, chain)),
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
    shown.order_by_key(|fault| start_time(lab, fault));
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
    match (faults::class(&fault.spec).title(), fault.spec.title()) {
        (class, variant) if class == variant => class.to_owned(),
        (class, variant) => format!("{class}: {variant}"),
    }
}

/// Returns when a fault began. One that waits for a trigger begins when it first has an effect.
fn start_time(lab: &Lab, fault: &Fault) -> Instant {
    let first = lab.session().activation_of(fault.id).and_then(|id| lab.session().record(id));
    first.filter(|_| matches!(fault.spec, FaultSpec::After { .. })).map_or(fault.at, |it| it.at)
}

fn error(lab: &Lab, run: &Assessment<'_>, chain: Option<&Chain>) -> Content {
    let shown = run.error().map(|error| {
        let text::Description { name, title, details } = text::error(run, error);
        let detail = details.first().map(|detail| format!(" ({detail})")).unwrap_or_default();
        (name, format!("{title}{detail}"))
    });
    let Some(chain) = chain else {
        return match shown {
            Some((_, text)) => (text, Vec::new()),
            None if run.fault().is_some_and(|fault| fault.activated.is_some()) => {
                ("not identified".to_owned(), Vec::new())
            }
            None => ("none: the fault is not activated yet".to_owned(), Vec::new()),
        };
    };
    let (finding, mut steps) = (&chain.finding, chain.steps());
    if finding.grade == Severity::Deviation || run.is_error(finding) {
        let is_checked = finding.is_from_oracle();
        let name =
            if is_checked { display_names::error_name(finding.property) } else { "contained" };
        steps.push(Step {
            at: finding.at,
            name,
            text: lab.session().rename(&finding.text),
            is_term: is_checked,
            is_reaction: false,
        });
    }
    // If the chain is about the assessed fault, the assessed error is the heading, as it is on the
    // overview. Rows about another error may begin with its name.
    let is_blamed =
        |fault: &AssessedFault| chain.faults.iter().any(|it| it.fault == fault.fault.id);
    let shown = shown.filter(|_| run.suspect().is_some_and(is_blamed));
    let name = match shown.as_ref().map(|it| it.0.as_str()).or(steps.first().map(|it| it.name)) {
        Some(name) => name.to_owned(),
        None if lab.inquiry.is_some() => "not found yet".to_owned(),
        None => "not identified".to_owned(),
    };
    // If no row describes the error in the heading, the heading gives its details.
    let detailed = shown.filter(|(name, _)| steps.iter().all(|step| step.name != name));
    let row = |step: Step| if step.name == name { step.text } else { step.line() };
    let events = steps.into_iter().map(|step| (Some(step.at), row(step))).collect();
    (detailed.map_or(name, |(_, text)| text), events)
}

fn failure(lab: &Lab, run: &Assessment<'_>, chain: Option<&Chain>) -> Content {
    let explained = chain.filter(|chain| {
        matches!(chain.finding.grade, Severity::Failure | Severity::Stall)
            && !run.is_error(&chain.finding)
            && !explain_pending_request::is_of_one(chain)
    });
    let example =
        explained.map(|chain| (Some(chain.finding.at), lab.session().rename(&chain.finding.text)));
    let requests = &run.current.requests;
    // The user can ask about a failure from before the assessed period, which has its own name.
    let is_listed = |finding: &Finding| {
        let mut listed = run.current.failures.iter().filter_map(Failure::finding);
        finding.at >= requests.since || listed.any(|it| it.property == finding.property)
    };
    let Some(failure) = run.failure().filter(|_| explained.is_none_or(|it| is_listed(&it.finding)))
    else {
        return match explained {
            Some(chain) => (failure_name(&chain.finding), Vec::from_iter(example)),
            None => no_failure(run, chain, false),
        };
    };
    // The counts are those of the lanes.
    let whole_run = Requests { counts: run.counts_since(Instant::ZERO), ..requests.clone() };
    let text = text::failure(run, failure, &whole_run);
    let state = if failure.is_over { format!(", {}", text::OVER) } else { String::new() };
    let size = text.details.first().map(|size| format!(": {size}")).unwrap_or_default();
    let is_about_requests = matches!(failure.kind, FailureKind::Failed | FailureKind::Slow);
    let attempts = attempts(run).filter(|_| is_about_requests && requests.counts.failed() == 0);
    // The heading dates the latest violation, which need not be the one that is explained.
    let is_later = |it: &&Finding| explained.is_some_and(|chain| chain.finding.at < it.at);
    let latest = failure.finding().filter(is_later).filter(|_| !is_about_requests);
    let latest =
        latest.map(|it| (Some(it.at), format!("also: {}", lab.session().rename(&it.text))));
    let events = attempts.map(|text| (None, text)).into_iter().chain(example).chain(latest);
    (format!("{}{state}{size}", text.name), events.collect())
}

/// Says that nothing has failed, if that is so. `is_contained` is whether the page shows why.
pub(super) fn no_failure_line(lab: &Lab, is_contained: bool) -> Option<String> {
    let run = Assessment::with_scene(lab.session(), &lab.scene);
    let chain = if lab.why.questions.open_recap().is_some() { None } else { lab.chains.first() };
    // Without clients, a violation is all the failure that there can be.
    if run.failure().is_some() || !run.cluster.has_clients && run.violation().is_some() {
        return None;
    }
    let is_calm = Verdict::of(&run, None).is_some_and(|verdict| verdict.outcome.is_calm());
    Some(no_failure(&run, chain, is_contained && is_calm).0)
}

/// Says that attempts timed out although no request has failed.
fn attempts(run: &Assessment<'_>) -> Option<String> {
    let timeouts = run.current.requests.attempt_timeouts;
    let attempts = english::count(timeouts, "attempt");
    (timeouts > 0)
        .then(|| format!("{attempts} timed out, but no client has given up on its request."))
}

fn no_failure(run: &Assessment<'_>, chain: Option<&Chain>, is_contained: bool) -> Content {
    let requests = &run.current.requests;
    let lanes = run.failure_lanes();
    // A stall that no event announced is only in the lanes once it has ended.
    let stall = lanes.iter().find(|lane| {
        matches!(lane.what.kind, FailureKind::Stall(_))
            && run.fault().is_some_and(|fault| lane.bars.iter().any(|bar| bar.end > fault.began()))
    });
    if let Some(lane) = stall {
        return (format!("{}, {}", text::class_title(lane.what.class()), text::OVER), Vec::new());
    }
    let earlier = lanes.first().map(|lane| text::class_title(lane.what.class()));
    let none = match (earlier, run.fault()) {
        (None, _) => "none so far".to_owned(),
        (Some(_), Some(it)) => format!("none since {}", it.fault.id),
        (Some(_), None) => "none lately".to_owned(),
    };
    let errors = run.current.errors.iter().filter_map(Error::finding);
    if errors.chain(chain.map(|chain| &chain.finding)).any(Finding::is_repeated_work) {
        return (format!("{none}, but any side effect has happened twice"), Vec::new());
    }
    if run.violation().is_some() && run.cluster.has_clients {
        return (format!("{none}: no client has noticed the violation"), Vec::new());
    }
    if let Some(class) = earlier {
        return (format!("{none}. The earlier {class} is over"), Vec::new());
    }
    if !run.cluster.has_clients {
        return (none, vec![(None, "This run has no clients.".to_owned())]);
    }
    if let Some(((_, waited), slo)) = requests.longest_wait.zip(requests.slo)
        && explain_pending_request::is_unusual(waited, slo)
    {
        let text = format!(
            "A request has been waiting for {}. A response after more than {} is a timing failure.",
            format_over_bound(waited, slo),
            format_exact(slo)
        );
        return (none, vec![(None, text)]);
    }
    let is_masked = chain.is_some_and(|chain| {
        let lasts = run.session.panel().stands(chain.finding.property, chain.finding.subject);
        !lasts && chain.finding.grade == Severity::Deviation && !chain.containment.is_empty()
    });
    let is_masked = (is_masked || is_contained) && run.violation().is_none();
    let name = if is_masked { "none so far: the fault is masked" } else { "none so far" };
    let since =
        run.fault().map_or_else(|| "Lately".to_owned(), |it| format!("Since {}", it.fault.id));
    let text = match requests.slo.map(format_exact) {
        Some(slo) => format!("{since}, no request has failed or missed the {slo} SLO."),
        None => format!("{since}, no request has failed."),
    };
    (
        name.to_owned(),
        [Some(text), attempts(run)].into_iter().flatten().map(|it| (None, it)).collect(),
    )
}

/// Names a failure by its class and the violation: `timing failure: slow request`.
fn failure_name(finding: &Finding) -> String {
    let names = display_names::for_property(finding.property);
    format!("{}: {}", text::class_title(names.class), names.violation)
}

/// Joins `names` with commas, in order and without duplicates.
fn join_distinct(names: impl Iterator<Item = &'static str>) -> String {
    let mut seen = BTreeSet::new();
    names.filter(|name| seen.insert(*name)).collect::<Vec<_>>().join(", ")
}
