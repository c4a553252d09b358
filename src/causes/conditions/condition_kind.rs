//! The kinds of abnormal cluster condition, such as a lost quorum, and the failures that each can
//! explain.

use std::collections::BTreeSet;

use super::cluster_state::{Impairment, Trigger};
use crate::oracles::finding_facts::Request;
use crate::sim::{
    Address, CallFailure, CorruptionSite, DropReason, FaultId, InstanceEvent, Instant, LieKind,
    ProbeFailure, Role, Span,
};

/// A kind of abnormal cluster condition, with its details. In the variants' docs, "the node" is the
/// `node` of the `Fact` that holds this value; any other node mentioned is its `peer`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// An error that an oracle reported: the violated property, and the error's relevance to
    /// explanations.
    Reported(&'static str, Relevance),

    /// No node can exchange messages with a quorum. `reachable` is the largest group of voters that
    /// can still communicate.
    QuorumLost {
        reachable: Vec<Address>,
        of: usize,
        needed: usize,
        unavailable: Vec<(Impairment, Address)>,
    },
    /// A quorum can communicate, but only if it includes a slow or faulty node.
    ImpairedQuorum {
        impaired: Vec<(Impairment, Address)>,
        of: usize,
        needed: usize,
    },
    /// The node leads or coordinates requests, but can reach only `reached` voters, which is less
    /// than a quorum.
    Minority {
        role: Option<Role>,
        reached: usize,
        of: usize,
        needed: usize,
    },
    /// More nodes are faulty than the protocol tolerates.
    TooManyFaulty {
        faulty: Vec<Address>,
        of: usize,
        tolerated: usize,
    },
    /// Two leaders have used membership configurations whose majorities need not overlap.
    DisjointConfigurations {
        own: Vec<Address>,
        other: Vec<Address>,
    },
    /// The node was removed from the cluster, but starts elections.
    RemovedCandidate,

    /// A node that others depend on, such as the leader or the lock service, is impaired.
    RoleImpaired {
        role: Role,
        impairment: Impairment,
    },
    /// The node has crashed, and the protocol reacts only after a lease or failure-detection
    /// timeout expires.
    AwaitingDetection,
    /// The node crashes as a later effect of a fault, such as a memory leak.
    LateCrash,
    /// The node is impaired, but its heartbeats still arrive, so it is neither suspected nor
    /// replaced.
    HeartbeatsArrive,
    Elected {
        role: Role,
        epoch: u64,
        voters: Vec<Address>,
    },
    SteppedDown {
        role: Role,
        on: Trigger,
    },
    LeaseExpired,
    /// The node still serves requests as leader, although another node has replaced it.
    DeposedLeader {
        role: Role,
        epoch: u64,
        successor_epoch: u64,
    },
    SplitVote {
        epoch: u64,
        candidates: Vec<Address>,
    },
    /// The node's election or proposal is preempted by another node's with a higher epoch.
    Preempted,
    /// A view or round that the node leads ends without a decision.
    RoundFailed {
        is_view: bool,
        role: Role,
        impairment: Option<Impairment>,
        timeout: Span,
    },

    /// Messages from the node to a peer are dropped for this reason.
    Dropped(DropReason),
    /// Messages from the node to a peer take much longer than the `normal` latency.
    Delayed {
        normal: Span,
    },
    /// A message that belongs to one of the requests involved in the failure is dropped.
    RequestMessageLost {
        request: Request,
        why: DropReason,
    },
    /// The node's failure-detector pings to a peer time out.
    ProbeTimeouts {
        timeout: Span,
    },
    /// The node sends a peer a message whose content a fault has altered.
    Falsified(Option<LieKind>),
    /// The node sends two peers conflicting messages about the same consensus instance, such as one
    /// view and sequence number.
    Equivocation {
        role: Option<Role>,
        position: Vec<(&'static str, u64)>,
        to: [Address; 2],
    },
    BitFlip(CorruptionSite),

    /// Requests to the node from a client or another service time out. `is_final` means that they
    /// are not retried.
    Timeouts {
        impairment: Option<Impairment>,
        is_cut: bool,
        timeout: Span,
        by_client: bool,
        is_final: bool,
    },
    /// The node responds to a caller much more slowly than it did before the first fault.
    SlowResponses {
        impairment: Option<Impairment>,
        normal: Span,
    },
    /// A call to the node times out after `outer`, while the node is still waiting for its own call
    /// to a dependency, whose timeout is `inner`.
    StillWaiting {
        outer: Span,
        inner: Span,
    },
    /// The node finishes a request long after its caller has timed out.
    WastedWork,
    /// All of the node's workers are blocked on outgoing calls, most of them to one dependency.
    WorkersBlocked {
        workers: u32,
    },
    /// Calls to the node fail for a reason other than a timeout. `is_origin` is false if the node
    /// only propagates a dependency's failure.
    CallsFail {
        why: CallFailure,
        is_origin: bool,
    },
    /// Requests queue at the node because its workers are busy with their own work, not blocked on
    /// a dependency.
    Queueing,
    /// The node fails requests immediately and so looks idle, and the least-request load balancer
    /// sends it a disproportionate share of the traffic.
    AttractsTraffic,
    /// The node skips an optional dependency, or uses a fallback in its place.
    DependencySkipped,
    /// A service instance is restarted, is added by the autoscaler, or is still starting up.
    Instance(InstanceEvent),
    /// The request rate rises well above `normal`, the requests per second before the first fault.
    LoadRise {
        normal: u64,
    },
    /// The node retries requests while its request rate is already far above normal (a retry
    /// storm).
    Retries,
    /// A client's circuit breaker opens.
    BreakerOpens,
    /// The node is impaired, but is still in the load balancer's rotation.
    InRotation(Impairment),
    /// The node is running, but fails its health check for this reason.
    OutOfRotation(ProbeFailure),

    DiskLoss,
    /// The node crashes because its disk is full.
    DiskFull,
    /// The node lost its disk state and then voted for another node in an election.
    VoteAfterDiskLoss {
        epoch: u64,
    },
    ClockSkew {
        step_us: i64,
        drift_ppm: i32,
    },
    /// The node served the read that violated a guarantee. `write` wrote the value, if any did.
    BadRead {
        read: Request,
        key: u64,
        value: Option<u64>,
        write: Option<Request>,
    },
    /// The write `newer` began after `older` had completed, but received a lower timestamp.
    TimestampsReversed {
        newer: Request,
        older: Request,
    },
    /// A retry made a write take effect a second time.
    AppliedTwice {
        write: Request,
        is_restamped: bool,
    },
    /// The node has no tombstone for a key that it deleted, and so accepts an old value of that key
    /// from a peer.
    TombstoneGone {
        key: u64,
        deleted: Instant,
        lifetime: Option<Span>,
    },

    /// The coordinator aborts transactions because this participant's vote does not arrive in time.
    VoteMissing,
    /// A participant votes to abort a transaction.
    VotesNo,
    /// The node is the first to commit, or the first to abort, a transaction involved in the
    /// failure.
    Outcome {
        transaction: Request,
        commit: bool,
    },
    /// The node stops waiting for the coordinator, and either guesses the outcome or takes over.
    WithoutCoordinator {
        transaction: Request,
        is_guess: bool,
    },
    /// The node reports a protocol-specific event that no other variant covers. Holds the event's
    /// two numeric arguments.
    OtherEvent([u64; 2]),
}

/// The class of failure (safety, liveness or both) that an abnormal condition can explain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Explains {
    Safety,
    /// The condition can explain slow requests, failed requests and stalls.
    Liveness,
    Both,
}

/// The priority with which a contributing condition is listed in an explanation, highest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Importance {
    /// The condition shows which rule or assumption of the protocol led to the failure.
    Key,
    /// The condition shows how the fault's effects propagated.
    Supporting,
    /// The condition is listed only if there is no more important one.
    Minor,
}

pub(crate) type Relevance = (Explains, Importance);

/// The relevance of a condition that is a key cause of slow or failed requests.
const OUTAGE: Relevance = (Explains::Liveness, Importance::Key);

const fn failure_id(why: CallFailure) -> &'static str {
    match why {
        CallFailure::BreakerOpen | CallFailure::NoInstance => "fails fast",
        CallFailure::Refused | CallFailure::ConnectionLimit => "refused connections",
        CallFailure::PoolTimeout => "pool timeouts",
        CallFailure::Deadline => "deadline exceeded",
        _ => "error responses",
    }
}

const fn describe_instance(event: InstanceEvent) -> (&'static str, Relevance) {
    match event {
        InstanceEvent::Restarted(ProbeFailure::Starting) => ("crash loop", OUTAGE),
        InstanceEvent::Restarted(_) => ("liveness restart", OUTAGE),
        InstanceEvent::Starting => ("start-up", (Explains::Liveness, Importance::Supporting)),
        _ => ("autoscaling", OUTAGE),
    }
}

impl Kind {
    /// Returns the condition's ID in JSON output (which must stay stable), the failures that it can
    /// explain, and its importance.
    #[rustfmt::skip]
    pub const fn describe(&self) -> (&'static str, Relevance) {
        use Explains::{Both, Liveness, Safety};
        use Importance::{Key, Minor, Supporting};
        match self {
            Kind::Reported(property, profile) => (property, *profile),
            Kind::QuorumLost { of, needed, .. } if *of == *needed => ("missing node", OUTAGE),
            Kind::QuorumLost { .. } => ("no quorum", OUTAGE),
            Kind::ImpairedQuorum { .. } => ("impaired quorum", OUTAGE),
            Kind::Minority { .. } => ("cut apart", (Both, Key)),
            Kind::TooManyFaulty { .. } => ("too many faulty", (Both, Key)),
            Kind::DisjointConfigurations { .. } => ("two lists of members", (Safety, Key)),
            Kind::RemovedCandidate => ("old list of members", OUTAGE),
            Kind::RoleImpaired { .. } => ("impaired role", (Both, Key)),
            Kind::HeartbeatsArrive => ("still heard", OUTAGE),
            Kind::AwaitingDetection => ("detection delay", OUTAGE),
            Kind::LateCrash => ("crash", (Both, Key)),
            Kind::Elected { .. } => ("elected", (Both, Supporting)),
            Kind::SteppedDown { .. } => ("gave up the lead", (Liveness, Supporting)),
            Kind::LeaseExpired => ("lease expired", (Both, Key)),
            Kind::DeposedLeader { .. } => ("deposed leader", (Safety, Key)),
            Kind::SplitVote { .. } => ("split vote", OUTAGE),
            Kind::Preempted => ("duel", (Liveness, Supporting)),
            Kind::RoundFailed { is_view: true, .. } => ("view timeout", OUTAGE),
            Kind::RoundFailed { .. } => ("round timeout", OUTAGE),
            Kind::Dropped(DropReason::Down) => ("away", (Safety, Supporting)),
            Kind::Dropped(DropReason::Network) => ("background loss", (Both, Minor)),
            Kind::Dropped(DropReason::Fault(_)) => ("dropped messages", (Both, Supporting)),
            Kind::Dropped(_) => ("discarded messages", (Both, Supporting)),
            Kind::Delayed { .. } => ("overdue message", (Both, Supporting)),
            Kind::RequestMessageLost { .. } => ("missed write", (Both, Key)),
            Kind::ProbeTimeouts { .. } => ("probe timeout", (Both, Key)),
            Kind::Falsified(_) => ("false word", (Both, Key)),
            Kind::Equivocation { .. } => ("disagreement", (Both, Key)),
            Kind::BitFlip(_) => ("bit flip", (Both, Key)),
            Kind::Timeouts { impairment: None, is_cut: false, .. }
            | Kind::Timeouts { by_client: true, .. } => ("asked in vain", (Liveness, Supporting)),
            Kind::Timeouts { .. } => ("asked in vain", OUTAGE),
            Kind::SlowResponses { impairment: None, .. } => ("slow answer", (Liveness, Supporting)),
            Kind::SlowResponses { .. } => ("slow answer", OUTAGE),
            Kind::CallsFail { is_origin: false, .. } => ("error responses", (Liveness, Minor)),
            Kind::CallsFail { why, .. } => (failure_id(*why), OUTAGE),
            Kind::Queueing => ("queueing", OUTAGE),
            Kind::AttractsTraffic => ("traffic black hole", OUTAGE),
            Kind::DependencySkipped => ("missing dependency", OUTAGE),
            Kind::Instance(event) => describe_instance(*event),
            Kind::LoadRise { .. } => ("load rise", OUTAGE),
            Kind::Retries => ("retries", OUTAGE),
            Kind::StillWaiting { .. } => ("still waiting", (Liveness, Supporting)),
            Kind::WastedWork => ("wasted work", OUTAGE),
            Kind::BreakerOpens => ("breaker open", (Liveness, Supporting)),
            Kind::WorkersBlocked { .. } => ("workers wait", OUTAGE),
            Kind::InRotation(_) => ("in rotation", OUTAGE),
            Kind::OutOfRotation(_) => ("out of rotation", OUTAGE),
            Kind::DiskFull => ("disk full", OUTAGE),
            Kind::DiskLoss => ("forgotten writes", (Safety, Key)),
            Kind::VoteAfterDiskLoss { .. } => ("vote after disk loss", (Safety, Key)),
            Kind::ClockSkew { .. } => ("wrong clock", (Both, Supporting)),
            Kind::BadRead { write: None, value: Some(_), .. } => ("false answer", (Safety, Key)),
            Kind::BadRead { .. } => ("old copy", (Safety, Key)),
            Kind::TimestampsReversed { .. } => ("reversed timestamps", (Safety, Key)),
            Kind::AppliedTwice { .. } => ("applied twice", (Safety, Key)),
            Kind::TombstoneGone { .. } => ("forgotten delete", (Safety, Key)),
            Kind::VoteMissing => ("missing vote", OUTAGE),
            Kind::VotesNo => ("votes no", (Liveness, Minor)),
            Kind::Outcome { .. } => ("transaction outcome", (Both, Key)),
            Kind::WithoutCoordinator { .. } => ("decided alone", (Safety, Key)),
            Kind::OtherEvent(..) => ("protocol event", (Both, Supporting)),
        }
    }

    pub const fn id(&self) -> &'static str {
        self.describe().0
    }

    /// Returns the minimum number of occurrences for this kind of condition to appear in an
    /// explanation.
    pub const fn count_min(&self) -> u64 {
        match self {
            Kind::Queueing
            | Kind::SlowResponses { .. }
            | Kind::StillWaiting { .. }
            | Kind::WastedWork => 3,
            Kind::Dropped(DropReason::Down) => 5,
            _ => 0,
        }
    }

    /// Returns whether the condition is the direct effect of a fault other than `faults`. `targets`
    /// holds the nodes that `faults` affected.
    pub fn is_of_other_fault(
        &self,
        (node, peer): (Option<Address>, Option<Address>),
        (faults, targets): (&BTreeSet<FaultId>, &BTreeSet<Address>),
    ) -> bool {
        let is_other = |node: Option<Address>| node.is_some_and(|node| !targets.contains(&node));
        match self {
            Kind::Dropped(why) | Kind::RequestMessageLost { why, .. } => match why {
                DropReason::Fault(fault) => !faults.contains(fault),
                DropReason::Down => is_other(peer),
                DropReason::Checksum => is_other(node) && is_other(peer),
                _ => false,
            },
            Kind::ImpairedQuorum { impaired, .. } => impaired.iter().any(|it| is_other(Some(it.1))),
            Kind::TooManyFaulty { faulty, tolerated, .. } => {
                faulty.iter().filter(|node| targets.contains(node)).count() <= *tolerated
            }
            Kind::RoleImpaired { .. }
            | Kind::HeartbeatsArrive
            | Kind::AwaitingDetection
            | Kind::InRotation(_)
            | Kind::AttractsTraffic
            | Kind::Timeouts { impairment: Some(_), is_cut: false, .. }
            | Kind::Falsified(_)
            | Kind::Equivocation { .. }
            | Kind::BitFlip(_)
            | Kind::DiskFull
            | Kind::DiskLoss
            | Kind::SlowResponses { impairment: Some(_), .. } => is_other(node),
            _ => false,
        }
    }

    /// Returns whether the condition concerns one specific request involved in the failure. Such
    /// conditions are not compared with a rerun, in which different requests would be involved.
    pub const fn is_evidence(&self) -> bool {
        matches!(
            self,
            Kind::RequestMessageLost { .. }
                | Kind::BadRead { .. }
                | Kind::TimestampsReversed { .. }
                | Kind::AppliedTwice { .. }
                | Kind::TombstoneGone { .. }
                | Kind::Outcome { .. }
                | Kind::WithoutCoordinator { .. }
        )
    }
}
