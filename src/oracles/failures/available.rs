//! Availability: every request gets a response before its client gives up, and the system does not
//! keep rejecting every write.
//!
//! A single rejection is a valid response: a transaction may abort on a conflict. A system that
//! aborts every write for a second, however, is unavailable for writes.

use imbl::Vector;

use crate::oracles::display_names::{FailureClass, Property};
use crate::oracles::finding::format_rounded;
use crate::oracles::{
    Bounds, GroundTruth, Kind, Operation, Oracle, Severity, Signal, Subject, Subscriptions,
};
use crate::sim::{ClientReport, EventKind, Instant, Op, Outcome, ProtocolEvent, Record, Span};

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

/// Minimum (count, duration) of an unbroken series of rejected writes for the system to count as
/// unavailable for writes.
const REJECTIONS_MIN: (usize, Span) = (5, Span::secs(1));

/// The availability oracle. It reports requests that timed out, and periods in which every write is
/// rejected.
#[derive(Clone, Debug)]
struct Available {
    deadline: Span,
    /// The current streak of rejected writes, as (time of the first rejection, number of
    /// rejections).
    rejections: Option<(Instant, usize)>,
    /// The rejected writes that have not been reported yet.
    unreported: Vector<Operation>,
    /// Whether the run has transactions. Only then does a refused write (an abort) count against
    /// availability; a write-once register, for example, rightly refuses every write after the
    /// first.
    has_transactions: bool,
}

impl Available {
    fn new(bounds: &Bounds) -> Available {
        Available {
            deadline: bounds.deadline,
            rejections: None,
            unreported: Vector::new(),
            has_transactions: false,
        }
    }

    fn record_rejection(&mut self, record: &Record, write: Operation, out: &mut Vec<Signal>) {
        let (since, count) = self.rejections.get_or_insert((record.at, 0));
        *count += 1;
        self.unreported.push_back(write);
        let lasted = record.at.since(*since);
        if *count < REJECTIONS_MIN.0 || lasted < REJECTIONS_MIN.1 {
            return;
        }
        for write in std::mem::take(&mut self.unreported) {
            let ((client, serial), op) = (write.call, write.op);
            let text = format!(
                "request {client}#{serial} ({op}) was rejected, and no write has succeeded for {}",
                format_rounded(lasted)
            );
            let evidence = [write.called, write.witness()];
            out.push(KIND.raised(record, Subject::Call(client, serial), &evidence, text));
        }
    }
}

impl Oracle for Available {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        self.has_transactions |=
            matches!(record.what, EventKind::Noted(ProtocolEvent::TransactionBegan { .. }));
        let (EventKind::Client(report), Some(closed)) =
            (&record.what, truth.history().just_completed())
        else {
            return;
        };
        let (call, op) = match *report {
            ClientReport::GaveUp { call, op } => (call, op),
            ClientReport::Returned { op: Op::Write { .. }, outcome, .. }
                if outcome == Outcome::Busy
                    || outcome == Outcome::Refused && self.has_transactions =>
            {
                return self.record_rejection(record, *closed, out);
            }
            ClientReport::Returned { op: Op::Write { .. }, .. } => {
                (self.rejections, self.unreported) = (None, Vector::new());
                return;
            }
            _ => return,
        };
        let waited = record.at.since(closed.called_at);
        let (client, serial) = closed.call;
        let how = if waited >= self.deadline { "timed out" } else { "failed" };
        let text = format!("request {call} ({op}) {how} after {}", format_rounded(waited));
        let evidence = [closed.called, record.id];
        out.push(KIND.raised(record, Subject::Call(client, serial), &evidence, text));
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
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
