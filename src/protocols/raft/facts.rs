//! The facts that Raft declares to the rest of the program.

use std::any::Any;

use super::Raft;
use super::RaftSpec;
use super::log::Entry;
use super::message::Message;
use super::message::{APPEND_REFUSAL, HEARTBEAT, PRE_VOTE_REPLY, VOTE};
use crate::mechanisms::rules;
use crate::protocols::common::diagram::{Moment, Storage};
use crate::protocols::common::kv_store::Command;
use crate::protocols::common::topic::Topic;
use crate::protocols::common::vote_set::majority;
use crate::protocols::facts::{Facts, Leadership, Notice, Quorum, Sign, TimerPurpose, is};
use crate::protocols::message_facts::{MessageFacts, Payload, Phase, Purpose, Tally};
use crate::sim::Op;
use crate::sim::names::{Contents, Item};
use crate::sim::{Address, EventKind, MessageSummary, ProtocolEvent, Record, Role};

pub(crate) static FACTS: Facts = Facts {
    roles: &[Role::Follower, Role::PreCandidate, Role::Candidate, Role::Leader, Role::Listener],
    leadership: Leadership::Stable,
    replicates_log: true,
    timers: &[("election timeout", TimerPurpose::Election), ("heartbeat", TimerPurpose::Heartbeat)],
    is_granted_vote,
    notices,
    storage,
    contents,
    label: super::message::label,
    message,
    timer_names: &["election timeout", "heartbeat", "check quorum"],
    rules: &[rules::LEADER_NO_OP, rules::COMMIT_OWN_TERM],
    deciding_fields: &["term"],
    own_state: super::diagram::own_state,
    topic: Topic::of_log_entry,
    waits: &[("election timeout", "a leader's heartbeat")],
    ..Facts::NEUTRAL
};

/// Returns a majority of the initial members.
pub(crate) fn quorum(spec: &RaftSpec, nodes: u16) -> Quorum {
    if spec.members.is_empty() {
        return quorum_of((1..=nodes).map(Address::Node).collect());
    }
    quorum_of(spec.members.first().iter().map(Address::Node).collect())
}

/// Returns a majority of the given members.
pub(crate) fn quorum_of(voters: Vec<Address>) -> Quorum {
    let needed = usize::from(majority(voters.len() as u16));
    Quorum { voters, needed, to_read: needed, to_elect: needed, phases: [needed; 2] }
}

fn storage(moment: &Moment<'_>, node: u16) -> Option<Storage> {
    let write = |entry: &Entry| match entry.command?.op {
        Op::Write { key, value } => Some((key, value)),
        Op::Read { .. } => None,
    };
    let states = moment.states::<Raft>()?;
    let (state, disk) = (states.state(node), states.stable(node));
    let log = state
        .log
        .iter()
        .zip(1..)
        .filter_map(|(it, index)| Some((write(it)?.1, index <= state.commit)));
    Some(Storage {
        log: Some(log.collect()),
        has_commit: None,
        on_disk: Some(disk.iter().flat_map(|it| it.log.iter()).filter_map(write).collect()),
        vote: disk.and_then(|it| Some((it.vote?, it.term))),
    })
}

fn is_granted_vote(message: &MessageSummary) -> bool {
    match message.values {
        [_, granted, ..] if is(message, &VOTE) => granted == 1,
        [_, _, granted, _] => is(message, &PRE_VOTE_REPLY) && granted == 1,
    }
}

fn notices(record: &Record) -> Option<Notice> {
    let (of, sign) = match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by: "check quorum", .. }) => {
            (None, Sign::LostQuorum)
        }
        EventKind::Noted(ProtocolEvent::Other("another leader", _)) => (None, Sign::SeesConflict),
        _ => return Notice::common(record),
    };
    Notice::at(record, of, sign)
}

fn message(message: &MessageSummary, cause: Option<&MessageSummary>) -> MessageFacts {
    let responds_to = |kind| cause.is_some_and(|cause| is(cause, kind));
    let mut facts = MessageFacts::default();
    let commit = message.kind.fields.iter().position(|it| *it == "commit");
    facts.commit_index = commit.map(|place| message.values[place]);
    match message.kind.name {
        "PreVote" => facts.tally = Some(Tally::Request(Phase::Query)),
        "RequestVote" => {
            facts.tally = Some(Tally::Request(Phase::Query));
            facts.candidacy = Some(message.values[0]);
        }
        "Vote" | "PreVoteReply" => {
            let caption = if is(message, &VOTE) { "quorum: elected" } else { "quorum reached" };
            facts.tally = is_granted_vote(message).then_some(Tally::Reply { caption });
            facts.is_label_complete = true;
        }
        "AppendEntries" if responds_to(&APPEND_REFUSAL) => facts.purpose = Purpose::Upkeep,
        "AppendEntries" => {
            let is_for_client = cause.is_some_and(|cause| cause.asks().is_some());
            facts.tally = is_for_client.then_some(Tally::Request(Phase::Store));
            facts.payload = Some(Payload::Cause);
        }
        "AppendReply" if responds_to(&HEARTBEAT) => facts.purpose = Purpose::Background,
        "AppendReply" => {
            facts.purpose = Purpose::Acknowledgement;
            facts.tally = Some(Tally::Reply { caption: "quorum: committed" });
        }
        "AppendRefusal" if cause.is_some_and(|it| it.values[0] < message.values[0]) => {
            facts.purpose = Purpose::Recovery;
            facts.remark = Some("stale term");
        }
        // Unless the term was stale, reordered messages left a gap that the next append fills.
        "AppendRefusal" => {
            facts.purpose = Purpose::Background;
            facts.remark = cause.map(|_| "log mismatch");
        }
        "Heartbeat" => facts.purpose = Purpose::Heartbeat,
        _ => {}
    }
    facts
}

fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let Message::AppendEntries { entries, .. } = message.downcast_ref()? else { return None };
    let commands = || entries.as_slice().iter().filter_map(|entry| entry.command);
    let writes_first =
        commands().filter(Command::writes).chain(commands().filter(|it| !it.writes()));
    Some(Contents::about(writes_first.map(|it| Item::of_op(it.op))))
}
