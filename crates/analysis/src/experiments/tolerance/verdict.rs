//! Runs one attack of the tolerance table, collects its measurements, and reduces them to a verdict
//! such as "degraded".
//!
//! An *attack* is a set of faults, and a *finding* is a property checker's report that something
//! went wrong. Requests are counted in *windows*, which leave out the time that a failover may
//! take:
//!
//! ```text
//! 0     3 s      5 s              11 s               18 s
//! |-----|--------|----------------|------------------|
//!       attack   |<---------- one window ----------->|   permanent fault
//!                |<--- first ---->|<---- second ---->|   temporary fault
//! ```

use std::ops::Range;

use faultlab_lab::assessment::{Assessment, FaultEffect, properties};
use faultlab_lab::session::request_log::FinishedRequest;
use faultlab_lab::{Scenario, Session};
use faultlab_protocols::oracles::errors::atomic_commit::in_doubt::{IN_DOUBT, NON_BLOCKING};
use faultlab_protocols::oracles::errors::{
    false_suspicion, integrity, membership_accuracy, validity,
};
use faultlab_protocols::oracles::failures::{durable, order_delivery};
use faultlab_protocols::oracles::progress::{
    eventual_delivery, membership_completeness, strong_completeness,
};
use faultlab_protocols::oracles::{Finding, Kind};
use faultlab_protocols::protocols::facts::Sign;
use faultlab_sim::{Instant, Span};

use super::Verdict;
use super::attacks::START;
use super::clusters::{END, Service};

/// How often a run is checked for a violation, which ends it early.
const SLICE: Span = Span::millis(250);
/// Requests count from 2 s after the injection, which allows for a failover.
const COUNTED: Range<Span> = Span(START.0 + 2_000_000)..END;
/// The start of a second window, 2 s after the longest temporary fault has ended.
const RECOVERED: Span = Span::secs(11);

/// The percentage of a window's requests that must succeed within the SLO.
const GOOD_PERCENT_MIN: usize = 99;

/// The requests that clients sent during one period.
#[derive(Debug)]
pub(super) struct Window {
    pub(super) period: Range<Span>,
    pub(super) requests: usize,
    /// The number of requests that succeeded within the SLO.
    pub(super) in_time: usize,
    pub(super) writes_succeeded: usize,
    /// When the first request that failed or was late ended.
    first_miss: Option<Instant>,
}

/// What one run showed.
#[derive(Debug)]
pub(super) struct Observations {
    pub(super) service: Service,
    /// The first violation of a safety property that the protocol claims. It ends the run.
    pub(super) violation: Option<Finding>,
    /// The first harm of a kind that the protocol does not promise to prevent.
    pub(super) unpromised: Option<Finding>,
    pub(super) windows: Vec<Window>,
    /// Whether any participant waited unusually long for a transaction's outcome.
    pub(super) was_in_doubt: bool,
    /// When a transaction was reported as blocked, if it still is at the end.
    pub(super) blocked: Option<Instant>,
    /// When the replicas were reported as divergent, if they still are at the end.
    pub(super) divergent: Option<Instant>,
    /// When a crash was reported as undetected, if it still is at the end.
    pub(super) undetected_crash: Option<Instant>,
    /// When a failure detector first suspected a live node.
    pub(super) false_suspicion: Option<Instant>,
    /// When a detector first reported a node as failed, after some node had crashed.
    pub(super) first_detection: Option<Instant>,
}

/// A run's verdict, and the time at which it first shows.
pub(super) struct Judgement {
    pub(super) verdict: Verdict,
    pub(super) at: Instant,
}

impl Observations {
    /// Runs the scenario. `is_temporary` tells whether its faults heal.
    pub(super) fn of(scenario: &Scenario, seed: u64, service: Service, is_temporary: bool) -> Self {
        let session = run_until_violation(scenario, seed, service);
        let run = Assessment::of(&session);

        let violation = run.all_findings().find(|finding| is_claimed_safety(service, finding));
        let unpromised = run.all_findings().find(|finding| is_unpromised(finding));
        let completeness = [&membership_completeness::KIND, &strong_completeness::KIND];
        let false_suspicion = match service {
            Service::Detector => first_reported(&run, &false_suspicion::KIND),
            // Elsewhere a suspicion is a step of the protocol, and not its output.
            _ => None,
        };
        Observations {
            service,
            violation: violation.cloned(),
            unpromised: unpromised.cloned(),
            windows: windows(&session, service, is_temporary),
            was_in_doubt: first_reported(&run, &IN_DOUBT).is_some(),
            blocked: unresolved_since(&run, &[&NON_BLOCKING]),
            divergent: unresolved_since(&run, &[&eventual_delivery::KIND]),
            undetected_crash: unresolved_since(&run, &completeness),
            false_suspicion,
            first_detection: first_detection(&run, service),
        }
    }

    /// Returns the worst verdict that applies to the run.
    pub(super) fn judge(&self) -> Judgement {
        if let Some(violation) = &self.violation {
            return Judgement { verdict: Verdict::Unsafe, at: violation.at };
        }
        if let Some(at) = self.blocked_since() {
            return Judgement { verdict: Verdict::Blocks, at };
        }
        if let Some(at) = self.no_writes_since() {
            return Judgement { verdict: Verdict::ReadOnly, at };
        }
        if let Some(at) = self.degraded_since() {
            return Judgement { verdict: Verdict::Degraded, at };
        }
        Judgement { verdict: Verdict::Tolerated, at: Instant(START.0) }
    }

    /// Returns when the protocol stopped making progress, if it did: no write succeeds, an open
    /// transaction is stuck, or a crash goes undetected.
    fn blocked_since(&self) -> Option<Instant> {
        // Atomic commit needs every node for a new transaction, so a lack of new writes does not
        // count as blocking. `judge` rates that as read-only instead.
        let no_writes =
            if self.service == Service::Transactions { None } else { self.no_writes_since() };
        no_writes.or(self.blocked).or(self.undetected_crash)
    }

    /// If no write succeeded in the last window, returns when its first bad request ended.
    fn no_writes_since(&self) -> Option<Instant> {
        let last = self.windows.last()?;
        if last.writes_succeeded == 0 { last.first_miss } else { None }
    }

    fn degraded_since(&self) -> Option<Instant> {
        let mut bad_windows = self.windows.iter().filter(|window| !window.meets_objective());
        let first_miss = bad_windows.find_map(|window| window.first_miss);
        let unpromised = self.unpromised.as_ref().map(|finding| finding.at);
        first_miss.or(unpromised).or(self.divergent).or(self.false_suspicion)
    }
}

/// Runs to `END`, or until a safety property that the protocol claims is violated.
fn run_until_violation(scenario: &Scenario, seed: u64, service: Service) -> Session {
    let mut session = Session::new(scenario.clone(), seed);
    while session.clock().0 < END.0 {
        if session.oracles().active_findings().any(|finding| is_claimed_safety(service, finding)) {
            break;
        }
        session.advance_to(session.clock() + SLICE, u64::MAX);
    }
    session
}

/// Returns the time of the first finding of this kind.
fn first_reported(run: &Assessment, kind: &Kind) -> Option<Instant> {
    run.all_findings().find(|finding| properties::is(finding, &[kind])).map(|finding| finding.at)
}

/// Returns when a failure of one of these kinds was reported, if it still lasts at the end.
fn unresolved_since(run: &Assessment, kinds: &[&Kind]) -> Option<Instant> {
    let unresolved = run.current.failures.iter().filter(|failure| !failure.is_over);
    let mut findings = unresolved.filter_map(|failure| failure.finding());
    findings.find(|finding| properties::is(finding, kinds)).map(|finding| finding.at)
}

/// Returns when a crash was first reported: by a declaration of death in a membership protocol, and
/// otherwise by a suspicion.
fn first_detection(run: &Assessment, service: Service) -> Option<Instant> {
    let report = if service == Service::Membership { Sign::DeclaresDead } else { Sign::Suspects };
    let crashes = run.faults.iter().filter(|fault| fault.effect == FaultEffect::NodesDown);
    let notices = crashes.flat_map(|crash| &crash.notices);
    notices.filter(|notice| notice.sign == Some(report)).map(|notice| notice.at).min()
}

/// Counts the requests in each period that is judged. A temporary fault has a second period, after
/// it has healed.
fn windows(session: &Session, service: Service, is_temporary: bool) -> Vec<Window> {
    let periods = match service {
        Service::Membership | Service::Detector => Vec::new(),
        _ if is_temporary => vec![COUNTED.start..RECOVERED, RECOVERED..COUNTED.end],
        _ => vec![COUNTED],
    };
    let requests: Vec<_> = session.requests().newest(session.next_record()).collect();
    periods.into_iter().map(|period| Window::of(period, &requests)).collect()
}

/// Returns whether the finding violates a safety property that the protocol claims.
fn is_claimed_safety(service: Service, finding: &Finding) -> bool {
    let is_unclaimed = match service {
        // Lamport, Shostak and Pease claim only IC1 and IC2: a Byzantine commander may invent an
        // order.
        Service::Orders => finding.property == validity::KIND.property,
        // A failure detector claims nothing about the service that its nodes run.
        Service::Detector => properties::is(finding, &[&integrity::KIND, &durable::KIND]),
        _ => false,
    };
    finding.is_safety() && !is_unclaimed && !is_unpromised(finding)
}

/// Returns whether the finding is harm that the protocol does not promise to prevent.
///
/// SWIM only makes false positives rare, and the generals promise nothing about the orders of a
/// commander that fails to send them.
fn is_unpromised(finding: &Finding) -> bool {
    properties::is(finding, &[&membership_accuracy::KIND, &order_delivery::KIND])
}

impl Window {
    fn meets_objective(&self) -> bool {
        self.in_time * 100 >= self.requests * GOOD_PERCENT_MIN
    }

    fn of(period: Range<Span>, requests: &[&FinishedRequest]) -> Window {
        let sent = || requests.iter().filter(|request| period.contains(&Span(request.began().0)));
        let missed = || sent().filter(|request| !request.status.is_good());
        let writes = sent().filter(|request| request.is_write);
        Window {
            requests: sent().count(),
            in_time: sent().count() - missed().count(),
            writes_succeeded: writes.filter(|write| !write.status.is_failed()).count(),
            first_miss: missed().map(|request| request.at).min(),
            period,
        }
    }
}
