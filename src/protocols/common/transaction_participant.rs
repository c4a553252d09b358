//! Transactions and participant state, shared by the atomic commitment protocols.
//!
//! A transaction is one attempt at a client's write. Every participant is a full replica, so a
//! write must reach all of them and a read may go to any one. Locks prevent stale reads: a
//! participant that votes YES locks the key and blocks reads of it until it learns the outcome. A
//! commit needs a YES from every participant, so once any of them returns the new value, none can
//! return the old one.
//!
//! A transaction ID is the request ID *including* the attempt number: retrying an aborted write
//! starts a new transaction, which may have a different outcome. The store (`kv_store`)
//! deduplicates requests so that the write takes effect only once. The network may also duplicate
//! one attempt, so a coordinator never begins an ID for which it has recorded an outcome.
//!
//! Non-goals: how the outcome is decided, which is where the protocols differ.

use std::collections::VecDeque;

use imbl::OrdMap;

use super::kv_store::{Command, Store};
#[doc(hidden)]
pub use crate::compat::types::protocols_common_transactions::*;
use crate::sim::DecisionKind;
use crate::sim::collections::ChunkedList;
use crate::sim::{Address, CallId, LogRow, NodeStatus, Op, Outbox, Outcome, Protocol, Role};

/// Number of transaction outcomes that a node keeps per client. The extra requests that an injected
/// load surge adds to a client have a separate quota of the same size. The limit exceeds the number
/// of requests and retries that a client can have pending.
pub const OUTCOMES_KEPT: u32 = 2_048;
/// Number of older commits that a node keeps per client, after they have left the recent outcomes.
/// Nothing commits while a participant is down, so no outage can use these up.
const OLD_COMMITS_KEPT: usize = 65_536;
/// Highest client number whose transactions are accepted. This bounds the per-client state that a
/// node keeps.
pub const CLIENTS_MAX: u16 = 1_000;
/// Maximum number of in-doubt transactions at a participant. It votes NO on further ones.
pub const PREPARED_MAX: usize = 1_024;
/// Maximum number of active transactions at a coordinator. Further requests are dropped, and their
/// clients retry.
pub const ACTIVE_MAX: usize = 4_096;
/// Maximum number of reads waiting for locks at a participant. Further reads are dropped.
pub const READS_MAX: usize = 4_096;

/// The write that a transaction performs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Write {
    pub key: u64,
    pub value: u64,
}

/// The phase of an in-doubt transaction at a participant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Phase {
    /// The participant voted YES and cannot commit or abort on its own.
    #[default]
    Voted,
    /// Three-phase commit only: the participant knows that all votes were YES.
    PreCommitted,
}

/// An in-doubt transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Prepared {
    /// The write to apply on commit.
    pub write: Write,
    pub phase: Phase,
}

/// The retained transaction outcomes for one series of a client's requests: either its normal
/// requests or those added by a load surge.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct SeriesOutcomes {
    /// Recent transactions in ascending order. Each item is a transaction's (request serial number,
    /// attempt number), and whether it committed.
    retained: ChunkedList<((u32, u16), bool)>,
    /// The request serial number and attempt number of the newest transaction that was evicted from
    /// `retained`.
    evicted_up_to: Option<(u32, u16)>,
    /// The transactions up to `evicted_up_to` that committed, in ascending order.
    old_commits: ChunkedList<(u32, u16)>,
    /// The newest transaction that was evicted from `old_commits`.
    commits_evicted_up_to: Option<(u32, u16)>,
}

impl SeriesOutcomes {
    /// Stores the outcome of a transaction that is no longer recent. An abort needs no record.
    fn archive(&mut self, age: (u32, u16), commit: bool) {
        if commit && let Err(index) = self.old_commits.binary_search(age, |age| *age) {
            self.old_commits.insert(index, age);
        }
        if self.old_commits.len() > OLD_COMMITS_KEPT {
            let oldest = self.old_commits.pop_front();
            self.commits_evicted_up_to = self.commits_evicted_up_to.max(oldest);
        }
    }

    fn archived(&self, age: (u32, u16)) -> KnownOutcome {
        match self.old_commits.binary_search(age, |age| *age) {
            Ok(_) => KnownOutcome::Committed,
            Err(_) if Some(age) <= self.commits_evicted_up_to => KnownOutcome::Forgotten,
            Err(_) => KnownOutcome::Aborted,
        }
    }
}

/// The outcomes of each client's most recent transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Outcomes {
    clients: OrdMap<(Address, u32), SeriesOutcomes>,
    /// Total number of transactions that committed or aborted, including those whose outcomes were
    /// evicted.
    ended: u64,
    committed: u64,
}

/// A node's knowledge of a transaction's outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum KnownOutcome {
    Committed,
    Aborted,
    /// The outcome is no longer known: a participant keeps only recent outcomes.
    Forgotten,
    /// No outcome has been recorded on this node.
    Nothing,
}

impl Outcomes {
    /// Looks up a transaction's outcome.
    pub fn of(&self, transaction: CallId) -> KnownOutcome {
        let Some(kept) = self.clients.get(&transaction.series()) else {
            return KnownOutcome::Nothing;
        };
        let age = (transaction.serial, transaction.attempt);
        match kept.retained.binary_search(age, |(age, _)| *age) {
            Ok(index) if kept.retained[index].1 => KnownOutcome::Committed,
            Ok(_) => KnownOutcome::Aborted,
            Err(_) if kept.evicted_up_to.is_some_and(|last| age <= last) => KnownOutcome::Forgotten,
            Err(_) => KnownOutcome::Nothing,
        }
    }

    /// Looks up a transaction's outcome, even if it is no longer recent. The transaction must not be
    /// undecided on this node.
    ///
    /// An old transaction without a commit record is presumed aborted. Either it did abort, or this
    /// node has never seen it and would now refuse to begin it or to vote YES.
    pub(crate) fn recall(&self, transaction: CallId) -> KnownOutcome {
        match (self.of(transaction), self.clients.get(&transaction.series())) {
            (KnownOutcome::Forgotten, Some(kept)) => {
                kept.archived((transaction.serial, transaction.attempt))
            }
            (known, _) => known,
        }
    }

    /// Records a transaction's outcome, unless it already has one.
    pub fn remember(&mut self, transaction: CallId, commit: bool) {
        let kept = self.clients.entry(transaction.series()).or_default();
        let age = (transaction.serial, transaction.attempt);
        let Err(index) = kept.retained.binary_search(age, |(age, _)| *age) else { return };
        if kept.evicted_up_to.is_some_and(|last| age <= last) {
            return kept.archive(age, commit);
        }
        kept.retained.insert(index, (age, commit));
        self.ended += 1;
        self.committed += u64::from(commit);
        if kept.retained.len() > OUTCOMES_KEPT as usize
            && let Some((oldest, committed)) = kept.retained.pop_front()
        {
            kept.evicted_up_to = Some(oldest);
            kept.archive(oldest, committed);
        }
    }

    /// Returns the last attempt of a transaction's request whose outcome is among the recent ones.
    pub(crate) fn last_attempt(&self, transaction: CallId) -> Option<CallId> {
        let retained = &self.clients.get(&transaction.series())?.retained;
        let ((_, attempt), _) =
            retained.iter().filter(|((serial, _), _)| *serial == transaction.serial).last()?;
        Some(CallId { attempt: *attempt, ..transaction })
    }

    /// Returns whether a transaction's outcome is among the recent ones.
    pub(crate) fn contains(&self, transaction: CallId) -> bool {
        matches!(self.of(transaction), KnownOutcome::Committed | KnownOutcome::Aborted)
    }

    /// Formats the commit and abort counts.
    pub fn in_words(&self) -> String {
        format!("{} committed, {} aborted", self.committed, self.ended - self.committed)
    }

    /// Returns the number of finished transactions, and how many of them committed.
    pub const fn counts(&self) -> (u64, u64) {
        (self.ended, self.committed)
    }
}

/// A participant's transaction state, kept both in memory and on disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Records {
    /// The committed data.
    pub store: Store,
    /// In-doubt transactions: the participant voted YES and has not learned the outcome.
    pub prepared: OrdMap<CallId, Prepared>,
    /// Outcomes of decided transactions.
    pub outcomes: Outcomes,
}

/// A durable update to `Records`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Change {
    /// The participant voted YES, and so must apply this write if the transaction commits.
    Prepare(CallId, Write),
    /// Three-phase commit only: the participant learned that all votes on this transaction were
    /// YES.
    PreCommit(CallId),
    /// The transaction was decided. The first flag is `true` for a commit and `false` for an abort.
    /// The second flag turns on deduplication, which skips the write if an earlier attempt of the
    /// same request already applied it.
    Settle(CallId, bool, bool),
}

impl Records {
    /// Applies a change. If it resolves an in-doubt transaction, returns that transaction's write.
    pub fn take(&mut self, change: &Change) -> Option<Write> {
        match *change {
            Change::Prepare(transaction, write) => {
                let prepared = Prepared { write, phase: Phase::Voted };
                self.prepared.insert(transaction, prepared);
                None
            }
            Change::PreCommit(transaction) => {
                if let Some(prepared) = self.prepared.get_mut(&transaction) {
                    prepared.phase = Phase::PreCommitted;
                }
                None
            }
            Change::Settle(transaction, commit, once) => {
                self.outcomes.remember(transaction, commit);
                let Prepared { write, .. } = self.prepared.remove(&transaction)?;
                if commit && !(once && self.store.has_applied(transaction)) {
                    // The store would skip a request that is older than its deduplication table.
                    // But the other participants have applied this write, however late it is here.
                    let op = Op::Write { key: write.key, value: write.value };
                    self.store.apply(&Command { call: transaction, op, once: false });
                }
                Some(write)
            }
        }
    }

    /// Returns the first invariant that a participant's records and locks violate.
    pub(crate) fn broken_invariant(&self, locks: &Locks) -> Option<&'static str> {
        if locks.held.len() != self.prepared.len() {
            return Some("there is one lock for each transaction in doubt");
        }
        for (transaction, prepared) in &self.prepared {
            if locks.holder(prepared.write.key) != Some(*transaction) {
                return Some("a transaction in doubt holds the lock on its key");
            }
            if self.outcomes.contains(*transaction) {
                return Some("a transaction in doubt has no outcome");
            }
        }
        let waits_in_vain = |(_, key): &(CallId, u64)| locks.holder(*key).is_none();
        locks.waiting.front().is_some_and(waits_in_vain).then_some("a read waits only for a lock")
    }

    /// Returns this participant's short status for the UI, with `coordinator` shown as its leader.
    pub fn in_brief(&self, coordinator: Address) -> NodeStatus {
        let (ended, commits) = self.outcomes.counts();
        let length = ended + self.prepared.len() as u64;
        let (role, leader) = (Role::Participant, Some(coordinator));
        NodeStatus { role, leader, length, decided: commits, ..NodeStatus::default() }
    }

    /// Returns the (label, value) rows that the UI's node inspector shows for a participant.
    pub fn rows(&self, locks: &Locks) -> Vec<(&'static str, String)> {
        let in_doubt = self.prepared.len();
        let waits = match in_doubt {
            0 => "the next transaction".to_owned(),
            _ => "the decision; it cannot commit or abort on its own".to_owned(),
        };
        let (locked, waiting) = locks.counts();
        vec![
            ("waiting for", waits),
            ("in doubt", in_doubt.to_string()),
            ("locked keys", locked.to_string()),
            ("waiting reads", waiting.to_string()),
            ("outcomes", self.outcomes.in_words()),
        ]
    }

    /// Flips a bit in a committed value or an in-doubt write.
    pub fn flip(&mut self, bit: u64) -> bool {
        let in_doubt = self.prepared.len() as u64;
        if in_doubt == 0 || bit.is_multiple_of(2) {
            return self.store.flip(bit / 2);
        }
        let index = (bit / 2 % in_doubt) as usize;
        let Some(transaction) = self.prepared.keys().nth(index).copied() else { return false };
        let Some(prepared) = self.prepared.get_mut(&transaction) else { return false };
        prepared.write.value = flip_value(prepared.write.value, bit / 64);
        true
    }

    /// Returns the log rows that the UI shows for a participant: one for each of its last `rows`
    /// in-doubt transactions, which it voted YES on but does not know the outcome of.
    pub fn log_rows(&self, rows: usize) -> Vec<LogRow> {
        let skipped = self.prepared.len().saturating_sub(rows);
        let in_doubt = (1..).zip(&self.prepared).skip(skipped);
        let row = |(slot, (transaction, prepared)): (u64, (&CallId, &Prepared))| {
            let Prepared { write, phase } = prepared;
            let how = match phase {
                Phase::Voted => "voted yes",
                Phase::PreCommitted => "pre-committed",
            };
            let text = format!("{} k{} := {} {how}", name(*transaction), write.key, write.value);
            LogRow { slot, epoch: 0, text, decided: false }
        };
        in_doubt.map(row).collect()
    }
}

/// Offset that a Byzantine node adds to a written value to forge it.
pub const FALSE_VALUE: u64 = 900_000_000;
/// Number of low bits of a written value that a bit-flip fault can hit. Limited so that the
/// corrupted value is still plausible.
const FLIPPABLE_BITS: u64 = 24;

/// Flips one of the low bits of a value.
pub const fn flip_value(value: u64, bit: u64) -> u64 {
    value ^ 1 << (bit % FLIPPABLE_BITS)
}

/// Formats a transaction ID: `c1#7`, or with the attempt number for retries, `c1#7.2`.
pub fn name(transaction: CallId) -> String {
    match transaction.attempt {
        0 | 1 => transaction.to_string(),
        attempt => format!("{transaction}.{attempt}"),
    }
}

/// Locked keys and the reads waiting for them. This state is volatile: after a crash, locks are
/// rebuilt from the in-doubt transactions on disk, and clients retry their reads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Locks {
    held: OrdMap<u64, CallId>,
    waiting: VecDeque<(CallId, u64)>,
}

impl Locks {
    /// Rebuilds the locks from the in-doubt transactions.
    pub fn of(records: &Records) -> Locks {
        let held = records.prepared.iter().map(|(who, prepared)| (prepared.write.key, *who));
        Locks { held: held.collect(), waiting: VecDeque::new() }
    }

    /// Returns the transaction that holds the lock on `key`.
    pub fn holder(&self, key: u64) -> Option<CallId> {
        self.held.get(&key).copied()
    }

    /// Returns the number of locked keys and the number of waiting reads.
    pub fn counts(&self) -> (usize, usize) {
        (self.held.len(), self.waiting.len())
    }

    pub fn lock(&mut self, key: u64, transaction: CallId) {
        self.held.insert(key, transaction);
    }

    /// Unlocks a key and responds to the reads waiting for it.
    pub fn unlock<P: Protocol>(&mut self, key: u64, store: &Store, out: &mut Outbox<P>) {
        self.held.remove(&key);
        let mut waiting = std::mem::take(&mut self.waiting);
        waiting.retain(|(call, wanted)| {
            if *wanted == key {
                out.answer(*call, Outcome::Read(store.read(key)));
            }
            *wanted != key
        });
        self.waiting = waiting;
    }

    /// Responds to a read, or queues it if an in-doubt transaction has locked the key.
    pub fn read<P: Protocol>(
        &mut self,
        call: CallId,
        key: u64,
        store: &Store,
        out: &mut Outbox<P>,
    ) {
        if !self.held.contains_key(&key) {
            out.answer(call, Outcome::Read(store.read(key)));
        } else if self.waiting.len() < READS_MAX {
            out.decide_on(call, DecisionKind::ReadWaitsForLock(key));
            self.waiting.push_back((call, key));
        }
    }
}

/// Returns whether nodes will process this transaction: it must come from a client numbered
/// `CLIENTS_MAX` or lower, or be a monitor's synthetic write.
pub fn is_served(transaction: CallId) -> bool {
    match transaction.client {
        Address::Client(number) => number <= CLIENTS_MAX,
        Address::Monitor(_) => true,
        Address::Node(_) => false,
    }
}

/// Returns the 0-based index of the participant to which the coordinator forwards a read, chosen
/// round robin among `count`.
pub fn turn(call: CallId, count: u16) -> usize {
    let client = call.key() >> 32;
    ((client + u64::from(call.serial)) % u64::from(count.max(1))) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transaction(serial: u32, attempt: u16) -> CallId {
        CallId { client: Address::Client(1), serial, attempt }
    }

    #[test]
    fn the_first_outcome_of_a_transaction_stays() {
        let mut outcomes = Outcomes::default();
        outcomes.remember(transaction(3, 1), true);
        outcomes.remember(transaction(3, 1), false);
        assert_eq!(outcomes.of(transaction(3, 1)), KnownOutcome::Committed);
        assert_eq!(outcomes.of(transaction(3, 2)), KnownOutcome::Nothing);
    }

    #[test]
    fn evicted_outcomes_are_forgotten_not_unknown() {
        let mut outcomes = Outcomes::default();
        for serial in 1..=OUTCOMES_KEPT + 2 {
            outcomes.remember(transaction(serial, 1), true);
        }
        let kept = outcomes.clients.values().map(|kept| kept.retained.len() as u32);
        assert_eq!(kept.sum::<u32>(), OUTCOMES_KEPT);
        assert_eq!(outcomes.of(transaction(2, 1)), KnownOutcome::Forgotten);
        assert_eq!(outcomes.of(transaction(3, 1)), KnownOutcome::Committed);
        let other = CallId { client: Address::Client(2), ..transaction(1, 1) };
        assert_eq!(outcomes.of(other), KnownOutcome::Nothing);
    }

    #[test]
    fn old_commits_are_recalled_and_other_old_transactions_are_presumed_aborted() {
        let mut outcomes = Outcomes::default();
        for serial in 3..=OUTCOMES_KEPT + 10 {
            outcomes.remember(transaction(serial, 1), serial == 3);
        }
        outcomes.remember(transaction(2, 1), true);
        let recalled = [1, 2, 3, 4].map(|serial| outcomes.recall(transaction(serial, 1)));
        let (committed, aborted) = (KnownOutcome::Committed, KnownOutcome::Aborted);
        assert_eq!(recalled, [aborted, committed, committed, aborted]);
        assert_eq!(outcomes.recall(transaction(OUTCOMES_KEPT + 11, 1)), KnownOutcome::Nothing);
    }

    #[test]
    fn an_evicted_commit_is_not_presumed_aborted() {
        let mut outcomes = Outcomes::default();
        for serial in 1..=OUTCOMES_KEPT + OLD_COMMITS_KEPT as u32 + 1 {
            outcomes.remember(transaction(serial, 1), true);
        }
        assert_eq!(outcomes.recall(transaction(1, 1)), KnownOutcome::Forgotten);
        assert_eq!(outcomes.recall(transaction(2, 1)), KnownOutcome::Committed);
    }

    #[test]
    fn a_commit_that_arrives_after_thousands_of_later_ones_is_applied() {
        let mut records = Records::default();
        records.take(&Change::Prepare(transaction(1, 1), Write { key: 5, value: 10 }));
        for serial in 2..=2 * OUTCOMES_KEPT {
            records.take(&Change::Prepare(transaction(serial, 1), Write { key: 6, value: 20 }));
            records.take(&Change::Settle(transaction(serial, 1), true, true));
        }
        records.take(&Change::Settle(transaction(1, 1), true, true));
        assert_eq!(records.store.read(5), Some(10));
    }

    #[test]
    fn a_second_attempt_that_commits_too_writes_once() {
        let mut records = Records::default();
        for (attempt, value) in [(1, 10), (2, 10)] {
            let t = transaction(1, attempt);
            records.take(&Change::Prepare(t, Write { key: 5, value }));
            records.take(&Change::Settle(t, true, true));
            let (other, write) = (transaction(2, attempt), Write { key: 5, value: 20 });
            records.take(&Change::Prepare(other, write));
            records.take(&Change::Settle(other, true, true));
        }
        assert_eq!(records.store.read(5), Some(20));
        assert!(records.prepared.is_empty());
    }

    #[test]
    fn locks_are_rebuilt_from_in_doubt_transactions() {
        let mut records = Records::default();
        records.take(&Change::Prepare(transaction(1, 1), Write { key: 5, value: 10 }));
        assert_eq!(Locks::of(&records).holder(5), Some(transaction(1, 1)));
        assert_eq!(Locks::of(&records).holder(6), None);
    }
}
