//! Which step of an explanation leads to which. A reader takes a list for a chain, so a step has to
//! follow its causes, and one that leads nowhere has to be left out.

use std::collections::BTreeSet;

use super::cluster_state::Impairment;
use super::condition_kind::{Bottleneck, ConditionKind, ExplainedFailures};
use super::condition_log::Fact;
use super::fault_links::troubled_nodes;
use super::step::{Share, Step};
use crate::sim::collections::Sort;
use crate::sim::{Address, Awaited, CallFailure, DecisionKind};

/// Maps a node to its service, if any.
pub(super) type Group<'a> = &'a dyn Fn(Address) -> Option<usize>;

/// Orders steps by time, except that a step follows those that lead to it. Times alone can mislead,
/// because rates are measured by the second and a state can recur.
pub(super) fn arrange(steps: &mut [Step<'_>], group: Group<'_>) {
    steps.order_by_key(|step| (step.first().began(), step.first().first()));
    for place in 0..steps.len() {
        let is_ready = |step: &Step<'_>| {
            let is_due = |other: &Step<'_>| causes(other, step, group) || tier(other) < tier(step);
            !steps[place..].iter().any(is_due)
        };
        let next = steps[place..].iter().position(is_ready).unwrap_or(0);
        steps[place..=place + next].rotate_right(1);
    }
}

/// Marks the steps of a cluster that neither held up the harmed requests, nor lead to a step that
/// did. `steps` are in causal order.
pub(super) fn mark_asides(steps: &mut [Step<'_>], class: ExplainedFailures, group: Group<'_>) {
    for place in (0..steps.len()).rev() {
        let step = &steps[place];
        let mut later = steps[place + 1..].iter().filter(|later| !later.is_aside);
        let is_linked = match step.main().fact.kind {
            _ if step.is_essential || tier(step) > Tier::Cluster || is_in_graph(step, group) => {
                true
            }
            // No request waits on an election's result, but a violation may need its winner.
            ConditionKind::Elected { .. } if class == ExplainedFailures::Safety => true,
            // This is the harm itself, so it would break a chain that goes on with a node's decision.
            ConditionKind::SlowResponses { .. } => !later.any(|later| {
                let is_decision = matches!(later.main().fact.kind, ConditionKind::Decided { .. });
                is_decision && tier(later) == Tier::Cluster
            }),
            _ => {
                step.is_on_path
                    || step.share == Share::Many
                    || later.any(|later| causes(step, later, group))
            }
        };
        steps[place].is_aside = !is_linked;
    }
}

/// What clients go through follows from the state of the cluster, even if a client notices first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Tier {
    Cluster,
    Client,
    Outcome,
}

fn tier(step: &Step<'_>) -> Tier {
    let fact = &step.main().fact;
    match (&fact.kind, fact.node) {
        (ConditionKind::Attempts(_) | ConditionKind::FailedWriteRead, _) => Tier::Outcome,
        (ConditionKind::Decided { .. }, Some(Address::Client(_))) => Tier::Client,
        _ => Tier::Cluster,
    }
}

fn causes(cause: &Step<'_>, effect: &Step<'_>, group: Group<'_>) -> bool {
    let (one, other) = (&cause.main().fact, &effect.main().fact);
    leads_to(one, other)
        || is_premise(one, other)
        || spreads_to(cause, effect, group)
        || !is_in_graph(cause, group) && underlies(cause, effect)
}

fn is_in_graph(step: &Step<'_>, group: Group<'_>) -> bool {
    step.nodes().into_iter().chain(step.peers()).any(|node| group(node).is_some())
}

/// Returns whether `cause` is the trouble of a node, and `effect` is its result at that node or
/// at a peer. The effect must not be over by the time that the trouble begins.
fn underlies(cause: &Step<'_>, effect: &Step<'_>) -> bool {
    use ConditionKind as K;
    let (one, other) = (&cause.main().fact, &effect.main().fact);
    let is_reaction = matches!(other.kind, K::Decided { .. } | K::AwaitingDetection { .. });
    let is_timeout = matches!(
        other.kind,
        K::Decided { kind: DecisionKind::TimesOut(..), .. } | K::AwaitingDetection { .. }
    );
    let fits = match one.kind {
        K::RoleImpaired { .. } | K::TooManyFaulty { .. } | K::Minority { .. } => {
            is_reaction || is_symptom(other)
        }
        K::ImpairedQuorum { .. }
        | K::QuorumLost { .. }
        | K::HeartbeatsArrive { is_temporary: true } => is_reaction,
        K::LateCrash => is_timeout,
        K::DiskFull => is_timeout || matches!(other.kind, K::QuorumLost { .. }),
        K::HeartbeatsArrive { .. } => false,
        _ => is_symptom(one) && is_reaction,
    };
    fits && !involved(cause).is_disjoint(&involved(effect))
        && effect.lasts_past(cause.first().began())
}

/// Returns whether a fact is about what happens to messages.
const fn is_symptom(fact: &Fact) -> bool {
    use ConditionKind as K;
    matches!(
        fact.kind,
        K::Dropped(_)
            | K::Delayed { .. }
            | K::RequestMessageLost { .. }
            | K::Falsified(_)
            | K::Equivocation { .. }
            | K::HeartbeatsArrive { .. }
            | K::OverCapacity { bottleneck: Bottleneck::Messages, .. }
    )
}

fn involved(step: &Step<'_>) -> BTreeSet<Address> {
    let mut nodes = step.nodes();
    nodes.extend(step.peers());
    nodes.extend(troubled_nodes(&step.main().fact).into_iter().map(|(_, node)| node));
    nodes
}

/// Returns whether `effect` would come out of nowhere without `cause`.
pub(super) fn is_premise(cause: &Fact, effect: &Fact) -> bool {
    use {ConditionKind as K, DecisionKind as D};
    match (&cause.kind, &effect.kind) {
        (
            K::Decided { kind: D::TimesOut(Awaited::Leader | Awaited::Votes, _), .. },
            K::Decided { kind: D::StepsDown(_), .. },
        )
        | (K::LateWrite { .. }, K::Decided { kind: D::AcceptsStalePrimary { .. }, .. }) => {
            cause.node == effect.peer
        }
        (K::Elected { epoch: new, .. }, K::LateWrite { epoch: old, .. }) => new > old,
        (K::WorkersBlocked { .. }, K::OverCapacity { bottleneck: Bottleneck::Consumers, .. }) => {
            true
        }
        _ => false,
    }
}

/// Returns whether the trouble of one service is that of another in turn.
pub(super) fn spreads_to(cause: &Step<'_>, effect: &Step<'_>, group: Group<'_>) -> bool {
    use ConditionKind as K;
    let (one, other) = (&cause.main().fact, &effect.main().fact);
    let is_same = |a: Option<Address>, b: Option<Address>| {
        a.and_then(group).is_some_and(|it| Some(it) == b.and_then(group))
    };
    match (&one.kind, &other.kind) {
        // A rate is dated from the start of its second, but known only at the end.
        (
            K::DependencySkipped { has_fallback: true },
            K::LoadRise { .. } | K::OverCapacity { .. },
        ) => cause.first().began() <= effect.first().first().at && !is_same(one.peer, other.node),
        (K::Timeouts { impairment: Some(how), .. }, K::LoadRise { .. }) if how.is_stopped() => {
            one.node.and_then(group).is_some()
                && effect.faults.is_empty()
                && cause.first().began() <= effect.first().first().at
        }
        (K::CallsFail { .. } | K::Timeouts { .. }, K::LoadRise { .. }) => {
            !effect.is_on_path && !cause.faults.is_empty() && is_same(one.node, other.node)
        }
        // A slow call is dated from its start, so an outer one seems to precede the faulty one within it.
        (
            K::SlowResponses { impairment: Some(_), .. },
            K::WorkersBlocked { .. } | K::SlowResponses { impairment: None, .. },
        ) => cause.first().first() <= effect.first().first(),
        (K::CallsFail { .. } | K::Timeouts { .. }, K::DependencySkipped { .. })
        | (K::SlowResponses { .. }, K::WorkersBlocked { .. }) => is_same(one.node, other.peer),
        (K::SlowResponses { .. } | K::PoolWait { .. }, K::PoolWait { .. }) => {
            is_same(one.node, other.peer) && !is_same(one.peer, other.node)
        }
        // The responses of a service are slow because it waits for another.
        (K::SlowResponses { .. }, K::SlowResponses { impairment: None, .. }) => {
            is_same(one.peer, other.node) && !is_same(one.node, other.node)
        }
        (
            K::SlowResponses { .. } | K::Timeouts { .. },
            K::OverCapacity { bottleneck: Bottleneck::Consumers, .. },
        ) => true,
        _ => false,
    }
}

fn leads_to(cause: &Fact, effect: &Fact) -> bool {
    use {ConditionKind as K, DecisionKind as D};
    let is_same_place = cause.node.is_none() || cause.node == effect.node;
    match (&cause.kind, &effect.kind) {
        (K::LateCrash, K::QuorumLost { unavailable, .. }) => {
            unavailable.iter().any(|(_, node)| cause.node == Some(*node))
        }
        (K::LateCrash | K::DiskFull, K::RoleImpaired { impairment: Impairment::Down, .. })
        | (K::UnreadMessage, K::Decided { .. }) => cause.node == effect.node,
        (K::InRotation(..), K::ReportedInRotation) => is_same_place,
        (K::HeartbeatNotDue, K::Decided { .. }) => cause.node == effect.peer,
        (K::LoadRise { .. } | K::WorkersBlocked { .. }, K::OverCapacity { .. } | K::QueueFull)
        | (K::OverCapacity { .. }, K::QueueFull | K::Queueing | K::WastedWork)
        | (
            K::OverCapacity { .. } | K::QueueFull,
            K::CallsFail { reason: CallFailure::Overloaded, .. },
        ) => is_same_place,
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
        (
            K::Decided { kind: D::Retreats { .. }, .. },
            K::Reported(_, (ExplainedFailures::Safety, _)),
        ) => true,
        _ => false,
    }
}
