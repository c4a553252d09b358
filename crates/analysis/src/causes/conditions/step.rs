//! A step of an explanation: the conditions of one kind that a single sentence describes, such as
//! "messages from n1 to n2 and n3 are dropped".
//!
//! The steps should form a *path* from the faults to the failure. *Harmed* requests are the failed,
//! slow or incomplete ones that the failure consists of.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::{Address, CallFailure, EventId, FaultId, Instant};

use super::condition_kind::{ConditionKind, Importance};
use super::condition_log::{Citation, Condition, Fact, Support};
use super::request_fates::AttemptOutcome;
use super::throughput::Rates;

/// How many of the harmed requests passed through a step, or waited on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Share {
    Unknown,
    /// Fewer than a quarter.
    Few,
    Many,
}

/// Conditions of one kind that are reported together.
#[derive(Debug)]
pub(crate) struct Step<'a> {
    /// Never empty. The first is the one that the sentence describes, if it describes only one.
    pub conditions: Vec<&'a Condition>,
    /// The step's position in order of relevance. 0 is the most relevant.
    pub rank: usize,
    pub importance: Importance,
    /// The total `Condition::extent` of the step within the period of the failure.
    pub weight: u64,
    /// The blamed faults whose effects the step's sentence shows.
    pub faults: BTreeSet<FaultId>,
    /// Whether most of the harmed requests passed through the step or waited on it. If the failure
    /// is a single violation, whether the step led to it, and is not just a reaction or about
    /// another request.
    pub is_on_path: bool,
    pub share: Share,
    /// Whether the path from the faults to the failure would be broken without the step.
    pub is_essential: bool,
    /// Whether the faults caused the step, but nothing shows that it led to the failure.
    pub is_aside: bool,
    /// The occurrence that led to the violation being explained, if the trace shows one.
    pub leading_event: Option<EventId>,
}

impl<'a> Step<'a> {
    /// Creates a step that has not been weighed. `weigh_steps`, `choose_steps` and `causal_order`
    /// fill in the other fields.
    pub(crate) fn of(conditions: Vec<&'a Condition>) -> Step<'a> {
        Step {
            importance: conditions[0].fact.kind.relevance().importance,
            conditions,
            rank: 0,
            weight: 0,
            faults: BTreeSet::new(),
            is_on_path: false,
            share: Share::Unknown,
            is_essential: false,
            is_aside: false,
            leading_event: None,
        }
    }

    /// Lowers the step's importance to `limit`, unless it is already lower.
    pub(crate) fn demote_to(&mut self, limit: Importance) {
        self.importance = self.importance.demoted_to(limit);
    }

    /// Returns the condition that represents the step.
    pub(crate) fn main(&self) -> &'a Condition {
        self.conditions[0]
    }

    pub(crate) fn fact(&self) -> &'a Fact {
        &self.main().fact
    }

    pub(crate) fn kind(&self) -> &'a ConditionKind {
        &self.main().fact.kind
    }

    /// Returns whether only a few of the harmed requests were affected by the step.
    pub(crate) fn is_marginal(&self) -> bool {
        self.share == Share::Few
    }

    pub(crate) fn is_decision(&self) -> bool {
        matches!(self.kind(), ConditionKind::Decided { .. })
    }

    /// Returns whether the step is a decision that was made only once.
    pub(crate) fn is_single_decision(&self) -> bool {
        self.is_decision() && self.count() == 1
    }

    /// Returns whether the step says that a node is over capacity.
    pub(crate) fn is_over_capacity(&self) -> bool {
        matches!(self.kind(), ConditionKind::OverCapacity { .. })
    }

    /// Returns whether the step's sentence says that calls wait for a pool, and names the pool.
    pub(crate) fn names_pool(&self) -> bool {
        matches!(
            self.kind(),
            ConditionKind::PoolWait { .. }
                | ConditionKind::CallsFail { reason: CallFailure::PoolTimeout, .. }
        )
    }

    /// Returns whether the harmed requests met a shortage of workers, connections or queue space.
    pub(crate) fn shows_saturation(&self) -> bool {
        use CallFailure::{ConnectionLimit, Overloaded, PoolTimeout};
        use ConditionKind as K;
        let is_shortage = match self.kind() {
            K::OverCapacity { .. }
            | K::QueueFull
            | K::Queueing
            | K::PoolWait { .. }
            | K::WorkersBlocked { .. }
            | K::Reported("overloaded", _)
            | K::CallsFail { reason: ConnectionLimit | Overloaded | PoolTimeout, .. } => true,
            K::Attempts(outcomes) => {
                let (main_outcome, _) = outcomes[0];
                matches!(main_outcome, AttemptOutcome::Shed | AttemptOutcome::Failed(Overloaded))
            }
            _ => false,
        };
        is_shortage && !self.is_marginal()
    }

    /// Returns whether the step describes a rate, which is measured over whole seconds.
    pub(crate) fn is_rate(&self) -> bool {
        self.is_over_capacity() || matches!(self.kind(), ConditionKind::LoadRise { .. })
    }

    /// For an `OverCapacity` step, returns each node's rates in the seconds in which it fell
    /// behind.
    pub(crate) fn overloads(&self) -> BTreeMap<Address, Vec<Rates>> {
        let mut nodes: BTreeMap<Address, Vec<Rates>> = BTreeMap::new();
        for condition in &self.conditions {
            let Some(node) = condition.fact.node else { continue };
            let seconds = condition.events().iter().map(|event| Rates::unpack(event.detail));
            nodes.entry(node).or_default().extend(seconds);
        }
        nodes
    }

    /// Returns the earliest of the conditions that the sentence describes. A sentence about states
    /// describes only the main one.
    pub(crate) fn first(&self) -> &'a Condition {
        let series =
            self.conditions.iter().copied().filter(|condition| condition.state().is_none());
        series.min_by_key(|condition| (condition.began(), condition.first())).unwrap_or(self.main())
    }

    pub(crate) fn began(&self) -> Instant {
        self.first().began()
    }

    /// Returns the record at which the step was first observed. That can be later than `began`: a
    /// delay, for example, is observed only when it ends.
    pub(crate) fn first_record(&self) -> Citation {
        self.first().first()
    }

    /// Returns whether the step still holds, or happens again, at or after a time.
    pub(crate) fn lasts_past(&self, at: Instant) -> bool {
        self.conditions.iter().any(|condition| match &condition.support {
            Support::State(state) => state.to.is_none_or(|to| to.at >= at),
            Support::Series(series) => series.last().at >= at,
        })
    }

    /// Counts the events of the step. A state has none.
    pub(crate) fn count(&self) -> u64 {
        self.conditions.iter().map(|condition| condition.events().len() as u64).sum()
    }

    /// Returns the nodes at which the step's event occurs more than once.
    pub(crate) fn recurring_nodes(&self) -> BTreeSet<Address> {
        let mut nodes = self.nodes();
        nodes.retain(|node| {
            let at_node =
                self.conditions.iter().filter(|condition| condition.fact.node == Some(*node));
            at_node.flat_map(|condition| condition.events()).count() > 1
        });
        nodes
    }

    /// Counts the separate periods of a state. One that begins as another ends continues it.
    pub(crate) fn periods(&self) -> usize {
        let states = self.conditions.iter().filter_map(|condition| condition.state());
        let ends: BTreeSet<_> = states.clone().filter_map(|state| Some(state.to?.at)).collect();
        states.filter(|state| !ends.contains(&state.from.at)).count()
    }

    pub(crate) fn nodes(&self) -> BTreeSet<Address> {
        self.conditions.iter().filter_map(|condition| condition.fact.node).collect()
    }

    pub(crate) fn peers(&self) -> BTreeSet<Address> {
        self.conditions.iter().filter_map(|condition| condition.fact.peer).collect()
    }
}
