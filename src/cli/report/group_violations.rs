//! Incidents: the violations that share a cause, grouped so that each is reported once.

use std::collections::BTreeSet;

use super::collect_run_data::Measured;
use super::count_impact::{Impact, impacts};
use crate::causes::{Chain, Confirmed, explain_pending_request};

use crate::oracles::{Finding, Severity, Subject};
use crate::sim::collections::Sort;
use crate::sim::{FaultId, Instant};

/// A group of violations caused by the same faults. They are either all safety or all liveness
/// violations.
#[derive(Debug)]
pub struct ViolationGroup<'a> {
    /// The causal chains, starting with the one for the worst impact. Empty if the cause was not
    /// analysed.
    pub chains: Vec<&'a Chain>,
    /// The violated properties, worst first. Never empty.
    pub impacts: Vec<Impact<'a>>,
}

/// An incident while findings are being assigned to it.
struct Group<'a> {
    chains: Vec<&'a Chain>,
    findings: Vec<&'a Finding>,
    is_safety: bool,
}

fn faults(chain: &Chain) -> BTreeSet<FaultId> {
    chain.faults.iter().map(|named| named.fault).collect()
}

fn findings(chain: &Chain) -> impl Iterator<Item = &Finding> {
    chain.failures.iter().chain([&chain.finding])
}

fn period(chain: &Chain) -> (Instant, Instant) {
    let at = chain.finding.at;
    findings(chain).fold((at, at), |(first, last), found| (first.min(found.at), last.max(found.at)))
}

/// Returns whether the causal chain `lesser` belongs to the same incident as the chain `worst`.
///
/// It does if both blame the same faults. It also does if `lesser` blames a subset of those faults
/// and the two chains overlap in time. If `worst` is a safety violation, its effects last, so no
/// overlap is needed.
fn is_same_incident(lesser: &Chain, worst: &Chain) -> bool {
    let overlap = period(lesser).0 <= period(worst).1 && period(worst).0 <= period(lesser).1;
    let (own, all) = (faults(lesser), faults(worst));
    own == all || !own.is_empty() && own.is_subset(&all) && (worst.finding.is_safety() || overlap)
}

/// Groups the violations of a run into incidents, worst first.
pub fn incidents<'a>(run: &'a Measured, chains: &[&'a Chain]) -> Vec<ViolationGroup<'a>> {
    let mut groups: Vec<Group> = Vec::new();
    let mut chains = chains.to_vec();
    chains.retain(|chain| chain.finding.grade != Severity::Deviation);
    chains.order_by_cached_key(|chain| {
        let impacts = impacts(run, &[&chain.finding], (Instant::ZERO, run.end));
        (impacts.first().map(|worst| worst.unit), chain.finding.grade == Severity::Breach)
    });
    for chain in chains {
        let is_safety = chain.finding.is_safety();
        let same = groups
            .iter_mut()
            .find(|group| group.is_safety == is_safety && is_same_incident(chain, group.chains[0]));
        match same {
            Some(group) => group.chains.push(chain),
            None => groups.push(Group { chains: vec![chain], findings: Vec::new(), is_safety }),
        }
    }
    assign(run, &mut groups);
    let starts: Vec<Instant> = groups.iter().filter_map(Group::first_safety_failure).collect();
    let mut incidents: Vec<ViolationGroup> = Vec::new();
    for group in groups {
        let start = group.first_safety_failure().unwrap_or(run.end);
        let next = starts.iter().filter(|other| **other > start).min();
        let causes = group.chains.iter().flat_map(|chain| faults(chain));
        let began = causes.filter_map(|fault| Some(run.faults.get(&fault)?.began)).min();
        let period = (began.unwrap_or_default(), next.map_or(run.end, |at| Instant(at.0 - 1)));
        let impacts = impacts(run, &group.findings, period);
        let Some(worst) = impacts.first() else { continue };
        let mut chains = group.chains;
        chains.order_by_key(|chain| !findings(chain).any(|found| found.same(worst.first)));
        incidents.push(ViolationGroup { chains, impacts });
    }
    incidents.order_by_key(|incident| {
        let worst = incident.worst();
        (worst.unit, std::cmp::Reverse(worst.count), worst.first.at)
    });
    incidents
}

/// Assigns each violation to the incident whose causal chains list it. A violation that is in no
/// chain joins the latest incident that could explain it, preferably one about the same property.
/// If there is none, it starts a new incident.
fn assign<'a>(run: &'a Measured, groups: &mut Vec<Group<'a>>) {
    let key = |finding: &Finding| (finding.property, finding.subject, finding.event);
    let listed = |group: &Group| group.chains.iter().flat_map(|c| findings(c)).map(key).collect();
    let listed: Vec<BTreeSet<_>> = groups.iter().map(listed).collect();
    for finding in &run.violations {
        let is_safety = finding.is_safety();
        let rank = |group: &Group| {
            let earlier = group.chains.iter().filter(|chain| chain.finding.at <= finding.at);
            let ranks = earlier.map(|c| (c.finding.property == finding.property, c.finding.at));
            ranks.max()
        };
        let nearest = || {
            // No causal chain lists this violation, so its cause is unknown. `may_join` restricts
            // the incidents that it can join, to avoid blaming it on an unrelated fault.
            let may_join = |group: &Group| {
                let is_like = |chain: &&Chain| chain.finding.property == finding.property;
                finding.grade == Severity::Stall && !run.was_reported_live(finding)
                    || group.chains.is_empty()
                    || finding.grade == Severity::Breach && group.chains.iter().any(is_like)
                    || group.chains.iter().any(|chain| explain_pending_request::is_of_one(chain))
                    || run
                        .overdue()
                        .any(|it| finding.subject == Subject::Call(it.call.0, it.call.1))
            };
            let same = groups.iter().enumerate();
            let same = same.filter(|(_, group)| group.is_safety == is_safety && may_join(group));
            same.max_by_key(|(_, group)| rank(group)).map(|(index, _)| index)
        };
        match listed.iter().position(|keys| keys.contains(&key(finding))).or_else(nearest) {
            Some(index) => groups[index].findings.push(finding),
            None => groups.push(Group { chains: Vec::new(), findings: vec![finding], is_safety }),
        }
    }
}

impl Group<'_> {
    fn first_safety_failure(&self) -> Option<Instant> {
        let failures = self.findings.iter().filter(|finding| finding.grade == Severity::Failure);
        failures.map(|finding| finding.at).min().filter(|_| self.is_safety)
    }
}

impl<'a> ViolationGroup<'a> {
    pub fn worst(&self) -> &Impact<'a> {
        &self.impacts[0]
    }

    pub fn is_safety(&self) -> bool {
        self.worst().unit.is_safety()
    }

    /// Returns the faults behind any of the incident's violations.
    pub fn faults(&self) -> BTreeSet<FaultId> {
        self.chains.iter().flat_map(|chain| faults(chain)).collect()
    }

    /// Returns the faults behind the worst violation.
    pub fn main_faults(&self) -> BTreeSet<FaultId> {
        self.chains.first().map(|chain| faults(chain)).unwrap_or_default()
    }

    /// Returns whether a rerun confirmed the cause of the worst violation.
    pub fn is_confirmed(&self) -> bool {
        let named = self.chains.iter().take(1).flat_map(|chain| &chain.faults);
        named
            .map(|named| named.confirmed)
            .any(|how| matches!(how, Confirmed::ButFor | Confirmed::Minimal))
    }
}
