//! The names of a session's values, and of what its messages carry.

#[cfg(test)]
mod tests;

use std::sync::LazyLock;

use super::Session;
use crate::lab::text::message_label;
use crate::lab::text::values::ValueNames;
use crate::protocols::message_facts::{MessageFacts, Payload};
use crate::sim::names::{Name, Register, RunNames};
use crate::sim::{CausalParent, EventId, EventKind, MessageSummary, Op, Outcome};

impl Session {
    /// Gives letters to the first writes of the workload too, as lessons and talks expect.
    pub(crate) fn in_lesson(self) -> Session {
        Session { is_in_lesson: true, ..self }
    }

    pub(crate) const fn is_in_lesson(&self) -> bool {
        self.is_in_lesson
    }

    pub(crate) fn names(&self) -> RunNames<'_> {
        static EMPTY: LazyLock<Register> = LazyLock::new(Register::default);
        let register = Register::of(self.current.frontier.driver.world()).unwrap_or(&EMPTY);
        let has_few_values = self.is_in_lesson || self.facts().decides_once;
        let lettered =
            if has_few_values { &register.first_writes } else { &register.scripted_writes };
        RunNames { register, lettered }
    }

    /// Puts the run's names into a text that was written without them, such as a finding's.
    pub(crate) fn rename(&self, text: &str) -> String {
        ValueNames::of_run(self).rename(text)
    }

    /// Returns the message that was sent in a record, and the one whose arrival caused it.
    fn message_and_cause(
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
        Some(message_label::both_names(message, cause, &ValueNames::of_run(self)))
    }

    /// Names the value, order or block that a message carries. Of a message that a fault has
    /// altered, it names what is false.
    pub(crate) fn carried_name(&self, sent: EventId) -> Option<String> {
        let (message, cause) = self.message_and_cause(sent)?;
        let (names, carried) = (self.names(), &self.current.carried);
        let facts = || MessageFacts::of(message, cause);
        if let Ok(place) = carried.binary_search_by_key(&sent, |it| it.0) {
            let name = carried[place].1;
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
            _ if self.scenario.services().is_some() => None,
            Some(Outcome::Read(None)) => return Some("not found".to_owned()),
            Some(Outcome::Read(value)) => value,
            _ if facts().payload == Some(Payload::Cause) => cause.and_then(written),
            _ => written(message),
        };
        value.map(|it| names.value(it))
    }
}
