//! Leader completeness: if an entry is committed in a given term, it is present in the logs of the
//! leaders of all higher-numbered terms (Raft Fig. 3, §5.4).
//!
//! An entry's commit term is the term of the first node that reported it as committed.

use std::collections::BTreeSet;

use faultlab_sim::{Address, EventKind, ProtocolEvent, Record, Role};
use imbl::OrdMap;

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::describe_entry;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "leader completeness",
    grade: Severity::Breach,
    says: "Every leader of a later term has all committed entries in its log (Raft Fig. 3, §5.4).",
    hears: Subscriptions::ROLES.and(Subscriptions::DECISIONS),
    make: |_, _| Box::new(LeaderCompleteness::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "leader completeness",
    violation: "lost committed entry",
    is_safety: true,
    class: None,
    headline: Headline::safety(120, "LOST ENTRY", "The new leader lacks a committed entry."),
};

/// Tracks the terms whose leader lacked a committed entry.
#[derive(Clone, Debug, Default)]
struct LeaderCompleteness {
    /// The first leader of each term.
    first_leaders: OrdMap<u64, Address>,
    reported_terms: BTreeSet<u64>,
}

impl Oracle for LeaderCompleteness {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(node) = record.who else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch: term }) => {
                // A leader must have all entries committed in earlier terms. The term's first
                // leader must also have those committed in this term, because it may be taking
                // office a second time, for example after a restart.
                let first_leader = *self.first_leaders.entry(term).or_insert(node);
                let commit_term = if first_leader == node { term } else { term.saturating_sub(1) };
                self.check_leader(record, truth, node, commit_term, out);
            }
            // A leader of an earlier term may commit an entry after its successor was elected, so
            // check the later leaders again on every new commit.
            EventKind::Noted(ProtocolEvent::Decided { .. }) if truth.first_decided().is_some() => {
                let commit_term = truth.member(node).map_or(0, |member| member.epoch);
                for &leader in truth.current_leaders() {
                    if truth.member(leader).is_some_and(|member| member.epoch > commit_term) {
                        self.check_leader(record, truth, leader, commit_term, out);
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

impl LeaderCompleteness {
    /// Checks that `leader` has all entries that were committed in `commit_term` or earlier.
    fn check_leader(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        leader: Address,
        commit_term: u64,
        out: &mut Vec<Signal>,
    ) {
        let Some(member) = truth.member(leader) else { return };
        // Find the first index at which the leader's log departs from the committed log. The leader
        // may lack that entry if it was committed after `commit_term`, or not at all.
        let missing_index = member.log.matching_prefix_len() + 1;
        if missing_index > truth.logs().decided_up_to(commit_term) {
            return;
        }
        let Some(commit) = truth.logs().get(missing_index) else { return };

        let term = member.epoch;
        if self.reported_terms.insert(term) {
            let text = format!(
                "{leader} is the leader of term {term}, but lacks log entry {missing_index} ({}), \
                 committed in term {}",
                describe_entry(commit.entry),
                commit.epoch
            );
            let evidence = [commit.event, member.took_role];
            out.push(KIND.raised(record, Subject::Epoch(term), &evidence, text));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn leader_without_a_committed_entry_is_a_violation() {
        let script = "0 n1 leads 1; 1 n1 appends 1 1 c1#1; 2 n1 decides 1 1 c1#1; 3 n3 leads 2; \
                     4 n3 leads 2";
        assert_eq!(
            signals("leader completeness", 3, script),
            ["0.003s + term 2: n3 is the leader of term 2, but lacks log entry 1 (c1#1), \
                 committed in term 1"]
        );
    }

    #[test]
    fn an_entry_that_is_decided_late_must_be_there_too() {
        let script = "0 n1 leads 1; 1 n1 appends 1 1 c1#1; 2 n3 leads 2; 3 n1 decides 1 1 c1#1";
        assert_eq!(
            signals("leader completeness", 3, script),
            ["0.003s + term 2: n3 is the leader of term 2, but lacks log entry 1 (c1#1), \
                 committed in term 1"]
        );
    }

    #[test]
    fn a_second_leader_of_the_same_term_breaks_another_property() {
        let script = "0 n1 leads 1; 1 n1 appends 1 1 c1#1; 2 n1 decides 1 1 c1#1; 3 n3 leads 1";
        assert_eq!(signals("leader completeness", 3, script), Vec::<String>::new());
        assert_eq!(signals("election safety", 3, script).len(), 1);
    }

    #[test]
    fn leading_a_term_again_without_its_commits_is_a_violation() {
        let script = "0 n1 leads 1; 1 n1 appends 1 1 c1#1; 2 n1 decides 1 1 c1#1; 3 n1 down; \
                     5 n1 up; 5 n1 boots; 6 n1 leads 1";
        assert_eq!(signals("leader completeness", 3, script).len(), 1);
    }

    #[test]
    fn complete_or_earlier_term_leader_is_allowed() {
        let script = "0 n1 leads 3; 1 n1 appends 1 3 c1#1; 1 n2 appends 1 3 c1#1; \
                     2 n1 decides 1 3 c1#1; 3 n2 leads 4; 4 n3 leads 2";
        assert_eq!(signals("leader completeness", 3, script), Vec::<String>::new());
    }
}
