//! Latency SLO: every response arrives within the bound (timing failures, Cristian 1991).
//!
//! A request that times out counts against availability instead. A pending request is late as soon
//! as the bound has passed, although no trace record marks that moment.

use std::collections::VecDeque;

use faultlab_sim::{CallId, ClientReport, EventId, EventKind, Instant, Op, Record, Span};

use crate::oracles::display_names::{FailureClass, Property};
use crate::oracles::finding::format_with_slo;
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "on time",
    grade: Severity::Failure,
    says: "Every response arrives within the latency SLO (timing failures, Cristian 1991).",
    hears: Subscriptions::CALLS,
    make: |bounds, _| Box::new(LatencySlo::new(bounds)),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "latency SLO",
    violation: "slow request",
    is_safety: false,
    class: Some(FailureClass::Timing),
    headline: None,
};

#[derive(Clone, Copy, Debug)]
struct PendingRequest {
    call: CallId,
    op: Op,
    sent_at: Instant,
    /// The record at which the client sent the request.
    event: EventId,
}

/// The latency SLO oracle. It tracks pending requests, so that it can report those that are
/// overdue.
#[derive(Clone, Debug)]
struct LatencySlo {
    slo: Span,
    /// The pending requests, oldest first.
    pending: VecDeque<PendingRequest>,
}

impl LatencySlo {
    fn new(bounds: &Bounds) -> LatencySlo {
        LatencySlo { slo: bounds.on_time, pending: VecDeque::new() }
    }
}

impl Oracle for LatencySlo {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        if let EventKind::Client(ClientReport::Called { call, op }) = record.what {
            self.pending.push_back(PendingRequest {
                call,
                op,
                sent_at: record.at,
                event: record.id,
            });
        }

        let Some(completed) = truth.history().just_completed() else { return };
        // The request has ended, with or without a response. `pending` is sorted by record ID.
        let position =
            self.pending.binary_search_by_key(&completed.invocation, |request| request.event);
        if let Ok(position) = position {
            self.pending.remove(position);
        }

        let EventKind::Client(ClientReport::Returned { call, op, .. }) = record.what else {
            return;
        };
        let latency = record.at.since(completed.called_at);
        if latency > self.slo {
            let (client, serial) = completed.call;
            let text = format!("request {call} ({op}) took {}", format_with_slo(latency, self.slo));
            let evidence = [completed.invocation, record.id];
            out.push(KIND.raised(record, Subject::Call(client, serial), &evidence, text));
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    /// Returns a finding for the oldest pending request, if it has waited for longer than the SLO.
    fn overdue_finding(&self, _truth: &GroundTruth, now: Instant) -> Option<Finding> {
        let PendingRequest { call, op, sent_at, event } = *self.pending.front()?;
        let waited = now.since(sent_at);
        if waited <= self.slo {
            return None;
        }
        let duration = format_with_slo(waited, self.slo);
        let text = format!("request {call} ({op}) has been pending for {duration}");
        let subject = Subject::Call(call.client, call.serial);
        Some(KIND.finding(sent_at + self.slo, event, subject, &[event], text))
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::State;
    use crate::oracles::test_support::{signals, verdict};

    #[test]
    fn a_response_after_the_bound_is_late() {
        let script = "0 c1 calls 1 write 2 9; 250 c1 returns 1 ok; 300 c1 calls 2 write 2 10; \
                     551 c1 returns 2 ok";
        assert_eq!(
            signals("on time", 3, script),
            ["0.551s + c1#2: request c1#2 (write k2 := 10) took 251 ms (SLO 250 ms)"]
        );
    }

    #[test]
    fn a_timed_out_request_is_not_late() {
        let script = "0 c1 calls 1 write 2 9; 2000 c1 gives-up 1";
        assert_eq!(signals("on time", 3, script), Vec::<String>::new());
        assert_eq!(verdict("on time", 3, script, 3_000), State::Held);
    }

    #[test]
    fn a_pending_request_is_late_once_the_bound_has_passed() {
        let script = "100 c1 calls 1 write 2 9";
        assert_eq!(verdict("on time", 3, script, 350), State::Held);
        assert_eq!(verdict("on time", 3, script, 351), State::Violated);
    }
}
