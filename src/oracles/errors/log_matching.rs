//! Log matching: if two logs contain an entry with the same index and term, then the logs are
//! identical in all entries up through that index (Raft Fig. 3, §5.3).
//!
//! A chain hash summarizes all entries up through an index. The oracle stores one hash per slot and
//! term, and compares the logs themselves only if it sees a different one.

use std::collections::BTreeSet;

use imbl::OrdMap;

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::{describe_distinctly, describe_entry};
use crate::oracles::state::log_tracker::{Entry, Log};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::collections::ChunkedList;
use crate::sim::{Address, EventKind, ProtocolEvent, Record};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "log matching",
    grade: Severity::Breach,
    says: "If two logs have an entry with the same index and term, they are identical up to that \
           entry (Raft Fig. 3, \
           §5.3).",
    hears: Subscriptions::LOGS,
    make: |_, _| Box::new(LogMatching::default()),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "log matching",
    violation: "log mismatch",
    is_safety: true,
    class: None,
    headline: Headline::safety(140, "DIVERGED", "Log matching is violated."),
};

/// The log matching oracle. For each (index, term), it stores a hash of the log up to that entry.
/// `first_hash_by_index` holds the hash for the first term seen at each index, which is usually the
/// only one. `other_term_hashes` holds the hashes for any other terms.
#[derive(Clone, Debug, Default)]
struct LogMatching {
    first_hash_by_index: ChunkedList<(u64, u64)>,
    other_term_hashes: OrdMap<(u64, u64), u64>,
    reported_pairs: BTreeSet<(Address, Address)>,
}

impl LogMatching {
    /// Stores the hash of the log up to and including this entry. Returns whether a different hash
    /// was already stored for the same index and term.
    fn record_hash_conflicts(&mut self, slot: u64, entry: &Entry) -> bool {
        let (epoch, chain) = (entry.slot.epoch, entry.chain);
        let index = slot as usize - 1;
        if index == self.first_hash_by_index.len() {
            self.first_hash_by_index.push((epoch, chain));
            return false;
        }
        match self.first_hash_by_index.get(index) {
            Some(&(seen, old)) if seen == epoch => {
                if old != chain {
                    self.first_hash_by_index[index] = (epoch, chain);
                }
                old != chain
            }
            _ => {
                self.other_term_hashes.insert((slot, epoch), chain).is_some_and(|old| old != chain)
            }
        }
    }

    fn check_entry(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        (who, slot, entry): (Address, u64, &Entry),
        out: &mut Vec<Signal>,
    ) {
        if !self.record_hash_conflicts(slot, entry) {
            return;
        }
        for (other, member) in truth.members().filter(|(other, m)| *other != who && m.lives()) {
            let Some(theirs) = member.log.get(slot) else { continue };
            let pair = (who.min(other), who.max(other));
            if theirs.slot.epoch == entry.slot.epoch
                && theirs.chain != entry.chain
                && self.reported_pairs.insert(pair)
            {
                let [ours, theirs_is] =
                    describe_distinctly(entry.slot, theirs.slot, describe_entry);
                let (epoch, evidence) = (entry.slot.epoch, [theirs.event, record.id]);
                let text = if entry.slot == theirs.slot {
                    format!(
                        "{who} and {other} agree on log entry {slot}, but not on the entries \
                         before \
                             it"
                    )
                } else {
                    let both = format!("{ours} on {who} but {theirs_is} on {other}");
                    format!("log entry {slot} of term {epoch} is {both}")
                };
                out.push(KIND.raised(record, Subject::Pair(pair.0, pair.1), &evidence, text));
            }
        }
    }

    /// Returns whether `log` is identical to one that has already been checked, judging by the hash
    /// at its last entry.
    fn is_already_checked(&self, log: &Log) -> bool {
        let Some(last) = log.get(log.len()) else { return true };
        self.first_hash_by_index.get(log.len() as usize - 1) == Some(&(last.slot.epoch, last.chain))
    }
}

impl Oracle for LogMatching {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let EventKind::Noted(note) = &record.what else { return };
        let Some(who) = record.who else { return };
        let Some(member) = truth.member(who) else { return };
        match note {
            ProtocolEvent::Appended { slot, .. } => {
                if let Some(entry) = truth.appended() {
                    self.check_entry(record, truth, (who, *slot, entry), out);
                }
            }
            ProtocolEvent::Restored(_) if !self.is_already_checked(&member.log) => {
                for slot in 1..=member.log.len() {
                    if let Some(entry) = member.log.get(slot) {
                        self.check_entry(record, truth, (who, slot, entry), out);
                    }
                }
            }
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
    fn two_entries_of_one_slot_and_term_differ() {
        let script = "0 n1 appends 1 1 c1#1; 1 n2 appends 1 1 c1#1; 2 n1 appends 2 1 c1#2; \
                     3 n2 appends 2 1 c2#1; 4 n2 appends 3 1 noop; 5 n1 appends 3 1 noop";
        assert_eq!(
            signals("log matching", 3, script),
            ["0.003s + n1 and n2: log entry 2 of term 1 is c2#1 on n2 but c1#2 on n1"]
        );
    }

    #[test]
    fn what_precedes_equal_entries_must_be_equal_too() {
        let script = "0 n1 appends 1 1 c1#1; 1 n2 appends 1 2 c1#1; 2 n1 appends 2 3 noop; \
                     3 n2 appends 2 3 noop";
        assert_eq!(
            signals("log matching", 3, script),
            ["0.003s + n1 and n2: n2 and n1 agree on log entry 2, but not on the entries \
                 before it"]
        );
    }

    #[test]
    fn different_terms_and_truncated_entries_do_not_conflict() {
        let script =
            "0 n1 appends 1 1 c1#1; 1 n2 appends 1 2 c2#1; 2 n2 cuts 1; 3 n3 appends 1 2 noop";
        assert_eq!(signals("log matching", 3, script), Vec::<String>::new());
    }

    #[test]
    fn a_restored_log_is_checked() {
        let script = "0 n1 appends 1 1 c1#1; 1 n1 down; 2 n2 appends 1 1 c2#1; 3 n1 up; \
                     3 n1 boots; 3 n1 restores 1:c1#1";
        assert_eq!(
            signals("log matching", 3, script),
            ["0.003s + n1 and n2: log entry 1 of term 1 is c1#1 on n1 but c2#1 on n2"]
        );
    }
}
