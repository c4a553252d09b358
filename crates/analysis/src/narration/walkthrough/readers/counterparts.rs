//! Finds the event to show for the second run of a side-by-side comparison.
//!
//! A comparison injects the same fault into two runs that differ in one way, such as a defence that
//! is switched on. One run's *deciding event* is the event that settles its outcome, such as a
//! stale read. Its *counterpart* is what the second run does instead, such as a fresh read. A
//! defence that works leaves little to show, so the counterpart has to be searched for: the second
//! run's own key events would be about something else.
//!
//! Here, "this run" is the second run, whose `trace` is searched, and the "other run" has the
//! deciding event.

use faultlab_protocols::protocols::common::topic::Topic;
use faultlab_sim::{Address, DecisionKind, ProtocolEvent, Record};
use itertools::Itertools;

use super::{byzantine, clients, gossip, registers, transactions};
use crate::narration::walkthrough::measure::lasting_leader;
use crate::narration::walkthrough::trace::{Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};

/// Returns this run's counterpart of `deciding`, the other run's deciding event.
///
/// Returns `None` if there is no counterpart. The caller then shows this run's own deciding event.
pub(in crate::narration::walkthrough) fn counterpart_of(
    trace: &Trace<'_>,
    deciding: &KeyEvent,
) -> Option<KeyEvent> {
    // Usually the other run is the one that comes to harm. Here it is the one with the defence: it
    // ignores a duplicate write, so look for a write that this run applies twice. That may cause a
    // violation in this run, so this case comes before the check below.
    if matches!(deciding.fact, Fact::RecognisesDuplicate) {
        return repeated_write(trace, deciding.topic);
    }
    // The remaining counterparts show this run doing better, which would mislead if it has violated
    // a safety property.
    if trace.violations().next().is_some() {
        return None;
    }

    // Each comment says what happens in the other run, and then what to look for in this one.
    match deciding.fact {
        // A Byzantine node splits the correct nodes' decisions. Here they do not disagree.
        Fact::DecidesOther { .. } | Fact::CommitsOther { .. } | Fact::CountsOrders { .. } => {
            byzantine::agreement(trace, deciding.topic)
        }
        // A read misses a write. Here a read returns the value that has just been written.
        Fact::ReadsOlder { value, .. } => registers::fresh_read(trace, value),
        // A forged gossip update spreads. Here a node rejects it.
        Fact::ForgeryReaches { .. } => gossip::rejected_forgery(trace, deciding),
        // A node ends a transaction after a timeout (three-phase commit). Here participants wait.
        Fact::CommitsWithoutAcks | Fact::Terminates { .. } => still_in_doubt(trace, deciding.topic),
        // Participants stay blocked (two-phase commit). Here they end the transaction.
        Fact::KeepLocks { .. } => transactions::released_locks(trace, deciding.topic),
        // The faulty node passes a ping. Here the monitor may raise an alarm.
        Fact::AnswersPing => first_health_check(trace, *trace.fault.targets.first()?),
        // A request times out, and no peer suspects the node. Here too, the monitor may notice.
        Fact::GivesUpUnnoticed { member } => {
            Some(first_health_check(trace, member)?.with_topic(deciding.topic))
        }
        // A paused member is declared dead. Here it is not, since that would be a violation.
        Fact::Evicts { member, .. } => {
            let event = trace.event(last_record(trace)?, Fact::IsNotEvicted { member })?;
            Some(event.with_topic(deciding.topic))
        }
        // A replaced leader still acts as one. Here it sees that it has no quorum, and steps down.
        Fact::HasStaleLeader { .. } => {
            let step_down = trace.since_fault().with_decision(DecisionKind::LosesQuorum).next()?;
            let event = trace.event(step_down, Fact::Decision(DecisionKind::LosesQuorum))?;
            // Show this no earlier than the other run's event, so that the diagram has the new
            // leader too.
            Some(KeyEvent { at: event.at.max(deciding.at), ..event })
        }
        // The leader is suspected or replaced. Here there is no election at all.
        Fact::Suspects { .. } | Fact::Elected { .. } => {
            let fact = Fact::StaysLeader { leader: lasting_leader(trace)? };
            Some(trace.event(last_record(trace)?, fact)?.with_topic(Topic::Leadership))
        }
        _ => None,
    }
}

/// Returns the last record that occurs at a node or a client. A fact such as "n1 is still the
/// leader" has no record of its own, so it is tied to this one.
fn last_record<'a>(trace: &'a Trace<'_>) -> Option<&'a Record> {
    trace.all().iter().rfind(|record| record.who.is_some())
}

/// Returns the monitor's alarm about a node or, if there is none, the node's first reply to a ping
/// since the fault.
fn first_health_check(trace: &Trace<'_>, member: Address) -> Option<KeyEvent> {
    let start = trace.since_fault().iter().next()?;
    clients::health_check(trace, member, start)
}

/// Finds a write that a node applies a second time: the `preferred` request, or else the first.
fn repeated_write(trace: &Trace<'_>, preferred: Topic) -> Option<KeyEvent> {
    let repeats = trace.since_fault().with_decision(DecisionKind::AppliesAgain);
    let repeat = repeats.find_or_first(|record| trace.topic(record) == preferred)?;
    trace.event(repeat, Fact::Decision(DecisionKind::AppliesAgain))
}

/// Finds a transaction whose participants are still *in doubt*: they have voted yes, and keep their
/// locks until they learn the outcome. Takes the `preferred` transaction, or else the first.
fn still_in_doubt(trace: &Trace<'_>, preferred: Topic) -> Option<KeyEvent> {
    let transaction = trace
        .since_fault()
        .decisions()
        .filter(|(_, kind)| matches!(kind, DecisionKind::StaysInDoubt(_)))
        .map(|(record, _)| trace.topic(record))
        .find_or_first(|topic| *topic == preferred)?;

    // Replay the transaction to find the participants that have voted yes, but not ended it.
    let mut in_doubt = Vec::new();
    for (record, event) in trace.all().protocol_events() {
        let Some(node) = record.who else { continue };
        if trace.topic(record) != transaction {
            continue;
        }
        match event {
            ProtocolEvent::TransactionVoted { yes: true, .. } => in_doubt.push(node),
            ProtocolEvent::TransactionEnded { .. } => in_doubt.retain(|other| *other != node),
            _ => {}
        }
    }
    if in_doubt.is_empty() {
        return None;
    }

    let end = last_record(trace)?;
    let fact =
        Fact::KeepLocks { nodes: distinct(in_doubt), after: end.at.since(trace.fault.onset) };
    Some(trace.event(end, fact)?.with_topic(transaction))
}
