//! Groups findings (the problems that the oracles, or property checkers, report) into episodes, so
//! that an outage gets one causal explanation instead of one per failed request.
//!
//! Findings that harm clients are grouped by their class of harm and by time. Internal errors
//! (`Severity::Deviation`) are grouped by the faults that the trace points to.
//!
//! `episodes` lists those groups. Once they have been analysed, `contained` adds an episode for
//! each remaining fault whose effects a mechanism, such as a quorum, kept from spreading.

use std::collections::BTreeSet;

use faultlab_lab::Session;
use faultlab_protocols::oracles::client_harm::{Harm, finding_period};
use faultlab_protocols::oracles::{Finding, Severity, Signal, Subject};
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{EventId, EventKind, FaultId, Instant, ProtocolEvent, Record, Span};

use super::containment::{self, ContainmentEvent, QUORUM, SearchScope};
use super::trace::backward_slice::Slice;
use super::trace::index::Index;

/// Maximum number of backward slices (searches of the trace for candidate faults) to compute.
/// Applies separately to failure episodes and to internal errors.
const SLICES_MAX: usize = 96;
/// Failures of the same class that are at most this far apart always belong to the same episode.
const EPISODE_GAP: Span = Span::secs(1);

/// Maximum number of faults to check for containment by a fault-tolerance mechanism, among the
/// faults that are not already blamed for a finding.
const CONTAINED_MAX: usize = 16;

/// A group of findings of one kind that belong to the same incident.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Episode {
    /// The finding that represents the episode: its first failure, or else its first error. An
    /// episode about a contained fault has neither. It gets a synthetic finding whose `property` is
    /// the name of the mechanism that contained the fault.
    pub finding: Finding,
    /// The episode's other findings, in the order in which they were raised.
    pub also: Vec<Finding>,
    /// The candidate causes that the trace points to, not yet confirmed by reruns.
    pub faults: BTreeSet<FaultId>,
}

impl Episode {
    /// Returns whether the episode contains `finding`.
    pub fn contains(&self, finding: &Finding) -> bool {
        self.finding.same(finding) || self.also.iter().any(|other| other.same(finding))
    }
}

/// Groups the findings up to the session's current position into episodes, oldest first. Covers
/// failures, safety violations and contained errors.
pub fn episodes(session: &Session) -> Vec<Episode> {
    let index = Index::read(session, session.next_record(), &session.scenario().network);
    let mut episodes = harm_episodes(session, &index);

    let blamed: BTreeSet<FaultId> =
        episodes.iter().flat_map(|episode| episode.faults.clone()).collect();
    episodes.extend(error_episodes(session, &index, &blamed));

    // Repeated work gets its own episode, even if its faults are already blamed for other harm.
    let repeated_work = raised_findings(session).filter(|finding| finding.is_repeated_work());
    if let Some(mut episode) = from_findings(repeated_work.collect()) {
        episode.faults = candidate_faults(session, &index, &episode.finding);
        episodes.push(episode);
    }

    episodes.sort_by_key(|episode| episode.finding.event);
    episodes
}

/// Lists the episodes of failures, stalls and safety violations.
fn harm_episodes(session: &Session, index: &Index) -> Vec<Episode> {
    let stalls = unraised_stalls(session);
    let harmful = raised_findings(session).filter(|finding| finding.grade != Severity::Deviation);
    let groups = group_by_harm(session, harmful.chain(&stalls).collect());

    let mut episodes: Vec<Episode> = groups.into_iter().filter_map(from_findings).collect();
    for episode in episodes.iter_mut().take(SLICES_MAX) {
        episode.faults = candidate_faults(session, index, &episode.finding);
    }
    episodes
}

/// Lists the stalls that appear only in the oracles' verdicts. An oracle can raise a finding only
/// when a trace record arrives, so it misses a stall after which nothing happens.
fn unraised_stalls(session: &Session) -> Vec<Finding> {
    session
        .verdicts()
        .into_iter()
        // Keep the verdicts that name a finding although their oracle has raised none.
        .filter(|verdict| verdict.count == 0)
        .filter_map(|verdict| verdict.first)
        .filter(|finding| harm_class(finding).is_some_and(|harm| !harm.is_per_request()))
        .collect()
}

/// The latest group of findings with one class of harm.
struct LatestGroup {
    /// Position in the list of groups.
    index: usize,
    /// When the last of its findings ended.
    end: Instant,
}

impl LatestGroup {
    /// Returns whether a finding at time `at` belongs to the group. It does, unless the group ended
    /// more than `EPISODE_GAP` earlier and a fault has been injected since.
    fn continues_at(&self, at: Instant, injections: &[Instant]) -> bool {
        at.since(self.end) <= EPISODE_GAP
            || !injections.iter().any(|&injected| self.end < injected && injected <= at)
    }
}

/// Adds each finding to the latest group with its class of harm, or starts a new group.
fn group_by_harm<'a>(session: &Session, findings: Vec<&'a Finding>) -> Vec<Vec<&'a Finding>> {
    let injections: Vec<Instant> = session.faults().iter().map(|(fault, _)| fault.at).collect();
    let mut groups: Vec<Vec<&Finding>> = Vec::new();
    let mut latest_groups: SmallMap<Option<Harm>, LatestGroup> = SmallMap::new();

    for finding in findings {
        let class = harm_class(finding);
        let end = finding_period(finding, session.signals(), session.clock()).end;
        if let Some(latest) = latest_groups.get_mut(&class)
            && latest.continues_at(finding.at, &injections)
        {
            groups[latest.index].push(finding);
            latest.end = latest.end.max(end);
        } else {
            let latest = LatestGroup { index: groups.len(), end: finding.at.max(end) };
            latest_groups.insert(class, latest);
            groups.push(vec![finding]);
        }
    }
    groups
}

/// Internal errors that have a candidate fault in common with the first of them.
struct ErrorGroup<'a> {
    /// The candidate faults of the first error.
    faults: BTreeSet<FaultId>,
    errors: Vec<&'a Finding>,
}

/// Lists the episodes of internal errors that are due to faults other than the `blamed` ones.
fn error_episodes(session: &Session, index: &Index, blamed: &BTreeSet<FaultId>) -> Vec<Episode> {
    if session.faults().iter().all(|(fault, _)| blamed.contains(&fault.id)) {
        return Vec::new();
    }

    let errors = raised_findings(session)
        .filter(|finding| finding.grade == Severity::Deviation && !finding.is_repeated_work());
    let mut groups: Vec<ErrorGroup<'_>> = Vec::new();
    for error in errors.take(SLICES_MAX) {
        let faults = candidate_faults(session, index, error);
        if faults.is_empty() || !faults.is_disjoint(blamed) {
            continue;
        }
        match groups.iter_mut().find(|group| !group.faults.is_disjoint(&faults)) {
            Some(group) => group.errors.push(error),
            None => groups.push(ErrorGroup { faults, errors: vec![error] }),
        }
    }

    groups
        .into_iter()
        .filter_map(|group| Some(Episode { faults: group.faults, ..from_findings(group.errors)? }))
        .collect()
}

/// Lists an episode for each fault that a mechanism stopped from spreading, which no oracle
/// reports. Skips the faults in `blamed`, which an explanation already covers.
pub fn contained(session: &Session, blamed: &BTreeSet<FaultId>) -> Vec<Episode> {
    let index = Index::read(session, session.next_record(), &session.scenario().network);
    // A fault is activated once it has had an effect.
    let activated = index.effects.keys().copied();
    let unblamed: Vec<FaultId> =
        activated.filter(|fault| !blamed.contains(fault)).take(CONTAINED_MAX).collect();
    let Some(first_record) = containment::first_fault_record(&index, &unblamed) else {
        return Vec::new();
    };

    let scope = SearchScope { suspects: &unblamed, first_record, until: session.position().at };
    let events = containment::find(session, &index, scope, &[]);
    unblamed
        .iter()
        .filter_map(|fault| contained_episode(session, &index, *fault, &events))
        .collect()
}

/// A trace record at which a mechanism contained an effect of a fault.
struct ContainmentRecord<'a> {
    record: &'a Record,
    mechanism: &'static str,
    /// Whether the fault caused the record directly.
    is_direct: bool,
}

/// Builds the episode in which a mechanism contained the effects of `fault`.
fn contained_episode(
    session: &Session,
    index: &Index,
    fault: FaultId,
    events: &[ContainmentEvent],
) -> Option<Episode> {
    let ContainmentRecord { record, mechanism, .. } =
        best_containment(session, index, fault, events)?;
    let node = record.who?;
    let finding = Finding {
        property: mechanism,
        grade: Severity::Deviation,
        subject: Subject::Node(node),
        at: record.at,
        event: record.id,
        evidence: vec![record.id],
        text: format!("the error caused by {fault} was contained at {node}"),
    };
    Some(Episode { finding, also: Vec::new(), faults: BTreeSet::from([fault]) })
}

/// Chooses one of `events` that `fault` caused directly, or else one that occurred soon after the
/// fault's first effect. Among those, prefers any other mechanism to the quorum, and then the
/// earliest.
fn best_containment<'a>(
    session: &'a Session,
    index: &Index,
    fault: FaultId,
    events: &[ContainmentEvent],
) -> Option<ContainmentRecord<'a>> {
    let first_effect = *index.effects.get(&fault)?;
    let deadline = session.record(first_effect)?.at + containment::LOOK_AHEAD;
    // A direct cause is the fault's first effect, or a record that injects, applies or heals the
    // fault. Never count a clock fault's record, because the trace lists it as a
    // cause of every event on the affected node.
    let is_direct_cause = |id: EventId| {
        id == first_effect
            || (index.fault_records.get(&id) == Some(&fault)
                && !containment::is_clock_fault(session, id))
    };

    let mut candidates = Vec::new();
    for event in events.iter().filter(|event| event.faults.contains(&fault)) {
        let Some(record) = session.record(event.containment.at) else { continue };
        // Either a node reported that it contained an error, or a quorum masked a dropped message.
        let shows_containment = matches!(
            record.what,
            EventKind::Noted(ProtocolEvent::Contained { .. }) | EventKind::Dropped { .. }
        );
        let is_direct = record.because.iter().any(|cause| is_direct_cause(cause.id()));
        if shows_containment && (is_direct || record.at <= deadline) {
            let mechanism = event.containment.mechanism;
            candidates.push(ContainmentRecord { record, mechanism, is_direct });
        }
    }
    candidates.into_iter().min_by_key(|candidate| {
        (!candidate.is_direct, candidate.mechanism == QUORUM, candidate.record.id)
    })
}

/// Returns whether two findings report the same class of harm. Slow requests, failed requests and
/// other symptoms of an outage count as one class.
pub fn are_alike(one: &Finding, other: &Finding) -> bool {
    harm_class(one) == harm_class(other) && one.is_repeated_work() == other.is_repeated_work()
}

/// Returns the class of harm by which findings are grouped, or `None` for an internal error. All
/// symptoms of an outage, such as slow and failed requests, map to `Harm::Failed`.
fn harm_class(finding: &Finding) -> Option<Harm> {
    Harm::of(finding).map(|harm| if harm.is_outage() { Harm::Failed } else { harm })
}

fn raised_findings(session: &Session) -> impl Iterator<Item = &Finding> {
    session.signals().filter_map(Signal::raised)
}

/// Returns the faults that the trace points to as causes of `finding`: those with a direct causal
/// path to it, or all of the candidates if none has one.
fn candidate_faults(session: &Session, index: &Index, finding: &Finding) -> BTreeSet<FaultId> {
    let slice = Slice::cut(session, index, finding);
    let strongest = slice.proposals.iter().map(|proposal| proposal.strength).max();
    slice
        .proposals
        .iter()
        .filter(|proposal| Some(proposal.strength) == strongest)
        .map(|proposal| proposal.fault)
        .collect()
}

/// Builds an episode from `findings`, leaving its faults empty. The earliest of the most serious
/// findings represents the episode.
pub(super) fn from_findings(mut findings: Vec<&Finding>) -> Option<Episode> {
    // `Harm` sorts the most serious kind first.
    let (worst, _) = findings
        .iter()
        .enumerate()
        .min_by_key(|(_, finding)| (Harm::of(finding), finding.event))?;
    let finding = findings.remove(worst).clone();
    let also = findings.into_iter().cloned().collect();
    Some(Episode { finding, also, faults: BTreeSet::new() })
}
