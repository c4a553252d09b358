//! Lagging replica: a replica lacks a write that was acknowledged to a client.
//!
//! A majority is enough to acknowledge a write, so a minority may lack it briefly. Beyond the lag
//! bound, or after a restart, this is an error that one more crash can turn into a failure.

use std::collections::VecDeque;

use crate::oracles::display_names::Property;
use crate::oracles::finding::{describe_entry, format_exact};
use crate::oracles::{Bounds, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};
use crate::sim::collections::SmallMap;
use crate::sim::{Address, EventKind, Instant, Record, Span};

/// Describes this oracle: the property that it checks, the severity of a violation, and the trace
/// events that it reads.
pub static KIND: Kind = Kind {
    property: "lacks acknowledged data",
    grade: Severity::Deviation,
    says: "Every running replica has each acknowledged write within the replication lag bound.",
    hears: Subscriptions::LOGS
        .and(Subscriptions::CALLS)
        .and(Subscriptions::LIVES)
        .and(Subscriptions::ROLES),
    make: |bounds, _| Box::new(LaggingReplica::new(bounds)),
};

pub(crate) static PROPERTY: Property = Property {
    kind: &KIND,
    guarantee: "replicas up to date",
    violation: "lagging replica",
    is_safety: false,
    class: None,
    headline: None,
};

/// Tracks recent acknowledgements and the lagging replicas.
#[derive(Clone, Debug)]
struct LaggingReplica {
    lag_bound: Span,
    /// Acknowledgements that are still within the lag bound, so that replicas need not have them
    /// yet, as (time, highest acknowledged log index).
    recent_acks: VecDeque<(Instant, u64)>,
    newest: u64,
    required_index: u64,
    /// The log index that each lagging replica must reach to count as caught up.
    lagging: SmallMap<Address, u64>,
}

impl LaggingReplica {
    fn new(bounds: &Bounds) -> LaggingReplica {
        LaggingReplica {
            lag_bound: bounds.lag,
            recent_acks: VecDeque::new(),
            newest: 0,
            required_index: 0,
            lagging: SmallMap::new(),
        }
    }

    /// Updates `required_index`, the log index that every replica must have by now: the highest one
    /// acknowledged more than the lag bound ago. Returns whether it increased.
    fn advance_required_index(&mut self, record: &Record, truth: &GroundTruth) -> bool {
        let acknowledged = truth.logs().acknowledged();
        if acknowledged > self.newest {
            self.newest = acknowledged;
            self.recent_acks.push_back((record.at, acknowledged));
        }
        let before = self.required_index;
        while let Some(&(at, slot)) = self.recent_acks.front()
            && record.at.since(at) > self.lag_bound
        {
            self.required_index = slot;
            self.recent_acks.pop_front();
        }
        self.required_index > before
    }

    fn check_replica(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        (who, up_to): (Address, u64),
        out: &mut Vec<Signal>,
    ) {
        let Some(member) = truth.member(who) else { return };
        let held = member.log.matching_prefix_len();
        let is_asked = member.lives() && !member.only_listens() && truth.knows(who);
        if held >= up_to || !is_asked || self.lagging.contains_key(&who) {
            return;
        }
        let log_tracker = truth.logs();
        let missing = log_tracker.acknowledged_in(held, up_to).next();
        let named = missing.or_else(|| log_tracker.get(up_to).map(|decision| (up_to, decision)));
        let Some((slot, decision)) = named else { return };
        let what = describe_entry(decision.entry);
        let ack_event = decision.acknowledged.unwrap_or(decision.event);
        let reborn = truth.just_restarted() == Some(who);
        let text = match (reborn, member.held_before >= slot, truth.last_truncation()) {
            (true, true, _) => {
                format!("{who} restarted without log entry {slot} ({what}), which it had stored")
            }
            (true, false, _) => {
                format!("{who} restarted without log entry {slot} ({what}), which was acknowledged")
            }
            (_, _, Some(cut)) if cut.slot <= slot && record.who == Some(who) => {
                format!("{who} deleted log entry {slot} ({what}), which was acknowledged")
            }
            _ => {
                let lag = format_exact(self.lag_bound);
                format!("{who} lacks log entry {slot} ({what}), acknowledged more than {lag} ago")
            }
        };
        let evidence = if reborn { vec![ack_event, record.id] } else { vec![ack_event] };
        out.push(KIND.raised(record, Subject::Node(who), &evidence, text));
        self.lagging.insert(who, up_to);
    }

    fn clear_if_caught_up(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(who) = record.who else { return };
        let Some(target) = self.lagging.get(&who) else { return };
        let right = truth.member(who).is_none_or(|member| {
            !member.lives()
                || member.only_listens()
                || member.log.matching_prefix_len() >= self.required_index.max(*target)
        });
        if right {
            self.lagging.remove(&who);
            out.push(KIND.cleared(record, Subject::Node(who)));
        }
    }
}

impl Oracle for LaggingReplica {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        if !self.lagging.is_empty()
            && matches!(record.what, EventKind::Noted(_) | EventKind::Life(_))
        {
            self.clear_if_caught_up(record, truth, out);
        }
        if self.advance_required_index(record, truth) {
            for (who, _) in truth.members() {
                self.check_replica(record, truth, (who, self.required_index), out);
            }
        }
        if let Some(who) = truth.just_restarted() {
            self.check_replica(record, truth, (who, truth.logs().acknowledged()), out);
        }
        if let (Some(_), Some(who)) = (truth.last_truncation(), record.who) {
            self.check_replica(record, truth, (who, self.required_index), out);
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

#[cfg(test)]
mod tests {
    use crate::oracles::test_support::signals;

    /// A test trace in which n1 and n2 commit log entry 1 and acknowledge it to c1, but n3 never
    /// receives it.
    const ACKED_WRITE: &str = "0 n1 leads 1; 0 c1 calls 1 write 2 9; 1 n1 appends 1 1 c1#1; \
                        2 n2 appends 1 1 c1#1; 3 n1 decides 1 1 c1#1; 4 c1 returns 1 ok; ";

    fn after(rest: &str) -> Vec<String> {
        signals("lacks acknowledged data", 3, &format!("{ACKED_WRITE}{rest}"))
    }

    #[test]
    fn a_replica_may_lag_for_a_while_and_no_longer() {
        assert_eq!(after("1000 n1 leads 1; 1004 n3 appends 1 1 c1#1"), Vec::<String>::new());
        assert_eq!(
            after(
                "1004 n1 leads 1; 1005 n1 leads 1; 1006 n1 leads 1; \
                 2000 n3 appends 1 1 c1#1"
            ),
            [
                "1.005s + n3: n3 lacks log entry 1 (c1#1), acknowledged more than 1 s ago",
                "2.000s - n3",
            ]
        );
    }

    #[test]
    fn a_replica_that_is_down_lacks_nothing() {
        assert_eq!(after("900 n3 down; 1005 n1 leads 1"), Vec::<String>::new());
        assert_eq!(
            after("1005 n1 leads 1; 1100 n3 down"),
            [
                "1.005s + n3: n3 lacks log entry 1 (c1#1), acknowledged more than 1 s ago",
                "1.100s - n3"
            ]
        );
    }

    #[test]
    fn lost_entry_is_distinguished_from_never_received_entry() {
        let script = "10 n2 down; 10 n3 down; 20 n2 up; 20 n2 boots; 21 n2 follows 1; \
                     30 n3 up; 30 n3 boots; 31 n3 restores; 40 n2 appends 1 1 c1#1";
        assert_eq!(
            after(script),
            [
                "0.021s + n2: n2 restarted without log entry 1 (c1#1), which it had stored",
                "0.031s + n3: n3 restarted without log entry 1 (c1#1), which was acknowledged",
                "0.040s - n2",
            ]
        );
    }

    #[test]
    fn restart_with_a_complete_log_is_not_reported() {
        let script = "10 n2 down; 20 n2 up; 20 n2 boots; 20 n2 restores 1:c1#1; 21 n2 follows 1";
        assert_eq!(after(script), Vec::<String>::new());
    }

    #[test]
    fn truncating_an_acknowledged_entry_is_reported_immediately() {
        assert_eq!(
            after("900 n3 appends 1 1 c1#1; 1500 n2 cuts 1"),
            ["1.500s + n2: n2 deleted log entry 1 (c1#1), which was acknowledged"]
        );
    }
}
