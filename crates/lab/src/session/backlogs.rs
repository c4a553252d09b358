//! The periods in which a node had a long queue. The trace does not record the length of a queue,
//! so it is sampled whenever a node handles a message.

use faultlab_sim::kernel::node_states::queue_length;
use faultlab_sim::{EventKind, Instant, Record, Sim};
use imbl::Vector;

use super::request_log::BURST_GAP;

/// The length from which a queue counts as long.
pub const BACKLOG_MIN: usize = 8;

#[derive(Clone, Debug, Default)]
pub(crate) struct Backlogs {
    pub periods: Vector<Backlog>,
}

/// A period in which some node had a long queue.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backlog {
    pub start: Instant,
    pub end: Instant,
}

impl Backlogs {
    pub(super) fn observe(&mut self, record: &Record, world: &dyn Sim) {
        let EventKind::Delivered { .. } = record.what else { return };
        let Some(node) = record.who else { return };
        if queue_length(world, node).is_none_or(|length| length < BACKLOG_MIN) {
            return;
        }

        // Extend the latest period if it ended at most `BURST_GAP` ago. Otherwise start a new one.
        match self.periods.back_mut() {
            Some(last) if record.at <= last.end + BURST_GAP => last.end = record.at,
            _ => self.periods.push_back(Backlog { start: record.at, end: record.at }),
        }
    }
}
