//! Oracles for in-doubt transactions: long waits, termination (AC5) and non-blocking.
//!
//! A participant that voted YES is in doubt until it learns the outcome. One round trip is normal.
//! A longer wait is an error, because the participant's locks block others. AC5 is violated only if
//! no outcome arrives after all failures are repaired. Non-blocking, which two-phase commit does
//! not guarantee, is violated if a running participant waits beyond the bound, regardless of other
//! failures.

use std::collections::{BTreeMap, BTreeSet};

use super::format_transaction;
use crate::oracles::display_names::{Headline, Property};
use crate::oracles::finding::format_rounded;
use crate::oracles::oracle_set::newly_byzantine;
use crate::oracles::{
    Bounds, Finding, GroundTruth, Kind, Oracle, Severity, Signal, Subject, Subscriptions,
};
use crate::sim::collections::SmallMap;
use crate::sim::{
    Address, CallId, EventId, EventKind, Instant, ProcessState, ProtocolEvent, Record, Span,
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

pub(crate) static IN_DOUBT_PROPERTY: Property = Property {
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
    make: |bounds, _| Box::new(InDoubtOracle::with_progress_bound(&AC5, bounds)),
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
    make: |bounds, _| Box::new(InDoubtOracle::with_progress_bound(&NON_BLOCKING, bounds)),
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
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct InDoubtVote {
    /// Time since which the participant has been running without knowing the transaction's outcome.
    since: Instant,
    voted: EventId,
}

/// Tracks the in-doubt transactions of each node.
#[derive(Clone, Debug)]
struct InDoubtOracle {
    kind: &'static Kind,
    within: Span,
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

impl InDoubtOracle {
    fn new(kind: &'static Kind, within: Span) -> InDoubtOracle {
        InDoubtOracle {
            kind,
            within,
            in_doubt: BTreeMap::new(),
            stopped: BTreeSet::new(),
            stable_since: Some(Instant::ZERO),
            reported: BTreeSet::new(),
            was_ever_overdue: false,
            next_check_at: Instant::ZERO,
        }
    }

    fn with_progress_bound(kind: &'static Kind, bounds: &Bounds) -> InDoubtOracle {
        InDoubtOracle::new(kind, bounds.progress_within)
    }

    /// Returns the time from which to measure how long participant `who` has waited for a
    /// transaction's outcome, or `None` if the wait does not count now.
    ///
    /// The termination oracle (AC5) counts the wait only while no fault is active and all nodes are
    /// up. The other oracles count it while `who` is running.
    fn wait_start(&self, who: Address, doubt: &InDoubtVote) -> Option<Instant> {
        if std::ptr::eq(self.kind, &raw const AC5) {
            return self.stable_since.map(|stable| stable.max(doubt.since));
        }
        (!self.stopped.contains(&who)).then_some(doubt.since)
    }

    fn is_overdue(&self, who: Address, doubt: &InDoubtVote, now: Instant) -> bool {
        self.wait_start(who, doubt).is_some_and(|since| now.since(since) >= self.within)
    }

    fn in_doubt_transactions(&self, who: Address) -> Vec<(Address, CallId)> {
        self.in_doubt.keys().filter(|(node, _)| *node == who).copied().collect()
    }

    fn update_state(&mut self, record: &Record) {
        for byzantine in newly_byzantine(record) {
            self.next_check_at = record.at;
            for key in self.in_doubt_transactions(*byzantine) {
                self.in_doubt.remove(&key);
            }
        }
        let Some(who) = record.who else { return };
        if matches!(record.what, EventKind::Life(_)) {
            self.next_check_at = record.at;
        }
        match record.what {
            EventKind::Noted(ProtocolEvent::TransactionVoted { transaction, yes: true }) => {
                let doubt = InDoubtVote { since: record.at, voted: record.id };
                self.in_doubt.entry((who, transaction)).or_insert(doubt);
                self.next_check_at = self.next_check_at.min(record.at + self.within);
            }
            EventKind::Noted(ProtocolEvent::TransactionEnded { transaction, .. }) => {
                let ended = self.in_doubt.remove(&(who, transaction));
                if ended.is_some_and(|doubt| self.is_overdue(who, &doubt, record.at)) {
                    self.next_check_at = record.at;
                }
            }
            EventKind::Life(ProcessState::Paused) => {
                self.stopped.insert(who);
            }
            EventKind::Life(ProcessState::Down) => {
                self.stopped.insert(who);
                for key in self.in_doubt_transactions(who) {
                    self.in_doubt.remove(&key);
                }
            }
            EventKind::Life(ProcessState::Up) => {
                self.stopped.remove(&who);
                for key in self.in_doubt_transactions(who) {
                    if let Some(doubt) = self.in_doubt.get_mut(&key) {
                        doubt.since = record.at;
                    }
                }
            }
            _ => {}
        }
    }

    /// Returns the oldest overdue transaction of each node.
    fn overdue(&self, now: Instant) -> SmallMap<Address, (CallId, InDoubtVote)> {
        let mut overdue = SmallMap::new();
        for ((who, transaction), doubt) in &self.in_doubt {
            if self.is_overdue(*who, doubt, now) {
                let first = overdue.entry(*who).or_insert((*transaction, *doubt));
                if doubt.since < first.1.since {
                    *first = (*transaction, *doubt);
                }
            }
        }
        overdue
    }

    /// Sets `next_check_at` to the next time at which a wait may become overdue.
    fn schedule_next_check(&mut self, now: Instant) {
        let counted =
            self.in_doubt.iter().filter_map(|((who, _), doubt)| self.wait_start(*who, doubt));
        let due = counted.map(|since| since + self.within);
        let next = due.filter(|due| *due > now).min();
        self.next_check_at = next.unwrap_or(now + self.within);
    }
}

fn describe(who: Address, transaction: CallId, waited: Span) -> String {
    let (t, span) = (format_transaction(transaction), format_rounded(waited));
    format!("{who} voted YES on {t} and is still in doubt after {span}")
}

impl Oracle for InDoubtOracle {
    fn kind(&self) -> &'static Kind {
        self.kind
    }

    fn observe(&mut self, record: &Record, truth: &GroundTruth, out: &mut Vec<Signal>) {
        let now = record.at;
        if std::mem::replace(&mut self.stable_since, truth.stable_since()) != self.stable_since {
            self.next_check_at = now;
        }
        self.update_state(record);
        if now < self.next_check_at {
            return;
        }
        let overdue = self.overdue(now);
        for who in self.reported.clone() {
            if !overdue.contains_key(&who) {
                self.reported.remove(&who);
                out.push(self.kind.cleared(record, Subject::Node(who)));
            }
        }
        for (who, (transaction, doubt)) in &overdue {
            if self.reported.insert(*who) {
                self.was_ever_overdue = true;
                let text = describe(*who, *transaction, now.since(doubt.since));
                let evidence = [doubt.voted];
                out.push(self.kind.raised(record, Subject::Node(*who), &evidence, text));
            }
        }
        self.schedule_next_check(now);
    }

    fn fork(&self) -> Box<dyn Oracle> {
        Box::new(self.clone())
    }

    fn unended(&self, now: Instant) -> Option<Finding> {
        let overdue = self.overdue(now).into_iter().next();
        let (who, (transaction, doubt)) = overdue.filter(|_| self.kind.grade == Severity::Stall)?;
        let text = describe(who, transaction, now.since(doubt.since));
        Some(self.kind.finding(now, doubt.voted, Subject::Node(who), &[doubt.voted], text))
    }

    /// Returns whether any participant has ever waited too long for an outcome. A wait that has
    /// ended still counts, because the participant's locks blocked other transactions meanwhile.
    fn stalled(&self, now: Instant) -> bool {
        self.was_ever_overdue || !self.overdue(now).is_empty()
    }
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
