//! The facts that a service graph declares to the rest of the program.

use crate::protocols::facts::{Facts, TimerPurpose};
use crate::protocols::message_facts::{MessageFacts, Purpose};
use crate::sim::{MessageSummary, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Member],
    timers: &[("timeout", TimerPurpose::Call), ("retry", TimerPurpose::Retry)],
    label: super::message::label,
    message,
    ..Facts::NEUTRAL
};

fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Well" => facts.purpose = Purpose::Background,
        "Error" => facts.purpose = Purpose::Recovery,
        _ => {}
    }
    facts
}
