//! Durability: an acknowledged write is never lost.
//!
//! A write is lost when a node that lacks it becomes leader, because followers truncate their logs
//! to match. It is also lost when a different entry is committed in its slot. Neither case requires
//! a read to be detected.

use std::collections::BTreeSet;

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::finding::{describe_entry, request_for_key};
use crate::oracles::state::log_tracker::Decision;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::{Address, EventKind, ProtocolEvent, Record, Role};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "durable",
    grade: Severity::Failure,
    says: "An acknowledged write is never lost.",
    hears: Subscriptions::ROLES.and(Subscriptions::DECISIONS),
    make: |_, _| Box::new(Durable::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "durability",
    violation: "lost write",
    is_safety: true,
    class: Some(FailureClass::Value),
    headline: Headline::safety(10, "LOST WRITE", "Durability is violated."),
};

/// Maximum number of lost writes reported per election, oldest first. One election can lose a whole
/// log.
const REPORTED_WRITES_MAX: usize = 8;

/// The durability oracle. It records the acknowledged writes that were later lost.
#[derive(Clone, Debug, Default)]
struct Durable {
    /// The request keys (`CallId::key`) of the lost writes.
    lost: BTreeSet<u64>,
}

impl Oracle for Durable {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(node) = record.who else { return };
        match record.what {
            EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch }) => {
                self.check_new_leader(record, truth, node, epoch, out);
            }
            EventKind::Noted(ProtocolEvent::Decided { slot, entry }) => {
                // If the slot was committed before with another request, that request is
                // overwritten.
                let was_already_decided = truth.first_decided().is_none();
                if was_already_decided
                    && let Some(first) = truth.decision()
                    && first.entry.value != entry.value
                {
                    let other = describe_entry(entry);
                    let cause = format!("{node} committed {other} in its place (log entry {slot})");
                    self.report_loss(record, first, &cause, out);
                }
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl Durable {
    /// Reports the acknowledged writes that the new leader of `epoch` lacks.
    fn check_new_leader(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        leader: Address,
        epoch: u64,
        out: &mut Vec<Signal>,
    ) {
        let Some(member) = truth.member(leader) else { return };
        let log = &member.log;
        let committed = truth.logs();

        // Check only the writes committed up to this leader's `epoch`. A node can win an old
        // election late, and is not required to have entries from newer epochs.
        let up_to = committed.acknowledged().min(committed.decided_up_to(epoch));
        // Beyond the prefix that matches the committed log, find the acknowledged entries that the
        // leader lacks or has in a different form.
        let lost = committed.acknowledged_in(log.matching_prefix_len(), up_to).filter(
            |(slot, decision)| log.get(*slot).is_none_or(|entry| entry.slot != decision.entry),
        );
        for (slot, decision) in lost.take(REPORTED_WRITES_MAX) {
            let term = truth.epoch_word();
            let cause =
                format!("{leader}, the leader of {term} {epoch}, lacks it (log entry {slot})");
            self.report_loss(record, decision, &cause, out);
        }
    }

    /// Reports the loss of a committed entry, if it is an acknowledged write that has not been
    /// reported yet.
    fn report_loss(
        &mut self,
        record: &Record,
        decision: &Decision,
        cause: &str,
        out: &mut Vec<Signal>,
    ) {
        let Some(ack_event) = decision.acknowledged else { return };
        let Some((client, serial)) = request_for_key(decision.entry.value) else { return };
        if self.lost.insert(decision.entry.value) {
            let text = format!("write {client}#{serial} was acknowledged, but {cause}");
            let subject = Subject::Call(client, serial);
            out.push(KIND.raised(record, subject, &[ack_event, record.id], text));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    const ACKED_WRITE: &str = "0 n1 leads 1; 0 c1 calls 1 write 2 9; 1 n1 appends 1 1 c1#1; \
                        2 n2 appends 1 1 c1#1; 3 n1 decides 1 1 c1#1; 4 c1 returns 1 ok; ";

    fn after(rest: &str) -> Vec<String> {
        signals("durable", 3, &format!("{ACKED_WRITE}{rest}"))
    }

    #[test]
    fn a_leader_that_lacks_an_acknowledged_write_loses_it() {
        assert_eq!(
            after("10 n3 leads 2; 20 n3 leads 3"),
            ["0.010s + c1#1: write c1#1 was acknowledged, but n3, the leader of term 2, lacks \
                 it (log entry 1)"]
        );
    }

    #[test]
    fn committing_another_entry_in_the_slot_loses_the_write() {
        assert_eq!(
            after("10 n3 appends 1 2 c2#1; 11 n3 decides 1 2 c2#1"),
            ["0.011s + c1#1: write c1#1 was acknowledged, but n3 committed c2#1 in its place \
                 (log entry 1)"]
        );
    }

    #[test]
    fn complete_or_older_epoch_leader_loses_nothing() {
        assert_eq!(after("10 n2 leads 2; 11 n2 decides 1 1 c1#1; 12 n3 leads 0"), [""; 0]);
    }

    #[test]
    fn an_unacknowledged_write_may_be_lost() {
        let script = "0 n1 leads 1; 0 c1 calls 1 write 2 9; 1 n1 appends 1 1 c1#1; \
                     3 n1 decides 1 1 c1#1; 4 c1 gives-up 1; 10 n3 leads 2";
        assert_eq!(signals("durable", 3, script), Vec::<String>::new());
    }
}
