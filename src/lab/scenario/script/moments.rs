//! The built-in *moments*: short scripted scenarios, each of which shows one point of a paper, such
//! as Figure 8 of the Raft paper.
//!
//! A replay stores a moment in full, so a moment can change without keeping its former text.

use crate::lab::scenario::builtin;
use crate::lab::{Scenario, read_scenario};

macro_rules! moments {
    ($($name:literal,)*) => {
        &[$(($name, include_str!(concat!("../../../../assets/moments/", $name, ".ron"))),)*]
    };
}

/// The name and text of each moment.
pub(crate) static MOMENTS: &[(&str, &str)] = moments![
    "raft-figure-7",
    "raft-figure-8",
    "raft-figure-8e",
    "raft-applied-twice",
    "raft-split-vote",
    "raft-early-read",
    "paxos-adopts",
    "paxos-duel",
    "paxos-broken-promise",
    "paxos-forgotten-ballot",
    "multi-paxos-gap",
    "two-phase-commit-blocks",
    "three-phase-commit-splits",
    "primary-backup-fencing",
    "quorum-read-goes-back",
    "pbft-view-change",
    "pbft-one-reply",
    "tendermint-lock",
    "hotstuff-new-leader",
    "generals-lost-order",
    "gossip-anti-entropy",
    "swim-indirect-probe",
    "phi-late-heartbeats",
];

/// Lists the name and title of a protocol's moments.
pub(crate) fn of(protocol: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    MOMENTS.iter().filter_map(move |(name, text)| {
        let (title, entry) = builtin::heading(text)?;
        (entry.name == protocol).then_some((*name, title))
    })
}

/// Returns whether a scenario is a moment whose settings were changed. A moment is recognised by
/// its title and by the captions of its script's lines.
pub(crate) fn is_altered(scenario: &Scenario) -> bool {
    let has_same_title =
        |text: &str| builtin::heading(text).is_some_and(|(title, _)| title == scenario.title);
    let Some((name, text)) = MOMENTS.iter().find(|(_, text)| has_same_title(text)) else {
        return false;
    };
    let Ok(mut moment) = read_scenario(name, text) else { return false };

    // The length of the run does not count as a setting.
    moment.until = scenario.until;
    captions(&moment).eq(captions(scenario)) && moment != *scenario
}

fn captions(scenario: &Scenario) -> impl Iterator<Item = &str> {
    scenario.script_lines().map(|line| line.caption)
}
