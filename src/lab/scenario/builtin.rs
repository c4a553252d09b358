//! The built-in scenarios, by name.
//!
//! To add one, put its file under `assets/scenarios`, and list it here in alphabetical order.
//! `cargo test --lib ids::` then prints its line for `assets/scenarios/ids.txt`.
//!
//! Stored replays name a scenario by that id. So to change more than its title or comments, put its
//! old text first in `FORMER`, count it in `revisions`, and add `@RELEASE` to its name in
//! `ids.txt`.

use crate::lab::parse::name_lookup;
use crate::protocols::{Entry, PROTOCOLS, raft};

/// Embeds files from `assets/scenarios` as `(name, text)` pairs. Each entry is `"folder" / "name"`.
macro_rules! scenarios {
    ($($folder:literal / $name:literal,)*) => {
        &[$((
            $name,
            include_str!(concat!("../../../assets/scenarios/", $folder, "/", $name, ".ron")),
        ),)*]
    };
}

/// The name and text of each built-in scenario.
pub const SCENARIOS: &[(&str, &str)] = scenarios![
    "basics" / "amnesia-double-vote",
    "basics" / "commit-then-stop",
    "incidents" / "crowdstrike-2024",
    "incidents" / "dynamodb-2015",
    "incidents" / "facebook-2021",
    "basics" / "forgetful-disk",
    "basics" / "gc-pause",
    "generals" / "generals-s1-four-one-traitor",
    "generals" / "generals-s2-four-commander-lies",
    "generals" / "generals-s3-seven-two-traitors",
    "generals" / "generals-s4-three-signed",
    "generals" / "generals-s5-silent-lieutenant",
    "generals" / "generals-s6-restarts",
    "generals" / "generals-steady",
    "generals" / "generals-v1-three-one-traitor",
    "generals" / "generals-v2-four-two-traitors",
    "generals" / "generals-v3-seven-three-traitors",
    "generals" / "generals-v4-late",
    "generals" / "generals-v5-commander-down",
    "incidents" / "github-2018",
    "gossip" / "gossip-s1-loss",
    "gossip" / "gossip-s2-crash",
    "gossip" / "gossip-s3-partition",
    "gossip" / "gossip-s4-clocks",
    "gossip" / "gossip-s5-restart",
    "gossip" / "gossip-s6-flip-checksum",
    "gossip" / "gossip-s7-lie-signed",
    "gossip" / "gossip-steady",
    "gossip" / "gossip-thousand",
    "gossip" / "gossip-v1-cut",
    "gossip" / "gossip-v2-residue",
    "gossip" / "gossip-v3-lie",
    "gossip" / "gossip-v4-deletes",
    "gossip" / "gossip-v5-flip",
    "gossip" / "gossip-v6-certificates-expire",
    "basics" / "gray-stale-answers",
    "basics" / "half-migrated",
    "hotstuff" / "hotstuff-s1-equivocating-leader",
    "hotstuff" / "hotstuff-s2-silent-leader",
    "hotstuff" / "hotstuff-s3-partition",
    "hotstuff" / "hotstuff-s4-denies-its-certificates",
    "hotstuff" / "hotstuff-s5-loss-and-crashes",
    "hotstuff" / "hotstuff-steady",
    "hotstuff" / "hotstuff-v1-two-equivocate",
    "hotstuff" / "hotstuff-v1b-amnesia",
    "hotstuff" / "hotstuff-v2-two-down",
    "hotstuff" / "hotstuff-v3-equal-lies",
    "basics" / "leader-crash",
    "basics" / "leader-cut-off",
    "basics" / "lossy",
    "basics" / "majority-crash",
    "service-graphs" / "mesh-autoscale",
    "service-graphs" / "mesh-cold-cache",
    "service-graphs" / "mesh-deep-checks",
    "service-graphs" / "mesh-deleted-pod",
    "service-graphs" / "mesh-fan-out",
    "service-graphs" / "mesh-liveness",
    "service-graphs" / "mesh-partly-back",
    "service-graphs" / "mesh-pool",
    "service-graphs" / "mesh-redelivery",
    "service-graphs" / "mesh-report",
    "service-graphs" / "mesh-retries",
    "service-graphs" / "mesh-stale-replica",
    "service-graphs" / "mesh-steady",
    "basics" / "minority-crash",
    "multi-paxos" / "multi-paxos-s1-leader-restarts",
    "multi-paxos" / "multi-paxos-s2-leader-cut-off",
    "multi-paxos" / "multi-paxos-s3-late-and-doubled",
    "multi-paxos" / "multi-paxos-steady",
    "multi-paxos" / "multi-paxos-v1-denied-acceptance",
    "multi-paxos" / "multi-paxos-v2-forgotten-acceptance",
    "multi-paxos" / "multi-paxos-v3-majority-down",
    "basics" / "one-way-leader",
    "basics" / "one-way-leader-check-quorum",
    "basics" / "overdue-timers",
    "basics" / "overload-bulkhead",
    "basics" / "overload-no-bulkhead",
    "paxos" / "paxos-disjoint-quorums",
    "paxos" / "paxos-s1-acceptor-restarts",
    "paxos" / "paxos-s2-duel-ends",
    "paxos" / "paxos-s3-late-and-doubled",
    "paxos" / "paxos-steady",
    "paxos" / "paxos-v1-denied-acceptance",
    "paxos" / "paxos-v2-forgotten-acceptance",
    "paxos" / "paxos-v3-majority-down",
    "paxos" / "paxos-v4-duel-without-end",
    "paxos" / "paxos-v5-invented-value",
    "pbft" / "pbft-s1-equivocating-primary",
    "pbft" / "pbft-s10-flipped-bits",
    "pbft" / "pbft-s2-silent-primary",
    "pbft" / "pbft-s3-two-and-two",
    "pbft" / "pbft-s4-lie-in-view-change",
    "pbft" / "pbft-s5-two-of-seven-crash",
    "pbft" / "pbft-s6-all-come-back",
    "pbft" / "pbft-s7-lossy",
    "pbft" / "pbft-s8-no-clock-is-trusted",
    "pbft" / "pbft-s9-split-in-halves",
    "pbft" / "pbft-steady",
    "pbft" / "pbft-v1-two-liars",
    "pbft" / "pbft-v2-two-of-four-crash",
    "pbft" / "pbft-v3-equal-lies",
    "pbft" / "pbft-v4-cut-apart-for-good",
    "phi-accrual" / "phi-accrual-s1-crash",
    "phi-accrual" / "phi-accrual-s2-jitter",
    "phi-accrual" / "phi-accrual-s3-clocks",
    "phi-accrual" / "phi-accrual-s4-settles",
    "phi-accrual" / "phi-accrual-steady",
    "phi-accrual" / "phi-accrual-v1-gray",
    "phi-accrual" / "phi-accrual-v2-burst",
    "phi-accrual" / "phi-accrual-v3-step-ahead",
    "phi-accrual" / "phi-accrual-v3-step-back",
    "phi-accrual" / "phi-accrual-v4-growing-delays",
    "phi-accrual" / "phi-accrual-v5-no-deviation",
    "basics" / "power-cut-all",
    "primary-backup" / "primary-backup-s1-pauses-fenced",
    "primary-backup" / "primary-backup-s2-catches-up",
    "primary-backup" / "primary-backup-s3-stops",
    "primary-backup" / "primary-backup-s4-one-backup",
    "primary-backup" / "primary-backup-steady",
    "primary-backup" / "primary-backup-v1-stale-write",
    "primary-backup" / "primary-backup-v2-old-data-in-command",
    "primary-backup" / "primary-backup-v3-clock-steps-back",
    "primary-backup" / "primary-backup-v4-majority-stops",
    "primary-backup" / "primary-backup-v5-answered-first",
    "quorum-store" / "quorum-store-s1-partition",
    "quorum-store" / "quorum-store-s2-crashes",
    "quorum-store" / "quorum-store-s3-loss",
    "quorum-store" / "quorum-store-s4-clocks",
    "quorum-store" / "quorum-store-steady",
    "quorum-store" / "quorum-store-v1-both-sides",
    "quorum-store" / "quorum-store-v2-no-quorum",
    "quorum-store" / "quorum-store-v3-clock-ahead",
    "quorum-store" / "quorum-store-v4-never-mended",
    "quorum-store" / "quorum-store-v5-wiped",
    "quorum-store" / "quorum-store-v6-liar",
    "raft" / "raft-members-joint",
    "raft" / "raft-members-old-list",
    "raft" / "raft-members-partition",
    "raft" / "raft-members-two-clusters",
    "raft" / "raft-members-two-majorities",
    "raft" / "raft-s1-crash-recovery",
    "raft" / "raft-s10-gray",
    "raft" / "raft-s11-gray-synthetic",
    "raft" / "raft-s12-stale-leaders",
    "raft" / "raft-s13-full-disk",
    "raft" / "raft-s2-partition",
    "raft" / "raft-s3-figure-8",
    "raft" / "raft-s4-power-cut",
    "raft" / "raft-s5-zone-spread",
    "raft" / "raft-s6-version-staggered",
    "raft" / "raft-s7-retry-budget",
    "raft" / "raft-s8-deadlines",
    "raft" / "raft-s9-staged-rollout",
    "raft" / "raft-v1-double-vote",
    "raft" / "raft-v10-wrong-peers",
    "raft" / "raft-v11-no-sync",
    "raft" / "raft-v12-gray-ping",
    "raft" / "raft-v13-frozen-disk",
    "raft" / "raft-v2-lying-acknowledgement",
    "raft" / "raft-v3-forgotten-vote",
    "raft" / "raft-v4-majority-down",
    "raft" / "raft-v5-one-way-leader",
    "raft" / "raft-v5b-bridge",
    "raft" / "raft-v6-zone-packed",
    "raft" / "raft-v7-zone-wiped",
    "raft" / "raft-v8-version-everywhere",
    "raft" / "raft-v9-retry-storm",
    "basics" / "round-robin-clients",
    "basics" / "slow-disks",
    "basics" / "slow-leader",
    "basics" / "steady",
    "swim" / "swim-s1-crash",
    "swim" / "swim-s2-loss",
    "swim" / "swim-s3-return",
    "swim" / "swim-s4-short-pause",
    "swim" / "swim-s5-lie-signed",
    "swim" / "swim-steady",
    "swim" / "swim-thousand",
    "swim" / "swim-v1-long-pause",
    "swim" / "swim-v2-partition",
    "swim" / "swim-v3-lie",
    "swim" / "swim-v4-no-suspicion",
    "tendermint" / "tendermint-s1-equivocating-proposer",
    "tendermint" / "tendermint-s2-silent-proposer",
    "tendermint" / "tendermint-s3-partition",
    "tendermint" / "tendermint-s4-lies-about-its-lock",
    "tendermint" / "tendermint-s5-loss-and-crashes",
    "tendermint" / "tendermint-steady",
    "tendermint" / "tendermint-v1-two-equivocate",
    "tendermint" / "tendermint-v1b-amnesia",
    "tendermint" / "tendermint-v2-two-down",
    "tendermint" / "tendermint-v3-equal-lies",
    "three-phase-commit" / "three-phase-commit-s1-coordinator-stops",
    "three-phase-commit" / "three-phase-commit-s2-participants-stop-too",
    "three-phase-commit" / "three-phase-commit-steady",
    "three-phase-commit" / "three-phase-commit-v1-partition",
    "three-phase-commit" / "three-phase-commit-v2-late-messages",
    "two-phase-commit" / "two-phase-commit-s1-participant-stops",
    "two-phase-commit" / "two-phase-commit-s2-voted-yes",
    "two-phase-commit" / "two-phase-commit-s3-finishes-its-log",
    "two-phase-commit" / "two-phase-commit-s4-lost-messages",
    "two-phase-commit" / "two-phase-commit-steady",
    "two-phase-commit" / "two-phase-commit-v1-blocked",
    "two-phase-commit" / "two-phase-commit-v2-heuristic",
    "two-phase-commit" / "two-phase-commit-v3-log-lost",
    "two-phase-commit" / "two-phase-commit-v4-lying-coordinator",
    "two-phase-commit" / "two-phase-commit-v5-lying-participant",
    "basics" / "votes-then-stop",
];

/// Former revisions of built-in scenarios, as (name, text) pairs, with the most recently replaced
/// first. Stored replays and files may refer to them.
pub const FORMER: &[(&str, &str)] = scenarios![
    "former/5ce52f9c" / "facebook-2021",
    "former/5ce52f9c" / "gossip-s7-lie-signed",
    "former/3807767d" / "raft-s7-retry-budget",
    "former/0024192f" / "facebook-2021",
    "former" / "generals-steady",
    "former" / "gossip-steady",
    "former" / "hotstuff-steady",
    "former" / "multi-paxos-steady",
    "former" / "paxos-steady",
    "former" / "pbft-steady",
    "former" / "phi-accrual-steady",
    "former" / "primary-backup-steady",
    "former" / "quorum-store-steady",
    "former" / "swim-steady",
    "former" / "tendermint-steady",
    "former" / "three-phase-commit-steady",
    "former" / "two-phase-commit-steady",
    "former" / "facebook-2021",
];

/// A commented service graph scenario for users to copy as a template.
pub const START: &str = include_str!("../../../assets/start/mesh.ron");

/// The scenario that the lab opens by default.
pub const DEFAULT: &str = "steady";

/// Lists the protocols that run on a cluster, which are all but the service graph.
pub(crate) fn clusters() -> impl Iterator<Item = &'static Entry> {
    let is_cluster = |entry: &&Entry| entry.name != crate::protocols::mesh::ENTRY.name;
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
    use crate::lab::read_scenario;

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
