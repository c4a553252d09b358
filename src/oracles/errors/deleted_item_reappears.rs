//! Resurrection: a deleted item reappears.
//!
//! Anti-entropy treats an item that only one replica has as an update, even if the other replica
//! deleted it. A delete must therefore leave a tombstone (Demers et al. 1987, section 2).

use std::collections::BTreeSet;

use imbl::OrdMap;

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::client::DELETED;
use crate::sim::event_and_timer_text::format_value;
use crate::sim::{Address, EventId, EventKind, ProtocolEvent, Record, StoredVersion};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "resurrection",
    grade: Severity::Breach,
    says: "A node that deleted an item never restores an older value of it (Demers et al. 1987).",
    hears: Subscriptions::COPIES.and(Subscriptions::LIVES),
    make: |_, _| Box::new(Resurrection::default()),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no resurrection",
    violation: "resurrected data",
    is_safety: true,
    class: None,
    headline: Headline::safety(190, "RESURRECTED", "Deleted data has reappeared."),
};

/// Tracks the keys that each node has deleted, and the keys for which a violation has already been
/// reported.
#[derive(Clone, Debug, Default)]
struct Resurrection {
    deleted: OrdMap<(Address, u64), ((u64, Address), EventId)>,
    reported_keys: BTreeSet<u64>,
}

impl Resurrection {
    fn check_stored_version(
        &mut self,
        record: &Record,
        who: Address,
        held: &StoredVersion,
        out: &mut Vec<Signal>,
    ) {
        let StoredVersion { key, version, value } = *held;
        let before = self.deleted.get(&(who, key)).copied();
        if value == DELETED {
            if before.is_none_or(|(deleted, _)| deleted < version) {
                self.deleted.insert((who, key), (version, record.id));
            }
            return;
        }
        let Some((deleted, event)) = before else { return };
        if version > deleted {
            self.deleted.remove(&(who, key));
        } else if self.reported_keys.insert(key) {
            let text = format!(
                "{who} deleted k{key}, but has the older value {} again",
                format_value(value)
            );
            out.push(KIND.raised(record, Subject::Key(key), &[event, record.id], text));
        }
    }

    /// Discards the oracle's list of keys that node `who` deleted. Called when the node restarts,
    /// because it then knows only the deletes that its disk retained.
    fn forget_deletions(&mut self, who: Address) {
        let after = (who, u64::MIN)..=(who, u64::MAX);
        let keys: Vec<_> = self.deleted.range(after).map(|(key, _)| *key).collect();
        for key in keys {
            self.deleted.remove(&key);
        }
    }
}

impl Oracle for Resurrection {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(who) = record.who else { return };
        match &record.what {
            EventKind::Noted(ProtocolEvent::Holds(held)) => {
                self.check_stored_version(record, who, held, out);
            }
            EventKind::Noted(ProtocolEvent::Found(copies)) => {
                copies.iter().for_each(|held| self.check_stored_version(record, who, held, out));
            }
            EventKind::Booted => self.forget_deletions(who),
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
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
