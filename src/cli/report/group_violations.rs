//! Incidents: the violations that share a cause, grouped so that each is reported once.
//!
//! Cause analysis explains some violations with a *causal chain*, which names the faults to blame.
//! The chains are grouped first, by their faults. Then every violation of the run is assigned to
//! one of the groups, and the requests or writes that each group harmed are counted.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use faultlab_analysis::causes::{Chain, Confirmed, explain_pending_request};
use faultlab_protocols::oracles::{Finding, Severity, Subject};
use faultlab_sim::{EventId, FaultId, Instant};

use super::collect_run_data::Measurements;
use super::count_impact::{Impact, Period, impacts};

/// A group of violations caused by the same faults. They are either all safety or all liveness
/// violations.
#[derive(Debug)]
pub(crate) struct ViolationGroup<'a> {
    /// The causal chains, starting with the one for the worst impact. Empty if the cause was not
    /// analysed.
    pub chains: Vec<&'a Chain>,
    /// The violated properties, worst first. Never empty.
    pub impacts: Vec<Impact<'a>>,
}

/// An incident while violations are being assigned to it.
struct Draft<'a> {
    chains: Vec<&'a Chain>,
    violations: Vec<&'a Finding>,
    is_safety: bool,
}

/// Identifies a finding.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct FindingKey {
    property: &'static str,
    subject: Subject,
    event: EventId,
}

/// Groups the violations of a run into incidents, worst first.
pub(crate) fn incidents<'a>(
    run: &'a Measurements,
    chains: &[&'a Chain],
) -> Vec<ViolationGroup<'a>> {
    let mut drafts = group_chains(run, chains);
    assign_violations(run, &mut drafts);

    // If two incidents cause stale reads from 5 s and from 9 s, the first must stop counting them
    // at 9 s. So each incident needs to know when the others began to fail.
    let safety_failures: Vec<Instant> =
        drafts.iter().filter_map(Draft::first_safety_failure).collect();
    let mut incidents: Vec<ViolationGroup> =
        drafts.into_iter().filter_map(|draft| draft.finish(run, &safety_failures)).collect();
    incidents.sort_by_key(|incident| {
        let worst = incident.worst();
        (worst.unit, Reverse(worst.count), worst.first.at)
    });
    incidents
}

/// Groups the causal chains of violations by incident. Each group starts with its worst chain.
fn group_chains<'a>(run: &Measurements, chains: &[&'a Chain]) -> Vec<Draft<'a>> {
    let mut worst_first = chains.to_vec();
    // A `Deviation` is a tolerated error, and no violation.
    worst_first.retain(|chain| chain.finding.grade != Severity::Deviation);
    // Sort by the kind of harm. For the same kind, what clients saw comes before an invariant.
    worst_first.sort_by_cached_key(|chain| {
        let impacts = impacts(run, &[&chain.finding], Period::whole_run(run));
        let worst_unit = impacts.first().map(|worst| worst.unit);
        let is_invariant_violation = chain.finding.grade == Severity::Breach;
        (worst_unit, is_invariant_violation)
    });

    let mut drafts: Vec<Draft> = Vec::new();
    for chain in worst_first {
        let is_safety = chain.finding.is_safety();
        let same_incident = drafts
            .iter_mut()
            .find(|draft| draft.is_safety == is_safety && is_same_incident(chain, draft.chains[0]));
        match same_incident {
            Some(draft) => draft.chains.push(chain),
            None => drafts.push(Draft { chains: vec![chain], violations: Vec::new(), is_safety }),
        }
    }
    drafts
}

/// Returns whether the causal chain `lesser` belongs to the same incident as the chain `worst`.
///
/// It does if both blame the same faults. It also does if `lesser` blames a subset of those faults
/// and the two chains overlap in time. If `worst` is a safety violation, its effects last, so no
/// overlap is needed. For example, if F1 and F2 together lose a write, a later stale read that is
/// blamed on F1 alone belongs to the same incident.
fn is_same_incident(lesser: &Chain, worst: &Chain) -> bool {
    let lesser_faults = faults(lesser);
    let worst_faults = faults(worst);
    if lesser_faults == worst_faults {
        return true;
    }
    let blames_subset = !lesser_faults.is_empty() && lesser_faults.is_subset(&worst_faults);
    blames_subset && (worst.finding.is_safety() || period(lesser).overlaps(period(worst)))
}

/// Assigns each violation to the incident whose causal chains list it. A violation that is in no
/// chain joins the most likely incident. If there is none, it starts a new incident.
fn assign_violations<'a>(run: &'a Measurements, drafts: &mut Vec<Draft<'a>>) {
    let listed: Vec<BTreeSet<FindingKey>> = drafts.iter().map(Draft::listed_findings).collect();
    for violation in &run.violations {
        let key = FindingKey::of(violation);
        let listing = listed.iter().position(|keys| keys.contains(&key));
        match listing.or_else(|| most_likely_incident(run, drafts, violation)) {
            Some(index) => drafts[index].violations.push(violation),
            None => drafts.push(Draft {
                chains: Vec::new(),
                violations: vec![violation],
                is_safety: violation.is_safety(),
            }),
        }
    }
}

/// Returns the index of the latest incident that could explain a violation which no chain lists,
/// preferably one about the same property.
fn most_likely_incident(
    run: &Measurements,
    drafts: &[Draft],
    violation: &Finding,
) -> Option<usize> {
    let is_safety = violation.is_safety();
    drafts
        .iter()
        .enumerate()
        .filter(|(_, draft)| draft.is_safety == is_safety && draft.may_absorb(run, violation))
        .max_by_key(|(_, draft)| draft.closeness_to(violation))
        .map(|(index, _)| index)
}

/// How close an explained finding is to a later violation. The first field counts most.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Closeness {
    has_same_property: bool,
    at: Instant,
}

impl<'a> Draft<'a> {
    fn listed_findings(&self) -> BTreeSet<FindingKey> {
        self.chains.iter().flat_map(|chain| findings(chain)).map(FindingKey::of).collect()
    }

    const fn is_analysed(&self) -> bool {
        !self.chains.is_empty()
    }

    /// Returns whether a violation that no causal chain lists may join this incident. Its cause is
    /// unknown, so these conditions avoid blaming it on an unrelated fault.
    fn may_absorb(&self, run: &Measurements, violation: &Finding) -> bool {
        // An incident that was not analysed blames no fault, so it cannot blame a wrong one.
        if !self.is_analysed() {
            return true;
        }
        // This stall was not reported during the run, but only in the verdicts at its end.
        if violation.grade == Severity::Stall && !run.was_reported_live(violation) {
            return true;
        }
        // The incident already explains a violation of the same invariant.
        let is_invariant_violation = violation.grade == Severity::Breach;
        if is_invariant_violation
            && self.chains.iter().any(|chain| chain.finding.property == violation.property)
        {
            return true;
        }
        // The incident or the violation is about a request that is still in flight at the end.
        let explains_pending_request =
            self.chains.iter().any(|chain| explain_pending_request::is_of_one(chain));
        explains_pending_request || is_about_overdue_request(run, violation)
    }

    /// Rates the closest finding that this incident explains up to the time of `violation`. Returns
    /// `None`, which ranks lowest, if it explains none by then.
    fn closeness_to(&self, violation: &Finding) -> Option<Closeness> {
        let explained = self.chains.iter().map(|chain| &chain.finding);
        explained
            .filter(|finding| finding.at <= violation.at)
            .map(|finding| Closeness {
                has_same_property: finding.property == violation.property,
                at: finding.at,
            })
            .max()
    }

    /// Returns when clients first saw a safety violation of this incident.
    fn first_safety_failure(&self) -> Option<Instant> {
        if !self.is_safety {
            return None;
        }
        let failures = self.violations.iter().filter(|finding| finding.grade == Severity::Failure);
        failures.map(|finding| finding.at).min()
    }

    /// Counts the incident's impact. Returns `None` if no violation was assigned to it.
    /// `safety_failures` has the `first_safety_failure` of every incident.
    fn finish(self, run: &Measurements, safety_failures: &[Instant]) -> Option<ViolationGroup<'a>> {
        let impacts = impacts(run, &self.violations, self.period(run, safety_failures));
        let worst = impacts.first()?;

        let mut chains = self.chains;
        // Put the chains that explain the worst impact first.
        chains.sort_by_key(|chain| {
            let explains_worst = findings(chain).any(|finding| finding.same(worst.first));
            Reverse(explains_worst)
        });
        Some(ViolationGroup { chains, impacts })
    }

    /// Returns the period in which harm counts towards this incident. It lasts from the first
    /// blamed fault to the end of the run. If clients saw a safety failure in this incident and
    /// later in another, the period ends just before the later failure.
    fn period(&self, run: &Measurements, safety_failures: &[Instant]) -> Period {
        let blamed = self.chains.iter().flat_map(|chain| faults(chain));
        let first_fault = blamed.filter_map(|fault| Some(run.faults.get(&fault)?.began)).min();

        let failed_at = self.first_safety_failure().unwrap_or(run.end);
        let next_failure = safety_failures.iter().filter(|at| **at > failed_at).min();
        Period {
            start: first_fault.unwrap_or_default(),
            end: next_failure.map_or(run.end, |at| Instant(at.0 - 1)),
        }
    }
}

impl FindingKey {
    fn of(finding: &Finding) -> FindingKey {
        FindingKey { property: finding.property, subject: finding.subject, event: finding.event }
    }
}

impl<'a> ViolationGroup<'a> {
    pub(crate) fn worst(&self) -> &Impact<'a> {
        &self.impacts[0]
    }

    pub(crate) fn is_safety(&self) -> bool {
        self.worst().unit.is_safety()
    }

    /// Returns whether cause analysis has explained any of the incident's violations.
    pub(crate) const fn is_analysed(&self) -> bool {
        !self.chains.is_empty()
    }

    /// Returns the faults behind any of the incident's violations.
    pub(crate) fn faults(&self) -> BTreeSet<FaultId> {
        self.chains.iter().flat_map(|chain| faults(chain)).collect()
    }

    /// Returns the faults behind the worst violation.
    pub(crate) fn main_faults(&self) -> BTreeSet<FaultId> {
        self.chains.first().map_or_default(|chain| faults(chain))
    }

    /// Returns whether reruns confirmed a cause of the worst violation: a fault that is necessary
    /// for it (`ButFor`), or is in a minimal set that is enough to cause it (`Minimal`).
    pub(crate) fn is_confirmed(&self) -> bool {
        let Some(chain) = self.chains.first() else { return false };
        let mut causes = chain.faults.iter();
        causes.any(|cause| matches!(cause.confirmed, Confirmed::ButFor | Confirmed::Minimal))
    }
}

fn is_about_overdue_request(run: &Measurements, finding: &Finding) -> bool {
    let Subject::Call(client, serial) = finding.subject else { return false };
    let id = (client, serial);
    run.overdue().any(|request| request.call == id)
}

/// Returns the faults that a chain blames.
fn faults(chain: &Chain) -> BTreeSet<FaultId> {
    chain.faults.iter().map(|cause| cause.fault).collect()
}

/// Iterates over the findings that a chain explains.
fn findings(chain: &Chain) -> impl Iterator<Item = &Finding> {
    chain.failures.iter().chain([&chain.finding])
}

/// Returns the period from a chain's first finding to its last.
fn period(chain: &Chain) -> Period {
    let mut period = Period { start: chain.finding.at, end: chain.finding.at };
    for failure in &chain.failures {
        period.start = period.start.min(failure.at);
        period.end = period.end.max(failure.at);
    }
    period
}
