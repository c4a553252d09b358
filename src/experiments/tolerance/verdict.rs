//! Reduces the assessment of one run to the table's measurements, and those to one word.

use std::ops::Range;

use super::Verdict;
use super::attacks::START;
use super::clusters::{END, Service};
use crate::lab::assessment::{Assessment, FaultEffect, Sign, properties};
use crate::lab::session::request_log::FinishedRequest;
use crate::lab::{Scenario, Session};
use crate::oracles::errors::atomic_commit::in_doubt::{IN_DOUBT, NON_BLOCKING};
use crate::oracles::errors::membership_accuracy;
use crate::oracles::errors::{false_suspicion, validity};
use crate::oracles::failures::order_delivery;
use crate::oracles::progress::{eventual_delivery, membership_completeness, strong_completeness};
use crate::oracles::{Finding, Kind};
use crate::sim::{Instant, Span};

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
    pub(super) undetected_crash: Option<Instant>,
    pub(super) false_suspicion: Option<Instant>,
    /// When a detector first reported a node as failed, after some node had crashed.
    pub(super) first_detection: Option<Instant>,
}

impl Observations {
    /// Runs the scenario.
    pub(super) fn of(scenario: &Scenario, seed: u64, service: Service, is_temporary: bool) -> Self {
        let mut session = Session::new(scenario.clone(), seed);
        let is_claimed = |finding: &&Finding| is_claimed_safety(service, finding);
        while session.clock().0 < END.0
            && !session.panel().active_findings().any(|it| is_claimed(&it))
        {
            session.advance_to(session.clock() + SLICE, u64::MAX);
        }
        let run = Assessment::of(&session);
        let ever = |kind| run.all_findings().find(|it| properties::is(it, &[kind])).map(|it| it.at);
        let at_end = |kinds: &[&Kind]| {
            let standing = run.current.failures.iter().filter(|failure| !failure.is_over);
            let mut findings = standing.filter_map(|failure| failure.finding());
            findings.find(|finding| properties::is(finding, kinds)).map(|finding| finding.at)
        };
        let output =
            if service == Service::Membership { Sign::DeclaresDead } else { Sign::Suspects };
        let crashes = run.faults.iter().filter(|fault| fault.effect == FaultEffect::NodesDown);
        let detections = crashes.flat_map(|it| &it.notices).filter(|it| it.sign == Some(output));
        let requests: Vec<_> = session.requests().newest(session.next_record()).collect();
        let periods = match service {
            Service::Membership | Service::Detector => Vec::new(),
            _ if is_temporary => vec![COUNTED.start..RECOVERED, RECOVERED..COUNTED.end],
            _ => vec![COUNTED],
        };
        Observations {
            service,
            violation: run.all_findings().find(is_claimed).cloned(),
            unpromised: run.all_findings().find(|it| is_unpromised(it)).cloned(),
            windows: periods.into_iter().map(|it| Window::of(it, &requests)).collect(),
            was_in_doubt: ever(&IN_DOUBT).is_some(),
            blocked: at_end(&[&NON_BLOCKING]),
            divergent: at_end(&[&eventual_delivery::KIND]),
            undetected_crash: at_end(&[&membership_completeness::KIND, &strong_completeness::KIND]),
            // Elsewhere a suspicion is a step of the protocol, and not its output.
            false_suspicion: ever(&false_suspicion::KIND).filter(|_| service == Service::Detector),
            first_detection: detections.map(|notice| notice.at).min(),
        }
    }

    /// Returns the run's verdict, and the time at which it first shows.
    pub(super) fn verdict(&self) -> (Verdict, Instant) {
        let last = self.windows.last().filter(|last| last.writes_succeeded == 0);
        let no_writes = last.and_then(|last| last.first_miss);
        // A new transaction needs every node, so atomic commit blocks only if an open one is stuck.
        let stopped = no_writes.filter(|_| self.service != Service::Transactions);
        let mut short = self.windows.iter().filter(|window| !window.meets_objective());
        let missed = short.find_map(|window| window.first_miss);
        let missed = missed.or(self.unpromised.as_ref().map(|finding| finding.at));
        [
            (Verdict::Unsafe, self.violation.as_ref().map(|finding| finding.at)),
            (Verdict::Blocks, stopped.or(self.blocked).or(self.undetected_crash)),
            (Verdict::ReadOnly, no_writes),
            (Verdict::Degraded, missed.or(self.divergent).or(self.false_suspicion)),
        ]
        .into_iter()
        .find_map(|(verdict, at)| Some((verdict, at?)))
        .unwrap_or((Verdict::Tolerated, Instant(START.0)))
    }
}

fn is_claimed_safety(service: Service, finding: &Finding) -> bool {
    // Lamport, Shostak and Pease claim only IC1 and IC2: a Byzantine commander may invent an order.
    let is_unclaimed = service == Service::Orders && finding.property == validity::KIND.property;
    finding.is_safety() && !is_unclaimed && !is_unpromised(finding)
}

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
        let missed = || sent().filter(|it| !it.status.is_good());
        Window {
            requests: sent().count(),
            in_time: sent().count() - missed().count(),
            writes_succeeded: sent().filter(|it| it.is_write && !it.status.is_failed()).count(),
            first_miss: missed().map(|request| request.at).min(),
            period,
        }
    }
}
