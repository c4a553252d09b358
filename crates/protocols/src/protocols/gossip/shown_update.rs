//! Chooses the update that the gossip diagram is about, and recognises values that no client wrote.
//!
//! An update is identified by its key and its timestamp (`stamp`). A stored value is *corrupt* if a
//! bit flip has changed it, and *forged* if a Byzantine node has fabricated it.

use std::collections::BTreeMap;

use faultlab_sim::kernel::node_states::NodeStates;
use faultlab_sim::{Address, ProcessState};

use super::Gossip;
use super::byzantine::FORGED_VERSION_OFFSET;
use super::state::Item;
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;

pub(super) type States<'a> = NodeStates<'a, Gossip>;

/// The update that the diagram is about.
#[derive(Clone, Copy)]
pub(super) struct ShownUpdate {
    /// `None` if there is no update to show, as before the first write.
    pub key: Option<u64>,
    pub stamp: u64,
    pub is_forgery: bool,
}

impl ShownUpdate {
    fn new(moment: &Moment<'_>, key: Option<u64>, stamp: u64) -> ShownUpdate {
        ShownUpdate { key, stamp, is_forgery: is_forged(moment, stamp) }
    }

    /// Returns whether there is an update to show, and it is not a forgery.
    pub(crate) const fn is_genuine(self) -> bool {
        self.key.is_some() && !self.is_forgery
    }

    pub(crate) const fn noun(self) -> &'static str {
        if self.is_forgery { "forged update" } else { "update" }
    }
}

/// Returns the update whose messages the screen is showing, or else a corrupt one, or else the
/// newest. Returns `None` if no node is running.
pub(super) fn choose_update(moment: &Moment<'_>, states: &States<'_>) -> Option<ShownUpdate> {
    let most_current =
        running_nodes(moment).map(|node| states.state(node)).max_by_key(|state| state.newest)?;
    if let Some(Topic::Update { key, stamp }) = moment.topic() {
        return Some(ShownUpdate::new(moment, Some(key), stamp));
    }
    if let Some(update) = most_corrupted_update(moment, states) {
        return Some(update);
    }

    let newest = most_current.newest;
    let entry = most_current.items.iter().find(|(_, item)| item.claim.version == newest);
    Some(ShownUpdate::new(moment, entry.map(|(key, _)| *key), newest.stamp))
}

/// Returns the update that has the most corrupt copies on running nodes.
fn most_corrupted_update(moment: &Moment<'_>, states: &States<'_>) -> Option<ShownUpdate> {
    if !moment.shows_corruption {
        return None;
    }
    let mut copy_counts: BTreeMap<(u64, u64), usize> = BTreeMap::new();
    for node in running_nodes(moment) {
        for (key, item) in &states.state(node).items {
            if is_corrupt(moment, *key, item) {
                *copy_counts.entry((*key, item.claim.version.stamp)).or_default() += 1;
            }
        }
    }
    let ((key, stamp), _) = copy_counts.into_iter().max_by_key(|(_, count)| *count)?;
    Some(ShownUpdate::new(moment, Some(key), stamp))
}

pub(super) fn running_nodes(moment: &Moment<'_>) -> impl Iterator<Item = u16> {
    moment.node_numbers().filter(|node| moment.process_state(*node) == ProcessState::Up)
}

/// Returns whether a timestamp is forged. A Byzantine node adds `FORGED_VERSION_OFFSET` (an hour)
/// to the timestamp, which puts it in the future. A wrong clock or a flipped bit can do that too,
/// so the cluster must also have a Byzantine node.
pub(super) fn is_forged(moment: &Moment<'_>, stamp: u64) -> bool {
    stamp >= FORGED_VERSION_OFFSET.0.max(moment.now.0)
        && moment.node_numbers().any(|node| (moment.is_byzantine)(Address::Node(node)))
}

/// Returns whether an item has a value that no client wrote, and that is not a forgery.
pub(super) fn is_corrupt(moment: &Moment<'_>, key: u64, item: &Item) -> bool {
    moment.shows_corruption
        && !moment.names.is_written(key, item.claim.value)
        && !is_forged(moment, item.claim.version.stamp)
}
