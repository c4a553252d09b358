//! Labels the messages of a run, and names what they carry.
//!
//! A message is identified by `sent`, the trace record of its sending. Its *cause* is the message
//! whose arrival made the node send it.
//!
//! A written value is called by a letter if it has one. Lessons do not explain the other names,
//! such as `5b`, so their labels leave those values out.

use faultlab_protocols::protocols::message_facts::{MessageFacts, Payload, Purpose};
use faultlab_protocols::workloads::health_monitor::RESERVED_KEYS;
use faultlab_sim::client::DELETED;
use faultlab_sim::names::Name;
use faultlab_sim::{CausalParent, EventId, EventKind, MessageSummary, Op, Outcome};

use super::message_fields::ArrowLabel;
use super::message_label;
use super::message_label::Label;
use super::values::ValueNames;
use crate::Session;

impl Session {
    /// Returns the message that was sent in a record, and the one whose arrival caused it.
    pub fn message_and_cause(
        &self,
        sent: EventId,
    ) -> Option<(&MessageSummary, Option<&MessageSummary>)> {
        let record = self.record(sent)?;
        let EventKind::Sent { detail: message, .. } = &record.what else { return None };
        let cause = record.because.iter().find_map(|parent| {
            let CausalParent::Of(id) = parent else { return None };
            let EventKind::Delivered { detail: cause, .. } = &self.record(*id)?.what else {
                return None;
            };
            Some(cause)
        });
        Some((message, cause))
    }

    /// Returns the full and the short label of a message.
    pub fn message_name(&self, sent: EventId) -> Option<Label> {
        let (message, cause) = self.message_and_cause(sent)?;
        let values = ValueNames::of_run(self);
        let is_cluster = !self.scenario().is_service_graph();
        if is_cluster && self.hides_value(client_value(message), &values) {
            let short = if message.requested_op().is_some() { "write" } else { "response" };
            return Some(Label {
                full: message_label::name_without_value(message, cause),
                short: short.to_owned(),
            });
        }
        Some(message_label::both_names(message, cause, &values))
    }

    /// Labels the arrow of a message. The trace may have forgotten the record `sent`.
    pub fn arrow_label(
        &self,
        sent: EventId,
        message: &MessageSummary,
        values: &ValueNames,
    ) -> ArrowLabel {
        if self.scenario().is_service_graph() {
            return ArrowLabel::plain(service_graph_label(message));
        }

        let cause = self.message_and_cause(sent).and_then(|(_, cause)| cause);
        let is_hidden = self.hides_value(self.carried_value(sent, message, cause), values);
        let response = message.answers();
        if response.is_some() && is_hidden && values.has_letters() {
            return ArrowLabel::plain("other value".to_owned());
        }
        if let Some(Outcome::Redirect(_)) = response {
            return ArrowLabel::plain(message_label::message_name(message, None));
        }

        let contents = if is_hidden { None } else { self.name_contents(sent, message, values) };
        let label = ArrowLabel::of(message, cause, contents.as_deref());
        // A lesson's text refers to the labels that it was written for, so add nothing to them.
        if self.is_in_lesson() {
            return label;
        }
        with_key_or_commit_index(label, message, cause)
    }

    /// Names the *subject* of a message: the value, order or block that it is about. If a fault has
    /// altered the message, this names the false part instead.
    pub fn carried_name(&self, sent: EventId) -> Option<String> {
        let (message, cause) = self.message_and_cause(sent)?;
        let names = self.names();
        if let Some(name) = self.carried(sent) {
            // If a fault has changed the message's kind, or a field that the label expresses (as
            // `vote granted` does), then the label itself is the name.
            let is_in_label = match name {
                Name::OtherKind => true,
                Name::Field(..) => MessageFacts::of(message, cause).is_label_complete,
                _ => false,
            };
            if is_in_label {
                return Some(message_label::short_name(message, cause));
            }
            return Some(names.text(name));
        }
        if self.scenario().is_service_graph() {
            return None;
        }

        // The run has recorded no subject, so take the value from a client's response or request.
        // `Payload::Cause` means that the message passes on the write that caused it.
        let value = match message.answers() {
            Some(Outcome::Read(None)) => return Some("not found".to_owned()),
            Some(outcome) => message_label::value_read(outcome)?,
            None if MessageFacts::of(message, cause).payload == Some(Payload::Cause) => {
                written_value(cause?)?
            }
            None => written_value(message)?,
        };
        Some(names.value(value))
    }

    /// Returns whether labels must leave a value out, because it is in a lesson and has no letter.
    fn hides_value(&self, value: Option<u64>, values: &ValueNames) -> bool {
        self.is_in_lesson() && value.is_some_and(|value| values.letter(value).is_none())
    }

    /// Returns the written value that a message is about, if any.
    fn carried_value(
        &self,
        sent: EventId,
        message: &MessageSummary,
        cause: Option<&MessageSummary>,
    ) -> Option<u64> {
        if let Some(subject) = self.carried(sent) {
            let Name::Value(value) = subject else { return None };
            return Some(value);
        }
        let is_response = message.answers().is_some();
        if is_response {
            return client_value(message);
        }
        // The message is a client's write, or may pass on the write that caused it.
        client_value(message).or_else(|| client_value(cause?))
    }

    /// Names a message's subject and its *cargo*, which is whatever else it carries, such as
    /// further log entries or membership updates: `A, B`, or `(n3 suspect)` on a ping.
    fn name_contents(
        &self,
        sent: EventId,
        message: &MessageSummary,
        values: &ValueNames,
    ) -> Option<String> {
        if matches!(message.requested_op(), Some(Op::Write { value: DELETED, .. })) {
            return None;
        }
        let subject = match client_value(message) {
            Some(value) => Some(values.name(value)),
            None => self.carried_name(sent),
        };

        // If the run has recorded no subject, the message is named after the write that caused it.
        // That write is also among its cargo, so leave the cargo out.
        let cargo_repeats_subject = subject.is_some() && self.carried(sent).is_none();
        if cargo_repeats_subject || self.is_in_lesson() {
            return subject;
        }
        let Some(cargo) = self.cargo(sent) else { return subject };

        let first = self.names().text(cargo.first);
        // `more` counts the cargo after `first`, so add 1 if `first` is not named.
        Some(match (subject, cargo.more) {
            (Some(subject), 0) => format!("{subject}, {first}"),
            (Some(subject), more) => format!("{subject} +{} more", more + 1),
            (None, 0) => format!("({first})"),
            (None, more) => format!("({first} +{more} more)"),
        })
    }
}

/// Adds the key to the label of a client's request, and the commit index to the label of a
/// heartbeat.
fn with_key_or_commit_index(
    mut label: ArrowLabel,
    message: &MessageSummary,
    cause: Option<&MessageSummary>,
) -> ArrowLabel {
    // Leave out the first key, k1, and the keys that health monitors use for test requests.
    if let Some(key @ 2..RESERVED_KEYS) = message.requested_op().map(Op::key) {
        return ArrowLabel::plain(format!("{}, k{key}", label.text));
    }
    // Leave out the commit index until something has been committed.
    let facts = MessageFacts::of(message, cause);
    if facts.purpose == Purpose::Heartbeat
        && let Some(index @ 1..) = facts.commit_index
    {
        label.details = format!("{}, commit {index}", label.details);
    }
    label
}

/// Labels a message of a service graph, whose keys and values are mere numbers.
fn service_graph_label(message: &MessageSummary) -> String {
    if message.requested_op().is_some() {
        "request".to_owned()
    } else if client_value(message).is_some() {
        "ok".to_owned()
    } else {
        message_label::message_name(message, None)
    }
}

/// Returns the value that a client's request writes, or that a response has read. A delete has
/// none.
fn client_value(message: &MessageSummary) -> Option<u64> {
    match written_value(message) {
        Some(DELETED) => None,
        Some(value) => Some(value),
        None => message.answers().and_then(message_label::value_read),
    }
}

fn written_value(message: &MessageSummary) -> Option<u64> {
    match message.requested_op()? {
        Op::Write { value, .. } => Some(value),
        Op::Read { .. } => None,
    }
}
