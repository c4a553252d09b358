//! Failures: the ways in which a system's service deviates from its specification.

use std::borrow::Cow;
use std::cmp::Reverse;

use super::findings::Episode;
use super::requests::QUIET;
use super::{Assessment, Levels, Requests, Scope, properties};
use crate::lab::service_levels::{Indicator, Recovery, Stats};
use crate::lab::session::request_log::Counts;
use crate::oracles::display_names::{self, FailureClass};
use crate::oracles::errors::integrity;
use crate::oracles::failures::windowed_slos::SLOWDOWN_KIND;
use crate::oracles::{Finding, Severity};
use crate::sim::collections::Sort;
use crate::sim::{Instant, Span};

#[derive(Clone, Debug)]
pub(crate) struct Failure<'a> {
    pub kind: FailureKind<'a>,
    /// Whether the service is correct again. Permanent damage, such as a lost write, is never over.
    pub is_over: bool,
}

/// The kinds of failure, most serious first.
#[derive(Clone, Debug)]
pub(crate) enum FailureKind<'a> {
    /// A guarantee to clients was violated. This is the newest finding of its property.
    Violation(&'a Finding),
    /// A Byzantine node has served values that no client wrote. No guarantee covers its own responses.
    ForgedReads,
    /// Requests timed out, or were rejected or aborted.
    Failed,
    /// A liveness property was violated, such as progress or the detection of a crash.
    Stall(Cow<'a, Finding>),
    /// Requests took, or are taking, longer than the SLO allows.
    Slow,
    /// Requests to a service graph are stuck, slower than before, or get partial responses.
    Degraded(FailureClass),
    /// A service graph misses an objective of its SLO.
    MissedSlo(FailureClass),
}

impl<'a> Failure<'a> {
    /// Returns the class that clients observe, or `None` for a liveness failure.
    pub(crate) fn class(&self) -> Option<FailureClass> {
        Some(match self.kind {
            FailureKind::Violation(finding) => {
                display_names::for_property(finding.property).class.unwrap_or(FailureClass::Value)
            }
            FailureKind::ForgedReads => FailureClass::Value,
            FailureKind::Failed => FailureClass::Omission,
            FailureKind::Stall(_) => return None,
            FailureKind::Slow => FailureClass::Timing,
            FailureKind::Degraded(class) | FailureKind::MissedSlo(class) => class,
        })
    }

    pub(crate) fn finding(&self) -> Option<&Finding> {
        match &self.kind {
            FailureKind::Stall(finding) => Some(finding),
            _ => self.violation(),
        }
    }

    pub(crate) const fn violation(&self) -> Option<&'a Finding> {
        match self.kind {
            FailureKind::Violation(finding) => Some(finding),
            _ => None,
        }
    }

    pub(super) fn order(&self) -> impl Ord + use<> {
        let kind = match self.kind {
            FailureKind::Violation(_) => 0,
            FailureKind::ForgedReads => 1,
            FailureKind::Failed => 2,
            FailureKind::Stall(_) => 3,
            FailureKind::Slow => 4,
            FailureKind::Degraded(_) | FailureKind::MissedSlo(_) => 5,
        };
        (self.is_over, kind, self.finding().map(|it| (properties::rank(it), Reverse(it.at))))
    }
}

pub(super) fn list<'a>(
    run: &Assessment<'a>,
    scope: Scope<'_>,
    requests: &Requests,
) -> Vec<Failure<'a>> {
    let mut failures = found(run, scope);
    let levels = run.levels.as_ref();
    let is_over = match levels {
        Some(levels) => !levels.is_degraded() && !fails_now(run, levels, requests),
        None => !requests.is_failing && requests.overdue == 0,
    };
    if requests.counts.wrong_reads > 0 && !is_misreading_reported(run) {
        let is_over = run.active_fault().is_none();
        failures.push(Failure { kind: FailureKind::ForgedReads, is_over });
    }
    if requests.counts.failed() > 0 {
        failures.push(Failure { kind: FailureKind::Failed, is_over });
    }
    if requests.counts.slow > 0 || requests.overdue > 0 {
        failures.push(Failure { kind: FailureKind::Slow, is_over });
    }
    if let Some(levels) = levels {
        let on_time = run.session.scenario().bounds.on_time;
        let is_first = failures.iter().all(|it| matches!(it.kind, FailureKind::Stall(_)));
        match degradation(levels, on_time).filter(|_| is_first) {
            Some(class) => failures.push(Failure { kind: FailureKind::Degraded(class), is_over }),
            None if is_first => failures.extend(missed_slo(levels)),
            None => {}
        }
    }
    failures.order_by_key(Failure::order);
    let mut seen = Vec::new();
    failures.retain(|failure| {
        let Some(finding) = failure.finding() else { return true };
        let name = display_names::for_property(finding.property).violation;
        let is_new = !seen.contains(&name);
        seen.push(name);
        is_new
    });
    failures
}

/// Returns whether an oracle has found a violation to which wrong reads belong.
fn is_misreading_reported(run: &Assessment<'_>) -> bool {
    run.all_findings().any(|finding| {
        properties::is_bad_read(finding) || properties::is(finding, &[&integrity::KIND])
    })
}

/// Lists the failures that oracles found.
fn found<'a>(run: &Assessment<'a>, scope: Scope<'_>) -> Vec<Failure<'a>> {
    let violations_since = run.violations_since(scope);
    let log = run.session.requests();
    let last_bad_read = log.last(run.session.next_record(), Counts::wrong);
    let last_bad_read = last_bad_read.map(|read| read.at);
    let failure = |Episode { finding, ended }: Episode<'a>| match finding.grade {
        Severity::Deviation => None,
        // A corrupt value is an error until a client reads one.
        Severity::Breach
            if last_bad_read.is_none() || !properties::is(finding, &[&integrity::KIND]) =>
        {
            None
        }
        Severity::Stall if run.is_error(finding) => None,
        Severity::Stall => Some((FailureKind::Stall(Cow::Borrowed(finding)), ended.is_some())),
        // The service levels measure a slowdown more precisely than this oracle does.
        _ if properties::is(finding, &[&SLOWDOWN_KIND]) && ended.is_some() => None,
        _ if properties::is_rate(finding) || properties::is_permanent(finding) => {
            Some((FailureKind::Violation(finding), ended.is_some()))
        }
        // The oracle reports only the first incorrect read of each key, so ask the request log.
        Severity::Failure | Severity::Breach => {
            let last: Instant = finding.at.max(last_bad_read.unwrap_or_default());
            let is_healed = !run.faults.is_empty() && run.active_fault().is_none();
            let is_over = is_healed && run.ago(last) > QUIET;
            (last >= violations_since).then_some((FailureKind::Violation(finding), is_over))
        }
    };
    let failures = run.findings.since(scope.since).filter_map(failure);
    let silent = run.session.panel().silent_stalls(run.now).filter(|it| !run.is_error(it));
    let silent = silent.map(|finding| (FailureKind::Stall(Cow::Owned(finding)), false));
    failures.chain(silent).map(|(kind, is_over)| Failure { kind, is_over }).collect()
}

/// Returns whether requests to a service graph have failed lately. If some failed even before the
/// fault, that is no sign of the fault's effect.
pub(super) fn fails_now(run: &Assessment<'_>, levels: &Levels, requests: &Requests) -> bool {
    let is_unusual = levels.measured.overall().before.failed() == 0;
    let is_recent = |at| run.faults.is_empty() || is_unusual && run.ago(at) <= QUIET;
    requests.last_bad.is_some_and(|last| is_recent(last.at))
}

/// Detects a failure that shows only in a service graph's service levels. Slower responses count
/// only if their p99 latency exceeds `on_time`.
fn degradation(levels: &Levels, on_time: Span) -> Option<FailureClass> {
    let all = levels.measured.overall();
    // With several faults, degradation that has ended may belong to an older one.
    let was_degraded = levels.measured.faults.len() == 1 && all.recovery > Recovery::Unaffected;
    degradation_class(&[all.during, all.after], on_time)
        .filter(|_| levels.is_degraded() || was_degraded)
}

/// Returns how the requests of some periods suffered, if they did. The first period decides.
pub(super) fn degradation_class(periods: &[Stats], on_time: Span) -> Option<FailureClass> {
    let is_harmed = periods.iter().any(|it| it.overdue + it.partial > 0 || it.p99 > Some(on_time));
    let is_partial = periods[0].partial > 0 && periods[0].overdue == 0;
    is_harmed.then_some(if is_partial { FailureClass::Value } else { FailureClass::Timing })
}

fn missed_slo<'a>(levels: &Levels) -> Option<Failure<'a>> {
    let class = match levels.first_missed_slo()?.indicator {
        Indicator::Success | Indicator::Goodput | Indicator::DeadLetters => FailureClass::Omission,
        Indicator::Complete => FailureClass::Value,
        Indicator::P50 | Indicator::P99 | Indicator::Recovery | Indicator::Age => {
            FailureClass::Timing
        }
    };
    Some(Failure { kind: FailureKind::MissedSlo(class), is_over: false })
}
