//! Resurrection: a deleted item reappears.
//!
//! Anti-entropy treats an item that only one replica has as an update, even if the other replica
//! deleted it. A delete must therefore leave a tombstone (Demers et al. 1987, section 2).

use std::collections::BTreeSet;

use faultlab_sim::client::DELETED;
use faultlab_sim::event_and_timer_text::format_value;
use faultlab_sim::{Address, EventId, EventKind, ProtocolEvent, Record, StoredVersion};
use imbl::OrdMap;

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "resurrection",
    grade: Severity::Breach,
    says: "A node that deleted an item never restores an older value of it (Demers et al. 1987).",
    hears: Subscriptions::COPIES.and(Subscriptions::LIVES),
    make: |_, _| Box::new(Resurrection::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no resurrection",
    violation: "resurrected data",
    is_safety: true,
    class: None,
    headline: Headline::safety(190, "RESURRECTED", "Deleted data has reappeared."),
};

/// A delete that a node has stored.
#[derive(Clone, Copy, Debug)]
struct Tombstone {
    /// The delete's version: a timestamp and the address that assigned it.
    version: (u64, Address),
    event: EventId,
}

/// Tracks the keys that each node has deleted, and the keys for which a violation has already been
/// reported.
#[derive(Clone, Debug, Default)]
struct Resurrection {
    /// The newest delete for each node and key.
    tombstones: OrdMap<(Address, u64), Tombstone>,
    reported_keys: BTreeSet<u64>,
}

impl Oracle for Resurrection {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(node) = record.who else { return };
        match &record.what {
            // A node reports one version when it stores it, and all of them after a restart.
            EventKind::Noted(ProtocolEvent::ValueStored(stored)) => {
                self.check_stored_version(record, node, stored, out);
            }
            EventKind::Noted(ProtocolEvent::Found(recovered)) => {
                for stored in recovered.iter() {
                    self.check_stored_version(record, node, stored, out);
                }
            }
            EventKind::Booted => self.forget_tombstones(node),
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl Resurrection {
    /// Compares a version that `node` now stores with its newest delete of the same key.
    fn check_stored_version(
        &mut self,
        record: &Record,
        node: Address,
        stored: &StoredVersion,
        out: &mut Vec<Signal>,
    ) {
        let StoredVersion { key, version, value } = *stored;
        let tombstone = self.tombstones.get(&(node, key)).copied();
        // A delete is stored as a special value. Remember the newest one.
        if value == DELETED {
            if tombstone.is_none_or(|tombstone| tombstone.version < version) {
                self.tombstones.insert((node, key), Tombstone { version, event: record.id });
            }
            return;
        }

        let Some(tombstone) = tombstone else { return };
        // A write after the delete rightly recreates the item. An older value resurrects it.
        if version > tombstone.version {
            self.tombstones.remove(&(node, key));
        } else if self.reported_keys.insert(key) {
            let value = format_value(value);
            let text = format!("{node} deleted k{key}, but has the older value {value} again");
            out.push(KIND.raised(record, Subject::Key(key), &[tombstone.event, record.id], text));
        }
    }

    /// Forgets the deletes of a node that restarts, because it then knows only those that its disk
    /// retained.
    fn forget_tombstones(&mut self, node: Address) {
        let range = (node, u64::MIN)..=(node, u64::MAX);
        let keys: Vec<_> = self.tombstones.range(range).map(|(key, _)| *key).collect();
        for key in keys {
            self.tombstones.remove(&key);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn older_value_after_a_delete_is_a_resurrection() {
        let script = "0 n1 holds 2 5.n1 9; 1 n1 holds 2 7.n1 0; 2 n2 holds 2 5.n1 9; \
                     3 n1 holds 2 5.n1 9; 4 n1 holds 2 5.n1 9";
        assert_eq!(
            signals("resurrection", 3, script),
            ["0.003s + k2: n1 deleted k2, but has the older value 9 again"]
        );
    }

    #[test]
    fn newer_value_or_wiped_node_is_not_a_resurrection() {
        let script = "0 n1 holds 2 7.n1 0; 1 n1 holds 2 8.n2 9; 2 n3 holds 2 7.n1 0; 3 n3 down; \
                     4 n3 up; 4 n3 boots; 5 n3 holds 2 5.n1 9";
        assert_eq!(signals("resurrection", 3, script), Vec::<String>::new());
    }
}
