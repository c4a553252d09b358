//! The captions to the right of the sequence diagram's rows. A caption may be about 26 columns
//! wide, or 19 if its row also shows a vote count.

use super::build_rows::Message;
use super::quorum_counts::QuorumReached;
use super::trace_window::TraceWindow;
use crate::lab::scenario::facts::TimerPurpose;
use crate::lab::scenario::message_facts::{MessageFacts, Purpose, Tally};
use crate::lab::text::{diagram_captions, message_label};
use crate::sim::client::CALL;
use crate::sim::{
    ClientReport, EventKind, Outcome, ProcessState, ProtocolEvent, Record, Role, Terminology,
};
use crate::tui::widgets::theme::StyleRole;

/// Returns a message's full and short names, and the value that it carries if values are shown.
pub(super) fn names_and_payload(
    message: &Message<'_>,
    window: &TraceWindow<'_>,
) -> ([String; 2], Option<String>) {
    let (detail, cause) = (&message.detail, message.in_reply_to());
    let [full, short] = message_label::both_names(detail, cause, &window.values);
    if window.shows_values {
        return ([full, short], message_label::payload(detail, cause, &window.values));
    }
    let is_value = matches!(detail.answers(), Some(Outcome::Read(Some(_))));
    let short = if is_value { "response".to_owned() } else { short };
    ([message_label::name_without_value(detail, cause), short], None)
}

/// Returns the style and the alternative captions, longest first, for a message's row.
pub(super) fn message_captions(
    message: &Message<'_>,
    window: &TraceWindow<'_>,
) -> (StyleRole, Vec<String>) {
    let (detail, cause) = (&message.detail, message.in_reply_to());
    let (from, terms) = (message.from, window.terminology);
    let ([full, short], payload) = names_and_payload(message, window);
    let with_outcome = |outcome: &str| {
        vec![
            format!("{from}: {full} {outcome}"),
            format!("{full} {outcome}"),
            format!("{short} {outcome}"),
        ]
    };
    let enough = message.count.map(|count| count.reached);
    let mut captions = Vec::new();
    match enough {
        _ if message.is_lost() => return (StyleRole::Text, with_outcome("is dropped")),
        _ if message.is_in_flight() => return (StyleRole::Text, with_outcome("in flight")),
        Some(QuorumReached::Now) => {
            if let Some(Tally::Reply { caption } | Tally::Broadcast { caption, .. }) = message.tally
            {
                captions.push(caption.to_owned());
            }
        }
        _ if *detail.kind == CALL && is_retry(message) => {
            captions.push(format!("{from} retries at {}", message.receivers[0].to));
        }
        _ => {
            let epoch = MessageFacts::of(detail, cause).epoch.map(|epoch| terms.epoch(epoch));
            let extra = payload.or(epoch);
            captions.extend(extra.map(|extra| format!("{from}: {full}, {extra}")));
        }
    }
    captions.extend([format!("{from}: {full}"), format!("{from}: {short}"), short]);
    let style = match enough {
        Some(QuorumReached::Now) => StyleRole::Title,
        Some(QuorumReached::Before) => StyleRole::Muted,
        _ if message.purpose == Purpose::Heartbeat => StyleRole::Muted,
        _ => StyleRole::Text,
    };
    (style, captions)
}

fn is_retry(message: &Message<'_>) -> bool {
    let Some(EventKind::Fired { timer }) = message.cause.map(|it| &it.what) else { return false };
    TimerPurpose::of(timer) != Some(TimerPurpose::Arrival)
}

/// Returns the caption of a local event at a node or client.
pub(super) fn local_event_caption(record: &Record, terms: &Terminology) -> (StyleRole, String) {
    let style = match &record.what {
        EventKind::Life(ProcessState::Up)
        | EventKind::Switched { .. }
        | EventKind::Client(ClientReport::Judged { .. }) => StyleRole::Title,
        EventKind::Life(_) | EventKind::Corrupted { .. } | EventKind::Forgot { .. } => {
            StyleRole::Active
        }
        EventKind::Client(ClientReport::GaveUp { .. }) => StyleRole::Failure,
        EventKind::Noted(event) => match event {
            ProtocolEvent::Role { role, .. } if role.is_alone() => StyleRole::Leader,
            ProtocolEvent::Role { role: Role::Candidate, .. } => StyleRole::Text,
            ProtocolEvent::Decided { .. } => StyleRole::Leader,
            ProtocolEvent::Overloaded { .. }
            | ProtocolEvent::Taken { .. }
            | ProtocolEvent::Impaired { .. } => StyleRole::Error,
            _ => StyleRole::Title,
        },
        _ => StyleRole::Text,
    };
    (style, diagram_captions::local_event(record, terms))
}
