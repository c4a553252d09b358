//! Finds the events that matter for following a protocol, as opposed to its routine messages.
//!
//! An event matters either by its kind, as a vote does, or because the session has recorded it as a
//! *milestone*, such as the first commit of a log entry.

use faultlab_protocols::oracles::Severity;
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_sim::{ClientReport, EventId, EventKind, ProtocolEvent, Record};

use crate::Session;
use crate::session::milestone::{Milestone, MilestoneEvent};

/// Returns the newest event that matters among the last `records_max` records.
pub fn newest(session: &Session, records_max: u32) -> Option<&Record> {
    newest_since(session, EventId(session.next_record().0.saturating_sub(records_max)))
}

/// Returns the newest event that matters, among the records from `first` to the current position.
pub fn newest_since(session: &Session, first: EventId) -> Option<&Record> {
    let next = session.next_record();
    let newest_milestone = session
        .milestones()
        .rev()
        .skip_while(|milestone| milestone.record >= next)
        .take_while(|milestone| milestone.record >= first)
        .find(|milestone| is_key_milestone(milestone))
        .map(|milestone| milestone.record);

    let mut records = session.newest_records().take_while(|record| record.id >= first);
    records.find(|record| Some(record.id) == newest_milestone || is_key_event(session, record))
}

/// Returns whether a milestone matters. Of the oracles' findings, only a failure that clients see
/// does. An internal error is found at the same record as the event that caused it.
fn is_key_milestone(milestone: &Milestone) -> bool {
    match milestone.event {
        MilestoneEvent::Found(_, severity, _) => severity == Severity::Failure,
        MilestoneEvent::Gray { .. } => false,
        _ => true,
    }
}

/// Returns whether a record matters by itself, whatever came before it.
fn is_key_event(session: &Session, record: &Record) -> bool {
    let facts = session.facts();
    match &record.what {
        EventKind::Noted(event) => match event {
            // Every node decides each entry of a replicated log. Only the first of those decisions
            // matters, and the session records that one as a milestone.
            ProtocolEvent::Decided { .. } => !facts.replicates_log,
            // A candidate's vote for itself does not count.
            ProtocolEvent::Voted { candidate, .. } => record.who != Some(*candidate),
            ProtocolEvent::Appended { .. }
            | ProtocolEvent::Restored(_)
            | ProtocolEvent::Found(_)
            | ProtocolEvent::Contained { .. }
            | ProtocolEvent::Other(..) => false,
            _ => true,
        },
        EventKind::Fired { timer } => facts.timer(timer).is_some_and(is_key_timer),
        EventKind::Delivered { detail, .. } => (facts.is_granted_vote)(detail),
        EventKind::Client(ClientReport::Abandoned { .. }) | EventKind::StateChanged(_) => true,
        // A service instance's decision about a call counts, unless it is a routine one.
        EventKind::Call(_) => record
            .decision()
            .is_some_and(|(decider, decision)| decider.is_node() && !decision.kind.is_routine()),
        _ => false,
    }
}

const fn is_key_timer(purpose: TimerPurpose) -> bool {
    matches!(
        purpose,
        TimerPurpose::Election
            | TimerPurpose::Silence
            | TimerPurpose::View
            | TimerPurpose::Votes
            | TimerPurpose::PingTimeout
            | TimerPurpose::Lease
            | TimerPurpose::GrantedLease
    )
}
