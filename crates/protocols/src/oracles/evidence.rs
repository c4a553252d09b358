//! Decides whether a run has tested a property enough to say that it held.
//!
//! A run without requests violates no latency SLO, for example, but it says nothing about latency
//! either.

use faultlab_sim::Instant;

use super::display_names::{self, Category};
use super::errors::{agreement, state_machine_safety, validity};
use super::failures::windowed_slos::{SERVED, SLOWDOWN_KIND, WHOLE, WINDOW_REQUESTS_MIN};
use super::failures::{available, durable, no_lost_update, no_lost_write};
use super::progress::consensus_progress;
use super::{GroundTruth, Kind, Severity};

/// The reason why a run has not tested a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MissingEvidence {
    /// The run lacks requests: none was made.
    Requests,
    /// The run lacks enough requests for a rate: only this many have ended or are overdue.
    EnoughRequests(usize),
    /// No write was requested.
    Writes,
    /// No request got a response.
    Responses,
    /// This many requests are overdue, and their clients have not given up yet.
    Outcomes(usize),
}

/// The percentage of the run's last requests that must succeed to show a recovery.
const RECOVERED_PERCENT: usize = 90;

/// Returns whether the run has given `property` a chance to fail by `now`. A property that is not
/// in the catalogue always counts as tested.
pub fn is_tested(property: &str, truth: &GroundTruth, now: Instant) -> bool {
    let seen = truth.exposure();
    let totals = truth.history().totals();
    let has_ended_request = totals.answered + totals.unanswered > 0;
    match property {
        "one vote a term" | "election safety" => seen.has_vote,
        "leader append-only" | "log matching" => seen.has_append,
        "leader completeness" | "stale write" => seen.has_failover,
        "one certificate a number" => seen.has_certificate,
        "agreement" | "state machine safety" => seen.has_decision,
        "validity" => seen.has_decided_request,
        "accountability" => seen.has_dispute,
        "IC1" => seen.has_lieutenants_decision,
        "IC2" | "order delivery" => seen.has_loyal_order && seen.has_acknowledged_write,

        "AC1 agreement" | "AC2 no reversal" | "AC3 unanimity" | "AC4 no needless abort" => {
            seen.has_transaction_outcome
        }
        "AC5 termination" => seen.has_transaction_vote,
        "non-blocking" => seen.has_transaction_vote && seen.has_fault,

        "linearizable" | "regular" => seen.has_read,
        "integrity" => seen.has_value || seen.has_read,
        "durable" | "no lost write" | "no lost update" => seen.has_acknowledged_write,
        "resurrection" => seen.has_acknowledged_delete,
        "converges" | "eventual delivery" => seen.has_value && truth.nodes() > 1,

        "completeness" | "strong completeness" => {
            let is_overdue = |crash: Instant| now.since(crash) >= truth.progress_bound();
            seen.has_detected_crash || seen.first_crash.is_some_and(is_overdue)
        }
        "service completeness" => has_ended_request && seen.has_fault,

        "available" | "served" | "progress" => has_ended_request,
        "on time" | "whole" | "fresh" | "responsive" => seen.has_success,
        "metastable" => has_recovered(truth, now),
        _ => true,
    }
}

/// Returns whether a fault ended, and nearly all of the run's last requests then succeeded. The
/// last requests are those within the liveness bound of `now`.
fn has_recovered(truth: &GroundTruth, now: Instant) -> bool {
    let Some(first_repair) = truth.exposure().first_repair else { return false };
    let since = first_repair.max(now.saturating_sub(truth.progress_bound()));
    let deadline = truth.deadline();

    let (mut ended, mut succeeded) = (0, 0);
    for request in truth.history().recent() {
        // A request without a response has ended by its deadline.
        let ended_at = request.response.map_or(request.called_at + deadline, |(at, _)| at);
        if ended_at >= since {
            ended += 1;
            let is_success = |(_, outcome)| !truth.is_rejection(outcome);
            succeeded += usize::from(request.response.is_some_and(is_success));
        }
    }
    succeeded > 0 && succeeded * 100 >= ended * RECOVERED_PERCENT
}

/// Returns what the run lacks for the expectation that `property` holds at `now`. Returns `None` if
/// it lacks nothing, or if the property is not in the catalogue.
///
/// This asks for less than `is_tested`, because a system may stay safe by refusing to act.
pub fn missing_evidence(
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
    if is_about_durability(property) && !truth.exposure().has_write_request {
        return Some(MissingEvidence::Writes);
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

fn is_about_durability(property: &str) -> bool {
    [&durable::KIND, &no_lost_write::KIND, &no_lost_update::KIND]
        .iter()
        .any(|kind| kind.property == property)
}

/// Returns whether `property` limits the share of failed, partial or slow requests.
fn is_rate(property: &str) -> bool {
    [SERVED.property, WHOLE.property, SLOWDOWN_KIND.property].contains(&property)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_tested_before_anything_happens() {
        // A failure detector can be wrong, and a queue can grow, without any particular event.
        let always = ["accuracy", "eventual accuracy", "processed"];
        let truth = GroundTruth::new(3, &crate::oracles::Bounds::default());
        for kind in crate::oracles::ORACLES.iter().filter(|kind| kind.grade != Severity::Deviation)
        {
            let is_tested = is_tested(kind.property, &truth, Instant::ZERO);
            assert_eq!(is_tested, always.contains(&kind.property), "{}", kind.property);
        }
    }
}
