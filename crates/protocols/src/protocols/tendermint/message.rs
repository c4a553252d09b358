//! Tendermint messages, in protocol order (algorithm 1).
//!
//! The file also defines a `MessageKind` for each type of message, which says how the trace and the
//! UI show it. `Message::detail` gives the values of the kind's `fields`, in order, padded with
//! zeros to four.

use std::sync::Arc;

use faultlab_sim::{Address, MessageClass, MessageKind, MessageSummary, Signed};

use crate::protocols::common::blocks_and_mempool::{Block, BlockId};
use crate::protocols::message_facts::Label;

/// A block proposed for one round of a height: the paper's `PROPOSAL(h, r, v, validRound)`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Proposal {
    /// The height of the proposed block in the chain, starting at 1.
    pub(crate) height: u64,
    /// The round within `height`, starting at 0.
    pub(crate) round: u64,
    /// The proposed block.
    pub(crate) block: Arc<Block>,
    /// The round in which the proposer saw a quorum prevote this block. `None` for a new block (-1
    /// in the paper).
    pub(crate) valid_round: Option<u64>,
}

/// The two kinds of vote in a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum VoteKind {
    /// The first vote of a round, cast in response to the proposal (`PREVOTE` in the paper).
    Prevote,
    /// The second vote of a round (`PRECOMMIT` in the paper). A quorum of precommits for a block
    /// decides it.
    Precommit,
}

/// A validator's vote in one round: the paper's `PREVOTE(h, r, id(v))` or `PRECOMMIT(h, r, id(v))`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Vote {
    pub(crate) kind: VoteKind,
    pub(crate) height: u64,
    pub(crate) round: u64,
    /// The block voted for, or `None` for nil.
    pub(crate) block: Option<BlockId>,
    /// The earlier round that justifies this prevote, because a quorum prevoted the same block in
    /// it. This is the later of the proposal's `validRound` and the round in which the voter locked
    /// the block. `None` for a precommit, or if there is no such round.
    ///
    /// The paper's prevote has no such field. With it, two signed votes are enough to prove that a
    /// validator voted against its lock, without asking it for a justification (see `evidence.rs`).
    pub(crate) reason: Option<u64>,
}

/// A decided block and the precommits that prove the decision. A validator may adopt it regardless
/// of the sender.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Commit {
    /// The decided block.
    pub block: Arc<Block>,
    /// The round in which the block was decided.
    pub round: u64,
    /// Precommits for the block in that round, from more than two thirds of the validators.
    pub(crate) votes: Arc<[Signed<Vote>]>,
}

impl Commit {
    /// Returns whether at least `quorum` distinct validators in `1..=nodes` precommitted the block
    /// in this round.
    pub(crate) fn is_proven(&self, nodes: u16, quorum: u16) -> bool {
        let expected = Vote {
            kind: VoteKind::Precommit,
            height: self.block.height(),
            round: self.round,
            block: Some(self.block.id()),
            reason: None,
        };
        // A valid commit lists its signers in strictly ascending order, which rules out duplicates.
        self.votes.is_sorted_by(|a, b| a.signer() < b.signer())
            && self.votes.len() >= usize::from(quorum)
            && self
                .votes
                .iter()
                .all(|vote| signer(vote, nodes).is_some() && *vote.value() == expected)
    }
}

/// A message between validators. Proposals and votes are attributed to their signer, who may differ
/// from the sender.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// A proposal, signed by the round's proposer.
    Propose(Signed<Proposal>),
    /// A signed prevote or precommit.
    Vote(Signed<Vote>),
    /// Reports the sender's height and round after a period without progress, and asks peers for
    /// what it missed.
    ///
    /// `Status`, `Known` and `Decisions` replace the gossip layer that the paper assumes (section
    /// 2: a message received by one correct process is eventually received by all).
    Status {
        /// The sender's current height.
        height: u64,
        /// The sender's current round.
        round: u64,
    },
    /// Reply to `Status` from a validator at the same height: the proposals and votes that the
    /// requester may have missed.
    Known {
        /// Proposals, each signed by its round's proposer.
        proposals: Arc<[Signed<Proposal>]>,
        /// Signed votes from any validator.
        votes: Arc<[Signed<Vote>]>,
    },
    /// Catch-up reply: decided blocks, with their proofs, that the recipient lacks or has decided
    /// differently. Sorted by height.
    Decisions(Arc<[Arc<Commit>]>),
    /// Fork evidence: the sender's commit at the height of the fork, and all votes that it received
    /// for that height.
    Testimony {
        /// The block that the sender decided at the height of the fork, with its proof.
        commit: Arc<Commit>,
        /// All votes that the sender received at the height of the fork.
        votes: Arc<[Signed<Vote>]>,
    },
    /// A message that was corrupted in transit and fails signature verification.
    Garbled,
}

impl Message {
    /// Returns the message kind and the field values to display.
    pub(crate) fn detail(&self) -> MessageSummary {
        match self {
            Message::Propose(signed) => {
                let proposal = signed.value();
                let requests = proposal.block.requests().len() as u64;
                let id = proposal.block.id().short();
                MessageSummary::new(&PROPOSAL, [proposal.height, proposal.round, id, requests])
            }
            Message::Vote(signed) => {
                let vote = signed.value();
                let kind = match vote.kind {
                    VoteKind::Prevote => &PREVOTE,
                    VoteKind::Precommit => &PRECOMMIT,
                };
                let id = vote.block.map_or(0, BlockId::short);
                MessageSummary::new(kind, [vote.height, vote.round, id, 0])
            }
            Message::Status { height, round } => {
                MessageSummary::new(&STATUS, [*height, *round, 0, 0])
            }
            Message::Known { proposals, votes } => {
                MessageSummary::new(&KNOWN, [proposals.len() as u64, votes.len() as u64, 0, 0])
            }
            Message::Decisions(commits) => {
                let first_height = commits.first().map_or(0, |commit| commit.block.height());
                MessageSummary::new(&DECISIONS, [first_height, commits.len() as u64, 0, 0])
            }
            Message::Testimony { commit, votes } => {
                let id = commit.block.id().short();
                MessageSummary::new(&TESTIMONY, [commit.block.height(), id, votes.len() as u64, 0])
            }
            Message::Garbled => MessageSummary::new(&GARBLED, [0; 4]),
        }
    }
}

/// Returns the signer's node number, or `None` if the signer is not a validator.
pub(crate) fn signer<T>(signed: &Signed<T>, nodes: u16) -> Option<u16> {
    match signed.signer() {
        Address::Node(node) if (1..=nodes).contains(&node) => Some(node),
        _ => None,
    }
}

/// `block` is a shortened hash.
pub(crate) static PROPOSAL: MessageKind = MessageKind {
    name: "Proposal",
    glyph: '■',
    nature: MessageClass::Request,
    fields: &["height", "round", "block", "requests"],
};
/// A `block` field of 0 means a nil vote.
pub(crate) static PREVOTE: MessageKind = MessageKind {
    name: "Prevote",
    glyph: '◇',
    nature: MessageClass::Control,
    fields: &["height", "round", "block"],
};
/// A `block` field of 0 means a nil vote.
pub(crate) static PRECOMMIT: MessageKind = MessageKind {
    name: "Precommit",
    glyph: '◆',
    nature: MessageClass::Control,
    fields: &["height", "round", "block"],
};
pub(crate) static STATUS: MessageKind = MessageKind {
    name: "Status",
    glyph: '•',
    nature: MessageClass::Probe,
    fields: &["height", "round"],
};
pub(crate) static KNOWN: MessageKind = MessageKind {
    name: "Known",
    glyph: '□',
    nature: MessageClass::Reply,
    fields: &["proposals", "votes"],
};
pub(crate) static DECISIONS: MessageKind = MessageKind {
    name: "Decisions",
    glyph: '▣',
    nature: MessageClass::Reply,
    fields: &["height", "count"],
};
pub(crate) static TESTIMONY: MessageKind = MessageKind {
    name: "Testimony",
    glyph: '!',
    nature: MessageClass::Control,
    fields: &["height", "block", "votes"],
};
/// A message corrupted in transit.
pub(crate) static GARBLED: MessageKind =
    MessageKind { name: "Garbled", glyph: '×', nature: MessageClass::Control, fields: &[] };

/// Returns the long and short display labels of a message, or `None` to display the message type's
/// name instead.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    Some(match summary.kind.name {
        "Decisions" => ("catch-up reply", "catch-up"),
        "Prevote" if is_nil_vote(summary) => ("Prevote nil", "nil"),
        "Precommit" if is_nil_vote(summary) => ("Precommit nil", "nil"),
        "Known" => ("resent votes", "votes"),
        "Testimony" => ("evidence", "evidence"),
        "Garbled" => ("corrupt", "corrupt"),
        _ => return None,
    })
}

/// Returns whether the summarised prevote or precommit is a vote for nil.
pub(super) fn is_nil_vote(summary: &MessageSummary) -> bool {
    let [_height, _round, block, _] = summary.values;
    block == 0
}
