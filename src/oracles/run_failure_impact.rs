//! The failure impact of a run: what failed, when it began, and a weighted score.
//!
//! A late response adds 1 to the score, and any other failure adds [`GIVEN_UP`]. Experiments
//! compare runs by this score. The nodes that each fault affected are recorded too.
//!
//! The failures come from *findings*, the violations that the property checkers report.
//!
//! | To | Call |
//! |---|---|
//! | Process a trace record | [`FailureImpact::observe`] |
//! | End the run | [`FailureImpact::close`] |
//! | Find another run's failures, at the same requests or nodes | [`FailureImpact::same`] |
//! | Find failures of a similar kind within a period | [`FailureImpact::like`] |

use std::collections::{BTreeMap, BTreeSet};

use super::failures::latency_slo;
use super::finding_facts::Request;
use super::progress::consensus_progress;
use super::{Finding, GroundTruth, Severity, Signal, Subject};
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, ClientReport, EventKind, FaultId, FaultPrimitive, Instant, ProtocolEvent, Record, Span,
};

/// Weight of an unanswered request or any other failure, relative to a late response, which has
/// weight 1.
pub const GIVEN_UP: u32 = 4;

/// One failure, with its weight in the run's impact score.
#[derive(Clone, Copy, Debug)]
struct Failure {
    property: &'static str,
    subject: Subject,
    /// Whether the failure violates a safety property or a service's success rate or completeness
    /// objective, as opposed to being a late or failed request or a lack of progress.
    violates_guarantee: bool,
    /// Time at which the failure began. For a slow or failed request, this is when the request was
    /// sent, because the time at which it is reported varies with its latency.
    at: Instant,
    weight: u32,
}

/// The failures that count as similar to a finding.
#[derive(Clone, Copy)]
enum Similar {
    /// Violations of this guarantee, such as durability.
    Guarantee(&'static str),
    /// Violations of this liveness property, such as convergence.
    Liveness(&'static str),
    /// Every failure that violates no guarantee. For example, a slow request is similar to a failed
    /// request, and to a lack of consensus progress.
    Outage,
}

impl Similar {
    fn to(finding: &Finding) -> Similar {
        let property = finding.property;
        if finding.violates_guarantee() {
            Similar::Guarantee(property)
        } else if finding.grade == Severity::Stall && property != consensus_progress::KIND.property
        {
            Similar::Liveness(property)
        } else {
            Similar::Outage
        }
    }

    fn includes(self, failure: &Failure) -> bool {
        match self {
            Similar::Guarantee(property) => {
                failure.violates_guarantee && failure.property == property
            }
            Similar::Liveness(property) => {
                !failure.violates_guarantee && failure.property == property
            }
            Similar::Outage => !failure.violates_guarantee,
        }
    }
}

/// The nodes that a fault affected, and the period during which it was active.
#[derive(Clone, Debug)]
struct FaultExtent {
    nodes: BTreeSet<Address>,
    since: Instant,
    /// Time at which the fault was healed, or the maximum time while it is active.
    until: Instant,
    /// Whether one of the affected nodes was a leader when the fault was applied.
    affected_leader: bool,
}

/// The accumulated failures of a run.
#[derive(Clone, Debug, Default)]
pub struct FailureImpact {
    failures: Vec<Failure>,
    request_start_times: BTreeMap<Request, Instant>,
    fault_extents: SmallMap<FaultId, FaultExtent>,
    leaders: BTreeSet<Address>,
    response_count: u32,
    /// The sum of the latencies of all responses.
    total_latency: Span,
}

impl FailureImpact {
    /// Processes a record and the signals that it caused.
    pub fn observe(&mut self, record: &Record, signals: &[Signal]) {
        match &record.what {
            EventKind::Client(ClientReport::Called { call, .. }) => {
                self.request_start_times.insert((call.client, call.serial), record.at);
            }
            // The mean latency covers only clients, not the probes of monitors.
            EventKind::Client(ClientReport::Returned { call, .. })
                if matches!(call.client, Address::Client(_)) =>
            {
                if let Some(start) = self.request_start_times.get(&(call.client, call.serial)) {
                    self.total_latency = self.total_latency + record.at.since(*start);
                }
                self.response_count += 1;
            }
            EventKind::PrimitiveApplied { fault, primitive } => {
                self.extend_fault(*fault, primitive, record.at);
            }
            EventKind::Healed(fault) => {
                if let Some(extent) = self.fault_extents.get_mut(fault) {
                    extent.until = record.at;
                }
            }
            EventKind::Noted(ProtocolEvent::Role { role, .. }) => match record.who {
                Some(node) if role.is_leading() => {
                    self.leaders.insert(node);
                }
                Some(node) => {
                    self.leaders.remove(&node);
                }
                None => {}
            },
            _ => {}
        }

        for finding in signals.iter().filter_map(Signal::raised) {
            self.add_failure(finding);
        }
    }

    /// Records the nodes that `fault` affects through `primitive`, one of its low-level effects.
    fn extend_fault(&mut self, fault: FaultId, primitive: &FaultPrimitive, now: Instant) {
        let extent = self.fault_extents.entry(fault).or_insert(FaultExtent {
            nodes: BTreeSet::new(),
            since: now,
            until: Instant(u64::MAX),
            affected_leader: false,
        });
        let targets = primitive.targets().unwrap_or_default();
        extent.nodes.extend(targets.iter().filter(|target| target.is_node()));
        extent.affected_leader |= !extent.nodes.is_disjoint(&self.leaders);
    }

    fn add_failure(&mut self, finding: &Finding) {
        let weight = match finding.grade {
            // A deviation is a tolerated internal error, not a failure.
            Severity::Deviation => return,
            Severity::Failure if finding.property == latency_slo::KIND.property => 1,
            Severity::Failure | Severity::Breach | Severity::Stall => GIVEN_UP,
        };
        let request_start = match finding.subject {
            Subject::Call(client, serial) => {
                self.request_start_times.get(&(client, serial)).copied()
            }
            _ => None,
        };
        self.failures.push(Failure {
            property: finding.property,
            subject: finding.subject,
            violates_guarantee: finding.violates_guarantee(),
            at: request_start.unwrap_or(finding.at),
            weight,
        });
    }

    /// Adds a failure for each request that is overdue but still pending when the run ends. No
    /// trace record reports these.
    pub fn close(&mut self, truth: &GroundTruth, (now, slo): (Instant, Span)) {
        for request in truth.history().open().filter(|request| now.since(request.called_at) > slo) {
            let (client, serial) = request.call;
            self.failures.push(Failure {
                property: latency_slo::KIND.property,
                subject: Subject::Call(client, serial),
                violates_guarantee: false,
                at: request.called_at,
                weight: GIVEN_UP,
            });
        }
    }

    /// Returns the earliest and latest start times of `findings`, or `None` if none occurred in
    /// this run.
    pub fn span<'a>(
        &self,
        findings: impl Iterator<Item = &'a Finding>,
    ) -> Option<(Instant, Instant)> {
        let keys: BTreeSet<_> =
            findings.map(|finding| (finding.property, finding.subject)).collect();
        let start_times = self
            .failures
            .iter()
            .filter(|failure| keys.contains(&(failure.property, failure.subject)))
            .map(|failure| failure.at);
        Some((start_times.clone().min()?, start_times.max()?))
    }

    /// Returns the count and total weight of the failures that are similar to `finding` and began
    /// in the given period.
    pub fn like(&self, finding: &Finding, (begin, end): (Instant, Instant)) -> (u32, u32) {
        let similar = Similar::to(finding);
        let in_period = self.failures.iter().filter(|failure| (begin..=end).contains(&failure.at));
        count_and_weight(in_period.filter(|failure| similar.includes(failure)))
    }

    /// Looks for each of `findings` among this run's failures, and returns the count and total
    /// weight of the matches.
    pub fn same<'a>(&self, findings: impl Iterator<Item = &'a Finding>) -> (u32, u32) {
        let keys: BTreeSet<_> = findings
            .map(|finding| {
                match_key(finding.property, finding.subject, finding.violates_guarantee())
            })
            .collect();
        count_and_weight(self.failures.iter().filter(|failure| {
            keys.contains(&match_key(failure.property, failure.subject, failure.violates_guarantee))
        }))
    }

    /// Returns the total weight of all failures.
    pub fn weight(&self) -> u32 {
        self.failures.iter().map(|failure| failure.weight).sum()
    }

    /// Counts the guarantee violations in the given period.
    pub fn breaches(&self, (begin, end): (Instant, Instant)) -> usize {
        self.failures
            .iter()
            .filter(|failure| failure.violates_guarantee && (begin..=end).contains(&failure.at))
            .count()
    }

    /// Returns the mean response latency.
    pub fn answer_time(&self) -> Span {
        Span(self.total_latency.0 / u64::from(self.response_count.max(1)))
    }

    /// Returns the names of the violated guarantees.
    pub fn broken(&self) -> BTreeSet<&'static str> {
        self.failures
            .iter()
            .filter(|failure| failure.violates_guarantee)
            .map(|failure| failure.property)
            .collect()
    }

    /// Returns whether `fault` affected a leader.
    pub fn affected_leader(&self, fault: FaultId) -> bool {
        self.fault_extents.get(&fault).is_some_and(|extent| extent.affected_leader)
    }

    /// Returns the maximum number of nodes that `faults` affected at the same time.
    pub fn max_affected_nodes(&self, faults: impl Iterator<Item = FaultId>) -> usize {
        let extents: Vec<&FaultExtent> =
            faults.filter_map(|fault| self.fault_extents.get(&fault)).collect();
        // The number can only rise when a fault begins.
        extents.iter().map(|extent| affected_at(&extents, extent.since)).max().unwrap_or(0)
    }
}

/// Counts the nodes that at least one of the faults affected at `time`.
fn affected_at(extents: &[&FaultExtent], time: Instant) -> usize {
    let active = extents.iter().filter(|extent| (extent.since..extent.until).contains(&time));
    active.flat_map(|extent| &extent.nodes).collect::<BTreeSet<_>>().len()
}

/// The key by which failures in different runs are matched.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum MatchKey {
    /// A slow or failed request. The property is left out, because a request that is slow in one
    /// run may fail outright in another.
    Request(Subject),
    Other {
        property: &'static str,
        subject: Subject,
    },
}

fn match_key(property: &'static str, subject: Subject, violates_guarantee: bool) -> MatchKey {
    if !violates_guarantee && matches!(subject, Subject::Call(..)) {
        MatchKey::Request(subject)
    } else {
        MatchKey::Other { property, subject }
    }
}

fn count_and_weight<'a>(failures: impl Iterator<Item = &'a Failure>) -> (u32, u32) {
    failures.fold((0, 0), |(count, weight), failure| (count + 1, weight + failure.weight))
}
