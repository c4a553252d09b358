//! Wordings that need more of a finding's evidence than the placeholders in `table` give. A
//! *finding* reports a violated property, its *evidence* is the trace records that it cites, and
//! its *headline* is a short phrase for the symptom.
//!
//! The rows of that table refer to these functions, which are of two kinds:
//!
//! - One that takes `Evidence` returns a headline, or `None` to use the table's.
//! - One that takes a `Context` gets the table's question and statement, which open and close an
//!   explanation, as `default`. It returns them with any improvements.

use faultlab_protocols::oracles::Subject;
use faultlab_protocols::oracles::finding_facts::{self, Evidence};
use faultlab_sim::client::DELETED;
use faultlab_sim::event_and_timer_text::{note_text, short_serial};
use faultlab_sim::{Address, ClientReport, EventKind, Instant, Op, Outcome, ProtocolEvent, Record};
use faultlab_support::english;

use super::{BadRead, Context, FailureText, Flaw};
use crate::Session;
use crate::text::statements;
use crate::text::values::ValueNames;

/// Says that a read returned a value that was never written, which "stale read" would misdescribe.
pub(super) fn invented_value(evidence: &Evidence<'_>) -> Option<String> {
    let Subject::Key(key) = evidence.finding.subject else { return None };
    evidence.is_invented_value().then(|| format!("a read of k{key} returned a value never written"))
}

pub(super) fn bad_read(context: &Context<'_>, default: FailureText) -> FailureText {
    contradicted_read(context).unwrap_or(default)
}

/// Describes a read by the request that it contradicts.
fn contradicted_read(context: &Context<'_>) -> Option<FailureText> {
    let Context { session, evidence, values } = context;
    let BadRead { read, flaw } = BadRead::of(session, evidence, values)?;
    let client = read.who?;
    let value = value_name(read, values);
    Some(match flaw {
        Flaw::Invented => FailureText::new(
            format!("Why did {client} read a value that nobody wrote?"),
            format!("{client} reads a value that no client wrote"),
        ),
        Flaw::DisagreesWith(other_read) => {
            let other_client = other_read.who?;
            let other_value = value_name(other_read, values);
            let then =
                if other_client == client { "then".to_owned() } else { format!("{client} reads") };
            let statement = format!(
                "the writes of {other_value} and {value} overlapped, and the reads disagree on \
                 which came last: {other_client} reads {other_value}, and {then} {value}"
            );
            FailureText::new("Why is one of two reads stale?", statement)
        }
        Flaw::Misses(earlier) => {
            let missed = describe_missed_request(earlier, client, values)?;
            let question = format!("Why did {client} read an old value?");
            FailureText::new(question, format!("{client} reads {value}, although {missed}"))
        }
    })
}

/// Describes the end of a request that a later read by `reader` should have seen.
fn describe_missed_request(end: &Record, reader: Address, values: &ValueNames) -> Option<String> {
    let client = end.who?;
    let subject = if client == reader { "it".to_owned() } else { client.to_string() };
    let value = value_name(end, values);
    Some(match end.what {
        EventKind::Client(ClientReport::Returned {
            op: Op::Write { value: DELETED, .. }, ..
        }) => {
            format!("{subject} had been told that the key was deleted")
        }
        EventKind::Client(ClientReport::Returned { outcome: Outcome::Written, .. }) => {
            format!("{subject} had been told that {value} was written")
        }
        _ => format!("{subject} had already read {value}"),
    })
}

/// Names the value that a request has read or written.
fn value_name(record: &Record, values: &ValueNames) -> String {
    finding_facts::value(record).map_or_else(|| "no value".to_owned(), |value| values.name(value))
}

/// Uses the plural if several writes are lost. The finding cites one record for each lost write, up
/// to a limit, and one for the failover.
pub(super) fn lost_writes(evidence: &Evidence<'_>) -> Option<String> {
    (evidence.finding.evidence.len() > 2).then(|| "acknowledged writes are lost".to_owned())
}

/// Says what the client was told, and `how` that turned out to be untrue.
fn broken_acknowledgement(context: &Context<'_>, how: &str, default: FailureText) -> FailureText {
    let Subject::Call(client, serial) = context.evidence.finding.subject else { return default };
    let acknowledged = match context.values.value_of((client, serial)) {
        Some(value) => format!("{} was written", context.values.name(value)),
        None => "its write succeeded".to_owned(),
    };
    FailureText {
        statement: format!("{client} was told that {acknowledged}, but {how}"),
        ..default
    }
}

pub(super) fn lost_write(context: &Context<'_>, default: FailureText) -> FailureText {
    broken_acknowledgement(context, "the write is lost", default)
}

/// Names the node that took over without the write, if the loss was found when a node changed its
/// role or reported the data that it starts with (`Found`).
pub(super) fn lost_in_failover(context: &Context<'_>, default: FailureText) -> FailureText {
    match context.raising_event() {
        Some((node, ProtocolEvent::Role { .. } | ProtocolEvent::Found(_))) => {
            broken_acknowledgement(context, &format!("{node} takes over without it"), default)
        }
        _ => lost_write(context, default),
    }
}

/// Names the node that committed another entry in place of the write, if that revealed the loss.
pub(super) fn lost_entry(context: &Context<'_>, default: FailureText) -> FailureText {
    match context.raising_event() {
        Some((node, ProtocolEvent::Decided { .. })) => broken_acknowledgement(
            context,
            &format!("{node} commits another entry in its place"),
            default,
        ),
        _ => lost_in_failover(context, default),
    }
}

/// Describes a disagreement in a protocol that decides a single value, and so has no log entries.
pub(super) fn second_value(evidence: &Evidence<'_>) -> Option<String> {
    let Some(chosen) = &evidence.chosen else { return changed_decision(evidence) };
    Some(match &chosen[..] {
        [first, second] if first != second => {
            format!("{second} was chosen, although {first} had been chosen before")
        }
        _ => "two different values were learned".to_owned(),
    })
}

/// Describes a disagreement of one node with its own earlier decision.
pub(super) fn changed_decision(evidence: &Evidence<'_>) -> Option<String> {
    Some(format!("{} has replaced an entry that it had committed", evidence.lone_decider?))
}

/// Names the transaction, because the nodes may long since be busy with others.
pub(super) fn split_transaction(evidence: &Evidence<'_>) -> Option<String> {
    let Subject::Call(client, serial) = evidence.finding.subject else { return None };
    Some(format!("transaction {} of {client} both committed and aborted", short_serial(serial)))
}

/// Describes a disagreement, and adds that two clients have seen it, if they have.
pub(super) fn conflicting_successes(context: &Context<'_>, default: FailureText) -> FailureText {
    let disagreement = match context.evidence.lone_decider {
        Some(node) => FailureText::new(
            format!("Why did {node} change a decision?"),
            format!("{node} decides on another value than it had before"),
        ),
        None => default,
    };
    let Some(successes) = statements::conflicting_successes(context.session) else {
        return disagreement;
    };
    disagreement.with_failure(statements::describe_successes(successes, context.values))
}

/// Adds that corrupt values have reached clients, if they have.
pub(super) fn corrupt_reads(context: &Context<'_>, default: FailureText) -> FailureText {
    let session = context.session;
    let reads = match session.requests().counts(Instant::ZERO, session.next_record()).wrong_reads {
        0 => return default,
        1 => "1 read returns".to_owned(),
        count => format!("{} reads return", english::thousands(count)),
    };
    default.with_failure(format!("{reads} a value that no client wrote"))
}

/// Says what keeps a replaced leader in its role.
pub(super) fn stale_leader(context: &Context<'_>, default: FailureText) -> FailureText {
    let session = context.session;
    let Subject::Node(old) = context.evidence.finding.subject else { return default };
    let successor = context.evidence.nodes().into_iter().find(|&node| node != old);
    let new = successor.map_or_else(|| "another node".to_owned(), |node| node.to_string());
    let role = super::leader_title(session);
    let statement =
        format!("{old} does not know that {new} has replaced it, so it still acts as {role}");
    FailureText { statement, ..default }.with_error(context.fill(step_down_rule(session)))
}

/// Returns the template that says when a replaced leader steps down in this run.
fn step_down_rule(session: &Session) -> &'static str {
    let is_custom_protocol = false;
    if session.scenario().characteristics(is_custom_protocol).lock_service.is_some() {
        "it steps down when it notices that its lease has ended, or sees a higher {epoch}"
    } else if session.snapshot().switches.contains(&("check_quorum", true)) {
        "it steps down when it sees a higher {epoch}, or when CheckQuorum finds no majority"
    } else {
        "it steps down only when it sees a higher {epoch}"
    }
}

/// Says that an overloaded node has run out of connections (`PoolExhausted`), rather than of queue
/// space.
pub(super) fn exhausted_pool(evidence: &Evidence<'_>) -> Option<String> {
    match (evidence.finding.subject, evidence.protocol_event()?) {
        (Subject::Node(node), ProtocolEvent::PoolExhausted { .. }) => {
            Some(format!("the connection pool of {node} is exhausted"))
        }
        _ => None,
    }
}

pub(super) fn exhausted_pool_statement(context: &Context<'_>, default: FailureText) -> FailureText {
    FailureText {
        statement: exhausted_pool(&context.evidence).unwrap_or(default.statement),
        ..default
    }
}

/// Adds the reason that the node itself has reported for being impaired.
pub(super) fn impairment(context: &Context<'_>, default: FailureText) -> FailureText {
    let Some(ProtocolEvent::Impaired { by }) = context.evidence.protocol_event() else {
        return default;
    };
    let statement = format!("{}: {}", context.fill("{who} is impaired"), note_text(by));
    FailureText::new(context.fill("Why is {who} impaired?"), statement)
}

/// Like `impairment`, but asks about the messages in a queue.
pub(super) fn backlog(context: &Context<'_>, default: FailureText) -> FailureText {
    FailureText {
        question: context.fill("Why are messages in {who} not processed in time?"),
        ..impairment(context, default)
    }
}

/// Says "write" instead of "message" if the repeated work is a client's request.
pub(super) fn repeated_write(context: &Context<'_>, default: FailureText) -> FailureText {
    let Subject::Call(client, serial) = context.evidence.finding.subject else { return default };
    let write = context.values.request((client, serial));
    FailureText::new(
        "Why was a write applied twice?",
        format!("{} applies {write} a second time", context.fill("{at}")),
    )
}

/// Says "aborted" instead of "failed" if the request failed because its transaction ended.
pub(super) fn aborted_write(context: &Context<'_>, default: FailureText) -> FailureText {
    match context.raising_event() {
        Some((_, ProtocolEvent::TransactionEnded { .. })) => statements::of_aborts(1),
        _ => default,
    }
}

/// Says that a participant waits for its disk, if it is not waiting for the outcome.
pub(super) fn unsaved_outcome(context: &Context<'_>, default: FailureText) -> FailureText {
    match super::unsaved_outcome(context.session, context.evidence.finding) {
        Some(statement) => FailureText { statement, ..default },
        None => default,
    }
}
