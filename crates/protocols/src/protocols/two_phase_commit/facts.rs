//! The facts that two-phase commit declares to the rest of the program.
//!
//! The UI and the analysis of a run work for every protocol. They learn about this one from
//! `FACTS`, a table of constants and callbacks whose fields are documented on `Facts`. The
//! callbacks read a `Record`, which is one event in the trace, or a `MessageSummary`, which is a
//! message's kind and up to four of its fields.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{Address, CallId, EventKind, MessageSummary, ProtocolEvent, Record, Role};

use super::message::Message;
use crate::protocols::common::diagram::Storage;
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::{Facts, Leadership, Notice, Quorum, Sign, TimerPurpose};
use crate::protocols::message_facts::{MessageFacts, Payload, Purpose, Tally};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Coordinator, Role::Participant],
    diagram: super::diagram::diagram,
    leadership: Leadership::Fixed,
    reads_clock: false,
    notices,
    runs_transactions: true,
    is_saving_outcome,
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

/// Reports whether the coordinator's disk holds a commit that not every participant has
/// acknowledged. Reports nothing for a participant.
fn storage(moment: &Moment<'_>, node: u16) -> Option<Storage> {
    let states = moment.states::<super::TwoPhaseCommit>()?;
    if states.protocol().spec.coordinator != Address::Node(node) {
        return None;
    }
    let has_commit = states.stable(node).is_some_and(|disk| !disk.committed.is_empty());
    Some(Storage { has_commit: Some(has_commit), ..Storage::default() })
}

/// Recognises a node that notices a fault. The coordinator misses a vote (it then suspects the
/// voter) or an ack. A participant misses the decision, or receives one that contradicts its own.
fn notices(record: &Record) -> Option<Notice> {
    let (blamed, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Suspects(node)) => (Some(node), Sign::MissingReply),
        EventKind::Fired { timer: "acknowledgement timeout" } => (None, Sign::MissingReply),
        EventKind::Fired { timer: "decision timeout" } => (None, Sign::InDoubt),
        EventKind::Noted(ProtocolEvent::Other("outcomes differ", _)) => (None, Sign::SeesConflict),
        _ => return Notice::common(record),
    };
    Notice::at(record, blamed, sign)
}

/// Says what part a message plays. `Prepare` and `Commit` each request a reply from every
/// participant, which the UI counts. A caption appears on the last reply.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    // Every message starts with its transaction. Only in `Prepare` do a key and a value follow.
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

/// Returns the value that a `Prepare` asks to write, so that the UI can name it.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let Message::Prepare(_, write) = message.downcast_ref()? else { return None };
    Some(Contents::about([Item::value(write.value)]))
}

fn is_saving_outcome(moment: &Moment<'_>, node: u16, transaction: CallId) -> bool {
    let Some(states) = moment.states::<super::TwoPhaseCommit>() else { return false };
    states.state(node).deferred_events.contains_outcome(transaction)
}
