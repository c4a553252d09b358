//! Measures the harm that clients suffer in a run, such as failed requests or safety violations, by
//! kind and amount.
//!
//! Root-cause analysis and the search for remedies compare runs by this measure. It counts
//! requests, not findings, because one finding can stand for a whole outage.

use std::collections::{BTreeMap, BTreeSet};

use super::failures::latency_slo;
use super::failures::windowed_slos::{BaselineLatency, SLOWDOWN_KIND, WHOLE, WINDOW};
use super::finding_facts::Request;
use super::progress::consensus_progress;
use super::{Finding, Severity, Signal, Subject, Verdict};
use crate::sim::{Address, ClientReport, EventKind, Instant, Outcome, ProtocolEvent, Record, Span};

/// A kind of harm that clients can suffer, most serious first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Harm {
    /// A violation of this safety property.
    Unsafe(&'static str),
    /// A request that timed out or was rejected.
    Failed,
    /// A failed request that got no result at all. This only narrows a comparison of runs, in which
    /// rejections must not count as timeouts. The log records such a request as `Failed`.
    Unanswered,
    /// A violation of this liveness property.
    Stalled(&'static str),
    /// An incomplete response.
    Partial,
    /// A response that came too late.
    Slow,
}

impl Harm {
    /// Returns the harm that a finding reports, or `None` for an internal error.
    pub fn of(finding: &Finding) -> Option<Harm> {
        let is = |kinds: &[&super::Kind]| kinds.iter().any(|it| it.property == finding.property);
        Some(match finding.grade {
            Severity::Deviation => return None,
            Severity::Stall => Harm::Stalled(finding.property),
            _ if finding.is_safety() => Harm::Unsafe(finding.property),
            _ if is(&[&latency_slo::KIND, &SLOWDOWN_KIND]) => Harm::Slow,
            _ if is(&[&WHOLE]) => Harm::Partial,
            Severity::Breach | Severity::Failure => Harm::Failed,
        })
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

    /// Decides whether a run is worse `without` a mechanism, from the amounts of this harm. A caller
    /// that demands a `margin` may omit a line, but must not say that the run is no worse.
    pub fn is_worse(self, with: u64, without: u64, margin: u64) -> bool {
        let chance = if with == 0 && self != Harm::Slow { 0 } else { (with / 10).max(2) };
        without > with + chance && without >= with + margin
    }

    /// Returns whether a request that suffered `other` counts towards the amount of this harm. A
    /// failed request also counts as slow and as partial. Otherwise, turning slow requests into
    /// failed ones would look like an improvement.
    fn includes(self, other: &Entry) -> bool {
        match self {
            Harm::Unanswered => other.is_unanswered,
            _ => self == other.harm || self.is_per_request() && other.harm == Harm::Failed,
        }
    }
}

/// Returns the period that a finding covers. A finding about a sliding window of requests lasts
/// from the start of the window until it is cleared, or else until `end`. Any other finding covers
/// one instant.
pub(crate) fn finding_period<'a>(
    finding: &Finding,
    mut signals: impl Iterator<Item = &'a Signal>,
    end: Instant,
) -> (Instant, Instant) {
    if finding.grade != Severity::Failure || finding.subject != Subject::World {
        return (finding.at, finding.at);
    }
    let cleared = signals.find_map(|signal| match signal {
        Signal::Cleared { property, at, .. } if *property == finding.property => {
            Some(*at).filter(|at| *at >= finding.at)
        }
        _ => None,
    });
    (Instant(finding.at.0.saturating_sub(WINDOW.0)), cleared.unwrap_or(end))
}

/// One slow, partial or failed request, or one safety or liveness violation.
#[derive(Clone, Copy, Debug)]
struct Entry {
    harm: Harm,
    began: Instant,
    ended: Instant,
    request: Option<Request>,
    is_unanswered: bool,
    is_open: bool,
}

impl Entry {
    const fn of_violation(harm: Harm, at: Instant) -> Entry {
        Entry { harm, began: at, ended: at, request: None, is_unanswered: false, is_open: false }
    }
}

/// A log of all slow, partial and failed requests and all violations in one run.
#[derive(Clone, Debug)]
pub(crate) struct HarmLog {
    slo: Span,
    /// The mean latency before the first fault, tracked in scenarios such as service graphs. If
    /// present, a response is slow only if it exceeds both the SLO and ten times this mean.
    baseline_latency: Option<BaselineLatency>,
    pending_requests: BTreeMap<Request, Instant>,
    entries: Vec<Entry>,
    /// In a service graph, the number of requests that were overdue and still pending when the run
    /// ended.
    pub unfinished: u64,
    /// The number of aborted transactions that were also slow.
    late_aborts: u64,
    /// Whether the run has transactions. If so, a refused write is an abort and counts as failed;
    /// otherwise it is a valid response.
    has_transactions: bool,
}

impl HarmLog {
    pub const WHOLE_RUN: (Instant, Instant) = (Instant::ZERO, Instant(u64::MAX));

    pub fn new(slo: Span, is_relative: bool) -> HarmLog {
        let baseline_latency = is_relative.then(BaselineLatency::default);
        let (pending_requests, entries) = Default::default();
        HarmLog {
            slo,
            baseline_latency,
            pending_requests,
            entries,
            unfinished: 0,
            late_aborts: 0,
            has_transactions: false,
        }
    }

    pub fn observe(&mut self, record: &Record, signals: &[Signal]) {
        let ended = record.at;
        let harms = signals.iter().filter_map(Signal::raised).filter_map(Harm::of);
        let violations = harms.filter(|harm| !harm.is_per_request());
        self.entries.extend(violations.map(|harm| Entry::of_violation(harm, ended)));
        let (call, outcome) = match record.what {
            EventKind::Pulled { .. } => {
                return self.baseline_latency.iter_mut().for_each(BaselineLatency::freeze);
            }
            EventKind::Client(ClientReport::Called { call, .. })
                if matches!(call.client, Address::Client(_)) =>
            {
                self.pending_requests.insert((call.client, call.serial), record.at);
                return;
            }
            EventKind::Client(ClientReport::Returned { call, outcome, .. }) => {
                (call, Some(outcome))
            }
            EventKind::Noted(ProtocolEvent::TransactionBegan { .. }) => {
                self.has_transactions = true;
                return;
            }
            EventKind::Client(ClientReport::GaveUp { call, .. }) => (call, None),
            _ => return,
        };
        let Some(began) = self.pending_requests.remove(&(call.client, call.serial)) else { return };
        let latency = ended.since(began);
        let harm = match outcome {
            None | Some(Outcome::Busy) => Harm::Failed,
            Some(Outcome::Refused) if self.has_transactions => {
                self.late_aborts += u64::from(latency > self.slo);
                Harm::Failed
            }
            Some(Outcome::IN_PART) => Harm::Partial,
            _ if self
                .baseline_latency
                .as_mut()
                .is_some_and(|usual| !usual.is_exceeded(latency)) =>
            {
                return;
            }
            _ if latency > self.slo => Harm::Slow,
            _ => return,
        };
        let request = Some((call.client, call.serial));
        // The users of a service graph also give up when they get an error.
        let is_unanswered = outcome.is_none() && self.baseline_latency.is_none();
        self.entries.push(Entry { harm, began, ended, request, is_unanswered, is_open: false });
    }

    /// Finishes the log by adding the harm that no trace record reports: requests that are overdue
    /// at the end of the run, and ongoing stalls.
    pub fn finalize(&mut self, ended: Instant, verdicts: &[Verdict]) {
        let open = std::mem::take(&mut self.pending_requests).into_iter();
        let overdue = open.filter(|(_, began)| ended.since(*began) > self.slo);
        if self.baseline_latency.is_some() {
            self.unfinished = overdue.count() as u64;
        } else {
            self.entries.extend(overdue.map(|(request, began)| Entry {
                began,
                request: Some(request),
                is_open: true,
                ..Entry::of_violation(Harm::Slow, ended)
            }));
        }
        let silent = verdicts.iter().filter(|verdict| verdict.count == 0);
        let harms = silent.filter_map(|verdict| Harm::of(verdict.first.as_ref()?));
        let stalls = harms.filter(|harm| !harm.is_per_request());
        self.entries.extend(stalls.map(|harm| Entry::of_violation(harm, ended)));
    }

    fn entries_in(
        &self,
        harm: Harm,
        (begin, end): (Instant, Instant),
    ) -> impl Iterator<Item = &Entry> {
        let first = self.entries.partition_point(|entry| entry.ended < begin);
        let entries = self.entries[first..].iter().take_while(move |entry| entry.ended <= end);
        entries.filter(move |entry| harm.includes(entry))
    }

    /// Returns the amount of `harm` in `period`. For slow, partial or failed requests, this is
    /// their number. For a violation, it is 1 if one occurs and 0 otherwise.
    pub fn amount(&self, harm: Harm, period: (Instant, Instant)) -> u64 {
        let most = if harm.is_per_request() { usize::MAX } else { 1 };
        self.entries_in(harm, period).take(most).count() as u64
    }

    /// Like `amount`, without the requests that suffered something worse or have not ended.
    pub fn exact_amount(&self, harm: Harm, period: (Instant, Instant)) -> u64 {
        let own =
            self.entries_in(harm, period).filter(|it| it.harm == harm || harm == Harm::Unanswered);
        own.filter(|it| !it.is_open).count() as u64
    }

    /// Counts the requests in the whole run that suffered exactly `harm`, so a failed request does
    /// not also count as slow. The exception is a transaction that was aborted late: a change that
    /// delays aborts must not look free.
    pub fn count(&self, harm: Harm) -> u64 {
        let late_aborts = if harm == Harm::Slow { self.late_aborts } else { 0 };
        self.entries.iter().filter(|entry| entry.harm == harm).count() as u64 + late_aborts
    }

    /// Counts the overdue requests that may yet suffer `harm`, and are not counted as doing so.
    pub(crate) fn undecided(&self, harm: Harm) -> u64 {
        let open = self.entries.iter().filter(|entry| entry.is_open && entry.harm != harm);
        self.unfinished + open.count() as u64
    }

    /// Like `count`, without the requests that are still open at the end of the run.
    #[cfg(feature = "terminal")]
    pub fn count_ended(&self, harm: Harm) -> u64 {
        self.count(harm)
            - self.entries.iter().filter(|it| it.harm == harm && it.is_open).count() as u64
    }

    /// Returns the time span covered by the requests that suffered `harm` in `period`, from the
    /// earliest start to the latest end.
    pub fn span(&self, harm: Harm, period: (Instant, Instant)) -> Option<(Instant, Instant)> {
        let spans = self.entries_in(harm, period).map(|entry| (entry.began, entry.ended));
        spans.reduce(|all, next| (all.0.min(next.0), all.1.max(next.1)))
    }

    /// Iterates over the requests that suffered `harm` in `period`, each with its start and end.
    pub fn requests(
        &self,
        harm: Harm,
        period: (Instant, Instant),
    ) -> impl Iterator<Item = (Request, (Instant, Instant))> {
        self.entries_in(harm, period).filter_map(|it| Some((it.request?, (it.began, it.ended))))
    }

    /// Returns the completion times of the first and last requests in `period` that suffered `harm`
    /// itself, as opposed to a more serious harm.
    pub fn completion_range(
        &self,
        harm: Harm,
        period: (Instant, Instant),
    ) -> Option<(Instant, Instant)> {
        let own =
            self.entries_in(harm, period).filter(|it| it.harm == harm || harm == Harm::Unanswered);
        let mut ends = own.map(|it| it.ended);
        let first = ends.next()?;
        Some((first, ends.last().unwrap_or(first)))
    }

    /// Returns the kinds of harm that clients suffered in this run.
    pub fn kinds(&self) -> BTreeSet<Harm> {
        self.entries.iter().map(|entry| entry.harm).collect()
    }

    /// Iterates over the kinds of harm in which this run is worse than `other`.
    pub fn worse_than(&self, other: &HarmLog) -> impl Iterator<Item = Harm> {
        let all = HarmLog::WHOLE_RUN;
        let kinds = self.kinds().into_iter();
        kinds.filter(move |&harm| harm.is_worse(other.amount(harm, all), self.amount(harm, all), 0))
    }

    pub fn is_unsafe(&self) -> bool {
        self.entries.iter().any(|entry| entry.harm.is_unsafe())
    }
}
