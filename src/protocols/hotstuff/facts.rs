//! The facts that `HotStuff` declares to the rest of the program.

use std::any::Any;

use super::message::Message;
use super::message::PREPARE;
use crate::protocols::common::blocks_and_mempool;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{
    Facts, Leadership, Notice, Proposal, Quorum, Sign, TimerPurpose, is,
};
use crate::protocols::message_facts::{Claim, MessageFacts, Phase, Purpose, Tally};
use crate::sim::names::{Contents, Item};
use crate::sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Proposer, Role::Validator],
    diagram: super::diagram::diagram,
    leadership: Leadership::Rotating,
    replicates_log: true,
    reads_clock: false,
    proposal,
    notices,
    timers: &[("view timeout", TimerPurpose::View)],
    contents,
    label: super::message::label,
    message,
    timer_names: &["view timeout", "retry"],
    deciding_fields: &["view"],
    own_state: super::diagram::own_state,
    topic,
    waits: &[("view timeout", "the leader")],
    ..Facts::NEUTRAL
};

fn topic(record: &Record) -> Option<Topic> {
    let EventKind::Sent { detail, .. } = &record.what else { return None };
    // A replica sends this as it leaves a view, which may be long before the next has a request.
    let is_handover = detail.kind.name == "NewView";
    Some(match field(record, "view")?.saturating_sub(is_handover.into()) {
        0 => Topic::Background,
        view => Topic::Instance("view", view),
    })
}

pub(crate) fn quorum(nodes: u16) -> Quorum {
    Quorum::of_all(nodes, blocks_and_mempool::quorum(nodes).into())
}

fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [view, digest, ..] = message.values;
    is(message, &PREPARE).then_some(Proposal { sequence: view, epoch: view, digest })
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Fired { timer: "view timeout" } => (None, Sign::ViewTimedOut),
        EventKind::Noted(ProtocolEvent::Contained { by: "signature" | "validity check", from }) => {
            (Some(from), Sign::RejectsMessage)
        }
        EventKind::Noted(ProtocolEvent::Contained { by: "hash chain", from }) => {
            (Some(from), Sign::DetectsCorruption)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Prepare" | "PreCommit" | "Commit" => facts.tally = Some(Tally::Request(Phase::Store)),
        "PrepareVote" | "PreCommitVote" | "CommitVote" => {
            facts.tally = Some(Tally::Reply { caption: "quorum reached" });
        }
        // Unlike in PBFT, every view begins with this message, even if none has failed.
        "NewView" => facts.purpose = Purpose::Background,
        "Timeout" => facts.purpose = Purpose::Recovery,
        _ => {}
    }
    if message.kind.fields.starts_with(&["view", "block"]) {
        facts.claim = Some(Claim::after(1, message));
    }
    facts
}

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    Some(match message.downcast_ref()? {
        Message::Prepare { block, .. } => Contents::about([block.item()]),
        Message::Vote(vote) => Contents::about([Item::Hash(vote.value().block.0)]),
        Message::Certified(certificate) => Contents::about([certificate.block.item()]),
        Message::NewView { high, .. } => Contents::details(high.iter().map(|it| it.block.item())),
        Message::Decided { blocks, proof, entry } => {
            let evidence = (proof.is_some() || entry.is_some()).then_some(Item::word("proof"));
            Contents::details(blocks.iter().map(|it| it.item()).chain(evidence))
        }
        Message::Timeout { .. } | Message::Fetch { .. } | Message::Garbled => return None,
    })
}
