//! Judges a run that has violated no safety property by how well it serves its clients.

use faultlab_lab::assessment::{AssessedFault, Assessment, FailureKind, State, properties};
use faultlab_protocols::oracles::errors::atomic_commit::in_doubt;
use faultlab_protocols::oracles::errors::lagging_replica;
use faultlab_protocols::oracles::progress::convergence;
use faultlab_protocols::oracles::{Finding, Kind, Subject};
use faultlab_protocols::protocols::facts::Leadership;
use faultlab_sim::{Address, Span};

use super::verdict::Outcome;

/// A cluster that has served no write for this long, while requests fail, has stopped.
pub(super) const STOPPED_AFTER: Span = Span::millis(1_500);
/// If a larger share of the requests is slow, the service is degraded and not merely delayed.
const SLOW_PERCENT_MAX: u32 = 25;

/// Returns the worst outcome that applies.
pub(super) fn service_outcome<'a>(run: &Assessment<'_>) -> Outcome<'a> {
    let requests = &run.current.requests;
    let since_last_write = run.ago(requests.last_write_served.unwrap_or_default());
    // A protocol that decides only one value needs no further writes, so it is never stopped.
    if is_failing(run) && since_last_write > STOPPED_AFTER && !run.session.facts().decides_once {
        return stopped_outcome(run);
    }

    let has_failed = requests.counts.failed() + requests.counts.wrong_reads > 0;
    let is_degraded = is_failing(run)
        && (has_failed || run.state == State::NoLeader || has_too_many_slow_requests(run));
    if is_degraded || matches!(run.state, State::Unavailable(_)) {
        Outcome::Degraded
    } else if has_failed {
        Outcome::Recovered
    } else if has_diverged(run) {
        Outcome::Diverged
    } else if let Some(node) = lagging_node(run) {
        Outcome::Lagging(node)
    } else if has_recovered_from_stall(run) {
        Outcome::Resumed
    } else if run.failure().is_some() {
        Outcome::Delayed
    } else {
        Outcome::Tolerated
    }
}

/// Judges a cluster that no longer serves writes.
fn stopped_outcome<'a>(run: &Assessment<'_>) -> Outcome<'a> {
    if !run.session.facts().runs_transactions {
        return Outcome::Stopped;
    }
    if active_finding(run, in_doubt::IN_DOUBT_PROPERTY.kind).is_some() {
        return Outcome::Blocked;
    }
    // A running coordinator goes on locking keys for each new transaction.
    if is_coordinator_down(run) { Outcome::Unblocked } else { Outcome::Stopped }
}

/// Returns a replica that is behind the others, or else the node with the longest backlog.
fn lagging_node(run: &Assessment<'_>) -> Option<Address> {
    match active_finding(run, &lagging_replica::KIND).map(|finding| finding.subject) {
        Some(Subject::Node(node)) => Some(node),
        _ => run.cluster.backlogs.first().map(|(node, _)| *node),
    }
}

fn is_coordinator_down(run: &Assessment<'_>) -> bool {
    run.cluster.coordinator.is_some_and(|node| run.cluster.crashed.contains(&node))
}

fn has_diverged(run: &Assessment<'_>) -> bool {
    let mut silent = run.session.oracles().silent_stalls(run.now);
    active_finding(run, &convergence::KIND).is_some()
        || silent.any(|finding| properties::is(&finding, &[&convergence::KIND]))
}

/// Returns whether gossip or a failure detector has stalled, and then recovered while the fault is
/// still active. The requests of these protocols do not show a stall.
fn has_recovered_from_stall(run: &Assessment<'_>) -> bool {
    let is_past_stall = run
        .failure()
        .is_some_and(|failure| failure.is_over && matches!(failure.kind, FailureKind::Stall(_)));
    is_past_stall && run.session.facts().acts_over_seconds && run.active_fault().is_some()
}

/// Returns whether too many requests are slow to call the fault tolerated.
fn has_too_many_slow_requests(run: &Assessment<'_>) -> bool {
    let fault = run.active_fault();
    // Poor service is the very harm that a gray failure does.
    if fault.is_some_and(AssessedFault::is_gray) {
        return true;
    }
    // To outlast a Byzantine node, or a failed leader in a rotation, is meant to cost time.
    if fault.is_some_and(AssessedFault::is_byzantine)
        || run.cluster.leadership == Leadership::Rotating
    {
        return false;
    }
    let counts = run.current.requests.counts;
    100 * counts.slow > SLOW_PERCENT_MAX * counts.total()
}

/// Returns whether the run has a failure that is still going on.
pub(super) fn is_failing(run: &Assessment<'_>) -> bool {
    run.failure().is_some_and(|failure| !failure.is_over)
}

fn active_finding<'a>(run: &Assessment<'a>, kind: &Kind) -> Option<&'a Finding> {
    run.session.active_findings().into_iter().find(|finding| properties::is(finding, &[kind]))
}
