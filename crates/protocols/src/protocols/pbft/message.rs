//! PBFT messages, in protocol order.
//!
//! The file also defines a `MessageKind` for each type of message, which says how the trace and the
//! UI show it. `Message::detail` gives the values of the kind's `fields`, in order, padded with
//! zeros to four.

use std::sync::Arc;

use faultlab_sim::rng::mix;
use faultlab_sim::{Address, CallId, MessageClass, MessageKind, MessageSummary, Op, Signed};

use super::certificates::{Decision, NewView, Proof, ViewChange};
use crate::protocols::common::kv_store::Store;
use crate::protocols::message_facts::Label;

/// A client request with the client's signature, so that a primary cannot forge it (§4.1).
pub type Request = Signed<(CallId, Op)>;

/// Returns the ID of a request, which names its client and serial number.
pub(super) fn request_id(request: &Request) -> CallId {
    let (id, _) = request.value();
    *id
}

pub(super) fn request_op(request: &Request) -> Op {
    let (_, op) = request.value();
    *op
}

/// A request digest, assumed to be collision-resistant (§2).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Digest(pub u64);

impl Digest {
    /// The digest of the null request, a no-op that fills a gap in the log (§4.4).
    pub(crate) const NULL: Digest = Digest(0);

    /// Returns the digest of a request, or of the null request for `None`.
    pub(crate) fn of(request: Option<&Request>) -> Digest {
        let Some((call, op)) = request.map(Signed::value) else { return Digest::NULL };
        let (kind, key, value) = match *op {
            Op::Read { key } => (1, key, 0),
            Op::Write { key, value } => (2, key, value),
        };
        let parts = [call.key(), kind, key, value];
        let digest = parts.into_iter().fold(0, |digest, part| mix(digest ^ mix(part)));
        Digest(digest.max(1)) // 0 is the null request.
    }
}

/// The three phases of normal-case operation (§4.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Phase {
    /// The primary assigns a sequence number to a request.
    PrePrepare,
    /// A backup accepts the sequence number that the primary assigned to a request.
    Prepare,
    /// A replica has seen a quorum accept the request's sequence number.
    Commit,
}

/// The signed content of a pre-prepare, prepare or commit, such as `⟨PRE-PREPARE, v, n, d⟩` (§4.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Statement {
    pub(crate) phase: Phase,
    /// The view number, starting at 0.
    pub(crate) view: u64,
    /// The sequence number assigned to the request, starting at 1.
    pub(crate) seq: u64,
    /// Digest of the request.
    pub(crate) digest: Digest,
}

/// A pre-prepare with its request, which is piggybacked outside the signed part (§4.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Order {
    /// The pre-prepare, signed by the primary.
    pub(crate) pre_prepare: Signed<Statement>,
    /// The request, or `None` for the null request.
    pub(crate) request: Option<Request>,
}

impl Order {
    /// Returns the signed content: the phase, view, sequence number and digest.
    pub(super) fn statement(&self) -> &Statement {
        self.pre_prepare.value()
    }
}

/// The signed content of a checkpoint message: `⟨CHECKPOINT, n, d⟩` (§4.3).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CheckpointStatement {
    /// Sequence number of the last request reflected in the state.
    pub(crate) seq: u64,
    /// The digest of the state.
    pub(crate) digest: u64,
}

/// A replica's progress, sent so that peers can retransmit what it is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Status {
    /// Current view.
    pub(crate) view: u64,
    /// Whether the view has started; `false` during a view change.
    pub(crate) active: bool,
    /// Sequence number of the last stable checkpoint.
    pub(crate) stable: u64,
    /// Highest sequence number executed, or 0 if the replica knows that its state is corrupt.
    pub(crate) executed: u64,
}

/// A stable checkpoint, with the state if the receiver needs it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Snapshot {
    /// Proof that the checkpoint is stable.
    pub(crate) proof: Arc<Proof>,
    /// The state at the checkpoint, if the receiver needs it.
    pub(crate) store: Option<Store>,
}

/// A message between replicas.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Message {
    /// A client request that a backup forwards to the primary (§4.1, §4.4).
    Request(Request),
    /// The primary assigns a sequence number to a request (§4.2).
    PrePrepare(Order),
    /// A prepare or commit (§4.2).
    Vote(Signed<Statement>),
    /// The sender's state digest at a checkpoint (§4.3).
    Checkpoint(Signed<CheckpointStatement>),
    /// Requests a new view and lists the requests that may have committed in earlier ones (§4.4).
    ViewChange(Arc<Signed<ViewChange>>),
    /// Starts a view, with the view changes that justify its initial pre-prepares (§4.4).
    NewView(Arc<Signed<NewView>>),
    /// Requests retransmission of what the sender is missing. The paper leaves this mechanism
    /// unspecified.
    Status(Status),
    /// A committed request with its commit certificate.
    Decision(Arc<Decision>),
    /// A stable checkpoint, sent to a lagging replica (§4.3).
    State(Arc<Snapshot>),
    /// A message that was corrupted in transit or before signing, so that its signature is invalid.
    /// Only the type of the original message is kept.
    Garbled(&'static MessageKind),
}

impl Message {
    /// Returns the message's kind and key fields, for display.
    pub(crate) fn detail(&self) -> MessageSummary {
        match self {
            Message::Request(request) => {
                let (call, op) = request.value();
                let client = match call.client {
                    Address::Client(id) | Address::Node(id) | Address::Monitor(id) => u64::from(id),
                };
                MessageSummary::new(&REQUEST, [client, u64::from(call.serial), op.key(), 0])
            }
            Message::PrePrepare(order) => statement_summary(&PRE_PREPARE, order.statement()),
            Message::Vote(vote) => {
                let kind = if vote.value().phase == Phase::Commit { &COMMIT } else { &PREPARE };
                statement_summary(kind, vote.value())
            }
            Message::Checkpoint(checkpoint) => {
                let CheckpointStatement { seq, digest } = *checkpoint.value();
                MessageSummary::new(&CHECKPOINT, [seq, short_digest(digest), 0, 0])
            }
            Message::ViewChange(change) => {
                let ViewChange { view, stable, prepared } = change.value();
                let values = [*view, stable.checkpoint.seq, prepared.len() as u64, 0];
                MessageSummary::new(&VIEW_CHANGE, values)
            }
            Message::NewView(new_view) => {
                let NewView { view, changes, orders } = new_view.value();
                MessageSummary::new(
                    &NEW_VIEW,
                    [*view, changes.len() as u64, orders.len() as u64, 0],
                )
            }
            Message::Status(status) => {
                let Status { view, active, stable, executed } = *status;
                MessageSummary::new(&STATUS, [view, u64::from(active), stable, executed])
            }
            Message::Decision(decision) => {
                let values = [decision.view, decision.seq, short_digest(decision.digest().0), 0];
                MessageSummary::new(&DECISION, values)
            }
            Message::State(snapshot) => {
                let CheckpointStatement { seq, digest } = snapshot.proof.checkpoint;
                let has_store = u64::from(snapshot.store.is_some());
                MessageSummary::new(&STATE, [seq, short_digest(digest), has_store, 0])
            }
            Message::Garbled(_) => MessageSummary::new(&GARBLED, [0; 4]),
        }
    }
}

fn statement_summary(kind: &'static MessageKind, statement: &Statement) -> MessageSummary {
    MessageSummary::new(kind, [statement.view, statement.seq, short_digest(statement.digest.0), 0])
}

/// Shortens a digest to three digits for display.
pub(crate) const fn short_digest(digest: u64) -> u64 {
    digest % 1_000
}

const STATEMENT_FIELDS: &[&str] = &["view", "seq", "digest"];

/// A forwarded client request.
pub(crate) static REQUEST: MessageKind = MessageKind {
    name: "Request",
    glyph: '▷',
    nature: MessageClass::Request,
    fields: &["client", "serial", "key"],
};
/// `PRE-PREPARE`.
pub(crate) static PRE_PREPARE: MessageKind = MessageKind {
    name: "PrePrepare",
    glyph: '■',
    nature: MessageClass::Request,
    fields: STATEMENT_FIELDS,
};
pub(crate) static PREPARE: MessageKind = MessageKind {
    name: "Prepare",
    glyph: '□',
    nature: MessageClass::Reply,
    fields: STATEMENT_FIELDS,
};
pub(crate) static COMMIT: MessageKind = MessageKind {
    name: "Commit",
    glyph: '▣',
    nature: MessageClass::Reply,
    fields: STATEMENT_FIELDS,
};
pub(crate) static CHECKPOINT: MessageKind = MessageKind {
    name: "Checkpoint",
    glyph: '▬',
    nature: MessageClass::Control,
    fields: &["seq", "digest"],
};
/// `VIEW-CHANGE`.
pub(crate) static VIEW_CHANGE: MessageKind = MessageKind {
    name: "ViewChange",
    glyph: '◇',
    nature: MessageClass::Control,
    fields: &["view", "stable", "prepared"],
};
/// `NEW-VIEW`.
pub(crate) static NEW_VIEW: MessageKind = MessageKind {
    name: "NewView",
    glyph: '◆',
    nature: MessageClass::Control,
    fields: &["view", "changes", "orders"],
};
pub(crate) static STATUS: MessageKind = MessageKind {
    name: "Status",
    glyph: '•',
    nature: MessageClass::Probe,
    fields: &["view", "active", "stable", "executed"],
};
pub(crate) static DECISION: MessageKind = MessageKind {
    name: "Decision",
    glyph: '▤',
    nature: MessageClass::Reply,
    fields: STATEMENT_FIELDS,
};
pub(crate) static STATE: MessageKind = MessageKind {
    name: "State",
    glyph: '▦',
    nature: MessageClass::Reply,
    fields: &["seq", "digest", "store"],
};
/// A message with an invalid signature.
pub(crate) static GARBLED: MessageKind =
    MessageKind { name: "Garbled", glyph: '×', nature: MessageClass::Control, fields: &[] };

/// Returns the long and short display labels of a message, or `None` to display the message type's
/// name instead.
pub(crate) fn label(summary: &MessageSummary, _: Option<&MessageSummary>) -> Option<Label> {
    Some(match summary.kind.name {
        "PrePrepare" => (summary.kind.name, "PrePrep"),
        "Checkpoint" => (summary.kind.name, "ckpt"),
        "ViewChange" => (summary.kind.name, "ViewChg"),
        "State" => ("state transfer", "state"),
        "Garbled" => ("corrupt", "corrupt"),
        _ => return None,
    })
}
