//! Linearizability: every operation appears to take effect at one instant between its request and
//! its response (Herlihy and Wing 1990). Each key is checked independently (locality, §3.1).
//!
//! The check is exact and incremental: it raises a finding at the first response that no
//! linearization can explain. A timed-out operation may take effect at any time after its request,
//! or never. A rejected write never takes effect.

use std::collections::BTreeSet;

use imbl::OrdMap;

use crate::oracles::display_names::{FailureClass, Headline, Property};
use crate::oracles::finding::request_for_key;
use crate::oracles::state::register_linearizability::{
    Cycle, FIRST_TIME, PENDING, Register, RegisterOp, Violation,
};
use crate::oracles::{
    Finding, GroundTruth, Kind, Operation, Oracle, Severity, Signal, Subject, Subscriptions,
};
use crate::sim::collections::Sort;
use crate::sim::event_and_timer_text::format_value;
use crate::sim::{CallId, ClientReport, EventId, EventKind, Instant, Op, Outcome, Record};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "linearizable",
    grade: Severity::Failure,
    says: "Every operation appears to take effect atomically between its request and its \
           response (Herlihy and \
           Wing 1990).",
    hears: Subscriptions::CALLS,
    make: |_, _| Box::new(Linearizable::default()),
};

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

/// The completion of an operation, with the event at which it began.
#[derive(Clone, Copy)]
struct Completion {
    key: u64,
    began: EventId,
    at: Instant,
    event: EventId,
}

impl Linearizable {
    fn register(&mut self, key: u64) -> &mut Register {
        if !self.registers.contains_key(&key) {
            self.registers.insert(key, Register::new());
        }
        self.registers.get_mut(&key).expect("it was put there")
    }

    fn record_invocation(&mut self, key: u64, event: EventId, op: Op) {
        if let Op::Write { key: register, value } = op
            && !self.reported_keys.contains(&register)
        {
            let invoked_at = FIRST_TIME + u64::from(event.0);
            let write = RegisterOp { key, invoked_at, responded_at: PENDING, is_read: false };
            self.register(register).write_began(value, write);
        }
    }

    fn check_completion(
        &mut self,
        completion: Completion,
        op: Op,
        outcome: Outcome,
    ) -> Option<Finding> {
        let register = op.key();
        if self.reported_keys.contains(&register) {
            return None;
        }
        let responded_at = FIRST_TIME + u64::from(completion.event.0);
        let invoked_at = FIRST_TIME + u64::from(completion.began.0);
        let operation =
            |is_read| RegisterOp { key: completion.key, invoked_at, responded_at, is_read };
        let place = self.register(register);
        let (value, result) = match (op, outcome) {
            (Op::Write { value, .. }, Outcome::Written) => {
                place.write_ended(value, responded_at);
                return None;
            }
            (Op::Write { value, .. }, Outcome::Refused) => {
                (Some(value), place.write_rejected(value, operation(false)))
            }
            (Op::Read { .. }, Outcome::Read(value)) => {
                (value, place.read_ended(value, operation(true)))
            }
            _ => return None,
        };
        let wrong = result.err()?;
        self.registers.remove(&register);
        self.reported_keys.insert(register);
        let value = value.map_or_else(String::new, format_value);
        let (text, parties) = match wrong {
            Violation::Unwritten => {
                let (read, from) = (operation(true), format!("{value} from k{register}"));
                let text =
                    format!("{} read {from}, which no client had written", format_request_id(read));
                (text, vec![read])
            }
            Violation::RejectedWriteRead(write, read) => {
                let (who, writer) = (format_request_id(read), format_request_id(write));
                let text = format!(
                    "{who} read {value} from k{register}, but the write {writer} was rejected"
                );
                (text, vec![write, read])
            }
            Violation::Cycle(cycle) => (describe_conflict(register, &cycle), operations_in(&cycle)),
        };
        let evidence: Vec<EventId> = parties.into_iter().map(witness).collect();
        Some(KIND.finding(completion.at, completion.event, Subject::Key(register), &evidence, text))
    }
}

fn format_request_id(operation: RegisterOp) -> String {
    request_for_key(operation.key)
        .map_or_else(String::new, |(client, serial)| format!("{client}#{serial}"))
}

/// Returns the event that represents an operation in the evidence: its response, or its request if
/// it is still open.
fn witness(operation: RegisterOp) -> EventId {
    let time = if operation.responded_at == PENDING {
        operation.invoked_at
    } else {
        operation.responded_at
    };
    EventId((time - FIRST_TIME) as u32)
}

fn operations_in(cycle: &Cycle) -> Vec<RegisterOp> {
    let all = [
        cycle.first_before_second.0,
        cycle.first_before_second.1,
        cycle.second_before_first.0,
        cycle.second_before_first.1,
    ];
    all.into_iter().filter(|operation| operation.key != 0).collect()
}

/// Explains in one sentence why two values cannot be ordered.
fn describe_conflict(register: u64, cycle: &Cycle) -> String {
    // If one of the two conflicting values is `None` (the key is unset), describe it first, because
    // it can only be the key's initial state.
    let (values, there, back) = match cycle.values {
        (_, None) => ((None, cycle.values.0), cycle.second_before_first, cycle.first_before_second),
        values => (values, cycle.first_before_second, cycle.second_before_first),
    };
    let [one, other] = [values.0, values.1].map(|it| it.map_or("nothing".to_owned(), format_value));
    let (late, between) = (format_request_id(back.1), format_request_id(back.0));
    let one_write = !back.0.is_read && back.0.key == there.1.key;
    if back.1.is_read && (one_write || values.0.is_none()) {
        let did = if back.0.is_read { "read" } else { "written" };
        return format!(
            "{late} read {one} from k{register}, but {between} had already {did} {other}"
        );
    }
    let (early, since) = (format_request_id(there.0), format_request_id(there.1));
    format!(
        "k{register} has no valid order: {one} precedes {other} ({early} ended before {since} \
         began), but {other} precedes {one} ({between} ended before {late} began)"
    )
}

impl Oracle for Linearizable {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        match record.what {
            EventKind::Client(ClientReport::Called { call, op }) => {
                self.record_invocation(call.key(), record.id, op);
            }
            EventKind::Client(ClientReport::Returned { call, op, outcome }) => {
                let Some(closed) = truth.history().just_completed() else { return };
                let (key, began) = (call.key(), closed.called);
                let completion = Completion { key, began, at: record.at, event: record.id };
                out.extend(self.check_completion(completion, op, outcome).map(Signal::Raised));
            }
            _ => {}
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

/// Checks a complete history, whose operations may be in any order.
///
/// # Errors
/// Returns a finding for the first response that no linearization can explain.
pub fn check(history: &[Operation]) -> Result<(), Box<Finding>> {
    let mut ends: Vec<(EventId, bool, &Operation)> = Vec::with_capacity(history.len() * 2);
    for operation in history {
        ends.push((operation.called, false, operation));
        ends.extend(operation.ended.map(|ended| (ended, true, operation)));
    }
    ends.order_by_key(|(event, is_end, _)| (*event, *is_end));
    let mut oracle = Linearizable::default();
    for (event, is_end, operation) in ends {
        let (client, serial) = operation.call;
        let key = CallId { client, serial, attempt: 1 }.key();
        if !is_end {
            oracle.record_invocation(key, event, operation.op);
        } else if let Some((at, outcome)) = operation.returned {
            let completion = Completion { key, began: operation.called, at, event };
            if let Some(finding) = oracle.check_completion(completion, operation.op, outcome) {
                return Err(Box::new(finding));
            }
        }
    }
    Ok(())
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
