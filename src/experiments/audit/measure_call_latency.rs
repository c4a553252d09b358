//! Measures how long the calls between services take, to derive timeouts from it.

use std::collections::BTreeMap;

use crate::protocols::mesh::ServiceGraph;
use crate::sim::collections::SmallMap;
use crate::sim::{Address, ClientReport, EventKind, Instant, MessageClass, Record, Span};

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
        let (callee, latency) = match &record.what {
            EventKind::Client(ClientReport::Saw(sample)) if sample.answered => {
                (sample.node, sample.took)
            }
            _ if !caller.is_node() => return,
            EventKind::Sent { to, detail } if detail.kind.nature == MessageClass::Request => {
                self.sent.insert((caller, *to, detail.values[0]), record.at);
                return;
            }
            EventKind::Delivered { from, detail } if detail.kind.nature == MessageClass::Reply => {
                let Some(at) = self.sent.remove(&(caller, *from, detail.values[0])) else { return };
                (*from, record.at.since(at))
            }
            _ => return,
        };
        if let Some(edge) = layout.index_of(caller).zip(layout.index_of(callee)) {
            self.samples.entry(edge).or_default().push(latency);
        }
    }

    pub fn finish(self) -> Latencies {
        let summary = |(edge, mut samples): (_, Vec<Span>)| {
            samples.sort_unstable();
            let at = |percent: usize| samples[(samples.len() * percent).div_ceil(100) - 1];
            (edge, Latency { p99: at(99), max: at(100) })
        };
        self.samples.into_iter().map(summary).collect()
    }
}
