//! What a run does instead of the event that has decided another run's walkthrough.
//!
//! A defence that works leaves little to tell, so its run's own walkthrough would be about something else.

use super::{byzantine, clients, gossip, registers, transactions};
use crate::narration::shots::Topic;
use crate::narration::walkthrough::measure::lasting_leader;
use crate::narration::walkthrough::trace::{Trace, distinct};
use crate::narration::walkthrough::{Fact, KeyEvent};
use crate::sim::{DecisionKind as D, ProtocolEvent as P, Record};

/// Returns `None` if the run fares like the other, or its own walkthrough says what it does instead.
pub(in crate::narration::walkthrough) fn instead_of(
    trace: &Trace<'_>,
    other: &KeyEvent,
) -> Option<KeyEvent> {
    use Fact as F;
    if matches!(other.fact, F::RecognisesDuplicate) {
        return repeated_write(trace, other.topic);
    }
    if trace.violations().next().is_some() {
        return None;
    }
    match other.fact {
        F::DecidesOther { .. } | F::CommitsOther { .. } | F::CountsOrders { .. } => {
            byzantine::agreement(trace, other.topic)
        }
        F::ReadsOlder { value, .. } => registers::kept_write(trace, value),
        F::ForgeryReaches { .. } => gossip::rejection(trace, other),
        F::CommitsWithoutAcks | F::Terminates { .. } => doubt(trace, other.topic),
        F::KeepLocks { .. } => transactions::release(trace, other.topic),
        F::AnswersPing => clients::health_check(
            trace,
            *trace.fault.targets.first()?,
            trace.since_fault().iter().next()?,
        ),
        F::GivesUpUnnoticed { member } => {
            let check = clients::health_check(trace, member, trace.since_fault().iter().next()?)?;
            Some(check.about(other.topic))
        }
        F::Evicts { member, .. } => {
            Some(trace.event(latest(trace)?, F::IsSpared { member })?.about(other.topic))
        }
        F::LeadsBeside { .. } => {
            let mut decisions = trace.since_fault().decisions();
            let (record, decision) = decisions.find(|(_, decision)| *decision == D::LosesQuorum)?;
            let event = trace.event(record, F::Decision(decision))?;
            // By then, the picture has the new leader too.
            Some(KeyEvent { at: event.at.max(other.at), ..event })
        }
        F::Suspects { .. } | F::Elected { .. } => {
            let fact = F::StaysLeader { leader: lasting_leader(trace)? };
            Some(trace.event(latest(trace)?, fact)?.about(Topic::Leadership))
        }
        _ => None,
    }
}

fn latest<'a>(trace: &'a Trace<'_>) -> Option<&'a Record> {
    trace.all().iter().rfind(|record| record.who.is_some())
}

/// A node applies a write again, and if possible that of `topic`.
fn repeated_write(trace: &Trace<'_>, topic: Topic) -> Option<KeyEvent> {
    let repeats = trace.since_fault().decisions().filter(|(_, kind)| *kind == D::AppliesAgain);
    let (record, decision) = repeats.min_by_key(|(record, _)| trace.topic(record) != topic)?;
    trace.event(record, Fact::Decision(decision))
}

/// Participants still wait for the outcome of a transaction, and if possible for that of `topic`.
fn doubt(trace: &Trace<'_>, topic: Topic) -> Option<KeyEvent> {
    let doubts =
        trace.since_fault().decisions().filter(|(_, kind)| matches!(kind, D::StaysInDoubt(_)));
    let (first, _) = doubts.min_by_key(|(record, _)| trace.topic(record) != topic)?;
    let topic = trace.topic(first);
    let mut nodes = Vec::new();
    for (record, note) in trace.all().notes().filter(|(record, _)| trace.topic(record) == topic) {
        match note {
            P::TransactionVoted { yes: true, .. } => nodes.extend(record.who),
            P::TransactionEnded { .. } => nodes.retain(|node| Some(*node) != record.who),
            _ => {}
        }
    }
    if nodes.is_empty() {
        return None;
    }
    let end = latest(trace)?;
    let fact = Fact::KeepLocks { nodes: distinct(nodes), after: end.at.since(trace.fault.onset) };
    Some(trace.event(end, fact)?.about(topic))
}
