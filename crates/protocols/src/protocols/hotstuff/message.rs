//! `HotStuff` messages, in protocol order (algorithm 2).
//!
//! The file also defines a `MessageKind` for each type of message, which says how the trace and the
//! UI show it. `Message::detail` gives the values of the kind's `fields`, in order, padded with
//! zeros to four.
//!
//! A *certificate* is a quorum's votes for one block in one phase. A block is *prepared* once it
//! has a certificate of prepare votes.

use std::sync::Arc;

use faultlab_sim::{Address, MessageClass, MessageKind, MessageSummary, Signed};

use crate::protocols::common::blocks_and_mempool::{Block, BlockId};
use crate::protocols::message_facts::Label;

/// The voting phases of a view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Phase {
    /// Replicas vote on the leader's proposal.
    Prepare,
    /// Replicas vote after receiving a quorum certificate of prepare votes (`prepareQC`).
    PreCommit,
    /// Replicas vote after receiving a quorum certificate of pre-commit votes (`precommitQC`) and
    /// locking on its block.
    Commit,
}

impl Phase {
    /// Returns the phase's name as the `HotStuff` paper spells it, such as "pre-commit".
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Phase::Prepare => "prepare",
            Phase::PreCommit => "pre-commit",
            Phase::Commit => "commit",
        }
    }
}

/// A vote, which is sent only to the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Vote {
    pub(crate) phase: Phase,
    /// The view, starting at 1.
    pub(crate) view: u64,
    /// Hash of the block voted for.
    pub(crate) block: BlockId,
}

/// A quorum certificate (QC): the votes of `n - f` replicas for one block in one phase of one view.
///
/// The paper combines the votes into a threshold signature, so that a certificate is as small as a
/// vote. This implementation keeps the set of votes but still counts it as one authenticator. It
/// also includes the block, whereas a real implementation would send the hash and fetch the block
/// on demand.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Certificate {
    pub(crate) phase: Phase,
    pub view: u64,
    pub block: Arc<Block>,
    /// The votes, sorted by signer, with no duplicates.
    pub(crate) votes: Arc<[Signed<Vote>]>,
}

impl Certificate {
    /// Returns whether the certificate contains matching votes from at least `quorum` distinct
    /// replicas.
    pub(crate) fn is_proven(&self, nodes: u16, quorum: u16) -> bool {
        let expected = Vote { phase: self.phase, view: self.view, block: self.block.id() };
        is_signed_by_quorum(&self.votes, nodes, quorum)
            && self.votes.iter().all(|vote| *vote.value() == expected)
    }
}

/// A timeout vote: a replica's request to leave a view that has timed out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TimeoutVote {
    /// The view that timed out, which the sender wants to leave.
    pub(crate) view: u64,
}

/// The proof that let a replica enter its view. Other replicas can use it to enter the same view.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Entry {
    /// A quorum certificate. A prepare or pre-commit certificate from view `v` shows that other
    /// replicas are in `v`, so it lets a replica enter `v`. A commit certificate (`commitQC`) shows
    /// that `v` ended with a decision, so it lets a replica enter `v + 1`.
    Certified(Arc<Certificate>),
    /// A timeout certificate: `n - f` timeout votes for the previous view or later ones.
    Wished(Arc<[Signed<TimeoutVote>]>),
}

impl Entry {
    /// Returns the view that this proof allows a replica to enter, or `None` if it is invalid.
    pub(crate) fn view(&self, nodes: u16, quorum: u16) -> Option<u64> {
        match self {
            Entry::Certified(certificate) => {
                let view = match certificate.phase {
                    Phase::Prepare | Phase::PreCommit => certificate.view,
                    Phase::Commit => certificate.view.saturating_add(1),
                };
                certificate.is_proven(nodes, quorum).then_some(view)
            }
            Entry::Wished(timeout_votes) => {
                // A timeout vote also counts for earlier views, so all signers have left the
                // lowest.
                let ended_view = timeout_votes.iter().map(|vote| vote.value().view).min()?;
                is_signed_by_quorum(timeout_votes, nodes, quorum)
                    .then_some(ended_view.saturating_add(1))
            }
        }
    }
}

/// Returns whether `votes` come from at least `quorum` replicas. The signers must be in strictly
/// ascending order, which rules out duplicates.
fn is_signed_by_quorum<T>(votes: &[Signed<T>], nodes: u16, quorum: u16) -> bool {
    votes.len() >= usize::from(quorum)
        && votes.is_sorted_by(|a, b| a.signer() < b.signer())
        && votes.iter().all(|vote| is_replica(vote.signer(), nodes))
}

/// Returns whether `address` is one of the cluster's replicas.
pub(crate) fn is_replica(address: Address, nodes: u16) -> bool {
    address.node().is_some_and(|node| (1..=nodes).contains(&node))
}

/// A chain of consecutive blocks that extends a decided block, oldest first.
pub type Branch = Arc<[Arc<Block>]>;

/// A `HotStuff` message. The transport identifies the sender.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// Tells a view's leader that the sender has entered the view, and reports the sender's highest
    /// prepared block.
    NewView {
        view: u64,
        /// The sender's newest quorum certificate of prepare votes (`prepareQC`). `None` represents
        /// the genesis certificate.
        high: Option<Arc<Certificate>>,
        /// The undecided ancestors of the sender's highest prepared block.
        branch: Branch,
    },
    /// The leader's proposal.
    Prepare {
        view: u64,
        /// The proposed block, which extends the highest prepared block known to the leader.
        block: Arc<Block>,
        /// The highest certificate among `n - f` `NewView` messages (`highQC`).
        high: Option<Arc<Certificate>>,
        /// The ancestors of the block certified by `high` that are not yet decided, for replicas
        /// that lack them.
        branch: Branch,
        /// The certificate that let the leader enter this view, so that lagging replicas can enter
        /// it too.
        entry: Option<Entry>,
    },
    /// A vote, sent to the leader.
    Vote(Signed<Vote>),
    /// A certificate from the leader: `PRE-COMMIT`, `COMMIT` or `DECIDE`, depending on its phase.
    Certified(Arc<Certificate>),
    /// Broadcast when a view times out. Part of the pacemaker, which the paper leaves unspecified
    /// (section 4.4).
    Timeout {
        /// The signed timeout vote.
        vote: Signed<TimeoutVote>,
        /// Number of blocks that the sender has decided.
        height: u64,
    },
    /// Asks a peer for the decided blocks that the sender is missing.
    Fetch {
        /// Height of the first block requested.
        height: u64,
    },
    /// Catch-up reply for a lagging replica: decided blocks, and the certificate needed to enter
    /// the sender's view.
    Decided {
        /// Consecutive decided blocks.
        blocks: Branch,
        /// The quorum certificate that proves that the last block in `blocks` was decided.
        proof: Option<Arc<Certificate>>,
        /// The certificate that let the sender enter its current view.
        entry: Option<Entry>,
    },
    /// A message that was corrupted in transit and fails signature verification.
    Garbled,
}

impl Message {
    /// Returns the message's kind and key fields for the trace.
    pub(crate) fn detail(&self) -> MessageSummary {
        match self {
            Message::NewView { view, high, .. } => {
                let high_view = high.as_ref().map_or(0, |high| high.view);
                MessageSummary::new(&NEW_VIEW, [*view, high_view, 0, 0])
            }
            Message::Prepare { view, block, high, .. } => {
                let high_view = high.as_ref().map_or(0, |high| high.view);
                let requests = block.requests().len() as u64;
                MessageSummary::new(&PREPARE, [*view, block.id().short(), requests, high_view])
            }
            Message::Vote(signed) => {
                let vote = signed.value();
                let kind = match vote.phase {
                    Phase::Prepare => &PREPARE_VOTE,
                    Phase::PreCommit => &PRE_COMMIT_VOTE,
                    Phase::Commit => &COMMIT_VOTE,
                };
                MessageSummary::new(kind, [vote.view, vote.block.short(), 0, 0])
            }
            Message::Certified(certificate) => {
                // The message is named after the phase that the certificate starts, which is the
                // next one.
                let kind = match certificate.phase {
                    Phase::Prepare => &PRE_COMMIT,
                    Phase::PreCommit => &COMMIT,
                    Phase::Commit => &DECIDE,
                };
                MessageSummary::new(kind, [certificate.view, certificate.block.id().short(), 0, 0])
            }
            Message::Timeout { vote: wish, height } => {
                MessageSummary::new(&TIMEOUT, [wish.value().view, *height, 0, 0])
            }
            Message::Fetch { height } => MessageSummary::new(&FETCH, [*height, 0, 0, 0]),
            Message::Decided { blocks, .. } => {
                let first_height = blocks.first().map_or(0, |block| block.height());
                MessageSummary::new(&DECIDED, [first_height, blocks.len() as u64, 0, 0])
            }
            Message::Garbled => MessageSummary::new(&GARBLED, [0; 4]),
        }
    }
}

const fn kind(
    name: &'static str,
    glyph: char,
    class: MessageClass,
    fields: &'static [&'static str],
) -> MessageKind {
    MessageKind { name, glyph, nature: class, fields }
}

pub(crate) static NEW_VIEW: MessageKind =
    kind("NewView", '△', MessageClass::Control, &["view", "high"]);
/// The `block` field is the short form of the hash.
pub(crate) static PREPARE: MessageKind =
    kind("Prepare", '■', MessageClass::Request, &["view", "block", "requests", "high"]);
/// A prepare vote.
pub(crate) static PREPARE_VOTE: MessageKind =
    kind("PrepareVote", '□', MessageClass::Reply, &["view", "block"]);
pub(crate) static PRE_COMMIT: MessageKind =
    kind("PreCommit", '◇', MessageClass::Control, &["view", "block"]);
/// A pre-commit vote.
pub(crate) static PRE_COMMIT_VOTE: MessageKind =
    kind("PreCommitVote", '□', MessageClass::Reply, &["view", "block"]);
pub(crate) static COMMIT: MessageKind =
    kind("Commit", '◆', MessageClass::Control, &["view", "block"]);
/// A commit vote.
pub(crate) static COMMIT_VOTE: MessageKind =
    kind("CommitVote", '□', MessageClass::Reply, &["view", "block"]);
pub(crate) static DECIDE: MessageKind =
    kind("Decide", '▣', MessageClass::Control, &["view", "block"]);
pub(crate) static TIMEOUT: MessageKind =
    kind("Timeout", '▲', MessageClass::Control, &["view", "height"]);
pub(crate) static FETCH: MessageKind = kind("Fetch", '•', MessageClass::Request, &["height"]);
pub(crate) static DECIDED: MessageKind =
    kind("Decided", '▣', MessageClass::Reply, &["height", "count"]);
/// A corrupted message.
pub(crate) static GARBLED: MessageKind = kind("Garbled", '×', MessageClass::Control, &[]);

/// Returns the long and short display labels of a message, or `None` to display the message type's
/// name instead.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    Some(match summary.kind.name {
        "Decided" => ("catch-up reply", "catch-up"),
        "PrepareVote" | "PreCommitVote" | "CommitVote" => (summary.kind.name, "vote"),
        "Garbled" => ("corrupt", "corrupt"),
        _ => return None,
    })
}
