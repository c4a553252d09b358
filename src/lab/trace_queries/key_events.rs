//! Finds the events that matter for following a protocol, as opposed to its routine messages.

use crate::lab::Session;
use crate::lab::session::milestone::{Milestone, MilestoneEvent};
use crate::oracles::Severity;
use crate::protocols::facts::TimerPurpose;
use crate::sim::{ClientReport, EventId, EventKind, ProtocolEvent, Record};

/// Returns whether a record matters by itself, whatever came before it.
fn matters(session: &Session, record: &Record) -> bool {
    use {ProtocolEvent as E, TimerPurpose as P};
    let facts = session.facts();
    match &record.what {
        // Of a log's entry only the first commit matters, which is a milestone.
        EventKind::Noted(E::Decided { .. }) => !facts.replicates_log,
        EventKind::Noted(E::Voted { candidate, .. }) => record.who != Some(*candidate),
        EventKind::Noted(event) => !matches!(
            event,
            E::Appended { .. } | E::Restored(_) | E::Found(_) | E::Contained { .. } | E::Other(..)
        ),
        EventKind::Fired { timer } => facts.timer(timer).is_some_and(|purpose| {
            matches!(purpose, P::Election | P::Silence | P::View | P::Votes | P::PingTimeout)
                || matches!(purpose, P::Lease | P::GrantedLease)
        }),
        EventKind::Delivered { detail, .. } => (facts.is_granted_vote)(detail),
        EventKind::Client(ClientReport::GaveUp { .. }) | EventKind::Life(_) => true,
        EventKind::Call(_) => {
            record.decision().is_some_and(|(who, it)| who.is_node() && !it.kind.is_routine())
        }
        _ => false,
    }
}

/// Errors are left out, because each coincides with the event that causes it.
fn is_key(milestone: &Milestone) -> bool {
    match milestone.what {
        MilestoneEvent::Found(_, severity, _) => severity == Severity::Failure,
        MilestoneEvent::Gray { .. } => false,
        _ => true,
    }
}

/// Returns the newest event that matters, among the records from `first` to the current position.
pub(crate) fn newest_since(session: &Session, first: EventId) -> Option<&Record> {
    let next = session.next_record();
    let past = session.milestones().rev().skip_while(|it| it.record >= next);
    let milestone = past.take_while(|it| it.record >= first).find(|it| is_key(it));
    let mut records = session.newest_records().take_while(|record| record.id >= first);
    records.find(|it| milestone.is_some_and(|own| own.record == it.id) || matters(session, it))
}

/// Returns the newest event that matters among the last `records_max` records.
pub(crate) fn newest(session: &Session, records_max: u32) -> Option<&Record> {
    newest_since(session, EventId(session.next_record().0.saturating_sub(records_max)))
}
