//! The facts that the Byzantine generals protocol declares to the rest of the program.

use std::any::Any;

use super::message::Message;
use super::message::Order;
use super::message::{ORDER, SIGNED_ORDER};
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{Facts, Leadership, Notice, Proposal, Sign, is};
use crate::protocols::message_facts::{Claim, MessageFacts};
use crate::sim::names::{Contents, Item};
use crate::sim::rng::mix;
use crate::sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Coordinator, Role::Participant],
    diagram: super::diagram::diagram,
    leadership: Leadership::Fixed,
    reads_clock: false,
    proposal,
    notices,
    contents,
    label: super::message::label,
    message,
    timer_names: &["round", "rejoin"],
    trusted_timers: &["round"],
    topic,
    waits: &[("round", "the end of the round")],
    ..Facts::NEUTRAL
};

fn topic(record: &Record) -> Option<Topic> {
    let order = match record.what {
        EventKind::Noted(ProtocolEvent::Decided { slot, .. }) => slot,
        _ => field(record, "order")?,
    };
    Some(Topic::Instance("order", order))
}

fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [sequence, digest, ..] = message.values;
    (is(message, &ORDER) || is(message, &SIGNED_ORDER)).then_some(Proposal {
        sequence,
        epoch: 0,
        digest,
    })
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by: "signed orders", from }) => {
            (Some(from), Sign::HoldsEvidence)
        }
        EventKind::Noted(ProtocolEvent::Contained { by: "majority of reports", from }) => {
            (Some(from), Sign::SeesConflict)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    MessageFacts { claim: Some(Claim::after(1, message)), ..MessageFacts::default() }
}

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let message: &Message = message.downcast_ref()?;
    Some(Contents::about([order_item(message.slot(), message.order())]))
}

pub(super) fn order_item(slot: u64, order: Option<Order>) -> Item {
    order.map_or(Item::word("retreat"), |Order { call, key, value }| {
        let hash = [slot, call, key, value].into_iter().fold(0, |hash, it| mix(hash ^ mix(it)));
        Item::Attack { hash, slot }
    })
}
