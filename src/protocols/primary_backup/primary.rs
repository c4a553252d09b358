//! The primary: failover, writes, reads and stepping down.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::message::{Message, Version};
use super::{Delta, PENDING_MAX, READS_MAX, Step, Timer};
use crate::protocols::common::kv_store::{Applied, Command, Store};
use crate::sim::DecisionKind;
use crate::sim::{
    Address, CallId, Counted, Instant, Op, Outcome, ProtocolEvent, Reaction, Reason, Role,
    StoredVersion, WriteId,
};

/// A snapshot of the primary's data that too few replicas have acknowledged for it to be committed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Pending {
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
pub struct WaitingRead {
    /// The ID of the client's read request.
    pub call: CallId,
    pub key: u64,
    /// Sequence number of the `Confirm` request that this read waits for. The read is served once a
    /// majority has answered that request or a later one.
    pub round: u64,
}

/// State of a primary for one epoch.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PrimaryState {
    /// Epoch of the lease.
    pub epoch: u64,
    /// Lease expiry, on the local clock.
    pub until: Instant,
    /// The data and version received from each other replica while this new primary catches up.
    /// `None` once catch-up is done.
    pub copies: Option<BTreeMap<u16, (Version, Store)>>,
    /// Whether the primary accepts client requests yet. A new primary that catches up from other
    /// replicas waits until the recovered data is committed. If `catch_up` is off, it accepts
    /// requests at once.
    pub serves: bool,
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

impl Step<'_> {
    /// Handles a lease grant or renewal. The lease runs from the time of the request.
    pub(super) fn on_granted(&mut self, epoch: u64, at: Instant) {
        let until = at + self.protocol.spec.lease;
        if let Some(lead) = self.state.lead.as_mut().filter(|lead| lead.epoch == epoch) {
            lead.until = lead.until.max(until);
            self.out.react(Reaction::ExtendsLease);
            return self.arm_lease_timer();
        }
        // Ignore a stale grant: one whose epoch is no higher than this node has already seen, or
        // whose lease expired in transit (`late`).
        let late = self.protocol.spec.check_lease && self.out.now() >= until;
        if epoch <= self.state.fence || late {
            let otherwise = if late { Reason::TooLate } else { Reason::Known };
            return self.out.ignore(Reason::late(epoch, self.state.fence, otherwise));
        }
        self.out.react(Reaction::TakesLease { epoch });
        self.state.lead = Some(PrimaryState {
            epoch,
            until,
            copies: Some(BTreeMap::new()),
            serves: false,
            last: 0,
            acked: BTreeMap::new(),
            saves: VecDeque::new(),
            pending: VecDeque::new(),
            committed: Store::default(),
            round: 0,
            confirmed: BTreeMap::new(),
            reads: VecDeque::new(),
        });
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
            // Catch-up is disabled, so the new primary serves its own data, which may be stale.
            self.begin_epoch(self.state.store.clone(), true);
            self.out.decide(DecisionKind::SkipsCatchUp);
        }
    }

    fn arm_lease_timer(&mut self) {
        let Some(lead) = &self.state.lead else { return };
        let left = lead.until.since(self.out.now());
        self.out.arm(Timer::LeaseEnds, left..=left);
    }

    /// Handles the expiry of the lease timer by stepping down. With `check_lease`, rearms the timer
    /// instead if the local clock shows that the lease is still valid.
    pub(super) fn on_lease_timer(&mut self) {
        let Some(lead) = &self.state.lead else { return };
        if self.protocol.spec.check_lease && self.out.now() < lead.until {
            return self.arm_lease_timer();
        }
        self.out.decide(DecisionKind::LeaseExpires);
        self.step_down();
    }

    /// Steps down to backup. Pending requests get no response, because their outcome is unknown.
    pub(super) fn step_down(&mut self) {
        self.state.lead = None;
        self.out.disarm(Timer::LeaseEnds);
        self.out.disarm(Timer::Resend);
        self.out.arm(Timer::Ask, self.protocol.spec.poll.0.clone());
        self.out.note(ProtocolEvent::Role { role: Role::Backup, epoch: self.state.fence });
        if self.state.primary == Some(Address::Node(self.state.me)) {
            self.state.primary = None;
        }
    }

    pub(super) fn on_replica_state(
        &mut self,
        node: u16,
        epoch: u64,
        version: Version,
        store: Store,
    ) {
        let Some(lead) = self.state.lead.as_mut().filter(|lead| lead.epoch == epoch) else {
            return self.out.ignore(Reason::NotWaiting);
        };
        if let Some(stored) = &mut lead.copies {
            stored.insert(node, (version, store));
            self.out.count(Counted::Replies, stored.len() + 1, self.protocol.majority());
            self.try_finish_catch_up();
        } else {
            self.out.ignore(Reason::HasQuorum);
        }
    }

    /// Finishes a new primary's catch-up once it has the data of a majority of replicas, counting
    /// its own: adopts the newest version and replicates it.
    fn try_finish_catch_up(&mut self) {
        let Some(stored) = self.state.lead.as_ref().and_then(|lead| lead.copies.as_ref()) else {
            return;
        };
        if stored.len() + 1 < self.protocol.majority() {
            return;
        }
        let theirs = stored.iter().max_by_key(|(_, (version, _))| *version);
        let newest = theirs.filter(|(_, (version, _))| *version > self.state.version);
        let Some((node, (_, store))) = newest else {
            return self.begin_epoch(self.state.store.clone(), false);
        };
        let (from, store) = (Address::Node(*node), store.clone());
        self.out.note(ProtocolEvent::Contained { by: "catch-up", from });
        self.begin_epoch(store, false);
    }

    /// Starts this primary's epoch with the data in `store`, and replicates that data. If `serves`
    /// is set, the primary accepts requests at once instead of waiting for the data to commit.
    fn begin_epoch(&mut self, store: Store, serves: bool) {
        let Some(lead) = &mut self.state.lead else { return };
        (lead.copies, lead.serves) = (None, serves);
        if serves {
            lead.committed = store.clone();
        }
        let (me, epoch) = (Address::Node(self.state.me), lead.epoch);
        let stored =
            store.values().map(|(key, value)| StoredVersion { key, version: (epoch, me), value });
        let found = stored.collect();
        self.replicate(None, store);
        self.out.note(ProtocolEvent::Found(found));
    }

    /// Stores a new snapshot of the data locally and sends it to all backups.
    fn replicate(&mut self, call: Option<CallId>, store: Store) {
        let Some(lead) = &mut self.state.lead else { return };
        lead.last += 1;
        let number = lead.last;
        let version = Version { epoch: lead.epoch, number };
        lead.pending.push_back(Pending { number, call, store: store.clone() });
        let write_id = self.install_snapshot(version, store.clone());
        if let Some(lead) = &mut self.state.lead {
            lead.saves.push_back((write_id, number));
        }
        self.send_to_others(&Message::Update { version, store });
    }

    /// Serves a client request if the lease is still valid. Checking the lease is not enough for
    /// safety: the process can pause after the check, and then write after the lease has expired.
    pub(super) fn serve(&mut self, call: CallId, op: Op) {
        let Some(lead) = &self.state.lead else { return };
        if self.protocol.spec.check_lease && self.out.now() >= lead.until {
            self.out.note(ProtocolEvent::Contained { by: "lease", from: call.client });
            self.out.decide(DecisionKind::LeaseExpires);
            self.step_down();
            return self.out.answer(call, Outcome::Redirect(None));
        }
        if !lead.serves {
            return self.out.answer(call, Outcome::Redirect(None));
        }
        match op {
            Op::Read { key } => self.read(call, key),
            Op::Write { .. } => self.write(call, op),
        }
    }

    fn write(&mut self, call: CallId, op: Op) {
        let Some(lead) = &self.state.lead else { return };
        let deduplicate = self.protocol.spec.idempotency;
        let same = |pending: &Pending| pending.call.is_some_and(|one| one.key() == call.key());
        if lead.pending.len() >= PENDING_MAX || (deduplicate && lead.pending.iter().any(same)) {
            return self.out.ignore(if lead.pending.len() >= PENDING_MAX {
                Reason::Full
            } else {
                Reason::InProgress
            }); // A retry; the first attempt is still in progress.
        }
        let mut store = self.state.store.clone();
        let command = Command { call, op, once: deduplicate };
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
            Applied::Forgotten => self.out.ignore(Reason::Known),
        }
    }

    fn read(&mut self, call: CallId, key: u64) {
        let Some(lead) = &mut self.state.lead else { return };
        if self.protocol.spec.lease_reads {
            let value = lead.committed.read(key);
            self.out.decide_on(call, DecisionKind::ReadsLocally { has_lease: true });
            return self.out.answer(call, Outcome::Read(value));
        }
        if lead.reads.len() >= READS_MAX {
            return self.out.ignore(Reason::Full);
        }
        lead.round += 1;
        self.out.react(Reaction::ConfirmsLeadership);
        let (epoch, round) = (lead.epoch, lead.round);
        lead.reads.push_back(WaitingRead { call, key, round });
        self.send_to_others(&Message::Confirm { epoch, round });
        self.answer_reads();
    }

    pub(super) fn on_confirmed(&mut self, node: u16, epoch: u64, round: u64) {
        let Some(lead) = self.state.lead.as_mut().filter(|lead| lead.epoch == epoch) else {
            return self.out.ignore(Reason::NotWaiting);
        };
        let newest = lead.confirmed.entry(node).or_insert(0);
        *newest = round.max(*newest).min(lead.round);
        let confirmed = lead.confirmed.values().filter(|it| **it >= round).count();
        self.out.count(Counted::Acks, confirmed + 1, self.protocol.majority());
        self.answer_reads();
    }

    fn answer_reads(&mut self) {
        let needed = self.protocol.majority() - 1;
        let Some(lead) = &mut self.state.lead else { return };
        let confirmed = nth_highest(lead.confirmed.values().copied(), needed, lead.round);
        while let Some(read) = lead.reads.pop_front_if(|read| read.round <= confirmed) {
            self.out.answer(read.call, Outcome::Read(lead.committed.read(read.key)));
        }
    }

    pub(super) fn on_ack(&mut self, node: u16, version: Version) {
        let Some(lead) = self.state.lead.as_mut().filter(|lead| lead.epoch == version.epoch) else {
            return self.out.ignore(Reason::NotWaiting);
        };
        let acked = lead.acked.entry(node).or_insert(0);
        *acked = version.number.max(*acked);
        self.out.react(if self.protocol.spec.copy_first {
            let acked = lead.acked.values().filter(|it| **it >= version.number).count();
            Reaction::counts(Counted::Acks, acked, self.protocol.majority())
        } else {
            Reaction::NotesAck
        });
        self.advance_commit();
    }

    /// Handles the completion of a local disk write, which counts as the primary's own ack of the
    /// data written.
    pub(super) fn on_saved(&mut self, write_id: WriteId) {
        let me = self.state.me;
        let Some(lead) = &mut self.state.lead else { return };
        let mut own = None;
        while let Some((_, number)) = lead.saves.pop_front_if(|(of, _)| *of <= write_id) {
            own = Some(number);
        }
        if let Some(number) = own {
            lead.acked.insert(me, number);
            self.advance_commit();
        }
    }

    /// Commits the pending snapshots of the data that have enough acks, and responds to the clients
    /// whose writes produced them.
    fn advance_commit(&mut self) {
        let (me, spec, majority) = (self.state.me, &self.protocol.spec, self.protocol.majority());
        let Some(lead) = &mut self.state.lead else { return };
        let safe = if spec.copy_first {
            nth_highest(lead.acked.values().copied(), majority, 0)
        } else {
            let own = lead.acked.get(&me).copied().unwrap_or(0);
            let others =
                lead.acked.iter().filter(|(node, _)| **node != me).map(|(_, acked)| *acked);
            own.min(nth_highest(others, usize::from(spec.semi_sync), own))
        };
        while let Some(done) = lead.pending.pop_front_if(|pending| pending.number <= safe) {
            lead.committed = done.store;
            lead.serves = true;
            if let Some(call) = done.call {
                if !spec.copy_first
                    && nth_highest(lead.acked.values().copied(), majority, 0) < done.number
                {
                    self.out.decide_on(call, DecisionKind::AcknowledgesEarly);
                }
                self.out.answer(call, Outcome::Written);
            }
        }
    }

    /// Resends the latest state to lagging replicas, and repeats outstanding `Fence` and `Confirm`
    /// requests.
    pub(super) fn resend(&mut self) {
        let me = self.state.me;
        let Some(lead) = &self.state.lead else { return };
        let (epoch, round) = (lead.epoch, lead.round);
        let others = self.protocol.replicas().filter(|node| *node != me);
        if let Some(stored) = &lead.copies {
            let silent: Vec<u16> = others.filter(|node| !stored.contains_key(node)).collect();
            for node in silent {
                self.out.send(Address::Node(node), Message::Fence { epoch });
            }
        } else {
            let version = Version { epoch, number: lead.last };
            let behind = |node: &u16| lead.acked.get(node).is_none_or(|a| *a < version.number);
            let behind: BTreeSet<u16> = others.filter(behind).collect();
            let asks = !lead.reads.is_empty();
            for node in behind {
                let store = self.state.store.clone();
                self.out.send(Address::Node(node), Message::Update { version, store });
            }
            if asks {
                self.send_to_others(&Message::Confirm { epoch, round });
            }
        }
        self.out.arm(Timer::Resend, self.protocol.spec.resend.0.clone());
    }
}

/// Returns the `needed`-th highest of `numbers`: the highest for 1, the second highest for 2, and
/// so on. Returns 0 if there are too few numbers, and `default` if `needed` is 0.
fn nth_highest(numbers: impl Iterator<Item = u64>, needed: usize, default: u64) -> u64 {
    let mut numbers: smallvec::SmallVec<[u64; 16]> = numbers.collect();
    numbers.sort_unstable_by(|a, b| b.cmp(a));
    match needed.checked_sub(1) {
        None => default,
        Some(index) => numbers.get(index).copied().unwrap_or(0),
    }
}
