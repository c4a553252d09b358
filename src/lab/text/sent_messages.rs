//! The labels of a run's messages, and the names of what they carry.

use super::message_fields::ArrowLabel;
use super::message_label;
use super::values::ValueNames;
use crate::lab::Session;
use crate::protocols::message_facts::{MessageFacts, Payload, Purpose};

use crate::sim::client::DELETED;
use crate::sim::names::Name;
use crate::sim::{CausalParent, EventId, EventKind, MessageSummary, Op, Outcome};
use crate::workloads::health_monitor::RESERVED_KEYS;

/// Returns the value that a client's request writes, or that a response has read.
fn client_value(message: &MessageSummary) -> Option<u64> {
    match (message.asks(), message.answers()) {
        (Some(Op::Write { value: DELETED, .. }), _) => None,
        (Some(Op::Write { value, .. }), _) => Some(value),
        (_, outcome) => outcome.and_then(message_label::value_read),
    }
}

impl Session {
    /// Returns the message that was sent in a record, and the one whose arrival caused it.
    pub(crate) fn message_and_cause(
        &self,
        sent: EventId,
    ) -> Option<(&MessageSummary, Option<&MessageSummary>)> {
        let record = self.record(sent)?;
        let EventKind::Sent { detail, .. } = &record.what else { return None };
        let cause = record.because.iter().find_map(|because| {
            match (because, &self.record(because.id())?.what) {
                (CausalParent::Of(_), EventKind::Delivered { detail, .. }) => Some(detail),
                _ => None,
            }
        });
        Some((detail, cause))
    }

    /// Returns the full and the short label of a message. `sent` is the record of its sending.
    pub(crate) fn message_name(&self, sent: EventId) -> Option<[String; 2]> {
        let (message, cause) = self.message_and_cause(sent)?;
        let values = ValueNames::of_run(self);
        // A lesson does not explain names such as `5b`.
        let is_coded = client_value(message).is_some_and(|it| values.letter(it).is_none());
        if is_coded && self.is_in_lesson() && self.scenario().services().is_none() {
            let short = if message.asks().is_some() { "write" } else { "response" };
            return Some([message_label::name_without_value(message, cause), short.to_owned()]);
        }
        Some(message_label::both_names(message, cause, &values))
    }

    /// Labels the arrow of a message. `sent` is the record of its sending, which the trace may have
    /// forgotten.
    pub(crate) fn arrow_label(
        &self,
        sent: EventId,
        message: &MessageSummary,
        values: &ValueNames,
    ) -> ArrowLabel {
        let cause = self.message_and_cause(sent).and_then(|(_, cause)| cause);
        let value = client_value(message);
        if self.scenario().services().is_some() {
            // The keys and values of a service graph are mere numbers.
            return ArrowLabel::plain(match (message.asks(), value) {
                (Some(_), _) => "request".to_owned(),
                (None, Some(_)) => "ok".to_owned(),
                (None, None) => message_label::word(message, None),
            });
        }
        let carried = match self.carried(sent) {
            Some(Name::Value(value)) => Some(value),
            Some(_) => None,
            None => value
                .or_else(|| cause.filter(|_| message.answers().is_none()).and_then(client_value)),
        };
        // A lesson does not explain names such as `5b`.
        let is_coded = self.is_in_lesson() && carried.is_some_and(|it| values.letter(it).is_none());
        let carried = value.map(|it| values.name(it)).or_else(|| self.carried_name(sent));
        let is_delete = matches!(message.asks(), Some(Op::Write { value: DELETED, .. }));
        let carried = self.with_cargo(sent, carried).filter(|_| !is_delete);
        let mut label = ArrowLabel::of(message, cause, carried.as_deref().filter(|_| !is_coded));
        let facts = MessageFacts::of(message, cause);
        if let (Purpose::Heartbeat, Some(index @ 1..), false) =
            (facts.purpose, facts.commit_index, self.is_in_lesson())
        {
            label.details = format!("{}, commit {index}", label.details);
        }
        match (message.asks().map(Op::key), message.answers()) {
            (_, Some(_)) if is_coded && values.has_letters() => {
                ArrowLabel::plain("other value".to_owned())
            }
            (_, Some(Outcome::Redirect(_))) => {
                ArrowLabel::plain(message_label::word(message, None))
            }
            (Some(key @ 2..RESERVED_KEYS), _) if !self.is_in_lesson() => {
                ArrowLabel::plain(format!("{}, k{key}", label.text))
            }
            _ => label,
        }
    }

    /// Adds what else a message carries to the name of its subject: `A, B`, or `(n3 suspect)` on a ping.
    /// A lesson's text points at the labels that it was written for.
    fn with_cargo(&self, sent: EventId, subject: Option<String>) -> Option<String> {
        // A message that is named after the write that caused it has that write among its contents.
        let is_told = subject.is_some() && self.carried(sent).is_none();
        let Some(cargo) = self.cargo(sent).filter(|_| !is_told && !self.is_in_lesson()) else {
            return subject;
        };
        let first = self.names().text(cargo.first);
        Some(match (subject, cargo.more) {
            (Some(subject), 0) => format!("{subject}, {first}"),
            (Some(subject), more) => format!("{subject} +{} more", more + 1),
            (None, 0) => format!("({first})"),
            (None, more) => format!("({first} +{more} more)"),
        })
    }

    /// Names the value, order or block that a message carries. Of a message that a fault has
    /// altered, it names what is false.
    pub(crate) fn carried_name(&self, sent: EventId) -> Option<String> {
        let (message, cause) = self.message_and_cause(sent)?;
        let names = self.names();
        let facts = || MessageFacts::of(message, cause);
        if let Some(name) = self.carried(sent) {
            let is_in_label = name == Name::OtherKind
                || matches!(name, Name::Field(..)) && facts().is_label_complete;
            let label = || message_label::short_name(message, cause);
            return Some(if is_in_label { label() } else { names.text(name) });
        }
        let written = |message: &MessageSummary| match message.asks()? {
            Op::Write { value, .. } => Some(value),
            Op::Read { .. } => None,
        };
        let value = match message.answers() {
            _ if self.scenario().services().is_some() => None,
            Some(Outcome::Read(None)) => return Some("not found".to_owned()),
            Some(outcome) => message_label::value_read(outcome),
            _ if facts().payload == Some(Payload::Cause) => cause.and_then(written),
            _ => written(message),
        };
        value.map(|it| names.value(it))
    }
}
