//! No lost write: a new primary has every write that was acknowledged before the failover.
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

use imbl::{OrdMap, Vector};

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::finding_facts::Request;
use crate::oracles::{
    GroundTruth, Kind, Operation, Oracle, Severity, Signal, Subject, Subscriptions,
};
use crate::sim::{
    Address, ClientReport, DecisionKind, EventId, EventKind, Instant, Op, Outcome, ProtocolEvent,
    Record, Role, StoredVersion,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "no lost write",
    grade: Severity::Failure,
    says: "A new primary has every write that was acknowledged before the failover.",
    hears: Subscriptions::CALLS
        .and(Subscriptions::COPIES)
        .and(Subscriptions::ROLES)
        .and(Subscriptions::REPEATED_WORK),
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

/// Maximum number of lost writes that a finding cites as evidence. The oldest are chosen.
const CITED_WRITES_MAX: usize = 8;

/// Maximum number of acknowledged writes tracked per key. The newest are kept.
///
/// A loss of more writes than this goes unreported, because the value that the new primary holds is
/// no longer known as acknowledged. The limit exceeds all requests of an hour at the default rate.
const ACKED_MAX: usize = 262_144;

/// Tracks the acknowledged writes of each key, in order of acknowledgement.
#[derive(Clone, Debug, Default)]
struct NoLostWrite {
    acked: OrdMap<u64, Vector<Operation>>,
    /// For each write that took effect more than once, the time of its last repetition.
    repeated_at: OrdMap<Request, Instant>,
    /// The highest epoch whose primary has finished its catch-up.
    latest_epoch: u64,
}

impl Oracle for NoLostWrite {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        // Record when a retry makes a write take effect again. `take_lost_writes` needs the time.
        if let Some((_, decision)) = record.decision()
            && decision.kind == DecisionKind::AppliesAgain
            && let Some(request) = decision.request
        {
            self.repeated_at.insert(request, record.at);
        }

        match &record.what {
            EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. }) => {
                if let Some(write) = truth.history().just_completed() {
                    self.record_acked_write(*write);
                }
            }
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
    fn record_acked_write(&mut self, write: Operation) {
        let writes = self.acked.entry(write.op.key()).or_default();
        if writes.len() == ACKED_MAX {
            writes.pop_front();
        }
        writes.push_back(write);
    }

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

        let mut lost = Vec::new();
        let keys: Vec<u64> = self.acked.keys().copied().collect();
        for key in keys {
            let stored = initial_state.iter().find(|stored| stored.key == key);
            lost.extend(self.take_lost_writes(key, stored.map(|stored| stored.value)));
        }
        lost.sort_by_key(|write| write.ended);

        if let Some(signal) = loss_signal(record, primary, &lost) {
            out.push(signal);
        }
    }

    /// Removes and returns the acknowledged writes to `key` that are lost if the new primary has
    /// `stored_value` for it.
    ///
    /// A write is lost only if it began after the write of the stored value had completed. A
    /// concurrent write may legitimately have been overwritten. Without deduplication, a retry can
    /// also overwrite later writes, and the failover is not to blame for those.
    fn take_lost_writes(&mut self, key: u64, stored_value: Option<u64>) -> Vec<Operation> {
        let Some(writes) = self.acked.get_mut(&key) else { return Vec::new() };

        let Some(value) = stored_value else {
            // The new primary has no value for the key, so every write to it is lost.
            return std::mem::take(writes).into_iter().collect();
        };
        let stored_write = writes.iter().rfind(|write| write.op == Op::Write { key, value });
        let Some(stored_write) = stored_write else {
            // The write of the stored value is not acknowledged yet, and may be the newest.
            return Vec::new();
        };

        // The stored value may have overwritten others until it was acknowledged, or until a retry
        // last applied it again, whichever is later.
        let acked_at = stored_write.returned.map(|(at, _)| at);
        let cutoff = acked_at.max(self.repeated_at.get(&stored_write.call).copied());

        let is_lost = |write: &Operation| cutoff.is_none_or(|cutoff| write.called_at > cutoff);
        let lost = writes.iter().copied().filter(is_lost).collect();
        writes.retain(|write| !is_lost(write));
        lost
    }
}

/// Returns one signal for all the writes that `primary` has lost, or `None` if there are none.
fn loss_signal(record: &Record, primary: Address, lost: &[Operation]) -> Option<Signal> {
    let first = request_subject(lost.first()?);
    let last = request_subject(lost.last()?);
    let text = match lost.len() {
        1 => format!("1 acknowledged write is lost: {primary} took over without {first}"),
        count => format!(
            "{count} acknowledged writes are lost: {primary} took over without them, from {first} \
             to {last}"
        ),
    };
    let mut evidence: Vec<EventId> =
        lost.iter().take(CITED_WRITES_MAX).map(Operation::witness).collect();
    evidence.push(record.id);
    Some(KIND.raised(record, first, &evidence, text))
}

/// Returns a write's request as a subject, which is displayed as `c1#2`.
fn request_subject(write: &Operation) -> Subject {
    let (client, serial) = write.call;
    Subject::Call(client, serial)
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
        assert_eq!(after("20 n3 finds 2:1.n1:40"), [""; 0]);
    }
}
