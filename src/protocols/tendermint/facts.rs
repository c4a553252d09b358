//! The facts that Tendermint declares to the rest of the program.

use std::any::Any;

use super::message::Message;
use super::message::PROPOSAL;
use crate::protocols::common::blocks_and_mempool;
use crate::protocols::common::blocks_and_mempool::BlockId;
use crate::protocols::common::diagram::Moment;
use crate::protocols::common::topic::{Topic, field};
use crate::protocols::facts::{
    Facts, Leadership, Notice, Proposal, Quorum, Sign, TimerPurpose, is,
};
use crate::protocols::message_facts::{Claim, MessageFacts, Purpose, Tally};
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
    own_state: super::diagram::own_state,
    topic,
    waits: &[
        ("propose timeout", "a proposal"),
        ("prevote timeout", "prevotes to agree"),
        ("precommit timeout", "the end of the round"),
    ],
    ..Facts::NEUTRAL
};

fn topic(record: &Record) -> Option<Topic> {
    let EventKind::Sent { detail, .. } = &record.what else { return None };
    if message(detail, None).purpose == Purpose::Background {
        return Some(Topic::Background);
    }
    Some(Topic::Instance("height", field(record, "height")?))
}

pub(crate) fn quorum(nodes: u16) -> Quorum {
    Quorum::of_all(nodes, blocks_and_mempool::quorum(nodes).into())
}

fn proposal(message: &MessageSummary) -> Option<Proposal> {
    let [sequence, epoch, digest, _] = message.values;
    is(message, &PROPOSAL).then_some(Proposal { sequence, epoch, digest })
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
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
    Notice::at(record, of, sign)
}

fn message(message: &MessageSummary, _: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    match message.kind.name {
        "Proposal" => facts.claim = Some(Claim::after(2, message)),
        "Prevote" | "Precommit" => {
            let vote = Tally::Broadcast { caption: "quorum reached", counts_proposer: false };
            let is_nil = message.values[2] == 0;
            facts.tally = (!is_nil).then_some(vote);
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

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    Some(match message.downcast_ref()? {
        Message::Propose(proposal) => Contents::about([proposal.value().block.item()]),
        Message::Vote(vote) => {
            Contents::about([vote_item(vote.value().height, vote.value().block)])
        }
        Message::Testimony { commit, .. } => Contents::about([commit.block.item()]),
        Message::Decisions(commits) => Contents::details(commits.iter().map(|it| it.block.item())),
        Message::Status { .. } | Message::Known { .. } | Message::Garbled => return None,
    })
}

pub(super) fn vote_item(height: u64, block: Option<BlockId>) -> Item {
    block.map_or(Item::word("nil"), |id| Item::Block { hash: id.0, height })
}

/// Between two heights a validator is in no round.
fn epoch(moment: &Moment<'_>, node: u16) -> Option<(&'static str, u64)> {
    let state = moment.states::<super::Tendermint>()?.state(node);
    state.begun.then_some(("round", state.round))
}
