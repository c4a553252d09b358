//! The facts that `HotStuff` declares to the rest of the program.
//!
//! The UI and the analysis of a run know no protocol, so they call the functions in `FACTS` to
//! interpret its messages and trace. A `Record` is one event in the trace, and a `Moment` is the
//! state of the cluster at one time. A `MessageSummary` is a message's kind and up to four numbers,
//! which `message.rs` names. [`Facts`] documents each field.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

use super::message::{Message, PREPARE};
use crate::protocols::common::blocks_and_mempool;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{
    Facts, Leadership, Notice, Proposal, Quorum, Sign, TimerPurpose, has_kind,
};
use crate::protocols::message_facts::{Claim, MessageFacts, Phase, Purpose, Tally};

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
    detailed_diagram: super::diagram::detailed_diagram,
    topic,
    waits: &[("view timeout", "the leader")],
    ..Facts::NEUTRAL
};

/// Returns the view that a sent message belongs to, by which the UI groups messages.
fn topic(record: &Record) -> Option<Topic> {
    let EventKind::Sent { detail, .. } = &record.what else { return None };
    let mut view = field(record, "view")?;
    // A replica sends `NewView` as it leaves a view, which may be long before the next has a
    // request. So the message belongs to the view before the one that it names.
    if detail.kind.name == "NewView" {
        view = view.saturating_sub(1);
    }
    // Views start at 1, so the `NewView` for view 1 has no earlier view to belong to.
    Some(if view == 0 { Topic::Background } else { Topic::Instance("view", view) })
}

/// Returns the quorum for a cluster of `nodes` replicas, all of which vote.
pub(crate) fn quorum(nodes: u16) -> Quorum {
    Quorum::of_all(nodes, blocks_and_mempool::quorum(nodes).into())
}

/// Extracts the proposal from a `Prepare` message. Two that differ only in their digests show that
/// the leader equivocated.
fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [view, digest, ..] = message.values;
    has_kind(message, &PREPARE).then_some(Proposal { sequence: view, epoch: view, digest })
}

/// Returns what a node noticed if the record is a sign of a fault, and which node it blames.
///
/// `Contained` means that the safeguard `by` caught a fault in data from the node `from`.
fn notices(record: &Record) -> Option<Notice> {
    let (suspect, sign) = match record.what {
        EventKind::Fired { timer: "view timeout" } => (None, Sign::ViewTimedOut),
        EventKind::Noted(ProtocolEvent::Contained { by: "signature" | "validity check", from }) => {
            (Some(from), Sign::RejectsMessage)
        }
        EventKind::Noted(ProtocolEvent::Contained { by: "hash chain", from }) => {
            (Some(from), Sign::DetectsCorruption)
        }
        _ => return Notice::common(record),
    };
    Notice::at(record, suspect, sign)
}

/// Classifies a message: why it is sent (`purpose`), how it counts towards a quorum (`tally`), and
/// the block that it vouches for (`claim`), which a correct node gives to every peer alike.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        // Each of the leader's broadcasts asks a quorum to accept a block, as a write does.
        "Prepare" | "PreCommit" | "Commit" => facts.tally = Some(Tally::Request(Phase::Store)),
        "PrepareVote" | "PreCommitVote" | "CommitVote" => {
            facts.tally = Some(Tally::Reply { caption: "quorum reached" });
        }
        // Unlike in PBFT, every view begins with this message, even if none has failed.
        "NewView" => facts.purpose = Purpose::Background,
        "Timeout" => facts.purpose = Purpose::Recovery,
        _ => {}
    }
    // The claim is the block, which follows the one field that says what it is about: the view.
    if message.kind.fields.starts_with(&["view", "block"]) {
        facts.claim = Some(Claim::after(1, message));
    }
    facts
}

/// Lists the blocks in a message, so that the UI can name them. Returns `None` if the message is of
/// another protocol or has nothing to name.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    Some(match message.downcast_ref()? {
        Message::Prepare { block, .. } => Contents::about([block.item()]),
        Message::Vote(vote) => Contents::about([Item::Hash(vote.value().block.0)]),
        Message::Certified(certificate) => Contents::about([certificate.block.item()]),
        Message::NewView { high, .. } => {
            Contents::details(high.iter().map(|certificate| certificate.block.item()))
        }
        Message::Decided { blocks, proof, entry } => {
            let evidence = (proof.is_some() || entry.is_some()).then_some(Item::word("proof"));
            Contents::details(blocks.iter().map(|block| block.item()).chain(evidence))
        }
        Message::Timeout { .. } | Message::Fetch { .. } | Message::Garbled => return None,
    })
}
