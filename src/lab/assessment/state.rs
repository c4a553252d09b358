//! The overall state of a run: the one most important fact about it at this moment.

use super::failures::fails_now;
use super::{
    Assessment, Error, ErrorKind, Failure, FailureKind, FaultEffect, Leadership, Levels, Outage,
    Sign, properties,
};
use crate::faults::FaultSpec;
use crate::lab::FaultStatus;
use crate::lab::service_levels::RequestGroup;
use crate::oracles::display_names::HeadlineGroup;
use crate::oracles::errors::{gray_failure, lagging_replica};
use crate::oracles::failures::windowed_slos::SERVED;
use crate::oracles::{Finding, Severity};
use crate::sim::{Address, Instant, Span};

/// How long a cluster has to serve clients under a fault before the fault counts as tolerated.
pub(crate) const TOLERATED_AFTER: Span = Span::millis(500);
/// A burst ends at once, but its requests go on for this long, which is their usual deadline.
const BURST_PERIOD: Span = Span::secs(2);

/// The state of a run. If several apply, the first in this order is chosen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum State<'a> {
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
    /// A liveness violation is going on: the failure at this place in the current period.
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
pub(crate) enum Symptom {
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
        let has_leader = run.cluster.leadership != Leadership::None;
        safety(run)
            .or_else(|| outage(run))
            .or_else(|| overload(run))
            .or_else(|| leadership(run))
            .or_else(|| ongoing(run, HeadlineGroup::Ongoing))
            .or_else(|| match &run.levels {
                Some(levels) => failing_services(run, levels),
                None => failing(run),
            })
            .or_else(|| backlog(run))
            .or_else(|| ongoing(run, HeadlineGroup::Detector).filter(|_| !has_leader))
            .or_else(|| detection(run))
            .or_else(|| new_fault(run))
            .unwrap_or_else(|| serving(run))
    }
}

/// Lists the findings of the violations and errors that are not over.
fn standing<'a>(run: &Assessment<'a>) -> impl Iterator<Item = &'a Finding> {
    let failures = run.current.failures.iter().filter(|failure| !failure.is_over);
    let errors = run.current.errors.iter().filter(|error| !error.is_over);
    failures.filter_map(Failure::violation).chain(errors.filter_map(Error::finding))
}

fn safety<'a>(run: &Assessment<'a>) -> Option<State<'a>> {
    let violations = standing(run).filter(|it| it.is_safety() && !properties::is_rate(it));
    violations.min_by_key(|finding| properties::rank(finding)).map(State::Unsafe)
}

fn outage<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    run.current.errors.iter().filter(|error| !error.is_over).find_map(|error| match error.kind {
        ErrorKind::Outage(Outage::Total) => Some(State::Down),
        ErrorKind::Outage(Outage::QuorumLost) => Some(State::NoQuorum),
        _ => None,
    })
}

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
    match run.cluster.leaders[..] {
        [] if !run.cluster.awaits_leader => None,
        [] if run.session.panel().truth().last_led().is_none()
            && run.faults.is_empty()
            && run.failure().is_none() =>
        {
            Some(State::Starting)
        }
        [] => Some(State::NoLeader),
        [(new, newest), .., (old, oldest)] if newest.epoch > oldest.epoch => {
            Some(State::StaleLeader { old, new })
        }
        [(one, _), .., (other, _)] => Some(State::SplitBrain(one, other)),
        [_] => None,
    }
}

/// Returns the most serious ongoing error or failure whose headline is in `group`.
fn ongoing<'a>(run: &Assessment<'a>, group: HeadlineGroup) -> Option<State<'a>> {
    // Health checks can miss a fault of any class, which does not make it a gray failure.
    let is_gray = run.active_fault().is_none_or(super::AssessedFault::is_gray);
    let findings =
        standing(run).filter(|it| is_gray || !properties::is(it, &[&gray_failure::KIND]));
    let states = findings.filter(|it| !run.is_masked_divergence(it)).map(|finding| {
        let is_over = properties::is(finding, &[&SERVED]) && is_served_again(run);
        (
            finding,
            if is_over { State::Recovering(Symptom::ServedAgain) } else { State::Ongoing(finding) },
        )
    });
    let stalls = run.current.failures.iter().enumerate().filter_map(|(place, it)| match &it.kind {
        FailureKind::Stall(finding) if !it.is_over => Some((&**finding, State::Stalled(place))),
        _ => None,
    });
    let headlined = states.map(|(it, state)| (properties::headline(it), state));
    let headlined = headlined.chain(stalls.map(|(it, state)| (properties::headline(it), state)));
    let ranked =
        headlined.filter_map(|(it, state)| Some((it.filter(|it| it.group == group)?.rank, state)));
    ranked.min_by_key(|(rank, _)| *rank).map(|(_, state)| state)
}

/// Returns whether most requests to a service graph succeed again after an outage.
fn is_served_again(run: &Assessment<'_>) -> bool {
    let degraded = run.levels.as_ref().filter(|levels| levels.is_degraded());
    if degraded.is_some_and(|levels| levels.worst().group != RequestGroup::All) {
        return false;
    }
    let sources = || run.flow.iter().flat_map(|flow| flow.visits.values());
    let is_healed = !run.faults.is_empty() && run.active_fault().is_none();
    is_healed && sources().all(|it| it.served > 0.0 && it.bad_percent() < 10.0)
        || degraded.is_none()
            && sources().all(|it| it.lost <= 0.0)
            && sources().any(|it| it.served > 0.0)
}

fn failing<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    let requests = &run.current.requests;
    let repaired = run.fault().and_then(super::AssessedFault::repaired);
    let is_late = |span: Span| requests.slo.is_some_and(|slo| span > slo);
    let since = |at: Option<Instant>| run.ago(at.unwrap_or(Instant::ZERO));
    let is_silent = is_late(since(requests.last_served)) && is_late(since(repaired));
    Some(match () {
        () if requests.overdue > 0 && is_silent => {
            State::Unavailable(Symptom::NothingServed(since(requests.last_served)))
        }
        () if requests.are_writes_failing => {
            State::Unavailable(Symptom::NoWriteServed(since(requests.last_write_served)))
        }
        () if requests.is_failing && requests.counts.failed() > 0 => {
            State::Degraded(Symptom::Failed)
        }
        () if requests.is_failing => State::Degraded(Symptom::Slow),
        () if requests.overdue == 0 => return None,
        () if requests.is_draining => State::Recovering(Symptom::Overdue),
        () => State::Degraded(Symptom::Overdue),
    })
}

fn failing_services<'a>(run: &Assessment<'_>, levels: &Levels) -> Option<State<'a>> {
    let failure = run.failure()?;
    let is_healed = !run.faults.is_empty() && run.active_fault().is_none();
    // If no group of requests stands out, the total says most.
    let is_uniform = levels.worst().group == RequestGroup::All;
    Some(match failure.kind {
        FailureKind::Failed if levels.is_degraded() && is_uniform => {
            State::Degraded(Symptom::Failed)
        }
        _ if levels.is_degraded() && !failure.is_over => State::Degraded(Symptom::ServiceLevels),
        _ if fails_now(run, levels, &run.current.requests) && is_healed => {
            State::Recovering(Symptom::Failed)
        }
        _ if fails_now(run, levels, &run.current.requests) => State::Degraded(Symptom::Failed),
        FailureKind::MissedSlo(_) => State::SloMissed,
        _ => return None,
    })
}

fn backlog<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    run.cluster.backlogs.first()?;
    match (run.active_fault(), run.failure()) {
        _ if run.faults.is_empty() => None,
        (None, Some(_)) => Some(State::Recovering(Symptom::Backlog)),
        _ => Some(State::Backlogged),
    }
}

/// A failure detector's job is to notice a crash, whether or not clients are served.
fn detection<'a>(run: &Assessment<'_>) -> Option<State<'a>> {
    let fault = run
        .active_fault()
        .filter(|it| run.cluster.only_detects && it.effect == FaultEffect::NodesDown)?;
    let mut crashed = fault.targets.clone();
    crashed.retain(|node| run.cluster.crashed.contains(node));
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
    let requests = &run.current.requests;
    let is_served = requests.last_served.is_some_and(|at| at > fault.began() + TOLERATED_AFTER);
    let is_proven = match fault.stage {
        FaultStatus::Dormant => run.ago(fault.fault.at) > TOLERATED_AFTER,
        _ => is_served,
    };
    let has_failed_over = has_failed_over(run, fault);
    (!is_proven && !has_failed_over && run.failure().is_none()).then_some(State::Injected)
}

fn serving<'a>(run: &Assessment<'a>) -> State<'a> {
    let cluster = &run.cluster;
    let is_false_death = |finding: &Finding| finding.grade == Severity::Breach;
    let errors = || run.current.errors.iter();
    let is_lagging = |it: &&Finding| properties::is(it, &[&lagging_replica::KIND]);
    let lagging = errors().filter(|it| !it.is_over).filter_map(Error::finding).find(is_lagging);
    if cluster.newest_update.is_some_and(|version| version > 0) {
        return if cluster.informed < cluster.running {
            State::Spreading
        } else {
            State::Converged
        };
    }
    if run.failure().is_some() || errors().filter_map(Error::finding).any(is_false_death) {
        return State::Recovered;
    }
    match run.active_fault() {
        Some(fault) if fault.stage == FaultStatus::Dormant => State::Latent,
        Some(fault) if has_failed_over(run, fault) => State::Failover,
        Some(_) => State::Tolerated,
        None => lagging.map_or(State::Healthy, State::Lagging),
    }
}

fn has_failed_over(run: &Assessment<'_>, fault: &super::AssessedFault) -> bool {
    fault.failover.is_some() && fault.has_hit_leader && run.cluster.has_stable_leader(run.session)
}
