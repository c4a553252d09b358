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
//! A participant keeps its [`Records`] both in memory and on disk, and applies each [`Change`] to
//! both. They hold its store, the transactions that are *in doubt* (it has voted YES and awaits the
//! outcome), and the [`Outcomes`] of the others. Its [`Locks`] are only in memory.
//!
//! Non-goals: how the outcome is decided, which is where the protocols differ.

use std::collections::VecDeque;

use faultlab_sim::collections::ChunkedList;
use faultlab_sim::{
    Address, CallId, DecisionKind, LogRow, NodeStatus, Op, Outbox, Outcome, Protocol, Role,
};
use imbl::OrdMap;

use super::kv_store::{Command, Store};

/// Number of transaction outcomes that a node keeps per client. The extra requests that an injected
/// load surge adds to a client have a separate quota of the same size. The limit exceeds the number
/// of requests and retries that a client can have pending.
pub(crate) const OUTCOMES_KEPT: u32 = 2_048;
/// Number of older commits that a node keeps per client, after they have left the recent outcomes.
/// Nothing commits while a participant is down, so no outage can use these up.
const OLD_COMMITS_KEPT: usize = 65_536;
/// Highest client number whose transactions are accepted. This bounds the per-client state that a
/// node keeps.
pub(crate) const CLIENTS_MAX: u16 = 1_000;
/// Maximum number of in-doubt transactions at a participant. It votes NO on further ones.
pub(crate) const PREPARED_MAX: usize = 1_024;
/// Maximum number of active transactions at a coordinator. Further requests are dropped, and their
/// clients retry.
pub(crate) const ACTIVE_MAX: usize = 4_096;
/// Maximum number of reads waiting for locks at a participant. Further reads are dropped.
pub(crate) const READS_MAX: usize = 4_096;

/// The write that a transaction performs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Write {
    pub(crate) key: u64,
    pub(crate) value: u64,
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

/// Identifies a transaction among those of one client. Older transactions sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct LocalId {
    serial: u32,
    attempt: u16,
}

impl LocalId {
    fn of(transaction: CallId) -> LocalId {
        LocalId { serial: transaction.serial, attempt: transaction.attempt }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct RecentOutcome {
    id: LocalId,
    is_commit: bool,
}

/// The transaction outcomes for one series of a client's requests: either its normal requests or
/// those added by a load surge. To bound memory, less is kept of older transactions:
///
/// ```text
/// oldest ------------------+-------------------------+------------------ newest
///   nothing                |  only the commits       |  commits and aborts
///                          |  (`old_commits`)        |  (`retained`)
///              `commits_evicted_up_to`        `evicted_up_to`
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct SeriesOutcomes {
    /// Recent transactions in ascending order.
    retained: ChunkedList<RecentOutcome>,
    /// The newest transaction that was evicted from `retained`.
    evicted_up_to: Option<LocalId>,
    /// The transactions up to `evicted_up_to` that committed, in ascending order.
    old_commits: ChunkedList<LocalId>,
    /// The newest transaction that was evicted from `old_commits`.
    commits_evicted_up_to: Option<LocalId>,
}

impl SeriesOutcomes {
    /// Returns a transaction's index in `retained`, or else the index at which to insert it.
    fn position(&self, id: LocalId) -> Result<usize, usize> {
        self.retained.binary_search(id, |outcome| outcome.id)
    }

    fn is_evicted(&self, id: LocalId) -> bool {
        self.evicted_up_to.is_some_and(|newest| id <= newest)
    }

    /// Stores the outcome of a transaction that is no longer recent. An abort needs no record.
    fn archive(&mut self, id: LocalId, is_commit: bool) {
        if is_commit && let Err(index) = self.old_commits.binary_search(id, |id| *id) {
            self.old_commits.insert(index, id);
        }
        if self.old_commits.len() > OLD_COMMITS_KEPT {
            let oldest = self.old_commits.pop_front();
            self.commits_evicted_up_to = self.commits_evicted_up_to.max(oldest);
        }
    }

    fn archived_outcome(&self, id: LocalId) -> KnownOutcome {
        match self.old_commits.binary_search(id, |id| *id) {
            Ok(_) => KnownOutcome::Committed,
            Err(_) if Some(id) <= self.commits_evicted_up_to => KnownOutcome::Forgotten,
            Err(_) => KnownOutcome::Aborted,
        }
    }
}

/// The outcomes of each client's most recent transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Outcomes {
    clients: OrdMap<(Address, u32), SeriesOutcomes>,
    /// Total number of transactions that committed or aborted, including those whose outcomes were
    /// evicted.
    ended: u64,
    committed: u64,
}

/// A node's knowledge of a transaction's outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum KnownOutcome {
    Committed,
    Aborted,
    /// The outcome is no longer known: a participant keeps only recent outcomes.
    Forgotten,
    /// No outcome has been recorded on this node.
    Nothing,
}

impl Outcomes {
    /// Looks up a transaction's outcome among the recent ones. Any older transaction is
    /// `Forgotten`, though `recall` may still know it.
    pub(crate) fn of(&self, transaction: CallId) -> KnownOutcome {
        let Some(series) = self.clients.get(&transaction.series()) else {
            return KnownOutcome::Nothing;
        };
        let id = LocalId::of(transaction);
        match series.position(id) {
            Ok(index) if series.retained[index].is_commit => KnownOutcome::Committed,
            Ok(_) => KnownOutcome::Aborted,
            Err(_) if series.is_evicted(id) => KnownOutcome::Forgotten,
            Err(_) => KnownOutcome::Nothing,
        }
    }

    /// Looks up a transaction's outcome, even if it is no longer recent. The transaction must not
    /// be undecided on this node.
    ///
    /// An old transaction without a commit record is presumed aborted. Either it did abort, or this
    /// node has never seen it and would now refuse to begin it or to vote YES.
    pub(crate) fn recall(&self, transaction: CallId) -> KnownOutcome {
        match (self.of(transaction), self.clients.get(&transaction.series())) {
            (KnownOutcome::Forgotten, Some(series)) => {
                series.archived_outcome(LocalId::of(transaction))
            }
            (known, _) => known,
        }
    }

    /// Records a transaction's outcome, unless it already has one.
    pub(crate) fn remember(&mut self, transaction: CallId, is_commit: bool) {
        let series = self.clients.entry(transaction.series()).or_default();
        let id = LocalId::of(transaction);
        let Err(index) = series.position(id) else { return };
        if series.is_evicted(id) {
            return series.archive(id, is_commit);
        }

        series.retained.insert(index, RecentOutcome { id, is_commit });
        self.ended += 1;
        if is_commit {
            self.committed += 1;
        }

        if series.retained.len() > OUTCOMES_KEPT as usize
            && let Some(oldest) = series.retained.pop_front()
        {
            series.evicted_up_to = Some(oldest.id);
            series.archive(oldest.id, oldest.is_commit);
        }
    }

    /// Returns the last attempt of a transaction's request whose outcome is among the recent ones.
    pub(crate) fn last_attempt(&self, transaction: CallId) -> Option<CallId> {
        let retained = &self.clients.get(&transaction.series())?.retained;
        let last =
            retained.iter().filter(|outcome| outcome.id.serial == transaction.serial).last()?;
        Some(CallId { attempt: last.id.attempt, ..transaction })
    }

    /// Returns whether a transaction's outcome is among the recent ones.
    pub(crate) fn contains(&self, transaction: CallId) -> bool {
        matches!(self.of(transaction), KnownOutcome::Committed | KnownOutcome::Aborted)
    }

    /// Formats the commit and abort counts.
    pub(crate) fn in_words(&self) -> String {
        format!("{} committed, {} aborted", self.committed, self.ended - self.committed)
    }

    /// Returns the number of finished transactions, and how many of them committed.
    pub(crate) const fn counts(&self) -> (u64, u64) {
        (self.ended, self.committed)
    }
}

/// A participant's transaction state, kept both in memory and on disk.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Records {
    /// The committed data.
    pub(crate) store: Store,
    /// In-doubt transactions: the participant voted YES and has not learned the outcome.
    pub prepared: OrdMap<CallId, Prepared>,
    /// Outcomes of decided transactions.
    pub(crate) outcomes: Outcomes,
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

impl Change {
    /// Creates the change that records an abort. It writes nothing, so it needs no deduplication.
    pub(crate) const fn abort(transaction: CallId) -> Change {
        Change::Settle(transaction, false, false)
    }
}

impl Records {
    /// Applies a change. If it resolves an in-doubt transaction, returns that transaction's write.
    pub(crate) fn take(&mut self, change: &Change) -> Option<Write> {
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
            Change::Settle(transaction, is_commit, deduplicates) => {
                self.outcomes.remember(transaction, is_commit);
                let Prepared { write, .. } = self.prepared.remove(&transaction)?;
                let is_duplicate = is_commit && deduplicates && self.store.has_applied(transaction);
                if is_commit && !is_duplicate {
                    // Apply with `once: false`, so that the store does not skip a request that is
                    // older than its deduplication table. The other participants have applied this
                    // write, so this one must too, however late the commit arrives.
                    let op = Op::Write { key: write.key, value: write.value };
                    self.store.apply(&Command { call: transaction, op, is_idempotent: false });
                }
                Some(write)
            }
        }
    }

    /// Lists the committed value of `key`, and those that transactions in doubt would write.
    pub(crate) fn values_of(&self, key: u64) -> impl Iterator<Item = u64> {
        let in_doubt = self.prepared.values().filter(move |prepared| prepared.write.key == key);
        self.store.read(key).into_iter().chain(in_doubt.map(|prepared| prepared.write.value))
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
        if let Some((_, key)) = locks.waiting.front()
            && locks.holder(*key).is_none()
        {
            return Some("a read waits only for a lock");
        }
        None
    }

    /// Returns this participant's short status for the UI, with `coordinator` shown as its leader.
    pub(crate) fn in_brief(&self, coordinator: Address) -> NodeStatus {
        let (ended, commits) = self.outcomes.counts();
        NodeStatus {
            role: Role::Participant,
            leader: Some(coordinator),
            length: ended + self.prepared.len() as u64,
            decided: commits,
            ..NodeStatus::default()
        }
    }

    /// Returns the (label, value) rows that the UI's node inspector shows for a participant.
    pub(crate) fn rows(&self, locks: &Locks) -> Vec<(&'static str, String)> {
        let in_doubt = self.prepared.len();
        let awaited = match in_doubt {
            0 => "the next transaction".to_owned(),
            _ => "the decision; it cannot commit or abort on its own".to_owned(),
        };
        let (locked, waiting) = locks.counts();
        vec![
            ("waiting for", awaited),
            ("in doubt", in_doubt.to_string()),
            ("locked keys", locked.to_string()),
            ("waiting reads", waiting.to_string()),
            ("outcomes", self.outcomes.in_words()),
        ]
    }

    /// Flips a bit in a committed value or an in-doubt write, as chosen by the random number `bit`.
    /// Returns `false` if there is neither.
    pub(crate) fn flip(&mut self, bit: u64) -> bool {
        let in_doubt = self.prepared.len() as u64;
        // The lowest bit of the random number chooses between the store and an in-doubt write. The
        // higher bits choose the value and the bit to flip.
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
    pub(crate) fn log_rows(&self, rows: usize) -> Vec<LogRow> {
        let skipped = self.prepared.len().saturating_sub(rows);
        let in_doubt = (1..).zip(&self.prepared).skip(skipped);
        in_doubt
            .map(|(slot, (transaction, prepared))| log_row(slot, *transaction, prepared))
            .collect()
    }
}

fn log_row(slot: u64, transaction: CallId, prepared: &Prepared) -> LogRow {
    let Write { key, value } = prepared.write;
    let phase = match prepared.phase {
        Phase::Voted => "voted yes",
        Phase::PreCommitted => "pre-committed",
    };
    let text = format!("{} k{key} := {value} {phase}", name(transaction));
    LogRow { slot, epoch: 0, text, decided: false }
}

/// Offset that a Byzantine node adds to a written value to forge it.
pub(crate) const FALSE_VALUE: u64 = 900_000_000;
/// Number of low bits of a written value that a bit-flip fault can hit. Limited so that the
/// corrupted value is still plausible.
const FLIPPABLE_BITS: u64 = 24;

/// Flips one of the low bits of a value.
pub(crate) const fn flip_value(value: u64, bit: u64) -> u64 {
    value ^ (1 << (bit % FLIPPABLE_BITS))
}

/// Formats a transaction ID: `c1#7`, or with the attempt number for retries, `c1#7.2`.
pub(crate) fn name(transaction: CallId) -> String {
    match transaction.attempt {
        0 | 1 => transaction.to_string(),
        attempt => format!("{transaction}.{attempt}"),
    }
}

/// Locked keys and the reads waiting for them. This state is volatile: after a crash, locks are
/// rebuilt from the in-doubt transactions on disk, and clients retry their reads.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Locks {
    held: OrdMap<u64, CallId>,
    /// The blocked reads, oldest first, each with its key.
    waiting: VecDeque<(CallId, u64)>,
}

impl Locks {
    /// Rebuilds the locks from the in-doubt transactions.
    pub(crate) fn of(records: &Records) -> Locks {
        let held = records.prepared.iter().map(|(id, prepared)| (prepared.write.key, *id));
        Locks { held: held.collect(), waiting: VecDeque::new() }
    }

    /// Returns the transaction that holds the lock on `key`.
    pub(crate) fn holder(&self, key: u64) -> Option<CallId> {
        self.held.get(&key).copied()
    }

    /// Returns the number of locked keys and the number of waiting reads.
    pub(crate) fn counts(&self) -> (usize, usize) {
        (self.held.len(), self.waiting.len())
    }

    pub(crate) fn lock(&mut self, key: u64, transaction: CallId) {
        self.held.insert(key, transaction);
    }

    /// Unlocks a key and responds to the reads waiting for it.
    pub(crate) fn unlock<P: Protocol>(&mut self, key: u64, store: &Store, out: &mut Outbox<P>) {
        self.held.remove(&key);
        for (call, awaited_key) in &self.waiting {
            if *awaited_key == key {
                out.answer(*call, Outcome::Read(store.read(key)));
            }
        }
        self.waiting.retain(|(_, awaited_key)| *awaited_key != key);
    }

    /// Responds to a read, or queues it if an in-doubt transaction has locked the key.
    pub(crate) fn read<P: Protocol>(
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
pub(crate) fn is_served(transaction: CallId) -> bool {
    match transaction.client {
        Address::Client(number) => number <= CLIENTS_MAX,
        Address::Monitor(_) => true,
        Address::Node(_) => false,
    }
}

/// Returns the 0-based index of the participant to which the coordinator forwards a read, chosen
/// round robin among `count`.
pub(crate) fn turn(call: CallId, count: u16) -> usize {
    // The client's number is the upper half of the key. Adding it staggers the clients.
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
