//! Measures how long the calls between services take, to derive timeouts from it.

use std::collections::BTreeMap;

use faultlab_lab::service_levels::percentile;
use faultlab_protocols::protocols::mesh::ServiceGraph;
use faultlab_sim::collections::SmallMap;
use faultlab_sim::trace::CallLeg;
use faultlab_sim::{Address, ClientReport, EventKind, Instant, Record, Span};

/// The latency of the calls from one service to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Latency {
    pub p99: Span,
    pub max: Span,
}

impl Latency {
    fn of(mut samples: Vec<Span>) -> Latency {
        Latency {
            p99: percentile(&mut samples, 99).unwrap_or_default(),
            max: percentile(&mut samples, 100).unwrap_or_default(),
        }
    }
}

/// Call latencies, keyed by the service indices of caller and callee.
pub(super) type Latencies = BTreeMap<(usize, usize), Latency>;

/// Identifies a call between two instances.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct CallKey {
    caller: Address,
    callee: Address,
    number: u64,
}

/// Measures call latencies by pairing the requests in a full trace with their responses.
#[derive(Debug, Default)]
pub(super) struct CallTimer {
    /// When each unanswered call was sent.
    sent: BTreeMap<CallKey, Instant>,
    /// The latencies so far, by the service indices of caller and callee.
    samples: SmallMap<(usize, usize), Vec<Span>>,
}

impl CallTimer {
    /// Takes a latency sample if this trace record completes a call.
    pub(crate) fn observe(&mut self, layout: &ServiceGraph, record: &Record) {
        let Some(caller) = record.who else { return };
        // A traffic source is a client, and reports the latency of each attempt itself.
        if let EventKind::Client(ClientReport::Saw(sample)) = &record.what
            && sample.answered
        {
            self.add_sample(layout, caller, sample.node, sample.took);
            return;
        }
        // A service is a node, and reports no latencies, so time its calls from request to
        // response.
        if !caller.is_node() {
            return;
        }
        match record.what.call_leg() {
            Some(CallLeg::Request(callee, call)) => {
                self.sent.insert(CallKey { caller, callee, number: call }, record.at);
            }
            Some(CallLeg::Response(callee, call)) => {
                if let Some(sent_at) = self.sent.remove(&CallKey { caller, callee, number: call }) {
                    self.add_sample(layout, caller, callee, record.at.since(sent_at));
                }
            }
            None => {}
        }
    }

    fn add_sample(
        &mut self,
        layout: &ServiceGraph,
        caller: Address,
        callee: Address,
        latency: Span,
    ) {
        if let Some(edge) = layout.index_of(caller).zip(layout.index_of(callee)) {
            self.samples.entry(edge).or_default().push(latency);
        }
    }

    pub(crate) fn finish(self) -> Latencies {
        self.samples.into_iter().map(|(edge, samples)| (edge, Latency::of(samples))).collect()
    }
}
