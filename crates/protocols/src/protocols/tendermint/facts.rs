//! The facts that Tendermint declares to the rest of the program.
//!
//! The UI and the analysis of a run know no protocol, so they call the functions in `FACTS` to
//! interpret its messages and trace. A `Record` is one event in the trace, and a `Moment` is the
//! state of the cluster at one time. A `MessageSummary` is a message's kind and up to four numbers,
//! which `message.rs` names. [`Facts`] documents each field.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{EventKind, MessageSummary, ProtocolEvent, Record, Role};

use super::message::{Message, PROPOSAL, is_nil_vote};
use crate::protocols::common::blocks_and_mempool::{self, BlockId};
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{
    Facts, Leadership, Notice, Proposal, Quorum, Sign, TimerPurpose, has_kind,
};
use crate::protocols::message_facts::{Claim, MessageFacts, Purpose, Tally};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Proposer, Role::Validator],
    diagram: super::diagram::diagram,
    leadership: Leadership::Rotating,
    replicates_log: true,
    reads_clock: false,
    proposal,
    notices,
    timers: &[
        ("propose timeout", TimerPurpose::Silence),
        ("prevote timeout", TimerPurpose::Step),
        ("precommit timeout", TimerPurpose::Step),
    ],
    contents,
    label: super::message::label,
    message,
    timer_names: &["propose timeout", "prevote timeout", "precommit timeout", "resend"],
    deciding_fields: &["round"],
    epoch,
    detailed_diagram: super::diagram::detailed_diagram,
    topic,
    waits: &[
        ("propose timeout", "a proposal"),
        ("prevote timeout", "prevotes to agree"),
        ("precommit timeout", "the end of the round"),
    ],
    ..Facts::NEUTRAL
};

/// Returns the activity that a sent message belongs to, by which the UI groups messages: one
/// height, or background retransmission.
fn topic(record: &Record) -> Option<Topic> {
    let EventKind::Sent { detail, .. } = &record.what else { return None };
    if message(detail, None).purpose == Purpose::Background {
        return Some(Topic::Background);
    }
    Some(Topic::Instance("height", field(record, "height")?))
}

/// Returns the quorum for a cluster of `nodes` validators, all of which vote.
pub(crate) fn quorum(nodes: u16) -> Quorum {
    Quorum::of_all(nodes, blocks_and_mempool::quorum(nodes).into())
}

/// Extracts the proposal from a `Proposal` message. Two that differ only in their digests show that
/// the proposer equivocated.
fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [sequence, epoch, digest, _] = message.values;
    has_kind(message, &PROPOSAL).then_some(Proposal { sequence, epoch, digest })
}

/// Returns what a node noticed if the record is a sign of a fault, and which node it blames.
///
/// `Contained` means that the safeguard `by` caught a fault in data from the node `from`.
fn notices(record: &Record) -> Option<Notice> {
    let (suspect, sign) = match record.what {
        EventKind::Fired { timer: "propose timeout" | "prevote timeout" | "precommit timeout" } => {
            (None, Sign::RoundTimedOut)
        }
        EventKind::Noted(ProtocolEvent::Contained { by: "signature" | "validity check", from }) => {
            (Some(from), Sign::RejectsMessage)
        }
        EventKind::Noted(ProtocolEvent::Contained { by: "hash chain", from }) => {
            (Some(from), Sign::DetectsCorruption)
        }
        EventKind::Noted(ProtocolEvent::Other("the chain forks", _)) => (None, Sign::SeesConflict),
        _ => return Notice::common(record),
    };
    Notice::at(record, suspect, sign)
}

/// Classifies a message: why it is sent (`purpose`), how it counts towards a quorum (`tally`), and
/// the block that it vouches for (`claim`), which a correct node gives to every peer alike.
fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    // `Claim::after` takes the number of fields before the block: height and round, or only height.
    match message.kind.name {
        "Proposal" => facts.claim = Some(Claim::after(2, message)),
        "Prevote" | "Precommit" => {
            let tally = Tally::Broadcast { caption: "quorum reached", counts_proposer: false };
            // The UI tallies only votes for a block, although nil votes can form a quorum too.
            facts.tally = if is_nil_vote(message) { None } else { Some(tally) };
            facts.claim = Some(Claim::after(2, message));
        }
        "Testimony" => {
            facts.purpose = Purpose::Recovery;
            facts.claim = Some(Claim::after(1, message));
        }
        "Status" | "Known" => facts.purpose = Purpose::Background,
        _ => {}
    }

    facts
}

/// Lists the blocks in a message, so that the UI can name them. Returns `None` if the message is of
/// another protocol or has nothing to name.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    Some(match message.downcast_ref()? {
        Message::Propose(proposal) => Contents::about([proposal.value().block.item()]),
        Message::Vote(vote) => {
            Contents::about([vote_item(vote.value().height, vote.value().block)])
        }
        Message::Testimony { commit, .. } => Contents::about([commit.block.item()]),
        Message::Decisions(commits) => {
            Contents::details(commits.iter().map(|commit| commit.block.item()))
        }
        Message::Status { .. } | Message::Known { .. } | Message::Garbled => return None,
    })
}

/// Identifies for the UI what a vote is for: a block, or nil (no block) for `None`.
pub(super) fn vote_item(height: u64, block: Option<BlockId>) -> Item {
    block.map_or(Item::word("nil"), |id| Item::Block { hash: id.0, height })
}

/// Returns the validator's round. Between two heights it is in no round.
fn epoch(moment: &Moment<'_>, node: u16) -> Option<(&'static str, u64)> {
    let state = moment.states::<super::Tendermint>()?.state(node);
    state.has_round_started.then_some(("round", state.round))
}
