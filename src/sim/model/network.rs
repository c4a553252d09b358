//! Directed network links: latency, loss, duplication and reordering.
//!
//! Links do not preserve order. As with datagrams, a message with a longer latency can be
//! overtaken.

use std::sync::Arc;

use super::failure_domains::{Distance, Topology};
#[doc(hidden)]
pub use crate::compat::types::sim_model_network::*;
use crate::sim::address::Address;
use crate::sim::collections::Sort;
use crate::sim::injection::fault_primitive::FaultId;
use crate::sim::rng::{Identity, KeyedRng, Purpose};
use crate::sim::time::{Rate, Span};
use crate::sim::trace::EventId;

/// A latency distribution over whole microseconds.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Latency {
    /// A constant latency.
    Fixed(Span),
    /// Uniformly distributed between two bounds, inclusive.
    Uniform(Span, Span),
    /// A minimum plus an exponentially distributed tail.
    Exponential {
        /// The minimum latency.
        min: Span,
        /// The mean of the exponential part.
        tail: Span,
    },
}

/// Number of distinct random values from which an exponentially distributed duration is sampled.
pub const TAIL_STEPS: u64 = 1 << 24;

/// Converts `drawn`, uniform in `1..=TAIL_STEPS`, to an exponentially distributed duration with the
/// given mean.
pub fn tail(drawn: u64, mean: Span) -> Span {
    let share = drawn as f64 / TAIL_STEPS as f64;
    Span(libm::round(-libm::log(share) * mean.0 as f64) as u64)
}

impl Latency {
    /// Samples a latency.
    #[inline(always)]
    pub fn draw(&self, rng: KeyedRng, identity: Identity, purpose: Purpose) -> Span {
        match *self {
            Latency::Fixed(span) => span,
            Latency::Uniform(low, high) => rng.span(identity, purpose, &(low..=high)),
            Latency::Exponential { min, tail: mean } => {
                min + tail(rng.number(identity, purpose, &(1..=TAIL_STEPS)), mean)
            }
        }
    }

    /// Returns the longest likely latency. An exponential distribution has no upper bound, so the
    /// result for it is the minimum plus five times the tail's mean.
    pub fn longest(&self) -> Span {
        match *self {
            Latency::Fixed(span) | Latency::Uniform(_, span) => span,
            Latency::Exponential { min, tail } => min + Span(tail.0 * 5),
        }
    }
}

/// A link impairment, applied in addition to the base network's behavior.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LinkImpairment {
    /// Fraction of messages lost.
    pub loss: Rate,
    /// Fraction of messages delivered twice.
    pub duplicate: Rate,
    /// Fraction of messages delayed so that later ones overtake them.
    pub reorder: Rate,
    /// Extra latency for each message.
    pub delay: Option<Latency>,
}

/// Prints the struct under the name `Fate` instead of `LinkImpairment`. This debug output is part
/// of the JSON trace format, which must not change.
impl std::fmt::Debug for LinkImpairment {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Fate")
            .field("loss", &self.loss)
            .field("duplicate", &self.duplicate)
            .field("reorder", &self.reorder)
            .field("delay", &self.delay)
            .finish()
    }
}

impl LinkImpairment {
    /// A fully partitioned link, which loses every message.
    pub const CUT: LinkImpairment = LinkImpairment {
        loss: Rate::ALWAYS,
        duplicate: Rate::NEVER,
        reorder: Rate::NEVER,
        delay: None,
    };
}

/// Network settings from the scenario, before any fault.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Network {
    /// Latency within a zone, and between clients and nodes.
    pub latency: Latency,
    /// Latency between zones. Defaults to `latency`.
    pub cross_zone: Option<Latency>,
    /// Latency between regions. Defaults to the latency between zones.
    pub cross_region: Option<Latency>,
    /// Fraction of messages lost.
    pub loss: Rate,
    /// Fraction of messages delivered twice.
    pub duplicate: Rate,
    /// Fraction of messages delayed so that later ones overtake them.
    pub reorder: Rate,
}

impl Network {
    /// Creates a network with no loss, duplication or added reordering.
    pub fn plain(latency: Latency) -> Network {
        Network {
            latency,
            cross_zone: None,
            cross_region: None,
            loss: Rate::NEVER,
            duplicate: Rate::NEVER,
            reorder: Rate::NEVER,
        }
    }

    /// Returns the latency distribution between two addresses, which depends on whether they share
    /// a zone or region.
    #[inline]
    pub fn between(&self, topology: &Topology, a: Address, b: Address) -> &Latency {
        if self.cross_zone.is_none() && self.cross_region.is_none() {
            return &self.latency;
        }
        let far = match topology.distance(a, b) {
            Distance::Near => None,
            Distance::CrossZone => self.cross_zone.as_ref(),
            Distance::CrossRegion => self.cross_region.as_ref().or(self.cross_zone.as_ref()),
        };
        far.unwrap_or(&self.latency)
    }
}

/// An active fault on one directed link.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Overlay {
    /// The fault that impairs the link.
    pub fault: FaultId,
    /// The trace event that recorded when this link impairment was applied.
    pub pulled: EventId,
    /// The loss, duplication, reordering and delay that the fault adds to the link.
    pub fate: LinkImpairment,
}

/// A set of addresses, stored as a bitset for constant-time lookup.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct AddressSet(Arc<[u64]>);

impl AddressSet {
    fn new(members: &[Address]) -> AddressSet {
        let last = members.iter().map(|who| AddressSet::bit(*who)).max().unwrap_or(0);
        let mut words = vec![0; last / 64 + 1];
        for who in members {
            let bit = AddressSet::bit(*who);
            words[bit / 64] |= 1 << (bit % 64);
        }
        AddressSet(words.into())
    }

    fn bit(who: Address) -> usize {
        let kind = match who {
            Address::Node(_) => 0,
            Address::Client(_) => 1,
            Address::Monitor(_) => 2,
        };
        who.index() * 3 + kind
    }

    fn contains(&self, who: Address) -> bool {
        let bit = AddressSet::bit(who);
        self.0.get(bit / 64).is_some_and(|word| word & 1 << (bit % 64) != 0)
    }

    fn members(&self) -> impl Iterator<Item = Address> {
        let bits = self.0.len() * 64;
        let all = (0..bits).map(|bit| {
            let number = (bit / 3 + 1) as u16;
            match bit % 3 {
                0 => Address::Node(number),
                1 => Address::Client(number),
                _ => Address::Monitor(number),
            }
        });
        all.filter(|who| self.contains(*who))
    }
}

/// An impairment of all links from one group to another, except self-links.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct LinkFault {
    from: AddressSet,
    to: AddressSet,
    overlay: Overlay,
}

/// All active link faults, oldest first.
///
/// They are stored per group instead of per link: a partition of 1,000 nodes affects half a million
/// links, which would make cloning a world expensive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Overlays(Vec<LinkFault>);

impl Overlays {
    /// Returns whether no link is impaired.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Impairs every directed link from one group to another.
    pub fn hold(&mut self, from: &[Address], to: &[Address], overlay: Overlay) {
        self.0.push(LinkFault { from: AddressSet::new(from), to: AddressSet::new(to), overlay });
    }

    /// Removes all impairments caused by `fault`.
    pub fn release(&mut self, fault: FaultId) {
        self.0.retain(|hold| hold.overlay.fault != fault);
    }

    /// Iterates over the impairments of a directed link, oldest first.
    pub fn on(&self, from: Address, to: Address) -> impl Iterator<Item = &Overlay> {
        let holds =
            self.0.iter().filter(move |hold| hold.from.contains(from) && hold.to.contains(to));
        holds.map(|hold| &hold.overlay).filter(move |_| from != to)
    }

    /// Returns one entry per link and impairment, sorted by sender and receiver.
    pub fn list(&self) -> Vec<(Address, Address, &Overlay)> {
        let mut links = Vec::new();
        for LinkFault { from, to, overlay } in &self.0 {
            for sender in from.members() {
                let receivers = to.members().filter(|receiver| *receiver != sender);
                links.extend(receivers.map(|receiver| (sender, receiver, overlay)));
            }
        }
        links.order_by_key(|(from, to, _)| (*from, *to));
        links
    }
}
