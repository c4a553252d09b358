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
        let mut pending = vec![id];
        let mut visited = BTreeSet::new();
        while let Some(ancestor) = pending.pop() {
            if self.adopted.contains(&ancestor) {
                return false;
            }
            if ancestor < self.start || visited.contains(&ancestor) {
                continue;
            }
            visited.insert(ancestor);

            let Some(record) = session.record(ancestor) else { return false };
            let mut has_parent = false;
            for cause in &record.because {
                if matches!(cause, CausalParent::Of(_)) {
                    pending.push(cause.id());
                    has_parent = true;
                }
            }
            // A timer may have been set earlier, but it is the user who lets it fire.
            if !has_parent || matches!(record.what, EventKind::Fired { .. }) {
                return false;
            }
        }
        true
    }
}
