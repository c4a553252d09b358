//! Linearizability: every operation appears to take effect at one instant between its request and
//! its response (Herlihy and Wing 1990). Each key is checked independently (locality, §3.1).
//!
//! The check is exact and incremental: it raises a finding at the first response that no
//! linearization can explain. A timed-out operation may take effect at any time after its request,
//! or never. A rejected write never takes effect.
//!
//! The algorithm is in `state::register_linearizability`, which treats one key as a register. This
//! module feeds it the requests and responses, and describes the violations that it finds.

use std::collections::BTreeSet;

use faultlab_sim::event_and_timer_text::format_value;
use faultlab_sim::{CallId, ClientReport, EventId, EventKind, Instant, Op, Outcome, Record};
use imbl::OrdMap;

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::finding::request_for_key;
use crate::oracles::state::register_linearizability::{
    Cycle, FIRST_TIME, INITIAL_WRITE_ID, PENDING, Precedence, Register, RegisterOp, Violation,
};
use crate::oracles::{
    Finding, GroundTruth, Kind, Operation, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "linearizable",
    grade: Severity::Failure,
    says: "Every operation appears to take effect atomically between its request and its \
           response (Herlihy and Wing 1990).",
    hears: Subscriptions::CALLS,
    make: |_, _| Box::new(Linearizable::default()),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "linearizability",
    violation: "stale read",
    is_safety: true,
    class: Some(FailureClass::Value),
    headline: Headline::safety(100, "STALE READ", "Linearizability is violated."),
};

/// Tracks one register per key, until that key's history stops being linearizable.
#[derive(Clone, Debug, Default)]
struct Linearizable {
    registers: OrdMap<u64, Register>,
    reported_keys: BTreeSet<u64>,
}

/// The response to a request.
#[derive(Clone, Copy)]
struct Response {
    /// The request's `CallId::key`.
    request_id: u64,
    op: Op,
    outcome: Outcome,
    /// The record at which the client sent the request.
    request_event: EventId,
    at: Instant,
    event: EventId,
}

impl Oracle for Linearizable {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        match record.what {
            EventKind::Client(ClientReport::Called { call, op }) => {
                self.record_request(call.key(), op, record.id);
            }
            EventKind::Client(ClientReport::Returned { call, op, outcome }) => {
                let Some(request) = truth.history().just_completed() else { return };
                let response = Response {
                    request_id: call.key(),
                    op,
                    outcome,
                    request_event: request.invocation,
                    at: record.at,
                    event: record.id,
                };
                if let Some(finding) = self.check_response(response) {
                    out.push(Signal::Raised(finding));
                }
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

/// The start or end of an operation in a history.
struct Endpoint<'a> {
    event: EventId,
    is_end: bool,
    operation: &'a Operation,
}

/// Checks a complete history, whose operations may be in any order.
///
/// # Errors
/// Returns a finding for the first response that no linearization can explain.
pub fn check(history: &[Operation]) -> Result<(), Box<Finding>> {
    // Replay the starts and ends of the operations in trace order, as `observe` would see them.
    let mut endpoints = Vec::with_capacity(history.len() * 2);
    for operation in history {
        endpoints.push(Endpoint { event: operation.invocation, is_end: false, operation });
        if let Some(event) = operation.ended {
            endpoints.push(Endpoint { event, is_end: true, operation });
        }
    }
    endpoints.sort_by_key(|endpoint| (endpoint.event, endpoint.is_end));

    let mut oracle = Linearizable::default();
    for Endpoint { event, is_end, operation } in endpoints {
        let Operation { call: (client, serial), op, invocation: request_event, .. } = *operation;
        // The key ignores the attempt, so any attempt number will do.
        let request_id = CallId { client, serial, attempt: 1 }.key();
        if !is_end {
            oracle.record_request(request_id, op, event);
        } else if let Some((at, outcome)) = operation.response {
            let response = Response { request_id, op, outcome, request_event, at, event };
            if let Some(finding) = oracle.check_response(response) {
                return Err(Box::new(finding));
            }
        }
    }
    Ok(())
}

impl Linearizable {
    /// Records the start of a write. A read matters only once it has a response.
    fn record_request(&mut self, request_id: u64, op: Op, event: EventId) {
        if let Op::Write { key, value } = op
            && !self.reported_keys.contains(&key)
        {
            let write = RegisterOp {
                request_id,
                invoked_at: logical_time(event),
                responded_at: PENDING,
                is_read: false,
            };
            self.register_mut(key).write_began(value, write);
        }
    }

    /// Returns a finding if no linearization can explain `response`.
    fn check_response(&mut self, response: Response) -> Option<Finding> {
        let key = response.op.key();
        if self.reported_keys.contains(&key) {
            return None;
        }

        let operation = RegisterOp {
            request_id: response.request_id,
            invoked_at: logical_time(response.request_event),
            responded_at: logical_time(response.event),
            is_read: matches!(response.op, Op::Read { .. }),
        };
        let register = self.register_mut(key);
        // An acknowledgement cannot reveal a violation. A read can, and so can the rejection of a
        // write whose value has been read.
        let (value, result) = match (response.op, response.outcome) {
            (Op::Write { value, .. }, Outcome::Written) => {
                register.write_ended(value, operation.responded_at);
                return None;
            }
            (Op::Write { value, .. }, Outcome::Refused) => {
                (Some(value), register.write_rejected(value, operation))
            }
            (Op::Read { .. }, Outcome::Read(value)) => {
                (value, register.read_ended(value, operation))
            }
            // Other outcomes, such as "busy", leave open whether a write took effect.
            _ => return None,
        };
        let Err(violation) = result else { return None };

        // Report each key once, and stop checking it.
        self.registers.remove(&key);
        self.reported_keys.insert(key);
        let text = describe_violation(&violation, key, value, operation);
        let evidence = cited_events(&violation, operation);
        Some(KIND.finding(response.at, response.event, Subject::Key(key), &evidence, text))
    }

    fn register_mut(&mut self, key: u64) -> &mut Register {
        if !self.registers.contains_key(&key) {
            self.registers.insert(key, Register::new());
        }
        self.registers.get_mut(&key).expect("it was put there")
    }
}

/// Converts a record's ID to the logical time that a `Register` uses.
fn logical_time(event: EventId) -> u64 {
    FIRST_TIME + u64::from(event.0)
}

/// Returns the evidence for a violation that the response to `operation` revealed.
fn cited_events(violation: &Violation, operation: RegisterOp) -> Vec<EventId> {
    match violation {
        Violation::Unwritten => vec![cited_event(operation)],
        Violation::RejectedWriteRead(write, read) => vec![cited_event(*write), cited_event(*read)],
        Violation::Cycle(cycle) => {
            let Precedence { earlier: early_on_first, later: late_on_second } =
                cycle.first_before_second;
            let Precedence { earlier: early_on_second, later: late_on_first } =
                cycle.second_before_first;
            // The implicit write of a register's initial state has no record to cite.
            [early_on_first, late_on_second, early_on_second, late_on_first]
                .into_iter()
                .filter(|op| op.request_id != INITIAL_WRITE_ID)
                .map(cited_event)
                .collect()
        }
    }
}

/// Returns the event that represents an operation in the evidence: its response, or its request if
/// it is still pending.
fn cited_event(operation: RegisterOp) -> EventId {
    let time = if operation.responded_at == PENDING {
        operation.invoked_at
    } else {
        operation.responded_at
    };
    EventId((time - FIRST_TIME) as u32)
}

/// Describes a violation that the response to `operation`, which read or wrote `value`, revealed.
fn describe_violation(
    violation: &Violation,
    key: u64,
    value: Option<u64>,
    operation: RegisterOp,
) -> String {
    let value = value.map_or_default(format_value);
    match violation {
        Violation::Unwritten => {
            let reader = request_name(operation);
            format!("{reader} read {value} from k{key}, which no client had written")
        }
        Violation::RejectedWriteRead(write, read) => {
            let reader = request_name(*read);
            let writer = request_name(*write);
            format!("{reader} read {value} from k{key}, but the write {writer} was rejected")
        }
        Violation::Cycle(cycle) => describe_cycle(key, cycle),
    }
}

/// Explains in one sentence why two values cannot be ordered: each must precede the other.
fn describe_cycle(key: u64, cycle: &Cycle) -> String {
    let mut old_value = cycle.first;
    let mut new_value = cycle.second;
    let mut old_before_new = cycle.first_before_second;
    let mut new_before_old = cycle.second_before_first;
    // If one of the two conflicting values is `None` (the key is unset), describe it first, because
    // it can only be the key's initial state.
    if new_value.is_none() {
        std::mem::swap(&mut old_value, &mut new_value);
        std::mem::swap(&mut old_before_new, &mut new_before_old);
    }
    let old = old_value.map_or("nothing".to_owned(), format_value);
    let new = new_value.map_or("nothing".to_owned(), format_value);

    // Four operations form the cycle. `a --> b` means that `a` ended before `b` began:
    //
    //     early_on_old --> late_on_new    so the old value precedes the new one
    //     early_on_new --> late_on_old    so the new value precedes the old one
    let Precedence { earlier: early_on_old, later: late_on_new } = old_before_new;
    let Precedence { earlier: early_on_new, later: late_on_old } = new_before_old;

    // Describe a plain stale read by the second line alone. That suffices if both operations on the
    // new value are the same write, or if the old value is the initial state, which obviously comes
    // first.
    let is_one_write = !early_on_new.is_read && early_on_new.request_id == late_on_new.request_id;
    if late_on_old.is_read && (is_one_write || old_value.is_none()) {
        let verb = if early_on_new.is_read { "read" } else { "written" };
        return format!(
            "{} read {old} from k{key}, but {} had already {verb} {new}",
            request_name(late_on_old),
            request_name(early_on_new)
        );
    }
    format!(
        "k{key} has no valid order: {old} precedes {new} ({} ended before {} began), but {new} \
         precedes {old} ({} ended before {} began)",
        request_name(early_on_old),
        request_name(late_on_new),
        request_name(early_on_new),
        request_name(late_on_old)
    )
}

/// Returns the name of an operation's request, such as `c1#2`.
fn request_name(operation: RegisterOp) -> String {
    request_for_key(operation.request_id)
        .map_or_default(|(client, serial)| format!("{client}#{serial}"))
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    #[test]
    fn a_stale_read_is_found_at_its_response() {
        let script = "0 c1 calls 1 write 2 7; 1 c1 returns 1 ok; 2 c2 calls 1 write 2 9; \
                     3 c2 returns 1 ok; 4 c1 calls 2 read 2; 5 c1 returns 2 7; \
                     6 c1 calls 3 read 2; 7 c1 returns 3 9";
        assert_eq!(
            signals("linearizable", 3, script),
            ["0.005s + k2: c1#2 read 7 from k2, but c2#1 had already written 9"]
        );
    }

    #[test]
    fn a_lost_write_is_found_by_the_read_that_misses_it() {
        let script = "0 c1 calls 1 write 2 7; 1 c1 returns 1 ok; 2 c2 calls 1 read 2; \
                     3 c2 returns 1 nothing";
        assert_eq!(
            signals("linearizable", 3, script),
            ["0.003s + k2: c2#1 read nothing from k2, but c1#1 had already written 7"]
        );
    }

    #[test]
    fn a_value_out_of_nowhere_is_found() {
        let script = "0 c1 calls 1 write 3 7; 1 c2 calls 1 read 2; 2 c2 returns 1 7";
        assert_eq!(
            signals("linearizable", 3, script),
            ["0.002s + k2: c2#1 read 7 from k2, which no client had written"]
        );
    }

    #[test]
    fn a_refused_write_that_is_read_is_found_whichever_ends_first() {
        let read = "2 c2 returns 1 7";
        let refused = "2 c1 returns 1 refused";
        for (first, then) in [(read, refused), (refused, read)] {
            let begin = "0 c1 calls 1 write 2 7; 1 c2 calls 1 read 2";
            assert_eq!(
                signals("linearizable", 3, &format!("{begin}; {first}; {then}")),
                ["0.002s + k2: c2#1 read 7 from k2, but the write c1#1 was rejected"]
            );
        }
    }

    #[test]
    fn alternating_values_are_found() {
        let script = "0 c1 calls 1 write 2 7; 0 c2 calls 1 write 2 9; 1 c3 calls 1 read 2; \
                     2 c3 returns 1 7; 3 c3 calls 2 read 2; 4 c3 returns 2 9; \
                     5 c3 calls 3 read 2; 6 c3 returns 3 7";
        assert_eq!(
            signals("linearizable", 3, script),
            ["0.006s + k2: k2 has no valid order: 7 precedes 9 (c3#1 ended before c3#2 \
                 began), but 9 precedes 7 (c3#2 ended before c3#3 began)"]
        );
    }

    #[test]
    fn a_timed_out_write_may_take_effect_late_or_never() {
        let script = "0 c1 calls 1 write 2 7; 1 c1 gives-up 1; 2 c2 calls 1 read 2; \
                     3 c2 returns 1 nothing; 4 c2 calls 2 read 2; 5 c2 returns 2 7; \
                     6 c2 calls 3 read 3; 7 c2 returns 3 nothing";
        assert_eq!(signals("linearizable", 3, script), Vec::<String>::new());
    }

    #[test]
    fn calls_that_overlap_may_take_effect_in_any_order() {
        let script = "0 c1 calls 1 write 2 7; 0 c2 calls 1 write 2 9; 1 c1 returns 1 ok; \
                     2 c2 returns 1 ok; 3 c1 calls 2 read 2; 4 c1 returns 2 7";
        assert_eq!(signals("linearizable", 3, script), Vec::<String>::new());
    }
}
