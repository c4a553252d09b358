//! Tracks which version of each key every node stores, and which versions are still on their way.
//!
//! A *delivery* is one version of a key on its way to all running nodes. It counts the nodes that
//! have neither that version nor a newer one, and ends when the count reaches zero. For example, if
//! versions 5, 6 and 7 are on their way and a node moves from 4 to 6, the counts of 5 and 6 fall by
//! one. A delivery is *overdue* once it has lasted for the time bound.

use std::collections::BTreeMap;

use faultlab_sim::{Address, EventId, Instant, ProcessState, Record, Span, StoredVersion};
use imbl::OrdMap;

use crate::oracles::GroundTruth;
use crate::oracles::progress::one_way_isolation::{Waiter, WaitingTo};
use crate::oracles::progress::open_writes::{Stored, Version};
use crate::oracles::progress::partitioned_store::Divergence;

#[derive(Clone, Debug)]
pub(super) struct Deliveries {
    bound: Span,
    /// Whether each node is running, by node index.
    running: Vec<bool>,
    running_count: u32,
    keys: OrdMap<u64, KeyState>,
    /// The deliveries that have not ended, oldest first.
    pending: BTreeMap<DeliveryId, Delivery>,
}

/// Identifies a delivery. Ordered by when it began.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct DeliveryId {
    pub since: Instant,
    pub key: u64,
    pub version: Version,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Delivery {
    /// The event at which the version was first stored on any node.
    pub event: EventId,
    /// Number of running nodes that lack the version.
    missing_count: u32,
}

/// The replication state of one key.
#[derive(Clone, Debug)]
pub(super) struct KeyState {
    /// The newest version that was acknowledged, or is on a node that has not crashed.
    pub newest: Stored,
    /// Time since which at least one node has lacked the newest version, without interruption.
    pub lagging_since: Option<Instant>,
    /// The newest version that was acknowledged.
    acknowledged: Stored,
    /// The version stored by each node, by node index.
    stored: Vec<Stored>,
    /// This key's entries in `Deliveries::pending`, oldest version first.
    pending_ids: Vec<DeliveryId>,
}

// Updates.
impl Deliveries {
    pub(crate) fn new(nodes: u16, bound: Span) -> Deliveries {
        Deliveries {
            bound,
            running: vec![true; usize::from(nodes)],
            running_count: u32::from(nodes),
            keys: OrdMap::new(),
            pending: BTreeMap::new(),
        }
    }

    pub(crate) fn record_stored(&mut self, record: &Record, node: Address, update: &StoredVersion) {
        let Some(&is_running) = self.running.get(node.index()) else { return };
        let key = update.key;
        let stored = Stored::new(update, record);

        let key_state = self.keys.entry(key).or_insert_with(|| KeyState::new(self.running.len()));
        let previous = std::mem::replace(&mut key_state.stored[node.index()], stored);
        let is_newest = stored.version > key_state.newest.version;
        let lagging_since = key_state.lagging_since;

        if is_running {
            self.update_missing_counts(key, previous.version, stored.version, record.at);
        }
        if is_newest {
            // The node may have caught up and overtaken the others at once, with no interruption.
            self.keys[&key].lagging_since = lagging_since;
            self.set_newest(key, stored, record.at);
        }
    }

    pub(crate) fn record_acknowledged(&mut self, key: u64, write: Stored, now: Instant) {
        let Some(key_state) = self.keys.get_mut(&key) else { return };
        if write.version > key_state.acknowledged.version {
            key_state.acknowledged = write;
        }
        // The writer may have crashed while its response was on the way.
        if write.version > key_state.newest.version {
            self.set_newest(key, write, now);
        }
    }

    pub(crate) fn record_process_state(
        &mut self,
        node: Address,
        state: ProcessState,
        now: Instant,
    ) {
        let Some(&was_running) = self.running.get(node.index()) else { return };
        let is_running = state == ProcessState::Up;
        self.running[node.index()] = is_running;
        self.running_count = self.running_nodes().count() as u32;

        let keys: Vec<u64> = self.keys.keys().copied().collect();
        for key in keys {
            // A stopped node need not receive updates, so it counts as if it had caught up.
            let key_state = &self.keys[&key];
            let stored = key_state.stored[node.index()].version;
            let caught_up = key_state.newest.version.max(stored);
            if was_running && !is_running {
                self.update_missing_counts(key, stored, caught_up, now);
            } else if is_running && !was_running {
                self.update_missing_counts(key, caught_up, stored, now);
            }
            if state == ProcessState::Down {
                self.record_lost(key, node, now);
            }
        }
    }

    /// Stops tracking the keys whose overdue deliveries would change nothing.
    pub(crate) fn forget_deleted_keys(&mut self, now: Instant) {
        loop {
            let Some((&oldest, _)) = self.overdue(now).next() else { return };
            if !self.is_deleted_everywhere(oldest.key) {
                return;
            }
            let Some(key_state) = self.keys.remove(&oldest.key) else { return };
            for id in &key_state.pending_ids {
                self.pending.remove(id);
            }
        }
    }

    /// Forgets what a crashed node stored for `key`. It reports that again if it restarts.
    fn record_lost(&mut self, key: u64, node: Address, now: Instant) {
        let Some(key_state) = self.keys.get_mut(&key) else { return };
        let lost = std::mem::replace(&mut key_state.stored[node.index()], Stored::NOTHING);
        if lost.version != key_state.newest.version {
            return;
        }
        // The lost version need not arrive, unless it was acknowledged or another node has it.
        let remaining = key_state.stored.iter().chain([&key_state.acknowledged]);
        if let Some(&newest) = remaining.max_by_key(|stored| stored.version)
            && newest.version < lost.version
        {
            self.set_newest(key, newest, now);
        }
    }

    /// Makes `newest` the version that every running node must receive, and awaits no later one.
    fn set_newest(&mut self, key: u64, newest: Stored, now: Instant) {
        let Some(key_state) = self.keys.get_mut(&key) else { return };
        key_state.newest = newest;
        while let Some(id) = key_state.pending_ids.pop_if(|id| id.version > newest.version) {
            self.pending.remove(&id);
        }

        let lacking = key_state
            .on_running_nodes(&self.running)
            .filter(|(_, stored)| stored.version < newest.version);
        let missing_count = lacking.count() as u32;
        if missing_count > 0 && !key_state.is_newest_pending() {
            let id = DeliveryId { since: now, key, version: newest.version };
            key_state.pending_ids.push(id);
            self.pending.insert(id, Delivery { event: newest.event, missing_count });
        }
        key_state.update_lagging_since(now);
    }

    /// Updates how many nodes lack each version of `key`, after one running node's version changes
    /// from `before` to `after`.
    fn update_missing_counts(&mut self, key: u64, before: Version, after: Version, now: Instant) {
        let Some(key_state) = self.keys.get_mut(&key) else { return };
        if before == after {
            return;
        }

        // If the node has lost a version that all nodes had, its delivery starts again. The loop
        // below counts the node as lacking it.
        let newest = key_state.newest;
        let has_lost_newest = after < newest.version && newest.version <= before;
        if has_lost_newest && !key_state.is_newest_pending() {
            let id = DeliveryId { since: now, key, version: newest.version };
            key_state.pending_ids.push(id);
            self.pending.insert(id, Delivery { event: newest.event, missing_count: 0 });
        }

        // The node has gained, or lost, each version above the lower one and up to the higher one.
        let lower = before.min(after);
        let higher = before.max(after);
        let is_affected = |id: &DeliveryId| lower < id.version && id.version <= higher;
        for id in key_state.pending_ids.iter().filter(|id| is_affected(id)) {
            let Some(delivery) = self.pending.get_mut(id) else { continue };
            if after > before {
                delivery.missing_count -= 1;
            } else {
                delivery.missing_count += 1;
            }
            if delivery.missing_count == 0 {
                self.pending.remove(id);
            }
        }
        key_state.pending_ids.retain(|id| !is_affected(id) || self.pending.contains_key(id));
        key_state.update_lagging_since(now);
    }
}

// Queries.
impl Deliveries {
    pub(crate) fn is_running(&self, node: Address) -> bool {
        self.running.get(node.index()) == Some(&true)
    }

    pub(crate) const fn running_count(&self) -> u32 {
        self.running_count
    }

    pub(crate) fn running_nodes(&self) -> impl Iterator<Item = Address> {
        let nodes = (1..).map(Address::Node).zip(&self.running);
        nodes.filter(|(_, is_running)| **is_running).map(|(node, _)| node)
    }

    pub(crate) fn key_state(&self, key: u64) -> Option<&KeyState> {
        self.keys.get(&key)
    }

    /// Lists the keys whose replicas differ.
    pub(crate) fn divergences(&self) -> impl Iterator<Item = Divergence> {
        self.keys.iter().filter_map(|(&key, key_state)| {
            Some(Divergence { since: key_state.lagging_since?, key })
        })
    }

    /// Lists the running nodes that have neither this version of a tracked key nor a newer one.
    pub(crate) fn nodes_lacking(&self, key: u64, version: Version) -> Vec<Address> {
        let replicas = self.keys[&key].on_running_nodes(&self.running);
        replicas.filter(|(_, stored)| stored.version < version).map(|(node, _)| node).collect()
    }

    /// Returns the oldest overdue delivery that would change something.
    pub(crate) fn oldest_overdue(&self, now: Instant) -> Option<(&DeliveryId, &Delivery)> {
        self.overdue(now).find(|(id, _)| !self.is_deleted_everywhere(id.key))
    }

    /// Returns whether a healthy node lacks an update that another has had for the whole bound. A
    /// node is healthy if it is running and no fault affects it.
    pub(crate) fn is_overdue_between_healthy_nodes(
        &self,
        truth: &GroundTruth,
        now: Instant,
    ) -> bool {
        let healthy: Vec<Address> =
            self.running_nodes().filter(|node| !truth.is_faulty(*node)).collect();
        for (id, _) in self.overdue(now) {
            let stored = &self.keys[&id.key].stored;
            let mut replicas = healthy.iter().map(|node| stored[node.index()]);
            let has_healthy_source = replicas.clone().any(|replica| {
                replica.version >= id.version && now.since(replica.at) >= self.bound
            });
            if has_healthy_source
                && replicas.any(|replica| replica.version < id.version)
                && !self.is_deleted_everywhere(id.key)
            {
                return true;
            }
        }
        false
    }

    /// Lists the running nodes that lack an update which at least half of the nodes have, and those
    /// whose own update no other node has. Other updates may simply be on their way.
    pub(crate) fn waiters(&self) -> Vec<Waiter> {
        let mut waiters = Vec::new();
        for (&DeliveryId { key, version, .. }, delivery) in &self.pending {
            if self.is_deleted_everywhere(key) {
                continue;
            }
            let Delivery { event, missing_count } = *delivery;
            let (_, writer) = version;
            let is_widespread = missing_count * 2 <= self.running_count;
            let is_on_one_node = missing_count + 1 == self.running_count;
            let mut replicas = self.keys[&key].on_running_nodes(&self.running);

            if is_widespread {
                for (node, _) in replicas.filter(|(_, stored)| stored.version < version) {
                    waiters.push(Waiter { node, direction: WaitingTo::Receive, key, event });
                }
            } else if is_on_one_node
                && replicas.any(|(node, stored)| node == writer && stored.version == version)
            {
                waiters.push(Waiter { node: writer, direction: WaitingTo::Send, key, event });
            }
        }
        waiters
    }

    /// Lists the overdue deliveries, oldest first.
    fn overdue(&self, now: Instant) -> impl Iterator<Item = (&DeliveryId, &Delivery)> {
        self.pending.iter().take_while(move |(id, _)| now.since(id.since) >= self.bound)
    }

    /// Returns whether a key's newest update is a delete, and no running node has a value for it.
    fn is_deleted_everywhere(&self, key: u64) -> bool {
        let key_state = &self.keys[&key];
        !key_state.newest.has_value
            && key_state.on_running_nodes(&self.running).all(|(_, stored)| !stored.has_value)
    }
}

impl KeyState {
    fn new(nodes: usize) -> KeyState {
        KeyState {
            newest: Stored::NOTHING,
            lagging_since: None,
            acknowledged: Stored::NOTHING,
            stored: vec![Stored::NOTHING; nodes],
            pending_ids: Vec::new(),
        }
    }

    /// Lists the running nodes, each with the version that it stores.
    fn on_running_nodes(&self, running: &[bool]) -> impl Iterator<Item = (Address, &Stored)> {
        let replicas = (1..).map(Address::Node).zip(&self.stored);
        replicas.filter(move |(node, _)| running[node.index()])
    }

    fn is_newest_pending(&self) -> bool {
        self.pending_ids.last().is_some_and(|id| id.version >= self.newest.version)
    }

    fn update_lagging_since(&mut self, now: Instant) {
        if self.pending_ids.is_empty() {
            self.lagging_since = None;
        } else {
            self.lagging_since.get_or_insert(now);
        }
    }
}
