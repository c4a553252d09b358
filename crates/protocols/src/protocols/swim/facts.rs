//! Describes SWIM to the UI and the analysis code, which work with any protocol.
//!
//! `FACTS` is a table of properties and callbacks. The callbacks interpret a `Record`, which is one
//! event in the trace, or a `MessageSummary`, which is a message's kind and up to four of its
//! fields. A `Topic` is the activity that an event belongs to. The UI shows one topic at a time.

use std::any::Any;

use faultlab_sim::names::{Contents, Item, Name};
use faultlab_sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

use super::message::Message;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{Facts, Notice, RefusedWrite, Sign, TimerPurpose, TopicWords};
use crate::protocols::message_facts::{MessageFacts, Purpose};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Member],
    diagram: super::diagram::diagram,
    refused_write: RefusedWrite::Correct,
    reads_clock: false,
    notices,
    timers: &[("period", TimerPurpose::ProbePeriod), ("ack timeout", TimerPurpose::PingTimeout)],
    contents,
    label: super::message::label,
    message,
    timer_names: &["period", "ack timeout"],
    deciding_fields: &["target"],
    detailed_diagram: super::diagram::detailed_diagram,
    topic,
    waits: &[("ack timeout", "an ack")],
    acts_over_seconds: true,
    topic_words: TopicWords { election: "an election", heartbeats: "the probes" },
    ..Facts::NEUTRAL
};

/// Returns the member whose liveness a record is about. For a message, that is the probe's target:
/// the `target` field of a ping request or an ack, or the receiver of a ping.
fn topic(record: &Record) -> Option<Topic> {
    let EventKind::Sent { to, .. } = record.what else { return Topic::of_suspicion(record) };
    let target = field(record, "target").map(|node| node as u16);
    target.or(to.node()).map(Topic::Member)
}

/// Returns the fault that a member notices in a record, if any. Besides the signs common to all
/// protocols, a member blames the sender of an incarnation number without a valid signature.
fn notices(record: &Record) -> Option<Notice> {
    let (blamed, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by: "incarnation signature", from }) => {
            (Some(from), Sign::RejectsMessage)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, blamed, sign)
}

/// Says why a message is sent. A ping request counts as recovery, because it follows a missed ack.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Ping" => facts.purpose = Purpose::Ping,
        "Ack" => facts.purpose = Purpose::Upkeep,
        "PingRequest" => facts.purpose = Purpose::Recovery,
        _ => {}
    }
    facts
}

/// Lists the status and incarnation in each piggybacked membership update, so that the UI can name
/// one that a fault has altered.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let updates = &message.downcast_ref::<Message>()?.updates;
    Some(Contents::details(updates.iter().flat_map(|update| {
        let health = Name::Health(update.of, super::diagram::health_name(update.claim.health));
        [health, Name::Field("incarn.", update.claim.incarnation)].map(Item::Named)
    })))
}
