//! Lagging replica: a replica lacks a write that was acknowledged to a client.
//!
//! A majority is enough to acknowledge a write, so a minority may lack it briefly. Beyond the lag
//! bound, or after a restart, this is an error that one more crash can turn into a failure.

use std::collections::VecDeque;

use faultlab_sim::collections::SmallMap;
use faultlab_sim::{Address, EventKind, Instant, Record, Span};

use crate::oracles::display_names::Property;
use crate::oracles::finding::{describe_entry, format_exact};
use crate::oracles::state::ground_truth::Member;
use crate::oracles::{Bounds, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions};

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

/// The highest log index that had been acknowledged at a given time.
#[derive(Clone, Copy, Debug)]
struct Ack {
    at: Instant,
    index: u64,
}

/// Tracks recent acknowledgements and the lagging replicas.
#[derive(Clone, Debug)]
struct LaggingReplica {
    lag_bound: Span,
    /// Acknowledgements that are still within the lag bound, so that replicas need not have them
    /// yet.
    recent_acks: VecDeque<Ack>,
    highest_acked_index: u64,
    /// The log index that every replica must have by now: the highest one acknowledged more than
    /// the lag bound ago.
    required_index: u64,
    /// The log index that each lagging replica must reach to count as caught up.
    lagging: SmallMap<Address, u64>,
}

impl Oracle for LaggingReplica {
    fn kind(&self) -> &'static Kind {
        &KIND
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        // A replica's own protocol events and crashes are what can end its lag.
        if !self.lagging.is_empty()
            && matches!(record.what, EventKind::Noted(_) | EventKind::StateChanged(_))
        {
            self.clear_if_caught_up(record, truth, out);
        }

        // When an acknowledgement becomes older than the lag bound, every replica must have it.
        let previous_index = self.required_index;
        self.advance_required_index(record.at, truth.logs().acknowledged());
        if self.required_index > previous_index {
            for (node, _) in truth.members() {
                self.check_replica(record, truth, node, self.required_index, out);
            }
        }

        // A restarted replica gets no grace period: it must have every acknowledged write.
        if let Some(node) = truth.just_restarted() {
            self.check_replica(record, truth, node, truth.logs().acknowledged(), out);
        }
        // A replica that has just truncated its log may have removed a required entry.
        if truth.last_truncation().is_some()
            && let Some(node) = record.who
        {
            self.check_replica(record, truth, node, self.required_index, out);
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }
}

impl LaggingReplica {
    fn new(bounds: &Bounds) -> LaggingReplica {
        LaggingReplica {
            lag_bound: bounds.lag,
            recent_acks: VecDeque::new(),
            highest_acked_index: 0,
            required_index: 0,
            lagging: SmallMap::new(),
        }
    }

    fn clear_if_caught_up(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let Some(node) = record.who else { return };
        let Some(&target_index) = self.lagging.get(&node) else { return };
        let needed_index = self.required_index.max(target_index);
        if !truth.member(node).is_some_and(|member| is_behind(member, needed_index)) {
            self.lagging.remove(&node);
            out.push(KIND.cleared(record, Subject::Node(node)));
        }
    }

    /// Records a new acknowledgement, if any, and requires those that are older than the lag bound.
    fn advance_required_index(&mut self, now: Instant, acked_index: u64) {
        if acked_index > self.highest_acked_index {
            self.highest_acked_index = acked_index;
            self.recent_acks.push_back(Ack { at: now, index: acked_index });
        }
        while let Some(oldest) = self.recent_acks.front()
            && now.since(oldest.at) > self.lag_bound
        {
            self.required_index = oldest.index;
            self.recent_acks.pop_front();
        }
    }

    /// Raises a finding if `node` lacks a committed entry up to `needed_index`.
    fn check_replica(
        &mut self,
        record: &Record,
        truth: &GroundTruth,
        node: Address,
        needed_index: u64,
        out: &mut Vec<Signal>,
    ) {
        let Some(member) = truth.member(node) else { return };
        if !is_behind(member, needed_index) || self.lagging.contains_key(&node) {
            return;
        }
        // The log of a node that has been Byzantine is not known.
        if !truth.was_never_byzantine(node) {
            return;
        }

        // Cite the first acknowledged write that the node lacks, or else the last needed entry.
        let committed = truth.logs();
        let missing = committed
            .acknowledged_in(member.log.matching_prefix_len(), needed_index)
            .next()
            .or_else(|| committed.get(needed_index).map(|decision| (needed_index, decision)));
        let Some((index, decision)) = missing else { return };
        let entry = format!("log entry {index} ({})", describe_entry(decision.entry));

        let has_restarted = truth.just_restarted() == Some(node);
        let text = if has_restarted {
            describe_restart(node, member, index, &entry)
        } else if has_just_deleted(record, truth, node, index) {
            format!("{node} deleted {entry}, which was acknowledged")
        } else {
            let lag_bound = format_exact(self.lag_bound);
            format!("{node} lacks {entry}, acknowledged more than {lag_bound} ago")
        };

        let ack_event = decision.acknowledged.unwrap_or(decision.event);
        let evidence = if has_restarted { vec![ack_event, record.id] } else { vec![ack_event] };
        out.push(KIND.raised(record, Subject::Node(node), &evidence, text));
        self.lagging.insert(node, needed_index);
    }
}

/// Describes a replica that has restarted without `entry`, the log entry at `index`.
fn describe_restart(node: Address, member: &Member, index: u64, entry: &str) -> String {
    let committed_len_before_restart = member.held_before;
    if index <= committed_len_before_restart {
        format!("{node} restarted without {entry}, which it had stored")
    } else {
        format!("{node} restarted without {entry}, which was acknowledged")
    }
}

/// Returns whether `record` has truncated the log of `node` at or before `index`.
fn has_just_deleted(record: &Record, truth: &GroundTruth, node: Address, index: u64) -> bool {
    record.who == Some(node)
        && truth.last_truncation().is_some_and(|truncation| truncation.slot <= index)
}

/// Returns whether a replica lacks a committed entry up to `index`. Crashed replicas and non-voting
/// learners are exempt.
fn is_behind(member: &Member, index: u64) -> bool {
    let is_learner = member.only_listens();
    member.is_alive() && !is_learner && member.log.matching_prefix_len() < index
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
