//! Puts the steps of an explanation in causal order. Each step is one sentence about an abnormal
//! condition, such as "the leader is paused" or "n2 times out".
//!
//! Readers take a list of steps for a chain. So a step has to follow its causes, and one that leads
//! nowhere is marked as an *aside*, which the short explanation leaves out. Which step leads to
//! which is decided by the tables in this file, from the kinds of condition and their nodes.
//!
//! A step is a cause of another if any of four tables says so:
//!
//! * `leads_to`: a usual consequence. A rise in load fills a queue.
//! * `is_premise`: needed to understand the effect. A new primary is elected, which makes a write
//!   of the old one late.
//! * `spreads_to`: from one service to another. A slow callee blocks its caller's workers.
//! * `provokes`: within a cluster. The leader is paused, so a follower times out.
//!
//! In these tables, a fact's `node` and `peer` are the two nodes that its `ConditionKind`
//! describes. For calls that are slow, fail or time out, the node is the callee and the peer is the
//! caller.

use std::collections::BTreeSet;

use super::ServiceOf;
use super::condition_kind::{Bottleneck, ConditionKind, ExplainedFailures};
use super::condition_log::Fact;
use super::fault_links::troubled_nodes;
use super::impairment::Impairment;
use super::step::{Share, Step};
use crate::sim::{Address, Awaited, CallFailure, DecisionKind};

/// Orders steps by time, except that a step follows those that lead to it. Times alone can mislead,
/// because rates are measured by the second and a state can recur.
pub(super) fn arrange(steps: &mut [Step<'_>], service_of: ServiceOf<'_>) {
    steps.sort_by_key(|step| (step.began(), step.first_record()));
    for placed in 0..steps.len() {
        // Move the earliest step that need not wait for another to the front of those that remain.
        // If they all wait for each other, leave the earliest in place.
        let remaining = &mut steps[placed..];
        let next = remaining.iter().position(|step| !follows_any(step, remaining, service_of));
        remaining[..=next.unwrap_or(0)].rotate_right(1);
    }
}

/// Returns whether `step` has to come after one of `others`.
fn follows_any(step: &Step<'_>, others: &[Step<'_>], service_of: ServiceOf<'_>) -> bool {
    others.iter().any(|other| causes(other, step, service_of) || tier(other) < tier(step))
}

/// Marks as asides the steps about a cluster that neither delayed the failed or slow requests, nor
/// lead to a step that did. `steps` are in causal order.
pub(super) fn mark_asides(
    steps: &mut [Step<'_>],
    class: ExplainedFailures,
    service_of: ServiceOf<'_>,
) {
    for index in (0..steps.len()).rev() {
        let later_steps = &steps[index + 1..];
        steps[index].is_aside = !is_in_chain(&steps[index], later_steps, class, service_of);
    }
}

/// Returns whether `step` belongs to the chain that leads to the failure. The asides among
/// `later_steps` must already be marked.
fn is_in_chain(
    step: &Step<'_>,
    later_steps: &[Step<'_>],
    class: ExplainedFailures,
    service_of: ServiceOf<'_>,
) -> bool {
    if step.is_essential || tier(step) > Tier::Cluster || is_about_service(step, service_of) {
        return true;
    }
    let mut rest_of_chain = later_steps.iter().filter(|later| !later.is_aside);
    match step.kind() {
        // No request waits on an election's result, but a violation may need its winner.
        ConditionKind::Elected { .. } if class == ExplainedFailures::Safety => true,
        // Slow responses are the harm itself. Leave them out if the chain goes on with a node's
        // decision, which they would seem to have caused.
        ConditionKind::SlowResponses { .. } => {
            !rest_of_chain.any(|later| later.is_decision() && tier(later) == Tier::Cluster)
        }
        // Keep a step that affected many of the requests, or that leads to a step which is kept.
        _ => {
            step.is_on_path
                || step.share == Share::Many
                || rest_of_chain.any(|later| causes(step, later, service_of))
        }
    }
}

/// The part of an explanation that a step belongs to, in order. What happens to clients follows
/// from the state of the cluster, even if a client notices first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    Cluster,
    Client,
    Outcome,
}

fn tier(step: &Step<'_>) -> Tier {
    match (step.kind(), step.fact().node) {
        (ConditionKind::Attempts(_) | ConditionKind::FailedWriteRead, _) => Tier::Outcome,
        (ConditionKind::Decided { .. }, Some(Address::Client(_))) => Tier::Client,
        _ => Tier::Cluster,
    }
}

/// Returns whether any of the four tables leads from `cause` to `effect`.
fn causes(cause: &Step<'_>, effect: &Step<'_>, service_of: ServiceOf<'_>) -> bool {
    leads_to(cause.fact(), effect.fact())
        || is_premise(cause.fact(), effect.fact())
        || spreads_to(cause, effect, service_of)
        || (!is_about_service(cause, service_of) && provokes(cause, effect))
}

/// Returns whether a step names an instance of a service, as opposed to a replica of a cluster.
fn is_about_service(step: &Step<'_>, service_of: ServiceOf<'_>) -> bool {
    step.nodes().into_iter().chain(step.peers()).any(|node| service_of(node).is_some())
}

/// Returns whether `effect` is a usual consequence of `cause`. For example, a rise in load leads to
/// a full queue.
fn leads_to(cause: &Fact, effect: &Fact) -> bool {
    use {ConditionKind as K, DecisionKind as D};
    // A cause without a node concerns the whole cluster.
    let is_same_place = cause.node.is_none() || cause.node == effect.node;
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

/// Returns whether a reader could not understand `effect` without `cause`.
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
            cause_node_service.is_some()
                && effect.faults.is_empty()
                && cause.began() <= effect.first_record().at
        }
        // A fault makes calls to a service fail, and the load on that same service rises.
        (K::CallsFail { .. } | K::Timeouts { .. }, K::LoadRise { .. }) => {
            !effect.is_on_path
                && !cause.faults.is_empty()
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
/// peer. The effect must not be over by the time that the problem begins.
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
