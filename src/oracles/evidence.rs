//! Decides whether a run has tested a property enough to say that it held.
//!
//! A run without requests violates no latency SLO, for example, but it says nothing about latency
//! either.

use super::display_names::{self, Category};
use super::errors::{agreement, state_machine_safety, validity};
use super::failures::available;
use super::failures::windowed_slos::{SERVED, SLOWDOWN_KIND, WHOLE, WINDOW_REQUESTS_MIN};
use super::progress::consensus_progress;
use super::{GroundTruth, Kind, Severity};
use crate::sim::Instant;

/// The reason why a run has not tested a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MissingEvidence {
    /// The run lacks requests: none was made.
    Requests,
    /// The run lacks enough requests for a rate: only this many have ended or are overdue.
    EnoughRequests(usize),
    /// No request got a response.
    Responses,
    /// This many requests are overdue, and their clients have not given up yet.
    Outcomes(usize),
}

/// Returns what the run lacks for a verdict on `property` at `now`. Returns `None` if it lacks
/// nothing, or if the property is not in the catalogue.
pub(crate) fn missing_evidence(
    property: &str,
    truth: &GroundTruth,
    now: Instant,
) -> Option<MissingEvidence> {
    let kind = super::find(property)?;
    let is_seen_by_clients = kind.grade == Severity::Failure;

    let history = truth.history();
    // A pending request is overdue once it has waited for longer than any response has taken,
    // and for longer than a minimum time.
    let overdue = history.overdue(now).count();
    let responses = history.totals().answered as usize;
    let timeouts = history.totals().unanswered as usize;
    let ended_or_overdue = responses + timeouts + overdue;

    let has_no_requests = ended_or_overdue + history.waiting() == 0;
    if has_no_requests {
        return needs_requests(kind).then_some(MissingEvidence::Requests);
    }
    // An overdue request may still time out, so it is too early to say that availability held.
    if property == available::KIND.property && overdue > 0 {
        return Some(MissingEvidence::Outcomes(overdue));
    }
    // A property that clients observe needs at least one response. Safety properties are exempt,
    // because a system may stay safe by not responding.
    let is_safety = display_names::for_property(kind.property).category() == Category::Safety;
    if is_seen_by_clients && responses == 0 && !is_safety {
        return Some(MissingEvidence::Responses);
    }
    if is_rate(property) && ended_or_overdue < WINDOW_REQUESTS_MIN {
        return Some(MissingEvidence::EnoughRequests(ended_or_overdue));
    }
    None
}

/// Returns whether a run without requests leaves a property untested. It still tests internal
/// properties, such as election safety.
fn needs_requests(kind: &Kind) -> bool {
    let is_seen_by_clients = kind.grade == Severity::Failure;
    if is_seen_by_clients || kind.property == consensus_progress::KIND.property {
        return true;
    }
    // These properties are about the values of clients.
    is_about_decisions(kind.property)
}

/// Returns whether `property` restricts the values that a consensus protocol may decide.
fn is_about_decisions(property: &str) -> bool {
    [agreement::KIND.property, validity::KIND.property, state_machine_safety::KIND.property]
        .contains(&property)
}

/// Returns whether `property` limits the share of failed, partial or slow requests.
fn is_rate(property: &str) -> bool {
    [SERVED.property, WHOLE.property, SLOWDOWN_KIND.property].contains(&property)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lab::{Session, read_scenario};

    /// A new Raft leader commits an empty entry, so this run has decisions but no client's value.
    #[test]
    fn a_run_without_requests_never_tests_what_was_decided() {
        let text = r#"Scenario(title: "idle", protocol: Raft(), nodes: 3, workload: Silent)"#;
        let mut session = Session::new(read_scenario("idle", text).expect("it is valid"), 1);
        let mut steps_that_end_in_a_decision = 0;
        for _ in 0..500 {
            assert!(session.step());
            let truth = session.panel().truth();
            steps_that_end_in_a_decision += usize::from(truth.first_decided().is_some());
            let property = state_machine_safety::KIND.property;
            let missing = missing_evidence(property, truth, session.clock());
            assert_eq!(missing, Some(MissingEvidence::Requests));
        }
        assert!(steps_that_end_in_a_decision > 0);
    }
}
