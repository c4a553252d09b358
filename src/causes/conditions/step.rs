//! One line of an explanation: a state, or the events of one kind.

use std::collections::{BTreeMap, BTreeSet};

use super::condition_kind::{ConditionKind, Importance};
use super::condition_log::{Condition, Support};
use super::request_fates::Fate;
use super::throughput::Rates;
use crate::sim::{Address, CallFailure, EventId, FaultId, Instant};

/// How many of the harmed requests passed through a step, or waited on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Share {
    Unknown,
    Few,
    Many,
}

/// Conditions of one kind that are reported together.
#[derive(Debug)]
pub(crate) struct Step<'a> {
    /// Never empty. The first is the one that the sentence describes, if it describes only one.
    pub conditions: Vec<&'a Condition>,
    /// The step's place when the most relevant comes first.
    pub rank: usize,
    pub importance: Importance,
    /// How much of the step falls into the period of the failure.
    pub weight: u64,
    /// The blamed faults whose effects the step's sentence shows.
    pub faults: BTreeSet<FaultId>,
    /// Whether most of the harmed requests passed through the step or waited on it. For a
    /// violation, whether it is more than a reaction, and not about another request.
    pub is_on_path: bool,
    pub share: Share,
    /// Whether the path from the faults to the failure would be broken without the step.
    pub is_essential: bool,
    /// Whether it came with the faults, but nothing shows that it led to the failure.
    pub is_aside: bool,
    /// The occurrence that led to the violation being explained, if the trace shows one.
    pub link: Option<EventId>,
}

impl<'a> Step<'a> {
    pub fn of(conditions: Vec<&'a Condition>) -> Step<'a> {
        Step {
            importance: conditions[0].fact.kind.id_and_relevance().1.1,
            conditions,
            rank: 0,
            weight: 0,
            faults: BTreeSet::new(),
            is_on_path: false,
            share: Share::Unknown,
            is_essential: false,
            is_aside: false,
            link: None,
        }
    }

    pub fn main(&self) -> &'a Condition {
        self.conditions[0]
    }

    pub fn is_marginal(&self) -> bool {
        self.share == Share::Few
    }

    pub fn is_capacity(&self) -> bool {
        matches!(self.main().fact.kind, ConditionKind::OverCapacity { .. })
    }

    /// Returns whether the step's sentence says that calls wait for a pool, and names the pool.
    pub fn names_pool(&self) -> bool {
        matches!(
            self.main().fact.kind,
            ConditionKind::PoolWait { .. }
                | ConditionKind::CallsFail { reason: CallFailure::PoolTimeout, .. }
        )
    }

    /// Returns whether the harmed requests met a shortage of workers, connections or queue space.
    pub fn shows_saturation(&self) -> bool {
        use CallFailure::{ConnectionLimit, Overloaded, PoolTimeout};
        use ConditionKind as K;
        let is_shortage = match &self.main().fact.kind {
            K::OverCapacity { .. }
            | K::QueueFull
            | K::Queueing
            | K::PoolWait { .. }
            | K::WorkersBlocked { .. }
            | K::Reported("overloaded", _)
            | K::CallsFail { reason: ConnectionLimit | Overloaded | PoolTimeout, .. } => true,
            K::Attempts(fates) => matches!(fates[0].0, Fate::Shed | Fate::Failed(Overloaded)),
            _ => false,
        };
        is_shortage && !self.is_marginal()
    }

    pub fn is_rate(&self) -> bool {
        self.is_capacity() || matches!(self.main().fact.kind, ConditionKind::LoadRise { .. })
    }

    /// Returns the seconds in which each node of a capacity step fell behind.
    pub fn overloads(&self) -> BTreeMap<Address, Vec<Rates>> {
        let mut nodes: BTreeMap<Address, Vec<Rates>> = BTreeMap::new();
        for (node, condition) in self.conditions.iter().filter_map(|it| Some((it.fact.node?, it))) {
            let seconds = condition.events().iter().map(|it| Rates::of_size(it.size));
            nodes.entry(node).or_default().extend(seconds);
        }
        nodes
    }

    /// Returns the earliest of the conditions that the sentence describes.
    pub fn first(&self) -> &'a Condition {
        let series = self.conditions.iter().copied().filter(|it| it.state().is_none());
        series.min_by_key(|it| (it.began(), it.first())).unwrap_or(self.main())
    }

    /// Returns whether the step still holds, or happens again, at or after a time.
    pub fn lasts_past(&self, at: Instant) -> bool {
        self.conditions.iter().any(|condition| match &condition.support {
            Support::State(state) => state.to.is_none_or(|to| to.at >= at),
            Support::Series(series) => series.last().at >= at,
        })
    }

    pub fn count(&self) -> u64 {
        self.conditions.iter().map(|condition| condition.events().len() as u64).sum()
    }

    /// Returns the nodes at which the step's event occurs more than once.
    pub fn recurring_nodes(&self) -> BTreeSet<Address> {
        let mut nodes = self.nodes();
        nodes.retain(|node| {
            let own = self.conditions.iter().filter(|condition| condition.fact.node == Some(*node));
            own.flat_map(|condition| condition.events()).count() > 1
        });
        nodes
    }

    /// Counts the separate periods of a state. One that begins as another ends continues it.
    pub fn periods(&self) -> usize {
        let states = || self.conditions.iter().filter_map(|condition| condition.state());
        let ends: BTreeSet<_> = states().filter_map(|state| Some(state.to?.at)).collect();
        states().filter(|state| !ends.contains(&state.from.at)).count()
    }

    pub fn nodes(&self) -> BTreeSet<Address> {
        self.conditions.iter().filter_map(|condition| condition.fact.node).collect()
    }

    pub fn peers(&self) -> BTreeSet<Address> {
        self.conditions.iter().filter_map(|condition| condition.fact.peer).collect()
    }
}
