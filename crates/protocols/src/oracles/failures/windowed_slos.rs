//! Service-level oracles: success rate, response completeness, freshness and latency.
//!
//! With many clients, some request always fails, so individual failures are not reported. Instead,
//! each sliding window is checked as a whole, like an SLO (Beyer et al., Site Reliability
//! Engineering, 2016, chapter 4).
//!
//! One type, `ServiceLevel`, checks all four properties, each with its own `Criterion`. It marks
//! every ended request as good or bad, and reports a violation for as long as too many in the
//! window are bad, for example "3 of the last 20 requests failed".

use std::collections::BTreeMap;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, ClientReport, EventId, EventKind, Instant, Outcome, Record, Span};
use imbl::Vector;

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::{
    Finding, GroundTruth, Kind, Operation, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes the oracle that checks the share of requests that succeed.
pub static SERVED: Kind = Kind {
    property: "served",
    grade: Severity::Failure,
    says: "At least 90% of the requests of each kind and source in any 10 s window succeed.",
    hears: Subscriptions::CALLS,
    make: |_, _| Box::new(ServiceLevel::new(&SERVED, Criterion::Success)),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static SERVED_PROPERTY: Property = Property {
    kind: &SERVED,
    guarantee: "success rate",
    violation: "high error rate",
    is_safety: false,
    class: Some(FailureClass::Omission),
    headline: Headline::ongoing(40, "OUTAGE", "More than 1 in 10 recent requests failed."),
};

/// Describes the oracle that checks the share of responses that are complete.
pub static WHOLE: Kind = Kind {
    property: "whole",
    grade: Severity::Failure,
    says: "At least 90% of the responses in any 10 s window are complete.",
    hears: Subscriptions::CALLS,
    make: |_, _| Box::new(ServiceLevel::new(&WHOLE, Criterion::Complete)),
};

pub(crate) static WHOLE_PROPERTY: Property = Property {
    kind: &WHOLE,
    guarantee: "complete responses",
    violation: "partial response",
    is_safety: false,
    class: Some(FailureClass::Omission),
    headline: Headline::ongoing(50, "DEGRADED", "Responses lack data from a failed dependency."),
};

/// Describes the oracle that checks that no response contains stale data.
pub static FRESH: Kind = Kind {
    property: "fresh",
    grade: Severity::Failure,
    says: "No response is older than its TTL.",
    hears: Subscriptions::CALLS,
    make: |_, _| Box::new(ServiceLevel::new(&FRESH, Criterion::Fresh)),
};

pub(crate) static FRESH_PROPERTY: Property = Property {
    kind: &FRESH,
    guarantee: "freshness",
    violation: "stale response",
    is_safety: true,
    class: Some(FailureClass::Value),
    headline: Headline::ongoing(70, "STALE DATA", "Clients receive expired data."),
};

/// Describes the oracle that checks that a fault does not make responses many times slower.
pub static SLOWDOWN_KIND: Kind = Kind {
    property: "responsive",
    grade: Severity::Failure,
    says: "At most 10% of the responses in any 10 s window take both longer than `on_time` and ten \
           times the mean latency before the first fault.",
    hears: Subscriptions::CALLS,
    make: |bounds, _| Box::new(ServiceLevel::new(&SLOWDOWN_KIND, Criterion::Fast(bounds.on_time))),
};

pub(crate) static SLOWDOWN_PROPERTY: Property = Property {
    kind: &SLOWDOWN_KIND,
    guarantee: "usual latency",
    violation: "slowdown",
    is_safety: false,
    class: Some(FailureClass::Timing),
    headline: Headline::ongoing(
        60,
        "SLOWDOWN",
        "Responses take more than ten times as long as usual.",
    ),
};

/// The mean latency of a run before its first fault.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct BaselineLatency {
    /// Number of responses before the first fault.
    responses: u64,
    /// The sum of their latencies, in microseconds.
    total_micros: u64,
    is_frozen: bool,
}

impl BaselineLatency {
    /// Stops updating the mean latency. Call this once a fault has been injected.
    pub(crate) const fn freeze(&mut self) {
        self.is_frozen = true;
    }

    /// Adds `latency` to the mean, unless `freeze` has been called.
    pub(crate) const fn record(&mut self, latency: Span) {
        if !self.is_frozen {
            self.responses += 1;
            self.total_micros += latency.0;
        }
    }

    /// Returns whether `latency` is more than ten times the mean from before the first fault. This
    /// is false until `freeze` is called.
    pub(crate) const fn is_exceeded(&self, latency: Span) -> bool {
        if !self.is_frozen || self.responses == 0 {
            return false;
        }
        let mean_micros = self.total_micros / self.responses;
        latency.0 > mean_micros * 10
    }
}

/// Length of the sliding window of requests over which the SLO is checked.
pub const WINDOW: Span = Span::secs(10);
/// Minimum number of requests in the sliding window over which the SLO is checked. If requests are
/// rare, the window reaches further back to include this many.
pub(crate) const WINDOW_REQUESTS_MIN: usize = 10;
/// The SLO is also checked separately for each request type and each traffic source. Such a group
/// violates it only if at least this many of its requests failed.
const GROUP_FAILURES_MIN: usize = 5;
/// Maximum percentage of requests in the sliding window that may be failed, incomplete or slow.
const BAD_PERCENT_MAX: usize = 10;

/// The SLO criterion that each request is checked against.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Criterion {
    /// The request gets a response.
    Success,
    /// The response is complete.
    Complete,
    /// The response is not stale.
    Fresh,
    /// The response is fast enough. It is too slow only if it exceeds both this bound and ten times
    /// the mean latency before the first fault.
    Fast(Span),
}

impl Criterion {
    /// Returns the percentage of requests that may fail the criterion.
    const fn tolerated_percent(self) -> usize {
        if matches!(self, Criterion::Fresh) { 0 } else { BAD_PERCENT_MAX }
    }

    const fn description(self) -> &'static str {
        match self {
            Criterion::Success => "requests failed",
            Criterion::Complete => "responses lacked data",
            Criterion::Fresh => "responses contained stale data",
            Criterion::Fast(_) => "responses took more than ten times as long as usual",
        }
    }
}

/// One request in a sliding window.
#[derive(Clone, Copy, Debug)]
struct Sample {
    ended_at: Instant,
    event: EventId,
    /// Whether the request failed the SLO criterion.
    is_bad: bool,
}

/// A sliding window of recent requests.
#[derive(Clone, Debug, Default)]
struct Window {
    /// The requests, oldest first.
    samples: Vector<Sample>,
    bad_count: usize,
}

impl Window {
    /// Adds a request, and drops those that have left the window.
    fn push(&mut self, sample: Sample) {
        self.samples.push_back(sample);
        if sample.is_bad {
            self.bad_count += 1;
        }

        while self.samples.len() > WINDOW_REQUESTS_MIN
            && let Some(oldest) = self.samples.front()
            && sample.ended_at.since(oldest.ended_at) > WINDOW
        {
            if oldest.is_bad {
                self.bad_count -= 1;
            }
            self.samples.pop_front();
        }
    }

    /// Returns whether the window has enough requests to judge, and more than `percent` are bad.
    fn exceeds(&self, percent: usize) -> bool {
        let total = self.samples.len();
        total >= WINDOW_REQUESTS_MIN && self.bad_count * 100 > total * percent
    }
}

/// A window that misses the SLO.
struct Violation<'a> {
    window: &'a Window,
    /// The end of the finding's text, which says which requests the window counts.
    scope: &'static str,
}

/// An oracle that checks one SLO criterion over a sliding window of requests.
#[derive(Clone, Debug)]
struct ServiceLevel {
    kind: &'static Kind,
    criterion: Criterion,
    overall_window: Window,
    /// A separate sliding window for each request type, so that a rare type cannot fail unnoticed.
    windows_by_type: BTreeMap<u64, Window>,
    /// A separate sliding window for each traffic source, so that a low-volume source cannot fail
    /// unnoticed.
    windows_by_source: SmallMap<Address, Window>,
    baseline_latency: BaselineLatency,
    is_violated: bool,
}

impl Oracle for ServiceLevel {
    fn kind(&self) -> &'static Kind {
        self.kind
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let EventKind::Client(report) = &record.what else { return };
        let Some(is_bad) = self.classify(report, truth) else { return };
        let sample = Sample { ended_at: record.at, event: record.id, is_bad };
        self.push(sample, truth.history().just_completed());

        match self.violation() {
            Some(Violation { window, scope }) if !self.is_violated => {
                let text = format!(
                    "{} of the last {} {}{scope}",
                    window.bad_count,
                    window.samples.len(),
                    self.criterion.description()
                );
                // As evidence, cite only the most recent request in the window that missed the SLO.
                let last_bad = window.samples.iter().rfind(|sample| sample.is_bad);
                let evidence = last_bad.map(|sample| sample.event);
                out.push(self.kind.raised(record, Subject::World, evidence.as_slice(), text));
                self.is_violated = true;
            }
            None if self.is_violated => {
                out.push(self.kind.cleared(record, Subject::World));
                self.is_violated = false;
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    /// Returns a finding if the success rate is too low once overdue requests count as failed.
    fn overdue_finding(&self, truth: &GroundTruth, now: Instant) -> Option<Finding> {
        if self.criterion != Criterion::Success {
            return None;
        }
        let history = truth.history();
        let first_overdue = history.overdue(now).map(|request| request.invocation).min()?;

        // Add the overdue requests to a copy of the windows, because they may still succeed.
        let mut with_overdue = self.clone();
        for request in history.overdue(now) {
            let sample = Sample { ended_at: now, event: request.invocation, is_bad: true };
            with_overdue.push(sample, Some(request));
        }

        let Violation { window, scope } = with_overdue.violation()?;
        let text = format!(
            "{} of the last {} requests failed or are overdue{scope}",
            window.bad_count,
            window.samples.len()
        );
        Some(self.kind.finding(now, first_overdue, Subject::World, &[first_overdue], text))
    }
}

impl ServiceLevel {
    fn new(kind: &'static Kind, criterion: Criterion) -> ServiceLevel {
        ServiceLevel {
            kind,
            criterion,
            overall_window: Window::default(),
            windows_by_type: BTreeMap::new(),
            windows_by_source: SmallMap::new(),
            baseline_latency: BaselineLatency::default(),
            is_violated: false,
        }
    }

    /// Returns whether the request in a client's report failed the criterion, or `None` if the
    /// report is irrelevant to the criterion.
    fn classify(&mut self, report: &ClientReport, truth: &GroundTruth) -> Option<bool> {
        match (self.criterion, report) {
            (Criterion::Success, ClientReport::Returned { .. }) => Some(false),
            (Criterion::Success, ClientReport::Abandoned { .. }) => Some(true),
            (Criterion::Complete, ClientReport::Returned { outcome, .. }) => {
                Some(*outcome == Outcome::IN_PART)
            }
            (Criterion::Fresh, ClientReport::Returned { outcome, .. }) => {
                Some(*outcome == Outcome::OLD)
            }
            (Criterion::Fast(bound), _) => self.classify_latency(bound, truth),
            _ => None,
        }
    }

    /// Returns whether the response that has just arrived is too slow, or `None` if none has. Until
    /// the first fault, also updates the baseline.
    fn classify_latency(&mut self, bound: Span, truth: &GroundTruth) -> Option<bool> {
        if truth.faults().next().is_some() {
            self.baseline_latency.freeze();
        }
        let request = truth.history().just_completed()?;
        let (responded_at, _) = request.response?;
        let latency = responded_at.since(request.called_at);
        self.baseline_latency.record(latency);
        let exceeds_baseline = self.baseline_latency.is_exceeded(latency);
        Some(exceeds_baseline && latency > bound)
    }

    /// Adds a request to the overall window. For the success rate, also adds it to the windows of
    /// its type and source.
    fn push(&mut self, sample: Sample, request: Option<&Operation>) {
        self.overall_window.push(sample);
        if self.criterion == Criterion::Success
            && let Some(request) = request
        {
            // For a request to a service, the operation's key identifies the type of request.
            let request_type = request.op.key();
            let (source, _) = request.call;
            self.windows_by_type.entry(request_type).or_default().push(sample);
            self.windows_by_source.entry(source).or_default().push(sample);
        }
    }

    /// Returns the first window that misses the SLO, if any.
    fn violation(&self) -> Option<Violation<'_>> {
        let percent = self.criterion.tolerated_percent();
        if self.overall_window.exceeds(percent) {
            return Some(Violation { window: &self.overall_window, scope: "" });
        }

        // In a small group, fewer than `GROUP_FAILURES_MIN` failures could exceed the allowed
        // percentage by chance.
        let misses_slo =
            |window: &&Window| window.bad_count >= GROUP_FAILURES_MIN && window.exceeds(percent);
        if let Some(window) = self.windows_by_type.values().find(misses_slo) {
            return Some(Violation { window, scope: ", counting only one kind of request" });
        }
        let window = self.windows_by_source.values().find(misses_slo)?;
        Some(Violation { window, scope: ", counting only one traffic source" })
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use crate::oracles::test_support::signals;

    #[test]
    fn rare_failures_are_tolerated_but_one_in_five_is_not() {
        let mut script = "0 n1 leads 1".to_owned();
        for k in 1..=100_u64 {
            let at = k * 500;
            let _ = write!(script, "; {at} c1 calls {k} read 1");
            let fails = k == 20 || (40..60).contains(&k) && k % 5 == 0;
            let end = if fails { "gives-up" } else { "returns" };
            let answer = if fails { "" } else { "ok" };
            let _ = write!(script, "; {at} c1 {end} {k} {answer}");
        }
        let lines = signals("served", 3, &script);
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert!(lines[0].ends_with("3 of the last 21 requests failed"), "{lines:?}");
        assert_eq!(signals("fresh", 3, &script), Vec::<String>::new());
    }
}
