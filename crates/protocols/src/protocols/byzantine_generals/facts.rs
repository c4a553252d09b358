//! The facts that the Byzantine generals protocol declares to the rest of the program.
//!
//! The UI and the analysis of a run work for every protocol. They learn about this one from
//! `FACTS`, a table of constants and callbacks whose fields are documented on `Facts`. The
//! callbacks read a `Record`, which is one event in the trace, or a `MessageSummary`, which is a
//! message's kind and up to four of its fields.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::rng::mix;
use faultlab_sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

use super::message::{Message, ORDER, Order, SIGNED_ORDER};
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{Facts, Leadership, Notice, Proposal, Sign, has_kind};
use crate::protocols::message_facts::{Claim, MessageFacts};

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

/// Returns the order that a decision or a sent message is about, so that the UI can show the events
/// of one order at a time.
fn topic(record: &Record) -> Option<Topic> {
    let order = match record.what {
        EventKind::Noted(ProtocolEvent::Decided { slot, .. }) => slot,
        _ => field(record, "order")?,
    };
    Some(Topic::Instance("order", order))
}

/// Returns what the commander proposes in a message: the order's number, and 1 for attack or 0 for
/// retreat as the digest. A relayed order is not a proposal.
fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [sequence, digest, ..] = message.values;
    let is_from_commander = has_kind(message, &ORDER) || has_kind(message, &SIGNED_ORDER);
    is_from_commander.then_some(Proposal { sequence, epoch: 0, digest })
}

/// Recognises a lieutenant that notices a fault: it holds two different orders that the commander
/// signed, or the majority contradicts what one general told it.
fn notices(record: &Record) -> Option<Notice> {
    let (blamed, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by: "signed orders", from }) => {
            (Some(from), Sign::HoldsEvidence)
        }
        EventKind::Noted(ProtocolEvent::Contained { by: "majority of reports", from }) => {
            (Some(from), Sign::SeesConflict)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, blamed, sign)
}

/// Describes every message as a claim of "attack" or "retreat" (its second field) about one order
/// number (its first). A general that makes both claims is equivocating.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    MessageFacts { claim: Some(Claim::after(1, message)), ..MessageFacts::default() }
}

/// Returns the order in a message, so that the UI can name it.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let message: &Message = message.downcast_ref()?;
    Some(Contents::about([order_item(message.slot(), message.order())]))
}

/// Returns the key under which the UI gives an order a display name, such as `attack` or `plan-2`.
/// It is a hash of the whole order, so that different orders to attack get different names.
pub(super) fn order_item(slot: u64, order: Option<Order>) -> Item {
    let Some(Order { call, key, value }) = order else { return Item::word("retreat") };
    let hash = [slot, call, key, value].into_iter().fold(0, |hash, field| mix(hash ^ mix(field)));
    Item::Attack { hash, slot }
}
