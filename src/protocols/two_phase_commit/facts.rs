//! The facts that two-phase commit declares to the rest of the program.

use std::any::Any;

use super::message::Message;
use crate::protocols::common::diagram::{Moment, Storage};
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::{Facts, Leadership, Notice, Quorum, Sign, TimerPurpose};
use crate::protocols::message_facts::{MessageFacts, Payload, Purpose, Tally};
use crate::sim::names::{Contents, Item};
use crate::sim::{Address, EventKind, MessageSummary, ProtocolEvent, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Coordinator, Role::Participant],
    diagram: super::diagram::diagram,
    leadership: Leadership::Fixed,
    reads_clock: false,
    notices,
    runs_transactions: true,
    storage,
    timers: &[
        ("vote timeout", TimerPurpose::Votes),
        ("decision timeout", TimerPurpose::Silence),
        ("acknowledgement timeout", TimerPurpose::Resend),
    ],
    contents,
    label: super::message::label,
    message,
    timer_names: &["vote timeout", "acknowledgement timeout", "decision timeout"],
    topic: Topic::of_transaction,
    waits: &[("vote timeout", "votes"), ("decision timeout", "the decision")],
    ..Facts::NEUTRAL
};

/// Returns the quorum of atomic commit: a write needs the coordinator and every participant's vote.
/// Every node has all the data, so a read needs only one.
pub(crate) fn quorum(nodes: u16) -> Quorum {
    Quorum { to_read: 1, ..Quorum::of_all(nodes, nodes.into()) }
}

fn storage(moment: &Moment<'_>, node: u16) -> Option<Storage> {
    let states = moment.states::<super::TwoPhaseCommit>()?;
    let has_commit = states.stable(node).is_some_and(|it| !it.committed.is_empty());
    (states.protocol().spec.coordinator == Address::Node(node))
        .then(|| Storage { has_commit: Some(has_commit), ..Storage::default() })
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Suspects(of)) => (Some(of), Sign::MissingReply),
        EventKind::Fired { timer: "acknowledgement timeout" } => (None, Sign::MissingReply),
        EventKind::Fired { timer: "decision timeout" } => (None, Sign::InDoubt),
        EventKind::Noted(ProtocolEvent::Other("outcomes differ", _)) => (None, Sign::SeesConflict),
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let [client, serial, key, value] = message.values;
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Prepare" => {
            facts.tally = Some(Tally::VoteRequest);
            facts.payload = Some(Payload::Write { key, value });
        }
        "VoteYes" => facts.tally = Some(Tally::Reply { caption: "all voted yes" }),
        "Commit" => facts.tally = Some(Tally::AckRequest),
        "Ack" => facts.tally = Some(Tally::Reply { caption: "all acknowledged" }),
        "VoteNo" | "Abort" | "DecisionRequest" | "Uncertain" => facts.purpose = Purpose::Recovery,
        _ => {}
    }
    facts.transaction = Some((Address::Client(client as u16), serial as u32));
    facts
}

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let Message::Prepare(_, write) = message.downcast_ref()? else { return None };
    Some(Contents::about([Item::value(write.value)]))
}
