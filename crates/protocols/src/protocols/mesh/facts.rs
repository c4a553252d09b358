//! Describes the service graph's roles, timers and messages to the code that explains and draws a
//! run.

use faultlab_sim::{MessageSummary, Role};

use crate::protocols::facts::{Facts, TimerPurpose};
use crate::protocols::message_facts::{MessageFacts, Purpose};

pub(crate) static FACTS: Facts = Facts {
    // No instance leads or follows another.
    roles: &[Role::Member],
    // The names of the timers for a call's timeout and for the delay before its retry.
    timers: &[("timeout", TimerPurpose::Call), ("retry", TimerPurpose::Retry)],
    // Gives a message its display text, such as "stale response".
    label: super::message::label,
    message: message_facts,
    // The other facts keep the values that assume nothing about a protocol.
    ..Facts::NEUTRAL
};

/// Says why a message is sent, going by the name of its kind. The unused argument is the message
/// that this one responds to.
fn message_facts(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        // An instance's periodic health report is routine housekeeping.
        "Well" => facts.purpose = Purpose::Background,
        // `Recovery` covers messages that report a problem, as an error response does.
        "Error" => facts.purpose = Purpose::Recovery,
        // All others keep the default purpose, which is to serve a request.
        _ => {}
    }
    facts
}
