//! The facts that Multi-Paxos declares to the rest of the program.

use std::any::Any;

use super::MultiPaxosSpec;
use super::message::Message;
use super::message::{ACCEPT, PROMISE};
use crate::protocols::common::kv_store::Command;
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::{Facts, Leadership, Proposal, Quorum, TimerPurpose, is};
use crate::protocols::message_facts::{MessageFacts, Payload, Phase, Purpose, Tally};
use crate::sim::names::{Contents, Item};
use crate::sim::{MessageSummary, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Follower, Role::Candidate, Role::Leader],
    diagram: super::diagram::diagram,
    leadership: Leadership::Stable,
    replicates_log: true,
    reads_clock: false,
    timers: &[("election timeout", TimerPurpose::Election), ("heartbeat", TimerPurpose::Heartbeat)],
    is_granted_vote: |message| is(message, &PROMISE),
    proposal,
    contents,
    label: super::message::label,
    message,
    timer_names: &["election timeout", "heartbeat"],
    deciding_fields: &["ballot", "promised", "slot"],
    own_state: super::diagram::own_state,
    topic: Topic::of_log_entry,
    waits: &[("election timeout", "a leader's heartbeat")],
    ..Facts::NEUTRAL
};

/// Returns the quorum of phase 2 for requests, because only a new leader runs phase 1.
pub(crate) fn quorum(spec: &MultiPaxosSpec, nodes: u16) -> Quorum {
    let sizes = spec.quorums(nodes);
    let phases @ [prepare, accept] = [sizes.prepare, sizes.accept].map(usize::from);
    Quorum { to_elect: prepare, phases, ..Quorum::of_all(nodes, accept) }
}

fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [epoch, sequence, digest, _] = message.values;
    is(message, &ACCEPT).then_some(Proposal { sequence, epoch, digest })
}

fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    if message.kind.name == "Heartbeat" {
        facts.commit_index = Some(message.values[1]);
    }
    match message.kind.name {
        "Prepare" => facts.tally = Some(Tally::Request(Phase::Query)),
        "Promise" => facts.tally = Some(Tally::Reply { caption: "quorum of promises" }),
        "Accept" => {
            facts.tally = Some(Tally::Request(Phase::Store));
            facts.payload = Some(Payload::Cause);
        }
        "Accepted" => facts.tally = Some(Tally::Reply { caption: "quorum: chosen" }),
        "Heartbeat" => facts.purpose = Purpose::Heartbeat,
        _ => {}
    }
    facts
}

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let item =
        |command: Option<Command>| command.map_or(Item::word("no-op"), |it| Item::of_op(it.op));
    match message.downcast_ref()? {
        Message::Accept { command, .. } => Some(Contents::about([item(*command)])),
        Message::Promise { accepted: entries, .. } | Message::Teach { entries } => {
            Some(Contents::details(entries.as_slice().iter().map(move |(_, it)| item(it.command))))
        }
        _ => None,
    }
}
