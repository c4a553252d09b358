//! Errors: the incorrect internal states that faults cause, and that may lead to failures.
//!
//! [`list`] collects the errors of a period from the oracles' findings, from the state of the
//! cluster and from the fault's immediate effect, and puts the most informative first.
//!
//! A *finding* is the report of an oracle (a property checker), and an *episode* is a finding with
//! the time at which it ended. `error_priority` has the order of the list.

use std::cmp::Reverse;

use faultlab_protocols::faults::FaultSpec;
use faultlab_protocols::oracles::errors::{false_suspicion, lagging_replica, membership_accuracy};
use faultlab_protocols::oracles::{Finding, Kind, Severity, Subject, display_names};
use faultlab_sim::{Address, CrashDurability, Instant};

use super::error_priority::Priority;
use super::findings::Episode;
use super::{
    AssessedFault, Assessment, Evidence, Failure, FaultEffect, Outage, Scope, outages, properties,
};
use crate::FaultStatus;

#[derive(Clone, Debug)]
pub struct Error<'a> {
    pub kind: ErrorKind<'a>,
    /// Whether the state is correct again. A violated invariant stays violated.
    pub is_over: bool,
}

#[derive(Clone, Debug)]
pub enum ErrorKind<'a> {
    /// An oracle found it. This is the most relevant finding of its property.
    Found { finding: &'a Finding, ended: Option<Instant> },
    /// Nodes are down, as the records of their crashes show.
    Outage(Outage),
    /// A node has a long queue now.
    Backlog { node: Address, queued: usize },
    /// These nodes restarted with empty disks.
    LostState(Vec<Address>, Evidence),
    /// The immediate effect of the fault on these nodes, such as lost messages.
    Direct(FaultEffect, Vec<Address>, Evidence),
    /// These nodes equivocate, which is simulated by running two copies of each. The copies are not
    /// known to have contradicted each other yet.
    TwoCopies(Vec<Address>, Evidence),
    /// There is a failure, but the run shows no error that has led to it.
    Unidentified,
}

impl<'a> Error<'a> {
    pub(super) const fn ongoing(kind: ErrorKind<'a>) -> Error<'a> {
        Error { kind, is_over: false }
    }

    pub const fn finding(&self) -> Option<&'a Finding> {
        match self.kind {
            ErrorKind::Found { finding, .. } => Some(finding),
            _ => None,
        }
    }
}

/// Lists the errors of a period, most important first.
pub(super) fn list<'a>(
    run: &Assessment<'a>,
    scope: Scope<'_>,
    failures: &[Failure<'a>],
) -> Vec<Error<'a>> {
    let violation =
        failures.iter().filter_map(Failure::violation).find(|finding| finding.is_safety());
    let has_violation = violation.is_some();
    let fault = acting_fault(run, scope);
    let outage = outages::present(run);

    let mut errors = found_by_oracles(run, scope, has_violation);
    if let Some(&(node, queued)) = run.cluster.backlogs.first() {
        errors.push(Error::ongoing(ErrorKind::Backlog { node, queued }));
    }
    if let Some(effect) = fault.and_then(|fault| direct(run, fault)) {
        // List one outage only. The present one takes all faults into account, so it wins.
        let is_second_outage = outage.is_some() && matches!(effect.kind, ErrorKind::Outage(_));
        if !is_second_outage {
            errors.push(effect);
        }
    }
    if let Some(outage) = outage {
        errors.push(Error::ongoing(ErrorKind::Outage(outage)));
    }
    errors.extend(lost_state(run, fault, violation));
    errors.sort_by_key(|error| Reverse(Priority::of(error, fault, has_violation)));

    // Every failure comes from an error, even if the run does not show which.
    if errors.is_empty() && !failures.is_empty() {
        let is_over = failures.iter().all(|failure| failure.is_over);
        errors.push(Error { kind: ErrorKind::Unidentified, is_over });
    }
    errors
}

/// Returns the fault whose immediate effect is listed. That is normally the fault that starts the
/// period. If that one is healed or has had no effect yet, it is the newest fault that is still
/// acting.
fn acting_fault<'f>(run: &'f Assessment<'_>, scope: Scope<'f>) -> Option<&'f AssessedFault> {
    let period_fault = scope.fault.filter(|fault| fault.activated.is_some());
    if period_fault.is_some_and(|fault| fault.healed.is_none()) {
        return period_fault;
    }
    let still_acting =
        run.faults.iter().rfind(|fault| fault.activated.is_some() && fault.healed.is_none());
    still_acting.or(period_fault)
}

/// Lists the errors that oracles found, one for each display name, most important first.
fn found_by_oracles<'a>(
    run: &Assessment<'a>,
    scope: Scope<'_>,
    has_violation: bool,
) -> Vec<Error<'a>> {
    let mut episodes = best_episodes(run, scope, has_violation);
    episodes.sort_by_key(|Episode { finding, .. }| {
        (Reverse(properties::importance(finding)), properties::rank(finding), finding.at)
    });
    episodes.dedup_by_key(|episode| display_names::error_name(episode.finding.property));

    let errors = episodes.into_iter().map(|Episode { finding, ended }| Error {
        kind: ErrorKind::Found { finding, ended },
        is_over: ended.is_some() || is_readmitted(run, finding),
    });
    errors.collect()
}

/// Returns the most relevant episode of each property that has an error in the period.
fn best_episodes<'a>(
    run: &Assessment<'a>,
    scope: Scope<'_>,
    has_violation: bool,
) -> Vec<Episode<'a>> {
    // A breach is a violation of one of the protocol's safety invariants. If clients have seen a
    // violation too, any earlier breach may be its cause, so list breaches from the whole run.
    let breaches_since = if has_violation { Instant::ZERO } else { run.violations_since(scope) };
    let targets = scope.fault.map_or(&[][..], |fault| &fault.targets);

    let mut best: Vec<Episode<'a>> = Vec::new();
    for episode in run.findings.since(scope.since) {
        let finding = episode.finding;
        let is_error = match finding.grade {
            Severity::Breach => finding.at >= breaches_since || properties::is_permanent(finding),
            _ => run.is_error(finding),
        };
        if !is_error {
            continue;
        }

        // Keep only the more relevant of two episodes of one property.
        let previous = best.iter().position(|other| other.finding.property == finding.property);
        let is_better = previous
            .is_none_or(|index| relevance(episode, targets) > relevance(best[index], targets));
        if !is_better {
            continue;
        }
        // Skip an episode that only restates that a node is crashed, paused or partitioned.
        if episode.is_plain_outage(run.session) {
            continue;
        }
        if let Some(index) = previous {
            best.swap_remove(index);
        }
        best.push(episode);
    }
    best
}

/// Returns a sort key for the episodes of one property, given the fault's `targets`. Higher is
/// more relevant.
fn relevance(episode: Episode<'_>, targets: &[Address]) -> impl Ord + use<> {
    let is_about_target = match episode.finding.subject {
        Subject::Node(node) | Subject::Pair(_, node) => targets.contains(&node),
        _ => false,
    };
    // Of errors that have ended, the latest is the most relevant. Of ongoing ones, the oldest is.
    (episode.ended.is_none(), is_about_target, episode.ended, Reverse(episode.finding.at))
}

/// Returns whether `finding` declares a live node dead, and every fault and false suspicion has
/// ended since.
pub(super) fn is_readmitted(run: &Assessment<'_>, finding: &Finding) -> bool {
    properties::is(finding, &[&membership_accuracy::KIND])
        && run.active_fault().is_none()
        && !is_violated_now(run, &false_suspicion::KIND)
}

fn is_violated_now(run: &Assessment<'_>, property: &Kind) -> bool {
    run.session.oracles().active_findings().any(|finding| properties::is(finding, &[property]))
}

/// Returns the immediate effect of a fault, if the run shows it.
pub(super) fn direct<'a>(run: &Assessment<'_>, fault: &AssessedFault) -> Option<Error<'a>> {
    let evidence = Evidence::of_activation(fault)?;
    // `exhausted` is set once a memory leak has crashed its node.
    let crashes_nodes = fault.effect == FaultEffect::NodesDown || fault.exhausted.is_some();
    if crashes_nodes {
        let crashed = run.cluster.crashed_among(&fault.targets);
        let is_over = crashed.is_empty();
        let nodes = if is_over { fault.targets.clone() } else { crashed };
        return Some(Error {
            kind: ErrorKind::Outage(outages::classify(run, fault, nodes)),
            is_over,
        });
    }

    // For an equivocation, the evidence is the node's first contradiction, once there is one.
    let nodes = fault.origins(run.session);
    let kind = match (fault.effect, run.session.first_conflict(fault.fault.id)) {
        (FaultEffect::ConflictingMessages, None) => ErrorKind::TwoCopies(nodes, evidence),
        (effect, Some(conflict)) => ErrorKind::Direct(effect, nodes, Evidence::of(conflict)),
        (effect, None) => ErrorKind::Direct(effect, nodes, evidence),
    };
    Some(Error { kind, is_over: fault.status == FaultStatus::Healed })
}

/// Returns the loss of a whole disk, if it preceded `violation` or is the effect of `fault`.
fn lost_state<'a>(
    run: &Assessment<'_>,
    fault: Option<&AssessedFault>,
    violation: Option<&Finding>,
) -> Option<Error<'a>> {
    let fault = violation.and_then(|violation| run.corrupting_fault(violation)).or(fault)?;
    let is_wiped = match *fault.fault.spec.inner() {
        FaultSpec::ForgetfulDisk { disk, .. } => disk == CrashDurability::Wiped,
        FaultSpec::CrashRecovery { disk, .. } => disk == CrashDurability::Wiped,
        _ => false,
    };
    if !is_wiped {
        return None;
    }

    let kind = ErrorKind::LostState(fault.targets.clone(), Evidence::of_activation(fault)?);
    Some(Error { kind, is_over: violation.is_none() && has_caught_up(run, fault) })
}

/// Returns whether a fault's targets have restarted and caught up. Only some protocols have an
/// oracle that shows this, so it must have reported a lagging replica since the fault began.
fn has_caught_up(run: &Assessment<'_>, fault: &AssessedFault) -> bool {
    let mut episodes = run.findings.since(fault.began());
    !is_violated_now(run, &lagging_replica::KIND)
        && fault.targets.iter().all(|node| !run.cluster.crashed.contains(node))
        && episodes.any(|episode| properties::is(episode.finding, &[&lagging_replica::KIND]))
}
