//! Measures how many nodes share a *failure domain*, such as a zone or a rack, and chooses zones to
//! spread them over.

use faultlab_protocols::faults::FaultSpec;
use faultlab_sim::Domain;
use faultlab_sim::collections::SmallMap;

use crate::scenario::{PlannedFault, Scenario, TopologySpec, build_simulation};

/// Number of zones to spread nodes over, so that no zone has a majority.
const ZONES: usize = 3;

#[derive(Default)]
struct Zone {
    name: String,
    nodes: u16,
}

/// Returns the zone with the most nodes.
fn largest_zone(scenario: &Scenario) -> Zone {
    let mut sizes: SmallMap<String, u16> = SmallMap::new();
    for location in build_simulation::locations_and_versions(scenario) {
        *sizes.entry(location.zone).or_default() += 1;
    }
    let zones = sizes.into_iter().map(|(name, nodes)| Zone { name, nodes });
    zones.max_by_key(|zone| zone.nodes).unwrap_or_default()
}

/// Returns the number of nodes in the largest failure domain of a kind.
pub(crate) fn largest_domain(scenario: &Scenario, domain: Domain) -> usize {
    let mut sizes: SmallMap<String, usize> = SmallMap::new();
    for location in build_simulation::locations_and_versions(scenario) {
        *sizes.entry(location.name(domain)).or_default() += 1;
    }
    sizes.values().copied().max().unwrap_or_default()
}

/// Returns whether the scenario would tolerate each of its correlated faults in any domain.
pub fn tolerates_any_domain(scenario: &Scenario) -> bool {
    scenario.faults.iter().all(|planned| match planned.fault.inner() {
        FaultSpec::Correlated { domain, .. } => {
            largest_domain(scenario, *domain) <= usize::from(scenario.bound().crashed)
        }
        _ => true,
    })
}

/// Describes how many nodes are in the largest zone: `3 of 5 nodes in zone a`. If the zone has no
/// name, the text `unnamed` replaces `zone a`.
pub(super) fn describe_largest_zone(scenario: &Scenario, unnamed: &str) -> String {
    let Zone { name, nodes } = largest_zone(scenario);
    let place = if name.is_empty() { unnamed.to_owned() } else { format!("zone {name}") };
    format!("{nodes} of {} nodes in {place}", scenario.nodes)
}

/// Returns at least three zone names to spread the nodes over, starting with the scenario's own.
/// Returns `None` if spreading would not help: no fault targets a physical failure domain, or no
/// zone has half of the nodes.
pub(super) fn zones_to_spread_over(scenario: &Scenario) -> Option<Vec<String>> {
    let largest = largest_zone(scenario).nodes;
    let is_already_spread = largest <= scenario.nodes.div_ceil(ZONES as u16);
    let has_physical_fault = scenario.faults.iter().any(targets_physical_domain);
    if !has_physical_fault || largest * 2 < scenario.nodes || is_already_spread {
        return None;
    }

    let mut zones: Vec<String> = match &scenario.topology {
        TopologySpec::Together => Vec::new(),
        TopologySpec::Spread { zones } | TopologySpec::Packed { zones, .. } => zones.clone(),
        TopologySpec::Places(places) => places.iter().map(|place| place.zone.clone()).collect(),
    };
    zones.sort();
    zones.dedup();

    let missing = ZONES.saturating_sub(zones.len());
    let unused_names = ('a'..='z').map(String::from).filter(|name| !zones.contains(name));
    let new_zones: Vec<String> = unused_names.take(missing).collect();
    zones.extend(new_zones);
    Some(zones)
}

fn targets_physical_domain(planned: &PlannedFault) -> bool {
    match planned.fault.inner() {
        FaultSpec::Correlated { domain, .. } => *domain != Domain::Version,
        _ => false,
    }
}
