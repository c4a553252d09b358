//! Node-local knowledge: the messages that nodes received, and when.
//!
//! Non-goals: ground truth. A node cannot know whether another has crashed, is paused or is
//! partitioned.

use std::collections::BTreeMap;

use faultlab_sim::{Address, ClientReport, EventId, EventKind, Instant};

use crate::session::Session;
use crate::text::message_label;

/// Maximum number of recent trace records to scan.
const RECORDS_MAX: usize = 50_000;

/// The latest message received from a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LatestMessage {
    /// The receiving node.
    pub receiver: Address,
    /// Short label of the message.
    pub label: String,
    /// Delivery time.
    pub at: Instant,
}

/// For each node outside the group `members`, returns the latest message from that node that was
/// delivered to a node in the group.
pub fn latest_messages(session: &Session, members: &[Address]) -> BTreeMap<Address, LatestMessage> {
    let nodes = session.snapshot().nodes;
    let outsiders = nodes.iter().filter(|node| !members.contains(&node.address)).count();

    let mut latest: BTreeMap<Address, LatestMessage> = BTreeMap::new();
    for record in session.newest_records().take(RECORDS_MAX) {
        if latest.len() >= outsiders {
            break;
        }
        let EventKind::Delivered { from, detail } = &record.what else { continue };
        let Some(receiver) = record.who else { continue };
        if members.contains(&receiver) && from.is_node() && !members.contains(from) {
            latest.entry(*from).or_insert_with(|| LatestMessage {
                receiver,
                label: message_label::name_without_value(detail, None),
                at: record.at,
            });
        }
    }
    latest
}

/// Returns the earliest time that [`latest_messages`] can see, since it scans only the most recent
/// trace records. Returns `None` if those records cover the whole run.
pub fn earliest_scanned(session: &Session) -> Option<Instant> {
    let limit = EventId(session.next_record().0.saturating_sub(RECORDS_MAX as u32));
    let first = limit.max(session.memory_begins());
    if first == EventId(0) {
        return None;
    }
    Some(session.record(first).map_or(session.clock(), |record| record.at))
}

/// Returns what a monitor reports of each node: whether it's healthy, and since when.
pub fn reports(session: &Session, monitor: Address) -> BTreeMap<Address, (bool, Instant)> {
    let mut reports = BTreeMap::new();
    for record in session.newest_records().filter(|record| record.who == Some(monitor)) {
        if let EventKind::Client(ClientReport::HealthChanged { node, healthy, .. }) = record.what {
            reports.entry(node).or_insert((healthy, record.at));
        }
    }
    reports
}
