//! Persistent and volatile state of a PBFT replica.
//!
//! `Stable` is what the replica has on disk, and a `Delta` is one write to it. `State` is what it
//! has in memory. In field and method names, an *order* is a pre-prepare, and a *mark* is the
//! sequence number and digest of a checkpoint.
//!
//! A *slot* holds the messages for one sequence number. The *null request* is a no-op that fills a
//! gap in the log. The type `Stable` means stable storage, whereas a *stable checkpoint* is one
//! that a quorum has signed.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use faultlab_sim::{Address, Signed, WriteId};
use imbl::OrdMap;

use super::certificates::{Decision, NewView, Prepared, Proof, ViewChange};
use super::message::{CheckpointStatement, Digest, Order, Phase, Request, Statement};
use crate::protocols::common::kv_store::Store;
use crate::protocols::common::own_vote::OwnVote;

/// A snapshot of the store, available for state transfer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Checkpoint {
    /// Sequence number and digest of the snapshot.
    pub(crate) statement: CheckpointStatement,
    /// The key-value store as of the checkpoint.
    pub(crate) store: Store,
}

impl Checkpoint {
    /// Takes a snapshot of `store`, which reflects the requests up to `seq`.
    pub(super) fn of(seq: u64, store: &Store) -> Checkpoint {
        let statement = CheckpointStatement { seq, digest: store.digest() };
        Checkpoint { statement, store: store.clone() }
    }
}

/// Persistent state for one sequence number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct DurableSlot {
    /// The latest accepted pre-prepare. If the replica executed a request that it had not voted
    /// for, this holds that request with the replica's commit instead.
    pub order: Option<Order>,
    /// The most recent proof that a quorum prepared a request at this sequence number.
    pub prepared: Option<Arc<Prepared>>,
}

impl DurableSlot {
    /// Returns the stored request of the highest view. If the replica executed a request at this
    /// sequence number and then signed a checkpoint, it is that request.
    pub(super) fn latest_order(&self) -> Option<&Order> {
        let prepared = self.prepared.iter().map(|certificate| &certificate.order);
        prepared.chain(&self.order).max_by_key(|order| order.statement().view)
    }

    /// Stores `order`, unless the slot holds a commit from the same or a later view. Such a commit
    /// marks an executed request, which must stay on disk. An order from a later view may replace
    /// it, because that view can only repeat the same request.
    fn accept(&mut self, order: Order) {
        let is_final = self.order.is_some_and(|stored| {
            let stored = stored.statement();
            stored.phase == Phase::Commit && stored.view >= order.statement().view
        });
        if !is_final {
            self.order = Some(order);
        }
    }
}

/// Persistent state of a replica.
///
/// The paper persists nothing and counts a crashed replica as faulty. Here each phase is persisted
/// before its message is sent, so a crash is only an omission fault and any number of replicas may
/// crash and restart. A replica that loses its disk still counts as faulty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// Current view.
    pub(crate) view: u64,
    /// Whether a view change is in progress, meaning that `view` has not started yet.
    pub(crate) is_changing_view: bool,
    /// The most recent new-view message.
    pub(crate) new_view: Option<Arc<Signed<NewView>>>,
    /// Proof of the last stable checkpoint.
    pub(crate) proof: Option<Arc<Proof>>,
    /// This replica's latest snapshot of the store at a stable checkpoint. It may be older than
    /// `proof` if the replica is lagging.
    pub(crate) checkpoint: Checkpoint,
    /// Persistent state for each sequence number after `checkpoint`.
    pub(crate) slots: OrdMap<u64, DurableSlot>,
}

impl Stable {}

/// A write to persistent state.
#[derive(Clone, Debug)]
pub enum Delta {
    /// The replica left its view, and is waiting for the view with this number to start.
    Leave(u64),
    /// A new view started.
    Enter(Arc<Signed<NewView>>),
    /// A pre-prepare was accepted, or a request was executed without one.
    Accepted(Order),
    /// A request was prepared.
    Prepared(Arc<Prepared>),
    /// A checkpoint became stable.
    Proof(Arc<Proof>),
    /// The replica has obtained the store snapshot that matches the stable checkpoint.
    Checkpoint(Checkpoint),
}

impl Delta {
    /// Applies the write to `stable`.
    pub(crate) fn persist(&self, stable: &mut Stable) {
        match self {
            Delta::Leave(view) => {
                stable.view = *view;
                stable.is_changing_view = true;
            }
            Delta::Enter(new_view) => {
                stable.view = new_view.value().view;
                stable.is_changing_view = false;
                stable.new_view = Some(new_view.clone());
            }
            Delta::Accepted(order) => {
                let slot = stable.slots.entry(order.statement().seq).or_default();
                slot.accept(*order);
            }
            Delta::Prepared(certificate) => {
                let slot = stable.slots.entry(certificate.order.statement().seq).or_default();
                slot.prepared = Some(certificate.clone());
            }
            Delta::Proof(proof) => stable.proof = Some(proof.clone()),
            Delta::Checkpoint(checkpoint) => {
                let (_, later_slots) = stable.slots.split(&checkpoint.statement.seq);
                stable.slots = later_slots;
                stable.checkpoint = checkpoint.clone();
            }
        }
    }
}

/// The messages and certificates for one sequence number. Clones share them until one is modified
/// (copy-on-write).
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Slot(Arc<SlotMessages>);

impl Deref for Slot {
    type Target = SlotMessages;

    fn deref(&self) -> &SlotMessages {
        &self.0
    }
}

impl DerefMut for Slot {
    fn deref_mut(&mut self) -> &mut SlotMessages {
        Arc::make_mut(&mut self.0)
    }
}

/// The messages and certificates that a [`Slot`] holds for one sequence number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct SlotMessages {
    /// The latest signed pre-prepare, prepare and commit from each replica, including this one,
    /// keyed by phase and signer. If a replica sends two messages for the same phase and view, only
    /// the first is kept.
    pub(crate) signed_votes: BTreeMap<(Phase, u16), Signed<Statement>>,
    /// The requests that the pre-prepares refer to, by digest.
    pub(crate) requests: BTreeMap<Digest, Request>,
    /// The most recent proof that a quorum prepared a request at this sequence number.
    pub(crate) prepared: Option<Arc<Prepared>>,
    /// The commit certificate, which fixes the request at this sequence number in all later views.
    pub decided: Option<Arc<Decision>>,
    /// Whether a prepare that conflicts with the pre-prepare has already been reported.
    pub(crate) conflict_reported: bool,
    /// The disk write that must be durable before this replica counts its own commit.
    pub(super) awaited_write: Option<WriteId>,
}

impl Slot {
    /// Returns the digest that `primary` pre-prepared in `view`.
    pub fn order(&self, primary: u16, view: u64) -> Option<Digest> {
        let statement = self.signed_by(primary, Phase::PrePrepare)?.value();
        (statement.view == view).then_some(statement.digest)
    }

    /// Returns the latest message of `phase` that replica `signer` signed.
    pub(super) fn signed_by(&self, signer: u16, phase: Phase) -> Option<&Signed<Statement>> {
        self.signed_votes.get(&(phase, signer))
    }

    /// Looks up a request by digest. `Some(None)` is the null request, and `None` means unknown.
    pub fn request(&self, digest: Digest) -> Option<Option<Request>> {
        if digest == Digest::NULL {
            return Some(None);
        }
        self.requests.get(&digest).copied().map(Some)
    }

    /// Stores a pre-prepare, prepare or commit from replica `signer`, and returns whether it was
    /// stored. One message is kept per replica and phase, and only a message from a later view
    /// replaces it.
    pub(crate) fn put(&mut self, signer: u16, statement: Signed<Statement>) -> bool {
        match self.signed_votes.entry((statement.value().phase, signer)) {
            Entry::Occupied(stored) if stored.get().value().view >= statement.value().view => false,
            entry => {
                entry.insert_entry(statement);
                true
            }
        }
    }

    /// Iterates over the signed messages for `phase` and their signers, sorted by signer.
    pub(crate) fn phase(&self, phase: Phase) -> impl Iterator<Item = (u16, &Signed<Statement>)> {
        let range = (phase, 0)..=(phase, u16::MAX);
        self.signed_votes.range(range).map(|((_, signer), statement)| (*signer, statement))
    }
}

/// A request that is waiting to be executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Waiting {
    /// The signed client request.
    pub request: Request,
    /// Counter value that orders pending requests by arrival. Lower is older.
    pub arrival: u64,
    /// Whether the request has been assigned a sequence number in the current view.
    pub ordered: bool,
    /// Whether the request has been pending for a full retransmission interval.
    pub late: bool,
}

/// The event that the view timer is waiting for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Watch {
    /// The timer is not armed.
    #[default]
    Nothing,
    /// The timer is waiting for the oldest pending request, identified by its `CallId::key`, to be
    /// executed.
    Request(u64),
    /// The timer is waiting for this view, which a quorum has requested, to start.
    View(u64),
}

/// Volatile state of a replica, lost on a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "each is a phase that the replica is in")]
pub struct State {
    /// This replica's ID.
    pub(crate) me: u16,
    pub(super) own_vote: OwnVote,

    // In-memory copy of the state that is on disk or being written to it.
    /// Current view.
    pub view: u64,
    /// Whether the view has started; `false` during a view change.
    pub(crate) active: bool,
    /// The most recent new-view message; `None` in view 0.
    pub(crate) new_view: Option<Arc<Signed<NewView>>>,
    /// Proof of the last stable checkpoint. The checkpoint's sequence number is the low watermark:
    /// the replica accepts messages only for higher sequence numbers.
    pub(crate) stable: Arc<Proof>,
    /// State for each sequence number after the last stable checkpoint, up to the high watermark.
    pub slots: OrdMap<u64, Slot>,

    // The replicated key-value store and its checkpoints.
    /// Highest sequence number executed.
    pub(crate) executed: u64,
    /// The key-value store to which committed requests are applied.
    pub(crate) store: Store,
    /// Local snapshots, from the last stable checkpoint onward. Those beyond `executed` were
    /// rebuilt from the log after a restart.
    pub(crate) checkpoints: OrdMap<u64, Checkpoint>,
    /// Checkpoint messages from each replica, oldest first.
    pub(crate) checkpoint_messages: BTreeMap<u16, Vec<Signed<CheckpointStatement>>>,
    /// Whether this replica's state is known to be corrupt, because its checkpoint digest differs
    /// from the one that a quorum signed.
    pub(crate) diverged: bool,

    // Pending client requests.
    /// Requests received but not yet executed, by `CallId::key`.
    pub(crate) waiting: BTreeMap<u64, Waiting>,
    /// Number of requests added to `waiting` so far.
    pub(crate) arrivals: u64,
    /// The last sequence number that this replica assigned as primary.
    pub(crate) last_assigned: u64,

    // View change state.
    /// The latest view-change message from each replica, including this one.
    pub(crate) changes: BTreeMap<u16, Arc<Signed<ViewChange>>>,
    /// Number of view changes since a request was last executed. Each one after the first doubles
    /// the view timeout.
    pub(crate) failed_view_changes: u32,
    /// The event that the view timer is waiting for.
    pub(crate) watch: Watch,
    /// Primaries that this replica suspects because its view timer expired. Cleared when a new view
    /// starts.
    pub(crate) suspected: BTreeSet<Address>,

    // Retransmission and catch-up state.
    /// Whether the retransmission timer is armed.
    pub(crate) is_retransmission_armed: bool,
    /// The highest sequence number executed when the retransmission timer was last armed. Used to
    /// detect a lack of progress.
    pub(crate) executed_then: u64,
    /// Whether the replica may be lagging, because it has just restarted or received catch-up data.
    pub(crate) behind: bool,
    /// Replicas that appear to be ahead of this one, because they sent messages for sequence
    /// numbers above its high watermark. Cleared whenever this replica executes a request.
    pub(crate) ahead: BTreeSet<u16>,
}

impl State {
    /// Creates the state of a replica on first boot, starting from the `genesis` checkpoint.
    pub(crate) fn new(me: u16, genesis: &Proof) -> State {
        let checkpoint = Checkpoint { statement: genesis.checkpoint, store: Store::default() };
        State {
            me,
            own_vote: OwnVote::default(),
            view: 0,
            active: true,
            new_view: None,
            stable: Arc::new(genesis.clone()),
            slots: OrdMap::new(),
            executed: 0,
            store: Store::default(),
            checkpoints: OrdMap::unit(0, checkpoint),
            checkpoint_messages: BTreeMap::new(),
            diverged: false,
            waiting: BTreeMap::new(),
            arrivals: 0,
            last_assigned: 0,
            changes: BTreeMap::new(),
            failed_view_changes: 0,
            watch: Watch::Nothing,
            suspected: BTreeSet::new(),
            is_retransmission_armed: false,
            executed_then: 0,
            behind: false,
            ahead: BTreeSet::new(),
        }
    }

    /// Returns the low watermark, which is the sequence number of the last stable checkpoint.
    pub(crate) fn low_watermark(&self) -> u64 {
        self.stable.checkpoint.seq
    }

    /// Returns whether the replica has left its view, and the next one has not started yet.
    pub(super) const fn is_changing_view(&self) -> bool {
        !self.active
    }

    pub(super) const fn set_last_assigned(&mut self, seq: u64) {
        self.last_assigned = seq;
    }

    /// Raises the last assigned sequence number to `seq`, so that it is not assigned again.
    pub(super) fn mark_assigned(&mut self, seq: u64) {
        self.last_assigned = self.last_assigned.max(seq);
    }

    /// Iterates over the stored view-change messages that request `view`, sorted by signer.
    pub(super) fn view_changes_for(
        &self,
        view: u64,
    ) -> impl Iterator<Item = &Arc<Signed<ViewChange>>> {
        self.changes.values().filter(move |change| change.value().view == view)
    }

    /// Counts the replicas that have requested the current view or a later one.
    pub(super) fn view_change_count(&self) -> usize {
        self.changes.values().filter(|change| change.value().view >= self.view).count()
    }

    /// Iterates over the slots after the last executed one, in sequence order.
    pub(super) fn unexecuted_slots(&self) -> impl Iterator<Item = &Slot> {
        self.slots.range(self.executed + 1..).map(|(_, slot)| slot)
    }

    /// Returns the ID of the oldest pending request, packed into an integer by `CallId::key`.
    pub(crate) fn oldest(&self) -> Option<u64> {
        self.waiting.iter().min_by_key(|(_, waiting)| waiting.arrival).map(|(key, _)| *key)
    }
}
