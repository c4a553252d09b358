//! Signed client requests, the request pool and blocks, shared by the chained BFT protocols.
//!
//! Each block includes its parent's hash, so agreement on a block implies agreement on all its
//! ancestors. Non-goals: the consensus protocol itself.
//!
//! A request waits in each replica's [`Pool`] until a proposer puts it into a [`Block`]. Once the
//! block is committed, a replica executes it on its `Store`, and then calls [`Pool::settle`] to
//! remove its requests. The store remembers the outcomes of recent requests only. A request is *too
//! old* if it precedes those, and is then never executed.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use faultlab_sim::names::Item;
use faultlab_sim::rng::{mix, short};
use faultlab_sim::{Address, CallId, Op, Signed, Slot};

use super::kv_store::{Applied, Command, Store};

/// A request signed by its client. A replica can forward it but cannot forge it.
pub type Request = Signed<(CallId, Op)>;

/// Maximum number of requests in a block.
pub(crate) const REQUESTS_MAX: usize = 64;
/// Maximum number of client requests that a replica holds while they wait to be proposed. Further
/// requests are dropped, and their clients retry.
pub(crate) const POOL_MAX: usize = 4_096;

/// Returns a request's ID: its client, serial number and attempt.
fn request_id(request: &Request) -> CallId {
    let (call, _) = request.value();
    *call
}

/// Returns whether a request is signed by the client or monitor that it names.
pub(crate) fn is_genuine(request: &Request) -> bool {
    let client = request_id(request).client;
    request.signer() == client && !client.is_node()
}

/// Sort key for requests in a pool or block. Ordering by serial number first keeps each client's
/// requests in order and interleaves clients fairly.
fn sort_key(request: &Request) -> (u32, Address) {
    let call = request_id(request);
    (call.serial, call.client)
}

/// Returns the smallest count that exceeds two thirds of `nodes`.
pub(crate) const fn quorum(nodes: u16) -> u16 {
    (nodes as u32 * 2 / 3 + 1) as u16
}

/// Same as [`faults_tolerated`], which keeps its name because it is part of the stable API.
pub(crate) const fn faults_tolerated(nodes: u16) -> u16 {
    nodes.saturating_sub(1) / 3
}

/// Requests waiting to be proposed. Clients send to every replica, and each replica has its own
/// pool.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Pool(BTreeMap<(u32, Address), Request>);

impl Pool {
    /// Adds a request, unless the pool is full.
    pub(crate) fn insert(&mut self, request: Request) {
        if self.0.len() < POOL_MAX {
            self.0.insert(sort_key(&request), request);
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns up to `REQUESTS_MAX` requests for the next block. Skips those that have already
    /// been proposed.
    pub(crate) fn next(&self, is_proposed: impl Fn(&Request) -> bool) -> Arc<[Request]> {
        self.0
            .values()
            .filter(|request| !is_proposed(request))
            .take(REQUESTS_MAX)
            .copied()
            .collect()
    }

    /// Like `next`, but also skips the requests that are too old for `store`. One of them would
    /// make the whole block invalid, and `settle` removes them only from the front of the pool.
    pub(crate) fn next_unapplied(
        &self,
        store: &Store,
        is_proposed: impl Fn(&Request) -> bool,
    ) -> Arc<[Request]> {
        self.next(|request| is_proposed(request) || store.known(request_id(request)).is_some())
    }

    /// Removes the requests of the executed `block` from the pool. Also removes requests that are
    /// too old to execute, because `store` can no longer tell whether it has applied them.
    pub(crate) fn settle(&mut self, block: &Block, store: &Store) {
        for request in block.requests() {
            self.0.remove(&sort_key(request));
        }
        // Also drop requests that the store would refuse as already applied or too old. The pool is
        // sorted oldest first, so stop at the first request that the store would still apply.
        while let Some(first) = self.0.first_entry() {
            if store.known(request_id(first.get())).is_none() {
                return;
            }
            first.remove();
        }
    }
}

/// A block's hash. The 1 in 2^64 risk of a collision is accepted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BlockId(pub u64);

impl BlockId {
    /// Placeholder hash that the first block of a chain uses as its parent.
    pub(crate) const GENESIS: BlockId = BlockId(0);

    /// Returns a short, nonzero form of the hash for display.
    pub const fn short(self) -> u64 {
        short(self.0)
    }
}

impl fmt::Display for BlockId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == BlockId::GENESIS {
            return f.pad("genesis");
        }
        f.pad(&format!("#{}", self.short()))
    }
}

/// A block of requests. It is immutable, so its hash stays valid.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Block {
    id: BlockId,
    height: u64,
    parent: BlockId,
    salt: u64,
    requests: Arc<[Request]>,
}

impl Block {
    /// Creates a block on top of `parent`. Heights start at 1. `salt` is any number that the
    /// proposer chooses, so that two blocks with the same requests can have different hashes. In a
    /// real blockchain, the timestamp and the proposer's ID serve this purpose.
    pub(crate) fn new(
        height: u64,
        parent: BlockId,
        salt: u64,
        requests: Arc<[Request]>,
    ) -> Arc<Block> {
        let mut hash = mix(height ^ mix(parent.0 ^ mix(salt)));
        for request in &*requests {
            let (call, op) = request.value();
            hash = mix(hash ^ mix(call.key() ^ Slot::content_of(*op)));
        }
        // The hash 0 is reserved for `BlockId::GENESIS`.
        Arc::new(Block { id: BlockId(hash.max(1)), height, parent, salt, requests })
    }

    /// Returns the block's hash.
    pub fn id(&self) -> BlockId {
        self.id
    }

    /// Returns the key under which the UI gives this block a display name.
    pub(crate) fn item(&self) -> Item {
        Item::Block { hash: self.id.0, height: self.height }
    }

    /// Returns the block's height, starting at 1.
    pub(crate) fn height(&self) -> u64 {
        self.height
    }

    /// Returns the parent block's hash.
    pub(crate) fn parent(&self) -> BlockId {
        self.parent
    }

    pub(crate) fn requests(&self) -> &[Request] {
        &self.requests
    }

    /// Lists the values that the block writes to `key`.
    pub(crate) fn values_of(&self, key: u64) -> impl Iterator<Item = u64> {
        self.requests.iter().filter_map(move |request| request.value().1.value_for(key))
    }

    /// Returns whether a replica with this store may vote for the block. It must contain 1 to
    /// `REQUESTS_MAX` requests in sorted order, each signed by its client and not yet executed.
    pub(crate) fn is_valid(&self, store: &Store) -> bool {
        let is_sorted = self.requests.is_sorted_by(|a, b| sort_key(a) < sort_key(b));
        let has_valid_size = (1..=REQUESTS_MAX).contains(&self.requests.len());
        let is_executable =
            |request: &Request| is_genuine(request) && store.known(request_id(request)).is_none();
        is_sorted && has_valid_size && self.requests.iter().all(is_executable)
    }

    /// Returns whether the block contains `request`.
    pub(crate) fn holds(&self, request: &Request) -> bool {
        self.requests.binary_search_by_key(&sort_key(request), sort_key).is_ok()
    }

    /// Creates a conflicting block with the same height and parent, for equivocation.
    pub(crate) fn contrary(&self) -> Arc<Block> {
        // Drop the last request, unless that would leave the block empty and therefore invalid.
        // The inverted salt changes the hash in either case.
        let requests = match self.requests() {
            [others @ .., _] if !others.is_empty() => Arc::from(others),
            all => Arc::from(all),
        };
        Block::new(self.height, self.parent, !self.salt, requests)
    }

    /// Creates an invalid block for a Byzantine proposer that replays old requests. It has this
    /// block's height and parent, but its requests are copied from `old_block`.
    pub(crate) fn replayed(&self, old_block: &Block) -> Arc<Block> {
        Block::new(self.height, self.parent, !self.salt, Arc::clone(&old_block.requests))
    }

    /// Returns a corrupted copy of this block, with a different hash. Simulates a bit flip on disk.
    pub(crate) fn flipped(&self, bit: u64) -> Arc<Block> {
        let salt = self.salt ^ (1 << (bit % 64));
        Block::new(self.height, self.parent, salt, Arc::clone(&self.requests))
    }

    /// Returns the log entry that represents this block's request `call` in the invariant checks.
    /// The entry's `content` is the hash of the whole block, because replicas agree on blocks, not
    /// on single requests.
    pub(crate) fn slot(&self, call: CallId) -> Slot {
        Slot { epoch: self.height, value: call.key(), content: self.id.0 }
    }

    /// Applies the requests in order and calls `on_applied` with each result.
    pub(crate) fn execute(&self, store: &mut Store, mut on_applied: impl FnMut(CallId, Applied)) {
        for request in &*self.requests {
            let (call, op) = *request.value();
            // Always deduplicate (`once: true`). A signed request authorizes one execution, so a
            // retried or replayed copy must not be executed again.
            let applied = store.apply(&Command { call, op, is_idempotent: true });
            on_applied(call, applied);
        }
    }
}

#[cfg(test)]
mod tests {
    use faultlab_sim::{ByzantineSigner, LieKind};

    use super::*;
    use crate::protocols::common::kv_store::CALLS_KEPT;

    fn request(client: u16, serial: u32) -> Request {
        let by = Address::Client(client);
        let byzantine = ByzantineSigner::new(by, LieKind::Value, Vec::new());
        let call = CallId { client: by, serial, attempt: 1 };
        let op = Op::Write { key: 1, value: u64::from(serial) };
        byzantine.sign(by, (call, op)).expect("it signs for itself")
    }

    #[test]
    fn two_quorums_intersect_in_an_honest_node() {
        for nodes in 4..200 {
            assert!(2 * quorum(nodes) - nodes > faults_tolerated(nodes), "{nodes}");
            assert!(quorum(nodes) + faults_tolerated(nodes) <= nodes, "{nodes}");
            assert!(
                3 * faults_tolerated(nodes) < nodes && 3 * (faults_tolerated(nodes) + 1) >= nodes
            );
        }
        assert_eq!([4, 5, 6, 7, 10, 13].map(quorum), [3, 4, 5, 5, 7, 9]);
        assert_eq!([4, 5, 6, 7, 10, 13].map(faults_tolerated), [1, 1, 1, 2, 3, 4]);
    }

    #[test]
    fn pool_interleaves_clients_and_drops_executed_requests() {
        let mut pool = Pool::default();
        for (client, serial) in [(1, 1), (1, 2), (2, 1), (2, 1)] {
            pool.insert(request(client, serial));
        }
        assert_eq!(pool.len(), 3);
        let calls: Vec<String> =
            pool.next(|_| false).iter().map(|r| r.value().0.to_string()).collect();
        assert_eq!(calls, ["c1#1", "c2#1", "c1#2"]);
        let mut store = Store::default();
        let block = Block::new(1, BlockId::GENESIS, 0, [request(1, 1), request(1, 2)].into());
        block.execute(&mut store, |_, _| {});
        pool.settle(&block, &store);
        assert_eq!(pool.len(), 1);
    }

    #[test]
    fn request_that_is_too_old_is_not_proposed() {
        let (mut pool, mut store) = (Pool::default(), Store::default());
        pool.insert(request(1, 1));
        pool.insert(request(2, 2));
        for serial in 3..=CALLS_KEPT as u32 + 3 {
            let block = Block::new(1, BlockId::GENESIS, 0, [request(2, serial)].into());
            block.execute(&mut store, |_, _| {});
            pool.settle(&block, &store);
        }
        assert_eq!(pool.len(), 2);
        let requests = pool.next_unapplied(&store, |_| false);
        assert!(Block::new(1, BlockId::GENESIS, 0, requests).is_valid(&store));
    }

    #[test]
    fn a_block_is_valid_once_and_only_with_signatures() {
        let mut store = Store::default();
        let good = Block::new(1, BlockId::GENESIS, 0, [request(1, 1), request(2, 1)].into());
        assert!(good.is_valid(&store));
        let thief = ByzantineSigner::new(Address::Client(2), LieKind::Value, Vec::new());
        let stolen = thief.sign(Address::Client(2), *request(1, 1).value()).expect("its own");
        for bad in [vec![], vec![request(1, 1), request(1, 1)], vec![stolen]] {
            assert!(!Block::new(1, BlockId::GENESIS, 0, bad.into()).is_valid(&store));
        }
        let other = good.contrary();
        assert!(other.is_valid(&store) && other.id() != good.id());
        assert_ne!(good.flipped(3).id(), good.id());
        good.execute(&mut store, |_, _| {});
        assert!(!other.is_valid(&store), "it took effect");
        assert!(!Block::new(2, good.id(), 0, [].into()).replayed(&good).is_valid(&store));
    }
}
