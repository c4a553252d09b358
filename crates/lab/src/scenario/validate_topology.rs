//! Validation of a scenario's topology, software versions and failure domains.
//!
//! A *failure domain* is a group of nodes that one cause can take down together: a rack, a zone, a
//! region or a software version. A *correlated* fault affects a whole domain.

use std::collections::BTreeSet;

use faultlab_protocols::faults::{FaultSpec, Target};
use faultlab_sim::{Address, Domain, Topology};
use itertools::Itertools;

use super::validate::{Checked, ZONES_MAX, check_name, check_number, require};
use super::{PlaceSpec, PlannedFault, Scenario, TopologySpec, VersionsSpec, build_simulation};
use crate::parse::Problem;
use crate::parse::source_map::Step::{Field, Item};
use crate::parse::translate_ron_errors::{did_you_mean, one_of};

/// Maximum number of software versions in a cluster.
const VERSIONS_MAX: usize = 100;

impl Scenario {
    /// Returns whether all nodes share one failure domain of the given kind, such as one zone or
    /// one rack.
    pub fn is_one(&self, domain: Domain) -> bool {
        let locations = build_simulation::locations_and_versions(self);
        locations.iter().map(|location| location.name(domain)).all_equal()
    }

    /// Returns the name of the failure domain that a node is in, unless it has none.
    pub fn domain_of(&self, node: Address, domain: Domain) -> Option<String> {
        let name = build_simulation::locations_and_versions(self).get(node.index())?.name(domain);
        if name.is_empty() { None } else { Some(name) }
    }
}

pub(crate) fn check_topology(spec: &TopologySpec, nodes: u16) -> Checked {
    match spec {
        TopologySpec::Together => Ok(()),
        TopologySpec::Spread { zones } => check_zones(zones),
        TopologySpec::Packed { zones, per_zone } => {
            check_zones(zones)?;
            let path = [Field("topology"), Field("per_zone")];
            check_number(&path, u64::from(per_zone.unwrap_or(1)), 1, u64::from(nodes))
        }
        TopologySpec::Places(places) => check_places(places, nodes)
            .map_err(|problem| problem.under(&[Field("topology"), Item(0)])),
    }
}

fn check_places(places: &[PlaceSpec], nodes: u16) -> Checked {
    let message = format!("there are {} places for {nodes} nodes", places.len());
    let expected = format!("{nodes} places, one for each node");
    require(places.len() == usize::from(nodes), &[], message, expected)?;

    for (index, PlaceSpec { region, zone, rack, version }) in places.iter().enumerate() {
        let fields = [("region", region), ("zone", zone), ("rack", rack), ("version", version)];
        for (field, name) in fields {
            if !name.is_empty() {
                check_name(&[Item(index), Field(field)], name, field)?;
            }
        }
    }
    Ok(())
}

fn check_zones(zones: &[String]) -> Checked {
    let path = [Field("topology"), Field("zones")];
    let message = format!("the number of zones, {}, is out of range", zones.len());
    let expected = format!("1 to {ZONES_MAX} zones");
    require((1..=ZONES_MAX).contains(&zones.len()), &path, message, expected)?;

    let mut seen = BTreeSet::new();
    for (index, zone) in zones.iter().enumerate() {
        let path = [Field("topology"), Field("zones"), Item(index)];
        check_name(&path, zone, "zone")?;
        let message = format!("the zone `{zone}` is named twice");
        require(seen.insert(zone), &path, message, "each zone once")?;
    }
    Ok(())
}

pub(super) fn check_versions(scenario: &Scenario) -> Checked {
    let field = Field("versions");
    match &scenario.versions {
        None => Ok(()),
        Some(VersionsSpec::Same(version)) => check_name(&[field, Item(0)], version, "version"),
        Some(VersionsSpec::RoundRobin(versions)) => {
            let message = format!("the number of versions, {}, is out of range", versions.len());
            let expected = format!("1 to {VERSIONS_MAX} versions");
            require((1..=VERSIONS_MAX).contains(&versions.len()), &[field], message, expected)?;
            for (index, version) in versions.iter().enumerate() {
                check_name(&[field, Item(0), Item(index)], version, "version")?;
            }
            Ok(())
        }
        Some(VersionsSpec::Staggered { old, new, updated }) => {
            check_name(&[field, Field("old")], old, "version")?;
            check_name(&[field, Field("new")], new, "version")?;
            let nodes = u64::from(scenario.nodes);
            check_number(&[field, Field("updated")], u64::from(*updated), 0, nodes)
        }
    }
}

/// Checks that the clients and monitors at the ends of a faulty link exist.
pub(crate) fn check_link_endpoints(planned: &PlannedFault, scenario: &Scenario) -> Checked {
    let (FaultSpec::ChannelOmission { from, to, .. } | FaultSpec::SlowLink { from, to, .. }) =
        planned.fault.inner()
    else {
        return Ok(());
    };
    let clients = scenario.clients();
    let monitors = scenario.monitors.len() as u16;
    for (field, target) in [("from", from), ("to", to)] {
        let endpoints: &[Address] = match target {
            Target::Node(node) => std::slice::from_ref(node),
            Target::Nodes(group) => group,
            Target::Leader
            | Target::NextLeader
            | Target::All
            | Target::Chosen(_)
            | Target::Named(_) => &[],
        };
        for address in endpoints {
            // Clients and monitors are numbered from 1, so a number above their count is unknown.
            let (noun, letter, count) = match address {
                Address::Client(number) if *number > clients => ("client", 'c', clients),
                Address::Monitor(number) if *number > monitors => ("monitor", 'm', monitors),
                _ => continue,
            };
            let path = [Field("fault"), Field(field), Item(0)];
            let expected = match count {
                0 => format!("a node, since the scenario has no {noun}s"),
                _ => format!("a {noun} from {letter}1 to {letter}{count}, or a node"),
            };
            return Err(Problem::at(&path, format!("there is no {noun} `{address}`"), expected));
        }
    }
    Ok(())
}

/// Checks that the name in a correlated fault matches exactly one failure domain that has nodes.
pub(crate) fn check_failure_domain(planned: &PlannedFault, scenario: &Scenario) -> Checked {
    let FaultSpec::Correlated { domain, name: Some(name), .. } = planned.fault.inner() else {
        return Ok(());
    };
    let locations = build_simulation::locations_and_versions(scenario);
    let targets = Topology::new(locations.clone()).named(*domain, name, scenario.nodes);
    let matched_domains: BTreeSet<String> =
        targets.iter().map(|node| locations[node.index()].name(*domain)).collect();
    if matched_domains.len() == 1 {
        return Ok(());
    }

    let all_domains: BTreeSet<String> =
        locations.iter().map(|location| location.name(*domain)).collect();
    let known: Vec<&str> =
        all_domains.iter().map(String::as_str).filter(|name| !name.is_empty()).collect();
    let noun = domain.name();
    let expected = if known.is_empty() {
        format!("`of: Node(\"n1\")`, since no {noun} has a name here")
    } else {
        one_of(&known)
    };
    let path = [Field("fault"), Field("name")];
    if targets.is_empty() {
        let problem = Problem::at(&path, format!("the {noun} `{name}` has no nodes"), expected);
        return Err(Problem { help: did_you_mean(name, &known), ..problem });
    }
    Err(Problem::at(&path, format!("`{name}` matches more than one {noun}"), expected))
}

/// Checks that the feature toggle named in an `DivergentSetting` fault (configuration drift on some
/// nodes) is defined by the protocol.
pub(super) fn check_drifted_setting(planned: &PlannedFault, scenario: &Scenario) -> Checked {
    let FaultSpec::DivergentSetting { switch: Some(switch), .. } = planned.fault.inner() else {
        return Ok(());
    };
    let known = build_simulation::own_switches(scenario);
    if known.contains(&faultlab_protocols::mechanisms::setting_id(switch)) {
        return Ok(());
    }
    let path = [Field("fault"), Field("switch")];
    let expected = match &known[..] {
        [] => "another fault, since this protocol has no switches".to_owned(),
        known => one_of(known),
    };
    let message = format!("the protocol has no switch `{switch}`");
    let mut problem = Problem::at(&path, message, expected);
    problem.help = did_you_mean(switch, &known);
    Err(problem)
}
