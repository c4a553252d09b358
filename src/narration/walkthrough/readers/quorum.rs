//! Finds the key events of a lost quorum: after a crash or a partition, too few voters can reach each
//! other.
//!
//! A *key event* is one step of a fault's walkthrough: a `Fact`, tied to the *record* (trace event)
//! that shows it. A *side* is a group of running voters that can reach each other. A *topic* is the
//! request, election or other activity that a record belongs to, and an event's topic decides which
//! messages the screen shows.

use std::collections::BTreeSet;

use super::failover::timeout_fact;
use super::hits::affected_messages;
use crate::narration::walkthrough::trace::Trace;
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::sim::{Address, Instant};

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
    pub fn find(trace: &Trace<'_>) -> Option<QuorumLoss> {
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
        let timeout = during_fault
            .timeouts()
            .find(|(record, _)| record.who.is_some_and(|node| side.contains(&node)));
        let mut attempt = match timeout {
            Some((record, kind)) => trace.event(record, timeout_fact(kind))?,
            None => affected_messages(trace)
                .find(|affected| side.contains(&affected.message.from))?
                .event(trace),
        };

        // The shortfall is shown at the node's next reply, or else at its next lost message.
        let node = attempt.node;
        let start = trace.record_of(&attempt)?;
        let later = during_fault.after(start);
        let next_loss = later.lost().find(|message| message.from == node && message.to.is_node());
        let loss_record = next_loss.map_or(start, |message| message.record);
        let reply = later.delivered().find(|message| message.to == node && message.from.is_node());
        let end = reply.map_or(loss_record, |message| message.record);
        // Show the timeout together with the lost message that follows it, if there is one.
        if timeout.is_some() {
            attempt.topic = trace.topic(loss_record);
        }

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

/// Returns the most voters that any running voter can exchange messages with, itself included.
pub(super) fn largest_side(trace: &Trace<'_>, at: Instant) -> Option<Vec<Address>> {
    let running = running_voters(trace, at);
    if running.is_empty() {
        return None;
    }
    let mut cut_links = BTreeSet::new();
    for link in trace.session.scene().links.iter().filter(|link| link.cut) {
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
