//! The facts that gossip declares to the rest of the program.

use std::any::Any;

use super::message::Message;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{Facts, Notice, Sign};
use crate::protocols::message_facts::{MessageFacts, Purpose, Tally};
use crate::sim::names::{Contents, Item};
use crate::sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Listener, Role::Spreader],
    diagram: super::diagram::diagram,
    notices,
    contents,
    label: super::message::label,
    message,
    timer_names: &["rumour", "exchange"],
    own_state: super::diagram::own_state,
    topic,
    acts_over_seconds: true,
    ..Facts::NEUTRAL
};

fn topic(record: &Record) -> Option<Topic> {
    match record.what {
        EventKind::Noted(ProtocolEvent::Holds(it)) => {
            Some(Topic::Update { key: it.key, stamp: it.version.0 })
        }
        // A summary names only the first of the updates in its message.
        EventKind::Sent { .. } => Some(match field(record, "key").zip(field(record, "stamp")) {
            Some((key, stamp)) => Topic::Update { key, stamp },
            None => Topic::Background,
        }),
        _ => None,
    }
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by: "update signature", from }) => {
            (Some(from), Sign::RejectsMessage)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Updates" if message.values[0] == 0 => facts.purpose = Purpose::Background,
        "Rumours" | "Updates" => facts.tally = Some(Tally::Spread),
        "Ask" | "Feedback" | "Compare" => facts.purpose = Purpose::Background,
        _ => {}
    }
    facts
}

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let (Message::Rumours { updates, .. } | Message::Updates { updates, .. }) =
        message.downcast_ref()?
    else {
        return None;
    };
    Some(Contents::about(updates.iter().map(|it| Item::value(it.claim.value))))
}
