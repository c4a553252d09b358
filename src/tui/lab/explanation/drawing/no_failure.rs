//! What an explanation says about the failure if the run has none now.
//!
//! A bare "none" would mislead if, for example, a guarantee has been violated and no client has
//! noticed yet. So the text names the first caveat that applies. Only if there is none does it say
//! that all requests have succeeded.

use faultlab_analysis::causes::{Chain, explain_pending_request};
use faultlab_analysis::narration::walkthrough::Verdict;
use faultlab_lab::assessment::{Assessment, Error, Failure, FailureKind, Lane, Requests};
use faultlab_protocols::oracles::finding::{format_exact, format_over_bound};
use faultlab_protocols::oracles::{Finding, Severity};

use super::causal_chain_sections::{Content, Event, timed_out_attempts};
use crate::tui::lab::Lab;
use crate::tui::lab::explanation::Explanation;
use crate::tui::widgets::assessment_text;

/// Returns a line such as "none so far", or `None` if something has failed. `is_contained` is
/// whether the page shows a mechanism that contained the error.
pub(super) fn line(panel: &Explanation, lab: &Lab, is_contained: bool) -> Option<String> {
    let run = lab.run.assessment();
    // A run without clients has nobody to see a failure, so a violation counts as one there.
    if run.failure().is_some() || (!run.cluster.has_clients && run.violation().is_some()) {
        return None;
    }

    // A recap page retells the run so far and explains no finding, so the chain does not apply.
    let chain =
        if panel.questions.open_recap().is_some() { None } else { lab.causes.chains.first() };
    // A contained error masks the fault only if no harm is going on.
    let is_harmless = Verdict::of(&run, None).is_some_and(|verdict| verdict.outcome.is_calm());
    Some(content(&run, chain, is_contained && is_harmless).heading)
}

/// Builds the failure section of the details page.
pub(super) fn content(run: &Assessment<'_>, chain: Option<&Chain>, is_contained: bool) -> Content {
    // Each lane holds the periods in which one kind of failure occurred.
    let lanes = run.failure_lanes();
    // If no event announced a stall, only the lanes still show it after it has ended.
    if let Some(stall) = lanes.iter().find(|lane| is_stall_since_fault(run, lane)) {
        let class = assessment_text::class_title(stall.subject.class());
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

/// Returns whether a lane is a stall (a period without progress) that lasted beyond the start of
/// the fault that was last injected or repaired.
fn is_stall_since_fault(run: &Assessment<'_>, lane: &Lane<Failure<'_>>) -> bool {
    let Some(fault) = run.fault() else { return false };
    matches!(lane.subject.kind, FailureKind::Stall(_))
        && lane.bars.iter().any(|bar| bar.end > fault.began())
}

fn has_repeated_work(run: &Assessment<'_>, chain: Option<&Chain>) -> bool {
    let mut errors = run.current.errors.iter().filter_map(Error::finding);
    errors.any(Finding::is_repeated_work)
        || chain.is_some_and(|chain| chain.finding.is_repeated_work())
}

/// Returns whether a chain's finding is an error that a mechanism contained, and that is over.
fn shows_containment(run: &Assessment<'_>, chain: &Chain) -> bool {
    let finding = &chain.finding;
    let is_active = run.session.oracles().is_active(finding.property, finding.subject);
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
