//! The facts that Raft declares to the rest of the program.
//!
//! The UI and the analyses work with any protocol, so they look up what is specific to Raft in
//! `FACTS`, a table of constants and callbacks. Most callbacks see only the trace, in which a
//! message is a `MessageSummary`: its kind and four numbers, laid out by `Message::detail`.

use std::any::Any;

use faultlab_sim::names::{Contents, Item};
use faultlab_sim::{Address, EventKind, MessageSummary, Op, ProtocolEvent, Record, Role};

use super::log::Entry;
use super::message::{APPEND_REFUSAL, HEARTBEAT, Message, PRE_VOTE_REPLY, VOTE};
use super::{Raft, RaftSpec};
use crate::mechanisms::rules;
use crate::protocols::common::diagram::{LoggedWrite, Storage};
use crate::protocols::common::kv_store::Command;
use crate::protocols::common::moment::Moment;
use crate::protocols::common::topic::Topic;
use crate::protocols::common::vote_set::majority;
use crate::protocols::facts::{Facts, Leadership, Notice, Quorum, Sign, TimerPurpose, has_kind};
use crate::protocols::message_facts::{MessageFacts, Payload, Phase, Purpose, Tally};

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
    detailed_diagram: super::diagram::detailed_diagram,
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
pub fn quorum_of(voters: Vec<Address>) -> Quorum {
    let needed = usize::from(majority(voters.len() as u16));
    Quorum { voters, needed, to_read: needed, to_elect: needed, phases: [needed; 2] }
}

/// Returns the writes in a node's log, and the writes and the vote on its disk.
fn storage(moment: &Moment<'_>, node: u16) -> Option<Storage> {
    let states = moment.states::<Raft>()?;
    let state = states.state(node);
    let disk = states.stable(node);

    let mut log = Vec::new();
    for (entry, index) in state.log.iter().zip(1..) {
        if let Some((_, value)) = written_key_and_value(entry) {
            let is_committed = index <= state.commit;
            log.push(LoggedWrite { value, is_committed });
        }
    }
    let disk_entries = disk.iter().flat_map(|disk| disk.log.iter());
    Some(Storage {
        log: Some(log),
        has_commit: None,
        on_disk: Some(disk_entries.filter_map(written_key_and_value).collect()),
        vote: disk.and_then(|disk| Some((disk.vote?, disk.term))),
    })
}

fn written_key_and_value(entry: &Entry) -> Option<(u64, u64)> {
    match entry.command?.op {
        Op::Write { key, value } => Some((key, value)),
        Op::Read { .. } => None,
    }
}

/// Returns whether a message grants a vote or a pre-vote.
fn is_granted_vote(message: &MessageSummary) -> bool {
    if has_kind(message, &VOTE) {
        let [_term, granted, ..] = message.values;
        return granted == 1;
    }
    let [_term, _proposed_term, granted, _] = message.values;
    has_kind(message, &PRE_VOTE_REPLY) && granted == 1
}

/// Returns how a trace record shows that a node noticed a fault, if it does. Raft adds two signs to
/// the common ones: a leader loses its quorum, or meets another leader of its own term.
fn notices(record: &Record) -> Option<Notice> {
    let sign = match record.what {
        EventKind::Noted(ProtocolEvent::Contained { by: "check quorum", .. }) => Sign::LostQuorum,
        EventKind::Noted(ProtocolEvent::Other("another leader", _)) => Sign::SeesConflict,
        _ => return Notice::common(record),
    };
    Notice::at(record, None, sign)
}

/// Describes a message for the UI: why it was sent (`purpose`), and how it counts towards a quorum
/// (`tally`). `cause` is the message that it responds to, if any.
fn message(message: &MessageSummary, cause: Option<&MessageSummary>) -> MessageFacts {
    let mut facts = MessageFacts::default();
    let commit = message.kind.fields.iter().position(|field| *field == "commit");
    facts.commit_index = commit.map(|index| message.values[index]);
    match message.kind.name {
        "PreVote" => facts.tally = Some(Tally::Request(Phase::Query)),
        "RequestVote" => {
            facts.tally = Some(Tally::Request(Phase::Query));
            facts.candidacy = Some(term(message));
        }
        "Vote" | "PreVoteReply" => {
            let caption =
                if has_kind(message, &VOTE) { "quorum: elected" } else { "quorum reached" };
            facts.tally = is_granted_vote(message).then_some(Tally::Reply { caption });
            facts.is_label_complete = true;
        }
        "AppendEntries" => describe_append(&mut facts, cause),
        "AppendReply" => describe_ack(&mut facts, cause),
        "AppendRefusal" => describe_rejection(&mut facts, message, cause),
        "Heartbeat" => facts.purpose = Purpose::Heartbeat,
        _ => {}
    }
    facts
}

/// Returns a message's term, which is always its first value.
const fn term(message: &MessageSummary) -> u64 {
    message.values[0]
}

/// Describes an `AppendEntries` that carries entries.
fn describe_append(facts: &mut MessageFacts, cause: Option<&MessageSummary>) {
    let is_log_repair = cause.is_some_and(|cause| has_kind(cause, &APPEND_REFUSAL));
    if is_log_repair {
        facts.purpose = Purpose::Upkeep;
        return;
    }
    // Count acks towards a quorum only if a client's request caused the append.
    let is_for_client = cause.is_some_and(|cause| cause.requested_op().is_some());
    facts.tally = is_for_client.then_some(Tally::Request(Phase::Store));
    facts.payload = Some(Payload::Cause);
}

/// Describes a follower's ack of a heartbeat or of entries.
fn describe_ack(facts: &mut MessageFacts, request: Option<&MessageSummary>) {
    if request.is_some_and(|request| has_kind(request, &HEARTBEAT)) {
        facts.purpose = Purpose::Background;
    } else {
        facts.purpose = Purpose::Acknowledgement;
        facts.tally = Some(Tally::Reply { caption: "quorum: committed" });
    }
}

/// Describes a follower's rejection of an `AppendEntries`.
fn describe_rejection(
    facts: &mut MessageFacts,
    rejection: &MessageSummary,
    request: Option<&MessageSummary>,
) {
    let is_leader_stale = request.is_some_and(|request| term(request) < term(rejection));
    if is_leader_stale {
        facts.purpose = Purpose::Recovery;
        facts.remark = Some("stale term");
    } else {
        // Typically, reordered messages left a gap that the next append fills.
        facts.purpose = Purpose::Background;
        facts.remark = request.map(|_| "log mismatch");
    }
}

/// Lists the client operations in an `AppendEntries`, so that the UI can name them. The first item
/// counts as what the message is about, so writes come before reads.
fn contents(message: &dyn Any) -> Option<Contents<'_>> {
    let Message::AppendEntries { entries, .. } = message.downcast_ref()? else { return None };
    let commands = || entries.as_slice().iter().filter_map(|entry| entry.command);
    let writes_first =
        commands().filter(Command::writes).chain(commands().filter(|command| !command.writes()));
    Some(Contents::about(writes_first.map(|command| Item::of_op(command.op))))
}
