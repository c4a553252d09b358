//! The facts that SWIM declares to the rest of the program.

use crate::protocols::facts::{Facts, Notice, RefusedWrite, Sign, TimerPurpose};
use crate::protocols::message_facts::{MessageFacts, Purpose};
use crate::sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Member],
    diagram: super::diagram::diagram,
    refused_write: RefusedWrite::Correct,
    reads_clock: false,
    notices,
    timers: &[("period", TimerPurpose::ProbePeriod), ("ack timeout", TimerPurpose::PingTimeout)],
    label: super::message::label,
    message,
    timer_names: &["period", "ack timeout"],
    ..Facts::NEUTRAL
};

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
