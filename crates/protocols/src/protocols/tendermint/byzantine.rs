//! Message forgery by Byzantine validators, and the effect of bit flips.
//!
//! A Byzantine validator can sign only for itself and the validators that collude with it. It can
//! vote for and propose anything, but its signature makes the misbehavior attributable; see
//! `evidence.rs`.
//!
//! The simulator passes a Byzantine node's outgoing messages through this file.
//! `signer.sign(author, value)` returns `None` unless `author` is that node or colludes with it.
//!
//! A *nil* vote is for no block. A prevote's `reason`, like a proposal's `valid_round`, cites the
//! earlier round in which a quorum prevoted the block.

use std::sync::Arc;

use faultlab_sim::{ByzantineSigner, Flip, LieKind};

use super::Tendermint;
use super::message::{Commit, Message, Proposal, Vote, VoteKind};
use super::state::State;
use crate::protocols::common::blocks_and_mempool::{Block, BlockId};

/// Returns the message that a Byzantine validator sends instead of `msg`, if any. The forgery
/// depends on the signer's `LieKind`:
///
/// - `Opposite`: proposes or votes for a conflicting block, and votes for the proposal instead of
///   nil.
/// - `Value`: votes for a nonexistent block, and proposes already decided commands.
/// - `Denial`: ignores its lock, prevotes any proposal, precommits without a quorum, and claims to
///   know no decisions.
pub(super) fn forge(state: &State, msg: &Message, signer: &ByzantineSigner) -> Option<Message> {
    let lie_kind = signer.lie_kind();
    match msg {
        Message::Propose(signed) => {
            let forged = forge_proposal(state, signed.value(), lie_kind)?;
            signer.sign(signed.signer(), forged).map(Message::Propose)
        }
        Message::Vote(signed) => {
            let forged = forge_vote(state, signed.value(), lie_kind)?;
            signer.sign(signed.signer(), forged).map(Message::Vote)
        }
        Message::Decisions(_) | Message::Known { .. } if lie_kind == LieKind::Denial => {
            Some(Message::Decisions(Arc::default()))
        }
        _ => None,
    }
}

fn forge_proposal(state: &State, proposal: &Proposal, lie_kind: LieKind) -> Option<Proposal> {
    let block = match lie_kind {
        LieKind::Opposite => proposal.block.contrary(),
        LieKind::Value => forge_replayed_block(state, &proposal.block),
        LieKind::Denial => return None,
    };
    Some(Proposal { block, valid_round: None, ..*proposal })
}

fn forge_vote(state: &State, vote: &Vote, lie_kind: LieKind) -> Option<Vote> {
    let proposal = first_proposal(state, vote);
    Some(match lie_kind {
        LieKind::Opposite => forge_conflicting_vote(vote, proposal),
        LieKind::Value => {
            let nonexistent = BlockId(!vote.block.unwrap_or_default().0);
            Vote { block: Some(nonexistent), reason: None, ..*vote }
        }
        LieKind::Denial => forge_unjustified_vote(vote, proposal?),
    })
}

/// Returns the first proposal that the validator received for the height and round of `vote`.
fn first_proposal<'a>(state: &'a State, vote: &Vote) -> Option<&'a Proposal> {
    let proposal = state.rounds.get(vote.round)?.proposals.first()?.value();
    (proposal.height == vote.height).then_some(proposal)
}

/// Forges a block that repeats the requests of the last decided block, or a conflicting block if
/// the chain is empty.
fn forge_replayed_block(state: &State, block: &Block) -> Arc<Block> {
    let last = state.chain.last().map(|decided| &decided.commit.block);
    last.map_or_else(|| block.contrary(), |last| block.replayed(last))
}

/// Forges a vote that contradicts `vote`. A nil vote becomes a vote for the proposal. A vote for a
/// block becomes a vote for a conflicting block, or for nil if no proposal is known.
fn forge_conflicting_vote(vote: &Vote, proposal: Option<&Proposal>) -> Vote {
    let block = match (vote.block, proposal) {
        (Some(_), Some(proposal)) => Some(proposal.block.contrary().id()),
        (_, None) => None,
        (None, Some(proposal)) => Some(proposal.block.id()),
    };
    Vote { block, reason: None, ..*vote }
}

/// Votes for the proposal regardless of the validator's lock and the votes that it has seen.
fn forge_unjustified_vote(vote: &Vote, proposal: &Proposal) -> Vote {
    let reason = match vote.kind {
        VoteKind::Prevote => proposal.valid_round,
        VoteKind::Precommit => None,
    };
    Vote { block: Some(proposal.block.id()), reason, ..*vote }
}

/// Injects a bit flip into a message, a block on disk or a value in memory.
///
/// A corrupted message fails its signature check. A corrupted block fails its commit proof when it
/// is read. A corrupted value goes undetected and the validator returns wrong results, which
/// clients mask by waiting for `f + 1` matching replies.
pub(super) fn flip_bit(target: Flip<'_, Tendermint>, bit: u64) -> bool {
    match target {
        Flip::State(state) => state.store.flip(bit),
        Flip::Stable(stable) => {
            if stable.chain.is_empty() {
                return false;
            }
            // `bit` also selects the block to corrupt.
            let index = (bit % stable.chain.len() as u64) as usize;
            let commit = &mut stable.chain[index];
            let block = commit.block.flipped(bit);
            *commit = Arc::new(Commit { block, ..Commit::clone(commit) });
            true
        }
        Flip::Msg(msg) => {
            *msg = Message::Garbled;
            true
        }
    }
}
