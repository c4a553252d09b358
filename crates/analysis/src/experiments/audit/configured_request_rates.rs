//! The request rates that a service graph is configured with.
//!
//! A *traffic source* is an entry of the graph that generates requests, such as end users. It has a
//! total rate, and a mix that divides the rate among request types (`Kind`). For example, 100
//! requests per second with a 20% share of `checkout` make two *streams*: 20 checkouts and 80
//! requests of the default type per second.

use faultlab_lab::scenario::slo::RequestGroup;
use faultlab_protocols::protocols::mesh::{Kind, ServiceGraph};
use faultlab_sim::{Rate, Span};

/// The requests of one type from one traffic source, and their configured rate.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stream {
    /// Index of the traffic source in the service graph.
    pub source: usize,
    pub kind: Kind,
    per_second: f64,
}

/// Iterates over the pairs of traffic source and request type that have a non-zero rate.
pub(super) fn streams(layout: &ServiceGraph) -> impl Iterator<Item = Stream> {
    (0..layout.services.len()).flat_map(|source| streams_from(layout, source))
}

/// Iterates over the streams that belong to a group of requests.
pub(super) fn streams_in(
    layout: &ServiceGraph,
    group: RequestGroup,
) -> impl Iterator<Item = Stream> {
    streams(layout).filter(move |stream| group.contains(stream.source, stream.kind))
}

/// Lists the streams of one service, which has none unless it is a traffic source.
fn streams_from(layout: &ServiceGraph, source: usize) -> Vec<Stream> {
    let spec = &layout.services[source].spec;
    let Some(rate) = spec.rate else { return Vec::new() };
    let mix = &spec.mix;

    // Kind 0 is the default request type, which gets whatever share the named types leave.
    let share_ppm = |name: &String| mix.get(name).map_or(0, |share| share.as_ppm());
    let mut shares_ppm: Vec<u32> = layout.kinds.iter().map(share_ppm).collect();
    let default_ppm = Rate::ALWAYS.as_ppm().saturating_sub(shares_ppm.iter().sum());
    shares_ppm.insert(0, default_ppm);

    let mut streams = Vec::new();
    for (kind, ppm) in shares_ppm.into_iter().enumerate() {
        if ppm > 0 {
            // The rate is the share divided by the gap between the source's requests. The share is
            // in millionths and the gap in microseconds, so the two factors of a million cancel.
            let per_second = f64::from(ppm) / rate.gap().0 as f64;
            streams.push(Stream { source, kind: Kind(kind as u8), per_second });
        }
    }
    streams
}

/// Returns the mean time that a request type or traffic source takes to make `requests` requests,
/// or `None` if it makes none.
pub(super) fn time_for(layout: &ServiceGraph, group: RequestGroup, requests: u64) -> Option<Span> {
    let per_second: f64 = streams_in(layout, group).map(|stream| stream.per_second).sum();
    (per_second > 0.0).then(|| Span((requests as f64 * 1e6 / per_second) as u64))
}
