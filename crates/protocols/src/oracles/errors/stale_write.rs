//! Stale write: a replica accepts a write from a superseded epoch.
//!
//! This happens when a former lock holder resumes after a pause and completes its write. A lock
//! alone cannot prevent it, but a fencing token does (Burrows 2006, sequencers).
//!
//! A write that a crash loses before it is synced was never acknowledged, so it supersedes nothing.
//!
//! An *epoch* is one holder's tenure of the lock; a later holder has a higher number.

use faultlab_sim::collections::SmallMap;
use faultlab_sim::kernel::faults::disk_writes::FSYNC;
use faultlab_sim::{
    Address, CrashDurability, EventId, EventKind, FaultPrimitive, ProtocolEvent, Record, Setting,
};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "stale write",
    grade: Severity::Breach,
    says: "No replica accepts a write from an older epoch after one from a newer epoch (Burrows \
           2006).",
    hears: Subscriptions::LOGS.and(Subscriptions::ROLES).and(Subscriptions::REST),
    make: |_, _| Box::new(StaleWrite::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no stale write",
    violation: "stale write",
    is_safety: true,
    class: None,
    headline: Headline::safety(130, "STALE WRITE", "A stale leader's write was accepted."),
};

/// The first write that a replica accepted from an epoch.
#[derive(Clone, Copy, Debug)]
struct AcceptedWrite {
    epoch: u64,
    event: EventId,
}

/// Tracks the newest epoch from which each replica has accepted a write.
#[derive(Clone, Debug, Default)]
struct StaleWrite {
    newest: SmallMap<Address, AcceptedWrite>,
    reported_nodes: SmallMap<Address, ()>,
    /// The nodes that lost unsynced writes in a crash, and have not restarted yet.
    lost_unsynced: SmallMap<Address, ()>,
    /// Whether a crash may also lose writes that a node believes to be durable.
    has_unreliable_disk: bool,
}

impl Oracle for StaleWrite {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.has_unreliable_disk |= truth.facts.wipes_disks || makes_disk_unreliable(&record.what);

        let Some(node) = record.who else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::Stored { epoch }) => {
                self.check_write(record, node, epoch, out);
            }
            // A crash lost disk writes. On a reliable disk, only unacknowledged writes are lost, so
            // they can be forgotten. On an unreliable one, they may have been acknowledged, so they
            // still count.
            EventKind::Forgot { .. } if !self.has_unreliable_disk => {
                self.lost_unsynced.insert(node, ());
            }
            // A restarted replica first reports the highest epoch that its disk knows of.
            EventKind::Noted(ProtocolEvent::Role { epoch, .. }) => {
                self.forget_unsynced_write(node, epoch);
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl StaleWrite {
    /// Checks a write from `epoch` that `node` has accepted.
    fn check_write(&mut self, record: &Record, node: Address, epoch: u64, out: &mut Vec<Signal>) {
        let write = AcceptedWrite { epoch, event: record.id };
        let newest = self.newest.entry(node).or_insert(write);
        if epoch > newest.epoch {
            *newest = write;
        } else if epoch < newest.epoch && !self.reported_nodes.contains_key(&node) {
            self.reported_nodes.insert(node, ());
            let text = format!(
                "{node} accepted a write from epoch {epoch} after one from epoch {}",
                newest.epoch
            );
            out.push(KIND.raised(record, Subject::Node(node), &[newest.event, record.id], text));
        }
    }

    /// Forgets the newest write of a restarted node if the crash lost it before it was synced.
    fn forget_unsynced_write(&mut self, node: Address, epoch_on_disk: u64) {
        let has_lost_writes = self.lost_unsynced.remove(&node).is_some();
        if has_lost_writes
            && self.newest.get(&node).is_some_and(|newest| newest.epoch > epoch_on_disk)
        {
            self.newest.remove(&node);
        }
    }
}

/// Returns whether an event is a fault or a setting after which a crash may lose writes that a node
/// believes to be durable.
fn makes_disk_unreliable(event: &EventKind) -> bool {
    match event {
        EventKind::PrimitiveApplied { primitive, .. } => matches!(
            **primitive,
            FaultPrimitive::Disk { durability: CrashDurability::Wiped, .. }
                | FaultPrimitive::Setting { setting: Setting::Flush { .. }, .. }
                | FaultPrimitive::ReplyBeforeFsync { .. }
        ),
        EventKind::Switched { switch: FSYNC, on: false } => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn older_epoch_after_a_newer_one_is_stale_at_that_replica() {
        let script = "0 n2 stores 1; 1 n3 stores 1; 2 n3 stores 2; 3 n2 stores 1; 4 n3 stores 1; \
                     5 n3 stores 2; 6 n3 stores 1";
        assert_eq!(
            signals("stale write", 4, script),
            ["0.004s + n3: n3 accepted a write from epoch 1 after one from epoch 2"]
        );
    }
}
