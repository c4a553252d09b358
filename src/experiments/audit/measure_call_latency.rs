//! Measures how long the calls between services take, to derive timeouts from it.

use std::collections::BTreeMap;

use crate::lab::service_levels::percentile;
use crate::protocols::mesh::ServiceGraph;
use crate::sim::collections::SmallMap;
use crate::sim::trace::CallLeg;
use crate::sim::{Address, ClientReport, EventKind, Instant, Record, Span};

/// The latency of the calls from one service to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Latency {
    pub p99: Span,
    pub max: Span,
}

/// Call latencies, keyed by the service indices of caller and callee.
pub(super) type Latencies = BTreeMap<(usize, usize), Latency>;

/// Measures call latencies by pairing the requests in a full trace with their responses.
#[derive(Debug, Default)]
pub(super) struct CallTimer {
    /// When each unanswered call was sent, by caller, callee and call number.
    sent: BTreeMap<(Address, Address, u64), Instant>,
    samples: SmallMap<(usize, usize), Vec<Span>>,
}

impl CallTimer {
    pub fn observe(&mut self, layout: &ServiceGraph, record: &Record) {
        let Some(caller) = record.who else { return };
        let (callee, latency) =
            match (&record.what, record.what.call_leg().filter(|_| caller.is_node())) {
                (EventKind::Client(ClientReport::Saw(sample)), _) if sample.answered => {
                    (sample.node, sample.took)
                }
                (_, Some(CallLeg::Request(to, call))) => {
                    self.sent.insert((caller, to, call), record.at);
                    return;
                }
                (_, Some(CallLeg::Response(from, call))) => {
                    let Some(at) = self.sent.remove(&(caller, from, call)) else { return };
                    (from, record.at.since(at))
                }
                _ => return,
            };
        if let Some(edge) = layout.index_of(caller).zip(layout.index_of(callee)) {
            self.samples.entry(edge).or_default().push(latency);
        }
    }

    pub fn finish(self) -> Latencies {
        let summary = |(edge, mut samples): (_, Vec<Span>)| {
            let mut at = |percent| percentile(&mut samples, percent).unwrap_or_default();
            (edge, Latency { p99: at(99), max: at(100) })
        };
        self.samples.into_iter().map(summary).collect()
    }
}
