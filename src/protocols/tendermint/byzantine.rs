//! Message forgery by Byzantine validators, and the effect of bit flips.
//!
//! A Byzantine validator can sign only for itself and the validators that collude with it. It can
//! vote for and propose anything, but its signature makes the misbehavior attributable; see
//! `evidence.rs`.

use std::sync::Arc;

use super::Tendermint;
use super::message::{Message, Proposal, Vote, VoteKind};
use super::state::State;
use crate::protocols::common::blocks_and_mempool::{Block, BlockId};
use crate::sim::{ByzantineSigner, Flip, LieKind, Signed};

/// Returns the message that a Byzantine validator sends instead of `msg`, if any. The forgery
/// depends on the signer's `LieKind`:
///
/// - `Contrary`: proposes or votes for a conflicting block, and votes for the proposal instead of
///   nil.
/// - `Value`: votes for a nonexistent block, and proposes already decided commands.
/// - `Denial`: ignores its lock, prevotes any proposal, precommits without a quorum, and claims to
///   know no decisions.
pub(super) fn forge(state: &State, msg: &Message, signer: &ByzantineSigner) -> Option<Message> {
    match msg {
        Message::Propose(signed) => {
            let proposal = signed.value();
            let block = match signer.lie_kind() {
                LieKind::Contrary => proposal.block.contrary(),
                LieKind::Value => forge_replayed_block(state, &proposal.block),
                LieKind::Denial => return None,
            };
            let other = Proposal { block, valid_round: None, ..proposal.clone() };
            signer.sign(signed.signer(), other).map(Message::Propose)
        }
        Message::Vote(signed) => {
            let vote = signed.value();
            let received = state.rounds.get(vote.round);
            let proposed =
                received.and_then(|received| received.proposals.first()).map(Signed::value);
            let proposed = proposed.filter(|proposal| proposal.height == vote.height);
            let other = match signer.lie_kind() {
                LieKind::Contrary => forge_conflicting_vote(vote, proposed),
                LieKind::Value => {
                    let invented = BlockId(!vote.block.unwrap_or_default().0);
                    Vote { block: Some(invented), reason: None, ..*vote }
                }
                LieKind::Denial => forge_unjustified_vote(vote, proposed?),
            };
            signer.sign(signed.signer(), other).map(Message::Vote)
        }
        Message::Decisions(_) | Message::Known { .. } if signer.lie_kind() == LieKind::Denial => {
            Some(Message::Decisions(Arc::default()))
        }
        _ => None,
    }
}

/// Forges a block that repeats the requests of the last decided block, or a conflicting block if
/// the chain is empty.
fn forge_replayed_block(state: &State, block: &Block) -> Arc<Block> {
    let last = state.chain.last().map(|decided| &decided.commit.block);
    last.map_or_else(|| block.contrary(), |last| block.replayed(last))
}

/// Forges a vote that contradicts `vote`. A nil vote becomes a vote for the proposal. A vote for a
/// block becomes a vote for a conflicting block, or for nil if no proposal is known.
fn forge_conflicting_vote(vote: &Vote, proposed: Option<&Proposal>) -> Vote {
    let block = match (vote.block, proposed) {
        (Some(_), Some(proposal)) => Some(proposal.block.contrary().id()),
        (Some(_), None) => None,
        (None, proposal) => proposal.map(|proposal| proposal.block.id()),
    };
    Vote { block, reason: None, ..*vote }
}

/// Votes for the proposal regardless of the validator's lock and the votes that it has seen.
fn forge_unjustified_vote(vote: &Vote, proposed: &Proposal) -> Vote {
    let reason = proposed.valid_round.filter(|_| vote.kind == VoteKind::Prevote);
    Vote { block: Some(proposed.block.id()), reason, ..*vote }
}

/// Injects a bit flip into a message, a block on disk or a value in memory.
///
/// A corrupted message fails its signature check. A corrupted block fails its commit proof when it
/// is read. A corrupted value goes undetected and the validator returns wrong results, which
/// clients mask by waiting for `f + 1` matching replies.
pub(super) fn flip_bit(what: Flip<'_, Tendermint>, bit: u64) -> bool {
    match what {
        Flip::State(state) => state.store.flip(bit),
        Flip::Stable(stable) => {
            let len = stable.chain.len();
            let Some(commit) = stable.chain.get_mut((bit % len.max(1) as u64) as usize) else {
                return false;
            };
            let block = commit.block.flipped(bit);
            *commit = Arc::new(super::Commit { block, ..(**commit).clone() });
            true
        }
        Flip::Msg(msg) => {
            *msg = Message::Garbled;
            true
        }
    }
}
