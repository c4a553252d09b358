//! The captions to the right of the sequence diagram's rows. A caption may be about 26 columns
//! wide, or 19 if its row also shows a vote count.
//!
//! A *label* is the short text on an arrow, such as `ack t1`. A *caption* spells it out in the
//! margin, such as `n2: ack, term 1`, and comes in several wordings so that one fits.

use faultlab_lab::text::message_fields::ArrowLabel;
use faultlab_lab::text::{diagram_captions, message_label};
use faultlab_protocols::protocols::facts::TimerPurpose;
use faultlab_protocols::protocols::message_facts::{Purpose, Tally};
use faultlab_sim::client::CALL;
use faultlab_sim::event_and_timer_text::format_duration;
use faultlab_sim::{ClientReport, EventKind, ProcessState, ProtocolEvent, Record, Role};

use super::build_rows::{Message, Part};
use super::quorum_counts::QuorumReached;
use super::trace_window::{RecordSource, TraceWindow};
use crate::tui::widgets::theme::StyleRole;

/// The text beside one row.
pub(super) struct Caption {
    pub(super) style: StyleRole,
    /// Alternative wordings, longest first. The first that fits is drawn.
    pub(super) wordings: Vec<String>,
}

/// Returns the label of a message's arrow.
pub(super) fn label(message: &Message<'_>, window: &TraceWindow<'_>) -> ArrowLabel {
    let detail = &message.detail;
    let in_reply_to = message.in_reply_to();

    // `answers` is `Some` for a response to a client.
    let is_between_nodes = message.from.is_node() && detail.answers().is_none();
    if is_between_nodes {
        return match window.source {
            RecordSource::Run(session) if window.shows_values => {
                session.arrow_label(message.receivers[0].sent, detail, &window.values)
            }
            _ => ArrowLabel::of(detail, in_reply_to, None),
        };
    }

    if window.shows_values {
        // The message is to or from a client or monitor. Use the long name, which includes the key,
        // because a run's clients use many keys: `write k2=5`.
        let name = message_label::both_names(detail, in_reply_to, &window.values).full;
        ArrowLabel::plain(name)
    } else {
        ArrowLabel::plain(message_label::name_without_value(detail, in_reply_to))
    }
}

/// Returns the caption of a message's row.
pub(super) fn message_caption(message: &Message<'_>, window: &TraceWindow<'_>) -> Caption {
    let from = message.from;
    let ArrowLabel { text, details, compact, .. } = label(message, window);
    let reached = message.count.map(|count| count.reached);

    if let Some(outcome) = unusual_outcome(message) {
        let name = message_label::name(&message.detail);
        let wordings = vec![
            format!("{from}: {text} {outcome}"),
            format!("{text} {outcome}"),
            format!("{name} {outcome}"),
            outcome,
        ];
        return Caption { style: StyleRole::Text, wordings };
    }

    // Prefer the most informative wording: the protocol's caption for a completed quorum (`quorum:
    // committed`), a client's retry, or the message's fields. The plain label and the bare name
    // follow as fallbacks.
    let mut wordings = Vec::new();
    if reached == Some(QuorumReached::Now) {
        if let Some(Tally::Reply { caption } | Tally::Broadcast { caption, .. }) = message.tally {
            wordings.push(caption.to_owned());
        }
    } else if is_retry(message) {
        wordings.push(format!("{from} retries at {}", message.receivers[0].to));
    } else if !details.is_empty() {
        wordings.extend([
            format!("{from}: {text}, {details}"),
            format!("{text}, {details}"),
            compact,
        ]);
    }
    let name = message_label::name(&message.detail).to_owned();
    wordings.extend([format!("{from}: {text}"), text, name]);

    // Emphasise the reply that completes a quorum. Dim later replies, and heartbeats.
    let style = match reached {
        Some(QuorumReached::Now) => StyleRole::Title,
        Some(QuorumReached::Before) => StyleRole::Muted,
        _ if message.purpose == Purpose::Heartbeat => StyleRole::Muted,
        _ => StyleRole::Text,
    };
    Caption { style, wordings }
}

/// Describes a message that is dropped, still in flight or late. Returns `None` for any other, and
/// for a late message that completes a quorum.
fn unusual_outcome(message: &Message<'_>) -> Option<String> {
    // If a late message is lost, its second row reports the drop, and the row of its send does not.
    if message.is_lost() && message.late_sends.is_empty() {
        return Some("is dropped".to_owned());
    }
    if message.is_in_flight() {
        return Some("in flight".to_owned());
    }

    let completes_quorum = message.count.is_some_and(|count| count.reached == QuorumReached::Now);
    if message.part != Part::Arrival || completes_quorum {
        return None;
    }
    let path = &message.receivers[0];
    Some(format!("took {}", format_duration(path.ended_at()?.since(path.sent_at))))
}

/// Returns whether a message is a client request that a timer sent again. Only the `Arrival` timer
/// starts a new request.
fn is_retry(message: &Message<'_>) -> bool {
    if *message.detail.kind != CALL {
        return false;
    }
    let Some(Record { what: EventKind::Fired { timer }, .. }) = message.cause else { return false };
    TimerPurpose::of(timer) != Some(TimerPurpose::Arrival)
}

/// Returns the caption of a local event at a node or client.
pub(super) fn local_event_caption(record: &Record, window: &TraceWindow<'_>) -> Caption {
    // `StateChanged` is a change of process state. `Active` is the colour of an active fault, and
    // marks its direct effects: a crash, a pause, and corrupted or lost state.
    let style = match &record.what {
        EventKind::StateChanged(ProcessState::Up)
        | EventKind::Switched { .. }
        | EventKind::Client(ClientReport::HealthChanged { .. }) => StyleRole::Title,
        EventKind::StateChanged(_) | EventKind::Corrupted { .. } | EventKind::Forgot { .. } => {
            StyleRole::Active
        }
        EventKind::Client(ClientReport::Abandoned { .. }) => StyleRole::Failure,
        EventKind::Noted(event) => match event {
            // The node became the leader or the primary.
            ProtocolEvent::Role { role, .. } if role.is_leader_or_primary() => StyleRole::Leader,
            ProtocolEvent::Role { role: Role::Candidate, .. } => StyleRole::Text,
            ProtocolEvent::Decided { .. } => StyleRole::Leader,
            // A full queue, an exhausted connection pool, or a degraded node.
            ProtocolEvent::Overloaded { .. }
            | ProtocolEvent::PoolExhausted { .. }
            | ProtocolEvent::Impaired { .. } => StyleRole::Error,
            _ => StyleRole::Title,
        },
        _ => StyleRole::Text,
    };
    let text = diagram_captions::local_event(record, window.terminology);
    Caption { style, wordings: vec![window.values.rename(&text)] }
}
