//! A `HotStuff` replica's durable and in-memory state.
//!
//! `Stable` is what the replica has on disk, and a `Delta` is one write to it. `State` is what it
//! has in memory. Its `chain` holds the decided blocks, and its `tree` the undecided ones, which
//! may compete with each other.
//!
//! A *certificate* is a quorum's votes for one block in one of three phases: prepare, pre-commit
//! and commit. A block is *prepared* once it has the first, and decided once it has the last.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use faultlab_sim::{Signed, Slot};
use imbl::Vector;

use super::message::{Branch, Certificate, Entry, Message, Phase, TimeoutVote, Vote};
use crate::protocols::common::blocks_and_mempool::{Block, BlockId, Pool};
use crate::protocols::common::kv_store::Store;
use crate::protocols::common::own_vote::OwnVote;

/// The voting state that must survive a crash, so that a replica never votes twice or against its
/// lock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct VotingState {
    /// The last view in which the replica voted, or a later one that it has left without voting.
    pub(crate) view: u64,
    /// The last phase of `view` in which the replica voted.
    pub(crate) voted: Option<Phase>,
    /// The highest known prepare certificate (`prepareQC`).
    pub prepared: Option<Arc<Certificate>>,
    /// The highest pre-commit certificate that the replica has locked on (`lockedQC`).
    pub locked: Option<Arc<Certificate>>,
}

impl VotingState {
    /// Returns the last phase in which the replica voted, if that was in `view`.
    pub(super) fn last_vote_in(&self, view: u64) -> Option<Phase> {
        if self.view == view { self.voted } else { None }
    }
}

/// Durable state, which survives a crash unless the disk loses it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// The voting state.
    pub(crate) voting_state: VotingState,
    /// The undecided blocks that the replica holds, in no particular order.
    pub(crate) branch: Branch,
    /// The decided blocks, starting at height 1.
    pub(crate) chain: Vector<DecidedBlock>,
}

impl Stable {
    /// Returns whether the decided block at `index` has the hash that its certificate names. A
    /// block that was decided as an ancestor has no certificate, but its child holds its hash.
    fn has_expected_hash(&self, index: usize) -> bool {
        let decided = &self.chain[index];
        let expected = match &decided.proof {
            Some(proof) => Some(proof.block.id()),
            None => self.chain.get(index + 1).map(|child| child.block.parent()),
        };
        expected.is_none_or(|hash| hash == decided.block.id())
    }
}

/// An update to the durable state.
#[derive(Clone, Debug)]
pub enum Delta {
    /// Replaces the stored voting state and the stored undecided blocks.
    Promise(VotingState, Branch),
    /// Appends a decided block.
    Decided(DecidedBlock),
}

impl Delta {
    /// Applies the update to `stable`.
    pub(crate) fn persist(&self, stable: &mut Stable) {
        match self {
            Delta::Promise(promise, branch) => {
                stable.voting_state = promise.clone();
                stable.branch = Arc::clone(branch);
            }
            Delta::Decided(decided) => {
                // Discard any stored blocks at or above the new block's height. Such blocks exist
                // only if they were found to be corrupt after a restart and are now being replaced.
                stable.chain.truncate(decided.block.height().saturating_sub(1) as usize);
                stable.chain.push_back(decided.clone());
            }
        }
    }
}

/// A decided block.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DecidedBlock {
    pub block: Arc<Block>,
    /// The block's commit certificate, or `None` if it was decided as the ancestor of a later
    /// block.
    pub proof: Option<Arc<Certificate>>,
}

/// A replica's in-memory state, which is lost in a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct State {
    /// This replica's number.
    pub(crate) me: u16,
    pub(super) own_vote: OwnVote,

    // The decided chain and the state machine that it drives.
    /// The decided blocks, starting at height 1.
    pub chain: Vector<DecidedBlock>,
    /// Total number of requests in the decided blocks. Each request counts as one log entry.
    pub(crate) slots: u64,
    /// The key-value store to which decided requests are applied.
    pub(crate) store: Store,
    /// Requests waiting to be proposed.
    pub(crate) pool: Pool,

    // Voting state and undecided blocks.
    /// The voting state that must survive a crash: the last vote, the newest prepare certificate
    /// and the lock.
    pub voting_state: VotingState,
    /// The current view, starting at 1.
    pub(crate) view: u64,
    /// The certificate that let the replica enter the current view. A restart loses it.
    pub(crate) entry: Option<Entry>,
    /// Undecided blocks, by hash.
    pub(crate) tree: BTreeMap<BlockId, Arc<Block>>,
    /// A commit certificate whose block cannot be executed until its missing ancestors arrive.
    pub(crate) waiting: Option<Arc<Certificate>>,
    /// A proposal for a later view and its sender, buffered until that view is entered.
    pub(crate) early: Option<(u16, Message)>,

    // State for view timeouts and view changes (the pacemaker).
    /// Number of consecutive views that ended without a decision.
    pub(crate) failures: u32,
    /// Whether the view timer is armed.
    pub(crate) is_view_timer_armed: bool,
    /// Whether the replica has sent a timeout vote for the current view.
    pub(crate) has_sent_timeout: bool,
    /// The last vote cast, kept for retransmission.
    pub(crate) last_vote: Option<Signed<Vote>>,
    /// For each replica, its timeout vote with the highest view number.
    pub(crate) timeout_votes: BTreeMap<u16, Signed<TimeoutVote>>,

    // State that is used only while this replica leads the view.
    /// The view and prepare certificate from each replica's newest `NewView` message.
    pub(crate) new_views: BTreeMap<u16, (u64, Option<Arc<Certificate>>)>,
    /// The last message broadcast in this view, kept for retransmission.
    pub(crate) announced: Option<Message>,
    /// The block proposed in this view.
    pub(crate) proposal: Option<Arc<Block>>,
    /// The votes for the proposal, by phase and replica.
    pub(crate) votes: BTreeMap<Phase, BTreeMap<u16, Signed<Vote>>>,
    /// Replicas whose vote for the previous view arrived after that view had ended. A second late
    /// vote from one of them shows that it is lagging.
    pub(crate) late: BTreeSet<u16>,
}

impl State {
    /// Creates the state of a replica with an empty disk.
    pub(crate) fn new(me: u16) -> State {
        State {
            me,
            own_vote: OwnVote::default(),
            chain: Vector::new(),
            slots: 0,
            store: Store::default(),
            pool: Pool::default(),
            voting_state: VotingState::default(),
            view: 1,
            entry: None,
            tree: BTreeMap::new(),
            waiting: None,
            early: None,
            failures: 0,
            is_view_timer_armed: false,
            has_sent_timeout: false,
            last_vote: None,
            timeout_votes: BTreeMap::new(),
            new_views: BTreeMap::new(),
            announced: None,
            proposal: None,
            votes: BTreeMap::new(),
            late: BTreeSet::new(),
        }
    }

    /// Recovers the chain and voting state from disk. A block that does not match its child or its
    /// certificate is corrupt, so it and all later blocks must be fetched again. Returns one log
    /// entry per recovered request, and whether corruption was found.
    pub(crate) fn restore(&mut self, disk: &Stable) -> (Vec<Slot>, bool) {
        self.voting_state = disk.voting_state.clone();
        self.view = disk.voting_state.view.max(1);
        for block in &*disk.branch {
            self.tree.insert(block.id(), Arc::clone(block));
        }
        for certificate in
            [&disk.voting_state.prepared, &disk.voting_state.locked].into_iter().flatten()
        {
            self.tree.insert(certificate.block.id(), Arc::clone(&certificate.block));
        }

        let mut entries = Vec::new();
        let mut is_corrupt = false;
        for (index, decided) in disk.chain.iter().enumerate() {
            let block = &decided.block;
            let extends_chain = block.parent() == self.tip() && block.height() == self.height() + 1;
            if !extends_chain || !disk.has_expected_hash(index) {
                is_corrupt = true;
                break;
            }
            block.execute(&mut self.store, |call, _| entries.push(block.slot(call)));
            self.slots = entries.len() as u64;
            self.chain.push_back(decided.clone());
        }

        // Drop the blocks at heights that are decided. After corruption the chain is shorter than
        // the one on disk, and all blocks are kept.
        if !is_corrupt {
            self.tree.retain(|_, block| block.height() > disk.chain.len() as u64);
        }
        (entries, is_corrupt)
    }

    /// Returns the height of the last decided block.
    pub(crate) fn height(&self) -> u64 {
        self.chain.len() as u64
    }

    /// Returns the height of the last decided block that has a commit certificate. It is less than
    /// `height` if a crash came between the writes of blocks that were decided together.
    pub(super) fn proven_height(&self) -> usize {
        let is_proven = |index: &usize| self.chain[*index].proof.is_some();
        (0..self.chain.len()).rfind(is_proven).map_or(0, |index| index + 1)
    }

    /// Returns the hash of the last decided block.
    pub(crate) fn tip(&self) -> BlockId {
        self.chain.last().map_or(BlockId::GENESIS, |decided| decided.block.id())
    }

    /// Returns the undecided blocks between the last decided block and `to`, including `to`, oldest
    /// first. Returns `None` if any is missing or `to` does not extend the decided chain.
    pub(crate) fn path(&self, to: &Arc<Block>) -> Option<Vec<Arc<Block>>> {
        let mut path = vec![Arc::clone(to)];
        let mut ancestor = to.parent();
        while ancestor != self.tip() {
            let block = self.tree.get(&ancestor)?;
            // The walk has reached a decided height without meeting the tip, so `to` is on a fork.
            if block.height() <= self.height() {
                return None;
            }
            ancestor = block.parent();
            path.push(Arc::clone(block));
        }
        path.reverse();

        let heights = self.height() + 1..;
        let is_consecutive = heights.zip(&path).all(|(height, block)| block.height() == height);
        is_consecutive.then_some(path)
    }

    /// Returns whether the block `to` extends the decided chain, and this replica has every block
    /// in between.
    fn has_chain_to(&self, to: &Arc<Block>) -> bool {
        if to.parent() == self.tip() {
            to.height() == self.height() + 1
        } else {
            self.path(to).is_some()
        }
    }

    /// Returns the highest prepared block, if it is undecided and this replica has all blocks
    /// between it and the decided chain.
    pub(crate) fn open(&self) -> Option<&Arc<Block>> {
        let block = &self.voting_state.prepared.as_ref()?.block;
        (block.height() > self.height() && self.has_chain_to(block)).then_some(block)
    }

    /// Returns whether any request or block is waiting to be decided.
    pub(crate) fn has_work(&self) -> bool {
        !self.pool.is_empty() || self.open().is_some() || self.has_pending_decision()
    }

    /// Returns whether a block has a commit certificate, but cannot be executed until its missing
    /// ancestors arrive.
    pub(super) const fn has_pending_decision(&self) -> bool {
        self.waiting.is_some()
    }

    pub(super) const fn set_view_timer_armed(&mut self, is_armed: bool) {
        self.is_view_timer_armed = is_armed;
    }

    pub(super) const fn mark_timed_out(&mut self) {
        self.has_sent_timeout = true;
    }

    pub(super) fn store_timeout_vote(&mut self, signer: u16, vote: Signed<TimeoutVote>) {
        self.timeout_votes.insert(signer, vote);
    }

    /// Resets the timeout state on entering a view, and drops the timeout votes for earlier views.
    pub(super) fn reset_timeouts(&mut self) {
        self.timeout_votes.retain(|_, vote| vote.value().view >= self.view);
        self.is_view_timer_armed = false;
        self.has_sent_timeout = false;
    }

    /// Counts the votes of one phase that this replica has collected as the leader.
    pub(super) fn vote_count(&self, phase: Phase) -> usize {
        self.votes.get(&phase).map_or(0, BTreeMap::len)
    }

    /// Counts the `NewView` messages for `view`. The count includes the leader, which does not send
    /// one to itself.
    pub(super) fn new_view_count(&self, view: u64) -> usize {
        self.new_views.values().filter(|(sender_view, _)| *sender_view == view).count() + 1
    }
}

/// Returns a certificate's view, or 0 for the genesis certificate.
pub(crate) fn view_of(certificate: Option<&Arc<Certificate>>) -> u64 {
    certificate.map_or(0, |certificate| certificate.view)
}
