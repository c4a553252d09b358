//! Selects the messages that the cluster diagram shows.
//!
//! A message is in flight for only a few milliseconds, so it stays on screen for a while after it
//! has arrived or was lost. Each link shows its most significant recent message.

use std::collections::BTreeMap;

use crate::lab::Session;
use crate::lab::text::message_label;
use crate::lab::trace_queries::pair_sends_and_deliveries;
use crate::lab::trace_queries::pair_sends_and_deliveries::{DropPoint, End, MessagePath};
use crate::sim::collections::Sort;
use crate::sim::{
    Address, CausalParent, EventKind, Instant, MessageClass, MessageSummary, Span, WorldSnapshot,
};

/// The maximum number of messages shown in the cluster diagram at once.
const MESSAGES_MAX: usize = 12;
/// If both the node count and the message count exceed this, the cluster diagram shows only the
/// messages to or from the leader.
const ALL_TO_ALL_MAX: usize = 5;
/// The length of a message's whole path, in the units of [`Message::progress`].
pub(super) const PROGRESS_MAX: u64 = 1_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Message {
    pub from: Address,
    pub to: Address,
    /// The name of the message, and a short form of it for tight spaces.
    pub labels: [String; 2],
    /// How far the message has travelled, from 0 at the sender to [`PROGRESS_MAX`] at the receiver.
    pub progress: u64,
    pub lost: bool,
    /// Whether the message is still in flight.
    pub is_in_flight: bool,
    /// Sort key that decides which messages stay on screen if there are too many; higher wins. Its
    /// parts are (is a control message, rank of its class, is in flight or lost, send time).
    priority: (bool, u8, bool, Instant),
}

/// Lists the messages that are in flight, or that arrived or were lost within the duration `glow`.
/// They are ordered by link.
pub(super) fn visible_messages(
    session: &Session,
    scene: &WorldSnapshot,
    glow: Span,
    leader: Option<Address>,
) -> Vec<Message> {
    let since = Instant(scene.now.0.saturating_sub(glow.0));
    let mut newest: BTreeMap<(Address, Address), Message> = BTreeMap::new();
    for path in pair_sends_and_deliveries::travelling(session, scene, since) {
        let ended = path.ended_at();
        if ended.is_some_and(|at| at < since) || path.from == path.to {
            continue;
        }
        if !path.from.is_node() || !path.to.is_node() {
            continue;
        }
        let message = message(session, scene.now, &path);
        let key = (path.from, path.to);
        if newest.get(&key).is_none_or(|existing| existing.priority <= message.priority) {
            newest.insert(key, message);
        }
    }
    // If two nodes have messages in both directions, keep only the newer one, so that a reply
    // replaces its request on screen.
    let is_newer = |message: &&Message| {
        let opposite = newest.get(&(message.to, message.from));
        opposite
            .is_none_or(|other| (other.priority.3, other.from) < (message.priority.3, message.from))
    };
    let mut all: Vec<Message> = newest.values().filter(is_newer).cloned().collect();
    let is_crowded = scene.nodes.len().min(all.len()) > ALL_TO_ALL_MAX;
    if let Some(leader) = leader.filter(|_| is_crowded) {
        all.retain(|message| message.from == leader || message.to == leader);
    }
    all.order_by_key(|message| std::cmp::Reverse(message.priority));
    all.truncate(MESSAGES_MAX);
    // Sort by node pair, so that each link's line is drawn in the same place on every frame.
    all.order_by_key(|message| (message.from.min(message.to), message.from.max(message.to)));
    all
}

fn message(session: &Session, now: Instant, path: &MessagePath) -> Message {
    let (progress, lost, is_in_flight) = match path.end {
        End::Open { due: Some(due) } => {
            let whole = due.since(path.sent_at).0.max(1);
            (now.since(path.sent_at).0.saturating_mul(PROGRESS_MAX) / whole, false, true)
        }
        End::Open { due: None } | End::Arrived { .. } => (PROGRESS_MAX, false, false),
        End::Lost { place, .. } => match place {
            DropPoint::Sender => (0, true, false),
            DropPoint::Link => (PROGRESS_MAX / 2, true, false),
            DropPoint::Receiver => (PROGRESS_MAX, true, false),
        },
    };
    let class_rank = match path.detail.kind.nature {
        MessageClass::Control => 3,
        MessageClass::Request => 2,
        MessageClass::Reply => 1,
        MessageClass::Probe => 0,
    };
    let cause = cause(session, path);
    let labels =
        [message_label::word, message_label::short_name].map(|name| name(&path.detail, cause));
    let priority = (class_rank == 3, class_rank, is_in_flight || lost, path.sent_at);
    let MessagePath { from, to, .. } = *path;
    Message { from, to, labels, progress: progress.min(PROGRESS_MAX), lost, is_in_flight, priority }
}

/// Returns the message whose delivery caused the message in `path` to be sent, if any.
fn cause<'a>(session: &'a Session, path: &MessagePath) -> Option<&'a MessageSummary> {
    let sent = session.record(path.sent)?;
    sent.because.iter().find_map(|because| match (because, session.record(because.id())) {
        (CausalParent::Of(_), Some(record)) => match &record.what {
            EventKind::Delivered { detail, .. } => Some(detail),
            _ => None,
        },
        _ => None,
    })
}
