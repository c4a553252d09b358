//! A validator's durable and volatile state (algorithm 1, lines 1 to 9).
//!
//! `Stable` is what the validator has on disk, and a `Delta` is one write to it. `State` is what it
//! has in memory.
//!
//! Blocks are decided one *height* at a time, each in one or more *rounds*. A round has three
//! steps: a proposal, a *prevote* and a *precommit*. A validator that precommits a block is
//! *locked* on it, which restricts its prevotes in later rounds.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use faultlab_sim::{Address, Signed, Slot};
use imbl::Vector;

use super::message::{Commit, Message, Vote};
use super::received_votes::{Choice, Round, Rounds};
use crate::protocols::common::blocks_and_mempool::{Block, BlockId, Pool};
use crate::protocols::common::kv_store::Store;
use crate::protocols::common::own_vote::OwnVote;

/// The step that a validator has reached within a round.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Phase {
    /// Waiting for the proposal.
    #[default]
    Propose,
    /// The validator has cast its prevote for this round.
    Prevote,
    /// The validator has cast its precommit for this round.
    Precommit,
}

impl Phase {
    /// Returns the step's name as the Tendermint paper spells it, such as "prevote".
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Phase::Propose => "propose",
            Phase::Prevote => "prevote",
            Phase::Precommit => "precommit",
        }
    }
}

/// Durable voting state for one height. A validator that lost it could vote twice or against its
/// lock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct VotingState {
    /// The height that this state applies to.
    pub(crate) height: u64,
    /// The latest round in which the validator proposed or voted.
    pub(crate) round: u64,
    /// The step (propose, prevote or precommit) that the validator reached in `round`.
    pub(crate) phase: Phase,
    /// Whether the validator has proposed a block in `round`.
    pub(crate) proposed: bool,
    /// The prevote that the validator cast in `round`, if any.
    pub(crate) prevote: Option<Choice>,
    /// The precommit that the validator cast in `round`, if any.
    pub(crate) precommit: Option<Choice>,
    /// The last block that the validator precommitted, and the round of that precommit
    /// (`lockedValue` and `lockedRound` in the paper).
    pub locked: Option<(u64, Arc<Block>)>,
    /// The last block that the validator saw a quorum prevote, and the round of that quorum
    /// (`validValue` and `validRound` in the paper).
    pub valid: Option<(u64, Arc<Block>)>,
    /// The prevotes received for the blocks in `locked` and `valid`. Other validators accept a
    /// repeated proposal of the `valid` block only after seeing these prevotes (algorithm 1, line
    /// 28). They are persisted because a crash of all validators would otherwise lose every copy,
    /// and locked validators could then never move to another block.
    ///
    /// The copy on disk also holds the precommits received for the round before `round`.
    pub(crate) justifying_prevotes: Arc<[Signed<Vote>]>,
}

impl VotingState {
    pub(super) fn set_justifying_votes(&mut self, votes: Arc<[Signed<Vote>]>) {
        self.justifying_prevotes = votes;
    }
}

/// Durable state, which survives a crash unless the disk loses it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Stable {
    /// Voting state for the current height.
    pub(crate) voting_state: VotingState,
    /// The decided blocks with their proofs, starting at height 1.
    pub(crate) chain: Vector<Arc<Commit>>,
}

/// A change to the durable state.
#[derive(Clone, Debug)]
pub enum Delta {
    /// Replaces the voting state.
    Promise(VotingState),
    /// Appends a decided block and its proof to the chain.
    Decided(Arc<Commit>),
}

impl Delta {
    /// Applies the change to `stable`.
    pub(crate) fn persist(&self, stable: &mut Stable) {
        match self {
            Delta::Promise(promise) => stable.voting_state = promise.clone(),
            Delta::Decided(commit) => {
                // Discard any stored blocks at or above the new block's height. Such blocks exist
                // only if they were found to be corrupt after a restart and are now being replaced.
                stable.chain.truncate(commit.block.height().saturating_sub(1) as usize);
                stable.chain.push_back(Arc::clone(commit));
            }
        }
    }
}

/// The block decided at one height, and the votes received for that height.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DecidedBlock {
    /// The decided block and its proof.
    pub commit: Arc<Commit>,
    /// All votes for this height received before the decision, kept as fork evidence. After a
    /// restart, only the commit's own votes remain.
    pub(crate) votes: Arc<[Signed<Vote>]>,
}

/// A validator's volatile state, which is lost in a crash.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "the paper has a `first time` rule for each")]
pub struct State {
    /// This validator's node number.
    pub(crate) me: u16,
    pub(super) own_vote: OwnVote,

    // The decided chain and the state machine that it drives.
    /// The decided blocks, starting at height 1.
    pub chain: Vector<DecidedBlock>,
    /// Total number of requests in the decided blocks. Each request counts as one log entry.
    pub(crate) slots: u64,
    /// The key-value store to which decided requests are applied.
    pub(crate) store: Store,

    // Consensus state for the height being decided.
    /// The validator's own votes and lock.
    pub voting_state: VotingState,
    /// The current round.
    pub(crate) round: u64,
    /// The step (propose, prevote or precommit) that the validator has reached in the current
    /// round.
    pub(crate) phase: Phase,
    /// Whether the current round has started. Round 0 starts once there is a request to propose, or
    /// a proposal or vote for this height has arrived. So does a later round in an idle cluster.
    pub(crate) has_round_started: bool,
    /// Proposals and votes received for this height.
    pub(crate) rounds: Rounds,
    /// Whether the validator has already acted on a quorum of prevotes (a "polka") for this round's
    /// proposal. Line 36 of the paper's algorithm applies only once per round.
    pub(crate) saw_polka: bool,
    /// Whether this round's prevote timeout has been started, which happens once a quorum has
    /// prevoted (algorithm 1, line 34).
    pub(crate) waits_prevotes: bool,
    /// Whether this round's precommit timeout has been started, which happens once a quorum has
    /// precommitted (algorithm 1, line 47).
    pub(crate) waits_precommits: bool,

    // Pending requests, buffered messages and catch-up state.
    /// Requests waiting to be proposed (the mempool).
    pub(crate) pool: Pool,
    /// Buffered messages for the next height, each with its signer.
    pub(crate) early: Vec<(u16, Message)>,
    /// The highest round of this height seen from each validator.
    pub(crate) ahead: BTreeMap<u16, u64>,
    /// The highest height seen from each validator.
    pub(crate) heights: BTreeMap<u16, u64>,
    /// Whether the resend timer is armed.
    pub(crate) is_resend_timer_armed: bool,

    // Evidence of misbehavior and forks.
    /// Validators that this one has reported for misbehavior.
    pub(crate) accused: BTreeSet<u16>,
    /// The lowest height at which the chain is known to have forked.
    pub(crate) fork: Option<u64>,
}

impl State {
    /// Creates the state of a validator with an empty disk.
    pub(crate) fn new(me: u16) -> State {
        State {
            me,
            own_vote: OwnVote::default(),
            chain: Vector::new(),
            slots: 0,
            store: Store::default(),
            voting_state: VotingState { height: 1, ..VotingState::default() },
            round: 0,
            phase: Phase::Propose,
            has_round_started: false,
            rounds: Rounds::default(),
            saw_polka: false,
            waits_prevotes: false,
            waits_precommits: false,
            pool: Pool::default(),
            early: Vec::new(),
            ahead: BTreeMap::new(),
            heights: BTreeMap::new(),
            is_resend_timer_armed: false,
            accused: BTreeSet::new(),
            fork: None,
        }
    }

    /// Replays the chain stored on disk. Stops at the first corrupt block, one that does not match
    /// its commit votes or its predecessor. That block and all later ones must be fetched again.
    ///
    /// Returns one log entry per restored request, and whether a corrupt block was found.
    pub(crate) fn restore(&mut self, disk: &Stable) -> (Vec<Slot>, bool) {
        let mut entries = Vec::new();
        let mut is_corrupt = false;
        for commit in &disk.chain {
            let block = &commit.block;
            let extends_chain = block.height() == self.height() && block.parent() == self.tip();
            let matches_votes =
                commit.votes.first().is_some_and(|vote| vote.value().block == Some(block.id()));
            if !extends_chain || !matches_votes {
                is_corrupt = true;
                break;
            }

            block.execute(&mut self.store, |call, _| entries.push(block.slot(call)));
            self.slots = entries.len() as u64;
            let votes = Arc::clone(&commit.votes);
            self.chain.push_back(DecidedBlock { commit: Arc::clone(commit), votes });
        }
        (entries, is_corrupt)
    }

    /// Returns the current height, which is the first undecided one.
    pub(crate) fn height(&self) -> u64 {
        self.chain.len() as u64 + 1
    }

    /// Returns the hash of the last decided block.
    pub(crate) fn tip(&self) -> BlockId {
        self.chain.last().map_or(BlockId::GENESIS, |decided| decided.commit.block.id())
    }

    pub(super) const fn set_resend_timer_armed(&mut self, is_armed: bool) {
        self.is_resend_timer_armed = is_armed;
    }

    /// Returns the decision at `height`.
    pub(crate) fn decided(&self, height: u64) -> Option<&DecidedBlock> {
        let index = usize::try_from(height.checked_sub(1)?).ok()?;
        self.chain.get(index)
    }

    /// Returns the round of the lock and the locked block's hash.
    pub fn locked(&self) -> Option<(u64, BlockId)> {
        self.voting_state.locked.as_ref().map(|(round, block)| (*round, block.id()))
    }

    /// Returns the last round of this height in which the validator saw a quorum prevote a proposed
    /// block (`validRound` in the paper).
    pub(crate) fn valid_round(&self) -> Option<u64> {
        self.voting_state.valid.as_ref().map(|(round, _)| *round)
    }

    /// Returns the proposals and votes of `round` for modification, creating the entry if
    /// necessary.
    pub(super) fn round_mut(&mut self, round: u64) -> &mut Round {
        let valid_round = self.valid_round();
        self.rounds.open(round, valid_round)
    }

    /// Stores a vote that this validator has cast, or has read from its disk.
    pub(super) fn add_trusted_vote(&mut self, signer: u16, vote: Signed<Vote>) {
        let is_block_known = true;
        self.round_mut(vote.value().round).add(signer, vote, is_block_known);
    }

    /// Records that validator `node` has reached `height`.
    pub(super) fn record_height(&mut self, node: u16, height: u64) {
        let highest = self.heights.entry(node).or_default();
        *highest = height.max(*highest);
    }

    /// Returns this validator's address.
    pub(crate) fn address(&self) -> Address {
        Address::Node(self.me)
    }
}

/// Returns the highest round or height that at least `count` validators have reached. `progress`
/// maps each validator to its round or height. With a `count` of `f + 1`, the result has been
/// reached by at least one honest validator.
pub(crate) fn highest_reached(progress: &BTreeMap<u16, u64>, count: u16) -> Option<u64> {
    let mut descending: smallvec::SmallVec<u64, 16> = progress.values().copied().collect();
    descending.sort_unstable_by(|a, b| b.cmp(a));
    descending.get(usize::from(count).checked_sub(1)?).copied()
}
