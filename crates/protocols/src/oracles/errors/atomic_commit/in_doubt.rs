//! Oracles for in-doubt transactions: long waits, termination (AC5) and non-blocking.
//!
//! A participant that voted YES is in doubt until it learns the outcome. One round trip is normal,
//! but during a longer wait its locks block others. One type checks three properties, which differ
//! in when the wait counts and how long it may last:
//!
//! | Property          | The wait counts while                   | Limit          |
//! |-------------------|-----------------------------------------|----------------|
//! | in doubt          | the participant runs                    | latency SLO    |
//! | non-blocking      | the participant runs                    | progress bound |
//! | termination (AC5) | no fault is active and all nodes are up | progress bound |
//!
//! Two-phase commit guarantees termination, but not non-blocking.

use std::collections::{BTreeMap, BTreeSet};

use faultlab_sim::collections::SmallMap;
use faultlab_sim::event_and_timer_text::format_transaction;
use faultlab_sim::{
    Address, CallId, EventId, EventKind, Instant, ProcessState, ProtocolEvent, Record, Span,
};

use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::format_rounded;
use crate::oracles::misbehaviour::newly_byzantine;
use crate::oracles::{
    Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};

/// Describes the oracle that reports a participant that stays in doubt about a transaction's
/// outcome for too long.
pub static IN_DOUBT: Kind = Kind {
    property: "in doubt",
    grade: Severity::Deviation,
    says: "A running participant that voted YES learns the outcome in time.",
    hears: SUBSCRIPTIONS,
    make: |bounds, _| Box::new(InDoubtOracle::new(&IN_DOUBT, bounds.on_time)),
};

/// Display names. The headline is the UI's status text; its number is a priority, lowest first.
pub static IN_DOUBT_PROPERTY: Property = Property {
    kind: &IN_DOUBT,
    guarantee: "no transaction in doubt",
    violation: "transaction in doubt",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(30, "IN DOUBT", "It voted YES and may not decide alone."),
};

/// Describes the oracle for AC5 (termination): once failures are repaired, every participant
/// reaches a decision.
pub static AC5: Kind = Kind {
    property: "AC5 termination",
    grade: Severity::Stall,
    says: "Once failures are repaired, every participant that voted YES decides within the bound \
           (AC5, Bernstein, Hadzilacos and Goodman 1987).",
    hears: SUBSCRIPTIONS,
    make: |bounds, _| Box::new(InDoubtOracle::new(&AC5, bounds.progress_within)),
};

pub(crate) static AC5_PROPERTY: Property = Property {
    kind: &AC5,
    guarantee: "termination (AC5)",
    violation: "undecided transaction",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(10, "IN DOUBT", "It can neither commit nor abort."),
};

/// Describes the oracle for non-blocking commit: a running participant reaches a decision even if
/// other nodes have failed.
pub static NON_BLOCKING: Kind = Kind {
    property: "non-blocking",
    grade: Severity::Stall,
    says: "A running participant decides within the bound, even if other nodes have failed \
           (Skeen 1981; two-phase commit does not guarantee this).",
    hears: SUBSCRIPTIONS,
    make: |bounds, _| Box::new(InDoubtOracle::new(&NON_BLOCKING, bounds.progress_within)),
};

pub(crate) static NON_BLOCKING_PROPERTY: Property = Property {
    kind: &NON_BLOCKING,
    guarantee: "non-blocking",
    violation: "blocked transaction",
    is_safety: false,
    class: None,
    headline: Headline::ongoing(20, "BLOCKED", "It keeps its locks until it learns the outcome."),
};

const SUBSCRIPTIONS: Subscriptions = Subscriptions::TRANSACTIONS
    .and(Subscriptions::LIVES)
    .and(Subscriptions::CALLS)
    .and(Subscriptions::ROLES)
    .and(Subscriptions::REST);

/// A participant's YES vote on a transaction whose outcome it does not know yet.
#[derive(Clone, Copy, Debug)]
struct InDoubtVote {
    transaction: CallId,
    /// Time since which the participant has been running without knowing the transaction's outcome.
    since: Instant,
    event: EventId,
}

/// Tracks the in-doubt transactions of each node.
#[derive(Clone, Debug)]
struct InDoubtOracle {
    kind: &'static Kind,
    /// The wait after which a participant is overdue.
    time_limit: Span,
    /// The votes, by participant and transaction.
    in_doubt: BTreeMap<(Address, CallId), InDoubtVote>,
    /// The paused or crashed nodes.
    stopped: BTreeSet<Address>,
    /// Time since which no fault has been active and all nodes have been up, as of the last record.
    stable_since: Option<Instant>,
    /// The participants currently reported as having waited too long for a transaction's outcome.
    reported: BTreeSet<Address>,
    /// Whether any node has ever waited too long for a transaction's outcome. This stays set after
    /// the outcome arrives.
    was_ever_overdue: bool,
    /// The earliest time at which the set of nodes that have waited too long can change. Checks are
    /// skipped until then.
    next_check_at: Instant,
}

impl Oracle for InDoubtOracle {
    fn kind(&self) -> &'static Kind {
        self.kind
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        // Which waits count depends on whether the cluster is stable, so check again on a change.
        if self.stable_since != truth.stable_since() {
            self.stable_since = truth.stable_since();
            self.next_check_at = record.at;
        }
        // Oracles receive no reports from a Byzantine node, so its votes would never be resolved.
        for byzantine in newly_byzantine(record) {
            self.forget_votes(*byzantine);
            self.next_check_at = record.at;
        }
        if let Some(node) = record.who {
            self.track_node(record, node);
        }

        if record.at >= self.next_check_at {
            self.report_overdue(record, out);
            self.schedule_next_check(record.at);
        }
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    /// Returns a finding for a wait that has become overdue since the last trace record. Only the
    /// two liveness properties report this.
    fn overdue_finding(&self, _truth: &GroundTruth, now: Instant) -> Option<Finding> {
        if self.kind.grade != Severity::Stall {
            return None;
        }
        let (node, vote) = self.overdue(now).into_iter().next()?;
        let text = describe_wait(node, &vote, now);
        Some(self.kind.finding(now, vote.event, Subject::Node(node), &[vote.event], text))
    }

    /// Returns whether any participant has ever waited too long for an outcome. A wait that has
    /// ended still counts, because the participant's locks blocked other transactions meanwhile.
    fn stalled(&self, now: Instant) -> bool {
        self.was_ever_overdue || !self.overdue(now).is_empty()
    }
}

impl InDoubtOracle {
    fn new(kind: &'static Kind, time_limit: Span) -> InDoubtOracle {
        InDoubtOracle {
            kind,
            time_limit,
            in_doubt: BTreeMap::new(),
            stopped: BTreeSet::new(),
            stable_since: Some(Instant::ZERO),
            reported: BTreeSet::new(),
            was_ever_overdue: false,
            next_check_at: Instant::ZERO,
        }
    }

    /// Tracks the votes, outcomes and process state of `node`.
    fn track_node(&mut self, record: &Record, node: Address) {
        let now = record.at;
        match record.what {
            EventKind::Noted(ProtocolEvent::TransactionVoted { transaction, yes: true }) => {
                let vote = InDoubtVote { transaction, since: now, event: record.id };
                self.in_doubt.entry((node, transaction)).or_insert(vote);
                self.next_check_at = self.next_check_at.min(now + self.time_limit);
            }
            EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, .. }) => {
                let resolved = self.in_doubt.remove(&(node, transaction));
                // The node may have a finding for this wait, so check now whether to clear it.
                if resolved.is_some_and(|vote| self.is_overdue(node, &vote, now)) {
                    self.next_check_at = now;
                }
            }
            EventKind::StateChanged(process_state) => {
                self.track_process_state(node, process_state, now);
                self.next_check_at = now;
            }
            _ => {}
        }
    }

    fn track_process_state(&mut self, node: Address, process_state: ProcessState, now: Instant) {
        match process_state {
            ProcessState::Paused => {
                self.stopped.insert(node);
            }
            ProcessState::Down => {
                self.stopped.insert(node);
                self.forget_votes(node);
            }
            ProcessState::Up => {
                self.stopped.remove(&node);
                // Restart the node's waits, because it could not learn an outcome while paused.
                for ((voter, _), vote) in &mut self.in_doubt {
                    if *voter == node {
                        vote.since = now;
                    }
                }
            }
        }
    }

    fn forget_votes(&mut self, node: Address) {
        let keys: Vec<_> =
            self.in_doubt.keys().filter(|(voter, _)| *voter == node).copied().collect();
        for key in keys {
            self.in_doubt.remove(&key);
        }
    }

    /// Clears the findings of nodes that are no longer overdue, and raises one for each node that
    /// has become overdue.
    fn report_overdue(&mut self, record: &Record, out: &mut Vec<Signal>) {
        let overdue = self.overdue(record.at);
        for node in self.reported.clone() {
            if !overdue.contains_key(&node) {
                self.reported.remove(&node);
                out.push(self.kind.cleared(record, Subject::Node(node)));
            }
        }
        for (&node, vote) in &overdue {
            if self.reported.insert(node) {
                self.was_ever_overdue = true;
                let text = describe_wait(node, vote, record.at);
                out.push(self.kind.raised(record, Subject::Node(node), &[vote.event], text));
            }
        }
    }

    /// Sets `next_check_at` to the next time at which a wait may become overdue.
    fn schedule_next_check(&mut self, now: Instant) {
        let next_deadline = self
            .in_doubt
            .iter()
            .filter_map(|((node, _), vote)| self.wait_start(*node, vote))
            .map(|start| start + self.time_limit)
            .filter(|deadline| *deadline > now)
            .min();
        self.next_check_at = next_deadline.unwrap_or(now + self.time_limit);
    }

    /// Returns the oldest overdue vote of each node.
    fn overdue(&self, now: Instant) -> SmallMap<Address, InDoubtVote> {
        let mut overdue = SmallMap::new();
        for (&(node, _), vote) in &self.in_doubt {
            if self.is_overdue(node, vote, now) {
                let oldest = overdue.entry(node).or_insert(*vote);
                if vote.since < oldest.since {
                    *oldest = *vote;
                }
            }
        }
        overdue
    }

    fn is_overdue(&self, node: Address, vote: &InDoubtVote, now: Instant) -> bool {
        self.wait_start(node, vote).is_some_and(|start| now.since(start) >= self.time_limit)
    }

    /// Returns the time from which to measure how long `node` has waited for a transaction's
    /// outcome, or `None` if the wait does not count now.
    ///
    /// The termination oracle (AC5) counts the wait only while no fault is active and all nodes are
    /// up. The other oracles count it while `node` is running.
    fn wait_start(&self, node: Address, vote: &InDoubtVote) -> Option<Instant> {
        let checks_termination = std::ptr::eq(self.kind, &raw const AC5);
        if checks_termination {
            self.stable_since.map(|stable_since| stable_since.max(vote.since))
        } else if self.stopped.contains(&node) {
            None
        } else {
            Some(vote.since)
        }
    }
}

fn describe_wait(node: Address, vote: &InDoubtVote, now: Instant) -> String {
    let transaction = format_transaction(vote.transaction);
    let waited = format_rounded(now.since(vote.since));
    format!("{node} voted YES on {transaction} and is still in doubt after {waited}")
}

#[cfg(test)]
mod tests {
    use crate::oracles::State;
    use crate::oracles::test_support::{signals, verdict};

    #[test]
    fn overdue_participant_is_in_doubt_until_it_learns_the_outcome() {
        let script = "0 n2 votes-yes c1#1; 10 n3 votes-yes c1#1; 20 n3 commits c1#1; \
                     249 c1 calls 2 read 1; 250 c1 calls 3 read 1; 300 n2 commits c1#1";
        assert_eq!(
            signals("in doubt", 3, script),
            ["0.250s + n2: n2 voted YES on c1#1 and is still in doubt after 250 ms", "0.300s - n2"]
        );
        assert_eq!(verdict("non-blocking", 3, script, 5_000), State::Held);
    }

    #[test]
    fn past_blocking_counts_but_ac5_applies_only_after_repair() {
        let script = "0 n2 votes-yes c1#1; 10 n1 down; 2000 c1 calls 2 read 1; 3000 n1 up; \
                     4000 c1 calls 3 read 1; 4100 n2 commits c1#1";
        assert_eq!(signals("non-blocking", 3, script).len(), 2);
        assert_eq!(verdict("non-blocking", 3, script, 5_000), State::Stalled);
        assert_eq!(verdict("AC5 termination", 3, script, 5_000), State::Held);
        let late = "0 n2 votes-yes c1#1; 10 n1 down; 1000 n1 up; 3000 c1 calls 3 read 1";
        assert_eq!(verdict("AC5 termination", 3, late, 5_000), State::Stalled);
    }

    #[test]
    fn time_spent_crashed_or_paused_does_not_count() {
        let down = "0 n2 votes-yes c1#1; 10 n2 down; 2500 n2 up; 2500 n2 boots; \
                    2501 n2 votes-yes c1#1; 4400 c1 calls 3 read 1; 4450 n2 aborts c1#1";
        assert_eq!(signals("non-blocking", 3, down), Vec::<String>::new());
        let frozen = "0 n2 votes-yes c1#1; 10 n2 paused; 2500 c1 calls 3 read 1; 2600 n2 up; \
                      4400 c1 calls 4 read 1; 4450 n2 aborts c1#1";
        assert_eq!(signals("non-blocking", 3, frozen), Vec::<String>::new());
        let blocked = format!("{down}; 4500 n2 votes-yes c1#2; 6500 c1 calls 4 read 1");
        assert_eq!(signals("non-blocking", 3, &blocked).len(), 1);
    }
}
