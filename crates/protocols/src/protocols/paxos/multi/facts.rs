//! The facts that Multi-Paxos declares to the rest of the program.
//!
//! The UI and the analysis of a run work for every protocol. They learn about this one from
//! `FACTS`, a table of constants and callbacks whose fields are documented on `Facts`. A
//! `MessageSummary` is a message as the trace has it: its kind and up to four of its fields.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{MessageSummary, Role};

use super::MultiPaxosSpec;
use super::message::{ACCEPT, Message, PROMISE};
use crate::protocols::common::kv_store::Command;
use crate::protocols::common::topic::Topic;
use crate::protocols::facts::{Facts, Leadership, Proposal, Quorum, TimerPurpose, has_kind};
use crate::protocols::message_facts::{MessageFacts, Payload, Phase, Purpose, Tally};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Follower, Role::Candidate, Role::Leader],
    diagram: super::diagram::diagram,
    leadership: Leadership::Stable,
    replicates_log: true,
    reads_clock: false,
    timers: &[("election timeout", TimerPurpose::Election), ("heartbeat", TimerPurpose::Heartbeat)],
    is_granted_vote: |message| has_kind(message, &PROMISE),
    proposal,
    contents,
    label: super::message::label,
    message,
    timer_names: &["election timeout", "heartbeat"],
    deciding_fields: &["ballot", "promised", "slot"],
    detailed_diagram: super::diagram::detailed_diagram,
    topic: Topic::of_log_entry,
    waits: &[("election timeout", "a leader's heartbeat")],
    ..Facts::NEUTRAL
};

/// Returns the quorum sizes. A request needs only the quorum of phase 2, because phase 1 runs only
/// to elect a leader.
pub(crate) fn quorum(spec: &MultiPaxosSpec, nodes: u16) -> Quorum {
    let sizes = spec.quorums(nodes);
    let prepare = usize::from(sizes.prepare);
    let accept = usize::from(sizes.accept);
    Quorum { to_elect: prepare, phases: [prepare, accept], ..Quorum::of_all(nodes, accept) }
}

/// Returns what an `Accept` proposes. The request's serial number serves as the command's digest.
fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [ballot, slot, serial, _] = message.values;
    has_kind(message, &ACCEPT).then_some(Proposal { sequence: slot, epoch: ballot, digest: serial })
}

/// Says what part a message plays. `Prepare` and `Accept` each request a quorum of replies, which
/// the UI counts. A caption appears on the reply that completes the quorum.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Prepare" => facts.tally = Some(Tally::Request(Phase::Query)),
        "Promise" => facts.tally = Some(Tally::Reply { caption: "quorum of promises" }),
        "Accept" => {
            facts.tally = Some(Tally::Request(Phase::Store));
            // The summary has no room for the write, so refer to the event that caused the message.
            facts.payload = Some(Payload::Cause);
        }
        "Accepted" => facts.tally = Some(Tally::Reply { caption: "quorum: chosen" }),
        "Heartbeat" => {
            let [_ballot, decided, ..] = message.values;
            facts.commit_index = Some(decided);
            facts.purpose = Purpose::Heartbeat;
        }
        _ => {}
    }
    facts
}

/// Lists the commands in a message, so that the UI can name them. An `Accept` is about its one
/// command. The entries in a promise or a catch-up reply (`Teach`) are only details, which are
/// worth naming if a fault has altered them.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    match message.downcast_ref()? {
        Message::Accept { command, .. } => Some(Contents::about([command_item(*command)])),
        Message::Promise { accepted: entries, .. } | Message::Teach { entries } => {
            Some(Contents::details(
                entries.as_slice().iter().map(|(_, entry)| command_item(entry.command)),
            ))
        }
        _ => None,
    }
}

fn command_item(command: Option<Command>) -> Item {
    command.map_or(Item::word("no-op"), |command| Item::of_op(command.op))
}
