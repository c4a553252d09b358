//! Decides whether an abnormal condition shows what a fault did, so that an explanation can include
//! a sentence for each fault that it blames.
//!
//! A fault acts through *primitives*, such as "drop the messages on this link". Some conditions
//! name their fault. Most others show a primitive if their sentence presents one of its targets as
//! being in trouble: "the quorum is lost because n2 is down" shows the crash of n2.

use std::collections::BTreeSet;

use faultlab_sim::{
    Address, CallFailure, DecisionKind, DropReason, FaultId, FaultPrimitive, InstanceEvent,
    ProbeFailure, ProcessState, Setting,
};

use super::condition_kind::{Bottleneck, ConditionKind};
use super::condition_log::Fact;
use super::impairment::{Impairment, impairment_of, targets_of};
use super::request_fates::AttemptOutcome;

/// A node that is in trouble, with its impairment if the sentence names one.
type Troubled = (Option<Impairment>, Address);

/// Returns whether the sentence about `fact` shows an effect of `primitive`, which `fault` applied.
pub(super) fn shows(fact: &Fact, fault: FaultId, primitive: &FaultPrimitive) -> bool {
    use ConditionKind as K;
    if fact.fault == Some(fault) {
        return true;
    }
    match &fact.kind {
        K::Dropped(DropReason::Fault(cause))
        | K::RequestMessageLost { reason: DropReason::Fault(cause), .. } => *cause == fault,
        K::Attempts(outcomes) => {
            let dropped_by_fault = AttemptOutcome::TimedOut(Some(DropReason::Fault(fault)));
            let names_fault = outcomes.iter().any(|(outcome, _)| *outcome == dropped_by_fault);
            names_fault || shows_primitive(fact, primitive)
        }
        _ => shows_primitive(fact, primitive),
    }
}

/// Like `shows`, for a fact that does not name the fault.
fn shows_primitive(fact: &Fact, primitive: &FaultPrimitive) -> bool {
    use {ConditionKind as K, DecisionKind as D, FaultPrimitive as P};
    let kind = &fact.kind;
    let is_at_target = fact.node.is_some_and(|node| is_target(primitive, node));
    match primitive {
        // `Surge` and `Burst` add client requests.
        P::Surge { .. } | P::Burst { .. } => {
            matches!(kind, K::LoadRise { .. } | K::OverCapacity { .. } | K::QueueFull | K::Queueing)
        }
        P::Clock { .. } => match kind {
            K::TimestampsReversed { .. } => true,
            K::Decided { kind: decision, .. } => is_at_target && depends_on_clock(*decision),
            _ => false,
        },
        // Each of these can make a crash lose writes. `ReplyBeforeFsync` replies before the fsync.
        P::Disk { .. }
        | P::ReplyBeforeFsync { .. }
        | P::Setting { setting: Setting::Flush { .. }, .. } => {
            is_at_target && matches!(kind, K::DiskLoss | K::VoteAfterDiskLoss { .. })
        }
        P::Setting { setting: Setting::Timers { .. }, .. } => {
            is_at_target && matches!(kind, K::Decided { kind: D::TimesOut(..), .. })
        }
        // `OverrideSwitch` overrides a protocol setting at its targets, which shows in their
        // decisions.
        P::OverrideSwitch { .. } => is_at_target && matches!(kind, K::Decided { .. }),
        P::Link { .. } | P::Omit { .. } => shows_network_fault(fact, primitive),
        _ => shows_node_fault(fact, primitive),
    }
}

/// Like `shows_primitive`, for a primitive that stops or impairs its targets, such as a crash.
fn shows_node_fault(fact: &Fact, primitive: &FaultPrimitive) -> bool {
    use {ConditionKind as K, FaultPrimitive as P};
    match (&fact.kind, primitive) {
        // A read of a value that no client wrote shows corruption at the node that served it.
        (kind, P::Corrupt { .. }) if kind.is_invented_read() => {
            fact.node.is_some_and(|node| is_target(primitive, node))
        }
        // A falsely suspected node is running, so the suspicion does not show its crash. And a
        // timeout across a partition shows only a network fault.
        (K::Reported("false suspicion", _), P::Power { to: ProcessState::Down, .. })
        | (K::Timeouts { is_partitioned: true, .. }, _) => false,
        _ => names_target(fact, primitive),
    }
}

/// Like `shows_primitive`, for a primitive that drops or delays messages.
fn shows_network_fault(fact: &Fact, primitive: &FaultPrimitive) -> bool {
    use {ConditionKind as K, DecisionKind as D, FaultPrimitive as P};
    if is_within_node(&fact.kind) {
        return false;
    }
    let is_at_target = fact.node.is_some_and(|node| is_target(primitive, node));
    match (&fact.kind, primitive) {
        // In the Byzantine generals protocol, a general's silence shows a fault in what it sends,
        // but not in what it is sent.
        (K::Decided { kind: D::Retreats { .. }, .. }, P::Link { from, to, .. }) => {
            fact.node.is_some_and(|node| to.members().contains(&node))
                && troubled_nodes(fact).iter().any(|(_, node)| from.members().contains(node))
        }
        // A quorum that is lost without any node to blame was split by a partition.
        (K::QuorumLost { unavailable, .. }, P::Link { .. }) if unavailable.is_empty() => true,
        (K::Timeouts { is_partitioned: true, .. }, _) => {
            is_at_target || fact.peer.is_some_and(|peer| is_target(primitive, peer))
        }
        // A partitioned node times out on any of the others.
        (K::Decided { kind: D::TimesOut(..) | D::PhiExceeded(_), .. }, _) => {
            is_at_target || names_target(fact, primitive)
        }
        _ => names_target(fact, primitive),
    }
}

/// Returns whether the sentence about `fact` names a target of `primitive`, with trouble that the
/// primitive can cause.
fn names_target(fact: &Fact, primitive: &FaultPrimitive) -> bool {
    troubled_nodes(fact).into_iter().any(|(impairment, node)| {
        is_target(primitive, node)
            && impairment.is_none_or(|impairment| can_cause(primitive, impairment))
    })
}

/// Returns whether `primitive` targets `node`. A link fault targets its smaller end, or both ends
/// if they are the same size.
fn is_target(primitive: &FaultPrimitive, node: Address) -> bool {
    // A primitive has one group of nodes, or two if it is a link. `targets_of` returns the smaller,
    // so every group of that size is a target.
    let target_count = targets_of(primitive).len();
    let (first_group, second_group) = primitive.groups();
    [Some(first_group), second_group]
        .iter()
        .flatten()
        .any(|group| group.members().len() == target_count && group.members().contains(&node))
}

const fn depends_on_clock(decision: DecisionKind) -> bool {
    use DecisionKind as D;
    matches!(
        decision,
        D::TimesOut(..) | D::LeaseExpires | D::PhiExceeded(_) | D::ForgetsDelete { .. }
    )
}

/// Returns whether `primitive` can give a node this impairment.
fn can_cause(primitive: &FaultPrimitive, impairment: Impairment) -> bool {
    use {FaultPrimitive as P, Impairment as I};
    match impairment {
        // `impairment_of` is `None` for crashes and pauses. It is `None` for partitions too, so
        // exclude network faults.
        I::Down | I::Paused => impairment_of(primitive).is_none() && !is_network(primitive),
        I::Partitioned | I::CannotSend | I::Withholds | I::CannotReceive => {
            is_network(primitive) || matches!(primitive, P::Lie { .. })
        }
        _ => impairment_of(primitive) == Some(impairment),
    }
}

const fn is_network(primitive: &FaultPrimitive) -> bool {
    matches!(primitive, FaultPrimitive::Link { .. } | FaultPrimitive::Omit { .. })
}

/// Returns whether a condition is about a disk, a clock or content, which no network fault changes.
const fn is_within_node(kind: &ConditionKind) -> bool {
    use ConditionKind as K;
    matches!(
        kind,
        K::DiskLoss
            | K::DiskFull
            | K::VoteAfterDiskLoss { .. }
            | K::LateCrash
            | K::ClockJump(_)
            | K::ClockDrift(_)
            | K::HeartbeatNotDue
            | K::Falsified(_)
            | K::Equivocation { .. }
            | K::BitFlip(_)
    )
}

/// Lists the nodes that the sentence about a fact presents as being in trouble.
///
/// For example, "the quorum is lost because n2 is down" gives `[(Some(Down), n2)]`.
pub(crate) fn troubled_nodes(fact: &Fact) -> Vec<Troubled> {
    use {Bottleneck as B, ConditionKind as K};
    match &fact.kind {
        K::QuorumLost { unavailable, .. }
        | K::OverCapacity { bottleneck: B::Dependency | B::Consumers, unavailable } => {
            with_impairments(unavailable)
        }
        K::ImpairedQuorum { impaired, unavailable, .. } => {
            [with_impairments(impaired), with_impairments(unavailable)].concat()
        }
        K::WeakLink { to, unavailable, .. } => {
            [without_impairments(to), with_impairments(unavailable)].concat()
        }
        K::OverCapacity { unavailable, .. } => {
            [single(fact.node, Some(Impairment::Slow)), with_impairments(unavailable)].concat()
        }
        K::TooManyFaulty { faulty, .. } => without_impairments(faulty),
        K::RoleImpaired { impairment, .. } | K::InRotation(impairment, _) => {
            single(fact.node, Some(*impairment))
        }
        K::Timeouts { impairment, .. } | K::SlowResponses { impairment, .. } => {
            single(fact.node, *impairment)
        }
        K::Dropped(DropReason::Down) | K::RequestMessageLost { reason: DropReason::Down, .. } => {
            single(fact.peer, Some(Impairment::Down))
        }
        // The trouble is at the peer: the dependency, or the leader that was replaced.
        K::WorkersBlocked { .. }
        | K::PoolWait { .. }
        | K::StillWaiting { .. }
        | K::DependencySkipped { .. }
        | K::Elected { .. } => single(fact.peer, None),
        K::Decided { kind: decision, .. } => troubled_by_decision(*decision, fact.node),
        K::Attempts(outcomes) => troubled_by_attempts(outcomes),
        K::InstanceChange(InstanceEvent::Restarted(ProbeFailure::Call(callee, _)))
        | K::OutOfRotation(ProbeFailure::Call(callee, _)) => vec![(None, *callee)],
        K::QueueFull | K::Queueing | K::Reported("overloaded", _) => {
            single(fact.node, Some(Impairment::Slow))
        }
        K::LoadRise { .. }
        | K::WastedWork
        | K::ReportedInRotation
        | K::TransactionOutcome { .. }
        | K::BadRead { .. }
        | K::LeaseOverrun
        | K::UnfinishedWrite { .. }
        | K::Retries => Vec::new(),
        _ => single(fact.node, None),
    }
}

fn troubled_by_decision(decision: DecisionKind, decider: Option<Address>) -> Vec<Troubled> {
    use DecisionKind as D;
    match decision {
        D::TimesOut(_, peers) => peers.named().map(|peer| (None, peer)).collect(),
        D::Retreats { silent, opposed, .. } => {
            silent.named().chain(opposed.named()).map(|peer| (None, peer)).collect()
        }
        D::StaysInDoubt(peer)
        | D::DecidesHeuristically(peer)
        | D::StartsTermination(peer)
        | D::PhiExceeded(peer)
        | D::SeesTwoOrders(peer)
        | D::SeesConflictingVote(peer)
        | D::AcceptsStalePrimary { primary: peer, .. } => vec![(None, peer)],
        // A node makes these decisions when it has been partitioned, or has missed messages.
        D::LeaseExpires | D::LosesQuorum | D::RecoversLog { .. } | D::SkipsCatchUp => {
            single(decider, None)
        }
        _ => Vec::new(),
    }
}

/// Lists the nodes that failed attempts went to, if the outcome points at those nodes.
fn troubled_by_attempts(outcomes: &[(AttemptOutcome, BTreeSet<Address>)]) -> Vec<Troubled> {
    let mut troubled = Vec::new();
    for (outcome, nodes) in outcomes {
        let impairment = match outcome {
            AttemptOutcome::TimedOut(Some(DropReason::Down))
            | AttemptOutcome::Failed(CallFailure::Refused) => Some(Impairment::Down),
            AttemptOutcome::Failed(CallFailure::Error) => Some(Impairment::Gray),
            // A timeout without a known reason points at a node only if all such attempts went to
            // it.
            AttemptOutcome::TimedOut(None) if nodes.len() == 1 => None,
            _ => continue,
        };
        troubled.extend(nodes.iter().map(|node| (impairment, *node)));
    }
    troubled
}

fn single(node: Option<Address>, impairment: Option<Impairment>) -> Vec<Troubled> {
    node.map_or_default(|node| vec![(impairment, node)])
}

fn with_impairments(nodes: &[(Impairment, Address)]) -> Vec<Troubled> {
    nodes.iter().map(|&(impairment, node)| (Some(impairment), node)).collect()
}

fn without_impairments(nodes: &[Address]) -> Vec<Troubled> {
    nodes.iter().map(|node| (None, *node)).collect()
}
