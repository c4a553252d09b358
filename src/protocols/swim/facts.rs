//! The facts that SWIM declares to the rest of the program.

use std::any::Any;

use super::message::Message;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{Facts, Notice, RefusedWrite, Sign, TimerPurpose};
use crate::protocols::message_facts::{MessageFacts, Purpose};
use crate::sim::names::{Contents, Item, Name};
use crate::sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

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
    own_state: super::diagram::own_state,
    topic,
    waits: &[("ack timeout", "an ack")],
    acts_over_seconds: true,
    topic_words: ["an election", "the probes"],
    ..Facts::NEUTRAL
};

fn topic(record: &Record) -> Option<Topic> {
    let EventKind::Sent { to, .. } = record.what else { return Topic::of_belief(record) };
    field(record, "target").map(|it| it as u16).or(to.node()).map(Topic::Member)
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by: "incarnation signature", from }) => {
            (Some(from), Sign::RejectsMessage)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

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

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let news = message.downcast_ref::<Message>()?.news.iter();
    Some(Contents::details(news.flat_map(|it| {
        let health = Name::Health(it.of, super::diagram::mark(it.claim.health).0);
        [health, Name::Field("incarn.", it.claim.incarnation)].map(Item::Named)
    })))
}
