//! The kinds of abnormal cluster condition, such as a lost quorum, and the failures that each can
//! explain.
//!
//! Each kind has an ID and a [`Relevance`], which `relevance_table` lists.
//!
//! The `rules` log these conditions from a trace, and `render::conditions` turns each into a
//! sentence. An *oracle* checks one property of a run. An *epoch* is a term, ballot or view.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::finding_facts::Request;
use faultlab_sim::{
    Address, CallFailure, CorruptionSite, DecisionKind, DropReason, InstanceEvent, LieKind,
    ProbeFailure, Role, Span,
};

use super::impairment::Impairment;
use super::request_fates::AttemptOutcome;

/// A kind of abnormal cluster condition, with its details. In the variants' docs, "the node" is the
/// `node` of the `Fact` that holds this value; any other node mentioned is its `peer`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ConditionKind {
    /// An error that an oracle reported: the violated property, and the error's relevance to
    /// explanations.
    Reported(&'static str, Relevance),

    /// No node can exchange messages with a quorum. `reachable` is the largest group of voters that
    /// can still communicate.
    QuorumLost {
        reachable: Vec<Address>,
        total: usize,
        needed: usize,
        unavailable: Vec<(Impairment, Address)>,
    },
    /// A quorum can communicate, but only if it includes a slow or faulty node. `unavailable` lists
    /// the voters that are out of reach, if a quorum would otherwise not need that node.
    ImpairedQuorum {
        impaired: Vec<(Impairment, Address)>,
        unavailable: Vec<(Impairment, Address)>,
        needed: usize,
    },
    /// A quorum can communicate, but only over a slow or lossy link between groups of equal size.
    WeakLink {
        from: Vec<Address>,
        to: Vec<Address>,
        is_lossy: bool,
        unavailable: Vec<(Impairment, Address)>,
        needed: usize,
    },
    /// The node leads or coordinates requests, but can reach only `reachable` voters, which is less
    /// than a quorum.
    Minority { role: Option<Role>, reachable: usize, needed: usize },
    /// More nodes are faulty than the protocol tolerates.
    TooManyFaulty { faulty: Vec<Address>, total: usize, tolerated: usize },
    /// Two leaders have used membership configurations whose majorities need not overlap.
    DisjointConfigurations { own: Vec<Address>, other: Vec<Address> },
    /// The node was removed from the cluster, but starts elections.
    RemovedCandidate,

    /// A node that others depend on, such as the leader or the lock service, is impaired.
    RoleImpaired { role: Role, impairment: Impairment },
    /// The node has crashed, and the protocol reacts only after a lease or failure-detection
    /// timeout expires.
    AwaitingDetection { is_lease: bool },
    /// The node crashes as a later effect of a fault, such as a memory leak.
    LateCrash,
    /// The node is impaired, but its heartbeats still arrive, so it is neither suspected nor
    /// replaced. `is_temporary` means that an election or a suspicion follows before it recovers.
    HeartbeatsArrive { is_temporary: bool },
    /// The node runs, but a fault has stretched its timers. So it has sent nothing by the time that
    /// the peer stops waiting for its next heartbeat.
    HeartbeatNotDue,
    /// The node times out on the peer, whose message is waiting in its inbox.
    UnreadMessage,
    /// The node wins an election. The peer is its predecessor, if that is stopped or partitioned.
    Elected { role: Role, epoch: u64, voters: Vec<Address> },

    /// The node still serves requests as leader, although another node has replaced it.
    DeposedLeader { role: Role, epoch: u64, successor_epoch: u64 },
    /// A write that the node made as the primary of `epoch` reaches a replica of a later epoch.
    /// `is_after_pause` means that the node sent it on resuming.
    LateWrite { epoch: u64, is_after_pause: bool },
    /// The node records a decision. `concerns_failure` means that it is about the failure being
    /// explained, and `has_request` that it names a client's request.
    Decided { kind: DecisionKind, concerns_failure: bool, has_request: bool },

    /// Messages from the node to a peer are dropped for this reason.
    Dropped(DropReason),
    /// Messages from the node to a peer take much longer than the `normal` latency.
    Delayed { normal: Span },
    /// A message that belongs to one of the requests involved in the failure is dropped.
    RequestMessageLost { request: Request, reason: DropReason },

    /// The node sends a peer a message whose content a fault has altered.
    Falsified(Option<LieKind>),
    /// The node sends two peers conflicting messages about the same consensus instance, such as one
    /// view and sequence number.
    Equivocation { position: Vec<(&'static str, u64)>, recipients: [Address; 2] },
    /// A bit flips in the state of the node, or in a message that it sends.
    BitFlip(CorruptionSite),

    /// The main outcomes of the attempts of the failed or slow requests, each with the nodes that
    /// those attempts went to. The `detail` of each event is the index of its outcome.
    Attempts(Vec<(AttemptOutcome, BTreeSet<Address>)>),
    /// A read returns the value of a write whose client gives up.
    FailedWriteRead,
    /// The node is sent more in a second than it can handle. The `detail` of each event packs its
    /// `Rates`. `unavailable` lists the other instances of its service that cannot share the load.
    OverCapacity { bottleneck: Bottleneck, unavailable: Vec<(Impairment, Address)> },
    /// The node's queue has filled up, and has not drained yet.
    QueueFull,
    /// Requests to the node from a client or another service time out. `is_partitioned` means that
    /// a partition separates the two.
    Timeouts { impairment: Option<Impairment>, is_partitioned: bool, timeout: Span },
    /// The node responds to a caller much more slowly than it did before the first fault.
    SlowResponses { impairment: Option<Impairment>, normal: Span },
    /// A call to the node times out after `caller_timeout`, while the node is still waiting for its
    /// own call to a dependency, whose timeout is `callee_timeout`.
    StillWaiting { caller_timeout: Span, callee_timeout: Span },
    /// The node finishes a request long after its caller has timed out.
    WastedWork,
    /// All of the node's workers are blocked on outgoing calls, most of them to one dependency.
    WorkersBlocked { workers: u32 },
    /// A request is slow or fails at the node while calls wait for the node's pool of
    /// `connections` to the peer.
    PoolWait { connections: u32 },
    /// Calls to the node fail for a reason other than a timeout. `is_origin` is false if the node
    /// only propagates a dependency's failure.
    CallsFail { reason: CallFailure, is_origin: bool },
    /// Requests queue at the node because its workers are busy with their own work, not blocked on
    /// a dependency.
    Queueing,
    /// The node fails requests immediately and so looks idle, and the least-request load balancer
    /// sends it a disproportionate share of the traffic.
    AttractsTraffic,
    /// The node skips an optional dependency, or uses a fallback in its place.
    DependencySkipped { has_fallback: bool },
    /// A service instance is restarted, is added by the autoscaler, or is still starting up.
    InstanceChange(InstanceEvent),
    /// The request rate rises well above `normal`, the requests per second before the first fault.
    LoadRise { normal: u64 },
    /// The node retries requests while its request rate is already far above normal (a retry
    /// storm).
    Retries,
    /// A client's circuit breaker opens.
    BreakerOpens,
    /// The node is impaired, but is still in the load balancer's rotation.
    InRotation(Impairment, Stay),
    /// The peer, a monitor, has reported the node as unhealthy, and the node is still in rotation.
    ReportedInRotation,
    /// The node is running, but fails its health check for this reason.
    OutOfRotation(ProbeFailure),

    /// The node loses writes that it had made to its disk.
    DiskLoss,
    /// The node crashes because its disk is full.
    DiskFull,
    /// The node lost its disk state and then voted for another node in an election.
    VoteAfterDiskLoss { epoch: u64 },
    /// The node's clock jumps by this many microseconds.
    ClockJump(i64),
    /// The node's clock runs fast or slow by this many parts per million.
    ClockDrift(i32),
    /// The node's clock has fallen behind, and it relies on a lease that another node now holds.
    LeaseOverrun,
    /// The node served the read that violated a guarantee. `write` wrote the value, if any did.
    BadRead { read: Request, key: u64, value: Option<u64>, write: Option<Request> },
    /// The client of `read` gets the value of `write`, which has still not been acknowledged when a
    /// later read misses it.
    UnfinishedWrite { write: Request, read: Request },
    /// The write `newer` began after `older` had completed, but received a lower timestamp.
    TimestampsReversed { newer: Request, older: Request },
    /// A retry made a write take effect a second time: with a new timestamp if `is_restamped`,
    /// and otherwise in a second log slot.
    AppliedTwice { write: Request, is_restamped: bool },

    /// The node is the first to commit, or the first to abort, a transaction involved in the
    /// failure.
    TransactionOutcome { transaction: Request, commit: bool },
    /// The peer asks the node about a transaction on which it has not voted, so it aborts.
    AbortsUnvoted(Request),

    /// The node reports a protocol-specific event that no other variant covers. Holds the event's
    /// two numeric arguments.
    OtherEvent([u64; 2]),
}

/// How long an impaired instance stays in rotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stay {
    /// From the start of the impairment until it ends or the run ends.
    Throughout,
    /// From the start of the impairment until a caller takes the instance out.
    UntilRemoved,
    /// For some other part of the impairment.
    Partly,
}

/// What a node that is over capacity cannot keep up with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Bottleneck {
    /// Its own work on requests.
    Requests,
    /// Messages of any kind, because a fault has slowed it down.
    Messages,
    /// Requests, because its workers mostly wait for another service.
    Dependency,
    /// The messages of a queue, because its consumers finish too few.
    Consumers,
}

/// The class of failure (safety, liveness or both) that an abnormal condition can explain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ExplainedFailures {
    Safety,
    /// The condition can explain slow requests, failed requests and stalls.
    Liveness,
    Both,
}

/// The priority with which a contributing condition is listed in an explanation, highest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Importance {
    /// The condition can be the step at which the system stopped tolerating the fault.
    Deciding,
    /// The condition names a protocol rule or a broken assumption behind the failure.
    Key,
    /// The condition shows how the fault's effects propagated.
    Supporting,
    /// The condition is listed only if there is no more important one.
    Minor,
}

impl Importance {
    pub(crate) const fn is_deciding_or_key(self) -> bool {
        matches!(self, Importance::Deciding | Importance::Key)
    }

    /// Returns the less important of `self` and `limit`.
    pub(crate) fn demoted_to(self, limit: Importance) -> Importance {
        // The most important variant is the smallest.
        self.max(limit)
    }
}

/// Which failures a kind of condition can explain, and how prominently.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Relevance {
    pub(crate) explains: ExplainedFailures,
    pub(crate) importance: Importance,
}

pub(super) const fn safety(importance: Importance) -> Relevance {
    Relevance { explains: ExplainedFailures::Safety, importance }
}

pub(super) const fn liveness(importance: Importance) -> Relevance {
    Relevance { explains: ExplainedFailures::Liveness, importance }
}

pub(super) const fn both(importance: Importance) -> Relevance {
    Relevance { explains: ExplainedFailures::Both, importance }
}

/// The IDs of the conditions that have a standard fix.
pub(crate) const POOL_WAIT: &str = "pool wait";
pub(crate) const IN_ROTATION: &str = "in rotation";

impl ConditionKind {
    /// Returns the minimum number of occurrences for this kind of condition to appear in an
    /// explanation.
    pub(crate) const fn occurrences_min(&self) -> u64 {
        match self {
            Self::Queueing
            | Self::PoolWait { .. }
            | Self::SlowResponses { .. }
            | Self::StillWaiting { .. }
            | Self::WastedWork => 3,
            Self::Dropped(DropReason::Down) => 5,
            _ => 0,
        }
    }

    /// Returns whether the condition is a read of a value that no client wrote.
    pub(crate) const fn is_invented_read(&self) -> bool {
        matches!(self, Self::BadRead { value: Some(_), write: None, .. })
    }

    /// Returns whether the condition mostly repeats what the fault or an outage already says.
    pub(crate) fn is_obvious(&self) -> bool {
        matches!(
            self,
            Self::Dropped(_)
                | Self::Delayed { .. }
                | Self::CallsFail { is_origin: false, .. }
                | Self::Reported("no leader", _)
        )
    }

    /// Returns whether a fault does this to each of its targets, whatever they are doing.
    pub(crate) const fn is_direct_effect(&self) -> bool {
        matches!(
            self,
            Self::Dropped(DropReason::Fault(_))
                | Self::DiskLoss
                | Self::DiskFull
                | Self::LateCrash
                | Self::ClockJump(_)
                | Self::ClockDrift(_)
        )
    }

    /// Returns whether the condition often follows a crash or partition, but seldom delays more
    /// than a few requests.
    pub(crate) fn is_common_side_effect(&self) -> bool {
        matches!(self, Self::DiskLoss | Self::Reported("in doubt", _))
    }

    /// Returns whether each occurrence affects one message, or one order of a Byzantine general,
    /// and not the whole node. That message may belong to any request.
    pub(crate) const fn affects_single_messages(&self) -> bool {
        use DecisionKind as D;
        matches!(
            self,
            Self::Dropped(_)
                | Self::Delayed { .. }
                | Self::Falsified(_)
                | Self::Equivocation { .. }
                | Self::Decided { kind: D::Retreats { .. } | D::SeesTwoOrders(_), .. }
        )
    }

    /// Returns whether one sentence can cover this kind of event at several nodes. Other sentences
    /// name one node and one peer.
    pub(crate) const fn merges_nodes(&self) -> bool {
        if self.is_about_involved_request() {
            return false;
        }
        !matches!(
            self,
            Self::RemovedCandidate
                | Self::DisjointConfigurations { .. }
                | Self::DeposedLeader { .. }
                | Self::Elected { .. }
                | Self::Equivocation { .. }
                | Self::AttractsTraffic
                | Self::OtherEvent(_)
                | Self::Decided { .. }
        )
    }

    /// Returns whether the condition concerns one specific request involved in the failure. Such
    /// conditions are not compared with a rerun, in which different requests would be involved.
    pub(crate) const fn is_about_involved_request(&self) -> bool {
        matches!(
            self,
            Self::Decided { concerns_failure: true, .. }
                | Self::RequestMessageLost { .. }
                | Self::BadRead { .. }
                | Self::UnfinishedWrite { .. }
                | Self::TimestampsReversed { .. }
                | Self::AppliedTwice { .. }
                | Self::TransactionOutcome { .. }
                | Self::AbortsUnvoted(_)
        )
    }
}
