//! No lost write: an acknowledged write stays on some replica, and every new primary has it.
//!
//! With asynchronous replication, a failover loses the writes that were not yet replicated. The new
//! primary cannot know which those are, but the client history can: every write has a unique value,
//! so the primary's initial state identifies the last write that it has for each key.
//!
//! Each primary's tenure is an *epoch*, and a lock server grants the epochs in increasing order. A
//! new primary reports its initial state once it has caught up, which can be after it has been
//! replaced. For example, the primary of epoch 2 may report after the primary of epoch 3. Such a
//! late report is not checked: it cannot include the writes of epoch 3, and the report for epoch 3
//! has already been checked for all earlier writes.

use faultlab_sim::{Address, EventId, EventKind, ProtocolEvent, Record, Role, StoredVersion};

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::state::acknowledged_writes::{
    AcknowledgedWrites, LostWrite, REPORTED_WRITES_MAX,
};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subscriptions};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "no lost write",
    grade: Severity::Failure,
    says: "An acknowledged write stays on some replica, and every new primary has it.",
    hears: Subscriptions::ROLES.and(AcknowledgedWrites::NEEDS),
    make: |_, _| Box::new(NoLostWrite::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "no lost write",
    violation: "lost write",
    is_safety: true,
    class: Some(FailureClass::Value),
    headline: Headline::safety(30, "LOST WRITE", "Durability is violated."),
};

#[derive(Clone, Debug, Default)]
struct NoLostWrite {
    writes: AcknowledgedWrites,
    /// The highest epoch whose primary has finished its catch-up.
    latest_epoch: u64,
}

impl Oracle for NoLostWrite {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        for write in self.writes.observe(record).iter().take(REPORTED_WRITES_MAX) {
            out.push(write.signal(&KIND, record));
        }

        match &record.what {
            // A new primary has caught up, and reports the data that it starts with.
            EventKind::Noted(ProtocolEvent::Found(initial_state)) => {
                self.check_new_primary(record, truth, initial_state, out);
            }
            // The lock server (role `Member`) reports its epoch. If it has lost its disk, it grants
            // old epochs again. Lower `latest_epoch`, so that those primaries are checked too.
            EventKind::Noted(ProtocolEvent::Role { role: Role::Member, epoch }) => {
                self.latest_epoch = self.latest_epoch.min(*epoch);
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl NoLostWrite {
    /// Raises a finding if the initial state of a new primary lacks acknowledged writes.
    fn check_new_primary(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        initial_state: &[StoredVersion],
        out: &mut Vec<Signal>,
    ) {
        let Some(primary) = record.who else { return };
        let epoch = truth.member(primary).map_or(0, |member| member.epoch);
        // Skip a primary that was replaced before it had caught up.
        if epoch < self.latest_epoch {
            return;
        }
        self.latest_epoch = epoch;

        let lost = self.writes.take_lost_without(initial_state);
        if let Some(signal) = loss_signal(record, primary, &lost) {
            out.push(signal);
        }
    }
}

/// Returns one signal for all the writes that `primary` has lost, or `None` if there are none.
fn loss_signal(record: &Record, primary: Address, lost: &[LostWrite]) -> Option<Signal> {
    let first = lost.first()?.subject();
    let last = lost.last()?.subject();
    let text = match lost.len() {
        1 => format!("1 acknowledged write is lost: {primary} took over without {first}"),
        count => format!(
            "{count} acknowledged writes are lost: {primary} took over without them, from {first} \
             to {last}"
        ),
    };
    let mut evidence: Vec<EventId> =
        lost.iter().take(REPORTED_WRITES_MAX).map(|write| write.acknowledgement).collect();
    evidence.push(record.id);
    Some(KIND.raised(record, first, &evidence, text))
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    const ACKED_WRITES: &str = "0 c1 calls 1 write 2 10; 5 c1 returns 1 ok; 6 c1 calls 2 write 2 \
        20; 9 c1 returns 2 ok; 10 c2 calls 1 write 2 30; 12 c2 returns 1 ok; ";

    fn after(rest: &str) -> Vec<String> {
        signals("no lost write", 3, &format!("{ACKED_WRITES}{rest}"))
    }

    #[test]
    fn a_primary_that_begins_with_an_older_state_loses_what_came_later() {
        assert_eq!(
            after("20 n3 finds 2:1.n1:10; 30 n3 finds 2:1.n1:10"),
            ["0.020s + c1#2: 2 acknowledged writes are lost: n3 took over without them, from \
              c1#2 to c2#1"]
        );
    }

    #[test]
    fn a_replaced_primary_is_not_judged() {
        let replaced = "13 n2 leads 1; 14 n3 leads 2; 20 n3 finds 2:1.n1:30";
        assert_eq!(after(&format!("{replaced}; 30 n2 finds")), [""; 0]);
        assert_eq!(after(&format!("{replaced}; 25 n2 leads 3; 30 n2 finds")).len(), 1);
        let lock_is_wiped = "21 n1 joins; 22 n2 boots; 23 n2 leads 1";
        assert_eq!(after(&format!("{replaced}; {lock_is_wiped}; 30 n2 finds")).len(), 1);
    }

    #[test]
    fn primary_with_the_last_or_an_unacknowledged_write_loses_nothing() {
        assert_eq!(after("20 n3 finds 2:1.n1:30"), [""; 0]);
        assert_eq!(after("19 c2 calls 2 write 2 40; 20 n3 finds 2:1.n1:40"), [""; 0]);
    }

    #[test]
    fn a_corrupt_or_missing_value_loses_the_writes_of_its_key() {
        assert_eq!(after("20 n3 finds 2:1.n1:40").len(), 1);
        assert_eq!(after("20 n3 misses 2 30 20").len(), 1);
    }
}
