//! Describes three-phase commit to the UI and the analysis code, which work with any protocol.
//!
//! `FACTS` is a table of properties and callbacks. The callbacks interpret a `Record`, which is one
//! event in the trace, or a `MessageSummary`, which is a message's kind and up to four of its
//! fields. `trusted_timers` are the timeouts on which safety depends, and `turn` is the message
//! field that holds the round number.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{Address, CallId, EventKind, MessageSummary, ProtocolEvent, Record, Role};

use super::message::{Condition, Message};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;
use crate::protocols::common::transaction_participant;
use crate::protocols::facts::{Facts, Leadership, Notice, Sign, TimerPurpose};
use crate::protocols::message_facts::{MessageFacts, Payload, Purpose, Tally};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Coordinator, Role::Participant],
    diagram: super::diagram::diagram,
    leadership: Leadership::Fixed,
    reads_clock: false,
    notices,
    runs_transactions: true,
    is_saving_outcome,
    timers: &[
        ("vote timeout", TimerPurpose::Votes),
        ("decision timeout", TimerPurpose::Silence),
        ("acknowledgement timeout", TimerPurpose::Resend),
    ],
    contents,
    label: super::message::label,
    message,
    timer_names: &[
        "vote timeout",
        "pre-commit timeout",
        "acknowledgement timeout",
        "decision timeout",
        "state timeout",
    ],
    trusted_timers: &["pre-commit timeout", "decision timeout", "state timeout"],
    deciding_fields: &["turn"],
    topic: Topic::of_transaction,
    waits: &[
        ("vote timeout", "votes"),
        ("pre-commit timeout", "acks"),
        ("decision timeout", "the decision"),
        ("state timeout", "the others' states"),
    ],
    ..Facts::NEUTRAL
};

/// Returns the fault that a node notices in a record, if any: a missing reply, an overdue decision,
/// or an outcome that contradicts its own.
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

/// Says which transaction a message belongs to, and either which set of replies it counts towards
/// (`tally`) or that it is sent only when something has gone wrong.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    // Every summary starts with the transaction. Only `Prepare` continues with a key and a value.
    let [client, serial, key, value] = message.values;
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Prepare" => {
            facts.tally = Some(Tally::VoteRequest);
            facts.payload = Some(Payload::Write { key, value });
        }
        "VoteYes" => facts.tally = Some(Tally::Reply { caption: "all voted yes" }),
        "PreCommit" | "Commit" => facts.tally = Some(Tally::AckRequest),
        "PreAck" | "Ack" => facts.tally = Some(Tally::Reply { caption: "all acknowledged" }),
        "VoteNo" | "Abort" | "DecisionRequest" | "StillInDoubt" => {
            facts.purpose = Purpose::Recovery;
        }
        "StateRequest" | "StateReply" | "StateRecovering" => facts.purpose = Purpose::Recovery,
        _ => {}
    }
    facts.transaction = Some((Address::Client(client as u16), serial as u32));
    facts
}

/// Lists the value in a `Prepare`, or the phase in a participant's state report, so that the UI can
/// name it.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    match message.downcast_ref()? {
        Message::Prepare(_, write) => Some(Contents::about([Item::value(write.value)])),
        Message::StateReply(_, _, Condition::Operational(phase) | Condition::Recovering(phase)) => {
            let is_in_doubt = *phase == transaction_participant::Phase::Voted;
            let phase_name = if is_in_doubt { "in doubt" } else { "pre-commit" };
            Some(Contents::details([Item::word(phase_name)]))
        }
        _ => None,
    }
}

fn is_saving_outcome(moment: &Moment<'_>, node: u16, transaction: CallId) -> bool {
    let Some(states) = moment.states::<super::ThreePhaseCommit>() else { return false };
    states.state(node).deferred_events.contains_outcome(transaction)
}
