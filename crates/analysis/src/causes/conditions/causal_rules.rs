//! Decides whether one step of an explanation leads to another. A *step* is one sentence about an
//! abnormal condition, such as "the leader is paused" or "n2 times out".
//!
//! Each of the four rules in `causes` is a table of pairs of conditions. The tables compare the
//! `node` and `peer` of the two facts, whose meaning depends on the `ConditionKind`. For calls that
//! are slow, fail or time out, the node is the callee and the peer is the caller.

use std::collections::BTreeSet;

use faultlab_sim::{Address, Awaited, CallFailure, DecisionKind};

use super::ServiceOf;
use super::condition_kind::{Bottleneck, ConditionKind, ExplainedFailures};
use super::condition_log::Fact;
use super::fault_links::troubled_nodes;
use super::impairment::Impairment;
use super::step::Step;

/// Returns whether any of the four tables leads from `cause` to `effect`.
pub(super) fn causes(cause: &Step<'_>, effect: &Step<'_>, service_of: ServiceOf<'_>) -> bool {
    leads_to(cause.fact(), effect.fact())
        || is_premise(cause.fact(), effect.fact())
        || spreads_to(cause, effect, service_of)
        || (!is_about_service(cause, service_of) && provokes(cause, effect))
}

/// Returns whether a step names an instance of a service, as opposed to a replica of a cluster.
pub(super) fn is_about_service(step: &Step<'_>, service_of: ServiceOf<'_>) -> bool {
    step.nodes().into_iter().chain(step.peers()).any(|node| service_of(node).is_some())
}

/// Returns whether `effect` is a usual consequence of `cause`. For example, a rise in load leads to
/// a full queue.
fn leads_to(cause: &Fact, effect: &Fact) -> bool {
    use {ConditionKind as K, DecisionKind as D};
    let is_cluster_wide = cause.node.is_none();
    let is_same_place = is_cluster_wide || cause.node == effect.node;
    match (&cause.kind, &effect.kind) {
        // The node that crashed is one of those that the quorum lacks.
        (K::LateCrash, K::QuorumLost { unavailable, .. }) => {
            unavailable.iter().any(|(_, node)| cause.node == Some(*node))
        }
        (K::LateCrash | K::DiskFull, K::RoleImpaired { impairment: Impairment::Down, .. })
        | (K::UnreadMessage, K::Decided { .. }) => cause.node == effect.node,
        (K::InRotation(..), K::ReportedInRotation) => is_same_place,
        // The decision is about the node whose heartbeat is overdue.
        (K::HeartbeatNotDue, K::Decided { .. }) => cause.node == effect.peer,
        // The stages of an overload: more load or fewer workers, then a queue, then rejections.
        (K::LoadRise { .. } | K::WorkersBlocked { .. }, K::OverCapacity { .. } | K::QueueFull)
        | (K::OverCapacity { .. }, K::QueueFull | K::Queueing | K::WastedWork)
        | (
            K::OverCapacity { .. } | K::QueueFull,
            K::CallsFail { reason: CallFailure::Overloaded, .. },
        ) => is_same_place,
        // The ways to be left without a leader, and the reasons to skip a dependency.
        (
            K::QuorumLost { .. }
            | K::Minority { .. }
            | K::Decided { kind: D::StepsDown(_) | D::LosesQuorum | D::LeaseExpires, .. },
            K::Reported("no leader", _),
        )
        | (
            K::OverCapacity { .. } | K::QueueFull | K::InRotation(..) | K::Timeouts { .. },
            K::DependencySkipped { has_fallback: false },
        ) => true,
        // In the Byzantine generals protocol, a lieutenant's retreat leads to the safety errors
        // that oracles report.
        (K::Decided { kind: D::Retreats { .. }, .. }, K::Reported(_, relevance)) => {
            relevance.explains == ExplainedFailures::Safety
        }
        _ => false,
    }
}

/// Returns whether `effect` makes sense only once `cause` is known. For example, a write of the old
/// primary is late only because a new one has been elected.
pub(super) fn is_premise(cause: &Fact, effect: &Fact) -> bool {
    use {ConditionKind as K, DecisionKind as D};
    match (&cause.kind, &effect.kind) {
        // A leader steps down because its peer timed out and began an election. A replica accepts a
        // stale primary's data because that primary wrote late.
        (
            K::Decided { kind: D::TimesOut(Awaited::Leader | Awaited::Votes, _), .. },
            K::Decided { kind: D::StepsDown(_), .. },
        )
        | (K::LateWrite { .. }, K::Decided { kind: D::AcceptsStalePrimary { .. }, .. }) => {
            cause.node == effect.peer
        }
        // A write is late only because a primary of a newer epoch has been elected.
        (K::Elected { epoch: new, .. }, K::LateWrite { epoch: old, .. }) => new > old,
        (K::WorkersBlocked { .. }, K::OverCapacity { bottleneck: Bottleneck::Consumers, .. }) => {
            true
        }
        _ => false,
    }
}

/// Returns whether `cause` is a problem of one service, which has spread to another as `effect`.
/// For example, a slow callee blocks the workers of its caller.
pub(super) fn spreads_to(cause: &Step<'_>, effect: &Step<'_>, service_of: ServiceOf<'_>) -> bool {
    use ConditionKind as K;
    let cause_node_service = cause.fact().node.and_then(service_of);
    let cause_peer_service = cause.fact().peer.and_then(service_of);
    let effect_node_service = effect.fact().node.and_then(service_of);
    let effect_peer_service = effect.fact().peer.and_then(service_of);
    match (cause.kind(), effect.kind()) {
        // A fallback moves load from the skipped service to another. Compare with the effect's
        // first record, because a rate is dated from the start of its second but known only at the
        // end.
        (
            K::DependencySkipped { has_fallback: true },
            K::LoadRise { .. } | K::OverCapacity { .. },
        ) => {
            cause.began() <= effect.first_record().at
                && !is_same_service(cause_peer_service, effect_node_service)
        }
        // Calls to a stopped instance time out, and then load rises without a fault of its own.
        (K::Timeouts { impairment: Some(impairment), .. }, K::LoadRise { .. })
            if impairment.is_stopped() =>
        {
            let is_call_to_service = cause_node_service.is_some();
            let rise_has_own_fault = !effect.faults.is_empty();
            is_call_to_service && !rise_has_own_fault && cause.began() <= effect.first_record().at
        }
        // A fault makes calls to a service fail, and the load on that same service rises.
        (K::CallsFail { .. } | K::Timeouts { .. }, K::LoadRise { .. }) => {
            let is_due_to_fault = !cause.faults.is_empty();
            is_due_to_fault
                && !effect.is_on_path
                && is_same_service(cause_node_service, effect_node_service)
        }
        // A slow call is dated from its start, so an outer call seems to precede the faulty one
        // within it. Compare their ends instead.
        (
            K::SlowResponses { impairment: Some(_), .. },
            K::WorkersBlocked { .. } | K::SlowResponses { impairment: None, .. },
        ) => cause.first_record() <= effect.first_record(),
        // The service that is in trouble is the one that a caller skips or waits for.
        (K::CallsFail { .. } | K::Timeouts { .. }, K::DependencySkipped { .. })
        | (K::SlowResponses { .. }, K::WorkersBlocked { .. }) => {
            is_same_service(cause_node_service, effect_peer_service)
        }
        // Calls wait for connections to the service that is in trouble, unless the two services are
        // waiting for each other.
        (K::SlowResponses { .. } | K::PoolWait { .. }, K::PoolWait { .. }) => {
            is_same_service(cause_node_service, effect_peer_service)
                && !is_same_service(cause_peer_service, effect_node_service)
        }
        // The responses of a service are slow because it waits for another.
        (K::SlowResponses { .. }, K::SlowResponses { impairment: None, .. }) => {
            is_same_service(cause_peer_service, effect_node_service)
                && !is_same_service(cause_node_service, effect_node_service)
        }
        // Slow calls anywhere can hold up the consumers of a queue.
        (
            K::SlowResponses { .. } | K::Timeouts { .. },
            K::OverCapacity { bottleneck: Bottleneck::Consumers, .. },
        ) => true,
        _ => false,
    }
}

fn is_same_service(one: Option<usize>, other: Option<usize>) -> bool {
    one.is_some() && one == other
}

/// Returns whether `cause` is a problem of a node, and `effect` is its result at that node or at a
/// peer. For example, the leader is paused, so a follower times out. The effect must not be over by
/// the time that the problem begins.
fn provokes(cause: &Step<'_>, effect: &Step<'_>) -> bool {
    can_provoke(cause.kind(), effect.kind())
        && !involved_nodes(cause).is_disjoint(&involved_nodes(effect))
        && effect.lasts_past(cause.began())
}

/// Like `provokes`, but looks only at the kinds of condition, and not at nodes or times.
fn can_provoke(cause: &ConditionKind, effect: &ConditionKind) -> bool {
    use ConditionKind as K;
    let is_reaction = matches!(effect, K::Decided { .. } | K::AwaitingDetection { .. });
    let is_timeout = matches!(
        effect,
        K::Decided { kind: DecisionKind::TimesOut(..), .. } | K::AwaitingDetection { .. }
    );
    match cause {
        K::RoleImpaired { .. } | K::TooManyFaulty { .. } | K::Minority { .. } => {
            is_reaction || is_about_messages(effect)
        }
        K::ImpairedQuorum { .. }
        | K::QuorumLost { .. }
        | K::HeartbeatsArrive { is_temporary: true } => is_reaction,
        K::LateCrash => is_timeout,
        K::DiskFull => is_timeout || matches!(effect, K::QuorumLost { .. }),
        K::HeartbeatsArrive { is_temporary: false } => false,
        _ => is_about_messages(cause) && is_reaction,
    }
}

const fn is_about_messages(kind: &ConditionKind) -> bool {
    use ConditionKind as K;
    matches!(
        kind,
        K::Dropped(_)
            | K::Delayed { .. }
            | K::RequestMessageLost { .. }
            | K::Falsified(_)
            | K::Equivocation { .. }
            | K::HeartbeatsArrive { .. }
            | K::OverCapacity { bottleneck: Bottleneck::Messages, .. }
    )
}

fn involved_nodes(step: &Step<'_>) -> BTreeSet<Address> {
    let mut nodes = step.nodes();
    nodes.extend(step.peers());
    nodes.extend(troubled_nodes(step.fact()).into_iter().map(|(_, node)| node));
    nodes
}
