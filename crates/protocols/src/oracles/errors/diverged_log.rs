//! Divergent log: a node has an entry that conflicts with the committed one, or that the current
//! leader lacks (Raft §5.3, Fig. 7).
//!
//! Leader crashes leave such uncommitted suffixes behind, and log repair removes them. Until then,
//! the node stores entries that will never be used.
//!
//! The two cases are checked differently. A conflict with the committed log is looked up whenever a
//! log changes. The suffix that the leader lacks is computed only at an election or a restart, and
//! is remembered until the node removes it or crashes.

use std::collections::BTreeSet;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, EventId, EventKind, ProcessState, ProtocolEvent, Record, Role};

use crate::oracles::display_names::Property;
use crate::oracles::finding::{describe_distinctly, describe_entry};
use crate::oracles::state::log_tracker::{Decision, Entry};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "diverged log",
    grade: Severity::Deviation,
    says: "Every log entry is either committed or present in the leader's log (Raft §5.3, Fig. 7).",
    hears: Subscriptions::LOGS
        .and(Subscriptions::DECISIONS)
        .and(Subscriptions::ROLES)
        .and(Subscriptions::LIVES),
    make: |_, _| Box::new(DivergedLog::default()),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no divergent log",
    violation: "divergent log",
    is_safety: false,
    class: None,
    headline: None,
};

/// The entries at the end of a node's log that the leader does not have. The oracle computes them
/// when a leader is elected or the node restarts.
#[derive(Clone, Copy, Debug)]
struct DivergentSuffix {
    /// The first log index at which the node's log differs from the leader's.
    first_index: u64,
    leader: Address,
    /// The leader's term.
    term: u64,
    /// The record at which the leader took office.
    election: EventId,
}

/// The divergent-log oracle. It tracks each node's log suffix that the leader lacks, and the nodes
/// currently reported as divergent.
#[derive(Clone, Debug, Default)]
struct DivergedLog {
    suffixes: SmallMap<Address, DivergentSuffix>,
    divergent: BTreeSet<Address>,
}

impl Oracle for DivergedLog {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        if let Some(restarted) = truth.just_restarted() {
            self.compare_with_leader(truth, restarted);
            self.check_log(record, truth, restarted, out);
        }

        let Some(node) = record.who else { return };
        match &record.what {
            EventKind::Noted(ProtocolEvent::Appended { .. } | ProtocolEvent::Truncated { .. }) => {
                // If this record cut the log at or before the suffix's start, the suffix is gone.
                if let Some(truncation) = truth.last_truncation()
                    && let Some(suffix) = self.suffixes.get(&node)
                    && truncation.slot <= suffix.first_index
                {
                    self.suffixes.remove(&node);
                }
                self.check_log(record, truth, node, out);
            }
            // An entry is committed for the first time, and may conflict with any node's log.
            EventKind::Noted(ProtocolEvent::Decided { .. }) if truth.first_decided().is_some() => {
                for other in correct_nodes(truth) {
                    self.check_log(record, truth, other, out);
                }
            }
            // A leader takes office in the highest term so far, so compare every log with its log.
            EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch })
                if truth.last_led().is_some_and(|(newest_epoch, _)| newest_epoch == *epoch) =>
            {
                for other in correct_nodes(truth) {
                    self.compare_with_leader(truth, other);
                    self.check_log(record, truth, other, out);
                }
            }
            // A crashed node does not count as divergent. It is checked again when it restarts.
            EventKind::StateChanged(ProcessState::Down) => {
                self.suffixes.remove(&node);
                self.check_log(record, truth, node, out);
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl DivergedLog {
    /// Recomputes the suffix of a node's log that the leader of the highest term lacks.
    fn compare_with_leader(&mut self, truth: &GroundTruth, node: Address) {
        self.suffixes.remove(&node);

        let Some((term, election)) = truth.last_led() else { return };
        let leader = election.leader;
        let Some(leader_state) = truth.member(leader) else { return };
        let Some(member) = truth.member(node) else { return };
        let is_still_leader = leader_state.role == Role::Leader && leader_state.epoch == term;
        if !is_still_leader || node == leader || !member.is_alive() {
            return;
        }

        let common_len = member.log.common(&leader_state.log);
        if common_len < member.log.len() {
            let suffix = DivergentSuffix {
                first_index: common_len + 1,
                leader,
                term,
                election: leader_state.took_role,
            };
            self.suffixes.insert(node, suffix);
        }
    }

    /// Raises a finding if a node's log has become divergent, or clears it if it no longer is.
    fn check_log(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        node: Address,
        out: &mut Vec<Signal>,
    ) {
        let Some(member) = truth.member(node) else { return };
        let log = &member.log;
        // The node's log conflicts with the committed log if the two stop matching before the
        // shorter one ends.
        let committed_len = truth.logs().len();
        let conflicts_with_commit = log.matching_prefix_len() < log.len().min(committed_len);
        let suffix = self.suffixes.get(&node);

        let is_divergent = member.is_alive() && (conflicts_with_commit || suffix.is_some());
        if !is_divergent {
            if self.divergent.remove(&node) {
                out.push(KIND.cleared(record, Subject::Node(node)));
            }
            return;
        }
        let is_newly_divergent = self.divergent.insert(node);
        if !is_newly_divergent {
            return;
        }

        if conflicts_with_commit {
            let index = log.matching_prefix_len() + 1;
            if let Some(entry) = log.get(index)
                && let Some(commit) = truth.logs().get(index)
            {
                let text = describe_conflict(node, index, entry, commit);
                let evidence = [entry.event, commit.event];
                out.push(KIND.raised(record, Subject::Node(node), &evidence, text));
            }
        } else if let Some(suffix) = suffix
            && let Some(entry) = log.get(suffix.first_index)
        {
            let text = describe_suffix(node, entry, suffix);
            let evidence = [entry.event, suffix.election];
            out.push(KIND.raised(record, Subject::Node(node), &evidence, text));
        }
    }
}

/// Iterates over the nodes that have never been Byzantine. Only their logs are known.
fn correct_nodes(truth: &GroundTruth) -> impl Iterator<Item = Address> {
    truth.members().map(|(node, _)| node).filter(|node| truth.was_never_byzantine(*node))
}

/// Describes an entry that differs from the one committed at its index.
fn describe_conflict(node: Address, index: u64, entry: &Entry, commit: &Decision) -> String {
    let [stored, committed] = describe_distinctly(entry.slot, commit.entry, describe_entry);
    format!(
        "{node} has {stored} from term {} at log index {index}, but {committed} from term {} was \
         committed there",
        entry.slot.epoch, commit.entry.epoch
    )
}

/// Describes the first entry of a suffix that the leader lacks.
fn describe_suffix(node: Address, entry: &Entry, suffix: &DivergentSuffix) -> String {
    let DivergentSuffix { first_index, leader, term, .. } = suffix;
    format!(
        "{node} has {} from term {} at log index {first_index}, which {leader}, the leader of \
         term {term}, does not have",
        describe_entry(entry.slot),
        entry.slot.epoch
    )
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn suffix_missing_from_the_new_leader_diverges_until_truncated() {
        let script = "0 n1 leads 1; 1 n1 appends 1 1 noop; 1 n2 appends 1 1 noop; \
                     2 n1 appends 2 1 c1#1; 3 n2 leads 2; 4 n2 appends 2 2 noop; 5 n1 follows 2; \
                     6 n1 cuts 2; 7 n1 appends 2 2 noop";
        assert_eq!(
            signals("diverged log", 3, script),
            [
                "0.003s + n1: n1 has c1#1 from term 1 at log index 2, which n2, the leader of \
                 term 2, does not have",
                "0.006s - n1",
            ]
        );
    }

    #[test]
    fn an_entry_that_is_not_the_decided_one_has_diverged() {
        let script = "0 n3 appends 1 1 c1#1; 1 n1 appends 1 2 c2#1; 2 n1 decides 1 2 c2#1; \
                     3 n3 appends 2 1 c1#2; 4 n3 appends 1 2 c2#1";
        assert_eq!(
            signals("diverged log", 3, script),
            [
                "0.002s + n3: n3 has c1#1 from term 1 at log index 1, but c2#1 from term 2 was \
                 committed there",
                "0.004s - n3",
            ]
        );
    }

    #[test]
    fn crashed_leaders_suffix_is_reported_on_restart() {
        let script = "0 n1 leads 1; 1 n1 appends 1 1 c1#1; 2 n1 down; 3 n2 leads 2; 4 n1 up; \
                     4 n1 boots; 5 n1 restores 1:c1#1; 6 n1 down";
        assert_eq!(
            signals("diverged log", 3, script),
            [
                "0.005s + n1: n1 has c1#1 from term 1 at log index 1, which n2, the leader of \
                 term 2, does not have",
                "0.006s - n1",
            ]
        );
    }

    #[test]
    fn a_lagging_log_is_not_divergent() {
        let script = "0 n1 leads 1; 1 n1 appends 1 1 noop; 2 n1 appends 2 1 c1#1; \
                     3 n2 appends 1 1 noop; 4 n1 decides 1 1 noop; 5 n1 decides 2 1 c1#1; \
                     6 n1 leads 2";
        assert_eq!(signals("diverged log", 3, script), Vec::<String>::new());
    }
}
