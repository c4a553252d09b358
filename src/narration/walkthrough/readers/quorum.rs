//! Whether the nodes that crashes and partitions have left are a quorum.

use std::collections::BTreeSet;

use super::failover::timeout_fact;
use super::{Events, hits};
use crate::narration::walkthrough::trace::Trace;
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::sim::{Address, DecisionKind as D, Instant};

/// Returns the most voters that any running voter can exchange messages with, itself included.
pub(super) fn largest_side(trace: &Trace<'_>, at: Instant) -> Option<Vec<Address>> {
    let mut running = trace.cluster.voting.as_ref()?.voters.clone();
    running.retain(|node| trace.is_running(*node, at));
    let mut cuts = BTreeSet::new();
    for link in trace.session.scene().links.iter().filter(|link| link.cut) {
        cuts.extend([(link.from, link.to), (link.to, link.from)]);
    }
    let sides = running.iter().map(|node| {
        let reached = running.iter().copied().filter(|peer| !cuts.contains(&(*node, *peer)));
        reached.collect::<Vec<Address>>()
    });
    sides.max_by_key(Vec::len)
}

/// The running nodes try to go on, find that they are too few, and leave a request unanswered.
pub(super) fn lost_quorum(trace: &Trace<'_>) -> Events {
    let [attempt, lack] = failed_attempt(trace)?;
    let (gave_up, waited) = trace.given_up(trace.session.record(lack.record())?)?;
    // In a crash loop, other nodes would be running while the sentence is still on the screen.
    if trace.session.process_changes().any(|(at, ..)| at > attempt.at) {
        return None;
    }
    let gives_up = trace.event(gave_up, waited)?.about(lack.topic);
    Some(vec![attempt, lack, gives_up])
}

/// Tells the first timeout or else the first lost message, and then who is left to vote.
pub(super) fn failed_attempt(trace: &Trace<'_>) -> Option<[KeyEvent; 2]> {
    let needed = trace.cluster.voting.as_ref().filter(|voting| voting.spare() > 0)?.needed;
    let running = largest_side(trace, trace.fault.onset).filter(|side| side.len() < needed)?;
    // If the quorum was lost before, this fault has not taken it away.
    let earlier = Instant(trace.fault.onset.0.saturating_sub(1));
    let voters = trace.cluster.voting.iter().flat_map(|voting| &voting.voters);
    if voters.filter(|node| trace.is_running(**node, earlier)).count() < needed {
        return None;
    }
    let mut records = trace.since_fault();
    if let Some(healed) = trace.fault.healed {
        records.0 = &records.0[..records.0.partition_point(|record| record.at < healed)];
    }
    let timeout = records.decisions().find(|(record, decision)| {
        matches!(decision, D::TimesOut(..)) && record.who.is_some_and(|who| running.contains(&who))
    });
    let mut attempt = match timeout {
        Some((record, decision)) => trace.event(record, timeout_fact(decision))?,
        None => hits::all(trace).find(|hit| running.contains(&hit.message.from))?.event(trace),
    };
    let first = trace.session.record(attempt.record())?;
    let later = records.after(first);
    let call = later.lost().find(|message| message.from == attempt.who && message.to.is_node());
    let call = call.map_or(first, |message| message.record);
    if timeout.is_some() {
        attempt.topic = trace.topic(call);
    }
    let reply = later.arrived().find(|message| message.to == attempt.who && message.from.is_node());
    let reply = reply.map_or(call, |message| message.record);
    let voters = trace.cluster.voting.iter().flat_map(|voting| &voting.voters);
    let is_split = voters.filter(|node| trace.is_running(**node, reply.at)).count() > running.len();
    let fact = if is_split {
        Fact::NoSideHasQuorum { needed }
    } else {
        Fact::LacksQuorum { running, needed }
    };
    let lack = trace.event(reply, fact)?.about(attempt.topic);
    Some([attempt, lack])
}
