//! A service instance's durable state: its queued messages, its role in replication and in a
//! rollout, and whether it has stored an update that crashes it.

use std::collections::BTreeMap;

use super::long_outage::StoredRole;
use super::message_queue::QueuedMessage;

/// A write to an instance's disk.
#[derive(Clone, Copy, Debug)]
pub enum DiskWrite {
    /// Stores a queued message.
    Add(QueuedMessage),
    /// Deletes the message with this ID.
    Remove(u64),
    /// Records whether the disk holds a faulty software update, which crashes the instance at every
    /// start.
    BadUpdate(bool),
    /// Records the instance's role in replication, the end time of any repair of its data, and
    /// whether it has published or withdrawn its software update.
    Role(StoredRole),
}

/// The contents of an instance's disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct DiskContents {
    pub(super) messages: BTreeMap<u64, QueuedMessage>,
    pub(super) has_bad_update: bool,
    pub(super) role: StoredRole,
}

impl DiskContents {
    pub(in crate::protocols::mesh) fn apply(&mut self, write: DiskWrite) {
        match write {
            DiskWrite::Add(message) => {
                self.messages.insert(message.id, message);
            }
            DiskWrite::Remove(id) => {
                self.messages.remove(&id);
            }
            DiskWrite::BadUpdate(is_stored) => self.has_bad_update = is_stored,
            DiskWrite::Role(role) => self.role = role,
        }
    }
}
