//! The facts that `HotStuff` declares to the rest of the program.

use super::message::PREPARE;
use crate::protocols::common::blocks_and_mempool;
use crate::protocols::facts::{
    Facts, Leadership, Notice, Proposal, Quorum, Sign, TimerPurpose, is,
};
use crate::protocols::message_facts::{Claim, MessageFacts, Phase, Purpose, Tally};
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
    label: super::message::label,
    message,
    timer_names: &["view timeout", "retry"],
    ..Facts::NEUTRAL
};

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
