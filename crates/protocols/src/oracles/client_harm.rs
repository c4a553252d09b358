//! Measures the harm that clients suffer in a run, such as failed requests or safety violations, by
//! kind and amount.
//!
//! Root-cause analysis and the search for remedies compare runs by this measure. It counts
//! requests, and not the findings that oracles report, because one finding can stand for a whole
//! outage.
//!
//! A [`HarmLog`] takes each trace record in `observe`, and the end of the run in `finalize`. It can
//! then be counted in three ways. For a run with 3 slow and 2 failed requests:
//!
//! | Method         | Covers        | Slow | Failed | Use                                 |
//! |----------------|---------------|------|--------|-------------------------------------|
//! | `amount`       | a period      | 5    | 2      | deciding which of two runs is worse |
//! | `exact_amount` | a period      | 3    | 2      | stating the size of an outage       |
//! | `count`        | the whole run | 3    | 2      | giving a total for each kind        |

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{
    Address, CallId, ClientReport, EventKind, Instant, Outcome, ProtocolEvent, Record, Span,
};

use super::failures::latency_slo;
use super::failures::windowed_slos::{
    BaselineLatency, SLOWDOWN_KIND, WHOLE as COMPLETE_RESPONSES, WINDOW,
};
use super::finding_facts::Request;
use super::progress::consensus_progress;
use super::{Finding, Severity, Signal, Subject, Verdict};

/// A kind of harm that clients can suffer, most serious first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// A violation of this safety property.
    Unsafe(&'static str),
    /// A request that timed out or was rejected.
    Failed,
    /// A failed request that got no response, not even a rejection. No entry has this kind: such a
    /// request is logged as `Failed`. Query for this kind to count timeouts without rejections.
    Unanswered,
    /// A stall: a violation of this liveness property.
    Stalled(&'static str),
    /// An incomplete response.
    Partial,
    /// A response that came too late.
    Slow,
}

impl Harm {
    /// Returns the harm that a finding reports, or `None` for an internal error.
    pub fn of(finding: &Finding) -> Option<Harm> {
        match finding.grade {
            Severity::Deviation => None,
            Severity::Stall => Some(Harm::Stalled(finding.property)),
            Severity::Breach | Severity::Failure => Some(Harm::of_failure(finding)),
        }
    }

    fn of_failure(finding: &Finding) -> Harm {
        let property = finding.property;
        if finding.is_safety() {
            Harm::Unsafe(property)
        } else if property == latency_slo::KIND.property || property == SLOWDOWN_KIND.property {
            Harm::Slow
        } else if property == COMPLETE_RESPONSES.property {
            Harm::Partial
        } else {
            Harm::Failed
        }
    }

    /// Returns whether this harm is measured as a number of requests. Other kinds (safety
    /// violations and stalls) either occur in a run or do not.
    pub const fn is_per_request(self) -> bool {
        matches!(self, Harm::Failed | Harm::Unanswered | Harm::Partial | Harm::Slow)
    }

    /// Returns whether this harm is a symptom of an outage: slow, partial or failed requests, or a
    /// lack of consensus progress. These symptoms share one explanation.
    pub fn is_outage(self) -> bool {
        self.is_per_request() || self == Harm::Stalled(consensus_progress::KIND.property)
    }

    pub const fn is_unsafe(self) -> bool {
        matches!(self, Harm::Unsafe(_))
    }

    /// Returns whether a run is worse without a mechanism, given the amounts of this harm `with`
    /// and `without` it. The increase must be more than noise, and at least `margin`.
    ///
    /// A margin only serves to leave small differences out of a report. If it is not 0, a result of
    /// `false` does not show that the run is no worse.
    pub fn is_worse(self, with: u64, without: u64, margin: u64) -> bool {
        // If the harm does not occur with the mechanism, one case without it is significant, except
        // for slow requests. Otherwise, an increase of up to 10%, or of up to 2, is noise.
        let is_any_increase_significant = with == 0 && self != Harm::Slow;
        let noise = if is_any_increase_significant { 0 } else { (with / 10).max(2) };
        without > with + noise && without >= with + margin
    }

    /// Returns whether `entry` counts towards the amount of this harm. A
    /// failed request also counts as slow and as partial. Otherwise, turning slow requests into
    /// failed ones would look like an improvement.
    fn includes(self, entry: &Entry) -> bool {
        match self {
            Harm::Unanswered => entry.is_unanswered,
            _ => self == entry.harm || (self.is_per_request() && entry.harm == Harm::Failed),
        }
    }
}

/// A period of simulated time. Both ends are inclusive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Period {
    pub start: Instant,
    pub end: Instant,
}

/// Returns the period that a finding covers. A finding about a sliding window of requests lasts
/// from the start of the window until it is cleared, or else until `end`. Any other finding covers
/// one instant.
pub fn finding_period<'a>(
    finding: &Finding,
    mut signals: impl Iterator<Item = &'a Signal>,
    end: Instant,
) -> Period {
    // A client-visible failure of the whole cluster is a missed SLO, measured over a window.
    let is_about_window = finding.grade == Severity::Failure && finding.subject == Subject::World;
    if !is_about_window {
        return Period { start: finding.at, end: finding.at };
    }
    let cleared_at = signals.find_map(|signal| match *signal {
        Signal::Cleared { property, at, .. }
            if property == finding.property && at >= finding.at =>
        {
            Some(at)
        }
        _ => None,
    });
    let window_start = Instant(finding.at.0.saturating_sub(WINDOW.0));
    Period { start: window_start, end: cleared_at.unwrap_or(end) }
}

/// One slow, partial or failed request, or one safety or liveness violation.
#[derive(Clone, Copy, Debug)]
struct Entry {
    harm: Harm,
    began: Instant,
    ended: Instant,
    request: Option<Request>,
    /// Whether the request failed without any result. See [`Harm::Unanswered`].
    is_unanswered: bool,
    /// Whether the request was still pending when the run ended.
    is_pending: bool,
}

/// A log of all slow, partial and failed requests and all violations in one run.
#[derive(Clone, Debug)]
pub struct HarmLog {
    slo: Span,
    /// The mean latency before the first fault. Tracked only in a service graph, which is a
    /// scenario of services that call each other.
    baseline_latency: Option<BaselineLatency>,
    /// The start time of each pending request.
    pending_requests: BTreeMap<Request, Instant>,
    /// The entries, sorted by their end time.
    entries: Vec<Entry>,
    /// In a service graph, the number of requests that were overdue and still pending when the run
    /// ended.
    pub(crate) overdue_at_end: u64,
    /// The number of aborted transactions that were also slow.
    late_aborts: u64,
    /// Whether the run has transactions. If so, a refused write is an abort and counts as failed;
    /// otherwise it is a valid response.
    has_transactions: bool,
}

impl HarmLog {
    pub const WHOLE_RUN: Period = Period { start: Instant::ZERO, end: Instant(u64::MAX) };

    /// Creates an empty log with the latency limit `slo`. In a service graph, responses are also
    /// compared with the mean latency before the first fault.
    pub fn new(slo: Span, is_service_graph: bool) -> HarmLog {
        HarmLog {
            slo,
            baseline_latency: is_service_graph.then(BaselineLatency::default),
            pending_requests: BTreeMap::new(),
            entries: Vec::new(),
            overdue_at_end: 0,
            late_aborts: 0,
            has_transactions: false,
        }
    }

    /// Processes a record and the signals that the oracles reported for it.
    pub fn observe(&mut self, record: &Record, signals: &[Signal]) {
        for finding in signals.iter().filter_map(Signal::raised) {
            self.add_violation(finding, record.at);
        }

        match record.what {
            // A fault has taken effect, so later latencies do not belong to the baseline.
            EventKind::PrimitiveApplied { .. } => {
                if let Some(baseline) = &mut self.baseline_latency {
                    baseline.freeze();
                }
            }
            EventKind::Noted(ProtocolEvent::TransactionBegan { .. }) => {
                self.has_transactions = true;
            }
            EventKind::Client(ClientReport::Called { call, .. })
                if matches!(call.client, Address::Client(_)) =>
            {
                self.pending_requests.insert((call.client, call.serial), record.at);
            }
            EventKind::Client(ClientReport::Returned { call, outcome, .. }) => {
                self.end_request(call, Some(outcome), record.at);
            }
            EventKind::Client(ClientReport::Abandoned { call, .. }) => {
                self.end_request(call, None, record.at);
            }
            _ => {}
        }
    }

    /// Logs a finding if it is a safety violation or a stall. Harm to single requests is logged
    /// when they end.
    fn add_violation(&mut self, finding: &Finding, at: Instant) {
        if let Some(harm) = Harm::of(finding)
            && !harm.is_per_request()
        {
            self.entries.push(Entry {
                harm,
                began: at,
                ended: at,
                request: None,
                is_unanswered: false,
                is_pending: false,
            });
        }
    }

    /// Logs a request that has ended, if it suffered harm. `outcome` is `None` if the client gave
    /// up.
    fn end_request(&mut self, call: CallId, outcome: Option<Outcome>, ended: Instant) {
        let request = (call.client, call.serial);
        let Some(began) = self.pending_requests.remove(&request) else { return };
        let latency = ended.since(began);
        let Some(harm) = self.record_outcome(outcome, latency) else { return };

        // The clients of a service graph also give up when they get an error, so giving up does not
        // show that there was no response.
        let is_unanswered = outcome.is_none() && !self.is_service_graph();
        self.entries.push(Entry {
            harm,
            began,
            ended,
            request: Some(request),
            is_unanswered,
            is_pending: false,
        });
    }

    /// Updates the count of late aborts and the baseline latency. Returns the harm that the request
    /// suffered, or `None` if it got a complete response in time.
    fn record_outcome(&mut self, outcome: Option<Outcome>, latency: Span) -> Option<Harm> {
        let Some(outcome) = outcome else { return Some(Harm::Failed) };

        let is_abort = outcome == Outcome::Refused && self.has_transactions;
        if is_abort && latency > self.slo {
            self.late_aborts += 1;
        }
        if is_abort || outcome == Outcome::Busy {
            return Some(Harm::Failed);
        }
        if outcome == Outcome::IN_PART {
            return Some(Harm::Partial);
        }

        if let Some(baseline) = &mut self.baseline_latency {
            baseline.record(latency);
        }
        self.is_slow(latency).then_some(Harm::Slow)
    }

    /// Returns whether a response exceeds the SLO. In a service graph, it must also take more than
    /// ten times the mean latency before the first fault.
    fn is_slow(&self, latency: Span) -> bool {
        latency > self.slo
            && self.baseline_latency.is_none_or(|baseline| baseline.is_exceeded(latency))
    }

    fn is_service_graph(&self) -> bool {
        self.baseline_latency.is_some()
    }

    /// Finishes the log by adding the harm that no trace record reports: requests that are overdue
    /// at the end of the run, and ongoing stalls.
    pub fn finalize(&mut self, ended: Instant, verdicts: &[Verdict]) {
        let pending = std::mem::take(&mut self.pending_requests);
        let overdue = pending.into_iter().filter(|(_, began)| ended.since(*began) > self.slo);
        if self.is_service_graph() {
            self.overdue_at_end = overdue.count() as u64;
        } else {
            self.entries.extend(overdue.map(|(request, began)| Entry {
                harm: Harm::Slow,
                began,
                ended,
                request: Some(request),
                is_unanswered: false,
                is_pending: true,
            }));
        }

        // A stall that arose only because time passed was never raised, so `observe` missed it.
        for verdict in verdicts {
            let was_raised = verdict.count > 0;
            if !was_raised && let Some(finding) = &verdict.first {
                self.add_violation(finding, ended);
            }
        }
    }

    /// Iterates over the entries that end in a period and count towards `harm`.
    fn entries_in(
        &self,
        harm: Harm,
        Period { start, end }: Period,
    ) -> impl Iterator<Item = &Entry> {
        let first = self.entries.partition_point(|entry| entry.ended < start);
        let entries = self.entries[first..].iter().take_while(move |entry| entry.ended <= end);
        entries.filter(move |entry| harm.includes(entry))
    }

    /// Like `entries_in`, without the requests that suffered a more serious harm.
    fn exact_entries_in(&self, harm: Harm, period: Period) -> impl Iterator<Item = &Entry> {
        self.entries_in(harm, period)
            .filter(move |entry| entry.harm == harm || harm == Harm::Unanswered)
    }

    /// Returns the amount of `harm` in `period`. For slow, partial or failed requests, this is
    /// their number. For a violation, it is 1 if one occurs and 0 otherwise.
    pub fn amount(&self, harm: Harm, period: Period) -> u64 {
        let limit = if harm.is_per_request() { usize::MAX } else { 1 };
        self.entries_in(harm, period).take(limit).count() as u64
    }

    /// Like `amount`, without the requests that suffered something worse or have not ended.
    pub fn exact_amount(&self, harm: Harm, period: Period) -> u64 {
        self.exact_entries_in(harm, period).filter(|entry| !entry.is_pending).count() as u64
    }

    /// Counts the requests in the whole run that suffered exactly `harm`, so a failed request does
    /// not also count as slow. The exception is a transaction that was aborted late: a change that
    /// delays aborts must not look free.
    pub fn count(&self, harm: Harm) -> u64 {
        let late_aborts = if harm == Harm::Slow { self.late_aborts } else { 0 };
        self.entries.iter().filter(|entry| entry.harm == harm).count() as u64 + late_aborts
    }

    /// Counts the requests that were overdue and pending when the run ended, and are not logged as
    /// `harm`. In a longer run, they might have suffered it.
    pub fn undecided(&self, harm: Harm) -> u64 {
        let pending = self.entries.iter().filter(|entry| entry.is_pending && entry.harm != harm);
        self.overdue_at_end + pending.count() as u64
    }

    /// Like `count`, without the requests that are still pending at the end of the run.
    pub fn count_ended(&self, harm: Harm) -> u64 {
        let pending = self.entries.iter().filter(|entry| entry.harm == harm && entry.is_pending);
        self.count(harm) - pending.count() as u64
    }

    /// Returns the time span covered by the requests that suffered `harm` in `period`, from the
    /// earliest start to the latest end.
    pub fn span(&self, harm: Harm, period: Period) -> Option<Period> {
        let spans = self
            .entries_in(harm, period)
            .map(|entry| Period { start: entry.began, end: entry.ended });
        spans.reduce(|whole, next| Period {
            start: whole.start.min(next.start),
            end: whole.end.max(next.end),
        })
    }

    /// Iterates over the requests that suffered `harm` in `period`, each with its start and end.
    pub fn requests(&self, harm: Harm, period: Period) -> impl Iterator<Item = (Request, Period)> {
        self.entries_in(harm, period).filter_map(|entry| {
            Some((entry.request?, Period { start: entry.began, end: entry.ended }))
        })
    }

    /// Returns the completion times of the first and last requests in `period` that suffered `harm`
    /// itself, as opposed to a more serious harm.
    pub fn completion_range(&self, harm: Harm, period: Period) -> Option<Period> {
        let mut ends = self.exact_entries_in(harm, period).map(|entry| entry.ended);
        let first = ends.next()?;
        Some(Period { start: first, end: ends.last().unwrap_or(first) })
    }

    /// Returns the kinds of harm that clients suffered in this run.
    pub fn kinds(&self) -> BTreeSet<Harm> {
        self.entries.iter().map(|entry| entry.harm).collect()
    }

    /// Iterates over the kinds of harm in which this run is worse than `other`.
    pub fn worse_than(&self, other: &HarmLog) -> impl Iterator<Item = Harm> {
        self.kinds().into_iter().filter(move |&harm| {
            let other_amount = other.amount(harm, HarmLog::WHOLE_RUN);
            let amount = self.amount(harm, HarmLog::WHOLE_RUN);
            harm.is_worse(other_amount, amount, 0)
        })
    }

    pub fn is_unsafe(&self) -> bool {
        self.entries.iter().any(|entry| entry.harm.is_unsafe())
    }
}
