//! The size of a failure: how many requests, writes or violations it comprises.
//!
//! Sizes are counted from the run. The number of findings is not the size, because one finding may
//! cover a key, a failover or a window of time.

use std::collections::BTreeSet;

use super::collect_run_data::{Measured, Request};
use crate::causes::counterfactual::rerun::GRACE;
use crate::english;
use crate::lab::session::read_checker::BadRead;
use crate::lab::session::request_log::Status;
use crate::oracles::display_names::{Category, FailureClass, PropertyNames};
use crate::oracles::errors::integrity;
use crate::oracles::failures::windowed_slos::{FRESH, SERVED, SLOWDOWN_KIND, WHOLE};
use crate::oracles::failures::{available, latency_slo, linearizable, regular_register};
use crate::oracles::progress::consensus_progress;
use crate::oracles::{Finding, Severity, Subject, display_names};
use crate::sim::collections::Sort;
use crate::sim::{Address, Instant, Outcome};

/// What a failure's size is measured in, such as lost writes. Ordered from most to least serious.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ImpactUnit {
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
    pub fn is_safety(self) -> bool {
        self <= ImpactUnit::SafetyViolation
    }
}

/// All violations of one property, in a run or in one incident.
#[derive(Clone, Debug)]
pub struct Impact<'a> {
    pub unit: ImpactUnit,
    pub count: u64,
    /// The times of the first and the last counted request, write or violation.
    pub period: (Instant, Instant),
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
pub fn impacts<'a>(
    run: &Measured,
    findings: &[&'a Finding],
    period: (Instant, Instant),
) -> Vec<Impact<'a>> {
    let properties: BTreeSet<&str> = findings.iter().map(|finding| finding.property).collect();
    let mut impacts = Vec::new();
    for property in properties {
        let mut these = findings.to_vec();
        these.retain(|finding| finding.property == property);
        these.order_by_key(|finding| finding.at);
        impacts.extend(property_impacts(run, &these, period));
    }
    // Sort by kind of harm, most serious first. For the same kind, failures that clients saw come
    // before invariant violations, and a specific stall comes before a general lack of progress.
    impacts.order_by_key(|impact| {
        let first = impact.first;
        (impact.unit, first.grade == Severity::Breach, impact.is_no_progress(), first.at)
    });
    impacts
}

/// Counts the impacts of the whole run, worst first. Every failed request counts, as in the lanes.
pub fn of_whole_run(run: &Measured) -> Vec<Impact<'_>> {
    let mut all = impacts(run, &Vec::from_iter(&run.violations), (Instant::ZERO, run.end));
    let failed: Vec<&Request> =
        run.requests.iter().filter(|request| request.status.is_failed()).collect();
    for impact in &mut all {
        if impact.first.property == available::KIND.property
            && let Some(whole) = Impact::of_requests(impact.unit, impact.first, &failed)
        {
            *impact = whole;
        }
    }
    all
}

fn property_impacts<'a>(
    run: &Measured,
    findings: &[&'a Finding],
    (since, until): (Instant, Instant),
) -> Vec<Impact<'a>> {
    let (Some(&first), Some(last)) = (findings.first(), findings.last()) else { return Vec::new() };
    let property = first.property;
    let counted = |unit, count: usize| {
        let period = (first.at, last.at);
        Impact { unit, count: count as u64, period, first, timed_out: 0, rejected: 0 }
    };
    let of_requests = |unit, requests: Vec<&Request>| Impact::of_requests(unit, first, &requests);
    let calls: BTreeSet<_> = findings.iter().filter_map(|finding| request_id(finding)).collect();
    let mut impacts: Vec<Impact> = Vec::new();
    if [linearizable::KIND.property, regular_register::KIND.property].contains(&property) {
        for (unit, kind) in
            [(ImpactUnit::WrongRead, BadRead::Wrong), (ImpactUnit::StaleRead, BadRead::Stale)]
        {
            let reads = run.requests.iter().filter(|request| request.read == Some(kind));
            let reads = reads.filter(|read| (first.at..=until).contains(&read.ended));
            impacts.extend(of_requests(unit, reads.collect()));
        }
    } else if property == integrity::KIND.property {
        let reads = run.requests.iter().filter(|request| {
            request.read == Some(BadRead::Wrong) && (since..=until).contains(&request.ended)
        });
        impacts.extend(of_requests(ImpactUnit::WrongRead, reads.collect()));
        impacts.push(counted(ImpactUnit::SafetyViolation, findings.len()));
    } else if let Some((unit, mut requests)) = bad_window_requests(run, findings) {
        requests.retain(|request| request.ended >= since.min(first.at));
        impacts.extend(of_requests(unit, requests));
    } else if property == available::KIND.property {
        impacts.extend(of_requests(ImpactUnit::FailedRequest, failed_requests(run, &calls, since)));
    } else if property == latency_slo::KIND.property {
        // A late abort is a failed request, and is not counted twice.
        let slow = run.requests.iter().filter(|request| {
            calls.contains(&request.operation.call) && request.status != Status::Rejected
        });
        impacts.push(if run.overdue().any(|request| calls.contains(&request.call)) {
            counted(ImpactUnit::OverdueRequest, run.overdue().count())
        } else {
            of_requests(ImpactUnit::SlowRequest, slow.collect())
                .unwrap_or_else(|| counted(ImpactUnit::SlowRequest, findings.len()))
        });
    } else if first.grade == Severity::Failure && !calls.is_empty() {
        // The branches above handle the other client-visible failures, so findings that name a
        // request here are lost writes. Count each write once, even if several findings name it.
        let lost = findings.iter().flat_map(|finding| run.lost_writes(finding)).chain(calls);
        let lost: BTreeSet<_> = lost.collect();
        let permanently_lost =
            Some(lost.difference(&run.final_log_writes).count()).filter(|count| *count > 0);
        impacts.push(counted(ImpactUnit::LostWrite, permanently_lost.unwrap_or(lost.len())));
    }
    if impacts.is_empty() {
        let is_safety = display_names::for_property(property).category() == Category::Safety;
        let unit = if is_safety { ImpactUnit::SafetyViolation } else { ImpactUnit::Stall };
        impacts.push(counted(unit, findings.len()));
    }
    impacts
}

/// Lists the failed `calls`, and the rejections around them that no oracle has reported because a
/// write succeeded in between.
fn failed_requests<'a>(
    run: &'a Measured,
    calls: &BTreeSet<(Address, u32)>,
    since: Instant,
) -> Vec<&'a Request> {
    let is_own = |request: &&Request| calls.contains(&request.operation.call);
    let ends: Vec<Instant> =
        run.requests.iter().filter(is_own).map(|request| request.ended).collect();
    let (Some(&first), Some(&last)) = (ends.first(), ends.last()) else { return Vec::new() };
    let period = since.max(Instant(first.0.saturating_sub(GRACE.0)))..=last + GRACE;
    let outages = run.violations.iter().filter(|found| found.property == available::KIND.property);
    let reported: BTreeSet<_> = outages.filter_map(request_id).collect();
    let is_unreported = |request: &Request| {
        request.status.is_failed()
            && period.contains(&request.ended)
            && !reported.contains(&request.operation.call)
    };
    run.requests.iter().filter(|request| is_own(request) || is_unreported(request)).collect()
}

fn request_id(finding: &Finding) -> Option<(Address, u32)> {
    match finding.subject {
        Subject::Call(client, serial) => Some((client, serial)),
        _ => None,
    }
}

/// Returns the bad requests (failed, partial, slow or stale) behind findings of a sliding-window
/// property such as success rate. Returns `None` for other properties.
fn bad_window_requests<'a>(
    run: &'a Measured,
    findings: &[&Finding],
) -> Option<(ImpactUnit, Vec<&'a Request>)> {
    let kinds = [
        (SERVED.property, ImpactUnit::FailedRequest, None),
        (WHOLE.property, ImpactUnit::PartialResponse, Some(Outcome::IN_PART)),
        (SLOWDOWN_KIND.property, ImpactUnit::SlowRequest, None),
        (FRESH.property, ImpactUnit::StaleResponse, Some(Outcome::OLD)),
    ];
    let property = findings.first()?.property;
    let is_slowdown = property == SLOWDOWN_KIND.property;
    let (_, unit, bad) = kinds.into_iter().find(|(name, ..)| *name == property)?;
    // Count the bad requests since this property last recovered, or since the run began. One
    // sliding window is not enough: at low request rates, the bad requests behind a violation can
    // span several windows.
    let (first, last) = (findings.first()?, findings.last()?);
    let earlier = run.violations.iter().filter(|it| it.property == property && it.at < first.at);
    let begin = earlier.filter_map(|it| run.recovered_at(it)).filter(|at| *at <= first.at).max();
    let period = begin.map_or(Instant::ZERO, |at| Instant(at.0 + 1))
        ..=run.recovered_at(last).unwrap_or(run.end);
    let first_fault = run.faults.values().map(|activity| activity.began).min();
    let requests = run.requests.iter().filter(|request| {
        let is_bad = match request.success() {
            Some(latency) if is_slowdown => latency > run.slo && Some(request.ended) >= first_fault,
            _ => !is_slowdown && request.operation.returned.map(|(_, outcome)| outcome) == bad,
        };
        is_bad && period.contains(&request.ended)
    });
    Some((unit, requests.collect()))
}

impl<'a> Impact<'a> {
    fn of_requests(unit: ImpactUnit, first: &'a Finding, requests: &[&Request]) -> Option<Self> {
        let with =
            |status| requests.iter().filter(|request| request.status == status).count() as u64;
        Some(Impact {
            unit,
            count: requests.len() as u64,
            period: (requests.first()?.ended, requests.last()?.ended),
            first,
            timed_out: with(Status::TimedOut),
            rejected: with(Status::Rejected),
        })
    }

    pub fn names(&self) -> PropertyNames {
        display_names::for_property(self.first.property)
    }

    pub fn is_no_progress(&self) -> bool {
        self.first.property == consensus_progress::KIND.property
    }

    /// Returns the failure class that clients observe when this property is violated. If no class
    /// corresponds to the property, returns the kind of violation, such as `safety violation`.
    pub fn class(&self) -> String {
        if self.unit == ImpactUnit::WrongRead {
            return FailureClass::Value.title().to_owned();
        }
        let names = self.names();
        let unobserved = || format!("{} violation", names.category().title());
        names.class.map_or_else(unobserved, |class| FailureClass::title(class).to_owned())
    }

    /// Returns the singular noun for what this impact counts, such as `lost write`. Returns `None`
    /// if it only counts violations.
    pub fn noun(&self) -> Option<&'static str> {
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
    pub fn title(&self) -> String {
        match self.noun() {
            Some(noun) => english::noun(self.count, noun),
            None if self.first.grade == Severity::Failure && self.unit.is_safety() => {
                "inconsistent reads".to_owned()
            }
            None => self.names().violation.to_owned(),
        }
    }

    /// Describes the impact in a sentence without a full stop, such as `3 requests failed`. With
    /// `total`, writes `3 of 50 requests failed`.
    pub fn sentence(&self, total: Option<u64>) -> String {
        let were = english::agree(self.count, "was", "were");
        let share = |noun: &str| match total {
            Some(total) => {
                format!("{} of {}", english::thousands(self.count), english::count(total, noun))
            }
            None => english::count(self.count, noun),
        };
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
            ImpactUnit::FailedRequest => match self.timed_out {
                _ if self.rejected == self.count => {
                    format!("{} {were} rejected or aborted", share("request"))
                }
                0 => format!("{} failed", share("request")),
                all if all == self.count => format!("{} timed out", share("request")),
                _ => format!("{} failed or timed out", share("request")),
            },
            ImpactUnit::PartialResponse => format!("{} {were} incomplete", share("response")),
            ImpactUnit::SlowRequest => format!("{} {were} slow", share("request")),
            ImpactUnit::OverdueRequest => format!("{} {were} overdue at the end", share("request")),
            ImpactUnit::SafetyViolation | ImpactUnit::Stall => english::capitalised(&self.title()),
        }
    }
}

/// Counts the requests that failed.
pub fn count_unsuccessful(run: &Measured) -> u64 {
    run.count(|request| request.status.is_failed())
}
