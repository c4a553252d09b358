//! The proposals and votes that a validator has received for one height, by round.
//!
//! In each round, one validator proposes a block, and all validators vote twice: a *prevote* and
//! then a *precommit*. A *nil* vote is for no block. A *polka* is a quorum of prevotes for one
//! block in one round. A Byzantine validator may *equivocate* by sending conflicting proposals or
//! votes, so several are stored per signer.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use faultlab_sim::Signed;
use smallvec::SmallVec;

use super::message::{Proposal, Vote, VoteKind};
use crate::protocols::common::blocks_and_mempool::{Block, BlockId};

/// Maximum number of proposals stored per round. An honest proposer makes one, and two prove
/// equivocation.
pub(crate) const PROPOSALS_MAX: usize = 2;
/// Maximum number of rounds stored per height. The oldest that is not cited is evicted first. If an
/// evicted round decided a block, this validator learns of the decision from a peer instead.
pub(crate) const ROUNDS_MAX: usize = 128;

/// Maximum number of distinct votes stored per validator, round and step. An honest validator casts
/// one.
///
/// An equivocating validator counts toward each block that it votes for, as in the paper, where
/// each rule counts all matching messages. Otherwise, validators that received its votes in
/// different orders could never agree on which block had a quorum.
pub(crate) const VOTES_MAX: usize = 4;

/// Votes of one kind, keyed by signer.
pub(crate) type VotesBySigner = BTreeMap<u16, SmallVec<Signed<Vote>, 1>>;

/// The content of a vote. The first item is the block voted for, or `None` for nil. The second,
/// used only by prevotes, is the earlier round whose prevote quorum justifies the vote.
pub type Choice = (Option<BlockId>, Option<u64>);

/// The proposals and votes of one round.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Round {
    /// Proposals in order of arrival. An honest proposer makes only one.
    pub proposals: Vec<Signed<Proposal>>,
    pub prevotes: VotesBySigner,
    pub precommits: VotesBySigner,
    /// The block with a quorum of prevotes, as computed by `Rounds::settle`.
    pub polka: Option<BlockId>,
}

impl Round {
    /// Returns this round's prevotes or precommits, keyed by signer.
    pub(crate) fn ballots(&self, kind: VoteKind) -> &VotesBySigner {
        match kind {
            VoteKind::Prevote => &self.prevotes,
            VoteKind::Precommit => &self.precommits,
        }
    }

    /// Iterates over this round's prevotes and precommits.
    pub(crate) fn votes(&self) -> impl Iterator<Item = &Signed<Vote>> {
        self.prevotes.values().chain(self.precommits.values()).flatten()
    }

    /// Iterates over the earlier rounds whose polka a proposal or prevote of this round relies on.
    fn cited_rounds(&self) -> impl Iterator<Item = u64> {
        let by_proposals = self.proposals.iter().filter_map(|signed| signed.value().valid_round);
        by_proposals.chain(self.votes().filter_map(|vote| vote.value().reason))
    }

    /// Iterates over one validator's prevotes and precommits.
    pub(super) fn votes_of(&self, node: u16) -> impl Iterator<Item = &Signed<Vote>> {
        let both_kinds = [&self.prevotes, &self.precommits];
        both_kinds.into_iter().filter_map(move |by_signer| by_signer.get(&node)).flatten()
    }

    /// Adds a vote by validator `signer`. The validator's first prevote and first precommit are
    /// always stored. A further, conflicting vote is stored only if `is_block_known`, and only up
    /// to `VOTES_MAX` votes of each kind. For a nil vote, the caller sets `is_block_known`.
    pub(crate) fn add(&mut self, signer: u16, vote: Signed<Vote>, is_block_known: bool) {
        let by_signer = match vote.value().kind {
            VoteKind::Prevote => &mut self.prevotes,
            VoteKind::Precommit => &mut self.precommits,
        };
        let stored = by_signer.entry(signer).or_default();
        let has_room = stored.is_empty() || (is_block_known && stored.len() < VOTES_MAX);
        if has_room && !stored.contains(&vote) {
            stored.push(vote);
        }
    }

    /// Returns the first vote of this kind received from validator `signer`.
    pub(crate) fn first(&self, kind: VoteKind, signer: u16) -> Option<Signed<Vote>> {
        self.ballots(kind).get(&signer)?.first().copied()
    }

    /// Returns whether a quorum has voted, regardless of the value.
    pub(crate) fn has_quorum(&self, kind: VoteKind, quorum: u16) -> bool {
        self.ballots(kind).len() >= usize::from(quorum)
    }

    /// Returns the block, if any, that has a quorum of votes of the given `kind` (prevote or
    /// precommit), among those for which `is_counted` returns `true`. If equivocation gives several
    /// blocks a quorum, returns the one with the lowest hash.
    fn quorum_block(
        &self,
        kind: VoteKind,
        quorum: u16,
        is_counted: impl Fn(&Vote) -> bool,
    ) -> Option<BlockId> {
        if !self.has_quorum(kind, quorum) {
            return None;
        }
        let mut tally: SmallVec<(BlockId, u16), 2> = SmallVec::new();
        for signer_votes in self.ballots(kind).values() {
            // A signer counts once for each block that it voted for.
            let counted = signer_votes.iter().map(Signed::value).filter(|vote| is_counted(vote));
            let mut blocks: SmallVec<BlockId, 2> = counted.filter_map(|vote| vote.block).collect();
            blocks.sort_unstable();
            blocks.dedup();

            for block in blocks {
                match tally.iter_mut().find(|(id, _)| *id == block) {
                    Some((_, count)) => *count += 1,
                    None => tally.push((block, 1)),
                }
            }
        }
        tally.iter().filter(|(_, count)| *count >= quorum).map(|(block, _)| *block).min()
    }

    /// Returns the block that a quorum precommitted, if any, together with the precommits for it,
    /// one per signer.
    pub(crate) fn committed(&self, quorum: u16) -> Option<(BlockId, Arc<[Signed<Vote>]>)> {
        let block = self.quorum_block(VoteKind::Precommit, quorum, |_| true)?;
        let precommits = self.precommits.values().filter_map(|signer_votes| {
            signer_votes.iter().find(|vote| vote.value().block == Some(block))
        });
        Some((block, precommits.copied().collect()))
    }

    /// Returns whether a quorum prevoted nil.
    pub(crate) fn is_nil(&self, quorum: u16) -> bool {
        let nil_voters = self
            .prevotes
            .values()
            .filter(|votes| votes.iter().any(|vote| vote.value().block.is_none()));
        nil_voters.count() >= usize::from(quorum)
    }

    /// Finds a proposed block by its hash.
    pub(crate) fn block(&self, id: BlockId) -> Option<&Arc<Block>> {
        self.proposals.iter().map(|signed| &signed.value().block).find(|block| block.id() == id)
    }
}

/// The proposals and votes received for one height, keyed by round number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Rounds(BTreeMap<u64, Round>);

impl Rounds {
    /// Returns a round, or `None` if no messages are stored for it.
    pub(crate) fn get(&self, round: u64) -> Option<&Round> {
        self.0.get(&round)
    }

    /// Returns the stored messages of `round` for modification, creating an empty entry if
    /// necessary. If `ROUNDS_MAX` rounds are already stored, first evicts another one.
    /// `valid_round` is the last round in which this validator saw a prevote quorum.
    pub(crate) fn open(&mut self, round: u64, valid_round: Option<u64>) -> &mut Round {
        let needs_room = self.0.len() >= ROUNDS_MAX && !self.0.contains_key(&round);
        if needs_room && let Some(evicted) = self.least_needed(valid_round) {
            self.0.remove(&evicted);
        }
        self.0.entry(round).or_default()
    }

    /// Returns the oldest round, other than `valid_round`, that no stored proposal or prevote
    /// cites. A validator may need a whole chain of cited rounds at once, before it can vote for a
    /// block.
    fn least_needed(&self, valid_round: Option<u64>) -> Option<u64> {
        let cited: BTreeSet<u64> = self.0.values().flat_map(Round::cited_rounds).collect();
        let evictable = self.0.keys().copied().filter(|round| Some(*round) != valid_round);
        // Byzantine validators can cite every round, so a cited one is the last resort.
        evictable.min_by_key(|round| cited.contains(round))
    }

    /// Determines, for each round, which block has a quorum of prevotes (a "polka"). A prevote may
    /// cite an earlier round as its justification. It then counts only once that earlier round is
    /// known to have a quorum for the same block.
    pub(crate) fn settle(&mut self, quorum: u16) {
        let mut earlier_polkas: SmallVec<(u64, BlockId), 4> = SmallVec::new();
        for (round, received) in &mut self.0 {
            if received.polka.is_none() {
                received.polka = received.quorum_block(VoteKind::Prevote, quorum, |prevote| {
                    is_justified(prevote, &earlier_polkas)
                });
            }
            if let Some(block) = received.polka {
                earlier_polkas.push((*round, block));
            }
        }
    }

    /// Returns the block that a quorum prevoted in a round.
    pub(crate) fn polka(&self, round: u64) -> Option<BlockId> {
        self.get(round)?.polka
    }

    /// Iterates over the rounds in ascending order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (u64, &Round)> {
        self.0.iter().map(|(round, received)| (*round, received))
    }

    /// Finds a proposed block by its hash.
    pub(crate) fn block(&self, id: BlockId) -> Option<&Arc<Block>> {
        self.0.values().find_map(|round| round.block(id))
    }

    /// Iterates over the votes of one validator.
    pub(crate) fn votes_of(&self, node: u16) -> impl Iterator<Item = &Signed<Vote>> {
        self.0.values().flat_map(move |round| round.votes_of(node))
    }

    /// Returns all prevotes for any of `blocks`.
    pub(crate) fn prevotes_for(&self, blocks: &[BlockId]) -> Arc<[Signed<Vote>]> {
        let prevotes = self.0.values().flat_map(|round| round.prevotes.values().flatten());
        prevotes
            .filter(|vote| vote.value().block.is_some_and(|id| blocks.contains(&id)))
            .copied()
            .collect()
    }

    /// Returns the votes of all rounds.
    pub(crate) fn all_votes(&self) -> Arc<[Signed<Vote>]> {
        self.0.values().flat_map(Round::votes).copied().collect()
    }

    /// Removes a validator's votes from one round.
    pub(crate) fn forget(&mut self, round: u64, node: u16) {
        let Some(received) = self.0.get_mut(&round) else { return };
        received.prevotes.remove(&node);
        received.precommits.remove(&node);
        let has_votes = !received.prevotes.is_empty() || !received.precommits.is_empty();
        if !has_votes && received.proposals.is_empty() {
            self.0.remove(&round);
        }
    }

    /// Removes all rounds.
    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}

/// Returns whether a prevote cites no round, or a round whose polka is for the same block. `polkas`
/// lists each round that has one, with its block.
fn is_justified(prevote: &Vote, polkas: &[(u64, BlockId)]) -> bool {
    let Some(cited_round) = prevote.reason else { return true };
    let polka = polkas.iter().find(|(round, _)| *round == cited_round);
    polka.map(|(_, block)| *block) == prevote.block
}
