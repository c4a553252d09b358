//! The *impact* of a failure: how many requests, writes or violations it comprises.
//!
//! A property checker reports a violation as a `Finding`. Counting the findings would not give the
//! impact, because one finding may cover a key, a failover or a window of time. For example, a
//! single finding about the success rate can stand for hundreds of failed requests. So the impact
//! is counted from the requests of the run, by the `CountingRule` of the violated property.

use std::collections::BTreeSet;

use faultlab_analysis::causes::counterfactual::rerun::GRACE;
use faultlab_lab::session::read_checker::BadRead;
use faultlab_lab::session::request_log::Status;
use faultlab_protocols::oracles::display_names::{self, Category, FailureClass, PropertyNames};
use faultlab_protocols::oracles::errors::integrity;
use faultlab_protocols::oracles::failures::windowed_slos::{FRESH, SERVED, SLOWDOWN_KIND, WHOLE};
use faultlab_protocols::oracles::failures::{
    available, latency_slo, linearizable, regular_register,
};
use faultlab_protocols::oracles::progress::consensus_progress;
use faultlab_protocols::oracles::{Finding, Severity, Subject};
use faultlab_sim::{Instant, Outcome};
use faultlab_support::english;

use super::collect_run_data::{Measurements, Request, RequestId};

/// What a failure's size is measured in, such as lost writes. Ordered from most to least serious.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ImpactUnit {
    LostWrite,
    WrongRead,
    StaleRead,
    StaleResponse,
    /// A safety violation that none of the other variants, such as `LostWrite`, describes.
    SafetyViolation,
    FailedRequest,
    /// A violation of a liveness property such as progress or convergence.
    Stall,
    PartialResponse,
    SlowRequest,
    /// A request that is still in flight at the end of the run, past the SLO.
    OverdueRequest,
}

impl ImpactUnit {
    pub(crate) fn is_safety(self) -> bool {
        matches!(
            self,
            ImpactUnit::LostWrite
                | ImpactUnit::WrongRead
                | ImpactUnit::StaleRead
                | ImpactUnit::StaleResponse
                | ImpactUnit::SafetyViolation
        )
    }
}

/// A period of simulated time that includes both its ends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Period {
    pub start: Instant,
    pub end: Instant,
}

impl Period {
    pub(crate) fn whole_run(run: &Measurements) -> Period {
        Period { start: Instant::ZERO, end: run.end }
    }

    pub(crate) fn contains(self, at: Instant) -> bool {
        self.start <= at && at <= self.end
    }

    pub(crate) fn overlaps(self, other: Period) -> bool {
        self.start <= other.end && other.start <= self.end
    }
}

/// All violations of one property, in a whole run or in one incident (a group of violations with a
/// common cause).
#[derive(Clone, Debug)]
pub(crate) struct Impact<'a> {
    pub unit: ImpactUnit,
    pub count: u64,
    /// The times of the first and the last counted request, write or violation.
    pub period: Period,
    /// The earliest violation of the property.
    pub first: &'a Finding,
    /// How many of the counted requests timed out.
    timed_out: u64,
    rejected: u64,
}

/// Groups `findings` by property and counts the impact of each group, worst first.
///
/// Incorrect reads after the end of `period` are not counted. For sliding-window properties such as
/// success rate, requests are counted from the start of `period`.
pub(crate) fn impacts<'a>(
    run: &Measurements,
    findings: &[&'a Finding],
    period: Period,
) -> Vec<Impact<'a>> {
    let properties: BTreeSet<&str> = findings.iter().map(|finding| finding.property).collect();
    let mut impacts = Vec::new();
    for property in properties {
        let mut of_property = findings.to_vec();
        of_property.retain(|finding| finding.property == property);
        of_property.sort_by_key(|finding| finding.at);
        impacts.extend(Violations { run, findings: &of_property, period }.impacts());
    }

    // Sort by kind of harm, most serious first. For the same kind, failures that clients saw come
    // before invariant violations, and a specific stall comes before a general lack of progress.
    impacts.sort_by_key(|impact| {
        let first = impact.first;
        let is_invariant_violation = first.grade == Severity::Breach;
        (impact.unit, is_invariant_violation, impact.is_no_progress(), first.at)
    });
    impacts
}

/// Counts the impacts of the whole run, worst first. If availability was violated, every failed
/// request counts, whether or not a finding is about it.
pub(crate) fn of_whole_run(run: &Measurements) -> Vec<Impact<'_>> {
    let violations: Vec<&Finding> = run.violations.iter().collect();
    let failed: Vec<&Request> =
        run.requests.iter().filter(|request| request.status.is_failed()).collect();

    let mut impacts = impacts(run, &violations, Period::whole_run(run));
    for impact in &mut impacts {
        if impact.first.property == available::KIND.property
            && let Some(recounted) = Impact::of_requests(impact.unit, impact.first, &failed)
        {
            *impact = recounted;
        }
    }
    impacts
}

/// Which requests count towards the impact of a property's violations.
enum CountingRule {
    /// A consistency model: the wrong and the stale reads since the first violation.
    Consistency,
    /// The wrong reads, and also the violations themselves. A value that no client wrote violates
    /// integrity even if no client reads it.
    Integrity,
    /// A limit on the share of bad requests among the recent ones, such as the success rate: the
    /// requests that are bad in this way.
    SlidingWindow(ImpactUnit),
    /// The requests that failed.
    Availability,
    /// The requests that were slow or are overdue.
    Latency,
    /// Any other property: the lost writes, if its findings report any.
    Other,
}

impl CountingRule {
    fn of(property: &str) -> CountingRule {
        let rules = [
            (linearizable::KIND.property, CountingRule::Consistency),
            (regular_register::KIND.property, CountingRule::Consistency),
            (integrity::KIND.property, CountingRule::Integrity),
            (SERVED.property, CountingRule::SlidingWindow(ImpactUnit::FailedRequest)),
            (WHOLE.property, CountingRule::SlidingWindow(ImpactUnit::PartialResponse)),
            (SLOWDOWN_KIND.property, CountingRule::SlidingWindow(ImpactUnit::SlowRequest)),
            (FRESH.property, CountingRule::SlidingWindow(ImpactUnit::StaleResponse)),
            (available::KIND.property, CountingRule::Availability),
            (latency_slo::KIND.property, CountingRule::Latency),
        ];
        let entry = rules.into_iter().find(|(name, _)| *name == property);
        entry.map_or(CountingRule::Other, |(_, rule)| rule)
    }
}

/// The violations of one property, whose impact is to be counted.
struct Violations<'a, 'finding> {
    run: &'a Measurements,
    /// In time order. Never empty.
    findings: &'a [&'finding Finding],
    /// The period of the incident, or the whole run.
    period: Period,
}

impl<'finding> Violations<'_, 'finding> {
    /// Counts the harm to requests or, if none is known, the violations themselves.
    fn impacts(&self) -> Vec<Impact<'finding>> {
        let request_impacts = self.request_impacts();
        if !request_impacts.is_empty() {
            return request_impacts;
        }
        let category = display_names::for_property(self.first().property).category();
        let is_safety = category == Category::Safety;
        let unit = if is_safety { ImpactUnit::SafetyViolation } else { ImpactUnit::Stall };
        vec![self.impact(unit, self.findings.len())]
    }

    /// Counts the requests that the violations harmed. Which requests count depends on the
    /// property. Returns no impact if the property is not about requests, or if none was harmed.
    fn request_impacts(&self) -> Vec<Impact<'finding>> {
        let first = self.first();
        // The requests that the findings are about.
        let subjects: BTreeSet<RequestId> =
            self.findings.iter().filter_map(|finding| request_id(finding)).collect();

        let mut impacts = Vec::new();
        match CountingRule::of(first.property) {
            CountingRule::Consistency => {
                let since_first = Period { start: first.at, end: self.period.end };
                impacts.extend(self.bad_reads(BadRead::Wrong, ImpactUnit::WrongRead, since_first));
                impacts.extend(self.bad_reads(BadRead::Stale, ImpactUnit::StaleRead, since_first));
            }
            CountingRule::Integrity => {
                impacts.extend(self.bad_reads(BadRead::Wrong, ImpactUnit::WrongRead, self.period));
                impacts.push(self.impact(ImpactUnit::SafetyViolation, self.findings.len()));
            }
            CountingRule::SlidingWindow(unit) => impacts.extend(self.bad_window_requests(unit)),
            CountingRule::Availability => impacts.extend(self.failed_requests(&subjects)),
            CountingRule::Latency => impacts.push(self.late_requests(&subjects)),
            CountingRule::Other => {
                // Of the remaining failures that clients see, only a lost write is about a request.
                let is_seen_by_clients = first.grade == Severity::Failure;
                if is_seen_by_clients && !subjects.is_empty() {
                    impacts.push(self.lost_writes(subjects));
                }
            }
        }
        impacts
    }

    fn bad_reads(
        &self,
        kind: BadRead,
        unit: ImpactUnit,
        period: Period,
    ) -> Option<Impact<'finding>> {
        self.count_requests(unit, &|read| {
            read.bad_read == Some(kind) && period.contains(read.ended)
        })
    }

    /// Counts the bad requests (failed, partial, stale or slow) behind the violations of a
    /// sliding-window property such as success rate.
    fn bad_window_requests(&self, unit: ImpactUnit) -> Option<Impact<'finding>> {
        let period = self.period_between_recoveries();
        let first_fault = self.run.faults.values().map(|fault| fault.began).min();
        self.count_requests(unit, &|request| {
            let is_bad = match unit {
                ImpactUnit::FailedRequest => request.outcome().is_none(),
                ImpactUnit::PartialResponse => request.is_partial(),
                ImpactUnit::StaleResponse => request.outcome() == Some(Outcome::OLD),
                // The remaining unit is `SlowRequest`. Requests that ended before the first fault
                // do not count.
                _ => {
                    request.is_slow(self.run.slo)
                        && first_fault.is_none_or(|began| request.ended >= began)
                }
            };
            is_bad && period.contains(request.ended)
        })
    }

    /// Returns the period from the property's last recovery before these violations, but not before
    /// the incident, to its recovery after them.
    ///
    /// One sliding window would not be enough: at low request rates, the bad requests behind a
    /// violation can span several windows.
    fn period_between_recoveries(&self) -> Period {
        let first = self.first();
        let previous_recovery = self
            .run
            .violations
            .iter()
            .filter(|finding| finding.property == first.property && finding.at < first.at)
            .filter_map(|finding| self.run.recovered_at(finding))
            .filter(|at| *at <= first.at)
            .max();
        // A period includes its start, so begin one microsecond after the recovery.
        let after_recovery = previous_recovery.map_or(Instant::ZERO, |at| Instant(at.0 + 1));
        let incident_start = self.period.start.min(first.at);
        Period {
            start: after_recovery.max(incident_start),
            end: self.run.recovered_at(self.last()).unwrap_or(self.run.end),
        }
    }

    /// Counts the failed requests in `subjects`, and those around them that have no finding.
    ///
    /// For example, a rejected request gets no finding if a write succeeded between it and the
    /// other failures. It still counts if it ended within `GRACE` of the outage.
    fn failed_requests(&self, subjects: &BTreeSet<RequestId>) -> Option<Impact<'finding>> {
        let is_subject = |request: &Request| subjects.contains(&request.operation.call);
        let first = self.run.requests.iter().find(|request| is_subject(request))?;
        let last = self.run.requests.iter().rfind(|request| is_subject(request))?;
        let shortly_before = Instant(first.ended.0.saturating_sub(GRACE.0));
        let outage =
            Period { start: self.period.start.max(shortly_before), end: last.ended + GRACE };

        // A failure that has a finding in another incident is counted in that incident.
        let reported: BTreeSet<RequestId> = self
            .run
            .violations
            .iter()
            .filter(|finding| finding.property == available::KIND.property)
            .filter_map(request_id)
            .collect();
        self.count_requests(ImpactUnit::FailedRequest, &|request| {
            let is_unreported_failure = request.status.is_failed()
                && outage.contains(request.ended)
                && !reported.contains(&request.operation.call);
            is_subject(request) || is_unreported_failure
        })
    }

    /// Counts the overdue requests if `subjects` includes one, and otherwise the slow requests.
    fn late_requests(&self, subjects: &BTreeSet<RequestId>) -> Impact<'finding> {
        if self.run.overdue().any(|request| subjects.contains(&request.call)) {
            return self.impact(ImpactUnit::OverdueRequest, self.run.overdue().count());
        }
        // A late abort is a failed request, and is not counted twice.
        let slow = self.count_requests(ImpactUnit::SlowRequest, &|request| {
            subjects.contains(&request.operation.call) && request.status != Status::Rejected
        });
        slow.unwrap_or_else(|| self.impact(ImpactUnit::SlowRequest, self.findings.len()))
    }

    /// Counts the writes that were lost permanently or, if all reappeared, all that were lost. Each
    /// write counts once, even if several findings are about it.
    fn lost_writes(&self, subjects: BTreeSet<RequestId>) -> Impact<'finding> {
        let mut lost = subjects;
        for finding in self.findings {
            lost.extend(self.run.lost_writes.in_event(finding));
        }
        let permanently_lost = lost.difference(&self.run.lost_writes.final_log).count();
        let count = if permanently_lost > 0 { permanently_lost } else { lost.len() };
        self.impact(ImpactUnit::LostWrite, count)
    }

    /// Returns the impact that consists of the matching requests, or `None` if none match.
    fn count_requests(
        &self,
        unit: ImpactUnit,
        is_match: &dyn Fn(&Request) -> bool,
    ) -> Option<Impact<'finding>> {
        let requests: Vec<&Request> =
            self.run.requests.iter().filter(|request| is_match(request)).collect();
        Impact::of_requests(unit, self.first(), &requests)
    }

    /// Returns an impact of the given size that lasts from the first finding to the last.
    fn impact(&self, unit: ImpactUnit, count: usize) -> Impact<'finding> {
        let first = self.first();
        let period = Period { start: first.at, end: self.last().at };
        Impact { unit, count: count as u64, period, first, timed_out: 0, rejected: 0 }
    }

    fn first(&self) -> &'finding Finding {
        self.findings[0]
    }

    fn last(&self) -> &'finding Finding {
        self.findings[self.findings.len() - 1]
    }
}

fn request_id(finding: &Finding) -> Option<RequestId> {
    match finding.subject {
        Subject::Call(client, serial) => Some((client, serial)),
        _ => None,
    }
}

impl<'a> Impact<'a> {
    /// Builds an impact from `requests`, in the order in which they ended. `None` if there are
    /// none.
    fn of_requests(unit: ImpactUnit, first: &'a Finding, requests: &[&Request]) -> Option<Self> {
        let count_with =
            |status| requests.iter().filter(|request| request.status == status).count() as u64;
        Some(Impact {
            unit,
            count: requests.len() as u64,
            period: Period { start: requests.first()?.ended, end: requests.last()?.ended },
            first,
            timed_out: count_with(Status::TimedOut),
            rejected: count_with(Status::Rejected),
        })
    }

    pub(crate) fn names(&self) -> PropertyNames {
        display_names::for_property(self.first.property)
    }

    pub(crate) fn is_no_progress(&self) -> bool {
        self.first.property == consensus_progress::KIND.property
    }

    /// Returns the failure class that clients observe when this property is violated. If no class
    /// corresponds to the property, returns the kind of violation, such as `safety violation`.
    pub(crate) fn class(&self) -> String {
        if self.unit == ImpactUnit::WrongRead {
            return FailureClass::Value.title().to_owned();
        }
        let names = self.names();
        match names.class {
            Some(class) => class.title().to_owned(),
            None => format!("{} violation", names.category().title()),
        }
    }

    /// Returns the singular noun for what this impact counts, such as `lost write`. Returns `None`
    /// if it only counts violations.
    pub(crate) fn noun(&self) -> Option<&'static str> {
        match self.unit {
            ImpactUnit::LostWrite => Some("lost write"),
            ImpactUnit::WrongRead => Some("corrupt read"),
            ImpactUnit::StaleRead => Some("stale read"),
            ImpactUnit::StaleResponse => Some("stale response"),
            ImpactUnit::FailedRequest => Some("failed request"),
            ImpactUnit::PartialResponse => Some("partial response"),
            ImpactUnit::SlowRequest => Some("slow request"),
            ImpactUnit::OverdueRequest => Some("overdue request"),
            ImpactUnit::SafetyViolation | ImpactUnit::Stall => None,
        }
    }

    /// Names the anomaly: `lost writes`, `split-brain`.
    pub(crate) fn title(&self) -> String {
        match self.noun() {
            Some(noun) => english::noun(self.count, noun),
            // Clients saw a safety violation, but no single read or write was counted as bad.
            None if self.first.grade == Severity::Failure && self.unit.is_safety() => {
                "inconsistent reads".to_owned()
            }
            None => self.names().violation.to_owned(),
        }
    }

    /// Describes the impact in a sentence without a full stop, such as `3 requests failed`. With
    /// `total`, writes `3 of 50 requests failed`.
    pub(crate) fn sentence(&self, total: Option<u64>) -> String {
        let were = english::agree(self.count, "was", "were");
        let share = |noun| self.share(noun, total);
        match self.unit {
            ImpactUnit::LostWrite => {
                format!("{} {were} lost", english::count(self.count, "acknowledged write"))
            }
            ImpactUnit::WrongRead => {
                format!("{} returned a wrong value", english::count(self.count, "read"))
            }
            ImpactUnit::StaleRead => {
                format!("{} returned a stale value", english::count(self.count, "read"))
            }
            ImpactUnit::StaleResponse => format!("{} {were} stale", share("response")),
            ImpactUnit::FailedRequest if self.rejected == self.count => {
                format!("{} {were} rejected or aborted", share("request"))
            }
            ImpactUnit::FailedRequest if self.timed_out == 0 => {
                format!("{} failed", share("request"))
            }
            ImpactUnit::FailedRequest if self.timed_out == self.count => {
                format!("{} timed out", share("request"))
            }
            ImpactUnit::FailedRequest => format!("{} failed or timed out", share("request")),
            ImpactUnit::PartialResponse => format!("{} {were} incomplete", share("response")),
            ImpactUnit::SlowRequest => format!("{} {were} slow", share("request")),
            ImpactUnit::OverdueRequest => format!("{} {were} overdue at the end", share("request")),
            ImpactUnit::SafetyViolation | ImpactUnit::Stall => english::capitalised(&self.title()),
        }
    }

    /// Formats the count with a noun: `3 requests`, or with a total `3 of 50 requests`.
    fn share(&self, noun: &str, total: Option<u64>) -> String {
        match total {
            Some(total) => {
                format!("{} of {}", english::thousands(self.count), english::count(total, noun))
            }
            None => english::count(self.count, noun),
        }
    }
}
