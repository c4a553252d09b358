//! Service-level oracles: success rate, response completeness, freshness and latency.
//!
//! With many clients, some request always fails, so individual failures are not reported. Instead,
//! each sliding window is checked as a whole, like an SLO (Beyer et al., Site Reliability
//! Engineering, 2016, chapter 4).

use std::collections::BTreeMap;

use imbl::Vector;

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::{
    Finding, GroundTruth, Kind, Operation, Oracle, Severity, Signal, Subject, Subscriptions,
};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, ClientReport, EventId, EventKind, Instant, Outcome, Record, Span};

/// Describes the oracle that checks the share of requests that succeed.
pub static SERVED: Kind = Kind {
    property: "served",
    grade: Severity::Failure,
    says: "At least 90% of the requests of each kind and source in any 10 s window succeed.",
    hears: Subscriptions::CALLS,
    make: |_, _| Box::new(ServiceLevel::new(&SERVED, Criterion::Success)),
};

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
pub(crate) static SLOWDOWN_KIND: Kind = Kind {
    property: "responsive",
    grade: Severity::Failure,
    says: "At most 10% of the responses in any 10 s window take both longer than `on_time` and ten \
           times the mean latency before the first fault.",
    hears: Subscriptions::CALLS,
    make: |bounds, _| Box::new(ServiceLevel::new(&SLOWDOWN_KIND, Criterion::Fast(bounds.on_time))),
};

pub(crate) static FAST_PROPERTY: Property = Property {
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
    responses: u64,
    total: u64,
    is_frozen: bool,
}

impl BaselineLatency {
    /// Stops updating the mean latency. Call this once a fault has been injected.
    pub(crate) const fn freeze(&mut self) {
        self.is_frozen = true;
    }

    /// Returns whether `latency` is more than ten times the mean from before the first fault. Until
    /// `freeze` is called, this instead adds `latency` to that mean and returns false.
    pub(crate) const fn is_exceeded(&mut self, latency: Span) -> bool {
        if !self.is_frozen {
            (self.responses, self.total) = (self.responses + 1, self.total + latency.0);
        }
        self.is_frozen && self.responses > 0 && latency.0 > self.total / self.responses * 10
    }
}

/// Length of the sliding window of requests over which the SLO is checked.
pub const WINDOW: Span = Span::secs(10);
/// Minimum number of requests in the sliding window over which the SLO is checked. If requests are
/// rare, the window reaches further back to include this many.
pub(crate) const WINDOW_REQUESTS_MIN: usize = 10;
/// The SLO is also checked separately for each request type and each traffic source. Such a group
/// violates it only if at least this many of its requests failed.
const KIND_FAILURES_MIN: usize = 5;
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
    /// Returns whether the request in a client's report failed the criterion, or `None` if the
    /// report is irrelevant to the criterion.
    const fn is_violated_by(self, note: &ClientReport) -> Option<bool> {
        match (self, note) {
            (Criterion::Success, ClientReport::Returned { .. }) => Some(false),
            (Criterion::Success, ClientReport::GaveUp { .. }) => Some(true),
            (Criterion::Complete, ClientReport::Returned { outcome, .. }) => {
                Some(matches!(*outcome, Outcome::IN_PART))
            }
            (Criterion::Fresh, ClientReport::Returned { outcome, .. }) => {
                Some(matches!(*outcome, Outcome::OLD))
            }
            _ => None,
        }
    }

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

/// A sliding window of recent requests: each one's completion time, its trace record, and whether
/// it failed the SLO criterion.
#[derive(Clone, Debug, Default)]
struct Window {
    requests: Vector<(Instant, EventId, bool)>,
    bad: usize,
}

impl Window {
    fn push(&mut self, (now, id): (Instant, EventId), wrong: bool) {
        self.requests.push_back((now, id, wrong));
        self.bad += usize::from(wrong);
        while self.requests.len() > WINDOW_REQUESTS_MIN
            && self.requests.front().is_some_and(|(at, ..)| now.since(*at) > WINDOW)
        {
            let passed = self.requests.pop_front();
            self.bad -= usize::from(passed.is_some_and(|(.., wrong)| wrong));
        }
    }

    fn exceeds(&self, percent: usize) -> bool {
        self.bad * 100 > self.requests.len() * percent && self.requests.len() >= WINDOW_REQUESTS_MIN
    }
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

impl ServiceLevel {
    fn new(kind: &'static Kind, criterion: Criterion) -> ServiceLevel {
        let (overall_window, windows_by_type, windows_by_source, baseline_latency) =
            Default::default();
        ServiceLevel {
            kind,
            criterion,
            overall_window,
            windows_by_type,
            windows_by_source,
            baseline_latency,
            is_violated: false,
        }
    }

    fn push(&mut self, stamp: (Instant, EventId), request: Option<&Operation>, wrong: bool) {
        self.overall_window.push(stamp, wrong);
        if let (Criterion::Success, Some(request)) = (self.criterion, request) {
            self.windows_by_type.entry(request.op.key()).or_default().push(stamp, wrong);
            self.windows_by_source.entry(request.call.0).or_default().push(stamp, wrong);
        }
    }

    /// Returns a window that misses the SLO, and the words for its scope.
    fn missed(&self) -> Option<(&Window, &'static str)> {
        // Besides the overall window, check each request type and traffic source that has at least
        // `KIND_FAILURES_MIN` failures. In a small group, fewer failures could exceed the allowed
        // percentage by chance.
        let kinds =
            self.windows_by_type.values().map(|it| (it, ", counting only one kind of request"));
        let sources =
            self.windows_by_source.values().map(|it| (it, ", counting only one traffic source"));
        let groups = kinds.chain(sources).filter(|(window, _)| window.bad >= KIND_FAILURES_MIN);
        let mut windows = [(&self.overall_window, "")].into_iter().chain(groups);
        windows.find(|(window, _)| window.exceeds(self.criterion.tolerated_percent()))
    }

    fn is_bad(&mut self, note: &ClientReport, truth: &GroundTruth) -> Option<bool> {
        let Criterion::Fast(bound) = self.criterion else {
            return self.criterion.is_violated_by(note);
        };
        if truth.faults().next().is_some() {
            self.baseline_latency.freeze();
        }
        let request = truth.history().just_completed()?;
        let latency = request.returned?.0.since(request.called_at);
        Some(self.baseline_latency.is_exceeded(latency) && latency > bound)
    }
}

impl Oracle for ServiceLevel {
    fn kind(&self) -> &'static Kind {
        self.kind
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let EventKind::Client(note) = &record.what else { return };
        let Some(wrong) = self.is_bad(note, truth) else { return };
        self.push((record.at, record.id), truth.history().just_completed(), wrong);
        let is_missed = self.missed().is_some();
        if is_missed == std::mem::replace(&mut self.is_violated, is_missed) {
            return;
        }
        let Some((window, scope)) = self.missed() else {
            return out.push(self.kind.cleared(record, Subject::World));
        };
        let (wrong, all) = (window.bad, window.requests.len());
        let text = format!("{wrong} of the last {all} {}{scope}", self.criterion.description());
        // As evidence, cite only the most recent request in the window that missed the SLO.
        let last = window.requests.iter().rev().find(|(.., wrong)| *wrong).map(|(_, id, _)| *id);
        let evidence: Vec<EventId> = last.into_iter().collect();
        out.push(self.kind.raised(record, Subject::World, &evidence, text));
    }

    fn unended_in(&self, truth: &GroundTruth, now: Instant) -> Option<Finding> {
        let overdue =
            || truth.history().overdue(now).filter(|_| self.criterion == Criterion::Success);
        let (first, mut level) = (overdue().min_by_key(|it| it.called)?.called, self.clone());
        overdue().for_each(|request| level.push((now, request.called), Some(request), true));
        let (window, scope) = level.missed()?;
        let text = format!(
            "{} of the last {} requests failed or are overdue{scope}",
            window.bad,
            window.requests.len()
        );
        Some(self.kind.finding(now, first, Subject::World, &[first], text))
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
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
