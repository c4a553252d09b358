//! Durability: an acknowledged write is never lost.
//!
//! No read is needed to detect a loss. A write is lost if:
//!
//! - no node has it any more, or a newer value of its key;
//! - a node that lacks it in its log becomes leader, because followers truncate their logs to
//!   match; or
//! - a different entry is committed in its slot, before or after the acknowledgement arrives.

use std::collections::BTreeMap;

use faultlab_sim::{
    Address, ClientReport, EventId, EventKind, Outcome, ProtocolEvent, Record, Role, Slot,
};
use imbl::OrdSet;

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::finding::{describe_entry, request_for_key};
use crate::oracles::finding_facts::Request;
use crate::oracles::state::acknowledged_writes::{AcknowledgedWrites, REPORTED_WRITES_MAX};
use crate::oracles::state::log_tracker::Decision;
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "durable",
    grade: Severity::Failure,
    says: "An acknowledged write is never lost.",
    hears: Subscriptions::ROLES.and(Subscriptions::DECISIONS).and(AcknowledgedWrites::NEEDS),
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

#[derive(Clone, Debug, Default)]
struct Durable {
    writes: AcknowledgedWrites,
    /// The writes that have been reported.
    lost: OrdSet<Request>,
    /// The pending requests in whose slot another entry has been committed.
    displaced: BTreeMap<Request, Displacement>,
}

#[derive(Clone, Debug)]
struct Displacement {
    /// The record of the other entry's commit.
    event: EventId,
    cause: String,
}

impl Oracle for Durable {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let mut missing = self.writes.observe(record);
        missing.retain(|write| !self.lost.contains(&write.request));
        for write in missing.iter().take(REPORTED_WRITES_MAX) {
            self.lost.insert(write.request);
            out.push(write.signal(&KIND, record));
        }

        let Some(who) = record.who else { return };
        match record.what {
            // A Multi-Paxos leader reports no log, because it fetches the entries that it lacks.
            EventKind::Noted(ProtocolEvent::Role { role: Role::Leader, epoch })
                if truth.exposure().has_append =>
            {
                self.check_new_leader(record, truth, who, epoch, out);
            }
            // A general's order is no log entry: the commander may obey it alone.
            EventKind::Noted(ProtocolEvent::Decided { slot, entry })
                if !truth.facts.has_independent_orders =>
            {
                self.check_decision(record, truth, (who, slot, entry), out);
            }
            EventKind::Client(ClientReport::Returned { call, outcome, .. }) => {
                let request = (call.client, call.serial);
                if let Some(Displacement { event, cause }) = self.displaced.remove(&request)
                    && outcome == Outcome::Written
                {
                    self.report(record, request, &[event, record.id], &cause, out);
                }
            }
            EventKind::Client(ClientReport::Abandoned { call, .. }) => {
                self.displaced.remove(&(call.client, call.serial));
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
            let term = truth.epoch_name();
            let cause =
                format!("{leader}, the leader of {term} {epoch}, lacks it (log entry {slot})");
            self.report_if_acknowledged(record, decision, &cause, out);
        }
    }

    /// Checks whether `node` has committed `entry` in a slot that belongs to another request.
    fn check_decision(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        (node, slot, entry): (Address, u64, Slot),
        out: &mut Vec<Signal>,
    ) {
        let Some(first) = truth.decision() else { return };
        let is_conflict = first.entry.value != entry.value;
        // A retry of a displaced request has got a new slot.
        if (is_conflict || truth.first_decided().is_some())
            && let Some(request) = request_for_key(entry.value)
        {
            self.displaced.remove(&request);
        }
        if !is_conflict {
            return;
        }

        let other = describe_entry(entry);
        let cause = format!("{node} committed {other} in its place (log entry {slot})");
        self.report_if_acknowledged(record, first, &cause, out);
        if let Some(pending) = truth.history().pending(first.entry.value) {
            self.displaced.entry(pending.call).or_insert(Displacement { event: record.id, cause });
        }
    }

    fn report_if_acknowledged(
        &mut self,
        record: &Record,
        decision: &Decision,
        cause: &str,
        out: &mut Vec<Signal>,
    ) {
        if let Some(acknowledgement) = decision.acknowledged
            && let Some(request) = request_for_key(decision.entry.value)
        {
            self.report(record, request, &[acknowledgement, record.id], cause, out);
        }
    }

    /// Reports the loss of a write, unless it has been reported before.
    fn report(
        &mut self,
        record: &Record,
        (client, serial): Request,
        evidence: &[EventId],
        cause: &str,
        out: &mut Vec<Signal>,
    ) {
        if self.lost.insert((client, serial)).is_none() {
            let text = format!("write {client}#{serial} was acknowledged, but {cause}");
            out.push(KIND.raised(record, Subject::Call(client, serial), evidence, text));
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
    fn the_order_of_commits_and_the_acknowledgement_does_not_matter() {
        let call = "0 F1 injected; 0 c1 calls 1 write 2 9";
        let [own, other] = ["n2 decides 1 1 c1#1", "n3 decides 1 1 c2#1"];
        for [first, second, third] in
            [["c1 returns 1 ok", own, other], [own, other, "c1 returns 1 ok"]]
        {
            let script = format!("{call}; 1 {first}; 2 {second}; 3 {third}");
            assert_eq!(signals("durable", 3, &script).len(), 1, "{script}");
        }
        let retried =
            format!("{call}; 1 {own}; 2 {other}; 3 n3 decides 2 1 c1#1; 4 c1 returns 1 ok");
        assert_eq!(signals("durable", 3, &retried), [""; 0]);
    }

    #[test]
    fn a_missing_value_is_lost_unless_a_write_that_may_be_newer_remains() {
        let lost = |between: &str, remaining: &str| {
            let script = format!(
                "0 c1 calls 1 write 2 8; 1 c1 returns 1 ok; 2 c1 calls 2 write 2 9; {between}; \
                 4 c1 returns 2 ok; 9 n1 misses 2 9 {remaining}"
            );
            signals("durable", 3, &script)
        };
        assert_eq!(
            lost("", "8"),
            ["0.009s + c1#2: write c1#2 was acknowledged, but no node has its value of k2"]
        );
        assert_eq!(lost("", "").len(), 2);
        assert_eq!(lost("", "77").len(), 2, "a corrupt value replaces nothing");
        assert_eq!(lost("3 c2 calls 1 write 2 10", "8 10"), [""; 0]);
        assert_eq!(lost("3 c2 calls 1 write 2 0", ""), [""; 0], "it may have been deleted");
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
