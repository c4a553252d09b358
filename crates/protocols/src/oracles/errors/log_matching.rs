//! Log matching: if two logs contain an entry with the same index and term, then the logs are
//! identical in all entries up through that index (Raft Fig. 3, §5.3).
//!
//! A chain hash summarizes all entries up through an index. The oracle stores one hash per index
//! and term, and compares the logs themselves only if it sees a different one.

use std::collections::BTreeSet;

use faultlab_sim::collections::ChunkedList;
use faultlab_sim::{Address, EventKind, ProtocolEvent, Record};
use imbl::OrdMap;

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::{describe_distinctly, describe_entry};
use crate::oracles::state::log_tracker::{Entry, Log};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "log matching",
    grade: Severity::Breach,
    says: "If two logs have an entry with the same index and term, they are identical up to that \
           entry (Raft Fig. 3, §5.3).",
    hears: Subscriptions::LOGS,
    make: |_, _| Box::new(LogMatching::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "log matching",
    violation: "log mismatch",
    is_safety: true,
    class: None,
    headline: Headline::safety(140, "DIVERGED", "Log matching is violated."),
};

/// The term of a log entry, and the hash of the log up to and including it.
#[derive(Clone, Copy, Debug, PartialEq)]
struct PrefixHash {
    term: u64,
    hash: u64,
}

impl PrefixHash {
    const fn of(entry: &Entry) -> PrefixHash {
        PrefixHash { term: entry.slot.epoch, hash: entry.chain }
    }
}

/// The log matching oracle. For each index and term, it stores a hash of the log up to that entry.
#[derive(Clone, Debug, Default)]
struct LogMatching {
    /// The hash for the first term seen at each index, which is usually the only one. Log index 1
    /// is at position 0.
    first_term_hashes: ChunkedList<PrefixHash>,
    /// The hashes for any other terms, by index and term.
    other_term_hashes: OrdMap<(u64, u64), u64>,
    reported_pairs: BTreeSet<(Address, Address)>,
}

impl Oracle for LogMatching {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let EventKind::Noted(event) = &record.what else { return };
        let Some(node) = record.who else { return };
        let Some(member) = truth.member(node) else { return };
        match event {
            ProtocolEvent::Appended { slot: index, .. } => {
                if let Some(entry) = truth.appended() {
                    self.check_entry(record, truth, *index, entry, out);
                }
            }
            // A restarted node has read its log from disk. Unless the log is known, check all of
            // it.
            ProtocolEvent::Restored(_) if !self.is_already_checked(&member.log) => {
                for index in 1..=member.log.len() {
                    if let Some(entry) = member.log.get(index) {
                        self.check_entry(record, truth, index, entry, out);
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

impl LogMatching {
    /// Returns whether `log` is identical to one that has already been checked, judging by the hash
    /// at its last entry.
    fn is_already_checked(&self, log: &Log) -> bool {
        let Some(last) = log.get(log.len()) else { return true };
        self.first_term_hashes.get(log.len() as usize - 1) == Some(&PrefixHash::of(last))
    }

    /// Checks an entry that `record` added to a node's log against the logs of the other nodes.
    fn check_entry(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        index: u64,
        entry: &Entry,
        out: &mut Vec<Signal>,
    ) {
        let prefix = PrefixHash::of(entry);
        let previous_hash = self.replace_hash(index, prefix);
        if previous_hash.is_none_or(|previous| previous == prefix.hash) {
            return;
        }

        let Some(node) = record.who else { return };
        // Some log had a different hash at this index and term. Find the live nodes that still do.
        for (peer, member) in truth.members() {
            if peer == node || !member.is_alive() {
                continue;
            }
            let Some(peer_entry) = member.log.get(index) else { continue };
            let peer_prefix = PrefixHash::of(peer_entry);
            if peer_prefix.term != prefix.term || peer_prefix.hash == prefix.hash {
                continue;
            }
            if self.reported_pairs.insert((node.min(peer), node.max(peer))) {
                let text = describe_mismatch(index, node, entry, peer, peer_entry);
                let evidence = [peer_entry.event, record.id];
                out.push(KIND.raised(record, Subject::pair(node, peer), &evidence, text));
            }
        }
    }

    /// Stores the hash of the log up to `index`. Returns the hash that was stored for the same
    /// index and term before, if any.
    fn replace_hash(&mut self, index: u64, prefix: PrefixHash) -> Option<u64> {
        let position = index as usize - 1;
        // This is the first entry that any node has had at this index.
        if position == self.first_term_hashes.len() {
            self.first_term_hashes.push(prefix);
            return None;
        }
        match self.first_term_hashes.get(position) {
            Some(&previous) if previous.term == prefix.term => {
                if previous.hash != prefix.hash {
                    self.first_term_hashes[position] = prefix;
                }
                Some(previous.hash)
            }
            _ => self.other_term_hashes.insert((index, prefix.term), prefix.hash),
        }
    }
}

/// Describes two logs that have an entry with the same index and term, but differ up to it.
fn describe_mismatch(
    index: u64,
    node: Address,
    entry: &Entry,
    peer: Address,
    peer_entry: &Entry,
) -> String {
    if entry.slot == peer_entry.slot {
        return format!(
            "{node} and {peer} agree on log entry {index}, but not on the entries before it"
        );
    }
    let term = entry.slot.epoch;
    let [value, peer_value] = describe_distinctly(entry.slot, peer_entry.slot, describe_entry);
    format!("log entry {index} of term {term} is {value} on {node} but {peer_value} on {peer}")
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
