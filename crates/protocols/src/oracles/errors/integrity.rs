//! Integrity: no replica stores, and no client reads, a value that no client wrote.
//!
//! A store that propagates the newest version also propagates a forged or corrupt value, so
//! agreement among replicas proves nothing. A faulty node can also return a value that no replica
//! stores, so every read is checked too.

use std::collections::BTreeSet;

use faultlab_sim::client::DELETED;
use faultlab_sim::event_and_timer_text::format_value;
use faultlab_sim::{ClientReport, EventKind, Op, Outcome, ProtocolEvent, Record, StoredVersion};
use imbl::{OrdMap, OrdSet};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "integrity",
    grade: Severity::Breach,
    says: "No node stores or returns a value that no client wrote.",
    hears: Subscriptions::COPIES.and(Subscriptions::CALLS).and(Subscriptions::PROBES),
    make: |_, _| Box::new(Integrity::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "integrity",
    violation: "corrupt value",
    is_safety: true,
    class: None,
    headline: Headline::safety(7, "CORRUPT", "No client wrote that value."),
};

/// Tracks the values that clients wrote, and the keys for which a violation has already been
/// reported.
#[derive(Clone, Debug, Default)]
struct Integrity {
    /// Maps each written value to its key. Values are unique within a run.
    written: OrdMap<u64, u64>,
    /// Keys that a client deleted.
    deleted: OrdSet<u64>,
    reported_keys: BTreeSet<u64>,
}

impl Oracle for Integrity {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, _: &GroundTruth, out: &mut Vec<Signal>) {
        match &record.what {
            EventKind::Client(ClientReport::Called { op, .. }) => self.record_request(*op),
            EventKind::Client(ClientReport::Returned {
                op,
                outcome: Outcome::Read(Some(value)),
                ..
            }) => self.check_read(record, op.key(), *value, out),
            // A node reports one version when it stores it, and all of them after a restart.
            EventKind::Noted(ProtocolEvent::ValueStored(stored)) => {
                self.check_stored_version(record, stored, out);
            }
            EventKind::Noted(ProtocolEvent::Found(recovered)) => {
                for stored in recovered.iter() {
                    self.check_stored_version(record, stored, out);
                }
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl Integrity {
    fn record_request(&mut self, op: Op) {
        let Op::Write { key, value } = op else { return };
        if value == DELETED {
            self.deleted.insert(key);
        } else {
            self.written.insert(value, key);
        }
    }

    fn check_read(&mut self, record: &Record, key: u64, value: u64, out: &mut Vec<Signal>) {
        let Some(client) = record.who else { return };
        if self.was_written(key, value) || self.reported_keys.contains(&key) {
            return;
        }
        self.reported_keys.insert(key);

        let text =
            format!("{client} reads k{key} = {}, which no client wrote", format_value(value));
        out.push(KIND.raised(record, Subject::Key(key), &[record.id], text));
    }

    fn check_stored_version(
        &mut self,
        record: &Record,
        stored: &StoredVersion,
        out: &mut Vec<Signal>,
    ) {
        let StoredVersion { key, value, .. } = *stored;
        let Some(node) = record.who else { return };
        if self.was_written(key, value) || self.reported_keys.contains(&key) {
            return;
        }
        self.reported_keys.insert(key);

        let text = match value {
            DELETED => format!("{node} marks k{key} as deleted, but no client deleted it"),
            _ => format!("{node} has k{key} = {}, which no client wrote", format_value(value)),
        };
        out.push(KIND.raised(record, Subject::Key(key), &[record.id], text));
    }

    fn was_written(&self, key: u64, value: u64) -> bool {
        match value {
            DELETED => self.deleted.contains(&key),
            _ => self.written.get(&value) == Some(&key),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn unwritten_values_are_reported_once_per_key() {
        let script = "0 c1 calls 1 write 2 9; 1 n1 holds 2 5.n1 9; 2 n2 holds 2 6.n2 8; \
                     3 n1 holds 2 6.n2 8; 4 n1 holds 3 5.n1 9; 5 n3 finds 4:1.n3:0";
        assert_eq!(
            signals("integrity", 3, script),
            [
                "0.002s + k2: n2 has k2 = 8, which no client wrote",
                "0.004s + k3: n1 has k3 = 9, which no client wrote",
                "0.005s + k4: n3 marks k4 as deleted, but no client deleted it",
            ]
        );
    }

    #[test]
    fn reads_are_checked_and_requested_deletes_are_valid() {
        let script = "0 c1 calls 1 write 2 0; 1 n1 holds 2 5.n1 0; 2 c1 calls 2 read 2; \
                     3 c1 returns 2 7";
        assert_eq!(
            signals("integrity", 3, script),
            ["0.003s + k2: c1 reads k2 = 7, which no client wrote"]
        );
    }
}
