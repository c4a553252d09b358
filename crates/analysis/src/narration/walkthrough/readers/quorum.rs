//! Finds the key events of a lost quorum: after a crash or a partition, too few voters can reach
//! each other.
//!
//! For example, four of five nodes crash. The last one times out and asks for votes, finds that it
//! is alone, and a client's request times out. A *side* is a group of running voters that can reach
//! each other.

use std::collections::BTreeSet;

use faultlab_sim::{Address, Instant, Record};

use super::affected::affected_messages;
use super::failover::timeout_fact;
use crate::narration::walkthrough::trace::{Records, Trace};
use crate::narration::walkthrough::{Fact, KeyEvent};

pub(super) struct QuorumLoss {
    /// A running node tries to go on: its first timeout, or else its first lost message.
    pub attempt: KeyEvent,
    /// The voters that are left turn out to be too few.
    pub shortfall: KeyEvent,
}

/// The running nodes try to go on, find that they are too few, and let a request time out.
pub(super) fn lost_quorum(trace: &Trace<'_>) -> Option<Vec<KeyEvent>> {
    let QuorumLoss { attempt, shortfall } = QuorumLoss::find(trace)?;
    // In a crash loop, other nodes would be running while the sentence is still on the screen.
    if trace.session.process_changes().any(|change| change.at > attempt.at) {
        return None;
    }
    let client_timeout =
        trace.next_client_timeout(trace.record_of(&shortfall)?)?.with_topic(shortfall.topic);
    Some(vec![attempt, shortfall, client_timeout])
}

impl QuorumLoss {
    /// Returns `None` unless it is this fault that takes the quorum away.
    pub(crate) fn find(trace: &Trace<'_>) -> Option<QuorumLoss> {
        // Skip a protocol that needs every voter, and so has no quorum to speak of.
        let needed = trace.cluster.voting.as_ref().filter(|voting| voting.spare() > 0)?.needed;
        let side = largest_side(trace, trace.fault.onset)?;
        let just_before_fault = Instant(trace.fault.onset.0.saturating_sub(1));
        // The quorum must be there just before the fault, and gone just after it.
        if side.len() >= needed || running_voters(trace, just_before_fault).len() < needed {
            return None;
        }

        let during_fault = match trace.fault.healed {
            Some(healed_at) => trace.since_fault().before_time(healed_at),
            None => trace.since_fault(),
        };
        let attempt = first_attempt(trace, during_fault, &side)?;

        // The node finds out at the next reply that it gets, or else at its next lost message.
        let start = trace.record_of(&attempt)?;
        let later = during_fault.after(start);
        let mut replies = later.delivered().filter(|message| message.from.is_node());
        let end = match replies.find(|message| message.to == attempt.node) {
            Some(reply) => reply.record,
            None => next_loss(later, attempt.node).unwrap_or(start),
        };

        // If some running voters are outside the largest side, a partition keeps them apart.
        let is_partitioned = running_voters(trace, end.at).len() > side.len();
        let fact = if is_partitioned {
            Fact::NoSideHasQuorum { needed }
        } else {
            Fact::LacksQuorum { running: side, needed }
        };
        let shortfall = trace.event(end, fact)?.with_topic(attempt.topic);
        Some(QuorumLoss { attempt, shortfall })
    }
}

/// Returns the first timeout of a node of `side`, or else its first message that the fault affects.
fn first_attempt(
    trace: &Trace<'_>,
    during_fault: Records<'_>,
    side: &[Address],
) -> Option<KeyEvent> {
    let first_timeout = during_fault
        .timeouts()
        .find(|(record, _)| record.who.is_some_and(|node| side.contains(&node)));
    let Some((timeout, kind)) = first_timeout else {
        let mut affected = affected_messages(trace);
        return Some(affected.find(|affected| side.contains(&affected.message.from))?.event(trace));
    };

    // Show the timeout together with the lost message that follows it, such as a vote request.
    let event = trace.event(timeout, timeout_fact(kind))?;
    let loss = next_loss(during_fault.after(timeout), event.node);
    Some(event.with_topic(trace.topic(loss.unwrap_or(timeout))))
}

/// Returns the first record in which a message from `sender` to another node is lost.
fn next_loss(records: Records<'_>, sender: Address) -> Option<&Record> {
    let loss = records.lost().find(|message| message.from == sender && message.to.is_node())?;
    Some(loss.record)
}

/// Returns the most voters that any running voter can exchange messages with, itself included.
pub(super) fn largest_side(trace: &Trace<'_>, at: Instant) -> Option<Vec<Address>> {
    let running = running_voters(trace, at);
    if running.is_empty() {
        return None;
    }
    let mut cut_links = BTreeSet::new();
    for link in trace.session.snapshot().links.iter().filter(|link| link.cut) {
        cut_links.extend([(link.from, link.to), (link.to, link.from)]);
    }

    let reachable_from = |node: &Address| -> Vec<Address> {
        running.iter().copied().filter(|peer| !cut_links.contains(&(*node, *peer))).collect()
    };
    running.iter().map(reachable_from).max_by_key(Vec::len)
}

fn running_voters(trace: &Trace<'_>, at: Instant) -> Vec<Address> {
    let Some(voting) = &trace.cluster.voting else { return Vec::new() };
    voting.voters.iter().copied().filter(|node| trace.is_running(*node, at)).collect()
}
