//! The users' requests and the fault periods of a raw trace. Times are in microseconds.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_analysis::causes::testing::Trace;
use faultlab_protocols::protocols::mesh::Kind;
use faultlab_sim::{Address, EventKind, Outcome};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    Complete,
    Partial,
    Failed,
    Overdue,
    Pending,
}

#[derive(Clone, Debug)]
pub(crate) struct Request {
    pub source: String,
    pub kind: String,
    pub start: u64,
    /// The end of the run, if it is in flight.
    pub end: u64,
    pub fate: Fate,
    pub phase: &'static str,
    /// Whether it took over twice as long as the p99 of its source and kind before the faults.
    pub is_slow: bool,
}

impl Request {
    pub(crate) const fn latency(&self) -> u64 {
        self.end - self.start
    }

    pub(crate) const fn is_success(&self) -> bool {
        matches!(self.fate, Fate::Complete | Fate::Partial)
    }

    pub(crate) const fn is_failure(&self) -> bool {
        matches!(self.fate, Fate::Failed | Fate::Overdue)
    }

    pub(crate) fn is_bad(&self) -> bool {
        self.is_failure() || self.fate == Fate::Partial || self.is_slow
    }

    pub(crate) fn is_in(&self, group: &str) -> bool {
        ["all", &self.source, &self.kind].contains(&group)
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Period {
    pub start: u64,
    /// `u64::MAX` if it lasts.
    pub end: u64,
}

pub(crate) fn periods(trace: &Trace) -> Vec<Period> {
    let mut periods: Vec<Period> = Vec::new();
    let mut active = BTreeSet::new();
    for record in &trace.records {
        match record.what {
            EventKind::PrimitiveApplied { fault, .. } => {
                active.insert(fault);
                match periods.last_mut() {
                    Some(last) if last.end >= record.at.0 => last.end = u64::MAX,
                    _ => periods.push(Period { start: record.at.0, end: u64::MAX }),
                }
            }
            EventKind::Healed(fault) if active.remove(&fault) && active.is_empty() => {
                periods.last_mut().expect("the fault began").end = record.at.0;
            }
            _ => {}
        }
    }
    periods
}

/// Returns the lowest latency that `percent` of some requests do not exceed.
pub(crate) fn percentile<'a>(
    requests: impl Iterator<Item = &'a Request>,
    percent: usize,
) -> Option<u64> {
    let mut latencies: Vec<u64> = requests.map(Request::latency).collect();
    latencies.sort_unstable();
    let enough = (1..=latencies.len()).find(|count| count * 100 >= latencies.len() * percent)?;
    Some(latencies[enough - 1])
}

/// Returns the requests of each source and kind, in the order in which they began.
pub(crate) fn streams(trace: &Trace, periods: &[Period]) -> Vec<Vec<Request>> {
    let graph = trace.scenario.service_graph().expect("a service graph");
    let mut raw: Vec<_> = trace.requests.values().collect();
    raw.retain(|request| matches!(request.id.0, Address::Client(_)));
    raw.sort_by_key(|request| request.called);
    let mut streams: BTreeMap<(String, String), Vec<Request>> = BTreeMap::new();
    for request in raw {
        let start = request.called.0.0;
        let end = start + request.latency(trace.end).0;
        let phase = if periods.iter().any(|period| period.start <= end && start < period.end) {
            "during"
        } else if periods.iter().any(|period| period.end <= start) {
            "after"
        } else {
            "before"
        };
        let fate = match (request.ended, request.outcome) {
            (None, _) => Fate::Pending,
            (_, None) => Fate::Failed,
            (_, Some(Outcome::IN_PART)) => Fate::Partial,
            _ => Fate::Complete,
        };
        let source = graph.services[graph.index_of(request.id.0).expect("a source")].name.clone();
        let kind = match Kind::of(request.op) {
            Kind(0) => "default".to_owned(),
            Kind(number) => graph.kinds[usize::from(number) - 1].clone(),
        };
        let stream = streams.entry((source.clone(), kind.clone())).or_default();
        stream.push(Request { source, kind, start, end, fate, phase, is_slow: false });
    }
    let mut streams: Vec<_> = streams.into_values().collect();
    for stream in &mut streams {
        mark_late(stream);
    }
    streams
}

fn mark_late(stream: &mut [Request]) {
    let successes = || stream.iter().filter(|request| request.is_success());
    let usual = percentile(successes().filter(|request| request.phase == "before"), 99);
    let slowest = percentile(successes(), 100).unwrap_or(0);
    let patience = slowest.max(2 * usual.unwrap_or(0)).max(250_000);
    for request in stream {
        request.is_slow = usual.is_some_and(|usual| request.latency() > 2 * usual);
        if request.fate == Fate::Pending && request.latency() > patience {
            request.fate = Fate::Overdue;
        }
    }
}
