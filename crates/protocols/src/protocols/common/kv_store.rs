//! The replicated state machine: a key-value store that deduplicates client requests.
//!
//! Linearizability requires a retried request to take effect only once (Ongaro's dissertation,
//! §6.3). The store therefore records the outcome of each applied request and returns it for
//! retries. This table is part of the replicated state: every replica builds it from the same log
//! in the same order, so all agree on which attempts are duplicates.
//!
//! Non-goals: time, session expiry and consensus on commands.
//!
//! A `CallId` is a client, a serial number and an attempt number. `CallId::key` leaves out the
//! attempt, and so identifies a request across its retries.

use std::hash::{Hash, Hasher};

use faultlab_sim::collections::ChunkedList;
use faultlab_sim::rng::mix;
use faultlab_sim::{Address, CallId, Op, Outcome, Reaction, Slot};
use imbl::OrdMap;

/// Number of request outcomes that the deduplication table keeps per client. The extra requests
/// that an injected load surge adds to a client have a separate quota of the same size.
///
/// A client may have several requests pending, so keeping only its last outcome is not enough. The
/// limit is large enough that a request has timed out by the time its outcome is evicted, even for
/// a client that sends 1,000 requests per second with a two-second deadline.
pub(crate) const CALLS_KEPT: usize = 8 * CallId::OPEN_MAX;

/// A deterministic hasher that gives the same result on every platform.
#[derive(Debug, Default)]
struct StableHasher(u64);

impl Hasher for StableHasher {
    fn finish(&self) -> u64 {
        mix(self.0)
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_u64(u64::from(*byte));
        }
    }

    fn write_u8(&mut self, number: u8) {
        self.write_u64(u64::from(number));
    }

    fn write_u16(&mut self, number: u16) {
        self.write_u64(u64::from(number));
    }

    fn write_u32(&mut self, number: u32) {
        self.write_u64(u64::from(number));
    }

    fn write_u64(&mut self, number: u64) {
        self.0 = mix(self.0 ^ mix(number));
    }

    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }

    fn write_isize(&mut self, number: isize) {
        self.write_u64(number as u64);
    }
}

/// The state machine command in a log entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Command {
    /// The client request and its attempt number.
    pub(crate) call: CallId,
    pub(crate) op: Op,
    /// Whether to deduplicate retries of this request. The flag is part of the log entry so that
    /// every replica uses the same value, even if the user changes the deduplication setting before
    /// all replicas have applied the entry.
    pub(crate) is_idempotent: bool,
}

/// How many entries of a log are searched for an earlier attempt of a request.
const SEARCHED_MAX: usize = 64;

/// Returns the trace annotation for a leader that appends `command` at `index` of its log:
/// `Orders`, or `OrdersAgain` if the log already has an attempt of the same write. `command_at`
/// looks up an index in the log.
pub(crate) fn append_reaction(
    command: Command,
    index: u64,
    command_at: impl Fn(u64) -> Option<Command>,
) -> Reaction {
    let is_retried_write = command.call.attempt > 1 && command.writes();
    if !is_retried_write {
        return Reaction::Orders { index };
    }

    let request = command.call.key();
    let mut recent_indexes = (1..index).rev().take(SEARCHED_MAX);
    let earlier_attempt = recent_indexes
        .find(|earlier| command_at(*earlier).is_some_and(|other| other.call.key() == request));
    match earlier_attempt {
        Some(earlier) => {
            Reaction::OrdersAgain { index, earlier, is_applied_once: command.is_idempotent }
        }
        None => Reaction::Orders { index },
    }
}

/// Offset that a Byzantine node adds to a written value to forge it. Larger than any value that a
/// client writes.
const FORGED_OFFSET: u64 = 900_000_000_000;

impl Command {
    /// Returns the command with `FORGED_OFFSET` added to the value that it writes. A read is
    /// returned unchanged.
    #[must_use]
    pub(crate) fn with_false_value(mut self) -> Command {
        if let Op::Write { value, .. } = &mut self.op {
            *value = value.wrapping_add(FORGED_OFFSET);
        }
        self
    }

    /// Returns whether the command is a write.
    pub(crate) const fn writes(&self) -> bool {
        matches!(self.op, Op::Write { .. })
    }
}

/// Converts a log entry to the protocol-independent `Slot` that the property checkers (oracles)
/// read. An entry without a command is a no-op.
pub(crate) fn slot(epoch: u64, command: Option<&Command>) -> Slot {
    command.map_or(Slot::no_op(epoch), |command| Slot::of(epoch, command.call, command.op))
}

/// Number of low bits of a stored value that a bit-flip fault can hit. Limited so that the
/// corrupted value is still plausible.
pub(crate) const BITS: u64 = 32;

/// Flips one bit in the value of one write in `commands`. The random number `bit` selects both the
/// write and the bit. Returns `false` if there are no writes.
pub(crate) fn flip_one<'a>(commands: impl Iterator<Item = &'a mut Command>, bit: u64) -> bool {
    let mut values: Vec<&mut u64> = commands
        .filter_map(|command| match &mut command.op {
            Op::Write { value, .. } => Some(value),
            Op::Read { .. } => None,
        })
        .collect();
    let count = values.len() as u64;
    if count == 0 {
        return false;
    }
    // The quotient by `BITS` selects the write, and the remainder selects the bit.
    let index = (bit / BITS % count) as usize;
    *values[index] ^= 1 << (bit % BITS);
    true
}

/// The result of applying a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Applied {
    /// The command was applied for the first time.
    Fresh(Outcome),
    /// The command was already applied, with this outcome. The store is unchanged.
    Duplicate(Outcome),
    /// The request is so old that the store can no longer tell whether it was applied, so the store
    /// is left unchanged. The client gets no response and times out, if it has not already.
    Forgotten,
}

/// Deduplication state for one series of a client's requests: either its normal requests or those
/// added by a load surge.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Session {
    /// Highest request serial number whose outcome has been evicted from the deduplication table.
    evicted_up_to: u32,
    /// Outcomes of recent requests, as (serial number, outcome) pairs in ascending order. There can
    /// be thousands, so clones of the list share memory.
    outcomes: ChunkedList<(u32, Outcome)>,
}

impl Session {
    #[inline]
    fn position(&self, serial: u32) -> Result<usize, usize> {
        self.outcomes.binary_search(serial, |(known, _)| *known)
    }

    fn lookup(&self, serial: u32) -> Option<Applied> {
        if serial <= self.evicted_up_to {
            return Some(Applied::Forgotten);
        }
        let index = self.position(serial).ok()?;
        let (_, outcome) = self.outcomes[index];
        Some(Applied::Duplicate(outcome))
    }

    fn record_outcome(&mut self, serial: u32, outcome: Outcome) {
        match self.position(serial) {
            Ok(index) => self.outcomes[index] = (serial, outcome),
            Err(index) => self.outcomes.insert(index, (serial, outcome)),
        }
        if self.outcomes.len() > CALLS_KEPT
            && let Some((oldest, _)) = self.outcomes.pop_front()
        {
            self.evicted_up_to = self.evicted_up_to.max(oldest);
        }
    }
}

/// The key-value data and the deduplication table. Clones share unchanged data.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Store {
    values: OrdMap<u64, u64>,
    /// The deduplication table, keyed by client and series (see `CallId::series`).
    sessions: OrdMap<(Address, u32), Session>,
}

impl Store {
    pub fn read(&self, key: u64) -> Option<u64> {
        self.values.get(&key).copied()
    }

    /// Iterates over the key-value pairs in key order.
    pub(crate) fn values(&self) -> impl Iterator<Item = (u64, u64)> + '_ {
        self.values.iter().map(|(key, value)| (*key, *value))
    }

    /// Returns `Duplicate` or `Forgotten` for a request that must not be applied again, or `None`
    /// for a new one.
    pub(crate) fn known(&self, call: CallId) -> Option<Applied> {
        self.sessions.get(&call.series())?.lookup(call.serial)
    }

    /// Returns whether applying `command` would make a write take effect a second time.
    pub(crate) fn would_repeat(&self, command: &Command) -> bool {
        !command.is_idempotent && command.writes() && self.has_applied(command.call)
    }

    pub(crate) fn has_applied(&self, call: CallId) -> bool {
        matches!(self.known(call), Some(Applied::Duplicate(_)))
    }

    /// Applies a command to the store. If `command.is_idempotent` is set, a request that was
    /// already applied is not applied again.
    pub(crate) fn apply(&mut self, command: &Command) -> Applied {
        let serial = command.call.serial;
        let series = command.call.series();
        let (session, is_new_session) = match self.sessions.get_mut(&series) {
            Some(session) => (session, false),
            None => (self.sessions.entry(series).or_default(), true),
        };
        if command.is_idempotent
            && !is_new_session
            && let Some(earlier_result) = session.lookup(serial)
        {
            return earlier_result;
        }

        let outcome = match command.op {
            Op::Read { key } => Outcome::Read(self.values.get(&key).copied()),
            Op::Write { key, value } => {
                self.values.insert(key, value);
                Outcome::Written
            }
        };
        session.record_outcome(serial, outcome);
        Applied::Fresh(outcome)
    }

    /// Returns a hash of the store's contents, including the deduplication table.
    pub(crate) fn digest(&self) -> u64 {
        let mut digest = StableHasher::default();
        self.hash(&mut digest);
        digest.finish()
    }

    /// Flips one bit in one value, both chosen by the random number `bit`. Returns `false` if the
    /// store is empty.
    pub(crate) fn flip(&mut self, bit: u64) -> bool {
        let count = self.values.len() as u64;
        if count == 0 {
            return false;
        }
        let index = (bit / BITS % count) as usize;
        let Some(key) = self.values.keys().nth(index).copied() else { return false };
        let Some(value) = self.values.get_mut(&key) else { return false };
        *value ^= 1 << (bit % BITS);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn write(serial: u32, attempt: u16, value: u64) -> Command {
        let call = CallId { client: Address::Client(1), serial, attempt };
        Command { call, op: Op::Write { key: 1, value }, is_idempotent: true }
    }

    #[test]
    fn retry_changes_nothing_and_returns_the_first_outcome() {
        let mut store = Store::default();
        assert_eq!(store.apply(&write(1, 1, 10)), Applied::Fresh(Outcome::Written));
        assert_eq!(store.apply(&write(2, 1, 20)), Applied::Fresh(Outcome::Written));
        let before = store.clone();
        assert_eq!(store.apply(&write(1, 2, 10)), Applied::Duplicate(Outcome::Written));
        assert_eq!(store, before);
        assert_eq!(store.read(1), Some(20));
    }

    #[test]
    fn without_request_ids_a_second_attempt_brings_back_the_old_value() {
        let mut store = Store::default();
        store.apply(&write(1, 1, 10));
        store.apply(&write(2, 1, 20));
        store.apply(&Command { is_idempotent: false, ..write(1, 2, 10) });
        assert_eq!(store.read(1), Some(10));
    }

    #[test]
    fn retried_read_returns_the_first_result() {
        let mut store = Store::default();
        let call = CallId { client: Address::Client(2), serial: 1, attempt: 1 };
        let read = Command { call, op: Op::Read { key: 1 }, is_idempotent: true };
        assert_eq!(store.apply(&read), Applied::Fresh(Outcome::Read(None)));
        store.apply(&write(1, 1, 10));
        assert_eq!(store.apply(&read), Applied::Duplicate(Outcome::Read(None)));
    }

    #[test]
    fn calls_out_of_order_are_each_applied_once() {
        let mut store = Store::default();
        store.apply(&write(2, 1, 20));
        assert_eq!(store.apply(&write(1, 1, 10)), Applied::Fresh(Outcome::Written));
        assert_eq!(store.apply(&write(2, 2, 20)), Applied::Duplicate(Outcome::Written));
        assert_eq!(store.read(1), Some(10));
    }

    #[test]
    fn evicted_requests_are_not_applied_and_the_window_is_bounded() {
        let mut store = Store::default();
        let last = CALLS_KEPT as u32 + 3;
        for serial in 1..=last {
            store.apply(&write(serial, 1, u64::from(serial)));
        }
        assert_eq!(store.apply(&write(3, 2, 3)), Applied::Forgotten);
        assert_eq!(store.apply(&write(4, 2, 4)), Applied::Duplicate(Outcome::Written));
        assert_eq!(store.read(1), Some(u64::from(last)));
        let session = store.sessions.get(&(Address::Client(1), 0)).expect("it called");
        assert_eq!((session.outcomes.len(), session.evicted_up_to), (CALLS_KEPT, 3));
    }

    /// The extra requests of a load surge are numbered in a separate, higher range than a client's
    /// normal requests. Evicting surge requests from the deduplication table must not make the
    /// store reject the lower-numbered normal requests as too old.
    #[test]
    fn eviction_in_one_series_does_not_affect_another() {
        let mut store = Store::default();
        for k in 1..=2 * CALLS_KEPT as u32 {
            store.apply(&write(CallId::SERIES + k, 1, 7));
        }
        assert_eq!(store.apply(&write(1, 1, 10)), Applied::Fresh(Outcome::Written));
        assert_eq!(store.read(1), Some(10));
        assert_eq!(store.apply(&write(1, 2, 10)), Applied::Duplicate(Outcome::Written));
    }

    #[test]
    fn digest_depends_only_on_contents() {
        let mut store = Store::default();
        let empty = store.digest();
        store.apply(&write(1, 1, 10));
        let one = store.digest();
        assert_ne!(one, empty);
        assert_eq!(store.clone().digest(), one);
        assert_eq!(one, 2_859_010_018_301_767_511, "the same on every machine");
        assert!(store.flip(5) && store.digest() != one);
        assert!(store.flip(5) && store.digest() == one);
        store.apply(&write(1, 2, 10));
        assert_eq!(store.digest(), one, "nothing changed");
    }

    #[test]
    fn deduplication_is_per_client() {
        let mut store = Store::default();
        store.apply(&write(1, 1, 10));
        let mut other = write(1, 1, 30);
        other.call.client = Address::Client(2);
        assert_eq!(store.apply(&other), Applied::Fresh(Outcome::Written));
        assert_eq!(store.read(1), Some(30));
    }
}
