//! A protocol-independent summary of a protocol's quorums, leader rotation and timeouts. Cause
//! analysis uses it to explain failures without depending on individual protocols.

use faultlab_sim::Address;

use super::fault_bounds::bound;
use crate::protocols::ProtocolSpec;
use crate::protocols::facts::Facts;
use crate::protocols::phi_accrual::Detector;

/// The kind of quorum that a protocol needs: for a consensus decision, for a unanimous commit, or
/// for reads and writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum QuorumRule {
    #[default]
    Consensus,
    /// A transaction commits only if every node votes for it.
    Unanimous,
    ReadWrite {
        read: u16,
        write: u16,
    },
}

impl QuorumRule {
    /// Returns whether a read quorum and a write quorum need not overlap among this many nodes.
    pub fn can_miss_writes(self, nodes: usize) -> bool {
        matches!(self, QuorumRule::ReadWrite { read, write } if usize::from(read + write) <= nodes)
    }
}

/// How a protocol reacts when an expected message does not arrive in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TimeoutReaction {
    /// Byzantine generals: if an order does not arrive within its round, the lieutenant uses the
    /// default order, "retreat".
    Retreat,
    /// Gossip without anti-entropy: a node that misses an update never receives it.
    NoRepair,
    /// Phi accrual failure detector: a silent node is suspected once its suspicion level (phi)
    /// exceeds a threshold.
    Phi,
}

/// The quorums, leader rotation and failure detection of a configured protocol. The default value
/// describes an unknown protocol.
#[derive(Clone, Debug, Default)]
pub struct Characteristics {
    pub facts: &'static Facts,
    /// The voting nodes, and how many of them must be up for a write to commit. `None` if the
    /// protocol needs no quorum.
    pub quorum: Option<(Vec<Address>, usize)>,
    pub quorum_rule: QuorumRule,
    /// The number of Byzantine nodes tolerated.
    pub byzantine_max: Option<usize>,
    /// Whether any node can coordinate a request, in which case each coordinating node must reach a
    /// quorum itself.
    pub is_leaderless: bool,
    /// The node that grants the lease, in primary-backup replication.
    pub lock_service: Option<Address>,
    /// Whether replicas take turns to lead, in views or rounds.
    pub has_views: bool,
    /// What a node does if a message does not arrive, for the protocols in `TimeoutReaction`.
    pub on_silence: Option<TimeoutReaction>,
    /// Whether a lease or a failure detector must notice a crash before others react to it.
    pub detects_failures: bool,
}

impl Characteristics {
    pub fn of(spec: &ProtocolSpec, nodes: u16) -> Characteristics {
        let common = Characteristics {
            facts: spec.facts(),
            quorum: required_quorum(spec, nodes),
            byzantine_max: Some(usize::from(bound(spec, nodes).byzantine)),
            ..Characteristics::default()
        };
        match spec {
            ProtocolSpec::Paxos(_) => Characteristics { is_leaderless: true, ..common },
            ProtocolSpec::Pbft(_) | ProtocolSpec::HotStuff(_) | ProtocolSpec::Tendermint(_) => {
                Characteristics { has_views: true, ..common }
            }
            ProtocolSpec::Generals(_) => {
                Characteristics { on_silence: Some(TimeoutReaction::Retreat), ..common }
            }
            // Two-phase and three-phase commit need every node's vote to commit a transaction. If a
            // vote is missing, three-phase commit can still finish, but only by aborting.
            ProtocolSpec::TwoPhaseCommit(_) | ProtocolSpec::ThreePhaseCommit(_) => {
                Characteristics { quorum_rule: QuorumRule::Unanimous, ..common }
            }
            ProtocolSpec::PrimaryBackup(spec) => {
                Characteristics { lock_service: Some(spec.lock), detects_failures: true, ..common }
            }
            ProtocolSpec::QuorumStore(spec) => {
                let read = spec.read_size(nodes);
                let write = spec.write_size(nodes);
                let quorum_rule = QuorumRule::ReadWrite { read, write };
                Characteristics { quorum_rule, is_leaderless: true, ..common }
            }
            ProtocolSpec::Gossip(spec) => {
                let on_silence = (!spec.anti_entropy).then_some(TimeoutReaction::NoRepair);
                Characteristics { on_silence, ..common }
            }
            ProtocolSpec::Swim(_) => Characteristics { detects_failures: true, ..common },
            ProtocolSpec::PhiAccrual(spec) => {
                let is_phi = !matches!(spec.detector, Detector::Fixed { .. });
                let on_silence = is_phi.then_some(TimeoutReaction::Phi);
                Characteristics { on_silence, detects_failures: true, ..common }
            }
            _ => common,
        }
    }
}

/// Returns the voting nodes and how many of them must be up, or `None` if no quorum is needed.
fn required_quorum(spec: &ProtocolSpec, nodes: u16) -> Option<(Vec<Address>, usize)> {
    let quorum = spec.quorum(nodes)?;
    let needed = match spec {
        // Use the larger size, because losing either the read or the write quorum is an error. It
        // is one even if a sloppy quorum, which settles for fewer replicas, hides the loss.
        ProtocolSpec::QuorumStore(spec) => {
            usize::from(spec.read_size(nodes).max(spec.write_size(nodes)))
        }
        _ => quorum.needed,
    };
    // A single node needs no other, so a quorum of one counts as none.
    if needed > 1 { Some((quorum.voters, needed)) } else { None }
}
