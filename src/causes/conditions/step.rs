//! One line of an explanation: a state, or the events of one kind.

use std::collections::BTreeSet;

use super::condition_kind::Importance;
use super::condition_log::Condition;
use crate::sim::Address;

/// Conditions of one kind that are reported together.
#[derive(Debug)]
pub(crate) struct Step<'a> {
    /// Never empty. The first is the one that the sentence describes, if it describes only one.
    pub conditions: Vec<&'a Condition>,
    /// The step's place when the most relevant comes first.
    pub rank: usize,
}

impl<'a> Step<'a> {
    pub fn main(&self) -> &'a Condition {
        self.conditions[0]
    }

    pub fn importance(&self) -> Importance {
        self.main().fact.kind.id_and_relevance().1.1
    }

    /// Returns the earliest of the conditions that the sentence describes.
    pub fn first(&self) -> &'a Condition {
        let series = self.conditions.iter().copied().filter(|it| it.state().is_none());
        series.min_by_key(|it| (it.began(), it.first())).unwrap_or(self.main())
    }

    pub fn count(&self) -> u64 {
        self.conditions.iter().map(|condition| condition.events().len() as u64).sum()
    }

    pub fn nodes(&self) -> BTreeSet<Address> {
        self.conditions.iter().filter_map(|condition| condition.fact.node).collect()
    }

    pub fn peers(&self) -> BTreeSet<Address> {
        self.conditions.iter().filter_map(|condition| condition.fact.peer).collect()
    }
}
