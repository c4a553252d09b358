//! Tells the messages of a demo from the *background*: the traffic that was already under way.
//!
//! A *demo* is what a user did by hand in a run, replayed as slides by `script`. The slides can
//! leave out the background, so that other clients' requests do not crowd out the user's.

use std::collections::BTreeSet;

use faultlab_lab::Session;
use faultlab_sim::{CausalParent, EventId, EventKind};

#[derive(Clone, Debug)]
pub(super) struct Background {
    /// The first record of the demo.
    pub start: EventId,
    /// The earlier messages that the user has acted on, which makes them a part of the demo.
    pub adopted: BTreeSet<EventId>,
}

impl Background {
    /// Returns whether a record follows only from what happened before the demo.
    ///
    /// Follows the direct causes of the record backwards. Every path must reach a record from
    /// before `start` without passing an adopted message or an event that the demo began.
    pub(crate) fn includes(&self, session: &Session, id: EventId) -> bool {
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
            // A record without a direct cause began within the demo. So did a timer that fired: it
            // may have been set earlier, but it is the user who lets it fire.
            if !has_parent || matches!(record.what, EventKind::Fired { .. }) {
                return false;
            }
        }
        true
    }
}
