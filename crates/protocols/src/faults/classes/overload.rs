//! Overload faults: load exceeds the capacity of the cluster.
//!
//! No component is broken. Overload has an effect only if requests take time to process (the
//! scenario's `service`). Queues then grow, requests that find them full are rejected, and retries
//! add more load. The overload may persist after its trigger has ended.

use faultlab_sim::{FaultPrimitive, NodeSelector, Plan, Span, StartCondition};

use crate::faults::spec::FaultSpec;
use crate::faults::taxonomy_types::{Class, TargetKind, Variant};
use crate::faults::to_primitives::plan_at;

/// Default factor by which a surge multiplies the request rate.
pub(crate) const FACTOR: u32 = 10;
/// Default number of requests in a burst.
pub(crate) const BURST: u32 = 200;

const CITATION: &str = "N. Bronson et al., Metastable failures in distributed systems, HotOS 2021";

/// The catalogue entry for the overload failure class.
pub static OVERLOAD: Class = Class {
    name: "overload",
    digit: '9',
    summary: "Load exceeds capacity. No component is broken.",
    variants: &[SURGE, BURSTS],
};

/// A temporary increase in the request rate.
pub const SURGE: Variant = Variant {
    letter: 's',
    name: "surge",
    summary: "All clients send requests at many times their usual rate.",
    lost: "Requests that find the queue full, and the latency of those that wait in it.",
    preserves: "Every node, every disk and every link. Clients still send their usual requests.",
    observed: "Slow responses and timeouts, as from a slow cluster.",
    heals: "When you heal it, the load returns to normal. Whether the queues drain depends on how \
            often clients retry.",
    target_kinds: &[TargetKind::Clients],
    source: CITATION,
    make: |_, _| FaultSpec::Surge { factor: FACTOR },
};

/// Many requests at the same instant.
pub(crate) const BURSTS: Variant = Variant {
    letter: 'b',
    name: "burst",
    summary: "Many requests arrive at the same instant, as after a cache is lost or a link \
              recovers.",
    lost: "Requests that find the queue full.",
    preserves: "Every node, every disk and every link, and the load before and after.",
    observed: "A latency spike, or a metastable failure if retries sustain the overload.",
    heals: "The burst itself is over at once.",
    target_kinds: &[TargetKind::Clients],
    source: CITATION,
    make: |_, _| FaultSpec::Burst { calls: BURST },
};

pub(crate) fn surge(factor: u32) -> Plan {
    let surge = FaultPrimitive::Surge { client: NodeSelector::Clients, factor };
    plan_at(StartCondition::NOW, vec![surge])
}

pub(crate) fn burst(requests: u32) -> Plan {
    let burst = FaultPrimitive::Burst { client: NodeSelector::Clients, calls: requests };
    // A burst is instantaneous, so the fault heals after the shortest possible time, 1 µs.
    Plan { duration: Some(Span(1)), ..plan_at(StartCondition::NOW, vec![burst]) }
}
