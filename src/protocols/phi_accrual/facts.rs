//! The facts that the phi accrual failure detector declares to the rest of the program.

use std::any::Any;

use super::Heartbeat;
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::{Facts, RefusedWrite, TimerPurpose};
use crate::protocols::message_facts::{MessageFacts, Purpose};
use crate::sim::names::{Contents, Item, Name};
use crate::sim::{EventKind, MessageSummary, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Member, Role::Participant],
    diagram: super::diagram::diagram,
    refused_write: RefusedWrite::Correct,
    uses_disk: false,
    has_invertible_messages: false,
    timers: &[("heartbeat", TimerPurpose::Heartbeat)],
    contents,
    label: super::label,
    message,
    timer_names: &["heartbeat", "look", "silence"],
    own_state: super::diagram::own_state,
    topic,
    acts_over_seconds: true,
    ..Facts::NEUTRAL
};

fn topic(record: &Record) -> Option<Topic> {
    match record.what {
        EventKind::Sent { .. } => record.who?.node().map(Topic::Member),
        _ => Topic::of_belief(record),
    }
}

fn message(_: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    MessageFacts { purpose: Purpose::Heartbeat, ..MessageFacts::default() }
}

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let boot = Name::Field("boot id", message.downcast_ref::<Heartbeat>()?.life);
    Some(Contents::details([Item::Named(boot)]))
}
