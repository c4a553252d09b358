//! The facts that single-decree Paxos declares to the rest of the program.
//!
//! The UI and the analysis of a run work for every protocol. They learn about this one from
//! `FACTS`, a table of constants and callbacks whose fields are documented on `Facts`. The
//! callbacks read a `Record`, which is one event in the trace, or a `MessageSummary`, which is a
//! message's kind and up to four of its fields.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{EventKind, MessageSummary, Record, Role};

use super::PaxosSpec;
use super::message::{ACCEPT, Message, PROMISE, PROMISE_BOUND};
use crate::mechanisms::rules;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{
    Facts, Notice, Proposal, Quorum, RefusedWrite, Sign, TimerPurpose, has_kind,
};
use crate::protocols::message_facts::{Claim, MessageFacts, Payload, Phase, Tally};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Proposer, Role::Acceptor],
    diagram: super::diagram::diagram,
    refused_write: RefusedWrite::Correct,
    reads_clock: false,
    decides_once: true,
    // `PROMISE_BOUND` is a promise that also reports an accepted proposal.
    is_granted_vote: |message| has_kind(message, &PROMISE) || has_kind(message, &PROMISE_BOUND),
    proposal,
    notices,
    timers: &[("round timeout", TimerPurpose::Step)],
    contents,
    label: super::message::label,
    message,
    timer_names: &["round timeout", "back-off"],
    rules: &[
        rules::STORE_BALLOT,
        rules::ADOPT_HIGHEST,
        rules::COMPARE_BALLOTS,
        rules::CHECK_PROMISE,
    ],
    deciding_fields: &["ballot", "promised", "accepted"],
    detailed_diagram: super::diagram::detailed_diagram,
    // Group messages by ballot, so that the UI can show one ballot at a time.
    topic: |record| field(record, "ballot").map(|ballot| Topic::Instance("ballot", ballot)),
    waits: &[("round timeout", "a quorum")],
    ..Facts::NEUTRAL
};

/// Returns the larger of the two phases' quorums, because every write runs both phases.
pub(crate) fn quorum(spec: &PaxosSpec, nodes: u16) -> Quorum {
    let sizes = spec.quorums(nodes);
    let prepare = usize::from(sizes.prepare);
    let accept = usize::from(sizes.accept);
    Quorum {
        to_elect: prepare,
        phases: [prepare, accept],
        ..Quorum::of_all(nodes, prepare.max(accept))
    }
}

/// Returns what an `Accept` proposes. There is only one decision, so its sequence number is 1.
fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [ballot, value, ..] = message.values;
    has_kind(message, &ACCEPT).then_some(Proposal { sequence: 1, epoch: ballot, digest: value })
}

/// Recognises a node that notices a fault. In Paxos, that is a proposer whose round times out. It
/// does not blame any particular node.
fn notices(record: &Record) -> Option<Notice> {
    match record.what {
        EventKind::Fired { timer: "round timeout" } => {
            Notice::at(record, None, Sign::RoundTimedOut)
        }
        _ => Notice::common(record),
    }
}

/// Says what part a message plays. `Prepare` and `Accept` each request a quorum of replies, which
/// the UI counts. A caption appears on the reply that completes the quorum.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Prepare" => facts.tally = Some(Tally::Request(Phase::Query)),
        "Promise" => facts.tally = Some(Tally::Reply { caption: "quorum of promises" }),
        "Accept" => facts.tally = Some(Tally::Request(Phase::Store)),
        "Accepted" => facts.tally = Some(Tally::Reply { caption: "quorum: chosen" }),
        _ => {}
    }
    // A message with a value makes a claim about the ballot in its first field. A node that claims
    // different values to different peers is equivocating.
    if let Some(index) = message.kind.fields.iter().position(|field| *field == "value") {
        let value = message.values[index];
        facts.payload = Some(Payload::Value(value));
        facts.claim = Some(Claim { instance_fields: 1, value });
    }
    facts
}

/// Returns the proposed value in a message, if it has one, so that the UI can name it.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let (Message::Accept(proposal)
    | Message::Accepted(proposal)
    | Message::Learn(proposal)
    | Message::Promise { accepted: Some(proposal), .. }) = message.downcast_ref()?
    else {
        return None;
    };
    Some(Contents::about([Item::value(proposal.value.value)]))
}
