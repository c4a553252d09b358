//! The ID of each kind of abnormal condition, the failures that it can explain, and its importance.
//!
//! A row such as `("no quorum", liveness(Deciding))` says that the condition can explain a liveness
//! failure, and can be the step at which the system stopped tolerating the fault. A special case of
//! a kind comes directly before that kind's general row.
//!
//! The IDs appear in JSON output, so they cannot change, and some differ from the standard terms.

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, Awaited, CallFailure, DecisionKind, DropReason, InstanceEvent, ProbeFailure, Refusal,
};

use super::condition_kind::{
    Bottleneck, ConditionKind, IN_ROTATION, Importance, POOL_WAIT, Relevance, both, liveness,
    safety,
};
use super::impairment::Impairment;
use super::request_fates::AttemptOutcome;

impl ConditionKind {
    /// Returns the condition's ID in JSON output (which must stay stable), the failures that it can
    /// explain, and its importance.
    #[rustfmt::skip]
    #[expect(clippy::too_many_lines, reason = "one row for each kind")]
    const fn id_and_relevance(&self) -> (&'static str, Relevance) {
        use Importance::{Deciding, Key, Supporting};
        match self {
            Self::Decided { kind, .. } => classify_decision(*kind),
            Self::Reported(property, relevance) => (property, *relevance),
            // The protocol needs every node, as a commit protocol does.
            Self::QuorumLost { total, needed, .. } if *total == *needed =>
                ("missing node", liveness(Deciding)),
            Self::QuorumLost { .. } => ("no quorum", liveness(Deciding)),
            Self::ImpairedQuorum { impaired, .. }
                if matches!(impaired.as_slice(), [(Impairment::Byzantine, _), ..]) =>
                ("impaired quorum", liveness(Key)),
            Self::ImpairedQuorum { .. } | Self::WeakLink { .. } =>
                ("impaired quorum", liveness(Deciding)),
            Self::Minority { .. } => ("cut apart", both(Key)),
            Self::TooManyFaulty { .. } => ("too many faulty", both(Key)),
            Self::DisjointConfigurations { .. } => ("two lists of members", safety(Deciding)),
            Self::RemovedCandidate => ("old list of members", liveness(Deciding)),
            Self::RoleImpaired { .. } => ("impaired role", both(Key)),
            Self::HeartbeatsArrive { .. } => ("still heard", liveness(Deciding)),
            Self::UnreadMessage => ("unread message", both(Deciding)),
            Self::HeartbeatNotDue => ("late heartbeat", both(Deciding)),
            Self::AwaitingDetection { .. } => ("detection delay", liveness(Deciding)),
            Self::LateCrash => ("crash", both(Key)),
            Self::Elected { .. } => ("elected", both(Supporting)),
            Self::DeposedLeader { .. } => ("deposed leader", safety(Deciding)),
            Self::LateWrite { .. } => ("late write", safety(Key)),
            Self::Dropped(reason) => classify_drop(*reason),
            Self::Delayed { .. } => ("overdue message", both(Supporting)),
            Self::RequestMessageLost { .. } => ("missed write", both(Key)),
            Self::Falsified(_) => ("false word", both(Deciding)),
            Self::Equivocation { .. } => ("disagreement", both(Deciding)),
            Self::BitFlip(_) => ("bit flip", both(Deciding)),
            Self::Attempts(outcomes) => (attempts_id(outcomes.as_slice()), liveness(Key)),
            Self::FailedWriteRead => ("failed write is read", liveness(Key)),
            Self::OverCapacity { bottleneck: Bottleneck::Requests | Bottleneck::Consumers, .. } =>
                ("over capacity", liveness(Deciding)),
            Self::OverCapacity { .. } => ("over capacity", liveness(Key)),
            Self::QueueFull => ("overloaded", liveness(Key)),
            Self::Timeouts { impairment: None, is_partitioned: false, .. } => ("asked in vain", liveness(Supporting)),
            Self::Timeouts { .. } => ("asked in vain", liveness(Key)),
            Self::SlowResponses { impairment: None, .. } => ("slow answer", liveness(Supporting)),
            Self::SlowResponses { .. } => ("slow answer", liveness(Key)),
            Self::CallsFail { is_origin: false, .. } => ("error responses", liveness(Key)),
            Self::CallsFail { reason: CallFailure::PoolTimeout, .. } =>
                ("pool timeouts", liveness(Deciding)),
            Self::CallsFail { reason, .. } => (call_failure_id(*reason), liveness(Key)),
            Self::Queueing => ("queueing", liveness(Key)),
            Self::AttractsTraffic => ("traffic black hole", liveness(Deciding)),
            Self::DependencySkipped { .. } => ("missing dependency", liveness(Key)),
            Self::InstanceChange(event) => classify_instance(*event),
            Self::LoadRise { .. } => ("load rise", liveness(Key)),
            Self::Retries => ("retries", liveness(Deciding)),
            Self::StillWaiting { .. } => ("still waiting", liveness(Supporting)),
            Self::WastedWork => ("wasted work", liveness(Key)),
            Self::BreakerOpens => ("breaker open", liveness(Supporting)),
            Self::WorkersBlocked { .. } => ("workers wait", liveness(Deciding)),
            Self::PoolWait { .. } => (POOL_WAIT, liveness(Key)),
            Self::InRotation(..) => (IN_ROTATION, liveness(Deciding)),
            Self::ReportedInRotation => ("reported in rotation", liveness(Key)),
            Self::OutOfRotation(_) => ("out of rotation", liveness(Deciding)),
            Self::DiskFull => ("disk full", liveness(Deciding)),
            Self::DiskLoss => ("forgotten writes", both(Key)),
            Self::VoteAfterDiskLoss { .. } => ("vote after disk loss", safety(Deciding)),
            Self::ClockJump(_) | Self::ClockDrift(_) => ("wrong clock", both(Supporting)),
            Self::LeaseOverrun => ("wrong clock", safety(Deciding)),
            Self::BadRead { write: None, value: Some(_), .. } => ("false answer", safety(Key)),
            Self::BadRead { .. } => ("old copy", safety(Key)),
            Self::UnfinishedWrite { .. } => ("unfinished write", safety(Deciding)),
            Self::TimestampsReversed { .. } => ("reversed timestamps", safety(Deciding)),
            Self::AppliedTwice { .. } => ("applied twice", safety(Deciding)),
            Self::TransactionOutcome { .. } => ("transaction outcome", both(Key)),
            Self::AbortsUnvoted(_) => ("abort before voting", liveness(Deciding)),
            Self::OtherEvent(..) => ("protocol event", both(Supporting)),
        }
    }

    pub(crate) const fn id(&self) -> &'static str {
        let (id, _) = self.id_and_relevance();
        id
    }

    pub(crate) const fn relevance(&self) -> Relevance {
        let (_, relevance) = self.id_and_relevance();
        relevance
    }
}

const fn call_failure_id(reason: CallFailure) -> &'static str {
    match reason {
        CallFailure::BreakerOpen | CallFailure::NoInstance => "fails fast",
        CallFailure::Refused | CallFailure::ConnectionLimit => "refused connections",
        CallFailure::Deadline => "deadline exceeded",
        _ => "error responses",
    }
}

/// Returns the ID of an `Attempts` condition, which depends on its first (main) outcome.
const fn attempts_id(outcomes: &[(AttemptOutcome, BTreeSet<Address>)]) -> &'static str {
    match outcomes {
        [(AttemptOutcome::TimedOut(_), _), ..] => "asked in vain",
        [(AttemptOutcome::Unharmed, _)] => "slow answer",
        _ => "failed attempts",
    }
}

#[rustfmt::skip]
const fn classify_decision(kind: DecisionKind) -> (&'static str, Relevance) {
    use Importance::{Deciding, Key, Minor, Supporting};
    use {Awaited as A, DecisionKind as D};
    match kind {
        D::TimesOut(A::Leader, _) => ("leader timeout", liveness(Key)),
        D::TimesOut(A::Votes | A::PreVotes | A::Promises | A::Acceptances, _) =>
            ("election timeout", liveness(Supporting)),
        D::TimesOut(A::TransactionVotes, _) => ("missing vote", liveness(Deciding)),
        D::TimesOut(A::PreCommitAcks, _) => ("missing ack", both(Key)),
        D::TimesOut(A::Replies, _) => ("too few replies", liveness(Key)),
        D::TooFewReplies { .. } => ("too few replies", liveness(Supporting)),
        D::TimesOut(A::View, _) => ("view timeout", liveness(Deciding)),
        D::TimesOut(A::Execution | A::NewView, _) => ("view timeout", liveness(Key)),
        D::TimesOut(A::Proposal, _) => ("round timeout", liveness(Deciding)),
        D::TimesOut(A::Precommits, _) => ("round timeout", liveness(Key)),
        D::TimesOut(A::Ack, _) => ("probe timeout", both(Key)),
        D::TimesOut(A::Refutation | A::Heartbeat, _) | D::PhiExceeded(_) =>
            ("detector timeout", both(Deciding)),
        D::TimesOut(A::LeaseRenewal, _) => ("lease freed", both(Supporting)),
        D::LeaseExpires => ("lease expired", both(Key)),
        D::RefusesVote(_, Refusal::LogBehind) => ("vote refused", liveness(Supporting)),
        D::SplitsVote(_) => ("split vote", liveness(Deciding)),
        D::LosesQuorum | D::StepsDown(_) => ("gave up the lead", liveness(Key)),
        D::Preempted(_) => ("duel", liveness(Key)),
        D::Discards { was_committed: true, .. } => ("entries discarded", safety(Key)),
        D::Discards { .. } => ("entries discarded", both(Supporting)),
        D::Adopts { .. } => ("value adopted", both(Key)),
        D::ProposesOwn { .. } => ("value proposed", safety(Deciding)),
        D::RecoversLog { .. } | D::SkipsCatchUp => ("log recovered", safety(Key)),
        D::CountsOldEntry { commits: true } | D::LowBallot { accepts: true, .. } | D::FoundsCluster
        | D::LearnsWithoutQuorum(_) | D::AcceptsStalePrimary { .. } => ("rule off", safety(Deciding)),
        D::ReadsLocally { .. } => ("local read", safety(Deciding)),
        D::AcknowledgesEarly => ("early acknowledgement", safety(Deciding)),
        D::ReadsUnsettled => ("unsettled read", safety(Deciding)),
        D::SloppyAnswer { .. } => ("sloppy answer", both(Deciding)),
        D::KeyLocked(_) => ("votes no", liveness(Supporting)),
        D::ReadWaitsForLock(_) => ("read blocked", liveness(Supporting)),
        D::StaysInDoubt(_) => ("stays in doubt", liveness(Key)),
        D::DecidesHeuristically(_) | D::Terminates { commit: false } =>
            ("decided alone", safety(Deciding)),
        D::Terminates { .. } => ("committed alone", safety(Deciding)),
        D::PresumesAbort(_) => ("presumed abort", safety(Key)),
        D::StartsTermination(_) => ("termination", both(Supporting)),
        D::ForwardsRequest(_) => ("request forwarded", liveness(Deciding)),
        D::SeesConflictingVote(_) | D::KeepsLock(_) => ("conflicting vote", liveness(Supporting)),
        D::Retreats { .. } | D::SeesTwoOrders(_) => ("retreat", safety(Deciding)),
        D::DropsRumour(_) => ("rumour dropped", liveness(Deciding)),
        D::ForgetsDelete { .. } => ("forgotten delete", safety(Deciding)),
        D::CacheExpires => ("cache expired", liveness(Deciding)),
        _ => ("protocol decision", liveness(Minor)),
    }
}

const fn classify_drop(reason: DropReason) -> (&'static str, Relevance) {
    use Importance::{Minor, Supporting};
    match reason {
        DropReason::Down => ("away", both(Supporting)),
        DropReason::Network => ("background loss", both(Minor)),
        DropReason::Fault(_) => ("dropped messages", both(Supporting)),
        _ => ("discarded messages", both(Supporting)),
    }
}

const fn classify_instance(event: InstanceEvent) -> (&'static str, Relevance) {
    use Importance::{Deciding, Key, Supporting};
    match event {
        InstanceEvent::Restarted(ProbeFailure::Starting) => ("crash loop", liveness(Deciding)),
        InstanceEvent::Restarted(_) => ("liveness restart", liveness(Deciding)),
        InstanceEvent::Starting => ("start-up", liveness(Supporting)),
        InstanceEvent::Standby => ("scale-down", liveness(Key)),
        _ => ("autoscaling", liveness(Key)),
    }
}
