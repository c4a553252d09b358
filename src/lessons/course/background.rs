//! Tells the messages of a user's demo from the traffic that was under way when it began.

use std::collections::BTreeSet;

use crate::lab::Session;
use crate::sim::{CausalParent, EventId, EventKind};

#[derive(Clone, Debug)]
pub(super) struct Background {
    /// The first record of the demo.
    pub start: EventId,
    /// The earlier messages that the user has acted on, which makes them a part of the demo.
    pub adopted: BTreeSet<EventId>,
}

impl Background {
    /// Returns whether a record follows only from what happened before the demo.
    pub fn includes(&self, session: &Session, id: EventId) -> bool {
        let (mut open, mut seen) = (vec![id], BTreeSet::new());
        while let Some(id) = open.pop() {
            if self.adopted.contains(&id) {
                return false;
            }
            if id < self.start || !seen.insert(id) {
                continue;
            }
            let Some(record) = session.record(id) else { return false };
            let before = open.len();
            open.extend(
                record
                    .because
                    .iter()
                    .filter(|it| matches!(it, CausalParent::Of(_)))
                    .map(|it| it.id()),
            );
            // A timer may have been set earlier, but it is the user who lets it fire.
            if open.len() == before || matches!(record.what, EventKind::Fired { .. }) {
                return false;
            }
        }
        true
    }
}
