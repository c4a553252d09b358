//! The failure impact of a run: what failed, when it began, and a weighted score.

use std::collections::{BTreeMap, BTreeSet};

use super::{Finding, GroundTruth, Severity, Signal, Subject};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, ClientReport, EventKind, FaultId, Instant, ProtocolEvent, Record, Span};

/// Weight of an unanswered request or any other failure, relative to a late response, which has
/// weight 1.
pub const GIVEN_UP: u32 = 4;

/// One failure, with its weight in the run's impact score.
#[derive(Clone, Copy, Debug)]
struct Failure {
    property: &'static str,
    subject: Subject,
    /// Whether the failure violates a safety guarantee, as opposed to being a late or failed
    /// request or a stall.
    violates_guarantee: bool,
    /// Time at which the failure began. For a slow or failed request, this is when the request was
    /// sent, because the time at which it is reported varies with its latency.
    at: Instant,
    weight: u32,
}

/// The nodes that a fault affected, and the period during which it was active.
#[derive(Clone, Debug)]
struct FaultExtent {
    nodes: BTreeSet<Address>,
    since: Instant,
    until: Instant,
    /// Whether one of the affected nodes was a leader when the fault was applied.
    affected_leader: bool,
}

/// The accumulated failures of a run.
#[derive(Clone, Debug, Default)]
pub struct FailureImpact {
    failures: Vec<Failure>,
    request_start_times: BTreeMap<(Address, u32), Instant>,
    fault_extents: SmallMap<FaultId, FaultExtent>,
    leaders: BTreeSet<Address>,
    /// Number of responses and their total latency.
    response_totals: (u32, Span),
}

impl FailureImpact {
    /// Processes a record and the signals that it caused.
    pub fn hear(&mut self, record: &Record, signals: &[Signal]) {
        match &record.what {
            EventKind::Client(ClientReport::Called { call, .. }) => {
                self.request_start_times.insert((call.client, call.serial), record.at);
            }
            EventKind::Client(ClientReport::Returned { call, .. })
                if matches!(call.client, Address::Client(_)) =>
            {
                let called = self.request_start_times.get(&(call.client, call.serial));
                let (count, took) = self.response_totals;
                let waited = called.map_or(Span::ZERO, |at| record.at.since(*at));
                self.response_totals = (count + 1, took + waited);
            }
            EventKind::Pulled { fault, lever: primitive } => {
                let held = primitive.held().into_iter().flatten().filter(|who| who.is_node());
                let (since, until) = (record.at, Instant(u64::MAX));
                let extent =
                    FaultExtent { nodes: BTreeSet::new(), since, until, affected_leader: false };
                let extent = self.fault_extents.entry(*fault).or_insert(extent);
                extent.nodes.extend(held);
                extent.affected_leader |= !extent.nodes.is_disjoint(&self.leaders);
            }
            EventKind::Noted(ProtocolEvent::Role { role, .. }) => {
                if let Some(who) = record.who.filter(|_| role.leads()) {
                    self.leaders.insert(who);
                } else if let Some(who) = &record.who {
                    self.leaders.remove(who);
                }
            }
            EventKind::Healed(fault) => {
                if let Some(extent) = self.fault_extents.get_mut(fault) {
                    extent.until = record.at;
                }
            }
            _ => {}
        }
        signals.iter().filter_map(Signal::raised).for_each(|finding| self.add(finding));
    }

    fn add(&mut self, finding: &Finding) {
        let weight = match finding.grade {
            Severity::Deviation => return,
            Severity::Failure if finding.property == "on time" => 1,
            Severity::Failure | Severity::Breach | Severity::Stall => GIVEN_UP,
        };
        let called = match finding.subject {
            Subject::Call(client, serial) => {
                self.request_start_times.get(&(client, serial)).copied()
            }
            _ => None,
        };
        self.failures.push(Failure {
            property: finding.property,
            subject: finding.subject,
            violates_guarantee: finding.violates_guarantee(),
            at: called.unwrap_or(finding.at),
            weight,
        });
    }

    /// Adds a failure for each request that is overdue but still pending when the run ends. No
    /// trace record reports these.
    pub fn close(&mut self, truth: &GroundTruth, (now, within): (Instant, Span)) {
        let overdue = truth.history().open().filter(|call| now.since(call.called_at) > within);
        self.failures.extend(overdue.map(|call| Failure {
            property: "on time",
            subject: Subject::Call(call.call.0, call.call.1),
            violates_guarantee: false,
            at: call.called_at,
            weight: GIVEN_UP,
        }));
    }

    /// Returns the earliest and latest start times of `findings`, or `None` if none occurred in
    /// this run.
    pub fn span<'a>(
        &self,
        findings: impl Iterator<Item = &'a Finding>,
    ) -> Option<(Instant, Instant)> {
        let sought: BTreeSet<_> = findings.map(|found| (found.property, found.subject)).collect();
        let known = self.failures.iter().filter(|f| sought.contains(&(f.property, f.subject)));
        known.fold(None, |span, failure| {
            let (first, last) = span.unwrap_or((failure.at, failure.at));
            Some((first.min(failure.at), last.max(failure.at)))
        })
    }

    /// Returns the count and total weight of the failures that are similar to `finding` and began
    /// in the given period.
    pub fn like(&self, finding: &Finding, (begin, end): (Instant, Instant)) -> (u32, u32) {
        // Slow requests, failed requests and lack of progress all count as similar to each other.
        // Any other finding is similar only to violations of the same property.
        let breaks = finding.violates_guarantee();
        let is_call =
            !breaks && (finding.grade != Severity::Stall || finding.property == "progress");
        let alike = self.failures.iter().filter(|failure| {
            failure.violates_guarantee == breaks
                && (is_call || failure.property == finding.property)
                && (begin..=end).contains(&failure.at)
        });
        alike.fold((0, 0), |(count, all), failure| (count + 1, all + failure.weight))
    }

    /// Looks for each of `findings` among this run's failures, and returns the count and total
    /// weight of the matches.
    pub fn same<'a>(&self, findings: impl Iterator<Item = &'a Finding>) -> (u32, u32) {
        // Match slow and failed requests by request ID alone, ignoring the violated property. A
        // request that is slow in one run may fail outright in another.
        let class = |property: &'static str, breaks: bool, subject: Subject| {
            let is_call = !breaks && matches!(subject, Subject::Call(..));
            ((!is_call).then_some(property), subject)
        };
        let sought = findings.map(|f| class(f.property, f.violates_guarantee(), f.subject));
        let sought: BTreeSet<_> = sought.collect();
        let ours = self.failures.iter();
        let ours =
            ours.filter(|f| sought.contains(&class(f.property, f.violates_guarantee, f.subject)));
        ours.fold((0, 0), |(count, all), failure| (count + 1, all + failure.weight))
    }

    /// Returns the total weight of all failures.
    pub fn weight(&self) -> u32 {
        self.failures.iter().map(|failure| failure.weight).sum()
    }

    /// Counts the guarantee violations in the given period.
    pub fn breaches(&self, (begin, end): (Instant, Instant)) -> usize {
        self.failures
            .iter()
            .filter(|f| f.violates_guarantee && (begin..=end).contains(&f.at))
            .count()
    }

    /// Returns the mean response latency.
    pub fn answer_time(&self) -> Span {
        let (count, took) = self.response_totals;
        Span(took.0 / u64::from(count.max(1)))
    }

    /// Returns the names of the violated guarantees.
    pub fn broken(&self) -> BTreeSet<&'static str> {
        self.failures
            .iter()
            .filter(|f| f.violates_guarantee)
            .map(|failure| failure.property)
            .collect()
    }

    /// Returns whether `fault` affected a leader.
    pub fn struck_leader(&self, fault: FaultId) -> bool {
        self.fault_extents.get(&fault).is_some_and(|extent| extent.affected_leader)
    }

    /// Returns the maximum number of nodes that `faults` affected at the same time.
    pub fn max_affected_nodes(&self, faults: impl Iterator<Item = FaultId>) -> usize {
        let extents: Vec<&FaultExtent> =
            faults.filter_map(|fault| self.fault_extents.get(&fault)).collect();
        let at_once = extents.iter().map(|last| {
            let then = extents.iter().filter(|it| (it.since..it.until).contains(&last.since));
            then.flat_map(|it| &it.nodes).collect::<BTreeSet<_>>().len()
        });
        at_once.max().unwrap_or_default()
    }
}
