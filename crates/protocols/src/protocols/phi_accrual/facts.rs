//! Describes the phi accrual failure detector to the UI and the analysis code, which work with any
//! protocol.
//!
//! `FACTS` is a table of properties and callbacks. The callbacks interpret a `Record`, which is one
//! event in the trace, or a `MessageSummary`, which is a message's kind and up to four of its
//! fields. A `Topic` is the activity that an event belongs to. The UI shows one topic at a time.

use std::any::Any;

use faultlab_sim::names::{Contents, Item, Name};
use faultlab_sim::{EventKind, MessageSummary, Record, Role};

use super::Heartbeat;
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::{Facts, RefusedWrite, TimerPurpose};
use crate::protocols::message_facts::{MessageFacts, Purpose};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Member, Role::Participant],
    diagram: super::diagram::diagram,
    refused_write: RefusedWrite::Correct,
    has_invertible_messages: false,
    timers: &[("heartbeat", TimerPurpose::Heartbeat)],
    contents,
    label: super::label,
    message,
    timer_names: &["heartbeat", "look", "silence"],
    detailed_diagram: super::diagram::detailed_diagram,
    topic,
    acts_over_seconds: true,
    ..Facts::NEUTRAL
};

/// Returns the node whose liveness a record is about: the sender of a heartbeat, or the node that
/// is suspected or trusted again.
fn topic(record: &Record) -> Option<Topic> {
    match record.what {
        EventKind::Sent { .. } => record.who?.node().map(Topic::Member),
        _ => Topic::of_suspicion(record),
    }
}

/// Classifies a message. The protocol sends only heartbeats.
fn message(_: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    MessageFacts { purpose: Purpose::Heartbeat, ..MessageFacts::default() }
}

/// Lists the field that identifies the sender's boot (`incarnation`), so that the UI can name it if
/// a fault has altered it.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let boot = Name::Field("boot id", message.downcast_ref::<Heartbeat>()?.incarnation);
    Some(Contents::details([Item::Named(boot)]))
}
