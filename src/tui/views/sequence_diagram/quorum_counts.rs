//! Counts votes and acknowledgements, and finds the reply that completes a quorum.
//!
//! For a request and its replies, this module does not know each protocol's quorum size. It infers
//! that a reply completed a quorum if the receiver then becomes leader, learns a decision, starts
//! the next phase or responds to the client.

use std::collections::{BTreeMap, BTreeSet};

use super::build_rows::{DiagramRow, Message, Reaction, RowContent, reactions};
use super::row_priority::Priority;
use super::trace_window::TraceWindow;
use crate::lab::trace_queries::pair_sends_and_deliveries::End;
use crate::sim::{Address, MessageSummary};

/// Progress towards a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct QuorumCount {
    /// Number of votes or acknowledgements so far.
    pub(super) received: usize,
    /// Number of nodes that can vote or acknowledge.
    pub(super) total: usize,
    /// Whether the quorum has been reached.
    pub(super) reached: QuorumReached,
}

/// Whether a quorum was reached before a given message, by that message, or not yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum QuorumReached {
    /// No quorum has been reached yet, as far as the trace shows.
    #[default]
    NotYet,
    /// This message completes the quorum.
    Now,
    /// An earlier message had already completed the quorum.
    Before,
}

/// One round of voting or replication: a broadcast request and the nodes that have accepted it.
#[derive(Debug)]
struct Round {
    kind: &'static str,
    accepted_by: BTreeSet<Address>,
    total: usize,
    is_over: bool,
}

/// Attaches vote and acknowledgement counts to the message rows. Also hides responses that the
/// client is no longer waiting for.
pub(super) fn attach_counts(diagram_rows: &mut [DiagramRow<'_>], window: &TraceWindow<'_>) {
    let reactions = reactions(window);
    let nodes = window.snapshot.nodes.len();
    let mut rounds: Vec<Round> = Vec::new();
    let mut asked: Vec<Option<usize>> = vec![None; window.records.len()];
    let mut matching_votes: BTreeMap<(&str, [u64; 4]), BTreeSet<Address>> = BTreeMap::new();
    let mut replicas: BTreeMap<(u64, (u64, Address)), BTreeSet<Address>> = BTreeMap::new();
    for row in diagram_rows {
        let RowContent::Message(message) = &mut row.content else { continue };
        let arrived = message.receivers.first().and_then(|one| match one.end {
            End::Arrived { record, .. } if message.receivers.len() == 1 => Some(record),
            _ => None,
        });
        let reaction = arrived.and_then(|record| reactions[window.index_of(record)?].as_ref());
        // Hide two kinds of message that add little: a response that does not complete the client's
        // request, and a request that its receiver only redirects to another node.
        let is_answer = message.detail.answers().is_some() && arrived.is_some();
        if is_answer && reaction != Some(&Reaction::Completes)
            || reaction == Some(&Reaction::Redirects)
        {
            row.priority = Priority::Minor;
        }
        if let Some(&Reaction::Stores(key, version)) = reaction {
            let who = replicas.entry((key, version)).or_default();
            // Two nodes are now known to store this version of the key: the message's receiver, and
            // the node that wrote the version (`version.1`).
            who.extend(
                [version.1, message.receivers[0].to].into_iter().filter(|who| who.is_node()),
            );
            let spreads = matches!(message.detail.kind.name, "Rumours" | "Updates");
            let count =
                QuorumCount { received: who.len(), total: nodes, reached: QuorumReached::NotYet };
            message.count = spreads.then_some(count);
            continue;
        }
        if is_all_to_all_vote(&message.detail) {
            let (kind, values) = (message.detail.kind.name, message.detail.values);
            let voters = matching_votes.entry((kind, values)).or_default();
            // In PBFT, the primary sends no `Prepare` because its `PrePrepare` counts as one. Add
            // that implicit vote to the count.
            let proposed = usize::from(kind == "Prepare");
            let before = (voters.len() + proposed).min(nodes);
            voters.insert(message.from);
            let received = (voters.len() + proposed).min(nodes);
            let reached =
                match (is_byzantine_quorum(before, nodes), is_byzantine_quorum(received, nodes)) {
                    (true, _) => QuorumReached::Before,
                    (false, true) => QuorumReached::Now,
                    (false, false) => QuorumReached::NotYet,
                };
            message.count = Some(QuorumCount { received, total: nodes, reached });
        } else if let Some(round) = start_round(message, nodes) {
            let received = round.accepted_by.len();
            message.count =
                Some(QuorumCount { received, total: round.total, reached: QuorumReached::NotYet });
            for place in message.receivers.iter().filter_map(|one| window.index_of(one.sent)) {
                asked[place] = Some(rounds.len());
            }
            rounds.push(round);
        } else if arrived.is_some() {
            let request = message.cause.and_then(|cause| cause.because.first());
            let round = request.and_then(|request| asked[window.index_of(request.id())?]);
            let Some(round) = round.and_then(|place| rounds.get_mut(place)) else {
                // This message does not answer a request whose replies are being counted. For a
                // Raft `AppendReply`, that means no client request triggered the append, so hide
                // the reply.
                if message.detail.kind.name == "AppendReply" {
                    row.priority = Priority::Minor;
                }
                continue;
            };
            message.count = count_reply(round, message, reaction);
        }
    }
}

/// Adds a reply to its voting round and returns the updated count. Returns `None` for a rejection.
fn count_reply(
    round: &mut Round,
    message: &Message<'_>,
    reaction: Option<&Reaction>,
) -> Option<QuorumCount> {
    if is_rejection(&message.detail) {
        return None;
    }
    round.accepted_by.insert(message.from);
    let goes_on = match reaction {
        Some(Reaction::Completes) => true,
        Some(Reaction::Message(kind)) => *kind != round.kind && *kind != "Heartbeat",
        _ => false,
    };
    let reached = match (round.is_over, goes_on) {
        (true, _) => QuorumReached::Before,
        (false, true) => QuorumReached::Now,
        (false, false) => QuorumReached::NotYet,
    };
    round.is_over |= goes_on;
    Some(QuorumCount {
        received: round.accepted_by.len().min(round.total),
        total: round.total,
        reached,
    })
}

/// Starts counting the replies to a message, if it requests votes or acknowledgements.
fn start_round(message: &Message<'_>, nodes: usize) -> Option<Round> {
    let has = |field: &str| message.detail.kind.fields.contains(&field);
    let kind = message.detail.kind.name;
    let total = match kind {
        // This is a transaction coordinator's message. The coordinator does not vote, so only the
        // receivers count as voters.
        "Prepare" | "PreCommit" | "Commit" if has("client") => message.receivers.len(),
        "AppendEntries" if message.in_reply_to().and_then(MessageSummary::asks).is_none() => {
            return None;
        }
        "RequestVote" | "PreVote" | "AppendEntries" | "Accept" => nodes,
        "Prepare" | "PreCommit" | "Commit" => nodes,
        "Update" | "Put" | "Confirm" => message.receivers.len() + 1,
        "Ask" if has("key") => message.receivers.len() + 1,
        _ => return None,
    };
    let own = (!has("client")).then_some(message.from);
    Some(Round { kind, accepted_by: own.into_iter().collect(), total, is_over: false })
}

/// Returns whether a message is a vote that every node broadcasts to all others, such as PBFT's
/// `Prepare`. Such votes reach a quorum once enough of them match.
fn is_all_to_all_vote(summary: &MessageSummary) -> bool {
    let has = |field: &str| summary.kind.fields.contains(&field);
    match summary.kind.name {
        "Prepare" | "Commit" => has("seq"),
        "Prevote" | "Precommit" => summary.values[2] != 0,
        _ => false,
    }
}

/// Returns whether `have` is a Byzantine quorum: more than two thirds of the nodes.
const fn is_byzantine_quorum(have: usize, nodes: usize) -> bool {
    have * 3 > nodes * 2
}

/// Returns whether a reply is a rejection.
fn is_rejection(summary: &MessageSummary) -> bool {
    match summary.kind.name {
        "Vote" => summary.values[1] == 0,
        "PreVoteReply" => summary.values[2] == 0,
        "VoteNo" | "AppendRefusal" | "Refusal" | "Denied" | "Closed" => true,
        _ => false,
    }
}
