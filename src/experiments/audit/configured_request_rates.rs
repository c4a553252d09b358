//! The request rates that a service graph is configured with.

use crate::lab::service_levels::RequestGroup;
use crate::protocols::mesh::{Kind, ServiceGraph};
use crate::sim::{Rate, Span};

/// The requests of one type from one traffic source, and their configured rate.
#[derive(Clone, Copy, Debug)]
pub(super) struct Stream {
    pub source: usize,
    pub kind: Kind,
    per_second: f64,
}

/// Iterates over the pairs of traffic source and request type that have a non-zero rate.
pub(super) fn streams(layout: &ServiceGraph) -> impl Iterator<Item = Stream> {
    let sources = layout.parts.iter().enumerate();
    let sources = sources.filter_map(|(index, it)| Some((index, &it.spec.asks, it.spec.calls?)));
    sources.flat_map(|(source, mix, rate)| {
        let share = |kind: &String| mix.get(kind).map_or(0, |share| share.as_ppm());
        let mut shares: Vec<u32> = layout.kinds.iter().map(share).collect();
        shares.insert(0, Rate::ALWAYS.as_ppm().saturating_sub(shares.iter().sum()));
        shares.into_iter().enumerate().filter(|(_, ppm)| *ppm > 0).map(move |(kind, ppm)| {
            let per_second = f64::from(ppm) / rate.gap().0 as f64;
            Stream { source, kind: Kind(kind as u8), per_second }
        })
    })
}

/// Returns the mean time that a request type or traffic source takes to make `requests` requests,
/// or `None` if it makes none.
pub(super) fn time_for(layout: &ServiceGraph, group: RequestGroup, requests: u64) -> Option<Span> {
    let own = streams(layout).filter(|it| group.contains(it.source, it.kind));
    let per_second: f64 = own.map(|it| it.per_second).sum();
    (per_second > 0.0).then(|| Span((requests as f64 * 1e6 / per_second) as u64))
}
