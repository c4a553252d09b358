//! The kinds of abnormal cluster condition, such as a lost quorum, and the failures that each can
//! explain.

use std::collections::BTreeSet;

use super::cluster_state::Impairment;
use super::request_fates::Fate;
use crate::oracles::finding_facts::Request;
use crate::sim::{
    Address, CallFailure, CorruptionSite, DropReason, FaultId, InstanceEvent, LieKind,
    ProbeFailure, Role, Span,
};
use crate::sim::{Awaited, DecisionKind, Refusal};

/// A kind of abnormal cluster condition, with its details. In the variants' docs, "the node" is the
/// `node` of the `Fact` that holds this value; any other node mentioned is its `peer`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ConditionKind {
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
    /// the voters that are out of reach, if a quorum could do without that node but for them.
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
    Minority {
        role: Option<Role>,
        reachable: usize,
        needed: usize,
    },
    /// More nodes are faulty than the protocol tolerates.
    TooManyFaulty {
        faulty: Vec<Address>,
        total: usize,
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
    AwaitingDetection {
        is_lease: bool,
    },
    /// The node crashes as a later effect of a fault, such as a memory leak.
    LateCrash,
    /// The node is impaired, but its heartbeats still arrive, so it is neither suspected nor
    /// replaced. `is_temporary` means that it is challenged after all, before it recovers.
    HeartbeatsArrive {
        is_temporary: bool,
    },
    /// The node runs, but a fault has stretched its timers. So it has sent nothing by the time that the
    /// peer stops waiting for its next heartbeat.
    HeartbeatNotDue,
    /// The node times out on the peer, whose message is waiting in its inbox.
    UnreadMessage,
    /// The node wins an election. The peer is its predecessor, if that is stopped or cut off.
    Elected {
        role: Role,
        epoch: u64,
        voters: Vec<Address>,
    },

    /// The node still serves requests as leader, although another node has replaced it.
    DeposedLeader {
        role: Role,
        epoch: u64,
        successor_epoch: u64,
    },
    /// A write that the node made as the primary of `epoch` reaches a replica of a later epoch.
    /// `is_after_pause` means that the node sent it on resuming.
    LateWrite {
        epoch: u64,
        is_after_pause: bool,
    },
    /// The node records a decision. `is_own` means that it concerns the violation being explained.
    Decided {
        kind: DecisionKind,
        is_own: bool,
        has_request: bool,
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
        reason: DropReason,
    },

    /// The node sends a peer a message whose content a fault has altered.
    Falsified(Option<LieKind>),
    /// The node sends two peers conflicting messages about the same consensus instance, such as one
    /// view and sequence number.
    Equivocation {
        position: Vec<(&'static str, u64)>,
        recipients: [Address; 2],
    },
    BitFlip(CorruptionSite),

    /// What became of the attempts of the harmed requests. The size of each event is the index of its
    /// fate.
    Attempts(Vec<(Fate, BTreeSet<Address>)>),
    /// A read returns the value of a write whose client gives up.
    FailedWriteRead,
    /// The node is sent more in a second than it can handle. The size of each event holds both
    /// `Rates`. `unavailable` lists the other instances of its service that take no share.
    OverCapacity {
        bottleneck: Bottleneck,
        unavailable: Vec<(Impairment, Address)>,
    },
    /// The node's queue has filled up, and has not drained yet.
    QueueFull,
    /// Requests to the node from a client or another service time out.
    Timeouts {
        impairment: Option<Impairment>,
        is_cut: bool,
        timeout: Span,
    },
    /// The node responds to a caller much more slowly than it did before the first fault.
    SlowResponses {
        impairment: Option<Impairment>,
        normal: Span,
    },
    /// A call to the node times out after `caller_timeout`, while the node is still waiting for its
    /// own call to a dependency, whose timeout is `callee_timeout`.
    StillWaiting {
        caller_timeout: Span,
        callee_timeout: Span,
    },
    /// The node finishes a request long after its caller has timed out.
    WastedWork,
    /// All of the node's workers are blocked on outgoing calls, most of them to one dependency.
    WorkersBlocked {
        workers: u32,
    },
    /// A request suffers at the node while calls wait for the node's pool of `connections` to the
    /// peer.
    PoolWait {
        connections: u32,
    },
    /// Calls to the node fail for a reason other than a timeout. `is_origin` is false if the node
    /// only propagates a dependency's failure.
    CallsFail {
        reason: CallFailure,
        is_origin: bool,
    },
    /// Requests queue at the node because its workers are busy with their own work, not blocked on
    /// a dependency.
    Queueing,
    /// The node fails requests immediately and so looks idle, and the least-request load balancer
    /// sends it a disproportionate share of the traffic.
    AttractsTraffic,
    /// The node skips an optional dependency, or uses a fallback in its place.
    DependencySkipped {
        has_fallback: bool,
    },
    /// A service instance is restarted, is added by the autoscaler, or is still starting up.
    InstanceChange(InstanceEvent),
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
    InRotation(Impairment, Stay),
    /// The peer, a monitor, has reported the node as unhealthy, and the node is still in rotation.
    ReportedInRotation,
    /// The node is running, but fails its health check for this reason.
    OutOfRotation(ProbeFailure),

    DiskLoss,
    /// The node crashes because its disk is full.
    DiskFull,
    /// The node lost its disk state and then voted for another node in an election.
    VoteAfterDiskLoss {
        epoch: u64,
    },
    /// The node's clock jumps by this many microseconds.
    ClockJump(i64),
    /// The node's clock runs fast or slow by this many parts per million.
    ClockDrift(i32),
    /// The node's clock has fallen behind, and it relies on a lease that another node now holds.
    LeaseOverrun,
    /// The node served the read that violated a guarantee. `write` wrote the value, if any did.
    BadRead {
        read: Request,
        key: u64,
        value: Option<u64>,
        write: Option<Request>,
    },
    /// The client of `read` gets the value of `write`, which has still not been acknowledged when a
    /// later read misses it.
    UnfinishedWrite {
        write: Request,
        read: Request,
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

    /// The node is the first to commit, or the first to abort, a transaction involved in the
    /// failure.
    TransactionOutcome {
        transaction: Request,
        commit: bool,
    },
    /// The peer asks the node about a transaction on which it has not voted, so it aborts.
    AbortsUnvoted(Request),

    /// The node reports a protocol-specific event that no other variant covers. Holds the event's
    /// two numeric arguments.
    OtherEvent([u64; 2]),
}

/// How long an impaired instance stays in rotation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stay {
    /// From the start of the impairment until its end, or that of the run.
    Throughout,
    /// From the start of the impairment until a caller takes the instance out.
    UntilRemoved,
    /// For some other part of the impairment.
    Partly,
}

/// What a node that is over capacity cannot keep up with.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Bottleneck {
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

pub(crate) type Relevance = (ExplainedFailures, Importance);

/// The IDs of the conditions that have a standard fix.
pub(crate) const POOL_WAIT: &str = "pool wait";
pub(crate) const IN_ROTATION: &str = "in rotation";

/// The relevance of a condition that is a key cause of slow or failed requests.
const OUTAGE_RELEVANCE: Relevance = (ExplainedFailures::Liveness, Importance::Key);

const fn failure_id(why: CallFailure) -> &'static str {
    match why {
        CallFailure::BreakerOpen | CallFailure::NoInstance => "fails fast",
        CallFailure::Refused | CallFailure::ConnectionLimit => "refused connections",

        CallFailure::Deadline => "deadline exceeded",
        _ => "error responses",
    }
}

const fn attempts_id(fates: &[(Fate, BTreeSet<Address>)]) -> &'static str {
    match fates {
        [(Fate::TimedOut(_), _), ..] => "asked in vain",
        [(Fate::Unharmed, _)] => "slow answer",
        _ => "failed attempts",
    }
}

#[rustfmt::skip]
const fn describe_decision(kind: DecisionKind) -> (&'static str, Relevance) {
    use ExplainedFailures::{Both, Liveness, Safety};
    use Importance::{Deciding, Key, Minor, Supporting};
    use {Awaited as A, DecisionKind as D};
    match kind {
        D::TimesOut(A::Leader, _) => ("leader timeout", (Liveness, Key)),
        D::TimesOut(A::Votes | A::PreVotes | A::Promises | A::Acceptances, _) =>
            ("election timeout", (Liveness, Supporting)),
        D::TimesOut(A::TransactionVotes, _) => ("missing vote", (Liveness, Deciding)),
        D::TimesOut(A::PreCommitAcks, _) => ("missing ack", (Both, Key)),
        D::TimesOut(A::Replies, _) => ("too few replies", (Liveness, Key)),
        D::TooFewReplies { .. } => ("too few replies", (Liveness, Supporting)),
        D::TimesOut(A::View, _) => ("view timeout", (Liveness, Deciding)),
        D::TimesOut(A::Execution | A::NewView, _) => ("view timeout", (Liveness, Key)),
        D::TimesOut(A::Proposal, _) => ("round timeout", (Liveness, Deciding)),
        D::TimesOut(A::Precommits, _) => ("round timeout", (Liveness, Key)),
        D::TimesOut(A::Ack, _) => ("probe timeout", (Both, Key)),
        D::TimesOut(A::Refutation | A::Heartbeat, _) | D::PhiExceeded(_) =>
            ("detector timeout", (Both, Deciding)),
        D::TimesOut(A::LeaseRenewal, _) => ("lease freed", (Both, Supporting)),
        D::LeaseExpires => ("lease expired", (Both, Key)),
        D::RefusesVote(_, Refusal::LogBehind) => ("vote refused", (Liveness, Supporting)),
        D::SplitsVote(_) => ("split vote", (Liveness, Deciding)),
        D::LosesQuorum | D::StepsDown(_) => ("gave up the lead", (Liveness, Key)),
        D::Preempted(_) => ("duel", (Liveness, Key)),
        D::Discards { was_committed: true, .. } => ("entries discarded", (Safety, Key)),
        D::Discards { .. } => ("entries discarded", (Both, Supporting)),
        D::Adopts { .. } => ("value adopted", (Both, Key)),
        D::ProposesOwn { .. } => ("value proposed", (Safety, Deciding)),
        D::RecoversLog { .. } | D::SkipsCatchUp => ("log recovered", (Safety, Key)),
        D::CountsOldEntry { commits: true } | D::LowBallot { accepts: true, .. } | D::FoundsCluster
        | D::LearnsWithoutQuorum(_) | D::AcceptsStalePrimary { .. } => ("rule off", (Safety, Deciding)),
        D::ReadsLocally { .. } => ("local read", (Safety, Deciding)),
        D::AcknowledgesEarly => ("early acknowledgement", (Safety, Deciding)),
        D::ReadsUnsettled => ("unsettled read", (Safety, Deciding)),
        D::SloppyAnswer { .. } => ("sloppy answer", (Both, Deciding)),
        D::KeyLocked(_) => ("votes no", (Liveness, Supporting)),
        D::ReadWaitsForLock(_) => ("read blocked", (Liveness, Supporting)),
        D::StaysInDoubt(_) => ("stays in doubt", (Liveness, Key)),
        D::DecidesHeuristically(_) | D::Terminates { commit: false } =>
            ("decided alone", (Safety, Deciding)),
        D::Terminates { .. } => ("committed alone", (Safety, Deciding)),
        D::PresumesAbort(_) => ("presumed abort", (Safety, Key)),
        D::StartsTermination(_) => ("termination", (Both, Supporting)),
        D::ForwardsRequest(_) => ("request forwarded", (Liveness, Deciding)),
        D::SeesConflictingVote(_) | D::KeepsLock(_) => ("conflicting vote", (Liveness, Supporting)),
        D::Retreats { .. } | D::SeesTwoOrders(_) => ("retreat", (Safety, Deciding)),
        D::DropsRumour(_) => ("rumour dropped", (Liveness, Deciding)),
        D::ForgetsDelete { .. } => ("forgotten delete", (Safety, Deciding)),
        D::CacheExpires => ("cache expired", (Liveness, Deciding)),
        _ => ("protocol decision", (Liveness, Minor)),
    }
}

const fn describe_drop(reason: DropReason) -> (&'static str, Relevance) {
    use ExplainedFailures::Both;
    match reason {
        DropReason::Down => ("away", (Both, Importance::Supporting)),
        DropReason::Network => ("background loss", (Both, Importance::Minor)),
        DropReason::Fault(_) => ("dropped messages", (Both, Importance::Supporting)),
        _ => ("discarded messages", (Both, Importance::Supporting)),
    }
}

const fn describe_instance(event: InstanceEvent) -> (&'static str, Relevance) {
    match event {
        InstanceEvent::Restarted(ProbeFailure::Starting) => {
            ("crash loop", (ExplainedFailures::Liveness, Importance::Deciding))
        }
        InstanceEvent::Restarted(_) => {
            ("liveness restart", (ExplainedFailures::Liveness, Importance::Deciding))
        }
        InstanceEvent::Starting => {
            ("start-up", (ExplainedFailures::Liveness, Importance::Supporting))
        }
        InstanceEvent::Standby => ("scale-down", OUTAGE_RELEVANCE),
        _ => ("autoscaling", OUTAGE_RELEVANCE),
    }
}

impl ConditionKind {
    /// Returns the condition's ID in JSON output (which must stay stable), the failures that it can
    /// explain, and its importance.
    #[rustfmt::skip]
    #[expect(clippy::too_many_lines, reason = "one row for each kind")]
    pub const fn id_and_relevance(&self) -> (&'static str, Relevance) {
        use ExplainedFailures::{Both, Liveness, Safety};
        use Importance::{Deciding, Key, Supporting};
        match self {
            Self::Decided { kind, .. } => describe_decision(*kind),
            Self::Reported(property, profile) => (property, *profile),
            Self::QuorumLost { total, needed, .. } if *total == *needed =>
                ("missing node", (Liveness, Deciding)),
            Self::QuorumLost { .. } => ("no quorum", (Liveness, Deciding)),
            Self::ImpairedQuorum { impaired, .. }
                if matches!(impaired.as_slice(), [(Impairment::Byzantine, _), ..]) =>
                ("impaired quorum", OUTAGE_RELEVANCE),
            Self::ImpairedQuorum { .. } | Self::WeakLink { .. } =>
                ("impaired quorum", (Liveness, Deciding)),
            Self::Minority { .. } => ("cut apart", (Both, Key)),
            Self::TooManyFaulty { .. } => ("too many faulty", (Both, Key)),
            Self::DisjointConfigurations { .. } => ("two lists of members", (Safety, Deciding)),
            Self::RemovedCandidate => ("old list of members", (Liveness, Deciding)),
            Self::RoleImpaired { .. } => ("impaired role", (Both, Key)),
            Self::HeartbeatsArrive { .. } => ("still heard", (Liveness, Deciding)),
            Self::UnreadMessage => ("unread message", (Both, Deciding)),
            Self::HeartbeatNotDue => ("late heartbeat", (Both, Deciding)),
            Self::AwaitingDetection { .. } => ("detection delay", (Liveness, Deciding)),
            Self::LateCrash => ("crash", (Both, Key)),
            Self::Elected { .. } => ("elected", (Both, Supporting)),
            Self::DeposedLeader { .. } => ("deposed leader", (Safety, Deciding)),
            Self::LateWrite { .. } => ("late write", (Safety, Key)),
            Self::Dropped(reason) => describe_drop(*reason),
            Self::Delayed { .. } => ("overdue message", (Both, Supporting)),
            Self::RequestMessageLost { .. } => ("missed write", (Both, Key)),
            Self::Falsified(_) => ("false word", (Both, Deciding)),
            Self::Equivocation { .. } => ("disagreement", (Both, Deciding)),
            Self::BitFlip(_) => ("bit flip", (Both, Deciding)),
            Self::Attempts(fates) => (attempts_id(fates.as_slice()), OUTAGE_RELEVANCE),
            Self::FailedWriteRead => ("failed write is read", OUTAGE_RELEVANCE),
            Self::OverCapacity { bottleneck: Bottleneck::Requests | Bottleneck::Consumers, .. } =>
                ("over capacity", (Liveness, Deciding)),
            Self::OverCapacity { .. } => ("over capacity", OUTAGE_RELEVANCE),
            Self::QueueFull => ("overloaded", OUTAGE_RELEVANCE),
            Self::Timeouts { impairment: None, is_cut: false, .. } => ("asked in vain", (Liveness, Supporting)),
            Self::Timeouts { .. } => ("asked in vain", OUTAGE_RELEVANCE),
            Self::SlowResponses { impairment: None, .. } => ("slow answer", (Liveness, Supporting)),
            Self::SlowResponses { .. } => ("slow answer", OUTAGE_RELEVANCE),
            Self::CallsFail { is_origin: false, .. } => ("error responses", OUTAGE_RELEVANCE),
            Self::CallsFail { reason: CallFailure::PoolTimeout, .. } =>
                ("pool timeouts", (Liveness, Deciding)),
            Self::CallsFail { reason, .. } => (failure_id(*reason), OUTAGE_RELEVANCE),
            Self::Queueing => ("queueing", OUTAGE_RELEVANCE),
            Self::AttractsTraffic => ("traffic black hole", (Liveness, Deciding)),
            Self::DependencySkipped { .. } => ("missing dependency", OUTAGE_RELEVANCE),
            Self::InstanceChange(event) => describe_instance(*event),
            Self::LoadRise { .. } => ("load rise", OUTAGE_RELEVANCE),
            Self::Retries => ("retries", (Liveness, Deciding)),
            Self::StillWaiting { .. } => ("still waiting", (Liveness, Supporting)),
            Self::WastedWork => ("wasted work", OUTAGE_RELEVANCE),
            Self::BreakerOpens => ("breaker open", (Liveness, Supporting)),
            Self::WorkersBlocked { .. } => ("workers wait", (Liveness, Deciding)),
            Self::PoolWait { .. } => (POOL_WAIT, OUTAGE_RELEVANCE),
            Self::InRotation(..) => (IN_ROTATION, (Liveness, Deciding)),
            Self::ReportedInRotation => ("reported in rotation", OUTAGE_RELEVANCE),
            Self::OutOfRotation(_) => ("out of rotation", (Liveness, Deciding)),
            Self::DiskFull => ("disk full", (Liveness, Deciding)),
            Self::DiskLoss => ("forgotten writes", (Both, Key)),
            Self::VoteAfterDiskLoss { .. } => ("vote after disk loss", (Safety, Deciding)),
            Self::ClockJump(_) | Self::ClockDrift(_) => ("wrong clock", (Both, Supporting)),
            Self::LeaseOverrun => ("wrong clock", (Safety, Deciding)),
            Self::BadRead { write: None, value: Some(_), .. } => ("false answer", (Safety, Key)),
            Self::BadRead { .. } => ("old copy", (Safety, Key)),
            Self::UnfinishedWrite { .. } => ("unfinished write", (Safety, Deciding)),
            Self::TimestampsReversed { .. } => ("reversed timestamps", (Safety, Deciding)),
            Self::AppliedTwice { .. } => ("applied twice", (Safety, Deciding)),
            Self::TransactionOutcome { .. } => ("transaction outcome", (Both, Key)),
            Self::AbortsUnvoted(_) => ("abort before voting", (Liveness, Deciding)),
            Self::OtherEvent(..) => ("protocol event", (Both, Supporting)),
        }
    }

    pub const fn id(&self) -> &'static str {
        self.id_and_relevance().0
    }

    /// Returns the minimum number of occurrences for this kind of condition to appear in an
    /// explanation.
    pub const fn occurrences_min(&self) -> u64 {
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

    /// Returns whether the condition is the direct effect of a fault other than `faults`. `targets`
    /// holds the nodes that `faults` affected.
    pub fn is_of_other_fault(
        &self,
        (node, peer): (Option<Address>, Option<Address>),
        (faults, targets): (&BTreeSet<FaultId>, &BTreeSet<Address>),
    ) -> bool {
        let is_other = |node: Option<Address>| node.is_some_and(|node| !targets.contains(&node));
        match self {
            Self::Dropped(reason) | ConditionKind::RequestMessageLost { reason, .. } => {
                match reason {
                    DropReason::Fault(fault) => !faults.contains(fault),
                    DropReason::Down => is_other(peer),
                    DropReason::Checksum => is_other(node) && is_other(peer),
                    _ => false,
                }
            }
            Self::ImpairedQuorum { impaired, .. } => impaired.iter().any(|it| is_other(Some(it.1))),
            Self::TooManyFaulty { faulty, tolerated, .. } => {
                faulty.iter().filter(|node| targets.contains(node)).count() <= *tolerated
            }
            Self::RoleImpaired { .. }
            | Self::HeartbeatsArrive { .. }
            | Self::AwaitingDetection { .. }
            | Self::InRotation(..)
            | Self::ReportedInRotation
            | Self::AttractsTraffic
            | Self::Timeouts { impairment: Some(_), is_cut: false, .. }
            | Self::Falsified(_)
            | Self::Equivocation { .. }
            | Self::BitFlip(_)
            | Self::DiskFull
            | Self::DiskLoss
            | Self::SlowResponses { impairment: Some(_), .. } => is_other(node),
            _ => false,
        }
    }

    /// Returns whether the condition mostly repeats what the fault or an outage already says.
    pub fn is_obvious(&self) -> bool {
        matches!(
            self,
            Self::Dropped(_)
                | Self::Delayed { .. }
                | Self::CallsFail { is_origin: false, .. }
                | Self::Reported("no leader", _)
        )
    }

    /// Returns whether a fault does this to each of its targets, whatever they are doing.
    pub const fn is_direct_effect(&self) -> bool {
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

    /// Returns whether this follows many a crash or partition, and seldom holds up more than a few
    /// requests.
    pub fn is_common_side_effect(&self) -> bool {
        matches!(self, Self::DiskLoss | Self::Reported("in doubt", _))
    }

    /// Returns whether each occurrence affects one message or one order, and not the whole node.
    pub const fn concerns_one_request(&self) -> bool {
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
    pub const fn merges_nodes(&self) -> bool {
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
        ) && !self.is_evidence()
    }

    /// Returns whether the condition concerns one specific request involved in the failure. Such
    /// conditions are not compared with a rerun, in which different requests would be involved.
    pub const fn is_evidence(&self) -> bool {
        matches!(
            self,
            Self::Decided { is_own: true, .. }
                | Self::RequestMessageLost { .. }
                | ConditionKind::BadRead { .. }
                | ConditionKind::UnfinishedWrite { .. }
                | ConditionKind::TimestampsReversed { .. }
                | ConditionKind::AppliedTwice { .. }
                | ConditionKind::TransactionOutcome { .. }
                | ConditionKind::AbortsUnvoted(_)
        )
    }
}
