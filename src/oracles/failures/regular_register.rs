//! Regularity: a read returns the latest write that completed before it began, or a concurrent
//! write.
//!
//! If writes overlap, any write that is not strictly followed by another counts as the latest
//! (Lamport 1986 for one writer; Shao, Welch, Pierce and Lee 2011 for many). This is weaker than
//! linearizability: during a write, one read may return the new value and a later read the old one.

use imbl::{OrdMap, Vector};

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::{GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::event_and_timer_text::format_value;
use crate::sim::{ClientReport, EventId, EventKind, Instant, Op, Outcome, Record};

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

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "regularity",
    violation: "stale read",
    is_safety: true,
    class: Some(FailureClass::Value),
    headline: Headline::safety(110, "STALE READ", "A read missed a completed write."),
};

/// The latest write to one key as of time `at`: among the writes completed by then, the one that
/// started last.
#[derive(Clone, Copy, Debug)]
struct CompletedWrite {
    at: Instant,
    /// Time at which the write started.
    begun: Instant,
    /// The trace record of the write's completion.
    event: EventId,
    value: u64,
}

/// Tracks the completion time of each written value, and the latest writes of each key.
#[derive(Clone, Debug, Default)]
struct RegularRegister {
    completion_times: OrdMap<u64, Instant>,
    invoked: OrdMap<u64, ()>,
    newest: OrdMap<u64, Vector<CompletedWrite>>,
}

impl RegularRegister {
    fn record_completed_write(&mut self, record: &Record, key: u64, value: u64, begun: Instant) {
        self.completion_times.insert(value, record.at);
        let ended = CompletedWrite { at: record.at, begun, event: record.id, value };
        let writes = self.newest.entry(key).or_default();
        let last = writes.last().copied().filter(|last| last.begun > begun);
        let newest = last.map_or(ended, |last| CompletedWrite { at: record.at, ..last });
        writes.push_back(newest);
    }

    /// Returns the latest write to `key` that completed before `instant`.
    fn newest_before(&self, key: u64, instant: Instant) -> Option<CompletedWrite> {
        let writes = self.newest.get(&key)?;
        let (mut low, mut high) = (0, writes.len());
        while low < high {
            let middle = usize::midpoint(low, high);
            if writes[middle].at < instant {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        writes.get(low.checked_sub(1)?).copied()
    }
}

impl Oracle for RegularRegister {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let (call, op, outcome) = match record.what {
            EventKind::Client(ClientReport::Called { op: Op::Write { value, .. }, .. }) => {
                self.invoked.insert(value, ());
                return;
            }
            EventKind::Client(ClientReport::Returned { call, op, outcome }) => (call, op, outcome),
            _ => return,
        };
        let Some(closed) = truth.history().just_completed() else { return };
        match (op, outcome) {
            (Op::Write { key, value }, Outcome::Written) => {
                self.record_completed_write(record, key, value, closed.called_at);
            }
            (Op::Read { key }, Outcome::Read(read)) => {
                let subject = Subject::Call(call.client, call.serial);
                if let Some(value) = read.filter(|value| !self.invoked.contains_key(value)) {
                    let text = format!(
                        "{call} read k{key} = {}, which no client wrote",
                        format_value(value)
                    );
                    out.push(KIND.raised(record, subject, &[record.id], text));
                    return;
                }
                let Some(newest) = self.newest_before(key, closed.called_at) else { return };
                let is_old = match read {
                    Some(value) => {
                        self.completion_times.get(&value).is_some_and(|end| *end < newest.begun)
                    }
                    None => true,
                };
                if is_old {
                    let was = read.map_or_else(|| "nothing".to_owned(), format_value);
                    let text = format!(
                        "{call} read {was} from k{key}, but {} had already been written",
                        format_value(newest.value)
                    );
                    let evidence = [newest.event, closed.called, record.id];
                    out.push(KIND.raised(record, subject, &evidence, text));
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
