//! Failures: the ways in which a system's service deviates from its specification.
//!
//! [`list`] collects the failures of a period from three sources: the oracles' findings, the
//! request counts and, for a service graph, the measured service levels.
//!
//! A *finding* is the report of an oracle (a property checker), and an *episode* is a finding with
//! the time at which it ended. Some findings are about an *error*, an incorrect internal state that
//! clients do not see. Those are left to `errors`.

use std::borrow::Cow;
use std::cmp::Reverse;

use faultlab_protocols::oracles::display_names::{self, FailureClass};
use faultlab_protocols::oracles::errors::integrity;
use faultlab_protocols::oracles::failures::windowed_slos::SLOWDOWN_KIND;
use faultlab_protocols::oracles::{Finding, Severity};
use faultlab_sim::{Instant, Span};

use super::findings::Episode;
use super::requests::QUIET;
use super::{Assessment, Levels, Requests, Scope, properties};
use crate::service_levels::{Indicator, Stats};
use crate::session::request_log::Counts;

#[derive(Clone, Debug)]
pub struct Failure<'a> {
    pub kind: FailureKind<'a>,
    /// Whether the service is correct again. Permanent damage, such as a lost write, is never over.
    pub is_over: bool,
}

/// The kinds of failure, most serious first.
#[derive(Clone, Debug)]
pub enum FailureKind<'a> {
    /// A guarantee to clients was violated. This is the newest finding of its property.
    Violation(&'a Finding),
    /// Reads have returned values that no client wrote, and no oracle has reported that. Only a
    /// custom protocol can lack such an oracle.
    ForgedReads,
    /// Requests timed out, or were rejected or aborted.
    Failed,
    /// A liveness property was violated, such as progress or the detection of a crash. The finding
    /// is owned if no oracle has raised it, and it was computed for the present moment.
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
    pub fn class(&self) -> Option<FailureClass> {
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

    pub fn finding(&self) -> Option<&Finding> {
        match &self.kind {
            FailureKind::Stall(finding) => Some(finding),
            _ => self.violation(),
        }
    }

    pub const fn violation(&self) -> Option<&'a Finding> {
        match self.kind {
            FailureKind::Violation(finding) => Some(finding),
            _ => None,
        }
    }

    /// Returns a sort key that puts ongoing failures first, and then the most serious.
    pub(super) fn order(&self) -> impl Ord + use<> {
        let kind = match self.kind {
            FailureKind::Violation(_) => 0,
            FailureKind::ForgedReads => 1,
            FailureKind::Failed => 2,
            FailureKind::Stall(_) => 3,
            FailureKind::Slow => 4,
            FailureKind::Degraded(_) | FailureKind::MissedSlo(_) => 5,
        };
        let finding =
            self.finding().map(|finding| (properties::rank(finding), Reverse(finding.at)));
        (self.is_over, kind, finding)
    }

    pub(super) const fn is_stall(&self) -> bool {
        matches!(self.kind, FailureKind::Stall(_))
    }
}

/// Lists the failures of a period. Those that are going on come first, and then the most serious.
pub(super) fn list<'a>(
    run: &Assessment<'a>,
    scope: Scope<'_>,
    requests: &Requests,
) -> Vec<Failure<'a>> {
    let mut failures = found_by_oracles(run, scope);

    let is_over = has_service_recovered(run, requests);
    if requests.counts.wrong_reads > 0 && !are_wrong_reads_reported(run) {
        let is_healed = run.active_fault().is_none();
        failures.push(Failure { kind: FailureKind::ForgedReads, is_over: is_healed });
    }
    if requests.counts.failed() > 0 {
        failures.push(Failure { kind: FailureKind::Failed, is_over });
    }
    if requests.counts.slow > 0 || requests.overdue > 0 {
        failures.push(Failure { kind: FailureKind::Slow, is_over });
    }

    // The service levels are consulted only if nothing above says how requests suffered.
    if let Some(levels) = &run.levels
        && failures.iter().all(Failure::is_stall)
    {
        match degradation(levels, run.session.scenario().bounds.on_time) {
            Some(class) => failures.push(Failure { kind: FailureKind::Degraded(class), is_over }),
            None => failures.extend(missed_slo(levels)),
        }
    }

    failures.sort_by_key(Failure::order);
    without_repeats(failures)
}

fn has_service_recovered(run: &Assessment<'_>, requests: &Requests) -> bool {
    match &run.levels {
        Some(levels) => !levels.is_degraded() && !fails_now(run, levels, requests),
        None => !requests.is_failing && requests.overdue == 0,
    }
}

/// Keeps only the first of the failures whose violations have the same display name.
fn without_repeats(failures: Vec<Failure<'_>>) -> Vec<Failure<'_>> {
    let mut names = Vec::new();
    let mut distinct = Vec::new();
    for failure in failures {
        if let Some(finding) = failure.finding() {
            let name = display_names::for_property(finding.property).violation;
            if names.contains(&name) {
                continue;
            }
            names.push(name);
        }
        distinct.push(failure);
    }
    distinct
}

/// Returns whether an oracle has found a violation to which wrong reads belong.
fn are_wrong_reads_reported(run: &Assessment<'_>) -> bool {
    run.all_findings().any(|finding| {
        properties::is_bad_read(finding) || properties::is(finding, &[&integrity::KIND])
    })
}

fn found_by_oracles<'a>(run: &Assessment<'a>, scope: Scope<'_>) -> Vec<Failure<'a>> {
    let violations_since = run.violations_since(scope);
    let log = run.session.requests();
    let last_bad_read = log.last(run.session.next_record(), Counts::wrong).map(|read| read.at);

    let mut failures = Vec::new();
    for episode in run.findings.since(scope.since) {
        failures.extend(failure_of(run, episode, violations_since, last_bad_read));
    }
    // A silent stall arises only because time passes, so no oracle has raised a finding for it.
    for stall in run.session.oracles().silent_stalls(run.now) {
        if !run.is_error(&stall) {
            failures.push(Failure { kind: FailureKind::Stall(Cow::Owned(stall)), is_over: false });
        }
    }
    failures
}

/// Returns the failure that an episode reports, unless it is only an error or no longer current.
/// `last_bad_read` is the time of the run's last incorrect read.
fn failure_of<'a>(
    run: &Assessment<'_>,
    episode: Episode<'a>,
    violations_since: Instant,
    last_bad_read: Option<Instant>,
) -> Option<Failure<'a>> {
    let finding = episode.finding;
    if !is_seen_by_clients(run, finding, last_bad_read.is_some()) {
        return None;
    }
    let has_ended = episode.ended.is_some();
    if finding.grade == Severity::Stall {
        let kind = FailureKind::Stall(Cow::Borrowed(finding));
        return Some(Failure { kind, is_over: has_ended });
    }

    // The service levels measure a slowdown more precisely than this oracle does.
    if has_ended && properties::is(finding, &[&SLOWDOWN_KIND]) {
        return None;
    }
    let kind = FailureKind::Violation(finding);
    // A rate is over when its oracle says so, and permanent damage does not fade with time.
    if properties::is_rate(finding) || properties::is_permanent(finding) {
        return Some(Failure { kind, is_over: has_ended });
    }

    // What remains is a single event, such as a stale read. The oracle reports only the first
    // incorrect read of each key, so take the time of the last from the request log.
    let last_seen = finding.at.max(last_bad_read.unwrap_or_default());
    let is_from_earlier_fault = last_seen < violations_since;
    if is_from_earlier_fault {
        return None;
    }
    Some(Failure { kind, is_over: run.are_all_faults_healed() && run.ago(last_seen) > QUIET })
}

/// Returns whether a finding is about the service that clients get, and not only about internal
/// state.
fn is_seen_by_clients(run: &Assessment<'_>, finding: &Finding, has_bad_read: bool) -> bool {
    match finding.grade {
        // A tolerated error, such as a lagging replica.
        Severity::Deviation => false,
        // A violated invariant. Only a corrupt value becomes a failure, once a client reads one.
        Severity::Breach => has_bad_read && properties::is(finding, &[&integrity::KIND]),
        Severity::Stall => !run.is_error(finding),
        Severity::Failure => true,
    }
}

/// Returns whether requests to a service graph have been slow or failed lately.
pub(super) fn fails_now(run: &Assessment<'_>, levels: &Levels, requests: &Requests) -> bool {
    let Some(last_bad) = requests.last_bad else { return false };
    // Without a fault, any such request in the period counts.
    if run.faults.is_empty() {
        return true;
    }
    // If requests failed even before the fault, another failure does not show that the fault had an
    // effect.
    let failed_before_fault = levels.measured.overall().before.failed();
    failed_before_fault == 0 && run.ago(last_bad.at) <= QUIET
}

/// Detects a failure that shows only in a service graph's service levels. Slower responses count
/// only if their p99 latency exceeds `on_time`.
fn degradation(levels: &Levels, on_time: Span) -> Option<FailureClass> {
    let overall = levels.measured.overall();
    // With several faults, degradation that has ended may belong to an older one.
    let was_degraded = levels.measured.faults.len() == 1 && overall.recovery.was_degraded();
    if !levels.is_degraded() && !was_degraded {
        return None;
    }
    degradation_class(&[overall.during, overall.after], on_time)
}

/// Returns how the requests of some periods suffered, if they did. The first period decides the
/// class.
pub(super) fn degradation_class(periods: &[Stats], on_time: Span) -> Option<FailureClass> {
    let is_harmed = |stats: &Stats| stats.overdue + stats.partial > 0 || stats.p99 > Some(on_time);
    if !periods.iter().any(is_harmed) {
        return None;
    }
    let is_only_partial = periods[0].partial > 0 && periods[0].overdue == 0;
    Some(if is_only_partial { FailureClass::Value } else { FailureClass::Timing })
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
