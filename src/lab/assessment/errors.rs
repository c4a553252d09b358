//! Errors: the incorrect internal states that faults cause, and that may lead to failures.
//!
//! [`list`] collects the errors of a period from the oracles' findings, from the state of the
//! cluster and from the fault's immediate effect, and puts the most informative first.
//!
//! A *finding* is the report of an oracle (a property checker), and an *episode* is a finding with
//! the time at which it ended. A *breach* is a finding that one of the protocol's safety invariants
//! is violated. A fault is *latent* until it changes the run. `run.flow` is set only if the
//! scenario is a service graph.

use std::cmp::Reverse;

use super::findings::Episode;
use super::properties::{self, is_serious};
use super::{AssessedFault, Assessment, Evidence, Failure, FaultEffect, Leadership, Scope, Sign};
use crate::faults::{Effect, FaultSpec};
use crate::lab::FaultStatus;
use crate::oracles::errors::{false_suspicion, lagging_replica, membership_accuracy};
use crate::oracles::{Finding, Kind, Severity, Subject, display_names};
use crate::protocols::mesh::ServiceGraph;
use crate::sim::{Address, CrashDurability, Instant};

#[derive(Clone, Debug)]
pub(crate) struct Error<'a> {
    pub kind: ErrorKind<'a>,
    /// Whether the state is correct again. A violated invariant stays violated.
    pub is_over: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum ErrorKind<'a> {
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

/// What it means for the protocol that certain nodes are down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Outage {
    /// Every node is down.
    Total,
    /// Fewer voters are running than a write needs.
    QuorumLost,
    /// Every instance of the named service is down.
    Service(String),
    /// The fixed coordinator or commander is down.
    Coordinator(Address),
    /// A write needs every node, and these are down.
    Required(Vec<Address>),
    /// Enough nodes are left, but rounds time out when it is a crashed node's turn to lead.
    FailedRounds,
    /// Enough replicas or instances are left.
    ReducedRedundancy,
    /// These nodes are down. They are neither voters nor replicas of a service.
    Nodes(Vec<Address>),
}

impl<'a> Error<'a> {
    pub(super) const fn ongoing(kind: ErrorKind<'a>) -> Error<'a> {
        Error { kind, is_over: false }
    }

    pub(crate) const fn finding(&self) -> Option<&'a Finding> {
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
    let outage = present_outage(run);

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
    errors.sort_by_key(|error| Reverse(weight(error, fault, has_violation)));

    // Every failure comes from an error, even if the run does not show which.
    if errors.is_empty() && !failures.is_empty() {
        let is_over = failures.iter().all(|failure| failure.is_over);
        errors.push(Error { kind: ErrorKind::Unidentified, is_over });
    }
    errors
}

/// Returns the fault whose immediate effect is listed. That is the period's fault, unless it is
/// latent or healed while another fault is still acting.
fn acting_fault<'f>(run: &'f Assessment<'_>, scope: Scope<'f>) -> Option<&'f AssessedFault> {
    let period_fault = scope.fault.filter(|fault| fault.activated.is_some());
    if period_fault.is_some_and(|fault| fault.healed.is_none()) {
        return period_fault;
    }
    let still_acting =
        run.faults.iter().rfind(|fault| fault.activated.is_some() && fault.healed.is_none());
    still_acting.or(period_fault)
}

/// Returns how well an error explains what clients see, or may be about to see. Higher is better,
/// and only the order of the numbers matters.
fn weight(error: &Error<'_>, fault: Option<&AssessedFault>, has_violation: bool) -> u8 {
    let is_ongoing = !error.is_over;
    let is_fault_harming = fault.is_some_and(AssessedFault::is_still_harming);
    let is_load = fault.is_some_and(|fault| fault.effect == FaultEffect::ExtraLoad);
    match &error.kind {
        // A wiped disk ranks first, because the later errors follow from it and vary with timing.
        ErrorKind::LostState(..) if has_violation => 12,
        ErrorKind::Found { finding, .. } if finding.grade == Severity::Breach && is_ongoing => 11,
        ErrorKind::Outage(Outage::Total | Outage::QuorumLost) if is_ongoing => 10,
        // Under extra load, the queue is the fault's own effect.
        ErrorKind::Backlog { .. } if is_load => 9,
        ErrorKind::Found { finding, .. } if is_serious(finding) && is_ongoing => 8,
        ErrorKind::Outage(Outage::Coordinator(_) | Outage::Required(_)) if is_ongoing => 7,
        // This error is over. It outranks the fault's effect only if the fault does no more harm.
        ErrorKind::Found { finding, .. } if is_serious(finding) && !is_fault_harming => 6,
        ErrorKind::Backlog { .. } => 5,
        ErrorKind::LostState(..) => 4,
        ErrorKind::Found { .. } if is_ongoing => 3,
        ErrorKind::Found { finding, .. } if is_serious(finding) => 1,
        ErrorKind::Found { .. } => 0,
        // What remains is mostly the fault's immediate effect.
        _ if is_ongoing => 4,
        _ => 2,
    }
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
    // Any earlier breach may be the cause of a violation that clients see.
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

        // Keep the more relevant of two episodes of one property. Skip an episode that only
        // restates that a node is crashed, paused or partitioned.
        let previous = best.iter().position(|other| other.finding.property == finding.property);
        let is_better = previous
            .is_none_or(|index| relevance(episode, targets) > relevance(best[index], targets));
        if is_better && !episode.is_plain_outage(run.session) {
            if let Some(index) = previous {
                best.swap_remove(index);
            }
            best.push(episode);
        }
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
    run.session.panel().active_findings().any(|finding| properties::is(finding, &[property]))
}

/// Returns the outage that stops all writes now, whichever faults led to it.
fn present_outage(run: &Assessment<'_>) -> Option<Outage> {
    let cluster = &run.cluster;
    if cluster.running == 0 && !cluster.crashed.is_empty() && run.flow.is_none() {
        return Some(Outage::Total);
    }
    let voting = cluster.voting.as_ref()?;
    // If a write needs every voter, `outage` reports a crash as `Outage::Required` instead.
    (voting.is_lost() && voting.spare() > 0).then_some(Outage::QuorumLost)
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
        return Some(Error { kind: ErrorKind::Outage(outage(run, fault, nodes)), is_over });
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

/// Classifies the loss of `nodes` through `fault`.
fn outage(run: &Assessment<'_>, fault: &AssessedFault, nodes: Vec<Address>) -> Outage {
    if let Some(flow) = &run.flow {
        return service_outage(&flow.layout, &nodes);
    }
    let cluster = &run.cluster;
    if let Some(coordinator) = cluster.coordinator
        && nodes.contains(&coordinator)
    {
        return Outage::Coordinator(coordinator);
    }

    let Some(voting) = &cluster.voting else { return Outage::Nodes(nodes) };
    let lost_voters = nodes.iter().filter(|node| voting.voters.contains(node)).count();
    if lost_voters == 0 {
        return Outage::Nodes(nodes);
    }
    if voting.spare() == 0 {
        return Outage::Required(nodes);
    }
    if lost_voters > voting.spare() {
        // A rollout or a crash loop takes its targets down at different times, so their number does
        // not show that a quorum was lost.
        return if crashes_all_at_once(fault) { Outage::QuorumLost } else { Outage::Nodes(nodes) };
    }
    if cluster.leadership == Leadership::Rotating && has_timed_out_round(fault) {
        return Outage::FailedRounds;
    }
    Outage::ReducedRedundancy
}

/// Classifies the loss of the instances `nodes` in a service graph.
fn service_outage(graph: &ServiceGraph, nodes: &[Address]) -> Outage {
    let lost = graph.parts.iter().find(|service| {
        // An outside service is a source of client traffic, which cannot have an outage.
        !service.is_outside() && service.copies().all(|instance| nodes.contains(&instance))
    });
    match lost {
        Some(service) => Outage::Service(service.name.clone()),
        None => Outage::ReducedRedundancy,
    }
}

fn crashes_all_at_once(fault: &AssessedFault) -> bool {
    matches!(
        fault.fault.spec.inner(),
        FaultSpec::CrashStop { .. }
            | FaultSpec::CrashRecovery { .. }
            | FaultSpec::Correlated { effect: Effect::PowerLoss, .. }
    )
}

fn has_timed_out_round(fault: &AssessedFault) -> bool {
    let mut signs = fault.notices.iter().map(|notice| notice.sign);
    signs.any(|sign| matches!(sign, Some(Sign::RoundTimedOut | Sign::ViewTimedOut)))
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
    if !is_wiped || !run.session.facts().uses_disk {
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
