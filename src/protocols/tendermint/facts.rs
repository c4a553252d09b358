//! The facts that Tendermint declares to the rest of the program.

use super::message::PROPOSAL;
use crate::protocols::common::blocks_and_mempool;
use crate::protocols::facts::{
    Facts, Leadership, Notice, Proposal, Quorum, Sign, TimerPurpose, is,
};
use crate::protocols::message_facts::{Claim, MessageFacts, Purpose, Tally};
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
    label: super::message::label,
    message,
    timer_names: &["propose timeout", "prevote timeout", "precommit timeout", "resend"],
    ..Facts::NEUTRAL
};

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
