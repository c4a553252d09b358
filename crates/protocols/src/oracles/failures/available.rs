//! Availability: every request gets a response before its client gives up, and the system does not
//! keep rejecting every write.
//!
//! A single rejection is a valid response: a transaction may abort on a conflict. A system that
//! aborts every write for a second, however, is unavailable for writes.

use faultlab_sim::{ClientReport, EventKind, Instant, Op, Outcome, ProtocolEvent, Record, Span};
use imbl::Vector;

use crate::oracles::display_names::{FailureClass, Property};
use crate::oracles::finding::format_rounded;
use crate::oracles::{
    Bounds, GroundTruth, Kind, Operation, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "available",
    grade: Severity::Failure,
    says: "Every request gets a response before its client gives up, and writes are never all \
           rejected for a second.",
    hears: Subscriptions::CALLS.and(Subscriptions::TRANSACTIONS),
    make: |bounds, _| Box::new(Available::new(bounds)),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "availability",
    violation: "failed request",
    is_safety: false,
    class: Some(FailureClass::Omission),
    headline: None,
};

/// Minimum number of consecutive rejected writes for the system to count as unavailable for writes.
const REJECTIONS_MIN: usize = 5;
/// Minimum time that those rejections must span.
const STREAK_DURATION_MIN: Span = Span::secs(1);

/// A series of consecutive rejected writes.
#[derive(Clone, Copy, Debug)]
struct Streak {
    /// Time of the first rejection.
    since: Instant,
    rejections: usize,
}

/// The availability oracle. It reports requests that timed out, and periods in which every write is
/// rejected.
#[derive(Clone, Debug)]
struct Available {
    deadline: Span,
    /// The rejections since the last write that was served.
    streak: Option<Streak>,
    /// The rejected writes that have not been reported yet.
    unreported: Vector<Operation>,
    /// Whether the run has transactions. Only then does a refused write (an abort) count against
    /// availability; a write-once register, for example, rightly refuses every write after the
    /// first.
    has_transactions: bool,
}

impl Oracle for Available {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.has_transactions |=
            matches!(record.what, EventKind::Noted(ProtocolEvent::TransactionBegan { .. }));

        let EventKind::Client(report) = &record.what else { return };
        let Some(request) = truth.history().just_completed() else { return };
        match *report {
            ClientReport::Abandoned { call, op } => {
                let waited = record.at.since(request.called_at);
                // A client can also give up before its deadline, which is not a timeout.
                let verb = if waited >= self.deadline { "timed out" } else { "failed" };
                let text = format!("request {call} ({op}) {verb} after {}", format_rounded(waited));
                let (client, serial) = request.call;
                let evidence = [request.invocation, record.id];
                out.push(KIND.raised(record, Subject::Call(client, serial), &evidence, text));
            }
            ClientReport::Returned { op: Op::Write { .. }, outcome, .. } => {
                let is_abort = outcome == Outcome::Refused && self.has_transactions;
                if outcome == Outcome::Busy || is_abort {
                    self.record_rejection(record, *request, out);
                } else {
                    self.streak = None;
                    self.unreported = Vector::new();
                }
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl Available {
    fn new(bounds: &Bounds) -> Available {
        Available {
            deadline: bounds.deadline,
            streak: None,
            unreported: Vector::new(),
            has_transactions: false,
        }
    }

    /// Adds a rejected write to the streak. Once the streak is long enough, reports each of its
    /// writes.
    fn record_rejection(&mut self, record: &Record, rejected: Operation, out: &mut Vec<Signal>) {
        let streak = self.streak.get_or_insert(Streak { since: record.at, rejections: 0 });
        streak.rejections += 1;
        self.unreported.push_back(rejected);

        let duration = record.at.since(streak.since);
        if streak.rejections < REJECTIONS_MIN || duration < STREAK_DURATION_MIN {
            return;
        }
        for write in std::mem::take(&mut self.unreported) {
            let (client, serial) = write.call;
            let text = format!(
                "request {client}#{serial} ({}) was rejected, and no write has succeeded for {}",
                write.op,
                format_rounded(duration)
            );
            let evidence = [write.invocation, write.witness()];
            out.push(KIND.raised(record, Subject::Call(client, serial), &evidence, text));
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn an_abandoned_request_is_a_failure() {
        let script = "0 c1 calls 1 write 2 9; 5 c2 calls 1 read 2; 1000 c2 gives-up 1; \
                     1999 c1 returns 1 ok; 2000 c1 calls 2 read 2; 4000 c1 gives-up 2";
        assert_eq!(
            signals("available", 3, script),
            [
                "1.000s + c2#1: request c2#1 (read k2) failed after 995 ms",
                "4.000s + c1#2: request c1#2 (read k2) timed out after 2 s",
            ]
        );
    }
}
