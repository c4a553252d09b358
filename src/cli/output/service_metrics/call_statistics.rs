//! The calls from each service to each of its dependencies: their rate, and why they failed.
//!
//! The table shows how much one request is amplified, and which caller gives up first.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};

use serde::{Serialize, Serializer};

use super::round_to_tenths;
use crate::cli::output::text_layout::table;
use crate::cli::output::trace_json::failure_id;
use crate::english;
use crate::lab::scenario::ServiceGraph;
use crate::sim::collections::SmallMap;
use crate::sim::{CallEvent, CallFailure, EventKind, Instant, MessageClass, Record, Span};

/// Length of the sliding window over which the peak rate is measured, unless the run is shorter.
const WINDOW: Span = Span::secs(10);
const SECOND: Span = Span::secs(1);

/// Statistics on the calls from one service to one of its dependencies.
#[derive(Debug, Default, Serialize)]
struct Dependency {
    from: String,
    to: String,
    /// Call attempts sent per second before the first fault.
    #[serde(rename = "usual")]
    baseline: f64,
    /// Call attempts per second in the busiest sliding window of length `WINDOW`.
    #[serde(rename = "most")]
    peak: f64,
    /// Attempts that were sent and timed out.
    timeouts: u64,
    sent: u64,
    #[serde(serialize_with = "serialize_failures")]
    failures: SmallMap<CallFailure, u64>,
    hedges: u64,
    /// Calls that failed, and were replaced by a call to the fallback.
    fallbacks: u64,
    /// Optional calls that failed, so that the response was partial.
    skipped: u64,
    #[serde(skip)]
    sent_before_fault: u64,
    #[serde(skip)]
    sent_by_second: BTreeMap<u64, u64>,
}

fn serialize_failures<S: Serializer>(
    counts: &SmallMap<CallFailure, u64>,
    to: S,
) -> Result<S::Ok, S::Error> {
    to.collect_map(counts.iter().map(|(why, count)| (failure_id(*why), count)))
}

/// Call statistics for every caller and callee pair in a run.
#[derive(Debug, Default, Serialize)]
#[serde(transparent)]
pub(super) struct Traffic(Vec<Dependency>);

/// Accumulates call statistics from the records of a full trace.
pub(super) struct CallCounter<'a> {
    layout: &'a ServiceGraph,
    /// Call statistics, keyed by the service indices of caller and callee.
    dependencies: SmallMap<(usize, usize), Dependency>,
    first_fault: Option<Instant>,
}

impl CallCounter<'_> {
    pub(super) fn new(layout: &ServiceGraph) -> CallCounter<'_> {
        CallCounter { layout, dependencies: SmallMap::new(), first_fault: None }
    }

    pub(super) fn observe(&mut self, record: &Record) {
        let callee = match record.what {
            EventKind::Pulled { .. } => {
                self.first_fault.get_or_insert(record.at);
                return;
            }
            EventKind::Sent { to, detail } if detail.kind.nature == MessageClass::Request => to,
            EventKind::Call(
                CallEvent::Failed { service, .. }
                | CallEvent::Hedged { service }
                | CallEvent::FellBack { from: service, .. }
                | CallEvent::Skipped { service },
            ) => service,
            _ => return,
        };
        let caller = record.who.and_then(|who| self.layout.index_of(who));
        let Some(pair) = caller.zip(self.layout.index_of(callee)) else { return };
        // The request of a health check goes to its own service, which is no dependency.
        if pair.0 == pair.1 && !self.layout.parts[pair.0].needs.contains(&pair.1) {
            return;
        }
        let counts = self.dependencies.entry(pair).or_default();
        match record.what {
            EventKind::Call(CallEvent::Failed { why, .. }) => {
                *counts.failures.entry(why).or_default() += 1;
                counts.timeouts += u64::from(why == CallFailure::Timeout);
            }
            EventKind::Call(CallEvent::Hedged { .. }) => counts.hedges += 1,
            EventKind::Call(CallEvent::FellBack { .. }) => counts.fallbacks += 1,
            EventKind::Call(CallEvent::Skipped { .. }) => counts.skipped += 1,
            _ => {
                counts.sent += 1;
                counts.sent_before_fault += u64::from(self.first_fault.is_none());
                *counts.sent_by_second.entry(record.at.0 / SECOND.0).or_default() += 1;
            }
        }
    }

    pub(super) fn finish(self, end: Instant) -> Traffic {
        let per_second =
            |count: u64, micros: u64| round_to_tenths(count as f64 * 1e6 / micros.max(1) as f64);
        let name = |index: usize| self.layout.parts[index].name.clone();
        let finish = |((from, to), counts): ((usize, usize), Dependency)| {
            let seconds = &counts.sent_by_second;
            let window = |first: &u64| seconds.range(*first..first + WINDOW.0 / SECOND.0);
            let peak = seconds.keys().map(|first| window(first).map(|it| it.1).sum()).max();
            Dependency {
                from: name(from),
                to: name(to),
                baseline: per_second(counts.sent_before_fault, self.first_fault.unwrap_or(end).0),
                peak: per_second(peak.unwrap_or(0), end.0.min(WINDOW.0)),
                ..counts
            }
        };
        Traffic(self.dependencies.into_iter().map(finish).collect())
    }
}

/// Returns the two-line column heading for a cause of failed calls.
const fn heading(why: CallFailure) -> [&'static str; 2] {
    match why {
        CallFailure::Timeout => ["", "timeouts"],
        CallFailure::Deadline => ["deadline", "exceeded"],
        CallFailure::PoolTimeout => ["pool", "timeouts"],
        CallFailure::BreakerOpen => ["breaker", "open"],
        CallFailure::NoInstance => ["no ready", "instance"],
        CallFailure::Refused => ["connection", "refused"],
        CallFailure::ConnectionLimit => ["connection", "limit"],
        CallFailure::Overloaded => ["queue", "full"],
        CallFailure::Error => ["", "errors"],
    }
}

impl Traffic {
    fn column(&self, heading: [&str; 2], cell: impl Fn(&Dependency) -> String) -> Vec<String> {
        heading.map(str::to_owned).into_iter().chain(self.0.iter().map(cell)).collect()
    }

    /// Returns a column of counts with the zeros left blank, or `None` if all are zero.
    fn count_column(
        &self,
        heading: [&str; 2],
        count: impl Fn(&Dependency) -> u64,
    ) -> Option<Vec<String>> {
        let cell = |it: &Dependency| {
            if count(it) > 0 { english::thousands(count(it)) } else { String::new() }
        };
        self.0.iter().any(|it| count(it) > 0).then(|| self.column(heading, cell))
    }
}

impl Display for Traffic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return Ok(());
        }
        let mut columns = vec![
            self.column(["", "calls"], |it| format!("{} → {}", it.from, it.to)),
            self.column(["baseline", "per s"], |it| format!("{:.1}", it.baseline)),
            self.column(["peak", "per s"], |it| format!("{:.1}", it.peak)),
            self.column(["attempts", "sent"], |it| english::thousands(it.sent)),
        ];
        let reasons: BTreeSet<_> = self.0.iter().flat_map(|it| it.failures.keys()).collect();
        columns.extend(reasons.into_iter().filter_map(|why| {
            self.count_column(heading(*why), |it| it.failures.get(why).copied().unwrap_or(0))
        }));
        columns.extend(self.count_column(["", "hedges"], |it| it.hedges));
        columns.extend(self.count_column(["", "fallbacks"], |it| it.fallbacks));
        columns.extend(self.count_column(["", "skipped"], |it| it.skipped));
        write!(f, "\n{}", table(&columns))
    }
}
