//! Turns the records of an excerpt into the labelled entries of a sequence diagram.
//!
//! A [`DiagramEntry`] is a message, or an event at one node. A message is normally drawn in
//! one row. If it is marked as delayed, it spans the rows from its send to its arrival.

use std::collections::BTreeSet;

use faultlab_protocols::oracles::finding::format_rounded;
use faultlab_protocols::protocols::facts::Leadership;
use faultlab_protocols::protocols::message_facts::MessageFacts;
use faultlab_sim::{
    CallEvent, CallId, ClientReport, EventId, EventKind, ProtocolEvent, Record, Span,
};
use faultlab_support::english;

use super::Excerpt;
use crate::text::decisions;
use crate::text::values::ValueNames;
use crate::trace_queries::exchanges::{self, DiagramEntry, EntryKind};
use crate::trace_queries::navigation;

/// The records at which a write was sent, and at which it arrived.
#[derive(Clone, Copy)]
struct WriteMessage {
    sent: EventId,
    arrived: EventId,
}

impl Excerpt<'_> {
    /// Returns the entries in the order of their arrival, each with its record.
    pub fn entries(&self, values: &ValueNames) -> Vec<(EventId, DiagramEntry)> {
        let mut entries = Vec::new();
        for record in self.chosen_records() {
            if let Some(entry) = self.entry(record, values) {
                entries.push((record.id, entry));
            }
        }

        // A message that seems to leave a crashed node was sent before the crash, so show the
        // crash.
        let crashes: BTreeSet<EventId> =
            entries.iter().filter_map(|(_, entry)| self.sender_stop_in_flight(entry)).collect();
        for &id in crashes.difference(&self.chosen) {
            if let Some(record) = self.session.record(id)
                && let Some(entry) = self.entry(record, values)
            {
                entries.push((id, entry));
            }
        }

        entries.sort_by_key(|(id, entry)| (entry.record, *id));
        self.mark_overlapping_writes(&mut entries);
        entries
    }

    fn entry(&self, record: &Record, values: &ValueNames) -> Option<DiagramEntry> {
        let label = match &record.what {
            EventKind::Forgot { .. } => "loses writes".to_owned(),
            EventKind::Corrupted { .. } => "bit flips".to_owned(),
            EventKind::Client(ClientReport::Abandoned { .. }) => "gives up".to_owned(),
            EventKind::Call(CallEvent::Failed { .. }) => "call fails".to_owned(),
            EventKind::Call(CallEvent::Decision(decision)) => {
                decisions::label(decision.kind).to_owned()
            }
            EventKind::Noted(event) => self.event_label(event, values)?,
            // Any other record, such as a message, gets its usual entry, plus any remark on its
            // timestamp or delay.
            _ => return self.common_entry(record, values),
        };

        // A decision comes before the messages that the same handler sends.
        let position = match self.cause(record) {
            Some(handler) if record.decision().is_some() && handler.at == record.at => handler.id,
            _ => record.id,
        };
        Some(DiagramEntry::event(position, record.who?, EntryKind::Other, label))
    }

    fn event_label(&self, event: &ProtocolEvent, values: &ValueNames) -> Option<String> {
        let terms = &self.session.scenario().protocol.entry().terminology;
        let has_rotating_leader = self.session.facts().leadership == Leadership::Rotating;
        Some(match event {
            ProtocolEvent::Role { role, .. } => format!("becomes {}", terms.role(*role)),
            // Two rival blocks can begin with the same write, so the write is not named.
            ProtocolEvent::Decided { .. } if has_rotating_leader => "decides".to_owned(),
            ProtocolEvent::Decided { entry, .. } => with_value("decides", entry.value, values),
            ProtocolEvent::Prepared { entry, .. } => with_value("prepares", entry.value, values),
            ProtocolEvent::ValueStored(_) | ProtocolEvent::Stored { .. } => "stores".to_owned(),
            ProtocolEvent::Found(_) => "takes over".to_owned(),
            ProtocolEvent::Voted { candidate, .. } => {
                let [votes_for, _] = terms.votes;
                format!("{votes_for} {candidate}")
            }
            ProtocolEvent::Suspects(node) => format!("suspects {node}"),
            ProtocolEvent::DeclaredDead(node) => format!("declares {node} dead"),
            ProtocolEvent::TransactionVoted { yes: true, .. } => "votes YES".to_owned(),
            ProtocolEvent::TransactionVoted { yes: false, .. } => "votes NO".to_owned(),
            ProtocolEvent::TransactionEnded { commit: true, .. } => "commits".to_owned(),
            ProtocolEvent::TransactionEnded { commit: false, .. } => "aborts".to_owned(),
            _ => return None,
        })
    }

    /// Returns the entry that every sequence diagram has for a record, and adds a message's
    /// timestamp and delay to its label.
    fn common_entry(&self, record: &Record, values: &ValueNames) -> Option<DiagramEntry> {
        let mut entry = exchanges::exchange(self.session, record, values)?;
        let remarks = [self.timestamp_remark(record), self.delay_remark(record)];
        for remark in remarks.iter().flatten() {
            entry.label.text.push_str(remark);
            entry.label.compact.push_str(remark);
        }
        Some(entry)
    }

    fn timestamp_remark(&self, arrival: &Record) -> Option<String> {
        let (EventKind::Delivered { detail, .. } | EventKind::Dropped { detail, .. }) =
            &arrival.what
        else {
            return None;
        };
        let timestamp = MessageFacts::of(detail, None).timestamp?;
        if !self.has_timestamps || timestamp == 0 {
            return None;
        }
        Some(format!(", timestamp {}", english::thousands(timestamp)))
    }

    fn delay_remark(&self, arrival: &Record) -> Option<String> {
        let Span(micros) = self.delay(arrival)?;
        // Round down to one significant digit, so that the copies of a broadcast get the same label
        // and can share a row.
        let rounded = Span(micros - micros % 10_u64.pow(micros.ilog10()));
        Some(format!(", took over {}", format_rounded(rounded)))
    }

    /// Returns the record at which a message's sender stopped, if the message was in flight then.
    fn sender_stop_in_flight(&self, message: &DiagramEntry) -> Option<EventId> {
        let sender = Some(message.source);
        let stop = navigation::forward_from(self.session, message.route()?.sent)
            .take_while(|record| record.id < message.record)
            .find(|record| {
                record.who == sender && matches!(record.what, EventKind::StateChanged(_))
            })?;
        Some(stop.id)
    }

    /// Marks each of the `rival_writes` as delayed if a response reached a client while the write
    /// was in flight.
    ///
    /// For example, c2 sends its write of B before c1 is told that A is written, and B arrives
    /// after that. Drawn in one row, the write of B would seem to begin after the write of A had
    /// ended.
    fn mark_overlapping_writes(&self, entries: &mut [(EventId, DiagramEntry)]) {
        let mut last_response = None;
        let mut last_write: Option<WriteMessage> = None;
        for (_, entry) in entries {
            let EntryKind::Message(message) = &mut entry.kind else { continue };
            let is_response = !message.to.is_node();
            if is_response {
                last_response = Some(entry.record);
                continue;
            }
            if !self.rival_writes.contains(&message.sent) {
                continue;
            }

            // The message starts below the row of a write that was sent first.
            let start = match last_write {
                Some(earlier) if earlier.sent < message.sent => {
                    message.sent.max(EventId(earlier.arrived.0 + 1))
                }
                _ => message.sent,
            };
            last_write = Some(WriteMessage { sent: message.sent, arrived: entry.record });
            if !message.is_delayed && last_response > Some(start) {
                message.sent = start;
                message.is_delayed = true;
            }
        }
    }
}

/// Appends to `verb` the name of the value that a log entry's request writes, if it is known.
fn with_value(verb: &str, request_key: u64, values: &ValueNames) -> String {
    match CallId::of_key(request_key).and_then(|request| values.value_of(request)) {
        Some(value) => format!("{verb} {}", values.name(value)),
        None => verb.to_owned(),
    }
}
