//! Describes gossip to the UI and the analysis code, which work with any protocol.
//!
//! `FACTS` is a table of properties and callbacks. The callbacks interpret a `Record`, which is one
//! event in the trace, or a `MessageSummary`, which is a message's kind and up to four of its
//! fields. A `Topic` is the activity that an event belongs to. The UI shows one topic at a time.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

use super::message::Message;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{Facts, Notice, Sign};
use crate::protocols::message_facts::{MessageFacts, Purpose, Tally};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Listener, Role::Spreader],
    diagram: super::diagram::diagram,
    notices,
    contents,
    label: super::message::label,
    message,
    timer_names: &["rumour", "exchange"],
    detailed_diagram: super::diagram::detailed_diagram,
    topic,
    acts_over_seconds: true,
    ..Facts::NEUTRAL
};

/// Returns the update that a record stores or sends. A message whose summary names no update, such
/// as a digest, is background traffic.
fn topic(record: &Record) -> Option<Topic> {
    match record.what {
        EventKind::Noted(ProtocolEvent::ValueStored(stored)) => {
            let (stamp, _writer) = stored.version;
            Some(Topic::Update { key: stored.key, stamp })
        }
        // The summary of a `Rumours` message names only the first of its updates.
        EventKind::Sent { .. } => Some(match field(record, "key").zip(field(record, "stamp")) {
            Some((key, stamp)) => Topic::Update { key, stamp },
            None => Topic::Background,
        }),
        _ => None,
    }
}

/// Returns the fault that a node notices in a record, if any. Besides the signs common to all
/// protocols, a node blames the sender of an update with a bad signature.
fn notices(record: &Record) -> Option<Notice> {
    let (blamed, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by: "update signature", from }) => {
            (Some(from), Sign::RejectsMessage)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, blamed, sign)
}

/// Classifies a message as one that spreads updates, or as housekeeping. An `Updates` message
/// without updates, such as one that only requests keys, is housekeeping.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    let [update_count, ..] = message.values;
    match message.kind.name {
        "Updates" if update_count == 0 => facts.purpose = Purpose::Background,
        "Rumours" | "Updates" => facts.tally = Some(Tally::Spread),
        "Ask" | "Feedback" | "Compare" => facts.purpose = Purpose::Background,
        _ => {}
    }
    facts
}

/// Lists the values that a message carries, so that the UI can name them.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let (Message::Rumours { updates, .. } | Message::Updates { updates, .. }) =
        message.downcast_ref()?
    else {
        return None;
    };
    Some(Contents::about(updates.iter().map(|update| Item::value(update.claim.value))))
}
