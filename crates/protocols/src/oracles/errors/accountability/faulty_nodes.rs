//! Tracks the nodes that evidence may rightly accuse, and those whose stored votes may be gone.
//!
//! A node that forgets its vote may vote again, so it counts as faulty even if it is not Byzantine.
//! A node is faulty in any of these cases:
//!
//! - It has been Byzantine.
//! - It restarted with an empty disk.
//! - A crash lost its disk writes, and it had been allowed to send votes before they were durable.

use std::collections::BTreeSet;

use faultlab_sim::kernel::faults::disk_writes::FSYNC;
use faultlab_sim::{Address, EventId, EventKind, FaultPrimitive, ProtocolEvent, Record, Setting};

use crate::oracles::misbehaviour::newly_byzantine;

#[derive(Clone, Debug, Default)]
pub(super) struct FaultyNodes {
    faulty: BTreeSet<Address>,
    /// The nodes that were Byzantine or lost any disk write.
    byzantine_or_lost_writes: BTreeSet<Address>,
    /// The nodes that a fault has let send votes before they were durable.
    unsynced_voters: BTreeSet<Address>,
    /// Whether `fsync` has been off, which lets every node send votes before they are durable.
    has_skipped_fsync: bool,
    /// The nodes that have booted at least once. Another boot of such a node is a restart.
    booted: BTreeSet<Address>,
    /// The node that the previous record restarted, if any.
    just_restarted: Option<Address>,
    last_witness_restart: Option<EventId>,
}

impl FaultyNodes {
    pub(crate) fn contains(&self, node: Address) -> bool {
        self.faulty.contains(&node)
    }

    /// Counts the nodes whose stored votes cannot serve as evidence.
    pub(crate) fn count_without_votes(&self) -> usize {
        self.faulty.intersection(&self.byzantine_or_lost_writes).count()
    }

    /// Returns the last restart of a node whose stored votes could have served as evidence.
    pub(crate) const fn last_witness_restart(&self) -> Option<EventId> {
        self.last_witness_restart
    }

    pub(crate) fn observe(&mut self, record: &Record) {
        self.check_recovery(record);
        self.track_faults(record);
        if let Some(node) = record.who {
            self.track_node(record, node);
        }
    }

    /// Returns whether a node's stored votes cannot serve as evidence. Being faulty is not enough:
    /// if a disk was already empty when it was wiped, no vote was lost.
    fn is_without_votes(&self, node: Address) -> bool {
        self.contains(node) && self.byzantine_or_lost_writes.contains(&node)
    }

    /// Marks a node that has just restarted as faulty if it recovered nothing from its disk. A node
    /// reports its recovered state directly after it boots.
    fn check_recovery(&mut self, record: &Record) {
        let Some(node) = self.just_restarted.take() else { return };
        let has_recovered = record.who == Some(node)
            && matches!(record.what, EventKind::Noted(ProtocolEvent::Restored(_)));
        if !has_recovered {
            self.faulty.insert(node);
        }
    }

    /// Tracks faults as they take effect, and the `fsync` setting.
    fn track_faults(&mut self, record: &Record) {
        match &record.what {
            EventKind::PrimitiveApplied { primitive, .. } => {
                let byzantine_nodes = newly_byzantine(record);
                self.faulty.extend(byzantine_nodes);
                self.byzantine_or_lost_writes.extend(byzantine_nodes);
                self.unsynced_voters.extend(unsynced_targets(primitive));
            }
            EventKind::Switched { switch: FSYNC, on: false } => self.has_skipped_fsync = true,
            _ => {}
        }
    }

    /// Tracks the restarts and lost disk writes of `node`.
    fn track_node(&mut self, record: &Record, node: Address) {
        match record.what {
            EventKind::Booted => {
                let is_first_boot = self.booted.insert(node);
                if !is_first_boot {
                    self.just_restarted = Some(node);
                }
            }
            // The node has recovered its log after a restart.
            EventKind::Noted(ProtocolEvent::Restored(_)) if !self.is_without_votes(node) => {
                self.last_witness_restart = Some(record.id);
            }
            // A crash lost disk writes. If the node sends votes before they are durable, it may
            // have forgotten one.
            EventKind::Forgot { .. } => {
                self.byzantine_or_lost_writes.insert(node);
                if self.has_skipped_fsync || self.unsynced_voters.contains(&node) {
                    self.faulty.insert(node);
                }
            }
            _ => {}
        }
    }
}

/// Returns the nodes that a fault's effect lets send messages before their writes are durable.
fn unsynced_targets(primitive: &FaultPrimitive) -> &[Address] {
    match primitive {
        FaultPrimitive::ReplyBeforeFsync { node }
        | FaultPrimitive::Setting { node, setting: Setting::Flush { .. } } => node.members(),
        _ => &[],
    }
}
