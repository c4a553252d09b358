//! Finds the built-in scenarios, and reads their headings.

use faultlab_assets::SCENARIOS;
use faultlab_protocols::protocols::{Entry, PROTOCOLS, raft};

use crate::parse::name_lookup;

/// The scenario that the lab opens by default.
pub const DEFAULT: &str = "steady";

/// Lists the protocols that run on a cluster, which are all but the service graph.
pub fn clusters() -> impl Iterator<Item = &'static Entry> {
    let is_cluster = |entry: &&Entry| entry.name != faultlab_protocols::protocols::mesh::ENTRY.name;
    PROTOCOLS.iter().copied().filter(is_cluster)
}

/// Returns the name of a protocol's fault-free scenario.
pub fn steady(protocol: &Entry) -> String {
    // Raft is the default protocol, so its fault-free scenario is named `steady` rather than
    // `raft-steady`.
    if protocol.name == raft::ENTRY.name {
        return DEFAULT.to_owned();
    }
    format!("{}-steady", protocol.name)
}

/// Returns the text of a built-in scenario.
pub fn find(name: &str) -> Option<&'static str> {
    SCENARIOS.iter().find(|(known, _)| *known == name).map(|(_, text)| *text)
}

/// Extracts the value of a top-level field from a built-in scenario file by text search. Listing
/// the scenarios needs no more than that, and parsing every file would noticeably delay startup.
pub fn field<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    // A top-level field is on a line of its own, indented by four spaces: `    title: "…",`.
    let value = text
        .lines()
        .find_map(|line| line.strip_prefix("    ")?.strip_prefix(name)?.strip_prefix(": "))?;
    Some(value.trim_end_matches(',').trim_matches('"'))
}

/// Returns the title and protocol of a built-in scenario.
pub fn heading(text: &str) -> Option<(&str, &'static Entry)> {
    let protocol = field(text, "protocol")?.split('(').next()?;
    Some((field(text, "title")?, name_lookup::protocol(protocol).ok()?))
}

/// Lists the name, title and protocol of each built-in scenario, grouped by protocol with the
/// fault-free scenario first.
pub fn by_protocol() -> Vec<(&'static str, &'static str, &'static Entry)> {
    let mut scenarios = Vec::new();
    for &(name, text) in SCENARIOS {
        if let Some((title, protocol)) = heading(text) {
            scenarios.push((name, title, protocol));
        }
    }
    scenarios.sort_by_cached_key(|(name, _, protocol)| {
        let protocol_index = PROTOCOLS.iter().position(|entry| entry.name == protocol.name);
        let is_steady = steady(protocol) == *name;
        (protocol_index, !is_steady)
    });
    scenarios
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::read_scenario;

    #[test]
    fn every_protocol_has_a_steady_run_of_its_own() {
        for protocol in PROTOCOLS {
            let name = steady(protocol);
            let text = find(&name).unwrap_or_else(|| panic!("there is no {name}"));
            let scenario = read_scenario(&name, text).expect("it is good");
            assert_eq!(scenario.protocol.entry().name, protocol.name);
            assert!(scenario.faults.is_empty(), "{name}");
        }
    }

    #[test]
    #[ignore = "slow"]
    fn every_scenario_can_be_read_and_is_found_by_its_name() {
        assert!(SCENARIOS.is_sorted_by(|(a, _), (b, _)| a < b));
        assert!(find(DEFAULT).is_some());
        for (name, text) in SCENARIOS {
            let scenario = read_scenario(name, text).unwrap_or_else(|report| panic!("{report}"));
            let (title, protocol) = heading(text).unwrap_or_else(|| panic!("{name} has a heading"));
            assert_eq!((title, protocol.name), (&*scenario.title, scenario.protocol.entry().name));
        }
    }
}
