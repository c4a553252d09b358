//! Directed network links: latency, loss, duplication and reordering.
//!
//! Links do not preserve order. As with datagrams, a message with a longer latency can be
//! overtaken.
//!
//! `Network` describes the healthy links. A fault adds a `LinkImpairment` on top of that. An
//! *overlay* is such an impairment together with the fault that caused it, and one link can have
//! several.

use std::sync::Arc;

use super::failure_domains::{Distance, Topology};
use crate::address::Address;
use crate::injection::fault_primitive::FaultId;
use crate::rng::{Identity, KeyedRng, Purpose};
use crate::time::{Rate, Span};
use crate::trace::EventId;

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
    // Inverse transform sampling: if `share` is uniform in (0, 1], `-ln(share)` is exponentially
    // distributed with mean 1.
    let share = drawn as f64 / TAIL_STEPS as f64;
    Span(libm::round(-libm::log(share) * mean.0 as f64) as u64)
}

impl Latency {
    /// Samples a latency.
    #[inline(always)]
    pub(crate) fn draw(&self, rng: KeyedRng, identity: Identity, purpose: Purpose) -> Span {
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
    pub(crate) fn between(&self, topology: &Topology, a: Address, b: Address) -> &Latency {
        if self.cross_zone.is_none() && self.cross_region.is_none() {
            return &self.latency;
        }
        let remote_latency = match topology.distance(a, b) {
            Distance::Near => None,
            Distance::CrossZone => self.cross_zone.as_ref(),
            Distance::CrossRegion => self.cross_region.as_ref().or(self.cross_zone.as_ref()),
        };
        remote_latency.unwrap_or(&self.latency)
    }
}

/// An active fault on one directed link.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Overlay {
    /// The fault that impairs the link.
    pub fault: FaultId,
    /// The trace event that recorded when this link impairment was applied.
    pub applied_at: EventId,
    /// The loss, duplication, reordering and delay that the fault adds to the link.
    pub impairment: LinkImpairment,
}

/// A set of addresses, stored as a bitset for constant-time lookup. The three kinds of address are
/// interleaved, so the bits stand for n1, c1, m1, n2, c2, m2 and so on.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct AddressSet(Arc<[u64]>);

impl AddressSet {
    fn new(members: &[Address]) -> AddressSet {
        let highest_bit =
            members.iter().map(|address| AddressSet::bit(*address)).max().unwrap_or(0);
        let mut words = vec![0; highest_bit / 64 + 1];
        for address in members {
            let bit = AddressSet::bit(*address);
            words[bit / 64] |= 1 << (bit % 64);
        }
        AddressSet(words.into())
    }

    fn bit(address: Address) -> usize {
        let kind = match address {
            Address::Node(_) => 0,
            Address::Client(_) => 1,
            Address::Monitor(_) => 2,
        };
        address.index() * 3 + kind
    }

    fn contains(&self, address: Address) -> bool {
        let bit = AddressSet::bit(address);
        self.0.get(bit / 64).is_some_and(|word| word & (1 << (bit % 64)) != 0)
    }

    fn members(&self) -> impl Iterator<Item = Address> {
        let bit_count = self.0.len() * 64;
        (0..bit_count).map(AddressSet::address_at).filter(|address| self.contains(*address))
    }

    /// The inverse of `bit`.
    fn address_at(bit: usize) -> Address {
        let number = (bit / 3 + 1) as u16;
        match bit % 3 {
            0 => Address::Node(number),
            1 => Address::Client(number),
            _ => Address::Monitor(number),
        }
    }
}

/// An impairment of all links from one group to another, except self-links.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct LinkFault {
    from: AddressSet,
    to: AddressSet,
    overlay: Overlay,
}

impl LinkFault {
    #[inline]
    fn covers(&self, from: Address, to: Address) -> bool {
        self.from.contains(from) && self.to.contains(to) && from != to
    }
}

/// All active link faults, oldest first.
///
/// They are stored per group instead of per link: a partition of 1,000 nodes affects half a million
/// links, which would make cloning a world expensive.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Overlays(Vec<LinkFault>);

impl Overlays {
    /// Returns whether no link is impaired.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Impairs every directed link from one group to another.
    pub(crate) fn hold(&mut self, from: &[Address], to: &[Address], overlay: Overlay) {
        self.0.push(LinkFault { from: AddressSet::new(from), to: AddressSet::new(to), overlay });
    }

    /// Removes all impairments caused by `fault`.
    pub(crate) fn release(&mut self, fault: FaultId) {
        self.0.retain(|link_fault| link_fault.overlay.fault != fault);
    }

    /// Iterates over the impairments of a directed link, oldest first.
    pub(crate) fn on(&self, from: Address, to: Address) -> impl Iterator<Item = &Overlay> {
        self.0.iter().filter(move |fault| fault.covers(from, to)).map(|fault| &fault.overlay)
    }

    /// Returns one entry per link and impairment, sorted by sender and receiver.
    pub(crate) fn list(&self) -> Vec<(Address, Address, &Overlay)> {
        let mut links = Vec::new();
        for LinkFault { from, to, overlay } in &self.0 {
            for sender in from.members() {
                let receivers = to.members().filter(|receiver| *receiver != sender);
                links.extend(receivers.map(|receiver| (sender, receiver, overlay)));
            }
        }
        links.sort_by_key(|(from, to, _)| (*from, *to));
        links
    }
}
