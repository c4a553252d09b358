//! The primary: failover, writes, reads and stepping down.
//!
//! A replica becomes primary when it is granted the lease, whose number is its *epoch*. It catches
//! up from a majority, and then serves. Each write produces a numbered snapshot of all the data,
//! which is committed once enough replicas have acknowledged it. `State::primary_state` holds the
//! `PrimaryState`, and is `None` on a backup.
//!
//! - Failover: `Fence` tells the replicas to reject earlier epochs, and each responds with its
//!   data. `State::fence` is the highest epoch that a node has seen.
//! - Write: `Update` carries the snapshot, and each backup responds with an `Ack`.
//! - Read: `Confirm` asks whether the epoch is still current, and a majority must respond.
//!
//! `out.react` and `out.ignore` only tell the UI what the node did with the event. `out.note` and
//! `out.decide` add records to the trace. `out.count` tells the UI how close a quorum is.

use std::collections::{BTreeMap, VecDeque};

use faultlab_sim::{
    Address, CallId, Counted, DecisionKind, Instant, Op, Outcome, ProtocolEvent, Reaction, Reason,
    Role, StoredVersion, WriteId,
};

use super::message::{Message, Version};
use super::{Delta, PENDING_MAX, PrimaryBackup, READS_MAX, Step, Timer};
use crate::protocols::common::kv_store::{Applied, Command, Store};

/// A snapshot of the primary's data that too few replicas have acknowledged for it to be committed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Pending {
    /// Sequence number of this snapshot within the primary's epoch.
    pub number: u64,
    /// The client write that produced this snapshot, or `None` for the snapshot with which the
    /// primary began its epoch.
    pub call: Option<CallId>,
    /// The data after the write.
    pub store: Store,
}

/// A read that is waiting for a majority to confirm the primary's epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct WaitingRead {
    /// The ID of the client's read request.
    pub call: CallId,
    pub key: u64,
    /// Sequence number of the `Confirm` request that this read waits for. The read is served once a
    /// majority has answered that request or a later one.
    pub round: u64,
}

/// State of a primary for one epoch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct PrimaryState {
    /// Epoch of the lease.
    pub epoch: u64,
    /// Lease expiry, on the local clock.
    pub until: Instant,
    /// The data and version received from each other replica while this new primary catches up.
    /// `None` once catch-up is done.
    pub replica_states: Option<BTreeMap<u16, (Version, Store)>>,
    /// Whether the primary accepts client requests yet. A new primary that catches up from other
    /// replicas waits until the recovered data is committed. If `catch_up` is off, it accepts
    /// requests at once.
    pub is_serving: bool,
    /// Sequence number of the latest snapshot of the data that this primary has produced.
    pub last: u64,
    /// For each replica, the sequence number of the latest data snapshot that it has acknowledged.
    pub acked: BTreeMap<u16, u64>,
    /// Local disk writes in progress, as (write ID, sequence number of the snapshot being written).
    pub saves: VecDeque<(WriteId, u64)>,
    /// Snapshots of the data that are not yet committed, oldest first.
    pub pending: VecDeque<Pending>,
    /// The latest committed snapshot of the data, from which reads are served.
    pub committed: Store,
    /// Sequence number of the latest `Confirm` request. The primary sends `Confirm` before a read,
    /// to check that it has not been replaced.
    pub round: u64,
    /// For each replica, the highest sequence number of a `Confirm` request that it has answered.
    pub confirmed: BTreeMap<u16, u64>,
    /// Reads waiting for confirmation, oldest first.
    pub reads: VecDeque<WaitingRead>,
}

impl PrimaryState {
    fn new(epoch: u64, lease_expiry: Instant) -> PrimaryState {
        PrimaryState {
            epoch,
            until: lease_expiry,
            replica_states: Some(BTreeMap::new()),
            is_serving: false,
            last: 0,
            acked: BTreeMap::new(),
            saves: VecDeque::new(),
            pending: VecDeque::new(),
            committed: Store::default(),
            round: 0,
            confirmed: BTreeMap::new(),
            reads: VecDeque::new(),
        }
    }

    /// Returns the number of the latest snapshot that `count` replicas have acknowledged, or 0.
    fn latest_acked_by(&self, count: usize) -> u64 {
        nth_highest(self.acked.values().copied(), count)
    }

    /// Returns the number of the latest snapshot that has enough acks to be committed, or 0.
    ///
    /// Synchronous replication needs a majority. Asynchronous replication needs only the primary's
    /// own disk, and with `semi_sync` also one backup.
    fn latest_committable(&self, protocol: &PrimaryBackup, me: u16) -> u64 {
        let is_synchronous = protocol.spec.synchronous_replication;
        if is_synchronous {
            return self.latest_acked_by(protocol.majority());
        }
        let on_primary = self.acked.get(&me).copied().unwrap_or(0);
        if !protocol.spec.semi_sync {
            return on_primary;
        }
        let backups = self.acked.iter().filter(|(node, _)| **node != me);
        let on_a_backup = backups.map(|(_, number)| *number).max().unwrap_or(0);
        on_primary.min(on_a_backup)
    }
}

impl Step<'_> {
    /// Handles a lease grant or renewal. The lease runs from the time of the request.
    pub(super) fn on_granted(&mut self, epoch: u64, requested_at: Instant) {
        let expiry = requested_at + self.protocol.spec.lease;
        // A grant for the current epoch is a renewal. Grants can arrive out of order, so never
        // shorten the lease.
        if let Some(primary) = &mut self.state.primary_state
            && primary.epoch == epoch
        {
            primary.until = primary.until.max(expiry);
            self.out.react(Reaction::ExtendsLease);
            return self.arm_lease_timer();
        }

        // Ignore a stale grant: one whose epoch is no higher than this node has already seen, or
        // whose lease expired in transit.
        let has_expired = self.protocol.spec.check_lease && self.out.now() >= expiry;
        if epoch <= self.state.fence || has_expired {
            let otherwise = if has_expired { Reason::TooLate } else { Reason::Known };
            return self.out.ignore(Reason::late(epoch, self.state.fence, otherwise));
        }
        self.become_primary(epoch, expiry);
    }

    fn become_primary(&mut self, epoch: u64, lease_expiry: Instant) {
        self.out.react(Reaction::TakesLease { epoch });
        self.state.primary_state = Some(PrimaryState::new(epoch, lease_expiry));
        self.state.primary = Some(Address::Node(self.state.me));
        self.state.fence = epoch;
        self.out.save(Delta::Fence(epoch));
        self.out.note(ProtocolEvent::Role { role: Role::Primary, epoch });

        self.arm_lease_timer();
        self.out.arm(Timer::Ask, self.protocol.spec.renew..=self.protocol.spec.renew);
        self.out.arm(Timer::Resend, self.protocol.spec.resend.0.clone());

        if self.protocol.spec.catch_up {
            self.send_to_others(&Message::Fence { epoch });
            self.try_finish_catch_up();
        } else {
            self.skip_catch_up();
        }
    }

    /// Begins the epoch with this node's own data, which may be stale, and serves it at once
    /// instead of waiting for it to commit.
    fn skip_catch_up(&mut self) {
        let Some(primary) = &mut self.state.primary_state else { return };
        primary.is_serving = true;
        primary.committed = self.state.store.clone();
        self.begin_epoch(self.state.store.clone());
        self.out.decide(DecisionKind::SkipsCatchUp);
    }

    fn arm_lease_timer(&mut self) {
        let Some(primary) = &self.state.primary_state else { return };
        let remaining = primary.until.since(self.out.now());
        self.out.arm(Timer::LeaseEnds, remaining..=remaining);
    }

    /// Handles the expiry of the lease timer by stepping down. With `check_lease`, rearms the timer
    /// instead if the local clock shows that the lease is still valid.
    pub(super) fn on_lease_timer(&mut self) {
        let Some(primary) = &self.state.primary_state else { return };
        if self.protocol.spec.check_lease && self.out.now() < primary.until {
            return self.arm_lease_timer();
        }
        self.out.decide(DecisionKind::LeaseExpires);
        self.step_down();
    }

    /// Steps down to backup. Pending requests get no response, because their outcome is unknown.
    pub(super) fn step_down(&mut self) {
        self.state.primary_state = None;
        self.out.disarm(Timer::LeaseEnds);
        self.out.disarm(Timer::Resend);
        self.out.arm(Timer::Ask, self.protocol.spec.poll.0.clone());
        self.out.note(ProtocolEvent::Role { role: Role::Backup, epoch: self.state.fence });
        if self.state.primary == Some(Address::Node(self.state.me)) {
            self.state.primary = None;
        }
    }

    /// Collects the data that a replica sends in response to `Fence`.
    pub(super) fn on_replica_state(
        &mut self,
        node: u16,
        epoch: u64,
        version: Version,
        store: Store,
    ) {
        let Some(primary) =
            self.state.primary_state.as_mut().filter(|primary| primary.epoch == epoch)
        else {
            return self.out.ignore(Reason::NotWaiting);
        };
        let Some(replies) = &mut primary.replica_states else {
            return self.out.ignore(Reason::HasQuorum);
        };
        replies.insert(node, (version, store));
        // Add one for this primary's own data.
        self.out.count(Counted::Replies, replies.len() + 1, self.protocol.majority());
        self.try_finish_catch_up();
    }

    /// Finishes a new primary's catch-up once it has the data of a majority of replicas, counting
    /// its own: adopts the newest version and replicates it.
    fn try_finish_catch_up(&mut self) {
        let Some(primary) = &self.state.primary_state else { return };
        let Some(replies) = &primary.replica_states else { return };
        if replies.len() + 1 < self.protocol.majority() {
            return;
        }

        let newest_reply = replies.iter().max_by_key(|(_, (version, _))| *version);
        if let Some((node, (version, store))) = newest_reply
            && *version > self.state.version
        {
            // Record that catch-up has kept this node's stale data from being served.
            self.out.note(ProtocolEvent::Contained { by: "catch-up", from: Address::Node(*node) });
            self.begin_epoch(store.clone());
        } else {
            self.begin_epoch(self.state.store.clone());
        }
    }

    /// Starts this primary's epoch with the data in `store`, and replicates that data.
    fn begin_epoch(&mut self, store: Store) {
        let Some(primary) = &mut self.state.primary_state else { return };
        primary.replica_states = None;

        // Tell the correctness checks (oracles) what data the epoch begins with.
        let version = (primary.epoch, Address::Node(self.state.me));
        let contents =
            store.values().map(|(key, value)| StoredVersion { key, version, value }).collect();
        self.replicate(None, store);
        self.out.note(ProtocolEvent::Found(contents));
    }

    /// Stores a new snapshot of the data locally and sends it to all backups.
    fn replicate(&mut self, call: Option<CallId>, store: Store) {
        let Some(primary) = &mut self.state.primary_state else { return };
        primary.last += 1;
        let number = primary.last;
        let version = Version { epoch: primary.epoch, number };
        primary.pending.push_back(Pending { number, call, store: store.clone() });

        let write_id = self.install_snapshot(version, store.clone());
        if let Some(primary) = &mut self.state.primary_state {
            primary.saves.push_back((write_id, number));
        }
        self.send_to_others(&Message::Update { version, store });
    }

    /// Serves a client request if the lease is still valid. Checking the lease is not enough for
    /// safety: the process can pause after the check, and then write after the lease has expired.
    pub(super) fn serve(&mut self, call: CallId, op: Op) {
        let Some(primary) = &self.state.primary_state else { return };
        if self.protocol.spec.check_lease && self.out.now() >= primary.until {
            self.out.note(ProtocolEvent::Contained { by: "lease", from: call.client });
            self.out.decide(DecisionKind::LeaseExpires);
            self.step_down();
            return self.out.answer(call, Outcome::Redirect(None));
        }
        if !primary.is_serving {
            return self.out.answer(call, Outcome::Redirect(None));
        }
        match op {
            Op::Read { key } => self.read(call, key),
            Op::Write { .. } => self.write(call, op),
        }
    }

    fn write(&mut self, call: CallId, op: Op) {
        let Some(primary) = &self.state.primary_state else { return };
        let deduplicate = self.protocol.spec.idempotency;
        if primary.pending.len() >= PENDING_MAX {
            return self.out.ignore(Reason::Full);
        }
        // Ignore a retry while the first attempt is still in progress.
        let mut calls_in_progress = primary.pending.iter().filter_map(|pending| pending.call);
        if deduplicate && calls_in_progress.any(|other| other.key() == call.key()) {
            return self.out.ignore(Reason::InProgress);
        }

        let mut store = self.state.store.clone();
        let command = Command { call, op, is_idempotent: deduplicate };
        // Record in the trace that a retried write is about to take effect a second time.
        if store.would_repeat(&command) {
            self.out.apply_again(call);
        }
        match store.apply(&command) {
            Applied::Fresh(_) => {
                self.out.react(Reaction::Replicates);
                self.replicate(Some(call), store);
            }
            Applied::Duplicate(outcome) => {
                self.out.ignore_duplicate(call);
                self.out.answer(call, outcome);
            }
            // The request is too old for the store to remember its outcome.
            Applied::Forgotten => self.out.ignore(Reason::Known),
        }
    }

    /// Serves a read locally with `lease_reads`, and otherwise once a majority confirms the epoch.
    fn read(&mut self, call: CallId, key: u64) {
        let Some(primary) = &mut self.state.primary_state else { return };
        if self.protocol.spec.lease_reads {
            let value = primary.committed.read(key);
            self.out.decide_on(call, DecisionKind::ReadsLocally { has_lease: true });
            return self.out.answer(call, Outcome::Read(value));
        }
        if primary.reads.len() >= READS_MAX {
            return self.out.ignore(Reason::Full);
        }

        primary.round += 1;
        self.out.react(Reaction::ConfirmsLeadership);
        primary.reads.push_back(WaitingRead { call, key, round: primary.round });
        let request = Message::Confirm { epoch: primary.epoch, round: primary.round };
        self.send_to_others(&request);
        self.answer_reads();
    }

    /// Records a backup's confirmation of this epoch, which also covers all earlier `Confirm`
    /// rounds.
    pub(super) fn on_confirmed(&mut self, node: u16, epoch: u64, round: u64) {
        let Some(primary) =
            self.state.primary_state.as_mut().filter(|primary| primary.epoch == epoch)
        else {
            return self.out.ignore(Reason::NotWaiting);
        };
        let latest_round = primary.confirmed.entry(node).or_insert(0);
        // Keep the highest round, but never one that this primary has not started.
        *latest_round = round.max(*latest_round).min(primary.round);

        let confirmations = primary.confirmed.values().filter(|latest| **latest >= round).count();
        // Add one for this primary.
        self.out.count(Counted::Acks, confirmations + 1, self.protocol.majority());
        self.answer_reads();
    }

    /// Responds to the waiting reads that a majority has confirmed, counting this primary.
    fn answer_reads(&mut self) {
        let backups_needed = self.protocol.majority() - 1;
        let Some(primary) = &mut self.state.primary_state else { return };
        let confirmed_round = if backups_needed == 0 {
            primary.round
        } else {
            nth_highest(primary.confirmed.values().copied(), backups_needed)
        };
        while let Some(read) = primary.reads.pop_front_if(|read| read.round <= confirmed_round) {
            self.out.answer(read.call, Outcome::Read(primary.committed.read(read.key)));
        }
    }

    /// Records a backup's ack of a snapshot, which also covers all earlier snapshots of this epoch.
    pub(super) fn on_ack(&mut self, node: u16, version: Version) {
        let Some(primary) =
            self.state.primary_state.as_mut().filter(|primary| primary.epoch == version.epoch)
        else {
            return self.out.ignore(Reason::NotWaiting);
        };
        let latest_acked = primary.acked.entry(node).or_insert(0);
        *latest_acked = version.number.max(*latest_acked);

        let is_synchronous = self.protocol.spec.synchronous_replication;
        if is_synchronous {
            let acks = primary.acked.values().filter(|number| **number >= version.number).count();
            self.out.count(Counted::Acks, acks, self.protocol.majority());
        } else {
            self.out.react(Reaction::NotesAck);
        }
        self.advance_commit();
    }

    /// Handles the completion of a local disk write, which counts as the primary's own ack of the
    /// data written.
    pub(super) fn on_saved(&mut self, write_id: WriteId) {
        let me = self.state.me;
        let Some(primary) = &mut self.state.primary_state else { return };
        let mut latest_saved = None;
        while let Some((_, number)) = primary.saves.pop_front_if(|(id, _)| *id <= write_id) {
            latest_saved = Some(number);
        }
        if let Some(number) = latest_saved {
            primary.acked.insert(me, number);
            self.advance_commit();
        }
    }

    /// Commits the pending snapshots of the data that have enough acks, and responds to the clients
    /// whose writes produced them.
    fn advance_commit(&mut self) {
        let Some(primary) = &mut self.state.primary_state else { return };
        let committable = primary.latest_committable(self.protocol, self.state.me);
        let is_asynchronous = !self.protocol.spec.synchronous_replication;
        while let Some(snapshot) =
            primary.pending.pop_front_if(|pending| pending.number <= committable)
        {
            // The epoch's first snapshot holds the recovered data. Once it commits, requests are
            // served.
            primary.committed = snapshot.store;
            primary.is_serving = true;

            let Some(call) = snapshot.call else { continue };
            // Record in the trace if the write is acknowledged before a majority has it, because a
            // failover could then lose it.
            if is_asynchronous
                && primary.latest_acked_by(self.protocol.majority()) < snapshot.number
            {
                self.out.decide_on(call, DecisionKind::AcknowledgesEarly);
            }
            self.out.answer(call, Outcome::Written);
        }
    }

    /// Resends the latest state to lagging replicas, and repeats outstanding `Fence` and `Confirm`
    /// requests.
    pub(super) fn resend(&mut self) {
        let me = self.state.me;
        let Some(primary) = &self.state.primary_state else { return };
        let epoch = primary.epoch;
        let backups = self.protocol.replicas().filter(|node| *node != me);

        // While this primary is still catching up, it lacks replies to its `Fence`.
        if let Some(replies) = &primary.replica_states {
            for node in backups.filter(|node| !replies.contains_key(node)) {
                self.out.send(Address::Node(node), Message::Fence { epoch });
            }
        } else {
            let version = Version { epoch, number: primary.last };
            let is_behind =
                |node: &u16| primary.acked.get(node).is_none_or(|acked| *acked < version.number);
            for node in backups.filter(is_behind) {
                let store = self.state.store.clone();
                self.out.send(Address::Node(node), Message::Update { version, store });
            }
            if !primary.reads.is_empty() {
                self.send_to_others(&Message::Confirm { epoch, round: primary.round });
            }
        }
        self.out.arm(Timer::Resend, self.protocol.spec.resend.0.clone());
    }
}

/// Returns the highest of `numbers` if `rank` is 1, the second highest if it is 2, and so on.
/// Returns 0 if there are too few numbers.
fn nth_highest(numbers: impl Iterator<Item = u64>, rank: usize) -> u64 {
    let mut numbers: smallvec::SmallVec<u64, 16> = numbers.collect();
    numbers.sort_unstable_by(|a, b| b.cmp(a));
    numbers.get(rank - 1).copied().unwrap_or(0)
}
