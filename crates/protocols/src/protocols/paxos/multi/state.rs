//! A Multi-Paxos node's durable state, and its in-memory state grouped by role.
//!
//! Every node is an acceptor, a learner and a proposer. Its log has numbered *slots*, from 1 up.
//! A slot is *chosen* once a quorum has accepted its entry, and *decided* once this node knows
//! that it and all earlier slots are chosen. With `decided = 2` and `chosen = {4}`, slots 1 and 2
//! are applied to the store, and slot 4 waits for slot 3.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use faultlab_sim::{Address, Role, WriteId};
use imbl::OrdMap;
use smallvec::SmallVec;

use super::message::Entry;
use crate::protocols::common::kv_store::{Applied, Store};
use crate::protocols::common::vote_set::Voters;
use crate::protocols::paxos::Ballot;

/// The accepted entries, keyed by log slot. Cloning is cheap because clones share their entries.
pub type Log = OrdMap<u64, Entry>;

/// Durable state, which survives a crash unless the disk loses it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// The highest ballot promised, for all slots.
    pub promised: Ballot,
    /// The slot up to which all entries are known to be decided. A change to this field alone does
    /// not trigger a disk write, because a restarted node can learn the decisions again from its
    /// peers.
    pub(crate) decided: u64,
    /// The entries that this node has accepted, keyed by log slot.
    pub log: Log,
}

/// An update to the durable state.
#[derive(Clone, Debug)]
pub struct Delta {
    /// The highest ballot promised.
    pub(crate) promised: Ballot,
    /// The slot up to which all entries are known to be decided.
    pub(crate) decided: u64,
    /// Entries that were accepted or learnt to be chosen.
    pub(crate) entries: SmallVec<(u64, Entry), 1>,
}

impl Delta {
    /// Applies the update to `stable`.
    pub(crate) fn persist(&self, stable: &mut Stable) {
        stable.promised = self.promised;
        stable.decided = self.decided;
        for (slot, entry) in &self.entries {
            stable.log.insert(*slot, *entry);
        }
    }
}

/// A proposal by the leader that is not yet chosen.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Open {
    /// The acceptors that have accepted the proposal.
    pub accepted: Voters,
    /// Whether the leader has sent a heartbeat since it sent this proposal. If the proposal is
    /// still not chosen at the next heartbeat, it is presumed lost and retransmitted.
    pub is_due_for_resend: bool,
}

/// The leader's acceptance of its own proposal. It counts towards the quorum only once it is
/// durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct SelfAcceptance {
    /// The disk write that makes the acceptance durable.
    pub write_id: WriteId,
    pub ballot: Ballot,
    pub slot: u64,
}

/// A node's in-memory state, which is lost in a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// This node's number.
    pub(crate) me: u16,

    // Acceptor state, which is persisted or being persisted.
    /// The highest ballot promised.
    pub(crate) promised: Ballot,
    /// Entries that were accepted or learnt to be chosen.
    pub(crate) log: Log,

    // Learner state.
    /// The slot up to which all entries are decided and applied to the store.
    pub(crate) decided: u64,
    /// Chosen slots that cannot be applied yet, because an earlier slot is still undecided.
    pub(crate) chosen: BTreeSet<u64>,
    /// The key-value store to which decided commands are applied.
    pub(crate) store: Store,

    // Leadership state.
    pub(crate) role: Role,
    /// The current leader, if known.
    pub(crate) leader: Option<u16>,
    /// Leaders that this node suspects of having failed: it timed out waiting for them and has
    /// received nothing from them since.
    pub(crate) suspected: BTreeSet<Address>,

    // Proposer state, used as candidate and as leader.
    /// The highest ballot seen.
    pub(crate) highest_ballot: Ballot,
    /// This node's ballot as candidate or leader.
    pub(crate) ballot: Ballot,
    /// The acceptors that have promised `ballot`.
    pub(crate) promises: Voters,
    /// For each log slot, the highest-ballot proposal that acceptors reported in their promises.
    pub(crate) reported: BTreeMap<u64, Entry>,
    /// The log slot that the leader will assign to the next command.
    pub(crate) next: u64,
    /// Proposals that are not yet chosen, by slot.
    pub(crate) open: BTreeMap<u64, Open>,
    /// The leader's acceptances of its own proposals that are still waiting for their disk writes.
    pub(crate) self_acceptances: VecDeque<SelfAcceptance>,
}

impl State {
    /// Recovers the state from disk. Replays the decided prefix up to the first missing slot.
    pub(crate) fn new(me: u16, stable: Stable) -> State {
        let mut state = State {
            me,
            promised: stable.promised,
            log: stable.log,
            decided: 0,
            chosen: BTreeSet::new(),
            store: Store::default(),
            role: Role::Follower,
            leader: None,
            suspected: BTreeSet::new(),
            highest_ballot: stable.promised,
            ballot: Ballot::NONE,
            promises: Voters::default(),
            reported: BTreeMap::new(),
            next: 1,
            open: BTreeMap::new(),
            self_acceptances: VecDeque::new(),
        };
        while state.decided < stable.decided {
            if state.apply_next().is_none() {
                break;
            }
        }
        state
    }

    /// Applies the slot after `decided`, which must be chosen. Returns its entry and, unless that
    /// is a no-op, the result of its command. Returns `None` if the entry is missing.
    pub(crate) fn apply_next(&mut self) -> Option<(Entry, Option<Applied>)> {
        let entry = *self.log.get(&(self.decided + 1))?;
        self.decided += 1;
        let applied = entry.command.map(|command| self.store.apply(&command));
        Some((entry, applied))
    }

    /// Returns the last slot with an accepted entry, or 0.
    pub(crate) fn last_slot(&self) -> u64 {
        self.log.get_max().map_or(0, |(slot, _)| *slot)
    }

    /// Returns the current leader's address, if known.
    pub(crate) fn leader_address(&self) -> Option<Address> {
        self.leader.map(Address::Node)
    }

    /// Returns whether this node knows that a slot's value is chosen, whether or not it is applied.
    pub(super) fn is_chosen(&self, slot: u64) -> bool {
        slot <= self.decided || self.chosen.contains(&slot)
    }

    /// Raises the highest ballot seen, if `ballot` is higher.
    pub(super) fn observe_ballot(&mut self, ballot: Ballot) {
        self.highest_ballot = self.highest_ballot.max(ballot);
    }

    /// Returns this node's lowest ballot above all that it has seen, unless ballots are exhausted.
    pub(super) fn next_ballot(&self, nodes: u16) -> Option<Ballot> {
        self.highest_ballot.max(self.promised).next(self.me, nodes)
    }

    /// Returns the first invariant that this state violates.
    pub(super) fn broken_invariant(&self) -> Option<&'static str> {
        let is_leader = self.role == Role::Leader;
        let first_undecided = self.decided + 1;
        let invariants = [
            (
                "a candidate or leader has promised its own ballot and no higher one",
                self.role == Role::Follower || self.ballot == self.promised,
            ),
            (
                "the last entry's ballot has been promised",
                self.log.get_max().is_none_or(|(_, entry)| entry.ballot <= self.promised),
            ),
            (
                "a chosen slot waits only for an earlier slot",
                self.chosen.first().is_none_or(|slot| *slot > first_undecided),
            ),
            ("a leader's next slot is unused", !is_leader || self.next > self.last_slot()),
            (
                "a leader keeps proposing its first undecided slot",
                !is_leader
                    || self.next == first_undecided
                    || self.open.contains_key(&first_undecided),
            ),
            ("only a leader has open proposals", is_leader || self.open.is_empty()),
        ];
        invariants.into_iter().find(|(_, holds)| !holds).map(|(statement, _)| statement)
    }

    /// Removes and returns the oldest of the leader's own acceptances that waits for the disk,
    /// provided that the writes up to `saved` have made it durable.
    pub(super) fn pop_durable_acceptance(&mut self, saved: WriteId) -> Option<SelfAcceptance> {
        self.self_acceptances.pop_front_if(|pending| pending.write_id <= saved)
    }
}
