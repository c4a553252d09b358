//! Divergent log: a node has an entry that conflicts with the committed one, or that the current
//! leader lacks (Raft §5.3, Fig. 7).
//!
//! Leader crashes leave such uncommitted suffixes behind, and log repair removes them. Until then,
//! the node stores entries that will never be used.

use std::collections::BTreeSet;

use crate::oracles::display_names::Property;
use crate::oracles::finding::{describe_distinctly, describe_entry};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, EventId, EventKind, ProcessState, ProtocolEvent, Record, Role};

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
    /// The last log index at which the node's log matches the leader's.
    last_matching_index: u64,
    leader: Address,
    epoch: u64,
    elected: EventId,
}

/// The divergent-log oracle. It tracks each node's log suffix that the leader lacks, and the nodes
/// currently reported as divergent.
#[derive(Clone, Debug, Default)]
struct DivergedLog {
    tails: SmallMap<Address, DivergentSuffix>,
    divergent: BTreeSet<Address>,
}

impl DivergedLog {
    /// Compares a node's log with that of the leader of the highest epoch.
    fn compare(&mut self, truth: &GroundTruth, who: Address) {
        self.tails.remove(&who);
        let Some((epoch, led)) = truth.last_led() else { return };
        let (Some(member), Some(leader)) = (truth.member(who), truth.member(led.by)) else {
            return;
        };
        let leads = leader.role == Role::Leader && leader.epoch == epoch;
        if leads && led.by != who && member.lives() {
            let last_matching_index = member.log.common(&leader.log);
            if last_matching_index < member.log.len() {
                let tail = DivergentSuffix {
                    last_matching_index,
                    leader: led.by,
                    epoch,
                    elected: leader.took_role,
                };
                self.tails.insert(who, tail);
            }
        }
    }

    fn check_log(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        who: Address,
        out: &mut Vec<Signal>,
    ) {
        let Some(member) = truth.member(who) else { return };
        let against_decided =
            member.log.matching_prefix_len() < member.log.len().min(truth.logs().len());
        let tail = self.tails.get(&who);
        if !member.lives() || (!against_decided && tail.is_none()) {
            if !self.divergent.is_empty() && self.divergent.remove(&who) {
                out.push(KIND.cleared(record, Subject::Node(who)));
            }
            return;
        }
        if !self.divergent.insert(who) {
            return;
        }
        let slot = match tail {
            Some(tail) if !against_decided => tail.last_matching_index + 1,
            _ => member.log.matching_prefix_len() + 1,
        };
        let Some(entry) = member.log.get(slot) else { return };
        let (what, epoch) = (describe_entry(entry.slot), entry.slot.epoch);
        let (text, against) = match (tail, truth.logs().get(slot)) {
            (_, Some(decision)) if against_decided => {
                let [what, decided] =
                    describe_distinctly(entry.slot, decision.entry, describe_entry);
                let term = decision.entry.epoch;
                let but = format!("but {decided} from term {term} was committed there");
                (
                    format!("{who} has {what} from term {epoch} at log index {slot}, {but}"),
                    decision.event,
                )
            }
            (Some(tail), _) => {
                let (leader, term) = (tail.leader, tail.epoch);
                let which = format!("which {leader}, the leader of term {term}, does not have");
                (
                    format!("{who} has {what} from term {epoch} at log index {slot}, {which}"),
                    tail.elected,
                )
            }
            _ => return,
        };
        out.push(KIND.raised(record, Subject::Node(who), &[entry.event, against], text));
    }

    fn check_all_logs(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        for (who, _) in truth.members().filter(|(who, _)| truth.knows(*who)) {
            self.check_log(record, truth, who, out);
        }
    }
}

impl Oracle for DivergedLog {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        if let Some(reborn) = truth.just_restarted() {
            self.compare(truth, reborn);
            self.check_log(record, truth, reborn, out);
        }
        let Some(who) = record.who else { return };
        match &record.what {
            EventKind::Noted(ProtocolEvent::Appended { .. } | ProtocolEvent::Truncated { .. }) => {
                if let Some(cut) = truth.last_truncation()
                    && self
                        .tails
                        .get(&who)
                        .is_some_and(|tail| cut.slot <= tail.last_matching_index + 1)
                {
                    self.tails.remove(&who);
                }
                self.check_log(record, truth, who, out);
            }
            EventKind::Noted(ProtocolEvent::Decided { .. }) if truth.first_decided().is_some() => {
                self.check_all_logs(record, truth, out);
            }
            EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch })
                if truth.last_led().is_some_and(|(newest, _)| newest == *epoch) =>
            {
                for (other, _) in truth.members().filter(|(who, _)| truth.knows(*who)) {
                    self.compare(truth, other);
                }
                self.check_all_logs(record, truth, out);
            }
            EventKind::Life(ProcessState::Down) => {
                self.tails.remove(&who);
                self.check_log(record, truth, who, out);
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
