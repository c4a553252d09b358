//! The facts that single-decree Paxos declares to the rest of the program.

use std::any::Any;

use super::PaxosSpec;
use super::message::Message;
use super::message::{ACCEPT, PROMISE, PROMISE_BOUND};
use crate::mechanisms::rules;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{
    Facts, Notice, Proposal, Quorum, RefusedWrite, Sign, TimerPurpose, is,
};
use crate::protocols::message_facts::{Claim, MessageFacts, Payload, Phase, Tally};
use crate::sim::names::{Contents, Item};
use crate::sim::{EventKind, MessageSummary, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Proposer, Role::Acceptor],
    diagram: super::diagram::diagram,
    refused_write: RefusedWrite::Correct,
    reads_clock: false,
    decides_once: true,
    is_granted_vote: |message| is(message, &PROMISE) || is(message, &PROMISE_BOUND),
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
    own_state: super::diagram::own_state,
    topic: |record| field(record, "ballot").map(|it| Topic::Instance("ballot", it)),
    waits: &[("round timeout", "a quorum")],
    ..Facts::NEUTRAL
};

/// Returns the larger of the two phases' quorums, because every write runs both phases.
pub(crate) fn quorum(spec: &PaxosSpec, nodes: u16) -> Quorum {
    let sizes = spec.quorums(nodes);
    let phases @ [prepare, accept] = [sizes.prepare, sizes.accept].map(usize::from);
    Quorum { to_elect: prepare, phases, ..Quorum::of_all(nodes, prepare.max(accept)) }
}

fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [epoch, digest, ..] = message.values;
    is(message, &ACCEPT).then_some(Proposal { sequence: 1, epoch, digest })
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Fired { timer: "round timeout" } => (None, Sign::RoundTimedOut),
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Prepare" => facts.tally = Some(Tally::Request(Phase::Query)),
        "Promise" => facts.tally = Some(Tally::Reply { caption: "quorum of promises" }),
        "Accept" => facts.tally = Some(Tally::Request(Phase::Store)),
        "Accepted" => facts.tally = Some(Tally::Reply { caption: "quorum: chosen" }),
        _ => {}
    }
    if let Some(place) = message.kind.fields.iter().position(|field| *field == "value") {
        let value = message.values[place];
        facts.payload = Some(Payload::Value(value));
        facts.claim = Some(Claim { instance_fields: 1, value });
    }
    facts
}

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
