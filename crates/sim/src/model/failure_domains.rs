//! The failure domains of each node: region, zone, rack and software version.

use std::sync::Arc;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

use crate::address::Address;

/// A node's location and software version.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeLocation {
    /// Region, such as `eu`.
    pub region: String,
    /// Zone within the region, such as `a`.
    pub zone: String,
    /// Rack within the zone, such as `1`.
    pub rack: String,
    /// Software version, such as `1.0`.
    pub version: String,
}

/// A kind of failure domain: something that nodes share and that can fail as a unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Domain {
    /// The failure domain is a rack, identified within its zone.
    Rack,
    /// The failure domain is a zone, identified within its region.
    Zone,
    /// The failure domain is a whole region.
    Region,
    /// A software version, regardless of location.
    Version,
}

impl Domain {
    /// Returns the display name.
    pub const fn name(self) -> &'static str {
        match self {
            Domain::Rack => "rack",
            Domain::Zone => "zone",
            Domain::Region => "region",
            Domain::Version => "version",
        }
    }
}

impl NodeLocation {
    /// Returns the qualified name of this location's failure domain of the given kind, such as
    /// `eu.a.1` for a rack.
    pub fn name(&self, domain: Domain) -> String {
        let parts: &[&String] = match domain {
            Domain::Rack => &[&self.region, &self.zone, &self.rack],
            Domain::Zone => &[&self.region, &self.zone],
            Domain::Region => &[&self.region],
            Domain::Version => &[&self.version],
        };
        parts.iter().filter(|part| !part.is_empty()).join(".")
    }

    /// Returns whether this location is in the domain called `name`. Leading components of the name
    /// may be omitted, so `a.1` matches the rack `eu.a.1`.
    pub fn is_in(&self, domain: Domain, name: &str) -> bool {
        let full_name = self.name(domain);
        full_name == name
            || full_name.strip_suffix(name).is_some_and(|prefix| prefix.ends_with('.'))
    }
}

/// How far apart two nodes are: in the same zone, in the same region or in different regions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Distance {
    /// In the same zone.
    Near,
    /// In different zones of the same region.
    CrossZone,
    /// In different regions.
    CrossRegion,
}

/// The locations of all nodes. Clients have no location, and are treated as being in the same zone
/// as every node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Topology {
    locations: Arc<[NodeLocation]>,
    is_single_zone: bool,
}

impl Topology {
    /// Creates a topology from the nodes' locations, in node order.
    pub fn new(locations: Vec<NodeLocation>) -> Topology {
        let is_single_zone =
            locations.iter().map(|location| (&location.region, &location.zone)).all_equal();
        Topology { locations: locations.into(), is_single_zone }
    }

    /// Returns the locations of all nodes, in node order.
    pub(crate) fn locations(&self) -> Arc<[NodeLocation]> {
        self.locations.clone()
    }

    fn location(&self, address: Address) -> Option<&NodeLocation> {
        if address.is_node() { self.locations.get(address.index()) } else { None }
    }

    /// Returns the nodes in `1..=node_count` that belong to the domain called `name`, such as
    /// the zone `a`.
    pub fn named(&self, domain: Domain, name: &str, node_count: u16) -> Vec<Address> {
        let all_nodes = (1..=node_count).map(Address::Node);
        all_nodes.filter(|node| self.location_or_default(*node).is_in(domain, name)).collect()
    }

    /// Returns the nodes in `1..=node_count` that share a failure domain with any of the given
    /// nodes, including those nodes themselves.
    pub(crate) fn sharing(
        &self,
        domain: Domain,
        targets: &[Address],
        node_count: u16,
    ) -> Vec<Address> {
        let target_domains: Vec<String> =
            targets.iter().map(|node| self.location_or_default(*node).name(domain)).collect();
        let all_nodes = (1..=node_count).map(Address::Node);
        all_nodes
            .filter(|node| target_domains.contains(&self.location_or_default(*node).name(domain)))
            .collect()
    }

    fn location_or_default(&self, node: Address) -> NodeLocation {
        self.location(node).cloned().unwrap_or_default()
    }

    /// Returns whether two addresses are in the same zone, in different zones or in different
    /// regions.
    pub(crate) fn distance(&self, a: Address, b: Address) -> Distance {
        if self.is_single_zone {
            return Distance::Near;
        }
        match (self.location(a), self.location(b)) {
            (Some(a), Some(b)) if a.region != b.region => Distance::CrossRegion,
            (Some(a), Some(b)) if a.zone != b.zone => Distance::CrossZone,
            _ => Distance::Near,
        }
    }
}
