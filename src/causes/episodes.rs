//! Groups oracle findings into episodes (incidents), so that an outage gets one causal explanation
//! instead of one per failed request.

use std::collections::BTreeSet;

use super::containment::{self, ContainmentEvent, QUORUM};
use super::trace::backward_slice::{Slice, Strength};
use super::trace::index::{Index, lever_of};
use crate::lab::Session;
use crate::oracles::client_harm::{Harm, finding_period};
use crate::oracles::{Finding, Severity, Signal, Subject};
use crate::sim::collections::{SmallMap, Sort};
use crate::sim::{
    EventId, EventKind, FaultId, FaultPrimitive, Instant, ProtocolEvent, Record, Span,
};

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
    pub fn holds(&self, finding: &Finding) -> bool {
        self.finding.same(finding) || self.also.iter().any(|also| also.same(finding))
    }
}

/// Groups the findings up to the session's current position into episodes, oldest first. Covers
/// failures, safety violations and contained errors.
pub fn episodes(session: &Session) -> Vec<Episode> {
    let index = Index::read(session, session.next_record(), &session.scenario().network);
    let raised = || session.signals().filter_map(Signal::raised);
    let injections: Vec<Instant> = session.faults().iter().map(|(fault, _)| fault.at).collect();
    // An oracle can raise a finding only when a trace record arrives, so it misses a stall after
    // which nothing happens. Get such stalls from the oracles' verdicts instead.
    let verdicts = session.verdicts().into_iter().filter(|verdict| verdict.count == 0);
    let silent = verdicts.filter_map(|verdict| verdict.first);
    let silent: Vec<Finding> =
        silent.filter(|it| harm_class(it).is_some_and(|it| !it.is_per_request())).collect();
    let mut groups: Vec<Vec<&Finding>> = Vec::new();
    // For each class of harm, the index in `groups` of its latest episode and that episode's end
    // time.
    let mut latest: SmallMap<Option<Harm>, (usize, Instant)> = SmallMap::new();
    for finding in raised().filter(|it| it.grade != Severity::Deviation).chain(&silent) {
        // Add the finding to the latest episode of its class of harm. Start a new episode instead
        // if that episode ended more than `EPISODE_GAP` ago and a fault has been injected since.
        let continues = |(_, last): &&(usize, Instant)| {
            finding.at.since(*last) <= EPISODE_GAP
                || !injections.iter().any(|at| at > last && *at <= finding.at)
        };
        let known = latest.get(&harm_class(finding)).filter(continues).copied();
        let (index, last) = known.unwrap_or((groups.len(), finding.at));
        groups.resize(groups.len().max(index + 1), Vec::new());
        groups[index].push(finding);
        let (_, until) = finding_period(finding, session.signals(), session.clock());
        latest.insert(harm_class(finding), (index, last.max(until)));
    }
    let blame = |finding: &Finding| strongest_candidates(&Slice::cut(session, &index, finding));
    let mut episodes: Vec<Episode> = groups.into_iter().filter_map(from_findings).collect();
    for episode in episodes.iter_mut().take(SLICES_MAX) {
        episode.faults = blame(&episode.finding);
    }
    let failed: BTreeSet<FaultId> = episodes.iter().flat_map(|it| it.faults.clone()).collect();
    let has_unblamed_fault =
        session.faults().into_iter().any(|(fault, _)| !failed.contains(&fault.id));
    let mut errors: Vec<(BTreeSet<FaultId>, Vec<&Finding>)> = Vec::new();
    let mild = raised().filter(|it| it.grade == Severity::Deviation && !it.is_repeated_work());
    for finding in mild.take(if has_unblamed_fault { SLICES_MAX } else { 0 }) {
        let faults = blame(finding);
        match errors.iter_mut().find(|(known, _)| !known.is_disjoint(&faults)) {
            _ if faults.is_empty() || !faults.is_disjoint(&failed) => {}
            Some((_, found)) => found.push(finding),
            None => errors.push((faults, vec![finding])),
        }
    }
    let errors = errors
        .into_iter()
        .filter_map(|(faults, found)| Some(Episode { faults, ..from_findings(found)? }));
    episodes.extend(errors);
    // Repeated work matters whatever else its faults have done.
    let repeats = from_findings(raised().filter(|it| it.is_repeated_work()).collect());
    episodes.extend(repeats.map(|it| Episode { faults: blame(&it.finding), ..it }));
    episodes.order_by_key(|episode| episode.finding.event);
    episodes
}

/// Lists an episode for each fault that a mechanism stopped from spreading, which no oracle
/// reports. Skips the faults in `named`, which an explanation already blames.
pub fn contained(session: &Session, named: &BTreeSet<FaultId>) -> Vec<Episode> {
    let index = Index::read(session, session.next_record(), &session.scenario().network);
    let unblamed = index.effects.keys().filter(|fault| !named.contains(fault));
    let unblamed: Vec<FaultId> = unblamed.take(CONTAINED_MAX).copied().collect();
    let Some((begin, _)) = index.levers.iter().find(|(_, fault)| unblamed.contains(fault)) else {
        return Vec::new();
    };
    let stopped =
        containment::find(session, &index, (&unblamed, *begin), &[], session.position().at);
    unblamed
        .iter()
        .filter_map(|fault| contained_episode(session, &index, *fault, &stopped))
        .collect()
}

/// Builds the episode in which a mechanism contained the effects of `fault`. It uses an event from
/// `stopped` that the fault caused directly, or one that occurred soon after the fault's first
/// effect.
fn contained_episode(
    session: &Session,
    index: &Index,
    fault: FaultId,
    stopped: &[ContainmentEvent],
) -> Option<Episode> {
    let effect = *index.effects.get(&fault)?;
    let soon = session.record(effect)?.at + containment::LOOK_AHEAD;
    let ours = stopped.iter().filter(|stopped| stopped.faults.contains(&fault));
    let rules = ours.filter_map(|stopped| {
        let record = session.record(stopped.containment.at)?;
        let is_rule = matches!(
            record.what,
            EventKind::Noted(ProtocolEvent::Contained { .. }) | EventKind::Withheld { .. }
        );
        is_rule.then_some((record, stopped.containment.by))
    });
    // Prefer a containment event that the fault caused directly. Never count a clock fault as a
    // direct cause, because the trace lists it as a cause of every event on the affected node.
    let is_clock = |id: EventId| {
        session
            .record(id)
            .and_then(lever_of)
            .is_some_and(|l| matches!(l, FaultPrimitive::Clock { .. }))
    };
    let is_direct = |record: &Record| {
        let mut causes = record.because.iter().map(|cause| cause.id());
        causes.any(|id| id == effect || index.levers.get(&id) == Some(&fault) && !is_clock(id))
    };
    let rules = rules.filter(|(record, _)| record.at <= soon || is_direct(record));
    let rank = |(record, by): &(&Record, &str)| (!is_direct(record), *by == QUORUM, record.id);
    let (record, by) = rules.min_by_key(rank)?;
    let who = record.who?;
    let finding = Finding {
        property: by,
        grade: Severity::Deviation,
        subject: Subject::Node(who),
        at: record.at,
        event: record.id,
        evidence: vec![record.id],
        text: format!("the error caused by {fault} was contained at {who}"),
    };
    Some(Episode { finding, also: Vec::new(), faults: BTreeSet::from([fault]) })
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

/// Returns the candidate faults with a direct causal path to the finding, or all of the candidates
/// if none has one.
fn strongest_candidates(slice: &Slice) -> BTreeSet<FaultId> {
    let strongest = slice.proposals.iter().map(|p| p.strength).max().unwrap_or(Strength::Weak);
    let sure = slice.proposals.iter().filter(|p| p.strength == strongest);
    sure.map(|proposal| proposal.fault).collect()
}

/// Builds an episode from `found`, leaving its faults empty. The earliest of the most serious
/// findings represents the episode.
pub(super) fn from_findings(mut found: Vec<&Finding>) -> Option<Episode> {
    let worst =
        (0..found.len()).min_by_key(|index| (Harm::of(found[*index]), found[*index].event))?;
    let finding = found.remove(worst).clone();
    Some(Episode { finding, also: found.into_iter().cloned().collect(), faults: BTreeSet::new() })
}
