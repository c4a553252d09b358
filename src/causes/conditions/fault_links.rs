//! Decides whether the sentence about a condition shows what a fault did.

use super::cluster_state::{Impairment, impairment_of};
use super::condition_kind::{Bottleneck, ConditionKind};
use super::condition_log::Fact;
use super::request_fates::Fate;
use crate::sim::{
    Address, CallFailure, DecisionKind, DropReason, FaultId, FaultPrimitive, InstanceEvent,
    NodeSelector, ProbeFailure, ProcessState, Setting,
};

/// Lists the nodes that the sentence about a fact presents as being in trouble, each with its
/// impairment if the sentence names one.
#[expect(clippy::too_many_lines, reason = "one row for each kind")]
pub(crate) fn troubled_nodes(fact: &Fact) -> Vec<(Option<Impairment>, Address)> {
    use {Bottleneck as B, ConditionKind as K, DecisionKind as D};
    let named = |all: &[(Impairment, Address)]| all.iter().map(|it| (Some(it.0), it.1)).collect();
    let own = |impairment| Vec::from_iter(fact.node.map(|it| (impairment, it)));
    let plain = |nodes: &mut dyn Iterator<Item = Address>| nodes.map(|it| (None, it)).collect();
    match &fact.kind {
        K::QuorumLost { unavailable, .. }
        | K::OverCapacity { bottleneck: B::Dependency | B::Consumers, unavailable } => {
            named(unavailable)
        }
        K::ImpairedQuorum { impaired, unavailable, .. } => {
            [named(impaired), named(unavailable)].concat()
        }
        K::WeakLink { to, unavailable, .. } => {
            [plain(&mut to.iter().copied()), named(unavailable)].concat()
        }
        K::OverCapacity { unavailable, .. } => {
            [own(Some(Impairment::Slow)), named(unavailable)].concat()
        }
        K::TooManyFaulty { faulty, .. } => plain(&mut faulty.iter().copied()),
        K::RoleImpaired { impairment, .. } | K::InRotation(impairment, _) => own(Some(*impairment)),
        K::Timeouts { impairment, .. } | K::SlowResponses { impairment, .. } => own(*impairment),
        K::Dropped(DropReason::Down) | K::RequestMessageLost { reason: DropReason::Down, .. } => {
            Vec::from_iter(fact.peer.map(|it| (Some(Impairment::Down), it)))
        }
        K::WorkersBlocked { .. }
        | K::PoolWait { .. }
        | K::StillWaiting { .. }
        | K::DependencySkipped { .. }
        | K::Elected { .. } => plain(&mut fact.peer.into_iter()),
        K::Decided { kind: D::TimesOut(_, peers), .. } => plain(&mut peers.named()),
        K::Decided { kind: D::Retreats { silent, opposed, .. }, .. } => {
            plain(&mut silent.named().chain(opposed.named()))
        }
        K::Decided {
            kind:
                D::StaysInDoubt(peer)
                | D::DecidesHeuristically(peer)
                | D::StartsTermination(peer)
                | D::PhiExceeded(peer)
                | D::SeesTwoOrders(peer)
                | D::SeesConflictingVote(peer)
                | D::AcceptsStalePrimary { old: peer, .. },
            ..
        } => vec![(None, *peer)],
        K::Attempts(fates) => {
            let traced = fates.iter().filter_map(|(fate, nodes)| match fate {
                Fate::TimedOut(Some(DropReason::Down)) | Fate::Failed(CallFailure::Refused) => {
                    Some((Some(Impairment::Down), nodes))
                }
                Fate::Failed(CallFailure::Error) => Some((Some(Impairment::Gray), nodes)),
                Fate::TimedOut(None) if nodes.len() == 1 => Some((None, nodes)),
                _ => None,
            });
            traced.flat_map(|(how, nodes)| nodes.iter().map(move |it| (how, *it))).collect()
        }
        K::InstanceChange(InstanceEvent::Restarted(ProbeFailure::Call(callee, _)))
        | K::OutOfRotation(ProbeFailure::Call(callee, _)) => vec![(None, *callee)],
        // These are what a node does when it has been cut off, or has missed something.
        K::Decided {
            kind: D::LeaseExpires | D::LosesQuorum | D::RecoversLog { .. } | D::SkipsCatchUp,
            ..
        } => own(None),
        K::QueueFull | K::Queueing | K::Reported("overloaded", _) => own(Some(Impairment::Slow)),
        K::Decided { .. }
        | K::LoadRise { .. }
        | K::WastedWork
        | K::ReportedInRotation
        | K::TransactionOutcome { .. }
        | K::BadRead { .. }
        | K::LeaseOverrun
        | K::UnfinishedWrite { .. }
        | K::Retries => Vec::new(),
        _ => own(None),
    }
}

fn can_cause(primitive: &FaultPrimitive, impairment: Impairment) -> bool {
    use {FaultPrimitive as P, Impairment as I};
    match impairment {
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

/// Returns whether the sentence about `fact` shows an effect of `primitive`, which `fault` applied.
pub(super) fn shows(fact: &Fact, fault: FaultId, primitive: &FaultPrimitive) -> bool {
    use {ConditionKind as K, DecisionKind as D, FaultPrimitive as P};
    let (one, other) = primitive.groups();
    let held = primitive.held().unwrap_or_default();
    // If the two ends of a link are the same size, neither is the target more than the other.
    let is_target = |node: Address| {
        let ends = other.into_iter().chain([one]).map(NodeSelector::members);
        ends.filter(|it| it.len() == held.len()).any(|it| it.contains(&node))
    };
    let is_at_target = fact.node.is_some_and(is_target);
    let dropped = Fate::TimedOut(Some(DropReason::Fault(fault)));
    match (&fact.kind, primitive) {
        _ if fact.fault == Some(fault) => true,
        (
            K::Dropped(DropReason::Fault(by))
            | K::RequestMessageLost { reason: DropReason::Fault(by), .. },
            _,
        ) => *by == fault,
        (K::Attempts(fates), _) if fates.iter().any(|it| it.0 == dropped) => true,
        (K::BadRead { value: Some(_), write: None, .. }, P::Corrupt { .. }) => is_at_target,
        // These faults stop no node, so only particular conditions show them.
        (kind, P::Surge { .. } | P::Burst { .. }) => {
            matches!(kind, K::LoadRise { .. } | K::OverCapacity { .. } | K::QueueFull | K::Queueing)
        }
        (kind, P::Clock { .. }) => match kind {
            K::TimestampsReversed { .. } => true,
            K::Decided { kind, .. } => {
                is_at_target
                    && matches!(
                        kind,
                        D::TimesOut(..)
                            | D::LeaseExpires
                            | D::PhiExceeded(_)
                            | D::ForgetsDelete { .. }
                    )
            }
            _ => false,
        },
        (
            kind,
            P::Disk { .. } | P::Early { .. } | P::Setting { setting: Setting::Flush { .. }, .. },
        ) => is_at_target && matches!(kind, K::DiskLoss | K::VoteAfterDiskLoss { .. }),
        (kind, P::Setting { setting: Setting::Timers { .. }, .. }) => {
            is_at_target && matches!(kind, K::Decided { kind: D::TimesOut(..), .. })
        }
        (kind, P::Turn { .. }) => is_at_target && matches!(kind, K::Decided { .. }),
        (kind, _) if is_network(primitive) && is_within_node(kind) => false,
        // A general's silence shows a fault in what it sends, but not in what it is sent.
        (K::Decided { kind: D::Retreats { .. }, .. }, P::Link { .. }) => {
            let is_own_link =
                other.zip(fact.node).is_some_and(|(to, node)| to.members().contains(&node));
            is_own_link && troubled_nodes(fact).iter().any(|it| one.members().contains(&it.1))
        }
        (K::QuorumLost { unavailable, .. }, P::Link { .. }) if unavailable.is_empty() => true,
        (K::Reported("false suspicion", _), P::Power { to: ProcessState::Down, .. }) => false,
        (K::Timeouts { is_cut: true, .. }, _) => {
            is_network(primitive) && (is_at_target || fact.peer.is_some_and(is_target))
        }
        // A partitioned node times out on any of the others.
        (K::Decided { kind: D::TimesOut(..) | D::PhiExceeded(_), .. }, _)
            if is_network(primitive) && is_at_target =>
        {
            true
        }
        _ => troubled_nodes(fact).into_iter().any(|(impairment, node)| {
            is_target(node) && impairment.is_none_or(|it| can_cause(primitive, it))
        }),
    }
}
