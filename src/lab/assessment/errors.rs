//! Errors: the incorrect internal states that faults cause, and that may lead to failures.

use std::cmp::Reverse;

use super::findings::Episode;
use super::properties::{self, SERIOUS};
use super::{AssessedFault, Assessment, Evidence, Failure, FaultEffect, Leadership, Scope, Sign};
use crate::faults::{Effect, FaultSpec};
use crate::lab::FaultStatus;
use crate::oracles::errors::{false_suspicion, lagging_replica, membership_accuracy};
use crate::oracles::{Finding, Severity, Subject, display_names};
use crate::sim::collections::Sort;
use crate::sim::{Address, CrashDurability, Instant};

#[derive(Clone, Debug)]
pub(crate) struct Error<'a> {
    pub kind: ErrorKind<'a>,
    /// Whether the state is correct again. A violated invariant stays violated.
    pub is_over: bool,
}

#[derive(Clone, Debug)]
pub(crate) enum ErrorKind<'a> {
    /// An oracle found it. This is the most telling finding of its property.
    Found { finding: &'a Finding, ended: Option<Instant> },
    /// Nodes are down, as the records of their crashes show.
    Outage(Outage),
    /// A node has a long queue now.
    Backlog { node: Address, queued: usize },
    /// These nodes restarted with empty disks.
    LostState(Vec<Address>, Evidence),
    /// The immediate effect of the fault on these nodes, such as lost messages.
    Direct(FaultEffect, Vec<Address>, Evidence),
    /// These nodes equivocate, but their two copies are not known to have contradicted each other.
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
    pub(crate) const fn finding(&self) -> Option<&'a Finding> {
        match self.kind {
            ErrorKind::Found { finding, .. } => Some(finding),
            _ => None,
        }
    }
}

pub(super) fn list<'a>(
    run: &Assessment<'a>,
    scope: Scope<'_>,
    failures: &[Failure<'a>],
) -> Vec<Error<'a>> {
    let violation = failures.iter().filter_map(Failure::violation).find(|it| it.is_safety());
    // What an earlier fault goes on doing does not end with a later fault that is latent or healed.
    let acts = |fault: &&AssessedFault| fault.activated.is_some();
    let mut faults = run.faults.iter().filter(acts);
    let fault = match scope.fault.filter(acts) {
        Some(own) if own.healed.is_none() => Some(own),
        own => faults.rfind(|fault| fault.healed.is_none()).or(own),
    };
    let longest_queue = run.cluster.backlogs.first();
    let backlog = longest_queue.map(|&(node, queued)| ErrorKind::Backlog { node, queued });
    let mut errors = found(run, scope, violation.is_some());
    errors.extend(backlog.map(|kind| Error { kind, is_over: false }));
    let outage = present_outage(run);
    let direct = fault.and_then(|fault| direct(run, fault));
    let is_outage = |error: &Error<'_>| matches!(error.kind, ErrorKind::Outage(_));
    errors.extend(direct.filter(|it| outage.is_none() || !is_outage(it)));
    errors.extend(outage.map(|outage| Error { kind: ErrorKind::Outage(outage), is_over: false }));
    errors.extend(lost_state(run, fault, violation));
    errors.order_by_key(|error| Reverse(weight(error, fault, violation.is_some())));
    if errors.is_empty() && !failures.is_empty() {
        let is_over = failures.iter().all(|failure| failure.is_over);
        errors.push(Error { kind: ErrorKind::Unidentified, is_over });
    }
    errors
}

/// Returns how well an error explains what clients see, or may be about to see. Higher is better.
fn weight(error: &Error<'_>, fault: Option<&AssessedFault>, has_violation: bool) -> u8 {
    let keeps_acting =
        fault.is_some_and(|it| it.stage != FaultStatus::Healed && it.effect.keeps_harming());
    let is_load = fault.is_some_and(|fault| fault.effect == FaultEffect::ExtraLoad);
    match &error.kind {
        // Later errors only follow from the data loss, and vary with timing.
        ErrorKind::LostState(..) if has_violation => 12,
        ErrorKind::Found { finding, .. } if finding.grade == Severity::Breach && !error.is_over => {
            11
        }
        ErrorKind::Outage(Outage::Total | Outage::QuorumLost) if !error.is_over => 10,
        ErrorKind::Backlog { .. } if is_load => 9,
        ErrorKind::Found { finding, .. } if properties::importance(finding) >= SERIOUS => {
            match (error.is_over, keeps_acting) {
                (false, _) => 8,
                (true, false) => 6,
                (true, true) => 1,
            }
        }
        ErrorKind::Outage(Outage::Coordinator(_) | Outage::Required(_)) if !error.is_over => 7,
        ErrorKind::Backlog { .. } => 5,
        ErrorKind::LostState(..) => 4,
        ErrorKind::Found { .. } => u8::from(!error.is_over) * 3,
        _ if error.is_over => 2,
        _ => 4,
    }
}

/// Lists the errors that oracles found, one for each name, most important first.
fn found<'a>(run: &Assessment<'a>, scope: Scope<'_>, has_violation: bool) -> Vec<Error<'a>> {
    // Any earlier breach may be the cause of a violation that clients see.
    let breaches_since = if has_violation { Instant::ZERO } else { run.violations_since(scope) };
    let is_error = |episode: &Episode<'_>| match episode.finding.grade {
        Severity::Breach => {
            episode.finding.at >= breaches_since || properties::is_permanent(episode.finding)
        }
        _ => run.is_error(episode.finding),
    };
    let targets = scope.fault.map_or(&[][..], |fault| &fault.targets);
    let order = |episode: &Episode<'_>| {
        let finding = episode.finding;
        let is_about_target = match finding.subject {
            Subject::Node(node) | Subject::Pair(_, node) => targets.contains(&node),
            _ => false,
        };
        // Of errors that have ended, the latest says most. Of ongoing ones, the oldest does.
        (episode.ended.is_none(), is_about_target, episode.ended, Reverse(finding.at))
    };
    let mut best: Vec<Episode<'a>> = Vec::new();
    for episode in run.findings.since(scope.since).filter(is_error) {
        let known = best.iter().position(|it| it.finding.property == episode.finding.property);
        let is_better = known.is_none_or(|known| order(&episode) > order(&best[known]));
        if is_better && !episode.is_plain_outage(run.session) {
            known.map(|known| best.swap_remove(known));
            best.push(episode);
        }
    }
    best.order_by_key(|Episode { finding, .. }| {
        (Reverse(properties::importance(finding)), properties::rank(finding), finding.at)
    });
    best.dedup_by_key(|episode| display_names::error_name(episode.finding.property));
    let error = |Episode { finding, ended }| Error {
        kind: ErrorKind::Found { finding, ended },
        is_over: ended.is_some() || is_readmitted(run, finding),
    };
    best.into_iter().map(error).collect()
}

/// Returns whether `finding` declares a live node dead, and every fault and false suspicion has
/// ended since.
pub(super) fn is_readmitted(run: &Assessment<'_>, finding: &Finding) -> bool {
    let is_suspicion = |it: &Finding| properties::is(it, &[&false_suspicion::KIND]);
    properties::is(finding, &[&membership_accuracy::KIND])
        && run.active_fault().is_none()
        && !run.session.panel().active_findings().any(is_suspicion)
}

/// Returns the outage that stops all writes now, whichever faults led to it.
fn present_outage(run: &Assessment<'_>) -> Option<Outage> {
    let cluster = &run.cluster;
    if cluster.running == 0 && !cluster.crashed.is_empty() && run.flow.is_none() {
        return Some(Outage::Total);
    }
    let voting = cluster.voting.as_ref()?;
    (voting.is_lost() && voting.spare() > 0).then_some(Outage::QuorumLost)
}

/// Returns the immediate effect of a fault, if the run shows it.
pub(super) fn direct<'a>(run: &Assessment<'_>, fault: &AssessedFault) -> Option<Error<'a>> {
    let evidence = Evidence::of_activation(fault)?;
    if fault.effect != FaultEffect::NodesDown && fault.exhausted.is_none() {
        let nodes = fault.origins(run.session);
        let kind = match (fault.effect, run.session.first_conflict(fault.fault.id)) {
            (FaultEffect::ConflictingMessages, None) => ErrorKind::TwoCopies(nodes, evidence),
            (effect, Some(conflict)) => ErrorKind::Direct(effect, nodes, Evidence::of(conflict)),
            (effect, None) => ErrorKind::Direct(effect, nodes, evidence),
        };
        return Some(Error { kind, is_over: fault.stage == FaultStatus::Healed });
    }
    let mut down = fault.targets.clone();
    down.retain(|node| run.cluster.crashed.contains(node));
    let is_over = down.is_empty();
    let nodes = if is_over { fault.targets.clone() } else { down };
    Some(Error { kind: ErrorKind::Outage(outage(run, fault, nodes)), is_over })
}

/// Classifies the loss of `nodes` through `fault`.
fn outage(run: &Assessment<'_>, fault: &AssessedFault, nodes: Vec<Address>) -> Outage {
    let cluster = &run.cluster;
    if let Some(flow) = &run.flow {
        let mut services = flow.layout.parts.iter().filter(|part| !part.is_outside());
        let lost = services.find(|part| part.copies().all(|who| nodes.contains(&who)));
        return lost.map_or(Outage::ReducedRedundancy, |part| Outage::Service(part.name.clone()));
    }
    if let Some(coordinator) = cluster.coordinator.filter(|it| nodes.contains(it)) {
        return Outage::Coordinator(coordinator);
    }
    // A rollout or a crash loop takes its targets down at different times, so their number does not
    // show that a quorum was lost.
    let is_simultaneous = matches!(
        fault.fault.spec.inner(),
        FaultSpec::CrashStop { .. }
            | FaultSpec::CrashRecovery { .. }
            | FaultSpec::Correlated { effect: Effect::PowerLoss, .. }
    );
    let Some(voting) = &cluster.voting else { return Outage::Nodes(nodes) };
    let lost = nodes.iter().filter(|node| voting.voters.contains(node)).count();
    let is_timeout = |sign| matches!(sign, Some(Sign::RoundTimedOut | Sign::ViewTimedOut));
    match lost {
        0 => Outage::Nodes(nodes),
        _ if voting.spare() == 0 => Outage::Required(nodes),
        _ if lost > voting.spare() && is_simultaneous => Outage::QuorumLost,
        _ if lost > voting.spare() => Outage::Nodes(nodes),
        _ if cluster.leadership == Leadership::Rotating
            && fault.notices.iter().any(|notice| is_timeout(notice.sign)) =>
        {
            Outage::FailedRounds
        }
        _ => Outage::ReducedRedundancy,
    }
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
    let evidence = Evidence::of_activation(fault)?;
    let is_lagging = |it: &Finding| properties::is(it, &[&lagging_replica::KIND]);
    let is_lacking = run.session.panel().active_findings().any(is_lagging);
    // Only some protocols have an oracle that shows when a replica has caught up.
    let is_repaired = !is_lacking
        && violation.is_none()
        && fault.targets.iter().all(|node| !run.cluster.crashed.contains(node))
        && run.findings.since(fault.began()).any(|it| is_lagging(it.finding));
    let kind = ErrorKind::LostState(fault.targets.clone(), evidence);
    Some(Error { kind, is_over: is_repaired })
}
