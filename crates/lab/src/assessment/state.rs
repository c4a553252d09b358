//! The overall state of a run: the one most important fact about it at this moment.
//!
//! [`State::of`] tries a list of rules, from the most serious to the least, and the first that
//! applies decides. Each rule is a function below.
//!
//! The rules read the run's *errors* (incorrect internal states), its *failures* (incorrect
//! service) and the *findings* behind them, which are the reports of the property checkers.

use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::oracles::display_names::HeadlineGroup;
use faultlab_protocols::oracles::errors::{gray_failure, lagging_replica};
use faultlab_protocols::oracles::failures::windowed_slos::SERVED;
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_protocols::protocols::facts::{Leadership, Sign};
use faultlab_sim::{Address, Instant, Span};

use super::failures::fails_now;
use super::{
    AssessedFault, Assessment, Error, ErrorKind, Failure, FailureKind, FaultEffect, Levels, Outage,
    properties,
};
use crate::FaultStatus;
use crate::scenario::slo::RequestGroup;

/// How long a cluster has to serve clients under a fault before the fault counts as tolerated.
pub const TOLERATED_AFTER: Span = Span::millis(500);
/// A burst ends at once, but its requests go on for this long, which is their usual deadline.
const BURST_PERIOD: Span = Span::secs(2);
/// After a repair, an outage goes on while this percentage of a traffic source's requests fail.
const OUTAGE_PERCENT_MIN: f64 = 10.0;

/// The state of a run. If several apply, the first in this order is chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State<'a> {
    /// A safety property was violated.
    Unsafe(&'a Finding),
    /// Every node is down.
    Down,
    NoQuorum,
    /// Extra load has built up a queue.
    Overloaded,
    /// The first leader has not been elected yet.
    Starting,
    NoLeader,
    /// A replaced leader has not stepped down.
    StaleLeader {
        old: Address,
        new: Address,
    },
    /// Two nodes lead in the same epoch.
    SplitBrain(Address, Address),
    /// An outage of a service graph or a notable error is going on.
    Ongoing(&'a Finding),
    /// A liveness violation is going on: the failure at this index in the current period.
    Stalled(usize),
    Unavailable(Symptom),
    Degraded(Symptom),
    /// The fault is repaired, and what remains of its harm dates from before that.
    Recovering(Symptom),
    SloMissed,
    /// No client suffers now, but a node has a long queue.
    Backlogged,
    /// A correct node holds signed evidence against a Byzantine node that is still active.
    Exposed,
    /// The newest fault is waiting for its trigger.
    Armed,
    /// A node has crashed, and no failure detector suspects it yet.
    Unnoticed,
    /// A failure detector suspects the crashed node.
    Detected,
    /// A fault is active, and it is too early to say whether it is tolerated.
    Injected,
    /// The newest gossip update is missing on some running nodes.
    Spreading,
    Converged,
    /// There was a failure or a false declaration of death, and it is over.
    Recovered,
    /// The leader was replaced, and no client suffered.
    Failover,
    /// The fault has had no effect.
    Latent,
    /// The fault has had an effect, and no client has suffered since its injection.
    Tolerated,
    /// Every fault is healed and no client has suffered, but a replica has not caught up.
    Lagging(&'a Finding),
    Healthy,
}

/// The sign by which requests are known to be failing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    /// Requests are overdue, and none has been served for this long.
    NothingServed(Span),
    /// Writes keep failing, and none has been served for this long.
    NoWriteServed(Span),
    Failed,
    Slow,
    Overdue,
    Backlog,
    /// The service levels of a service graph are worse than before the fault.
    ServiceLevels,
    /// The success rate of a service graph is still low over its window, but is high again now.
    ServedAgain,
}

impl<'a> State<'a> {
    pub(super) fn of(run: &Assessment<'a>) -> State<'a> {
        safety(run)
            .or_else(|| outage(run))
            .or_else(|| overload(run))
            .or_else(|| leadership(run))
            .or_else(|| ongoing(run, HeadlineGroup::Ongoing))
            .or_else(|| match &run.levels {
                Some(levels) => failing_services(run, levels),
                None => failing_requests(run),
            })
            .or_else(|| backlog(run))
            .or_else(|| detector_mistake(run))
            .or_else(|| detection(run))
            .or_else(|| new_fault(run))
            .unwrap_or_else(|| serving(run))
    }
}

/// Lists the findings of the violations and errors that are not over.
fn ongoing_findings<'a>(run: &Assessment<'a>) -> impl Iterator<Item = &'a Finding> {
    let failures = run.current.failures.iter().filter(|failure| !failure.is_over);
    let errors = run.current.errors.iter().filter(|error| !error.is_over);
    failures.filter_map(Failure::violation).chain(errors.filter_map(Error::finding))
}

fn safety<'a>(run: &Assessment<'a>) -> Option<State<'a>> {
    ongoing_findings(run)
        .filter(|finding| finding.is_safety() && !properties::is_rate(finding))
        .min_by_key(|finding| properties::rank(finding))
        .map(State::Unsafe)
}

fn outage<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    run.current.errors.iter().filter(|error| !error.is_over).find_map(|error| match error.kind {
        ErrorKind::Outage(Outage::Total) => Some(State::Down),
        ErrorKind::Outage(Outage::QuorumLost) => Some(State::NoQuorum),
        _ => None,
    })
}

/// Returns `Overloaded` if a node has a long queue during extra load, or just after a burst.
fn overload<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    let is_burst = run.faults.iter().any(|fault| {
        matches!(fault.fault.spec.inner(), FaultSpec::Burst { .. })
            && !fault.is_armed
            && run.ago(fault.onset) <= BURST_PERIOD
    });
    let is_loaded =
        is_burst || run.active_fault().is_some_and(|fault| fault.effect == FaultEffect::ExtraLoad);
    (is_loaded && !run.cluster.backlogs.is_empty()).then_some(State::Overloaded)
}

fn leadership<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    if !run.cluster.has_stable_leader(run.session) {
        return None;
    }
    // The nodes that consider themselves leader are sorted by epoch, the highest first.
    match run.cluster.leaders[..] {
        [] => without_leader(run),
        [_] => None,
        [(new, newest), .., (old, oldest)] if newest.epoch > oldest.epoch => {
            Some(State::StaleLeader { old, new })
        }
        [(one, _), .., (other, _)] => Some(State::SplitBrain(one, other)),
    }
}

fn without_leader<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    if !run.cluster.awaits_leader {
        return None;
    }
    Some(if is_awaiting_first_election(run) { State::Starting } else { State::NoLeader })
}

/// Returns whether there has been no leader yet, and nothing has gone wrong.
fn is_awaiting_first_election(run: &Assessment<'_>) -> bool {
    let has_had_leader = run.session.oracles().truth().last_led().is_some();
    !has_had_leader && run.faults.is_empty() && run.failure().is_none()
}

/// Returns the most serious ongoing error or failure whose headline is in `group`. A *headline* is
/// a finding's status text, such as `STALE READ`.
fn ongoing<'a>(run: &Assessment<'a>, group: HeadlineGroup) -> Option<State<'a>> {
    let findings = ongoing_findings(run)
        .filter(|finding| is_notable(run, finding))
        .filter_map(|finding| Some((rank_in(group, finding)?, state_of_finding(run, finding))));

    let failures = run.current.failures.iter().enumerate();
    let stalls = failures.filter_map(|(index, failure)| match &failure.kind {
        FailureKind::Stall(finding) if !failure.is_over => {
            Some((rank_in(group, finding)?, State::Stalled(index)))
        }
        _ => None,
    });

    let (_, state) = findings.chain(stalls).min_by_key(|(rank, _)| *rank)?;
    Some(state)
}

/// Returns whether a finding may decide the state of the run.
fn is_notable(run: &Assessment<'_>, finding: &Finding) -> bool {
    if properties::is(finding, &[&gray_failure::KIND]) {
        // Health checks can miss a fault of any class, which does not make it a gray failure.
        return run.active_fault().is_none_or(AssessedFault::is_gray);
    }
    !run.is_masked_divergence(finding)
}

/// Returns the rank of a finding's headline, if it is in `group`. Lower is more serious.
fn rank_in(group: HeadlineGroup, finding: &Finding) -> Option<u8> {
    let headline = properties::headline(finding)?;
    (headline.group == group).then_some(headline.rank)
}

fn state_of_finding<'a>(run: &Assessment<'_>, finding: &'a Finding) -> State<'a> {
    if properties::is(finding, &[&SERVED]) && is_served_again(run) {
        State::Recovering(Symptom::ServedAgain)
    } else {
        State::Ongoing(finding)
    }
}

/// Returns whether most requests to a service graph succeed again after an outage.
fn is_served_again(run: &Assessment<'_>) -> bool {
    // The outage is not over while one group of requests is degraded and another is unaffected.
    if let Some(levels) = &run.levels
        && levels.is_degraded()
        && levels.worst().group != RequestGroup::All
    {
        return false;
    }

    // The current request rates of each group of clients.
    let sources = || run.flow.iter().flat_map(|flow| flow.visits.values());

    // After a repair, a few failures are allowed.
    let do_most_succeed =
        sources().all(|source| source.served > 0.0 && source.bad_percent() < OUTAGE_PERCENT_MIN);
    if run.are_all_faults_healed() && do_most_succeed {
        return true;
    }

    // Otherwise every request must succeed, and the service levels must be back to normal.
    let is_degraded = run.levels.as_ref().is_some_and(Levels::is_degraded);
    let do_all_succeed =
        sources().all(|source| source.lost <= 0.0) && sources().any(|source| source.served > 0.0);
    do_all_succeed && !is_degraded
}

/// Judges a run by its requests, if it has no measured service levels as a service graph does.
fn failing_requests<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    let requests = &run.current.requests;
    let time_since = |at: Option<Instant>| run.ago(at.unwrap_or(Instant::ZERO));
    let since_served = time_since(requests.last_served);
    let since_repair = time_since(run.fault().and_then(AssessedFault::repaired));

    // Nothing has been served for longer than the SLO allows. A repair restarts that wait.
    let is_silent = requests.slo.is_some_and(|slo| since_served > slo && since_repair > slo);
    if requests.overdue > 0 && is_silent {
        return Some(State::Unavailable(Symptom::NothingServed(since_served)));
    }
    if requests.are_writes_failing {
        let since_write = time_since(requests.last_write_served);
        return Some(State::Unavailable(Symptom::NoWriteServed(since_write)));
    }
    if requests.is_failing {
        let symptom = if requests.counts.failed() > 0 { Symptom::Failed } else { Symptom::Slow };
        return Some(State::Degraded(symptom));
    }

    if requests.overdue == 0 {
        None
    } else if requests.is_draining {
        Some(State::Recovering(Symptom::Overdue))
    } else {
        Some(State::Degraded(Symptom::Overdue))
    }
}

/// Judges a run by its service levels.
fn failing_services<'a>(run: &Assessment<'_>, levels: &Levels) -> Option<State<'a>> {
    let failure = run.failure()?;
    if levels.is_degraded() {
        // If no group of requests stands out, the total of failed requests is the best summary.
        let is_uniform = levels.worst().group == RequestGroup::All;
        if is_uniform && matches!(failure.kind, FailureKind::Failed) {
            return Some(State::Degraded(Symptom::Failed));
        }
        if !failure.is_over {
            return Some(State::Degraded(Symptom::ServiceLevels));
        }
    }
    if fails_now(run, levels, &run.current.requests) {
        return Some(if run.are_all_faults_healed() {
            State::Recovering(Symptom::Failed)
        } else {
            State::Degraded(Symptom::Failed)
        });
    }
    matches!(failure.kind, FailureKind::MissedSlo(_)).then_some(State::SloMissed)
}

fn backlog<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    if run.cluster.backlogs.is_empty() || run.faults.is_empty() {
        return None;
    }
    if run.are_all_faults_healed() && run.failure().is_some() {
        return Some(State::Recovering(Symptom::Backlog));
    }
    Some(State::Backlogged)
}

/// Returns a failure detector's ongoing mistake, if the protocol has no leader.
fn detector_mistake<'a>(run: &Assessment<'a>) -> Option<State<'a>> {
    if run.cluster.leadership != Leadership::None {
        return None;
    }
    ongoing(run, HeadlineGroup::Detector)
}

/// Judges a failure detector by whether it has noticed a crash, whether or not clients are served.
fn detection<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    let fault = run.active_fault()?;
    if !run.cluster.is_failure_detector || fault.effect != FaultEffect::NodesDown {
        return None;
    }
    let crashed = run.cluster.crashed_among(&fault.targets);
    if crashed.is_empty() {
        return None;
    }
    let is_noticed = crashed.iter().any(|node| run.session.is_doubted(*node));
    Some(if is_noticed { State::Detected } else { State::Unnoticed })
}

/// Returns a state for an active fault that has not been shown to be harmless or harmful.
fn new_fault<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    let fault = run.active_fault()?;
    if fault.is_armed {
        return Some(State::Armed);
    }
    if fault.notices.iter().any(|notice| notice.sign == Some(Sign::HoldsEvidence)) {
        return Some(State::Exposed);
    }

    // A latent fault only has to last. One that has acted counts as tolerated only once a request
    // has been served well after it began.
    let last_served = run.current.requests.last_served;
    let has_lasted_long_enough = match fault.status {
        FaultStatus::Latent => run.ago(fault.fault.at) > TOLERATED_AFTER,
        _ => last_served.is_some_and(|at| at > fault.began() + TOLERATED_AFTER),
    };
    if has_lasted_long_enough || has_failed_over(run, fault) || run.failure().is_some() {
        return None;
    }
    Some(State::Injected)
}

/// Returns the state of a run in which nothing is failing now.
fn serving<'a>(run: &Assessment<'a>) -> State<'a> {
    let cluster = &run.cluster;
    // Only a gossip protocol has a newest update. Once there is one, its spread is the state.
    if cluster.newest_update.is_some_and(|version| version > 0) {
        let is_spreading = cluster.informed < cluster.running;
        return if is_spreading { State::Spreading } else { State::Converged };
    }

    // An invariant can be violated without a failure, as when a live node is declared dead.
    let has_violated_invariant =
        run.error_findings().any(|finding| finding.grade == Severity::Breach);
    if run.failure().is_some() || has_violated_invariant {
        return State::Recovered;
    }

    match run.active_fault() {
        Some(fault) if fault.status == FaultStatus::Latent => State::Latent,
        Some(fault) if has_failed_over(run, fault) => State::Failover,
        Some(_) => State::Tolerated,
        None => lagging_replica(run).map_or(State::Healthy, State::Lagging),
    }
}

fn lagging_replica<'a>(run: &Assessment<'a>) -> Option<&'a Finding> {
    let errors = run.current.errors.iter().filter(|error| !error.is_over);
    errors
        .filter_map(Error::finding)
        .find(|finding| properties::is(finding, &[&lagging_replica::KIND]))
}

fn has_failed_over(run: &Assessment<'_>, fault: &AssessedFault) -> bool {
    fault.failover.is_some() && fault.has_hit_leader && run.cluster.has_stable_leader(run.session)
}
