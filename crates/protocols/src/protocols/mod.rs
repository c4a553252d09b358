//! The distributed protocols, each implemented as published, as a step function over plain data.
//!
//! Each protocol has its own module, which starts with an explanation and cites the paper's section
//! at each rule. Shared code, such as the replicated key-value store and the vote set, is in
//! `common`. Non-goals: faults, clients and correctness checks. A protocol is unaware of the faults
//! injected into it.
//!
//! Each protocol declares its `Facts`, such as its quorum, and can describe its state as plain data
//! in `diagram.rs`. A service graph is an ordinary protocol, `mesh`.
//!
//! CONTRIBUTING.md says how to add a protocol.

pub mod byzantine_generals;
pub mod common;
pub mod facts;
pub mod gossip;
pub mod hotstuff;
pub mod mesh;
pub mod message_facts;
pub mod paxos;
pub mod pbft;
pub mod phi_accrual;
pub mod primary_backup;
pub mod quorum_store;
pub mod raft;
pub mod swim;
pub mod tendermint;
pub mod three_phase_commit;
pub mod two_phase_commit;

use std::ops::RangeInclusive;

use faultlab_sim::{MessageKind, Span, SpanRange, Terminology};
use serde::{Deserialize, Serialize};

use self::facts::{Facts, Leadership};

/// A protocol and its settings: the value of `protocol:` in a scenario file.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ProtocolSpec {
    Raft(raft::RaftSpec),
    Generals(byzantine_generals::GeneralsSpec),
    PhiAccrual(phi_accrual::PhiSpec),
    /// A leaderless replicated store with read and write quorums.
    QuorumStore(quorum_store::QuorumSpec),
    /// Gossip: rumour mongering and anti-entropy.
    Gossip(gossip::GossipSpec),
    /// The SWIM membership protocol.
    Swim(swim::SwimSpec),
    /// Single-decree Paxos.
    Paxos(paxos::single::PaxosSpec),
    /// Multi-Paxos, which replicates a log.
    MultiPaxos(paxos::multi::MultiPaxosSpec),
    /// Tendermint, a Byzantine fault-tolerant consensus protocol with a rotating proposer.
    Tendermint(tendermint::TendermintSpec),
    /// `HotStuff`, a Byzantine fault-tolerant consensus protocol with linear message complexity.
    HotStuff(hotstuff::HotStuffSpec),
    TwoPhaseCommit(two_phase_commit::TwoPhaseCommitSpec),
    ThreePhaseCommit(three_phase_commit::ThreePhaseCommitSpec),
    /// Primary-backup replication with a lease.
    PrimaryBackup(primary_backup::PrimaryBackupSpec),
    /// Practical Byzantine fault tolerance.
    Pbft(pbft::PbftSpec),
    /// A user-defined service graph.
    Mesh(mesh::MeshSpec),
}

impl ProtocolSpec {
    /// Returns the protocol's name, description and limits, as listed in `PROTOCOLS`.
    pub const fn entry(&self) -> &'static Entry {
        match self {
            ProtocolSpec::Raft(_) => &raft::ENTRY,
            ProtocolSpec::Generals(_) => &byzantine_generals::ENTRY,
            ProtocolSpec::PhiAccrual(_) => &phi_accrual::ENTRY,
            ProtocolSpec::QuorumStore(_) => &quorum_store::ENTRY,
            ProtocolSpec::Gossip(_) => &gossip::ENTRY,
            ProtocolSpec::Swim(_) => &swim::ENTRY,
            ProtocolSpec::Paxos(_) => &paxos::single::ENTRY,
            ProtocolSpec::MultiPaxos(_) => &paxos::multi::ENTRY,
            ProtocolSpec::Tendermint(_) => &tendermint::ENTRY,
            ProtocolSpec::HotStuff(_) => &hotstuff::ENTRY,
            ProtocolSpec::TwoPhaseCommit(_) => &two_phase_commit::ENTRY,
            ProtocolSpec::ThreePhaseCommit(_) => &three_phase_commit::ENTRY,
            ProtocolSpec::PrimaryBackup(_) => &primary_backup::ENTRY,
            ProtocolSpec::Pbft(_) => &pbft::ENTRY,
            ProtocolSpec::Mesh(_) => &mesh::ENTRY,
        }
    }

    /// Returns whether the protocol has a leader that a fault can target.
    pub const fn has_leader(&self) -> bool {
        // Paxos has no leader, but its latest proposer serves as the target.
        !matches!(self.facts().leadership, Leadership::None)
            || matches!(self, ProtocolSpec::Paxos(_))
    }

    /// Returns the protocol's optional settings as (default, description) pairs. The default is
    /// written as in a scenario file, such as `semi_sync: false`.
    pub const fn optional_settings(&self) -> &'static [(&'static str, &'static str)] {
        match self {
            ProtocolSpec::Raft(_) => raft::OMITTED_SETTINGS,
            ProtocolSpec::PrimaryBackup(_) => primary_backup::OPTIONAL_SETTINGS,
            _ => &[],
        }
    }

    /// Validates the settings for the given number of nodes.
    ///
    /// # Errors
    /// Fails if `nodes` or a setting is invalid for the protocol.
    pub fn check(&self, nodes: u16) -> Result<(), InvalidSetting> {
        check_range("nodes", u64::from(nodes), self.entry().nodes.clone())?;
        match self {
            ProtocolSpec::Raft(spec) => spec.check().and_then(|()| spec.check_members(nodes)),
            ProtocolSpec::Generals(spec) => spec.check(nodes),
            ProtocolSpec::PhiAccrual(spec) => spec.check(nodes),
            ProtocolSpec::QuorumStore(spec) => spec.check(nodes),
            ProtocolSpec::Gossip(spec) => spec.check(),
            ProtocolSpec::Swim(spec) => spec.check(),
            ProtocolSpec::Paxos(spec) => spec.check(nodes),
            ProtocolSpec::MultiPaxos(spec) => spec.check(nodes),
            ProtocolSpec::Tendermint(spec) => spec.check(),
            ProtocolSpec::HotStuff(spec) => spec.check(),
            ProtocolSpec::TwoPhaseCommit(spec) => spec.check(nodes),
            ProtocolSpec::ThreePhaseCommit(spec) => spec.check(nodes),
            ProtocolSpec::PrimaryBackup(spec) => spec.check(nodes),
            ProtocolSpec::Pbft(spec) => spec.check(),
            ProtocolSpec::Mesh(spec) => spec.check(nodes),
        }
    }
}

/// Static information about a protocol: its names, descriptions, limits and default configuration.
#[derive(Debug)]
pub struct Entry {
    /// The name used on the command line.
    pub name: &'static str,
    /// The name in text for people: `Raft`, `two-phase commit`, `PBFT`.
    pub display_name: &'static str,
    /// Aliases for `name`.
    pub aliases: &'static [&'static str],
    /// A one-line description.
    pub title: &'static str,
    /// The faults that the protocol tolerates.
    pub tolerates: &'static str,
    /// The faults that break the protocol, and their effects.
    pub fails_under: &'static str,
    /// A one- or two-sentence introduction to how the protocol works when there are no faults.
    pub introduction: &'static str,
    /// Three sentences on how the protocol works, for `faultlab protocols`.
    pub how_it_works: &'static str,
    /// The protocol's own names for the generic `NodeStatus` fields, such as "term" or "view" for
    /// the epoch.
    pub terminology: Terminology,
    /// A citation of the original publication.
    pub source: &'static str,
    /// The supported cluster sizes.
    pub nodes: RangeInclusive<u64>,
    /// Descriptions of what a Byzantine node sends, one for each `LieKind` in the order `Opposite`,
    /// `Value`, `Denial`.
    pub byzantine_behaviours: [&'static str; 3],
    /// The names of the properties that the oracles (property checkers) check for this protocol.
    pub properties: &'static [&'static str],
    /// The message types that the protocol's nodes exchange.
    pub messages: &'static [&'static MessageKind],
    /// Describes the protocol to the lab, the lessons and cause analysis.
    pub facts: &'static Facts,
    /// Creates the protocol's default configuration.
    pub make: fn() -> ProtocolSpec,
}

/// The catalogue of all protocols.
pub static PROTOCOLS: &[&Entry] = &[
    &raft::ENTRY,
    &quorum_store::ENTRY,
    &byzantine_generals::ENTRY,
    &gossip::ENTRY,
    &swim::ENTRY,
    &phi_accrual::ENTRY,
    &paxos::single::ENTRY,
    &paxos::multi::ENTRY,
    &tendermint::ENTRY,
    &hotstuff::ENTRY,
    &two_phase_commit::ENTRY,
    &three_phase_commit::ENTRY,
    &primary_backup::ENTRY,
    &pbft::ENTRY,
    &mesh::ENTRY,
];

/// Looks up a protocol by name or alias.
pub fn find(name: &str) -> Option<&'static Entry> {
    PROTOCOLS.iter().copied().find(|entry| entry.name == name || entry.aliases.contains(&name))
}

/// A validation error in a protocol's settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidSetting {
    /// The name of the invalid field in the scenario file.
    pub field: &'static str,
    /// A description of the problem.
    pub message: String,
    /// A description of the valid values.
    pub expected: String,
}

/// Minimum timer duration. With shorter timers, events would run while simulated time barely
/// advances.
pub const TIMER_MIN: Span = Span::millis(1);
/// Maximum timer duration.
pub(crate) const TIMER_MAX: Span = Span::secs(60);

/// Validates an integer setting.
///
/// # Errors
/// Fails if `found` is outside `range`.
pub(crate) fn check_range(
    field: &'static str,
    found: u64,
    range: RangeInclusive<u64>,
) -> Result<(), InvalidSetting> {
    if range.contains(&found) {
        return Ok(());
    }
    let message = format!("`{found}` is out of range");
    let expected = format!("a whole number from {} to {}", range.start(), range.end());
    Err(InvalidSetting { field, message, expected })
}

/// Validates a timer duration.
///
/// # Errors
/// Fails if `found` is outside `TIMER_MIN..=TIMER_MAX`.
pub(crate) fn check_timer(field: &'static str, found: Span) -> Result<(), InvalidSetting> {
    check_timer_range(field, &SpanRange(found..=found))
}

/// Validates a range of timer durations.
///
/// # Errors
/// Fails if `found` extends outside `TIMER_MIN..=TIMER_MAX`.
pub(crate) fn check_timer_range(
    field: &'static str,
    found: &SpanRange,
) -> Result<(), InvalidSetting> {
    if *found.0.start() >= TIMER_MIN && *found.0.end() <= TIMER_MAX {
        return Ok(());
    }
    // A single duration is checked as a range with equal ends.
    let low = found.0.start();
    let written = if low == found.0.end() { low.to_string() } else { found.to_string() };
    let message = format!("`{written}` is out of range");
    Err(InvalidSetting {
        field,
        message,
        expected: format!("durations from {TIMER_MIN} to {TIMER_MAX}"),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn names_are_unique_and_default_specs_are_valid() {
        let mut names = BTreeSet::new();
        for entry in PROTOCOLS {
            for name in entry.aliases.iter().chain([&entry.name]) {
                assert!(names.insert(*name), "{name}");
                assert_eq!(find(name).map(|found| found.name), Some(entry.name));
            }
            let made = (entry.make)();
            assert_eq!(made.entry().name, entry.name);
            assert_eq!(made.check(4.max(*entry.nodes.start() as u16)), Ok(()), "{}", entry.name);
            for text in [entry.tolerates, entry.fails_under, entry.introduction, entry.source] {
                assert!(!text.is_empty(), "{}", entry.name);
            }
            assert_eq!(entry.how_it_works.matches('.').count(), 3, "{}", entry.name);
        }
    }
}
