//! Regularity: a read returns the latest write that completed before it began, or a concurrent
//! write.
//!
//! If writes overlap, any write that is not strictly followed by another counts as the latest
//! (Lamport 1986 for one writer; Shao, Welch, Pierce and Lee 2011 for many). This is weaker than
//! linearizability: during a write, one read may return the new value and a later read the old one.

use std::cmp::Ordering;

use faultlab_sim::event_and_timer_text::format_value;
use faultlab_sim::{CallId, ClientReport, EventId, EventKind, Instant, Op, Outcome, Record};
use imbl::{OrdMap, Vector};

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::{
    GroundTruth, Kind, Operation, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "regular",
    grade: Severity::Failure,
    says: "A read returns the latest write that completed before it began, or a concurrent write \
           (Lamport 1986).",
    hears: Subscriptions::CALLS,
    make: |_, _| Box::new(RegularRegister::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "regularity",
    violation: "stale read",
    is_safety: true,
    class: Some(FailureClass::Value),
    headline: Headline::safety(110, "STALE READ", "A read missed a completed write."),
};

/// The latest write to one key at time `as_of`: among the writes completed by then, the one that
/// began last.
#[derive(Clone, Copy, Debug)]
struct LatestWrite {
    as_of: Instant,
    began_at: Instant,
    /// The trace record of the write's completion.
    event: EventId,
    value: u64,
}

/// A read that has got its response.
#[derive(Clone, Copy)]
struct Read {
    call: CallId,
    key: u64,
    /// The value that was read, or `None` if the key was unset.
    value: Option<u64>,
}

/// Tracks the writes. A value identifies its write, because values are unique within a run.
#[derive(Clone, Debug, Default)]
struct RegularRegister {
    /// The values of all writes that have begun.
    invoked_values: OrdMap<u64, ()>,
    /// The time at which the write of each value completed.
    completion_times: OrdMap<u64, Instant>,
    /// For each key, the latest write as of each completion, oldest first.
    latest_writes: OrdMap<u64, Vector<LatestWrite>>,
}

impl Oracle for RegularRegister {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        match record.what {
            EventKind::Client(ClientReport::Called { op: Op::Write { value, .. }, .. }) => {
                self.invoked_values.insert(value, ());
            }
            EventKind::Client(ClientReport::Returned { call, op, outcome }) => {
                let Some(request) = truth.history().just_completed() else { return };
                match (op, outcome) {
                    (Op::Write { key, value }, Outcome::Written) => {
                        self.record_completed_write(record, key, value, request.called_at);
                    }
                    (Op::Read { key }, Outcome::Read(value)) => {
                        self.check_read(record, request, Read { call, key, value }, out);
                    }
                    _ => {}
                }
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl RegularRegister {
    fn record_completed_write(&mut self, record: &Record, key: u64, value: u64, began_at: Instant) {
        self.completion_times.insert(value, record.at);

        let history = self.latest_writes.entry(key).or_default();
        // If the previous latest write began after this one, it remains the latest.
        let latest = match history.last() {
            Some(&previous) if previous.began_at > began_at => {
                LatestWrite { as_of: record.at, ..previous }
            }
            _ => LatestWrite { as_of: record.at, began_at, event: record.id, value },
        };
        history.push_back(latest);
    }

    /// Raises a finding if a read returned a value that was never written, or one that had been
    /// overwritten before the read began.
    fn check_read(&self, record: &Record, request: &Operation, read: Read, out: &mut Vec<Signal>) {
        let Read { call, key, .. } = read;
        let subject = Subject::Call(call.client, call.serial);
        if let Some(value) = read.value
            && !self.invoked_values.contains_key(&value)
        {
            let text =
                format!("{call} read k{key} = {}, which no client wrote", format_value(value));
            out.push(KIND.raised(record, subject, &[record.id], text));
            return;
        }

        let Some(latest) = self.latest_before(key, request.called_at) else { return };
        // A value is stale if its write completed before the latest write began; overlapping writes
        // may take effect in either order. An unset key is stale once any write has completed.
        let is_stale = match read.value {
            Some(value) => self
                .completion_times
                .get(&value)
                .is_some_and(|completed_at| *completed_at < latest.began_at),
            None => true,
        };
        if is_stale {
            let stale = read.value.map_or_else(|| "nothing".to_owned(), format_value);
            let text = format!(
                "{call} read {stale} from k{key}, but {} had already been written",
                format_value(latest.value)
            );
            let evidence = [latest.event, request.invocation, record.id];
            out.push(KIND.raised(record, subject, &evidence, text));
        }
    }

    /// Returns the latest write to `key` that completed before `instant`.
    fn latest_before(&self, key: u64, instant: Instant) -> Option<LatestWrite> {
        let history = self.latest_writes.get(&key)?;
        // The comparison never returns `Equal`, so the search ends just after the earlier writes.
        let (Ok(end) | Err(end)) = history.binary_search_by(|write| {
            if write.as_of < instant { Ordering::Less } else { Ordering::Greater }
        });
        history.get(end.checked_sub(1)?).copied()
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    const WRITES: &str = "0 c1 calls 1 write 2 10; 10 c1 returns 1 ok; 20 c1 calls 2 write 2 20; \
                          30 c1 returns 2 ok; ";

    fn after(rest: &str) -> Vec<String> {
        signals("regular", 3, &format!("{WRITES}{rest}"))
    }

    #[test]
    fn reading_an_overwritten_value_is_stale() {
        assert_eq!(
            after(
                "40 c2 calls 1 read 2; 50 c2 returns 1 10; 60 c2 calls 2 read 2; \
                   70 c2 returns 2 nothing; 80 c2 calls 3 read 2; 90 c2 returns 3 20"
            ),
            [
                "0.050s + c2#1: c2#1 read 10 from k2, but 20 had already been written",
                "0.070s + c2#2: c2#2 read nothing from k2, but 20 had already been written",
            ]
        );
    }

    #[test]
    fn reads_during_a_write_may_see_the_new_then_the_old_value() {
        let script = "40 c1 calls 3 write 2 30; 41 c2 calls 1 read 2; 42 c2 returns 1 30; \
                     43 c3 calls 1 read 2; 44 c3 returns 1 20; 50 c1 returns 3 ok";
        assert_eq!(after(script), [""; 0]);
        let unknown = "40 c1 calls 3 write 2 30; 45 c1 gives-up 3; 60 c2 calls 1 read 2; \
                       61 c2 returns 1 30; 62 c2 calls 2 read 2; 63 c2 returns 2 20";
        assert_eq!(after(unknown), [""; 0]);
    }

    #[test]
    fn either_concurrent_write_may_be_the_newest() {
        let script = "40 c1 calls 3 write 2 30; 40 c2 calls 1 write 2 40; 50 c1 returns 3 ok; \
                     60 c2 returns 1 ok; 70 c3 calls 1 read 2; 80 c3 returns 1 30; \
                     90 c3 calls 2 read 2; 95 c3 returns 2 40";
        assert_eq!(after(script), [""; 0]);
    }

    #[test]
    fn reading_an_unwritten_value_is_a_violation() {
        assert_eq!(
            after("40 c2 calls 1 read 2; 50 c2 returns 1 77"),
            ["0.050s + c2#1: c2#1 read k2 = 77, which no client wrote"]
        );
    }
}
