//! Measures which share of the harmed requests passed through a step of an explanation, or waited on
//! it.

use std::collections::{BTreeMap, BTreeSet};

use super::condition_kind::ConditionKind;
use super::condition_log::{Condition, ConditionLog, request_key};
use super::throughput::SECOND;
use crate::oracles::finding_facts::Request;
use crate::sim::client::{ANSWER, CALL};
use crate::sim::{Address, Awaited, DecisionKind, InstanceEvent, Instant, Role, Span};

/// Maximum number of harmed requests that are compared with each step, evenly spaced.
const SAMPLE_MAX: usize = 400;
/// An event that is one sign of a lasting situation stands for this long before and after it.
const SIGN_RADIUS: Span = Span::millis(500);

pub(super) type Period = (Instant, Instant);

/// A request that a failure consists of.
#[derive(Clone, Debug)]
pub(crate) struct Harmed {
    pub request: Request,
    pub period: Period,
    /// The nodes to which its attempts were sent.
    pub nodes: BTreeSet<Address>,
    /// Whether the first running node that it reached served it without delay.
    pub is_served_at_once: bool,
    /// Whether it is a read that one node answers without asking the others.
    pub is_local_read: bool,
}

impl Harmed {
    /// Returns whether the request has no need of what a condition says is missing.
    pub(super) const fn bypasses(&self, kind: &ConditionKind) -> bool {
        use ConditionKind as K;
        self.is_local_read
            && matches!(kind, K::QuorumLost { .. } | K::ImpairedQuorum { .. } | K::WeakLink { .. })
    }
}

/// How a kind of condition holds up requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    /// It is a reaction or a symptom, and no request waits on it.
    Nothing,
    /// The trace does not show which requests it affects.
    Unknown,
    /// Each event names its request.
    Named,
    /// It affects the requests that are open at the time.
    Everywhere,
    /// Like `Everywhere`, but not a request that went only to other replicas or instances.
    AtNode,
}

pub(super) fn reach(condition: &Condition, is_partial: bool) -> Reach {
    use {ConditionKind as K, DecisionKind as D};
    match &condition.fact.kind {
        // Unless the primary drops requests, it has the request already.
        K::Decided { kind: D::ForwardsRequest(_), .. } if condition.fact.fault.is_none() => {
            Reach::Nothing
        }
        K::Decided { kind: D::TooFewReplies { .. } | D::RefusesVote(..), .. }
        | K::Reported("gray failure" | "false alarm" | "false suspicion", _)
        | K::Elected { .. }
        | K::FailedWriteRead => Reach::Nothing,
        K::Attempts(fates) if !fates[0].0.has_reason() => Reach::Nothing,
        // Doing without a dependency is what makes a response incomplete. It fails no request.
        K::DependencySkipped { has_fallback: false } if !is_partial => Reach::Nothing,
        K::DependencySkipped { has_fallback: true } => Reach::Unknown,
        K::Dropped(_) | K::Delayed { .. }
            if ![CALL.name, ANSWER.name].contains(&condition.fact.label) =>
        {
            Reach::Unknown
        }
        K::Reported("in doubt", _)
        | K::InstanceChange(InstanceEvent::Added { .. } | InstanceEvent::Standby)
        | K::ReportedInRotation
        | K::LateCrash
        | K::HeartbeatNotDue
        | K::UnreadMessage
        | K::DiskFull
        | K::DiskLoss
        | K::ClockJump(_)
        | K::ClockDrift(_)
        | K::OtherEvent(_) => Reach::Unknown,
        K::Decided { has_request: true, .. } => Reach::Named,
        K::Minority { .. }
        | K::QueueFull
        | K::Queueing
        | K::OverCapacity { .. }
        | K::InRotation(..)
        | K::PoolWait { .. }
        | K::AttractsTraffic
        | K::SlowResponses { .. }
        | K::Timeouts { .. } => Reach::AtNode,
        _ => Reach::Everywhere,
    }
}

/// Sorts periods, and joins those that overlap.
pub(super) fn merge(mut periods: Vec<Period>) -> Vec<Period> {
    periods.sort_unstable();
    periods.dedup_by(|next, (_, until)| {
        let overlaps = next.0 <= *until;
        if overlaps {
            *until = next.1.max(*until);
        }
        overlaps
    });
    periods
}

/// Returns whether one of the `merged` periods overlaps another period.
pub(super) fn overlaps(merged: &[Period], (from, to): Period) -> bool {
    let next = merged.get(merged.partition_point(|(_, until)| *until < from));
    next.is_some_and(|(since, _)| *since <= to)
}

pub(super) const fn before(at: Instant, span: Span) -> Instant {
    Instant(at.0.saturating_sub(span.0))
}

pub(super) struct Exposure<'a> {
    pub log: &'a ConditionLog,
    pub harmed: &'a [Harmed],
    /// The time from the first fault to the end of the failure.
    pub lead_up: Period,
    pub is_partial: bool,
    /// Maps a node to its service, if any.
    pub group: &'a dyn Fn(Address) -> Option<usize>,
}

impl Exposure<'_> {
    /// Lists the periods in which a condition holds up requests.
    fn periods(&self, condition: &Condition) -> Vec<Period> {
        use {ConditionKind as K, DecisionKind as D};
        let (fact, (onset, end)) = (&condition.fact, self.lead_up);
        if let Some(state) = condition.state() {
            return vec![(state.from.at, state.to.map_or(end, |it| it.at))];
        }
        let first = condition.first();
        let later = self.log.conditions.iter().filter(|it| it.first() > first);
        let mut periods = match fact.kind {
            K::AwaitingDetection { .. } => {
                let mut elections = later.filter(|it| matches!(it.fact.kind, K::Elected { .. }));
                // If no successor could take over anyway, requests wait for something else.
                let obstacle = self.log.conditions.iter().find(|other| {
                    matches!(
                        other.fact.kind,
                        K::QuorumLost { .. } | K::RoleImpaired { role: Role::Member, .. }
                    ) && other.extent((first.at, end)) > 0
                });
                let over = elections.next().or(obstacle).map_or(end, Condition::began);
                vec![(first.at, over.max(first.at))]
            }
            K::InstanceChange(InstanceEvent::Restarted(_)) => {
                let starts = later.filter(|it| {
                    it.fact.kind == K::InstanceChange(InstanceEvent::Starting)
                        && it.fact.node == fact.node
                });
                starts.flat_map(|it| self.periods(it)).collect()
            }
            // The first timeout ends a wait that the fault began.
            K::Decided { kind: D::TimesOut(Awaited::Leader | Awaited::Execution, _), .. } => {
                vec![(onset.min(first.at), first.at)]
            }
            _ => Vec::new(),
        };
        periods.extend(condition.events().iter().map(|event| {
            let at = event.record.at;
            match fact.kind {
                K::OverCapacity { .. } | K::LoadRise { .. } => (before(at, SECOND), at),
                K::WorkersBlocked { .. } | K::SlowResponses { .. } | K::Delayed { .. } => {
                    (before(at, Span(event.size)), at)
                }
                K::HeartbeatsArrive { .. }
                | K::RemovedCandidate
                | K::Queueing
                | K::PoolWait { .. }
                | K::Retries
                | K::WastedWork
                | K::AttractsTraffic
                | K::Falsified(_)
                | K::Equivocation { .. }
                | K::BitFlip(_) => (before(at, SIGN_RADIUS), at + SIGN_RADIUS),
                _ => (at, at),
            }
        }));
        periods
    }

    /// Returns the percentage of the harmed requests that some conditions of one kind held up, or
    /// `None` if that is not known.
    pub fn percent(&self, conditions: &[&Condition]) -> Option<usize> {
        let sample = self.harmed.iter().step_by(self.harmed.len().div_ceil(SAMPLE_MAX).max(1));
        let share = |is_held: &dyn Fn(&Harmed) -> bool| {
            (sample.clone().filter(|it| is_held(it)).count() * 100).checked_div(sample.len())
        };
        // The kinds of message in one step can differ.
        let mut known = conditions.iter().map(|it| reach(it, self.is_partial));
        match known.find(|it| *it != Reach::Unknown)? {
            Reach::Nothing | Reach::Unknown => share(&|_| false),
            Reach::Named => {
                let events = conditions.iter().flat_map(|it| it.events());
                let named: BTreeSet<u64> = events.map(|it| it.size).collect();
                share(&|it| named.contains(&request_key(it.request)))
            }
            extent @ (Reach::Everywhere | Reach::AtNode) => {
                let mut places: BTreeMap<Option<Address>, Vec<Period>> = BTreeMap::new();
                for it in conditions.iter().filter(|it| reach(it, self.is_partial) == extent) {
                    let place = it.fact.node.filter(|_| extent == Reach::AtNode);
                    places.entry(place).or_default().extend(self.periods(it));
                }
                let places: Vec<_> = places.into_iter().map(|it| (it.0, merge(it.1))).collect();
                // A request that was slow only because it first went to the wrong node did not wait for
                // a quorum, unless there was no right one.
                let has_survivors = matches!(&conditions[0].fact.kind,
                    ConditionKind::QuorumLost { reachable, .. } if !reachable.is_empty());
                share(&|request| {
                    !(has_survivors && request.is_served_at_once)
                        && places.iter().any(|(place, periods)| {
                            overlaps(periods, request.period)
                                && place.is_none_or(|node| !self.avoids(request, node))
                        })
                })
            }
        }
    }

    /// Returns whether a request went to the cluster or service of `node`, but never to that node.
    fn avoids(&self, request: &Harmed, node: Address) -> bool {
        !request.nodes.contains(&node)
            && request.nodes.iter().any(|it| (self.group)(*it) == (self.group)(node))
    }
}
