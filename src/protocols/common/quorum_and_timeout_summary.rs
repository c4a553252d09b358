//! A protocol-independent summary of a protocol's quorums, leader rotation and timeouts. Cause
//! analysis uses it to explain failures without depending on individual protocols.

use super::fault_bounds::bound;

use crate::protocols::ProtocolSpec;
use crate::protocols::facts::Facts;
use crate::protocols::phi_accrual::{Detector, Level, PhiSpec};
use crate::sim::{Address, Role, Span};

/// The kind of quorum that a protocol needs: for a consensus decision, for a unanimous commit, or
/// for reads and writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum QuorumRule {
    #[default]
    Consensus,
    /// A transaction commits only if every node votes for it.
    Unanimous,
    ReadWrite {
        read: u16,
        write: u16,
    },
}

/// The leader's role in a rotating-leader protocol, and the timeout after which a leader is
/// replaced.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeaderRotation {
    pub role: Role,

    pub timeout: Span,
}

/// How a protocol reacts when an expected message does not arrive in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimeoutReaction {
    /// Byzantine generals: if an order does not arrive within its round, the lieutenant uses the
    /// default order, "retreat".
    Retreat,
    /// Gossip without anti-entropy: a node that misses an update never receives it.
    NoRepair,
    /// Phi accrual failure detector: a silent node is suspected once its suspicion level (phi)
    /// exceeds a threshold.
    Phi,
}

/// The condition under which a protocol considers a node to have failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FailureDetection {
    /// The primary counts as failed once its lease expires. Holds the lease duration.
    Lease(Span),
    /// The node has sent no heartbeat for this long.
    Timeout(Span),
    /// The node's suspicion level (phi) exceeds `threshold`. The detector tolerates heartbeats that
    /// are delayed by up to `pause`.
    Phi { threshold: Level, acceptable_pause: Span },
    /// A node is suspected when it does not answer a SWIM probe. Holds the interval between probes
    /// (the protocol period).
    Probe(Span),
}

impl FailureDetection {
    fn of_phi(spec: &PhiSpec) -> FailureDetection {
        let threshold = spec.threshold;
        match spec.detector {
            Detector::Fixed(timeout) => FailureDetection::Timeout(timeout),
            Detector::Cassandra => {
                FailureDetection::Phi { threshold, acceptable_pause: Span::ZERO }
            }
            _ => FailureDetection::Phi { threshold, acceptable_pause: spec.acceptable_pause },
        }
    }
}

/// The quorums, leader rotation and failure detection of a configured protocol. The default value
/// describes an unknown protocol.
#[derive(Clone, Debug, Default)]
pub(crate) struct Characteristics {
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
    pub lock_service: Option<Address>,
    pub rotation: Option<LeaderRotation>,
    pub on_silence: Option<TimeoutReaction>,
    pub detection: Option<FailureDetection>,
}

impl Characteristics {
    pub fn of(spec: &ProtocolSpec, nodes: u16) -> Characteristics {
        let quorum = spec.quorum(nodes).map(|quorum| (quorum.voters, quorum.needed));
        let mut it = Characteristics {
            facts: spec.facts(),
            quorum: quorum.filter(|(_, needed)| *needed > 1),
            byzantine_max: Some(usize::from(bound(spec, nodes).liars)),
            ..Characteristics::default()
        };
        let rotates = |role, timeout| Some(LeaderRotation { role, timeout });
        match spec {
            ProtocolSpec::Raft(_) | ProtocolSpec::MultiPaxos(_) | ProtocolSpec::Mesh(_) => {}
            ProtocolSpec::Paxos(_) => it.is_leaderless = true,
            ProtocolSpec::Pbft(spec) => it.rotation = rotates(Role::Primary, spec.view_timeout),
            ProtocolSpec::HotStuff(spec) => it.rotation = rotates(Role::Proposer, spec.timeout),
            ProtocolSpec::Tendermint(spec) => it.rotation = rotates(Role::Proposer, spec.timeout),
            ProtocolSpec::Generals(_) => it.on_silence = Some(TimeoutReaction::Retreat),
            // Two-phase and three-phase commit need every node's vote to commit a transaction. If a
            // vote is missing, three-phase commit can still finish, but only by aborting.
            ProtocolSpec::TwoPhaseCommit(_) | ProtocolSpec::ThreePhaseCommit(_) => {
                it.quorum_rule = QuorumRule::Unanimous;
            }
            ProtocolSpec::PrimaryBackup(spec) => {
                (it.lock_service, it.detection) =
                    (Some(spec.lock), Some(FailureDetection::Lease(spec.lease)));
            }
            ProtocolSpec::QuorumStore(spec) => {
                let (read, write) = (spec.read_size(nodes), spec.write_size(nodes));
                // Losing either quorum is an error, even if a sloppy quorum masks it.
                let strict = usize::from(read.max(write));
                it.quorum =
                    (strict > 1).then(|| ((1..=nodes).map(Address::Node).collect(), strict));
                it.quorum_rule = QuorumRule::ReadWrite { read, write };
                it.is_leaderless = true;
            }
            ProtocolSpec::Gossip(spec) => {
                it.on_silence = (!spec.anti_entropy).then_some(TimeoutReaction::NoRepair);
            }
            ProtocolSpec::Swim(spec) => {
                it.detection = Some(FailureDetection::Probe(spec.period));
            }
            ProtocolSpec::PhiAccrual(spec) => {
                let is_phi = !matches!(spec.detector, Detector::Fixed { .. });
                it.on_silence = is_phi.then_some(TimeoutReaction::Phi);
                it.detection = Some(FailureDetection::of_phi(spec));
            }
        }
        it
    }
}
