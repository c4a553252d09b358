//! The calls from each service to each of its dependencies: their rate, and why they failed.
//!
//! The table shows how much one request is amplified, and which caller gives up first.
//!
//! ```text
//!               baseline   peak  attempts             queue
//! calls            per s  per s      sent  timeouts    full  errors
//! api → orders      18.5  200.8     7,012                     6,588
//! orders → db       18.5  608.0    20,235     9,329  10,498
//! ```
//!
//! A `CallCounter` observes each record of the trace, and then produces the `Traffic`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Display};

use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::{
    Address, CallEvent, CallFailure, EventKind, Instant, MessageClass, Record, Span,
};
use faultlab_support::english;
use serde::{Serialize, Serializer};

use super::round_to_tenths;
use crate::cli::output::text_layout::table;
use crate::cli::output::trace_json::failure_id;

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
    /// Duplicate attempts that were sent because the first was slow.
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
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_map(counts.iter().map(|(why, count)| (failure_id(*why), count)))
}

/// Call statistics for every caller and callee pair in a run.
#[derive(Debug, Default, Serialize)]
#[serde(transparent)]
pub(super) struct Traffic {
    dependencies: Vec<Dependency>,
}

/// Accumulates call statistics from the records of a full trace.
pub(super) struct CallCounter<'a> {
    graph: &'a ServiceGraph,
    /// Call statistics, keyed by the service indices of caller and callee.
    dependencies: SmallMap<(usize, usize), Dependency>,
    first_fault: Option<Instant>,
}

impl CallCounter<'_> {
    pub(super) fn new(graph: &ServiceGraph) -> CallCounter<'_> {
        CallCounter { graph, dependencies: SmallMap::new(), first_fault: None }
    }

    pub(super) fn observe(&mut self, record: &Record) {
        match record.what {
            // The baseline is measured until a fault first takes effect.
            EventKind::PrimitiveApplied { .. } => {
                self.first_fault.get_or_insert(record.at);
            }
            EventKind::Sent { to, detail } if detail.kind.nature == MessageClass::Request => {
                let is_before_fault = self.first_fault.is_none();
                if let Some(dependency) = self.dependency(record, to) {
                    dependency.count_attempt(record.at, is_before_fault);
                }
            }
            EventKind::Call(event) => self.observe_call_event(record, event),
            _ => {}
        }
    }

    fn observe_call_event(&mut self, record: &Record, event: CallEvent) {
        let (CallEvent::Failed { service: callee, .. }
        | CallEvent::Hedged { service: callee }
        | CallEvent::FellBack { from: callee, .. }
        | CallEvent::Skipped { service: callee }) = event
        else {
            return;
        };
        let Some(dependency) = self.dependency(record, callee) else { return };
        match event {
            CallEvent::Failed { why, .. } => dependency.count_failure(why),
            CallEvent::Hedged { .. } => dependency.hedges += 1,
            CallEvent::FellBack { .. } => dependency.fallbacks += 1,
            CallEvent::Skipped { .. } => dependency.skipped += 1,
            _ => {}
        }
    }

    /// Returns the statistics on calls from the service that wrote `record` to `callee`'s service.
    /// Returns `None` if this is not a call from a service to one of its dependencies.
    fn dependency(&mut self, record: &Record, callee: Address) -> Option<&mut Dependency> {
        let from = self.graph.index_of(record.who?)?;
        let to = self.graph.index_of(callee)?;
        // The request of a health check goes to its own service, which is not a dependency.
        let is_health_check = from == to && !self.graph.services[from].dependencies.contains(&to);
        if is_health_check {
            return None;
        }
        Some(self.dependencies.entry((from, to)).or_default())
    }

    /// Converts the counts to rates, for a run that ended at `end`.
    pub(super) fn finish(self, end: Instant) -> Traffic {
        let micros_before_fault = self.first_fault.unwrap_or(end).0;
        let window_micros = end.0.min(WINDOW.0);

        let mut dependencies = Vec::new();
        for ((from, to), counts) in self.dependencies {
            dependencies.push(Dependency {
                from: self.graph.services[from].name.clone(),
                to: self.graph.services[to].name.clone(),
                baseline: per_second(counts.sent_before_fault, micros_before_fault),
                peak: per_second(counts.sent_in_busiest_window(), window_micros),
                ..counts
            });
        }
        Traffic { dependencies }
    }
}

impl Dependency {
    fn count_attempt(&mut self, at: Instant, is_before_fault: bool) {
        self.sent += 1;
        if is_before_fault {
            self.sent_before_fault += 1;
        }
        *self.sent_by_second.entry(at.0 / SECOND.0).or_default() += 1;
    }

    fn count_failure(&mut self, why: CallFailure) {
        *self.failures.entry(why).or_default() += 1;
        if why == CallFailure::Timeout {
            self.timeouts += 1;
        }
    }

    fn sent_in_busiest_window(&self) -> u64 {
        let window_seconds = WINDOW.0 / SECOND.0;
        let mut peak: u64 = 0;
        for &start in self.sent_by_second.keys() {
            let window = self.sent_by_second.range(start..start + window_seconds);
            peak = peak.max(window.map(|(_, sent)| sent).sum());
        }
        peak
    }
}

fn per_second(count: u64, micros: u64) -> f64 {
    round_to_tenths(count as f64 * 1e6 / micros.max(1) as f64)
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
        heading.map(str::to_owned).into_iter().chain(self.dependencies.iter().map(cell)).collect()
    }

    /// Returns a column of counts with the zeros left blank, or `None` if all are zero.
    fn count_column(
        &self,
        heading: [&str; 2],
        count: impl Fn(&Dependency) -> u64,
    ) -> Option<Vec<String>> {
        if self.dependencies.iter().all(|row| count(row) == 0) {
            return None;
        }
        Some(self.column(heading, |row| match count(row) {
            0 => String::new(),
            number => english::thousands(number),
        }))
    }
}

impl Display for Traffic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.dependencies.is_empty() {
            return Ok(());
        }
        let mut columns = vec![
            self.column(["", "calls"], |row| format!("{} → {}", row.from, row.to)),
            self.column(["baseline", "per s"], |row| format!("{:.1}", row.baseline)),
            self.column(["peak", "per s"], |row| format!("{:.1}", row.peak)),
            self.column(["attempts", "sent"], |row| english::thousands(row.sent)),
        ];

        let reasons: BTreeSet<_> =
            self.dependencies.iter().flat_map(|row| row.failures.keys()).collect();
        for why in reasons {
            let failures = |row: &Dependency| row.failures.get(why).copied().unwrap_or(0);
            columns.extend(self.count_column(heading(*why), failures));
        }
        columns.extend(self.count_column(["", "hedges"], |row| row.hedges));
        columns.extend(self.count_column(["", "fallbacks"], |row| row.fallbacks));
        columns.extend(self.count_column(["", "skipped"], |row| row.skipped));
        write!(f, "\n{}", table(&columns))
    }
}
